"""People administer from a laptop that has nothing but the program and a one-time code."""

import hashlib
import http.client
import json
import os
import ssl
import subprocess
import time
import uuid

from lib import DENIED, NOT_FOUND, OK, clean_env, expect, free_port, items, parse_json, wait_until, Result
from netns import NetCluster
from old_commands import words_for

PORT = 7443


class Laptop:
    """A host of its own, or this one; a home, and no node."""

    def __init__(self, env, prefix=(), name="laptop"):
        self.env, self.prefix, self.home = env, list(prefix), os.path.join(env.folder, name)
        os.makedirs(self.home)

    def rap(self, *args):
        done = subprocess.run([*self.prefix, self.env.client, *words_for(self.env.client, args)], capture_output=True, text=True,
                              check=False, timeout=90, stdin=subprocess.DEVNULL, cwd=self.home,
                              env=clean_env() | {"HOME": self.home})
        return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)

    def ok(self, *args):
        r = self.rap(*args, "-o", "json")
        expect(r.rc == OK, f"laptop: rap {' '.join(map(str, args))}: exit {r.rc}", r.out, r.err)
        return r.json

    def log_in(self, admin, address, name, *args):
        code = admin.ok("user", "create", name, *args)["code"]
        self.ok("login", f"https://{address}", "--code", code)
        return self


def test_a_team_administers_from_a_laptop(env):
    """By way of an authority that does not lead: what is done is what the person signed, and the audit names person,
    device and address on every authority."""
    c = NetCluster(env, "--api", f"0.0.0.0:{PORT}")
    c.bootstrap(authorities=3, nodes=0)
    leader = c.wait_leader()
    at = next(a for a in c.authorities() if a is not leader)
    laptop = Laptop(env, ["ip", "netns", "exec", c.net.host("laptop")])
    ways = [f"{c.net.addresses[a.name]}:{PORT}" for a in (at, leader)]
    laptop.log_in(c.a1, ",".join(ways), "ops", "--role", "cluster_admin")
    expect({n["name"] for n in laptop.ok("node", "list")["items"]} == {"a1", "a2", "a3"}, "a read from afar")
    n1 = c.add("n1")
    token_file, _ = c.token("--uses", "1")
    joining = n1.join_start(token_file)
    request = c.pending("n1")
    tried = laptop.ok("node", "approve", request["id"], "--fingerprint", request["node_fingerprint"], "--dry-run")
    expect(tried["dry_run"] and c.request("n1") is not None, "a dry run decides nothing", tried)
    laptop.ok("node", "approve", request["id"], "--fingerprint", request["node_fingerprint"])
    expect(joining.wait(60) == OK, "the host is in")
    laptop.ok("node", "revoke", "n1", "--reason", "disk \"stolen\"", "--yes")
    c.settle()
    for a in c.authorities():
        for event in ("join_approved", "node_revoked"):
            e, = [e for e in items(a.cli("audit", "list", "--event-type", event))
                  if e["actor_id"] == "user:ops"]
            expect(e["details"]["by"] == {"login": "ops", "device": e["details"]["by"]["device"],
                                          "address": c.net.addresses["laptop"]}, f"who it was, at {a.name}", e)
    refused = laptop.rap("user", "create", "eve", "--role", "owner")
    expect(refused.rc == DENIED and "owner" in refused.err, "nobody gives what they have not", refused)
    at.kill9()
    expect(len(laptop.ok("node", "list")["items"]) == 4, "another authority answers in its place")
    leader.ok("user", "disable", "ops")
    wait_until(lambda: laptop.rap("node", "list").rc == DENIED, "somebody who is disabled to be turned away", 5)


class Signer:
    """A program of one's own, with OpenSSL: what is signed, by the words of docs/reference/api.md."""

    def __init__(self, env, laptop, port, cluster_id):
        self.key = os.path.join(laptop.home, ".config/rap/demo.context.key")
        self.folder, self.port, self.cluster_id = env.folder, port, cluster_id
        der = subprocess.run(["openssl", "pkey", "-in", self.key, "-pubout", "-outform", "DER"],
                             capture_output=True, check=True).stdout
        self.device = der[-32:].hex()

    def sign(self, method, target, body=b"", at=None):
        request, ms = str(uuid.uuid4()), int((at or time.time()) * 1000)
        said = (f"{self.cluster_id}\n{request}\n{ms}\n{method}\n{target}\n"
                f"{hashlib.sha256(body).hexdigest()}\n").encode()
        path = os.path.join(self.folder, "said")
        with open(path, "wb") as f:
            f.write(b"rap-sig-v1\0rap-api-call\0" + said)
        signature = subprocess.run(["openssl", "pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", path],
                                   capture_output=True, check=True).stdout
        return {"Rap-Device": self.device, "Rap-Time": str(ms), "Rap-Signature": signature.hex(),
                "Idempotency-Key": request, "Content-Type": "application/json"}

    def ask(self, method, target, body=b"", headers=None):
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        c = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=20)
        c.request(method, target, body or None, headers or {})
        answer = c.getresponse()
        said = json.loads(answer.read())
        c.close()
        return answer.status, said.get("code", "")


