#!/usr/bin/python3
"""Several clusters on the same hosts with systemd and the package, set up as docs/many-clusters.md says. Root."""
import copy
import re
import signal

from debian import VERSION, DebianCluster
from host_image import package
from manual import Procedures, blocks
from processes import signal_all
from scenario import main
from waiting import until
from writer import Writer

PAGE = "docs/many-clusters.md"
UNITS = ("pgcm-watch", "pgcm-watch@sales")


def instance_of(cluster, name, port):
    """The same hosts, with the servers of an instance."""
    instance = copy.copy(cluster)
    instance.nodes = {node.name: copy.copy(node) for node in cluster}
    for node in instance:
        node.port, node.data = port, node.root / f"var/lib/postgresql/{VERSION}/{name}"
    return instance


def run_of(node, unit):
    """Changes when the unit is restarted; empty while it does not run."""
    if node.shell(f"systemctl is-active {unit}").code != 0:
        return ""
    return node.shell(f"systemctl show -P InvocationID {unit}").expect(0).out


class TwoClusters(Procedures):
    """The cases share the hosts, and run in the order of their names."""

    def make_cluster(self):
        cluster = DebianCluster(bare=True)
        first = cluster.init_and_join()
        (init,) = blocks(PAGE, "Add a cluster to the same hosts")
        cluster.line = re.search(r"echo \w+ \| sudo pgcm join .*", self.at_terminal(first, init)).group(0)
        first.shell("sudo -u postgres createuser -p 5433 --superuser root").expect(0)
        for node in list(cluster)[1:]:
            node.shell(cluster.line, seconds=180).expect(0)
        return cluster

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3 = self.cluster
        self.sales = instance_of(self.cluster, "sales", 5433)
        self.wait_both_healthy()

    def wait_both_healthy(self):
        for option in ("", "-I sales"):
            self.p1.shell(f"sudo pgcm status {option} --wait --timeout 2m", seconds=150).expect(0)

    def runs(self, cluster, unit):
        return {node.name: (node.role(), node.postmaster(), run_of(node, unit)) for node in cluster}

    def test_1_the_clusters_share_nothing(self):
        for node in self.cluster:
            main_, sales = (node.shell(f"sudo pgcm config show --json {option}").json for option in ("", "-I sales"))
            self.assertEqual((sales["cluster"]["name"], sales["lease"]["port"]), ("sales", 9892))
            self.assertEqual((main_["state"]["dir"], sales["state"]["dir"]), ("/var/lib/pgcm", "/var/lib/pgcm@sales"))
            for port, name in ((9889, "main"), (9891, "sales")):
                self.assertEqual(node.shell(f"curl -fsS 127.0.0.1:{port}/status").json["cluster"], name)
            files = "/var/lib/postgresql/.pgpass /var/lib/postgresql/.pgpass-sales /var/lib/pgcm*/admin.key"
            secrets = [line.split(":")[-1] for line in node.shell(f"awk 1 {files}").expect(0).out.split()]
            self.assertEqual((len(secrets), len(set(secrets))), (6, 6))
            node.shell("sudo pgcm config check -I sales").expect(0)

    def test_2_mistakes_change_nothing(self):
        def files():
            return self.p2.shell("md5sum /etc/pgcm/* /var/lib/postgresql/.pgpass*; pg_lsclusters").expect(0).out

        before = files()
        without = self.cluster.line.removesuffix(" --instance sales")
        for command, code, text in (
                (without, 2, "use --instance sales"),
                (f"{without} --instance other", 2, "the invitation is for instance sales"),
                ("sudo pgcm init -y -c /etc/pgcm/sales.toml", 2, "belongs to instance sales"),
                ("sudo pgcm init -y -I main", 5, "belongs to /etc/pgcm/pgcm.toml"),
                ("sudo pgcm init -y -I other --http-port 9890", 5, "port 9890 is used by /etc/pgcm/pgcm.toml"),
                ("sudo pgcm init -y -I other --http-port 5433", 5, "port 5433 is used by another program"),
                ("sudo pgcm init -y -I ../other", 2, "invalid instance name"),
                ("sudo pgcm status -I other", 2, "this host has no instance other"),
                ("sudo pgcm config set -I sales serve.token=x", 2, "systemctl reload pgcm-watch@sales")):
            self.assertIn(text, self.p2.shell(command).expect(code).err)
        self.assertEqual(files(), before)

    def test_3_a_failover_leaves_the_other_cluster_alone(self):
        before = self.runs(self.cluster, "pgcm-watch")
        old = self.sales.primary()
        with Writer(self.cluster) as undisturbed, Writer(self.sales) as writer:
            writer.wait_rows(20, old)
            server = old.server_processes()
            signal_all(server, signal.SIGSTOP)
            old.shell("systemctl stop pgcm-watch@sales").expect(0)
            signal_all(server, signal.SIGKILL)
            new = self.sales.wait_primary(old)
            writer.wait_rows(20, new)
            hints = " ".join(alert["text"] for alert in new.shell("sudo pgcm status -I sales --json").json["alerts"])
            self.assertEqual(set(re.findall(r"`pgcm (\S+ \S+)", hints)), {"-I sales"}, hints)
            old.shell("systemctl start pgcm-watch@sales").expect(0)
            self.wait_both_healthy()
        self.assertEqual(writer.lost(new), [])
        self.assertEqual(self.runs(self.cluster, "pgcm-watch"), before)
        numbers = [row[0] for row in undisturbed.rows]
        self.assertEqual(numbers, list(range(numbers[0], numbers[-1] + 1)), "no write of the other cluster failed")

    def test_4_commands_act_on_one_cluster(self):
        if self.sales.primary().name == "p2":
            self.p1.shell("sudo pgcm switchover -I sales --to p1 --yes").expect(0)
            self.wait_both_healthy()
        before = self.runs(self.cluster, "pgcm-watch")
        (commands,) = blocks(PAGE, "Work on one cluster")
        self.assertIn("pgcm[", self.at_terminal(self.p3, [f"SYSTEMD_PAGER= {command}" for command in commands]))
        self.assertEqual(self.sales.primary().name, "p2")
        self.p3.shell("sudo pgcm restart -I sales p3 --yes", seconds=120).expect(0)
        self.p1.shell("systemctl restart pgcm-watch@sales").expect(0)
        self.wait_both_healthy()
        self.assertEqual(self.runs(self.cluster, "pgcm-watch"), before)

        before = self.runs(self.sales, "pgcm-watch@sales")
        self.p2.shell("systemctl restart pgcm-watch").expect(0)
        self.wait_both_healthy()
        self.assertEqual(self.runs(self.sales, "pgcm-watch@sales"), before)

    def test_5_reboots_bring_both_back(self):
        # p2's first cluster still runs in the scope of its join; afterwards both run in the units of their agents.
        for _ in range(2):
            journal = [len(self.p2.machine.journal("-u", unit, "-o", "cat")) for unit in UNITS]
            self.p2.machine.begin_reboot()
            for unit, name, start in zip(UNITS, ("main", "sales"), journal):
                log = self.p2.machine.journal("-u", unit, "-o", "cat")[start:]
                self.assertEqual(re.findall(r"stopping the server in \S+/(\w+)", log), [name], log)
                server_log = self.p2.machine.disk / f"var/log/postgresql/postgresql-{VERSION}-{name}.log"
                own_log = self.p2.machine.disk / f"var/lib/pgcm{unit.removeprefix('pgcm-watch')}/server.log"
                last = max((path for path in (server_log, own_log) if path.exists()), key=lambda p: p.stat().st_mtime)
                self.assertRegex(last.read_text().rpartition("starting PostgreSQL")[2],
                                 "(?s)received fast shutdown request.*database system is shut down")
            self.p2.machine.boot()
            self.wait_both_healthy()

    def test_6_all_clusters_in_one_view(self):
        (status,) = blocks(PAGE, "See all clusters")
        self.assertRegex(self.at_terminal(self.p1, status), r"(?s)2 clusters: 2 healthy.*pgcm \(main\) .*\n  sales ")
        (publish,) = blocks(PAGE, "Publish all clusters")
        metrics = self.enter(self.p1, publish)[-1].out
        self.assertIn('pgcm_cluster_state{cluster="sales",', metrics)

        def states():
            rows = self.p1.shell("curl -s 127.0.0.1:9888/status").json["clusters"]
            return [(row["name"], row["state"]) for row in rows]

        until(lambda: f"both are healthy: {states()}", lambda: states() == [("pgcm", "healthy"), ("sales", "healthy")])
        self.p1.shell("echo '[[[' >/etc/pgcm/broken.toml && sudo systemctl reload pgcm-serve").expect(0)
        until("the new file is a row", lambda: states()[0] == ("broken", "invalid"))
        self.p1.shell("rm /etc/pgcm/broken.toml").expect(0)

    def test_7_a_port_that_is_taken_on_the_joining_host(self):
        self.p2.shell("sudo pgcm init -y -I on-p2").expect(0)
        line = self.p1.shell("sudo pgcm init -y -I on-p1").expect(0).out
        refusal = self.p2.shell(line).expect(5).err
        self.assertIn("needs port 9893, which /etc/pgcm/on-p2.toml uses", refusal)
        self.p2.shell(f"test ! -e /etc/pgcm/on-p1.toml -a ! -e /etc/postgresql/{VERSION}/on_p1").expect(0)

        # As the hint says. The server gets another port here than on p1.
        self.p1.shell("sed -i 's/9893/9901/; s/9894/9902/' /etc/pgcm/on-p1.toml && systemctl restart pgcm-watch@on-p1")
        self.p2.shell(line, seconds=180).expect(0)
        nodes = self.p2.shell("sudo pgcm status -I on-p1 --wait --timeout 1m", seconds=90).expect(0).json["nodes"]
        self.assertEqual([node["port"] for node in nodes], [5434, 5435])

    def test_8_hand_back_stops_its_own_agent_and_no_other(self):
        """Of the instance that the last test has left on p2."""
        node, unit = self.p2, "pgcm-watch@on-p2"
        node.shell(f"systemctl disable --now {unit} && cp -a /var/lib/pgcm@on-p2 /var/lib/site && "
                   "sed -i 's|/var/lib/pgcm@on-p2|/var/lib/site|' /etc/pgcm/on-p2.toml").expect(0)
        node.shell("systemd-run --unit site-agent --uid postgres -p Type=notify -p KillMode=process "
                   "pgcm watch -I on-p2").expect(0)
        node.shell("sudo pgcm status -I on-p2 --wait --timeout 1m", seconds=90).expect(0)
        before = [run_of(node, other) for other in UNITS]
        for option in ("-I on-p2", "-c /etc/pgcm/on-p2.toml"):
            output = node.shell(f"sudo pgcm hand-back {option} --yes")
            self.assertEqual([run_of(node, other) for other in UNITS], before)
            self.assertIn("the agent still runs", output.expect(1).err)

        node.shell("systemctl stop site-agent && sudo pgcm hand-back -I on-p2 --yes").expect(0)
        self.assertEqual([run_of(node, other) for other in UNITS], before)

    def test_9_package_upgrade_and_purge(self):
        node = self.p1
        servers = node.postmaster(), self.sales["p1"].postmaster()
        before = [run_of(node, unit) for unit in UNITS]
        node.machine.install(package("99.1"))
        after = [run_of(node, unit) for unit in UNITS]
        self.assertTrue(all(after) and not set(before) & set(after), "both agents are restarted")
        self.wait_both_healthy()

        node.shell("cp /etc/pgcm/sales.toml /tmp && echo '[[[' >>/etc/pgcm/sales.toml").expect(0)
        node.machine.install(package("99.2"))
        self.assertEqual(run_of(node, UNITS[1]), after[1], "an agent that could not start again keeps running")
        self.assertNotEqual(run_of(node, UNITS[0]), after[0])
        node.shell("cp /tmp/sales.toml /etc/pgcm").expect(0)
        self.wait_both_healthy()
        self.assertEqual((node.postmaster(), self.sales["p1"].postmaster()), servers)

        node.shell("dpkg --purge pgcm").expect(0)
        self.assertEqual([run_of(node, unit) for unit in UNITS], ["", ""])
        left = node.shell("ls -d /etc/pgcm/* /var/lib/pgcm* /etc/systemd/system/*.wants/pgcm-watch@*").out
        self.assertEqual(left, "")


if __name__ == "__main__":
    main()
