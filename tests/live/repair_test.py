#!/usr/bin/python3
"""One host stays dead while another node needs a repair. Clients must commit again without an operator."""
import signal
import time

from default_cluster import DefaultCluster
from held_programs import HeldPrograms
from processes import signal_all
from scenario import main
from site_cluster import alter_system
from waiting import until

LEASE_TTL = 7


class RepairScenario(DefaultCluster):
    def make_cluster(self):
        cluster = super().make_cluster()
        cluster.bin_dir = cluster.primary().value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        cluster.held = HeldPrograms(cluster)
        return cluster

    def setUp(self):
        super().setUp()
        self.held = self.cluster.held
        self.addCleanup(self.held.release)

    def diverge(self, primary):
        """It writes a commit that reaches no standby."""
        signal_all([pid for pid, in primary.sql("SELECT pid FROM pg_stat_replication")], signal.SIGSTOP)
        primary.sql("SET synchronous_commit = local; SELECT lo_create(0)")

    def lose_diverged(self, primary):
        """Returns its successor and the third node."""
        self.diverge(primary)
        self.cluster.lose_host(primary)
        successor = self.cluster.wait_primary(primary)
        return successor, next(node for node in self.cluster if node not in (primary, successor))

    def boot_with_held_programs(self, node):
        self.cluster.configure({"postgres.bin_dir": self.held.toml}, [node])
        self.cluster.start_agents(node)

    def boot_with_held_rewind(self, node):
        """Returns when its data directory is marked as unusable."""
        self.held.hold("pg_rewind", "after")
        self.boot_with_held_programs(node)
        self.held.wait_held("pg_rewind", "after")

    def assert_keeps_role(self, node, role, seconds):
        postmaster, deadline = node.postmaster(), time.monotonic() + seconds

        def is_over():
            self.assertEqual((node.role(), node.postmaster()), (role, postmaster))
            return time.monotonic() > deadline
        until("the time passes", is_over, seconds + 10)

    def alerts(self, node):
        return {alert["code"]: alert for alert in self.cluster.status(node)["alerts"]}


class Repair(RepairScenario):
    def test_the_only_standby_is_rewound_for_longer_than_the_lease(self):
        with self.application() as clients:
            second, third = self.lose_diverged(self.primary)
            clients.wait_rows(20, second)
            self.cluster.lose_host(second)

            self.boot_with_held_rewind(self.primary)
            self.assert_keeps_role(third, "primary", 2 * LEASE_TTL)
            self.assertNotIn("lease_no_majority", self.alerts(third))
            for node in (third, self.primary):
                self.assertEqual(self.cluster.status(node)["majority"]["holder"], third.name)
            self.held.release()
            clients.wait_rows(20, third)

            self.cluster.start_agents(second)
            self.assertIs(self.cluster.healthy(60), third)
        self.assertNotIn("pg_basebackup", self.primary.log())

    def test_the_source_of_a_rewind_is_lost(self):
        with self.application() as clients:
            second, third = self.lose_diverged(self.primary)
            clients.wait_rows(20, second)
            self.boot_with_held_rewind(self.primary)

            self.cluster.lose_host(second)
            self.assertIs(self.cluster.wait_primary(second, seconds=60), third)
            self.held.release()
            clients.wait_rows(20, third, 90)

            self.cluster.start_agents(second)
            self.assertIs(self.cluster.healthy(60), third)

    def test_the_source_is_lost_before_the_rewound_node_has_started(self):
        with self.application() as clients:
            second, third = self.lose_diverged(self.primary)
            self.boot_with_held_rewind(self.primary)
            clients.wait_rows(20, second)
            self.held.hold("start")
            (self.held.place / "after.pg_rewind").unlink()
            self.held.wait_held("start")

            self.cluster.lose_host(second)
            self.held.release()
            clients.wait_rows(20, third, 90)

            self.cluster.start_agents(second)
            self.assertIs(self.cluster.healthy(60), third)


