#!/usr/bin/python3
"""Routes that do not lead to every node, pgcm-routes on a site's own files, and hand-back. Root."""
from debian import NETWORK
from host_image import package
from manual import Procedures, blocks
from pgbench import APP, APP_PASSWORD
from pooled_hosts import POOLER_ADDRESS, PooledHosts
from routed_hosts import VIRTUAL_IP
from scenario import main
from waiting import until

HAPROXY = "/etc/haproxy/haproxy.cfg"
# As a cloud's load balancer is set up by docs/clients.md, but without p3.
SITE_FILE = f"""defaults
\tmode tcp
\ttimeout connect 2s
\ttimeout client 1h
\ttimeout server 1h
listen writers
\tbind *:5000
\toption httpchk GET /primary
\tdefault-server inter 2s fall 2 rise 2 on-marked-down shutdown-sessions
\tserver first {NETWORK}.1:5432 maxconn 100 check port 9889  # rack 1
\tserver second {NETWORK}.2:5432 id 7 maxconn 100 check port 9889
listen web
\tbind *:8080
\tserver shop {NETWORK}.70:80
"""


class Routes(Procedures):
    def make_cluster(self):
        return PooledHosts()

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3 = self.cluster
        self.proxy, self.pgcm = self.cluster.pooler, self.cluster.pgcm_as_root

    def refusal(self, words, code=5, node=None):
        return (node or self.p1).shell(f"sudo pgcm {words}", seconds=120).expect(code).err

    def wait_unrouted(self, node, cause):
        def texts():
            alerts = self.status(self.p2)["alerts"]
            return {alert["node"]: alert["text"] for alert in alerts if alert["code"] == "not_routed"}
        until(lambda: f"{cause}: {texts()}",
              lambda: list(found := texts()) == [node.name] and cause in found[node.name])

        findings = self.p2.shell("sudo pgcm config check --json").expect(2).json["findings"]
        self.assertIn(("not_routed", node.name), [(finding["code"], finding["node"]) for finding in findings])
        self.assertIn(cause, self.refusal(f"switchover --to {node.name} --yes"))

    def wait_writable(self, host, port):
        write = f"PGPASSWORD={APP_PASSWORD} psql 'host={host} port={port} user={APP} dbname=postgres connect_timeout=2'"
        until(f"a write through {host}",
              lambda: self.proxy.shell(write + " -c 'INSERT INTO orders VALUES (0, 0)'").code == 0)


