#!/usr/bin/python3
"""From bare Debian hosts to a cluster that fails over: README's commands, as they stand there and as they are printed. Root."""
import json
import re

from cluster import PGCM
from scenario import Scenario, main
from waiting import until


class Hosts(Scenario):
    """What a person does there, and what it prints."""

    def sh(self, node, text, code=0, **how):
        return node.shell(text, **how).expect(code)

    def search_finds_nothing(self, node, place, secret):
        """False if a file vanished meanwhile, as those of the agent's test start do."""
        search = node.shell(f"grep -r -f - {place}", stdin=secret)  # the journal records each command line
        self.assertEqual(search.out, "")
        self.assertNotEqual(search.code, 0, place)
        return search.code == 1

    def agent(self, node, words, code=0):
        return self.sh(node, f"sudo -u postgres pgcm {words}", code)

    def status(self, node):
        """Whatever its exit status is."""
        told = node.shell("sudo -u postgres pgcm status --json").out
        return json.loads(told) if told else {"verdict": None, "nodes": []}

    def healthy(self, node, *members):
        def is_so():
            told = self.status(node)
            return told["verdict"] == "healthy" and [one["node"] for one in told["nodes"]] == list(members) and told["primary"]
        return until(lambda: f"healthy with {members}: {self.status(node)}", is_so)

    def sql(self, node, text):
        return self.sh(node, f'sudo -u postgres psql -XAtc "{text}"').out.strip()

    def line(self, node, flags=""):
        """What `pgcm init` prints."""
        told = self.sh(node, f"sudo pgcm init {flags} --yes").out
        self.assertRegex(told, r"^echo [0-9a-f]{32} \| sudo pgcm join 10\.77\.0\.1:5432\n$")
        return told.strip()


