"""The sandbox of the daemon's clients for identity providers, peers, audit feeds and alerts. terminal_tests.py covers terminals."""

import base64
import http.server
import json
import os
import socket
import ssl
import subprocess
import sys
import threading

from lib import LIMIT, OK, clean_env, expect, free_port, need_root, run_rap, wait_until
from platform_issuer import PlatformIssuer
from refusing import refusing
from sandbox_probe import Probe
from services import Person

CLIENT_SECRET = "the client secret"


def write_secret(path, text):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
        f.write(text)
    return path


class Receiver:
    """An HTTPS server that is an OIDC issuer and accepts webhooks. `ca_dir` has a link to its certificate, and its key."""

    def __init__(self, env):
        self.posts, self.ca_dir = {}, os.path.join(env.folder, "cas")
        os.mkdir(self.ca_dir)
        certificate, self.key = os.path.join(env.folder, "receiver.crt"), os.path.join(self.ca_dir, "server.key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
                        "-addext", "subjectAltName=DNS:localhost", "-keyout", self.key, "-out", certificate], check=True, capture_output=True)
        os.symlink(certificate, os.path.join(self.ca_dir, "receiver.pem"))
        self.certificate = certificate
        receiver, jwks = self, PlatformIssuer(env).jwks()

        class Handler(http.server.BaseHTTPRequestHandler):
            def log_message(self, *_):
                pass

            def reply(self, body):
                data = json.dumps(body).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def do_GET(self):
                url = receiver.url
                self.reply(jwks if self.path == "/jwks" else {"issuer": url, "jwks_uri": f"{url}/jwks", "token_endpoint": f"{url}/token",
                                                              "authorization_endpoint": f"{url}/login"})

            def do_POST(self):
                receiver.posts[self.path] = (self.headers, self.rfile.read(int(self.headers["Content-Length"])).decode())
                self.reply({})

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, self.key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        self.url = f"https://localhost:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        env.at_end.append(server.shutdown)

    def wait_for(self, path):
        return wait_until(lambda: self.posts.get(path), f"a request to {path}")


def first_line_from(listener, greeting=b""):
    listener.settimeout(LIMIT)
    with listener.accept()[0] as connection, connection.makefile("rb") as stream:
        connection.sendall(greeting)
        return stream.read(4)


def test_clients_for_providers_feeds_and_alerts_work_in_their_sandbox_and_cannot_leave_it(env):
    receiver, secrets = Receiver(env), os.path.join(env.folder, "secrets")
    os.mkdir(secrets, 0o700)
    texts = {"idp-corp": CLIENT_SECRET, "feed-hook": "the feed's key", "reviewers": f"{receiver.url}/team", "login": "rap:password"}
    files = [write_secret(f"{secrets}/{name}", text) for name, text in texts.items()]
    a1 = env.cluster(authorities=1, nodes=0).a1
    probe = Probe(env, a1, receiver.key, *files)
    with socket.create_server(("127.0.0.1", 0)) as syslog, socket.create_server(("127.0.0.1", 0)) as smtp:
        a1.stop()
        a1.environment = probe.environment | {"SSL_CERT_DIR": receiver.ca_dir}
        a1.start(args=("--secrets-dir", secrets, "--alert-smtp", f"smtp://127.0.0.1:{smtp.getsockname()[1]}",
                       "--alert-smtp-login", files[3], "--alert-webhook-key", files[1]))
        probe.expect_success_without_sandbox()

        a1.ok("feed", "create", "syslog", "--url", f"syslog+tcp://127.0.0.1:{syslog.getsockname()[1]}", "--allow-local", "on")
        expect(first_line_from(syslog), "the syslog feed connects")
        probe.expect_only("__audit-feed", ["tcp"])
        a1.ok("feed", "delete", "syslog", "--yes")
        a1.ok("feed", "create", "hook", "--url", f"{receiver.url}/feed", "--credential", "file:feed-hook", "--allow-local", "on")
        expect("sha256=" in receiver.wait_for("/feed")[0]["Rap-Signature"], "the webhook feed has its key")
        probe.expect_only("__audit-feed", ["tcp"], count=2)

        a1.ok("sso", "create", "corp", "--issuer", receiver.url, "--client-id", "rap", "--allow-local", "on", "--ca", receiver.certificate)
        a1.api("POST", "/v1/idps/corp/trial", {"code": "a-code", "verifier": "v" * 43, "redirect": "https://rap.example/"})
        headers, form = receiver.wait_for("/token")
        credentials = base64.b64decode(headers.get("Authorization", "").removeprefix("Basic ")).decode() + form
        expect(CLIENT_SECRET in credentials.replace("%20", " ").replace("+", " "), "the provider gets the client secret", credentials)
        probe.expect_only("sso", ["tcp"])

        ana = Person(env, "ana", a1).log_in(a1)
        for team, destination in (("chat", "file:reviewers"), ("mail", "mailto:ops@example.org")):
            a1.ok("resource", "create", team, "--node", "a1", "--target", "127.0.0.1:9", "--protocol", "tcp", "--allow-local", "on")
            a1.ok("team", "create", team)
            a1.ok("team", "set", team, "--notify", destination)
            a1.ok("grant", "create", "--user", "ana", "--resource", team, "--reviewers", team)
            ana.ok(env.rap, "access", "request", team, "--reason", "a test", "--no-wait")
        expect("sha256=" in receiver.wait_for("/team")[0]["Rap-Signature"], "the alert has its URL and its key")
        expect(first_line_from(smtp, b"220 mail.example.org\r\n") == b"EHLO", "the mail client connects")
        probe.expect_only("alert", ["tcp"], count=2)
    subprocess.run([env.rap, "alert", "send", "--webhook", f"{receiver.url}/by-hand"], env=clean_env() | a1.environment,
                   stdin=subprocess.DEVNULL, capture_output=True, check=True)
    probe.expect_only("alert", ["tcp"], count=3)  # The test of the channels has the sender's limits.


