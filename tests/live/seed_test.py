#!/usr/bin/python3
"""The config.ini of pgClusterMonitor's example, imported as it stands: two containers with the same paths on one host.

Needs root. Containers are mount and process namespaces; a stand-in for docker runs programs in them.
"""
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import psycopg2

from cluster import PGCM, SOURCE
from kept_logs import KeepsLogs
from processes import processes_of, run
from scenario import main
from waiting import PATIENCE, Session, until

BIN = "/usr/lib/postgresql/15/bin"
DATA = "/var/lib/postgresql/data/pgdata"

CONTAINER = r"""
set -e
read -r pid rest </proc/self/stat
mount -t proc proc /proc
for folder in /var/lib/postgresql /run/postgresql; do
    mount -t tmpfs tmpfs "$folder"
    chown postgres: "$folder"
done
mkdir /var/lib/postgresql/data
mount --bind "$0" /var/lib/postgresql/data
mount --bind "$1" /sys/class/net
echo "$pid"
exec python3 -c 'import signal, sys
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
sys.stdin.read()'
"""

DOCKER = """#!/usr/bin/python3
import os, sys
words, environment = sys.argv[2:], {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
interactive = False
while words[0].startswith("-"):
    option = words.pop(0)
    interactive = interactive or option == "-i"
    if option == "-e":
        environment[words[0]] = os.environ[words.pop(0)]
name = words.pop(0)
try:
    pid = open(f"PLACE/{name}.pid").read()
except FileNotFoundError:
    sys.exit(f"Error response from daemon: No such container: {name}")
if not interactive:
    os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
os.execve("/usr/bin/nsenter", ["nsenter", "--target", pid, "--mount", "--pid", "env", "-C", "/", *words], environment)
"""


def free_port():
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        return taken.getsockname()[1]


class Container:
    def __init__(self, base, name):
        self.base, self.name, self.port, self.http = base, name, free_port(), free_port()
        self.pid_file, self.toml, self.log = base / f"{name}.pid", base / f"{name}.toml", base / f"{name}.log"
        self.data = base / name
        self.data.mkdir()
        shutil.chown(self.data, "postgres", "postgres")
        self.process = self.agent = None

    def start(self):
        words = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--propagation", "private", "sh", "-c", CONTAINER,
                 self.data, self.base / "net"]
        self.process = subprocess.Popen([str(word) for word in words], text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)
        self.pid_file.write_text(self.process.stdout.readline().strip())

    def kill(self):
        """With all that runs in it, as docker kill does."""
        os.kill(int(self.pid_file.read_text()), signal.SIGKILL)
        self.pid_file.unlink()
        self.process.wait(PATIENCE)
        self.process.stdin.close()
        self.process.stdout.close()
        self.process = None

    def docker(self, text):
        return run(self.base / "docker", "exec", self.name, "runuser", "-l", "postgres", "-c", text).expect(0)

    def sql(self, text):
        dsn = {"host": "127.0.0.1", "port": self.port, "user": "postgres", "password": "postgres", "dbname": "postgres"}
        with Session(dsn) as session:
            return session.run(text)

    def role(self):
        try:
            return "standby" if self.sql("SELECT pg_is_in_recovery()")[0][0] else "primary"
        except (psycopg2.Error, TimeoutError) as error:
            return f"unknown: {error}".strip()

    def import_configuration(self, ini):
        """As the user of the example would: on the host of this container, with its own config.ini."""
        path = self.base / f"{self.name}.ini"
        path.write_text(ini)
        imported = run(PGCM, "config", "import", path).expect(0)
        self.toml.write_text(f'{imported.out}\n[state]\ndir = "{self.base}/{self.name}.state"\n')
        self.toml.chmod(0o640)

    def watch(self):
        with open(self.log, "ab") as log:
            self.agent = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", PGCM, "watch", "-c", self.toml], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                          env={**os.environ, "PATH": f"{self.base}:{os.environ['PATH']}"})

    def end(self):
        if self.agent is not None:
            self.agent.terminate()
            self.agent.wait(PATIENCE)
        if self.process is not None:
            self.kill()


