"""Need to know: what a node's disk and memory hold of the cluster, and what it was sent."""

import os
import re
import types
import uuid

from access_tests import offer
from computer_tests import Computer
from lib import expect, free_port, need_root, wait_until
from services import Echo, talk
from workload_tests import end_all

# All that people can make of a node, beside an authority. The last ones learn the ids of nodes that come to them, of any organization.
ROLES = ("web-ingress", "vpn-exit", "vpn-connector", "file-storage-cache", "update-cache", "version-storage", "audit-sink",
         "admin-runtime", "wireguard-gateway")
FORWARDS = ("entry-node", "relay-node", "core-mesh", "config-storage")


def of_disk(node):
    for folder, _, names in os.walk(node.dir):
        for name in names:
            path = os.path.join(folder, name)
            if os.path.isfile(path):
                with open(path, "rb") as f:
                    yield path, f.read()


def of_memory(node):
    """What its process holds now, and what it has not overwritten since."""
    pid = node.process.pid
    with open(f"/proc/{pid}/maps", encoding="ascii") as maps, open(f"/proc/{pid}/mem", "rb") as mem:
        for line in maps:
            begin, end, rights = re.match(r"(\w+)-(\w+) (\S+)", line).groups()
            if rights.startswith("rw") and "[v" not in line:
                try:
                    mem.seek(int(begin, 16))
                    yield f"memory at {begin}", mem.read(int(end, 16) - int(begin, 16))
                except OSError:
                    pass  # has gone meanwhile, or cannot be read


def heard(node):
    return node.dir + ".heard"


def listen(node):
    """Starts it anew, and from there on keeps what it is sent (heard.c)."""
    library = os.path.join(os.path.dirname(node.rap), "tests", "libheard.so")
    expect(os.path.exists(library), "tests/libheard.so is built beside rap", library)
    node.stop()
    node.environment = {"LD_PRELOAD": library, "RAP_HEARD": heard(node)}
    node.start()


def of_others(node):
    """Every packet that came, decrypted."""
    if os.path.exists(heard(node)):
        with open(heard(node), "rb") as f:
            yield "what it was sent", f.read()


def found(node, marks):
    """{mark: where}"""
    return {name: place for source in (of_disk, of_memory, of_others) for place, data in source(node) for name, mark in marks.items() if mark in data}


def test_a_node_holds_nothing_of_another_organization_whatever_its_role(env):
    """Two organizations have one of everything. Every file and all memory of a node of one, and all that it was ever sent, is searched for
    the other's names, ids and addresses, in each role."""
    need_root()
    c = env.new_cluster().bootstrap(1, 2)
    env.at_end.append(lambda: end_all(env))
    for node in (c.n1, c.n2):
        listen(node)
    ids = {}
    for org, node, address in (("acme", "n1", "10.66.1.1:5432"), ("rival", "n2", "10.66.2.2:5432")):
        c.a1.ok("node", "role", "add", node, "update-cache", "--org", org, "--yes")
        ids[f"{org}'s resource"] = c.a1.ok("resource", "create", f"{org}-db", "--org", org, "--protocol", "tcp", "--node", node, "--target", address,
                                          "--yes")["id"]
        ids[f"{org}'s pool"] = c.a1.ok("pool", "create", f"{org}-pool", "--org", org, "--yes")["id"]
        c.a1.ok("pool", "add", f"{org}-pool", node, "--yes")
        ids[f"{org}'s intent"] = c.a1.ok("intent", "create", f"{org}-way", "--policy", "deny", "--from", f"org:{org}", "--to", f"resource:{org}/{org}-db",
                                        "--service", "synthetic", "--org", org, "--yes")["id"]
        c.a1.ok("user", "create", f"{org}-user", "--yes")
        c.a1.ok("grant", "create", "--user", f"{org}-user", "--resource", f"{org}-db", "--yes")
        ids[f"{org}'s workload"] = c.a1.ok("workload", "apply", "-f", manifest(env, org, node))["id"]
    marks = {org: {f"the name {org}": org.encode(), f"the address of {org}'s service": address} | {
        f"the id of {what}": uuid.UUID(i).bytes for what, i in ids.items() if what.startswith(org)}
        for org, address in (("acme", b"10.66.1.1"), ("rival", b"10.66.2.2"))}
    its_node = {"the id of rival's node": uuid.UUID(c.n2.id).bytes}

    wait_until(lambda: "the id of rival's workload" in found(c.n2, marks["rival"]), "n2 to receive the last change")
    expect(len(found(c.n2, marks["rival"])) >= 5, "the search finds what is there", found(c.n2, marks["rival"]))
    (_, sent), = of_others(c.n2)
    there = [name for name, mark in marks["rival"].items() if mark in sent]
    expect(len(there) >= 3, "and in what its own node was sent", there)
    seen = found(c.n1, marks["rival"] | its_node)
    expect(seen == {}, "nothing of rival is at an ordinary node of acme", seen)
    for role in ROLES + FORWARDS:
        c.a1.ok("node", "role", "add", "n1", role, "--yes")
        wait_until(lambda role=role: role in c.n1.roles(), f"n1 to hear that it is {role}")
        if role == "config-storage":
            wait_until(lambda: c.n1.status()["configs_kept"] > 0, "it to keep rival's configuration")
        seen = found(c.n1, marks["rival"] | ({} if role in FORWARDS else its_node))
        expect(seen == {}, f"nothing of rival is at {role}", seen)
        c.a1.ok("node", "role", "remove", "n1", role, "--yes")


def test_a_tenants_laptop_holds_nothing_of_a_rivals_relay_and_entry_node(env):
    """The same search on a client device. One entry node serves both organizations, and the rival's name sorts first."""
    need_root()
    port, rival = free_port(), "aaa-rival"
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    theirs, shared = c.enroll("theirs"), c.enroll("shared")
    c.a1.ok("mesh", "set", "--overlay", "on", "--yes")
    for node, role, org in ((theirs, "relay-node", rival), (theirs, "entry-node", rival), (shared, "entry-node", rival), (shared, "entry-node", "acme")):
        c.a1.ok("node", "role", "add", node.name, role, "--org", org, "--yes")
    offer(c.a1, "echo", c.a1, Echo(env).target, "tcp", "--org", "acme")
    code = c.a1.ok("user", "create", "ana", "--role", "organization_user", "--organization", "acme", "--grant", "echo")["code"]
    laptop = Computer(env)
    client = types.SimpleNamespace(dir=laptop.home)
    laptop.environ |= {"LD_PRELOAD": os.path.join(os.path.dirname(env.rap), "tests", "libheard.so"), "RAP_HEARD": heard(client)}
    laptop.ok("login", f"https://127.0.0.1:{port}", "--code", code)
    expect(talk(laptop.start("connect", "echo", "--stdio")) == b"hello\n", "the client works")
    client.process = types.SimpleNamespace(pid=laptop.nodes()[0])

    def marks_of(node):
        return {f"the id of {node.name}": uuid.UUID(node.id).bytes, f"the address of {node.name}": node.address.encode()}
    expect(len(found(client, marks_of(shared))) == 2, "the client has its own entry node")
    expect(any(shared.address.encode() in data for _, data in of_others(client)), "the search reads what the client was sent")
    seen = found(client, marks_of(theirs) | {"the rival's name": rival.encode()})
    expect(seen == {}, "nothing of the rival is on the laptop", seen)


def manifest(env, org, node):
    path = os.path.join(env.folder, f"{org}.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"name: {org}-work\nrun: [/bin/sleep, '1000']\nenv: {{OF: {org}}}\nnodes: [{node}]\n")
    return path
