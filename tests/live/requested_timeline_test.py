#!/usr/bin/python3
"""A failed promotion leaves a history file, and the standby then asks for a timeline that nobody has."""
import shutil

from default_cluster import DefaultCluster
from scenario import main
from waiting import until


class LeftoverHistory(DefaultCluster):
    size = 2

    def set(self, node, name, value):
        node.sql(f"ALTER SYSTEM SET {name} = $${value}$$")
        node.sql("SELECT pg_reload_conf()")

    def test_the_standby_stays_on_the_timeline_of_its_wal(self):
        standby = self.standbys[0]
        self.cluster.kill_agents(standby)
        upstream = standby.value("SHOW primary_conninfo")
        self.set(standby, "wal_retrieve_retry_interval", "1ms")
        self.set(standby, "primary_conninfo", "")
        (fork,), = until("the end of replay", lambda: standby.sql(
            "SELECT lsn FROM pg_last_wal_replay_lsn() lsn "
            "WHERE lsn = pg_last_wal_receive_lsn() AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver)"))

        history = standby.data / "pg_wal/00000002.history"
        draft = history.with_name("draft")
        draft.write_text(f"1\t{fork}\tno recovery target specified\n")
        shutil.chown(draft, standby.data.owner(), standby.data.group())
        draft.rename(history)
        self.set(standby, "primary_conninfo", upstream)

        # Each walreceiver shows its request for a moment, until it has learnt the primary's timeline.
        def probe_with_walreceiver():
            nodes = self.cluster.pgcm(self.primary, "probe", standby.name, "--json").json["nodes"]
            return next((node for node in nodes if node["node"] == standby.name and node["wal_receiver"]), None)
        until("a request for timeline 2",
              lambda: standby.sql("SELECT FROM pg_stat_wal_receiver WHERE received_tli = 2"))
        for _ in range(3):
            self.assertEqual(until("a probe that sees the walreceiver", probe_with_walreceiver)["timeline"], 1)


if __name__ == "__main__":
    main()
