r"""The sample output in the man pages is that of the golden files. PGCM_REWRITE=1 copies it again.

A sample is a literal block that begins with its command, below a comment that names a file of tests/golden/report and,
optionally, ranges of its lines:

    .\" golden: history.txt 1-6 8-9
"""
import os
import re
import tempfile
import unittest

import told

SAMPLE = re.compile(r'^(?P<head>\.\\" golden: (?P<source>[^\n]+)\n\.Bd -literal\n\$ [^\n]+\n).*?^\.Ed$', re.S | re.M)
COLOUR = re.compile(r"␛\[\d+m")


def golden_sample(match):
    name, *ranges = match["source"].split()
    lines = COLOUR.sub("", told.read(f"tests/golden/report/{name}")).splitlines(keepends=True)
    if ranges:
        bounds = [[int(number) for number in text.split("-")] for text in ranges]
        lines = [line for first, last in bounds for line in lines[first - 1:last]]
    return match["head"] + "".join(lines).replace("\\", r"\e") + ".Ed"


class Samples(unittest.TestCase):
    def test_they_equal_the_golden_files(self):
        for page in told.MAN_PAGES:
            current = SAMPLE.sub(golden_sample, page.read_text(encoding="utf-8"))
            if os.environ.get("PGCM_REWRITE") and SAMPLE.search(current):
                page.write_text(current, encoding="utf-8")
            self.assertEqual(page.read_text(encoding="utf-8"), current, f"{page.name}: PGCM_REWRITE=1 updates it")

    def test_each_report_has_one(self):
        for command in ("elect", "history", "probe", "status"):
            self.assertRegex(told.read(f"man/pgcm-{command}.1"), SAMPLE)

    def test_the_connection_string_is_that_of_the_example_configuration(self):
        example = re.search(r"\.Bd.*?\n(.*?)\.Ed", told.man_section("pgcm.toml.5", "EXAMPLES"), re.S).group(1)
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as config:
            config.write(example.replace(" sslmode=verify-full", ""))
            config.flush()
            printed = told.output(told.PGCM, "dsn", "-c", config.name)
        self.assertIn(f"$ pgcm dsn {printed}.Ed".replace("\n", " "), told.read("man/pgcm-dsn.1").replace("\n", " "))


if __name__ == "__main__":
    unittest.main()
