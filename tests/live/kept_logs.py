"""The logs of a failed test outlive its cluster, in build/test-logs."""
import os
import shutil
import sys
import tempfile
import time
from pathlib import Path

KEPT = Path(__file__).resolve().parents[2] / "build/test-logs"


def keep_logs(folder):
    """Copies every log, agent journal and pgcm.toml below `folder`, and returns where the copies are."""
    KEPT.mkdir(parents=True, exist_ok=True)
    target = Path(tempfile.mkdtemp(prefix=f"{Path(sys.argv[0]).stem}-{time.strftime('%Y%m%dT%H%M%S')}-", dir=KEPT))
    for parent, _, names in os.walk(folder):
        for source in (Path(parent, name) for name in names):
            if not {".log", ".ndjson", ".toml"} & set(source.suffixes) or not os.path.isfile(source):
                continue
            copy = target / source.relative_to(folder)
            copy.parent.mkdir(parents=True, exist_ok=True)
            try:
                shutil.copyfile(source, copy)
            except OSError:
                continue  # an agent has replaced its data directory meanwhile, or a power cut has shut the disk down
    print(f"\nlogs kept in {target}", flush=True)
    return target


class KeepsLogs:
    """For a TestCase that is no Scenario: after a failure, keeps the logs of log_folder() before any clean-up."""

    def run(self, result=None):
        self._failures = lambda: len(result.failures) + len(result.errors)
        self._failures_before = self._failures()
        return super().run(result)

    def doCleanups(self):
        if self._failures() > self._failures_before:
            keep_logs(self.log_folder())
        return super().doCleanups()


if __name__ == "__main__":
    keep_logs(sys.argv[1])
