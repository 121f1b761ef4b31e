"""Services under their own names, for programs that know nothing of RAP: `psql -h db1.rap`. These tests cover the
listeners mode, of hosts without systemd or nftables."""

import os
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

from access_tests import CUT_S, offer
from api_tests import Laptop
from clocks import Clock
from computer_tests import Computer, served
from lib import NotRun, expect, free_port, in_parallel, need_root, parse_json, wait_until
from logins import expect_expiry
from pg import ADMIN, Postgres, binary
from services import Echo, Web, keep_secret, spawn, talk

# As the package leaves a computer: the word in nsswitch.conf, the module beside the C library, the program on its path.
INSTALLED = """
mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf
mount --bind "$1/bin" /usr/local/bin
shift
exec "$@"
"""

TALKS = """
import os, socket, sys, threading
s = socket.create_connection(sys.argv[1:])
def hear():
    while b := s.recv(65536):
        os.write(1, b)
threading.Thread(target=hear).start()
while b := os.read(0, 65536):
    s.sendall(b)
s.shutdown(socket.SHUT_WR)
"""


class Installed(Computer):
    """A person's computer whose C library knows the names."""

    def __init__(self, env, name="laptop"):
        need_root()
        system = self.system = os.path.join(env.folder, f"system-{name}")
        os.makedirs(f"{system}/bin")
        os.symlink(os.path.realpath(env.rap), f"{system}/bin/rap")
        with open(f"{system}/nsswitch.conf", "w", encoding="ascii") as f:
            f.write("passwd: files\nhosts: files rap\n")
        super().__init__(env, name, prefix=["unshare", "--mount", "sh", "-euc", INSTALLED, "-", system])
        self.environ["LD_LIBRARY_PATH"] = os.path.dirname(os.path.realpath(env.rap))

    def run(self, *command, timeout=30, **environ):
        return subprocess.run([*self.prefix, *map(str, command)], capture_output=True, text=True, check=False, timeout=timeout,
                              cwd=self.home, env=self.environ | environ)

    def holders(self):
        """Processes that hold the names."""
        return self.background(b"__names")

    def address(self, name):
        """"": nobody knows it."""
        return (self.run("getent", "ahosts", name).stdout.split() or [""])[0]

    def dial(self, name, port):
        """A program that talks to it, and knows the name only."""
        return spawn(self.env, [*self.prefix, sys.executable, "-c", TALKS, name, port], env=self.environ, cwd=self.home,
                     stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def names(self):
        """As `rap names` lists them."""
        return {n["name"]: n["address"] for n in self.ok("names", "-o", "json").json["names"]}


def check_tls_by_name(c, db, ana):
    """The first handshake creates the CA."""
    secrets = os.path.join(ana.env.folder, "secrets")
    keep_secret(secrets, "db", f"{ADMIN}:unused".encode())
    c.n1.stop()
    c.n1.start(args=("--secrets-dir", secrets))
    offer(c.a1, "injected", c.n1, f"127.0.0.1:{db.port}", "postgres", "--credential", "file:db")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "injected")
    wait_until(lambda: ana.address("injected.rap") != "", "the new name")
    for mode in ("sslmode=require", "sslmode=verify-full sslrootcert=.config/rap/database-ca.pem"):
        asked = ana.run(binary("psql"), f"host=injected.rap port={db.port} dbname=postgres {mode}", "-Atc", "SELECT 6 * 7")
        expect(asked.stdout == "42\n", f"a query with {mode}", asked)


