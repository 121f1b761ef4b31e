"""Whole networks, and what people and other programs do to the hosts meanwhile. Several accidents share a cluster."""

import os
import shutil
import subprocess

from lib import OK, clean_env, expect, items, wait_until
from net_helper_tests import Host
from netns import ip
from network_tests import FAR, SHARED, Site, always, asked_by, internet, partner, reaches, reaches_from, site

SOON = 10  # seconds


def addresses_of_the_tunnel_are_flushed(c):
    ip("-n", c.net.space_of("n1"), "address", "flush", "dev", "rap0")
    wait_until(lambda: reaches(c), "the tunnel to have its address again", SOON)


def node_loses_its_address_in_the_network(c):
    """Its lease of DHCP ran out, and it made up an address. The wire is up, and the way to everywhere remains."""
    ip("-n", c.net.space_of("n5"), "address", "add", "169.254.7.7/16", "dev", "lan")
    ip("-n", c.net.space_of("n5"), "address", "delete", "10.20.0.15/16", "dev", "lan")
    wait_until(lambda: c.vpn()["owner_name"] == "n6" and reaches(c), "the next node to lead there", SOON)
    c.n5.wait_for_log("lan, which connects this host to the subnet, has no address")
    ip("-n", c.net.space_of("n5"), "address", "add", "10.20.0.15/16", "dev", "lan")


def device_of_the_node_is_deleted(c):
    ip("-n", c.net.space_of(c.vpn()["owner_name"]), "link", "delete", "rap0")
    wait_until(lambda: reaches(c), "a node to lead there again", SOON)


def device_of_the_person_is_deleted(c, p):
    ip("-n", c.net.space_of("n1"), "link", "delete", "rap0")
    wait_until(lambda: p.poll() is not None, "rap connect to end", SOON)
    expect("rap0 was deleted" in (said := p.stderr.read()) and p.returncode != OK, "it says why", said)


def test_network_outlives_accidents_on_its_hosts(env):
    c = site(env, "--address", SHARED)
    p = c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    addresses_of_the_tunnel_are_flushed(c)
    node_loses_its_address_in_the_network(c)
    device_of_the_node_is_deleted(c)
    device_of_the_person_is_deleted(c, p)


def ask_for_names(c, server):
    """From now on n5 does so there."""
    with open(f"/etc/netns/{c.net.space_of('n5')}/resolv.conf", "w", encoding="ascii") as f:
        f.write(f"nameserver {server}\n")


def by_the_exit(c):
    return asked_by(c, "203.0.113.9") == "203.0.113.5"


def one_route_is_deleted(c):
    space = c.net.space_of("n1")
    ip("-n", space, "route", "delete", ip("-n", space, "route", "show", "table", "7400", "match", "203.0.113.9").split()[0], "table", "7400")
    wait_until(lambda: by_the_exit(c), "that part of the internet to be reached by the exit again", SOON)


def exit_gets_another_name_server(c):
    ip("-n", f"{c.net.tag}-web", "address", "delete", "10.99.0.9/16", "dev", "net0")
    ip("-n", f"{c.net.tag}-web", "address", "add", "10.99.0.10/16", "dev", "net0")
    ask_for_names(c, "10.99.0.10")
    wait_until(lambda: asked_by(c, "198.51.100.1", 53) == "10.99.0.5", "names to be looked up there", SOON)


def person_is_in_a_network_too(c):
    c.peer(c.lan, "who").stdout.readline()
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    expect((seen := asked_by(c, FAR, 53)) == "10.20.0.15", "the name server of that network answers", seen)
    expect(asked_by(c, "198.51.100.1", 53) == "10.99.0.5", "all other names are looked up at the exit")


def somebody_connects_on_the_node_itself(c):
    """To the internet, and to a network that it reaches by its way to everywhere."""
    for name, far in (("out", "192.0.2.9"), ("cloud", "10.44.0.9")):
        def answers(node, far=far):
            return subprocess.run([*node.prefix, "ping", "-c", "1", "-W", "1", far], capture_output=True, check=False).returncode == 0
        ip("-n", f"{c.net.tag}-web", "address", "add", far, "dev", "lo")
        if name == "cloud":
            c.connect("cloud", "10.44.0.0/16")
        wait_until(lambda: answers(c.n1), f"{name} to be reached")
        p = subprocess.Popen([*c.n5.prefix, c.env.rap, "connect", name, "--data-dir", c.n5.dir], stdout=subprocess.PIPE,
                             stderr=subprocess.DEVNULL, preexec_fn=c.env.child_setup, env=clean_env() | c.n5.environment)
        c.env.helpers.append(p)
        expect(p.stdout.readline(), "rap connect said nothing")
        wait_until(lambda: answers(c.n5), f"the node to reach {name}", SOON)
        always(0.5, lambda: answers(c.n1) and answers(c.n5), f"everybody reaches {name}")
        p.terminate()
        p.wait()


