"""The users of a failover drill. Each repeats one task in a thread, and checks the content of the answer."""

import getpass
import http.client
import itertools
import os
import pathlib
import re
import socket
import struct
import subprocess
import tempfile
import threading
import time
import types

import drill_targets
from browser import ANYBODY
from computers import IDLE, Computer
from drill_cluster import APPS, CONSOLE, OFFICE_FLOATING
from drill_plan import SERVERS, Attempt
from drill_targets import DESKTOP_NAME, GREETER_PORT, INTERNET_HOST, OFFICE_HOST, PUBLIC_ANSWER
from kubernetes_lab import NODE_ADDRESS
from lib import OK, Failure, expect, free_port
from namespace_sockets import UDP, connect
from netns import ip
from pg import binary
from services import spawn
from web_apps import Visitor

# The seconds after a loss from which each new attempt must succeed.
POOL_LIMIT, ROUTER_LIMIT, CONTROL_LIMIT, GATEWAY_LIMIT = 5, 5, 10, 30
SOCKET_TIMEOUT, COMMAND_TIMEOUT = 3, 10
PAUSE_AFTER_SUCCESS, PAUSE_AFTER_FAILURE = 2, 0.25
IDLE_FACTOR = 10  # An expensive task pauses longer, so that the users do not starve the cluster of CPU time.

CONTROL_PLANE = {"quorum": None, "signing": None}
NUMBERS = itertools.count()


def unique():
    return f"n{next(NUMBERS)}"


class User:
    """`task` raises an exception unless it got the right answer. `session` is a command that must stay running."""

    def __init__(self, name, limit, needs, task, session=None):
        self.name, self.limit, self.needs, self.task, self.session = name, limit, needs, task, session
        self.attempts, self.wake, self.stopped = [], threading.Event(), False
        self.thread = threading.Thread(target=self.work, daemon=True)

    def work(self):
        while not self.stopped:
            self.wake.clear()
            began, error = time.monotonic(), None
            try:
                self.task()
            except (Failure, OSError, http.client.HTTPException) as e:
                error = f"{type(e).__name__}: {e}{self.session.last_words() if self.session else ''}"
            ended = time.monotonic()
            self.attempts.append(Attempt(began, ended, error))
            self.wake.wait(PAUSE_AFTER_FAILURE if error else min(max(PAUSE_AFTER_SUCCESS, IDLE_FACTOR * (ended - began)), self.limit))

    def works(self, since):
        """Whether the latest attempt began after that time and succeeded."""
        return bool(self.attempts) and self.attempts[-1].began > since and not self.attempts[-1].error


class Laptop(Computer):
    def __init__(self, c, name):
        self.c, self.name, self.space = c, name, c.user_host(name)
        super().__init__(c.env, name, ["ip", "netns", "exec", self.space])
        self.environ["RAP_COMPUTER_IDLE"] = "10m"

    def sign_in(self, *options):
        self.ok("login", f"https://{CONSOLE}:443", "--code", self.c.invite(self.name, *options))
        return self

    def run(self, *command, stdin=""):
        """`timeout` also ends the programs that the command has started."""
        done = subprocess.run([*self.prefix, "timeout", "--kill-after=1", str(COMMAND_TIMEOUT), *map(str, command)], input=stdin,
                              capture_output=True, text=True, check=False, cwd=self.home, env=self.environ)
        expect(done.returncode == OK, f"{os.path.basename(command[0])}: exit {done.returncode}", done.stdout, done.stderr)
        return done.stdout

    def output(self, *args, stdin=""):
        return self.run(self.program, *args, stdin=stdin)


class Session:
    """A `rap connect` that stays running."""

    def __init__(self, laptop, *args):
        self.laptop, self.args, self.process = laptop, args, None
        self.resume()

    def resume(self):
        if self.process is None or self.process.poll() is not None:
            self.process = self.laptop.start("connect", *self.args)
            expect(line := self.process.stdout.readline(), f"rap connect {self.args[0]} starts", line or self.process.stderr.read())
            os.set_blocking(self.process.stderr.fileno(), False)

    def last_words(self):
        return f" (rap connect: exit {self.process.poll()}, {(self.process.stderr.read() or b'')[-300:]})"


