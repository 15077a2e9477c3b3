#!/usr/bin/python3
"""A host or an agent is lost just before an operation, or while it runs."""
import concurrent.futures
import json
import signal
import time

from local_cluster import LocalCluster
from processes import signal_all
from scenario import Scenario, main
from two_nodes import WithEtcd, WithWitness
from waiting import until
from writer import Writer


class Rebuild(WithWitness):
    def test_primary_is_lost_during_the_copy(self):
        self.pgcm("config", "set", "rejoin.max_rate=100kB").expect(0)
        self.wait_until_promised()
        command = self.primary.launch(self.primary.pgcm(None, "rebuild", self.standby.name, "--yes"))
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        until("it copies", lambda: self.primary.value("SELECT count(*) FROM pg_stat_progress_basebackup"))
        self.writer.wait_rows(20, self.primary)
        self.pgcm("elect", "--without", self.primary.name).expect(0)

        self.primary.freeze_host()
        self.writer.wait_rows(20, self.standby)
        command.kill()
        self.cluster.lose_host(self.primary)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.standby)
        self.assertIn("became the primary before it was rebuilt",
                      self.standby.value("SELECT rolconfig::text FROM pg_roles WHERE rolname = 'pgcm'"))


class PendingRestart(WithWitness):
    def test_standby_stays_ready_and_is_not_restarted_once_promoted(self):
        self.wait_until_promised()
        postmaster = self.standby.postmaster()
        names = self.standby.value("SHOW synchronous_standby_names")

        # Without a new login to the primary the agent cannot take the request back, and no command withdraws it.
        database = self.primary.value("SELECT oid FROM pg_database WHERE datname = 'pgcm'")
        version_file = self.primary.data / f"base/{database}/PG_VERSION"
        hidden = version_file.rename(version_file.with_suffix(".hidden"))
        now_ms = int(time.time() * 1000)
        request = json.dumps({"node": self.standby.name, "by": "dba", "at_ms": now_ms, "restarts": True})
        self.primary.sql(f"ALTER ROLE pgcm SET pgcm.rebuild = '{request}'")
        until("the restart waits after a failure", lambda: "retry_later" in self.standby.log())

        self.standby.sql("ALTER SYSTEM SET synchronous_standby_names = 'other'")
        self.standby.sql("SELECT pg_reload_conf()")
        until("the standby is prepared for a promotion again",
              lambda: "'other' instead of" in self.standby.log()
              and self.standby.value("SHOW synchronous_standby_names") == names)

        self.cluster.lose_host(self.primary)
        self.writer.wait_rows(20, self.standby)
        hidden.rename(version_file)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.standby)
        self.assertEqual(self.standby.postmaster(), postmaster)
        self.assertIn("became the primary before it was restarted",
                      self.standby.value("SELECT rolconfig::text FROM pg_roles WHERE rolname = 'pgcm'"))


class RollingRestart(WithWitness):
    def test_standby_that_never_starts_is_rebuilt_after_a_cancellation(self):
        with concurrent.futures.ThreadPoolExecutor() as background:
            postmaster = self.standby.postmaster()
            restart = background.submit(self.pgcm, "restart", "--rolling", "--yes")
            until("the standby stops", lambda: self.standby.postmaster() != postmaster)
            self.cluster.lose_host(self.standby)
            # The agent would repair most other damage by itself, such as lost WAL.
            (self.standby.data / "global/pg_control").write_bytes(bytes(8192))
            self.cluster.start_agents(self.standby)
            self.pgcm("operation", "--cancel").expect(0)
            self.assertIn(f"cancelled while {self.standby.name} is down", restart.result().expect(130).err)

        self.assertIn(f"pgcm rebuild {self.standby.name}", self.pgcm("status", "--json").out)
        self.pgcm("rebuild", self.standby.name, "--yes").expect(0)
        self.assert_recovers()


class FailedTarget(WithWitness):
    def test_target_that_failed_is_not_called_healthy(self):
        file = self.standby.data / "postgresql.conf"
        away = file.rename(file.with_suffix(".away"))
        self.assertNotEqual(self.pgcm("switchover", "--yes").code, 0)

        def knows_cause():
            status = self.cluster.status(self.primary)
            self.assertNotEqual(status["verdict"], "healthy")
            return "start_would_fail" in [alert["code"] for alert in status["alerts"]]
        until("the check of the standby", knows_cause)
        away.rename(file)
        self.assert_recovers()


