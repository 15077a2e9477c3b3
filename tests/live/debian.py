"""Clusters as people have them: servers made by Debian's pg_createcluster, with its paths and names, the same on every host;
standbys made by plain `pg_basebackup -R`, which stream as "15/main", all of them, as a role of their own and without slots.

The face is Cluster's: `class X(Crash): options = {"debian": True}` runs the tests of a Scenario on such a cluster. Each node
runs on a host of systemd_host.py, where its own name leads to 127.0.1.1, and has pgcm's package. Needs root.
"""
import ctypes
import os
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from cluster import LEASE_TIMING, PGCM, SERVER, SOURCE, TIMING, Cluster, Node, living, set_key
from host_image import BUILD, RELEASE, package
from processes import Output, arguments_of, run, signal_all
from systemd_host import Host, inner_pid

VERSION = (re.search(r"\d+", subprocess.check_output([f"{SERVER}/postgres", "--version"], text=True))[0]
           if SERVER else RELEASE.postgres)
OTHER_SERVER = SERVER and not SERVER.startswith(f"/usr/lib/postgresql/{RELEASE.postgres}/")  # than that of the image
MAIN = f"{VERSION}/main"
NETWORK = "10.77.0"
ROLES = (SOURCE / "examples/least-privilege.sql").read_text()

# What an owner changed, in Debian's conf.d; `sets` are added.
SETTINGS = {"listen_addresses": "*", "wal_log_hints": "on", "wal_keep_size": "64MB", "shared_buffers": "16MB"}

TOML = """[cluster]
name = "ours"
dbname = "pgcm"
{nodes}
[postgres]
data_dir = "/var/lib/postgresql/{main}"
bin_dir = "/usr/lib/postgresql/{version}/bin"
config_file = "/etc/postgresql/{main}/postgresql.conf"
replication_conninfo = "user=standby"

[serve]
listen = "127.0.0.1:9889"
"""


class DebianNode(Node):
    """Its paths are the host's own, as this system reaches them."""

    def __init__(self, name, number, cluster):
        self.address = f"{NETWORK}.{number}"
        space = f"{cluster.network}-{name}"
        super().__init__(name, {"port": 5432, "socket": "", "http": "127.0.0.1:9889", "netns": space, "host": self.address}, cluster)
        self.machine = Host(name, self.address, cluster.network, self.dir, cluster.mounts, cluster.overlays, cluster.loop_disks)
        root = self.machine.root
        self.root, self.socket = root, str(root / "run/postgresql")
        self.data, self.conf = root / "var/lib/postgresql" / MAIN, root / "etc/postgresql" / MAIN
        self.server_log = root / f"var/log/postgresql/postgresql-{VERSION}-main.log"
        self.toml, self.state = root / "etc/pgcm/pgcm.toml", root / "var/lib/pgcm"

    def first_boot(self):
        self.machine.boot()
        self.postgres_uid = int(self.shell("id -u postgres").expect(0).out)
        if OTHER_SERVER:  # the only one that this host has
            self.shell(f"rm -r /usr/lib/postgresql/* && mkdir /usr/lib/postgresql/{VERSION} && "
                       f"ln -s {SERVER} /usr/lib/postgresql/{VERSION}/bin").expect(0)

    def log(self, everything=False):
        """Of the agent that the test has started itself, or else of the service."""
        if self.agent_log.exists():
            return super().log(everything)
        return self.machine.journal("--unit=pgcm-watch", "--output=cat")

    def kill_service_and_server(self):
        """They stay down until the service is started."""
        signal_all(self.processes(), signal.SIGKILL)
        self.shell("systemctl stop pgcm-watch").expect(0)

    @property
    def superuser(self):
        """By peer authentication, as Debian has it."""
        return {**super().superuser, "user": "root"}

    def shell(self, text, **how):
        """A person's line, as root on the host."""
        return self.machine.shell(text, "/", **how)

    def in_network(self, *command):
        """As the user postgres."""
        return [*self.machine.enter, "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "env",
                "HOME=/var/lib/postgresql", *map(str, command)]

    def pgcm(self, program, *words):
        """As the package installs it, with the configuration where it looks by itself."""
        return self.in_network("/usr/bin/pgcm" if program == PGCM else program, *words)

    def launch(self, command, **how):
        """A child of this process in the host's own processes: nsenter would stand between, and pass no signals on."""
        libc, flag = ctypes.CDLL(None, use_errno=True), 0x20000000  # CLONE_NEWPID, which counts for children only
        command = [word for word in command if word != "--pid"]
        with open(f"/proc/{self.machine.pid}/ns/pid") as there, open("/proc/self/ns/pid") as here:
            assert libc.setns(there.fileno(), flag) == 0, os.strerror(ctypes.get_errno())
            try:
                return subprocess.Popen(command, **how)
            finally:
                assert libc.setns(here.fileno(), flag) == 0, os.strerror(ctypes.get_errno())

    def processes(self):
        """Those of the user postgres on the host."""
        found = {}
        for pid, line in arguments_of():
            try:
                on_host = os.path.samefile(f"/proc/{pid}/ns/pid", f"/proc/{self.machine.pid}/ns/pid")
                if line and on_host and os.stat(f"/proc/{pid}").st_uid == self.postgres_uid:
                    found[pid] = line
            except OSError:
                continue  # it has ended meanwhile
        return found

    def outer_pid(self, pid):
        for outer in self.processes():
            try:
                if inner_pid(outer) == pid:
                    return outer
            except OSError:
                continue
        raise ProcessLookupError(f"no process {pid} on {self.name}")


