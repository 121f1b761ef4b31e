"""Private top-level domains and search domains in split DNS, on a client."""

import os
import shutil
import signal
import subprocess

from doctor_tests import doctor
from lib import OK, expect, items, wait_until
from netns import ip
from network_dns_tests import LAB, LOCAL, OFFICE, Server, expect_answer, lookup, notes_of, publish, set_resolvers, start_site
from network_tests import FAR

BUS = """<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen><auth>EXTERNAL</auth>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>"""


def start_office(env, *options):
    c = start_site(env)
    c.local, c.office_dns = Server(env, c.net.router, c.gateway, LOCAL), Server(env, c.lan, FAR, OFFICE)
    set_resolvers(c, "n1", c.gateway, search="example.net lan")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    publish(c, "office", "10.20.0.0/16", "--dns", FAR, *options)
    return c


def findings(c):
    """What `rap doctor` on n1 reports about DNS, as {code: result}."""
    return {check["code"]: check["result"] for check in doctor(c.n1)[1] if check["check"] == "dns"}


def use_helper(c, name, program, script="true"):
    """Gives n1 another rap-net, which runs after a script in its own mount namespace."""
    path = os.path.join(c.env.folder, f"{name}.net")
    c.env.helpers.append(subprocess.Popen([*c.n1.prefix, "unshare", "--mount", "sh", "-ec", f'{script}; exec "$0" --listen "$1"',
                                           os.path.join(os.path.dirname(program), "rap-net"), path], preexec_fn=c.env.child_setup))
    wait_until(lambda: os.path.exists(path), "rap-net to listen")
    c.n1.environment = {"RAP_NET_SOCKET": path}


def disconnect(c, p):
    p.terminate()
    p.wait()
    wait_until(lambda: "rap0" not in c.looks("n1"), "the tunnel and its rules to be gone")


def check_settings(c):
    for option, domain, reason in (("--domain", "com", "public"), ("--search", "COM.", "public"), ("--domain", "local", "multicast DNS"),
                                   ("--domain", "rap", "service names")):
        r = c.a1.cli("subnet", "set", "office", option, domain)
        expect(r.rc != OK and reason in r.out + r.err, "the domain is refused with the reason", domain, r)
    c.a1.ok("subnet", "set", "office", "--search", "Lan.", "--search", "corp.example")
    expect((seen := c.a1.ok("subnet", "show", "office")["dns_search"]) == ["lan", "corp.example"], "the search domains keep their order", seen)
    event, = [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "vpn_dns_set"]
    expect(event["details"]["dns_search"] == seen, "the audit log has the search domains", event)


def check_names(c):
    for name in ("nas.lan", "NAS.Lan.", "big.lan", "db.internal", "tv.home.arpa", "wiki.corp.example"):
        expect_answer(c, name, OFFICE, "the subnet's server answers")
    for name in ("nas.plan", "lan.example.com", "internal.example.net", "api.internal.example.net", "api.internal.eu.example.net"):
        expect_answer(c, f"{name}.", LOCAL, "a name that only contains a top-level domain stays local")
    expect_answer(c, "missing.internal", None, "a missing name is not retried with the search domain")
    expect(not any(name.startswith(("missing", "nas.lan")) for name in c.local.names()), "the local server saw no name of the subnet", c.local.names())


def check_second_subnet(c):
    ip("-n", c.lan, "address", "add", "10.30.0.9/16", "dev", "sw0")
    ip("-n", c.net.space_of("n5"), "address", "add", "10.30.0.15/16", "dev", "lan")
    server = Server(c.env, c.lan, "10.30.0.9", LAB)
    publish(c, "lab", "10.30.0.0/16", "--dns", "10.30.0.9", "--domain", "test", "--domain", "lab.lan", "--domain", "home.arpa")
    p = c.connect("lab", "10.30.0.0/16")
    notes = notes_of(p)
    wait_until(lambda: lookup(c, "ci.test") == LAB, "the second subnet's names to resolve")
    expect((seen := [lookup(c, "ci.lab.lan"), lookup(c, "nas.lan")]) == [LAB, OFFICE], "the longest domain wins", seen)
    expect("has the domain home.arpa too" in notes() and "dns_domain_twice" in findings(c), "a domain of both subnets is reported", notes())
    c.a1.ok("subnet", "set", "lab", "--domain", "test")
    server.process.kill()
    server.process.wait()
    expect((seen := findings(c)).get("dns_servers_silent") == "fail", "rap doctor reports the silent server", seen)
    p.send_signal(signal.SIGSTOP)
    expect((seen := findings(c)).get("dns_forwarder_silent") == "fail", "rap doctor reports a suspended rap connect", seen)
    p.kill()


def check_allowed_domains(c):
    use_helper(c, "listed", c.env.rap, "mount -t tmpfs none /etc; mkdir /etc/rap; printf '10.20.0.0/16\\nCorp.Example.\\n' > /etc/rap/networks")
    c.a1.ok("subnet", "set", "office", "--domain", "corp.example", "--search", "lan")
    p = c.connect()
    notes = notes_of(p)
    wait_until(lambda: "lan is not allowed on this host" in notes(), "rap connect to report the refused search domain")
    wait_until(lambda: lookup(c, "wiki.corp.example") == OFFICE, "the listed domain to resolve")
    expect_answer(c, "nas.lan", LOCAL, "a domain that /etc/rap/networks lacks is not diverted")
    failed = doctor(c.n1)[0]
    expect("/etc/rap/networks" in failed["dns_not_diverted"]["text"], "rap doctor names the file", failed)
    disconnect(c, p)