def forward(laptop, resource):
    port = free_port()
    return port, Session(laptop, resource, "--port", port)


def expect_greeting(answer, line, server, clients=None):
    words = answer.split()
    expect(words[:1] == [server] and words[2:] == [line], f"the greeting of {server}", answer)
    expect(clients is None or words[1] in clients, f"the connection comes from one of {clients}", answer)


def greet(space, address, port=GREETER_PORT, server=OFFICE_HOST, clients=None):
    line = unique()
    with connect(space, address, port, timeout=SOCKET_TIMEOUT) as s, s.makefile(encoding="ascii") as answer:
        s.sendall(f"{line}\n".encode())
        expect_greeting(answer.readline(), line, server, clients)


def greet_office(space):
    greet(space, OFFICE_HOST, clients=[OFFICE_FLOATING])


def greet_internet(c, space):
    greet(space, INTERNET_HOST, server=INTERNET_HOST, clients=[c.net.addresses[name] for name in SERVERS])


def greet_by_command(laptop, *before):
    line = unique()
    expect_greeting(laptop.output(*before, "connect", "greeter", "--stdio", stdin=f"{line}\n"), line, OFFICE_HOST)


def cli_users(c):
    admin, newcomer = Laptop(c, "ops").sign_in("--role", "cluster_admin"), Laptop(c, "new")

    def administer():
        title = unique()
        admin.output("pool", "set", "servers", "--title", title)
        expect(f'"{title}"' in (seen := admin.output("pool", "show", "servers", "-o", "json")), "the write is read back", seen)

    def log_in():
        login = unique()
        newcomer.environ |= {"HOME": tempfile.mkdtemp(dir=newcomer.home), "RAP_COMPUTER_IDLE": IDLE}
        newcomer.output("login", f"https://{CONSOLE}:443", "--code", c.admin().ok("user", "create", login)["code"])
        expect(f'"{login}"' in (seen := newcomer.output("ls", "-o", "json")), "the new user is logged in", seen)

    def get_lease():
        """The client would reuse the lease of an open session."""
        for session in c.admin().get("/v1/sessions?status=open&user=ops")["items"]:
            c.admin().ok("session", "end", session["id"], "--yes")
        greet_by_command(admin)
    return [User("API", CONTROL_LIMIT, CONTROL_PLANE, administer),
            User("login", CONTROL_LIMIT, CONTROL_PLANE | {"web_ingress": None}, log_in),
            User("lease", CONTROL_LIMIT, CONTROL_PLANE | {"pool": "greeter"}, get_lease)]


def service_account(c):
    runner = Laptop(c, "ci")
    runner.environ |= {"TMPDIR": runner.home, "RAP_COMPUTER_IDLE": IDLE,
                       "RAP_KEY": f"https://{CONSOLE}:443/#code={c.invite('ci', '--robot')}"}
    return [User("service account", CONTROL_LIMIT, CONTROL_PLANE | {"web_ingress": None, "pool": "greeter"},
                 lambda: greet_by_command(runner, "robot", "run", c.env.client))]


def tcp_user(laptop, name="TCP", needs=()):
    port, session = forward(laptop, "greeter")
    return [User(name, POOL_LIMIT, {"pool": "greeter", **dict(needs)}, lambda: greet(laptop.space, "127.0.0.1", port), session)]


def relayed_user(c):
    laptop = Laptop(c, "far")
    for name in SERVERS:
        c.net.cut(laptop, c.nodes[name])
    return tcp_user(laptop.sign_in(), "relayed TCP", {"relay": None})


