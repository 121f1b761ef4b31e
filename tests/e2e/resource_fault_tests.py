"""A serving node that cannot serve a resource is reported without a health check, and the report ends with its cause."""

import contextlib
import os
import pathlib
import socket
import subprocess

from lib import OK, UnixConnection, expect, free_port, run_rap, wait_until
from pg import Postgres, binary
from services import Person, keep_secret
from web_apps import NAME, Site

SECRET = b"app:correct\n"
# Only the user on-n2 gets a wrong password.
PERSONAL_PROGRAM = b"""#!/bin/sh
if grep -q '"login":"on-n2"'; then echo '{"secret": "app:stale"}'; else echo '{"secret": "app:correct"}'; fi
"""


class FaultLab(Site):
    """The pool `edge` has n1 and n2, each with its own secrets. A user on a member reaches a resource through that member first."""

    names = f"DNS:{NAME},IP:127.0.0.1"

    def __init__(self, env, authorities=1):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://{NAME}:{self.port}"
        self.cert, self.key = self.certify()
        self.ca = pathlib.Path(env.folder, "ca/ca.crt").read_bytes()
        self.cluster = c = env.cluster(authorities, 2, run_args=("--agent-heartbeat", "1s", "--election", "2s"))
        self.admin = c.a1
        self.admin.ok("pool", "create", "edge")
        self.admin.ok("team", "create", "staff")
        self.users = {}
        for node in (c.n1, c.n2):
            self.store(node, "program", PERSONAL_PROGRAM, 0o700)
            self.restart(node, "--secrets-dir", self.secrets(node), "--secrets-program", f"{self.secrets(node)}/program")
            self.admin.ok("pool", "add", "edge", node.name)
            self.users[node] = Person(env, f"on-{node.name}", node).log_in(self.admin)
            self.admin.ok("team", "add", "staff", f"on-{node.name}")
        self.pg = Postgres(env, tcp=True)
        key = pathlib.Path(self.pg.dir, "server.key")
        keep_secret(self.pg.dir, key.name, pathlib.Path(self.key).read_bytes())
        keep_secret(self.pg.dir, "server.crt", pathlib.Path(self.cert).read_bytes(), 0o644)
        self.pg.own(str(key))
        pathlib.Path(self.pg.data, "pg_hba.conf").write_text("local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n")
        self.pg.start(fsync="off", ssl="on", ssl_key_file=str(key), ssl_cert_file=f"{self.pg.dir}/server.crt")
        self.pg.psql("CREATE ROLE app LOGIN PASSWORD 'correct'", db="postgres")

    @staticmethod
    def restart(node, *more):
        node.stop()
        node.run_args = [*node.run_args, *more]
        node.start()

    def secrets(self, node):
        return os.path.join(self.env.folder, f"secrets-{node.name}")

    def store(self, node, name, text, mode=0o600):
        keep_secret(self.secrets(node), "new", text, mode)
        os.replace(f"{self.secrets(node)}/new", f"{self.secrets(node)}/{name}")

    def publish(self, name, protocol, target, *options, grant=()):
        self.admin.ok("resource", "create", name, "--pool", "edge", "--protocol", protocol, "--target", target, "--allow-local", "on", *options)
        self.admin.ok("grant", "create", "--team", "staff", "--resource", name, *grant)

    def publish_database(self, name, on_n2=SECRET):
        """Only n2 can have a wrong secret, or none."""
        self.store(self.cluster.n1, name, SECRET)
        if on_n2:
            self.store(self.cluster.n2, name, on_n2)
        self.publish(name, "postgres", f"127.0.0.1:{self.pg.port}", "--credential", f"file:{name}", grant=("--login", "app,other"))

    def psql(self, resource, role="app", database="postgres"):
        return self.users[self.cluster.n2].rap("connect", resource, "--", binary("psql"), "-XAtw", "-U", role, "-d", database, "-c", "SELECT 1")

    def failed_logins(self):
        return pathlib.Path(self.pg.log_path).read_text(encoding="utf-8").count("password authentication failed")

    def faults(self):
        """{resource: (health, {node: reason})} of the failing resources."""
        return {r["name"]: (r["health"], {n["node_name"]: n["reason"] for n in r["failing_nodes"]})
                for r in self.admin.get("/v1/resources?status=failing")["items"]}

    def alerts(self, status="open"):
        return {a["subject_name"]: a for a in self.admin.get(f"/v1/alerts?status={status}")["items"] if a["kind"] == "resource_check"}

    def wait_faults(self, wanted):
        def arrived():
            expect(self.faults() == wanted, f"the faults are {wanted}", self.faults())
            return True
        wait_until(arrived, "the nodes' reports")

    def other_ca(self):
        return subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=other",
                               "-keyout", f"{self.env.folder}/other.key"], check=True, capture_output=True).stdout


