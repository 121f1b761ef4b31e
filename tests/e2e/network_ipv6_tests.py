"""IPv6 subnets and exit nodes as a client sees them. The cluster itself runs over IPv6, in 2001:db8:77::/48."""

import ipaddress
import json
import os
import select
import shutil
import socket
import struct
import subprocess
import time

from doctor_tests import doctor
from exit_routing_tests import NEIGHBOUR6, OWN6, PORT, TRANSLATED, WEB, WEB6, Client, was_reset
from kill_switch_tests import AUTHORITY, AUTHORITY_NAME, EXIT, FALLBACK_PORTS, Uplink, dns_answer, question
from lib import clean_env, expect, run_rap, wait_until
from namespace_sockets import TCP, UDP, ask, connect, listen, on_readable, serve_udp, socket_in
from net_helper_argument_tests import UNKNOWN, host_with_list
from net_helper_ipv6_tests import icmp_packet
from netns import ip
from network_tests import FAR, Site, internet, reaches

IPV6_FREEBIND = 78
UNDERLAY, OFFICE6, LAB6 = "2001:db8:77::/48", "fd00:1::/64", "fd00:2::/64"
FAR6, LAB_HOST, EXIT6 = "fd00:1::9", "fd00:2::9", "2001:db8:5::5"
TUNNEL6 = "fd72:6170:7670:6e00::c612:9"  # of 198.18.0.9
ECHO, OTHER_ECHO = 7100, 7101
DESTINATION_OPTIONS = (socket.IPPROTO_IPV6, socket.IPV6_DSTOPTS, bytes([0, 0, 1, 4, 0, 0, 0, 0]))  # only padding


def device_to(space, address, *source):
    return ip("-n", space, "route", "get", address, *source).partition(" dev ")[2].split()[0]


def ipv6_state(space):
    return [ip("-n", space, "-6", "rule"), [line for line in ip("-n", space, "-6", "route", "show", "table", "all").splitlines()
                                            if "table 740" in line]]


def test_rap_net_routes_ipv6_only_for_connections_of_the_tunnel(env):
    h = Client(env)
    before = ipv6_state(h.space)
    subnet, _ = h.ask("person 198.18.0.9 ipv6-only", kept=h.tunnels)

    def request(connection, prefix):
        connection.send(f"ipv6 {prefix}".encode())
        return connection.recv(500).decode()
    for prefix in ("fd00:1::1/64", "10.20.0.0/16", "::/0", "2000::/3", "fd00::/64 more"):
        expect(UNKNOWN in request(subnet, prefix), "a malformed request is refused", prefix)
    for prefix in ("fe80::/64", "ff02::/16", "fd72:6170:7670:6e00::/64"):
        expect("not allowed" in request(subnet, prefix), "a reserved prefix is refused", prefix)
    expect(request(subnet, "2001:db8::/32") == "ok ipv6", "the prefix is routed")
    expect(f"dev rap0 table 7401 proto static src {TUNNEL6} " in (route := ip("-n", h.space, "route", "get", WEB6)),
           "the tunnel's address is preferred to the host's global one", route)
    expect(h.seen_by(WEB6, source=OWN6) == OWN6, "a socket with the uplink's address stays outside the tunnel")
    expect(device_to(h.space, "2001:db8:1::1") == "eth0", "the local network takes precedence")
    second, answer = h.ask("person 198.18.0.8 10.30.0.0/16", "ipv6 2001:db8::/32", kept=h.tunnels)
    expect("already has a tunnel" in answer and device_to(h.space, WEB6) == "rap0", "a second tunnel does not take the prefix", answer)
    second.close()
    ip("-n", h.space, "link", "set", "rap0", "down")
    wait_until(lambda: device_to(h.space, WEB6) == "rap0", "the address and the route to be restored", 10)
    with connect(h.space, WEB6, PORT, UDP) as s:
        expect(request(subnet, "none") == "ok ipv6" and was_reset(s), "connections end with the prefix")
    expect(ipv6_state(h.space) == before and TUNNEL6 not in ip("-n", h.space, "address"), "nothing remains of the prefix")
    subnet.close()
    while h.tunnels:
        os.close(h.tunnels.pop())

    serve_udp(env, h.space, "::", PORT)
    sshd = listen(h.space, "::", 22)
    h.use_exit()
    expect(request(h.exit, "2000::/3") == "ok ipv6", "the exit gets IPv6")
    ip("-n", h.space, "route", "add", WEB6, "via", "2001:db8:1::1")
    ip("-n", h.space, "-6", "rule", "add", "table", "main")
    expect(h.seen_by(WEB6) != OWN6, "a later rule takes no traffic")
    wait_until(lambda: {device_to(h.space, a) for a in (WEB6, "2001:db8:1::1")} == {"rap0"}, "the exit to precede other routes and rules", 10)
    ip("-n", h.space, "-6", "rule", "delete", "priority", "7401", "table", "main")
    expect(h.seen_by(WEB6, source=OWN6) == "refused", "a socket with the uplink's address is blocked")
    expect(ask(h.space, WEB6, 53) == "refused", "without a forwarder, no query goes to an IPv6 resolver")
    expect([h.seen_by(a) for a in TRANSLATED] == ["refused"] * 3 and h.seen_by(NEIGHBOUR6) == "fd00:1::2", "only the local network bypasses the exit")
    expect(ask(h.router, OWN6, PORT, source=WEB6, timeout=10) == WEB6, "a UDP server answers on the path of the request")
    with connect(h.router, OWN6, 22, source=WEB6) as there, sshd.accept()[0] as here:
        here.send(b"x")
        expect(there.recv(1) == b"x", "an incoming connection keeps its path")
    expect(request(h.exit, "none") == "ok ipv6" and h.seen_by(WEB6) == "refused", "IPv6 is refused again")
    expect(request(h.exit, "2000::/3") == "ok ipv6", "the exit gets IPv6 again")
    h.exit.close()
    wait_until(lambda: ip("-n", h.space, "-6", "rule") == before[0], "the rules to be removed")


