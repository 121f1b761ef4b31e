"""A network without NAT: its hosts see each person's own address, and answer by way of the address that moves with the node."""

import signal
import subprocess

from doctor_tests import doctor
from lib import OK, expect, run_rap, wait_until
from netns import ip
from network_tests import FAR, SHARED, Site, asked_by, reaches, reaches_from


def test_hosts_of_a_network_without_nat_see_who_comes_and_reach_nobody(env):
    """FAR is the network's router, too."""
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    n1, before = c.net.space_of("n1"), c.looks("n6")
    for name in ("n5", "n6"):
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    said = run_rap(env.rap, "subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--node", "n6", "--address", SHARED,
                   "--nat", "off", "--data-dir", c.a1.dir)
    route = f"ip route add 198.18.0.0/15 via {SHARED}"
    expect(said.rc == OK and route in said.err, "the route that the router needs", said)
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    ip("-n", c.lan, "route", "add", "default", "via", "10.20.0.1")  # where answers get lost
    for space, what in ((c.lan, "who"), (n1, "serve")):
        c.peer(space, what).stdout.readline()
    expect(c.wait_led_by("n5")["nat"] == "off", "what programs are told", c.vpn())
    c.connect()
    own = next(w for w in c.looks("n1").split() if w.startswith(("198.18.", "198.19."))).partition("/")[0]

    def way_back():
        return next((check for check in doctor(c.n5)[1] if check["code"] == "network_no_way_back"), None)
    missing = wait_until(lambda: expect(not reaches(c), "answers come without a route") or way_back(), "the missing way back to be named")
    expect(f"`{route}`" in missing["next"], "what helps", missing)
    c.net.inside(c.lan, *route.split())
    wait_until(lambda: asked_by(c, FAR) == own, "the host to see n1's own address")
    expect(way_back() is None, "doctor sees that answers come back")
    c.n5.wait_for_log(f"address={own} network=office login=node:n1 ")
    expect(not reaches_from(c.lan, own), "a host of the network reaches a service of a person's computer")

    # A router whose own address is outside the network says that a part of it is closed.
    c.net.inside(c.lan, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1")
    ip("-n", c.lan, "address", "add", "192.0.2.1/32", "dev", "sw0")
    ip("-n", c.lan, "route", "replace", "198.18.0.0/15", "via", SHARED, "src", "192.0.2.1")
    ip("-n", c.lan, "route", "add", "prohibit", "10.20.9.0/24")
    ip("-n", c.net.space_of("n5"), "route", "add", "10.20.9.0/24", "via", FAR)
    ping = subprocess.run([*c.n1.prefix, "ping", "-n", "-c", "1", "-W", "5", "10.20.9.9"], capture_output=True, text=True, check=False)
    expect("From 192.0.2.1 " in ping.stdout, "people hear what routers say", ping)
    ip("-n", c.lan, "route", "replace", "198.18.0.0/15", "via", SHARED)

    # The router's route is on the node, too, as DHCP would hand it out.
    c.net.inside(c.net.space_of("n5"), *route.split())
    taken = way_back()
    expect(taken and not reaches(c), "doctor names a route that takes people's answers", taken)
    c.net.inside(c.net.space_of("n5"), *taken["next"].split("`")[1].split())

    # As on a node that is a router, too. Of two chains with the same priority, the later one comes first.
    c.net.inside(c.net.space_of("n5"), "nft", "add table ip own; add chain ip own out { type nat hook postrouting priority 100; };"
                 "add rule ip own out oifname lan masquerade")
    expect(asked_by(c, FAR) == own, "a rule of the node's own host hides people")

    flow = c.peer(n1, "flow", FAR, "--receive")
    flow.stdout.readline()
    for harm, then in ((lambda: c.a1.ok("subnet", "move", "office", "n6"), "n6"), (lambda: c.a1.ok("subnet", "move", "office", "n5"), "n5"),
                       (c.n5.kill9, "n6")):
        harm()
        c.wait_led_by(then)
        wait_until(lambda: asked_by(c, FAR) == own, f"the same address by {then}")
        flow.send_signal(signal.SIGUSR1)
        expect((line := flow.stdout.readline()) == "came\n", f"an open connection goes on by {then}", line)
    c.a1.ok("subnet", "delete", "office", "--yes")
    wait_until(lambda: c.looks("n6") == before, "n6 to be as it was")
    wait_until(lambda: f'"VPN client address released" address={own} ' in c.n6.log(), "the log to say until when", 10)
