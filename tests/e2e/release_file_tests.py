"""`rap release sign` and `rap release add` turn packages and bundles into the files of a release."""

import io
import os
import subprocess
import tarfile
from pathlib import Path

from lib import CONFLICT, FAILED, USAGE, expect
from releasing import Signers

NUMBER = 29990101000000  # later than the program under test, whose number is the time of its commit


def program(system, number=NUMBER):
    """Signing reads only the build line of a program."""
    return f"\x7fELF rap-build: number={number} version=9.9.9 system={system} forms=1,1,1,1\n".encode()


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    path.chmod(0o755)
    return path


def deb(path, package, version, files, compression="xz"):
    root = Path(f"{path}.root")
    for name, content in files.items():
        write(root / name, content)
    write(root / "DEBIAN/control",
          f"Package: {package}\nVersion: {version}\nArchitecture: amd64\nMaintainer: none\nDescription: none\n".encode())
    subprocess.run(["dpkg-deb", "--nocheck", f"-Z{compression}", "--build", root, path], check=True, capture_output=True)
    return path


def native(path, release, helper=b"helper", **options):
    files = {"usr/bin/rap": program(f"debian{release}-amd64"), "usr/lib/rap/rap-net": helper, "usr/share/doc/rap/x": b"x"}
    return deb(path, "rap", f"9.9.9+deb{release}", files, **options)


def bundle(path, content):
    with tarfile.open(path, "w:gz") as archive:
        archive.add(write(Path(f"{path}.program"), content), "top/bin/rap")
    return path


class Releases:
    def __init__(self, env):
        cluster = env.cluster(authorities=1, nodes=0)
        self.a1, self.folder = cluster.a1, Path(env.folder)
        self.key, = Signers(env, cluster, count=1, need=1).keys

    def sign(self, name, *files):
        return self.a1.cli("release", "sign", self.folder / name, *files, "--key", self.key, "--version", name)

    def stored(self, name):
        """The files of a release by system, as the authority stores them."""
        files = self.a1.ok("release", "inspect", self.folder / name)["files"]
        return {f["system"]: Path(self.a1.dir, "update/files", f["sha256"]).read_bytes() for f in files}


def test_release_files_come_from_every_kind_of_package(env):
    r = Releases(env)
    workspace = deb(r.folder / "workspace.deb", "rap-workspace", "9.9.9+deb13", {"usr/lib/rap/vnc-worker": b"w" * 513})
    natives = [workspace, native(r.folder / "12.deb", 12), native(r.folder / "13.deb", 13)]
    portable = {"linux-arm64": bundle(r.folder / "a.tar.gz", program("linux-arm64")),
                "linux-arm64.deb": deb(r.folder / "a.deb", "rap", "9.9.9", {"usr/bin/rap": program("linux-arm64")}),
                "linux-arm64.rpm": write(r.folder / "a.rpm", b"\xed\xab\xee\xdb" + program("linux-arm64"))}
    expect(r.sign("all", *natives, *portable.values()).rc == 0, "the release is signed")
    r.a1.ok("release", "add", r.folder / "all", *portable.values(), *reversed(natives))
    stored = r.stored("all")
    expect(len(stored) == 5, "each system has one file", list(stored))
    for system, path in portable.items():
        expect(stored[system] == path.read_bytes(), "a portable file is unchanged", system)
    for system, workers in (("debian12-amd64", {}), ("debian13-amd64", {"rap/lib/rap/vnc-worker": b"w" * 513})):
        expect(stored[system].startswith(program(system)), "a native file begins with the program")
        with tarfile.open(fileobj=io.BytesIO(stored[system][len(program(system)):])) as archive:
            found = {entry.name: archive.extractfile(entry).read() for entry in archive if entry.mode == 0o755}
        expect(found == {"rap/lib/rap/rap-net": b"helper", **workers}, "the other programs follow it", system, found)

    again = r.sign("all", native(r.folder / "again.deb", 12, compression="none"))
    expect(again.rc == 0 and "linux-arm64.rpm" in again.err and "debian12" not in again.err,
           "another build of the same programs matches, and the signer learns what was not compared", again)
    for files in ([native(r.folder / "changed.deb", 12, b"changed")], [natives[2]]):
        expect(r.sign("all", *files).rc == CONFLICT, "a changed helper and missing workers are noticed", files)

    # Earlier versions of the command describe a package by its program alone.
    bare = write(r.folder / "rap", program("debian12-amd64", NUMBER + 1))
    expect(r.sign("bare", bare).rc == 0, "a bare program is signed")
    package = deb(r.folder / "b.deb", "rap", "10", {"usr/bin/rap": bare.read_bytes(), "usr/lib/rap/rap-net": b"helper"})
    r.a1.ok("release", "add", r.folder / "bare", package)
    expect(r.stored("bare")["debian12-amd64"] == bare.read_bytes(), "the package supplies that program")

    whole = portable["linux-arm64"].read_bytes()
    nine = [write(r.folder / f"p{i}", program(f"system{i}-amd64")) for i in range(9)]
    for files, cause in (([workspace, natives[1]], "belongs to none"),
                         ([write(r.folder / "loose", program("linux-amd64"))], "needs the libraries"),
                         ([write(r.folder / "cut.tar.gz", whole[:-20])], "cut.tar.gz"),
                         ([write(r.folder / "cut.deb", natives[1].read_bytes()[:-200])], "damaged"),
                         ([write(r.folder / "empty", b"")], "no releasable"),
                         ([natives[1], bare], "same commit"),
                         (nine, "at most 8 files")):
        refused = r.sign("refused", *files)
        expect(refused.rc in (FAILED, USAGE) and cause in refused.out + refused.err, "the message names the cause", cause, refused)
        expect(not os.path.exists(r.folder / "refused"), "nothing is written")
