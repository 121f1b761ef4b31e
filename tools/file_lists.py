"""Checks that the READMEs that list the files of a folder are complete, and list no missing file."""

import pathlib
import re
from collections.abc import Iterator

SOURCE_FOLDERS = ["src/authority/api", "src/authority/state"]
TESTS_README = "tests/README.md"


def compare(root: pathlib.Path, readme: str, listed: list[str], folder: str, required: list[pathlib.Path]) -> Iterator[str]:
    for path in sorted(required):
        if path.relative_to(root / folder).as_posix() not in listed:
            yield f"{path.relative_to(root).as_posix()}:1: add it to {readme}"
    for name in listed:
        if not (root / folder / name).exists():
            yield f"{readme}:1: {folder}/{name} does not exist"


def check_sources(root: pathlib.Path, folder: str) -> Iterator[str]:
    """The first column of the tables has the names. A .c file also stands for its header."""
    readme = f"{folder}/README.md"
    if (root / readme).exists():
        first_cells = re.findall(r"^\|([^|]*)\|", (root / readme).read_text(encoding="utf-8"), re.M)
        listed = re.findall(r"`([\w/]+\.[ch])`", " ".join(first_cells))
        required = [path for path in (root / folder).rglob("*.[ch]") if path.suffix == ".c" or not path.with_suffix(".c").exists()]
        yield from compare(root, readme, listed, folder, required)


def check_support_modules(root: pathlib.Path) -> Iterator[str]:
    if (root / TESTS_README).exists():
        section = re.search(r"^#+ Support modules$(.*?)(?=^#|\Z)", (root / TESTS_README).read_text(encoding="utf-8"), re.M | re.S)
        listed = re.findall(r"`(\w+\.py)`", section.group(1) if section else "")
        required = [path for path in (root / "tests/e2e").glob("*.py") if not path.name.endswith("_tests.py")]
        yield from compare(root, TESTS_README, listed, "tests/e2e", required)


def check(root: pathlib.Path) -> Iterator[str]:
    for folder in SOURCE_FOLDERS:
        yield from check_sources(root, folder)
    yield from check_support_modules(root)
