#!/usr/bin/python3
"""The unit tests that need no server, and the stories, of a program for Windows; and its packages."""
import unittest
import zipfile
from pathlib import Path

from wine import BUILD, SOURCE, TESTS, OnWindows, until

CONFIGURATION = """
[cluster]
name = "installed"
local = "w1"
[[node]]
name = "w1"
conninfo = "host=127.0.0.1"
"""


class Units(OnWindows):
    def test_rooms_without_effects(self):
        for name in TESTS:
            done = self.windows.run("wine", BUILD / f"tests/{'stories/' if name == 'stories' else ''}{name}.exe",
                                    "--gtest_brief=1")
            self.assertEqual(done.returncode, 0, done.stdout[-4000:])
            self.assertRegex(done.stdout, r"\[  PASSED  \] [1-9]\d* tests?\.")

    def test_version_and_errors(self):
        self.assertRegex(self.windows.pgcm("--version").stdout, r"^pgcm \d")
        for word in ("install", "start", "stop", "remove"):
            self.assertRegex(self.windows.pgcm("service", "--help").stdout, rf"(?m)^ +{word} ")
        refused = self.windows.pgcm("-c", r"Z:\none\pgcm.toml", "status")
        self.assertEqual(refused.returncode, 2, refused.stderr)
        self.assertIn(r"Z:\none\pgcm.toml: cannot be read", refused.stderr)

    def test_packages(self):
        packed, = (SOURCE / "build/packages").glob("pgcm-*-windows-x64.zip")
        with zipfile.ZipFile(packed) as archive:
            names = {name.partition("/")[2] for name in archive.namelist()}
        self.assertLessEqual({"bin/pgcm.exe", "doc/pgcm/README.md", "doc/pgcm/LICENSE"}, names)
        self.check_installer(packed.with_suffix(".exe"))

    def check_installer(self, installer):
        """Into the folder of a server, and out of it again: its own files stay, and no service without a program."""
        windows, folder = self.windows, r"C:\Program Files\PostgreSQL\15"
        seen = Path(windows.environment["WINEPREFIX"]) / "drive_c/Program Files/PostgreSQL/15"
        windows.run("mkdir", "-p", seen / "bin")
        windows.run("tee", seen / "bin/postgres.exe", input="not ours")
        windows.run("tee", windows.base / "pgcm.toml", input=CONFIGURATION)
        pgcm = folder + r"\bin\pgcm.exe"
        self.assertEqual(windows.run("wine", installer, "/S", "/D=" + folder).returncode, 0)
        installed = windows.run("wine", pgcm, "-c", windows.base / "pgcm.toml", "service", "install")
        self.assertEqual(installed.returncode, 0, installed.stderr)
        service = ("wine", "reg", "query", r"HKLM\SYSTEM\CurrentControlSet\Services\pgcm")
        self.assertIn(pgcm, windows.run(*service).stdout)
        self.assertEqual(windows.run("wine", folder + r"\uninstall-pgcm.exe", "/S").returncode, 0)
        until("only the other file is left", lambda: [file.name for file in seen.rglob("*")] == ["bin", "postgres.exe"])
        self.assertNotEqual(windows.run(*service).returncode, 0)


if __name__ == "__main__":
    unittest.main()