def test_programs_reach_services_by_name_without_another_command(env):
    """A login, then psql and curl as everybody has them. Nobody starts anything, and nothing runs on when they are done."""
    c, port, *_ = served(env)
    db, web = Postgres(env, tcp=True), Web(env)
    db.start()
    offer(c.a1, "db1", c.n1, f"127.0.0.1:{db.port}", "postgres")
    offer(c.a1, "grafana", c.n1, f"127.0.0.1:{web.port}", "http")
    ana = Installed(env).log_in(c.a1, port, "ana", "db1", "grafana")
    ana.environ["RAP_COMPUTER_IDLE"] = "5s"  # The list has the address of db1 only while the process that psql started runs.
    expect(not ana.nodes(), "nothing runs")
    asked = ana.run(binary("psql"), "-h", "db1.rap", "-p", db.port, "-U", ADMIN, "-d", "postgres", "-Atc", "SELECT 6 * 7")
    expect(asked.stdout == "42\n", "a query", asked)
    check_tls_by_name(c, db, ana)
    page = ana.run("curl", "-sS", "-m", 20, f"http://Grafana.rap:{web.port}/a")
    expect((parse_json(page.stdout) or {}).get("path") == "/a", "a page", page)
    db.stop()
    asked = ana.run(binary("psql"), "-h", "db1.rap", "-p", db.port, "-U", ADMIN, "-d", "postgres", "-Atc", "SELECT 1")
    expect("FATAL:  rap: cannot connect to port" in asked.stderr, "psql prints why the serving node refused it", asked)
    listed = ana.ok("names")
    expect(f"{ana.address('db1.rap')}:{db.port}" in listed.out and "nsswitch" not in listed.err and "Mode: listeners" in listed.err,
           "both say the same", listed)
    for name in ("web1.rap", "nobody.rap", "rap", ".rap", "a b.rap", "x" * 300 + ".rap"):
        expect(ana.address(name) == "", "names that are none of theirs", name)
    before = ana.address("db1.rap")
    wait_until(lambda: not ana.nodes() and not ana.holders(), "all of it to end by itself")
    expect(ana.address("db1.rap") == before, "the address is the same each time")


def test_names_follow_what_is_granted(env):
    c, port, _, echo = served(env)
    ana = Installed(env).log_in(c.a1, port, "ana", "echo")
    at = echo.target.split(":")[1]
    expect(ana.address("web1.rap") == "", "not theirs yet")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1")
    wait_until(lambda: ana.address("web1.rap") != "", "a new grant to count", CUT_S)
    p = ana.dial("echo.rap", at)
    expect(talk(p) == b"hello\n", "it answers")
    grant, = [g for g in c.a1.ok("grant", "list")["items"] if g["resource_name"] == "echo"]
    c.a1.ok("grant", "delete", grant["id"], "--yes")
    wait_until(lambda: echo.open == 0, "what is open to end", CUT_S)
    wait_until(lambda: ana.address("echo.rap") == "", "and the name to be gone", CUT_S)
    expect(list(ana.names()) == ["web1.rap"], "as the list says")
    c.a1.ok("user", "disable", "ana", "--yes")
    wait_until(lambda: "is disabled" in ana.rap("names").err, "the list to name the cause", CUT_S)


def test_programs_that_use_a_service_name_report_an_expired_login(env):
    if not shutil.which("kubectl") or not shutil.which("mariadb"):
        raise NotRun("needs kubectl and mariadb")
    port, clock = free_port(), Clock(env, os.path.join(env.folder, "clockskew"))
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.stop()
    a1.environment = clock.environment
    a1.start(args=("--api", f"127.0.0.1:{port}"))
    ports = {protocol: free_port() for protocol in ("kubernetes", "postgres", "mysql", "ssh")}
    for protocol, target in ports.items():
        offer(a1, protocol, a1, f"127.0.0.1:{target}", protocol)
    ana = Installed(env)
    ana.environ |= clock.environment | {"RAP_COMPUTER_IDLE": "1d"}
    code = a1.ok("user", "create", "ana", *(f"--grant={name}" for name in ports))["code"]
    ana.ok("login", f"https://127.0.0.1:{port}", "--code", code, "--for", "1h")
    address = ana.address("kubernetes.rap")  # kubectl does not use the C library
    clock.ahead(2 * 3600)
    wait_until(lambda: a1.ok("cluster", "show")["memberships"].get("disabled") == 1, "the client node to be disabled", 60)
    expect(ana.address("unknown.rap") == "", "a lookup that refreshes the list")
    for program in (("kubectl", "--server", f"http://{address}:{ports['kubernetes']}", "get", "pods"),
                    (binary("psql"), "-h", "postgres.rap", "-p", ports["postgres"]),
                    ("mariadb", "--skip-ssl", "-h", "mysql.rap", "-P", ports["mysql"]), ("ssh", "-F", "none", "-p", ports["ssh"], "ssh.rap")):
        expect_expiry(program[0], ana.run(*program).stderr, f"rap login https://127.0.0.1:{port} --context demo --for 1h")


