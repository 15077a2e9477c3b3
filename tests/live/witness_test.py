#!/usr/bin/python3
"""Two nodes made by `pgcm init` and `pgcm join`, and a witness that `pgcm witness` adds and removes."""
from local_cluster import LocalCluster
from processes import run
from scenario import Scenario, main
from waiting import until
from witness_server import WitnessServer
from writer import Writer


class Witnesses(Scenario):
    """The cases share one cluster, in the order of their names."""

    def make_cluster(self):
        # two_nodes_test.py has the default durability, whose standby would not ask for votes.
        cluster = LocalCluster().set_up(2, "auto")
        type(self).witness = WitnessServer(cluster["p1"], f"{cluster.subnet}.200")
        self.addClassCleanup(self.witness.remove)
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standby, = (node for node in self.cluster if node is not self.primary)

    def pgcm(self, *words):
        return self.cluster.pgcm(self.primary, *words)

    def membership(self):
        return self.primary.value("SELECT c FROM pg_roles, unnest(rolconfig) c WHERE c LIKE 'pgcm.members=%'")

    def votes(self, node):
        return ((node.get("/view")[1] or {}).get("lease") or {"votes": []})["votes"]

    def ensure_witness(self):
        self.pgcm("witness", "add", "w", self.witness.conninfo).expect(0)
        until("three valid votes",
              lambda: sum((vote["valid_for_ms"] or 0) > 0 for vote in self.votes(self.primary)) == 3)

    def test_1_invalid_witness_changes_nothing(self):
        before, valid = self.membership(), self.witness.conninfo
        for name, conninfo, code, cause in (
                ("w", f"{valid} password=hunter2", 2, "has a password"),
                ("w", f"{valid} dbname=postgres", 2, "same database"),
                ("p2", valid, 2, "already"),
                ("w", f"host={self.witness.host} port=1", 5, "cannot add the witness"),
                ("w", f"host={self.witness.host},{self.standby.host}", 5, "several hosts"),
                ("w", f"host={self.standby.host} port={self.standby.port}", 5, "a server of this cluster")):
            output = self.pgcm("witness", "add", name, conninfo).expect(code)
            self.assertIn(cause, output.out + output.err)
            self.assertNotIn("hunter2", output.out + output.err)
        self.pgcm("witness", "remove", "p2", "--yes").expect(2)
        self.pgcm("witness", "add", "w", valid, "--dry-run").expect(0)
        self.assertEqual(self.membership(), before)

    def test_2_every_agent_must_be_able_to_log_in(self):
        before, usual = self.membership(), self.cluster.agents
        self.cluster.end_agents(self.standby)
        self.pgcm("witness", "add", "w", self.witness.conninfo).expect(5)

        # This agent has passwords for the nodes only.
        entries = (self.cluster.dir / ".pgpass").read_text()
        passfile = self.cluster.dir / "nodes.pgpass"
        run("cp", "-p", self.cluster.dir / ".pgpass", passfile).expect(0)
        passfile.write_text(f"{self.witness.host}:*:*:pgcm:wrong\n{entries}")
        self.cluster.agents = (usual[0], {"PGPASSFILE": str(passfile)})
        self.cluster.start_agents(self.standby)
        self.cluster.agents = usual
        self.cluster.healthy()

        output = self.pgcm("witness", "add", "w", self.witness.conninfo).expect(5)
        self.assertIn(f"the agent of {self.standby.name} could not log in", output.out + output.err)
        self.assertIn("password authentication failed", self.standby.log())
        self.assertEqual(self.membership().split(" ", 1)[1], before.split(" ", 1)[1])
        passfile.write_text(entries)

    def test_3_third_voter_starts_the_lease_without_a_lock_delay(self):
        self.pgcm("witness", "add", "w", self.witness.conninfo).expect(0)
        until("the primary holds three locks", lambda: sum(vote["held"] for vote in self.votes(self.primary)) == 3)
        until("the lease is valid well before the lock delay ends", lambda: self.primary.get("/primary")[0] == 200, 3)
        self.pgcm("witness", "add", "twin", self.witness.conninfo).expect(5)

    def test_4_survives_the_loss_of_the_primary(self):
        self.ensure_witness()
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)
            self.cluster.lose_host(self.primary)
            writer.wait_rows(5, self.standby)
        self.assertEqual(writer.lost(self.standby), [])
        self.cluster.start_agents(self.primary)
        self.cluster.healthy()
        self.pgcm("switchover", "--to", self.primary.name, "--yes").expect(0)

    def test_5_lost_standby_is_replaced(self):
        self.ensure_witness()
        postmaster = self.primary.postmaster()
        self.cluster.lose_host(self.standby)
        self.cluster.forget(self.standby)
        self.pgcm("remove", self.standby.name, "--yes").expect(0)
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)

        # It returns unaware of its removal, while the primary is unreachable. The witness must deny it a majority.
        self.primary.freeze_host()
        self.cluster.start_agents(self.standby)
        until("the witness denies its vote", lambda: "newer membership" in str(self.votes(self.standby)))
        self.assertEqual(self.standby.role(), "standby")
        self.cluster.kill_agents(self.standby)
        self.primary.thaw_host()

        self.cluster.add_standbys(self.cluster.init(self.primary), 1)
        self.cluster.healthy()
        self.assertEqual(len(self.votes(self.primary)), 3)
        self.assertEqual(self.primary.postmaster(), postmaster)

    def test_6_lost_witness_is_removed(self):
        self.ensure_witness()
        postmaster = self.primary.postmaster()
        self.witness.kill()
        self.pgcm("witness", "remove", "w", "--yes").expect(0)
        self.cluster.healthy()
        self.assertNotIn("witness", self.membership())
        self.assertEqual(self.primary.postmaster(), postmaster)


if __name__ == "__main__":
    main()
