"""Hosts as a fleet owner has them: Debian with systemd as PID 1, each in namespaces of its own on one network (netns.py of
tests/e2e). They boot, run commands, reboot, and keep what they wrote."""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import time

DATA = "/var/lib/rap"
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../e2e"))

from crashes import Watch  # noqa: E402 pylint: disable=wrong-import-position
from lib import (  # noqa: E402 pylint: disable=wrong-import-position
    LIBC, PR_SET_PDEATHSIG, Failure, NotRun, Result, expect, in_parallel, parse_json, release_program, releases, wait_until)
from netns import Net  # noqa: E402 pylint: disable=wrong-import-position


def die_with_parent():
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def cgroup_top():
    with open("/proc/mounts", encoding="ascii") as f:
        return next(line.split()[1] for line in f if line.split()[2] == "cgroup2")


def own_system(folder):
    """This machine's own system as a root, while folder is there."""
    done = subprocess.run([os.path.join(HERE, "own"), folder], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"its own system cannot be used: {done.stderr.strip()}")
    return done.stdout.strip()


class Fleet:
    """One network of hosts. root: the read-only system they all begin with."""

    def __init__(self, folder, root):
        self.folder, self.root, self.at_end, self.hosts = folder, root, [], []
        self.stock_tcp = False
        self.net = Net(self)  # adds what ends it to at_end
        self.crashes = Watch()

    def boot(self, *names, image=None):
        """New hosts, side by side. image: what Host.to_image gave, instead of the bare system."""
        new = [Host(self, name, image or self.root) for name in names]
        self.hosts += new
        return boot(*new)

    def build_image(self, deb):
        """Returns a system on which the package is installed. It is usable after close(), as long as the folder exists."""
        host, = self.boot("image")
        host.install(deb)
        image = host.to_image()
        os.truncate(f"{host.upper}/up/etc/machine-id", 0)  # Each host makes its own.
        return image

    def close(self):
        """Raises crashes.Crash if a RAP process has crashed on a host."""
        self.crashes.let_die()
        for h in self.hosts:
            h.power_off()
        for end in self.at_end:
            end()
        self.crashes.close()


class Host:
    command_limit_s = 120

    def __init__(self, fleet, name, root):
        self.fleet, self.name, self.root = fleet, name, root
        self.space = fleet.net.host(name)
        self.ip = fleet.net.addresses[name]
        self.upper = os.path.join(fleet.folder, name)
        self.cgroup = os.path.join(cgroup_top(), f"{fleet.net.tag}-{name}")
        self.outer, self.pid, self.booted = None, None, 0
        os.makedirs(self.upper, exist_ok=True)

    # --- power ---
    def start(self):
        """Only by the thread that lives as long as the host: it ends with it."""
        self.booted = time.monotonic()
        self.outer = subprocess.Popen(
            ["nsenter", f"--net=/run/netns/{self.space}", os.path.join(HERE, "boot"), self.root, self.upper, self.cgroup],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            preexec_fn=die_with_parent)

    def wait_up(self):
        """Until systemd takes commands."""
        def up():
            if self.outer.poll() is not None:
                raise RuntimeError(f"{self.name} did not boot: {self.outer.stderr.read()}")
            with open(f"/proc/{self.outer.pid}/task/{self.outer.pid}/children", encoding="ascii") as f:
                children = f.read().split()
            if not children:
                return False
            self.pid = children[0]
            try:
                with open(f"/proc/{self.pid}/comm", encoding="ascii") as f:
                    if f.read().strip() != "systemd":
                        return False
            except (FileNotFoundError, ProcessLookupError):  # a command of the boot script, which has exited
                return False
            return self.run("systemctl", "is-system-running", check=False).out.strip() in (
                "starting", "running", "degraded")
        wait_until(up, f"{self.name} to boot")

    def wait_started(self):
        """Until all that begins with the host has begun."""
        wait_until(lambda: self.run("systemctl", "is-system-running", "--wait", check=False).out.strip() in ("running", "degraded"),
                   f"{self.name} to have started")

    def search_journal(self):
        """Looks for crashes while the journal can still be read."""
        if self.pid is not None and self.outer.poll() is None:
            with contextlib.suppress(Failure):  # The host hangs, and must still be switched off.
                journal = self.run("journalctl", "--boot", "--no-pager", "--all", check=False, timeout=self.command_limit_s / 6)
                self.fleet.crashes.search(f"the journal of {self.name}", journal.out)

    def power_off(self):
        if self.outer is None:
            return
        self.search_journal()
        self.outer.kill()
        self.outer.wait()
        self.outer = None
        for _ in range(100):  # its processes are still ending
            try:
                for folder, _, _ in os.walk(self.cgroup, topdown=False):
                    os.rmdir(folder)
                return
            except OSError:
                time.sleep(0.05)

    def shut_down(self):
        """As `poweroff` does it: services are stopped, and PID 1 ends."""
        self.search_journal()
        self.run("systemctl", "exit", check=False)
        try:
            self.outer.wait(60)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"{self.name} does not shut down") from e
        self.power_off()

    def to_image(self):
        """Shuts the host down; others can begin with what it was."""
        self.shut_down()
        return f"{self.upper}/up:{self.root}"

    # --- commands ---
    def execute(self, command, environment, stdin, timeout):
        return subprocess.run(["nsenter", "-t", self.pid, "-m", "-p", "-u", "-i", "-n", "-C", "-r", "-w", "env", "-i",
                               *(f"{name}={value}" for name, value in environment.items()), *command],
                              capture_output=True, text=True, check=False, timeout=timeout, input=stdin,
                              stdin=subprocess.DEVNULL if stdin is None else None)

    def run(self, *command, check=True, stdin=None, user=None, timeout=None):
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"] if user else []
        home = "/root" if user in (None, "root") else f"/home/{user}"
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "HOME": home, "DEBIAN_FRONTEND": "noninteractive"}
        timeout = timeout or self.command_limit_s
        try:
            done = self.execute([*as_user, *map(str, command)], environment, stdin, timeout)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"{self.name}: {' '.join(map(str, command))}: still running after {timeout} s") from e
        r = Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)
        expect(not check or r.rc == 0, f"{self.name}: {' '.join(map(str, command))}: exit {r.rc}", r.out, r.err)
        return r

    def rap(self, *args, **kw):
        return self.run("rap", *args, "-o", "json", **kw)

    def write(self, path, text, mode=0o644):
        self.run("install", "-D", "-m", oct(mode)[2:], "/dev/stdin", path, stdin=text)

    def copy_in(self, path, to):
        """A file of this machine, before or while the host runs."""
        target = f"/proc/{self.pid}/root{to}"
        shutil.copy(path, target)
        return to

    def install(self, deb):
        self.copy_in(deb, "/root/rap.deb")
        return self.run("apt-get", "-q", "-y", "-o", "Dpkg::Options::=--force-confold", "install", "/root/rap.deb")

    def healthy(self):
        r = self.rap("status", "--check", check=False)
        return r.rc == 0

    def systemd_time(self, field, *unit):
        """When that was, on the clock of time.monotonic()."""
        return int(self.run("systemctl", "show", "-p", f"{field}TimestampMonotonic", "--value", *unit).out) / 1e6

    def log(self):
        return self.run("journalctl", "--no-pager", "-n", "40", check=False).out


