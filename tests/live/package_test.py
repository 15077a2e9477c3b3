#!/usr/bin/python3
"""The package's scripts under a real systemd: they restart or stop pgcm's units, and never the server. Root."""
from host_image import package
from scenario import Scenario, main

UNITS = ("pgcm-watch.service", "pgcm-serve.service", "pgcm-check.timer")


class Package(Scenario):
    options = {"debian": True, "bare": True, "nodes": 1}

    def show(self, unit, key):
        return self.cluster["p1"].shell(f"systemctl show -P {key} {unit}").expect(0).out.strip()

    def running(self):
        """{unit: the id of its current run}"""
        return {unit: self.show(unit, "InvocationID") for unit in UNITS if self.show(unit, "ActiveState") != "inactive"}

    def upgrade_and_remove(self, node, units):
        before = self.running()
        self.assertEqual(tuple(before), units)
        node.machine.install(package("99.1"))
        after = self.running()
        self.assertEqual(tuple(after), units, "nothing else is started")
        for unit in units:
            self.assertNotEqual(after[unit], before[unit], f"{unit} is restarted")
            self.assertEqual((self.show(unit, "ActiveState"), self.show(unit, "NeedDaemonReload")), ("active", "no"))
        node.shell("dpkg --remove pgcm").expect(0)
        self.assertEqual(self.running(), {})

    def test_install_upgrade_remove(self):
        node = self.cluster["p1"]
        self.assertEqual(self.running(), {}, "an installation starts nothing")
        self.cluster.init_and_join()
        node.machine.begin_reboot()  # from now on the server runs in the agent's unit
        node.machine.boot()
        postmaster = self.cluster.healthy().postmaster()
        self.upgrade_and_remove(node, UNITS[:1])

        # These two replace the agent.
        node.machine.install(package())
        node.shell(f"systemctl start {' '.join(UNITS[1:])}").expect(0)
        self.upgrade_and_remove(node, UNITS[1:])
        self.assertEqual((node.postmaster(), node.role()), (postmaster, "primary"))


if __name__ == "__main__":
    main()
