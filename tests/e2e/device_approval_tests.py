"""Approved devices, with a client that runs as an unprivileged Unix user."""

import glob
import os
import re
import shutil
import signal

from clocks import Clock
from computers import Computer
from lib import CONFLICT, DENIED, OK, USAGE, expect, free_port, items, need_root, wait_until
from services import Echo, Sshd, offer, talk
from upgrading import old_cluster, upgrade, wait_for_the_level
from web_apps import Site

DAY = 24 * 3600
AS_NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]


def unprivileged_computer(env, name, *copied):
    """`copied` are files and directories that its home begins with."""
    for folder in (os.path.dirname(env.folder), env.folder):
        os.chmod(folder, 0o711)
    computer = Computer(env, name, prefix=AS_NOBODY)
    for source, target in copied:
        (shutil.copytree if os.path.isdir(source) else shutil.copy)(source, os.path.join(computer.home, target))
    for folder, _, files in os.walk(computer.home):
        for path in (folder, *(os.path.join(folder, file) for file in files)):
            shutil.chown(path, "nobody")
    return computer


def log_in(admin, computer, url):
    computer.ok("login", url, "--code", admin.ok("user", "code", "ana")["code"], "--for", "1h")


def fingerprint_of(computer):
    return re.search(r"has the fingerprint ([0-9a-f]{64})\n", computer.ok("status").out).group(1)


def client_nodes(admin):
    """Whether each client node is approved."""
    devices = items(admin.cli("device", "list"))
    return {d["client_node_name"]: d["approved_at"] is not None for d in devices if d["client_node_name"]}


def start_cluster(env, clock=None):
    need_root()
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.stop()
    a1.environment = clock.environment if clock else {}
    a1.start(args=("--api", f"127.0.0.1:{port}"))
    a1.ok("user", "create", "ana")
    return a1, f"https://127.0.0.1:{port}"


def test_an_approved_device_opens_a_shell_until_it_is_unapproved(env):
    a1, url = start_cluster(env)
    sshd = Sshd(env)
    offer(a1, "web1", a1, sshd.target, "ssh")
    a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "root", "--devices", "approved")
    laptop = unprivileged_computer(env, "laptop", (sshd.key, "key"))
    log_in(a1, laptop, url)
    node, = client_nodes(a1)
    refused = laptop.rap("connect", "web1", "--stdio")
    expect(refused.rc == DENIED and f"rap device approve {node}" in refused.err, "the refusal names the command", refused)
    bare = a1.cli("device", "approve", node)
    expect(bare.rc == USAGE and "rap status" in bare.out + bare.err, "the command says where the fingerprint is", bare)
    wrong = a1.cli("device", "approve", node, "--fingerprint", a1.ok("status")["device_fingerprint"])
    expect(wrong.rc == CONFLICT and client_nodes(a1) == {node: False}, "another fingerprint is refused", wrong)

    a1.ok("device", "approve", node, "--fingerprint", fingerprint_of(laptop).upper())
    shell = laptop.start("ssh", "root@web1", "-i", "key", "cat")
    expect(talk(shell) == b"hello\n", "a shell opens")
    log_in(a1, laptop, url)
    expect(client_nodes(a1) == {node: True} and talk(shell) == b"hello\n", "a new login keeps the approval and the shell")
    a1.ok("device", "unapprove", node)
    wait_until(lambda: shell.poll() is not None, "the shell to close")

    a1.ok("device", "approve", node, "--fingerprint", fingerprint_of(laptop)[:16])
    copy = unprivileged_computer(env, "copy", (os.path.join(laptop.home, ".config"), ".config"))
    refused = copy.rap("connect", "web1", "--stdio")
    expect(refused.rc == DENIED and "approved device" in refused.err, "a copied device key is refused", refused)


def test_a_new_login_proves_the_key_of_its_node_and_works_with_0_4_0(env):
    c, port = old_cluster(env, "81deef378", authorities=1, nodes=0), free_port()
    a1, url = c.a1, f"https://127.0.0.1:{port}"
    a1.stop()
    a1.run_args = ["--api", f"127.0.0.1:{port}"]
    a1.start().ok("user", "create", "ana")
    laptop = Computer(env)
    log_in(a1, laptop, url)
    node, = client_nodes(a1)
    a1.ok("device", "approve", node, "--fingerprint", fingerprint_of(laptop))

    def log_in_again():
        return laptop.rap("login", url, "--code", a1.ok("user", "code", "ana")["code"])

    def expect_kept(what):
        r = log_in_again()
        expect(r.rc == OK and "unknown field" not in r.err and client_nodes(a1) == {node: True}, what, r)
    expect_kept("an authority of 0.4.0 accepts this client")
    upgrade(a1)
    wait_for_the_level(a1)
    expect_kept("this authority accepts the proof")
    laptop.program = env.release("81deef378")
    expect_kept("a client of 0.4.0 needs no proof")
    laptop.program = env.rap
    key, = glob.glob(f"{laptop.home}/.local/share/rap/*/member/node.key")
    shutil.copy(f"{a1.dir}/member/node.key", key)
    r = log_in_again()
    expect("the key of its client node" in r.err and not any(client_nodes(a1).values()), "a proof by another key takes no approval over", r)


