#!/usr/bin/python3
"""The house's rules that a machine can see: one clock, one place for each effect, short functions."""
import pathlib
import re
import sys

sys.dont_write_bytecode = True
ROOT = pathlib.Path(sys.argv[1])
LONGEST_FUNCTION = 70

# (what, where it is allowed, pattern)
EFFECTS = [
    ("standard output", r"^(cmd/|core/output/|core/os/\w+/terminal)", r"\bstd::c(out|err)\b|\bprintf\("),
    # The guard is a process of its own, which outlives the agent and its clock.
    ("a clock", r"^core/os/(linux/guard_process|\w+/clock|windows/service)", r"\bclock_gettime\(|_clock::now\(|\bgettimeofday\(|\btime\(nullptr\)"),
    ("the environment", r"^core/os/", r"\bgetenv\("),
    ("a header of one system only", r"^core/os/(linux|windows)/",
     r"#include <(sys/|linux/|arpa/|net/|netinet/|unistd|fcntl|pwd|grp|netdb|poll|dirent|termios|pthread|signal\.h|windows|winsock)"),
    ("what one system has only", r"^core/os/", r"#\s*ifn?def _WIN32|defined\(_WIN32\)"),
    # The functions of os/ sync the file and its directory, or say in their names that they do not.
    ("a change of a file", r"^core/os/",
     r"\b(filesystem|fs)::(rename|remove|remove_all|copy|copy_file|copy_symlink|create_\w+|permissions|resize_file)\("
     r"|\blast_write_time\([^;(),]*,([^;(),]|\([^()]*\))*,"
     r"|\b(basic_)?(o?fstream|filebuf)\b(?!>)|\bstd::(rename\(|remove\([^,;]*;)"
     r"|(?<![\w>])::(open|write|rename|remove|link)\("
     r"|\b(fopen|freopen|creat|mk[sd]temp|f?truncate|rmdir|(mkdir|unlink|symlink|[fl]?ch(mod|own))(at)?)\("),
    ("a sync", r"^core/os/", r"\b(fsync|fdatasync|syncfs)\("),
    ("another name for std::filesystem than fs", r"^core/os/",
     r"\busing namespace std::filesystem|\bnamespace (?!fs\b)\w+ = std::filesystem"),
    ("a shell", r"^$", r"\b(std::)?system\(|\bpopen\("),
    ("fork", r"^core/os/linux/spawn", r"\bv?fork\(\)|\bposix_spawn"),
    ("libpq", r"^core/postgres/", r"\bPQ[a-z]\w+\("),
    ("psql", r"^core/(node/sql|server/programs)\.cpp", r'["/]psql"'),  # one clears search_path, the other only finds it
    ("an exit code", r"^cmd/", r"\bexit\(\d"),
    ("a left-over", r"^$", r"\b(TODO|FIXME|XXX|HACK)\b"),
]


def sources():
    for folder in ("core", "cmd"):
        yield from sorted((ROOT / folder).rglob("*.[ch]pp"))


def code_only(text):
    text = re.sub(r"//[^\n]*", "", text)
    return re.sub(r'"(\\.|[^"\\\n])*"', '""', text)


def effects(name, text):
    code = code_only(text)
    for what, allowed, pattern in EFFECTS:
        subject = text if what in ("a left-over", "psql") else code
        if not re.search(allowed, name):
            for found in re.finditer(pattern, subject):
                yield f"{name}: {what} outside its room ({found.group(0)})"


def sizes(name, text):
    lines = text.split("\n")
    start = None
    for number, line in enumerate(lines, 1):
        if re.match(r"(    )?\S.*\)( const)?( noexcept)?( override)?( try)? \{$", line) and not line.strip().startswith("}"):
            start = (number, len(line) - len(line.lstrip()))
        elif start and line.rstrip() == " " * start[1] + "}":
            if number - start[0] > LONGEST_FUNCTION:
                yield f"{name}:{start[0]}: a function of {number - start[0]} lines, at most {LONGEST_FUNCTION}"
            start = None


# A comment that cites what is not there sends its reader looking for nothing.
def false_citations():
    rules = (ROOT / "core/failover/PROTOCOL.md").read_text(encoding="utf-8")
    facts = (ROOT / "core/failover/FACTS.md").read_text(encoding="utf-8")
    headings = set(re.findall(r"^## (.*)$", rules, re.M))
    numbers = re.findall(r"^\*\*(\d+)\. ", facts, re.M)
    yield from (f"FACTS.md: {number} is there twice" for number in set(numbers) if numbers.count(number) > 1)
    known = set(numbers)
    rooms = "|".join(path.name for path in (ROOT / "core").iterdir() if path.is_dir())
    for path in sorted(ROOT.glob("[ct]*/**/*")):
        if path.suffix not in {".cpp", ".hpp", ".py", ".story", ".sim", ".md"} or path.samefile(__file__):
            continue
        name = path.relative_to(ROOT)
        text = re.sub(r"\s*\n\s*(//|#)?\s*", " ", path.read_text(encoding="utf-8"))
        for cited in re.findall(r"FACTS\.md (\d+(?:(?:, | and )\d+)*)", text):
            for number in re.findall(r"\d+", cited):
                if number not in known:
                    yield f"{name}: cites FACTS.md {number}, which is not there"
        for file in re.findall(rf"(?<![\w/.-])((?:{rooms})/[a-z_/]+)", " ".join(re.findall(r"//[^\n]*", text))):
            there = ROOT / "core" / file.rstrip("/")
            if not there.exists() and not list(there.parent.glob(there.name + ".*")):
                yield f"{name}: cites {file}, which is not there"
        for heading in re.findall(r'PROTOCOL\.md, "([^"]*)"', text):
            if heading not in headings:
                yield f'{name}: cites PROTOCOL.md, "{heading}", which is not there'


def main():
    problems = [*false_citations()]
    seen = 0
    for path in sources():
        name = path.relative_to(ROOT).as_posix()
        text = path.read_text(encoding="utf-8")
        seen += 1
        problems += [*effects(name, text), *sizes(name, text)]
        if path.suffix == ".hpp" and "#pragma once\n//" not in text:
            problems.append(f"{name}: a header begins with a sentence of meaning")
    print("\n".join(problems) or f"{seen} files, all in their rooms")
    return 1 if problems or seen == 0 else 0


sys.exit(main())
