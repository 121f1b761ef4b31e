"""Each documented connection limit can be reached exactly, and the next connection is refused with the reason."""

import contextlib
import os
import resource
import selectors
import socket
import threading

from access_tests import offer
from lib import NotRun, expect, wait_until
from services import Person

PER_SESSION, HOST_TO_NODE, PER_NODE, PER_HOST = 512, 2000, 4096, 4096
BATCH = 32  # connections that are opened at once


def start_echo(env):
    """Returns the address of an echo server that needs no thread per connection."""
    server = socket.create_server(("127.0.0.1", 0), backlog=PER_NODE)
    selector = selectors.DefaultSelector()
    selector.register(server, selectors.EVENT_READ)
    stop, stopped = socket.socketpair()
    selector.register(stopped, selectors.EVENT_READ)

    def serve():
        while True:
            for key, _ in selector.select():
                s = key.fileobj
                if s is stopped:
                    for other in list(selector.get_map().values()):
                        other.fileobj.close()
                    selector.close()
                    return
                if s is server:
                    selector.register(server.accept()[0], selectors.EVENT_READ)
                elif not echo_once(s):
                    selector.unregister(s)
                    s.close()
    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    env.at_end += [stop.close, thread.join]
    return f"127.0.0.1:{server.getsockname()[1]}"


def echo_once(s):
    try:
        return s.send(s.recv(16)) > 0
    except OSError:
        return False


def count_answered(sockets):
    for s in sockets:
        with contextlib.suppress(ConnectionError):
            s.sendall(b"e")
    answered = 0
    for s in sockets:
        with contextlib.suppress(ConnectionError):
            answered += s.recv(1) == b"e"
    return answered


class Session:
    """One `rap connect`, and the connections that are open through it."""

    def __init__(self, user):
        self.sockets = []
        self.port, self.process = user.connect("db1")
        os.set_blocking(self.process.stderr.fileno(), False)
        self.messages = ""
        user.env.at_end.append(lambda: [s.close() for s in self.sockets])

    def open_one(self):
        try:
            s = socket.create_connection(("127.0.0.1", self.port), timeout=30)
        except ConnectionResetError:
            return False
        if not count_answered([s]):
            s.close()
            return False
        self.sockets.append(s)
        return True

    def stderr(self):
        self.messages += (self.process.stderr.read() or b"").decode()
        return self.messages

    def expect_refusal(self, reason):
        expect(not self.open_one(), f"the next connection is refused: {reason}")
        wait_until(lambda: expect(reason in self.stderr(), "another message", self.messages) or True, repr(reason))


def open_connections(user, count):
    """Opens that many connections in as few sessions as possible. The last session has room for another."""
    sizes = [PER_SESSION] * (count // PER_SESSION) + [count % PER_SESSION]
    sessions = [Session(user) for _ in sizes]
    for session, size in zip(sessions, sizes):
        while (left := size - len(session.sockets)) > 0:
            batch = [socket.create_connection(("127.0.0.1", session.port), timeout=60) for _ in range(min(left, BATCH))]
            session.sockets += batch
            expect(count_answered(batch) == len(batch), f"{user.name}: {len(session.sockets)} connections of a session are answered",
                   session.stderr())
    return sessions


def test_every_connection_limit_is_reached_exactly_and_refused_beyond(env):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < 3 * PER_NODE:
        raise NotRun(f"it needs {3 * PER_NODE} open files, and the hard limit is {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    env.at_end.append(lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard)))
    c = env.cluster(authorities=1, nodes=2)
    offer(c.a1, "db1", c.n2, start_echo(env))
    sessions = []

    def add_user(node, count):
        user = Person(env, f"user{len(sessions)}", node).log_in(c.a1, "db1")
        sessions.extend(open_connections(user, count))
        return sessions[-1]

    def total():
        return sum(len(s.sockets) for s in sessions)

    def share(limit):
        return (limit - total() + 1) // 2

    add_user(c.n1, HOST_TO_NODE // 2).expect_refusal("you have 1000 of at most 2000 connections from this host to the serving node")
    sessions[0].expect_refusal("you have 1000 of at most 2000")
    while total() < HOST_TO_NODE:
        add_user(c.n1, share(HOST_TO_NODE))
    add_user(c.n1, 0).expect_refusal("the limit of 2000 connections from this host to the serving node is reached")

    # Connections that begin on the serving node do not cross the overlay. All of these users are one Unix user.
    first = len(sessions)
    add_user(c.n2, share(PER_NODE)).expect_refusal("you have 1048 of at most 4096 connections through the serving node")
    sessions[first].expect_refusal("the limit of 512 connections per session is reached")
    while (left := HOST_TO_NODE + PER_HOST // 2 - total()) > 0:
        add_user(c.n2, min(left, share(PER_NODE)))
    add_user(c.n2, 0).expect_refusal("you have 2048 of at most 4096 connections from this host,")

    while total() < PER_NODE:
        add_user(c.a1, share(PER_NODE))
    late = add_user(c.a1, 0)
    late.expect_refusal("the limit of 4096 connections through the serving node is reached")

    expect(sum(count_answered(s.sockets) for s in sessions) == PER_NODE, "every connection still works")
    sessions[0].sockets.pop().close()
    wait_until(late.open_one, "a closed connection to make room")
    expect(not any("lost the path" in s.stderr() for s in sessions), "no refusal is reported as a lost path")
