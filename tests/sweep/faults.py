"""The faults of the sweep: each target with each kind of damage that fits it.

A fault is a generator. It prepares, yields, does its damage and verifies that, yields, and undoes what can be undone.
Data that was destroyed stays so: an old copy of a file would be more damage.
"""
import contextlib
import dataclasses
import errno
import functools
import itertools
import os
import shutil
import signal

import psycopg2
import psycopg2.errors

from damage import garble_unreplayed_wal
from processes import run, signal_all
from waiting import Session, until


class NoEffect(Exception):
    """The target was not there at that moment."""


def verify(condition, what):
    if not condition:
        raise NoEffect(what)


@dataclasses.dataclass(frozen=True)
class Fault:
    target: str
    damage: str
    script: object  # called with the site and the node
    places: tuple = ("primary", "standby", "all")  # or "catalog", which replicates, or a part of the site

    @property
    def name(self):
        return f"{self.target}:{self.damage}"


ONE_NODE = ("primary", "standby")


# --- files

def files_below(path):
    """Configuration files are targets of their own."""
    below_it = [file for file in sorted(path.rglob("*")) if file.name not in CONFIGURATION]
    return [file for file in [path, *below_it] if file.is_file()]


def remove(path, _):
    aside = path.rename(path.with_name("pgsql_tmp.removed"))
    shutil.rmtree(aside, ignore_errors=True) if aside.is_dir() else aside.unlink()


