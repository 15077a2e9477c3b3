"""What the live tests share: one cluster a class, shown when a test fails and then made anew."""
import sys
import unittest

from cluster import Cluster, guard, living
from debian import DebianCluster
from waiting import until
from writer import Writer


class Scenario(unittest.TestCase):
    options = {}    # of the Cluster
    cluster = None  # the class's own

    def setUp(self):
        if type(self).cluster is None:
            type(self).cluster = self.make_cluster()
        self.cluster = type(self).cluster

    def make_cluster(self):
        options = dict(self.options)
        return DebianCluster(**options) if options.pop("debian", False) else Cluster(**options)

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            type(self)._drop(show=True)
        return result

    @classmethod
    def tearDownClass(cls):
        cls._drop(show=False)

    @classmethod
    def _drop(cls, show):
        cluster, cls.cluster = cls.cluster, None
        # After a failure also those whose set-up did not finish.
        dropped = living[::-1] if show else [cluster] if cluster else []
        for each in dropped:
            if show:
                each.show()
            each.remove()

    def host_dies(self, old):
        """Agent and server end at once; returns who was elected, which goes on writing meanwhile."""
        self.cluster.kill_agents(old)
        old.crash()
        new = self.cluster.wait_primary(old)
        with Writer(self.cluster) as writer:
            writer.wait_rows(5, new)
        return new

    def wait_for_promises(self, server=None):
        """Agents that have just started fail over by the lease."""
        until("all agents use promises", lambda: len(self.cluster.nodes) == (server or self.cluster.primary()).value(
            "SELECT count(*) FROM pg_stat_activity WHERE usename = 'pgcm' AND query LIKE '%| promises%'"))

    def assert_promoted_once(self, primary, timeline_before):
        self.assertEqual(primary.timeline(), timeline_before + 1, "one promotion makes one new timeline")


def main(seconds=840):
    """Runs the tests of the file; what hangs is shown, removed and failed before ctest ends it (CMakeLists.txt)."""
    guard(seconds=seconds)
    sys.stdout.reconfigure(line_buffering=True)
    unittest.main(verbosity=2, buffer=False)
