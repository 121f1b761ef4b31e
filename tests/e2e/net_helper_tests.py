"""What rap-net lets those do who may ask it, and that they do not end each other's tunnels. Each host is a network namespace."""

import os
import shutil
import socket
import subprocess
import sys

from lib import expect, wait_until
from netns import Net, ip


class Host:
    """A host with a network of its own behind it, and rap-net."""

    def __init__(self, env, rejected_expression=None):
        """rejected_expression: the kernel rejects every firewall rule that has this nftables expression."""
        self.env, self.net = env, Net(env)
        self.space = self.net.host("h")
        ip("-n", self.space, "link", "add", "lan", "type", "veth", "peer", "name", "far")
        ip("-n", self.space, "address", "add", "10.20.0.15/16", "dev", "lan")
        for one in ("lan", "far"):
            ip("-n", self.space, "link", "set", one, "up")
        self.prefix = ["ip", "netns", "exec", self.space]
        self.program = os.path.join(os.path.dirname(env.rap), "rap-net")
        self.path = os.path.join(env.folder, "net")
        fault = [] if rejected_expression is None else [
            "env", f"LD_PRELOAD={os.path.dirname(env.rap)}/tests/libnftfault.so", f"RAP_NFT_FAULT={rejected_expression}"]
        env.helpers.append(subprocess.Popen([*self.prefix, *fault, self.program, "--listen", self.path], preexec_fn=env.child_setup))
        wait_until(self.is_listening, "rap-net to listen")

    def is_listening(self):
        """Waits for the process that serves this probe, because it holds the host's locks while it tidies up."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as s:
            if s.connect_ex(self.path) != 0:
                return False
            s.settimeout(30)
            s.shutdown(socket.SHUT_WR)
            return s.recv(1) == b""

    def ask(self, *lines, kept=None):
        """A connection that has said this, and what the last line was answered. kept: gets its tunnel, which else ends."""
        s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        s.connect(self.path)
        s.settimeout(30)
        answer = ""
        for line in lines:
            s.send(line.encode())
            if line.startswith("hold"):  # only a refusal is answered, and it comes before the answer to what follows
                s.send(b"lead")
                answer = "".join(iter(lambda: s.recv(500).decode() or expect(False, "rap-net ended"), "this connection to rap-net already has a tunnel"))
                continue
            told, tunnels, *_ = socket.recv_fds(s, 500, 1)
            answer = told.decode()
            for fd in tunnels:
                os.close(fd) if kept is None else kept.append(fd)
        return s, answer

    def forwards(self):
        path = "/proc/sys/net/ipv4/conf/lan/forwarding"
        return subprocess.run([*self.prefix, "cat", path], capture_output=True, text=True, check=True).stdout == "1\n"


def test_tunnel_of_a_person_that_ends_takes_nothing_from_the_node_of_that_host(env):
    h = Host(env)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
    node, _ = h.ask("lead", "hold 5000 10.20.0.0/16 -")
    expect(h.forwards(), "the node leads there")
    person, answer = h.ask("person 198.18.0.9 10.30.0.0/16")
    expect(answer.startswith("ok "), "the tunnel of a person", answer)
    person.close()
    tidy = [*h.prefix, h.program, "--tidy"]  # as systemd does after each connection
    subprocess.run(tidy, check=True)
    expect(h.forwards(), "the network of the node is cut off, for a person left")
    node.close()
    wait_until(lambda: not h.forwards(), "forwarding to be given back")


def test_address_of_a_node_is_one_of_the_network_that_nobody_has(env):
    h = Host(env)
    for address, why in (("10.77.1.1", "invalid or unsupported request"), ("10.20.0.15", "already belongs to this host")):
        s, answer = h.ask("lead", f"hold 0 10.20.0.0/16 {address}")
        expect(why in answer, "why this address is refused", address, answer)
        rules = subprocess.run([*h.prefix, "nft", "list", "ruleset"], capture_output=True, text=True, check=True).stdout
        expect(address not in rules, "rules of it", rules)
        s.shutdown(socket.SHUT_WR)
        expect(s.recv(500) == b"", "it ends, and the next one may lead")


def test_node_is_no_router_between_the_networks_that_it_leads_to(env):
    """Hosts of both know a way by the node: that it forwards for people is no right of theirs."""
    h = Host(env)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=1")
    places = {}
    for name, number in (("office", 21), ("lab", 30)):
        places[name] = far = h.net.space_of(name)
        h.net.space(far)
        ip("-n", far, "link", "add", "nic", "type", "veth", "peer", "name", name, "netns", h.space)
        ip("-n", far, "address", "add", f"10.{number}.0.9/16", "dev", "nic")
        ip("-n", h.space, "address", "add", f"10.{number}.0.15/16", "dev", name)
        ip("-n", far, "link", "set", "nic", "up")
        ip("-n", h.space, "link", "set", name, "up")
        ip("-n", far, "route", "add", "default", "via", f"10.{number}.0.15")
        ip("-n", far, "address", "add", f"2001:db8:{number}::9/64", "dev", "nic", "nodad")
        ip("-n", h.space, "address", "add", f"2001:db8:{number}::15/64", "dev", name, "nodad")
        ip("-n", far, "route", "add", "default", "via", f"2001:db8:{number}::15")

    def reach(host):
        return subprocess.run(["ip", "netns", "exec", places["office"], "ping", "-c", "1", "-W", "1", host], capture_output=True, check=False).returncode == 0
    wait_until(lambda: reach("10.21.0.15"), "the node to be reached")
    expect(not reach("10.30.0.9"), "the node forwarded before")
    wait_until(lambda: reach("2001:db8:30::9"), "the host to route IPv6 after duplicate address detection")
    _, answer = h.ask("lead", "hold 5000 10.21.0.0/16 -", "hold 5000 10.30.0.0/16 -")
    expect(answer == "", "it leads to both", answer)
    wait_until(lambda: not reach("10.30.0.9"), "the hosts of the one not to reach the other, for nobody joined them")
    expect(reach("2001:db8:30::9"), "a host that is a router for IPv6 stays one")
    # The device of a partner, whose name begins as those of tunnels do.
    ip("-n", h.space, "link", "add", "rapwg9", "type", "veth", "peer", "name", "theirs")
    for nic in ("rapwg9", "theirs"):
        ip("-n", h.space, "link", "set", nic, "up")
    ip("-n", h.space, "route", "add", "10.50.0.0/16", "dev", "rapwg9")
    h.net.inside(h.space, "nft", "add table ip seen; add chain ip seen out { type filter hook postrouting priority 0; };"
                 " add rule ip seen out ip daddr 10.50.0.1 counter")
    reach("10.50.0.1")
    seen = ip("netns", "exec", h.space, "nft", "list", "table", "ip", "seen")
    expect("packets 0 " in seen, "hosts of a network send to a partner, though nobody joined them", seen)


def test_network_behind_several_devices_is_reached_by_each_and_they_are_kept_apart(env):
    """A VLAN for a part, and the router for the rest."""
    h = Host(env)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")

    def forwarding():
        return {nic for nic in ("lan", "far", "eth0") if subprocess.run(
            [*h.prefix, "cat", f"/proc/sys/net/ipv4/conf/{nic}/forwarding"], capture_output=True, text=True, check=True).stdout == "1\n"}

    def guarded():
        rules = subprocess.run([*h.prefix, "nft", "list", "chain", "inet", "rap", "between"], capture_output=True, text=True, check=True).stdout
        return {nic for nic in ("lan", "far", "eth0") if f'iifname "{nic}"' in rules}
    node, _ = h.ask("lead", "hold 5000 10.20.0.0/16 -")
    expect(forwarding() == {"lan"}, "one device has all of it", forwarding())
    ip("-n", h.space, "address", "add", "10.20.7.1/24", "dev", "far")
    wait_until(lambda: forwarding() == guarded() == {"lan", "far"}, "answers of a part to be forwarded, and nothing else", 10)
    ip("-n", h.space, "address", "add", "10.20.0.15/24", "dev", "lan")
    ip("-n", h.space, "address", "delete", "10.20.0.15/16", "dev", "lan")
    wait_until(lambda: forwarding() == guarded() == {"lan", "far", "eth0"}, "the rest to be reached by the router", 10)
    ip("-n", h.space, "address", "delete", "10.20.7.1/24", "dev", "far")
    wait_until(lambda: forwarding() == {"lan", "eth0"}, "a device that has no part any more to be given back", 10)
    node.send(b"forget 10.20.0.0/16")
    wait_until(lambda: not forwarding(), "all to be given back", 10)


def test_nobody_takes_what_goes_to_people_in_their_tunnels(env):
    h = Host(env)
    for network in ("198.18.0.0/16", "198.18.0.0/15", "198.0.0.0/8"):
        _, answer = h.ask(f"person 198.18.0.9 {network}")
        expect("are not allowed on this host" in answer, "a way into the tunnels of others", network, answer)


def test_host_that_became_a_router_meanwhile_stays_one(env):
    """As Docker makes it, which begins after the node."""
    h = Host(env)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")

    def rules():
        return subprocess.run([*h.prefix, "nft", "list", "chain", "inet", "rap", "between"], capture_output=True, text=True, check=False).stdout
    node, _ = h.ask("lead", "hold 5000 10.20.0.0/16 -")
    wait_until(lambda: '"lan"' in rules(), "the network to be kept from others")
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1")
    wait_until(lambda: '"lan"' not in rules(), "the host to route as it wants to")
    node.close()
    wait_until(lambda: not rules(), "the node to lead there no more")
    subprocess.run([*h.prefix, h.program, "--tidy"], check=True)
    expect(h.forwards(), "the host is a router no more, for a node left")


def test_tunnel_to_the_internet_begins_right_after_another_one_ended(env):
    h = Host(env)
    for _ in range(15):
        near, answer = h.ask("person 198.18.0.8 10.30.0.0/16")
        expect(answer.startswith("ok "), "a tunnel", answer)
        near.close()  # and what it had is being tidied
        far, answer = h.ask("person 198.18.0.9 0.0.0.0/0")
        expect(answer.startswith("ok "), "a tunnel to the internet", answer)
        far.close()


def test_comment_in_the_list_of_networks_allows_nothing(env):
    h = Host(env)
    with open(f"{env.folder}/networks", "w", encoding="ascii") as f:
        f.write(f"{'# closed since':63}10.20.0.0/16\n10.30.0.0/16\n10.40.0.0/16 # the lab\r\n")
    mount = "mount -t tmpfs none /etc && mkdir /etc/rap && cp \"$0\" /etc/rap/networks && exec \"$@\""
    path = h.path + "2"
    env.helpers.append(subprocess.Popen([*h.prefix, "unshare", "--mount", "sh", "-c", mount, f"{env.folder}/networks", h.program, "--listen", path],
                                        preexec_fn=env.child_setup))
    h.path = path
    wait_until(h.is_listening, "rap-net to listen")
    expect(h.ask("person 198.18.0.9 10.30.0.0/16")[1].startswith("ok "), "what is listed is allowed")
    expect(h.ask("person 198.18.0.9 10.40.0.0/16")[1].startswith("ok "), "and so is what an editor of Windows wrote")
    _, answer = h.ask("person 198.18.0.9 10.20.0.0/16")
    expect("are not allowed on this host" in answer, "a comment lets people there", answer)


def test_what_other_programs_take_away_of_a_tunnel_comes_back(env):
    """As systemd-networkd does when it starts, `sysctl --system`, and who turns devices off and on."""
    h = Host(env)

    def shown(*args):
        return subprocess.run([*h.prefix, "ip", *args], capture_output=True, text=True, check=True).stdout

    def has(route, device="rap", table="main"):
        return any(line.startswith(f"{route} dev {device}") for line in shown("route", "show", "table", table).splitlines())
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    node, answer = h.ask("lead", kept=tunnels)
    tunnel = answer.split()[1]
    node.send(b"hold 5000 10.20.0.0/16 -")
    wait_until(h.forwards, "the node to forward")
    person, answer = h.ask("person 198.18.0.9 10.30.0.0/16", kept=tunnels)
    for device, route in ((tunnel, "198.18.0.0/15"), (answer.split()[1], "10.30.0.0/16")):
        expect(has(route, device), "the way there", route)
        ip("-n", h.space, "link", "set", device, "down")
        ip("-n", h.space, "link", "set", device, "up")
        wait_until(lambda device=device, route=route: has(route, device), "the way there to come back", 10)
        ip("-n", h.space, "link", "set", device, "down")
        wait_until(lambda device=device, route=route: has(route, device), "the device to be on again", 10)
    h.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
    wait_until(h.forwards, "the node to forward again", 10)
    node.close()
    wait_until(lambda: not h.forwards(), "forwarding to be given back")
    person.close()

    person, answer = h.ask("person 198.18.0.9 0.0.0.0/0", kept=tunnels)
    expect(answer.startswith("ok "), "a tunnel to the internet", answer)
    device = answer.split()[1]
    person.send(b"through 6")
    person.send(b"parts ")  # `through` has no answer, and adds its rules one by one.
    expect((answer := person.recv(500)) == b"ok parts", "the rules are installed", answer)
    expect("7400" in (rules := shown("rule")), "the internet is routed through the tunnel", rules)
    for priority in (line.partition(":")[0] for line in rules.splitlines() if line.startswith("740")):
        ip("-n", h.space, "rule", "delete", "priority", priority)
    ip("-n", h.space, "link", "set", device, "down")
    wait_until(lambda: shown("rule") == rules and has("1.0.0.0/8", device, "7400"), "the host to go there by the tunnel again", 3)
    wait_until(lambda: "7400" not in shown("rule"), "the usual way, for nobody carries packets")


def test_parts_of_a_network_go_the_usual_way_and_what_the_host_knows_better_stays(env):
    h = Host(env)
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])

    def ways(*hosts):
        return [ip("-n", h.space, "route", "get", host).partition(" dev ")[2].split()[0] for host in hosts]

    def parts(s, text):
        s.send(f"parts {text}".encode())
        return s.recv(500).decode()
    hosts = ("10.30.7.8", "10.30.7.9", "10.30.6.255", "10.30.200.1")
    person, answer = h.ask("person 198.18.0.9 10.30.0.0/16", "parts +10.30.7.9/32 -10.30.7.0/24 +10.30.7.8/32", kept=tunnels)
    cut = ["eth0", "rap0", "rap0", "rap0"]
    expect(answer == "ok parts" and ways(*hosts) == cut, "the first part that has an address decides", answer, ways(*hosts))
    expect("already has a tunnel to this subnet" in h.ask("person 198.18.0.8 10.30.0.0/16")[1], "a second tunnel takes what goes around the first")
    for bad in ("10.30.8.0/24", "-10.30.8.1/24", "-10.30.8.0/24 " * 65):
        expect("Invalid" in parts(person, bad) and ways(*hosts) == cut, "what makes no sense changes nothing", bad)
    ip("-n", h.space, "link", "set", "rap0", "down")
    wait_until(lambda: ways(*hosts) == cut, "the pieces to come back", 10)
    ip("-n", h.space, "address", "add", "10.30.0.15/16", "dev", "lan")
    wait_until(lambda: ways(*hosts) == ["lan"] * 4, "a host that came into that network to reach it directly", 10)
    ip("-n", h.space, "address", "delete", "10.30.0.15/16", "dev", "lan")
    wait_until(lambda: ways(*hosts) == cut, "the tunnel to be taken again", 10)
    parts(person, "")
    expect(ip("-n", h.space, "route", "show", "dev", "rap0").split()[::7] == ["10.30.0.0/16"], "one route is left")

    out, answer = h.ask("person 198.18.0.7 0.0.0.0/0", "parts -203.0.113.0/24 +0.0.0.0/0", kept=tunnels)
    out.send(b"through 4")
    wait_until(lambda: ways("203.0.113.9", "198.51.100.9", "192.168.1.1") == ["eth0", "rap1", "eth0"], "a part of the internet to go around", 3)


SIX = """
import contextlib, socket, sys
kind, host, port, mark = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
s = socket.socket(socket.AF_INET6, getattr(socket, kind))
s.setsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY, mark)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, 74 if mark else -1)
s.settimeout(5)
try:
    s.connect((host, port, 0, int(sys.argv[5])))
    s.send(b"?")
    print(s.recv(9).decode())
