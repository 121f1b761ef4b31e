"""raptest, the program with which users test the client on their own computers, and its archives."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from client_systems import WindowsUser
from lib import CHECKOUT, Result, clean_env, expect, wait_until
from services import spawn

NOBODY = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
MACOS_DESCRIPTORS = 256
FAULTS = {
    "failure": r"/test_with_the_fault: the test failed\n.*is_planted.*\n.*planted_test.c:\d+",
    "fixture": r"/test_with_the_fault: the test failed",
    "crash": r"/test_with_the_fault: crashed after 1 of 2 tests",
    "late crash": r": crashed after 2 of 2 tests",
    "exit": r"/test_with_the_fault: ended after 1 of 2 tests",
    "no tests": r": ended after 0 of 0 tests",
    "hang": r"\S*: timed out"}


class PosixTester:
    """An unprivileged user with the limits of a Mac, and with the methods of WindowsUser that these tests need."""

    def __init__(self, home):
        self.home = home
        self.environ = clean_env() | {"HOME": home, "XDG_CONFIG_HOME": home, "XDG_DATA_HOME": home, "TMPDIR": f"{home}/Temp"}
        os.mkdir(f"{home}/Temp")
        for folder in (home, f"{home}/Temp") if NOBODY else ():
            os.chown(folder, NOBODY["user"], NOBODY["group"])

    def run(self, *command, timeout):
        done = subprocess.run(["prlimit", f"--nofile={MACOS_DESCRIPTORS}", *command], env=self.environ, cwd=self.home, **NOBODY,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout, check=False)
        return Result(done.returncode, None, done.stdout, done.stderr)


def short_home():
    """raptest does not use a long TMPDIR."""
    return tempfile.TemporaryDirectory(prefix="a ü", dir="/tmp")


def run(user, *command):
    before = set(Path(user.home).rglob("*"))
    result = user.run(*command, timeout=900)
    left = set(Path(user.home).rglob("*")) ^ before
    expect(not left, "the user's profile and temporary folder are unchanged", left)
    return result


def expect_success(env, result):
    expect(result.rc == 0 and re.fullmatch(r"RAP .*\nSystem: .*\n(SKIP .*\n)*[1-9]\d* passed, 0 failed, \d+ skipped\n", result.out),
           "raptest prints only the system and the totals", result)
    for name, reason in re.findall(r"(?m)^SKIP (\S+): (.*)", result.out):
        env.skip_part(name, reason)


def check_faults(user, built):
    program = shutil.copy(built, user.home)
    user.environ |= {"RAP_HOME": user.home, "CMOCKA_MESSAGE_OUTPUT": "XML", "PLANTED_FAULT": "skip"}
    result = run(user, program, "planted")
    expect(result.rc == 0 and "\nSKIP planted/test_with_the_fault: " in result.out and
           result.out.endswith("\n1 passed, 0 failed, 1 skipped\n"), "a skipped test is listed", result)
    for fault, report in FAULTS.items():
        user.environ["PLANTED_FAULT"] = fault
        result = run(user, program, "planted", *(["--timeout", "1"] if fault == "hang" else []))
        expect(result.rc == 1 and re.search(f"\nFAIL planted{report}", result.out) and result.out.endswith(" 1 failed, 0 skipped\n"),
               f"raptest reports the fault: {fault}", result)
    user.environ["PLANTED_FAULT"] = "none"
    result = run(user, program, "program", "planted")
    expect(result.rc == 1 and "cannot run" in result.out and result.out.endswith("\n2 passed, 2 failed, 0 skipped\n"),
           "a missing client fails its suite, and the next suite runs", result)
    for words in (["absent"], ["--timeout"], ["--timeout", "0"], ["--timeout", "1x"]):
        result = run(user, program, "planted", *words)
        expect(result.rc == 2 and words[0] in result.err.splitlines()[0] and not result.out, "a bad argument is named", result)


def unpack(env, target, folder):
    """Returns the archive's top folder."""
    archive = subprocess.check_output([f"{CHECKOUT}/packaging/raptest_archives.py", env.folder, target], text=True).strip()
    shutil.unpack_archive(archive, folder)
    [top] = Path(folder).glob(f"raptest-*-{target}")
    top.chmod(0o755)
    return top


def test_raptest_carries_direct_and_relayed_sessions_on_posix(env):
    with short_home() as home:
        _, program = (shutil.copy(env.client_program(f"build-posix/{name}"), home) for name in ("rap", "raptest-short"))
        expect_success(env, run(PosixTester(home), program))


def test_raptest_reports_each_fault_and_leaves_nothing_behind_on_posix(env):
    program = env.client_program("build-posix/raptest-short")
    with short_home() as home:
        user = PosixTester(home)
        check_faults(user, program)
        p = spawn(env, [program, "planted"], env=user.environ | {"PLANTED_FAULT": "hang"}, stdout=subprocess.PIPE, process_group=0)
        wait_until(lambda: list(Path(home).glob("Temp/*/litter")), "the suite to start")
        os.killpg(p.pid, signal.SIGINT)
        expect(p.wait(60) == 1 and b"incomplete" in p.stdout.read() and not os.listdir(f"{home}/Temp"), "Ctrl-C fails the run and cleans up")


def test_raptest_reports_each_fault_and_leaves_nothing_behind_on_windows(env):
    program = env.client_program("build-windows-amd64/raptest-short.exe")
    check_faults(WindowsUser(env), program)


def test_the_raptest_archive_passes_on_posix(env):
    env.client_program("build-posix/raptest")
    with tempfile.TemporaryDirectory(prefix="a long name " * 8, dir="/tmp") as home:
        expect_success(env, run(PosixTester(home), unpack(env, "posix", home) / "raptest"))


def test_the_raptest_archive_passes_on_windows(env):
    env.client_program("build-windows-amd64/raptest.exe")
    user = WindowsUser(env)
    top = unpack(env, "windows-amd64", user.home)
    expect("Andreas Schneider" in (top / "licenses/cmocka").read_text(), "the archive has cmocka's notice")
    expect_success(env, run(user, top / "raptest.exe"))
