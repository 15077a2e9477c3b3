#!/usr/bin/python3
"""README's first command, exactly as written, in a checkout that has never been built."""
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from urllib.request import Request

from cluster import HTTP, PGCM, SOURCE
from kept_logs import KeepsLogs
from manual import blocks
from processes import processes_of, run
from scenario import main

COMMAND = blocks("README.md", "Try it")[0][0]
TOOLCHAINS = "build/toolchains"


class Quickstart(KeepsLogs, unittest.TestCase):
    def setUp(self):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-live-"))
        self.addCleanup(shutil.rmtree, self.base)
        self.base.chmod(0o755)
        self.checkout, self.tmp, self.bin = self.base / "checkout", self.base / "t m p", self.base / "bin"
        shutil.copytree(SOURCE, self.checkout,
                        ignore=lambda folder, _: ["build", ".git"] if Path(folder) == SOURCE else [])
        self.bin.mkdir()
        self.tmp.mkdir()
        self.tmp.chmod(0o1777)
        self.as_user = []
        self.addCleanup(self.enter, f"{COMMAND} --stop")

    def log_folder(self):
        return self.base

    def provide_toolchain(self):
        """One that .ci/toolchain has installed is copied: ccache knows its headers by their paths in the checkout."""
        if Path(shutil.which("c++")).resolve().is_relative_to(SOURCE / TOOLCHAINS):
            for part in ("bin", "gcc", "cmake"):
                shutil.copytree(SOURCE / TOOLCHAINS / part, self.checkout / TOOLCHAINS / part, symlinks=True)
        else:
            for tool in ("c++", "cmake"):
                (self.bin / tool).symlink_to(shutil.which(tool))

    def enter(self, line):
        """Nothing of the test's environment gets in but HOME, where ccache has what tests/run has just compiled."""
        caches = [f"{name}={os.environ[name]}" for name in ("CCACHE_DIR", "XDG_CACHE_HOME") if name in os.environ]
        return run(*self.as_user, "env", "-i", f"--chdir={self.checkout}", f"PATH={self.bin}:/usr/bin:/bin",
                   f"HOME={Path.home()}", f"TMPDIR={self.tmp}", *caches, "bash", "-c", line, seconds=600)

    def assert_failover_is_shown(self, output):
        text = output.expect(0).out
        self.assertRegex(text, r"(?m)^== p2: pgcm join 127\.0\.\d+\.11:\d+$")
        before, after = text.split("== Killing the primary's server")
        self.assertRegex(before, r"quickstart +healthy +primary p1 ")
        self.assertRegex(after, r"failover +p[23] is the primary, in place of p1")
        self.assertRegex(after, r"(?m)^  p1 +standby +accepting +2 ")
        self.assertRegex(after, r"Writes were refused for \d+ ms; rows acknowledged: [1-9]\d+\n")

    def assert_nothing_is_left(self):
        self.assertEqual(list(self.tmp.iterdir()), [])
        self.assertEqual(processes_of(self.base), {})

    @unittest.skipIf(os.path.exists("/usr/bin/pgcm"), "pgcm is installed, so quickstart would not build it")
    def test_builds_pgcm(self):
        self.provide_toolchain()
        output = self.enter(COMMAND)
        self.assert_failover_is_shown(output)
        self.assertIn("== Building pgcm", output.out)
        self.assert_nothing_is_left()

    def test_installed_pgcm_at_the_terminal_of_an_ordinary_user(self):
        shutil.copy(PGCM, self.bin / "pgcm")
        if os.geteuid() == 0:
            shutil.chown(self.checkout, "nobody")
            self.as_user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        output = self.enter(f"SHELL=/bin/sh script --quiet --return --command '{COMMAND}' /dev/null")
        self.assert_failover_is_shown(output)
        self.assertIn("== Taking the installed pgcm", output.out)

        hints = dict(re.findall(r"(?m)^(its page|look at it|stop it): +(.*)$", output.out))
        with HTTP.open(Request(hints["its page"], headers={"Accept": "text/html"}), timeout=10) as page:
            self.assertIn(b"<html", page.read())
        self.assertEqual(self.enter(hints["look at it"].removesuffix("--watch")).expect(0).json["verdict"], "healthy")
        self.enter(hints["stop it"]).expect(0)
        self.assert_nothing_is_left()

    def test_a_failure_leaves_nothing(self):
        self.enter(f"PGCM=/bin/false {COMMAND}").expect(1)
        self.assert_nothing_is_left()

    def test_a_foreign_directory_is_refused(self):
        (self.tmp / "precious").touch()
        refused = self.enter(f'PGCM=/bin/false {COMMAND} --dir "$TMPDIR"').expect(1)
        self.assertIn("is not a quickstart cluster", refused.err)
        self.assertEqual([path.name for path in self.tmp.iterdir()], ["precious"])


if __name__ == "__main__":
    main()
