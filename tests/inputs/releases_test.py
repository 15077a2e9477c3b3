"""What earlier releases accepted and wrote is still read, with the same meaning."""
import json
import subprocess
import unittest

from command import RELEASES, SHOW, CommandTest, cluster

FIRST, SECOND = RELEASES / "02f289d", RELEASES / "1b31de0"


class Configuration(CommandTest):
    def test_example_of_the_first_release(self):
        text = (FIRST / "pgcm.toml").read_text()
        shown = self.document(SHOW, text)
        self.assertEqual(shown["lease"]["ttl_ms"], 10_000)
        etcd = 'etcd = ["https://e1:2379"]\nca = "/a"\ncert = "/b"\nkey = "/c"'
        lease = self.document(SHOW, text.replace("etcd = []", etcd))["lease"]
        self.assertEqual(lease, {**shown["lease"], "etcd": ["https://e1:2379"], "ca": "/a", "cert": "/b", "key": "/c"})

    def test_timings_that_need_the_former_ttl(self):
        for setting, ttl in (('timing.scan_period = "3999ms"', 7000), ('timing.scan_period = "4s"', 10_000),
                             ('timing.scan_period = "5s"', 10_000), ('timing.probe_timeout = "5999ms"', 10_000),
                             ('lease.fence_margin = "9s"\nfailover.quorum = "any"', 10_000)):
            self.assertEqual(self.document(SHOW, f"{setting}\n{cluster()}")["lease"]["ttl_ms"], ttl, setting)
        self.assertIn("must be under", self.error(SHOW, f'timing.scan_period = "5s"\nlease.ttl = "7s"\n{cluster()}'))

    def test_placeholders_between_backquotes(self):
        for command in ("echo `echo {node}`", r'''echo "`echo \"a  {node}\" \$0`" '`a`' \`''',
                        r"echo `(echo {node} \`echo b\`)`"):
            loaded = self.document(SHOW, f"commands.start = {json.dumps(command)}\n{cluster()}")["commands"]["start"]
            self.assertIn("$(", loaded)
            self.assertEqual(*(subprocess.check_output(["sh", "-c", text]) for text in (command, loaded)))

    def test_stored_membership(self):
        text = (SECOND / "pgcm.toml").read_text().replace("/srv/p2/data.pgcm", str(SECOND))
        self.assertNotIn("p3", text.replace(str(SECOND), ""))
        self.assertEqual([node["name"] for node in self.document(SHOW, text)["nodes"]], ["p1", "p2", "p3"])


class Documents(CommandTest):
    def test_views(self):
        for release, primary in ((FIRST, "p1"), (SECOND, "p2")):
            self.assertEqual(self.document("elect --view", release / "view.json")["primary"], primary)

    def test_journals_replay_as_the_same(self):
        for journal in (FIRST / "journal.ndjson", SECOND / "journal.ndjson"):
            decisions = journal.read_text().count("pgcm.record/1")
            for command in ("elect --replay", "elect --view"):
                self.assertEqual(self.document(command, journal)["same"], decisions)
            self.assertTrue(self.document("history --explain 1 --journal", journal)["decided_again_the_same"])
            entries = self.document("history --journal", journal)["entries"]
            self.assertNotIn("damage", [entry["kind"] for entry in entries])

    def test_another_decision_still_differs(self):
        text = (FIRST / "journal.ndjson").read_text()
        for old, new in (('"actions":[]', '"actions":[{"action":"promote"}]'), ('"follows"', '"paused"'),
                         ('"follows","node":"p1"', '"follows","node":"p3"'), ('"kind":"none"', '"kind":"seek"'),
                         ('"fence_in_ms":null', '"fence_in_ms":5')):
            self.assertEqual(self.document("elect --replay", text.replace(old, new), code=1)["same"], 0)


if __name__ == "__main__":
    unittest.main()
