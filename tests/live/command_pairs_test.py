#!/usr/bin/python3
"""Two operators at once: one command changes the cluster, and the other is refused and changes nothing. Root."""
import json
import signal
import time

from newer_servers import bin_dir
from pooler import PooledCluster, Poolers
from processes import signal_all
from scenario import main
from waiting import Session, until

RULE = "host all nobody 192.0.2.1/32 reject"
HOLDER = """SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid)
             WHERE locktype = 'advisory' AND application_name LIKE 'pgcm-lock/%'"""


class CommandPairs(PooledCluster):
    parts = [Poolers(0)]

    def commands(self):
        standby = self.standbys[-1].name
        return [["switchover", "--yes"], ["pause"], ["maintenance", standby], ["restart", standby, "--yes"],
                ["restart", "--rolling", "--yes"], ["rebuild", standby, "--yes"], ["settings", "work_mem=5MB", "--yes"],
                ["hba", "add", RULE, "--yes"], ["alter", standby, "priority=7"], ["config", "set", "lease.ttl=6s"],
                ["rotate", "--yes"], ["remove", standby, "--yes"],
                ["witness", "add", "w1", f"host={self.cluster.subnet}.9"],
                ["upgrade", "--to", "17", "--bin-dir", str(bin_dir(17)), "--yes"]]

    def state(self):
        stored = self.cluster.primary().value(
            "SELECT setconfig::text FROM pg_db_role_setting WHERE setrole = 'pgcm'::regrole")
        return stored, [(node.postmaster(), node.value("SHOW work_mem")) for node in self.cluster]

    def stop_with_lock(self, command):
        """Lets the process run in short slices, until it has the lock on the first server."""
        with Session(self.cluster["p1"].superuser) as session:
            deadline = time.monotonic() + 60
            while time.monotonic() < deadline and command.poll() is None:
                command.send_signal(signal.SIGSTOP)
                if session.run(HOLDER):
                    return
                command.send_signal(signal.SIGCONT)
                time.sleep(0.0005)
        self.fail(f"{command.args} has not taken the lock")

    def test_1_every_command_excludes_every_other(self):
        before = self.state()
        for words in self.commands():
            first = self.begin(*words)
            self.stop_with_lock(first)
            for second in [self.begin(*others, node=self.standbys[0]) for others in self.commands()]:
                self.assertEqual(second.wait(60), 6, (words, second.args))
                self.assertIn("another command is in progress", second.stderr.read())
            first.kill()
            until("the lock ends with its process", lambda: not self.cluster["p1"].sql(HOLDER))
            self.assertEqual(self.state(), before, words)

    def test_1_servers_that_answer_late_hide_no_lock(self):
        before = self.state()
        first = self.begin("pause")
        self.stop_with_lock(first)
        postmasters = [node.postmaster() for node in self.cluster]
        for seconds in (1.5, 2.5, 3.5, 4.5):  # one of them ends just after the probe of the lock
            signal_all(postmasters, signal.SIGSTOP)
            second = self.begin("alter", self.standbys[0].name, "priority=7")
            time.sleep(seconds)
            signal_all(postmasters, signal.SIGCONT)
            self.assertEqual(second.wait(60), 6, second.stderr.read())
        self.assertEqual(self.state(), before)

    def test_2_rolling_restart_whose_command_is_gone(self):
        command = self.begin("restart", "--rolling", "--yes")
        next(line for line in command.stderr if json.loads(line)["state"] == "running")
        command.kill()
        for words in (["switchover", "--yes"], ["pause"], ["restart", "p3", "--yes"]):
            self.assertIn("in progress: rolling restart", self.pgcm(*words, code=6).err)
        self.pgcm("operation", "--wait")

    def test_2_plans_warn_of_unlogged_tables(self):
        self.primary.sql("CREATE UNLOGGED TABLE cache (i int)")
        self.addCleanup(self.primary.sql, "DROP TABLE cache")
        for words in (["switchover"], ["restart", "--rolling"], ["maintenance", self.primary.name]):
            self.assertIn("empties the unlogged tables in postgres", self.pgcm(*words, "--dry-run").out)

    def test_3_rebuild_in_a_pause_and_an_old_request(self):
        standby = self.standbys[-1]
        self.pgcm("pause")
        for verb in ("rebuild", "restart"):
            self.assertIn("the cluster is paused", self.pgcm(verb, standby.name, "--yes", code=5).err)

        # As an earlier release left it.
        request = json.dumps({"node": standby.name, "by": "me", "at_ms": int(time.time() - 3600) * 1000})
        self.replicate(f"ALTER ROLE pgcm SET pgcm.rebuild = '{request}'")
        postmaster = standby.postmaster()
        self.pgcm("resume")
        self.pgcm("restart", self.standbys[0].name, "--yes")
        self.assertEqual(standby.postmaster(), postmaster)
        self.assertNotIn("requested a re-clone", standby.log())

    def test_4_rebuild_whose_agent_ends(self):
        standby = self.standbys[-1]
        standby.agent.send_signal(signal.SIGSTOP)
        command = self.begin("rebuild", standby.name, "--yes", "--timeout", "3s")
        until("the request", lambda: "pgcm.rebuild" in self.state()[0])
        self.cluster.kill_agents(standby)
        self.assertEqual(command.wait(60), 1)
        self.assertIn("the request was withdrawn", command.stderr.read())
        self.assertNotIn("pgcm.rebuild", self.state()[0])
        self.cluster.start_agents(standby)

    def test_5_settings_that_lose_the_primary_end_the_same_on_all_nodes(self):
        for value, step in (("900", "set"), ("800", "restart")):
            old = self.primary
            command = self.begin("settings", f"max_files_per_process={value}", "--restart", "--yes",
                                 node=self.standbys[0])
            next(line for line in command.stderr if json.loads(line)["name"] == step)
            self.cluster.lose_host(old)
            self.assertEqual(command.wait(240), 1)
            self.assertIn("pgcm restart --rolling --pending", command.stderr.read())

            self.cluster.start_agents(old)
            self.setUp()
            until("it has the value", lambda: old.value(
                "SELECT pending_restart FROM pg_settings WHERE name = 'max_files_per_process'"))
            self.pgcm("restart", "--rolling", "--pending", "--yes")
            self.assertEqual([node.value("SHOW max_files_per_process") for node in self.cluster], 3 * [value])
            self.setUp()

    def test_6_standby_with_a_low_limit_streams_after_restarts_of_the_primary(self):
        """The first restart pauses its replay, and after the second one nothing would start a WAL receiver."""
        self.primary.sql("ALTER SYSTEM SET max_connections = 120")
        self.standbys[0].sql("ALTER SYSTEM SET max_connections = 120")
        for node in (self.standbys[0], self.primary):
            self.pgcm("restart", node.name, "--yes")
        until("its replay pauses", lambda: self.standbys[1].value("SELECT pg_is_wal_replay_paused()"))
        self.pgcm("restart", self.primary.name, "--yes")
        self.cluster.healthy()
        self.assertEqual(self.standbys[1].value("SHOW max_connections"), "120")


if __name__ == "__main__":
    main()
