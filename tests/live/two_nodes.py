"""What the tests of two nodes with a third vote share."""
import time

from etcd_cluster import LocalEtcdCluster
from local_cluster import LocalCluster
from scenario import Scenario
from waiting import until
from witness_server import WitnessVote
from writer import Writer

LONGER_THAN_A_LEASE = 10
STATE = 2  # among the fields of the record


class TwoNodes(Scenario):
    """The cases share one cluster. Each begins and ends with both nodes in sync, and with every acknowledged row."""

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standby, = (node for node in self.cluster if node is not self.primary)
        self.assertEqual(self.third_voter.sync_record()[STATE], "in_sync")
        self.writer = self.enterContext(Writer(self.cluster, patience=10))
        self.writer.wait_rows(5, self.primary)

    def pgcm(self, *words, on=None):
        return self.cluster.pgcm(on or self.cluster.primary(), *words, seconds=120)

    def assert_recovers(self):
        """Returns the primary."""
        primary = self.cluster.healthy(120)
        self.writer.wait_rows(5, primary)
        self.writer.stop()
        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {self.writer.lost(node)[:5]}", lambda: not self.writer.lost(node))
        return primary

    def alerts(self, node):
        return {alert["code"]: alert for alert in self.cluster.status(node)["alerts"]}

    def write_alone(self):
        self.cluster.lose_host(self.standby)
        self.writer.wait_rows(20, self.primary)

    def return_without_primary(self):
        """The standby comes back after the primary was lost, and must not take over."""
        self.cluster.lose_host(self.primary)
        self.cluster.start_agents(self.standby)
        until("the election is blocked", lambda: "election_blocked" in self.alerts(self.standby))
        time.sleep(LONGER_THAN_A_LEASE)
        self.assertEqual(self.standby.role(), "standby")

    def wait_until_promised(self):
        def holds():
            status = self.cluster.status(self.cluster.primary())
            return status["verdict"] == "healthy" and status["guarantee"]["tolerated_failures"] == 1
        until(lambda: f"a host may fail: {self.alerts(self.cluster.primary())}", holds)

    def assert_fails_over(self):
        self.cluster.lose_host(self.primary)
        self.writer.wait_rows(20, self.standby)
        self.cluster.start_agents(self.primary)


class WithEtcd(TwoNodes):
    def make_cluster(self):
        cluster = LocalEtcdCluster().set_up()
        type(self).third_voter = cluster.etcd
        return cluster


class WithWitness(TwoNodes):
    durability = None

    def make_cluster(self):
        cluster = LocalCluster(WitnessVote()).set_up(2, self.durability)
        type(self).third_voter = cluster.witness
        return cluster
