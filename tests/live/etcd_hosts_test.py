#!/usr/bin/python3
"""Two hosts with systemd and the package, and the lease in an etcd of three members: hosts, links and etcd fail while
clients write. Also docs/etcd.md as written. Root."""
import shlex
import time

from clients import Clients, overlap
from etcd_cluster import HostsEtcdCluster
from manual import Procedures, blocks
from scenario import Scenario, main
from waiting import until

PAGE = "docs/etcd.md"
LONGER_THAN_A_FAILOVER = 13  # seconds


class TwoNodes(Scenario):
    durability = None

    def make_cluster(self):
        return HostsEtcdCluster().set_up(self.durability)

    def setUp(self):
        super().setUp()
        self.etcd, self.primary = self.cluster.etcd, self.settle()
        self.standby, = (node for node in self.cluster if node is not self.primary)
        self.clients = self.enterContext(Clients(self.cluster, patience=5.0))
        self.clients.wait_rows(20, self.primary)

    def settle(self):
        primary = self.cluster.healthy(120)
        self.cluster.wait_votes(primary, "p1", "p2", "etcd")
        until("a synchronous standby",
              lambda: primary.sql("SELECT 1 FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"))
        return primary

    def assert_primary_continues(self):
        server, end = self.primary.postmaster(), time.monotonic() + LONGER_THAN_A_FAILOVER
        while time.monotonic() < end:
            self.clients.wait_rows(5, self.primary)
        self.assertEqual(self.primary.postmaster(), server)

    def assert_heals(self, expected=None):
        """Returns the acknowledged rows that are lost."""
        self.cluster.playground("heal")
        self.etcd.start()
        primary = self.settle()
        self.clients.wait_rows(20, primary)
        self.clients.stop()
        self.assertIs(primary, expected or primary)
        self.assertEqual(overlap(self.clients.rows), 0, self.clients.story(0))
        return self.clients.lost(primary)

    def isolate_primary(self):
        self.cluster.playground("cut", self.primary.name, self.standby.name)
        self.etcd.cut_from(self.primary)


class Relaxed(TwoNodes):
    """The default for two nodes."""
    durability = "auto"

    def test_the_primary_loses_power(self):
        self.primary.machine.power_off()
        self.clients.wait_rows(20, self.standby)
        self.primary.machine.boot()
        self.assertEqual(self.assert_heals(self.standby), [])

    def test_the_primary_reboots(self):
        self.primary.machine.begin_reboot()
        self.clients.wait_rows(20, self.standby)
        self.primary.machine.boot()
        self.assertEqual(self.assert_heals(self.standby), [])

    def test_the_primary_is_isolated_but_keeps_its_clients(self):
        self.isolate_primary()
        self.clients.wait_rows(20, self.standby)
        self.assertNotEqual(self.primary.role(), "primary")
        self.cluster.expects_conflicts = True
        self.cluster.playground("heal")
        until("the old primary streams", self.cluster.is_well, 120)
        self.primary.shell("rm -rf /var/lib/postgresql/*/main.saved-wal/diverged-*").expect(0)
        self.assert_heals(self.standby)

    def test_the_nodes_are_partitioned_from_each_other(self):
        self.cluster.playground("cut", self.primary.name, self.standby.name)
        self.assert_primary_continues()
        self.assertEqual(self.standby.role(), "standby")
        self.assertEqual(self.assert_heals(self.primary), [])

    def test_etcd_loses_its_leader_while_the_standby_is_down(self):
        self.standby.machine.power_off()
        self.clients.wait_rows(20, self.primary)
        self.etcd.leader().kill()
        self.assert_primary_continues()

        self.etcd.start()
        leader = self.etcd.leader()
        leader.freeze()
        self.assert_primary_continues()
        leader.thaw()
        self.standby.machine.boot()
        self.assertEqual(self.assert_heals(self.primary), [])

    def test_all_of_etcd_is_lost_with_its_data(self):
        self.etcd.lose_data()
        self.assert_primary_continues()
        status = self.cluster.status(self.primary)
        self.assertEqual((status["verdict"], [(alert["code"], alert["node"]) for alert in status["alerts"]]),
                         ("degraded", [("witness_unreachable", "etcd"), ("failover_impossible", self.primary.name)]))
        self.cluster.pgcm(self.standby, "switchover", "--to", self.standby.name, "--yes").expect(5)
        self.assertEqual(self.assert_heals(self.primary), [])

    def test_without_etcd_a_partition_leaves_no_primary(self):
        self.etcd.kill()
        self.cluster.playground("cut", self.primary.name, self.standby.name)
        until("the primary is fenced", lambda: self.primary.role() != "primary")
        fenced = time.monotonic()
        time.sleep(LONGER_THAN_A_FAILOVER)
        self.assertEqual([row for row in self.clients.rows if row.sent > fenced], [])
        self.assert_heals()


