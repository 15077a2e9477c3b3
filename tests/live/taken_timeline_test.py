#!/usr/bin/python3
"""The archive has another history with the number of the cluster's timeline, as after a promotion on each side of a
partition. PostgreSQL prefers that file to its own."""
from archiving_cluster import ArchivingCluster, append
from scenario import Scenario, main
from waiting import until

FIRST_THAT_SKIPS_THE_ARCHIVE = 14
TIMELINE_IN_CONTROL_FILE = ("SELECT greatest(timeline_id, min_recovery_end_timeline)"
                            " FROM pg_control_checkpoint(), pg_control_recovery()")


class TakenTimeline(Scenario):
    size = 3

    def make_cluster(self):
        return ArchivingCluster(self.size)

    def setUp(self):
        super().setUp()
        self.old, self.new, self.standby, *_ = self.cluster.ready()

    def switch_over(self):
        self.cluster.pgcm(self.old, "switchover", "--to", self.new.name, "--yes").expect(0)
        self.timeline = self.new.timeline()
        self.history = self.cluster.archive / f"{self.timeline:08X}.history"
        self.cluster.wait_archived(self.history.name)

    def replace_history(self):
        self.history.write_text(f"{self.timeline - 1}\t0/FF000000\tno recovery target specified\n")


class CrashedStandby(TakenTimeline):
    def test_it_replays_the_commit_that_it_alone_has(self):
        self.switch_over()
        self.cluster.ready()
        self.cluster.lose_host(self.old)
        self.new.sql("INSERT INTO filler VALUES (1)", 60)
        self.assertLess(self.standby.value(TIMELINE_IN_CONTROL_FILE), self.timeline)
        self.cluster.lose_host(self.standby)
        self.cluster.lose_host(self.new)

        self.replace_history()
        self.prepare_start()
        self.cluster.start_agents(self.old, self.standby)
        if self.cluster.version < FIRST_THAT_SKIPS_THE_ARCHIVE:
            until("the refusal", lambda: "could hide commits" in self.standby.log())
            self.lift_refusal()
        self.assertEqual(self.cluster.wait_primary(self.new).sql("SELECT * FROM filler"), [(1,)])

    def prepare_start(self):
        pass

    def lift_refusal(self):
        self.history.write_text((self.standby.data / "pg_wal" / self.history.name).read_text())

    def set_restore_command(self, command):
        for node in self.old, self.standby:
            append(node.data / "postgresql.auto.conf", f"restore_command = '{command}'\n")


class SlowArchive(CrashedStandby):
    """That file takes longer than the sixth of command_timeout after which a newer server skips the archive."""
    delay = "sleep 3"

    def prepare_start(self):
        self.cluster.configure({"timing.command_timeout": '"12s"'})
        self.set_restore_command(f"[ %f = {self.history.name} ] && {self.delay}; cp {self.cluster.archive}/%f %p")


class StallingArchive(SlowArchive):
    """The first call for that file never returns."""
    delay = "mkdir ../stalled && sleep 1000"

    def lift_refusal(self):
        self.set_restore_command("")


class FailingArchive(SlowArchive):
    """The first call for that file fails, as if the archive lacked it."""
    delay = "mkdir ../failed && exit 1"


class AbsentStandby(TakenTimeline):
    size = 5  # a switchover without one node needs the votes of three others

    def test_it_follows_without_a_clone(self):
        self.cluster.lose_host(self.standby)
        self.switch_over()
        self.replace_history()
        self.cluster.start_agents(self.standby)

        self.new.sql("INSERT INTO filler VALUES (1)", 60)
        until("it has the row", lambda: self.cluster.is_well() and self.standby.sql("SELECT * FROM filler"))
        self.assertNotIn("pg_basebackup", self.standby.log())


if __name__ == "__main__":
    main()
