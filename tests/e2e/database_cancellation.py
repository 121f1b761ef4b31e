"""Checks that ending a session stops its statements, for any of the database servers.

The clients speak the protocols themselves, because command-line clients neither pipeline nor send COM_CHANGE_USER."""

import contextlib
import itertools
import socket
import struct
import threading

from lib import LIMIT, expect, items, wait_until

QUICK = "DELETE FROM orders WHERE id = 2"
FAILURE = "cannot cancel a database statement"


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), LIMIT)
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()


class PostgresClient(Client):
    def __init__(self, port):
        super().__init__(port)
        self.socket.sendall(self.message(b"", b"\0\3\0\0user\0app\0database\0shop\0\0"))
        self.wait()

    @staticmethod
    def message(kind, body):
        return kind + struct.pack("!I", len(body) + 4) + body

    def send(self, *statements):
        self.socket.sendall(b"".join(self.message(b"Q", s.encode() + b"\0") for s in statements))

    def wait(self):
        kind = None
        while kind != b"Z":
            kind, length = struct.unpack("!cI", self.input.read(5))
            body = self.input.read(length - 4)
            expect(kind != b"E", "the server reports no error", body)
            if kind == b"K":
                self.id = int.from_bytes(body[:4], "big")

    def close(self):
        """Like libpq, it sends Terminate even while a statement runs."""
        with contextlib.suppress(OSError):
            self.socket.sendall(self.message(b"X", b""))
        super().close()


class MysqlClient(Client):
    """Like common drivers, it allows local files."""

    def __init__(self, port, user="app"):
        super().__init__(port)
        self.id = int.from_bytes(self.read().partition(b"\0")[2][:4], "little")
        self.socket.sendall(self.packet(struct.pack("<IIB23x", 0x28289, 1 << 24, 45) + user.encode() + b"\0\0shop\0", 1))
        self.wait()

    @staticmethod
    def packet(body, sequence=0):
        return struct.pack("<I", len(body) | sequence << 24) + body

    def read(self):
        """The next packet, or b"" if the connection has ended."""
        with contextlib.suppress(ConnectionError):
            return self.input.read(int.from_bytes(self.input.read(4)[:3], "little"))
        return b""

    def send(self, *statements):
        self.socket.sendall(b"".join(self.packet(b"\3" + s.encode()) for s in statements))

    def wait(self):
        answer = self.read()
        expect(answer[:1] == b"\0", "the server reports no error", answer)

    def value(self, expression):
        self.send(f"SELECT {expression}")
        return [self.read() for _ in range(5)][3][1:].decode()

    def change_user(self, user, database=""):
        """Without a password, and with the collation latin1_swedish_ci."""
        self.socket.sendall(self.packet(f"\x11{user}\0\0{database}\0\x08\0".encode()))
        return self.read()


class PostgresEngine:
    protocol, client = "postgres", PostgresClient
    slow = "DELETE FROM orders WHERE id = 1 AND pg_sleep(3600) IS NOT NULL"
    waiting = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND wait_event_type IN ('Timeout', 'Lock') AND client_port > 0"

    def __init__(self, server):
        self.server = server

    def sql(self, text):
        return self.server.value(text, db="shop")


class PoolerEngine(PostgresEngine):
    @staticmethod
    def client(port):
        """Avoids the few random ids that look like a process id, for which the node promises less."""
        while (client := PostgresClient(port)).id <= 1 << 22:
            client.close()
        return client


class MysqlEngine:
    """A prepared transaction locks a row. SLEEP() would notice by itself that its client has gone."""
    protocol, client = "mysql", MysqlClient
    slow = "DELETE FROM orders WHERE id = 1"
    waiting = "SELECT count(*) FROM information_schema.processlist WHERE info LIKE 'DELETE%'"

    def __init__(self, server):
        self.server = server
        self.sql("SET GLOBAL innodb_lock_wait_timeout = 3600; XA START 'lock'; UPDATE orders SET note = 'locked' WHERE id = 1;"
                 "XA END 'lock'; XA PREPARE 'lock'")

    def sql(self, text):
        return self.server.sql(f"USE shop; {text}")


