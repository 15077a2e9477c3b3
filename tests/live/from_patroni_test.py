#!/usr/bin/python3
"""docs/from-patroni.md on hosts with systemd, Debian's Patroni, etcd and HAProxy, while pgbench writes. Root."""
import contextlib
import re
import time

from manual import Procedures, blocks
from patroni_hosts import REPLICATION_PASSWORD, UNIT, PatroniHosts, SiteHosts
from scenario import main
from waiting import until

PAGE = "docs/from-patroni.md"


class FromPatroni(Procedures):
    nodes, settings, tags = 0, {}, {}

    def make_cluster(self):
        return PatroniHosts(self.nodes, self.settings, self.tags)

    def primary_first(self):
        primary = self.cluster.primary()
        return sorted(self.cluster, key=lambda node: node is not primary)

    def start_times(self):
        return {node.name: node.value("SELECT pg_postmaster_start_time()") for node in self.cluster}

    @contextlib.contextmanager
    def unnoticed(self, what):
        """No client sees an error, no server restarts, and HAProxy marks no server down."""
        primary = self.cluster.primary()
        self.cluster.wait_routed(primary)
        started, marked_down = self.start_times(), self.cluster.times_marked_down()
        with self.cluster.pgbench() as bench:
            yield
            self.cluster.wait_routed(primary)
            bench.wait_rows()
        print(f"{what}: {len(bench.latencies)} transactions, the longest took {max(bench.latencies):.2f} s")
        bench.assert_unharmed(self)
        self.assertEqual(self.start_times(), started)
        self.assertEqual(self.cluster.times_marked_down(), marked_down)

    def exchange(self, node, block):
        """Runs a block in which one manager takes the port of the health checks from the other."""
        path = "primary" if node.role() == "primary" else "replica"
        ask = f"curl -sfk {self.cluster.api}://{node.address}:8008/{path}"
        for command in block:
            began = time.monotonic()
            self.enter(node, [command])
            if "systemctl start" in command:
                until(f"{node.name} answers /{path}", lambda: node.shell(ask).code == 0)
                print(f"{node.name}, {command}: /{path} was back within {time.monotonic() - began:.1f} s")

    def convert(self):
        """Returns the import's warnings."""
        convert, install = blocks(PAGE, "Convert the configuration")
        primary = self.cluster.primary()
        imported = self.enter(primary, convert)[-1]
        self.assertNotIn(REPLICATION_PASSWORD, imported.err + primary.machine.read("/tmp/pgcm.toml"))
        self.enter(primary, install, stdin=f"*:*:*:replicator:{REPLICATION_PASSWORD}\n")
        return imported.err

    def rehearse(self):
        init, check = blocks(PAGE, "Rehearse")
        primary, *standbys = self.primary_first()
        line = self.join_line(self.at_terminal(primary, init))
        for node in standbys:
            self.enter(node, [line])
        self.everywhere(check)

    def prepare(self):
        pause_and_init, _, check = blocks(PAGE, "Prepare the nodes")
        primary, *standbys = self.primary_first()
        line = self.join_line(self.at_terminal(primary, pause_and_init))
        for node in standbys:
            self.enter(node, [line])
        self.everywhere(check)

    def hand_over(self):
        exchange, wait = blocks(PAGE, "Hand over")
        for node in self.primary_first():
            self.exchange(node, exchange)
            self.assertEqual(node.shell(f"find /etc/systemd -path '*.wants/{UNIT}.service'").out, "")
        self.enter(self.cluster.primary(), wait)

    def return_to_patroni(self):
        release, exchange, show, reset, resume = blocks(PAGE, "Return to Patroni")
        primary = self.cluster.primary()
        self.enter(primary, release)
        for node in self.primary_first():
            self.exchange(node, exchange)
        self.cluster.wait_patroni(primary, self.settings.get("synchronous_mode") == "true")
        self.assertIn("Leader", self.enter(primary, show)[0].out)
        self.everywhere(reset)
        self.enter(primary, resume)

    def wait_healthy(self):
        self.enter(self.cluster["p2"], ["sudo pgcm status --wait --timeout 2m"])
        return self.cluster.primary()

    def assert_check_finds(self, *codes):
        """Apart from notices."""
        for node in self.cluster:
            findings = node.shell("sudo pgcm config check --json").expect(0).json["findings"]
            print(f"config check on {node.name}:", [finding["what"] for finding in findings])
            self.assertEqual([finding["code"] for finding in findings if finding["severity"] != "notice"], list(codes))

    def fail_over(self):
        """The primary's host loses power under writes, and returns as a standby."""
        old = self.cluster.primary()
        others = [node for node in self.cluster if node is not old]
        self.cluster.wait_routed(old)  # HAProxy notices an earlier switchover only after three checks
        with self.cluster.pgbench() as bench:
            old.machine.power_off()
            began = time.monotonic()
            new, = until("a failover", lambda: [node for node in others if node.role() == "primary"], 90)
            print(f"failover from {old.name} to {new.name}: {time.monotonic() - began:.1f} s")
        old.machine.boot()
        self.assertIs(self.wait_healthy(), new)
        self.assertNotEqual(old.shell(f"systemctl is-active {UNIT}").code, 0)
        lost = bench.lost(new)

        self.cluster.wait_routed(new)
        with self.cluster.pgbench() as bench:
            bench.wait_rows()
        bench.assert_unharmed(self)
        return lost

    def assert_patroni_switches_over(self):
        old = self.cluster.primary()
        synchronous = self.settings.get("synchronous_mode") == "true"
        self.cluster.wait_patroni(old, synchronous)
        role = "Sync Standby" if synchronous else "Replica"
        name = min(name for name, found in self.cluster.members().items() if found == role)
        self.cluster.patronictl(f"switchover --force --leader {old.name} --candidate {name}")
        self.cluster.wait_patroni(self.cluster[name], synchronous)
        until("all stream", lambda: len(self.cluster.streaming(self.cluster[name])) == self.nodes - 1)
        with self.cluster.pgbench() as bench:
            bench.wait_rows()
        bench.assert_unharmed(self)


