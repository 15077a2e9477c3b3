#!/usr/bin/python3
"""Real drivers on every route of docs/clients.md, on hosts with systemd. tests/bench/clients has the times. Root."""
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import set_key
from driver_clients import DriverClients
from manual import Procedures
from pgbench import APP, APP_PASSWORD
from pooled_hosts import POOLER_ADDRESS
from processes import run
from routed_hosts import VIRTUAL_IP, RoutedHosts, client_names, survives_power_off
from scenario import main
from waiting import until

LONG_QUERY_SECONDS = 600


class OnRoutedHosts(Procedures):
    def make_cluster(self):
        return RoutedHosts()

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3 = self.cluster
        if self.cluster.wait_healthy() is not self.p1:  # the first host of the connection strings
            self.switch_over(self.p1)
            self.cluster.wait_healthy()

    def switch_over(self, target):
        self.cluster.pgcm_as_root("switchover --yes --to", target.name, node=self.p3)

    def clients(self, names):
        return DriverClients(self.cluster, self.cluster.dsns(names))

    def psql(self, dsn, *words, **how):
        return run("nsenter", f"--net=/run/netns/{self.cluster.network}-outside", "psql", "-XAt", dsn, *words,
                   environment={"PGPASSWORD": APP_PASSWORD}, **how)


class Drivers(OnRoutedHosts):
    def test_power_off(self):
        names = client_names()
        with self.clients(names) as clients:
            self.assertEqual(clients.failed(), {})
            self.p1.machine.power_off()
            clients.wake()
            clients.wait_commits(filter(survives_power_off, names), time.monotonic())
        self.p1.machine.boot()
        self.assertEqual(clients.lost(self.cluster.wait_healthy()), set())

    def test_switchover_causes_no_error_behind_pgbouncer(self):
        names = client_names(states=["sending", "idle"])
        with self.clients(names) as clients:
            until("statements are prepared", lambda: all(
                len(clients.commits[name]) > 10 for name in names if name.endswith("sending")))
            self.switch_over(self.p2)
            clients.wake()
            clients.wait_commits(names, time.monotonic())
        self.assertEqual({name: error for name, error in clients.failed().items() if "/pgbouncer/" in name}, {})
        self.assertEqual(clients.lost(self.p2), set())

    def test_restart_of_the_agent_disconnects_nobody(self):
        """HAProxy's clients depend on its taking less than half a second, as docs/clients.md says."""
        names = client_names(["direct", "pgbouncer", "virtual-ip"], ["sending", "waiting"])
        with self.clients(names) as clients:
            self.p1.shell("systemctl restart pgcm-watch").expect(0)
            time.sleep(12)  # longer than the lease
            clients.wait_commits([name for name in names if name.endswith("sending")], time.monotonic())
            self.assertEqual(clients.failed(), {})
        self.p1.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")

    def test_bulk_load_that_waits_for_a_lock_needs_a_longer_timeout(self):
        """The server stops reading, and the kernel counts a closed window as silence."""
        self.p1.sql(f"CREATE TABLE bulk (line text); GRANT ALL ON bulk TO {APP};"
                    "CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql"
                    " AS 'BEGIN PERFORM pg_sleep(8); RETURN NEW; END';"
                    "CREATE TRIGGER stall BEFORE INSERT ON bulk FOR EACH STATEMENT EXECUTE FUNCTION stall()")

        def load(*options):
            dsn = self.cluster.pgcm_as_root("dsn", f"--user {APP} --dbname postgres", *options).out.strip()
            return self.psql(dsn, "-c", "COPY bulk FROM STDIN", stdin=(999 * "x" + "\n") * 30000)
        self.assertIn("connection to server was lost", load().err)
        self.assertEqual(load("--tcp-timeout 1m").expect(0).out.strip(), "COPY 30000")