BROKEN = {"missing": ("degraded", {"n2": "secret_missing"}),
          "pinned": ("degraded", {"n2": "secret_unreadable"}),
          "untrusted": ("degraded", {"n2": "tls_failed"}),
          "rejected": ("degraded", {"n2": "credential_rejected"}),
          "down": ("unhealthy", {"n1": "target_unreachable", "n2": "target_unreachable"})}


def break_resources(lab):
    """Returns the port of the target that is down. No user connects to `missing` and `pinned`."""
    n1, n2, port = lab.cluster.n1, lab.cluster.n2, free_port()
    lab.store(n1, "untrusted.ca", lab.ca, 0o644)
    lab.store(n2, "untrusted.ca", lab.other_ca(), 0o644)
    lab.store(n2, "pinned.for", b"elsewhere.test:5432\n")
    for name, secret in (("missing", None), ("pinned", SECRET), ("untrusted", SECRET), ("rejected", b"app:wrong"), ("fine", SECRET)):
        lab.publish_database(name, secret)
    lab.publish("down", "tcp", f"127.0.0.1:{port}")
    expect(lab.psql("fine", database="typo").rc != OK and lab.psql("fine", role="other").rc != OK, "the user's mistakes fail")
    lab.publish("personal", "postgres", f"127.0.0.1:{lab.pg.port}", "--credential", "exec:db")
    expect(lab.psql("personal").rc != OK, "the user's own password is rejected")
    lab.psql("untrusted")
    lab.psql("rejected")
    for user in lab.users.values():
        expect(user.rap("connect", "down", "--stdio", stdin="").rc != OK, "the target is down")
    lab.wait_faults(BROKEN)
    wait_until(lambda: lab.alerts().keys() == BROKEN.keys(), "an alert for each failing resource")
    expect(lab.faults() == BROKEN, "the user's mistakes have marked no resource", lab.faults())
    return port


def repair_resources(lab, port):
    n2 = lab.cluster.n2
    lab.store(n2, "missing", SECRET)
    os.remove(f"{lab.secrets(n2)}/pinned.for")
    lab.store(n2, "rejected", SECRET)
    lab.store(n2, "untrusted.ca", lab.ca, 0o644)
    with socket.create_server(("127.0.0.1", port)):
        lab.wait_faults({})
    wait_until(lambda: not lab.alerts(), "the alerts to end")


def check_what_administrators_see(lab):
    alerts = lab.alerts()
    expect((alerts["missing"]["title"], alerts["missing"]["severity"]) == ("Resource missing is failing on n2 (secret missing)", "warn") and
           f"{lab.secrets(lab.cluster.n2)}/missing" in alerts["missing"]["detail"], "the alert has the node and the cause", alerts["missing"])
    expect(alerts["down"]["severity"] == "bad" and "connection refused" in alerts["down"]["detail"], "no member works", alerts["down"])
    table = run_rap(lab.env.rap, "resource", "list", "--data-dir", lab.admin.dir, "-o", "table").out
    expect("works on 1 of 2: n2 (tls failed)" in table and "no node works: n1 (target unreachable), n2" in table, "the list has the problems", table)
    shown = lab.admin.ok("resource", "show", "rejected")
    expect("password authentication failed" in shown["health_detail"], "the target's own words", shown)
    with contextlib.closing(UnixConnection(os.path.join(lab.admin.dir, "rap.sock"), 10)) as connection:
        connection.request("GET", "/v1/metrics")
        metrics = connection.getresponse().read().decode()
    expect(all(f'rap_resource_{name}{{resource_id="{shown["id"]}"}} 1' in metrics for name in ("check_failing", "working_nodes")), "the metrics")
    answer = lab.admin.ok("access", "explain", "on-n1", "missing")
    expect(answer["connection"] == "partial" and ("secret_missing", "n2") in [(o["reason"], o["node"]) for o in answer["obstacles"]],
           "the explanation has the failing member", answer)


