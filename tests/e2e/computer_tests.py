"""A person's own computer: one login, and what they were granted is there. No administrator makes it a host, and nobody
misses it when it is closed."""

import getpass
import glob
import os
import signal
import socket
import subprocess
import time

from access_tests import CUT_S, offer
from clock_tests import skewed
from computers import Computer
from lib import DENIED, OK, expect, free_port, in_parallel, items, need_root, parse_json, run_rap, wait_until
from model_tests import level_reached
from services import Echo, Sshd, Web, spawn, talk


def served(env):
    """A cluster with HTTPS, a shell behind n1, and a service that echoes."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    sshd, echo = Sshd(env), Echo(env)
    offer(c.a1, "web1", c.n1, sshd.target, "ssh")
    offer(c.a1, "echo", c.n1, echo.target)
    return c, port, sshd, echo


def test_one_login_on_a_computer_of_ones_own_opens_a_shell(env):
    """Two commands, and no administrator made it a host. It is in no list of hosts, and takes no role."""
    c, port, sshd, _ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "web1")
    seen = ana.ok("ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "echo $((6 * 7))")
    expect(seen.out == "42\n", "a command over there", seen)
    expect([r["name"] for r in ana.ok("ls", "-o", "json").json["resources"]] == ["web1"], "what they may use")
    cluster = c.a1.ok("cluster", "show")
    expect(cluster["nodes_count"] == 2 and cluster["computers_count"] == 1, "it is counted apart", cluster)
    expect({n["name"] for n in c.a1.ok("node", "list")["items"]} == {"a1", "n1"}, "no host")
    name, = [n for n in (f"ana-{d['name']}" for d in c.a1.ok("device", "list")["items"])]
    refused = c.a1.cli("node", "role", "add", name, "relay-node", "--yes")
    expect(refused.rc != OK and "client device of user ana" in refused.err, "it serves nobody", refused)
    wait_until(lambda: not ana.nodes(), "its node to end when nobody needs it")
    expect(ana.ok("ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "echo again").out == "again\n", "and to start anew")
    expect(c.a1.ok("cluster", "show")["health"] == "healthy", "closing it alarms nobody")


def test_somebody_without_a_role_is_told_how_their_computer_is(env):
    """An authority tells them nothing of itself. And OpenSSH adds no riddle to why they may not."""
    c, port, _, _ = served(env)
    ana = Computer(env)
    link = f"https://127.0.0.1:{port}/#code={c.a1.ok('user', 'create', 'ana', '--grant', 'echo')['code']}"
    ana.ok("login", link)  # as it is copied from the line for browsers
    seen = ana.ok("status")
    expect(seen.out.startswith("Logged in as ana ") and "\nana-" in seen.out and " is healthy: a node of cluster demo" in seen.out, "this computer", seen)
    expect("rap ls" in seen.out, "and what a person looks at next", seen)
    refused = ana.rap("ssh", "web1")
    expect(refused.rc == 255, "as ssh ends when there is no connection", refused)
    expect("no grant" in refused.err and "closed" not in refused.err, "the reason, and nothing else", refused)
    granted = items(c.a1.cli("audit", "list", "--event-type", "grant_created"))[-1]
    expect(granted["subject_name"] == "ana/echo", "the audit has names", granted)
    joined = run_rap(env.rap, "audit", "list", "--event-type", "join_approved", "--data-dir", c.a1.dir).out.splitlines()[-1].split()
    expect(joined[joined.index("join_approved") + 1] == "ana", "a client's login is attributed to its user", joined)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web*", "--login", "deploy")
    expect("ana/web* as deploy" in run_rap(env.rap, "audit", "list", "--data-dir", c.a1.dir).out, "a grant is listed with its accounts")
    c.a1.ok("group", "create", "lab")
    c.a1.ok("channel", "follow", "lab", "candidate")
    expect(items(c.a1.cli("audit", "list"))[-1]["subject_name"] == "lab", "an event that stores only an ID has a name")


def call_local_api(path, target):
    """One GET on a node's local socket, as ACCESS_LOCAL_API. Returns the encoded answer."""
    call = b"\x82" + b"".join(bytes([0xa0 + len(text)]) + text for text in (b"method", b"GET", b"target", target))
    request = bytes([0x82, 1, 17, 24, 0xc4, len(call)]) + call
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(10)
        s.connect(path)
        s.sendall(len(request).to_bytes(4, "big") + request)
        return s.makefile("rb").read()


