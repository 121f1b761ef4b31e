"""Load balancers and monitors check every HTTP listener without credentials."""

import os
import socket
import ssl

from ingress_tests import Ingress
from lib import expect, free_port, wait_until

METHODS = ("GET", "HEAD", "OPTIONS")
PUBLIC_HEADERS = {"allow", "cache-control", "connection", "content-length", "content-type", "date", "retry-after",
                  "x-content-type-options"}


def plain(port):
    return lambda: socket.create_connection(("127.0.0.1", port), 20)


def tls(port):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return lambda: context.wrap_socket(plain(port)())


def local_socket(node):
    def connect():
        s = socket.socket(socket.AF_UNIX)
        s.settimeout(20)
        s.connect(os.path.join(node.dir, "rap.sock"))
        return s
    return connect


def request(connect, method, target, host="localhost"):
    """Returns the status, the header names and the body. Without a host, the request is HTTP/1.0, as HAProxy sends it."""
    rest = f"HTTP/1.1\r\nHost: {host}\r\nConnection: close" if host else "HTTP/1.0"
    with connect() as s:
        s.sendall(f"{method} {target} {rest}\r\n\r\n".encode())
        with s.makefile("rb") as f:
            head, _, body = f.read().decode(errors="replace").partition("\r\n\r\n")
    status, *fields = head.split("\r\n")
    expect(status.startswith("HTTP/1."), f"{method} {target} is answered", head)
    return int(status.split()[1]), {field.partition(":")[0].lower() for field in fields}, body


def expect_checks(name, connect, ready):
    answers = {"/livez": (200, '{"live":true}'), "/readyz": (200, '{"ready":true}') if ready else (503, '{"ready":false}')}
    checks = [(method, path, *answer) for method in METHODS for path, answer in answers.items()]
    checks += [("OPTIONS", target, *answers["/livez"]) for target in ("/", "*")]
    for method, target, status, body in checks:
        for host in ("localhost", None):
            got = request(connect, method, target, host)
            what = f"{name}: {method} {target}, Host {host}"
            expect((got[0], got[2]) == (status, "" if method == "HEAD" else body), what, got)
            expect(got[1] <= PUBLIC_HEADERS, f"{what}: no header describes the cluster", got)


def test_health_checks_pass_on_every_listener_and_readiness_follows_the_quorum(env):
    # A short pause of either authority must not cost the quorum.
    c = env.cluster(authorities=2, nodes=0, run_args=("--heartbeat", "300ms", "--election", "3s"))
    api, metrics, health = free_port(), free_port(), free_port()
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{api}", "--metrics", f"127.0.0.1:{metrics}", "--health", f"127.0.0.1:{health}"))
    c.settle()
    listeners = {"HTTPS": tls(api), "metrics": plain(metrics), "local socket": local_socket(c.a1), "health": plain(health)}
    for name, connect in listeners.items():
        expect_checks(name, connect, ready=True)
        expect(request(connect, "GET", "/readyz/wireguard-gateway")[::2] == (503, '{"ready":false}'), f"{name}: a role that the node lacks")
    idle = [plain(health)() for _ in range(100)]
    for target in ("/metrics", "/v1/status", "/readyz/relay"):
        expect(request(plain(health), "GET", target)[0] == 404, f"the health listener answers beside idle connections, but not {target}")
    expect(idle[0].recv(1) == b"", "the health listener closes the oldest of too many connections")
    for s in idle:
        s.close()
    for args, code in ((("--check", "--role", "wireguard-gateway"), 8), (("--check", "--role", "relay"), 2), (("--role", "web-ingress"), 2)):
        expect((r := c.a1.cli("status", *args)).rc == code, "the exit status", args, r)
    for name, target in (("HTTPS", "/"), ("metrics", "/metrics")):
        by_get, by_head = (request(listeners[name], method, target) for method in ("GET", "HEAD"))
        expect((by_head[0], by_head[2]) == (by_get[0], ""), f"HEAD {target} is GET without the body", by_head)
    for method in METHODS:
        expect(request(tls(api), method, "/v1/status")[0] == 403, f"{method} of the API still needs a signature")
        expect(request(plain(metrics), method, "/v1/status")[0] == 404, f"{method} of the API is not on the metrics listener")
    expect(request(tls(api), "POST", "/readyz")[0] == 403, "POST is no health check")

    expect(request(plain(api), "OPTIONS", "/", None)[0] == 200, "HAProxy's default check passes without TLS")
    expect(request(plain(api), "GET", "/readyz", None)[0] == 400, "readiness is not claimed without TLS")
    expect(request(plain(api), "HEAD", "/livez")[::2] == (307, ""), "a redirect has no body after HEAD")

    c.a2.stop()
    wait_until(lambda: not c.a1.is_ready(), "a1 to lose the quorum")
    for name, connect in listeners.items():
        expect_checks(name, connect, ready=False)


def test_health_checks_pass_through_an_ingress_node(env):
    site = Ingress(env, authorities=1)
    site.cluster.a1.ok("node", "role", "add", "n1", "web-ingress")
    wait_until(lambda: site.state() == ["n1: open"], "the ingress listener to open")
    expect_checks("ingress", tls(site.port), ready=True)
