"""Services with a password that nobody types: the node that dials them signs in."""

import base64
import http.server
import os
import shutil
import socket
import threading

from access_tests import offer
from cluster_tests import events
from door_tests import make_certificate
from lib import DENIED, OK, USAGE, NotRun, expect, free_port, wait_until
from pg import ADMIN, Postgres
from services import Person, keep_secret
from stream_tests import read_all
from trust_tests import holders
from vnc_server import PASSWORD, VncServer


def restart_with(node, *args):
    node.stop()
    node.run_args = [*node.run_args, *args]
    node.start()


def need_programs(*programs):
    if missing := [p for p in programs if shutil.which(p) is None]:
        raise NotRun(f"`./dev deps desktop` installs {', '.join(missing)}")


def vnc_name(port):
    """Of the desktop, as a viewer hears it that knows no password."""
    with socket.create_connection(("127.0.0.1", port), timeout=30) as s, s.makefile("rb") as f:
        expect((said := f.read(12)) == b"RFB 003.008\n", "a VNC server", said)
        s.sendall(b"RFB 003.008\n")
        expect(f.read(2) == b"\1\1", "that wants nothing")
        s.sendall(b"\1")
        expect(f.read(4) == bytes(4), "and lets in")
        s.sendall(b"\1")
        head = f.read(24)
        return f.read(int.from_bytes(head[20:], "big")).decode()


def test_a_desktop_opens_without_its_password_being_typed_or_told(env):
    """By a file that an editor saved, with TigerVNC at both ends; what keeps it closed is told to whom it concerns."""
    need_programs("Xvnc", "vncpasswd")
    c = env.cluster(authorities=1, nodes=2)
    folder = os.path.join(env.folder, "secrets")
    keep_secret(folder, "desk1", b"\xef\xbb\xbf" + PASSWORD.encode() + b"\r\n")
    keep_secret(folder, "wrong", b"wrong")
    restart_with(c.n2, "--secrets-dir", folder)
    with VncServer(env) as screen:
        use_desktops(env, c, folder, screen)


def use_desktops(env, c, folder, screen):
    for name, secret in (("vnc1", "desk1"), ("lost", "gone"), ("changed", "wrong")):
        offer(c.a1, name, c.n2, screen.target, "vnc", "--credential", f"file:{secret}")
    r = c.a1.refused(USAGE, "invalid", "resource", "create", "web1", "--node", "n2", "--protocol", "ssh",
                     "--credential", "file:web1")
    expect("authorized_keys" in r.err, "what works instead", r)
    expect(c.a1.ok("resource", "show", "vnc1")["credential_ref"] == "file:desk1", "its name is shown")

    ops = Person(env, "ops", c.n1).log_in(c.a1, "vnc1", "lost", "changed")
    port, _ = ops.connect("vnc1")
    expect(vnc_name(port) != "", "the name of the desktop")
    ops.environ["DISPLAY"] = screen.display  # the viewer shows the screen that it is on
    viewer = ops.start("desktop", "vnc1")
    wait_until(lambda: screen.has_viewers(2), "the viewer to get its picture")
    viewer.terminate()
    rc = viewer.wait(10)
    expect(rc == OK, "the session ends as it is told to", rc, viewer.stderr.read())

    port, connect = ops.connect("lost")
    with socket.create_connection(("127.0.0.1", port), timeout=30) as s:
        expect(read_all(s) == (b"", False), "a program hears that it is no connection")
    connect.terminate()
    said = connect.communicate()[1].decode()
    expect("administrator" in said and "lost the path" not in said, "its person, why", said)
    for name, cause, why in (("lost", "secret is missing", f"no such file: {folder}/gone"),
                             ("changed", "rejected the credential", "rejected the password")):
        r = ops.rap("connect", name, "--stdio", stdin="")
        expect(r.rc == DENIED and "administrator" in r.err and cause in r.err and "secrets" not in r.err and "gone" not in r.err,
               "the user gets the cause, and only the log has the details", r)
        wait_until(lambda why=why: why in c.n2.log(), "the node to log the cause")

    def told():
        seen = [(e["event_type"], d["login"], d["resource"], d["credential"], d.get("reason"))
                for kind in ("secret_resolved", "secret_refused") for e in events(c.a1, kind)
                for d in [e["details"]] if d["device"]]
        expect(sorted(seen, key=str) == [
            ("secret_refused", "ops", "lost", "file:gone", "not_found"),
            ("secret_refused", "ops", "lost", "file:gone", "not_found"),
            ("secret_resolved", "ops", "changed", "file:wrong", None),
            ("secret_resolved", "ops", "vnc1", "file:desk1", None),
            ("secret_resolved", "ops", "vnc1", "file:desk1", None)], "each use, and never the value", seen)
        return True
    wait_until(told, "the audit to have it")
    c.stop_all()
    expect(holders(c.folder, {"it": PASSWORD.encode()}) == set(), "no file of a node has it")


