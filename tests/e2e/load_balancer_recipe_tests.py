"""Real HAProxy runs the code blocks of docs/operate/high-availability.md, in which only addresses and ports are replaced."""

import http.client
import os
import signal
import socket

from browser import ANYBODY, Browser
from computers import Computer
from floating_address import manual_block
from lib import expect, free_port, items, wait_until
from services import make_certificate
from syslog_servers import Haproxy
from web_apps import Site, listens

USER_ADDRESS = "127.0.0.3"
REQUESTS_IN_A_ROW = 6  # two rounds through three servers


def start_haproxy(env, port, keyword, replacements):
    haproxy = Haproxy(env)
    haproxy.ports["rap"] = port
    haproxy.config += manual_block(keyword, {"bind :443": f"bind 127.0.0.1:{port}"} | replacements)
    haproxy.start()


def status_of(port, path):
    """The HTTP status on a new connection, or None without an answer."""
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=ANYBODY, timeout=2)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def wait_status(port, path, status):
    wait_until(lambda: all(status_of(port, path) == status for _ in range(REQUESTS_IN_A_ROW)), f"each request for {path} to get {status}")


def expect_users_are_served(env, admin, port):
    browser = Browser(port, USER_ADDRESS)
    expect(browser.log_in(admin.ok("user", "create", "ana", "--role", "cluster_admin")["code"])[0] == 200, "a browser signs in")
    status, answer = browser.ask("POST", "/v1/teams", {"name": "staff"})
    expect(status < 300, "the user creates a team", answer)
    event, = (e for e in items(admin.cli("audit", "list")) if e["event_type"] == "team_created")
    expect(event["details"]["by"]["address"] == USER_ADDRESS, "the audit log has the user's address", event)
    Computer(env).log_in(admin, port, "ben").ok("ls")


def test_haproxy_with_the_manuals_block_avoids_a_failed_authority(env):
    c, port = env.cluster(3, 0), free_port()
    cert, key = make_certificate(env.folder, "rap.test", "-addext", "subjectAltName=DNS:rap.test")
    listeners = {f"192.0.2.1{i}:7443": f"127.0.0.1:{free_port()}" for i in (1, 2, 3)}
    for authority, listener in zip(c.authorities(), listeners.values()):
        authority.stop()
        authority.start(args=("--api", listener, "--api-proxies", "127.0.0.1", "--api-url", f"https://rap.test:{port}/",
                              "--api-cert", cert, "--api-key", key))
    c.settle()
    start_haproxy(env, port, "backend authorities", listeners)
    wait_status(port, "/readyz", 200)
    expect_users_are_served(env, c.a1, port)
    c.a3.freeze()
    wait_status(port, "/readyz", 200)
    c.a3.kill9()
    c.a2.kill9()
    wait_status(port, "/readyz", 503)
    expect(status_of(port, "/") == 200, "the console stays reachable without a quorum")


def test_haproxy_with_the_manuals_block_avoids_a_failed_ingress_node(env):
    c, port, health = env.cluster(3, 2), free_port(), free_port()
    cert, key = make_certificate(env.folder, "rap.test", "-addext", "subjectAltName=DNS:rap.test")
    for node, host in ((c.n1, "127.0.0.21"), (c.n2, "127.0.0.22")):
        c.a1.ok("node", "role", "add", node.name, "web-ingress")
        node.stop()
        node.start(args=("--web", f"{host}:{port}", "--health", f"{host}:{health}", "--api-proxies", "127.0.0.1",
                         "--api-cert", cert, "--api-key", key))
    start_haproxy(env, port, "backend ready_ingress", {"192.0.2.21:443": f"127.0.0.21:{port}", "192.0.2.22:443": f"127.0.0.22:{port}",
                                                       "9465": str(health)})
    wait_status(port, "/readyz/web-ingress", 200)
    expect_users_are_served(env, c.a1, port)
    c.n1.freeze()
    wait_status(port, "/readyz", 200)
    c.n1.thaw()
    c.n2.kill9()
    wait_status(port, "/readyz", 200)
    c.a2.kill9()
    c.a3.kill9()
    wait_status(port, "/readyz/web-ingress", 503)
    expect(status_of(port, "/") == 200, "the console stays reachable without a quorum")


def test_an_ingress_node_resets_the_connections_that_wait_for_a_frozen_https_process(env):
    site = Site(env)
    wait_status(site.port, "/readyz/web-ingress", 200)
    established, process = site.call("rap.test"), site.n1.status()["https_process"]
    established.request("GET", "/livez")
    established.getresponse().read()
    os.kill(process["pid"], signal.SIGSTOP)
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as waiting:
        try:
            outcome = waiting.recv(1)
        except OSError as e:
            outcome = e
    expect(isinstance(outcome, ConnectionResetError) and not listens(site.port), "the node refuses browsers", outcome)
    os.kill(process["pid"], signal.SIGCONT)
    wait_status(site.port, "/readyz/web-ingress", 200)
    established.request("GET", "/livez")
    expect(established.getresponse().status == 200 and site.n1.status()["https_process"]["pid"] == process["pid"],
           "the process resumes with its connections")
    os.kill(process["pid"], signal.SIGSTOP)
    wait_until(lambda: not listens(site.port), "the node to refuse browsers again")
    os.kill(process["pid"], signal.SIGKILL)
    wait_status(site.port, "/readyz/web-ingress", 200)
    process = site.n1.status()["https_process"]
    os.kill(process["pid"], signal.SIGSTOP)
    wait_until(lambda: site.n1.status()["https_process"].get("pid") != process["pid"], "the daemon to replace the process", limit=40)
    wait_status(site.port, "/readyz/web-ingress", 200)
    with socket.create_connection(("127.0.0.1", site.port), timeout=1) as slow:
        try:
            outcome = slow.recv(1)
        except OSError as e:
            outcome = e
    expect(isinstance(outcome, TimeoutError), "after a long stall, the node waits for a client's first bytes", outcome)
