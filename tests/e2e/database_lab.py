"""A PostgreSQL server behind a serving node that injects its credentials, for the tests and the benchmark."""

import json
import os
import pathlib
import shlex

from access_tests import offer
from lib import OK, expect, free_port, items, wait_until
from pg import Postgres, binary
from secret_tests import keep_secret
from services import Person, spawn

PASSWORD = "Pa55:write"
PGBOUNCER = "/usr/sbin/pgbouncer"
# As an editor on Windows saves it.
SECRET = "\ufeffreader:Pa55 read \r\n\r\n# for approved changes\r\napp:Pa55:write\r\n".encode()
SCHEMA = """
CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders SELECT generate_series(1, 100);
ALTER TABLE orders OWNER TO app; GRANT SELECT ON orders TO reader
"""


class DatabaseLab:
    """The database `shop` has the roles `reader` and `app`. Users work on n1, and the other nodes have the secret `db`."""

    def __init__(self, env, nodes=2, prepare=None, secret=SECRET):
        self.env, self.secrets = env, os.path.join(env.folder, "secrets")
        self.program = os.path.join(env.folder, "secrets-program")
        keep_secret(self.secrets, "db", secret)
        keep_secret(env.folder, "secrets-program", b"#!/bin/sh\n", 0o700)
        self.c = env.cluster(authorities=1, nodes=nodes,
                             run_args=["--secrets-dir", self.secrets, "--secrets-program", self.program])
        self.admin, self.pg = self.c.a1, Postgres(env, tcp=True)
        pathlib.Path(self.pg.data, "pg_hba.conf").write_text("local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
                                                             "host replication all 127.0.0.1/32 scram-sha-256\n")
        if prepare:
            prepare(self.pg)
        self.pg.start(fsync="off")
        self.pg.psql("CREATE ROLE reader LOGIN PASSWORD 'Pa55 read';"
                     "CREATE ROLE app LOGIN CREATEROLE REPLICATION PASSWORD 'Pa55:write'", db="postgres")
        self.pg.psql("CREATE DATABASE shop OWNER app", db="postgres")
        self.pg.psql(SCHEMA, db="shop")
        self.user = Person(env, "ana", self.c.n1).log_in(self.admin)
        self.user.environ["PGDATABASE"] = "shop"

    def store_secret(self, name, text):
        keep_secret(self.secrets, name, text)

    def publish(self, name, *options, credential="file:db", roles="reader,app", target=None):
        offer(self.admin, name, self.c.n2, target or f"127.0.0.1:{self.pg.port}", "postgres", "--credential", credential, *options)
        self.admin.ok("grant", "create", "--user", "ana", "--resource", name, *(["--login", roles] if roles else []))

    def open(self, name):
        return Session(self, name)

    def statements(self, session):
        return list_statements(self.admin, session)

    def audited(self, session_id):
        return [e for e in items(self.admin.cli("audit", "list")) if e["subject_id"] == session_id]


class Session:
    """A running `rap connect`."""

    def __init__(self, lab, resource):
        self.lab, self.resource = lab, resource
        self.earlier_ids = {s["id"] for s in self.recorded_sessions()}
        self.port, self.process = lab.user.connect(resource)

    def recorded_sessions(self):
        """Newest first. A session appears only when the authority has committed the serving node's report."""
        return [s for s in self.lab.admin.get("/v1/sessions?order=newest&status=recorded")["items"] if s["resource_name"] == self.resource]

    def command(self, program, *args, role="app"):
        return [binary(program), "-h", "127.0.0.1", "-p", str(self.port), "-U", role, *map(str, args)]

    def psql(self, *statements, role="app", **kw):
        return self.lab.user.run(*self.command("psql", "-XAtwq", *(f"--command={s}" for s in statements), role=role), **kw)

    def value(self, *statements, **kw):
        r = self.psql(*statements, **kw)
        expect(r.rc == OK, "psql succeeds", r)
        return r.out.strip()

    def copy_both_ways(self, size_mib):
        """Copies rows of 1 KiB to the server and back. Returns how many MiB the serving node's peak memory has grown."""
        def peak_mib():
            status = pathlib.Path(f"/proc/{self.lab.c.n2.process.pid}/status").read_text()
            return int(status.partition("VmHWM:")[2].split()[0]) / 1024
        self.value("CREATE UNLOGGED TABLE bulk (line text)")
        before, rows, psql = peak_mib(), size_mib * 1024, shlex.join(self.command("psql", "-XAtwq"))
        copied = self.lab.user.ok("sh", "-ec", f"""
            yes {'x' * 1023} | head -n {rows} | {psql} -c "COPY bulk FROM STDIN"
            {psql} -c "COPY (SELECT repeat('x', 1023) FROM generate_series(1, {rows})) TO STDOUT" | wc -c""", timeout=900)
        expect(int(copied) == size_mib << 20, "all rows arrive", copied)
        return peak_mib() - before

    def finish(self):
        """Ends the session, and returns its API object once the recording is stored."""
        self.process.terminate()
        self.process.wait()

        def stored():
            latest = [s for s in self.recorded_sessions() if s["id"] not in self.earlier_ids][:1]
            return latest and latest[0]["closed_at"] and latest[0]["recording_sha256"] and latest[0]
        return wait_until(stored, "the recording to be stored", limit=120)


def start_pgbouncer(lab, mode="session"):
    """The default is session pooling, because RAP also gives each client its own connection to the server."""
    port, folder = free_port(), pathlib.Path(lab.pg.dir)
    (folder / "users").write_text(f'"app" "{PASSWORD}"\n')
    (folder / "pgbouncer.ini").write_text(
        f"[databases]\nshop = host=127.0.0.1 port={lab.pg.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n"
        f"unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {folder}/users\npool_mode = {mode}\n")
    spawn(lab.env, [PGBOUNCER, "--quiet", *(["--user", "postgres"] if lab.pg.user else []), folder / "pgbouncer.ini"])
    wait_until(lambda: lab.user.run(binary("pg_isready"), "-h", "127.0.0.1", "-p", port).rc == OK, "pgbouncer")
    return port


def list_statements(admin, session):
    r = admin.cli("session", "watch", session["id"])
    expect(r.rc == OK, "rap session watch succeeds", r)
    return sorted(map(json.loads, r.out.splitlines()), key=lambda s: s["number"])


def stored_recording(admin, session):
    return b"".join(path.read_bytes() for path in sorted(pathlib.Path(admin.dir, "recordings").glob(f"{session['id']}.cast*")))


def recorded_events(admin, session):
    """Yields the events of a stored recording as "VERB NAME TEXT"."""
    lines = stored_recording(admin, session).splitlines()[1:]
    yield from (data.partition(" ")[2] for _, kind, data in map(json.loads, lines) if kind == "e")
