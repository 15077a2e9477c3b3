#!/usr/bin/python3
"""`pgcm init --etcd` on loopback, with a real etcd that has TLS, client certificates and users."""
import shutil
import signal
import time

from etcd import Certificates, Etcd
from etcd_cluster import LocalEtcdCluster
from processes import run
from scenario import Scenario, main
from waiting import until
from writer import Writer

LONGER_THAN_THE_LEASE = 9  # seconds; lease.ttl is 7


class BadInput(Scenario):
    def make_cluster(self):
        return LocalEtcdCluster(secure=True)

    def refuse(self, changes, code, cause):
        cluster = self.cluster
        node = cluster.nodes.get("p1") or cluster.add_node()
        options = {flag: value for flag, value in (cluster.init_options | changes).items() if value is not None}
        revision = cluster.etcd.revision()
        output = cluster.pgcm(node, "init", "--yes", *node.options, *(f"{f}={v}" for f, v in options.items()))
        self.assertIn(cause, output.expect(code).out + output.err, output)
        for password in (cluster.etcd.password[:16], "hunter2"):
            self.assertNotIn(password, output.out + output.err)
        self.assertFalse(node.dir.exists(), output)
        self.assertEqual(cluster.etcd.revision(), revision)

    def test_urls(self):
        etcd, first = self.cluster.etcd, self.cluster.etcd.members[0]
        plain = dict.fromkeys(("--etcd-ca", "--etcd-cert", "--etcd-key"))
        self.refuse({"--etcd": first.address}, 2, "must begin with https://")
        self.refuse({"--etcd": ","}, 2, "is not a URL of etcd")
        self.refuse({"--etcd": f"https://pgcm:hunter2,x@{first.address}"}, 2, "lease.auth_file")
        self.refuse({"--etcd": None}, 2, "--etcd")
        self.refuse({"--etcd": f"{etcd.urls},https://{self.cluster.subnet}.99"}, 5, ".99: Connection refused")
        self.refuse({"--etcd": f"https://{first.address}:2380"}, 5, "TLS handshake failed")
        self.refuse({"--etcd": first.peer_url, **plain}, 5, "use a client URL")
        self.refuse({"--etcd": f"http://{first.address}", **plain}, 5, "https://?")

    def test_two_servers_that_each_run_alone(self):
        servers = [Etcd.on_loopback(self.cluster.subnet, first=first, size=1) for first in (111, 112)]
        for server in servers:
            self.addCleanup(server.remove)
        ids = {server.ctl("get", "/", "--write-out=json").json["header"]["cluster_id"] for server in servers}
        self.assertEqual(len(ids), 1)
        plain = dict.fromkeys(("--etcd-ca", "--etcd-cert", "--etcd-key"))
        self.refuse({"--etcd": ",".join(server.urls for server in servers), **plain}, 2, "different etcd clusters")

    def test_a_member_that_hangs(self):
        member = self.cluster.etcd.members[2]
        self.addCleanup(member.thaw)
        revision = self.cluster.etcd.revision()
        member.freeze()
        node = self.cluster.nodes.get("p1") or self.cluster.add_node()
        options = self.cluster.init_options | {"--etcd": member.url}
        output = self.cluster.pgcm(node, "init", "--yes", *node.options, *(f"{f}={v}" for f, v in options.items()))
        self.assertIn("no answer in time", output.expect(5).err)
        member.thaw()
        self.assertEqual((node.dir.exists(), self.cluster.etcd.revision()), (False, revision))

    def test_certificates(self):
        stranger = Certificates(self.cluster.etcd.base / "stranger")
        cert, key = stranger.sign("client")
        self.refuse({"--etcd-ca": None}, 5, "could not verify its certificate")
        self.refuse({"--etcd-ca": stranger.ca}, 5, "could not verify its certificate")
        self.refuse({"--etcd-ca": stranger.folder / "missing.crt"}, 5, "No such file")
        self.refuse({"--etcd-ca": key}, 5, "could not load lease.ca")
        self.refuse({"--etcd-key": None}, 2, "must be set together")
        self.refuse({"--etcd-key": key}, 5, "could not load lease.key")
        self.refuse({"--etcd-cert": None, "--etcd-key": None}, 5, "lease.cert")
        self.refuse({"--etcd-cert": cert, "--etcd-key": key}, 5, "lease.cert")

    def test_a_certificate_for_another_address(self):
        etcd = self.cluster.etcd
        other = Etcd.on_loopback(self.cluster.subnet, first=111, size=1)
        self.addCleanup(other.remove)
        other.kill()
        other.server_options = etcd.server_options
        member, = other.members
        member.url = member.url.replace("http:", "https:")
        member.start()
        until("it listens", lambda: "serving client requests" in
              (other.base / "e1.log").read_text().rpartition("ClientTLS")[2])
        self.refuse({"--etcd": member.url}, 5, "IP address mismatch")

    def test_users(self):
        cluster, password = self.cluster, self.cluster.etcd.password
        self.refuse({"--etcd-auth-file": None}, 5, "set lease.auth_file")
        self.refuse({"--etcd-auth-file": cluster.secret_file("wrong", "pgcm:hunter2\n")}, 5, "authentication failed")
        self.refuse({"--etcd-auth-file": cluster.secret_file("bare", "hunter2\n")}, 2, "user:password")
        self.refuse({"--etcd-auth-file": cluster.secret_file("open", f"pgcm:{password}", 0o644)}, 2, "chmod 0600")

        cluster.etcd.ctl("user", "add", "reader", "--interactive=false", stdin="hunter2\n").expect(0)
        for words in ("role add reader", "user grant-role reader reader"):
            cluster.etcd.ctl(*words.split()).expect(0)
        reader = {"--etcd-auth-file": cluster.secret_file("reader", "reader:hunter2\r\n")}
        self.refuse(reader, 5, "grant-permission")
        cluster.etcd.ctl(*"role grant-permission reader --prefix read /pgcm/".split()).expect(0)
        self.refuse(reader, 5, "grant-permission")

    def test_a_name_that_another_cluster_has(self):
        self.cluster.etcd.ctl("put", "/pgcm/main/owner", "1234").expect(0)
        self.addCleanup(self.cluster.etcd.ctl, "del", "/pgcm/main/owner")
        self.refuse({}, 5, "pgcm init --cluster NAME")

    def test_a_name_whose_claim_was_lost_but_whose_cluster_votes(self):
        vote = '{"node":"p1","term":1,"ttl_ms":7000,"counts":true}'
        self.cluster.etcd.ctl("put", "/pgcm/main/vote/etcd", vote).expect(0)
        self.addCleanup(self.cluster.etcd.ctl, "del", "/pgcm/main/vote/etcd")
        self.refuse({}, 5, "another cluster with the name")


