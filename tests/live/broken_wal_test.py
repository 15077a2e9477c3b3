#!/usr/bin/python3
"""WAL that ends where it should not."""
import contextlib
import select
import shutil
import signal
import socket
import threading

from default_cluster import DefaultCluster
from processes import run, signal_all
from scenario import main
from waiting import until


class LostByPrimary(DefaultCluster):
    """Its storage forgets flushed writes, and its server crashes. The agent stays, and has the lease."""

    def crash_with_damage(self, damage):
        self.primary.sql("DROP TABLE IF EXISTS kept; CREATE TABLE kept (i int); INSERT INTO kept VALUES (1)")
        self.primary.sql("CHECKPOINT", 30)
        self.primary.sql("INSERT INTO kept VALUES (2)")
        (name, offset), = self.primary.sql("SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())")
        self.replicate("INSERT INTO kept SELECT generate_series(3, 1000)")

        processes = self.primary.server_processes()
        signal_all(processes, signal.SIGSTOP)
        with (self.primary.data / "pg_wal" / name).open("r+b") as segment:
            damage(segment, offset)
        signal_all(processes, signal.SIGKILL)

    def assert_replaced(self, damage):
        with self.application():
            self.crash_with_damage(damage)
            self.cluster.wait_primary(self.primary)
        self.assertIn("pg_wal has lost WAL", self.primary.log())
        for node in self.cluster:
            self.assertEqual(node.value("SELECT count(*) FROM kept"), 1000, node.name)

    def test_a_page_is_zeroed(self):
        def zero(segment, offset):
            segment.seek(offset)
            segment.write(bytes(8192))
        self.assert_replaced(zero)

    def test_the_segment_is_truncated(self):
        self.assert_replaced(lambda segment, offset: segment.truncate(offset))

    def test_without_damage_it_is_restarted(self):
        timeline = self.primary.timeline()
        with self.application():
            self.crash_with_damage(lambda segment, offset: None)
        self.assertEqual(self.primary.timeline(), timeline)
        self.assertEqual(self.primary.role(), "primary")


class SetBackByHand(DefaultCluster):
    def setUp(self):
        self._drop(show=False)  # each test has its own cluster
        super().setUp()
        self.programs = self.primary.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")

    def run_program(self, name, *words):
        run(*self.primary.in_network(f"{self.programs}/{name}", "-D", self.primary.data, *words)).expect(0)

    def commit_and_stop(self):
        self.replicate("CREATE TABLE kept AS SELECT generate_series(1, 1000) AS i; SELECT pg_switch_wal()")
        self.replicate("INSERT INTO kept VALUES (0)")
        self.cluster.pgcm(self.primary, "pause").expect(0)
        self.run_program("pg_ctl", "stop", "-m", "immediate")

    def test_a_standby_takes_over_after_pg_resetwal(self):
        self.commit_and_stop()
        self.run_program("pg_resetwal", "--force")
        self.cluster.pgcm(self.primary, "resume").expect(0)

        self.assertIsNot(self.cluster.healthy(), self.primary)
        for node in self.cluster:
            self.assertEqual(node.value("SELECT count(*) FROM kept"), 1001, node.name)

    def test_a_standby_keeps_its_data_if_a_snapshot_is_started(self):
        snapshot = self.primary.dir / "snapshot"
        processes = self.primary.server_processes()
        signal_all(processes, signal.SIGSTOP)
        run("cp", "-a", self.primary.data, snapshot).expect(0)
        signal_all(processes, signal.SIGCONT)
        table = self.primary.value("CREATE TABLE later (i int); SELECT pg_relation_filepath('later')")
        self.commit_and_stop()
        shutil.rmtree(self.primary.data)
        snapshot.rename(self.primary.data)
        (self.primary.data / "postmaster.pid").unlink()
        self.run_program("pg_ctl", "start", "-l", self.primary.server_log)

        # After the first clone the primary may get far enough to overwrite the other standby's WAL.
        until("a kept copy", lambda: any((node.dir / "data.pgcm-suspect" / table).exists() for node in self.standbys))
        until("the alert", lambda: "old_data_kept" in str(self.cluster.status(self.primary)["alerts"]))

        def is_replaced(node):
            return node.role() == "standby" and not (node.data / table).exists()
        until("both are cloned", lambda: all(map(is_replaced, self.standbys)), 120)


