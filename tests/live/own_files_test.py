#!/usr/bin/python3
"""A rejoin keeps the logs, read-only files and links of its node, and works on a mount point. Root."""
import json
import os
import stat

from layout_cluster import LayoutScenario
from processes import run
from scenario import main
from waiting import until


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


class WithLogs(LayoutScenario):
    def collect_logs(self, directory):
        """Each node has a log of the same name, and one of its own name."""
        for node in self.cluster:
            self.cluster.file(node.data / directory / "postgresql-Mon.log", f"the log of {node.name}\n")
            self.cluster.file(node.data / directory / f"{node.name}.log", "")
            node.sql(f"ALTER SYSTEM SET log_directory = '{directory}'")

    def assert_own_logs(self, node, directory):
        logs = node.data / directory
        self.assertEqual(sorted(path.name for path in logs.iterdir()), [f"{node.name}.log", "postgresql-Mon.log"])
        self.assertEqual((logs / "postgresql-Mon.log").read_text(), f"the log of {node.name}\n")

    def assert_rewound(self, log):
        self.assertRegex(log, "pg_rewind.*done")
        self.assertNotIn("pg_basebackup", log)

    def diverge(self, node):
        """So that a new upstream is not enough: the standbys do not get this WAL."""
        walsenders = [row[0] for row in node.sql("SELECT pid FROM pg_stat_replication")]
        run("kill", "-STOP", *walsenders).expect(0)
        node.sql("SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS lost (); INSERT INTO lost DEFAULT VALUES")

    def rebuild(self, node):
        self.cluster.pgcm(node, "rebuild", node.name, "--yes", seconds=180).expect(0)
        self.cluster.healthy(120)
        until("the rejoin ends", lambda: node.operation() is None)


