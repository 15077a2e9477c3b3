#!/usr/bin/python3
"""Hosts and sites fail, with all voters that they have."""
from etcd import Etcd
from etcd_cluster import EtcdLease
from local_cluster import LocalCluster
from scenario import Scenario, main
from waiting import until
from witness_server import WitnessServer, WitnessVote
from writer import Writer


class EtcdOnTheNodes(EtcdLease):
    def attach(self, cluster):
        self.etcd = Etcd.on_loopback(cluster.subnet, first=1)
        cluster.other_servers.append(self.etcd)
        super().attach(cluster)


class SharedHosts(Scenario):
    def make_cluster(self):
        return LocalCluster(EtcdOnTheNodes()).set_up(3, "async")

    def test_a_host_is_lost_with_its_member_of_etcd(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        until(lambda: cluster.pgcm(primary, "status").out,
              lambda: "any 1 of 3 hosts may fail" in cluster.status(primary)["guarantee"]["text"])
        cluster.pgcm(primary, "elect", "--without", "p1").expect(0)

        cluster.etcd.members[2].kill()
        until("only that host may fail", lambda: "if p1 or p2 fails" in cluster.status(primary)["guarantee"]["text"])
        until("the agent knows", lambda: primary.get("/status")[1]["guarantee"]["tolerated_failures"] == 0)
        cluster.lose_host(cluster["p3"])
        cluster.pgcm(primary, "elect", "--without", "p1").expect(5)


class BrokenEtcd(Scenario):
    def make_cluster(self):
        return LocalCluster(EtcdOnTheNodes()).set_up(2)

    def wait_for_tolerance(self, hosts):
        primary = self.cluster.primary()
        until(lambda: self.cluster.pgcm(primary, "status").out, lambda: {hosts} == {
            status["guarantee"]["tolerated_failures"]
            for status in (self.cluster.status(primary), primary.get("/status")[1])})

    def test_1_member_that_never_started_counts_for_the_quorum(self):
        self.wait_for_tolerance(1)
        self.assertNotIn("sync_strict_short", self.cluster.pgcm(self.cluster.primary(), "config", "check").out)
        etcd = self.cluster.etcd
        added = etcd.ctl("member", "add", "e4", f"--peer-urls=http://{self.cluster.subnet}.4:2380").expect(0)
        self.wait_for_tolerance(0)
        etcd.ctl("member", "remove", added.out.split()[1]).expect(0)
        self.wait_for_tolerance(1)

    def test_2_member_that_returns_alone_does_not(self):
        self.cluster.etcd.members[2].kill()
        self.addCleanup(Etcd([f"{self.cluster.subnet}.3"]).remove)
        self.wait_for_tolerance(0)


class WitnessOnANode(Scenario):
    def make_cluster(self):
        return LocalCluster().set_up(2)

    def test_that_host_must_not_fail(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        witness = WitnessServer(primary, primary.host)
        cluster.other_servers.append(witness)
        cluster.pgcm(primary, "witness", "add", "w", witness.conninfo, seconds=120).expect(0)
        until("it says so", lambda: "writes can stop if p1 fails" in cluster.status(primary)["guarantee"]["text"])
        self.assertEqual(cluster.status(primary)["verdict"], "degraded")


class Sites(Scenario):
    def make_cluster(self):
        return LocalCluster(WitnessVote()).set_up(4)

    def test_the_guarantee_says_which_site_may_fail(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        for node, site in zip(cluster, "aabb"):
            cluster.pgcm(primary, "alter", node.name, f"site={site}", seconds=120).expect(0)

        def sites():
            return {one["site"]: one["primary"] for one in cluster.status(primary)["guarantee"]["sites"]}
        until(lambda: str(sites()), lambda: sites() == {"a": None, "b": "p1"})
        self.assertIn("writes can stop if site a fails", cluster.status(primary)["guarantee"]["text"])

        with Writer(cluster) as writer:
            for name in ("p3", "p4"):
                cluster.lose_host(cluster[name])
            writer.wait_rows(700, primary)  # for longer than a lease


if __name__ == "__main__":
    main()
