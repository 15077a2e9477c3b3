"""The entries of the queue: the tests that CMake has registered, with one entry for each class of a live test."""
import dataclasses
import functools
import json
import re
import subprocess
import sys
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
BUILD = SOURCE / "build/release"
LIVE = SOURCE / "tests/live"


@dataclasses.dataclass(frozen=True)
class Entry:
    """tests/groups.cmake explains the labels."""
    name: str
    command: list[str]
    labels: list[str]
    directory: str = "."
    environment: list[str] = dataclasses.field(default_factory=list)
    locks: list[str] = dataclasses.field(default_factory=list)
    timeout: float = 900
    cores: int = 1
    runs_alone: bool = False

    @property
    def group(self) -> str:
        group, = set(self.labels) & set(group_packages())
        return group

    def values(self, key: str) -> list[str]:
        return [label.removeprefix(f"{key}:") for label in self.labels if label.startswith(f"{key}:")]

    def matches(self, pattern: str) -> bool:
        return any(re.search(pattern, name) for name in (self.name, self.name.partition(".")[0]))


@functools.cache
def group_packages() -> dict[str, list[str]]:
    rows = [line.split() for line in (SOURCE / "tests/groups.txt").read_text().splitlines() if line[:1].isalpha()]
    return {group: packages for group, *packages in rows}


@functools.cache
def machine_has(need: str) -> bool:
    return subprocess.run([SOURCE / "tests/needs", need, "--", "true"], stdout=subprocess.DEVNULL).returncode == 0


@functools.cache
def live_classes() -> dict[str, list[str]]:
    return dict(json.loads(subprocess.check_output([sys.executable, "-B", LIVE / "list_classes.py"])))


def by_class(entry: Entry) -> list[Entry]:
    for index, word in enumerate(entry.command, 1):
        classes = (entry.command[index:] or live_classes()[word]) if word in live_classes() else []
        if len(classes) > 1:
            return [dataclasses.replace(entry, name=f"{entry.name}.{one}", command=[*entry.command[:index], one])
                    for one in classes]
    return [entry]


def configure() -> None:
    subprocess.run(["cmake", "--preset", "release", "-DPGCM_TESTS=ON"], cwd=SOURCE, stdout=subprocess.DEVNULL,
                   check=True)


def registered(build: Path = BUILD) -> list[Entry]:
    """The command of a test whose program is not built yet is empty."""
    listing = subprocess.run(["ctest", "--show-only=json-v1"], cwd=build, capture_output=True, check=True).stdout
    entries = []
    for test in json.loads(listing)["tests"]:
        properties = {one["name"]: one["value"] for one in test["properties"]}
        entries += by_class(Entry(
            name=test["name"], command=test.get("command", []), labels=properties["LABELS"],
            directory=properties["WORKING_DIRECTORY"], environment=properties.get("ENVIRONMENT", []),
            locks=properties.get("RESOURCE_LOCK", []), timeout=properties["TIMEOUT"],
            cores=properties.get("PROCESSORS", 1), runs_alone=properties.get("RUN_SERIAL", False)))
    return entries
