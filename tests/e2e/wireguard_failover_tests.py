"""A WireGuard gateway with two members, behind the manual's keepalived configuration."""

import os
import pathlib
import select
import signal
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from gateway_group import FAILOVER_LIMIT, HEALTH_PORT, OFFICE_HOST, PORT, ROLE, GatewayGroup
from lib import DEGRADED, OK, expect, items, run_rap, wait_until
from namespace_sockets import connect
from upgrading import upgrade_at_once, using_release, wait_for_the_level

LAST_RELEASE_WITHOUT_GROUPS = "76be9ee4"
PREEMPT_DELAY = 15


def start_group(env):
    """Returns the cluster, with a standby and without keepalived, and two devices. The first has an exit node."""
    c = GatewayGroup(env)
    devices = [c.add_device("ana", "--exit", "out"), c.add_device("bob")]
    c.prepare_standby()
    c.add_standby()
    return c, devices


def expect_failover(c, devices, what, fault, successor, limit=FAILOVER_LIMIT):
    """The devices have open connections, so the former member has packets to send to them."""
    services = [device.wait_reach_all() for device in devices]
    connections = [device.open(address) for device, service in zip(devices, services) for address in (service, OFFICE_HOST)]
    start = time.monotonic()
    fault()

    def reach_successor(device):
        def reached():
            has_moved = c.floating.holds(successor)
            service = device.reach_all()
            return has_moved and service
        return wait_until(reached, f"a device to reach everything after {what}", limit)
    with ThreadPoolExecutor() as threads:
        seen = list(threads.map(reach_successor, devices))
    seconds = time.monotonic() - start
    print(f"{what}: {seconds:.1f} s")
    expect(seconds < limit, f"the devices work again in time after {what}", seconds)
    expect(seen == services, "the service keeps its address", seen, services)
    for device in devices:
        expect((endpoint := device.endpoint()) == f"{c.floating.address}:{PORT}", "a device keeps the floating address", endpoint)
    for s in connections:
        s.close()


def lease_holders(c):
    return {lease["entry_node_name"] for lease in items(c.a1.cli("lease", "list"))}


def test_wireguard_standby_serves_unchanged_files_when_the_active_node_is_killed(env):
    c = GatewayGroup(env)
    ana, bob, eve = c.add_device("ana", "--exit", "out"), c.add_device("bob"), c.add_device("eve")
    service = eve.turn_on(c.g1).wait_reach_all()

    c.prepare_standby()
    expect(eve.turn_on(c.g2).lookup("db1.rap") is None, "a node outside the group serves no device, although it has the key")
    expect((seen := lease_holders(c)) == {"g1"}, "a node outside the group has no lease", seen)
    expect((r := c.g2.cli("status", "--check", "--role", ROLE)).rc == DEGRADED and "pool add" in r.err, "its check fails", r)
    c.add_standby()
    expect(c.g2.cli("status", "--check", "--role", ROLE).rc == OK, "a member's check passes")
    c.floating.start()
    expect(eve.turn_on(c.g2).wait_reach_all() == service, "both members give the service one address")

    c.owners["eve"].ok("device", "wireguard", "remove", "phone", "--yes")
    for node in c.members:
        wait_until(lambda node=node: eve.turn_on(node).lookup("www.example.com") is None, f"{node.name} to refuse the revoked device", 10)
        expect(bob.turn_on(node).wait_reach_all() == service, f"{node.name} serves another device")

    active = c.floating.wait_holder()
    standby, = set(c.members) - {active}
    expect_failover(c, [ana.turn_on(), bob.turn_on()], "the node is killed", active.kill9, standby)


def test_wireguard_devices_follow_the_floating_address_after_a_cut_link_and_back(env):
    c, devices = start_group(env)
    first, second = c.start_keepalived()
    for device in devices:
        device.turn_on()
    expect_failover(c, devices, "the link is cut", lambda: c.floating.cut(first, silently=True), second)
    c.floating.mend(first)
    wait_until(first.is_ready, "the first member to reach the authority again")
    # The first member still has the devices' former sessions, connections and tunnels.
    if c.floating.wait_holder() is first:
        first, second = second, first
    expect_failover(c, devices, "keepalived is stopped", lambda: c.floating.stop(second), first)
    c.floating.start(second)
    expect(c.floating.wait_holder() is first, "the address stays when a member returns")
    expect_failover(c, devices, "the carrier is lost", lambda: c.floating.cut(first), second)


def test_wireguard_guard_against_roaming_returns_after_a_firewall_reload(env):
    """Debian's nftables.conf begins with `flush ruleset`."""
    c = GatewayGroup(env)
    space = c.net.space_of("g1")

    def guard():
        return run_rap("ip", "netns", "exec", space, "nft", "list", "table", "inet", "rap_gateway_guard").out
    expect(f"udp sport {PORT}" in (before := guard()), "the guard has the rule against roaming", before)
    c.net.inside(space, "nft", "flush ruleset")
    wait_until(lambda: guard() == before, "the guard to return", 10)


def test_wireguard_device_keeps_receiving_from_the_floating_address_when_other_devices_change(env):
    """The device only receives, so the gateway cannot learn from a new packet which of its addresses the device uses."""
    c = GatewayGroup(env)
    ana = c.add_device("ana")
    c.floating.start(c.g1).wait_holder([c.g1])
    service = ana.turn_on().wait_reach_all()
    peers = c.peer_count(c.g1)
    with ana.open(service) as connection:
        def expect_delivery(others, what):
            wait_until(lambda: c.peer_count(c.g1) == peers + others, f"WireGuard's peers to change after {what}")
            c.office_clients[-1].sendall(b"!")
            expect(select.select([connection], [], [], 5)[0] and connection.recv(1) == b"!", f"data arrives after {what}")
        c.add_device("bob")
        c.add_device("eve")
        expect_delivery(2, "devices are added")
        for user in ("bob", "eve"):
            c.owners[user].ok("device", "wireguard", "remove", "phone", "--yes")
        expect_delivery(0, "devices are removed")


