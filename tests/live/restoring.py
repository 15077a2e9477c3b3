"""What the tests of `pgcm backup` and `pgcm restore` share, on any kind of cluster."""
import json

from waiting import until


class Restoring:
    """For a Scenario that has pgcm(node, *words), which returns the output of the command."""

    def write(self, note):
        """Returns the time after this commit, at which a restore must have it and nothing later."""
        primary = until("a primary", self.cluster.primary)
        primary.sql(f"CREATE TABLE IF NOT EXISTS notes (id serial PRIMARY KEY, note text); "
                    f"INSERT INTO notes (note) VALUES ('{note}')", 60)
        return primary.value("SELECT clock_timestamp()::text")

    @staticmethod
    def notes_on(node):
        return [note for note, in node.sql("SELECT note FROM notes ORDER BY id", 30)]

    def assert_notes(self, expected):
        for node in self.cluster:
            until(lambda: f"{node.name} has {expected}: {self.notes_on(node)}", lambda: self.notes_on(node) == expected)

    def settle(self):
        until("the workers end", lambda: not any((node.state / "restore.json").exists() for node in self.cluster), 240)
        return self.cluster.healthy(120)

    def restore(self, *words):
        output = self.pgcm(self.cluster["p2"], "restore", "--yes", *words).expect(0)
        self.settle()
        return output

    def await_window(self):
        """pgBackRest tells the end of a backup in whole seconds, so its window begins up to a second later."""
        primary = self.cluster.primary()
        for backup in self.backups(primary)["backups"]:
            until("the backup's second is over", lambda: primary.value(f"SELECT now() > '{backup['ended']}'"))

    def backups(self, node=None):
        return json.loads(self.pgcm(node or self.cluster["p1"], "backup", "list", "--json").expect(0).out)

    def kept(self, node):
        return sorted(node.data.parent.glob(f"{node.data.name}.pgcm-*"))

    def alerts(self, code):
        status = json.loads(self.pgcm(self.cluster.primary(), "status", "--json").out)
        return [alert for alert in status["alerts"] if alert["code"] == code]
