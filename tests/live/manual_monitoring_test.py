#!/usr/bin/python3
"""The monitoring host of docs/monitoring.md as written, on hosts with systemd. Root."""
import json

from debian import NETWORK, DebianCluster
from host_image import package
from manual import Procedures, blocks
from scenario import main
from systemd_host import Host
from waiting import until

SHARED = "/srv"  # all hosts have it, which stands for moving a file


class MonitoredCluster(DebianCluster):
    def __init__(self):
        self.monitor = None
        super().__init__(bare=True)
        self.init_and_join()
        self.monitor = Host("m1", f"{NETWORK}.60", self.network, self.dir / "m1", self.mounts)
        self.monitor.boot()
        self.monitor.install(package())
        self.monitor.shell("useradd --system nagios").expect(0)

    def remove(self):
        if self.monitor is not None:
            self.monitor.power_off()
        super().remove()


class MonitoringHost(Procedures):
    def make_cluster(self):
        return MonitoredCluster()

    def on_monitor(self, *commands):
        return [self.cluster.monitor.shell(command, SHARED) for command in commands][-1]

    def served(self):
        return json.loads(self.on_monitor("curl -sS http://127.0.0.1:9889/status").out)

    def test_nagios_and_prometheus_follow_the_cluster(self):
        p1, p2, _ = self.cluster
        write, nagios, prometheus = blocks("docs/monitoring.md", "A monitoring host")
        (explain,) = blocks("docs/monitoring.md", "The guarantee")
        self.assertIn(self.enter(p2, explain)[0].json["winner"], ("p2", "p3"))
        self.enter(p2, write, folder=SHARED)
        self.enter(p2, write, folder=SHARED, code=2)

        self.assertIn("OK", self.on_monitor(*nagios).expect(0).out)
        self.assertRegex(self.on_monitor(*prometheus).expect(0).out, r"(?m)^pgcm_tolerated_failures\S* 1$")
        self.assertEqual(self.served()["alerts"], [])
        self.assertEqual(self.cluster.monitor.journal("--unit=pgcm-serve", "--priority=warning"), "")

        self.enter(p2, ["sudo pgcm config set timing.suspect_after=600ms"])
        p1.machine.power_off()
        new = self.cluster.wait_primary(p1)
        until("the new primary", lambda: self.served()["primary"] == new.name)
        self.assertIn("WARNING", self.on_monitor(nagios[-1]).expect(1).out)
        self.assertEqual(self.served()["guarantee"]["tolerated_failures"], 0)

        p1.machine.boot()
        until(lambda: f"healthy: {self.served()['alerts']}", lambda: self.served()["verdict"] == "healthy")
        self.on_monitor(nagios[-1]).expect(0)


if __name__ == "__main__":
    main()
