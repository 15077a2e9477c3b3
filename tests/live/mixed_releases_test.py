#!/usr/bin/python3
"""Commands and failovers of a strict cluster while its package is upgraded from an earlier release, or back. Root."""
import shlex
import time

from clients import Clients, overlap
from debian import DebianCluster
from manual import Procedures, blocks
from pooled_hosts import PooledHosts
from releases import LAST_OF_0_1, LATEST, released_package
from restoring import Restoring
from scenario import Scenario, main
from upgrade_test import runs_installed_program, upgrade
from waiting import until


def with_release(commit, cluster_type):
    package = released_package(commit)  # before any host runs, because it may compile

    class Released(cluster_type):
        def install_pgcm(self):
            for node in self:
                node.machine.install(package)
    return Released


def released_cluster(commit, **options):
    cluster = with_release(commit, DebianCluster)(bare=True, **options)
    cluster.init_and_join()
    return cluster


def fail_over(cluster, clients):
    primary = cluster.healthy(120)
    primary.machine.power_off()
    clients.wait_rows(20, cluster.wait_primary(primary))
    primary.machine.boot()
    cluster.healthy(120)


def wait_for_rows(cluster, clients):
    for node in cluster:
        until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))


class MixedReleases(Scenario):
    def make_cluster(self):
        return released_cluster(LAST_OF_0_1)

    def test_1_what_that_release_cannot_follow_is_refused(self):
        self.cluster.healthy(120)
        upgraded, *others = self.cluster
        upgrade(upgraded)
        self.cluster.healthy()
        new_keys = ("config set cluster.durability=adaptive", f"alter {upgraded.name} tags=dc=a")

        def assert_refused(commands, reason):
            for command in commands:
                with self.subTest(command=command, reason=reason):
                    self.assertIn(reason, upgraded.shell(f"sudo pgcm {command}").expect(5).err)

        assert_refused(("rotate --yes", *new_keys), "must be upgraded")
        for node in others:
            node.shell("systemctl stop pgcm-watch").expect(0)
        assert_refused(new_keys, "is not connected, and may be of an earlier release")
        for node in others:
            node.shell("systemctl start pgcm-watch").expect(0)
        self.cluster.healthy()

    def test_2_a_failover_after_each_upgraded_node(self):
        began = time.monotonic()
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            for node in self.cluster:
                primary = self.cluster.healthy(120)
                upgrade(node)
                self.assertTrue(runs_installed_program(node), node.log())
                self.assertIs(self.cluster.healthy(), primary)
                upgraded = [row["agent_version"] != "0.1.0" for row in self.cluster.status(node)["nodes"]]
                self.assertEqual(upgraded, [one.name <= node.name for one in self.cluster])
                clients.wait_rows(20, primary)
                fail_over(self.cluster, clients)

        wait_for_rows(self.cluster, clients)
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))


class LatestRelease(Restoring, Scenario):
    def make_cluster(self):
        return released_cluster(LATEST)

    @staticmethod
    def pgcm(node, *words):
        return node.shell(shlex.join(["sudo", "pgcm", *words]), seconds=400)

    def test_its_backups_are_restored_after_each_upgraded_node(self):
        first = self.cluster.healthy(120)
        first.shell("install -d -o postgres /srv/backup").expect(0)  # all hosts share /srv
        self.pgcm(first, "backup", "setup", "--yes", "--repository", "/srv/backup").expect(0)
        self.await_window()
        kept = []
        for node in self.cluster:
            upgrade(node)
            self.assertTrue(runs_installed_program(node), node.log())
            self.cluster.healthy(120)
            kept.append(node.name)
            target = self.write(node.name)
            self.write("discarded")
            self.restore("--to", target)
            self.assert_notes(kept)

        self.assertIn("repo1-retention-full=2", self.restore("--finish").err)
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            fail_over(self.cluster, clients)
        wait_for_rows(self.cluster, clients)


class LatestReleaseUnderLoad(Restoring, Scenario):
    pgcm = staticmethod(LatestRelease.pgcm)

    def make_cluster(self):
        return with_release(LATEST, PooledHosts)()

    def upgrade_unnoticed(self, node):
        """It also becomes the primary, and takes a backup."""
        with self.cluster.pgbench(10, 100) as bench:
            upgrade(node)
            self.assertTrue(runs_installed_program(node), node.log())
            if self.cluster.wait_healthy() is not node:
                self.pgcm(node, "switchover", "--yes", "--to", node.name).expect(0)
            self.cluster.wait_healthy()
            self.pgcm(node, "backup", "now").expect(0)
            bench.wait_rows()
        bench.assert_unharmed(self)

    def fail_over_behind_pooler(self):
        old, began = self.cluster.wait_healthy(), time.monotonic()
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            clients.wait_rows(20, old)
            old.machine.power_off()
            clients.wait_rows(20, self.cluster.wait_primary(old))
            with self.cluster.pgbench(10, 100) as bench:  # it begins to commit while the host is dead
                old.machine.boot()
                self.cluster.healthy(120)
            bench.assert_unharmed(self)
        wait_for_rows(self.cluster, clients)
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))

    def test_rolling_upgrade_with_backups_a_pooler_and_failovers(self):
        first = self.cluster.wait_healthy()
        first.shell("install -d -o postgres /srv/backup").expect(0)  # all hosts share /srv
        self.pgcm(first, "backup", "setup", "--yes", "--repository", "/srv/backup").expect(0)
        for name in ("p2", "p3"):
            self.upgrade_unnoticed(self.cluster[name])
            self.assertEqual(len({row["agent_version"] for row in self.cluster.status(first)["nodes"]}), 2)
            self.fail_over_behind_pooler()
            target = self.write(name)
        self.write("discarded")
        self.upgrade_unnoticed(self.cluster["p1"])

        self.restore("--to", target)  # from a backup and an archive that both releases have written
        self.assert_notes(["p2", "p3"])


class Downgrade(Procedures):
    def make_cluster(self):
        released_package(LAST_OF_0_1)  # before any host runs, because it may compile
        cluster = DebianCluster(bare=True)
        cluster.init_and_join()
        return cluster

    def test_a_new_cluster_by_the_manual(self):
        (durability, alter), install = blocks("docs/operations.md", "Downgrade pgcm")
        primary = self.cluster.healthy(120)
        primary.shell("sudo pgcm alter p2 tags=dc=a").expect(0)
        for setting in ("adaptive", "channel_binding"):
            self.assertIn(setting, primary.toml.read_text())
        postmasters = [node.postmaster() for node in self.cluster]

        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            self.enter(primary, [durability])
            for node in self.cluster:
                self.enter(primary, [alter.replace("p1", node.name).replace(self.cluster["p1"].address, node.address)])
            for node in sorted(self.cluster, key=lambda one: one is primary):
                (node.root / "tmp/pgcm_0.1.0_test.deb").write_bytes(released_package(LAST_OF_0_1))
                self.enter(node, install)
                self.assertIn("pgcm 0.1.0", node.shell("pgcm --version").out)
                self.assertTrue(runs_installed_program(node), node.log())
                self.assertIs(self.cluster.healthy(), primary)
                clients.wait_rows(20, primary)
            self.assertEqual([node.postmaster() for node in self.cluster], postmasters)
            fail_over(self.cluster, clients)
        wait_for_rows(self.cluster, clients)


if __name__ == "__main__":
    main()
