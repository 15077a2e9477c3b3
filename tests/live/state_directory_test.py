#!/usr/bin/python3
"""The agent's own files: on a full disk, left by an earlier release, and claimed by a second agent. Root."""
import contextlib
import json
import os
import shutil
import threading

from clients import Clients, overlap
from cluster import PGCM, SOURCE, set_key
from default_cluster import DefaultCluster
from local_cluster import LocalCluster
from processes import run
from scenario import Scenario, main
from waiting import until


@contextlib.contextmanager
def mounted(folder, *how):
    run("mount", *how, folder).expect(0)
    try:
        yield
    finally:
        run("umount", "--lazy", folder).expect(0)


@contextlib.contextmanager
def kept_full(folder):
    """Like a growing log, it also takes each block that becomes free."""
    done = threading.Event()

    def fill():
        with open(folder / "filler", "wb", buffering=0) as filler:
            while not done.wait(0.005):
                with contextlib.suppress(OSError):
                    filler.write(bytes(65536))
    thread = threading.Thread(target=fill)
    thread.start()
    try:
        until("a full disk", lambda: os.statvfs(folder).f_bavail == 0)
        yield
    finally:
        done.set()
        thread.join()
        (folder / "filler").unlink()


def has_full_reserve(node):
    with contextlib.suppress(FileNotFoundError):  # a spare is being renamed
        return sum(file.stat().st_size for file in node.state.glob("**/reserve/*")) == 1 << 20
    return False


class FullDisk(DefaultCluster):
    def move_state_to_small_disk(self, node):
        copy = node.dir / "state-copy"
        run("cp", "-a", node.state, copy).expect(0)
        self.enterContext(mounted(node.state, "-t", "tmpfs", "-o", "size=8m", "pgcm-test"))
        run("cp", "-aT", copy, node.state).expect(0)

    def test_strict_failover(self):
        old = self.cluster.healthy()
        standbys = [node for node in self.cluster if node is not old]
        for node in self.cluster:
            self.cluster.end_agents(node)
            if node is not old:
                self.move_state_to_small_disk(node)
            self.cluster.start_agents(node)

        def state(node):
            return json.loads((node.state / "state.json").read_text())
        until("failover by promises", lambda: all(state(node)["by_promises"] for node in self.cluster))
        self.assertIs(self.cluster.healthy(), old)
        timeline = old.timeline()

        with kept_full(standbys[0].state), kept_full(standbys[1].state):
            self.wait_alert("state_unwritable", *standbys)
            with Clients(self.cluster, patience=15, login_timeout=1) as clients:
                clients.wait_rows(20, old)
                self.cluster.lose_host(old)
                new = self.cluster.wait_primary(old)
                clients.wait_rows(20, new)
                until("the state is persisted", lambda: all(state(n)["last_primary"] == new.name for n in standbys))

                self.cluster.end_agents(new)
                self.cluster.start_agents(new)
                until("the restarted agent has the lease", lambda: new.get("/primary")[0] == 200)
                clients.wait_rows(20, new)
        self.assertEqual((clients.lost(new), overlap(clients.rows)), ([], 0))
        self.assert_promoted_once(new, timeline)
        for node in standbys:
            self.assertNotIn("No space left", node.log(everything=True))
            until("the reserve is refilled", lambda: has_full_reserve(node))


class OneNode(Scenario):
    def make_cluster(self):
        cluster = LocalCluster()
        cluster.init(cluster.add_node())
        return cluster

    def setUp(self):
        super().setUp()
        self.node = self.cluster["p1"]
        self.addCleanup(self.cluster.end_agents)

    def watch_once_as_root(self, data_dir, state_dir):
        text = self.node.toml.read_text()
        for key, value in (("postgres.data_dir", data_dir), ("state.dir", state_dir), ("postgres.run_as", "postgres")):
            text = set_key(text, key, f'"{value}"')
        file = self.cluster.base / "second.toml"
        file.write_text(text)
        file.chmod(0o600)
        return run(PGCM, "watch", "--once", "-c", file, environment={"HOME": str(self.cluster.dir)})

    def assert_refused(self, data_dir):
        refused = self.watch_once_as_root(data_dir, self.cluster.base / "second-state").expect(6)
        self.assertIn(f"could not lock data directory {data_dir}", refused.err)

    def test_second_agent_is_refused(self):
        data, base = self.node.data, self.cluster.base
        self.cluster.start_agents()
        (base / "link").symlink_to(data)
        (base / "parent").symlink_to(data.parent)
        (base / "bound").mkdir()
        with mounted(base / "bound", "--bind", data):
            for path in (data, f"{data}/", f"{data}/.", base / "link", base / "parent/data", base / "bound"):
                self.assert_refused(path)

        # The two states in which a clone leaves the path while it swaps the directories.
        self.node.freeze_host()
        aside = data.rename(data.with_name("aside"))
        self.assert_refused(base / "link")
        data.mkdir()
        self.assert_refused(base / "link")
        aside.rename(data)
        self.node.thaw_host()

        self.cluster.kill_agents()
        self.watch_once_as_root(data, base / "second-state").expect(0)

    def test_root_opens_the_state_of_earlier_releases(self):
        """The package gives the directory to postgres, and an agent run as root left its own files there."""
        for release in ("02f289d", "1b31de0"):
            state = self.cluster.base / release
            state.mkdir(0o700)
            shutil.chown(state, "postgres", "postgres")
            for name in ("state.json", "journal.ndjson"):
                shutil.copyfile(SOURCE / "tests/releases" / release / name, state / name)
            for name in ("state.json", "journal.ndjson", "watch.lock", "operation.lock"):
                (state / name).touch()
                (state / name).chmod(0o640)
            unrelated = self.cluster.base / f"unrelated-{release}"
            unrelated.touch()
            (state / "resumed.json").symlink_to(unrelated)
            (state / "journal.ndjson.1").hardlink_to(unrelated)
            journal = (state / "journal.ndjson").read_text()
            remembered = json.loads((state / "state.json").read_text())["system_identifier"]

            log = self.watch_once_as_root(self.node.data, state).expect(0).err
            self.assertNotIn(" state: ", log)
            self.assertIn(remembered, (state / "journal.ndjson").read_text()[len(journal):])
            self.assertEqual(unrelated.owner(), "root")


if __name__ == "__main__":
    main()
