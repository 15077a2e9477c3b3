"""cmake --install puts every file where it is looked for."""
import os
import pathlib
import re
import tempfile
import unittest

import told

MANUALS = {f"share/man/man{path.suffix[1:]}/{path.name}" for path in (told.ROOT / "man").iterdir()}
EXAMPLES = {f"share/doc/pgcm/examples/{path.name}" for kind in ("*.toml", "*.sql", "*.yaml", "*-program")
            for path in (told.ROOT / "examples").glob(kind)}
EXAMPLES |= {f"share/doc/pgcm/examples/{folder}/{path.name}" for folder in ("hooks", "checks", "compose", "pictures")
             for path in (told.ROOT / "examples" / folder).iterdir()}
DOCS = {f"share/doc/pgcm/docs/{path.name}" for path in (told.ROOT / "docs").iterdir()}
UNITS = {f"lib/systemd/system/{path.name}" for path in (told.ROOT / "packaging/systemd").iterdir()}
OTHERS = {
    "bin/pgcm",
    "libexec/pgcm/allow-virtual-ip",
    "libexec/pgcm/check-unit",
    "lib/sysusers.d/pgcm.conf",
    "lib/tmpfiles.d/pgcm.conf",
    "share/bash-completion/completions/pgcm",
    "share/zsh/site-functions/_pgcm",
    "share/fish/vendor_completions.d/pgcm.fish",
    "share/doc/pgcm/README.md",
    "share/doc/pgcm/CHANGELOG.md",
    "share/doc/pgcm/LICENSE",
    "share/doc/pgcm/examples/shell/compose.sh",
    "share/doc/pgcm/examples/shell/cron",
    "share/doc/pgcm/examples/all-clusters.conf",
    "share/doc/pgcm/examples/haproxy/haproxy.cfg",
    "share/doc/pgcm/examples/virtual-ip.conf",
    "share/doc/pgcm/examples/prometheus/grafana.json",
    "share/doc/pgcm/examples/prometheus/pgcm.rules.test.yml",
    "share/doc/pgcm/examples/prometheus/pgcm.rules.yml",
    "share/doc/pgcm/examples/prometheus/prometheus.yml",
}


class Install(unittest.TestCase):
    def test_install(self):
        with tempfile.TemporaryDirectory() as folder:
            prefix = pathlib.Path(folder) / "a prefix"
            told.output("cmake", "--install", os.environ["PGCM_BUILD"], "--prefix", prefix)
            there = {str(path.relative_to(prefix)) for path in prefix.rglob("*") if not path.is_dir()}
            self.assertEqual(there, OTHERS | MANUALS | DOCS | EXAMPLES | UNITS)
            for page in (prefix / name for name in DOCS):
                for target in re.findall(r"\]\((?!http)([^)#]+)", page.read_text(encoding="utf-8")):
                    self.assertTrue((page.parent / target).exists(), f"{page.name} links to {target}")
            self.assertRegex(told.output(prefix / "bin/pgcm", "--version"), r"^pgcm \d")
            self.assertTrue(os.access(prefix / "share/doc/pgcm/examples/shell/compose.sh", os.X_OK))
            for unit in UNITS:
                source = told.read("packaging/systemd/" + pathlib.Path(unit).name)
                for program in ("bin/pgcm", "libexec/pgcm"):
                    source = source.replace(f"/usr/{program}", f"{prefix}/{program}")
                self.assertEqual((prefix / unit).read_text(), source)


if __name__ == "__main__":
    unittest.main()
