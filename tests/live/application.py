"""A light application whose pool renews its sessions, so that it needs new logins as well as commits."""
import base64
import hashlib
import hmac
import itertools
import secrets
import threading
import time

import psycopg2

from clients import Row
from waiting import Session


def cheap_verifier(password):
    """With one iteration, or logins would be most of the load."""
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 1)
    client, server = (hmac.digest(salted, name, "sha256") for name in (b"Client Key", b"Server Key"))
    parts = (salt, hashlib.sha256(client).digest(), server)
    return "SCRAM-SHA-256$1:{}${}:{}".format(*(base64.b64encode(part).decode() for part in parts))


class Application:
    """Writes through each node that takes writes, for as long as the with-block runs."""

    def __init__(self, cluster, session_life=1.0):
        self.cluster, self.session_life, self.password = cluster, session_life, secrets.token_hex(16)
        self.rows, self.errors = [], []  # errors: (time, node, message)
        self.numbers, self.ending = itertools.count(time.time_ns()), threading.Event()
        self.threads = []

    def __enter__(self):
        primary = self.cluster.primary()
        if not primary.value("SELECT to_regrole('shop')"):
            primary.sql("CREATE ROLE shop LOGIN; CREATE TABLE sales (number bigint PRIMARY KEY);"
                        "GRANT ALL ON sales TO shop", 20)
        primary.sql(f"ALTER ROLE shop PASSWORD '{cheap_verifier(self.password)}'", 20)
        for node in self.cluster:
            self.add(node)
        return self

    def add(self, node):
        thread = threading.Thread(target=self._keep_writing, args=(node,), daemon=True)
        thread.start()
        self.threads.append(thread)

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join(30)

    def dsn(self, node):
        return {"host": node.host, "port": node.port, "user": "shop", "password": self.password, "dbname": "postgres",
                "sslmode": "disable", "gssencmode": "disable"}

    def _keep_writing(self, node):
        while not self.ending.is_set():
            try:
                with Session(self.dsn(node), 10) as session:
                    self._use(session, node)
            except (psycopg2.Error, OSError) as error:
                self.errors.append((time.monotonic(), node.name, str(error).strip()))
                self.ending.wait(0.25)

    def _use(self, session, node):
        until = time.monotonic() + self.session_life
        while session.run("SELECT pg_is_in_recovery()", 10)[0][0] and not self.ending.wait(0.2):
            pass
        while time.monotonic() < until and not self.ending.is_set():
            number, sent = next(self.numbers), time.monotonic()
            (segment,), = session.run(
                f"INSERT INTO sales VALUES ({number}) RETURNING pg_walfile_name(pg_current_wal_lsn())", 10)
            self.rows.append(Row(number, sent, sent, time.monotonic(), node.name, int(segment[:8], 16), node.name))
            self.ending.wait(0.2)

    def commits_since(self, moment):
        return bool(self.rows) and self.rows[-1].sent > moment

    def stopped_for(self):
        return time.monotonic() - self.rows[-1].acknowledged

    def outage(self, since):
        """The longest time without a commit from then until now."""
        times = [since, *(row.acknowledged for row in list(self.rows) if row.acknowledged > since), time.monotonic()]
        return max(after - before for before, after in zip(times, times[1:]))

    @staticmethod
    def kept(node):
        return {number for number, in node.sql("SELECT number FROM sales", 20)}

    def lost(self, node):
        rows, kept = list(self.rows), self.kept(node)
        return [row for row in rows if row.number not in kept]
