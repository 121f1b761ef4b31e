"""Access rules: grants that allow only some addresses and ports of a subnet."""

import json
import os
import select
import shutil
import subprocess
import sys

from clocks import Clock
from lib import OK, expect, items, run_rap, wait_until
from netns import ip
from network_tests import FAR, Site, reaches
from presence import Laptop
from recovery_tests import backup, owner_copy
from services import Person, offer

OTHER = "10.20.7.9"
SERVED, CLOSED = 7000, 7002  # ports of the host in the subnet
# Prints "answered" or the error. A UDP probe has three fragments. With "listen", it then prints how the connection ends.
PROBE = """
import errno, socket, sys
kind, host, port = sys.argv[1:]
s = socket.socket(type=socket.SOCK_DGRAM if kind == "udp" else socket.SOCK_STREAM)
s.settimeout(10)
try:
    s.connect((host, int(port)))
    s.send(b"r" * (4000 if kind == "udp" else 1))
    s.recv(1)
    print("answered", flush=True)
    while kind == "listen" and s.recv(65536):
        pass
except OSError as e:
    print(errno.errorcode.get(e.errno, "timeout"))
"""


def start_probe(c, kind, host, port):
    c.env.helpers.append(subprocess.Popen([*c.n1.prefix, sys.executable, "-c", PROBE, kind, host, str(port)],
                                          stdout=subprocess.PIPE, text=True, preexec_fn=c.env.child_setup))
    return c.env.helpers[-1].stdout


def probe(c, kind, host, port=SERVED):
    return start_probe(c, kind, host, port).readline().strip()


def create_office(c, *gateways):
    for name in gateways:
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", *(a for name in gateways for a in ("--node", name)))
    c.wait_led_by(gateways[0])


