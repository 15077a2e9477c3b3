#!/usr/bin/python3
"""A passive site after a long outage of the link, and in a major upgrade. Needs root."""
import time
from pathlib import Path

from newer_servers import bin_dir
from scenario import main
from two_sites import OnTwoSites
from waiting import until


class LongOutage(OnTwoSites):
    def test_site_is_copied_across_the_link_once(self):
        self.cluster.run(self.primary, "settings", "--yes", "max_slot_wal_keep_size=64MB", "wal_keep_size=0")
        self.cluster.run(self.primary, "config", "set", "rejoin.max_rate=1MB")  # a clone takes half a minute

        self.link.cut_link()
        needed = self.primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'p4'")

        def has_lost_wal():
            self.primary.sql("SELECT pg_logical_emit_message(true, '', ''); SELECT pg_switch_wal(); CHECKPOINT", 60)
            return not self.primary.sql(f"SELECT 1 FROM pg_ls_waldir() WHERE name = '{needed}'")
        until("the primary drops the WAL", has_lost_wal, 120)

        self.primary.sql("CREATE TABLE missed AS SELECT 1 AS number")
        clones = set()

        def has_caught_up():
            clones.update(self.primary.sql("SELECT application_name FROM pg_stat_replication WHERE state = 'backup'"))
            time.sleep(1)
            return (self.cluster.sources(self.b) == [self.primary.name, "p4", "p4"] and
                    all(node.value("SELECT to_regclass('missed') IS NOT NULL") for node in self.b))
        self.link.cut_link(False)
        until(lambda: f"site b streams: {self.cluster.alerts(self.primary)}", has_caught_up, 400)
        self.assertEqual(len(clones), 1, clones)
        self.assertEqual([node.value("SELECT number FROM missed") for node in self.b], [1, 1, 1])


class MajorUpgrade(OnTwoSites):
    def test_it_includes_the_passive_site(self):
        upgrade = ("upgrade", "--to", "17", "--bin-dir", bin_dir(17), "--yes")
        self.primary.sql("CREATE TABLE kept AS SELECT generate_series(1, 10000) AS number", 20)
        self.link.cut_link()
        self.assertRegex(self.cluster.run(self.primary, *upgrade, code=5).err, "p[456]")
        self.link.cut_link(False)
        self.cluster.wait_active(self.a)

        self.cluster.run(self.primary, *upgrade)
        self.cluster.run(self.primary, "upgrade", "--finish", "--yes")
        self.cluster.wait_active(self.a)
        for node in self.cluster:
            node.data = Path(node.value("SHOW data_directory"))
            self.assertEqual(int(node.value("SHOW server_version_num")) // 10000, 17)
        until("one stream on the link", lambda: self.cluster.sources(self.b) == [self.primary.name, "p4", "p4"])

        self.link.cut_link()
        for node in self.a:
            self.cluster.power_off(node)
        self.cluster.run(self.b[0], "recover", "--yes")
        self.b[0].sql("INSERT INTO kept VALUES (0)", 20)
        self.assertEqual(self.b[0].value("SELECT count(*) FROM kept"), 10001)


if __name__ == "__main__":
    main()
