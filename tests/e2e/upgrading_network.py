"""The HTTPS certificates, standby gateways and UDP gate that release 81deef378 introduced, for the upgrade tests."""

import os
import shutil

from acme_lab import NAME, Ca
from lib import expect, wait_until
from upgrading import Feature
from wireguard_user import start_helper

GATEWAY = "wireguard-gateway"


class Certificates(Feature):
    """The ingress node n4 has the console's certificate. Its order for the application unknown has failed, for lack of a DNS record."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.ca, node = self.c.a1, Ca(self.env, d.net), d.add_node("n4")
        for name in (NAME, f"site.{NAME}"):
            self.ca.resolve(name, d.net.addresses["site"])
        node.stop()
        node.prefix = self.ca.on_host("site")
        node.start()
        d.offer("unknown", d.orders.target, "http")
        a1.ok("node", "role", "add", node.name, "web-ingress", "--yes")
        a1.ok("cluster", "update", *self.ca.options(), "--acme-email", "ops@example.test")
        self.fingerprint = wait_until(lambda: self.ca.served("site"), "the console's certificate", 60)
        wait_until(lambda: self.listed(a1)[f"unknown.{NAME}"]["problem"], "the order to fail", 60)

    @staticmethod
    def listed(via):
        rows = {row["name"]: row for row in via.get("/v1/cluster/certificates")["items"]}
        expect({NAME, f"unknown.{NAME}"} <= set(rows), "both names are listed", rows)
        return rows

    def expect_access(self):
        served = wait_until(lambda: self.ca.served("site"), "the ingress node to serve the console's name")
        expect(served == self.fingerprint, "the node keeps the certificate that the release ordered")
        expect((row := self.listed(self.c.a1)[NAME])["state"] == "valid", "the cluster lists the certificate", row)

    def expect_changes(self, via):
        self.ca.resolve(f"blog.{NAME}", self.d.net.addresses["site"])
        self.d.offer("blog", self.d.orders.target, "http")
        wait_until(lambda: self.ca.served("site", f"blog.{NAME}"), "the certificate of a new application", 60)
        expect(self.ca.count("sign-me-up", 201) == 1, "the node keeps its account at the CA")


class StandbyGateway(Feature):
    """n4 is the second member of the serving node's gateway. That node has once left the gateway, which keeps its name.

    The standby's interfaces are in a namespace of their own, so no device reaches it."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.node, self.name = self.c.a1, self.c.n4, d.server.name
        self.node.stop()
        self.node.run_args = ["--wireguard", d.wireguard_endpoint]
        self.node.environment = {"RAP_NET_SOCKET": start_helper(self.env)}
        shutil.copy(os.path.join(d.server.dir, "wireguard.key"), self.node.dir)
        self.node.start()
        a1.ok("node", "role", "add", self.node.name, GATEWAY, "--yes")
        self.add(a1, self.node)
        a1.ok("pool", "remove", self.name, d.server.name, "--yes")
        self.add(a1, d.server)
        self.expect_access()

    def add(self, via, node):
        wait_until(lambda: via.ok("pool", "add", self.name, node.name, "--yes"), f"{node.name} to report the gateway's settings")

    @staticmethod
    def is_ready(node):
        readiness = node.status()["role_readiness"]
        return GATEWAY in readiness and not readiness[GATEWAY]["reason"]

    def expect_access(self):
        for node in (self.d.server, self.node):
            wait_until(lambda node=node: self.is_ready(node), f"{node.name} to be a ready member of the gateway")

    def expect_changes(self, via):
        via.ok("pool", "remove", self.name, self.node.name, "--yes")
        wait_until(lambda: not self.is_ready(self.node), "the removed member to stop serving")
        self.add(via, self.node)
        self.expect_access()


class RotatedGate(Feature):
    """The UDP gate is on, and in the middle of a rotation, because join tokens still have the previous key."""

    def __init__(self, d):
        super().__init__(d)
        self.c.a1.ok("cluster", "update", "--gate", "rotate")
        self.key_id = self.c.a1.get("/v1/cluster")["gate_key_id"]
        self.expect_access()

    def expect_access(self):
        def has_arrived():
            seen = {n.name: (s["gate"], s["gate_key_id"]) for n in self.c.nodes.values() if n.process for s in [n.status()]}
            expect(set(seen.values()) == {("on", self.key_id)}, f"the key {self.key_id}", seen)
            return True
        wait_until(has_arrived, "every node to enforce the gate with the cluster's key")

    def expect_changes(self, via):
        via.ok("cluster", "update", "--gate", "on", "--force")
        via.ok("cluster", "update", "--gate", "rotate")
        previous, self.key_id = self.key_id, via.get("/v1/cluster")["gate_key_id"]
        expect(self.key_id != previous, "the cluster has a new key")
        self.expect_access()