def test_the_client_for_a_peer_works_in_its_sandbox_and_cannot_leave_it(env):
    nodes = []
    for name in ("hq", "site"):
        node = env.new_cluster(name).add("a1")
        node.ok("init", "--cluster", name, "--listen", node.address, "--name", "a1")
        nodes.append(node)
    hq, site = nodes
    probe = Probe(env, site)
    site.environment = probe.environment
    for node in nodes:
        node.start(args=("--api", f"127.0.0.1:{free_port()}"))
        wait_until(lambda n=node: n.status()["level"] == n.status()["level_known"], "the schema level")
    hq.ok("team", "create", "ops")
    token = hq.ok("peer", "offer", "site", "--team", "ops", "--url", hq.api_url())["token"]
    accepted = site.ok("peer", "accept", "hq", token, "--url", site.api_url(), "--allow-local")
    expect(accepted["team_names"] == ["hq:ops"], "the poll brings the team", accepted)
    probe.expect_only("peer", ["tcp"])


RESOLVING = """
ip link set lo up && mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf && mount --bind "$1/resolv.conf" /etc/resolv.conf || exit
mkfifo "$1/ready"
"$2" "$3" 127.0.0.53 127.0.0.1 "$1/queries" >"$1/ready" &
read -r _ <"$1/ready"
"$4" sso ask --issuer https://login.corp.example:9 -o json
kill $!
"""


def test_a_sandboxed_client_resolves_names_by_dns_where_nss_prefers_a_socket(env):
    """The first modules are those of systemd-resolved and sssd. A host without them takes the same path."""
    need_root()
    write_secret(f"{env.folder}/nsswitch.conf", "hosts: files resolve [!UNAVAIL=return] sss dns\n")
    write_secret(f"{env.folder}/resolv.conf", "nameserver 127.0.0.53\n")
    server = os.path.join(os.path.dirname(os.path.abspath(__file__)), "dns_server.py")
    seen = run_rap("unshare", "-nm", "sh", "-c", RESOLVING, "sh", env.folder, sys.executable, server, env.rap)
    expect("allow-local" in seen.out, "the name resolves to this host", seen)


def test_a_client_runs_on_a_kernel_without_landlock_or_seccomp(env):
    issuer = PlatformIssuer(env)
    for rule in ("landlock_create_ruleset,absent", "prctl,0=21,invalid"):
        seen = run_rap(*refusing(rule), env.rap, "sso", "ask", "--issuer", issuer.url, "--type", "platform", "-o", "json")
        expect(seen.rc == OK and issuer.kid in seen.out, f"the keys arrive with {rule}", seen)