def test_a_self_service_resource_takes_over_no_service_name(env):
    """The self-service resource is the older one, and would otherwise come first."""
    port = free_port()
    a1, echo = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1, Echo(env)
    a1.ok("pool", "create", "office")
    a1.ok("pool", "set", "office", "--org", "acme", "--targets", "10.1.0.0/16")
    boss = Laptop(env, name="boss").log_in(a1, f"127.0.0.1:{port}", "boss", "--role", "organization_admin", "--organization", "acme")
    boss.ok("resource", "create", "db", "--pool", "office", "--protocol", "tcp", "--target", "10.1.4.7:5432")
    offer(a1, "db", a1, echo.target, "tcp", "--org", "globex")
    ana = Installed(env).log_in(a1, port, "ana", "acme/db", "globex/db")
    bare, acme, globex = (ana.address(name) for name in ("db.rap", "db.acme.rap", "db.globex.rap"))
    expect(bare == globex != "" and acme not in ("", globex), "the bare name means the managed resource", bare, acme, globex)


def test_a_program_that_asks_for_a_name_hears_of_no_child(env):
    """Its C library starts what answers; shells, servers and test runners wait for children of their own. Thirty at once start one."""
    c, port, _, echo = served(env)
    ana = Installed(env).log_in(c.a1, port, "ana", "echo")
    ana.environ["RAP_COMPUTER_IDLE"] = "10m"  # Lookups of a known name do not keep the node running.
    asks = """
import os, signal, socket
signal.signal(signal.SIGCHLD, lambda *_: print("a child ended"))
print(socket.gethostbyname("echo.rap"))
try:
    print("a child", os.waitpid(-1, 0))
except ChildProcessError:
    pass
"""
    told = in_parallel(30, range(30), lambda _: ana.run(sys.executable, "-c", asks))
    expect({(r.stdout, r.stderr) for r in told} == {(f"{ana.address('echo.rap')}\n", "")}, "the address, and nothing else", told[0])
    expect(len(ana.holders()) == 1 and len(ana.nodes()) == 1, "one of each", ana.holders(), ana.nodes())
    p = ana.dial("echo.rap", echo.target.split(":")[1])
    expect(talk(p) == b"hello\n", "it answers")
    os.kill(ana.holders()[0], signal.SIGKILL)
    expect(ana.address("echo.rap") != "", "one that was killed is missed by nobody")


def test_names_are_those_of_the_context_in_use(env):
    """What is open under a name goes on when another person's names come."""
    c, port, _, echo = served(env)
    both = Installed(env).log_in(c.a1, port, "ana", "echo").log_in(c.a1, port, "ben", "web1")
    both.environ["RAP_COMPUTER_IDLE"] = "10m"  # Only a process that was replaced may exit.
    expect(list(both.names()) == ["web1.rap"], "who logged in last")
    both.ok("context", "use", "demo")
    p = both.dial("echo.rap", echo.target.split(":")[1])
    expect(talk(p) == b"hello\n", "it answers")
    both.ok("context", "use", "demo-2")
    expect(both.address("echo.rap") == "" and both.address("web1.rap") != "", "the other one's")
    expect(talk(p, b"still\n") == b"still\n", "it goes on")
    p.stdin.close()
    wait_until(lambda: len(both.holders()) == 1, "the one before to end with it")


