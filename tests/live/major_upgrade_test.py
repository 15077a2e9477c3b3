#!/usr/bin/python3
"""`pgcm upgrade` on a cluster with default settings, behind PgBouncer: 15 to 17, back, again, and on to 18. Root."""
import json
import signal
import time
from pathlib import Path

from cluster import PGCM
from newer_servers import bin_dir
from pgbench import Pgbench
from pooler import PooledCluster
from processes import run, signal_all
from scenario import main
from waiting import Session, until


class MajorUpgrade(PooledCluster):
    def upgrade_to(self, version, *words):
        return ["upgrade", "--to", str(version), "--bin-dir", str(bin_dir(version)), *words]

    def versions(self):
        return [int(node.value("SHOW server_version_num")) // 10000 for node in self.cluster]

    def copies(self):
        folder = self.cluster.dir
        return sorted(str(path.parent.relative_to(folder)) for path in folder.glob("*/*/PG_VERSION"))

    def settle(self, version):
        """Healthy on that version, with no worker left. Returns the primary."""
        self.pgcm("status", "--wait", "--timeout", "120s")
        until("the workers end", lambda: not any(self.workers(node) for node in self.cluster))
        self.assertEqual(self.versions(), len(self.cluster.nodes) * [version])
        for node in self.cluster:
            node.data = Path(node.value("SHOW data_directory"))
        primary = self.cluster.healthy()
        self.assert_poolers_follow(primary)
        with Session(self.pooler.client) as session:
            self.assertEqual(session.connection.server_version // 10000, version, "what the pooler announces")
        return primary

    def record(self, node):
        try:
            return json.loads((node.state / "upgrade.json").read_text())
        except FileNotFoundError:
            return None

    def wait_step(self, coordinator, name, after=None):
        """Polls fast, because some steps are short. `after` is the id of the operation before."""
        deadline = time.monotonic() + 120
        while time.monotonic() < deadline:
            operation = (self.record(coordinator) or {"operation": {"id": after}})["operation"]
            if operation["id"] != after:
                step = next(step for step in operation["steps"] if step["name"] == name)
                if step["state"] != "planned":
                    return self.assertEqual(step["state"], "running", operation)
            time.sleep(0.002)
        self.fail(f"step {name} did not begin: {self.record(coordinator)}")

    def interrupt(self, node, whole_host=False):
        if whole_host:
            self.cluster.lose_host(node)
        else:
            signal_all(self.workers(node), signal.SIGKILL)
            self.kill_agent_and_workers(node)
        self.cluster.start_agents(node)


class Upgrade(MajorUpgrade):
    def make_cluster(self):
        cluster = super().make_cluster()
        primary = cluster.primary()
        primary.sql("CREATE EXTENSION pg_trgm; CREATE TABLE kept AS SELECT generate_series(1, 10000) AS number", 20)
        for node in cluster:
            with open(node.data / "postgresql.conf", "a") as file:
                file.write("vacuum_defer_cleanup_age = 0\n")  # gone in 16
        cluster.pgcm(primary, "settings", "work_mem=9MB", "--yes").expect(0)
        cluster.pgcm(primary, "alter", "p3", "priority=7").expect(0)
        cluster.pgcm(primary, "switchover", "--to", "p2", "--yes").expect(0)
        return cluster

    def assert_refused(self, words, message, code=5):
        before = self.copies(), [node.postmaster() for node in self.cluster]
        errors = [line for line in self.pgcm(*words, "--yes", code=code).err.splitlines() if "pgcm.step" not in line]
        self.assertIn(message, errors[0])
        self.assertEqual((self.copies(), [node.postmaster() for node in self.cluster]), before)
        self.assertEqual([self.record(node) for node in self.cluster], 3 * [None])

    def test_1_check_reports_each_node_and_changes_nothing(self):
        files = sorted(self.cluster.dir.glob("*/*"))
        self.primary.sql("SELECT pg_create_physical_replication_slot('backup')")
        copy = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'backup'"
        until("the standbys copy the slot", lambda: all(node.sql(copy) for node in self.cluster))
        check = self.pgcm(*self.upgrade_to(17, "--check")).json
        self.primary.sql("SELECT pg_drop_replication_slot('backup')")
        until("the copies are dropped", lambda: not any(node.sql(copy) for node in self.cluster))
        self.assertEqual(sorted(self.cluster.dir.glob("*/*")), files)

        self.assertEqual([(node["node"], node["slots"]) for node in check["nodes"]],
                         [(name, ["backup (lost)"]) for name in ("p2", "p1", "p3")])
        for node in check["nodes"]:
            self.assertEqual(node["bin_dir"], str(bin_dir(17)))
            self.assertEqual((node["extensions"], node["missing_extensions"]), (["pg_trgm", "plpgsql"], []))
            self.assertEqual(node["dropped_settings"], ["vacuum_defer_cleanup_age"])
            self.assertGreater(node["free_bytes"], node["needed_bytes"])
        self.assertEqual(check["without_writes_ms"], check["nodes"][1]["downtime_ms"], "commits wait for one standby")
        self.assertGreater(check["without_failover_ms"], check["without_writes_ms"])

    def test_2_obstacles_give_one_error_and_change_nothing(self):
        self.assert_refused(["upgrade", "--to", "15"], "runs PostgreSQL 15", code=2)
        self.assert_refused(["upgrade", "--to", "99"], "PostgreSQL 99 is not installed")
        self.assert_refused(["upgrade", "--rollback"], "no copy from before an upgrade")
        self.assert_refused(["upgrade", "--finish"], "no upgrade to finish")
        self.assert_refused(self.upgrade_to(17, "--set", "shared_preload_libraries=missing"), "does not start")

        sparse = self.primary.data / "base/1/999999"
        with open(sparse, "wb") as file:
            file.truncate(4 << 40)
        self.assert_refused(self.upgrade_to(17), "not enough space")
        sparse.unlink()

        for create, drop, message in (
                ("CREATE EXTENSION adminpack", "DROP EXTENSION adminpack", "lacks the extensions adminpack"),
                ("CREATE TABLE odd (function regproc)", "DROP TABLE odd", "public.odd.function"),
                ("ALTER SYSTEM SET restore_command = 'false'", "ALTER SYSTEM RESET restore_command", "WAL archive")):
            self.primary.sql(create)
            self.primary.sql("SELECT pg_reload_conf()")
            self.assert_refused(self.upgrade_to(17), message)
            self.primary.sql(drop)
            self.primary.sql("SELECT pg_reload_conf()")

        self.pooler.kill()
        self.assert_refused(self.upgrade_to(17), "could not connect to the console of pooler b1")
        self.pooler.start()

    def test_3_upgrade_without_errors_and_rollback_after_a_switchover(self):
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            done = self.pgcm(*self.upgrade_to(17, "--set", "work_mem=10MB", "--yes"))
            bench.wait_rows()
        bench.assert_unharmed(self)
        print(*(f"{step['name']} {step['took_ms']} {step['detail']}" for step in done.json["steps"]), sep="\n")
        self.assertIs(self.settle(17), self.primary)
        self.assertEqual([node.value("SHOW work_mem") for node in self.cluster], 3 * ["10MB"])
        self.assertEqual(self.primary.value("SHOW synchronous_standby_names"), 'ANY 1 ("p1", "p3")')
        self.assertEqual(self.primary.value("SELECT n_distinct FROM pg_stats WHERE tablename = 'kept'"), -1)
        self.assertEqual(self.pgcm("config", "show", "--json").json["nodes"][2]["priority"], 7)

        def unfinished():
            return [each["node"] for each in self.cluster.status()["alerts"] if each["code"] == "upgrade_unfinished"]
        until(lambda: f"a notice of each node: {unfinished()}", lambda: unfinished() == ["p1", "p2", "p3"])
        self.assertIn("not finished", self.pgcm(*self.upgrade_to(18, "--yes"), code=5).err)

        self.pgcm("switchover", "--to", "p3", "--yes")
        self.pgcm("alter", "p3", "priority=8")
        self.settle(17).sql("DELETE FROM kept WHERE number <= 77")
        until("the plan names the writes", lambda: "postgres.public.kept: 77" in
              self.pgcm("upgrade", "--rollback", "--dry-run").err)
        self.assertIn("WILL BE LOST", self.pgcm("upgrade", "--rollback", "--yes").err.splitlines()[0])
        self.assertEqual(self.cluster.streaming(self.cluster["p3"]), ["p1", "p2"])
        primary = self.settle(15)
        self.assertEqual((primary.name, primary.value("SELECT count(*) FROM kept")), ("p3", 10000))
        self.assertEqual(self.pgcm("config", "show", "--json").json["nodes"][2]["priority"], 8)

        self.assertEqual(len(self.copies()), 6)
        self.pgcm("upgrade", "--finish", "--yes")
        self.assertEqual(self.copies(), ["p1/data", "p2/data", "p3/data"])
        self.settle(15)

    def test_4_on_to_18_with_a_failover_and_a_new_node(self):
        for version in (17, 18):
            self.pgcm(*self.upgrade_to(version, "--yes"))
            self.settle(version)
            self.pgcm("upgrade", "--finish", "--yes")
            primary = self.settle(version)
        self.assertEqual(self.copies(), ["p1/data-18", "p2/data-18", "p3/data-18"])

        self.cluster.lose_host(primary)
        self.assert_poolers_follow(self.cluster.wait_primary(primary))
        self.cluster.start_agents(primary)
        primary = self.settle(18)
        self.assertEqual(primary.value("SELECT count(*) FROM kept"), 10000)

        primary.options[-1] = primary.data
        self.cluster.add_standbys(self.cluster.init(primary), 1)
        self.assertEqual(self.cluster["p4"].value("SELECT count(*) FROM kept"), 10000)


class Interrupted(MajorUpgrade):
    UPGRADE = ("prepare", "hold", "stop", "pg_upgrade", "start", "serve", "standbys", "release", "analyze")
    ROLLBACK = ("hold", "stop", "start", "standbys", "release", "serve")

    def run_with_kills(self, words, steps, hosts):
        """Kills the coordinator's agent and worker in each step, and in `hosts` its whole host, and a standby's."""
        before = (self.record(self.primary) or {"operation": {"id": None}})["operation"]["id"]
        command = self.begin(*words, "--yes")
        for step in steps:
            self.wait_step(self.primary, step, before)
            self.interrupt(self.primary, step in hosts)
            command.kill()
            if step in hosts:
                self.interrupt(self.standbys[0], whole_host=True)
        self.pgcm("operation", "--wait")

    def test_1_kill_at_each_step_of_an_upgrade_and_its_rollback(self):
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            self.run_with_kills(self.upgrade_to(17), self.UPGRADE, ("pg_upgrade", "serve"))
            self.assertIs(self.settle(17), self.primary)
        self.assertEqual(bench.lost(self.primary), set())

        self.primary.sql("CREATE TABLE on_17 ()")
        self.run_with_kills(["upgrade", "--rollback"], self.ROLLBACK, ("start",))
        self.assertIsNone(self.settle(15).value("SELECT to_regclass('on_17')"))
        self.pgcm("upgrade", "--finish", "--yes")
        self.settle(15)

    def test_2_failed_pg_upgrade_returns_to_the_old_version(self):
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            command = self.begin(*self.upgrade_to(17, "--yes"))
            self.wait_step(self.primary, "prepare")
            self.primary.sql("CREATE TABLE too_late (function regproc)")
            self.assertEqual(command.wait(120), 1)
            self.assertRegex(command.stderr.read(), "too_late.*the cluster still runs PostgreSQL 15")
            bench.wait_rows()
        bench.assert_unharmed(self)
        self.settle(15).sql("DROP TABLE too_late")
        self.assertEqual(self.copies(), ["p1/data", "p2/data", "p3/data"])

    def test_3_rollback_while_no_standby_can_be_cloned(self):
        self.begin(*self.upgrade_to(17, "--yes"))
        self.wait_step(self.primary, "pg_upgrade")
        for node in self.standbys:
            self.kill_agent_and_workers(node)
        self.wait_step(self.primary, "serve")
        self.assertIn("coordinates", self.pgcm("upgrade", "--rollback", "--yes", node=self.standbys[0], code=5).err)
        rollback = self.begin("upgrade", "--rollback", "--yes", node=self.primary)
        until("the old version is back", lambda: self.record(self.primary)["goes_back"])
        self.cluster.start_agents(*self.standbys)
        self.assertEqual(rollback.wait(120), 0, rollback.stderr.read())
        self.settle(15)
        self.pgcm("upgrade", "--finish", "--yes")
        self.assertEqual(self.copies(), ["p1/data", "p2/data", "p3/data"])

    def test_4_lost_coordinator(self):
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            self.begin(*self.upgrade_to(17, "--yes"))
            self.wait_step(self.primary, "pg_upgrade")
            self.cluster.lose_host(self.primary)
            until("the pause ends", lambda: not self.pooler.is_paused(), 20)
            forced = self.pgcm("promote", "--force", "--dry-run", node=self.standbys[0]).json
            self.assertIn("an upgrade or a restore", str(forced["reasons"]))
            for node in self.standbys:
                self.assertIn("WILL BE LOST", self.pgcm("upgrade", "--rollback", "--abandon", "--yes", node=node).err)
            new = self.cluster.wait_primary(self.primary)
            self.assert_poolers_follow(new)
        self.assertEqual(bench.lost(new), set())

        self.cluster.start_agents(self.primary)
        until("it stays down", lambda: "has left the upgrade" in (self.primary.state / "worker.log").read_text())
        self.assertIs(self.cluster.primary(), new)
        self.pgcm("upgrade", "--rollback", "--abandon", "--yes", node=self.primary)
        self.assertIs(self.settle(15), new)
        self.assertIn("abandoned", self.pgcm("operation").json["error"]["what"])


class AbandonedRollback(MajorUpgrade):
    def abandon(self, node):
        alerts = self.cluster.pgcm(node, "status").json["alerts"]
        advised = [alert["facts"].get("abandon") for alert in alerts if alert["code"] == "operation_planned"]
        self.advice.append(advised)
        self.pgcm("upgrade", "--rollback", "--abandon", "--yes", node=node)

    def test_the_returning_coordinator_overrules_nobody(self):
        """It has promoted its old copy, which the others have not seen."""
        self.advice = []
        self.pgcm(*self.upgrade_to(17, "--no-link", "--yes"))
        for name in ("p2", "p3", "p2"):
            self.settle(17)
            self.pgcm("switchover", "--to", name, "--yes")
        coordinator = self.settle(17)
        others = [node for node in self.cluster if node is not coordinator]

        before = self.record(coordinator)["operation"]["id"]
        self.begin("upgrade", "--rollback", "--yes", node=coordinator)
        self.wait_step(coordinator, "start", before)
        for node in others:
            self.kill_agent_and_workers(node)
        self.wait_step(coordinator, "standbys", before)
        self.cluster.lose_host(coordinator)
        self.cluster.start_agents(*others)
        for command in (["promote"], ["follow"], ["demote", "--yes"]):
            refusal = run(*others[0].pgcm(PGCM, *command)).expect(6)  # the fixture would repeat it
            self.assertIn("an upgrade or a restore is in progress", refusal.err)
        for node in others:
            self.abandon(node)
        successor = self.cluster.wait_primary(coordinator)
        successor.sql("CREATE TABLE acknowledged ()", 30)

        self.cluster.start_agents(coordinator)
        self.abandon(coordinator)
        self.assertIsNotNone(self.settle(15).value("SELECT to_regclass('acknowledged')"))
        self.assertIs(self.cluster.primary(), successor)
        # The first could still have kept the new version.
        self.assertEqual(self.advice, [["pgcm upgrade --abandon"], *2 * [["pgcm upgrade --rollback --abandon"]]])


if __name__ == "__main__":
    main()
