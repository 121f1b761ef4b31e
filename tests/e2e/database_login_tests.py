"""The login to PostgreSQL: what the server learns about the user, the client's environment, and the causes of a refusal."""

import base64
import hashlib
import hmac
import pathlib
import re
import select
import socket
import struct
import subprocess

from database_drivers import PGJDBC, PSYCOPG
from database_lab import DatabaseLab, start_pgbouncer
from lib import LIMIT, OK, expect, free_port, wait_until
from pg import binary
from services import offer, spawn

OWN_NAME = "SELECT application_name FROM pg_stat_activity WHERE pid = pg_backend_pid()"
# The query of the manual.
BLOCKERS = """SELECT blocker.pid, blocker.application_name
FROM pg_stat_activity waiter JOIN pg_stat_activity blocker ON blocker.pid = ANY (pg_blocking_pids(waiter.pid))"""


def begin_login(port, *parameters, role="app"):
    """Sends a startup message with exactly these further names and values, and a Terminate."""
    body = b"\0\3\0\0" + b"".join(p.encode() + b"\0" for p in ("user", role, "database", "shop", *parameters)) + b"\0"
    s = socket.create_connection(("127.0.0.1", port), LIMIT)
    s.sendall(struct.pack(">I", 4 + len(body)) + body + b"X\0\0\0\4")
    return s


def log_in_with(port, *parameters):
    """Returns the server's messages."""
    with begin_login(port, *parameters) as s:
        return s.makefile("rb").read()


def find_lock_holder(lab, s):
    """Returns the node's part of the name."""
    def lock():
        p = spawn(lab.env, s.command("psql", "-XAtwq"), env=lab.user.environ, stdin=subprocess.PIPE, bufsize=0)
        p.stdin.write(b"BEGIN; LOCK orders;\n")
        return p
    clients = [lock(), lock()]
    name = wait_until(lambda: lab.pg.value(BLOCKERS, db="shop"), "one client to wait for the other").partition("|")[2]
    expect(re.fullmatch("rap:ana [0-9a-f]{12} psql", name), "the DBA sees the user", name)
    session = wait_until(lambda: lab.admin.cli("session", "show", name.split()[1]).json, "rap session show to accept the id")
    expect((session.get("login"), session.get("resource_name")) == ("ana", s.resource), "the id is that of the session", session)
    for p in clients:
        p.stdin.close()
    return name.removesuffix(" psql")


def check_application_name(lab):
    lab.publish("db1", "--record", "must")
    s = lab.open("db1")
    tag = find_lock_holder(lab, s)
    forged = "rap:ben 000000000000"
    for parameters, own in (([], ""), (["application_name", "x" * 200], " " + "x" * 42),
                            (["application_name", "a", "Application_Name", forged], f" {forged}"),
                            (["application_name", "a", "options", r"-c application_name=rap:ben --APPLICATION-NAME=b"], " a")):
        answer = log_in_with(s.port, *parameters)
        expect(f"application_name\0{tag}{own}\0".encode() in answer, "the node's part comes first", parameters, answer)
    expect(PSYCOPG.ok(lab.user, s.port, OWN_NAME) == tag, "psycopg has no name of its own")
    seen = PGJDBC.ok(lab.user, s.port, OWN_NAME, "SET application_name = 'DBeaver - Ana''s script'", OWN_NAME)
    expect(seen.splitlines() == [f"{tag} PostgreSQL JDBC Driver", f"{tag} DBeaver - Ana's script"], "a driver's SET keeps it", seen)
    seen = s.value("SELECT set_config('application_name', 'other', false)", "DISCARD ALL", OWN_NAME)
    expect(seen.splitlines() == ["other", f"{tag} psql"], "a user can change the name, and a pool's reset restores it", seen)
    texts = [statement["text"] for statement in lab.statements(s.finish())]
    expect(f"SET application_name = '{tag} PostgreSQL JDBC Driver'" in texts, "the recording has what the server ran", texts)

    lab.publish("db2")
    answer = log_in_with(lab.open("db2").port, "replication", "true", "application_name", "standby1")
    expect(b"application_name\0standby1\0" in answer, "a standby keeps the name that synchronous_standby_names has", answer)


