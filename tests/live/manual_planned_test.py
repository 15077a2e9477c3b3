#!/usr/bin/python3
"""docs/clients.md and docs/planned-work.md as written, on hosts with systemd. Root.

The cases share a cluster, and a fourth host for HAProxy and PgBouncer. Each begins with p1 as the primary.
"""
from cluster import set_key
from debian import NETWORK, DebianCluster
from manual import Procedures, blocks
from scenario import main
from systemd_host import Host
from waiting import until

CLIENTS, PLANNED = "docs/clients.md", "docs/planned-work.md"
PROXY = f"{NETWORK}.50"
SHARED = "/srv"  # all hosts have it, which stands for copying a file
SITE_FILE = """[databases]
postgres = host={0} pool_size=5
reports = host={2} dbname=postgres
[pgbouncer]
listen_addr = *
pool_mode = transaction
auth_type = scram-sha-256
auth_file = /etc/pgbouncer/userlist.txt
admin_users = pgcm
"""


class ProxiedCluster(DebianCluster):
    def __init__(self):
        self.proxy = None
        super().__init__(bare=True)
        self.init_and_join().sql("CREATE ROLE app LOGIN PASSWORD 'secret'")
        self["p3"].machine.put("/root/.pgpass", "*:*:*:app:secret\n", mode="600")
        self.proxy = Host("b1", PROXY, self.network, self.dir / "b1", self.mounts)
        self.proxy.boot()

    def remove(self):
        if self.proxy is not None:
            self.proxy.power_off()
        super().remove()


