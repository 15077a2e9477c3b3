#!/usr/bin/python3
"""An upgrade and a restore that the latest release has left unfinished are continued after a package upgrade. Root."""
import shlex
from concurrent.futures import ThreadPoolExecutor

import restore_hosts_test
import upgrade_power_test
from mixed_releases_test import released_cluster
from newer_servers import bin_dir, place
from releases import LATEST
from restoring import Restoring
from scenario import Scenario, main
from upgrade_test import upgrade
from waiting import until


class Released(Restoring, Scenario):
    def make_cluster(self):
        return released_cluster(LATEST, mounts=[f"--bind-ro={place()}"])

    @staticmethod
    def pgcm(node, *words):
        return node.shell(shlex.join(["sudo", "pgcm", *words]), seconds=400)

    def continue_with_this_release(self, words, freeze, *where):
        coordinator = self.cluster.primary()
        with ThreadPoolExecutor(1) as watcher:
            frozen = watcher.submit(freeze, coordinator, *where)
            coordinator.shell(shlex.join(["systemd-run", "--quiet", "pgcm", *words, "--yes"])).expect(0)
            self.assertEqual(frozen.result(), "running")
        for node in sorted(self.cluster, key=lambda node: node is coordinator):
            upgrade(node)
            self.assertRegex(self.pgcm(node, "status", "--table").out, f"`pgcm {words[0]}[^`]* --abandon`")
            node.machine.power_off()  # ends the old worker
            node.machine.boot()

        until("the workers end", lambda: not any((node.state / "upgrade.running").exists() for node in self.cluster),
              240)
        self.pgcm(coordinator, "operation", "--wait").expect(0)
        self.pgcm(coordinator, "status", "--wait").expect(0)


class Restore(Released):
    def test_from_its_swap(self):
        primary = self.cluster.healthy(120)
        primary.shell("install -d -o postgres /srv/backup").expect(0)
        self.pgcm(primary, "backup", "setup", "--yes", "--repository", "/srv/backup").expect(0)
        self.await_window()
        target = self.write("kept")
        self.write("discarded")
        self.continue_with_this_release(["restore", "--to", target], restore_hosts_test.freeze_worker_in, "swap")
        self.assert_notes(["kept"])
        self.restore("--undo")
        self.assert_notes(["kept", "discarded"])


class Upgrade(Released):
    def versions(self):
        return {int(node.value("SHOW server_version_num")) // 10000 for node in self.cluster}

    def test_from_the_first_start_of_the_new_version(self):
        self.cluster.healthy(120)
        self.write("old")
        self.continue_with_this_release(["upgrade", "--to", "17", "--bin-dir", str(bin_dir(17))],
                                        upgrade_power_test.freeze_worker_in, "start", None)
        self.write("new")
        self.assertEqual(self.versions(), {17})
        self.assert_notes(["old", "new"])

        self.pgcm(self.cluster.primary(), "upgrade", "--rollback", "--yes").expect(0)
        self.pgcm(self.cluster.primary(), "status", "--wait").expect(0)
        self.assertEqual(self.versions(), {15})
        self.assert_notes(["old"])


if __name__ == "__main__":
    main(900)
