"""The test runner itself: every test is in a group, and failures, skips and wrong usage are reported."""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]

FAILING_SCENARIO = """
from scenario import Scenario, main

class Fails(Scenario):
    options = {"nodes": 1, "sync": False}

    def make_cluster(self):
        cluster = super().make_cluster()
        cluster.start_agents()
        print("cluster in", cluster.base)
        raise AssertionError("on purpose")

    def test_it(self):
        self.fail("the set-up did not fail")

main()
"""


def run(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100, **options)


class Tiers(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pgcm-tiers-")))

    def ctest(self, definitions, *options):
        (self.folder / "CTestTestfile.cmake").write_text(definitions)
        return run("ctest", *options, cwd=self.folder)

    def test_every_test_is_in_one_group_of_the_runner(self):
        groups = set(run(TESTS / "run", "--help").stdout.partition("Groups:")[2].split())
        tests = json.loads(self.ctest(f'subdirs("{os.environ["PGCM_BUILD"]}")', "--show-only=json-v1").stdout)["tests"]
        for test in tests:
            labels = next((one["value"] for one in test["properties"] if one["name"] == "LABELS"), [])
            self.assertEqual(len(groups.intersection(labels)), 1, test["name"])
        files = {str(path) for kind in ("py", "sh") for path in TESTS.glob(f"*/*_test.{kind}")}
        self.assertEqual(files - {word for test in tests for word in test.get("command", [])}, set())

    def test_wrong_usage(self):
        for words, error in ((["--full", "nosuch"], 'unknown group "nosuch"'), (["hosts"], "needs --full"),
                             (["--quick", "--full"], "cannot be combined"), (["-R"], "needs a pattern"),
                             (["--fast"], 'unknown option "--fast"'), (["--release", "wal"], "runs every test"),
                             (["--list", "-R", "tiers", "-R", "mistyped"], 'no test matches "mistyped"')):
            refused = run(TESTS / "run", *words)
            self.assertEqual(refused.returncode, 2, words)
            self.assertIn(error, refused.stdout)

    def test_hosts_need_a_cgroup_hierarchy(self):
        without_cgroups = ["unshare", "--mount", "sh", "-c", 'umount --all --lazy --types cgroup2; exec "$@"', "sh"]
        done = run(TESTS / "needs", "root", "--", *without_cgroups, TESTS / "needs", "hosts", "--", "true")
        self.assertEqual(done.returncode, 77, done.stdout)

    def test_a_failing_live_test_keeps_its_logs_and_nothing_else(self):
        failed = run(sys.executable, "-B", "-c", FAILING_SCENARIO, cwd=TESTS / "live")
        self.assertIn("AssertionError: on purpose", failed.stdout)
        kept = Path(re.search(r"(?m)^logs kept in (.*)$", failed.stdout).group(1))
        self.addCleanup(shutil.rmtree, kept)
        self.assertIn("pgcm begins", (kept / "cluster/p1/agent.log").read_text())
        self.assertIn("starting PostgreSQL", (kept / "cluster/p1/server.log").read_text())
        self.assertFalse(Path(re.search(r"cluster in (.*)", failed.stdout).group(1)).exists())


if __name__ == "__main__":
    unittest.main()
