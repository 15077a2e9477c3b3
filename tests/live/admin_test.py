#!/usr/bin/python3
"""`pgcm hba`, and `pgcm settings` without grants, on a cluster with default settings."""
import contextlib
import json
import signal
import subprocess

import psycopg2

from cluster import PGCM
from local_cluster import LocalCluster
from scenario import Scenario, main
from waiting import Session, ask, until

TRUST = "host all app 127.0.0.0/8 trust"
REJECT = "host postgres app 127.0.0.0/9 reject"
AGENT_FRAME = "SELECT pid, query FROM pg_stat_activity WHERE application_name = 'pgcm admin agent'"


def hba_file(node):
    return node.data / "pg_hba.conf"


def network_login(node, user, **more):
    return {"host": node.host, "port": node.port, "user": user, "dbname": "postgres", **more}


def admits_app(node):
    try:
        Session(network_login(node, "app"), 30).close()
    except psycopg2.OperationalError:
        return False
    return True


class Admin(Scenario):
    def make_cluster(self):
        cluster = LocalCluster().set_up()
        cluster["p1"].psql("CREATE ROLE app LOGIN")
        return cluster

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.healthy()
        self.standby, self.other = [node for node in self.cluster if node is not self.primary][:2]

    def pgcm(self, *words, code=0):
        return self.cluster.pgcm(self.standby, *words, "--yes", seconds=240).expect(code)

    def assert_everywhere(self, name, value):
        self.assertEqual({node.value(f"SHOW {name}") for node in self.cluster}, {value})

    def assert_entries(self, *entries):
        nodes = self.cluster.pgcm(self.standby, "hba", "list").expect(0).json["nodes"]
        listed = {node["name"]: [(row["number"], row["entry"]) for row in node["entries"] if row["source"] == "cluster"]
                  for node in nodes}
        self.assertEqual(listed, {node.name: list(enumerate(entries, 1)) for node in self.cluster})

    def files(self):
        return [hba_file(node).read_text().partition("# END pgcm")[2] for node in self.cluster]

    def assert_hba_fails(self, words, code, message):
        before = self.files()
        self.assertRegex(self.pgcm("hba", *words, code=code).err, message)
        self.assertEqual(self.files(), before)

    @contextlib.contextmanager
    def replaced(self, file, text):
        original = file.read_text()
        file.write_text(text)
        yield
        file.write_text(original)

    def role_login(self, node, **more):
        lines = (self.cluster.dir / ".pgpass").read_text().splitlines()
        password = next(line.split(":")[4] for line in lines if ":pgcm:" in line)
        return network_login(node, "pgcm", password=password, dbname="pgcm", **more)

    def test_entries_match_in_order(self):
        self.pgcm("hba", "add", TRUST, "--dry-run")
        self.assertFalse(any(map(admits_app, self.cluster)))
        self.pgcm("hba", "add", *TRUST.split())
        self.assertTrue(all(map(admits_app, self.cluster)), "it precedes the file's own entry for 127.0.0.1")
        self.assert_hba_fails(["add", REJECT], 5, "--position 1")
        self.assert_hba_fails(["add", "host all app all trsut"], 1, "invalid authentication method")
        self.pgcm("hba", "add", REJECT, "--position", "1")
        self.assertFalse(any(map(admits_app, self.cluster)))
        self.assert_entries(REJECT, TRUST)
        self.assertRegex(self.cluster.pgcm(self.other, "hba", "--table").out, f"(?s)^p1, p2, p3:.* 2 +cluster +{TRUST}")
        self.pgcm("hba", "remove", "1")
        self.assertTrue(all(map(admits_app, self.cluster)))
        self.pgcm("hba", "remove", TRUST.replace(" ", "\t "))
        self.assert_entries()

    def test_agent_updates_the_privileges_of_an_earlier_release(self):
        def in_pgcm(sql):
            return ask({**self.cluster.primary().superuser, "dbname": "pgcm"}, sql, 10)

        def restart_agents(release):
            in_pgcm(f"COMMENT ON SCHEMA pgcm IS {release}")
            self.cluster.end_agents(*self.cluster)
            self.cluster.start_agents(*self.cluster)
            self.cluster.healthy()

        current = "SELECT to_regclass('pgcm.backup') IS NOT NULL, pg_has_role('pgcm', 'pg_signal_backend', 'MEMBER')"
        in_pgcm("DROP TABLE pgcm.backup; REVOKE pg_signal_backend FROM pgcm")
        restart_agents("'pgcm 0.10.0'")
        self.pgcm("hba", "add", TRUST, "--dry-run")  # the agents have made a full round when they answer
        self.assertEqual(in_pgcm(current), [(False, False)], "those of a later release stay")
        restart_agents("NULL")
        until("the privileges are current", lambda: in_pgcm(current) == [(True, True)])

    def test_invalid_entries(self):
        for entry in ("", f"{TRUST}\n{TRUST}", f"{TRUST} \\", "include other.conf", f"{TRUST} # END pgcm", 'host "a'):
            self.assert_hba_fails(["add", entry], 2, "invalid pg_hba.conf entry")
        self.assert_hba_fails(["add", "host all all all ldap ldapbindpasswd=secret"], 2, "with a password")
        self.assert_hba_fails(["add", TRUST, "--position", "2"], 2, "between 1 and 1")
        self.assert_hba_fails(["remove", "local all all peer"], 2, "not an entry added by")

    def test_list_hides_passwords(self):
        entry = "host all x all ldap ldapserver=localhost ldapbasedn=a \\\n ldapbindpasswd=secret\n"
        with self.replaced(hba_file(self.other), hba_file(self.other).read_text() + entry):
            listed = self.cluster.pgcm(self.standby, "hba", "list").expect(0).out
        self.assertIn("ldapbasedn=a ldapbindpasswd=********", listed)
        self.assertNotIn("secret", listed)

    def test_failure_on_the_last_node_is_rolled_back(self):
        for node in (self.standby, self.other):
            (node.data / "users").write_text("app\n")
        self.assert_hba_fails(["add", "host all @users all trust"], 1, f"on {self.primary.name}: .*were rolled back")
        self.assertFalse(any(map(admits_app, self.cluster)))

    def test_lost_commit_is_restored_from_the_file(self):
        self.pgcm("hba", "add", REJECT)
        self.primary.psql("\\c pgcm\nUPDATE pgcm.hba SET version = 0, entries = ''")
        self.pgcm("hba", "remove", REJECT)
        self.assert_entries()

    def test_no_lockout(self):
        self.assert_hba_fails(["add", "local all all reject"], 5, "could not log in as the superuser")
        self.pgcm("hba", "add", "host all,replication all all reject")
        self.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        self.cluster.healthy()
        self.pgcm("hba", "remove", "1")

    def test_no_lockout_of_a_custom_replication_role(self):
        self.primary.psql("CREATE ROLE custom LOGIN REPLICATION PASSWORD 'custom'")
        text = self.other.toml.read_text().replace("user=replicator", "user=custom password=custom")
        with self.replaced(self.other.toml, text):
            self.cluster.end_agents(self.other)
            self.cluster.start_agents(self.other)
            self.assert_hba_fails(["add", "host replication all all reject"], 5, "could not log in.*custom")
        self.cluster.end_agents(self.other)
        self.cluster.start_agents(self.other)

    def test_killed_command_and_agent(self):
        before = self.files()
        words = self.standby.pgcm(PGCM, "hba", "add", TRUST, "--yes")
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as command:
            try:
                next(line for line in command.stderr if json.loads(line)["name"] == "logins")
                command.send_signal(signal.SIGSTOP)
                self.assertTrue(all(map(admits_app, self.cluster)))
                self.assertIn("in progress", self.pgcm("settings", "work_mem=5MB", code=6).err)
                self.cluster.kill_agents(self.other)
            finally:
                command.kill()
        self.cluster.start_agents(self.other)
        until("the rollback", lambda: not any(map(admits_app, self.cluster)))
        self.assertEqual(self.files(), before)

    def test_settings(self):
        """A standby that does not replay gets them too. The long value needs several frames."""
        text = "true '\\ */ " + 300 * "long "
        self.other.sql("SELECT pg_wal_replay_pause()")
        self.pgcm("settings", "work_mem=16MB", f"archive_cleanup_command={text}")
        self.other.sql("SELECT pg_wal_replay_resume()")
        for bad, says in (("session_preload_libraries=missing", "all changes were rolled back"),
                          ("temp_buffers=many", 'invalid value for parameter "temp_buffers".*nothing was changed')):
            output = self.pgcm("settings", "work_mem=9MB", "archive_cleanup_command=", bad, code=1)
            self.assertRegex(output.err, says)
        self.assert_everywhere("work_mem", "16MB")
        self.assert_everywhere("archive_cleanup_command", text)

    def test_settings_with_restart(self):
        output = self.pgcm("settings", "shared_preload_libraries=missing", "--restart", code=1)
        self.assertRegex(output.err, "would not start.*missing.*nothing was changed")
        self.pgcm("settings", "track_activity_query_size=2kB", "--restart")
        self.assert_everywhere("track_activity_query_size", "2kB")

    def test_role_has_no_new_privilege(self):
        if self.cluster.version < 15:
            self.skipTest("pgcm is a superuser")
        for sql in ("ALTER SYSTEM SET archive_command = 'true'", "UPDATE pgcm.hba SET entries = ''",
                    "INSERT INTO pgcm.hba VALUES (1, '')", "INSERT INTO pgcm.deferred_settings VALUES ('', '', 1, '')",
                    f"SELECT pg_read_binary_file('{self.primary.state}/admin.key')",
                    "SELECT pg_read_binary_file('../data.pgcm/admin.key')"):
            with self.assertRaises(psycopg2.errors.InsufficientPrivilege, msg=sql):
                ask(self.role_login(self.primary), sql, 30)

        with self.replaced(self.standby.state / "admin.key", 32 * "0"):
            self.assertIn("admin key", self.pgcm("settings", "archive_command=true", code=5).err)
            self.assert_hba_fails(["add", "host all postgres all trust"], 5, "admin key")
        self.primary.psql("GRANT pg_read_server_files TO pgcm")
        self.assertIn("the role pgcm can read", self.pgcm("settings", "archive_command=true", code=5).err)
        self.primary.psql("REVOKE pg_read_server_files FROM pgcm")
        for node in self.cluster:
            self.assertEqual(node.sql("SELECT 1 FROM pg_file_settings WHERE name = 'archive_command'"), [])

    def test_request_is_valid_only_once(self):
        self.primary.psql("ALTER ROLE pgcm SET log_statement = 'all'")
        self.pgcm("hba", "add", TRUST, "--dry-run")
        self.primary.psql("ALTER ROLE pgcm RESET log_statement")
        first_request = next(line.split(" 0 :")[1].split()[0]
                             for line in self.primary.server_log.read_text().splitlines()
                             if " 33 0 :" in line and "pgcm admin agent" in line)
        until("the agent's session ends", lambda: not self.primary.sql(AGENT_FRAME))

        with Session(self.role_login(self.primary, application_name="pgcm admin client"), 30) as client:
            pid = until("the agent's next session", lambda: client.run(AGENT_FRAME))[0][0]
            frame = f"/* @{pid} 33 0 :{first_request} */ {AGENT_FRAME}"
            until("an empty reply", lambda: " 33 :. */" in client.run(frame)[0][1])

    def test_upgrade_by_init_and_join(self):
        self.primary.psql("\\c pgcm\nDROP SCHEMA pgcm CASCADE")
        for node in self.cluster:
            (node.state / "admin.key").unlink()
        self.assert_hba_fails(["add", TRUST], 5, "sudo pgcm init")
        line = self.cluster.init(self.primary)
        for node in (self.standby, self.other):
            self.assertIn("no clone needed", self.cluster.join(node, line).expect(0).err)
        self.pgcm("settings", "work_mem=17MB")
        self.assert_everywhere("work_mem", "17MB")

    def test_with_a_lost_host_then_rewind_reclone_and_join(self):
        old = self.primary
        self.cluster.lose_host(old)
        new = self.cluster.wait_primary(old)
        self.pgcm("hba", "add", TRUST)
        self.assertIn(f"later on {old.name}", self.pgcm("settings", "work_mem=18MB").err)
        self.assertIn("is unavailable", self.pgcm("settings", "max_connections=200", code=5).err)

        self.cluster.start_agents(old)
        self.cluster.healthy()
        until("the missed changes", lambda: admits_app(old) and old.value("SHOW work_mem") == "18MB")
        self.pgcm("settings", "work_mem=19MB")
        self.pgcm("rebuild", old.name)
        self.cluster.add_standbys(self.cluster.init(new), 1)
        self.assert_entries(TRUST)
        self.assertTrue(all(map(admits_app, self.cluster)))
        self.assert_everywhere("work_mem", "19MB")


if __name__ == "__main__":
    main()
