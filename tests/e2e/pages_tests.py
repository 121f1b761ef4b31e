"""Every page of the console: everybody can use it, on a desktop and a phone, light and dark."""

import os
import shlex

from access_tests import offer
from console_tests import MARKUP, Site
from idp_tests import Provider
from lib import OK, expect, free_port, items, need_root, wait_until
from services import Echo, Person, talk
from workload_tests import apply, end_all

LONG = "backup-storage-frankfurt-am-main-rack-17"  # names as companies make them
MANY = 12
QUICK = ("--agent-heartbeat", "1s")


def furnish(env, c):
    """Something of each kind, some of it with a long name, and much of what there is much of."""
    a1, n1, n2, echo = c.a1, c.n1, c.n2, Echo(env)
    env.at_end.append(lambda: end_all(env))
    a1.ok("node", "set", "n1", "--name", LONG)
    n1.name = LONG
    a1.ok("group", "create", "frankfurt-am-main")
    a1.ok("node", "set", LONG, "--group", "frankfurt-am-main")
    a1.ok("node", "role", "add", LONG, "relay-node")
    offer(a1, "notes", n1, echo.target)
    offer(a1, "web1", n1, f"127.0.0.1:{free_port()}", "ssh")
    offer(a1, "desk1", n1, f"127.0.0.1:{free_port()}", "vnc")
    offer(a1, "wiki", n1, echo.target, "tcp", "--org", "acme")
    a1.ok("organization", "set", "acme", "--name", "Acme Rechenzentrumsbetriebsgesellschaft mbH")
    for i in range(MANY):
        for path, body in (("resources", {"name": f"{LONG}-postgres-{i}", "node": n2.name, "protocol": "postgres", "target_ref": "10.20.30.40:5432"}),
                           ("users", {"name": f"annegret.muster-{i}", "code_hash": f"{i:064x}"})):
            status, answer, _ = a1.api("POST", f"/v1/{path}", body)
            expect(status < 300, path, answer)
    a1.ok("resource", "set", "notes", "--description", "the minutes of every meeting since the company began, and who was there")
    a1.ok("team", "create", "database-administrators")
    a1.ok("team", "add", "database-administrators", "annegret.muster-1")
    a1.ok("grant", "create", "--team", "database-administrators", "--resource", f"{LONG}-*", "--hours", "mon-fri 08:00-18:00 +01:00", "--reviewers", "admins")
    a1.ok("grant", "create", "--user", "annegret.muster-2", "--resource", "web1", "--for", "2d", "--record", "must", "--max-session", "1h")

    dev = Person(env, "dev", n1).log_in(a1, "notes", "wiki")
    a1.ok("user", "role", "add", "dev", "organization_user", "--organization", "acme")
    a1.ok("grant", "create", "--user", "dev", "--resource", "desk1", "--reviewers", "admins")
    dev.start("connect", "desk1", "--stdio")  # waits for somebody
    wait_until(lambda: a1.get("/v1/leases?status=pending")["items"], "somebody to wait")
    for service in ("notes", "acme/wiki"):
        expect(talk(dev.start("connect", service, "--stdio")) == b"hello\n", f"dev uses {service}")
    apply(env, a1, "name: tick\nrun: [/bin/sh, -c, 'echo once upon a time; exec sleep infinity']\nnodes: a1\n")
    c.add("web2").join_start(c.token("--uses", "1", "--role", "relay-node")[0])
    c.pending("web2")
    n2.kill9()
    wait_until(lambda: f"and {MANY - 3} more are unreachable through this node" in a1.cli("alert", "list").out, "an alert that says what n2 leads to")


def inspect_furnished_console(env, part):
    """Each part is a test of its own, because all views together exceed the time limit of one test on a busy machine."""
    site = Site(env, nodes=2, run_args=QUICK)
    a1 = site.cluster.a1
    furnish(env, site.cluster)
    boss = a1.ok("user", "create", "boss", "--role", "platform_admin", "--grant", "web1")["code"]
    guest = a1.ok("user", "create", "guest", "--grant", "web1", "--grant", "desk1")["code"]
    site.browse("every_page", link=f"{site.url}/#code={boss}", guest=f"{site.url}/#code={guest}", furnished=True, part=part,
                sample=["overview", "mine", "resources", "settings"], grant=a1.get("/v1/grants")["items"][0]["id"])


