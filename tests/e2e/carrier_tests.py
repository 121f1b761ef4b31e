"""A person's own computer where nothing but HTTPS goes out, or only a proxy's: it works all the same, and what is open goes on
when it comes into a better network."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time

from access_tests import offer
from computer_tests import Computer
from enduring import Shell
from lib import OK, USAGE, expect, run_rap, wait_until
from netns import NetCluster, ip
from network_tests import PEER, Site
from node_fallback_tests import PROXY_PORT as PROXY, Squid
from services import Sshd, spawn, talk

HTTPS = 7443

ECHO = """
import socket, threading
def serve(s):
    while b := s.recv(65536):
        s.sendall(b)
    s.close()
l = socket.create_server(("127.0.0.1", 7))
print("ready", flush=True)
while True:
    threading.Thread(target=serve, args=(l.accept()[0],), daemon=True).start()
"""

# Counts the packets with which the node tests UDP. They have a reserved QUIC version.
COUNT_PROBES = """
table ip probes {
    counter direct {}
    counter tunnelled {}
    chain out {
        type filter hook output priority 0;
        meta l4proto udp @th,72,32 0x1a2a3a4a oifname "eth0" counter name direct
        meta l4proto udp @th,72,32 0x1a2a3a4a oifname != "eth0" counter name tunnelled
    }
}
"""


class Office(NetCluster):
    """A cluster with HTTPS and an echo behind n1, and a laptop in a network with a firewall."""

    def __init__(self, env, authorities=1):
        super().__init__(env, "--api", f"0.0.0.0:{HTTPS}")
        self.bootstrap(authorities, nodes=1)
        echo = spawn(env, [*self.n1.prefix, sys.executable, "-c", ECHO], stdout=subprocess.PIPE, text=True)
        expect(echo.stdout.readline() == "ready\n", "the service listens")
        offer(self.a1, "echo", self.n1, "127.0.0.1:7")
        self.laptop = Computer(env, prefix=["ip", "netns", "exec", self.net.host("laptop")])
        self.at = self.net.addresses[f"a{authorities}"]

    def let_out(self, *ways):
        """What else the laptop sends is lost; no way: all goes out."""
        source = f"ip saddr {self.net.addresses['laptop']}"
        rules = "\n".join([*(f"{source} {way} accept" for way in ways), f"{source} drop"] if ways else [])
        self.net.inside(self.net.router, "nft", f"""
            table ip office {{}}
            delete table ip office
            table ip office {{
                chain out {{
                    type filter hook forward priority 0;
                    {rules}
                }}
            }}""")

    def says(self):
        with open(os.path.join(self.laptop.home, ".local/share/rap/demo/node.log"), encoding="utf-8") as f:
            return f.read()

    def goes_by(self, way, times):
        phrase = {"https": "using HTTPS fallback", "udp": "from HTTPS fallback to UDP"}[way]
        wait_until(lambda: self.says().count(phrase) == times, f"packets to go by {way}")


def test_a_computer_works_where_only_https_goes_out(env):
    c = Office(env, authorities=3)  # of which one is in reach
    only_https = f"ip daddr {c.at} tcp dport {HTTPS}"
    c.let_out(only_https)
    c.laptop.log_in(c.a1, HTTPS, "ana", "echo", host=c.at)
    p = c.laptop.start("connect", "echo", "--stdio")
    expect(talk(p) == b"hello\n", "it answers")
    c.goes_by("https", 1)
    c.let_out()
    c.goes_by("udp", 1)
    expect(talk(p, b"x" * 100000) == b"x" * 100000, "the same connection goes on by UDP")
    c.let_out(only_https)
    expect(talk(p, b"y" * 100000) == b"y" * 100000, "and by HTTPS again")
    c.goes_by("https", 2)
    p.stdin.close()
    expect(p.wait(20) == OK, "it ends well", p.stderr.read())
    audited = {e["event_type"]: e["source_address"] for e in c.a1.ok("audit", "list", "--actor", "ana")["items"]}
    expect(audited["access_opened"] == c.net.addresses["laptop"],
           "the audit log has the laptop's address, not that of a relay or of the HTTPS fallback", audited)


class OfficeNetwork(Office, Site):
    """And a whole network, in which the cluster itself is, too."""


def test_a_network_that_the_authority_is_in_does_not_swallow_the_way_by_https(env):
    """The tunnel's packets go by HTTPS to an address that the tunnel covers."""
    c = OfficeNetwork(env)
    c.enroll("n5")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.77.0.0/16", "--node", "n5")
    wait_until(lambda: c.vpn()["state"] == "running", "n5 to lead there")
    c.laptop.environ["RAP_NET_SOCKET"] = c.tunnels(c.laptop.prefix, "laptop")
    c.laptop.log_in(c.a1, HTTPS, "ana", "office", host=c.at)
    c.peer(c.net.space_of("n1"), "serve").stdout.readline()
    p = c.laptop.start("connect", "office")
    expect(p.stdout.readline() == b"10.77.0.0/16\n", "what is reached")

    def reaches():
        return subprocess.run([*c.laptop.prefix, sys.executable, PEER, "reach", c.net.addresses["n1"], "1"], check=False).returncode == 0
    wait_until(reaches, "a host of the network to answer")
    nft = [*c.laptop.prefix, "nft"]
    subprocess.run([*nft, COUNT_PROBES], check=True)
    c.let_out(f"ip daddr {c.at} tcp dport {HTTPS}")
    c.goes_by("https", 1)
    wait_until(reaches, "it to answer by HTTPS")

    def probes(name):
        return json.loads(subprocess.check_output([*nft, "-j", f"list counter ip probes {name}"]))["nftables"][1]["counter"]["packets"]
    wait_until(lambda: probes("direct") + probes("tunnelled"), "a probe of UDP")
    expect(probes("tunnelled") == 0, "no probe enters the tunnel, where an answer would end the fallback")
    p.send_signal(signal.SIGINT)
    said = p.communicate(timeout=20)[1].decode()
    expect("is routed through" in said and "is reachable again" not in said.partition("no active router")[0], "what the person is told", said)


