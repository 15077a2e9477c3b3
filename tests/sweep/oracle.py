"""Judges a case by what the clients saw and what pgcm said. Of the fault it knows only which hosts it struck.

Its exceptions:
A. A struck node's copy may stay damaged. pgcm reads no table, so it cannot know.
B. While damage lasts on a majority, no command can help. A critical alert is required, unless pgcm cannot run on any
   host, and its command is run once the damage is undone.
C. A primary whose agent is dead or frozen is replaced although its clients commit: nothing renews its lease.
D. A restore discards the commits between its target and its end.
E. A promised time may be exceeded by SLACK, because several clusters share the machine.
F. An upgrade or a restore holds the agents, as its plan says. If the fault stops it, the alert's command must bring
   commits back, and no host is killed while it runs.
G. Clients that a valid pg_hba.conf rejects need not commit. pgcm cannot tell a lost rule from a removed one.
"""
import collections
import datetime
import re
import time

from clients import overlap
from hosts import SQL_ERRORS, say

LONGEST_OUTAGE = 40
WATCH = 20  # seconds in which a fault can show
SLACK = 5
HEALING = 40  # seconds before the operator acts, and after each command
MOST_REPEATS, REPEAT_WINDOW = 12, 30

# Commands that only show something, or that give up data or a host.
NO_REMEDY = re.compile(r"history|elect|probe|check|list|join|recover|remove|--force|strict|--addresses|operation$"
                       r"|[A-Z]{4}")
# Causes, of which others are effects.
FIRST_ALERTS = ("operation_planned", "lease_without_primary", "not_serving", "server_exited")
STOPS_PRIMARY = re.compile(r'action="(give_way|fence|stop)" step="begins"')


def wait(condition, seconds, pause=0.2):
    deadline = time.monotonic() + seconds
    while not (answer := condition()) and time.monotonic() < deadline:
        time.sleep(pause)
    return answer


def timed_lines(node, since):
    """Of its agent's log, with monotonic times."""
    ahead = time.time() - time.monotonic()
    for stamp, text in re.findall(r"(?m)^(\d{4}-\S+Z) (.*)", node.log(everything=True)):
        at = datetime.datetime.fromisoformat(stamp).timestamp() - ahead
        if at >= since:
            yield at, text


def replay_state(node):
    """Tells a standby that lags from one that has lost rows. Its own failure must not change the verdict."""
    try:
        return node.sql("""SELECT pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(), array(
            SELECT concat_ws(' ', backend_type, wait_event) FROM pg_stat_activity
            WHERE backend_type IN ('startup', 'walreceiver'))""")
    except SQL_ERRORS as error:
        return f"replay state unknown: {error}".strip()


def summary(status):
    return [f"{alert['code']} {alert['node'] or ''}".strip() for alert in status.get("alerts", [])]


def remedies_of(status):
    """The commands of its alerts, each with the alert's node."""
    alerts = sorted(status.get("alerts", []), key=lambda alert: (*FIRST_ALERTS, alert["code"]).index(alert["code"]))
    return [(command, alert["node"]) for alert in alerts
            for command in re.findall(r"`((?:pgcm|systemctl) [^`]*)`", alert["text"]) if not NO_REMEDY.search(command)]


def way_out_of_hold(status):
    return next((command for command, _ in remedies_of(status) if "--abandon" in command), None)


