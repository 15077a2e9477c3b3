"""Writes the results of a run as build/test-results/GROUP.xml, in the JUnit format of ctest, for CI systems."""
import re
from xml.etree import ElementTree

from entries import Entry, group_packages
from results import Attempt, Results, replace_file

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