class Seed(KeepsLogs, unittest.TestCase):
    def log_folder(self):
        return self.base

    def setUp(self):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-live-"))
        self.addCleanup(shutil.rmtree, self.base)
        self.addCleanup(lambda: until("no process is left", lambda: not processes_of(self.base)))
        self.base.chmod(0o755)
        (self.base / "net" / "eth0").mkdir(parents=True)
        (self.base / "net" / "eth0" / "operstate").write_text("up\n")
        (self.base / "docker").write_text(DOCKER.replace("PLACE", str(self.base)))
        (self.base / "docker").chmod(0o755)
        self.p1, self.p2 = self.containers = [Container(self.base, name) for name in ("p1", "p2")]
        for container in self.containers:
            self.addCleanup(container.end)
            container.start()

    def make_cluster(self):
        """By hand, as the example does."""
        self.p1.docker(f"echo postgres | {BIN}/initdb -D {DATA} --auth-host=scram-sha-256 --auth-local=trust --no-sync"
                       " --pwfile=/dev/stdin")
        self.p1.docker(f"printf 'wal_log_hints = on\\nwal_keep_size = 64MB\\n' >>{DATA}/postgresql.conf")
        self.p1.docker(f"{BIN}/pg_ctl start -l /dev/null -o '-p {self.p1.port}' -D {DATA}")
        self.p1.sql("SELECT pg_create_physical_replication_slot('__slot')")
        self.p1.sql("CREATE DATABASE test")
        self.p2.docker(f"PGPASSWORD=postgres {BIN}/pg_basebackup -D {DATA} -X stream -c fast -R --slot=__slot"
                       f" -d 'host=p1 port={self.p1.port} user=postgres application_name=p2'")
        self.p2.docker(f"{BIN}/pg_ctl start -l /dev/null -o '-p {self.p2.port}' -D {DATA}")

    def ini_for(self, local):
        """The example's file; on the host of p2 with that name and place, as its documentation says."""
        hosts = {name: "localhost" if name == local.name else name for name in ("p1", "p2")}
        text = (SOURCE / "tests" / "unit" / "config" / "seed.ini").read_text()
        for theirs, ours in (("host=localhost port=1111", f"host={hosts['p1']} port={self.p1.port}"),
                             ("host=p2 port=2222", f"host={hosts['p2']} port={self.p2.port}"), ("/usr/lib/postgresql/12/bin", BIN), ("exec p1", f"exec {local.name}"),
                             ("exec -t p1", f"exec -t {local.name}"), ("host_name = p1", f"host_name = {local.name}"),
                             ("-p 1111", f"-p {local.port}"), ("port = 9889", f"port = {local.http}"),
                             ("scan_period_sec = 10", "scan_period_sec = 1"), ("failover_sec = 15", "failover_sec = 2"),
                             ("master_sec = 35", "master_sec = 3")):
            assert theirs in text, theirs
            text = text.replace(theirs, ours)
        return text

    def logs(self):
        return "\n".join("\n".join(line for line in container.log.read_text().splitlines()[-40:] if line[:1] != "{")
                         for container in self.containers)

    def follows(self, standby, primary):
        def streams():
            try:
                return (standby.role(), primary.role()) == ("standby", "primary") and primary.sql(
                    f"SELECT 1 FROM pg_stat_replication WHERE state = 'streaming' AND application_name = '{standby.name}'")
            except (psycopg2.Error, TimeoutError):
                return False
        until(lambda: f"{standby.name} ({standby.role()}) follows {primary.name} ({primary.role()})\n{self.logs()}", streams)

    def fail_over(self, old, new):
        old.sql("CREATE TABLE IF NOT EXISTS rows(x text)")
        old.sql(f"INSERT INTO rows VALUES ('{old.name}')")
        old.kill()
        until(lambda: f"{new.name} is primary\n{self.logs()}", lambda: new.role() == "primary")
        new.sql(f"INSERT INTO rows VALUES ('{new.name}')")
        old.start()
        self.follows(old, new)
        self.assertEqual(new.sql("SELECT count(*) FROM rows"), old.sql("SELECT count(*) FROM rows"))

    def test_failover_and_back(self):
        self.make_cluster()
        for container in self.containers:
            container.import_configuration(self.ini_for(container))
        rewinds = self.p2.toml.read_text()
        self.p2.toml.write_text(rewinds.replace('methods = ["rewind", "basebackup"]', 'methods = ["basebackup"]'))
        self.assertNotEqual(self.p2.toml.read_text(), rewinds)
        for container in self.containers:
            container.watch()
        # An agent that has never seen a primary elects nobody.
        until(lambda: f"both agents have seen the primary\n{self.logs()}", lambda: all(
            f'rule="{rule}"' in container.log.read_text()
            for container, rule in ((self.p1, "primary_healthy"), (self.p2, "follows"))))
        self.follows(self.p2, self.p1)
        self.fail_over(self.p1, self.p2)
        self.assertIn('step="pg_rewind" state="done"', self.p1.log.read_text())
        self.fail_over(self.p2, self.p1)
        self.assertIn('step="pg_basebackup" state="done"', self.p2.log.read_text())


if __name__ == "__main__":
    if "PGCM_OWN_HOSTS" not in os.environ:
        os.environ["PGCM_OWN_HOSTS"] = "1"  # the names of the containers are known in this mount namespace alone
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, "-B", *sys.argv])
    with tempfile.NamedTemporaryFile("w", prefix="pgcm-hosts-") as hosts:
        hosts.write(Path("/etc/hosts").read_text() + "\n127.0.0.1 p1\n127.0.0.1 p2\n")
        hosts.flush()
        os.chmod(hosts.name, 0o644)
        subprocess.run(["mount", "--bind", hosts.name, "/etc/hosts"], check=True)
    main()
