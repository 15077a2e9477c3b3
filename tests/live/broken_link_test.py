#!/usr/bin/python3
"""The primary's host dies while two standbys cannot reach each other. Neither fault is repaired."""
import time

from clients import Clients, overlap
from network_cluster import NetworkCluster
from scenario import Scenario, main
from workload import wait_ready


class BrokenLink(Scenario):
    def make_cluster(self):
        return NetworkCluster()

    def fail_over_with_one_standby_ahead(self, size):
        self.cluster.set_up(size)
        primary = wait_ready(self.cluster)
        ahead, *behind = (node for node in self.cluster if node is not primary)
        clients = self.enterContext(Clients(self.cluster, patience=30, finder=0, login_timeout=3))
        self.cluster.network.break_link(ahead.number, behind[0].number)
        clients.wait_rows(200)
        for node in behind:
            port = primary.value(f"SELECT client_port FROM pg_stat_replication WHERE client_addr = '{node.host}'")
            self.cluster.network.drop_port(node.number, port)
        clients.wait_rows(node=primary)

        lost_at = time.monotonic()
        self.cluster.power_off(primary)
        successor = self.cluster.wait_primary(primary)
        clients.wait_rows(1000, node=successor)  # for longer than a lease lasts
        print(f"writes stopped for {clients.outage(lost_at):.1f} s")
        clients.stop()
        self.assertEqual(clients.lost(successor), [])
        self.assertEqual(overlap(clients.rows), 0)


class OfFive(BrokenLink):
    def test_the_best_standby_needs_the_promise_from_behind_the_link(self):
        self.fail_over_with_one_standby_ahead(5)


class OfFour(BrokenLink):
    def test_the_best_standby_reaches_no_majority(self):
        self.fail_over_with_one_standby_ahead(4)


if __name__ == "__main__":
    main()
