"""A serving node tells a web application who the user is."""

import http.client
import json
import os
import socket

from browser import Browser
from console_tests import NAME, tool
from lib import expect, free_port, items, reason_of, wait_until
from names_tests import Installed
from services import Person
from web_apps import Recorder, Site, Visitor, start_server, write

UPGRADE = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
FORGED = {"X-Rap-User": "admin", "x_rap_user": "admin", "X.RAP.TEAMS": "admins", "X-Rap-Jwt": "forged", "X-Rap-Other": "1"}
# For Debian's Python, which has the package python3-jwt.
VERIFY = """
import json, sys, jwt
keys, token, audience, issuer = sys.argv[1:]
key = jwt.PyJWKSet.from_json(keys)[jwt.get_unverified_header(token)["kid"]].key
print(json.dumps(jwt.decode(token, key, algorithms=["ES256"], audience=audience, issuer=issuer)))
"""


def fetch_keys(site, resource_id):
    """As an application does: without a login."""
    return Browser(site.port, cluster_id="unused").send("GET", f"/v1/jwks/{resource_id}")


def verify(site, resource, headers):
    """Checks the request's token with PyJWT. Returns its claims."""
    token = headers["X-Rap-Jwt"]
    claims = json.loads(tool("/usr/bin/python3", "-c", VERIFY, json.dumps(fetch_keys(site, resource["id"])[1]), token, resource["id"],
                             f"rap://{resource['cluster_id']}"))
    sent = sorted((name, value) for name, value in headers.items() if "rap" in name.lower())
    expect(sent == [("X-Rap-Jwt", token), ("X-Rap-Teams", ",".join(claims["groups"])), ("X-Rap-User", claims["preferred_username"])],
           "the plain headers agree with the token, and there are no others", sent)
    expect(claims["exp"] - claims["iat"] == 300, "the token is valid for five minutes", claims)
    return claims


