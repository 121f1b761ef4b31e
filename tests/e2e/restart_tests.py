"""What an authority may say after a start, when it does not know yet what of its log counts."""

import os

import prom
from lib import (OK, UNAVAILABLE, UnixConnection, expect, free_port, has_quorum, in_parallel, items, says,
                 wait_until)
from cluster_tests import events
from recovery_tests import lists, owner_copy, recover, wait_voters


def with_images(env, authorities=3, run_args=()):
    """A cluster whose authorities start from an image of the state, older than the end of their logs. The quick way to
    one: a recovery writes it, and the others get it when they come back."""
    c = env.cluster(authorities=authorities, nodes=0, run_args=run_args)
    owner = owner_copy(c)
    c.a1.stop()
    rest = c.others(c.a1)
    if len(rest) > 1:
        leader = c.wait_leader(rest)
        to = c.others(c.a1, leader)[0]
        leader.ok("authority", "transfer", to.name, "--yes")
        to.ok("authority", "list")  # it leads, and has noted that
    for a in rest:
        a.stop()
    recover(c.a1, owner)
    for a in c.authorities():
        a.start(wait=False)
    wait_voters(c, c.a1, *c.authorities())
    for a in c.authorities():
        a.wait_ready()
    c.settle()
    return c


def metrics(node):
    c = UnixConnection(os.path.join(node.dir, "rap.sock"), 10)
    try:
        c.request("GET", "/v1/metrics")
        return prom.parse(c.getresponse().read().decode())
    finally:
        c.close()


def wait_answers(node):
    wait_until(node.status, f"{node.name} to answer")


def test_join_that_waits_is_recognised_by_its_key(env):
    """All authorities restart, and the host asks the first that is back, which knows neither its request nor its token
    yet; later from another address, when the token is used up and after the approval."""
    c = with_images(env, 2, ("--heartbeat", "300ms", "--election", "3s"))
    token, _ = c.token("--uses", "1")
    host = c.add("h1")
    host.ok(*host.join_args(token, "--no-wait"))
    request = c.pending("h1")
    for a in c.authorities():
        a.kill9()
    c.a1.start(wait=False)
    wait_answers(c.a1)
    joining = host.join_start(token)
    wait_until(lambda: "connecting" in host.log(), "the host to ask")
    c.a2.start(wait=False)
    for a in c.authorities():
        a.wait_ready()
    wait_until(lambda: joining.poll() is not None or "waiting for approval" in host.log(),
               "an answer")
    expect(joining.poll() is None, "it waits on", host.log())
    joining.kill()
    joining.wait()
    host.port = free_port()
    host.address = f"127.0.0.1:{host.port}"
    r = host.cli(*host.join_args(token, "--no-wait"))
    expect(r.rc == OK and r.json["join_id"] == request["id"], "the same request from another address", r)
    c.approve(request)
    host.port = free_port()
    host.address = f"127.0.0.1:{host.port}"
    r = host.cli(*host.join_args(token))
    expect(r.rc == OK, "approved, with the key it began with", r)
    host.start()
    expect(c.a1.ok("node", "show", "h1")["fingerprint"] == request["node_fingerprint"], "its key")


def test_state_is_no_answer_before_a_majority_was_seen(env):
    """A power cut, and one authority is back: it does not say that there is nothing."""
    c = env.cluster(authorities=3, nodes=1)
    for a in c.authorities():
        a.kill9()
    c.a1.start(wait=False)
    wait_answers(c.a1)
    reads = (("node", "list"), ("authority", "list"), ("token", "list"), ("cluster", "show"), ("audit", "list"),
             ("mirror", "status"), ("mesh", "links"))
    for r in in_parallel(len(reads), reads, lambda what: c.a1.cli(*what, "--stale", "--timeout", "1s")):
        expect(r.rc == UNAVAILABLE and says(r, "no_quorum") and "the cluster state is not known yet" in r.out + r.err, "why", r)
    s = c.a1.status()
    expect(s["authority_state"] == "no_quorum" and not s["ready"] and not s["state_known"] and
           "state_digest" not in s, "its own status says so", s)
    shown = metrics(c.a1)
    expect(shown["rap_state_known"][1][0][2] == 0 and not
           {"rap_nodes", "rap_join_requests", "rap_audit_head", "rap_mirror_enabled"} & set(shown),
           "numbers of the state are left out", sorted(shown))
    names = [a["name"] for a in c.a1.ok("config", "show")["authorities"]]
    expect(sorted(names) == ["a1", "a2", "a3"], "whom to bring back", names)
    # A majority tells it. What it knows then it also says without one.
    c.a2.start(wait=False)
    c.a1.wait_ready()
    c.a2.kill9()
    wait_until(lambda: not has_quorum(c.a1.status()), "no majority again")
    for what in reads:
        r = c.a1.cli(*what, "--stale")
        expect(r.rc == OK, "known", what, r)
    expect("n1" in [n["name"] for n in items(c.a1.cli("node", "list", "--stale"))], "the nodes")
    expect(metrics(c.a1)["rap_state_known"][1][0][2] == 1, "numbers are back")


def test_returning_authority_with_notes_alone_needs_no_merge(env):
    """After a recovery: who led and who was heard is nobody's decision."""
    c = with_images(env)
    reports = lists(c.a1, "partition", "reports")
    expect(sum(r["rows_total"] for r in reports) > 0, "there was something apart", reports)
    for r in reports:
        rows = lists(c.a1, "partition", "divergence", r["node_id"])
        expect("term_start" in [row["kind"] for row in rows] or not rows, "what it was is kept", rows)
    audited = {e["subject_id"] for e in events(c.a1, "divergence_reported")}
    expect(audited == {a.id for a in c.others(c.a1)}, "audited", audited)


def test_ordinary_restarts_are_no_reason_to_complain(env):
    """Each authority begins with an older image, and takes it for no configuration of its own."""
    c = with_images(env, 2)
    before = {a: len(a.log()) for a in c.authorities()}
    for a in c.authorities():
        a.kill9()
    for a in c.authorities():
        a.start(wait=False)
    for a in c.authorities():
        a.wait_ready()
    c.settle()
    c.stop_all()
    for a in c.authorities():
        said = [line for line in a.log()[before[a]:].splitlines() if "refused" in line]
        expect(not said, f"{a.name} refuses nothing", said)
