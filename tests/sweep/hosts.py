"""The hosts of one case, with default settings, and what systemd and an operator would do there."""
import contextlib
import json
import random
import shlex
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import psycopg2

from application import Application
from changes import CHANGES
from etcd import Etcd
from etcd_cluster import EtcdLease
from newer_servers import bin_dir
from pooler import Poolers
from processes import signal_all
from template import CopiedCluster
from waiting import until
from witness_server import WitnessVote

SQL_ERRORS = (psycopg2.Error, OSError)


def say(*words):
    print(time.strftime("%H:%M:%S"), *words, flush=True)


class Site:
    def __init__(self, case, templates):
        self.dice, self.off, self.ending = random.Random(str(case)), set(), threading.Event()
        self.power, self.command, self.restored_to = threading.RLock(), None, None
        self.third = Etcd.on_loopback("127.251.0", size=1) if case.layout == "etcd" else None
        parts = {"witness": [WitnessVote()], "etcd": [EtcdLease(etcd=self.third)]}.get(case.layout, [])
        cluster = self.cluster = CopiedCluster(*parts, *[Poolers(1)] * (case.place == "pooler"))
        if case.layout == "etcd":
            cluster.set_up(2)
        else:
            cluster.load(templates, case.size)
        self.third = self.third or getattr(cluster, "witness", None)
        self.pooler = cluster.poolers[0] if case.place == "pooler" else None
        self.part = self.pooler or self.third

        self.settle().sql("CREATE EXTENSION amcheck; CREATE TABLE ledger (id int PRIMARY KEY);"
                          "INSERT INTO ledger SELECT generate_series(1, 2000)", 30)
        if case.place == "repository" or case.moment in ("backup", "restore"):
            repository = cluster.dir / "repository"
            repository.mkdir()
            shutil.chown(repository, cluster.owner)
            cluster.pgcm(cluster["p1"], "backup", "setup", "--yes", "--repository", repository, seconds=300).expect(0)
        self.change = CHANGES[case.moment](self) if case.moment in CHANGES else None
        self.application = Application(cluster)
        threading.Thread(target=self._restart_agents, daemon=True).start()

    def settle(self):
        """Returns the primary."""
        until("a host may fail", lambda: self.status().get("guarantee", {}).get("tolerated_failures") or time.sleep(3))
        return self.cluster.healthy()

    # --- for the faults

    def own(self, path):
        assert path.resolve().is_relative_to(self.cluster.dir), path
        return path

    def scratch(self):
        return Path(tempfile.mkdtemp(dir=self.cluster.base)) / "saved"

    @staticmethod
    def later(seconds, action):
        timer = threading.Timer(seconds, action)
        timer.daemon = True
        timer.start()

    def checkpoint(self):
        for node in self.cluster:
            with contextlib.suppress(*SQL_ERRORS):
                node.sql("CHECKPOINT", 3)

    def move_on(self):
        """What some minutes would bring: a new segment, and checkpoints."""
        for node in self.cluster:
            with contextlib.suppress(*SQL_ERRORS):
                node.sql("SELECT pg_switch_wal() WHERE NOT pg_is_in_recovery()", 3)
        self.checkpoint()

    @staticmethod
    def reload(node):
        signal_all(filter(None, [node.postmaster()]), signal.SIGHUP)

    # --- hosts

    def _restart_agents(self):
        """As Restart=always does."""
        while not self.ending.wait(2):
            if self.change:
                self.change.has_succeeded()
            for node in self.cluster:
                with self.power, contextlib.suppress(AssertionError):
                    if node not in self.off and (node.agent is None or node.agent.poll() is not None):
                        node.agent = None
                        self.cluster.start_agents(node)

    def power_off(self, host):
        with self.power:
            self.off.add(host)
            if host is self.third:
                return host.kill()
            host.freeze_host()
            signal_all(host.stopped, signal.SIGKILL)

    def power_on_all(self):
        if self.third in self.off:
            self.third.start()
        self.off.clear()

    def host(self, voter):
        if self.change and voter == self.change.node.name:
            return self.change.node
        return self.cluster.nodes.get(voter, self.third)

    # --- the operator

    def pgcm(self, node, *words, seconds):
        """Its exit status, None if it hangs, and its output. Unlike run(), this survives a frozen volume."""
        with tempfile.TemporaryFile("w+", errors="replace") as output:
            program = subprocess.Popen(node.pgcm(None, *words), stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            try:
                program.wait(seconds)
            except subprocess.TimeoutExpired:
                program.kill()
            output.seek(0)
            return program.returncode, output.read()

    def status(self, avoiding=()):
        """From the first host that has one; empty if none has."""
        for node in sorted(self.cluster, key=lambda node: node in avoiding):
            if node in self.off:
                continue
            with contextlib.suppress(ValueError):
                status = json.loads(self.pgcm(node, "status", "--json", seconds=15)[1])
                if "verdict" in status:
                    return status
        return {}

    def obey(self, command, node):
        say(f"on {node.name}: {command}")
        program, *words = shlex.split(command)
        if program == "systemctl" and "stop" in words:
            self.off.add(node)
            node.agent.terminate()
            time.sleep(15)  # "until another node has taken over"
            return self.off.discard(node)
        if program == "systemctl":
            return node.agent and node.agent.send_signal(signal.SIGHUP if "reload" in words else signal.SIGKILL)
        asks = "--yes" in self.pgcm(node, *words, "--help", seconds=15)[1]
        code, output = self.pgcm(node, *words, *["--yes"] * asks, seconds=90)
        if "or interrupt it" in output:
            self.command.kill()
            code, output = self.pgcm(node, *words, *["--yes"] * asks, seconds=90)
        say(f"exit {code}: {output[-600:] if code else ''}")

    def begin(self, moment, primary, standby):
        """Returns at some point of that operation."""
        if moment == "rest":
            return
        if self.change:
            self.change.begin(primary)
        seconds = self.change.seconds if self.change else self._begin_command(moment, primary, standby)
        time.sleep(self.dice.uniform(0.1, seconds))
        assert not self.command.poll(), (self.cluster.base / "operation.log").read_text()

    def _begin_command(self, moment, primary, standby):
        """Returns the seconds that it usually takes."""
        words, seconds = {
            "switchover": (["switchover", "--yes"], 1),
            "site": (["switchover", "--site", "b", "--yes"], 60),
            "restart": (["restart", "--rolling", "--yes"], 10),
            "rebuild": (["rebuild", standby.name, "--yes"], 4),
            "settings": (["settings", "max_files_per_process=900", "--restart", "--yes"], 10),
            "rotate": (["rotate", "--yes"], 6),
            "config": (["config", "set", "lease.ttl=8s"], 9),
            "maintenance": (["maintenance", primary.name, "--yes"], 3),
            "backup": (["backup", "now"], 4),
            "upgrade": (["upgrade", "--yes", "--to", "17", "--bin-dir"], 20),
            "restore": (["restore", "--yes", "--to"], 12)}[moment]
        if moment == "upgrade":
            words.append(bin_dir(17))
        if moment == "restore":
            self.restored_to = time.monotonic()
            words.append(primary.value("SELECT clock_timestamp()::text"))
            time.sleep(1)
        self.launch(primary, *words)
        return seconds

    def launch(self, node, *words, stdin=subprocess.DEVNULL):
        with open(self.cluster.base / "operation.log", "a") as log:
            self.command = subprocess.Popen(node.pgcm(None, *words), stdin=stdin, stdout=log, stderr=log)