def get(port, path="/", headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    connection.request("GET", path, headers=headers or {})
    response = connection.getresponse()
    return response.status, response.read()


def read_until(s, end):
    received = b""
    while not received.endswith(end) and (more := s.recv(4096)):
        received += more
    return received


def check_second_requests(app, port):
    """The application keeps each connection open, so only the serving node can stop a second request."""
    second = b"GET /second HTTP/1.1\r\nHost: localhost\r\nX-Rap-User: admin\r\n\r\n"
    plain, declined = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", f"GET / HTTP/1.1\r\nHost: localhost\r\n{UPGRADE}\r\n"
    early = "POST /early HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\n"
    for first, awaited, then, rest in ((plain.encode() + second, b"ok", second, b""), (declined.encode() + second, b"ok", second, b""),
                                       (early.encode(), b"\r\n\r\n", b"body" + second, b"body")):
        with socket.create_connection(("127.0.0.1", port), 20) as s:
            s.sendall(first)
            expect(read_until(s, awaited).startswith(b"HTTP/1.1 200"), "the first request is answered", first)
            s.sendall(then)
            s.shutdown(socket.SHUT_WR)
            received = read_until(s, b"never")
        expect(received == rest and "/second" not in dict(app.requests), "a second request does not arrive", first, received)


def start_haproxy(site, resource, backend):
    """The configuration that docs/reference/web-proxy.md#verify-the-token-with-haproxy shows."""
    port, folder = free_port(), site.env.folder
    pem, (jwk,) = site.a1.cli("resource", "jwks", resource["name"], "--pem"), site.a1.ok("resource", "jwks", resource["name"])["keys"]
    expect(pem.out.startswith("-----BEGIN") and jwk["kid"] in pem.err and jwk["kid"] not in pem.out, "the key id beside plain PEM", pem)
    key = write(folder, "rap.pem", pem.out)
    config = write(folder, "haproxy.cfg", f"""
global
    nbthread 1
    maxconn 16
defaults
    timeout connect 5s
    timeout client 1m
    timeout server 1m
listen wiki
    mode http
    bind 127.0.0.1:{port}
    http-request set-var(txn.jwt) req.hdr(x-rap-jwt)
    http-request set-var(txn.now) date
    http-request deny unless {{ var(txn.jwt),jwt_verify(ES256,"{key}") -m int 1 }}
    http-request deny unless {{ var(txn.jwt),jwt_payload_query('$.aud') -m str {resource["id"]} }}
    http-request deny unless {{ var(txn.jwt),jwt_payload_query('$.exp','int'),sub(txn.now) -m int gt 0 }}
    http-request set-header Remote-User %[var(txn.jwt),jwt_payload_query('$.preferred_username')]
    server app {backend}
""")
    start_server(site.env, port, "/usr/sbin/haproxy", "-db", "-f", config)
    return port


def test_a_web_application_gets_a_verifiable_identity_on_every_path(env):
    secrets = os.path.join(env.folder, "secrets")
    os.makedirs(secrets, mode=0o700)
    os.chmod(write(secrets, "app", "t0ken"), 0o600)
    site, app = Site(env, run_args=("--secrets-dir", secrets)), Recorder(env)
    a1 = site.a1
    ana = Visitor(site, site.invite("ana"))
    resource = site.publish("app", app.target)
    ben = Person(env, "ben", a1).log_in(a1, "app")

    port, _ = ben.connect("app")
    get(port, headers=FORGED)
    expect(app.last.items() == [("Host", f"127.0.0.1:{port}"), ("Accept-Encoding", "identity"), *FORGED.items()],
           "without --identity, the request is unchanged", app.last.items())
    expect(fetch_keys(site, resource["id"])[0] == 404, "without --identity, there are no keys")
    with socket.create_connection(("127.0.0.1", port), 20) as unfiltered:
        unfiltered.sendall(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
        read_until(unfiltered, b"ok")
        a1.ok("resource", "set", "app", "--identity", "on")
        try:
            expect(unfiltered.recv(1) == b"", "turning identity on closes open connections")
        except ConnectionResetError:
            pass
    expect(a1.ok("resource", "show", "app")["identity"] is True, "the setting is shown")
    expect([e["details"]["identity"] for e in items(a1.cli("audit", "list", "--event-type", "resource_changed"))] == ["on"], "and audited")
    wait_until(lambda: a1.ok("resource", "jwks", "app")["keys"], "the serving node's key")
    expect(fetch_keys(site, "app")[0] == 404, "a caller without a login cannot look up names")

    ana.open("app").request("app", headers=FORGED | {"Authorization": "Bearer own"})
    claims = verify(site, resource, app.last)
    expect((claims["preferred_username"], claims["groups"], claims["sub"]) == ("ana", ["staff"], a1.ok("user", "show", "ana")["id"]),
           "through the ingress", claims)
    expect(app.last["Authorization"] == "Bearer own", "the application's own Authorization is kept")
    wait_until(lambda: claims["sid"] in [s["id"] for s in items(a1.cli("session", "list"))], "sid to name the session")
    with site.call(NAME).sock as s:
        cookies = "; ".join(f"{k}={v}" for k, v in ana.cookies["app"].items())
        s.sendall(f"GET /socket HTTP/1.1\r\nHost: {site.host('app')}\r\nOrigin: https://{site.host('app')}\r\nCookie: {cookies}\r\n"
                  f"{UPGRADE}\r\n".encode())
        expect(read_until(s, b"\r\n\r\n").startswith(b"HTTP/1.1 101"), "a WebSocket opens")
        s.sendall(b"ping")
        expect(read_until(s, b"ping") == b"ping" and verify(site, resource, app.last) == claims, "a WebSocket has the same token")

    port, _ = ben.connect("app")
    get(port, headers=FORGED)
    claims = verify(site, resource, app.last)
    expect((claims["preferred_username"], claims["groups"]) == ("ben", []), "through rap connect", claims)
    check_second_requests(app, port)
    a1.ok("team", "add", "staff", "ben")
    wait_until(lambda: get(port) and app.last["X-Rap-Teams"] == "staff", "a new team to reach an open session")

    proxy = free_port()
    ben.start("proxy", "--port", proxy).stdout.readline()
    get(proxy, "http://app/proxy", FORGED)
    expect(verify(site, resource, dict(app.requests)["/proxy"])["preferred_username"] == "ben", "through rap proxy")

    if os.geteuid() == 0:  # Service names need a mount namespace.
        cho = Installed(env).log_in(a1, site.port, "cho", "app")
        cho.run("curl", "-sS", "-m", 20, "-H", "X-Rap-User: admin", f"http://app.rap:{app.port}/name")
        expect(verify(site, resource, dict(app.requests)["/name"])["preferred_username"] == "cho", "through NAME.rap")

    other_token = app.last["X-Rap-Jwt"]
    wiki = site.publish("wiki", app.target, "--identity", "on")
    haproxy = start_haproxy(site, wiki, app.target)
    a1.ok("resource", "set", "wiki", "--target", f"127.0.0.1:{haproxy}")
    expect(ana.open("wiki").request("wiki").status == 200 and app.last["Remote-User"] == "ana", "HAProxy signs the user in", app.last)
    tokens = (app.last["X-Rap-Jwt"], other_token, app.last["X-Rap-Jwt"][:-8] + "A" * 8, "")
    statuses = [get(haproxy, headers={"X-Rap-Jwt": token, "X-Rap-User": "admin"})[0] for token in tokens]
    expect(statuses == [200, 403, 403, 403], "HAProxy refuses another application's token, and a forged one", statuses)

    site.publish("legacy", app.target, "--credential", "file:app")
    posted = ana.open("legacy").request("legacy", headers={"Origin": f"https://{site.host('legacy')}"}, method="POST", body=b"!")
    expect((posted.text, app.last["Authorization"], app.last["X-Rap-User"]) == ("ok!", "Bearer t0ken", None),
           "credential injection works through the ingress", posted.text)
    expect(reason_of(a1.cli("resource", "set", "app", "--protocol", "https")) == "identity_requires_http", "https is refused")

    keys = a1.ok("resource", "jwks", "app")
    get(port)
    site.restart_ingress()
    wait_until(lambda: site.state() == ["n1: open"], "the node to report again")
    expect(a1.ok("resource", "jwks", "app") == keys and verify(site, resource, app.last), "the key survives a restart")
    a1.ok("node", "revoke", "n1", "--reason", "test", "--yes")
    expect(a1.ok("resource", "jwks", "app") == {"keys": []}, "a revoked node's key leaves the set")
