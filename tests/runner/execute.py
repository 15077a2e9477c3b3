"""Runs one entry for ctest: isolates it, measures it and records its result."""
import contextlib
import json
import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from entries import Entry, machine_has
from results import Attempt, Outcome, Results

SKIPPED = 77
CLEAN_UP_SECONDS = 60
IDLE_SLOWDOWN = 8  # the schedule leaves about that fraction of the cores unused
ALL_CASES_SKIPPED = re.compile(r"^Ran (\d+) tests? in .*\n\nOK \(skipped=\1\)$|^Ran 0 tests in", re.M)
CASE_BEGUN = re.compile(r"^test\w* \(__main__\.|^Running main\(\) from ", re.M)  # of unittest, and of GoogleTest
CASES_COUNTED = re.compile(r"^Ran \d+ tests? in |^\[  PASSED  \] ", re.M)


def is_isolated(entry: Entry) -> bool:
    return "unconfined" not in entry.labels and machine_has("root")


def time_limit(entry: Entry) -> float:
    return entry.timeout * (IDLE_SLOWDOWN if "idle" in entry.labels else 1)


@contextlib.contextmanager
def new_cgroup() -> Iterator[Path]:
    """Unlike getrusage(), it also counts the CPU time of hosts that were powered off."""
    hierarchy = subprocess.check_output(["findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET"], text=True).strip()
    cgroup = Path(tempfile.mkdtemp(prefix="pgcm-test-", dir=hierarchy))
    cgroup.chmod(0o755)
    try:
        yield cgroup
    finally:
        deadline = time.monotonic() + CLEAN_UP_SECONDS
        while "populated 1" in (cgroup / "cgroup.events").read_text() and time.monotonic() < deadline:
            time.sleep(0.05)
        for group, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(group)


def cpu_seconds(cgroup: Path | None) -> float:
    if cgroup is None:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime
    return int(dict(line.split() for line in (cgroup / "cpu.stat").read_text().splitlines())["usage_usec"]) / 1e6


def enter(entry: Entry, cgroup: Path | None) -> None:
    """In the new process."""
    if cgroup is not None:
        (cgroup / "cgroup.procs").write_text("0")
    if "idle" in entry.labels:
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        # With autogroups the policy counts only within the session, and each server has a session of its own.
        with contextlib.suppress(OSError):
            Path("/proc/self/autogroup").write_text("19")


def end(process: "subprocess.Popen[bytes]", first: signal.Signals) -> None:
    for number in (first, signal.SIGKILL):
        if process.poll() is None:
            os.killpg(process.pid, number)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(CLEAN_UP_SECONDS)


def outcome_of(code: int, output: str) -> Outcome:
    if code == SKIPPED or (code == 0 and ALL_CASES_SKIPPED.search(output)):
        return "skipped"
    has_ended_early = CASE_BEGUN.search(output) and not CASES_COUNTED.search(output)
    return "passed" if code == 0 and not has_ended_early else "failed"


def execute(entry: Entry, log: Path) -> Attempt:
    command = entry.command or ["sh", "-c", "echo its program was not built; exit 1"]
    environment = os.environ | dict(setting.split("=", 1) for setting in entry.environment)
    environment["PGCM_TEST_PREPARED"] = "1"
    # Namespaces take everything with them. Without them, the test must get the chance to remove its servers.
    ending = signal.SIGKILL if is_isolated(entry) else signal.SIGTERM
    cgroup = None
    with contextlib.ExitStack() as stack, open(log, "w") as output:
        if is_isolated(entry):
            if "disk" in entry.labels:
                folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="pgcm-test-", dir="/var/tmp"))
                command = ["--tmp", folder, *command]
            command = [str(Path(__file__).with_name("namespaces")), *command]
            if machine_has("hosts"):
                cgroup = stack.enter_context(new_cgroup())
                environment["PGCM_TEST_CGROUP"] = str(cgroup)

        began = time.monotonic()
        process = subprocess.Popen(["setpriv", f"--pdeathsig={ending.name}", *command], cwd=entry.directory,
                                   env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                   start_new_session=True, preexec_fn=lambda: enter(entry, cgroup))
        stack.callback(end, process, ending)
        try:
            outcome = outcome_of(process.wait(time_limit(entry)), log.read_text(errors="replace"))
        except subprocess.TimeoutExpired:
            print(f"\nFAIL: no result within {time_limit(entry):g} s", file=output)
            outcome = "failed"
        wall, cpu = time.monotonic() - began, cpu_seconds(cgroup)
    return Attempt(outcome, wall, cpu, str(log))


def main(source: str, tree: str, stamp: str, description: str) -> int:
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))  # the entry then counts as not run
    entry, results = Entry(**json.loads(description)), Results(Path(source), tree, stamp)
    attempt = execute(entry, results.next_log(entry.name))
    results.record(entry.name, attempt)
    sys.stdout.buffer.write(Path(attempt.log).read_bytes())
    return {"passed": 0, "skipped": SKIPPED}.get(attempt.outcome, 1)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
