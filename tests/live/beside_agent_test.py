#!/usr/bin/python3
"""`pgcm demote` beside a running agent: whatever becomes of the command, the next failover works."""
import signal

from held_programs import HeldPrograms
from interrupted_test import Running
from processes import signal_all
from scenario import Scenario, main
from waiting import PATIENCE, until
from writer import Writer


class BesideAgent(Scenario):
    # The agent would otherwise set this on a new standby, and each of its own actions makes it look again.
    options = {"nodes": 2, "sets": {"wal_retrieve_retry_interval": "100ms"}}

    def assert_takes_over(self, standby, primary):
        self.assertIs(self.cluster.healthy(), primary)
        until(lambda: f"the end of {standby.operation()}", lambda: standby.operation() is None)
        until("a synchronous standby", lambda: primary.sql(
            "SELECT 1 FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"))
        with Writer(self.cluster) as writer:
            writer.wait_rows(5, primary)
            self.assertIs(self.host_dies(primary), standby)
        self.assertEqual(writer.lost(standby), [])


class FormerPrimary(BesideAgent):
    def setUp(self):
        super().setUp()
        self.programs = HeldPrograms(self.cluster)
        self.loser = self.cluster.settle(postgres__bin_dir=self.programs.toml, conflict__keep='"manual"')
        self.winner, = (node for node in self.cluster if node is not self.loser)
        self.cluster.expects_conflicts = True

    def demote_in_sight_of_the_agent(self, method):
        self.cluster.pgcm(self.winner, "promote", "--yes", "--force").expect(0)
        self.loser.sql("SET synchronous_commit = local; CREATE TABLE diverged ()")

        self.programs.hold(f"pg_{method}")
        with Running(self.loser, "demote", "--yes", "--to", self.winner.name, "--method", method) as command:
            self.programs.wait_held(f"pg_{method}")
            until("the agent sees the operation", lambda: self.loser.get("/view")[1].get("operation"))
            self.loser.agent.send_signal(signal.SIGSTOP)  # the rest falls between two of its scans
            try:
                self.programs.release()
                self.assertEqual(command.process.wait(PATIENCE), 0, command.said())
            finally:
                self.loser.agent.send_signal(signal.SIGCONT)


class Completed(FormerPrimary):
    def test_the_agent_neither_repeats_nor_remembers_it(self):
        self.demote_in_sight_of_the_agent("rewind")
        until("the agent sees its end", lambda: not self.loser.get("/view")[1].get("operation"), 15)
        self.assertNotIn('action="rejoin"', self.loser.log())
        self.assert_takes_over(self.loser, self.winner)


class Paused(FormerPrimary):
    def test_an_idle_agent_sees_the_operation(self):
        self.cluster.pgcm(self.loser, "pause").expect(0)
        until("the standby has the pause", lambda: self.winner.value(
            "SELECT count(*) FROM pg_db_role_setting WHERE setconfig::text LIKE '%pgcm.pause%'"))
        self.demote_in_sight_of_the_agent("basebackup")
        self.cluster.pgcm(self.winner, "resume").expect(0)
        self.assert_takes_over(self.loser, self.winner)


class Killed(BesideAgent):
    def test_the_agent_ends_the_operation(self):
        """The standby has been stopped for the last WAL of its clone, and can simply start again."""
        primary = self.cluster.settle()
        standby, = (node for node in self.cluster if node is not primary)
        wal_writer = [pid for pid, line in primary.processes().items() if "walwriter" in line]
        signal_all(wal_writer, signal.SIGSTOP)  # the command waits for that WAL
        try:
            with Running(standby, "demote", "--yes", "--method", "basebackup") as command:
                until("the agent waits", lambda: "waiting for another pgcm operation" in standby.log())
                until("the last WAL is awaited", lambda: standby.operation() == ("rejoin", "fetch_wal"))
                command.end(signal.SIGKILL)
        finally:
            signal_all(wal_writer, signal.SIGCONT)
        self.assert_takes_over(standby, primary)


if __name__ == "__main__":
    main()
