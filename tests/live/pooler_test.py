#!/usr/bin/python3
"""PgBouncer in front of a cluster with default settings: planned changes, failovers, and whoever dies in between."""
import json
import os
import signal
import time
from unittest import mock

from killed_switchover_test import MORTAL
from pgbench import APP_PASSWORD, Pgbench
from pooler import PooledCluster, Pooler, Poolers
from scenario import main
from waiting import Session, until


class Planned(PooledCluster):
    parts = [Poolers(2)]

    def open_transaction(self, pooler):
        session = self.enterContext(Session({**pooler.client, "application_name": "report"}))
        session.run("BEGIN")
        return session, session.run("SELECT pg_backend_pid()")[0][0]

    def servers(self):
        return {node.name: (node.role(), node.postmaster()) for node in self.cluster}

    def test_switchovers_and_a_restart_of_the_primary_cause_no_error(self):
        first, second = self.poolers
        with Pgbench(self.cluster, first.dsn) as one, Session(second.client) as idle:
            for _ in range(3):
                self.pgcm("switchover", "--yes")
                self.assertEqual(idle.run("SELECT host(inet_server_addr())"), [(self.cluster.primary().host,)])
                one.wait_rows()
            self.pgcm("restart", self.cluster.primary().name, "--yes")
            one.wait_rows()
        one.assert_unharmed(self)
        self.assert_poolers_follow(self.cluster.primary())

    def test_long_transaction_is_named_and_changes_nothing(self):
        before = self.servers()
        with Pgbench(self.cluster, self.pooler.dsn) as bench:
            session, pid = self.open_transaction(self.poolers[1])
            for words in (["switchover"], ["restart", self.primary.name], ["pause", self.primary.name]):
                error = self.pgcm(*words, "--yes", code=5).err
                self.assertRegex(error, f"b2 did not pause within 2.* pid {pid} .*application report")
                self.assertFalse(any(pooler.is_paused() for pooler in self.poolers))
                bench.wait_rows()
            session.run("COMMIT")
        bench.assert_unharmed(self)
        self.assertEqual(self.servers(), before)
        self.assertEqual(self.pgcm("status", "--wait", "--timeout", "30s").json["alerts"], [])

    def test_pause_cuts_off_no_login_to_the_server(self):
        primary = self.cluster.primary()
        primary.sql("CREATE DATABASE shop", 20)
        with Session({**self.pooler.client, "dbname": "shop"}) as client, Session(primary.superuser) as blocker:
            client.run("SELECT 1")
            primary.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = 'shop'", 20)
            blocker.run("BEGIN; ALTER DATABASE shop RENAME TO locked")
            for setting in ("server_connect_timeout = 60", "min_pool_size = 1"):  # until the next RELOAD
                self.pooler.console(f"SET {setting}")
            until("a login waits", lambda: primary.sql("SELECT FROM pg_locks WHERE NOT granted"))

            command = self.begin("switchover", "--yes")
            until("the pause begins", lambda: self.pooler.route()["disabled"] or command.poll() is not None)
            blocker.close()
            self.assertEqual(command.wait(120), 0)
            self.assertEqual(client.run("SELECT host(inet_server_addr())"), [(self.cluster.primary().host,)])
        self.assertIsNot(self.cluster.primary(), primary)

    def test_session_pooling_is_explained(self):
        self.pooler.console("SET pool_mode = session")
        self.addCleanup(self.pooler.console, "SET pool_mode = transaction")
        with Session(self.pooler.client) as session:
            session.run("SELECT 1")
            self.assertIn("pool_mode = session", self.pgcm("switchover", "--yes", code=5).err)
            session.run("SELECT 1")

    def test_pause_by_the_operator_stays(self):
        self.pooler.console("PAUSE")
        self.assertIn("already suspended/paused", self.pgcm("switchover", "--yes", code=5).err)
        time.sleep(5)  # longer than the agents leave a pause of their own
        self.assertTrue(self.pooler.is_paused())
        self.assertFalse(self.poolers[1].is_paused())
        self.pooler.console("RESUME")
        self.assertIs(self.cluster.primary(), self.primary)

    def test_restarted_pooler_is_repointed(self):
        if self.primary.name == "p1":  # where it points after a start
            self.pgcm("switchover", "--yes")
        self.pooler.kill()
        before = self.servers()
        self.assertIn("could not connect to the console of pooler b1", self.pgcm("switchover", "--yes", code=5).err)
        self.assertEqual(self.servers(), before)
        until("an alert", lambda: "pooler_failed" in [alert["code"] for alert in self.cluster.status()["alerts"]])
        self.assertIn("pooler_failed", self.pgcm("status", "--wait", "--timeout", "2s", code=3).out)
        self.assertIn("b1", self.pgcm("pooler", "list", code=3).json["poolers"][0]["problem"])

        self.pooler.start()
        self.assert_poolers_follow(self.cluster.primary())
        self.pgcm("status", "--wait", "--timeout", "30s")
        self.assertEqual({row["route"] for row in self.pgcm("pooler", "list").json["poolers"]},
                         {self.cluster.primary().name})

    def test_switchover_fails_if_a_pooler_stays_behind(self):
        target = self.standbys[0]
        (self.pooler.dir / f"pgcm-{target.host}-{target.port}.ini").unlink()
        self.addCleanup(self.pooler.write_files)
        error = self.pgcm("switchover", "--yes", "--to", target.name, code=1).err
        self.assertIn(f"{target.name} is primary, but pooler b1 does not point at it", error)
        self.pooler.write_files()
        self.assert_poolers_follow(target)

    def test_failover_repoints_and_ends_hung_transactions(self):
        session, _ = self.open_transaction(self.pooler)
        self.primary.freeze_host()  # its connections stay open, as after a loss of power
        new = self.cluster.wait_primary(self.primary)
        self.assert_poolers_follow(new)
        self.assertTrue(session.is_over())

        self.primary.thaw_host()
        self.assertIs(self.cluster.healthy(), new)
        self.assertNotIn(f"at {self.primary.name}", self.primary.log().rpartition("fence")[2])
        self.assert_poolers_follow(new)

    def test_password_of_another_role_in_the_environment(self):
        with mock.patch.dict(os.environ, PGPASSWORD=APP_PASSWORD):
            self.assertEqual({row["problem"] for row in self.pgcm("pooler", "list").json["poolers"]}, {None})

    def test_pause_ends_when_its_holder_dies(self):
        self.pgcm("config", "set", "timing.drain_timeout=30s")
        for number in (signal.SIGKILL, signal.SIGSTOP):
            primary = self.cluster.healthy()
            self.pgcm("status", "--wait", "--timeout", "60s")
            session, _ = self.open_transaction(self.pooler)
            command = self.begin("switchover", "--yes")
            until("the pause begins", lambda: all(pooler.is_paused() for pooler in self.poolers))
            command.kill()
            primary.agent.send_signal(number)
            until("the pause ends", lambda: not any(pooler.is_paused() for pooler in self.poolers), 20)
            session.close()
            self.cluster.kill_agents(primary)
            self.cluster.start_agents(primary)
            self.assert_poolers_follow(self.cluster.healthy())
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.pgcm("config", "unset", "timing.drain_timeout")

    def test_bad_pooler_changes_nothing(self):
        before = self.pgcm("config", "show").out
        third = Pooler(self.cluster, 3, "--database", "postgres", "--database", "shop-2.eu")
        self.addCleanup(third.kill)
        self.pgcm("config", "pgbouncer", "--database", 'odd "name"', code=2)
        for conninfo, code, message in (
                (f"host={third.host} port=1", 5, "could not connect"),
                (f"{third.conninfo} user=app", 5, "could not connect"),
                (f"{third.conninfo} password=x", 2, "has a password"),
                ("port=6432", 2, "names no host"),
                (f"host={self.pooler.host}", 2, "b1 has this address"),
                (f"host={self.primary.host} port={self.primary.port}", 5, "could not connect")):
            self.assertIn(message, self.pgcm("pooler", "add", "b3", conninfo, code=code).err)
        for file in third.dir.glob("pgcm-*.ini"):
            file.unlink()
        self.assertIn("could not load", self.pgcm("pooler", "add", "b3", third.conninfo, code=5).err)
        self.assertIn("not a pooler", self.pgcm("pooler", "remove", "b3", code=2).err)
        third.write_files()
        self.pgcm("pooler", "add", "b3", third.conninfo, "--dry-run")
        self.assertEqual(self.pgcm("config", "show").out, before)

        self.pgcm("pooler", "add", "b3", third.conninfo)
        self.assertEqual(third.writes_to(), self.primary.host)
        self.assertIn("shop-2.eu", [row["name"] for row in third.console("SHOW DATABASES")])
        self.assertIn(third.host, self.pgcm("dsn", "--pooler", node=self.cluster["p3"]).out)
        self.pgcm("pooler", "remove", "b3")
        self.assertEqual([row["name"] for row in self.pgcm("pooler", "list").json["poolers"]], ["b1", "b2"])


