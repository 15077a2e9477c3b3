#!/usr/bin/python3
"""A failover under each `pgcm init --durability` but the default, which defaults_test.py covers."""
import json

from default_cluster import DefaultCluster
from scenario import main
from waiting import until
from waiting_commit import WaitingCommit


class Durability(DefaultCluster):
    def assert_guarantee(self, names, text):
        until(f"the names {names!r}", lambda: self.primary.value("SHOW synchronous_standby_names") == names)
        # The time includes 20 round trips as measured by one probe, which a busy machine may delay.
        until(f"the guarantee {text!r}", lambda: text in self.cluster.status()["guarantee"]["text"])
        guarantee = self.cluster.status()["guarantee"]
        repeated = self.cluster.pgcm(self.primary, "init", "--yes", "--json", "--durability", self.durability,
                                     *self.primary.options).expect(0)
        line, = (line for line in repeated.err.splitlines() if "pgcm.guarantee/1" in line)
        for key in ("tolerated_failures", "lossless", "failover_after_ms"):
            self.assertEqual(json.loads(line)["guarantee"][key], guarantee[key], key)

    def fail_over(self):
        self.primary.sql("CREATE TABLE orders ()")
        if self.durability == "async":
            until("the table arrives", lambda: self.standbys[0].value("SELECT to_regclass('orders')"))
        self.cluster.lose_host(self.primary)
        new = self.cluster.wait_primary(self.primary)
        self.assertTrue(new.value("SELECT to_regclass('orders')"))
        return new

    def assert_rejoins(self, new):
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.healthy(), new)
        new.sql("INSERT INTO orders DEFAULT VALUES", 30)


class Relaxed(Durability):
    durability = "relaxed"

    def test_failover(self):
        self.assert_guarantee("*", "any 1 of 3 nodes may fail; commits can be lost if a standby fails too")
        self.assertEqual(self.findings(self.primary), [])
        self.assert_rejoins(self.fail_over())


class Async(Durability):
    durability, size = "async", 2

    def test_failover(self):
        self.assert_guarantee("", "the latest commits can be lost; failover after about 12 s; a network partition")
        finding, = self.findings(self.primary)
        self.assertIn("pgcm witness add NAME CONNINFO", finding["remedy"])
        new = self.fail_over()
        self.assert_rejoins(new)
        self.assertEqual(new.value("SHOW synchronous_standby_names"), "")


class Strict(Durability):
    durability, size = "strict", 2

    def test_commits_wait_after_a_failover(self):
        self.assert_guarantee('ANY 1 ("p2")', "writes can stop if p1 or p2 fails")
        new = self.fail_over()
        commit = WaitingCommit(new)
        self.assert_rejoins(new)
        self.assertEqual(commit.outcome(), "acknowledged")


if __name__ == "__main__":
    main()
