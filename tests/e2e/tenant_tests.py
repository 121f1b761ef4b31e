"""Tenants see nothing of each other or of the platform's hosts.

Two organizations and the platform each own one of everything, named with a unique marker. The method list comes from
the API description, so a new method is covered automatically. One test also reads every view of the web console in Chromium."""

import json
import os
import re
import time
import uuid
from urllib.parse import unquote

from access_tests import offer
from audit_query_tests import create_failing_feed
from browser import Browser, signed_ask
from computer_tests import Computer
from console_tests import Site
from lib import OK, expect, free_port, items, wait_until
from rights_tests import MORE, NOT_THERE, OF_CLUSTER, all_methods
from services import Echo, Person, Sshd, talk
from terminal_tests import ask_for_shell, say

OWN, RIVAL, PLATFORM = "acme", "zqrival", "zqplatform"
UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
LISTS = ("organizations", "resources", "users", "devices", "grants", "leases", "sessions", "egress-pools", "route-intents", "vpn-connections")
SUBJECTS = {"user": "users", "team": "teams", "node": "nodes", "group": "groups"}
SERVERS = {"node": "nodes", "pool": "egress-pools"}
NAMED_IN_BODY = {"grant.create": SUBJECTS | {"resource": "resources"}, "resource.create": SERVERS, "resource.set": SERVERS}


class Tenant(Browser):
    """A user of OWN who remembers every answer."""

    def __init__(self, port, code):
        super().__init__(port)
        expect(self.log_in(code)[0] == 200, "the tenant logs in")
        self.connection, self.used, self.transcript = self.connect(), time.monotonic(), []

    def call(self, http, target, body=None):
        if time.monotonic() - self.used > 2:  # the server closes idle connections
            self.connection.close()
        self.used = time.monotonic()
        http, target, data, headers = self.ready(http, target, body)
        self.connection.request(http, target, data or None, headers)
        answer = self.connection.getresponse()
        text = unquote(answer.read().decode())
        self.transcript.append((f"{http} {unquote(target)} {data.decode()}", text))
        return answer.status, text

    def leaks(self, markers):
        """An answer may repeat what the request said, and nothing else that is foreign."""
        found = []
        for request, answer in self.transcript:
            for word in sorted(re.findall(r"[\w.-]+", request), key=len, reverse=True):
                answer = answer.replace(word, "") if any(m in word for m in markers) else answer
            found += [f"{request} discloses {what}: {answer[:400]}" for marker, what in markers.items() if marker in answer]
        return found


