#!/usr/bin/python3
"""Commands under sudo, and systemd's journal, on hosts with the package. Needs root."""
from debian import DebianCluster
from scenario import Scenario, main
from waiting import until


class Packaged(Scenario):
    def make_cluster(self):
        cluster = DebianCluster(bare=True)
        cluster.init_and_join()
        return cluster

    def test_commands_work_under_sudo(self):
        primary = self.cluster.healthy()
        standby = next(node for node in self.cluster if node is not primary)
        for command in ("status", "probe", "elect", "config check", "config show", "settings", "pause", "resume",
                        "follow", f"alter {standby.name} site=1", f"restart {standby.name} --yes",
                        "demote --method basebackup --yes", f"switchover --to {standby.name} --yes", "sync-standby",
                        "history --export /root/bundle"):
            output = standby.shell(f"cd /root && sudo pgcm {command}").expect(0)
            self.assertNotIn("no password supplied", output.out + output.err)
            if command.startswith(("demote", "switchover", "restart")):
                self.cluster.healthy()
        found = standby.shell("find /var/lib/pgcm /var/lib/postgresql -ignore_readdir_race -user root")
        self.assertEqual(found.expect(0).out, "")

    def test_configuration_that_only_root_can_read(self):
        self.cluster.healthy()
        self.cluster["p1"].shell("cp /etc/pgcm/pgcm.toml /root && sudo pgcm status -c /root/pgcm.toml").expect(0)

    def test_journal_has_priorities_and_the_guard(self):
        def journal(node, priority):
            return node.machine.journal("--unit=pgcm-watch", "--output=cat", f"--priority={priority}")

        old = self.cluster.healthy()
        old.shell("systemctl stop pgcm-watch").expect(0)
        new = self.cluster.wait_primary(old)
        until("the alert", lambda: 'code="no_primary"' in journal(new, "err"))
        self.assertEqual({line.split()[1] for line in journal(new, "warning").splitlines()}, {"warning", "error"})
        self.assertIn(" info ", journal(new, "info"))
        until("the guard's message", lambda: "guard: " in journal(old, "err"))
        until("the guard's entry", lambda: "the guard stopped" in old.shell("sudo pgcm history --table").out)

        valid = old.toml.read_text()
        old.toml.write_text("[cluster\n")
        old.shell("systemctl start pgcm-watch").expect(1)
        until("the error that ends the agent", lambda: "pgcm.toml" in journal(old, "err"))
        old.toml.write_text(valid)
        old.shell("systemctl restart pgcm-watch").expect(0)
        self.assertIs(self.cluster.healthy(), new)


if __name__ == "__main__":
    main()
