#!/usr/bin/python3
"""A primary runs out of disk space or of WAL senders, in a cluster with default settings. Root."""
import contextlib

import psycopg2
from psycopg2.extras import PhysicalReplicationConnection

from layout_cluster import LayoutScenario
from processes import run
from scenario import main
from waiting import until


class Exhaustion(LayoutScenario):
    def test_a_primary_without_room_for_wal_is_replaced(self):
        first = self.cluster.add_node()
        run("mount", "-t", "tmpfs", "-o", "size=300m,mode=700", "tmpfs", self.cluster.folder(first.data)).expect(0)
        run("chown", self.cluster.owner + ":", first.data).expect(0)
        self.found(first)
        self.complete()
        # So that only the failed start can cause the failover: there is little to recover, and no timeout ends.
        self.cluster.pgcm(first, "config", "set", "timing.primary_start_timeout=1h", seconds=120).expect(0)
        self.cluster.healthy()
        filler = self.cluster.file(first.data / "filler", "")

        with self.application() as clients:
            self.fill_disk(first, filler)
            clients.wait_rows(20, self.cluster.wait_primary(first))
            self.assertIn("No space left on device", first.log())
            filler.unlink()

    def fill_disk(self, node, filler):
        """Small files can still be written. Each round uses up a recycled segment, until the server needs a new one."""
        def has_stopped():
            with contextlib.suppress(psycopg2.Error):
                node.sql("SELECT pg_switch_wal()")
            return "PANIC" in (node.state / "server.log").read_text()

        node.sql("SELECT pg_create_physical_replication_slot('keeps_wal', true)")
        free = int(run("df", "--output=avail", "--block-size=1", node.data).expect(0).out.split()[-1])
        run("fallocate", "--length", free - (8 << 20), filler).expect(0)
        until("the server fails to write WAL", has_stopped)

    def test_a_lack_of_wal_senders_is_no_missing_grant(self):
        self.found()
        self.complete()
        self.cluster.pgcm(self.primary, "switchover", "--yes", seconds=120).expect(0)
        primary = self.cluster.healthy()

        with self.assertRaisesRegex(psycopg2.OperationalError, "max_wal_senders"):
            for _ in range(100):
                session = psycopg2.connect(**primary.superuser, connection_factory=PhysicalReplicationConnection)
                self.addCleanup(session.close)
        self.assertNotIn("missing_grant", [alert["code"] for alert in self.cluster.status(primary)["alerts"]])


if __name__ == "__main__":
    main()
