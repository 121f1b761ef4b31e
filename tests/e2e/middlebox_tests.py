"""Logins and commands behind TLS inspection, server name filters and captive portals."""

import contextlib
import os
import socket
import ssl
import subprocess

from lib import CONFLICT, OK, UNAVAILABLE, expect, free_port, in_parallel, items, run_rap, wait_until
from middlebox import PUBLIC_NAME, Middlebox, read_head, response, unverified_tls
from namespace_sockets import call_in
from netns import NetCluster
from services import spawn
from web_apps import Site

URL, TUNNEL = f"https://{PUBLIC_NAME}", b"/v1/carrier/api"
TUNNELS_MAX = 256
REDIRECT = response(302, "Location: http://portal.example.test/login?device=private")


class User:
    def __init__(self, env, a1, name, prefix=(), **variables):
        self.env, self.a1, self.name, self.prefix = env, a1, name, prefix
        self.variables = variables | {"HOME": os.path.join(env.folder, name)}
        os.makedirs(self.variables["HOME"])
        self.code = a1.ok("user", "create", name, "--role", "cluster_admin")["code"]

    def command(self, *args):
        return ["env", *(f"{k}={v}" for k, v in self.variables.items()), *self.prefix, self.env.client, *args]

    def rap(self, *args):
        return run_rap(*self.command(*args))

    def login(self, url=URL):
        return self.rap("login", url, "--code", self.code)

    def works(self, source, url=URL):
        for done in (self.login(url), self.rap("ls"), self.rap("team", "create", f"private-{self.name}")):
            expect(done.rc == OK and "Warning" not in done.err and "cannot" not in done.err, f"{self.name} works", done)
        events = [e for e in items(self.a1.cli("audit", "list", "--event-type", "team_created")) if e["actor_id"] == f"user:{self.name}"]
        expect([e["details"]["by"]["address"] for e in events] == [source], "one write, from the proxy's address", events)
        return self


def authority_behind_middlebox(env, *args):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}", *args))
    return c.a1, Middlebox(env, ("127.0.0.1", port))


def fails(done, rc, *words):
    expect(done.rc == rc and all(w in done.err for w in words), f"exit code {rc} and {words}", done)


def test_commands_work_behind_tls_inspection_and_stay_private(env):
    a1, box = authority_behind_middlebox(env)
    box.mode = box.inspect
    ana = User(env, a1, "ana", HTTPS_PROXY=box.url, SSL_CERT_FILE=box.ca).works(box.source)
    User(env, a1, "transparent", SSL_CERT_FILE=box.ca).works(box.source, f"https://localhost:{box.port}")
    box.answer = lambda head: b"Host: node.rap" in head and response(403)
    User(env, a1, "block-page", HTTPS_PROXY=box.url, SSL_CERT_FILE=box.ca).works(box.source)
    seen = b"".join(box.plaintext)
    expect(TUNNEL in seen and b"private-" not in seen and b"code_hash" not in seen, "the proxy reads no request or response")

    box.answer = lambda head: TUNNEL in head and response(403)
    fails(ana.rap("team", "list"), CONFLICT, "HTTP 403", "allow WebSockets")
    box.mode = box.forward
    ana.variables["HTTPS_PROXY"] = (ordinary := Middlebox(env, box.upstream)).url
    expect(ana.rap("team", "list").rc == OK and [b"node.rap" in h for h in ordinary.hellos] == [True],
           "an ordinary network needs one direct connection", ordinary.hellos)


def test_commands_work_behind_a_filter_on_server_names(env):
    a1, box = authority_behind_middlebox(env)
    box.mode = box.reset_cluster_name
    ana = User(env, a1, "ana", HTTPS_PROXY=box.url).works(box.source)
    User(env, a1, "transparent").works(box.source, f"https://localhost:{box.port}")

    silent = Middlebox(env, box.upstream)
    silent.mode, ana.variables["HTTPS_PROXY"] = silent.drop_cluster_name, silent.url
    for _ in range(2):
        done = ana.rap("team", "list", "--timeout", "2s")
        expect(done.rc == OK and "private-ana" in done.out, "a filter may drop the handshake", done)
    expect(sum(b"node.rap" in h for h in silent.hellos) == 1, "only the first command waits for it")