class StatusWaits(PooledCluster):
    """The agents raise no alert in the first seconds of a pooler's fault, but its clients cannot commit."""

    def assert_waits_for_pooler(self):
        waited = self.cluster.pgcm(self.primary, "status", "--wait", "--timeout", "1s")
        self.assertIn(waited.code, (1, 3), waited)
        self.assertIn("pooler b1", waited.out + waited.err)

    def assert_commits_after_the_wait(self):
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.assertEqual(self.pooler.writes_to(), self.cluster.primary().host)

    def test_pooler_is_down(self):
        self.pooler.kill()
        try:
            self.assert_waits_for_pooler()
        finally:
            self.pooler.start()
        self.assert_commits_after_the_wait()

    def test_restarted_pooler_points_at_a_standby(self):
        if self.primary.name == "p1":  # where it points after a start
            self.pgcm("switchover", "--yes")
            self.pgcm("status", "--wait", "--timeout", "60s")
        primary = self.cluster.primary()
        (self.pooler.dir / f"pgcm-{primary.host}-{primary.port}.ini").unlink()
        self.pooler.kill()
        self.pooler.start()
        try:
            self.assert_waits_for_pooler()
        finally:
            self.pooler.write_files()
        self.assert_commits_after_the_wait()

    def test_user_without_a_password_for_the_console_relies_on_the_agents(self):
        passfile = self.cluster.dir / ".pgpass"
        entries = passfile.read_text()
        self.addCleanup(passfile.write_text, entries)
        password = next(line for line in entries.splitlines() if ":pgcm:" in line).rpartition(":")[2]
        passfile.write_text("".join(f"*:{node.port}:*:pgcm:{password}\n" for node in self.cluster))
        waited = self.pgcm("status", "--wait", "--timeout", "60s")
        self.assertIn("could not connect to the console of pooler b1", waited.err)


