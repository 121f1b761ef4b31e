"""Finds the third-party components of the programs, for the licence notices and the bill of materials.

The facts come from the Debian, conda-forge and npm packages that the build used. tests/e2e/notices_tests.py fails when the
build bundles a component that is missing here."""

import base64
import json
import platform
import re
import subprocess
import textwrap
import unicodedata
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

SOURCE = Path(__file__).resolve().parent.parent
# The source packages of the statically linked libraries, by package.
STATIC_LIBRARIES: dict[str, list[str]] = {"rap": ["ngtcp2", "raft"], "rap-client": ["ngtcp2"], "rap-workspace": []}
HOST = Path("/")
CROSS = SOURCE / "packaging/cross"
CROSS_HEADER_ONLY = {"libbsd", "msgpack-c", "uthash"}
NOT_IN_CLIENTS = {"cmocka", "raft"}
MINGW_RUNTIME = [f"mingw-w64-ucrt-x86_64-{part}-git" for part in ("crt", "headers", "winpthreads")]
PACKAGES_WITH_CONSOLE = {"rap", "rap-client"}


class MissingNotice(Exception):
    """A bundled component has no notice on this machine."""


class Component(NamedTuple):
    name: str
    version: str
    usage: str  # how a program contains or needs the component
    origin: str  # empty for code that is not a package of its own
    notice: str
    supplier: str = ""
    purl: str = ""  # the package URL, by which vulnerability databases identify a package
    licence: str = ""  # an SPDX expression, if the package declares one
    sha512: str = ""
    sha256: str = ""
    installed_package: str = ""  # the package of this machine that the component comes from


DEBIAN_ORIGIN = "Debian source package"


