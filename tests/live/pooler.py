"""Debian's PgBouncer beside a LocalCluster, with the files that `pgcm config pgbouncer` writes."""
import shutil
import signal
import subprocess

import psycopg2
import psycopg2.extras

from default_cluster import DefaultCluster
from local_cluster import Part
from pgbench import APP, APP_PASSWORD, create_application
from processes import signal_all
from waiting import PATIENCE, Session, until

PORT = 6432
VERIFIERS = f"""SELECT format('"%s" "%s"', rolname, rolpassword) FROM pg_authid WHERE rolname IN ('pgcm', '{APP}')"""


class Pooler:
    def __init__(self, cluster, number, *options, site_file=None):
        """`site_file` stands in place of the printed pgbouncer.ini. It ends in the section [pgbouncer]."""
        self.cluster, self.name, self.host = cluster, f"b{number}", f"{cluster.subnet}.{200 + number}"
        self.dir, self.options, self.process = cluster.dir / self.name, options, None
        self.conninfo = f"host={self.host} port={PORT}"
        self.write_files()
        (self.dir / "userlist.txt").write_text("".join(f"{line}\n" for line, in cluster.primary().sql(VERIFIERS)))
        text = site_file or cluster.pgcm(cluster["p1"], "config", "pgbouncer", "--dir", self.dir,
                                         *options).expect(0).out
        self.main_file = self.dir / "pgbouncer.ini"
        self.main_file.write_text(f"{text}unix_socket_dir = {self.dir}\nlisten_addr = {self.host}\n"
                                  f"auth_file = {self.dir}/userlist.txt\n")
        self.start()

    def write_files(self, *options, code=0):
        return self.cluster.pgcm(self.cluster["p1"], "config", "pgbouncer", "--dir", self.dir, "--output", self.dir,
                                 *self.options, *options).expect(code)

    def in_network(self, *command):
        return self.cluster["p1"].in_network(*command)

    @property
    def reached_at(self):
        """By the test itself."""
        return self.host

    def start(self):
        command = self.in_network(shutil.which("pgbouncer", path="/usr/sbin:/usr/bin"), self.main_file)
        with open(self.dir / "pgbouncer.log", "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(lambda: f"{self.name} starts\n{(self.dir / 'pgbouncer.log').read_text()}", self.answers)

    def kill(self):
        self.process.kill()
        self.process.wait(PATIENCE)

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def answers(self):
        try:
            return bool(self.console("SHOW VERSION"))
        except psycopg2.OperationalError:
            return False

    def console(self, command):
        passfile = (self.cluster.dir / ".pgpass").read_text()
        password = next(line for line in passfile.splitlines() if ":pgcm:" in line).rpartition(":")[2]
        connection = psycopg2.connect(host=self.reached_at, port=PORT, user="pgcm", password=password,
                                      dbname="pgbouncer", connect_timeout=10,
                                      cursor_factory=psycopg2.extras.RealDictCursor)
        try:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(command)
            return cursor.fetchall() if cursor.description else []
        finally:
            connection.close()

    @property
    def client(self):
        return {"host": self.reached_at, "port": PORT, "user": APP, "password": APP_PASSWORD, "dbname": "postgres"}

    @property
    def dsn(self):
        return f"{self.conninfo} user={APP} dbname=postgres"

    def route(self):
        """The row of SHOW DATABASES that shows where it points, and whether pgcm has paused it."""
        return next(row for row in self.console("SHOW DATABASES") if row["name"] == "pgcm_primary")

    def is_paused(self):
        """Asks PgBouncer itself, which refuses KILL during a pause before it looks at the argument."""
        try:
            self.console("KILL")
        except psycopg2.Error as error:
            return "paused" in str(error) or any(row["paused"] for row in self.console("SHOW DATABASES"))
        raise AssertionError("KILL without a database succeeded")

    def writes_to(self):
        """The address of the server that takes a write through this pooler, or None."""
        try:
            with Session(self.client, 2.0) as session:
                return session.run("INSERT INTO orders VALUES (-1, 0) RETURNING host(inet_server_addr())", 2.0)[0][0]
        except (psycopg2.Error, TimeoutError):
            return None


class Poolers(Part):
    """An application's role and table, and cluster.poolers, which the agents control."""

    def __init__(self, count):
        self.count = count

    def complete(self, cluster):
        create_application(cluster.healthy())
        cluster.poolers = [Pooler(cluster, number + 1) for number in range(self.count)]
        for pooler in cluster.poolers:
            cluster.pgcm(cluster["p1"], "pooler", "add", pooler.name, pooler.conninfo).expect(0)


class PooledCluster(DefaultCluster):
    parts = [Poolers(1)]

    def setUp(self):
        super().setUp()
        self.poolers = self.cluster.poolers
        self.pooler = self.poolers[0] if self.poolers else None
        self.pgcm("status", "--wait", "--timeout", "60s")

    def pgcm(self, *words, code=0, node=None, seconds=240):
        return self.cluster.pgcm(node or self.cluster["p1"], *words, seconds=seconds).expect(code)

    def begin(self, *words, node=None):
        """A command in the background; its steps are lines of standard error."""
        command = subprocess.Popen((node or self.cluster["p1"]).pgcm(None, *words), stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(command.communicate, timeout=PATIENCE)
        self.addCleanup(command.kill)
        return command

    def workers(self, node):
        """The pids of the processes that its agent has started for a planned operation."""
        return [pid for pid, line in node.processes().items()
                if line.startswith(("pgcm internal-operation", "pgcm internal-upgrade"))]

    def kill_agent_and_workers(self, node):
        self.cluster.kill_agents(node)
        signal_all(self.workers(node), signal.SIGKILL)

    def assert_poolers_follow(self, primary):
        for pooler in self.poolers:
            until(f"{pooler.name} writes to {primary.name}", lambda: pooler.writes_to() == primary.host)
            until(f"{pooler.name} is not paused", lambda: not pooler.is_paused() and not pooler.route()["disabled"])
