"""What goes through a connection is whole, or both programs hear that it is not."""

import contextlib
import fcntl
import getpass
import os
import signal
import socket
import struct
import subprocess
import termios
import threading
import time

from access_tests import offer
from lib import OK, expect, wait_until
from pg import ADMIN, Postgres, stat_of
from services import Person, Sshd, spawn

MIB = 1 << 20
RESET = struct.pack("ii", 1, 0)


def unacknowledged(s):
    """Bytes that were sent and are not at the other end yet."""
    return struct.unpack("i", fcntl.ioctl(s, termios.TIOCOUTQ, b"\0" * 4))[0]


class Service:
    """Calls `serve` with each connection; what it returns is in `done`."""

    def __init__(self, env, serve):
        self.server, self.serve, self.done = socket.create_server(("127.0.0.1", 0), backlog=512), serve, []
        self.target = f"127.0.0.1:{self.server.getsockname()[1]}"
        env.at_end.append(self.server.close)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, _ = self.server.accept()
            except OSError:
                return
            threading.Thread(target=lambda c=client: self.done.append(self.serve(c)), daemon=True).start()


def read_all(s, pause_s=0.0, got=None):
    """All that comes, and whether it ended as it should. got: a bytearray where others see it come."""
    got = bytearray() if got is None else got
    with s:
        try:
            while data := s.recv(20000):
                got.extend(data)
                if pause_s:
                    time.sleep(pause_s)
        except OSError:
            return bytes(got), False
    return bytes(got), True


