"""The Debian package of an earlier release, built from the git history once and kept in build/releases."""
import fcntl
import tempfile
import unittest
from pathlib import Path

from host_image import SOURCE
from processes import run

PREVIOUS = "1b31de0"
LAST_OF_0_1 = "4f6372c"
LATEST = "5cc4d15b"
CACHE = SOURCE / "build/releases"


def released_package(commit=PREVIOUS):
    """The contents of the .deb file. Skips the test in a checkout without that commit."""
    CACHE.mkdir(parents=True, exist_ok=True)
    cached = CACHE / f"{commit}.deb"
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not cached.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as folder:
                _build(commit, Path(folder)).rename(cached)
    return cached.read_bytes()


def _build(commit, folder):
    archived = run("git", "-C", SOURCE, "archive", "--output", folder / "source.tar", commit)
    if archived.code != 0:
        raise unittest.SkipTest(f"release {commit} is not in the git history: {archived.err}")
    build = folder / "build/quick"
    run("tar", "-xf", folder / "source.tar", "-C", folder).expect(0)
    run(SOURCE / ".ci/packages", "releases", seconds=600).expect(0)
    debians = ("env", "--unset=CXX", "PATH=/usr/bin:/bin")  # the compiler and CMake that the release was built with
    run(*debians, "cmake", "-S", folder, "--preset", "quick").expect(0)
    run(*debians, "cmake", "--build", build, "--target", "pgcm", seconds=3600).expect(0)
    run(*debians, "cpack", "--config", build / "CPackConfig.cmake", "-G", "DEB", "-B", build, seconds=180).expect(0)
    file, = build.glob("pgcm_*.deb")
    return file
