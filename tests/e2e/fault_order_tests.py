"""A `rap fault clear` that is delayed or repeated ends the faults that were injected before it, and no later one."""

import contextlib
import http.server
import json
import os
import socketserver
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from lib import OK, UNAVAILABLE, expect, run_rap, wait_until

HARMLESS = ("duplicate", "--amount", "1%")


def cluster_with_faults(env, authorities, nodes):
    c = env.cluster(authorities=authorities, nodes=nodes)
    c.a1.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())
    wait_until(lambda: all(n.status()["faults_allowed"] for n in c.nodes.values()), "every node to allow faults")
    return c


def active_on(node):
    return {fault["id"] for fault in node.status()["faults"]}


def inject(via, targets, fault=HARMLESS):
    made = via.ok("fault", "inject", *fault, "--nodes", ",".join(n.name for n in targets), "--for", "10m")["id"]
    wait_until(lambda: all(made in active_on(n) for n in targets), "the fault to start")
    return made


def expect_only(fault, targets):
    for node in targets:
        expect(active_on(node) == {fault}, f"{node.name} has only the later fault", active_on(node), fault)
    listed = [f["id"] for f in targets[0].get("/v1/faults?status=on")["items"]]
    expect(listed == [fault], "the cluster lists only the later fault", listed)


def key_of_a_command():
    """The idempotency key that a command makes now: a UUIDv7."""
    key = bytearray((time.time_ns() // 10**6).to_bytes(6, "big") + os.urandom(10))
    key[6], key[8] = 0x70 | key[6] & 0x0f, 0x80 | key[8] & 0x3f
    return str(uuid.UUID(bytes=bytes(key)))


def clear(via, key):
    status, answer, _ = via.api("POST", "/v1/faults/clear", {}, {"Idempotency-Key": key}, timeout=30)
    expect(status == 200, "the clear succeeds", status, answer)
    return answer["cleared"]


def test_a_repeated_or_late_fault_clear_spares_a_later_fault(env):
    c = cluster_with_faults(env, 1, 1)
    both, repeated = [c.a1, c.n1], str(uuid.uuid4())
    inject(c.a1, both)
    expect(clear(c.a1, repeated) == 1, "the first request clears the fault")
    second = inject(c.a1, both)
    expect(clear(c.a1, repeated) == 1, "the repeated request gets the first answer")
    expect_only(second, both)

    late = key_of_a_command()  # This request waits, as in the socket of a frozen daemon.
    third = inject(c.a1, both)
    expect(clear(c.a1, late) == 1, "the late request clears only the fault that was injected before it")
    expect_only(third, both)


def test_a_fault_clear_that_reaches_the_leader_late_spares_a_later_fault(env):
    c = cluster_with_faults(env, 3, 0)
    c.a1.ok("mesh", "set", "--overlay", "off", "--yes")  # Otherwise the clear takes a faster path, over the third authority.
    leader = c.settle()
    follower, third = c.others(leader)
    inject(leader, [follower])
    inject(leader, [leader], ("delay", "--amount", "2500ms", "--from", follower.name))
    with ThreadPoolExecutor(1) as pool:
        # The follower can give up on the slow leader. The request is then repeated as the CLI does, but for longer.
        key = key_of_a_command()
        clearing = pool.submit(wait_until, lambda: clear(follower, key) is not None, "the clear to be committed")
        wait_until(lambda: not active_on(follower), "the follower to receive the clear")
        later = inject(leader, [leader, third])
        clearing.result()
    expect_only(later, [leader, third])


def test_a_fault_clear_on_an_isolated_follower_covers_faults_with_a_future_time(env):
    c = cluster_with_faults(env, 3, 0)
    leader = c.settle()
    follower, third = c.others(leader)
    inject(leader, [follower], ("partition",))
    inject(leader, [leader, third], ("clock", "--amount", "2m"))
    inject(leader, [third])
    key = key_of_a_command()
    wait_until(lambda: clear(follower, key) is not None, "the clear to be committed")
    listed = leader.get("/v1/faults?status=on")["items"]
    expect(listed == [], "the clear covers the faults that the follower has not seen", listed)


@contextlib.contextmanager
def first_answer_lost(node, data_dir):
    """Serves the node's API in another data directory, and closes the first connection instead of answering."""
    answers = []

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            status, answer, _ = node.api("POST", self.path, body, {"Idempotency-Key": self.headers["Idempotency-Key"]}, timeout=30)
            answers.append(answer)
            if len(answers) > 1:
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(json.dumps(answer).encode())

    os.makedirs(data_dir, exist_ok=True)
    with socketserver.UnixStreamServer(os.path.join(data_dir, "rap.sock"), Proxy) as server, ThreadPoolExecutor(1) as pool:
        pool.submit(server.serve_forever, 0.05)
        try:
            yield answers
        finally:
            server.shutdown()


def test_a_fault_clear_names_the_nodes_that_it_did_not_reach(env):
    c = cluster_with_faults(env, 1, 1)
    inject(c.a1, [c.n1])
    c.n1.kill9()
    cleared = run_rap(env.rap, "fault", "clear", "--data-dir", c.a1.dir)
    expect(cleared.rc == OK and "unreachable nodes: n1" in cleared.err, "the command reports that the fault continues", cleared)


def test_a_fault_clear_reports_only_what_an_authority_confirmed(env):
    c = cluster_with_faults(env, 1, 1)
    for options in ((), ("--dry-run",)):
        cleared = run_rap(env.rap, "fault", "clear", *options, "--data-dir", c.a1.dir)
        expect(cleared.rc == OK and "unreachable" not in cleared.err, "a complete answer needs no warning", options, cleared)
    inject(c.a1, [c.n1])
    c.n1.kill9()
    proxy_dir = c.a1.dir + "p"
    with first_answer_lost(c.a1, proxy_dir) as answers:
        cleared = run_rap(env.rap, "fault", "clear", "--data-dir", proxy_dir)
    expect(cleared.rc == OK and len(answers) == 2, "the command repeats its request", cleared, answers)
    expect("may continue on unreachable nodes" in cleared.err, "the repeated answer does not name the nodes", cleared)

    c.a1.stop()
    failed = run_rap(env.rap, "fault", "clear", "--data-dir", c.a1.dir)
    expect(failed.rc == UNAVAILABLE and "may still be active" in failed.err, "a clear without a daemon claims no success", failed)
    failed = run_rap(env.rap, "fault", "clear", "--dry-run", "--data-dir", c.a1.dir)
    expect(failed.rc == UNAVAILABLE and "the faults" not in failed.err, "a failed dry run reports only its error", failed)