def test_list_of_networks_allows_ipv6_only_by_ipv6_lines(env):
    h, listed = host_with_list(env, "0.0.0.0/0\nfd00:1::/48\n")
    tunnels = []
    env.at_end.append(lambda: [os.close(fd) for fd in tunnels])
    subnet, exit_node = (h.ask(f"person {what}", kept=tunnels)[0] for what in ("198.18.0.9 ipv6-only", "198.18.0.8 0.0.0.0/0"))

    def allowed(connection, prefix):
        connection.send(f"ipv6 {prefix}".encode())
        answer = connection.recv(500).decode()
        expect(answer == "ok ipv6" or "/etc/rap/networks" in answer, "the refusal names the file", answer)
        return answer == "ok ipv6"
    requests = ((subnet, OFFICE6), (subnet, LAB6), (subnet, "2001:db8::/32"), (exit_node, "2000::/3"))
    expect((seen := [allowed(*r) for r in requests]) == [True, False, False, False], "only the listed prefix is allowed", seen)
    with open(listed, "w", encoding="ascii") as f:
        f.write("::/0\n")
    expect((seen := [allowed(*r) for r in requests]) == [False, False, True, True], "::/0 allows no unique local prefix", seen)

    advertisement = icmp_packet("fe80::9", "ff02::1", struct.pack(">BBHBBHII", 134, 0, 0, 64, 0, 600, 0, 0))
    os.write(tunnels[0], advertisement)
    wait_until(lambda: ip("netns", "exec", h.space, "awk", "/Icmp6InRouterAdv/ { print $2 }", "/proc/net/dev_snmp6/rap0").strip() == "1",
               "the kernel to receive the advertisement")
    expect("fe80::9" not in (routes := ip("-n", h.space, "-6", "route")), "an advertisement from a tunnel adds no route", routes)

    os.close(tunnels.pop(0))
    expect(h.ask("person 198.18.0.7 ipv6-only", kept=tunnels)[1] == "ok rap0", "a new tunnel gets the name of the closed one")
    subnet.send(b"ipv6 2001:db8::/32")
    expect(UNKNOWN in subnet.recv(500).decode(), "a connection cannot change the tunnel of another")


