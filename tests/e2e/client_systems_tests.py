"""The clients for Windows and macOS against a Linux cluster: accounts, administration and the client's files.

client_sessions_tests.py has their connections. Each user's home directory has a space and non-ASCII letters in its name."""

import glob
import os
import pathlib
import struct
import subprocess

from access_tests import offer
from client_systems import PosixUser, WindowsUser, serve_echo
from factor_cli_tests import Between
from lib import CONFLICT, DENIED, OK, USAGE, expect, items, wait_until
from services import Echo, spawn, talk

EVERYONE, LOCAL_SYSTEM = "S-1-1-0", "S-1-5-18"
# A command that the system lacks, and a word of the alternative that its refusal must name.
MISSING = ((("names",), "rap connect"), (("kept",), "rap device wireguard add"), (("disconnect", "office"), "rap device wireguard add"),
           (("connect", "office"), "rap device wireguard add"), (("init", "--cluster", "x", "--listen", "127.0.0.1:1"), "Linux"),
           (("join", "--token-file", "token"), "Linux"), (("agent", "run"), "Linux"), (("ssh-server", "on"), "Linux"))


def check_login(env, user, a1, port):
    code, between = a1.ok("user", "create", "ana", "--grant", "echo")["code"], Between(env, port)
    env.at_end.append(between.listener.close)
    refused = user.rap("login", f"https://127.0.0.1:{between.port}", "--code", code)
    expect(refused.rc == CONFLICT and "may be intercepted" in refused.err, "a server with another key is refused", refused)
    expect(b"/v1/login/chain" in between.read and b"code_hash" not in between.read, "it receives no credential", between.read)
    if user.system == "windows":
        refused = user.rap("login", f"https://127.0.0.1:{port}", "--code", code, "--context", "nul")
        expect(refused.rc == USAGE and "--context NAME" in refused.err, "a device's name is refused, and the code stays valid", refused)
    user.ok("login", f"https://127.0.0.1:{port}", "--code", "-", stdin=f"{code}\r\n")
    expect(os.path.exists(f"{user.config}/contexts.json") and os.path.isdir(f"{user.data}/demo"), "the system's directories")
    me = user.ok("ls", "-o", "json").json
    expect(me["login"] == "ana" and [r["name"] for r in me["resources"]] == ["echo"], "whoami", me)
    expect("echo" in (listed := user.ok("ls")).out, "ls", listed)
    expect(" is healthy: a node of cluster demo" in (status := user.ok("status")).out, "status", status)
    expect("No problems found." in (doctor := user.ok("doctor")).out, "doctor", doctor)


def check_access_request(env, user, a1):
    offer(a1, "orders", a1, Echo(env).target)
    a1.ok("team", "create", "sre")
    a1.ok("grant", "create", "--user", "ana", "--resource", "orders", "--reviewers", "sre")
    expect((early := user.rap("connect", "orders", "--stdio")).rc == CONFLICT, "the resource needs an approval", early)
    reason = 'Störung in "C:\\Program Files\\"'
    waiting = user.start("connect", "orders", "--stdio", "--reason", reason)
    request, = wait_until(lambda: items(a1.cli("access", "list", "--status", "pending")), "the access request")
    expect(request["reason"] == reason, "the reason arrives unchanged", request)
    expect(reason in (shown := user.ok("access", "show", request["id"])).out, "and is printed unchanged", shown)
    a1.ok("access", "approve", request["id"], "--yes")
    expect(talk(waiting) == b"hello\n", "the waiting command connects")
    waiting.stdin.close()
    expect(waiting.wait(20) == OK, "it exits normally", waiting.stderr.read())


def check_administration(user, a1):
    a1.ok("user", "create", "ben")
    grant = ("grant", "create", "--user", "ben", "--resource", "echo")
    expect((refused := user.rap(*grant)).rc == DENIED, "a user without a role grants nothing", refused)
    a1.ok("user", "role", "add", "ana", "cluster_admin")
    user.ok(*grant)
    a1.ok("grant", "show", "ben/echo")
    folder = pathlib.Path(user.home, "Richtlinien für Teams")
    folder.mkdir()
    (folder / "Büro 1.yaml").write_bytes(b"version: 1\r\npolicy: office\r\nteams:\r\n  dev:\r\n    members:\r\n      - ben\r\n")
    user.ok("apply", user.path(folder), "--yes")
    expect("ben" in str(team := a1.ok("team", "show", "dev")), "a policy file with CRLF is applied", team)


def check_closed_output(user):
    """Windows has no SIGPIPE."""
    follower = user.start("audit", "list", "--follow")
    expect(follower.stdout.readline().startswith(b"TIME"), "the command follows the audit log")
    follower.stdout.close()
    user.ok("connect", "echo", "--stdio", stdin="an event")
    expect(follower.wait(20) != OK, "it exits when its reader is gone")


