"""`rap ping` for users and administrators."""

import re
import time

from access_tests import offer
from carrier_tests import HTTPS, Office
from lib import DENIED, OK, UNAVAILABLE, USAGE, expect, free_port, items, parse_json, says
from overlay_tests import mesh, pinged
from services import Person

PATIENT = ("--timeout", "30s")


def ping(user, name, count=1):
    result = user.rap("ping", name, "--count", count, "--json", *PATIENT)
    expect(result.rc == OK, f"{name} replies", result)
    return parse_json(result.out)


def test_rap_ping_measures_a_granted_resource_and_explains_failures(env):
    c = env.cluster(authorities=1, nodes=2)
    target = f"localhost:{free_port()}"  # Nothing listens: a probe must not contact the service.
    for name, node in (("db1", c.n2), ("here", c.n1), ("secret", c.n2)):
        offer(c.a1, name, node, target)
    ana = Person(env, "ana", c.n1).log_in(c.a1, "db1", "here")

    started = time.monotonic()
    result = ping(ana, "db1", 2)
    elapsed_us = (time.monotonic() - started) * 1e6
    times = [reply["rtt_us"] for reply in result["replies"]]
    expect((result["kind"], result["sent"], result["received"]) == ("resource", 2, 2), "both probes count", result)
    expect(all(0 < t < elapsed_us - 1e6 for t in times), "the times exclude the pause between probes", result)
    expect((result["rtt_min_us"], result["rtt_max_us"]) == (min(times), max(times)), "the summary fits", result)
    expect([reply["path"] for reply in result["replies"]] == ["direct"] * 2, "the path is direct", result)
    text = ana.rap("ping", "here", "--count", 1, *PATIENT)
    expect(re.search(r"here: seq=1 time=\d+\.\d\d ms path=local\n1 sent, 1 received", text.out), "the text", text)
    expect(not items(c.a1.cli("session", "list", "--all")), "a probe opens no session")
    expect(ana.rap("completion", "values", "ping").out.split() == ["db1", "here"], "granted names are completed")

    refusals = [ana.rap("ping", name, "--json", *PATIENT) for name in ("secret", "absent")]
    expect(all(r.rc == DENIED and says(r, "no_grant") and not r.out for r in refusals), "a grant is needed", refusals)
    expect(refusals[0].err.replace("secret", "absent") == refusals[1].err, "a refusal reveals no resource", refusals)
    for args in (["db1", "--count", "0"], ["db1", "--count", "1001"], [""], ["x" * 1000]):
        expect(ana.rap("ping", *args).rc == USAGE, f"{args} is a usage error")

    running = ana.start("ping", "here", "--count", 60, *PATIENT)
    expect(running.stdout.readline().startswith(b"Reply"), "the series starts")
    c.a1.ok("grant", "delete", "ana/here")
    expect(running.wait(30) == DENIED, "deleting the grant ends the series")

    c.n2.kill9()
    started = time.monotonic()
    offline = ana.rap("ping", "db1")
    expect(offline.rc == UNAVAILABLE and "serving node of db1 is offline" in offline.err, "an offline node", offline)
    expect(time.monotonic() - started < 12 and not offline.out, "the failure is prompt and reports no time", offline)
    c.a1.kill9()
    isolated = ana.rap("ping", "db1", "--timeout", "1s")
    expect(isolated.rc == UNAVAILABLE and "or from an authority" in isolated.err, "no authority replies", isolated)


def test_rap_ping_reports_a_relayed_path_and_takes_node_names(env):
    c = mesh(env, ["r1"], ["n1", "b1"])
    c.net.cut(c.n1, c.b1)
    expect(pinged(c.n1, c.b1)["path"] == "relayed", "there is no direct path")
    offer(c.a1, "db1", c.b1, f"localhost:{free_port()}")
    ana = Person(env, "ana", c.n1).log_in(c.a1, "db1")
    result = ping(ana, "db1")
    expect(result["replies"][0]["path"] == "relayed", "the path is relayed", result)
    expect(not any(word in str(result) for word in ("r1", c.r1.id, c.b1.id)), "no node is named", result)

    root = Person(env, "root", c.a1)
    for administrator in (root, Person(env, "ben", c.a1).log_in(c.a1)):
        result = ping(administrator, "n1")
        expect(result["kind"] == "node" and result["rtt_min_us"] > 0, "an administrator pings a node", result)
    unknown = root.rap("ping", "absent", *PATIENT)
    expect(unknown.rc == DENIED and "neither a node" in unknown.err, "an unknown name", unknown)
    user = Person(env, "eve", c.a1).as_nobody().log_in(c.a1)
    expect(user.rap("ping", "n1", *PATIENT).rc == DENIED, "an ordinary user cannot ping a node")

    c.n1.kill9()
    offline = root.rap("ping", "n1", "--timeout", "2s")
    expect(offline.rc == UNAVAILABLE and "node n1 is offline" in offline.err, "an offline node", offline)


def test_rap_ping_works_from_a_client_device_that_has_only_https(env):
    c = Office(env)
    c.let_out(f"ip daddr {c.at} tcp dport {HTTPS}")
    c.laptop.log_in(c.a1, HTTPS, "ana", "echo", host=c.at)
    result = ping(c.laptop, "echo")
    expect(result["replies"][0]["path"] == "relayed", "the authority relays the probe", result)
    node = c.laptop.rap("ping", c.a1.id, *PATIENT)
    expect(node.rc == DENIED, "the owner of a client device cannot ping a node", node)
