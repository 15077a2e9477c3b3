#!/usr/bin/python3
"""A server that runs but is of no use is restarted or replaced, with default settings and without an operator."""
import contextlib
import re
import threading
from pathlib import Path

import psycopg2

from default_cluster import DefaultCluster
from scenario import main
from waiting import Session, until


def remove_shared_memory(node):
    """What logind's RemoveIPC does when the last session of the server's user ends."""
    segments = set()
    for pid in node.server_processes():
        with contextlib.suppress(OSError):
            segments.update(re.findall(r"/dev/shm/PostgreSQL\.\d+$", Path(f"/proc/{pid}/maps").read_text(), re.M))
    assert segments, f"{node.name} has no dynamic shared memory"
    for segment in segments:
        Path(segment).unlink()


def start_endless_backend(node):
    """Returns its pid. It does not notice the death of its postmaster."""
    session = Session(node.superuser)
    pid = session.connection.get_backend_pid()

    def loop():
        with session, contextlib.suppress(psycopg2.Error):
            session.run("DO $$BEGIN LOOP END LOOP; END$$", 300)
    threading.Thread(target=loop, daemon=True).start()
    until("the loop runs", lambda: node.sql(f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid} AND state = 'active'"))
    return pid


class StuckServer(DefaultCluster):
    def assert_restarted_after(self, node, fault, cause):
        timeline, postmaster = self.primary.timeline(), node.postmaster()
        self.primary.sql("CHECKPOINT", 30)
        with self.application():
            fault(node)
            until(lambda: f"a new postmaster\n{node.log()}", lambda: node.postmaster() not in (None, postmaster), 40)
        self.assertIn(cause, node.log())
        self.assertIs(self.cluster.primary(), self.primary)
        self.assertEqual(self.primary.timeline(), timeline)

    def kill_postmaster_of_a_busy_backend(self, node):
        backend = start_endless_backend(node)
        node.crash()
        until("the orphan is gone", lambda: backend not in node.server_processes())

    def test_orphaned_backend_on_the_primary(self):
        self.assert_restarted_after(self.primary, self.kill_postmaster_of_a_busy_backend, "has died")

    def test_orphaned_backend_on_a_standby(self):
        self.assert_restarted_after(self.standbys[0], self.kill_postmaster_of_a_busy_backend, "has died")

    def test_removed_shared_memory_of_the_primary(self):
        self.assert_restarted_after(self.primary, remove_shared_memory, "58P01")

    def test_removed_shared_memory_of_a_standby(self):
        self.assert_restarted_after(self.standbys[0], remove_shared_memory, "58P01")

    def test_frozen_standby(self):
        standby = self.standbys[0]
        self.cluster.end_agents(standby)
        self.cluster.configure({"timing.primary_start_timeout": '"10s"'}, [standby])
        self.cluster.start_agents(standby)
        self.assert_restarted_after(standby, lambda node: node.freeze(), "has not responded")

    def test_standby_that_a_restart_does_not_cure_is_rebuilt(self):
        lost = self.standbys[0].data / "global" / "pg_filenode.map"
        with self.application():
            lost.unlink()
            until("the file is back", lost.exists, 150)

    def test_primary_that_a_restart_does_not_cure_is_replaced(self):
        """After the restart PostgreSQL crashes in a loop, until timing.primary_start_timeout has passed."""
        with self.application() as clients:
            (self.primary.data / "global" / "pg_filenode.map").unlink()
            clients.wait_rows(20, self.cluster.wait_primary(self.primary, seconds=150))


if __name__ == "__main__":
    main()
