"""Routers that lose IPv6 or never had it: the IPv4 part continues, a standby takes over, and the cause is reported."""

import subprocess

from doctor_tests import doctor
from lib import expect, items, wait_until
from netns import ip
from network_tests import Site, reaches

FAR6, BEYOND6, LAB6 = "fd00:1::9", "fd00:1::77", "fd00:2::9"


def plug_in_ipv6(c, name):
    for prefix in ("fd00:1::", "fd00:2::"):
        ip("-n", c.net.space_of(name), "address", "add", f"{prefix}1{name[1]}/64", "dev", "lan", "nodad")


def start_site(c, *routers):
    c.init()
    c.enroll("n1")
    for address in (FAR6, LAB6):
        ip("-n", c.lan, "address", "add", f"{address}/64", "dev", "sw0", "nodad")
    for name in routers:
        c.enroll(name)
        plug_in_ipv6(c, name)
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--network", "fd00:1::/64", "--node", "n5")
    c.a1.ok("subnet", "create", "lab", "--network", "fd00:2::/64", *(word for name in routers for word in ("--node", name)))
    for name in ("office", "lab"):
        c.a1.ok("grant", "create", "--node", "n1", "--resource", name)


def wait_listed(c, name, state, router, detail):
    def listed():
        v, = (v for v in items(c.a1.cli("subnet", "list")) if v["name"] == name)
        return (v["state"], v["owner_name"]) == (state, router) and (v["detail"] or "").partition(": upgrade")[0] == detail
    wait_until(listed, f"{name} to be {state} on {router} with the detail '{detail}'")


def pings(c, address, size=56):
    return subprocess.run([*c.n1.prefix, "ping", "-c", "1", "-W", "0.5", "-s", str(size), address],
                          capture_output=True, check=False).returncode == 0


def test_router_that_loses_ipv6_keeps_ipv4_and_says_why(env):
    c = Site(env)
    start_site(c, "n5", "n6")
    wait_listed(c, "office", "running", "n5", "")
    wait_listed(c, "lab", "running", "n5", "")
    c.connect()
    c.connect("lab", "fd00:2::/64")
    wait_until(lambda: pings(c, FAR6) and pings(c, LAB6), "both subnets to be reached")

    n5 = c.net.space_of("n5")
    c.net.inside(c.lan, "sh", "-c", "sysctl -qw net.ipv6.conf.all.forwarding=1; ip link add narrow mtu 1280 up type veth peer name end;"
                 f"ip link set end up; ip route add {BEYOND6} dev narrow")
    ip("-n", n5, "route", "add", BEYOND6, "via", FAR6)
    wait_until(lambda: pings(c, BEYOND6, 1400) or "mtu 1280" in ip("-n", c.net.space_of("n1"), "route", "get", BEYOND6),
               "the client to learn the MTU of a link behind the router")

    c.net.inside(n5, "sysctl", "-qw", "net.ipv6.conf.all.disable_ipv6=1")
    wait_listed(c, "office", "running", "n5", "IPv4 only: IPv6 is disabled on this host")
    wait_until(lambda: reaches(c), "the IPv4 part to continue")
    failed, _ = doctor(c.n5)
    expect("IPv6 is disabled on this host" in failed.get("network_no_ipv6", {}).get("text", ""), "the doctor names the cause", failed)
    wait_listed(c, "lab", "running", "n6", "")
    wait_until(lambda: pings(c, LAB6), "the standby to route the subnet that has only IPv6")

    c.net.inside(n5, "sysctl", "-qw", "net.ipv6.conf.all.disable_ipv6=0")
    wait_listed(c, "office", "running", "n5", "IPv4 only: this host has no route to the IPv6 prefix")
    plug_in_ipv6(c, "n5")
    wait_listed(c, "office", "running", "n5", "")
    wait_until(lambda: pings(c, FAR6), "IPv6 to return to the open tunnel")
    expect("network_no_ipv6" not in doctor(c.n5)[0], "the doctor passes again")
