"""An unrelated PostgreSQL server, prepared as in pgcm-witness(1): its role has no privileges."""
import os
import shutil
import signal
import socket
import tempfile
from pathlib import Path

from cluster import living
from local_cluster import Part
from processes import processes_of, run, signal_all
from waiting import until


class WitnessServer:
    """Has the same faults as etcd.Etcd. `primary` is that of the cluster, whose password and version it gets."""

    def __init__(self, primary, address, netns=None):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-witness-"))
        self.data, self.host, self.port = self.base / "data", address, 5432
        self.programs = Path(os.readlink(f"/proc/{primary.postmaster()}/exe")).parent
        self.verifier = primary.value("SELECT rolpassword FROM pg_authid WHERE rolname = 'pgcm'")
        self.enter = ["nsenter", f"--net=/run/netns/{netns}"] if netns else []
        if os.geteuid() == 0:
            shutil.chown(self.base, "postgres")
            self.enter += ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
        if not netns:
            with socket.create_server((address, 0)) as free:
                self.port = free.getsockname()[1]
        self.conninfo = f"host={address} port={self.port}"
        living.append(self)
        self.start()

    @classmethod
    def beside(cls, cluster):
        """On the network of a DebianCluster, at an address of its own."""
        netns, network = f"{cluster.network}-outside", cluster["p1"].address.rpartition(".")[0]
        run("ip", "-n", netns, "address", "add", f"{network}.101/24", "dev", "br0").expect(0)
        return cls(cluster.primary(), f"{network}.101", netns)

    def _run(self, program, *words, stdin=None):
        return run(*self.enter, "env", "--chdir=/", self.programs / program, *words, stdin=stdin).expect(0)

    def psql(self, text, database="pgcm"):
        return self._run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", self.base, "-p", self.port, database,
                         stdin=text).out

    def start(self):
        """Creates the server if it has no data."""
        is_new = not self.data.exists()
        if is_new:
            self._run("initdb", "-D", self.data, "--no-sync", "--auth-local=peer")
            (self.data / "pg_hba.conf").write_text(
                "local all all peer\nlocal replication all peer\nhost pgcm pgcm all scram-sha-256\n")
        self._run("pg_ctl", "start", "-D", self.data, "-l", self.base / "server.log",
                  "-o", f"-h {self.host} -p {self.port} -k {self.base}")
        if is_new:
            self.psql(f"CREATE ROLE pgcm LOGIN PASSWORD '{self.verifier}'; CREATE DATABASE pgcm;", "postgres")

    def kill(self):
        """By an immediate shutdown, which leaves no shared memory behind."""
        self.thaw()
        if (self.data / "postmaster.pid").exists():
            self._run("pg_ctl", "stop", "-D", self.data, "-m", "immediate")
        until("the witness stops", lambda: not processes_of(self.base))

    def freeze(self):
        signal_all(processes_of(self.base), signal.SIGSTOP)

    def thaw(self):
        signal_all(processes_of(self.base), signal.SIGCONT)

    def lose_data(self):
        self.kill()
        shutil.rmtree(self.data)

    def save(self):
        self._run("pg_basebackup", "-D", self.base / "backup", "-c", "fast", "--no-sync", "-h", self.base,
                  "-p", self.port)

    def restore(self):
        self.lose_data()
        (self.base / "backup").rename(self.data)
        self.start()

    def sync_record(self):
        """Its fields, or none."""
        stored = self.psql("SELECT encode(lo_get(oid), 'escape') FROM pg_largeobject_metadata")
        return next((word.split(",") for word in stored.split() if word.count(",") == 6), [])

    def cut_from(self, node):
        """A node of a DebianCluster, until its "heal"."""
        run("ip", "-n", node.netns, "neighbour", "replace", self.host, "lladdr", "02:00:00:00:de:ad",
            "dev", "eth0", "nud", "permanent").expect(0)

    def show(self):
        print("--- witness", *(self.base / "server.log").read_text(errors="replace").splitlines()[-20:], sep="\n")

    def remove(self):
        if self in living:
            self.kill()
            shutil.rmtree(self.base)
            living.remove(self)


class WitnessVote(Part):
    """cluster.witness votes as "w"."""

    def complete(self, cluster):
        cluster.witness = WitnessServer(cluster["p1"], f"{cluster.subnet}.200")
        cluster.other_servers.append(cluster.witness)
        cluster.pgcm(cluster.healthy(), "witness", "add", "w", cluster.witness.conninfo, seconds=120).expect(0)
