"""Clusters of both architectures. The arm64 nodes run the real bundle under qemu-user, and the amd64 nodes run natively."""

import hashlib
import json
import os
import shlex
import shutil
import subprocess
import tarfile
from pathlib import Path

from access_tests import offer
from archive_tests import FEW, PART, make_events, wait_files
from audit_query_tests import metrics_text
from lib import OK, NotRun, expect, wait_until
from recovery_tests import backup, owner_copy
from release_tests import SOON, rollout, runs, wait_rollout
from releasing import LINE, Signers, number_of
from services import Echo, Person
from ssh_server_tests import Host, ssh
from upgrading import expect_replicas_agree, make_leader
from workload_tests import apply

ARM64_GLIBC = "/usr/aarch64-linux-gnu"  # from libc6-arm64-cross
# The kernel starts arm64 programs through qemu in this user namespace only. The rule matches the ELF header's machine.
WITH_BINFMT = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-euc", r"""
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
printf %s ':arm64:M:16:\x03\x00\xb7\x00::/usr/bin/qemu-aarch64:OP' >/proc/sys/fs/binfmt_misc/register
exec "$@"
""", "-"]
PATIENT = ["--election", "3s", "--heartbeat", "300ms", "--agent-heartbeat", "1s"]  # An emulated authority is slow.
# Bytes above 0x7f are negative in a signed char. The text also has a decomposed letter and a character of four bytes.
TEXT = "Zürich 東京 e\u0301 ÿ 🔑"


def unpack(env, arch, name):
    """Returns the top folder of the bundle."""
    if os.uname().machine != "x86_64" or not shutil.which("qemu-aarch64") or not os.path.isdir(ARM64_GLIBC):
        raise NotRun("this test needs an amd64 host with qemu-user and libc6-arm64-cross (`./dev deps cross`)")
    folder = Path(env.folder, name)
    folder.mkdir()
    subprocess.run(["tar", "-C", folder, "-xzf", env.portable_artifact(f"linux-{arch}.tar.gz")], check=True)
    top, = folder.iterdir()
    return top


def bundled_rap(env, arch, emulator=("qemu-aarch64",)):
    """Returns a program for Node.rap."""
    rap = str(unpack(env, arch, arch) / "bin/rap")
    if arch == "amd64":
        return rap
    script = Path(env.folder, "rap-arm64")
    script.write_text(f'#!/bin/sh\nQEMU_LD_PREFIX={ARM64_GLIBC} exec {shlex.join([*emulator, rap])} "$@"\n', encoding="utf-8")
    script.chmod(0o755)
    return str(script)


def start(node):
    node.start(wait=False).wait_ready(120)


def enrol(c, name, rap, machine, run_args=PATIENT, via=None):
    node, via = c.add(name), via or c.a1
    node.rap, node.run_args = rap, run_args
    node.ok(*node.join_args(c.token("--auto-approve", "--uses", "1", via=via)[0]))
    start(node)
    facts = via.ok("node", "show", name)["facts"]
    expect(facts["arch"] == machine, f"{name} runs on {machine}", facts)
    return node


def mixed_cluster(env, first, run_args=PATIENT):
    """Returns a cluster with one authority, which runs the program `first`."""
    c = env.new_cluster()
    a1 = c.add("a1")
    a1.rap, a1.run_args = first, run_args
    a1.ok("init", "--cluster", "mixed", "--listen", a1.address, "--name", "a1")
    start(a1)
    return c


def make_changes(env, c, via, tag, subnet):
    """Runs commands of many kinds at `via`, with text that is not ASCII wherever a command stores text."""
    reason = ("--reason", f"{TEXT} {tag}", "--yes")
    user, team, service, pool, group = (f"{word}-{tag}" for word in ("ana", "dev", "echo", "pool", "site"))
    host = enrol(c, f"n-{tag}", env.rap, "x86_64", via=via)
    offer(via, service, host, Echo(env).target, "tcp", "--label", f"tier={tag}")
    ana, ben = (Person(env, name, host).log_in(via) for name in (user, f"ben-{tag}"))
    for command in (("cluster", "update", "--metadata", json.dumps({"ort": TEXT, "ü": [tag, 0.1, -1e300]}, ensure_ascii=False)),
                    ("group", "create", group), ("node", "set", host.name, "--group", group),
                    ("node", "role", "add", host.name, "vpn-connector", "--yes"),
                    ("node", "role", "add", host.name, "update-cache", "--org", f"org-{tag}", "--yes"),
                    ("team", "create", team), ("team", "add", team, ben.name),
                    ("pool", "create", pool), ("pool", "set", pool, "--title", TEXT),
                    ("subnet", "create", f"lab-{tag}", "--network", subnet, "--node", host.name),
                    ("grant", "create", "--team", team, "--resource", f"lab-{tag}", "--for", "90m"),
                    ("grant", "create", "--team", team, "--label", f"tier={tag}", "--hours", "mon-fri 08:00-18:00 -03:30"),
                    ("grant", "create", "--user", user, "--resource", service, "--reviewers", team),
                    ("intent", "create", f"near-{tag}", "--policy", "direct", "--from", f"node:{host.name}", "--to", "node:a1"),
                    ("token", "create", "--from", "192.168.200.0/24", "--ttl", "1h")):
        via.ok(*command)
    apply(env, via, f"name: job-{tag}\nrun: [/bin/echo, '{TEXT}']\nenv: {{GREETING: '{TEXT}'}}\nrestart: never\nnodes: [{host.name}]\n")
    policy = Path(env.folder, f"{tag}.yaml")
    policy.write_text(f"version: 1\npolicy: {tag}\nteams: {{sales-{tag}: {{members: [{user}]}}}}\n", encoding="utf-8")
    via.ok("apply", policy, *reason)
    ana.ok(env.rap, "access", "request", service, "--reason", TEXT, "--no-wait")
    request, = ana.rap("access", "list", "-o", "json").json["items"]
    ben.ok(env.rap, "access", "approve", request["id"])
    wait_until(lambda: ana.rap("connect", service, "--stdio", stdin=TEXT).out == TEXT, "the approved session", 60)
    refused = via.cli("group", "create", "zürich")
    expect(refused.rc != OK, "a name must be ASCII on both architectures", refused)
    via.ok("access", "revoke", request["id"], *reason)
    via.ok("user", "disable", user, *reason)
    host.stop()
    via.ok("node", "revoke", host.name, "--force", *reason)


def test_arm64_and_amd64_authorities_reach_one_state_under_either_leader(env):
    env.rap, arm64 = bundled_rap(env, "amd64"), bundled_rap(env, "arm64")
    c = mixed_cluster(env, env.rap, [*PATIENT, *FEW])
    c.promote(enrol(c, "a2", env.rap, "x86_64", [*PATIENT, *FEW]))
    c.promote(enrol(c, "a3", arm64, "aarch64", [*PATIENT, *FEW]))
    digests = set()
    for files, (leader, tag, subnet) in enumerate(((c.a3, "arm", "172.200.0.0/16"), (c.a1, "amd", "10.255.128.0/17")), 1):
        make_leader(c, leader)
        term = leader.status()["term"]
        make_changes(env, c, leader, tag, subnet)
        expect(c.leader() is leader and leader.status()["term"] == term, f"{leader.name} led all the time")
        make_events(leader, PART, tag)
        wait_files(c.authorities(), files)
        expect_replicas_agree(c)
        digests.add(leader.status()["state_digest"])
    expect(len(digests) == 2, "the digest follows the state", digests)
    for node in c.authorities():
        expect(node.ok("audit", "verify")["ok"] is True, f"the audit log of {node.name} verifies")
        expect(TEXT in json.dumps(node.ok("pool", "show", "pool-arm"), ensure_ascii=False), f"{node.name} has the text unchanged")


def snapshot_index(node):
    return int(metrics_text(node).partition("\nrap_raft_snapshot_index ")[2].split()[0])


def test_arm64_and_amd64_read_each_others_backups_snapshots_and_disks(env):
    """A restored authority's log begins with a snapshot, so each authority that it adds must install that snapshot."""
    programs = {"x86_64": bundled_rap(env, "amd64"), "aarch64": bundled_rap(env, "arm64")}
    env.rap = programs["x86_64"]
    c = mixed_cluster(env, env.rap)
    make_changes(env, c, c.a1, "old", "172.200.0.0/16")
    owner, a1 = owner_copy(c), c.a1
    c.owner_dir = lambda: owner
    for name, sender, receiver in (("a2", "aarch64", "x86_64"), ("a3", "x86_64", "aarch64")):
        file = os.path.join(env.folder, f"for-{sender}")
        backup(a1, file)
        c.stop_all()
        shutil.rmtree(a1.dir)
        a1.rap = programs[sender]
        a1.ok("authority", "restore", file, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
        start(a1)
        added = enrol(c, name, programs[receiver], receiver)
        c.promote(added)
        expect(snapshot_index(added) == snapshot_index(a1) > 0, f"{receiver} installed the snapshot of {sender}")
        c.one_digest()
        added.stop()
        added.rap = programs[sender]  # The disk moves to a host of the other architecture.
        start(added)
        c.settle()
        c.one_digest()
        expect(TEXT in json.dumps(added.ok("pool", "show", "pool-old"), ensure_ascii=False), "the text is unchanged")


def test_arm64_node_serves_keyless_ssh_to_an_amd64_client(env):
    """The host's sshd and the command with which it asks the node are amd64 programs."""
    c = env.cluster(authorities=1, nodes=1)
    server = enrol(c, "graviton", bundled_rap(env, "arm64"), "aarch64")
    host = Host(env, server)
    host.turn("on")
    offer(c.a1, "web1", server, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "dev")
    wait_until(lambda: ssh(ana, "web1").out == "dev\n", "the login as dev", 60)
    expect(ssh(ana, "ops@web1").rc == 255, "the node refuses another account")
    text = TEXT * 100_000
    seen = ana.rap("ssh", "web1", "-o", "BatchMode=yes", "sha256sum", stdin=text, timeout=180)
    expect(seen.out.split()[:1] == [hashlib.sha256(text.encode()).hexdigest()], "the data arrives unchanged", seen)


def later_bundle(env, arch, number):
    """The real bundle, with another number in the build line of each program."""
    top = unpack(env, arch, f"later-{arch}")
    for path in (top / "bin/rap", *(top / "lib/rap").glob("rap-*")):
        path.write_bytes(LINE.sub(b"rap-build: number=%014d " % number, path.read_bytes()))
    with tarfile.open(f"{top}.tar.gz", "w:gz", compresslevel=1) as archive:
        archive.add(top, top.name)
    return f"{top}.tar.gz"


def test_arm64_and_amd64_nodes_follow_one_rollout(env):
    emulator = () if os.path.exists("/proc/sys/fs/binfmt_misc/qemu-aarch64") else WITH_BINFMT
    if subprocess.run([*emulator, "true"], capture_output=True, check=False).returncode != 0:
        raise NotRun("a node starts its release itself, which needs Linux 6.7 or the package qemu-user-binfmt")
    env.rap = bundled_rap(env, "amd64")
    c = mixed_cluster(env, env.rap)
    nodes = [c.a1, enrol(c, "n1", env.rap, "x86_64"), enrol(c, "n2", bundled_rap(env, "arm64", emulator), "aarch64")]
    before = [runs(node) for node in nodes]
    number = max(number_of(env.rap), *before) + 1
    bundles = [later_bundle(env, arch, number) for arch in ("amd64", "arm64")]
    signers = Signers(env, c, count=1, need=1)
    c.a1.ok("release", "add", signers.sign(bundles[0], "next", bundles[1]), *bundles)
    c.a1.ok("rollout", "start", "next", "--canary", "n2", *SOON)
    wait_rollout(c.a1, "done", 300)
    expect([runs(node) for node in nodes] == [number] * 3, "all nodes run the release", rollout(c.a1))
    expect(c.a1.ok("node", "show", "n2")["facts"]["arch"] == "aarch64", "the arm64 node got its own bundle")
    c.a1.ok("rollout", "back")
    wait_rollout(c.a1, "done", 300)
    expect([runs(node) for node in nodes] == before, "all nodes roll back", rollout(c.a1))
