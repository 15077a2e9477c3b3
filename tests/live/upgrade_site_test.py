#!/usr/bin/python3
"""`pgcm upgrade` with a site's own schema, files and disks: the check foresees a failure; nothing else changes."""
import itertools
import os
import re
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait

from newer_servers import bin_dir
from processes import run
from scenario import main
from upgrade_scenario import CLEAR_COLUMN_OPTIONS, UpgradeScenario
from waiting import until


class Site(UpgradeScenario):
    durability = "async"

    def alone(self, node=None):
        node = self.found(node)
        self.settle()
        return node

    def assert_not_ready(self, *parts, version=17):
        postmasters = [node.postmaster() for node in self.cluster]
        problems = str([node["problems"] for node in self.to(version, "--check").expect(5).json["nodes"]])
        for part in parts:
            self.assertIn(part, problems)
        self.assertEqual([node.postmaster() for node in self.cluster], postmasters)
        self.assertEqual(list(self.cluster.dir.rglob("pgcm-check*")), [])
        return problems

    def restart(self, node):
        self.cluster.pgcm(node, "restart", node.name, "--yes", seconds=120).expect(0)


class Check(Site):
    def test_what_pg_upgrade_would_fail_on(self):
        node = self.alone()
        node.sql('CREATE DATABASE "it\'s a=b"', 30)
        self.sql_in(node, "it's a=b", "CREATE VIEW writer AS SELECT checkpoints_timed FROM pg_stat_bgwriter")
        self.assert_not_ready("a=b", "VIEW writer", "checkpoints_timed")
        self.sql_in(node, "it's a=b", "DROP VIEW writer")

        node.sql("CREATE SUBSCRIPTION feed CONNECTION 'password=secret' PUBLICATION all_tables"
                 " WITH (connect = false, slot_name = NONE)")
        self.assertNotIn("secret", self.assert_not_ready("feed in postgres"))
        node.sql("DROP SUBSCRIPTION feed")

        hba = node.data / "pg_hba.conf"
        rules = hba.read_text()
        hba.write_text(rules + "host all all 192.0.2.1/32 unknown_method\n")
        self.assert_not_ready("does not start", "unknown_method")
        hba.write_text(rules)

        file = node.data / "postgresql.conf"
        settings = file.read_text()
        for pending in ("port = 5999", f"unix_socket_directories = '{self.cluster.dir}'"):
            file.write_text(f"{settings}\n{pending}\n")
            self.assert_not_ready("would not listen")
        file.write_text(settings)

        # Each fits alone.
        disk = self.mount_memory(self.cluster.dir / "small", "60m")
        for name in ("one", "two"):
            node.sql(f"CREATE TABLESPACE {name} LOCATION '{self.cluster.folder(disk / name)}'", 30)
            node.sql(f"CREATE TABLE {name} TABLESPACE {name} AS"
                     " SELECT repeat('x', 1000) FROM generate_series(1, 17000)", 30)
        node.sql("CHECKPOINT", 30)
        self.assert_not_ready(f"not enough space in {disk}")
        node.sql("DROP TABLE two")
        node.sql("CHECKPOINT", 30)
        self.assertTrue(self.to_17("--check").expect(0).json["ready"])

    def test_read_only_database_and_archive(self):
        node = self.alone()
        node.sql("CREATE DATABASE reports", 30)
        node.sql("ALTER DATABASE reports SET default_transaction_read_only = on")

        def check_with_unchanged(command):
            self.cluster.pgcm(node, "settings", f"restore_command={command}", "--yes", seconds=120).expect(0)
            return self.to_17("--check", "--set", f"restore_command={command}")

        by_tool = check_with_unchanged("pgbackrest --stanza=main archive-get %f %p").expect(0).json["nodes"][0]
        self.assertIn("leaves restore_command unchanged", str(by_tool["warnings"]))
        by_copy = check_with_unchanged("cp /archive/%f %p").expect(5).json["nodes"][0]
        self.assertIn("leaves restore_command unchanged", str(by_copy["problems"]))

        self.to_17("--set", "restore_command=cp /archive/17/%f %p").expect(0)
        self.settle()
        self.assertEqual(self.sql_in(node, "reports", "SHOW default_transaction_read_only"), [("on",)])

    def test_only_the_unchanged_archive_command_is_judged(self):
        node = self.alone()
        restore = "restore_command=pgbackrest --stanza=main archive-get %f %p"
        self.cluster.pgcm(node, "settings", "archive_mode=on", "archive_command=true /archive/15/%f", restore,
                          "--restart", "--yes", seconds=120).expect(0)
        self.to_17("--check", "--set", restore, "--set", "archive_command=true /archive/17/%f").expect(0)

    def test_a_setting_that_changes_meanwhile(self):
        node = self.alone()
        node.sql("ALTER SYSTEM SET primary_conninfo = 'port=1'")
        with ThreadPoolExecutor() as pool:
            check = pool.submit(self.to_17, "--check")
            ports = itertools.count(2)
            while not wait([check], 0.2).done:
                node.sql(f"ALTER SYSTEM SET primary_conninfo = 'port={next(ports)}'", 30)
        check.result().expect(0)

    def test_an_archiver_that_fails(self):
        node = self.alone()
        archive = self.cluster.dir / "archive"
        self.cluster.pgcm(node, "settings", "archive_mode=on", f"archive_command=cp %p {archive}/%f", "--restart",
                          "--yes", seconds=120).expect(0)
        node.sql("CREATE TABLE unarchived ()")
        node.sql("SELECT pg_switch_wal()")
        until("archiving fails", lambda: node.value("SELECT failed_count FROM pg_stat_archiver") > 0)
        check = "--check", "--set", f"archive_command=cp %p {archive}/17/%f"
        self.assertIn("would leave a gap", str(self.to_17(*check).expect(5).json["nodes"][0]["problems"]))

        self.cluster.folder(archive)
        node.sql("SELECT pg_switch_wal(), pg_reload_conf()")
        until("it has caught up", lambda: not list((node.data / "pg_wal/archive_status").glob("*.ready")), 120)
        self.to_17(*check).expect(0)

    def test_an_archiver_that_fails_at_the_shutdown(self):
        node = self.alone()
        archive = self.cluster.folder(self.cluster.dir / "archive")
        self.cluster.pgcm(node, "settings", "archive_mode=on", f"archive_command=cp %p {archive}/%f", "--restart",
                          "--yes", seconds=120).expect(0)
        old_data = node.data
        until("it has caught up", lambda: not list(old_data.glob("pg_wal/archive_status/*.ready")))
        shutil.rmtree(archive)
        node.sql("CREATE TABLE unarchived ()")
        segment = node.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.to_17("--set", "archive_command=true").expect(0)
        self.settle()

        finished = self.upgrade("--finish").expect(0)
        self.assertEqual([path.name for path in old_data.iterdir()], ["pg_wal"])
        self.assertTrue((old_data / "pg_wal" / segment).is_file())
        self.assertIn(f"except {old_data}/pg_wal: not archived", finished.out)
        self.assertIn("archive the WAL that has a .ready file", finished.out)
        self.assertTrue((old_data / f"pg_wal/archive_status/{segment}.ready").exists())

    def test_logical_slot_that_is_behind(self):
        node = self.alone()
        node.sql("CREATE TABLE fed (id int)")
        self.to_17("--set", "wal_level=logical").expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.settle()
        node.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')", 30)
        node.sql("INSERT INTO fed VALUES (1)")
        self.assert_not_ready("the logical slot feed is behind", version=18)

        node.sql("SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())", 30)
        self.assertEqual(self.to(18, "--check").expect(0).json["nodes"][0]["slots"], ["feed (kept)"])
        self.cluster.pgcm(node, "settings", "output_plugin_libraries=pgoutput", "--yes").expect(0)
        self.assertEqual(self.to(18, "--check").expect(0).json["nodes"][0]["slots"], ["feed (kept)"])
        self.cluster.pgcm(node, "settings", "--reset", "output_plugin_libraries", "--yes").expect(0)

        node.sql("SELECT pg_drop_replication_slot('feed')")
        node.sql("SELECT pg_create_logical_replication_slot('frozen', 'test_decoding')", 30)
        consumer = subprocess.Popen(node.in_network(
            bin_dir(17) / "pg_recvlogical", "-h", node.socket, "-p", node.port, "--slot=frozen", "--start", "-F1",
            "-s1", "-f", self.cluster.dir / "changes", "-d", "dbname=postgres options=--wal_sender_timeout=0"))
        self.addCleanup(consumer.wait)
        self.addCleanup(consumer.kill)

        def catch_up_and_freeze():
            end = node.value("SELECT pg_current_wal_lsn()")
            consumer.send_signal(signal.SIGCONT)
            until("the consumer catches up", lambda: node.value(
                f"SELECT active AND confirmed_flush_lsn >= '{end}' FROM pg_replication_slots"))
            consumer.send_signal(signal.SIGSTOP)

        catch_up_and_freeze()
        node.sql("INSERT INTO fed VALUES (2)")
        postmaster = node.postmaster()
        self.assertIn("the logical slot frozen has confirmed nothing", self.to(18).expect(5).err)
        self.settle()
        self.assertEqual(node.postmaster(), postmaster)

        catch_up_and_freeze()
        self.to(18).expect(0)
        self.settle()
        self.assertRegex((node.state / "journal.ndjson").read_text(), "disconnect the WAL consumers.*slot frozen")
        self.assertEqual(node.sql("SELECT slot_name FROM pg_replication_slots"), [("frozen",)])

    def test_superuser_with_another_name(self):
        node = self.alone()
        node.sql("ALTER ROLE postgres RENAME TO dba")
        self.assertIn("CREATE ROLE postgres SUPERUSER", self.to_17("--check").expect(5).err)
        node.sql("CREATE ROLE postgres SUPERUSER LOGIN")
        self.assert_not_ready("pg_upgrade must log in as dba", "pg_ident.conf")

        with open(node.data / "pg_ident.conf", "a") as file:
            file.write("admins postgres dba\n")
        self.cluster.pgcm(node, "hba", "add", "local all dba peer map=admins", "--position", "1", "--yes").expect(0)
        self.to_17().expect(0)
        self.settle()
        self.assertEqual(node.value("SELECT pg_get_userbyid(10)"), "dba")