class Newcomer(Hosts):
    options = {"debian": True, "bare": True, "nodes": 4}

    def test_1_one_command_a_host(self):
        p1, p2, p3, _ = self.cluster
        planned = self.sh(p1, "sudo pgcm init --dry-run").out
        self.assertIn('"planned"', planned)
        self.assertEqual(self.sh(p1, "pg_lsclusters -h").out, "", "a dry run makes nothing")
        line = self.line(p1)
        self.assertEqual(self.healthy(p1, "p1"), "p1")
        self.assertEqual(self.sql(p1, "SELECT current_setting('server_encoding'), upper('é')"), "UTF8|É")
        own = "/var/lib/postgresql/serve.toml"  # of a host without a node: it keeps no list of members
        self.sh(p1, f"(cat /etc/pgcm/pgcm.toml; printf '[state]\\ndir = \"/nowhere\"\\n') >{own}")
        self.sh(p1, f"(setsid sudo -u postgres pgcm -c {own} serve --listen 127.0.0.1:9980 >/dev/null 2>&1 &)")
        self.sql(p1, "CREATE TABLE kept AS SELECT 1 AS row")
        self.sh(p1, "echo 'host all app all scram-sha-256' >>$(ls /etc/postgresql/*/main/pg_hba.conf)")
        self.sh(p1, "echo \"work_mem = '12MB'\" >>$(ls /etc/postgresql/*/main/postgresql.conf)")
        self.sh(p1, "echo \"app.region = 'north'\" >$(ls -d /etc/postgresql/*/main/conf.d)/app.conf")
        self.sql(p1, "SELECT pg_reload_conf()")
        line = self.line(p1)
        self.sh(p2, line)
        other = f"{self.cluster.version} other"
        self.sh(p3, f"pg_createcluster {other} --start")
        self.sh(p3, line)
        self.sh(p3, f"pg_lsclusters | grep 'main *5433 ' && pg_dropcluster --stop {other}")
        for node in (p2, p3):
            self.sh(node, "grep '^host all app' /etc/postgresql/*/main/pg_hba.conf")
            self.assertEqual(self.sql(node, "SELECT current_setting('work_mem'), current_setting('app.region')"), "12MB|north")
        self.assertEqual(self.healthy(p2, "p1", "p2", "p3"), "p1")
        served = "curl -s http://127.0.0.1:9980/status"
        until(lambda: f"pgcm serve knows the new nodes: {self.sh(p1, served).out}",
              lambda: len(json.loads(self.sh(p1, served).out)["nodes"]) == 3)
        self.sh(p1, "echo 'host all late all scram-sha-256' >>$(ls /etc/postgresql/*/main/pg_hba.conf)")
        self.sql(p1, "SELECT pg_reload_conf()")
        found = json.loads(self.sh(p2, "sudo -u postgres pgcm config check").out)["findings"]
        self.assertEqual({one["node"] for one in found if one["code"] == "hba_clients"}, {"p2", "p3"}, found)
        for secret in re.findall(r":(\w+)$", self.sh(p1, "cat /var/lib/postgresql/.pgpass").out, re.M):
            for place in ("/var/log", "/etc/pgcm", "/var/lib/pgcm"):
                until(f"all of {place} is searched", lambda: self.search_finds_nothing(p1, place, secret))
            self.assertNotIn(secret, p1.machine.journal())

    def test_2_the_primary_is_lost_and_comes_back(self):
        p1, p2, _, _ = self.cluster
        p1.machine.power_off()
        new = until("another primary", lambda: self.status(p2).get("primary") not in (None, "p1") and self.status(p2)["primary"])
        self.assertEqual(self.sql(self.cluster[new], "SELECT row FROM kept"), "1")
        p1.machine.boot()
        self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), new)

    def test_3_a_standby_is_copied_anew(self):
        p2 = self.cluster["p2"]
        primary = self.status(p2)["primary"]
        other = next(self.cluster[name] for name in ("p3", "p2") if name != primary)
        files = f"ls -di /var/lib/postgresql/{self.cluster.version}/main/base"
        before = self.sh(other, files).out
        self.agent(p2, f"rebuild {other.name} --yes")
        self.assertNotEqual(self.sh(other, files).out, before)
        self.assertEqual(self.healthy(p2, "p1", "p2", "p3"), primary)
        self.assertIn(f"{primary} is the primary", self.agent(p2, f"rebuild {primary} --yes", 5).err)

    def test_4_a_node_goes_and_comes_again(self):
        p1, p2, p3, _ = self.cluster
        primary = self.status(p2)["primary"]
        self.assertIn(f"{primary} is the primary", self.agent(p2, f"remove {primary} --yes", 5).err)
        gone, stays = (p1, p3) if primary != "p1" else (p3, p1)
        left = [name for name in ("p1", "p2", "p3") if name != gone.name]
        self.agent(stays, f"remove {gone.name} --yes")
        self.healthy(stays, *left)
        until("the end of its agent", lambda: gone.shell("systemctl is-active pgcm-watch").out in ("inactive\n", "failed\n"))
        self.assertIn("no longer a member of the cluster", self.agent(gone, "watch", 5).err)
        self.assertEqual(self.sql(self.cluster[primary], f"SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgcm_{gone.name}'"), "0")
        line = self.sh(self.cluster[primary], "sudo pgcm init --yes").out
        self.sql(gone, "SELECT pg_promote()")
        self.sh(gone, "sudo -u postgres psql -c 'SET synchronous_commit = local' -c 'CREATE TABLE precious ()'")
        self.assertIn("may have data that no member has", self.sh(gone, line, 5).err)
        self.sh(gone, f"pg_ctlcluster {self.cluster.version} main stop")
        self.sh(gone, line)
        self.assertIn("main.before-pgcm", self.sh(gone, f"ls /var/lib/postgresql/{self.cluster.version}").out, "nothing is deleted")
        self.healthy(gone, *left, gone.name)
        told = self.sh(self.cluster[primary], "journalctl -u pgcm-watch | grep 'acquiring the lease' | tail -n 1").out
        self.assertRegex(told, r" [0-9.]+ s left", "with the third voter a lease begins, and the primary has its time")

    def test_5_what_is_wrong_changes_nothing(self):
        *others, p4 = self.cluster
        until("strict", lambda: self.sql(self.cluster[self.status(others[0])["primary"]], "SHOW synchronous_standby_names").startswith("ANY 1 (\"p"))
        self.healthy(others[0], *(one["node"] for one in self.status(others[0])["nodes"]))
        primary = self.cluster[self.status(self.cluster["p2"])["primary"]]
        line = self.sh(primary, "sudo pgcm init --yes").out.strip()
        files = "cat /etc/pgcm/pgcm.toml /var/lib/postgresql/.pgpass; ls /var/lib/postgresql /etc/postgresql"
        before = p4.shell(files).out
        wrong = re.sub(r"echo \w+", "echo " + 32 * "0", line)
        self.assertIn("it is wrong, or has expired", self.sh(p4, wrong, 5).err)
        self.assertIn("could not read an invitation code", self.sh(p4, line.replace("echo ", "echo x"), 2).err)
        self.assertIn("already has a node p2", self.sh(p4, line + " --name p2", 5).err)
        for address, says in (("127.0.0.1", "127.0.0.1 is a loopback address"), ("p4", "p4 (127.0.1.1) is a loopback address"),
                              ("10.77.0.99", "10.77.0.99 is not an address of this host"), ("none.invalid", "could not resolve host name")):
            self.assertIn(says, self.sh(p4, f"{line} --address {address}", 2).err)
        self.sh(p4, "mount -t tmpfs tmpfs /usr/lib/postgresql")
        self.assertIn(f"apt-get install postgresql-{self.cluster.version}", self.sh(p4, line, 2).err)
        server = f"/usr/lib/postgresql/{self.cluster.version}/bin/postgres"
        self.sh(p4, f"umount /usr/lib/postgresql && mv {server} /root")
        self.assertIn(f"could not find PostgreSQL {self.cluster.version}", self.sh(p4, line, 2).err)
        self.sh(p4, f"mv /root/postgres {server}")
        self.assertIn("cannot adopt server", self.sh(p4, "sudo pgcm init --adopt --yes", 5).err)
        self.assertEqual(p4.shell(files).out, before)
        small = "mount -t tmpfs -o mode=755,size={} tmpfs /var/lib/postgresql && chown postgres: /var/lib/postgresql"
        for size, code, says in (("20m", 1, "No space left on device"), ("70m", 5, "not enough disk space for a clone")):
            self.sh(p4, small.format(size))
            self.assertIn(says, self.sh(p4, line, code).err)
            self.sh(p4, "umount /var/lib/postgresql; rm -rf /etc/postgresql/*")
        self.sh(p4, f"pg_createcluster {self.cluster.version} main && pg_ctlcluster {self.cluster.version} main start")
        self.sql(p4, "CREATE TABLE precious ()")
        self.assertIn("the table precious", self.sh(p4, line, 5).err)
        self.assertIn("is already a member of the cluster", self.sh(primary, line, 5).err, "and goes on as the primary")
        self.assertIn("a standby", self.sh(next(node for node in self.cluster if node not in (primary, p4)), "sudo pgcm init --yes", 5).err)
        self.sql(p4, "DROP TABLE precious")
        self.sql(primary, "ALTER ROLE pgcm_join VALID UNTIL 'yesterday'")
        self.assertIn("it is wrong, or has expired", self.sh(p4, line, 5).err)

    def test_6_a_lost_host_is_replaced_by_one_that_was_killed_five_times(self):
        *others, p4 = self.cluster
        primary = self.cluster[self.status(self.cluster["p2"])["primary"]]
        line = self.sh(primary, "sudo pgcm init --yes").out.strip()
        lost = next(node for node in others if node is not primary)
        lost.machine.power_off()
        started = self.sql(primary, "SELECT pg_postmaster_start_time()")
        line += " --name db4"
        for moment in ("0.3", "0.8", "1.5", "3", "5"):
            p4.shell(line.replace("sudo pgcm", f"timeout --signal KILL {moment} pgcm"))
        self.sh(p4, line)
        self.agent(p4, f"remove {lost.name} --yes")
        self.healthy(p4, *(node.name for node in others if node is not lost), "db4")
        self.assertEqual(self.sql(primary, "SELECT pg_postmaster_start_time()"), started, "the primary went on")
        self.assertEqual(self.sql(p4, "SELECT pg_is_in_recovery()"), "t")
        self.assertIn("main.before-pgcm", self.sh(p4, f"ls /var/lib/postgresql/{self.cluster.version}").out, "nothing is deleted")


