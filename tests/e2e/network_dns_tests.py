"""DNS on a client that is connected to a subnet or an exit node. Each test server gives its own answer to every name."""

import contextlib
import os
import shutil
import struct
import subprocess
import sys
import time

from lib import OK, expect, items, wait_until
from namespace_sockets import UDP, connect
from net_helper_argument_tests import UNKNOWN, host_with_list
from netns import ip
from network_tests import FAR, HERE, Site, internet, reaches

LOCAL, OFFICE, LAB, PUBLIC = "192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"
GO_LOOKUP = """
package main
import ("net"; "os")
func main() {
    for _, name := range os.Args[1:] {
        found, _ := net.LookupHost(name)
        os.Stdout.WriteString(append(found, "none")[0] + "\\n")
    }
}
"""


class Server:
    def __init__(self, env, space, address, answer):
        self.log = os.path.join(env.folder, f"{space}-{address}.dns")
        with open(self.log, "w", encoding="ascii"):
            pass
        self.process = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, os.path.join(HERE, "dns_server.py"), address, answer, self.log],
                                        stdout=subprocess.PIPE, preexec_fn=env.child_setup)
        env.helpers.append(self.process)
        expect(self.process.stdout.readline(), "the DNS server started", address)

    def names(self):
        with open(self.log, encoding="ascii") as f:
            return set(f.read().split())


def set_resolvers(c, host, *servers, search="lan"):
    """The first call must come before the host's programs start."""
    folder = f"/etc/netns/{c.net.space_of(host)}"
    if not os.path.isdir(folder):
        os.makedirs(folder)
        c.env.at_end.append(lambda: shutil.rmtree(folder))
        with open(f"{folder}/nsswitch.conf", "w", encoding="ascii") as f:
            f.write("passwd: files\ngroup: files\nhosts: files dns\n")
    with open(f"{folder}/resolv.conf", "w", encoding="ascii") as f:
        time.sleep(1.2)  # a slow writer: the file is empty for longer than the interval at which RAP reads it
        f.write("".join(f"nameserver {s}\n" for s in servers) + f"search {search}\n")


def lookup(c, name, tcp=False):
    """The address that the C library of n1 finds, or None. A retry would hide a lost query."""
    options = "attempts:1" + (" use-vc" if tcp else "")
    r = subprocess.run([*c.n1.prefix, "env", f"RES_OPTIONS={options}", "getent", "ahostsv4", name], capture_output=True, text=True, check=False,
                       timeout=60)
    return r.stdout.split()[0] if r.returncode == 0 else None


def expect_answer(c, name, address, what):
    for tcp in (False, True):
        expect((seen := lookup(c, name, tcp)) == address, what, name, "TCP" if tcp else "UDP", seen)


def send_message(c, name, opcode=0, query_type=1):
    """Sends one DNS message from n1 to its gateway, and does not wait for a response."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with connect(c.net.space_of("n1"), c.gateway, 53, UDP) as s:
        s.send(struct.pack("!6H", 7, opcode << 11, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, query_type, 1))


def notes_of(p):
    """A function that returns all that `rap connect` has printed to stderr."""
    os.set_blocking(p.stderr.fileno(), False)
    text = [""]

    def read():
        with contextlib.suppress(BlockingIOError):
            text[0] += os.read(p.stderr.fileno(), 65536).decode()
        return text[0]
    return read


def start_site(env):
    c = Site(env)
    for host in ("n1", "n5"):
        set_resolvers(c, host, "127.0.0.1")
    c.init()
    for host in ("n1", "n5"):
        c.enroll(host)
    c.gateway, _, c.uplink = ip("-n", c.net.space_of("n1"), "route", "show", "default").split()[2:5]
    return c


def add_ipv6_resolvers(c, answer):
    """Returns servers at a routable and at a link-local address on n1's network, by their entries in resolv.conf."""
    space = c.net.space_of("n1")
    ip("-n", c.net.router, "link", "add", "six", "type", "veth", "peer", "name", "six", "netns", space)
    for where, host in ((c.net.router, "1"), (space, "50")):
        for prefix in ("fd00", "fe80"):
            ip("-n", where, "address", "add", f"{prefix}::{host}/64", "dev", "six", "nodad")
        ip("-n", where, "link", "set", "six", "up")
    return {address: Server(c.env, c.net.router, address, answer) for address in ("fd00::1", "fe80::1%six")}


def publish(c, name, network, *options):
    c.a1.ok("subnet", "create", name, "--network", network, "--node", "n5", *options)
    c.a1.ok("grant", "create", "--node", "n1", "--resource", name)
    wait_until(lambda: c.a1.ok("subnet", "show", name)["state"] == "running", f"{name} to be running")


