"""Hosts with systemd that clients reach in every way of docs/clients.md, with exactly what pgcm prints."""
import functools

from cluster import set_key
from debian import NETWORK
from driver_clients import FORMATS, STATES
from pgbench import APP
from pooled_hosts import POOLER_ADDRESS, PooledHosts

VIRTUAL_IP = f"{NETWORK}.9"
ROUTES = {"direct": "", "haproxy": f"--via {POOLER_ADDRESS}:5000", "pgbouncer": "--pooler",
          "virtual-ip": f"--via {VIRTUAL_IP}:5432"}


def client_names(routes=ROUTES, states=STATES):
    """Debian 12's asyncpg cannot choose among several hosts."""
    return [f"{driver}/{route}/{state}" for route in routes for driver in FORMATS for state in states
            if (driver, route) != ("asyncpg", "direct")]


def survives_power_off(name):
    """JDBC and asyncpg have no option to notice a dead host. A proxy closes their connection, and a virtual address
    resets it when they send. psycopg 3.1.7 notices, but tries only the first host."""
    driver, route, state = name.split("/")
    if (driver, route) == ("psycopg3", "direct"):
        return False
    if FORMATS[driver] == "libpq" or route in ("haproxy", "pgbouncer"):
        return True
    return route == "virtual-ip" and state != "waiting"


class RoutedHosts(PooledHosts):
    def __init__(self):
        super().__init__()
        self.pgcm_as_root("hba", "add", f"'host all {APP} {NETWORK}.0/24 scram-sha-256'", "--yes")
        self.pooler.put("/etc/haproxy/haproxy.cfg", self.pgcm_as_root("config", "haproxy").out)
        self.pooler.shell("systemctl enable --now haproxy").expect(0)

        for node in self:
            node.toml.write_text(set_key(node.toml.read_text(), "network.virtual_ip", f'"{VIRTUAL_IP}"'))
            node.shell("install -D -m 0644 /usr/share/doc/pgcm/examples/virtual-ip.conf"
                       " /etc/systemd/system/pgcm-watch.service.d/virtual-ip.conf"
                       " && systemctl daemon-reload && systemctl restart pgcm-watch").expect(0)
        self.wait_healthy()

    @functools.cache
    def _dsn(self, form, route):
        return self.pgcm_as_root("dsn", f"--user {APP} --dbname postgres --format {form}", ROUTES[route]).out.strip()

    def dsns(self, names):
        return {name: self._dsn(FORMATS[name.split("/")[0]], name.split("/")[1]) for name in names}

    def has_virtual_ip(self, node):
        return f" {VIRTUAL_IP}/" in node.shell("ip -o address").expect(0).out
