#!/usr/bin/python3
"""A data directory is known by what it is, and a server by its directory and its user: paths and names repeat.

Needs root, for mount namespaces.
"""
import json
import os
import pty
import shutil
import signal
import subprocess
from pathlib import Path

from cluster import CALM_LEASE, PGCM, Server
from scenario import Scenario, main
from waiting import PATIENCE, until


class Inside:
    """A server whose mount namespace shows a data directory at another place, as a container does."""

    def __init__(self, cluster, data, place, *options):
        words = ["unshare", "--mount", "--propagation", "private", "sh", "-c", 'mount --bind "$0" "$1" && shift && exec "$@"',
                 data, place, "setpriv", f"--reuid={cluster.owner}", f"--regid={cluster.owner}", "--init-groups",
                 f"{cluster.bin_dir}/postgres", "-D", place, *options]
        self.log = open(f"{data}.log", "ab")
        self.server = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=self.log,
                                       stderr=self.log, start_new_session=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.server.poll() is None:
            self.server.send_signal(signal.SIGINT)
        self.server.wait(PATIENCE)
        self.log.close()


class Identity(Scenario):
    options = {"nodes": 2, "witnesses": 1, "lease": True, "toml": CALM_LEASE}

    def test_a_server_of_a_container_with_the_same_path_is_left_alone(self):
        old = self.cluster.settle()
        data = self.cluster.dir / "stranger" / "data"
        data.parent.mkdir()
        shutil.chown(data.parent, self.cluster.owner)
        self.cluster.as_owner("initdb", "-D", data, "-U", "postgres", "--auth=trust", "--no-sync")
        stranger = Server("stranger", {"port": 5432, "socket": str(data.parent), "netns": "", "host": ""}, self.cluster)
        options = ("-c", "listen_addresses=", "-k", data.parent)
        with Inside(self.cluster, data, old.data, *options) as container:
            until("the stranger", lambda: stranger.role() == "primary")
            began = stranger.value("SELECT pg_postmaster_start_time()")
            backend = stranger.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
            self.cluster.kill_agents(old)  # its guard stops its server
            self.cluster.wait_primary(old)
            until(f"the guard has stopped the server of {old.name}", lambda: old.postmaster() is None)
            self.cluster.start_agents(old)
            self.cluster.healthy()
            self.cluster.pgcm(old, "switchover", "--to", old.name, "--yes").expect(0)
            self.assertIs(self.cluster.healthy(), old)
            self.assertIsNone(container.server.poll())
            self.assertEqual(stranger.value("SELECT pg_postmaster_start_time()"), began)
            self.assertEqual(backend, stranger.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))

    def test_a_server_that_has_its_directory_at_another_path_is_stopped(self):
        old = self.cluster.settle()
        place = self.cluster.dir / "inside"
        place.mkdir()
        self.cluster.end_agents()
        self.cluster.stop_server(old)
        with Inside(self.cluster, old.data, place) as container:
            until("the server", lambda: old.role() == "primary")
            self.assertIs(self.cluster.settle(), old)
            self.cluster.kill_agents(old)
            until(f"the guard has stopped it\n{old.role()}", lambda: container.server.poll() is not None)
            self.cluster.wait_primary(old)
        self.cluster.settle()

    def test_a_standby_takes_over_when_the_directory_of_the_primary_is_gone(self):
        """As when its disk is not mounted any more."""
        old = self.cluster.settle()
        postmaster, aside = old.postmaster(), old.data.with_name("elsewhere")
        old.data.rename(aside)
        try:
            os.kill(postmaster, signal.SIGKILL)
            new = self.cluster.wait_primary(old)
        finally:
            aside.rename(old.data)
        self.assertIs(self.cluster.healthy(), new)

    def test_a_process_of_another_user_is_no_server(self):
        primary = self.cluster.settle()
        program = shutil.copy("/bin/sleep", self.cluster.dir / "postgres")
        os.chmod(program, 0o755)
        # Whoever may enter the data directory can do this.
        faked = subprocess.Popen([program, "1000"], cwd=primary.data, user="nobody", group="nogroup", extra_groups=[])
        try:
            self.cluster.pgcm(primary, "switchover", "--yes").expect(0)
            self.assertIsNot(self.cluster.healthy(), primary)
            self.assertIsNone(faked.poll())
        finally:
            faked.kill()
            faked.wait()


