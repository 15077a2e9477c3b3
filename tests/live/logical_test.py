#!/usr/bin/python3
"""Logical replication goes on after each change of the primary: a subscriber and a stream see every change once. On
PostgreSQL 17, or on that of PGCM_TEST_BIN."""
import os
import re
import select
import tempfile
import threading
import time
from pathlib import Path

import psycopg2
import servers
from psycopg2.extras import LogicalReplicationConnection

if __name__ == "__main__" and "PGCM_TEST_BIN" not in os.environ:
    PLACE = tempfile.TemporaryDirectory(prefix="pgcm-servers-")
    os.chmod(PLACE.name, 0o755)
    CACHE = Path(__file__).resolve().parents[2] / "build/servers"
    os.environ["PGCM_TEST_BIN"] = str(servers.unpack(int(os.environ.get("PGCM_TEST_VERSION", "17")), CACHE, PLACE.name))

from scenario import Scenario, main  # noqa: E402  (the cluster is made with that server)
from waiting import until  # noqa: E402

ROUNDS = int(os.environ.get("PGCM_TEST_ROUNDS", "2"))


class Stream(threading.Thread):
    """A client that notes how far it has come, as PostgreSQL asks of those that want each change once."""

    def __init__(self, where):
        super().__init__(daemon=True)
        self.where, self.reached, self.rows, self.ends = where, 0, [], False
        self.start()

    def run(self):
        while not self.ends:
            try:
                self.receive()
            except psycopg2.Error:
                time.sleep(0.2)  # there is no primary now

    def receive(self):
        connection = psycopg2.connect(self.where, connection_factory=LogicalReplicationConnection, connect_timeout=2)
        try:
            cursor, begun = connection.cursor(), []
            cursor.start_replication(slot_name="stream", decode=True, start_lsn=self.reached)
            while not self.ends:
                message = cursor.read_message()
                if message is None:
                    select.select([cursor], [], [], 0.2)
                    self.reached = max(self.reached, 0 if begun else cursor.wal_end)  # else the slot stands, and cannot be copied
                    cursor.send_feedback(flush_lsn=self.reached)
                    continue
                begun += [int(row) for row in re.findall(r"INSERT: id\[integer\]:(\d+)", message.payload)]
                if message.payload.startswith("COMMIT"):
                    self.reached = message.data_start
                    self.rows += begun
                    begun = []
        finally:
            connection.close()

    def end(self):
        self.ends = True
        self.join()


class Logical(Scenario):
    options = {"lease": True, "witnesses": 1, "sets": {"wal_level": "logical"}}

    def test_each_change_is_seen_once(self):
        self.cluster.start_agents()
        primary, subscriber = self.cluster.settle(), self.cluster["w1"]
        hosts, ports = (",".join(str(getattr(node, key)) for node in self.cluster) for key in ("host", "port"))
        where = f"host={hosts} port={ports} user=subscriber password=secret dbname=postgres target_session_attrs=read-write"
        for server in (primary, subscriber):
            server.sql("CREATE TABLE orders (id int PRIMARY KEY)")
        for statement in ("CREATE ROLE subscriber REPLICATION LOGIN PASSWORD 'secret'", "GRANT SELECT ON orders TO subscriber",
                          "CREATE PUBLICATION orders FOR TABLE orders",
                          "SELECT pg_create_logical_replication_slot('stream', 'test_decoding', failover => true)"):
            primary.sql(statement)
        subscriber.sql(f"CREATE SUBSCRIPTION orders CONNECTION '{where}' PUBLICATION orders WITH (failover = true)", 20)
        until("a slot whose consumer has not run is at risk", lambda: any(
            alert["severity"] == "warning" and "stream" in alert["facts"].get("unready", "")
            for alert in self.cluster.status()["alerts"]))
        stream = Stream(where)
        self.addCleanup(stream.end)
        rows = []
        for number in range(ROUNDS):
            until(lambda: f"copies of both slots: {self.cluster.status()['nodes']}", lambda: self.slots_are_copied(primary), 60)
            rows += self.insert(primary, rows, 100)
            if number % 2:
                old, primary = primary, self.host_dies(primary)
                self.cluster.start_agents(old)
                self.cluster.healthy()
            else:
                self.cluster.pgcm(self.cluster["p1"], "switchover", "--yes", seconds=40).expect(0)
                primary = self.cluster.settle()
            rows += self.insert(primary, rows, 1)
            until(lambda: f"{len(rows)} rows: {subscriber.value('SELECT count(*) FROM orders')}",
                  lambda: subscriber.value("SELECT count(*) FROM orders") == len(rows), 60)
            until(lambda: f"{len(rows)} changes in the stream: {len(stream.rows)}", lambda: len(stream.rows) >= len(rows), 60)
            print(f"    round {number + 1}: {primary.name} leads, {len(rows)} rows")
        self.assertEqual(stream.rows, rows)

    def slots_are_copied(self, primary):
        primary.sql("SELECT pg_log_standby_snapshot()")  # a slot moves on only where something is written
        standbys = [node for node in self.cluster.status()["nodes"] if node["role"] == "standby"]
        copies = [[slot for slot in node.get("failover_slots", []) if slot["synced"] and slot["ready"]] for node in standbys]
        return len(standbys) == 2 and all(len(slots) == 2 for slots in copies)

    def insert(self, primary, rows, count):
        new = list(range(len(rows) + 1, len(rows) + 1 + count))
        primary.sql(f"INSERT INTO orders SELECT generate_series({new[0]}, {new[-1]})")
        return new


if __name__ == "__main__":
    main()
