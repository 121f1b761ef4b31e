"""Who has only a browser reaches a shell."""

import getpass
import glob
import http.client
import os
import shlex
import shutil
import socket
import subprocess
import threading

import crashes
from access_tests import offer
from browser import Browser, frames, signed_ask
from console_tests import Site
from lib import expect, free_port, items, need_root, wait_until
from refusing import refusing
from sandbox_probe import Probe
from services import Echo, Person, Sshd, spawn
from shares import FAST_HEARTBEAT, expect_share_alert, wait_for_no_share_alert

PASSWORD = "correct horse"
TARGET = "/v1/person/terminal"


def test_who_has_only_a_browser_reaches_a_shell_until_the_grant_is_gone(env):
    site = Site(env)
    a1 = site.cluster.a1
    sshd = Sshd(env, password=PASSWORD)
    offer(a1, "web1", a1, sshd.target, "ssh")
    offer(a1, "db1", a1, "127.0.0.1:5432", "postgres")
    offer(a1, "other", a1, "127.0.0.1:5433", "postgres")
    code = a1.ok("user", "create", "ops", "--grant", "web1", "--grant", "db1")["code"]
    grant, = (g["id"] for g in items(a1.cli("grant", "list")) if g["resource_name"] == "web1")

    def take_away():
        wait_until(lambda: os.path.exists(os.path.join(env.folder, "open")), "the shell", limit=420)
        a1.ok("grant", "delete", grant)
    thread = threading.Thread(target=take_away, daemon=True)
    thread.start()
    seen = site.browse("terminal", link=f"{site.url}/#code={code}", user=getpass.getuser(), password=PASSWORD,
                       terminals=os.path.join(a1.dir, "terminals"))
    thread.join()
    print(f"    it ended {seen['seconds']:.1f} s after the browser had everything")
    expect("rap connect db1" in seen["services"] and "other" not in seen["services"] and "a1" not in seen["services"],
           "their own services, and no host", seen["services"])
    expect(seen["seconds"] < 10, "the grant was the shell's", seen)
    closed = wait_until(lambda: items(a1.cli("audit", "list", "--event-type", "access_closed")), "the audit")
    expect(all("ops" in str(row) and "web1" in str(row) for row in closed), "the audit has it, as for `rap ssh`", closed)
    expect(f"rap-at-{a1.id}" in seen["protocols"], "a tab that comes back says where its shell is", seen["protocols"])
    expect(seen["title"].startswith("web1") and seen["images"] == 0, "what a host shows stays text", seen["title"])
    wait_until(lambda: os.listdir(os.path.join(a1.dir, "terminals")) == ["rap"], "nothing that was signed to stay there")


def request_for_shell(browser, origin, signed=True, more=""):
    h = browser.sign("GET", TARGET)
    words = ".".join(h[name] for name in ("Rap-Device", "Rap-Time", "Idempotency-Key", "Rap-Signature"))
    return "\r\n".join([
        f"GET {TARGET} HTTP/1.1", f"Host: 127.0.0.1:{browser.port}", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
        f"Origin: {origin}", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
        "Sec-WebSocket-Protocol: rap-shell" + (f", {words}" if signed else "") + more, "", ""]).encode()


def status_of(sock):
    answer = http.client.HTTPResponse(sock)
    answer.begin()
    return answer.status


def connect(browser):
    c = browser.connect()
    c.connect()
    return c.sock


def ask_for_shell(browser, origin, signed=True, early=b""):
    """The status of the answer, and its connection. early: sent with the request, before anybody answered."""
    sock = connect(browser)
    sock.sendall(request_for_shell(browser, origin, signed) + early)
    return status_of(sock), sock


