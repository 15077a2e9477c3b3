#!/usr/bin/python3
"""Faults are judged by their results, with default settings. Root. tests/sweep generates many more."""
import os
import re
import shutil
import signal
import time
from unittest import mock

import psycopg2

from application import Application
from damage import garble_unreplayed_wal
from default_cluster import DefaultCluster
from local_cluster import LocalCluster, Part
from processes import run, signal_all
from scenario import Scenario, main
from volume_cluster import VolumeCluster
from waiting import Session, until
from witness_server import WitnessVote


class WithApplication(DefaultCluster):
    session_life = 1.0

    def make_cluster(self):
        return VolumeCluster(*self.parts).set_up(self.size, self.durability)

    def setUp(self):
        super().setUp()
        self.clients = self.enterContext(Application(self.cluster, self.session_life))
        until("some commits", lambda: len(self.clients.rows) > 15)
        self.began, self.postmaster = time.monotonic(), self.primary.postmaster()

    def assert_replaced(self):
        until("another node commits", lambda: self.clients.rows[-1].node != self.primary.name, 55)
        print(f"writes stopped for {self.clients.outage(self.began):.1f} s")
        self.assertEqual(self.clients.lost(self.cluster[self.clients.rows[-1].node]), [])

    def assert_stayed(self):
        now = time.monotonic()
        until(lambda: f"a commit: {self.clients.errors[-3:]}", lambda: self.clients.commits_since(now))
        self.assertEqual(self.primary.postmaster(), self.postmaster)

    def assert_heals(self):
        self.cluster.healthy(120)
        for node in self.cluster:
            until(f"{node.name} has all rows", lambda: not self.clients.lost(node))


class RemovedFiles(WithApplication):
    def test_the_primary_is_replaced_and_cloned(self):
        shutil.rmtree(self.primary.data / "base", ignore_errors=True)
        self.assert_replaced()
        self.assert_heals()


class RemovedFilesWithoutPromises(RemovedFiles):
    durability = "async"


class WithOldRows(WithApplication):
    def setUp(self):
        super().setUp()
        self.replicate("INSERT INTO sales SELECT generate_series(1, 5000) ON CONFLICT DO NOTHING")
        self.primary.sql("VACUUM FREEZE", 30)
        for node in (self.primary, *self.standbys):
            node.sql("CHECKPOINT", 30)

    def assert_heals(self):
        super().assert_heals()
        for node in self.cluster:
            self.assertEqual(set(range(1, 5001)) - self.clients.kept(node), set())


class RemovedDatabase(WithOldRows):
    """pgcm's own database works. Replay recreates the files with holes, which a rewind would keep."""

    def empty_database(self, node):
        oid = node.value("SELECT oid FROM pg_database WHERE datname = 'postgres'")
        for file in (node.data / "base" / str(oid)).iterdir():
            file.unlink()

    def test_the_primary_is_replaced_and_cloned(self):
        self.empty_database(self.primary)
        self.assert_replaced()
        self.assert_heals()

    def test_demote_clones_it_too(self):
        self.empty_database(self.primary)
        until("its agent knows", (self.primary.state / "server/damaged").exists)
        self.cluster.lose_host(self.primary)
        self.assert_replaced()
        output = self.cluster.pgcm(self.primary, "demote", "--yes", "--json", seconds=120).expect(0)
        self.cluster.start_agents(self.primary)
        self.assertNotIn("pg_rewind", output.out)
        self.assert_heals()

    def test_a_standby_is_cloned(self):
        self.empty_database(self.standbys[0])
        self.assert_heals()


class RemovedTable(DefaultCluster):
    def test_that_standby_is_not_promoted(self):
        cluster, (damaged, sound) = self.cluster, self.standbys
        self.replicate("CREATE TABLE ledger AS SELECT 1")
        (damaged.data / damaged.value("SELECT pg_relation_filepath('ledger')")).unlink()
        self.assertIn("is missing", self.wait_alert("not_serving", damaged)[0]["text"])
        self.assertIn("--force", cluster.pgcm(self.primary, "switchover", "--yes", "--to", damaged.name).expect(5).err)

        cluster.lose_host(self.primary)
        self.assertIs(cluster.wait_primary(self.primary), sound)
        cluster.start_agents(self.primary)
        until("all stream", cluster.is_well)
        cluster.pgcm(sound, "rebuild", damaged.name, "--yes", seconds=120).expect(0)
        cluster.healthy()
        self.assertEqual([node.value("TABLE ledger") for node in cluster], [1, 1, 1])


