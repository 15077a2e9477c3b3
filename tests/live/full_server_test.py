#!/usr/bin/python3
"""Clients take every connection, and pgcm still does what the next commit needs."""
import contextlib
import threading

import psycopg2
from psycopg2.extras import PhysicalReplicationConnection

from local_cluster import LocalCluster
from scenario import Scenario, main
from two_nodes import WithWitness
from waiting import until
from writer import Writer


@contextlib.contextmanager
def crowd(node, **options):
    """Takes each connection that becomes free. It is an ordinary role's, unless the options say otherwise."""
    login = {**node.superuser, **(options or {"host": node.host, "user": "shop"})}
    sessions, is_full, ending = [], threading.Event(), threading.Event()

    def log_in():
        while not ending.is_set():
            try:
                sessions.append(psycopg2.connect(**login, connect_timeout=5))
            except psycopg2.OperationalError as error:
                if any(words in str(error) for words in ("slots are reserved", "too many", "max_wal_senders")):
                    is_full.set()
                ending.wait(0.05)

    thread = threading.Thread(target=log_in, daemon=True)
    thread.start()
    try:
        until(f"{node.name} is full", is_full.is_set)
        yield
    finally:
        ending.set()
        thread.join()
        for session in sessions:
            session.close()


def admit_shop(cluster):
    cluster.healthy().sql("CREATE ROLE shop LOGIN")
    for node in cluster:
        rules = node.data / "pg_hba.conf"
        rules.write_text("host all shop 127.0.0.0/8 trust\n" + rules.read_text())
        node.sql("SELECT pg_reload_conf()")
    return cluster


class Adaptive(WithWitness):
    def make_cluster(self):
        return admit_shop(super().make_cluster())

    def test_1_standby_is_lost_and_returns(self):
        with crowd(self.primary):
            self.write_alone()
            self.cluster.start_agents(self.standby)
            until("it is in sync again", lambda: "in_sync" in self.third_voter.sync_record())
        self.assertIs(self.assert_recovers(), self.primary)

    def test_2_no_wal_sender_is_left_either(self):
        with crowd(self.primary), crowd(self.primary, connection_factory=PhysicalReplicationConnection):
            self.standby.freeze_host()
            self.writer.wait_rows(20, self.primary)
        self.standby.thaw_host()
        self.assertIs(self.assert_recovers(), self.primary)

    def test_3_full_standby_takes_over(self):
        with crowd(self.standby):
            self.assert_fails_over()
        self.assertIs(self.assert_recovers(), self.standby)

    def test_4_operator_ends_strict_mode(self):
        self.pgcm("config", "set", "cluster.durability=strict").expect(0)
        postmaster = self.cluster.healthy().postmaster()
        with crowd(self.primary):
            self.cluster.lose_host(self.standby)
            self.pgcm("config", "set", "sync.strict=false", on=self.primary).expect(0)
            self.writer.wait_rows(20, self.primary)
        self.cluster.start_agents(self.standby)
        self.assertEqual(self.assert_recovers().postmaster(), postmaster)


class Strict(Scenario):
    def make_cluster(self):
        return admit_shop(LocalCluster().set_up())

    def test_all_servers_are_full(self):
        cluster = self.cluster
        old = cluster.healthy()
        writer = self.enterContext(Writer(cluster, patience=10))
        with contextlib.ExitStack() as crowds:
            for node in cluster:
                crowds.enter_context(crowd(node))
            cluster.pgcm(old, "config", "set", "timing.sick_after=40s", seconds=120).expect(0)
            writer.wait_rows(20, old)
            cluster.lose_host(old)
            writer.wait_rows(20, cluster.wait_primary(old))

        cluster.start_agents(old)
        primary = cluster.healthy(120)
        writer.stop()
        self.assertEqual(writer.lost(primary), [])
        for node in cluster:
            until(lambda: f"{node.get('/status')[1]['alerts']}", lambda: node.get("/status")[1]["verdict"] == "healthy")


if __name__ == "__main__":
    main()
