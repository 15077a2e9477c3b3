#!/usr/bin/python3
"""The passive site takes over, and the other one returns. Needs root."""
import shutil
import time

from clients import Clients
from scenario import main
from two_sites import OnTwoSites
from waiting import until


class Takeover(OnTwoSites):
    def recover(self):
        """On the first node of b that may. Returns that node and the plan."""
        for node in self.b:
            done = self.cluster.pgcm(node, "recover", "--yes", "--json", seconds=180) if node.agent else None
            if done and "has better WAL" not in done.err:
                return node, done.expect(0).json["plan"]
        raise AssertionError("each node has left it to another")

    def power_off(self, nodes):
        self.cluster.cut(*nodes)
        for node in nodes:
            self.cluster.power_off(node)

    def power_on(self, nodes):
        for node in nodes:
            self.cluster.power_on(node)

    def replicate_all(self):
        end = self.primary.value("SELECT pg_current_wal_lsn()")
        for node in self.b:
            until("the replay", lambda: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'"))

    def assert_waits(self, nodes):
        until(lambda: f"the alert: {self.cluster.alerts(nodes[0])}",
              lambda: ("site_awaited", None) in self.cluster.alerts(nodes[0]))
        for _ in range(30):  # longer than an election by the lease
            self.assertNotIn("primary", [node.role() for node in nodes])
            time.sleep(0.5)


class SiteWasDown(Takeover):
    def test_it_acknowledges_nothing_and_keeps_its_commits(self):
        with Clients(self.cluster, patience=5, login_timeout=2) as clients:
            clients.wait_rows()
            self.primary.sql("SELECT pg_create_physical_replication_slot('other')")
            self.link.cut_link()
            cut_at = time.monotonic()
            clients.wait_rows()
            self.power_off(self.a)
            lost_at = time.monotonic()

            primary, plan = self.recover()
            self.assertEqual((plan["active"], plan["passive"]), (["p4", "p5", "p6"], ["p1", "p2", "p3"]))
            self.assertIn("last_contact", plan)
            self.assertRegex(primary.value("SHOW synchronous_standby_names"), r'^ANY 1 \("p[456]", "p[456]"\)$')
            clients.wait_rows(node=primary)
            self.assertTrue(self.cluster.status(primary)["guarantee"]["lossless"])

            self.power_on(self.a)
            self.assert_waits(self.a)
            self.link.cut_link(False)
            kept = self.cluster.wait_for_kept_node(primary)
        of_a = [row for row in clients.rows if row.node in ("p1", "p2", "p3")]
        self.assertLess(max(row.acknowledged for row in of_a), lost_at + 1)
        lost = clients.lost(primary)
        self.assertTrue(lost)
        self.assertEqual([row for row in lost if row not in of_a or row.acknowledged < cut_at - 1], [])

        self.cluster.power_off(kept)
        self.cluster.power_on(kept)
        self.assertIs(self.cluster.wait_for_kept_node(primary), kept)
        line = self.cluster.pgcm(primary, "init", "--yes", "--pgdata", str(primary.data)).expect(0).out
        joined = self.cluster.join(kept, line)
        self.assertLessEqual({row.number for row in of_a}, clients.kept(kept))
        self.assertIn("commits_kept", joined.expect(5).err)
        for node in self.a:
            until(f"the health check of {node.name}", lambda: node.get("/replica")[0] == (503 if node is kept else 200))
        self.cluster.release(kept)
        self.cluster.wait_active(self.b)
        with self.application() as clients:
            self.assert_fails_over(self.b, clients)


class SiteKeptRunning(Takeover):
    def test_it_is_fenced_at_first_contact(self):
        with Clients(self.cluster, patience=5, login_timeout=2) as clients:
            clients.wait_rows()
            self.link.cut_link()
            # Both sites then have a timeline 2.
            self.cluster.power_off(self.primary)
            old = self.cluster.wait_primary(self.primary)
            self.cluster.power_on(self.primary)
            new, _ = self.recover()
            clients.wait_rows(node=new)
            clients.wait_rows(node=old)

            self.link.cut_link(False)
            until("the fence", lambda: old.role() != "primary")
            fenced_at = time.monotonic()
            kept = self.cluster.wait_for_kept_node(new)
        of_a = [row for row in clients.rows if row.node in ("p1", "p2", "p3")]
        self.assertLess(max(row.executed for row in of_a), fenced_at)
        self.assertLessEqual({row.number for row in of_a}, clients.kept(kept))
        self.assertEqual([row for row in clients.lost(new) if row not in of_a], [])
        self.cluster.release(kept)
        self.cluster.wait_active(self.b)


class WithRepository(Takeover):
    def setUp(self):
        super().setUp()
        self.repository = self.cluster.dir / "repository"
        self.repository.mkdir()
        shutil.chown(self.repository, self.cluster.owner)
        options = self.cluster.dir / "pgbackrest.conf"
        options.write_text(f"[global]\nrepo1-path={self.repository}\ncompress-type=lz4\nstart-fast=y\n")
        self.cluster.run(self.primary, "backup", "setup", "--options", options, "--yes")
        self.primary = self.cluster.wait_active(self.a)  # after the rolling restart
        self.primary.sql("CREATE TABLE notes (note text)")


class SharedRepository(WithRepository):
    def test_old_site_harms_no_backup_and_keeps_its_commits(self):
        self.cluster.run(self.primary, "backup", "now")
        before = self.cluster.run(self.primary, "backup", "list", "--json").json["backups"][-1]["timeline"]
        self.replicate_all()
        self.link.cut_link()
        self.primary.sql("INSERT INTO notes VALUES ('left behind')")
        self.power_off(self.a)
        primary, _ = self.recover()

        def backups():
            return self.cluster.run(primary, "backup", "list", "--json").json["backups"]
        until(lambda: f"a backup of the new site: {backups()}", lambda: backups()[-1]["timeline"] > before, 180)
        self.assertEqual(backups()[-1]["type"], "full")

        # Each site finds its timeline's number taken, as after promotions in both.
        of_a, history = sorted(self.repository.glob("archive/**/*.history"))[-2:]
        own = history.read_text()
        for path in (of_a, history):
            path.write_text("1\t0/FF000000\tno recovery target specified\n")

        self.power_on(self.a)
        self.link.cut_link(False)
        kept = self.cluster.wait_for_kept_node(primary)
        for _ in range(8):  # longer than restore_command stays suspended for an election
            alerts = {(each["code"], each["node"]): each["text"] for each in self.cluster.status(primary)["alerts"]}
            self.assertIn(("commits_kept", kept.name), alerts)
            time.sleep(2)
        self.assertIn("commits_kept", self.cluster.run(primary, "rebuild", kept.name, "--yes", code=5).err)
        self.assertEqual(kept.value("SELECT note FROM notes"), "left behind")
        self.cluster.release(kept)

        until("the primary's history is archived again", lambda: history.read_text() == own, 180)
        self.cluster.wait_active(self.b)
        self.cluster.run(primary, "backup", "drill")


class MissedRestore(WithRepository):
    def test_it_needs_the_link_but_not_each_node(self):
        self.cluster.run(self.primary, "backup", "now")
        self.primary.sql("INSERT INTO notes VALUES ('wanted')")
        target = self.primary.value("SELECT clock_timestamp()::text")
        self.primary.sql("DELETE FROM notes")
        self.replicate_all()
        self.link.cut_link()
        self.assertIn("site b", self.cluster.run(self.primary, "restore", "--to", target, "--yes", code=5).err)
        self.link.cut_link(False)
        self.cluster.wait_active(self.a)

        self.cluster.power_off(self.b[2])
        self.cluster.run(self.primary, "restore", "--to", target, "--yes")
        self.cluster.power_on(self.b[2])
        until(lambda: f"site b streams: {self.cluster.alerts(self.a[0])}",
              lambda: all(self.cluster.sources(self.b)), 240)
        for node in self.b:
            until("the restored row", lambda: node.value("SELECT count(*) FROM notes") == 1)


class NothingWasLost(Takeover):
    def test_all_nodes_rejoin_though_one_missed_the_takeover(self):
        for node in self.cluster:
            node.sql("ALTER SYSTEM SET autovacuum = off")
            node.sql("SELECT pg_reload_conf()")
        self.replicate_all()
        absent = self.b[2]
        self.cluster.power_off(absent)
        self.power_off(self.a)
        primary, _ = self.recover()

        # The old site reaches only the node that knows nothing of it.
        self.cluster.cut(*self.b[:2])
        self.power_on([absent, *self.a])
        self.assert_waits(self.a)
        self.cluster.mend(*self.b[:2])
        self.cluster.wait_active(self.b, 180)
        self.assertEqual(list(self.cluster.dir.glob("*/data.saved-wal/diverged-*")), [])


class TakeoverWithWitnesses(Takeover):
    size = 2

    def test_new_site_fails_over_by_itself(self):
        self.replicate_all()
        self.link.cut_link()
        self.power_off(self.a)
        primary, plan = self.recover()
        self.assertEqual((plan["active"], plan["removed_witnesses"]), (["p3", "p4", "wb"], []))
        until(lambda: f"a guarantee: {self.cluster.status(primary)['guarantee']}",
              lambda: self.cluster.status(primary)["guarantee"]["tolerated_failures"] == 1)
        with Clients(self.cluster, patience=15, login_timeout=2) as clients:
            clients.wait_rows(node=primary)
            self.cluster.power_off(primary)
            successor = self.cluster.wait_primary(primary)
            clients.wait_rows(node=successor)
        self.assertEqual(clients.lost(successor), [])


class ColdStart(Takeover):
    def reboot_without_the_link(self):
        self.link.cut_link()
        self.power_off(self.a)
        self.power_on(self.a)

    def test_it_waits_for_the_other_site_or_the_operator(self):
        with self.application() as clients:
            self.power_off(self.a)
            self.power_on(self.a)
            clients.wait_rows()
            self.cluster.wait_active(self.a)

            self.reboot_without_the_link()
            self.assert_waits(self.a)
            standby = next(node for node in self.a if node.role() == "standby")
            self.assertIn("`pgcm resume --force`", self.cluster.pgcm(standby, "status", "--table").out)
            self.cluster.run(standby, "resume", code=5)
            self.cluster.run(standby, "resume", "--force")
            clients.wait_rows()
            self.link.cut_link(False)

            self.cluster.run(self.cluster.wait_active(self.a), "config", "set", "failover.await_passive=false")
            self.reboot_without_the_link()
            clients.wait_rows()
            self.link.cut_link(False)
            self.cluster.wait_active(self.a)


if __name__ == "__main__":
    main()
