"""Captures what a node answers to sshd's key command, and replays it from a mock of the node's socket."""

import base64
import contextlib
import dataclasses
import os
import pathlib
import random
import socket
import socketserver
import subprocess
import sys
import threading

from lib import LIMIT, expect, run_rap, wait_until
from ssh_host import key_of

# The keys of access_request and access_answer, from src/wire/messages/access_msg.h
VERB, ASK, SIGNATURE, LEASE_ID, SSH_LOGIN, SSH_KEY, WANTS_PROOF, RECORDER = 1, 2, 3, 14, 19, 20, 29, 149
DOC, SSH_PROOF = 3, 12
ACCESS_SSH_KEYS = 7

# MessagePack without negative numbers: for each type, its short tags, and the width of the number after each other tag.
FORMATS = {int: (range(0x80), {0xcc: 1, 0xcd: 2, 0xce: 4, 0xcf: 8}), bool: (range(0xc2, 0xc4), {}),
           bytes: ((), {0xc4: 1, 0xc5: 2, 0xc6: 4}), str: (range(0xa0, 0xc0), {0xd9: 1, 0xda: 2}),
           list: (range(0x90, 0xa0), {0xdc: 2, 0xdd: 4}), dict: (range(0x80, 0x90), {0xde: 2, 0xdf: 4})}


def pack(value):
    short, widths = FORMATS[type(value)]
    value = value.encode() if isinstance(value, str) else value
    number = value if isinstance(value, int) else len(value)
    head = bytes([short[number]]) if number < len(short) else next(
        bytes([tag]) + number.to_bytes(width, "big") for tag, width in widths.items() if number < 256 ** width)
    if isinstance(value, dict):
        value = [part for pair in sorted(value.items()) for part in pair]
    if isinstance(value, list):
        value = b"".join(map(pack, value))
    return head if isinstance(value, int) else head + value


def unpack(data):
    """Reads one value from bytes, or from an iterator over bytes."""
    data = iter(data)

    def take(count):
        return bytes(next(data) for _ in range(count))
    tag = next(data)
    (kind, short, widths), = ((kind, short, widths) for kind, (short, widths) in FORMATS.items() if tag in short or tag in widths)
    number = short.index(tag) if tag in short else int.from_bytes(take(widths[tag]), "big")
    if kind is dict:
        return {unpack(data): unpack(data) for _ in range(number)}
    if kind is list:
        return [unpack(data) for _ in range(number)]
    if kind is str:
        return take(number).decode()
    return take(number) if kind is bytes else kind(number)


def edit(message, path, change):
    """Applies change() to one field. The path has a key for each nested message."""
    if not path:
        return change(message)
    fields = unpack(message)
    return pack(fields | {path[0]: edit(fields[path[0]], path[1:], change)})


def send_message(connection, fields):
    frame = pack(fields)
    connection.sendall(len(frame).to_bytes(4, "big") + frame)


def receive_message(connection):
    connection.settimeout(LIMIT)
    with connection.makefile("rb") as f:
        return unpack(f.read(int.from_bytes(f.read(4), "big")))


def public_key(path):
    return subprocess.check_output(["ssh-keygen", "-yf", path], text=True).split()[1]


def raw_key(path):
    return base64.b64decode(public_key(path))[-32:]


def ask_node(node, key, uid=0):
    """Asks about the account dev, as the local user with this id. Without a key, it asks for the proof alone."""
    with socket.socket(socket.AF_UNIX) as connection:
        subprocess.run(["true"], user=uid, preexec_fn=lambda: connection.connect(f"{node.dir}/use.sock"), check=True)
        login = {SSH_LOGIN: "dev", SSH_KEY: raw_key(key)} if key else {}
        send_message(connection, {VERB: ACCESS_SSH_KEYS, WANTS_PROOF: True, RECORDER: 1, **login})
        return receive_message(connection)


