"""Windows for tests: a prefix of wine with PostgreSQL 15, pgcm.exe, and hosts that share one address."""
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path

from postgres import for_windows, must
from kept_logs import KeepsLogs  # of tests/live, which postgres.py has added to the path
from processes import signal_all

SOURCE = Path(__file__).resolve().parents[2]
BUILD = SOURCE / "build/windows"
POSTGRES = BUILD / "postgres"
# As README says: where libpq is.
PGCM = POSTGRES / "bin/pgcm.exe"
LINUX_BIN = Path("/usr/lib/postgresql/15/bin")
TESTS = ["stories", *(f"unit_{room}" for room in ("failover", "model", "os", "output", "preflight"))]


def prepare():
    """Builds pgcm.exe, its packages and its unit tests, and lays PostgreSQL for Windows beside it."""
    must(SOURCE / "packaging/build", "windows")
    must("cmake", "--preset", "windows", "-DPGCM_TESTS=ON", cwd=SOURCE)
    must("cmake", "--build", "--preset", "windows", "--target", *TESTS, cwd=SOURCE)
    shutil.copytree(for_windows(), POSTGRES, dirs_exist_ok=True)
    shutil.copy(BUILD / "pgcm.exe", PGCM)


def free_port():
    with socket.socket() as place:
        place.bind(("127.0.0.1", 0))
        return place.getsockname()[1]


def on_windows(path):
    return "Z:" + str(path).replace("/", "\\")


def until(what, found, longest=60):
    end = time.monotonic() + longest
    while True:
        value = found()
        if value:
            return value
        assert time.monotonic() < end, f"not within {longest} s: {what() if callable(what) else what}"
        time.sleep(0.1)


class Windows:
    """One prefix of wine, as an ordinary user: PostgreSQL wants no other."""

    def __init__(self):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-windows-"))
        self.base.chmod(0o755)
        self.user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] if os.geteuid() == 0 else []
        if self.user:
            shutil.chown(self.base, "postgres", "postgres")
        self.environment = {
            "PATH": os.environ["PATH"], "HOME": str(self.base), "WINEPREFIX": str(self.base / "prefix"),
            "WINEDEBUG": "-all,err+eventlog", "WINEDLLOVERRIDES": "mscoree,mshtml=", "WINEPATH": on_windows(POSTGRES / "bin")}
        # Otherwise wine ends its services some seconds after the last program that is none.
        self.run("mkdir", self.environment["WINEPREFIX"])
        self.run("wineserver", "--persistent")
        # The first program starts wine's services, which print the errors of the event log here. "wineboot" would start
        # them twice, and each of the two would know others.
        self.events = self.base / "events.log"
        self.start(self.events, "cmd.exe", "/c", "ver").wait(120)

    def command(self, *words):
        return [*self.user, *map(str, words)]

    def run(self, *words, **how):
        """On Linux, but as the same user. Its output goes to files: a service that it starts would hold a pipe open."""
        with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
            done = subprocess.run(self.command(*words), env=self.environment, cwd=self.base, text=True, check=False,
                                  stdout=output, stderr=errors, timeout=120, **how)
            for stream in (output, errors):
                stream.seek(0)
            return subprocess.CompletedProcess(done.args, done.returncode, output.read(), errors.read())

    def pgcm(self, *words):
        return self.run("wine", PGCM, *words)

    def start(self, log, *words):
        with open(log, "ab") as file:
            return subprocess.Popen(self.command("wine", *words), env=self.environment, cwd=self.base, stdout=file,
                                    stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)

    def end(self):
        self.run("wineserver", "--kill")
        self.run("wineserver", "--wait")
        shutil.rmtree(self.base, ignore_errors=True)


class Node:
    def __init__(self, windows, name):
        self.windows, self.name = windows, name
        self.dir = windows.base / name
        self.data, self.log = self.dir / "data of PostgreSQL", self.dir / "agent.log"
        self.port, self.http, self.lease = free_port(), free_port(), free_port()
        self.agent = None

    def sql(self, text, database="postgres"):
        done = self.windows.run(LINUX_BIN / "psql", "-XAtq", "-h", "127.0.0.1", "-p", self.port, "-U", "postgres", "-d",
                                database, "-v", "ON_ERROR_STOP=1", "-c", text)
        return done.stdout.strip() if done.returncode == 0 else None

    def role(self):
        return {"f": "primary", "t": "standby"}.get(self.sql("SELECT pg_is_in_recovery()"))

    def status(self):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http}/status", timeout=3) as answer:
                return json.load(answer)
        except OSError:
            return {}

    def start_agent(self):
        self.agent = self.windows.start(self.log, PGCM, "watch", "-c", self.dir / "pgcm.toml")

    def lose(self):
        """The host is gone: the agent, its guard and the server, at once."""
        signal_all([self.agent.pid, *processes_with(str(self.dir))], signal.SIGKILL)
        self.agent.wait()

    def told(self):
        return f"--- {self.name}\n{self.log.read_text(errors='replace') if self.log.exists() else ''}"


def processes_with(word):
    """The pids of the processes that have the word in their command line, written either way, and of their children."""
    found = set()
    words = {word.encode(), word.replace("/", "\\").encode()}
    parents = {}
    for process in Path("/proc").glob("[0-9]*"):
        try:
            line = (process / "cmdline").read_bytes()
            parents[int(process.name)] = int((process / "stat").read_text().rpartition(")")[2].split()[1])
        except (OSError, ValueError):
            continue
        if any(one in line for one in words):
            found.add(int(process.name))
    return found


class OnWindows(KeepsLogs, unittest.TestCase):
    def log_folder(self):
        return self.windows.base

    @classmethod
    def setUpClass(cls):
        if "PGCM_TEST_PREPARED" not in os.environ:
            prepare()
        cls.windows = Windows()

    @classmethod
    def tearDownClass(cls):
        cls.windows.end()


if __name__ == "__main__":
    prepare()