class Wiki:
    """Pages for whoever signs in; and says who that was."""

    def __init__(self, env, secret):
        wanted = "Basic " + base64.b64encode(secret.encode()).decode()

        class Answers(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):  # pylint: disable=invalid-name
                size = len(self.rfile.read(int(self.headers.get("Content-Length") or 0)))
                text = f"{size} for {secret.split(':')[0]}".encode()
                self.send_response(200 if self.headers.get_all("Authorization") == [wanted] else 401)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_POST

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answers)
        self.target = f"127.0.0.1:{self.server.server_port}"
        env.at_end.append(self.server.shutdown)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()


PROGRAM = """#!/usr/bin/env python3
import json, sys
q = json.load(sys.stdin)
print("asked for", q["name"], "by", q["login"], file=sys.stderr)
if q["name"] == "kv/wiki" and q["resource"] == "wiki":
    secret = "%s"
    for form in secret, secret.split(":")[1], json.dumps({"secret": secret}):
        print("which is", form, file=sys.stderr)
    print(json.dumps({"secret": secret}))
else:
    print(json.dumps({"error": "no such secret"}))
"""


def test_web_pages_open_by_the_word_of_a_program_that_knows_the_password(env):
    """Each request through the browser's proxy, whatever its person says; the program's remarks are in the node's log."""
    c = env.cluster(authorities=1, nodes=2)
    secret = "team:Pa55/w\u00f6rd?"
    program = os.path.join(env.folder, "ask")
    with open(os.open(program, os.O_CREAT | os.O_WRONLY, 0o755), "w", encoding="utf-8") as f:
        f.write(PROGRAM % secret)
    restart_with(c.n2, "--secrets-program", program)
    wiki = Wiki(env, secret)
    offer(c.a1, "wiki", c.n2, wiki.target, "http", "--credential", "exec:kv/wiki")
    offer(c.a1, "other", c.n2, wiki.target, "http", "--credential", "exec:kv/other")
    ops, port = Person(env, "ops", c.n1).log_in(c.a1, "wiki", "other"), free_port()
    proxy = ops.start("proxy", "--port", port)
    proxy.stdout.readline()
    curl = ("curl", "-sS", "-x", f"http://127.0.0.1:{port}")
    big = os.path.join(ops.home, "big")
    with open(big, "wb") as f:
        f.write(bytes(1 << 20))
    expect(ops.ok(*curl, "http://wiki/a", "http://wiki/b") == "0 for team" * 2, "two pages")
    expect(ops.ok(*curl, "-u", "me:mine", "--data-binary", f"@{big}", "http://wiki/") == f"{1 << 20} for team",
           "all of what is sent, and no other name")
    straight, _ = ops.connect("wiki")
    with socket.create_connection(("127.0.0.1", straight), timeout=30) as s:  # a browser that thinks ahead
        s.shutdown(socket.SHUT_WR)
        expect(s.recv(100) == b"", "it is closed")
    refused = ops.ok(*curl, "-i", "http://other/")
    expect(" 502 " in refused and "cannot read or use the resource" in refused and "kv" not in refused, "a page that says why, without details", refused)

    c.a1.ok("resource", "set", "wiki", "--credential", "none")
    expect(c.a1.ok("resource", "show", "wiki")["credential_ref"] is None, "it is taken away")
    c.stop_all()
    said = c.n2.log()
    expect("asked for kv/wiki by ops" in said and "no such secret" in said and "which is" not in said, "the log",
           said[-1500:])
    expect(holders(c.folder, {"it": secret.encode()}) == set(), "no file of a node has it")


