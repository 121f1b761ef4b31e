"""SSH, a bulk copy and a subnet over a link with a small MTU. Each case narrows the link in the middle of the transfers,
and then restarts both ends, so that new sessions must cross it too. The short form runs a sample of the table."""

import getpass
import itertools
import os
import threading
import time
from typing import NamedTuple

from access_tests import offer
from doctor_tests import doctor
from lib import OK, Failure, expect, wait_until
from namespace_sockets import connect, listen
from nat_lab import NatLab, NatPair, NatSite
from services import Sshd

BULK_BYTES, SMALL_BYTES = 3 << 20, 256 << 10
STALL_LIMIT_S = 45
SUBNET_PORT = 7002


class Case(NamedTuple):
    mtu: int
    place: str
    path: str
    icmp: bool


TABLE = [Case(*row) for row in itertools.product((1500, 1400, 1280, 1200), ("client", "node", "relay"), ("direct", "relayed"), (True, False))]
SAMPLE = [Case(1280, "client", "relayed", True), Case(1280, "node", "relayed", False), Case(1200, "client", "direct", False),
          Case(1200, "node", "relayed", False)]


class Transfer:
    """Reads `size` bytes in a thread. With `write`, another thread sends them, and they must come back unchanged."""

    def __init__(self, name, size, read, write=None, messages=lambda: ""):
        self.name, self.size, self.messages = name, size, messages
        self.wanted, self.got = os.urandom(size) if write else bytes(size), bytearray()
        self.moved_at, self.longest_stall_s = time.monotonic(), 0
        self.reader = threading.Thread(target=self.read_all, args=(read,), daemon=True)
        self.reader.start()
        if write:
            threading.Thread(target=write, args=(self.wanted,), daemon=True).start()

    def read_all(self, read):
        while len(self.got) < self.size and (data := read(65536)):
            now = time.monotonic()
            self.longest_stall_s = max(self.longest_stall_s, now - self.moved_at)
            self.moved_at = now
            self.got += data

    def wait_for(self, count):
        began = time.monotonic()
        while len(self.got) < count and self.reader.is_alive() and time.monotonic() - max(began, self.moved_at) < STALL_LIMIT_S:
            self.reader.join(0.01)
        if len(self.got) < count:
            raise Failure(f"{self.name} stopped after {len(self.got)} of {self.size} bytes: {self.messages()}")

    def finish(self):
        self.wait_for(self.size)
        expect(self.got == self.wanted, f"{self.name} delivers the right bytes")
        return self.longest_stall_s


class Link:
    """The wire from the lab's router to a site or a host. Both ends report ICMP errors if their interface has the MTU."""

    def __init__(self, lab, wire, space, nic):
        self.lab, self.wire, self.ends = lab, wire, ((lab.net.router, wire), (space, nic))

    def set_mtu(self, mtu):
        for space, nic in self.ends:
            self.lab.sh(space, f"ip link set {nic} mtu {mtu}")

    def narrow(self, case):
        if case.icmp:
            self.set_mtu(case.mtu)
            return
        self.lab.sh(self.lab.net.router, f"""nft 'add table ip hole-{self.wire}
            add chain ip hole-{self.wire} f {{ type filter hook forward priority 0; }}
            add rule ip hole-{self.wire} f iifname {self.wire} meta length > {case.mtu} drop
            add rule ip hole-{self.wire} f oifname {self.wire} meta length > {case.mtu} drop'""")

    def widen(self):
        self.set_mtu(1500)
        self.lab.sh(self.lab.net.router, f"nft 'add table ip hole-{self.wire}; delete table ip hole-{self.wire}'")


def send_packets_singly(lab, space):
    """Otherwise a burst of small packets crosses the lab as one large packet."""
    lab.sh(space, "ip link set eth0 gso_max_segs 1")


def process_transfer(name, size, process, upload):
    def write(data):
        process.stdin.write(data)
        process.stdin.flush()

    def messages():
        printed.extend(process.stderr.read() or b"")
        return printed.decode()
    printed = bytearray()
    os.set_blocking(process.stderr.fileno(), False)
    return Transfer(name, size, process.stdout.read1, write if upload else None, messages)


