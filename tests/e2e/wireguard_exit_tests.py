"""WireGuard devices with an exit node, and the routes of their files. Each device runs wg-quick and wireguard-go."""

import datetime
import ipaddress
import os
import shutil
import signal
import subprocess
import time

from lib import expect, items, run_rap, wait_until
from namespace_sockets import TCP, UDP, ask, connect, listen, on_readable, serve_udp
from netns import ip
from network_dns_tests import LAB, LOCAL, OFFICE, PUBLIC, Server
from network_tests import FAR, Site
from wireguard_gateway_tests import API_PORT, DB, DNS, SERVFAIL, Cluster, Device, dns_query, expect_reset, serve_echo

WEB, WEB6, HTTP, OTHER = "203.0.113.9", "2001:db8:9::9", 80, 81
ROUTED_WEB = "203.0.113.10"  # every device adds it to its allowed IPs
ENDPOINT = "10.20.1.5"  # in the subnet office
RESOLVERS = {"devices": ("10.78.0.1", LOCAL), "n5": ("10.78.0.5", PUBLIC), "n1": ("10.78.0.2", LAB)}


class ExitCluster(Site):
    """n1 is the gateway, and the exit node `here`. n5 is the exit node `out`, and routes the subnet office."""

    def __init__(self, env):
        super().__init__(env, "--api", f"0.0.0.0:{API_PORT}")
        self.visitors = set()
        for host in ("n1", "n5"):
            self.write_etc(host)
        self.init()
        for name in ("n1", "n5"):
            self.enroll(name)
            self.a1.ok("node", "role", "add", name, "vpn-exit", "--yes")
        self.password = os.path.join(env.folder, "password")
        with open(self.password, "w", encoding="utf-8") as f:
            f.write("a long enough password")
        self.gateway, router = self.net.space_of("n1"), self.net.router
        for address in (WEB, ROUTED_WEB, WEB6, *(address for address, _ in RESOLVERS.values())):
            ip("-n", router, "address", "add", address, "dev", "lo")
        ip("-n", self.gateway, "address", "add", ENDPOINT, "dev", "lo")
        ip("-n", router, "route", "add", ENDPOINT, "via", self.net.addresses["n1"])
        self.resolvers = {name: Server(env, router, *server) for name, server in RESOLVERS.items()}
        self.office_dns = Server(env, self.lan, FAR, OFFICE)
        for address, port in ((WEB, HTTP), (WEB, OTHER), (ROUTED_WEB, HTTP), (WEB6, HTTP)):
            self.serve_web(address, port)
        serve_udp(env, router, WEB, HTTP)
        serve_echo(env, router, WEB, DB)
        serve_echo(env, self.lan, FAR, DB)
        self.a1.ok("node", "role", "add", "n1", "wireguard-gateway", "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--dns", FAR, "--domain", "corp.example")
        self.a1.ok("resource", "create", "db1", "--node", "n5", "--protocol", "tcp", "--target", f"{FAR}:{DB}")
        for name, node in (("out", "n5"), ("here", "n1")):
            self.a1.ok("subnet", "create", name, "--network", "internet", "--node", node)
        self.n1.stop()
        self.n1.run_args = ["--wireguard", "gw.example:51820", "--wireguard-dns", RESOLVERS["devices"][0]]
        self.n1.start()
        env.at_end.insert(0, lambda: Cluster.end_helpers(self))
        wait_until(lambda: self.n1.status()["wireguard_gateway"]["running"], "the gateway to run")
        wait_until(lambda: all(v["state"] == "running" for v in items(self.a1.cli("subnet", "list"))), "the routers to run")

    def write_etc(self, host):
        """Comes before the host's programs start."""
        folder = f"/etc/netns/{self.net.space_of(host)}"
        os.makedirs(folder)
        self.env.at_end.append(lambda: shutil.rmtree(folder))
        for name, text in (("hosts", f"127.0.0.1 localhost\n{ENDPOINT} gw.example\n"),
                           ("resolv.conf", f"nameserver {RESOLVERS.get(host, ['127.0.0.1'])[0]}\n")):
            with open(f"{folder}/{name}", "w", encoding="ascii") as f:
                f.write(text)

    def serve_web(self, address, port):
        """Answers with the client's address."""
        server = listen(self.net.router, address, port)

        def accept():
            s, client = server.accept()
            with s:
                self.visitors.add(client[0])
                s.sendall(client[0].encode())
        on_readable(self.env, server, accept)

    def doctor_reports(self, code):
        return code in run_rap(*self.n1.prefix, self.env.rap, "doctor", "-o", "json", "--data-dir", self.n1.dir).out

    def expect_no_leak(self):
        expect(self.visitors <= {self.net.addresses["n5"]}, "only the exit node reaches the web server", self.visitors)
        for name in ("devices", "n1"):
            expect(not (seen := self.resolvers[name].names()), "no DNS query leaves the gateway's host", seen)


