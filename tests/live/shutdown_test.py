#!/usr/bin/python3
"""Wherever the server was started, a reboot acknowledges no commit that still waits for a standby. Root."""
from debian import MAIN, VERSION, DebianCluster
from scenario import Scenario, main
from waiting import until
from waiting_commit import WaitingCommit

SERVER_SCOPE = r"/system\.slice/pgcm-server-\w+\.scope$"


class OnHosts(Scenario):
    def assert_server_runs_in(self, node, unit):
        with open(f"/proc/{node.postmaster()}/cgroup") as groups:
            self.assertRegex(groups.read(), unit)

    def assert_fast_shutdown(self, node):
        """Of a host that is off. The SIGTERM that systemd sends to left-over processes would be a smart shutdown."""
        logs = sorted(node.machine.disk.glob("var/**/*.log"), key=lambda path: path.stat().st_mtime)
        texts = [text for path in logs if "starting PostgreSQL" in (text := path.read_text(errors="replace"))]
        last_run = texts[-1].rpartition("starting PostgreSQL")[2]
        self.assertRegex(last_run, "(?s)received fast shutdown request.*database system is shut down")
        self.assertNotRegex(last_run, "received (smart|immediate) shutdown request")


class OneHost(OnHosts):
    """A new host for each test."""

    def setUp(self):
        self._drop(show=False)
        super().setUp()
        self.node = self.cluster["p1"]

    def make_cluster(self):
        return DebianCluster(nodes=1, bare=True)

    def init(self, options=""):
        """Afterwards commits wait for a standby that does not exist."""
        self.node.shell(f"sudo pgcm init --yes {options} && sudo -u postgres createuser --superuser root").expect(0)
        self.cluster.configure({"sync.mode": '"off"'})
        self.node.shell("systemctl restart pgcm-watch").expect(0)
        self.node.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
        self.node.sql("SELECT pg_reload_conf()")

    def init_and_let_the_agent_start_the_server(self):
        self.init()
        self.node.machine.begin_reboot()
        self.node.machine.boot()
        self.cluster.wait_primary()
        self.assert_server_runs_in(self.node, r"/pgcm-watch\.service$")

    def reboot_during_commit(self):
        until("synchronous commits", lambda: self.node.value("SHOW synchronous_standby_names") == "absent")
        self.node.sql("CHECKPOINT", 30)  # the checkpointer is the process that puts the setting into effect
        commits = [WaitingCommit(self.node) for _ in range(30)]
        self.node.machine.begin_reboot()
        self.assertEqual({commit.outcome() for commit in commits}, {"disconnected"})

    def test_started_by_the_agent(self):
        self.init_and_let_the_agent_start_the_server()
        self.reboot_during_commit()
        self.assert_fast_shutdown(self.node)

    def test_configuration_has_become_invalid(self):
        self.init_and_let_the_agent_start_the_server()
        self.node.toml.write_text("[[[")
        self.reboot_during_commit()
        self.assert_fast_shutdown(self.node)

    def test_agent_was_stopped_before(self):
        self.init_and_let_the_agent_start_the_server()
        postmaster = self.node.postmaster()
        for verb in ("restart", "stop"):
            self.node.shell(f"systemctl {verb} pgcm-watch").expect(0)
            self.assertEqual(self.node.postmaster(), postmaster, f"{verb} leaves the server running")
        self.reboot_during_commit()

    def test_started_by_debians_unit(self):
        self.init()
        self.assert_server_runs_in(self.node, rf"/postgresql@{VERSION}-main\.service$")
        self.reboot_during_commit()
        self.assert_fast_shutdown(self.node)

    def test_started_by_init(self):
        self.node.data = self.node.root / "var/lib/postgresql/own"
        self.init("--pgdata /var/lib/postgresql/own")
        self.assert_server_runs_in(self.node, SERVER_SCOPE)
        self.reboot_during_commit()
        self.assert_fast_shutdown(self.node)

    def test_started_by_hand_in_a_login_session(self):
        self.init()
        self.node.shell(f"systemctl stop pgcm-watch postgresql@{VERSION}-main && "
                        f"sudo -u postgres pg_ctlcluster {MAIN} start && systemctl start pgcm-watch").expect(0)
        self.assert_server_runs_in(self.node, r"/run-[\w-]+\.scope$")
        self.reboot_during_commit()


class Joined(OnHosts):
    options = {"debian": True, "bare": True, "nodes": 2}

    def test_server_outlives_the_session_and_stops_with_the_host(self):
        self.cluster.init_and_join()
        standby = self.cluster["p2"]
        postmaster = standby.postmaster()
        standby.shell("systemd-run --wait systemctl stop 'run-*.scope'")  # ends this session too
        self.assertEqual(standby.postmaster(), postmaster)
        self.assert_server_runs_in(standby, SERVER_SCOPE)
        standby.machine.begin_reboot()
        self.assert_fast_shutdown(standby)
        standby.machine.boot()
        self.assertIs(self.cluster.healthy(), self.cluster["p1"])


if __name__ == "__main__":
    main()
