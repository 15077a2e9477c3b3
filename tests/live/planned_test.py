#!/usr/bin/python3
"""Rolling restarts, maintenance and scheduled switchovers on a cluster with default settings, behind PgBouncer."""
import json
import signal
import time

from clients import Clients, overlap
from pgbench import Pgbench
from pooler import PooledCluster
from processes import signal_all
from scenario import main
from waiting import PATIENCE, Session, until

STORED_OPERATION = "SELECT s FROM pg_db_role_setting, unnest(setconfig) s WHERE s LIKE 'pgcm.operation=%'"


class PlannedWork(PooledCluster):
    def postmasters(self):
        return {node.name: node.postmaster() for node in self.cluster}

    def restarted_since(self, before):
        return sorted(name for name, pid in self.postmasters().items() if pid != before[name])

    def alerts(self, code):
        return [alert for alert in self.cluster.status()["alerts"] if alert["code"] == code]

    def operation(self):
        return self.cluster.pgcm(self.cluster["p1"], "operation", "--json")

    def wait_step(self, index):
        """Polls the primary's catalog fast, because a switchover stops that server soon after its step has begun."""
        deadline = time.monotonic() + PATIENCE
        with Session(self.primary.superuser) as session:
            while time.monotonic() < deadline:
                for text, in session.run(STORED_OPERATION):
                    operation = json.loads(text.partition("=")[2])
                    if operation["state"] == "active" and operation["steps"][index]["state"] != "planned":
                        return
                time.sleep(0.005)
        self.fail(f"step {index} did not begin: {self.operation()}")


class RollingRestart(PlannedWork):
    def test_standbys_first_then_a_switchover_without_errors(self):
        before = self.postmasters()
        planned = self.pgcm("restart", "--rolling", "--dry-run").json
        self.assertEqual(self.postmasters(), before)
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            done = self.pgcm("restart", "--rolling", "--yes")
            bench.wait_rows()
        bench.assert_unharmed(self)

        self.assertEqual([step["name"] for step in done.json["steps"]], ["restart", "restart", "switchover"])
        self.assertEqual([step["what"] for step in planned["steps"]], [step["what"] for step in done.json["steps"]])
        self.assertEqual([json.loads(line)["state"] for line in done.err.splitlines()].count("done"), 3)
        self.assertEqual(self.restarted_since(before), ["p1", "p2", "p3"])
        self.assertIsNot(self.cluster.healthy(), self.primary)
        self.assertIn("rolling restart: restart", self.pgcm("history", "--table", node=self.primary).out)

    def test_pending_restarts_only_what_needs_it(self):
        before = self.postmasters()
        self.assertEqual(self.pgcm("restart", "--rolling", "--pending", "--yes").json["steps"], [])
        standby = self.standbys[0]
        standby.sql("ALTER SYSTEM SET max_files_per_process = 900")  # not even reloaded
        (step,) = self.pgcm("restart", "--rolling", "--pending", "--yes").json["steps"]
        self.assertIn("max_files_per_process", step["what"])
        self.assertEqual(self.restarted_since(before), [standby.name])
        self.assertEqual(standby.value("SHOW max_files_per_process"), "900")

        standby.sql("ALTER SYSTEM RESET max_files_per_process")
        self.pgcm("restart", "--rolling", "--pending", "--yes")
        self.assertEqual(standby.value("SHOW max_files_per_process"), "1000")

    def test_settings_restart_in_both_directions_without_errors(self):
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            for value in ("120", "100"):
                done = self.pgcm("settings", f"max_connections={value}", "--restart", "--yes")
                self.assertEqual(done.json["settings"], [])
                self.assertEqual([node.value("SHOW max_connections") for node in self.cluster], 3 * [value])
                bench.wait_rows()
        bench.assert_unharmed(self)

    def test_continues_after_kills_at_each_step(self):
        before = self.postmasters()
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            command = self.begin("restart", "--rolling", "--yes")
            for index in range(3):
                self.wait_step(index)
                command.send_signal(signal.SIGHUP)  # the terminal is closed
                self.kill_agent_and_workers(self.primary)
                self.cluster.start_agents(self.primary)
            self.pgcm("operation", "--wait")
            primary = self.cluster.healthy()
            self.assert_poolers_follow(primary)
        self.assertEqual(bench.lost(primary), set())
        self.assertEqual(self.restarted_since(before), ["p1", "p2", "p3"])
        self.assertIsNot(primary, self.primary)

    def test_cancel_ends_after_the_running_step(self):
        before = self.postmasters()
        command = self.begin("restart", "--rolling", "--yes")
        self.wait_step(0)
        self.pgcm("restart", "--rolling", "--yes", code=6)
        self.pgcm("operation", "--cancel")
        self.assertEqual(command.wait(120), 130)
        self.assertEqual(self.operation().json["state"], "cancelled")
        self.assertNotIn(self.primary.name, self.restarted_since(before))
        self.pgcm("operation", "--cancel", code=5)

    def test_a_primary_that_would_not_start_again_is_not_stopped(self):
        before = self.postmasters()
        self.primary.sql("ALTER SYSTEM SET shared_preload_libraries = 'missing'")
        self.assertIn("would not start again", self.pgcm("restart", "--rolling", "--pending", "--yes", code=5).err)
        self.assertEqual(self.postmasters(), before)
        self.primary.sql("ALTER SYSTEM RESET shared_preload_libraries")
        self.pgcm("restart", "--rolling", "--yes")

    def test_refused_while_an_agent_is_down(self):
        before = self.postmasters()
        self.cluster.end_agents(self.standbys[-1])
        self.assertIn("is not running", self.pgcm("restart", "--rolling", "--yes", code=5).err)
        self.assertIn("agent_missing", self.pgcm("status", "--wait", "--timeout", "1s", code=3).out)
        self.cluster.start_agents(self.standbys[-1])
        self.assertEqual(self.postmasters(), before)


