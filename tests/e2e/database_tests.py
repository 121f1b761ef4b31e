"""Roles, TLS and statement recording for PostgreSQL, with a real server and its own clients."""

import collections
import hashlib
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import time

from access_request_tests import create_teams, pending, read_until
from database_batches import check_postgres_batches
from database_cancellation import QUICK, PoolerEngine, PostgresEngine, Scene, check_every_ending, check_restart, check_revocation
from database_lab import SECRET, DatabaseLab, recorded_events, start_pgbouncer, stored_recording
from door_tests import make_certificate
from lib import LIMIT, OK, expect, items, wait_until
from postgres_values import server_values
from secret_tests import keep_secret
from services import Person, spawn

DRIVERS = pathlib.Path(__file__).resolve().parent / "drivers"


def message(kind, body=b""):
    return kind + struct.pack("!I", len(body) + 4) + body


def extended(sql):
    return message(b"P", b"\0" + sql + b"\0\0\0") + message(b"B", bytes(8)) + message(b"E", bytes(5))


def converse(port, requests):
    """Sends the requests without waiting for the login, and returns the types of the answers that follow it."""
    types = b""
    with socket.create_connection(("127.0.0.1", port), timeout=LIMIT) as s, s.makefile("rb") as answers:
        s.sendall(message(b"", b"\0\3\0\2user\0app\0database\0shop\0\0") + requests + message(b"X"))
        while head := answers.read(5):
            answers.read(struct.unpack("!I", head[1:])[0] - 4)
            types += head[:1]
    return types.partition(b"Z")[2].decode()