def health_status(c, node):
    """What a load balancer on another host sees."""
    try:
        with connect(c.net.router, c.net.addresses[node.name], HEALTH_PORT, timeout=1) as s:
            s.sendall(f"GET /readyz/{ROLE} HTTP/1.0\r\n\r\n".encode())
            return int(s.recv(12)[9:])
    except TimeoutError:
        return "timeout"


def test_wireguard_readiness_fails_while_a_process_is_frozen_and_a_copied_key_is_checked(env):
    c = GatewayGroup(env)
    g1, g2 = c.members
    g1.stop()
    g1.start(args=("--health", f"0.0.0.0:{HEALTH_PORT}"))
    for process, reason in (("__gateway", "gateway process does not respond"), ("wireguard-go", "wireguard-go does not respond"),
                            ("rap-net", "rap-net or")):
        wait_until(lambda: health_status(c, g1) == 200, "the check to pass")
        start = time.monotonic()
        c.send_signal(g1, process, signal.SIGSTOP)
        wait_until(lambda: health_status(c, g1) == 503, f"the check to fail while {process} is frozen", 12)
        print(f"{process} is frozen: {time.monotonic() - start:.1f} s")
        expect(reason in (seen := c.readiness(g1)), "the reason", seen)
        c.send_signal(g1, process, signal.SIGCONT)
    wait_until(lambda: health_status(c, g1) == 200, "the check to pass")
    g1.freeze()
    expect(health_status(c, g1) == "timeout", "a frozen node does not answer")
    g1.thaw()

    ana = c.add_device("ana")
    c.a1.ok("node", "role", "add", "g2", ROLE, "--yes")
    c.wait_readiness(g2, "copy its wireguard.key")
    key = pathlib.Path(g2.dir, "wireguard.key")
    key.chmod(0o644)
    key.write_bytes(pathlib.Path(g1.dir, "wireguard.key").read_bytes().replace(b"\n", b"\r\n") + b"\r\n")
    wait_until(lambda: "chmod 600" in g2.cli("doctor").out, "rap doctor to name the file's mode")
    key.chmod(0o600)
    c.add_standby()
    ana.turn_on(g2).wait_reach_all()
    key.unlink()
    wait_until(lambda: "is missing: restore it" in g2.cli("doctor").out, "rap doctor to name the missing file")
    expect(c.readiness(g2) == "ready", "a member serves with the key that it has read")


def test_wireguard_address_leaves_an_isolated_member_and_stays_during_a_control_plane_outage(env):
    c, devices = start_group(env)
    first, second = c.start_keepalived()
    for device in devices:
        device.turn_on()

    def isolate():
        for node in (c.a1, c.s1):
            c.net.cut(first, node)
    expect_failover(c, devices, "the member is isolated", isolate, second, 120)
    for node in (c.a1, c.s1):
        c.net.mend(first, node)
    wait_until(first.is_ready, "the isolated member to reach the authority again")

    c.a1.kill9()
    for node in c.members:
        wait_until(lambda node=node: not node.is_ready(), f"{node.name} to notice the outage", 60)
    deadline = time.monotonic() + PREEMPT_DELAY + 5
    while time.monotonic() < deadline:
        expect(c.floating.holds(second) and c.readiness(first) == c.readiness(second) == "ready", "the address stays during an outage")
        devices[0].reach_all()

    # The first member has leases from the time when it was active.
    expect_failover(c, devices, "the node is killed during the outage", second.kill9, first)


def doctor_output(node):
    return run_rap(*node.prefix, node.rap, "doctor", "-o", "json", "--data-dir", node.dir).out


def test_wireguard_file_of_76be9ee4_stays_valid_after_the_upgrade_and_on_a_standby(env):
    with using_release(env, LAST_RELEASE_WITHOUT_GROUPS):
        c = GatewayGroup(env)
        wait_for_the_level(c.a1)
        ana = c.add_device("ana", "--exit", "out").turn_on(c.g1)
    hashed = ana.wait_reach_all()
    # After a hash collision, only this file knows a service's address.
    c.g1.stop()
    addresses = pathlib.Path(c.g1.dir, "wireguard.addresses")
    resource_id, address = struct.unpack("=16sI", addresses.read_bytes())
    addresses.write_bytes(struct.pack("=16sI", resource_id, address ^ 0x100))
    c.g1.start()
    expect((service := ana.wait_reach_all()) != hashed, "the release takes the address from its file")
    leases = {lease["id"] for lease in items(c.a1.cli("lease", "list"))}

    c.stop_all()
    for node in c.members:
        c.end_net_helper(node)
        node.rap = env.rap
        c.start_net_helper(node)
    upgrade_at_once(c)
    wait_until(lambda: not os.path.exists(addresses), "the authorities to have the addresses")
    expect(ana.wait_reach_all() == service, "the service keeps its address at the new level")
    active = {lease["id"] for lease in items(c.a1.cli("lease", "list")) if lease["status"] == "active"}
    expect(leases and leases <= active, "the upgrade ends no lease", leases, active)

    c.prepare_standby()
    c.add_standby()
    expect("through WireGuard" in (seen := doctor_output(c.g1)), "the gateway passes its check", seen)
    c.floating.start(c.g1).wait_holder([c.g1])
    expect(c.floating.start(c.g2).wait_holder() is c.g1, "the first member keeps the address")
    expect_failover(c, [ana.turn_on()], "the upgraded node is killed", c.g1.kill9, c.g2)
