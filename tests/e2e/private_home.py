"""Keeps tests away from the caller's home directory, logins and settings. Importing lib.py calls enter().

`private_home.py COMMAND...` runs a command in that way. tests/lib/private_home.c is the same for programs in C."""

import atexit
import contextlib
import ctypes
import fnmatch
import json
import os
import pwd
import shutil
import site
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
MARKER = "PRIVATE_TEST_HOME"  # A process that a test starts keeps the environment that the test has prepared.
# OpenSSH and persistent VPN connections ignore HOME, and find these folders through the user database.
ACCOUNT_FOLDERS = (".ssh", ".config/rap")
CLONE_NEWNS, MS_REC, MS_SLAVE = 0x20000, 0x4000, 0x80000


def account_folders(uid):
    with contextlib.suppress(KeyError):
        return [path for name in ACCOUNT_FOLDERS if os.path.isdir(path := os.path.join(pwd.getpwuid(uid).pw_dir, name))]
    return []


def hide_account_folders(uid):
    """Covers the folders with empty ones, for this process and its descendants. This needs the right to mount."""
    libc, folders = ctypes.CDLL(None, use_errno=True), account_folders(uid)
    if not folders or libc.unshare(CLONE_NEWNS) != 0:
        return
    if libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC | MS_SLAVE), None) != 0 or any(
            libc.mount(b"tmpfs", os.fsencode(path), b"tmpfs", ctypes.c_ulong(0), b"mode=700,uid=%d" % uid) != 0 for path in folders):
        raise OSError(ctypes.get_errno(), f"cannot hide {' and '.join(folders)}")


def enter():
    if MARKER in os.environ:
        return
    home, owner = tempfile.mkdtemp(prefix="rap-home-", dir="/tmp"), os.getpid()
    atexit.register(lambda: os.getpid() == owner and shutil.rmtree(home, ignore_errors=True))
    # Build caches and the user's Python packages are tools, and stay available.
    cache = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rap")
    if os.path.isdir(cache):
        os.mkdir(f"{home}/.cache")
        os.symlink(os.path.abspath(cache), f"{home}/.cache/rap")
    with open(f"{home}/.gitconfig", "w", encoding="utf-8") as f:  # The checkout may belong to another account.
        f.write(f"[safe]\ndirectory = {json.dumps(os.path.dirname(os.path.dirname(HERE)), ensure_ascii=False)}\n")
    with open(os.path.join(HERE, "user_variables.txt"), encoding="ascii") as f:
        for pattern in f.read().split():
            for name in fnmatch.filter(os.environ, pattern):
                del os.environ[name]
    os.environ.update({"PYTHONUSERBASE": site.getuserbase(), "HOME": home, MARKER: home})
    hide_account_folders(os.geteuid())


def through_sudo():
    """A prefix for a command that runs as this user, who may use sudo but not mount. The environment stays the same."""
    if not account_folders(os.geteuid()):
        return ()
    descriptor, path = tempfile.mkstemp(dir=os.environ[MARKER])
    with open(descriptor, "w", encoding="utf-8") as f:
        json.dump({"uid": os.geteuid(), "gid": os.getegid(), "groups": os.getgroups(), "environment": dict(os.environ)}, f)
    return "sudo", "-n", sys.executable, "-B", os.path.abspath(__file__), "--as", path


def run_as(path, command):
    with open(path, encoding="utf-8") as f:
        user = json.load(f)
    hide_account_folders(user["uid"])
    os.setgroups(user["groups"])
    os.setgid(user["gid"])
    os.setuid(user["uid"])
    os.execvpe(command[0], command, user["environment"])


if __name__ == "__main__":
    if sys.argv[1] == "--as":
        run_as(sys.argv[2], sys.argv[3:])
    enter()
    sys.exit(subprocess.run(sys.argv[1:], check=False).returncode)