def start_psql(session, role):
    """An open connection, which reads statements from its standard input."""
    user = session.lab.user
    psql = spawn(user.env, session.command("psql", "-XAtwq", role=role), env=user.environ, bufsize=0,
                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    psql.stdin.write(b"SELECT current_user;\n")
    read_until(psql.stdout, role)
    return psql


def record_psql(lab):
    s = lab.open("db1")
    s.value("CREATE ROLE a PASSWORD 'hunter2'; GRANT SELECT ON orders TO a",
            "DO $$BEGIN CREATE ROLE b PASSWORD 'hunter2'; GRANT SELECT ON orders TO b; END$$",
            "DELETE FROM orders WHERE id > 95; SELECT * FROM orders", "CREATE TABLE lines (line text)")
    s.value("COPY lines FROM STDIN", stdin="private row\n" * 7)
    expect(s.psql("DELETE FROM orders", role="reader").rc != OK, "the server enforces the role")
    dump = lab.user.ok(*s.command("pg_dump", "--table=lines"))
    expect(dump.count("private row") == 7, "pg_dump has the rows", dump)
    pathlib.Path(lab.user.home, "object").write_text("large object")
    s.value("\\lo_import object")
    expect(s.value("SELECT current_user", PGOPTIONS="-c search_path=other") == "app", "a connection with options")
    refused = lab.user.run(*s.command("psql", "-XAtw", "dbname=shop replication=database", "-c", "IDENTIFY_SYSTEM"))
    expect("a replication connection cannot be recorded" in refused.err, "replication is refused", refused)
    data, comment = "é" * 10_000_000, "é" * 100_000
    long = f"SELECT /*{comment}*/ length('{data}');"
    expect(s.value(stdin=long) == "10000000", "a statement of 20 MB runs")

    session = s.finish()
    events = list(recorded_events(lab.admin, session))
    for event in ("open app shop", "open reader shop", "query  CREATE ROLE a PASSWORD '***'; GRANT SELECT ON orders TO a",
                  "query  DO $$BEGIN CREATE ROLE b PASSWORD '***'; GRANT SELECT ON orders TO b; END$$", "result 5 DELETE 5",
                  "result 95 SELECT 95", "error 42501", "query  fastpath function call 955",
                  "query  startup parameters: options=-c search_path=other"):
        expect(event in events, f"the recording has {event}", events[:40])
    expect(events.count("result 7 COPY 7") == 2, "COPY has its row count in both directions")
    first = next(i for i, e in enumerate(events) if e.startswith("part "))
    parts = events[first:events.index("result 1 SELECT 1", first)]
    joined = b"".join(p.partition("  ")[2].encode() for p in parts).replace(b"\\xc3", b"\xc3").replace(b"\\xa9", b"\xa9")
    marker = f"…[omitted: 20000000 bytes in all, SHA-256 {hashlib.sha256(data.encode()).hexdigest()}]"
    expect(joined == long.replace(data, data[:128] + marker).encode(), "only the long literal is shortened", joined[-400:])
    stored = stored_recording(lab.admin, session)
    expect(not any(word in stored for word in (b"hunter2", b"private row", b"Pa55")), "no password and no row is stored")

    statements = sum(e.split()[0] in ("query", "execute") for e in events)
    summary = {"database_roles": "app,reader", "database_names": "shop", "statement_count": statements, "error_count": 1}
    audited = lab.audited(session["id"])
    closed, = (e["details"] for e in audited if e["event_type"] == "access_closed")
    expect(summary.items() <= session.items() and summary.items() <= closed.items(), "the summary", summary, session, closed)
    expect(len(audited) == 4 and "orders" not in str(audited), "the audit log has few events, and no text", audited)
    table = subprocess.check_output([lab.env.rap, "audit", "list", "--data-dir", lab.admin.dir], text=True)
    expect(f"{statements} statements, 1 error in shop" in table, "rap audit list shows the summary", table)


def record_extended_protocol(lab):
    s = lab.open("db1")
    sync, flush, done = message(b"S"), message(b"H"), message(b"c")
    rows = message(b"d", b"a\n") + sync + flush + message(b"d", b"b\n")
    answers = converse(s.port, extended(b"COPY lines FROM STDIN") + sync + rows + done + sync +
                       message(b"Q", b"COPY lines FROM STDIN\0") + rows + done +
                       extended(b"COPY orders FROM STDIN") + sync + rows + done + sync +
                       message(b"Q", b"SELECT 1\0; DROP TABLE lines\0") + extended(b"") + sync)
    expect(answers == "12GCZ" "GCZ" "12GEZZ" "EZ" "12IZ", "the server ignores a Sync only while COPY runs", answers)
    scripts = {"extended": "SELECT {};", "prepared": "SELECT {};",
               "pipeline": "\\startpipeline\nSELECT {0};\nSELECT {0};\n\\endpipeline"}
    for name, script in scripts.items():
        pathlib.Path(lab.user.home, name).write_text(script.format(f":client_id::int AS {name}") + "\n")
        lab.user.ok(*s.command("pgbench", "-n", "-c2", "-t25", "-M", name.replace("pipeline", "prepared"), "-f", name))
    session = s.finish()
    listed = [s for s in lab.statements(session) if s["type"] != "prepare"]
    expect([(s["text"], s["result"], s["rows"] or 0) for s in listed[:5]] ==
           [*[("COPY lines FROM STDIN", "ok", 2)] * 2, ("COPY orders FROM STDIN", "error", 0),
            ("SELECT 1\\x00; DROP TABLE lines", "error", 0), ("", "ok", 0)], "each answer belongs to its statement", listed[:5])
    counts = collections.Counter((s["text"].split()[-1].rstrip(";"), s["rows"], len(s["parameters"])) for s in listed[5:])
    expect(counts == {("extended", 1, 1): 50, ("prepared", 1, 1): 50, ("pipeline", 1, 1): 100}, "every execution is listed", counts)


def parse(name, sql, *types):
    return message(b"P", name + b"\0" + sql + b"\0" + struct.pack(f"!H{len(types)}I", len(types), *types))


def run_binary(name, value):
    return (message(b"B", b"\0" + name + b"\0" + struct.pack("!HHHI", 1, 1, 1, len(value)) + value + bytes(2)) +
            message(b"E", bytes(5)) + message(b"S"))


def record_binary_values(lab):
    s, values, sync = lab.open("db1"), server_values(lab.pg), message(b"S")
    answers = converse(s.port, b"".join(parse(b"", b"SELECT $1", oid) + run_binary(b"", data) for oid, data, _ in values))
    expect(answers == "12DCZ" * len(values), "the server accepts its own values", answers)
    # The server chooses int4, and keeps that type when a second Parse with float4 fails. No request waits for an answer.
    delete, seventeen = b"DELETE FROM orders WHERE id = $1", struct.pack("!I", 17)
    answers = converse(s.port, parse(b"s", delete) + message(b"D", b"Ss\0") + sync + parse(b"s", delete, 700) + sync +
                       run_binary(b"s", seventeen) + run_binary(b"s", seventeen[2:]))
    expect(answers == "1tnZ" "EZ" "2CZ" "EZ", "the second Parse and the short value fail", answers)
    *listed, deleted, short = (x["parameters"][0] for x in lab.statements(s.finish()) if x["type"] == "execute")
    wrong = [(text, p) for (oid, data, text), p in zip(values, listed, strict=True)
             if (p["type_oid"], p["value"], p.get("decoded")) != (oid, data.hex(), text)]
    expect(not wrong, "each value is listed as the server prints it", *wrong)
    expect(deleted["decoded"] == "17" and "decoded" not in short, "a value has the server's type", deleted, short)


def record_node_driver(lab):
    if not shutil.which("node") or not (DRIVERS / "node_modules/pg").is_dir():
        lab.env.skip_part("npm's driver", "`./dev deps test` installs it")
        return
    s = lab.open("db1")
    results = lab.user.run("node", DRIVERS / "postgres.cjs", s.port)
    expect(results.json == [3, 2, 300, 10, "22012"], "the driver works", results)
    events = list(recorded_events(lab.admin, s.finish()))
    for event, count in (("bind  annotate", 2), ("parameter text from node", 1), ("parameter null", 1), ("result 2 UPDATE 2", 1),
                         (f"parameter hex+ {'ab' * 256}", 1), ("result 4 SUSPENDED", 2), ("error 22012", 1)):
        expect(events.count(event) == count, f"the recording has {event}", events)


def restart_serving_node(lab):
    s = lab.open("db1")
    psql = start_psql(s, "reader")
    lab.c.n2.stop()
    lab.c.n2.start()
    psql.communicate(b"SELECT 'unrecorded';\n", timeout=LIMIT)
    expect(psql.returncode != OK, "a recorded connection does not pass to the next process")
    wait_until(lambda: s.psql("SELECT 2").rc == OK, "a new connection")
    session = s.finish()
    expect((session["database_roles"], session["statement_count"], session["recording_status"]) == ("reader,app", 2, "complete"),
           "the summary and the recording continue", session)


def reach_size_limit(lab):
    lab.admin.ok("cluster", "update", "--recording-size-mib", "1")
    lab.publish("lenient", "--record", "try")  # the serving node has the limit when it has this resource
    for resource, runs in (("lenient", True), ("db1", False)):
        s = lab.open(resource)
        r = s.psql(stdin=f"CREATE TABLE in_{resource} AS SELECT '{'x' * 2_000_000}';")
        expect((r.rc == OK) == runs, f"only try continues at the limit: {resource}", r)
        expect(lab.pg.value(f"SELECT to_regclass('in_{resource}') IS NOT NULL", db="shop") == "ft"[runs], "the server agrees")
        expect(s.finish()["recording_gaps"] == "size_limit", "the gap is marked")


def test_postgres_statements_are_recorded_and_required_recording_fails_closed(env):
    lab = DatabaseLab(env)
    lab.publish("db1", "--record", "must")
    record_psql(lab)
    record_extended_protocol(lab)
    record_binary_values(lab)
    record_node_driver(lab)
    check_postgres_batches(lab)
    restart_serving_node(lab)
    reach_size_limit(lab)


def write_on_request(lab):
    lab.publish("db1", "--record", "must", roles="reader")
    reviewer = Person(lab.env, "bob", lab.c.n1).log_in(lab.admin)
    create_teams(lab.admin, dba="bob")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", "app", "--reviewers", "dba")
    s = lab.open("db1")
    reading = start_psql(s, "reader")
    for role in ("app", "admin"):
        r = s.psql("SELECT 1", role=role)
        expect(r.rc != OK and "the roles that you can use now are: reader\n" in r.err, "the refusal names the allowed role", r)
    waiting = lab.user.start("access", "request", "db1", "--login", "app", "--reason", "fix order 7")
    request, = wait_until(lambda: pending(reviewer), "the request")
    reviewer.ok(lab.env.client, "access", "approve", request["id"], "--yes")
    expect(waiting.wait(LIMIT) == OK, "the request is approved")
    wait_until(lambda: s.psql("DELETE FROM orders WHERE id = 7").rc == OK, "the approved role")
    writing = start_psql(s, "app")
    reviewer.ok(lab.env.client, "access", "revoke", request["id"])
    wait_until(lambda: lab.pg.value("SELECT string_agg(usename, ',') FROM pg_stat_activity WHERE client_port > 0", db="shop") == "reader",
               "only the connection of the revoked role to close")
    writing.communicate(b"SELECT 1;\n", timeout=LIMIT)
    left, _ = reading.communicate(b"SELECT count(*) FROM orders;\n", timeout=LIMIT)
    expect(writing.returncode != OK and left == b"99\n", "the other connection continues", left)
    session = s.finish()
    expect((session["account"], session["approved_by"]) == ("reader,app", "bob"), "the session names the approver", session)


def use_secrets_program(lab):
    lab.publish("dynamic", credential="exec:db", roles="shop")
    s = lab.open("dynamic")
    del lab.user.environ["PGDATABASE"]
    for script, expected in (("""grep -q '"role":"shop"' && echo '{"secret": "reader:Pa55 read", "for_role": "shop"}'""", "reader|shop\n"),
                             ("""sed 's/}$/, "secret": "app:Pa55:write"}/'""", ""),
                             ("""echo '{"secret": "app:Pa55:write", "for_role": "app"}'""", "")):
        keep_secret(lab.env.folder, "secrets-program", f"#!/bin/sh\n{script}\n".encode(), 0o700)
        r = s.psql("SELECT current_user, current_database()", role="shop")
        expect(r.out == expected and (r.rc == OK or "administrator" in r.err), "only a confirmed role may have another user", script, r)
    lab.user.environ["PGDATABASE"] = "shop"


def cancel_in_pool(lab):
    """The statement runs on the second node of the pool, and the first one returns before Ctrl-C."""
    keep_secret(lab.secrets, "pooled", SECRET)  # Either node may serve, and n2 has pinned the other secret to another target.
    lab.admin.ok("pool", "create", "databases")
    for node in (lab.c.n2, lab.c.n3):
        lab.admin.ok("pool", "add", "databases", node.name)
    lab.admin.ok("resource", "create", "pooled", "--pool", "databases", "--protocol", "postgres", "--target",
                 f"localhost:{lab.pg.port}", "--credential", "file:pooled", "--record", "must")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "pooled", "--login", "app")

    def serving_nodes():
        return [s["egress_node_name"] for s in items(lab.admin.cli("session", "list", "--all")) if s["resource_name"] == "pooled"]
    lab.user.ok(lab.env.client, "connect", "pooled", "--", "true")
    preferred = lab.c.nodes[wait_until(serving_nodes, "the first session")[0]]
    preferred.stop()
    s = lab.open("pooled")
    sleeper = spawn(lab.env, s.command("psql", "-XAtwc", "SELECT pg_sleep(300)"), env=lab.user.environ, stderr=subprocess.PIPE)
    wait_until(lambda: lab.pg.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", db="shop") == "1", "the statement")
    preferred.start()
    lab.admin.ok("resource", "create", "probe", "--node", preferred.name, "--protocol", "tcp", "--target", f"localhost:{lab.pg.port}")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "probe")
    lab.open("probe")  # n1 is connected to that node again
    began = time.monotonic()
    sleeper.send_signal(signal.SIGINT)
    expect(b"canceling statement due to user request" in sleeper.communicate(timeout=LIMIT)[1], "Ctrl-C cancels the statement")
    print(f"    Ctrl-C took {time.monotonic() - began:.2f} s")
    s.finish()
    expect(serving_nodes().count(preferred.name) == 1, "the cancel request went to the node of its connection", serving_nodes())


