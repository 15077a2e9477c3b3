#!/usr/bin/python3
"""A rolling package upgrade from the previous release, on systemd hosts, while an application writes. Root."""
import time

from clients import Clients, overlap
from debian import DebianCluster
from host_image import SOURCE, package
from releases import released_package
from scenario import Scenario, main
from waiting import until

CONFIG = "/etc/pgcm/pgcm.toml"


class ReleasedCluster(DebianCluster):
    def install_pgcm(self):
        for node in self:
            node.machine.install(released_package())


def agent_pid(node):
    return int(node.shell("systemctl show -P MainPID pgcm-watch").expect(0).out)


def runs_installed_program(node):
    return node.shell(f"test /proc/{agent_pid(node)}/exe -ef /usr/bin/pgcm").code == 0


def upgrade(node):
    """Returns the messages of the package's scripts."""
    (node.root / "tmp/new.deb").write_bytes(package("99.1"))
    return node.shell("dpkg --force-confold --install /tmp/new.deb").expect(0).err


def run_rpm_scripts(node):
    """In the order and with the arguments of `rpm --upgrade`; the hosts have no rpm."""
    scripts = (("post", 2), ("preun", 1), ("postun", 1), ("posttrans", 2))
    return "".join(node.shell(f"sh -s {count}", stdin=(SOURCE / "packaging/rpm" / name).read_text()).expect(0).err
                   for name, count in scripts)


class Upgrade(Scenario):
    def make_cluster(self):
        released_package()  # before any host runs, because it may compile
        cluster = ReleasedCluster(bare=True)
        cluster.init_and_join()
        return cluster

    def wait_for_votes(self, primary):
        listen = primary.shell("pgcm config show --json").expect(0).json["serve"]["listen"][0]

        def valid_votes():
            lease = primary.shell(f"curl -sS http://{listen}/view").expect(0).json.get("lease") or {"votes": []}
            return sum(vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in lease["votes"])
        until("all votes count for the primary", lambda: valid_votes() == 3)

    def assert_not_restarted(self, node, config):
        valid, pid = node.machine.read(config), agent_pid(node)
        node.shell(f"echo 'misspelled = 1' >>{config}").expect(0)
        for install in (upgrade, run_rpm_scripts):
            messages = install(node)
            self.assertEqual(agent_pid(node), pid, messages)
            self.assertRegex(messages, f"(?s){config}:.*misspelled.*systemctl restart pgcm-watch")
        node.shell(f"cat >{config}", stdin=valid).expect(0)

    def test_1_rolling_upgrade_keeps_the_primary(self):
        primary = self.cluster.healthy()
        first, last = (node for node in self.cluster if node is not primary)
        postmasters = [node.postmaster() for node in self.cluster]
        self.wait_for_votes(primary)

        began = time.monotonic()
        with Clients(self.cluster, patience=15, login_timeout=1) as clients:
            self.assert_not_restarted(primary, CONFIG)
            # A new standby works beside an old primary, and then an old standby beside a new primary.
            for node in (first, primary, last):
                upgrade(node)
                self.assertTrue(runs_installed_program(node), node.log())
                self.assertIs(self.cluster.healthy(), primary)
                self.wait_for_votes(primary)
                clients.wait_rows(20, primary)
            self.assertEqual([node.postmaster() for node in self.cluster], postmasters)

            primary.machine.power_off()
            clients.wait_rows(20, self.cluster.wait_primary(primary))
        primary.machine.boot()
        self.cluster.healthy()
        for node in self.cluster:
            until(lambda: f"{node.name} has all rows: {clients.lost(node)[:5]}", lambda: not clients.lost(node))
        self.assertEqual(overlap(clients.rows), 0, clients.story(began))

    def test_2_the_file_that_the_unit_uses_is_checked(self):
        primary = self.cluster.healthy()
        node = next(node for node in self.cluster if node is not primary)
        other = "/etc/pgcm/other.toml"
        node.shell(f"mv {CONFIG} {other}").expect(0)
        for setting in (f"ExecStart=\nExecStart=/usr/bin/pgcm watch -c {other}", f"Environment=PGCM_CONFIG={other}"):
            node.machine.put("/etc/systemd/system/pgcm-watch.service.d/other.conf", f"[Service]\n{setting}\n")
            node.shell("systemctl daemon-reload && systemctl restart pgcm-watch").expect(0)
            self.assert_not_restarted(node, other)
            run_rpm_scripts(node)
            self.assertTrue(runs_installed_program(node), node.log())


if __name__ == "__main__":
    main()
