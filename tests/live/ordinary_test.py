#!/usr/bin/python3
"""Clusters as people have them (debian.py), watched by pgcm: the same as on those of the playground. Root."""
import time

import crash_test
import switchover_test
from cluster import CALM_LEASE
from debian import MAIN
from scenario import Scenario, main
from waiting import until
from writer import Writer


class Crash(crash_test.Crash):
    options = {"debian": True}
    # The same in any cluster.
    test_former_primary_never_serves_again = test_standby_crashes = test_primary_crashes_and_is_restarted = None


class Switchover(switchover_test.Majority):
    options = {"debian": True, "lease": True, "sync": False}
    test_agent_of_the_target_hangs = test_agent_of_the_primary_is_killed_after_the_stop = None


class Adoption(Scenario):
    """The first agents of a cluster: nobody has a lease yet, and all votes are new."""
    options = {"debian": True, "lease": True, "toml": CALM_LEASE}

    def test_restarted_again_and_again_as_it_begins(self):
        primary, *others = self.cluster
        before = primary.postmaster()
        self.cluster.start_agents(*others)
        begun = time.monotonic()
        while time.monotonic() < begun + 6:  # a primary without a lease has less
            self.cluster.start_agents(primary)
            until(lambda: f"a majority of the votes\n{primary.log()}",
                  lambda: '"primary_without_lease"' not in self.cluster.pgcm(primary, "status", "--json").out)
            self.assertEqual(self.cluster.end_agents(primary), [0])
        self.cluster.start_agents(primary)
        self.assertIs(self.cluster.healthy(), primary)
        self.assertEqual(primary.postmaster(), before, primary.log())