def truncate(path, _):
    files = [file for file in files_below(path) if file.stat().st_size]
    verify(files, "nothing to truncate")
    for file in files:
        os.truncate(file, file.stat().st_size // 3)


def garble(path, dice):
    files = [file for file in files_below(path) if file.stat().st_size]
    verify(files, "nothing to garble")
    for file in files:
        with open(file, "r+b") as stream:
            stream.write(dice.randbytes(min(64, file.stat().st_size)))


def copy(source, target):
    return run("cp", "-aT", source, target).code == 0


def destroyed(locate, damage, is_restored, site, node):
    path, saved = site.own(locate(node)), site.scratch()
    yield
    verify(path.exists(), f"there is no {path}")
    if is_restored:
        copy(path, saved)
    damage(path, site.dice)
    damaged = {file: file.read_bytes() for file in files_below(path)} if is_restored else {}
    yield
    if not is_restored:
        return
    # What was written since is newer than the copy. But in pg_hba.conf the agent restores only its own entries.
    if not files_below(path) or path.name == "pg_hba.conf":
        copy(saved, path)
    for file, content in damaged.items():
        if file.exists() and file.read_bytes() == content:
            copy(saved / file.relative_to(path), file)
    site.reload(node)


def set_back(locate, site, node):
    path, saved = site.own(locate(node)), site.scratch()
    verify(copy(path, saved), f"there is no {path}")
    site.move_on()
    yield
    verify(run("diff", "-rq", saved, path).code == 1, f"{path} has not changed")
    copy(saved, path)
    yield


def restricted(locate, mask, site, node):
    path = site.own(locate(node))
    yield
    verify(path.exists(), f"there is no {path}")
    mode, handle = path.stat().st_mode, os.open(path, os.O_RDONLY)
    os.fchmod(handle, mode & mask)
    verify(run(*node.in_network("test", "-w", path)).code == 1, f"{path} is still writable")
    yield
    os.fchmod(handle, mode)
    os.close(handle)
    site.reload(node)


def relation(name):
    return lambda node: node.data / node.value(f"SELECT pg_relation_filepath('{name}')")


def database(name):
    return lambda node: node.data / "base" / str(node.value(f"SELECT oid FROM pg_database WHERE datname = '{name}'"))


def current_segment(node):
    return node.data / "pg_wal" / node.cluster.primary().value("SELECT pg_walfile_name(pg_current_wal_lsn())")


def below(folder, *names):
    return {name: lambda node, name=name: getattr(node, folder) / name for name in names}


DATA = {"data_dir": lambda node: node.data, "wal_segment": current_segment, "table": relation("ledger"),
        "index": relation("ledger_pkey"), "pg_authid": relation("pg_authid"), "app_database": database("postgres"),
        "pgcm_database": database("pgcm"),
        **below("data", "base", "global", "global/pg_control", "global/pg_filenode.map", "pg_wal", "pg_xact",
                "pg_multixact", "pg_subtrans", "pg_replslot", "pg_logical", "postmaster.pid", "PG_VERSION")}
STATE = {"state_dir": lambda node: node.state,
         **below("state", "state.json", "members.json", "lease.json", "slots.json", "journal.ndjson", "server.log")}
# Configuration management has these.
CONFIGURATION = {"pgcm.toml": lambda node: node.toml, **below("home", ".pgpass"), **below("state", "admin.key"),
                 **below("data", "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf")}
EMPTY = {**below("data", "pg_twophase", "pg_tblspc", "pg_stat_tmp", "pg_notify", "pg_wal/archive_status"),
         **below("state", "operation.lock", "watch.lock")}
CHANGING = ("global/pg_control", "pg_replslot", "state_dir", "state.json")


def file_faults():
    for target, locate in {**DATA, **STATE, **CONFIGURATION, **EMPTY}.items():
        is_restored = target in CONFIGURATION
        for name, damage in {"removed": remove, "truncated": truncate, "garbled": garble}.items():
            if damage is remove or target not in EMPTY:
                yield Fault(target, name, functools.partial(destroyed, locate, damage, is_restored),
                            Fault.places if is_restored else ONE_NODE)
        for name, mask in {"unreadable": 0, "read-only": 0o555}.items():
            yield Fault(target, name, functools.partial(restricted, locate, mask))
        if target in CHANGING:
            yield Fault(target, "set-back", functools.partial(set_back, locate), ONE_NODE)
    yield Fault("standby.signal", "removed",
                functools.partial(destroyed, lambda node: node.data / "standby.signal", remove, False), ("standby",))
    yield Fault("pg_hba.conf", "set-back", original_hba)
    yield Fault("unreplayed_wal", "garbled", lambda site, node: once(garble_unreplayed_wal, node), ("standby",))


def once(damage, *arguments):
    yield
    damage(*arguments)
    yield


def original_hba(site, node):
    """As configuration management does it, with a restart."""
    path = node.data / "pg_hba.conf"
    yield
    text, postmaster = path.read_text(), node.postmaster()
    verify(postmaster and "# END pgcm" in text, "no server with pgcm's block")
    path.write_text("local all all peer\nhost postgres shop all scram-sha-256\n")
    os.kill(postmaster, signal.SIGINT)
    yield
    if path.exists():
        path.write_text(text)
    site.reload(node)


# --- volumes

def failed_volume(site, node):
    yield
    node.disk.shut_down()
    verify(run("touch", node.disk.point / "trial").code != 0, "the volume takes writes")
    yield
    site.power_off(node)
    node.disk.remount()


def power_cut(site, node):
    yield
    site.power_off(node)
    node.disk.cut_power()
    yield


def frozen_volume(seconds, site, node):
    yield
    node.disk.freeze()
    if seconds:
        site.later(seconds, node.disk.thaw)
    yield
    node.disk.thaw()


def full_volume(size, _, node):
    """Empty files use up the inodes."""
    folder = node.disk.point / "filler"
    folder.mkdir()
    yield
    for number in itertools.count():
        try:
            with open(folder / str(number), "wb") as file:
                if size:
                    os.posix_fallocate(file.fileno(), 0, size)
        except OSError as error:
            verify(error.errno == errno.ENOSPC, error)
            break
    yield
    shutil.rmtree(folder)


def volume_faults():
    yield Fault("volume", "EIO", failed_volume)
    yield Fault("volume", "frozen", functools.partial(frozen_volume, None))
    yield Fault("volume", "snapshot", functools.partial(frozen_volume, 20))
    yield Fault("host", "power-cut", power_cut)
    yield Fault("space", "exhausted", functools.partial(full_volume, 64 << 20))
    yield Fault("inodes", "exhausted", functools.partial(full_volume, 0))


# --- processes and their resources

PROCESSES = {"postmaster": "/postgres -D", "checkpointer": ": checkpointer", "bgwriter": ": background writer",
             "walwriter": ": walwriter", "autovacuum": ": autovacuum launcher", "walsender": ": walsender replicator",
             "walreceiver": ": walreceiver", "startup": ": startup", "pgcm_backends": ": pgcm pgcm",
             "agent": "pgcm watch", "guard": "internal-guard", "server": "postgres", "host": ""}
ONLY_ON = {"walwriter": "primary", "autovacuum": "primary", "walsender": "primary", "walreceiver": "standby",
           "startup": "standby"}


def pids_of(target, node):
    """An operation may have the server down at this moment, so this waits for its return."""
    def running():
        return [pid for pid, line in node.processes().items() if PROCESSES[target] in line]
    try:
        return until(f"a {target} on {node.name}", running, 30)
    except AssertionError:
        raise NoEffect(f"no {target} runs") from None


def signalled(target, number, _, node):
    yield
    pids = pids_of(target, node)
    signal_all(pids, number)
    yield
    signal_all(set(pids) & set(node.processes()), signal.SIGCONT)


def limited(target, resource, limit, _, node):
    """The soft limit, which new children inherit."""
    def prlimit(pid, *words):
        return run(*node.in_network("prlimit", "--pid", pid, *words))
    yield
    pid = min(pids_of(target, node))
    before = prlimit(pid, f"--{resource}", "--output=SOFT", "--noheadings").out.strip()
    verify(prlimit(pid, f"--{resource}={limit}:").code == 0, "the process has ended")
    yield
    for pid in node.processes():
        prlimit(pid, f"--{resource}={before}:")


def hold_all(take, message):
    """Takes until the server refuses with that message."""
    yield
    with contextlib.ExitStack() as held:
        try:
            for number in range(200):
                take(held, number)
        except psycopg2.Error as error:
            verify(message in str(error), error)
        yield


def all_connections(site, node):
    return hold_all(lambda held, _: held.enter_context(Session(site.application.dsn(node))), "connection slots")


def all_wal_senders(_, node):
    return hold_all(lambda held, _: held.enter_context(Session({**node.superuser, "replication": "database"})),
                    "max_wal_senders")


def all_slots(_, node):
    return hold_all(lambda held, number: held.enter_context(Session(node.superuser)).run(
        f"SELECT pg_create_physical_replication_slot('other_{number}', false, true)"), "slots are in use")


def process_faults():
    for target in PROCESSES:
        for name, number in {"killed": signal.SIGKILL, "frozen": signal.SIGSTOP}.items():
            yield Fault(target, name, functools.partial(signalled, target, number),
                        (ONLY_ON[target],) if target in ONLY_ON else Fault.places)


def resource_faults():
    limits = {"memory": ("as", 1 << 20), "descriptors": ("nofile", 12), "processes": ("nproc", 1)}
    for target, (name, limit) in itertools.product(("postmaster", "agent"), limits.items()):
        yield Fault(f"{target}_{name}", "exhausted", functools.partial(limited, target, *limit))
    # A connection storm follows the primary.
    yield Fault("connections", "exhausted", all_connections, ("standby", "all"))
    yield Fault("wal_senders", "exhausted", all_wal_senders)
    yield Fault("slots", "exhausted", all_slots)


# --- pgcm's roles, grants and database

STATEMENTS = {
    "role:locked": ("ALTER ROLE pgcm NOLOGIN", "ALTER ROLE pgcm LOGIN"),
    "role:expired": ("ALTER ROLE pgcm VALID UNTIL '2001-01-01'", "ALTER ROLE pgcm VALID UNTIL 'infinity'"),
    "role:exhausted": ("ALTER ROLE pgcm CONNECTION LIMIT 1", "ALTER ROLE pgcm CONNECTION LIMIT -1"),
    "role:read-only": ("ALTER ROLE pgcm SET default_transaction_read_only = on",
                       "ALTER ROLE pgcm RESET default_transaction_read_only"),
    "replicator:locked": ("ALTER ROLE replicator NOLOGIN", "ALTER ROLE replicator LOGIN"),
    "replication_grant:removed": ("ALTER ROLE pgcm NOREPLICATION", "ALTER ROLE pgcm REPLICATION"),
    "monitor_grant:removed": ("REVOKE pg_monitor FROM pgcm", "GRANT pg_monitor TO pgcm"),
    "connect_grant:removed": ("REVOKE CONNECT ON DATABASE pgcm FROM pgcm", "GRANT CONNECT ON DATABASE pgcm TO pgcm"),
    "upstream_grant:removed": ("REVOKE ALTER SYSTEM ON PARAMETER primary_conninfo FROM pgcm",
                               "GRANT ALTER SYSTEM ON PARAMETER primary_conninfo TO pgcm"),
    "database:locked": ("ALTER DATABASE pgcm ALLOW_CONNECTIONS false", "ALTER DATABASE pgcm ALLOW_CONNECTIONS true"),
    "database:garbled": ("ALTER DATABASE pgcm SET session_preload_libraries = missing",
                         "ALTER DATABASE pgcm RESET session_preload_libraries"),
}


def try_on_primary(cluster, statement):
    """A running operation may stop or replace the primary at any moment. Each statement can be repeated."""
    primary = cluster.primary()
    if not primary:
        return False
    try:
        primary.sql(statement)
    except (psycopg2.OperationalError, psycopg2.errors.ReadOnlySqlTransaction, OSError):
        return False
    return True


def altered(statement, inverse, _, node):
    yield
    until(f"a primary that accepts {statement}", lambda: try_on_primary(node.cluster, statement))
    yield
    until(f"a primary that accepts {inverse}",
          lambda: try_on_primary(node.cluster, f"SET synchronous_commit = local; {inverse}"))


def catalog_faults():
    for name, statements in STATEMENTS.items():
        yield Fault(*name.split(":"), functools.partial(altered, *statements), ("catalog",))


# --- the other parts of a site

def by_methods(prepare, damage, undo, site, _):
    """Of a WitnessServer, an Etcd or a Pooler."""
    def call(methods):
        for method in methods.split():
            getattr(site.part, method)()
    call(prepare)
    yield
    call(damage)
    yield
    call(undo)


def part_faults():
    methods = {"killed": ("", "kill", "start"), "frozen": ("", "freeze", "thaw"),
               "removed": ("", "lose_data start", ""), "set-back": ("save", "restore", "")}
    for part, damages in {"witness": methods, "etcd": methods, "pooler": ("killed", "frozen")}.items():
        for name in damages:
            yield Fault(part, name, functools.partial(by_methods, *methods[name]), (part,))

    for part, locate in {"repository": lambda node: node.cluster.dir / "repository",
                         "pooler": lambda node: node.cluster.poolers[0].dir}.items():
        yield Fault(part, "unreadable", functools.partial(restricted, locate, 0), (part,))
        for name, damage in {"removed": remove, "garbled": garble}.items():
            yield Fault(part, name, functools.partial(destroyed, locate, damage, True), (part,))


# Each with its share of the cases.
KINDS = [(list(faults()), share) for faults, share in (
    (file_faults, 52), (volume_faults, 8), (process_faults, 18), (resource_faults, 10), (catalog_faults, 6),
    (part_faults, 6))]
BY_NAME = {fault.name: fault for faults, _ in KINDS for fault in faults}