class Site6(Site):
    """The nodes reach each other only over IPv6. n6 has no IPv6 default route."""

    def __init__(self, env):
        super().__init__(env)
        self.net.inside(self.net.router, "sysctl", "-q", "-w", "net.ipv6.conf.all.forwarding=1", "net.ipv6.conf.default.accept_dad=0")
        ip("-n", self.net.router, "address", "add", "10.77.0.53", "dev", "lo")
        serve_udp(env, self.net.router, "10.77.0.53", 53, dns_answer)
        for address in (FAR6, LAB_HOST):
            ip("-n", self.lan, "address", "add", f"{address}/64", "dev", "sw0", "nodad")
            for port in (ECHO, OTHER_ECHO):
                serve_echo(env, self.lan, address, port)

    def add(self, name, port=None):
        folder = f"/etc/netns/{self.net.space_of(name)}"
        os.makedirs(folder)
        self.env.at_end.append(lambda: shutil.rmtree(folder))
        with open(f"{folder}/resolv.conf", "w", encoding="ascii") as f:
            f.write("nameserver 10.77.0.53\n")
        node = super().add(name, port)
        space, link = self.net.space_of(name), f"2001:db8:77:{len(self.nodes)}:"
        ip("-n", self.net.router, "address", "add", f"{link}:1/64", "dev", self.net.wires[name], "nodad")
        ip("-n", space, "address", "add", f"{link}:2/64", "dev", "eth0", "nodad")
        ip("-n", space, "route", "add", UNDERLAY if name in ("n5", "n6") else "default", "via", f"{link}:1")
        node.address = f"[{'::' if name == 'n1' else link + ':2'}]:{node.port}"
        if name in ("n5", "n6"):
            for prefix in ("fd00:1", "fd00:2"):
                ip("-n", space, "address", "add", f"{prefix}::1{name[1]}/64", "dev", "lan", "nodad")
        return node

    def publish(self, name, *networks, rules=()):
        self.a1.ok("subnet", "create", name, *(a for network in networks for a in ("--network", network)), "--node", "n5", "--node", "n6")
        self.a1.ok("grant", "create", "--node", "n1", "--resource", name, *(a for rule in rules for a in ("--to", rule)))
        self.wait_active(name, "n5")

    def wait_active(self, name, node):
        wait_until(lambda: any((v["name"], v["owner_name"], v["state"]) == (name, node, "running")
                               for v in self.a1.get("/v1/vpn-connections")["items"]), f"{node} to be active for {name}")

    def move(self, name, node):
        self.a1.ok("subnet", "move", name, node)
        self.wait_active(name, node)


class Connection:
    """`rap connect` on n1."""

    def __init__(self, c, *args, helper=None):
        self.text = {}
        self.process = subprocess.Popen([*c.n1.prefix, c.env.rap, "connect", *args, "--data-dir", c.n1.dir], stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, preexec_fn=c.env.child_setup,
                                        env=clean_env() | c.n1.environment | ({"RAP_NET_SOCKET": helper} if helper else {}))
        c.env.helpers.append(self.process)
        self.space = c.net.space_of("n1")

    def read(self, pipe):
        while select.select([pipe], [], [], 0)[0] and (more := os.read(pipe.fileno(), 4096)):
            self.text[pipe] = self.text.get(pipe, "") + more.decode()
        return self.text.get(pipe, "")

    def expect_note(self, note):
        """Consumes the standard error up to this text."""
        pipe = self.process.stderr
        wait_until(lambda: expect(note in self.read(pipe), "not yet", self.read(pipe)) or True, f"the note \"{note}\"")
        self.text[pipe] = self.text[pipe].partition(note)[2]

    def output(self):
        return wait_until(lambda: self.read(self.process.stdout) or expect(False, "no output", self.read(self.process.stderr)), "the output")

    def close(self):
        self.process.terminate()
        self.process.wait()
        wait_until(lambda: "rap" not in ip("-n", self.space, "-br", "link"), "the tunnel to close")


