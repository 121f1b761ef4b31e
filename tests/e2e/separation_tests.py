"""The HTTPS process holds no key, the daemon does not trust it, and its death costs little."""

import base64
import contextlib
import getpass
import http.client
import itertools
import json
import os
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import crashes
import prom
from browser import Browser
from lib import LIMIT, UnixConnection, expect, free_port, items, need_root, wait_until
from refusing import refusing
from services import Echo, Person, Sshd, force_https_fallback, talk
from stock_limits import built_for_tests

TERMINAL = "/v1/person/terminal"
WITHOUT_LANDLOCK = refusing("landlock_create_ruleset,absent")


def authority_with_https(env):
    port = free_port()
    return env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1, port


def logged_in(env, a1, port, login, *options):
    user = Browser(port)
    expect(user.log_in(a1.ok("user", "create", login, *options)["code"])[0] == 200, f"{login} logs in")
    return user


def https_process(node, other_than=0):
    return wait_until(lambda: (pid := node.status().get("https_process", {}).get("pid")) != other_than and pid,
                      "the HTTPS process", every=0.02)


def packed(*fields):
    """A message with the keys 1, 2 and so on."""
    def pack(value):
        if isinstance(value, int):
            return b"\xcf" + struct.pack(">Q", value)
        data = value.encode() if isinstance(value, str) else value
        return (b"\xd9" if isinstance(value, str) else b"\xc4") + bytes([len(data)]) + data
    return bytes([0x80 | len(fields)]) + b"".join(bytes([key]) + pack(value) for key, value in enumerate(fields, 1))


def access_ask(node, resource, *ssh_key):
    status = node.status()
    return packed(uuid.UUID(status["cluster_id"]).bytes, uuid.UUID(status["node_id"]).bytes, uuid.uuid4().bytes, resource,
                  int(time.time() * 1000), *ssh_key)


def memory_of(pid):
    with open(f"/proc/{pid}/maps", encoding="ascii") as maps, open(f"/proc/{pid}/mem", "rb") as memory:
        for begin, end in re.findall(r"^(\w+)-(\w+) rw", maps.read(), re.M):
            with contextlib.suppress(OSError):
                memory.seek(int(begin, 16))
                yield memory.read(int(end, 16) - int(begin, 16))


def test_the_https_process_holds_no_key_and_no_secret_of_the_daemon(env):
    need_root()
    a1, port = authority_with_https(env)
    a1.stop()
    a1.environment = {"PGPASSWORD": "a password of the daemon"}
    a1.start()
    ana = Person(env, "ana", a1)
    ana.ok(env.client, "login", f"https://127.0.0.1:{port}", "--code", a1.ok("user", "create", "ana")["code"])  # by node.rap
    secrets = {"PGPASSWORD": b"a password of the daemon"}
    for name in ("node.key", "issuer.key"):
        text = "".join(Path(a1.dir, "member", name).read_text(encoding="ascii").splitlines()[1:-1])
        secrets[name] = base64.b64decode(text)[-32:]

    def found_in(pid):
        return {name for region in memory_of(pid) for name, secret in secrets.items() if secret in region}
    expect(found_in(a1.process.pid) == set(secrets), "the search finds them in the daemon", found_in(a1.process.pid))
    expect(not found_in(https_process(a1)), "the HTTPS process has none of them", found_in(https_process(a1)))
    targets = [os.readlink(path) for path in Path(f"/proc/{https_process(a1)}/fd").iterdir()]
    expect(not [target for target in targets if target.startswith(a1.dir + "/")], "it has no file of the node open", targets)


class Compromised:
    """Restarts the authority as hostilefront.c, and tells its HTTPS process what to try."""

    def __init__(self, env, node, port, prefix=()):
        node.stop()
        node.rap, node.prefix, program = built_for_tests(env, "e2e/hostilefront"), prefix, node.rap
        node.start(wait=False)
        node.rap, node.prefix = program, ()
        node.wait_ready()
        self.link = socket.create_connection(("127.0.0.1", port), LIMIT).makefile("rw")
        env.at_end.append(self.link.close)

    def tries(self, *words):
        print(*(word.hex() if isinstance(word, bytes) else word for word in words), file=self.link, flush=True)
        return self.link.readline().strip()


def signed_request(user, method, target, body=b""):
    h = user.sign(method, target, body)
    return packed(user.key.public, bytes.fromhex(h["Rap-Signature"]), uuid.UUID(h["Idempotency-Key"]).bytes, int(h["Rap-Time"]),
                  method, target, *([body] if body else []))


def handshake(extension):
    """A transcript whose EncryptedExtensions has this one."""
    messages = (1, b"client"), (2, b"server"), (8, struct.pack(">HHH", 4, extension, 0)), (11, b"certificate")
    return b"".join(struct.pack(">I", kind << 24 | len(body)) + body for kind, body in messages)


