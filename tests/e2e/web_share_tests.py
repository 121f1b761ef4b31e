"""No user and no source address can take all connections of the reverse proxy or of the web ingress."""

import http.client
import resource
import socket

from browser import ANYBODY
from lib import expect, wait_until
from services import offer
from shares import expect_share_alert, share_metric, wait_for_no_share_alert
from web_apps import Recorder, Site, Visitor

SHARE = 1568  # of 2,048 connections, for an address within its network and for a user within an organization
ALERT_FROM = 1176
OFFICE, HOME = "127.0.1.1", "127.0.2.1"


def send_request(visitor, name, source):
    """Returns the connection, on which no response has been read."""
    host = visitor.site.host(name)
    connection = ANYBODY.wrap_socket(socket.create_connection(("127.0.0.1", visitor.site.port), 20, (source, 0)),
                                     server_hostname=host.split(":")[0])
    cookies = "; ".join(f"{key}={value}" for key, value in visitor.cookies[name].items())
    connection.sendall(f"GET / HTTP/1.1\r\nHost: {host}\r\nCookie: {cookies}\r\n\r\n".encode())
    return connection


def fetch(visitor, name, source):
    with send_request(visitor, name, source) as connection:
        response = http.client.HTTPResponse(connection)
        response.begin()
        return response.status, response.read().decode()


def test_a_login_to_a_web_application_leaves_no_connection_behind(env):
    site = Site(env)
    code = site.invite("ana")
    site.publish("wiki", Recorder(env).target)
    ana = Visitor(site, code).open("wiki")
    with send_request(ana, "wiki", OFFICE):
        wait_until(lambda: share_metric(site.a1, "used", "proxy_connections") == 1, "only the open connection to count")
    wait_until(lambda: share_metric(site.a1, "used", "proxy_connections") == 0, "the connection to be released")


def test_web_connections_are_divided_among_users_and_addresses(env):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    env.at_end.append(lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard)))
    site = Site(env)
    a1, n1 = site.a1, site.n1
    # The kernel accepts the connections, and no request is ever answered.
    stalling = socket.create_server(("127.0.0.1", 0), backlog=2 * SHARE)
    env.at_end.append(stalling.close)
    # A session has at most 512 connections, and a user at most 1,000 to one serving node.
    slow = [f"acme--slow{i}" for i in range(4)]
    for i in range(4):
        offer(a1, f"slow{i}", (a1, n1)[i % 2], f"127.0.0.1:{stalling.getsockname()[1]}", "http", "--org", "acme")
    offer(a1, "wiki", n1, Recorder(env).target, "http", "--org", "acme")

    def visit(login, *names):
        grants = (word for name in names for word in ("--grant", name.replace("--", "/")))
        visitor = Visitor(site, a1.ok("user", "create", login, *grants)["code"])
        for name in names:
            visitor.open(name)
        return visitor
    ana, bob = visit("ana", "acme--wiki", *slow), visit("bob", "acme--wiki")

    held = []

    def are_counted(count):
        seen = share_metric(a1, "used", "proxy_connections"), share_metric(n1, "used", "ingress_connections")
        expect(seen == (count, count), "the proxy and the ingress count them", seen)
        return True

    def hold(count):
        while len(held) < count:
            held.append(send_request(ana, slow[len(held) % 4], OFFICE))
        wait_until(lambda: are_counted(count), f"{count} connections to be counted")
    hold(ALERT_FROM)
    expect_share_alert(a1, "proxy_connections", "User ana")
    expect_share_alert(a1, "ingress_connections", f"Address {OFFICE}")

    hold(SHARE)
    status, text = fetch(ana, "acme--wiki", OFFICE)
    expect(status == 503 and "your address has used its share of the 2048 active connections" in text, "the address is refused", text)
    status, text = fetch(ana, "acme--wiki", HOME)
    expect(status == 503 and "you have used your share of the 2048 connections" in text, "the user is refused elsewhere, too", text)
    expect(fetch(bob, "acme--wiki", HOME) == (200, "ok"), "another user of the organization is served")
    wait_until(lambda: (share_metric(a1, "refusals_total", "proxy_connections"),
                        share_metric(n1, "refusals_total", "ingress_connections")) == (1, 1), "the refusals to be counted")

    for connection in held:
        connection.close()
    stalling.close()
    wait_for_no_share_alert(a1)
    expect(fetch(ana, "acme--wiki", OFFICE) == (200, "ok"), "the user is served again")
