"""Runs rap-accounts on an AccountHost without a cluster. The test is its daemon, and mock_quorum.c signs the configurations."""

import collections
import os
import socket
import subprocess
import time
import types

from account_host import ANCHOR, DAEMON_UID, LISTENERS, PATH, AccountHost
from lib import LIMIT, clean_env, expect
from services import spawn
from ssh_mock_node import pack, unpack

SOCKET = "/run/rap-accounts/socket"
STORED_PROOF = "/var/lib/rap.accounts/proof"
CLAIM = 4  # in an ssh_proof
NODE_ID = b"n" * 16
REFUSALS = ("", "accounts_off", "uid_outside_limits", "name_taken", "uid_taken", "home_taken", "account_failed", "sudo_off",
            "sudo_failed", "group_not_allowed", "group_missing")
TOOLS = ("groupadd", "useradd", "usermod", "cp", "chown", "sudo", "visudo", "loginctl")
# Logs each program that the helper runs. /run/cut can name one by its number, and a system call of it. The program dies before that
# call, and takes the helper with it.
WRAPPER = """#!/bin/sh
PATH=/usr/sbin:/usr/bin tool=${0##*/}
echo "$tool $*" >>/run/tools
[ ! -e /run/stub-$tool ] || exec sh /run/stub-$tool "$@"
[ -e /run/cut ] || exec $tool "$@"
read -r cut call count </run/cut
number=$(wc -l </run/tools)
case $cut in
trace) exec strace -qq -o /run/trace.$number -e 'trace=/^(rename|mkdir|fchownat|copy_file_range)' $tool "$@" ;;
$number) [ $call = start ] || strace -qq -o /dev/null -e inject=$call:signal=KILL:when=$count $tool "$@"; kill -9 $PPID ;;
*) exec $tool "$@" ;;
esac
"""

Observed = collections.namedtuple("Observed", "open refusal groups", defaults=("", ""))
OPEN, CLOSED = Observed(True), Observed(False)


def in_ms(seconds):
    return int((time.time() + seconds) * 1000)


def account(name, uid, groups="", group_ends="", ends_in=86400, user=None):
    """A config_account, for a resource without a target."""
    ends = in_ms(ends_in)
    return {1: (user or uid).to_bytes(16, "big"), 2: name, 3: uid, 4: ends, 5: groups, 6: group_ends,
            7: [pack({2: ends, 3: groups, 4: group_ends})]}


def sudo_lease(uid):
    return pack({1: uid.to_bytes(16, "big"), 2: b"k" * 32, 3: b"e" * 16, 4: b"r" * 16, 5: "web1", 7: "ssh", 8: "ana", 9: in_ms(3600), 11: True,
                 18: "+me,+sudo", 49: uid})


def framed(frame):
    return len(frame).to_bytes(4, "big") + frame


def read_frame(stream):
    header = stream.read(4)
    return stream.read(int.from_bytes(header, "big")) if header else None


class Quorum:
    """All quorums have the same ids but different keys."""

    def __init__(self, env):
        program = os.path.join(os.path.dirname(env.rap), "tests", "e2e", "mock_quorum")
        self.process, self.version = spawn(env, [program], stdin=subprocess.PIPE, stdout=subprocess.PIPE), 10

    def sign(self, *accounts, signers=0b011, lease=b"", second_lease=b"", node=NODE_ID, change=""):
        """Returns the proof of the next version."""
        self.version += 1
        request = {1: self.version, 2: signers, 3: list(map(pack, accounts)), 4: lease, 5: node, 6: change, 7: second_lease}
        self.process.stdin.write(framed(pack(request)))
        self.process.stdin.flush()
        return read_frame(self.process.stdout)


class Status:
    def __init__(self, frame):
        fields = unpack(frame)
        self.version, self.error = fields.get(3, 0), fields.get(5, "")
        self.accounts = [Observed(a.get(2, False), REFUSALS[a.get(3, 0)], a.get(4, "")) for a in map(unpack, fields.get(4, []))]

    def __repr__(self):
        return repr(vars(self))