class Nineteen(Site):
    def test_standbys_a_domain_that_reads_a_table_and_a_limit_of_locks(self):
        first = self.found()
        self.complete()
        first.sql("""CREATE TABLE units AS SELECT 'km' AS name;
            CREATE FUNCTION is_unit(text) RETURNS bool LANGUAGE plpgsql
              AS $$BEGIN RETURN $1 IN (SELECT name FROM units); END$$;
            CREATE DOMAIN unit AS text CHECK (is_unit(VALUE));
            CREATE TABLE trips AS SELECT 'km'::unit FROM generate_series(1, 100);
            ANALYZE trips; SELECT lo_from_bytea(4711, 'map')""", 30)
        self.cluster.pgcm(first, "settings", "max_locks_per_transaction=100", "--restart", "--yes",
                          seconds=180).expect(0)
        self.settle()
        self.assertIn("half as many locks", self.to(19, "--check").expect(0).out)
        doubled = ["--set", "max_locks_per_transaction=200"]
        self.assertNotIn("half as many locks", self.to(19, "--check", *doubled).expect(0).out)

        self.to(19, *doubled).expect(0)
        self.settle()
        old = self.cluster.primary()
        self.cluster.lose_host(old)
        new = self.cluster.wait_primary(old)
        new.sql("INSERT INTO trips VALUES ('km')", 30)
        self.assertEqual(new.sql("SELECT current_setting('server_version_num')::int / 10000, count(*),"
                                 " encode(lo_get(4711), 'escape') FROM trips"), [(19, 101, "map")])

    def test_index_that_depends_on_the_version_of_unicode(self):
        node = self.alone()
        self.to_17().expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.settle()
        self.assertNotIn("pg_upgrade:", self.to(19, "--check").expect(0).out)

        node.sql("CREATE DATABASE names ENCODING 'UTF8' TEMPLATE template0", 30)
        self.sql_in(node, "names", "CREATE TABLE people (name text COLLATE pg_c_utf8);"
                                   " CREATE UNIQUE INDEX by_lower_name ON people (lower(name))")
        self.sql_in(node, "names", CLEAR_COLUMN_OPTIONS)
        warnings = self.to(19, "--check").expect(0).json["nodes"][0]["warnings"]
        self.assertRegex(str(warnings), "pg_upgrade: [^']*new version of Unicode[^']*names[^']*by_lower_name")

    def test_a_clone_keeps_the_certificates_of_pg_hosts_conf(self):
        self.found()
        self.complete()
        self.to(19).expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.settle()
        standby = next(node for node in self.cluster if node.role() != "primary")
        tls = self.cluster.folder(standby.data / "tls")
        run(*self.cluster.become_owner, "openssl", "req", "-new", "-x509", "-nodes", "-subj", f"/CN={standby.name}",
            "-keyout", tls / "key", "-out", tls / "cert").expect(0)
        certificate = (tls / "cert").read_text()
        self.cluster.file(standby.data / "hosts/default", "* tls/cert tls/key\n")
        self.cluster.file(standby.data / "pg_hosts.conf", "include hosts/default\n")
        with open(standby.data / "postgresql.conf", "a") as file:
            file.write("ssl = on\nssl_sni = on\n")
        self.restart(standby)

        self.cluster.pgcm(standby, "rebuild", standby.name, "--yes", seconds=180).expect(0)
        self.settle()
        self.assertEqual((tls / "cert").read_text(), certificate)
        self.assertEqual(standby.value("SHOW ssl_sni"), "on")