def exit_loses_its_way_to_everywhere(c):
    ip("-n", c.net.space_of("n5"), "address", "flush", "dev", "wan")
    wait_until(lambda: asked_by(c, "203.0.113.9").startswith("10.77."), "n1 to go the usual way", SOON)
    out, = [v for v in items(c.a1.cli("subnet", "list")) if v["name"] == "out"]
    expect(out["state"] == "blocked" and "no route to the subnet" in out["detail"], "why nobody leads there", out)


def exit_and_networks(env):
    """n5 leads to all three, and n1 goes to the internet by it."""
    c = Site(env)
    names = f"/etc/netns/{c.net.space_of('n5')}"
    os.makedirs(names)
    env.at_end.append(lambda: shutil.rmtree(names))
    ask_for_names(c, "10.99.0.9")
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    internet(c)
    for role in ("vpn-exit", "vpn-connector"):
        c.a1.ok("node", "role", "add", "n5", role, "--yes")
    for name, network in (("out", "internet"), ("office", "10.20.0.0/16"), ("cloud", "10.44.0.0/16")):
        c.a1.ok("subnet", "create", name, "--network", network, "--node", "n5")
        for node in ("n1", "n5"):
            c.a1.ok("grant", "create", "--node", node, "--resource", name)
    wait_until(lambda: c.n5.status()["networks_led"] == 3, "n5 to lead there")
    c.connect("out", "internet")
    wait_until(lambda: by_the_exit(c), "n1 to go there by n5")
    return c


def test_exit_outlives_accidents_on_its_hosts(env):
    c = exit_and_networks(env)
    one_route_is_deleted(c)
    exit_gets_another_name_server(c)
    person_is_in_a_network_too(c)
    somebody_connects_on_the_node_itself(c)
    exit_loses_its_way_to_everywhere(c)


def reaches_partner(c):
    return reaches_from(c.net.space_of("n1"), "10.50.0.1")


def partner_with_a_narrow_line(env):
    secrets = os.path.join(env.folder, "secrets")
    os.makedirs(secrets, mode=0o700)
    c = Site(env, "--secrets-dir", secrets)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    partner(c, env.folder)
    with open(f"{env.folder}/partner.conf", encoding="ascii") as f:
        sent = f.read().replace("DNS =", "MTU = 1280\nDNS =")
    with open(f"{secrets}/partner", "w", encoding="ascii", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
        f.write(sent)
    c.a1.ok("subnet", "create", "partner", "--wireguard", f"{secrets}/partner", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "partner")
    wait_until(lambda: c.vpn()["state"] == "running", "n5 to lead there")
    c.connect("partner", "10.50.0.0/16")
    wait_until(lambda: reaches_partner(c), "the partner to be reached")
    return c


def file_says_how_large_packets_may_be(c):
    n1 = c.net.space_of("n1")
    wait_until(lambda: not reaches_from(n1, "10.50.0.1", 1300) and "mtu 1280" in ip("-n", n1, "route", "get", "10.50.0.1"),
               "the person's host to learn the size", SOON)


def addresses_of_the_peer_are_flushed(c):
    ip("-n", c.net.space_of("n5"), "address", "flush", "dev", "rapwg0")
    wait_until(lambda: reaches_partner(c), "the tunnel to the peer to have its address again", SOON)


def device_of_the_peer_is_deleted(c):
    ip("-n", c.net.space_of("n5"), "link", "delete", "rapwg0")
    wait_until(lambda: reaches_partner(c), "the tunnel to the peer to be made anew", 2 * SOON)


def test_partner_outlives_accidents_on_its_node(env):
    c = partner_with_a_narrow_line(env)
    file_says_how_large_packets_may_be(c)
    addresses_of_the_peer_are_flushed(c)
    device_of_the_peer_is_deleted(c)


def test_tunnel_of_a_joined_site_forwards_again_after_sysctl(env):
    h, tunnels = Host(env), []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    node, answer = h.ask("person 198.18.0.9 10.30.0.0/16 10.20.0.0/16", kept=tunnels)
    expect(answer == "ok rap0", "a tunnel for the hosts of a site", answer)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1", "net.ipv4.ip_forward=0")
    wait_until(lambda: ip("netns", "exec", h.space, "sysctl", "-n", "net.ipv4.conf.rap0.forwarding") == "1\n", "it to forward again", SOON)
    node.close()


def test_node_hears_of_a_route_that_says_there_is_no_way(env):
    """As programs for routing leave one, when the last true route is gone."""
    h, tunnels = Host(env), []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    ip("-n", h.space, "route", "add", "10.44.0.0/16", "via", "10.20.0.1")
    ip("-n", h.space, "route", "add", "blackhole", "10.44.0.1")  # one host is not the network
    node, answer = h.ask("lead", "hold 0 10.44.0.0/16 -", kept=tunnels)
    expect(answer == "", "it may lead there", answer)
    node.settimeout(SOON)
    ip("-n", h.space, "route", "replace", "unreachable", "10.44.0.0/16")
    expect("no route to the subnet" in (said := node.recv(500).decode()), "why it may not any more", said)
    node.close()