def boot(*hosts):
    """Side by side."""
    for h in hosts:
        h.start()
    for h in hosts:
        h.wait_up()
    return hosts


def reboot(*hosts):
    in_parallel(len(hosts), hosts, lambda h: h.shut_down())
    return boot(*hosts)


def newest_deb(folder, package="rap"):
    found = sorted(glob.glob(os.path.join(folder, f"{package}_*.deb")), key=os.path.getmtime)
    if not found:
        sys.exit(f"{folder}: no {package}_*.deb; `./dev package` makes one")
    return found[-1]


def release_package(deb, commit=None):
    """The package of a release, by default the latest, for the same Debian version as the package `deb`."""
    commit, system = commit or releases()[-1], os.path.basename(deb).rpartition("+")[2]
    found = glob.glob(os.path.join(os.path.dirname(release_program(commit)), f"rap_*+{system}"))
    if not found:
        raise NotRun(f"the release {commit} has no package for {system}: `tools/build_releases --soak` packs it for this "
                     "machine's Debian version if debhelper is installed")
    return found[0]


# --- what a fleet owner types ---

def items(r):
    return r.json["items"]


def init(host, *more):
    return host.rap("init", "--cluster", "demo", "--listen", f"{host.ip}:7400", *more)


def token(host, *args):
    return host.rap("token", "create", *args).json["token"]


def join(host, text, *more):
    return host.rap("join", "--token-file", "-", "--listen", f"{host.ip}:7400", *more, stdin=text)


def enrol(host, text, via, name):
    """A join that a person approves; how long the approval took. via: authorities, of which one may be away."""
    args = ("--token-file", "-", "--listen", f"{host.ip}:7500", "--name", name, "--data-dir", f"/tmp/{name}", "--no-wait")
    request = host.rap("join", *args, stdin=text).json
    start = time.monotonic()
    for i in range(100):
        r = via[i % len(via)].rap("node", "approve", request["join_id"], "--fingerprint", request["fingerprint"],
                                  "--data-dir", DATA, check=False)
        if r.rc == 0:
            return time.monotonic() - start
    raise Failure(f"nobody approves {name}: {r.err}")
