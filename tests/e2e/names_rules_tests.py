"""Service names in the nftables mode, on a workstation with several users. The tests start `rap-net --names` and each
user's `rap __names --service` in place of systemd. tests/package/service_names_tests.py covers the units."""

import os
import subprocess
import sys

from access_tests import CUT_S, offer
from lib import OK, Result, clean_env, expect, parse_json, wait_until
from netns import NetCluster
from services import spawn

HTTPS = 7443
PORTAL = "192.0.2.99"  # the network's resolver gives this address for every name
UIDS = {"root": 0, "ana": 61001, "ben": 61002, "eve": 61003}
PYTHON = "/usr/bin/python3"  # every user may run it
PEER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "names_peer.py")

# $1: the files that replace those of /etc. $2: the build directory. $3: names_peer.py.
WORKSTATION = """
for file in passwd nsswitch.conf resolv.conf; do mount --bind "$1/$file" "/etc/$file"; done
mount -t tmpfs -o mode=755 none /run
mkdir /run/bin /run/rap-names
touch /run/bin/rap /run/bin/rap-net
mount --bind "$2/rap" /run/bin/rap
mount --bind "$2/rap-net" /run/bin/rap-net
install -m 644 "$3" /run/bin/peer.py
echo ready
read -r _
"""


def started(process):
    expect(process.stdout.readline() == "ready\n", "a helper starts", process.args)
    return process


