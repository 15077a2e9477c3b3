#!/usr/bin/python3
"""A restore gives the data that was asked for or says that it does not, with each current pgBackRest. Root."""
import os
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

from archiving_cluster import alter_system, append
from backup_test import SECRET, BackedUp
from backup_tools import S3, first_in_path, pgbackrest_of
from one_node_backups import OneNode
from processes import run
from scenario import main
from waiting import until


class DamagedArchive(OneNode):
    def test_stopping_short_needs_a_flag(self):
        self.set_up_backups()
        _, middle, last = self.archive_notes("a", "b", "c")
        target = self.write("d")
        self.archive_notes("e")
        whole = middle.read_bytes()
        middle.write_bytes(whole[:100])
        self.assertIn(middle.name[:24], self.pgcm(self.primary, "backup", "drill").expect(1).err)
        self.cluster.lose_host(self.primary)

        new = self.spare_host()
        self.assertRegex(self.init_from_backup(new).expect(1).err, f"{middle.name[:24]}.*last commit at 2")
        self.init_from_backup(new, "--to", target).expect(1)
        middle.write_bytes(whole)
        last.unlink()
        for words in ([], ["--to", target]):
            self.assertIn(f"lacks {last.name[:24]}", self.init_from_backup(new, *words).expect(5).err)
        self.assertEqual(list(self.repository.glob("archive/**/*.history")), [])

        drill = new.cluster.pgcm(new, "backup", "drill", "--dir", new.cluster.dir, *self.repository_flags(), "--keep",
                                 "--to", target, "--partial", seconds=300)
        self.assertEqual(self.ask_drill(drill, "SELECT note FROM notes ORDER BY id"), ["a", "b"])
        new.cluster.pgcm(new, "backup", "drill", "--dir", new.cluster.dir, "--remove").expect(0)
        self.assertIn("PARTIAL", self.init_from_backup(new, "--partial").expect(0).err)
        self.assertEqual(self.notes_on(new), ["a", "b"])

    def test_the_last_segment(self):
        self.options.write_text(self.options.read_text().replace("lz4", "none"))
        self.set_up_backups("--every", "off")
        self.back_up().expect(0)
        self.pgcm(self.primary, "settings", "--yes", "archive_timeout=1h").expect(0)
        last, = self.archive_notes("in the last segment")
        whole = last.read_bytes()
        last.write_bytes(whole.replace(b"in the last", b"in the lost"))
        self.assertIn("is damaged", self.pgcm(self.primary, "backup", "drill").expect(1).err)
        last.unlink()
        self.assertIn(f"lacks {last.name[:24]}", self.pgcm(self.primary, "backup", "drill").expect(5).err)
        last.write_bytes(whole)

        # As on a busy server, the archive ends within a record.
        self.primary.sql("SELECT pg_logical_emit_message(true, '', repeat('x', 40000000))", 60)
        until("two more segments", lambda: len([f for f in last.parent.glob("*-*[!p]") if f.name > last.name]) == 2)
        self.assertNotIn("PARTIAL", self.pgcm(self.primary, "backup", "drill").expect(0).out)


class Targets(OneNode):
    def in_shop(self, sql):
        return self.primary.psql(f"\\c shop\n{sql}").out.split()

    def test_before_a_dropped_database(self):
        self.primary.sql("CREATE DATABASE shop", 30)
        self.set_up_backups()
        self.in_shop("CREATE TABLE orders AS SELECT 7")
        target = self.primary.value("SELECT clock_timestamp()::text")
        self.switch()
        self.primary.sql("DROP DATABASE shop", 30)
        self.archive_notes("later")
        output = self.restore("--to", target)
        self.assertEqual(self.in_shop("TABLE orders"), ["7"])
        self.assertIn("last commit at", output.out)

    def test_the_settings_of_a_site(self):
        self.set_up_backups()
        alter_system(self.primary, log_error_verbosity="verbose", log_timezone="Asia/Kolkata")
        target = self.write("kept")
        self.write("discarded")

        def local(zone):
            return self.primary.value(f"SELECT (timestamptz '{target}' AT TIME ZONE '{zone}')::text")
        dry_run = "restore", "--dry-run", "--to"
        for text in (local("Etc/GMT+5") + " EST", local("Europe/Berlin") + " Europe/Berlin"):
            self.assertIn(f"AFTER {local('UTC')}", self.pgcm(self.primary, *dry_run, text).expect(0).err)
        self.assert_refused(2, "ambiguous", *dry_run, local("UTC") + " CST")

        append(self.primary.data / "postgresql.conf", "recovery_target = 'immediate'\n")
        self.pgcm(self.primary, "restore", "--yes", "--to", local("Asia/Kolkata") + " IST").expect(0)
        self.assertEqual(self.notes_on(self.primary), ["kept"])

    def test_an_undo_keeps_unlogged_tables(self):
        self.primary.sql(f"CREATE TABLESPACE fast LOCATION '{self.directory('fast')}'")
        self.primary.sql("CREATE DATABASE shop", 30)
        self.set_up_backups()
        target = self.write("first")
        fill = "INSERT INTO cache (place) SELECT point(n, n) FROM generate_series(1, 5000) n;"
        self.in_shop("CREATE UNLOGGED TABLE cache (id serial PRIMARY KEY, place point) TABLESPACE fast;"
                     f'CREATE INDEX "By Place" ON cache USING gist (place); {fill}')
        self.restore("--to", target)
        self.restore("--undo")
        self.assertEqual(self.in_shop(f"{fill} SET enable_seqscan = off; SELECT count(*), max(id) FROM cache "
                                      "WHERE place <@ box '0,0,9999,9999'"), ["10000|10000"])
        self.assertEqual(list(self.cluster.dir.glob("**/*pgcm-unlogged*")), [])


