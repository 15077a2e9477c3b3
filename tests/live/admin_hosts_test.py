#!/usr/bin/python3
"""`sudo pgcm settings` and `sudo pgcm hba` on systemd hosts that the previous release set up. Needs root."""
from releases import released_package
from scenario import Scenario, main
from upgrade_test import ReleasedCluster, upgrade


class AdminHosts(Scenario):
    def make_cluster(self):
        released_package()  # before any host runs, because it may compile
        cluster = ReleasedCluster(bare=True, nodes=2)
        cluster.init_and_join()
        return cluster

    def test_after_an_upgrade(self):
        for node in self.cluster:
            upgrade(node)
        primary = self.cluster.healthy()
        standby = next(node for node in self.cluster if node is not primary)
        commands = ("settings work_mem=16MB --yes", "hba add 'hostssl all app 192.0.2.0/24 scram-sha-256' --yes", "hba")
        for command, code in zip(commands, (1, 5, 1)):
            self.assertIn("sudo pgcm init", standby.shell(f"sudo pgcm {command}").expect(code).err)

        postmasters = [node.postmaster() for node in self.cluster]
        standby.shell(primary.shell("sudo pgcm init --yes").expect(0).out).expect(0)
        for command in commands:
            standby.shell(f"sudo pgcm {command}").expect(0)
        self.assertEqual([node.postmaster() for node in self.cluster], postmasters)
        for node in self.cluster:
            self.assertEqual(node.value("SHOW work_mem"), "16MB")
            self.assertEqual(node.value("SELECT address FROM pg_hba_file_rules WHERE user_name = '{app}'"), "192.0.2.0")
            modes = node.shell("stat -c '%U %a' /var/lib/pgcm/admin.key /etc/postgresql/*/main/pg_hba.conf").out
            self.assertEqual(modes, "postgres 600\npostgres 640\n")


if __name__ == "__main__":
    main()
