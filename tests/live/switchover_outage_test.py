#!/usr/bin/python3
"""The outage that `pgcm switchover` reports lasts until commits complete, not just until the promotion."""
import time
from concurrent.futures import ThreadPoolExecutor

from scenario import Scenario, main
from waiting import until


class Outage(Scenario):
    options = {"nodes": 2, "sync": False, "toml": {"sync.mode": '"off"'}}

    def test_includes_the_wait_for_a_synchronous_standby(self):
        old, new = self.cluster
        self.assertIs(self.cluster.settle(), old)
        hba = new.data / "pg_hba.conf"
        rules = hba.read_text()
        hba.write_text("host replication all all reject\n" + rules)
        new.sql("ALTER SYSTEM SET synchronous_standby_names = '*'")
        new.sql("SELECT pg_reload_conf()")

        with ThreadPoolExecutor() as pool:
            command = pool.submit(self.cluster.pgcm, old, "switchover", "--yes", "--json", "--timeout", "30s")
            until("the promotion", lambda: new.role() == "primary")
            promoted = time.monotonic()
            self.assertRaises(TimeoutError, new.sql, "CREATE TABLE waits ()", 3)
            blocked_ms = (time.monotonic() - promoted) * 1000
            hba.write_text(rules)
            new.sql("SELECT pg_reload_conf()")
        self.assertGreaterEqual(command.result().expect(0).json["outage_ms"], blocked_ms)


if __name__ == "__main__":
    main()
