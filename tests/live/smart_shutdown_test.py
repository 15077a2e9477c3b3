#!/usr/bin/python3
"""Shutdowns by hand that do not end by themselves."""
import signal

from archiving_cluster import Archive
from default_cluster import DefaultCluster
from processes import signal_all
from scenario import main
from waiting import until


class SmartShutdown(DefaultCluster):
    """It waits for all sessions, and the other nodes' agents never close theirs."""
    size = 2

    def test_an_agent_that_starts_meanwhile_restarts_the_standby(self):
        standby = self.standbys[0]
        postmaster = standby.postmaster()
        self.cluster.kill_agents(standby)
        signal_all([postmaster], signal.SIGTERM)
        self.assertIn("shutting down", standby.role())

        self.cluster.start_agents(standby)
        until("a new postmaster", lambda: standby.postmaster() not in (None, postmaster))
        self.assertIs(self.cluster.healthy(), self.primary)


class FastShutdown(DefaultCluster):
    parts = (Archive(),)

    def shut_down_primary(self, clients):
        """Its agent starts it again, and need not give up the lease for that."""
        postmaster, timeline, logged = self.primary.postmaster(), self.primary.timeline(), len(self.primary.log())
        signal_all([postmaster], signal.SIGINT)
        until("a new postmaster", lambda: self.primary.postmaster() not in (None, postmaster), 120)
        clients.wait_rows(20)
        self.assertNotIn('action="fence"', self.primary.log()[logged:])
        self.assertIn('action="stop"', self.primary.log()[logged:])
        self.assertEqual(self.primary.timeline(), timeline)

    def test_a_silent_standby_without_agent(self):
        standby = self.standbys[0]
        with self.application() as clients:
            self.cluster.kill_agents(standby)
            receiver = standby.value("SELECT pid FROM pg_stat_wal_receiver")
            signal_all([receiver], signal.SIGSTOP)
            try:
                self.shut_down_primary(clients)
            finally:
                signal_all([receiver], signal.SIGCONT)
                self.cluster.start_agents(standby)

    def test_a_hung_archiver_while_no_standby_can_take_over(self):
        with self.application() as clients:
            segment = self.primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
            archiver = self.primary.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'")
            self.cluster.kill_agents(*self.standbys)
            signal_all([archiver], signal.SIGSTOP)
            self.shut_down_primary(clients)
            self.cluster.start_agents(*self.standbys)
        until("the last segment is archived", (self.cluster.archive / segment).exists)


if __name__ == "__main__":
    main()
