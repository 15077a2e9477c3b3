"""The queue of tests/runner, with the real ctest on small commands."""
import contextlib
import io
import multiprocessing
import os
import select
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "runner"))

import artifacts  # noqa: E402
from entries import LIVE, SOURCE, Entry, live_classes, machine_has, registered  # noqa: E402
from junit import write_junit  # noqa: E402
from report import report  # noqa: E402
from results import Attempt, Results  # noqa: E402
from schedule import SLOTS_PER_CORE, properties, run_queue  # noqa: E402


class Queue(unittest.TestCase):
    def setUp(self):
        # Not in /tmp, which the entries do not share.
        self.source = Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ["PGCM_BUILD"])))
        for name in ("build", "tests"):
            (self.source / name).mkdir()

    def entry(self, name, script, *labels, **fields):
        return Entry(name, ["sh", "-c", script], ["default", *labels], str(self.source / "build"), **fields)

    def summary(self, *entries, allows_skips=True):
        with contextlib.redirect_stdout(io.StringIO()) as text:
            return report(list(entries), Results(self.source), allows_skips), text.getvalue()

    def run_all(self, *entries):
        run_queue(list(entries), Results(self.source))
        return self.summary(*entries)

    def trace(self):
        return (self.source / "build/trace").read_text().split()

    def test_failures(self):
        status, text = self.run_all(self.entry("good", "true"), self.entry("bad", "echo FAIL: the reason; exit 1"),
                                    Entry("unbuilt", [], ["default"]), self.entry("hung", "sleep 600", timeout=1))
        self.assertEqual(status, 1)
        for part in ("-- bad failed\nFAIL: the reason", "-- unbuilt failed", "-- hung failed\nFAIL: no result within",
                     "\n1 passed, 3 failed, 0 skipped\n"):
            self.assertIn(part, text)

    def test_junit(self):
        entries = [self.entry("good", "true"), self.entry("bad", r"printf '<\033\377'; exit 1"),
                   self.entry("unfit", "exit 77")]
        self.run_all(*entries)
        write_junit([*entries, self.entry("not_run", "true")], Results(self.source))
        suite = ElementTree.parse(self.source / "build/test-results/default.xml").getroot()
        self.assertEqual(suite.attrib, {"name": "default", "tests": "4", "failures": "2", "skipped": "1"})
        self.assertEqual(suite.findtext("testcase[@name='bad']/system-out"), "<?\ufffd")

    def test_summary_reads_a_junit_file(self):
        file = self.source / "build/test-results/default.xml"

        def assert_summary(status, part):
            done = subprocess.run([SOURCE / "tests/summary", file], capture_output=True, text=True)
            self.assertEqual((done.returncode, done.stderr), (status, ""))
            self.assertIn(part, done.stdout)

        entries = [self.entry("good", "true"), self.entry("unfit", "echo skipped: no root; exit 77"),
                   self.entry("bad", "echo FAIL: the reason; exit 1")]
        self.run_all(*entries)
        assert_summary(1, "group default failed")
        write_junit(entries[:2], Results(self.source))
        assert_summary(0, "unfit skipped: no root\n1 passed, 0 failed, 1 skipped\n")
        write_junit(entries, Results(self.source))
        assert_summary(1, "-- bad failed\nFAIL: the reason")
        file.write_text(file.read_text()[:100])
        assert_summary(1, "group default failed")

    def test_a_skip_fails_only_a_release(self):
        (self.source / "build/case.py").write_text(
            "import unittest\nclass Case(unittest.TestCase):\n def test(self): self.skipTest('no')\nunittest.main()")
        entries = (self.entry("unfit", f'PATH=/nonexistent /bin/bash "{SOURCE}/tests/needs" micromamba -- true'),
                   self.entry("each_case", f"{sys.executable} case.py"))
        status, text = self.run_all(*entries)
        self.assertEqual(status, 0)
        self.assertIn("unfit skipped: needs micromamba", text)
        self.assertIn("\n0 passed, 0 failed, 2 skipped\n", text)
        self.assertEqual(self.summary(*entries, allows_skips=False)[0], 1)

    def test_an_interrupted_run_continues_and_a_changed_tree_is_untested(self):
        interrupt_once = "[ -e once ] || { touch once; kill -INT $PPID; sleep 600; }"
        entries = (self.entry("first", "echo first >>trace"),
                   self.entry("second", f"{interrupt_once}; echo second >>trace", "unconfined"))
        status, text = self.run_all(*entries)
        self.assertEqual(status, 1)
        self.assertIn("1 not run on this tree\n1 passed, 0 failed", text)
        self.assertEqual(self.run_all(*entries)[0], 0)
        self.assertEqual(self.trace(), ["first", "second"])

        (self.source / "new.cpp").touch()
        self.assertIn("2 not run", self.summary(*entries)[1])
        (self.source / "new.cpp").unlink()
        self.assertEqual(self.summary(*entries)[0], 0)

    def test_a_result_during_an_edit_belongs_to_neither_tree(self):
        entry = self.entry("editor", "touch ../new.cpp")
        self.assertIn("1 not run", self.run_all(entry)[1])
        (self.source / "new.cpp").unlink()
        self.assertIn("1 not run", self.summary(entry)[1])

    def test_an_edit_that_was_undone_counts_too(self):
        (self.source / "rule.cpp").write_text("broken\n")
        entry = self.entry("stasher", "echo mended >../rule.cpp; echo broken >../rule.cpp")
        self.assertIn("1 not run", self.run_all(entry)[1])

    def test_a_result_holds_only_for_its_settings(self):
        entry = self.entry("good", "true")
        with mock.patch.dict(os.environ, GTEST_FILTER="One.*"):
            self.assertEqual(self.run_all(entry)[0], 0)
        self.assertIn("1 not run", self.summary(entry)[1])

    def test_a_case_that_ends_its_program_fails(self):
        (self.source / "exits.py").write_text(
            "import os, unittest\nclass Case(unittest.TestCase):\n def test(self): os._exit(0)\nunittest.main()")
        self.assertIn("0 passed, 1 failed", self.run_all(self.entry("exits", f"{sys.executable} ../exits.py -v"))[1])

    def test_the_entries_end_with_the_runner(self):
        os.mkfifo(self.source / "build/alive")
        entry = self.entry("endless", "exec sleep 600 >alive")
        runner = multiprocessing.Process(target=self.run_all, args=[entry])
        runner.start()
        with open(self.source / "build/alive") as alive:
            runner.terminate()
            self.assertEqual(select.select([alive], [], [], 30)[0], [alive])
        self.assertIn("1 not run", self.summary(entry)[1])

    def test_a_later_pass_does_not_hide_a_failure(self):
        entry = self.entry("intermittent", "! mkdir once")
        self.run_all(entry)
        status, text = self.run_all(entry)
        self.assertEqual(status, 1)
        self.assertIn("It has passed since", text)
        Results(self.source).forget(entry.name)
        self.assertEqual(self.run_all(entry)[0], 0)

    def test_busy_entries_run_in_turn_and_the_longest_first(self):
        walls = {"alone": 90, "short": 10, "long": 50}
        (self.source / "tests/times.txt").write_text(
            "".join(f"{name} {wall} {wall * os.cpu_count()}\n" for name, wall in walls.items()))
        self.run_all(*(self.entry(name, f"echo {name} >>trace; sleep 0.3; echo end >>trace", runs_alone=name == "alone")
                       for name in walls))
        self.assertEqual(self.trace(), ["long", "end", "short", "end", "alone", "end"])
        self.assertNotEqual(Results(self.source).times()["long"][0], walls["long"])

    def test_a_slower_machine_is_not_overloaded_by_the_recorded_times(self):
        (self.source / "tests/times.txt").write_text("passed 100 10\nnew 100 30\n")
        results = Results(self.source)
        for cpu, expected in ((20, 60), (5, 30)):
            results.record("passed", Attempt("passed", 100, cpu, os.devnull))
            self.assertEqual(results.times(), {"passed": (100, cpu), "new": (100, expected)})

    def test_two_sites_get_a_core_whatever_their_average(self):
        entry = Entry("switch", ["true"], ["sites"])
        self.assertEqual(properties(entry, wall=300, cpu=150)["PROCESSORS"], SLOTS_PER_CORE)

    def test_only_an_idle_entry_runs_beside_a_quiet_one(self):
        (self.source / "tests/times.txt").write_text("quiet 90 1\nwaiting 10 0.1\n")
        status, text = self.run_all(self.entry("quiet", "echo quiet >>trace", "quiet"),
                                    self.entry("waiting", "sleep 1; echo waiting >>trace"),
                                    self.entry("computes", "until grep quiet trace; do sleep 0.1; done", "idle",
                                               timeout=10))
        self.assertEqual(status, 0, text)
        self.assertEqual(self.trace(), ["waiting", "quiet"])

    def test_idle_priority(self):
        self.assertEqual(self.run_all(self.entry("computes", "chrt -p $$ | grep SCHED_IDLE", "idle"))[0], 0)

    @unittest.skipUnless(machine_has("root"), "needs root")
    def test_waiting_entries_run_together_and_share_nothing(self):
        (self.source / "tests/times.txt").write_text("one 100 1\ntwo 100 1\n")
        spaces = "cd /proc/self/ns && readlink net pid mnt ipc"
        folders = [f"{place}/{self.source.name}" for place in ("/tmp", "/run/postgresql", "/dev/shm")]
        script = f"mkdir {' '.join(folders)} && ({spaces}) >>trace && until [ $(wc -l <trace) = 8 ]; do sleep 0.1; done"
        status, text = self.run_all(self.entry("one", script, "cluster", timeout=60),
                                    self.entry("two", script, "cluster", "disk", timeout=60))
        self.assertEqual(status, 0, text)
        self.assertEqual(len({*self.trace(), *subprocess.getoutput(spaces).split()}), 12)
        self.assertEqual(list(filter(os.path.exists, folders)), [])

    def test_every_class_and_artifact_is_known(self):
        (self.source / "CTestTestfile.cmake").write_text(f'subdirs("{os.environ["PGCM_BUILD"]}")')
        unqueued = {(file, name) for file, names in live_classes().items() for name in names}
        for entry in registered(self.source):
            self.assertLessEqual(artifacts.used_by(entry), set(artifacts.COMMANDS), entry.name)
            for file in live_classes().keys() & entry.command:
                name, = entry.command[entry.command.index(file) + 1:] or live_classes()[file]
                unqueued.discard((file, name.partition(".")[0]))
            if str(LIVE / "matrix") in entry.command:
                stem, *names = entry.command[entry.command.index("--only") + 1].split(":")
                unqueued -= {(str(LIVE / f"{stem}_test.py"), name) for name in names}
        self.assertEqual(unqueued, set())


if __name__ == "__main__":
    unittest.main()
