"""The programs and archives of the Windows and macOS clients, and the symbols of the POSIX build.

The tests read the files with LLVM's and GNU's tools, and share no list with packaging/."""

import hashlib
import os
import re
import struct
import tarfile
import zipfile
from pathlib import Path

from client_systems import mingw_tool
from lib import expect
from notices_tests import SOURCE, output

WINDOWS_DLLS = {"advapi32", "bcrypt", "crypt32", "dbghelp", "iphlpapi", "kernel32", "ncrypt", "ntdll", "ole32", "psapi",
                "secur32", "shell32", "user32", "userenv", "winhttp", "winmm", "ws2_32"}
UCRT = re.compile(r"api-ms-win-crt-[a-z]+-l1-1-0")  # the C runtime, which is a part of Windows 10
# Each linked library and included header, with texts from the notices that it requires.
NOTICES = {
    "libcrypto.a": ["The OpenSSL Project Authors"], "libcurl.a": ["Daniel Stenberg"], "libjansson.a": ["Petri Lehtinen"],
    "libgnutls.a": ["Nikos Mavrogiannopoulos", "This file is part of LIBTASN1", "Bruno Haible", "CRYPTOGAMS"],
    "libnettle.a": ["Niels Möller"], "libhogweed.a": ["This file is part of the GNU MP Library"],
    "libngtcp2.a": ["ngtcp2 contributors"], "libngtcp2_crypto_gnutls.a": ["ngtcp2 contributors"], "libsqlite3.a": ["D. Richard Hipp"],
    "libuv.a": ["Joyent"], "libyaml.a": ["Kirill Simonov"], "libz.a": ["Jean-loup Gailly"],
    "msgpack": ["FURUHASHI Sadayuki"], "sys": ["include/bsd/sys/queue.h"], "uthash.h": ["Troy D. Hanson"], "utlist.h": ["Troy D. Hanson"],
    "unicode_tables": ["THE DATA FILES AND SOFTWARE ARE PROVIDED"],
    "windows": ["mingw-w64-libraries/winpthreads", "mingw-w64-crt", "GCC RUNTIME LIBRARY EXCEPTION"], "macos": ["Zig contributors"]}
HEADERS_OF_LINKED_LIBRARIES = re.compile(r"curl|gnutls|jansson.*|nettle|ngtcp2|openssl|sqlite3\.h|uv|uv\.h|yaml\.h|zconf\.h|zlib\.h")
# glibc has these functions, and macOS 12 does not.
LINUX_CALLS = re.compile(
    r"(epoll|eventfd|timerfd|inotify|fanotify|pidfd)_\w+|eventfd|signalfd|memfd_create|prctl"
    r"|accept4|pipe2|dup3|ppoll|(recv|send)mmsg|splice|tee|vmsplice|sendfile(64)?|copy_file_range|(posix_)?fallocate(64)?|posix_fadvise(64)?"
    r"|renameat2|statx|close_range|closefrom|unshare|setns|clone|gettid|getrandom|getauxval|sysinfo|prlimit(64)?|syncfs|mremap|execvpe"
    r"|secure_getenv|clearenv|explicit_bzero|memrchr|mempcpy|rawmemchr|strchrnul|strverscmp|versionsort(64)?|reallocarray"
    r"|clock_nanosleep|timer_create|sigtimedwait|sigwaitinfo|sem_timedwait|pthread_(condattr_setclock|barrier_\w+|\w+join_np)"
    r"|sched_[gs]etaffinity|[gs]etres[ug]id|get_nprocs|malloc_(trim|usable_size)|program_invocation\w+")


def test_the_posix_client_calls_no_function_that_only_linux_has(env):
    """This test also runs on a machine that cannot link the macOS client. On macOS, darwin.c replaces linux.c."""
    build = Path(env.client_program("build-posix/rap")).parent
    objects = [word for word in output("ninja", "-C", build, "-t", "commands", "rap").splitlines()[-1].split() if word.endswith(".o")]
    symbols = re.findall(r"(?m)^(\S+): +U (\w+)$", output("nm", "-A", "--undefined-only", *objects, cwd=build))
    expect(any(name == "connect" for _, name in symbols), "nm lists the calls of the C library")
    found = [(file, name) for file, name in symbols if LINUX_CALLS.fullmatch(name) and not file.endswith("/os/linux.c.o")]
    expect(not found, "no call is specific to Linux", found)


def parts_of(build):
    """Returns the libraries and headers that went into a program."""
    link = output("ninja", "-C", build, "-t", "commands", "rap").splitlines()[-1]
    libraries, objects = re.findall(r"/(lib\w+\.a)\b", link), re.findall(r"\S+\.c\.o(?:bj)?\b", link)
    headers = set(re.findall(r"/all-\w+/include/([^/\s]+)", output("ninja", "-C", build, "-t", "deps", *objects)))
    expect(libraries and headers, "Ninja knows the libraries and headers")
    return [*libraries, *(header for header in headers if not HEADERS_OF_LINKED_LIBRARIES.fullmatch(header))]


