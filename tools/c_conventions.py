"""The rules for added lines of C code. `tools/lint_new conventions` runs them.

Git shows a moved, re-indented or re-wrapped line as added. Such a line is told from a new one by its text without white space and
comments: the changed files together contain that text no more often than before."""

import functools
import re
from collections.abc import Container, Iterator
from typing import NamedTuple

import history

PATTERNS = ("*.c", "*.h")
LEVELS_HEADER = "src/wire/cmd.h"
OLD_LEVELS_HEADER = "src/wire/old_levels.h"
MEAN_NUMBERS = ("tests/", "src/authority/replay/", OLD_LEVELS_HEADER)  # Here, a level stands for a release and not for a reason.
COMMENT_OR_LITERAL = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.S)
STARTS_WITH_RC = re.compile(r"r(?<!\wr)(?:c\s*=|eturn\b)(?=([\s\\!(]*)rc\b(?!\s*(?:->|\.|\[)))")
STRUCTURE = re.compile(r"[][(){}?;]|\n#")
LEVEL = re.compile(r"LEVEL_(?<!\wLEVEL_)\w+")
NUMBERED_LEVEL = re.compile(r"LEVEL_(?<!\wLEVEL_)\d+\b")
ALIAS = re.compile(r"^#define (LEVEL_\w+) +(LEVEL_\d+)\b", re.M)

CONDITIONAL_ADVICE = """a conditional expression tests rc. Return early instead:
    if ((rc = first()) != 0 || (rc = second()) != 0) {
        return rc;
    }
    return third();"""
LEVEL_ADVICE = """{0} does not give a reason. Use or add an alias in """ + LEVELS_HEADER + """:
    #define LEVEL_TIME_ZONES {0}"""


class Finding(NamedTuple):
    start: int
    end: int
    advice: str


def blank_comments_and_literals(text: str) -> str:
    """Every character keeps its position."""
    return COMMENT_OR_LITERAL.sub(lambda m: " " * (m.end() - m.start()), text)


def end_of_conditional(code: str, start: int, own_depth: int) -> int | None:
    """The end of the expression at `start`, if it has a `?` within at most `own_depth` brackets. A deeper one is an argument's."""
    depth, found = 0, False
    for m in STRUCTURE.finditer(code, start):
        if m.group() in "([{":
            depth += 1
        elif m.group() in ")]}":
            depth -= 1
            own_depth = min(own_depth, depth)
        found = found or (m.group() == "?" and depth <= own_depth)
        if m.group() in (";", "\n#") or depth < 0:
            return m.start() if found else None
    return len(code) if found else None


def find_violations(path: str, text: str) -> Iterator[Finding]:
    code = blank_comments_and_literals(text)
    for m in STARTS_WITH_RC.finditer(code):
        end = end_of_conditional(code, m.end(), m.group(1).count("("))
        if end is not None:
            yield Finding(m.start(), end, CONDITIONAL_ADVICE)
    for m in NUMBERED_LEVEL.finditer(code) if not path.startswith(MEAN_NUMBERS) else ():
        start = text.rfind("\n", 0, m.start()) + 1
        line = code[start:m.end() + len(text[m.end():].partition("\n")[0])]
        yield Finding(start + len(line) - len(line.lstrip()), start + len(line.rstrip()), LEVEL_ADVICE.format(m.group()))


def normalize(text: str, aliases: dict[str, str]) -> str:
    """Aliases become numbers. Otherwise, a line that has received an alias would pass for the origin of a new numbered line."""
    text = COMMENT_OR_LITERAL.sub(lambda m: "" if m.group().startswith("/") else m.group(), text)
    text = LEVEL.sub(lambda m: aliases.get(m.group(), m.group()), text)
    return "".join(text.replace("\\\n", "").split()).removesuffix("\\")


def touches(lines: Container[int], text: str, finding: Finding) -> bool:
    first = text.count("\n", 0, finding.start) + 1
    return any(line in lines for line in range(first, first + text.count("\n", finding.start, finding.end) + 1))


def check(commit: str, paths: Container[str]) -> Iterator[str]:
    """Yields a message for each violation that one of `paths` has gained since the commit."""
    changes = history.changes(commit, *PATTERNS)
    added = history.added_lines(commit, *PATTERNS)
    suspects = [(change, finding) for change in changes if change.path in paths
                for finding in find_violations(change.path, change.text)
                if touches(added.get(change.path, ()), change.text, finding)]
    aliases = dict(ALIAS.findall(history.read_text(LEVELS_HEADER) + history.read_text(OLD_LEVELS_HEADER)))

    @functools.cache
    def versions(change: history.Change) -> tuple[str, str]:
        return normalize(change.old_text, aliases), normalize(change.text, aliases)

    def has_multiplied(text: str, files: list[history.Change]) -> bool:
        return sum(new.count(text) - old.count(text) for old, new in map(versions, files)) > 0

    for change, finding in suspects:
        text = normalize(change.text[finding.start:finding.end], aliases)
        if has_multiplied(text, [change]) and has_multiplied(text, changes):
            line = change.text.count("\n", 0, finding.start) + 1
            yield f"{change.path}:{line}: {finding.advice}"
