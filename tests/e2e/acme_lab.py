"""An ACME server for a cluster in network namespaces: Pebble, its DNS server, and a proxy that counts requests and injects faults.

Pebble rejects 5% of the nonces, as it does by default. The proxy also serves renewal information as RFC 9773 describes it, because the
Pebble of Debian 12 has none."""

import base64
import collections
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import socket
import ssl
import subprocess
import threading
import time
from pathlib import Path

from drill_targets import entered
from lib import Failure, expect, items, wait_until
from netns import NetCluster
from services import make_certificate, spawn

NAME = "rap.example.test"
LETS_ENCRYPT = "acme-v02.api.letsencrypt.org"  # Only the lab's own DNS server is asked for it.
PRIVATE = "ca.example.test"
DAY_S = 24 * 3600
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
ANY_SERVER = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANY_SERVER.check_hostname, ANY_SERVER.verify_mode = False, ssl.CERT_NONE

Request = collections.namedtuple("Request", "time source kind payload status")


def problem(status, kind, detail, retry_after=None):
    """A response for `Ca.fault`."""
    headers = {"Content-Type": "application/problem+json"} | ({} if retry_after is None else {"Retry-After": str(retry_after)})
    return status, headers, json.dumps({"type": f"urn:ietf:params:acme:error:{kind}", "detail": detail}).encode()


def rfc3339(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):  # pylint: disable=invalid-name
        lab = self.server.lab
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        coded = json.loads(body)["payload"] if body else ""
        payload = json.loads(base64.urlsafe_b64decode(coded + "==")) if coded else None
        kind = self.path.split("/")[1]
        status, headers, text = lab.fault(kind, payload) or self.answer(lab, kind, body)
        lab.requests.append(Request(time.time(), self.client_address[0], kind, payload, status))
        lab.answered(kind, status)
        self.send_response_only(status)
        for key, value in headers.items():
            if key.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(key, value)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_GET

    def answer(self, lab, kind, body):
        if kind == "renewal-info":
            start, end = lab.window(self.path.split("/")[2])
            return 200, {"Retry-After": "21600"}, json.dumps({"suggestedWindow": {"start": rfc3339(start), "end": rfc3339(end)}}).encode()
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", 14000, context=ANY_SERVER, timeout=30)) as pebble:
            pebble.request(self.command, "/dir" if kind == "directory" else self.path, body, dict(self.headers))
            response = pebble.getresponse()
            text = response.read()
        if kind == "directory":
            directory = {key: value for key, value in json.loads(text).items() if key != "renewalInfo"}
            text = json.dumps(directory | ({"renewalInfo": f"https://{self.headers['Host']}/renewal-info"} if lab.window else {})).encode()
        return response.status, dict(response.getheaders()), text

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


