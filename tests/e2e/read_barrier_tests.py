"""An authority answers and authorizes only from a state that has every committed change."""

import fnmatch
import os
import re

from browser import Browser
from lib import CHECKOUT, LIMIT, OK, UnixConnection, expect, free_port, has_quorum, in_parallel, items, wait_until
from services import Echo, Person, talk

# A request then waits six seconds for a leader, and a leader without responses keeps its role for two.
SLOW_ELECTIONS = ("--election", "2s")
REQUIRED_QUERIES = {"/v1/backups/{id}": "&offset=0"}


def read_manual(path):
    with open(os.path.join(CHECKOUT, "docs/reference", path), encoding="utf-8") as f:
        return f.read()


def routes_that_read():
    blocks = re.findall(r"^  (/v1/\S+):\n((?:    .*\n)+)", read_manual("openapi.yaml"), re.M)
    return [route for route, operations in blocks if re.search(r"^    get:", operations, re.M)]


def is_documented_as_local(route):
    section = read_manual("api.md").partition("## Consistency")[2].partition("\n## ")[0]
    return any(fnmatch.fnmatch(route, pattern) for pattern in re.findall(r"`(/v1/\S+)`", section))


def is_undecided(status, body):
    return (status, (body or {}).get("code")) in ((503, "no_quorum"), (504, "timeout"))


def test_only_the_documented_reads_work_without_a_quorum(env):
    """The leader does not know yet that it has lost its followers. Another leader could have changed anything."""
    c = env.cluster(authorities=3, nodes=0, run_args=SLOW_ELECTIONS)
    leader = c.settle()
    reads = routes_that_read()
    recordings = [route for route in reads if re.search("/(recording|statements|statement-text)$", route)]
    expect(len(reads) > 50 and len(recordings) == 3, "the routes were found", reads)

    def target(route, query=""):
        return re.sub(r"\{\w+\}", "1", route) + "?timeout=200ms" + REQUIRED_QUERIES.get(route, "") + query

    plan = {"sha256": "00" * 32}
    requests = [("GET", target(route, "&stale=true"), None) for route in recordings] + [
        ("POST", target("/v1/policy/plans"), plan | {"offset": 0, "data": ["AA"]}),
        ("POST", target("/v1/policy/preview"), plan),
        ("POST", target("/v1/authorities/prepare"), {"node": "nobody"}),
        ("POST", target("/v1/authorities/transfer"), {"node": "nobody"}),
        ("POST", target("/v1/authorities/transfer"), {"node": leader.name}),
        ("DELETE", target("/v1/authorities/nobody"), None),
        ("POST", target("/v1/idps/nobody/secret"), {"secret": "s"}),
    ] + [("GET", target(route), None) for route in reads if not is_documented_as_local(route)]
    for follower in c.others(leader):
        follower.freeze()
    answers = in_parallel(24, requests, lambda request: leader.api(*request, timeout=LIMIT)[:2])
    decided = [(request[:2], answer) for request, answer in zip(requests, answers) if not is_undecided(*answer)]
    expect(not decided, "these requests need a quorum", *decided)
    for route in filter(is_documented_as_local, reads):
        answer = leader.api("GET", re.sub(r"\{\w+\}", "1", route))[:2]
        expect(not is_undecided(*answer), f"{route} works without a quorum", answer)


def test_a_lagging_follower_applies_role_changes_before_it_authorizes_a_user(env):
    c = env.cluster(authorities=3, nodes=0, run_args=SLOW_ELECTIONS)
    follower, port = c.others(c.settle())[0], free_port()
    follower.stop()
    follower.start(args=("--api", f"127.0.0.1:{port}"))
    other = c.others(follower)[0]
    other.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())

    def log_in(name, *roles):
        code = follower.ok("user", "create", name, *roles)["code"]
        browser = Browser(port)
        status, body = browser.log_in(code)
        expect(status == 200, f"{name} logs in", body)
        return browser

    demoted, promoted = log_in("ana", "--role", "cluster_admin"), log_in("ben")
    expect(demoted.ask("GET", "/v1/nodes")[0] == 200 and promoted.ask("GET", "/v1/nodes")[0] == 403, "the first roles")
    wait_until(lambda: follower.status()["faults_allowed"], "the follower to allow faults")
    other.ok("fault", "inject", "partition", "--nodes", follower.name, "--for", "10m")
    wait_until(lambda: follower.status()["faults"], "the follower to be cut off")
    other.ok("user", "role", "remove", "ana", "cluster_admin", "--yes")
    other.ok("user", "role", "add", "ben", "auditor")

    cases = [(demoted, "GET", "/v1/nodes", 403), (demoted, "GET", "/v1/audit/segments/1?offset=0", 403),
             (demoted, "DELETE", "/v1/remote-workspace/certificates/x", 403), (promoted, "GET", "/v1/nodes", 200)]
    connections = [browser.connect() for browser, *_ in cases]
    for connection, (browser, method, path, _) in zip(connections, cases):
        connection.request(method, path, None, browser.sign(method, path))
    expect(demoted.ask("GET", "/v1/nodes?stale=true")[0] == 200, "the follower still has the old roles")
    follower.cli("fault", "clear")
    for connection, (_, method, path, wanted) in zip(connections, cases):
        answer = connection.getresponse()
        # A slow machine may heal the partition only after the request has stopped waiting.
        expect(answer.status in (wanted, 503, 504), f"{method} {path} yields {wanted}", answer.status, answer.read())
        connection.close()