class UnpromotableSource(RepairScenario):
    """The newest WAL is left only on a standby with nofailover."""

    def setUp(self):
        super().setUp()
        self.successor, self.source = self.standbys
        self.cluster.pgcm(self.primary, "alter", self.source.name, "nofailover=true").expect(0)
        self.addCleanup(lambda: self.cluster.pgcm(self.primary, "alter", self.source.name, "nofailover=false"))

    def assert_first_primary_takes_over(self, clients):
        clients.wait_rows(20, self.primary, 90)
        self.assertEqual(self.source.role(), "standby")
        self.cluster.start_agents(self.successor)
        self.assertIs(self.cluster.healthy(60), self.primary)

    def test_a_diverged_candidate_is_rewound_from_it(self):
        with self.application() as clients:
            self.lose_diverged(self.primary)
            clients.wait_rows(20, self.successor)
            self.cluster.lose_host(self.successor)

            self.cluster.start_agents(self.primary)
            self.assert_first_primary_takes_over(clients)
        self.assertNotIn("pg_basebackup", self.primary.log())

    def test_an_interrupted_repair_continues_from_it(self):
        with self.application() as clients:
            self.lose_diverged(self.primary)
            clients.wait_rows(20, self.successor)
            self.boot_with_held_rewind(self.primary)

            self.cluster.lose_host(self.successor)
            until("the rewind is abandoned", lambda: "rejoin_source_lost" in self.primary.log()
                  or "rejoin is abandoned" in self.primary.log(), 60)
            self.held.release()
            self.assert_first_primary_takes_over(clients)


class RecycledWalScenario(RepairScenario):
    def leave_behind(self, standby):
        """The standby is down while the others write more WAL than their slots retain."""
        others = [node for node in self.cluster if node is not standby]
        for node in others:
            alter_system(node, max_slot_wal_keep_size="16MB", wal_keep_size=0)
        self.cluster.lose_host(standby)

        for _ in range(2):
            for _ in range(4):
                self.primary.sql("SELECT lo_create(0)", 20)
                self.primary.sql("SELECT pg_switch_wal()", 20)
            self.primary.sql("CHECKPOINT", 30)
            end = self.primary.value("SELECT pg_current_wal_lsn()")
            for node in others:
                has_replayed = f"SELECT (pg_last_wal_replay_lsn() < '{end}') IS NOT TRUE"
                until("the WAL is replayed", lambda: node.value(has_replayed))
                node.sql("CHECKPOINT", 30)


class RecycledWal(RecycledWalScenario):
    def test_the_only_standby_is_cloned(self):
        second, third = self.standbys
        with self.application() as clients:
            self.leave_behind(third)
            self.cluster.lose_host(self.primary)
            self.cluster.start_agents(third)
            clients.wait_rows(20, second, 90)
            self.assertIn("pg_basebackup", third.log())

            self.cluster.start_agents(self.primary)
            self.assertIs(self.cluster.healthy(60), second)


class RecycledWalOfAnUnpromotableSource(RecycledWalScenario):
    def test_the_only_candidate_is_cloned_from_it(self):
        source, candidate = self.standbys
        self.cluster.pgcm(self.primary, "alter", source.name, "nofailover=true").expect(0)
        with self.application() as clients:
            self.leave_behind(candidate)
            self.cluster.lose_host(self.primary)
            self.cluster.start_agents(candidate)
            clients.wait_rows(20, candidate, 120)
            self.assertIn("pg_basebackup", candidate.log())

            self.cluster.start_agents(self.primary)
            self.assertIs(self.cluster.healthy(60), candidate)


class Standstill(RecycledWalScenario):
    def test_no_election_without_the_commits_that_a_repair_has_overwritten(self):
        first, (second, third) = self.primary, self.standbys
        self.leave_behind(third)
        first.sql("CREATE TABLE acknowledged ()", 20)
        self.diverge(first)
        self.cluster.lose_host(first)

        self.held.hold("pg_basebackup")
        self.boot_with_held_programs(third)
        self.assertIs(self.cluster.wait_primary(first), second)
        self.boot_with_held_rewind(first)
        self.cluster.lose_host(second)

        alert = until(lambda: f"the alert: {self.alerts(third)}",
                      lambda: self.alerts(third).get("election_blocked"), 60)
        self.assertRegex(alert["text"], f"^{third.name} is not promoted.*`pgcm promote --force` there")
        self.held.release()
        self.assert_keeps_role(third, "standby", LEASE_TTL)
        self.assertIsNone(third.value("SELECT to_regclass('acknowledged')"))

        self.held.hold("pg_basebackup")  # so that the lease rests on a proxy vote
        self.cluster.pgcm(third, "promote", "--force", "--yes", seconds=60).expect(0)
        self.held.release()
        third.sql("CREATE TABLE replicated_again ()", 90)
        # A clone shows a commit that waited during its checkpoint only after a later one.
        third.sql("INSERT INTO replicated_again DEFAULT VALUES", 20)
        until("the repaired node has the commit",
              lambda: first.role() == "standby" and first.value("SELECT to_regclass('replicated_again')"))


if __name__ == "__main__":
    main()