class TwoNodes(PooledCluster):
    """Without a third vote, a primary that is cut off keeps running."""
    size = 2

    def points_at(self, node):
        return self.pooler.route()["host"] == node.host

    def test_former_primary_does_not_take_the_pooler_back(self):
        (successor,) = self.standbys
        self.cluster.expects_conflicts = True
        self.pooler.freeze()
        until("the primary misses the pooler", lambda: "pooler b1" in self.primary.log().rpartition("pointed")[2])
        self.primary.freeze_host()
        self.pooler.thaw()
        until("the pooler follows", lambda: self.pooler.writes_to() == successor.host, 90)

        successor.freeze_host()
        self.primary.thaw_host()
        until("it sees the pooler", lambda: "points at another" in self.primary.log() or self.points_at(self.primary))
        self.assertTrue(self.points_at(successor))

        self.cluster.kill_agents(self.primary)
        self.cluster.pgcm(self.primary, "watch", "--once")
        self.assertTrue(self.points_at(successor), "after a timer's run")
        warnings = self.primary.log().count("points at another")
        self.cluster.start_agents(self.primary)
        until("its next agent sees the pooler",
              lambda: self.primary.log().count("points at another") > warnings or self.points_at(self.primary))
        self.assertTrue(self.points_at(successor), "after a restart of the agent")
        successor.thaw_host()
        self.assertIs(self.cluster.healthy(180), successor)
        self.assert_poolers_follow(successor)

    def test_next_agent_of_the_successor_takes_a_pooler_that_was_unreachable(self):
        (successor,) = self.standbys
        self.pooler.freeze()
        self.primary.freeze_host()
        self.assertIs(self.cluster.wait_primary(self.primary), successor)
        until("it is stored", lambda: json.loads((successor.state / "state.json").read_text())["last_primary"]
              == successor.name)
        self.cluster.kill_agents(successor)
        self.pooler.thaw()
        self.cluster.start_agents(successor)
        until("the pooler follows", lambda: self.pooler.writes_to() == successor.host, 90)
        self.primary.thaw_host()
        self.assertIs(self.cluster.healthy(180), successor)

    def test_second_promotion_to_the_same_timeline_takes_the_pooler(self):
        (successor,) = self.standbys
        self.cluster.expects_conflicts = True
        self.pgcm("config", "set", "conflict.keep=manual")
        self.addCleanup(self.pgcm, "config", "unset", "conflict.keep")
        self.primary.freeze_host()
        until("the pooler follows", lambda: self.pooler.writes_to() == successor.host, 90)
        timeline = successor.timeline()
        self.primary.thaw_host()
        self.pgcm("demote", "--yes", "--to", self.primary.name, node=successor)
        self.assertIs(self.cluster.healthy(180), self.primary)
        self.assert_poolers_follow(self.primary)

        self.cluster.lose_host(self.primary)
        until("the pooler follows again", lambda: self.pooler.writes_to() == successor.host, 90)
        self.assertEqual(successor.timeline(), timeline)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.healthy(180), successor)

    def test_hung_transactions_end_after_a_reload_without_the_kill(self):
        (successor,) = self.standbys
        with Session(self.pooler.client) as hanging:
            hanging.run("BEGIN")
            self.primary.freeze_host()
            self.pooler.console(f"SET conffile = '{self.pooler.dir}/pgcm-{successor.host}-{successor.port}.ini'")
            self.pooler.console("RELOAD")
            self.assertIs(self.cluster.wait_primary(self.primary), successor)
            until("the transaction ends", hanging.is_over, 20)
        self.primary.thaw_host()
        self.assertIs(self.cluster.healthy(180), successor)
        self.assert_poolers_follow(successor)