class PhysicalCopy(Scenario):
    def make_cluster(self):
        return LocalEtcdCluster(secure=True).set_up()

    def test_init_of_a_copy_leaves_the_name_to_the_original(self):
        cluster, primary = self.cluster, self.cluster.healthy()
        cluster.wait_votes(primary, *cluster.nodes, "etcd")
        members = cluster.etcd.ctl("get", "/pgcm/main/members").expect(0).out
        copy = cluster.add_node()
        copy.dir.mkdir()
        shutil.chown(copy.dir, cluster.owner)
        programs = primary.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        run(*copy.in_network(f"{programs}/pg_basebackup", "-h", primary.host, "-p", primary.port, "-U", "replicator",
                             "-c", "fast", "-D", copy.data)).expect(0)
        (copy.data / "postgresql.auto.conf").write_text(f"listen_addresses = '{copy.host}'\nport = 5499\n")

        options = [f"{flag}={value}" for flag, value in cluster.init_options.items()]
        refused = cluster.pgcm(copy, "init", "--yes", *copy.options, *options)
        self.assertIn("another cluster with the name", refused.expect(5).err)
        self.assertEqual(cluster.etcd.ctl("get", "/pgcm/main/members").expect(0).out, members)


class OneEndpoint(Scenario):
    def make_cluster(self):
        cluster = LocalEtcdCluster(secure=True)
        cluster.init_options["--etcd"] = cluster.etcd.urls.split(",")[0]
        return cluster.set_up()

    def test_init_adds_the_other_members(self):
        for node in self.cluster:
            shown = self.cluster.pgcm(node, "config", "show", "--json").expect(0).json
            self.assertCountEqual(shown["lease"]["etcd"], self.cluster.etcd.urls.split(","))


