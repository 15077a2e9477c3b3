#!/usr/bin/python3
"""`sudo pgcm recover` on hosts with systemd and the package. Needs root."""
from debian import DebianCluster
from scenario import Scenario, main
from waiting import until


class RecoverHosts(Scenario):
    def make_cluster(self):
        cluster = DebianCluster(bare=True)
        cluster.init_and_join()
        return cluster

    def test_lost_hosts_stand_down_and_join_again(self):
        old = self.cluster.healthy()
        lost, survivor = (node for node in self.cluster if node is not old)
        for node in (lost, old):
            node.machine.power_off()

        until("the advice", lambda: "pgcm recover" in str(self.cluster.status(survivor)["alerts"]))
        self.assertIn("pgcm recover", survivor.shell(f"sudo pgcm remove {lost.name} --yes").expect(5).err)
        self.assertEqual(self.cluster.status(survivor)["guarantee"]["text"], "none while there is no primary")
        survivor.shell("cd /root && sudo pgcm recover --yes", seconds=150).expect(0)
        self.assertIn("WARNING", survivor.shell("sudo pgcm status --plugin").expect(1).out)
        survivor.sql("CREATE TABLE after_recovery ()")
        self.assertEqual(survivor.shell("find /var/lib/pgcm -ignore_readdir_race -user root").expect(0).out, "")
        self.assertEqual(survivor.shell("systemctl show -P NRestarts pgcm-watch").out.strip(), "0")
        self.assertIn("Survivors", survivor.shell("sudo pgcm history --table").expect(0).out)

        for node in (old, lost):
            roles = f"SELECT user_name FROM pg_hba_file_rules WHERE address = '{node.machine.address}'"
            until(f"{node.name} may log in, but not stream", lambda: survivor.sql(roles) == [(["pgcm"],)])
            node.machine.boot()
        for node in (old, lost):
            until(f"the agent of {node.name} ends",
                  lambda: node.shell("systemctl show -P ExecMainStatus pgcm-watch").out.strip() == "5")
            self.assertIn("recovered without this host", node.machine.journal("--unit=pgcm-watch"))
            self.assertIsNone(node.postmaster())

        line = survivor.shell("sudo pgcm init --yes").expect(0).out
        for node in (old, lost):
            node.shell(line, seconds=150).expect(0)
        self.assertIs(self.cluster.healthy(), survivor)
        self.assertIsNotNone(old.value("SELECT to_regclass('after_recovery')"))


if __name__ == "__main__":
    main()
