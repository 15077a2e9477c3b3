#!/usr/bin/python3
"""A data directory that a rejoin has marked as usable keeps all acknowledged rows through a power cut. Needs root."""
import json
import shutil
import signal

from cluster import living
from held_programs import HeldPrograms
from local_cluster import LocalCluster
from loop_disk import LoopDisk
from processes import run, signal_all
from scenario import Scenario, main
from waiting import until

ROWS = 15


class ClusterWithDisk(LocalCluster):
    """The first node has a disk of its own."""

    def __init__(self):
        super().__init__()
        self.disk = None
        first = self.add_node()
        self.disk = LoopDisk(self.base / "p1.ext4", first.dir)
        shutil.chown(first.dir, self.owner, self.owner)
        line = self.init(first)
        self.start_agents(first)
        self.add_standbys(line, 2)
        self.bin_dir = first.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")

    def remove(self):
        if self in living and self.disk:
            self.lose_host(self["p1"])
            self.disk.unmount()
        super().remove()


class RejoinPower(Scenario):
    def make_cluster(self):
        return ClusterWithDisk()

    def setUp(self):
        """The primary is lost with rows that are only in its WAL, and with a commit that reached no standby."""
        self._drop(show=False)
        super().setUp()
        self.held = HeldPrograms(self.cluster)
        self.node = node = self.cluster.healthy()
        self.assertEqual(node.dir, self.cluster.disk.point)
        until("a synchronous standby", lambda: node.sql("SELECT 1 FROM pg_stat_replication WHERE sync_priority > 0"))
        node.sql("CREATE TABLE acknowledged (n int)")
        node.sql("CHECKPOINT", 60)
        node.sql(f"INSERT INTO acknowledged SELECT generate_series(1, {ROWS})")
        signal_all([pid for pid, in node.sql("SELECT pid FROM pg_stat_replication")], signal.SIGSTOP)
        node.sql("SET synchronous_commit = local; SELECT lo_create(0)")
        self.cluster.lose_host(node)
        self.cluster.wait_primary(node)

    def rejoin_until(self, program, settings):
        self.held.hold(program)
        self.cluster.configure({"postgres.bin_dir": self.held.toml, **settings}, [self.node])
        # The kernel then leaves what the rejoin writes in memory for 30 s.
        run("sync", "--file-system", self.node.dir).expect(0)
        self.cluster.start_agents(self.node)
        self.held.wait_held(program)

    def lose_other_hosts(self):
        for node in self.cluster:
            if node is not self.node:
                self.cluster.lose_host(node)

    def assert_rows_survive(self, flushed=()):
        """`flushed` are files that the kernel happens to write before the cut."""
        node = self.node
        self.cluster.lose_host(node)
        self.lose_other_hosts()
        for file in flushed:
            run("sync", file).expect(0)
        self.cluster.disk.cut_power()

        self.assertFalse((node.state / "server/rewinding").exists())
        self.cluster.as_owner("pg_ctl", "start", "-w", "-D", node.data, "-l", node.server_log)
        self.assertEqual(node.value("SELECT count(*) FROM acknowledged"), ROWS)

    def test_the_source_is_lost_after_the_crash_recovery(self):
        self.rejoin_until("pg_rewind", {})
        self.assertIn("crash recovery completed", self.node.log())
        self.lose_other_hosts()
        self.held.hold("start")
        (self.held.place / "before.pg_rewind").unlink()
        until("the rejoin fails", lambda: self.node.operation() == ("rejoin", "failed"))
        self.assert_rows_survive([*self.node.data.glob("pg_wal/0*"), self.node.data / "global/pg_control"])

    def test_a_rewind_command_that_does_not_sync(self):
        command = [f"{self.cluster.bin_dir}/pg_rewind", "--no-sync", "-D", "{data_dir}",
                   "--source-server={primary_conninfo} user=pgcm"]
        self.rejoin_until("start", {"commands.rewind": json.dumps(command), "rejoin.methods": '["rewind"]'})
        self.assert_rows_survive()

    def test_a_clone_command_that_does_not_sync(self):
        command = [f"{self.cluster.bin_dir}/pg_basebackup", "--no-sync", "-c", "fast", "-D", "{data_dir}",
                   "-d", "{primary_conninfo}", f"--waldir={self.node.dir}/wal"]
        self.rejoin_until("start", {"commands.basebackup": json.dumps(command), "rejoin.methods": '["basebackup"]'})
        self.assert_rows_survive()


if __name__ == "__main__":
    main()
