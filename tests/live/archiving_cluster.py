"""Clusters made by `init` and `join` whose nodes share a WAL archive."""
import shutil
from pathlib import Path

from local_cluster import LocalCluster, Part
from waiting import until


def alter_system(node, **settings):
    for name, value in settings.items():
        node.sql(f"ALTER SYSTEM SET {name} = $value${value}$value$")
    node.sql("SELECT pg_reload_conf()")


def append(path, text):
    with open(path, "a") as file:
        file.write(text)


def switch_wal(node):
    """Completes a WAL segment and returns its name."""
    node.sql("SET synchronous_commit = local; INSERT INTO filler VALUES (1)")
    return node.value("SELECT pg_walfile_name(pg_switch_wal() - 1)", 30)


def saved_wal(node, kind):
    """The existing directories of this kind that the node has listed for the operator."""
    listing = node.state / "saved-wal"
    lines = listing.read_text().splitlines() if listing.exists() else []
    paths = [Path(line.partition(" ")[2]) for line in lines if line.startswith(kind + " ")]
    return [path for path in paths if path.exists()]


class Archive(Part):
    """In cluster.archive. archive_command fails on a node while `archive-down` is beside its data directory."""

    def __init__(self, **settings):
        self.settings = settings

    def prepare_primary(self, cluster, primary):
        cluster.archive = cluster.dir / "archive"
        cluster.archive.mkdir()
        shutil.chown(cluster.archive, cluster.owner)
        cluster.bin_dir = primary.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        primary.sql("CREATE TABLE filler (i int)")

        # As on a server that had its restore_command before init: old WAL is only in the archive.
        primary.sql(f"ALTER SYSTEM RESET {'wal_keep_size' if cluster.version >= 13 else 'wal_keep_segments'}")
        target = f"{cluster.archive}/%f"
        alter_system(primary, archive_mode="on", restore_command=f"cp {target} %p 2>/dev/null",
                     archive_command=f"test ! -e ../archive-down && test ! -e {target} && "
                                     f"cp %p {target}.tmp && mv {target}.tmp {target}", **self.settings)
        cluster.as_owner("pg_ctl", "stop", "-D", primary.data)
        cluster.as_owner("pg_ctl", "start", "-D", primary.data, "-l", primary.server_log)
        cluster.join_line = cluster.init(primary)


class ArchivingCluster(LocalCluster):
    def __init__(self, nodes, **settings):
        super().__init__(Archive(**settings))
        self.set_up(nodes)

    def stop_server(self, node):
        self.as_owner("pg_ctl", "stop", "-D", node.data)

    def start_server(self, node):
        self.as_owner("pg_ctl", "start", "-D", node.data, "-l", node.server_log)

    def replicating(self):
        """Returns the primary, once all other nodes stream from it and no operation is running."""
        until(lambda: f"all standbys stream: {self.roles()}",
              lambda: self.is_well() and not any(node.operation() for node in self))
        return until("one primary", self.primary)

    def ready(self):
        """Returns the primary and the standbys, once any one node may fail."""
        primary = self.replicating()

        def valid_votes():
            lease = primary.get("/view")[1].get("lease") or {"votes": []}
            return sum(vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in lease["votes"])
        until("all votes count", lambda: valid_votes() == len(self.nodes))
        # An agent that ends before its first turn cannot tell later that it has promised nothing.
        until("each agent has stored its state", lambda: all((node.state / "state.json").exists() for node in self))
        return primary, *(node for node in self if node is not primary)

    def wait_archived(self, *names):
        until(lambda: f"{names} in the archive: {sorted(file.name for file in self.archive.iterdir())}",
              lambda: all((self.archive / name).exists() for name in names))
