"""The results of tests, stored under a hash of the source tree that they have tested."""
import dataclasses
import hashlib
import json
import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import Literal

Outcome = Literal["passed", "failed", "skipped", "not run"]
TEST_VARIABLES = ("PGCM_TEST_", "PGCM_REWRITE", "GTEST_")


@dataclasses.dataclass(frozen=True)
class Attempt:
    outcome: Outcome
    wall: float
    cpu: float
    log: str

    def output(self) -> str:
        return Path(self.log).read_text(errors="replace") if Path(self.log).exists() else ""


def source_files(source: Path) -> list[Path]:
    if (source / ".git").exists() and shutil.which("git"):
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=source,
                                capture_output=True)
        if listed.returncode == 0:
            return [source / os.fsdecode(name) for name in listed.stdout.split(b"\0") if name]
    tops = [path for path in source.iterdir() if path.name not in ("build", ".git", ".cache")]
    return [path for top in tops for path in (top, *top.rglob("*")) if "__pycache__" not in path.parts]


def tree_hash(source: Path) -> str:
    """Of the files as they are, so committing them changes nothing, and of the variables that change a test."""
    settings = sorted(pair for pair in os.environ.items() if pair[0].startswith(TEST_VARIABLES))
    digest = hashlib.sha256(json.dumps(settings).encode())
    for path in sorted(source_files(source), key=str):
        if path.is_file():
            text = path.read_bytes()
            digest.update(os.fsencode(f"{path.relative_to(source)} {os.access(path, os.X_OK)} {len(text)}\n") + text)
    return digest.hexdigest()[:12]


def edit_stamp(source: Path) -> str:
    """Unlike the tree's hash, it also shows an edit that was undone."""
    changes = sorted((str(path), path.stat().st_ctime_ns) for path in source_files(source) if path.is_file())
    return hashlib.sha256(json.dumps(changes).encode()).hexdigest()[:12]


def replace_file(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f"{path.name}.new")
    with open(temporary, "w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)


def read_times(files: Iterable[Path]) -> dict[str, tuple[float, float]]:
    rows = [line.split() for file in files for line in file.read_text().splitlines() if line[:1].isalpha()]
    return {name: (float(wall), float(cpu)) for name, wall, cpu in rows}


class Results:
    def __init__(self, source: Path, tree: str = "", stamp: str = "") -> None:
        self.stamp = stamp or edit_stamp(source)
        self.source, self.tree = source, tree or tree_hash(source)
        self.root = source / "build/test-results"
        self.folder = self.root / self.tree

    def is_current(self) -> bool:
        return edit_stamp(self.source) == self.stamp

    def attempts(self, name: str) -> list[Attempt]:
        path = self.folder / f"{name}.json"
        return [Attempt(**fields) for fields in json.loads(path.read_text())] if path.exists() else []

    def deciding_attempt(self, name: str) -> Attempt:
        """A later pass does not hide a failure on the same tree."""
        attempts = self.attempts(name)
        failures = [attempt for attempt in attempts if attempt.outcome == "failed"]
        return (failures or attempts or [Attempt("not run", 0, 0, os.devnull)])[-1]

    def next_log(self, name: str) -> Path:
        self.folder.mkdir(parents=True, exist_ok=True)
        return self.folder / f"{name}.{len(self.attempts(name)) + 1}.log"

    def record(self, name: str, attempt: Attempt) -> None:
        if attempt.outcome == "passed":
            replace_file(self.root / f"times/{name}.txt", f"{name} {attempt.wall:.1f} {attempt.cpu:.1f}\n")
        # After an edit, the test may have read files of either tree.
        if self.is_current():
            attempts = [dataclasses.asdict(one) for one in (*self.attempts(name), attempt)]
            replace_file(self.folder / f"{name}.json", json.dumps(attempts))

    def forget(self, name: str) -> None:
        (self.folder / f"{name}.json").unlink(missing_ok=True)

    def times(self) -> dict[str, tuple[float, float]]:
        """The wall and CPU seconds of each entry's last pass on this machine, or else those of tests/times.txt.

        Where this machine has needed more CPU time than that file says, so will the entries that it has not run yet.
        """
        recorded = read_times(self.source.glob("tests/times.txt"))
        measured = read_times(self.root.glob("times/*.txt"))
        both = recorded.keys() & measured.keys()
        slowdown = sum(measured[name][1] for name in both) / max(sum(recorded[name][1] for name in both), 1)
        return {name: (wall, round(cpu * max(slowdown, 1), 1)) for name, (wall, cpu) in recorded.items()} | measured
