#!/usr/bin/python3
"""The examples pgbouncer, address and floating-ip, run by real agents. The address needs root."""
import http.server
import json
import os
import shutil
import subprocess
import threading

import psycopg2

from cluster import PGCM, SOURCE
from processes import processes_of, run
from scenario import Scenario, main
from waiting import PATIENCE, Session, until

HOOKS = SOURCE / "examples" / "hooks"


class Hooked(Scenario):
    def install(self, *hook):
        """Returns the primary."""
        words = ["env", f"PGCM={PGCM}", f"PGCM_CONFIG={self.cluster.dir}/{{node}}/pgcm.toml", *map(str, hook)]
        primary = self.cluster.settle(hooks__on_event=json.dumps(words))
        run(*primary.in_network(*(word.replace("{node}", primary.name) for word in words))).expect(0)
        return primary

    def change_primaries(self, first, check):
        """A switchover, a restart, a lost host and its return; calls check(primary) after each."""
        check(first)
        self.cluster.pgcm(first, "switchover", "--yes").expect(0)
        second = self.cluster.healthy()
        check(second)
        self.cluster.pgcm(first, "restart", second.name, "--yes").expect(0)
        second = self.cluster.healthy()
        check(second)
        third = self.host_dies(second)
        self.cluster.start_agents(second)
        self.assertIs(self.cluster.healthy(), third)
        check(third)
        for node in self.cluster:
            self.assertNotIn("hook_failed", node.log(everything=True))


class PgBouncer(Hooked):
    options = {"nodes": 2, "sync": False, "toml": {"hooks.timeout": '"30s"'}}

    def start_pgbouncer(self, folder):
        folder.mkdir()
        shutil.chown(folder, self.cluster.owner)
        (folder / "primary.ini").write_text("[databases]\n")
        (folder / "users").write_text('"postgres" ""\n"client" "secret"\n')
        (folder / "pgbouncer.ini").write_text(
            f"[pgbouncer]\nlisten_port = 6432\nunix_socket_dir = {folder}\nauth_type = trust\n"
            f"auth_file = {folder}/users\nadmin_users = postgres\nlogfile = {folder}/pgbouncer.log\n"
            f"server_login_retry = 1\n%include {folder}/primary.ini\n")
        user = ["--user", self.cluster.owner] if os.geteuid() == 0 else []
        program = shutil.which("pgbouncer", path="/usr/sbin:/usr/bin")
        bouncer = subprocess.Popen([program, "--quiet", *user, folder / "pgbouncer.ini"], stdin=subprocess.DEVNULL)
        self.addCleanup(bouncer.wait, PATIENCE)
        self.addCleanup(bouncer.kill)
        until("PgBouncer listens", (folder / ".s.PGSQL.6432").exists)

    def test_clients_follow_the_primary(self):
        folder = self.cluster.base / "pgbouncer"
        self.start_pgbouncer(folder)
        first = self.install(HOOKS / "pgbouncer", folder / "primary.ini",
                             f"host={folder} port=6432 dbname=pgbouncer user=postgres")
        first.sql("CREATE ROLE client LOGIN PASSWORD 'secret'")
        first.sql('CREATE DATABASE "the shop"')
        dsn = {"host": str(folder), "port": 6432, "user": "client", "dbname": "the shop"}

        def port_of_server():
            try:
                with Session(dsn) as session:
                    return session.run("SELECT inet_server_port()")[0][0]
            except (psycopg2.Error, TimeoutError):
                return None

        def check(primary):
            until("the hooks end", lambda: not any(str(HOOKS) in line for line in processes_of(folder).values()))
            until(f"clients reach {primary.name}", lambda: port_of_server() == primary.port)

        self.change_primaries(first, check)

        # A host that hangs closes no connection.
        old = self.cluster.primary()
        with Session(dsn) as client:
            client.run("BEGIN")
            old.freeze_host()
            self.addCleanup(old.thaw_host)
            self.assertRaises(psycopg2.Error, client.run, "SELECT 1", PATIENCE)
        check(self.cluster.wait_primary(old))


class Address(Hooked):
    options = {**PgBouncer.options, "partitionable": True}
    address = "10.77.0.200"

    def test_only_the_primary_has_the_address(self):
        outside = self.cluster["p1"].netns.rpartition("-")[0] + "-outside"

        def ip(namespace, *words):
            return run("ip", "-json", "-netns", namespace, *words).expect(0).json

        def holders():
            return [node.name for node in self.cluster if any(ip(node.netns, "address", "show", "to", self.address))]

        def check(primary):
            until(lambda: f"the address on {primary.name}: {holders()}", lambda: holders() == [primary.name])
            if not ip(outside, "neighbour", "show", self.address):  # later, only gratuitous ARP updates the cache
                run("ip", "netns", "exec", outside, "bash", "-c", f"echo >/dev/udp/{self.address}/9").expect(0)
            mac = ip(primary.netns, "link", "show", "eth0")[0]["address"]
            until("the client's cache", lambda: ip(outside, "neighbour", "show", self.address)[0].get("lladdr") == mac)

        self.change_primaries(self.install(HOOKS / "address", f"{self.address}/24", "eth0"), check)


class CloudApi(http.server.BaseHTTPRequestHandler):
    """Has the floating IP address 7. It refuses every second assignment, as while another one is running."""
    holder, assignments = None, 0

    def answer(self, status, path):
        is_valid = self.path == path and self.headers["Authorization"] == "Bearer of-the-site"
        self.send_response(status if is_valid else 404)
        self.end_headers()
        return is_valid and status < 400

    def do_GET(self):
        if self.answer(200, "/floating_ips/7"):
            self.wfile.write(json.dumps({"floating_ip": {"server": CloudApi.holder}}).encode())

    def do_POST(self):
        server = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["server"]
        CloudApi.assignments += 1
        if self.answer(423 if CloudApi.assignments % 2 else 201, "/floating_ips/7/actions/assign"):
            CloudApi.holder = server

    def log_message(self, *_):
        pass


class FloatingIp(Hooked):
    options = PgBouncer.options

    def test_the_cloud_assigns_it_to_the_primary(self):
        api = http.server.ThreadingHTTPServer(("127.0.0.1", 0), CloudApi)
        threading.Thread(target=api.serve_forever, daemon=True).start()
        self.addCleanup(api.server_close)
        self.addCleanup(api.shutdown)
        token = self.cluster.base / "token"
        token.write_text("of-the-site\n")

        first = self.install(f"HCLOUD_ENDPOINT=http://127.0.0.1:{api.server_port}", "no_proxy=127.0.0.1", "sh", "-c",
                             f"exec {HOOKS}/floating-ip {token} 7 $(echo $0 | tr -d p)", "{node}")
        self.change_primaries(
            first, lambda primary: until("the address moves", lambda: f"p{CloudApi.holder}" == primary.name))


if __name__ == "__main__":
    main()
