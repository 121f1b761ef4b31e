"""A connection to a database or web application that fails gets an error in its own protocol, and the audit log has the cause."""

import http.server
import os
import pathlib
import threading

from database_lab import DatabaseLab
from lib import OK, expect, free_port, run_rap, wait_until
from pg import binary
from services import Web


class Challenger(http.server.BaseHTTPRequestHandler):
    """Rejects every request. Only the path /basic asks for the scheme that the node injects."""

    def do_GET(self):  # pylint: disable=invalid-name
        self.send_response(401)
        self.send_header("WWW-Authenticate", 'Basic realm="wiki"' if self.path == "/basic" else "Cookie")
        self.end_headers()

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


def last_session_events(lab, resource, last_event):
    """Waits for the end of the resource's newest session. Returns its events as {type: event}."""
    def ended():
        events = lab.admin.get(f"/v1/audit?resource={resource}")["items"]
        newest = max((e["subject_id"] for e in events if e["subject_type"] == "session"), default=None)
        found = [e for e in events if e["subject_id"] == newest]
        return any(e["event_type"] == last_event for e in found) and found
    events = wait_until(ended, f"{last_event} for {resource}")
    expect(len({e["event_type"] for e in events}) == len(events), "a session has each event once", events)
    return {e["event_type"]: e for e in events}


def expect_refusal(lab, resource, program, reason, *words):
    """Runs a shell command twice in one session. Its own output must have the words."""
    r = lab.user.rap("connect", resource, "--", "sh", "-c", f"exec 2>&1; {program}; {program}")
    expect(all(r.out.count(w) >= 2 for w in words) and "abnormally" not in r.out, f"{reason}: the client prints the cause", r)
    expect("Pa55" not in r.out + r.err, "no secret is printed", r)
    events = last_session_events(lab, resource, "access_closed")
    expect([events.get(e, {}).get("details", {}).get("reason") for e in ("access_refused", "access_closed")] == [reason] * 2
           and "access_recovered" not in events, f"the audit log has {reason}", events)
    return r.out


def check_postgres(lab):
    psql = f"{binary('psql')} -XAtw -U app -c 'SELECT 1'"
    lab.publish("absent", credential="file:absent", roles="")
    expect_refusal(lab, "absent", psql, "secret_unusable", "FATAL", "secret is missing")
    lab.store_secret("absent", b"app:Pa55 old")
    expect_refusal(lab, "absent", psql, "credential_rejected", "FATAL", "rejected the credential")
    pathlib.Path(lab.secrets, "absent").chmod(0o644)
    expect_refusal(lab, "absent", psql, "secret_unusable", "cannot read or use")

    lab.store_secret("closed", b"app:Pa55:write")
    lab.publish("closed", credential="file:closed", target=f"127.0.0.1:{free_port()}")
    expect_refusal(lab, "closed", psql, "target_unreachable", "FATAL", "cannot connect to port")

    lab.publish("shop")
    expect_refusal(lab, "shop", f"{psql} -U postgres", "role_denied", "the roles that you can use now are")
    expect_refusal(lab, "shop", f"{psql} -d nowhere", "database_refused", 'database "nowhere" does not exist', "psql -d NAME")
    lab.store_secret("db.ca", b"-----BEGIN CERTIFICATE-----\n")
    expect_refusal(lab, "shop", psql, "tls_failed", "FATAL", "TLS connection")
    pathlib.Path(lab.secrets, "db.ca").unlink()

    bare = ("env", "-u", "PGDATABASE", binary("psql"), "-XAtwc", "SELECT current_database()")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "shop", "--record", "must")
    opened = lab.user.rap("connect", "shop", "--", *bare)
    expect(opened.out == "shop\n", "without a database, psql gets the one with the resource's name", opened)
    closed = last_session_events(lab, "shop", "access_closed")["access_closed"]["details"]
    expect(closed["database_names"] == "shop", "the recording has only that database", closed)
    named = lab.user.rap("connect", "shop", "--", *bare, "-U", "reader")
    expect('database "reader" does not exist' in named.err, "a client that names the role gets no other database", named)
    last_session_events(lab, "shop", "access_closed")

    mixed = lab.user.rap("connect", "shop", "--", "sh", "-c", f"{psql} -d nowhere; {psql}")
    events = last_session_events(lab, "shop", "access_closed")
    expect(mixed.rc == OK and "access_recovered" in events and events["access_closed"]["details"]["reason"] == "done",
           "a session with one good login is done", mixed, events)

    hba = pathlib.Path(lab.pg.data, "pg_hba.conf")
    hba.write_text(hba.read_text().replace("host all all", "host shop all"))
    lab.pg.psql("SELECT pg_reload_conf()", db="postgres")
    other = f"{psql} -d postgres"
    wait_until(lambda: lab.user.rap("connect", "shop", "--", "sh", "-c", other).rc != OK, "the server to reload pg_hba.conf")
    expect_refusal(lab, "shop", other, "database_refused", "pg_hba.conf does not admit", "psql -d NAME")
    opened = lab.user.rap("connect", "shop", "--", *bare)
    expect(opened.out == "shop\n", "psql also gets that database if pg_hba.conf admits no other", opened)
    last_session_events(lab, "shop", "access_closed")


