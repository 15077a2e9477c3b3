#!/usr/bin/python3
"""Standbys that commits can do without move to the target of a switchover while the primary still serves clients."""
import signal
from concurrent.futures import ThreadPoolExecutor

from clients import Clients
from default_cluster import DefaultCluster
from processes import signal_all
from scenario import main
from waiting import until


def standbys_of(node):
    return {name for name, in node.sql("SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'")}


class Cascade(DefaultCluster):
    def request_switchover(self, target, moving):
        """Returns the running command. The primary's agent is suspended, so that it has not begun."""
        signal_all([self.primary.agent.pid], signal.SIGSTOP)
        self.addCleanup(self.resume_agent)
        pool = self.enterContext(ThreadPoolExecutor())
        command = pool.submit(self.cluster.pgcm, self.primary, "switchover", "--to", target.name, "--yes")
        until("the standbys move", lambda: standbys_of(target) == {node.name for node in moving})
        return command

    def resume_agent(self):
        signal_all([self.primary.agent.pid], signal.SIGCONT)


class ThreeNodes(Cascade):
    def test_commits_resume_when_the_target_is_lost(self):
        other, target = self.standbys
        postmaster = self.primary.postmaster()
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            command = self.request_switchover(target, [other])
            self.cluster.lose_host(target)
            self.resume_agent()
            command.result().expect(5)
            clients.wait_rows(20, self.primary)
        self.assertEqual(standbys_of(self.primary), {other.name})
        self.assertEqual(self.primary.postmaster(), postmaster)
        self.assertEqual(clients.lost(self.primary), [])
        self.cluster.start_agents(target)
        self.cluster.healthy()


class ThirdNodeWithoutAgent(DefaultCluster):
    def test_switchover_is_refused_unless_it_streams(self):
        first, (second, third) = self.primary, self.standbys
        self.wait_for_promises()  # only then does the target need the third node, and adopt it
        self.cluster.end_agents(third)
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            self.cluster.pgcm(first, "switchover", "--to", second.name, "--yes").expect(0)
            until("both standbys stream", lambda: standbys_of(second) == {first.name, third.name})
            third.sql("ALTER SYSTEM SET primary_conninfo = ''")
            third.sql("SELECT pg_reload_conf()")
            until("the third node is detached", lambda: standbys_of(second) == {first.name})

            postmaster = second.postmaster()
            refused = self.cluster.pgcm(second, "switchover", "--to", first.name, "--yes").expect(5)
            self.assertIn("promises_out_of_reach", refused.err)
            clients.wait_rows(20, second)
        self.assertEqual(second.postmaster(), postmaster)
        self.assertEqual(clients.lost(second), [])
        self.cluster.start_agents(third)
        self.cluster.healthy()


class FiveNodes(Cascade):
    size = 5

    def test_two_synchronous_standbys_stay(self):
        staying, target, *moving = self.standbys
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            command = self.request_switchover(target, moving)
            self.assertEqual(standbys_of(self.primary), {staying.name, target.name})
            clients.wait_rows(5, self.primary)
            self.resume_agent()
            command.result().expect(0)
            clients.wait_rows(20, target)
        self.assertIs(self.cluster.healthy(), target)
        self.assertEqual(clients.lost(target), [])


if __name__ == "__main__":
    main()
