"""Answers from the Git history for the checks that apply only to new files or to added lines.

The functions work on the checkout in the current directory, and include uncommitted changes and untracked files."""

import os
import re
import subprocess
from collections.abc import Container
from typing import NamedTuple

# Both are fixed. Later releases do not move them.
FILES_BASELINE = "c5a8116a"  # release 0.1.0, whose files are exempt
LINES_BASELINE = "76be9ee4"  # release 0.3.0, whose lines are exempt
HUNK = re.compile(r"^\+\+\+ (.*?)\t?$|^@@ \S+ \+(\d+)(?:,(\d+))? @@", re.M)


class Change(NamedTuple):
    """A file that differs from a commit. The text of a missing file is empty."""
    path: str
    old_text: str
    text: str


def git(command: str, *arguments: str) -> list[str]:
    """The NUL-separated fields of a git command's output."""
    done = subprocess.run(["git", command, "-z", *arguments], stdout=subprocess.PIPE, text=True, check=True)
    return [field.strip("\n") for field in done.stdout.split("\0") if field.strip("\n")]


def has_commit(commit: str) -> bool:
    try:
        return subprocess.call(["git", "cat-file", "-e", f"{commit}^{{commit}}"], stderr=subprocess.DEVNULL) == 0
    except FileNotFoundError:
        return False


def tracked_and_untracked() -> list[str]:
    return [path for path in git("ls-files", "--cached", "--others", "--exclude-standard") if os.path.isfile(path)]


def is_python(path: str) -> bool:
    with open(path, "rb") as f:
        return path.endswith(".py") or re.match(rb"#!.*python3", f.readline(100)) is not None


def new_files(baseline: str) -> list[str]:
    """Follows moves commit by commit, because a file that moved and was then rewritten no longer resembles its origin."""
    old = set(git("ls-tree", "-r", "--name-only", baseline))
    options = ["--name-status", "--diff-filter=DR", "-M", "-l0"]
    fields = iter(git("log", "--reverse", "--topo-order", "--format=", *options, f"{baseline}..HEAD") +
                  git("diff", *options, "HEAD"))
    for status in fields:
        source = next(fields)
        destination = next(fields) if status.startswith("R") else None
        if source in old:
            old.remove(source)
            if destination is not None:
                old.add(destination)
    return sorted(path for path in tracked_and_untracked() if path not in old)


def read_text(path: str) -> str:
    if not os.path.isfile(path):
        return ""
    with open(path, "rb") as f:
        return f.read().decode(errors="replace")


def read_old_texts(commit: str, paths: list[str]) -> list[str]:
    requests = "".join(f"{commit}:{path}\n" for path in paths).encode()
    output = subprocess.run(["git", "cat-file", "--batch"], input=requests, stdout=subprocess.PIPE, check=True).stdout
    texts, position = [], 0
    for _ in paths:
        start = output.index(b"\n", position) + 1
        header = output[position:start].split()
        size = 0 if header[-1] == b"missing" else int(header[-1])
        texts.append(output[start:start + size].decode(errors="replace"))
        position = start if header[-1] == b"missing" else start + size + 1
    return texts


def changes(commit: str, *patterns: str) -> list[Change]:
    """The changed, added and deleted files that match the pathspecs. A moved file has the text of its origin as its old text."""
    origins = {path: path for path in git("ls-files", "--others", "--exclude-standard", "--", *patterns)}
    fields = iter(git("diff", "--name-status", "-M", commit, "--", *patterns))
    for status in fields:
        origin = next(fields)
        origins[next(fields) if status.startswith("R") else origin] = origin
    old_texts = read_old_texts(commit, list(origins.values()))
    return sorted(Change(path, old_text, read_text(path)) for path, old_text in zip(origins, old_texts))


def added_lines(commit: str, *patterns: str) -> dict[str, Container[int]]:
    """Path -> the numbers of the lines that Git shows as added, for the files that match the pathspecs."""
    options = ["--unified=0", "--inter-hunk-context=0", "-M", "--no-prefix", "--no-color", "--no-ext-diff"]
    diff = subprocess.run(["git", "-c", "core.quotePath=false", "diff", *options, commit, "--", *patterns],
                          stdout=subprocess.PIPE, check=True).stdout.decode(errors="replace")
    added: dict[str, Container[int]] = {}
    numbers: set[int] = set()
    for path, first, count in HUNK.findall(diff):
        if path:
            added[path] = numbers = set()
        else:
            numbers.update(range(int(first), int(first) + int(count or 1)))
    for path in git("ls-files", "--others", "--exclude-standard", "--", *patterns):
        added[path] = range(1, read_text(path).count("\n") + 2)
    return added