def check_session_list(lab):
    """Only a session that could run a statement counts as not recorded."""
    def session_of(*program):
        lab.user.rap("connect", "ledger", "--", *program)
        closed = last_session_events(lab, "ledger", "access_closed")["access_closed"]
        session = lab.admin.get(f"/v1/sessions/{closed['subject_id']}")
        return session["outcome"], session["reason"], session["account"]

    def search():
        return run_rap(lab.env.rap, "session", "watch", "--resource", "ledger", "--data-dir", lab.admin.dir).err

    psql = (binary("psql"), "-XAtwc", "SELECT 1")
    lab.store_secret("ledger", b"app:Pa55 old")
    lab.publish("ledger", credential="file:ledger", roles="")
    expect(session_of("true") == ("empty", "done", None), "a session without a connection")
    expect(session_of("env", "PGSSLMODE=verify-full", *psql) == ("failed", "login_abandoned", None), "a client that leaves")
    expect(session_of(*psql) == ("failed", "credential_rejected", "app"), "a failed login has its role")
    expect("not recorded" not in search(), "none of them is a gap", search())
    lab.store_secret("ledger", b"app:Pa55:write")
    expect(session_of(*psql) == ("closed", "done", "app"), "a login with the default role")
    expect("not recorded: 1" in search(), "a real gap is reported", search())
    table = run_rap(lab.env.rap, "session", "list", "--all", "--data-dir", lab.admin.dir).out
    expect(any({"ledger", "app", "failed", "credential_rejected"} <= set(row.split()) for row in table.splitlines()), "the table", table)


def check_web(lab):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Challenger)
    lab.env.at_end.append(server.shutdown)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    for name, port in (("wiki", server.server_port), ("stopped", free_port())):
        lab.admin.ok("resource", "create", name, "--node", "n2", "--protocol", "http", "--target", f"127.0.0.1:{port}",
                     "--allow-local", "on", "--credential", f"file:{name}")
        lab.admin.ok("grant", "create", "--user", "ana", "--resource", name)
    curl = "curl -sSi http://127.0.0.1:$RAP_PORT"
    expect_refusal(lab, "stopped", curl, "target_unreachable", "502 Bad Gateway", "cannot connect to port")
    expect_refusal(lab, "wiki", curl, "secret_unusable", "502 Bad Gateway", "secret is missing")
    lab.store_secret("wiki", b"team:Pa55")
    expect_refusal(lab, "wiki", f"{curl}/basic", "credential_rejected", "502 Bad Gateway", "rejected the credential")
    own = lab.user.rap("connect", "wiki", "--", "sh", "-c", f"{curl}/session")
    expect(" 401 " in own.out, "the application's own 401 passes", own)


def check_default_directory(lab):
    """The node n2 loses its option secrets-dir."""
    node, default = lab.c.n2, pathlib.Path(os.path.realpath(lab.c.n2.dir), "secrets")
    lab.admin.ok("resource", "create", "docs", "--node", "n2", "--protocol", "http", "--target", f"127.0.0.1:{Web(lab.env).port}",
                 "--allow-local", "on", "--credential", "file:docs")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "docs")

    def fetch():
        return lab.user.rap("connect", "docs", "--", "curl", "-sS", "http://{host}:{port}/a").out

    def restart():
        node.stop()
        node.run_args = []
        node.start()
        wait_until(lambda: "secret" in fetch(), "n2 to answer")

    default.mkdir(mode=0o700, exist_ok=True)
    (default / "docs").touch(0o600)
    (default / "docs").write_text("for another program")
    (default / ".rap-default").unlink(missing_ok=True)
    restart()
    expect("did not create" in node.log() and "cannot read or use" in fetch(), "a foreign directory is no default", fetch())
    (default / "docs").unlink()
    default.chmod(0o755)
    restart()
    expect("secret is missing" in fetch() and default.stat().st_mode & 0o777 == 0o700, "the default", fetch())
    (default / "docs").touch(0o600)
    (default / "docs").write_text("token")
    expect('"path": "/a"' in fetch(), "a new secret needs no restart", fetch())


def test_a_failed_database_or_web_login_names_its_cause(env):
    lab = DatabaseLab(env)
    check_postgres(lab)
    check_session_list(lab)
    check_web(lab)
    check_default_directory(lab)