class Replacement:
    def test_1_change_that_loses_its_standby_is_undone(self):
        with concurrent.futures.ThreadPoolExecutor() as background:
            change = background.submit(self.pgcm, "config", "set", "cluster.durability=strict", on=self.primary)
            until("commits must wait", lambda: "never_degrades" in (self.primary.state / "members.json").read_text())
            self.standby.freeze_host()
            self.assertIn("was undone", " ".join(change.result().err.split()))
        self.writer.wait_rows(20, self.primary)
        self.standby.thaw_host()
        self.assert_recovers()
        self.wait_until_promised()

    def test_2_change_that_is_killed_holds_no_commits(self):
        command = self.primary.launch(self.primary.pgcm(None, "config", "set", "cluster.durability=strict"))
        try:
            until("commits must wait", lambda: "never_degrades" in (self.primary.state / "members.json").read_text())
        finally:
            command.kill()
            command.wait()
        until("the alert", lambda: "change_unfinished" in self.alerts(self.primary))
        self.write_alone()
        self.cluster.start_agents(self.standby)
        self.assert_recovers()
        self.wait_until_promised()

    def test_3_node_joins_while_the_standby_is_lost(self):
        cluster = self.cluster
        self.standby.freeze_host()  # so that the primary still lists it as streaming
        self.writer.wait_rows(20, self.primary)
        new = cluster.add_node()
        joined = cluster.join(new, cluster.init(self.primary)).expect(0)
        self.assertIn(f"pgcm remove {self.standby.name}", " ".join((joined.out + joined.err).split()))
        self.assertEqual(joined.json["guarantee"]["tolerated_failures"], 0)
        cluster.start_agents(new)
        self.writer.wait_rows(20, self.primary)

        cluster.lose_host(self.standby)
        cluster.forget(self.standby)
        self.pgcm("remove", self.standby.name, "--yes").expect(0)
        self.wait_until_promised()
        self.writer.stop()
        print("writes stopped for at most",
              max(later[2] - row[2] for row, later in zip(self.writer.rows, self.writer.rows[1:])))
        cluster.lose_host(self.primary)
        self.assertIs(cluster.wait_primary(self.primary), new)
        self.assertEqual(self.writer.lost(new), [])
        with Writer(cluster) as writer:
            writer.wait_rows(20, new)


class ReplacementWithWitness(Replacement, WithWitness):
    pass


class ReplacementWithEtcd(Replacement, WithEtcd):
    pass


class Switchover(Scenario):
    def make_cluster(self):
        return LocalCluster().set_up()

    def test_primary_is_not_stopped_for_a_target_that_does_not_replay(self):
        primary = self.cluster.healthy()
        self.wait_for_promises()
        target = next(node for node in self.cluster if node is not primary)
        postmaster = primary.postmaster()
        startup = target.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")
        signal_all([startup], signal.SIGSTOP)
        try:
            refusal = self.cluster.pgcm(primary, "switchover", "--to", target.name, "--yes", seconds=120).expect(5)
        finally:
            signal_all([startup], signal.SIGCONT)
        self.assertIn("does not replay", refusal.err)
        self.assertEqual(self.cluster.healthy().postmaster(), postmaster)

    def test_primary_is_not_stopped_for_a_suspended_agent(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        target, third = (node for node in cluster if node is not primary)
        postmaster = primary.postmaster()
        with Writer(cluster) as writer:
            for suspended in (third, target):
                self.wait_for_promises()
                suspended.agent.send_signal(signal.SIGSTOP)
                try:
                    refusal = cluster.pgcm(primary, "switchover", "--to", target.name, "--yes", seconds=120)
                    writer.wait_rows(20)
                finally:
                    suspended.agent.send_signal(signal.SIGCONT)
                self.assertIn(f"agent of {suspended.name} does not respond", " ".join(refusal.err.split()))
                refusal.expect(5)
                self.assertEqual(cluster.healthy().postmaster(), postmaster)


if __name__ == "__main__":
    main()
