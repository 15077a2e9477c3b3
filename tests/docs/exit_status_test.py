"""Commands exit as their man pages say, as far as that shows without a server."""
import fcntl
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import told

LOCAL_CHANGES = ("promote --yes", "demote --yes", "follow", "sync-standby")
NEED_A_PRIMARY = ("switchover --yes", "pause", "pause p2 --yes", "rebuild p2 --yes", "restart p2 --yes",
                  "restart --rolling --yes", "remove p2 --yes", "alter p2 priority=5", "config set sync.strict=true",
                  "settings work_mem=8MB --yes", "hba remove 1 --yes", "operation", "join", "maintenance p2 --yes",
                  "rotate --yes")
REQUIRED_ARGUMENTS = {"alter": "p2 priority=5", "remove": "p2", "rebuild": "p2", "restart": "p2", "config": "show",
                      "witness": "remove w", "pooler": "list", "upgrade": "--finish", "maintenance": "p2",
                      "backup": "now", "restore": "--finish"}


def documented(page):
    headings = re.findall(r"^\.It ([\d ,]+)$", told.man_section(page, "EXIT STATUS"), re.M)
    return {int(number) for heading in headings for number in heading.split(",")}


class ExitStatus(unittest.TestCase):
    """Two nodes that are down: their Unix sockets do not exist."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.state = self.folder / "state"
        self.state.mkdir()
        self.config = self.folder / "pgcm.toml"
        self.config.write_text(f'[cluster]\nname = "orders"\nlocal = "p1"\n{self.node("p1")}{self.node("p2")}'
                               f'[postgres]\nmanaged = false\ndata_dir = "{self.folder}/data"\n'
                               f'[state]\ndir = "{self.state}"\n')

    def node(self, name):
        return f'[[node]]\nname = "{name}"\nconninfo = "host={self.folder}/{name}"\n'

    def assert_documented(self, command, status):
        self.assertIn(status, documented(f"pgcm-{command}.1"), f"pgcm-{command}(1) lacks this status")

    def expect(self, status, command, **more):
        done = told.run(told.PGCM, "-c", self.config, *command.split(), **more)
        self.assertEqual(done.returncode, status, f"{command}: {done.stderr}")
        self.assert_documented(command.split()[0], status)
        return done

    def test_each_page_uses_the_statuses_of_the_overview(self):
        ended_by_sigterm = 143
        for command in told.COMMANDS:
            self.assertLessEqual(documented(f"pgcm-{command}.1"), documented("pgcm.1") | {ended_by_sigterm}, command)

    def test_an_invalid_configuration(self):
        self.config.write_text("[cluster\n")
        for command in sorted(set(told.COMMANDS) - {"init"}):  # init inspects the host first
            done = self.expect(2, f"{command} {REQUIRED_ARGUMENTS.get(command, '')}")
            self.assertIn(str(self.config), done.stderr)

    def test_reports_without_a_primary(self):
        for status, command in ((0, "probe"), (0, "dsn"), (0, "pooler list"), (0, "resume"), (2, "config check"),
                                (2, "history"), (4, "status"), (2, "status --plugin"), (5, "elect")):
            self.expect(status, command)

    def test_changes_without_a_primary(self):
        for command in LOCAL_CHANGES + NEED_A_PRIMARY:
            self.expect(5, command)

    def test_verdicts_of_saved_views(self):
        view = json.loads(self.expect(0, "probe").stdout)
        view["nodes"][0].update(reach="accepting", role="primary")
        self.expect(3, "status --view -", input=json.dumps(view))
        self.expect(1, "status --plugin --view -", input=json.dumps(view))
        self.expect(0, "elect --view -", input=json.dumps(view))
        self.expect(3, "status --plugin --view -", input="{")

    def test_a_node_that_is_busy(self):
        with open(self.state / "operation.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            for command in LOCAL_CHANGES:
                self.expect(6, command)

    def test_a_second_agent_and_a_signal(self):
        agent = self.enterContext(subprocess.Popen([told.PGCM, "-c", self.config, "watch"], env=told.BARE, text=True,
                                                   stderr=subprocess.PIPE))
        self.addCleanup(agent.kill)
        self.assertTrue(any("pgcm begins" in line for line in agent.stderr))
        self.expect(6, "watch")

        agent.terminate()
        agent.communicate(timeout=60)
        self.assertEqual(agent.returncode, 0)
        self.assert_documented("watch", 0)

    def test_the_agent_of_a_removed_node(self):
        members = {"schema": "pgcm.members/1", "cluster": "orders", "edition": "1.1", "toml": self.node("p2")}
        (self.state / "members.json").write_text(json.dumps(members))
        self.assertIn("no longer a member", self.expect(5, "watch").stderr)


if __name__ == "__main__":
    unittest.main()
