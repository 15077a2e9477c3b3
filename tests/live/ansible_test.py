#!/usr/bin/python3
"""The role in packaging/ansible, run by Debian's ansible-core through SSH and sudo against hosts with systemd. Root."""
import itertools
import json
import re
import runpy
import unittest

from ansible_hosts import AnsibleHosts
from debian import MAIN, NETWORK
from host_image import SOURCE, package
from manual import blocks
from newcomer_test import Hosts
from scenario import main
from upgrade_test import agent_pid, runs_installed_program
from waiting import until
from writer import Writer

((CHECK, APPLY),) = blocks("docs/ansible.md", "Create a cluster")
FAILED, UNREACHABLE = 2, 4  # exit statuses of ansible-playbook

EXAMPLE_ENTRY = "host shop app 192.0.2.0/24 scram-sha-256"
TEXT = """'$HOME ~ $(touch /srv/run) `touch /srv/run`; "a" \\n {{ 1 + 1 }} é'"""
ODD_ENTRY = 'host "$HOME  ;touch /srv/run" app 192.0.2.0/24 reject'
CHANGED_VARIABLES = f"""
pgcm_settings:
  work_mem: null
  log_lock_waits: off
  Max_Connections: 120
  search_path: '"$user",Public'
  log_line_prefix: !unsafe {json.dumps(TEXT)}
pgcm_hba:
  - host  shop  reports  192.0.2.0/24  scram-sha-256
  - {ODD_ENTRY}
"""

FILTERS = runpy.run_path(SOURCE / "packaging/ansible/roles/pgcm/filter_plugins/pgcm.py")


def member(name, primary, nodes="abc", **state):
    status = {"local": name, "primary": primary, "nodes": [{"node": node} for node in nodes]}
    return {"configured": True, "enabled": True, "active": True, "needs_package": False, "status": status,
            "node_name": name, "may_serve": False, **state}


class Filters(unittest.TestCase):
    """The decisions for which a playbook run each would take too long."""

    def test_unsafe_plans_are_refused(self):
        blank = member("c", None, configured=False, enabled=False, status={})
        cases = {
            "different primaries: a, b": {"a": member("a", "a", "a"), "b": member("b", "b", "b"), "c": blank},
            "no primary": {"a": member("a", None), "c": blank},
            "no agent is enabled": {"a": blank, "b": member("b", "a", enabled=False), "c": blank},
            "c cannot join without the host of the primary a": {"b": member("b", "a"), "c": blank},
            "failed on a: line 3": {"a": member("a", None, status={}, status_error="line 3"), "b": member("b", "b")},
            "b runs a primary": {"a": blank, "b": {**blank, "may_serve": True}, "c": blank}}
        for refusal, hosts in cases.items():
            self.assertIn(refusal, FILTERS["plan"](hosts, list("abc"))["refusal"])

    def test_removed_nodes_have_the_names_of_nodes(self):
        def plan(hosts, removed):
            return FILTERS["plan"](hosts, list(hosts), removed)
        hosts = {"a.example": member("a", "a"), "b.example": member("b", "a")}
        self.assertEqual(plan(hosts, ["c", "earlier.example"])["removing"], ["c"])
        self.assertIn("the name of the node is c", plan(hosts, ["c.example"])["refusal"])
        hosts["c.example"] = member("c", None, configured=False, enabled=False, status={})
        self.assertIn("would join again", plan(hosts, ["c"])["refusal"])

    def test_the_server_that_pgcm_would_take(self):
        main, standby = "15 main 5432 online postgres /data/a log", "15 b 5433 online,recovery postgres /data/b log"
        find = FILTERS["running_primary"]
        self.assertEqual(find([main], ""), {"cluster": "15/main", "owner": "postgres"})
        self.assertEqual(find([standby, main], "/data/a/"), find([main], ""))
        self.assertEqual([find([standby], ""), find([main, standby], ""), find([main], "/new"), find([], "")], 4 * [{}])

    def test_edits_reach_any_list_of_entries(self):
        lists = [list(order) for length in range(5) for order in itertools.permutations("abcd", length)]
        for before, wanted in itertools.product(lists, lists):
            lines = [{"source": "cluster", "entry": entry} for entry in before]
            edits = FILTERS["hba_edits"](wanted, {"nodes": [{"name": "p1", "entries": lines}]}, "p1")
            entries = list(before)
            for verb, *options, entry in edits:
                entries = [other for other in entries if other != entry]
                if verb == "add":
                    entries.insert(int(options[-1].removeprefix("--position=")) - 1, entry)
            self.assertEqual((entries, edits == []), (wanted, before == wanted))


