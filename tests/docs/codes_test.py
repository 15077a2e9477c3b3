"""pgcm-codes(7) is generated from the program, has every code, and is the only page that lists them."""
import os
import re
import sys
import unittest

import told

PAGE = told.ROOT / "man/pgcm-codes.7"
GENERATOR = os.environ.get("PGCM_CODES_PAGE") or sys.exit("set PGCM_CODES_PAGE to the program")
CODES = {
    "ALERT CODES": told.enumerators("core/model/alert.hpp", "AlertCode"),
    "REASON CODES": told.enumerators("core/model/decision.hpp", "Rule"),
    "ACTION CODES": told.enumerators("core/model/decision.hpp", "ActionKind"),
    "FINDING CODES": told.enumerators("core/model/finding.hpp", "FindingCode"),
}


def entries(title):
    """(code, the rest of its heading, its text) for each item of a section."""
    return re.findall(r"^\.It Cm (\w+)([^\n]*)\n(.*?)(?=^\.It |^\.El)", told.man_section(PAGE.name, title), re.S | re.M)


class Codes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.generated = told.output(GENERATOR)
        if os.environ.get("PGCM_REWRITE"):
            PAGE.write_text(cls.generated, encoding="utf-8")

    def test_the_page_is_generated_from_the_program(self):
        self.assertEqual(PAGE.read_text(encoding="utf-8"), self.generated, "PGCM_REWRITE=1 regenerates it")

    def test_every_code_is_explained(self):
        for title, codes in CODES.items():
            self.assertGreater(len(codes), 15)
            self.assertEqual([code for code, _, _ in entries(title)], codes)
            for code, _, text in entries(title):
                self.assertRegex(text, r"\A[\w\\]", f"add {code} to tests/docs/code_notes.hpp")

    def test_every_alert_has_a_severity(self):
        for code, heading, _ in entries("ALERT CODES"):
            self.assertRegex(heading, "notice|warning|critical", f"add {code} to tests/docs/code_notes.hpp")

    def test_no_other_page_lists_codes(self):
        # A code of one word may also be a subcommand.
        codes = {code for codes in CODES.values() for code in codes if "_" in code}
        for page in set(told.MAN_PAGES) - {PAGE}:
            self.assertEqual(codes & set(re.findall(r"^\.It Cm (\w+)", page.read_text(), re.M)), set(), page.name)


if __name__ == "__main__":
    unittest.main()