class OwnFiles(WithLogs):
    def add_own_files(self, node):
        file = self.cluster.file
        file(node.data / "server.key", f"key of {node.name}", 0o400)
        file(node.data / "notes.txt", f"notes of {node.name}", 0o444)
        file(node.data / "postmaster.log", f"log of {node.name}")
        file(node.data / "backup_labels.txt", f"labels of {node.name}", 0o444)
        os.chown(file(node.data / "root.crt", f"root's file on {node.name}", 0o644), 0, 0)
        (node.data / "base/1/PG_VERSION").chmod(0o400)
        (node.data / "pg_hba.conf.link").symlink_to(file(node.dir / "elsewhere", node.name))

        # The server does not start without this one, and pg_rewind asks it for restore_command.
        (node.data / "postgresql.conf").rename(node.dir / "postgresql.conf")
        (node.data / "postgresql.conf").symlink_to(node.dir / "postgresql.conf")
        node.sql("ALTER SYSTEM SET restore_command = 'false'")

    def assert_own_files(self, node):
        self.assert_own_logs(node, "var/logs")
        self.assertEqual([(node.data / name).read_text() for name in ("server.key", "notes.txt", "root.crt", "tls/a")],
                         [f"key of {node.name}", f"notes of {node.name}", f"root's file on {node.name}", node.name])
        self.assertEqual([(node.data / name).read_text() for name in ("postmaster.log", "backup_labels.txt")],
                         [f"log of {node.name}", f"labels of {node.name}"])
        self.assertEqual([mode_of(node.data / name) for name in ("server.key", "notes.txt", "tls")],
                         [0o400, 0o444, 0o500])
        self.assertEqual((node.data / "postgresql.conf").readlink(), node.dir / "postgresql.conf")
        self.assertEqual((node.data / "pg_hba.conf.link").readlink(), node.dir / "elsewhere")
        self.assertEqual(list(node.dir.glob("data.pgcm-*")), [])

    def test_a_rewind_and_a_clone_keep_them(self):
        first = self.found()
        self.complete()
        self.collect_logs("var/logs")
        for node in self.cluster:
            self.add_own_files(node)
            self.cluster.file(node.data / "tls/a", node.name, 0o400).parent.chmod(0o500)

        self.diverge(first)
        self.assert_rewound(self.fail_over(first))
        self.assert_own_files(first)

        # pg_basebackup cannot fill the copy of a read-only directory.
        (self.cluster.primary().data / "tls").chmod(0o700)
        self.rebuild(first)
        self.assert_own_files(first)

        self.cluster.end_agents(first)
        self.cluster.configure({"rejoin.in_place": "true"}, [first])
        self.cluster.pgcm(first, "demote", "--yes", "--method", "basebackup", seconds=180).expect(0)
        self.assert_own_files(first)

    def add_included_files(self, node):
        """Returns their texts by name. Those with the node's name in their own exist on no other node."""
        files = {
            "site.inc": f"site.included = '{node.name}'\nINCLUDE_DIR 'settings'  # not conf.d\n",
            "settings/10-site.conf": f"site.listed = '{node.name}'\ninclude = 'more/nested'\n",
            "settings/more/nested": f"site.nested = '{node.name}'\n",
            f"conf.d/{node.name}.conf": f"site.sorted = '{node.name}'\n",
            f"{node.name}.conf": f"site.optional = '{node.name}'\n",
            "lists/admins": f"admin  # on {node.name}\n"}
        for name, text in files.items():
            self.cluster.file(node.data / name, text)
        with open(node.data / "postgresql.conf", "a") as file:
            file.write("include 'site.inc'\ninclude_dir = 'conf.d'\n")
            file.writelines(f"include_if_exists '{other.name}.conf'\n" for other in self.cluster)
        with open(node.data / "pg_hba.conf", "a") as file:
            file.write("local all nobody,@lists/admins reject\n")
        return files

    def assert_included_files(self, node, files):
        self.assertEqual({name: (node.data / name).read_text() for name in files}, files)
        for setting in ("included", "listed", "nested", "sorted", "optional"):
            self.assertEqual(node.value(f"SHOW site.{setting}"), node.name, setting)

    def test_a_rewind_and_a_clone_keep_what_the_configuration_includes(self):
        first = self.found()
        self.complete()
        files = {node: self.add_included_files(node) for node in self.cluster}
        first.sql("ALTER SYSTEM SET restore_command = 'false'")  # pg_rewind then reads the configuration

        self.diverge(first)
        self.assert_rewound(self.fail_over(first))
        self.assert_included_files(first, files[first])
        os.chown(self.cluster.file(first.data / "conf.d/old.conf.bak", "", 0o600), 0, 0)
        (self.cluster.primary().data / f"conf.d/{self.cluster.primary().name}.conf").unlink()
        self.rebuild(first)
        self.assert_included_files(first, files[first])

    def test_the_clone_after_a_failed_rewind_has_them(self):
        first = self.found()
        self.complete()
        self.collect_logs("log")
        # pg_rewind begins to write, and then fails at a file in root's directory.
        self.cluster.file(self.standbys[0].data / "zone/file", "")
        self.cluster.file(self.standbys[1].data / "zone/file", "")
        (first.data / "zone").mkdir(0o755)

        self.diverge(first)
        log = self.fail_over(first)
        self.assertIn("Permission denied", log)
        self.assertRegex(log, "pg_basebackup.*done")
        self.assert_own_logs(first, "log")

    def test_a_rejoin_waits_until_the_source_can_read_its_files(self):
        first = self.found()
        self.complete()
        leftovers = [self.cluster.file(node.data / "postgresql.conf.bak", "", 0o600) for node in self.standbys]
        for path in leftovers:
            os.chown(path, 0, 0)

        self.diverge(first)
        self.cluster.lose_host(first)
        until("a new primary", lambda: any(node.role() == "primary" for node in self.standbys))
        self.cluster.start_agents(first)
        until("three attempts", lambda: first.log().count('action="rejoin" hint=') >= 3)
        self.assertRegex(first.log(), "cannot be copied: .*postgresql.conf.bak")

        for path in leftovers:
            path.unlink()
        self.cluster.healthy(120)
        self.assert_rewound(first.log())


