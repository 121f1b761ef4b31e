"""`rap doctor` lists the nodes whose loss alone would cause an outage. authority_single_points_test has the cases of each kind."""

import os
import socket
from pathlib import Path

from computers import Computer
from doctor_checks import doctor
from lib import OK, expect, free_port, run_rap, wait_until
from pg import ADMIN, Postgres, postgres
from services import make_certificate

ROUTE = "/v1/cluster/single-points"


def listed(document):
    return {(p["kind"], p["node_name"], *p["subjects"]) for p in document["items"]}


def wait_listed(authority, *wanted):
    def matches():
        document = authority.get(ROUTE)
        expect(listed(document) == set(wanted) and document["unreported_count"] == 0, f"the list is {wanted}", document)
        return True
    wait_until(matches, "the list of single points")


def redundancy_checks(checks):
    return [(c["result"], c["code"], c["subject"]) for c in checks if c["check"] == "redundancy"]


def restart(node, *args):
    node.stop()
    node.run_args += args
    node.start()


def test_doctor_lists_single_points_until_each_is_remedied(env):
    c = env.cluster(3, 2, run_args=("--agent-heartbeat", "500ms"))
    a1, a2, a3 = c.a1, c.a2, c.a3
    wait_listed(a1)
    port, shared_url = free_port(), ("--api-url", "https://rap.test/")
    restart(a1, "--api", f"127.0.0.1:{port}", "--alert-program", "/bin/true")
    c.settle()
    target = socket.create_server(("127.0.0.1", 0))
    env.at_end.append(target.close)
    local = ("--protocol", "tcp", "--allow-local", "on", "--target", f"127.0.0.1:{target.getsockname()[1]}")
    a1.ok("node", "role", "add", "n1", "relay-node")
    a1.ok("pool", "create", "edge")
    a1.ok("pool", "add", "edge", "n1")
    a1.ok("resource", "create", "files", "--pool", "edge", *local)
    a1.ok("resource", "create", "own", "--node", "n2", *local)
    a1.ok("resource", "create", "db", "--node", "n2", "--protocol", "postgres", "--target", "192.0.2.7:5432")
    found = [("api_listener", "a1"), ("alert_delivery", "a1", "program"), ("relay", "n1"), ("pool", "n1", "files"), ("resource", "n2", "db")]
    wait_listed(a1, *found)

    follower = c.others(c.wait_leader())[0]
    failed, checks = doctor(follower)
    expect(not failed and redundancy_checks(checks) == [("warn", *f[:2]) for f in found], "a follower warns of each", checks)
    text = run_rap(a1.rap, "doctor", "--data-dir", a1.dir)
    expect(text.rc == OK and "if n1 fails, no other pool member serves these resources: files  pool\n      next: rap pool add edge NODE\n" in text.out,
           "the text has the loss and the remedy", text)
    on_node = c.n1.cli("doctor").json
    expect(redundancy_checks(on_node["items"]) == [] and "single_points" not in on_node, "a node does not judge the cluster", on_node)

    laptop = Computer(env).log_in(a1, port, "ana", "own")
    laptop.ok("ping", "own", "--count", "1")
    seen = laptop.rap("doctor", "-o", "json")
    expect(redundancy_checks(seen.json["items"]) == [] and "single_points" not in seen.json and not seen.err, "ana may not see nodes", seen)
    a1.ok("user", "role", "add", "ana", "auditor")
    seen = laptop.rap("doctor", "-o", "json")
    expect(listed(seen.json["single_points"]) == set(found) and seen.json["single_points"]["host_services_count"] == 1, "an auditor may", seen)
    laptop.end()

    a1.ok("node", "role", "add", "n2", "relay-node")
    a1.ok("pool", "add", "edge", "n2")
    a1.ok("resource", "set", "db", "--pool", "edge")
    restart(a2, "--api", f"127.0.0.1:{free_port()}", "--alert-program", "/bin/true", *shared_url)
    restart(a3, "--alert-program", "/bin/true")
    wait_listed(a1, ("api_url", "a1", f"127.0.0.1:{port}"), ("api_url", "a2", "rap.test:443"))
    restart(a1, *shared_url)
    wait_listed(a1)
    expect(redundancy_checks(doctor(a3)[1]) == [("pass", "ok", None)], "the doctor finds none")

    c.n2.kill9()
    a2.kill9()
    wait_listed(a1, ("quorum", "a1"), ("quorum", "a3"), ("api_listener", "a1"), ("relay", "n1"), ("pool", "n1", "files", "db"))
    relay, = [p for p in a3.get(ROUTE)["items"] if p["kind"] == "relay"]
    expect("n2 is offline" in relay["detail"] and "bring n2 back online" in relay["next"], "the remedy is the repair", relay)


