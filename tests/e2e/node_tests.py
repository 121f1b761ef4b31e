"""What a node is, beside what it does: identity, membership, health, each of its own."""

import os

from lib import CONFLICT, DENIED, NOT_FOUND, OK, expect, items, wait_until
from cluster_tests import all_items


def show(c, name):
    return c.a1.ok("node", "show", name)


def test_there_is_no_node_without_an_approval(env):
    """No way to write one in; a request stays pending for as long as nobody decides, and
    its host is nothing meanwhile."""
    c = env.cluster(authorities=1, nodes=1)
    before = {n["id"] for n in all_items(c.a1, "node")}
    body = {"name": "x", "fingerprint": "0" * 64, "public_key": "00"}
    for method, path in (("POST", "/v1/nodes"), ("PUT", "/v1/nodes/x"), ("POST", "/v1/node-agents"),
                         ("POST", "/v1/nodes/x/certificates"), ("POST", "/v1/node-agents/register")):
        code, _, _ = c.a1.api(method, path, body)
        expect(code in (404, 405), f"{method} {path} does not exist", code)
    token, _ = c.token("--uses", "1")
    host = c.add("h1")
    host.ok(*host.join_args(token, "--no-wait"))
    request = c.pending("h1")
    for key in ("id", "cluster_id", "node_name", "node_fingerprint", "reported_capabilities", "reported_facts",
                "requested_roles", "status", "join_token_id", "reviewed_at", "approved_node_id",
                "rejection_reason"):
        expect(key in request, f"a request has {key}", request)
    # Not the first decision of the authority, nor its restart, decides for the people.
    c.a1.ok("token", "create")
    c.a1.stop()
    c.a1.start()
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    expect(c.request("h1"), "it is pending still", items(c.a1.cli("node", "pending", "--status", "all")))
    expect({n["id"] for n in all_items(c.a1, "node")} == before, "and there is no node of it")
    host.start(wait=False)
    rc = host.process.wait(30)
    host.process = None
    expect(rc != OK, "an agent does not run there", rc)
    c.a1.refused(NOT_FOUND, "not_found", "node", "role", "add", "h1", "relay-node")
    joining = host.join_start(token)
    c.approve(request)
    expect(joining.wait(30) == OK, "approved, it is let in")
    host.start()
    row = show(c, "h1")
    expect(row["roles"] == [] and row["id"] not in before, "with no role", row)


def test_an_authority_that_has_just_started_turns_no_node_away(env):
    """Alone it cannot know what was decided, nor whom it serves: it says "later", not "denied"."""
    c = env.cluster(authorities=3, nodes=1)
    c.stop_all()
    c.a1.start(wait=False)
    c.n1.start(wait=False, args=("--log-level", "debug"))
    # To its heartbeat or to its subscription, whichever comes first.
    wait_until(lambda: "error=no_quorum" in c.n1.log() or "error=denied" in c.n1.log(), "an answer of a1")
    expect("error=denied" not in c.n1.final_log(), "a member is not turned away")
    c.start_all()


def test_health_membership_and_identity_are_three_things(env):
    """Enrolled and not healthy; its heartbeats move last_seen_at; its silence is
    noticed and audited, and takes nothing from it."""
    c = env.cluster(authorities=1, nodes=2, run_args=("--agent-heartbeat", "1s"))
    c.a1.ok("cluster", "update", "--heartbeat-sample", "1s")
    c.n1.wait_healthy(c.a1)
    row = show(c, "n1")
    expect((row["enrollment_status"], row["membership_status"], row["identity_state"], row["health_status"]) ==
           ("enrolled", "active", "active", "healthy"), "all is well", row)
    cluster = c.a1.ok("cluster", "show")
    expect(row["certificate_serial"] and row["certificate_not_before"] < row["certificate_not_after"] and
           c.n1.status()["cluster_id"] == cluster["id"], "a certificate of this cluster", row)
    seen = row["last_seen_at"]
    wait_until(lambda: show(c, "n1")["last_seen_at"] > seen, "a heartbeat to be seen")
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    c.n1.freeze()
    wait_until(lambda: show(c, "n1")["health_status"] == "stale", "its silence to be noticed")
    row = show(c, "n1")
    expect((row["enrollment_status"], row["membership_status"], row["identity_state"], row["roles"]) ==
           ("enrolled", "active", "active", ["relay-node"]), "nothing else is another", row)
    cluster = c.a1.ok("cluster", "show")
    expect(cluster["nodes_by_health"].get("stale") == 1, "the cluster counts it", cluster)
    expect(any("node n1 is offline (last seen at about 2" in why for why in cluster["reasons"]), "and names it", cluster)
    c.n1.thaw()
    wait_until(lambda: show(c, "n1")["health_status"] == "healthy", "it to be well again")
    changes = [(e["details"]["from"], e["details"]["to"]) for e in all_items(c.a1, "audit", "--subject", c.n1.id)
               if e["event_type"] == "health_changed"]
    expect(("healthy", "stale") in changes and changes[-1][1] == "healthy" and
           all(a[1] == b[0] for a, b in zip(changes, changes[1:])), "each change is audited", changes)


