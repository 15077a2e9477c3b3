#!/usr/bin/python3
"""The backups from before a major upgrade, and from before its rollback."""
from backup_tools import first_in_path, pgbackrest_of
from newer_servers import bin_dir
from one_node_backups import OneNode
from scenario import main
from waiting import until


class Upgrades(OneNode):
    def make_cluster(self):
        self.enterContext(first_in_path(pgbackrest_of("trixie")))
        return super().make_cluster()

    def versions(self):
        stanza = self.pgbackrest("info", "--output=json", "--log-level-console=off").json[0]
        version = {system["id"]: int(system["version"]) for system in stanza["db"]}
        return [version[backup["database"]["id"]] for backup in stanza["backup"] if backup["type"] == "full"]

    def upgrade(self, *words):
        self.pgcm(self.primary, "upgrade", "--yes", *words).expect(0)
        self.cluster.healthy(120)

    def back_up_and_upgrade(self):
        """Returns a time before the upgrade."""
        self.set_up_backups()
        target = self.write("early")
        self.archive_notes("late")
        self.upgrade("--to", "17", "--bin-dir", bin_dir(17))
        until("a backup of 17", lambda: self.versions() == [15, 17], 180)
        return target

    def test_a_rollback_costs_no_backup(self):
        target = self.back_up_and_upgrade()
        self.back_up("--full").expect(0)
        self.assertEqual(self.versions(), [15, 17, 17])

        self.upgrade("--rollback")
        until("a backup of 15", lambda: self.versions() == [15, 17, 17, 15], 180)
        self.upgrade("--finish")
        self.back_up().expect(0)
        self.await_window()
        self.assertEqual(self.versions(), [15, 17, 17, 15])

        spare = self.spare_host()
        drill = "backup", "drill", "--dir", spare.cluster.dir, *self.repository_flags()
        kept = spare.cluster.pgcm(spare, *drill, "--keep", "--to", target, seconds=300)
        self.addCleanup(spare.cluster.pgcm, spare, *drill, "--remove")
        self.assertEqual(self.ask_drill(kept, "SELECT note FROM notes"), ["early"])
        self.back_up("--full").expect(0)
        self.assertEqual(self.versions(), [15, 15])

    def test_without_a_schedule_the_missing_backup_is_reported(self):
        self.set_up_backups("--every", "off")
        self.pgcm(self.primary, "upgrade", "--yes", "--to", "17", "--bin-dir", bin_dir(17)).expect(0)
        until("the alert", lambda: "no backup since the major upgrade" in str(self.cluster.status()["alerts"]))
        self.back_up().expect(0)
        self.cluster.healthy()
        self.assertEqual(self.versions()[-1], 17)

    def test_a_new_cluster_from_before_the_upgrade(self):
        target = self.back_up_and_upgrade()
        self.upgrade("--finish")
        self.assertFalse(self.primary.data.exists(), "all its WAL is archived")
        self.primary.data = self.primary.data.with_name("data-17")
        self.assert_refused(5, "since a major upgrade", "restore", "--yes", "--to", target)
        spare = self.spare_host()
        self.assertIn("live cluster", self.init_from_backup(spare, "--to", target).expect(5).err)

        self.cluster.lose_host(self.primary)
        self.init_from_backup(spare, "--to", target).expect(0)
        self.assertEqual(self.notes_on(spare), ["early"])
        spare.cluster.start_agents(spare)
        until("its own backup", lambda: self.versions() == [15, 17, 15], 180)


if __name__ == "__main__":
    main()
