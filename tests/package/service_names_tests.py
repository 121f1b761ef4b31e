"""Service names (NAME.rap) with the real units, maintainer scripts and resolvers."""

import glob
import os
import shutil
import subprocess
import sys

from hosts import HERE, die_with_parent, expect, in_parallel, init, reboot, wait_until
from lib import NotRun, release_program

PEER = os.path.join(HERE, "../e2e/names_peer.py")
PORTAL = "192.0.2.99"  # the network's resolver gives this address for every name
PLAIN_HOSTS = "hosts:          files dns"
MODULE = "rap"

STATIC_GLIBC = r"""
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int argc, char **argv)
{
    struct addrinfo *found;
    int rc = getaddrinfo(argv[argc - 1], NULL, &(struct addrinfo){.ai_family = AF_INET}, &found);
    puts(rc != 0 ? "" : inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
}
"""

GO = """
package main
import ("fmt"; "io"; "net"; "os")
func main() {
    if len(os.Args) == 2 {
        if found, err := net.LookupHost(os.Args[1]); err == nil { fmt.Println(found[0]) }
    } else if c, err := net.Dial("tcp", os.Args[1] + ":" + os.Args[2]); err == nil {
        io.CopyN(os.Stdout, c, 7)
    }
}
"""


class Site:
    """An authority that serves db1 and is the resolver, and a laptop with the users ana and eve, not yet with RAP."""

    def __init__(self, t, server_deb=None):
        self.t, self.log = t, os.path.join(t.folder, "queries")
        self.a1, = t.boot("a1") if server_deb else t.boot_installed("a1")
        self.laptop, = t.boot("laptop")
        if server_deb:
            self.a1.install(server_deb)
        init(self.a1, "--api", f"{self.a1.ip}:7443")
        self.serve("resolver", self.log, PORTAL, self.a1.ip)
        self.serve("serve", "remote", 5432)
        self.a1.rap("resource", "create", "db1", "--node", "a1", "--protocol", "tcp", "--target", "127.0.0.1:5432", "--allow-local", "on")
        self.laptop.run("sh", "-ec", "useradd -m ana; useradd -m eve; rm -f /etc/resolv.conf; mkdir -p /opt")
        self.laptop.write("/etc/resolv.conf", f"nameserver {self.a1.ip}\nsearch lan\n")
        self.laptop.write("/etc/nsswitch.conf", f"passwd: files\ngroup: files\n{PLAIN_HOSTS}\n")
        self.laptop.copy_in(PEER, "/opt/peer.py")
        self.laptop.run("chmod", "-R", "a+rX", "/opt")
        self.unit = f"rap-names@{self.laptop.run('id', '-u', 'ana').out.strip()}"
        self.lookups = {"glibc": "getent ahostsv4 {} | head -1"}

    def serve(self, *words):
        p = subprocess.Popen(["nsenter", f"--net=/run/netns/{self.a1.space}", sys.executable, PEER, *map(str, words)],
                             stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        self.t.fleet.at_end.append(p.kill)
        expect(p.stdout.readline() == "ready\n", "a helper starts", words)

    def is_sandboxed(self):
        pid = self.laptop.run("systemctl", "show", "-p", "MainPID", "--value", self.unit).out.strip()
        return "NoNewPrivs:\t1" in self.laptop.run("cat", f"/proc/{pid}/status").out

    def build(self, what, name, source, *command):
        path, program = os.path.join(self.t.folder, name), os.path.join(self.t.folder, name.partition(".")[0])
        with open(path, "w", encoding="ascii") as f:
            f.write(source)
        environ = os.environ | {"CGO_ENABLED": "0", "GOCACHE": os.path.join(self.t.folder, "go-cache")}
        if shutil.which(command[0]) is None or subprocess.run([*command, "-o", program, path], env=environ, capture_output=True,
                                                              check=False).returncode != 0:
            self.t.skip_part(what, f"`{' '.join(command)}` is not available")
            return
        self.lookups[what] = self.laptop.copy_in(program, f"/opt/{os.path.basename(program)}") + " {}"

    def add_static_programs(self):
        self.build("static glibc", "lookup.c", STATIC_GLIBC, "gcc", "-static")
        self.build("static Go", "dial.go", GO, "go", "build")
        if os.environ.get("RAP_STATIC_BUSYBOX"):
            self.laptop.copy_in(os.environ["RAP_STATIC_BUSYBOX"], "/opt/busybox")
            # wget prints the address before it connects.
            self.lookups["static glibc of another release"] = "/opt/busybox wget -T1 -O- http://{}:1/ 2>&1 | sed -n 's/.*(\\([0-9.]*\\):1)$/\\1/p'"
        else:
            self.t.skip_part("static glibc of another release", "$RAP_STATIC_BUSYBOX is not set")
        self.laptop.run("chmod", "-R", "a+rX", "/opt")

    def sh(self, user, command):
        return self.laptop.run("env", f"HOME=/home/{user}", "sh", "-c", f"cd /; {command}", user=user, check=False).out.strip()

    def addresses(self, user, name):
        """The address that each kind of program finds, or ""."""
        return {what: (self.sh(user, command.format(name)).split() or [""])[0] for what, command in self.lookups.items()}

    def greeting(self, user="ana", host="db1.rap"):
        return self.sh(user, f"python3 /opt/peer.py greeting {host} 5432")

    def log_in(self):
        code = self.a1.rap("user", "create", "ana", "--grant", "db1").json["code"]
        self.laptop.run("env", "HOME=/home/ana", "rap", "login", f"https://{self.a1.ip}:7443", "--code", code, user="ana")

    def hosts_line(self):
        return self.laptop.run("grep", "^hosts:", "/etc/nsswitch.conf").out.strip()

    def has_table(self):
        return "rap_names" in self.laptop.run("nft", "list", "tables").out

    def mode(self):
        return self.laptop.run("env", "HOME=/home/ana", "rap", "names", "-o", "json", user="ana").json["mode"]

    def open_connection(self):
        """A program of ana that keeps a connection to db1.rap. Returns a function that tells whether it still works."""
        self.laptop.run("systemd-run", "--unit=talker", "--uid=ana", "sh", "-c",
                        "mkfifo /tmp/in; exec python3 /opt/peer.py talk db1.rap 5432 <>/tmp/in >/tmp/out")
        wait_until(lambda: self.sh("ana", "cat /tmp/out") == "remote", "the connection")

        def expect_open(after):
            self.sh("ana", f"echo '{after}' 1<>/tmp/in")
            wait_until(lambda: self.sh("ana", "tail -1 /tmp/out") == after, f"the connection to work after {after}")
        return expect_open

    def expect_no_leak(self):
        with open(self.log, encoding="utf-8") as f:
            names = set(f.read().split())
        leaked = {name for name in names if name.endswith((".rap", ".rap.lan"))}
        expect("www.example.com" in names and not leaked, "the network's resolver saw other names, and no service name", names)

    def expect_nothing_left(self):
        left = self.laptop.run("sh", "-c", "ls -d /etc/systemd/system/*/rap-names* /run/rap-names-[0-9]* /run/rap-names /usr/lib/rap;"
                               "pgrep -af '[_]_names|[-]-names'", check=False).out
        expect(not left and not self.has_table() and " rap" not in self.hosts_line(), "nothing is left", left, self.hosts_line())


def test_service_names_have_no_side_effects(t):
    """Install, log in, jobs, restarts, reboot, reinstall, log out and purge, on a host with `files dns`."""
    s = Site(t)
    laptop = s.laptop
    s.add_static_programs()

    def side_effects():
        binds = s.sh("eve", "python3 -c \"import socket; socket.create_server(('0.0.0.0', 5432)); print('binds')\"")
        return binds, s.hosts_line(), [s.addresses(user, name) for user in ("ana", "eve") for name in ("www.example.com", "rap")]
    before = side_effects()
    expect(before[0] == "binds" and {a for found in before[2] for a in found.values()} == {PORTAL}, "the host works", before)
    laptop.install(t.client_deb)
    expect(side_effects() == before and not s.has_table(), "the installation changes nothing", side_effects())
    expect(laptop.run("getcap", "/usr/lib/rap/bind-low").out == "", "no program may bind low ports")
    for caller in (["--uid=www-data"], ["--uid=eve", "--property=NoNewPrivileges=yes"]):
        laptop.run("systemd-run", "--quiet", "--wait", "--pipe", *caller, "python3", "-c",
                   "import socket; s = socket.socket(socket.AF_UNIX); s.connect('/run/rap-names-enable.sock'); s.send(b'e'); s.recv(1)")
    enabled = laptop.run("sh", "-c", "ls /etc/systemd/system/*/rap-names@*", check=False).out
    expect(not enabled, "neither an account without a login shell nor a sandboxed process can enable a unit", enabled)

    s.log_in()
    expect(s.greeting() == "remote" and s.mode() == "nftables", "the name works at once", laptop.log())
    found = set(s.addresses("ana", "db1.rap").values())
    expect(len(found) == 1 and min(found).startswith("127."), "all kinds of programs resolve it", s.addresses("ana", "db1.rap"))
    expect("static Go" not in s.lookups or s.sh("ana", "/opt/dial db1.rap 5432") == "remote", "a static Go program connects")
    expect(set(s.addresses("eve", "db1.rap").values()) == {""}, "another user does not resolve it")
    expect(side_effects() == before, "using names changes nothing else", side_effects())

    job = ("systemd-run", "--quiet", "--wait", "--pipe", "--uid=ana", "env", "-u", "HOME", "python3", "/opt/peer.py", "greeting", "db1.rap", 5432)
    reboot(laptop)
    laptop.wait_started()
    expect(laptop.run(*job).out == "remote\n", "after a reboot, a job without a session or HOME connects", laptop.log())
    expect_open = s.open_connection()
    laptop.run(*job, timeout=30)
    expect_open("the end of a job")
    groups = set(laptop.run("sh", "-c", "for p in $(pgrep -f '^(/usr/bin/)?rap __'); do tail -1 /proc/$p/cgroup; done").out.split())
    expect(len(groups) == 1 and s.unit in min(groups), "the node and the names run in the user's unit", groups)

    # systemd holds the table while its process is gone.
    laptop.write("/run/systemd/system/rap-names.service.d/slow.conf", "[Service]\nRestartSec=1h\n")
    laptop.run("sh", "-ec", "systemctl daemon-reload; systemctl kill -s KILL rap-names")
    wait_until(lambda: "auto-restart" in laptop.run("systemctl", "show", "-p", "SubState", "rap-names").out, "the process to be gone")
    s.sh("eve", "RES_OPTIONS='timeout:1 attempts:1' getent ahosts db1.rap")
    laptop.run("sh", "-ec", "rm -r /run/systemd/system/rap-names.service.d; systemctl daemon-reload; systemctl restart rap-names")
    wait_until(lambda: s.greeting() == "remote", "the names to be back")
    expect_open("a restart of the rules")
    laptop.run("dpkg", "-i", "/root/rap.deb")
    wait_until(lambda: s.greeting() == "remote", "the names to work after an upgrade")
    expect_open("an upgrade")
    s.expect_no_leak()
    laptop.run("sh", "-ec", f"systemctl disable --now {s.unit}; dpkg -i /root/rap.deb")
    expect(laptop.run("systemctl", "is-enabled", s.unit, check=False).out == "disabled\n", "an upgrade leaves a disabled unit alone")

    laptop.run("apt-get", "-q", "-y", "purge", "rap-client")
    s.expect_nothing_left()
    laptop.install(t.client_deb)
    expect(s.greeting() == "remote", "a new installation serves the existing login", laptop.log())
    s.sh("ana", "rap logout --context demo --yes")
    wait_until(lambda: not s.has_table(), "the table to end with the last login")
    expect(laptop.run("systemctl", "is-enabled", s.unit, check=False).out == "disabled\n", "the unit is disabled")
    expect(side_effects() == before, "the host is as before", side_effects())


def test_service_names_work_with_systemd_resolved(t):
    version = subprocess.run(["dpkg-query", "-Wf", "${Version}", "systemd"], capture_output=True, text=True, check=False).stdout
    names = ("systemd-resolved", "libnss-resolve")
    if t.root is not None or subprocess.run(["apt-get", "download", *(f"{name}={version}" for name in names)], cwd=t.folder,
                                            capture_output=True, check=False).returncode != 0:
        raise NotRun("the packages systemd-resolved and libnss-resolve cannot be downloaded")
    debs = [glob.glob(f"{t.folder}/{name}_*.deb")[0] for name in names]
    s = Site(t)
    laptop = s.laptop
    laptop.install(t.client_deb)
    s.log_in()
    laptop.write("/etc/systemd/resolved.conf.d/site.conf", f"[Resolve]\nDNS={s.a1.ip}\nDomains=lan\nFallbackDNS=\nLLMNR=no\nDNSSEC=no\n")
    for deb, module in zip(debs, (False, True)):
        laptop.run("dpkg", "-i", laptop.copy_in(deb, "/root/resolved.deb"))
        laptop.run("sh", "-ec", "systemctl restart systemd-resolved; ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf")
        expect((f"{MODULE} resolve" in s.hosts_line()) == module, "the module is added only before libnss-resolve", s.hosts_line())
        wait_until(lambda: s.addresses("eve", "www.example.com")["glibc"] == PORTAL, "systemd-resolved to answer")
        seen = [s.greeting(), s.sh("ana", "env -u HOME python3 /opt/peer.py greeting db1.rap 5432"), s.greeting("eve"), s.greeting(host="typo.rap")]
        expect(seen == ["remote", "remote", "gaierror", "gaierror"], f"lookups with `{s.hosts_line()}`", seen)
    expect(s.mode() == "nftables", "no port is opened")
    s.expect_no_leak()
    laptop.run("dpkg", "-r", "libnss-resolve")
    expect(s.hosts_line().split() == PLAIN_HOSTS.split(), "the module is removed with libnss-resolve", s.hosts_line())


def test_service_names_fall_back_to_listeners_without_nftables(t):
    s = Site(t)
    laptop = s.laptop
    s.add_static_programs()
    s.serve("serve", "low", 80)
    s.a1.rap("resource", "create", "wiki", "--node", "a1", "--protocol", "tcp", "--target", "127.0.0.1:80", "--allow-local", "on")
    laptop.write("/etc/systemd/system/rap-names.service.d/container.conf", "[Service]\nAmbientCapabilities=\n")
    laptop.install(t.client_deb)
    s.log_in()
    s.a1.rap("grant", "create", "--user", "ana", "--resource", "wiki")
    expect(s.hosts_line() == PLAIN_HOSTS.replace("dns", f"{MODULE} dns") and s.mode() == "listeners", "the module is added", laptop.log())
    expect(s.greeting() == "remote" and s.greeting("eve") == s.greeting(host="typo.rap") == "gaierror", "the names work")
    expect(not s.is_sandboxed(), "bind-low can gain its capability")
    wait_until(lambda: s.sh("ana", "python3 /opt/peer.py greeting wiki.rap 80") == "low" or
               "refuses the socket filter" in s.sh("ana", "rap names"), "a low port, unless the kernel cannot guard it")
    expect(set(s.addresses("eve", "www.example.com").values()) == {PORTAL}, "no program crashes", s.addresses("eve", "www.example.com"))
    s.expect_no_leak()
    laptop.run("sh", "-ec", "rm -r /etc/systemd/system/rap-names.service.d; systemctl daemon-reload; systemctl restart rap-names")
    wait_until(lambda: s.greeting() == "remote" and s.mode() == "nftables", "the fallback to end once the rules work")
    wait_until(s.is_sandboxed, "the sandbox to return")
    expect(s.hosts_line() == PLAIN_HOSTS and laptop.run("getcap", "/usr/lib/rap/bind-low").out == "", "the fallback is undone")
    laptop.run("apt-get", "-q", "-y", "purge", "rap-client")
    s.expect_nothing_left()


def test_service_names_survive_the_upgrade_from_the_nss_module(t):
    old = glob.glob(os.path.join(os.path.dirname(release_program("c5a8116a")), "rap_0.1.*+" + t.deb.rpartition("+")[2]))
    if not old:
        raise NotRun("the package of release 0.1.0 is not built for this Debian version: run `tools/build_releases --soak`")
    s = Site(t, old[0])
    laptop = s.laptop
    laptop.install(old[0])
    s.log_in()
    expect("files rap dns" in s.hosts_line() and s.greeting() == "remote", "release 0.1.0 serves the name")
    in_parallel(2, (laptop, s.a1), lambda host: host.install(t.deb))
    wait_until(s.a1.healthy, "the authority")
    expect(s.hosts_line() == PLAIN_HOSTS, "the upgrade removes the module", s.hosts_line())
    wait_until(lambda: s.greeting() == "remote", "the name to work without a command of the user")
    expect(s.mode() == "nftables" and s.addresses("eve", "www.example.com")["glibc"] == PORTAL, "in the new mode")
    s.expect_no_leak()
    laptop.run("apt-get", "-q", "-y", "purge", "rap")
    s.expect_nothing_left()
