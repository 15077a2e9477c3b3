"""Major upgrades of clusters that each test builds with a layout of its own. Root."""
import json
from pathlib import Path

from layout_cluster import LayoutScenario
from newer_servers import bin_dir
from processes import run
from waiting import ask, until

# PostgreSQL 17.12 gives each new column the option pg_attver, which 18.6 cannot restore.
CLEAR_COLUMN_OPTIONS = "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384"


class UpgradeScenario(LayoutScenario):
    def upgrade(self, *words, node=None):
        return self.cluster.pgcm(node or self.cluster["p1"], "upgrade", *words, "--yes", seconds=300)

    def to(self, version, *words):
        return self.upgrade("--to", str(version), "--bin-dir", str(bin_dir(version)), *words)

    def to_17(self, *words):
        return self.to(17, *words)

    def settle(self):
        self.cluster.pgcm(self.cluster["p1"], "status", "--wait", "--timeout", "120s", seconds=150).expect(0)
        for node in self.cluster:
            until("the worker ends", lambda: "pgcm internal-upgrade" not in str(node.processes()))
            node.data = Path(node.value("SHOW data_directory"))

    def sql_in(self, node, database, text):
        return ask({**node.superuser, "dbname": database}, text, 60)

    def record(self, node):
        return json.loads((node.state / "upgrade.json").read_text())

    def mount(self, point, *source):
        run("mount", *source, self.cluster.folder(point)).expect(0)
        run("chown", f"{self.cluster.owner}:", point).expect(0)
        point.chmod(0o700)
        return point

    def mount_memory(self, point, size="2g"):
        return self.mount(point, "-t", "tmpfs", "-o", f"size={size}", "tmpfs")

    def mount_xfs(self, point):
        image = self.cluster.base / f"{point.name}.xfs"
        run("truncate", "--size=4G", image).expect(0)
        run("mkfs.xfs", "-q", "-m", "reflink=1", image).expect(0)
        return self.mount(point, "-o", "loop", image)
