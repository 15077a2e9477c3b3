#!/usr/bin/python3
"""What `pgcm dsn` and `pgcm config haproxy` print works as it is."""
import shutil
import subprocess
import threading

import psycopg2

from default_cluster import DefaultCluster
from pgbench import APP, APP_PASSWORD, create_application
from scenario import main
from waiting import PATIENCE, Session, until


def server_behind(dsn):
    try:
        with Session({"dsn": dsn, "password": APP_PASSWORD}) as session:
            return session.run("SELECT host(inet_server_addr())")[0][0]
    except (psycopg2.Error, TimeoutError):
        return None


class ClientConfiguration(DefaultCluster):
    size = 2

    def make_cluster(self):
        cluster = super().make_cluster()
        create_application(cluster.healthy())
        return cluster

    def pgcm(self, *words):
        return self.cluster.pgcm(self.cluster["p1"], *words, seconds=120).expect(0)

    def test_1_primary_stays_available_while_the_third_node_joins(self):
        statuses, done = [], threading.Event()

        def check():
            while not done.wait(0.02):
                statuses.append(self.primary.get("/primary")[0])
        checker = threading.Thread(target=check)
        checker.start()
        try:
            self.cluster.add_standbys(self.cluster.init(self.primary), 1)
            self.pgcm("status", "--wait")
        finally:
            done.set()
            checker.join(PATIENCE)
        self.assertGreater(len(statuses), 50)
        self.assertEqual(set(statuses), {200})

    def test_2_connection_strings_and_haproxy_follow_a_switchover(self):
        address = f"{self.cluster.subnet}.200"
        configuration = self.cluster.base / "haproxy.cfg"
        configuration.write_text(self.pgcm("config", "haproxy", "--bind", f"{address}:5000").out)
        haproxy = subprocess.Popen([shutil.which("haproxy", path="/usr/sbin:/usr/bin"), "-db", "-f", configuration])
        self.addCleanup(haproxy.wait, PATIENCE)
        self.addCleanup(haproxy.kill)

        def printed(*words):
            return [self.pgcm("dsn", "--user", APP, "--dbname", "postgres", "--format", form, *words).out.strip()
                    for form in ("libpq", "uri")]
        writers = [*printed(), f"host={address} port=5000 user={APP} dbname=postgres"]
        readers = [*printed("--readers"), f"host={address} port=5001 user={APP} dbname=postgres"]
        for _ in range(2):
            primary = self.cluster.healthy()
            standbys = {node.host for node in self.cluster if node is not primary}
            until("writers reach the primary", lambda: {server_behind(dsn) for dsn in 3 * writers} == {primary.host})
            until("readers reach a standby", lambda: {server_behind(dsn) for dsn in 3 * readers} <= standbys)
            self.pgcm("switchover", "--yes")


if __name__ == "__main__":
    main()