class World:
    """A cluster whose objects are in `ids` and `names`: {noun of the API path: {owner: value}}."""

    def __init__(self, env, site=None):
        self.port = site.port if site else free_port()
        self.cluster = site.cluster if site else env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{self.port}"))
        self.admin, self.echo = self.cluster.a1, Echo(env)
        self.host, self.relay = self.cluster.enroll(f"{PLATFORM}-host"), self.cluster.enroll(f"{RIVAL}-relay")
        self.ids, self.names = {}, {}
        self.admin.ok("mesh", "set", "--overlay", "on", "--yes")
        for role in ("relay-node", "entry-node"):
            self.admin.ok("node", "role", "add", self.relay.name, role, "--org", RIVAL, "--yes")
        self.remember("nodes", PLATFORM, self.host.name, self.host.id)
        self.remember("nodes", RIVAL, self.relay.name, self.relay.id)
        self.remember("organizations", OWN, OWN, OWN)
        self.remember("organizations", RIVAL, RIVAL, RIVAL)
        self.create("teams", PLATFORM, "team", f"{PLATFORM}-team")
        self.create("groups", PLATFORM, "group", f"{PLATFORM}-group")
        self.people = {owner: self.furnish(env, owner) for owner in (OWN, RIVAL, PLATFORM)}
        for noun in ("users", "devices", "grants", "leases", "sessions"):
            for owner in self.people:
                row = wait_until(lambda n=noun, o=owner: self.row_of(n, f"{o}-user"), f"{noun} of {owner}")
                name = {"users": f"{owner}-user", "devices": f"{owner}-user/{self.host.name}", "grants": f"{owner}-user/{owner}-db"}
                self.remember(noun, owner, name.get(noun), row["id"])
        self.create_subnets(env)
        self.entangle()

    def remember(self, noun, owner, name, identifier):
        self.ids.setdefault(noun, {})[owner] = identifier
        if name is not None:
            self.names.setdefault(noun, {})[owner] = name

    def create(self, noun, owner, command, name, *args):
        self.remember(noun, owner, name, self.admin.ok(command, "create", name, *args)["id"])

    def row_of(self, noun, login):
        return next((i for i in self.admin.api("GET", f"/v1/{noun}")[1]["items"] if login in (i.get("login"), i.get("subject_name"))), None)

    def furnish(self, env, owner):
        there = [] if owner == PLATFORM else ["--org", owner]
        target = ["--protocol", "tcp", "--target", self.echo.target, "--allow-local", "on", *there]
        self.create("resources", owner, "resource", f"{owner}-db", "--node", "a1", *target)
        self.admin.ok("resource", "create", "shared-name", "--node", self.host.name, "--credential", f"file:{PLATFORM}-secret",
                      "--protocol", "postgres", "--target", self.echo.target, *there)
        # Every node may use a pool of the platform, so that name is not secret on client devices.
        self.create("egress-pools", owner, "pool", f"{owner}-pool" if there else "public-pool", *there)
        if there:
            self.admin.ok("pool", "set", f"{owner}-pool", "--targets", "10.1.0.0/16", "--title", f"Office of {owner}")
        self.create("route-intents", owner, "intent", f"{owner}-intent", "--policy", "avoid", "--via", f"node:{self.host.name}",
                    *(there or ["--from", f"node:{self.host.name}"]))
        person = Person(env, f"{owner}-user", self.host).log_in(self.admin, f"{owner}-db")
        if there:
            self.admin.ok("user", "role", "add", person.name, "organization_user", "--organization", owner)
        expect(talk(person.start("connect", f"{owner}-db", "--stdio")) == b"hello\n", f"{person.name} has a session")
        return person

    def create_subnets(self, env):
        """Every client knows the nodes of the platform's pools, so the authority routes the platform's subnet."""
        if any(self.admin.cli("node", "role", "add", name, "vpn-connector", "--yes").rc != OK for name in ("a1", self.host.name)):
            env.skip_part("subnets of tenants", "a subnet router needs CAP_NET_ADMIN")
            return
        self.create("vpn-connections", PLATFORM, "subnet", "public-pool-net", "--node", "a1", "--network", "10.20.0.0/16")
        for owner, network in ((OWN, "10.21.0.0/16"), (RIVAL, "10.22.0.0/16")):
            self.create("vpn-connections", owner, "subnet", f"{owner}-net", "--node", self.host.name, "--network", network, "--org", owner)

    def entangle(self):
        """Foreign objects refer to those of OWN, and the other way round."""
        ok, team = self.admin.ok, f"{PLATFORM}-team"
        ok("pool", "add", f"{OWN}-pool", self.host.name)
        ok("intent", "create", f"{OWN}-egress", "--policy", "deny", "--from", f"node:{self.host.name}", "--to", "pool:public-pool",
           "--service", "synthetic", "--org", OWN, "--yes")
        for owner in (OWN, RIVAL):
            ok("team", "add", team, f"{owner}-user")
        ok("grant", "create", "--user", f"{OWN}-user", "--resource", f"{RIVAL}-db")
        ok("grant", "create", "--user", f"{OWN}-user", "--resource", f"{RIVAL}/*")
        ok("grant", "create", "--user", f"{OWN}-user", "--resource", f"{PLATFORM}-db")
        ok("grant", "create", "--team", team, "--resource", f"{OWN}/*")
        create_failing_feed(self.admin.env, self.admin, f"{PLATFORM}-feed")
        for kind, subject in (("user", f"{RIVAL}-user"), ("team", team), ("node", self.host.name), ("group", f"{PLATFORM}-group")):
            ok("grant", "create", f"--{kind}", subject, "--resource", f"{OWN}-db")
        expect(talk(self.people[RIVAL].start("connect", f"{OWN}-db", "--stdio")) == b"hello\n", "a foreign user has a session")
        wait_until(lambda: len(items(self.admin.cli("session", "list"))) == 4, "the foreign user's session to be reported")
        ok("user", "create", "both", "--role", "organization_user", "--organization", OWN)
        ok("user", "code", "both", "--robot")
        ok("user", "role", "add", "both", "organization_admin", "--organization", RIVAL)
        ok("node", "set", self.host.name, "--name", f"{PLATFORM}-renamed")  # devices keep the former name
        self.names["nodes"][PLATFORM] = f"{PLATFORM}-renamed"

    def markers(self):
        found = {RIVAL: "a name of the other tenant", PLATFORM: "a name of the platform", "public-pool": "the platform's pool",
                 self.admin.id: "the id of a host", self.host.address: "a host's address", self.relay.address: "a relay's address"}
        return found | {value: f"the id of {owner}'s {noun}" for noun, values in self.ids.items() for owner, value in values.items()
                        if owner != OWN and value != RIVAL}

    def tenant(self, env, role):
        return Tenant(self.port, self.admin.ok("user", "create", role.replace("_", "-"), "--role", role, "--organization", OWN)["code"])

    def foreign(self, noun):
        """Every way to refer to a foreign object: id, end of the id, name, and almost the name."""
        ids, names = ([v for owner, v in table.get(noun, {}).items() if owner != OWN] for table in (self.ids, self.names))
        return [*ids, *(i[-8:] for i in ids if UUID.fullmatch(i)), *names, *(n[:-1] for n in names)]