def test_gateway_enforces_the_access_rules_of_a_users_grants(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    ip("-n", c.lan, "address", "add", f"{OTHER}/16", "dev", "sw0")
    create_office(c, "n5")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    ana.environ |= c.n1.environment
    c.a1.ok("team", "create", "dev")
    c.a1.ok("team", "add", "dev", "ana")
    refused = c.a1.cli("grant", "create", "--team", "dev", "--resource", "office", "--to", "10.30.0.0/24:22")
    expect(refused.rc != OK and "outside the subnet 10.20.0.0/16" in refused.out + refused.err, "a rule outside the subnet", refused)
    rules = f"udp:{FAR}:{SERVED},{CLOSED} tcp:10.20.7.0/24:22"
    grant = c.a1.ok("grant", "create", "--team", "dev", "--resource", "office", *(a for rule in rules.split() for a in ("--to", rule)))
    tunnel = ana.start("connect", "office")
    expect(tunnel.stdout.readline() == b"10.20.0.0/16\n", "the tunnel opens", tunnel.poll())
    wait_until(lambda: reaches(c), "the allowed port to answer")

    expect(probe(c, "udp", FAR) == "answered", "fragments pass in both directions")
    expect(probe(c, "udp", FAR, CLOSED) == "ECONNREFUSED", "the host's ICMP error reaches the client")
    expect(probe(c, "udp", FAR, CLOSED + 1) == probe(c, "udp", OTHER) == "EHOSTUNREACH", "the gateway rejects other datagrams")
    expect(probe(c, "tcp", FAR) == probe(c, "tcp", OTHER) == "ECONNREFUSED", "the gateway rejects other protocols and ports")

    for command in (("list",), ("show", grant["id"]), ("who", "office")):
        shown = run_rap(env.rap, "grant", *command, "--data-dir", c.a1.dir, "-o", "table", "--wide")
        expect(rules in shown.out, "the administrator sees the rules", command, shown)
    expect("udp:" + FAR in (shown := ana.rap("ls")).out, "the user sees the rules", shown)
    created, = items(c.a1.cli("audit", "list", "--event-type", "grant_created"))
    details = json.loads(created["details"]) if isinstance(created["details"], str) else created["details"]
    expect(details["access_rules"] == rules, "the audit log has the rules", created)

    c.a1.ok("grant", "create", "--user", "ana", "--resource", "office", "--to", OTHER)
    wait_until(lambda: probe(c, "tcp", OTHER) == "answered", "a second grant to add its rule")
    c.a1.ok("subnet", "route", "office", OTHER, "--action", "refuse")
    wait_until(lambda: probe(c, "tcp", OTHER) == "ECONNREFUSED", "a route policy to override the rule")
    c.a1.ok("subnet", "route", "office", OTHER, "--action", "none")
    wait_until(lambda: probe(c, "tcp", OTHER) == "answered", "the rule to apply again")
    download = start_probe(c, "listen", OTHER, SERVED)
    expect(download.readline() == "answered\n", "the download starts")
    c.a1.ok("grant", "delete", "ana/office", "--yes")
    expect((end := download.readline()) == "ECONNRESET\n", "the download ends with its grant", end)
    expect(tunnel.poll() is None and reaches(c), "the tunnel stays open for the other grant")

    file, owner = os.path.join(env.folder, "backup"), owner_copy(c)
    backup(c.a1, file)
    c.a1.kill9()
    shutil.rmtree(c.a1.dir)
    c.a1.ok("authority", "restore", file, "--listen", c.a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    c.a1.start()
    restored = wait_until(lambda: (r := c.a1.cli("grant", "list")).rc == OK and items(r), "the restored authority to answer")
    expect([g["access_rules"] for g in restored] == [rules], "a backup keeps the rules", restored)


def test_traffic_to_a_subnet_stops_with_the_confirmation_window(env):
    c, clock = Site(env), Clock(env, f"{env.folder}/clock")
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    c.stop_all()
    c.a1.run_args = ["--api", f"{c.net.addresses['a1']}:8443"]
    for node in c.nodes.values():
        node.environment |= clock.environment
    c.start_all()
    ip("-n", c.lan, "address", "add", f"{OTHER}/16", "dev", "sw0")
    create_office(c, "n5")
    offer(c.a1, "far", c.n5, f"{FAR}:{SERVED}")
    ana = Laptop(env)
    ana.prefix, ana.environ = c.n1.prefix, ana.environ | c.n1.environment
    ana.log_in(c.a1, 8443, "ana", host=c.net.addresses["a1"]).enrol()
    for terms in (("office", "--to", OTHER, "--name", "standing"), ("office", "--confirm", "1m", "--name", "confirmed"), ("far", "--confirm", "1m")):
        c.a1.ok("grant", "create", "--user", "ana", "--resource", *terms)
    ana.confirm("office", "far")
    tunnel, port = ana.start("connect", "office"), ana.start("connect", "far", "--port", SERVED)
    expect(tunnel.stdout.readline() == b"10.20.0.0/16\n" and port.stdout.readline(), "both sessions open", tunnel.poll(), port.poll())
    wait_until(lambda: reaches(c), "the subnet to answer")
    download = start_probe(c, "listen", FAR, SERVED)
    expect(download.readline() == "answered\n", "the download starts")

    c.a1.stop()
    clock.ahead(61)
    expect((end := download.readline()) == "ECONNRESET\n", "the download ends with the window", end)
    expect(probe(c, "tcp", FAR) == "ECONNREFUSED" and not reaches(c), "the confirmed grant's addresses are closed")
    expect(probe(c, "tcp", OTHER) == "answered", "the standing grant's address is open")

    c.a1.start()
    c.n5.wait_healthy(c.a1)
    c.net.cut_one_way(c.a1, c.n5)
    ana.confirm("office", "far")
    early = start_probe(c, "tcp", "127.0.0.1", SERVED)
    expect(not select.select([early], [], [], 1)[0], "a connection waits for the configuration that has the confirmation")
    c.net.mend_one_way(c.a1, c.n5)
    expect((end := early.readline()) == "answered\n", "that connection opens", end, port.poll())
    expect(reaches(c), "the open tunnel works again", tunnel.poll())

    c.a1.ok("grant", "delete", "standing", "--yes")
    clock.ahead(122)
    wait_until(lambda: not reaches(c), "the second window to close")
    ana.confirm("office")
    wait_until(lambda: reaches(c), "a tunnel without a standing grant to work again")
