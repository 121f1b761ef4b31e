"""Each link of SSH, database and web access is broken in turn. The user's message, `rap access explain` and the console's Check
access name that link, and none of them reports success."""

import os
import re
from collections import namedtuple

from database_lab import PASSWORD
from lib import OK, expect, free_port, run_rap, wait_until
from link_lab import LinkLab

# `target` is [ACCOUNT@]RESOURCE. `said` and `explained` are regular expressions, and `step` is the step of Check access that fails.
Case = namedtuple("Case", "name client target said explained step user", defaults=("ana",))
CASES = [
    Case("no grant", "ssh", "dev@ungranted", "no grant", "No grant covers", "Grant"),
    Case("account not granted", "ssh", "ops@web1", r"(no grant|not) .*ops|ops.* not ", "No grant lists this account", "Grant"),
    Case("needs approval", "ssh", "dev@guarded", "approv|access request", "requires an approved access request", "Approval"),
    Case("user disabled", "ssh", "dev@web1", "disabled", "The user is disabled", "User", "bob"),
    Case("serving node offline", "ssh", "dev@away", "offline|unreachable|cannot reach", "The serving node n2 is offline", "Serving node"),
    Case("sshd down", "ssh", "dev@nosshd", "connection refused", "cannot connect to port", "Target"),
    Case("keyless SSH off", "ssh", "dev@keyed", "keyless SSH is off", "Keyless SSH is off", "Keyless SSH"),
    Case("account missing", "ssh", "absent@web1", "account absent does not exist", "account absent does not exist", "Account"),
    Case("shell missing", "ssh", "noshell@web1", "no usable shell", "shell of the Unix account noshell does not exist", "Account"),
    Case("database down", "psql", "app@nodb", "connection refused", "cannot connect to port", "Target"),
    Case("not a database", "psql", "app@notdb", "does not respond as its protocol", "does not answer in the resource's protocol", "Target"),
    Case("secret missing", "psql", "app@nosecret", "secret is missing on the serving node", "(?s)secret is missing.*secrets/absent", "Secret"),
    Case("secret unreadable", "psql", "app@exposed", "cannot read or use the resource's secret", "accessible to other users", "Secret"),
    Case("role not granted", "psql", "reader@roles", "do not allow this database user", "No grant lists this database role", "Grant"),
    Case("role not in the secret", "psql", "audit@roles", "secret", "no password for the database role audit", "Secret"),
    Case("wrong password", "psql", "app@mistyped", "rejected the credential", "rejects the login.*password authentication failed", "Login"),
    Case("role missing", "psql", "dropped@roles", "rejected the credential", "rejects the login with the credential for dropped", "Login"),
    Case("role cannot log in", "psql", "locked@roles", "not permitted to log in", "not permitted to log in", "Login"),
    Case("database without TLS", "psql", "app@untrusted", "TLS", "does not offer TLS", "Target"),
    Case("web server down", "browser", "noweb", "connection refused", "cannot connect to port", "Target"),
    Case("wrong web password", "browser", "wrongwiki", "rejected the credential", "rejects the login.*status 401", "Login"),
    Case("bad TLS certificate", "browser", "forged", "TLS.*fingerprint", "TLS connection to the target fails.*fingerprint", "Target"),
]
# The only link that all web applications share is broken last. A user learns of it from their own explanation.
NO_INGRESS = Case("no ingress node", "explain", "wiki", "No ingress node is open", "No ingress node is open", "Ingress")
CONTROLS = [Case("control", client, target, "", "", "") for client, target in (("ssh", "dev@web1"), ("psql", "app@shop"), ("browser", "wiki"))]