class TwoNodes(FromPatroni):
    """With strict synchronous replication, and Patroni's etcd as the third voter."""
    nodes, settings = 2, {"synchronous_mode": "true", "synchronous_mode_strict": "true"}

    def test_1_refusals_and_an_abandoned_takeover(self):
        primary, standby = self.primary_first()
        with self.unnoticed("abandoned takeover"):
            self.assertIn("from-patroni.md", primary.shell("sudo pgcm init --adopt --yes").expect(5).err)
            self.assertIn("listed at the end of the file", self.convert())
            self.assertIn("loop_wait", primary.machine.read("/tmp/pgcm.toml"))
            self.assertIn("is not paused", primary.shell("sudo pgcm init --adopt --yes").expect(5).err)
            self.assertIsNone(primary.value("SELECT to_regrole('pgcm')"))

            self.cluster.patronictl("pause --wait")
            line = primary.shell("sudo pgcm init --adopt --yes").expect(0).out.strip()
            self.assertIn("has no standby other", standby.shell(f"{line} --name other").expect(5).err)
            standby.shell(line).expect(0)
            self.cluster.patronictl("resume --wait")
            self.assertIn("is not paused", standby.shell(line).expect(5).err)
            self.cluster.wait_patroni(primary, True)
        for node in self.cluster:
            self.assertEqual(node.shell("systemctl is-active pgcm-watch").out, "inactive\n")

    def test_2_takeover(self):
        with self.unnoticed("takeover"):
            self.convert()
            self.prepare()
            self.hand_over()
        primary = self.cluster.primary()
        self.assert_check_finds("sync_strict_short")  # as under Patroni, commits need the only standby
        self.assertEqual(primary.sql("SELECT slot_name, active FROM pg_replication_slots"), [("p2", True)])
        self.assertEqual(primary.sql("SELECT application_name, sync_state FROM pg_stat_replication "
                                     "WHERE usename = 'replicator'"), [("p2", "sync")])
        lease = primary.shell("sudo pgcm config show --json").expect(0).json["lease"]
        self.assertEqual(lease["etcd"], [f"http://{endpoint}" for endpoint in self.cluster.etcd])

    def test_3_failover(self):
        self.assertEqual(self.fail_over(), set())

    def test_4_return(self):
        with self.unnoticed("return"):
            self.return_to_patroni()
        self.assert_patroni_switches_over()


class ThreeNodes(FromPatroni):
    """With asynchronous replication, and a node that Patroni must not promote."""
    nodes, settings, tags = 3, {"ttl": "20", "loop_wait": "5", "retry_timeout": "5"}, {"p2": {"nofailover": True}}

    def test_1_takeover(self):
        with self.unnoticed("takeover"):
            self.convert()
            self.prepare()
            self.hand_over()
        self.assert_check_finds()

    def test_2_the_agent_stops_the_server_that_patroni_started_at_a_reboot(self):
        standby = self.cluster["p3"]
        standby.machine.begin_reboot()
        self.assertIn("the host is shutting down: stopping the server", standby.log())
        standby.machine.boot()
        self.wait_healthy()
        self.assertEqual(self.cluster.streaming(self.cluster.primary()), ["p2", "p3"])

    def test_3_commands(self):
        node, change = self.cluster["p1"], "sudo pgcm settings max_connections=120 --restart --yes"
        self.assertIn("pgcm restart --rolling", node.shell(change).expect(5).err)
        self.enter(node, ["sudo pgcm restart --rolling --yes", "sudo pgcm status --wait", change,
                          "sudo pgcm hba add 'host all reports 192.0.2.0/24 scram-sha-256' --yes"])
        self.assertEqual(self.wait_healthy().name, "p1")
        for node in self.cluster:
            self.assertEqual(node.value("SHOW max_connections"), "120")
            self.assertIn("192.0.2.0/24", (node.conf / "pg_hba.conf").read_text())

    def test_4_failover(self):
        self.fail_over()
        self.assertEqual(self.cluster.primary().name, "p3")

    def test_5_return(self):
        with self.unnoticed("return"):
            self.return_to_patroni()
        self.cluster.patronictl("edit-config --force --pg max_connections=120")
        self.everywhere(["sudo -u postgres psql -X -c 'ALTER SYSTEM RESET max_connections'"])
        self.assert_patroni_switches_over()

    def test_6_second_takeover_during_which_a_standby_reboots(self):
        (turn_on,) = blocks(PAGE, "Take over again")
        exchange, _ = blocks(PAGE, "Hand over")
        primary, rebooted, other = self.primary_first()
        started = self.start_times()[primary.name]
        with self.cluster.pgbench() as bench:
            self.convert()
            self.prepare()
            rebooted.machine.begin_reboot()
            rebooted.machine.boot()
            until("Patroni leaves the server down", lambda: "postgres is not running" in rebooted.machine.journal())
            self.enter(rebooted, exchange)
            until("the agent starts the server", lambda: rebooted.role() == "standby")
            for node in (primary, other):
                self.exchange(node, exchange)
            self.wait_healthy()
            self.enter(primary, turn_on)
            self.wait_healthy()
            self.cluster.wait_routed(primary)
            bench.wait_rows()
        bench.assert_unharmed(self)
        self.assertEqual(self.start_times()[primary.name], started)
        self.assert_check_finds()


