#!/usr/bin/python3
"""Links that fail and return, in a cluster with default settings."""
import time

from clients import Clients, overlap
from network_cluster import NetworkCluster
from scenario import Scenario, main
from workload import wait_ready


class LinkOutage(Scenario):
    def make_cluster(self):
        cluster = NetworkCluster()
        cluster.set_up()
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = wait_ready(self.cluster)
        self.clients = self.enterContext(Clients(self.cluster, patience=30, finder=0, login_timeout=3))
        self.clients.wait_rows()

    def assert_nothing_lost(self):
        primary = self.cluster.healthy(180)
        self.clients.stop()
        self.assertEqual(self.clients.lost(primary), [])
        self.assertEqual(overlap(self.clients.rows), 0)

    def test_a_stream_that_delivers_nothing_is_restarted(self):
        """Both timeouts are off and the old connection stays blocked, so only a new stream can release the commits."""
        returning, lost = (node for node in self.cluster if node is not self.primary)
        self.primary.sql("ALTER SYSTEM SET wal_sender_timeout = 0")
        returning.sql("ALTER SYSTEM SET wal_receiver_timeout = 0")
        for node in (self.primary, returning):
            node.sql("SELECT pg_reload_conf()")
        port = self.primary.value(f"SELECT client_port FROM pg_stat_replication WHERE client_addr = '{returning.host}'")

        self.cluster.network.drop_port(returning.number, port)
        self.cluster.power_off(lost)
        self.clients.wait_rows(node=self.primary)

        self.cluster.power_on(lost)
        self.assert_nothing_lost()

    def test_a_walsender_on_a_full_socket_gives_up_its_slot(self):
        returning, lost = (node for node in self.cluster if node is not self.primary)
        self.primary.sql("ALTER SYSTEM SET wal_sender_timeout = 0")
        self.primary.sql("SELECT pg_reload_conf()")
        port = self.primary.value(f"SELECT client_port FROM pg_stat_replication WHERE client_addr = '{returning.host}'")
        self.cluster.network.drop_port(returning.number, port)
        self.cluster.cut(returning)
        self.primary.sql("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 10000000))", 30)
        time.sleep(30)
        self.cluster.mend(returning)
        time.sleep(3)

        lost_at = time.monotonic()
        self.cluster.power_off(lost)
        self.clients.wait_rows(node=self.primary)
        print(f"writes stopped for {self.clients.outage(lost_at):.1f} s")
        self.cluster.power_on(lost)
        self.assert_nothing_lost()

    def test_repeated_stalls_stop_causing_failovers(self):
        timeline = self.primary.timeline()
        for _ in range(5):
            primary = wait_ready(self.cluster)
            self.cluster.cut(primary)
            time.sleep(2)
            self.cluster.mend(primary)
            self.clients.wait_rows()

        self.assert_nothing_lost()
        self.assertLessEqual(self.cluster.primary().timeline(), timeline + 2)

    def test_status_includes_the_longer_wait_after_two_outages(self):
        for _ in range(2):
            self.cluster.cut()
            time.sleep(3)
            self.cluster.mend()
            primary = wait_ready(self.cluster)

        guarantee = self.cluster.status(primary)["guarantee"]
        delay, = (one for one in guarantee["delays"] if one["cause"] == "stalls")
        promised, = (loss["outage_ms"] for loss in guarantee["losses"] if loss["lost"] == primary.name)
        self.assertGreater(promised, delay["added_ms"])
        self.assertIn(delay["until"][11:19], guarantee["text"])

        lost_at = time.monotonic()
        self.cluster.power_off(primary)
        self.clients.wait_rows(node=self.cluster.wait_primary(primary))
        print(f"writes stopped for {self.clients.outage(lost_at):.1f} s, and status had said {promised} ms")
        self.cluster.power_on(primary)
        self.assert_nothing_lost()

    def test_an_outage_of_all_links_causes_no_failover(self):
        for _ in range(2):
            self.cluster.cut()
            time.sleep(5)
            self.cluster.mend()
            self.clients.wait_rows(node=self.primary)
            self.assertIs(wait_ready(self.cluster), self.primary)

        self.assert_nothing_lost()


if __name__ == "__main__":
    main()
