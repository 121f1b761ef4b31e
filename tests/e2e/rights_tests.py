"""Who may what, asked of a running authority: every method of the API, in the name of every role, about things of the person's own
organization, of another one, and of none."""

import json
import os
import re
import uuid

from browser import Browser
from lib import OK, expect, free_port, in_parallel, wait_until
from services import Echo, Person, talk

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
GOLDEN = "tests/golden/rights_in_organizations.txt"
HEAD = """# What a role in the organization "own" is enough for, about things of that one, of another, and of none (the platform's own).
# admin: organization_admin; both: organization_user, too; -: neither; a dot: such things belong to no organization.
"""
IN_CLUSTER = ("owner", "platform_admin", "cluster_admin", "recovery_admin", "auditor", "recording_viewer")
IN_ORGANIZATION = ("organization_admin", "organization_user")
PLACES = {"own": "acme", "other": "rival", "none": None}  # the organization there

NOBODYS = "common"  # in the names of what is of none

# Things that no organization has, by what a path begins with. What nobody has made is asked for by an id that there is not.
NOT_THERE = str(uuid.uuid4())
OF_CLUSTER = {"nodes": "a1", "authorities": "a1", "groups": "site", "channel-followers": "site",
              "teams": "crew", "qos": "bulk", "routes": "a1", "configs": "a1", "jwks": "db-common",
              "/install/{id}": "unknown"} | dict.fromkeys(
    ("requests", "backups", "faults", "partitions", "divergence", "splits", "factors", "audit", "audit-feeds", "workloads", "alerts", "vpn-connections", "idps", "peers",
     "remote-workspace", "workspace-checks", "workspace-reports", "releases", "rollouts", "access-requests",
     "person", "robot-rules"),
    NOT_THERE)
# What bodies and queries say, by name; what is an organization's is in Things.
SAID = {"read_only": False, "seq": 1, "signature": "00" * 64, "capability": "relay", "name": "new", "user": "user-common", "purpose": "to see", "fingerprint": "00" * 8,
        "reason": "to see", "test_telemetry": True, "role": "relay-node", "node": "a1", "issuer": "00", "authority_set": "00",
        "allowed": False, "kind": "delay", "cidr": "10.20.7.0/24", "nodes": ["a1"], "for": "1s", "statement": "00", "epoch": 1, "rows": 0,
        "id": NOT_THERE, "cluster_id": NOT_THERE, "root_pin": "00" * 32, "seed": "a1", "report": ["00"], "offset": 0,
        "leaf_lifetime": "30d", "record": "00", "dsn": "host=/nowhere", "policy": "deny", "to": "node:a1", "protocol": "tcp",
        "code_hash": "00" * 32, "secret_hash": "00" * 32, "code_id": "00" * 32, "public_key": "00" * 32, "public_keys": ["00" * 32] * 10,
        "names": ["new"], "manifests": ['{"run": ["/bin/true"]}'], "placements": ['["a1"]'],
        "manifest": '{"run": ["/bin/true"]}', "network": "10.20.0.0/16",
        "client_id": "rap", "idp": "corp", "code": "x", "verifier": "x", "redirect": "https://rap.example/", "login": "new",
        "sign_in_url": "https://rap.example/", "keys": ["k1 00"], "refresh": "x", "action": "close", "lease_id": NOT_THERE, "channel": "stable",
        "teams": ["crew"], "offer_key": "00" * 32, "terms": "00", "claim": "00", "request": ["AA"], "data": ["AA"],
        "gate": "probe", "release": "1.2.3", "sha256": "00" * 32, "copies": 2, "digest": "00" * 32,
        "provider": "unknown", "claims": ["repository_id=1"], "rule": NOT_THERE, "token": "a.b.c",
        "tag": "00" * 32, "root": "00" * 32, "proof": "00" * 32, "system": "Linux",
        "entry_node_id": NOT_THERE, "grants": [NOT_THERE],
        "resource": "unknown", "notify": "none", "token_hash": "00" * 32, "since": "1h",
        "requests": [{"method": "POST", "path": "/v1/users/unknown/disable"}], "url": "https://127.0.0.1:1/"}
