"""The owner has people alone decide, who sign: root on an authority's host reads, also when it is a thief."""

import json
import os
import subprocess

from api_tests import Laptop
from cluster_tests import events
from lib import CONFLICT, DENIED, OK, expect, free_port
from recovery_tests import backup, owner_copy, recover, restore
from services import Person

READ_ONLY = ("cluster", "update", "--local-admin", "read-only")
FULL = ("cluster", "update", "--local-admin", "full")


def served(env, c, node):
    """Its address for people, from now on."""
    address = f"127.0.0.1:{free_port()}"
    node.stop()
    node.start(args=("--api", address))
    c.settle()
    return address


def refused(node, *args):
    """Who stands there is told where people decide, and what the owner would do."""
    r = node.refused(DENIED, "denied", *args)
    expect("rap login https://" in r.err and "--local-admin full" in r.err, "what helps", r)


def lead(env, node, user):
    """Its log ends with a login code for this person that nobody decided, and with a role for them."""
    program = os.path.join(os.path.dirname(env.rap), "tests", "e2e", "attacker")
    expect(os.access(program, os.X_OK), f"{program} is built (the target `attacker`)")
    done = subprocess.run([program, "lead", f"log={node.dir}/member/raft.db", f"user={user}"], capture_output=True,
                          text=True, check=False, timeout=30)
    expect(done.returncode == 0, "the log is the thief's", done.stderr)
    return json.loads(done.stdout)["index"]


def test_people_decide_and_root_on_an_authority_only_reads(env):
    """Nor does a stolen leader: what it proposes by itself is refused by all, and the cluster goes on."""
    c = env.cluster(authorities=3, nodes=0)
    owner = owner_copy(c)
    address = served(env, c, c.a1)
    none = c.a1.refused(CONFLICT, "conflict", *READ_ONLY)
    expect("rap user create" in none.err, "somebody has to be there first", none)
    laptop = Laptop(env).log_in(c.a1, address, "ops", "--role", "cluster_admin")
    c.a1.ok(*READ_ONLY)
    c.settle()
    expect({a.ok("cluster", "show")["local_admin"] for a in c.authorities()} == {"read-only"}, "all know")
    n1 = c.add("n1")
    token_file, _ = c.token("--uses", "1", via=laptop)
    joining = n1.join_start(token_file)
    request = c.pending("n1")
    approve = ("node", "approve", request["id"], "--fingerprint", request["node_fingerprint"])
    for a in c.authorities():
        refused(a, *approve)
    for what in (("user", "code", "ops"), ("user", "role", "add", "ops", "owner"), ("token", "create"),
                 ("node", "role", "add", "a2", "relay-node"), ("node", "set", "a2", "--name", "b2", "--dry-run"),
                 ("authority", "demote", "a3", "--yes")):
        refused(c.a2, *what)
    laptop.ok(*approve)
    expect(joining.wait(60) == OK, "the host is in")
    n1.start()
    # People that people make come in, from a laptop and on a host of the cluster.
    ana = Laptop(env, name="ana").log_in(laptop, address, "ana", "--role", "auditor")
    expect(ana.ok("ls")["login"] == "ana", "who she is")
    Person(env, "ben", n1).log_in(laptop)
    expect(len(c.a2.ok("node", "list")["items"]) == 4 and c.a2.cli("doctor").rc == OK, "root reads")
    backup(c.a2, os.path.join(env.folder, "kept"))

    user, = [u["id"] for u in c.a1.ok("user", "list")["items"] if u["login"] == "ops"]
    c.settle()
    for a in c.authorities():
        a.stop()
    index = lead(env, c.a3, user)
    for a in (c.a3, c.a1):
        a.start(wait=False, args=("--api", address) if a is c.a1 else ())
    expect(c.wait_leader([c.a1, c.a3]) is c.a3, "the thief leads")
    c.a2.start()
    c.settle()
    for a in c.authorities():
        expect(a.status()["index"] > index, "it was committed", a.status())
        tried = [e for e in events(a, "command_refused") if e["authority_index"] == index]
        expect([e["details"]["command"] for e in tried] == 3 * ["user_code"] + ["user_role"], f"refused at {a.name}", tried)
    shown = c.a1.ok("user", "show", "ops")
    expect(shown["roles"] == ["cluster_admin"], "no role came of it", shown)
    laptop.ok("node", "role", "add", "n1", "relay-node")
    laptop.ok("token", "create", "--auto-approve", "--name", "web-*")
    laptop.ok("node", "disable", "n1", "--reason", "moving", "--yes")
    laptop.ok("node", "enable", "N1")

    # Two of three burn, and the laptop with them. The owner's key is enough.
    for a in (c.a2, c.a3):
        a.kill9()
        del c.nodes[a.name]
    c.a1.stop()
    recover(c.a1, owner)
    c.a1.start()
    refused(c.a1, "user", "code", "ops")
    c.a1.ok(*FULL, "--owner-dir", owner)
    c.a1.ok("user", "code", "ops")


def test_the_owners_key_alone_opens_a_cluster_whose_people_lost_every_device(env):
    """On the cluster as it runs, and on one that was restored from a backup of before."""
    c = env.cluster(authorities=1, nodes=0)
    owner = owner_copy(c)
    address = served(env, c, c.a1)
    laptop = Laptop(env).log_in(c.a1, address, "ops", "--role", "owner")
    c.a1.ok(*READ_ONLY)
    kept = os.path.join(env.folder, "kept")
    backup(c.a1, kept)
    device, = laptop.ok("device", "list")["items"]
    laptop.ok("device", "revoke", device["id"])
    expect(laptop.rap("node", "list").rc == DENIED, "nobody is left")
    refused(c.a1, "user", "code", "ops")
    wrong = c.a1.cli(*FULL, "--owner-dir", os.path.join(env.folder, "nothing"))
    expect(wrong.rc != OK and c.a1.ok("cluster", "show")["local_admin"] == "read-only", "not without the key", wrong)
    c.a1.ok(*FULL, "--owner-dir", os.path.dirname(c.owner_dir()))  # which has one for each cluster
    code = c.a1.ok("user", "code", "ops")["code"]
    again = Laptop(env, name="laptop2")
    again.ok("login", f"https://{address}", "--code", code)
    again.ok("token", "create")

    c.a1.kill9()
    new = restore(c, "a9", kept, owner, "--as", "a1", port=c.a1.port)
    refused(new, "user", "code", "ops")
    new.ok(*FULL, "--owner-dir", owner)
    new.ok("user", "code", "ops")
