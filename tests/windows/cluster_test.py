#!/usr/bin/python3
"""Three agents and servers for Windows: a crash, a switchover, and the way back. One configuration has lines as Windows
ends them, paths with backslashes, and folders with spaces."""
import unittest

from wine import POSTGRES, Node, OnWindows, on_windows, until

CONFIGURATION = """
[cluster]
name = "windows"
local = "{name}"
dbname = "postgres"
{nodes}
[postgres]
data_dir = '{data}'
bin_dir = '{programs}'
replication_conninfo = "user=postgres"

# A new session takes a second here: each is a program that wine starts.
[timing]
scan_period = "2s"
probe_timeout = "5s"
suspect_after = "5s"

[sync]
mode = "quorum"
strict = true

[lease]
ttl = "25s"
fence_margin = "7s"
port = {lease}

[serve]
listen = "127.0.0.1:{http}"

[state]
dir = '{state}'
"""


class Cluster(OnWindows):
    def setUp(self):
        self.nodes = [Node(self.windows, name) for name in ("w1", "w2", "w3")]
        for node in self.nodes:
            self.windows.run("mkdir", node.dir)
            members = "".join(f'\n[[node]]\nname = "{one.name}"\nconninfo = "host=127.0.0.1 port={one.port} user=postgres"\n'
                              for one in self.nodes)
            text = CONFIGURATION.format(
                name=node.name, nodes=members, data=on_windows(node.data), programs=on_windows(POSTGRES / "bin"),
                lease=node.lease, http=node.http, state=on_windows(node.dir / "state"))
            self.write(node.dir / "pgcm.toml", text.replace("\n", "\r\n"))

    def write(self, path, text, how="w"):
        with open(path, how, newline="", encoding="utf-8") as file:
            file.write(text)

    def told(self):
        return "\n".join(node.told() for node in self.nodes)

    def make_servers(self):
        first = self.nodes[0]
        made = self.windows.run("wine", POSTGRES / "bin/initdb.exe", "-D", on_windows(first.data), "-U", "postgres", "-A",
                                "trust", "-E", "UTF8", "--no-locale", "-N", "-k")
        self.assertEqual(made.returncode, 0, made.stderr)
        self.write(first.data / "postgresql.conf", f"\nport = {first.port}\nlisten_addresses = '127.0.0.1'\n"
                   "max_connections = 50\nshared_buffers = 16MB\nlogging_collector = off\n", "a")
        self.start_server(first)
        for node in self.nodes[1:]:
            copied = self.windows.run("wine", POSTGRES / "bin/pg_basebackup.exe", "-h", "127.0.0.1", "-p", first.port, "-U",
                                      "postgres", "-D", on_windows(node.data), "-R", "-c", "fast", "-X", "stream")
            self.assertEqual(copied.returncode, 0, copied.stderr)
            conf = (node.data / "postgresql.conf").read_text()
            self.write(node.data / "postgresql.conf", conf.replace(f"port = {first.port}", f"port = {node.port}"))
            self.start_server(node)

    def start_server(self, node):
        self.windows.start(node.dir / "pg_ctl.log", POSTGRES / "bin/pg_ctl.exe", "start", "-D", on_windows(node.data), "-l",
                           on_windows(node.dir / "server.log"))
        until(lambda: f"{node.name} answers\n{(node.dir / 'server.log').read_text()}", node.role)

    def healthy(self, primary=None):
        def found():
            told = [node.status() for node in self.nodes]
            leads = {one.get("primary") for one in told}
            right = all(one.get("verdict") == "healthy" for one in told) and len(leads) == 1
            return right and (primary is None or leads == {primary.name}) and next(iter(leads))
        name = until(lambda: f"healthy: {[node.status().get('alerts') for node in self.nodes]}\n{self.told()}", found, 180)
        # The agents' own verdict omits the alerts of their first seconds, when a failover would not work yet.
        waited = self.windows.pgcm("-c", self.nodes[0].dir / "pgcm.toml", "--timeout", "90s", "status", "--wait")
        self.assertEqual(waited.returncode, 0, f"{waited.stdout}\n{waited.stderr}\n{self.told()}")
        return next(node for node in self.nodes if node.name == name)

    def test_a_crash_a_switchover_and_the_way_back(self):
        self.make_servers()
        for node in self.nodes:
            node.start_agent()
        old = self.healthy(self.nodes[0])
        self.assertIsNotNone(old.sql("CREATE TABLE kept AS SELECT 1 AS row"))

        old.lose()
        new = until(self.told, lambda: next((node for node in self.nodes[1:] if node.role() == "primary"), None), 180)
        self.assertEqual(new.sql("SELECT row FROM kept"), "1")
        old.start_agent()
        self.assertIs(self.healthy(new), new)
        self.assertEqual(old.role(), "standby")
        self.assertIn("pg_rewind: Done!", old.told())
        self.assertNotIn("pg_basebackup", old.told())

        done = self.windows.pgcm("-c", new.dir / "pgcm.toml", "--timeout", "120s", "switchover", "--to", old.name,
                                 "--yes")
        self.assertEqual(done.returncode, 0, f"{done.stderr}\n{self.told()}")
        self.assertIs(self.healthy(old), old)
        self.assertEqual(new.role(), "standby")


if __name__ == "__main__":
    unittest.main()
