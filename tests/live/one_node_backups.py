"""A new cluster of one node for each test of a repository, and spare hosts to restore on."""
from backup_test import BackedUp
from local_cluster import LocalCluster
from processes import run
from waiting import until


class OneNode(BackedUp):
    size = 1
    durability = "async"

    def setUp(self):
        self._drop(show=False)
        super().setUp()
        self.repository = self.directory("repository")
        self.options = self.cluster.dir / "site.conf"
        self.configure()

    def configure(self, text=""):
        """Bundles make a backup of many small files faster."""
        self.options.write_text(f"[global]\nrepo1-path={self.repository}\nrepo1-bundle=y\nlog-level-file=off\n"
                                f"start-fast=y\ncompress-type=lz4\nlock-path={self.directory('lock')}\n{text}")

    def repository_flags(self):
        return ["--options", self.options]

    def setup(self, *words):
        return self.pgcm(self.primary, "backup", "setup", "--yes", *self.repository_flags(), *words)

    def back_up(self, *words):
        return self.pgcm(self.primary, "backup", "now", *words)

    def restore(self, *words):
        output = self.pgcm(self.primary, "restore", "--yes", *words).expect(0)
        self.settle()
        return output

    def pgbackrest(self, *words, stanza="main"):
        """As the site runs it."""
        return run(*self.primary.in_network("pgbackrest", f"--config={self.options}", f"--stanza={stanza}", *words),
                   seconds=180).expect(0)

    def server_options(self):
        node = self.primary
        return f"--pg1-path={node.data}", f"--pg1-port={node.port}", f"--pg1-socket-path={node.socket}"

    def labels(self, repo=1, stanza="main"):
        info = self.pgbackrest("info", f"--repo={repo}", "--output=json", "--log-level-console=off", stanza=stanza)
        return [backup["label"] for backup in info.json[0]["backup"]]

    def switch(self, node=None):
        """Completes a segment, waits for the archiver, and returns the segment's name."""
        node = node or self.primary
        name = node.value("SELECT pg_walfile_name(pg_switch_wal() - 1)", 30)
        until(f"{name} is archived", lambda: not (node.data / f"pg_wal/archive_status/{name}.ready").exists())
        return name

    def archive_notes(self, *notes):
        """Each in a segment of its own. Returns their files."""
        files = []
        for note in notes:
            self.write(note)
            files += self.repository.glob(f"**/{self.switch()}-*")
        return files

    def spare_host(self):
        cluster = LocalCluster()
        self.addCleanup(cluster.remove)
        return cluster.add_node()

    def init_from_backup(self, node, *words):
        output = node.cluster.pgcm(node, "init", "--yes", "--restore", "--durability", "async", *node.options,
                                   *self.repository_flags(), *words, seconds=300)
        if output.code == 0:
            node.read_address()
        return output
