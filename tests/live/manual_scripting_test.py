#!/usr/bin/python3
"""docs/scripting.md as written, on hosts with systemd, cron and a PgBouncer. Root. The cases run in order."""
from clients import Clients, overlap
from manual import Procedures, blocks
from pooled_hosts import PooledHosts
from scenario import main
from waiting import until

PAGE = "docs/scripting.md"
CRON_PATIENCE = 200


class Scripting(Procedures):
    def make_cluster(self):
        return PooledHosts()

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.primary()
        self.standbys = [node for node in self.cluster if node is not self.primary]

    def wait_healthy(self, seconds=CRON_PATIENCE):
        return self.cluster.healthy(seconds)

    def runs(self, node):
        return node.machine.journal("--unit=pgcm-check", "--output=cat").count("pgcm-check.service")

    def pooler(self):
        return self.primary.shell("sudo pgcm pooler list --json").json["poolers"][0]

    def test_1_reading(self):
        (block,) = blocks(PAGE, "Read the cluster")
        primary, table, elected, successor = (output.out for output in self.enter(self.standbys[0], block))
        self.assertEqual((primary, elected), ("p1\n", "p1\n"))
        self.assertEqual(table, "p1\taccepting\tprimary\np2\taccepting\tstandby\np3\taccepting\tstandby\n")
        self.assertIn(successor, ("p2\n", "p3\n"))

    def test_2_timers_beside_the_agents_do_no_harm(self):
        servers = self.servers()
        timer, cron = blocks(PAGE, "Check periodically")
        self.everywhere([*timer, "sudo systemctl start pgcm-check.timer", "sudo systemctl start pgcm-status"])
        self.enter(self.primary, cron)
        for node in self.cluster:
            until("the timer fires", lambda: self.runs(node))
            self.assertIn("OK", node.machine.journal("--unit=pgcm-status"))
        self.everywhere(["systemctl is-active pgcm-watch", "sudo systemctl stop pgcm-check.timer"])
        self.assertEqual(self.servers(), servers)

        self.enter(self.standbys[0], ["sudo systemctl stop pgcm-watch"])
        until("cron logs the failed check",
              lambda: "WARNING" in self.primary.machine.journal("--identifier=pgcm"), CRON_PATIENCE)
        self.assertNotEqual(self.primary.shell("sudo systemctl start pgcm-status").code, 0)
        self.enter(self.standbys[0], ["sudo systemctl start pgcm-watch"])
        self.assertIs(self.wait_healthy(), self.primary)

    def test_3_timer_mode_survives_a_reboot_under_writes(self):
        servers = self.servers()
        lease_off, switch = blocks(PAGE, "Replace the agents by a timer")
        self.enter(self.primary, lease_off)
        self.everywhere(switch)
        self.assertIs(self.wait_healthy(), self.primary)
        self.assertEqual(self.servers(), servers)

        with Clients(self.cluster, patience=15, finder=10, login_timeout=2) as clients:
            clients.wait_rows(100, self.primary)
            self.primary.machine.begin_reboot()
            new = self.cluster.wait_primary(self.primary, seconds=120)
            clients.wait_rows(20, new)
        self.assertEqual((clients.lost(new), overlap(clients.rows)), ([], 0))
        self.assertIn("fast shutdown request", (self.primary.machine.disk / self.primary.server_log.relative_to(
            self.primary.root)).read_text().rpartition("ready to accept")[2])

        self.primary.machine.boot()
        self.assertIs(self.wait_healthy(), new)
        self.assertEqual((self.pooler()["route"], self.pooler()["problem"]), (new.name, None))

    def test_4_cron_starts_a_server(self):
        (block,) = blocks(PAGE, "Use cron instead of the timer")
        self.everywhere(block)
        self.standbys[0].crash()
        self.assertIs(self.wait_healthy(), self.primary)
        self.everywhere(["sudo rm /etc/cron.d/pgcm"])

    def test_5_failover_by_script(self):
        promote, follow, sync_standby, demote = blocks(PAGE, "Fail over by script")
        self.primary.sql("CREATE TABLE acknowledged ()")
        self.primary.machine.power_off()
        until("the standbys miss the primary", lambda: self.standbys[0].shell("sudo pgcm elect").json["winner"])
        for node in self.standbys:
            self.enter(node, promote)
        new = self.cluster.wait_primary(self.primary)
        self.enter(new, ["sudo pgcm promote --yes"])
        self.enter(next(node for node in self.standbys if node is not new), 2 * follow)
        self.enter(new, 2 * sync_standby)
        new.sql("INSERT INTO acknowledged DEFAULT VALUES", 30)

        self.primary.machine.boot()
        self.enter(self.primary, 2 * demote)
        until("all stream", self.cluster.is_well)

    def test_6_back_to_the_agents(self):
        servers = self.servers()
        agents, lease_on = blocks(PAGE, "Return to the agents")
        self.everywhere(agents)
        self.enter(self.primary, lease_on)
        self.assertIs(self.wait_healthy(), self.primary)
        self.assertEqual(self.servers(), servers)
        self.assertIn("any 1 of 3 nodes may fail; no acknowledged commit is lost",
                      self.status(self.primary)["guarantee"]["text"])


if __name__ == "__main__":
    main()