class Scene:
    """A new resource with a grant and an open session. The attributes of the lab are those of DatabaseLab."""
    numbers = itertools.count()

    def __init__(self, lab, engine, *grant_options, port=None, user=None, credential=None):
        self.lab, self.engine, self.user, self.name = lab, engine, user or lab.user, f"cancel{next(self.numbers)}"
        lab.store_secret(self.name, b"app:Pa55:write")
        lab.admin.ok("resource", "create", self.name, "--node", "n2", "--protocol", engine.protocol, "--allow-local", "on",
                     "--target", f"127.0.0.1:{port or engine.server.port}", "--credential", credential or f"file:{self.name}")
        self.grant = lab.admin.ok("grant", "create", "--user", self.user.name, "--resource", self.name, *grant_options)["id"]
        self.port, self.process = self.user.connect(self.name)
        self.clients, self.running = [], 0
        self.others = int(engine.sql(engine.waiting))

    def connect(self):
        self.clients.append(self.engine.client(self.port))
        return self.clients[-1]

    def start(self, *statements, count=1):
        for _ in range(count):
            self.connect().send(*statements or [self.engine.slow])
        self.running += count
        self.wait_for_statements(self.running)
        return self

    def wait_for_statements(self, count):
        wait_until(lambda: int(self.engine.sql(self.engine.waiting)) == self.others + count, f"{count} statements of {self.name} to run")

    def session(self):
        return wait_until(lambda: [s for s in items(self.lab.admin.cli("session", "list", "--all")) if s["resource_name"] == self.name],
                          "the session")[0]

    def revoke(self):
        self.lab.admin.ok("grant", "delete", self.grant, "--yes")
        return self

    def finish(self):
        """Returns whether the audit log has a failed cancellation."""
        self.process.terminate()
        for client in self.clients:
            client.close()
        session = wait_until(lambda: (s := self.session())["closed_at"] and s, "the session to close")
        events = items(self.lab.admin.cli("audit", "list", "--event-type", "access_cancel_failed"))
        return any(e["subject_id"] == session["id"] for e in events)

    def expect_cancelled(self):
        self.wait_for_statements(0)
        expect(not self.finish(), "no failure is reported", self.lab.c.n2.log()[-1000:])
        expect(self.engine.sql("SELECT count(*) FROM orders WHERE id <= 2") == "2", "no statement has committed")

    def expect_failure(self, cause):
        expect(self.finish(), "the audit log has the failure")
        wait_until(lambda: any(FAILURE in line and f"resource={self.name} " in line and cause in line
                               for line in self.lab.c.n2.log().splitlines()), f"the node to log: {cause}")


class Balancer:
    """A TCP proxy. New connections go to the port `backend`."""

    def __init__(self, backend):
        self.backend, self.listener = backend, socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                pair = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.backend))
                for ends in (pair, pair[::-1]):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    @staticmethod
    def copy(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def check_revocation(lab, engine, *grant_options, count=3):
    """Nothing commits: not a pipelined statement, and not one that waits for a lock of the same session."""
    bystander = Scene(lab, engine).start()
    s = Scene(lab, engine, *grant_options).start(engine.slow, QUICK, count=count)
    holder = s.connect()
    for statement in ("BEGIN", QUICK):
        holder.send(statement)
        holder.wait()
    s.start(QUICK).start().clients[-1].close()
    s.revoke().expect_cancelled()
    bystander.clients[0].close()
    bystander.expect_cancelled()


def check_restart(lab, engine):
    """The server must not offer TLS, so that the next process keeps the unrecorded connections."""
    kept = Scene(lab, engine).start()
    idle = kept.connect()
    closed = Scene(lab, engine, "--record", "must").start()
    lab.c.n2.stop()
    lab.c.n2.start()
    closed.wait_for_statements(0)
    idle.send(engine.slow)
    kept.wait_for_statements(2)
    kept.revoke().expect_cancelled()


def check_every_ending(lab, engine, new_user):
    admin = lab.admin

    def device_of(user):
        return next(d["id"] for d in items(admin.cli("device", "list")) if d["login"] == user.name)
    for number, end in enumerate((lambda s: admin.ok("session", "end", s.session()["id"], "--yes"),
                                  lambda s: admin.ok("grant", "set", s.grant, "--record", "must"),
                                  lambda s: admin.ok("user", "disable", s.user.name, "--yes"),
                                  lambda s: admin.ok("device", "revoke", device_of(s.user), "--yes"),
                                  lambda s: admin.ok("resource", "delete", s.name, "--yes"),
                                  lambda s: admin.ok("grant", "set", s.grant, "--for", "3s"),
                                  lambda s: s.process.kill())):
        s = Scene(lab, engine, user=new_user(f"user{number}")).start(engine.slow, QUICK)
        end(s)
        s.expect_cancelled()

    admin.ok("cluster", "update", "--recording-size-mib", "1")
    s = Scene(lab, engine, "--record", "must").start()
    with contextlib.suppress(ConnectionError):
        s.connect().send(f"SELECT 1 /* {'x' * 2_000_000} */")
    s.expect_cancelled()
    with contextlib.closing(Balancer(engine.server.port)) as proxy:
        Scene(lab, engine, port=proxy.port).start(engine.slow, QUICK).revoke().expect_cancelled()
    check_revocation(lab, engine, count=40)
