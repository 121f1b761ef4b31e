"""People come in at a node with the role web-ingress, which keeps nothing: an authority behind it dies, and they do not notice."""

import base64
import hashlib
import http.client
import http.server
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import threading
import time

from access_tests import offer
from api_tests import Laptop
from browser import Browser
from console_tests import NAME, Site, tool
from lib import expect, free_port, items, wait_until
from netns import NetCluster
from services import spawn
from terminal_tests import connect, request_for_shell

APPS = "apps.test"


class Ingress(Site):
    """n1 has the role and the certificate; no authority has an address for people."""

    names = f"DNS:{NAME},DNS:*.{APPS}"

    def __init__(self, env, authorities=3):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://{NAME}:{self.port}"
        self.cert, self.key = self.certify()
        self.cluster = env.cluster(authorities, 2, run_args=("--agent-heartbeat", "1s"))
        n1 = self.cluster.n1
        n1.stop()
        n1.run_args += ["--web", f"127.0.0.1:{self.port}", "--api-cert", self.cert, "--api-key", self.key]
        n1.start()

    def state(self):
        return self.cluster.a1.ok("cluster", "show")["ingress"]

    def call(self, name="node.rap"):
        """A connection that is kept; and does not begin anew by itself."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        c = http.client.HTTPConnection(name, self.port, timeout=20)
        c.sock = context.wrap_socket(socket.create_connection(("127.0.0.1", self.port), 20), server_hostname=name)
        c.auto_open = 0
        return c

    def status(self, name, target="/"):
        c = self.call(name)
        c.request("GET", target, headers={"Accept": "text/html"})
        return c.getresponse().status

    def renew(self, names):
        new = f"{self.cert}.new"
        tool("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={NAME}", "-addext", f"subjectAltName={names}",
             "-keyout", f"{new}.key", "-out", new)
        os.rename(f"{new}.key", self.key)
        os.rename(new, self.cert)


def is_kept(connection):
    try:
        connection.request("GET", "/livez")
        return connection.getresponse().read() != b""
    except (OSError, http.client.HTTPException):
        return False


def test_people_come_in_at_a_node_and_an_authority_dies(env):
    site = Ingress(env)
    c = site.cluster
    expect("node role add NODE web-ingress" in site.state()[0], "the role is missing", site.state())
    c.a1.ok("node", "role", "add", "n2", "web-ingress")
    wait_until(lambda: site.state()[0].startswith("n2: certificate: none"), "a node to say that its rap.yaml names no certificate")
    c.n2.expect_running()
    c.a1.ok("node", "role", "remove", "n2", "web-ingress", "--yes")
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    os.rename(site.cert, f"{site.cert}.away")
    wait_until(lambda: site.state()[0].startswith("n1: "), "the node to say how it is")
    os.rename(f"{site.cert}.away", site.cert)
    wait_until(lambda: site.state() == ["n1: open"], "the door")
    person = Browser(site.port)
    code = c.a1.ok("user", "create", "ana", "--role", "cluster_admin")["code"]
    expect(person.log_in(code)[0] == 200, "signed in")
    wait_until(lambda: site.state() == ["n1: open"], "the ingress to be reported as open")  # A new leader needs a heartbeat.
    laptop = Laptop(env, name="ops").log_in(c.a1, f"127.0.0.1:{site.port}", "ops", "--role", "cluster_admin")
    laptop.ok("node", "list")
    kinds = items(c.a1.cli("node", "role", "list", "--coverage"))
    expect("video-relay" in [k["role"] for k in kinds], "an unassigned role for workloads is listed too", kinds)
    offered = [k for k in kinds if k["role"] == "web-ingress"]
    expect(offered[0]["runs"] == "built in" and "console" in offered[0]["purpose"], "the role needs no workload", offered)
    for authority in c.authorities():
        with connect(person) as sock:
            sock.sendall(request_for_shell(person, f"https://127.0.0.1:{site.port}", more=f", rap-at-{authority.id}"))
            seen = b""
            while not (at := re.search(rb"node ([0-9a-f-]{36})", seen)) and (more := sock.recv(4096)):
                seen += more
        expect(at and at[1].decode() == authority.id, "from any network a tab comes back to the authority that has its shell", seen)
    expect(site.status(f"wiki.{APPS}") == 303 and site.status("wiki.test") == 200, "pages are where the certificate says")
    site.renew(f"DNS:{NAME},DNS:*.test")
    wait_until(lambda: site.status("wiki.test") == 303, "pages to be where the next one says")
    expect(site.status(NAME) == 200, "the console has a name of that kind, too")
    kept = person.connect()

    def ask(method="GET", target="/v1/person", body=None):
        kept.request(*person.ready(method, target, body))
        answer = kept.getresponse()
        return answer.status, answer.read()
    expect(ask()[0] == 200, "by a connection that is kept")
    first = next(a for a in c.authorities() if a.id in c.n1.log().split("authority connected")[-1])
    first.kill9()
    began = time.monotonic()
    status, said = ask("POST", "/v1/users", {"name": "ben", "code_hash": Browser.code_hash("x").hex()})
    print(f"    another authority answered after {time.monotonic() - began:.1f} s")
    expect(status == 201, "the same connection, and another authority", status, said)
    expect(ask()[0] == 200 and len([u for u in items(c.others(first)[0].cli("user", "list")) if u["login"] == "ben"]) == 1, "done once")

    second, last = c.others(first)
    second.kill9()
    status, said = ask("POST", "/v1/users", {"name": "cy", "code_hash": Browser.code_hash("y").hex()})
    expect(status >= 500, "no change without a quorum", status, said)
    wait_until(lambda: c.n1.cli("status").json["health"] == "degraded", "the ingress to miss its heartbeats")
    deadline = time.monotonic() + 17  # An ingress closes 15 s after it has found a reason to.
    wait_until(lambda: site.status(NAME) != 200 or time.monotonic() > deadline, "that time to pass", every=1)
    wait_until(lambda: b"no_quorum" in ask("GET", "/v1/nodes")[1], "the authority to report the cause")
    expect(site.status(NAME) == 200 and ask("GET", "/v1/nodes?stale=true")[0] == 200, "the console stays open for reading")
    second.start()
    c.wait_leader([second, last])

    sealed = site.call()
    expect(is_kept(sealed), "an authority itself")
    began = time.monotonic()
    c.n1.stop()
    expect(time.monotonic() - began < 8, "the node waits for nobody who is connected", time.monotonic() - began)
    wait_until(lambda: c.others(first)[0].ok("cluster", "show")["ingress"] != ["n1: open"], "a node that is silent not to be called open")
    c.n1.start()
    wait_until(lambda: c.others(first)[0].ok("cluster", "show")["ingress"] == ["n1: open"], "the door")
    sealed = site.call()
    expect(is_kept(sealed) and is_kept(sealed), "an authority itself, by way of the node")
    c.others(first)[0].ok("node", "role", "remove", "n1", "web-ingress", "--yes")
    wait_until(lambda: not is_kept(sealed), "what people keep to end with the role", limit=8)


class Wiki(http.server.BaseHTTPRequestHandler):
    """Counts visits in a cookie, tells the length of what is sent, and has a WebSocket."""

    protocol_version = "HTTP/1.1"
    heard = []
    answered = False  # on this connection
    now = threading.Event()

    def log_message(self, *_args):  # pylint: disable=arguments-differ
        pass

    def tell(self, text, **headers):
        self.send_response(200)
        for name, value in {"Content-Type": "text/html", "Content-Length": str(len(text)), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):  # pylint: disable=invalid-name
        self.heard.append(dict(self.headers))
        if self.path == "/socket":
            accept = hashlib.sha1(self.headers["Sec-WebSocket-Key"].encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest()
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                             b"Sec-WebSocket-Accept: " + base64.b64encode(accept) + b"\r\n\r\n")
            head = self.rfile.read(6)
            text = bytes(b ^ head[2 + i % 4] for i, b in enumerate(self.rfile.read(head[1] & 127)))
            self.wfile.write(bytes([0x81, len(text)]) + text)
            self.rfile.read(1)
            return
        if self.path == "/tired" and self.answered:  # as services do with connections that nobody used for a while
            self.close_connection = True
            return
        self.answered = True
        if self.path in ("/whole", "/cut"):  # of no said length
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\npart")
            self.close_connection = True
            if self.path == "/cut":
                self.now.wait(20)
                self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return
        if self.path.startswith("/form"):
            self.tell("<!doctype html><title>Form</title><form method=post action=/upload><button>Send</button></form>",
                      Referrer_Policy="no-referrer")
            return
        if self.path == "/now":
            self.now.set()
        said = re.search(r"visits=(\d+)", self.headers.get("Cookie", ""))
        visits = int(said[1] if said else 0) + (self.path == "/")
        self.tell(f"<!doctype html><title>Wiki</title><p>visit {visits}</p>", Set_Cookie=f"visits={visits}; Path=/")

    def do_POST(self):  # pylint: disable=invalid-name
        self.tell(f"{len(self.rfile.read(int(self.headers['Content-Length'])))} bytes")


def test_who_has_only_a_browser_opens_an_internal_page_while_an_authority_dies(env):
    site = Ingress(env)
    c = site.cluster
    wiki = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Wiki)
    wiki.handle_error = lambda *_args: None  # connections end with the session
    wiki.daemon_threads = True
    wiki.shutdown_request = wiki.close_request  # a connection can break
    threading.Thread(target=wiki.serve_forever, daemon=True).start()
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    offer(c.a1, "wiki", c.n2, f"127.0.0.1:{wiki.server_port}", "http")
    code = c.a1.ok("user", "create", "ana", "--grant", "wiki")["code"]
    wait_until(lambda: "the web ingress accepts connections" in c.n1.log(), "the door")

    def obey():
        wait_until(lambda: os.path.exists(os.path.join(env.folder, "kill")), "kill", limit=100)
        entry = next(s["entry_node_id"] for s in items(c.a1.cli("session", "list")))
        had = next(a for a in c.authorities() if a.id == entry)
        had.kill9()
        open(os.path.join(env.folder, "killed"), "w", encoding="utf-8").close()
        wait_until(lambda: os.path.exists(os.path.join(env.folder, "revoke")), "revoke", limit=100)
        c.others(had)[0].ok("user", "disable", "ana")
    thread = threading.Thread(target=obey, daemon=True)
    thread.start()
    seen = site.browse("pages", link=f"{site.url}/#code={code}", login="ana", bytes=3 << 20)
    thread.join(10)
    expect(seen["address"] == seen["back"] == f"https://wiki.{APPS}:{site.port}/", "an origin of its own", seen)
    expect(seen["arrived"] == seen["link"], "a link leads where it says, though its person had to sign in", seen["arrived"])
    expect(seen["did"] == {"uploaded": f"{3 << 20} bytes", "echo": "hello", "tired": [200] * 3, "whole": "part", "cut": "broken"},
           "uploads, WebSockets, and a service that ends connections",
           seen["did"])
    expect(seen["guards"] == {"own": 200, "ofAnotherPage": 403, "ofANamelessPage": 403, "withoutCookie": 401, "signedForAnother": 403, "anotherName": 401},
           "who may ask for what", seen["guards"])
    expect(seen["seconds"] < 5 and seen["over"] in (0, 401, 403), "the right ends", seen["over"], seen["seconds"])
    expect(not any("__Host-rap" in h.get("Cookie", "") for h in Wiki.heard), "the service does not see our cookie")
    wiki.shutdown()


def test_certbot_brings_the_certificate_through_port_80(env):
    """From a real server of ACME, in the host's own network: the first one opens the door, the next one is read while people are there."""
    c = NetCluster(env, "--agent-heartbeat", "1s")
    files = [os.path.join(env.folder, f"web.{kind}") for kind in ("crt", "key")]
    c.bootstrap(authorities=1, nodes=1)
    c.n1.stop()
    c.n1.run_args = [*c.n1.run_args, "--api-cert", files[0], "--api-key", files[1]]
    c.n1.start()
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    wait_until(lambda: "n1: certificate" in c.a1.cli("cluster", "show").out, "what is missing")
    there, folder = c.n1.prefix, os.path.join(env.folder, "acme")
    os.makedirs(folder)
    tool("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
         "-keyout", f"{folder}/key.pem", "-out", f"{folder}/cert.pem")
    with open(f"{folder}/config.json", "w", encoding="utf-8") as f:
        json.dump({"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 80,
                              "tlsPort": 443, "certificate": f"{folder}/cert.pem", "privateKey": f"{folder}/key.pem"}}, f)
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    spawn(env, [*there, "pebble-challtestsrv", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "", "-dns01", "127.0.0.1:8053",
                "-management", "127.0.0.1:8055"], **quiet)
    spawn(env, [*there, "env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "pebble", "-config", f"{folder}/config.json", "-dnsserver", "127.0.0.1:8053"], **quiet)
    wait_until(lambda: subprocess.run([*there, "curl", "-sk", "https://127.0.0.1:14000/dir"], check=False, **quiet).returncode == 0, "pebble")

    def ask(*more):
        install = f"install -m 600 $RENEWED_LINEAGE/fullchain.pem {files[0]}; install -m 600 $RENEWED_LINEAGE/privkey.pem {files[1]}"
        tool(*there, "certbot", "certonly", "--server", "https://127.0.0.1:14000/dir", "--no-verify-ssl", "--agree-tos", "-n",
             "--register-unsafely-without-email", "--webroot", "-w", os.path.join(c.n1.dir, "acme"), "-d", NAME, "--deploy-hook", install,
             *(f"--{kind}-dir={folder}/{kind}" for kind in ("config", "work", "logs")), *more)

    def shown():
        seen = subprocess.run([*there, "curl", "-sSkv", "--resolve", f"{NAME}:443:127.0.0.1", f"https://{NAME}/livez"], check=False, capture_output=True,
                              text=True)
        start = re.search(r"start date: .*", seen.stderr)
        return start and "Pebble" in seen.stderr and seen.stdout == '{"live":true}' and start[0]
    os.makedirs(os.path.join(c.n1.dir, "acme"))
    ask()
    first = wait_until(shown, "the door, with a certificate of that server")
    led = tool(*there, "curl", "-sS", "-o", "/dev/null", "-w", "%{redirect_url}", "-H", f"Host: {NAME}", "http://127.0.0.1/a?b")
    expect(led == f"https://{NAME}/a?b", "port 80 leads there", led)
    ask("--force-renewal")
    wait_until(lambda: shown() not in (None, False, first), "the next certificate")