class Workstation(NetCluster):
    """A cluster with db1 on port 5432, a resolver that answers everything, and a host with the users of UIDS."""

    def __init__(self, env):
        super().__init__(env, "--api", f"0.0.0.0:{HTTPS}")
        self.bootstrap(1, nodes=1)
        self.serve_remotely("remote", 5432)
        offer(self.a1, "db1", self.n1, "127.0.0.1:5432")
        self.space, self.etc = self.net.host("laptop"), os.path.join(env.folder, "etc")
        self.log, self.resolver = os.path.join(env.folder, "queries"), self.net.addresses["a1"]
        self.resolve_at(self.a1.prefix, self.resolver)
        os.makedirs(self.etc)
        self.write("passwd", "".join(f"{name}:x:{uid}:{uid}::/run/home-{name}:/bin/sh\n" for name, uid in UIDS.items()))
        self.write("nsswitch.conf", "passwd: files\nhosts: files dns\n")
        self.write("resolv.conf", f"nameserver {self.resolver}\nsearch lan\n")
        init = started(spawn(env, ["ip", "netns", "exec", self.space, "unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
                                   "bash", "-euc", WORKSTATION, "-", self.etc, os.path.dirname(os.path.realpath(env.rap)), PEER],
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.enter = ["nsenter", f"--pid=/proc/{init.pid}/ns/pid_for_children", "-t", init.pid, "-m", "-n"]
        self.environ = clean_env() | {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "RAP_COMPUTER_IDLE": "10m"}
        for name in ("XDG_CONFIG_HOME", "XDG_DATA_HOME"):
            self.environ.pop(name, None)
        for name, uid in UIDS.items():
            self.run("root", "install", "-d", "-m", "700", "-o", uid, f"/run/home-{name}", f"/run/rap-names-{uid}")
        self.start("root", "rap-net", "--names")
        wait_until(lambda: self.run("root", "test", "-S", "/run/rap-names/rules.sock").rc == 0, "the rules")

    def write(self, name, text):
        with open(os.path.join(self.etc, name), "w", encoding="ascii") as f:
            os.fchmod(f.fileno(), 0o644)
            f.write(text)

    def resolve_at(self, prefix, *addresses):
        started(spawn(self.env, [*prefix, sys.executable, PEER, "resolver", self.log, PORTAL, *addresses],
                      stdout=subprocess.PIPE, text=True))

    def serve_remotely(self, word, port):
        started(spawn(self.env, [*self.n1.prefix, sys.executable, PEER, "serve", word, port], stdout=subprocess.PIPE, text=True))

    def command(self, user, *words):
        uid = UIDS[user]
        words = (PYTHON, "-I", "/run/bin/peer.py", *words[1:]) if words[0] == "peer" else words
        return [str(word) for word in (*self.enter, "setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups",
                                       "env", f"HOME=/run/home-{user}", *words)]

    def run(self, user, *words):
        done = subprocess.run(self.command(user, *words), env=self.environ, capture_output=True, text=True, check=False,
                              stdin=subprocess.DEVNULL, timeout=60)
        return Result(done.returncode, parse_json(done.stdout), done.stdout.strip(), done.stderr)

    def start(self, user, *words):
        return spawn(self.env, self.command(user, *words), env=self.environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def log_in(self, user, *grants):
        self.start(user, "/run/bin/rap", "__names", "--service")
        wait_until(lambda: self.run(user, "test", "-S", f"/run/rap-names-{UIDS[user]}/control.sock").rc == 0, "the supervisor")
        code = self.a1.ok("user", "create", user, *(word for grant in grants for word in ("--grant", grant)))["code"]
        login = self.run(user, "rap", "login", f"https://{self.resolver}:{HTTPS}", "--code", code)
        expect(login.rc == OK, "the login", login)

    def greeting(self, user, host, port=5432):
        return self.run(user, "peer", "greeting", host, port).out

    def address(self, user, name, database="ahosts"):
        return (self.run(user, "getent", database, name).out.split() or [""])[0]

    def kill(self, user, option):
        """Kills the user's processes that have this argument."""
        rows = [row.split() for row in self.run("root", "ps", "-u", UIDS[user], "-o", "pid=,args=").out.splitlines()]
        pids = [row[0] for row in rows if option in row]
        expect(pids, f"{user} runs {option}", rows)
        self.run("root", "sh", "-c", 'kill -KILL "$@"', "-", *pids)

    def queries(self):
        with open(self.log, encoding="utf-8") as f:
            return set(f.read().split())

    def expect_no_leak(self):
        expect(self.address("eve", "www.example.com.") == PORTAL and "www.example.com" in self.queries(), "other names are resolved")
        leaked = {name for name in self.queries() if name.endswith((".rap", ".rap.lan", ".rap.corp.example"))}
        expect(not leaked, "the network's resolver saw no service name", leaked)


def say(process, line):
    print(line, file=process.stdin, flush=True)
    return process.stdout.readline().strip()


def check_doctor(w):
    def codes(user):
        return [check["code"] for check in w.run(user, "rap", "doctor", "-o", "json").json["items"] if check["check"] == "names"]
    w.run("root", "install", "-D", "/dev/null", "/run/nscd/socket")
    expect(codes("ana") == [], "`rap doctor` does not blame an nscd that leaves the names alone")
    w.write("nsswitch.conf", "passwd: files\nhosts: files\n")  # the lookup fails, as it does through nscd
    expect(codes("ana") == ["names_nscd"], "`rap doctor` names nscd")
    w.write("nsswitch.conf", "passwd: files\nhosts: files dns\n")
    w.run("root", "rm", "-r", "/run/nscd")
    w.write("resolv.conf", "nameserver 127.0.0.1\noptions edns0 use-vc\n")
    expect((codes("ana"), codes("eve")) == (["names_use_vc"], []), "`rap doctor` names use-vc to the user who has names")
    w.write("resolv.conf", f"nameserver {w.resolver}\nsearch lan\n")


def check_kubeconfig(w):
    offer(w.a1, "k1", w.n1, "127.0.0.1:5432", "kubernetes", "--credential", "file:missing")
    w.a1.ok("grant", "create", "--user", "ana", "--resource", "k1")
    r = w.run("ana", "http_proxy=http://127.0.0.1:9", "rap", "kubeconfig", "-o", "json")
    entry = r.json["clusters"][0]
    expect(entry["cluster"] == {"server": f"http://{entry['name']}:5432"} and "Add .rap to NO_PROXY" in r.err,
           "a kubeconfig uses the service name, and needs no proxy", r)
    wait_until(lambda: w.address("ana", entry["name"]).startswith("127."), "that name to resolve")


def test_service_names_take_no_port_and_never_reach_the_local_host(env):
    w = Workstation(env)
    w.serve_remotely("remote shell", 22)
    offer(w.a1, "shell", w.n1, "127.0.0.1:22")
    w.a1.ok("node", "role", "add", "n1", "vpn-connector", "--yes")
    w.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n1")
    started(w.start("root", "peer", "serve", "local shell", 22))
    w.log_in("ana", "db1", "shell", "office")
    expect(w.greeting("ana", "DB1.rap") == "remote", "the name works at once after the login")
    started(w.start("eve", "peer", "serve", "local", 5432))
    seen = [w.greeting("ana", host, port) for host in ("db1.rap", "127.0.0.1") for port in (5432, 22)]
    expect(seen == ["remote", "ConnectionRefusedError", "local", "local shell"], "servers from before and after the lookup", seen)
    expect(w.greeting("ana", "shell.rap", 22) == "remote shell", "a low port beside a local server")
    address = w.address("ana", "db1.rap")
    pings = [w.run("root", "ping", "-c1", "-W1", target).rc == 0 for target in ("127.128.0.0", address)]
    expect(pings == [True, False], "only the service's address does not answer a ping", pings)

    listed = w.run("ana", "rap", "names", "-o", "json").json
    expect([n["name"] for n in listed["names"]] == ["db1.rap", "shell.rap"], "a subnet has no name", listed)
    expect(listed["mode"] == "nftables" and listed["heard"] and listed["names"][0]["address"] == f"{address}:5432", "the list", listed)
    expect("Mode: nftables" in w.run("ana", "rap", "names").err, "the table is followed by the mode")
    expect("rap_names" in w.run("root", "nft", "list", "ruleset").out, "nft prints the rules")
    check_doctor(w)
    check_kubeconfig(w)

    grant, = [g for g in w.a1.ok("grant", "list")["items"] if g["resource_name"] == "db1"]
    w.a1.ok("grant", "delete", grant["id"], "--yes")
    wait_until(lambda: w.address("ana", "db1.rap") == "", "the name to end with its grant", 2 * CUT_S)
    expect(w.greeting("ana", address) == "ConnectionRefusedError", "a remembered address does not reach the local server")
    expect(w.run("ana", "rap", "logout", "--yes").rc == OK and w.address("ana", "shell.rap") == "", "a logout ends the names")
    w.expect_no_leak()


def test_service_names_never_reach_another_resolver(env):
    w = Workstation(env)
    w.log_in("ana", "db1")
    address = w.address("ana", "db1.rap")
    expect(address.startswith("127."), "the name resolves", address)
    misses = [w.address("ana", "typo.rap"), w.address("eve", "db1.rap"), w.address("root", "db1.rap"), w.address("ana", "db1.rap", "ahostsv6")]
    expect([miss for miss in misses if miss not in ("", f"::ffff:{address}")] == [], "typos, other users and AAAA", misses)
    others = {w.address("ana", name) for name in ("scrap", "rap", "rap.lan", "db1.rap.example.com")}
    expect(others == {PORTAL}, "names that only resemble service names", others)

    # One socket can ask for both kinds of names, at any kind of server.
    w.net.inside(w.net.router, "ip", "address", "add", "fe80::53/64", "dev", w.net.wires["laptop"], "nodad")
    w.net.inside(w.space, "ip", "address", "add", "fe80::2/64", "dev", "eth0", "nodad")
    w.resolve_at(["ip", "netns", "exec", w.net.router], f"fe80::53%{w.net.wires['laptop']}")
    w.resolve_at(["ip", "netns", "exec", w.space], "127.0.0.53", "::1")
    for server in (w.resolver, "127.0.0.53", "::1", "fe80::53%eth0"):
        for user, answer in (("ana", address), ("eve", "rcode 3")):
            seen = w.run(user, "peer", "query", server, "a.example", "dB1.RaP", "b.example")
            expect(seen.out.splitlines() == [PORTAL, answer, PORTAL], f"{user} asks {server}", seen)

    w.expect_no_leak()
    w.write("resolv.conf", f"nameserver {w.resolver}\nsearch corp.example\noptions ndots:5\n")
    wait_until(lambda: w.run("eve", "peer", "query", w.resolver, "probe.rap.corp.example").out.endswith("rcode 3"),
               "the rules to follow the search domain")
    os.truncate(w.log, 0)  # the probe may have been early
    expect(w.address("ana", "db1.rap") == address, "the search domain is tried first")

    w.kill("ana", "--worker")
    expect(w.greeting("ana", "db1.rap") == "remote", "a killed worker is replaced")
    w.a1.ok("user", "disable", "ana", "--yes")
    refused = wait_until(lambda: (r := w.run("ana", "rap", "names")).rc != OK and r, "`rap names` to fail for a disabled user")
    expect("no grants" not in refused.out + refused.err and w.address("ana", "db1.rap") == "", "the names end", refused)
    w.kill("ana", "__names")
    wait_until(lambda: w.run("ana", "env", "RES_OPTIONS=timeout:1 attempts:1", "getent", "ahosts", "db1.rap").out == "" and
               "skuid 61001 ct" not in w.run("root", "nft", "-n", "list", "chain", "inet", "rap_names", "zones").out, "the user's rules to end")
    expect(w.run("ana", "peer", "query", w.resolver, "db1.rap").out == "rcode 3", "a user without a process gets NXDOMAIN")
    w.expect_no_leak()


def test_service_names_do_not_block_the_domain_of_the_cluster(env):
    w = Workstation(env)
    w.write("resolv.conf", f"nameserver {w.resolver}\nsearch lan example.com\n")
    w.log_in("ana", "db1")

    def answer(name):
        return w.run("eve", "peer", "query", w.resolver, name).out
    wait_until(lambda: answer("a1.rap.example.com") == "rcode 3", "the rules to block the search domain")
    expect(w.address("ana", "db1.rap").startswith("127."), "the worker serves the login")
    edit = w.run("ana", "sed", "-i", f"s/{w.resolver}:{HTTPS}/&,A1.rap.example.com:{HTTPS}/", "/run/home-ana/.config/rap/contexts.json")
    expect(edit.rc == 0, "the context names a second authority", edit)
    w.kill("ana", "--worker")
    wait_until(lambda: answer("a1.rap.example.com") == PORTAL, "the authority's name to resolve")
    expect(answer("db1.rap.lan") == answer("db1.rap") == "rcode 3", "other suffixes stay blocked")
    expect(w.greeting("ana", "db1.rap") == "remote", "the names work")


def test_each_local_user_reaches_only_their_own_services(env):
    w = Workstation(env)
    w.serve_remotely("tenant", 5433)
    offer(w.a1, "db1", w.n1, "127.0.0.2:5433", "tcp", "--org", "acme", "--yes")
    own = next(r["id"] for r in w.a1.ok("resource", "list")["items"] if not r["organization_id"])
    w.log_in("ana", own)
    w.log_in("ben", "acme/db1")
    seen = [w.greeting(user, "db1.rap", port) for user in ("ana", "ben") for port in (5432, 5433)]
    expect(seen == ["remote", "ConnectionRefusedError", "ConnectionRefusedError", "tenant"], "two users have a db1 each", seen)

    started(w.start("eve", "peer", "serve", "local", 5432))
    address = w.address("ana", "db1.rap")
    ports = [row.split()[3].rpartition(":")[2] for row in w.run("root", "ss", "-Hltn", "src", "127.0.0.1").out.splitlines()]
    expect(len(ports) == 2, "a listener for each user", ports)
    for user in ("eve", "root"):
        seen = [w.greeting(user, "db1.rap"), w.greeting(user, address), *(w.greeting(user, "127.0.0.1", port) for port in ports)]
        expect(seen == ["gaierror"] + ["ConnectionRefusedError"] * 3, f"{user} fails by name, by address and at the listeners", seen)
    expect(w.greeting("ben", address) == "ConnectionRefusedError", "so does a user with other services")

    for request in (b"s\x7f\0\0\1\0\x16", b"s\x7f\x80", b"?", b"s" + b"\x7f\x80\0\1\0\1" * 5000):
        reply = w.run("eve", PYTHON, "-c", "import socket; s = socket.socket(1, 5); s.connect('/run/rap-names/rules.sock'); s.recv(1);"
                      f"s.send(bytes.fromhex('{request.hex()}')); print(s.recv(1))")
        expect(reply.out == "b''", "rap-net closes the connection after an invalid request", request[:8], reply)
    expect((seen := w.run("eve", "peer", "unread", 20)).out == "1", "a user cannot pile up descriptors in transit", seen)
    expect((seen := w.run("eve", "peer", "borrow", 5432)).out == "blocked", "the listener opens no connection as rap-net", seen)
    w.run("root", "rmdir", f"/run/rap-names-{UIDS['eve']}")
    expect((seen := w.run("eve", "peer", "unread", 1)).out == "0", "a uid without a unit gets no sockets", seen)
    expect(w.greeting("ana", "db1.rap") == "remote", "and goes on serving")
    w.expect_no_leak()


def test_service_names_open_with_a_lease_and_no_authority(env):
    w = Workstation(env)
    w.serve_remotely("second", 5433)
    offer(w.a1, "db2", w.n1, "127.0.0.1:5433")
    w.log_in("ana", "db1", "db2")

    def by_port(name):
        return w.run("ana", "rap", "connect", name, "--", PYTHON, "/run/bin/peer.py", "greeting", "{host}", "{port}").out
    expect(w.greeting("ana", "db1.rap") == "remote" and by_port("db2") == "second", "one lease by name, one by `rap connect`")
    w.a1.stop()
    w.kill("ana", "--worker")
    w.kill("ana", "__computer")
    for name, port, word in (("db1", 5432, "remote"), ("db2", 5433, "second")):
        seen = w.run("ana", "peer", "timed", f"{name}.rap", port).out.split()
        expect(seen[0] == word and float(seen[1]) < 2, f"{name}.rap opens in under 2 s", seen)
        expect(by_port(name) == word, f"`rap connect {name}` finds the same lease")
    listed = w.run("ana", "rap", "names")
    expect(listed.rc == OK and "db1.rap" in listed.out and "last known list" in listed.err, "the list says that it may be stale", listed)


def test_the_first_caller_does_not_decide_where_service_names_run(env):
    w = Workstation(env)
    w.log_in("ana", "db1")
    expect(w.address("ana", "db1.rap") != "", "the worker has started")
    w.kill("ana", "__computer")
    sandboxed = subprocess.run([*map(str, w.enter), "unshare", "--net", *w.command("ana", "rap", "names")[len(w.enter):]],
                               env=w.environ, capture_output=True, text=True, check=False, timeout=60)
    expect("db1.rap" in sandboxed.stdout and "last known" not in sandboxed.stderr,
           "a sandbox without a network gets its node from the user's service", sandboxed)
    talker = w.start("ana", "peer", "talk", "db1.rap", 5432)
    expect(talker.stdout.readline() == "remote\n", "other programs connect")
    expect(w.run("ana", "rap", "context", "use", "local").rc == OK and w.address("ana", "db1.rap") == "", "names follow the context")
    expect(say(talker, "still open") == "still open", "the connection outlives its worker")
    expect(w.run("ana", "rap", "context", "use", "demo").rc == OK and w.greeting("ana", "db1.rap") == "remote", "the names are back")
