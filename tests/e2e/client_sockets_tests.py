"""The client where the sockets of macOS and Windows differ from Linux's. The POSIX build has macOS's rules (tests/macos_model)."""

import contextlib
import os
import pathlib
import signal
import socket

from client_systems import PosixUser, WindowsUser, serve_echo
from lib import DEGRADED, DENIED, LIMIT, OK, expect, free_port, wait_until
from netns import NetCluster
from services import talk

HTTPS = 7443
SETTING = "Privacy & Security > Local Network"
MACOS_BACKLOG = 128


def with_lasting_node(user):
    user.environ["RAP_COMPUTER_IDLE"] = "10m"
    return user


def problems(user):
    """The exit status of `rap doctor`, and the advice for each check and code that does not pass."""
    result = user.rap("doctor", "-o", "json")
    return result.rc, {(item["check"], item["code"]): item["next"] for item in result.json["items"] if item["result"] != "pass"}


def echoes(port):
    with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port), LIMIT) as s:
        s.sendall(b"x")
        return s.recv(1) == b"x"
    return False


def check_shared_port(user, **server):
    """The model needs SO_REUSEPORT to let a server share its port."""
    port = free_port()
    with socket.create_server(("", port), reuse_port=True, **server):
        for command in (["connect", "echo"], ["proxy"]):
            p = user.start(*command, "--port", port)
            expect(not (line := p.stdout.readline()), f"rap {command[0]} does not take the port of a server", line)
            expect(p.wait() != OK and b"address already in use" in p.stderr.read(), "it says that the port is in use")
    p = user.start("connect", "echo", "--port", port)
    expect(p.stdout.readline() and echoes(forwarded := user.forward(port)), "the free port leads to the resource")
    with socket.create_server(("", port), reuse_port=True, **server):
        expect(not echoes(forwarded), "the client of a later server does not reach the resource")
        expect(any(b"another program now listens" in line for line in p.stderr), "the command says why")
    expect(echoes(forwarded), "the port works again without the server")


def test_no_listener_takes_the_clients_of_a_local_server_on_posix(env):
    user = PosixUser(env).log_in(*serve_echo(env), "ana", "echo")
    check_shared_port(user)
    if socket.has_dualstack_ipv6():
        check_shared_port(user, family=socket.AF_INET6, dualstack_ipv6=True)
    else:
        env.skip_part("a dual-stack server", "this machine has no IPv6")


def test_no_listener_takes_the_clients_of_a_local_server_on_windows(env):
    """Linux's bind rules apply below Wine, and let only an IPv6 server share the port."""
    check_shared_port(WindowsUser(env).log_in(*serve_echo(env), "ana", "echo"), family=socket.AF_INET6)


@contextlib.contextmanager
def overloaded(pid, path):
    """Stops a process, and fills the queue of its UNIX socket."""
    with contextlib.ExitStack() as stack:
        os.kill(pid, signal.SIGSTOP)
        stack.callback(os.kill, pid, signal.SIGCONT)
        wait_until(lambda: "\nState:\tT" in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8"), "the process to stop")
        errors = [stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)).connect_ex(path)
                  for _ in range(MACOS_BACKLOG + 1)]
        expect(errors[0] == 0 and errors[-1] != 0, "the queue is full", errors)
        yield


def times_asleep(pid):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").partition("\nvoluntary_ctxt_switches:")[2].split()[0])


def test_a_process_with_a_full_queue_is_not_replaced_on_posix(env):
    user = with_lasting_node(PosixUser(env)).log_in(*serve_echo(env), "ana", "echo")
    path = f"{env.folder}/echo.sock"
    first = user.start("connect", "echo", "--socket", path)
    expect(first.stdout.readline(), "the command listens")
    node, = user.nodes()
    with overloaded(node, f"{user.data}/demo/use.sock"):
        p = user.start("connect", "echo", "--stdio")
        wait_until(lambda: times_asleep(p.pid) > 30 or user.nodes() != [node], "the command to try repeatedly")
    expect(talk(p) == b"hello\n", "the command waits for the busy node", p.poll())
    expect(user.nodes() == [node], "the node is the same", node, user.nodes())
    with overloaded(first.pid, path):
        expect(not user.start("connect", "echo", "--socket", path).stdout.readline(), "a busy command keeps its socket")
        first.kill()
    first.wait()
    expect(user.start("connect", "echo", "--socket", path).stdout.readline(), "the socket of a killed command is replaced")