@contextlib.contextmanager
def withholding_proxy(node, text):
    """Yields a port that leads to the node's server. A message to the server that contains the text is dropped."""
    def serve():
        peers = {}
        while not stop.is_set():
            for source in select.select([listener, *peers], [], [], 0.05)[0]:
                if source is listener:
                    client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", node.port))
                    peers |= {client: server, server: client}
                elif source in peers and (data := source.recv(65536)):
                    peers[source].sendall(b"" if text in data else data)
                elif source in peers:
                    for end in (source, peers[source]):
                        peers.pop(end).close()
        for end in peers:
            end.close()

    stop, thread = threading.Event(), threading.Thread(target=serve)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread.start()
        try:
            yield listener.getsockname()[1]
        finally:
            stop.set()
            thread.join()


class PartialRecord(DefaultCluster):
    def setUp(self):
        self._drop(show=False)  # each test has its own cluster
        super().setUp()

    def lose_power_within_a_record(self):
        """Neither standby can replay the huge record. The second has more segments of it."""
        first, second = self.standbys
        self.cluster.pgcm(self.primary, "alter", second.name, "nofailover=true").expect(0)  # either may win a tie
        self.cluster.healthy()
        self.replicate("CREATE TABLE kept AS SELECT 1 AS i")
        for node in self.standbys:
            node.sql("SELECT pg_wal_replay_pause()")
        begins_in = self.primary.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
        end = self.primary.value("SELECT pg_logical_emit_message(true, 'huge', repeat('x', 60000000))", 60)
        ends_in = self.primary.value(f"SELECT pg_walfile_name('{end}')")
        for node in self.standbys:
            until("it has the record", lambda: node.value(f"SELECT pg_last_wal_receive_lsn() >= '{end}'"))
        for node in self.cluster:
            self.cluster.lose_host(node)
        (second.data / "pg_wal" / ends_in).unlink()
        for segment in (first.data / "pg_wal").glob("0" * 7 + "?" * 17):
            if segment.name > begins_in:
                segment.unlink()
        return first, second

    def test_the_other_standby_has_segments_of_it(self):
        first, second = self.lose_power_within_a_record()
        self.cluster.start_agents(first, second)
        self.assertIs(self.cluster.wait_primary(self.primary), first)
        until("a standby streams", lambda: self.cluster.streaming(first))
        first.sql("INSERT INTO kept VALUES (2)", 30)
        self.assertNotIn("standby_fails", second.log(), "commits waited for remedies that cannot help")

    def test_a_request_for_the_new_timeline_is_not_its_wal(self):
        """The primary refuses that request within a millisecond, so the proxy keeps it unanswered."""
        programs = self.primary.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        first, second = self.lose_power_within_a_record()
        rules = first.data / "pg_hba.conf"
        rules.write_text("host replication all 127.0.0.1/32 trust\n" + rules.read_text())
        for node in (first, second):
            run(*node.in_network(f"{programs}/pg_ctl", "start", "-D", node.data, "-l", node.server_log)).expect(0)
        self.assertTrue(first.value("SELECT pg_promote()", 60))

        with withholding_proxy(first, b"TIMELINE 2") as port:
            second.sql("ALTER SYSTEM SET primary_slot_name = ''")
            second.sql(f"ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port={port} sslmode=disable'")
            self.cluster.read_upstream_again(second)
            until("it has asked for timeline 2 a while ago", lambda: second.sql(
                "SELECT 1 FROM pg_stat_wal_receiver"
                " WHERE received_tli = 2 AND last_msg_receipt_time < now() - interval '1s'"))
            timelines = {node["node"]: node["timeline"] for node in self.cluster.status(first)["nodes"]}
        self.assertEqual((timelines[first.name], timelines[second.name]), (2, 1))


if __name__ == "__main__":
    main()
