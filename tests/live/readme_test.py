#!/usr/bin/python3
"""README's commands as they stand there: installed, a cluster that ran already adopted and watched, uninstalled. Root."""
import re

from cluster import SOURCE
from processes import run
from scenario import Scenario, main
from waiting import until
from writer import Writer

TEXT = (SOURCE / "README.md").read_text(encoding="utf-8")


def section(title):
    return re.search(rf"^## {title}\n(.*?)(?=^## )", TEXT, re.S | re.M).group(1)


def blocks(text):
    """The shell blocks, each a list of lines without remarks."""
    found = re.findall(r"^ *```sh\n(.*?)^ *```$", text, re.S | re.M)
    return [[re.sub(r"\s{2,}# .*", "", line).strip() for line in block.splitlines()] for block in found]


def inline(text, begin):
    """The one command in the running text that begins so."""
    found = set(re.findall(rf"`({re.escape(begin)}[^`]*)`", re.sub(r"\s*\n\s+", " ", text)))
    assert len(found) == 1, found
    return found.pop()


class Readme(Scenario):
    options = {"debian": True, "adopted": False, "sets": {"max_slot_wal_keep_size": "1GB"},  # as step 1 has it
               "checkout": True}

    @classmethod
    def setUpClass(cls):
        """The lines that build the package run on this machine: the hosts have no compiler and reach no mirror."""
        (lines,) = blocks(section("Install"))
        cls.addClassCleanup(lambda: run("cmake", "-DPGCM_TESTS=ON", SOURCE / "build/release").expect(0))
        for line in lines[:-1]:
            run("env", "--chdir", SOURCE, "sh", "-c", line, seconds=600).expect(0)

    def setUp(self):
        super().setUp()
        self.hosts = {node.name: node.machine for node in self.cluster}

    def everywhere(self, line, code=0, folder="/root", **how):
        return [host.shell(line, folder, **how).expect(code) for host in self.hosts.values()]

    def install(self, primary):
        """The package on two hosts; `cmake --install` on the third."""
        text = section("Install")
        (lines,) = blocks(text)
        first, second, third = self.hosts.values()
        for host in (first, second):
            host.shell(lines[-1], SOURCE).expect(0)
        third.shell(inline(text, "sudo cmake --install"), SOURCE).expect(0)
        for told in self.everywhere("command -v pgcm && pgcm --version"):
            self.assertRegex(told.out, r"^/usr/bin/pgcm\npgcm \d")
        refused = second.shell("pgcm status").expect(2).err
        self.assertIn("pgcm config init", refused, "what to do with the example that came with the package")

    def adopt(self, primary):
        text = section("Adopt an existing cluster")
        steps, looks, _ = blocks(text)
        host = self.hosts[primary.name]
        host.shell("sudo -u postgres " + inline(text, "psql -X -d postgres -f"), SOURCE).expect(0)
        for role in ("pgcm", "replicator"):
            primary.sql(f"ALTER ROLE {role} PASSWORD '{self.cluster.password[role]}'")
        for node in self.cluster:
            self.cluster.allow_pgcm(node)

        host.shell("install -d -m 0777 /root/work").expect(0)
        found = host.shell(inline(text, "sudo -u postgres pgcm config init"), "/root/work").expect(0)
        self.assertEqual(found.err, "", "all is found")
        toml = host.read("/root/work/pgcm.toml")
        self.assertIn('mode = "manual"', toml)
        self.assertIn('replication_conninfo = "user=replicator"', toml)
        self.assertEqual(re.findall('^name = "(p.)"', toml, re.M), ["p1", "p2", "p3"])
        for each in self.hosts.values():
            each.put("/root/work/pgcm.toml", toml)
        *installs, check = steps
        for line in installs:
            self.everywhere(line, folder="/root/work")
        self.check(check)

        before = self.facts()
        status, elect, follow = looks
        for told in self.everywhere(status + " --json", 3):  # no agent leads yet
            self.assertEqual((told.json["primary"], [alert["code"] for alert in told.json["alerts"]]),
                             (primary.name, ["primary_without_lease"]))
        for told in self.everywhere(elect + " --json"):
            self.assertEqual(told.json["primary"], primary.name)
        for each in self.hosts.values():
            if each is not host:
                each.shell(follow, "/").expect(0)
        watch = inline(text, "sudo -u postgres pgcm watch")
        for told in self.everywhere(f"timeout 3 {watch}", 124):
            self.assertIn("pgcm begins", told.err)
        self.assertEqual(self.facts(), before, "looking changes nothing")

    def check(self, line):
        """What it finds is mended by the SQL that it gives."""
        def warnings(host):
            told = host.shell(line + " --json", "/root/work").json["findings"]
            return [finding for finding in told if finding["severity"] != "notice"]
        host = next(iter(self.hosts.values()))
        for finding in warnings(host):
            for statement in finding["sql"]:
                self.cluster[finding["node"]].sql(statement)
        for host in self.hosts.values():
            until(lambda: f"nothing to mend: {warnings(host)}", lambda: not warnings(host), 20)

    def facts(self):
        return self.cluster.roles(), {node.name: node.postmaster() for node in self.cluster}

    def watched(self, host):
        """What the cluster looks like from a host, when it is healthy."""
        status = host.shell("sudo -u postgres pgcm status --json", "/")
        return status.json if status.code == 0 else None

    def log(self, host):
        return self.cluster[host.name].log(everything=True)

    def logs(self):
        return [self.log(host) for host in self.hosts.values()]

    def wait_healthy(self, host):
        def told():
            return "\n".join(["a healthy cluster", str(host.shell("sudo -u postgres pgcm status --table", "/")), *self.logs()])
        return until(told, lambda: self.watched(host), 40)

    def start_and_try(self, primary):
        """Step 8 and 9."""
        text = section("Adopt an existing cluster")
        change, start = blocks(text)[-1]
        self.everywhere(change)
        before = self.facts()
        host = self.hosts[primary.name]
        for each in sorted(self.hosts.values(), key=lambda each: each is host):
            each.shell(start, "/").expect(0)
        self.wait_healthy(host)
        self.assertEqual(self.facts(), before, "\n".join(self.logs()))
        host.shell(inline(text, "systemctl restart"), "/").expect(0)
        self.wait_healthy(host)
        self.assertEqual(self.facts(), before, "a restart of the agent leaves the server alone")

        host.shell("systemctl stop pgcm-watch", "/").expect(0)
        self.cluster.stop_server(primary)
        new = self.cluster.wait_primary(primary)
        with Writer(self.cluster) as writer:
            writer.wait_rows(5, new)
        host.shell("systemctl start pgcm-watch", "/").expect(0)
        status = self.wait_healthy(host)
        self.assertEqual(status["primary"], new.name)
        self.assertEqual(writer.lost(new), [])

    def uninstall(self):
        (lines,) = blocks(section("Uninstall"))
        disable, purge, remove_files, remove_folders = lines
        before = self.facts()
        self.everywhere("""sed -i '/^\\[failover\\]/a quorum = "any"' /etc/pgcm/pgcm.toml && systemctl reload pgcm-watch""")
        for host in self.hosts.values():
            until(lambda: f"the new configuration\n{self.log(host)}", lambda: "read again" in self.log(host))
        self.everywhere(disable)
        _, packaged, copied = self.hosts.values()
        packaged.shell(purge, stdin="y\n").expect(0)
        for line in (remove_files, remove_folders):
            copied.shell(line, SOURCE).expect(0)
        for host in (packaged, copied):
            left = host.shell("find /etc /usr /var/lib -name '*pgcm*' -not -path '/usr/src/*' -not -path '*/dpkg/*'"
                              " -not -path '*/pg_replslot/*'", "/")  # the standbys use them
            self.assertEqual(left.expect(0).out, "")
        primary = self.cluster.primary()
        (statements,) = re.findall(r"^```sql\n(.*?)^```$", section("Uninstall"), re.S | re.M)
        for statement in statements.splitlines():
            primary.sql(statement)
        self.assertEqual(primary.sql("SELECT datname FROM pg_database WHERE datname = 'pgcm'"), [])
        self.assertEqual(primary.sql("SELECT rolname FROM pg_roles WHERE rolname IN ('pgcm', 'replicator')"), [("replicator",)])
        self.assertEqual(self.facts(), before, "the servers go on")
        self.assertTrue(self.cluster.is_well(), "and stream")

    def test_as_it_stands(self):
        primary = until("a primary", self.cluster.primary)
        until("all stream", self.cluster.is_well)
        self.install(primary)
        self.adopt(primary)
        self.start_and_try(primary)
        self.uninstall()


if __name__ == "__main__":
    main()