def test_a_compromised_https_process_reaches_no_file_socket_or_process(env):
    a1, port = authority_with_https(env)
    for prefix, landlock in ((), True), (WITHOUT_LANDLOCK, False):
        front = Compromised(env, a1, port, prefix)
        expect(landlock or not a1.status()["sandbox"]["landlock"], "the kernel seems to lack Landlock")
        answer = front.tries("system", os.path.join(a1.dir, "member/node.key"), os.path.join(a1.dir, "rap.sock"), a1.process.pid)
        results = dict(word.split("=") for word in answer.split()[:-1])
        expect(len(results) == 16 and set(results.values()) == {"EPERM"}, "the filter refuses each call", results)
        filters = [crashes.status_of(thread)["Seccomp_filters"] for thread in os.listdir(f"/proc/{https_process(a1)}/task")]
        expect(len(filters) > 1 and len(set(filters)) == 1, "a thread that started earlier has the filter too", filters)
    doctor = a1.cli("doctor")
    expect("sandbox_incomplete" in doctor.out and "cannot use Landlock" in doctor.out, "rap doctor names the missing layer", doctor.out)


def test_the_daemon_does_for_a_compromised_https_process_only_what_a_user_has_signed(env):
    a1, port = authority_with_https(env)
    a1.ok("resource", "create", "echo", "--node", "a1", "--target", Echo(env).target, "--protocol", "tcp")
    a1.ok("grant", "create", "--node", "a1", "--resource", "echo")
    ana, stranger = logged_in(env, a1, port, "ana", "--role", "cluster_admin"), Browser(port)
    challenges = Path(a1.dir, "acme/.well-known/acme-challenge")
    challenges.mkdir(parents=True)
    (challenges / "token").write_text("proof", encoding="ascii")
    front = Compromised(env, a1, port)

    def creation(user, name):
        return signed_request(user, "POST", "/v1/groups", json.dumps({"name": name}).encode())
    listing, replayed = signed_request(ana, "GET", "/v1/groups"), creation(ana, "signed")
    for expected, *words in [
            ("ok", "sign", handshake(extension=28)),
            ("denied", "sign", handshake(extension=0x39)),  # QUIC's transport parameters
            ("denied", "sign", b" " * 64 + b"TLS 1.3, client CertificateVerify\0" + bytes(32)),
            ("denied", "sign", b"rap-sig-v1\0rap-witness\0"),
            ("denied", "sign", ssl.PEM_cert_to_DER_cert(Path(a1.dir, "member/issuer.crt").read_text(encoding="ascii"))),
            ("ok", "call", "ready.show", b""),
            *(("denied", "call", method, b"") for method in
              ("group.list", "token.create", "status.show", "status.metrics", "person.terminal", "login.device", "scim.note")),
            ("malformed", "call", "", b""),
            ("denied", "call", "token.create", listing),
            ("denied", "call", "login.renew", listing),
            ("not_logged_in", "call", "", creation(stranger, "unknown")),
            ("bad_signature", "call", "", creation(ana, "honest").replace(b"honest", b"forged")),
            ("ok", "call", "", replayed),
            ("denied", "call", "", replayed),
            ("closed", "terminal", 1),
            ("ok", "call", "", signed_request(ana, "GET", TERMINAL)),
            ("ok", "terminal", 1),
            ("closed", "terminal", 1),
            ("not_logged_in", "as-node", access_ask(a1, "echo")),
            ("ok", "challenge", "token"),
            ("not_found", "challenge", "../../../member/node.key"),
            ("not_found", "download", "../member/node.key")]:
        seen = front.tries(*words)
        expect(seen == expected, f"{words}: {expected}", seen)
    expect([group["name"] for group in items(a1.cli("group", "list"))] == ["signed"], "only the signed change was made")

    pid = https_process(a1)
    front.tries("clog")  # and then an invalid message
    https_process(a1, other_than=pid)
    expect("sent an invalid message" in a1.status()["https_process"]["last_exit"], "the daemon has ended the process")


