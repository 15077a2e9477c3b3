#!/usr/bin/python3
"""The primary keeps its lease while the agents load a new membership, also with slow logins and slow hooks."""
import contextlib
import signal
import time

from default_cluster import DefaultCluster
from scenario import main
from waiting import Session, until

LEASE_TTL = 7

# What a command does last, without its checks: a fault can begin just after those.
STORE_NEXT_VERSION = r"""DO $$ DECLARE parts text[]; BEGIN
  SELECT regexp_match(setting, '^pgcm\.members=(\d+)\.(\d+) (.*)$') INTO STRICT parts
    FROM pg_roles, unnest(rolconfig) setting WHERE rolname = 'pgcm' AND setting LIKE 'pgcm.members=%';
  EXECUTE format('ALTER ROLE pgcm SET pgcm.members = %L', format('%s.%s %s', parts[1], parts[2]::int + 1, parts[3]));
END $$"""


def reloads(node):
    return node.log().count("the configuration was read again")


def reload_agent(node):
    before = reloads(node)
    node.agent.send_signal(signal.SIGHUP)
    until("the agent reloads", lambda: reloads(node) > before)


class MembershipReload(DefaultCluster):
    def store_next_version(self, run=None):
        before = {node: reloads(node) for node in self.cluster}
        (run or self.primary.sql)(STORE_NEXT_VERSION)
        until("all agents have read it", lambda: all(reloads(node) > before[node] for node in self.cluster))

    def agent_sessions(self):
        sql = r"SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'pgcm-agent/%' AND query LIKE '/* %'"
        return {row for node in self.cluster for row in node.sql(sql)}

    @contextlib.contextmanager
    def staying_primary(self, node):
        postmaster = node.postmaster()
        yield
        time.sleep(LEASE_TTL)  # by then the votes from before the change have expired
        self.assertEqual(node.postmaster(), postmaster, "the primary was fenced")
        self.assertIs(self.cluster.primary(), node)

    @contextlib.contextmanager
    def slow_logins(self):
        """Yields an open session on each server."""
        def set_delay(seconds):
            for session in sessions.values():
                session.run(f"ALTER SYSTEM SET pre_auth_delay = {seconds}")
                session.run("SELECT pg_reload_conf()")

        with contextlib.ExitStack() as stack:
            sessions = {node: stack.enter_context(Session(node.superuser)) for node in self.cluster}
            set_delay(2 * LEASE_TTL)
            yield sessions
            set_delay(0)

    def install_slow_hook(self, node, event):
        """Returns the file in which each run for this event notes its start and its end."""
        runs = self.cluster.secret_file(f"runs-{event}", "")
        script = f'[ $PGCM_EVENT = {event} ] || exit 0; echo start >>{runs}; sleep {2 * LEASE_TTL}; echo end >>{runs}'
        original = node.toml.read_text()
        self.addCleanup(reload_agent, node)
        self.addCleanup(node.toml.write_text, original)
        node.toml.write_text(f'{original}\n[hooks]\ntimeout = "60s"\non_event = ["sh", "-c", "{script}"]\n')
        reload_agent(node)
        self.setUp()
        return runs

    def test_1_logins_that_take_longer_than_the_lease(self):
        with self.application(), self.staying_primary(self.primary), self.slow_logins() as sessions:
            time.sleep(2)  # the agent's next test of its own server has begun, and hangs
            for _ in range(2):
                self.store_next_version(sessions[self.primary].run)
                time.sleep(LEASE_TTL)

    def test_2_rejected_logins_stay_reported(self):
        def is_reported():
            return "no_node_login=" in self.primary.value(
                "SELECT string_agg(query, ' ') FROM pg_stat_activity"
                f" WHERE application_name = 'pgcm-agent/{self.primary.name}'")

        hba = self.standbys[0].data / "pg_hba.conf"
        rules = hba.read_text()
        hba.write_text("host all pgcm all reject\n" + rules)
        self.standbys[0].sql("SELECT pg_reload_conf()")
        until("the primary's agent reports it", is_reported)
        with self.staying_primary(self.primary):
            self.store_next_version()
        self.assertTrue(is_reported())
        hba.write_text(rules)
        self.standbys[0].sql("SELECT pg_reload_conf()")

    def test_3_only_a_signal_opens_new_sessions(self):
        sessions = self.agent_sessions()
        self.assertEqual(len(sessions), self.size ** 2)
        self.cluster.pgcm(self.primary, "alter", self.standbys[0].name, "priority=99").expect(0)
        self.assertEqual(self.agent_sessions(), sessions)
        for node in self.cluster:
            reload_agent(node)
        until("all sessions are new", lambda: not self.agent_sessions() & sessions)

    def test_4_a_command_waits_for_the_hook_of_a_promotion(self):
        target = self.standbys[0]
        runs = self.install_slow_hook(target, "after_promote")
        with self.application(), self.staying_primary(target):
            self.cluster.pgcm(target, "switchover", "--yes", "--to", target.name).expect(0)
            self.cluster.pgcm(target, "alter", target.name, "priority=100", seconds=120).expect(0)
        self.assertEqual(runs.read_text().split(), ["start", "end"])

    def test_5_a_hook_that_would_outlast_the_lease_is_run_again(self):
        target = self.standbys[0]
        runs = self.install_slow_hook(target, "after_promote")
        with self.application(), self.staying_primary(target):
            self.cluster.pgcm(target, "switchover", "--yes", "--to", target.name).expect(0)
            until("the hook runs", runs.read_text)
            self.primary = target
            self.store_next_version()
        until("the hook has ended", lambda: "end" in runs.read_text())
        self.assertEqual(runs.read_text().split(), ["start", "start", "end"])

    def test_6_failover_just_after_a_change(self):
        with self.application() as clients:
            self.store_next_version()
            self.cluster.lose_host(self.primary)
            clients.wait_rows(5, self.cluster.wait_primary(self.primary))
            self.cluster.start_agents(self.primary)


if __name__ == "__main__":
    main()
