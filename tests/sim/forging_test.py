"""A firewall that forges refusals causes two primaries where lease.trust_refused is set, as the manual warns."""
import os
import re
import subprocess
import unittest


def sim(*words, scenario=""):
    return subprocess.run([os.environ["PGCM_SIM"], *words], input=scenario, capture_output=True, text=True, timeout=800)


class Forging(unittest.TestCase):
    def test_two_primaries_only_where_refusals_are_trusted(self):
        found = sim("--forging", "--worlds", "10000")
        self.assertEqual((found.returncode, found.stderr), (1, ""), found.stdout)
        self.assertRegex(found.stdout, r"^seed \d+ \(after \d+ worlds\): two servers accept writes: ")

        scenario = re.search(r"(?s)\nshrunk:\n(.*?)----\n", found.stdout).group(1)
        self.assertIn("two servers accept writes", sim("/dev/stdin", scenario=scenario).stdout)
        safe = sim("/dev/stdin", scenario=scenario.replace("trust_refused=1", "trust_refused=0"))
        self.assertEqual(safe.returncode, 0, safe.stdout + safe.stderr)


if __name__ == "__main__":
    unittest.main()
