"""The data path of a WireGuard gateway. A device has only its generated file, wireguard-tools and wireguard-go."""

import contextlib
import datetime
import os
import signal
import socket
import struct
import subprocess
import time

from api_tests import Laptop
from doctor_tests import doctor
from lib import expect, items, wait_until
from namespace_sockets import TCP, UDP, connect, listen, on_readable, repeat, serve_udp, socket_in
from netns import ip
from network_datagram_tests import PAUSE_SECONDS, Flow
from network_dns_tests import OFFICE, PUBLIC, Server
from network_tests import FAR, Site

API_PORT, METRICS_PORT, DNS = 7443, 9464, "100.96.0.1"
DB, VAULT, OTHER = 5432, 8200, 8201
NXDOMAIN = "NXDOMAIN"
SERVFAIL, PENDING_QUERIES_MAX = 2, 64
LIMIT_S = 5


def serve_echo(env, space, address, port):
    """Echoes one message at a time."""
    server = listen(space, address, port)

    def accept():
        s = server.accept()[0]
        s.settimeout(0.2)

        def echo(done):
            try:
                data = s.recv(65536)
            except ConnectionError:
                data = b""
            if data:
                s.sendall(data)
            else:
                done.set()
        repeat(env, echo)
    on_readable(env, server, accept)


