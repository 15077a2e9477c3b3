"""A scenario on a cluster made by `pgcm init` and `pgcm join`, with default settings."""
import contextlib
import time

from clients import Clients, overlap
from local_cluster import LocalCluster
from scenario import Scenario
from waiting import until


class DefaultCluster(Scenario):
    size = 3
    durability = None  # for `pgcm init --durability`
    parts = ()

    def make_cluster(self):
        return LocalCluster(*self.parts).set_up(self.size, self.durability)

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]
        until("a synchronous standby", lambda: self.durability == "async" or self.primary.sql(
            "SELECT 1 FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"))
        # A new vote counts only after lease.ttl. Until then a crash leads to an election instead of a restart.
        until("all votes count for the primary", lambda: self.size < 3 or self.valid_votes() >= self.size)

    @contextlib.contextmanager
    def application(self):
        """Afterwards the cluster is healthy, every node has every acknowledged row, and no two nodes wrote at once."""
        began = time.monotonic()
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            clients.wait_rows(20, self.primary)
            yield clients
            clients.wait_rows(20, self.cluster.healthy())
        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))

    def replicate(self, sql):
        self.primary.sql(sql)
        lsn = self.primary.value("SELECT pg_current_wal_lsn()")
        for node in self.standbys:
            until("the replay", lambda: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'"))

    def settings(self, *words):
        return self.cluster.pgcm(self.primary, "settings", "--yes", *words, seconds=180)

    def findings(self, node):
        return self.cluster.pgcm(node, "config", "check", "--json", "--timeout", "20s").expect(0).json["findings"]

    def votes(self):
        return (self.primary.get("/view")[1].get("lease") or {"votes": []})["votes"]

    def valid_votes(self):
        return sum(vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in self.votes())

    def wait_alert(self, code, *nodes):
        """`pgcm status` on the primary's host is degraded, with this alert for exactly these nodes."""
        def raised():
            status = self.cluster.status(self.primary)
            alerts = [alert for alert in status["alerts"] if alert["code"] == code and alert["severity"] != "notice"]
            complete = [alert["node"] for alert in alerts] == [node.name for node in nodes]
            return complete and status["verdict"] == "degraded" and alerts
        return until(lambda: f"the alert {code}: {self.cluster.status(self.primary)['alerts']}", raised, 40)
