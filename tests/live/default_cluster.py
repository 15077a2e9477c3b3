"""A scenario on three nodes made by `pgcm init` and `pgcm join`, with default settings."""
from local_cluster import LocalCluster
from scenario import Scenario
from waiting import until


class DefaultCluster(Scenario):
    def make_cluster(self):
        cluster = LocalCluster()
        first = cluster.add_node()
        line = cluster.init(first)
        cluster.start_agents(first)
        for _ in range(2):
            node = cluster.add_node()
            cluster.join(node, line).expect(0)
            cluster.start_agents(node)
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]
        until("a synchronous standby",
              lambda: self.primary.sql("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'"))
        # A new vote counts only after lease.ttl. Until then a crash leads to an election instead of a restart.
        until("all votes count for the primary", lambda: self.valid_votes() == 3)

    def votes(self):
        return (self.primary.get("/view")[1].get("lease") or {"votes": []})["votes"]

    def valid_votes(self):
        return sum(vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in self.votes())