except (ConnectionRefusedError, PermissionError):
    print("refused")
"""
SIX_SERVER = """
import socket, sys, threading
def datagrams(port):
    s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    s.bind(("", port))
    while True:
        s.sendto(b"here", s.recvfrom(9)[1])
for port in (53, 3478):
    threading.Thread(target=datagrams, args=(port,), daemon=True).start()
s = socket.create_server(("", 993), family=socket.AF_INET6)
print("ready", flush=True)
while True:
    s.accept()[0].sendall(b"here")
"""


def test_nothing_goes_by_ipv6_while_a_host_goes_to_the_internet_by_a_node(env):
    """But what carries the tunnel."""
    h = Host(env)
    far = h.net.space_of("six")
    h.net.space(far)
    ip("-n", h.space, "link", "set", "far", "netns", far)
    ip("-n", far, "link", "set", "far", "addrgenmode", "none")  # it answers from the address that was asked
    for space, nic, last in ((h.space, "lan", 1), (far, "far", 2)):
        ip("-n", space, "address", "add", f"2001:db8::{last}/64", "dev", nic, "nodad")
        ip("-n", space, "address", "add", f"fe80::{last}/64", "dev", nic, "nodad")
        ip("-n", space, "link", "set", nic, "up")
    server = subprocess.Popen(["ip", "netns", "exec", far, sys.executable, "-c", SIX_SERVER], stdout=subprocess.PIPE, preexec_fn=env.child_setup)
    env.helpers.append(server)
    server.stdout.readline()
    index = subprocess.run([*h.prefix, "cat", "/sys/class/net/lan/ifindex"], capture_output=True, text=True, check=True).stdout.strip()

    def asked(kind, host, port, mark=0):
        return subprocess.run([*h.prefix, sys.executable, "-c", SIX, kind, host, str(port), str(mark), index if host[0] == "f" else "0"],
                              capture_output=True, text=True, check=False).stdout.strip()
    ways = [("SOCK_STREAM", "2001:db8::2", 993), ("SOCK_DGRAM", "2001:db8::2", 3478), ("SOCK_DGRAM", "fe80::2", 53)]
    for way in ways:
        expect(asked(*way) == "here", "it is there", way)
    person, answer = h.ask("person 198.18.0.9 0.0.0.0/0")
    expect(answer.startswith("ok "), "a tunnel", answer)
    for way in ways:
        def through(way=way, mark=0):
            person.send(b"through 4")
            return asked(*way, mark)
        wait_until(lambda through=through: through() == "refused", f"{way} to be refused", 10)
        expect(through(mark=4) == "here", "what carries the tunnel goes on", way)
    person.close()
    for way in ways:
        wait_until(lambda way=way: asked(*way) == "here", "the usual way")


def test_tunnel_to_the_internet_ends_when_its_rules_are_not_taken(env):
    """The person would believe that all goes by the node."""
    h = Host(env, rejected_expression="reject")
    person, answer = h.ask("person 198.18.0.9 0.0.0.0/0")
    expect(answer.startswith("ok "), "a tunnel", answer)
    person.settimeout(10)
    person.send(b"through 4")
    expect(b"nftables rejected a rule in chain" in person.recv(500) and person.recv(500) == b"", "the tunnel ends")


def test_gateway_stops_when_the_kernel_rejects_its_rules(env):
    h = Host(env, rejected_expression="masq")
    node, answer = h.ask("lead")
    expect(answer.startswith("ok "), "a tunnel", answer)
    node.send(b"hold 5000 10.20.0.0/16 -")
    answer = node.recv(500)
    expect(b"nftables rejected a rule in chain nat of table rap" in answer, "the error names the rule", answer)
    expect(node.recv(500) == b"", "the connection closes")
    expect(not h.forwards() and "table" not in ip("netns", "exec", h.space, "nft", "list", "ruleset"), "nothing is left")


def test_peer_does_not_take_away_what_its_host_needs(env):
    """Its resolver, its router, and the way to the peer itself: a partner's file may name any network."""
    h = Host(env)
    names = f"/etc/netns/{h.space}"
    os.makedirs(names)
    env.at_end.append(lambda: shutil.rmtree(names))
    with open(f"{names}/resolv.conf", "w", encoding="ascii") as f:
        f.write("nameserver 127.0.0.53\nnameserver 10.60.0.53\n")
    own = "mkdir -p /run/wireguard && mount -t tmpfs none /run/wireguard && exec \"$0\" \"$@\""
    h.path += "2"
    env.helpers.append(subprocess.Popen([*h.prefix, "unshare", "--mount", "sh", "-c", own, h.program, "--listen", h.path], preexec_fn=env.child_setup))
    wait_until(h.is_listening, "rap-net to listen")
    key = subprocess.run(["wg", "genkey"], capture_output=True, text=True, check=True).stdout.strip()
    router = ip("-n", h.space, "route", "get", "1.0.0.1").split()[2]
    near = ".".join(router.split(".")[:2])
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    node, answer = h.ask("lead", kept=tunnels)
    expect(answer.startswith("ok "), "a node that leads", answer)

    def lead(network, endpoint="192.0.2.9"):
        node.send(f"peer {network} 10.50.0.2/32\n[Interface]\nPrivateKey = {key}\n[Peer]\nPublicKey = {key}\nEndpoint = {endpoint}:51820\n"
                  f"AllowedIPs = {network}\n".encode())
    node.settimeout(30)
    for network, endpoint, why in (("10.60.0.0/16", "192.0.2.9", "10.60.0.53, which is this host's DNS server"),
                                   ("10.61.0.0/16", "10.61.0.1", "10.61.0.1, which is the WireGuard peer's endpoint")):
        lead(network, endpoint)
        said = node.recv(500).decode()
        expect(said.startswith(f"no {network} ") and why in said, "why that is refused", said)
    lead(f"{near}.0.0/16")
    wait_until(lambda: "rapwg" in ip("-n", h.space, "link"), "a network to be led to that has the router, to which the host knows a nearer way")
    ip("-n", h.space, "route", "replace", "default", "via", "10.20.0.1")
    lead("10.20.0.0/24")
    said = node.recv(500).decode()
    expect("10.20.0.1, which is this host's default gateway" in said, "why that is refused", said)
