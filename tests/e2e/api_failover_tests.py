"""A client learns the API addresses of its cluster, and fails over between them."""

import http.server
import os
import pathlib
import re
import socket
import ssl
import threading
import time

from api_tests import Laptop
from computers import Computer
from lib import OK, expect, free_port, run_rap, wait_until
from services import Echo, Web, offer

WARNING = "only one authority serves the HTTPS API"


def serve_api(node, port):
    node.stop()
    node.start(args=("--api", f"127.0.0.1:{port}"))


def learned(laptop):
    return set(laptop.ok("ls")["api_addresses"])


def forget_preferred_address(laptop, saved):
    """As when the preference has expired."""
    with open(f"{laptop.home}/.config/rap/demo.addresses", "wb") as f:
        f.write(saved)


def foreign_server(env, port):
    """A TLS server that belongs to no cluster. Returns it, and the paths that it was asked for."""
    paths = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):  # pylint: disable=invalid-name
            paths.append(self.path.split("?")[0])
            self.send_error(404)

        do_POST = do_GET

        def log_message(self, *_):  # pylint: disable=arguments-differ
            pass
    certificate = Web(env, "foreign.test").ca
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, f"{certificate}.key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.handle_error = lambda *_: None  # the client ends each handshake whose key it does not know
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server, paths


def test_administration_continues_without_the_authority_of_the_login(env):
    c = env.cluster(authorities=3, nodes=0)
    ports = {node: free_port() for node in (c.a1, c.a2, c.a3)}
    address = {node: f"127.0.0.1:{port}" for node, port in ports.items()}
    serve_api(c.a1, ports[c.a1])
    wait_until(lambda: WARNING in run_rap(env.rap, "cluster", "show", "--data-dir", c.a2.dir).err, "the warning of a single API")
    laptop = Laptop(env).log_in(c.a1, address[c.a1], "carol", "--role", "platform_admin")
    for node in (c.a2, c.a3):
        serve_api(node, ports[node])
    wait_until(lambda: learned(laptop) == set(address.values()), "the client to learn the other addresses")
    expect(WARNING not in laptop.rap("cluster", "show").err, "the warning has ended")
    with open(f"{laptop.home}/.config/rap/demo.addresses", "rb") as f:
        saved = f.read()

    c.a1.stop()
    c.wait_leader([c.a2, c.a3])
    laptop.ok("team", "create", "refused")

    forget_preferred_address(laptop, saved)
    with socket.create_server(("127.0.0.1", ports[c.a1])) as silent:
        began = time.monotonic()
        laptop.ok("team", "create", "silent")
        expect(time.monotonic() - began < 9, "a silent address does not get the full connection timeout")
        silent.accept()[0].close()
        laptop.ok("team", "list")
        silent.setblocking(False)
        try:
            expect(silent.accept() is None, "the next command starts at the address that answered")
        except BlockingIOError:
            pass

    forget_preferred_address(laptop, saved)
    server, paths = foreign_server(env, ports[c.a1])
    done = laptop.rap("team", "create", "foreign")
    server.shutdown()
    server.server_close()
    expect(done.rc == OK and "did not prove that it is an authority" in done.err, "a foreign server is reported and skipped", done)
    expect(paths == ["/v1/login/chain"], "it receives no request of the user", paths)
    teams = sorted(team["name"] for team in laptop.ok("team", "list")["items"])
    expect(teams == ["foreign", "refused", "silent"], "each write was applied", teams)

    c.a2.ok("authority", "remove", "a1", "--yes")
    wait_until(lambda: learned(laptop) == {address[c.a2], address[c.a3]}, "the removed authority to leave the list")
    laptop.ok("logout", "--yes")
    expect(not os.path.exists(f"{laptop.home}/.config/rap/demo.addresses"), "the logout removes the addresses")


def test_a_starting_client_does_not_wait_for_its_dead_authority(env):
    """The client last followed a1, which is also the first of the list. Its subscription and its first request begin there."""
    c, port = env.cluster(authorities=3, nodes=0), free_port()
    serve_api(c.a3, port)
    for name in ("echo", "unleased"):
        offer(c.a3, name, c.a3, Echo(env).target)
    ana = Computer(env)
    ana.environ["RAP_COMPUTER_IDLE"] = "10m"
    ana.log_in(c.a3, port, "ana", "echo", "unleased")
    ana.ok("connect", "echo", "--stdio", stdin="")

    def followed():
        log = "".join(path.read_text() for path in pathlib.Path(ana.home).glob(".local/share/rap/**/*.log"))
        return (re.findall(r'"authority connected" authority=(\S+)', log) or [None])[-1]
    while (current := wait_until(followed, "the client to follow an authority")) != c.a1.id:
        other, = [node for node in c.authorities() if node.id == current]
        other.stop()
        wait_until(lambda: followed() not in (None, current), "the client to follow the next authority")
        other.start(args=("--api", f"127.0.0.1:{port}") if other is c.a3 else ())
    ana.end()
    c.a1.kill9()
    c.settle()
    began = time.monotonic()
    expect(ana.ok("connect", "unleased", "--stdio", stdin="hello").out == "hello", "the echo")
    expect((took := time.monotonic() - began) < 4, "the connection does not wait for a dial timeout of 5 s", took)
    print(f"    connected after {took:.1f} s")