class Rebuilding(Scenario):
    options = {"nodes": 2}

    def setUp(self):
        super().setUp()
        self.primary = self.cluster.settle()
        self.standby = next(node for node in self.cluster if node is not self.primary)

    def state_of(self, node):
        return node.postmaster(), os.stat(node.data).st_ino

    def test_demote_leaves_a_standby_alone_that_streams(self):
        before = self.state_of(self.standby)
        told = self.cluster.pgcm(self.standby, "demote", "--yes").expect(0).json
        self.assertEqual([step["state"] for step in told["steps"]], ["skipped"])
        self.assertIn("already streaming", told["steps"][0]["detail"])
        self.assertEqual(self.state_of(self.standby), before)

    def test_the_question_tells_what_becomes_of_the_directory(self):
        control, terminal = pty.openpty()
        words = [PGCM, "demote", "-c", self.standby.toml, "--method", "basebackup"]
        asking = subprocess.Popen([str(word) for word in words], stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL)
        os.close(terminal)
        said = b""
        while b"Go on?" not in said:
            said += os.read(control, 4096)
        os.write(control, b"n\n")
        self.assertEqual(asking.wait(PATIENCE), 5)
        os.close(control)
        self.assertIn(f"Its data directory {self.standby.data} is replaced by a clone".encode(), said)

    def test_a_mount_point_inside_the_directory_is_not_swapped_away(self):
        elsewhere, inside = self.cluster.dir / "disk", self.standby.data / "archive"
        for place in (elsewhere, inside):
            place.mkdir()
            shutil.chown(place, self.cluster.owner)
        (elsewhere / "precious").write_text("x")
        before = self.state_of(self.standby)
        subprocess.run(["mount", "--bind", elsewhere, inside], check=True)
        try:
            for in_place in ("false", "true"):
                self.cluster.configure({"rejoin.in_place": in_place}, [self.standby])
                refused = self.cluster.pgcm(self.standby, "demote", "--yes", "--method", "basebackup").expect(5)
                self.assertIn(f"{inside} is a mount point", refused.err)
            self.assertEqual(self.state_of(self.standby), before)
            self.assertTrue((inside / "precious").exists())
        finally:
            self.cluster.reset_configuration()
            points = [line.split()[4] for line in Path("/proc/self/mountinfo").read_text().splitlines()]
            for point in points:  # wherever the directory is by now
                if point.startswith(f"{self.cluster.base}/"):
                    subprocess.run(["umount", "--lazy", point], check=True)
        inside.rmdir()

    def test_the_server_goes_on_logging_where_it_did(self):
        before = self.standby.postmaster()
        self.standby.crash()
        until("its return", lambda: self.standby.postmaster() not in (None, before))
        self.assertIs(self.cluster.healthy(), self.primary)
        self.assertRegex(self.standby.server_log.read_text(), rf"\[{self.standby.postmaster()}\].* LOG:  starting PostgreSQL")

    def test_root_does_not_write_through_links_of_another_user(self):
        node = self.standby
        self.cluster.end_agents(node)
        for path in (node.state, *node.state.rglob("*")):
            shutil.chown(path, self.cluster.owner)
        victim = self.cluster.dir / "victim"
        for name, words in (("operation.lock", ["promote", "--yes"]), ("journal.ndjson", ["promote", "--yes", "--force"]),
                            ("operation.json", ["demote", "--yes", "--method", "basebackup"])):
            with self.subTest(name=name):
                victim.write_text("root's\n")
                (node.state / name).unlink(missing_ok=True)
                (node.state / name).symlink_to(victim)
                done = self.cluster.pgcm(node, *words)
                self.assertEqual(victim.read_text(), "root's\n", done)
                (node.state / name).unlink(missing_ok=True)

    def test_a_name_that_leads_to_the_primary_itself_is_no_second_primary(self):
        old, other = self.primary, self.standby
        before = self.state_of(old)
        self.cluster.end_agents(old)
        text = old.toml.read_text()
        old.toml.write_text(text.replace(f"port={other.port}", f"port={old.port}"))
        self.assertNotEqual(old.toml.read_text(), text)
        self.cluster.configure({"rejoin.in_place": "true"}, [old])
        try:
            self.cluster.start_agents(old)
            until(lambda: f"the alert\n{old.log()}", lambda: f"leads to the server of {old.name}" in
                  json.dumps(old.get("/alerts")[1]))
            self.assertNotIn("many_primaries", old.log())
            self.assertEqual(self.state_of(old), before)
            self.cluster.pgcm(old, "demote", "--yes", "--to", other.name).expect(5)
            self.assertEqual(self.state_of(old), before)
        finally:
            self.cluster.end_agents(old)
            self.cluster.reset_configuration()


if __name__ == "__main__":
    main()
