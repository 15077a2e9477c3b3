#!/usr/bin/python3
"""The names, encodings and locks of applications do not disturb pgcm."""
import contextlib
import subprocess
import threading

import psycopg2

from default_cluster import DefaultCluster
from scenario import main
from waiting import Session, ask, until
from waiting_commit import WaitingCommit


class Repeating(threading.Thread):
    """Runs a statement again and again, until the server goes away."""

    def __init__(self, session, statement):
        super().__init__(daemon=True)
        self.session, self.statement, self.ending = session, statement, threading.Event()

    def run(self):
        with contextlib.suppress(psycopg2.Error, TimeoutError):
            while not self.ending.wait(0.2):
                self.session.run(self.statement)

    def __enter__(self):
        self.session.run(self.statement)
        self.start()

    def __exit__(self, *_):
        self.ending.set()
        self.join()


class Encodings(DefaultCluster):
    """PostgreSQL shows these texts to pgcm's database in the encoding of the application's."""

    def setUp(self):
        super().setUp()
        if self.primary.sql("SELECT 1 FROM pg_database WHERE datname = 'shop'"):
            return
        self.primary.sql("CREATE DATABASE shop TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'", 30)
        ask(self.shop(self.primary), 'CREATE ROLE app LOGIN; CREATE ROLE "andré\\x" LOGIN', 20)
        for node in self.cluster:
            path = node.data / "pg_hba.conf"
            path.write_bytes('local shop app,"andré\\x" trust\n'.encode("latin1") + path.read_bytes())
            node.sql("SELECT pg_reload_conf()")
            until("the role is replayed", lambda: node.value("SELECT to_regrole('app')"))

    def shop(self, node, **more):
        return {**node.superuser, "dbname": "shop", **more}

    def assert_healthy(self):
        status = self.cluster.status(self.primary)
        self.assertEqual((status["verdict"], status["primary"]), ("healthy", self.primary.name), status["alerts"])

    def test_1_rules_in_another_encoding(self):
        self.assertEqual(self.findings(self.primary), [])

    def test_2_role_in_another_encoding_with_a_lock_like_a_vote(self):
        key = self.primary.value("SELECT classid::int FROM pg_locks WHERE locktype = 'advisory' LIMIT 1")
        # psycopg2 sends a role's name as UTF-8.
        holder = self.primary.launch(
            [b"psql", b"-XAtq", b"-h", self.primary.socket, b"-p", str(self.primary.port),
             b"-U", "andré\\x".encode("latin1"), b"shop"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        with holder:
            holder.stdin.write(f"SELECT pg_try_advisory_lock({key}, 1);\n".encode())
            holder.stdin.flush()
            self.assertEqual(holder.stdout.readline(), b"t\n")
            self.assert_healthy()

    def test_3_sessions_named_like_agents_do_not_prevent_a_failover(self):
        with contextlib.ExitStack() as sessions:
            for node in self.cluster:
                for name in ("pgcm-agent/x", f"pgcm-agent/{self.primary.name}", "pgcm-operation"):
                    session = sessions.enter_context(Session(self.shop(node, user="app", application_name=name)))
                    sessions.enter_context(Repeating(session, "/* café */ SELECT 1"))
            self.assert_healthy()
            self.cluster.lose_host(self.primary)
            new = self.cluster.wait_primary(self.primary)
            new.sql("CREATE TABLE after_failover ()", 60)


class BlockedCommit(DefaultCluster):
    def test_strict_mode_can_be_left_while_a_notify_waits(self):
        # The commit waits for one standby's replay, while the other one gives the change its majority.
        awaited, other = self.standbys
        self.cluster.pgcm(self.primary, "alter", other.name, "synchronous=false", seconds=120).expect(0)
        until("one synchronous standby", lambda: other.name not in self.primary.value("SHOW synchronous_standby_names"))
        awaited.sql("SELECT pg_wal_replay_pause()")
        commit = WaitingCommit(self.primary,
                               "SET synchronous_commit = remote_apply; SELECT lo_create(0); NOTIFY orders")
        for command in ("pause", "resume"):
            self.cluster.pgcm(self.primary, command, seconds=30).expect(0)
        self.assertEqual(commit.result, "still waiting")

        self.cluster.pgcm(self.primary, "config", "set", "sync.strict=false", seconds=50).expect(0)
        awaited.sql("SELECT pg_wal_replay_resume()")
        self.assertEqual(commit.outcome(), "acknowledged")


if __name__ == "__main__":
    main()
