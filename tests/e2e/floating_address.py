"""A floating address among hosts of a Net, which real keepalived moves. Its configuration is the code block of the manual, in
which only names, paths and addresses are replaced."""

import itertools
import os
import pwd
import re
import shutil
import subprocess

from lib import CHECKOUT, NotRun, expect, wait_until
from netns import ip
from services import spawn

MANUAL = "docs/operate/high-availability.md"
SEGMENTS = itertools.count(1)


def manual_block(keyword, replacements):
    """The manual's only code block with the keyword. Each text to replace must occur in it."""
    with open(os.path.join(CHECKOUT, MANUAL), encoding="utf-8") as f:
        blocks = [b for b in re.findall(r"(?ms)^ *```text\n(.*?)^ *```$", f.read()) if keyword in b]
    expect(len(blocks) == 1, f"{MANUAL} has one block with {keyword}", blocks)
    expect(all(old in blocks[0] for old in replacements), "the configuration has each text to replace", list(replacements))
    return re.sub("|".join(map(re.escape, replacements)), lambda found: replacements[found[0]], blocks[0])


def configuration(role, replacements):
    """The manual's keepalived.conf, without the lines that it marks for another role."""
    return re.sub(rf"(?m)^.*# (?!{role} )[\w-]+ only\n", "", manual_block("vrrp_instance", replacements))


class FloatingAddress:
    """Joins the links of the nodes' hosts to one Ethernet segment, on which every host of the Net reaches `address`. The hosts
    keep their own addresses. `role` is "web-ingress" or "wireguard-gateway"."""

    def __init__(self, env, net, nodes, role):
        self.program = shutil.which("keepalived", path="/usr/sbin:/usr/bin")
        if self.program is None:
            raise NotRun("keepalived is not installed: run ./dev deps test")
        self.env, self.net, self.nodes, self.role = env, net, list(nodes), role
        number = next(SEGMENTS) % 256
        self.address, self.bridge, self.daemons = f"10.79.{number}.100", f"segment{number}", {}
        self.in_router("link", "add", self.bridge, "address", f"02:79:00:00:00:{number:02x}", "type", "bridge")
        self.in_router("address", "add", f"10.79.{number}.1/24", "dev", self.bridge)
        self.in_router("link", "set", self.bridge, "up")
        for node in self.nodes:
            self.attach(node)

    def in_router(self, *command):
        return ip("-n", self.net.router, *command)

    def in_host(self, node, *command):
        return ip("-n", self.net.space_of(node.name), *command)

    def peers(self, node):
        return [self.net.addresses[other.name] for other in self.nodes if other is not node]

    def attach(self, node):
        wire, nic = self.net.wires[node.name], self.net.nics[node.name]
        gateway = self.net.addresses[node.name].rpartition(".")[0] + ".1/30"
        self.in_router("address", "delete", gateway, "dev", wire)
        self.in_router("link", "set", wire, "master", self.bridge)
        self.in_router("address", "add", gateway, "dev", self.bridge)
        self.in_host(node, "neighbour", "flush", "dev", nic)  # The router now has the bridge's MAC address.
        for peer in self.peers(node):
            self.in_host(node, "route", "add", peer, "dev", nic)

    def path(self, node, ending):
        return os.path.join(self.env.folder, f"keepalived-{self.bridge}-{node.name}.{ending}")

    def start(self, *nodes):
        """Starts keepalived on these nodes' hosts, or on all. The check runs as the owner of the node's data directory."""
        for node in nodes or self.nodes:
            with open(self.path(node, "conf"), "w", encoding="utf-8") as f:
                f.write(configuration(self.role, {
                    "script_user rap": f"script_user {pwd.getpwuid(os.stat(node.dir).st_uid).pw_name}",
                    "/var/lib/rap": node.dir, "ROLE": self.role, "eth0": self.net.nics[node.name],
                    "192.0.2.20": self.address, "192.0.2.21": self.net.addresses[node.name],
                    "192.0.2.22": "\n".join(self.peers(node))}))
            with open(self.path(node, "log"), "ab") as log:
                self.daemons[node.name] = spawn(self.env, [
                    "ip", "netns", "exec", self.net.space_of(node.name), self.program, "--dont-fork", "--log-console",
                    "--no-syslog", "--use-file", self.path(node, "conf"), "--pid", self.path(node, "pid"),
                    "--vrrp_pid", self.path(node, "vrrp.pid")],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": os.environ["PATH"]})
        return self

    def stop(self, node):
        """Stops keepalived on the node's host, which hands the address over at once."""
        daemon = self.daemons.pop(node.name)
        daemon.terminate()
        daemon.wait(10)

    def log(self, node):
        with open(self.path(node, "log"), encoding="utf-8", errors="replace") as f:
            return f.read()

    def holds(self, node):
        return f" {self.address}/" in self.in_host(node, "-o", "-4", "address", "show")

    def is_eligible(self, node):
        """Whether keepalived's latest verdict on the role's readiness is positive."""
        return re.findall(r"VRRP_Script\(rap_role\) (\w+)", self.log(node))[-1:] == ["succeeded"]

    def wait_holder(self, among=None):
        """Waits until all these nodes are eligible and exactly one of them has the address, and returns that node."""
        among = among or self.nodes

        def holder():
            holders = [node for node in among if self.holds(node)]
            expect(len(holders) == 1 and all(map(self.is_eligible, among)), "keepalived's logs", *(self.log(n)[-600:] for n in among))
            return holders[0]
        return wait_until(holder, f"one of {', '.join(n.name for n in among)} to have the floating address")

    def cut(self, node, silently=False):
        """Disconnects the node's host from everything. Unless `silently`, the host sees its carrier drop."""
        wire = self.net.wires[node.name]
        if silently:
            self.net.inside(self.net.router, "bridge", "link", "set", "dev", wire, "state", "0")
        else:
            self.in_router("link", "set", wire, "down")

    def mend(self, node):
        wire = self.net.wires[node.name]
        self.in_router("link", "set", wire, "down")  # This also resets the state of the bridge's port.
        self.in_router("link", "set", wire, "up")
