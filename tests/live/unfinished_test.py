#!/usr/bin/python3
"""Operations that do not come to their end: tried again, but not for ever; and gone on with after a fence."""
import hashlib
import json
import os
import signal
from pathlib import Path

from cluster import CALM_LEASE
from scenario import Scenario, main
from waiting import until

MOST_ATTEMPTS = 10


class Unfinished(Scenario):
    options = {"lease": True, "witnesses": 2, "sync": False, "toml": CALM_LEASE}

    def broken_programs(self):
        """A bin_dir whose pg_basebackup and pg_rewind fail."""
        place = self.cluster.base / "broken"
        place.mkdir()
        for program in Path(self.cluster.bin_dir).iterdir():
            if program.name in ("pg_basebackup", "pg_rewind"):
                (place / program.name).write_text("#!/bin/sh\necho 'it is broken' >&2\nexit 1\n")
                (place / program.name).chmod(0o755)
            else:
                (place / program.name).symlink_to(program)
        return place

    def content(self, node):
        """Of all that the server would lose."""
        return {str(path.relative_to(node.data)): hashlib.sha256(path.read_bytes()).hexdigest()
                for folder in ("base", "global", "pg_xact") for path in sorted((node.data / folder).rglob("*"))
                if path.is_file()}

    def attempts(self, node):
        try:
            document = json.loads((node.state / "operation.json").read_text())
            return document["step"], document["attempts"]
        except FileNotFoundError:
            return None

    def failure(self, node):
        """What the agent's alert says."""
        alerts = node.get("/status")[1].get("alerts", [])  # none before its first turn
        return next((alert["text"] for alert in alerts if alert["code"] == "operation_failed"), "")

    def test_a_rejoin_is_not_tried_for_ever(self):
        """The first of its attempts and the tenth, which comes minutes later; a person sets it going again."""
        old = self.cluster.settle()
        new = self.host_dies(old)
        broken = self.broken_programs()
        self.cluster.configure({"postgres.bin_dir": f'"{broken}"', "rejoin.methods": '["basebackup"]'}, [old])
        self.cluster.start_agents(old)
        until(lambda: f"a first attempt fails\n{old.log()}", lambda: self.attempts(old) == ("failed", 1))
        before = self.content(old)
        self.cluster.end_agents(old)
        document = json.loads((old.state / "operation.json").read_text())
        document["attempts"] = MOST_ATTEMPTS - 1
        (old.state / "operation.json").write_text(json.dumps(document))
        self.cluster.start_agents(old)
        until(lambda: f"it gives up: {self.failure(old)}", lambda: "giving up" in self.failure(old))
        self.assertEqual(self.attempts(old), ("failed", MOST_ATTEMPTS))
        self.assertIn(f"{MOST_ATTEMPTS} attempts to rejoin {new.name} failed", self.failure(old))
        self.assertIn("then `pgcm demote` tries again", self.failure(old))
        self.assertIn("it is broken", self.failure(old))
        self.assertIsNone(old.postmaster())
        self.assertEqual(self.content(old), before)
        self.assertEqual(list(old.dir.glob("data.pgcm-*")), [])

        for program in ("pg_basebackup", "pg_rewind"):  # the cause is mended
            (broken / program).unlink()
            (broken / program).symlink_to(Path(self.cluster.bin_dir) / program)
        self.cluster.pgcm(old, "demote", "--yes").expect(0)
        self.assertIs(self.cluster.healthy(), new)
        until("nothing is left of it", lambda: self.attempts(old) is None and not self.failure(old))

    def test_what_a_fence_cut_short_is_ended(self):
        """A promotion that waits when the lease ends. Somebody else is promoted then, and the agent, which lives on,
        leaves nothing behind."""
        old = self.cluster.settle()
        chosen, other = [node for node in self.cluster if node is not old]
        witnesses = list(self.cluster.witnesses.values())
        startup = chosen.outer_pid(chosen.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))
        os.kill(startup, signal.SIGSTOP)  # a promotion that begins, and does not get on
        other.freeze_host()
        try:
            self.cluster.kill_agents(old)
            old.crash()
            until(lambda: f"its intent on disk\n{chosen.log()}", lambda: (chosen.operation() or ("",))[0] == "promote")
            for witness in witnesses:
                witness.freeze()
            until(lambda: f"the fence\n{chosen.log()}", lambda: "no process of the local server is left" in chosen.log())
            self.assertEqual(chosen.operation()[0], "promote")
            chosen.agent.send_signal(signal.SIGSTOP)
        finally:
            other.thaw_host()
            for witness in witnesses:
                witness.thaw()
        self.assertIs(self.cluster.wait_primary(old), other)
        chosen.agent.send_signal(signal.SIGCONT)
        until("it follows", lambda: chosen.name in self.cluster.streaming(other))
        until(lambda: f"the end of {chosen.operation()}\n{chosen.log()}", lambda: chosen.operation() is None, 20)
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), other)
        # The lock is free, too: a command by hand may work.
        self.cluster.pgcm(chosen, "follow").expect(0)