def test_reads_and_changes_on_the_leader_wait_for_followers_that_are_late(env):
    """A leader has no quorum after half an election timeout without responses, and just after its election. The CLI
    would repeat these requests, but a node that asks for a lease does not."""
    c = env.cluster(authorities=3, nodes=0, run_args=("--election", "4s"))
    leader = c.settle()
    for follower in c.others(leader):
        follower.freeze()
    wait_until(lambda: not has_quorum(leader.status()), "the leader to miss its followers")
    cases = [("GET", "/v1/workloads?timeout=25s", None, 200),
             ("POST", "/v1/groups?timeout=25s", '{"name": "berlin"}', 201),
             ("POST", "/v1/groups?timeout=25s&dry_run=true", '{"name": "paris"}', 201),
             ("POST", "/v1/groups?timeout=25s", "{}", 400)]
    connections = [UnixConnection(os.path.join(leader.dir, "rap.sock"), LIMIT) for _ in cases]
    for connection, (method, path, body, _) in zip(connections, cases):
        connection.request(method, path, body, {"Content-Type": "application/json"})
    leader.get("/v1/workloads?stale=true")  # The leader has started the earlier requests too.
    for follower in c.others(leader):
        follower.thaw()
    for connection, (method, path, body, wanted) in zip(connections, cases):
        answer = connection.getresponse()
        expect(answer.status == wanted, f"{method} {path} with {body} yields {wanted}", answer.status, answer.read())
        connection.close()


def test_requests_through_a_node_wait_for_a_slow_election(env):
    """A node does not repeat a login, a logout or a lease request, so its authority holds them longer than API requests."""
    c, echo = env.cluster(authorities=3, nodes=1, run_args=("--election", "1s")), Echo(env)
    c.settle()
    c.a1.ok("resource", "create", "echo", "--node", "n1", "--protocol", "tcp", "--target", echo.target,
            "--allow-local", "on")
    ana, ben = Person(env, "ana", c.n1).log_in(c.a1, "echo"), Person(env, "ben", c.n1).log_in(c.a1)
    code = c.a1.ok("user", "create", "cleo")["code"]
    c.settle()
    asked, = wait_until(lambda: [a for a in c.authorities() if a.id == c.n1.status().get("connected_to")],
                        "the node to follow an authority")
    for other in c.others(asked):
        other.freeze()
    wait_until(lambda: not has_quorum(asked.status()), "the authority to miss the others")
    commands = {"connect": ana.start("connect", "echo", "--stdio"), "logout": ben.start("logout"),
                "login": Person(env, "cleo", c.n1).start("login", "--code", code)}
    for query in ("", "?timeout=500ms"):
        answer = asked.api("POST", "/v1/groups" + query, {"name": "berlin"}, timeout=LIMIT)[:2]
        expect(is_undecided(*answer), "an API request stops waiting", answer)
    ended = [name for name, process in commands.items() if process.poll() is not None]
    expect(not ended, "the users' commands still wait", ended)
    for other in c.others(asked):
        other.thaw()
    expect(talk(commands.pop("connect")) == b"hello\n", "the connection opens after the election")
    for name, process in commands.items():
        output = process.communicate(timeout=LIMIT)
        expect(process.returncode == OK, f"the {name} succeeds after the election", output)
    # `rap logout` also exits with 0 if the cluster did not confirm it.
    states = [d["trust_state"] for d in items(asked.cli("device", "list")) if d["login"] == "ben"]
    expect(states == ["revoked"], "the logout revoked the device", states)