class Strict(TwoNodes):
    durability = "strict"

    def test_the_primary_is_isolated_but_keeps_its_clients(self):
        self.isolate_primary()
        until("the promotion", lambda: self.standby.role() == "primary")
        until("the fence", lambda: self.primary.role() != "primary")
        self.assertEqual(self.assert_heals(self.standby), [])

    def test_the_nodes_are_partitioned_from_each_other(self):
        self.cluster.playground("cut", self.primary.name, self.standby.name)
        time.sleep(LONGER_THAN_A_FAILOVER)
        self.assertEqual(self.assert_heals(), [])

    def test_the_primary_and_the_leader_of_etcd_are_lost_together(self):
        self.etcd.leader().kill()
        self.primary.machine.power_off()
        until("the promotion", lambda: self.standby.role() == "primary")
        self.primary.machine.boot()
        self.assertEqual(self.assert_heals(self.standby), [])

    def test_all_of_etcd_is_lost(self):
        self.etcd.kill()
        self.assert_primary_continues()
        self.assertEqual(self.assert_heals(self.primary), [])


class Manual(Procedures):
    def make_cluster(self):
        return HostsEtcdCluster()

    def test_create_end_and_begin_again(self):
        p1, p2 = self.cluster
        (init,) = blocks(PAGE, "Create a cluster with etcd")
        self.enter(p2, [self.join_line(self.at_terminal(p1, init))])
        self.cluster.wait_votes(p1, "p1", "p2", "etcd")
        self.assertRegex(p2.shell("sudo pgcm status --table").expect(0).out, r"etcd +witness +accepting +p1")
        self.assertEqual(self.cluster.etcd.vote("orders")["node"], "p1")

        begin, end = blocks(PAGE, "Begin or end in a running cluster")
        self.enter(p2, end)
        until("the vote expires", lambda: not self.cluster.etcd.vote("orders"))
        self.enter(p2, begin)
        self.cluster.wait_votes(p1, "p1", "p2", "etcd")
        self.wait_members(p2, "p1", "p2")


class SecureManual(Procedures):
    def make_cluster(self):
        return HostsEtcdCluster(secure=True)

    def install_files(self, node):
        """Only a further group of postgres can read the key."""
        etcd = self.cluster.etcd
        for name, text, mode in (("etcd-ca.crt", etcd.ca.read_text(), "644"),
                                 ("etcd.crt", etcd.cert.read_text(), "644"),
                                 ("etcd.key", etcd.key.read_text(), "640 -g ssl-cert"),
                                 ("etcd.auth", "pgcm:secret\n", "600 -o postgres")):
            node.machine.put(f"/etc/pgcm/{name}", text, mode)

    def test_tls_and_authentication(self):
        (p1, p2), etcd = self.cluster, self.cluster.etcd
        grant, init = blocks(PAGE, "TLS and authentication")
        for kind in ("user", "role"):
            etcd.ctl(kind, "delete", "pgcm").expect(0)
        for command in grant:
            words = shlex.split(command)[1:]
            etcd.ctl(*words, *["--interactive=false"] * (words[:2] == ["user", "add"]), stdin="secret\n").expect(0)

        self.install_files(p1)
        p1.shell("chown root /etc/pgcm/etcd.auth").expect(0)
        self.assertIn("Permission denied", self.enter(p1, [init[0] + " --yes"], code=2)[0].err)
        self.install_files(p1)
        line = self.join_line(self.at_terminal(p1, init))

        self.assertIn("at the same paths", self.enter(p2, [line], code=2)[0].err)
        self.assertEqual(p2.shell("pg_lsclusters --no-header").out, "")
        self.install_files(p2)
        self.enter(p2, [line])
        self.cluster.wait_votes(p1, "p1", "p2", "etcd")
        self.enter(p2, ["sudo pgcm config check"])


if __name__ == "__main__":
    main()