class Limits(OneNode):
    def set_limit(self, value):
        self.pgcm(self.primary, "settings", "--yes", "--restart", f"max_prepared_transactions={value}").expect(0)
        self.cluster.healthy()
        self.assertEqual(self.primary.value("SHOW max_prepared_transactions"), str(value))

    def test_only_the_wal_has_prepared_transactions(self):
        self.write("first")
        self.set_up_backups()
        self.set_limit(5)
        self.primary.psql("BEGIN; INSERT INTO notes (note) VALUES ('prepared'); PREPARE TRANSACTION 'x';").expect(0)
        target = self.write("second")
        self.primary.sql("COMMIT PREPARED 'x'")
        self.set_limit(0)
        self.archive_notes("discarded")
        self.pgcm(self.primary, "backup", "drill").expect(0)

        def assert_can_commit(node, output):
            self.assertIn("pg_prepared_xacts has 1", output.expect(0).out + output.err)
            node.sql("COMMIT PREPARED 'x'")
            self.assertEqual(self.notes_on(node), ["first", "prepared", "second"])
        assert_can_commit(self.primary, self.restore("--to", target))
        self.switch()
        self.cluster.lose_host(self.primary)
        spare = self.spare_host()
        assert_can_commit(spare, self.init_from_backup(spare, "--to", target))


class Triggers(OneNode):
    def test_a_copy_fires_none_of_the_site(self):
        fired = self.cluster.dir / "fired"
        self.write("first")
        self.primary.sql(f"""
            CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                IF current_setting('listen_addresses') = '' THEN COPY (SELECT 1) TO '{fired}'; END IF;
            END $$;
            CREATE EVENT TRIGGER usual ON ddl_command_start EXECUTE FUNCTION audit();
            CREATE EVENT TRIGGER always ON ddl_command_start WHEN TAG IN ('CREATE EXTENSION') EXECUTE FUNCTION audit();
            ALTER EVENT TRIGGER always ENABLE ALWAYS""")
        self.set_up_backups()
        target = self.write("second")
        self.archive_notes("discarded")

        self.pgcm(self.primary, "backup", "drill").expect(0)
        self.restore("--to", target)
        self.assertFalse(fired.exists())
        self.assertEqual(self.primary.sql("SELECT evtenabled FROM pg_event_trigger ORDER BY 1"), [("A",), ("O",)])
        self.assertEqual(self.primary.value("SHOW session_replication_role"), "origin")


class Subscriptions(OneNode):
    def test_none_runs_on_with_a_gap(self):
        def is_enabled():
            return self.primary.value("SELECT subenabled FROM pg_subscription")

        self.write("first")
        self.primary.sql(f"CREATE SUBSCRIPTION feed CONNECTION 'host={self.cluster.dir}' PUBLICATION rows "
                         "WITH (connect = false); ALTER SUBSCRIPTION feed ENABLE")
        self.set_up_backups()
        target = self.write("second")
        self.archive_notes("discarded")
        self.assertIn("disabled the subscriptions feed", self.restore("--to", target).out)
        self.assertFalse(is_enabled())
        self.restore("--undo")
        self.assertTrue(is_enabled(), "it has received nothing in between")

        self.restore("--finish")
        self.restore("--to", target)
        self.primary.sql("ALTER SUBSCRIPTION feed ENABLE")
        self.restore("--undo")
        self.assertFalse(is_enabled())