def test_an_approval_outlasts_the_login_and_the_certificate_of_its_node(env):
    """The second computer is not approved, so it joins again."""
    clock = Clock(env, os.path.join(env.folder, "clock"))
    a1, url = start_cluster(env, clock)
    offer(a1, "echo", a1, Echo(env).target)
    a1.ok("grant", "create", "--user", "ana", "--resource", "echo", "--devices", "approved")
    laptop, other = unprivileged_computer(env, "laptop"), unprivileged_computer(env, "other")
    laptop.environ |= clock.environment
    other.environ |= clock.environment
    log_in(a1, laptop, url)
    fingerprint = fingerprint_of(laptop)
    a1.ok("device", "approve", *client_nodes(a1), "--fingerprint", fingerprint)
    other.ok("login", url, "--code", a1.ok("user", "create", "bob")["code"])
    replaced = fingerprint_of(other)
    for days in (10, 45):
        a1.stop()
        for pid in laptop.nodes() + other.nodes():
            os.kill(pid, signal.SIGKILL)
        clock.ahead(days * DAY)
        a1.start(args=("--api", url.removeprefix("https://")))
        log_in(a1, laptop, url)
        expect(talk(laptop.start("connect", "echo", "--stdio")) == b"hello\n", "the laptop is still approved", days)
    expect(fingerprint_of(laptop) == fingerprint, "the laptop has kept its key")
    expect(fingerprint_of(other) != replaced, "the other computer has joined again")


def test_computers_that_missed_root_rotations_connect_after_a_login(env):
    """The laptop is approved and keeps its key. The other computer joins again."""
    a1, url = start_cluster(env)
    offer(a1, "echo", a1, Echo(env).target)
    a1.ok("grant", "create", "--user", "ana", "--resource", "echo", "--devices", "approved")
    laptop, other = unprivileged_computer(env, "laptop"), unprivileged_computer(env, "other")
    log_in(a1, laptop, url)
    fingerprint = fingerprint_of(laptop)
    a1.ok("device", "approve", *client_nodes(a1), "--fingerprint", fingerprint)
    other.ok("login", url, "--code", a1.ok("user", "create", "bob", "--grant", "echo")["code"])
    owner, = glob.glob(os.path.join(a1.dir, "owner", "*"))
    for phases in (("prepare", "activate"), ("rollback", "rollback"), ("prepare", "activate", "retire") * 2):
        laptop.end()
        other.end()
        for phase in phases:
            a1.ok("trust", "rotate", phase, "--owner-dir", owner, "--yes", "--force")
            wait_until(lambda: "a1" not in a1.ok("trust", "show")["nodes_not_under_active_root"] and a1.is_ready(), "a1 to renew")
        for login, computer in (("ana", laptop), ("bob", other)):
            wait_until(lambda: computer.rap("login", url, "--code", a1.ok("user", "code", login)["code"]).rc == OK, f"{login} to log in")
            expect(talk(computer.start("connect", "echo", "--stdio")) == b"hello\n", f"{login} connects", phases)
    laptop.end()
    expect(talk(laptop.start("connect", "echo", "--stdio")) == b"hello\n", "the laptop connects after a restart")
    expect(fingerprint_of(laptop) == fingerprint, "the laptop has kept its key")
    expect(sorted(client_nodes(a1).values()) == [False, True], "each computer has one node", client_nodes(a1))


def test_the_console_approves_a_device_and_withdraws_the_approval(env):
    site = Site(env)
    a1 = site.cluster.a1
    laptop = Computer(env).log_in(a1, site.port, "ana")
    node, = client_nodes(a1)
    fingerprint = fingerprint_of(laptop)
    code = a1.ok("user", "create", "boss", "--role", "cluster_admin")["code"]
    seen = site.browse("device_approval", link=f"{site.url}/#code={code}", node=node, fingerprint=fingerprint)
    expect("approved" in seen["row"], "the row shows the approval", seen["row"])
    expect(seen["commands"] == [f"rap device approve {node} --fingerprint {fingerprint}"], "the command", seen["commands"])
    events = [e["event_type"] for e in items(a1.cli("audit", "list", "--actor", "boss")) if e["event_type"].endswith("approved")]
    expect(events == ["device_approved", "device_unapproved"], "both changes are audited", events)
