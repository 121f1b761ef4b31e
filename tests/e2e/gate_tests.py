"""The UDP gate: only hosts with the cluster's gate key begin a handshake."""

import contextlib
import json
import os
import re
import socket

from computers import Computer
from doctor_checks import doctor, fails
from join_tokens import token_parts, token_text
from lib import CONFLICT, OK, UnixConnection, expect, free_port, items, run_rap, wait_until
from services import Echo
from upgrading import old_cluster, upgrade, wait_for_the_level

RELEASE_WITHOUT_GATE = "9e0db4a"
GATE_ITEM = b",gate-needs-rap-0.4="


def key_path(node):
    return os.path.join(node.dir, "member", "gate-key")


def key_of(node):
    with open(key_path(node), encoding="ascii") as f:
        return f.read()


def counters(node):
    return node.get("/v1/fabric/sessions")["counters"]


def metrics(node):
    with contextlib.closing(UnixConnection(os.path.join(node.dir, "rap.sock"), 10)) as connection:
        connection.request("GET", "/v1/metrics")
        return connection.getresponse().read().decode()


def offer_echo(c, node):
    c.a1.ok("resource", "create", "echo", "--node", node.name, "--protocol", "tcp", "--target", Echo(c.env).target, "--allow-local", "on")


def waiting(node):
    return node.get("/v1/cluster")["gate_waiting"]


def wait_for_gate(c, state):
    """Waits until each running node has this state and the cluster's current key."""
    def arrived():
        expected = (state, c.wait_leader().get("/v1/cluster")["gate_key_id"])
        seen = {n.name: (s["gate"], s["gate_key_id"]) for n in c.nodes.values() if n.process for s in [n.status()]}
        expect(set(seen.values()) == {expected}, f"every node has {expected}", seen)
        return True
    wait_until(arrived, f"the gate to be {state}")


def expect_reconnects(*nodes):
    """The gate applies only to new handshakes, so a restart shows whether a node passes it."""
    for node in nodes:
        node.stop()
        node.start()


def suggests_gate(node):
    return any(check["code"] == "gate_off" and "--gate on" in check["next"] for check in doctor(node)[1])


