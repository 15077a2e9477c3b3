#!/usr/bin/python3
"""A switchover whose agents are killed with -9, one after the other at each step that any of them takes."""
import contextlib
import os
import signal
import subprocess
import time

from cluster import PGCM, SOURCE
from scenario import Scenario, main
from waiting import PATIENCE, until
from writer import Writer

MORTAL = os.environ.get("PGCM_MORTAL_PGCM") or str(SOURCE / "build" / "release" / "tests" / "live" / "mortal" /
                                                   "mortal_pgcm")

SLOW = ("switchover stop", "switchover promoted", "switchover return", "promote promote", "promote wait")


class KilledSwitchover(Scenario):
    def setUp(self):
        fresh = type(self).cluster is None
        super().setUp()
        self.told = self.cluster.base / "told"
        if fresh:
            self.told.mkdir()
            self.cluster.agents = MORTAL, {"PGCM_MORTAL": str(self.told)}

    def forget(self):
        for file in self.told.iterdir():
            file.unlink(missing_ok=True)

    def moments_of(self, node):
        """Of the steps that its agent told: "switchover stop running"."""
        file = self.told / f"{node.name}.told"
        told = list(dict.fromkeys(file.read_text().splitlines() if file.exists() else []))
        last = {line.split()[0]: line for line in told}.values()
        moments = []
        for line in told:
            step, _, state = line.rpartition(" ")
            if state == "running" or line in last:
                moments.append(line)
            if state == "running" and step in SLOW:
                moments.append(f"{step} amid")
        return moments

    def assert_all_have_their_data(self):
        for node in self.cluster:
            self.assertTrue((node.data / "global" / "pg_control").exists(), f"{node.name} has no data directory")

    def requests(self):
        seen = self.cluster.pgcm(self.cluster["p1"], "probe", "--json").json["nodes"]
        return [node["switchover"] for node in seen]

    def fences(self):
        """How many primaries were stopped: by their agents, or by guards. Both may tell of the same one."""
        told = ('action="fence" step="begins"', "the guard stopped the local server")
        return sum(max(node.log(everything=True).count(words) for words in told) for node in self.cluster)

    def asked(self, host, new, stderr=subprocess.DEVNULL):
        return subprocess.Popen([PGCM, "switchover", "-c", str(host.toml), "--yes", "--json", "--to", new.name],
                                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=stderr, text=True)

    def plan(self):
        """Which agent dies where, as the code itself tells it: at the beginning of each step and the end of the last
        one. In some it is waited for a server: there it dies amid them, too."""
        def handed_over():
            old = self.cluster.settle()
            new, third = [node for node in self.cluster if node is not old]
            self.forget()
            done = self.cluster.pgcm(third, "switchover", "--yes", "--to", new.name, seconds=PATIENCE)
            # Where the old one's lease ended meanwhile, the new one was elected, and some steps were not taken.
            went_well = done.code == 0 and "switchover return done" in self.moments_of(old)
            return (old, new) if self.cluster.healthy() is new and went_well else None
        old, new = until("a switchover, which a busy machine may decline", handed_over, 3 * PATIENCE)
        until("nothing is left to do", lambda: all(node.operation() is None for node in self.cluster))
        # The old one promotes nobody: it may have marked its new cluster meanwhile.
        return [(role, step) for role, node in (("old", old), ("new", new)) for step in self.moments_of(node)
                if role == "new" or not step.startswith("promote ")]

    def dies(self, victim, command):
        """False where it does not come to the step: a busy machine may decline the switchover, or elect the third, or
        end the step in another way. The agents go on for a while after the command."""
        def over():
            told = [file.stat().st_mtime for file in self.told.glob("*.told")]
            return command.poll() is not None and (command.poll() != 0 or time.time() - max(told, default=0) > 5)
        until("the end of the agent or of the switchover", lambda: victim.agent.poll() is not None or over())
        self.forget()
        return victim.agent.poll() is not None

    def kill_at(self, role, step):
        old = self.cluster.settle()
        new, third = [node for node in self.cluster if node is not old]
        victim = {"old": old, "new": new}[role]
        timeline, fences = old.timeline(), self.fences()
        self.forget()
        with Writer(self.cluster) as writer:
            writer.wait_rows(3)
            (self.told / f"{victim.name}.dies").write_text(step + "\n")
            with self.asked(third, new) as command:
                try:
                    if not self.dies(victim, command):
                        return False
                    self.assertEqual(victim.agent.returncode, -signal.SIGKILL)
                    victim.agent = None
                    self.assert_all_have_their_data()
                    began = time.monotonic()
                    self.cluster.start_agents(victim)
                    said = command.wait(PATIENCE)  # the next agent may go on with what was asked
                finally:
                    command.kill()
            leader = self.cluster.healthy()
            took = time.monotonic() - began
            writer.wait_rows(3, leader)
        self.assertEqual(writer.lost(leader), [])
        # The command ends once the old one follows. A new one whose agent died after that may lose its lease.
        if said == 0 and self.fences() == fences:
            self.assertIs(leader, new)
        # Where the one that was asked has no agent for a moment, the third may be elected in its place.
        # By then, the old one.
        is_standby = step.startswith(("switchover hand_over", "switchover promoted", "switchover return"))
        promotions = int(leader is not old or is_standby)
        # Who is stopped because its lease has ended has a successor: on a busy machine, and where the guard stops one that
        # comes out of its promotion without an agent.
        elections = self.fences() - fences + (role == "new")
        self.assertIn(leader.timeline() - timeline, range(promotions, promotions + elections + 1),
                      "one promotion makes one new timeline")
        until(lambda: f"the end of {[(node.name, node.operation()) for node in self.cluster]}",
              lambda: all(node.operation() is None for node in self.cluster))
        self.assertEqual(self.requests(), [None] * len(list(self.cluster)))
        names = {old: "old", new: "new", third: "third"}
        print(f"    {step} of the {role} one: the {names[leader]} one leads, after {took:.1f} s;"
              f" the command ended with {said}")
        return True

    def at_each_step(self):
        plan = self.plan()
        done = [step for _, step in plan]
        for known in ("switchover hand_over running", "switchover return done", "promote promote running",
                      "promote checkpoint done", *(f"{step} amid" for step in SLOW)):
            self.assertIn(known, done)
        for role, step in plan:
            with self.subTest(role=role, step=step):
                until("it comes to that step", lambda: self.kill_at(role, step), 3 * PATIENCE)


