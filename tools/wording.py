"""Wording rules for text that users read: the Markdown pages, and the string literals of C and console sources.
tools/check_manual applies them to the tree."""

import re
from collections.abc import Iterator

MAX_COLUMNS = 120

# Each retired phrase, with its replacement. A pattern belongs here only if it has no legitimate use, so ambiguous
# words such as "way", "ends" and "majority" appear only inside longer phrases. A space matches any white space.
RETIRED = [
    (r"(some|any|every|no)body|whoever|whomever", "the actor, such as \"a user\" or \"the leader\""),
    (r"(a|the|this|that|their|its|each|second|another) person('s)?|people('s)?", "\"user\""),
    (r"the page for browsers", "\"web console\""),
    (r"internal pages?", "\"web application\""),
    (r"whole networks?", "\"subnet\""),
    (r"(leads?|led|leading) there|(leads?|leading) to (a|the|this) network|who leads", "\"active router\" or \"leader\""),
    (r"node (that dials|before) (a|the) service", "\"serving node\""),
    (r"(a|the|no|its|every|closed) doors?", "\"listener\""),
    (r"gated|high-risk", "\"requires a quorum\" or \"security-sensitive\""),
    (r"believe[sd]?", "\"trust\" or \"accept\""),
    (r"in the audit(?! (log|event|trail|chain|archive|file|histor|record|row))", "\"audit log\""),
    (r"company's (own )?sign-in", "\"single sign-on\""),
    (r"confirms? what matters", "\"step-up authentication\""),
    (r"codes? of the app", "\"TOTP code\""),
    (r"(goes|went) on(?! (the|an?|each|every|port)\b)", "\"continues\""),
    (r"(runs?|ran) out(?! of)", "\"expires\""),
    (r"(thrown?|throws) out|taken away|takes? away", "\"revoke\" or \"remove\""),
    (r"unwell|(is|are) (not )?well(?![- ]\w)", "\"healthy\" or \"unhealthy\""),
    (r"(is|are) away", "\"offline\""),
    (r"(is|are|was|were) told", "\"receives\" or \"is notified\""),
    (r"wants? attention", "\"alert\" or \"needs attention\""),
    (r"anew", "\"again\""),
    (r"mend(s|ed)?", "\"fix\""),
    (r"thief|thieves", "\"attacker\""),
    (r"strangers?", "\"unauthenticated peer\""),
    (r"shut in", "\"sandboxed\""),
    (r"(a|the) film", "\"video\""),
    (r"the judge", "\"history checker\""),
    (r"a herd", "\"reconnect storm\""),
    (r"node behind which", "\"serving node\""),
    (r"counts? no more", "\"is no longer valid\""),
    (r"stands? in line", "\"is queued\""),
    (r"is said twice", "\"is given twice\""),
    (r"takes? back|turn(s|ed)? away|(let|lets) (them|it|him|her) in", "\"revoke\", \"reject\" or \"admit\""),
    (r"no way (there|by|into)", "\"no route\" or \"no path\""),
    (r"of before", "\"previous\""),
    (r"for good(?! reason)|for ever", "\"permanently\""),
]
WORDS = [re.sub(r" (?![^\[]*\])", r"\\s+", phrase) for phrase, _ in RETIRED]
PATTERNS = [(re.compile(rf"(?<![\w-])(?:{words})(?![\w-])", re.I), advice) for words, (_, advice) in zip(WORDS, RETIRED)]
# Almost every text has no retired phrase. This pattern shows that in one pass over the text in lower case.
ANY_PHRASE = re.compile(r"(?<![\w-])(?=[a-z])(?:" + re.sub(r"\((?!\?)", "(?:", "|".join(WORDS)) + r")(?![\w-])")

FENCE = re.compile(r"^[ \t]*```.*?^[ \t]*```$", re.M | re.S)
CODE_SPAN = re.compile(r"`[^`]*`")
LINK = re.compile(r"!?\[[^\]]*\]\([^)\s]*\)")
LINK_TARGET = re.compile(r"\]\([^)\s]*\)")
LIST_MARKER = re.compile(r"^\s*([-*]|\d+\.) ")
CODE_TERMS = re.compile(r"^\| Word \| Meaning \| Example.*?\n\n", re.M | re.S)  # explains the words of identifiers

