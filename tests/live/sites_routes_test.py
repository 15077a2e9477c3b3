#!/usr/bin/python3
"""A pooler that both sites share, and a virtual IP address for each, in a switch and a takeover. Needs root."""
import time
from unittest import mock

from network import SUBNET
from pgbench import Pgbench
from processes import run
from scenario import main
from two_sites import OnTwoSites, TwoSites
from waiting import until

ADDRESS_A, ADDRESS_B = f"{SUBNET}.101", f"{SUBNET}.102"


class Routes(OnTwoSites):
    def make_cluster(self):
        cluster = TwoSites()
        cluster.become_owner += [f"--{kind}-caps=+net_admin,+net_raw" for kind in ("inh", "ambient")]
        for node in cluster.build_first_site():
            node.sql("ALTER SYSTEM SET listen_addresses = '*'")
        cluster.run(cluster.primary(), "restart", "--rolling", "--yes")
        return cluster.build_second_site()

    def wait_holders(self, expected):
        def holders():
            shown = {node: run("ip", "-n", node.netns, "address").expect(0).out for node in self.cluster}
            return {(address, node.name) for node in shown for address in (ADDRESS_A, ADDRESS_B)
                    if f" {address}/" in shown[node]}
        until(lambda: f"the virtual IP addresses: {holders()}",
              lambda: holders() == {(address, node.name) for address, node in expected.items()})

    def assert_force_refuses_unrouted_target(self, target):
        """The switchover would refuse it, after votes have moved."""
        self.cluster.end_agents(target)
        without_capabilities = [word for word in self.cluster.become_owner if "-caps=" not in word]
        with mock.patch.object(self.cluster, "become_owner", without_capabilities):
            self.cluster.start_agents(target)
        until("the alert", lambda: ("not_routed", target.name) in self.cluster.alerts(self.primary))

        switch = ["switchover", "--site", "b", "--force", "--dry-run"]
        self.assertIn("CAP_NET_ADMIN", self.cluster.run(self.primary, *switch, "--to", target.name, code=5).err)
        self.cluster.run(self.primary, *switch, "--to", self.b[1].name)

        self.cluster.end_agents(target)
        self.cluster.start_agents(target)
        self.cluster.wait_active(self.a)

    def test_they_follow_a_switch_and_a_takeover(self):
        pooler = self.cluster.add_pooler()
        self.cluster.run(self.primary, "config", "set", f"network.virtual_ip=a={ADDRESS_A},b={ADDRESS_B}")
        self.wait_holders({ADDRESS_A: self.cluster.wait_active(self.a)})
        self.assert_force_refuses_unrouted_target(self.b[2])

        with Pgbench(self.cluster, pooler.dsn, 10, 20, self.cluster.outside) as load:
            self.cluster.run(self.primary, "switchover", "--site", "b", "--yes")
            old = self.cluster.wait_active(self.b)
        load.assert_unharmed(self)
        self.wait_holders({ADDRESS_B: old})
        self.assertEqual(pooler.writes_to(), old.host)

        # Site b keeps running, and its agents still reach the pooler.
        self.link.cut_link()
        time.sleep(20)  # until site a no longer hears its primary
        new = self.a[0]
        self.cluster.run(new, "recover", "--yes")
        until("the pooler follows the takeover", lambda: pooler.writes_to() == new.host)
        self.wait_holders({ADDRESS_A: new, ADDRESS_B: old})
        for _ in range(40):  # longer than the agents of b would take to point it back
            self.assertEqual(pooler.writes_to(), new.host)
            time.sleep(0.5)

        self.link.cut_link(False)
        self.wait_holders({ADDRESS_A: new})
        self.assertEqual(pooler.writes_to(), new.host)


if __name__ == "__main__":
    main()
