#!/usr/bin/env python3
"""Packs the Windows and macOS clients that packaging/cross/build has built, and prints the paths of the results.

    packaging/cross_archives.py DIRECTORY TARGET...

A target is windows-amd64, macos-arm64 or macos-amd64. Both macOS targets together also give the Homebrew formula, rap.rb."""

import datetime
import gzip
import hashlib
import io
import re
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

sys.dont_write_bytecode = True

from components import CROSS, SOURCE, cross_pins, read, read_pins  # noqa: E402

MACOS_TARGETS = ["macos-arm64", "macos-amd64"]
TARGETS = ["windows-amd64", *MACOS_TARGETS]
STATUS = {"windows": "The program needs Windows 10 version 1903 or later. It was tested under Wine, not on Windows. It is not signed,\n"
                     "so SmartScreen may show a warning.",
          "macos": "The program needs macOS 12 or later. It has not been run on a Mac, and it is not notarized. If Gatekeeper blocks it,\n"
                   "run `xattr -d com.apple.quarantine rap` in this folder."}
Files = dict[str, bytes]


def output(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def version() -> str:
    return output(SOURCE / "packaging/version")


def commit() -> tuple[str, datetime.datetime]:
    """The files of an archive get the commit's time, so that the archive is reproducible."""
    found = subprocess.run([SOURCE / "tools/source_commit"], capture_output=True, text=True, check=False).stdout.split()
    name, time = found or ("unknown", "19800101000000")
    return name, datetime.datetime.strptime(time, "%Y%m%d%H%M%S").replace(tzinfo=datetime.UTC)


def fill(template: str, values: dict[str, str]) -> bytes:
    return re.sub(r"@([\w-]+)@", lambda name: values[name[1]], read(CROSS / f"{template}.in")).encode()


def mode_of(name: str) -> int:
    return 0o755 if name.removesuffix(".exe") in ("rap", "raptest") else 0o644


def as_zip(top: str, files: Files) -> bytes:
    result, time = io.BytesIO(), commit()[1].timetuple()[:6]
    with zipfile.ZipFile(result, "w") as archive:
        for name, content in sorted(files.items()):
            entry = zipfile.ZipInfo(f"{top}/{name}", time)
            entry.external_attr = (0o100000 | mode_of(name)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return result.getvalue()


def as_tar(top: str, files: Files) -> bytes:
    result, time = io.BytesIO(), int(commit()[1].timestamp())
    with tarfile.open(fileobj=result, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(f"{top}/{name}")
            entry.size, entry.mode, entry.mtime = len(content), mode_of(name), time
            archive.addfile(entry, io.BytesIO(content))
    return result.getvalue()


def notices(build: Path) -> Files:
    with tempfile.TemporaryDirectory() as folder:
        output(SOURCE / "packaging/notices", "rap-client", build, folder)
        return {f"licenses/{path.relative_to(folder)}": path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def licences(target: str) -> Files:
    pins = [f"{sha256} {path}" for path, sha256 in cross_pins().items()]
    values = {"VERSION": version(), "COMMIT": commit()[0], "TARGET": target, "SYSTEM": target.split("-")[0], "PINS": "\n".join(pins)}
    return notices(SOURCE / f"build-{target}") | {"licenses/SOURCES.txt": fill("SOURCES.txt", values)}


def pack(directory: Path, top: str, system: str, files: Files) -> Path:
    path = directory / (f"{top}.zip" if system == "windows" else f"{top}.tar.gz")
    path.write_bytes(as_zip(top, files) if system == "windows" else gzip.compress(as_tar(top, files), 6, mtime=0))
    return path


def write_archive(directory: Path, target: str) -> Path:
    system, build = target.split("-")[0], SOURCE / f"build-{target}"
    program = "rap.exe" if system == "windows" else "rap"
    values = {"VERSION": version(), "TARGET": target, "PROGRAM": program, "STATUS": STATUS[system]}
    files = licences(target) | {program: (build / program).read_bytes(), "CHANGELOG.md": (SOURCE / "CHANGELOG.md").read_bytes(),
                                "README.txt": fill("README.txt", values)}
    return pack(directory, f"rap-{values['VERSION']}-{target}", system, files)


def write_formula(directory: Path) -> Path:
    """Needs the archives of both macOS targets in the directory."""
    values = {"VERSION": version()}
    for target in MACOS_TARGETS:
        values[f"SHA256_{target}"] = hashlib.sha256((directory / f"rap-{values['VERSION']}-{target}.tar.gz").read_bytes()).hexdigest()
    path = directory / "rap.rb"
    path.write_bytes(fill("rap.rb", values))
    return path


def write_library_sources(directory: Path) -> Path:
    """The LGPL requires that a release offers this source. Debian's mirrors do not keep replaced versions."""
    folder, top = Path(output(CROSS / "sources")), f"rap-{version()}-library-sources"
    path = directory / f"{top}.tar"
    path.write_bytes(as_tar(top, {Path(pin).name: (folder / Path(pin).name).read_bytes() for pin in read_pins()}))
    return path


def main(directory: Path, targets: list[str]) -> int:
    directory.mkdir(parents=True, exist_ok=True)
    try:
        for target in targets:
            for earlier in directory.glob(f"rap-*-{target}.*"):
                earlier.unlink()
            print(write_archive(directory, target))
        if set(MACOS_TARGETS) <= set(targets):
            print(write_formula(directory))
    except (OSError, subprocess.CalledProcessError) as e:
        print(f"packaging/cross_archives.py: {e}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]) if sys.argv[2:] and set(sys.argv[2:]) <= set(TARGETS) else __doc__)