class TruncatedTransactionStatus(WithApplication):
    """A standby runs with it, and exits at its promotion."""

    def truncate(self, node):
        os.truncate(node.data / "pg_multixact/offsets/0000", 0)

    def test_1_the_agent_finds_it(self):
        standby = self.standbys[0]
        self.truncate(standby)
        self.assertIn("0000 is truncated", self.wait_alert("start_would_fail", standby)[0]["text"])
        self.cluster.pgcm(self.primary, "rebuild", standby.name, "--yes", seconds=120).expect(0)

    def test_2_writes_resume_after_a_switchover_that_came_first(self):
        standby = self.standbys[0]
        self.truncate(standby)
        self.assertNotEqual(self.cluster.pgcm(self.primary, "switchover", "--yes", "--to", standby.name,
                                              "--timeout", "10s", seconds=120).code, 0)
        now = time.monotonic()
        until("a commit", lambda: self.clients.commits_since(now), 45)
        print(f"writes stopped for {self.clients.outage(self.began):.1f} s")
        self.assertIn("the server has exited", standby.log())
        self.assertEqual(self.clients.lost(self.cluster.primary()), [])


class TruncatedTransactionStatusOfTwo(TruncatedTransactionStatus):
    size, parts = 2, [WitnessVote()]


class LostDirectories(WithApplication):
    def test_1_the_membership_is_stored_again(self):
        shutil.rmtree(self.primary.state, ignore_errors=True)
        self.primary.agent.send_signal(signal.SIGHUP)
        until("the file", (self.primary.state / "members.json").exists)
        self.assert_heals()
        self.assert_stayed()

    def test_2_a_former_primary_without_it_starts_as_a_standby(self):
        self.cluster.lose_host(self.primary)
        self.assert_replaced()
        (self.primary.state / "members.json").unlink()
        self.cluster.start_agents(self.primary)
        self.assert_heals()
        self.assertNotIn("start_primary", self.primary.log())

    def test_3_a_clone_listens_where_the_lost_server_did(self):
        standby = self.standbys[-1]
        until("its address is known", (standby.state / "server/address.conf").exists)
        self.cluster.lose_host(standby)
        shutil.rmtree(standby.data)
        self.cluster.start_agents(standby)
        until("its agent waits", lambda: "data_directory_missing" in standby.log())
        self.cluster.pgcm(self.primary, "rebuild", standby.name, "--yes", seconds=120).expect(0)
        self.assert_heals()


class LostMembership(DefaultCluster):
    """The configuration file of the first node lists no other node."""

    def lose_membership(self):
        node = self.cluster["p1"]
        self.cluster.kill_agents(node)
        (node.state / "members.json").unlink()
        return node

    def assert_refused_until_restored(self, node, output):
        self.assertIn("members.json is missing", output.expect(5).err)
        self.cluster.start_agents(node)
        until("the file", (node.state / "members.json").exists)

    def test_1_sync_standby_does_not_release_commits(self):
        names = self.primary.value("SHOW synchronous_standby_names")
        self.cluster.pgcm(self.primary, "pause").expect(0)
        node = self.lose_membership()
        changed = self.cluster.pgcm(node, "settings", "--yes", "max_connections=200")
        self.assertIn("members.json is missing", changed.expect(5).err)
        output = self.cluster.pgcm(node, "sync-standby")
        self.assertEqual(node.value("SHOW synchronous_standby_names"), names)
        self.assert_refused_until_restored(node, output)
        self.cluster.pgcm(node, "resume").expect(0)
        self.cluster.healthy()

    def test_2_promote_makes_no_second_primary(self):
        self.cluster.pgcm(self.primary, "switchover", "--yes", "--to", "p2").expect(0)
        self.cluster.healthy()
        node = self.lose_membership()
        for words in (["--yes"], ["--yes", "--force"]):
            output = self.cluster.pgcm(node, "promote", *words)
            self.assertTrue(node.value("SELECT pg_is_in_recovery()"))
        self.assert_refused_until_restored(node, output)
        self.cluster.healthy()


class RepeatedInit(WithApplication):
    def test_it_does_not_start_a_former_primary(self):
        def assert_refused():
            output = self.cluster.pgcm(self.primary, "init", "--yes", *self.primary.options)
            self.assertNotEqual(self.primary.role(), "primary")
            self.assertIn("another node may be the primary", output.expect(5).err)

        self.cluster.lose_host(self.primary)
        self.assert_replaced()
        assert_refused()
        (self.primary.state / "members.json").unlink()
        assert_refused()
        self.cluster.start_agents(self.primary)
        self.assert_heals()