class Names(Scenario):
    """Standbys that are all called "15/main" on the primary, whose agent alone runs: nobody names them."""
    options = {"debian": True, "sets": {"wal_sender_timeout": "0"}}  # a frozen standby is never given up by the server

    def begin(self, **settings):
        """The agent of the primary has settled the names of synchronous standbys."""
        self.cluster.end_agents()
        self.cluster.reset_configuration()
        self.cluster.configure({key.replace("__", "."): raw for key, raw in settings.items()})
        primary = self.cluster.primary()
        self.cluster.start_agents(primary)
        until(lambda: f"a decision on the names\n{primary.log()}", lambda: 'rule="sync_' in primary.log())
        return primary

    def alerts(self, primary):
        status = self.cluster.pgcm(primary, "status", "--json")
        return {alert["code"]: alert["text"] for alert in status.json["alerts"]}, status.code

    def test_nobody_waits_for_a_name_that_nobody_has(self):
        primary = self.begin(sync__mode='"quorum"')
        with Writer(self.cluster) as writer:
            writer.wait_rows(20)
        alerts, code = self.alerts(primary)
        self.assertEqual(code, 3)
        self.assertIn("too few synchronous standbys, 0 of 1", alerts["sync_degraded"])
        self.assertIn(MAIN, alerts["sync_degraded"])

    def test_strict_waits_and_tells(self):
        self.begin()
        writer = Writer(self.cluster)
        primary = self.begin(sync__mode='"quorum"', sync__strict="true")
        until("names that nobody has", lambda: primary.value("SHOW synchronous_standby_names") == 'ANY 1 ("p2", "p3")')
        with writer:
            until(lambda: f"an alert: {self.alerts(primary)}", lambda: "commits_wait" in self.alerts(primary)[0])
            self.assertEqual(self.alerts(primary)[1], 3)
            until(lambda: f"the agent tells\n{primary.log()}", lambda: 'code="commits_wait"' in primary.log())
            self.assertEqual(writer.rows, [])
            self.begin()
            writer.wait_rows(5)
        until(lambda: f"no alert: {self.alerts(primary)}", lambda: "commits_wait" not in self.alerts(primary)[0])

    def test_a_frozen_synchronous_standby_is_given_up(self):
        primary = self.begin()
        until("all may be synchronous", lambda: primary.value("SHOW synchronous_standby_names") == "*")
        (address,) = primary.sql("SELECT host(client_addr) FROM pg_stat_replication WHERE sync_state = 'sync'")[0]
        standby = next(node for node in self.cluster if node.address == address)
        with Writer(self.cluster) as writer:
            writer.wait_rows(5)
            standby.freeze()
            try:
                writer.wait_rows(20)
            finally:
                standby.thaw()

    def test_a_primary_that_clients_cannot_write_to(self):
        """The agents log in to the same server and could write."""
        primary = self.begin()
        self.assertNotIn("writes_refused", self.alerts(primary)[0])
        for setting, alerts in ("SET default_transaction_read_only = on", True), ("RESET default_transaction_read_only", False):
            primary.sql(f"ALTER SYSTEM {setting}")
            primary.sql("SELECT pg_reload_conf()")
            until(f"alerts: {alerts}", lambda: ("writes_refused" in self.alerts(primary)[0]) == alerts)

    def test_an_address_for_a_name(self):
        """primary_conninfo says host=p1, the configuration says where that is."""
        primary = self.begin()
        text = primary.toml.read_text()
        for node in self.cluster:
            text = text.replace(f"host={node.name} ", f"host={node.address} ")
        primary.machine.put("/etc/pgcm/addresses.toml", text)
        status = self.cluster.pgcm(primary, "status", "--json", "-c", "/etc/pgcm/addresses.toml").expect(3).json
        self.assertEqual([(alert["code"], alert["node"]) for alert in status["alerts"]],
                         [("agent_missing", "p2"), ("agent_missing", "p3"), ("failover_impossible", "p1")],
                         "only the primary's agent runs here")

    def test_who_may_not_log_in_knows_nothing(self):
        told = self.cluster["p1"].shell("PGPASSWORD=wrong PGPASSFILE=/dev/null pgcm status --plugin").expect(3)
        self.assertRegex(told.out, "^PGCM UNKNOWN - ours: pgcm may not log in")

    def test_agents_with_other_files(self):
        primary = self.begin()
        other = self.cluster["p2"]
        self.addCleanup(self.call_as_before, other, other.value("SHOW primary_conninfo"))
        self.cluster.configure({"sync.strict": "true"}, [other])
        self.cluster.start_agents(other)
        until(lambda: f"an alert: {self.alerts(primary)}", lambda: "configuration_differs" in self.alerts(primary)[0])
        self.assertIn("p2 differs from this host's: sync.strict=true there, sync.strict=false here",
                      self.alerts(primary)[0]["configuration_differs"])

    def call_as_before(self, standby, conninfo):
        """Its agent gives it the node's name."""
        self.cluster.end_agents(standby)
        standby.sql("ALTER SYSTEM SET primary_conninfo = '%s'" % conninfo.replace("'", "''"))
        self.cluster.read_upstream_again(standby)

    def findings(self):
        found = self.cluster.pgcm(self.cluster["p1"], "config", "check", "--json").json["findings"]
        return {(finding["code"], finding["node"]) for finding in found}

    def test_a_password_that_only_the_caller_has(self):
        """`sudo pgcm follow` can log in as the new role, the server cannot: it streams on as it did."""
        primary = self.begin()
        self.cluster.end_agents()
        standby = self.cluster["p3"]
        primary.sql("CREATE ROLE late REPLICATION LOGIN PASSWORD 'late'")
        hba = primary.conf / "pg_hba.conf"
        hba.write_text("host replication late all scram-sha-256\n" + hba.read_text())
        primary.sql("SELECT pg_reload_conf()")
        known = standby.shell("cat /var/lib/postgresql/.pgpass").expect(0).out
        standby.shell("install -m 0600 -o postgres /dev/stdin /srv/pgpass", stdin=known + "*:*:*:late:late\n").expect(0)
        self.cluster.configure({"postgres.replication_conninfo": '"user=late"', "timing.follow_check_after": '"2s"'}, [standby])
        before = standby.value("SHOW primary_conninfo")
        output = standby.shell(f"PGPASSFILE=/srv/pgpass pgcm follow --to {primary.name} --json")
        self.assertEqual(output.code, 1, output)
        for step in ('"name":"prove_streaming","state":"failed"', '"name":"put_back","state":"done"'):
            self.assertIn(step, output.err)
        self.assertEqual(standby.value("SHOW primary_conninfo"), before)
        until("it streams again", lambda: standby.sql("SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'"))

    def test_files_that_the_doctor_reads(self):
        self.begin()
        p1, p2, p3 = self.cluster
        wrong = {("settings_broken", "p2"), ("apply_delayed", "p3"), ("hba_order", "p3")}
        self.assertEqual(self.findings() & wrong, set())
        self.assertIn(("standby_misnamed", "p3"), self.findings())  # p2's agent has run, and may have given it its name
        self.cluster.put_settings(p2, "typed-in-a-hurry", {"work_mem": "much", "wal_level = 'x": ""})
        self.cluster.put_settings(p3, "late", {"recovery_min_apply_delay": "1h"})
        hba = (p3.conf / "pg_hba.conf").read_text()
        (p3.conf / "pg_hba.conf").write_text("local all all peer\n" + hba)
        p1.sql("ALTER SYSTEM SET synchronous_commit = remote_apply")
        for node in self.cluster:
            node.sql("SELECT pg_reload_conf()")
        until(lambda: f"all is found: {self.findings()}", lambda: wrong <= self.findings())
        (p3.conf / "pg_hba.conf").write_text(hba)
        for file in (p2.conf / "conf.d/typed-in-a-hurry.conf", p3.conf / "conf.d/late.conf"):
            file.unlink()
        p1.sql("ALTER SYSTEM RESET synchronous_commit")
        for node in self.cluster:
            node.sql("SELECT pg_reload_conf()")
        until(lambda: f"nothing is found: {self.findings()}", lambda: not wrong & self.findings())


if __name__ == "__main__":
    main()