class Any(KilledSwitchover):
    options = {"sync": False, "toml": {"timing.failover_after": '"8s"'}}

    def test_at_each_step(self):
        self.at_each_step()

    def test_a_third_one_leads_before_the_old_one_follows(self):
        """The command that waits for the old one says so, instead of waiting on."""
        old = self.cluster.settle()
        new, third = [node for node in self.cluster if node is not old]
        self.forget()
        (self.told / f"{old.name}.dies").write_text("switchover promoted running\n")
        with self.asked(third, new, stderr=subprocess.PIPE) as command:
            until("the end of the old one's agent", lambda: old.agent.poll() is not None)
            old.agent = None
            until("the third one follows the new one", lambda: new.role() == "primary" and new.value(
                "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"))
            self.cluster.pgcm(third, "switchover", "--yes", "--to", third.name).expect(6)
            # A command of an earlier release takes no lock.
            for node in (new, third):
                node.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity "
                         "WHERE application_name LIKE 'pgcm-lock/%'", 10)
            self.cluster.pgcm(third, "switchover", "--yes", "--to", third.name, seconds=PATIENCE).expect(0)
            self.assertIn(f"{third.name} took over instead of {new.name}", command.communicate(timeout=PATIENCE)[1])
        self.cluster.start_agents(old)
        self.assertIs(self.cluster.healthy(), third)

    def test_a_promotion_that_takes_its_time(self):
        """The agent that gave its word dies meanwhile; the next one starts the old primary as a standby only."""
        old = self.cluster.settle()
        new, third = [node for node in self.cluster if node is not old]
        timeline = old.timeline()
        self.forget()
        startup = new.outer_pid(new.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))
        os.kill(startup, signal.SIGSTOP)
        try:
            with self.asked(third, new) as command:
                until("it is being promoted", lambda: "promote wait running" in self.moments_of(new))
                self.cluster.kill_agents(old)
                self.cluster.start_agents(old)
                until(lambda: f"the next agent sees it\n{old.log()}", lambda: "promotion_under_way" in old.log())
                self.assertEqual(old.role(), "standby")
                self.assertEqual(new.role(), "standby")
                os.kill(startup, signal.SIGCONT)
                command.wait(PATIENCE)
        finally:
            with contextlib.suppress(ProcessLookupError):  # it ended with the recovery
                os.kill(startup, signal.SIGCONT)
        self.assertIs(self.cluster.healthy(), new)
        self.assert_promoted_once(new, timeline)


class Majority(KilledSwitchover):
    """A guard stops the server of a killed agent, so that only strict synchronous replication loses nothing."""
    options = {"lease": True, "toml": {"sync.mode": '"quorum"', "sync.count": "1", "sync.strict": "true"}}

    def test_at_each_step(self):
        self.at_each_step()


if __name__ == "__main__":
    main()
