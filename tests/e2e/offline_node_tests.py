"""Every way of connecting fails within seconds if the serving node is offline, and reports the cause. A short stall is tolerated."""

import os
import time

from access_tests import offer
from computer_tests import served
from context_tests import Laptop
from lib import OK, expect, free_port, in_parallel, items, wait_until
from services import Echo, Person, Web, talk
from tenant_tests import Tenant, signed_ask
from terminal_tests import ask_for_shell, say

LIMIT_S = 14  # The entry node gives up after 8 s. Its limit for a node that answers is 20 s.
CAUSE = "serving node is offline"
STALL_S = 3  # The first dial times out after 2 s.


def test_connections_to_an_offline_node_fail_within_seconds(env):
    c, port, sshd, echo = served(env)
    offer(c.a1, "wiki", c.n1, f"127.0.0.1:{Web(env).port}", "http")
    offer(c.a1, "win1", c.n1, echo.target, "vnc")
    laptop = Laptop(env, sshd.key).log_in(c.a1, port, "ana", "web1", "echo", "wiki", "win1")
    laptop.write_ssh_config()
    os.symlink("/bin/true", f"{laptop.system}/bin/vncviewer")
    proxy = laptop.start("proxy", "--port", free_port()).stdout.readline().decode().split("/")[2]
    expect(talk(laptop.start("connect", "echo", "--stdio")) == b"hello\n", "the client has a session with the node")
    browser = Tenant(port, c.a1.ok("user", "create", "ben", "--grant", "web1")["code"])
    c.n1.freeze()

    def service_name():
        laptop.run("curl", "-sS", f"http://echo.rap:{echo.target.split(':')[1]}/")
        return wait_until(lambda: (lambda out: "failed" in out and out)(laptop.rap("names").out), "a note in `rap names`")

    def browser_terminal():
        with ask_for_shell(browser, f"https://127.0.0.1:{port}")[1] as sock:
            asks = " ".join(signed_ask(browser, c.a1.id, "web1") for _ in range(2))
            say(sock, f"signed {browser.key.public.hex()} {asks}")
            say(sock, "open 200 24 deploy web1")
            return b"".join(iter(lambda: sock.recv(65536), b"")).decode(errors="replace")

    def failure(*args):
        done = laptop.rap(*args)
        expect(done.rc != OK, f"rap {args[0]} fails", done)
        return done.err
    ways = {"rap ssh": lambda: laptop.rap_ssh("web1"),
            "ssh": lambda: laptop.plain_ssh("web1"),
            "rap connect": lambda: failure("connect", "echo"),
            "rap connect with a program": lambda: failure("connect", "echo", "--", "true"),
            "rap desktop": lambda: failure("desktop", "win1"),
            "rap proxy": lambda: laptop.run("curl", "-sS", "-x", proxy, "http://wiki/").stdout,
            "the browser terminal": browser_terminal,
            "a service name": service_name}

    def check(name):
        began = time.monotonic()
        said = ways[name]()
        seconds = time.monotonic() - began
        print(f"    {name}: {seconds:.1f} s")
        expect(CAUSE in said and seconds < LIMIT_S, f"{name} reports the offline node in time", said, seconds)
    in_parallel(len(ways), list(ways), check)
    c.n1.thaw()


def test_a_new_connection_outlasts_a_short_stall_of_the_serving_node(env):
    c = env.cluster(authorities=1, nodes=2)
    c.a1.ok("mesh", "set", "--overlay", "off", "--yes")  # A dial through a relay has a longer timeout.
    offer(c.a1, "echo", c.n2, Echo(env).target)
    ana = Person(env, "ana", c.n1).log_in(c.a1, "echo")
    c.n2.freeze()
    connection = ana.start("connect", "echo", "--stdio")
    wait_until(lambda: items(c.a1.cli("lease", "list")), "the lease")
    time.sleep(STALL_S)  # the duration of the fault
    c.n2.thaw()
    expect(connection.poll() is None, "the client still waits", connection.returncode)
    expect(talk(connection) == b"hello\n", "the connection opens")
