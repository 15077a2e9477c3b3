#!/usr/bin/python3
"""A failed promotion leaves a history file, and the standby then asks for a timeline that nobody has."""
import shutil
import time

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
        until("a request for timeline 2",
              lambda: standby.sql("SELECT FROM pg_stat_wal_receiver WHERE received_tli = 2"))

        # Each walreceiver shows its request for a moment, until it has learnt the primary's timeline.
        # The pauses of until() would miss most of these moments.
        deadline, probed = time.monotonic() + 300, {"wal_receiver": None}
        while not probed["wal_receiver"]:
            self.assertLess(time.monotonic(), deadline, "no probe has seen the walreceiver")
            nodes = self.cluster.pgcm(self.primary, "probe", standby.name, "--json").json["nodes"]
            probed, = (node for node in nodes if node["node"] == standby.name)
        self.assertEqual(probed["timeline"], 1)


if __name__ == "__main__":
    main()
