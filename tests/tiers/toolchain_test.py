"""A copy of .ci/toolchain, on a PATH that has only what each test puts there. Tests have no network, so micromamba is
a script that fills the prefix with programs which print their arguments."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
UTILITIES = "bash cat chmod dirname find mkdir readlink rm sed sort uname".split()

MICROMAMBA = r"""
case " $* " in *" --quiet "*) exec >/dev/null 2>&1 ;; esac  # the real one then hides its errors too
echo "Transaction starting"
while [ "$1" != --prefix ]; do shift; done
prefix=$2
echo "${prefix##*/}" >>"$HOME/installed"
mkdir -p "$prefix/bin" "$prefix/lib"
[ ! -e "$HOME/offline" ] || { : >"$prefix/partial"; echo "No CA certificates found" >&2; exit 1; }
echo "%{T*} %{!static:-rpath $prefix/lib}" >"$prefix/lib/specs"
for name in cmake cpack ctest "$(uname -m)-conda-linux-gnu-g++"; do
    printf '#!/bin/sh\necho %s "$@"\n' "${name##*-}" >"$prefix/bin/$name"
    chmod +x "$prefix/bin/$name"
done
"""


class Toolchain(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.checkout = self.home / "a checkout"
        self.toolchains = self.checkout / "build/toolchains"
        (self.checkout / ".ci").mkdir(parents=True)
        shutil.copy(SOURCE / ".ci/toolchain", self.checkout / ".ci")
        (self.home / "bin").mkdir()
        for name in UTILITIES:
            (self.home / "bin" / name).symlink_to(shutil.which(name))

    def add_program(self, name, script):
        program = self.home / "bin" / name
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)

    def add_versions(self, gcc, cmake):
        self.add_program("c++", f"echo {gcc}")
        self.add_program("cmake", f"printf 'cmake version {cmake}\\n\\nCMake suite\\n'")

    def toolchain(self, *arguments, path=None):
        return subprocess.run([self.checkout / ".ci/toolchain", *arguments], text=True, capture_output=True, timeout=60,
                              env={"PATH": path or str(self.home / "bin"), "HOME": str(self.home)})

    def installed(self):
        return (self.home / "installed").read_text().split()

    def test_accepts_the_toolchain_of_this_build(self):
        done = self.toolchain(path=f"{self.home}/bin:{os.environ['PATH']}")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))
        self.assertFalse(self.toolchains.exists())

    def test_compares_versions_as_numbers(self):
        for gcc, cmake, status in (("16", "4.4.0", 0), ("100.1", "4.10.1", 0), ("9", "4.4.0", 1), ("16", "3.25.1", 1)):
            with self.subTest(gcc=gcc, cmake=cmake):
                self.add_versions(gcc, cmake)
                self.assertEqual(self.toolchain().returncode, status)

    def test_says_what_is_missing_and_changes_nothing(self):
        done = self.toolchain()
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "needs GCC 16 and CMake 4.4.*micromamba")
        self.assertFalse(self.toolchains.exists())

    def test_installs_once_and_works_where_the_checkout_is_moved(self):
        self.add_versions("12", "3.25.1")
        self.add_program("micromamba", MICROMAMBA)
        self.assertEqual(self.toolchain().stdout, f"{self.toolchains}/bin:")
        self.assertEqual((self.toolchains / "gcc/lib/specs").read_text(), "%{T*} %{!static:}\n")
        (self.home / "bin/micromamba").unlink()
        self.assertEqual(self.toolchain().stdout, f"{self.toolchains}/bin:")
        self.assertEqual(self.installed(), ["gcc", "cmake"])

        moved = self.checkout.rename(self.home / "moved")
        printed = subprocess.check_output([moved / "build/toolchains/bin/c++", "-c", "a.cpp"], text=True, timeout=60)
        self.assertEqual(printed, "g++ --sysroot=/ -c a.cpp\n")

    def test_starts_a_failed_installation_over(self):
        self.add_program("micromamba", MICROMAMBA)
        (self.home / "offline").touch()
        done = self.toolchain()
        self.assertEqual((done.returncode, done.stdout), (1, ""))

        (self.home / "offline").unlink()
        self.assertEqual(self.toolchain().stdout, f"{self.toolchains}/bin:")
        self.assertEqual(self.installed(), ["gcc", "gcc", "cmake"])
        self.assertFalse((self.toolchains / "gcc/partial").exists())

    def test_shows_the_output_of_micromamba_only_if_it_fails(self):
        self.add_program("micromamba", MICROMAMBA)
        (self.home / "offline").touch()
        failed = self.toolchain()
        self.assertIn("No CA certificates found\ntoolchain: micromamba could not install gxx", failed.stderr)

        (self.home / "offline").unlink()
        done = self.toolchain()
        self.assertEqual(done.returncode, 0)
        self.assertNotIn("Transaction", done.stderr)

    def test_the_build_packages_have_the_certificates_that_micromamba_needs(self):
        listed = subprocess.check_output([SOURCE / ".ci/packages", "--list", "build"], text=True, timeout=60)
        self.assertIn("ca-certificates", listed.split())

    def test_refuses_an_unknown_kind(self):
        done = self.toolchain("riscv")
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn(".ci/toolchain arm64", done.stderr)


if __name__ == "__main__":
    unittest.main()