def numbered(size, offset=0):
    return b"".join(b"%015d\n" % i for i in range(offset // 16, (offset + size) // 16))


def test_a_program_ends_as_its_server_does(env):
    """The server's process is killed, or resets the connection: within a second ssh and curl know."""
    c = env.cluster(authorities=1, nodes=2)
    sshd = Sshd(env)

    def half(s):
        s.recv(65536)
        s.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + b"row\n" * 1000)
        wait_until(lambda: unacknowledged(s) == 0, "the node to have it")
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        s.close()
    offer(c.a1, "web1", c.n2, sshd.target, "ssh")
    offer(c.a1, "export", c.n2, Service(env, half).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1", "export")
    p = ops.start("ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "echo there; read -r _; kill -9 $PPID")
    expect(p.stdout.readline() == b"there\n", "the command runs")
    start = time.monotonic()
    p.stdin.write(b"\n")
    p.stdin.flush()
    expect(p.wait(15) == 255, "ssh says that the connection is gone", p.stderr.read())
    expect(time.monotonic() - start < 2, "at once", time.monotonic() - start)
    port, _ = ops.connect("export")
    r = ops.run("curl", "-sS", "-m", "20", f"http://127.0.0.1:{port}/export.csv")
    expect(r.rc == 56 and r.out == "row\n" * 1000, "curl has what came, and says that it broke off", r.rc, r.err)


def test_a_reset_by_the_service_is_not_reported_as_a_lost_path(env):
    """A real loss is reported once for the session, and so is the recovery."""
    c = env.cluster(authorities=1, nodes=2)

    def serve(s):
        while s.recv(1) == b"k":
            s.sendall(b"k")
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        s.close()
    offer(c.a1, "db1", c.n2, Service(env, serve).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    port, connect = ops.connect("db1")

    def send(byte):
        s = socket.create_connection(("127.0.0.1", port), timeout=30)
        s.sendall(byte)
        return s

    def messages(process):
        process.terminate()
        return [line for line in process.stderr.read().decode().splitlines() if "lost the path" in line or "reconnected to" in line]
    for _ in range(100):
        expect(read_all(send(b"r")) == (b"", False), "the client sees the reset")
    expect((seen := messages(connect)) == [], "resets cause no message about the path", seen)

    port, connect = ops.connect("db1")
    kept = [send(b"k") for _ in range(3)]
    expect(all(s.recv(1) == b"k" for s in kept), "three connections are open")
    c.n1.stop()
    wait_until(lambda: b"lost the path" in connect.stderr.readline(), "the loss to be reported")
    kept.pop().close()
    c.n1.start()
    line = next(line for line in connect.stderr if not line.startswith(b"rap: the path to"))
    expect(b"reconnected to" in line, "the next message is the recovery", line)
    expect(send(b"k").recv(1) == b"k", "a new connection works")
    expect((seen := messages(connect)) == [], "nothing more is reported", seen)


def children(pid):
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        stat = stat_of(name)
        if stat is not None and int(stat[1]) == pid:
            found += [int(name), *children(int(name))]
    return found


def test_psql_scp_and_rsync_end_when_their_server_is_killed(env):
    """As they do beside it: each is in the middle of something, and knows within two seconds."""
    c = env.cluster(authorities=1, nodes=2)
    sshd, pg = Sshd(env), Postgres(env, tcp=True).start()
    offer(c.a1, "web1", c.n2, sshd.target, "ssh")
    offer(c.a1, "db1", c.n2, f"127.0.0.1:{pg.port}", "postgres")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1", "db1")
    config, big = ops.ssh_config(sshd), os.path.join(env.folder, "big")
    with open(big, "wb") as f:
        f.write(os.urandom(8 * MIB))

    def ends(what, args, begun, kill):
        p = spawn(env, [*ops.prefix, *args], env=ops.environ, cwd=ops.home, stdin=subprocess.DEVNULL,
                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until(begun, f"{what} to be at work")
        kill()  # It first searches /proc for the server's processes.
        start = time.monotonic()
        rc = p.wait(20)
        expect(rc not in (OK, None) and time.monotonic() - start < 2, f"{what} ends", rc, time.monotonic() - start)

    def comes(name):
        return lambda: any(n.lstrip(".").startswith(name) and os.path.getsize(os.path.join(ops.home, n)) > 0
                           for n in os.listdir(ops.home))

    def kill_sshd():
        for pid in children(sshd.process.pid):
            with contextlib.suppress(ProcessLookupError):  # it exits by itself when its parent is killed
                os.kill(pid, signal.SIGKILL)
    ends("scp", ["scp", "-q", "-l", "2000", "-F", config, f"web1:{big}", "by-scp"], comes("by-scp"), kill_sshd)
    ends("rsync", ["rsync", "--bwlimit=200", "-e", f"ssh -F {config}", f"web1:{big}", "by-rsync"], comes("by-rsync"), kill_sshd)
    asleep = "SELECT count(*) = 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(30)' AND state = 'active'"
    ends("psql", [env.client, "connect", "db1", "--", "psql", "-X", "-U", ADMIN, "-d", "postgres", "-c", "SELECT pg_sleep(30)"],
         lambda: pg.value(asleep, db="postgres") == "t", pg.kill9)


def test_a_pipe_that_others_share_stays_as_it_was(env):
    c = env.cluster(authorities=1, nodes=2)
    service = Service(env, lambda s: s.sendall(b"bye") or s.close())
    offer(c.a1, "db1", c.n2, service.target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    ours, theirs = os.pipe()
    source, keep = os.pipe()
    p = ops.start("connect", "db1", "--stdio", stdin=source, stdout=theirs)
    expect(os.read(ours, 10) == b"bye", "the service speaks")
    expect(os.get_blocking(theirs) and os.get_blocking(source), "both wait, as before")
    os.close(theirs)
    expect(os.read(ours, 10) == b"", "the end is told while there may still be something to say")
    os.close(keep)
    expect(p.wait(10) == OK, "it ends", p.stderr.read())


def test_an_upload_is_whole_when_the_node_behind_the_service_is_restarted(env):
    c = env.cluster(authorities=1, nodes=2)
    data, got, restarted = bytearray(numbered(12 * MIB)), bytearray(), threading.Event()
    service = Service(env, lambda s: read_all(s, 0.002, got))
    offer(c.a1, "up1", c.n2, service.target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "up1")
    port, _ = ops.connect("up1")
    s = socket.create_connection(("127.0.0.1", port), timeout=60)

    def send():
        s.sendall(data)
        while not restarted.is_set():
            data.extend(more := numbered(MIB, len(data)))
            s.sendall(more)
        s.shutdown(socket.SHUT_WR)
    sender = threading.Thread(target=send, daemon=True)
    sender.start()
    for _ in range(3):
        before = len(got)
        wait_until(lambda n=before: len(got) > n + MIB, "more of it to come")
        c.n2.stop()
        c.n2.start()
    restarted.set()
    wait_until(lambda: service.done, "the service to have it all", 60)
    sender.join(10)
    (_, ended), = service.done
    same = len(data) if got == data else next((i for i, (a, b) in enumerate(zip(got, data)) if a != b), min(len(got), len(data)))
    expect(ended and got == data, "every byte, once", len(got), same)


def test_nobody_takes_a_part_for_the_whole_when_the_node_in_between_is_killed(env):
    c = env.cluster(authorities=1, nodes=2)
    got = bytearray()
    service = Service(env, lambda s: read_all(s, got=got))
    offer(c.a1, "up1", c.n2, service.target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "up1")
    port, _ = ops.connect("up1")
    s = socket.create_connection(("127.0.0.1", port), timeout=30)
    s.sendall(b"half of it")
    wait_until(lambda: got == b"half of it", "the service to have that")
    c.n2.kill9()
    wait_until(lambda: service.done, "the service to hear of it")
    expect(service.done == [(b"half of it", False)], "a reset, not an end", service.done)
    c.n2.start()
    expect(read_all(s) == (b"", False), "the person's program hears a reset, too")


def test_a_stopped_program_misses_no_small_message(env):
    """They come one by one, more than there is room for between the two."""
    total = 300000
    c = env.cluster(authorities=1, nodes=2)

    def speak(s):
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        s.recv(1)
        try:
            for i in range(total):
                s.sendall(b"%015d\n" % i)
        except OSError:
            return False
        s.close()
        return True
    offer(c.a1, "log1", c.n2, Service(env, speak).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "log1")
    out = os.path.join(env.folder, "out")
    with open(out, "wb") as f:
        p = ops.start("connect", "log1", "--stdio", stdout=f)
        p.stdin.write(b"x")
        p.stdin.flush()
        wait_until(lambda: os.path.getsize(out) > 0, "it to begin")
        p.send_signal(signal.SIGSTOP)
        time.sleep(8)  # the accident is that nobody reads for so long
        p.send_signal(signal.SIGCONT)
        p.stdin.close()
        expect(p.wait(60) == OK, "it ends as it should")
    with open(out, "rb") as f:
        expect(f.read() == numbered(16 * total), "every line, once")
