#!/usr/bin/python3
"""What `history` and `status` tell of the operators' changes."""
from cluster import PGCM
from default_cluster import DefaultCluster
from processes import run
from scenario import main
from waiting import until

ENTRY = "host shop app 192.0.2.0/24 reject"


class Audit(DefaultCluster):
    def change(self, *words, code=0):
        command = self.primary.pgcm(PGCM, *words)
        place = command.index(self.cluster.program)
        return run(*command[:place], "env", "SUDO_USER=dba", *command[place:], seconds=180).expect(code)

    def history(self, *words):
        return self.cluster.pgcm(self.standbys[0], "history", *words, seconds=120).expect(0)

    def test_changes_outlive_their_host(self):
        successor, other = self.standbys
        self.change("alter", other.name, "nofailover=true", "--quiet")
        told = self.change("settings", "--yes", "max_files_per_process=900", "archive_command=upload -k hunter2 %p")
        refused = self.change("hba", "remove", "host all all all ldap ldapurl=ldap://a:hunter2@b/c", "--yes", code=2)
        self.assertNotIn("hunter2", told.out + told.err + refused.out + refused.err)
        self.change("settings", "--yes", "work_mem=it's much", code=1)  # refused before its first step: no record
        self.change("settings", "--yes", "work_mem=9MB", "session_preload_libraries=it's missing", code=1)
        self.change("hba", "add", ENTRY, "--yes")
        self.change("config", "set", "timing.sick_after=50s")
        self.change("hba", "remove", "1", "--dry-run")
        self.change("settings")
        self.change("remove", "nobody", "--yes", code=2)
        until("status shows them", lambda: all(text in self.cluster.pgcm(other, "status", "--table").out for text in
                                               (f"nofailover on {other.name}", "pending on p1, p2, p3")))
        self.change("switchover", "--yes")
        self.cluster.healthy()
        self.assertNotRegex(self.history("--table").out, r"critical|outage")
        self.cluster.lose_host(self.primary)

        changes = [change for change in self.history("--json").json["changes"] if change["user"] == "dba"]
        self.assertEqual([(change["command"].split()[1], change["result"],
                           [tuple(value.values()) for value in change["values"]]) for change in changes], [
            ("alter", "done", [(f"node.{other.name}.nofailover", "false", "true")]),
            ("settings", "done", [("max_files_per_process", "1000", "900"),
                                  ("archive_command", "********", "********")]),
            ("settings", "failed", [("work_mem", "4MB", "9MB"), ("session_preload_libraries", "", "it's missing")]),
            ("hba", "done", [("pg_hba", None, ENTRY)]),
            ("config", "done", [("timing.sick_after", "30s", "50s")]),
            ("switchover", "done", [])])
        self.assertEqual({change["node"] for change in changes}, {self.primary.name})

        report = self.history("--report")
        self.assertEqual({name: "history" in part for name, part in report.json["nodes"].items()},
                         {self.primary.name: False, successor.name: True, other.name: True})
        self.assertNotIn("hunter2", report.out)


if __name__ == "__main__":
    main()