def test_a_request_counts_once_as_it_was_signed(env):
    """Whoever has a recording of it, and not the key, has nothing."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    laptop = Laptop(env).log_in(c.a1, f"127.0.0.1:{port}", "ops", "--role", "cluster_admin")
    s = Signer(env, laptop, port, c.a1.status()["cluster_id"])
    expect(s.ask("GET", "/livez") == (200, ""), "the process lives, for anybody")
    for target in ("/v1/status", "/readyz?stale=true", "/v1/nodes", "/metrics", "/nothing"):
        expect(s.ask("GET", target) == (403, "denied"), f"{target} is for who signs")
    headers = s.sign("GET", "/v1/nodes")
    expect(s.ask("GET", "/v1/nodes", headers=headers) == (200, ""), "a signed one is answered")
    expect(s.ask("GET", "/v1/nodes", headers=headers) == (403, "denied"), "once")
    expect(s.ask("GET", "/v1/users", headers=s.sign("GET", "/v1/nodes"))[1] == "bad_signature", "another path")
    body = b'{"name": "east"}'
    edited = s.ask("POST", "/v1/groups", b'{"name": "west"}', s.sign("POST", "/v1/groups", body))
    expect(edited[1] == "bad_signature", "another body", edited)
    expect(s.ask("POST", "/v1/groups", body, s.sign("POST", "/v1/groups", body)) == (201, ""), "as it was signed")
    old = s.sign("GET", "/v1/nodes", at=time.time() - 3600)
    expect(s.ask("GET", "/v1/nodes", headers=old)[1] == "expired", "an hour old")
    device, = items(c.a1.cli("device", "list"))
    c.a1.ok("device", "revoke", device["id"])
    expect(s.ask("GET", "/v1/nodes", headers=s.sign("GET", "/v1/nodes"))[1] == "revoked", "a stolen laptop")


def test_a_body_is_parsed_only_after_its_signature_and_device_are_verified(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    laptop = Laptop(env).log_in(c.a1, f"127.0.0.1:{port}", "ops", "--role", "cluster_admin")
    s = Signer(env, laptop, port, c.a1.status()["cluster_id"])
    request = ("POST", "/v1/users", b'{"name": ')

    def check(headers, code):
        answer = s.ask(*request, headers)
        expect(answer[1] == code, f"malformed JSON is answered with {code}", answer)
    check(s.sign(*request), "malformed")
    check({"Content-Type": "application/json"}, "denied")
    check(s.sign(*request) | {"Rap-Signature": "00" * 64}, "bad_signature")
    check(s.sign(*request, at=time.time() - 3600), "expired")
    c.a1.ok("device", "revoke", items(c.a1.cli("device", "list"))[0]["id"])
    check(s.sign(*request), "revoked")
    subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", s.key], check=True)
    check(Signer(env, laptop, port, s.cluster_id).sign(*request), "not_logged_in")


def test_who_administers_an_organization_sees_and_changes_what_is_its_own(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    for org in ("north", "south"):
        c.a1.ok("resource", "create", f"db-{org}", "--node", "a1", "--protocol", "postgres", "--org", org)
        c.a1.ok("user", "create", f"clerk-{org}", "--role", "organization_user", "--organization", org)
    boss = Laptop(env).log_in(c.a1, f"127.0.0.1:{port}", "boss", "--role", "organization_admin",
                              "--organization", "north")

    def named(noun, key):
        return {i[key] for i in boss.ok(noun, "list")["items"]}
    expect(named("resource", "name") == {"db-north"}, "its resources")
    expect(named("user", "login") == {"clerk-north", "boss"}, "its people")
    boss.ok("grant", "create", "--user", "clerk-north", "--resource", "db-north")
    boss.ok("user", "disable", "clerk-north")
    resource, = [r["id"] for r in items(c.a1.cli("resource", "list")) if r["name"] == "db-south"]
    for what in (("grant", "create", "--user", "clerk-north", "--resource", resource), ("user", "disable", "clerk-south")):
        refused = boss.rap(*what)
        expect(refused.rc == NOT_FOUND, f"{what} refers to an object outside the organization", refused)
    for what in (("node", "list"), ("token", "create"), ("audit", "verify"), ("user", "role", "add", "clerk-north", "auditor")):
        refused = boss.rap(*what)
        expect(refused.rc == DENIED, f"{what} is not theirs", refused)


def test_a_code_is_worth_nothing_to_another_cluster(env):
    """Somebody answers in the place of the cluster: the person is told, and the code is good still."""
    ports = [free_port(), free_port()]
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{ports[0]}"))
    other = env.new_cluster("other")
    seed = other.add("a1")
    seed.ok("init", "--cluster", "other", "--listen", seed.address, "--name", "a1")
    seed.start(args=("--api", f"127.0.0.1:{ports[1]}"))
    code = c.a1.ok("user", "create", "ops", "--role", "auditor")["code"]
    laptop = Laptop(env)
    refused = laptop.rap("login", f"https://127.0.0.1:{ports[1]}", "--code", code)
    expect(refused.rc != OK and not os.path.exists(f"{laptop.home}/.config/rap/contexts.json"), "not there", refused)
    laptop.ok("login", f"https://127.0.0.1:{ports[0]}", "--code", code)
    told = laptop.ok("ls", "--can")
    expect(told["login"] == "ops" and told["roles"] == ["auditor"], "who they are", told)
    # From now on that address is another cluster's: its key is not the one that was believed.
    path = f"{laptop.home}/.config/rap/contexts.json"
    with open(path, encoding="utf-8") as f:
        text = f.read()
    expect(os.stat(path).st_mode & 0o777 == 0o600, "the person's alone")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text.replace(str(ports[0]), str(ports[1])))
    warned = laptop.rap("node", "list")
    expect(warned.rc == OK and "did not prove that it is an authority" in warned.err, "the learned address answers", warned)
    os.remove(f"{laptop.home}/.config/rap/demo.addresses")
    refused = laptop.rap("node", "list")
    expect(refused.rc != OK and "cannot verify https://" in refused.err, "another server is not believed", refused)
    laptop.ok("logout", "--context", "demo")
    expect(laptop.ok("context", "list").get("contexts") == [], "it is forgotten")


def test_a_cluster_called_local_is_administered_under_another_name(env):
    """local is the node of this host. Whoever has to choose a name has not used up the code."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    c.a1.ok("cluster", "update", "--name", "local")
    login = ("login", f"https://127.0.0.1:{port}", "--code", c.a1.ok("user", "create", "ops", "--role", "auditor")["code"])
    laptop = Laptop(env)
    refused = laptop.rap(*login)
    expect(refused.rc != OK and "--context" in refused.err, "another name is asked for", refused)
    laptop.ok(*login, "--context", "home")
    expect(laptop.ok("context", "list")["current"] == "home", "it has one")


def test_two_clusters_of_one_name_are_both_kept(env):
    """The second gets a name of its own; whoever names it themself is told when that is taken, and has not used up the code."""
    laptop, ports = Laptop(env), [free_port(), free_port()]
    for port in ports:
        c = env.new_cluster(f"c{port}")
        seed = c.add("a1")
        seed.ok("init", "--cluster", "demo", "--listen", seed.address, "--name", "a1")
        seed.start(args=("--api", f"127.0.0.1:{port}"))
        login = ("login", f"https://127.0.0.1:{port}", "--code", seed.ok("user", "create", "ops", "--role", "auditor")["code"])
        if port == ports[1]:
            refused = laptop.rap(*login, "--context", "demo")
            expect(refused.rc != OK and "another cluster" in refused.err, "that name is taken", refused)
        laptop.ok(*login)
    told = laptop.ok("context", "list")
    expect([x["name"] for x in told["contexts"]] == ["demo", "demo-2"] and told["current"] == "demo-2", "both", told)
    ids = {laptop.ok("status", "--context", name)["cluster_id"] for name in ("demo", "demo-2")}
    expect(len(ids) == 2, "each is another cluster", ids)
