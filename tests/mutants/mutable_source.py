#!/usr/bin/env python3
"""Writes a copy of a C++ source in which a test can change one thing at a time: mutants.hpp.

    mutable_source.py SOURCE TARGET NAME

What changes: each operand of && and ||, and each condition, is always true or always false; `<` is `<=` and the other way
round; a statement is left out. A check whether something is there, before it is used, stays as it is.
"""
import json
import pathlib
import re
import sys

OPEN, CLOSE = "([{", ")]}"
LOGICAL = re.compile(r"(?<=[\s)])(&&|\|\|)(?=\s)")
COMPARISON = re.compile(r" (<=?|>=?) ")
STATEMENT = re.compile(r"[ \t]*(?:[a-z_][\w.>*\[\]-]*(?:\([^;{}]*\))? (?:=|\+=|\|=) [^;{}]*|[a-z_][\w.>:-]*\([^;{}]*\));")


def blanked(text):
    """Of the same length, without all that is no code, and with operators of two characters that are none of ours gone."""
    nothing = r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'|^#[^\n]*'
    nothing += r"|\bPGCM_ASSERT\([^;]*"  # an assertion checks the rules, and is not one
    text = re.sub(nothing, lambda found: re.sub(r"[^\n]", "`", found[0]), text, flags=re.M | re.S)
    return re.sub(r"::|->|==|!=", "__", text)


def depths(text):
    depth, found = 0, []
    for c in text:
        depth -= c in CLOSE
        found.append(depth)
        depth += c in OPEN
    return found


class Source:
    def __init__(self, text):
        self.text, self.code = text, blanked(text)
        self.depth = depths(self.code)
        self.inserts, self.names = [], []

    def operand(self, at, step):
        """The end of the operand that lies before or behind a logical operator."""
        here = self.depth[at]
        while 0 <= at < len(self.code):
            c, depth = self.code[at], self.depth[at]
            if depth < here:
                break
            if depth == here and (c in ",;?:" or (c == "=" and self.code[at - 1] not in "<>") or
                                  LOGICAL.match(self.code, at if step > 0 else at - 1)):
                break
            if step < 0 and depth == here and re.match(r"return\b", self.code[at:at + 7]) and not self.code[at - 1].isalnum():
                return at + 6
            at += step
        return at if step > 0 else at + 1

    def trimmed(self, begin, end):
        while begin < end and self.code[begin].isspace():
            begin += 1
        while end > begin and self.code[end - 1].isspace():
            end -= 1
        return begin, end

    def closing(self, begin):
        """Of the bracket that is open at `begin`."""
        return next(at for at in range(begin, len(self.code)) if self.depth[at] < self.depth[begin])

    def conditions(self):
        found = set()
        for operator in LOGICAL.finditer(self.code):
            found.add(self.trimmed(self.operand(operator.start() - 1, -1), operator.start()))
            found.add(self.trimmed(operator.end(), self.operand(operator.end(), 1)))
        for begin in (found.end() for found in re.finditer(r"\bif \(", self.code)):
            end = self.closing(begin)
            for at in range(begin, end):
                if self.code[at] == ";" and self.depth[at] == self.depth[begin]:
                    begin = at + 1
            found.add(self.trimmed(begin, end))
        for returned in re.finditer(r"\breturn ([^;{}?]+);", self.code):
            begin, end = returned.span(1)
            compares = any(self.depth[sign.start()] == self.depth[begin]
                           for sign in re.finditer(r" (?:__|[<>]=?) ", self.code[:end]) if sign.start() > begin)
            if compares or self.code[begin] == "!":
                found.add(self.trimmed(begin, end))
        return sorted(found)

    def has_operators(self, begin, end):
        if self.code[begin] == "(" and self.closing(begin + 1) == end - 1:
            return self.has_operators(begin + 1, end - 1)
        level = min(self.depth[begin:end])
        return any(self.depth[found.start()] == level for found in LOGICAL.finditer(self.code, begin, end))

    def only_proves(self, begin, end):
        """Whether it asks for something to be there that the code behind it uses."""
        what = re.fullmatch(r"!?([\w.>-]+(?:\([^()]*\))?)(?: [!=]= nullptr)?", self.text[begin:end])
        if not what:
            return False
        rest = self.text[end:end + 600].split("\n}")[0]
        return re.search(rf"(\*{re.escape(what[1])}\b|\b{re.escape(what[1])}->)", rest) is not None

    def name(self, begin, end, becomes):
        self.names.append([self.text.count("\n", 0, begin) + 1, " ".join(self.text[begin:end].split()), becomes])
        return len(self.names) - 1

    def change(self):
        for begin, end in self.conditions():
            if self.has_operators(begin, end):
                continue  # its operands do
            declared = re.match(r"(?:const )?[\w:<>]+[*&]*(?: const)? (\w+) = ", self.code[begin:end])
            proves = declared is not None or self.only_proves(begin, end)
            if proves and not declared:
                continue
            number = self.name(begin, end, "true")
            self.name(begin, end, "false")
            if declared:
                self.inserts.append((end, 0, -begin, f"; PGCM_CONDITION({number}, {declared[1]})"))
                continue
            self.inserts.append((begin, 1, -end, f"PGCM_CONDITION({number}, "))
            self.inserts.append((end, 0, -begin, ")"))
            self.change_comparison(begin, end)
        for statement in STATEMENT.finditer(self.code):
            begin, end = self.trimmed(*statement.span())
            if min(self.depth[begin:end]) < self.depth[begin]:
                continue  # it begins within the brackets of an if
            before = self.code[:begin].rstrip()
            if before.endswith("(void)"):
                continue
            if not re.search(r"([;{})]|\belse|\bcase [^;{}]*:|\bdefault:)$", before[-200:]):
                continue
            if re.match(r"(return|throw|static_assert|if|for|while|co_return)\b", self.code[begin:end]):
                continue
            if before.endswith(")") and not re.search(r"\b(if|for|while) \([^{};]*(;[^{};]*)*\)$", before[-400:]):
                continue
            number = self.name(begin, end, "nothing")
            self.inserts.append((begin, 1, -end, f"{{ if (PGCM_STATEMENT({number})) "))
            self.inserts.append((end, 0, -begin, " }"))

    def change_comparison(self, begin, end):
        here = [found for found in COMPARISON.finditer(self.code, begin, end) if self.depth[found.start()] == self.depth[begin]]
        if len(here) != 1 or "{" in self.code[begin:end]:
            return
        sign = here[0]
        other = sign[1][0] if len(sign[1]) == 2 else sign[1] + "="
        changed = self.text[begin:sign.start(1)] + other + self.text[sign.end(1):end]
        number = self.name(begin, end, other)
        self.inserts.append((begin, 2, -end, f"PGCM_COMPARISON({number}, ({changed}), "))
        self.inserts.append((end, -1, -begin, ")"))

    def written(self):
        parts, at = [], 0
        for position, _, _, word in sorted(self.inserts):
            parts.append(self.text[at:position] + word)
            at = position
        return "".join(parts) + self.text[at:]


def main():
    path, target, name = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), sys.argv[3]
    source = Source(path.read_text())
    source.change()
    lines = "".join(f"    {{{line}, {json.dumps(text)}, {json.dumps(becomes)}}},\n" for line, text, becomes in source.names)
    target.write_text(f'#include "mutants.hpp"\n\nstatic pgcm::mutants::File mutants_here{{"{name}", {{\n{lines}}}}};\n\n'
                      f'#line 1 "core/{name}"\n{source.written()}')


if __name__ == "__main__":
    main()
