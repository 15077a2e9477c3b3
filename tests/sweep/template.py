"""Creating a cluster would be half of a case's load, so a run does it once, and each case starts a copy.

    template.py FOLDER SIZE    saves a stopped cluster of that many nodes; six are two sites
"""
import json
import os
import signal
import sys
import time
from pathlib import Path

from processes import run
from volume_cluster import VolumeCluster
from waiting import until

BASE = Path("/tmp/pgcm-live-sweep")
SITE_SIZE = 3


class CopiedCluster(VolumeCluster):
    """Each case has its own /tmp and network, so all have the same paths and addresses."""
    watch_options = ()

    def __init__(self, *parts):
        assert os.getppid() == 1, "tests/sweep/run starts this"
        super().__init__(*parts)
        self.base = self.base.rename(BASE)
        self.dir, self.program = self.base / self.dir.name, str(self.base / Path(self.program).name)
        self.subnet = "127.250.0"

    def streaming(self, primary):
        """Without a node that has yet to join, and with those that stream through a passive one."""
        direct = [name for name in super().streaming(primary) if name in self.nodes]
        relays = direct if len(self.nodes) == 2 * SITE_SIZE else []
        return sorted(direct + [name for relay in relays for name in self.streaming(self[relay])])

    def set_up_sites(self):
        self.set_up(SITE_SIZE)
        for node in self:
            self.pgcm(node, "alter", node.name, "site=a").expect(0)
        for _ in range(SITE_SIZE):
            node = self.add_node()
            node.options += ["--site", "b", "--passive"]
            self.join(node, self.join_line).expect(0)
            self.start_agents(node)
        return self

    def save(self, templates):
        primary = self.healthy()
        self.end_agents()
        for node in sorted(self, key=lambda node: node is not primary):
            os.kill(node.postmaster(), signal.SIGINT)
            until(f"{node.name} stops", lambda: not node.processes())
        run("cp", "-aT", self.dir, templates / str(len(self.nodes))).expect(0)
        addresses = [(node.port, node.socket) for node in self]
        (templates / f"{len(addresses)}.json").write_text(json.dumps(addresses))

    def load(self, templates, size):
        for address in json.loads((templates / f"{size}.json").read_text()):
            node = self.add_node()
            node.port, node.socket = address
        run("cp", "-aT", templates / str(size), self.dir).expect(0)
        run("sync", "--file-system", *(node.data for node in self)).expect(0)
        self.start_agents()
        until("all standbys stream", lambda: self.is_well() or time.sleep(1))
        for part in self.parts:
            part.complete(self)


if __name__ == "__main__":
    cluster, nodes = CopiedCluster(), int(sys.argv[2])
    (cluster.set_up_sites() if nodes > SITE_SIZE else cluster.set_up(nodes)).save(Path(sys.argv[1]))
