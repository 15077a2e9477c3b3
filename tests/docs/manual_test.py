"""The links, files, commands, keys and codes in README.md, CHANGELOG.md and docs/ exist."""
import re
import unittest

import told

DOCS = sorted((told.ROOT / "docs").glob("*.md"))
PAGES = {path: told.read(path) for path in [told.ROOT / "README.md", told.ROOT / "CHANGELOG.md", *DOCS]}


def anchors(text):
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in re.findall(r"^#+ (.*)", text, re.M)}


class Manual(unittest.TestCase):
    def find(self, pattern):
        """(page, match) for all pages."""
        found = [(path, match) for path, text in PAGES.items() for match in re.findall(pattern, text, re.M)]
        self.assertGreater(len(found), 10)
        return found

    def test_the_readme_is_short_and_links_every_page(self):
        text = told.read("README.md")
        self.assertLess(text.count("\n"), 100)
        for path in DOCS:
            self.assertIn(f"](docs/{path.name})", text)

    def test_links(self):
        for page, (file, anchor) in self.find(r"\]\((?!http)([^)#]*)#?([^)]*)\)"):
            target = (page.parent / file).resolve() if file else page
            self.assertTrue(target.exists(), f"{page.name}: {file}")
            if anchor:
                self.assertIn(anchor, anchors(told.read(target)), page.name)

    def test_files(self):
        for page, path in self.find(r"(?:^|`)((?:examples|packaging|man|tests|core|cmd|\.ci)/[\w./-]*)"):
            self.assertTrue((told.ROOT / path).exists(), f"{page.name}: {path}")
        for path in ("examples/quickstart", "tests/run"):
            self.assertTrue((told.ROOT / path).stat().st_mode & 0o111, path)

    def test_man_pages(self):
        for page, (name, section) in self.find(r"\b(pgcm[\w.-]*)\((\d)\)"):
            self.assertTrue((told.ROOT / f"man/{name}.{section}").exists(), f"{page.name}: {name}")

    def test_commands_and_flags(self):
        for page, (name, rest) in self.find(r"(?:`|sudo |-u postgres )pgcm ([a-z-]+)([^`#|\n]*)"):
            if name == "service":  # only in the program for Windows
                continue
            self.assertIn(name, told.COMMANDS, page.name)
            known = told.spelled(told.OWN_OF_PAGES[name]) | told.spelled(told.GLOBAL)
            self.assertLessEqual(set(re.findall(r" (--?[a-z-]+)", rest)), known, f"{page.name}: {name}")

    def test_configuration_keys(self):
        tables = "|".join({key.split(".")[0] for key in told.CONFIG_KEYS})
        for page, key in self.find(rf"`((?:{tables})\.\w+)"):
            self.assertIn(key, told.CONFIG_KEYS, page.name)

    def test_codes_in_troubleshooting(self):
        cells = re.findall(r"^\| (`[^|]*)", told.read("docs/troubleshooting.md"), re.M)
        codes = set(re.findall(r"`(\w+)`", " ".join(cells)))
        self.assertGreater(len(codes), 10)
        self.assertLessEqual(codes, set(re.findall(r"^\.It Cm (\w+)", told.read("man/pgcm-codes.7"), re.M)))

    def test_every_procedure_has_a_live_test(self):
        files = ("manual", "manual_setup_test", "manual_operations_test", "manual_planned_test", "planned_hosts_test",
                 "quickstart_test", "from_patroni_test", "instances_test", "etcd_hosts_test",
                 "manual_monitoring_test", "manual_scripting_test", "manual_backup_test", "ansible_test",
                 "mixed_releases_test", "routes_test")
        tests = "".join(told.read(f"tests/live/{name}.py") for name in files)
        tested = re.findall(r'(?:blocks\([^,]+, |self\.manual\()"([^"]+)"\)', tests)
        for page, text in PAGES.items():
            if page.name in ("development.md", "benchmarks.md"):  # their commands are the tests themselves
                continue
            for section in text.split("\n## "):
                if "```sh" in section:
                    self.assertIn(section.partition("\n")[0], tested, page.name)

    def test_the_changelog_has_this_version(self):
        version = told.output(told.PGCM, "--version").split()[1]
        self.assertIn(version, told.read("CHANGELOG.md"))


if __name__ == "__main__":
    unittest.main()
