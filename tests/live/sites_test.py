#!/usr/bin/python3
"""A passive site 80 ms away, and the planned switch to it. Needs root."""
import time

from processes import run
from scenario import main
from two_sites import OnTwoSites
from waiting import until


class PassiveSite(OnTwoSites):
    def test_bad_input_changes_nothing(self):
        before = self.cluster.status()["nodes"][0]["members"]
        for words, code, text in ((("switchover", "--site", "c", "--yes"), 2, "the sites are a, b"),
                                  (("switchover", "--site", "a", "--yes"), 5, "active one already"),
                                  (("switchover", "--to", "p4", "--yes"), 5, "add --site b"),
                                  (("switchover", "--site", "b", "--to", "p2", "--yes"), 2, "not in site b"),
                                  (("alter", self.primary.name, "passive=true"), 5, "is the primary"),
                                  (("alter", "p5", "site="), 2, "p5 has none"),
                                  (("dsn", "--site", "c"), 2, "no node is in site")):
            self.assertIn(text, self.cluster.run(self.a[1], *words, code=code).err)
        self.assertIn("is a running primary", self.cluster.run(self.b[0], "recover", "--yes", code=5).err)
        self.assertEqual(self.cluster.status()["nodes"][0]["members"], before)

    def test_clients_know_both_sites(self):
        for flags, nodes in (((), self.a + self.b), (("--site", "b"), self.b + self.a)):
            self.assertIn("host=" + ",".join(node.host for node in nodes),
                          self.cluster.run(self.a[0], "dsn", *flags).out)
        writers = self.cluster.run(self.a[0], "config", "haproxy").out.partition("listen standbys")[0]
        self.assertEqual(writers.count("\n    server "), 6)

    def test_monitoring_shows_the_sites(self):
        def get(path, *options):
            curl = ("curl", "--silent", "--noproxy", "*", "--max-time", 10, "--interface", "127.0.0.1", *options)
            return run(*self.primary.in_network(*curl, f"http://{self.primary.http}{path}")).expect(0).out
        for metric in ("pgcm_site_lag_bytes", "pgcm_site_lag_seconds"):
            self.assertRegex(get("/metrics"), rf'(?m)^{metric}{{.*site="b".*}} [\d.]+$')
        self.assertIn("p4 (b, passive)", get("/", "--header", "Accept: text/html"))

    def test_commits_and_failover_stay_in_the_active_site(self):
        with self.application() as clients:
            self.assertNotRegex(self.primary.value("SHOW synchronous_standby_names"), "p[456]")
            primary = self.assert_fails_over(self.a, clients)
            until("one stream on the link", lambda: self.cluster.sources(self.b) == [primary.name, "p4", "p4"])

            self.link.cut_link()
            began = time.monotonic()
            until("the alert", lambda: ("site_behind", None) in self.cluster.alerts(primary))
            self.cluster.power_off(primary)
            successor = self.cluster.wait_primary(primary)
            clients.wait_rows(node=successor)
            self.cluster.power_on(primary)

            def lag():
                return self.cluster.status(successor)["guarantee"]["passive_sites"][0]
            until(lambda: f"the cost of a takeover: {lag()}", lambda: (lag()["lag_ms"] or 0) > 3000)
            self.assertGreater(lag()["lag_bytes"], 0)
            self.assertLess(lag()["lag_ms"] / 1000, time.monotonic() - began + 5)
            self.link.cut_link(False)
            self.cluster.wait_active(self.a)

    def test_wal_crosses_the_link_once(self):
        first, *others = self.b
        self.assertEqual(self.cluster.sources(self.b), [self.primary.name, first.name, first.name])
        self.assertLess(self.cluster.wal_on_the_link(self.b), 1.5)

        self.cluster.power_off(first)
        until("another relay", lambda: self.cluster.sources(others) == [self.primary.name, others[0].name])
        self.assertLess(self.cluster.wal_on_the_link(others), 1.5)

        self.cluster.power_on(first)
        until("the first relay", lambda: self.cluster.sources(self.b) == [self.primary.name, first.name, first.name])
        self.cluster.wait_active(self.a)
        until("no slot is left behind", lambda: not any(
            node.sql("SELECT FROM pg_replication_slots WHERE NOT active") for node in [self.primary, *self.b]), 120)


class Switch(OnTwoSites):
    def test_there_and_back(self):
        with self.application() as clients:
            report = self.cluster.run(self.a[1], "switchover", "--site", "b", "--to", "p5", "--yes", "--json").json
            self.assertEqual({step["state"] for step in report["steps"]}, {"done"})
            self.assertEqual(self.cluster.wait_active(self.b).name, "p5")
            primary = self.assert_fails_over(self.b, clients)

            self.begin_switch("a", primary)
            self.wait_step(primary, "passivate")
            self.cluster.kill_agents(primary)
            self.cluster.start_agents(primary)
            self.cluster.run(self.a[2], "operation", "--wait")
            self.cluster.wait_active(self.a)


class InterruptedSwitch(OnTwoSites):
    def test_cancel_restores_the_votes(self):
        with self.application():
            self.begin_switch("b", self.primary)
            self.wait_step(self.primary, "passivate")
            self.cluster.run(self.a[2], "switchover", "--cancel")
            self.assertIn("was cancelled", self.cluster.pgcm(self.a[1], "operation", "--wait", seconds=300).err)
            self.assertIs(self.cluster.wait_active(self.a), self.primary)

    def test_dead_link_undoes_it(self):
        with self.application() as clients:
            self.begin_switch("b", self.primary)
            self.wait_step(self.primary, "passivate")
            self.link.cut_link()
            self.assertIn("was undone", self.cluster.run(self.a[1], "operation", "--wait", code=1).err)
            clients.wait_rows(node=self.primary)
            self.assertEqual([each["node"] for each in self.cluster.status()["nodes"]], ["p1", "p2", "p3"])
            self.link.cut_link(False)
            self.cluster.wait_active(self.a)


class SwitchWithLosses(OnTwoSites):
    def test_site_that_is_left_has_a_dead_node(self):
        with self.application():
            self.cluster.run(self.a[0], "switchover", "--site", "b", "--at", "20s", "--yes")
            self.cluster.power_off(self.b[2])
            self.assertIn("p6 is down", self.cluster.run(self.a[0], "operation", "--wait", code=5).err)
            self.assertIs(self.cluster.primary(), self.primary)
            switch = ["switchover", "--site", "b", "--yes"]
            self.assertRegex(self.cluster.run(self.a[0], *switch, code=5).err, "(?s)p6 is down.*--force")
            self.assertNotIn("--force", self.cluster.run(self.a[0], *switch, "--to", "p6", code=5).err)
            self.cluster.power_on(self.b[2])
            self.cluster.wait_active(self.a)

            self.cluster.power_off(self.a[1])
            self.cluster.run(self.a[0], *switch)
            self.cluster.power_on(self.a[1])
            self.cluster.wait_active(self.b)


class SwitchWithWitnesses(OnTwoSites):
    size = 2

    def test_new_site_continues_with_one_node(self):
        with self.application() as clients:
            self.cluster.run(self.a[0], "switchover", "--site", "b", "--yes")
            self.cluster.wait_active(self.b)
            self.assertEqual([each["node"] for each in self.cluster.status(self.b[0])["witnesses"]], ["wb"])
            self.link.cut_link()
            old = self.cluster.primary()
            self.cluster.power_off(old)
            clients.wait_rows(node=self.cluster.wait_primary(old))
            self.cluster.power_on(old)
            self.link.cut_link(False)
            self.cluster.wait_active(self.b)


if __name__ == "__main__":
    main()
