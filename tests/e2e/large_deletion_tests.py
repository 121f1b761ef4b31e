"""Deletions in a cluster at its limits."""

import threading
import time
import uuid

from batch_tests import post
from lib import expect, wait_until

GRANTS = 19900


def send_batches(node, requests):
    for at in range(0, len(requests), 100):
        batch, key = {"requests": requests[at:at + 100]}, {"Idempotency-Key": str(uuid.uuid4())}
        for _ in range(10):  # A busy machine can lose the quorum for a moment.
            status, answer, _ = node.api("POST", "/v1/batch", batch, key, timeout=30)
            if status < 500:
                break
            node.wait_ready()
        expect(status == 200, "a batch is applied", status, answer)


def create_team_with_grants(node, count):
    node.ok("team", "create", "all")
    send_batches(node, [post("/v1/grants", team="all", resource=f"r{n}") for n in range(count)])


def has_grants(node):
    status, answer, _ = node.api("GET", "/v1/grants?limit=1")
    return status != 200 or answer["items"] != []


def check_leader_change(c):
    leader = c.wait_leader()
    create_team_with_grants(leader, 5000)
    rest = c.others(leader)
    client = threading.Thread(target=lambda: rest[0].cli("team", "delete", "all", "--yes"))
    client.start()
    wait_until(lambda: leader.api("GET", "/v1/teams/all")[0] == 404, "the first entry", every=0.01)
    leader.kill9()
    client.join()
    wait_until(lambda: not has_grants(rest[1]), "the next leader to finish")
    leader.start()


def test_deleting_a_team_with_19900_grants_causes_no_election(env):
    c = env.cluster(authorities=3, nodes=0, run_args=("--heartbeat", "300ms", "--election", "3s"))  # only while it is filled
    send_batches(c.wait_leader(), [post("/v1/resources", name=f"r{n}", protocol="ssh", node="a1") for n in range(GRANTS)])
    check_leader_change(c)
    create_team_with_grants(c.wait_leader(), GRANTS)
    c.stop_all()
    for authority in c.authorities():
        authority.run_args = []
    c.start_all(limit=180)  # Each authority replays 40,000 commands.
    c.one_digest()

    leader = c.wait_leader()
    follower, term, began = c.others(leader)[0], leader.status()["term"], time.monotonic()
    deleted = follower.ok("team", "delete", "all", "--yes")
    print(f"    the deletion took {time.monotonic() - began:.1f} s")
    expect(deleted["name"] == "all" and not has_grants(follower), "the answer of a follower waits for the last grant", deleted)
    expect(all(a.status()["term"] == term for a in c.authorities()), "the same term", term, leader.status())
    c.one_digest()
