"""Hosts that enrol themselves: tokens that admit whoever fits their limits."""

import os
import time

from lib import FAILED, LIMIT, OK, expect, free_port, in_parallel, items, run_rap, says, wait_until

HOSTS = 100


def cluster(env):
    c = env.new_cluster()
    c.init()
    wait_until(lambda: c.a1.status()["level"] == c.a1.status()["level_known"], "the schema level to rise")
    return c


def join(env, name, token):
    """What an image does at its first boot."""
    return run_rap(env.rap, "join", "--token-file", token, "--listen", f"127.0.0.1:{free_port()}", "--name", name,
                   "--data-dir", os.path.join(env.folder, name), "-o", "json", "--timeout", "60s")


def test_a_hundred_hosts_enrol_by_one_token_and_the_next_does_not(env):
    c = cluster(env)
    token, made = c.token("--auto-approve", "--uses", HOSTS, "--name", "web-*", "--from", "127.0.0.0/8", "--ttl", "10m")
    expect(made["auto_approve"] is True and made["scope_sources"] == ["127.0.0.0/8"], "its limits", made)
    r = join(env, "db-1", token)
    expect(r.rc != OK and says(r, "token_scope") and "web-*" in r.err, "a wrong name is told which one is right", r)
    elsewhere, _ = c.token("--auto-approve", "--from", "10.0.0.0/8", "--from", "2001:db8::/32")
    r = join(env, "web-x", elsewhere)
    expect(r.rc != OK and says(r, "token_scope") and "10.0.0.0/8" in r.err, "so is a host at another address", r)
    joined = in_parallel(8, range(HOSTS), lambda i: join(env, f"web-{i}", token))
    expect(all(r.rc == OK and r.json["state"] == "approved" for r in joined), "all are in",
           [r for r in joined if r.rc != OK][:2])
    r = join(env, "web-more", token)
    expect(r.rc != OK and says(r, "token_used"), "one more is not", r)

    expect(sum(n["name"].startswith("web-") for n in items(c.a1.cli("node", "list"))) == HOSTS, "a hundred nodes")
    expect(sorted(t["auto_approve"] for t in items(c.a1.cli("token", "list"))) == [True, True], "the list marks them")
    rows = items(c.a1.cli("audit", "list", "--event-type", "join_approved"))
    expect(len(rows) == HOSTS and {r["actor_id"] for r in rows} == {f"token:{made['id']}"},
           "each is in the audit, by the token", rows[:2])


def test_a_leaked_token_is_revoked_with_its_nodes(env):
    c = cluster(env)
    by_hand = c.enroll("n1")
    token, made = c.token("--auto-approve", "--uses", 5)
    for name in ("x1", "x2"):
        expect(join(env, name, token).rc == OK, f"{name} enrols")
    done = c.a1.ok("token", "revoke", made["id"], "--and-nodes", "--yes")
    expect(done["nodes_revoked"] == 2, "both nodes", done)
    left = {n["name"]: n["enrollment_status"] for n in items(c.a1.cli("node", "list"))}
    expect(left == {"a1": "enrolled", "n1": "enrolled", "x1": "revoked", "x2": "revoked"}, "no other", left)
    expect(c.a1.ok("token", "revoke", made["id"], "--and-nodes", "--yes")["nodes_revoked"] == 0, "again is nothing new")
    r = join(env, "x3", token)
    expect(r.rc != OK and says(r, "token_revoked"), "nobody comes by it any more", r)
    by_hand.wait_healthy(c.a1)


def test_a_host_is_admitted_though_the_leader_changes(env):
    c = env.cluster(3, 0)
    wait_until(lambda: c.a1.status()["level"] == c.a1.status()["level_known"], "the schema level to rise")
    token, _ = c.token("--auto-approve", "--uses", 3)
    for i in range(3):
        leader = c.wait_leader()
        joining = c.add(f"n{i}").join_start(token)
        leader.stop()
        expect(joining.wait(LIMIT) == OK, "the host is in")
        leader.start()


def test_manual_approval_stays_the_default(env):
    c = cluster(env)
    token, made = c.token()
    expect(made["auto_approve"] is False, "an ordinary token", made)
    r = run_rap(env.rap, "join", "--token-file", token, "--listen", f"127.0.0.1:{free_port()}", "--name", "n1",
                "--data-dir", os.path.join(env.folder, "n1"), "-o", "json", "--no-wait")
    expect(r.rc == OK and r.json["state"] == "pending", "it waits for a person", r)
    r = c.a1.cli("token", "create", "--from", "10.0.0.0/33")
    expect(r.rc == 2 and "10.0.0.0/33" in r.err and r.rc != FAILED, "a range that is none is named", r)


def test_a_revoked_node_does_not_use_up_the_enrolment_budget_of_its_address(env):
    """Each refused handshake costs its source address one second's budget, which hosts behind the same NAT share."""
    c = env.cluster(authorities=1, nodes=1)
    wait_until(lambda: "overlay is on" in c.n1.log(), "the overlay")
    c.a1.ok("node", "revoke", "n1", "--reason", "retired", "--yes")
    wait_until(lambda: "this node's identity is revoked" in c.n1.log(), "n1 to learn that it is revoked")
    time.sleep(8)  # The period in which its attempts are counted.
    c.n1.stop()
    c.enroll("n2")
    refused = c.a1.final_log().count('msg="peer refused"')
    expect(refused <= 3, "the revoked node pauses after its first attempts", refused)
