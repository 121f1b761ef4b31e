#!/usr/bin/env python3
"""Packs the client's tests, and prints the paths of the results. The target `raptest` of build-TARGET must be built.

    packaging/raptest_archives.py DIRECTORY TARGET...

A target is windows-amd64, macos-arm64, macos-amd64 or posix. The POSIX archive needs this machine's libraries."""

import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import cross_archives  # noqa: E402
from components import SOURCE, cmake_cache  # noqa: E402

TARGETS = [*cross_archives.TARGETS, "posix"]
COMMANDS = {"windows": r".\raptest.exe", "macos": "xattr -c rap raptest && ./raptest", "posix": "./raptest"}


def write_archive(directory: Path, target: str) -> Path:
    system, build, version = target.split("-")[0], SOURCE / f"build-{target}", cross_archives.version()
    programs = ["rap.exe", "raptest.exe"] if system == "windows" else ["rap", "raptest"]
    files = {name: (build / name).read_bytes() for name in programs}
    files["README.txt"] = cross_archives.fill("raptest.txt", {"VERSION": version, "TARGET": target, "COMMAND": COMMANDS[system]})
    if system != "posix":
        files |= cross_archives.licences(target)
        files["licenses/cmocka"] = Path(cmake_cache(build)["RAP_LIBRARIES"], "copyright/cmocka").read_bytes()
    # The name must not match the patterns for the clients, such as rap-*-macos-*.tar.gz.
    return cross_archives.pack(directory, f"raptest-{version}-{target}", system, files)


def main(directory: Path, targets: list[str]) -> int:
    try:
        directory.mkdir(parents=True, exist_ok=True)
        for target in targets:
            for earlier in directory.glob(f"raptest-*-{target}.*"):
                earlier.unlink()
            print(write_archive(directory, target))
    except (OSError, subprocess.CalledProcessError) as e:
        print(f"packaging/raptest_archives.py: {e}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]) if sys.argv[2:] and set(sys.argv[2:]) <= set(TARGETS) else __doc__)