def test_postgres_roles_follow_grants_and_a_cancel_request_follows_its_connection(env):
    lab = DatabaseLab(env, nodes=3)
    write_on_request(lab)
    use_secrets_program(lab)
    cancel_in_pool(lab)


def test_postgres_receives_no_credential_unless_its_certificate_is_verified(env):
    def enable_tls(pg):
        ca, ca_key = make_certificate(pg.dir, "ca")
        cert, key = make_certificate(pg.dir, "db", "-CA", ca, "-CAkey", ca_key, "-addext", "subjectAltName=IP:127.0.0.1",
                                     "-addext", "basicConstraints=CA:false")
        pg.own(key)
        with open(f"{pg.data}/postgresql.conf", "a", encoding="utf-8") as f:
            f.write(f"ssl = on\nssl_cert_file = '{cert}'\nssl_key_file = '{key}'\nlog_connections = on\n")
    lab = DatabaseLab(env, prepare=enable_tls)
    ca, other = (pathlib.Path(path).read_bytes() for path in (f"{lab.pg.dir}/ca.crt", make_certificate(env.folder, "other")[0]))

    def try_login(name, trusted, host="127.0.0.1"):
        keep_secret(lab.secrets, name, SECRET)
        keep_secret(lab.secrets, f"{name}.ca", trusted, 0o644)
        lab.publish(name, credential=f"file:{name}", target=f"{host}:{lab.pg.port}")
        return lab.open(name).psql("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")

    def logins_of_app():
        return pathlib.Path(lab.pg.log_path).read_text().count("user=app")
    logins = 1

    def expect_refusal(result, cause):
        expect(result.rc != OK, f"no login: {cause}", result)
        wait_until(lambda: cause in lab.c.n2.log(), f"the node's log to have the cause: {cause}")
        expect(cause in lab.c.n2.status()["login_failures"][0]["cause"], "the status has it for rap doctor")
        expect(logins_of_app() == logins, "the server has seen no further login")

    expect(try_login("verified", other + ca).out == "t\n", "a bundle with the right CA works")
    expect_refusal(try_login("wrong-ca", other), "not issued by a CA in the CA file")
    expect_refusal(try_login("wrong-name", ca, "localhost"), "not for the host")
    Scene(lab, PostgresEngine(lab.pg)).start(PostgresEngine.slow, QUICK).revoke().expect_cancelled()
    logins = logins_of_app()
    lab.pg.stop()
    lab.pg.start(ssl="off")
    expect_refusal(try_login("plain", ca), "does not offer TLS")
    pathlib.Path(lab.secrets, "plain.ca").unlink()
    expect(lab.open("plain").psql("SELECT 1").rc == OK, "without the CA file, TLS is optional")
    expect([f["resource_name"] for f in lab.c.n2.status()["login_failures"]] == ["wrong-name", "wrong-ca"], "a login clears its failure")


