"""The packages and the archive carry the licence notice of everything that they bundle.

The tests do not share a list with packaging/components.py. They ask Ninja and esbuild what went into each program."""

import functools
import gzip
import json
import os
import re
import subprocess
from pathlib import Path

from lib import expect

SOURCE = Path(__file__).resolve().parents[2]
# The licences of the C library, the kernel's headers and the compiler's runtime require no notice in a program.
TOOLCHAIN = re.compile(r"libc6-dev|linux-libc-dev")
COMPILER_HEADER = re.compile(r"/lib/gcc/[^/]+/[^/]+/include(-fixed)?/")
SOURCE_OF_ARCHIVE = {"libngtcp2.a": "ngtcp2", "libngtcp2_crypto_gnutls.a": "ngtcp2", "libraft.a": "raft"}


def output(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **options)
    expect(done.returncode == 0, f"{command[0]}: exit {done.returncode}", done.stdout[-1000:], done.stderr[-1000:])
    return done.stdout


def packages_of(paths):
    """Returns the Debian packages that own these files. A file without a package fails the test."""
    lines = output("dpkg-query", "-S", *paths).splitlines() if paths else []
    return {line.split(":")[0] for line in lines}


@functools.cache
def libraries_of(package):
    return set(re.findall(r"/lib([^/\n]+)\.(?:so|a)$", output("dpkg-query", "-L", package), re.MULTILINE))


@functools.cache
def linked_libraries(build):
    """Returns the names of the libraries that any program links. A package with none of them is used header-only."""
    commands = output("ninja", "-C", build, "-n", "-t", "commands", "installed")
    return set(re.findall(r"/lib([^/\s]+)\.(?:so|a)\b", commands) + re.findall(r" -l(\S+)", commands))


def console_libraries(env):
    """Returns the directories of the npm packages that esbuild puts into the console."""
    console, meta = SOURCE / "console", Path(env.folder, "meta.json")
    output("esbuild", *console.glob("src/**/main.ts*"), "--bundle", "--format=esm", "--jsx=automatic",
           "--jsx-import-source=preact", f"--outdir={env.folder}/console", f"--metafile={meta}", cwd=console)
    found = (re.match(r".*node_modules/(@[^/]+/)?[^/]+", path) for path in json.loads(meta.read_text())["inputs"])
    return {console / match[0] for match in found if match}


def bundled(env, build, target):
    """Returns the Debian packages whose code is in a program, and a text from the notice of each other component."""
    commands = output("ninja", "-C", build, "-n", "-t", "commands", target).splitlines()
    objects = [match[1] for command in commands if (match := re.search(r" -o (\S+\.o) ", command))]
    headers = {os.path.normpath(path) for path in output("ninja", "-C", build, "-n", "-t", "deps", *objects).split()
               if path.startswith("/") and not Path(path).is_relative_to(SOURCE) and not Path(path).is_relative_to(build)}
    expect(headers, f"Ninja knows the headers of {target}")
    headers = {path for path in headers if not COMPILER_HEADER.search(path)}
    archives = set(re.findall(r" (/\S+\.a)\b", commands[-1]))
    from_source = {path for path in archives | headers if "/rap/libraries/" in path}
    static = packages_of(archives - from_source)
    header_only = {package for package in packages_of(headers - from_source) if not libraries_of(package) & linked_libraries(build)}
    texts = {}
    for archive in map(Path, archives & from_source):
        source = SOURCE_OF_ARCHIVE[archive.name]
        texts[source] = (archive.parents[1] / "copyright" / source).read_text().strip()
    if any(header.endswith("/sys/queue.h") for header in headers):
        texts["sys/queue.h"] = "The Regents of the University of California.  All rights reserved."
    if any("unicode_tables" in name for name in objects):
        texts["the Unicode data"] = "THE DATA FILES AND SOFTWARE ARE PROVIDED"
    if any("console_files" in name for name in objects):
        texts |= {str(library): next(library.glob("LICEN[CS]E*")).read_text().strip() for library in console_libraries(env)}
    return {package for package in static | header_only if not TOOLCHAIN.fullmatch(package)}, texts


