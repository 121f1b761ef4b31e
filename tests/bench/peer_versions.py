"""Prints the version of each program that a benchmark compares RAP with.

A version comes from the Debian package of the file. A program's own answer can be stale: `wireguard-go --version`
prints a constant from the source code, which is not updated for every snapshot."""

import functools
import glob
import os
import re
import shutil
import subprocess
import sys

UNPACKED = os.path.realpath(os.path.join(os.path.dirname(__file__), "../../build-peers"))  # by `./dev bench`
PUBLISHED = {"nebula": "1.11.0", "wireguard-go": "0.0.20260522"}  # the peers in docs/reference/performance.md


def prefer_unpacked():
    """Puts the unpacked peers first in the PATH of this process and of its children."""
    os.environ["PATH"] = os.pathsep.join([*sorted(glob.glob(f"{glob.escape(UNPACKED)}/*/usr/bin")), os.environ["PATH"]])


def dpkg_query(*arguments):
    if shutil.which("dpkg-query") is None:
        return ""
    return subprocess.run(["dpkg-query", *arguments], capture_output=True, text=True, check=False).stdout


def package_of(path):
    """Returns the name and the version of the package that contains the file, or None."""
    if path.startswith(UNPACKED + os.sep):
        name = os.path.relpath(path, UNPACKED).split(os.sep)[0]
        with open(os.path.join(UNPACKED, name, "DEBIAN/control"), encoding="utf-8") as f:
            return name, re.search(r"^Version: (\S+)", f.read(), re.MULTILINE)[1]
    # dpkg lists some files under /bin or /lib, which are links into /usr.
    owner = re.search(r"^(\S+): /", dpkg_query("--search", path, path.removeprefix("/usr")), re.MULTILINE)
    return owner and (owner[1].partition(":")[0], dpkg_query("--show", "--showformat=${Version}", owner[1]))


def is_older(version, other):
    return subprocess.run(["dpkg", "--compare-versions", version, "lt", other], check=False).returncode == 0


@functools.cache
def report_file(path):
    """Prints the version of a file once."""
    package = package_of(path)
    if package is None:
        print(f"peer: {path}, whose version is unknown, because no Debian package contains it", flush=True)
        return
    name, version = package
    print(f"peer: {name} {version} ({path})", flush=True)
    if name in PUBLISHED and is_older(version, PUBLISHED[name]):
        print(f"WARNING: this {name} is older than {PUBLISHED[name]}, so the results are not comparable with the published "
              "figures. `./dev bench` downloads the newest version.", flush=True)


def report_programs(*programs):
    for program in programs:
        report_file(os.path.realpath(shutil.which(program) or program))


def report_process(pid):
    report_file(os.readlink(f"/proc/{pid}/exe"))


@functools.cache
def report_kernel(part):
    print(f"peer: {part} of Linux {os.uname().release}", flush=True)


if __name__ == "__main__":
    report_programs(*sys.argv[1:])
