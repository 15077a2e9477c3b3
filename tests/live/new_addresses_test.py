#!/usr/bin/python3
"""All hosts boot with new addresses, and `pgcm alter --addresses` on each brings the cluster back."""
import json
import time

from clients import Clients
from multihomed_cluster import FIRST, SECOND, MultihomedCluster
from processes import run
from scenario import Scenario, main
from waiting import until
from workload import wait_ready

SEVERAL_CHECKS = 8.0  # seconds; the agent checks a new address every few


class NewAddresses(Scenario):
    def make_cluster(self):
        return MultihomedCluster(FIRST).set_up()

    def setUp(self):
        """Each test has its own cluster, whose hosts are all off."""
        self.tearDownClass()
        super().setUp()
        primary = wait_ready(self.cluster)
        with Clients(self.cluster, patience=5.0) as self.earlier_clients:
            self.earlier_clients.wait_rows(5, primary)
        for node in self.cluster:
            node.freeze_host()
        for node in self.cluster:
            self.cluster.lose_host(node)
            node.drop_addresses()

    def boot(self, node, network, number=None):
        node.add_address(network, number)
        node.host = f"{network[0]}{number or node.number}"
        self.cluster.start_agents(node)
        until(f"the server of {node.name} runs", lambda: node.role() == "standby")

    def alter(self, node, *words, **hosts):
        addresses = [f"{name}={host}" for name, host in (hosts or {n.name: n.host for n in self.cluster}).items()]
        return self.cluster.pgcm(node, "alter", "--json", *words, "--addresses", *addresses, seconds=120)

    def states(self, output):
        return [step["state"] for step in output.expect(0).json["steps"]]

    def hosts_in_use(self, node):
        """For the other nodes."""
        probed = self.cluster.pgcm(node, "probe", "--json").json["nodes"]
        return {seen["node"]: seen["host"] for seen in probed if seen["node"] != node.name}

    def assert_stored(self, *nodes):
        for node in nodes:
            def is_stored():
                membership = json.loads((node.state / "members.json").read_text())["toml"]
                return all(f"host={other.host} " in membership for other in nodes)
            until(f"the membership on {node.name} has the new addresses", is_stored)

    def assert_fails_over(self):
        self.assertEqual(self.earlier_clients.lost(wait_ready(self.cluster)), [])
        self.cluster.assert_failover()

    def test_all_hosts_move(self):
        first, second, third = self.cluster
        for node in self.cluster:
            self.boot(node, SECOND)
        refused = self.cluster.pgcm(first, "alter", "p2", f"conninfo=host={second.host} user=pgcm").expect(5)
        self.assertIn("pgcm alter --addresses", refused.err)

        for bad in ({"p9": first.host}, {"p1": "10.82.0"}, {"p1": "a b"}, {"p1": ""},
                    {"p1": first.host, "p2": first.host}):
            self.alter(first, **bad).expect(2)
        self.assertEqual(self.states(self.alter(first, "--dry-run")), ["planned"] * 4)
        self.assertFalse((first.state / "addresses.json").exists())

        self.assertEqual(self.states(self.alter(first)), ["done", "skipped", "skipped", "skipped"])
        self.cluster.kill_agents(first)  # the next one continues
        self.cluster.start_agents(first)
        self.assertEqual(self.states(self.alter(second)), ["done", "done", "skipped", "done"])
        self.assertEqual(self.states(self.alter(third)), ["done"] * 4)

        self.assert_stored(*self.cluster)
        new = {node.host for node in self.cluster}
        for node in self.cluster:
            until("addresses.json is removed", lambda: not (node.state / "addresses.json").exists())
            until(lambda: f"only the new addresses are admitted: {node.admitted('replicator')}",
                  lambda: node.admitted("replicator") == new)
        self.assertEqual(self.states(self.alter(third)), ["done"] * 3)
        self.assert_fails_over()

    def test_a_wrong_address_is_never_used(self):
        first, second, third = self.cluster
        old = self.hosts_in_use(first)
        for node in (first, second):
            self.boot(node, SECOND)
        second.add_address(SECOND, third.number)
        alias = third.address_in(SECOND)

        # p2 does not admit p1 yet, so only the agent can find out later that both addresses lead to p2.
        self.alter(first, p1=first.host, p2=second.host, p3=alias).expect(0)
        refused = self.alter(second, p1=first.host, p2=second.host, p3=alias).expect(5)
        self.assertIn(f"cannot use {alias} for p3: it leads to the local server", refused.err)
        self.assertFalse((second.state / "addresses.json").exists())

        self.alter(second, p1=first.host, p2=second.host).expect(0)
        until("p1's agent refuses", lambda: "p3 is not used: it leads to the server of another node" in first.log())
        self.assert_stored(first, second)
        for node, other in ((first, second), (second, first)):
            self.assertEqual(self.hosts_in_use(node), {other.name: other.host, "p3": old["p3"]})

        # The last host comes much later.
        self.boot(third, SECOND, 33)
        for node in self.cluster:
            self.alter(node).expect(0)
        self.assert_stored(*self.cluster)
        self.assert_fails_over()

    def test_another_cluster_is_never_used(self):
        """It has the same name, admits everybody, and has a node of the same name."""
        first, second, _ = self.cluster
        old = self.hosts_in_use(first)
        self.boot(first, SECOND)
        foreign = self.cluster.add_node(SECOND)
        foreign.add_address(SECOND)
        foreign.options[1] = second.name
        passfile = self.cluster.dir / ".pgpass"  # which all hosts share
        passwords = passfile.read_text()
        self.cluster.init(foreign)
        passfile.write_text(passwords)
        self.cluster.forget(foreign)
        hba = foreign.data / "pg_hba.conf"
        hba.write_text("host all pgcm all trust\n" + hba.read_text())
        foreign.sql("SELECT pg_reload_conf()")

        refused = self.alter(first, p1=first.host, p2=foreign.host).expect(5)
        self.assertIn("it leads to another cluster", refused.err)
        self.assertEqual(self.hosts_in_use(first), old)

    def test_two_hosts_exchange_their_addresses(self):
        first, second, third = self.cluster
        self.boot(first, FIRST)
        self.boot(second, FIRST, third.number)
        self.boot(third, FIRST, second.number)
        for space in self.cluster.spaces:
            run("ip", "-n", space, "neighbour", "flush", "all").expect(0)

        # Alone, p2's new address would be p3's too.
        self.assertEqual(self.states(self.alter(first, p2=second.host))[0], "skipped")
        time.sleep(SEVERAL_CHECKS)
        self.assertEqual(len(set(self.hosts_in_use(first).values())), 2)

        for node in self.cluster:
            self.alter(node).expect(0)
        self.assert_stored(*self.cluster)
        self.assert_fails_over()


if __name__ == "__main__":
    main()