class FailedVolume(WithApplication):
    def test_the_primary_is_replaced_without_a_storm_of_fences(self):
        self.primary.disk.shut_down()
        self.assert_replaced()
        time.sleep(5)
        self.assertLess(self.primary.log().count('action="fence" step="done"'), 5)
        self.cluster.reboot(self.primary)
        self.assert_heals()


class FrozenVolume(WithApplication):
    def test_1_a_snapshot_causes_no_failover(self):
        self.primary.disk.freeze()
        time.sleep(20)
        self.primary.disk.thaw()
        time.sleep(20)
        self.assert_stayed()

    def test_2_a_lasting_freeze_does(self):
        self.primary.disk.freeze()
        self.assert_replaced()
        self.primary.disk.thaw()
        self.assert_heals()


class NoHarm(WithApplication):
    session_life = 600

    def make_cluster(self):
        cluster = super().make_cluster()
        cluster.pgcm(cluster.healthy(), "config", "set", "timing.sick_after=10s", seconds=120).expect(0)
        return cluster

    def limit_processes(self, limit):
        run(*self.primary.in_network("prlimit", "--pid", self.postmaster, f"--nproc={limit}:")).expect(0)

    def test_overload_that_fails_every_fork(self):
        self.limit_processes(1)
        until("the alert", lambda: 'code="not_serving"' in self.primary.log())
        time.sleep(15)
        self.limit_processes(10000)
        self.assert_stayed()

    def test_throttled_disk(self):
        for _ in range(6):
            self.primary.disk.freeze()
            time.sleep(4)
            self.primary.disk.thaw()
            time.sleep(0.05)
        self.assert_stayed()

    def test_lock_queue(self):
        with Session(self.primary.superuser) as holder:
            holder.run("BEGIN; LOCK sales")
            time.sleep(15)
        self.assert_stayed()

    def test_pgcms_own_database_fails(self):
        postmasters = [node.postmaster() for node in self.cluster]
        self.primary.sql("ALTER DATABASE pgcm SET session_preload_libraries = missing")
        time.sleep(25)
        self.primary.sql("ALTER DATABASE pgcm RESET session_preload_libraries")
        self.assertEqual([node.postmaster() for node in self.cluster], postmasters)

    def test_idle_cluster_commits_nothing(self):
        self.clients.__exit__()
        time.sleep(4)
        for database, in self.primary.sql("SELECT datname FROM pg_database WHERE datallowconn"):
            with Session({**self.primary.superuser, "dbname": database}) as session:
                session.run("ANALYZE", 30)  # or autovacuum would
        before = self.primary.value("SELECT txid_current_snapshot()")
        time.sleep(20)
        self.assertEqual(self.primary.value("SELECT txid_current_snapshot()"), before)

    def test_with_a_lasting_freeze_the_explicit_timing_holds(self):
        self.primary.disk.freeze()
        self.assert_replaced()


class GarbledWal(WithApplication):
    def test_1_the_standby_is_restarted(self):
        standby = self.standbys[0]
        postmaster = standby.postmaster()
        garble_unreplayed_wal(standby)
        until("a restart", lambda: standby.postmaster() not in (None, postmaster))
        self.assert_heals()

    def test_2_it_is_not_promoted_and_commits_go_on(self):
        """Both standbys have received the same, and the damaged one has the higher priority."""
        sound, damaged = self.standbys
        self.cluster.pgcm(self.primary, "alter", damaged.name, "priority=200").expect(0)
        self.clients.__exit__()
        DefaultCluster.setUp(self)
        garble_unreplayed_wal(damaged)
        self.cluster.lose_host(self.primary)
        self.assertIs(self.cluster.wait_primary(self.primary), sound)
        sound.sql("INSERT INTO sales VALUES (0)", 40)