def request(m, subject, **more):
    """(http, target, body) of a method. A change is a dry run."""
    if m.name == "grant.create":
        body = {"resource": f"{OWN}-db"} | ({} if SUBJECTS.keys() & more.keys() else {"user": "both"})
    else:
        body = m.values(m.body) | MORE.get(m.name, {})
    if m.in_organization:
        body |= {"organization_id": OWN} | ({"role": "organization_user"} if m.noun == "users" else {})
    query = "&".join([f"{k}={v}" for k, v in m.values(m.query).items()] + ["dry_run=true"] * m.dry)
    target = re.sub(r"\{\w+\}", subject.replace("/", "%2F"), m.path)
    return m.http, target + ("?" + query if query else ""), (body | more) or None


def absent_like(reference):
    """A reference of the same form to an object that does not exist."""
    return NOT_THERE if UUID.fullmatch(reference) else "0123abcd" if re.fullmatch("[0-9a-f]{8}", reference) else re.sub("zq|public", "xw", reference)


def distinguishes(tenant, make_request, reference):
    """The two answers, if a foreign object is answered differently from one that does not exist."""
    answers = []
    for value in (reference, absent_like(reference)):
        status, text = tenant.call(*make_request(value))
        answers.append((status, UUID.sub("REF", text.replace(value, "REF"))))
    return [] if answers[0] == answers[1] else [f"{make_request(reference)} differs from a missing object: {answers}"]


def call_every_method(world, tenant):
    problems = []
    for m in all_methods():
        if m.name == "person.terminal":  # a WebSocket; see the test of host keys below
            continue
        status, _ = tenant.call(*request(m, world.ids.get(m.noun, {}).get(OWN) or OF_CLUSTER.get(m.noun, NOT_THERE)))
        # A method that the role may not call at all is refused before its arguments are read: one foreign object is enough.
        for reference in world.foreign(m.noun)[:1 if status == 403 else None] if "{" in m.path else ():
            problems += distinguishes(tenant, lambda value, m=m: request(m, value), reference)
        for key, noun in NAMED_IN_BODY.get(m.name, {}).items():
            for reference in world.foreign(noun):
                problems += distinguishes(tenant, lambda value, m=m, key=key: request(m, f"{OWN}-db", **{key: value}), reference)
    return problems


