#!/usr/bin/python3
"""All hosts lose power in each step of `pgcm upgrade` and of its rollback, and boot with systemd. Root."""
import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from newer_servers import bin_dir
from pooled_hosts import PooledHosts
from scenario import Scenario, main
from waiting import until

UPGRADE, ROLLBACK = "upgrade --to 17 --yes", "upgrade --rollback --yes"
SCHEMA = """
CREATE EXTENSION amcheck;
CREATE TABLE items (id serial PRIMARY KEY, name text);
CREATE INDEX ON items (name);
"""


def operation_of(node):
    """Also while its host is off, or boots."""
    try:
        return json.loads(node.machine.stored("var/lib/pgcm/upgrade.json").read_text())["operation"]
    except FileNotFoundError:
        return {"id": None}


def worker_of(node):
    for pid in (node.machine.cgroup / "payload/system.slice/pgcm-watch.service/cgroup.procs").read_text().split():
        if b"\0internal-upgrade\0" in Path(f"/proc/{pid}/cmdline").read_bytes():
            return int(pid)
    return None


def freeze_worker_in(node, name, earlier_id):
    """Polls fast, because some steps are short. Returns the state of the step."""
    worker, deadline = None, time.monotonic() + 180
    while time.monotonic() < deadline:
        try:
            worker = worker if worker and Path(f"/proc/{worker}").exists() else worker_of(node)
        except OSError:
            worker = None  # a process has ended meanwhile, or the service has not started

        operation = operation_of(node)
        if worker and operation["id"] not in (None, earlier_id):
            state = next(step["state"] for step in operation["steps"] if step["name"] == name)
            if state != "planned":
                os.kill(worker, signal.SIGSTOP)
                return state if state == "running" else operation
        time.sleep(0.001)
    return operation_of(node)


class PowerLoss(Scenario):
    def make_cluster(self):
        cluster = PooledHosts(loop_disks=True)
        cluster.install_server(17)
        cluster.primary().sql(SCHEMA, 20)
        cluster.sync_disks()
        return cluster

    def settle(self):
        """Returns the major version of all nodes, once each has passed amcheck."""
        until("the workers end", lambda: not any((node.state / "upgrade.running").exists() for node in self.cluster),
              240)
        self.cluster.wait_healthy()
        self.cluster.follow_upgrade()
        for node in self.cluster:
            node.shell(f"sudo -u postgres {bin_dir(17)}/pg_amcheck --heapallindexed -h /run/postgresql postgres",
                       seconds=120).expect(0)
        version, = {int(node.value("SHOW server_version_num")) // 10000 for node in self.cluster}
        return version

    def hash_on(self, node):
        return node.value("SELECT md5(string_agg(items::text, '' ORDER BY id)) FROM items", 30)

    def write_rows(self):
        primary = self.cluster.primary()
        primary.sql("INSERT INTO items (name) SELECT md5(random()::text) FROM generate_series(1, 2000)", 30)
        return self.hash_on(primary)

    def assert_all_have(self, expected):
        for node in self.cluster:
            until(lambda: f"the rows of {node.name}", lambda: self.hash_on(node) == expected)

    def pgcm(self, command):
        self.cluster.pgcm_as_root(command, node=self.cluster.primary())
        return self.settle()

    def is_any_agent_held(self):
        return any((node.state / "upgrade.hold").exists() for node in self.cluster)

    def lose_power_in(self, command, *steps):
        """Returns the version with which the operation has ended, by itself."""
        coordinator = self.cluster.primary()
        earlier_id = operation_of(coordinator)["id"]
        with ThreadPoolExecutor(1) as watcher:
            frozen = watcher.submit(freeze_worker_in, coordinator, steps[0], earlier_id)
            coordinator.shell(f"systemd-run --quiet pgcm {command}").expect(0)
            for step, following in zip(steps, (*steps[1:], None)):
                self.assertEqual(frozen.result(), "running", step)
                self.cluster.cut_power()
                if following:
                    frozen = watcher.submit(freeze_worker_in, coordinator, following, earlier_id)
                for node in sorted(self.cluster, key=lambda node: node is coordinator):
                    # The last step of a rollback comes after the release, so the others may replace the coordinator.
                    if node is coordinator and (command, step) == (ROLLBACK, "serve") and not self.is_any_agent_held():
                        self.cluster.wait_primary(coordinator, seconds=120)
                    node.machine.boot()

        version = self.settle()
        print(f"{command}, in {', '.join(steps)}: PostgreSQL {version}")
        return version

    def test_upgrade(self):
        # Until the primary has stopped, a failover may end the upgrade.
        for step in ("prepare", "hold", "stop"):
            rows = self.write_rows()
            version = self.lose_power_in(UPGRADE, step)
            self.assert_all_have(rows)
            if version == 17:
                self.assertEqual(self.pgcm(ROLLBACK), 15)
                self.pgcm("upgrade --finish --yes")

        rows = self.write_rows()
        steps = "pg_upgrade", "start", "serve", "standbys", "release", "analyze"
        self.assertEqual(self.lose_power_in(UPGRADE, *steps), 17)
        self.assert_all_have(rows)
        self.assertEqual(self.pgcm(ROLLBACK), 15)
        self.assert_all_have(rows)
        self.pgcm("upgrade --finish --yes")

    def test_rollback(self):
        version = self.settle()
        for steps in (["hold"], ["stop"], ["start", "standbys", "release", "serve"]):
            if version == 15:
                rows = {15: self.write_rows()}
                self.assertEqual(self.pgcm(UPGRADE), 17)
            rows[17] = self.write_rows()

            version = self.lose_power_in(ROLLBACK, *steps)
            self.assert_all_have(rows[version])
            if version == 15:
                self.pgcm("upgrade --finish --yes")
        self.assertEqual(version, 15)


if __name__ == "__main__":
    main(1500)
