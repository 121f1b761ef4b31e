"""The recorded database and Kubernetes sessions that release 76be9ee4 introduced, for the upgrade tests."""

import http.client
import http.server
import itertools
import json
import pathlib
import subprocess
import threading

from database_drivers import PSYCOPG
from kubernetes_lab import KubernetesLab
from lib import LIMIT, OK, Failure, NotRun, expect, parse_json, run_rap, wait_until
from mysql_servers import MariaDB, program
from pg import Postgres, binary
from services import Person, Web, spawn
from upgrading import Feature

PAUSE_S = 0.3  # between the notes of a session


class Writer(threading.Thread):
    """Stores numbered notes through a client program, and starts that again if its connection closes."""

    def __init__(self, service, port):
        super().__init__(daemon=True)
        self.service, self.port, self.done = service, port, threading.Event()
        self.acknowledged, self.connections = [], 0
        service.env.at_end.insert(0, self.done.set)
        self.start()

    def run(self):
        service, notes = self.service, (f"note-{n}." for n in itertools.count())
        while not self.done.wait(PAUSE_S):
            client = spawn(service.env, service.client(self.port), env=service.user.environ, bufsize=0,
                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            self.connections += 1
            while not self.done.wait(PAUSE_S) and self.store(client, note := next(notes)):
                self.acknowledged.append(note)
            client.stdin.close()
            client.wait()

    def store(self, client, note):
        try:
            client.stdin.write(f"{self.service.command(note)}\n".encode())
        except BrokenPipeError:
            return False
        return client.stdout.readline() == f"{note}\n".encode()

    def wait_for_notes(self):
        """Waits for a note that is sent after this call."""
        count = len(self.acknowledged)
        wait_until(lambda: len(self.acknowledged) > count + 1, f"the session to {self.service.NAME} to store a note", 60)

    def finish(self):
        self.done.set()
        self.join(LIMIT)
        expect(not self.is_alive(), f"the client of {self.service.NAME} ends")


class RecordedService(Feature):
    """A resource whose serving node logs the user in with the role "app", and records the session.

    During a rolling upgrade, the user writes without a break. The session survives every upgrade, and so does its
    connection, except that of the serving node (docs/access/databases.md, docs/access/kubernetes.md)."""

    NAME = PROTOCOL = ""
    PLAYBACK = "json"  # the output format in which a recording shows the notes

    def __init__(self, d, target, secret):
        super().__init__(d)
        a1, self.process, self.writer, self.connections = self.c.a1, None, None, 1
        d.keep_secret(self.NAME, secret)
        d.offer(self.NAME, target, self.PROTOCOL, "--credential", f"file:{self.NAME}", "--record", "must")
        self.user = Person(self.env, f"{self.NAME}-user", self.c.n1).log_in(a1)
        self.grant = a1.ok("grant", "create", "--user", self.user.name, "--resource", self.NAME, "--login", "app")
        self.first = self.record(a1, "first-note", self.use_first_session)

    def client(self, port):
        """The command line of a program that runs each line of its input."""
        raise NotImplementedError

    def command(self, note):
        """A line for the client that stores the note and prints it."""
        raise NotImplementedError

    def stored(self):
        """The notes, as the service's own administrator sees them."""
        raise NotImplementedError

    def use_first_session(self, port):
        """Adds to the recording that the release writes."""

    def sessions(self, via):
        return [s for s in via.get("/v1/sessions?order=newest&status=recorded")["items"] if s["resource_name"] == self.NAME]

    def close(self, via, process, known):
        """Closes the only session that is not among `known`, and returns it when its recording is stored."""
        process.terminate()
        process.wait()
        session, = wait_until(lambda: [s for s in self.sessions(via) if s["id"] not in known and s["closed_at"] and s["recording_sha256"]],
                              f"the recording of {self.NAME} to be stored", 60)
        expect(session["recording_status"] == "complete", "the recording is complete", session)
        return session

    def store_once(self, note, prepare=None):
        """Returns the result of the client, and the process of `rap connect`."""
        port, process = self.user.connect(self.NAME)
        if prepare:
            prepare(port)
        return self.user.run(*self.client(port), stdin=f"{self.command(note)}\n"), process

    def record(self, via, note, prepare=None):
        known = {s["id"] for s in self.sessions(via)}
        r, process = self.store_once(note, prepare)
        expect(r.rc == OK and r.out == f"{note}\n", f"the user stores a note in {self.NAME}", r)
        return self.close(via, process, known)

    def expect_kept(self, via, session, notes):
        r = run_rap(via.rap, "session", "watch", session["id"], "-o", self.PLAYBACK, "--data-dir", via.dir)
        lost = [note for note in notes if note not in r.out]
        expect(r.rc == OK and not lost, f"the recording of {self.NAME} has each note", lost, r)
        expect(not (lost := set(notes) - set(self.stored())), f"{self.NAME} has each acknowledged note", lost)

    def open_sessions(self):
        port, self.process = self.user.connect(self.NAME)
        self.writer = Writer(self, port)
        self.writer.wait_for_notes()
        return {}

    def expect_sessions(self, upgraded):
        self.writer.wait_for_notes()
        if upgraded is self.d.server:
            self.connections = self.writer.connections
        expect(self.writer.connections == self.connections, f"the connection to {self.NAME} survives the upgrade of {upgraded.name}")

    def expect_access(self):
        self.expect_kept(self.c.a1, self.first, ["first-note"])

    def expect_changes(self, via):
        if self.writer is not None:
            self.writer.finish()
            self.expect_kept(via, self.close(via, self.process, {self.first["id"]}), self.writer.acknowledged)
        self.expect_kept(via, self.record(via, "last-note"), ["last-note"])
        via.ok("grant", "set", self.grant["id"], "--login", "reader")

        def is_refused():
            r, process = self.store_once("forbidden")
            process.terminate()
            process.wait()
            return r.rc != OK
        wait_until(is_refused, f"the user to lose the role app in {self.NAME}")


class Database(RecordedService):
    SECRET = b"reader:one\napp:two\n"

    def __init__(self, d, target):
        # A recording sums up a long series of INSERTs that differ only in their values, so two spellings alternate.
        self.tables = itertools.cycle(("notes", "notes (note)"))
        super().__init__(d, target, self.SECRET)
        self.listed = self.first_statements()

    def first_statements(self):
        r = self.c.a1.cli("session", "watch", self.first["id"])
        expect(r.rc == OK, "the release's recording plays", r)
        return [json.loads(line) for line in r.out.splitlines()]

    def command(self, note):
        return f"INSERT INTO {next(self.tables)} VALUES ('{note}') RETURNING note;"

    def expect_access(self):
        super().expect_access()
        listed = self.first_statements()
        expect(len(listed) == len(self.listed) and all(old.items() <= new.items() for old, new in zip(self.listed, listed)),
               "the statements are listed as the release listed them", self.listed, listed)
        r = self.c.a1.cli("session", "watch", "--resource", self.NAME, "--search", "first-note")
        expect(self.first["id"] in r.out, "a search finds the release's statement", r)
        summary = self.c.a1.ok("session", "show", self.first["id"])
        expect(summary["database_roles"] == "app" and summary["statement_count"] == self.first["statement_count"] > 0,
               "the session has its summary", summary)


class PostgresDatabase(Database):
    NAME, PROTOCOL = "pg", "postgres"

    def __init__(self, d):
        self.server = Postgres(d.env, "notes", tcp=True).start(fsync="off")
        self.server.psql("CREATE ROLE reader LOGIN; CREATE ROLE app LOGIN; CREATE TABLE notes (note text); "
                         "ALTER TABLE notes OWNER TO app", db="postgres")
        super().__init__(d, f"127.0.0.1:{self.server.port}")

    def use_first_session(self, port):
        """The release records binary parameters without their types, and long ones without a hash."""
        try:
            PSYCOPG.ok(self.user, port, ("SELECT ?, ?, ?, ?", [(17, b"\0\xff", None, "long " * 100)]), database="postgres")
        except NotRun as missing:
            self.env.skip_part("binary parameters", str(missing))

    def client(self, port):
        return [binary("psql"), "-XAtwq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", port, "-U", "app", "postgres"]

    def stored(self):
        return self.server.value("SELECT note FROM notes", db="postgres").split()


class MariaDatabase(Database):
    NAME, PROTOCOL = "maria", "mariadb"

    def __init__(self, d):
        self.server = MariaDB(d.env).start(tls=False)
        self.server.sql("CREATE DATABASE shop; CREATE TABLE shop.notes (note TEXT); CREATE USER reader@'127.0.0.1' IDENTIFIED BY 'one', "
                        "app@'127.0.0.1' IDENTIFIED BY 'two'; GRANT ALL ON shop.* TO app@'127.0.0.1'")
        super().__init__(d, self.server.target)

    def client(self, port):
        return [program("mariadb"), "--no-defaults", "-BN", "--unbuffered", "-h", "127.0.0.1", "-P", port, "-u", "app", "shop"]

    def stored(self):
        return self.server.sql("SELECT note FROM shop.notes").split()


class KubernetesExec(RecordedService):
    """A shell in a pod of `d.lab`."""

    NAME, PROTOCOL, PLAYBACK = "k8s", "kubernetes", "table"

    def __init__(self, d):
        self.lab = d.lab
        self.lab.create_role("app", ["*"], ["*"])
        self.lab.bind("app", "Group", "rap:app")
        d.keep_secret(f"{self.NAME}.ca", pathlib.Path(self.lab.ca_file).read_bytes())
        super().__init__(d, self.lab.target, self.lab.token().encode())

    def client(self, port):
        return [KubernetesLab.kubectl_program, f"--server=http://127.0.0.1:{port}", "exec", "-i", "box", "--", "sh"]

    def command(self, note):
        return f"echo {note} >> /tmp/notes && echo {note}"

    def stored(self):
        return self.lab.kubectl("exec", "box", "--", "cat", "/tmp/notes").split()


class KubernetesGroups(Feature):
    """A real API server takes too long for every upgrade test. This stand-in answers with the headers that it got."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps([self.headers.get_all(name) for name in ("Authorization", "Impersonate-User", "Impersonate-Group")]).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    def __init__(self, d):
        super().__init__(d)
        web = Web(self.env, "localhost")
        web.server.RequestHandlerClass = self.Handler
        d.keep_secret("kube", b"the-token")
        d.keep_secret("kube.ca", pathlib.Path(web.ca).read_bytes())
        d.offer("kube", f"localhost:{web.port}", "kubernetes", "--credential", "file:kube")
        self.kim = Person(self.env, "kim", self.c.n1).log_in(self.c.a1)
        self.grant = self.c.a1.ok("grant", "create", "--user", "kim", "--resource", "kube", "--login", "viewers")

    def has_group(self, group, user):
        port, process = user.connect("kube")
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=LIMIT)
        try:
            connection.request("GET", "/api")
            seen = parse_json(connection.getresponse().read().decode())
        except (ConnectionError, http.client.HTTPException) as e:  # A connection closes when it loses its group.
            raise Failure(f"the connection to kube closed: {e!r}") from e
        finally:
            connection.close()
            process.terminate()
            process.wait()
        expect(seen == [["Bearer the-token"], [f"rap:{user.name}"], [f"rap:{group}"]], "the serving node impersonates the user", seen)
        return True

    def expect_access(self):
        self.has_group("viewers", self.kim)

    def expect_changes(self, via):
        via.ok("grant", "set", self.grant["id"], "--login", "editors")
        wait_until(lambda: self.has_group("editors", self.kim), "the user to get the grant's new group")
