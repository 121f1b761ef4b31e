"""Deleted, reset and expired objects leave no access behind, also in the data of a release."""

from access_tests import offer
from computer_tests import Computer
from console_tests import Site
from idp_tests import Provider, Terminal, company, way_in
from lib import DENIED, NOT_FOUND, OK, USAGE, expect, free_port, items, wait_until
from services import Echo
from upgrading import old_cluster, upgrade, using_release, wait_for_the_level


def doctor_leftovers(node):
    return {c["code"]: c for c in node.cli("doctor").json["items"] if c["check"] == "leftovers"}


def add_provider(node, provider, team):
    node.ok("sso", "create", "corp", "--issuer", provider.url, "--client-id", "rap")
    wait_until(lambda: node.ok("sso", "show", "corp")["sign_in_url"], "the authority to see the provider")
    node.ok("team", "create", team, "--from", "corp", "--group", "developers")


def test_a_changed_provider_keeps_its_users_and_a_linked_account_can_be_removed(env):
    site, a1, provider = company(env)
    words = way_in(site)
    a1.ok("sso", "set", "corp", "--client-id", "unregistered", "--ca", site.cert)
    shown = a1.ok("sso", "show", "corp")
    expect(shown["client_id"] == "unregistered" and shown["own_ca"] and shown["group_names"] == ["dev"], "the provider is changed", shown)
    expect(not a1.ok("sso", "set", "corp", "--client-id", "rap", "--ca", "none")["own_ca"], "the CA is removed")
    expect(a1.cli("sso", "set", "corp").rc == USAGE, "a change is required")
    expect(a1.cli("sso", "set", "corp", "--allow-local", "off").rc == USAGE, "a loopback issuer needs local access")

    boss = Terminal(env, name="boss").log_in(a1, f"127.0.0.1:{site.port}", "boss", "--role", "cluster_admin")
    expect(boss.sign_in(provider, "eve", ["login", "--provider", "corp", "--join"])[0] == OK, "the account is linked")
    expect(a1.ok("user", "show", "boss")["linked_accounts"] == ["corp:eve"], "the link is listed")
    other = Terminal(env, name="other")
    expect(other.sign_in(provider, "eve", words)[0] == OK and other.rap("node", "list").rc == OK, "the account logs in as boss")
    a1.ok("user", "unlink", "boss", "--provider", "corp")
    expect(other.rap("node", "list").rc == DENIED and boss.rap("node", "list").rc == OK, "only the account's login ends")
    rc, said = Terminal(env, name="again").sign_in(provider, "eve", words)
    expect(rc == DENIED and "rap sso test corp" in said and "team create" not in said, "the account is refused", said)
    expect(a1.cli("user", "unlink", "boss").rc == NOT_FOUND, "no link is left")


def test_a_client_node_is_disabled_when_its_login_expires_and_works_after_the_next(env):
    port, c = free_port(), env.cluster(authorities=1, nodes=0)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    offer(c.a1, "echo", c.a1, Echo(env).target)
    ana, url = Computer(env), f"https://127.0.0.1:{port}"
    ana.ok("login", url, "--code", c.a1.ok("user", "create", "ana", "--grant", "echo")["code"], "--for", "15s")
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "the client works")
    wait_until(lambda: c.a1.ok("cluster", "show")["memberships"].get("disabled") == 1, "the client node to be disabled", 60)
    ana.ok("login", url, "--code", c.a1.ok("user", "code", "ana")["code"])
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "the client works again at once")
    expect(c.a1.ok("cluster", "show")["memberships"] == {"active": 2}, "with the same node")


def test_upgrade_removes_or_reports_the_leftovers_of_c5a8116a(env):
    with using_release(env, "c5a8116a"):
        site = Site(env, cluster=old_cluster(env, "c5a8116a", authorities=1, nodes=0))
        a1, words = site.cluster.a1, way_in(site)
        # A release that was built without the console redirects to loopback.
        provider = Provider(env, f"{site.url}/", more_redirects=["http://127.0.0.1/"])
        add_provider(a1, provider, "dev")
        for organization in ("gone", "reused"):
            a1.ok("user", "create", f"{organization}-admin", "--role", "organization_admin", "--organization", organization)
            a1.ok("grant", "create", "--user", f"{organization}-admin", "--resource", f"{organization}/*")
            a1.ok("organization", "delete", organization, "--yes")
        offer(a1, "payroll", a1, Echo(env).target, "tcp", "--org", "reused")

        provider.has(ana=["developers"], banned=["developers"], back=["developers"], thief=["staff"])
        for name in ("ana", "banned", "back"):
            expect(Terminal(env, name=name).sign_in(provider, name, words)[0] == OK, f"{name} logs in")
        a1.ok("user", "remove", "banned", "--yes")
        a1.ok("user", "disable", "back", "--yes")
        a1.ok("sso", "delete", "corp", "--yes")
        add_provider(a1, provider, "dev2")
        expect(Terminal(env, name="back2").sign_in(provider, "back", words)[0] == OK, "the release admits a disabled user again")

        boss = Terminal(env, name="boss").log_in(a1, f"127.0.0.1:{site.port}", "boss", "--role", "cluster_admin")
        expect(boss.sign_in(provider, "thief", ["login", "--provider", "corp", "--join"])[0] == OK, "an account is linked")
        a1.ok("user", "reset", "boss", "--yes")
    upgrade(a1)
    wait_for_the_level(a1)

    gone = a1.ok("user", "show", "gone-admin")
    expect(gone["roles"] == [] and gone["resources"] == [], "the role and grant of a deleted organization are removed", gone)
    ended = items(a1.cli("audit", "list", "--event-type", "grant_deleted"))
    expect([e["details"]["reason"] for e in ended] == ["orphaned"], "the audit log has the removal", ended)
    here = Terminal(env, name="here")
    expect(here.sign_in(provider, "thief", words)[0] == DENIED, "the link that survived a reset is removed")
    expect(here.sign_in(provider, "banned", words)[0] == DENIED, "the ban counts again")
    rc, said = here.sign_in(provider, "ana", words)
    expect(rc == OK and "ana-2" not in said, "an account has its user again", said)

    found = doctor_leftovers(a1)
    expect(sorted(found) == ["ban_evaded", "grant_inherited", "role_inherited"], "doctor reports the rest", found)
    expect(len(items(a1.cli("cluster", "leftovers"))) == 3 and "back-2" in found["ban_evaded"]["text"], "each of them once", found)
    for code in sorted(found):  # the grant comes first, because removing the role would delete it too
        a1.ok(*found[code]["next"].split()[1:], "--yes")
    expect(doctor_leftovers(a1) == {}, "the advised commands resolve them")
    a1.ok("audit", "verify")
