"""Default clusters whose data directories have tablespaces, links and mounted file systems. Root."""
import shutil
from pathlib import Path

from default_cluster import DefaultCluster
from local_cluster import LocalCluster
from processes import run
from scenario import Scenario
from waiting import until


class MountingCluster(LocalCluster):
    def folder(self, path):
        run(*self.become_owner, "mkdir", "-p", "-m", "700", path).expect(0)
        return path

    def file(self, path, text, mode=0o600):
        self.folder(path.parent)
        path.write_text(text)
        shutil.chown(path, self.owner, self.owner)
        path.chmod(mode)
        return path

    def bind(self, source, point):
        run("mount", "--bind", self.folder(source), self.folder(point)).expect(0)

    def remove(self):
        points = [line.split()[4] for line in Path("/proc/self/mountinfo").read_text().splitlines()]
        mounted = [point for point in points if point.startswith(f"{self.base}/")]
        if mounted:
            self.kill_agents()
            for node in self:
                self.stop_at_once(node)
        for point in reversed(mounted):
            run("umount", "--lazy", point).expect(0)
        super().remove()

    def stop_at_once(self, node):
        if pid := node.postmaster():
            run("kill", "-QUIT", pid)
        until(f"the server of {node.name} stops", lambda: not node.server_processes())


class LayoutScenario(DefaultCluster):
    """Each test builds a cluster of its own."""

    def make_cluster(self):
        return MountingCluster()

    def setUp(self):
        Scenario.setUp(self)

    def run(self, result=None):
        super().run(result)
        self.tearDownClass()
        return result

    def found(self, node=None):
        """The first node, by `pgcm init`."""
        node = node or self.cluster.add_node()
        self.line = self.cluster.init(node, self.durability)
        self.cluster.start_agents(node)
        return node

    def complete(self):
        """Joins the other nodes, and waits until a failover is possible."""
        self.cluster.add_standbys(self.line, self.size - len(self.cluster.nodes))
        DefaultCluster.setUp(self)

    def create_table(self, node, location):
        node.sql(f"CREATE TABLESPACE space LOCATION '{self.cluster.folder(location)}'", 30)
        node.sql("CREATE TABLE kept TABLESPACE space AS SELECT generate_series(1, 10000) AS number", 30)
        node.sql("CHECKPOINT", 30)

    def assert_table_is_whole(self, *nodes):
        for node in nodes:
            self.assertEqual(node.value("SELECT count(*) FROM kept"), 10000, node.name)
            self.assertGreater((node.data / node.value("SELECT pg_relation_filepath('kept')")).stat().st_size, 0)

    def fail_over(self, old, while_down=lambda: None):
        """The primary's host is lost, and returns. Returns the steps that its rejoin has completed."""
        self.cluster.lose_host(old)
        new = self.cluster.wait_primary(old)
        while_down()
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(120), new)
        until("the rejoin ends", lambda: old.operation() is None)
        return old.log()