class Haproxy(OnRoutedHosts):
    def test_runs_without_root_and_starts_with_an_unknown_name(self):
        proxy = self.cluster.pooler
        self.assertIn("haproxy", proxy.shell("ps -o user= -C haproxy").expect(0).out.split())
        text = proxy.read("/etc/haproxy/haproxy.cfg").replace(self.p3.address, "p3.invalid")
        proxy.shell("haproxy -c -f /dev/stdin", stdin=text).expect(0)

    def test_writers_never_reach_a_standby_after_a_start(self):
        self.switch_over(self.p3)
        names = [f"psycopg2/haproxy/sending{number}" for number in range(10)]
        dsn = f"host={POOLER_ADDRESS} port=5000 user={APP} dbname=postgres"  # which would accept a standby
        with DriverClients(self.cluster, dict.fromkeys(names, dsn)) as clients:
            for _ in range(15):
                self.cluster.pooler.shell("systemctl reset-failed haproxy; systemctl restart haproxy").expect(0)
                clients.wait_commits(names, time.monotonic())
        self.assertEqual([text for errors in clients.errors.values() for _, text in errors if "ReadOnly" in text], [])

    def test_lag_does_not_end_the_query_of_a_reader(self):
        readers = f"host={POOLER_ADDRESS} port=5001 user={APP} dbname=postgres"
        until("a reader is served", lambda: self.psql(readers, "-c", "SELECT pg_is_in_recovery()").out == "t\n")
        insert = "INSERT INTO orders SELECT 0, generate_series(1, 400000)"
        script = f"""SELECT 'before';
            \\! psql -h {self.p1.address} -U {APP} -qc '{insert}' postgres
            \\! while psql '{readers}' -c '' 2>/dev/null; do sleep 0.1; done
            SELECT 'after';
            """
        for node in (self.p2, self.p3):
            node.sql("SELECT pg_wal_replay_pause()")
            self.addCleanup(node.sql, "SELECT pg_wal_replay_resume()")
        self.assertEqual(self.psql(readers, stdin=script).expect(0).out.split(), ["before", "after"])


