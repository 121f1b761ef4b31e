"""Route policies of a network: what is reached, what goes around the tunnel, and what is refused."""

import contextlib
import json
import os
import subprocess
import sys

from lib import OK, expect, items, run_rap, wait_until
from netns import ip
from network_tests import FAR, Site, asked_by, reaches

OTHER = "10.20.7.9"
# Says how a connection ends, or that it is there. "listen": it only hears; "udp": a datagram.
TRY = """
import errno, socket, sys
host, way = sys.argv[1:]
s = socket.socket(type=socket.SOCK_DGRAM if way == "udp" else socket.SOCK_STREAM)
s.settimeout(10)
try:
    s.connect((host, 7000))
    s.send(b"r")
    s.recv(1)
    print("there", flush=True)
    while way == "listen" and s.recv(65536):
        pass
except OSError as e:
    print(errno.errorcode.get(e.errno, "silence"))
"""


def test_policies_decide_what_of_a_network_is_reached_also_for_open_connections(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    ip("-n", c.lan, "address", "add", f"{OTHER}/16", "dev", "sw0")
    # The usual way of n1 leads to another host with the address FAR.
    ip("-n", c.net.router, "address", "add", f"{FAR}/32", "dev", "lo")
    c.peer(c.net.router, "who").stdout.readline()
    before = c.looks("n1")
    c.a1.ok("mesh", "set", "--overlay", "on", "--yes")
    c.office()

    def route(*args):
        return c.a1.ok("vpn", "route", "office", *args)

    def begin(host, way):
        env.helpers.append(subprocess.Popen([*c.n1.prefix, sys.executable, "-c", TRY, host, way], stdout=subprocess.PIPE, text=True,
                                            preexec_fn=env.child_setup))
        return env.helpers[-1].stdout

    def tried(host, way="tcp"):
        return begin(host, way).readline().strip()

    for why, *args in (("which is 10.20.0.0/16", "10.30.0.0/24", "--action", "refuse"),
                       ("reach, around or refuse", OTHER, "--action", "deny"),
                       ("1 to 65535", OTHER, "--action", "refuse", "--priority", "0")):
        r = c.a1.cli("vpn", "route", "office", *args)
        expect(r.rc != OK and why in r.err + r.out, f"it says \"{why}\"", args, r.out, r.err)

    route(FAR, "--action", "around")
    route("10.20.7.0/24", "--action", "reach", "--class", "interactive")
    p = c.connect()
    wait_until(lambda: asked_by(c, FAR) == c.net.addresses["n1"], "a part to go the usual way")
    ip("-n", c.net.space_of("n1"), "route", "add", FAR, "dev", "rap0")
    expect(tried(FAR) == "ECONNREFUSED", "the node forwards what was to go around, for a host that sends it there")
    ip("-n", c.net.space_of("n1"), "route", "delete", FAR, "dev", "rap0")
    c.a1.ok("vpn", "unroute", "office", FAR)
    wait_until(lambda: reaches(c), "the part to go by the tunnel again")

    def class_is(name):
        return c.n5.ok("route", "explain", c.n1.status()["node_id"])["data_class"] == name
    download = begin(OTHER, "listen")
    expect(download.readline() == "there\n", "a host is reached")
    wait_until(lambda: class_is("interactive"), "what comes from there to have its class")
    wait_until(lambda: reaches(c) and class_is("bulk"), "the least urgent class to count")

    route("10.20.7.0/24", "--action", "refuse")
    expect((end := download.readline()) == "ECONNRESET\n", "an open connection ends at once", end)
    expect((tried(OTHER), tried(OTHER, "udp")) == ("ECONNREFUSED", "EHOSTUNREACH") and reaches(c), "that part alone is refused, at once")
    c.a1.ok("vpn", "move", "office", "n6")
    c.wait_led_by("n6")
    wait_until(lambda: reaches(c), "the next node to lead there")
    expect(tried(OTHER) == "ECONNREFUSED", "the next node refuses it, too")
    route("10.20.0.0/17", "--action", "reach", "--priority", "7")
    wait_until(lambda: tried(OTHER) == "there", "the lower priority to decide")

    routes = c.a1.ok("vpn", "show", "office")["routes"]
    expect(routes == [{"cidr": "10.20.0.0/17", "action": "reach", "priority": 7, "qos_class": None},
                      {"cidr": "10.20.7.0/24", "action": "refuse", "priority": 100, "qos_class": None}], "the policies", routes)
    shown = run_rap(env.rap, "vpn", "show", "office", "--data-dir", c.a1.dir, "-o", "table").out
    expect(["10.20.7.0/24", "refuse", "100", "-"] in [line.split() for line in shown.splitlines()], "what people see", shown)
    removed, = [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "vpn_route_removed"]
    details = json.loads(removed["details"]) if isinstance(removed["details"], str) else removed["details"]
    expect((details["cidr"], details["action"]) == (f"{FAR}/32", "around"), "what the audit keeps", removed)
    route("10.20.200.0/24", "--action", "around")
    said = [""]
    os.set_blocking(p.stderr.fileno(), False)

    def hears(text):
        with contextlib.suppress(BlockingIOError):
            said[0] += os.read(p.stderr.fileno(), 4096).decode()
        return text in said[0]
    wait_until(lambda: hears("around 10.20.200.0/24"), "the person to hear of it")
    p.kill()
    wait_until(lambda: c.looks("n1") == before, "n1 to be as it was")
