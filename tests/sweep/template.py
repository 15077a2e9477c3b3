"""Creating a cluster would be half of a case's load, so a run does it once, and each case starts a copy.

    template.py FOLDER SIZE    saves a stopped cluster of that many nodes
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


class CopiedCluster(VolumeCluster):
    """Each case has its own /tmp and network, so all have the same paths and addresses."""
    watch_options = ()

    def __init__(self, *parts):
        assert os.getppid() == 1, "tests/sweep/run starts this"
        super().__init__(*parts)
        self.base = self.base.rename("/tmp/pgcm-live-sweep")
        self.dir, self.program = self.base / self.dir.name, str(self.base / Path(self.program).name)
        self.subnet = "127.250.0"

    def streaming(self, primary):
        """Without a node that has yet to join."""
        return [name for name in super().streaming(primary) if name in self.nodes]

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
    CopiedCluster().set_up(int(sys.argv[2])).save(Path(sys.argv[1]))
