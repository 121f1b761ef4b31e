"""What stands between people and authorities: load balancers, proxies, and an office behind one address."""

import http.client
import itertools
import os
import socket
import ssl
import struct
import subprocess
import threading

from api_tests import Laptop
from browser import ANYBODY, Browser
from door_tests import restart_with
from lib import OK, Result, clean_env, expect, free_port, in_parallel, items, parse_json

SIGN = b"\r\n\r\n\0\r\nQUIT\n"


class Between:
    """Accepts, lets `way` say where a connection goes, and passes bytes on."""

    def __init__(self, way):
        self.way, self.port, self.listener = way, free_port(), None
        self.listener = socket.create_server(("127.0.0.1", self.port), backlog=64)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        try:
            while True:
                near = self.listener.accept()[0]
                threading.Thread(target=self.carry, args=(near,), daemon=True).start()
        except OSError:
            pass

    def carry(self, near):
        with near:
            far = self.way(near)
            if far is None:
                return
            with far:
                back = threading.Thread(target=self.pump, args=(far, near), daemon=True)
                back.start()
                self.pump(near, far)
                back.join()

    @staticmethod
    def pump(source, sink):
        try:
            while data := source.recv(65536):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
        except OSError:
            pass

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def in_turn(ports, introductions):
    """To each port after the other, as HAProxy's roundrobin does, with the words of the PROXY protocol."""
    turn = itertools.cycle(ports)
    said = itertools.cycle(introductions)

    def way(_near):
        far = socket.create_connection(("127.0.0.1", next(turn)))
        far.sendall(next(said))
        return far
    return way


def addresses(node, login):
    """Where the audit says that login was."""
    by = [e["details"]["by"] for e in items(node.cli("audit", "list", "--limit", "200")) if "by" in (e["details"] or {})]
    return {b["address"] for b in by if b["login"] == login}


def test_one_name_for_three_authorities(env):
    """Whoever has their turn is an authority of this cluster, and hears whom the balancer speaks for."""
    c = env.cluster(authorities=3, nodes=0)
    ports = [free_port() for _ in range(3)]
    for node, port in zip((c.a1, c.a2, c.a3), ports):
        restart_with(node, "--api", f"127.0.0.1:{port}", "--api-proxies", "127.0.0.1")
    c.wait_leader()
    v4 = socket.inet_aton("192.0.2.77") + socket.inet_aton("192.0.2.1")
    balancer = Between(in_turn(ports, (b"PROXY TCP4 192.0.2.77 192.0.2.1 51000 443\r\n",
                                       SIGN + b"\x21\x11" + struct.pack(">H", 12) + v4 + b"\xc7\x38\x01\xbb")))
    two = Between(in_turn(ports[:2], (b"",)))
    for name, way in (("ana", balancer), ("ben", two)):
        laptop = Laptop(env, name=name).log_in(c.a1, f"127.0.0.1:{way.port}", name, "--role", "cluster_admin")
        for i in range(6):
            laptop.ok("user", "create", f"{name}{i}")
    expect(addresses(c.a1, "ana") == {"192.0.2.77"}, "each person's own address", addresses(c.a1, "ana"))
    expect(addresses(c.a1, "ben") == {"127.0.0.1"}, "a balancer that says nothing", addresses(c.a1, "ben"))
    balancer.close()
    two.close()


