#!/usr/bin/python3
"""Three nodes as `pgcm init` and `pgcm join` leave them, with default timings, while an application writes."""
import re
import signal

from default_cluster import DefaultCluster
from processes import signal_all
from scenario import main
from waiting import until
from waiting_commit import WaitingCommit


class Defaults(DefaultCluster):
    def test_a_new_cluster_is_strict_and_has_no_finding(self):
        self.assertEqual(self.primary.value("SHOW synchronous_standby_names"), 'ANY 1 ("p2", "p3")')
        for node in self.cluster:
            self.assertEqual(self.findings(node), [])
        self.assertRegex(self.cluster.pgcm(self.primary, "status", "--table").out,
                         "(?m)^guarantee any 1 of 3 nodes may fail; no acknowledged commit is lost; failover after")

    def test_a_new_cluster_stores_unicode(self):
        for node in self.cluster:
            self.assertEqual(node.sql("SELECT current_setting('server_encoding'), upper('é')"), [("UTF8", "É")])

    def test_crashed_server_is_restarted(self):
        timeline, postmaster = self.primary.timeline(), self.primary.postmaster()
        self.primary.sql("CHECKPOINT", 30)
        with self.application():
            self.primary.crash()
            until("a new postmaster", lambda: self.primary.postmaster() not in (None, postmaster))
        self.assertIs(self.cluster.primary(), self.primary)
        self.assertEqual(self.primary.timeline(), timeline)

    def test_crashed_server_with_a_long_recovery_is_replaced(self):
        timeline = self.primary.timeline()
        self.primary.sql("CHECKPOINT", 30)
        self.primary.sql("CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 30000)", 60)
        until("the standbys replay it", lambda: all(node.value("SELECT to_regclass('bulk')") for node in self.standbys))
        # The agent estimates the recovery from its last probes.
        end = self.primary.value("SELECT pg_current_wal_lsn() - '0/0'")
        until("the agent has seen it", lambda: all(
            self.primary.value(f"SELECT '{node['replayed'] or '0/0'}'::pg_lsn - '0/0' >= {end}")
            for node in self.primary.get("/view")[1]["nodes"] if node["role"] == "standby"))
        with self.application():
            self.primary.crash()
            new = self.cluster.wait_primary(self.primary)
        self.assert_promoted_once(new, timeline)

    def test_lost_host_is_replaced_and_rejoins(self):
        timeline = self.primary.timeline()
        with self.application() as clients:
            # The histories diverge: this table reaches no standby.
            signal_all([pid for pid, in self.primary.sql("SELECT pid FROM pg_stat_replication")], signal.SIGSTOP)
            self.primary.sql("SET synchronous_commit = local; CREATE TABLE never_sent ()")
            self.cluster.lose_host(self.primary)
            new = self.cluster.wait_primary(self.primary)
            clients.wait_rows(20, new)
            self.cluster.start_agents(self.primary)
        self.assert_promoted_once(new, timeline)
        self.assertIsNone(self.primary.value("SELECT to_regclass('never_sent')"))
        self.assertIn("pg_rewind", self.primary.log())
        self.assertNotIn("pg_basebackup", self.primary.log())

    def test_frozen_host_is_replaced_and_rejoins(self):
        timeline = self.primary.timeline()
        with self.application() as clients:
            self.primary.freeze_host()
            new = self.cluster.wait_primary(self.primary)
            clients.wait_rows(20, new)
            self.primary.thaw_host()
        self.assert_promoted_once(new, timeline)

    def test_guard_acknowledges_no_waiting_commit(self):
        senders = [pid for pid, in self.primary.sql("SELECT pid FROM pg_stat_replication")]
        signal_all(senders, signal.SIGSTOP)
        commit = WaitingCommit(self.primary)
        self.cluster.kill_agents(self.primary)
        self.assertEqual(commit.outcome(), "disconnected")
        new = self.cluster.wait_primary(self.primary)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.healthy(), new)

    def test_switchover(self):
        timeline, target, logged = self.primary.timeline(), self.standbys[-1], len(self.primary.log())
        with self.application():
            self.cluster.pgcm(self.standbys[0], "switchover", "--to", target.name, "--yes").expect(0)
        self.assertIs(self.cluster.primary(), target)
        self.assert_promoted_once(target, timeline)

        # Commits needed only one standby, so the other one had left for the target before the primary stopped.
        moved = re.findall(rf'(\S+Z) .* point the local standby at {target.name}; done', self.standbys[0].log())
        stopped = re.findall(r'(\S+Z) .* step="stop" state="done"', self.primary.log())
        self.assertLess(moved[-1], stopped[-1])
        self.assertNotIn("fence", self.primary.log()[logged:])

    def test_removed_node_is_replaced(self):
        removed, postmaster = self.standbys[-1], self.primary.postmaster()
        with self.application() as clients:
            self.cluster.pgcm(self.primary, "remove", removed.name, "--yes").expect(0)
            self.cluster.forget(removed)
            self.assertEqual(removed.agent.wait(60), 5)
            self.assertEqual({node["node"] for node in self.cluster.status()["nodes"]}, set(self.cluster.nodes))
            self.assertNotIn((f"pgcm_{removed.name}",), self.primary.sql("SELECT slot_name FROM pg_replication_slots"))
            clients.wait_rows(20, self.primary)

            replacement = self.cluster.add_node()
            self.cluster.join(replacement, self.cluster.init(self.primary)).expect(0)
            self.cluster.start_agents(replacement)
        self.assertEqual(self.primary.postmaster(), postmaster)


if __name__ == "__main__":
    main()
