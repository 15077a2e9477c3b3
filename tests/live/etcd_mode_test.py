#!/usr/bin/python3
"""A running cluster begins, changes and ends its use of etcd, while a client writes."""
import tomllib

from etcd import Etcd
from etcd_cluster import LocalEtcdCluster
from scenario import Scenario, main
from waiting import until
from writer import Writer


class ModeChange(Scenario):
    """Two nodes that began without etcd. The cases share them, in the order of their names."""

    def make_cluster(self):
        return LocalEtcdCluster(secure=True).set_up(with_etcd=False)

    def setUp(self):
        super().setUp()
        self.etcd, self.primary = self.cluster.etcd, self.cluster.healthy()
        self.standby, = (node for node in self.cluster if node is not self.primary)

    def pgcm(self, *words):
        return self.cluster.pgcm(self.primary, *words, seconds=120)

    def membership(self):
        return self.primary.value("SELECT c FROM pg_roles, unnest(rolconfig) c WHERE c LIKE 'pgcm.members=%'")

    def effective(self, node):
        shown = self.cluster.pgcm(node, "config", "show", "--json").expect(0).json
        return shown["failover"]["quorum"], shown["lease"]["etcd"]

    def give_credentials(self, *nodes):
        files = {"ca": self.etcd.ca, "cert": self.etcd.cert, "key": self.etcd.key, "auth_file": self.cluster.auth_file}
        self.cluster.configure({f"lease.{key}": f'"{path}"' for key, path in files.items()}, nodes)

    def use_etcd(self):
        self.give_credentials(*self.cluster)
        self.pgcm("config", "set", f"lease.etcd={self.etcd.urls}").expect(0)
        self.cluster.wait_votes(self.primary, "p1", "p2", "etcd")

    def assert_refused(self, urls, code, cause):
        before = self.membership(), self.etcd.revision()
        output = self.pgcm("config", "set", f"lease.etcd={urls}").expect(code)
        self.assertIn(cause, output.out + output.err)
        self.assertEqual((self.membership(), self.etcd.revision()), before)

    def test_1_a_wrong_endpoint_or_certificate_changes_nothing(self):
        self.assert_refused(self.etcd.urls, 5, "could not verify its certificate")
        self.give_credentials(self.primary)
        self.assert_refused(self.etcd.members[0].address, 2, "must begin with https://")
        self.assert_refused(f"{self.etcd.urls},https://{self.cluster.subnet}.99", 5, f"{self.cluster.subnet}.99")
        self.pgcm("config", "set", f"lease.etcd={self.etcd.urls}", "--dry-run").expect(0)
        self.assertEqual(self.etcd.keys(), [])

    def test_2_an_agent_that_cannot_log_in_keeps_etcd_out(self):
        self.give_credentials(self.primary)
        output = self.pgcm("config", "set", f"lease.etcd={self.etcd.urls}").expect(5)
        self.assertIn(f"the agent of {self.standby.name} could not log in", output.out + output.err)
        self.assertIn("could not verify its certificate", self.standby.log())
        self.assertNotIn("etcd", self.membership())
        self.assertEqual(self.etcd.keys(), ["/pgcm/main/members"])
        self.assertEqual([self.effective(node) for node in self.cluster], [("any", [])] * 2)

    def test_3_a_file_cannot_add_etcd_to_a_stored_membership(self):
        text = self.primary.toml.read_text()
        self.cluster.configure({"lease.etcd": f'"{self.etcd.urls}"'}, [self.primary])
        self.assertEqual(self.effective(self.primary), ("any", []))
        findings = self.pgcm("config", "check", "--offline", "--json").json["findings"]
        self.assertIn(("file_overridden", "lease.etcd"), [(one["code"], one["subject"]) for one in findings])
        self.primary.toml.write_text(text)

    def test_4_the_lease_moves_to_etcd_and_back_without_a_restart(self):
        servers = [node.postmaster() for node in self.cluster]
        with Writer(self.cluster) as writer:
            writer.wait_rows()
            self.use_etcd()
            self.assertEqual(self.effective(self.standby), ("majority", self.etcd.urls.split(",")))
            self.assertEqual(self.etcd.vote()["node"], self.primary.name)
            self.assertIs(self.cluster.healthy(), self.primary)

            self.pgcm("config", "unset", "lease.etcd").expect(0)
            self.assertEqual(self.effective(self.standby), ("any", []))
            until(lambda: f"the vote expires: {self.etcd.keys()}", lambda: self.etcd.keys() == ["/pgcm/main/members"])
            writer.wait_rows()
        self.assertEqual([node.postmaster() for node in self.cluster], servers)
        self.assertEqual([row[0] for row in writer.rows], list(range(writer.first, writer.first + len(writer.rows))))

    def test_5_endpoints_change_only_within_one_etcd(self):
        self.give_credentials(*self.cluster)
        self.pgcm("config", "set", f"lease.etcd={self.etcd.members[0].url}").expect(0)
        self.use_etcd()

        other = Etcd.on_loopback(self.cluster.subnet, first=111, size=1)
        self.addCleanup(other.remove)
        self.assert_refused(other.urls, 2, "does not use TLS")
        self.assertIn("pgcm config unset lease.etcd", self.pgcm("witness", "remove", "etcd", "--yes").expect(2).err)

    def test_6_a_node_joins_with_the_endpoints_of_the_cluster(self):
        self.use_etcd()
        self.cluster.add_standbys(self.cluster.init(self.primary), 1)
        joined = self.cluster["p3"]
        self.assertEqual(tomllib.loads(joined.toml.read_text())["lease"]["etcd"], self.etcd.urls.split(","))
        self.cluster.wait_votes(self.primary, "p1", "p2", "p3", "etcd", "etcd-2")

        self.etcd.kill()
        server = self.primary.postmaster()
        self.pgcm("config", "unset", "lease.etcd").expect(0)
        self.cluster.wait_votes(self.primary, "p1", "p2", "p3")
        self.assertIs(self.cluster.healthy(), self.primary)
        self.assertEqual(self.primary.postmaster(), server)