def test_private_top_level_domains_resolve_in_the_subnet(env):
    c = start_office(env, "--domain", "LAN.", "--domain", "internal", "--domain", "home.arpa")
    p = c.connect()
    notes = notes_of(p)
    wait_until(lambda: lookup(c, "nas.lan") == OFFICE, "nas.lan to resolve")
    check_settings(c)
    wait_until(lambda: "short names are not available" in notes(), "rap connect to report that systemd-resolved is missing")
    expect(notes().count("own search list has lan too") == 1, "rap connect warns once of the host's own domain", notes())
    expect((seen := findings(c)) == {"ok": "pass", "dns_domain_overlap": "warn", "dns_short_names_unavailable": "warn"}, "rap doctor", seen)
    check_names(c)
    check_second_subnet(c)
    c.a1.ok("subnet", "set", "office", "--domain", "internal", "--search", "none")
    wait_until(lambda: lookup(c, "nas.lan") == LOCAL, "a removed domain to be local again")
    expect((seen := findings(c)) == {"ok": "pass"}, "rap doctor has no warning left", seen)
    disconnect(c, p)
    expect_answer(c, "db.internal", LOCAL, "nothing is diverted after the disconnect")
    check_allowed_domains(c)
    if os.access(os.path.join(root := os.environ.get("RAP_RESOLVED_ROOT", "/"), "lib/systemd/systemd-resolved"), os.X_OK):
        check_short_names(c, root)
    else:
        env.skip_part("systemd-resolved", "unpack its package, and name the folder in RAP_RESOLVED_ROOT")


def start_resolved(c, root):
    """From now on, programs of n1 run in a mount namespace with its own /etc, /run, system bus and systemd-resolved."""
    etc = os.path.join(c.env.folder, "etc")
    os.makedirs(f"{etc}/systemd")
    shutil.copy("/etc/ld.so.cache", etc)
    os.symlink("/run/systemd/resolve/stub-resolv.conf", f"{etc}/resolv.conf")
    for name, text in (("passwd", "root:x:0:0::/root:/bin/sh\nsystemd-resolve:x:990:990::/:/bin/false\n"), ("group", "root:x:0:\n"),
                       ("nsswitch.conf", "passwd: files\ngroup: files\nhosts: dns\n"), ("machine-id", "1" * 32 + "\n"), ("bus.conf", BUS),
                       ("systemd/resolved.conf", f"[Resolve]\nDNS={c.gateway}\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n")):
        with open(f"{etc}/{name}", "w", encoding="ascii") as f:
            f.write(text)
    script = f"mount --bind {etc} /etc; mount -t tmpfs -o mode=755 none /run; mkdir /run/dbus /run/systemd"
    bus = subprocess.Popen([*c.n1.prefix, "unshare", "--mount", "sh", "-ec", f"{script}; exec dbus-daemon --config-file=/etc/bus.conf --print-address"],
                           stdout=subprocess.PIPE, preexec_fn=c.env.child_setup)
    c.env.helpers.append(bus)
    expect(bus.stdout.readline(), "the system bus started")
    c.n1.prefix = ["nsenter", "--target", str(bus.pid), "--mount", "--net", "env", f"PATH={root}/usr/bin:{os.environ['PATH']}"]
    c.env.helpers.append(subprocess.Popen([*c.n1.prefix, f"{root}/lib/systemd/systemd-resolved"], stderr=subprocess.DEVNULL,
                                          preexec_fn=c.env.child_setup))
    wait_until(lambda: lookup(c, "www.example.com") == LOCAL, "systemd-resolved to answer")
    use_helper(c, "resolved", c.env.rap)


def check_short_names(c, root):
    def run(*command):
        return subprocess.run([*c.n1.prefix, *command], capture_output=True, text=True, check=False, timeout=60).stdout
    start_resolved(c, root)
    c.a1.ok("subnet", "set", "office", "--domain", "lan", "--domain", "internal", "--search", "corp.example", "--search", "lan")
    p = c.connect()
    notes = notes_of(p)
    wait_until(lambda: lookup(c, "wiki") == OFFICE, "the short name to resolve")
    expect(OFFICE in (seen := run("resolvectl", "query", "-4", "docs")) and "docs.corp.example" in seen, "resolved completes the name itself", seen)
    expect_answer(c, "www.example.com", LOCAL, "other names stay local")
    expect((seen := findings(c)) == {"ok": "pass"} and "warning" not in notes(), "the subnet's search domain is not the host's own", seen, notes())
    run("resolvectl", "domain", c.uplink, "lan")
    expect("dns_domain_overlap" in (seen := findings(c)), "rap doctor finds the same domain on the host's own link", seen)
    run("resolvectl", "revert", c.uplink)
    c.a1.ok("subnet", "set", "office", "--search", "new.example")
    wait_until(lambda: "\nsearch new.example\n" in run("cat", "/etc/resolv.conf"), "a live change to replace the search domains")
    p.kill()
    wait_until(lambda: "new.example" not in run("cat", "/etc/resolv.conf"), "the search domain to go with the tunnel")
