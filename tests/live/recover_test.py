#!/usr/bin/python3
"""`pgcm recover` after the majority is lost, and the return of the lost hosts."""
import json
import signal
import subprocess

from cluster import CALM_LEASE, PGCM, Cluster
from local_cluster import LocalCluster, LocalNode
from processes import signal_all
from scenario import Scenario, main
from waiting import ask, until

STRICT = {**CALM_LEASE, "sync.mode": '"quorum"', "sync.strict": "true"}


class LostMajority(Scenario):
    def make_cluster(self):
        return LocalCluster().set_up()

    def start_writing(self):
        """Returns the primary, then the standbys."""
        primary = self.cluster.healthy() if self.cluster["p1"].agent else self.cluster.settle()
        primary.sql("CREATE TABLE kept (n int)", 30)
        self.write(primary, 1, *self.cluster)
        return [primary, *(node for node in self.cluster if node is not primary)]

    def write(self, primary, number, *readers):
        primary.sql(f"INSERT INTO kept VALUES ({number})", 20)
        for node in readers:
            until(f"row {number} on {node.name}", lambda: number in self.rows(node))

    def rows(self, node):
        exists = node.value("SELECT to_regclass('kept')")
        return [n for n, in node.sql("SELECT n FROM kept ORDER BY n")] if exists else []

    def lose(self, *nodes):
        for node in nodes:
            node.freeze_host()
        for node in nodes:
            signal_all(node.stopped, signal.SIGKILL)
        self.cluster.kill_agents(*nodes)

    def recover(self, node, *words):
        return self.cluster.pgcm(node, "recover", *words, seconds=150)

    def members(self, node):
        return {member["node"] for member in self.cluster.status(node)["nodes"]}

    def assert_stands_down(self, *nodes):
        for node in nodes:
            self.assertEqual(node.agent.wait(60), 5, node.log())
            self.assertIn("recovered without this host", node.log())
            self.assertEqual(node.server_processes(), [])
            self.assertIn("no longer a member", self.cluster.pgcm(node, "watch").expect(5).err)
            self.assertIn("no longer a member", self.cluster.pgcm(node, "status", "--table").err)
            node.agent = None

    def bring_back(self, *nodes):
        """Unlike start_agents(), allows an agent to end at once."""
        for node in nodes:
            with open(node.agent_log, "ab") as log:
                node.agent = node.launch(node.pgcm(PGCM, "watch"), stdout=log, stderr=log, start_new_session=True)


class StandbySurvives(LostMajority):
    def test_cluster_is_rebuilt(self):
        old, lost, survivor = self.start_writing()
        self.assertIn("running primary", self.recover(survivor, "--yes").expect(5).err)
        self.assertIn("majority of the voters is reachable", self.recover(old, "--yes").expect(5).err)
        self.lose(old, lost)

        namesake = LocalNode("namesake", f"{self.cluster.subnet}.9", self.cluster)
        namesake.name = namesake.options[1] = old.name
        self.cluster.former_nodes.append(namesake)
        self.assertIn("pgcm recover", self.cluster.pgcm(survivor, "promote", "--force", "--yes").expect(5).err)
        self.assertIn("no_primary", self.cluster.pgcm(survivor, "remove", lost.name, "--yes").expect(5).err)
        line = " ".join([*self.cluster.join_line.split()[:-1], f"{survivor.host}:{survivor.port}"])
        self.assertIn("pgcm recover", self.cluster.join(namesake, line).expect(5).err)
        self.assertIn("their hosts respond", str(self.cluster.status(survivor)["alerts"]))  # on loopback
        election = self.cluster.pgcm(survivor, "elect").expect(5).json
        self.assertEqual((election["winner"], election["reasons"][-1]["rule"]), (None, "lease_out_of_reach"))

        self.recover(survivor).expect(2)
        text = self.recover(survivor, "--dry-run", "--table").expect(0).out
        self.assertIn("every commit after " + survivor.value("SELECT pg_last_wal_receive_lsn()"), text)
        self.assertIn("You must guarantee", text)
        self.assertEqual(survivor.role(), "standby")

        postmaster = survivor.postmaster()
        plan = self.recover(survivor, "--yes").expect(0).json["plan"]
        self.assertEqual((plan["survivors"], plan["lost"]), ([survivor.name], sorted([old.name, lost.name])))
        self.assertIn("sync.strict is off until more nodes join", plan["changes"])
        self.write(survivor, 2)
        self.assertNotIn("plan", self.recover(survivor, "--yes").expect(0).json)

        self.cluster.former_nodes[:] = [old]
        self.cluster.nodes[old.name] = namesake
        line = self.cluster.init(survivor)
        self.cluster.join(namesake, line).expect(0)
        self.cluster.start_agents(namesake)
        self.assertIn("could start a second primary", self.cluster.pgcm(survivor, "rotate", "--yes").expect(5).err)
        self.bring_back(old, lost)
        self.assert_stands_down(old, lost)
        ask({**survivor.superuser, "dbname": "pgcm"},
            "DELETE FROM pgcm.client_addresses WHERE expires_at = 'infinity'", 20)
        self.cluster.pgcm(survivor, "rotate", "--dry-run").expect(0)
        self.cluster.join(lost, line).expect(0)
        self.cluster.start_agents(lost)
        self.assertIs(self.cluster.healthy(), survivor)
        self.assertEqual(survivor.postmaster(), postmaster)

        self.write(survivor, 3)
        self.lose(survivor)
        new = self.cluster.wait_primary(survivor)
        self.write(new, 4)
        self.assertEqual(self.rows(new), [1, 2, 3, 4])


