"""The servers of a failover drill. The targets of resources are on the office network, and the rest is on the internet."""

import contextlib
import http.server
import os
import pathlib
import socketserver
import subprocess
import sys
import threading

from lib import LIBC, expect, wait_until
from namespace_sockets import CLONE_NEWNET, call_in
from pg import Postgres
from services import Sshd, spawn
from vnc_server import PASSWORD, start_x

OFFICE_HOST, INTERNET_HOST, RESOLVER, PUBLIC_ANSWER = "10.20.0.9", "203.0.113.9", "203.0.113.53", "203.0.113.80"
GREETER_PORT, WIKI_PORT, VNC_PORT = 7000, 8080, 5900
DESKTOP_NAME = "drill desktop"


@contextlib.contextmanager
def entered(space):
    """Moves this thread into the namespace. Unlike with call_in, the processes that it starts there outlive the block."""
    with open("/proc/thread-self/ns/net", "rb") as previous, open(f"/run/netns/{space}", "rb") as wanted:
        expect(LIBC.setns(wanted.fileno(), CLONE_NEWNET) == 0, f"the test enters {space}")
        try:
            yield
        finally:
            expect(LIBC.setns(previous.fileno(), CLONE_NEWNET) == 0, f"the test leaves {space}")


class Greeter(socketserver.StreamRequestHandler):
    """Answers a line with the server's address, the client's address and that line."""

    def handle(self):
        line = self.rfile.readline()
        self.wfile.write(f"{self.server.server_address[0]} {self.client_address[0]} ".encode() + line)


class Wiki(http.server.BaseHTTPRequestHandler):
    def do_GET(self):  # pylint: disable=invalid-name
        body = f"wiki page {self.path}".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


def serve(env, space, address, port, handler):
    server = call_in(space, socketserver.ThreadingTCPServer, (address, port), handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
    env.at_end.append(lambda: (server.shutdown(), server.server_close()))
    return f"{address}:{port}"


def start_resolver(env, space):
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "dns_server.py")
    server = spawn(env, ["ip", "netns", "exec", space, sys.executable, "-S", script, RESOLVER, PUBLIC_ANSWER,
                         os.path.join(env.folder, "dns.log")], stdout=subprocess.PIPE)
    expect(server.stdout.readline() == b"ready\n", "the DNS server starts")


def start_sshd(env, space):
    return Sshd(env, OFFICE_HOST, ["ip", "netns", "exec", space])


def start_postgres(env, space):
    """Returns the target and the secret."""
    pg = Postgres(env)
    pathlib.Path(pg.data, "pg_hba.conf").write_text("local all all trust\nhost all all all scram-sha-256\n", encoding="ascii")
    with entered(space):
        pg.start(fsync="off", listen_addresses=OFFICE_HOST)
    pg.psql("CREATE ROLE app LOGIN PASSWORD 'injected'", db="postgres")
    return f"{OFFICE_HOST}:{pg.port}", b"app:injected"


def start_desktop(env, space):
    """Returns the target and the secret."""
    password, log = pathlib.Path(env.folder, "xvnc.passwd"), pathlib.Path(env.folder, "xvnc.log")
    password.write_bytes(subprocess.run(["vncpasswd", "-f"], input=PASSWORD.encode(), capture_output=True, check=True).stdout)
    with log.open("wb") as output:
        start_x(env, ["ip", "netns", "exec", space, "Xvnc", "-rfbport", VNC_PORT, "-desktop", DESKTOP_NAME, "-geometry", "64x48",
                      "-SecurityTypes", "VncAuth", "-PasswordFile", password, "-UseBlacklist=0"], stdout=output, stderr=output)
    wait_until(lambda: b"Listening for VNC" in log.read_bytes(), "the VNC server to listen")
    return f"{OFFICE_HOST}:{VNC_PORT}", PASSWORD.encode()