class OnlyCopy(DefaultCluster):
    size = 2

    def damage_standby(self):
        standby = self.standbys[0]
        (standby.data / "global/pg_filenode.map").unlink()
        return standby

    def wait_for_text(self, text):
        until(f"an alert with {text}", lambda: text in str(self.cluster.status()["alerts"]) or time.sleep(2), 150)

    def test_1_a_clone_keeps_the_old_directory(self):
        standby = self.damage_standby()
        self.wait_for_text("old_data_kept")
        self.cluster.healthy()
        self.assertTrue((standby.dir / "data.pgcm-suspect/base").is_dir())

    def test_2_beside_earlier_ones_but_no_more_than_three(self):
        others = [self.standbys[0].dir / f"data.pgcm-suspect-{number}" for number in (2, 3)]
        for other in others:
            other.mkdir()
        standby = self.damage_standby()
        self.wait_for_text("would have to be kept")
        others[1].rmdir()
        until("the next attempt", (others[1] / "base").is_dir, 120)
        self.cluster.healthy()
        self.assertTrue((standby.dir / "data.pgcm-suspect/base").is_dir())

    def test_3_a_clone_in_place_needs_the_operator(self):
        standby = self.standbys[0]
        standby.toml.write_text(standby.toml.read_text() + "\n[rejoin]\nin_place = true\n")
        standby.agent.send_signal(signal.SIGHUP)
        self.damage_standby()
        self.wait_for_text("no other standby shows")
        self.cluster.pgcm(self.primary, "rebuild", standby.name, "--yes", seconds=120).expect(0)
        self.cluster.healthy()


class OriginalHba(WithApplication):
    def replace(self, node, text, number):
        (node.data / "pg_hba.conf").write_text(text)
        os.kill(node.postmaster(), number)

    def test_1_an_opt_out_holds_while_the_members_can_log_in(self):
        text = re.sub(r"# (BEGIN|END) pgcm.*", "", (self.primary.data / "pg_hba.conf").read_text())
        self.replace(self.primary, text, signal.SIGHUP)
        time.sleep(8)
        self.assertEqual((self.primary.data / "pg_hba.conf").read_text(), text)

    def test_2_the_block_returns(self):
        for local in ("peer", "trust"):
            DefaultCluster.setUp(self)
            for node in self.cluster:
                self.replace(node, f"local all all {local}\nhost postgres shop all scram-sha-256\n", signal.SIGINT)
            until("three blocks", lambda: all("BEGIN" in (n.data / "pg_hba.conf").read_text() for n in self.cluster))
            self.assert_heals()
        self.assertIn("hba_restored", [alert["code"] for alert in self.cluster.status()["alerts"]])
        self.assertNotIn('action="fence"', self.primary.log())

    def test_3_but_not_against_an_explicit_opt_out(self):
        standby, text = self.standbys[0], "# pgcm: no block\nlocal all all peer\n"
        self.replace(standby, text, signal.SIGINT)
        time.sleep(8)
        self.assertEqual((standby.data / "pg_hba.conf").read_text(), text)


class SettingsRollback(DefaultCluster):
    def test_the_former_primary_does_not_start(self):
        run(*self.primary.in_network("prlimit", "--pid", self.primary.agent.pid, f"--as={4 << 30}:")).expect(0)
        output = self.settings("shared_buffers=6GB", "--restart").expect(1)
        self.assertIn("all changes were rolled back", output.err)
        self.cluster.healthy()
        self.assertEqual([node.value("SHOW shared_buffers") for node in self.cluster], 3 * ["128MB"])

    def test_a_removed_setting_that_needs_a_restart_is_no_error(self):
        path = self.primary.data / "postgresql.conf"
        text = path.read_text()
        self.addCleanup(self.primary.sql, "SELECT pg_reload_conf()")
        self.addCleanup(path.write_text, text)
        path.write_text(re.sub(r"(?m)^dynamic_shared_memory_type.*", "", text))
        self.primary.sql("SELECT pg_reload_conf()")
        until("it is pending", lambda: self.primary.sql("SELECT name FROM pg_settings WHERE pending_restart"))
        self.assertNotIn("settings_broken", self.cluster.pgcm(self.primary, "config", "check", "--json").out)


class NearWraparound(Part):
    """An old prepared transaction holds VACUUM back, and about 2,000 transaction IDs are left."""

    def prepare_primary(self, cluster, primary):
        def jump_to(xid):
            cluster.as_owner("pg_ctl", "stop", "-D", primary.data)
            cluster.as_owner("pg_resetwal", "-x", xid, primary.data)
            run(*primary.in_network("truncate", "-s", "256K", primary.data / f"pg_xact/{xid >> 20:04X}")).expect(0)
            cluster.as_owner("pg_ctl", "start", "-D", primary.data, "-l", primary.server_log)

        cluster.bin_dir = primary.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        # Each start fills pg_subtrans from the oldest transaction on, so that one is young, and holds a lock instead.
        for setting in ("max_prepared_transactions = 2", "autovacuum_freeze_max_age = 2000000000"):
            primary.sql(f"ALTER SYSTEM SET {setting}")
        primary.sql("CREATE TABLE unvacuumed (i int)")
        limit = 2 ** 31 - 3_000_000 + primary.value("SELECT min(datfrozenxid::text::int8) FROM pg_database")
        primary.sql("ALTER SYSTEM SET autovacuum_naptime = '1d'")
        jump_to(limit - 11_000_000)
        primary.sql("BEGIN; LOCK unvacuumed; PREPARE TRANSACTION 'forgotten'")
        jump_to(limit - 2000)


