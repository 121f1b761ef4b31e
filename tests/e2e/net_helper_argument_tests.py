"""rap-net checks every argument of a request, and /etc/rap/networks limits every request."""

import base64
import os
import socket
import struct
import subprocess

from lib import expect, wait_until
from net_helper_tests import Host
from netns import ip

UNKNOWN = "invalid or unsupported request"


def host_with_list(env, networks):
    """Returns the host and the path of the file that its rap-net sees as /etc/rap/networks."""
    h = Host(env)
    listed = os.path.join(env.folder, "networks")
    with open(listed, "w", encoding="ascii") as f:
        f.write(networks)
    mount = ('mount -t tmpfs none /etc && mkdir /etc/rap && ln -s "$0" /etc/rap/networks && '
             'echo "nameserver 10.20.0.53" > /etc/resolv.conf && exec "$@"')
    h.path += "2"
    env.helpers.append(subprocess.Popen([*h.prefix, "unshare", "--mount", "sh", "-c", mount, listed, h.program, "--listen", h.path],
                                        preexec_fn=env.child_setup))
    wait_until(h.is_listening, "rap-net to listen")
    return h, listed


def refusals(node, request):
    """What a gateway's request was answered. A second `lead` marks the end, because success has no answer."""
    node.send(request if isinstance(request, bytes) else request.encode())
    node.send(b"lead")
    return "".join(iter(lambda: node.recv(500).decode() or expect(False, "rap-net exited"), "this connection to rap-net already has a tunnel"))


def test_listing_the_internet_allows_no_private_network(env):
    h, _ = host_with_list(env, "0.0.0.0/0\n")
    for network in ("10.50.0.0/16", "192.168.1.0/24", "100.64.0.0/16", "172.0.0.0/8"):
        expect("/etc/rap/networks" in h.ask(f"person 198.18.0.9 {network}")[1], "a private network is refused", network)
    for network in ("203.0.113.0/24", "0.0.0.0/0"):
        expect(h.ask(f"person 198.18.0.9 {network}")[1].startswith("ok "), "a public network is allowed", network)


def test_rap_net_refuses_malformed_arguments(env):
    h, _ = host_with_list(env, "10.20.0.0/16\n0.0.0.0/0\n")
    expect(UNKNOWN in h.ask("person 198.18.0.1 10.20.0.0/16")[1], "the address of the tunnel's DNS server is refused")
    node, _ = h.ask("lead")
    for request in ("hold +5 10.20.0.0/16 -", "hold -0 10.20.0.0/16 -", "hold 10001 10.20.0.0/16 -", "hold 0 10.20.0.0/+16 -",
                    "hold 0 10.20.0.0/16 - 10.20.0.0/16 more", "hold 0 10.20.0.0/16 - 127.0.0.0/16", "hold 0 0.0.0.0/0 10.99.0.9",
                    "through 12", "through x", b"hold 0 10.20.0.0/16 -\0more", "hold 0 10.20.0.0/16 -" + " " * 3000):
        expect(UNKNOWN in refusals(node, request), "the request is refused", request[:60])
    key = base64.b64encode(bytes(range(32))).decode()
    for address, setting, why in (("10.99.0.9", "", "/etc/rap/networks"), ("127.0.0.2", "", "reserved"),
                                  ("10.20.7.2", "FwMark = 7\n", "does not allow")):
        said = refusals(node, f"peer 10.20.7.0/24 {address}/32\n[Interface]\nPrivateKey = {key}\n{setting}")
        expect(said.startswith("no 10.20.7.0/24 ") and why in said, "the WireGuard peer is refused", address, setting, said)
    expect(refusals(node, "hold 0 10.20.0.0/16 - 10.120.0.0/16") == "", "a well-formed request is accepted")


def packet(source, destination, protocol=socket.IPPROTO_UDP):
    """For a TUN device with virtio headers. As TCP the packet is truncated, so connection tracking takes it for invalid."""
    head = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 28, 0, 0, 64, protocol, 0, socket.inet_aton(source), socket.inet_aton(destination))
    total = sum(struct.unpack(">10H", head))
    total = ~((total & 0xffff) + (total >> 16)) & 0xffff
    return bytes(10) + head[:10] + struct.pack(">H", total) + head[12:] + struct.pack(">4H", 999, 9999, 8, 0)


def test_gateway_tunnel_forwards_only_to_its_own_networks(env):
    h, listed = host_with_list(env, "10.20.0.0/16\n10.21.0.0/16\n10.22.0.0/16\n0.0.0.0/0\n")
    for network in ("10.21.0.0/16", "10.22.0.0/16", "10.99.0.0/16", "10.121.0.0/16", "203.0.113.0/24"):
        ip("-n", h.space, "route", "add", network, "dev", "lan")
    h.net.inside(h.space, "nft", "add table ip seen; add set ip seen to { type ipv4_addr; flags dynamic; };"
                 " add chain ip seen out { type filter hook postrouting priority 0; }; add rule ip seen out add @to { ip daddr }")
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    node, _ = h.ask("lead", kept=tunnels)

    def forwarded(destination, arrives_at=None, source="198.18.3.3", protocol=socket.IPPROTO_UDP):
        """The kernel forwards the packet during the write."""
        expect(refusals(node, "hold 10000 10.20.0.0/16 -") == "", "the tunnel is renewed")
        h.net.inside(h.space, "nft", "flush set ip seen to")
        os.write(tunnels[0], packet(source, destination, protocol))
        return (arrives_at or destination) in ip("netns", "exec", h.space, "nft", "list", "set", "ip", "seen", "to")
    refusals(node, "hold 10000 10.21.0.0/16 - 10.121.0.0/16")
    refusals(node, "hold 10000 10.22.0.0/16 -")
    wait_until(lambda: forwarded("10.20.0.9") and forwarded("10.22.0.9") and forwarded("10.121.0.9", "10.21.0.9"), "the three subnets")
    expect(not forwarded("10.99.0.9"), "an unlisted network is reached")
    expect(not forwarded("203.0.113.9"), "the internet is reached without an exit node")
    expect(not forwarded("10.20.0.9", source="10.99.0.7"), "a packet with a foreign source is forwarded")
    expect(not forwarded("10.121.0.9", protocol=socket.IPPROTO_TCP), "a packet reaches the unmapped address")
    expect(refusals(node, "hold 10000 0.0.0.0/0 -") == "", "the host becomes an exit node")
    wait_until(lambda: forwarded("203.0.113.9"), "the internet to be reachable")
    expect(not forwarded("10.99.0.9"), "an exit node forwards to a private network")
    with open(listed, "w", encoding="ascii") as f:
        f.write("10.20.0.0/16\n")
    expect("/etc/rap/networks" in refusals(node, "hold 10000 10.22.0.0/16 -"), "a network that root has removed is refused")
    wait_until(lambda: not forwarded("10.22.0.9"), "forwarding to the removed network to stop")
