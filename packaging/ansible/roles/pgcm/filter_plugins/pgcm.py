"""The role's checks and decisions, as Jinja filters. They run on the control node, and change nothing."""
from __future__ import annotations

import hashlib
import ipaddress
import json
import os
import re
import shlex
from typing import Any, Callable, Iterable, Mapping, Sequence

Document = Mapping[str, Any]

DEB_MAGIC = b"!<arch>\ndebian-binary"

# --- variables


def is_line(value: Any) -> bool:
    return isinstance(value, str) and not re.search(r"[\x00-\x08\x0a-\x1f\x7f]", value)


def matches(pattern: str) -> Callable[[Any], bool]:
    return lambda value: is_line(value) and re.fullmatch(pattern, value) is not None


def is_package_file(value: Any) -> bool:
    if not (is_line(value) and os.path.isabs(value) and os.path.isfile(value)):
        return False
    with open(value, "rb") as file:
        return file.read(len(DEB_MAGIC)) == DEB_MAGIC


def is_list_of(pattern: str) -> Callable[[Any], bool]:
    return lambda value: isinstance(value, list) and all(map(matches(pattern), value))


SITE = r"[\w.-]+"


def canonical_address(value: Any) -> str:
    """An address, or a mapping of sites to addresses, as pgcm shows it; empty for any other value."""
    if isinstance(value, Mapping):
        addresses = {site: is_line(address) and canonical_address(address) for site, address in value.items()}
        is_valid = all(matches(SITE)(site) and address for site, address in addresses.items())
        return ",".join(f"{site}={addresses[site]}" for site in sorted(addresses)) if is_valid else ""
    try:
        return str(ipaddress.ip_address(value)) if is_line(value) else ""
    except ValueError:
        return ""


BACKUP_FLAGS = ("repository", "stanza", "every", "full_every")


def is_backup(value: Any) -> bool:
    if not isinstance(value, Mapping) or not isinstance(value.get("options", ""), str):
        return False
    has_place = not value or "repository" in value or "options" in value
    return has_place and all(key in BACKUP_FLAGS and matches(r"[^$]+")(value[key]) for key in value if key != "options")


# The command module would expand $NAME in an option.
VARIABLES: dict[str, tuple[Callable[[Any], bool], str]] = {
    "pgcm_group": (matches(".+"), "the name of an inventory group"),
    "pgcm_package_file": (lambda value: value == "" or is_package_file(value),
                          "empty, or the absolute path of a .deb file on the control node"),
    "pgcm_package_version": (matches(r"present|latest|\d[\w.+~:-]*"), "present, latest, or a version in quotes"),
    "pgcm_cluster_name": (matches(r"[^$]+"), "a name without $"),
    "pgcm_durability": (matches("|adaptive|auto|strict|relaxed|async"),
                        "empty, adaptive, auto, strict, relaxed or async"),
    "pgcm_node_name": (matches(r"[^$]*"), "empty, or a name without $"),
    "pgcm_address": (matches(r"[\w.:-]*"), "empty, an IP address or a host name"),
    "pgcm_data_dir": (matches(r"|/[^$]*"), "empty, or an absolute path without $"),
    "pgcm_site": (matches(f"|{SITE}"), "empty, or a name of letters, digits and _.-"),
    "pgcm_settings": (lambda value: isinstance(value, Mapping), "a mapping of names to values"),
    "pgcm_allow_restart": (lambda value: str(value).lower() in ("true", "false", "yes", "no"), "true or false"),
    "pgcm_hba": (lambda value: value is None or isinstance(value, list), "a list of entries, or null"),
    "pgcm_removed_nodes": (is_list_of(".+"), "a list of node names"),
    "pgcm_virtual_ip": (lambda value: value in (None, "") or canonical_address(value) != "",
                        "null, empty, an IP address without a prefix length, or a mapping of sites to addresses"),
    "pgcm_backup": (is_backup, "a mapping of texts: repository or options, and optionally stanza, every, full_every"),
    "pgcm_pooler_roles": (is_list_of('[^"]+'), "a list of role names"),
    "pgcm_witness_network": (matches(r"samenet|all|[\da-fA-F.:]+/\d+"),
                             "samenet, all, or a network such as 10.0.0.0/24"),
    "pgcm_health_timeout": (lambda value: matches(r"[1-9]\d*")(str(value)), "a positive number of seconds"),
}
CLUSTER_WIDE = ("pgcm_group", "pgcm_cluster_name", "pgcm_durability", "pgcm_settings", "pgcm_allow_restart", "pgcm_hba",
                "pgcm_removed_nodes", "pgcm_virtual_ip", "pgcm_backup", "pgcm_pooler_roles", "pgcm_witness_network")


