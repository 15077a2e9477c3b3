#!/usr/bin/python3
"""Planned work on hosts with systemd, while pgbench writes with 100 clients through PgBouncer. Root."""
from manual import Procedures, blocks
from pooled_hosts import PooledHosts
from scenario import main

SWITCHOVERS = 20


class OnPooledHosts(Procedures):
    def make_cluster(self):
        return PooledHosts()

    def assert_unnoticed(self, what, work):
        with self.cluster.pgbench() as bench:
            work(bench)
            bench.wait_rows()
        print(f"{what}: {len(bench.latencies)} transactions, the longest took {max(bench.latencies):.2f} s")
        bench.assert_unharmed(self)


class Routine(OnPooledHosts):
    def test_1_switchovers(self):
        def switch_over(bench):
            for _ in range(SWITCHOVERS):
                old = self.cluster.wait_healthy()
                self.cluster.pgcm_as_root("switchover", "--yes")
                self.assertIsNot(self.cluster.primary(), old)
                bench.wait_rows()
        self.assert_unnoticed(f"{SWITCHOVERS} switchovers", switch_over)

    def test_2_rolling_restart(self):
        self.cluster.wait_healthy()
        before = {node: node.postmaster() for node in self.cluster}
        self.assert_unnoticed("rolling restart", lambda _: self.cluster.pgcm_as_root("restart", "--rolling", "--yes"))
        self.assertEqual([node.name for node in self.cluster if node.postmaster() == before[node]], [])

    def test_3_reboot_of_each_host(self):
        def reboot(bench):
            primary = self.cluster.wait_healthy()
            for node in sorted(self.cluster, key=lambda node: node is not primary):
                node.machine.begin_reboot()
                bench.wait_rows()
                node.machine.boot()
                self.cluster.wait_healthy()
        self.assert_unnoticed("reboots", reboot)

    def test_4_reboot_of_the_pooler(self):
        if self.cluster.wait_healthy().name == "p1":  # where the pooler points after a start
            self.cluster.pgcm_as_root("switchover", "--yes")
        self.cluster.pooler.begin_reboot()
        self.cluster.pooler.boot()
        self.cluster.wait_healthy()
        self.assert_unnoticed("switchover", lambda _: self.cluster.pgcm_as_root("switchover", "--yes"))


class Upgrade(OnPooledHosts):
    def manual(self, title):
        for block in blocks("docs/upgrade.md", title):
            self.at_terminal(self.cluster.primary(), block)

    def assert_version(self, version):
        primary = self.cluster.wait_healthy()
        self.cluster.follow_upgrade()
        for node in self.cluster:
            self.assertEqual(node.value("SHOW data_directory"), f"/var/lib/postgresql/{version}/main")
            self.assertEqual(node.value("SHOW config_file"), f"/etc/postgresql/{version}/main/postgresql.conf")
            self.assertRegex(node.shell("pg_lsclusters").expect(0).out, rf"(?m)^{version} +main +5432 +online")
            self.assertEqual(node.shell("systemctl --failed --no-legend").out, "")
        return primary

    def test_the_manual_then_a_reboot_and_a_loss_of_power(self):
        self.cluster.install_server(17)
        self.manual("Check")
        self.assert_unnoticed("upgrade", lambda _: self.manual("Upgrade"))
        self.assert_version(17)
        self.manual("Roll back")
        self.assert_version(15)
        self.manual("Finish")

        self.manual("Upgrade")
        self.assert_version(17)
        self.manual("Finish")
        for node in self.cluster:
            self.assertNotIn("15 ", node.shell("pg_lsclusters").expect(0).out)

        primary = self.assert_version(17)
        self.assert_unnoticed("reboot", lambda _: primary.machine.begin_reboot())
        primary.machine.boot()
        primary = self.assert_version(17)
        primary.machine.power_off()
        self.cluster.wait_primary(primary)
        primary.machine.boot()
        primary = self.assert_version(17)

        primary.shell("echo work_mem = 7MB >/etc/postgresql/17/main/conf.d/own.conf && systemctl reload postgresql")
        self.assertEqual(primary.value("SHOW work_mem"), "7MB")


if __name__ == "__main__":
    main()