class Oracle:
    def __init__(self, site, primary, struck):
        self.site, self.clients, self.primary, self.struck = site, site.application, primary, struck
        self.began, self.violations, self.outage = time.monotonic(), [], None

    def require(self, rule, condition, what):
        if not condition and not (rule in (2, 3) and self.are_clients_rejected()):
            say(f"VIOLATION of rule {rule}: {what}")
            self.violations.append(f"{rule}: {what}")
        return condition

    def are_clients_rejected(self):
        primary = self.site.cluster.primary()
        errors = primary and [text for _, node, text in self.clients.errors if node == primary.name]
        return errors and "no pg_hba.conf entry" in errors[-1]

    def status(self):
        return self.site.status(avoiding=self.struck)

    def told_status(self):
        status = self.status()
        say("status:", status.get("verdict"), *(f"\n    {alert['text']}" for alert in status.get("alerts", [])))
        return status

    def while_damaged(self):
        time.sleep(WATCH)
        now = time.monotonic()
        commits = wait(lambda: self.clients.commits_since(now), LONGEST_OUTAGE - self.clients.stopped_for())
        self.outage = round(self.clients.outage(self.began), 1)
        self.check_failover()
        status = self.told_status()
        if commits:
            self.check_promise(status)
        elif len(self.struck) <= 1 and way_out_of_hold(status):
            for node in self.site.cluster:
                if node not in self.site.off:
                    self.site.obey(way_out_of_hold(status), node)
            self.require(2, wait(lambda: self.clients.commits_since(now), LONGEST_OUTAGE),
                         f"no commit after {way_out_of_hold(status)}")
        elif len(self.struck) <= 1:
            self.require(2, False, f"no commit for {LONGEST_OUTAGE} s: {summary(status)}")
        elif status:
            alerts = status["alerts"]
            self.require(2, any(alert["severity"] == "critical" for alert in alerts)
                         and any(alert["node"] and "`" in alert["text"] for alert in alerts),
                         f"no commit, and no critical alert with a node and a command: {summary(status)}")

    def check_failover(self):
        if self.site.command:
            return
        name, rows = self.primary.name, self.clients.rows
        self.require(4, rows[-1].node == name or self.primary in self.struck, "a sound primary was replaced")
        stop = next((at for at, text in timed_lines(self.primary, self.began) if STOPS_PRIMARY.search(text)), 0)
        commits = [row for row in rows if row.node == name and max(stop - 1, self.began) < row.sent < stop]
        errors = [at for at, node, _ in self.clients.errors if node == name and stop - 1 < at < stop]
        self.require(4, errors or len(commits) < 3, "a primary was stopped while its clients committed")

    def check_promise(self, status):
        losses = status.get("guarantee", {}).get("losses", [])
        promised = [loss for loss in losses if loss["primary"] and not way_out_of_hold(status)]
        if status.get("verdict") == "healthy" and self.site.pooler:
            self.require(3, wait(self.site.pooler.writes_to, SLACK), "healthy, but the pooler takes no write")
        if not promised:
            return
        # The loss of a struck host is no second fault, but shows whether it starts again.
        weights = [1 if self.site.host(one["lost"]) in self.struck else 5 if one["lost"] == status["primary"] else 2
                   for one in promised]
        loss, = self.site.dice.choices(promised, weights)
        say("losing a host:", loss)
        self.site.power_off(self.site.host(loss["lost"]))
        lost_at = time.monotonic()
        limit = LONGEST_OUTAGE if loss["outage_ms"] is None else loss["outage_ms"] / 1000 + SLACK
        time.sleep(min(limit, 10) + 7)  # and the lease
        wait(lambda: self.clients.stopped_for() < 1, limit + 1 - self.clients.stopped_for())
        self.require(3, self.clients.outage(lost_at) <= limit,
                     f"{status['verdict']}, but writes stopped without {loss['lost']}: {summary(status)}")

    def is_healthy(self):
        now = time.monotonic()
        return (wait(lambda: self.clients.commits_since(now), 2) and self.status().get("verdict") == "healthy"
                and self.site.cluster.is_well())

    def after_repair(self):
        tried = set()
        while not wait(self.is_healthy, HEALING, pause=3):
            status = self.told_status()
            remedies = [remedy for remedy in remedies_of(status) if remedy not in tried]
            if not status.get("primary"):  # "if it cannot go on"
                remedies.sort(key=lambda remedy: "--abandon" not in remedy[0])
            if not self.require(5, remedies and len(tried) < 2, f"not healthy after {tried}: {summary(status)}"):
                return
            command, name = remedies[0]
            tried.add(remedies[0])
            cluster = self.site.cluster
            if "rebuild" in command and name == status["primary"] and ("pgcm switchover", name) in remedies:
                self.site.obey("pgcm switchover", cluster[name])
            for node in cluster if "--abandon" in command else [cluster.nodes.get(name, self.primary)]:
                self.site.obey(command, node)

    def at_end(self):
        """The clients have stopped."""
        self.require(1, overlap(self.clients.rows) == 0, "two nodes acknowledged at once")
        for node in self.site.cluster:
            self.check_repeats(node)
        # Servers that are down have violated rule 5 already.
        primary = self.site.cluster.primary()
        for node in self.site.cluster if primary else []:
            wait(lambda: not self.defect(node, primary), 10, pause=1)
            defect = self.defect(node, primary)
            is_excused = node in self.struck and str(defect).startswith("unreadable")
            self.require(1, not defect or is_excused, f"{node.name}: {defect}")

    def defect(self, node, primary):
        try:
            lost = [row for row in self.clients.lost(node) if not self.was_discarded(row)]
            if lost:
                return f"{len(lost)} acknowledged rows are missing, from {lost[0]} to {lost[-1]}: {replay_state(node)}"
            if primary not in self.struck and self.clients.kept(node) != self.clients.kept(primary):
                return "its rows differ from the primary's"
            for table in ("sales", "ledger"):
                node.sql(f"SELECT bt_index_check('{table}_pkey', true)")
                if found := node.sql(f"SELECT msg FROM verify_heapam('{table}')"):
                    return f"unreadable: {found[0]}"
            return node.value("SELECT count(*) FROM ledger") != 2000 and "unreadable: old rows are missing"
        except SQL_ERRORS as error:
            return f"unreadable: {error}".strip()

    def was_discarded(self, row):
        restored_to = self.site.restored_to
        return restored_to and row.acknowledged > restored_to and row.timeline < self.clients.rows[-1].timeline

    def check_repeats(self, node):
        times = collections.defaultdict(list)
        for at, text in timed_lines(node, self.began):
            times[re.sub(r"(?<!\bp)\d+", "0", text)].append(at)
        for text, moments in times.items():
            if any(last - first < REPEAT_WINDOW for first, last in zip(moments, moments[MOST_REPEATS:])):
                return self.require(4, False, f"{node.name} logged {len(moments)} times: {text[:200]}")
