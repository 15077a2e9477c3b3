#!/usr/bin/python3
"""Healthy means that the next failover would work, and planned work raises no alarm."""
import os
import re
import shutil
import signal
import socket
from pathlib import Path

from default_cluster import DefaultCluster
from processes import run
from scenario import main
from waiting import until


class Readiness(DefaultCluster):
    def reload(self, node):
        loaded = node.log().count(" configuration: ")
        node.agent.send_signal(signal.SIGHUP)
        until("the agent reloads", lambda: node.log().count(" configuration: ") > loaded)

    def test_1_join_reload_and_switchover_raise_no_alarm(self):
        for node in self.cluster:
            self.reload(node)
            self.assertEqual(self.cluster.status()["verdict"], "healthy")
        self.cluster.pgcm(self.primary, "switchover", "--yes").expect(0)
        status = self.cluster.status()
        self.assertEqual(status["verdict"], "healthy", status["alerts"])
        self.setUp()
        for node in self.cluster:
            self.assertRegex(node.log(), r"(?m)^\S+ +info ")
            self.assertEqual(re.findall(r"(?m)^\S+ +(?:warn|error).*", node.log()), [])
            statuses = [turn["status"] for turn in node.turns()]
            self.assertLessEqual({alert["severity"] for status in statuses for alert in status["alerts"]}, {"notice"})
            self.assertIn("degraded", [status["verdict"] for status in statuses], "the verdict is not held back")

    def test_2_stopped_agents(self):
        self.cluster.end_agents(*self.standbys)
        self.wait_alert("agent_missing", *self.standbys)
        until("the primary's agent logs it", lambda: re.search(r'warn.*code="agent_missing"', self.primary.log()))
        self.cluster.start_agents(*self.standbys)

    def test_2b_failed_start_leaves_no_second_guard(self):
        postmaster = self.primary.postmaster()
        self.cluster.end_agents(self.primary)
        with socket.create_server((self.primary.host, 9889)):
            self.assertIn("cannot listen", self.cluster.pgcm(self.primary, "watch").err)
        self.cluster.start_agents(self.primary)
        self.assertEqual(sum("internal-guard" in line for line in self.primary.processes().values()), 1)
        self.assertEqual(self.cluster.healthy().postmaster(), postmaster)

    def test_3_rule_missing_in_pg_hba_conf(self):
        def allow(node):
            with open(node.data / "pg_hba.conf", "a") as file:
                file.write("host shop app 127.9.9.0/24 scram-sha-256\n")
            node.sql("SELECT pg_reload_conf()")

        allow(self.primary)
        alert = self.wait_alert("hba_differs", *self.standbys)[0]
        lines = (self.primary.data / "pg_hba.conf").read_text().splitlines()
        self.assertIn("shop app", lines[alert["facts"]["line"] - 1])
        plan = self.cluster.pgcm(self.primary, "switchover", "--dry-run").expect(0).out
        self.assertIn("could lock clients out", plan)
        allow(self.standbys[0])
        self.wait_alert("hba_differs", self.standbys[1])
        allow(self.standbys[1])

    def test_4_slots_left_on_a_standby(self):
        standby = self.standbys[0]
        for slot in (f"pgcm_{standby.name}", "pgcm_removed", "barman"):
            standby.sql(f"SELECT pg_create_physical_replication_slot('{slot}', true)")
        kept = [("barman",), *sorted((f"pgcm_{node.name}",) for node in self.cluster if node is not standby)]
        until("only the site's own slot and those of the other nodes are left",
              lambda: standby.sql("SELECT slot_name FROM pg_replication_slots ORDER BY 1") == kept)
        standby.sql("SELECT pg_drop_replication_slot('barman')")

    def test_5_replaced_binary(self):
        standby = self.standbys[0]
        installed = Path(os.readlink(f"/proc/{standby.postmaster()}/exe"))
        copy = shutil.copy(installed, self.cluster.base)
        self.cluster.end_agents(standby)
        for words in (["stop"], ["start", "-p", copy, "-l", standby.server_log]):
            run(*standby.in_network(installed.with_name("pg_ctl"), "-D", standby.data, *words)).expect(0)
        self.cluster.start_agents(standby)
        self.cluster.healthy()
        os.replace(shutil.copy(installed, copy + ".new"), copy)  # as dpkg does
        self.wait_alert("binary_replaced", standby)
        self.cluster.pgcm(self.primary, "restart", standby.name, "--yes").expect(0)

    def test_6_host_with_half_open_sessions_is_replaced(self):
        dead = self.standbys[-1]
        dead.freeze_host()
        self.cluster.pgcm(self.primary, "remove", dead.name, "--yes", seconds=120).expect(0)
        self.cluster.forget(dead)
        replacement = self.cluster.add_node()
        self.cluster.join(replacement, self.cluster.init(self.primary)).expect(0)
        self.cluster.start_agents(replacement)
        self.cluster.lose_host(dead)
        self.assertIs(self.cluster.healthy(), self.primary)

    def test_7_strict_failover_without_track_activities(self):
        self.wait_for_promises()
        # As in a cluster whose roles an older release created.
        self.primary.sql("ALTER ROLE pgcm RESET track_activities; REVOKE SET ON PARAMETER track_activities FROM pgcm")
        self.primary.sql("CREATE TABLE acknowledged ()")
        for node in self.cluster:
            until("the change is replayed", lambda: node.value("SELECT to_regclass('acknowledged')"))
            node.sql("ALTER SYSTEM SET track_activities = off")
            node.sql("SELECT pg_reload_conf()")
            node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name ~ '^pgcm-agent/'")
        self.wait_alert("agent_status_hidden", *self.cluster)
        self.cluster.lose_host(self.primary)
        self.cluster.wait_primary(self.primary).sql("INSERT INTO acknowledged DEFAULT VALUES", 30)


class RevokedMonitor(DefaultCluster):
    def test_a_restarted_standby_follows_all_the_same(self):
        """A GRANT on the primary reaches only a standby that streams."""
        standby = self.standbys[0]
        with self.application():
            self.replicate("REVOKE pg_monitor FROM pgcm")
            postmaster = standby.postmaster()
            os.kill(postmaster, signal.SIGINT)
            until("its agent starts it", lambda: standby.postmaster() not in (None, postmaster))
            until(lambda: f"it streams again: {standby.log()}", self.cluster.is_well, 60)
            self.primary.sql("GRANT pg_monitor TO pgcm")


class RevokedGrant(DefaultCluster):
    def test_a_failover_repoints_the_standbys_all_the_same(self):
        """A GRANT on the new primary could not reach them."""
        self.wait_for_promises()
        self.primary.sql("REVOKE ALTER SYSTEM ON PARAMETER primary_conninfo FROM pgcm; CREATE TABLE acknowledged ()")
        for node in self.cluster:
            until("the change is replayed", lambda: node.value("SELECT to_regclass('acknowledged')"))

        self.cluster.lose_host(self.primary)
        successor = self.cluster.wait_primary(self.primary)
        successor.sql("INSERT INTO acknowledged DEFAULT VALUES", 30)

        successor.sql("GRANT ALTER SYSTEM ON PARAMETER primary_conninfo TO pgcm")
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.healthy(180), successor)


if __name__ == "__main__":
    main()
