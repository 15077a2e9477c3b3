"""Fills one of the caches below build/ that the tests of packages read: prepare.py NAME."""
import sys
import tempfile
from pathlib import Path

import arm64_test
import debian_test


def fresh_debian():
    with tempfile.TemporaryDirectory(prefix="pgcm-packaging-") as folder:
        debian_test.fresh_debian(Path(folder))


if __name__ == "__main__":
    {"fresh_debian": fresh_debian, "arm64": arm64_test.build}[sys.argv[1]]()