def test_a_background_node_answers_its_user_without_an_http_server(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}", "--synthetic")).a1
    ana = Computer(env)
    ana.environ["RAP_COMPUTER_IDLE"] = "10m"
    ana.log_in(a1, port, "ana")
    data = f"{ana.home}/.local/share/rap/demo"
    here = ("--data-dir", data, "-o", "json")

    status = ana.ok("status", "-o", "json").json
    expect(status["pid"] in ana.nodes() and not os.path.exists(f"{data}/rap.sock"), "one socket", status, os.listdir(data))
    only_authorities = {"commit_index", "raft_role", "voters", "seen", "needed", "level", "level_known", "state_known", "state_digest",
                        "forgery_reports", "faults_in_cluster", "packages_warning"}
    missing = a1.status().keys() - only_authorities - {"sandbox", "https_process"} - status.keys()  # A client has no such children.
    expect(not missing, "the fields of a host's status", missing)
    expect(b'"not_found"' in call_local_api(f"{data}/use.sock", b"/v1/nothing"), "an unknown path")
    if env.other_client:
        return  # Only the Linux client has --data-dir.
    expect(ana.ok("config", "show", *here).json["node_id"] == status["node_id"], "its configuration")
    expect(ana.ok("config", "verify", *here).json["ok"], "which verifies")
    expect(a1.id in [s["node_id"] for s in ana.ok("fabric", "sessions", *here).json["items"]], "its sessions")
    expect(ana.ok("node", "ping", a1.id, "--count", "2", *here).json["received"] == 2, "a call that is answered later")
    refused = ana.rap("node", "list", *here)
    expect(refused.rc != OK and "not an authority" in refused.out + refused.err, "a method of the cluster", refused)


def test_a_background_node_refuses_api_requests_of_other_users(env):
    """The modes of the socket and its directory keep them out first. The node checks the user too."""
    need_root()
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Computer(env)
    ana.environ["RAP_COMPUTER_IDLE"] = "10m"
    ana.log_in(a1, port, "ana").ok("status")
    path = f"{ana.home}/.local/share/rap/demo/use.sock"
    expect(b'"node_name"' in call_local_api(path, b"/v1/status"), "the node's own user gets the status")
    os.chmod(path, 0o666)
    handle = os.open(path, os.O_PATH)
    os.seteuid(65534)
    try:
        answer = call_local_api(f"/proc/self/fd/{handle}", b"/v1/status")
    finally:
        os.seteuid(0)
        os.close(handle)
    expect(b"only the user who runs this node" in answer and b"node_name" not in answer, "another user is refused", answer)


def test_two_people_of_one_cluster_share_a_home_and_stay_themselves(env):
    """Or somebody with an account for every day and one for administering. Who logs in second puts nobody out."""
    c, port, _, _ = served(env)
    both = Computer(env).log_in(c.a1, port, "ana", "echo").log_in(c.a1, port, "ben")
    for context, login, rc in (("demo-2", "ben", DENIED), ("demo", "ana", OK)):
        both.ok("context", "use", context)
        expect(both.ok("ls", "-o", "json").json["login"] == login, "who is asked about", context)
        opened = both.rap("connect", "echo", "--stdio", stdin="hi")
        expect(opened.rc == rc, "is who uses services", context, opened)
    both.ok("login", f"https://127.0.0.1:{port}", "--code", c.a1.ok("user", "code", "ben")["code"])
    expect(len(both.ok("context", "list", "-o", "json").json["contexts"]) == 2, "a login anew makes no third one")


def test_thirty_programs_that_start_at_once_start_one_node(env):
    c, port, _, _ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    expect(not ana.nodes(), "a login alone starts none")
    log = os.path.join(glob.glob(f"{ana.home}/.local/share/rap/**/member", recursive=True)[0], "../node.log")
    with open(log, "wb") as f:
        f.truncate(2 << 20)
    clients = [ana.start("connect", "echo", "--stdio") for _ in range(30)]
    in_parallel(30, clients, lambda p: expect(talk(p) == b"hello\n", "each is answered", p.poll()))
    expect(len(ana.nodes()) == 1, "one node", ana.nodes())
    expect(os.path.getsize(log) < 1 << 20, "its start empties a long log")
    for p in clients:
        p.stdin.close()
        expect(p.wait(20) == OK, "it ends well", p.stderr.read())


def test_a_computer_in_use_goes_on_however_short_each_use_is(env):
    """Nobody is connected for most of the time, and its end would meet one of them."""
    c, port, _, _ = served(env)
    ana, idle_s = Computer(env), 4
    ana.environ["RAP_COMPUTER_IDLE"] = f"{idle_s}s"
    ana.log_in(c.a1, port, "ana", "echo")
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "it works")
    first = ana.nodes()
    until = time.monotonic() + 3 * idle_s
    while time.monotonic() < until:
        expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "and again")
        time.sleep(0.5)  # the person does something else
    expect(ana.nodes() == first, "by the same node", first, ana.nodes())


