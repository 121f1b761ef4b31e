"""A whole network behind a node, on hosts that have more than RAP: what the package leaves, and other programs that have firewalls."""

import glob
import os
import re
import subprocess
import sys

from hosts import HERE, die_with_parent, expect, in_parallel, init, join, token, wait_until  # first: it finds what follows
from lib import NotRun
from netns import ip

FAR, CLOSED = "10.20.0.9", "10.20.0.8"
PEER = os.path.join(HERE, "../e2e/network_peer.py")


class Site:
    """a1 decides, n5 leads to a network, and n1 has a tunnel there."""

    def __init__(self, t):
        self.t, self.net = t, t.fleet.net
        self.a1, self.n1, self.n5 = self.hosts = t.boot("a1", "n1", "n5")
        lan = self.net.space_of("lan")
        self.net.space(lan)
        ip("-n", lan, "link", "add", "nic", "type", "veth", "peer", "name", "lan", "netns", self.n5.space)
        for space, nic, address in ((lan, "nic", FAR), (lan, "nic", CLOSED), (self.n5.space, "lan", "10.20.0.15")):
            ip("-n", space, "address", "add", f"{address}/16", "dev", nic)
            ip("-n", space, "link", "set", nic, "up")
        for h in self.hosts:
            self.net.inside(h.space, "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
        server = subprocess.Popen(["ip", "netns", "exec", lan, sys.executable, PEER, "serve"], stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        t.fleet.at_end.append(server.kill)
        server.stdout.readline()

    def lead(self):
        in_parallel(3, self.hosts, lambda h: h.install(self.t.deb))
        a1 = self.a1
        init(a1)
        text = token(a1, "--auto-approve", "--uses", "2")
        in_parallel(2, (self.n1, self.n5), lambda h: join(h, text))
        a1.rap("role", "assign", "n5", "vpn-connector", "--yes")
        a1.rap("vpn", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
        a1.rap("grant", "create", "--node", "n1", "--resource", "office")
        wait_until(lambda: a1.rap("vpn", "show", "office").json["state"] == "running", "n5 to lead there")
        self.n1.run("systemd-run", "--unit=office", "rap", "connect", "office")

    def reaches(self, host=FAR):
        return subprocess.run(["ip", "netns", "exec", self.n1.space, sys.executable, PEER, "reach", host, "1"], check=False).returncode == 0

    def goes_on(self, what):
        wait_until(self.reaches, f"the network to be reached after {what}", 20)

    def looks(self, h):
        """What `ip`, `nft` and `sysctl` show."""
        show = ("ip -o -4 address; ip route show table all | grep -v '^multicast\\|fe80\\|ff00'; ip rule; nft list ruleset;"
                " grep . /proc/sys/net/ipv4/conf/*/forwarding")
        return subprocess.run(["ip", "netns", "exec", h.space, "sh", "-c", show], capture_output=True, text=True, check=False).stdout


def test_purge_leaves_the_networks_of_a_host_as_they_were(t):
    """While the one leads to a network, and the other has a tunnel there."""
    c = Site(t)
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


def packages(t, *names):
    """Of Debian, with what they need and hosts here lack: a folder. None: they cannot be had."""
    folder = os.path.join(t.folder, "packages")
    os.makedirs(f"{folder}/partial")
    got = t.root is None and subprocess.run(
        ["apt-get", "-q", "-y", "install", "--download-only", "--reinstall", "--no-install-recommends", "-o", f"Dir::Cache::archives={folder}", *names],
        capture_output=True, check=False).returncode == 0
    return folder if got else None


def test_network_goes_on_beside_other_firewalls_and_what_manages_networks(t):
    c = Site(t)
    n5 = c.n5
    folder = packages(t, "firewalld", "ufw", "network-manager")
    if folder is None:
        raise NotRun("the packages of firewalld, ufw and NetworkManager cannot be downloaded")

    def add(host, *but):
        """All but these, of which one cannot be there beside another."""
        debs = [host.copy_in(p, f"/root/{os.path.basename(p)}") for p in glob.glob(f"{folder}/*.deb")
                if not os.path.basename(p).startswith(but)]
        host.run("dpkg", "--install", *debs)
    add(n5, "ufw")
    n5.run("systemctl", "start", "firewalld")
    c.lead()
    wait_until(lambda: "firewall-cmd --reload" in n5.run("rap", "doctor", check=False).out, "the firewall that was there first to be named")
    n5.run("firewall-cmd", "--reload")
    c.goes_on("firewall-cmd --reload")
    n5.run("systemctl", "restart", "firewalld")
    c.goes_on("a restart of firewalld")
    expect("rap" in n5.run("firewall-cmd", "--get-active-zones").out, "it has its own rules, and ours")

    n5.run("systemctl", "disable", "--now", "firewalld")
    add(n5, "firewalld")
    if n5.run("test", "-x", "/usr/sbin/dockerd", check=False).rc != 0:  # it comes with this machine's own system
        n5.write("/etc/systemd/system/docker.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
        t.skip_part("Docker", "dockerd is not installed")
    for what in (("systemctl", "restart", "docker"), ("ufw", "--force", "enable"), ("ufw", "route", "deny", "to", CLOSED),
                 ("ufw", "reload"), ("systemctl", "restart", "docker")):
        n5.run(*what)
        c.goes_on(" ".join(what))
    expect(not c.reaches(CLOSED), "what an administrator has closed stays closed")
    expect("forward_dropped" not in n5.run("rap", "doctor", "-o", "json").out, "nothing is left to say")
    n5.run("ufw", "--force", "disable")

    n5.write("/etc/systemd/network/90-all.network", "[Match]\nName=*\n[Network]\nDHCP=yes\nKeepConfiguration=yes\n")
    for what in ("systemd-networkd", "NetworkManager"):
        n5.run("systemctl", "restart", what)
        c.goes_on(f"a start of {what}")
        n5.run("systemctl", "restart", what)
        c.goes_on(f"a restart of {what}")
        n5.run("systemctl", "stop", what)