class Server(http.server.ThreadingHTTPServer):
    def server_bind(self):
        """The base class would resolve the address."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)

    def handle_error(self, *_):  # pylint: disable=arguments-differ
        """Tests kill clients in the middle of a request."""


class Ca:
    """`fault(kind, payload)` may replace a response, and `answered(kind, status)` runs before a response is sent. The kind is the first
    segment of Pebble's path, such as order-plz. `window(certificate ID)` returns the start and end of a renewal window."""

    def __init__(self, env, net, lifetime_s=90 * DAY_S, binding=None, **pebble_environment):
        self.env, self.net = env, net
        self.requests, self.server, self.window = [], None, None
        self.fault, self.answered = lambda kind, payload: None, lambda kind, status: None
        self.space, self.ip = self.net.host("ca"), self.net.addresses["ca"]
        self.files = Path(env.folder, "ca")
        self.files.mkdir()
        (self.files / "resolv.conf").write_text(f"nameserver {self.ip}\n", encoding="ascii")
        self.ca, self.ca_key = make_certificate(self.files, "server", "-addext", f"subjectAltName=DNS:{PRIVATE},DNS:{LETS_ENCRYPT}", days=400)
        self.start_pebble(lifetime_s, binding, pebble_environment)
        self.start_proxy()
        env.at_end.append(self.stop_proxy)
        for name in (PRIVATE, LETS_ENCRYPT):
            self.resolve(name, self.ip)

    def start_pebble(self, lifetime_s, binding, environment):
        there = ["ip", "netns", "exec", self.space]
        settings = {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 80, "tlsPort": 443,
                    "certificate": self.ca, "privateKey": self.ca_key, "certificateValidityPeriod": lifetime_s,
                    "profiles": {"default": {"description": "", "validityPeriod": lifetime_s}},
                    "externalAccountBindingRequired": binding is not None, "externalAccountMACKeys": binding or {}}
        (self.files / "pebble.json").write_text(json.dumps({"pebble": settings}), encoding="ascii")
        spawn(self.env, [*there, "pebble-challtestsrv", "-defaultIPv4", "", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "",
                         "-dns01", f"{self.ip}:53", "-management", "127.0.0.1:8055"], **QUIET)
        spawn(self.env, [*there, "pebble", "-config", self.files / "pebble.json", "-dnsserver", f"{self.ip}:53"],
              env={"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", **environment}, **QUIET)
        self.root = str(self.files / "root.pem")
        Path(self.root).write_bytes(wait_until(lambda: self.manage(15000, "/roots/0"), "Pebble"))
        wait_until(lambda: self.manage(8055, "/clear-a", {"host": NAME}) is not None, "Pebble's DNS server")

    def manage(self, port, path, body=None):
        with entered(self.space):
            connection = (http.client.HTTPConnection("127.0.0.1", port, timeout=10) if body else
                          http.client.HTTPSConnection("127.0.0.1", port, context=ANY_SERVER, timeout=10))
            try:
                connection.request("POST" if body else "GET", path, body and json.dumps(body))
                return connection.getresponse().read()
            except OSError as e:
                raise Failure(f"{path}: {e}") from e
            finally:
                connection.close()

    def start_proxy(self):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.ca, self.ca_key)
        with entered(self.space):  # Threads inherit the namespace.
            self.server = Server((self.ip, 443), Proxy)
            self.server.lab = self
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
            threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def stop_proxy(self):
        if self.server is not None:
            self.server.shutdown()
            self.server.socket.close()
            self.server = None

    # --- DNS ---
    def resolve(self, name, *addresses):
        self.manage(8055, "/clear-a", {"host": name})
        if addresses:
            self.manage(8055, "/add-a", {"host": name, "addresses": addresses})

    def on_host(self, host):
        """A prefix for commands that run on this host, with the lab's DNS server."""
        return ["ip", "netns", "exec", self.net.space_of(host), "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
                str(self.files / "resolv.conf")]

    # --- the CA's clients ---
    def options(self, server=PRIVATE):
        """The options of `rap init` and `rap cluster update`. Let's Encrypt is the default directory."""
        return ["--acme", NAME, "--acme-ca", self.ca, *([] if server == LETS_ENCRYPT else ["--acme-directory", f"https://{server}/directory"])]

    def count(self, kind, status=None):
        return sum(r.kind == kind and status in (None, r.status) for r in self.requests)

    # --- a browser's view ---
    def connect(self, host, name, verified=True):
        """An HTTPS connection that does not reopen by itself. It trusts only Pebble's root."""
        context = ssl.create_default_context(cafile=self.root) if verified else ANY_SERVER
        connection = http.client.HTTPConnection(name, timeout=20)
        try:
            with entered(self.space):
                connection.sock = context.wrap_socket(socket.create_connection((self.net.addresses[host], 443), 20), server_hostname=name)
        except OSError as e:
            raise Failure(f"https://{name} on {host}: {e}") from e
        connection.auto_open = 0
        return connection

    def served(self, host, name=NAME, verified=True):
        """The fingerprint of the certificate that the host serves for the name."""
        with contextlib.closing(self.connect(host, name, verified)) as connection:
            return hashlib.sha256(connection.sock.getpeercert(True)).hexdigest()


class Lab(NetCluster, Ca):
    """A cluster whose hosts use the CA's DNS server."""

    def __init__(self, env, **ca_options):
        NetCluster.__init__(self, env, "--agent-heartbeat", "1s")
        Ca.__init__(self, env, self.net, **ca_options)

    def point_at(self, host, *applications):
        """Points the console's name and the applications' names at this host."""
        for name in (NAME, *(f"{label}.{NAME}" for label in applications)):
            self.resolve(name, self.net.addresses[host])

    # --- the cluster ---
    def add(self, name, port=None):
        node = super().add(name, port)
        node.prefix, node.run_args = self.on_host(name), list(node.run_args)
        return node

    def found(self, *args, start=True):
        """Creates the cluster on a1, at which the console's name points. Returns the answer of `rap init`."""
        a1 = self.add("a1")
        self.point_at("a1")
        answer = a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", *args)
        if start:
            a1.start()
        return answer

    def certificates(self):
        """{(node, name): row} of `rap cluster certificates`."""
        return {(row["node_name"], row["name"]): row for row in self.a1.get("/v1/cluster/certificates?limit=500")["items"]}

    def wait_valid(self, count, limit=60):
        def all_valid():
            rows = self.certificates()
            expect(len(rows) == count and all(row["state"] == "valid" for row in rows.values()), "the certificates", rows)
            ingress = self.a1.get("/v1/cluster")["ingress"]
            expect(all(f"{node}: open" in ingress for node, _ in rows), "the ingress nodes", ingress)
            return rows
        return wait_until(all_valid, f"{count} valid certificates", limit)

    def wait_problem(self, text, node="a1", name=NAME):
        def has_problem():
            row = self.certificates().get((node, name))
            expect(row and text in (row["problem"] or ""), "the certificate", row)
            return row
        return wait_until(has_problem, f"the problem {text!r}")

    def alerts(self):
        return [alert for alert in items(self.a1.cli("alert", "list")) if alert["kind"] == "acme" and alert["ended_at"] is None]

    def orders(self):
        """The payloads of the orders that the CA has created."""
        return [r.payload for r in self.requests if r.kind == "order-plz" and r.status == 201]
