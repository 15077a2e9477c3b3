"""systemd takes the units as they are."""
import pathlib
import re
import tempfile
import unittest

import told

UNITS = sorted((told.ROOT / "packaging/systemd").iterdir())


class Units(unittest.TestCase):
    def test_verify(self):
        with tempfile.TemporaryDirectory() as folder:
            copies = []
            for unit in UNITS:
                copy = pathlib.Path(folder) / unit.name
                text = unit.read_text().replace("/usr/bin/pgcm", told.PGCM)
                copy.write_text(text.replace("/usr/libexec/pgcm", str(told.ROOT / "packaging")))
                copies.append(copy)
            said = told.run("systemd-analyze", "verify", "--man=no", *copies)
        self.assertEqual((said.returncode, said.stdout + said.stderr), (0, ""))

    def test_commands_are_those_of_the_binary(self):
        for unit in UNITS:
            for line in re.findall(r"^ExecStart=/usr/bin/pgcm (.*)$", unit.read_text(), re.M):
                command, *rest = line.split()
                self.assertIn(command, told.COMMANDS)
                flags = {word for word in rest if word.startswith("-")}
                self.assertLessEqual(flags, told.spelled(told.OWN[command]) | told.spelled(told.GLOBAL), line)

    def test_manuals_they_name(self):
        for unit in UNITS:
            for name, part in re.findall(r"man:([\w.-]+)\((\d)\)", unit.read_text()):
                self.assertTrue((told.ROOT / "man" / f"{name}.{part}").exists(), f"{unit.name}: {name}({part})")

    def test_the_template_differs_only_by_its_instance(self):
        def settings(name):
            lines = told.read(f"packaging/systemd/{name}").splitlines()
            return [line for line in lines if line and not line.startswith("#")]

        template = settings("pgcm-watch@.service")
        template.remove("Environment=PGCM_CONFIG=/etc/pgcm/%i.toml")
        self.assertEqual([re.sub(r"(, instance | --instance | |@)%i", "", line) for line in template],
                         settings("pgcm-watch.service"))
        self.assertEqual([line.split("=")[0] for line in template if "%i" in line],
                         ["Description", "Wants", "ExecStart", "ExecStopPost", "StateDirectory", "RuntimeDirectory"])

    def test_the_server_outlives_the_agent(self):
        for name in ("pgcm-watch.service", "pgcm-watch@.service", "pgcm-check.service"):
            self.assertIn("\nKillMode=process\n", told.read(f"packaging/systemd/{name}"))


if __name__ == "__main__":
    unittest.main()
