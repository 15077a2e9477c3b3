#!/usr/bin/python3
"""Two nodes and a third vote, as `pgcm init` and `pgcm join` leave them: adaptive durability."""
import signal
import time

from etcd import Etcd as EtcdMembers
from processes import signal_all
from scenario import main
from two_nodes import LONGER_THAN_A_LEASE, STATE, WithEtcd, WithWitness
from waiting import until
from writer import Writer


class WithAnyThirdVoter:
    def test_1_fails_over_again_and_again(self):
        guarantee = self.cluster.status(self.primary)["guarantee"]
        self.assertEqual((guarantee["tolerated_failures"], guarantee["lossless"]), (1, True))
        for _ in range(3):
            self.primary.freeze_host()
            self.writer.wait_rows(20, self.standby)
            self.cluster.lose_host(self.primary)
            self.cluster.start_agents(self.primary)
            self.primary, self.standby = self.cluster.healthy(120), self.primary
            self.writer.wait_rows(5, self.primary)
        self.assert_recovers()

    def test_2_standby_that_is_out_of_sync_waits_for_the_primary(self):
        self.write_alone()
        self.assertEqual(self.alerts(self.primary)["out_of_sync"]["node"], self.standby.name)
        self.assertFalse(self.cluster.status(self.primary)["guarantee"]["lossless"])

        self.return_without_primary()
        loss = f"would lose the commits that {self.primary.name} has acknowledged alone since"
        self.assertIn(loss, self.alerts(self.standby)["out_of_sync"]["text"])
        self.assertIn(loss, " ".join(self.pgcm("promote", "--yes", on=self.standby).expect(5).err.split()))

        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)

    def test_3_third_voter_without_its_data_elects_nobody(self):
        self.write_alone()
        self.third_voter.lose_data()
        self.third_voter.start()
        self.return_without_primary()
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)

    def test_4_third_voter_is_restored_to_a_time_when_both_were_in_sync(self):
        self.third_voter.save()
        self.write_alone()
        self.third_voter.restore()
        until("the primary's agent replaces the record", lambda: self.third_voter.sync_record()[STATE] == "unverified")
        self.return_without_primary()
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)

    def test_5_both_nodes_do_without_the_third_voter(self):
        self.pgcm("status", "--wait").expect(0)
        self.third_voter.kill()
        time.sleep(LONGER_THAN_A_LEASE)
        self.writer.wait_rows(20, self.primary)

        for node in self.cluster:
            self.cluster.lose_host(node)
        self.cluster.start_agents()
        self.writer.wait_rows(20)
        self.third_voter.start()
        self.assert_recovers()

    def test_6_forced_promotion_commits_and_the_old_primary_follows(self):
        self.write_alone()
        self.return_without_primary()
        self.pgcm("promote", "--force", "--yes", on=self.standby).expect(0)
        self.writer.stop()
        self.assertNotEqual(self.writer.lost(self.standby), [])

        self.writer = self.enterContext(Writer(self.cluster, patience=10))
        self.writer.wait_rows(20, self.standby)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.standby)


class Etcd(WithAnyThirdVoter, WithEtcd):
    pass


class Witness(WithAnyThirdVoter, WithWitness):
    def test_7_witness_on_a_new_timeline_has_forgotten_the_record(self):
        """After a recovery or a failover of its own, which no agent has seen."""
        self.third_voter.save()
        self.write_alone()
        self.cluster.lose_host(self.primary)
        (self.third_voter.base / "backup" / "standby.signal").touch()
        self.third_voter.restore()
        self.third_voter.psql("SELECT pg_promote()")
        self.assertEqual(self.third_voter.sync_record()[STATE], "in_sync")

        self.return_without_primary()
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)


