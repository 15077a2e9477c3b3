#!/usr/bin/python3
"""A standby returns after a power loss, while the primary still has the walsender of its old connection."""
import contextlib

import psycopg2.extras

from default_cluster import DefaultCluster
from scenario import main
from waiting import until
from writer import Writer


class StaleWalsender(DefaultCluster):
    size = 2

    def test_the_standby_streams_and_acknowledges_again(self):
        standby = self.standbys[0]
        conninfo = standby.value("SHOW primary_conninfo")
        self.primary.sql("ALTER SYSTEM SET wal_sender_timeout = 0")
        self.primary.sql("SELECT pg_reload_conf()")
        self.cluster.lose_host(standby)
        until("commits wait for nobody", lambda: self.primary.value("SHOW synchronous_standby_names") == "")

        # Loopback has no half-open connections, so a client that never replies stands in for the old one.
        silent = self.enterContext(contextlib.closing(psycopg2.connect(
            conninfo, passfile=str(self.cluster.dir / ".pgpass"),
            connection_factory=psycopg2.extras.PhysicalReplicationConnection)))
        position = self.primary.value("SELECT pg_current_wal_flush_lsn()")
        silent.cursor().start_replication(slot_name=f"pgcm_{standby.name}", start_lsn=position)

        self.cluster.start_agents(standby)
        until("the standby streams", lambda: standby.role() == "standby" and standby.sql(
            "SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'"))
        until("commits wait for it", lambda: self.primary.value("SHOW synchronous_standby_names") == "*")
        with Writer(self.cluster) as writer:
            writer.wait_rows(5, self.primary)


if __name__ == "__main__":
    main()