class MountPoint(WithLogs):
    def mounted_node(self):
        """Its data directory is a new file system, with root's lost+found."""
        node = self.cluster.add_node()
        self.cluster.folder(node.data)
        run("mount", "-t", "tmpfs", "-o", "size=1g,mode=755", "tmpfs", node.data).expect(0)
        run("chown", self.cluster.owner + ":", node.data).expect(0)
        (node.data / "lost+found").mkdir(0o700)
        return node

    def join(self, node):
        self.cluster.join(node, self.line).expect(0)
        self.cluster.start_agents(node)

    def assert_no_copies(self, node):
        self.assertEqual([*node.data.glob("pgsql_tmp.pgcm-*"), *node.dir.glob("data.pgcm-*")], [])

    def test_init_join_rewind_and_rebuild(self):
        first = self.found(self.mounted_node())
        first.sql("SET synchronous_commit = local; CREATE TABLE kept AS SELECT generate_series(1, 10000)")
        self.join(self.mounted_node())

        # A package has created a server on this one.
        third = self.mounted_node()
        (third.data / "lost+found").rmdir()
        run(*third.in_network("/usr/lib/postgresql/15/bin/initdb", "--no-sync", "-D", third.data)).expect(0)
        self.join(third)
        self.assertTrue((third.dir / "data.before-pgcm/global/pg_control").exists())
        self.complete()
        self.collect_logs("log")

        self.diverge(first)
        self.assert_rewound(self.fail_over(first, lambda: (first.data / "lost+found").mkdir(0o700)))  # as fsck does
        self.assert_own_logs(first, "log")

        before = (first.data / "base").stat().st_ino
        self.rebuild(first)
        self.assertNotEqual((first.data / "base").stat().st_ino, before)
        self.assert_own_logs(first, "log")
        self.assert_table_is_whole(*self.cluster)
        for node in self.cluster:
            self.assert_no_copies(node)
        findings = [finding["code"] for finding in self.findings(first)]
        self.assertNotIn("clone_hindered", findings)

    def test_a_kept_copy_outlives_a_rejoin(self):
        first = self.found(self.mounted_node())
        self.complete()
        kept = self.cluster.file(first.data / "pgsql_tmp.pgcm-suspect/base/1", "may be the only sound copy")
        self.diverge(first)
        self.fail_over(first)
        self.assertTrue(kept.exists())

        self.cluster.end_agents(first)
        self.cluster.configure({"rejoin.in_place": "true"}, [first])
        refused = self.cluster.pgcm(first, "demote", "--yes", "--method", "basebackup", seconds=180).expect(5)
        self.assertIn("would delete the kept copy", refused.err)
        self.assertTrue(kept.exists())
        self.assertEqual(first.role(), "standby")

    def test_an_interrupted_swap_is_finished(self):
        first = self.found()
        first.sql("SET synchronous_commit = local; CREATE TABLE kept AS SELECT generate_series(1, 10000)")
        node = self.mounted_node()
        self.join(node)
        self.complete()

        def inner(name):
            return node.data / f"pgsql_tmp.pgcm-{name}"

        def while_the_old_entries_leave():
            for name in ("PG_VERSION", "base"):
                (node.data / name).rename(self.cluster.folder(inner("outgoing")) / name)

        def while_the_new_entries_arrive():
            for path in [path for path in node.data.iterdir() if not path.name.startswith("pgsql_tmp")]:
                path.rename(self.cluster.folder(inner("old-20260101T000000Z")) / path.name)
            inner("ready").rename(inner("incoming"))
            (inner("incoming") / "base").rename(node.data / "base")

        for interrupt in (while_the_old_entries_leave, while_the_new_entries_arrive):
            self.cluster.kill_agents(node)
            self.cluster.stop_at_once(node)
            run("cp", "-a", node.data, node.dir / "copy").expect(0)
            run("mv", node.dir / "copy", inner("ready")).expect(0)
            clone = (inner("ready") / "base").stat().st_ino
            interrupt()
            self.cluster.file(node.state / "operation.json", json.dumps({
                "schema": "pgcm.operation/1", "operation": "rejoin", "to": first.name, "step": "swap",
                "method": "basebackup", "started": "2026-01-01T00:00:00.000Z", "attempts": 1, "why": "a test"}))
            self.cluster.start_agents(node)
            self.cluster.healthy(120)
            until("the rejoin ends", lambda: node.operation() is None)
            self.assertEqual((node.data / "base").stat().st_ino, clone)
            self.assert_table_is_whole(node)
            self.assert_no_copies(node)

    def test_recovered_files_are_not_removed(self):
        node = self.mounted_node()
        recovered = node.data / "lost+found/#12"
        recovered.write_text("recovered by fsck")
        refused = self.cluster.pgcm(node, "init", "--yes", *node.options).expect(5)
        self.assertIn("lost+found: it is not empty", refused.err)
        self.assertTrue(recovered.exists())


if __name__ == "__main__":
    main()
