"""A MySQL or MariaDB server behind a serving node that injects its credentials."""

import json
import os
import pathlib
import subprocess

from database_lab import Session, stored_recording
from lib import OK, expect
from mysql_servers import MySQL, program
from services import Person, keep_secret, offer, spawn

CLIENTS = ("mysql", "mariadb")
SECRET = b"reader:Pa55 read\napp:Pa55:write\nguest:\nstale:Pa55 old\n"
SCHEMA = """
CREATE DATABASE shop; CREATE DATABASE archive; CREATE DATABASE payroll;
CREATE TABLE shop.orders (id INT PRIMARY KEY, note TEXT); INSERT INTO shop.orders (id) VALUES (1), (2), (3), (4), (5);
CREATE TABLE shop.imports (line TEXT);
DELIMITER //
CREATE PROCEDURE shop.report(INOUT n INT)
BEGIN DECLARE c CURSOR FOR SELECT 1; OPEN c; SELECT id FROM shop.orders WHERE id <= n; END//
DELIMITER ;
CREATE USER reader@'127.0.0.1' IDENTIFIED BY 'Pa55 read', app@'127.0.0.1' IDENTIFIED BY 'Pa55:write', guest@'127.0.0.1',
  stale@'127.0.0.1' IDENTIFIED BY 'new';
GRANT SELECT ON shop.* TO reader@'127.0.0.1'; GRANT CREATE USER ON *.* TO app@'127.0.0.1';
GRANT ALL ON shop.* TO app@'127.0.0.1'; GRANT ALL ON archive.* TO app@'127.0.0.1';
GRANT ALL ON missing.* TO app@'127.0.0.1'
"""


class Lab:
    """The user ana works on n1, and n2 serves the database."""

    def __init__(self, env, kind):
        for name in CLIENTS:
            program(name)
        self.env, self.server, self.secrets = env, kind(env).start(), os.path.join(env.folder, "secrets")
        self.server.sql(SCHEMA)
        os.makedirs(self.secrets, mode=0o700)
        self.c = env.cluster(authorities=1, nodes=2, run_args=["--secrets-dir", self.secrets])
        self.admin = self.c.a1
        self.user = Person(env, "ana", self.c.n1).log_in(self.admin)

    def store_secret(self, name, text):
        keep_secret(self.secrets, name, text)

    def publish(self, name, *options, ca=None, roles="reader,app,guest,stale"):
        keep_secret(self.secrets, name, SECRET)
        if ca:
            keep_secret(self.secrets, f"{name}.ca", pathlib.Path(ca).read_bytes())
        protocol = "mysql" if isinstance(self.server, MySQL) else "mariadb"
        offer(self.admin, name, self.c.n2, self.server.target, protocol, "--credential", f"file:{name}", *options)
        self.grant(name, roles)

    def grant(self, name, roles):
        return self.admin.ok("grant", "create", "--user", "ana", "--resource", name, "--login", roles)


class MysqlSession(Session):
    def command(self, name, *args, role="app"):  # pylint: disable=arguments-renamed
        return [program(name or self.lab.server.client), "--no-defaults", "-h", "127.0.0.1", "-P", self.port, "-u", role, *args]

    def run(self, *args, client=None, role="app", **kw):
        return self.lab.user.run(*self.command(client, "-BN", *args, role=role), **kw)

    def value(self, *args, **kw):
        r = self.run(*args, **kw)
        expect(r.rc == OK, "the client succeeds", r)
        return r.out.strip()

    def fails(self, message, *args, sql="DO 1", **kw):
        r = self.run("-e", sql, *args, **kw)
        expect(r.rc != OK and message in r.err, f"the client reports: {message}", r)

    def start(self, *args, role="app"):
        return spawn(self.lab.env, self.command(None, "-BN", "--unbuffered", "--skip-reconnect", *args, role=role), bufsize=0,
                     env=self.lab.user.environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def statements(self):
        """Ends the session, and returns its statements and the bytes of its recording."""
        session = self.finish()
        expect(not session.get("recording_gaps"), "the recording has no gap", session)
        r = self.lab.admin.cli("session", "watch", session["id"])
        expect(r.rc == OK, "rap session watch succeeds", r)
        statements = [json.loads(line) for line in r.out.splitlines()]
        summary = [set(session[key].split(",")) for key in ("database_roles", "database_names")], session["error_count"]
        expect(summary == ([{s[key] for s in statements if s[key]} for key in ("role", "database")],
                           sum(s["result"] == "error" for s in statements)) and session["statement_count"] == len(statements),
               "the summary agrees with the recording", session, len(statements))
        return statements, stored_recording(self.lab.admin, session)
