#!/usr/bin/python3
"""`pgcm backup` and `pgcm restore` with a real pgBackRest, on clusters made by `init` and `join`."""
import json
import os
import shlex
import shutil
import signal
import subprocess
from pathlib import Path
from unittest import mock

from archiving_cluster import alter_system
from cluster import PGCM, SOURCE
from default_cluster import DefaultCluster
from local_cluster import LocalCluster
from newer_servers import bin_dir
from processes import run
from restoring import Restoring
from rotate_test import Rotation
from scenario import main
from waiting import until

SECRET = "correct-horse-battery"


class BackedUp(Restoring, DefaultCluster):
    def pgcm(self, node, *words, seconds=300):
        return self.cluster.pgcm(node, *map(str, words), seconds=seconds)

    def directory(self, name):
        path = self.cluster.dir / name
        path.mkdir(exist_ok=True)
        shutil.chown(path, self.cluster.owner)
        return path

    def repository_flags(self):
        return ["--repository", self.directory("repository")]

    def set_up_backups(self, *words):
        output = self.pgcm(self.cluster["p1"], "backup", "setup", "--yes", *self.repository_flags(), *words).expect(0)
        self.primary = self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]
        self.await_window()
        return output

    def need_backups(self):
        if not (self.primary.state / "backup.json").exists():
            self.set_up_backups()

    def fail_over(self):
        old = self.cluster.primary()
        self.cluster.lose_host(old)
        self.cluster.wait_primary(old)
        return old

    def bring_back(self, node):
        self.cluster.start_agents(node)
        return self.cluster.healthy(120)

    def ask_drill(self, output, sql):
        """By the command that `backup drill --keep` has printed."""
        psql = shlex.split(json.loads(output.expect(0).out)["steps"][-1]["detail"])
        return run(*self.primary.in_network(*psql, "-XAtqc", sql)).expect(0).out.splitlines()

    def assert_refused(self, code, message, *words):
        before = self.notes_on(self.primary), self.primary.timeline()
        output = self.pgcm(self.primary, *words).expect(code)
        self.assertRegex(output.err, message)
        self.assertIs(self.settle(), self.primary)
        self.assertEqual((self.notes_on(self.primary), self.primary.timeline()), before)
        self.assertEqual([self.kept(node) for node in self.cluster], [[]] * self.size)


class SetUp(BackedUp):
    size = 2

    def test_1_bad_input_changes_nothing(self):
        self.write("first")
        setup = "backup", "setup", "--yes"
        self.assert_refused(2, "no repository specified", *setup)
        self.assert_refused(2, "absolute path", *setup, "--repository", "here")
        self.assert_refused(1, "Permission denied", *setup, "--repository", "/root/none")
        self.assert_refused(5, "no backup repository", "restore", "--yes", "--to", "1s ago")
        self.assert_refused(5, "no backup repository", "backup", "now")
        for node in self.cluster:
            self.assertEqual(node.value("SHOW archive_mode"), "off")
            self.assertEqual(list(node.state.glob("backup*.json")), [])

    def test_2_a_sites_own_file(self):
        """With a second stanza, settings of a server, a section for one command and a secret."""
        options = self.cluster.dir / "pgbackrest.conf"
        options.write_text(f"""[global]\r
repo1-path = {self.directory("repository")}\r
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass={SECRET}
archive-async=y
backup-standby=y
[global:archive-push]
compress-level=1
[shop]
pg1-path=/var/lib/postgresql/15/main
pg2-host=db2
repo1-retention-full=3
[other]
repo1-path=/nowhere
""")
        output = self.pgcm(self.primary, "backup", "setup", "--yes", "--options", options, "--stanza", "shop",
                           "--every", "20s").expect(0)
        primary = self.cluster.healthy()
        self.assertEqual(self.backups()["backups"][0]["type"], "full")
        stored = primary.psql(r"\c pgcm" + "\nSELECT * FROM pgcm.backup; SHOW archive_command").out
        for text in (str(output), stored, *(node.log(True) + (node.state / "worker.log").read_text()
                                            for node in self.cluster)):
            self.assertNotIn(SECRET, text)

        begin = until("status shows the window", lambda: self.cluster.status().get("backup", {}).get("restorable_from"))
        self.assertEqual(begin, self.backups()["backups"][0]["ended"])
        until("the metric", lambda: "pgcm_backup_last_timestamp_seconds" in run(
            "curl", "-fsS", "--noproxy", "*", f"http://{primary.http}/metrics").expect(0).out)

    def test_3_a_later_node_takes_over_the_schedule(self):
        line = self.cluster.init(self.primary)
        self.cluster.add_standbys(line, 1)
        third = self.cluster["p3"]
        until("it has its own settings", lambda: str(third.state) in third.value("SHOW archive_command"))
        self.cluster.healthy()
        self.pgcm(third, "switchover", "--yes", "--to", third.name).expect(0)
        timeline = third.timeline()
        until("a backup by the new primary", lambda: self.backups()["backups"][-1]["timeline"] == timeline, 120)
        self.assertEqual(self.backups()["backups"][-1]["type"], "incr")

    def test_4_a_lost_repository_is_reported_and_not_created_anew(self):
        self.primary = self.cluster.healthy()
        repository = self.directory("repository")
        repository.rename(self.cluster.dir / "unmounted")
        self.directory("repository")
        until("the alert for each node", lambda: len(self.alerts("backup_failed")) == 3, 120)
        output = self.pgcm(self.primary, "restore", "--yes", "--to", "1s ago").expect(5)
        self.assertIn("no usable stanza", output.err)
        self.assertFalse((repository / "archive/shop/archive.info").exists())
        shutil.rmtree(repository)
        (self.cluster.dir / "unmounted").rename(repository)
        self.cluster.healthy(180)

    def test_5_off(self):
        self.pgcm(self.primary, "backup", "off", "--yes").expect(0)
        for node in self.cluster:
            until("no archiving", lambda: node.value("SHOW archive_command") == "true")
        until("no window", lambda: "backup" not in self.cluster.status())
        self.assertTrue((self.cluster.dir / "repository/backup/shop").exists())