class KilledAgent(PooledCluster):
    """An agent dies at each step of a switchover from the pause on, and stays down until the pooler runs again."""

    def test_each_step(self):
        told = self.cluster.base / "told"
        told.mkdir(mode=0o777)
        told.chmod(0o777)
        self.cluster.end_agents()
        self.cluster.use_agents(MORTAL, {"PGCM_MORTAL": str(told)})
        self.cluster.start_agents()

        steps = [("old", f"switchover {step} running")
                 for step in ("stop", "keep_down", "received", "hand_over", "promoted", "return")]
        steps += [("new", f"promote {step} running") for step in ("promote", "wait")]
        for who, step in steps:
            old = self.cluster.healthy()
            self.pgcm("status", "--wait", "--timeout", "60s")
            new = next(node for node in self.cluster if node is not old)
            victim = old if who == "old" else new
            with Pgbench(self.cluster, self.pooler.dsn) as bench:
                (told / f"{victim.name}.dies").write_text(step)
                self.begin("switchover", "--yes", "--to", new.name)
                until(f"the agent dies at {step}", lambda: victim.agent.poll() is not None)
                until(f"the pause ends after {step}", lambda: not self.pooler.is_paused(), 20)
                (told / f"{victim.name}.dies").unlink(missing_ok=True)
                self.cluster.kill_agents(victim)
                self.cluster.start_agents(victim)
                primary = self.cluster.healthy()
                self.assert_poolers_follow(primary)
            self.assertEqual(bench.lost(primary), set(), step)
            print(f"{step}: {primary.name} is primary, {bench.errors.count('aborted in')} clients failed", flush=True)


if __name__ == "__main__":
    main()