class ClientsAndPlannedWork(Procedures):
    def make_cluster(self):
        cluster = ProxiedCluster()
        (allow,) = blocks(CLIENTS, "Allow clients on every node")
        self.enter(cluster["p2"], allow)
        return cluster

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3 = self.cluster
        if self.wait_healthy() is not self.p1:
            self.enter(self.p3, ["sudo pgcm switchover --to p1 --yes"])
        self.assertIs(self.wait_healthy(), self.p1)

    def wait_healthy(self):
        self.enter(self.p3, ["sudo pgcm status --wait --timeout 2m"])
        return self.cluster.primary()

    def on_proxy(self, block):
        for command in block:
            self.cluster.proxy.shell(command, SHARED).expect(0)

    def switch_over(self):
        (switchover,) = blocks(PLANNED, "Switchover")
        self.at_terminal(self.p3, switchover)
        self.assertIs(self.cluster.primary(), self.p2)

    def alerts(self):
        return [alert["code"] for alert in self.status(self.p3)["alerts"]]

    def restarted_since(self, before):
        return [node.name for node in self.cluster if node.postmaster() != before[node.name][1]]

    def test_1_libpq_and_haproxy_follow_a_switchover(self):
        def behind(port):
            dsn = f"host={PROXY} port={port} user=app dbname=postgres"
            return self.p3.shell(f"psql '{dsn}' -XAtc 'SELECT inet_server_addr()'").out.strip()
        (connect,) = blocks(CLIENTS, "libpq")
        generate, install, checks, _ = blocks(CLIENTS, "HAProxy")
        self.enter(self.p2, generate, folder=SHARED)
        self.on_proxy(install)
        until("the health checks pass", lambda: all(self.p3.shell(check).code == 0 for check in checks))
        until("writers reach p1", lambda: {behind(5000) for _ in range(3)} == {self.p1.address})
        self.assertIn(self.p1.address, self.enter(self.p3, connect)[0].out)

        self.switch_over()
        self.assertIn(self.p2.address, self.enter(self.p3, connect)[0].out)
        until("the health checks fail", lambda: all("503" in self.p3.shell(check).err for check in checks))
        until("writers reach p2", lambda: {behind(5000) for _ in range(3)} == {self.p2.address})
        standbys = {self.p1.address, self.p3.address}
        until("readers reach the standbys", lambda: {behind(5001) for _ in range(4)} == standbys)

    def test_1_health_checks_on_loopback_are_opened(self):
        _, _, (check, _), reload = blocks(CLIENTS, "HAProxy")
        for node in self.cluster:
            node.toml.write_text(set_key(node.toml.read_text(), "serve.listen", '"127.0.0.1:9889"'))
        self.reload_everywhere(reload)
        until("the port is closed", lambda: "connect" in self.p3.shell(check).err)
        self.assertIn("serve.listen", self.p3.shell("sudo pgcm config haproxy").expect(5).err)

        for node in self.cluster:
            self.set_keys(node, CLIENTS, "HAProxy")
        self.reload_everywhere(reload)
        until("the health check passes", lambda: self.p3.shell(check).code == 0)

    def test_2_pgbouncer_follows_a_switchover(self):
        generate, install, (add, show, connect), remove = blocks(CLIENTS, "PgBouncer")
        self.enter(self.p3, generate, folder=SHARED)
        self.on_proxy(install)
        _, shown, connected = self.enter(self.p3, [add, show, connect])
        self.assertEqual([(each["name"], each["route"]) for each in shown.json["poolers"]], [("b1", "p1")])
        self.assertIn(self.p1.address, connected.out)

        self.switch_over()
        self.assertIn(self.p2.address, self.enter(self.p3, [connect])[0].out)
        self.enter(self.p3, remove)
        self.assertEqual(self.enter(self.p3, [show])[0].json["poolers"], [])

    def test_2_site_file_of_pgbouncer_follows_a_switchover(self):
        generate, install, (add, _, connect), remove = blocks(CLIENTS, "PgBouncer")
        (write,) = blocks(CLIENTS, "Your own pgbouncer.ini")
        self.enter(self.p3, ["rm -rf pgbouncer", *generate, "rm pgbouncer/pgcm-*.ini"], folder=SHARED)
        self.p3.machine.put(f"{SHARED}/pgbouncer/pgbouncer.ini", SITE_FILE.format(*(n.address for n in self.cluster)))
        self.enter(self.p3, write, folder=SHARED)
        self.on_proxy(install)
        self.enter(self.p3, [add])
        self.switch_over()
        self.assertIn(self.p2.address, self.enter(self.p3, [connect])[0].out)
        reports = connect.replace("dbname postgres", "dbname reports")
        self.assertIn(self.p3.address, self.enter(self.p3, [reports])[0].out)
        self.enter(self.p3, remove)

    def test_2_virtual_ip_follows_a_switchover(self):
        enable, (connect,) = blocks(CLIENTS, "Virtual IP address")
        self.enter(self.p2, enable)
        self.assertEqual(self.enter(self.p3, [connect])[0].out.split()[2], "f")

        self.switch_over()
        until("the address moves", lambda: [f"{NETWORK}.9/" in node.shell("ip address").out for node in self.cluster]
              == [False, True, False])
        self.assertEqual(self.enter(self.p3, [connect])[0].out.split()[2], "f")

    def test_3_scheduled_switchover_is_shown_and_cancelled(self):
        schedule, cancel = blocks(PLANNED, "Schedule a switchover")
        (show, _), cancel_operation = blocks(PLANNED, "Follow or cancel an operation")
        for ending in (cancel, cancel_operation):
            self.assertRegex(self.at_terminal(self.p3, schedule), "scheduled for .* 02:00")
            self.assertIn("operation_planned", self.alerts())
            self.enter(self.p2, ending)
            self.assertEqual(self.enter(self.p1, [show])[0].json["state"], "cancelled")
            self.assertNotIn("operation_planned", self.alerts())

    def test_4_rolling_restart(self):
        (restart,) = blocks(PLANNED, "Rolling restart")
        follow, _ = blocks(PLANNED, "Follow or cancel an operation")
        before = self.servers()
        self.at_terminal(self.p3, restart)
        self.assertEqual(self.enter(self.p2, follow)[0].json["state"], "done")
        self.assertIsNot(self.wait_healthy(), self.p1)
        self.assertEqual(self.restarted_since(before), ["p1", "p2", "p3"])

    def test_4_minor_release(self):
        (restart,) = blocks(PLANNED, "Minor releases of PostgreSQL")
        before = self.servers()
        self.enter(self.p2, ["cp -p postgres postgres.new && mv postgres.new postgres"], folder=self.cluster.bin_dir)
        until("the alert", lambda: "binary_replaced" in self.alerts())
        self.at_terminal(self.p3, restart)
        self.assertIs(self.wait_healthy(), self.p1)
        self.assertEqual(self.restarted_since(before), ["p2"])

    def test_5_maintenance_with_a_reboot(self):
        pause, resume = blocks(PLANNED, "Take a node out for maintenance")
        (wait,) = blocks(PLANNED, "Reboot a host")
        self.enter(self.p1, pause)
        primary = self.cluster.primary()
        self.assertNotIn(primary, (self.p1, None))

        self.p1.machine.begin_reboot()
        self.p1.machine.boot()
        self.enter(self.p1, wait)
        self.assertTrue(self.cluster.is_well())
        self.assertEqual(self.alerts(), ["maintenance"])
        self.enter(self.p1, resume)
        self.assertIs(self.wait_healthy(), primary)
        self.assertEqual(self.alerts(), [])


if __name__ == "__main__":
    main()