class PromotedByHand(WithWitness):
    def test_force_lets_it_commit_once_its_agent_has_taken_the_votes(self):
        self.write_alone()
        self.return_without_primary()
        self.writer.stop()
        self.standby.sql("SELECT pg_promote()", 30)
        until("the votes", lambda: self.cluster.status(self.standby)["majority"]["holder"] == self.standby.name)

        self.pgcm("promote", "--force", "--yes", on=self.standby).expect(0)
        self.writer = self.enterContext(Writer(self.cluster, patience=10))
        self.writer.wait_rows(20, self.standby)
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.standby)


class Administration(WithWitness):
    """The cluster begins as one of an earlier release."""
    durability = "auto"

    def make_cluster(self):
        cluster = super().make_cluster()
        primary = cluster.healthy()
        self.assertFalse(cluster.status(primary)["guarantee"]["lossless"])
        self.assertEqual(self.third_voter.sync_record(), [])
        cluster.pgcm(primary, "config", "set", "cluster.durability=adaptive", seconds=120).expect(0)
        return cluster

    def test_1_planned_work(self):
        for _ in range(2):
            self.pgcm("switchover", "--yes").expect(0)
        self.pgcm("restart", "--rolling", "--yes").expect(0)
        standby, = (node for node in self.cluster if node is not self.cluster.healthy())
        self.pgcm("maintenance", standby.name).expect(0)
        self.cluster.lose_host(standby)
        self.writer.wait_rows(20)
        self.cluster.start_agents(standby)
        self.pgcm("resume", standby.name).expect(0)
        self.pgcm("sync-standby").expect(5)
        self.assert_recovers()

    def test_2_standby_that_answers_but_confirms_nothing(self):
        receiver = self.standby.value("SELECT pid FROM pg_stat_wal_receiver")
        signal_all([receiver], signal.SIGSTOP)
        try:
            self.writer.wait_rows(20, self.primary)
            self.assertEqual(self.third_voter.sync_record()[STATE], "out_of_sync")
        finally:
            signal_all([receiver], signal.SIGCONT)
        self.assert_recovers()

    def test_3_becomes_strict_only_with_a_standby_that_is_in_sync(self):
        self.write_alone()
        self.assertIn("have caught up", self.pgcm("config", "set", "cluster.durability=strict").expect(5).err)
        self.writer.wait_rows(20, self.primary)

        self.cluster.start_agents(self.standby)
        self.cluster.healthy()
        self.pgcm("config", "set", "cluster.durability=strict").expect(0)
        self.cluster.lose_host(self.standby)
        until("commits wait", lambda: "commits_wait" in self.alerts(self.primary))

        self.cluster.start_agents(self.standby)
        self.cluster.healthy()
        self.pgcm("config", "set", "cluster.durability=adaptive").expect(0)
        self.assert_recovers()

    def test_4_third_node_comes_and_goes(self):
        self.cluster.add_standbys(self.cluster.init(self.primary), 1)
        self.cluster.healthy()
        self.assertEqual(self.primary.value("SHOW synchronous_standby_names").count("p"), 2)

        third = self.cluster["p3"]
        self.cluster.lose_host(third)
        self.cluster.forget(third)
        self.pgcm("remove", third.name, "--yes").expect(0)
        self.cluster.healthy()
        self.cluster.lose_host(self.primary)
        self.writer.wait_rows(20, self.standby)
        self.cluster.start_agents(self.primary)
        self.assert_recovers()

    def test_5_from_the_witness_to_etcd(self):
        etcd = EtcdMembers.on_loopback(self.cluster.subnet)
        self.addClassCleanup(etcd.remove)
        self.pgcm("config", "set", f"lease.etcd={etcd.urls}").expect(0)
        self.pgcm("witness", "remove", "w", "--yes").expect(0)
        self.cluster.healthy()
        self.assertEqual(etcd.sync_record()[STATE], "in_sync")

        self.cluster.lose_host(self.primary)
        self.writer.wait_rows(20, self.standby)
        self.cluster.start_agents(self.primary)
        self.assert_recovers()


if __name__ == "__main__":
    main()