class Sites(Hosts):
    def make_cluster(self):
        return AnsibleHosts()

    def test_a_host_of_another_site_joins_as_passive(self):
        first, *_, remote = self.cluster
        self.cluster.add_to_inventory(remote)
        self.cluster.set_variables(f"pgcm_site: a\npgcm_virtual_ip: {{b: {NETWORK}.91, a: {NETWORK}.90}}\n")
        self.cluster.set_variables("pgcm_site: b\n", f"host_vars/{remote.name}.yml")
        self.cluster.play(APPLY).expect(0)

        status = self.sh(first, "sudo pgcm status --wait --json").json
        self.assertEqual([(node["site"], node["passive"]) for node in status["nodes"] + status["copies"]],
                         3 * [("a", False)] + [("b", True)])
        self.assertEqual(self.cluster.play(APPLY).expect(0).changed(), [])
        self.assertIn(f"{NETWORK}.90/32", self.cluster[status["primary"]].shell("ip -4 address").out)

        for node in list(self.cluster)[:3]:
            node.machine.power_off()
        self.sh(remote, "sudo pgcm recover --yes", seconds=180)
        until("the address of site b", lambda: f"{NETWORK}.91/32" in remote.shell("ip -4 address").out)


class TwoClusters(Hosts):
    def make_cluster(self):
        return AnsibleHosts()

    def test_the_proxy_of_another_cluster_is_refused(self):
        production, staging, unused, proxy = self.cluster
        for node in (staging, unused):
            self.cluster.remove_from_inventory(node)
        self.cluster.add_to_groups(proxy, "pgcm_haproxy")
        self.cluster.play(APPLY).expect(0)

        self.cluster.add_to_inventory(staging)
        self.cluster.remove_from_inventory(production)
        self.assertIn("belongs to another cluster", self.cluster.play(APPLY).expect(FAILED).errors())
        self.assertIn(production.address, proxy.machine.read("/etc/haproxy/haproxy.cfg"))


