"""What tests/run and tests/summary do once their arguments are checked and Python is installed."""
import argparse
import fcntl
import re
import subprocess
import sys
import time

import artifacts
from entries import SOURCE, Entry, configure, registered
from junit import remove_junit, write_junit
from report import report
from results import Results
from schedule import run_queue

BEGAN = time.monotonic()


def phase(name: str) -> None:
    print(f"\n== {name} ({time.monotonic() - BEGAN:.0f} s)")


def select(options: argparse.Namespace) -> list[Entry]:
    return [entry for entry in registered() if entry.group in options.groups
            and any(map(entry.matches, options.patterns))
            and (not options.quick or "quick" in entry.labels)]


def run(entries: list[Entry], results: Results, options: argparse.Namespace) -> int:
    for entry in entries if options.again else []:
        results.forget(entry.name)
    remove_junit(results)
    phase("preparing")
    missing = artifacts.prepare([one for one in entries if results.deciding_attempt(one.name).outcome != "passed"])

    phase("testing")
    run_queue([entry for entry in select(options) if not missing & artifacts.used_by(entry)], results)

    phase("summary")
    for name in sorted(missing):
        print(f"{name} could not be prepared, so the tests that use it were not run")
    if not results.is_current():
        print("The source tree has changed during the run, so it counts as untested.")
        results = Results(SOURCE)
    write_junit(entries, results)
    return report(entries, results, allows_skips=not options.release)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/run", usage=argparse.SUPPRESS)
    for flag in ("quick", "list", "again", "release", "summary", "times"):
        parser.add_argument(f"--{flag}", action="store_true")
    parser.add_argument("--pattern", action="append", dest="patterns")
    parser.add_argument("groups", nargs="+")
    options = parser.parse_args()
    options.patterns = options.patterns or [""]
    for pattern in options.patterns:
        try:
            re.compile(pattern)
        except re.error as error:
            parser.error(f'"{pattern}" is no regular expression: {error}')

    results = Results(SOURCE)
    results.root.mkdir(parents=True, exist_ok=True)
    lock = open(results.root / "lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        configure()
    except BlockingIOError:
        if not (options.list or options.summary):
            parser.error("another run is using this checkout")

    # A mistyped pattern beside a valid one would pass without its test.
    known = registered()
    for pattern in options.patterns:
        if not any(entry.matches(pattern) for entry in known):
            parser.error(f'no test matches "{pattern}"')
    entries = select(options)
    if not entries:
        parser.error(f'no test matches "{"|".join(options.patterns)}"')

    if options.times:
        times = results.times()
        for name in sorted(times.keys() & {entry.name for entry in entries}):
            print(name, *times[name])
        return 0
    if options.list:
        for entry in entries:
            print(entry.group, entry.name, *([results.deciding_attempt(entry.name).outcome] if options.summary else []))
        return 0
    return report(entries, results, allows_skips=False) if options.summary else run(entries, results, options)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as failure:
        sys.exit(f"tests/run: {' '.join(map(str, failure.cmd))} failed with exit status {failure.returncode}")
    except KeyboardInterrupt:
        print("\ntests/run: interrupted; the same command continues", file=sys.stderr)
        sys.exit(130)