# More than a method needs, so that it is about something.
MORE = {"cluster.update": {"region": "here"}, "group.move": {"name": "there"}, "organization.set": {"name": "New"},
        "node.mesh": {"trust": 50}, "mesh.set": {"synthetic": True}, "qos.set": {"priority": 5},
        "grant.set": {"max_session": "1h"}, "resource.label": {"labels": ["env=prod"]},
        "resource.set": {"protocol": "ssh"}, "resource.create": {"target_ref": "10.1.4.7:22"}, "pool.set": {"title": "New"},
        "release.trust": {"keys": "00"},
        "vpn.route": {"action": "refuse"}, "vpn.set": {"dns_servers": ["none"]}}
# Almost what another organization calls its own: the answer does not say what may have been meant.
MISTYPED = {"organizations": "riva", "users": "user-riva", "resources": "db-riva", "egress-pools": "pool-riva",
            "route-intents": "way-riva"}
# What these look for there is not: whoever may ask is told so.
FINDS_NOTHING = {"batch.apply", "policy.preview", "policy.apply", "install.script", "install.package",
                 "role.unassign", "role.disable", "role.enable", "user.role_remove", "authority.transfer", "partition.merge", "mirror.disable", "login.provider", "rollout.start", "rollout.back", "workspace.probe",
                 "access.confirm", "access.explain", "access.request", "resource.jwks", "login.token", "user.readmit", "user.unlink", "session.watch", "session.recording",
                 "session.statements", "session.statement_text", "session.delete_recording", "robot.create", "robot.rule_add", "login.job",
                 "device.approve", "device.unapprove", "user.renumber"}


class Method:
    """As docs/reference/openapi.yaml has it, which a test keeps as the program is."""

    def __init__(self, http, path, text):
        self.name = re.search(r"operationId: ([\w.]+)", text)[1]
        self.http, self.path = http.upper(), path
        self.dry = "parameters/dry_run" in text
        self.noun = path.split("/")[2] if path.startswith("/v1/") else path
        self.lists = "_page'}" in text
        needed = re.search(r"additionalProperties: false, required: \[([^\]]*)\]", text)
        self.body = needed[1].split(", ") if needed else []
        self.query = re.findall(r"name: (\w+), in: query, required: true", text)
        self.in_organization = "organization_id: {type: string" in text

    def values(self, names):
        for name in names:
            expect(name in SAID, f"{self.name} needs \"{name}\", which this test cannot say yet: add it to SAID in "
                                 "tests/e2e/rights_tests.py")
        return {name: SAID[name] for name in names}


def all_methods():
    with open(os.path.join(ROOT, "docs/reference/openapi.yaml"), encoding="utf-8") as f:
        paths = f.read().split("\npaths:\n")[1]
    return [Method(http, path, " ".join(text.split()))
            for path, rest in re.findall(r"^  (/\S*):\n((?:    .*\n)+)", paths, re.M)
            for http, text in re.findall(r"^    (\w+): (.*\n(?:      .*\n)*)", rest, re.M)]


