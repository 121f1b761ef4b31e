"""What people of one organization see: theirs, and nothing that is the platform's or another tenant's."""

import json
import re

from api_tests import Laptop
from browser import Browser
from lib import expect, free_port, items
from rights_tests import NOBODYS, NOT_THERE, OF_CLUSTER, Things, all_methods

NAME = "core-alpha"  # of the node that does it all


def everything(person, things):
    """Each answer to each question that the API knows, about what is theirs: [(target, status, text)]"""
    line, told = person.connect(), []
    for m in all_methods():
        if m.http != "GET" or m.name == "person.terminal":
            continue
        mine = things.of[m.noun]["own"] if m.noun in things.of else OF_CLUSTER.get(m.noun, NOT_THERE)
        target = re.sub(r"\{\w+\}", mine, m.path)
        query = "&".join(f"{k}={v}" for k, v in m.values(m.query).items())
        http, target, data, headers = person.ready("GET", target + ("?" + query if query else ""))
        line.request(http, target, data or None, headers)
        answer = line.getresponse()
        told.append((target, answer.status, answer.read().decode()))
    return told


def pages(person, noun):
    """All answers to a list that is read one by one."""
    cursor, told = "", []
    while cursor is not None and len(told) < 20:
        status, page = person.ask("GET", f"/v1/{noun}?limit=1" + (f"&cursor={cursor}" if cursor else ""))
        expect(status == 200, noun, page)
        told.append(page)
        cursor = page["next_cursor"]
    return told


def test_people_of_an_organization_are_told_no_identifier_that_is_not_theirs(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    things = Things(env, a1)
    a1.ok("pool", "add", "pool-acme", "a1")
    a1.ok("node", "set", "a1", "--name", NAME)
    foreign = {NAME: "the node", a1.id: "its id", a1.address: "its address", "rival": "a name of another's", NOBODYS: "a name of the platform's"} | {
        thing[place]: f"{noun} of {place}" for noun, thing in things.of.items() for place in ("other", "none") if place in thing}
    shown = {}
    for role in ("organization_admin", "organization_user"):
        person = Browser(port)
        code = a1.ok("user", "create", role.replace("_", "-"), "--role", role, "--organization", "acme")["code"]
        expect(person.log_in(code)[0] == 200, f"a person who is {role}")
        told = everything(person, things)
        leaks = [f"{role}, {target}: {what}: {text[:2000]}" for target, _, text in told for mark, what in foreign.items()
                 if mark in text and mark not in target]
        expect(not leaks, "all bytes of all answers are theirs", *leaks)
        for noun in ("organizations", "resources", "users", "devices", "grants", "leases", "sessions", "egress-pools", "route-intents"):
            read = pages(person, noun) if role == "organization_admin" else []
            leaks = [what for mark, what in foreign.items() if mark in json.dumps(read)]
            expect(not leaks, f"where the next page of {noun} begins is nobody else's", leaks, read)
            expect(not read or things.of[noun]["own"] in [i["id"] for page in read for i in page["items"]], "theirs are there", noun, read)
        shown[role] = {target for target, status, _ in told if status == 200}
        status, panel = person.ask("GET", "/v1/organizations/acme/panel")
        expect(status == 200 and [r["name"] for r in panel["resources"]] == ["db-acme"] and panel["resources"][0]["works"], "its services", panel)
        expect({"user-acme", "user-both"} <= {p["login"] for p in panel["people"]}, "its people", panel["people"])
        expect([s["login"] for s in panel["sessions"]] == ["user-acme"] and panel["events"] != [], "who uses them now, and what happened", panel)
        expect([(e["name"], e["works"], e["nodes"], e["ready"]) for e in panel["entries"]] == [("pool-acme", True, None, None)],
               "its pools, without node counts", panel["entries"])
        expect(person.ask("GET", "/v1/organizations/rival/panel")[0] == 404, "another one is not there")
    expect(len(shown["organization_admin"]) > len(shown["organization_user"]) > 2, "they are answered", shown)
    session, = items(a1.cli("session", "list"))[:1]
    expect(NAME in json.dumps(session), "who administers the cluster is told", session)


def test_a_code_of_one_organization_shows_nothing_of_another_that_the_person_is_in_later(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    for organization in ("acme", "rival"):
        a1.ok("resource", "create", f"db-{organization}", "--node", "a1", "--protocol", "tcp", "--target", "127.0.0.1:5432", "--org", organization)
    boss = Laptop(env).log_in(a1, f"127.0.0.1:{port}", "boss", "--role", "organization_admin", "--organization", "acme")
    a1.ok("user", "create", "ana", "--role", "organization_admin", "--organization", "acme")
    by_boss, by_platform = Browser(port), Browser(port)
    expect(by_boss.log_in(boss.ok("user", "code", "ana")["code"])[0] == 200, "who administers acme can be ana there")
    a1.ok("user", "role", "add", "ana", "organization_admin", "--organization", "rival")
    expect(by_platform.log_in(a1.ok("user", "code", "ana")["code"])[0] == 200, "ana herself")
    for person, all_theirs in ((by_platform, {"acme", "rival"}), (by_boss, {"acme"})):
        seen = {r["organization_id"] for r in person.ask("GET", "/v1/resources")[1]["items"]}
        expect(seen == all_theirs, "services", seen, all_theirs)
        seen = {o for o in ("acme", "rival") if person.ask("GET", f"/v1/organizations/{o}/panel")[0] == 200}
        expect(seen == all_theirs, "panels", seen, all_theirs)
        roles = person.ask("GET", "/v1/person")[1]["roles"]
        expect({r.split("@")[1] for r in roles} == all_theirs, "roles", roles)
