"""A site that runs Debian's Patroni: data nodes, a three-member etcd, and HAProxy as in Patroni's own example."""
import csv
import json
import re

from debian import NETWORK, DebianCluster
from pgbench import APP, Pgbench, create_application
from systemd_host import Host
from waiting import until

BALANCER = f"{NETWORK}.50"
UNIT, PATRONI_YML = "patroni@15-main", "/etc/patroni/15-main.yml"
REPLICATION_PASSWORD = "rep-pass"  # that of Debian's template

ETCD = """ETCD_NAME={name}
ETCD_DATA_DIR=/var/lib/etcd/site
ETCD_LISTEN_PEER_URLS=http://{address}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{address}:2380
ETCD_LISTEN_CLIENT_URLS=http://{address}:2379
ETCD_ADVERTISE_CLIENT_URLS=http://{address}:2379
ETCD_INITIAL_CLUSTER={members}
"""

STANDBYS = """
listen standbys
    bind *:5001
    option httpchk GET /replica
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
"""


class PatroniHosts(DebianCluster):
    """`settings` are set in the running cluster, so they are not in bootstrap.dcs. `tags` are by node."""

    def __init__(self, nodes, settings, tags=None):
        self.balancer = None
        super().__init__(nodes=nodes, bare=True)
        self.balancer = Host("lb", BALANCER, self.network, self.dir / "lb", self.mounts)
        self.balancer.boot()
        self._start_etcd([self["p1"].machine, self["p2"].machine, self.balancer])

        first, *others = self
        self._start_patroni(first, {})
        until("Patroni has a leader", lambda: self.members().get(first.name) == "Leader", 120)
        self._psql(first, "CREATE ROLE root SUPERUSER LOGIN")
        create_application(first)
        for node in others:
            self._start_patroni(node, (tags or {}).get(node.name, {}))
        self.patronictl("edit-config --force " + " ".join(f"--set {key}={value}" for key, value in settings.items()))
        self._start_haproxy()
        self.wait_patroni(first, settings.get("synchronous_mode") == "true")

    def _start_etcd(self, hosts):
        members = ",".join(f"{host.name}=http://{host.address}:2380" for host in hosts)
        self.etcd = [f"{host.address}:2379" for host in hosts]
        for host in hosts:
            host.put("/etc/default/etcd", ETCD.format(name=host.name, address=host.address, members=members))
            host.shell("systemctl enable --now --no-block etcd").expect(0)
        health = f"etcdctl --endpoints {','.join(self.etcd)} endpoint health"
        until("etcd is healthy", lambda: self.balancer.shell(health).code == 0)

    def _start_patroni(self, node, tags):
        node.machine.put("/etc/patroni/dcs.yml", f"etcd3:\n  hosts: {','.join(self.etcd)}\n")
        node.shell(f"pg_createconfig_patroni --hostip={node.address} --network={NETWORK}.0/24 15 main").expect(0)
        # As the template's comment says, to admit clients and pg_rewind.
        node.shell(rf"sed -i 's/^#\(      - host    all  \)/\1/' {PATRONI_YML}").expect(0)
        node.shell(f"cat >>{PATRONI_YML}", stdin=f"tags: {json.dumps(tags)}\n").expect(0)
        node.shell(f"systemctl enable --now {UNIT}").expect(0)

    def _start_haproxy(self):
        example = self.balancer.read("/usr/share/doc/patroni/examples/haproxy.cfg")
        servers = "".join(f"    server {node.name} {node.address}:5432 maxconn 100 check port 8008\n" for node in self)
        text = re.sub(r"^ *server .*\n", "", example, flags=re.M) + servers + STANDBYS + servers
        self.balancer.put("/etc/haproxy/haproxy.cfg", text)
        self.balancer.shell("systemctl start haproxy").expect(0)

    def patronictl(self, words):
        return self["p1"].shell(f"patronictl -c {PATRONI_YML} {words}").expect(0).out

    def members(self):
        """Patroni's role for each member that runs."""
        rows = json.loads(self.patronictl("list --format json"))
        return {row["Member"]: row["Role"] for row in rows if row["State"] == "running"}

    def wait_patroni(self, primary, synchronous):
        def complete():
            roles = self.members()
            has_all = len(roles) == len(self.nodes) and roles[primary.name] == "Leader"
            return has_all and ("Sync Standby" in roles.values()) == synchronous
        until(lambda: f"Patroni runs all nodes: {self.members()}", complete, 120)
        self.wait_routed(primary)

    def haproxy(self):
        """HAProxy's statistics, by listener and node."""
        text = self.balancer.shell("curl -sS 'http://127.0.0.1:7000/;csv'").expect(0).out
        rows = csv.DictReader(text.removeprefix("# ").splitlines())
        return {(row["pxname"], row["svname"]): row for row in rows if row["svname"] in self.nodes}

    def wait_routed(self, primary):
        """Until HAProxy sends writers to the primary and readers to the others, and has no failed check pending."""
        def states():
            return {key: row["status"] for key, row in self.haproxy().items()}
        wanted = {(listener, node.name): "UP" if (node is primary) == (listener == "batman") else "DOWN"
                  for listener in ("batman", "standbys") for node in self}
        until(lambda: f"HAProxy routes to {primary.name}: {states()}", lambda: states() == wanted)

    def times_marked_down(self):
        return {key: row["chkdown"] for key, row in self.haproxy().items()}

    def pgbench(self):
        return Pgbench(self, f"host={BALANCER} port=5000 user={APP} dbname=postgres", clients=10, rate=100,
                       enter=["ip", "netns", "exec", f"{self.network}-outside"])

    def remove(self):
        if self.balancer is not None:
            self.balancer.power_off()
        super().remove()
