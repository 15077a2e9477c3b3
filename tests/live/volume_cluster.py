"""A LocalCluster in which each node has its data and state directories on a volume of its own. Needs root."""
import os
import shutil
import signal

from cluster import living
from local_cluster import LocalCluster, LocalNode
from loop_disk import LoopDisk
from processes import processes_of, signal_all
from waiting import until


class VolumeNode(LocalNode):
    def __init__(self, name, address, cluster):
        super().__init__(name, address, cluster)
        self.dir.mkdir()
        self.disk = LoopDisk(cluster.base / f"{name}.ext4", self.dir / "volume", "2G", ("-N", "16384", "-m", "0"))
        for folder in (self.dir, self.disk.point):
            shutil.chown(folder, cluster.owner)
        self.data, self.state = self.disk.point / "data", self.disk.point / "data.pgcm"
        self.server_log, self.home = self.state / "server.log", self.dir
        self.options[-1] = self.data


class VolumeCluster(LocalCluster):
    node_type = VolumeNode

    def init(self, node, durability=None):
        if not (self.dir / ".pgpass").is_symlink():
            os.symlink(node.home / ".pgpass", self.dir / ".pgpass")
        return super().init(node, durability)

    def reboot(self, node):
        """Whatever has happened to its volume."""
        node.disk.thaw()
        self.lose_host(node)
        node.disk.remount()
        self.start_agents(node)

    def remove(self):
        if self not in living:
            return
        for node in self:
            node.disk.thaw()
        self.kill_agents()
        until("all processes end", lambda: not (left := processes_of(self.dir)) or signal_all(left, signal.SIGKILL))
        for node in self:
            node.disk.unmount()
        super().remove()