def ssh_user(c, laptop):
    sshd = drill_targets.start_sshd(c.env, c.office)
    c.publish("shell", "ssh", sshd.target)

    def run_command():
        word = unique()
        seen = laptop.output("ssh", f"{getpass.getuser()}@shell", "-i", sshd.key, f"echo {word} $SSH_CONNECTION").split()
        expect(seen[:1] == [word] and seen[3:4] == [OFFICE_HOST], "the command's output", seen)
    return [User("SSH", CONTROL_LIMIT, {"pool": "shell"}, run_command)]


def postgres_user(c, laptop):
    c.publish("db", "postgres", *drill_targets.start_postgres(c.env, c.office), grant=("--login", "app"))
    port, session = forward(laptop, "db")

    def query():
        word = unique()
        seen = laptop.run(binary("psql"), "-XAtw", f"host=127.0.0.1 port={port} user=app dbname=postgres connect_timeout={SOCKET_TIMEOUT}",
                          "-c", f"SELECT current_user, upper('{word}')")
        expect(seen == f"app|{word.upper()}\n", "the result", seen)
    return [User("PostgreSQL", POOL_LIMIT, {"pool": "db"}, query, session)]


def kubernetes_user(c, laptop, lab):
    """The test's main thread is in the network of the lab, which this function plugs into the office network."""
    ip("link", "add", "lan", "type", "veth", "peer", "name", "kube", "netns", c.office)
    ip("-n", c.office, "link", "set", "kube", "master", "sw0", "up")
    ip("address", "add", "10.20.0.8/16", "dev", "lan")
    ip("link", "set", "lan", "up")
    for name in SERVERS:
        ip("-n", c.net.space_of(name), "route", "add", NODE_ADDRESS, "via", "10.20.0.8")
    lab.create_role("viewers", ["get"], ["configmaps"])
    lab.bind("viewers", "Group", "rap:viewers")
    lab.create("/api/v1/namespaces/default/configmaps", "motto", data={"text": "still here"})
    c.publish("kube", "kubernetes", lab.target, lab.token().encode(), pathlib.Path(lab.ca_file).read_bytes(), ("--kube-group", "viewers"))
    port, session = forward(laptop, "kube")

    def get():
        seen = laptop.run(lab.kubectl_program, f"--server=http://127.0.0.1:{port}", f"--request-timeout={SOCKET_TIMEOUT}s", "get", "--raw",
                          "/api/v1/namespaces/default/configmaps/motto")
        expect('"text":"still here"' in seen, "the ConfigMap", seen)
    return [User("Kubernetes", POOL_LIMIT, {"pool": "kube"}, get, session)]


def desktop_user(c, laptop):
    c.publish("desk", "vnc", *drill_targets.start_desktop(c.env, c.office))
    port, session = forward(laptop, "desk")

    def open_desktop():
        with connect(laptop.space, "127.0.0.1", port, timeout=SOCKET_TIMEOUT) as s, s.makefile("rb") as server:
            for expected, reply in ((b"RFB 003.008\n", b"RFB 003.008\n"), (b"\1\1", b"\1"), (bytes(4), b"\1")):
                expect((seen := server.read(len(expected))) == expected, "the handshake needs no password", seen)
                s.sendall(reply)
            seen = server.read(24 + len(DESKTOP_NAME))
            expect(seen.startswith(struct.pack(">HH", 64, 48)) and seen.endswith(DESKTOP_NAME.encode()), "the desktop's size and name", seen)
    return [User("desktop", POOL_LIMIT, {"pool": "desk"}, open_desktop, session)]


def tunnel_users(c):
    laptop = Laptop(c, "vpn")
    laptop.environ |= c.start_net_helper("vpn")
    laptop.sign_in()
    return [User("subnet", ROUTER_LIMIT, {"subnet": "office"}, lambda: greet_office(laptop.space), Session(laptop, "office")),
            User("exit", ROUTER_LIMIT, {"exit_node": "out"}, lambda: greet_internet(c, laptop.space), Session(laptop, "out"))]