def settings_errors(settings: Document) -> Iterable[str]:
    names = [str(name).lower() for name in settings]
    for name, value in settings.items():
        if not matches(r"[A-Za-z_][A-Za-z0-9_.]*")(name):
            yield f"pgcm_settings: {name} is not the name of a setting"
        elif names.count(name.lower()) > 1:
            yield f"pgcm_settings: {name} is there more than once"
        elif not (value is None or isinstance(value, (bool, int, float)) or is_line(value)):
            yield f"pgcm_settings: {name} must be one line of text, a number, a boolean or null"


def hba_errors(entries: list[Any]) -> Iterable[str]:
    """Names an entry by its number, because it may have a password."""
    seen = []
    for number, entry in enumerate(entries, 1):
        if not matches(r"\s*(local|host\w*)(\s+\S+){3,}\s*")(entry):
            yield f"pgcm_hba: entry {number} must be one line of pg_hba.conf, beginning with its connection type"
        elif "ldapbindpasswd" in entry or "radiussecret" in entry:
            yield f"pgcm_hba: entry {number} has a password, which pgcm hba does not accept"
        elif single_spaced(entry) in seen:
            yield f"pgcm_hba: entry {number} repeats an earlier one"
        else:
            seen.append(single_spaced(entry))


def variable_errors(variables: Document, of_first_host: Document, group_names: list[str]) -> list[str]:
    errors = [f"{name} is not a variable of this role" for name in variables if name not in VARIABLES]
    errors += [f"{name} must be {expected}" for name, (is_valid, expected) in VARIABLES.items()
               if not is_valid(variables[name])]
    if errors:
        return errors

    if variables["pgcm_group"] not in ("all", *group_names):
        errors.append(f"this host is not in the group {variables['pgcm_group']}; set pgcm_group to the cluster's group")
    if variables["pgcm_package_file"] and variables["pgcm_package_version"] != "present":
        errors.append("set either pgcm_package_file or pgcm_package_version")
    errors += [f"{name} must be the same for all hosts of the play" for name in CLUSTER_WIDE
               if variables[name] != of_first_host[name]]
    return [*errors, *settings_errors(variables["pgcm_settings"]), *hba_errors(variables["pgcm_hba"] or [])]


def options(values: Document) -> list[str]:
    """Command-line options. True makes a flag; false and the empty string make nothing."""
    return [name if value is True else f"{name}={value}" for name, value in values.items() if value]


def sha1(path: str) -> str:
    """The checksum that the find module reports."""
    with open(path, "rb") as file:
        return hashlib.sha1(file.read()).hexdigest()


# --- nodes


class Refusal(Exception):
    pass


def members_seen_by(host: Document) -> list[str]:
    return [node["node"] for node in host["status"].get("nodes", []) + host["status"].get("copies", [])]


def running_primary(clusters: Sequence[str], data_dir: str) -> dict[str, str]:
    """Of the lines of pg_lsclusters, the server that pgcm would take, if it runs and is no standby."""
    rows = [row for row in map(str.split, clusters) if not data_dir or row[5:6] == [os.path.normpath(data_dir)]]
    if len(rows) != 1:
        return {}
    version, name, _, states, owner, *_ = rows[0]
    is_primary = "online" in states and "recovery" not in states
    return {"cluster": f"{version}/{name}", "owner": owner} if is_primary else {}


