#!/usr/bin/python3
"""With default settings, everything works at a round trip of 150 ms between the hosts, including init and join."""
import signal

from clients import Clients, overlap
from network_cluster import NetworkCluster
from scenario import Scenario, main
from waiting import until
from workload import wait_ready


class SlowNetwork(Scenario):
    def make_cluster(self):
        cluster = NetworkCluster()
        cluster.set_up(round_trip=150)
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = wait_ready(self.cluster)
        self.timeline = self.primary.timeline()

    def assert_one_clean_change(self, clients):
        new = self.cluster.healthy(180)
        clients.stop()
        self.assertIsNot(new, self.primary)
        self.assert_promoted_once(new, self.timeline)
        self.assertEqual(clients.lost(new), [])
        self.assertEqual(overlap(clients.rows), 0)

    def test_commands_see_every_node(self):
        for node in self.cluster:
            status = self.cluster.pgcm(node, "status", "--json")
            self.assertEqual(status.code, 0, status.json["alerts"])
            self.assertEqual(status.json["primary"], self.primary.name)
        check = self.cluster.pgcm(self.primary, "config", "check", "--json").expect(0).json
        self.assertEqual([finding for finding in check["findings"] if finding["severity"] == "error"], [])

    def test_recover_is_not_advised_for_working_hosts(self):
        standby = next(node for node in self.cluster if node is not self.primary)
        status = self.cluster.pgcm(standby, "status", "--json").json
        self.assertGreater(max(loss["outage_ms"] for loss in status["guarantee"]["losses"]), 3000)
        for node in self.cluster:
            self.assertNotIn("pgcm recover", node.log(everything=True))

    def test_status_waits_for_an_agent_that_reloads(self):
        loaded = self.primary.log().count(" configuration: ")
        self.primary.agent.send_signal(signal.SIGHUP)
        until("the agent reloads", lambda: self.primary.log().count(" configuration: ") > loaded)
        status = self.cluster.pgcm(self.primary, "status", "--json").json
        self.assertEqual(status["verdict"], "healthy", status["alerts"])

    def test_switchover(self):
        standby = next(node for node in self.cluster if node is not self.primary)
        with Clients(self.cluster, patience=30, finder=0, login_timeout=5) as clients:
            clients.wait_rows(5)
            self.cluster.pgcm(standby, "switchover", "--yes", seconds=180).expect(0)
            clients.wait_rows(5)
            self.assert_one_clean_change(clients)

    def test_power_off(self):
        with Clients(self.cluster, patience=30, finder=0, login_timeout=5) as clients:
            clients.wait_rows(5)
            self.cluster.power_off(self.primary)
            clients.wait_rows(5)
            self.cluster.power_on(self.primary)
            self.assert_one_clean_change(clients)
        for node in self.cluster:
            self.assertNotRegex(node.log(), "point the local standby at .* failed")


if __name__ == "__main__":
    main()
