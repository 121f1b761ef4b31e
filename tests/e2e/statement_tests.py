"""Reading recorded statements: an auditor's two commands, the export, and following an open session."""

import collections
import concurrent.futures
import json
import os
import pathlib

from access_request_tests import create_teams, pending, read_until
from access_tests import offer
from lib import DEGRADED, DENIED, OK, expect, free_port, items, wait_until
from pg import Postgres, binary
from secret_tests import keep_secret
from services import Person


def psql(role):
    return "connect", "db1", "--", binary("psql"), "-XAtwq", "-d", "postgres", "-U", role


def publish_database(env, c, secrets):
    pg = Postgres(env, tcp=True)
    pathlib.Path(pg.data, "pg_hba.conf").write_text("local all all trust\nhost all all 127.0.0.1/32 password\n", encoding="ascii")
    pg.start(fsync="off")
    pg.psql("CREATE ROLE readonly LOGIN PASSWORD 'r'; CREATE ROLE app LOGIN PASSWORD 'a';"
            "CREATE TABLE orders AS SELECT generate_series(1, 100) AS id, NULL::date AS deleted_at;"
            "GRANT SELECT ON orders TO readonly; GRANT ALL ON orders TO app", db="postgres")
    keep_secret(secrets, "db1", b"readonly:r\napp:a\n")
    offer(c.a1, "db1", c.n1, f"127.0.0.1:{pg.port}", "postgres", "--credential", "file:db1", "--record", "must")
    c.a1.ok("grant", "create", "--team", "dev", "--resource", "db1", "--db-role", "readonly")
    c.a1.ok("grant", "create", "--team", "dev", "--resource", "db1", "--db-role", "app", "--reviewers", "dba")


def finished_sessions(admin, count):
    return wait_until(lambda: len(found := [s for s in items(admin.cli("session", "list", "--all"))
                                            if s["recording_sha256"] and s["closed_at"]]) == count and found, "the recordings")


def check_following(admin, auditor, user):
    client = user.start(*psql("readonly"), bufsize=0)
    client.stdin.write(b"SELECT 'first';\n")
    session, = wait_until(lambda: [s for s in items(admin.cli("session", "list")) if s["recording_node_id"]], "the upload")
    watch = auditor.start("session", "watch", session["id"], bufsize=0)
    read_until(watch.stdout, "SELECT 'first';")
    client.stdin.write(b"SELECT pg_sleep(600);\n")
    expect("running" in read_until(watch.stdout, "pg_sleep"), "a statement is shown while it runs")
    admin.ok("session", "end", session["id"])
    expect("unknown" in read_until(watch.stdout, "pg_sleep") and watch.wait(30) == OK, "the command ends with the session")
    client.kill()


def test_two_commands_show_who_deleted_rows_and_who_approved(env):
    secrets = os.path.join(env.folder, "secrets")
    c = env.cluster(authorities=3, nodes=1, run_args=["--secrets-dir", secrets])
    a1 = c.a1
    a1.stop()
    a1.run_args = [*a1.run_args, "--api", f"127.0.0.1:{free_port()}"]
    a1.start()
    c.wait_leader()
    ana, bob, dana = (Person(env, name, c.n1).log_in(a1) for name in ("ana", "bob", "dana"))
    create_teams(a1, dev="ana", dba="dana")
    a1.ok("team", "add", "dev", "bob")
    publish_database(env, c, secrets)
    auditor, other = (Person(env, name, c.n1) for name in ("eve", "olga"))
    for user, role in ((auditor, "recording_viewer"), (other, "auditor")):
        del user.environ["RAP_DATA_DIR"]
        user.ok(env.client, "login", a1.api_url(), "--code", a1.ok("user", "create", user.name, "--role", role)["code"])

    long_text = "SELECT /*" + "€" * 100000 + "*/ 1"
    bob.ok(env.client, *psql("readonly"),
           stdin="SELECT count(deleted_at) FROM orders;\n" * 600 + long_text)
    ana.ok(env.client, "access", "request", "db1", "--db-role", "app", "--reason", "Fix order 7", "--no-wait")
    dana.ok(env.client, "access", "approve", pending(dana)[0]["id"])
    ana.ok(env.client, *psql("app"), "-c", 'Delete\n  From public."orders" WHERE id < 4')
    sessions = finished_sessions(a1, 2)
    storing = next(n for n in (c.a1, c.a2, c.a3) if os.path.exists(f"{n.dir}/recordings/{sessions[0]['id']}.cast"))

    search = ("session", "watch", "--resource", "db1", "--since", "yesterday", "--search", "delete from orders")
    found = auditor.rap(*search)
    expect(found.rc == OK and len(found.out.splitlines()) == 2, "one statement matches", found)
    _, _, user, _, session, _, role, *rest = found.out.splitlines()[1].split()
    expect((user, role, rest[:2]) == ("ana", "app@postgres", ["DELETE", "3"]), "the line names the user and the rows", found)
    shown = auditor.ok(env.client, "session", "show", session)
    expect("approved by dana roles app databases postgres statements 1" in " ".join(shown.split()),
           "the session names the approver, and has its summary", shown)

    for leader in (storing, c.a2 if storing is c.a1 else c.a1):
        if c.wait_leader() is not leader:
            a1.ok("authority", "transfer", leader.name, "--yes")
        export = [json.loads(line) for line in auditor.ok(env.client, "session", "watch", "--user", "bob", "-o", "json").splitlines()]
        expect(collections.Counter((s["user"], s["resource"], s["text"], s["rows"]) for s in export) ==
               {("bob", "db1", "SELECT count(deleted_at) FROM orders;", 1): 600, ("bob", "db1", long_text, 1): 1},
               "the export has each statement once and in full", export[-1:])
    watched = [e["user"] for e in items(a1.cli("audit", "list", "--event-type", "recording_watched"))]
    expect(watched == ["eve", "eve"], "each recording is audited once", watched)
    expect(other.rap(*search).rc == DENIED, "the role auditor reads no statement")
    for args, rc in ((("--resource", "db2"), OK), (("--until", "yesterday"), OK), (("--search", ";"), 2)):
        r = auditor.rap("session", "watch", *args)
        expect(r.rc == rc and r.out == "", "nothing is selected", args, r)

    a1.ok("session", "watch", "--user", "ana")
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        statuses = set(pool.map(lambda _: a1.api("GET", f"/v1/sessions/{session}/statements")[0], range(48)))
    expect(200 in statuses and statuses <= {200, 503}, "parallel requests are answered or refused", statuses)

    a1.ok("session", "delete-recording", session, "--yes", "--no-wait")
    r = auditor.rap(*search)
    expect(r.rc == OK and r.out == "" and "was deleted by" in r.err and "with a deleted recording: 1" in r.err,
           "a search names a deleted recording, and does not fail", r)

    check_following(a1, auditor, bob)

    survivor = c.a2 if storing is c.a1 else c.a1
    storing.stop()
    r = survivor.cli(*search, "--timeout", "4s")
    expect(r.rc == DEGRADED and f"could not read the recording of session {sessions[0]['id']}" in r.err,
           "a search names the recordings that it cannot read", r)