def plan_new_cluster(hosts: Mapping[str, Document], group: list[str]) -> dict[str, Any]:
    """No host that answered has an enabled agent. One that did not answer may have the cluster."""
    if missing := [name for name in group if name not in hosts]:
        raise Refusal(f"no cluster is created without {', '.join(missing)}, which may have one already; "
                      "all hosts of the group must be reachable, and not excluded by --limit or serial")

    configured = [name for name in group if hosts[name]["configured"]]
    founder = (configured or group)[0]
    is_interrupted_init = len(configured) == 1 and len(members_seen_by(hosts[founder])) <= 1
    if configured and not is_interrupted_init:
        raise Refusal(f"pgcm is configured on {', '.join(configured)}, but no agent is enabled; "
                      "run there: systemctl enable --now pgcm-watch")
    if serving := [name for name in group if name != founder and hosts[name]["may_serve"]]:
        raise Refusal(f"{founder} would create the cluster, but {serving[0]} runs a primary that may have data; "
                      "list that host first in the group, or move its data away")
    return {"founder": founder, "primary": founder, "operator": founder, "members": [],
            "joining": [name for name in group if name != founder], "removing": [], "has_all_members": True}


def plan_existing_cluster(hosts: Mapping[str, Document], enabled: list[str], removed: Sequence[str]) -> dict[str, Any]:
    for name in enabled:
        if not hosts[name]["status"]:
            raise Refusal(f"pgcm status failed on {name}: {hosts[name]['status_error']}")

    informed = [name for name in enabled if hosts[name]["status"]["primary"]]
    primaries = sorted({hosts[name]["status"]["primary"] for name in informed})
    if not primaries:
        raise Refusal("the cluster has no primary, or more than one; see pgcm status")
    if len(primaries) > 1:
        raise Refusal(f"the hosts report different primaries: {', '.join(primaries)}; the group must be one cluster")

    node_of = {name: host["status"].get("local") for name, host in hosts.items()}
    primary = next((name for name in hosts if node_of[name] == primaries[0]), "")
    operator = primary or informed[0]
    nodes = members_seen_by(hosts[operator])
    # init and join enable the agent last, so a host without it has not finished.
    members = [name for name in hosts if name == primary or (name in enabled and node_of[name] in nodes)]
    joining = [name for name in hosts if name not in members]
    if joining and not primary:
        raise Refusal(f"{', '.join(joining)} cannot join without the host of the primary {primaries[0]}; "
                      "it must be reachable, and not excluded by --limit or serial")
    for name in hosts:
        if node_of[name] in removed or (name in joining and {name, hosts[name]["node_name"]} & {*removed}):
            raise Refusal(f"{name} is in pgcm_removed_nodes, and would join again; take it out of the group")
    for name in removed:
        node = name.partition(".")[0]
        if name not in nodes and node in nodes and node not in {*node_of.values(), *removed}:
            raise Refusal(f"pgcm_removed_nodes has {name}, which is no node; the name of the node is {node}")

    return {"founder": "", "primary": primary, "operator": operator, "members": members, "joining": joining,
            "removing": [node for node in nodes if node in removed],
            "has_all_members": set(nodes) <= {*node_of.values(), *removed}}


