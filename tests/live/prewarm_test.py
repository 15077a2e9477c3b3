#!/usr/bin/python3
"""A switchover reads the primary's busiest relations into the target's cache. Needs root, and /tmp on a disk."""
import os
import shutil

from local_cluster import LocalCluster
from page_cache import loaded_share, evict
from scenario import Scenario, main
from waiting import Session, ask, until

DATABASE = "shop's data"
SCANS = {"hot": 6, "warm": 2, "unused": 0}
READ_FILE = "FUNCTION pg_read_binary_file(text, bigint, bigint, boolean)"


def in_shop(node):
    return {**node.superuser, "dbname": DATABASE}


class Prewarm(Scenario):
    def make_cluster(self):
        cluster = LocalCluster().set_up()
        primary = cluster.healthy()
        primary.sql(f'CREATE DATABASE "{DATABASE}"', 60)
        for table in SCANS:  # of 45 MiB each
            ask(in_shop(primary), f"CREATE TABLE {table} WITH (fillfactor = 10, autovacuum_enabled = off)"
                                  " AS SELECT repeat('x', 500) FROM generate_series(1, 5760)", 60)
        ask(in_shop(primary), "VACUUM ANALYZE", 60)
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.target = next(node for node in self.cluster if node is not self.primary)
        self.sql("SELECT pg_stat_reset()")
        self.sql("".join(f"SELECT count(*) FROM {table};" * scans for table, scans in SCANS.items()))
        until("the statistics", lambda: self.sql("SELECT pg_stat_get_blocks_fetched('hot'::regclass)")[0][0])

        self.primary.sql("CHECKPOINT", 60)
        self.wait_for_replay()
        self.target.sql("CHECKPOINT", 60)
        self.files = {table: self.target.data / self.sql(f"SELECT pg_relation_filepath('{table}')")[0][0]
                      for table in SCANS}
        evict(self.files.values())
        self.assertEqual(self.cached(), dict.fromkeys(SCANS, 0))

    def sql(self, text):
        return ask(in_shop(self.primary), text, 60)

    def wait_for_replay(self):
        end = self.primary.value("SELECT pg_current_wal_lsn()")
        until("the replay", lambda: self.target.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'"))

    def cached(self):
        return {table: round(loaded_share(file), 1) for table, file in self.files.items()}

    def switch_over(self, *flags):
        """Returns the detail of its first step."""
        output = self.cluster.pgcm(self.primary, "switchover", "--to", self.target.name, "--yes", "--json", *flags)
        return output.expect(0).json["steps"][0]["detail"]

    def test_reads_what_the_primary_uses_even_if_it_is_locked(self):
        self.switch_over("--dry-run")
        self.assertEqual(self.cached(), dict.fromkeys(SCANS, 0))

        with Session(in_shop(self.primary)) as session:
            session.run("BEGIN; LOCK hot")
            self.assertIn(f"read 90 MiB into the cache of {self.target.name}", self.switch_over())
        self.assertEqual(self.cached(), {"hot": 1, "warm": 1, "unused": 0})

    def test_hottest_goes_first_into_a_small_cache(self):
        self.set_cache_size("'54MB'")
        self.assertIn("read 54 MiB", self.switch_over())
        self.assertEqual(self.cached(), {"hot": 1, "warm": 0.2, "unused": 0})
        self.set_cache_size("DEFAULT")

    def set_cache_size(self, size):
        self.target.sql(f"ALTER SYSTEM SET effective_cache_size = {size}")
        self.target.sql("SELECT pg_reload_conf()")

    def test_reads_on_into_the_next_segment(self):
        """A sparse first segment stands in for a gigabyte of rows, of which only the end fits."""
        self.sql("CREATE TABLE large WITH (autovacuum_enabled = off) AS SELECT 1; SELECT pg_stat_reset()")
        self.sql("SELECT * FROM large; UPDATE pg_class SET relpages = 131072 + 5760 WHERE relname = 'large'")
        until("the statistics", lambda: self.sql("SELECT pg_stat_get_blocks_fetched('large'::regclass)")[0][0])
        self.wait_for_replay()
        first = self.target.data / self.sql("SELECT pg_relation_filepath('large')")[0][0]
        second = first.with_suffix(".1")
        second.write_bytes(bytes(45 << 20))
        shutil.chown(second, self.cluster.owner)
        with open(first, "r+b") as file:
            file.truncate(1 << 30)
        evict([second])

        self.set_cache_size("'50MB'")
        self.assertIn("read 50 MiB", self.switch_over())
        self.assertEqual(loaded_share(second), 1)
        self.set_cache_size("DEFAULT")
        ask(in_shop(self.target), "DROP TABLE large", 60)

    def test_read_that_hangs_does_not_use_up_a_long_timeout(self):
        file = self.files["warm"]
        kept = file.rename(file.with_suffix(".kept"))
        os.mkfifo(file, 0o644)
        try:
            self.assertRegex(self.switch_over("--timeout", "1h"), "read 45 MiB .* and no more")
        finally:
            os.close(os.open(file, os.O_RDWR))  # releases the backend
            kept.replace(file)
        self.assertIs(self.cluster.healthy(), self.target)

    def test_switchover_needs_no_privilege_for_it(self):
        ask({**self.primary.superuser, "dbname": "pgcm"}, f"REVOKE EXECUTE ON {READ_FILE} FROM pgcm", 20)
        self.wait_for_replay()
        self.assertRegex(self.switch_over(), "read 0 B .*permission denied")
        ask({**self.target.superuser, "dbname": "pgcm"}, f"GRANT EXECUTE ON {READ_FILE} TO pgcm", 20)


if __name__ == "__main__":
    main()