def squid(env, c):
    """Starts a proxy that requires a password, and returns its address."""
    return Squid(env, c.net, HTTPS, password="s3cret").address


def test_a_computer_works_where_only_a_proxy_goes_out(env):
    c = Office(env)
    proxy = squid(env, c)
    c.let_out(f"ip daddr {c.net.addresses['proxy']} tcp dport {PROXY}")
    c.laptop.environ["HTTPS_PROXY"] = f"http://ana:s3cret@{proxy}"
    c.laptop.log_in(c.a1, HTTPS, "ana", "echo", host=c.at)
    p = c.laptop.start("connect", "echo", "--stdio")
    expect(talk(p) == b"hello\n", "it answers")
    c.let_out()
    c.goes_by("udp", 1)
    expect(talk(p) == b"hello\n", "the same connection goes on by UDP")
    p.stdin.close()
    expect(p.wait(20) == OK, "it ends well", p.stderr.read())


def everything_of(laptop):
    """Its processes, as the lid of a laptop stops them."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/environ", "rb") as f:
                found += [int(pid)] if f"HOME={laptop.home}".encode() in f.read().split(b"\0") else []
        except OSError:
            pass
    return found


def test_a_shell_on_a_laptop_outlives_upgrades_sleep_and_other_networks(env):
    c = Office(env)
    sshd = Sshd(env, address="127.0.0.1", prefix=c.n1.prefix, port=2222)
    offer(c.a1, "web1", c.n1, sshd.target, "ssh")
    laptop, program = c.laptop, os.path.join(env.folder, "rap")
    shutil.copy(env.client, program)
    laptop.program, laptop.name = program, "laptop"
    laptop.log_in(c.a1, HTTPS, "ana", "web1", "echo", host=c.at)
    shell = Shell(laptop, sshd)
    before = laptop.nodes()
    shutil.copy(env.client, f"{program}.new")
    os.rename(f"{program}.new", program)
    expect(laptop.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "the new program works")
    wait_until(lambda: laptop.nodes() and not set(laptop.nodes()) & set(before), "the node before to end")
    shell.answers("after an upgrade")
    asleep = everything_of(laptop)
    expect(len(asleep) >= 3, "its node, ssh and what leads there", asleep)
    for pid in asleep:
        os.kill(pid, signal.SIGSTOP)
    time.sleep(8)  # longer than a session lives without its peer
    for pid in asleep:
        os.kill(pid, signal.SIGCONT)
    shell.answers("after a sleep")
    c.let_out("ip daddr 192.0.2.1")
    time.sleep(6)  # longer than a session lives without its peer
    c.let_out()
    shell.answers("after a time without a network")
    c.net.renumber(laptop)
    shell.answers("in another network")
    shell.end()


# --- throttled UDP ---

BLOCK_BYTES = 16384
POLICED = "meta l4proto udp limit rate over 32 kbytes/second"

# Sends numbered blocks at 320 kB/s.
SOURCE = f"""
import contextlib, itertools, socket, threading, time
def serve(s):
    with contextlib.suppress(OSError):
        for n in itertools.count():
            s.sendall(bytes([n % 251]) * {BLOCK_BYTES})
            time.sleep(0.05)