def write_secret(path, text="0123456789abcdef0123456789abcdef"):
    os.makedirs(os.path.dirname(path), mode=0o700, exist_ok=True)
    Path(path).touch(mode=0o600)
    Path(path).write_text(text, encoding="ascii")


def test_single_points_include_the_files_that_only_one_authority_has(env):
    pg = postgres(env)
    c = env.cluster(3, 0, run_args=("--agent-heartbeat", "500ms"))
    a1, authorities = c.a1, c.authorities()
    for a in authorities:
        a.prefix = ["env", "--chdir", a.dir]  # so each has its own copy of the mirror's relative passfile
        restart(a, "--secrets-dir", os.path.join(a.dir, "secrets"))
    c.settle()
    pg.prepare(a1)
    for a in authorities:
        write_secret(os.path.join(a.dir, "pgpass"))
    nowhere = f"https://127.0.0.1:{free_port()}/"
    a1.ok("mirror", "enable", "--dsn", pg.dsn(passfile="pgpass"))
    a1.ok("feed", "create", "siem", "--url", nowhere, "--credential", "file:feed-key")
    expect(a1.api("POST", "/v1/idps", {"name": "corp", "issuer": nowhere, "client_id": "rap"})[0] == 201, "the provider is created")
    wait_listed(a1)

    write_secret(os.path.join(a1.dir, "secrets/feed-key"))
    write_secret(os.path.join(a1.dir, "secrets/idp-corp"))
    for a in c.others(a1):
        os.unlink(os.path.join(a.dir, "pgpass"))
    wait_listed(a1, ("sso", "a1", "corp"), ("audit_feed", "a1", "siem"), ("mirror", "a1"))

    for a in c.others(a1):
        write_secret(os.path.join(a.dir, "pgpass"))
        write_secret(os.path.join(a.dir, "secrets/feed-key"))
        a.ok("sso", "set", "corp", "--secret-file", os.path.join(a1.dir, "secrets/idp-corp"))
    wait_listed(a1)


def test_single_points_follow_the_ingress_the_fallback_and_health_checks(env):
    c = env.cluster(3, 3, run_args=("--agent-heartbeat", "500ms"))
    a1, port = c.a1, free_port()
    cert, key = make_certificate(env.folder, "rap.test", "-addext", "subjectAltName=DNS:rap.test")
    restart(a1, "--api", f"127.0.0.1:{port}")
    wait_listed(a1, ("api_listener", "a1"))
    restart(c.n3, "--https-fallback", f"always,https://127.0.0.1:{port}")
    wait_listed(a1, ("api_listener", "a1"), ("https_fallback", "a1", "n3"))
    for name in ("n1", "n2"):
        a1.ok("node", "role", "add", name, "web-ingress")
    restart(c.n1, "--web", f"127.0.0.1:{(web := free_port())}", "--api-cert", cert, "--api-key", key)
    restart(c.a2, "--api", f"127.0.0.1:{free_port()}")
    wait_listed(a1, ("web_ingress", "n1", f"rap.test:{web}"))
    expect("n2 cannot take over" in a1.get(ROUTE)["items"][0]["detail"], "n2 has no certificate", a1.get(ROUTE))
    restart(c.n2, "--web", f"127.0.0.2:{web}", "--api-cert", cert, "--api-key", key)
    wait_listed(a1)

    a1.ok("pool", "create", "edge")
    for node in (c.n1, c.n2):
        a1.ok("pool", "add", "edge", node.name)
        restart(node, "--secrets-dir", os.path.join(node.dir, "secrets"))
    pg = Postgres(env, tcp=True).start()
    pg.psql("CREATE DATABASE rap", db="postgres")
    write_secret(os.path.join(c.n1.dir, "secrets/db"), f"{ADMIN}:secret")
    a1.ok("resource", "create", "db", "--pool", "edge", "--protocol", "postgres", "--target", f"127.0.0.1:{pg.port}",
          "--allow-local", "on", "--credential", "file:db")
    a1.ok("resource", "set", "db", "--check", "2s")
    wait_listed(a1, ("pool", "n1", "db"))
    write_secret(os.path.join(c.n2.dir, "secrets/db"), f"{ADMIN}:secret")
    wait_listed(a1)