class Connection:
    def __init__(self, host, uid=DAEMON_UID):
        self.socket = socket.socket(socket.AF_UNIX)
        host.env.at_end.append(self.close)
        folder = os.open(host.path(os.path.dirname(SOCKET)), os.O_PATH)

        def connect():
            os.fchdir(folder)
            self.socket.connect(os.path.basename(SOCKET))
        try:
            subprocess.run(["true"], user=uid, preexec_fn=connect, check=True)
        finally:
            os.close(folder)
        self.socket.settimeout(LIMIT)
        self.stream = self.socket.makefile("rb")

    def close(self):
        if hasattr(self, "stream"):
            self.stream.close()
        self.socket.close()

    def receive(self):
        """The next status, or None if the helper has closed the connection."""
        try:
            frame = read_frame(self.stream)
        except ConnectionResetError:
            return None
        return frame and Status(frame)

    def ask(self, proof=b""):
        try:
            self.socket.sendall(framed(proof))
        except (BrokenPipeError, ConnectionResetError):
            return None
        return self.receive()


class HelperHost(AccountHost):
    def __init__(self, env, **limits):
        super().__init__(env, types.SimpleNamespace(name="n1"))
        self.quorum = Quorum(env)
        self.ok("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/usr/local/sbin")
        for tool in TOOLS:
            self.write(f"/usr/local/sbin/{tool}", WRAPPER, 0o755)
        self.write("/run/tools", "")
        self.set_anchor(self.quorum.sign())
        self.set_limits(**limits)
        self.write(LISTENERS, "current 127.0.0.1:22\nformer \nuntil 0\n")
        self.start_helper()

    def move_node(self):
        pass

    def write(self, path, content, mode=0o644):
        draft = self.path(f"{path}~")
        draft.parent.mkdir(parents=True, exist_ok=True)
        draft.write_bytes(content.encode() if isinstance(content, str) else content)
        draft.chmod(mode)
        draft.rename(self.path(path))

    def set_anchor(self, proof, version=0):
        self.write(ANCHOR, pack(unpack(unpack(proof)[CLAIM]) | {6: 1, 7: version}))

    def set_limits(self, accounts=True, sudo=False, groups="adm,staff,absent", uids="70000-99999", daemon_uid=DAEMON_UID):
        self.write(f"{ANCHOR}.accounts", pack({1: accounts, 2: sudo, 3: groups, 4: uids, 5: daemon_uid}))

    def send(self, proof=b"", uid=DAEMON_UID):
        """Returns the answer, or None if the helper has died."""
        connection = Connection(self, uid)
        status = connection.ask(proof)
        connection.close()
        return status

    def configure(self, *accounts, **options):
        return self.send(self.quorum.sign(*accounts, **options))

    def expect_applied(self, accounts, observed, **options):
        status = self.configure(*accounts, **options)
        expect((status.version, status.accounts, status.error) == (self.quorum.version, observed, ""),
               f"the helper reports {observed}", status, self.helper_log())

    def restart_helper(self, **environ):
        self.stop_helper()
        self.start_helper(**environ)

    def listen_to_notifications(self):
        manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.env.at_end.append(manager.close)
        self.path("/run/notify").unlink()
        manager.bind(str(self.path("/run/notify")))
        manager.settimeout(LIMIT)
        return manager

    def take_tools(self):
        """The programs that the helper has run since the last call."""
        lines = self.path("/run/tools").read_text().splitlines()
        self.write("/run/tools", "")
        return lines

    def files(self):
        """What a write, a replacement or a change of owner alters, for each file that the host has changed or created."""
        found = self.ok("find", "/mnt/etc", "/home", "/var/mail", "/var/lib", "/run/rap-accounts", "-path", os.path.dirname(STORED_PROOF),
                        "-prune", "-o", "-printf", r"%p %i %C@\n")
        return set(found.splitlines())

    def expect_unchanged(self, before, what):
        tools, changed = self.take_tools(), self.files() ^ before
        expect(not tools and not changed, f"{what}: the helper runs no program and changes no file", tools, changed)

    def groups(self, name):
        return {f[0] for line in self.path("/etc/group").read_text().splitlines() if name in (f := line.split(":"))[3].split(",")}

    def start_process(self, name):
        """Returns a process of the account, once it has the account's groups."""
        process = spawn(self.env, [*self.inside, "setpriv", f"--reuid={name}", f"--regid={name}", "--init-groups", "sh", "-c",
                                   "echo; exec sleep infinity"], stdout=subprocess.PIPE, env=clean_env() | {"PATH": PATH})
        with process.stdout:
            expect(process.stdout.readline() == b"\n", f"a process of {name} starts")
        return process

    def runs(self, uid):
        return ("sleep", uid) in self.processes() or ("sh", uid) in self.processes()
