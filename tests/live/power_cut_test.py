#!/usr/bin/python3
"""All hosts lose power, and what they have not synced, just after a command has reported success. Root."""
import contextlib
import os
import re
import shlex
import tempfile
import time
import unittest
from pathlib import Path

from clients import Clients, overlap
from debian import NETWORK, DebianCluster
from loop_disk import LoopDisk
from newer_servers import bin_dir, place
from pooled_hosts import POOLER_ADDRESS, PooledHosts
from processes import run
from restoring import Restoring
from scenario import Scenario, main
from waiting import until
from witness_server import WitnessServer

COMPARED = ("etc", "var/lib/pgcm", "var/lib/postgresql")
# The server recovers its own directories from the WAL, which the rows show. The agent refills its reserve, and
# makes its scratch directories anew.
NOT_ENTERED = re.compile(r"base|global|pg_[a-z_]+|log|reserve|restore|test-start\..*")
# A lease ends with its boot. The archive may be read into a temporary file at any moment.
VOLATILE = re.compile(r".*\.(log|ndjson|lock|pid|opts|pgcm-tmp)|lease\.json|pgsql_tmp\.pgcm-restored")


def contents_of(path):
    if path.is_symlink():
        return os.readlink(path)
    return path.is_file() and hash(path.read_bytes())


def files_of(node):
    found = {}
    for top in COMPARED:
        for parent, folders, names in os.walk(node.machine.stored(top)):
            folders[:] = [name for name in folders if not NOT_ENTERED.fullmatch(name)]
            for path in (Path(parent, name) for name in names if not VOLATILE.fullmatch(name)):
                with contextlib.suppress(FileNotFoundError):
                    status = path.lstat()
                    found[str(path.relative_to(node.cluster.dir))] = status.st_mode, status.st_uid, contents_of(path)
    return found


def is_changed_since(path, moment):
    try:
        return path.stat().st_ctime >= moment
    except FileNotFoundError:
        return False


def differences(files, others):
    return {name for name, _ in files.items() ^ others.items()}


