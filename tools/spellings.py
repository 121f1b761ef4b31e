"""Finds the hidden spellings of commands in text that users read. The spellings come from the CLI's own tables, and
tools/check_manual applies them to the tree."""

import re
from collections.abc import Iterator

import wording

TABLES = "src/admin/cli/commands/forms.c"
# This file records what earlier releases did.
HISTORY = "CHANGELOG.md"
FORMER_SPELLINGS = re.compile(r"^#+ Former spellings of commands$.*?(?=^#|\Z)", re.M | re.S)

ROW = re.compile(r'^ *\{"([^"]+)", "([^"]+)"\},', re.M)
GLOBAL_OPTIONS = r"(?:--(?:context|data-dir|instance)\s+\S+\s+)*"
SHORT_OPTIONS = {"--file": "-f"}

CONSOLE_COMMAND = re.compile(r'\bcommand\("')
CANDIDATE = re.compile(r"(?<![\w/-])rap\s|`(?=[a-z])")

Rule = tuple[re.Pattern[str], str]


def table(source: str, name: str) -> list[tuple[str, str]]:
    return ROW.findall(source.partition(f" {name}[] = {{")[2].partition("\n};")[0])


def name_of(line: str) -> str:
    """The words of a command line before its first placeholder or option."""
    return re.split(r" (?=[A-Z-])", line)[0]


def rule(name: str, option: str, kept: str) -> Rule:
    """A command follows `rap`. A name with several words, or a noun with a verb, can also start a code span."""
    words = r"\s+".join(map(re.escape, name.split()))
    command = rf"rap\s+{GLOBAL_OPTIONS}(?:help\s+)?{words}|`{words}" + ("" if " " in name else r"(?= [a-z-])")
    options = f"{option}|{SHORT_OPTIONS.get(option, option)}"
    return re.compile(rf"(?:{command})(?![\w-])" + (rf"[^`\n]*?\s(?:{options})(?![\w-])" if option else "")), kept


def rules(source: str) -> list[Rule]:
    found = [rule(name_of(old), "", kept) for old, kept in table(source, "cli_renamed") + table(source, "cli_forms")]
    for old, kept in table(source, "cli_replaced"):
        found.append(rule(name_of(old), "".join(re.findall(r"--\S+", old)), kept))
    return found


def faults(path: str, text: str, all_rules: list[Rule], first_line: int = 1) -> Iterator[str]:
    if path == HISTORY:
        return
    text = FORMER_SPELLINGS.sub(lambda section: "\n" * section[0].count("\n"), text)
    for start in (candidate.start() for candidate in CANDIDATE.finditer(text)):
        for pattern, kept in all_rules:
            if match := pattern.match(text, start):
                line, old = first_line + text.count("\n", 0, start), " ".join(match[0].strip("`").split())
                yield f"{path}:{line}: replace \"{old}\" with `rap {kept}`"
                break


def source_faults(path: str, source: str, all_rules: list[Rule]) -> Iterator[str]:
    """Checks the string literals of a C or TypeScript file, and the commands that the console builds."""
    for line, text in wording.literals(path, CONSOLE_COMMAND.sub('"rap ', source)):
        if "rap" in text or "`" in text:
            yield from faults(path, text, all_rules, line)
