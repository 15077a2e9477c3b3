#!/usr/bin/python3
"""The hosts' files differ in sync.strict, so the cluster cannot fail over by promises. Clients must commit again."""
from clients import Clients, overlap
from network_cluster import NetworkCluster
from scenario import Scenario, main
from waiting import until
from workload import wait_ready

RELAXED = {"sync.strict": "false"}


class MixedFiles(Scenario):
    def make_cluster(self):
        cluster = NetworkCluster()
        cluster.set_up()
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = wait_ready(self.cluster)
        self.first, self.second = (node for node in self.cluster if node is not self.primary)
        self.clients = self.enterContext(Clients(self.cluster, patience=30, finder=0, login_timeout=3))
        self.clients.wait_rows()

    def edit_files(self, settings, *nodes):
        self.cluster.configure(settings, nodes)
        for node in nodes:
            self.cluster.end_agents(node)
            self.cluster.start_agents(node)
        until("no agent uses promises", lambda: self.primary.sql(
            "SELECT 1 FROM pg_stat_activity WHERE usename = 'pgcm' AND query ~ 'sync.mode=.* [|]'"
            " HAVING count(DISTINCT application_name) = 3"
            " AND count(*) FILTER (WHERE query ~ 'strict=true') < count(*)"))

    def lose_primary_while_one_lags(self, ahead, behind):
        """Only the primary and `ahead` have the table."""
        self.cluster.cut(behind)
        self.primary.sql("CREATE TABLE newest ()", 60)
        until("the table arrives", lambda: ahead.value("SELECT to_regclass('newest')"))
        self.cluster.power_off(self.primary)
        self.cluster.mend(behind)

    def assert_takes_over(self, successor):
        self.clients.wait_rows(20, successor, 90)
        self.assertEqual(successor.value("SELECT to_regclass('newest')"), "newest")


class StrictCandidate(MixedFiles):
    def test_a_relaxed_standby_leaves_the_old_primary_for_it(self):
        self.edit_files(RELAXED, self.second)
        self.lose_primary_while_one_lags(ahead=self.first, behind=self.second)
        self.assert_takes_over(self.first)


class StrictStandbyAbstains(MixedFiles):
    def test_a_relaxed_standby_takes_over_with_its_wal(self):
        """The primary has waited for no standby, so the strict one wants to see all three nodes."""
        self.edit_files({**RELAXED, "sync.mode": '"off"'}, self.primary, self.second)
        for node in (self.primary, self.second):
            node.sql("ALTER SYSTEM SET synchronous_standby_names = ''")
            node.sql("SELECT pg_reload_conf()")
        state_file, = self.first.dir.rglob("state.json")
        until("the strict agent has seen that", lambda: "ANY 1" not in state_file.read_text())

        self.lose_primary_while_one_lags(ahead=self.first, behind=self.second)
        self.assert_takes_over(self.second)


class UnpromotableAhead(MixedFiles):
    def test_a_strict_candidate_streams_from_it(self):
        self.cluster.pgcm(self.primary, "alter", self.second.name, "nofailover=true", seconds=60).expect(0)
        self.edit_files(RELAXED, self.second)
        self.lose_primary_while_one_lags(ahead=self.second, behind=self.first)
        self.assert_takes_over(self.first)


class FirewalledPrimary(MixedFiles):
    def test_it_steps_down_though_it_keeps_its_lease(self):
        self.edit_files(RELAXED, self.second)
        self.cluster.network.drop_port(self.primary.number, self.primary.port)
        until(lambda: f"a commit on another node: {self.cluster.roles()}",
              lambda: self.clients.last_row(self.first) or self.clients.last_row(self.second), 180)
        self.clients.stop()
        self.assertIn("wal_not_delivered", self.primary.log())
        self.assertEqual(self.clients.lost(self.cluster.wait_primary(self.primary)), [])
        self.assertEqual(overlap(self.clients.rows), 0)


if __name__ == "__main__":
    main()
