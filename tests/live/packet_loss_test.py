#!/usr/bin/python3
"""A link that keeps losing packets, in a cluster with default timings."""
from clients import Clients, overlap
from network_cluster import NetworkCluster
from scenario import Scenario, main
from waiting import until
from workload import wait_ready


class BadLink(Scenario):
    mtu = 1500

    def make_cluster(self):
        cluster = NetworkCluster()
        cluster.network.mtu = self.mtu
        cluster.set_up()
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = wait_ready(self.cluster)
        self.standbys = [node for node in self.cluster if node is not self.primary]
        self.addCleanup(self.cluster.network.set_loss, 0)
        self.clients = self.enterContext(Clients(self.cluster, patience=30, finder=0, login_timeout=3))
        self.clients.wait_rows()

    def wait_for_commit_on_standby(self, seconds):
        until(lambda: f"a commit on another node: {self.cluster.roles()}",
              lambda: any(self.clients.last_row(node) for node in self.standbys), seconds)

    def assert_nothing_lost(self):
        self.cluster.network.set_loss(0)
        primary = self.cluster.healthy(180)
        self.clients.stop()
        self.assertEqual(self.clients.lost(primary), [])
        self.assertEqual(overlap(self.clients.rows), 0)


class PacketLoss(BadLink):
    def test_the_primary_dies_while_a_standby_loses_packets(self):
        """Then each standby loses packets to all other voters. Waiting for a healthier one would take 67 s."""
        self.cluster.network.set_loss(25, self.standbys[0].number)
        until("the standby notices the loss", lambda: 'code="packets_lost"' in self.standbys[0].log(), 120)

        self.cluster.power_off(self.primary)
        self.wait_for_commit_on_standby(60)

        self.cluster.power_on(self.primary)
        self.assert_nothing_lost()

    def test_the_primary_is_replaced(self):
        self.cluster.network.set_loss(20, self.primary.number)
        self.wait_for_commit_on_standby(120)
        self.assert_nothing_lost()


class BlackHole(BadLink):
    """The primary's largest packets are dropped. Probes and votes get through, but a burst of WAL does not."""
    mtu = 9000

    def setUp(self):
        super().setUp()
        self.cluster.network.drop_large_packets(self.primary.number, 8500)
        self.addCleanup(self.cluster.network.drop_large_packets, self.primary.number, None)
        self.primary.sql("SET synchronous_commit = local;"
                         "SELECT pg_logical_emit_message(true, '', repeat('x', 300000))")

    def assert_nothing_lost(self):
        self.cluster.network.drop_large_packets(self.primary.number, None)
        super().assert_nothing_lost()

    def test_the_primary_steps_down(self):
        """Its standbys lag by more than a switchover accepts, and can never catch up."""
        self.primary.sql("SELECT pg_logical_emit_message(false, '', repeat('x', 40000000))", 60)
        self.wait_for_commit_on_standby(120)
        self.assertIn("wal_not_delivered", self.primary.log())
        self.assert_nothing_lost()

    def test_the_primary_dies_while_its_standbys_wait_for_its_wal(self):
        for node in self.standbys:
            until("it tries to follow again", lambda: 'action="follow" step="begins"' in node.log())
        self.cluster.power_off(self.primary)

        self.wait_for_commit_on_standby(120)
        for node in self.standbys:
            self.assertTrue("has stopped answering" in node.log(), f"{node.name} waited for a timeout")

        self.cluster.power_on(self.primary)
        self.assert_nothing_lost()


if __name__ == "__main__":
    main()
