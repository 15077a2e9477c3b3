#!/usr/bin/python3
"""The Debian package for 64-bit ARM processors, and the tests that need no server, run by qemu."""
import os
import subprocess
import unittest

from debian_test import SOURCE, mirror, must

BUILD = SOURCE / "build/arm64/pgcm"
SYSTEM = SOURCE / "build/arm64/system"
TESTS = ["stories", *(f"unit_{room}" for room in ("config", "failover", "http", "model", "output", "preflight"))]


def build():
    must("env", f"PGCM_MIRROR={mirror()}", SOURCE / "packaging/build", "arm64")
    os.environ.update(CCACHE_BASEDIR=str(SOURCE), CCACHE_NOHASHDIR="1",  # as the presets have it
                      CCACHE_SLOPPINESS="locale,pch_defines,time_macros")
    must("cmake", "-DPGCM_TESTS=ON", BUILD)
    must("cmake", "--build", BUILD, "--target", *TESTS)


class Arm64(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if "PGCM_TEST_PREPARED" not in os.environ:
            build()

    def test_1_package(self):
        package, = (SOURCE / "build/packages").glob("pgcm_*_arm64.deb")
        self.assertEqual(must("dpkg-deb", "--field", package, "Architecture"), "arm64\n")
        packed = subprocess.run(["dpkg-deb", "--fsys-tarfile", package], stdout=subprocess.PIPE, check=True).stdout
        program = SOURCE / "build/arm64/packed"
        program.write_bytes(subprocess.run(["tar", "-xO", "./usr/bin/pgcm"], input=packed, stdout=subprocess.PIPE,
                                           check=True).stdout)
        program.chmod(0o755)
        self.assertRegex(must("qemu-aarch64-static", "-L", SYSTEM, program, "--version"), r"^pgcm \d")

    def test_2_tests(self):
        told = must("ctest", "--test-dir", BUILD, "--parallel", 2, "-R", f"^({'|'.join(TESTS)})$")
        self.assertIn(f"100% tests passed out of {len(TESTS)}", told)


if __name__ == "__main__":
    unittest.main(failfast=True)