def read_every_row(tenant, noun):
    """The rows of a list, which is read one row at a time."""
    rows, cursor = [], ""
    while cursor is not None:
        page = json.loads(tenant.call("GET", f"/v1/{noun}?limit=1" + (f"&cursor={cursor}" if cursor else ""))[1])
        rows, cursor = rows + page["items"], page["next_cursor"]
    return rows


def test_no_api_answer_or_error_discloses_anything_outside_the_organization(env):
    world = World(env)
    boss, member = (world.tenant(env, role) for role in ("organization_admin", "organization_user"))
    problems = call_every_method(world, boss) + call_every_method(world, member)

    rows = {noun: read_every_row(boss, noun) for noun in LISTS if noun in world.ids}
    for noun in rows:
        expect(world.ids[noun][OWN] in [row["id"] for row in rows[noun]], f"the tenant's own {noun} are listed", rows[noun])
        for marker in (RIVAL, PLATFORM, world.host.id):
            status, text = boss.call("GET", f"/v1/{noun}?q={marker}")
            if noun in ("resources", "users", "grants", "leases", "sessions") and status == 200 and json.loads(text)["items"]:
                problems.append(f"a search of {noun} for {marker} matches a hidden value")
    expect("service-account" in [row["factor"] for row in rows["users"]], "the kind of a user's factor is listed", rows["users"])
    who = json.loads(boss.call("GET", f"/v1/resources/{OWN}-db/who")[1])["items"]
    expect({"user", "team"} <= {row["subject_kind"] for row in who if row["login"] == f"{OWN}-user"}, "own users are listed by every grant", who)
    if boss.call("POST", "/v1/grants", {"user": "both", "resource": "shared-name"})[0] != 201:
        problems.append(f"a name that another organization also uses does not resolve: {boss.transcript[-1]}")

    wanted = {"pool": f"{OWN}-pool", "protocol": "tcp", "target_ref": "10.1.4.7:22"}
    for name in (f"{RIVAL}-db", f"{PLATFORM}-db"):
        expect(boss.call("POST", "/v1/resources?dry_run=true", wanted | {"name": name})[0] < 300, "a foreign name is not taken", boss.transcript[-1])
    expect(boss.call("POST", "/v1/resources", wanted | {"name": "crm"})[0] == 201, "a self-service resource", boss.transcript[-1])
    world.admin.ok("intent", "create", f"{PLATFORM}-guard", "--policy", "deny", "--from", f"org:{OWN}", "--to", f"resource:{OWN}/crm", "--yes")
    expect(boss.call("DELETE", "/v1/resources/crm")[0] == 409, "a routing intent of the platform keeps the resource", boss.transcript[-1])

    # Real changes answer with the changed object, which a dry run does not.
    for noun, http, verb in (("sessions", "POST", "/end"), ("leases", "POST", "/revoke"), ("grants", "DELETE", ""),
                             ("devices", "POST", "/revoke")):
        for row in rows[noun]:
            if not (row.get("login") or "").startswith("organization-"):  # the callers keep their devices
                boss.call(http, f"/v1/{noun}/{row['id']}{verb}")
    status, text = boss.call("POST", f"/v1/users/{OWN}-user/disable")
    expect(status == 200 and json.loads(text)["login"] == f"{OWN}-user", "a change answers with the tenant's object", text)
    boss.call("POST", f"/v1/users/{OWN}-user/enable")
    boss.call("POST", "/v1/users/both/roles/remove", {"role": "organization_user", "organization_id": OWN})
    boss.call("POST", f"/v1/users/{OWN}-user/remove")
    member.call("GET", f"/v1/organizations/{OWN}/panel")
    events = json.loads(boss.call("GET", "/v1/audit?names=true&limit=500")[1])["items"]
    expect({"resource_created", "grant_created", "access_opened", "user_disabled"} <= {e["event_type"] for e in events},
           "the tenant's own events are listed", {e["event_type"] for e in events})
    for query in (f"q={RIVAL}", f"q={PLATFORM}", f"q={world.host.id}", "actor=uid:0", f"subject_id={world.ids['resources'][RIVAL]}",
                  f"user={RIVAL}-user", f"actor={RIVAL}-user", f"resource={RIVAL}/*"):
        if json.loads(boss.call("GET", f"/v1/audit?{query}")[1])["items"]:
            problems.append(f"the audit filter {query} matches a hidden value")

    problems = boss.leaks(world.markers()) + member.leaks(world.markers()) + problems
    expect(not problems, f"{len(problems)} answers disclose something", *problems[:40])


