"""A command that serves a pipe exits when the pipe's reader is gone, whatever it waits for."""

import fcntl
import os
import signal
import socket
import subprocess

from lib import FAILED, LIMIT, OK, Failure, expect, wait_until
from services import Echo, Person, spawn, talk


def publish(c, name, target):
    c.a1.ok("resource", "create", name, "--node", "n1", "--protocol", "tcp", "--target", target, "--allow-local", "on")


def expect_exits(commands):
    """Their standard input stays open, so only the output shows that the consumer is gone."""
    for what, process in commands.items():
        try:
            rc = process.wait(LIMIT)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"{what}: the command outlives its consumer") from e
        expect(rc in (FAILED, -signal.SIGTERM), f"{what}: the command ends because its consumer is gone", rc, process.stderr.read())


def start_with_blocked_output(user):
    """Returns a command and the unread end of its output. The socket has room for only a part of the echo."""
    near, far = socket.socketpair()
    with far:
        far.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1)
        process = user.start("connect", "echo", "--stdio", stdout=far)
    process.stdin.write(bytes(16384))
    process.stdin.flush()
    expect(near.recv(1, socket.MSG_PEEK) == bytes(1), "the echo begins")
    return process, near


def test_connect_stdio_exits_without_its_consumer_but_not_after_a_half_close(env):
    c, echo = env.cluster(authorities=1, nodes=1), Echo(env)
    with socket.create_server(("127.0.0.1", 0)) as slow:
        publish(c, "echo", echo.target)
        publish(c, "slow", f"127.0.0.1:{slow.getsockname()[1]}")
        ops = Person(env, "ops", c.a1).log_in(c.a1, "echo", "slow")
        asking = ops.start("connect", "slow", "--stdio")
        asking.stdin.close()
        slow.settimeout(LIMIT)
        service = slow.accept()[0]
    idle, resuming = (ops.start("connect", "echo", "--stdio") for _ in range(2))
    near, far = socket.socketpair()
    on_socket = ops.start("connect", "echo", "--stdio", stdin=far, stdout=far)
    far.close()
    near.sendall(b"x")
    expect(near.recv(1) == b"x" and talk(idle) == talk(resuming) == b"hello\n", "the connections work")
    writing, unread = start_with_blocked_output(ops)

    idle.stdout.close()
    expect_exits({"connected": idle})
    wait_until(lambda: echo.open == 3, "the service's connection to close")
    with service:
        expect(service.recv(1) == b"", "the service sees the half-close")
        service.sendall(b"answer")
    expect(asking.stdout.read() == b"answer" and asking.wait(LIMIT) == OK, "a late answer arrives after a half-close")

    c.stop_all()
    for process in (resuming, on_socket, writing):
        expect(b"lost the path" in process.stderr.readline(), "the command notices the outage")
    resuming.stdout.close()
    near.close()
    unread.close()
    expect_exits({"resuming": resuming, "resuming on a socket": on_socket, "blocked in its last write": writing})


def test_commands_that_wait_exit_without_their_consumer(env):
    c = env.cluster(authorities=1, nodes=1)
    publish(c, "vault", Echo(env).target)
    ops = Person(env, "ops", c.a1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "vault", "--reviewers", "admins")
    waiting = {"waiting for approval": ops.start("connect", "vault", "--stdio", "--reason", "audit"),
               "following": spawn(env, [env.rap, "audit", "list", "--follow", "--event-type", "user_created", "-o", "json",
                                        "--data-dir", c.a1.dir], stdout=subprocess.PIPE, stderr=subprocess.PIPE)}
    wait_until(lambda: c.a1.get("/v1/access-requests")["items"], "the access request")
    expect(b"user_created" in waiting["following"].stdout.readline(), "the only event is printed")
    for process in waiting.values():
        process.stdout.close()
    expect_exits(waiting)

    c.a1.freeze()
    waiting = {" ".join(args): ops.start(*args)
               for args in (("connect", "vault", "--stdio"), ("connect", "vault", "--", "true"), ("ssh", "vault"))}
    for process in waiting.values():
        process.stdout.close()
    expect_exits(waiting)


def test_connect_stdio_prints_the_cause_although_ssh_hangs_up_at_once(env):
    """A full pipe holds the command between the end of its output and its message. That is when ssh sends SIGHUP."""
    c = env.cluster(authorities=1, nodes=1)
    publish(c, "echo", Echo(env).target)
    ops = Person(env, "ops", c.a1).log_in(c.a1, "echo")
    reading, writing = os.pipe()
    os.write(writing, b"\n" * fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ))
    proxy = ops.start("connect", "echo", "--stdio", stderr=writing)
    os.close(writing)
    with open(reading, "rb") as errors:
        expect(talk(proxy) == b"hello\n", "the connection works")
        c.a1.ok("lease", "revoke", c.a1.get("/v1/leases")["items"][0]["id"])
        expect(proxy.stdout.read() == b"", "the output ends")
        proxy.send_signal(signal.SIGHUP)
        message = errors.read().strip()
    expect(b"revoked" in message, "the user learns the cause", message, proxy.wait(LIMIT))