class Terminal:
    """A browser's tab with a shell on web1."""

    def __init__(self, node, user):
        self.node, self.user, self.name = node, user, uuid.uuid4().hex
        self.connect()
        self.say(f"keep {self.name}")
        self.say(f"open 80 24 {getpass.getuser()} web1")

    def connect(self):
        h = self.user.sign("GET", TERMINAL)
        words = ".".join(h[name] for name in ("Rap-Device", "Rap-Time", "Idempotency-Key", "Rap-Signature"))
        link = self.user.connect()
        link.connect()
        self.socket, self.seen = link.sock, b""
        self.socket.sendall("\r\n".join([
            f"GET {TERMINAL} HTTP/1.1", "Host: rap", "Origin: https://rap", "Connection: Upgrade", "Upgrade: websocket",
            "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
            f"Sec-WebSocket-Protocol: rap-shell, {words}", "", ""]).encode())
        ssh_key = bytes.fromhex(self.wait_for(rb"key ([0-9a-f]{64})")[1].decode())
        asks = [access_ask(self.node, "web1", ssh_key) for _ in range(2)]
        self.say(" ".join(["signed", self.user.key.public.hex(),
                           *(f"{ask.hex()} {self.user.key.sign(b'rap-access-ask', ask).hex()}" for ask in asks)]))

    def resume(self):
        self.socket.close()
        self.connect()
        self.say(f"resume 80 24 {self.name}")
        self.wait_for(b"resumed")

    def say(self, text, kind=0x81):
        data = text.encode()
        size = bytes([0x80 | len(data)]) if len(data) < 126 else b"\xfe" + struct.pack(">H", len(data))
        self.socket.sendall(bytes([kind]) + size + bytes(4) + data)

    def types(self, line):
        self.say(line + "\n", 0x82)

    def wait_for(self, pattern):
        while not (found := re.search(pattern, self.seen)):
            more = self.socket.recv(65536)
            expect(more, f"the terminal shows {pattern}", self.seen[-500:])
            self.seen += more
        return found


def write_groups(user, prefix, running, acknowledged, allowed):
    """Pauses at `allowed[0]` groups, because a fast machine would otherwise reach the cluster's limit."""
    for number in itertools.count():
        wait_until(lambda: not running or len(acknowledged) < allowed[0], "the next kill", 120, every=0.01)
        if not running:
            return
        with contextlib.suppress(OSError, http.client.HTTPException):  # The process was killed.
            status, answer = user.ask("POST", "/v1/groups", {"name": f"{prefix}{number}"})
            expect(status == 201, "a write that is answered succeeds", answer)
            acknowledged.append(answer["name"])


def test_killing_the_https_process_50_times_loses_no_write_and_no_session(env):
    port = free_port()
    cluster = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    a1, n1 = cluster.a1, force_https_fallback(cluster.enroll("n1"), port)
    sshd = Sshd(env, password="secret")
    a1.ok("resource", "create", "web1", "--node", "a1", "--target", sshd.target, "--protocol", "ssh")
    ana = logged_in(env, a1, port, "ana", "--role", "cluster_admin", "--grant", "web1")
    tab = Terminal(a1, ana)
    tab.wait_for(b"assword:")
    tab.types("secret")
    tab.wait_for(b"here> ")
    tab.types("kept=4711")
    a1.ok("resource", "create", "web2", "--node", "a1", "--target", (second := Sshd(env, name="second")).target, "--protocol", "ssh")
    ssh = Person(env, "ben", n1).log_in(a1, "web2").start(
        "ssh", f"{getpass.getuser()}@web2", "-i", second.key, "-o", "StrictHostKeyChecking=no", "cat", stderr=subprocess.DEVNULL)
    expect(talk(ssh) == b"hello\n", "the SSH session is open")

    running, acknowledged, allowed, pid = [True], [], [0], 0
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_groups, ana, prefix, running, acknowledged, allowed) for prefix in "ab"]
        try:
            for kill in range(50):
                pid = https_process(a1, other_than=pid)
                if kill % 10 == 9:
                    tab.resume()
                    expect(talk(ssh) == b"hello\n", "the SSH session goes on")
                before = len(acknowledged)
                allowed[0] = before + 15
                wait_until(lambda: len(acknowledged) > before + 2 or any(w.done() for w in writers), "writes", every=0.002)
                os.kill(pid, signal.SIGKILL)
        finally:
            running.clear()
        for writer in writers:
            writer.result()
    https_process(a1, other_than=pid)
    stored = {group["name"] for group in items(a1.cli("group", "list"))}
    expect(stored >= set(acknowledged), f"all {len(acknowledged)} acknowledged writes are stored", set(acknowledged) - stored)
    expect(talk(ssh) == b"hello\n", "the SSH session is still open")
    tab.resume()
    tab.types("echo value-$kept")
    tab.wait_for(b"value-4711")

    expect(a1.status()["https_process"]["restarts"] == 50, "the status counts the restarts", a1.status()["https_process"])
    with contextlib.closing(UnixConnection(os.path.join(a1.dir, "rap.sock"), LIMIT)) as link:
        link.request("GET", "/v1/metrics")
        expect(prom.value(prom.parse(link.getresponse().read().decode()), "rap_https_process_restarts_total") == 50, "so does the metric")
    wait_until(lambda: any(re.fullmatch(r"signal 9 at \S+, restart 50", event["details"]["cause"]) for event in
                           items(a1.cli("audit", "list", "--event-type", "https_process_restarted"))), "the audit log")