class Cluster(Site):
    """n1 is the gateway. n5 serves the services, and routes the subnet office."""

    def __init__(self, env):
        super().__init__(env, "--api", f"0.0.0.0:{API_PORT}")
        self.init()
        for name in ("n1", "n5"):
            self.enroll(name)
        self.password = os.path.join(env.folder, "password")
        with open(self.password, "w", encoding="utf-8") as f:
            f.write("a long enough password")
        self.gateway = self.net.space_of("n1")
        self.public = Server(env, self.net.router, "10.77.1.1", PUBLIC)
        Server(env, self.lan, FAR, OFFICE)
        for port in (DB, VAULT, OTHER):
            serve_echo(env, self.lan, FAR, port)
        serve_udp(env, self.lan, FAR, DB, lambda data, client: data)
        self.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
        self.a1.ok("node", "role", "add", "n1", "wireguard-gateway", "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--dns", FAR, "--domain", "corp.example")
        for name, port in (("db1", DB), ("vault", VAULT)):
            self.a1.ok("resource", "create", name, "--node", "n5", "--protocol", "tcp", "--target", f"{FAR}:{port}")
        wait_until(lambda: "no endpoint" in self.n1.cli("doctor").out, "rap doctor to name the missing setting")
        self.n1.stop()
        self.net.inside(self.gateway, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1")
        self.n1.run_args = ["--wireguard", f"{self.net.addresses['n1']}:51820", "--wireguard-dns", "10.77.1.1",
                            "--metrics", f"127.0.0.1:{METRICS_PORT}"]
        self.n1.start()
        env.at_end.insert(0, self.end_helpers)
        wait_until(lambda: self.n1.status()["wireguard_gateway"]["running"], "the gateway to run")
        self.wait_led_by("n5")

    def end_helpers(self):
        """rap-net would keep the interface for two minutes."""
        Cluster.signal_helpers(self, signal.SIGKILL)

    def signal_helpers(self, number):
        for pid in ip("netns", "pids", self.gateway).split():
            if command_of(pid)[0].endswith("rap-net"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), number)

    def gateway_pid(self):
        return next(int(pid) for pid in ip("netns", "pids", self.gateway).split() if "__gateway" in command_of(pid))

    def metrics(self):
        with connect(self.gateway, "127.0.0.1", METRICS_PORT) as s:
            s.sendall(b"GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
            return s.makefile().read()


def command_of(pid):
    try:
        with open(f"/proc/{pid}/cmdline", encoding="utf-8") as f:
            return f.read().split("\0")
    except OSError:
        return [""]


def dns_query(name, flags=0x100, kind=1):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack("!6H", 7, flags, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, kind, 1)


class Device:
    def __init__(self, c, user, *grants, options=()):
        self.c, self.user, self.space = c, user, c.net.host(user)
        prefix = ["ip", "netns", "exec", self.space]
        self.laptop = Laptop(c.env, prefix, user).log_in(c.a1, f"{c.net.addresses['a1']}:{API_PORT}", user)
        self.laptop.ok("mfa", "add", "password", "--no-authenticator", "--password-file", c.password)
        self.grants = {name: c.a1.ok("grant", "create", "--user", user, "--resource", name, *more)["id"]
                       for name, *more in map(str.split, grants)}
        path = os.path.join(self.laptop.home, "phone.conf")
        self.laptop.ok("device", "wireguard", "add", "phone", *options, "--file", path, "--password-file", c.password)
        self.bring_up(c.env, path)

    def bring_up(self, env, path):
        """Starts WireGuard in the device's namespace with this configuration file."""
        prefix = ["ip", "netns", "exec", self.space]
        with open(path, encoding="ascii") as f:
            settings = dict(line.strip().split(" = ") for line in f if " = " in line)
        self.address = settings["Address"].split("/")[0]
        expect(settings["DNS"].split(", ")[0] == DNS, "the file's DNS server", settings["DNS"])
        script = f"""mkdir -p /run/wireguard; mount -t tmpfs none /run/wireguard
            (until wg show wg0 >/dev/null 2>&1; do sleep 0.05; done
             grep -Ev '^(Address|DNS|MTU) ' {path} | wg setconf wg0 /dev/stdin; echo ready >&3) &
            exec wireguard-go -f wg0 3>&-"""
        process = subprocess.Popen([*prefix, "unshare", "--mount", "sh", "-c", f"exec 3>&1 >/dev/null 2>&1; {script}"],
                                   stdout=subprocess.PIPE, preexec_fn=env.child_setup)
        env.helpers.append(process)
        expect(process.stdout.readline() == b"ready\n", "the device's WireGuard started")
        ip("-n", self.space, "address", "add", settings["Address"], "dev", "wg0")
        ip("-n", self.space, "link", "set", "wg0", "mtu", settings["MTU"], "up")
        for network in settings["AllowedIPs"].split(", "):
            ip("-n", self.space, "route", "add", network, "dev", "wg0")

    def wait_active(self):
        wait_until(lambda: self.lookup("db1.rap") not in (None, NXDOMAIN), f"{self.user}'s device to be active")
        return self

    def lookup(self, name, kind=UDP):
        """The last address of the response, NXDOMAIN, or None."""
        query = dns_query(name)
        try:
            with connect(self.space, DNS, 53, kind, timeout=3) as s:  # The gateway waits 4 s for a silent resolver.
                s.send(query if kind == UDP else struct.pack("!H", len(query)) + query)
                response = s.recv(4096) if kind == UDP else s.recv(int.from_bytes(s.recv(2), "big"), socket.MSG_WAITALL)
        except OSError:
            return None
        return NXDOMAIN if response[3] & 15 == 3 else socket.inet_ntoa(response[-4:]) if response[7] else None

    def open(self, host, port, timeout=5):
        s = connect(self.space, self.lookup(host) if host.endswith(".rap") else host, port, timeout=timeout)
        s.sendall(b"hello")
        expect(s.recv(5) == b"hello", "the service's answer", host, port)
        return s

    def open_busy(self, host, port):
        """The gateway process lends the socket of a connection with this much traffic to the node."""
        s = self.open(host, port)
        for _ in range(16):
            expect_echo(s, "a transfer", 32768)
        return s

    def tries(self, host, port, timeout=5):
        try:
            self.open(host, port, timeout).close()
        except ConnectionError:
            return "reset"
        except TimeoutError:
            return "timeout"
        return "open"


def expect_echo(s, what, size=5):
    data = os.urandom(size)
    s.sendall(data)
    expect(s.makefile("rb").read(size) == data, what)


def expect_reset(what, change, *connections):
    change()
    deadline = time.monotonic() + LIMIT_S
    for s in connections:
        s.settimeout(max(deadline - time.monotonic(), 0.01))
        try:
            seen = s.recv(1)
        except OSError as e:
            seen = e
        expect(isinstance(seen, ConnectionResetError), f"{what} resets an idle connection", seen)
        s.close()


def check_reach(c, ana, bob):
    for kind in (UDP, TCP):
        expect((seen := ana.lookup("db1.rap", kind)).startswith("100.97."), "a granted name", seen)
        expect((seen := ana.lookup("vault.rap", kind)) == NXDOMAIN, "another user's name", seen)
        expect((seen := ana.lookup("www.example.com", kind)) == PUBLIC, "a public name", seen)
    expect(bob.lookup("vault.rap").startswith("100.97."), "a name whose grant needs approval")
    expect(not items(c.a1.cli("lease", "list")), "a lookup of a service asks for no lease")
    for kind in (UDP, TCP):
        expect((seen := ana.lookup("wiki.corp.example", kind)) == OFFICE, "a name of the subnet", kind, seen)
    expect(c.public.names() == {"www.example.com"}, "what the public resolver saw", c.public.names())
    expect(bob.lookup("wiki.corp.example") == PUBLIC, "the subnet's servers answer only its users")
    for host in ("db1.rap", FAR):
        with ana.open(host, DB) as s:
            data = os.urandom(60000)
            s.sendall(data)
            expect(s.makefile("rb").read(len(data)) == data, "a transfer", host)
    for size in (1, 4000):
        with connect(ana.space, FAR, DB, UDP) as s:
            s.send(data[:size])
            expect(s.recv(4096) == data[:size], "UDP to the subnet and back", size)
    expect((seen := ana.lookup("fragmented.corp.example")) == OFFICE, "a fragmented response of the subnet's server", seen)
    expect((seen := ana.lookup("fragmented.example.com")) == PUBLIC, "a large response of the public resolver", seen)
    wait_until(lambda: {(s["login"], s["resource_name"]) for s in items(c.a1.cli("session", "list", "--all"))} ==
               {("ana", "db1"), ("ana", "office")}, "the sessions to be listed under their user")
    events = [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "access_opened"]
    expect({tuple(e["details"][key] for key in ("login", "device", "entry_node_id")) for e in events} == {("ana", "phone", c.n1.status()["node_id"])},
           "the audit log names the user, the device and the gateway", events)


def check_refusals(c, ana, bob):
    serve_echo(c.env, c.gateway, "0.0.0.0", DB)
    serve_echo(c.env, bob.space, "0.0.0.0", DB)
    listener = ip("netns", "exec", c.gateway, "ss", "-Hltn", "src", "100.97.0.0").split()[3].split(":")
    for what, host, port in (("another port of a service", "db1.rap", OTHER), ("a port outside the grant's rules", FAR, OTHER),
                             ("the address of another user's service", bob.lookup("vault.rap"), VAULT),
                             ("the DNS address", DNS, DB), ("the gateway's host", listener[0], DB),
                             ("the gateway's listener", listener[0], int(listener[1])), ("another device", bob.address, DB)):
        expect((seen := ana.tries(host, port)) == "reset", what, seen)
    for space, host, port in ((c.gateway, listener[0], int(listener[1])), (c.gateway, bob.address, DB)):
        with socket_in(space, socket.AF_INET, TCP) as s:
            s.settimeout(0.3)
            expect(s.connect_ex((host, port)) != 0, "the gateway's own host gets nothing", host)
    ip("-n", bob.space, "address", "add", f"{ana.address}/32", "dev", "wg0")
    with connect(bob.space, DNS, 53, UDP, source=ana.address) as s:
        s.send(dns_query("borrowed.example.com"))
    ip("-n", bob.space, "address", "delete", f"{ana.address}/32", "dev", "wg0")
    with connect(bob.space, DNS, 53, UDP) as s:
        for message in (dns_query("update.example.com", flags=5 << 11), dns_query("transfer.example.com", kind=252),
                        dns_query("response.example.com", flags=0x8000), dns_query("short.example.com")[:-1], b"", b"\xff" * 1200):
            s.send(message)
    expect(bob.lookup("www.example.com") == PUBLIC, "a lookup after invalid messages")
    expect(c.public.names() == {"www.example.com", "wiki.corp.example", "fragmented.example.com"},
           "neither a borrowed address nor an invalid message reaches the resolver", c.public.names())


def check_short_names(c, ana, bob):
    """The C library gets the DNS line as wg-quick would pass it on. Only ana is granted the subnet."""
    def dns_line(device):
        text = device.laptop.rap("device", "wireguard", "config", "phone", "-o", "table").out
        return next(line for line in text.splitlines() if line.startswith("DNS = "))[6:].split(", ")
    c.a1.ok("subnet", "set", "office", "--domain", "corp.example", "--domain", "lan", "--search", "Lan.", "--search", "eng.example")
    wait_until(lambda: ana.lookup("nas.lan") == OFFICE, "the gateway to resolve the private top-level domain")
    observed_until = time.monotonic() + 1.2  # The node checks once a second whether to reopen a tunnel.
    while time.monotonic() < observed_until:
        expect((seen := ana.lookup("nas.lan")) == OFFICE, "a change of the DNS settings loses no query", seen)
    expect(ana.lookup("NAS.Lan", TCP) == ana.lookup("ci.eng.example") == OFFICE, "the subnet resolves its domains and search domains")
    expect(bob.lookup("nas.lan") == PUBLIC and dns_line(bob) == [DNS], "another user gets neither the domain nor the search domains")
    expect((line := dns_line(ana)) == [DNS, "lan", "eng.example"], "the DNS line has the search domains in order", line)
    path = os.path.join(c.env.folder, "device-resolv.conf")
    with open(path, "w", encoding="ascii") as f:
        f.write(f"nameserver {line[0]}\nsearch {' '.join(line[1:])}\n")
    seen = ip("netns", "exec", ana.space, "sh", "-c", f"mount --bind {path} /etc/resolv.conf && getent -s dns ahostsv4 wiki").split()
    expect(seen[:3] == [OFFICE, "STREAM", "wiki.lan"], "a short name resolves on the device", seen)


def check_local_names(c, ana):
    for name in ("_dns.resolver.arpa", "use-application-dns.net", "1.0.96.100.in-addr.arpa", "9.8.97.100.in-addr.arpa", "rap"):
        for kind in (UDP, TCP):
            expect((seen := ana.lookup(name, kind)) == NXDOMAIN, "a name that the gateway does not forward", name, seen)
    expect(ana.lookup("1.2.0.192.in-addr.arpa") == PUBLIC, "other reverse names are forwarded")
    with connect(ana.space, DNS, 53, UDP) as s:
        for record, kind in (("AAAA", 28), ("HTTPS", 65)):
            s.send(dns_query("db1.rap", kind=kind))
            response = s.recv(512)
            expect(response[3] & 15 == response[7] == 0, f"a service exists, but has no {record} record", response)
        c.public.process.send_signal(signal.SIGSTOP)
        for _ in range(PENDING_QUERIES_MAX + 1):
            s.send(dns_query("www.example.com"))
        expect(s.recv(512)[3] & 15 == SERVFAIL, "queries for a silent resolver use up the device's share")
        address = ana.lookup("db1.rap")
        c.public.process.send_signal(signal.SIGCONT)
        expect(str(address).startswith("100.97."), "a service's name resolves while the public resolver is silent", address)


def check_larger_mtu(ana):
    """The device keeps this MTU."""
    ip("-n", ana.space, "link", "set", "wg0", "mtu", "1420")
    for host in ("db1.rap", FAR):
        with ana.open(host, DB) as s:
            expect_echo(s, f"a transfer with {host} and WireGuard's default MTU", 60000)


def check_approval(c, bob):
    """Each request to the node would ask for the lease, and all devices share the node's rate of lease requests."""
    address = bob.lookup("vault.rap")
    c.n1.freeze()
    burst = [connect(bob.space, address, VAULT) for _ in range(20)]
    wait_until(lambda: ip("netns", "exec", c.gateway, "ss", "-Htnp", "dst", bob.address).count("pid=") == len(burst), "the gateway to accept the connections")
    queued = sum(int(line.split()[2]) for line in ip("netns", "exec", c.gateway, "ss", "-Hxl").splitlines())
    expect(0 < queued < len(burst) / 2, "a burst of connections waits for one lease request", queued)
    expect(ip("netns", "exec", c.gateway, "ss", "-Htno", "dst", bob.address).count("keepalive") == len(burst), "the connections have TCP keepalives")
    expect_reset("a missing approval", c.n1.thaw, *burst)
    pending, = items(c.a1.cli("access", "list", "--status", "pending"))
    c.a1.ok("access", "approve", pending["id"])
    expect((seen := bob.tries("vault.rap", VAULT)) == "open", "the next connection, after the approval", seen)


def check_outages(c, ana):
    address = ana.lookup("db1.rap")
    began = time.monotonic()
    c.n1.stop()
    expect(ana.tries(address, DB, 0.3) == ana.tries(FAR, DB, 0.3) == "timeout", "nothing passes without the gateway process")
    expect(ana.tries("100.97.0.0", DB, 0.3) != "open", "the gateway's host stays closed")
    c.n1.start(wait=False)
    wait_until(lambda: ana.tries(address, DB, 0.5) == ana.tries(FAR, DB, 0.5) == "open", "the service and the subnet after a restart")
    print(f"    a restart of the node interrupted the device for {(took := time.monotonic() - began):.1f} s")
    expect(took <= LIMIT_S, "the interruption", took)
    expect_reset("killing the gateway process", lambda: os.kill(c.gateway_pid(), signal.SIGKILL), ana.open_busy(address, DB))
    wait_until(lambda: ana.tries(address, DB, 0.5) == "open", "the service after the gateway process was killed")


def check_datagrams(c, cy):
    flow = Flow(c, "cy")
    flow.wait_for_echo(1200)
    flow.expect_nothing_stale(c.gateway_pid(), "the gateway process")
    c.wire("n5", "down")
    wait_until(lambda: c.vpn()["state"] == "blocked", "the subnet to have no active router")
    flow.client.send(b"stale")
    time.sleep(PAUSE_SECONDS)
    c.wire("n5", "up")
    flow.wait_for_echo()
    expect(b"stale" not in flow.received, "no stale datagram arrives when the router is active again")


def check_expiry(c, ana):
    address, held = ana.lookup("db1.rap"), (ana.open("db1.rap", DB), ana.open_busy("db1.rap", DB), ana.open(FAR, DB))
    renew = ("device", "wireguard", "renew", "phone", "--password-file", c.password)
    ana.laptop.ok(*renew, "--for", "2s")
    expect_reset("expiry", lambda: wait_until(lambda: ana.lookup("db1.rap") == NXDOMAIN, "the device to expire", 2 + LIMIT_S), *held)
    expect(ana.tries(address, DB) == ana.tries(FAR, DB) == "reset", "an expired device reaches nothing")
    expect(ana.lookup("www.example.com") == PUBLIC, "an expired device resolves public names")
    wait_until(lambda: 'rap_wireguard_devices{state="expired"} 1' in c.metrics(), "the metrics to count the expired device")
    ana.laptop.ok(*renew)
    wait_until(lambda: ana.tries(address, DB) == ana.tries(FAR, DB) == "open", "the renewed device to work", LIMIT_S)


def check_early_renewal(cy):
    """A lease ends with the device's old expiry unless the gateway renews it."""
    def renew(*args):
        return datetime.datetime.fromisoformat(cy.laptop.ok("device", "wireguard", "renew", "phone", "--password-file", cy.c.password, *args)["expires_at"])

    def lease_ends():
        return [datetime.datetime.fromisoformat(row["expires_at"]) for row in items(cy.c.a1.cli("lease", "list"))
                if row["login"] == "cy" and row["status"] == "active"]
    expiry = renew("--for", "50m")
    held = cy.open("db1.rap", DB), cy.open(FAR, DB)
    expect(max(lease_ends()) <= expiry, "a lease ends with its device")
    renew()
    wait_until(lambda: min(lease_ends()) > expiry, "the renewal to extend the leases of open connections")
    for s in held:
        expect_echo(s, "a connection stays open during a renewal")
        s.close()


def test_wireguard_device_reaches_what_is_granted_until_its_access_ends(env):
    c = Cluster(env)
    ana = Device(c, "ana", "db1", f"office --to {FAR}:{DB},53")
    bob = Device(c, "bob", "db1", "vault --reviewers admins")
    for device in (ana, bob):
        device.wait_active()
    c.signal_helpers(signal.SIGSTOP)
    cy = Device(c, "cy", "db1", "office")
    check_reach(c, ana, bob)
    check_refusals(c, ana, bob)
    check_approval(c, bob)
    expect('rap_wireguard_devices{state="active"} 2' in c.metrics(), "a device is inactive until WireGuard has bound its address to its key")
    c.signal_helpers(signal.SIGCONT)
    cy.wait_active()
    check_local_names(c, ana)
    check_short_names(c, ana, bob)
    check_larger_mtu(ana)
    check_early_renewal(cy)
    wait_until(lambda: "active devices: 3, connected: 3" in str(doctor(c.n1)), "rap doctor to count the devices")
    check_outages(c, ana)
    check_expiry(c, ana)
    check_datagrams(c, cy)

    for name, host in (("db1", "db1.rap"), ("office", FAR)):
        expect_reset("deleting the grant", lambda name=name: c.a1.ok("grant", "delete", ana.grants[name], "--yes"), ana.open(host, DB))
    expect(ana.tries(FAR, DB) == "reset" and cy.tries(FAR, DB) == "open", "a subnet is closed to ana while cy uses it")
    expect_reset("disabling the user", lambda: c.a1.ok("user", "disable", "bob", "--yes"), bob.open("db1.rap", DB))
    expect_reset("revoking the device", lambda: c.a1.ok("device", "revoke", cy.laptop.ok("device", "wireguard", "list")["items"][0]["id"], "--yes"),
                 cy.open("db1.rap", DB), cy.open(FAR, DB))
    wait_until(lambda: cy.tries(DNS, DB, 0.5) == "timeout", "the revoked device to lose its peer", LIMIT_S)

    c.a1.ok("node", "role", "remove", "n1", "wireguard-gateway", "--yes")
    wait_until(lambda: "rapgw" not in ip("netns", "exec", c.gateway, "sh", "-c", "ip link; ip rule; nft list ruleset"),
               "the gateway's interfaces and rules to be removed")
