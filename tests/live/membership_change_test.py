#!/usr/bin/python3
"""Membership changes that switch sync.strict on a default cluster, killed half-way and run again."""
import json
import os
import shutil
import signal
import subprocess

from local_cluster import LocalCluster
from scenario import Scenario, main
from waiting import until
from writer import Writer


class MembershipChange(Scenario):
    def make_cluster(self):
        return LocalCluster().set_up()

    def stored(self):
        return self.cluster["p1"].value("SELECT c FROM pg_roles, unnest(rolconfig) c WHERE c LIKE 'pgcm.members=%'")

    def kill_in_transition(self, *words):
        argv = self.cluster["p2"].pgcm(None, *words)
        with subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
            until("an intermediate version", lambda: "# transition" in self.stored())
            command.kill()
        self.assertIn("# transition", self.stored())

    def test_third_node_comes_and_goes(self):
        cluster, primary = self.cluster, self.cluster["p1"]
        self.assertEqual(primary.value("SHOW synchronous_standby_names"), 'ANY 1 ("p2", "p3")')
        self.assertNotIn("# transition", self.stored())
        until("the lease is valid well before the lock delay ends", lambda: primary.get("/primary")[0] == 200, 3)

        with Writer(cluster) as writer:
            cluster.lose_host(cluster["p3"])
            self.kill_in_transition("remove", "p3", "--yes")
            writer.wait_rows(5)
            cluster.pgcm(primary, "remove", "p3", "--yes").expect(0)
            self.assertNotIn("# transition", self.stored())
            cluster.forget(cluster["p3"])

            # As after a kill before the last step.
            primary.sql("SELECT pg_create_physical_replication_slot('pgcm_p3')")
            cluster.pgcm(primary, "remove", "p3", "--yes").expect(0)
            for unknown in ("p3", "P2"):
                cluster.pgcm(primary, "remove", unknown, "--yes").expect(2)

            cluster.lose_host(cluster["p2"])
            writer.wait_rows(5)
        self.assertEqual(writer.lost(primary), [])


class ReusedHosts(Scenario):
    def make_cluster(self):
        return LocalCluster().set_up(2)

    def test_a_new_cluster_on_the_hosts_of_a_former_one_fails_over(self):
        cluster, first, second = self.cluster, self.cluster["p1"], self.cluster["p2"]
        cluster.healthy()
        for node in cluster:
            until("its state", lambda: json.loads((node.state / "state.json").read_text())["system_identifier"])
        first.toml.rename(first.dir / "former.toml")
        refused = cluster.pgcm(first, "init", "--yes", *first.options).expect(5)
        self.assertIn("agent of a former cluster is still running", refused.err)

        cluster.end_agents()
        second.toml.unlink()
        for node in (second, first):
            os.kill(node.postmaster(), signal.SIGINT)
            until("the server stops", lambda: not node.postmaster())
            shutil.rmtree(node.data)
            (node.state / "rotation.json").write_text("of the former cluster")

        line = cluster.init(first)
        cluster.start_agents(first)
        cluster.join(second, line).expect(0)
        cluster.start_agents(second)
        self.assertIs(cluster.healthy(), first)
        for node in cluster:
            self.assertEqual([path.name for path in node.state.glob("rotation*")], ["rotation.json.before-pgcm"])
        cluster.lose_host(first)
        self.assertIs(cluster.wait_primary(first), second)
        until("it gets the clients", lambda: second.get("/primary")[0] == 200)
        cluster.start_agents(first)
        self.assertIs(cluster.healthy(), second)


class SiteSetUp(Scenario):
    """What `remove` has to leave alone."""

    def make_cluster(self):
        return LocalCluster().set_up()

    def test_a_slot_without_our_prefix(self):
        cluster, primary = self.cluster, self.cluster["p1"]
        original = primary.toml.read_text()
        self.addCleanup(primary.toml.write_text, original)
        primary.toml.write_text(original.replace("[postgres]\n", '[postgres]\nslot = "{node}"\n'))
        primary.sql("SELECT pg_create_physical_replication_slot('barman')")
        output = cluster.pgcm(primary, "remove", "barman", "--yes")
        self.assertEqual(primary.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'barman'"), 1)
        self.assertIn("not a node", output.expect(2).err)

    def test_the_standby_that_commits_wait_for(self):
        cluster, primary = self.cluster, self.cluster["p1"]
        cluster.pgcm(primary, "config", "set", "sync.mode=off", "sync.strict=false").expect(0)
        cluster.healthy()
        primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'p2'")
        primary.sql("SELECT pg_reload_conf()")
        with Writer(cluster) as writer:
            output = cluster.pgcm(primary, "remove", "p2", "--yes")
            writer.wait_rows(5)
            self.assertIn("commits would wait for p2", output.expect(5).err)
            cluster.pgcm(primary, "remove", "p3", "--yes").expect(0)
            writer.wait_rows(5)


if __name__ == "__main__":
    main()
