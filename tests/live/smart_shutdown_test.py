#!/usr/bin/python3
"""A smart shutdown waits for all sessions, and the other nodes' agents never close theirs."""
import signal

from default_cluster import DefaultCluster
from processes import signal_all
from scenario import main
from waiting import until


class SmartShutdown(DefaultCluster):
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


if __name__ == "__main__":
    main()