def test_the_api_tunnel_carries_long_responses_and_reopens_after_a_restart(env):
    a1, box = authority_behind_middlebox(env)
    box.mode = box.inspect
    ana = User(env, a1, "ana", HTTPS_PROXY=box.url, SSL_CERT_FILE=box.ca).works(box.source)
    teams = [f"team-{n}" for n in range(200)]
    for team in teams:
        a1.api("POST", "/v1/teams", {"name": team})
    export = ("audit", "export", "--event-type", "team_created")
    direct = run_rap(env.rap, *export, "--data-dir", a1.dir).out
    expect(len(direct) > 65536 and ana.rap(*export).out == direct, "a response of many messages is complete", len(direct))

    follower = spawn(env, ana.command(*export, "--follow"), stdout=subprocess.PIPE, text=True)
    expect(all(follower.stdout.readline() == line for line in direct.splitlines(True)), "--follow prints the same events")
    a1.stop()
    a1.start()
    a1.ok("team", "create", "after-restart")
    expect("after-restart" in follower.stdout.readline(), "--follow continues in a new tunnel")


def test_the_api_tunnel_passes_an_ingress_node(env):
    site = Site(env)
    wait_until(lambda: site.state() == ["n1: open"], "the ingress to reach the authority")
    box = Middlebox(env, ("127.0.0.1", site.port))
    box.mode = box.reset_cluster_name
    User(env, site.a1, "ana", HTTPS_PROXY=box.url).works(box.source, site.url)