class Wraparound(DefaultCluster):
    parts = [NearWraparound()]

    def setUp(self):
        Scenario.setUp(self)
        self.primary = self.cluster["p1"]

    def test_the_alert_names_the_holder_and_a_new_primary_rests(self):
        until("a host may fail", lambda: self.cluster.status()["guarantee"]["tolerated_failures"])
        with self.assertRaisesRegex(psycopg2.Error, "not accepting commands"):
            self.primary.sql("DO $$ BEGIN FOR i IN 1..5000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$", 60)
        alert, = self.wait_alert("wraparound", self.primary)
        self.assertEqual(alert["severity"], "critical")
        self.assertIn("the prepared transaction forgotten", alert["text"])

        self.cluster.lose_host(self.primary)
        successor = self.cluster.wait_primary(self.primary)
        time.sleep(10)
        self.assertLess(successor.server_log.read_text().count("checkpoint starting"), 5)


class Libraries(DefaultCluster):
    """The servers have a real locale, and one host's glibc reports another version."""

    def make_cluster(self):
        cluster = LocalCluster()
        source = 'const char* gnu_get_libc_version(void) { return "9.99"; }'
        run("gcc", "-shared", "-fPIC", "-o", cluster.base / "newer.so", "-xc", "-", stdin=source).expect(0)
        run("localedef", "-i", "en_US", "-f", "UTF-8", cluster.base / "en_US.UTF-8").expect(0)
        self.enterClassContext(mock.patch.dict(os.environ, LOCPATH=str(cluster.base)))
        with Session({**cluster.set_up().healthy().superuser, "dbname": "template1"}) as session:
            session.run("DROP DATABASE postgres", 30)
            session.run("CREATE DATABASE postgres TEMPLATE template0 LOCALE 'en_US.UTF-8'", 30)
        return cluster

    def test_1_missing_extension(self):
        library = shutil.copy(self.primary.value(
            "SELECT setting || '/pg_trgm.so' FROM pg_config WHERE name = 'PKGLIBDIR'"), self.cluster.base)
        self.replicate(f"CREATE FUNCTION show_limit() RETURNS float4 LANGUAGE c AS '{library}'")
        os.unlink(library)
        signal_all([node.postmaster() for node in self.cluster], signal.SIGHUP)
        self.assertIn("pg_trgm.so", self.wait_alert("libraries_differ", *self.cluster)[0]["text"])
        self.primary.sql("DROP FUNCTION show_limit")

    def test_2_other_collation(self):
        cluster, (differing, matching) = self.cluster, self.standbys
        self.replicate("CREATE TABLE names (name text PRIMARY KEY)")
        cluster.lose_host(differing)
        with mock.patch.dict(os.environ, LD_PRELOAD=str(cluster.base / "newer.so")):
            cluster.start_agents(differing)
        self.assertIn("9.99", self.wait_alert("libraries_differ", differing)[0]["text"])
        until("its vote counts", lambda: self.valid_votes() == 3)
        switchover = ["switchover", "--yes", "--to", differing.name]
        self.assertIn("--force", cluster.pgcm(self.primary, *switchover).expect(5).err)

        # Only the differing standby has the last commit.
        os.kill(self.primary.value(f"SELECT pid FROM pg_stat_replication WHERE application_name = '{matching.name}'"),
                signal.SIGSTOP)
        self.primary.sql("INSERT INTO names VALUES ('last')")
        cluster.lose_host(self.primary)
        self.assertIs(cluster.wait_primary(self.primary), matching)
        self.assertEqual(matching.value("TABLE names"), "last")

        cluster.start_agents(self.primary)
        until("a host may fail", lambda: cluster.status()["guarantee"]["tolerated_failures"])
        cluster.pgcm(matching, *switchover, "--force").expect(0)
        alert, = self.wait_alert("libraries_differ", differing)
        self.assertEqual(alert["severity"], "critical")
        self.assertIn("public.names_pkey", alert["text"])
        for statement in ("REINDEX INDEX names_pkey", "ALTER DATABASE postgres REFRESH COLLATION VERSION"):
            differing.sql(statement, 30)
        signal_all([node.postmaster() for node in cluster], signal.SIGHUP)
        self.wait_alert("libraries_differ", self.primary, matching)


if __name__ == "__main__":
    main()
