"""A cluster in which one virtual machine has every role that depends on the kernel, and the checks that those roles work.

    a1      the authority, and the router of the subnet `branch`
    vm      an SSH host, the router of the subnet `office`, an exit node, a WireGuard gateway, and a client of `branch`
    laptop  ana's client, with tunnels to the office and the exit node
    phone   ana's WireGuard device

Only vm is a virtual machine."""

import os
import subprocess
import sys

from hosts import HERE, die_with_parent, expect, init, items, wait_until  # first: it extends the import path
from bundle_tests import portable
from gateway_tests import PEER, SERVICE_PORT, install_wireguard
from line_tests import DONE, USER, new_line, prepare
from machine import LIMIT_S, Machine
from netns import ip
from update_tests import register_key

OFFICE_SERVER, OFFICE_ROUTER = "10.20.0.9", "10.20.0.15"
BRANCH_SERVER, BRANCH_ROUTER = "10.30.0.9", "10.30.0.15"
PUBLIC_SERVER, PUBLIC_ROUTER = "203.0.113.10", "203.0.113.1"
ADDRESS_PORT = 7001  # of `network_peer.py who`
PASSWORD = ("--password-file", "/root/password")


def patiently(condition, what):
    """Polls slowly, because each poll takes CPU time from the machine."""
    return wait_until(condition, what, LIMIT_S, every=2)


def address_seen_by(server, host):
    script = f"exec 3<>/dev/udp/{server}/{ADDRESS_PORT}; echo >&3; timeout 5 dd count=1 status=none <&3"
    return host.run("bash", "-ec", script).out


def downloads_from(server, host):
    """The download has full-sized packets."""
    script = f"exec 3<>/dev/tcp/{server}/{SERVICE_PORT}; printf r >&3; head -c 100000 <&3 | wc -c"
    return host.run("timeout", "20", "bash", "-ec", script).out == "100000\n"


def wait_for_path(host, server, router):
    patiently(lambda: address_seen_by(server, host) == router and downloads_from(server, host),
              f"{host.name} to reach {server} through {router}")


