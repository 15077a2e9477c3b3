"""Writes and reads build/test-results/GROUP.xml: the results of a run in the JUnit format of ctest, for CI systems."""
import collections
import re
import sys
from pathlib import Path
from xml.etree import ElementTree

from entries import Entry, group_packages
from report import print_reasons, print_totals
from results import Attempt, Outcome, Results, replace_file

INVALID_IN_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")


def test_case(name: str, attempt: Attempt) -> ElementTree.Element:
    status = {"passed": "run", "failed": "fail"}.get(attempt.outcome, "notrun")
    case = ElementTree.Element("testcase", name=name, classname=name, time=f"{attempt.wall:.1f}", status=status)
    if attempt.outcome == "skipped":
        ElementTree.SubElement(case, "skipped", message="SKIP_RETURN_CODE=77")
    elif attempt.outcome != "passed":
        ElementTree.SubElement(case, "failure", message=attempt.outcome)
    ElementTree.SubElement(case, "system-out").text = INVALID_IN_XML.sub("?", attempt.output())
    return case


def write_junit(entries: list[Entry], results: Results) -> None:
    for group in {entry.group for entry in entries}:
        suite = ElementTree.Element("testsuite", name=group)
        suite.extend([test_case(one.name, results.deciding_attempt(one.name)) for one in entries if one.group == group])
        for count, element in (("tests", "testcase"), ("failures", "*/failure"), ("skipped", "*/skipped")):
            suite.set(count, str(len(suite.findall(element))))
        replace_file(results.root / f"{group}.xml", ElementTree.tostring(suite, encoding="us-ascii").decode())


def remove_junit(results: Results) -> None:
    """Before a run, so that the reports of an earlier one do not outlive a failed build."""
    for group in group_packages():
        (results.root / f"{group}.xml").unlink(missing_ok=True)


def recorded_outcome(case: ElementTree.Element) -> Outcome:
    if case.get("status") == "run":
        return "passed"
    # ctest also calls a test skipped when its program is missing.
    skipped = case.find("skipped")
    return "skipped" if skipped is not None and "SKIP_RETURN_CODE" in skipped.get("message", "") else "failed"


def summarize(files: list[Path]) -> int:
    """Returns the exit status."""
    counts: collections.Counter[Outcome] = collections.Counter()
    for file in files:
        try:
            cases = list(ElementTree.parse(file).iter("testcase"))
        except (OSError, ElementTree.ParseError) as error:
            print(f"group {file.stem} failed: its report cannot be read: {error}")
            counts["failed"] += 1
            continue
        for case in cases:
            outcome = recorded_outcome(case)
            counts[outcome] += 1
            print_reasons(case.get("name", ""), outcome, case.findtext("system-out", ""))
    print_totals(counts)
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(summarize([Path(word) for word in sys.argv[1:]]))