@dataclasses.dataclass(frozen=True)
class Login:
    """What the SSH client presents, and what the node says about its connection."""
    key: str
    listed: dict
    proof: bytes
    account: str = "dev"
    network: str = "127.64"

    def but(self, **changes):
        return dataclasses.replace(self, **changes)

    def listing(self, **changes):
        """The value None omits a field."""
        return self.but(listed={name: value for name, value in (self.listed | changes).items() if value is not None})


@contextlib.contextmanager
def connection_of(node, person, resource):
    """Opens a connection, and yields the real node's answer about it."""
    client = person.start("connect", resource, "--stdio")

    def answered():
        expect(client.poll() is None, f"the connection to {resource} is open")
        answer = ask_node(node, key_of(person))
        return [Login(key_of(person), listed, answer[SSH_PROOF]) for listed in unpack(answer[DOC]) if pack(resource) in listed["request"]]
    yield wait_until(answered, f"the node to list a connection to {resource}")[0]
    client.kill()
    client.wait()


def capture(node, person, resource):
    with connection_of(node, person, resource) as login:
        return login


def local_ports(address):
    prefix = f"{int.from_bytes(socket.inet_aton(address), sys.byteorder):08X}:"
    sockets = (line.split()[1] for line in pathlib.Path("/proc/net/tcp").read_text().splitlines())
    return [int(local.removeprefix(prefix), 16) for local in sockets if local.startswith(prefix)]


class MockNode(socketserver.UnixStreamServer):
    """Stops the host's daemon, and answers in its place."""

    def __init__(self, host):
        self.host, self.login, self.source, self.was_reached = host, None, None, False
        host.node.stop()
        with contextlib.suppress(FileNotFoundError):
            os.remove(path := f"{host.node.dir}/use.sock")
        super().__init__(path, None)
        os.chmod(path, 0o666)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        host.env.at_end += [self.shutdown, self.server_close]

    def finish_request(self, request, client_address):
        self.was_reached = True
        if not request.recv(1, socket.MSG_PEEK):  # Without an anchor, the key command asks nothing.
            return
        receive_message(request)
        listed = self.login.listed | {"from": self.source, "port": local_ports(self.source)[0]}
        send_message(request, {DOC: pack([listed])} | ({SSH_PROOF: self.login.proof} if self.login.proof else {}))

    def prepare(self, login):
        """Returns an unused source address, because the key command refuses a shared one."""
        addresses = iter(lambda: f"{login.network}.{random.randrange(128, 255)}.{random.randrange(1, 255)}", None)
        self.login, self.source, self.was_reached = login, next(a for a in addresses if not local_ports(a)), False
        return self.source

    def run_key_command(self, login):
        """Runs the command of rap.conf directly, because sshd does not show its output."""
        command = self.host.drop_in.read_text().partition("AuthorizedKeysCommand ")[2].partition(" %u")[0].split()
        with socket.create_connection(("127.0.0.1", self.host.port), source_address=(self.prepare(login), 0)):
            return run_rap(*self.host.inside, "-S", 65534, "-G", 65534, *command, login.account, "ssh-ed25519", public_key(login.key))

    def run_ssh(self, login):
        done = self.host.plain_ssh(login.account, login.key, self.prepare(login))
        expect(self.was_reached, "sshd's key command connects to the mock", done, self.host.log()[-1000:])
        return done

    def expect_admitted(self, what, login):
        """Returns the key's line."""
        printed = self.run_key_command(login)
        expect(printed.out.count("\n") == 1, f"{what}: the key command prints one line", printed)
        expect((done := self.run_ssh(login)).stdout == f"{login.account}\n", f"{what}: sshd admits the key", done)
        return printed.out

    def expect_refused(self, what, login, reason):
        done = self.run_ssh(login)
        expect(done.returncode == 255 and "Permission denied" in done.stderr, f"{what}: sshd refuses the key", done)
        printed = self.run_key_command(login)
        expect(printed.out == "" and reason in printed.err, f"{what}: the key command gives the reason `{reason}`", printed)
