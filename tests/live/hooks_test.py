#!/usr/bin/python3
"""[hooks]: told of what happens, asked before a promotion; a hung one holds up nobody."""
import json
import shlex

from processes import processes_of
from scenario import Scenario, main
from waiting import until
from writer import Writer


class Hooks(Scenario):
    options = {"nodes": 3, "toml": {"hooks.timeout": '"3s"'}}

    def hook(self, name, text):
        path = self.cluster.base / name
        path.write_text("#!/bin/sh\n" + text)
        path.chmod(0o755)
        return path

    def recorder(self):
        """Writes each event into a file of its node."""
        return self.hook("record", f'cat >>{shlex.quote(str(self.cluster.base))}/events.$1\necho "$PGCM_EVENT of $1"\n')

    def events(self, node):
        path = self.cluster.base / f"events.{node.name}"
        return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

    def settle(self, **hooks):
        settings = {f"hooks__{key}": json.dumps(value) for key, value in hooks.items()}
        primary = self.cluster.settle(**settings)
        until("each agent has had a turn", lambda: all(node.get("/alerts")[0] == 200 for node in self.cluster))
        return primary

    def alerts(self, node):
        return {alert["code"]: alert for alert in node.get("/alerts")[1]["alerts"]}

    def test_told_and_asked(self):
        veto = self.cluster.base / "veto"
        record = str(self.recorder())
        asks = str(self.hook("asks", f'cat {shlex.quote(str(veto))} 2>/dev/null || exit 0\nexit 9\n'))
        old = self.settle(on_event=[record, "{node}"], before_promote=[asks])
        standbys = [node for node in self.cluster if node is not old]
        veto.write_text("the disk of the new one is not mounted\nand more\n")
        self.cluster.kill_agents(old)
        old.crash()

        def held():
            for node in standbys:
                if "hook_vetoed" in self.alerts(node):
                    return node
        node = until("a veto", held)
        self.assertIn("the disk of the new one is not mounted;", self.alerts(node)["hook_vetoed"]["text"])
        rules = lambda: {reason["rule"]: reason for reason in node.get("/decision")[1]["reasons"]}
        until("its reason", lambda: "hook_vetoed" in rules())
        self.assertEqual(rules()["hook_vetoed"]["facts"]["message"], "the disk of the new one is not mounted")
        self.assertIsNone(self.cluster.primary())
        refused = self.cluster.pgcm(node, "promote", "--yes", "--json").code
        self.assertEqual(refused, 5)

        veto.unlink()
        new = self.cluster.wait_primary(old)
        with Writer(self.cluster) as writer:
            writer.wait_rows(3, new)
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), new)
        until("the veto is over", lambda: "hook_vetoed" not in self.alerts(new))
        told = until("the events", lambda: (found := self.events(new)) and any(
            event["event"] == "after_promote" for event in found) and found)
        names = [event["event"] for event in told]
        self.assertEqual(names[names.index("before_promote") + 1:].count("after_promote"), 1)
        after = next(event for event in told if event["event"] == "after_promote")
        self.assertEqual((after["schema"], after["node"], after["result"]), ("pgcm.event/1", new.name, "done"))
        self.assertGreaterEqual(after["took_ms"], 0)
        until("the alert is over", lambda: ("alert_cleared", "no_primary") in {
            (event["event"], event.get("alert")) for event in self.events(new)})
        self.assertIn(("alert_raised", "no_primary"), {(event["event"], event.get("alert")) for event in told})
        self.assertIn(("alert_raised", "hook_vetoed"), {(event["event"], event.get("alert")) for event in told})
        # The former primary comes back by itself, and its agent tells of that.
        until("the way back", lambda: any(event["event"] in ("after_rejoin", "after_follow") for event in self.events(old)))
        self.assertIn(f"after_promote of {new.name}", new.log())
        self.assertNotIn("hook_failed", self.alerts(new))

    def test_hung_ones_hold_up_nobody(self):
        hang = str(self.hook("hang", "exec sleep 1000\n"))
        old = self.settle(on_event=[hang], before_promote=[hang], timeout="500ms")
        new = self.host_dies(old)
        self.assertEqual(self.alerts(new)["hook_failed"]["severity"], "warning")
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), new)
        self.cluster.end_agents()
        until(lambda: f"no hook is left: {processes_of(self.cluster.base)}",
              lambda: not any(str(hang) in line for line in processes_of(self.cluster.base).values()))

    def test_missing_ones_are_an_alert(self):
        old = self.settle(on_event=["/nonexistent/hook"], before_promote=["/nonexistent/asked"])
        new = self.host_dies(old)
        alert = until("an alert", lambda: self.alerts(new).get("hook_failed"))
        self.assertIn("/nonexistent/", alert["text"])
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), new)

    def test_the_reload_that_takes_them_out_waits_for_them(self):
        record = str(self.hook("slow", f'sleep 1\ncat >>{shlex.quote(str(self.cluster.base))}/slow\n'))
        primary = self.settle(on_event=[record])
        before = len((self.cluster.base / "slow").read_text().splitlines()) if (self.cluster.base / "slow").exists() else 0
        standby = next(node for node in self.cluster if node is not primary)
        primary.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE false")
        self.cluster.pgcm(standby, "follow", "--json").expect(0)  # by hand: it waits for its hooks
        after = [json.loads(line)["event"] for line in (self.cluster.base / "slow").read_text().splitlines()[before:]]
        self.assertLessEqual({"before_follow", "after_follow"}, set(after))


if __name__ == "__main__":
    main()