class Trial:
    """A client and a node behind NATs of their own. The node serves SSH, an echo service and its LAN."""

    def __init__(self, lab, case):
        self.lab, self.case = lab, case
        nat = "keep" if case.path == "direct" else "random"
        office = NatSite(lab, nat, f"10.20.{TABLE.index(case)}")
        self.pair = pair = NatPair(lab, nat, office, tunnels=True)
        for space in (pair.client_space, pair.node_space):
            send_packets_singly(lab, space)
        self.limit_downloads("30mbit")
        self.shell = f"shell-{pair.node.name}"
        self.sshd = Sshd(lab.env, prefix=pair.node.prefix, name=self.shell, port=22)
        offer(lab.a1, self.shell, pair.node, self.sshd.target, "ssh")
        lab.a1.ok("grant", "create", "--user", pair.user, "--resource", self.shell)
        self.subnet = pair.publish("lan")
        self.server = listen(office.router, office.ip(1), SUBNET_PORT)
        site = pair.home if case.place == "client" else office
        self.link = (Link(lab, lab.net.wires["a1"], lab.net.space_of("a1"), "eth0") if case.place == "relay"
                     else Link(lab, site.wire, site.router, "wan"))
        pair.open_tunnel(self.subnet)
        pair.connect().wait_path(case.path)
        self.transfers = []

    def limit_downloads(self, rate):
        self.lab.sh(self.pair.home.router, f"tc qdisc replace dev lan root tbf rate {rate} burst 32k latency 30ms")

    def start_transfers(self, size):
        """Each connection stays open after its last byte. Relayed packets cross a link of 1,200 bytes in fragments until
        the session with the relay closes, so a transfer can finish before its path is lost."""
        pair = self.pair
        ssh = pair.client.start("ssh", f"{getpass.getuser()}@{self.shell}", "-i", self.sshd.key,
                                f"head -c 1 >/dev/null; head -c {size} /dev/zero; exec cat")
        copy = pair.client.start("connect", pair.service, "--stdio")
        ssh.stdin.write(b"\n")
        ssh.stdin.flush()
        self.transfers = [process_transfer(f"{self.case}: SSH", size, ssh, upload=False)]
        self.transfers[0].wait_for(1)
        self.transfers.append(process_transfer(f"{self.case}: the copy", size, copy, upload=True))
        near = connect(pair.client_space, pair.office.ip(1), SUBNET_PORT, timeout=STALL_LIMIT_S)
        far = self.server.accept()[0]
        self.transfers.append(Transfer(f"{self.case}: the subnet", size, near.recv, far.sendall))
        for transfer in self.transfers:
            transfer.wait_for(1)

    def finish_transfers(self):
        return max(transfer.finish() for transfer in self.transfers)

    def restart(self):
        self.pair.client.end()
        self.pair.node.stop()
        self.pair.node.start()
        self.pair.open_tunnel(self.subnet)

    def check_doctor(self):
        """A path of 1,280 bytes needs no attention, and doctor names a smaller one."""
        checks = doctor(self.pair.node)[1] if self.case.place == "node" else self.pair.client.rap("doctor", "-o", "json").json["items"]
        checks = [check for check in checks if check["check"] == "mtu"]
        wanted = "ok" if self.case.mtu >= 1280 else "mtu_black_hole"
        expect({check["code"] for check in checks} == {wanted}, f"{self.case}: doctor reports {wanted}", checks)

    def close(self):
        self.pair.client.end()
        self.pair.node.stop()


def run_together(lab, cases):
    """The cases either have links of their own, or all narrow the relay's link in the same way."""
    trials = lab.in_parallel(cases, lambda case: Trial(lab, case))
    narrowed = set()

    def during(trial):
        trial.start_transfers(BULK_BYTES)
        if shared:
            shared.wait()
        expect(len(trial.transfers[-1].got) < BULK_BYTES, f"{trial.case}: a transfer is under way")
        with lock:
            if trial.link.wire not in narrowed:
                narrowed.add(trial.link.wire)
                trial.link.narrow(trial.case)
        stall_s = trial.finish_transfers()
        trial.restart()
        trial.start_transfers(SMALL_BYTES)
        trial.finish_transfers()
        trial.check_doctor()
        print(f"{trial.case}: longest stall {stall_s:.1f} s")
        trial.close()
    lock, shared = threading.Lock(), threading.Barrier(len(trials), timeout=STALL_LIMIT_S) if cases[0].place == "relay" else None
    lab.in_parallel(trials, during)
    trials[0].link.widen()


def test_ssh_copy_and_subnet_work_on_every_narrow_link(env):
    lab = NatLab(env)
    send_packets_singly(lab, lab.net.space_of("a1"))
    if not env.long:
        run_together(lab, SAMPLE)
        return

    def group(case):
        return case.mtu, case.icmp, case.place == "relay"
    for _, cases in itertools.groupby(sorted(TABLE, key=group), group):
        run_together(lab, list(cases))


def test_download_on_a_narrow_link_without_fallback_reports_the_lost_path(env):
    lab = NatLab(env)
    send_packets_singly(lab, lab.net.space_of("a1"))
    trial = Trial(lab, Case(1200, "client", "direct", False))
    home = trial.pair.home.router
    trial.limit_downloads("2mbit")  # At full speed, the first download can end before the link is narrow.
    trial.start_transfers(BULK_BYTES)
    lab.sh(home, "nft 'add table ip no-tcp; add chain ip no-tcp f { type filter hook forward priority 0; }; "
                 "add rule ip no-tcp f oifname wan meta l4proto tcp drop'")
    trial.link.narrow(trial.case)
    expect(all(len(transfer.got) < BULK_BYTES for transfer in trial.transfers), "the transfers are under way")
    trial.limit_downloads("30mbit")
    for transfer in trial.transfers[:2]:
        wait_until(lambda: "lost the path" in transfer.messages(), f"{transfer.name} to report the lost path", STALL_LIMIT_S)
    checked = trial.pair.client.rap("doctor", "-o", "json")
    expect(checked.rc != OK and "mtu_black_hole" in [c["code"] for c in checked.json["items"] if c["result"] == "fail"], "doctor fails", checked)
    trial.link.widen()
    trial.finish_transfers()
    wait_until(lambda: "reconnected to" in trial.transfers[1].messages(), "the copy to report the restored path")
