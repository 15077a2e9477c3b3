#!/usr/bin/python3
"""Backups and restores on hosts with systemd and the package, under writes and with power losses. Root."""
import json
import os
import shlex
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from debian import DebianCluster
from restoring import Restoring
from scenario import Scenario, main
from upgrade_power_test import worker_of
from waiting import until
from writer import Writer


def operation_of(node):
    """Also while its host is off, or boots."""
    try:
        return json.loads(json.loads(node.machine.stored("var/lib/pgcm/restore.json").read_text())["operation"])
    except FileNotFoundError:
        return None


def freeze_worker_in(node, task):
    """Polls fast, because some steps are short. Returns the state of the step."""
    worker, deadline = None, time.monotonic() + 240
    while time.monotonic() < deadline:
        try:
            worker = worker if worker and Path(f"/proc/{worker}").exists() else worker_of(node)
        except OSError:
            worker = None  # a process has ended meanwhile, or the service has not started

        steps = (operation_of(node) or {"steps": []})["steps"]
        state = next((step["state"] for step in steps if step["argument"] == task), "planned")
        if worker and state != "planned":
            os.kill(worker, signal.SIGSTOP)
            return state
        time.sleep(0.001)
    return operation_of(node)


class Hosts(Restoring, Scenario):
    loop_disks = False

    def make_cluster(self):
        self.cluster = cluster = DebianCluster(bare=True, loop_disks=self.loop_disks)
        cluster.init_and_join()
        cluster.sync_disks()
        cluster["p1"].shell("install -d -o postgres /srv/backup").expect(0)
        self.pgcm(cluster["p1"], "backup", "setup", "--yes", "--repository", "/srv/backup").expect(0)
        cluster.healthy()
        self.await_window()
        return cluster

    @staticmethod
    def pgcm(node, *words):
        return node.shell(shlex.join(["sudo", "pgcm", *words]), seconds=400)

    def lose_primary(self):
        old = self.cluster.primary()
        old.machine.power_off()
        self.cluster.wait_primary(old)
        return old