listener = socket.create_server(("127.0.0.1", 19))
print("ready", flush=True)
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"""


class Download(NetCluster):
    """A laptop downloads from the node n1, over one connection."""

    def __init__(self, env, **variables):
        super().__init__(env, "--api", f"0.0.0.0:{HTTPS}")
        self.bootstrap(1, nodes=0)
        self.run_args = []
        self.enroll("n1")
        source = spawn(env, [*self.n1.prefix, sys.executable, "-c", SOURCE], stdout=subprocess.PIPE, text=True)
        expect(source.stdout.readline() == "ready\n", "the service listens")
        self.a1.ok("resource", "create", "source", "--node", "n1", "--protocol", "tcp", "--target", "127.0.0.1:19")
        self.laptop = Computer(env, prefix=["ip", "netns", "exec", self.net.host("laptop")])
        self.laptop.environ |= variables
        self.blocks = 0
        for name in self.net.addresses:  # The router must see single packets.
            ip("-n", self.net.space_of(name), "link", "set", "eth0", "gso_max_segs", "1")

    def begin(self):
        self.laptop.log_in(self.a1, HTTPS, "ana", "source", host=self.net.addresses["a1"])
        threading.Thread(target=self.read, args=(self.laptop.start("connect", "source", "--stdio"),), daemon=True).start()
        self.continues()

    def read(self, process):
        with contextlib.suppress(ValueError):  # The end of the test closes the pipe.
            for self.blocks in itertools.count():
                if process.stdout.read(BLOCK_BYTES) != bytes([self.blocks % 251]) * BLOCK_BYTES:
                    return

    def continues(self, blocks=5):
        goal = self.blocks + blocks
        wait_until(lambda: self.blocks >= goal, "the download to continue intact")

    def rules(self, *rules):
        self.net.inside(self.net.router, "nft", "table ip t {}\ndelete table ip t\ntable ip t {\nchain c {\n"
                        "type filter hook forward priority 0;\n" + "\n".join(rules) + "\n}\n}")

    def drop(self, host, match, directions=("saddr", "daddr")):
        self.rules(*(f"ip {direction} {self.net.addresses[host]} {match} drop" for direction in directions))

    def laptop_status(self):
        return self.laptop.rap("status", "-o", "json").json

    def takes(self, path):
        wait_slowly(lambda: [p["path"] for p in self.laptop_status().get("paths", [])] == [path], f"a {path} path")

    def diagnoses(self):
        return {k["code"] for k in self.laptop.rap("doctor", "-o", "json").json["items"] if k["result"] != "pass"}


def wait_slowly(condition, what):
    """A trial that a busy machine disturbs is repeated after a pause."""
    wait_until(condition, what, limit=120, every=0.5)


def reason(status):
    return status["https_fallback"]["reason"] if status["transport"] == "https" else None


def test_a_client_leaves_throttled_udp_and_returns_within_one_download(env):
    c = Download(env)
    c.begin()
    c.takes("direct")
    c.drop("laptop", POLICED, ["daddr"])
    wait_slowly(lambda: reason(c.laptop_status()) == "throttled", "the client to use HTTPS")
    c.takes("relayed")
    c.continues(100)
    expect("UDP is throttled" in c.laptop.ok("status").out, "the status names the cause")
    expect("throttles UDP" in c.laptop.ok("ping", "source", "--count", "1").err, "ping names the cause")
    expect("udp_throttled" in c.diagnoses(), "doctor names the cause")
    expect(c.n1.status()["transport"] == "udp", "the serving node, whose only client is throttled, stays on UDP")
    c.rules()
    wait_slowly(lambda: c.laptop_status()["transport"] == "udp", "the client to return to UDP")
    c.takes("direct")
    c.continues()


def test_a_serving_node_leaves_udp_that_is_policed_or_very_lossy(env):
    c = Download(env)
    c.begin()
    for match, directions in ((POLICED, ["saddr"]), ("meta l4proto udp numgen random mod 100 < 50", ["saddr", "daddr"])):
        c.drop("n1", match, directions)
        wait_slowly(lambda: reason(c.n1.status()) == "throttled", "the node to use HTTPS")
        c.takes("relayed")
        c.continues(100)
        expect(c.laptop_status()["transport"] == "udp", "its client stays on UDP")
        c.rules()
        wait_slowly(lambda: c.n1.status()["transport"] == "udp", "the node to return to UDP")
        c.takes("direct")


def test_loss_that_tcp_shares_is_reported_and_keeps_udp(env):
    c = Download(env)
    c.begin()
    c.drop("laptop", "numgen random mod 100 < 20", ["daddr"])
    wait_slowly(lambda: " has heavy packet loss: " in c.laptop.ok("status").out, "the status to report the loss")
    expect("heavy_loss" in c.diagnoses(), "doctor reports the loss")
    for _ in range(20):  # longer than a trial
        c.continues(10)
        expect(reason(c.laptop_status()) != "throttled", "the client stays on UDP")


def test_a_forced_fallback_sends_no_udp_from_a_client_or_a_node(env):
    c = Download(env, RAP_HTTPS_FALLBACK="always")
    n2 = c.add("n2")
    c.rules(f"ip saddr {{ {c.net.addresses['laptop']}, {c.net.addresses['n2']} }} meta l4proto udp counter")
    joined = run_rap(*n2.prefix, n2.rap, "join", "--token-file", c.token("--auto-approve")[0], "--name", "n2",
                     "--https-fallback", "always", "--data-dir", n2.dir)
    expect(joined.rc == OK and "no response" not in joined.err, "n2 joins", joined)
    n2.start()
    c.begin()
    expect(reason(n2.status()) == reason(c.laptop_status()) == "forced", "both report the setting")
    counted = ip("netns", "exec", c.net.router, "nft", "list table ip t")
    expect("packets 0 " in counted, "neither has sent UDP", counted)
    expect("https_forced" in c.diagnoses(), "doctor names the setting")
    c.laptop.environ["RAP_HTTPS_FALLBACK"] = "yes"
    refused = c.laptop.rap("status")
    expect(refused.rc == USAGE and "RAP_HTTPS_FALLBACK: expected" in refused.err, "a wrong value is refused", refused)
    del c.laptop.environ["RAP_HTTPS_FALLBACK"]
    c.takes("direct")
    c.continues()
