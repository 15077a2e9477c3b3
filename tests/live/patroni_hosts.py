"""A site that runs Debian's Patroni: data nodes, a three-member etcd, and HAProxy as in Patroni's own example."""
import csv
import json
import re
import subprocess

from debian import NETWORK, VERSION, DebianCluster
from host_image import SOURCE
from pgbench import APP, Pgbench, create_application
from processes import run
from servers import debian_packages
from systemd_host import Host
from waiting import until

BALANCER = f"{NETWORK}.50"
UNIT, PATRONI_YML = f"patroni@{VERSION}-main", f"/etc/patroni/{VERSION}-main.yml"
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
    check, api = "check port 8008", "http"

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
        node.shell(f"pg_createconfig_patroni --hostip={node.address} --network={NETWORK}.0/24 {VERSION} main").expect(0)
        # As the template's comment says, to admit clients and pg_rewind.
        node.shell(rf"sed -i 's/^#\(      - host    all  \)/\1/' {PATRONI_YML}").expect(0)
        node.shell(f"cat >>{PATRONI_YML}", stdin=f"tags: {json.dumps(tags)}\n").expect(0)
        self._customize(node)
        node.shell(f"systemctl enable --now {UNIT}").expect(0)

    def _customize(self, node):
        """Before its Patroni starts."""

    def _start_haproxy(self):
        example = self.balancer.read("/usr/share/doc/patroni/examples/haproxy.cfg")
        servers = "".join(f"    server {node.name} {node.address}:5432 maxconn 100 {self.check}\n" for node in self)
        text = re.sub(r"^ *server .*\n", "", example, flags=re.M) + servers + STANDBYS + servers
        self.balancer.put("/etc/haproxy/haproxy.cfg", text)
        self.balancer.shell("systemctl start haproxy").expect(0)

    def patronictl(self, words):
        return self["p1"].shell(f"patronictl -c {PATRONI_YML} {words}").expect(0).out

    def members(self):
        """Patroni's role for each member that runs."""
        rows = json.loads(self.patronictl("list --format json"))
        return {row["Member"]: row["Role"] for row in rows if row["State"] in ("running", "streaming")}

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


def package_of_debian_13(name):
    folder = debian_packages("trixie", ("patroni", "check-patroni", "python3-nagiosplugin"),
                             SOURCE / "build/servers", "patroni")
    file, = folder.glob(f"{name}_*.deb")
    return file


# What public configurations have, and Debian's template has not.
CUSTOMIZE = """
import sys, yaml
path, address, name = sys.argv[1:]
settings = yaml.safe_load(open(path))
settings["etcd3"] = {"host": address + ":2379"}
settings["restapi"].update(certfile=f"/etc/patroni/{name}.pem", keyfile=f"/etc/patroni/{name}.pem")
settings["tags"] = {"dc": "dc-" + name}
settings["postgresql"]["authentication"]["superuser"]["password"] = "to copy logical slots"
settings["restapi"]["listen"] = "0.0.0.0:8008"
settings["ctl"] = {"insecure": True, "cacert": f"/etc/patroni/{name}.pem"}  # the hosts have no CA bundle
settings["postgresql"]["parameters"]["unix_socket_directories"] = ".,/var/run/postgresql"
dcs = settings["bootstrap"]["dcs"]
dcs["loop_wait"] = 2
dcs["postgresql"]["parameters"] = {"max_wal_senders": 5, "max_replication_slots": 6, "wal_level": "logical"}
dcs["slots"] = {"barman": {"type": "physical"},
                "feed": {"type": "logical", "database": "postgres", "plugin": "test_decoding"}}
yaml.safe_dump(settings, open(path, "w"))
"""


class SiteHosts(PatroniHosts):
    """Debian 13's Patroni 4. Each node names only its own member of etcd, and has a certificate of its own name."""
    check, api = "check port 8008 check-ssl verify none", "https"

    @staticmethod
    def _psql(node, text):
        """Debian's psql would take the socket directory "." for a host name."""
        run(*node.in_network("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "/var/run/postgresql", "-f", "-"),
            stdin=text).expect(0)

    def _customize(self, node):
        certificate = f"/etc/patroni/{node.name}.pem"
        with open(package_of_debian_13("patroni"), "rb") as package:
            subprocess.run([*node.machine.enter, "sh", "-ec", "rm -r /usr/lib/python3/dist-packages/patroni*; "
                            "cat >/tmp/patroni.deb; dpkg-deb --fsys-tarfile /tmp/patroni.deb | tar -x -C / ./usr/bin "
                            "./usr/lib/python3"], stdin=package, check=True, timeout=60)
        node.shell(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={node.name} -keyout {certificate} "
                   f"-out {certificate} && chown postgres {certificate}").expect(0)
        node.shell(f"python3 - {PATRONI_YML} {node.address} {node.name}", stdin=CUSTOMIZE).expect(0)
