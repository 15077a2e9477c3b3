#!/usr/bin/python3
"""A failover while restore_command is slow. command_timeout and the delays are a fifth of 60 s and 20 s."""
import shutil
import signal

from processes import signal_all
from scenario import main
from site_cluster import SiteScenario
from waiting import until


class ArchiveScenario(SiteScenario):
    toml = {"timing.command_timeout": '"12s"'}

    def set_restore_command(self, command):
        self.command = command
        for node in self.standbys:
            with open(node.data / "postgresql.conf", "a") as file:
                file.write(f"restore_command = '{command}'\n")
            node.sql("SELECT pg_reload_conf()")
            until("the reload", lambda: node.value("SHOW restore_command") == command)

    def fail_over(self):
        self.lose_primary()
        new = self.cluster.wait_primary(self.primary, seconds=120)
        until("restore_command is as it was", lambda: new.value("SHOW restore_command") == self.command)
        self.assertNotIn("restore_command", (new.data / "postgresql.auto.conf").read_text())
        return new


class Remote(ArchiveScenario):
    def test_restarted_standby_streams_again(self):
        """The archive works, but takes longer than wal_retrieve_retry_interval to report a missing file."""
        self.set_restore_command("sleep 0.3; exit 1")
        standby = self.standbys[0]
        standby.crash()
        self.cluster.healthy()
        self.assertNotIn("pg_basebackup", standby.log())


class Failing(ArchiveScenario):
    def test_promotion_stops_asking_the_archive(self):
        self.set_restore_command("sleep 4; exit 1")
        postmasters = [node.postmaster() for node in self.standbys]
        new = self.fail_over()
        self.assertIn(new.postmaster(), postmasters)
        self.assertIn("restore_command is suspended", new.log())


class FailingWithoutStrict(Failing):
    durability = "relaxed"


class Delivering(ArchiveScenario):
    def test_wal_that_only_the_archive_has_is_replayed(self):
        archive = self.cluster.dir / "archive"
        archive.mkdir()
        self.set_restore_command(f"sleep 4; cp {archive}/%f %p")
        senders = [pid for pid, in self.primary.sql("SELECT pid FROM pg_stat_replication")]
        signal_all(senders, signal.SIGSTOP)
        for number in range(5):
            self.primary.sql(f"SET synchronous_commit = local; CREATE TABLE archived_{number} ()")
            segment = self.primary.value("SELECT pg_walfile_name(pg_switch_wal())", 30)
            shutil.copyfile(self.primary.data / "pg_wal" / segment, archive / segment)
        postmasters = [node.postmaster() for node in self.standbys]
        self.cluster.kill_agents(self.primary)
        self.primary.freeze()
        signal_all(senders, signal.SIGKILL)

        new = self.fail_over()
        self.primary.thaw()
        self.assertEqual(new.value("SELECT count(*) FROM pg_class WHERE relname LIKE 'archived%'"), 5)
        self.assertIn(new.postmaster(), postmasters)


class Hanging(ArchiveScenario):
    def test_server_is_restarted_without_the_archive(self):
        self.set_restore_command("sleep 1000")
        self.primary.sql("CREATE TABLE acknowledged ()")
        self.assertTrue(self.fail_over().value("SELECT to_regclass('acknowledged')"))


if __name__ == "__main__":
    main()
