"""The manual: well-formed, and complete in exit codes, HTTP paths and keys of the configuration."""
import pathlib
import re
import tempfile
import unittest

import told

# Values that depend on the rest of the file; the manual tells how.
NO_FIXED_DEFAULT = {"failover.quorum", "cluster.name", "node.name", "node.conninfo"}


def items(page, macro="Cm"):
    return re.findall(rf"^\.It {macro} (\S+)", told.read(f"man/{page}"), re.M)


def documented_keys():
    """{"timing.scan_period": '"1s"'} from the sections of pgcm.toml.5; None where there is no default."""
    keys = {}
    page = told.read("man/pgcm.toml.5")
    for name, body in re.findall(r"^\.Ss \[+(\w+)\]+\\&\n(.*?)(?=^\.S[sh] )", page, re.S | re.M):
        for key, value in re.findall(r"^\.It Ic (\w+)(?: No = (.*))?$", body, re.M):
            value = re.sub(r"^Li ", "", value).replace(r"\(dq", '"')
            keys[f"{name}.{key}"] = re.sub(r"^Qq (.*)$", r'"\1"', value) or None
    return keys


def defaults():
    """Every key of a configuration that gives as little as it may."""
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder) / "least.toml"
        file.write_text('[cluster]\nname = "c"\n[[node]]\nname = "a"\nconninfo = "host=a"\n'
                        '[[node]]\nname = "b"\nconninfo = "host=b"\n')
        shown = told.output(told.PGCM, "config", "show", "-c", file)
    keys, name = {}, ""
    for line in shown.splitlines():
        if header := re.match(r"\[+(\w+)\]+$", line):
            name = header.group(1)
        elif pair := re.match(r"(\w+) = (.*)$", line):
            keys[f"{name}.{pair.group(1)}"] = None if pair.group(2) in ('""', "[]") else pair.group(2)
        elif absent := re.match(r"# (\w+) is not set$", line):
            keys[f"{name}.{absent.group(1)}"] = None
    return keys


def same_value(a, b):
    minutes = lambda text: re.sub(r'^"(\d+)m"$', lambda m: f'"{int(m.group(1)) * 60}s"', text or "")
    return minutes(a) == minutes(b)


class Manual(unittest.TestCase):
    def test_lint(self):
        for page in told.MAN_PAGES:
            said = told.run("mandoc", "-T", "lint", "-W", "style", page)
            text = said.stdout + said.stderr
            # Whether other manuals are installed, and indexed, is no fault of the page.
            left = [line for line in text.splitlines()
                    if "referenced manual not found" not in line and "outdated mandoc.db" not in line]
            self.assertEqual(left, [], page.name)

    def test_references_between_pages_lead_somewhere(self):
        names = {page.name for page in told.MAN_PAGES}
        for page in told.MAN_PAGES:
            for name, part in re.findall(r"^\.Xr (pgcm\S*) (\d)", page.read_text(), re.M):
                self.assertIn(f"{name}.{part}", names, page.name)

    def test_references_to_docs_lead_somewhere(self):
        for page in told.MAN_PAGES:
            for name in re.findall(r"Pa ([\w-]+\.md)", page.read_text()):
                self.assertTrue((told.ROOT / "docs" / name).exists(), f"{page.name}: {name}")

    def test_exit_codes(self):
        codes = set(re.findall(r"^\s*\w+ = (\d+),", told.read("cmd/exit.hpp"), re.M))
        self.assertGreater(len(codes), 5)
        table = re.search(r"\.Sh EXIT STATUS\n(.*?)\.El", told.read("man/pgcm.1"), re.S).group(1)
        self.assertEqual(set(re.findall(r"^\.It (\d+)", table, re.M)), codes)

    def test_every_reach_is_explained(self):
        reaches = set(told.enumerators("core/model/observation.hpp", "Reach")) - {"unknown"}
        self.assertEqual(set(items("pgcm-probe.1")), reaches)

    def test_every_path_of_http_is_explained(self):
        tables = told.read("core/http/router.cpp") + told.read("core/http/patroni.cpp")
        paths = set(re.findall(r'(?:^    {|path == )"(/[\w-]*)"', tables, re.M)) | {"/heartbeat"}
        self.assertGreater(len(paths), 25)
        lines = re.findall(r"^\.(?:It )?Pa (/.*)$", told.read("man/pgcm-serve.1"), re.M)
        self.assertEqual({word for line in lines for word in line.split() if word.startswith("/")}, paths)


class Configuration(unittest.TestCase):
    def test_every_key_is_explained(self):
        self.assertGreater(len(told.CONFIG_KEYS), 60)
        self.assertEqual(set(documented_keys()), told.CONFIG_KEYS)

    def test_every_key_is_shown(self):
        # commands.network is shown as network.command, and a witness or a pooler only where there is one.
        hidden = {"commands.network"} | {key for key in told.CONFIG_KEYS if key.startswith(("witness.", "pooler."))}
        self.assertEqual(set(defaults()), told.CONFIG_KEYS - hidden)

    def test_defaults(self):
        told_by_manual = documented_keys()
        for key, value in defaults().items():
            if key in NO_FIXED_DEFAULT:
                self.assertIsNone(told_by_manual[key], key)
            else:
                self.assertTrue(same_value(told_by_manual[key], value), f"{key}: {told_by_manual[key]} against {value}")


if __name__ == "__main__":
    unittest.main()