def test_what_runs_for_long_outlives_the_node_of_a_computer(env):
    """`rap proxy` opens nothing before somebody asks for a page, so the node ends meanwhile; and nodes are killed."""
    c, port, _, _ = served(env)
    web = Web(env)
    offer(c.a1, "wiki", c.n1, f"127.0.0.1:{web.port}", "http")
    ana = Computer(env).log_in(c.a1, port, "ana", "echo", "wiki")
    proxy = free_port()
    p = ana.start("proxy", "--port", proxy)
    wait_until(ana.nodes, "the node to begin")
    wait_until(lambda: not ana.nodes(), "the node to end by itself")
    page = subprocess.run(["curl", "-sS", "-m", "20", "-x", f"127.0.0.1:{proxy}", "http://wiki/a"], capture_output=True, text=True,
                          check=False)
    expect((parse_json(page.stdout) or {}).get("path") == "/a", "the page is there", page.stdout, page.stderr)
    open_one = ana.start("connect", "echo", "--stdio")
    expect(talk(open_one) == b"hello\n", "a connection is open")
    node, = ana.nodes()
    os.kill(node, signal.SIGKILL)
    expect(talk(open_one, b"still\n") == b"still\n", "it goes on")
    open_one.stdin.close()
    expect(open_one.wait(20) == OK, "and ends well", open_one.stderr.read())
    p.terminate()
    p.wait(20)


def test_a_command_replaces_a_client_node_that_dies_before_its_first_answer(env):
    c, port, _, _ = served(env)
    ana = Computer(env)
    ana.environ["RAP_COMPUTER_IDLE"] = "10m"
    ana.log_in(c.a1, port, "ana", "echo").ok("connect", "echo", "--", "true")
    node, = ana.nodes()
    os.kill(node, signal.SIGSTOP)
    command = ana.start("connect", "echo", "--", "true")

    def request_is_unread():
        rows = subprocess.check_output(["ss", "-Hxp"], text=True, errors="replace").splitlines()
        return any(f"pid={command.pid}," in row and int(row.split()[3]) > 0 for row in rows)
    wait_until(request_is_unread, "the command to send its first request")
    os.kill(node, signal.SIGKILL)
    output = command.communicate(timeout=60)
    expect(command.returncode == OK, "the command succeeds with a new node", output)


def test_a_computer_that_nobody_used_for_long_joins_anew(env):
    """Its node renews the certificate while it runs, and after a long holiday there is none that counts."""
    c, port, _, _ = served(env)
    c.a1.run_args = [*c.a1.run_args, "--api", f"127.0.0.1:{port}"]
    clocks = skewed(env, c)
    level_reached(c)
    c.a1.ok("cluster", "update", "--leaf-lifetime", "1m")
    ana = Computer(env)
    ana.environ |= c.n1.environment  # the same time
    ana.log_in(c.a1, port, "ana", "echo")
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "it works")
    wait_until(lambda: not ana.nodes(), "the node to end")
    for clock in clocks.values():
        clock.ahead(10 * 60)
    wait_until(lambda: ana.rap("connect", "echo", "--stdio", stdin="hi").out == "hi", "it works again, without a login", 30)
    expect(not items(c.a1.cli("audit", "list", "--event-type", "device_key_copied")), "the key does not count as copied")


def test_as_many_connections_as_a_host_has_fit_through_a_computer(env):
    """A login shell allows few open files, and whoever needs the node first starts it from there."""
    c, port, _, _ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    files = 128  # instead of 1,024
    here = free_port()
    p = spawn(env, ["prlimit", f"--nofile={files}:8192", env.client, "connect", "echo", "--port", here], env=ana.environ, cwd=ana.home,
              stdout=subprocess.PIPE)
    expect(p.stdout.readline().decode().strip() == f"127.0.0.1:{here}", "a port", p.poll())
    opened = []
    for i in range(2 * files):
        s = socket.create_connection(("127.0.0.1", here), timeout=10)
        opened.append(s)
        s.sendall(b"hello")
        expect(s.recv(5) == b"hello", "each is answered", i)
    for s in opened:
        s.close()
    p.terminate()
    p.wait(20)


def test_who_is_disabled_is_out_with_all_their_computers_and_comes_back(env):
    c, port, _, echo = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    open_one = ana.start("connect", "echo", "--stdio")
    expect(talk(open_one) == b"hello\n", "a connection is open")
    start = time.monotonic()
    c.a1.ok("user", "disable", "ana")
    wait_until(lambda: echo.open == 0, "the connection to end")
    expect(time.monotonic() - start < CUT_S, "within seconds", time.monotonic() - start)
    refused = ana.rap("connect", "echo", "--stdio", "--timeout", "5s")
    expect(refused.rc != OK, "nothing new opens", refused)
    c.a1.ok("user", "enable", "ana")
    wait_until(lambda: ana.rap("connect", "echo", "--stdio", stdin="hi").out == "hi", "the same computer goes on", 30)


