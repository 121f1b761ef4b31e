"""A whole network behind a node, on hosts that have more than RAP: what the package leaves, and other programs that have firewalls."""

import glob
import os
import re
import shutil
import socket
import subprocess
import sys

from hosts import HERE, die_with_parent, expect, in_parallel, init, join, token, wait_until  # first: it finds what follows
from firewalls import RELOAD, add_packages, expect_only_subnet_addresses_open, expect_runtime_rule_kept, has_zone, start_firewalld
from lib import NotRun
from netns import ip

FAR, CLOSED, ROUTER = "10.20.0.9", "10.20.0.8", "10.20.0.15"
PEER = os.path.join(HERE, "../e2e/network_peer.py")


class Site:
    """a1 decides, n5 leads to a network, and n1 has a tunnel there."""

    def __init__(self, t, bare):
        """The hosts whose names are in `bare` do not have the package yet."""
        self.t, self.net = t, t.fleet.net
        self.a1, self.n1, self.n5 = self.hosts = [(t.boot if name in bare else t.boot_installed)(name)[0] for name in ("a1", "n1", "n5")]
        self.bare = [h for h in self.hosts if h.name in bare]
        lan = self.net.space_of("lan")
        self.net.space(lan)
        ip("-n", lan, "link", "add", "nic", "type", "veth", "peer", "name", "lan", "netns", self.n5.space)
        for space, nic, address in ((lan, "nic", FAR), (lan, "nic", CLOSED), (self.n5.space, "lan", ROUTER)):
            ip("-n", space, "address", "add", f"{address}/16", "dev", nic)
            ip("-n", space, "link", "set", nic, "up")
        for h in self.hosts:
            self.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
        self.serve(lan)

    def serve(self, space):
        server = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, PEER, "serve"], stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        self.t.fleet.at_end.append(server.kill)
        server.stdout.readline()

    def lead(self):
        in_parallel(3, self.bare, lambda h: h.install(self.t.deb))
        a1 = self.a1
        init(a1)
        text = token(a1, "--auto-approve", "--uses", "2")
        in_parallel(2, (self.n1, self.n5), lambda h: join(h, text))
        a1.rap("node", "role", "add", "n5", "vpn-connector", "--yes")
        a1.rap("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
        a1.rap("grant", "create", "--node", "n1", "--resource", "office")
        wait_until(lambda: a1.rap("subnet", "show", "office").json["state"] == "running", "n5 to lead there")
        self.n1.run("systemd-run", "--unit=office", "rap", "connect", "office")

    def reaches(self, host=FAR):
        return subprocess.run(["ip", "netns", "exec", self.n1.space, sys.executable, PEER, "reach", host, "1"], check=False).returncode == 0

    def connects(self, host):
        return self.n1.run("timeout", "5", "bash", "-c", f": </dev/tcp/{host}/7000", check=False).rc == 0

    def goes_on(self, what):
        wait_until(self.reaches, f"the network to be reached after {what}", 20)

    def looks(self, h):
        """What `ip`, `nft` and `sysctl` show."""
        show = ("ip -o -4 address; ip route show table all | grep -v '^multicast\\|fe80\\|ff00'; ip rule; nft list ruleset;"
                " grep . /proc/sys/net/ipv4/conf/*/forwarding")
        return subprocess.run(["ip", "netns", "exec", h.space, "sh", "-c", show], capture_output=True, text=True, check=False).stdout


def test_purge_leaves_the_networks_of_a_host_as_they_were(t):
    """While the one leads to a network, and the other has a tunnel there."""
    c = Site(t, bare=("a1", "n1", "n5"))
    before = {h: c.looks(h) for h in c.hosts}
    c.lead()
    c.goes_on("its start")
    helpers = {h: re.findall(r"rap-net@\S+\.service", h.run("systemctl", "list-units", "--plain", "--no-legend", "rap-net@*").out) for h in c.hosts}
    expect(not helpers[c.a1] and c.looks(c.a1) == before[c.a1], "a node without such a role has nothing of it", helpers[c.a1])
    units = {h.run("systemctl", "cat", "rap").out for h in (c.a1, c.n5)}
    expect(len(units) == 1 and "CAP_NET_ADMIN" not in units.pop(), "the node's own service is the same with the role and without")
    exposure = re.search(r"exposure level for \S+: ([\d.]+)", c.n5.run("systemd-analyze", "security", helpers[c.n5][0], check=False).out)
    print(f"    exposure of rap-net: {exposure and exposure.group(1)}", flush=True)
    expect(exposure and float(exposure.group(1)) <= 2.0, "rap-net is a closed service", exposure)
    for h in (c.n5, c.n1):
        expect(c.looks(h) != before[h], "there is a tunnel", h.name)
        h.run("apt-get", "-q", "-y", "purge", "rap")
        wait_until(lambda h=h: c.looks(h) == before[h], f"{h.name} to be as it was", 10)


def test_sandbox_of_rap_net_lets_it_enable_ipv6_forwarding(t):
    h, = t.boot_installed("n5")
    ip("-n", h.space, "address", "add", "fd00:1::15/64", "dev", "eth0", "nodad")

    def settings():
        return ip("netns", "exec", h.space, "sh", "-c", "grep . /proc/sys/net/ipv6/conf/*/*forwarding | grep -v /rap")
    before = settings()
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as node:
        node.settimeout(30)
        node.connect(f"/proc/{h.pid}/root/run/rap-net.sock")
        node.send(b"lead")
        _, (tunnel,), *_ = socket.recv_fds(node, 500, 1)
        t.fleet.at_end.append(lambda: os.close(tunnel))
        node.send(b"ipv6 add fd00:1::/64")
        expect((report := node.recv(500)) == b"ipv6 fd00:1::/64 on " and settings() != before, "the host forwards", report)
        h.run("systemctl", "kill", "--signal=KILL", "--kill-who=main", "rap-net@*")
        wait_until(lambda: settings() == before, "systemd to restore the settings after a kill", 10)


def packages(t, *names):
    """Of Debian, with what they need and hosts here lack: a folder. None: they cannot be had."""
    folder = os.path.join(t.folder, "packages")
    os.makedirs(f"{folder}/partial")
    got = t.root is None and subprocess.run(
        ["apt-get", "-q", "-y", "install", "--download-only", "--reinstall", "--no-install-recommends", "-o", f"Dir::Cache::archives={folder}", *names],
        capture_output=True, check=False).returncode == 0
    return folder if got else None


def test_network_goes_on_beside_other_firewalls_and_what_manages_networks(t):
    """The short form has only firewalld. The long form adds NetworkManager, systemd-networkd, ufw and Docker."""
    c = Site(t, bare=("n5",))
    n5 = c.n5
    start_firewalld(t, n5, *(["network-manager"] if t.long else []))
    if t.long:
        n5.write("/etc/systemd/network/90-all.network", "[Match]\nName=*\n[Network]\nDHCP=yes\nKeepConfiguration=yes\n")
        n5.run("systemctl", "restart", "NetworkManager", "systemd-networkd")
    c.lead()
    c.goes_on("the installation")
    if t.long:
        wait_until(lambda: "unmanaged" in n5.run("nmcli", "-g", "GENERAL.STATE", "device", "show", "rap0").out, "NetworkManager to ignore the tunnel")
        wait_until(lambda: "unmanaged" in n5.run("networkctl", "list", "rap0").out, "systemd-networkd to ignore the tunnel")
    expect("forward_dropped" not in n5.run("rap", "doctor", "-o", "json").out, "doctor does not blame firewalld")
    c.serve(n5.space)
    wait_until(lambda: c.connects(ROUTER), "the router's own service to answer", 20)
    expect_only_subnet_addresses_open(c.net, n5)
    n5.run("firewall-cmd", "--zone=rap", "--add-rich-rule=rule priority=32767 reject")
    expect(not c.connects(ROUTER), "the manual's rule closes the router's own services")
    c.goes_on("that rule")

    n5.run("firewall-cmd", "--reload")
    c.goes_on(RELOAD)
    n5.run("dpkg", "--remove", "rap")
    expect(not has_zone(n5), "the removal unloads the zone")
    expect_runtime_rule_kept(n5, lambda: n5.run("dpkg", "--install", "/root/rap.deb"))
    n5.run("systemctl", "start", "rap")
    wait_until(lambda: RELOAD in n5.run("rap", "doctor", check=False).out, "doctor to name the missing reload")
    n5.run("systemctl", "restart", "firewalld")
    c.goes_on("a restart of firewalld")
    expect("rap" in n5.run("firewall-cmd", "--get-active-zones").out, "it has its own rules, and ours")
    if not t.long:
        return

    n5.run("systemctl", "disable", "--now", "firewalld")
    add_packages(t, n5, "ufw")
    if n5.run("test", "-x", "/usr/sbin/dockerd", check=False).rc != 0:  # it comes with this machine's own system
        n5.write("/etc/systemd/system/docker.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
        t.skip_part("Docker", "dockerd is not installed")
    for what in (("systemctl", "restart", "docker"), ("ufw", "--force", "enable"), ("ufw", "route", "deny", "to", CLOSED),
                 ("ufw", "reload"), ("systemctl", "restart", "docker")):
        n5.run(*what)
        c.goes_on(" ".join(what))
    expect(not c.reaches(CLOSED), "what an administrator has closed stays closed")
    expect("forward_dropped" not in n5.run("rap", "doctor", "-o", "json").out, "nothing is left to say")
    n5.run("ufw", "default", "reject", "routed")
    advice = [check["next"] for check in n5.rap("doctor").json["items"] if check["code"] == "forward_dropped"]
    expect(not c.reaches() and advice == ["run `sudo ufw route allow in on rap+`"], "doctor names ufw's policy", advice)
    n5.run(*advice[0].split("`")[1].split()[1:])
    c.goes_on("doctor's command")
    expect(not c.reaches(CLOSED) and "forward_dropped" not in n5.rap("doctor").out, "the deny rule stays, and the warning is gone")
    n5.run("ufw", "--force", "disable")

    for what in ("systemd-networkd", "NetworkManager"):
        n5.run("systemctl", "restart", what)
        c.goes_on(f"a restart of {what}")
        n5.run("systemctl", "stop", what)


def wireguard_partner(t, c):
    """Starts a third party's WireGuard at FAR, with 10.50.0.1 behind it. Returns RAP's private key and the wg-quick file."""
    def wg(*args, text=None):
        return subprocess.run(["wg", *args], input=text, capture_output=True, text=True, check=True).stdout.strip()
    ours, theirs = wg("genkey"), wg("genkey")
    lan = c.net.space_of("lan")
    conf = os.path.join(t.folder, "theirs.conf")
    with open(conf, "w", encoding="ascii") as f:
        f.write(f"[Interface]\nPrivateKey = {theirs}\nListenPort = 51820\n[Peer]\nPublicKey = {wg('pubkey', text=ours)}\nAllowedIPs = 10.50.0.2/32\n")
    program = subprocess.Popen(["ip", "netns", "exec", lan, "sh", "-c", "mount -t tmpfs none /run && exec wireguard-go -f partner"],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
    t.fleet.at_end.append(program.kill)
    wait_until(lambda: os.path.exists(f"/proc/{program.pid}/root/run/wireguard/partner.sock"), "the partner's wireguard-go to start")
    with open(conf, encoding="ascii") as f:
        subprocess.run(["nsenter", "-t", str(program.pid), "-m", "wg", "setconf", "partner", "/dev/stdin"], stdin=f, check=True)
    ip("-n", lan, "address", "add", "10.50.0.1/16", "dev", "partner")
    ip("-n", lan, "link", "set", "partner", "up")
    return ours, (f"[Interface]\nPrivateKey = {ours}\nAddress = 10.50.0.2/32\n[Peer]\nPublicKey = {wg('pubkey', text=theirs)}\n"
                  f"Endpoint = {FAR}:51820\nAllowedIPs = 10.50.0.0/16\n")


def test_wireguard_go_runs_in_its_own_service_if_the_kernel_has_no_wireguard(t):
    if subprocess.run(["unshare", "--net", "ip", "link", "add", "probe", "type", "wireguard"], capture_output=True, check=False).returncode == 0:
        raise NotRun("this kernel supports WireGuard")
    if not (shutil.which("wg") and shutil.which("wireguard-go")):
        raise NotRun("wireguard-tools or wireguard-go is not installed")
    c = Site(t, bare=("n5",))
    a1, n5 = c.a1, c.n5
    key, conf = wireguard_partner(t, c)
    before = c.looks(n5)
    n5.install(t.deb)
    n5.run("rm", "-f", "/usr/bin/wg", "/usr/bin/wireguard-go")
    n5.copy_in(shutil.which("wg"), "/usr/bin/wg")
    n5.write("/etc/rap/secrets/partner", key + "\n", 0o600)
    n5.run("chown", "-R", "rap:", "/etc/rap/secrets")
    n5.run("tee", "-a", "/etc/rap/rap.yaml", stdin="secrets-dir: /etc/rap/secrets\n")
    init(a1)
    text = token(a1, "--auto-approve", "--uses", "2")
    in_parallel(2, (c.n1, n5), lambda h: join(h, text))
    a1.write("/root/partner.conf", conf, 0o600)
    a1.rap("node", "role", "add", "n5", "vpn-connector", "--yes")
    a1.rap("subnet", "create", "partner", "--wireguard", "/root/partner.conf", "--node", "n5")
    a1.rap("grant", "create", "--node", "n1", "--resource", "partner")
    wait_until(lambda: "wireguard-go program is missing" in a1.rap("subnet", "show", "partner").out, "the missing program to be reported")
    n5.copy_in(shutil.which("wireguard-go"), "/usr/bin/wireguard-go")
    c.n1.run("systemd-run", "--unit=partner", "--property=Restart=on-failure", "--property=RestartSec=3", "rap", "connect", "partner")
    wait_until(lambda: c.reaches("10.50.0.1"), "the partner to be reachable")

    def units(name):
        return n5.run("systemctl", "list-units", "--plain", "--no-legend", f"{name}@*").out.split()[:1]
    sandbox = n5.run("systemctl", "show", "-p", "RestrictAddressFamilies", "-p", "IPAddressDeny", *units("rap-net")).out
    expect("AF_UNIX" in sandbox and "AF_INET" not in sandbox and "0.0.0.0/0" in sandbox, "rap-net still has no IP sockets", sandbox)
    owner = n5.run("stat", "-c", "%U %a", "/run/rap-net-wireguard.sock").out
    expect(owner == "rap-net 600\n", "only rap-net can start the service", owner)
    first = units("rap-net-wireguard")
    n5.run("systemctl", "kill", "--signal=KILL", *first)
    wait_until(lambda: units("rap-net-wireguard") not in ([], first) and c.reaches("10.50.0.1"), "the tunnel to be recreated")
    a1.rap("subnet", "delete", "partner", "--yes")
    wait_until(lambda: not units("rap-net-wireguard") and c.looks(n5) == before, "the service and its device to be removed")
    n5.run("apt-get", "-q", "-y", "purge", "rap")
    expect(n5.run("test", "-e", "/run/rap-net-wireguard.sock", check=False).rc != 0, "the purge removes the socket")


def test_split_dns_works_with_systemd_resolved(t):
    c = Site(t, bare=("n1",))
    n1 = c.n1
    version = n1.run("dpkg-query", "--show", "--showformat=${Version}", "systemd").out.strip()
    folder = packages(t, f"systemd-resolved={version}", f"libnss-resolve={version}")
    if folder is None or n1.run("test", "-x", "/usr/lib/polkit-1/polkitd", check=False).rc != 0:
        raise NotRun("polkitd is not installed, or the packages of systemd-resolved cannot be downloaded")
    logs = {}
    for space, address, answer in ((c.net.space_of("lan"), FAR, "192.0.2.2"), (c.a1.space, c.a1.ip, "192.0.2.1")):
        logs[address] = os.path.join(t.folder, f"{address}.dns")
        server = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, os.path.join(HERE, "../e2e/dns_server.py"), address, answer,
                                   logs[address]], stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        t.fleet.at_end.append(server.kill)
        server.stdout.readline()
    n1.run("dpkg", "--install", *(n1.copy_in(p, f"/root/{os.path.basename(p)}") for p in glob.glob(f"{folder}/*.deb")))
    n1.run("sh", "-ec", "mkdir -p /etc/systemd/resolved.conf.d; ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf")

    def restart_resolved(settings):
        n1.write("/etc/systemd/resolved.conf.d/test.conf", f"[Resolve]\nDNS={c.a1.ip}\nFallbackDNS=\nLLMNR=no\n{settings}\n")
        n1.run("systemctl", "restart", "systemd-resolved")

    def answers(name):
        """Of the NSS module and of the stub listener."""
        return [n1.run("getent", "-s", module, "ahostsv4", name, check=False).out.partition(" ")[0] for module in ("resolve", "dns")]
    n1.run("systemctl", "reload", "dbus")
    restart_resolved("")
    c.lead()
    c.goes_on("its start")
    c.a1.rap("subnet", "set", "office", "--dns", FAR, "--domain", "corp.example")
    wait_until(lambda: FAR in n1.run("resolvectl", "dns").out, "systemd-resolved to have the subnet's server")
    for name, address in (("wiki.corp.example", "192.0.2.2"), ("big.corp.example", "192.0.2.2"), ("www.example.com", "192.0.2.1"),
                          ("big.example.com", "192.0.2.1")):
        expect((seen := answers(name)) == [address] * 2, "the right server answers", name, seen)
    c.a1.rap("subnet", "set", "office", "--search", "corp.example")
    wait_until(lambda: answers("wiki") == ["192.0.2.2"] * 2, "a short name to resolve")
    c.a1.rap("subnet", "set", "office", "--search", "none")
    wait_until(lambda: "corp.example" not in n1.run("cat", "/etc/resolv.conf").out, "the search domain to be removed")
    restart_resolved("DNSOverTLS=yes\nDNSSEC=yes")
    c.a1.rap("subnet", "set", "office", "--domain", "corp.example", "--domain", "new.example")  # a restart forgets the link's TLS setting
    wait_until(lambda: "new.example" in n1.run("resolvectl", "domain").out, "systemd-resolved to have the new domain")
    wait_until(lambda: answers("big2.corp.example") == ["192.0.2.2"] * 2, "the subnet's names to resolve with DNS over TLS and DNSSEC", 10)
    for address, path in logs.items():
        with open(path, encoding="ascii") as f:
            wrong = [name for name in f.read().split() if ("corp.example" in name) != (address == FAR)]
        expect(not wrong, "neither server saw the names of the other", address, wrong)
    n1.run("systemctl", "kill", "--signal=KILL", "office")
    wait_until(lambda: "corp.example" not in n1.run("resolvectl", "domain").out and "rap_dns" not in c.looks(n1), "the settings to be gone")
