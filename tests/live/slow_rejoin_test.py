#!/usr/bin/python3
"""A rejoin waits as long as there is progress. Short timeouts and throttled programs stand for a large database."""
import contextlib
import json
import signal
import threading

from archiving_cluster import alter_system, append, switch_wal
from processes import signal_all
from scenario import Scenario, main
from waiting import until


@contextlib.contextmanager
def suspended(pid, seconds):
    signal_all([pid], signal.SIGSTOP)
    timer = threading.Timer(seconds, signal_all, [[pid], signal.SIGCONT])
    timer.start()
    try:
        yield
    finally:
        timer.join()


class SlowRejoin(Scenario):
    options = {"nodes": 2, "sync": False, "toml": {"timing.follow_check_after": '"2s"'}}

    def setUp(self):
        super().setUp()
        self.cluster.reset_configuration()
        self.old = self.cluster.primary()
        self.new = next(node for node in self.cluster if node is not self.old)
        self.old.sql("CREATE TABLE IF NOT EXISTS filler (i int)")
        self.old.sql("INSERT INTO filler SELECT generate_series(1, 100000)", 30)
        lsn = self.old.value("SELECT pg_current_wal_lsn()")
        until("the standby catches up", lambda: self.new.value(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'"))
        self.new.sql(f"SELECT pg_create_physical_replication_slot('pgcm_{self.old.name}', true)")
        self.new.sql("SELECT pg_promote()", 60)
        self.old.sql("INSERT INTO filler VALUES (0)")

    def assert_rewinds(self, *options):
        self.cluster.pgcm(self.old, "demote", "--yes", "--to", self.new.name, "--method", "rewind", *options,
                          seconds=120).expect(0)
        self.assertEqual(self.cluster.streaming(self.new), [self.old.name])

    def slow_down_replay(self, segments):
        """By a second for each segment."""
        for _ in range(segments):
            switch_wal(self.new)
        append(self.old.data / "postgresql.auto.conf",
               "restore_command = 'case %f in *.history) ;; *) sleep 1 ;; esac; exit 1'\n")
        self.addCleanup(lambda: self.old.role() == "standby" and alter_system(self.old, restore_command=""))

    def test_long_replay(self):
        self.slow_down_replay(12)
        self.assert_rewinds()

    def test_start_command_gives_up_on_the_recovery(self):
        self.slow_down_replay(3)
        start = [f"{self.cluster.bin_dir}/pg_ctl", "start", "--timeout=1", "-D", "{data_dir}"]
        if self.cluster.owner != self.cluster.base.owner():
            start = ["runuser", "-u", self.cluster.owner, "--", *start]
        self.cluster.configure({"commands.start": json.dumps(start)})
        self.assert_rewinds()

    def test_long_checkpoint_on_the_primary(self):
        (checkpointer,), = until("the checkpoint after the promotion", lambda: self.new.sql(
            "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
            " AND wait_event <> 'CheckpointerMain'"))
        with suspended(checkpointer, 10):
            self.assert_rewinds("--timeout", "3s")


if __name__ == "__main__":
    main()
