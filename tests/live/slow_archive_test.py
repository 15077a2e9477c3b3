#!/usr/bin/python3
"""A failover while restore_command is slow or hangs. A slow one and command_timeout take a fifth of 20 s and 60 s."""
import shutil
import signal

from archiving_cluster import ArchivingCluster, alter_system, switch_wal
from processes import signal_all
from scenario import Scenario, main
from site_cluster import SiteScenario
from waiting import until


class ArchiveScenario(SiteScenario):
    toml = {"timing.command_timeout": '"12s"'}

    def set_restore_command(self, command):
        self.command = command
        for node in self.standbys:
            with open(node.data / "postgresql.conf", "a") as file:
                file.write("restore_command = '{}'\n".format(command.replace("'", "''")))
            node.sql("SELECT pg_reload_conf()")
            until("the reload", lambda: node.value("SHOW restore_command") == command)

    def fail_over(self):
        self.lose_primary()
        return self.wait_for_commit()

    def wait_for_commit(self, seconds=120):
        """Returns the new primary, once the other standby has acknowledged a commit and both use the archive again."""
        def new_primary():
            return next((node for node in self.standbys if node.role() == "primary"), None)
        new = until("a new primary", new_primary, seconds)
        new.sql("CREATE TABLE committed ()", seconds)
        until("the other standby streams", lambda: self.cluster.streaming(new), seconds)
        for node in self.standbys:
            until("restore_command is as it was", lambda: node.value("SHOW restore_command") == self.command)
            self.assertNotIn("restore_command", (node.data / "postgresql.auto.conf").read_text())
        return new

    def archive_without_streaming(self, archive, count):
        """Returns the stopped WAL senders."""
        senders = [pid for pid, in self.primary.sql("SELECT pid FROM pg_stat_replication")]
        signal_all(senders, signal.SIGSTOP)
        for number in range(count):
            self.primary.sql(f"SET synchronous_commit = local; CREATE TABLE archived_{number} ()")
            segment = self.primary.value("SELECT pg_walfile_name(pg_switch_wal())", 30)
            shutil.copyfile(self.primary.data / "pg_wal" / segment, archive / segment)
        return senders


class Remote(ArchiveScenario):
    def test_restarted_standby_streams_again(self):
        """The archive works, but takes longer than wal_retrieve_retry_interval to report a missing file."""
        self.set_restore_command("sleep 0.3; exit 1")
        standby = self.standbys[0]
        standby.crash()
        self.cluster.healthy()
        self.assertNotIn("pg_basebackup", standby.log())


class RemoteAfterAPowerLoss(ArchiveScenario):
    def test_restarted_standbys_elect_a_primary(self):
        """Between such calls the servers never wait for WAL, which would show that they have replayed their own."""
        self.set_restore_command("sleep 0.3; exit 1")
        for node in self.cluster:
            self.cluster.lose_host(node)
        self.cluster.start_agents(*self.standbys)
        self.wait_for_commit(90)


class RemoteAfterAPowerLossWithoutStrict(RemoteAfterAPowerLoss):
    """The candidate holds its locks for seconds before its promotion, and its position must stay known."""
    durability = "relaxed"


class HangingAtTheStart(ArchiveScenario):
    def test_restarted_standby_acknowledges_commits_alone(self):
        self.set_restore_command("sleep 500")
        returning, lost = self.standbys
        returning.crash()
        until("it streams again", lambda: "started" in returning.log() and returning.role() == "standby")
        self.cluster.lose_host(lost)
        self.primary.sql("CREATE TABLE committed ()", 60)
        until("restore_command is as it was", lambda: returning.value("SHOW restore_command") == self.command)
        self.assertNotIn("restore_command", (returning.data / "postgresql.auto.conf").read_text())


class Failing(ArchiveScenario):
    def test_promotion_stops_asking_the_archive(self):
        self.wait_for_promises()
        self.set_restore_command("echo %f >>../archive-calls; sleep 4; exit 1")
        self.fail_over()
        for node in self.standbys:
            self.assertEqual(len((node.dir / "archive-calls").read_text().split()), 1)


class FailingWithoutStrict(ArchiveScenario):
    durability = "relaxed"

    def test_promotion_stops_asking_the_archive(self):
        self.set_restore_command("sleep 4; exit 1")
        self.assertIn("restore_command is restricted", self.fail_over().log())