def test_other_names_are_as_quick_as_without(env):
    """The C library asks us for every name that is in no file: that costs one comparison."""
    c, port, *_ = served(env)
    ana = Installed(env).log_in(c.a1, port, "ana", "echo")
    counts = """
import socket
def calls():
    with open("/proc/self/io") as io, open("/proc/self/status") as status:
        return sum(int(line.split()[1]) for line in [*io, *status] if line.startswith(("syscr", "syscw", "voluntary")))
start = calls()
for _ in range(2000):
    try:
        socket.getaddrinfo("no.such.name.invalid", 1)
    except OSError:
        pass
print(calls() - start)
"""

    def reads_writes_and_waits(hosts):
        with open(f"{ana.system}/nsswitch.conf", "w", encoding="ascii") as f:
            f.write(f"passwd: files\nhosts: {hosts}\n")
        return int(ana.run(sys.executable, "-c", counts).stdout)
    without, with_names = reads_writes_and_waits("files"), reads_writes_and_waits("files rap")
    expect(with_names - without < 200, "2,000 names of others are not looked for anywhere, and wait for nobody", with_names, without)
    expect(not ana.holders(), "and nothing was started")


def test_a_listener_opens_only_for_a_name_that_was_asked_for(env):
    c, port, *_ = served(env)
    unused = free_port()
    offer(c.a1, "db1", c.n1, f"127.0.0.1:{unused}")
    ana = Installed(env).log_in(c.a1, port, "ana", "echo", "db1")
    ana.environ["RAP_COMPUTER_IDLE"] = "5s"
    expect(ana.address("echo.rap") != "" and ana.names()["db1.rap"] == "", "another name and the list open no port")
    socket.create_server(("0.0.0.0", unused)).close()
    asked, = ana.ok("names", "db1", "-o", "json").json["names"]
    expect(asked["address"] == f"{ana.address('db1.rap')}:{unused}", "`rap names NAME` opens the port", asked)
    ana.ok("logout", "--yes")
    expect(ana.address("echo.rap") == "", "a logout ends the names")


def test_the_nss_module_passes_on_all_names_but_service_names(env):
    """The source `files` stands for the network's resolver here."""
    c, port, *_ = served(env)
    ana = Installed(env)
    with open(f"{ana.system}/nsswitch.conf", "w", encoding="ascii") as f:
        f.write("passwd: files\nhosts: rap files\n")
    with open(f"{ana.system}/hosts", "w", encoding="ascii") as f:
        f.write("192.0.2.99 typo.rap echo.rap www.example.com\n2001:db8::99 typo.rap echo.rap\n")
    lookups = """
import socket
for name in ("www.example.com", "typo.rap", "echo.rap"):
    for family in (socket.AF_UNSPEC, socket.AF_INET, socket.AF_INET6):
        try:
            print(socket.getaddrinfo(name, 1, family)[0][4][0][:3], end=" ")
        except socket.gaierror as e:
            print("none" if e.errno in (socket.EAI_NONAME, socket.EAI_NODATA) else e, end=" ")
"""

    def answers():
        return ana.run("sh", "-euc", 'mount --bind "$0" /etc/hosts; exec "$@"', f"{ana.system}/hosts", sys.executable, "-c", lookups).stdout
    expect(answers() == "192 192 none " + "none " * 6, "before a login", answers())
    ana.log_in(c.a1, port, "ana", "echo")
    expect(answers() == "192 192 none none none none 127 127 none ", "after it", answers())


def test_a_lookup_from_a_sandbox_does_not_break_names_outside_it(env):
    """Like most sandboxes, this one cannot inspect the processes outside it."""
    c, port, _, echo = served(env)
    ana = Installed(env).log_in(c.a1, port, "ana", "echo")
    expect(ana.address("echo.rap") != "", "the list is saved")
    wait_until(lambda: not ana.nodes() and not ana.holders(), "all of it to end by itself")
    ana.run("unshare", "--net", "sh", "-c", "ip link set lo up; setpriv --bounding-set -sys_ptrace getent ahosts echo.rap", RAP_COMPUTER_IDLE="1m")
    wait_until(lambda: ana.holders() and ana.nodes(), "the sandboxed lookup to start both processes")
    outside = ana.dial("echo.rap", echo.target.split(":")[1])
    expect(talk(outside) == b"hello\n", "a program outside connects by name")
    outside.communicate(timeout=30)
    expect(talk(ana.start("connect", "echo", "--stdio")) == b"hello\n", "and so does `rap connect`")


