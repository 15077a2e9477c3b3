#!/usr/bin/python3
"""The primary's host is lost during a pause: one `pgcm resume` on any survivor ends the pause for all of them."""
import signal

from default_cluster import DefaultCluster
from scenario import main
from waiting import until
from writer import Writer


class Resume(DefaultCluster):
    def setUp(self):
        """Each test has its own cluster."""
        self.tearDownClass()
        super().setUp()

    def pause(self, *knowing):
        self.cluster.pgcm(self.primary, "pause").expect(0)
        for node in knowing:
            until(f"{node.name} knows of the pause", lambda: 'rule="paused"' in node.log())

    def resume(self, node, *words):
        return self.cluster.pgcm(node, "resume", "--json", *words)

    def has_marker(self, node):
        return (node.state / "resumed.json").exists()

    def assert_writes_resume(self, writer):
        successor = self.cluster.wait_primary(self.primary)
        writer.wait_rows(5, successor)
        self.assertEqual(writer.lost(successor), [])
        until("the pause has left the catalog",
              lambda: "paused" not in [alert["code"] for alert in self.cluster.status(successor)["alerts"]])

    def test_on_the_best_standby(self):
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)
            self.pause(*self.standbys)
            self.cluster.lose_host(self.primary)
            best = max(self.standbys, key=lambda node: node.value("SELECT pg_last_wal_receive_lsn() - '0/0'"))

            self.assertEqual(self.resume(best, "--dry-run").expect(0).json["steps"][0]["state"], "planned")
            self.assertFalse(any(map(self.has_marker, self.standbys)))
            self.assertEqual(self.resume(best).expect(0).json["steps"][0]["state"], "done")
            self.assert_writes_resume(writer)

    def test_on_a_standby_that_the_pause_has_not_reached(self):
        ahead, behind = self.standbys
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)
            behind.sql("SELECT pg_wal_replay_pause()")
            self.pause(ahead)
            self.cluster.lose_host(self.primary)

            self.assertEqual(self.resume(behind).expect(0).json["steps"][0]["state"], "done")
            self.assertTrue(self.has_marker(ahead))
            behind.sql("SELECT pg_wal_replay_resume() WHERE pg_is_in_recovery()")
            self.assert_writes_resume(writer)

    def test_it_is_not_done_while_an_agent_stays_paused(self):
        first, second = self.standbys
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)
            self.pause(first, second)
            self.cluster.lose_host(self.primary)

            self.cluster.end_agents(first)
            self.assertIn(f"the agent of {first.name} is not running", self.resume(first).expect(5).err)
            self.assertFalse(self.has_marker(first))
            self.cluster.start_agents(first)
            until("the agent runs", lambda: 'rule="paused"' in first.log())

            second.agent.send_signal(signal.SIGSTOP)
            unconfirmed = self.resume(first, "--timeout", "2s")
            second.agent.send_signal(signal.SIGCONT)
            self.assertNotEqual(unconfirmed.code, 0, unconfirmed)
            self.assertIn(f"could not confirm the end of the pause on {second.name}", unconfirmed.err)
            self.assert_writes_resume(writer)


if __name__ == "__main__":
    main()