class Site(FromPatroni):
    """Patroni 4, with what public configurations have."""
    nodes, settings = 2, {"synchronous_mode": "true", "synchronous_mode_strict": "true"}

    def make_cluster(self):
        return SiteHosts(self.nodes, self.settings)

    @staticmethod
    def slots_on(node):
        return dict(node.sql("SELECT slot_name, restart_lsn - '0/0' FROM pg_replication_slots"))

    def ask(self, node, path):
        return node.shell(f"curl -sSfk https://localhost:8008/{path}").expect(0)

    def metric_names(self, node):
        return set(re.findall(r"^(patroni_\w+)\{", self.ask(node, "metrics").out, re.M))

    def test_1_takeover(self):
        primary, standby = self.primary_first()
        until("Patroni copies its slots",
              lambda: standby.role() and {"barman", "feed"} <= set(self.slots_on(standby)), 90)
        self.cluster.wait_patroni(primary, True)
        self.assertRegex(self.ask(primary, "patroni").json["patroni"]["version"], r"^4\.")
        type(self).patroni_metrics = self.metric_names(primary) | self.metric_names(standby)
        with self.unnoticed("takeover"):
            self.convert()
            self.rehearse()
            self.assertNotIn("pause", self.ask(primary, "patroni").json)
            self.prepare()
            self.hand_over()
        self.assert_check_finds("logical_slots_missing", "sync_strict_short")
        for node in self.cluster:
            shown = node.shell("sudo pgcm config show --json").expect(0).json
            self.assertCountEqual(shown["lease"]["etcd"], [f"http://{endpoint}" for endpoint in self.cluster.etcd])
            self.assertEqual(shown["serve"]["cert"], f"/etc/patroni/{node.name}.pem")
            self.assertEqual(node.value("SHOW max_wal_senders"), "5")

    def test_2_no_slot_stays_frozen(self):
        primary, standby = self.primary_first()
        until("the logical copy is dropped", lambda: "feed" not in self.slots_on(standby))
        before = self.slots_on(standby)["barman"]
        for number in range(3):
            primary.sql(f"CREATE TABLE filler{number} ()")
            primary.sql("SELECT pg_switch_wal()")
        primary.sql("SELECT pg_replication_slot_advance('barman', pg_current_wal_flush_lsn())")
        until("the physical copy advances", lambda: self.slots_on(standby)["barman"] > before)
        self.assertIn("feed", self.slots_on(primary))

    def test_3_the_api(self):
        for node in self.cluster:
            members = self.ask(node, "cluster").json["members"]
            self.assertEqual([member["host"] for member in members], [one.address for one in self.cluster])
            self.assertTrue(self.ask(node, "config").json["synchronous_mode_strict"])
            self.assertIn("patroni_xlog_location", self.patroni_metrics)
            self.assertEqual(self.patroni_metrics - self.metric_names(node), set())
        primary, standby = self.primary_first()
        self.ask(standby, f"replica?tag_dc=dc-{standby.name}")
        standby.shell(f"curl -sfk https://localhost:8008/replica?tag_dc=dc-{primary.name}").expect(22)

    def test_3_the_passwords_are_rotated(self):
        primary, standby = self.primary_first()
        self.assertIn("sudo pgcm follow", primary.shell("sudo pgcm rotate --yes").expect(5).err)
        self.enter(standby, ["sudo pgcm follow"])
        until("the agent sees the new setting", lambda: primary.shell("sudo pgcm rotate --dry-run").code == 0)
        self.enter(primary, ["sudo pgcm rotate --yes"])
        self.assertNotIn(REPLICATION_PASSWORD, standby.machine.read("/var/lib/postgresql/.pgpass"))

    def test_4_failover_without_the_first_endpoint(self):
        self.assertEqual(self.fail_over(), set())


if __name__ == "__main__":
    main()