def serve_echo(env, space, address, port):
    udp, tcp = socket_in(space, socket.AF_INET6, UDP), listen(space, address, port)
    udp.bind((address, port))

    def answer():
        with tcp.accept()[0] as s, s.makefile("rb") as received:
            s.settimeout(10)
            s.sendall(received.read())
    on_readable(env, udp, lambda: udp.sendto(*udp.recvfrom(65536)))
    on_readable(env, tcp, answer)


def echo(space, kind, address, port, size=1, timeout=10, **how):
    """True if the data comes back; "refused" after a reset or an ICMP error, and False without an answer."""
    data = os.urandom(size)
    try:
        with connect(space, address, port, kind, timeout=timeout, **how) as s:
            s.sendall(data)
            if kind == UDP:
                return s.recv(65536) == data
            s.shutdown(socket.SHUT_WR)
            return s.makefile("rb").read() == data
    except TimeoutError:
        return False
    except OSError:
        return "refused"


def pings(space, address):
    with socket_in(space, socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as s:
        s.settimeout(10)
        s.connect((address, 0))
        s.send(struct.pack("!BBHHH", 128, 0, 0, 7, 1))
        deadline = time.monotonic() + 10
        while time.monotonic() < deadline:  # the socket also receives the errors for other traffic
            if s.recv(64)[0] == 129:
                return True
        return False


def expect_all_protocols(space, address):
    wait_until(lambda: echo(space, UDP, address, ECHO, timeout=1) is True, f"{address} to answer")
    for kind, size in ((UDP, 1452), (UDP, 4000), (UDP, 20000), (TCP, 1 << 20)):
        expect(echo(space, kind, address, ECHO, size) is True, "the data comes back", address, kind, size)
    expect(pings(space, address), "a ping is answered", address)


def site6(env, role):
    c = Site6(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    for name in ("n5", "n6"):
        c.a1.ok("node", "role", "add", name, role, "--yes")
    return c


def own_packets_in_tunnels(space):
    """Counts from the first call."""
    if "own" not in ip("netns", "exec", space, "nft", "list", "tables"):
        ip("netns", "exec", space, "nft", """table ip6 own { chain out { type filter hook postrouting priority 0;
                                             oifname "rap*" ip6 hoplimit 74 counter; }; }""")
    return int(ip("netns", "exec", space, "nft", "list", "table", "ip6", "own").partition("packets ")[2].split()[0])


def test_client_reaches_dual_stack_and_ipv6_only_subnets(env):
    c = site6(env, "vpn-connector")
    space = c.net.space_of("n1")
    before = ipv6_state(space)
    c.publish("office", "10.20.0.0/16", OFFICE6)
    c.publish("lab", LAB6, rules=[f"tcp:[{LAB6}]:{ECHO}", f"udp:[{LAB6}]:{ECHO}", f"icmp:{LAB_HOST}"])
    c.publish("core", UNDERLAY)

    office = Connection(c, "office")
    expect((out := office.output()) == f"10.20.0.0/16\n{OFFICE6}\n" and device_to(space, FAR6) == "rap0", "both prefixes are reported", out)
    expect_all_protocols(space, FAR6)
    expect(reaches(c), "IPv4 works beside IPv6")

    def warns(*command):
        return "route policies apply only to IPv4" in str(c.a1.ok("subnet", *command, "--yes").get("warnings"))
    expect(warns("route", "office", "10.20.7.0/24", "--action", "refuse"), "a policy on a dual-stack subnet gives a warning")
    expect(not warns("set", "office", "--network6", "none"), "an IPv4 subnet gives no warning")
    wait_until(lambda: device_to(space, FAR6) == "eth0", "the removed prefix to leave the tunnel")
    expect(warns("set", "office", "--network6", OFFICE6), "a prefix for a subnet with a policy gives a warning")
    wait_until(lambda: echo(space, UDP, FAR6, ECHO, timeout=1) is True, "the open tunnel to get the added prefix")
    c.move("office", "n6")
    wait_until(lambda: echo(space, TCP, FAR6, ECHO, timeout=1) is True, "IPv6 to work after a failover")
    ip("-n", space, "-6", "rule", "add", "priority", "1", "table", "main")
    office.expect_note("subnet traffic bypasses the tunnel rap0: fd00:1::1 is routed through eth0")
    expect(any(k["code"] == "tunnel_bypassed" for k in doctor(c.n1)[1]), "`rap doctor` names the bypass")
    ip("-n", space, "-6", "rule", "delete", "priority", "1")
    office.close()

    lab = Connection(c, "lab", "-o", "json")
    expect((out := json.loads(lab.output())) == {"resource": "lab", "network": None, "network6": LAB6, "device": "rap0"}, "the prefix", out)
    expect_all_protocols(space, LAB_HOST)
    for options in ((), [DESTINATION_OPTIONS]):
        for kind, size in ((TCP, 1), (UDP, 1), (UDP, 4000)):
            seen = [echo(space, kind, LAB_HOST, port, size, options=options) for port in (ECHO, OTHER_ECHO)]
            expect(seen == [True, "refused"], "the access rules decide", options, kind, size, seen)
    lab.close()

    core = Connection(c, "core")
    expect(core.output() == f"{UNDERLAY}\n", "the subnet that contains the cluster is reported")
    core.expect_note("2001:db8:77:2::/64 stays routed through eth0")
    authority = c.a1.address[1:].partition("]")[0]
    serve_udp(env, c.net.space_of("a1"), authority, PORT)
    wait_until(lambda: ask(space, authority, PORT) == "2001:db8:77:3::2", "the authority's host to be reached through n5")
    c.n1.stop()
    c.n1.start()
    own_packets_in_tunnels(space)
    wait_until(lambda: ask(space, authority, PORT) == "2001:db8:77:3::2", "a restarted node to reach the cluster around the tunnel")
    expect(own_packets_in_tunnels(space) == 0, "RAP's own packets stay outside the tunnel")
    core.close()

    c.net.inside(space, "sysctl", "-q", "-w", "net.ipv6.conf.default.disable_ipv6=1")
    office = Connection(c, "office")
    expect(office.output() == "10.20.0.0/16\n" and wait_until(lambda: reaches(c), FAR), "IPv4 works while IPv6 is disabled")
    office.expect_note("office is not reachable over IPv6: IPv6 is disabled on this host")
    expect("disable_ipv6" in (failed := doctor(c.n1)[0]).get("tunnel_without_ipv6", {}).get("text", ""), "`rap doctor` names the cause", failed)
    office.close()
    lab = Connection(c, "lab")
    lab.expect_note("IPv6 is disabled on this host")
    expect(lab.process.wait(30) != 0 and lab.read(lab.process.stdout) == "", "an IPv6-only subnet is not reported as connected")
    wait_until(lambda: ipv6_state(space) == before, "n1 to be as before")


class Uplink6(Uplink):
    """RAP's own traffic includes the HTTPS fallback, which a node tries whenever its authority is slow to answer."""

    def __init__(self, env, c):
        super().__init__(env, c)
        self.fallback = {(c.a1.address[1:].partition("]")[0], port, socket.IPPROTO_TCP) for port in FALLBACK_PORTS}

    def take_leaks(self):
        cluster = ipaddress.ip_network(UNDERLAY)
        leaks = super().take_leaks() - self.fallback
        return {leak for leak in leaks if not (ipaddress.ip_address(leak[0]) in cluster and leak[1] == 7400)}


def test_exit_carries_ipv6_while_it_offers_it_and_nothing_leaks(env):
    c = site6(env, "vpn-exit")
    space, web, n5 = c.net.space_of("n1"), f"{c.net.tag}-web", c.net.space_of("n5")
    internet(c)
    ip("-n", web, "address", "add", "2001:db8:5::1/64", "dev", "net0", "nodad")
    ip("-n", web, "address", "add", WEB6, "dev", "lo", "nodad")
    ip("-n", n5, "address", "add", f"{EXIT6}/64", "dev", "wan", "nodad")
    ip("-n", n5, "route", "add", "default", "via", "2001:db8:5::1")
    serve_udp(env, web, WEB6, PORT)
    serve_echo(env, web, WEB6, ECHO)
    c.publish("out", "internet")
    env.at_end.insert(0, lambda: run_rap("ip", *c.n1.prefix[1:], os.path.join(os.path.dirname(env.rap), "rap-net"), "--release-kill-switch"))
    uplink = Uplink6(env, c)
    uplink.targets.append((WEB6, 53))
    uplink.expect_all_probes("without the exit")

    def expect_ipv6(when):
        wait_until(lambda: ask(space, WEB6, PORT) == EXIT6, f"IPv6 to use the exit {when}")
        uplink.expect_no_leak(when)

    def expect_refusal(when):
        wait_until(lambda: ask(space, WEB6, PORT) == "refused", f"IPv6 to be refused {when}")
        expect(echo(space, TCP, WEB6, ECHO) == "refused", "a connection fails at once", when)
        # Like a connection that began just before the tunnel lost its address. The refusal has the server as its source.
        with socket_in(space, socket.AF_INET6, TCP | socket.SOCK_NONBLOCK) as late:
            late.setsockopt(socket.IPPROTO_IPV6, IPV6_FREEBIND, 1)
            late.bind((tunnel_address, 0))
            late.connect_ex((WEB6, ECHO))
        uplink.expect_no_leak(when)

    out = Connection(c, "out")
    expect(out.output() == "internet\n" and device_to(space, WEB6) == "rap0", "IPv6 is routed when the exit is reported")
    out.expect_note("IPv6 internet traffic is routed through exit node out")
    uplink.take_leaks()
    expect_all_protocols(space, WEB6)
    expect(ask(space, WEB, PORT) == EXIT, "IPv4 uses the exit too")
    with connect(space, WEB6, 53, UDP) as resolver:
        tunnel_address = resolver.getsockname()[0]
        resolver.send(struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + question(AUTHORITY_NAME) + b"\0\1\0\1")
        expect(resolver.recv(512).endswith(socket.inet_aton(AUTHORITY)), "the exit node answers a query to an IPv6 resolver")
    with listen(web, WEB6, 443) as site, connect(space, WEB6, 443) as idle, site.accept()[0]:
        ip("-n", n5, "-6", "route", "delete", "default")
        out.expect_note("IPv6 internet traffic is refused")
        expect(was_reset(idle), "an idle connection ends with the exit's IPv6")
    expect_refusal("while the exit has no default route")
    expect(ask(space, WEB, PORT) == EXIT, "IPv4 continues")
    ip("-n", n5, "route", "add", "default", "via", "2001:db8:5::1")
    expect_ipv6("after its default route has returned")
    out.expect_note("IPv6 internet traffic is routed through exit node out")
    c.a1.ok("subnet", "route", "out", "198.51.100.77", "--action", "refuse")
    expect_refusal("while the exit has a route policy")
    wait_until(lambda: "route policies" in (c.a1.ok("subnet", "show", "out")["detail"] or ""), "the cause to be shown")
    c.a1.ok("subnet", "route", "out", "198.51.100.77", "--action", "none")
    expect_ipv6("after the policy was removed")
    serve_udp(env, web, "2001:db8:5::1", PORT)
    ip("-n", n5, "address", "delete", "10.99.0.5/16", "dev", "wan")
    wait_until(lambda: ask(space, "2001:db8:5::1", PORT) == EXIT6, "a link with only public IPv4 addresses to count as the internet")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "campus", "--network", "203.0.113.16/28", "--node", "n5")
    wait_until(lambda: ask(space, "2001:db8:5::1", PORT) == "refused", "the exit to refuse the IPv6 addresses of a subnet's hosts")
    expect(ask(space, WEB6, PORT) == EXIT6, "the internet behind that link stays reachable")
    out.close()

    out = Connection(c, "out", "--kill-switch")
    out.expect_note("the kill switch is engaged")
    uplink.take_leaks()
    expect_ipv6("with the kill switch")
    c.move("out", "n6")
    out.expect_note("IPv6 internet traffic is refused")
    expect_refusal("after a failover to an exit without IPv6")
    c.move("out", "n5")
    expect_ipv6("after a failover to an exit with IPv6")
    out.process.kill()
    out.close()
    expect_refusal("after the client was killed")