def read_document(path):
    """Debian packages compress their longer documents."""
    packed = path.with_name(path.name + ".gz")
    expect(path.exists() or packed.exists(), f"{path} is shipped")
    return gzip.decompress(packed.read_bytes()) if packed.exists() else path.read_bytes()


def check_notices(directory, packages, texts):
    notices = (directory / "copyright").read_text()
    texts = texts | {package: Path("/usr/share/doc", package, "copyright").read_text().strip() for package in packages}
    missing = [name for name, text in texts.items() if text not in notices]
    expect(not missing, f"{directory}/copyright has the notice of each bundled component", missing)
    for licence in Path("/usr/share/common-licenses").iterdir():
        if re.search(re.escape(str(licence)) + r"(?![.-]?\w)", notices):
            expect(read_document(directory / "common-licenses" / licence.name) == licence.read_bytes(),
                   f"the text of {licence.name} is shipped")


def is_program(path):
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as f:
        return f.read(4) == b"\x7fELF"


def test_each_debian_package_has_the_notices_of_what_it_bundles(env):
    build, out = Path(env.rap).resolve().parent, Path(env.folder, "packages")
    output(SOURCE / "packaging/build", out, build, env=os.environ | {"DPKG_DEB_COMPRESSOR_TYPE": "none"})
    debs = sorted(out.glob("*.deb"))
    expect(len(debs) == 3, "there are three packages", debs)
    for deb in debs:
        name = deb.name.split("_")[0]
        root, packages, texts = out / name, set(), {}
        output("dpkg-deb", "-x", deb, root)
        for program in filter(is_program, root.rglob("*")):
            target = "client/rap" if (name, program.name) == ("rap-client", "rap") else program.name
            more_packages, more_texts = bundled(env, build, target)
            packages |= more_packages
            texts |= more_texts
        expect(packages and texts, f"{name} bundles third-party code", packages, texts)
        check_notices(root / "usr/share/doc" / name, packages, texts)
        built_using = output("dpkg-deb", "-f", deb, "Built-Using").strip().split(", ")
        sources = output("dpkg-query", "-W", "-f=${source:Package} (= ${source:Version})\n", *packages).splitlines()
        expect(set(sources) <= set(built_using), f"Built-Using of {name} lists each bundled source", sources, built_using)
        expect(texts.keys() & set(SOURCE_OF_ARCHIVE.values()) <= {entry.split()[0] for entry in built_using},
               f"Built-Using of {name} lists the libraries that are built from source", built_using)
        expect(read_document(root / "usr/share/doc" / name / "CHANGELOG.md").startswith(b"# Changelog"), "the changelog")
        expect(read_document(root / "usr/share/doc" / name / "changelog").startswith(b"rap ("), "the Debian changelog")


def test_the_archive_has_the_notices_of_what_it_bundles(env):
    build = Path(env.rap).resolve().parent
    archive = output(SOURCE / "packaging/archive", env.folder, build).strip()
    output("tar", "-C", env.folder, "-xzf", archive)
    root = Path(archive.removesuffix(".tar.gz"))
    packages, texts = bundled(env, build, "portable/rap")
    libraries = [f"*/{os.uname().machine}-linux-gnu/{library.name}" for library in (root / "lib").iterdir()]
    expect(libraries, "the archive has shared libraries")
    check_notices(root / "share/licenses", packages | packages_of(libraries), texts)


def test_the_bundle_has_the_notices_of_what_it_bundles(env):
    build = Path(env.rap).resolve().parent
    archive = output(SOURCE / "packaging/archive", env.folder, build, "node").strip()
    output("tar", "-C", env.folder, "-xzf", archive)
    root = Path(archive.removesuffix(".tar.gz"))
    packages, texts = bundled(env, build, "bundle/bin/rap")
    libraries = [f"*/{os.uname().machine}-linux-gnu/{library.name}" for library in (root / "lib/rap/lib").iterdir()]
    expect(any("libnftnl" in library for library in libraries), "the bundle has the libraries of the helper programs")
    check_notices(root / "share/doc/rap", packages | packages_of(libraries), texts)
