#!/usr/bin/python3
"""A new primary is lost while a standby fetches the first segment of its timeline."""
import shutil
import signal

from default_cluster import DefaultCluster
from processes import signal_all
from scenario import main
from waiting import until


class HalfFetchedSegment(DefaultCluster):
    size = 2
    fetched_bytes = 131072  # the walreceiver's first message

    def test_the_standby_starts_and_takes_over(self):
        standby = self.standbys[0]
        self.primary.sql("CREATE TABLE kept AS SELECT generate_series(1, 10000) AS id", 30)
        segment = self.primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.cluster.kill_agents(standby)
        self.cluster.lose_host(self.primary)
        replayed = "SELECT lsn FROM pg_last_wal_replay_lsn() lsn WHERE lsn = pg_last_wal_receive_lsn()"
        (fork,), = until("the end of replay", lambda: standby.sql(replayed))
        signal_all([standby.postmaster()], signal.SIGINT)
        until("a clean shutdown", lambda: not standby.postmaster())

        # What the walreceiver leaves on timeline 2.
        wal = standby.data / "pg_wal"
        old = (wal / segment).read_bytes()
        for name, content in {"00000002.history": f"1\t{fork}\tno recovery target specified\n".encode(),
                              "00000002" + segment[8:]: old[:self.fetched_bytes].ljust(len(old), b"\0")}.items():
            (wal / name).write_bytes(content)
            shutil.chown(wal / name, wal.owner(), wal.group())

        self.cluster.start_agents(standby)
        self.assertIs(self.cluster.wait_primary(self.primary), standby)
        self.assertEqual(standby.value("SELECT count(*) FROM kept"), 10000)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.cluster.healthy(), standby)


class EmptySegment(HalfFetchedSegment):
    fetched_bytes = 0


if __name__ == "__main__":
    main()