def test_no_console_page_discloses_anything_outside_the_organization(env):
    site = Site(env)
    world = World(env, site)
    links = [f"{site.url}/#code={world.admin.ok('user', 'create', *words)['code']}" for words in (
        ("boss", "--role", "organization_admin", "--organization", OWN, "--grant", f"{OWN}-db"), ("ops", "--role", "platform_admin"))]
    prefix = os.path.commonprefix([RIVAL, PLATFORM])  # matches every foreign name, but is no marker
    more = ["#/sessions?view=recordings", *(f"#/{page}?q={prefix}" for page in ("people", "devices", "resources", "grants", "sessions"))]
    seen = site.browse("tenant", link=links[0], platformLink=links[1], more=more, terms=[prefix, "db", "user", "host"])
    views = seen["views"]

    expect(all(marker in view for view in seen["control"].values() for marker in (RIVAL, PLATFORM)), "a platform administrator sees the markers")
    expect(not set(seen["menu"]) & set(seen["refused"]), "every page of the tenant's menu opens", seen["menu"], seen["refused"])
    own = {f"{OWN}-db": ("#/mine", "#/organization", "#/resources", "#/grants", "#/sessions", "search db"),
           f"{OWN}-user": ("#/people", f"#/people/{OWN}-user", "#/devices", f"#/resources/{OWN}%2F{OWN}-db", "search user",
                           f"dialog Disable {OWN}-user")}
    missing = [name for text, names in own.items() for name in names if text not in views.get(name, "")]
    expect(not missing, "the views show the tenant's own objects", missing, list(views))
    problems = [f"{name} discloses {what}: {view[max(0, view.index(marker) - 150):][:300]}"
                for name, view in views.items() for marker, what in world.markers().items() if marker in view]
    expect(not problems, f"{len(problems)} views disclose something", *problems[:40])


def test_a_taken_user_name_discloses_nothing_about_its_user(env):
    port = free_port()
    admin = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    boss = Tenant(port, admin.ok("user", "create", "boss", "--role", "organization_admin", "--organization", OWN)["code"])
    rival = ("--role", "organization_user", "--organization", RIVAL)
    holders = {"zq1": rival, "zq2": rival, "zq3": ("--role", "owner"), "zq4": ("--robot",),
               "zq5": ("--role", "organization_user", "--organization", OWN)}
    for name, options in holders.items():
        admin.ok("user", "create", name, *options)
    admin.ok("user", "disable", "zq2", "--yes")
    for target in ("/v1/users", "/v1/users?dry_run=true"):
        answers = set()
        for name in holders:
            status, text = boss.call("POST", target, {"name": name, "code_hash": "ab" * 32, "role": "organization_user",
                                                      "organization_id": OWN})
            expect(json.loads(text)["code"] == "name_taken" and not UUID.search(json.loads(text)["detail"]), "a taken name", text)
            answers.add((status, UUID.sub("REQUEST", text.replace(name, "NAME"))))
        expect(len(answers) == 1, "one answer, whoever has the name", answers)
        expect("rap user code" not in str(answers), "no advice to create a code for a user of another tenant", answers)


