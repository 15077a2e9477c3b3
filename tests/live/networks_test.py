#!/usr/bin/python3
"""On hosts with several networks, each member admits every other one from the address that it connects from."""
from multihomed_cluster import FIRST, IPV6, SECOND, MultihomedCluster, ip
from scenario import Scenario, main
from waiting import ask, until
from workload import wait_ready


class Networks(Scenario):
    def setUp(self):
        """Each test has its own cluster."""
        self.tearDownClass()

    def set_up(self, networks, joins_by):
        """Every host is in all `networks`; `joins_by` has the network of each member's address."""
        type(self).cluster = self.cluster = cluster = MultihomedCluster(*networks)
        first = cluster.add_node(joins_by[0])
        self.line = cluster.init(first)
        cluster.start_agents(first)
        for network in joins_by[1:]:
            self.join(network)
        return list(cluster)

    def join(self, network):
        node = self.cluster.add_node(network)
        self.cluster.join(node, self.line).expect(0)
        self.cluster.start_agents(node)
        return node

    def wait_admitted(self, source_of):
        """`source_of(client, server)` is the address from which one host connects to another."""
        def missing():
            return [(client.name, server.name, role) for server in self.cluster for role in ("pgcm", "replicator")
                    for client in self.cluster
                    if client is not server and source_of(client, server) not in server.admitted(role)]
        until(lambda: f"entries in pg_hba.conf for {missing()}", lambda: not missing(), 30)

    def wait_logins(self, source_of):
        def missing():
            sql = "SELECT application_name, host(client_addr) FROM pg_stat_activity"
            return [(client.name, server.name) for server in self.cluster for client in self.cluster
                    if client is not server
                    and (f"pgcm-agent/{client.name}", source_of(client, server)) not in server.sql(sql)]
        until(lambda: f"the agents' logins {missing()}", lambda: not missing(), 30)

    def test_a_node_joins_by_the_second_network(self):
        _, _, third = self.set_up([FIRST, SECOND], [FIRST, FIRST, SECOND])

        def source_of(client, server):
            return client.address_in(SECOND if server is third else FIRST)
        self.wait_admitted(source_of)
        self.wait_logins(source_of)
        self.cluster.assert_failover()

    def test_a_later_node_joins_by_ipv6(self):
        self.set_up([FIRST, IPV6], [FIRST, FIRST, FIRST])
        wait_ready(self.cluster)
        fourth = self.join(IPV6)

        def source_of(client, server):
            return client.address_in(IPV6 if server is fourth else FIRST)
        self.wait_admitted(source_of)
        self.wait_logins(source_of)
        self.cluster.assert_failover()

    def test_routes_change_on_all_hosts(self):
        self.set_up([FIRST], [FIRST, FIRST, FIRST])
        primary = wait_ready(self.cluster)

        def source_of(client, _=None):
            return f"{FIRST[0]}{100 + client.number}"
        for node in self.cluster:
            node.add_address(FIRST, 100 + node.number)
            ip(node.netns, "route", "replace", f"{FIRST[0]}0/25", "dev", "eth0", "src", source_of(node))
        self.wait_admitted(source_of)

        # The addresses must outlast the agents that reported them.
        def recorded(node):
            sql = "SELECT host(address) FROM pgcm.client_addresses WHERE expires_at IS NULL"
            rows = ask({**node.superuser, "dbname": "pgcm"}, sql, 5)
            return {row[0] for row in rows} >= set(map(source_of, self.cluster))
        until("every node has the new addresses in its catalog", lambda: all(map(recorded, self.cluster)))
        for node in self.cluster:
            if node is not primary:
                self.cluster.end_agents(node)
                self.cluster.start_agents(node)
        self.cluster.assert_failover()


if __name__ == "__main__":
    main()