def test_a_person_has_8_terminals_though_they_ask_for_more_at_once(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Browser(port)
    expect(ana.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "ana signs in")
    # Signing is slow, and the server closes idle connections.
    requests = [request_for_shell(ana, f"https://127.0.0.1:{port}") for _ in range(30)]
    tabs = [(connect(ana), request) for request in requests]
    for sock, request in tabs:
        sock.sendall(request)
    seen = [status_of(sock) for sock, _ in tabs]
    expect(seen.count(101) == 8 and seen.count(503) == len(tabs) - 8, "8 of them are opened", seen)


def test_one_organization_cannot_take_all_terminals(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}", *FAST_HEARTBEAT)).a1
    origin = f"https://127.0.0.1:{port}"

    def log_in(login, organization, role="organization_user"):
        browser = Browser(port)
        code = a1.ok("user", "create", login, "--role", role, "--organization", organization)["code"]
        expect(browser.log_in(code)[0] == 200, f"{login} logs in")
        return browser
    users = [log_in(f"user{i}", "acme") for i in range(8)]
    boss, rival = log_in("boss", "acme", "organization_admin"), log_in("rival", "globex", "organization_admin")
    tabs = [ask_for_shell(user, origin) for _ in range(6) for user in users]
    expect_share_alert(a1, "terminals", "Organization acme")
    status, answer = rival.ask("GET", "/v1/alerts")
    expect(status == 403 and "acme" not in str(answer), "another organization does not see the alert", status, answer)

    tabs += [ask_for_shell(user, origin) for user in users[:7]] + [ask_for_shell(boss, origin)]
    expect([status for status, _ in tabs] == [101] * 56, "the organization gets 56 of 64 terminals", tabs)
    with connect(boss) as sock:
        sock.sendall(request_for_shell(boss, origin))
        refusal = http.client.HTTPResponse(sock)
        refusal.begin()
        expect(refusal.status == 503 and b"the organization has used its share" in refusal.read(), "it gets no more", refusal.status)
    expect(ask_for_shell(rival, origin)[0] == 101, "another organization gets a terminal")
    for _, sock in tabs:
        sock.close()
    wait_for_no_share_alert(a1)


def test_who_speaks_before_the_answer_gets_no_shell_and_the_authority_goes_on(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Browser(port)
    expect(ana.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "ana signs in")
    status, sock = ask_for_shell(ana, f"https://127.0.0.1:{port}", early=b"\x81\x80abcd")
    sock.settimeout(5)  # by the library, which lets go at once, not by a deadline: that would end every shell
    expect(status == 101 and sock.recv(1) == b"", "the connection ends", status)
    expect(ask_for_shell(ana, f"https://127.0.0.1:{port}")[0] == 101, "the next one gets its shell")


def test_a_shell_is_for_who_signed_on_the_authoritys_own_page(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Browser(port)
    own = f"https://127.0.0.1:{port}"
    expect(ask_for_shell(ana, own)[0] == 403, "nobody's device")
    expect(ana.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "ana signs in")
    for origin, signed, status in ((own, False, 403), ("https://elsewhere.example", True, 403), ("null", True, 403), (own, True, 101)):
        seen, _ = ask_for_shell(ana, origin, signed)
        expect(seen == status, f"{origin}, signed {signed}", seen)
    expect(ana.ask("GET", TARGET)[0] == 400, "it is no other request")


def say(sock, text):
    """A masked frame, as browsers send them."""
    data, mask = text.encode(), b"abcd"
    head = bytes([0x81, 0x80 | len(data)]) if len(data) < 126 else bytes([0x81, 0xfe]) + len(data).to_bytes(2, "big")
    sock.sendall(head + mask + bytes(c ^ mask[i % 4] for i, c in enumerate(data)))


def test_what_no_browser_signed_opens_nothing_though_the_authority_itself_may(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    echo = Echo(env)
    offer(a1, "web1", a1, echo.target, "ssh")
    a1.ok("grant", "create", "--node", a1.name, "--resource", "web1")
    ana = Browser(port)
    expect(ana.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "ana signs in")
    status, sock = ask_for_shell(ana, f"https://127.0.0.1:{port}")
    expect(status == 101, "a WebSocket", status)
    say(sock, f"signed {ana.key.public.hex()} 80 {'00' * 64} 80 {'00' * 64}")
    say(sock, "open 80 24 root web1")
    seen = b""
    while data := sock.recv(65536):
        seen += data
    expect(b"rap: " in seen and echo.total == 0, "it says why, and nothing was reached", seen)


def test_what_somebody_signed_for_an_earlier_shell_opens_nothing(env):
    """One that was killed leaves that behind, and after a boot another one has its number."""
    earlier = 'mkdir -p "$1/terminals/$$"; echo 00 00 00 00 00 > "$1/terminals/$$/asks"; exec "$0" __shell "$1" node 192.0.2.9'
    browser, node = socket.socketpair()
    spawn(env, ["sh", "-c", earlier, env.rap, env.folder], stdin=node, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    node.close()
    say(browser, "open 80 24 root web1")
    seen = b""
    while data := browser.recv(65536):
        seen += data
    expect(b"invalid terminal control message" in seen, "who signed nothing opens nothing", seen)


def test_ssh_reaches_no_host_whose_key_it_cannot_check(env):
    """`sudo ssh-keygen -R` leaves the file to root."""
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "web1", a1, Sshd(env).target, "ssh")
    ops = Person(env, "ops", a1).as_nobody().log_in(a1, "web1")
    command = ("ssh", "somebody@web1", "-o", "BatchMode=yes", "true")
    r = ops.rap(*command)
    expect("(publickey" in r.err, "the host asks who that is", r)
    known, = glob.glob(os.path.join(ops.home, ".config/rap/known_hosts.*"))
    os.chmod(known, 0o600)  # as the package's service has it
    subprocess.run(["ssh-keygen", "-R", "web1", "-f", known], check=True, capture_output=True)
    r = ops.rap(*command)
    expect("(publickey" not in r.err and known in r.err and r.rc != 0, "it says why not", r)


def test_a_shell_ends_with_its_tab_though_nobody_reads_what_was_typed(env):
    browser, node = socket.socketpair()
    with browser, node, socket.socket(socket.AF_UNIX) as hangs:
        hangs.bind(os.path.join(env.folder, "use.sock"))  # of a node that does not answer
        hangs.listen()
        p = spawn(env, [env.rap, "__shell", env.folder, "node", "192.0.2.9"], stdin=node, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        node.close()
        say(browser, "signed 00 00 00 00 00")
        say(browser, "open 80 24 root web1")
        hangs.settimeout(10)
        asked, _ = hangs.accept()
        browser.settimeout(0.5)
        frame = b"\x82\xfe\x7d\x00" + bytes(4) + b"typed\n" * 5333 + b"\n\n"
        try:
            while browser.send(frame) == len(frame):
                pass
        except TimeoutError:
            pass
        browser.close()
        with asked:
            expect(p.wait(5) == 0, "it has ended")


class Tab:
    """A browser's terminal to web1. `shown` is its output so far."""

    def __init__(self, browser, node):
        self.sock, self.shown = ask_for_shell(browser, f"https://127.0.0.1:{browser.port}")[1], ""
        self.frames = frames(self.sock)
        say(self.sock, f"signed {browser.key.public.hex()} {signed_ask(browser, node.id, 'web1')} {signed_ask(browser, node.id, 'web1')}")

    def read_until(self, text):
        """With None, reads until the terminal closes."""
        while text is None or text not in self.shown:
            kind, data = next(self.frames, (8, b""))
            if kind == 8:
                expect(text is None, f"the terminal shows {text!r}", self.shown, data)
                return
            self.shown += data.decode(errors="replace") if kind == 2 else ""

    def type(self, text):
        self.sock.sendall(bytes([0x82, 0x80 | len(text)]) + bytes(4) + text.encode())

    def log_in(self):
        say(self.sock, f"open 80 24 {getpass.getuser()} web1")
        self.read_until("password:")
        self.type(f"{PASSWORD}\n")
        self.read_until("here>")


def authority_with_web1(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=1)
    a1 = c.a1
    a1.stop()
    a1.run_args = ["--api", f"127.0.0.1:{port}"]
    a1.start()
    offer(a1, "web1", c.n1, Sshd(env, password=PASSWORD).target, "ssh")
    ana = Browser(port)
    expect(ana.log_in(a1.ok("user", "create", "ana", "--grant", "web1", "--login", getpass.getuser())["code"])[0] == 200,
           "ana signs in")
    return a1, ana


# It first acts as root without a login, who would get the host's own grants.
PROBED_SSH = """#!/bin/sh
[ "$1" != -G ] || exec /usr/bin/ssh "$@"
(unset RAP_DEVICE_ASKS; /usr/local/bin/rap connect --stdio web1 </dev/null)
(trap '' HUP; exec sleep 600) &
echo "stays=$!."
export {settings}
exec /usr/bin/ssh "$@"
"""


def test_no_process_of_a_terminal_can_leave_its_sandbox(env):
    need_root()
    a1, ana = authority_with_web1(env)
    a1.ok("grant", "create", "--node", a1.name, "--resource", "web1")
    a1.ok("resource", "set", "web1", "--record", "must")
    other = Tab(ana, a1)
    say(other.sock, f"keep {'a' * 32}")
    other.log_in()
    private = [*glob.glob(f"{a1.dir}/recordings/*.cast"), *glob.glob(f"{a1.dir}/terminals/*/asks*")]
    expect(len(private) == 3, "the other terminal has a recording, a signed request and a key", private)
    probe, local = Probe(env, a1, *private), os.path.join(env.folder, "local")
    for folder in ("bin", "lib"):
        os.makedirs(f"{local}/{folder}")
    shutil.copy(probe.environment["LD_PRELOAD"], f"{local}/lib/probe.so")
    os.symlink(os.path.realpath(env.rap), f"{local}/bin/rap")
    a1.stop()
    mounts = 'mount --bind "$0/bin" /usr/local/bin && mount --bind "$0/lib" /usr/local/lib'
    a1.prefix = ["unshare", "-m", "sh", "-c", mounts + ' && PROBE_PID=$$ exec "$@"', local]
    a1.environment = probe.environment
    a1.start()
    settings = {name: value for name, value in probe.environment.items() if name.startswith("PROBE_")}
    settings |= {"LD_PRELOAD": "/usr/local/lib/probe.so", "PROBE_NOW": "1", "PROBE_PID": str(a1.process.pid),
                 "ASAN_OPTIONS": "detect_leaks=0"}
    with open(os.open(f"{local}/bin/ssh", os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="utf-8") as f:
        f.write(PROBED_SSH.format(settings=shlex.join(f"{name}={value}" for name, value in settings.items())))
    probe.expect_success_without_sandbox()

    tab = Tab(ana, a1)
    tab.log_in()
    expect("keyless SSH is off on web1" in tab.shown.partition("password:")[0], "the terminal says why it asks for a password", tab.shown)
    probe.add(tab.shown)
    for role in ("__shell", "-o", "-c", "connect"):  # the terminal, ssh, the shell of its ProxyCommand, and `rap connect`
        probe.expect_only(role)
    expect("only root may use the host's own grants" in tab.shown, "the host's grant is refused", tab.shown)
    stays = int(tab.shown.partition("stays=")[2].partition(".")[0])
    tab.sock.shutdown(socket.SHUT_RDWR)
    wait_until(lambda: crashes.status_of(stays).get("State", "Z")[0] == "Z", "a process that ignores SIGHUP to end with its terminal")

    back = Tab(ana, a1)
    say(back.sock, f"resume 80 24 {'a' * 32}")
    back.read_until("here>")
    back.type("echo $((6 * 7))nd\n")
    back.read_until("42nd")  # The first terminal has survived the daemon's restart.


def test_ctrl_c_at_the_password_prompt_ends_a_terminal_with_any_sandbox(env):
    a1, ana = authority_with_web1(env)
    for prefix in ([], refusing("landlock_create_ruleset,absent"), refusing("prctl,0=21,invalid")):
        a1.stop()
        a1.prefix = prefix
        a1.start()
        tab = Tab(ana, a1)
        say(tab.sock, f"open 80 24 {getpass.getuser()} web1")
        tab.read_until("password:")
        tab.type("\x03")
        tab.read_until(None)
        expect(tab.shown.rstrip().endswith("password:"), "ssh exits without a message", prefix, tab.shown)
