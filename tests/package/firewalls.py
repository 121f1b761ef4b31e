"""Debian's firewalls and network managers on a test host, and what RAP's packages must do beside them."""

import glob
import os
import subprocess

from hosts import expect, wait_until  # first: it extends the import path
from lib import NotRun
from netns import ip

RELOAD = "firewall-cmd --reload"


def add_packages(t, host, *names):
    """Installs Debian's packages, with those of their dependencies that this machine lacks."""
    folder = os.path.join(t.folder, "-".join(names))
    os.makedirs(f"{folder}/partial")
    download = ["apt-get", "-q", "-y", "install", "--download-only", "--reinstall", "--no-install-recommends", "-o", "Debug::NoLocking=1",
                "-o", f"Dir::Cache::archives={folder}", *names]
    if t.root is not None or subprocess.run(download, capture_output=True, check=False).returncode != 0:
        raise NotRun(f"these packages cannot be downloaded: {', '.join(names)}")
    host.run("dpkg", "--install", "--no-triggers", *(host.copy_in(p, f"/root/{os.path.basename(p)}") for p in glob.glob(f"{folder}/*.deb")),
             timeout=600)
    print("    " + host.run("dpkg-query", "--show", "--showformat=${Package} ${Version}  ", *names).out, flush=True)


def start_firewalld(t, host, *more_packages):
    add_packages(t, host, "firewalld", *more_packages)
    host.run("rm", "-f", "/var/lib/dpkg/info/firewalld.postinst")  # On Debian 13, its trigger would reload in RAP's place.
    host.run("sh", "-ec", "systemctl reload dbus; systemctl start firewalld")
    wait_until(lambda: host.run("firewall-cmd", "--state", check=False).rc == 0, "firewalld to start")


def firewalld_rules(host):
    return host.run("nft", "list", "table", "inet", "firewalld").out


def has_zone(host):
    return '"rap*"' in firewalld_rules(host)


def expect_runtime_rule_kept(host, change_package):
    host.run("firewall-cmd", "--add-port=4711/tcp")
    done = change_package()
    expect("dport 4711" in firewalld_rules(host) and RELOAD in done.out + done.err, "the reload is left to the administrator", done)


def expect_only_subnet_addresses_open(net, host):
    """Sends TCP to the host through an interface of the zone rap, which RAP's own rules do not filter."""
    sender = net.space_of("sender")
    net.space(sender)
    ip("-n", sender, "link", "add", "nic", "up", "type", "veth", "peer", "name", "raptest", "netns", host.space)
    ip("-n", host.space, "link", "set", "raptest", "up")
    user4, user6 = "198.19.255.1", "fd72:6170:7670:6e00::1"
    cases = [(user4, "192.168.9.1", True), (user6, "fd00:9::1", True),
             (user4, "203.0.113.1", False),  # an exit node's public address
             (user4, "198.19.255.2", False), (user6, "fd72:6170:7670:6e00::2", False),  # a client's tunnel addresses
             ("192.168.9.2", "192.168.9.1", False)]  # a host behind a partner's WireGuard
    for source, destination, is_open in cases:
        for space, device, own, other in (sender, "nic", source, destination), (host.space, "raptest", destination, source):
            ip("-n", space, "address", "replace", own, "dev", device, *(["nodad"] if ":" in own else []))
            ip("-n", space, "route", "replace", other, "dev", device, "src", own)
        # Nothing listens, so the kernel refuses what firewalld lets through. firewalld's own answer is another error.
        error = subprocess.run(["ip", "netns", "exec", sender, "timeout", "10", "bash", "-c", f": </dev/tcp/{destination}/9"],
                               capture_output=True, text=True, check=False, env=os.environ | {"LC_ALL": "C"}).stderr
        expect(error and ("Connection refused" in error) == is_open, f"from {source} to {destination}", is_open, error)
    ip("-n", sender, "link", "delete", "nic")