class Role(Hosts):
    def make_cluster(self):
        return AnsibleHosts()

    def setUp(self):
        super().setUp()
        self.p1, self.p2, self.p3, self.p4 = self.cluster
        self.members = [self.p1, self.p2, self.p3]

    def tearDown(self):
        self.assert_no_secret_is_logged()

    def play(self, command=APPLY, code=0):
        return self.cluster.play(command).expect(code)

    def primary(self):
        """Waits until the cluster is healthy."""
        return self.cluster[self.healthy(self.p1, *(node.name for node in self.members))]

    def running_cluster(self):
        """The primary of the cluster that an earlier test has left, or of a new one."""
        if not self.p1.toml.exists():
            self.play()
        primary = self.primary()
        if not self.sql(primary, "SELECT to_regrole('root')"):
            self.sql(primary, "CREATE ROLE root SUPERUSER LOGIN")  # for the tests' own sessions
        until("the role has replicated", lambda: all(node.role() in ("primary", "standby") for node in self.members))
        return primary

    def state(self, nodes):
        """The files that the role or pgcm would write, and the processes that they would restart."""
        files = (f"/etc/pgcm /etc/postgresql /var/cache/pgcm* /var/lib/dpkg/status /var/lib/postgresql/.pgpass "
                 f"/var/lib/postgresql/{MAIN}/postgresql.auto.conf")
        command = f"find {files} -type f -exec sha1sum {{}} + | sort"
        return {node.name: (node.shell(command).out, agent_pid(node), node.postmaster()) for node in nodes}

    def play_without_effect(self, command=APPLY, code=0, nodes=None):
        before = self.state(nodes or self.members)
        played = self.play(command, code)
        self.assertEqual(self.state(nodes or self.members), before)
        return played

    def assert_converged(self, code=0, nodes=None):
        self.assertEqual(self.play_without_effect(APPLY, code, nodes).changed(), [])

    def assert_no_secret_is_logged(self):
        secrets = set((self.cluster.shared / "codes").read_text().split())
        if self.p1.machine.pid and (self.p1.state / "admin.key").exists():
            passwords = {line.rpartition(":")[2] for line in self.sh(self.p1, "cat ~postgres/.pgpass").out.split()}
            self.assertEqual(len(passwords), 2)
            self.assertGreaterEqual(len(secrets), 2, "the codes of p2 and p3")
            secrets |= {*passwords, (self.p1.state / "admin.key").read_text().strip()}

        # sudo and Ansible's modules log their arguments to the journal.
        texts = {f"the journal of {node.name}": node.machine.journal("--output=json", "--all") for node in self.cluster}
        texts |= {path.name: path.read_text() for path in (*self.cluster.logs, self.cluster.shared / "calls")}
        self.assertEqual([name for name, text in texts.items() if any(secret in text for secret in secrets)], [])
        self.assertEqual([name for name, text in texts.items() if re.search(r"echo \w{32} \|", text)], [])
        if secrets:
            self.assertTrue("Invoked with argv=['pgcm'" in texts["the journal of p1"], "the modules log there")

    def entries(self, node):
        listed = next(each for each in self.agent(node, "hba list").json["nodes"] if each["name"] == node.name)
        return [line["entry"] for line in listed["entries"] if line["source"] == "cluster"]

    def versions(self):
        return [self.sh(node, "dpkg-query --show --showformat='${Version}' pgcm").out for node in self.members]

    def test_1_bad_variables_and_check_mode_change_nothing(self):
        cases = {
            "{pgcm_setings: {}, pgcm_hba: host all all all trust, pgcm_allow_restart: maybe,"
            " pgcm_package_file: '{{ playbook_dir }}/site.yml'}":
                ["pgcm_setings is not a variable", "pgcm_hba must be a list", "pgcm_allow_restart must be true or",
                 "pgcm_package_file must be"],
            '{pgcm_settings: {--restart: 1, work_mem: [1], a: "1\\nb=2"}, pgcm_hba: [all all], pgcm_group: other}':
                ["--restart is not the name", "work_mem must be one line", "a must be one line", "entry 1 must be",
                 "pgcm_settings must be the same for all hosts", "not in the group other"]}
        for variables, messages in cases.items():
            self.cluster.set_variables(variables, "host_vars/p3.yml")
            errors = self.play_without_effect(APPLY, FAILED).errors()
            for message in messages:
                self.assertIn(message, errors)
        self.cluster.set_variables("", "host_vars/p3.yml")

        self.sh(self.p2, f"pg_createcluster --start {self.cluster.version} main")
        self.play_without_effect(CHECK)  # the empty server that Debian's package starts is no obstacle
        self.sql(self.p2, "CREATE DATABASE shop")
        self.assertIn("p2 runs a primary", self.play_without_effect(APPLY, FAILED).errors())
        self.sh(self.p2, f"pg_dropcluster --stop {self.cluster.version} main")

        checked = self.play_without_effect(CHECK)
        self.assertEqual(checked.changed(), ["p1", "p2", "p3"])
        self.assertIn('"create the cluster"', checked.out)
        self.assertEqual(self.cluster.calls(), [])

    def test_2_an_interrupted_creation_continues(self):
        p1, p2, p3 = self.members
        self.cluster.set_variables("{pgcm_cluster_name: shop, pgcm_durability: strict, pgcm_allow_restart: true,"
                                   " pgcm_settings: {work_mem: 16MB, shared_buffers: 24MB}}")
        self.sh(p1, "systemctl mask pgcm-watch")
        self.assertIn("masked", self.play(APPLY, FAILED).errors(), "the last step of init fails, and says why")
        self.sh(p1, "systemctl unmask pgcm-watch")

        playbook = self.cluster.start(APPLY)
        try:
            until("join writes the configuration", lambda: "refused_until_edited" not in p2.toml.read_text(), 120)
            p2.machine.power_off()
        finally:
            playbook.kill()
            playbook.wait()
        p2.machine.boot()
        self.sh(p2, "systemctl is-enabled pgcm-watch", 1)

        system = self.sql(p1, "SELECT system_identifier FROM pg_control_system()")
        p1.machine.power_off()
        self.assertIn("no cluster is created without p1", self.play_without_effect(APPLY, FAILED, [p2, p3]).errors())
        p1.machine.boot()

        self.play()
        self.assertEqual(self.agent(p3, "status").json["cluster"], "shop")
        self.assertIsNot(self.primary(), p1, "the rolling restart ends with a switchover")
        self.assertEqual(self.agent(p3, "config show --json").json["cluster"]["durability"], "strict")
        for node in self.members:
            self.assertEqual(self.sql(node, "SELECT system_identifier FROM pg_control_system()"), system)
            self.assertEqual(self.sql(node, "SHOW work_mem; SHOW shared_buffers"), "16MB\n24MB")
            self.assertEqual(self.entries(node), [EXAMPLE_ENTRY])
        self.assert_converged()

    def test_3_settings_and_entries(self):
        primary = self.running_cluster()
        postmasters = [node.postmaster() for node in self.members]
        self.cluster.set_variables(CHANGED_VARIABLES)
        self.assertEqual(self.play_without_effect(CHECK).changed(), [primary.name])

        self.assertIn("await a restart, which pgcm_allow_restart allows: max_connections", self.play().out)
        self.assertEqual([node.postmaster() for node in self.members], postmasters)
        entries = ["host shop reports 192.0.2.0/24 scram-sha-256", ODD_ENTRY]
        for node in self.members:
            names = ("work_mem", "log_lock_waits", "max_connections", "search_path", "log_line_prefix")
            self.assertEqual([self.sql(node, f"SHOW {name}") for name in names],
                             ["4MB", "off", "100", '"$user", public', TEXT])
            self.assertEqual(self.entries(node), entries)
        self.assertFalse((self.cluster.shared / "run").exists())
        self.assert_converged()

        # The server rejects the new entry, after the restart. The one that it should replace must stay.
        self.cluster.set_variables(CHANGED_VARIABLES.replace("scram-sha-256", "scram") + "pgcm_allow_restart: true")
        self.assertIn("invalid authentication method", self.play(APPLY, FAILED).errors())
        self.assertIsNot(self.primary(), primary)
        for node in self.members:
            self.assertEqual((node.value("SHOW max_connections"), self.entries(node)), ("120", entries))
        self.cluster.set_variables(CHANGED_VARIABLES)

    def test_4_a_run_after_a_failover_changes_nothing(self):
        old = self.running_cluster()
        old.machine.power_off()
        new = self.cluster.wait_primary(old)
        survivors = [node for node in self.members if node is not old]
        until("the standby follows", lambda: len(self.cluster.streaming(new)) == 1)
        self.assert_converged(UNREACHABLE, survivors)

        # Another file with the installed version is an update too, and so needs a healthy cluster.
        version = self.sh(new, "dpkg-query --show --showformat='${Version}' pgcm").out
        (self.cluster.control / "other.deb").write_bytes(package(version))
        update = f"{APPLY} -e pgcm_package_file={self.cluster.control}/other.deb -e pgcm_health_timeout=2"
        self.assertIn("degraded", self.play_without_effect(update, FAILED, survivors).errors())

        old.machine.boot()
        self.assertIs(self.primary(), new)
        self.assert_converged()

    def test_5_an_update_under_writes(self):
        primary = self.running_cluster()
        first, second = (node for node in self.members if node is not primary)
        postmasters, old_version = [node.postmaster() for node in self.members], self.versions()[0]
        (self.cluster.control / "pgcm.deb").write_bytes(package("99.1"))
        primary.sql("REVOKE pg_checkpoint FROM pgcm")  # as if the new version needed a new privilege

        with Writer(self.cluster) as writer:
            writer.wait_rows(10)
            first.machine.put("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", "755")
            self.assertIn(f"the agent of {first.name} does not run the new version", self.play(APPLY, FAILED).errors())
            self.assertEqual(self.versions(), ["99.1" if node is first else old_version for node in self.members])

            self.sh(first, "rm /usr/sbin/policy-rc.d")
            self.play()
            writer.wait_rows(10)
        steps = [" ".join(call.split()[:4]) for call in self.cluster.calls() if re.search("dpkg|--wait", call)]
        self.assertEqual(steps, [f"{node.name} {step}" for node in (first, second, primary)
                                 for step in ("pgcm status --wait", "dpkg", "pgcm status --wait")])
        self.assertEqual(self.versions(), ["99.1"] * 3)
        self.assertIs(self.primary(), primary)
        self.assertEqual([node.postmaster() for node in self.members], postmasters)
        self.assertTrue(primary.value("SELECT pg_has_role('pgcm', 'pg_checkpoint', 'member')"))
        for node in self.members:
            self.assertTrue(runs_installed_program(node), node.name)
            until(lambda: f"{node.name} has all rows: {writer.lost(node)[:5]}", lambda: not writer.lost(node))

    def test_6_a_new_host_joins_with_a_package_from_apt(self):
        if self.running_cluster() is self.p1:
            self.agent(self.p1, "switchover --yes")
        primary, versions = self.primary(), self.versions()
        self.cluster.publish({"pgcm.deb": package(), "pgcm-new.deb": package("99.2")})
        self.cluster.add_to_inventory(self.p4)
        self.cluster.set_variables(f"pgcm_address: {self.p4.address}\npgcm_node_name: p4-new", "host_vars/p4.yml")
        stopped = next(node for node in self.members if node is not primary)
        self.sh(stopped, "systemctl stop pgcm-watch")

        from_apt = f"{APPLY} -e pgcm_package_file="
        self.play(from_apt)
        self.assertEqual(self.healthy(self.p4, "p1", "p2", "p3", "p4-new"), primary.name)
        self.assertEqual(self.entries(primary), [
            line["entry"] for line in self.agent(self.p4, "hba list").json["nodes"][-1]["entries"] if line["number"]])
        self.members.append(self.p4)
        self.assertEqual(self.versions(), [*versions, "99.2"], "an installed package stays")

        latest = f"{from_apt} -e pgcm_package_version=latest --limit {stopped.name},p4"
        self.assertEqual(self.play(latest).changed(), [stopped.name])
        self.assertEqual([node for node, version in zip(self.members, self.versions()) if version == "99.2"],
                         [stopped, self.p4])
        pinned = f"{from_apt} --limit p4 -e pgcm_package_version="
        self.assertEqual(self.play_without_effect(pinned + "99.2").changed(), [])
        self.assertIn("Version '99.3' for 'pgcm' was not found",
                      self.play_without_effect(pinned + "99.3", FAILED).errors())


if __name__ == "__main__":
    main(seconds=1440)
