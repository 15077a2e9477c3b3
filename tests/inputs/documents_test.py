"""Views and journals that went through other programs, and files that are neither."""
import json
import unittest
from pathlib import Path

from command import RELEASES, CommandTest, encodings

JOURNAL = RELEASES / "02f289d/journal.ndjson"  # entries at 00:48:57.7 and 00:48:58.9
VIEW = RELEASES / "1b31de0/view.json"


class Documents(CommandTest):
    def test_encodings(self):
        for command, file in (("elect --view", VIEW), ("history --journal", JOURNAL),
                              ("elect --replay", JOURNAL), ("elect --view", JOURNAL)):
            expected = self.pgcm(command, file)
            for content in encodings(file.read_text()):
                found = self.pgcm(command, content)
                self.assertEqual((found.stdout, found.stderr), (expected.stdout, ""))

    def test_other_files_are_not_journals(self):
        for command in ("history --journal", "history --export - --journal", "elect --replay"):
            for content in ("2026-01-01 10:00:00 UTC [1] LOG:  checkpoint starting: time\n", VIEW):
                self.assertIn("is not a pgcm journal", self.error(command, content))
        self.assertEqual(self.document("history --journal", "")["entries"], [])

    def test_since(self):
        for since, entries in (("2026-12-25 00:48:00 UTC", 2), ("2026-12-25T00:48:57.710677Z", 1), ("2026-12-25", 2),
                               ("2026-12-25 02:48:58.1+02", 1), ("2026-12-24T21:18:58-03:30", 1), ("2027-1-1", 0),
                               ("2026-12-25 01:48:58 +0100", 1), ("2026-12-25 0:49", 0), ("99999999999 days ago", 2)):
            history = self.document("history --journal", JOURNAL, "--since", since)
            self.assertEqual(len(history["entries"]), entries, since)
        for since in ("2026-12-25 00:48 CST", "01/02/2026", "2026-02-30", "2026-12-25 24:00", "2026-12-25 1:00 PM"):
            self.assertIn("neither a duration nor a time", self.error("history --journal", JOURNAL, "--since", since))

    def test_limits(self):
        for command in ("history --journal", "elect --replay", "elect --view", "status --view"):
            self.assertIn("limit of 16MB", self.error(command, Path("/dev/zero")))
            self.assertIn("limit of 250000 lines", self.error(command, "\n" * 250_001))
        self.assertIn("limit of 128MB", self.error("history --journal", ("x" * (1 << 20) + "\n") * 128))
        self.assertIn("limit of 10000 invalid", self.error("history --journal", JOURNAL.read_text() + "x\n" * 10_001))
        self.assertIn("limit of 100000 values", self.error("elect --view", json.dumps([{}] * 300_000)))
        self.assertIn("limit of 1000 keys", self.error("elect --view", json.dumps(dict.fromkeys(range(90_000)))))


if __name__ == "__main__":
    unittest.main()
