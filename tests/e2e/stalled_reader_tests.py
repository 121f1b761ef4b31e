"""Readers that stop hold a bounded amount of memory, and do not block another user (src/stream/duct_budget.h)."""

import ctypes
import os
import random
import resource
import select
import signal
import socket
import subprocess

from lib import LIMIT, expect, need_root
from services import Person

BLOCK = memoryview(random.Random(1).randbytes(250_007))
CLONE_NEWNET = 0x40000000
SHARE_MIB, CONNECTION_MIB = 128, 0.5  # docs/reference/limits.md


def use_small_tcp_buffers(env):
    """Moves the test into its own network namespace. With the usual buffers, it would exhaust the machine's TCP memory."""
    need_root()
    libc, home = ctypes.CDLL(None), os.open("/proc/thread-self/ns/net", os.O_RDONLY)

    def leave():
        expect(libc.setns(home, CLONE_NEWNET) == 0, "the test leaves its namespace")
        os.close(home)
    env.at_end.append(leave)
    expect(libc.unshare(CLONE_NEWNET) == 0, "the test gets a namespace")
    subprocess.run(["ip", "link", "set", "lo", "mtu", "9000", "up"], check=True)
    subprocess.run(["sysctl", "-qw", *(f"net.ipv4.tcp_{name}=4096 98304 98304" for name in ("rmem", "wmem"))], check=True)


def ready(timeout, readers=(), writers=()):
    poll = select.poll()
    for sockets, event in ((readers, select.POLLIN), (writers, select.POLLOUT)):
        for s in sockets:
            poll.register(s, event)
    return dict(poll.poll(1000 * timeout))


class Flow:
    """One direction of a connection, of which the test holds both ends."""

    def __init__(self, writer, reader):
        self.writer, self.reader, self.sent, self.received = writer, reader, 0, 0

    def send(self):
        self.sent += self.writer.send(BLOCK[self.sent % len(BLOCK):])

    def transfer(self, count):
        """Sends at least `count` bytes, and receives all that is outstanding."""
        end = self.sent + count
        while self.received < max(end, self.sent):
            events = ready(LIMIT, [self.reader], [self.writer] if self.sent < end else [])
            expect(events, "the transfer makes progress", self.sent, self.received)
            if self.writer.fileno() in events:
                self.send()
            if self.reader.fileno() in events:
                at = self.received % len(BLOCK)
                data = self.reader.recv(len(BLOCK) - at)
                expect(data and BLOCK.obj.startswith(data, at), "the data arrives unchanged", self.received)
                self.received += len(data)


def fill(flows, quiet):
    """Sends until no connection has accepted data for `quiet` seconds. An early end only makes the load smaller."""
    by_descriptor = {flow.writer.fileno(): flow for flow in flows}
    while events := ready(quiet, writers=by_descriptor):
        for descriptor in events:
            by_descriptor[descriptor].send()


class Site:
    """Two users on one host, whose connections share the session with the serving node."""

    def __init__(self, env):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        use_small_tcp_buffers(env)
        c = env.cluster(authorities=1, nodes=1)
        self.env, self.listener = env, socket.create_server(("127.0.0.1", 0))
        env.at_end.append(self.listener.close)
        self.listener.settimeout(LIMIT)
        c.a1.ok("resource", "create", "files", "--node", c.a1.name, "--protocol", "tcp", "--allow-local", "on",
                "--target", f"127.0.0.1:{self.listener.getsockname()[1]}")
        ana, ben = (Person(env, name, c.n1).log_in(c.a1, "files") for name in ("ana", "ben"))
        self.ports, self.clients = zip(*(ana.connect("files") for _ in range(2)))
        self.other_port, _ = ben.connect("files")
        self.processes = {"serving node": c.a1.process, "entry node": c.n1.process, "client": self.clients[0]}
        self.before = self.peak_mib()

    def peak_mib(self):
        peaks = {}
        for name, process in self.processes.items():
            with open(f"/proc/{process.pid}/status", encoding="ascii") as f:
                peaks[name] = int(f.read().split("VmHWM:")[1].split()[0]) >> 10
        return peaks

    def connect(self, port):
        """Returns the download and the upload of a new connection."""
        near = socket.create_connection(("127.0.0.1", port), LIMIT)
        far, _ = self.listener.accept()
        far.settimeout(LIMIT)
        self.env.at_end += [near.close, far.close]
        return Flow(far, near), Flow(near, far)

    def expect_unharmed(self, connections):
        for flow in self.connect(self.other_port):
            flow.transfer(8 << 20)
        grown = {name: mib - self.before[name] for name, mib in self.peak_mib().items()}
        print(f"{connections} stalled connections, MiB: {grown}")
        with open(self.env.rap, "rb") as f:
            keeps_freed_memory = b"__asan_init" in f.read()
        expect(keeps_freed_memory or max(grown.values()) <= SHARE_MIB + connections * CONNECTION_MIB,
               "memory stays within the user's share", grown)


def test_readers_that_stall_one_after_another_stay_within_their_share(env):
    site, flows, count = Site(env), [], 1000 if env.long else 40
    for i in range(count):
        both = site.connect(site.ports[i // 500])
        for flow in both:
            flow.transfer(1 << 20 if i < 200 else 1)
        fill(both, 0.005)
        flows += both
    fill(flows, 0.3)
    site.expect_unharmed(count)
    for flow in flows:
        flow.transfer(0)


def test_a_stopped_client_does_not_block_another_user(env):
    site, count = Site(env), 1000 if env.long else 100  # more than the node can borrow
    downloads = [site.connect(site.ports[i // 500])[0] for i in range(count)]
    for flow in downloads[:200]:
        flow.transfer(1200 << 10)
    try:
        for client in site.clients:
            client.send_signal(signal.SIGSTOP)
        for flow in reversed(downloads[:200]):
            fill([flow], 0.005)
        fill(downloads, 0.3)
        site.expect_unharmed(count)
    finally:
        for client in site.clients:
            client.send_signal(signal.SIGCONT)
    for flow in downloads:
        flow.transfer(0)
