"""The rap-net of a subnet gateway: its cost, its device settings, and what happens when it stalls."""

import contextlib
import os
import signal
import subprocess
import time

from lib import expect, wait_until
from net_helper_argument_tests import refusals
from net_helper_tests import Host
from netns import ip
from network_tests import SHARED, Site

HOLD = f"hold 5000 10.20.0.0/16 {SHARED}"


def children(pid):
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as f:
        return [int(child) for child in f.read().split()]


def gateway(env):
    """Returns a host whose rap-net runs with netprobe.c, a gateway's connection, and the process that serves it."""
    h = Host(env)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
    h.path += "2"
    listener = subprocess.Popen([*h.prefix, "env", f"LD_PRELOAD={os.path.dirname(env.rap)}/tests/libnetprobe.so",
                                 f"RAP_NET_PROBE={env.folder}", h.program, "--listen", h.path], preexec_fn=env.child_setup)
    env.helpers.append(listener)
    wait_until(h.is_listening, "rap-net to listen")
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    node, answer = h.ask("lead", kept=tunnels)
    expect(answer.startswith("ok "), "the gateway has a tunnel", answer)
    return h, node, children(listener.pid)[-1]


@contextlib.contextmanager
def stopped(pid):
    def state():
        with open(f"/proc/{pid}/stat", encoding="ascii") as f:
            return f.read().rpartition(")")[2].split()[0]
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_until(lambda: state() == "T", "rap-net to stop")
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def test_gateway_renewals_cost_the_same_beside_a_large_nftables_set(env):
    h, node, pid = gateway(env)

    def bytes_per_renewal(count=100):
        before = os.path.getsize(f"{env.folder}/netfilter")
        for _ in range(count):
            expect(refusals(node, HOLD) == "", "the renewal is accepted")
        return (os.path.getsize(f"{env.folder}/netfilter") - before) / count
    bytes_per_renewal(2)  # The first request creates the rules.
    alone = bytes_per_renewal()
    blocked = ",".join(f"11.{i >> 7}.{(i & 127) * 2}.0/24" for i in range(20000))
    with stopped(pid):  # The socket's buffer then limits the notifications that rap-net receives about the new set.
        subprocess.run([*h.prefix, "nft", "-f", "-"], text=True, check=True,
                       input=f"table inet filter {{ set blocked {{ type ipv4_addr; flags interval; elements = {{ {blocked} }}; }}; }}\n")
    bytes_per_renewal(2)
    beside = bytes_per_renewal()
    # One listing of the set has more than 500 kB, so it would add 5 kB to this average.
    expect(0 < alone < 4000 and 0 < beside < alone + 500, "a renewal exchanges the same few bytes with nftables", alone, beside)
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        child_faults = int(f.read().rpartition(")")[2].split()[8])  # cminflt, which counts the children that have exited
    expect(not children(pid) and child_faults == 0, "rap-net has started no process", children(pid), child_faults)


def test_gateway_disables_lro_on_the_devices_that_forward(env):
    h, node, _ = gateway(env)
    ip("-n", h.space, "link", "add", "br0", "up", "type", "bridge")
    ip("-n", h.space, "link", "set", "far", "master", "br0")
    ip("-n", h.space, "address", "add", "10.30.0.15/16", "dev", "br0")
    for device in ("lan", "far", "eth0"):
        with open(f"{env.folder}/lro-{device}", "w", encoding="ascii"):
            pass

    def with_lro():
        return {name.removeprefix("lro-") for name in os.listdir(env.folder) if name.startswith("lro-")}
    refusals(node, HOLD)
    expect(with_lro() == {"far", "eth0"}, "LRO is off on the subnet's device only", with_lro())
    refusals(node, "hold 5000 10.30.0.0/16 -")
    expect(with_lro() == {"eth0"}, "LRO is off on a device below the subnet's device", with_lro())


def test_hold_that_expired_in_the_queue_takes_no_address(env):
    h, node, pid = gateway(env)
    with stopped(pid):
        node.send(f"hold 2000 10.20.0.0/16 {SHARED}".encode())
        time.sleep(2.1)  # The request must become older than its period.
    expect(refusals(node, "hold 0 10.20.0.0/16 " + SHARED) == "", "the expired request is not an error")
    expect(SHARED not in ip("-n", h.space, "address"), "the host does not take the address, which a standby may have by now")
    expect(refusals(node, HOLD) == "" and SHARED in ip("-n", h.space, "address"), "a current request takes the address")


def test_standby_replaces_a_gateway_whose_rap_net_has_stalled(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    c.office("--address", SHARED)
    with stopped(children(c.n5.helper.pid)[0]):
        c.wait_led_by("n6")
    wait_until(lambda: c.a1.cli("subnet", "move", "office", "n5").rc == 0, "the move back to n5")
    c.wait_led_by("n5")