def check_what_users_see(lab):
    user = lab.users[lab.cluster.n1]
    listed = user.rap("ls", "-o", "json")
    health = {r["name"]: (r["status"], r.get("health")) for r in listed.json["resources"]}
    expect([health[name] for name in ("missing", "down", "fine")] == [("failing", "degraded"), ("failing", "unhealthy"), ("online", None)], "ls", health)
    texts = listed.out + user.rap("access", "explain", "missing", "-o", "json").out
    expect("secrets-n2" not in texts and "node n2" not in texts and '"n2"' not in texts, "a user sees no node and no path", texts)


def test_a_member_that_cannot_serve_is_reported_until_the_cause_is_gone(env):
    lab = FaultLab(env)
    port = break_resources(lab)
    check_what_administrators_see(lab)
    check_what_users_see(lab)
    expect(lab.failed_logins() == 2, "the node repeats neither rejected login", lab.failed_logins())
    repair_resources(lab, port)
    expect(lab.failed_logins() == 2, "nor does it later", lab.failed_logins())


def test_the_faults_of_members_survive_restarts_and_end_with_the_resource(env):
    lab = FaultLab(env, authorities=3)
    c = lab.cluster
    port = break_resources(lab)
    ids = {name: a["id"] for name, a in lab.alerts().items()}

    lab.restart(c.n2)
    leader = c.wait_leader()
    leader.kill9()
    lab.admin = c.wait_leader([a for a in (c.a1, c.a2, c.a3) if a is not leader])
    leader.start()
    lab.restart(c.a1, "--api", f"127.0.0.1:{lab.port}", "--api-cert", lab.cert, "--api-key", lab.key)
    lab.admin = c.a1
    lab.wait_faults(BROKEN)
    lab.browse("resource_faults", link=f"{lab.url}/#code={c.a1.ok('user', 'create', 'admin', '--role', 'cluster_admin')['code']}")

    # Its alert ends later than one that the restarts would have ended.
    lab.admin.ok("resource", "delete", "missing", "--yes")
    wait_until(lambda: "missing" not in lab.alerts(), "the alert of the deleted resource to end")
    del ids["missing"]
    expect({name: a["id"] for name, a in lab.alerts().items()} == ids, "the other alerts are still the same", ids, lab.alerts())
    expect(lab.failed_logins() <= 3, "a restart costs one login at most", lab.failed_logins())

    lab.admin.ok("resource", "set", "down", "--target", f"127.0.0.1:{lab.pg.port}")
    lab.admin.ok("pool", "remove", "edge", "n2", "--yes")
    lab.wait_faults({})
    # A node forgets an obsolete fault at its next heartbeat, and an alert outlasts several of them.
    wait_until(lambda: not lab.alerts(), "the alerts to end")
    lab.admin.ok("pool", "add", "edge", "n2")
    lab.admin.ok("resource", "set", "down", "--target", f"127.0.0.1:{port}")
    c.n2.kill9()
    shown = wait_until(lambda: (r := lab.admin.get("/v1/resources/down"))["offline_nodes"] and r, "n2 to be offline")
    expect((shown["status"], shown["problem"]) == ("online", "n2 (offline)"), "n1 has forgotten the former target's fault, and n2 is listed", shown)