class Maintenance(PlannedWork):
    def synchronous(self, primary):
        return [name for name, in primary.sql(
            "SELECT application_name FROM pg_stat_replication WHERE sync_state <> 'async' ORDER BY 1")]

    def test_primary_is_moved_away_and_excluded(self):
        paused = self.primary
        self.pgcm("pause", paused.name, "--dry-run")
        self.assertIn("--yes", self.pgcm("pause", paused.name, code=2).err)
        self.assertIs(self.cluster.primary(), paused)
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            self.pgcm("maintenance", paused.name, "--why", "it's a \"disk\"", "--yes")
            primary = self.cluster.healthy()
            (other,) = set(self.cluster) - {primary, paused}
            until("commits do without it", lambda: self.synchronous(primary) == [other.name])
            until("readers do without it", lambda: paused.get("/replica")[0] == 503)
            self.assertNotIn(paused.host, self.pgcm("dsn", "--readers").out)
            self.assertIn("it's a \"disk\"", self.alerts("maintenance")[0]["text"])
            self.assertIn("in maintenance", self.pgcm("switchover", "--to", paused.name, "--yes", code=5).err)
            self.assertIn(f"pgcm resume {paused.name}", self.pgcm("resume").json["steps"][-1]["detail"])
            self.assertIn("majority", self.pgcm("pause", other.name, code=5).err)
            self.assertEqual(self.pgcm("pause", paused.name).json["steps"], [])

            self.pgcm("status", "--wait")
            self.cluster.lose_host(paused)
            bench.wait_rows()
            self.cluster.start_agents(paused)
            self.pgcm("status", "--wait")
            self.pgcm("resume", paused.name)
        bench.assert_unharmed(self)
        until("commits may wait for it", lambda: len(self.synchronous(primary)) == 2)
        self.assertEqual((paused.get("/replica")[0], self.alerts("maintenance")), (200, []))

    def test_failover_works_when_the_paused_node_is_ahead(self):
        paused, other = self.standbys
        self.pgcm("pause", paused.name)
        self.pgcm("status", "--wait")
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            clients.wait_rows(20, self.primary)
            signal_all([self.primary.value("SELECT pid FROM pg_stat_replication WHERE sync_state = 'quorum'")],
                       signal.SIGSTOP)
            self.primary.sql("SET synchronous_commit = local; CREATE TABLE only_on_paused ()")
            until("its replay", lambda: paused.value("SELECT to_regclass('only_on_paused')"))
            self.cluster.lose_host(self.primary)
            self.assertIs(self.cluster.wait_primary(self.primary), other)
            clients.wait_rows(20, other)  # the paused node is the only standby left
            self.cluster.start_agents(self.primary)
            self.cluster.healthy()
        self.assertEqual((clients.lost(other), overlap(clients.rows)), ([], 0))
        self.pgcm("resume", paused.name)

    def test_scheduled_switchover(self):
        target = self.standbys[-1]
        for words, message in ((["yesterday"], "could not parse"), (["2020-01-01 02:00"], "has passed")):
            self.assertIn(message, self.pgcm("switchover", "--yes", "--at", *words, code=2).err)
        self.pgcm("switchover", "--at", "1h", "--dry-run")
        self.assertEqual(self.alerts("operation_planned"), [])

        self.pgcm("switchover", "--to", target.name, "--at", "1h", "--yes")
        shown = self.pgcm("status", "--wait", "--table").out
        self.assertRegex(shown, f"switchover to {target.name}.* is scheduled for")
        self.pgcm("switchover", "--at", "2h", "--yes", code=6)
        self.pgcm("switchover", "--cancel", node=target)
        self.assertEqual(self.alerts("operation_planned"), [])
        self.pgcm("switchover", "--cancel", code=5)

        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            scheduled = self.pgcm("switchover", "--to", target.name, "--at", "3s", "--yes").json
            self.pgcm("operation", "--wait")
            bench.wait_rows()
        bench.assert_unharmed(self)
        self.assertIs(self.cluster.healthy(), target)
        self.assertGreaterEqual(self.operation().json["steps"][0]["began"], scheduled["not_before"])


if __name__ == "__main__":
    main()