def check_ending_by_name(lab):
    s = lab.open("db1")
    client = spawn(lab.env, s.command("psql", "-XAtwc", "SELECT pg_sleep(600)"), env=lab.user.environ, stderr=subprocess.DEVNULL)
    sleepers = "SELECT application_name FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    session_id = wait_until(lambda: lab.pg.value(sleepers, db="shop"), "the statement to run").split()[1]
    wait_until(lambda: lab.admin.cli("session", "show", session_id).rc == OK, "the session to be reported")
    lab.admin.ok("session", "end", session_id, "--yes")
    wait_until(lambda: client.poll() is not None and not lab.pg.value(sleepers, db="shop"), "rap session end to stop the statement")


def check_application_name_behind_pooler(s):
    names = {s.value(OWN_NAME), s.value(OWN_NAME, PGAPPNAME="report")}
    expect({re.sub("[0-9a-f]{12}", "ID", name) for name in names} == {"rap:ana ID psql", "rap:ana ID report"},
           "PgBouncer passes each client's name to the server", names)


def check_environment(lab):
    """Nothing listens on the port of the other server. libpq 15 ignores the variables of later versions, so the shell prints them."""
    def psql(resource, *options, **environ):
        return lab.user.rap("connect", resource, "--", binary("psql"), "-XAtwc", "SELECT current_user", *options, **environ)
    other = free_port()
    pathlib.Path(lab.user.home, ".pg_service.conf").write_text(f"[prod]\nhost=127.0.0.1\nport={other}\nuser=app\npassword=Pa55:write\n")
    lab.publish("single", roles="app")
    demands = {"PGSSLMODE": "verify-full", "PGREQUIRESSL": "1", "PGSSLROOTCERT": "system", "PGSSLNEGOTIATION": "direct",
               "PGSSLCERTMODE": "require", "PGGSSENCMODE": "require", "PGCHANNELBINDING": "require", "PGREQUIREAUTH": "scram-sha-256"}
    r = psql("single", PGSERVICE="prod", PGHOST="127.0.0.1,127.0.0.1", PGHOSTADDR="127.0.0.1,127.0.0.1", PGPORT=f"{other},{other}", **demands)
    expect(r.out == "app\n" and "ignoring PGSERVICE" in r.err, "psql reaches the resource, with the only role", r)
    r = lab.user.rap("connect", "single", "--", "env", PGDATABASE=f"postgresql://127.0.0.1:{other}/shop", **demands)
    expect(r.rc == OK and not any(f"{name}=" in r.out for name in (*demands, "PGDATABASE")), "the program inherits none of them", r)
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "single")
    wait_until(lambda: psql("single").out == "reader\n", "psql without -U to get the default role if a grant allows it")

    offer(lab.admin, "bare", lab.c.n2, f"127.0.0.1:{lab.pg.port}", "postgres")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "bare")
    r = psql("bare", PGSERVICE="prod")
    expect(r.rc != OK and "PGSERVICE could send" in r.err, "a service's TLS settings are not dropped if the client logs in", r)
    advised = "service=prod host={host} port={port}"
    expect(psql("bare", advised).out == "app\n", "the advice works")
    r = psql("bare", advised, PGSSLMODE="verify-full")
    expect("server does not support SSL" in r.err, "PGSSLMODE is not weakened either", r)


def expect_cause(s, words, warns=False, role="app", **environ):
    """`rap doctor` reports the node's login_failures."""
    r = s.psql("SELECT 1", role=role, **environ)
    expect(r.rc != OK and words in r.err and "Pa55" not in r.err, f"the user reads: {words}", r)
    failures = [f for f in s.lab.c.n2.status().get("login_failures", []) if f["resource_name"] == s.resource]
    expect(bool(failures) == warns, "rap doctor warns only if all users of the role are affected", words, failures)


