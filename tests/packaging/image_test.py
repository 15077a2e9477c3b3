#!/usr/bin/python3
"""The container image and examples/compose.yaml: three nodes, and the primary's container is killed. Root.

The images of other projects are made of Debian's packages, and bear their names. All containers are in a network
namespace of their own, so that the ports of the example are free.
"""
import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from debian_test import BUILD, SOURCE, fresh_debian, must, run

sys.path.insert(0, str(SOURCE / "tests/live"))

from kept_logs import KeepsLogs  # noqa: E402

LIMITS = '["nofile=10000:10000", "nproc=30000:30000"]'  # no more than a host lets its root have
OTHERS = {"docker.io/library/haproxy:2.8": ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"],
          "docker.io/prom/prometheus:v2.53.0": ["prometheus", "--config.file=/etc/prometheus/prometheus.yml",
                                                "--storage.tsdb.path=/tmp/prometheus"]}
COMPOSE = ("docker-compose", "-f", SOURCE / "examples/compose.yaml", "-p", "pgcm")


class Image(KeepsLogs, unittest.TestCase):
    def log_folder(self):
        volumes = self.folder / "storage/volumes"
        for name in must("podman", "ps", "--all", "--format", "{{.Names}}").split():
            (volumes / f"{name}.log").write_text(run("podman", "logs", name).stdout)
        return volumes

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="pgcm-image-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.addClassCleanup(lambda: run("umount", "--lazy", cls.folder / "storage/overlay"))
        (cls.folder / "containers.conf").write_text(
            f'[engine]\nruntime = "runc"\n[network]\nnetwork_backend = "netavark"\n[containers]\ndefault_ulimits = {LIMITS}\n')
        (cls.folder / "storage.conf").write_text(
            f'[storage]\ndriver = "overlay"\nrunroot = "{cls.folder}/run"\ngraphroot = "{cls.folder}/storage"\n')
        os.environ.update(CONTAINERS_CONF=f"{cls.folder}/containers.conf", DOCKER_HOST=f"unix://{cls.folder}/podman.sock",
                          CONTAINERS_STORAGE_CONF=f"{cls.folder}/storage.conf", PGPASSWORD="change-me-1", PGCONNECT_TIMEOUT="2")
        cls.make_images()
        cls.net = f"pgcm-image-{os.getpid()}"
        must("ip", "netns", "add", cls.net)
        cls.addClassCleanup(must, "ip", "netns", "delete", cls.net)
        cls.enter = ("nsenter", f"--net=/run/netns/{cls.net}")  # `ip netns exec` would hide the control groups
        cls.inside("ip", "link", "set", "lo", "up")
        service = run_in_background(*cls.enter, "podman", "system", "service", "--time=0",
                                    os.environ["DOCKER_HOST"])
        cls.addClassCleanup(end, service)
        cls.addClassCleanup(lambda: must(*COMPOSE, "down", "-v"))
        cls.until(lambda: (cls.folder / "podman.sock").exists(), 20, "podman's service")
        cls.inside(*COMPOSE, "up", "-d")

    @classmethod
    def make_images(cls):
        must("podman", "import", fresh_debian(cls.folder), "localhost/base")
        # As this host reaches Debian's packages; what the packages write there goes with the folder.
        shutil.copytree("/etc/apt", cls.folder / "apt")
        reach = f"--network host -v {cls.folder}/apt:/etc/apt"
        os.environ.update(PGCM_BUILD=str(BUILD), PGCM_BUILDAH=f"{reach} --build-arg BASE=localhost/base")
        must(SOURCE / "packaging/build", "deb", "image")
        (cls.folder / "Containerfile").write_text(
            "FROM localhost/base\nRUN apt-get update && apt-get install -y --no-install-recommends haproxy prometheus\n")
        must("buildah", "build", "--isolation", "chroot", *reach.split(), "-t", "localhost/others", cls.folder)
        for name, command in OTHERS.items():
            container = must("buildah", "from", "localhost/others").split()[-1]
            must("buildah", "config", "--entrypoint", json.dumps(command), "--cmd", "", container)
            must("buildah", "commit", "--rm", container, name)

    @classmethod
    def inside(cls, *command):
        return must(*cls.enter, *command)

    @staticmethod
    def until(holds, seconds, what):
        end_at = time.monotonic() + seconds
        while not holds():
            if time.monotonic() >= end_at:
                logs = [run("podman", "logs", "--tail", 40, f"pgcm_{node}_1").stdout for node in ("p1", "p2", "p3")]
                raise AssertionError("\n\n".join([f"not within {seconds} s: {what}", *logs]))
            time.sleep(0.2)

    def status(self, node):
        told = run("podman", "exec", f"pgcm_{node}_1", "pgcm", "--json", "status").stdout
        return json.loads(told) if told.startswith("{") else {"verdict": told, "primary": None}

    def healthy(self, node):
        self.until(lambda: self.status(node)["verdict"] == "healthy", 90, f"a healthy cluster, as {node} sees it")

    def ask(self, port, sql):
        return run(*self.enter, "psql", "-XAt", "-h", "127.0.0.1", "-p", port, "-U", "postgres", "-c", sql,
                   "postgres")

    def test_1_three_nodes(self):
        self.healthy("p2")
        self.until(lambda: self.ask(5000, "CREATE TABLE kept AS SELECT 1 AS row").returncode == 0, 20, "a row by HAProxy")
        self.until(lambda: self.ask(5001, "SELECT pg_is_in_recovery()").stdout == "t\n", 20, "a standby by HAProxy")
        answer = 'http://127.0.0.1:9090/api/v1/query?query=sum(up{job="pgcm"})'
        self.until(lambda: '"3"' in self.inside("curl", "-sg", answer), 30, "three nodes in Prometheus")

    def test_2_the_primary_is_killed(self):
        before = self.status("p2")["primary"]
        asked = next(node for node in ("p2", "p3") if node != before)
        must("podman", "kill", "--signal", "KILL", f"pgcm_{before}_1")
        self.until(lambda: self.ask(5000, "INSERT INTO kept VALUES (2)").returncode == 0, 30, "a row after the failover")
        self.assertEqual(self.ask(5000, "SELECT row FROM kept ORDER BY row").stdout, "1\n2\n")
        self.inside("podman", "start", f"pgcm_{before}_1")
        self.healthy(asked)
        self.assertNotEqual(self.status(asked)["primary"], before)

    def test_2_the_primary_is_stopped_during_a_commit(self):
        """A commit that still waits for a standby is not acknowledged."""
        primary = f"pgcm_{self.status('p2')['primary']}_1"
        self.until(lambda: self.ask(5000, "SELECT count(*) > 0 FROM pg_stat_replication WHERE sync_state <> 'async'").stdout == "t\n",
                   30, "a synchronous standby")
        senders = self.ask(5000, "SELECT pid FROM pg_stat_replication").stdout.split()
        must("podman", "exec", primary, "sh", "-c", f"kill -STOP {' '.join(senders)}")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            commit = pool.submit(self.ask, 5000, "INSERT INTO kept VALUES (3)")
            self.until(lambda: self.ask(5000, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'").stdout == "1\n",
                       20, "a commit that waits")
            self.inside("podman", "stop", "--time", "60", primary)
        self.assertNotIn("INSERT 0 1", commit.result().stdout)
        self.assertIn("terminating connection due to administrator command", commit.result().stdout)
        self.inside("podman", "start", primary)
        self.healthy("p2")

    def test_3_an_end_stops_the_server(self):
        self.inside("podman", "stop", "--time", "60", "pgcm_p1_1")
        state = run("podman", "run", "--rm", "--volumes-from", "pgcm_p1_1", "--entrypoint", "pg_controldata", "localhost/pgcm",
                    "/var/lib/postgresql/data/main").stdout
        self.assertRegex(state, r"cluster state: +shut down")

    def test_4_killed_in_its_first_start(self):
        """At one moment after the other. Each start goes on, or begins anew, and the last one is complete."""
        secrets = [word for name in ("pgcm.toml", "pgpass")
                   for word in ("-v", f"{SOURCE}/examples/compose/{name}:/run/secrets/{name}:ro")]
        self.inside("podman", "run", "-d", "--name", "begins", "--network", "none", "-e", "PGCM_NODE=p1", "-e",
                    "PGCM_HOSTS=p2", "-e", "PGCM_INIT=yes", *secrets, "localhost/pgcm")
        self.addCleanup(must, "podman", "rm", "-f", "-v", "begins")
        for moment in range(1, 8):
            time.sleep(moment / 4)
            must("podman", "kill", "--signal", "KILL", "begins")
            must("podman", "start", "begins")
        self.until(lambda: "the data directory is made" in run("podman", "logs", "begins").stdout, 60, "a data directory")
        must("podman", "stop", "begins")
        ask = ("cd /var/lib/postgresql/data; ls; pg_ctl -D main -w -l /dev/null start >/dev/null 2>&1 && psql -XAt -c "
               "\"SELECT rolname FROM pg_authid WHERE rolpassword LIKE 'SCRAM%' ORDER BY 1\"")
        told = must("podman", "run", "--rm", "--volumes-from", "begins", "--entrypoint", "sh", "localhost/pgcm", "-c", ask)
        self.assertEqual(told.split(), ["main", "pgcm", "postgres", "replicator"])


def run_in_background(*command):
    return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                            stderr=subprocess.DEVNULL)


def end(process):
    process.terminate()
    process.wait()


if __name__ == "__main__":
    unittest.main(failfast=True)
