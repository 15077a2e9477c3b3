"""A base for tests that change the settings of a three-node cluster made by `init` and `join`."""
from cluster import SERVER, Cluster
from local_cluster import LocalCluster
from scenario import Scenario
from waiting import Session, until


def alter_system(node, **settings):
    with Session(node.superuser, 30) as session:
        for name, value in settings.items():
            literal = str(value).replace("'", "''")
            session.run(f"ALTER SYSTEM SET {name} = '{literal}'", 30)
        session.run("SELECT pg_reload_conf()", 30)


class SiteScenario(Scenario):
    toml = {}             # keys of pgcm.toml on all nodes
    durability = "auto"
    server_settings = {}  # in postgresql.conf of all nodes

    def make_cluster(self):
        if SERVER:  # init uses the installed version of PostgreSQL
            defaults = {"timing.scan_period": '"1s"', "timing.probe_timeout": '"1s"', "lease.ttl": '"7s"',
                        "lease.fence_margin": '"2s"', "timing.failover_after": '"7s"', "timing.conflict_after": '"35s"',
                        "cluster.durability": f'"{self.durability}"'}
            cluster = Cluster(lease=True, toml={**defaults, **self.toml}, sets=self.server_settings)
            cluster.settle()
            return cluster

        cluster = LocalCluster()
        first = cluster.add_node()
        line = cluster.init(first, self.durability)
        for name in self.server_settings:
            first.sql(f"ALTER SYSTEM RESET {name}")  # a value of init would take precedence
        if self.server_settings:
            with open(first.data / "postgresql.conf", "a") as file:
                file.writelines(f"{name} = '{value}'\n" for name, value in self.server_settings.items())
            cluster.bin_dir = (first.data / "postmaster.opts").read_text().split()[0].removesuffix("/postgres")
            cluster.as_owner("pg_ctl", "restart", "-w", "-D", first.data, "-l", first.server_log)
        cluster.start_agents(first)
        cluster.add_standbys(line, 2)
        if self.toml:
            cluster.configure(self.toml)
            self.restart_agents(cluster)
        return cluster

    @staticmethod
    def restart_agents(cluster):
        for node in cluster:
            cluster.end_agents(node)
            cluster.start_agents(node)

    def setUp(self):
        super().setUp()
        self.find_roles()

    def find_roles(self):
        """Waits until the cluster is healthy and the primary has all votes."""
        self.primary = self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]

        def votes():
            return (self.primary.get("/view")[1].get("lease") or {}).get("votes", [])
        until("three valid votes", lambda: sum(bool(vote["held"] and vote["valid_for_ms"]) for vote in votes()) == 3)

    def lose_primary(self):
        self.cluster.kill_agents(self.primary)
        self.primary.crash()