def test_everybody_can_use_every_page(env):
    inspect_furnished_console(env, "pages")


def test_everybody_can_use_every_page_of_a_single_item(env):
    inspect_furnished_console(env, "details")


def test_everybody_can_use_every_page_of_sign_in_errors_and_dialogs(env):
    inspect_furnished_console(env, "other")


def test_everybody_can_use_every_page_of_a_cluster_that_begins(env):
    site = Site(env)
    code = site.cluster.a1.ok("user", "create", "boss", "--role", "platform_admin")["code"]
    site.browse("every_page", link=f"{site.url}/#code={code}", furnished=False, part="pages")


def test_every_page_is_two_clicks_away_in_a_menu_of_eight_entries(env):
    """Without --long, the clicks are counted for five pages, which cover each kind of link that leads to a page.
    Only every fifth shortcut is then used."""
    site = Site(env)
    c, a1 = site.cluster, site.cluster.a1
    c.add("web1").join_start(c.token("--uses", "1")[0])
    c.pending("web1")
    a1.ok("organization", "set", "acme")

    def invite(name, *options):
        return f"{site.url}/#code={a1.ok('user', 'create', name, *options)['code']}"
    others = {"none": (invite("ana"), "My services"), "tenant": (invite("tom"), "Organization")}
    a1.ok("user", "role", "add", "tom", "organization_admin", "--organization", "acme")
    seen = site.browse("navigation", owner=invite("boss", "--role", "owner"), others=others, axe="desktop",
                       counted=None if env.long else ["Overview", "Join requests", "Teams", "Audit log", "My devices"])
    expect(seen["clicks"]["phone"].pop("Join requests") <= 3, "on a phone, a join request is one tap from Nodes", seen["clicks"])
    for size, clicks in seen["clicks"].items():
        expect(set(clicks.values()) == {1, 2}, f"each page takes one or two clicks on a {size}", clicks)
    expect(seen["menus"]["none"] == {"Connect": ["My services", "Install the client"], "Access": ["Access requests", "Check access"]},
           "the menu without a role", seen["menus"])
    tenant = seen["menus"]["tenant"]
    expect(tenant["Home"] == [] and not {"Nodes", "Settings"} & set(tenant), "the menu of an organization administrator", tenant)


def test_a_script_in_a_name_a_fact_or_a_reason_stays_text(env):
    need_root()  # for a host that says of itself what it likes
    site = Site(env, nodes=1, run_args=QUICK)
    c, a1, script = site.cluster, site.cluster.a1, MARKUP.replace('"', "'")
    release = os.path.join(env.folder, "os-release")
    with open(release, "w", encoding="utf-8") as f:
        f.write(f'PRETTY_NAME="{script}"\n')
    host = c.add("web1")
    host.prefix = c.n1.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/os-release && exec "$@"', release]
    c.n1.stop()
    c.n1.start()
    host.join_start(c.token("--uses", "1")[0])
    c.pending("web1")
    wait_until(lambda: script in str(a1.get("/v1/nodes/n1")["facts"]), "what n1 says of itself")
    offer(a1, "wiki", a1, f"127.0.0.1:{free_port()}", "tcp", "--org", "acme")
    a1.ok("organization", "set", "acme", "--name", script)
    a1.ok("resource", "set", "wiki", "--description", script)
    a1.ok("node", "disable", "n1", "--reason", script, "--yes")
    for noun in (("user", "create"), ("team", "create"), ("group", "create"), ("node", "set", "n1", "--name")):
        expect(a1.cli(*noun, script).rc != OK, "that is no name", noun)
    code = a1.ok("user", "create", "boss", "--role", "platform_admin", "--grant", "wiki")["code"]
    searches = [f"{page}?q={script}" for page in ("audit", "nodes", "grants")]
    times = {"nodes/n1": 3, "requests": 1, "organization": 2, "resources": 1, "mine": 1, "audit": 1, "": 1, f"nodes/{script}": 1}
    times |= dict.fromkeys(searches, 0)
    seen = site.browse("text", link=f"{site.url}/#code={code}", script=script, pages=list(times))["pages"]
    expect(all(seen[page]["times"] >= least and seen[page]["images"] == 0 for page, least in times.items()), "it is shown, as text", seen)
    expect(all(shlex.split(seen[page]["commands"][0])[-1] == script for page in searches), "and is one word in a command to copy", seen)


