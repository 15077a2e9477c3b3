#!/usr/bin/python3
"""`pgcm upgrade` by hard links and by reflinks: every node has the same rows afterwards, and after a rollback. Root."""
import grp
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from newer_servers import bin_dir
from processes import run
from scenario import main
from upgrade_scenario import CLEAR_COLUMN_OPTIONS, UpgradeScenario
from waiting import until
from witness_server import WitnessServer

SCHEMA = """
CREATE EXTENSION amcheck;
CREATE TABLE items (id serial PRIMARY KEY, name text, tags int[]);
CREATE INDEX ON items USING gin (tags);
CREATE INDEX ON items USING hash (name);
INSERT INTO items (name, tags) SELECT repeat(md5(n::text), n % 3 + 1), ARRAY[n % 7] FROM generate_series(1, 30000) n;
INSERT INTO items (name) SELECT string_agg(md5(n::text), '') FROM generate_series(1, 2000) n;
DELETE FROM items WHERE id % 5 = 0;
CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY HASH (id);
CREATE TABLE parts_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE parts_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1) TABLESPACE space;
INSERT INTO parts SELECT generate_series(1, 5000);
CREATE TABLE nothing (id int);
CREATE UNLOGGED TABLE unlogged (id int PRIMARY KEY);
INSERT INTO unlogged SELECT generate_series(1, 5000);
SELECT lo_from_bytea(0, convert_to(repeat(md5('x'), 5000), 'UTF8'));
"""
# Each version writes to a table of its own, whose index keeps its size and its first page.
LOGIN_TRIGGER = """
CREATE TABLE logins_17 (id uuid PRIMARY KEY, is_private boolean);
CREATE TABLE logins_18 (LIKE logins_17 INCLUDING ALL);
INSERT INTO logins_17 SELECT gen_random_uuid(), false FROM generate_series(1, 250);
INSERT INTO logins_18 TABLE logins_17;
CREATE VIEW logins AS SELECT 17 AS version, * FROM logins_17 UNION ALL SELECT 18, * FROM logins_18;
CREATE FUNCTION note_login() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
    IF current_setting('listen_addresses') = '' THEN
        EXECUTE format('INSERT INTO public.logins_%s VALUES (gen_random_uuid(), true)',
                       current_setting('server_version_num')::int / 10000);
    END IF;
END $$;
CREATE EVENT TRIGGER note_login ON login EXECUTE FUNCTION note_login();
ALTER EVENT TRIGGER note_login ENABLE ALWAYS;
ALTER DATABASE shop SET event_triggers = on;
"""
TABLES = ("items", "parts", "kept", "nothing", "pg_largeobject")


