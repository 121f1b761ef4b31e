"""An API server closes its connection while a slow client has yet to read the end of the response."""

import contextlib
import fcntl
import itertools
import os
import socket
import ssl
import struct
import termios
import threading
import time

from access_tests import offer, read
from audit_feed_tests import server_certificate
from computer_tests import Computer
from lib import LIMIT, expect, free_port, in_parallel, wait_until
from secret_tests import keep_secret, restart_with

FRAME = b"\x82\x7e\x80\x01\x01" + os.urandom(0x8000)  # a WebSocket message for standard output
PING = b"\x89\x80\0\0\0\0"
UPGRADE = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
PAUSE_S = 22  # longer than the timers with which a node closes a finished connection


class ClosingServer:
    """The request /api/v1/namespaces/ENDING/pods/FRAMES/exec gets that many frames. The server closes the connection when
    the node's kernel has acknowledged them, because a reset discards what the server has not sent."""

    def __init__(self, cert, key):
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(cert, key)
        self.listener, self.closed = socket.create_server(("127.0.0.1", 0)), set()
        self.target = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.respond, args=(self.listener.accept()[0],), daemon=True).start()

    def respond(self, plain):
        with self.tls.wrap_socket(plain, server_side=True) as s:
            head = s.recv(65536).decode()
            path = head.split()[1]
            ending, _, frames = path.split("/")[4:7]
            body = FRAME * int(frames)
            status = f"101 Switching Protocols\r\n{UPGRADE}" if UPGRADE in head else f"200 OK\r\nContent-Length: {len(body)}\r\n"
            s.sendall(f"HTTP/1.1 {status}\r\n".encode() + body)
            wait_until(lambda: fcntl.ioctl(s, termios.TIOCOUTQ, bytes(4)) == bytes(4), "the acknowledgement", limit=300)
            s.setblocking(False)
            if ending == "reset":
                s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            else:
                with contextlib.suppress(OSError):
                    while s.recv(65536):
                        pass
            if ending == "notify":
                with contextlib.suppress(OSError):
                    s.unwrap()
        self.closed.add(path)


def test_a_slow_kubernetes_client_gets_all_that_the_server_has_sent(env):
    secrets, (cert, key) = os.path.join(env.folder, "secrets"), server_certificate(env, "api")
    keep_secret(secrets, "k1", b"token")
    keep_secret(secrets, "k1.ca", read(cert))
    server, c = ClosingServer(cert, key), env.cluster(authorities=1, nodes=1, run_args=["--secrets-dir", secrets])
    restart_with(c.a1, "--api", c.a1.address)
    offer(c.a1, "k1", c.n1, server.target, "kubernetes", "--credential", "file:k1", "--record", "must")
    laptop, ports = Computer(env), {"connect": free_port(), "proxy": free_port()}
    laptop.ok("login", c.a1.api_url(), "--code", c.a1.ok("user", "create", "ana", "--grant", "k1")["code"])
    laptop.start("connect", "k1", "--port", ports["connect"]).stdout.readline()
    laptop.start("proxy", "--port", ports["proxy"]).stdout.readline()
    losses = []

    def read_slowly(case):
        command, verb, ending, frames = case
        path, seen, paused = f"/api/v1/namespaces/{ending}/pods/{frames}/{verb}?{command}", bytearray(), False
        with socket.create_connection(("127.0.0.1", ports[command]), timeout=LIMIT) as s:
            def ping_for(seconds):
                for _ in range(round(seconds / 0.05)):
                    with contextlib.suppress(ConnectionError):
                        s.sendall(PING if verb == "exec" and b"\r\n\r\n" in seen else b"")
                    time.sleep(0.05)
            url = f"http://k1.rap{path}" if command == "proxy" else path
            s.sendall(f"GET {url} HTTP/1.1\r\nHost: k1.rap\r\n{UPGRADE if verb == 'exec' else ''}\r\n".encode())
            with contextlib.suppress(ConnectionError):
                while len(seen) < frames * len(FRAME) or not seen.endswith(FRAME):
                    if not (part := s.recv(65536)):
                        break
                    seen += part
                    pauses = not paused and path in server.closed
                    ping_for(PAUSE_S if pauses else 0.05)
                    paused = paused or pauses
        if not paused or seen.partition(b"\r\n\r\n")[2] != FRAME * frames:
            losses.append((case, paused, frames * len(FRAME) - len(seen), bytes(seen[:30])))

    cases = list(itertools.product(ports, ("exec", "log"), ("notify", "close", "reset"), (20, 400)))
    in_parallel(len(cases), cases, read_slowly)
    expect(not losses, "each response is complete, although its server closed early", *losses)