def plan(hosts: Mapping[str, Document], group: list[str], removed: Sequence[str] = ()) -> dict[str, Any]:
    """What to do on which inventory host, or a refusal. `hosts` has the state of those that answered.

    The founder runs `pgcm init`, and the operator runs the commands that change all nodes.
    """
    enabled = [name for name, host in hosts.items() if host["configured"] and host["enabled"]]
    try:
        planned = plan_existing_cluster(hosts, enabled, removed) if enabled else plan_new_cluster(hosts, group)
    except Refusal as refusal:
        return {"refusal": str(refusal)}

    members = planned["members"]
    outdated = [name for name, host in hosts.items() if host["needs_package"]]
    planned["stopped"] = [name for name in members if not (hosts[name]["enabled"] and hosts[name]["active"])]
    planned["installing"] = [name for name in outdated if name not in members]
    standbys_first = [name for name in members if name != planned["primary"]] + [planned["primary"]]
    planned["updating"] = [name for name in standbys_first if name in outdated and name in members]

    changes = {"start the agent": planned["stopped"], "install pgcm": planned["installing"],
               "create the cluster": [planned["founder"]], "join the cluster": planned["joining"],
               "update pgcm": planned["updating"],
               **{f"remove the node {node}": [planned["operator"]] for node in planned["removing"]}}
    planned["changes"] = {name: [change for change, names in changes.items() if name in names] for name in hosts}
    return {**planned, "refusal": ""}


def route_alerts(status_json: str) -> list[str]:
    """The texts of the warnings, if all of them are about a proxy that lacks a node."""
    alerts = [alert for alert in json.loads(status_json or "{}").get("alerts", []) if alert["severity"] != "notice"]
    codes = {alert["code"] for alert in alerts} - {"failover_impossible"}
    return [alert["text"] for alert in alerts] if codes and codes <= {"not_routed", "pooler_failed"} else []


# --- other hosts and backups


def is_other_cluster(status: Document, expected: Document) -> bool:
    """Of two results of pgcm status. Clusters often have the same name."""
    ours, theirs = ({node.get("system_identifier") for node in each.get("nodes", [])} - {None}
                    for each in (expected, status))
    return bool(ours and theirs) and ours.isdisjoint(theirs)


def host_of(member: Document) -> str:
    found = re.search(r"\bhost(?:addr)?='?([^\s',]+)", member["conninfo"])
    return found.group(1) if found else ""


def local_node(configuration: Document) -> Document:
    return next(node for node in configuration["nodes"] if node["name"] == configuration["cluster"]["local"])


def local_host(configuration: Document) -> str:
    return host_of(local_node(configuration))


def on_host(members: Iterable[Document], name: str, address: str) -> list[Document]:
    """The witnesses or poolers of that inventory host, also if somebody has added them under another name."""
    return [member for member in members if member["name"] == name or host_of(member) in (name, address)]


def sql_literal(text: str) -> str:
    return "E'{}'".format(text.replace("\\", "\\\\").replace("'", "''"))


def backup_command(backup: Document, options_file: str) -> list[str]:
    flags = {"--" + key.replace("_", "-"): backup.get(key) for key in BACKUP_FLAGS}
    flags["--options"] = options_file if "options" in backup else ""
    return ["pgcm", "backup", "setup", "--yes", "--json", *options(flags)]


def backups_need_restart(status: Document) -> bool:
    running = [node for node in status["nodes"] + status.get("copies", []) if node["reach"] == "accepting"]
    return any(node.get("restart_pending") or not node.get("archives") for node in running)


def last_backup_command(changes: Iterable[Document]) -> list[str]:
    """The last one that has changed the settings; empty if it did not succeed."""
    last: list[str] = []
    for change in changes:
        if re.search(r" backup .*\b(setup|off)\b", change["command"]):
            last = shlex.split(change["command"]) if change["result"] == "done" else []
    return last


# --- settings

LIBRARY_LISTS = ("local_preload_libraries", "session_preload_libraries", "shared_preload_libraries",
                 "oauth_validator_libraries")
IDENTIFIER_LISTS = ("search_path", "temp_tablespaces")


def stored_settings(auto_conf: str) -> dict[str, str]:
    """ALTER SYSTEM quotes every value, and doubles its quotes and backslashes."""
    return {name.lower(): re.sub(r"(['\\])\1", r"\1", value)
            for name, value in re.findall(r"^([\w.]+) = '(.*)'$", auto_conf, re.M)}


