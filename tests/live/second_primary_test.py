#!/usr/bin/python3
"""Neither a standby that promotes itself nor a candidate that restarts may cost an acknowledged row."""
import shutil

from archiving_cluster import saved_wal
from default_cluster import DefaultCluster
from scenario import Scenario, main
from waiting import until


class TwoNodes(DefaultCluster):
    size = 2

    def test_standby_that_promotes_itself_is_rewound(self):
        standby, postmaster = self.standbys[0], self.primary.postmaster()
        self.primary.sql("CREATE TABLE orders (id int)")
        standby.sql("SELECT pg_promote(false)")
        until("the promotion", lambda: "many_primaries" in standby.log())
        self.primary.sql("INSERT INTO orders SELECT generate_series(1, 27)", 30)
        until("one primary with all standbys", self.cluster.is_well, 90)
        self.assertIs(self.cluster.primary(), self.primary)
        self.assertEqual(self.primary.postmaster(), postmaster)
        until("the standby has all rows", lambda: standby.value("SELECT count(*) FROM orders") == 27)

        self.wait_alert("wal_diverged", standby)
        saved, = saved_wal(standby, "diverged")
        self.assertTrue(list(saved.glob("00000002" + "?" * 16)))
        self.assertIn(str(saved), self.cluster.pgcm(standby, "history", "--json").out)
        shutil.rmtree(saved)
        self.cluster.healthy()


class ThreeNodes(TwoNodes):
    size = 3


class WithoutLease(Scenario):
    def test_candidate_restarts_for_its_settings(self):
        old = self.cluster.settle()
        standbys = [node for node in self.cluster if node is not old]
        self.cluster.end_agents()
        old.sql("ALTER SYSTEM SET max_connections = 150")
        self.cluster.stop_server(old)
        self.cluster.start_server(old)
        until("replay pauses", lambda: all(node.value("SELECT pg_is_wal_replay_paused()") for node in standbys))
        self.cluster.start_agents()
        until("the agents see it", lambda: all("settings_too_low" in node.log() for node in standbys))
        self.cluster.kill_agents(old)
        old.crash()
        until("each standby is promoted or repointed", lambda: all(
            node.role() == "primary" or 'action="follow"' in node.log() for node in standbys))
        self.assertEqual(sum('action="promote"' in node.log() for node in standbys), 1)


if __name__ == "__main__":
    main()
