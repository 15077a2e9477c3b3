#!/usr/bin/python3
"""PgBouncer with a site's own pgbouncer.ini, several processes on one port, new nodes, and the operator's PAUSE."""
import re
import stat

import psycopg2

from pgbench import APP, APP_PASSWORD
from pooler import PooledCluster, Pooler, Poolers
from scenario import main
from waiting import Session, until

# In the style of a hand-written file: an included file, odd spacing, quotes, a forced user and an entry for readers.
SITE = """;; our pooler
[databases]
* = host={primary.host} port={primary.port} auth_user=pgcm_lookup pool_size=50
%include {folder}/databases.ini

[users]

[pgbouncer]
listen_port = 6432
pool_mode = transaction
auth_type = scram-sha-256
auth_query = SELECT usename, passwd FROM pg_shadow WHERE usename = $1
admin_users = pgcm
"""
INCLUDED = """shop=dbname=postgres  host = '{primary.host}' port={primary.port} user={app} password='{password}' \
connect_query='SET work_mem = ''7MB''' pool_size=7
reports = host={standby.host} port={standby.port} dbname=postgres
other = host=127.0.0.1 port=1
"""


class SitePooler(PooledCluster):
    parts = [Poolers(0)]

    def setUp(self):
        super().setUp()
        self.primary.sql("DROP ROLE IF EXISTS pgcm_lookup, clerk; CREATE ROLE pgcm_lookup SUPERUSER LOGIN PASSWORD 'x';"
                         "CREATE ROLE clerk LOGIN PASSWORD 'clerk'")

    def start_pooler(self, number, site_file=None):
        pooler = Pooler(self.cluster, number, site_file=site_file)
        self.addCleanup(pooler.kill)
        return pooler

    def start_site_pooler(self, number, change=lambda text: text):
        folder = self.cluster.dir / f"b{number}"
        self.cluster.pgcm(self.primary, "config", "pgbouncer", "--output", folder).expect(0)
        places = {"primary": self.primary, "standby": self.standbys[0], "folder": folder}
        (folder / "databases.ini").write_text(INCLUDED.format(app=APP, password=APP_PASSWORD, **places))
        pooler = self.start_pooler(number, change(SITE.format(**places)))
        with open(folder / "userlist.txt", "a") as users:
            users.write('"pgcm_lookup" "x"\n')
        pooler.console("RELOAD")
        return pooler

    def add(self, pooler):
        self.pgcm("pooler", "add", pooler.name, pooler.conninfo)
        self.addCleanup(self.pgcm, "pooler", "remove", pooler.name)

    def ask(self, pooler, dbname, query="SELECT host(inet_server_addr())", **login):
        try:
            with Session({**pooler.client, "dbname": dbname, **login}) as session:
                return session.run(query)[0][0]
        except (psycopg2.Error, TimeoutError) as error:
            return str(error)

    def entry(self, pooler, name):
        return next(row for row in pooler.console("SHOW DATABASES") if row["name"] == name)

    def wait_pooler_alert(self, text):
        def texts():
            return [alert["text"] for alert in self.cluster.status()["alerts"] if alert["code"] == "pooler_failed"]
        until(lambda: f"an alert with {text}: {texts()}", lambda: any(text in each for each in texts()))

    def test_1_entries_keep_their_options_and_follow(self):
        pooler = self.start_site_pooler(1)
        self.assertIn("not written from the pgbouncer.ini",
                      self.pgcm("pooler", "add", pooler.name, pooler.conninfo, code=5).err)
        self.assertEqual(self.ask(pooler, "postgres", user="clerk", password="clerk"), self.primary.host)
        self.assertIn("entries shop and reports name different nodes", pooler.write_files(code=2).err)

        written = pooler.write_files("--keep", "reports")
        self.assertNotIn(APP_PASSWORD, written.out + written.err)
        self.assertEqual({stat.S_IMODE(file.stat().st_mode) for file in pooler.dir.glob("pgcm-*.ini")}, {0o600})
        self.add(pooler)

        def check(primary):
            until(lambda: f"a login by auth_user: {self.ask(pooler, 'postgres', user='clerk', password='clerk')}",
                  lambda: self.ask(pooler, "postgres", user="clerk", password="clerk") == primary.host, 10)
            self.assertEqual(self.ask(pooler, "shop"), primary.host)
            self.assertEqual(self.ask(pooler, "shop", "SHOW work_mem"), "7MB")
            self.assertEqual([self.entry(pooler, name)["pool_size"] for name in ("postgres", "shop")], [50, 7])
            self.assertEqual([self.entry(pooler, name)["host"] for name in ("reports", "other")],
                             [self.standbys[0].host, "127.0.0.1"])
            self.assertEqual(self.pgcm("status", "--wait", "--timeout", "60s").json["alerts"], [])
        check(self.primary)

        self.pgcm("switchover", "--yes", "--to", self.standbys[1].name)
        check(self.standbys[1])

        pooler.kill()
        pooler.start()  # with the site's file, which has no entry of pgcm's
        check(self.standbys[1])

        # A login fails meanwhile, after which the site's server_login_retry would refuse clients for 15 s.
        self.cluster.lose_host(self.standbys[1])
        self.ask(pooler, "shop")
        new = self.cluster.wait_primary(self.standbys[1])
        self.cluster.start_agents(self.standbys[1])
        check(new)
        settings = {row["key"]: row["value"] for row in pooler.console("SHOW CONFIG")}
        self.assertEqual(float(settings["server_login_retry"]), 0.2)

    def test_2_options_that_would_be_lost_are_refused(self):
        pooler = self.start_pooler(2)
        pooler.main_file.write_text(re.sub(r"(?m)^\* = .*", r"\g<0> pool_size=50", pooler.main_file.read_text()))
        pooler.console("RELOAD")
        self.assertIn("options of the entry *", self.pgcm("pooler", "add", pooler.name, pooler.conninfo, code=5).err)
        self.assertEqual(self.ask(pooler, "postgres"), self.primary.host)
        self.assertEqual(self.entry(pooler, "postgres")["pool_size"], 50)

        pooler.write_files()
        self.add(pooler)
        self.assertEqual(self.entry(pooler, "postgres")["pool_size"], 50)

    def test_2_files_for_another_directory_are_refused(self):
        pooler, other = self.start_pooler(10), self.cluster.base / "package"
        other.mkdir()
        (other / "pgbouncer.ini").write_text("[pgbouncer]\nauth_type = md5\n")
        self.pgcm("config", "pgbouncer", "--output", pooler.dir, "--dir", other)
        self.assertIn(f"--dir {pooler.dir}", self.pgcm("pooler", "add", pooler.name, pooler.conninfo, code=5).err)
        self.assertEqual(pooler.writes_to(), self.primary.host)

        pooler.write_files()
        self.add(pooler)

    def add_entry(self, pooler, name):
        with open(pooler.main_file, "a") as file:
            file.write(f"[databases]\n{name} = host={self.primary.host} port={self.primary.port} dbname=postgres\n")
        pooler.console("RELOAD")

    def test_3_later_entry_refuses_a_switchover(self):
        pooler = self.start_site_pooler(3, lambda text: re.sub(r"(?m)^\* = .*\n", "", text))
        pooler.write_files("--keep", "reports")
        self.add(pooler)
        self.add_entry(pooler, "later")
        self.wait_pooler_alert("the entry later")
        self.assertIn("the entry later", self.pgcm("switchover", "--yes", code=5).err)

        pooler.write_files("--keep", "reports")
        pooler.console("RELOAD")
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.pgcm("switchover", "--yes")
        self.assertEqual(self.ask(pooler, "later"), self.cluster.primary().host)

    def test_3_failed_reload_is_reported(self):
        pooler = self.start_site_pooler(11)
        pooler.write_files("--keep", "reports")
        self.add(pooler)
        self.pgcm("switchover", "--yes")
        text = pooler.main_file.read_text()
        pooler.main_file.write_text(text + "[databases]\n%include /nonexistent.ini\n")
        pooler.console("RELOAD")
        self.assertEqual(self.entry(pooler, "shop")["host"], self.primary.host)
        self.wait_pooler_alert("the entry shop of pooler b11 has left the primary")
        self.assertIn("a reload has failed", self.pgcm("switchover", "--yes", code=5).err)

        pooler.main_file.write_text(text)
        pooler.console("RELOAD")
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.assertEqual(self.ask(pooler, "shop"), self.cluster.primary().host)

    def test_4_later_entry_beside_the_fallback_is_reported_when_it_stays_behind(self):
        pooler = self.start_pooler(4)
        pooler.write_files()
        self.add(pooler)
        self.add_entry(pooler, "later")
        self.pgcm("switchover", "--yes")
        self.wait_pooler_alert(f"the entry later of pooler b4 names node {self.primary.name}")
        self.assertIn("the entry later", self.pgcm("pooler", "list", code=3).json["poolers"][0]["problem"])

    def test_4_wrong_route_is_listed_while_no_agent_corrects_it(self):
        pooler = self.start_pooler(9)
        self.add(pooler)
        self.cluster.pgcm(self.primary, "pause").expect(0)
        self.cluster.end_agents()
        standby = self.standbys[0]
        pooler.console(f"SET conffile = '{pooler.dir}/pgcm-{standby.host}-{standby.port}.ini'")
        pooler.console("RELOAD")
        (listed,) = self.pgcm("pooler", "list", code=3).json["poolers"]
        self.assertEqual(listed["route"], standby.name)
        self.assertIn(f"does not point at the primary {self.primary.name}", listed["problem"])
        self.cluster.start_agents()
        until("the pooler follows", lambda: pooler.writes_to() == self.primary.host)
        self.pgcm("resume")
        self.pgcm("status", "--wait", "--timeout", "60s")

    def test_5_processes_that_share_a_port(self):
        shared = f"{self.cluster.subnet}.199"
        poolers = [self.start_pooler(number) for number in (5, 6)]
        for pooler in poolers:
            pooler.kill()
            with open(pooler.main_file, "a") as file:
                file.write(f"so_reuseport = 1\nlisten_addr = {shared},{pooler.host}\n")
            pooler.start()
        for words in (["--dry-run"], []):
            self.assertIn("so_reuseport", self.pgcm("pooler", "add", "b", f"host={shared}", *words, code=5).err)

        for pooler in poolers:
            self.add(pooler)
        self.pgcm("switchover", "--yes")
        until("both follow", lambda: all(each.writes_to() == self.cluster.primary().host for each in poolers))
        self.assertEqual({self.ask(poolers[0], "postgres", host=shared) for _ in range(20)},
                         {self.cluster.primary().host})

    def test_6_database_that_the_operator_paused_stays_paused(self):
        pooler = self.start_site_pooler(7)
        pooler.write_files("--keep", "reports")
        self.add(pooler)
        pooler.console("PAUSE shop")
        self.pgcm("switchover", "--yes")
        primary = self.cluster.healthy()
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.assertEqual((pooler.writes_to(), self.entry(pooler, "shop")["paused"]), (primary.host, 1))

        with Session(pooler.client) as hanging:
            hanging.run("BEGIN")
            primary.freeze_host()
            new = self.cluster.wait_primary(primary)
            until("the pooler follows", lambda: pooler.writes_to() == new.host)
            self.assertTrue(hanging.is_over())
        primary.thaw_host()
        self.cluster.healthy()
        self.assertEqual(self.entry(pooler, "shop")["paused"], 1)

        # As an agent leaves it that dies between KILL and RESUME.
        pooler.console("DISABLE pgcm_node_1")
        pooler.console("KILL postgres")
        until("another agent resumes it", lambda: pooler.writes_to() == new.host)
        until("the mark is gone", lambda: not self.entry(pooler, "pgcm_node_1")["disabled"])

    def test_7_new_node_is_not_elected_until_the_pooler_has_its_file(self):
        pooler = self.start_pooler(8)
        self.add(pooler)
        node = self.cluster.add_node()
        joined = self.cluster.join(node, self.cluster.init(self.primary)).expect(0)
        self.cluster.start_agents(node)
        self.assertIn("pgcm alter p4 nofailover=false", joined.out + joined.err)
        self.wait_pooler_alert("file for node p4")
        self.assertIn("has no file for p4", self.pgcm("alter", "p4", "nofailover=false", "priority=200", code=5).err)
        self.pgcm("alter", "p4", "priority=200")

        self.cluster.lose_host(self.primary)
        new = self.cluster.wait_primary(self.primary)
        self.assertIsNot(new, node)
        until("the pooler follows", lambda: pooler.writes_to() == new.host)

        self.cluster.start_agents(self.primary)
        pooler.write_files()
        pooler.console("RELOAD")
        self.pgcm("status", "--wait", "--timeout", "90s")
        self.pgcm("alter", "p4", "nofailover=false")
        self.pgcm("status", "--wait", "--timeout", "60s")
        self.pgcm("switchover", "--yes", "--to", "p4")
        until("the pooler follows", lambda: pooler.writes_to() == node.host)


if __name__ == "__main__":
    main()