def publish_cases(lab):
    c, closed = lab.cluster, f"127.0.0.1:{free_port()}"
    lab.publish("web1", "ssh", lab.sshd, login="dev,absent,noshell")
    lab.publish("ungranted", "ssh", lab.sshd, granted=False)
    lab.publish("guarded", "ssh", lab.sshd, login="dev", grant=["--reviewers", "admins"])
    lab.publish("away", "ssh", lab.sshd, login="dev", node=c.n2)
    lab.publish("nosshd", "ssh", closed, login="dev")
    lab.publish("keyed", "ssh", lab.sshd, login="dev", node=c.a1)

    lab.pg.psql("CREATE ROLE locked NOLOGIN PASSWORD 'x'", db="postgres")
    for name, text, mode in (("shop", f"app:{PASSWORD}\ndropped:x\nlocked:x\n", 0o600), ("exposed", f"app:{PASSWORD}", 0o644),
                             ("mistyped", "app:wrong", 0o600), ("untrusted", f"app:{PASSWORD}", 0o600), ("nodb", "app:x", 0o600),
                             ("notdb", "app:x", 0o600), ("wiki", lab.WEB_SECRET, 0o600), ("wrongwiki", "ana:wrong", 0o600)):
        lab.store_secret(name, text, mode)
    with open(lab.cert, encoding="ascii") as f:
        lab.store_secret("untrusted.ca", f.read())
    lab.publish("shop", "postgres", lab.postgres, "shop", login="app")
    lab.publish("roles", "postgres", lab.postgres, "shop", login="audit,dropped,locked")
    for name, target, secret in (("nodb", closed, "nodb"), ("notdb", lab.sshd, "notdb"), ("nosecret", lab.postgres, "absent"),
                                 ("exposed", lab.postgres, "exposed"), ("mistyped", lab.postgres, "mistyped"),
                                 ("untrusted", lab.postgres, "untrusted")):
        lab.publish(name, "postgres", target, secret, login="app")

    lab.publish("wiki", "http", lab.web, "wiki")
    lab.publish("wrongwiki", "http", lab.web, "wrongwiki")
    lab.publish("noweb", "http", closed)
    lab.publish("forged", "https", lab.tls_web(), options=["--tls-verify", "ab" * 32])


def check_ssh_health(lab):
    """One usable account keeps a host healthy."""
    lab.publish("deserted", "ssh", lab.sshd, login="absent")
    wanted = {"web1": ("healthy", "account absent does not exist"), "deserted": ("unhealthy", "account absent does not exist"),
              "keyed": ("unhealthy", "keyless SSH is off")}
    for resource in wanted:
        lab.a1.ok("resource", "set", resource, "--check", "1h")
    for resource, (health, words) in wanted.items():
        lab.expect_health(resource, health, words)


def explain(lab, case):
    r = run_rap(lab.a1.rap, "access", "explain", case.user, case.target, "--data-dir", lab.a1.dir)
    expect(r.rc == OK, "the exit code is 0 for every verdict", r)
    return r.out


def faults_of(lab, case):
    worked, said = lab.use(case.client, case.user, case.target)
    explained = explain(lab, case)
    if worked or not re.search(case.said, said, re.I | re.S):
        yield f"{case.name}: the user sees: {said}"
    if explained.startswith("allow") or not re.search(case.explained, explained):
        yield f"{case.name}: explain prints: {explained}"


def test_each_broken_link_is_named_to_the_user_by_explain_and_in_the_console(env):
    lab = LinkLab(env, nodes=2)
    lab.start_ingress_and_sshd()
    lab.add_user("bob")
    publish_cases(lab)
    lab.a1.ok("user", "disable", "bob")
    lab.cluster.n2.stop()
    for control in CONTROLS:
        wait_until(lambda c=control: lab.use(c.client, c.user, c.target)[0], f"{control.target} to work")
        shown = explain(lab, control)
        expect(shown.startswith("allow") and not re.search("FAILED|not checked", shown), f"every step of {control.target} passes", shown)
    wait_until(lambda: lab.a1.get("/v1/resources/away")["status"] == "offline", "n2 to be offline")

    faults = [fault for case in CASES for fault in faults_of(lab, case)]
    link = f"{lab.url}/#code={lab.a1.ok('user', 'create', 'admin', '--role', 'cluster_admin')['code']}"
    remove_ingress = [env.rap, "node", "role", "remove", "n1", "web-ingress", "--yes", "--data-dir", lab.a1.dir]
    in_console = CONTROLS + [c for c in CASES if env.long or c.step in ("Grant", "User") or c.name in ("account missing", "wrong password")]
    cases = [c._asdict() for c in in_console] + [NO_INGRESS._asdict() | {"before": remove_ingress}]
    seen = lab.browse("broken_links", link=link, cases=cases, postgres=lab.postgres, secrets=str(lab.secrets), secret=f"app:{PASSWORD}")
    faults += faults_of(lab, NO_INGRESS)
    for case, page in zip(in_console + [NO_INGRESS], seen["pages"], strict=True):
        if case in CONTROLS:
            is_right = " can reach " in page["verdict"] and not page["problems"]
        else:
            is_right = " can reach " not in page["verdict"] and re.search(case.explained, page["problems"].get(case.step, ""), re.S)
        if not is_right:
            faults.append(f"{case.name}: Check access shows: {page}")
    expect(not faults, "each broken link is named", os.linesep.join(faults))
    check_ssh_health(lab)
