"""The network and the traffic of the benchmark `wan`. Double lines are emulated links.

    client n1 ===== router ----- serving node b1 ----- server
                       |
                  authority a1

On a relayed path, a1 is also the relay, and b1 has an emulated link with half of the delay."""

import contextlib
import json
import os
import select
import signal
import socket
import struct
import threading
import time

import bench_lib as b
from emulated_link import Link
from lib import expect, wait_until
from namespace_sockets import TCP, connect, socket_in
from netns import NetCluster, ip
from services import Person, Sshd, spawn
from ssh_forward import forward

PORT, API_PORT = 7000, 7443
SUBNET = "10.21.0.0/16"
SERVER, SERVER_BY_WIREGUARD = "10.21.0.9", "10.20.0.9"  # two addresses of one host, so that both tunnels can be up
TCP_OPTIONS = ((socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"cubic"), (socket.IPPROTO_TCP, socket.TCP_NODELAY, 1),
               (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)))  # closing discards unsent data
BLOCK_BYTES = 256 << 10
KEYSTROKE_INTERVAL_S = 0.005


class Copy:
    """Sends data through a connection until the block ends. At the tiny size, it sends one block."""

    def __init__(self, sender, receiver):
        self.sender, self.receiver, self.received, self.stopping = sender, receiver, 0, False
        self.threads = [threading.Thread(target=self.run, args=(work,)) for work in (self.send, self.receive)]

    def run(self, work):
        try:
            work(bytearray(BLOCK_BYTES))
        except OSError:
            if not self.stopping:
                raise

    def send(self, block):
        self.sender.sendall(block)
        while not b.TINY:
            self.sender.sendall(block)

    def receive(self, block):
        while not self.stopping:
            count = self.receiver.recv_into(block)
            expect(count > 0 or self.stopping, "the connection stays open")
            self.received += count

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping = True
        for s, thread in zip((self.sender, self.receiver), self.threads):
            with s, contextlib.suppress(OSError):
                s.shutdown(socket.SHUT_RDWR)
                thread.join()


def keystrokes(client, server, seconds):
    """Types at a steady rate without waiting for the echoes. Returns each round trip in milliseconds."""
    count, start, sent_at, took = max(1, round(seconds / KEYSTROKE_INTERVAL_S)), b.now(), [], []
    with client, server:
        while len(took) < count:
            wait = start + len(sent_at) * KEYSTROKE_INTERVAL_S - b.now() if len(sent_at) < count else 1
            expect(b.now() < start + seconds + 30, "every keystroke is echoed", len(took), count)
            if wait <= 0:
                sent_at.append(b.now())
                client.sendall(b"k")
            readable = select.select([client, server], [], [], max(wait, 0))[0]
            if server in readable:
                server.sendall(server.recv(count))
            if client in readable:
                for _ in client.recv(count):
                    took.append(1000 * (b.now() - sent_at[len(took)]))
    return took


