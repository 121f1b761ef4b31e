"""Reads tests/fuzz/callers.txt, and checks that it assigns each C file of its folders to exactly one class."""

import collections
import dataclasses
import pathlib
import re
from collections.abc import Iterator

LIST = "tests/fuzz/callers.txt"
UNMEASURED = ("handlers", "other")


@dataclasses.dataclass
class Caller:
    name: str
    floor: int | None  # in percent; None for a class that is not measured
    files: list[str] = dataclasses.field(default_factory=list)  # paths in src/
    parsers: set[str] = dataclasses.field(default_factory=set)


def read(root: pathlib.Path) -> list[Caller]:
    callers: list[Caller] = []
    for number, line in enumerate((root / LIST).read_text(encoding="utf-8-sig").splitlines(), 1):
        line = line.partition("#")[0].strip()
        if heading := re.fullmatch(r"\[(\w+)\](?:\s+(\d+))?", line):
            if heading[2] is None and heading[1] not in UNMEASURED:
                raise ValueError(f"{LIST}:{number}: the class `{heading[1]}` has no floor")
            callers.append(Caller(heading[1], int(heading[2]) if heading[2] else None))
        elif callers and re.fullmatch(r"[\w/]+/(\s+(\w+|\(\w+\)))+", line):
            folder, *names = line.split()
            callers[-1].files += [f"{folder}{name.strip('()')}.c" for name in names]
            callers[-1].parsers |= {f"{folder}{name}.c" for name in names if not name.startswith("(")}
        elif line:
            raise ValueError(f"{LIST}:{number}: expected `[CLASS] FLOOR`, or `FOLDER/ NAME...` below a class")
    if not callers:
        raise ValueError(f"{LIST}:1: the file has no class")
    return callers


def check(root: pathlib.Path) -> Iterator[str]:
    if not (root / LIST).exists():
        return
    try:
        listed = collections.Counter(path for caller in read(root) for path in caller.files)
    except ValueError as problem:
        yield str(problem)
        return
    src = root / "src"
    folders = {(src / path).parent for path in listed}
    # The subfolders of a module are separate components. Deeper folders belong to the component.
    present = {path.relative_to(src).as_posix() for folder in folders
               for path in folder.glob("*.c" if folder.parent == src and folder.name != "fabric" else "**/*.c")}
    for path in sorted(present - listed.keys()):
        yield f"src/{path}:1: assign it to a class of callers in {LIST}"
    for path, count in listed.items():
        if path not in present:
            yield f"{LIST}:1: src/{path} does not exist"
        elif count > 1:
            yield f"{LIST}:1: src/{path} is listed more than once"