class Outlived(Scenario):
    options = {"lease": True, "sync": False, "toml": CALM_LEASE}

    def test_a_command_that_outlives_a_fence(self):
        """It does not heed SIGTERM, so that the promotion which it is part of ends after the fence that abandoned it."""
        begun, ended = self.cluster.base / "begun", self.cluster.base / "ended"
        slow = self.cluster.base / "slow"
        slow.write_text(f"#!/bin/sh\ntrap '' TERM\necho $1 >{begun}\nsleep 8\ntouch {ended}\n")
        slow.chmod(0o755)
        old = self.cluster.settle(commands__promote=json.dumps([str(slow), "{node}"]))
        self.cluster.kill_agents(old)
        old.crash()
        until("a promotion", lambda: begun.exists() and begun.read_text())
        chosen = self.cluster[begun.read_text().strip()]
        third = next(node for node in self.cluster if node not in (old, chosen))
        third.freeze_host()
        try:
            until(lambda: f"no server\n{chosen.log()}", lambda: chosen.postmaster() is None)
            self.assertFalse(ended.exists())
            until(lambda: f"the end of the fence\n{chosen.log()}",
                  lambda: "no process of the local server is left" in chosen.log() or chosen.agent.poll() is not None)
            self.assertIn("was interrupted", chosen.log())
        finally:
            third.thaw_host()
        until(lambda: f"it is a standby again\n{chosen.log()}", lambda: chosen.role() == "standby")
        self.assertIsNone(chosen.agent.poll(), "the agent lives on")
        self.assertEqual(chosen.log().count('action="fence" step="begins"'), 1, chosen.log())


class Unstartable(Scenario):
    options = {"nodes": 2, "sync": False}

    def stop_standby(self):
        self.primary = self.cluster.settle()
        self.standby = next(node for node in self.cluster if node is not self.primary)
        self.cluster.end_agents(self.standby)
        self.cluster.stop_server(self.standby)

    def stop_with_wrong_history(self):
        """A timeline's history file that does not fit: each start ends with "not a child of this server's history"."""
        self.stop_standby()
        (self.standby.data / "pg_wal" / "00000002.history").write_text("1\t0/1000000\tof another server\n")

    def start_by_command(self, *wrapper):
        start = [*wrapper, f"{self.cluster.bin_dir}/pg_ctl", "start", "--wait", "-D", "{data_dir}"]
        if self.cluster.owner != self.cluster.base.owner():
            start = ["runuser", "-u", self.cluster.owner, "--", *start]
        self.cluster.configure({"commands.start": json.dumps(start)}, [self.standby])
        self.addCleanup(self.cluster.reset_configuration)

    def assert_rebuilt_after_three_starts(self):
        self.cluster.start_agents(self.standby)
        until("it is rebuilt", lambda: 'rule="standby_does_not_start"' in self.standby.log())
        self.assertIs(self.cluster.healthy(), self.primary)
        self.assertEqual(self.standby.log().count('action="start" step="begins"'), 3, self.standby.log())

    def test_a_standby_that_ends_at_each_start_is_rebuilt(self):
        self.stop_with_wrong_history()
        self.assert_rebuilt_after_three_starts()

    def test_also_if_the_start_command_waits_for_the_recovery(self):
        self.stop_with_wrong_history()
        self.start_by_command()
        self.assert_rebuilt_after_three_starts()

    def test_also_if_the_start_command_hides_the_failure(self):
        self.stop_with_wrong_history()
        self.start_by_command("sh", "-c", '"$@"; true', "sh")
        self.assert_rebuilt_after_three_starts()

    def test_a_start_that_is_only_queued_is_no_reason_to_rebuild(self):
        """As by `systemctl start --no-block`."""
        self.stop_standby()
        self.start_by_command("sh", "-c", '(sleep 4; "$@") &', "sh")
        self.cluster.start_agents(self.standby)
        self.assertIs(self.cluster.healthy(), self.primary)
        self.assertEqual(self.standby.log().count('action="start" step="begins"'), 1, self.standby.log())
        self.assertNotIn('action="rejoin"', self.standby.log())

    def test_invalid_configuration_is_no_reason_to_rebuild(self):
        """It fails before the server logs its start, so the log still ends with an earlier recovery's failure."""
        self.stop_with_wrong_history()
        self.start_by_command()
        self.cluster.start_agents(self.standby)
        until("a failed recovery", lambda: "not a child of this server" in self.standby.log())
        self.cluster.end_agents(self.standby)
        (self.standby.data / "pg_wal" / "00000002.history").unlink()
        settings = self.standby.data / "postgresql.conf"
        valid = settings.read_text()
        settings.write_text(valid + "no_such_setting = 1\n")

        self.cluster.start_agents(self.standby)
        until("the fourth start", lambda: self.standby.log().count('action="start" step="begins"') >= 4)
        settings.write_text(valid)
        self.assertIs(self.cluster.healthy(), self.primary)
        self.assertNotIn('action="rejoin"', self.standby.log())


if __name__ == "__main__":
    main()
