"""The command line of the clients for Windows and macOS, without a cluster: missing features, prompts and completion."""

import fcntl
import json
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import subprocess
import tarfile
import termios
import time

from client_systems import PosixUser, WindowsUser
from lib import OK, UNAVAILABLE, USAGE, NotRun, clean_env, expect, parse_json, wait_until

FAILED = 1
PASSPHRASE = "Zürich 世界"
ESCAPE = re.compile(rb"\x1b\[[?\d;]*[A-Za-z]")  # Wine's console moves the cursor between letters
LINUX_ONLY = re.compile(r"(?<!--)sudo|systemctl|systemd|\w\.rap\b|/var/lib|\.config/rap|--keep|--data-dir D|rap (init|join)")


def check_missing_features(user):
    for command, alternative in (("names", "rap proxy"), ("kept --bad", "WireGuard app"), ("disconnect a b", "WireGuard app"),
                                 ("connect --keep", "rap device wireguard add"), ("join", "package rap"),
                                 ("status --data-dir d", "package rap")):
        r = user.rap(*command.split())
        expect(r.rc == FAILED and r.out == "" and r.err.count("\n") == 1 and alternative in r.err, f"rap {command} is refused", r)
    r = user.rap("names", "-o", "json")
    expect(parse_json(r.err)["code"] == "unsupported", "the refusal is JSON", r)
    for command in ("help", "help all", "help login", "help connect", "help authority add", "completion bash", "dns", "doctor"):
        r = user.rap(*command.split())
        expect(r.out + r.err != "" and not LINUX_ONLY.search(r.out + r.err), f"rap {command} recommends nothing of Linux", r)
    for command in ("status", "node list", "connect db1"):
        r = user.rap(*command.split())
        expect(r.rc == UNAVAILABLE and "not logged in" in r.err and "rap login https:" in r.err, f"rap {command} needs a login", r)


def echoes(terminal):
    return bool(termios.tcgetattr(terminal)[3] & termios.ECHO)


def take_terminal():
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # the test's process may ignore it


def type_at_prompt(user, args, keys):
    """Returns the exit status, and what the terminal showed."""
    master, slave = pty.openpty()
    process = subprocess.Popen([*user.prefix, user.program, *args], stdin=slave, stdout=slave, stderr=slave, cwd=user.home,
                               env=user.environ, start_new_session=True, preexec_fn=take_terminal)
    screen, deadline = b"", time.monotonic() + 30
    try:
        while process.poll() is None or select.select([master], [], [], 0)[0]:
            expect(time.monotonic() < deadline, "the command ends", screen)
            if select.select([master], [], [], 0.05)[0]:
                screen = ESCAPE.sub(b"", screen + os.read(master, 4096))
            if keys and b"key:" in screen and not echoes(slave):  # Wine takes over the terminal only after the prompt
                os.write(master, keys.encode())
                keys = ""
        expect(not keys, "the command prompts", screen)
        wait_until(lambda: echoes(slave), "the echo is restored")
        return process.returncode, screen.decode()
    finally:
        process.kill()
        process.wait()
        os.close(master)
        os.close(slave)


def check_passphrase_prompt(user):
    home = pathlib.Path(user.home)
    (home / "passphrase.txt").write_bytes(f"{PASSPHRASE}\r\n".encode("utf-16"))  # as `>` writes it in Windows PowerShell
    with tarfile.open(home / "app.tar", "w") as archive:
        archive.add(home / "passphrase.txt", "file")
    r = user.rap("release", "keys", "--new", "signing.key", "--passphrase-file", "passphrase.txt")
    expect(r.rc == OK, "a key is created", r)
    sign = ["release", "sign", "app.release", "app.tar", "--key", "signing.key", "--component", "app", "--version", "1"]

    with open(home / "log", "w+b") as log:
        rc = subprocess.run([*user.prefix, user.program, *sign], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=home,
                            env=user.environ, check=False).returncode
    expect(rc == USAGE and "no terminal" in (home / "log").read_text(), "the null device is no terminal", (home / "log").read_text())

    _, screen = type_at_prompt(user, sign, "half\x03")  # Wine 8 reports the status 0 for any program that Ctrl-C ends
    expect("rap:" not in screen and not (home / "app.release").exists(), "Ctrl-C ends the command", screen)
    rc, screen = type_at_prompt(user, sign, f"{PASSPHRASE}\r")
    expect(rc == OK and "rich" not in screen, "the typed passphrase is hidden and correct", (rc, screen))


def check_console_writes(user):
    """Wine's console hides the cursor once for each write."""
    master, slave = pty.openpty()
    with subprocess.Popen([*user.prefix, user.program, "ls", "--größe"], stdin=slave, stdout=slave, stderr=slave,
                          env=user.environ, start_new_session=True, preexec_fn=take_terminal):
        screen = b""
        while b"next:" not in ESCAPE.sub(b"", screen):
            expect(select.select([master], [], [], 30)[0], "the command prints an error", screen)
            screen += os.read(master, 4096)
    os.close(master)
    os.close(slave)
    expect(0 < screen.count(b"\x1b[?25l") < 10 and "--größe".encode() in screen, "the console receives whole strings", screen)


def test_missing_features_and_prompts_on_windows(env):
    user = WindowsUser(env)
    check_console_writes(user)
    check_missing_features(user)
    check_passphrase_prompt(user)


def test_missing_features_and_prompts_on_posix(env):
    user = PosixUser(env)
    check_missing_features(user)
    check_passphrase_prompt(user)


def test_powershell_completes_commands_options_and_names(env):
    if shutil.which("pwsh") is None:
        raise NotRun("PowerShell is not installed")
    cluster = env.cluster(authorities=1, nodes=0)
    folder = pathlib.Path(env.folder, "a folder")
    folder.mkdir()
    (folder / "rap").symlink_to(env.rap)
    (folder / "notes.txt").touch()
    expected = {
        "rap ssh-c": ["ssh-config"],
        "rap node re": ["remove", "rename", "revoke"],
        "rap token create --us": ["--uses"],
        "rap connect db1 --po": ["--port"],
        "rap status -o ": ["json", "table"],
        "rap completion p": ["powershell"],
        "rap node role add a1 relay-n": ["relay-node"],
        f"rap node show --data-dir '{cluster.a1.dir}' ": ["a1"],
        "rap login --password-file no": ["./notes.txt"],
        "rap scp no": ["./notes.txt"],
    }
    script = """rap completion powershell | Out-String | Invoke-Expression
        $found = @{}
        foreach ($line in $env:LINES_TO_COMPLETE | ConvertFrom-Json) {
            $found[$line] = @((TabExpansion2 $line $line.Length).CompletionMatches.CompletionText)
        }
        $found | ConvertTo-Json"""
    environ = clean_env() | {"HOME": env.folder, "PATH": f"{folder}:{os.environ['PATH']}", "LINES_TO_COMPLETE": json.dumps(list(expected)),
                             "POWERSHELL_TELEMETRY_OPTOUT": "1", "POWERSHELL_UPDATECHECK": "Off"}
    done = subprocess.run(["pwsh", "-NoProfile", "-Command", script], cwd=folder, env=environ, capture_output=True, text=True, check=False)
    expect(parse_json(done.stdout) == expected, "the completions", done)
