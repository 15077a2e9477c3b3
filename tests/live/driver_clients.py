"""Applications with Debian's drivers, which reconnect after each error and set no timeout on a statement.

A client is named DRIVER/ROUTE/STATE. After its first commit it keeps `sending`, is `waiting` for a query of ten
minutes, or is `idle` until wake(); then it commits every 50 ms.

The programs in drivers/ read "NAME DSN" and "wake" from stdin, and
print "NAME commit SENT ACKNOWLEDGED NUMBER", "NAME slept TIME" or "NAME error TIME TEXT", by the monotonic clock.
"""
import os
import subprocess
import sys
import threading
import time
from collections import defaultdict, namedtuple
from pathlib import Path

from pgbench import APP, APP_PASSWORD
from waiting import PATIENCE, until

FORMATS = {"psql": "libpq", "psycopg2": "libpq", "psycopg3": "libpq", "asyncpg": "asyncpg", "jdbc": "jdbc"}
STATES = ("sending", "waiting", "idle")
PROGRAMS = Path(__file__).with_name("drivers")
PYTHON = [sys.executable, "-B", PROGRAMS / "python_clients.py"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp",
        "/usr/share/java/postgresql.jar", PROGRAMS / "JdbcClients.java"]

Commit = namedtuple("Commit", "sent acknowledged number")


class DriverClients:
    """Runs for as long as the with-block, outside the hosts. `dsns` has a connection string for each client's name."""

    def __init__(self, cluster, dsns):
        self.cluster, self.dsns = cluster, dsns
        self.commits, self.errors, self.slept = defaultdict(list), defaultdict(list), set()
        self.programs, self.readers, self.woken_at = [], [], None

    def __enter__(self):
        primary = self.cluster.primary()
        primary.sql(f"CREATE TABLE IF NOT EXISTS commits (client text, number int); GRANT ALL ON commits TO {APP};"
                    "DELETE FROM commits", 20)
        try:
            self._start(PYTHON, [name for name in self.dsns if not name.startswith("jdbc/")])
            self._start(JAVA, [name for name in self.dsns if name.startswith("jdbc/")])
            self.wait_commits(self.dsns, since=0)
            waiting = sum(name.endswith("/waiting") for name in self.dsns)
            until("the long queries run", lambda: waiting <= primary.value(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
        except BaseException:
            self.__exit__()
            raise
        return self

    def _start(self, command, names):
        if not names:
            return
        enter = ["nsenter", f"--net=/run/netns/{self.cluster.network}-outside"]
        program = subprocess.Popen([*enter, *command], env={**os.environ, "PGPASSWORD": APP_PASSWORD}, text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.programs.append(program)
        self.readers.append(threading.Thread(target=self._read, args=(program,), daemon=True))
        self.readers[-1].start()
        print(*(f"{name} {self.dsns[name]}" for name in names), sep="\n", file=program.stdin, flush=True)

    def _read(self, program):
        for line in program.stdout:
            name, kind, at, *rest = line.split()
            if kind == "commit":
                self.commits[name].append(Commit(float(at), float(rest[0]), int(rest[1])))
            elif kind == "error":
                self.errors[name].append((float(at), " ".join(rest)))
            else:
                self.slept.add(name)

    def __exit__(self, *_):
        for program, reader in zip(self.programs, self.readers):
            program.stdin.close()
            program.wait(PATIENCE)
            reader.join(PATIENCE)
            program.stdout.close()

    def wake(self):
        self.woken_at = time.monotonic()
        for program in self.programs:
            print("wake", file=program.stdin, flush=True)

    def wake_in(self, seconds):
        threading.Timer(seconds, self.wake).start()

    def has_committed(self, name, since):
        return bool(self.commits[name]) and self.commits[name][-1].sent > since

    def wait_commits(self, names, since, seconds=PATIENCE):
        """Until each of these has committed a row that it sent after that moment."""
        def missing():
            return {name: self.errors[name][-1:] for name in names if not self.has_committed(name, since)}
        until(lambda: f"commits of {missing()}", lambda: not missing(), seconds)

    def outage(self, name, began, ended):
        """The longest time without a commit during an event, or None if the client has not committed since its end."""
        if not self.has_committed(name, ended):
            return None
        start = self.woken_at if name.endswith("/idle") else began
        times = [start] + [commit.acknowledged for commit in self.commits[name] if commit.acknowledged > start]
        return max(after - before for before, after in zip(times, times[1:]))

    def failed(self):
        """The first error of each client that had one after its first commit. The first logins compete."""
        later = {name: [text for at, text in errors if at > self.commits[name][0].acknowledged]
                 for name, errors in list(self.errors.items())}
        return {name: texts[0] for name, texts in later.items() if texts}

    def lost(self, node):
        acknowledged = {(name, commit.number) for name, commits in self.commits.items() for commit in commits}
        return acknowledged - set(node.sql("SELECT client, number FROM commits", 20))