def test_who_administers_people_uses_every_button_once(env):
    site = Site(env)
    a1, echo = site.cluster.a1, Echo(env)
    offer(a1, "wiki", a1, echo.target, "tcp", "--org", "acme")
    a1.ok("organization", "set", "acme", "--name", "Acme")
    a1.ok("organization", "set", "rival")
    dev = Person(env, "dev", a1).log_in(a1, "acme/wiki")
    a1.ok("user", "role", "add", "dev", "organization_user", "--organization", "acme")
    client = dev.start("connect", "acme/wiki", "--stdio")
    expect(talk(client) == b"hello\n", "dev uses it")
    device, = items(a1.cli("device", "list"))
    code = a1.ok("user", "create", "boss", "--role", "platform_admin")["code"]
    a1.ok("user", "code", "dev")  # The dialog that revokes the device warns of it.
    site.browse("people", link=f"{site.url}/#code={code}", device=device["name"])
    expect(client.wait(10) is not None, "dev's session ended")
    did = {e["event_type"] for e in items(a1.cli("audit", "list", "--actor", "boss"))}
    expect({"device_revoked", "user_disabled", "user_enabled", "user_removed"} <= did, "the audit has all of it", did)


def test_console_search_finds_the_standard_terms(env):
    """Also revokes a join token and denies an access request on the pages that the search opens. Without --long, there is
    one term for each kind of result."""
    site = Site(env)
    a1 = site.cluster.a1
    offer(a1, "orders", a1, Echo(env).target)
    ana = Person(env, "ana", a1).log_in(a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "orders", "--reviewers", "admins")
    client = ana.start("connect", "orders", "--stdio")
    wait_until(lambda: a1.get("/v1/leases?status=pending")["items"], "an access request")
    a1.ok("sso", "create", "corp", "--issuer", Provider(env, f"{site.url}/").url, "--client-id", "rap", "--allow-local", "on")
    token = a1.ok("token", "create")["id"]
    terms = {  # search term: first result, heading of its page, text on that page
        "users": ("Users", "Users", "ana"),
        "rbac": ("Users", "Users", "platform_admin"),
        "service account": ("Users", "Users", "ana"),
        "token": ("Join tokens", "Join tokens", token[-8:]),
        "SSO": ("Single sign-on", "Single sign-on", "corp"),
        "oidc": ("Single sign-on", "Single sign-on", "corp"),
        "MFA": ("MFA status of users", "Users", "MFA"),
        "passkey": ("Account security", "Account security", "Add a passkey"),
        "recordings": ("Session recordings", "Sessions", "--record must"),
        "devices": ("Devices", "Devices", "chrome-linux"),
        "access request": ("Access requests", "Access requests", "ana requests access to orders"),
        "audit log": ("Audit log", "Audit log", "created the user ana"),
        "exit node": ("Subnets", "Subnets", "rap subnet create"),
        "control plane": ("Control plane (authorities)", "authority", "a1"),
        "hosts": ("Nodes", "Nodes", "healthy"),
        "ana": ("ana", "ana", "Devices"),
        "orders": ("orders", "orders", "on request"),
    }
    if not env.long:
        terms = {term: terms[term] for term in ("rbac", "MFA", "ana", "orders")}
    code = a1.ok("user", "create", "boss", "--role", "platform_admin")["code"]
    pages = site.browse("search", link=f"{site.url}/#code={code}", terms=terms, token=token[-8:])["pages"]
    for term, (_, _, text) in terms.items():
        expect(text in pages[term], f"the page for {term} shows {text}", pages[term])
    expect(a1.get(f"/v1/tokens/{token}")["revoked_at"] is not None, "a revoked token")
    expect(client.wait(20) != OK, "the denied client to exit")