class Failovers(Hosts):
    @staticmethod
    def commits_on(node):
        return dict(node.sql("SELECT number, pg_xact_commit_timestamp(xmin) FROM written", 30))

    def mark(self, writer):
        writer.wait_rows(20)
        moment = self.cluster.primary().value("SELECT clock_timestamp()")
        writer.wait_rows(20)
        return moment

    def test_1_before_between_and_after(self):
        self.pgcm(self.cluster["p1"], "settings", "--yes", "--restart", "track_commit_timestamp=on").expect(0)
        self.cluster.healthy()
        with Writer(self.cluster, patience=5) as writer:
            # This host's archiver is six segments behind when it is lost, and its WAL never reaches the archive.
            first = self.cluster.primary()
            os.kill(first.outer_pid(first.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'")),
                    signal.SIGSTOP)
            moments = [self.mark(writer)]
            for _ in range(6):
                writer.wait_rows(3)
                first.sql("SELECT pg_switch_wal()")
            writer.wait_rows(3)
            self.lose_primary()
            moments.append(self.mark(writer))
            (first.machine.disk / "var/lib/postgresql/15/main").rename(first.machine.disk / "var/lib/postgresql/lost")
            first.machine.boot()
            until("its agent runs", lambda: "data_directory_missing" in first.log())
            self.pgcm(self.cluster.primary(), "rebuild", "--yes", first.name).expect(0)
            self.cluster.healthy(180)

            self.lose_primary().machine.boot()
            moments.append(self.mark(writer))
            primary = self.cluster.healthy(120)
        self.assertEqual(writer.lost(primary), [])
        commits = self.commits_on(primary)

        for moment in moments:
            with Writer(self.cluster, patience=5) as writer:
                self.restore("--to", moment.isoformat())
                writer.wait_rows(5)
            for node in self.cluster:
                restored = {number for number, at in self.commits_on(node).items() if at <= max(commits.values())}
                self.assertEqual(restored, {number for number, at in commits.items() if at <= moment}, node.name)

        self.restore("--finish")
        with Writer(self.cluster, patience=5) as writer:
            writer.wait_rows(5)
            self.lose_primary().machine.boot()
            writer.wait_rows(5)
        self.assertEqual(writer.lost(self.cluster.healthy(120)), [])

    def test_2_all_hosts_are_lost(self):
        target = self.write("kept")
        kept = self.notes_on(self.cluster.primary())
        self.write("discarded")
        self.pgcm(self.cluster["p1"], "backup", "now").expect(0)
        for node in self.cluster:
            node.shell("systemctl disable --now pgcm-watch && pg_dropcluster --stop 15 main && "
                       "rm -r /etc/pgcm/pgcm.toml /var/lib/postgresql/.pgpass").expect(0)

        first, *others = self.cluster
        for node in (first, others[0]):  # the last one remembers the former cluster, with the same system identifier
            node.shell("rm -r /var/lib/pgcm").expect(0)
        line = self.pgcm(first, "init", "--yes", "--restore", "--repository", "/srv/backup", "--to", target)
        for node in others:
            node.shell(line.expect(0).out, seconds=180).expect(0)
        self.cluster.healthy()
        self.assert_notes(kept)
        self.lose_primary()
        self.write("after a failover")


class PowerLoss(Hosts):
    loop_disks = True

    def lose_power_in(self, words, *tasks):
        coordinator = self.cluster.primary()
        with ThreadPoolExecutor(1) as watcher:
            frozen = watcher.submit(freeze_worker_in, coordinator, tasks[0])
            coordinator.shell(shlex.join(["systemd-run", "--quiet", "pgcm", "restore", "--yes", *words])).expect(0)
            for task, following in zip(tasks, (*tasks[1:], None)):
                self.assertEqual(frozen.result(), "running", task)
                self.cluster.cut_power()
                if following:
                    frozen = watcher.submit(freeze_worker_in, coordinator, following)
                for node in sorted(self.cluster, key=lambda node: node is coordinator):
                    node.machine.boot()

        notes = self.notes_on(self.settle())
        self.assert_notes(notes)
        print(f"restore {words[0]}, in {', '.join(tasks)}: {notes}")
        return notes

    def write_two(self):
        """Returns the target between them, and the notes before and after the second."""
        target = self.write("kept")
        kept = self.notes_on(self.cluster.primary())
        self.write("discarded")
        return target, kept, [*kept, "discarded"]

    def test_1_before_the_agents_are_held(self):
        """A failover may end the restore."""
        for task in ("restore", "await_copies", "await_holds", "hold_agent"):
            target, kept, everything = self.write_two()
            self.assertIn(self.lose_power_in(["--to", target], task), (kept, everything))

    def test_2_from_then_on(self):
        target, kept, everything = self.write_two()
        self.pgcm(self.cluster["p1"], "restore", "--yes", "--finish")
        tasks = "await_stops", "stop_server", "swap", "start_new", "serve", "await_standbys", "release_new"
        self.assertEqual(self.lose_power_in(["--to", target], *tasks), kept)
        self.assertEqual(self.lose_power_in(["--undo"], "stop_server", "promote", "swap", "serve"), everything)
        self.restore("--finish")

    def test_3_the_primary_stays_dead(self):
        target, _, everything = self.write_two()
        coordinator = self.cluster.primary()
        others = [node for node in self.cluster if node is not coordinator]
        with ThreadPoolExecutor(1) as watcher:
            frozen = watcher.submit(freeze_worker_in, coordinator, "swap")
            coordinator.shell(shlex.join(["systemd-run", "--quiet", "pgcm", "restore", "--yes", "--to", target]))
            self.assertEqual(frozen.result(), "running")
        coordinator.machine.power_off()
        for node in others:
            self.assertRegex(self.pgcm(node, "status", "--table").out, "restore to .*`pgcm restore --abandon`")
            shown = json.loads(self.pgcm(node, "operation", "--json").expect(5).out)
            self.assertEqual((shown["kind"], shown["coordinator"], shown["commands"]["abandon"]),
                             ("restore", coordinator.name, "pgcm restore --abandon"))
            self.pgcm(node, "restore", "--abandon", "--yes").expect(0)
        self.cluster.wait_primary(coordinator)
        self.write("without it")

        coordinator.machine.boot()
        until("it refuses to go on", lambda: "has left the restore" in json.dumps(operation_of(coordinator)))
        self.assertIsNone(coordinator.postmaster())
        self.assertRegex(self.pgcm(coordinator, "operation", "--table").expect(0).out, "has left .*restore --abandon")
        self.pgcm(coordinator, "restore", "--abandon", "--yes").expect(0)
        self.settle()
        self.assert_notes([*everything, "without it"])


if __name__ == "__main__":
    main(1500)
