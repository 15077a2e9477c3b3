#!/usr/bin/python3
"""Checks a Promela model with spin: its full searches, rules and goals, which common.pml explains."""
import argparse
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

MODELS = pathlib.Path(__file__).resolve().parent
PROTOCOL = MODELS.parents[1] / "core/failover/PROTOCOL.md"
PROPERTIES = ("no_commit_is_lost", "one_node_acknowledges")
MEMORY_MB = 1500
DEPTH = 2_000_000
CUT_SHORT = re.compile(r"Search not completed|depth too small|MEMLIM|out of memory|VECTORSZ")


class Failure(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Check:
    kind: str
    name: str
    defines: tuple[str, ...]
    violates: tuple[str, ...] = ()  # one of these assertions must fail; empty: none may


def declared_checks(model: pathlib.Path) -> list[Check]:
    text = model.read_text()
    checks = [Check("search", name, (name,)) for name in re.findall(r"^SEARCH\((\w+)\)", text, re.M)]
    searches = {check.name for check in checks}
    headings = re.findall(r"^## (.*)$", PROTOCOL.read_text(encoding="utf-8"), re.M)

    for line in re.findall(r"^\s*((?:RULE|ASSUMPTION|GOAL)\b.*)", text, re.M):
        declared = re.match(r'(RULE|ASSUMPTION|GOAL)\((\w+), (\w+)\)(?: +// "([^"]+)")?', line)
        if not declared or declared[3] not in searches:
            raise Failure(f"expected a name and one of the searches: {line}")
        kind, name, search, heading = declared.groups()
        if kind == "GOAL":
            checks.append(Check("goal", name, (search, f"FIND={name}"), ("goal_is_not_reached",)))
        elif kind == "ASSUMPTION" or heading in headings:
            checks.append(Check(kind.lower(), name, (search, f"WITHOUT={name}"), PROPERTIES))
        else:
            raise Failure(f"the rule {name} cites no heading of {PROTOCOL.name}")

    if {"search", "rule", "goal"} - {check.kind for check in checks}:
        raise Failure(f"{model.name} needs a search, a rule and a goal")
    return checks


def run(folder: str, *command: str, may_fail: bool = False) -> str:
    done = subprocess.run(command, cwd=folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0 and not may_fail:
        raise Failure(f"{' '.join(command)} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


def judge(check: Check, report: str) -> str:
    """Returns the result in a few words, if the verifier's report is what the check demands."""
    violated = re.search(r"assertion violated +(.*) \(at depth", report)
    states = re.search(r"(\S+) states, stored", report)
    if violated and violated[1] in check.violates:
        return "reached" if check.kind == "goal" else f"its removal violates {violated[1]}"
    if violated:
        raise Failure(f"violates {violated[1]}")
    if not states or CUT_SHORT.search(report) or "Full statespace search" not in report or "errors: 0" not in report:
        raise Failure(f"the search is incomplete:\n{report}")
    if check.violates:
        raise Failure(f"nothing found in {states[1]} states")
    return f"holds in all {states[1]} states"


def print_trace(folder: str, model: pathlib.Path) -> None:
    """Prints the process and the comment of each step before the one that fails."""
    included = [model.parent / name for name in re.findall(r'#include "(.*)"', model.read_text())]
    replay = run(folder, "./pan", "-r", may_fail=True)
    for pid, process, line in re.findall(r"proc +(\d+) \((\S+)\) .*D_STEP(\d+)", replay):
        source = next((path for path in included if f"proctype {process}(" in path.read_text()), model)
        comment = source.read_text().splitlines()[int(line) - 1].rpartition("//")[2].strip()
        print(f"    {pid:>2} {process:9} {source.name}:{line}: {comment}")


def verify(model: pathlib.Path, check: Check, traces: bool) -> str:
    # Most counterexamples are found in less time than an optimizing compiler takes.
    options = ["-O0" if check.violates else "-O1", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", "-DNOCOMP"]
    defines = [f"-D{define}" for define in check.defines]
    if traces:
        defines.append("-DTRACE")
        options.append("-DBFS")  # finds a shortest trace

    with tempfile.TemporaryDirectory(prefix="pgcm-model-") as folder:
        for source in model.parent.glob("*.pml"):
            shutil.copy(source, folder)
        run(folder, "spin", *defines, "-a", model.name)
        run(folder, "gcc", "-w", *options, f"-DMEMLIM={MEMORY_MB}", "-o", "pan", "pan.c")
        report = run(folder, "./pan", "-E", "-n", "-w22", f"-m{DEPTH}")  # -E: a run may end at the model's bounds
        if traces:
            print_trace(folder, model)
        return judge(check, report)


def cpu_seconds() -> float:
    return os.times().children_user + os.times().children_system


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", type=pathlib.Path)
    parser.add_argument("names", nargs="*", help="only these searches, rules and goals")
    parser.add_argument("--trace", action="store_true", help="print a shortest counterexample; needs more memory")
    arguments = parser.parse_args()

    checks = declared_checks(arguments.model)
    if unknown := set(arguments.names) - {check.name for check in checks}:
        parser.error(f"not in the model: {', '.join(sorted(unknown))}")

    failed = False
    for check in checks:
        if arguments.names and check.name not in arguments.names:
            continue
        began = cpu_seconds()
        try:
            result = verify(arguments.model, check, arguments.trace)
        except Failure as failure:
            failed, result = True, f"FAILED: {failure}"
        print(f"{check.kind} {check.name}: {result} ({cpu_seconds() - began:.1f} CPU s)", flush=True)
    return int(failed)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError) as error:
        sys.exit(f"check.py: {error}")