def test_a_crashed_https_process_of_an_ingress_node_is_replaced_and_audited(env):
    port = free_port()
    cluster = env.cluster(authorities=1, nodes=1)
    a1, n1 = cluster.a1, cluster.n1
    expect(not crashes.children(a1.process.pid) and not crashes.children(n1.process.pid), "without HTTPS, no process runs")
    a1.ok("node", "role", "add", "n1", "web-ingress")
    pem = os.path.join(env.folder, "web.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=rap.example",
                    "-keyout", pem, "-out", pem], check=True, capture_output=True)
    n1.stop()
    n1.start(args=("--web", f"127.0.0.1:{port}", "--api-cert", pem, "--api-key", pem))
    pid = https_process(n1)
    env.crashes.intend(pid)
    os.kill(pid, signal.SIGSEGV)
    https_process(n1, other_than=pid)

    old_browser = ssl.create_default_context(cafile=pem)
    old_browser.check_hostname, old_browser.maximum_version = False, ssl.TLSVersion.TLSv1_2
    link = http.client.HTTPSConnection("127.0.0.1", port, context=old_browser, timeout=LIMIT)
    link.request("GET", "/readyz")
    answer = link.getresponse()
    expect(answer.status == 200, "a browser with TLS 1.2 reaches the authority", answer.status, answer.read())
    with socket.create_connection(("127.0.0.1", port), LIMIT) as cli:  # The authority refuses its handshake, and closes.
        old_cli = old_browser.wrap_bio(ssl.MemoryBIO(), hello := ssl.MemoryBIO(), server_hostname="node.rap")
        with contextlib.suppress(ssl.SSLWantReadError):
            old_cli.do_handshake()
        cli.sendall(hello.read())
        expect(cli.makefile("rb").read()[:1] == b"\x15", "the name node.rap needs TLS 1.3")

        def is_closed():
            with contextlib.suppress(ConnectionError):
                return not cli.send(b"x")
            return True
        wait_until(is_closed, "the ingress to close a connection that the client keeps open")
    event, = wait_until(lambda: items(a1.cli("audit", "list", "--event-type", "https_process_restarted")), "the audit log")
    expect(event["subject_id"] == n1.id and event["details"]["cause"].startswith("signal "), "it names the node and the cause", event)

    pid = https_process(n1)
    n1.kill9()
    wait_until(lambda: crashes.status_of(pid).get("State", "Z")[0] == "Z", "the process to die with its daemon")


def test_the_daemon_outlives_a_task_limit_that_keeps_the_https_process_from_starting(env):
    need_root()
    a1, port = authority_with_https(env)
    a1.stop()
    user = 200_000 + port
    subprocess.run(["chown", "-R", str(user), a1.dir], check=True)
    for folder in Path(a1.dir).parents[:3]:  # those of the cluster, the test and the run
        folder.chmod(folder.stat().st_mode | 0o011)
    a1.rap, a1.prefix = shutil.copy(a1.rap, env.folder), ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
    a1.start()
    pid = https_process(a1)

    def limit_tasks(count):
        subprocess.run([*a1.prefix, "prlimit", f"--pid={a1.process.pid}", f"--nproc={count}:"], check=True)
    limit_tasks(1)
    os.kill(pid, signal.SIGKILL)
    a1.wait_for_log("cannot start the HTTPS process", 2)
    limit_tasks(100)
    https_process(a1, other_than=pid)
    logged_in(env, a1, port, "ana")


def test_https_and_terminals_work_with_debug_output_and_a_replaced_program(env):
    a1, port = authority_with_https(env)
    a1.stop()
    program, a1.rap, a1.environment = a1.rap, shutil.copy(a1.rap, env.folder), {"GNUTLS_DEBUG_LEVEL": "4"}
    a1.start()
    os.unlink(a1.rap)
    shutil.copy(program, a1.rap)
    a1.ok("resource", "create", "web1", "--node", "a1", "--target", Sshd(env, password="secret").target, "--protocol", "ssh")
    ana = logged_in(env, a1, port, "ana", "--grant", "web1")
    for _ in range(10):
        expect(ana.ask("GET", "/v1/person")[0] == 200, "a full pipe does not stop the process")
    Terminal(a1, ana).wait_for(b"assword:")
    expect(a1.status()["https_process"]["restarts"] == 0, "the first process has served")


def test_an_https_process_that_hangs_is_replaced(env):
    a1, port = authority_with_https(env)
    pid = https_process(a1)
    os.kill(pid, signal.SIGSTOP)
    wait_until(lambda: "stopped responding" in a1.status()["https_process"]["last_exit"], "the daemon to end it", limit=60)
    logged_in(env, a1, port, "ana")