class Site:
    def __init__(self, t):
        self.t, self.net = t, t.fleet.net
        self.vm = Machine(t.fleet, "vm")
        self.add_subnet("office", self.vm.space, OFFICE_ROUTER, OFFICE_SERVER)
        self.vm.start()

        self.a1, self.laptop, self.phone = t.boot("a1", "laptop", "phone")
        self.add_subnet("branch", self.a1.space, BRANCH_ROUTER, BRANCH_SERVER)
        internet = self.add_subnet("internet", self.net.router, PUBLIC_ROUTER, PUBLIC_SERVER)
        ip("-n", internet, "route", "add", "default", "via", PUBLIC_ROUTER)
        self.start(self.net.router, os.path.join(HERE, "../e2e/dns_server.py"), PUBLIC_ROUTER, PUBLIC_SERVER, os.devnull)

        self.a1.install(portable(t, ".deb"))
        self.a1.run("sh", "-ec", f"mkdir /root/packages; useradd --create-home {USER}")
        self.a1.copy_in(portable(t, ".deb"), "/root/packages")
        init(self.a1, "--api", f"{self.a1.ip}:7443", "--packages", "/root/packages")
        register_key(self.a1)
        self.laptop.install(portable(t, ".deb"))
        self.laptop.rap("login", f"https://{self.a1.ip}:7443", "--code", self.a1.rap("user", "create", "ana").json["code"])
        self.vm.wait_up()
        self.vm.write("/etc/resolv.conf", f"nameserver {PUBLIC_ROUTER}\n")
        self.bare_kernel_state = self.kernel_state()

    def kernel_state(self):
        return self.vm.run("sh", "-ec", "ip -brief link; ip -4 route show table all; ip rule; ip -6 rule; nft list ruleset; "
                           "grep . /proc/sys/net/ipv?/conf/*/forwarding").out

    def start(self, space, *arguments):
        process = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, *arguments], stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        self.t.fleet.at_end.append(process.kill)
        expect(process.stdout.readline(), "a test server starts", arguments)

    def add_subnet(self, name, router_space, router_address, server_address):
        """Returns the namespace of the subnet's server."""
        space = self.net.space_of(name)
        self.net.space(space)
        ip("-n", space, "link", "add", name, "type", "veth", "peer", "name", name, "netns", router_space)
        for end, address in ((space, server_address), (router_space, router_address)):
            ip("-n", end, "address", "add", f"{address}/24", "dev", name)
            ip("-n", end, "link", "set", name, "up")
        self.start(space, PEER, "serve")
        self.start(space, PEER, "who")
        return space

    def grant(self, resource, *options):
        self.a1.rap("grant", "create", "--user", "ana", "--resource", resource, *options)

    def install_with_one_line(self):
        prepare(self.vm)
        line = new_line(self.a1, "--auto-approve") + " --listen '[::]:7401'"  # The manual's container needs the default port.
        done = self.vm.run("sh", stdin=line, user=USER)
        expect(DONE in done.err, "the line succeeds", done.out, done.err)
        patiently(lambda: self.a1.rap("resource", "show", "vm"), "the SSH resource")
        self.a1.rap("resource", "set", "vm", "--record", "must", "--yes")
        self.grant("vm", "--login", USER)

    def add_roles(self):
        a1, vm = self.a1, self.vm
        vm.run("sh", "-ec", f"echo 'wireguard: {vm.ip}:51820' >>/etc/rap/rap.yaml; systemctl restart rap")
        for node, role in (("a1", "vpn-connector"), ("vm", "vpn-connector"), ("vm", "vpn-exit"), ("vm", "wireguard-gateway")):
            a1.rap("node", "role", "add", node, role, "--yes")
        for name, network, node in (("office", "10.20.0.0/24", "vm"), ("exit", "internet", "vm"), ("branch", "10.30.0.0/24", "a1")):
            a1.rap("subnet", "create", name, "--network", network, "--node", node)
        a1.rap("resource", "create", "wiki", "--node", "a1", "--protocol", "tcp", "--target", f"{BRANCH_SERVER}:{SERVICE_PORT}")
        for name in ("office", "exit", "wiki"):
            self.grant(name)
        a1.rap("grant", "create", "--node", "vm", "--resource", "branch")
        a1.write("/root/idle.yaml", "name: idle\nnodes: [vm]\nrun: [/bin/sleep, infinity]\n")
        a1.rap("workload", "apply", "/root/idle.yaml", "--no-wait")
        patiently(lambda: all(subnet["state"] == "running" for subnet in items(a1.rap("subnet", "list"))), "the subnets to run")
        self.add_phone()
        for host, name in ((self.laptop, "office"), (self.laptop, "exit"), (vm, "branch")):
            host.run("rap", "connect", name, "--keep")

    def add_phone(self):
        laptop, phone = self.laptop, self.phone
        laptop.write(PASSWORD[1], "a long enough password", 0o600)
        laptop.rap("mfa", "add", "password", "--no-authenticator", *PASSWORD)
        patiently(lambda: items(laptop.rap("device", "wireguard", "gateways")), "the gateway to report its settings")
        laptop.rap("device", "wireguard", "add", "phone", "--exit", "exit", "--file", "/root/demo.conf", *PASSWORD)
        install_wireguard(phone)
        phone.run("rm", "-f", "/etc/resolv.conf", "/usr/sbin/resolvconf")
        phone.write("/usr/sbin/resolvconf", '#!/bin/sh\n[ "$1" != -a ] || cat >/etc/resolv.conf\n', 0o755)  # wg-quick sets DNS with it
        phone.write("/root/demo.conf", laptop.run("cat", "/root/demo.conf").out, 0o600)
        phone.run("systemd-run", "--wait", "--property=KillMode=none", "wg-quick", "up", "/root/demo.conf")

    def ssh_sessions(self):
        return [s for s in items(self.a1.rap("session", "list", "--all")) if s["resource_name"] == "vm"]

    def check_recorded_login(self):
        earlier = {s["id"] for s in self.ssh_sessions()}
        shown = self.laptop.run("rap", "ssh", f"{USER}@vm", "-tt", "echo $(id -un) on $(hostname)", timeout=LIMIT_S).out
        expect(f"{USER} on vm" in shown, "the keyless login works", shown)
        session, = patiently(lambda: [s for s in self.ssh_sessions() if s["id"] not in earlier and s["recording_status"] == "complete"],
                             "the complete recording")
        expect(f"{USER} on vm" in self.a1.run("rap", "session", "watch", session["id"]).out, "the recording has the output")

    def check_networks(self):
        paths = [(host, server, router) for host in (self.laptop, self.phone)
                 for server, router in ((OFFICE_SERVER, OFFICE_ROUTER), (PUBLIC_SERVER, self.vm.ip))]
        for path in (*paths, (self.vm, BRANCH_SERVER, BRANCH_ROUTER)):
            wait_for_path(*path)
        patiently(lambda: downloads_from("wiki.rap", self.phone), "the phone to reach a service by name")
        patiently(lambda: downloads_from("www.example.com", self.phone), "the phone to resolve a public name")

    def check_every_role(self):
        self.check_networks()
        self.check_recorded_login()
        patiently(lambda: self.vm.run("pgrep", "-f", "^/bin/sleep infinity"), "the workload to run")
