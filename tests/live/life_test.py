#!/usr/bin/python3
"""What becomes of a cluster in the course of time: nodes that differ, settings that change, copies from backups. Root."""
import json
import re

from newcomer_test import Hosts
from scenario import main
from waiting import until

BACKREST = """[global]
repo1-path={place}/backrest
log-level-file=off
[main]
pg1-path=/var/lib/postgresql/{version}/main
pg1-socket-path=/run/postgresql
"""
BARMAN = """[barman]
barman_user = postgres
barman_home = {place}/barman
configuration_files_directory = /etc/barman.d
log_file = {place}/barman.log
[main]
description = main
conninfo = host={address} user=barman password=x dbname=postgres
streaming_conninfo = host={address} user=barman password=x
backup_method = postgres
streaming_archiver = on
slot_name = barman
create_slot = auto
path_prefix = /usr/lib/postgresql/{version}/bin
"""


class Life(Hosts):
    options = {"debian": True, "bare": True, "nodes": 3}

    def make_cluster(self):
        cluster = super().make_cluster()
        p1, *others = cluster
        line = self.line(p1)
        for node in others:
            self.sh(node, line)
        self.healthy(p1, "p1", "p2", "p3")
        self.sql(p1, "CREATE TABLE kept AS SELECT 1 AS row")
        return cluster

    def copy(self, name="p3"):
        """What the primary sees of a copy."""
        told = self.status(self.cluster["p1"])
        return next((one for one in told.get("copies", []) if one["node"] == name), {}) if told["verdict"] == "healthy" else {}

    def follows(self, wanted):
        until(lambda: f"p3 follows {wanted}: {self.status(self.cluster['p1'])}",
              lambda: self.copy().get("follows") == wanted and self.copy()["streaming"])

    def slots(self, node):
        return self.sql(node, "SELECT coalesce(string_agg(slot_name, ' ' ORDER BY slot_name), '') FROM pg_replication_slots")

    def test_1_a_copy_of_a_standby(self):
        p1, p2, p3 = self.cluster
        self.agent(p1, "alter p3 follows=p2 reads=false")
        self.follows("p2")
        until("what it does not use is dropped", lambda: (self.slots(p1), self.slots(p2)) == ("pgcm_p2", "pgcm_p1 pgcm_p3"))
        self.assertIn("p3 is configured", self.agent(p1, "switchover --to p3 --yes", 5).err)
        self.assertEqual(self.status(p1)["majority"]["voters"], 3, "it goes on voting")
        self.sh(p3, "curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:9889/replica | grep -x 503")
        self.sh(p2, f"sudo systemctl stop pgcm-watch; pg_ctlcluster {self.cluster.version} main stop -m immediate")
        until(lambda: f"p3 streams from the primary: {self.slots(p1)}", lambda: self.sql(
            p1, "SELECT active FROM pg_replication_slots WHERE slot_name = 'pgcm_p3'") == "t")
        self.sh(p2, "sudo systemctl start pgcm-watch")
        self.follows("p2")
        until("what it does not use is dropped", lambda: self.slots(p1) == "pgcm_p2")

    def test_2_a_copy_that_is_late(self):
        p1, _, p3 = self.cluster
        self.agent(p1, "alter p3 follows= delay=1h")
        self.follows("p1")
        until("the delay", lambda: self.sql(p3, "SHOW recovery_min_apply_delay") == "1h")
        self.sql(p1, "CREATE TABLE mistake AS SELECT 1")
        until("the WAL is there", lambda: self.copy().get("lag_bytes") == 0)
        self.assertEqual(self.sql(p3, "SELECT to_regclass('mistake') IS NULL"), "t")
        self.assertIn("expected KEY=VALUE", self.agent(p1, "alter p3 delai=1h", 2).err)
        self.assertIn("p1 is the primary", self.agent(p1, "alter p1 votes=false", 5).err)
        self.assertIn("leads to another server", self.agent(p1, f"alter p1 conninfo='host={p3.address} user=pgcm'", 5).err)
        self.agent(p1, "alter p3 delay=0s")
        self.sql(p3, "ALTER SYSTEM RESET recovery_min_apply_delay")
        self.sql(p3, "SELECT pg_reload_conf()")
        self.healthy(p1, "p1", "p2", "p3")

    def test_3_settings(self):
        p1, p2, p3 = self.cluster
        before = int(self.sql(p1, "SHOW max_connections"))
        for value in (before + 50, before):
            told = json.loads(self.agent(p2, f"settings max_connections={value} --restart --yes").out)
            self.assertEqual(told["settings"], [])
            self.assertEqual([self.sql(node, "SHOW max_connections") for node in self.cluster], 3 * [str(value)])
            if value > before:  # a lower limit restarts the primary first, in place
                self.assertNotEqual(self.healthy(p1, "p1", "p2", "p3"), "p1", "the restart ends with a switchover")
                self.agent(p2, "switchover --to p1 --yes")
            self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), "p1")
        self.assertIn("invalid value", self.agent(p2, "settings max_connections=many --yes", 1).err)
        self.assertIn("specific to each node", self.agent(p2, "settings port=5433 --yes", 2).err)
        self.sql(p1, "GRANT ALTER SYSTEM ON PARAMETER session_preload_libraries TO pgcm")
        self.agent(p2, "settings session_preload_libraries=auto_explain,pg_prewarm --yes")  # as one name it would shut all out
        self.assertEqual(self.sql(p3, "SHOW session_preload_libraries"), "auto_explain, pg_prewarm")
        self.sql(p1, "GRANT ALTER SYSTEM ON PARAMETER shared_preload_libraries TO pgcm")
        for setting in ("shared_preload_libraries=no_such_library", "max_connections=2"):
            self.assertIn("would not start", self.agent(p1, f"settings {setting} --restart --yes", 1).err)
            self.assertEqual(self.healthy(p1, "p1", "p2", "p3"), "p1")
        self.sql(p3, "ALTER SYSTEM SET work_mem = '5MB'")
        self.sql(p3, "SELECT pg_reload_conf()")
        told = json.loads(self.agent(p2, "settings").out)["settings"]
        self.assertEqual([(row["name"], row["values"]["p3"]) for row in told], [("work_mem", "5MB")])

    def test_4_commits_wait_for_another_place(self):
        p1, _, _ = self.cluster
        self.assertEqual(self.sql(p1, "SHOW synchronous_standby_names"), 'ANY 1 ("p2", "p3")')
        for name, site in (("p1", "a"), ("p2", "a"), ("p3", "b")):
            self.agent(p1, f"alter {name} site={site}")
        self.sh(p1, "sudo pgcm config set sync.elsewhere=true")
        until("only p3 is in another place", lambda: self.sql(p1, "SHOW synchronous_standby_names") == 'ANY 1 ("p3")')
        self.sh(p1, "sudo pgcm config unset sync.elsewhere")

    def test_5_copies_from_backups(self):
        p1, p2, _ = self.cluster
        version = self.cluster.version
        place = "/srv/backups"  # which the hosts share
        self.sh(p1, f"install -d -o postgres -g postgres {place}")
        for node in (p1, p2):
            node.machine.put("/etc/pgbackrest.conf", BACKREST.format(place=place, version=version))
        for key, value in {"archive_mode": "on", "archive_command": "pgbackrest --stanza=main archive-push %p"}.items():
            self.sql(p1, f"ALTER SYSTEM SET {key} = '{value}'")
        self.agent(p1, "restart p1 --yes")
        self.sh(p1, "sudo -u postgres pgbackrest --stanza=main stanza-create")
        self.sql(p1, "CREATE TABLE large AS SELECT n, md5(n::text) FROM generate_series(1, 1000000) n")
        self.sh(p1, "sudo -u postgres pgbackrest --stanza=main --start-fast backup")
        self.sql(p1, "INSERT INTO kept VALUES (2)")
        self.sh(p2, "sed -i 's/^replication_conninfo.*/&\\n\\n[rejoin]\\nmethods = [\"rewind\", \"pgbackrest\"]/' /etc/pgcm/pgcm.toml")
        self.sh(p2, "sudo systemctl restart pgcm-watch")
        self.healthy(p1, "p1", "p2", "p3")
        # Its agent ends while the backup is being restored.
        self.sh(p1, "(sudo -u postgres pgcm rebuild p2 --yes >/dev/null 2>&1 &)")
        begun = f"/var/lib/postgresql/{version}/main.pgcm-new/backup.manifest"
        self.sh(p2, f"while ! test -e {begun}; do sleep 0.01; done; sudo systemctl stop pgcm-watch; test -e {begun}")
        self.assertRegex(self.sh(p2, "cat /var/lib/pgcm/operation.json").out, r'"method": ?"pgbackrest"')
        self.sh(p2, "sudo systemctl start pgcm-watch")
        until("pgBackRest goes on", lambda: "pgBackRest resumes its restore" in p2.log())
        until("the agent has finished its rejoin", lambda: p2.operation() is None)
        self.healthy(p1, "p1", "p2", "p3")
        self.assertEqual(self.sql(p2, "SELECT count(*) FROM kept"), "2")

        self.sql(p1, "CREATE ROLE barman SUPERUSER REPLICATION LOGIN PASSWORD 'x'")
        for node in (p1, p2, self.cluster["p3"]):
            self.sh(node, f"echo 'host all,replication barman all scram-sha-256' >>/etc/postgresql/{version}/main/pg_hba.conf")
            self.sql(node, "SELECT pg_reload_conf()")
        p2.machine.put("/etc/barman.conf", BARMAN.format(place=place, version=version, address=p1.address))
        barman = "cd /tmp && sudo -u postgres barman"
        self.sh(p2, f"install -d -o postgres {place}/barman")
        self.sh(p2, f"{barman} receive-wal --create-slot main; (sudo -u postgres setsid barman receive-wal main >/dev/null 2>&1 &)")
        until("Barman receives WAL", lambda: self.sql(p1, "SELECT active FROM pg_replication_slots WHERE slot_name = 'barman'") == "t")
        # On PostgreSQL 17, Barman also awaits the segment after the backup, which an idle primary does not fill.
        switch_wal = "switch-wal --force --archive main"
        for command in (switch_wal, "backup --immediate-checkpoint main", switch_wal, "check-backup main latest"):
            self.sh(p2, f"{barman} {command}", seconds=60)
        self.assertRegex(self.sh(p2, f"{barman} show-backup main latest").out, r"Status +: DONE")
        self.sql(p1, "INSERT INTO kept VALUES (3)")
        self.agent(p2, "demote --method barman --yes")
        self.assertEqual(self.sql(p2, "SELECT count(*) FROM kept"), "3")
        self.healthy(p1, "p1", "p2", "p3")

        self.sh(p2, "sed -i 's/^methods = .*/methods = [\"basebackup\"]\\nsource = \"standby\"\\nmax_rate = \"32MB\"/' /etc/pgcm/pgcm.toml")
        self.sh(p2, "sudo systemctl restart pgcm-watch")
        self.healthy(p1, "p1", "p2", "p3")
        self.agent(p1, "rebuild p2 --yes")
        self.assertIn("from a standby", p2.log())
        self.assertEqual(self.sql(p2, "SELECT count(*) FROM kept"), "3")
        self.healthy(p1, "p1", "p2", "p3")
        both = (f"(sudo -u postgres pgcm switchover --yes --to {name} 2>&1; echo {name}: $?)" for name in ("p2", "p3"))
        told = self.sh(p1, f"{' & '.join(both)} & wait").out
        codes = {code: name for name, code in re.findall(r"^(p\d): (\d+)$", told, re.M)}
        self.assertEqual(len(codes), 2, f"one is refused: {told}")
        self.assertEqual(self.healthy(self.cluster[codes["0"]], "p1", "p2", "p3"), codes["0"])


if __name__ == "__main__":
    main()
