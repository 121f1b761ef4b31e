"""A gateway stops when it loses its rights, and a client trusts it no further than the lease says."""

import contextlib
import os
import socket
import subprocess
import sys
import threading

from lib import expect, wait_until
from netns import ip
from network_peer import PORT
from network_tests import SHARED, Site, reaches


def single_gateway(env, *others):
    """n5 is the only gateway of the subnet, so nothing but its own rights can stop it."""
    c = Site(env, "--agent-heartbeat", "500ms")
    c.init()
    for name in ("n5", *others):
        c.enroll(name)
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--address", SHARED)
    wait_until(lambda: is_active(c), "n5 to become the active gateway")
    return c


def has_shared_address(c):
    return f"{SHARED}/" in ip("-n", c.net.space_of("n5"), "-o", "-4", "address")


def is_active(c):
    return c.n5.status()["networks_led"] == 1 and has_shared_address(c)


def is_stopped(c):
    return c.n5.status()["networks_led"] == 0 and not has_shared_address(c)


def test_revoked_gateway_releases_its_subnet(env):
    c = single_gateway(env)
    c.a1.ok("node", "revoke", "n5", "--reason", "replaced", "--yes")
    wait_until(lambda: is_stopped(c), "the revoked gateway to release the shared address")
    c.a1.stop()
    c.n5.stop()
    logged = len(c.n5.log())
    c.n5.start(wait=False)
    wait_until(lambda: 'msg="degraded"' in c.n5.log()[logged:], "n5 to miss several heartbeats")
    status = c.n5.status()
    expect(status["health"] == "revoked" and is_stopped(c), "the gateway to stay revoked without an authority", status)


def test_gateway_stops_during_a_cut_off_and_resumes_after_it(env):
    """Neither change comes with a new configuration."""
    c = single_gateway(env)
    version = c.n5.status()["config_version"]
    c.a1.ok("mesh", "set", "--cut-off-after", "3s", "--yes")
    wait_until(lambda: c.n5.status()["config_version"] > version, "n5 to receive the limit")
    c.net.cut(c.a1, c.n5)
    wait_until(lambda: c.n5.status()["cut_off"] and is_stopped(c), "the gateway to stop")
    c.net.mend(c.a1, c.n5)
    wait_until(lambda: is_active(c), "the gateway to resume", 60)


ASK_FROM = """
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind((sys.argv[1], 0))
s.settimeout(2)
s.sendto(b"?", (sys.argv[2], int(sys.argv[3])))
s.recv(10)
"""


def test_program_on_the_gateway_cannot_connect_to_a_client(env):
    c = single_gateway(env, "n1")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    c.connect()
    wait_until(lambda: reaches(c), "the subnet to be reachable")
    client = next(w for w in c.looks("n1").split() if w.startswith(("198.18.", "198.19."))).partition("/")[0]
    c.peer(c.net.space_of("n1"), "serve").stdout.readline()

    def answers(node, source):
        return subprocess.run([*node.prefix, sys.executable, "-c", ASK_FROM, source, client, str(PORT)], capture_output=True,
                              check=False).returncode == 0
    expect(answers(c.n1, client), "the client's service listens")
    expect(not answers(c.n5, "10.20.0.15"), "a program on the gateway reached the client's service")
    for address in ("10.20.0.15", SHARED):
        ping = subprocess.run([*c.n1.prefix, "ping", "-c", "1", "-w", "10", address], capture_output=True, check=False)
        expect(ping.returncode == 0, "the gateway itself still replies", ping)


def rewrite_gateway_messages(env, node, real, forged):
    """Replaces the subnet in what the gateway sends to `rap connect`. Returns a list with an item for each replacement."""
    path = os.path.join(node.dir, "use.sock")
    os.rename(path, f"{path}.real")
    listener, replaced = socket.socket(socket.AF_UNIX), []
    env.at_end.append(listener.close)
    listener.bind(path)
    listener.listen()

    def copy(source, sink, rewrite):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                # In the gateway's message the subnet is field 2. It has another number in the answer of the local node.
                if rewrite and (field := bytes([2, 0xa0 + len(real)])) + real in data:
                    data = data.replace(field + real, field + forged)
                    replaced.append(True)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def serve():
        while True:
            client, server = listener.accept()[0], socket.socket(socket.AF_UNIX)
            server.connect(f"{path}.real")
            for ends in ((client, server, False), (server, client, True)):
                threading.Thread(target=copy, args=ends, daemon=True).start()
    threading.Thread(target=serve, daemon=True).start()
    return replaced


def test_client_routes_the_leased_subnet_whatever_the_gateway_announces(env):
    c = single_gateway(env, "n1")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    replaced = rewrite_gateway_messages(env, c.n1, b"10.20.0.0/16", b"10.99.0.0/16")
    c.connect()
    expect(replaced, "the gateway's announcement was not rewritten")
    routes = ip("-n", c.net.space_of("n1"), "route")
    expect("10.20.0.0/16" in routes and "10.99." not in routes, "the client's routes", routes)
    wait_until(lambda: reaches(c), "the leased subnet to be reachable")
