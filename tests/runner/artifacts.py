"""Installs, builds and downloads what the entries use, before the first one starts: they have no network."""
import os
import subprocess
import sys

from entries import BUILD, SOURCE, Entry, group_packages, machine_has

PYTHON = [sys.executable, "-B"]
PREPARE = [*PYTHON, "tests/live/prepare.py"]

# Each keeps its result below build/.
COMMANDS = {
    "image": [*PREPARE, "image"],
    "package": [*PREPARE, "package"],
    "sshd": [*PREPARE, "sshd"],
    "servers": [*PREPARE, "servers"],
    "conda": [*PREPARE, "conda"],
    "patroni": [*PREPARE, "patroni"],
    "previous_release": [*PREPARE, "previous_release"],
    "last_of_0_1": [*PREPARE, "last_of_0_1"],
    "latest_release": [*PREPARE, "latest_release"],
    "debian13_package": ["packaging/build", "deb13"],
    "debian13_image": ["env", "PGCM_TEST_DEBIAN=13", *PREPARE, "image"],
    "sanitizers": ["tests/analysis/sanitizers", "--build"],
    "fuzzer": ["tests/fuzz/run", "build/release", "--build"],
    "fresh_debian": [*PYTHON, "tests/packaging/prepare.py", "fresh_debian"],
    "arm64": [*PYTHON, "tests/packaging/prepare.py", "arm64"],
    "windows": [*PYTHON, "tests/windows/wine.py"],
}


def used_by(entry: Entry) -> set[str]:
    names = set(entry.values("uses"))
    if "hosts" in entry.values("needs") and "debian13_image" not in names:
        names |= {"image", "package"}
    if "micromamba" in entry.values("needs"):
        names.add("conda")
    if "versions" in group_packages()[entry.group]:
        names.add("servers")
    return names


def prepare(entries: list[Entry]) -> set[str]:
    """Returns the artifacts that could not be made. Raises an error if the installation or the build fails."""
    runnable = [entry for entry in entries if all(map(machine_has, entry.values("needs")))]
    groups = sorted({entry.group for entry in runnable})
    if not groups:
        return set()
    packages = sorted({package for group in groups for package in group_packages()[group]})
    subprocess.run([".ci/packages", "build", *packages], cwd=SOURCE, check=True)
    subprocess.run(["cmake", "--build", "--preset", "release", "-j", str(len(os.sched_getaffinity(0))), "--target",
                    *(f"tests_{group}" for group in groups)], cwd=SOURCE, check=True)

    missing = set()
    for name in sorted({name for entry in runnable for name in used_by(entry)}):
        print(f"preparing {name}")
        if subprocess.run(COMMANDS[name], cwd=SOURCE, env=os.environ | {"PGCM_BUILD": str(BUILD)}).returncode != 0:
            missing.add(name)
    return missing