class Wan:
    """`paths` maps a name to the address and the port that the client connects to, and to the listener that it reaches."""

    def __init__(self, env, relayed=False):
        self.env, self.relayed = env, relayed
        self.c = c = NetCluster(env, "--overlay", "--api", f"0.0.0.0:{API_PORT}")
        self.net = c.net
        c.init()
        c.run_args = ["--overlay"]
        for name in ("n1", "b1"):
            self.add_host(name)
        ip("-n", self.net.space_of("b1"), "route", "change", *ip("-n", self.net.space_of("b1"), "route", "show", "default").split(),
           "congctl", "cubic")
        self.links = [Link(env, self.net, name) for name in (("n1", "b1") if relayed else ("n1",))]
        for link in b.sized(self.links, []):  # A link that waits for a CPU would deliver in bursts.
            os.sched_setscheduler(link.process.pid, os.SCHED_FIFO, os.sched_param(1))
        if relayed:
            self.force_relay()
        self.add_server()
        self.server = self.listen("server")
        self.paths = {"plain TCP": (self.net.addresses["b1"], PORT, self.listen("b1")), "subnet": (SERVER, PORT, self.server),
                      "wireguard": (SERVER_BY_WIREGUARD, PORT, self.server)}
        self.publish()
        self.user = Person(env, "ana", c.n1)
        del self.user.environ["RAP_DATA_DIR"]  # n1 has no node, so the client starts its own
        self.user.environ |= c.n1.environment
        code = c.a1.ok("user", "create", "ana", "--grant", "files", "--grant", "office")["code"]
        self.user.ok(env.rap, "login", c.a1.api_url(), "--code", code)
        env.at_end.insert(0, self.stop_client)

    # --- setup ---
    def add_host(self, name):
        node, path = self.c.add(name), os.path.join(self.env.folder, f"{name}.net")
        node.environment = {"RAP_NET_SOCKET": path}
        spawn(self.env, [*node.prefix, f"{self.env.rap}-net", "--listen", path])
        wait_until(lambda: os.path.exists(path), "rap-net to listen")

    def force_relay(self):
        self.c.a1.ok("node", "role", "add", "a1", "relay-node", "--yes")
        ends = [self.net.addresses[name] for name in ("n1", "b1")]
        for source, destination in (ends, reversed(ends)):
            ip("-n", self.net.router, "rule", "add", "from", source, "to", destination, "ipproto", "udp", "blackhole")

    def add_server(self):
        server, b1 = self.net.space_of("server"), self.net.space_of("b1")
        self.net.space(server)
        ip("-n", b1, "link", "add", "lan", "up", "type", "veth", "peer", "name", "lan", "netns", server)
        ip("-n", server, "link", "set", "lan", "up")
        for address in (SERVER, SERVER_BY_WIREGUARD):
            ip("-n", server, "address", "add", f"{address}/16", "dev", "lan")
            ip("-n", b1, "address", "add", f"{address.rpartition('.')[0]}.15/16", "dev", "lan")
        ip("-n", b1, "route", "change", SUBNET, "dev", "lan", "congctl", "cubic")
        self.net.inside(b1, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        self.net.inside(b1, "nft", "table ip peers { chain out { type nat hook postrouting priority srcnat; "
                        f"ip daddr {SERVER_BY_WIREGUARD} masquerade; }}; }}")

    def listen(self, host):
        s = socket_in(self.net.space_of(host), socket.AF_INET, TCP)
        self.env.at_end.append(s.close)
        for option in TCP_OPTIONS:
            s.setsockopt(*option)
        s.bind(("", PORT))
        s.listen()
        s.settimeout(30)
        return s

    def publish(self):
        a1, b1 = self.c.a1, self.c.b1
        expect(b1.join_start(self.c.token("--auto-approve", "--uses", "1")[0]).wait(60) == 0, "b1 joins", b1.log())
        b1.start()
        a1.ok("node", "role", "add", "b1", "vpn-connector", "--yes")
        a1.ok("resource", "create", "files", "--node", "b1", "--protocol", "tcp", "--target", f"{SERVER}:{PORT}")
        a1.ok("subnet", "create", "office", "--network", SUBNET, "--node", "b1")
        wait_until(lambda: a1.ok("subnet", "show", "office")["state"] == "running", "the subnet to run")

    def add_ssh(self):
        sshd = Sshd(self.env, self.net.addresses["b1"], self.c.b1.prefix)
        self.paths["ssh -L"] = ("127.0.0.1", forward(self.env, sshd, f"{SERVER}:{PORT}", prefix=self.c.n1.prefix), self.server)

    def set_link(self, rtt_ms, **settings):
        for link in self.links:
            link.set(rtt_ms / len(self.links), **settings)

    def stop_client(self):
        def stopped():
            pids = set(self.env.pids()) & set(map(int, ip("netns", "pids", self.net.space_of("n1")).split()))
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGTERM)
            return not pids
        wait_until(stopped, "the client to stop", every=0.2)

    def start_client(self, subnet=False):
        """Starts a new session, which knows nothing about the link."""
        self.stop_client()
        self.paths["service"] = ("127.0.0.1", self.user.connect("files")[0], self.server)
        if subnet:
            tunnel = self.user.start("connect", "office")
            line = tunnel.stdout.readline().decode()
            expect(line == f"{SUBNET}\n", "the tunnel opens", line or tunnel.stderr.read())

    # --- traffic ---
    def open(self, path):
        """Returns the client's and the server's end of a new connection."""
        address, port, listener = self.paths[path]
        client = connect(self.net.space_of("n1"), address, port, options=TCP_OPTIONS, timeout=30)
        client.sendall(b".")
        while not (server := listener.accept()[0]).recv(1):  # RAP's own check of the target sends nothing
            server.close()
        client.settimeout(None)
        return client, server

    @contextlib.contextmanager
    def copying(self, path, up, connections=1):
        """Runs copies during the block, and then lets the link drain."""
        with contextlib.ExitStack() as stack:
            pairs = [self.open(path) for _ in range(connections)]
            copies = [stack.enter_context(Copy(*(pair if up else reversed(pair)))) for pair in pairs]
            wait_until(lambda: all(copy.received for copy in copies), "data to arrive", every=0.01)
            yield copies

        def is_quiet():
            before = self.links[0].counters(up)
            time.sleep(0.15)
            return (self.links[0].counters(up) - before).packets < 20
        wait_until(lambda: b.TINY or is_quiet(), "the link to drain", every=0)

    def receive_buffer_drops(self):
        """The datagrams that found a socket's buffer full, on all three hosts."""
        total = 0
        for name in self.c.nodes:
            snmp = ip("netns", "exec", self.net.space_of(name), "cat", "/proc/net/snmp").splitlines()
            total += int(dict(zip(*(line.split() for line in snmp if line.startswith("Udp:"))))["RcvbufErrors"])
        return total

    @contextlib.contextmanager
    def checking_path(self, up):
        """Fails unless the copies that the block adds to the list used UDP, and the relay exactly if they should."""
        def totals():
            device, = json.loads(ip("-n", self.net.space_of("a1"), "-json", "-statistics", "link", "show", "eth0"))
            return self.links[0].counters(up).datagram_bytes, device["stats64"]["tx"]["bytes"]
        copies, before = [], totals()
        yield copies
        received = sum(copy.received for copy in copies)
        by_udp, by_relay = (total - earlier for total, earlier in zip(totals(), before))
        expect(by_udp >= received, "the data travels over UDP", by_udp, received)
        if self.relayed:
            expect(by_relay >= received, "the path is relayed", by_relay, received)
        else:
            expect(by_relay < BLOCK_BYTES + received / 100, "the path is direct", by_relay, received)

    def measure(self, copies, up, seconds, pids):
        """Observes running copies. The CPU time per GB is that of the given processes."""
        def totals():
            return (b.now(), sum(copy.received for copy in copies), self.links[0].counters(up), sum(map(b.cpu_seconds, pids)),
                    sum(b.cpu_seconds(link.process.pid) for link in self.links))
        before = totals()
        time.sleep(seconds)
        took, received, link, cpu, link_cpu = (total - earlier for total, earlier in zip(totals(), before))
        return {"MB/s": received / took / 1e6, "CPU s/GB": b.divide(cpu, received / 1e9), "link CPU %": 100 * link_cpu / took,
                "link drops %": 100 * link.dropped / max(link.packets, 1), "segments %": 100 * link.segments / max(link.packets, 1)}
