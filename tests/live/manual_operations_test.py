#!/usr/bin/python3
"""The manual's procedures for a running cluster, as written, on hosts with systemd. Root.

The cases share a cluster. Each but the last leaves it healthy, with p1 as the primary.
"""
import re

from cluster import SOURCE
from debian import VERSION
from host_image import package
from manual import Procedures, blocks
from scenario import main
from waiting import until

OPERATIONS, PLANNED, MONITORING = "docs/operations.md", "docs/planned-work.md", "docs/monitoring.md"
SECURITY, TROUBLESHOOTING = "docs/security.md", "docs/troubleshooting.md"


class Operations(Procedures):
    options = {"debian": True, "bare": True}

    def make_cluster(self):
        cluster = super().make_cluster()
        cluster.init_and_join().sql("CREATE TABLE kept AS SELECT 1")
        return cluster

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3 = self.cluster
        self.assert_healthy()

    def assert_healthy(self):
        self.assertEqual(self.cluster.healthy().name, "p1")

    def add_node(self, node):
        (invite,) = blocks(OPERATIONS, "Add a node")
        self.enter(node, [self.join_line(self.at_terminal(self.p1, invite))])

    def test_1_monitoring_and_diagnosis(self):
        (status,) = blocks(MONITORING, "Status")
        self.assertIn("OK", self.enter(self.p1, status)[1].out)
        ((document, metrics),) = blocks(MONITORING, "HTTP endpoints")
        self.assertEqual(self.p1.shell(document).json["primary"], "p1")
        documented = set(re.findall(r"^\| `((?:pgcm|patroni)_\w+)`", (SOURCE / MONITORING).read_text(), re.M))

        def missing():
            return documented - {"pgcm_alert"} - set(self.p1.shell(metrics).out.split())  # there is no alert now
        # The first lease begins after the lock delay. This cluster has neither backups nor a second site;
        # backup_test.py and sites_test.py find their metrics.
        until(lambda: f"the metrics {missing()}",
              lambda: missing() == {"pgcm_backup_last_timestamp_seconds", "pgcm_site_lag_bytes"})

        (logs,) = blocks(MONITORING, "Logs")
        (first_steps,) = blocks(TROUBLESHOOTING, "First steps")
        (report,) = blocks(TROUBLESHOOTING, "Report a bug")
        for output in self.enter(self.p2, logs + first_steps) + self.enter(self.p2, report)[2:]:
            self.assertNotEqual(output.out, "", output)

    def test_3_restart_and_reload(self):
        restart, reload, restart_agent = blocks(PLANNED, "Restart a server")
        postmaster = self.p3.postmaster()
        self.at_terminal(self.p1, restart)
        self.assertNotIn(self.p3.postmaster(), (postmaster, None))
        loaded = self.p3.value("SELECT pg_conf_load_time()")
        self.enter(self.p3, reload)
        until("the server reloads", lambda: self.p3.value("SELECT pg_conf_load_time()") > loaded)

        self.assert_healthy()
        before = self.servers()
        self.enter(self.p1, restart_agent)
        self.assert_healthy()
        self.assertEqual(self.servers(), before)

    def test_4_settings(self):
        with_restart, with_reload = blocks(OPERATIONS, "Change PostgreSQL settings")
        self.at_terminal(self.p2, with_restart)
        self.assertIsNot(self.cluster.healthy(), self.p1, "the rolling restart ends with a switchover")
        self.enter(self.p2, ["sudo pgcm status --wait", "sudo pgcm switchover --to p1 --yes"])
        self.assert_healthy()
        self.enter(self.p1, with_reload)
        for node in self.cluster:
            self.assertEqual((node.value("SHOW max_connections"), node.value("SHOW work_mem")), ("200", "16MB"))

    def test_4_hba(self):
        def entries():
            return [node.value("SELECT count(*) FROM pg_hba_file_rules WHERE user_name = '{reports}'")
                    for node in self.cluster]
        ((add, show, remove),) = blocks(OPERATIONS, "Change pg_hba.conf")
        self.assertIn("reports", self.enter(self.p2, [add, show])[-1].out)
        self.assertEqual(entries(), [1, 1, 1])
        self.enter(self.p3, [remove])
        self.assertEqual(entries(), [0, 0, 0])

    def test_4_configuration(self):
        (set_key, show, unset_key), reload, alter = blocks(OPERATIONS, "Change pgcm's configuration")
        for command, value in ((set_key, "64MB"), (unset_key, "none")):
            self.enter(self.p2, [command])
            for output in self.everywhere([show]):
                self.assertIn(f'max_lag = "{value}"', output.out)

        self.reload_everywhere(reload)
        self.assertIn("priority = 200", self.enter(self.p2, alter)[-1].out)
        self.assertNotIn("priority = 200", self.p2.toml.read_text(), "the stored membership overrides the file")

    def test_5_pause_and_password_rotation(self):
        def paused():
            return "paused" in [alert["code"] for alert in self.status(self.p1)["alerts"]]
        pause, resume = blocks(PLANNED, "Pause automatic failover")
        self.enter(self.p2, pause)
        self.assertTrue(paused())
        self.enter(self.p3, resume)
        self.assertFalse(paused())

        before, passfile = self.servers(), "/var/lib/postgresql/.pgpass"
        previous = self.p3.machine.read(passfile)
        self.at_terminal(self.p2, blocks(SECURITY, "Rotate passwords")[0])
        self.assertNotEqual(self.p3.machine.read(passfile), previous)

        change, check, resume = blocks(SECURITY, "Choose the passwords yourself")
        self.enter(self.p1, change, stdin=4 * "rotated\n")
        self.enter(self.p2, check, code=2)
        self.everywhere(["sed -i 's/:[^:]*$/:rotated/' ~postgres/.pgpass"])
        self.everywhere(check)
        self.enter(self.p2, resume)
        self.p1.sql("SELECT pg_terminate_backend(pid, 2000) FROM pg_stat_replication")  # standbys must log in again
        self.assert_healthy()
        self.assertEqual(self.servers(), before)

    def test_6_upgrade(self):
        install, privileges = blocks(OPERATIONS, "Upgrade pgcm")
        before = self.servers()
        for node in (self.p3, self.p2, self.p1):
            (node.root / "tmp/pgcm_99.1.deb").write_bytes(package("99.1"))
            agent = node.shell("systemctl show -P MainPID pgcm-watch").out
            self.enter(node, install)
            self.assertNotIn(node.shell("systemctl show -P MainPID pgcm-watch").out, (agent, "0\n"))
            self.assert_healthy()
        self.enter(self.p1, privileges)
        self.assertEqual(self.servers(), before)

    def test_7_rebuild_and_demote(self):
        (rebuild,) = blocks(OPERATIONS, "Re-clone a standby")
        inode = (self.p3.data / "base").stat().st_ino
        self.at_terminal(self.p1, rebuild)
        self.assertNotEqual((self.p3.data / "base").stat().st_ino, inode)
        self.assert_healthy()

        (demote,) = blocks(TROUBLESHOOTING, "A node does not rejoin")
        self.enter(self.p3, ["systemctl stop pgcm-watch"])
        self.cluster.stop_server(self.p3)
        self.enter(self.p3, demote)
        self.assertTrue(self.cluster.is_well())
        self.enter(self.p3, ["systemctl start pgcm-watch"])

    def test_8_remove_and_add(self):
        (remove,) = blocks(OPERATIONS, "Remove a node")
        self.at_terminal(self.p2, remove)
        self.wait_members(self.p1, "p1", "p2")
        until("its agent exits", lambda: self.p3.shell("systemctl is-active pgcm-watch").code != 0)
        self.add_node(self.p3)
        self.wait_members(self.p1, "p1", "p2", "p3")

    def test_9_from_lost_quorum_to_two_nodes_and_a_witness(self):
        prepare, add, remove = blocks(OPERATIONS, "Add or remove a witness")
        self.recover_lost_quorum()
        self.create_witness(self.p3, prepare)
        self.enter(self.p2, add)
        until("the witness's vote counts",
              lambda: "any 1 of 3 voters may fail" in self.status(self.p1)["guarantee"]["text"])
        self.unblock_commits()
        self.at_terminal(self.p2, remove)
        self.assertIn("any 1 of 2 nodes may fail", self.status(self.p1)["guarantee"]["text"])

    def boot_as_new_host(self, node):
        node.machine.boot()
        self.enter(node, [f"pg_dropcluster {VERSION} main", "dpkg --purge pgcm", "rm ~postgres/.pgpass"])

    def recover_lost_quorum(self):
        ((preview, recover),) = blocks(TROUBLESHOOTING, "Lost quorum")
        for node in (self.p2, self.p3):
            self.enter(node, ["systemctl disable pgcm-watch"])
            node.machine.power_off()
        until("the primary is fenced, and restarted read-only", lambda: self.p1.role() == "standby")

        self.enter(self.p1, [preview])
        self.assertEqual(self.p1.role(), "standby")
        self.at_terminal(self.p1, [recover])
        self.p1.sql("INSERT INTO kept VALUES (2)")

        self.boot_as_new_host(self.p2)
        self.p2.machine.install(package())
        self.add_node(self.p2)
        self.wait_members(self.p1, "p1", "p2")
        self.assertEqual(self.p2.value("SELECT count(*) FROM kept"), 2)

    def create_witness(self, host, prepare):
        self.boot_as_new_host(host)
        self.enter(host, [f"pg_createcluster {VERSION} main -o 'listen_addresses=*'"])
        self.cluster.start_server(host)
        for node in (self.p1, self.p2):
            self.enter(node, [f"echo {host.address} tools >>/etc/hosts"])
        password = re.search(r":pgcm:(.*\n)", self.p1.machine.read("/var/lib/postgresql/.pgpass")).group(1)
        self.enter(host, prepare, stdin=2 * password)

    def unblock_commits(self):
        (disable,) = blocks(TROUBLESHOOTING, "Commits are blocked")
        self.enable_strict_mode(self.p1)
        self.wait_members(self.p1, "p1", "p2")
        self.p2.kill_service_and_server()
        self.enter(self.p1, ["systemd-run --uid=postgres psql -c 'INSERT INTO kept VALUES (3)'"])
        until("commits wait", lambda: "commits_wait" in [alert["code"] for alert in self.status(self.p1)["alerts"]])
        self.enter(self.p1, disable)
        until("the commit completes", lambda: self.p1.value("SELECT count(*) FROM kept") == 3)
        self.enter(self.p2, ["systemctl start pgcm-watch"])
        self.wait_members(self.p1, "p1", "p2")


if __name__ == "__main__":
    main()