class Things:
    """One of each noun in each place: {noun of the path: {place: what it is asked for by}}."""

    def __init__(self, env, admin):
        service = Echo(env)
        self.admin, self.of = admin, {"organizations": {"own": "acme", "other": "rival"}}
        admin.ok("group", "create", "site")
        admin.ok("team", "create", "crew")
        admin.ok("mesh", "set", "--overlay", "on", "--yes")
        OF_CLUSTER["tokens"] = admin.ok("token", "create")["id"]
        for place, organization in PLACES.items():
            there = [] if organization is None else ["--org", organization]
            mark = organization or NOBODYS
            self.put("egress-pools", place, admin.ok("pool", "create", f"pool-{mark}", *there))
            if there:
                admin.ok("pool", "set", f"pool-{mark}", "--targets", "10.1.0.0/16")
            self.put("route-intents", place, admin.ok("intent", "create", f"way-{mark}", "--policy", "avoid", "--via",
                                                      "region:far", *there))
            self.put("resources", place, admin.ok(
                "resource", "create", f"db-{mark}", "--node", "a1", "--protocol", "tcp", "--target", service.target,
                "--allow-local", "on", *there))
            who = Person(env, f"user-{mark}", admin).log_in(admin, f"db-{mark}")
            if organization is not None:
                admin.ok("user", "role", "add", who.name, "organization_user", "--organization", organization)
            expect(talk(who.start("connect", f"db-{mark}", "--stdio")) == b"hello\n", f"{who.name} has something open")
        wait_until(lambda: admin.cli("route", "list").rc == OK, "the overlay to be on")
        for noun in ("users", "devices", "grants", "leases", "sessions"):
            found = wait_until(lambda n=noun: self.listed(n), f"{noun} in each place")
            self.of[noun] = {place: found[f"user-{organization or NOBODYS}"] for place, organization in PLACES.items()}

        # What people of one organization have elsewhere is nobody's business there.
        admin.ok("grant", "create", "--user", "user-acme", "--resource", "db-rival")
        admin.ok("user", "create", "user-both", "--role", "organization_user", "--organization", "acme")
        admin.ok("user", "role", "add", "user-both", "organization_user", "--organization", "rival")

    def put(self, noun, place, made):
        self.of.setdefault(noun, {})[place] = made["id"]

    def listed(self, noun):
        items = self.admin.api("GET", f"/v1/{noun}")[1]["items"]
        found = {i.get("login") or i["subject_name"]: i["id"] for i in items}
        return found if len(found) >= len(PLACES) else None

    def places(self, m):
        return PLACES if m.in_organization else self.of.get(m.noun, ["none"])

    def request(self, m, place):
        """(target, body) of a method about what is there."""
        organization, target = PLACES[place], m.path
        if "{" in target:
            thing = self.of[m.noun][place] if m.noun in self.of else OF_CLUSTER.get(m.noun)
            expect(thing is not None, f"{m.name} is about one of /v1/{m.noun}, and this test has none: make one in Things of "
                                      "tests/e2e/rights_tests.py, or name one in OF_CLUSTER")
            target = re.sub(r"\{\w+\}", thing, target)
        body = m.values(m.body) | MORE.get(m.name, {}) if m.name != "grant.create" else {
            "user": self.of["users"][place], "resource": self.of["resources"][place]}
        if m.name == "resource.create":
            body["pool"] = self.of["egress-pools"][place]
        if m.in_organization and organization is not None:
            body["organization_id"] = organization
        if m.noun == "users" and ("role" in body or m.name == "user.create"):
            body["role"] = "auditor" if organization is None else "organization_user"
        query = [f"{k}={v}" for k, v in m.values(m.query).items()] + ["dry_run=true"] * m.dry
        return target + ("?" + "&".join(query) if query else ""), body or None


class Asked(Browser):
    """Somebody with one role."""

    def __init__(self, port, admin, role):
        super().__init__(port)
        there = ["--organization", PLACES["own"]] if role in IN_ORGANIZATION else []
        told = self.log_in(admin.ok("user", "create", role.replace("_", "-"), "--role", role, *there)["code"])
        expect(told[0] == 200, f"a person who is {role}", told)
        self.role, self.line, self.told = role, self.connect(), []

    def hear(self, m, target, body):
        """(status, text) of the answer."""
        http, target, data, headers = self.ready(m.http, target, body)
        self.line.request(http, target, data or None, headers)
        answer = self.line.getresponse()
        text = answer.read().decode()
        if self.role in IN_ORGANIZATION:
            for mark in (PLACES["other"], NOBODYS):
                if mark in text and mark not in target + data.decode():
                    self.told.append(f"{m.name} tells {self.role} of what is not of their organization: {target} {text}")
        return answer.status, text

    def may(self, m, place, things):
        """Whether they see what is there, or could do it."""
        target, body = things.request(m, place)
        status, text = self.hear(m, target, body)
        if status < 400:
            return not m.lists or m.noun not in things.of or m.name == "robot.rules" or things.of[m.noun][place] in text
        code = json.loads(text)["code"]
        if m.name == "user.role_remove" and json.loads(text).get("reason") == "user_not_found":
            return False
        return code != "denied" and (code != "not_found" or NOT_THERE in target or m.name in FINDS_NOTHING)

    def cannot_tell(self, m, things):
        """Whether what another organization has is answered like what there is not."""
        said = [json.loads(self.hear(m, re.sub(r"\{\w+\}", name, m.path), None)[1])
                for name in (things.of[m.noun]["other"], NOT_THERE)]
        return all(said[0].get(key) == said[1].get(key) for key in ("code", "detail", "reason"))

    def all_they_may(self, methods, things):
        for m in methods:
            if m.noun in MISTYPED and "{id}" in m.path:
                target, body = things.request(m, "own")
                self.hear(m, target.replace(things.of[m.noun]["own"], MISTYPED[m.noun]), body)
        return {(m.name, place) for m in methods for place in things.places(m) if self.may(m, place, things)}


