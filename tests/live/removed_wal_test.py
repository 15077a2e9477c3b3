#!/usr/bin/python3
"""The only standby left has no upstream, and the primary has removed the WAL that it has last. Commits wait for it."""
import psycopg2
from archiving_cluster import ArchivingCluster, alter_system, switch_wal
from scenario import Scenario, main
from waiting import until


class RemovedWal(Scenario):
    def make_cluster(self):
        return ArchivingCluster(3)

    def setUp(self):
        super().setUp()
        self.primary, self.lost, self.lagging = self.cluster.ready()
        self.cluster.end_agents(self.lagging)
        self.upstream = self.lagging.value("SHOW primary_conninfo")
        alter_system(self.lagging, primary_conninfo="")
        until("its stream ends", lambda: not self.lagging.sql("SELECT pid FROM pg_stat_wal_receiver"))

    def remove_wal(self, segment):
        def is_removed():
            self.primary.sql("CHECKPOINT", 30)
            return not (self.primary.data / "pg_wal" / segment).exists()
        self.cluster.wait_archived(segment)
        self.primary.sql("INSERT INTO filler VALUES (1)", 30)
        alter_system(self.primary, max_slot_wal_keep_size="0")
        until("the primary has removed that WAL", is_removed)
        alter_system(self.primary, max_slot_wal_keep_size="1GB")

    def commit_with_lagging_standby(self):
        self.cluster.lose_host(self.lost)
        self.cluster.start_agents(self.lagging)
        self.primary.sql("INSERT INTO filler VALUES (1)", 120)


class ArchiveEndsWithASegment(RemovedWal):
    def test_follows_without_a_clone(self):
        self.remove_wal(switch_wal(self.primary))
        self.commit_with_lagging_standby()
        self.assertNotIn("pg_basebackup", self.lagging.log())


class ArchiveEndsWithinARecord(RemovedWal):
    def test_follows_without_a_clone(self):
        switch_wal(self.primary)
        self.primary.sql("INSERT INTO filler VALUES (1)", 30)
        segment = self.primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.primary.sql("SELECT pg_logical_emit_message(true, '', repeat('x', 17000000))", 60)
        self.remove_wal(segment)
        self.commit_with_lagging_standby()
        self.assertNotIn("pg_basebackup", self.lagging.log())


class ArchiveIsLost(RemovedWal):
    def test_is_cloned(self):
        alter_system(self.lagging, restore_command="false")
        until("the reload", lambda: self.lagging.value("SHOW restore_command") == "false")
        segments = [switch_wal(self.primary) for _ in range(3)]
        self.remove_wal(segments[-1])
        self.commit_with_lagging_standby()
        self.assertIn("pg_basebackup", self.lagging.log())


class ArchiveAndSlotAreLost(ArchiveIsLost):
    def commit_with_lagging_standby(self):
        """This standby points at the primary."""
        alter_system(self.lagging, primary_conninfo=self.upstream)
        super().commit_with_lagging_standby()


class ArchiveAndStateAreLost(ArchiveIsLost):
    def commit_with_lagging_standby(self):
        """It may have promised the lost node a term, so it may end that of the primary, which is then elected again."""
        for name in ("state.json", "lease.json"):
            (self.lagging.state / name).unlink(missing_ok=True)
        self.cluster.lose_host(self.lost)
        self.cluster.start_agents(self.lagging)

        def commits():
            try:
                self.primary.sql("INSERT INTO filler VALUES (1)", 120)
            except psycopg2.Error:
                return False
            return True
        until("a commit", commits, 120)


if __name__ == "__main__":
    main()