def check_every_kind_of_resolver(c, resolvers):
    for address in resolvers:
        set_resolvers(c, "n1", address)
        for name in ("wiki.corp.example", "WIKI.Corp.Example.", "corp.example", "big.corp.example"):
            expect_answer(c, name, OFFICE, f"the subnet's server answers in place of {address}")
        for name in ("www.example.com", "notcorp.example", "corp.example.net", "big.example.com"):
            expect_answer(c, name, LOCAL, f"{address} answers for other names")
        expect_answer(c, "missing.corp.example", None, "a missing name is not retried with the search domain")


def check_static_go_program(c):
    """Go's own resolver reads resolv.conf without the C library. A name that begins with "big" makes it use TCP."""
    source, program = os.path.join(c.env.folder, "lookup.go"), os.path.join(c.env.folder, "lookup")
    if shutil.which("go") is None:
        c.env.skip_part("static Go", "`go` is not available")
        return
    with open(source, "w", encoding="ascii") as f:
        f.write(GO_LOOKUP)
    subprocess.run(["go", "build", "-o", program, source], check=True,
                   env=os.environ | {"CGO_ENABLED": "0", "GOCACHE": os.path.join(c.env.folder, "go-cache")})
    answers = {"wiki.corp.example": OFFICE, "big.corp.example": OFFICE, "missing.corp.example": "none", "www.example.com": LOCAL,
               "big.example.com": LOCAL}
    seen = subprocess.run([*c.n1.prefix, program, *answers], capture_output=True, text=True, check=True, timeout=60).stdout.split()
    expect(seen == list(answers.values()), "a static Go program gets the same answers", seen)


def check_second_subnet(c):
    ip("-n", c.lan, "address", "add", "10.30.0.9/16", "dev", "sw0")
    ip("-n", c.net.space_of("n5"), "address", "add", "10.30.0.15/16", "dev", "lan")
    Server(c.env, c.lan, "10.30.0.9", LAB)
    publish(c, "lab", "10.30.0.0/16", "--dns", "10.30.0.9", "--domain", "lab.example", "--domain", "lab.corp.example")
    p = c.connect("lab", "10.30.0.0/16")
    wait_until(lambda: lookup(c, "ci.lab.example") == LAB, "the second subnet's names to resolve")
    for name, address in (("ci.lab.example", LAB), ("wiki.corp.example", OFFICE), ("www.example.com", LOCAL)):
        expect_answer(c, name, address, "each of two subnets resolves its own names")
    expect(lookup(c, "ci.lab.corp.example") == LAB, "the longest domain wins")
    p.terminate()
    p.wait()
    wait_until(lambda: "rap_dns_rap1" not in ip("netns", "exec", c.net.space_of("n1"), "nft", "list", "tables"),
               "rap-net to stop diverting TCP queries to the closed forwarder")