class PrimarySurvives(LostMajority):
    def store_cluster_key(self, primary, line):
        stored = json.loads((primary.state / "members.json").read_text())
        version = stored["edition"] + "0"
        primary.sql(f"ALTER ROLE pgcm SET pgcm.members = $${version} [cluster_wide]\n{line}\n{stored['toml']}$$")
        until("all agents load it", lambda: all(f'file="{node.toml}" members="{version}"' in node.log()
                                                for node in self.cluster))

    def kill_recovery(self, node, step):
        command = node.pgcm(PGCM, "recover", "--yes")
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            for line in process.stderr:
                if line.startswith("{") and step in json.loads(line).values():
                    process.kill()
            self.assertEqual(process.wait(), -signal.SIGKILL, line)

    def test_interrupted_recovery_outranks_the_old_majority(self):
        survivor, *lost = self.start_writing()
        self.store_cluster_key(survivor, 'timing.sick_after = "45s"')
        self.lose(*lost)
        for step in ("promote", "admit", "adopt"):
            self.kill_recovery(survivor, step)
        self.recover(survivor, "--yes").expect(0)
        self.write(survivor, 2)
        self.assertEqual(survivor.sql("SELECT slot_name FROM pg_replication_slots"), [])
        self.assertIn("45s", self.cluster.pgcm(survivor, "config", "show").expect(0).out)

        # Out of the survivor's reach, the other two elect a primary and store a membership of their own.
        self.lose(survivor)
        self.cluster.start_agents(*lost)
        rival = self.cluster.wait_primary(survivor)
        self.write(rival, 99)
        self.cluster.pgcm(rival, "alter", rival.name, "priority=200").expect(0)

        self.cluster.start_agents(survivor)
        self.assert_stands_down(*lost)
        self.write(survivor, 3)
        self.assertEqual(self.rows(survivor), [1, 2, 3])
        self.assertEqual(self.members(survivor), {survivor.name})


class TwoOfFive(LostMajority):
    """Managed by files, with explicit keys."""

    def make_cluster(self):
        return Cluster(nodes=5, lease=True, toml={**STRICT, "sync.count": "2", "failover.quorum": '"majority"'})

    def test_best_wal_wins(self):
        old, behind, ahead, *lost = self.start_writing()
        sender = old.value(f"SELECT pid FROM pg_stat_replication WHERE application_name = '{behind.name}'")
        signal_all([sender], signal.SIGSTOP)
        self.write(old, 2, ahead)
        self.lose(*lost, old)
        behind.crash()  # it restarts without an upstream

        self.assertIn(f"`pgcm recover` on {ahead.name}", self.recover(behind, "--yes").expect(5).err)
        changes = self.recover(ahead, "--yes").expect(0).json["plan"]["changes"]
        self.assertEqual([change.split(";")[0] for change in changes if change.startswith(("sync", "failover"))],
                         ["sync.count is set to 1"])
        self.write(ahead, 3, behind)
        self.assertEqual(self.rows(behind), [1, 2, 3])
        self.assertEqual(ahead.value("SHOW synchronous_standby_names"), f'ANY 1 ("{behind.name}")')
        self.assertEqual(self.members(behind), {ahead.name, behind.name})
        self.bring_back(old)
        self.assert_stands_down(old)


class LostWitness(LostMajority):
    def make_cluster(self):
        return Cluster(nodes=2, witnesses=1, lease=True, toml=STRICT)

    def test_paused_standby_survives(self):
        old, survivor = self.start_writing()
        witness, = self.cluster.witnesses.values()
        self.cluster.pgcm(old, "pause").expect(0)
        self.write(old, 2, survivor)
        self.cluster.stop_server(witness)
        self.lose(old)

        plan = self.recover(survivor, "--yes").expect(0).json["plan"]
        self.assertEqual(plan["removed_witnesses"], [witness.name])
        self.assertIn("the pause ends", plan["changes"])
        self.write(survivor, 3)
        self.assertEqual(self.rows(survivor), [1, 2, 3])
        self.assertNotIn("paused", str(self.cluster.status(survivor)["alerts"]))


class OneOfTwo(LostMajority):
    def make_cluster(self):
        return Cluster(nodes=2)

    def test_primary_without_a_lease_keeps_running(self):
        survivor, lost = self.start_writing()
        postmaster = survivor.postmaster()
        self.lose(lost)
        self.recover(survivor, "--yes").expect(0)
        self.write(survivor, 2)
        self.assertEqual((survivor.postmaster(), self.members(survivor)), (postmaster, {survivor.name}))


class ForcedPromotion(LostMajority):
    def make_cluster(self):
        return Cluster(lease=True, toml={**STRICT, "failover.mode": '"manual"'})

    def test_succeeds_only_with_the_lease(self):
        old, first, second = self.start_writing()
        until("failover by promises", lambda: json.loads((first.state / "state.json").read_text()).get("by_promises"))
        self.lose(old)
        self.cluster.pgcm(first, "promote", "--force", "--yes").expect(0)
        self.write(first, 2, second)
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), first)

        self.cluster.pgcm(second, "promote", "--force", "--yes", "--timeout", "10s").expect(1)


if __name__ == "__main__":
    main()
