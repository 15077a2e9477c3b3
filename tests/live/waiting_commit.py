"""A client whose commit is on the primary's disk and waits for a synchronous standby."""
import threading

import psycopg2

from waiting import Session, until

SECONDS = 180  # longer than any shutdown


class WaitingCommit(threading.Thread):
    def __init__(self, node, statement="SELECT lo_create(0)"):
        super().__init__(daemon=True)
        self.statement = statement
        self.session, self.result = Session(node.superuser), "still waiting"
        pid = self.session.connection.get_backend_pid()
        self.start()
        until(lambda: f"the commit waits for a standby ({self.result})",
              lambda: node.sql(f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid} AND wait_event = 'SyncRep'"))

    def run(self):
        with self.session:
            try:
                self.session.run(self.statement, SECONDS)
                self.result = "acknowledged"
            except psycopg2.Error as error:
                # The server may close the connection directly after it has reported success.
                cancelled = any("due to user request" in notice for notice in self.session.connection.notices)
                self.result = f"acknowledged, then {error}" if cancelled else "disconnected"

    def outcome(self):
        self.join(SECONDS)
        return self.result
