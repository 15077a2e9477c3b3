"""pgcm.toml and pgClusterMonitor's config.ini as people write and save them."""
import json
import tomllib
import unittest
from pathlib import Path

from command import RELEASES, SHOW, CommandTest, cluster, encodings

INI = """[cluster]
a = host=127.0.3.1 user=keeper
b = host=127.0.3.2 user=keeper
[main]
pg_data_path = /srv/shop
cmd_get_network_status_string = echo up
"""


class Toml(CommandTest):
    def test_encodings(self):
        text = cluster("p1", "zürich🐘")
        expected = self.document(SHOW, text)
        for content in encodings(text):
            self.assertEqual(self.document(SHOW, content), expected)
        for broken in (b"\0", b"\0\xd8"):
            self.assertIn("invalid UTF-16", self.error(SHOW, text.encode("utf-16-le") + broken))

    def test_units(self):
        shown = self.document(SHOW, cluster() + '[timing]\nfailover_after = "0.5s"\nsick_after = "5 minutes"\n'
                                                '[failover]\nmax_lag = "1gb"\n')
        self.assertEqual((shown["timing"]["failover_after_ms"], shown["timing"]["sick_after_ms"]), (500, 300_000))
        self.assertEqual(shown["failover"]["max_lag_bytes"], 1 << 30)

    def test_hints_give_a_line_that_loads(self):
        for section, key, typed, meant in (("sync", "strict", "on", "true"), ("sync", "strict", '"on"', "true"),
                                           ("sync", "strict", "False", "false"), ("sync", "strict", "no # x", "false"),
                                           ("sync", "mode", "off", '"off"'), ("timing", "sick_after", "20s", '"20s"'),
                                           ("failover", "max_lag", "1.5 GB", '"1.5 GB"')):
            self.assertIn(f"{key} = {meant}\n", self.error(SHOW, f"{cluster()}[{section}]\n{key} = {typed}\n"))
            self.pgcm(SHOW, f"{cluster()}[{section}]\n{key} = {meant}\n")

    def test_hints_name_characters_that_are_hard_to_see(self):
        for line, hint in (('dir = “/a”', "typographic"), ('dir\u00a0= "/a"', "no-break space"),
                           (r'dir = "C:\pgcm"', "single quotes")):
            self.assertIn(hint, self.error(SHOW, f"{cluster()}[state]\n{line}\n"))

    def test_secrets_are_not_printed(self):
        for conninfo in ("host=a;port=1;password=s3cret", "host=a port=1;password=s3cret", "host=a,password=s3cret",
                         "host=a user=b;Pwd=s3cret", "host=/tmp;password=s3cret", "host=me:s3cret@a",
                         "Host=a;Password=s3cret", "postgresql://a/b;password=s3cret", "postgresql://me:x@s3cret@a"):
            self.assertNotIn("s3cret", self.error(SHOW, f'{cluster()}local_conninfo = "{conninfo}"\n'))
            self.assertNotIn("s3cret", self.error("config import", f"[cluster]\na = {conninfo}\n"))
        self.assertNotIn("s3cret", self.error(SHOW, cluster() + "[serve]\ntoken = s3cret\n"))
        self.pgcm(SHOW, cluster() + 'local_conninfo = "password=a;port=b"\n')

    def test_names_in_another_script_get_distinct_slots(self):
        shown = self.pgcm("config show -c", cluster("東京", "大阪", "京都")).stdout
        first, second, third = (node.get("slot") for node in tomllib.loads(shown)["node"])
        self.assertIsNone(first, "an existing node keeps the slot of the pattern")
        self.assertRegex(second, "^pgcm_______[0-9a-f]{8}$")
        self.assertNotEqual(second, third)
        self.assertEqual(self.document(SHOW, shown.replace("東京", "p1"))["nodes"][1]["slot"], second)
        self.assertIn("not a valid replication slot name", self.error(SHOW, cluster() + 'slot = "A b"\n'))
        self.assertIn("same replication slot", self.error(SHOW, cluster() + 'slot = "pgcm_p1"\n'))

    def test_a_slot_of_its_own_belongs_to_the_node(self):
        view = json.loads((RELEASES / "02f289d/view.json").read_text())
        view["cluster"] = "orders"
        view["nodes"][0]["inventory"]["slots"][1].update(name="mine", active=False)
        view["nodes"][2].update(reach="refused", role="unknown")
        config = self.folder / "pgcm.toml"
        for line, orphaned in (("", True), ('slot = "mine"', False)):
            config.write_text(cluster() + line)
            alerts = self.document("status --view", json.dumps(view), "-c", config, code=3)["alerts"]
            self.assertEqual("slot_retains_wal" in [alert["code"] for alert in alerts], orphaned)

    def test_limits(self):
        deep = "a." * 450_000 + "a"
        for text in (f"{deep}=1", f"[{deep}]", f'b = {{c = """#"""", {deep} = 1}}', '"#".' * 200_000 + "a=1"):
            self.assertIn("limit of 1000 dots", self.error(SHOW, text))
        self.pgcm(SHOW, f'{cluster()}site = "{"." * 2000}" # {"." * 2000}\n')
        self.assertIn("limit of 256", self.error(SHOW, cluster(*range(10_000))))
        self.assertIn("1MB", self.error(SHOW, Path("/dev/zero")))


class Ini(CommandTest):
    def imported(self, content):
        return tomllib.loads(self.pgcm("config import", content).stdout)

    def test_encodings(self):
        for content in encodings(INI):
            self.assertEqual(self.imported(content), self.imported(INI))

    def test_unicode_spaces_are_stripped(self):
        result = self.imported(INI + "cmd_success_network_status_string\u00a0=\u3000up\u00a0\n")
        self.assertEqual(result["network"]["expect"], "up")

    def test_the_database_defaults_to_the_user(self):
        self.assertEqual(self.imported(INI)["cluster"]["dbname"], "keeper")
        self.assertIn("names no database", self.pgcm("config import", INI.replace("user=keeper", "")).stderr)

    def test_percent_signs_matter_only_in_values_that_are_read(self):
        self.assertEqual(self.imported(INI + "note = 50%\n[log]\nformat = %(asctime)s\n"), self.imported(INI))
        for text in (INI + "cmd_start_db = 50%\n", INI.replace("keeper", "50%")):
            self.assertIn("unescaped %", self.error("config import", text))

    def test_echo_of_cmd_exe(self):
        rewind = INI + r"cmd_pg_rewind_command = r && echo primary_conninfo='%%master_connstr%%' >>D:\postgresql."
        self.assertEqual(self.imported(rewind + "auto.conf")["commands"]["rewind"], "r")
        self.assertIn("single quotes", self.pgcm("config import", rewind + "conf").stderr)

    def test_limits(self):
        for content, limit in ((Path("/dev/zero"), "1MB"),
                               (INI + "".join(f"k{n}=\n" for n in range(100_000)), "256 keys"),
                               (INI + "".join(f"[{n}]\n" for n in range(100_000)), "32 sections"),
                               (f"{INI}a = {'x' * 9000}\ncmd_start_db = {'%(a)s' * 900}\n", "16kB")):
            self.assertIn(f"limit of {limit}", self.error("config import", content))


if __name__ == "__main__":
    unittest.main()