class VirtualIp(OnRoutedHosts):
    def holders(self):
        return [node for node in self.cluster if self.cluster.has_virtual_ip(node)]

    def wait_alert(self, node, text):
        def texts():
            return [each["text"] for each in self.status(node)["alerts"] if each["code"] == "virtual_ip_failed"]
        until(lambda: f"an alert with {text}: {texts()}", lambda: any(text in each for each in texts()))

    def test_host_of_a_stopped_agent_loses_the_address(self):
        until("p1 has it", lambda: self.holders() == [self.p1])
        pid = self.p1.outer_pid(int(self.p1.shell("systemctl show -P MainPID pgcm-watch").expect(0).out))
        os.kill(pid, signal.SIGSTOP)
        try:
            until(lambda: f"another host has it alone: {self.holders()}",
                  lambda: self.holders() in ([self.p2], [self.p3]), 25)
            (new,) = self.holders()
            dsn = self.cluster.dsns(["psql/virtual-ip/sending"]).popitem()[1]
            self.assertEqual(self.psql(dsn, "-c", "SHOW primary_slot_name").expect(0).out.strip(), f"pgcm_{new.name}")
        finally:
            os.kill(pid, signal.SIGCONT)

    def test_server_inherits_no_capability(self):
        self.cluster.pgcm_as_root("restart p2 --yes")
        status = self.p2.shell("cat /proc/$(head -1 /var/lib/postgresql/15/main/postmaster.pid)/status").expect(0).out
        self.assertEqual(re.findall(r"Cap(?:Prm|Eff|Amb):\s+0*(\w+)", status), ["0", "0", "0"])

    def test_standby_that_could_not_take_the_address_is_reported(self):
        drop_in = "/etc/systemd/system/pgcm-watch.service.d/virtual-ip.conf"
        restart = "systemctl daemon-reload && systemctl restart pgcm-watch"
        self.p2.shell(f"systemctl mask pgcm-virtual-ip@.service && mv {drop_in} /root && {restart}").expect(0)
        self.wait_alert(self.p3, "CAP_NET_ADMIN")
        self.p2.shell(f"mv /root/virtual-ip.conf {drop_in} && {restart}").expect(0)

        text = self.p2.toml.read_text()
        for value, alert in (('""', "p2 is not configured with"), ('"192.0.2.9"', "no interface has a subnet")):
            self.p2.toml.write_text(set_key(text, "network.virtual_ip", value))
            self.p2.shell("systemctl reload pgcm-watch").expect(0)
            self.wait_alert(self.p3, alert)
        self.p2.toml.write_text(text)
        self.p2.shell("systemctl reload pgcm-watch").expect(0)

        self.p3.shell(f"ip address add {VIRTUAL_IP}/24 dev eth0").expect(0)
        self.wait_alert(self.p2, "assigned to this host by something else")
        self.p3.shell(f"ip address delete {VIRTUAL_IP}/24 dev eth0").expect(0)

    def test_with_ipv6(self):
        outside, address = ["ip", "-n", f"{self.cluster.network}-outside"], "fd00:77::9"
        run(*outside, "address", "add", "fd00:77::fe/64", "dev", "br0", "nodad").expect(0)
        texts = {node: node.toml.read_text() for node in self.cluster}
        for number, node in enumerate(self.cluster, 1):
            node.shell(f"ip address add fd00:77::{number}/64 dev eth0 nodad").expect(0)
            node.toml.write_text(set_key(texts[node], "network.virtual_ip", f'"{address}"'))
            node.shell("systemctl reload pgcm-watch").expect(0)
        until("the former address expires", lambda: not self.holders())
        self.cluster.wait_healthy()

        def neighbour():
            return run(*outside, "neighbour", "show", address).out
        self.assertIn("pg_hba.conf", self.psql(f"host={address} user={APP} dbname=postgres", "-c", "").err)
        self.assertIn("02:77:00:00:00:01", neighbour())
        self.switch_over(self.p2)
        until("the cache is updated without traffic", lambda: "02:77:00:00:00:02" in neighbour(), 10)
        self.assertNotIn(f"src {address}", self.p2.shell("ip route get fd00:77::fe").expect(0).out)

        for node, text in texts.items():
            node.toml.write_text(text)
            node.shell("systemctl reload pgcm-watch").expect(0)


class VirtualIpInUpgrade(OnRoutedHosts):
    def test_clients_commit_while_the_agents_are_held(self):
        """The standbys are cloned meanwhile, which takes as long as the data is large."""
        self.cluster.install_server(17)
        dsn = self.cluster.dsns(["psql/virtual-ip/sending"]).popitem()[1]
        insert = "INSERT INTO orders VALUES (0, 0) RETURNING current_setting('server_version_num')::int / 10000"
        hold, while_held = self.p1.state / "upgrade.hold", []
        with ThreadPoolExecutor() as pool:
            upgrade = pool.submit(self.cluster.pgcm_as_root, "upgrade --to 17 --yes", node=self.p1)
            while not upgrade.done():
                version = self.psql(dsn, "-qc", insert).out.strip()
                while_held += [version] * hold.exists()
                time.sleep(0.1)
            upgrade.result()
        self.assertIn("17", while_held)


class LongQuery(OnRoutedHosts):
    def test_ten_minutes_on_a_healthy_server(self):
        names = client_names(states=["waiting", "idle"])
        with self.clients(names) as clients:
            waiting = {name for name in names if name.endswith("waiting")}
            until(lambda: f"the queries end: {clients.failed()}", lambda: clients.slept == waiting or clients.failed(),
                  LONG_QUERY_SECONDS + 60)
            clients.wake()
            clients.wait_commits(names, time.monotonic())
        self.assertEqual(clients.failed(), {})


if __name__ == "__main__":
    main(seconds=840 + LONG_QUERY_SECONDS)
