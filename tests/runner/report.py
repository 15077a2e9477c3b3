"""Prints what has passed, failed, been skipped or not run on a source tree."""
import collections
import re
from typing import get_args

from entries import Entry
from results import Outcome, Results

FIRST_FAILURE = re.compile(r"^(FAIL|ERROR): |: Failure$|^Traceback", re.M)
SKIP_REASON = re.compile(r"(?:^skipped:|\.\.\. skipped) (.*)$", re.M)  # of tests/needs, and of Python's unittest
KEPT_LOGS = re.compile(r"^logs kept in .*$", re.M)


def excerpt(output: str) -> list[str]:
    first = FIRST_FAILURE.search(output)
    lines = [line[:300] for line in (output[first.start():] if first else output[-4000:]).splitlines()]
    return lines if len(lines) <= 40 else [*lines[:25], "[...]", *lines[-15:]]


def print_reasons(name: str, outcome: Outcome, output: str) -> None:
    for reason in SKIP_REASON.findall(output):
        print(f"{name} {'skipped' if outcome == 'skipped' else 'skipped in part'}: {reason}")
    if outcome == "failed":
        print(f"\n-- {name} failed", *excerpt(output), *KEPT_LOGS.findall(output), sep="\n")


def print_totals(counts: collections.Counter[Outcome]) -> None:
    if counts["not run"]:
        print(f"{counts['not run']} not run on this tree")
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")


def print_details(name: str, results: Results) -> None:
    attempt = results.deciding_attempt(name)
    print_reasons(name, attempt.outcome, attempt.output())
    if attempt.outcome == "failed":
        print(f"output in {attempt.log}")
        if results.attempts(name)[-1].outcome == "passed":
            print("It has passed since, on the same tree. Once the failure is explained, --again discards it.")


def report(entries: list[Entry], results: Results, allows_skips: bool) -> int:
    """Returns the exit status."""
    for entry in entries:
        print_details(entry.name, results)

    attempts = {entry.name: results.deciding_attempt(entry.name) for entry in entries}
    row = "{:<20}" + "{:>9}" * 6
    print("\n" + row.format(f"tree {results.tree}", *get_args(Outcome), "wall s", "CPU s"))
    for group in sorted({entry.group for entry in entries}):
        members = [attempts[entry.name] for entry in entries if entry.group == group]
        print(row.format(group, *(sum(one.outcome == outcome for one in members) for outcome in get_args(Outcome)),
                         round(sum(one.wall for one in members)), round(sum(one.cpu for one in members))))

    counts = collections.Counter(attempt.outcome for attempt in attempts.values())
    print_totals(counts)
    return 0 if counts["passed"] + (counts["skipped"] if allows_skips else 0) == len(entries) else 1
