#!/usr/bin/python3
"""The first month of a cluster that one playbook has made, with clients on each route and no step by hand. Root."""
import contextlib
import time

from ansible_hosts import AnsibleHosts
from ansible_test import APPLY, CHECK
from debian import NETWORK
from driver_clients import DriverClients
from newcomer_test import Hosts
from pgbench import APP, Pgbench, create_application
from routed_hosts import VIRTUAL_IP
from scenario import main
from waiting import until

VARIABLES = f"""
pgcm_allow_restart: true
pgcm_settings:
  shared_preload_libraries: pg_stat_statements
  pg_stat_statements.track: all
pgcm_hba:
  - host postgres {APP} {NETWORK}.0/24 scram-sha-256
  - host all all 0.0.0.0/0 reject
pgcm_virtual_ip: {VIRTUAL_IP}
pgcm_pooler_roles: [{APP}]
pgcm_backup:
  repository: /srv/backup
  options: |
    [global]
    repo1-cipher-type=aes-256-cbc
    repo1-cipher-pass=words-of-the-site
"""


class Members:
    """What the clients' helpers need of a cluster, without the hosts that are no nodes."""

    def __init__(self, hosts, nodes):
        self.base, self.network, self.nodes = hosts.base, hosts.network, nodes

    def primary(self):
        return until("a primary", lambda: next((node for node in self.nodes if node.role() == "primary"), None))

    wait_primary = primary


class FirstMonth(Hosts):
    def make_cluster(self):
        return AnsibleHosts(nodes=6)

    def pgcm(self, words, node=None):
        return self.sh(node or self.members.nodes[0], f"sudo pgcm {words}", seconds=300)

    def apply(self):
        play = self.cluster.play(APPLY).expect(0)
        self.assertNotRegex(play.out, r"words-of-the-site|SCRAM-SHA-256\$|password=[0-9a-f]")
        return play

    def assert_served(self):
        self.clients.wait_commits(self.clients.dsns, since=time.monotonic())
        self.assertEqual(self.clients.lost(self.members.primary()), set())

    @contextlib.contextmanager
    def planned_work(self):
        dsn = self.clients.dsns["psycopg2/pgbouncer/sending"]
        with Pgbench(self.members, dsn, 5, 20, ["ip", "netns", "exec", f"{self.cluster.network}-outside"]) as load:
            yield
            self.assert_served()
            load.wait_rows()
        load.assert_unharmed(self)

    def deploy(self):
        """Two nodes, a proxy, and a witness that monitors too."""
        self.cluster.remove_from_inventory(self.p3)
        self.cluster.add_to_groups(self.proxy, "pgcm_haproxy", "pgcm_pgbouncer")
        self.cluster.add_to_groups(self.monitor, "pgcm_monitor", "pgcm_witness")
        self.cluster.set_variables(VARIABLES)
        self.sh(self.p1, "install -d -o postgres /srv/backup")
        self.apply()

        status = self.pgcm("status --json").json
        self.assertEqual(([witness["node"] for witness in status["witnesses"]], status["guarantee"]["lossless"]),
                         ([self.monitor.name], True))
        self.assertEqual([self.sql(node, "SHOW pg_stat_statements.track") for node in self.members.nodes], 2 * ["all"])
        self.assertEqual(len(self.pgcm("backup list --json").json["backups"]), 1)
        self.assertEqual(self.apply().changed(), [])
        self.assertEqual(self.cluster.play(CHECK).expect(0).changed(), [])

        self.sql(self.cluster[status["primary"]], "CREATE ROLE root SUPERUSER LOGIN")
        create_application(self.members.primary())
        self.assertEqual(self.apply().changed(), [self.proxy.name])

    def add(self, node):
        self.cluster.add_to_inventory(node)
        self.apply()
        self.members.nodes.append(node)
        self.assertEqual([each["nofailover"] for each in self.pgcm("status --json").json["nodes"]], 3 * [False])

    def lose(self, node):
        node.machine.power_off()
        self.members.nodes.remove(node)
        self.assert_served()

    def wait_for_metric(self, pattern):
        until(pattern, lambda: self.monitor.shell(f"curl -s 127.0.0.1:9889/metrics | grep '^{pattern}$'").code == 0)

    def test_hosts_come_and_go(self):
        self.p1, self.p2, self.p3, self.p4, self.proxy, self.monitor = self.cluster
        self.members = Members(self.cluster, [self.p1, self.p2])
        self.deploy()

        routes = {"haproxy": f"--via {self.proxy.address}:5000", "pgbouncer": "--pooler",
                  "ip": f"--via {VIRTUAL_IP}:5432"}
        dsns = {f"psycopg2/{route}/sending": self.pgcm(f"dsn --user {APP} --dbname postgres {flags}").out.strip()
                for route, flags in routes.items()}
        with DriverClients(self.members, dsns) as self.clients:
            with self.planned_work():
                self.add(self.p3)
                self.pgcm("switchover --to p3 --yes", self.p1)
            self.pgcm("status --wait")

            self.lose(self.p1)
            with self.planned_work():
                self.cluster.remove_from_inventory(self.p1)
                self.cluster.set_variables(VARIABLES + "pgcm_removed_nodes: [p1]\n")
                self.add(self.p4)
                self.assertIn("nobody accepts the previous ones", self.pgcm("rotate --yes").out)
                self.pgcm("alter p4 priority=200")
            self.assertNotIn("server p1 ", self.proxy.machine.read("/etc/haproxy/haproxy.cfg"))
            self.wait_for_metric('pgcm_verdict.*"healthy".* 1')
            self.assertEqual(self.apply().changed(), [])

            self.lose(self.p3)
            self.wait_for_metric("pgcm_primaries_in_view.* 1")

        changes = self.pgcm("history --json", self.p4).json["changes"]
        for words, host, user in (("init", "p1", "dba"), ("join", "p3", "dba"), ("switchover", "p1", "root"),
                                  ("remove", "p3", "dba"), ("rotate", "p2", "root")):
            self.assertIn((host, user, "done"), [(change["host"], change["user"], change["result"])
                                                 for change in changes
                                                 if change["command"].startswith(f"pgcm {words}")])


if __name__ == "__main__":
    main(1700)