BIND_LOW = """
import socket, subprocess, sys
def bound(kind, port):
    s = socket.socket(socket.AF_INET, kind)
    s.settimeout(10)
    return s if subprocess.call([sys.argv[1], "127.128.0.1", str(port)], stdin=s) == 0 else None
print("udp" if bound(socket.SOCK_DGRAM, 1021) else "no udp")
nfs, outgoing, listener = socket.create_server(("127.0.0.1", 2049)), bound(socket.SOCK_STREAM, 1023), bound(socket.SOCK_STREAM, 80)
outgoing.setblocking(False)
outgoing.connect_ex(("127.0.0.1", 2049))
ordinary = socket.create_connection(("127.0.0.1", 2049))
print("reserved port" if nfs.accept()[1][1] == 1023 else "no reserved port")
listener.listen()
socket.create_connection(("127.128.0.1", 80)).send(b"listens")
print(listener.accept()[0].recv(9).decode())
"""


def test_a_low_port_serves_only_for_listening(env):
    """NFS and rpcbind take a reserved source port as proof of root."""
    need_root()
    helper = os.path.join(os.path.dirname(os.path.realpath(env.rap)), "bind-low")
    done = subprocess.run(["unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "-", sys.executable, "-c", BIND_LOW, helper],
                          capture_output=True, text=True, check=False)
    expect(done.stdout.splitlines() == ["no udp", "no reserved port", "listens"], "the socket cannot connect", done)


def test_the_nss_module_is_placed_before_the_sources_that_ask_the_network(env):
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../packaging/nsswitch")
    path = os.path.join(env.folder, "nsswitch.conf")

    def after(action, hosts):
        with open(path, "w", encoding="ascii") as f:
            f.write(f"# hosts: dns\nhosts:  {hosts}\nnetworks: dns\n")
        subprocess.run([script, action, path], check=True)
        with open(path, encoding="ascii") as f:
            return f.read().removeprefix("# hosts: dns\nhosts:  ").removesuffix("\nnetworks: dns\n")
    for line in ("files @dns", "@dns files", "mymachines @resolve [!UNAVAIL=return] files dns", "files @mdns4_minimal [NOTFOUND=return] dns"):
        without, added = line.replace("@", ""), line.replace("@", "rap ")
        seen = [after("add", without), after("add", added), after("add", without.replace("files", "files rap")), after("remove", added)]
        expect(seen == [added, added, added, without], "adding, adding again, upgrading and removing", line, seen)
    added = after("add", "files # dns")
    expect(added == "files rap # dns" and after("remove", added) == "files # dns", "a comment is not a source", added)


def test_the_nss_module_is_added_through_authselect_where_that_manages_the_file(env):
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../packaging/nsswitch")
    folder, link = Path(env.folder, "authselect"), Path(env.folder, "nsswitch.conf")
    generated, source, line = folder / "nsswitch.conf", folder / "user-nsswitch.conf", "hosts: files dns\n"
    folder.mkdir()
    generated.write_text(line)
    link.symlink_to(generated)
    (folder / "authselect").write_text('#!/bin/sh\necho "authselect $*"\n')  # Debian does not have the program.
    (folder / "authselect").chmod(0o755)

    def add():
        return subprocess.run([script, "add", link], capture_output=True, text=True, check=True, env={"PATH": f"{folder}:/usr/bin:/bin"})
    expect("custom profile" in add().stderr, "without a file for users, the script gives advice")
    source.write_text(line)
    expect(add().stdout == "authselect apply-changes\n" and source.read_text() == "hosts: files rap dns\n", "the source is changed")
    expect(generated.read_text() == line, "the generated file is not")
