#!/usr/bin/python3
"""Two nodes made by `pgcm init` and `pgcm join`, and a witness that `pgcm witness` adds and removes."""
import os
import socket
from pathlib import Path

from local_cluster import LocalCluster, LocalNode
from processes import run
from scenario import Scenario, main
from waiting import until
from writer import Writer


class Witness(LocalNode):
    """An unrelated server, prepared as in pgcm-witness(1): its role has no privileges."""

    def __init__(self, cluster):
        super().__init__("w", f"{cluster.subnet}.200", cluster)
        cluster.former_nodes.append(self)  # so that it is stopped with the cluster
        self.programs = Path(os.readlink(f"/proc/{cluster['p1'].postmaster()}/exe")).parent
        with socket.create_server((self.host, 0)) as free:
            port = free.getsockname()[1]
        self.conninfo = f"host={self.host} port={port}"
        self.execute("initdb", "--no-sync", "--auth-local=peer", "--auth-host=scram-sha-256")
        self.execute("pg_ctl", "start", "-l", self.dir / "server.log", "-o", f"-h {self.host} -p {port} -k {self.dir}")
        self.read_address()
        verifier = cluster["p1"].value("SELECT rolpassword FROM pg_authid WHERE rolname = 'pgcm'")
        self.psql(f"CREATE ROLE pgcm LOGIN PASSWORD '{verifier}'; CREATE DATABASE pgcm;")

    def execute(self, program, *words):
        run(*self.in_network(self.programs / program, "-D", self.data, *words)).expect(0)


class Witnesses(Scenario):
    """The cases share one cluster, in the order of their names."""

    def make_cluster(self):
        cluster = LocalCluster()
        first = cluster.add_node()
        line = cluster.init(first)
        cluster.start_agents(first)
        cluster.add_standbys(line, 1)
        type(self).witness = Witness(cluster)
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
        self.witness.execute("pg_ctl", "stop", "-m", "immediate")
        self.pgcm("witness", "remove", "w", "--yes").expect(0)
        self.cluster.healthy()
        self.assertNotIn("witness", self.membership())
        self.assertEqual(self.primary.postmaster(), postmaster)


if __name__ == "__main__":
    main()