class EtcdScenario(Scenario):
    def make_cluster(self):
        return LocalEtcdCluster(secure=True).set_up()

    def setUp(self):
        super().setUp()
        self.etcd, self.primary = self.cluster.etcd, self.cluster.healthy()
        self.standbys = [node for node in self.cluster if node is not self.primary]
        self.cluster.wait_votes(self.primary, *self.cluster.nodes, *["etcd", "etcd-2"][:len(self.standbys)])

    def alerts(self):
        return {(alert["code"], alert.get("node")): alert for alert in self.cluster.status(self.primary)["alerts"]}

    def assert_primary_outlasts_its_lease(self):
        server, until_then = self.primary.postmaster(), time.monotonic() + LONGER_THAN_THE_LEASE
        with Writer(self.cluster) as writer:
            while time.monotonic() < until_then:
                writer.wait_rows(5, self.primary)
        self.assertEqual(self.primary.postmaster(), server)


class Failover(EtcdScenario):
    def test_two_nodes_fail_over_and_back(self):
        old, (new,) = self.primary, self.standbys
        self.assertEqual(self.etcd.vote()["node"], old.name)
        findings = self.cluster.pgcm(old, "config", "check", "--json").expect(0).json["findings"]
        self.assertEqual([one for one in findings if "etcd" in str(one) or one["code"] == "voters_few"], [])

        until("the record that the standby is in sync", lambda: "in_sync" in self.etcd.sync_record())
        self.assertEqual(old.value("SELECT sync_state FROM pg_stat_replication"), "quorum")
        with Writer(self.cluster) as writer:
            writer.wait_rows(10, old)
            self.cluster.lose_host(old)
            writer.wait_rows(10, new)
        self.assertEqual(writer.lost(new), [])
        self.assertEqual(self.etcd.vote()["node"], new.name)

        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), new)
        self.cluster.wait_votes(new, "p1", "p2", "etcd")
        self.cluster.pgcm(old, "switchover", "--to", old.name, "--yes").expect(0)
        self.assertIs(self.cluster.healthy(), old)
        self.assertEqual(self.etcd.vote()["node"], old.name)
        for node in self.cluster:
            self.assertNotIn(self.etcd.password[:16], node.log(everything=True))