def set_readers_verifier(lab, iterations, stated):
    """PostgreSQL 15 has no setting scram_iterations, and ALTER ROLE would run all iterations to test for an empty password."""
    salt = b"0123456789abcdef"
    key = hashlib.pbkdf2_hmac("sha256", b"Pa55 read", salt, iterations)
    parts = salt, hashlib.sha256(hmac.digest(key, b"Client Key", "sha256")).digest(), hmac.digest(key, b"Server Key", "sha256")
    verifier = "SCRAM-SHA-256${}:{}${}:{}".format(stated, *(base64.b64encode(p).decode() for p in parts))
    lab.pg.psql(f"UPDATE pg_authid SET rolpassword = '{verifier}' WHERE rolname = 'reader'", db="postgres")


def check_server_errors(lab):
    def alter_reader(change):
        lab.pg.psql(f"ALTER ROLE reader {change}", db="postgres")
    s = lab.open("db2")
    expect_cause(s, 'unrecognized configuration parameter "work_men"', PGOPTIONS="-c work_men=1")
    expect_cause(s, "too long for PostgreSQL", PGOPTIONS="-c a.b=" + "x" * 9910)
    alter_reader("CONNECTION LIMIT 0")
    expect_cause(s, "too many connections for role", role="reader")
    alter_reader("CONNECTION LIMIT -1 NOLOGIN")
    expect_cause(s, "is not permitted to log in", warns=True, role="reader")
    alter_reader("LOGIN")
    set_readers_verifier(lab, 600_000, stated=600_000)
    expect(s.value("SELECT current_user", role="reader") == "reader", "600,000 SCRAM iterations work")
    burst = [begin_login(s.port, role="reader") for _ in range(30)]
    expect(select.select(burst, [], [], LIMIT)[0] and b"server_version" in log_in_with(s.port), "logins work during a burst")
    finished = len(select.select(burst, [], [], 0)[0])
    expect(finished < 20, "a cheap login does not wait for the costly ones", finished)
    for client in burst:
        client.close()
    set_readers_verifier(lab, 1, stated=2_000_000_000)
    expect_cause(s, "more than 1,000,000 SCRAM iterations", warns=True, role="reader")
    s.value("SELECT 1")

    hba = pathlib.Path(lab.pg.data, "pg_hba.conf")
    hba.write_text("local all all trust\nhost shop app 127.0.0.1/32 scram-sha-256\nhost shop reader 127.0.0.1/32 gss\n")
    lab.pg.psql("SELECT pg_reload_conf()", db="postgres")
    wait_until(lambda: s.psql("SELECT 1", PGDATABASE="postgres").rc != OK, "the server to reload pg_hba.conf")
    expect_cause(s, 'does not admit the role "app" to the database "shpo"', PGDATABASE="shpo")
    expect_cause(s, "unsupported authentication method", warns=True, role="reader")


def check_pooler_errors(lab, s):
    expect_cause(s, "no such database: shpo", PGDATABASE="shpo")
    expect_cause(s, "no such database: auth failed", PGDATABASE="auth failed")
    expect_cause(s, "unsupported startup parameter", PGOPTIONS="-c work_mem=1MB")
    lab.store_secret("pooler", b"app:Pa55 old")
    expect_cause(s, "rejected the credential", warns=True)


def test_postgres_knows_the_user_and_a_login_does_not_blame_the_wrong_party(env):
    lab = DatabaseLab(env)
    check_application_name(lab)
    check_ending_by_name(lab)
    check_environment(lab)
    lab.store_secret("pooler", b"app:Pa55:write")
    lab.publish("pooler", credential="file:pooler", roles="app", target=f"127.0.0.1:{start_pgbouncer(lab, 'transaction')}")
    pooler = lab.open("pooler")
    check_application_name_behind_pooler(pooler)
    check_pooler_errors(lab, pooler)
    check_server_errors(lab)