def test_postgres_statements_stop_when_their_session_ends(env):
    lab = DatabaseLab(env)
    engine = PostgresEngine(lab.pg)
    check_revocation(lab, engine, "--record", "must")
    check_restart(lab, engine)
    pooled = Scene(lab, PoolerEngine(lab.pg), port=start_pgbouncer(lab)).start(engine.slow, QUICK).start(count=2)
    client, sync = pooled.connect(), message(b"S")
    client.socket.sendall(extended(b"COPY orders FROM STDIN") + sync + message(b"c") + sync + (extended(b"SELECT 1") + sync) * 2)
    for _ in range(3):
        client.wait()  # a pipeline works, although the server ignores the first Sync
    client.close()
    pooled.clients[1].close()
    pooled.revoke().expect_cancelled()


def test_postgres_statements_stop_for_every_reason_or_the_failure_is_audited(env):
    lab = DatabaseLab(env)
    lab.pg.stop()
    lab.pg.start(fsync="off", max_connections=100)
    engine = PostgresEngine(lab.pg)
    check_every_ending(lab, engine, lambda name: Person(env, name, lab.c.n1).log_in(lab.admin))
    stubborn = "DO $$BEGIN LOOP BEGIN PERFORM pg_sleep(3600); EXCEPTION WHEN query_canceled THEN END; END LOOP; END$$"
    Scene(lab, engine).start(stubborn).revoke().expect_cancelled()

    script = """#!/bin/sh\nmkdir "$0.used" && echo '{"secret": "app:Pa55:write"}'\n"""
    keep_secret(env.folder, "secrets-program", script.encode(), 0o700)
    Scene(lab, engine, credential="exec:once").start(stubborn).revoke().expect_cancelled()

    full = Scene(lab, PoolerEngine(lab.pg), port=start_pgbouncer(lab, "transaction")).start(count=20)  # the default size of a pool
    full.connect().send(QUICK)
    full.revoke().expect_cancelled()

    unstoppable = Scene(lab, engine).start(stubborn)
    pipelined = Scene(lab, engine).start(engine.slow, "SELECT 1")
    ordinary = Scene(lab, engine).start(engine.slow, engine.slow)
    engine.sql("ALTER ROLE app PASSWORD 'changed'")
    ordinary.revoke().expect_cancelled()
    pipelined.revoke().expect_failure("a pipelined statement ran")
    unstoppable.revoke().expect_failure("has not stopped it")


