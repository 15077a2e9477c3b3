#!/usr/bin/python3
"""Failovers of a strict cluster under writes while its package is upgraded from the latest release. Root."""
import time

from clients import Clients, overlap
from debian import DebianCluster
from releases import LATEST, released_package
from scenario import Scenario, main
from upgrade_test import runs_installed_program, upgrade
from waiting import until


class LatestRelease(DebianCluster):
    def install_pgcm(self):
        for node in self:
            node.machine.install(released_package(LATEST))


class MixedReleases(Scenario):
    def make_cluster(self):
        released_package(LATEST)  # before any host runs, because it may compile
        cluster = LatestRelease(bare=True)
        cluster.init_and_join()
        return cluster

    def fail_over(self, clients):
        primary = self.cluster.healthy(120)
        primary.machine.power_off()
        clients.wait_rows(20, self.cluster.wait_primary(primary))
        primary.machine.boot()
        self.cluster.healthy(120)

    def test_a_failover_after_each_upgraded_node(self):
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
                self.fail_over(clients)

        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))


if __name__ == "__main__":
    main()