class EarlySeventeen(Site):
    def test_limit_of_slots_and_default_socket_directory(self):
        node = self.alone()
        limit = node.value("SHOW max_slot_wal_keep_size")
        # The default is /var/run/postgresql in Debian's build, and /tmp in conda-forge's.
        file = node.data / "postgresql.conf"
        file.write_text(re.sub(r"(?m)^unix_socket_directories.*", "", file.read_text()))
        self.assertEqual(node.sql("SELECT FROM pg_file_settings WHERE name = 'unix_socket_directories'"), [])
        self.upgrade("--to", "17", "--bin-dir", str(bin_dir("17.5"))).expect(0)
        self.settle()
        self.assertEqual((node.value("SHOW server_version"), node.value("SHOW max_slot_wal_keep_size")),
                         ("17.5", limit))

        self.upgrade("--finish").expect(0)
        self.settle()
        self.assert_not_ready("before 17.6", "pgcm settings max_slot_wal_keep_size=-1", version=18)


class Files(Site):
    def test_certificates_includes_and_statistics(self):
        node = self.alone()
        tls = self.cluster.folder(node.data / "tls")
        run("openssl", "req", "-new", "-x509", "-nodes", "-subj", "/CN=p1",
            "-keyout", tls / "key", "-out", tls / "cert").expect(0)
        shutil.chown(tls / "key", "root", "postgres")
        (tls / "key").chmod(0o640)
        self.cluster.file(node.data / "site/tuning", "work_mem = 7MB\n")
        with open(node.data / "postgresql.conf", "a") as file:
            file.write("include_if_exists 'site/tuning'\n")
            file.write("ssl = on\nssl_cert_file = 'tls/cert'\nssl_key_file = 'tls/key'\n")
            file.write("include_if_exists 'log/hidden'\n")
        hidden = self.cluster.file(node.data / "log/hidden", "temp_buffers = 9MB\n")
        self.restart(node)
        self.assert_not_ready("another value for temp_buffers")
        hidden.unlink()

        node.sql("""CREATE TABLE parts (id int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT;
                    INSERT INTO parts SELECT generate_series(1, 1000);
                    CREATE FUNCTION inner_one(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
                    CREATE FUNCTION outer_one(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
                        AS 'BEGIN RETURN inner_one($1); END';
                    CREATE TABLE failing AS SELECT 1 AS id; CREATE INDEX ON failing (outer_one(id))""")
        node.sql("CREATE DATABASE later", 30)
        self.sql_in(node, "later", "CREATE TABLE plain AS SELECT generate_series(1, 1000) AS id")

        steps = self.to_17().expect(0).json["steps"]
        self.settle()
        self.assertEqual([node.value(f"SHOW {name}") for name in ("ssl", "work_mem")], ["on", "7MB"])
        self.assertNotEqual(node.value("SHOW max_slot_wal_keep_size"), "-1", "the limit of `pgcm init` stays")
        self.assertIn("ANALYZE failed for public.failing in postgres;", steps[-1]["detail"])
        buckets = "SELECT cardinality(histogram_bounds) FROM pg_stats WHERE tablename = '{}'"
        self.assertEqual(node.sql(buckets.format("parts")), [(101,)])
        self.assertEqual(self.sql_in(node, "later", buckets.format("plain")), [(101,)])

    def move_while_stopped(self, node, moves):
        self.cluster.end_agents(node)
        self.cluster.stop_at_once(node)
        for path, place in moves:
            run("mv", path, place).expect(0)
            run(*self.cluster.become_owner, "ln", "-s", place, path).expect(0)
        self.cluster.start_agents(node)

    def test_links_stay_or_are_named(self):
        node = self.alone()
        site = self.cluster.folder(self.cluster.dir / "site")
        for name in ("conf.d", "log", "import", "import/base", "core", "pgcm-hooks"):
            self.cluster.folder(node.data / name)
        self.cluster.file(node.data / "large.dump", 2_000_000 * "x")
        self.cluster.file(node.data / "failover.signal", "")
        own = ["rates.csv", "import/rates.csv", "import/load.log", "import/pgcm-hook.sh", "import/base/schema.sql",
               "pgcm-fence.sh", "pgcm-hooks/notify", "core/schema.sql", "backup_labels.txt", "backup_manifest.sh",
               "postmaster.env", "tablespace_map.notes"]
        for name in own:
            self.cluster.file(node.data / name, name)
        self.cluster.file(node.data / "import/large.csv", 2_000_000 * "x")
        self.move_while_stopped(node, [(node.data / name, site / name) for name in ("pg_hba.conf", "conf.d", "log")])
        self.settle()

        plan = self.to_17().expect(0).err
        named = re.search(r"deletes the old copy: ([^\\\n]*)", plan)[1].split(", ")
        left_behind = "large.dump", "import/large.csv", "failover.signal"
        self.assertCountEqual(named, [f"{node.data}/{name}" for name in left_behind])
        self.assertIn(f"do not reach: {node.data}/conf.d", plan)
        self.settle()
        self.upgrade("--finish").expect(0)
        for name in ("pg_hba.conf", "log"):
            self.assertEqual((node.data / name).resolve(strict=True), site / name)
        self.assertEqual([(node.data / name).read_text() for name in own], own)

    def test_linked_data_directory_and_wal_stay_on_their_disks(self):
        self.found()
        self.complete()
        places = {}
        for node in self.cluster:
            data, wal = (self.mount_memory(self.cluster.dir / f"{node.name}-{kind}") for kind in ("data", "wal"))
            places[node] = data, wal
            self.move_while_stopped(node, [(node.data / "pg_wal", wal / "15"), (node.data, data / "main")])
            (wal / "15").chmod(0o750)
            self.cluster.healthy()
        self.complete()
        self.settle()

        self.to_17().expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.settle()
        for node, (data, wal) in places.items():
            self.assertEqual((node.data, (node.data / "pg_wal").resolve()), (data / "main-17", wal / "17"))
            self.assertEqual([*data.glob("[!.]*"), *wal.iterdir()], [data / "main-17", wal / "17"])
            self.assertEqual([path.stat().st_mode & 0o777 for path in (node.data, wal / "17")], [0o700, 0o750])
            self.assertFalse(os.path.lexists(node.dir / "data"))

    def test_other_files_beside_linked_wal_stay(self):
        node = self.alone()
        wal = self.cluster.folder(self.cluster.dir / "disk") / "wal"
        self.move_while_stopped(node, [(node.data / "pg_wal", wal)])
        ballast = self.cluster.file(wal / "ballast", "delete this if the disk is full")
        self.settle()

        self.to_17().expect(0)
        self.settle()
        self.assertIn(f"except {ballast}", self.upgrade("--finish").expect(0).out)
        self.assertEqual(list(wal.iterdir()), [ballast])

    def test_data_directory_that_is_a_mount_point(self):
        node = self.cluster.add_node()
        old = self.mount_memory(node.data)
        self.alone(node)
        self.assert_not_ready(f"{old} is a mount point", f"mount another one at {old}-17")

        new = self.mount_memory(node.dir / "data-17")
        self.to_17().expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.assertEqual((node.data, os.listdir(old)), (new, []))
        until("the record is gone", lambda: not (node.state / "upgrade.json").exists())


if __name__ == "__main__":
    main()