def check_missing_commands(user, a1):
    a1.ok("node", "role", "add", "a1", "vpn-connector", "--yes")
    a1.ok("subnet", "create", "office", "--network", "192.0.2.0/24", "--node", "a1")
    a1.ok("grant", "create", "--user", "ana", "--resource", "office")
    wait_until(lambda: "office" in user.ok("ls").out, "the grant to reach the client")
    for command, alternative in MISSING:
        refused = user.rap(*command)
        expect(refused.rc != OK and not refused.out and len(refused.err.splitlines()) == 1 and alternative in refused.err,
               f"rap {' '.join(command)} is refused in one line that names the alternative", refused)


def keys_of(user):
    return glob.glob(f"{glob.escape(user.home)}/**/*.key", recursive=True, include_hidden=True)


def named_by_dacl(user, program, path):
    """The SIDs other than the user's."""
    result = user.run(program, path)
    expect(result.rc == OK, f"the DACL of {path} is readable", result)
    own, *allowed = result.out.split()
    expect(own in allowed, f"the user has access to {path}", result)
    return set(allowed) - {own}


def check_privacy(user):
    """Wine stores a file's DACL as its UNIX mode. It copies the user's rights to the group's bits, and adds LocalSystem when it
    reads the DACL back."""
    foreign_bits = 0o007 if user.system == "windows" else 0o077
    keys = keys_of(user)
    expect({key.startswith(user.config) for key in keys} == {True, False}, "the keys of the device and of its node", keys)
    socket = pathlib.Path(user.data, "demo/use.sock")
    for path in (*keys, socket, user.config, f"{user.data}/demo"):
        expect(os.stat(path).st_mode & foreign_bits == 0, f"{path} is private", oct(os.stat(path).st_mode))
    if user.system == "posix":
        return
    dacl = user.compile("dacl")
    os.chmod(dacl, 0o755)
    expect(EVERYONE in named_by_dacl(user, dacl, user.path(dacl)), "the helper recognizes a public file")
    for key in keys:
        expect((others := named_by_dacl(user, dacl, user.path(key))) <= {LOCAL_SYSTEM}, f"{key} is private", others)
    _, _, nonce = struct.unpack("<3Q", socket.read_bytes())  # base/os/windows/local.c
    expect(not (others := named_by_dacl(user, dacl, rf"\\.\pipe\rap-{nonce:016x}")),
           "the node's pipe is private, and open to each kind of the user's logons", others)


def hold_briefly(user, program, path):
    holder = spawn(user.env, [*user.prefix, program, user.path(path)], env=user.environ, stdout=subprocess.PIPE)
    expect(holder.stdout.readline().startswith(b"held"), f"another program holds {path}")


def check_logout(user, a1):
    session = user.start("connect", "echo", "--stdio")
    expect(talk(session) == b"hello\n" and user.nodes(), "a session is open")
    check_privacy(user)
    if user.system == "windows":
        hold = user.compile("hold")
        hold_briefly(user, hold, f"{user.config}/contexts.json")
        user.ok("ls")
        hold_briefly(user, hold, f"{user.data}/demo/member/node.key")
    expect("The cluster revoked this device" in (done := user.ok("logout")).err, "a confirmed logout", done)
    expect(not keys_of(user) and not os.path.exists(f"{user.data}/demo"), "no key remains", keys_of(user))
    expect(session.wait(20) != OK, "the session fails")
    wait_until(lambda: not user.nodes(), "the node to exit", 5)
    expect([d["trust_state"] for d in items(a1.cli("device", "list"))] == ["revoked"], "the device is revoked")
    expect("rap login https://" in (left := user.rap("ls")).err, "the next command asks for a login", left)


def check_account(env, user):
    user.environ["RAP_COMPUTER_IDLE"] = "10m"  # only the logout can stop the node
    a1, port = serve_echo(env)
    check_login(env, user, a1, port)
    check_access_request(env, user, a1)
    check_administration(user, a1)
    check_closed_output(user)
    check_missing_commands(user, a1)
    check_logout(user, a1)


def test_login_requests_administration_and_logout_on_windows(env):
    check_account(env, WindowsUser(env))


def test_login_requests_administration_and_logout_on_posix(env):
    check_account(env, PosixUser(env))


def test_doctor_finds_a_public_key_file_and_a_stopped_authority_on_windows(env):
    user = WindowsUser(env)
    user.environ["RAP_COMPUTER_IDLE"] = "10m"
    a1, port = serve_echo(env)
    node_id = user.log_in(a1, port, "ana").ok("status", "-o", "json").json["node_id"]
    facts = a1.ok("node", "show", node_id)["facts"]
    expect("Windows" in facts["os"] and facts["kernel"].startswith("Windows NT ") and facts["cpus"] > 0, "the system", facts)
    os.chmod(f"{user.data}/demo/member/node.key", 0o644)
    a1.stop()
    doctor = user.rap("doctor", "-o", "json")
    expect('"file_permissions"' in doctor.out and '"unreachable_authority"' in doctor.out, "both problems", doctor)
