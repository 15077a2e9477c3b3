#!/usr/bin/python3
"""`sudo pgcm init` and `join` on hosts with their own addresses: who is admitted, and the system's tools. Root."""
from debian import MAIN, NETWORK, VERSION
from newcomer_test import Hosts
from scenario import main
from waiting import until

UNIT = f"postgresql@{VERSION}-main"
ETC = f"/etc/postgresql/{MAIN}"


class Debian(Hosts):
    options = {"debian": True, "bare": True, "nodes": 4}

    def admits(self, server, client):
        login = f"host={server.address} user=pgcm dbname=pgcm connect_timeout=10"
        return client.shell(f"sudo -u postgres psql -Xwc SELECT '{login}'").code == 0

    def assert_no_failed_unit(self, node):
        self.assertNotIn("postgresql", self.sh(node, "systemctl list-units --failed").out)

    def test_1_join_takes_the_current_files(self):
        p1, p2, p3, _ = self.cluster
        self.sh(p1, f"pg_createcluster {VERSION} main --start")
        self.sql(p1, f"ALTER SYSTEM SET listen_addresses = 'localhost,{p1.address}'")
        self.sh(p1, f"pg_ctlcluster {MAIN} restart")
        line = self.line(p1)
        self.sh(p1, f"echo app >{ETC}/apps && echo 'host all @apps 192.0.2.0/24 scram-sha-256' >>{ETC}/pg_hba.conf && "
                    f"echo 'work_mem = 12MB' >{ETC}/conf.d/late.conf && systemctl reload postgresql")

        self.sh(p2, f"pg_createcluster {VERSION} main --start && {line}")
        # This one is reached at one address, and connects from another.
        self.sh(p3, f"ip address add {NETWORK}.33/24 dev eth0 && {line} --address {NETWORK}.33")
        self.healthy(p3, "p1", "p2", "p3")
        self.assert_no_failed_unit(p2)
        self.assertEqual(self.sql(p2, "SHOW work_mem"), "12MB")
        self.assertEqual(self.sql(p2, "SELECT user_name FROM pg_hba_file_rules WHERE address = '192.0.2.0'"), "{app}")

    def test_2_debians_tools(self):
        p1, p2, _, _ = self.cluster
        self.sh(p2, f"echo 'work_mem = 13MB' >{ETC}/conf.d/late.conf && systemctl reload postgresql")
        until("the reload", lambda: self.sql(p2, "SHOW work_mem") == "13MB")

        postmaster = p2.postmaster()
        self.sh(p2, f"pg_ctlcluster {MAIN} restart", 1)
        until("the hint", lambda: "sudo pgcm restart NODE" in p2.shell(f"systemctl status {UNIT}").out)
        self.assertEqual(p2.postmaster(), postmaster)
        self.assert_no_failed_unit(p2)
        self.assertIn("online", self.sh(p2, "pg_lsclusters").out)

        self.sh(p1, f"systemctl is-active {UNIT}")
        self.agent(p1, "switchover --to p2 --yes")
        self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), "p2")
        self.assert_no_failed_unit(p1)

        self.sh(p1, f"systemctl stop pgcm-watch && pg_ctlcluster --skip-systemctl-redirect {MAIN} stop")
        self.sh(p1, f"systemctl start {UNIT}")
        self.assertEqual(p1.outer_pid(int(self.sh(p1, f"systemctl show -P MainPID {UNIT}").out)), p1.postmaster())
        self.sh(p1, f"systemctl stop {UNIT} && systemctl start pgcm-watch")
        self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), "p2")

    def test_2_the_enabled_unit_of_a_server_is_reported(self):
        p2 = self.cluster["p2"]
        hint = f"sudo systemctl disable {UNIT}"
        self.sh(p2, f"systemctl enable {UNIT}")
        self.assertIn(hint, self.sh(p2, "sudo pgcm config check").out)
        self.sh(p2, hint)
        self.assertNotIn("server_unit_enabled", self.sh(p2, "sudo pgcm config check").out)

    def test_3_members_are_admitted_and_no_other_host(self):
        p1, p2, p3, p4 = self.cluster
        line = self.sh(p2, "sudo pgcm init --yes").out
        passwords = self.sh(p1, "cat ~postgres/.pgpass").out
        self.sh(p4, "install -m 600 -o postgres /dev/stdin ~postgres/.pgpass", stdin=passwords)
        self.assertFalse(self.admits(p2, p4), "the password is not enough, even while an invitation is valid")

        p1.kill_service_and_server()
        self.sh(p4, line)
        self.sql(p2, "ALTER ROLE pgcm_join VALID UNTIL 'yesterday'")
        self.sh(p1, "systemctl start pgcm-watch")
        until("the node that was down admits the new one", lambda: self.admits(p1, p4))
        for node in self.cluster:
            self.healthy(node, "p1", "p2", "p3", "p4")

        self.assertTrue(self.admits(p4, p3))
        self.agent(p2, "remove p3 --yes")
        until("the end of its agent", lambda: p3.shell("systemctl is-active pgcm-watch").code != 0)
        until("no member admits it", lambda: not any(self.admits(node, p3) for node in (p1, p2, p4)))
        self.healthy(p4, "p1", "p2", "p4")


class RhelLayout(Hosts):
    """Debian's programs in the places of PGDG's RPM packages, without postgresql-common."""
    options = {"debian": True, "bare": True, "nodes": 2}

    def test_init_and_join(self):
        p1, p2 = self.cluster
        for node in self.cluster:
            self.sh(node, f"mkdir -p /usr/pgsql-{VERSION} && mv /usr/lib/postgresql/{VERSION}/* /usr/pgsql-{VERSION} "
                          "&& rm /usr/bin/pg_lsclusters /usr/bin/psql && install -d -o postgres /var/lib/pgsql")
        self.sh(p2, self.line(p1))
        self.assertEqual(self.healthy(p2, "p1", "p2"), "p1")
        self.sh(p2, f"test -e /var/lib/pgsql/{VERSION}/data/standby.signal")
        self.agent(p1, "switchover --yes")
        self.assertEqual(self.healthy(p1, "p1", "p2"), "p2")


if __name__ == "__main__":
    main()
