"""Teams, and grants for all that is called in some way."""

import time

from access_tests import CUT_S, offer
from api_tests import Laptop
from console_tests import Site
from lib import OK, USAGE, expect, free_port, items, reason_of
from services import Echo, Person, talk


def opens(person, resource):
    p = person.start("connect", resource, "--stdio")
    expect(talk(p) == b"hello\n", f"{person.name} uses {resource}", p.poll())
    return p


def is_refused(person, resource):
    r = person.rap("connect", resource, "--stdio", stdin="hello")
    expect(r.rc != OK and "no grant" in r.err, f"{person.name} may not use {resource}", r)


def test_a_team_may_use_what_is_called_so_until_somebody_leaves(env):
    c, echo = env.cluster(authorities=1, nodes=2), Echo(env)
    for name in ("web-1", "web-2", "db-1"):
        offer(c.a1, name, c.n2, echo.target)
    offer(c.a1, "web-3", c.n2, echo.target, "tcp", "--org", "acme")
    ana, bob, eve = (Person(env, n, c.n1).log_in(c.a1) for n in ("ana", "bob", "eve"))
    c.a1.ok("team", "create", "dev")
    team = c.a1.ok("team", "add", "dev", "ana", "bob")
    expect(team["members_count"] == 2, "two at once", team)
    c.a1.ok("grant", "create", "--team", "dev", "--resource", "web-*")
    c.a1.ok("grant", "create", "--user", "bob", "--resource", "web-1")
    mine = opens(ana, "web-1")
    for person, resource in ((eve, "web-1"), (ana, "db-1"), (ana, "acme/web-3")):
        is_refused(person, resource)
    offer(c.a1, "web-4", c.n2, echo.target)
    opens(ana, "web-4").kill()
    expect([r["name"] for r in ana.rap("ls", "-o", "json").json["resources"]] == ["web-1", "web-2", "web-4"], "what there is")

    why = {(r["login"], r["team_name"], r["resource_name"]) for r in items(c.a1.cli("grant", "who", "web-1"))}
    expect(why == {("ana", "dev", "web-*"), ("bob", "dev", "web-*"), ("bob", None, "web-1")}, "who may, and why", why)
    shown = c.a1.ok("team", "show", "dev")
    expect(shown["member_names"] == ["ana", "bob"] and shown["resources"] == ["web-*"], "the team", shown)

    both = opens(bob, "web-1")
    c.a1.ok("team", "remove", "dev", "ana", "bob")
    at = time.monotonic()
    expect(mine.wait(CUT_S) != OK, "who left is cut off")
    print(f"    cut after {time.monotonic() - at:.1f} s")
    is_refused(ana, "web-1")
    expect(talk(both, b"go on\n") == b"go on\n", "by a grant of one's own it goes on")
    c.a1.ok("grant", "delete", "bob/web-1")
    expect(both.wait(CUT_S) != OK, "as long as that stands")

    c.a1.ok("team", "add", "dev", "ana")
    last = opens(ana, "web-2")
    c.a1.ok("team", "delete", "dev")
    expect(last.wait(CUT_S) != OK and items(c.a1.cli("grant", "list")) == [], "it ends with the team")
    events = [e["event_type"] for e in items(c.a1.cli("audit", "list", "--category", "access", "--limit", "500"))]
    expect({"team_created", "team_joined", "team_left", "team_deleted"} <= set(events), "the audit has it", events)


def test_a_browser_shows_teams_and_who_may_use_a_service(env):
    site = Site(env)
    a1 = site.cluster.a1
    offer(a1, "web-1", a1, "127.0.0.1:22", "ssh")
    for name in ("ana", "bob"):
        a1.ok("user", "create", name)
    a1.ok("team", "create", "dev")
    a1.ok("team", "add", "dev", "ana")
    a1.ok("grant", "create", "--team", "dev", "--resource", "web-*", "--login", "deploy")
    unknown = a1.cli("grant", "create", "--user", "bob", "--resource", "web-1", "--login", "deploy,@admins")
    expect(unknown.rc == USAGE and reason_of(unknown) == "grant_login_invalid" and "@admins" in unknown.err, "no host has such a user", unknown)
    a1.ok("grant", "create", "--user", "bob", "--resource", "web-1")
    code = a1.ok("user", "create", "boss", "--role", "cluster_admin")["code"]
    seen = site.browse("teams", link=f"{site.url}/#code={code}")
    expect("ana" in seen["team"] and "bob" not in seen["team"] and "web-*" in seen["team"], "the team", seen["team"])
    expect(all(word in seen["who"] for word in ("ana", "bob", "dev", "deploy", "2 users")), "who may, and why", seen["who"])


def test_a_code_of_one_organization_opens_nothing_of_the_platform(env):
    """Who administers acme could log in by a code that they make for somebody of theirs."""
    port = free_port()
    c, echo = env.cluster(authorities=1, nodes=1), Echo(env)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    offer(c.a1, "db", c.n1, echo.target)
    offer(c.a1, "wiki", c.n1, echo.target, "tcp", "--org", "acme")
    boss = Laptop(env).log_in(c.a1, f"127.0.0.1:{port}", "boss", "--role", "organization_admin", "--organization", "acme")
    ana = Person(env, "ana", c.n1)
    c.a1.ok("user", "create", "ana", "--role", "organization_user", "--organization", "acme", "--grant", "db", "--grant", "wiki")
    by_boss = boss.ok("user", "code", "ana")["code"]
    expect(ana.rap("login", "--code", by_boss).rc == OK, "they log in")
    opens(ana, "wiki").kill()
    refused = ana.rap("connect", "db", "--stdio", stdin="hello")
    expect(refused.rc != OK and "is valid only for organization" in refused.err, "what the platform gave ana is not the boss's", refused)
    expect([r["name"] for r in ana.rap("ls", "-o", "json").json["resources"]] == ["wiki"], "and they see as much")
    ana.rap("logout")
    expect(ana.rap("login", "--code", c.a1.ok("user", "code", "ana")["code"]).rc == OK, "a code of the cluster's")
    opens(ana, "db").kill()