def rights():
    """{method: roles}, as tests/golden/rights.txt has it."""
    with open(os.path.join(ROOT, "tests/golden/rights.txt"), encoding="ascii") as f:
        return {words[0]: set(words[1:]) for words in map(str.split, f)}


def row(m, places, may):
    def cell(place):
        if place not in places:
            return "."
        return {(): "-", IN_ORGANIZATION[:1]: "admin", IN_ORGANIZATION: "both"}.get(
            tuple(r for r in IN_ORGANIZATION if (m.name, place) in may[r]), "user")
    return f"{m.name:23} {cell('own'):8}{cell('other'):8}{cell('none')}"


def check_organizations(now):
    """Line by line, as the file has them."""
    path = os.path.join(ROOT, GOLDEN)
    if "RAP_GOLDEN_WRITE" in os.environ:
        with open(path, "w", encoding="ascii") as f:
            f.write(HEAD + "\n".join(now) + "\n")
    with open(path, encoding="ascii") as f:
        golden = {line.split()[0]: line.rstrip("\n") for line in f if line[0] != "#"}
    for line in now:
        name = line.split()[0]
        expect(name in golden, f"{name} has no row in {GOLDEN}: decide what people of one organization may do with it, about "
                               "things of theirs, of another and of none, and write it there", f"now it is: {line}")
        expect(golden[name] == line, f"{name} is not as {GOLDEN} has it", golden[name], line)
    gone = golden.keys() - {line.split()[0] for line in now}
    expect(not gone, f"{GOLDEN} has methods that there are not", gone)


def test_every_role_may_what_the_tables_say_in_its_organization_in_another_and_in_none(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    things, methods, table = Things(env, c.a1), all_methods(), rights()
    people = [Asked(port, c.a1, role) for role in (*IN_CLUSTER, *IN_ORGANIZATION)]
    may = dict(zip((p.role for p in people), in_parallel(3, people, lambda p: p.all_they_may(methods, things))))
    boss = people[len(IN_CLUSTER)]
    apart = [m.name for m in methods if m.name.endswith(".show") and m.noun in things.of and not boss.cannot_tell(m, things)]
    expect(not apart, "what others have is answered like what there is not", apart)
    done = boss.hear(next(m for m in methods if m.name == "user.disable"), "/v1/users/user-acme/disable", None)
    expect(done[0] == 200 and "db-acme" in done[1], "a command answers with what is theirs", done)
    wrong = [line for p in people for line in p.told]
    for m in methods:
        expect(m.name in table, f"{m.name} has no row in tests/golden/rights.txt: see tests/unit/wire_right_test.c")
        wrong += [f"{role} may {'not ' * (role in table[m.name])}do {m.name} ({place}), and tests/golden/rights.txt says otherwise"
                  for role in IN_CLUSTER for place in things.places(m)
                  if ((m.name, place) in may[role]) != (role in table[m.name])]
    expect(not wrong, f"{len(wrong)} answers are wrong", *wrong)
    check_organizations([row(m, things.places(m), may) for m in methods])