class Failovers(BackedUp):
    def test_pg_rewind_reads_the_archive(self):
        self.set_up_backups()
        old = self.primary
        command = old.value("SHOW restore_command")
        alter_system(old, restore_command=command.partition('"$(')[0] + '"$(pwd -P' + command.partition("pwd -P")[2])
        self.pgcm(old, "backup", "now").expect(0)
        until("the command of 0.2.0 is replaced", lambda: old.value("SHOW restore_command") == command)

        common = old.value("SELECT pg_walfile_name(checkpoint_lsn) FROM pg_control_checkpoint()")
        self.write("first")
        self.assert_notes(["first"])
        self.cluster.kill_agents(old)
        for pid, in old.sql("SELECT pid FROM pg_stat_replication"):
            os.kill(pid, signal.SIGSTOP)
        old.sql("CHECKPOINT", 30)
        old.crash()
        (old.data / "pg_wal" / common).unlink()
        self.cluster.wait_primary(old)
        self.write("second")
        self.bring_back(old)
        self.assert_notes(["first", "second"])
        self.assertIn("pg_rewind", old.log())
        self.assertNotIn("pg_basebackup", old.log())

    def test_the_last_commits_are_only_in_a_partial_segment(self):
        self.need_backups()
        self.write("before the failover")
        expected = self.notes_on(self.primary)
        self.fail_over()
        new, repository = self.cluster.primary(), self.directory("repository")
        timeline = new.timeline()
        until("the partial segment", lambda: list(repository.glob(f"**/{timeline - 1:08X}*.partial-*[!p]")))
        self.assertEqual(list(repository.glob(f"**/{timeline:08X}*-*")), [])

        drill = "backup", "drill", "--dir", self.directory("spare")
        kept = self.pgcm(new, *drill, *self.repository_flags(), "--keep")
        self.assertEqual(self.ask_drill(kept, "SELECT note FROM notes ORDER BY id"), expected)
        self.pgcm(new, *drill, "--remove").expect(0)
        self.bring_back(self.primary)


class Debian12(OneNode):
    """That release's pgBackRest, with an encrypted repository in S3."""
    release = None

    def setUp(self):
        if self.release:
            self.enterContext(first_in_path(pgbackrest_of(self.release)))
        super().setUp()
        self.s3 = S3(self.directory("s3"))
        self.addCleanup(self.s3.stop)
        self.configure(f"repo1-cipher-type=aes-256-cbc\nrepo1-cipher-pass={SECRET}\narchive-push-queue-max=1GB\n"
                       "no-such-option=y\n")
        self.options.write_text(self.options.read_text().replace(f"repo1-path={self.repository}\n", self.s3.options))
        self.repository = self.s3.files

    def lose_s3_at(self, segment, node):
        """Runs `init --restore`, and stops the S3 server just before recovery asks for that segment."""
        folder = self.directory("gate")
        (folder / "pgbackrest").write_text(f"""#!/bin/sh
case "$*" in *{segment}*) touch {folder}/asked; until [ -e {folder}/down ]; do sleep 0.1; done ;; esac
[ ! -e {folder}/down ] || export PGBACKREST_IO_TIMEOUT=1
exec {shutil.which("pgbackrest")} "$@"
""")
        run("chmod", "755", folder / "pgbackrest").expect(0)
        with first_in_path(folder), ThreadPoolExecutor() as pool:
            command = pool.submit(self.init_from_backup, node)
            until("recovery comes to it", lambda: command.done() or (folder / "asked").exists(), 120)
            self.s3.stop()
            (folder / "down").touch()
        self.s3.start()
        return command.result()

    def test_restores(self):
        self.assertIn("no-such-option", self.set_up_backups().err)
        early = self.write("early")
        self.write("between")
        self.back_up().expect(0)
        self.await_window()
        late = self.write("late")
        self.write("discarded")
        for target, notes in ((early, ["early"]), (late, ["early", "between", "late"])):
            self.restore("--to", target)
            self.assertEqual(self.notes_on(self.primary), notes)

        self.assertIn("retention-full=2", self.restore("--finish").err)
        for _ in range(2):
            self.back_up("--full").expect(0)
        self.assertEqual(list(self.repository.glob("**/00000002.history")), [])
        self.primary.sql("SELECT pg_create_restore_point('here')")
        self.write("after the point")
        self.restore("--to-point", "here")
        self.back_up().expect(0)
        _, second = self.archive_notes("a", "b")
        self.assertTrue(second.read_bytes().startswith(b"Salted"))

        new = self.spare_host()
        self.assertIn("in use by a live cluster", self.init_from_backup(new).expect(5).err)
        self.cluster.lose_host(self.primary)
        self.assertIn("recovery ended before the end", self.lose_s3_at(second.name[:24], new).expect(1).err)
        self.init_from_backup(new).expect(0)
        self.assertEqual(self.notes_on(new), ["early", "between", "late", "a", "b"])


class Debian13(Debian12):
    release = "trixie"


class DebianUnstable(Debian12):
    release = "sid"


if __name__ == "__main__":
    main()
