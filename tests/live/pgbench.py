"""pgbench as an application that neither reconnects nor retries: each transaction inserts one row."""
import os
import signal
import subprocess
import tempfile
from pathlib import Path

from waiting import PATIENCE, until

APP, APP_PASSWORD = "app", "app-secret"
PGBENCH = "/usr/lib/postgresql/15/bin/pgbench"


def create_application(primary):
    primary.sql(f"CREATE ROLE {APP} LOGIN PASSWORD '{APP_PASSWORD}'; CREATE TABLE orders (client int, step bigint);"
                f"GRANT ALL ON orders TO {APP}", 20)


class Pgbench:
    """Runs for as long as the with-block. `enter` is the start of a command line for the clients' network."""

    def __init__(self, cluster, dsn, clients=10, rate=200, enter=()):
        self.cluster, self.dsn, self.clients, self.rate, self.enter = cluster, dsn, clients, rate, enter
        self.latencies, self.errors = [], ""

    def __enter__(self):
        self.cluster.primary().sql("TRUNCATE orders", 20)
        self.folder = Path(tempfile.mkdtemp(prefix="pgbench-", dir=self.cluster.base))
        script = self.folder / "order.sql"
        script.write_text("\\set step :step + 1\nBEGIN;\nINSERT INTO orders VALUES (:client_id, :step);\nCOMMIT;\n")
        command = [*self.enter, PGBENCH, "--no-vacuum", "--time=3600", f"--client={self.clients}",
                   f"--rate={self.rate}", "--define=step=0", f"--file={script}", "--log",
                   f"--log-prefix={self.folder}/log", self.dsn]
        with open(self.folder / "errors", "w") as errors:
            self.program = subprocess.Popen(command, env={**os.environ, "PGPASSWORD": APP_PASSWORD},
                                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=errors)
        try:
            self.wait_rows()
        except BaseException:
            self.__exit__()
            raise
        return self

    def wait_rows(self, more=50):
        def count():
            assert self.program.poll() is None, (self.folder / "errors").read_text()
            return self.cluster.wait_primary().value("SELECT count(*) FROM orders", 20)
        before = count()
        until("pgbench writes", lambda: count() >= before + more)

    def __exit__(self, *_):
        self.program.send_signal(signal.SIGALRM)  # as at the end of --time
        try:
            self.program.wait(PATIENCE)
        finally:
            self.program.kill()
            self.program.wait()
        self.errors = (self.folder / "errors").read_text()
        # client, transaction, microseconds, script, seconds, microseconds, microseconds behind the schedule
        lines = [line.split() for log in self.folder.glob("log.*") for line in log.read_text().splitlines()]
        self.acknowledged = {(int(line[0]), int(line[1])) for line in lines}
        self.latencies = [(int(line[2]) - int(line[6])) / 1e6 for line in lines]
        self.commit_times = sorted(int(line[4]) + int(line[5]) / 1e6 for line in lines)

    def outage(self):
        """The longest time between two commits."""
        return max(later - earlier for earlier, later in zip(self.commit_times, self.commit_times[1:]))

    def lost(self, node):
        return self.acknowledged - set(node.sql("SELECT client, step FROM orders", 60))

    def assert_unharmed(self, test):
        """No client saw an error, and the primary has every acknowledged row."""
        test.assertEqual((self.program.returncode, self.errors), (0, ""), self.errors)
        test.assertGreater(len(self.acknowledged), 50)
        test.assertEqual(self.lost(self.cluster.primary()), set())