class Phone(Device):
    def __init__(self, c, user, *grants, exit_node=None):
        c.write_etc(user)
        super().__init__(c, user, *grants, options=("--exit", exit_node) if exit_node else ())

    def bring_up(self, env, path):
        """The device has native IPv6. The DNS line is left out, because wg-quick would pass it to this machine's resolvconf."""
        router, wire = self.c.net.router, self.c.net.wires[self.user]
        prefix = f"2001:db8:{100 + len(self.c.net.wires)}::"
        ip("-n", router, "address", "add", f"{prefix}1/64", "dev", wire, "nodad")
        ip("-n", self.space, "address", "add", f"{prefix}2/64", "dev", "eth0", "nodad")
        ip("-n", self.space, "route", "add", "default", "via", f"{prefix}1")
        uplink = ip("-n", self.space, "route", "show", "default").split()[2]
        ip("-n", self.space, "route", "add", self.c.net.addresses["a1"], "via", uplink)  # for the client on the same host
        with open(path, encoding="ascii") as f:
            self.settings = dict(line.strip().split(" = ") for line in f if " = " in line)
        script = f"""mkdir -p /run/wireguard; mount -t tmpfs none /run/wireguard; umask 077
            sed '/^DNS /d; /^AllowedIPs /s|$|, {ROUTED_WEB}/32|' {path} >/run/wireguard/wg0.conf
            wg-quick up /run/wireguard/wg0.conf >/run/wireguard/log 2>&1 && echo ready ||
            echo $(cat /run/wireguard/log); exec sleep infinity"""
        process = subprocess.Popen(["ip", "netns", "exec", self.space, "unshare", "--mount", "--pid", "--kill-child", "sh", "-c", script],
                                   stdout=subprocess.PIPE, preexec_fn=env.child_setup)
        env.at_end.insert(0, lambda: (process.kill(), process.wait()))
        expect((said := process.stdout.readline()) == b"ready\n", "wg-quick accepts the file", said)

    def browse(self, address=WEB, port=HTTP, timeout=3):
        """The address that the web server sees, "refused" or "timeout"."""
        try:
            with connect(self.space, address, port, timeout=timeout) as s:
                return s.recv(64).decode()
        except ConnectionError:
            return "refused"
        except TimeoutError:
            return "timeout"

    def rcode(self, name):
        """The response's code, or None if it takes more than two seconds."""
        with connect(self.space, DNS, 53, UDP, timeout=2) as s:
            s.send(dns_query(name))
            try:
                return s.recv(512)[3] & 15
            except TimeoutError:
                return None

    def listed(self):
        return self.laptop.ok("device", "wireguard", "config", "phone")

    def wait_for_internet(self, node="n5"):
        wait_until(lambda: self.browse() == self.c.net.addresses[node], f"{self.user} to use the exit node {node}")

    def expect_blocked(self, why, state=None):
        wait_until(lambda: self.browse() == "refused", f"traffic to be refused, because {why}")
        began = time.monotonic()
        while time.monotonic() < began + 1.5:  # covers an attempt to open the tunnel again
            expect((seen := self.browse()) == "refused", f"traffic stays refused, because {why}", seen)
            expect((seen := self.rcode("blocked.example.com")) == SERVFAIL, f"a public name fails at once, because {why}", seen)
        expect(state is None or self.listed()["exit_state"] == state, "the state in the device list", self.listed())
        self.c.expect_no_leak()


