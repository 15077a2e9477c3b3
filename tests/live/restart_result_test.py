#!/usr/bin/python3
"""A restart succeeds only if replication resumes."""
import contextlib
import re

from default_cluster import DefaultCluster
from scenario import main
from waiting import until


class Restarts(DefaultCluster):
    def pgcm(self, *words):
        return self.cluster.pgcm(self.primary, *words, seconds=180)

    def shorten_waits(self):
        self.pgcm("config", "set", "timing.command_timeout=25s").expect(0)

    def hold_a_commit_on(self, standby):
        self.pgcm("alter", standby.name, "delay=1h").expect(0)
        until("the delay", lambda: standby.value("SHOW recovery_min_apply_delay") == "1h")
        self.primary.sql("CREATE TABLE mistake ()")
        lsn = self.primary.value("SELECT pg_current_wal_lsn()")
        until("it has the commit", lambda: standby.value(f"SELECT pg_last_wal_receive_lsn() >= '{lsn}'"))

    @contextlib.contextmanager
    def without_pg_monitor(self):
        self.replicate("REVOKE pg_monitor FROM pgcm")
        yield
        self.primary.sql("GRANT pg_monitor TO pgcm")

    @contextlib.contextmanager
    def no_new_streams(self):
        hba = self.primary.data / "pg_hba.conf"
        original = hba.read_text()
        hba.write_text("# pgcm: no block\nhost replication all all reject\n"
                       + re.sub(r"# (BEGIN|END) pgcm.*", "", original))
        self.primary.sql("SELECT pg_reload_conf()")
        yield
        hba.write_text(original)
        self.primary.sql("SELECT pg_reload_conf()")


class RejectedStream(Restarts):
    def test_the_restart_fails_and_names_the_standby(self):
        self.shorten_waits()
        standby = self.standbys[0]
        with self.application(), self.no_new_streams():
            error = self.pgcm("restart", standby.name, "--yes").expect(1).err
            self.assertIn(f"did not resume on {standby.name}", error)
            # A restart is also a remedy, and need not bring back a stream that was gone before.
            self.pgcm("restart", standby.name, "--yes").expect(0)


class HiddenStream(Restarts):
    """Without pg_monitor, PostgreSQL hides the state of a stream at both ends."""

    def test_the_restart_waits_for_it(self):
        with self.application(), self.without_pg_monitor():
            self.pgcm("restart", self.standbys[0].name, "--yes").expect(0)
            connected = self.primary.sql("SELECT application_name FROM pg_stat_replication")
            self.assertIn((self.standbys[0].name,), connected)

    def test_no_other_server_restarts_after_a_failed_trial(self):
        self.shorten_waits()
        before = {node: node.postmaster() for node in self.cluster}
        with self.application(), self.without_pg_monitor(), self.no_new_streams():
            self.assertIn("did not resume", self.settings("max_connections=120", "--restart").expect(1).err)
            self.assertEqual(sum(node.postmaster() != pid for node, pid in before.items()), 1)
        self.assertEqual([node.value("SHOW max_connections") for node in self.cluster], 3 * ["100"])


class DelayedStandby(Restarts):
    """It connects only when it has replayed the WAL that it has."""
    size = 4

    def test_no_restart_waits_for_its_stream(self):
        self.shorten_waits()
        delayed = self.standbys[-1]
        self.pgcm("alter", delayed.name, "votes=false").expect(0)
        self.hold_a_commit_on(delayed)
        self.pgcm("restart", self.primary.name, "--yes").expect(0)
        self.pgcm("restart", "--rolling", "--yes").expect(0)
        self.assertIsNone(delayed.value("SELECT to_regclass('mistake')"))


class UnreplayedWal(Restarts):
    size = 4

    def test_a_stalled_replay_is_not_taken_for_its_end(self):
        """The rest could belong to another history than the primary's."""
        delayed = self.standbys[-1]
        self.pgcm("alter", delayed.name, "votes=false").expect(0)
        with self.without_pg_monitor():
            self.hold_a_commit_on(delayed)
            self.pgcm("restart", delayed.name, "--yes").expect(0)
            error = self.cluster.pgcm(delayed, "follow", seconds=120).expect(1).err
        self.assertIn("no progress in replaying", error)
        self.assertIn("pg_monitor", error)


if __name__ == "__main__":
    main()
