"""Reads the list of the client's files, and checks that those for every system stay portable."""

import pathlib
import re
from collections.abc import Iterator

LIST = "src/programs/client.files"
PLATFORM_LAYER = "src/base/os/"
# glibc, macOS and MinGW all have these headers, or packaging/cross/libraries builds them.
PORTABLE_HEADER = re.compile(
    r"(ctype|errno|float|inttypes|limits|math|signal|std(align|arg|atomic|bool|def|int|io|lib)|string|time"
    r"|dirent|fcntl|pthread|sched|search|strings|unistd|utime|sys/(queue|stat|types)"
    r"|build_stamp|jansson|sqlite3|uthash|utlist|uv|yaml|zlib|(curl|gnutls|msgpack|ngtcp2|openssl|p11-kit|sanitizer)/[\w-]+)\.h$")
SYSTEM_TEST = re.compile(r"^[ \t]*#[ \t]*(?:if|ifdef|ifndef|elif)\b(?:.*\\\n)*.*?"
                         r"\b(_*(?:WIN(?:32|64)|APPLE|MACH|MINGW\d*|GLIBC|linux|unix)_*|RAP_OS_\w+|OS_\w+)\b", re.M)
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(["<])([^">]+)[">]', re.M)


def entries(root: pathlib.Path) -> Iterator[tuple[int, str, str]]:
    """Yields the line number, the systems and one pattern."""
    if (root / LIST).exists():
        for number, line in enumerate((root / LIST).read_text().splitlines(), 1):
            if line and not line.startswith("#"):
                systems, *patterns = line.split()
                yield from ((number, systems, pattern) for pattern in patterns)


def read(root: pathlib.Path) -> dict[pathlib.Path, str]:
    """Returns "all" or "linux" for each C file of the client."""
    found = {path: systems for _, systems, pattern in entries(root) for path in (root / "src").glob(pattern)}
    return {path: systems for path, systems in found.items() if systems != "none"}


def line_of(text: str, match: re.Match[str]) -> int:
    return text.count("\n", 0, match.start()) + 1


def check_list(root: pathlib.Path) -> Iterator[str]:
    for number, systems, pattern in entries(root):
        if systems not in ("all", "linux", "none"):
            yield f"{LIST}:{number}: {systems}: a line starts with all, linux or none"
        elif not any((root / "src").glob(pattern)):
            yield f"{LIST}:{number}: {pattern} matches no file"


def check_system_tests(root: pathlib.Path) -> Iterator[str]:
    for path in sorted((root / "src").rglob("*.[ch]")):
        name, text = str(path.relative_to(root)), path.read_text("latin-1")
        for match in SYSTEM_TEST.finditer(text) if not name.startswith(PLATFORM_LAYER) else ():
            yield f"{name}:{line_of(text, match)}: {match[1]}: only {PLATFORM_LAYER} may test the system with the preprocessor"


def check_headers(root: pathlib.Path) -> Iterator[str]:
    pending = sorted(path for path, systems in read(root).items() if systems == "all")
    seen = set(pending)
    while pending:
        path = pending.pop()
        name, text = str(path.relative_to(root)), path.read_text("latin-1")
        for match in INCLUDE.finditer(text) if not name.startswith(PLATFORM_LAYER) else ():
            header = root / "src" / match[2]
            if match[1] == "<" and not PORTABLE_HEADER.match(match[2]):
                yield (f"{name}:{line_of(text, match)}: <{match[2]}>: the client needs this file on every system; "
                       f"use libuv or {PLATFORM_LAYER}")
            elif match[1] == '"' and header not in seen and header.exists():
                seen.add(header)
                pending.append(header)


def check(root: pathlib.Path) -> Iterator[str]:
    yield from check_list(root)
    yield from check_system_tests(root)
    yield from check_headers(root)
