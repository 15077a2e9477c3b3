#!/usr/bin/python3
"""The guarantee and the alerts follow the evidence, on every node, and name the cause."""
import contextlib
import datetime
import os
import re
import signal
import time
import tomllib
from pathlib import Path

import psycopg2

from cluster import PGCM, SOURCE, set_key
from default_cluster import DefaultCluster
from processes import run, signal_all
from scenario import main
from waiting import PATIENCE, Session, until

AUTHORITY = """[ca]
default_ca = own
[own]
database = index
rand_serial = yes
serial = serial
new_certs_dir = .
policy = any
default_md = sha256
[any]
commonName = supplied
"""


def append(path, line):
    """Returns a function that undoes it."""
    before = path.read_text()
    path.write_text(f"{before}\n{line}\n")
    return lambda: path.write_text(before)


def metric(node, name):
    text = run("curl", "-fsS", "--noproxy", "*", f"http://{node.http}/metrics").expect(0).out
    return float(re.search(rf"(?m)^{name}\b\S* (\S+)$", text)[1])


class Evidence(DefaultCluster):
    def guarantee(self):
        return self.cluster.status(self.standbys[0])["guarantee"]

    def without(self, node):
        return self.cluster.pgcm(self.primary, "elect", "--without", node.name, "--json")

    def test_1_a_healthy_cluster_survives_each_loss(self):
        self.wait_for_promises(self.standbys[0])  # whose status is read
        self.assertEqual(self.guarantee()["failover_after_ms"], 500)
        self.assertRegex(self.guarantee()["text"],
                         r"^any 1 of 3 nodes may fail; no acknowledged commit is lost; failover after about ")
        self.assertEqual(self.without(self.standbys[0]).expect(0).json["loss"]["primary"], self.primary.name)
        self.assertIn(self.without(self.primary).expect(0).json["winner"], [node.name for node in self.standbys])
        self.assertIn("is not a node", self.cluster.pgcm(self.primary, "elect", "--without", "p9").expect(2).err)
        self.assertEqual(metric(self.primary, "pgcm_lossless"), 1)

    def test_1_the_jq_example_of_elect_with_max_lag(self):
        example = re.search(r"(?s)jq '(.*?)' \|", (SOURCE / "man/pgcm-elect.1").read_text())[1]
        self.cluster.pgcm(self.primary, "config", "set", "failover.max_lag=16MB").expect(0)
        view = run("jq", example, stdin=self.cluster.pgcm(self.primary, "probe").expect(0).out).expect(0).out
        elected = self.cluster.pgcm(self.primary, "elect", "--view", "-", "--json", stdin=view).expect(0)
        self.assertIn(elected.json["winner"], [node.name for node in self.standbys])
        self.cluster.pgcm(self.primary, "config", "unset", "failover.max_lag").expect(0)

    def test_1_statement_timeout_cancels_the_wait_of_a_commit_in_a_procedure(self):
        """pgcm-guarantees(7) warns of this."""
        receivers = [node.value("SELECT pid FROM pg_stat_wal_receiver") for node in self.standbys]
        signal_all(receivers, signal.SIGSTOP)
        self.addCleanup(signal_all, receivers, signal.SIGCONT)
        with Session(self.primary.superuser) as session:
            session.run("SET statement_timeout = 100")
            session.run("DO 'BEGIN PERFORM lo_create(0); COMMIT; END'")
            self.assertIn("might not have been replicated", "".join(session.connection.notices))

    def test_2_weak_durability(self):
        for setting in ("synchronous_commit=off", "synchronous_commit=remote_write", "fsync=off"):
            self.assertIn("can lose acknowledged commits", self.settings(setting).expect(0).err)
            name, value = setting.split("=")
            alerts = self.wait_alert("commits_not_durable", *self.cluster)
            self.assertEqual((alerts[0]["severity"], alerts[0]["facts"]["value"]), ("critical", value))
            self.assertIn(f"commits can be lost, because {name} is {value}", self.guarantee()["text"])
            until("the metric", lambda: metric(self.primary, "pgcm_lossless") == 0)
            self.settings("--reset", name).expect(0)
            self.cluster.healthy()

        self.primary.sql("CREATE ROLE app")
        for target, scope in (("ROLE app", "role app"), ("DATABASE postgres", "database postgres")):
            self.replicate(f"ALTER {target} SET synchronous_commit = local")
            self.assertEqual(self.wait_alert("commits_not_durable", self.primary)[0]["facts"]["scope"], scope)
            self.assertFalse(self.guarantee()["lossless"])
            self.replicate(f"ALTER {target} RESET synchronous_commit")
        self.assertTrue(self.guarantee()["lossless"])

    def test_3_a_value_that_would_prevent_the_next_start_is_refused(self):
        files = [(node.data / "postgresql.auto.conf").read_text() for node in self.cluster]
        for words, cause in ((["shared_preload_libraries=TYPO"], "TYPO"), (["ssl=on", "ssl_cert_file=TYPO"], "TYPO"),
                             (["hot_standby=off"], "hot_standby is off")):
            self.assertRegex(self.settings(*words).expect(1).err, f"would not start.*{cause}")
        self.assertEqual([(node.data / "postgresql.auto.conf").read_text() for node in self.cluster], files)

        self.standbys[1].sql("ALTER SYSTEM SET log_directory = '/TYPO/log'")
        self.assertIn("/TYPO/log cannot be written", self.settings("logging_collector=on").expect(1).err)
        self.standbys[1].sql("ALTER SYSTEM RESET log_directory")

        self.settings("ssl_ciphers='HIGH:!aNULL'").expect(0)
        self.assertEqual({node.value("SHOW ssl_ciphers") for node in self.cluster}, {"HIGH:!aNULL"})

    def test_4_a_server_that_would_not_start_again(self):
        standby = self.standbys[0]
        standby.sql("ALTER SYSTEM SET shared_preload_libraries = 'TYPO'")
        standby.sql("SELECT pg_reload_conf()")
        self.assertIn("TYPO", self.wait_alert("start_would_fail", standby)[0]["text"])
        self.cluster.pgcm(standby, "config", "check").expect(2)
        postmaster = standby.postmaster()
        self.assertIn("TYPO", self.cluster.pgcm(self.primary, "restart", standby.name, "--yes").expect(5).err)
        self.assertEqual(standby.postmaster(), postmaster)
        self.settings("--reset", "shared_preload_libraries").expect(0)

    def test_5_a_rejected_configuration(self):
        standby = self.standbys[1]
        undo = append(standby.toml, "[timming]")
        standby.agent.send_signal(signal.SIGHUP)
        self.assertIn("timming", self.wait_alert("configuration_rejected", standby)[0]["text"])
        undo()
        standby.agent.send_signal(signal.SIGHUP)

    def test_5_a_program_that_a_rejoin_would_miss(self):
        standby, programs = self.standbys[0], self.cluster.base / "incomplete"
        before = standby.toml.read_text()
        programs.mkdir()
        for program in Path(tomllib.loads(before)["postgres"]["bin_dir"]).iterdir():
            if program.name != "pg_rewind":
                (programs / program.name).symlink_to(program)
        standby.toml.write_text(set_key(before, "postgres.bin_dir", f'"{programs}"'))
        standby.agent.send_signal(signal.SIGHUP)
        self.assertIn("pg_rewind", self.wait_alert("check_failed", standby)[0]["text"])
        standby.toml.write_text(before)
        standby.agent.send_signal(signal.SIGHUP)

    def install_certificate(self, node, days_used, days_left):
        folder = self.cluster.base / f"authority-{days_used}"
        folder.mkdir()
        (folder / "index").touch()
        (folder / "ca.conf").write_text(AUTHORITY)
        start, end = (f"{datetime.datetime.utcnow() + datetime.timedelta(days):%Y%m%d%H%M%SZ}"
                      for days in (-days_used, days_left))
        for words in ("req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=p -keyout server.key -out csr",
                      f"ca -batch -config ca.conf -selfsign -keyfile server.key -startdate {start} "
                      f"-enddate {end} -in csr -out server.crt"):
            run("env", "-C", folder, "openssl", *words.split()).expect(0)
        run("install", "-m600", "-o", self.cluster.owner, folder / "server.key", folder / "server.crt",
            node.data).expect(0)
        node.sql("ALTER SYSTEM SET ssl = on")
        node.sql("SELECT pg_reload_conf()")

    def test_6_a_certificate_near_its_end(self):
        standby = self.standbys[0]
        self.install_certificate(standby, days_used=85, days_left=5)
        self.assertIn("server.crt", self.wait_alert("certificate_expires", standby)[0]["text"])
        self.install_certificate(standby, days_used=1, days_left=1)

    def test_7_an_agent_that_cannot_log_in_to_the_other_standby(self):
        locked_out, server = self.standbys
        hba = server.data / "pg_hba.conf"
        original = hba.read_text()
        # All agents connect from 127.0.0.1, so only sessions that exist can tell them apart.
        hba.write_text("# pgcm: no block\nhost all pgcm all reject\n"
                       + re.sub(r"# (BEGIN|END) pgcm.*", "", original))
        server.sql("SELECT pg_reload_conf()")
        server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                   f"WHERE application_name LIKE 'pgcm-%/{locked_out.name}%'")

        def codes():
            return {(alert["code"], alert["node"]) for alert in self.cluster.status(server)["alerts"]}
        until(codes, lambda: {("agent_cannot_connect", locked_out.name),
                              ("failover_impossible", self.primary.name)} <= codes())
        self.assertIn(f"writes can stop if {self.primary.name}", self.cluster.status(server)["guarantee"]["text"])
        self.assertIn(f"`pgcm elect --without {self.primary.name}`", str(self.cluster.status(server)["alerts"]))
        self.cluster.pgcm(server, "elect", "--without", self.primary.name).expect(5)
        hba.write_text(original)
        server.sql("SELECT pg_reload_conf()")

    def test_8_an_archive_that_fails(self):
        self.settings("archive_mode=on", "archive_command=false", "--restart").expect(0)
        self.setUp()
        for node in self.cluster:
            self.assertNotIn("server_exited", node.log())
        self.primary.sql("SELECT lo_create(0), pg_switch_wal()")
        until("the alert", lambda: "archive_failing" in str(self.cluster.status()["alerts"]), 2 * PATIENCE)
        self.wait_alert("archive_failing", self.primary)
        self.settings("archive_command=true").expect(0)
        self.cluster.healthy(2 * PATIENCE)

    def test_9_standbys_that_exit_are_quoted(self):
        tablespace = self.cluster.dir / "only-on-the-primary"
        run(*self.primary.in_network("mkdir", tablespace)).expect(0)
        for node in self.standbys:
            node.sql("SELECT pg_wal_replay_pause()")
        self.primary.sql(f"CREATE TABLESPACE fast LOCATION '{tablespace}'")
        tablespace.rename(tablespace.with_name("moved"))
        for node in self.standbys:
            with contextlib.suppress(psycopg2.OperationalError):  # the server may exit before it answers
                node.sql("SELECT pg_wal_replay_resume()")

        def alerts(node):
            return self.cluster.status(node)["alerts"]
        for node in self.standbys:
            until(lambda: f"the FATAL line: {alerts(node)}", lambda: any(
                alert["code"] == "server_exited" and re.search("FATAL.*only-on-the-primary", alert["text"])
                for alert in alerts(node)))
        for node in self.cluster:
            self.assertNotRegex(str(alerts(node)), "pgcm recover|check its host and the network")
        until("no guarantee", lambda: self.cluster.status()["guarantee"]["tolerated_failures"] == 0)