class Disk(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pgcm-live-")))
        self.disk = self.new_disk("one")

    def new_disk(self, name):
        disk = LoopDisk(self.folder / f"{name}.ext4", self.folder / name)
        self.addCleanup(disk.unmount)
        return disk

    def survivors(self, flushes_journal):
        (self.disk.point / "synced.txt").write_text("text")
        run("sync", self.disk.point / "synced.txt", self.disk.point).expect(0)
        (self.disk.point / "cached.txt").write_text("text")
        self.disk.shut_down(flushes_journal)
        self.disk.remount()
        return {path.stem: path.read_text() for path in self.disk.point.glob("*.txt")}

    def test_an_unsynced_file_is_lost(self):
        self.assertEqual(self.survivors(flushes_journal=False), {"synced": "text"})

    def test_the_journal_leaves_it_empty(self):
        self.assertEqual(self.survivors(flushes_journal=True), {"synced": "text", "cached": ""})

    def test_another_mount_is_not_shut_down(self):
        other = self.new_disk("other")
        run("mount", "--bind", other.point, self.disk.point).expect(0)
        self.addCleanup(run, "umount", self.disk.point)
        self.assertRaisesRegex(AssertionError, "is not a mount of", self.disk.shut_down)
        (other.point / "still writable").touch()


class AfterSuccess(Restoring, Scenario):
    size = 3

    def make_cluster(self):
        cluster = DebianCluster(nodes=self.size, bare=True, loop_disks=True, mounts=[f"--bind-ro={place()}"])
        cluster.sync_disks()
        return cluster

    @staticmethod
    def pgcm(node, *words):
        return node.shell(shlex.join(["sudo", "pgcm", *words]), seconds=400)

    def cut_after(self, node, line):
        """Returns what it printed. Each file must be the same after the cut as before."""
        output = node.shell(line, seconds=400).expect(0).out
        at_success = {each: files_of(each) for each in self.cluster}
        for each in self.cluster:
            each.machine.freeze()

        changed = set()
        for each in self.cluster:
            before = files_of(each)
            each.machine.stored("etc/unsynced").write_text("text")  # shows that the cut is real
            each.machine.power_off()
            # An agent that has changed a file since may have been frozen just before its fsync.
            changed |= differences(before, files_of(each)) - differences(before, at_success[each])
        with self.subTest(line):
            self.assertEqual(changed, set())
        for each in self.cluster:
            each.machine.boot()
        return output

    def survives(self, command):
        """On the primary's host. Returns the primary after the cut."""
        self.write("before a cut")
        notes = self.notes_on(self.cluster.primary())
        self.cut_after(self.cluster.primary(), f"sudo pgcm {command}")
        primary = self.cluster.healthy(120)
        self.assert_notes(notes)
        return primary

    def set_up(self):
        self.cluster.init_and_join("--durability async" if self.size == 1 else "")
        self.cluster.sync_disks()

    def assert_all_answer(self, sql, expected):
        self.assertEqual([node.value(sql) for node in self.cluster], [expected] * len(self.cluster.nodes))


class Members(AfterSuccess):
    def test_from_init_to_hand_back(self):
        first, second, third = self.cluster
        line = self.cut_after(first, "sudo pgcm init --yes")
        first.shell("sudo pgcm status --wait --timeout 60s", seconds=90).expect(0)
        first.shell("sudo -u postgres createuser --superuser root").expect(0)
        second.shell(line, seconds=180).expect(0)
        self.cut_after(third, line)
        self.cluster.healthy(120)

        primary = self.survives("switchover --yes")
        primary = self.survives(f"rebuild --yes {next(node.name for node in self.cluster if node is not primary)}")

        removed = next(node for node in self.cluster if node is not primary)
        self.cut_after(primary, f"sudo pgcm remove --yes {removed.name}")
        self.cluster.nodes.pop(removed.name).machine.remove()
        survivor = self.cluster.healthy(120)
        self.assertEqual({node["node"] for node in self.cluster.status(survivor)["nodes"]}, set(self.cluster.nodes))

        notes = self.notes_on(survivor)
        self.cluster.nodes.pop(next(node.name for node in self.cluster if node is not survivor)).machine.remove()
        self.cut_after(survivor, "sudo pgcm recover --yes")
        self.write("alone")
        self.cut_after(survivor, "sudo pgcm hand-back --yes")
        self.write("without pgcm")
        self.assert_notes([*notes, "alone", "without pgcm"])


class WhileCreating(AfterSuccess):
    """Each repetition of the command is cut again, at a later moment of initdb and pg_createcluster."""

    def cut_while_creating(self, node, line, *paths):
        for path in map(node.machine.stored, paths):
            node.machine.put("/run/line", line)
            began = time.time()
            node.shell("systemd-run sh -c 'sleep 0.5; sh /run/line >/srv/output 2>&1'").expect(0)
            # Not until(), whose pauses are longer than these moments.
            while not is_changed_since(path, began):
                if time.time() > began + 30:
                    self.fail(f"no {path}: {node.shell('cat /srv/output').out}")
                time.sleep(0.002)
            node.machine.power_off(flushes_journal=True)
            node.machine.boot()

    def complete_after_cuts(self, node, line, *paths):
        self.cut_while_creating(node, line, *paths)
        return node.shell(line, seconds=180).expect(0).out


class WhileCreatingADebianCluster(WhileCreating):
    size = 2

    def test_init_and_join(self):
        paths = ["var/lib/postgresql/15/main/PG_VERSION", "var/lib/postgresql/15/main/base/5",
                 "etc/postgresql/15/main/postgresql.conf", "etc/postgresql/15/main/environment"]
        first, second = self.cluster
        line = self.complete_after_cuts(first, "sudo pgcm init --yes", *paths)
        first.shell("sudo -u postgres psql -c 'CREATE TABLE kept AS SELECT 42'").expect(0)
        self.complete_after_cuts(second, line, *paths)

        self.cluster.cut_power()
        for node in self.cluster:
            node.machine.boot()
        for node in self.cluster:
            node.shell("sudo pgcm status --wait --timeout 60s", seconds=90).expect(0)
            self.assertEqual(node.shell("sudo -u postgres psql -XAtc 'TABLE kept'").expect(0).out, "42\n")
            self.assertEqual(node.shell("find /var/lib/postgresql -name '*.pgcm-creating'").out, "")
            self.assertRegex(node.shell("pg_lsclusters -h").expect(0).out, r"\A15 +main +5432 +online.*\n\Z")


class WhileCreatingADirectory(WhileCreating):
    size = 2

    def test_init_again_or_join_instead(self):
        first, second = self.cluster
        data = "var/lib/postgresql/own/data"
        init = f"sudo pgcm init --yes --pgdata /{data}"
        line = self.complete_after_cuts(first, init, f"{data}/PG_VERSION", f"{data}/base/5")

        self.cut_while_creating(second, init, f"{data}/PG_VERSION")
        second.shell(f"sudo -u postgres touch /{data}/notes.txt").expect(0)
        second.shell(line, seconds=180).expect(0)
        self.assertTrue(second.machine.stored(f"{data}.before-pgcm/notes.txt").exists())
        for node in self.cluster:
            self.assertEqual(node.shell("sudo -u postgres psql -XAtc 'SHOW data_directory'").out, f"/{data}\n")


class Settings(AfterSuccess):
    def test_each_change(self):
        self.set_up()
        self.survives("settings --yes work_mem=7MB")
        self.assert_all_answer("SHOW work_mem", "7MB")
        self.survives(f"hba add --yes 'host all all {NETWORK}.99/32 scram-sha-256'")
        self.assert_all_answer(f"SELECT count(*) FROM pg_hba_file_rules WHERE address = '{NETWORK}.99'", 1)
        primary = self.survives("alter p3 priority=177")
        self.assertRegex(self.pgcm(primary, "config", "show", "--json").out, r'"priority": ?177')
        primary = self.survives("config set timing.follow_check_after=47s")
        self.assertRegex(self.pgcm(primary, "config", "show", "--table").out, "follow_check_after.*47s")
        primary = self.survives("config unset timing.follow_check_after")
        self.assertNotIn("47s", self.pgcm(primary, "config", "show", "--table").expect(0).out)
        self.survives("rotate --yes")


class BulkLoad(AfterSuccess):
    def test_fsync_is_turned_on_again(self):
        self.set_up()
        primary = self.cluster.primary()

        def is_lossless():
            return self.cluster.status(primary)["guarantee"]["lossless"]

        self.pgcm(primary, "settings", "--yes", "fsync=off").expect(0)
        until("each agent warns", lambda: all(f"fsync is off on {node.name}" in node.log() for node in self.cluster))
        primary.sql("CREATE TABLE loaded AS SELECT generate_series(1, 10000)")
        for node in self.cluster:
            node.sql("CHECKPOINT", 30)
        self.assertFalse(is_lossless())

        self.pgcm(primary, "settings", "--yes", "fsync=on").expect(0)
        until("the guarantee holds again", is_lossless)
        for node in self.cluster:
            node.sql("CHECKPOINT", 30)  # crash recovery now begins after the load
        self.cluster.cut_power()
        for node in self.cluster:
            node.machine.boot()
        self.cluster.healthy(60)
        self.assert_all_answer("SELECT count(*) FROM loaded", 10000)
        self.assert_all_answer("SHOW fsync", "on")


class PlannedWork(AfterSuccess):
    def make_cluster(self):
        cluster = PooledHosts(loop_disks=True)
        cluster.sync_disks()
        return cluster

    def test_each_command(self):
        primary = self.survives("pooler remove b1")
        self.assertNotIn(POOLER_ADDRESS, self.pgcm(primary, "config", "show").expect(0).out)
        primary = self.survives(f"pooler add b1 'host={POOLER_ADDRESS} port=6432'")
        self.assertIn(POOLER_ADDRESS, self.pgcm(primary, "config", "show").expect(0).out)
        self.survives(f"config monitor --yes --address {NETWORK}.60 /etc/opt/monitor.toml")
        primary = self.survives("restart --yes --rolling")

        standby = next(node for node in self.cluster if node is not primary)
        self.cut_after(primary, f"sudo pgcm maintenance {standby.name} --yes --why new-kernel")
        self.write("during the maintenance")
        self.assert_holds_until(f"resume {standby.name}", self.cluster.primary())

    def test_pause(self):
        primary = self.cluster.healthy(120)
        self.cut_after(primary, "sudo pgcm pause --yes --why new-kernel")
        self.assert_holds_until("resume", primary)

    def assert_holds_until(self, command, node):
        until(lambda: f"the reason is shown: {self.pgcm(node, 'status')}",
              lambda: "new-kernel" in self.pgcm(node, "status").out)
        self.cut_after(node, f"sudo pgcm {command}")
        self.assertNotIn("new-kernel", self.pgcm(self.cluster.healthy(120), "status").expect(0).out)


class TwoNodes(AfterSuccess):
    size = 2

    def test_witness(self):
        self.set_up()
        witness = WitnessServer.beside(self.cluster)
        self.addCleanup(witness.remove)
        primary = self.survives(f"witness add w '{witness.conninfo}'")
        self.assertIn(witness.host, self.pgcm(primary, "config", "show").expect(0).out)
        primary = self.survives("witness remove --yes w")
        self.assertNotIn(witness.host, self.pgcm(primary, "config", "show").expect(0).out)


class WithoutAgents(AfterSuccess):
    """A failover by script. Debian starts the servers at each boot, so nothing repairs what a command has lost."""

    def make_cluster(self):
        cluster = DebianCluster(loop_disks=True)
        cluster.sync_disks()
        return cluster

    def test_each_step(self):
        old, new, other = self.cluster
        until("the standbys stream", self.cluster.is_well)
        self.write("kept")
        self.assert_notes(["kept"])

        self.cut_after(new, "sudo pgcm promote --yes --force")
        until("it starts as a primary", lambda: new.role() == "primary")
        for node in (old, other):
            self.cut_after(node, f"sudo pgcm demote --yes --to {new.name}")
            until(f"{node.name} streams", lambda: new.role() == "primary" and node.name in self.cluster.streaming(new))

        other.sql("ALTER SYSTEM SET primary_conninfo = ''")
        self.cluster.read_upstream_again(other)
        until("it is detached", lambda: self.cluster.streaming(new) == [old.name])
        self.cut_after(other, "sudo pgcm follow")
        until("the standbys stream", self.cluster.is_well)

        self.cut_after(new, "sudo pgcm sync-standby")
        self.write("synchronous")
        self.assertEqual(new.value("SHOW synchronous_standby_names"), "*")
        self.assert_notes(["kept", "synchronous"])


class UnderWrites(AfterSuccess):
    def test_the_primary_returns_last(self):
        self.set_up()
        with Clients(self.cluster, patience=2) as clients:
            for _ in range(2):  # each host with and without a flushed journal
                old = self.cluster.healthy(120)
                clients.wait_rows(50, old)
                self.cluster.cut_power()
                for node in self.cluster:
                    if node is not old:
                        node.machine.boot()
                clients.wait_rows(20, self.cluster.wait_primary(old))
                old.machine.boot()
            self.cluster.healthy(120)
        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))
        self.assertEqual(overlap(clients.rows), 0)


class Data(AfterSuccess):
    size = 1

    def test_backup_restore_and_upgrade(self):
        node, = self.cluster
        node.shell("install -d -o postgres /srv/backup").expect(0)
        self.set_up()
        self.survives("config pgbouncer --output /etc/opt")
        self.survives("backup setup --yes --repository /srv/backup")
        self.survives("backup now")
        target = self.write("kept")
        kept = self.notes_on(node)
        self.write("discarded")
        for words, notes in ((f"--to '{target}'", kept), ("--undo", [*kept, "discarded"])):
            self.cut_after(node, f"sudo pgcm restore --yes {words}")
            self.settle()
            self.assert_notes(notes)
        self.survives("restore --yes --finish")
        self.survives("backup off --yes")

        node.shell(f"mkdir /usr/lib/postgresql/17 && ln -s {bin_dir(17)} /usr/lib/postgresql/17/bin").expect(0)
        self.cluster.sync_disks()
        self.survives("upgrade --yes --to 17")
        self.survives("upgrade --yes --finish")
        self.assert_all_answer("SELECT current_setting('server_version_num')::int / 10000", 17)


if __name__ == "__main__":
    main()
