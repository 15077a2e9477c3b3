#!/usr/bin/python3
"""Under sync.strict, rebooting the primary under 30 writers loses no acknowledged row. Root.

PGCM_TEST_ROUNDS sets the number of reboots in each test.
"""
import json
import os
import time

from clients import Clients, overlap
from scenario import Scenario, main
from waiting import until

ROUNDS = int(os.environ.get("PGCM_TEST_ROUNDS", "10"))
WRITERS = 30


class Reboot(Scenario):
    options = {"debian": True, "bare": True}

    def make_cluster(self):
        cluster = super().make_cluster()
        primary = cluster.init_and_join()
        cluster.configure({"sync.mode": '"quorum"', "sync.strict": "true"})
        for node in cluster:
            node.shell("sudo systemctl reload pgcm-watch").expect(0)
        until("quorum commits", lambda: primary.value("SHOW synchronous_standby_names") == 'ANY 1 ("p2", "p3")')
        return cluster

    def boot_of(self, node):
        return json.loads((node.state / "state.json").read_text())["boot_id"]

    def reboot_primary(self, cut):
        old = self.cluster.healthy()
        first_boot = self.boot_of(old)
        # A client waits for its commit until the server is gone, so it sees every acknowledgement.
        with Clients(self.cluster, patience=15, finder=WRITERS, login_timeout=2) as clients:
            connected = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'client'"
            until(f"{WRITERS} writers", lambda: old.value(connected) > WRITERS)
            clients.wait_rows(300, old)
            began = time.monotonic()
            if cut:
                self.cluster.playground("cut", old.name, *(node.name for node in self.cluster if node is not old))
            old.machine.begin_reboot()
            shutdown_seconds = time.monotonic() - began
            new = self.cluster.wait_primary(old)
            clients.wait_rows(100, new)
        lost = clients.lost(new)
        print(f"{old.name} -> {new.name}: {len(clients.rows)} rows acknowledged, {len(lost)} lost, "
              f"{clients.outage(began):.1f} s without writes, host down after {shutdown_seconds:.1f} s")
        self.assertEqual(len(lost), 0, lost[:5])
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))

        self.cluster.playground("heal")
        old.machine.boot()
        self.assertIs(self.cluster.healthy(), new)
        until(f"{old.name} has all rows", lambda: not clients.lost(old))
        until("the agent drops the timers of the last boot", lambda: self.boot_of(old) != first_boot)

    def test_on_a_healthy_network(self):
        for _ in range(ROUNDS):
            self.reboot_primary(cut=False)

    def test_with_the_standbys_cut_off(self):
        for _ in range(ROUNDS):
            self.reboot_primary(cut=True)


if __name__ == "__main__":
    main()
