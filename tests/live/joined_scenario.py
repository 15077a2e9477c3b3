"""Base class for tests on a cluster that `pgcm init` and `pgcm join` create."""
from local_cluster import LocalCluster
from scenario import Scenario
from waiting import until

STRICT = {"sync.mode": '"quorum"', "sync.strict": "true"}


class JoinedScenario(Scenario):
    size = 3

    def make_cluster(self):
        cluster = LocalCluster()
        first = cluster.add_node()
        line = cluster.init(first)
        cluster.start_agents(first)
        for _ in range(self.size - 1):
            node = cluster.add_node()
            cluster.join(node, line).expect(0)
            cluster.start_agents(node)
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]
        until("all votes count for the primary", self.all_votes_count)

    def all_votes_count(self):
        lease = self.primary.get("/view")[1].get("lease")
        if lease is None:
            return self.size < 3
        return sum(vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in lease["votes"]) == self.size

    def wait_alert(self, code, *nodes):
        """`pgcm status` on the primary's host is degraded, with this alert for exactly these nodes."""
        def raised():
            status = self.cluster.status(self.primary)
            alerts = [alert for alert in status["alerts"] if alert["code"] == code and alert["severity"] != "notice"]
            complete = [alert["node"] for alert in alerts] == [node.name for node in nodes]
            return complete and status["verdict"] == "degraded" and alerts
        return until(lambda: f"the alert {code}: {self.cluster.status(self.primary)['alerts']}", raised, 40)
