"""Keeps the schema levels of src/wire/old_levels.h out of live code. tools/check_tree runs it.

An authority serves only from LEVEL_OLDEST_LIVE on, so only the replay of a log can meet an older level. A function counts as part of
the replay if it is in src/authority/replay/, or takes the context of a command."""

import pathlib
import re
from collections.abc import Iterator
from typing import NamedTuple

from c_conventions import OLD_LEVELS_HEADER, blank_comments_and_literals

EXCEPTIONS = "tools/old_levels.txt"
REPLAY = "src/authority/replay/"
ADVICE = f"live code runs only from LEVEL_OLDEST_LIVE on. Delete the condition, or give a reason in {EXCEPTIONS}"

LEVEL = re.compile(r"LEVEL_(?<!\wLEVEL_)\w+")
DEFINED_LEVEL = re.compile(r"^#define (LEVEL_\w+)", re.M)
# With the project's formatting, only the first line of a definition starts with a letter or a directive. A body is skipped, because
# it may contain directives.
START_OR_BODY = re.compile(r"^(?<!\\\n)(?:[#A-Za-z_]|\{.*?^\})", re.M | re.S)
NAME = re.compile(r"#\s*define\s+(\w+)|(?:static )?ROWS\(\s*(\w+)|(?:static )?(?:const )?struct \{.*?\n\} (\w+)|.*?(\w+)\s*[\[(=]", re.S)
APPLIES_COMMAND = re.compile(r"[^{=#]*\bstruct (?:fsm_ctx|said) \*[^{]*\n\{")
# These state when a command, one of its fields or a section of a configuration began to exist.
DECLARATION = re.compile(r"COMMAND\w*\(|#define (?:CMD_KINDS|\w+_ASKED)\b|const struct telling ")
FIELD_DECLARATION = re.compile(r"MSG_SINCE\(\s*$")


class Use(NamedTuple):
    path: str
    line: int
    level: str
    definition: str


def definition_at(code: str, starts: list[int], position: int) -> str:
    """The top-level definition that contains the position."""
    start = max(start for start in starts if start <= position)
    return code[start:min(end for end in starts if end > position)]


def find_live_uses(path: str, text: str, old_levels: set[str]) -> Iterator[Use]:
    code = blank_comments_and_literals(text)
    starts = [0, *(m.start() for m in START_OR_BODY.finditer(code) if m.group()[0] != "{"), len(code)]
    for m in LEVEL.finditer(code):
        if m.group() not in old_levels or FIELD_DECLARATION.search(code, max(m.start() - 40, 0), m.start()):
            continue
        definition = definition_at(code, starts, m.start())
        if not DECLARATION.match(definition) and not APPLIES_COMMAND.match(definition):
            name = NAME.match(definition)
            yield Use(path, code.count("\n", 0, m.start()) + 1, m.group(), name.group(name.lastindex or 0) if name else "")


def read_exceptions(root: pathlib.Path) -> dict[tuple[str, str], int]:
    """Maps a path and a name to its line in the list. The name * stands for every definition below the path."""
    exceptions = {}
    for number, line in enumerate((root / EXCEPTIONS).read_text(encoding="utf-8").splitlines(), 1):
        if line and not line.startswith("#"):
            path, *names = line.split()
            exceptions.update({("src/" + path, name): number for name in names})
    return exceptions


def check(root: pathlib.Path) -> Iterator[str]:
    if not (root / OLD_LEVELS_HEADER).exists():
        return
    old_levels = set(DEFINED_LEVEL.findall((root / OLD_LEVELS_HEADER).read_text(encoding="utf-8")))
    exceptions = read_exceptions(root)
    unused = dict(exceptions)
    for file in sorted((root / "src").rglob("*.[ch]")):
        path, text = file.relative_to(root).as_posix(), file.read_text(encoding="utf-8")
        if "LEVEL_" not in text or path.startswith((REPLAY, OLD_LEVELS_HEADER)):
            continue
        for use in find_live_uses(path, text, old_levels):
            matches = [(prefix, name) for prefix, name in exceptions if path.startswith(prefix) and name in ("*", use.definition)]
            for match in matches:
                unused.pop(match, None)
            if not matches:
                yield f"{path}:{use.line}: {use.level} in {use.definition}: {ADVICE}"
    for (path, name), number in unused.items():
        yield f"{EXCEPTIONS}:{number}: {name} in {path} has no old level; delete the entry"
