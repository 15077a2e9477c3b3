#!/usr/bin/python3
"""A switchover with stalled WAL consumers or a long replay; slots that are invalidated or wait for a stopped standby.
The cases for slots need PostgreSQL 17 or 18: tests/live/matrix runs them."""
import signal

import psycopg2
from psycopg2.extras import LogicalReplicationConnection, PhysicalReplicationConnection

from processes import signal_all
from scenario import main
from site_cluster import SiteScenario, alter_system
from waiting import until


class Switchover(SiteScenario):
    server_settings = {"wal_level": "logical"}

    def stalled_consumer(self, name, kind):
        """Starts streaming and never reads, like a stopped pg_recvlogical or pg_receivewal."""
        connection = psycopg2.connect(**self.primary.superuser, application_name=name, connection_factory=kind)
        self.addCleanup(connection.close)
        cursor = connection.cursor()
        if kind is LogicalReplicationConnection:
            self.primary.sql(f"SELECT pg_create_logical_replication_slot('{name}_slot', 'test_decoding')", 30)
            cursor.start_replication(slot_name=f"{name}_slot")
        else:
            cursor.start_replication(start_lsn=self.primary.value("SELECT pg_current_wal_flush_lsn()"))

    def switch_over(self, *options):
        target = self.standbys[0]
        output = self.cluster.pgcm(target, "switchover", "--to", target.name, "--yes", "--json", *options).expect(0)
        self.assertIs(self.cluster.healthy(), target)
        return output

    def test_stalled_consumers_are_disconnected_and_named(self):
        self.stalled_consumer("orders", LogicalReplicationConnection)
        self.stalled_consumer("backup", PhysicalReplicationConnection)
        # Enough to fill the socket buffers.
        self.primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 30000) AS id", 30)
        output = self.switch_over()

        server_log = self.primary.server_log.read_text()
        self.assertIn("fast shutdown", server_log)
        self.assertNotIn("immediate shutdown", server_log)
        stop, = (line for line in self.primary.log().splitlines() if "disconnected" in line)
        for name in ("orders_slot", "backup"):
            self.assertIn(name, stop)
            self.assertIn(name, output.out)
        self.assertEqual(self.standbys[0].value("SELECT count(*) FROM orders"), 30000)

    def test_target_with_stalled_replay_leaves_the_primary_running(self):
        target, postmaster = self.standbys[0], self.primary.postmaster()
        startup = [target.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")]
        signal_all(startup, signal.SIGSTOP)
        self.addCleanup(signal_all, startup, signal.SIGCONT)
        for number in range(3):
            self.primary.sql(f"CREATE TABLE backlog_{number} (); SELECT pg_switch_wal()", 30)
        self.primary.sql("CREATE TABLE backlog ()", 30)
        until("the target has received it", lambda: self.primary.value(
            "SELECT bool_and(flush_lsn = pg_current_wal_lsn()) FROM pg_stat_replication"))

        failed = self.cluster.pgcm(target, "switchover", "--to", target.name, "--yes", "--timeout", "3s").expect(1)
        self.assertIn("has not decreased", failed.err)
        self.assertEqual(self.primary.postmaster(), postmaster)


class Slots(SiteScenario):
    server_settings = {"wal_level": "logical", "wal_keep_size": "0", "archive_mode": "on", "archive_command": "true"}

    def test_invalidated_slot_is_recreated_after_the_archive_closed_the_gap(self):
        if self.cluster.version < 18:
            self.skipTest("before PostgreSQL 18 a standby may stream from an invalidated slot")
        standby, archive = self.standbys[0], self.cluster.dir / "archive"
        archive.mkdir()
        archive.chmod(0o777)
        alter_system(self.primary, archive_command=f"cp %p {archive}/new && mv {archive}/new {archive}/%f",
                     max_slot_wal_keep_size="32MB")
        alter_system(standby, restore_command=f"cp {archive}/%f %p")
        receiver = [standby.value("SELECT pid FROM pg_stat_wal_receiver")]
        signal_all(receiver, signal.SIGSTOP)
        self.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
                         f" WHERE application_name = '{standby.name}'")
        status = f"SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'pgcm_{standby.name}'"

        def invalidated():
            for statement in ("SELECT txid_current()", "SELECT pg_switch_wal()", "CHECKPOINT"):
                self.primary.sql(statement, 30)
            return self.primary.value(status) == "lost"
        until("the slot is invalidated", invalidated)

        signal_all(receiver, signal.SIGCONT)
        self.cluster.healthy(seconds=90)
        self.assertEqual(self.primary.value(status), "reserved")
        self.assertNotIn("pg_basebackup", standby.log())

    def test_stopped_standby_does_not_stall_failover_slots_during_a_pause(self):
        if self.cluster.version < 17:
            self.skipTest("failover slots need PostgreSQL 17")
        stopped, running = self.standbys
        self.primary.sql("SELECT pg_create_logical_replication_slot('orders', 'test_decoding', failover => true)", 30)
        until("the slot waits for both standbys", lambda: "," in self.primary.value("SHOW synchronized_standby_slots"))
        self.cluster.pgcm(self.primary, "pause").expect(0)
        stopped.crash()

        self.primary.sql("CREATE TABLE orders AS SELECT 1 AS id", 30)
        changes = self.primary.sql("SELECT data FROM pg_logical_slot_get_changes('orders', NULL, NULL)", 30)
        self.assertIn(("table public.orders: INSERT: id[integer]:1",), changes)
        self.assertEqual(self.primary.value("SHOW synchronized_standby_slots"), f"pgcm_{running.name}")


if __name__ == "__main__":
    main()