def read(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8")
    except OSError as e:
        raise MissingNotice(f"cannot read {path}: {e.strerror}") from e


def cmake_cache(build: Path) -> dict[str, str]:
    return dict(re.findall(r"(?m)^(\w+):\w+=(.*)$", read(build / "CMakeCache.txt")))


def root_of(build: Path) -> Path:
    """Returns the root directory of the libraries that a build uses: this machine's, or one of packaging/sysroot."""
    return Path(cmake_cache(build).get("RAP_SYSROOT", HOST)).resolve()


def dpkg_query(root: Path, *arguments: str, check: bool) -> str:
    command = ["dpkg-query", f"--admindir={root / 'var/lib/dpkg'}", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=check).stdout


def debian_component(package: str, usage: str, root: Path = HOST) -> Component:
    fields = "-f=${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, architecture, source, source_version = dpkg_query(root, "-W", fields, package, check=True).split()
    distribution = "debian-" + (platform.freedesktop_os_release().get("VERSION_ID", "sid") if root == HOST else "12")
    upstream = source if source_version == version else f"{source}@{source_version}"
    purl = (f"pkg:deb/debian/{quote(name)}@{quote(version, safe=':')}"
            f"?arch={architecture}&distro={distribution}&upstream={quote(upstream, safe=':')}")
    return Component(source, source_version, usage, DEBIAN_ORIGIN, read(root / "usr/share/doc" / name / "copyright"), "Debian", purl,
                     installed_package=name if root == HOST else "")


def debian_components(paths: list[Path], usage: str, root: Path = HOST) -> list[Component]:
    """Returns the Debian package that owns each file."""
    if not paths:
        return []
    # dpkg lists a file under /lib or under /usr/lib, whichever its package uses. One query serves all files, because
    # each query reads the whole package database. It exits with 1 for the spellings that no package uses.
    real = [str(HOST / path.resolve().relative_to(root)) for path in paths]
    lines = dpkg_query(root, "-S", *real, *(name.removeprefix("/usr") for name in real), check=False).splitlines()
    owners = {name.removeprefix("/usr"): package for package, _, name in (line.rpartition(": ") for line in lines)}
    components = []
    for name in real:
        package = owners.get(name.removeprefix("/usr"))
        if package is None:
            raise MissingNotice(f"{name} does not belong to a Debian package, so its licence is unknown")
        components.append(debian_component(package, usage, root))
    return components


def extract(path: Path, pattern: str) -> str:
    found = re.search(pattern, read(path), re.MULTILINE | re.DOTALL)
    if found is None:
        raise MissingNotice(f"{path} does not contain the expected notice")
    return found[1]


def queue_macros(root: Path) -> Component:
    """<sys/queue.h> comes with the C library, but consists of macros under a licence of its own."""
    for header in sorted(root.glob("usr/include/*/sys/queue.h")):
        comment = extract(header, r"\A/\*\n(.*?Copyright.*?)^ \*/")
        return Component("BSD sys/queue.h", "", "header-only", "", re.sub(r"(?m)^ \* ?", "", comment), "Debian")
    raise MissingNotice("there is no sys/queue.h below /usr/include")


def unicode_data() -> Component:
    """Python's package lacks the licence of its Unicode data. perl-base has it, and is on every Debian system."""
    text = extract(Path("/usr/share/doc/perl-base/copyright"), r"^License: Unicode\n((?: [^\n]*\n){10,})")
    notice = ("The programs contain modified Unicode data files: tables for text normalization that are derived\n"
              "from them. The data files are copyright Unicode, Inc.\n\n" + re.sub(r"(?m)^\.$", "", textwrap.dedent(text)))
    return Component("Unicode Character Database", unicodedata.unidata_version, "compiled in", "", notice, "Unicode, Inc.")


def console_libraries() -> list[Component]:
    components = []
    for folder, entry in json.loads(read(SOURCE / "console/package-lock.json"))["packages"].items():
        if folder == "" or entry.get("dev"):
            continue
        files = sorted(path for path in (SOURCE / "console" / folder).glob("*")
                       if re.match(r"licen[sc]e|copying|notice", path.name, re.IGNORECASE))
        if not files:
            raise MissingNotice(f"console/{folder} has no licence file; `./dev deps` installs the console's libraries")
        name, version = folder.rpartition("node_modules/")[2], entry["version"]
        algorithm, _, digest = entry.get("integrity", "").partition("-")
        components.append(Component(name, version, "in the web console", "npm package", "\n".join(map(read, files)),
                                    purl=f"pkg:npm/{quote(name)}@{quote(version)}", licence=entry.get("license", ""),
                                    sha512=base64.b64decode(digest).hex() if algorithm == "sha512" else ""))
    return components


def read_pins(folder: Path = CROSS) -> dict[str, str]:
    """Returns the SHA-256 of each file in the folder's sources.txt, by its path on a Debian mirror."""
    return {path: sha256 for sha256, path in re.findall(r"(?m)^(\w+) (\S+)$", read(folder / "sources.txt"))}


def cross_pins() -> dict[str, str]:
    """Returns the pins of the Windows and macOS clients' libraries."""
    return {path: sha256 for path, sha256 in read_pins().items() if Path(path).parent.name not in NOT_IN_CLIENTS}


def built_libraries(folder: Path, sources: dict[str, str]) -> list[Component]:
    """`folder` is the result of packaging/cross/libraries or of packaging/libraries/build."""
    pins, components = {Path(path).name: sha256 for path, sha256 in sources.items()}, []
    for name, version in re.findall(r"(?m)^(\S+)_(\S+)\.debian\.tar\.\w+$", "\n".join(pins)):
        usage = "header-only" if name in CROSS_HEADER_ONLY else "linked statically"
        distribution = "debian-sid" if name == "ngtcp2" else "debian-13"  # as in packaging/cross/sources
        [upstream] = (sha256 for file, sha256 in pins.items() if file.startswith(f"{name}_") and ".orig.tar." in file)
        components.append(Component(name, version, usage, DEBIAN_ORIGIN, read(folder / "copyright" / name), "Debian",
                                    f"pkg:deb/debian/{quote(name)}@{quote(version)}?arch=source&distro={distribution}", sha256=upstream))
        components += [Component(part.suffix[1:], "", f"part of {name}", "", read(part))
                       for part in sorted(folder.glob(f"copyright/{name}.*"))]
    return components


def conda_component(compiler: Path, name: str, usage: str, notice: str = "") -> Component:
    """Returns a package that was installed with a compiler of packaging/cross/compiler."""
    for record in compiler.parents[1].glob(f"conda-meta/{name}-[0-9]*.json"):
        package = json.loads(read(record))
        purl = f"pkg:conda/{name}@{package['version']}?build={package['build']}&channel=conda-forge&subdir={package['subdir']}"
        return Component(name, package["version"], usage, "conda-forge package", notice, "conda-forge", purl, package["license"],
                         sha256=package["sha256"])
    raise MissingNotice(f"{compiler} does not come with the package {name}")


def cross_runtime(target: str, compiler: Path) -> list[Component]:
    """Returns the compiler's and the C library's code in a Windows or macOS program."""
    if target.startswith("macos-"):
        version = extract(CROSS / "zig", r"\bVERSION=(\S+)")
        return [Component("Zig compiler-rt", version, "linked statically", "", read(CROSS / "zig.copyright"), "Zig contributors")]
    gcc = (f"The GCC runtime library is under the GNU General Public License, /usr/share/common-licenses/GPL-3, with this exception.\n\n"
           f"{read(compiler.parents[1] / 'share/licenses/gcc/RUNTIME.LIBRARY.EXCEPTION')}")
    # conda-forge's packages lack the notices of the code that MinGW-w64 takes from other projects, such as gdtoa.
    first, *others = MINGW_RUNTIME
    return [conda_component(compiler, "libgcc-devel_win-64", "linked statically", gcc),
            conda_component(compiler, first, "linked statically", read(Path("/usr/share/doc/mingw-w64-common/copyright"))),
            *(conda_component(compiler, name, "linked statically", f"The notice of {first} covers this package.") for name in others)]


def compiled_into(package: str, build: Path) -> list[Component]:
    """Returns the components whose code is in the programs of a package."""
    cache, root = cmake_cache(build), root_of(build)
    if "RAP_TARGET" in cache:
        runtime = cross_runtime(cache["RAP_TARGET"], Path(cache["RAP_COMPILER"]))
        return [*built_libraries(Path(cache["RAP_LIBRARIES"]), cross_pins()), *runtime, unicode_data()]
    folder = Path(cache["RAP_LIBRARIES"])
    components = [c for c in built_libraries(folder, read_pins(folder)) if c.name in STATIC_LIBRARIES[package]]
    header_only = [Path(cache["MSGPACK_INCLUDE_DIR"], "msgpack/pack.h"), root / "usr/include/uthash.h"]
    components += [*debian_components(header_only, "header-only", root), queue_macros(root), unicode_data()]
    if package in PACKAGES_WITH_CONSOLE:
        components += console_libraries()
    return components