def test_postgres_copies_a_gigabyte_in_constant_memory(env):
    lab = DatabaseLab(env)
    lab.publish("db1", "--record", "must")
    s = lab.open("db1")
    growth_mib = s.copy_both_ways(1024)
    print(f"    the serving node grew by {growth_mib:.1f} MiB")
    session = s.finish()
    expect(growth_mib < 32, "the memory does not grow with the data", growth_mib)
    expect(list(recorded_events(lab.admin, session)).count(f"result {1 << 20} COPY {1 << 20}") == 2, "both row counts are recorded")
    expect(len(stored_recording(lab.admin, session)) < 4096, "the data is not")


def test_a_million_postgres_statements_add_few_audit_events(env):
    lab = DatabaseLab(env)
    lab.publish("db1", "--record", "must")
    s = lab.open("db1")
    pathlib.Path(lab.user.home, "script").write_text("\\startpipeline\n" + "SELECT 1;\n" * 100 + "\\endpipeline\n")
    lab.user.ok(*s.command("pgbench", "-n", "-c2", "-t5000", "-Mprepared", "-fscript"), timeout=900)
    session = s.finish()
    expect(session["statement_count"] == 1_000_000 and session["recording_status"] == "complete", "all are counted", session)
    expect(sum(e == "result 1 SELECT 1" for e in recorded_events(lab.admin, session)) == 1_000_000, "all are recorded")
    began = time.monotonic()
    expect(len(lab.audited(session["id"])) == 4 and time.monotonic() - began < 5, "the audit log stays small and fast")