class Methods(UpgradeScenario):
    def build(self):
        first = self.found()
        self.create_table(first, self.cluster.dir / "space")
        first.sql(SCHEMA, 60)
        first.sql("CREATE DATABASE shop", 30)
        self.sql_in(first, "shop", "CREATE EXTENSION amcheck; CREATE TABLE goods TABLESPACE space AS SELECT 1 AS id")
        self.complete()
        first.sql("UPDATE items SET name = 'changed' WHERE id % 11 = 0", 60)
        first.sql("VACUUM", 60)
        return first

    def path_of(self, node, table):
        return node.data / node.value(f"SELECT pg_relation_filepath('{table}')")

    def inodes(self, node):
        return [self.path_of(node, table).stat().st_ino for table in ("items", "kept")]

    def hashes(self, node):
        return [node.value(f"SELECT md5(string_agg(t::text, '' ORDER BY t::text)) FROM {table} t", 30)
                for table in TABLES]

    def assert_all_have(self, hashes, version):
        self.settle()
        for node in self.cluster:
            self.assertEqual(int(node.value("SHOW server_version_num")) // 10000, version, node.name)
            until(lambda: f"the rows of {node.name}", lambda: self.hashes(node) == hashes)
            checked = run(*node.in_network(bin_dir(17) / "pg_amcheck", "--heapallindexed", "-h", node.socket,
                                           "-p", node.port, "-d", "postgres", "-d", "shop"), seconds=120)
            checked.expect(0)

    def methods(self, *words):
        return [node["method"] for node in self.to_17("--check", *words).expect(0).json["nodes"]]

    def history(self, node):
        return (node.state / "journal.ndjson").read_text()

    def places(self, node):
        return [node.data, node.data / "pg_wal", *(node.data / "pg_tblspc").iterdir()]

    def allow_group(self):
        """Debian's postgres is a member of ssl-cert. The new version gets no help from the umask."""
        for node in self.cluster:
            self.cluster.end_agents(node)
            umask = os.umask(0o077)
            self.cluster.start_agents(node)
            os.umask(umask)
            self.cluster.healthy()
            for place in self.places(node):
                run("chgrp", "-R", "ssl-cert", place.resolve()).expect(0)
                run("chmod", "-R", "g+rX", place.resolve()).expect(0)
                place.chmod(0o2750)
        self.complete()

    def assert_group_can_read(self, *nodes):
        group = grp.getgrnam("ssl-cert").gr_gid
        for node in nodes:
            self.assertEqual(node.value("SHOW data_directory_mode"), "0750", node.name)
            files = [node.data / "PG_VERSION", node.data / "global/pg_control", min(node.data.glob("pg_wal/0*")),
                     *(self.path_of(node, table) for table in ("pg_class", *TABLES) if table != "parts")]
            directories = [*self.places(node), *(file.parent for file in files)]
            for paths, mode in ((files, 0o100640), (directories, 0o42750)):
                for path in paths:
                    self.assertEqual((oct(path.stat().st_mode), path.stat().st_gid), (oct(mode), group), path)

    def freeze_consumer(self, node, program, *words):
        folder = self.cluster.folder(self.cluster.dir / f"{program}-{node.name}")
        consumer = subprocess.Popen(node.in_network(bin_dir(15) / program, "-h", node.socket, "-p", node.port,
                                                    "-d", "options=--wal_sender_timeout=0", "-D", folder, *words))
        self.addCleanup(consumer.wait)
        self.addCleanup(consumer.kill)
        until(f"{program} receives", lambda: any(folder.iterdir()))
        consumer.send_signal(signal.SIGSTOP)

    def test_links_then_a_failover_and_a_rollback(self):
        first = self.build()
        self.allow_group()
        # An extension of a table is not logged, so the standbys lack such pages.
        with open(self.path_of(first, "items"), "ab") as file:
            file.write(bytes(3 * 8192))
        before = self.hashes(first)
        files = {node: self.inodes(node) for node in self.cluster}
        old = {node: node.data for node in self.cluster}
        own = "site/.credentials", "site/fence.conf", "site/client.key"
        for node in self.cluster:
            for name in own:
                self.cluster.file(node.data / name, node.name)

        self.assertEqual(self.methods("--no-link"), ["copy", "copy", "copy"])
        self.assertEqual(self.methods(), ["link", "link", "copy"])
        for node in (first, self.cluster["p2"]):
            self.freeze_consumer(node, "pg_receivewal")
        self.freeze_consumer(first, "pg_basebackup", "--checkpoint=fast", "--format=tar", "--max-rate=1M", "-Xnone")
        self.assertNotIn("cloned", str(self.to_17().expect(0).json["steps"]))
        self.assert_all_have(before, 17)
        with self.subTest("group access"):
            self.assert_group_can_read(*self.cluster)
        for node in (first, self.cluster["p2"]):
            with self.subTest("frozen consumers", node=node.name):
                self.assertEqual(node.server_log.read_text().count("immediate shutdown"), 0)
                self.assertRegex(self.history(node), "disconnect the WAL consumers.*pg_receivewal")
        for node in self.cluster:
            links = node.name != "p3"
            self.assertEqual(self.inodes(node) == files[node], links, node.name)
            self.assertEqual((old[node] / "global/pg_control").exists(), not links, "a spent copy cannot start")
            self.assertNotIn("cloning the primary instead", self.history(node))
        self.assertEqual(first.value("SELECT count(*) FROM unlogged"), 5000)
        self.assertEqual(list(first.data.glob("pgsql_tmp*")), [])

        self.cluster.pgcm(first, "switchover", "--to", "p2", "--yes").expect(0)
        second = self.cluster["p2"]
        self.assertEqual(second.value("INSERT INTO items (name) VALUES ('new') RETURNING id"), 30002)
        second.sql("INSERT INTO unlogged VALUES (1); UPDATE items SET name = 'on 17'; DELETE FROM parts", 60)
        self.assert_all_have(self.hashes(second), 17)

        self.assertIn("The old data of p1, p2 was linked", self.upgrade("--rollback").expect(0).err)
        self.assert_all_have(before, 15)
        for node in self.cluster:
            self.assertEqual([(node.data / name).read_text() for name in own], len(own) * [node.name])
        self.assert_group_can_read(first, second)
        self.upgrade("--finish").expect(0)
        self.assertEqual(list(self.cluster.dir.rglob("PG_17_*")), [])
        self.complete()
        self.fail_over(second)
        self.assert_all_have(before, 15)

    def test_reflinks_keep_the_old_data_of_every_node(self):
        self.mount_xfs(self.cluster.dir)
        first = self.build()
        first.sql("CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 200000); CHECKPOINT", 120)
        before = self.hashes(first)

        self.assertEqual(self.methods(), ["clone", "clone", "clone"])
        self.to_17().expect(0)
        self.assert_all_have(before, 17)
        for node in self.cluster:
            extents = run("xfs_io", "-r", "-c", "fiemap -v", self.path_of(node, "large")).expect(0).out
            self.assertRegex(extents, r"0x200[01]\n", "shared with the old copy")

        first.sql("UPDATE items SET name = 'on 17'; DELETE FROM kept", 60)
        self.assertNotIn("was linked", self.upgrade("--rollback").expect(0).err)
        self.assert_all_have(before, 15)

    def test_a_standby_whose_files_differ_is_cloned(self):
        first = self.build()
        self.allow_group()
        second = self.cluster["p2"]
        self.replicate("CHECKPOINT")
        second.sql("CHECKPOINT", 60)
        before = self.hashes(first)
        os.truncate(self.path_of(second, "kept"), 8192)

        self.assertIn("'p2 had to be cloned", str(self.to_17().expect(0).json["steps"]))
        self.assert_all_have(before, 17)
        self.assert_group_can_read(*self.cluster)
        self.assertRegex(self.history(second), r"has 8192 bytes, but \d+ on the primary; cloning the primary instead")

    def test_lost_primary_after_a_standby_has_linked(self):
        first = self.build()
        second, keeper = self.cluster["p2"], self.cluster["p3"]
        # The keeper receives the last commits, and replays them only after its restart.
        keeper.sql("SELECT pg_wal_replay_pause()")
        first.sql("INSERT INTO kept SELECT generate_series(1, 500000)", 60)
        before = self.hashes(first)
        command = subprocess.Popen(first.pgcm(None, "upgrade", "--to", "17", "--bin-dir", bin_dir(17), "--yes"),
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        until("the agent is held", (first.state / "upgrade.hold").exists, 120)
        until("pg_upgrade runs", lambda: "/pg_upgrade " in str(first.processes()))
        keeper.freeze_host()  # so that the upgrade cannot end
        until("p2 has linked", lambda: self.record(second)["cloned"], 120)
        self.assertIn("only p3 has the old version's data", self.upgrade("--rollback").expect(5).err)
        self.cluster.lose_host(first)
        keeper.thaw_host()

        for node in (keeper, second):
            self.upgrade("--rollback", "--abandon", node=node).expect(0)
        self.assertEqual(self.hashes(self.cluster.wait_primary(first)), before)

        self.cluster.start_agents(first)
        self.upgrade("--rollback", "--abandon", node=first).expect(0)
        self.assert_all_have(before, 15)


class LittleSpace(UpgradeScenario):
    def test_a_second_host_has_data_throughout_a_rollback(self):
        self.mount_memory(self.cluster.dir, "6g")
        first = self.found()
        first.sql("CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 200000); CHECKPOINT", 120)
        self.complete()
        old = {node: node.data for node in self.cluster}
        self.to_17().expect(0)
        self.settle()
        self.cluster.pgcm(first, "switchover", "--to", "p3", "--yes").expect(0)
        self.settle()
        self.assertNotIn("NO DATA", self.upgrade("--rollback", "--dry-run").expect(0).err)
        for node in self.cluster:  # the nodes share the disk, so a sparse relation makes each new copy too large
            run("truncate", "--size=6G", node.data / "base/1/99999").expect(0)
            shutil.chown(node.data / "base/1/99999", self.cluster.owner)

        def has_data(node):
            return any((data / "global/pg_control").exists() for data in (node.data, old[node]))

        counts = set()
        with ThreadPoolExecutor() as pool:
            rollback = pool.submit(self.upgrade, "--rollback")
            until("the rollback ends", lambda: counts.add(sum(map(has_data, self.cluster))) or rollback.done(), 330)
        self.assertEqual(counts, {2, 3})
        self.assertIn("p1, p2 will have NO DATA", rollback.result().expect(0).err)
        self.settle()
        self.upgrade("--finish").expect(0)
        for node in self.cluster:
            self.assertEqual((node.data, node.value("SELECT count(*) FROM large", 30)), (old[node], 200000))


class TwoNodes(UpgradeScenario):
    size = 2
    durability = "async"

    def test_the_keeper_can_be_cloned_and_go_on_alone(self):
        first = self.found()
        first.sql("CREATE TABLE kept AS SELECT 1 AS id", 30)
        self.complete()
        keeper = self.cluster["p2"]
        folder = self.cluster.folder(keeper.data / "site")
        (folder / "key").write_text("secret")
        folder.chmod(0o500)
        self.assertIn(f"{folder} is read-only", self.to_17().expect(0).err)
        self.settle()

        self.assertIn(f"clone p2, where the directory {folder} is", self.upgrade("--rollback").expect(5).err)
        folder.chmod(0o700)
        (folder / "key").chmod(0o600)
        self.assertIn(f"cannot read {folder}/key", self.upgrade("--rollback").expect(5).err)
        (folder / "key").unlink()
        first.sql("INSERT INTO kept VALUES (2)", 30)

        command = subprocess.Popen(first.pgcm(None, "upgrade", "--rollback", "--yes"),
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        until("the agent is held", (first.state / "upgrade.hold").exists, 120)
        self.cluster.lose_host(first)
        self.upgrade("--rollback", "--abandon", node=keeper).expect(0)
        self.assertIs(self.cluster.wait_primary(first), keeper)
        keeper.sql("INSERT INTO kept VALUES (3)", 30)

        self.cluster.start_agents(first)
        self.upgrade("--rollback", "--abandon").expect(0)
        self.settle()
        for node in self.cluster:
            self.assertEqual(node.value("SELECT array_agg(id ORDER BY id) FROM kept"), [1, 3], node.name)


class Writes(UpgradeScenario):
    def let_triggers_fire(self):
        """Stands in for any other writer in pg_upgrade's servers, such as a preloaded library."""
        program = bin_dir(18) / "pg_upgrade"
        real = program.rename(program.with_suffix(".real"))
        self.addCleanup(real.rename, program)
        program.write_text(f'#!/bin/sh\nPGOPTIONS= exec {real} "$@"\n')
        program.chmod(0o755)

    def test_writes_during_pg_upgrade(self):
        first = self.found()
        first.sql("CREATE DATABASE shop", 30)
        self.complete()
        self.to_17().expect(0)
        self.settle()
        self.sql_in(first, "shop", "CREATE EXTENSION amcheck;" + LOGIN_TRIGGER)
        self.sql_in(first, "shop", CLEAR_COLUMN_OPTIONS)

        def upgrade_and_find_writers(*words):
            self.upgrade("--finish").expect(0)
            self.settle()
            self.assertNotIn("cloned", str(self.to(18, *words).expect(0).json["steps"]))
            self.settle()
            for node in self.cluster:
                for sql in ("SELECT bt_index_check('logins_17_pkey', true), bt_index_check('logins_18_pkey', true)",
                            "TABLE logins"):
                    self.assertEqual(self.sql_in(node, "shop", sql), self.sql_in(first, "shop", sql), node.name)
            return self.sql_in(first, "shop", "SELECT DISTINCT version FROM logins WHERE is_private ORDER BY 1")

        self.assertEqual(upgrade_and_find_writers("--no-link"), [])
        self.let_triggers_fire()
        for words in (["--no-link"], []):
            self.upgrade("--rollback").expect(0)
            self.settle()
            self.assertEqual(upgrade_and_find_writers(*words), [(17,), (18,)])


class FailoverSlot(UpgradeScenario):
    def test_subscriber_outlives_a_failover_as_soon_as_status_is_healthy(self):
        cluster, first = self.cluster, self.found()
        self.complete()
        self.to_17("--set", "wal_level=logical").expect(0)
        self.settle()
        self.upgrade("--finish").expect(0)
        self.settle()
        subscriber = WitnessServer(first, f"{cluster.subnet}.200")
        self.addCleanup(subscriber.remove)
        first.sql("CREATE TABLE orders (id int PRIMARY KEY); CREATE PUBLICATION orders FOR TABLE orders;"
                  "CREATE ROLE reader REPLICATION LOGIN PASSWORD 'secret'; GRANT SELECT ON orders TO reader", 30)
        hosts, ports = (",".join(str(getattr(node, key)) for node in cluster) for key in ("host", "port"))
        subscriber.psql(f"""CREATE TABLE orders (id int PRIMARY KEY); CREATE SUBSCRIPTION orders CONNECTION
            'host={hosts} port={ports} user=reader password=secret dbname=postgres target_session_attrs=read-write'
            PUBLICATION orders WITH (failover = true)""")

        def replicate(number):
            cluster.primary().sql(f"INSERT INTO orders VALUES ({number})", 30)
            until(f"row {number}", lambda: int(subscriber.psql("SELECT count(*) FROM orders")) == number)

        first.sql(CLEAR_COLUMN_OPTIONS, 30)
        replicate(1)
        self.settle()
        self.to(18).expect(0)
        self.settle()
        cluster.lose_host(first)
        cluster.wait_primary(first)
        replicate(2)


if __name__ == "__main__":
    main(1500)