COMMENT = r"/\*.*?\*/|//[^\n]*"
STRING = r'"(?:[^"\\\n]|\\.)*"'
C_TOKEN = re.compile(rf"{COMMENT}|'(?:[^'\\\n]|\\.)+'|(?P<text>{STRING}(?:[\s\\]*{STRING})*)", re.S)
TS_TOKEN = re.compile(rf"{COMMENT}|(?P<text>{STRING}|`(?:[^`\\]|\\.)*`)", re.S)
GAP = re.compile(r'(?<!\\)"([\s\\]*)"')  # between adjacent literals
NOT_TEXT = re.compile(r"\\[nt]|\$\{[^}]*\}")
KEY = re.compile(r"[a-z0-9_./-]*")
JSX_TEXT = re.compile(r"(?<=[>}])[^<>{}=]+(?=[<{])")
# These macros build the text of an earlier release, which replicas must reproduce byte for byte.
FROZEN = re.compile(rf"\b(?:OLD_TEXT|WHY|WHY_VARIANT)\((?:{STRING}|[^()\"]|\([^()]*\))*\)")
# This comment precedes a C literal that cannot be reworded, because it holds API names or text that the state stores.
VERBATIM = re.compile(rf"/\* verbatim \*/(?:[\s\\]*{STRING})+")


def blank(match: re.Match[str]) -> str:
    """Hides a match and keeps the line numbers of the text after it."""
    return "\0" + "\n" * match[0].count("\n")


def phrase_faults(path: str, text: str, first_line: int = 1) -> Iterator[str]:
    if not ANY_PHRASE.search(text.lower()):
        return
    found = [(match, advice) for pattern, advice in PATTERNS for match in pattern.finditer(text)]
    for match, advice in sorted(found, key=lambda item: item[0].start()):
        line = first_line + text.count("\n", 0, match.start())
        yield f"{path}:{line}: replace \"{' '.join(match[0].split())}\" with {advice}"


def can_wrap(line: str) -> bool:
    """Table rows and headings cannot be wrapped, and neither can a line with a single link, code span or word."""
    if line.lstrip().startswith(("|", "#")):
        return False
    return len(CODE_SPAN.sub("x", LINK.sub("x", LIST_MARKER.sub("", line))).split()) > 1


def page_faults(path: str, page: str) -> Iterator[str]:
    """Checks the prose of a Markdown page. Code blocks, code spans and link targets may contain anything."""
    prose = FENCE.sub(blank, page)
    for number, line in enumerate(prose.split("\n"), 1):
        if len(line) > MAX_COLUMNS and can_wrap(line):
            yield f"{path}:{number}: wrap this line at {MAX_COLUMNS} columns"
    for hidden in (CODE_TERMS, CODE_SPAN, LINK_TARGET):
        prose = hidden.sub(blank, prose)
    yield from phrase_faults(path, prose)


def literals(path: str, source: str) -> Iterator[tuple[int, str]]:
    """Yields the line and text of each string literal, and of the text between JSX tags."""
    is_c = path.endswith((".c", ".h"))
    if "OLD_TEXT(" in source or "WHY" in source:
        source = FROZEN.sub(blank, source)
    source = VERBATIM.sub(blank, source)
    line, position = 1, 0
    for token in (C_TOKEN if is_c else TS_TOKEN).finditer(source):
        if token["text"]:
            line, position = line + source.count("\n", position, token.start()), token.start()
            text = token["text"][1:-1]
            if '"' in text:
                text = GAP.sub(lambda gap: "\n" * gap[1].count("\n"), text)
            yield line, NOT_TEXT.sub(" ", text).replace("\\'", "'")
    if path.endswith(".tsx"):
        markup = TS_TOKEN.sub(blank, source)
        for text in JSX_TEXT.finditer(markup):
            if markup.startswith("</", text.end()) or not re.search(r"[;(]\s*$|;\n|\w\(", text[0]):
                yield markup.count("\n", 0, text.start()) + 1, text[0]


def source_faults(path: str, source: str) -> Iterator[str]:
    """Checks the text in a C or TypeScript file. Comments, identifiers and one-word keys are not read by users."""
    for line, text in sorted(literals(path, source), key=lambda literal: literal[0]):
        if not KEY.fullmatch(text):
            yield from phrase_faults(path, text, line)