class AnotherEtcd(Scenario):
    def make_cluster(self):
        return LocalEtcdCluster().set_up()

    def test_an_agent_whose_file_demands_tls_refuses_plain_endpoints(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        standby, = (node for node in cluster if node is not primary)
        cluster.pgcm(primary, "config", "unset", "lease.etcd").expect(0)
        text = standby.toml.read_text()
        cluster.configure({"lease.ca": '"/etc/ssl/certs/ca-certificates.crt"'}, [standby])
        cluster.pgcm(primary, "config", "set", f"lease.etcd={cluster.etcd.urls}").expect(5)
        self.assertIn("does not use TLS", standby.log())

        standby.toml.write_text(text)
        cluster.pgcm(primary, "config", "set", f"lease.etcd={cluster.etcd.urls}").expect(0)

    def test_the_cluster_moves_by_way_of_its_own_locks(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        other = Etcd.on_loopback(cluster.subnet, first=111, size=1)
        self.addCleanup(other.remove)
        for urls, code, cause in ((other.urls, 5, "belong to another etcd cluster"),
                                  (f"{cluster.etcd.urls},{other.urls}", 2, "belong to different etcd clusters")):
            self.assertIn(cause, cluster.pgcm(primary, "config", "set", f"lease.etcd={urls}").expect(code).err)
        self.assertEqual(other.keys(), [])

        server = primary.postmaster()
        cluster.pgcm(primary, "config", "unset", "lease.etcd").expect(0)
        cluster.pgcm(primary, "config", "set", f"lease.etcd={other.urls}").expect(0)
        cluster.etcd.kill()
        cluster.wait_votes(primary, "p1", "p2", "etcd")
        self.assertEqual((other.vote()["node"], primary.postmaster()), (primary.name, server))


if __name__ == "__main__":
    main()
