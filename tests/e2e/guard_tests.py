"""Guards fail closed: a program whose protection the kernel refuses does not continue without it."""

import os
import socket
import subprocess
import sys

from access_tests import offer
from carrier_tests import HTTPS, Office
from lib import DEGRADED, OK, expect, need_root
from names_tests import Installed
from namespace_sockets import TCP, listen, socket_in
from refusing import refusing
from workload_runtime_tests import wait_detail
from workload_tests import apply, cluster

ATTACH_FILTER, LOCK_FILTER, GET_FILTER = "setsockopt,1=1,2=26", "setsockopt,1=1,2=44", "getsockopt,1=1,2=26"
GET_SECCOMP, SET_SECCOMP, SET_DUMPABLE, CLEAR_AMBIENT, NO_NEW_PRIVS = (f"prctl,0={option}" for option in (21, 22, 4, 47, 38))
SET_FILE_LIMIT = "prlimit64,1=7,2!=0"

BIND = """
import socket, subprocess, sys
s = socket.socket()
print(subprocess.call([sys.argv[1], "127.128.0.1", "1023"], stdin=s) != 0, s.getsockname()[1])
"""
# The client has the helper of the package, and no privilege to bind a low port itself.
WITH_BIND_LOW = """
mount -t tmpfs none /usr/local/lib
mkdir /usr/local/lib/rap
cp "$1" /usr/local/lib/rap/
[ ! -e /usr/lib/rap/bind-low ] || mount --bind "$1" /usr/lib/rap/bind-low
shift
exec setpriv --bounding-set -net_bind_service "$@"
"""


def program(env, name):
    return os.path.join(os.path.dirname(os.path.realpath(env.rap)), name)


def run(*command, **how):
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=30, **how)


def test_bind_low_binds_nothing_without_its_socket_filter(env):
    need_root()
    for rule in (ATTACH_FILTER, LOCK_FILTER, GET_FILTER):
        done = run("unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "-", *refusing(rule), sys.executable, "-c", BIND,
                   program(env, "bind-low"))
        expect(done.stdout == "True 0\n" and "refuses the socket filter" in done.stderr, "the socket stays unbound", rule, done)


def test_doctor_reports_service_names_that_are_closed_or_reach_the_local_host(env):
    c = Office(env)
    offer(c.a1, "wiki", c.n1, "127.0.0.1:80")
    offer(c.a1, "db1", c.n1, "127.0.0.1:5432")
    space, ana = c.net.space_of("laptop"), Installed(env, "ana")
    ana.environ["RAP_COMPUTER_IDLE"] = "1m"
    ana.prefix = [*c.laptop.prefix, *ana.prefix, "sh", "-euc", WITH_BIND_LOW, "-", program(env, "bind-low"), *refusing(ATTACH_FILTER)]
    ana.log_in(c.a1, HTTPS, "ana", "db1", "wiki", host=c.at)

    def expect_findings(exit_code, **expected):
        done = ana.rap("doctor", "-o", "json")
        found = {check["code"]: f"{check['result']}: {check['text']}" for check in done.json["items"] if check["check"] == "names"}
        expect(done.rc == exit_code and not done.err and found.keys() == expected.keys(), "the findings", done)
        expect(all(found[code].startswith(start) and found[code].endswith(end) for code, (start, end) in expected.items()), "their causes", found)

    no_filter = "this kernel refuses the socket filter that guards ports below 1024"
    expect(ana.run("env", "--ignore-signal=CHLD", "getent", "ahosts", "db1.rap").stdout, "a program that ignores SIGCHLD starts the name service")
    with listen(space, "127.0.0.1", 631), socket_in(space, socket.AF_INET6, TCP) as ipv6_only:
        ipv6_only.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)  # as the DNS forwarder of `rap connect` listens
        ipv6_only.bind(("::", 631))
        ipv6_only.listen()
        expect_findings(OK, names_port_closed=("warn: wiki.rap", no_filter))
    expect(ana.address("wiki.rap") == "", "a name without a listener has no address")
    expect(no_filter in ana.ok("names", "wiki").out, "`rap names` gives the cause")
    with listen(space, "0.0.0.0", 22), listen(space, "::", 8080):
        expect_findings(DEGRADED, names_port_closed=("fail: wiki.rap", no_filter), names_local_server=("warn: NAME.rap:22 ", "ports: 22, 8080"))
        expect("other ports: 22, 8080." in ana.ok("names").err, "`rap names` lists the local servers")


def test_names_enable_refuses_a_caller_that_it_cannot_inspect(env):
    need_root()
    os.symlink("/bin/echo", os.path.join(env.folder, "systemctl"))
    for hide, expected in ((":", "--quiet --now enable rap-names@0.service\n"), ("mount -t tmpfs none /proc", "")):
        ours, theirs = socket.socketpair()
        with ours, theirs:
            ours.send(b"e")
            done = run("unshare", "--mount", "sh", "-ec", f'{hide}; PATH="$0" exec "$1"', env.folder, program(env, "names-enable"), stdin=theirs)
        expect(done.stdout == expected, "the unit is enabled only for a caller that is known to be unconfined", hide, done)


def test_a_desktop_worker_reads_nothing_outside_its_full_sandbox(env):
    need_root()
    for rules in (("seccomp", SET_SECCOMP), ("landlock_restrict_self",), (SET_DUMPABLE,)):
        (node, control), (server, target) = socket.socketpair(), socket.socketpair()
        with node, server:
            with control, target:
                socket.send_fds(node, [b"\0"], [target.fileno()])
                worker = subprocess.Popen([*refusing(*rules), program(env, "vnc-worker")], stdin=control, preexec_fn=env.child_setup)
                env.helpers.append(worker)
            expect(worker.wait(20) == 1, "the worker exits", rules)
            expect(b"closed worker\nThe serving node's kernel refuses" in node.recv(4096), "the browser gets the cause", rules)


def test_a_workload_does_not_start_if_the_kernel_refuses_its_restrictions(env):
    need_root()
    a1 = cluster(env, nodes=0).a1
    for rules, cases in ((("landlock_create_ruleset", GET_SECCOMP, SET_SECCOMP),
                          (("scribe", "writes: [/tmp]", "Landlock"), ("guest", "user: nobody", "cannot load the system call filter"))),
                         ((SET_FILE_LIMIT,), (("plain", "limits: {files: 100}", "cannot set the workload's resource limits"),))):
        a1.stop()
        a1.prefix = refusing(*rules)
        a1.start()
        for name, setting, cause in cases:
            apply(env, a1, f"name: {name}\nrun: sleep 600\nrestart: never\nnodes: a1\n{setting}\n")
            wait_detail(a1, name, f"{cause}: Operation not permitted")


def test_a_browser_terminal_does_not_open_with_the_nodes_privileges(env):
    need_root()
    for rule in (CLEAR_AMBIENT, NO_NEW_PRIVS):
        (browser, page), (node, control) = socket.socketpair(), socket.socketpair()
        with browser, node:
            with page, control:
                shell = subprocess.Popen([*refusing(rule), env.rap, "__shell", env.folder, "node", "127.0.0.1"], stdin=page, stdout=control,
                                         preexec_fn=env.child_setup)
                env.helpers.append(shell)
            shell.wait(10)
            expect(b"refuses to drop the terminal's privileges" in browser.recv(4096), "the browser gets the cause", rule)