class Plain(Hosts):
    """Servers as initdb makes them, with their configuration among the data. One host has another place and another name."""
    options = {"debian": True, "bare": True, "nodes": 3}

    def test_init_and_join(self):
        p1, p2, p3 = self.cluster
        programs, own = f"sudo -u postgres /usr/lib/postgresql/{self.cluster.version}/bin", "/var/lib/postgresql/own"
        self.sh(p1, f"{programs}/initdb -D {own} && echo \"work_mem = '12MB'\" >>{own}/postgresql.conf")
        line = self.sh(p1, f"sudo pgcm init --pgdata {own} --yes").out.strip()
        self.sh(p2, line)
        self.sh(p3, f"{line} --pgdata /var/lib/postgresql/else/where --name three")
        self.assertEqual(self.healthy(p3, "p1", "p2", "three"), "p1")
        for node in (p2, p3):
            self.assertEqual(self.sql(node, "SHOW work_mem"), "12MB")
            self.assertEqual(json.loads(self.agent(node, "settings").out)["settings"], [])
        p1.machine.power_off()
        new = until("another primary", lambda: self.status(p2).get("primary") in ("p2", "three") and self.status(p2)["primary"])
        p1.machine.boot()
        self.assertEqual(self.healthy(p1, "p1", "p2", "three"), new)