def check_licences(top, target):
    notices = (top / "licenses/copyright").read_text()
    for part in [*parts_of(SOURCE / f"build-{target}"), "unicode_tables", target.split("-")[0]]:
        expect(part in NOTICES, f"this test knows the notice of {part}")
        missing = [text for text in NOTICES[part] if text not in notices]
        expect(not missing, f"the archive has the notice of {part}", missing)
    for name in ("Apache-2.0", "LGPL-2.1", "LGPL-3", "GPL-3"):
        copy = top / "licenses/common-licenses" / name
        expect(copy.exists() and copy.read_bytes() == Path("/usr/share/common-licenses", name).read_bytes(), f"the archive has {name}")
    pins = [line for line in (SOURCE / "packaging/cross/sources.txt").read_text().splitlines() if not re.search("^#|/(cmocka|raft)/", line)]
    expect(set(pins) <= set((top / "licenses/SOURCES.txt").read_text().splitlines()), "the archive lists the exact sources")
    expect("cmocka" not in notices, "the notices omit the test library")


def pack(env, *targets):
    """Packs the archives twice, the second time with another umask and time zone. Returns the paths of the first run."""
    runs = [output(SOURCE / "packaging/cross_archives.py", f"{env.folder}/{mask}", *targets, umask=mask, env=os.environ | {"TZ": zone})
            for mask, zone in ((0o022, "UTC"), (0o077, "XYZ-13:45"))]
    first, second = ([Path(line) for line in run.splitlines()] for run in runs)
    expect([path.read_bytes() for path in first] == [path.read_bytes() for path in second], "the archives are reproducible")
    return first


def unpack(env, archive, target, name):
    """Returns the program."""
    folder = Path(env.folder, target)
    with zipfile.ZipFile(archive) if archive.suffix == ".zip" else tarfile.open(archive) as opened:
        opened.extractall(folder)
    tops = list(folder.iterdir())
    expect([top.name for top in tops] == [re.sub(r"\.zip$|\.tar\.gz$", "", archive.name)], "the archive has one top folder", tops)
    check_licences(tops[0], target)
    content = (tops[0] / name).read_bytes()
    expect(re.search(rb"rap-build: number=\d+ version=\S+ system=" + target.encode() + b" ", content), "the build line has the system")
    expect(b"rap-kind: client\n" in content, "the program is marked as a client")
    expect(os.fsencode(SOURCE / "src") not in content, "the program does not contain the path of the checkout")
    expect(b"/rap/cross/" not in content, "the program does not contain the path of the cache")
    return tops[0] / name


def test_the_archive_has_a_hardened_program_and_its_licences_on_windows(env):
    env.client_program("build-windows-amd64/rap.exe")
    [archive] = pack(env, "windows-amd64")
    program = unpack(env, archive, "windows-amd64", "rap.exe")
    headers, content = output(mingw_tool("objdump"), "-p", program), program.read_bytes()
    imported = {name.lower() for name in re.findall(r"DLL Name: (\S+)\.dll", headers, re.IGNORECASE) if not UCRT.fullmatch(name)}
    expect("kernel32" in imported and imported <= WINDOWS_DLLS, "rap.exe imports only DLLs of Windows", imported - WINDOWS_DLLS)
    for flag in ("DYNAMIC_BASE", "HIGH_ENTROPY_VA", "NX_COMPAT", "PE File Base Relocations"):
        expect(flag in headers, f"rap.exe has {flag}")
    expect(re.search(r"SizeOfStackReserve\s+0*800000\n", headers), "the stack has 8 MiB")
    expect(struct.unpack_from("<I", content, struct.unpack_from("<I", content, 0x3c)[0] + 8) == (0,), "rap.exe has no timestamp")
    expect((SOURCE / "src/base/os/windows/rap.manifest").read_bytes() in content, "rap.exe has the manifest")
    expect("ProductVersion".encode("utf-16-le") in content, "rap.exe has a version resource")


def check_signature(program, headers):
    """macOS on arm64 kills a program unless each page has the SHA-256 in the signature's code directory."""
    command = re.search(r"LC_CODE_SIGNATURE\n.*\n +dataoff (\d+)", headers)
    expect(command, "the program has a signature")
    content, start = program.read_bytes(), int(command[1])
    directory = content.index(b"\xfa\xde\x0c\x02", start)
    hashes, _, _, pages, signed, size, _, _, page_bits = struct.unpack_from(">5I4B", content, directory + 16)
    page = 1 << page_bits
    actual = b"".join(hashlib.sha256(content[at:min(at + page, start)]).digest() for at in range(0, start, page))
    expect(signed == start and actual == content[directory + hashes:][:pages * size], "the signature covers the whole program")


def test_the_archives_have_the_programs_their_licences_and_a_formula_on_macos(env):
    targets = {"macos-arm64": "ARM64", "macos-amd64": "X86_64"}
    for target in targets:
        env.client_program(f"build-{target}/rap")
    *archives, formula = pack(env, *targets)
    downloads = re.findall(r'url ".*/(.*)"\n +sha256 "(.*)"', formula.read_text())
    expect(downloads == [(path.name, hashlib.sha256(path.read_bytes()).hexdigest()) for path in archives], "the formula's checksums")
    for archive, (target, processor) in zip(archives, targets.items(), strict=True):
        program = unpack(env, archive, target, "rap")
        expect(os.access(program, os.X_OK), "the program is executable")
        headers = output("llvm-objdump-19", "--macho", "--private-headers", program)
        expect(re.search(rf"MH_MAGIC_64 +{processor} .* EXECUTE .* NOUNDEFS .* PIE\b", headers), "a position-independent program")
        imported = re.findall(r"(?m)^ +name (\S+) \(offset", headers)
        expect(imported == ["/usr/lib/dyld", "/usr/lib/libSystem.B.dylib"], "the program imports only libSystem", imported)
        if processor == "ARM64":
            check_signature(program, headers)