class DebianCluster(Cluster):
    """`bare` hosts have PostgreSQL and pgcm installed, and no server. `adopted=False` leaves out all that is pgcm's: its role, files and program.
    All hosts share /srv, and with `checkout` each has a copy of the source tree. `sets_of` has settings that one host alone has: {name: {key: value}}.
    primary_conninfo names a `passfile`, or has the password itself, as pg_basebackup -R writes it for who was asked for it."""

    def __init__(self, nodes=3, sync=True, toml=None, sets=None, lease=False, adopted=True, checkout=False, sets_of=None,
                 passfile=False, partitionable=True, bare=False, mounts=(), loop_disks=False):
        self.loop_disks, self.power_cuts = loop_disks, 0
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-live-"))
        self.base.chmod(0o755)
        self.dir, self.network = self.base / "cluster", f"pgcm{secrets.token_hex(2)}"
        self.nodes, self.witnesses, self.lease = {}, {}, lease
        (self.base / "shared").mkdir()
        self.mounts = [f"--bind={self.base}/shared:/srv", *mounts]
        self.overlays = [SOURCE] if checkout else []
        if OTHER_SERVER:
            # A server of servers.py has its libraries beside it.
            unpacked = SERVER.partition("/usr/lib/postgresql/")[0] or SERVER
            self.mounts.append(f"--bind-ro={unpacked.removesuffix('/bin')}")
        self.passfile = passfile
        self.owner, self.bin_dir, self.settings, self.agents = "postgres", f"/usr/lib/postgresql/{VERSION}/bin", {}, (PGCM, {})
        self.password = {role: secrets.token_hex(8) for role in ("standby", "pgcm", "replicator")}
        living.append(self)
        outside = f"{self.network}-outside"
        run("ip", "netns", "add", outside).expect(0)
        for words in (["link", "set", "lo", "up"], ["link", "add", "br0", "address", "02:77:00:00:00:fe", "type", "bridge"],
                      ["address", "add", f"{NETWORK}.254/24", "dev", "br0"], ["link", "set", "br0", "up"]):
            run("ip", "-n", outside, *words).expect(0)
        for number in range(1, nodes + 1):
            name = f"p{number}"
            (self.dir / name).mkdir(parents=True)
            self.nodes[name] = DebianNode(name, number, self)
        for node in self:
            node.first_boot()
            others = "".join(f"{other.address} {other.name}\n" for other in self if other is not node)
            node.machine.put("/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {node.name}\n{others}")
        if bare:
            self.install_pgcm()
            return
        first, *rest = self
        self._make_primary(first, {**SETTINGS, **(sets or {})})
        for node in rest:
            self._make_standby(node, first)
        for node in self:
            if own := (sets_of or {}).get(node.name):
                self.put_settings(node, "this-host", own)
                self.stop_server(node) if node is first else None
            if own or node is not first:
                self.start_server(node)
        if adopted:
            self._adopt(first, {**(LEASE_TIMING if lease else TIMING), **(toml or {})}, sync)
        self.first_toml = {node.name: node.toml.read_text() for node in self if adopted}

    def _make_primary(self, node, sets):
        node.shell(f"pg_createcluster {MAIN.replace('/', ' ')}").expect(0)
        self.put_settings(node, "all-hosts", sets)
        node.shell(f"echo 'host replication standby {NETWORK}.0/24 scram-sha-256' >>/etc/postgresql/{MAIN}/pg_hba.conf").expect(0)
        self.start_server(node)
        self._psql(node, f"""SET password_encryption = 'scram-sha-256';  -- the default only since 14
                             CREATE ROLE root SUPERUSER LOGIN;
                             CREATE ROLE standby REPLICATION LOGIN PASSWORD '{self.password["standby"]}'""")

    def install_pgcm(self):
        for node in self:
            node.machine.install(package())
            if Path(PGCM).resolve() != (BUILD / "pgcm").resolve():
                shutil.copy(PGCM, node.root / "usr/bin/pgcm")

    def init_and_join(self, options=""):
        """On bare hosts: README's two commands, then access for the tests' own sessions and clients."""
        first, *others = self
        line = first.shell(f"sudo pgcm init --yes {options}").expect(0).out
        self._psql(first, "CREATE ROLE root SUPERUSER LOGIN")
        for node in others:
            node.shell(line, seconds=180).expect(0)
        for node in self:
            node.shell(f"echo 'host postgres client {NETWORK}.254/32 scram-sha-256' >>/etc/postgresql/{MAIN}/pg_hba.conf").expect(0)
            node.sql("SELECT pg_reload_conf()")
        return self.healthy()

    def sync_disks(self):
        """For the files that the test itself has written."""
        for node in self:
            node.machine.sync()

    def cut_power(self):
        """Of all hosts at once. Every second one gets its journals flushed, and the others at the next cut."""
        assert self.loop_disks
        for node in self:
            node.machine.freeze()
        self.power_cuts += 1
        for number, node in enumerate(self, self.power_cuts):
            node.machine.power_off(flushes_journal=number % 2 == 0)

    def put_settings(self, node, name, sets):
        """As a file of conf.d; nothing reads it yet."""
        text = "".join(f"{key} = '{value}'\n" for key, value in sets.items())
        node.machine.put(f"/etc/postgresql/{MAIN}/conf.d/{name}.conf", text)

    def _make_standby(self, node, primary):
        """With the files of the primary's host, copied."""
        files = primary.shell("tar -C /etc/postgresql -c . | base64").expect(0).out
        node.shell("base64 -d | tar -C /etc/postgresql -x", stdin=files).expect(0)
        if self.passfile:
            self._put_passwords(node)
        secret = [] if self.passfile else ["env", f"PGPASSWORD={self.password['standby']}"]
        run(*node.in_network(*secret, f"{self.bin_dir}/pg_basebackup", "-R", "-c", "fast",
                             "-h", primary.name, "-U", "standby", "-D", f"/var/lib/postgresql/{MAIN}")).expect(0)

    def _psql(self, node, text):
        run(*node.in_network("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-f", "-"), stdin=text).expect(0)

    def _adopt(self, primary, toml, sync):
        """What README has a person do, without the agents."""
        self._psql(primary, ROLES + "SET password_encryption = 'scram-sha-256';\n" + "".join(
            f"ALTER ROLE {role} PASSWORD '{self.password[role]}';\n" for role in ("pgcm", "replicator")))
        nodes = "".join(f'\n[[node]]\nname = "{node.name}"\nconninfo = "host={node.name} user=pgcm connect_timeout=2"\n'
                        'local_conninfo = "host=/run/postgresql"\n' for node in self)
        text = TOML.format(nodes=nodes, main=MAIN, version=VERSION)
        keys = {"failover.quorum": '"majority"' if self.lease else '"any"', **toml}
        if self.lease:  # the playground's, the shortest that are legal
            keys = {"timing.scan_period": '"250ms"', "timing.probe_timeout": '"250ms"', "timing.failover_after": '"0s"',
                    "lease.ttl": '"2s"', "lease.fence_margin": '"500ms"', **keys}
        if not sync:
            keys = {"sync.mode": '"off"', **keys}
        for key, raw in keys.items():
            text = set_key(text, key, raw)
        self.install_pgcm()
        for node in self:
            node.machine.put("/etc/pgcm/pgcm.toml", text)
            self.allow_pgcm(node)

    def allow_pgcm(self, node):
        """The lines of pg_hba.conf that the script's head shows, above all others, and the passwords."""
        lines = "".join(re.findall(r"^--   ((?:local|host) .*\n)", ROLES, re.M)).replace("10.0.0.0", f"{NETWORK}.0")
        path = f"/etc/postgresql/{MAIN}/pg_hba.conf"
        node.shell(f"cat - {path} >{path}.new && cat {path}.new >{path} && rm {path}.new", stdin=lines).expect(0)
        self._put_passwords(node)
        node.sql("SELECT pg_reload_conf()")

    def _put_passwords(self, node):
        passwords = "".join(f"*:*:*:{role}:{password}\n" for role, password in self.password.items())
        node.shell("install -m 0600 -o postgres /dev/stdin /var/lib/postgresql/.pgpass", stdin=passwords).expect(0)

    @property
    def version(self):
        return int(VERSION)

    def start_server(self, node):
        self._control(node, "start").expect(0)

    def stop_server(self, node):
        self._control(node, "stop").expect(0)

    def _control(self, node, verb):
        return node.shell(f"pg_ctlcluster --skip-systemctl-redirect {MAIN.replace('/', ' ')} {verb}")

    def streaming(self, primary):
        """By address: Debian's standbys have one name for all."""
        rows = primary.sql("SELECT host(client_addr) FROM pg_stat_replication WHERE state = 'streaming'")
        names = {node.address: node.name for node in self}
        return sorted(names[address] for address, in rows)

    def playground(self, verb, *words):
        """Of its verbs those about the network: cut A [B...] [--one-way], heal."""
        address = {**{node.name: (node.address, "eth0") for node in self}, "outside": (f"{NETWORK}.254", "br0")}
        names = [word for word in words if word != "--one-way"]
        if verb == "heal":
            for name, (_, device) in address.items():
                run("ip", "-n", f"{self.network}-{name}", "neighbour", "flush", "nud", "permanent", "dev", device)
            return Output([verb], 0, "", "")
        assert verb == "cut", verb
        others = names[1:] or [name for name in address if name != names[0]]
        ways = [(names[0], other) for other in others]
        for one, other in ways + [(other, one) for one, other in ways] * ("--one-way" not in words):
            run("ip", "-n", f"{self.network}-{one}", "neighbour", "replace", address[other][0], "lladdr", "02:00:00:00:de:ad",
                "dev", address[one][1], "nud", "permanent").expect(0)
        return Output([verb], 0, "", "")

    def save_journals(self):
        for node in self:
            (node.dir / "systemd.log").write_text(node.machine.journal("--output=short-iso-precise"))

    def show(self):
        self.save_journals()
        super().show()

    def remove(self):
        """With its last process, nothing is left of a host."""
        if self not in living:
            return
        for node in self:
            if node.agent is not None:
                node.agent.kill()
                node.agent.wait()
            node.machine.remove()
        spaces = [path.name for path in Path("/run/netns").glob(f"{self.network}-*")]
        for space in spaces:
            run("ip", "netns", "delete", space).expect(0)
        shutil.rmtree(self.base)
        living.remove(self)
