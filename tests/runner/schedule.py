"""Turns entries into one queue for ctest, which starts the longest entry that fits the free share of the cores.

A core has ten slots, and an entry takes as many as it has kept busy before. One entry at idle priority runs beside them
in a slot of its own. The quiet ones come last, and take all other slots.
"""
import dataclasses
import json
import math
import os
import subprocess
import sys
from pathlib import Path

from entries import Entry
from execute import CLEAN_UP_SECONDS, SKIPPED, is_isolated, time_limit
from results import Results

SLOTS_PER_CORE = 10
UTILIZATION = 0.85  # the rest is for bursts, such as several initdb at once
FEWEST_SLOTS = 2
SLOTS = len(os.sched_getaffinity(0)) * SLOTS_PER_CORE
ENDS_WITH_PARENT = ("setpriv", "--pdeathsig=SIGTERM")


def estimate(entry: Entry) -> tuple[float, float]:
    """The wall and CPU seconds of an entry that has never passed."""
    if "hosts" in entry.values("needs"):
        return 300, 240
    if entry.group == "sites":
        return 350, 125  # six nodes, and a link that is emulated in user space
    return (120, 70) if "cluster" in entry.labels else (30, 30 * entry.cores)


def properties(entry: Entry, wall: float, cpu: float) -> dict[str, object]:
    load = cpu / max(wall, 0.1)
    cores = min(load / UTILIZATION, math.ceil(load))  # one busy thread has no bursts
    if "sites" in entry.labels:
        cores = max(cores, 1)  # six agents reconnect at each change of the membership, which no average shows
    slots, cost, locks = min(max(FEWEST_SLOTS, round(cores * SLOTS_PER_CORE)), SLOTS), 2 + wall, list(entry.locks)
    if "quiet" in entry.labels:
        slots, cost = SLOTS, 1.5
    if "idle" in entry.labels:
        slots, cost = 1, 100_000 + cpu
        locks.append("idle")
    if "cluster" in entry.labels and not is_isolated(entry):
        locks.append("ports")  # init takes the first free port, which may be that of another test's stopped server
    return {"PROCESSORS": slots, "COST": 1 if entry.runs_alone else cost, "RUN_SERIAL": entry.runs_alone,
            "RESOURCE_LOCK": ";".join(locks), "SKIP_RETURN_CODE": SKIPPED,
            "TIMEOUT": time_limit(entry) + 4 * CLEAN_UP_SECONDS}


def quoted(*words: object) -> str:
    return " ".join(f"[====[{word}]====]" for word in words)


def run_queue(entries: list[Entry], results: Results) -> None:
    """Runs those that have not passed on this tree."""
    times, lines = results.times(), []
    for entry in entries:
        if results.deciding_attempt(entry.name).outcome == "passed":
            continue
        command = quoted(*ENDS_WITH_PARENT, sys.executable, "-B", Path(__file__).with_name("execute.py"),
                         results.source, results.tree, results.stamp, json.dumps(dataclasses.asdict(entry)))
        lines.append(f"add_test({entry.name} {command})\n")
        for pair in properties(entry, *times.get(entry.name, estimate(entry))).items():
            lines.append(f"set_tests_properties({entry.name} PROPERTIES {quoted(*pair)})\n")
    if not lines:
        print("These tests have passed on this tree already; --again repeats them.")
        return

    folder = results.root / "queue"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "CTestTestfile.cmake").write_text("".join(lines))
    subprocess.run([*ENDS_WITH_PARENT, "ctest", "--parallel", str(SLOTS + 1), "--output-on-failure"], cwd=folder)
