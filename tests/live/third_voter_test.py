#!/usr/bin/python3
"""The third voter of two nodes answers, but cannot be relied on."""
import contextlib

from etcd import Etcd as EtcdMembers
from scenario import main
from two_nodes import STATE, WithEtcd, WithWitness
from waiting import until


class Unusable(WithWitness):
    def assert_promises_nothing(self, cause, *critical):
        def says_so():
            status = self.cluster.status(self.primary)
            stopping = {loss["lost"] for loss in status["guarantee"]["losses"] if not loss["primary"]}
            return (status["verdict"] == "degraded" and stopping == {node.name for node in critical}
                    and any(cause in alert["text"] for alert in status["alerts"]))
        until(lambda: f"status says so: {self.pgcm('status').out}", says_so)
        self.assertEqual(self.primary.get("/status")[1]["verdict"], "degraded")
        self.pgcm("switchover", "--yes").expect(5)
        self.writer.wait_rows(5, self.primary)

    @contextlib.contextmanager
    def changed(self, statement, undo):
        self.third_voter.psql(statement)
        yield
        self.third_voter.psql(undo)
        self.wait_until_promised()

    def test_witness_has_become_a_standby(self):
        self.third_voter.kill()
        (self.third_voter.data / "standby.signal").touch()
        self.third_voter.start()
        self.assert_promises_nothing("recovery is in progress", self.primary, self.standby)
        self.third_voter.psql("SELECT pg_promote()")
        self.wait_until_promised()

    def test_record_can_be_read_but_not_written(self):
        with self.changed("REVOKE ALL ON FUNCTION lo_put FROM PUBLIC", "GRANT ALL ON FUNCTION lo_put TO PUBLIC"):
            self.assert_promises_nothing("lo_put", self.primary, self.standby)

    def test_role_may_no_longer_log_in(self):
        with self.changed("ALTER ROLE pgcm NOLOGIN", "ALTER ROLE pgcm LOGIN"):
            until("the agent says so", lambda: self.standby.get("/status")[1]["guarantee"]["tolerated_failures"] == 0)

    def test_full_witness_still_gives_its_vote(self):
        until("the standby has a session in reserve", lambda: self.third_voter.psql(
            f"SELECT 1 FROM pg_stat_activity WHERE application_name = 'pgcm/{self.standby.name}'"
            " AND query = 'SELECT'").strip() == "1")
        with self.changed("ALTER DATABASE pgcm CONNECTION LIMIT 1", "ALTER DATABASE pgcm CONNECTION LIMIT -1"):
            self.assert_fails_over()
        self.assert_recovers()

    def test_pg_hba_rejects_new_logins(self):
        rules = self.third_voter.data / "pg_hba.conf"
        before = rules.read_text()
        rules.write_text("host all all all reject\n" + before)
        with self.changed("SELECT pg_reload_conf()", "SELECT pg_reload_conf()"):
            until("the agent says so", lambda: ("agent_cannot_connect", self.standby.name) in {
                (alert["code"], alert["node"]) for alert in self.primary.get("/status")[1]["alerts"]})
            self.assertEqual(self.primary.get("/status")[1]["guarantee"]["tolerated_failures"], 0)
            rules.write_text(before)


class SetBack:
    def fence_primary_that_is_alone(self):
        self.third_voter.save()
        self.write_alone()
        self.third_voter.kill()
        until("the primary is fenced", lambda: self.primary.role() == "standby")

    def test_1_fenced_primary_voids_the_old_record(self):
        self.fence_primary_that_is_alone()
        self.third_voter.restore()
        until("the record is replaced", lambda: self.third_voter.sync_record()[STATE] == "unverified")
        self.return_without_primary()
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)

    def test_2_forced_promotion_commits_without_a_record(self):
        self.fence_primary_that_is_alone()
        self.third_voter.lose_data()
        self.third_voter.start()
        until("the election is blocked", lambda: "election_blocked" in self.alerts(self.primary))
        self.pgcm("promote", "--force", "--yes", on=self.primary).expect(0)
        self.writer.wait_rows(20, self.primary)

        self.return_without_primary()
        self.cluster.start_agents(self.primary)
        self.assertIs(self.assert_recovers(), self.primary)


class WitnessSetBack(SetBack, WithWitness):
    pass


class EtcdSetBack(SetBack, WithEtcd):
    pass


class Migration(WithWitness):
    def test_dead_witness_beside_etcd_blocks_nothing(self):
        etcd = EtcdMembers.on_loopback(self.cluster.subnet)
        self.addClassCleanup(etcd.remove)
        self.pgcm("config", "set", f"lease.etcd={etcd.urls}").expect(0)
        self.wait_until_promised()

        self.third_voter.kill()
        self.assert_fails_over()
        self.third_voter.start()
        self.assert_recovers()


if __name__ == "__main__":
    main()
