#!/usr/bin/python3
"""A candidate has adopted a standby without an agent, and that agent returns before the promotion."""
import signal

from cluster import CALM_LEASE
from processes import signal_all
from scenario import Scenario, main
from waiting import until
from writer import Writer


class ReturningAgent(Scenario):
    # The old primary's lease outlasts its absence.
    options = {"lease": True, "toml": {"sync.mode": '"quorum"', "sync.strict": "true", **CALM_LEASE,
                                       "lease.ttl": '"15s"'}}

    def test_it_does_not_lead_the_standby_back_to_the_old_primary(self):
        # A promotion that takes long: the test completes it.
        self.cluster.configure({"commands.promote": '["sleep", "5"]'})
        self.cluster.start_agents()
        old = self.cluster.healthy()
        candidate, adopted = (node for node in self.cluster if node is not old)
        self.wait_for_promises()

        with Writer(self.cluster) as writer:
            writer.wait_rows(20, old)
            self.cluster.kill_agents(adopted)
            # It could not be adopted with more WAL than the candidate.
            receiver = adopted.value("SELECT pid FROM pg_stat_wal_receiver")
            signal_all([receiver], signal.SIGSTOP)
            writer.wait_rows(20, old)
            old.freeze_host()
            signal_all([receiver], signal.SIGCONT)
            until("the promotion begins", lambda: 'step="archive"' in candidate.log())

            # No session shows the candidate's term any more.
            candidate.agent.send_signal(signal.SIGSTOP)
            for node in (candidate, adopted):
                node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                         f" WHERE application_name IN ('pgcm/{candidate.name}', 'pgcm-agent/{candidate.name}')")
            old.thaw_host()
            self.cluster.start_agents(adopted)
            acknowledged = len(writer.rows)
            until("the agent keeps the promise, or the old primary commits again",
                  lambda: 'rule="promises_to_candidate"' in adopted.log() or len(writer.rows) > acknowledged + 20)

            candidate.sql("SELECT pg_promote()")
            candidate.agent.send_signal(signal.SIGCONT)
            leader = self.cluster.wait_primary(old)
            writer.wait_rows(20, leader)
        self.assertEqual(writer.lost(self.cluster.healthy()), [])


if __name__ == "__main__":
    main()