def files_below(folder):
    for parent, _, names in os.walk(folder):
        for path in (os.path.join(parent, name) for name in names):
            if os.path.isfile(path):
                with open(path, "rb") as f:
                    yield path, f.read()


def test_a_client_device_stores_and_prints_nothing_of_another_tenant(env):
    world = World(env)
    ok = world.admin.ok
    ok("user", "create", "ana", "--role", "organization_user", "--organization", OWN, "--grant", f"{OWN}-db")
    laptop = Computer(env)
    laptop.ok("login", f"https://127.0.0.1:{world.port}", "--code", ok("user", "code", "ana")["code"])
    expect(laptop.rap("connect", f"{OWN}-db", "--stdio", stdin="hello").out == "hello", "the client works")
    printed = [laptop.rap(*command) for command in (("ls",), ("names",), ("ssh-config",), ("doctor",))]
    markers = {marker.encode(): what for marker, what in world.markers().items() if marker not in (world.admin.id, "public-pool",
               world.ids["egress-pools"][PLATFORM])}  # a client needs the authorities, and may use the platform's pools
    markers |= {uuid.UUID(marker.decode()).bytes: what for marker, what in markers.items() if UUID.fullmatch(marker.decode())}
    wait_until(lambda: not laptop.nodes(), "the idle client node to exit, which completes its log")
    stored = dict(files_below(laptop.home))
    expect(any(f"{OWN}-db".encode() in data for data in stored.values()), "the search reads the client's configuration", list(stored))
    stored["the output of commands"] = "".join(r.out + r.err for r in printed).encode()
    problems = [f"{path} contains {what}" for path, data in stored.items() for marker, what in markers.items() if marker in data]

    for reference in (f"{RIVAL}/{RIVAL}-db", f"{RIVAL}-db", world.ids["resources"][RIVAL]):
        errors = [laptop.rap("connect", value, "--stdio").err.replace(value, "REF") for value in (reference, absent_like(reference))]
        if errors[0] != errors[1]:
            problems.append(f"connecting to {reference} differs from a missing resource: {errors}")
    expect(not problems, "the client discloses something", *problems)

    def relays(node):
        return [r["node_id"] for r in node.ok("config", "show")["relays"] if r["organization_id"] == RIVAL]
    expect(relays(world.host) == [] and relays(world.admin) == [world.relay.id], "only the authority knows the organization's relay")
    ok("node", "role", "add", world.host.id, "update-cache", "--org", RIVAL, "--yes")
    wait_until(lambda: relays(world.host) == [world.relay.id], "a node of the organization to learn its relay")
    ok("node", "role", "remove", world.relay.id, "relay-node", "--org", RIVAL, "--yes")
    ok("node", "role", "remove", world.relay.id, "entry-node", "--org", RIVAL, "--yes")
    wait_until(lambda: relays(world.host) == [], "the node to forget the relay")


def test_browser_terminals_pin_host_keys_under_the_resolved_resource(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    offer(a1, "web1", a1, Sshd(env, name="platform").target, "ssh")
    offer(a1, "web1", a1, Sshd(env, name=OWN).target, "ssh", "--org", OWN)
    for login, grant in (("ana", f"{OWN}/web1"), ("ops", "/web1")):
        browser = Tenant(port, a1.ok("user", "create", login, "--grant", grant)["code"])
        status, sock = ask_for_shell(browser, f"https://127.0.0.1:{port}")
        expect(status == 101, "a WebSocket opens", status)
        with sock:
            say(sock, f"signed {browser.key.public.hex()} {signed_ask(browser, a1.id, 'web1')} {signed_ask(browser, a1.id, 'web1')}")
            say(sock, "open 80 24 nobody web1")
            shown = b""
            while b"assword" not in shown and (data := sock.recv(65536)):
                shown += data
        expect(b"assword" in shown, f"{login} reaches their own web1", shown)
