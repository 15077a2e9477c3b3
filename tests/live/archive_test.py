#!/usr/bin/python3
"""A WAL archive stays complete through failovers, and what a test restore leaves in it misleads no standby."""
import contextlib
import shutil
import signal

import psycopg2

from archiving_cluster import ArchivingCluster, append, saved_wal, switch_wal
from processes import signal_all
from scenario import Scenario, main
from waiting import until


class Archive(Scenario):
    def make_cluster(self):
        return ArchivingCluster(3)

    def setUp(self):
        super().setUp()
        self.primary, *self.standbys = self.cluster.ready()

    def replicate(self, primary):
        primary.sql("INSERT INTO filler VALUES (1)", 60)
        lsn = primary.value("SELECT pg_current_wal_lsn()")
        for node in self.standbys:
            until(f"{node.name} replays {lsn}", lambda: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'"))

    def fall_behind(self):
        """Returns the segments that the primary cannot archive, with their contents."""
        (self.primary.dir / "archive-down").touch()
        names = [switch_wal(self.primary) for _ in range(3)]
        self.replicate(self.primary)
        return {name: (self.primary.data / "pg_wal" / name).read_bytes() for name in names}

    def assert_has(self, directory, segments):
        for name, contents in segments.items():
            self.assertTrue((directory / name).read_bytes() == contents, name)

    def test_backlog_is_archived_before_a_rewind(self):
        backlog = self.fall_behind()
        signal_all([pid for pid, in self.primary.sql("SELECT pid FROM pg_stat_replication")], signal.SIGSTOP)
        diverged = switch_wal(self.primary)
        self.cluster.lose_host(self.primary)
        self.cluster.wait_primary(self.primary)
        (self.primary.dir / "archive-down").unlink()
        self.cluster.start_agents(self.primary)
        self.cluster.replicating()
        self.assert_has(self.cluster.archive, backlog)
        self.assertEqual(saved_wal(self.primary, "unarchived"), [])
        self.assertFalse((self.cluster.archive / diverged).exists(), "a restore could follow the abandoned history")
        self.assertEqual(len(list(self.primary.dir.glob(f"data.saved-wal/discarded-*/{diverged}"))), 1)

    def test_backlog_is_saved_after_a_switchover(self):
        backlog = self.fall_behind()
        (self.standbys[0].dir / "archive-down").touch()  # or the new primary would archive it
        self.cluster.pgcm(self.primary, "switchover", "--to", self.standbys[0].name, "--yes").expect(0)
        self.cluster.replicating()
        saved, = until("the backlog is saved", lambda: saved_wal(self.primary, "unarchived"))
        self.assert_has(saved, backlog)
        shutil.rmtree(saved)
        for node in (self.primary, self.standbys[0]):
            (node.dir / "archive-down").unlink()

    def restore_for_a_test(self):
        """A copy of the primary that ends recovery and archives its new timeline, as a careless restore does."""
        copy = self.cluster.dir / "restored"
        self.cluster.as_owner("pg_basebackup", "-D", copy, "-c", "fast", "--no-sync", "-h", self.primary.socket,
                              "-p", self.primary.port)
        (copy / "recovery.signal").touch(0o666)
        append(copy / "postgresql.auto.conf", f"listen_addresses = ''\nunix_socket_directories = '{copy}'\n")
        self.cluster.as_owner("pg_ctl", "start", "-D", copy, "-l", copy / "restore.log")
        self.cluster.wait_archived(f"{self.primary.timeline() + 1:08X}.history")
        self.cluster.as_owner("pg_ctl", "stop", "-D", copy)
        shutil.rmtree(copy)

    def test_foreign_timeline(self):
        behind, ahead = self.standbys  # of the point where the foreign timeline forks off
        timeline = self.primary.timeline()
        self.cluster.lose_host(behind)
        self.restore_for_a_test()
        self.cluster.start_agents(behind)
        self.cluster.ready()

        self.replicate(self.primary)
        self.primary.sql("CHECKPOINT", 30)
        self.replicate(self.primary)
        ahead.sql("CHECKPOINT", 30)
        self.cluster.lose_host(ahead)
        self.cluster.start_agents(ahead)
        self.assertIs(self.cluster.ready()[0], self.primary)

        self.cluster.lose_host(self.primary)
        new = self.cluster.wait_primary(self.primary)
        self.standbys.remove(new)

        def follows():
            with contextlib.suppress(psycopg2.OperationalError):  # it restarts once, to change its target timeline
                return self.standbys[0].sql(f"SELECT 1 FROM pg_stat_wal_receiver WHERE received_tli = {timeline + 2}")
        until("the other standby follows", follows)
        self.replicate(new)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.replicating(), new)
        self.assertEqual(new.timeline(), timeline + 2)
        self.assertEqual(self.standbys[0].value("SHOW recovery_target_timeline"), "latest")
        for node in self.cluster:
            self.assertNotIn("pg_basebackup", node.log())

    def test_foreign_timeline_without_strict(self):
        self.cluster.pgcm(self.primary, "config", "set", "sync.strict=false", seconds=120).expect(0)
        self.cluster.ready()
        self.test_foreign_timeline()


if __name__ == "__main__":
    main()
