"""The static checks. `quick` runs in every tier, and `thorough` in `./dev lint` and `./dev soak`."""

import os
import re
import subprocess

from harness import findings
from harness.session import CORES

# uthash's own hash function is a switch of twelve cases that fall through, and an analyzer follows each path at every
# lookup. This one is a loop.
PLAIN_HASH = "-DHASH_FUNCTION=HASH_BER"


def paths():
    """The files that Git does not ignore. In a source archive, all files except built and downloaded ones."""
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                            capture_output=True, text=True, check=False)
    if listed.returncode == 0 and listed.stdout:
        yield from filter(None, listed.stdout.split("\0"))
        return
    for folder, folders, names in os.walk("."):
        folders[:] = [f for f in folders if not re.fullmatch(r"build(-.*)?|node_modules|\.git", f)]
        yield from (os.path.relpath(os.path.join(folder, name)) for name in names)


def files():
    """(path, first line) of each source file."""
    for path in paths():
        try:
            with open(path, "rb") as f:
                yield path, f.readline(100).decode(errors="replace")
        except (FileNotFoundError, IsADirectoryError):  # deleted but not yet committed, or a link to a directory
            pass


def c_files():
    return [path for path, _ in files() if re.fullmatch(r"(src|tests)/.*\.[ch]", path)]


def posix_sources():
    """The C files that only the POSIX client compiles on this machine."""
    return [path for path in c_files() if re.fullmatch(r"(src/base/os/generic/.*|src/base/os/posix/local_network|tests/macos_model/.*)\.c", path)]


def latest_release():
    with open("tests/e2e/OLD_VERSION", encoding="utf-8") as f:
        return re.findall(r"^\w+", f.read(), re.M)[-1]


def changed(candidates, configuration=None):
    """The candidates that differ from the latest release, whose files all passed. All of them if its history is missing,
    or if the checker's configuration file differs."""
    listings = [subprocess.run(["git", *command], capture_output=True, text=True, check=False)
                for command in (["diff", "-z", "--name-only", "--no-renames", latest_release(), "--"],
                                ["ls-files", "-z", "--others", "--exclude-standard"])]
    different = {path for listed in listings for path in listed.stdout.split("\0")}
    if any(listed.returncode != 0 for listed in listings) or configuration in different:
        return candidates
    return [path for path in candidates if path in different]


def changed_c_files():
    return changed(c_files(), ".clang-format")


def check_format(session, stage, sources):
    if sources:
        session.check(stage, ["clang-format-19", "--dry-run", "--Werror", *sources])


def quick(session):
    python = [path for path, first in files() if path.endswith(".py") or re.match(r"#!.*python3", first)]
    shell = [path for path, first in files() if re.match(r"#!.*\b(ba)?sh$", first.strip())]
    check_format(session, "clang-format on changed files", changed_c_files())
    session.check("shellcheck", ["shellcheck", *shell])
    if python := changed(python):  # pyflakes reads each file by itself.
        session.check("pyflakes on changed files", ["pyflakes3", *python])
    session.check("mypy on new files", ["tools/lint_new", "mypy"])
    session.check("Conventions on added lines", ["tools/lint_new", "conventions"])
    session.check("Console types and unit tests", ["console/test"])


def new_c_files(session):
    """Needs the compilation databases of the release build and of the POSIX client."""
    session.check("clang-tidy on new and changed files", ["tools/lint_new", "clang-tidy", "build", "--since", latest_release()],
                  idle=True)
    session.check("clang-tidy on the POSIX client's own files", ["tools/tidy", "build-posix", CORES, *posix_sources()], idle=True)


def thorough(session):
    check_format(session, "clang-format on all files", c_files())
    # Without these bounds, gcc 12's analyzer takes more than ten minutes for a file of 400 lines. It reports what a
    # uthash table holds as leaked; LeakSanitizer finds real leaks in every unit test.
    flags = (f"-O1 -fanalyzer -Wno-analyzer-malloc-leak {PLAIN_HASH} --param=analyzer-max-enodes-per-program-point=2"
             " --param=analyzer-bb-explosion-factor=2")
    configure = ["cmake", "-S", ".", "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug"]
    if session.prepare("Configure for gcc's analyzer",
                       [*configure, "-B", "build-lint", f"-DCMAKE_C_FLAGS={flags}", "-DRAP_WERROR=OFF", "-DRAP_TESTS=OFF"]):
        # An incremental build would not repeat the warnings of an earlier run.
        findings.check(session, "gcc's analyzer", ["cmake", "--build", "build-lint", "--clean-first", "-j", CORES])
    # clang rejects gcc's analyzer flags, so clang-tidy has a compilation database of its own.
    if session.prepare("Configure for clang-tidy", [*configure, "-B", "build-lint/tidy"]):
        sources = [path for path in c_files() if path.endswith(".c")]
        findings.check(session, "clang-tidy on all files", ["tools/tidy", "build-lint/tidy", CORES, *sources], status_with_findings=1)
    if session.prepare("Configure the POSIX client for clang-tidy", [*configure, "-B", "build-lint/posix", "-DRAP_OS=posix"]):
        session.check("clang-tidy on the POSIX client's own files", ["tools/tidy", "build-lint/posix", CORES, *posix_sources()])