class Reports(DefaultCluster):
    def timeline(self, node):
        return self.cluster.pgcm(node, "history", "--timeline", "--json").expect(0).json

    def test_a_refused_switchover_begins_with_the_deciding_cause(self):
        lost, unpromotable = self.standbys
        self.cluster.pgcm(self.primary, "alter", unpromotable.name, "nofailover=true").expect(0)
        self.cluster.lose_host(lost)
        error = self.cluster.pgcm(self.primary, "switchover", "--yes", "--json").expect(5).err
        what, _, others = error.partition("Also:")
        self.assertNotIn("does not accept", what)
        self.assertIn(f"{lost.name} does not accept", others)
        self.cluster.start_agents(lost)
        self.cluster.healthy()
        self.cluster.pgcm(self.primary, "alter", unpromotable.name, "nofailover=false").expect(0)

    def test_a_switchover_and_a_failover(self):
        first = self.primary
        self.cluster.pgcm(first, "switchover", "--yes").expect(0)
        self.setUp()
        second = self.primary
        self.assertRegex(second.log(), r"(?m)^\S+ +info +switchover: .*no commit was possible")
        for node in self.cluster:
            self.assertNotRegex(node.log(), r"(?m)^\S+ +\S+ +failover:")
            self.assertEqual([metric(node, f"pgcm_{kind}_total") for kind in ("switchovers", "failovers")], [1, 0])

        with self.application() as clients:
            began = time.monotonic()
            self.cluster.lose_host(second)
            third = self.cluster.wait_primary(second)
            clients.wait_rows(20, third)
            self.assertEqual([entry["node"] for entry in self.timeline(third)["missing"]], [second.name])
            self.cluster.start_agents(second)

        logged = re.search(r"(?m)^\S+ +warn\S* +failover: .*was possible for about ([\d.]+) (m?s)", third.log())
        self.assertTrue(logged, third.log())
        self.assertLessEqual(float(logged[1]) / (1000 if logged[2] == "ms" else 1), clients.outage(began) + 0.5)
        self.assertNotIn("no primary accepts", third.log().rpartition("promote")[2])

        for node in self.cluster:
            timeline = self.timeline(node)
            changes = [(event["kind"], event["node"]) for event in timeline["events"]
                       if event["kind"] in ("switchover", "failover")]
            self.assertEqual((changes, timeline["missing"]),
                             ([("switchover", second.name), ("failover", third.name)], []))


class StoppedCheckpointer(DefaultCluster):
    durability = "async"

    def test_strict_is_confirmed_only_after_a_commit_has_waited(self):
        checkpointer = self.primary.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
        os.kill(checkpointer, signal.SIGSTOP)
        words = self.primary.pgcm(PGCM, "config", "set", "sync.mode=quorum", "sync.strict=true")
        refused = run(*words, "--timeout", "15s")
        self.assertIn("do not wait for a standby yet", refused.err)
        self.assertNotEqual(refused.code, 0)
        self.assertFalse(self.cluster.status()["guarantee"]["lossless"], self.cluster.status())

        os.kill(checkpointer, signal.SIGCONT)
        run(*words).expect(0)
        self.assertTrue(self.cluster.status()["guarantee"]["lossless"])


if __name__ == "__main__":
    main()