def check_exit(c, ana):
    expect(ana.settings["AllowedIPs"] == "0.0.0.0/0, ::/0", "the file routes everything", ana.settings)
    ana.wait_for_internet()
    expect((seen := ask(ana.space, WEB, HTTP, 5)) == c.net.addresses["n5"], "UDP leaves from the exit node", seen)
    for kind in (UDP, TCP):
        for name, address in (("www.example.com", PUBLIC), ("wiki.corp.example", OFFICE)):
            expect((seen := ana.lookup(name, kind)) == address, "the server that answers", name, kind, seen)
    expect((seen := ana.lookup("fragmented.example.com")) == PUBLIC, "a large response", seen)
    expect(ana.tries("db1.rap", DB) == ana.tries(FAR, DB) == "open", "a service and a subnet work beside the exit node")
    for address in (RESOLVERS["n5"][0], "198.18.0.1"):
        expect((seen := ana.tries(address, 53)) == "reset", "a private address is refused", address, seen)
    with connect(ana.space, DNS, 53, UDP, timeout=3) as s:
        for i in range(60):
            s.send(dns_query(f"burst{i}.example.com"))
        expect(all(s.recv(512)[3] & 15 == 0 for _ in range(60)), "every query of a burst is answered")
    expect((seen := ana.browse(WEB6)) == "refused", "IPv6 over TCP is refused", seen)
    expect((seen := ask(ana.space, WEB6, HTTP, 3)) == "refused", "IPv6 over UDP is refused", seen)
    c.expect_no_leak()
    expect([d["exit_name"] for d in items(c.a1.cli("device", "list")) if d["kind"] == "wireguard"] == ["out"], "the device list")
    events = items(c.a1.cli("audit", "list"))
    expect([e["details"].get("exit") for e in events if e["event_type"] == "device_added"] == ["out"], "the audit log names the exit node")
    wait_until(lambda: ("ana", "out") in {(s["login"], s["resource_name"]) for s in items(c.a1.cli("session", "list", "--all"))}, "the session")


def check_silent_subnet_server(c, device, public_answer):
    """The queries for the subnet arrive faster than they time out."""
    c.office_dns.process.send_signal(signal.SIGSTOP)
    with connect(device.space, DNS, 53, UDP) as s:
        for _ in range(15):
            for i in range(25):
                s.send(dns_query(f"host{i}.corp.example"))
            for kind in (UDP, TCP):
                expect((seen := device.lookup("www.example.com", kind)) == public_answer, "a public name beside a silent server", kind, seen)
        expect(s.recv(512)[3] & 15 == SERVFAIL, "the subnet's names fail")
    c.office_dns.process.send_signal(signal.SIGCONT)