class Restore(BackedUp):
    def setUp(self):
        super().setUp()
        self.need_backups()

    def test_1_unreachable_targets_change_nothing(self):
        self.write("first")
        restore = "restore", "--yes"
        self.assert_refused(5, "before the end of the oldest backup", *restore, "--to", "2020-01-01")
        self.assert_refused(5, "in the future", *restore, "--to", "2200-01-01")
        self.assert_refused(5, "the archive ends", *restore, "--to", "FF/0")
        self.assert_refused(5, "does not have the restore point", *restore, "--to-point", "it's; missing")
        self.assert_refused(2, "neither a time nor an LSN", *restore, "--to", "yesterday")
        self.assert_refused(5, "no restore to undo", *restore, "--undo")
        self.assert_refused(0, "WILL BE DISCARDED", "restore", "--dry-run", "--table", "--to", self.write("second"))

    def test_2_tried_again_and_undone(self):
        self.write("start")
        before = self.notes_on(self.primary)
        self.primary.sql("CREATE ROLE app LOGIN PASSWORD 'leaked'")
        early = self.write("early")
        late = self.write("late")
        self.primary.sql("SELECT pg_create_restore_point('before the delete')")
        self.primary.sql("DELETE FROM notes; ALTER ROLE app PASSWORD 'rotated'")
        self.write("after the delete")
        self.pgcm(self.primary, "alter", "p3", "priority=50").expect(0)
        password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'app'"
        rotated = self.primary.value(password)

        self.restore("--to", early)
        self.assert_notes([*before, "early"])
        self.assertEqual(self.cluster.primary().value(password), rotated)
        shown = json.loads(self.pgcm(self.primary, "config", "show", "--json").expect(0).out)
        self.assertEqual([node["priority"] for node in shown["nodes"]], [100, 100, 50])
        between = self.write("on the first branch")

        # With the default retention, these would expire the backup that the next attempts need.
        for _ in range(2):
            self.pgcm(self.primary, "backup", "now", "--full").expect(0)
        self.restore("--to", late)
        self.assert_notes([*before, "early", "late"])
        self.restore("--to", between)
        self.assert_notes([*before, "early", "on the first branch"])
        self.restore("--to-point", "before the delete")
        self.assert_notes([*before, "early", "late"])

        # Another primary has only a standby's copy of the old data.
        self.bring_back(self.fail_over())
        self.restore("--undo")
        self.assert_notes(["after the delete"])
        self.write("after the undo")
        until("a notice for each node", lambda: len(self.alerts("restore_unfinished")) == 3)
        self.restore("--finish")
        self.assertEqual([self.kept(node) for node in self.cluster], [[]] * 3)
        self.bring_back(self.fail_over())
        self.assert_notes(["after the delete", "after the undo"])
        for node in self.cluster:
            self.assertNotIn("pg_basebackup", node.log())

    def test_3_a_node_that_was_down_is_not_elected(self):
        target = self.write("kept")
        expected = self.notes_on(self.primary)
        self.write("discarded")
        absent = next(node for node in self.standbys if node.name != "p2")
        self.assert_notes([*expected, "discarded"])
        self.cluster.lose_host(absent)
        self.pgcm(self.primary, "restore", "--yes", "--to", target).expect(0)
        self.write("new")

        self.cluster.lose_host(self.primary)
        self.cluster.start_agents(absent)
        self.assertIsNot(self.cluster.wait_primary(self.primary), absent)
        self.write("newer")
        self.bring_back(self.primary)
        self.assert_notes([*expected, "new", "newer"])
        self.restore("--finish")

    def test_4_cancel(self):
        target = self.write("before the cancel")
        self.write("stays")
        expected = self.notes_on(self.primary)
        with subprocess.Popen(self.primary.pgcm(PGCM, "restore", "--yes", "--to", target), text=True,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as command:
            until("the restore begins", lambda: all(self.kept(node) for node in self.cluster))
            self.pgcm(self.primary, "operation", "--cancel").expect(0)
            self.assertIn("was cancelled", command.communicate(timeout=120)[1])
        self.settle()
        self.assert_notes(expected)
        self.assertEqual([self.kept(node) for node in self.cluster], [[]] * 3)

    def test_5_drill(self):
        self.pgcm(self.primary, "backup", "now", "--full").expect(0)
        histories = sorted((self.cluster.dir / "repository").glob("**/*.history"))
        standby = self.standbys[0]
        report = json.loads(self.pgcm(standby, "backup", "drill", "--json").expect(0).out)
        self.assertEqual([(step["name"], step["state"]) for step in report["steps"]],
                         [(name, "done") for name in ("restore", "recover", "amcheck", "remove_copy")])
        self.assertGreater(self.backups(standby)["drill"]["restore_ms"], 0)
        self.assertEqual(sorted((self.cluster.dir / "repository").glob("**/*.history")), histories)
        self.assertEqual(self.kept(standby), [])
        self.assertIsNone(self.primary.value("SELECT to_regproc('bt_index_check')"))

        # The index no longer matches its table.
        self.primary.sql("CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1'; "
                         "CREATE INDEX damaged ON notes (f(id)); "
                         "CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT -$1'")
        self.pgcm(self.primary, "backup", "now").expect(0)
        self.assertIn("amcheck found damage", self.pgcm(standby, "backup", "drill").expect(1).err)
        self.assertEqual(self.kept(standby), [])
        self.assertIs(self.cluster.healthy(), self.primary)

    def test_6_without_strict_all_nodes_take_part(self):
        self.pgcm(self.primary, "config", "set", "cluster.durability=relaxed").expect(0)
        self.cluster.healthy()
        target = self.write("relaxed")
        absent = self.standbys[0]
        self.cluster.lose_host(absent)
        self.assertIn("not strict", self.pgcm(self.primary, "restore", "--yes", "--to", target).expect(5).err)
        self.assertIs(self.bring_back(absent), self.primary)
        self.assertEqual([self.kept(node) for node in self.cluster], [[]] * 3)


class MissedFinish(BackedUp):
    def test_an_undo_ignores_the_copy_of_a_node_that_was_down(self):
        self.set_up_backups()
        self.restore("--to", self.write("first"))
        absent = self.cluster["p3"]
        self.cluster.lose_host(absent)
        self.pgcm(self.primary, "restore", "--yes", "--finish").expect(0)
        self.bring_back(absent)
        self.pgcm(absent, "switchover", "--yes", "--to", absent.name).expect(0)
        self.assertIs(self.settle(), absent)
        self.assertEqual(len(self.kept(absent)), 1)
        self.assertIn("no restore to undo", self.pgcm(absent, "restore", "--undo", "--dry-run").expect(5).err)

        target = self.write("second")
        self.write("third")
        self.restore("--to", target)
        self.restore("--undo")
        self.assert_notes(["first", "second", "third"])
        self.restore("--finish")
        self.assertEqual([self.kept(node) for node in self.cluster], [[]] * 3)


class AsynchronousArchiving(BackedUp):
    def repository_flags(self):
        options = self.cluster.dir / "pgbackrest.conf"
        options.write_text(f"[global]\nrepo1-path={self.directory('repository')}\narchive-async=y\n")
        return ["--options", options]

    def rejoins_by_commands(self):
        events = [json.loads(line) for node in self.cluster
                  for line in (node.state / "journal.ndjson").read_text().splitlines()]
        return [event for event in events if event.get("action") == "rejoin" and event.get("user")]

    def test_a_restore_to_before_a_failover(self):
        self.set_up_backups()
        target, timeline = self.write("kept"), self.primary.timeline()
        self.write("discarded")  # recovery stops in the segment before the failover's, and has read ahead into that
        os.kill(self.primary.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'"), signal.SIGSTOP)
        segment = self.primary.value("SELECT pg_walfile_name(pg_switch_wal() - 1)")
        old = self.fail_over()
        until("the successor archives it", lambda: list((self.cluster.dir / "repository").glob(f"**/{segment}-*[!p]")))
        self.bring_back(old)

        earlier = self.rejoins_by_commands()
        self.restore("--to", target)
        self.assert_notes(["kept"])
        self.assertEqual(self.rejoins_by_commands(), earlier)
        history = (self.cluster.primary().data / f"pg_wal/{timeline + 2:08X}.history").read_text()
        self.assertEqual(history.splitlines()[-1].split()[0], str(timeline), history)


class Layouts(BackedUp):
    """One node, because nodes on one host would share a tablespace's location."""
    size = 1
    durability = "async"

    def test_1_a_command_of_the_site_is_not_replaced_silently(self):
        alter_system(self.primary, archive_mode="on", archive_command="cp %p /dev/null")
        self.pgcm(self.primary, "restart", "--yes", "p1").expect(0)
        self.write("first")
        self.assert_refused(5, "archives already", "backup", "setup", "--yes", *self.repository_flags())
        self.set_up_backups("--replace", "--every", "off")
        self.pgcm(self.primary, "backup", "now").expect(0)

    def test_2_too_little_space(self):
        self.need_backups()
        self.primary.sql("SELECT pg_sleep(1)")  # the end of a backup is known only to the second
        target = self.write("no room")
        place = self.primary.data.with_name("data.pgcm-restored")
        place.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=8m", "none", place).expect(0)
        try:
            output = self.pgcm(self.primary, "restore", "--yes", "--to", target).expect(5)
        finally:
            run("umount", place).expect(0)
            place.rmdir()
        self.assertIn("not enough disk space", output.err)

    def test_3_tablespaces(self):
        before = self.write("before the tablespace")
        early = self.notes_on(self.primary)
        self.primary.sql(f"CREATE TABLESPACE fast LOCATION '{self.directory('fast')}'")
        self.primary.sql("ALTER TABLE notes SET TABLESPACE fast")
        after = self.write("in the tablespace")
        self.assert_refused(5, "would create a tablespace", "restore", "--yes", "--to", after)

        self.pgcm(self.primary, "backup", "now").expect(0)
        self.await_window()
        later = self.write("after the backup")
        self.write("discarded")
        everything = [*early, "in the tablespace", "after the backup", "discarded"]
        for words, notes in ((["--to", later], everything[:-1]), (["--to", before], early), (["--undo"], everything)):
            self.pgcm(self.primary, "restore", "--yes", *words).expect(0)
            self.assertEqual(self.notes_on(self.settle()), notes, words)
        kept = min(self.primary.dir.glob("data.pgcm-before-*"))
        own_archive = kept.with_name(f"{kept.name}.tar.gz")
        own_archive.touch()
        self.pgcm(self.primary, "restore", "--yes", "--finish").expect(0)
        self.assertEqual(list(self.primary.dir.glob("data.pgcm-before-*")), [own_archive])
        self.assertEqual([path.name[:3] for path in (self.cluster.dir / "fast").iterdir()], ["PG_"])
        self.assertEqual(self.notes_on(self.primary), everything)


class SiteProgram(BackedUp):
    size = 2

    def repository_flags(self):
        program = self.directory("program") / "backup-program"
        shutil.copy(SOURCE / "examples/backup-program", program)
        return ["--program", program]

    def test_1_restore(self):
        self.set_up_backups()
        target = self.write("kept")
        self.write("discarded")
        self.restore("--to", target)
        self.assert_notes(["kept"])


class RotatedKey(BackedUp, Rotation):
    size = 2

    def test_a_later_node_reads_the_encrypted_repository(self):
        """The repository's secrets are stored in the database, sealed with the admin key."""
        options = self.cluster.dir / "pgbackrest.conf"
        options.write_text(f"[global]\nrepo1-cipher-type=aes-256-cbc\nrepo1-cipher-pass={SECRET}\n")
        self.set_up_backups("--options", options)
        self.rotate()
        self.assert_complete()

        self.cluster.add_standbys(self.cluster.init(self.primary), 1)
        third = self.cluster["p3"]
        until("it has its own settings", lambda: str(third.state) in third.value("SHOW archive_command"))
        self.cluster.healthy()
        self.pgcm(third, "switchover", "--yes", "--to", third.name).expect(0)
        self.cluster.healthy()
        self.pgcm(third, "backup", "now").expect(0)
        self.assertEqual(self.backups()["backups"][-1]["timeline"], third.timeline())


class MajorUpgrade(BackedUp):
    size = 2

    def make_cluster(self):
        """Debian 13's pgBackRest knows both versions."""
        programs = bin_dir(17).parents[3] / "programs"
        programs.mkdir()
        (programs / "pgbackrest").symlink_to(bin_dir(17) / "pgbackrest")
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}"))
        return super().make_cluster()

    def test_backups_follow(self):
        self.set_up_backups()
        self.write("on 15")
        self.pgcm(self.primary, "upgrade", "--to", "17", "--bin-dir", bin_dir(17), "--yes").expect(0)
        until("a backup of 17", lambda: self.backups()["backups"][-1]["version"] == 17, 240)
        refusal = self.pgcm(self.primary, "restore", "--yes", "--to", "1s").expect(5)
        self.assertIn("upgrade is not finished", refusal.err)
        self.pgcm(self.primary, "upgrade", "--finish", "--yes").expect(0)
        for node in self.cluster:
            node.data = node.data.with_name("data-17")

        self.cluster.healthy(120)
        target = self.write("on 17")
        self.write("discarded")
        self.restore("--to", target)
        self.assert_notes(["on 15", "on 17"])


class NewCluster(BackedUp):
    size = 2

    def test_all_hosts_are_lost(self):
        self.set_up_backups()
        self.write("first")
        self.pgcm(self.primary, "switchover", "--yes").expect(0)
        self.write("second")
        primary = self.cluster.healthy()
        segment = primary.value("SELECT pg_walfile_name(pg_switch_wal() - 1)")
        until("it is archived", lambda: list((self.cluster.dir / "repository").glob(f"**/{segment}-*[!p]")))
        lost, flags = self.cluster, self.repository_flags()
        for node in lost:
            lost.lose_host(node)

        self.cluster = LocalCluster()
        self.addCleanup(self.cluster.remove)
        first = self.cluster.add_node()
        init = "init", "--yes", "--restore", *first.options
        self.assertIn("no usable stanza", self.pgcm(first, *init, *flags, "--stanza", "other").expect(5).err)
        self.assertFalse(Path(first.data).exists())
        line = self.pgcm(first, *init, *flags).expect(0).out
        first.read_address()
        self.cluster.start_agents(first)
        self.cluster.add_standbys(line, 2)
        self.cluster.healthy()
        self.assert_notes(["first", "second"])
        self.assertIn("this host has one", self.pgcm(first, *init, *flags).expect(5).err)

        until("a backup of the new cluster", lambda: self.backups()["backups"][-1]["timeline"] == first.timeline(), 120)
        self.fail_over()
        self.write("third")


if __name__ == "__main__":
    main()