def upgrade(s, target):
    s.sendall(b"GET %s HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
              b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n" % target)
    return int(read_head(s).split()[1])


class InnerTls:
    """A TLS session inside an API tunnel."""

    def __init__(self, outer):
        expect(upgrade(outer, TUNNEL) == 101, "the tunnel opens")
        self.outer, self.incoming, self.outgoing = outer, ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = unverified_tls().wrap_bio(self.incoming, self.outgoing, server_hostname="node.rap")

    def read(self, count):
        data = b""
        while len(data) < count and (more := self.outer.recv(count - len(data))):
            data += more
        expect(len(data) == count, "the tunnel stays open")
        return data

    def run(self, call, argument):
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return call(argument)
            while data := self.outgoing.read(100):
                self.outer.sendall(bytes([0x82, 0x80 | len(data), 0, 0, 0, 0]) + data)
            size = self.read(2)[1]
            self.incoming.write(self.read(size if size < 126 else int.from_bytes(self.read(2), "big")))

    def sendall(self, data):
        self.run(self.tls.write, data)

    def recv(self, count):
        return self.run(self.tls.read, count)


def test_the_api_tunnel_keeps_the_source_address_and_cannot_be_nested(env):
    a1, box = authority_behind_middlebox(env, "--api-proxies", "127.0.0.9")
    box.mode, box.added_header = box.inspect, b"X-Forwarded-For: 192.0.2.7\r\n"
    User(env, a1, "ana", HTTPS_PROXY=box.url, SSL_CERT_FILE=box.ca).works("192.0.2.7")
    box.source = "127.0.0.10"  # not a listed proxy
    User(env, a1, "bob", HTTPS_PROXY=box.url, SSL_CERT_FILE=box.ca).works(box.source)

    def connect():
        return unverified_tls().wrap_socket(socket.create_connection(box.upstream, timeout=30))
    for target, status in ((b"/livez", 200), (b"/v1/nodes", 403), (TUNNEL, 400), (b"/v1/carrier", 400)):
        with connect() as outer:
            expect(upgrade(InnerTls(outer), target) == status, f"{target} inside the tunnel gives {status}")
    with connect() as outer:
        InnerTls(outer)
        outer.sendall(b"not a frame")
        expect(outer.recv(1) == b"", "a malformed frame closes the tunnel")
    with connect() as outer:
        upgrade(InnerTls(outer), b"/livez")
        a1.stop()  # with an open tunnel


def test_idle_api_tunnels_do_not_lock_out_new_connections(env):
    _, box = authority_behind_middlebox(env)
    tls = unverified_tls()
    with contextlib.ExitStack() as sockets:
        def connect():
            return sockets.enter_context(tls.wrap_socket(box.dial()))

        for _ in range(TUNNELS_MAX + 2):
            expect(upgrade(InnerTls(connect()), b"/livez") == 200, "a new tunnel works")
        expect(upgrade(connect(), b"/livez") == 200, "a direct connection from the same address works")


def cluster_and_host(env):
    c = NetCluster(env, "--api", "0.0.0.0:7443")
    c.bootstrap(authorities=1, nodes=0)
    return c, c.add("n1"), f"https://{c.net.addresses['a1']}:7443"


def divert_all_traffic(env, c):
    """The router drops UDP, and sends all TCP to a middlebox."""
    c.net.inside(c.net.router, "nft", "table ip box {\nchain nat {\ntype nat hook prerouting priority -100;\n"
                 "meta l4proto tcp redirect to 8080\n}\nchain wall {\ntype filter hook forward priority 0;\ndrop\n}\n}")
    return call_in(c.net.router, Middlebox, env, (c.net.addresses["a1"], 7443), ("0.0.0.0", 8080), "0.0.0.0")


def test_login_and_join_pass_a_silent_name_filter_without_udp(env):
    c, host, url = cluster_and_host(env)
    box = divert_all_traffic(env, c)
    box.mode = box.drop_cluster_name
    c.a1.stop()
    c.a1.start(args=("--api-cert", box.ca, "--api-key", f"{box.ca}.key"))
    ana = User(env, c.a1, "ana", host.prefix, SSL_CERT_FILE=box.ca)
    for done in (ana.login(url), ana.rap("join", "--token-file", c.token("--auto-approve")[0], "--name", "n1", "--data-dir", host.dir)):
        expect(done.rc == OK and "cannot" not in done.err, "the public name is used", done)


def test_login_join_and_doctor_suggest_a_captive_portal(env):
    c, host, url = cluster_and_host(env)
    ana, bob = (User(env, c.a1, name, host.prefix, RAP_COMPUTER_IDLE="2m") for name in ("ana", "bob"))
    expect(ana.login(url).rc == OK, "ana logs in on an open network")
    env.at_end.insert(0, lambda: ana.rap("logout", "--context", "demo"))  # stops her background node
    box, token = divert_all_traffic(env, c), c.token()[0]

    def suggests_portal(done, observed):
        text = done.out + done.err
        expect(done.rc != OK and observed in text and "captive portal" in text and "open the UDP port" not in text and
               "no firewall blocks" not in text and "device=private" not in text, f"a portal is suggested, with: {observed}", done)

    for box.mode, answer, observed in ((box.answer_without_tls, REDIRECT, "redirected to portal.example.test"),
                                       (box.inspect, response(511), "requires a login"),
                                       (box.inspect, response(200), "foreign certificate"),
                                       (box.inspect, REDIRECT, "redirected to portal.example.test")):
        box.answer = lambda _, answer=answer: answer
        for done in (bob.login(url), ana.rap("team", "list")):
            suggests_portal(done, observed)
            fails(done, UNAVAILABLE)
    commands = ((ana, "doctor"), (bob, "doctor", "--token-file", token, "--data-dir", f"{host.dir}-unused"),
                (bob, "join", "--token-file", token, "--timeout", "6s", "--data-dir", host.dir))
    in_parallel(len(commands), commands, lambda command: suggests_portal(User.rap(*command), "foreign certificate"))
