"""Patroni's files as `pgcm config import` gets them."""
import tomllib
import unittest
from pathlib import Path

from command import SHOW, CommandTest, encodings

YAML = """# café
scope: shop
name: p1
postgresql:
  connect_address: 127.0.3.1:5432
  authentication: {replication: {username: replicator, password: s3cret}}
"""


class Patroni(CommandTest):
    def test_encodings(self):
        expected = tomllib.loads(self.pgcm("config import", YAML).stdout)
        self.assertEqual(expected["cluster"]["name"], "shop")
        for content in encodings(YAML):
            self.assertEqual(tomllib.loads(self.pgcm("config import", content).stdout), expected)

    def test_the_result_loads_and_has_no_password(self):
        imported = self.pgcm("config import", YAML)
        self.assertIn("not converted: postgresql.authentication.replication.password", imported.stderr)
        self.assertNotIn("s3cret", imported.stdout + imported.stderr)
        self.assertEqual([node["name"] for node in self.document(SHOW, imported.stdout)["nodes"]], ["p1"])

    def test_errors(self):
        self.assertIn(":7:1: invalid YAML", self.error("config import", YAML + "@name: x\n"))
        self.assertIn("only once", self.error("config import - -", YAML))
        self.assertIn("is neither YAML nor JSON", self.error("config import /dev/null", YAML))
        self.assertIn("1MB", self.error("config import", Path("/dev/zero")))


if __name__ == "__main__":
    unittest.main()