class RemoteVisitor(Visitor):
    """A browser on a host of its own, which knows only the floating address."""

    def __init__(self, c, name):
        self.space, self.address = c.user_host(name), c.web.address
        super().__init__(types.SimpleNamespace(env=c.env, port=443, call=self.connect, host=lambda app: f"{app}.{APPS}"), c.invite(name))

    def connect(self, name=CONSOLE):
        connection = http.client.HTTPConnection(name, 443)
        connection.default_port = 443
        connection.sock = ANYBODY.wrap_socket(connect(self.space, self.address, 443, timeout=SOCKET_TIMEOUT), server_hostname=name)
        return connection


def browser_users(c):
    visitor = RemoteVisitor(c, "web")

    def use_console():
        status, person = visitor.ask("GET", "/v1/person")
        expect(status == 200 and person["login"] == "web", "the console knows the user", status, person)

    def read_wiki():
        path = f"/{unique()}"
        page = visitor.request("wiki", path, {"Accept": "text/html"})
        if page.status == 303:  # The console signs the user in again without a prompt.
            page = visitor.open("wiki", path).request("wiki", path)
        expect(page.status == 200 and page.text == f"wiki page {path}", "the page", page.status, page.text[-400:])
    needs = CONTROL_PLANE | {"web_ingress": None}
    return [User("console", CONTROL_LIMIT, needs, use_console), User("web application", CONTROL_LIMIT, needs | {"pool": "wiki"}, read_wiki)]


class Phone:
    """A device with wg-quick and wireguard-go, whose file routes everything into the tunnel."""

    def __init__(self, c):
        owner = Laptop(c, "owner").sign_in()
        password, path = pathlib.Path(owner.home, "password"), pathlib.Path(owner.home, "phone.conf")
        password.write_text("a long enough password", encoding="ascii")
        owner.ok("mfa", "add", "password", "--no-authenticator", "--password-file", password)
        owner.ok("device", "wireguard", "add", "phone", "--exit", "out", "--file", path, "--password-file", password)
        self.space, self.dns = c.user_host("phone"), re.search(r"DNS = ([\d.]+)", path.read_text(encoding="ascii"))[1]
        # wg-quick would pass the DNS line to this machine's resolvconf.
        script = f"""mkdir -p /run/wireguard; mount -t tmpfs none /run/wireguard; umask 077; sed '/^DNS /d' {path} >/run/wireguard/wg0.conf
            wg-quick up /run/wireguard/wg0.conf >/run/wireguard/log 2>&1 && echo ready || echo $(cat /run/wireguard/log); exec sleep infinity"""
        tunnel = spawn(c.env, ["ip", "netns", "exec", self.space, "unshare", "--mount", "--pid", "--kill-child", "sh", "-c", script],
                       stdout=subprocess.PIPE)
        expect((said := tunnel.stdout.readline()) == b"ready\n", "wg-quick accepts the file", said)

    def resolve(self, name):
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        with connect(self.space, self.dns, 53, UDP, timeout=SOCKET_TIMEOUT) as s:
            s.send(struct.pack("!6H", 7, 0x100, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, 1, 1))
            response = s.recv(512)
        expect(response[3] & 15 == 0 and response[7] == 1, f"{name} has one address", response)
        return socket.inet_ntoa(response[-4:])


def wireguard_users(c):
    phone, first_address = Phone(c), []

    def use_service():
        first_address.append(address := phone.resolve("greeter.rap"))
        expect(address == first_address[0], "the service keeps its address", address, first_address[0])
        greet(phone.space, address)

    def use_internet():
        expect((seen := phone.resolve(f"{unique()}.example.com")) == PUBLIC_ANSWER, "the public name's address", seen)
        greet_internet(c, phone.space)
    gateway = {"wireguard_gateway": None}
    return [User("WireGuard service", GATEWAY_LIMIT, gateway | {"pool": "greeter"}, use_service),
            User("WireGuard subnet", GATEWAY_LIMIT, gateway | {"subnet": "office"}, lambda: greet_office(phone.space)),
            User("WireGuard exit", GATEWAY_LIMIT, gateway | {"exit_node": "out"}, use_internet)]
