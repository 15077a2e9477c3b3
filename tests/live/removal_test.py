#!/usr/bin/python3
"""No upgrade, rewind, clone or join removes what a server uses, or the files of another file system. Root."""
import contextlib
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from layout_cluster import LayoutScenario
from processes import signal_all
from scenario import main
from upgrade_scenario import UpgradeScenario
from waiting import until


class Upgrade(UpgradeScenario):
    durability = "async"

    def test_a_tablespace_inside_the_data_directory_is_refused(self):
        node = self.found()
        self.create_table(node, node.data / "space")
        self.settle()
        for words in (["--check"], []):
            refused = self.to_17(*words).expect(5)
            printed = refused.out + refused.err
            self.assertIn(f"the tablespace in {node.data}/space is inside the data directory", printed)
            self.assertIn("ALTER TABLE ALL IN TABLESPACE", printed)
        self.assertFalse((node.dir / "data-17").exists())
        self.assert_table_is_whole(node)

    def test_finish_keeps_what_is_used_or_mounted_inside_the_old_copy(self):
        """Earlier releases upgraded a cluster with such a tablespace, and left this layout."""
        node = self.found()
        old = node.data
        self.settle()
        self.to_17().expect(0)
        self.settle()
        self.create_table(node, old / "space")
        self.cluster.bind(self.cluster.dir / "disk", old / "archive")
        archived = self.cluster.file(self.cluster.dir / "disk/segment", "archived")
        included = self.cluster.file(old / "shared/more.conf", "work_mem = 7MB\n")
        (node.data / "more.conf").symlink_to(included)
        stopped_server = self.cluster.file(old / "other/global/pg_control", "another server")
        suspect = self.cluster.file(old / "pgsql_tmp.pgcm-suspect/base/1", "may be the only sound copy")

        finished = self.upgrade("--finish").expect(0)
        self.assert_table_is_whole(node)
        self.assertTrue(archived.exists() and included.exists() and stopped_server.exists() and suspect.exists())
        self.assertEqual(sorted(path.name for path in old.iterdir()),
                         ["archive", "other", "pgsql_tmp.pgcm-suspect", "shared", "space"])
        self.assertIn(f"{old}/space/PG_17_", finished.out)

    def test_the_old_copy_of_a_tablespace_outlives_a_rejoin(self):
        first = self.found()
        location = self.cluster.dir / "space"
        self.create_table(first, location)
        self.complete()
        self.to_17().expect(0)
        self.settle()
        self.complete()
        old_copies = sorted(location.rglob("PG_15_*"))
        self.assertEqual(len(old_copies), 3)

        self.assertIn("would be", self.fail_over(first))
        self.assertEqual(sorted(location.rglob("PG_15_*")), old_copies)
        self.assert_table_is_whole(*self.cluster)

        self.upgrade("--finish").expect(0)
        self.assertEqual(list(location.rglob("PG_15_*")), [])
        self.assert_table_is_whole(*self.cluster)


class Rejoin(LayoutScenario):
    def test_a_tablespace_inside_the_data_directory_is_not_rewound_away(self):
        first = self.found()
        location = self.cluster.dir / "space"
        self.create_table(first, location)
        self.complete()

        def move_inside():
            own, = location.glob("PG_*")
            own.rename(self.cluster.folder(first.data / "space") / own.name)
            link, = (first.data / "pg_tblspc").iterdir()
            link.unlink()
            link.symlink_to(first.data / "space")

        log = self.fail_over(first, move_inside)
        self.assert_table_is_whole(*self.cluster)
        self.assertIn("is a tablespace or pg_wal inside the data directory", log)

    def test_a_clone_keeps_its_tablespace_out_of_the_directory_that_it_replaces(self):
        """The hosts have the same paths, so the primary's location is inside the data directory of the new node."""
        first = self.found()
        second = self.cluster.add_node()
        self.create_table(first, second.data / "space")
        refused = self.cluster.join(second, self.line).expect(5)
        self.assertIn("is not a data directory, and not empty: it has space", refused.err)

        # Only the primary sees its tablespace there.
        self.cluster.kill_agents(first)
        self.cluster.stop_at_once(first)
        disk = (second.data / "space").rename(self.cluster.dir / "disk")
        on_host = first.in_network
        self.cluster.folder(second.data / "space")
        first.in_network = lambda *command: [
            "unshare", "--mount", "sh", "-c", 'mount --bind "$0" "$1" && shift && exec "$@"', str(disk),
            str(second.data / "space"), *on_host(*command)]
        self.cluster.start_agents(first)
        until("the primary is back", lambda: first.role() == "primary")
        first.in_network = on_host
        self.cluster.folder(second.data / "base")  # as after an interrupted clone

        self.cluster.join(second, self.line).expect(0)
        self.assert_table_is_whole(second)
        self.assertRegex(second.value("SELECT pg_tablespace_location(max(oid)) FROM pg_tablespace"),
                         f"^{second.data}.linked/space/pgcm-")

    def test_a_mounted_directory_and_a_running_server_are_left_alone(self):
        first = self.found()
        self.complete()
        self.cluster.lose_host(first)
        self.cluster.wait_primary(first)

        self.cluster.bind(self.cluster.dir / "disk", first.data / "archive")
        archived = self.cluster.file(self.cluster.dir / "disk/segment", "archived")
        refused = self.cluster.pgcm(first, "demote", "--yes").expect(5)
        self.assertIn(f"pg_rewind: {first.data}/archive is a mount point", refused.err)
        self.assertTrue(archived.exists())

        other = self.cluster.primary()
        used = self.cluster.file(first.data / "shared/more.conf", "")
        (other.data / "more.conf").symlink_to(used)
        refused = self.cluster.pgcm(first, "demote", "--yes").expect(5)
        self.assertIn(f"another running server uses {used}", refused.err)
        self.assertTrue(used.exists())

    def hold_test_start(self, node):
        """`config check` starts a postmaster with links into the data directory. It stays until the test ends."""
        ident = node.data / "pg_ident.conf"
        original = ident.rename(node.dir / "pg_ident.conf")
        os.mkfifo(ident)

        def open_pipe():
            """Succeeds once the postmaster waits for its contents."""
            with contextlib.suppress(OSError):
                return os.open(ident, os.O_WRONLY | os.O_NONBLOCK)

        # The host may have been lost during a test start of its agent.
        pid_files = "*/test-start.*/postmaster.pid"
        stale = set(node.dir.glob(pid_files))
        self.enterContext(ThreadPoolExecutor()).submit(self.cluster.pgcm, node, "config", "check", seconds=120)
        self.addCleanup(os.close, until("the test start reads pg_ident.conf", open_pipe))
        pid_file, = set(node.dir.glob(pid_files)) - stale
        postmaster = pid_file.read_text().split()[0]
        checker = int(Path(f"/proc/{postmaster}/stat").read_text().split()[3])
        signal_all([checker], signal.SIGSTOP)
        self.addCleanup(signal_all, [checker], signal.SIGCONT)
        original.rename(ident)

    def test_a_test_start_is_no_other_server(self):
        first = self.found()
        self.complete()
        self.cluster.lose_host(first)
        self.cluster.wait_primary(first)

        self.hold_test_start(first)
        self.cluster.pgcm(first, "demote", "--yes").expect(0)


if __name__ == "__main__":
    main()