def test_a_database_opens_to_whoever_was_granted_it_and_to_no_other_role(env):
    """Each way that PostgreSQL has of asking for a password, which has a character that SCRAM spells otherwise; psql is asked for none."""
    c, folder = env.cluster(authorities=1, nodes=2), os.path.join(env.folder, "secrets")
    pg, ways = Postgres(env, tcp=True).start(), {"scram": "scram-sha-256", "md5": "md5", "plain": "password"}
    hba = os.path.join(pg.data, "pg_hba.conf")
    with open(hba, encoding="utf-8") as f:
        rest = f.read()
    with open(hba, "w", encoding="utf-8") as f:
        f.write("".join(f"host all {role} 127.0.0.1/32 {way}\n" for role, way in ways.items()) + rest)
    for role in ways:
        kind = "md5" if role == "md5" else "scram-sha-256"
        pg.psql(f"SET password_encryption = '{kind}'; CREATE ROLE {role} LOGIN PASSWORD 'Pa55:w½rd'", db="postgres")
        keep_secret(folder, role, f"{role}:Pa55:w½rd\n".encode())
    keep_secret(folder, "wrong", b"scram:other")
    pg.psql("SELECT pg_reload_conf()", db="postgres")
    restart_with(c.n2, "--secrets-dir", folder)
    for name in (*ways, "wrong"):
        offer(c.a1, name, c.n2, f"127.0.0.1:{pg.port}", "postgres", "--credential", f"file:{name}")
    ops = Person(env, "ops", c.n1).log_in(c.a1, *ways, "wrong")

    def ask(resource):
        port, _ = ops.connect(resource)
        return ops.run("psql", "-X", "-A", "-t", "-w", "-h", "127.0.0.1", "-p", port, "-U", ADMIN, "-d", "postgres", "-c",
                       "SELECT current_user, sum(n) FROM generate_series(1, 1000) n")
    for name in ways:
        r = ask(name)
        expect(r.out == f"{name}|500500\n", "as the role of the secret, whoever psql says it is", r)
    r = ask("wrong")
    expect(r.rc != OK and "administrator" in r.err and "scram" not in r.err, "psql says what to do", r)

    def node_says_why():
        with open(c.n2.log_path, encoding="utf-8") as f:
            return "password authentication failed" in f.read()
    wait_until(node_says_why, "the node's log to say why")


def test_a_database_that_wants_tls_opens_too(env):
    """As managed ones do. More than the buffers hold goes both ways."""
    c, folder, pg = env.cluster(authorities=1, nodes=2), os.path.join(env.folder, "secrets"), Postgres(env, tcp=True)
    cert, key = make_certificate(pg.dir, "db")
    pg.own(key)
    os.chmod(key, 0o600)
    with open(os.path.join(pg.data, "pg_hba.conf"), "w", encoding="utf-8") as f:
        f.write("local all all trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n")
    pg.start(ssl="on", ssl_cert_file=cert, ssl_key_file=key)
    pg.psql("CREATE ROLE app LOGIN PASSWORD 'word'", db="postgres")
    pg.psql("CREATE DATABASE app OWNER app", db="postgres")
    keep_secret(folder, "app", b"app:word")
    restart_with(c.n2, "--secrets-dir", folder)
    offer(c.a1, "db", c.n2, f"127.0.0.1:{pg.port}", "postgres", "--credential", "file:app")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db")
    port, _ = ops.connect("db")
    lines = os.path.join(ops.home, "lines")
    with open(lines, "w", encoding="utf-8") as f:
        f.writelines(f"{i:099}\n" for i in range(50_000))
    r = ops.run("psql", "-X", "-A", "-t", "-w", "-q", "-h", "127.0.0.1", "-p", port, "-c", "CREATE TABLE t (line text)",
                "-c", f"\\copy t from '{lines}'", "-c", f"\\copy t to '{lines}.back'",
                "-c", "SELECT ssl, count(*) FROM pg_stat_ssl, t WHERE pid = pg_backend_pid() GROUP BY ssl")
    expect(r.out == "t|50000\n", "all of it, by TLS", r)
    with open(lines, "rb") as sent, open(f"{lines}.back", "rb") as back:
        expect(sent.read() == back.read(), "as it was")


def test_a_service_that_talks_instead_of_letting_in_harms_no_node(env):
    """Without an end, to a program that does not listen."""
    c, folder, ended = env.cluster(authorities=1, nodes=2), os.path.join(env.folder, "secrets"), threading.Event()
    keep_secret(folder, "app", b"app:word")
    restart_with(c.n2, "--secrets-dir", folder)
    server = socket.create_server(("127.0.0.1", 0))
    env.at_end.append(server.close)

    def talk():
        with server.accept()[0] as s:
            s.recv(100)
            try:
                while True:
                    s.sendall((b"v\0\0\x10\0" + bytes(4092)) * 64)
            except OSError:
                ended.set()
    threading.Thread(target=talk, daemon=True).start()
    offer(c.a1, "app", c.n2, f"127.0.0.1:{server.getsockname()[1]}", "postgres", "--credential", "file:app")
    port, _ = Person(env, "ops", c.n1).log_in(c.a1, "app").connect("app")
    with socket.create_connection(("127.0.0.1", port), timeout=30) as s:
        s.sendall(b"\0\0\0\x11\0\3\0\0user\0me\0\0")
        expect(ended.wait(30), "the node ends it")
    expect(c.n2.status()["node_name"] == "n2", "and lives")