def test_a_role_for_one_organization_is_none_for_another(env):
    """Assigned, restricted to an organization, disabled with its node, removed; each audited."""
    c = env.cluster(authorities=1, nodes=1)
    c.a1.ok("node", "role", "add", "n1", "update-cache", "--org", "acme")
    c.a1.refused(CONFLICT, "exists", "node", "role", "add", "n1", "update-cache", "--org", "acme")

    def held():
        return {(r["role"], r["organization_id"], r["state"]) for r in
                items(c.a1.cli("node", "role", "list", "--node", "n1"))}
    rows = items(c.a1.cli("node", "role", "list", "--node", "n1"))
    for key in ("id", "cluster_id", "node_id", "role", "organization_id", "status", "assigned_by_user_id",
                "assigned_at", "authority_index"):
        expect(key in rows[0], f"an assignment has {key}", rows[0])
    r = c.a1.cli("node", "role", "remove", "n1", "update-cache", "--org", "zeta")
    expect(r.rc == NOT_FOUND and len(held()) == 1, "zeta has none to take away", r, held())
    c.a1.ok("node", "role", "add", "n1", "update-cache", "--org", "zeta")
    wait_until(lambda: c.n1.roles() == ["update-cache"] * 2, "the node to serve both")
    c.a1.ok("node", "role", "remove", "n1", "update-cache", "--org", "acme")
    wait_until(lambda: c.n1.roles() == ["update-cache"], "acme to be served no more")
    expect({o for _, o, _ in held()} == {"zeta"}, "zeta is", held())
    c.a1.ok("node", "disable", "n1", "--reason", "test", "--yes")
    expect({s for _, _, s in held()} == {"ineffective"}, "disabled", held())
    c.a1.ok("node", "enable", "n1")
    events = [(e["event_type"], e["organization_id"]) for e in all_items(c.a1, "audit", "--subject", c.n1.id)
              if e["event_type"].startswith("role_")]
    expect(events == [("role_assigned", "acme"), ("role_assigned", "zeta"), ("role_removed", "acme")],
           "each is audited, for its organization", events)


def test_every_authority_tells_when_a_node_was_seen(env):
    """The leader alone hears the heartbeats; the others ask it."""
    c = env.cluster(authorities=3, nodes=1, run_args=("--election", "2s"))  # A new leader has heard no heartbeat.
    leader = c.wait_leader()
    wait_until(lambda: leader.ok("node", "show", "n1")["last_heartbeat_at"], "the leader to hear n1")
    for a in c.others(leader):
        seen = {n["name"]: n["last_heartbeat_at"] for n in all_items(a, "node")}
        expect(seen["n1"], f"{a.name} tells when n1 was seen, in a list", seen)
        expect(a.ok("node", "show", "n1")["last_heartbeat_at"], f"{a.name} tells it of n1 alone")


def test_nobody_makes_up_when_a_node_was_seen_or_how_it_is(env):
    """Not a new leader, which has not heard it yet; nor anybody about a node that nobody listens to any more."""
    c = env.cluster(authorities=3, nodes=1, run_args=("--agent-heartbeat", "1s"))
    c.n1.wait_healthy(c.wait_leader())
    c.n1.kill9()
    wait_until(lambda: show(c, "n1")["health_status"] == "stale", "its silence to be noticed")
    seen = show(c, "n1")["last_seen_at"]
    leader = c.wait_leader()
    leader.ok("authority", "transfer", "--yes")
    next_leader = c.wait_leader(c.others(leader))
    row = next_leader.ok("node", "show", "n1")
    expect(row["last_heartbeat_at"] is None and row["last_seen_at"] == seen, "it was not seen since", row)
    c.n1.start()
    wait_until(lambda: show(c, "n1")["health_status"] == "healthy", "it to be well again")
    c.a1.ok("node", "disable", "n1", "--reason", "away", "--yes")
    expect(show(c, "n1")["health_status"] == "unknown", "its heartbeats are refused", show(c, "n1"))
    c.a1.ok("node", "revoke", "n1", "--reason", "gone", "--yes")
    row, = [n for n in items(c.a1.cli("node", "list")) if n["name"] == "n1"]
    expect(row["health_status"] == "unknown", "nobody listens to it", row)
    c.n1.kill9()  # the answer needs none of its own
    r = c.a1.refused(DENIED, "revoked", "authority", "add", "n1", "--owner-dir", c.owner_dir(), "--yes")
    expect("join its host again" in r.err, "what to do", r)
    for n in c.others(leader):
        n.stop()
    wait_until(lambda: leader.ok("cluster", "show", "--stale")["health"] == "no_quorum", "the cluster to be called unwell")


def test_a_node_that_is_off_when_it_is_enabled_is_not_called_healthy(env):
    c = env.cluster(authorities=1, nodes=1, run_args=("--agent-heartbeat", "1s"))
    c.n1.wait_healthy(c.a1)
    c.a1.ok("node", "disable", "n1", "--reason", "test", "--yes")
    c.n1.stop()
    c.a1.ok("node", "enable", "n1")
    wait_until(lambda: show(c, "n1")["health_status"] in ("stale", "offline"), "it to be missed")
    expect("n1" in str(c.a1.ok("cluster", "show")["reasons"]), "the cluster names it")


def test_a_program_that_was_installed_while_the_only_authority_was_off_is_known(env):
    """What a host can do is compared with the state, and not with what the authority heard since it started."""
    c = env.cluster(authorities=1, nodes=0, run_args=("--agent-heartbeat", "1s"))
    programs = os.path.join(env.folder, "bin")
    os.mkdir(programs)
    c.a1.environment = {"PATH": programs}

    def can():
        return "can_run_video_relay" in str(show(c, "a1"))
    for installed in (False, True, False):
        c.a1.stop()
        if installed:
            os.symlink("/bin/true", f"{programs}/ffmpeg")
        elif os.path.lexists(f"{programs}/ffmpeg"):
            os.unlink(f"{programs}/ffmpeg")
        c.a1.start()
        wait_until(lambda: can() is installed, f"the state to say {installed}")  # pylint: disable=cell-var-from-loop
