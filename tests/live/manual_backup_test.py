#!/usr/bin/python3
"""docs/backups.md as written, on hosts with systemd. Only the time of the restore is replaced. Root."""
import re
import shlex

from debian import DebianCluster
from manual import Procedures, blocks
from restoring import Restoring
from scenario import main

BACKUPS = "docs/backups.md"


class Backups(Restoring, Procedures):
    def make_cluster(self):
        cluster = DebianCluster(bare=True)
        cluster.init_and_join()
        for node in cluster:  # all hosts share /srv
            node.shell("install -d -o postgres /srv/backup && mkdir -p /mnt && ln -s /srv/backup /mnt").expect(0)
        return cluster

    @staticmethod
    def pgcm(node, *words):
        return node.shell(shlex.join(["sudo", "pgcm", *words]), seconds=400)

    def test_from_setup_to_a_new_cluster(self):
        first, *others = self.cluster
        with_directory, with_options = blocks(BACKUPS, "Set up")
        self.at_terminal(first, with_directory)
        self.cluster.healthy()
        first.shell("printf '[global]\\nrepo1-path=/mnt/backup\\n' >/var/lib/postgresql/s3.conf").expect(0)
        self.at_terminal(first, with_options)

        target = self.write("kept")
        self.write("discarded")
        ((restore,),) = blocks(BACKUPS, "Restore to a point in time")
        self.at_terminal(first, [re.sub(r'".*"', f'"{target}"', restore)])
        self.settle()
        self.assert_notes(["kept"])

        self.pgcm(first, "restore", "--finish", "--yes").expect(0)
        self.pgcm(first, "backup", "now").expect(0)
        (drill,) = blocks(BACKUPS, "Drills")
        self.enter(first, drill)

        for node in self.cluster:
            node.shell("systemctl disable --now pgcm-watch && pg_dropcluster --stop 15 main && "
                       "rm -r /etc/pgcm/pgcm.toml /var/lib/pgcm /var/lib/postgresql/.pgpass").expect(0)
        first.shell("pg_createcluster --start 15 main", seconds=180).expect(0)  # as the package does
        ((drop, init),) = blocks(BACKUPS, "After all hosts are lost")
        self.enter(first, [drop])
        line = self.join_line(self.at_terminal(first, [init]))
        for node in others:
            self.enter(node, [line])
        self.cluster.healthy()
        self.assert_notes(["kept"])


if __name__ == "__main__":
    main(1500)