def test_split_dns_sends_each_name_to_its_own_server_only(env):
    c = start_site(env)
    resolvers = add_ipv6_resolvers(c, LOCAL)
    resolvers["127.0.0.1"] = Server(env, c.net.space_of("n1"), "127.0.0.1", LOCAL)
    resolvers[c.gateway] = Server(env, c.net.router, c.gateway, LOCAL)
    office = Server(env, c.lan, FAR, OFFICE)
    before = c.looks("n1")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    publish(c, "office", "10.20.0.0/16", "--dns", "10.20.0.77", "--dns", FAR, "--domain", "Corp.Example.")  # the first is down
    shown = c.a1.ok("subnet", "show", "office")
    expect((shown["dns_servers"], shown["dns_domains"]) == (["10.20.0.77", FAR], ["corp.example"]), "the API shows the settings", shown)
    p = c.connect()
    notes = notes_of(p)
    wait_until(lambda: lookup(c, "wiki.corp.example") == OFFICE, "the subnet's names to resolve")
    expect(f"names in corp.example are resolved by 10.20.0.77, {FAR}" in notes(), "rap connect reports the settings", notes())
    check_every_kind_of_resolver(c, resolvers)
    if env.long:  # Go compiles its standard library first
        check_static_go_program(c)
    check_second_subnet(c)
    with contextlib.ExitStack() as idle:
        for _ in range(220):  # more than the forwarder's limit
            idle.enter_context(connect(c.net.space_of("n1"), c.gateway, 53))
        expect_answer(c, "wiki.corp.example", OFFICE, "idle connections do not keep other queries out")
    pings = [subprocess.run([*c.n1.prefix, "ping", "-c1", "-W10", *options, FAR], capture_output=True, check=False).returncode
             for options in ([], ["-R"])]
    expect(pings == [0, 1], "the router rejects a packet with IP options, also without access rules", pings)

    r = c.a1.cli("subnet", "set", "office", "--dns", "10.21.0.2")
    expect(r.rc != OK and "outside the subnet" in r.out + r.err, "a server outside the subnet is refused", r)
    c.a1.ok("subnet", "set", "office", "--domain", "corp.example", "--domain", "new.example")
    wait_until(lambda: "corp.example, new.example" in notes(), "the connected client to apply the change")
    expect_answer(c, "www.new.example", OFFICE, "the new domain resolves")
    event, = [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "vpn_dns_set"]
    expect("new.example" in str(event), "the audit log has the new settings", event)

    c.a1.ok("subnet", "set", "office", "--enabled", "off")
    wait_until(lambda: lookup(c, "wiki.corp.example") is None, "lookups to fail while the subnet is down")
    expect_answer(c, "www.example.com", LOCAL, "other names still resolve")
    leaked = {n for s in resolvers.values() for n in s.names() if n != "corp.example.net" and (".corp.example" in f".{n}" or "lab." in n)}
    expect(not leaked, "no local server saw a name of a subnet", leaked)
    foreign = {n for n in office.names() if not f".{n}".endswith((".corp.example", ".new.example"))}
    expect(not foreign, "the subnet's server saw no other name", foreign)
    c.a1.ok("subnet", "set", "office", "--enabled", "on")
    wait_until(lambda: lookup(c, "wiki.corp.example") == OFFICE, "the names to resolve again")

    c.a1.ok("subnet", "set", "office", "--dns", "none")
    wait_until(lambda: lookup(c, "www.new.example") == LOCAL, "split DNS to be off")
    expect("no DNS server" not in notes(), "one responding server is enough", notes())
    c.a1.ok("subnet", "set", "office", "--dns", "10.20.0.15", "--domain", "corp.example")
    wait_until(lambda: "no DNS server of the subnet responds" in notes(), "rap connect to warn of the missing server")
    Server(env, c.net.space_of("n5"), "10.20.0.15", OFFICE)
    wait_until(lambda: "now responds" in notes() and "rap_dns" in c.looks("n1"), "split DNS to be on again")
    set_resolvers(c, "n1", c.gateway, search=" ".join(f"s{n}.test" for n in range(16)))
    wait_until(lambda: lookup(c, "wiki.corp.example.s15.test.") is None, "retries with the last search domain to be answered locally")
    expect(reaches(c) and "lost the path" not in notes(), "the changes did not interrupt the tunnel", notes())
    p.kill()
    wait_until(lambda: c.looks("n1") == before, "n1 to be as before")
    expect_answer(c, "wiki.corp.example", LOCAL, "nothing is diverted after kill -9")


def test_subnet_does_not_take_the_clients_dns_server_or_the_clusters_names(env):
    c = start_site(env)
    ip("-n", c.net.router, "address", "add", "10.20.0.53/32", "dev", "lo")
    Server(env, c.net.router, "10.20.0.53", c.net.addresses["n5"])
    Server(env, c.lan, FAR, OFFICE)
    local = c.net.addresses["n5"]
    for host in ("n1", "n5"):
        set_resolvers(c, host, "10.20.0.53")
    c.net.inside(c.net.space_of("n1"), "sysctl", "-q", "-w", "net.ipv4.conf.all.rp_filter=1")
    c.n5.stop()
    c.n5.run_args = (*c.n5.run_args, "--advertise", f"slow.corp.example:{c.n5.port}")
    c.n5.start()
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    publish(c, "office", "10.20.0.0/16", "--dns", FAR, "--domain", "corp.example")
    notes = notes_of(c.connect())  # the lease arrives before n1 has resolved the name of n5
    expect_answer(c, "www.example.com", local, "the local server still answers")
    wait_until(lambda: lookup(c, "wiki.corp.example") == OFFICE, "the subnet's names to resolve")
    wait_until(lambda: "10.20.0.53 stays outside the tunnel" in notes(), "rap connect to report the server")
    expect_answer(c, "slow.corp.example", local, "the gateway's own name resolves outside the tunnel")
    set_resolvers(c, "n1", FAR)
    wait_until(lambda: "rap" in ip("-n", c.net.space_of("n1"), "route", "get", "10.20.0.53"), "the previous server to be in the tunnel")
    wait_until(lambda: lookup(c, "www.example.com") == OFFICE, "a server that answers in the subnet to be used there")