class Operation(EtcdScenario):
    """What an operator of etcd does, or suffers. The cases share one cluster."""

    def test_an_idle_cluster_writes_nothing(self):
        revision = self.etcd.revision()
        self.assert_primary_outlasts_its_lease()
        self.assertEqual(self.etcd.revision(), revision)

    def test_compaction_revoked_leases_and_new_tokens_while_etcd_is_needed(self):
        standby, = self.standbys
        server = self.primary.postmaster()
        self.cluster.lose_host(standby)

        self.etcd.ctl("compact", self.etcd.revision(), "--physical").expect(0)
        self.etcd.ctl("defrag").expect(0)
        for lease in self.etcd.ctl("lease", "list").expect(0).out.splitlines()[1:]:
            self.etcd.ctl("lease", "revoke", lease)
        until("the vote is taken again", lambda: self.etcd.vote().get("node") == self.primary.name)
        self.etcd.ctl("user", "passwd", "pgcm", "--interactive=false", stdin=self.etcd.password + "\n").expect(0)
        self.assert_primary_outlasts_its_lease()

        self.assertEqual(self.primary.postmaster(), server)
        self.cluster.start_agents(standby)

    def test_reloads_while_questions_to_etcd_are_open(self):
        server, agent = self.primary.postmaster(), self.primary.agent
        for member in self.etcd.members:
            member.freeze()
        try:
            for _ in range(8):
                reloads = self.primary.log().count("read again")
                agent.send_signal(signal.SIGHUP)
                until("a reload", lambda: agent.poll() is not None or self.primary.log().count("read again") > reloads)
                self.assertIsNone(agent.poll(), self.primary.log()[-1000:])
                time.sleep(0.6)
        finally:
            for member in self.etcd.members:
                member.thaw()
        self.assertEqual(self.primary.postmaster(), server)

    def test_the_agents_log_in_again_after_a_restore(self):
        self.etcd.save()
        for _ in range(40):  # each advances the Raft index, which is part of the next token
            self.etcd.ctl("put", "/filler", "x").expect(0)
        self.etcd.ctl("user", "passwd", "pgcm", "--interactive=false", stdin=self.etcd.password + "\n").expect(0)
        self.etcd.ctl("del", "/pgcm/main/vote/etcd").expect(0)
        self.cluster.wait_votes(self.primary, "p1", "p2", "etcd")

        self.etcd.restore()
        # No etcdctl from here on: its logins would advance the index too.
        until(lambda: f"a new vote\n{self.primary.log()[-1500:]}", lambda: self.cluster.own_votes(self.primary)["etcd"])

    def test_without_etcd_a_failover_is_impossible(self):
        self.etcd.kill()
        until("the alert", lambda: ("failover_impossible", self.primary.name) in self.alerts())
        self.assertEqual(self.cluster.status()["guarantee"]["tolerated_failures"], 0)
        self.etcd.start()

    def test_status_needs_no_particular_member(self):
        first = self.etcd.members[0]
        first.freeze()
        try:
            until("etcd has a leader", lambda: self.etcd.ctl("get", "/", members=self.etcd.members[1:]).code == 0)
            until(lambda: f"a healthy status: {self.alerts()}", lambda: not self.alerts())
        finally:
            first.thaw()

    def test_a_foreign_value_is_reported_and_left_alone(self):
        self.etcd.ctl("put", "/pgcm/main/vote/etcd", '{"node": 7}').expect(0)
        until(lambda: f"the alert: {self.alerts()}", lambda: ("lease_stranger", "etcd") in self.alerts())
        self.assert_primary_outlasts_its_lease()
        self.assertEqual(self.etcd.vote(), {"node": 7})
        self.etcd.ctl("del", "/pgcm/main/vote/etcd").expect(0)

    def test_a_full_etcd_is_not_healthy(self):
        options = self.etcd.server_options
        self.etcd.kill()
        self.etcd.server_options = [*options, "--quota-backend-bytes=4096"]
        for member in self.etcd.members:
            member.start()
        until("the alarm",
              lambda: self.etcd.ctl("put", "/filler", "x") and "NOSPACE" in self.etcd.ctl("alarm", "list").out)
        until(lambda: f"the alert: {self.alerts()}",
              lambda: "NOSPACE" in str(self.alerts().get(("witness_unreachable", "etcd"))))

        self.etcd.kill()
        self.etcd.server_options = options
        for member in self.etcd.members:
            member.start()
        until("the alarm ends",
              lambda: self.etcd.ctl("alarm", "disarm") and self.etcd.ctl("put", "/filler", "x").code == 0)
        self.assertIs(self.cluster.healthy(), self.primary)

    def test_check_names_a_member_that_is_down(self):
        member = self.etcd.members[2]
        member.kill()
        self.etcd.leader()
        findings = self.cluster.pgcm(self.primary, "config", "check", "--json").expect(0).json["findings"]
        self.assertEqual([one["severity"] for one in findings if member.url in str(one)], ["warning"], findings)

        self.etcd.kill()
        findings = self.cluster.pgcm(self.primary, "config", "check", "--json").expect(2).json["findings"]
        self.assertEqual([one["code"] for one in findings if one["severity"] == "critical"], ["etcd_endpoint"])
        self.etcd.start()