class LoadBalancer(Routes):
    def enable_pgcm_routes(self):
        write, install = blocks("docs/clients.md", "Let the proxies follow the members")
        self.proxy.install(package())
        self.enter(self.p2, write, folder="/srv")
        for command in install:
            self.proxy.shell(command, "/srv").expect(0)

    def wait_log(self, text):
        until(text, lambda: text in self.proxy.journal("--unit=pgcm-routes"))

    def test_missing_node_is_reported_and_then_added(self):
        self.pgcm("alter p3 priority=200")
        self.proxy.put(HAPROXY, SITE_FILE)
        self.proxy.shell("systemctl enable --now haproxy").expect(0)
        self.wait_unrouted(self.p3, f"the load balancer at {POOLER_ADDRESS}")

        self.p1.machine.power_off()
        self.wait_writable(POOLER_ADDRESS, 5000)
        self.p1.machine.boot()
        until("p1 streams", lambda: self.cluster.streaming(self.p2) == ["p1", "p3"], 120)

        self.enable_pgcm_routes()
        self.wait_log("no section belongs to this cluster")
        self.assertEqual(self.proxy.read(HAPROXY), SITE_FILE)
        marked = SITE_FILE.replace("listen writers\n", "listen writers\n\t# pgcm: primary of main\n")
        self.proxy.put(HAPROXY, marked + "\tan unfinished edit\n")
        self.wait_log("haproxy.cfg: systemctl ended with status 1")
        until("the file is restored", lambda: self.proxy.read(HAPROXY) == marked + "\tan unfinished edit\n")

        self.proxy.put(HAPROXY, marked)
        self.cluster.wait_healthy()
        added = f"\tserver p3 {self.p3.address}:5432 maxconn 100 check port 9889\n"
        self.assertEqual(self.proxy.read(HAPROXY), marked.replace("listen web", added + "listen web"))
        self.pgcm("switchover --to p3 --yes")
        self.wait_writable(POOLER_ADDRESS, 5000)

        self.follow_rotations()
        refusal = self.refusal("hand-back --yes", node=self.p3)
        self.assertRegex(refusal, f"load balancer at {POOLER_ADDRESS}.*PgBouncer b1")
        self.p3.sql("ALTER ROLE pgcm NOLOGIN")
        refusal = self.refusal("hand-back --dry-run", node=self.p3)
        self.p3.sql("ALTER ROLE pgcm LOGIN")
        self.assertIn("any load balancer", refusal)
        self.wait_writable(POOLER_ADDRESS, 5000)

    def follow_rotations(self):
        """The host misses one, and is locked out of the next."""
        self.cluster.wait_healthy()
        self.proxy.shell("systemctl stop pgcm-routes").expect(0)
        self.pgcm("rotate --yes")
        self.assertIn("unfinished: b1 has the previous password", self.pgcm("status --table").out)
        self.proxy.shell("systemctl start pgcm-routes").expect(0)
        until("the rotation ends", lambda: "unfinished_rotation" not in self.status(self.p1))
        self.proxy.shell("pgcm status --wait").expect(0)

        self.pgcm("hba remove 1 --yes")
        self.assertIn("b1 has the previous password", self.pgcm("rotate --yes").out)
        self.assertTrue(self.proxy.shell("pgcm status --json").expect(4).json["login_failed"])
        verifier = self.p3.value("SELECT rolpassword FROM pg_authid WHERE rolname = 'pgcm'")
        self.proxy.shell("cat >/etc/pgbouncer/userlist.txt && systemctl reload pgbouncer",
                         stdin=f'"pgcm" "{verifier}"\n').expect(0)
        until("the rotation ends", lambda: not (self.p3.state / "rotation.json").exists())


class VirtualAddress(Routes):
    def test_one_command_sets_it_and_reports_a_node_that_cannot_take_it(self):
        self.assertIn("answers at", self.refusal(f"config set network.virtual_ip={POOLER_ADDRESS}"))
        self.assertIn("has a subnet", self.refusal("config set network.virtual_ip=192.0.2.9"))

        self.p3.shell("systemctl mask pgcm-virtual-ip@.service").expect(0)
        self.assertRegex(self.refusal(f"config set network.virtual_ip={VIRTUAL_IP} --timeout 20s", 1),
                         "p3.*CAP_NET_ADMIN")
        self.wait_writable(VIRTUAL_IP, 5432)
        self.wait_unrouted(self.p3, "CAP_NET_ADMIN")
        self.p3.shell("systemctl unmask pgcm-virtual-ip@.service && systemctl restart pgcm-watch").expect(0)
        self.cluster.wait_healthy()

        self.p3.sql(f"ALTER SYSTEM SET listen_addresses = 'localhost, {self.p3.address}'")
        self.pgcm("restart p3 --yes")
        self.wait_unrouted(self.p3, "listen_addresses")

        self.assertIn(VIRTUAL_IP, self.refusal("hand-back --yes"))
        steps = self.pgcm("hand-back --force --dry-run").json["steps"]
        self.assertEqual([step["name"] for step in steps if step["state"] == "skipped"], ["virtual_ip", "pooler"])

        self.pgcm("config unset network.virtual_ip")
        self.cluster.wait_healthy()
        until("the address expires", lambda: VIRTUAL_IP not in self.p1.shell("ip address").out)
        self.p2.shell("systemctl restart pgcm-watch").expect(0)
        self.cluster.wait_healthy()
        self.pgcm("restart p2 --yes")
        self.p2.shell("grep 'CapEff:.0*$' /proc/$(head -1 /var/lib/postgresql/15/main/postmaster.pid)/status").expect(0)


if __name__ == "__main__":
    main()