def test_an_office_behind_one_address(env):
    """Twelve browsers with six connections each; a proxy that speaks HTTP names each person, and nobody else can."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}", "--api-proxies", "127.0.0.1",
                                                      "--api-url", "https://rap.example.com"))
    kept = []
    for i in range(12 * 6):
        each = http.client.HTTPSConnection("127.0.0.1", port, context=ANYBODY, timeout=30)
        each.request("GET", "/livez")
        expect(each.getresponse().read() == b'{"live":true}', f"connection {i} is served")
        kept.append(each)
    for name, source, wanted in (("ana", "127.0.0.1", "192.0.2.9"), ("ben", "127.0.0.3", "127.0.0.3")):
        made = c.a1.cli("user", "create", name, "--role", "cluster_admin")
        browser = Browser(port, source)
        expect(browser.log_in(made.json["code"])[0] == 200, f"{name} is in")
        status, said = browser.ask("POST", "/v1/users", {"name": f"{name}2", "code_hash": Browser.code_hash(name).hex()}, **{"X-Forwarded-For": "198.51.100.1, 192.0.2.9"})
        expect(status < 300 and wanted in addresses(c.a1, name), f"{name}'s address", said, addresses(c.a1, name))
        expect("198.51.100.1" not in addresses(c.a1, name), "what anybody can write counts for nothing")
    for each in kept:
        each.close()


def test_mistakes_on_the_way_are_answered(env):
    port = free_port()
    env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))

    def curl(*args):
        return subprocess.run(["curl", "-sSk", "-m", "30", "-w", "\n%{http_code} %{redirect_url}", *args], capture_output=True,
                              text=True, check=False).stdout
    said = curl(f"http://127.0.0.1:{port}/a?b")
    expect(said.endswith(f"\n307 https://127.0.0.1:{port}/a?b") and "requires HTTPS" in said, "the way", said)
    big = os.path.join(env.folder, "big")
    with open(big, "wb") as f:
        f.write(bytes(8 << 20))
    for _ in range(5):
        said = curl("-H", "Expect:", "--data-binary", f"@{big}", f"https://127.0.0.1:{port}/v1/users")
        expect("\n413 " in said and "exceeds 1 MiB" in said, "too large, and not a reset", said)


def test_idle_connections_keep_no_administrator_out(env):
    """Clients that connect, shake hands and then neither ask nor read, from many addresses and more than there is room for."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ops = Laptop(env, name="ops").log_in(c.a1, f"127.0.0.1:{port}", "ops", "--role", "platform_admin")
    tls = ssl.create_default_context()
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    held = []

    def hold(n):
        for _ in range(100):
            try:
                near = socket.create_connection(("127.0.0.1", port), timeout=10, source_address=(f"127.0.1.{n}", 0))
                held.append(tls.wrap_socket(near))
            except OSError:
                pass  # cut off for somebody else
    in_parallel(8, range(1, 9), hold)
    expect(len(held) > 300, "more than there is room for", len(held))
    for _ in range(4):
        ops.ok("node", "list", "--timeout", "5s")
    for s in held:
        s.close()


def test_a_laptop_behind_a_proxy_administers(env):
    """It knows the authority's name, and asks for it by CONNECT; a first address that hangs up is passed over."""
    port, asked = free_port(), []
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))

    def way(near):
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += near.recv(1)
        asked.append(head.split()[1].decode())
        allowed = asked[-1] == "rap.corp.test:443"
        near.sendall(b"HTTP/1.1 %s\r\n\r\n" % (b"200 OK" if allowed else b"403 Forbidden"))
        return socket.create_connection(("127.0.0.1", port)) if allowed else None
    proxy, hangs_up = Between(way), Between(lambda _near: None)

    class Behind(Laptop):
        more = {"HTTPS_PROXY": f"http://127.0.0.1:{proxy.port}", "NO_PROXY": "other.test"}

        def rap(self, *args):
            done = subprocess.run([self.env.rap, *map(str, args)], capture_output=True, text=True, check=False, timeout=90,
                                  stdin=subprocess.DEVNULL, cwd=self.home, env=clean_env() | {"HOME": self.home} | self.more)
            return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)
    laptop = Behind(env).log_in(c.a1, f"127.0.0.1:{hangs_up.port},rap.corp.test:443", "ops", "--role", "cluster_admin")
    laptop.ok("user", "create", "eve")
    expect(set(asked) == {"rap.corp.test:443"}, "by way of the proxy, and this host without it", asked)
    refused = laptop.rap("login", "https://secret.test:443", "--code", "7F3K-9M2Q-XT4B-C6WP")
    expect(refused.rc != OK and "HTTP 403" in refused.err, "the proxy's refusal is told", refused)
    laptop.more = laptop.more | {"NO_PROXY": "other.test,.corp.test"}
    os.remove(f"{laptop.home}/.config/rap/demo.addresses")  # the client would fail over to the authority's own address
    before = len(asked)
    expect(laptop.rap("node", "list", "--timeout", "3s").rc != OK and len(asked) == before, "NO_PROXY counts", asked)
    gone = f"127.0.0.1:{free_port()}"
    laptop.more = {"HTTPS_PROXY": f"http://somebody:password@{gone}"}
    forgotten = laptop.rap("node", "list", "--timeout", "3s")
    expect(forgotten.rc != OK and gone in forgotten.err and "HTTPS_PROXY" in forgotten.err and "password" not in forgotten.err,
           "a variable that was left over is named", forgotten)
    proxy.close()
    hangs_up.close()