def test_serving_nodes_name_is_looked_up_again_after_a_failure_or_a_change(env):
    c = start_site(env)
    c.n5.stop()
    c.n5.run_args = (*c.n5.run_args, "--advertise", f"slow.example:{c.n5.port}")
    c.n5.start()
    c.a1.ok("mesh", "set", "--overlay", "off", "--yes")  # a relay would need no address
    c.a1.ok("resource", "create", "web", "--node", "n5", "--protocol", "tcp", "--target", f"{FAR}:80")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "web")

    def fails_in_one_configuration():  # a new configuration would start a lookup too
        before = c.n1.get("/v1/config")["issued_at"]
        expect((r := c.n1.cli("ping", "web", "--timeout", "1s")).rc != OK, "n5 is unreachable without a DNS server", r)
        return c.n1.get("/v1/config")["issued_at"] == before
    wait_until(fails_in_one_configuration, "the configuration to settle")
    outdated = Server(env, c.net.space_of("n1"), "127.0.0.1", LOCAL)
    expect(c.n1.cli("ping", "web", "--timeout", "1s").rc != OK, "n5 is unreachable at an outdated address")
    wait_until(lambda: "slow.example" in outdated.names(), "that attempt to look the name up")
    outdated.process.kill()
    outdated.process.wait()
    Server(env, c.net.space_of("n1"), "127.0.0.1", c.net.addresses["n5"])
    wait_until(lambda: c.n1.cli("ping", "web").rc == OK, "n1 to use the new address")


def test_dns_through_an_exit_node_works_with_any_resolver(env):
    c = start_site(env)
    internet(c)
    exit_host = c.net.space_of("n5")
    local = add_ipv6_resolvers(c, LOCAL)
    local[c.gateway] = Server(env, c.net.router, c.gateway, LOCAL)
    public = Server(env, exit_host, "127.0.0.1", PUBLIC)
    c.a1.ok("node", "role", "add", "n5", "vpn-exit", "--yes")
    publish(c, "out", "internet")
    c.connect("out", "internet")
    wait_until(lambda: "dnat" in c.looks("n1"), "the exit node to be in use")
    for address in local:
        set_resolvers(c, "n1", address)
        for name in ("www.example.com", "big.example.com"):
            expect_answer(c, name, PUBLIC, f"the exit's loopback server answers in place of {address}")
    send_message(c, "transfer.example", query_type=251)
    send_message(c, "update.example", opcode=5, query_type=6)
    send_message(c, "lookup.example")
    wait_until(lambda: "lookup.example" in public.names(), "the exit to forward the last message")
    expect(not public.names() & {"transfer.example", "update.example"}, "the exit forwards only lookups", public.names())
    for servers, space, answer in ((["::1"], exit_host, LAB), (["10.20.0.77", FAR], c.lan, OFFICE)):  # 10.20.0.77 is down
        Server(env, space, servers[-1], answer)
        set_resolvers(c, "n5", *servers)
        wait_until(lambda answer=answer: lookup(c, "www.example.com") == answer, f"the exit to use {servers}")
        expect_answer(c, "big.example.com", answer, f"the exit uses {servers}")
    expect(not any(s.names() for s in local.values()), "the client's own servers saw no query")


def test_rap_net_checks_dns_requests(env):
    h, _ = host_with_list(env, "10.20.0.0/16\ncorp.example\n")
    expect(UNKNOWN in h.ask("dns 5300 10.20.0.2 corp.example")[1], "DNS settings need a tunnel")
    tunnels = []
    client, _ = h.ask("person 198.18.0.9 10.20.0.0/16", kept=tunnels)
    for request, answer in (("dns 53 10.20.0.2 corp.example", UNKNOWN), ("dns 5300 10.21.0.2 corp.example", UNKNOWN),
                            ("dns 5300 10.20.0.2 com", UNKNOWN), ("dns 5300 10.20.0.2 db1.rap", UNKNOWN), ("dns 5300", UNKNOWN),
                            ("dns 0 10.20.0.2 corp.example", UNKNOWN), ("resolvers x", UNKNOWN), ("exit-dns 5300", UNKNOWN),
                            ("dns 5300 10.20.0.2 bank.example", "/etc/rap/networks"),
                            ("dns 5300 10.20.0.2 " + " ".join(f"{c * 50}.corp.example" for c in "abcdefgh") + f" !{'x' * 62}.{'a' * 50}.corp.example"
                             + "".join(f" ~s{n}.lan" for n in range(16)), "ok dns"), ("dns 0", "ok dns")):
        client.send(request.encode())
        expect(answer in (seen := client.recv(500).decode()), "the answer of rap-net", request, seen)
    for fd in tunnels:
        os.close(fd)
