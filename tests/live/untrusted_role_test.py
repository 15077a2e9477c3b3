#!/usr/bin/python3
"""What the role pgcm stores, and what anyone sends to the HTTP port, gives no power over the cluster."""
import contextlib
import re
import resource
import socket
from pathlib import Path

import psycopg2

from default_cluster import DefaultCluster
from scenario import main
from waiting import ask, until


class UntrustedInput(DefaultCluster):
    def as_role(self, sql):
        return ask({**self.primary.superuser, "dbname": "pgcm"}, f"SET ROLE pgcm; {sql}", 10)

    def test_a_stored_conninfo_chooses_neither_role_nor_library(self):
        standby = self.standbys[0]
        stored = self.primary.value("SELECT substr(entry, 14) FROM pg_db_role_setting, unnest(setconfig) entry "
                                    "WHERE entry LIKE 'pgcm.members=%'")
        edition, _, members = stored.partition(" ")
        term, serial = edition.split(".")
        hostile = " user=postgres options=--session_preload_libraries=auto_explain"
        members, count = re.subn(rf'(name = "{standby.name}"\n(?:.*\n)*?local_conninfo = "[^"]*)', rf"\1{hostile}",
                                 members, count=1)
        self.assertEqual(count, 1, stored)
        self.as_role(f"ALTER ROLE pgcm SET pgcm.members = $${term}.{int(serial) + 1} {members}$$")

        until("the agent takes the membership", lambda: "auto_explain" in (standby.state / "members.json").read_text())
        self.assertIn("may not set options", str(self.cluster.pgcm(standby, "config", "check", "--json").json))
        sessions = f"SELECT pid, usename FROM pg_stat_activity WHERE application_name = 'pgcm-agent/{standby.name}'"
        for pid, role in until("the agent's sessions", lambda: standby.sql(sessions)):
            self.assertEqual(role, "pgcm")
            self.assertNotIn("auto_explain", Path(f"/proc/{pid}/maps").read_text())

    def test_admitted_addresses_are_read_only(self):
        def may_insert():
            return self.as_role("SELECT has_table_privilege('pgcm.client_addresses', 'INSERT, UPDATE')")[0][0]
        until("the primary's agent revokes the privilege", lambda: not may_insert())
        with self.assertRaisesRegex(psycopg2.Error, "permission denied"):
            self.as_role("INSERT INTO pgcm.client_addresses (node, address) VALUES ('p2', '192.0.2.1')")

    def test_silent_connections_do_not_fail_the_health_check(self):
        hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
        with contextlib.ExitStack() as silent:
            for number in range(4200):
                source = (f"{self.cluster.subnet}.{100 + number % 100}", 0)
                silent.enter_context(socket.create_connection((self.primary.host, 9889), 10, source))
            self.assertEqual([self.primary.get("/primary")[0] for _ in range(5)], 5 * [200])


if __name__ == "__main__":
    main()