def test_a_command_that_is_denied_access_keeps_the_node_on_posix(env):
    user = with_lasting_node(PosixUser(env, prefix=["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []))
    user.log_in(*serve_echo(env), "ana", "echo").ok("ping", "echo", "--count", "1")
    node, = user.nodes()
    os.chmod(f"{user.data}/demo/use.sock", 0)
    result = user.rap("connect", "echo", "--stdio")
    expect(result.rc == DENIED and user.nodes() == [node], "the command fails, and the node is the same", result, user.nodes())
    os.kill(node, signal.SIGKILL)
    wait_until(lambda: not user.nodes(), "the node to exit")
    expect(talk(user.start("connect", "echo", "--stdio")) == b"hello\n", "the socket of a dead node is replaced")


def cluster_in_namespaces(env, nodes):
    """The last host serves the resource web, which is the authority's HTTPS port."""
    PosixUser.find_program(env)
    c = NetCluster(env, "--api", f"0.0.0.0:{HTTPS}")
    c.bootstrap(1, nodes=nodes)
    c.a1.ok("resource", "create", "web", "--node", list(c.nodes)[-1], "--protocol", "tcp", "--allow-local", "on",
            "--target", f"{c.net.addresses['a1']}:{HTTPS}")
    return c


def reaches_web(user):
    p = user.start("connect", "web", "--stdio")
    answer = talk(p, b"GET / HTTP/1.1\r\nHost: a1\r\n\r\n")
    p.kill()
    return answer.startswith(b"HTTP/1.1 ")


def test_a_missing_local_network_permission_is_named_and_repaired_on_posix(env):
    """The user works on the router, so the authority is on the local network."""
    c = cluster_in_namespaces(env, 0)
    user = with_lasting_node(PosixUser(env, prefix=["ip", "netns", "exec", c.net.router]))
    terminal = pathlib.Path(env.folder, "terminal")
    user.environ["RAP_TEST_LOCAL_NETWORK"] = str(terminal)
    login = ("login", f"https://{c.net.addresses['a1']}:{HTTPS}", "--code", c.a1.ok("user", "create", "ana", "--grant", "web")["code"])
    expect(SETTING in (result := user.rap(*login)).err, "a failed login names the setting", result)
    terminal.touch()
    user.ok(*login)
    expect(reaches_web(user), "a session works with the permission")
    node, = user.nodes()

    terminal.unlink()
    wait_until(lambda: SETTING in pathlib.Path(user.data, "demo/node.log").read_text(encoding="utf-8"), "the node to log the setting")
    expect(SETTING in (result := user.rap("status")).err, "the status shows the cause", result)
    _, found = problems(user)
    expect(all(SETTING in found.get((check, "local_network_denied"), "") for check in ("daemon", "path")), "so does doctor", found)
    expect(user.nodes() == [node], "a command without the permission keeps the node")

    del user.environ["RAP_TEST_LOCAL_NETWORK"]
    expect(reaches_web(user), "a session works from a terminal that has the permission")
    wait_until(lambda: node not in user.nodes(), "the old node to exit")
    expect(all(code != "local_network_denied" for _, code in problems(user)[1]), "the new node has the permission")


def test_doctor_passes_only_while_relayed_sessions_work_on_posix(env):
    """The user cannot reach n1 directly."""
    c = cluster_in_namespaces(env, 1)
    user = with_lasting_node(PosixUser(env, prefix=["ip", "netns", "exec", c.net.host("laptop")]))
    user.name = "laptop"
    c.net.cut(user, c.n1)
    user.log_in(c.a1, HTTPS, "ana", "web", host=c.net.addresses["a1"])

    def relay_problems():
        rc, found = problems(user)
        return rc, [code for check, code in found if check == "overlay"]
    expect(reaches_web(user), "a relayed session works")
    expect((seen := relay_problems()) == (OK, []), "doctor passes", seen)

    c.a1.ok("node", "role", "add", "n1", "relay-node")  # the authority then stops relaying
    wait_until(lambda: relay_problems() == (DEGRADED, ["relay_unreachable"]), "doctor to fail without a reachable relay", every=1)
