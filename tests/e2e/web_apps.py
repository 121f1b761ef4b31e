"""An ingress node with web applications behind it, and a user who opens them without a real browser."""

import base64
import hashlib
import http.server
import os
import socket
import struct
import subprocess
import threading
import time
import urllib.parse
import uuid

from access_tests import offer
from browser import Browser
from console_tests import NAME, tool
from ingress_tests import APPS, Ingress
from lib import expect, free_port, wait_until
from services import spawn


class Site(Ingress):
    """The authority a1, and n1 as both the ingress node and the serving node."""

    def __init__(self, env, nodes=1, run_args=()):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://{NAME}:{self.port}"
        self.cert, self.key = self.certify()
        self.cluster = env.cluster(1, nodes, run_args=("--agent-heartbeat", "1s", *run_args))
        self.a1, self.n1 = self.cluster.a1, self.cluster.n1
        self.a1.ok("node", "role", "add", "n1", "web-ingress")
        self.restart_ingress("--web", f"127.0.0.1:{self.port}", "--api-cert", self.cert, "--api-key", self.key)

    def restart_ingress(self, *args):
        self.n1.stop()
        self.n1.run_args = [*self.n1.run_args, *args]
        self.n1.start()
        wait_until(lambda: listens(self.port), "the ingress listener")

    def publish(self, name, target, *options, protocol="http", team="staff"):
        resource = offer(self.a1, name, self.n1, target, protocol, *options)
        self.a1.ok("grant", "create", "--team", team, "--resource", name)
        return resource

    def host(self, name):
        return f"{name}.{APPS}:{self.port}"

    def invite(self, login):
        """Creates the team staff with this user in it. Returns the invite code."""
        code = self.a1.ok("user", "create", login)["code"]
        self.a1.ok("team", "create", "staff")
        self.a1.ok("team", "add", "staff", login)
        return code


class Visitor(Browser):
    """Opens applications as the web console does, and keeps their cookies."""

    def __init__(self, site, code):
        super().__init__(site.port)
        self.site, self.cookies, self.opened = site, {}, None
        expect(self.log_in(code)[0] == 200, "the visitor logs in")

    def request(self, name, path="/", headers=None, method="GET", body=None):
        """The response, with its content in `text`."""
        connection = self.site.call(f"{name}.{APPS}")
        cookies = "; ".join(f"{k}={v}" for k, v in self.cookies.get(name, {}).items())
        connection.request(method, path, body, {"Host": self.site.host(name), "Cookie": cookies} | (headers or {}))
        response = connection.getresponse()
        response.text = response.read().decode(errors="replace")
        connection.close()
        return response

    def open(self, name, path="/", cookies=None):
        self.cookies[name] = dict(cookies or {})
        redirect = self.request(name, path, headers={"Accept": "text/html"})
        expect(redirect.status == 303, "the visitor is sent to the console", redirect.status, redirect.text)
        self.cookies[name] |= dict(c.split(";")[0].split("=") for c in redirect.headers.get_all("Set-Cookie", []))
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(redirect.headers["Location"]).query))
        ids = (self.cluster_id, query["node"], query["session"])
        ask = (b"\x85" + b"".join(bytes([i + 1, 0xc4, 16]) + uuid.UUID(text).bytes for i, text in enumerate(ids)) +
               bytes([4, 0xa0 + len(query["open"])]) + query["open"].encode() + b"\x05\xcf" + struct.pack(">Q", int(time.time() * 1000)))
        signed = "%20".join(part.hex() for part in (self.key.public, ask, self.key.sign(b"rap-access-ask", ask)))
        opened = self.request(name, f"/.rap/in?signed={signed}&at={urllib.parse.quote(query['at'], safe='')}",
                              headers={"Accept": "text/html"})
        expect(opened.status == 303, f"{name} opens", opened.status, opened.text)
        self.opened = opened.headers["Location"]
        return self


class Recorder:
    """A web application that records each request, and ignores `Connection: close`. A path in `raw` gets those bytes."""

    def __init__(self, env, raw=None):
        requests = self.requests = []

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):  # pylint: disable=invalid-name
                requests.append((self.path, self.headers))
                self.close_connection = self.path in (raw or {})
                if self.close_connection:
                    self.wfile.write(raw[self.path])
                elif self.path == "/socket":
                    key = self.headers["Sec-WebSocket-Key"].encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
                    self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                     b"Sec-WebSocket-Accept: " + base64.b64encode(hashlib.sha1(key).digest()) + b"\r\n\r\n")
                    self.wfile.write(self.rfile.read(4))
                elif self.path == "/early":  # The response starts before the request's body is read.
                    self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n")
                    self.wfile.write(self.rfile.read(4))
                else:
                    body = b"ok" + self.rfile.read(int(self.headers.get("Content-Length") or 0))
                    self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

            do_POST = do_GET

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads, server.handle_error = True, lambda *_: None
        self.port, self.target = server.server_port, f"127.0.0.1:{server.server_port}"
        env.at_end.append(server.shutdown)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    @property
    def last(self):
        return self.requests[-1][1]


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def write(folder, name, text):
    path = os.path.join(folder, name)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    return path


def start_server(env, port, *command):
    log = os.path.join(env.folder, f"server-{port}.log")
    with open(log, "wb") as f:
        process = spawn(env, command, stdin=subprocess.DEVNULL, stdout=f, stderr=f)
    wait_until(lambda: process.poll() is not None or listens(port), f"{command[0]} to listen")
    expect(process.poll() is None, f"{command[0]} runs", tool("cat", log))