def comparable(name: str, value: str | None) -> str | list[str] | None:
    """ALTER SYSTEM stores a list with its own quotes and spaces, and pgcm resets an empty list of libraries."""
    if value is None or name not in LIBRARY_LISTS + IDENTIFIER_LISTS:
        return value
    elements = []
    for text in re.findall(r'(?:"[^"]*"|[^,"])+', value.strip()):
        element = text.strip()
        if element.startswith('"'):
            elements.append(element[1:-1].replace('""', '"'))
        else:
            elements.append(element.lower() if name in IDENTIFIER_LISTS else element)
    return (elements or None) if name in LIBRARY_LISTS else [element for element in elements if element]


def setting_text(value: Any) -> str | None:
    if isinstance(value, bool):
        return "on" if value else "off"
    return None if value is None else str(value)


def settings_arguments(wanted: Document, auto_confs: Iterable[str]) -> list[str]:
    """The arguments of `pgcm settings` for the values that differ on any node."""
    nodes = [stored_settings(text) for text in auto_confs]
    arguments = []
    for key, value in wanted.items():
        name, text = key.lower(), setting_text(value)
        if all(comparable(name, stored.get(name)) == comparable(name, text) for stored in nodes):
            continue
        # pgcm removes one pair of quotes, which must not be the value's own.
        arguments.append(f"--reset={name}" if text is None else "{}='{}'".format(name, text.replace("'", "''")))
    return arguments


# --- pg_hba.conf


def single_spaced(entry: str) -> str:
    """As pgcm stores an entry."""
    return re.sub(r'("[^"]*")|[ \t]+', lambda match: match.group(1) or " ", entry).strip(" ")


def is_monitor_entry(entry: str) -> bool:
    """As `pgcm config monitor --address` writes it."""
    return matches(r'host(ssl)? (pgcm|"[^"]+"(,pgcm)?) pgcm(,pgcm_host_\w+)? \S+ scram-sha-256')(entry)


def hba_edits(entries: list[str], listed: Document, primary_node: str) -> list[list[str]]:
    """The arguments of each `pgcm hba` command. Removals come last, so a client whose entry changes keeps access."""
    wanted = [single_spaced(entry) for entry in entries]
    lines = next(node["entries"] for node in listed["nodes"] if node["name"] == primary_node)
    current = [line["entry"] for line in lines if line["source"] == "cluster"]
    monitors = [entry for entry in current if is_monitor_entry(entry) and entry not in wanted]

    edits = []
    for index, entry in enumerate(wanted):
        if [kept for kept in current if kept in wanted][index:index + 1] == [entry]:
            continue
        # Directly after its predecessor, where the fewest obsolete entries can hide it.
        current = [other for other in current if other != entry]
        place = current.index(wanted[index - 1]) + 1 if index else 0
        while place < len(current) and current[place] in monitors:
            place += 1
        current.insert(place, entry)
        edits.append(["add", "--yes", f"--position={place + 1}", entry])
    return edits + [["remove", "--yes", entry] for entry in current if entry not in wanted + monitors]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"pgcm_variable_errors": variable_errors, "pgcm_options": options, "pgcm_sha1": sha1, "pgcm_plan": plan,
                "pgcm_settings_arguments": settings_arguments, "pgcm_hba_edits": hba_edits,
                "pgcm_canonical_address": canonical_address, "pgcm_route_alerts": route_alerts,
                "pgcm_local_host": local_host, "pgcm_on_host": on_host, "pgcm_sql_literal": sql_literal,
                "pgcm_backup_command": backup_command, "pgcm_last_backup_command": last_backup_command,
                "pgcm_backups_need_restart": backups_need_restart, "pgcm_local_node": local_node,
                "pgcm_running_primary": running_primary, "pgcm_is_other_cluster": is_other_cluster}