class Delivering(ArchiveScenario):
    def test_wal_that_only_the_archive_has_is_replayed(self):
        """The archive is slow, but the agents have seen the primary write segments that no standby has."""
        archive = self.cluster.dir / "archive"
        archive.mkdir()
        self.set_restore_command(f"sleep 4; cp {archive}/%f %p")
        senders = self.archive_without_streaming(archive, 5)
        written = self.primary.value("SELECT pg_current_wal_lsn()")

        def has_seen_it(node):
            seen, = (each for each in node.get("/view")[1]["nodes"] if each["node"] == self.primary.name)
            return self.primary.value(f"SELECT '{seen['written']}'::pg_lsn >= '{written}'")
        until("the agents have probed the primary", lambda: all(map(has_seen_it, self.standbys)))
        postmasters = [node.postmaster() for node in self.standbys]
        self.cluster.kill_agents(self.primary)
        self.primary.freeze()
        signal_all(senders, signal.SIGKILL)

        new = self.fail_over()
        self.primary.thaw()
        self.assertEqual(new.value("SELECT count(*) FROM pg_class WHERE relname LIKE 'archived%'"), 5)
        self.assertIn(new.postmaster(), postmasters)


class DeliveringInTime(ArchiveScenario):
    def test_archive_is_used_although_no_agent_expects_wal_there(self):
        archive = self.cluster.dir / "it's an archive"
        archive.mkdir()
        self.set_restore_command(f'cp "{archive}/%f" %p')
        for node in self.standbys:
            node.agent.send_signal(signal.SIGSTOP)
        self.archive_without_streaming(archive, 2)
        self.primary.freeze_host()
        for node in self.standbys:
            node.agent.send_signal(signal.SIGCONT)

        new = self.wait_for_commit()
        self.assertEqual(new.value("SELECT count(*) FROM pg_class WHERE relname LIKE 'archived%'"), 2)


class LostArchive(ArchiveScenario):
    """No call ever returns, and no timeout ends during the test."""
    toml = {"timing.command_timeout": '"10m"'}

    def setUp(self):
        super().setUp()
        self.set_restore_command("sleep 1000")
        self.primary.sql("CREATE TABLE acknowledged ()")

    def wait_for_commit(self, seconds=60):
        new = super().wait_for_commit(seconds)
        self.assertTrue(new.value("SELECT to_regclass('acknowledged')"))


class LostWithSilentHost(LostArchive):
    def test_no_server_is_restarted(self):
        postmasters = [node.postmaster() for node in self.standbys]
        self.primary.freeze_host()
        self.wait_for_commit()
        self.assertEqual([node.postmaster() for node in self.standbys], postmasters)


class Hanging(LostArchive):
    """The streams end before an agent can act, so the standbys are already waiting for the archive."""

    def test_server_is_restarted_without_the_archive(self):
        self.fail_over()


class HangingWithKilledAgents(LostArchive):
    def test_next_agents_finish_and_resume_the_archive(self):
        self.lose_primary()
        for node in self.standbys:
            until("the restriction", lambda: "_by_pgcm" in (node.data / "postgresql.auto.conf").read_text())
        self.cluster.kill_agents(*self.standbys)
        self.cluster.start_agents(*self.standbys)
        self.wait_for_commit()


class LaggingStandby(Scenario):
    def make_cluster(self):
        return ArchivingCluster(3)

    def test_gets_wal_that_the_new_primary_has_removed_from_the_archive(self):
        primary, successor, lagging = self.cluster.ready()
        sender = primary.value(f"SELECT pid FROM pg_stat_replication WHERE application_name = '{lagging.name}'")
        alter_system(successor, max_slot_wal_keep_size="16MB")
        signal_all([sender], signal.SIGSTOP)
        segments = [switch_wal(primary) for _ in range(4)]
        self.cluster.wait_archived(*segments)

        def is_removed():
            successor.sql("CHECKPOINT", 30)
            return not (successor.data / "pg_wal" / segments[0]).exists()
        primary.sql("CHECKPOINT", 30)
        until("the successor has removed that WAL", is_removed)
        primary.freeze_host()

        until("the promotion", lambda: successor.role() == "primary")
        successor.sql("INSERT INTO filler VALUES (1)", 60)
        self.assertIn(f'restored log file "{segments[1]}"', lagging.server_log.read_text())
        self.assertNotIn("pg_basebackup", lagging.log())


if __name__ == "__main__":
    main(1500)
