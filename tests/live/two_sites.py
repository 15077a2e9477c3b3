"""Two sites with a slow link between them, built as docs/sites.md says. Needs root."""
import contextlib
import shutil
import subprocess
import time

from clients import Clients, overlap
from cluster import PGCM
from network import CLIENT, SUBNET
from network_cluster import NetworkCluster
from pgbench import APP, create_application
from pooler import Pooler
from processes import run
from scenario import Scenario
from waiting import until
from witness_server import WitnessServer

SWITCH = 300  # seconds that a switch may take in a test


class SharedPooler(Pooler):
    """Beside the clients, so both sites reach it without their link. The test itself has no route there."""

    def in_network(self, *command):
        return [*self.cluster.outside, *self.cluster.become_owner, *command]

    @property
    def reached_at(self):
        return str(self.dir)


class TwoSites(NetworkCluster):
    """`a` and `b` are the nodes of the sites. With two nodes each has a witness, `wa` and `wb`."""
    watch_options = ()

    def __init__(self, size=3, round_trip=80):
        super().__init__()
        self.size, self.round_trip, self.subnet = size, round_trip, SUBNET
        self.a, self.b, self.third_voters, self.pooler = [], [], {}, None
        self.outside = ["nsenter", f"--net=/run/netns/{self.network.namespace(CLIENT)}"]

    def build_first_site(self):
        self.set_up(self.size)
        self.a = list(self)
        for node in self.a:
            self.run(node, "alter", node.name, "site=a")
        if self.size == 2:
            self.add_witness("a", 8)
        return self

    def build_second_site(self):
        self.network.remote.update(range(self.size + 1, 2 * self.size + 1), [9])
        self.network.add_site(self.round_trip)
        line = self.init(self.primary())
        for _ in range(self.size):
            node = self.add_node()
            node.options += ["--site", "b", "--passive"]
            self.join(node, line).expect(0)
            self.start_agents(node)
            self.b.append(node)
        if self.size == 2:
            self.add_witness("b", 9)
        return self

    def remove(self):
        """The witnesses need their namespaces to stop."""
        for witness in self.third_voters.values():
            witness.remove()
        if self.pooler:
            self.pooler.kill()
        super().remove()

    def add_witness(self, site, host):
        witness = WitnessServer(self.primary(), self.network.add_host(host), self.network.namespace(host))
        self.other_servers.append(witness)
        self.third_voters[site] = witness
        self.run(self.primary(), "witness", "add", f"w{site}", witness.conninfo, "--site", site)

    def add_pooler(self):
        primary = self.primary()
        create_application(primary)
        run(*self.outside, "ip", "address", "add", f"{SUBNET}.201/24", "dev", "eth0").expect(0)
        self.run(primary, "hba", "add", "--yes", f"host postgres {APP} {SUBNET}.0/24 scram-sha-256")
        self.pooler = SharedPooler(self, 1)
        self.run(primary, "pooler", "add", self.pooler.name, self.pooler.conninfo, "--site", "a")
        return self.pooler

    def run(self, node, *words, code=0):
        return self.pgcm(node, *words, seconds=SWITCH).expect(code)

    def sources(self, nodes):
        """From where each of them streams."""
        names = {node.host: node.name for node in self}
        sql = "SELECT (SELECT sender_host FROM pg_stat_wal_receiver)"
        return [names.get(node.value(sql)) if node.role() == "standby" else None for node in nodes]

    def alerts(self, node):
        return {(alert["code"], alert["node"]) for alert in self.status(node)["alerts"]}

    def wait_active(self, nodes, seconds=120):
        """Healthy, with the primary and all votes on these nodes. Returns the primary."""
        def found():
            status = self.status(nodes[0])
            is_active = [each["node"] for each in status["nodes"]] == [node.name for node in nodes]
            return is_active and status["verdict"] == "healthy" and self.primary()
        primary = until(lambda: f"a healthy site: {self.pgcm(nodes[0], 'status', '--table').out}", found, seconds)
        assert primary in nodes
        return primary

    def wal_on_the_link(self, nodes, rows=12_000):
        """As a multiple of what the primary writes for so many rows of 1 kB."""
        primary = self.primary()

        def replicate(count):
            primary.sql("CREATE TABLE IF NOT EXISTS bulk (filler text);"
                        f"INSERT INTO bulk SELECT repeat('x', 1000) FROM generate_series(1, {count})", 60)
            lsn = primary.value("SELECT pg_current_wal_lsn()")
            for node in nodes:
                until("the replay", lambda: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'"), 120)
            return lsn

        # A new stream first repeats the current segment from its beginning, which is no WAL of these rows.
        start, sent = replicate(1), self.network.bytes_to_site()
        end = replicate(rows)
        return (self.network.bytes_to_site() - sent) / float(primary.value(f"SELECT '{end}'::pg_lsn - '{start}'"))

    def wait_for_kept_node(self, primary):
        """After a takeover, one node of the other site is kept, and the others stream."""
        old_site = self.b if primary in self.a else self.a

        def kept():
            names = [name for code, name in self.alerts(primary) if code == "commits_kept"]
            others = [node for node in old_site if node.name not in names]
            return len(names) == 1 and all(self.sources(others)) and self[names[0]]
        return until(lambda: f"one node is kept: {self.pgcm(primary, 'status', '--table').out}", kept, 180)

    def release(self, kept):
        """As the alerts commits_kept and wal_diverged ask."""
        self.run(kept, "demote", "--yes")
        for saved in self.dir.glob("*/data.saved-wal/diverged-*"):
            shutil.rmtree(saved)


class OnTwoSites(Scenario):
    size = 3

    def make_cluster(self):
        return TwoSites(self.size).build_first_site().build_second_site()

    def setUp(self):
        super().setUp()
        self.a, self.b, self.link = self.cluster.a, self.cluster.b, self.cluster.network
        self.primary = self.cluster.wait_active(self.a)

    @contextlib.contextmanager
    def application(self):
        """Afterwards every node has every acknowledged row, and no two nodes wrote at once."""
        began = time.monotonic()
        with Clients(self.cluster, patience=15, login_timeout=2) as clients:
            clients.wait_rows()
            yield clients
            clients.wait_rows()
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))
        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))

    def begin_switch(self, site, node):
        """The command is killed, as by a lost terminal. The agents go on."""
        command = node.launch(node.pgcm(PGCM, "switchover", "--site", site, "--yes"), stdout=subprocess.DEVNULL)
        try:
            self.wait_step(node, "activate")
        finally:
            command.kill()
            command.wait()

    def wait_step(self, node, name, done=0):
        """Until a step of that name runs, after so many of them."""
        def runs():
            operation = self.cluster.pgcm(node, "operation", "--json").json
            steps = operation["steps"] if operation["state"] == "active" else []
            states = [step["state"] for step in steps if step["name"] == name and step["state"] != "planned"]
            time.sleep(0.3)
            return len(states) > done
        until(f"the step {name}", runs, SWITCH)

    def assert_fails_over(self, nodes, clients):
        """The primary's host is lost, another of these nodes takes over, and the host returns."""
        old = self.cluster.primary()
        self.cluster.power_off(old)
        self.assertIn(self.cluster.wait_primary(old), nodes)
        clients.wait_rows()
        self.cluster.power_on(old)
        return self.cluster.wait_active(nodes)