def test_gate_lets_no_host_without_the_key_begin_a_handshake(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", api))
    token, _ = c.token("--auto-approve", "--uses", "9")
    head, secret, tail = token_parts(token)
    item = GATE_ITEM + key_of(c.a1).encode()
    expect(item in tail and c.a1.ok("cluster", "show")["gate"] == "on", "a new cluster enforces the key of its tokens")
    without, wrong = (env.token_file(token_text(head, secret, tail.replace(item, other))) for other in (b"", GATE_ITEM + b"0" * 32))

    # Nothing reads this port, so the host's packets reach the authority only through the HTTPS fallback.
    unread = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    env.at_end.append(unread.close)
    unread.bind(("127.0.0.1", 0))
    blocked = tail.replace(c.a1.address.encode(), b"127.0.0.1:%d" % unread.getsockname()[1], 1)
    stranger = c.add("stranger")
    joining = stranger.join_start(env.token_file(token_text(head, secret, blocked.replace(item, b""))), "--https-fallback", f"https://{api}")
    wait_until(lambda: counters(c.a1)["gate_refused"] > 0, "a packet through the fallback to be refused")
    joining.kill()

    host = c.add("h1")
    r = host.cli(*host.join_args(without, "--https-fallback", "off", "--timeout", "300ms"))
    expect(r.rc != OK and "the join token has no gate key" in r.err, "rap join names the cause", r)
    expect("an outdated or wrong gate key" in fails(c.add("h2"), "gate_refused", "--token-file", wrong)["gate_refused"]["text"],
           "rap doctor names the cause")
    seen = counters(c.a1)
    expect(not any(seen[k] for k in ("sessions_opened", "half_open", "handshakes_failed", "retries_sent")), "no handshake began", seen)
    expect(re.search(r"^rap_fabric_gate_refused_total [1-9]", metrics(c.a1), re.M), "a metric counts the packets")

    host = c.add("h3")
    r = host.cli(*host.join_args(env.token_file(token_text(head, secret, blocked)), "--https-fallback", f"https://{api}"))
    expect(r.rc == OK, "with the key, a host joins through the fallback", r)


def test_gate_is_named_by_an_unattended_join_with_an_outdated_token(env):
    c = env.cluster(authorities=1, nodes=0)
    token, _ = c.token("--auto-approve")
    c.a1.ok("cluster", "update", "--gate", "rotate")
    c.a1.ok("cluster", "update", "--gate", "on", "--force")
    wait_for_gate(c, "on")
    host = c.add("box")
    host.environment = {"RAP_TOKEN_FILE": token, "RAP_LISTEN": host.address}
    host.start(wait=False)
    wait_until(lambda: "an outdated or wrong gate key" in host.log(), "the cause, after the first round of attempts", limit=90)
    host.expect_running()


def test_gate_turns_on_after_an_upgrade_once_the_key_is_everywhere(env):
    c = old_cluster(env, RELEASE_WITHOUT_GATE, authorities=1, nodes=1)
    c.a1.run_args = ["--agent-heartbeat", "200ms"]
    _, old_token = c.token()
    token = f"join token {old_token['id'][-8:]}"
    c.n1.stop()
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    wait_until(lambda: waiting(c.a1) == ["node n1", token], "the authority to confirm the key")
    refusal = c.a1.refused(CONFLICT, "gate_would_lock_out", "cluster", "update", "--gate", "on").err
    expect(f"node n1, {token}" in refusal, "the refusal names both", refusal)
    expect("off until 2 nodes or tokens" in (r := run_rap(env.rap, "cluster", "show", "--data-dir", c.a1.dir)).out, "the summary says so", r)

    c.n1.rap = env.rap
    c.n1.start()
    wait_until(lambda: waiting(c.a1) == [token], "the node to get the key without a new join")
    expect(c.a1.get("/v1/cluster")["gate"] == "off", "the gate waits for the token")
    c.a1.ok("token", "revoke", old_token["id"], "--yes")
    wait_for_gate(c, "on")
    expect_reconnects(c.n1, c.a1)
    c.n1.wait_healthy(c.a1)
    expect(counters(c.a1)["gate_refused"] == 0 and not suggests_gate(c.a1), "no member was refused")
    event, = items(c.a1.cli("audit", "list", "--event-type", "gate_changed"))
    expect((event["actor_kind"], event["details"]["gate"]) == ("system", "on"), "the change is audited", event)

    c.a1.ok("cluster", "update", "--gate", "off")
    wait_for_gate(c, "off")
    expect(not c.a1.get("/v1/cluster")["gate_pending"] and suggests_gate(c.a1), "it stays off, and rap doctor warns")


def test_gate_key_rotation_and_a_restore_keep_all_nodes_connected(env):
    c = env.cluster(authorities=1, nodes=2, run_args=("--agent-heartbeat", "200ms"))
    owner, file, first = c.owner_dir(), os.path.join(env.folder, "backup"), key_of(c.a1)
    c.a1.ok("authority", "backup", file)
    c.n2.stop()
    c.a1.ok("cluster", "update", "--gate", "rotate")
    wait_until(lambda: waiting(c.a1) == ["node n2"], "the running nodes to confirm the new key")
    expect(c.a1.ok("cluster", "show")["gate_rotating"], "the rotation waits for the node that is offline")
    c.n2.start()
    wait_until(lambda: not c.a1.get("/v1/cluster")["gate_rotating"], "the rotation to end")
    wait_for_gate(c, "on")
    expect_reconnects(c.n1, c.n2)
    second = key_of(c.n1)
    expect(second != first and counters(c.a1)["gate_refused"] == 0, "the key has changed, and no member was refused")
    audit = items(c.a1.cli("audit", "list", "--event-type", "gate_changed"))
    expect(len(audit) == 2, "the beginning and the end are audited", audit)

    commands = (("audit", "list"), ("cluster", "show"), ("status",), ("config", "show"), ("config", "leak", "n1"), ("token", "list"),
                ("node", "show", "n1"), ("cluster", "update", "--gate", "rotate", "--dry-run"))
    shown = json.dumps([c.a1.ok(*command) for command in commands]) + c.a1.final_log()
    expect(first not in shown and second not in shown, "no output and no log has a key")

    # The backup has the first key, which the nodes no longer accept.
    restored = c.add("a9", c.nodes.pop("a1").port)
    restored.ok("authority", "restore", file, "--listen", restored.address, "--owner-dir", owner, "--as", "a1", "--yes")
    c.n2.stop()
    restored.start()
    wait_until(lambda: waiting(restored) == ["node n2"], "the backup's confirmations to be void")
    c.n2.start(wait=False)
    wait_until(lambda: all(key_of(n) == first and n.is_ready() for n in (c.n1, c.n2)), "the nodes to follow the restored authority")
    expect(restored.ok("cluster", "show")["gate"] == "on", "the gate is still on")
    expect_reconnects(c.n1)


def test_gate_locks_out_what_missed_a_forced_rotation_until_it_gets_the_key(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=1, run_args=("--agent-heartbeat", "200ms"))
    c.a1.run_args += ["--api", f"127.0.0.1:{port}"]
    expect_reconnects(c.a1)
    offer_echo(c, c.a1)
    laptop = Computer(env).log_in(c.a1, port, "ana", "echo")
    laptop.ok("connect", "echo", "--stdio", stdin="hi")
    laptop.end()
    c.n1.stop()
    for _ in range(2):  # After one rotation, the authority's second tag would still reach the node.
        c.a1.ok("cluster", "update", "--gate", "rotate")
        refusal = c.a1.refused(CONFLICT, "node n1", "cluster", "update", "--gate", "on").err
        expect("client device ana-" in refusal, "the gate also waits for a laptop that is offline", refusal)
        c.a1.ok("cluster", "update", "--gate", "on", "--force")
    wait_for_gate(c, "on")

    c.n1.start(wait=False)
    wait_until(lambda: counters(c.a1)["gate_refused"] > 0, "the node to be refused")
    expect("gate-key" in fails(c.n1, "gate_refused")["gate_refused"]["next"], "rap doctor names the fix")
    with open(key_path(c.n1), "w", encoding="utf-8-sig") as pasted:
        pasted.write(f" {key_of(c.a1).upper()}\r\n")
    c.n1.wait_ready()

    laptop.ok("login", f"https://127.0.0.1:{port}", "--code", c.a1.ok("user", "code", "ana")["code"])
    expect(laptop.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "a login brings the key")
    wait_until(lambda: not waiting(c.a1), "both to confirm the key")
