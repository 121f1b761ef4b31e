"""Checks that no Python file gains an import from a `*_tests.py` module. Shared fixtures belong in a support module."""

import ast
import contextlib
import os
import sys
from collections.abc import Iterator

import history

SUFFIX = "_tests"


def imported_test_modules(text: str) -> dict[str, int]:
    """Module -> the line of an import. pyflakes reports a file that does not parse."""
    try:
        nodes = list(ast.walk(ast.parse(text))) if SUFFIX in text else []
    except SyntaxError:
        return {}
    found: dict[str, int] = {}
    for node in nodes:
        if isinstance(node, ast.Import | ast.ImportFrom):
            names = [getattr(node, "module", None) or "", *(alias.name for alias in node.names)]
            for module in (name.rpartition(".")[2] for name in names):
                if module.endswith(SUFFIX) and os.path.exists(f"tests/e2e/{module}.py"):
                    found.setdefault(module, node.lineno)
    return found


def check_checkout() -> Iterator[str]:
    if not (os.path.exists(".git") and history.has_commit(history.FILES_BASELINE) and history.has_commit(history.LINES_BASELINE)):
        # The test harness counts a line of this form as a skipped check.
        print(f"The check of imports needs the Git history since commit {history.FILES_BASELINE}.\n"
              "[  SKIPPED ] imports_from_test_modules", file=sys.stderr)
        return
    gained = [(change.path, line, module)
              for change in history.changes(history.LINES_BASELINE, ":!*.c", ":!*.h", ":!tests/golden", ":!tests/fuzz/corpus")
              if change.text and history.is_python(change.path)
              for old in [imported_test_modules(change.old_text)]
              for module, line in imported_test_modules(change.text).items() if module not in old]
    new = set(history.new_files(history.FILES_BASELINE)) if gained else set()
    for path, line, module in gained:
        if path in new:
            yield f"{path}:{line}: {module} is a test module; move what you need from it to a support module (tests/README.md)"


def check(root: str) -> list[str]:
    with contextlib.chdir(root):
        return list(check_checkout())