class SlowLogin(EtcdScenario):
    def test_a_login_that_takes_longer_than_a_probe(self):
        def set_password(cost):
            self.etcd.kill()
            self.etcd.server_options = [*options, f"--bcrypt-cost={cost}"]
            self.etcd.start()
            # Each member computes the hash while it applies the change, which may outlast the request.
            changed = self.etcd.ctl("--command-timeout=50s", "user", "passwd", "pgcm", "--interactive=false",
                                    stdin=self.etcd.password + "\n")
            self.assertTrue(changed.code == 0 or "request timed out" in changed.err, changed)
            self.etcd.start()
        options = self.etcd.server_options
        set_password(15)
        # etcd is busy with the agents' logins now.
        self.etcd.ctl("--dial-timeout=50s", "--command-timeout=50s", "del", "/pgcm/main/vote/etcd").expect(0)
        until(lambda: f"the vote of etcd: {self.cluster.own_votes(self.primary)}",
              lambda: self.etcd.vote().get("node") == self.primary.name
              and self.cluster.own_votes(self.primary)["etcd"])
        set_password(10)
        self.assertIs(self.cluster.healthy(), self.primary)


class ThreeNodes(EtcdScenario):
    """The cases share one cluster, in the order of their names."""

    def make_cluster(self):
        return LocalEtcdCluster().set_up(3, durability="relaxed")

    def test_1_all_nodes_keep_the_primary_without_etcd(self):
        self.etcd.kill()
        self.assert_primary_outlasts_its_lease()
        self.etcd.start()

    def test_2_one_node_takes_over_with_etcd(self):
        lost, survivor = [self.primary, self.standbys[0]], self.standbys[1]
        for node in lost:
            self.cluster.lose_host(node)
        self.assertIs(self.cluster.wait_primary(*lost), survivor)
        self.cluster.wait_votes(survivor, survivor.name, "etcd", "etcd-2")
        self.cluster.start_agents(*lost)

    def test_3_etcd_loses_a_vote_with_a_node_even_while_it_is_down(self):
        leaving = next(node for node in self.standbys if node.name != "p1")
        server = self.primary.postmaster()
        self.etcd.kill()
        self.cluster.pgcm(self.primary, "remove", leaving.name, "--yes", seconds=120).expect(0)
        self.etcd.start()
        self.cluster.forget(leaving)
        self.cluster.wait_votes(self.primary, *self.cluster.nodes, "etcd")
        self.assertEqual((self.cluster.healthy(), self.primary.postmaster()), (self.primary, server))


class LastNode(EtcdScenario):
    def make_cluster(self):
        return LocalEtcdCluster().set_up(3, durability="relaxed")

    def test_it_removes_two_lost_nodes(self):
        server = self.primary.postmaster()
        for node in self.standbys:
            self.cluster.lose_host(node)
        for node in self.standbys:
            self.cluster.pgcm(self.primary, "remove", node.name, "--yes", seconds=120).expect(0)
            self.cluster.forget(node)
        self.assertEqual((self.cluster.healthy(), self.primary.postmaster()), (self.primary, server))


class Recover(EtcdScenario):
    def test_a_survivor_leaves_an_etcd_that_is_lost_too(self):
        survivor, = self.standbys
        self.etcd.kill()
        self.cluster.lose_host(self.primary)
        self.cluster.pgcm(survivor, "recover", "--yes", seconds=120).expect(0)
        until("the survivor lacks only a standby",
              lambda: [alert["code"] for alert in self.cluster.status(survivor)["alerts"]] == ["no_standby"])
        self.assertEqual(self.cluster.pgcm(survivor, "config", "show", "--json").json["lease"]["etcd"], [])


if __name__ == "__main__":
    main()
