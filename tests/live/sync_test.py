#!/usr/bin/python3
"""synchronous_standby_names follows the standbys, and a writing client never hangs for long."""
import re
from contextlib import closing

import psycopg2.extras

from cluster import PGCM
from processes import run
from scenario import Scenario, main
from waiting import until
from writer import Writer


class Sync(Scenario):
    def names(self, node):
        return node.value("SHOW synchronous_standby_names")

    def test_standbys_switched_off(self):
        primary = self.cluster.settle()
        standbys = [node for node in self.cluster if node is not primary]
        self.assertEqual(self.names(primary), "*")
        with Writer(self.cluster) as writer:
            writer.wait_rows(10)
            self.cluster.end_agents(*standbys)
            for node in standbys:
                self.cluster.stop_server(node)
            writer.wait_rows(20)
            self.assertEqual(self.names(primary), "")
            status = self.cluster.pgcm(primary, "status", "--json").expect(3).json
            self.assertIn("no_standby", [alert["code"] for alert in status["alerts"]])
            self.cluster.start_agents(*standbys)
            self.assertIs(self.cluster.healthy(), primary)
            until("synchronous commits again", lambda: self.names(primary) == "*")
            writer.wait_rows(10)
        self.assertEqual({row[3] for row in writer.rows}, {primary.name})
        for node in self.cluster:
            self.assertEqual(until_caught_up(writer, node), [])

    def test_one_standby_is_enough(self):
        primary = self.cluster.settle()
        gone = next(node for node in self.cluster if node is not primary)
        said = len(primary.log())
        with Writer(self.cluster) as writer:
            writer.wait_rows(10)
            self.cluster.end_agents(gone)
            self.cluster.stop_server(gone)
            writer.wait_rows(50)
            self.assertEqual(self.names(primary), "*")
            self.cluster.start_agents(gone)
            self.cluster.healthy()
        self.assertNotIn("set synchronous_standby_names", primary.log()[said:])

    def name_of_comparison(self, primary, standby):
        """Of the session in which a returning standby's agent reads the primary's WAL."""
        primary.sql("ALTER SYSTEM SET log_replication_commands = on")
        primary.sql("SELECT pg_reload_conf()")
        self.cluster.end_agents(standby)
        self.cluster.stop_server(standby)
        self.cluster.start_agents(standby)
        self.cluster.healthy()
        return re.search(r"(\S+) LOG:  received replication command: START_REPLICATION PHYSICAL",
                         primary.server_log.read_text())[1]

    def test_a_comparison_of_wal_is_no_standby(self):
        """It lasts milliseconds, so a session like it is held open."""
        primary = self.cluster.settle()
        name = self.name_of_comparison(primary, next(node for node in self.cluster if node is not primary))
        said = len(primary.log())
        with closing(psycopg2.connect(**primary.superuser, application_name=name,
                                      connection_factory=psycopg2.extras.PhysicalReplicationConnection)) as session:
            stream = session.cursor()
            stream.start_replication(start_lsn=primary.value("SELECT pg_current_wal_flush_lsn()"))
            until("the agent has seen it", lambda: name in senders_seen(primary))
            findings = self.cluster.pgcm(primary, "config", "check").json["findings"]
            self.assertNotIn("sync_star_stranger", [finding["code"] for finding in findings])
            found = run(PGCM, "config", "init", f"host={primary.socket} port={primary.port} user=postgres")
            self.assertEqual(found.expect(0).out.count("[[node]]"), 3, found.out)
            self.assertEqual(self.names(primary), "*")
            self.assertNotIn("sync_changes", primary.log()[said:])

            # Whoever confirms commits is a stranger, whatever its name.
            stream.send_feedback(write_lsn=1, flush_lsn=1, force=True)
            until("the standbys are named", lambda: self.names(primary).startswith("FIRST 1"))
        until("any standby again", lambda: self.names(primary) == "*")

    def test_standbys_hang(self):
        primary = self.cluster.settle()
        standbys = [node for node in self.cluster if node is not primary]
        with Writer(self.cluster) as writer:
            writer.wait_rows(10)
            for node in standbys:
                node.freeze()
            try:
                writer.wait_rows(20)
                self.assertEqual(self.names(primary), "")
            finally:
                for node in standbys:
                    node.thaw()
            self.assertIs(self.cluster.healthy(), primary)
            until("synchronous commits again", lambda: self.names(primary) == "*")
        self.assertEqual(until_caught_up(writer, standbys[0]), [])

    def test_the_synchronous_standby_hangs(self):
        """Another streams all the while: a commit waits for the one that hangs until that is given up."""
        primary = self.cluster.settle()
        name = primary.value("SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'")
        hung = self.cluster[name]
        with Writer(self.cluster) as writer:
            writer.wait_rows(10)
            hung.freeze()
            try:
                writer.wait_rows(20, seconds=30)  # the server itself gives it up after 60 s, wal_sender_timeout
            finally:
                hung.thaw()
            self.assertIs(self.cluster.healthy(), primary)
        self.assertEqual(writer.lost(primary), [])


def senders_seen(primary):
    """The names of the sessions that its agent sees streaming."""
    seen = next(node for node in primary.get("/view")[1]["nodes"] if node["node"] == primary.name)
    return [replica["application_name"] for replica in seen["replicas"] if replica["state"] == "streaming"]


def until_caught_up(writer, node):
    until(lambda: f"{node.name} has all rows, not without {writer.lost(node)[:3]}", lambda: not writer.lost(node))
    return writer.lost(node)


if __name__ == "__main__":
    main()