def test_a_device_that_is_revoked_takes_its_computer_along(env):
    c, port, _, echo = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    open_one = ana.start("connect", "echo", "--stdio")
    expect(talk(open_one) == b"hello\n", "a connection is open")
    device, = c.a1.ok("device", "list")["items"]
    c.a1.ok("device", "revoke", device["id"], "--yes")
    wait_until(lambda: echo.open == 0, "the connection to end", CUT_S)
    revoked = items(c.a1.cli("audit", "list", "--event-type", "node_revoked"))
    expect([e["details"]["reason"] for e in revoked] == ["device_revoked"], "its certificate counts no more", revoked)
    expect(ana.rap("node", "list").rc == DENIED, "and it administers nothing")
    for words in (("ssh", "web1"), ("connect", "echo"), ("ls",), ("doctor",)):
        told = wait_until(lambda w=words: (lambda r: r if "revoked" in r.out + r.err else None)(ana.rap(*w)), "the reason")
        expect("rap user code" in told.out + told.err, "and how to come back", words, told)
    ana.ok("login", f"https://127.0.0.1:{port}", "--code", c.a1.ok("user", "code", "ana")["code"])
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "which works")


def test_a_login_anew_keeps_the_computer_and_what_is_open(env):
    c, port, _, _ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    open_one = ana.start("connect", "echo", "--stdio")
    expect(talk(open_one) == b"hello\n", "a connection is open")
    before, = c.a1.ok("device", "list")["items"]
    code = c.a1.ok("user", "code", "ana")["code"]
    ana.ok("login", f"https://127.0.0.1:{port}", "--code", code)
    expect(c.a1.ok("device", "show", before["id"])["trust_state"] == "revoked", "the previous device is revoked")
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "the device before is not missed")
    expect(talk(open_one) == b"hello\n", "it goes on")
    node, = ana.nodes()
    os.kill(node, signal.SIGKILL)
    expect(talk(open_one) == b"hello\n", "the running command resumes with the new key")
    open_one.stdin.close()
    open_one.wait(20)
    expect(c.a1.ok("cluster", "show")["computers_count"] == 1, "and the computer is one")


def test_a_cluster_that_is_forgotten_leaves_nothing_on_the_computer(env):
    c, port, _, _ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "it works")
    ana.ok("logout", "--context", "demo")
    left = {os.path.join(at, f) for at, _, files in os.walk(ana.home) for f in files}
    kept = {f"{ana.home}/.config/rap/{name}" for name in ("contexts.json", "lock")}
    expect(not ana.nodes() and left == kept, "no node and no key are left", left)
    code = c.a1.ok("user", "code", "ana")["code"]
    ana.ok("login", f"https://127.0.0.1:{port}", "--code", code)
    expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "another login begins anew")


def test_doctor_and_logout_mean_the_computer_that_somebody_has(env):
    c, port, *_ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana")
    well = ana.ok("doctor")
    expect("checks passed. No problems found." in well.out, "its own node", well)
    ana.ok("logout")
    left = ana.rap("ls")
    reason = "you are not logged in" if env.other_client else "has not joined a cluster"
    expect(reason in left.err and "rap login https://" in left.err, "nothing is left, and the way back", left)


def test_computers_go_by_nodes_that_take_them_in(env):
    """By the authorities until somebody has the role; hosts go on as before."""
    c, port, *_ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    p = ana.start("connect", "echo", "--stdio")
    expect(talk(p) == b"hello\n", "it answers")

    def ways():
        links = ana.ok("route", "list", "--data-dir", f"{ana.home}/.local/share/rap/demo", "-o", "json").json["links"]
        return {link["node_id"] for link in links if link["state"] == "up"}
    wait_until(lambda: ways() == {c.a1.id}, "a way by the authority")
    c.a1.ok("node", "role", "add", "n1", "entry-node", "--yes")
    wait_until(lambda: ways() == {c.n1.id}, "by the one that takes computers in, and no other")
    expect(talk(p, b"still\n") == b"still\n", "what is open goes on")
    p.stdin.close()
    p.wait(20)


def test_a_lease_that_ended_while_the_computer_slept_is_no_riddle(env):
    """Its node begins with what it knew. What it gets for that is a new lease, and not "run the command again"."""
    c, port, *_ = served(env)
    ana = Computer(env).log_in(c.a1, port, "ana", "echo")
    for _ in range(3):
        expect(ana.ok("connect", "echo", "--stdio", stdin="hi").out == "hi", "it opens at the first try")
        wait_until(lambda: not ana.nodes(), "the node to end")
        for lease in items(c.a1.cli("lease", "list")):
            c.a1.ok("lease", "revoke", lease["id"])
