"""Runs pgcm on one input file, with limited memory."""
import json
import os
import resource
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
PGCM = os.environ.get("PGCM", SOURCE / "build/release/pgcm")
RELEASES = SOURCE / "tests/releases"
MEMORY = 512 << 20
SHOW = "config show --json -c"


def cluster(*names):
    nodes = "".join(f'[[node]]\nname = "{name}"\nconninfo = "host=127.0.3.{number} port=1"\n'
                    for number, name in enumerate(names or ("p1", "p2", "p3"), 1))
    return '[cluster]\nname = "orders"\n' + nodes


def encodings(text):
    """As Windows programs save it."""
    for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
        for mark in ("\ufeff", ""):
            yield (mark + text.replace("\n", "\r\n")).encode(encoding)


class CommandTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def pgcm(self, command, content, *more, code=0):
        """`content` is a Path, or the text or bytes for a file. The file's name follows `command`."""
        file = content
        if not isinstance(content, Path):
            file = self.folder / "input"
            file.write_bytes(content.encode() if isinstance(content, str) else content)
            file.chmod(0o600)
        done = subprocess.run([PGCM, *command.split(), file, *more], capture_output=True, timeout=60,
                              encoding="utf-8", errors="replace", env={"PGCM_CONFIG": str(self.folder / "none")},
                              preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY)))
        self.assertEqual(done.returncode, code, done.stderr[-1000:] + done.stdout[:1000])
        return done

    def document(self, *arguments, **how):
        return json.loads(self.pgcm(*arguments, **how).stdout)

    def error(self, command, *arguments):
        done = self.pgcm(command.replace("--json", ""), *arguments, code=2)
        self.assertEqual(done.stdout, "")
        return done.stderr
