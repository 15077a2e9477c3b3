"""What the binary tells of itself, and where the texts are that have to agree with it."""
import functools
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PGCM = os.environ.get("PGCM") or sys.exit("set PGCM to the binary")
MAN_PAGES = sorted((ROOT / "man").iterdir())
BARE = {"PATH": "/usr/bin:/bin", "LC_ALL": "C.UTF-8", "HOME": "/nonexistent"}


def run(*command, **more):
    """The finished process; its output as text. Nothing of the caller's environment leaks in."""
    more.setdefault("env", BARE)
    if "input" not in more:
        more["stdin"] = subprocess.DEVNULL
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=200, **more)


def output(*command, **more):
    done = run(*command, **more)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def enumerators(path, kind):
    body = re.search(rf"enum (?:class )?{kind}\b[^{{]*{{(.*?)}};", read(path), re.S).group(1)
    return re.findall(r"^\s*(\w+)", re.sub(r"//.*", "", body), re.M)


def man_section(page, title):
    """The mdoc source between this heading and the next."""
    return re.search(rf"^\.Sh {title}\n(.*?)^\.Sh ", read(f"man/{page}"), re.S | re.M).group(1)


def section(text, title):
    """The indented lines after "Title:"."""
    found = re.search(rf"^{title}:\n((?:  .*\n?)*)", text, re.M)
    return found.group(1) if found else ""


@functools.cache
def help_of(*command):
    return output(PGCM, *command, "--help")


def parts_of(*command):
    """The commands below this one."""
    text = help_of(*command)
    groups = [title for title in re.findall(r"^(\S.*):$", text, re.M) if title not in ("Options", "Positionals")]
    return [name for title in groups for name in re.findall(r"^  (\S+)", section(text, title), re.M)]


def flags_in_help(*command):
    """{"--dry-run": "-n", "--once": None}: each long flag and its short form."""
    flags = {}
    for line in section(help_of(*command), "Options").splitlines():
        found = re.match(r"  (?:(-\w),)?(--[\w-]+)", line)
        if found:
            flags[found.group(2)] = found.group(1)
        elif not line.startswith(" " * 10):
            raise AssertionError(f"not understood in the help of {command}: {line!r}")
    return flags


def values_in_help(*command):
    """{"--to": "NODE"}: each long flag that takes a value, and what --help calls it."""
    return dict(re.findall(r"^  (?:-\w,)?(--[\w-]+) ([A-Z]+)", section(help_of(*command), "Options"), re.M))


def spelled(flags):
    """All spellings, short and long."""
    return {word for long, short in flags.items() for word in (long, short) if word}


def own_flags(*command):
    return {long: short for long, short in flags_in_help(*command).items() if long != "--help"}


COMMANDS = parts_of()
PARTS = {name: parts_of(name) for name in COMMANDS}
CONFIG_PARTS = PARTS["config"]
GLOBAL = flags_in_help()
OWN = {name: own_flags(name) for name in COMMANDS}
# {("hba", "add"): flags}; the page of the command documents them.
OWN_OF_PARTS = {(name, part): own_flags(name, part) for name in COMMANDS for part in PARTS[name]}
OWN_OF_PAGES = {name: OWN[name] | dict(flag for part in PARTS[name] for flag in OWN_OF_PARTS[name, part].items())
                for name in COMMANDS}
# {"timing.scan_period"}: what the configuration may hold.
KEYS_BY_SECTION = re.findall(r'\bsection\("(\w+)"(.*?)(?=\bsection\(|\Z)', read("core/config/keys.cpp"), re.S)
CONFIG_KEYS = {f"{section}.{key}" for section, keys in KEYS_BY_SECTION
               for key in re.findall(r'keys\.(?!count)\w+\("(\w+)"', keys)}