def check_withdrawals(c, ana):
    def regrant(*options):
        c.a1.ok("grant", "delete", ana.grants["out"], "--yes")
        ana.grants["out"] = c.a1.ok("grant", "create", "--user", "ana", "--resource", "out", *options)["id"]
    c.a1.ok("subnet", "set", "out", "--enabled", "off", "--yes")
    ana.expect_blocked("the exit node is disabled", "disabled")
    wait_until(lambda: ana.browse() == "refused" and c.doctor_reports("wireguard_exit_unreachable"), "rap doctor to name the exit node")
    c.a1.ok("subnet", "set", "out", "--enabled", "on", "--yes")
    ana.wait_for_internet()
    day = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=3)
    expect_reset("a schedule", lambda: regrant("--hours", f"{day:%a} 08:00-09:00".lower()), ana.open(WEB, DB))
    ana.expect_blocked("the schedule is closed")
    regrant("--to", f"{WEB}:{HTTP},{DB}")
    ana.wait_for_internet()
    expect((seen := ana.browse(port=OTHER)) == "refused", "a port outside the access rules", seen)
    expect(ana.lookup("www.example.com") == PUBLIC, "access rules do not restrict DNS")
    expect_reset("the grant's expiry", lambda: c.a1.ok("grant", "set", ana.grants["out"], "--for", "2s", "--yes"), ana.open(WEB, DB))
    ana.expect_blocked("the grant has expired", "not granted")
    ana.grants["out"] = c.a1.ok("grant", "create", "--user", "ana", "--resource", "o*")["id"]
    ana.wait_for_internet()
    expect_reset("deleting the grant", lambda: c.a1.ok("grant", "delete", ana.grants["out"], "--yes"), ana.open(WEB, DB))
    ana.expect_blocked("the grant is deleted", "not granted")
    c.a1.ok("subnet", "delete", "out", "--yes")
    ana.expect_blocked("the exit node is deleted", "deleted")
    expect(ana.tries("db1.rap", DB) == ana.tries(FAR, DB) == "open", "the service and the subnet still work")


def check_endpoint_in_subnet(c, cy):
    for networks in (cy.settings["AllowedIPs"].split(", "), cy.listed()["allowed_ips"]):
        size = sum(ipaddress.ip_network(n).num_addresses for n in networks if n.startswith("10.20."))
        expect(size == 65535 and not any(ipaddress.ip_address(ENDPOINT) in ipaddress.ip_network(n) for n in networks),
               "the file and the API leave out only the address of the gateway's host name", networks)
    expect(cy.tries("db1.rap", DB) == cy.tries(FAR, DB) == "open", "the tunnel works")
    expect(cy.browse() == c.net.addresses["cy"] and ":" in cy.browse(WEB6), "a device without an exit node uses its own network")
    expect(cy.browse(ROUTED_WEB) == "refused", "a grant alone does not select an exit node")


def test_wireguard_device_uses_its_exit_node_or_nothing(env):
    c = ExitCluster(env)
    ana = Phone(c, "ana", "db1", "office", "out", "here", exit_node="out").wait_active()
    check_exit(c, ana)
    check_silent_subnet_server(c, ana, PUBLIC)
    check_withdrawals(c, ana)

    bob = Phone(c, "bob", "db1", "office", "here", exit_node="here").wait_active()
    bob.wait_for_internet("n1")
    for kind in (UDP, TCP):
        expect((seen := bob.lookup("www.example.com", kind)) == LAB, "the gateway resolves as an exit node", kind, seen)
    with bob.open_busy(WEB, DB), bob.open(FAR, DB):
        expect(ana.browse() == "refused", "a device does not fall back to another granted exit node")

    cy = Phone(c, "cy", "db1", "office", "here").wait_active()
    check_endpoint_in_subnet(c, cy)
    check_silent_subnet_server(c, cy, LOCAL)

    expect(not any(map(c.doctor_reports, ("wireguard_ipv6_disabled", "wireguard_endpoint_unresolved"))), "rap doctor has no such warning")
    c.net.inside(c.gateway, "sysctl", "-qw", "net.ipv6.conf.rapgw.disable_ipv6=1")
    expect(c.doctor_reports("wireguard_ipv6_disabled"), "rap doctor reports that IPv6 cannot be refused")
    with open(f"/etc/netns/{c.gateway}/hosts", "w", encoding="ascii") as f:
        f.write("127.0.1.1 gw.example\n")
    os.kill(Cluster.gateway_pid(c), signal.SIGKILL)  # the next process resolves the name at once
    wait_until(lambda: c.doctor_reports("wireguard_endpoint_unresolved"), "rap doctor to report the name")
