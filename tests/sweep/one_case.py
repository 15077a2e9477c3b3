"""Runs one case, in namespaces of its own, and prints its result as the last line."""
import json
import sys
from pathlib import Path

from cases import SITE_SWITCH, Case
from changes import LONGEST_COMMAND
from cluster import guard
from faults import NoEffect
from hosts import SQL_ERRORS, Site, say
from kept_logs import keep_logs
from oracle import HEALING, Oracle, summary, wait
from template import BASE
from waiting import until

LONGEST_SWITCH = 200  # seconds


def try_case(case, site):
    primary = site.settle()
    standbys = [node for node in site.cluster if node is not primary]
    nodes = {"standby": [site.dice.choice(standbys)], "all": list(site.cluster)}.get(case.place, [primary])
    struck = {"catalog": list(site.cluster), "witness": [site.third], "etcd": [site.third], "pooler": [],
              "repository": []}.get(case.place, nodes)
    scripts = [case.fault.script(site, node) for node in nodes]

    def advance():
        for script in scripts:
            next(script, None)

    with site.application:
        site.checkpoint()
        until("a commit", lambda: site.application.rows)
        try:
            advance()
            site.begin(case.moment, primary, site.dice.choice(standbys))
            oracle = Oracle(site, primary, struck)
            say(f"{case} strikes {[node.name for node in nodes]}; {primary.name} is the primary")
            advance()
        except (NoEffect, *SQL_ERRORS) as error:
            return {"outcome": "no effect", "violations": [str(error)]}
        site.later(3, site.move_on)
        oracle.while_damaged()

        say("undoing the damage")
        advance()
        site.power_on_all()
        is_complete = not site.change or wait(site.change.repeat, HEALING, pause=10)
        if case.moment == SITE_SWITCH:
            wait(lambda: "operation_planned" not in summary(site.status()), LONGEST_SWITCH, pause=5)
        elif case.layout == "sites" and site.command:  # six restarts outlast the damage, and are healthy in between
            wait(lambda: site.command.poll() is not None, LONGEST_COMMAND, pause=1)
        oracle.after_repair()
        if site.command and site.command.poll() is None:  # its next step could stop a server while that is read
            wait(lambda: site.command.poll() is not None, LONGEST_COMMAND, pause=1)
            oracle.after_repair()
        if not is_complete and oracle.require(5, site.change.repeat(), f"the {case.moment} cannot be continued"):
            oracle.after_repair()
    oracle.at_end()
    return {"outcome": "FAILED" if oracle.violations else "held", "violations": oracle.violations,
            "outage": oracle.outage}


def main():
    guard(seconds=600)
    case = Case.named(sys.argv[2])
    try:
        site, result = Site(case, Path(sys.argv[1])), {}
    except AssertionError:
        keep_logs(BASE)
        raise
    try:
        result = try_case(case, site)
    finally:
        site.ending.set()
        if result.get("outcome") != "held":
            say("the clients' errors:", *{error[1:] for error in site.application.errors})
            keep_logs(site.cluster.base)
    print(json.dumps(result))


main()