class Adopted(Hosts):
    """A cluster that somebody else made, with other roles, without slots, and with clients."""
    options = {"debian": True, "adopted": False, "sets": {"max_slot_wal_keep_size": "-1", "hot_standby_feedback": "on"}}

    def test_all_data_stays_where_it_is(self):
        self.cluster.install_pgcm()
        p1, *standbys = self.cluster
        self.sql(p1, "CREATE TABLE kept AS SELECT 1 AS row")
        files = f"ls -di /var/lib/postgresql/{self.cluster.version}/main/base"
        before = [self.sh(node, files).out for node in self.cluster]
        started = self.sql(p1, "SELECT pg_postmaster_start_time()")
        self.assertIn("set max_slot_wal_keep_size = 16GB\"", self.sh(p1, "sudo pgcm init --dry-run").err)
        rival = "sudo -u postgres env PGAPPNAME='Patroni heartbeat' psql -c 'SELECT pg_sleep(60)'"
        self.sh(p1, f"(setsid {rival} >/dev/null 2>&1 &)")
        until("the other tool", lambda: self.sql(p1, "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ 'Patroni'") == "1")
        self.assertIn("another failover tool is connected to the server: Patroni", self.sh(p1, "sudo pgcm init --adopt --yes", 5).err)
        self.sql(p1, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name ~ 'Patroni'")
        line = self.line(p1, "--adopt")
        for node in standbys:
            self.sh(node, line)
        self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), "p1")
        self.assertEqual([self.sh(node, files).out for node in self.cluster], before, "nothing was copied")
        self.assertEqual(self.sql(p1, "SELECT pg_postmaster_start_time()"), started, "its clients noticed nothing")
        self.assertEqual(self.sql(p1, "SHOW synchronous_standby_names"), "", "that was for the owner to decide")
        checked = json.loads(self.sh(p1, "sudo -u postgres pgcm config check").out)
        self.assertEqual([one["code"] for one in checked["findings"] if one["severity"] != "notice"], [])
        advice, = (one["remedy"] for one in checked["findings"] if one["code"] == "sync_not_strict")
        self.sh(standbys[0], f"sudo {advice}")
        self.assertEqual(self.sql(p1, "SHOW synchronous_standby_names"), 'ANY 1 ("p2", "p3")')


if __name__ == "__main__":
    assert PGCM
    main()
