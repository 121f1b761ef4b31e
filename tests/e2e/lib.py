"""Real `rap` processes on loopback: nodes, clusters and the waiting for what they do.

A test gets an Env; Env.cluster(...) gives a running cluster. Nothing here sleeps for a fixed time
and then hopes: wait_until() polls a condition and says what it last saw when it gives up."""

import collections
import contextlib
import ctypes
import glob
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

import crashes
import private_home
from old_commands import words_for
from template_pool import StoppedNode
from unix_connection import UnixConnection

private_home.enter()

CHECKOUT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PORTS = range(10000, 20000)  # below the default ports of `rap connect`; a worker narrows it (run)
LIMIT = 30.0  # seconds; a condition that needs longer is a failure
OK, FAILED, USAGE, NOT_FOUND, DENIED, CONFLICT, UNAVAILABLE, TIMED_OUT, DEGRADED = range(9)
FATAL = 70  # the exit status of a daemon that cannot continue
UNEXPECTED_ENDS = {FATAL, -signal.SIGALRM, -signal.SIGPIPE, -signal.SIGXCPU, -signal.SIGXFSZ}  # besides those of crashes.py

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG = 1

Result = collections.namedtuple("Result", "rc json out err")


class Failure(AssertionError):
    """A test's expectation did not hold."""


class NeedsRoot(Exception):
    """This test can be run by root only; run gives it to a worker under sudo."""


class NotRun(Exception):
    """This machine lacks what the text says: the test has neither passed nor failed."""


def releases(of_soak=True):
    """The commits of the releases that upgrades are tested from, oldest first. `of_soak` includes those that CI does not build."""
    with open(os.path.join(CHECKOUT, "tests/e2e/OLD_VERSION"), encoding="utf-8") as f:
        return [commit for line in f if (commit := line.partition("#")[0].strip()) and (of_soak or "# soak" not in line)]


def release_program(commit):
    """The path of a release's `rap`. Its helper programs are in the same directory."""
    expect(commit in releases(), f"{commit} is not listed in tests/e2e/OLD_VERSION")
    folder = os.environ.get("RAP_RELEASES") or os.path.join(CHECKOUT, "build-old")
    rap = os.path.abspath(os.path.join(folder, commit, "rap"))
    if not os.access(rap, os.X_OK):
        raise NotRun(f"the release {commit} is not built ({rap} is missing): run tools/build_releases {commit}")
    return rap


def need_root():
    if os.geteuid() != 0:
        raise NeedsRoot


def expect(condition, text, *seen):
    if not condition:
        raise Failure(text + "".join(f"\n    saw: {shortened(repr(s))}" for s in seen))


def shortened(text, limit=1200):
    return text if len(text) <= limit else f"{text[:limit]}... ({len(text)} characters)"


def wait_until(condition, what, limit=LIMIT, every=None):
    """Returns the first true value of condition(). Until then condition may raise Failure: its text
    is what was last seen. Without `every`, a long wait polls less often, because most polls start a process."""
    start, last = time.monotonic(), None
    while True:
        try:
            value = condition()
            if value:
                return value
            last = value
        except Failure as e:
            last = e
        if time.monotonic() - start > limit:
            raise Failure(f"waited {limit:.0f} s for {what}; last saw: {last}")
        time.sleep(min(max((time.monotonic() - start) / 10, 0.05), 0.3) if every is None else every)


def in_parallel(workers, items, work):
    """work(item) for each item on that many threads; results in the order of the items. The first
    exception is raised after all have ended."""
    items, results, errors = list(items), {}, []
    queue, lock = collections.deque(enumerate(items)), threading.Lock()

    def run():
        while True:
            with lock:
                if not queue or errors:
                    return
                n, item = queue.popleft()
            try:
                results[n] = work(item)
            except Exception as e:  # pylint: disable=broad-except
                errors.append(e)

    # One that waits for what a failed test will not bring must not keep the process.
    threads = [threading.Thread(target=run, daemon=True) for _ in range(workers)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    if errors:
        raise errors[0]
    return [results[n] for n in range(len(items))]


TAKEN_PORTS = set()


def free_port():
    """A UDP and TCP port on loopback that nobody has, below the ephemeral range, so that it is still free
    when a node that was killed starts again. A port is not returned twice until the worker releases it."""
    for port in random.sample(PORTS, len(PORTS)):
        if port in TAKEN_PORTS:
            continue
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp, socket.socket() as tcp:
            try:
                udp.bind(("127.0.0.1", port))
                tcp.bind(("127.0.0.1", port))
            except OSError:
                continue
        TAKEN_PORTS.add(port)
        return port
    raise Failure(f"no port is free between {PORTS.start} and {PORTS.stop - 1}")


def clean_env():
    """RAP_COMPUTER_IDLE: so long the node of somebody's computer outlives what used it, for it outlives the test, too."""
    return {k: v for k, v in os.environ.items() if not k.startswith("RAP_")} | {
        "NO_COLOR": "1", "LC_ALL": "C", "RAP_COMPUTER_IDLE": "5s"}


def run_rap(rap, *args, timeout=90, stdin=None):
    """A CLI command; what it is to run under may come first. json is None when stdout is not JSON."""
    try:
        done = subprocess.run([rap, *words_for(rap, args)], capture_output=True, text=True, check=False,
                              timeout=timeout, env=clean_env(), input=stdin,
                              stdin=subprocess.DEVNULL if stdin is None else None)
    except subprocess.TimeoutExpired as e:
        raise Failure(f"rap {' '.join(map(str, args))}: still running after {timeout} s") from e
    return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)


def parse_json(text):
    try:
        return json.loads(text)
    except ValueError:
        return None


def says(result, slug):
    """Whether a command named this error code (base/err.h)."""
    return re.search(rf"\b{re.escape(slug)}\b", result.out + result.err) is not None


def reason_of(result):
    """The `reason` of the API error that a command with `-o json` printed, or None."""
    found = re.search(r'"reason": *"(\w+)"', result.err)
    return found and found[1]


def open_files(pid):
    """What a process has open, as links of /proc. That of a `rap` is root's alone to see."""
    found = []
    try:
        for fd in os.listdir(f"/proc/{pid}/fd"):
            try:
                found.append(os.readlink(f"/proc/{pid}/fd/{fd}"))
            except FileNotFoundError:
                pass
    except PermissionError as e:
        raise NeedsRoot from e
    return found


def list_command(kind):
    """The words that list every object of a kind."""
    return {"request": ("node", "pending", "--status", "all"), "role": ("node", "role", "list"),
            "vpn": ("subnet", "list")}.get(kind, (kind, "list"))


def items(result):
    """The items of a list answer."""
    expect(result.rc == OK and isinstance(result.json, dict) and "items" in result.json,
           "a list was expected", result)
    return result.json["items"]


class Node:
    """One data directory and the daemon that may run on it."""

    def __init__(self, env, folder, name, port):
        self.env, self.name, self.port = env, name, port
        self.dir = os.path.join(folder, name)
        self.log_path = os.path.join(folder, name + ".log")
        self.address = f"127.0.0.1:{port}"
        self.process, self.frozen, self.id = None, False, None
        self.rap = env.rap  # its binary; another for a host of another version
        self.environment = {}  # more of it for the daemon
        self.prefix = []       # what its daemon runs under, e.g. in a network namespace
        self.run_args = []     # more for `rap agent run`

    # --- commands ---
    def cli(self, *args, **kw):
        return run_rap(self.rap, *args, "-o", "json", "--data-dir", self.dir, **kw)

    def ok(self, *args, **kw):
        """A command that must succeed; its JSON."""
        r = self.cli(*args, **kw)
        expect(r.rc == OK, f"{self.name}: rap {' '.join(map(str, args))}: exit {r.rc}", r.out,
               r.err)
        return r.json

    def refused(self, rc, slug, *args, **kw):
        """A command that must fail with this exit code and name this error."""
        r = self.cli(*args, **kw)
        expect(r.rc == rc and says(r, slug), f"{self.name}: rap {' '.join(map(str, args))}: "
               f"expected exit {rc} with {slug}, got {r.rc}", r.out, r.err)
        return r

    def api(self, method, path, body=None, headers=None, timeout=10):
        """(status, JSON body, headers) of a call on the node's socket."""
        c = UnixConnection(os.path.join(self.dir, "rap.sock"), timeout)
        try:
            c.request(method, path, None if body is None else json.dumps(body),
                      {"Content-Type": "application/json", **(headers or {})})
            answer = c.getresponse()
            return answer.status, parse_json(answer.read().decode()), dict(answer.getheaders())
        except (OSError, http.client.HTTPException) as e:  # it may end in the middle of an answer
            raise Failure(f"{self.name}: {method} {path}: {e}") from e
        finally:
            c.close()

    def get(self, path):
        """What is there, for those who ask again and again: starting `rap` each time is most of what that costs."""
        status, body, _ = self.api("GET", path)
        expect(status == 200 and isinstance(body, dict), f"{self.name}: GET {path}: {status}", body)
        return body

    def status(self):
        """What `rap status` shows."""
        return self.get("/v1/status")

    def is_ready(self):
        """What `rap status --check` says."""
        try:
            return self.api("GET", "/readyz")[0] == 200
        except Failure:
            return False

    def wait_healthy(self, via):
        """Until the leader has heard it: it is ready a moment before."""
        wait_until(lambda: via.ok("node", "show", self.name)["health_status"] == "healthy", f"{self.name} to be heard")

    def roles(self):
        """Names of the roles this node knows it has."""
        return sorted(r["role"] if isinstance(r, dict) else r for r in self.status()["roles"])

    # --- the daemon ---
    def start(self, wait=True, args=()):
        expect(self.process is None, f"{self.name} is running already")
        args = [*self.run_args, *args]
        if self.env.other_client and self.name == "a1" and "--api" not in args:
            args += ["--api", self.address]  # that client logs in only over HTTPS
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.prefix, self.rap, "agent", "run", "--data-dir", self.dir, *args],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env=clean_env() | self.environment, preexec_fn=self.env.child_setup,
                start_new_session=self.env.keep)
        self.env.processes.append(self)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self, limit=LIMIT):
        def ready():
            self.expect_running()
            return self.is_ready()
        wait_until(ready, f"{self.name} to be ready", limit)
        self.id = self.status()["node_id"]

    def api_url(self):
        """Where the running daemon serves HTTPS."""
        port = self.process.args[self.process.args.index("--api") + 1].rpartition(":")[2]
        return f"https://{self.address.rpartition(':')[0]}:{port}"

    def log(self):
        """All that its daemon and `rap join` in the background have said."""
        with open(self.log_path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def final_log(self):
        """Stops the daemon, and returns its complete log. Only this log can show that a text is absent."""
        if self.process is not None:
            self.stop()
        return self.log()

    def wait_for_log(self, text, count=1):
        """A thread of the daemon writes the log, so a line can appear after the effect that it describes."""
        def logged():
            expect((log := self.log()).count(text) >= count, "the end of the log", log[-1500:])
            return True
        wait_until(logged, f"{self.name} to log {text!r}")

    def expect_running(self):
        rc = None if self.process is None else self.process.poll()
        expect(self.process is not None and rc is None, f"{self.name} is not running (exit {rc})")

    def stop(self):
        """SIGTERM; the exit must be clean."""
        self.thaw()
        self.process.terminate()
        try:
            rc = self.process.wait(LIMIT)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"{self.name} did not stop on SIGTERM") from e
        self.process = None
        expect(rc == 0, f"{self.name}: exit {rc} on SIGTERM")

    def kill9(self):
        self.env.crashes.let_die(self.process.pid)
        if self.process.returncode is None and self.process.poll() in UNEXPECTED_ENDS:
            self.env.crashes.deaths[self.process.pid] = f"{self.name} exited with status {self.process.returncode}, unnoticed by the test"
        self.process.kill()
        self.process.wait()
        self.process, self.frozen = None, False

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)
        self.frozen = True

        def stopped():
            with open(f"/proc/{self.process.pid}/stat", encoding="ascii") as f:
                return f.read().rpartition(")")[2].split()[0] in "tT"
        wait_until(stopped, f"{self.name} to be frozen")

    def thaw(self):
        if self.frozen and self.process is not None:
            self.process.send_signal(signal.SIGCONT)
        self.frozen = False

    def cleanup(self):
        if self.process is not None:
            self.kill9()

    # --- joining ---
    def join_args(self, token_file, *more):
        return ["join", "--token-file", token_file, "--listen", self.address, "--name", self.name,
                *more]

    def join_start(self, token_file, *more):
        """`rap join` that waits for the decision, in the background."""
        with open(self.log_path, "ab") as log:
            p = subprocess.Popen(
                [*self.prefix, self.rap, *self.join_args(token_file, *more), "-o", "json", "--data-dir",
                 self.dir], stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env=clean_env() | self.environment, preexec_fn=self.env.child_setup)
        self.env.helpers.append(p)
        return p


class Cluster:
    """Nodes by name: a1, a2 ... authorities, n1, n2 ... ordinary. a1 is the seed."""

    def __init__(self, env, folder):
        self.env, self.folder = env, folder
        self.nodes = {}
        os.makedirs(folder, exist_ok=True)

    def __getattr__(self, name):
        try:
            return self.__dict__["nodes"][name]
        except KeyError:
            raise AttributeError(name) from None

    def add(self, name, port=None):
        self.nodes[name] = Node(self.env, self.folder, name, port or free_port())
        return self.nodes[name]

    def authorities(self):
        return [n for name, n in self.nodes.items() if name.startswith("a")]

    def others(self, *but):
        return [n for n in self.authorities() if n not in but]

    # --- growing ---
    def init(self, name="demo"):
        seed = self.add("a1")
        seed.ok("init", "--cluster", name, "--listen", seed.address, "--name", "a1")
        seed.start()
        return seed

    def owner_dir(self):
        found = glob.glob(os.path.join(self.a1.dir, "owner", "*"))
        expect(len(found) == 1, "one owner directory on the seed", found)
        return found[0]

    def token(self, *args, via=None):
        """(path of a file with a new token, the answer). The file is outside every data
        directory."""
        answer = (via or self.a1).ok("token", "create", *args)
        return self.env.token_file(answer["token"]), answer

    def request(self, name, status="pending", via=None):
        """The join request of the host with this name, or None."""
        found = [r for r in (via or self.a1).get("/v1/requests")["items"] if r["node_name"] == name and r["status"] == status]
        expect(len(found) <= 1, f"{name} has one {status} request", found)
        return found[0] if found else None

    def pending(self, name, via=None):
        return wait_until(lambda: self.request(name, via=via), f"the request of {name}")

    def approve(self, request, via=None):
        return (via or self.a1).ok("node", "approve", request["id"], "--fingerprint",
                                   request["node_fingerprint"])

    def enroll(self, name, via=None, token_file=None, address=None):
        """A new host joins, is approved and runs."""
        node = self.add(name)
        node.address = address or node.address
        if token_file is None:
            token_file, _ = self.token("--uses", "1", via=via)
        joining = node.join_start(token_file)
        self.approve(self.pending(name, via), via)
        rc = joining.wait(LIMIT)
        expect(rc == OK, f"{name}: rap join: exit {rc}")
        return node.start()

    def promote(self, node, via=None):
        """Makes an enrolled node an authority, with the owner's key."""
        via = via or self.a1
        via.ok("authority", "add", node.name, "--owner-dir", self.owner_dir(), "--yes")
        wait_until(lambda: self.authority_status(node, via) == "voter",
                   f"{node.name} to be a voter")
        added, = [a for a in items(via.cli("authority", "list")) if a["node_id"] == node.id]
        expect(added.get("signs", True), "nodes believe it when `add` says it is done", added)

    def bootstrap(self, authorities=3, nodes=2):
        self.init()
        for i in range(2, authorities + 1):
            self.promote(self.enroll(f"a{i}"))
        for i in range(1, nodes + 1):
            self.enroll(f"n{i}")
        self.settle()
        return self

    # --- looking ---
    @staticmethod
    def authority_status(node, via):
        for a in via.get("/v1/authorities")["items"]:
            if a["node_id"] == node.id:
                return a["status"]
        return None

    def leader(self, among=None):
        """The authority that says it leads with a majority behind it, or None."""
        for n in among or [n for n in self.authorities() if n.process and not n.frozen]:
            try:
                seen = n.status()
            except Failure:
                continue
            if has_quorum(seen) and n.id is not None and seen["leader"] in (n.id, n.name):
                return n
        return None

    def wait_leader(self, among=None):
        return wait_until(lambda: self.leader(among), "a leader with a majority")

    def settle(self, among=None):
        """Until every running authority knows one leader and has applied what it has."""
        running = among or [n for n in self.authorities() if n.process and not n.frozen]

        def same():
            seen = [n.status() for n in running]
            expect(all(has_quorum(s) for s in seen), "a majority seen by all", seen)
            expect(len({s["leader"] for s in seen}) == 1, "one leader", seen)
            expect(len({s["index"] for s in seen}) == 1, "one index", seen)
            return True
        wait_until(same, "the authorities to agree")
        return self.wait_leader(running)

    def one_digest(self):
        """Every authority holds the same state, seen at one index: something may be committed while
        they are asked."""
        def same():
            seen = {(s["index"], s["state_digest"]) for s in
                    (n.status() for n in self.authorities() if n.process)}
            expect(len(seen) == 1, "one index and digest", seen)
            return True
        wait_until(same, "the authorities to show one digest")

    # --- many at once ---
    def start_all(self, limit=LIMIT):
        for n in self.nodes.values():
            if n.process is None:
                n.start(wait=False)
        for n in self.nodes.values():
            n.wait_ready(limit)
        self.settle()

    def stop_all(self):
        for n in self.nodes.values():
            if n.process is not None:
                n.stop()


def has_quorum(status):
    """`quorum` of a status answer, whether told as a flag or as counts."""
    q = status.get("quorum")
    return q["seen"] >= q["needed"] if isinstance(q, dict) else q is True


class Env:
    """What one test has: a directory, the binary, and the processes to end with it."""

    templates = {}  # name -> the nodes of a stopped cluster, for an Env without a pool
    in_worker = False  # whether this process is a worker.py
    stock_tcp = False  # whether the hosts of a Net get Debian's TCP settings

    def __init__(self, rap, folder, keep=False, long=False, shared=None, client=None, pool=None):
        self.rap, self.folder, self.keep, self.pool = rap, folder, keep, pool
        self.other_client = client
        self.shared = shared or os.path.dirname(folder)  # a directory of all tests of this run
        self.long = long  # instead of the short form that every run can afford
        self.processes, self.helpers, self.clusters = [], [], []
        self.at_end = []  # called in order when nodes and helpers have ended; detached processes may still run
        self.outside_folders = []
        self.skipped_parts = []
        self.openssh = None  # the directory of another OpenSSH than the system's; see openssh.py
        os.makedirs(folder, exist_ok=True)
        self.crashes = crashes.Watch()

    @property
    def client(self):
        """The program that users run. It is the nodes' program, unless the runner has the option --posix."""
        return self.other_client or self.rap

    def skip_part(self, part, reason):
        """Records that the test continues without one of its checks. The summary lists the part as skipped."""
        self.skipped_parts.append((part, reason))

    @property
    def child_setup(self):
        """The preexec_fn of a process that must not outlive the thread that starts it, or None if it needs none.

        A preexec_fn makes subprocess copy the whole interpreter instead of using vfork. A worker's main thread does
        without one: the worker kills its children when it exits, and its supervisor does so if the worker is killed."""
        if self.keep or (self.in_worker and threading.current_thread() is threading.main_thread()):
            return None
        return lambda: LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)

    @staticmethod
    def release(commit):
        """The path of `rap` of a release in OLD_VERSION. Raises NotRun if tools/build_releases has not built it."""
        return release_program(commit)

    @staticmethod
    def portable_artifact(ending):
        """The path of build-package/rap-VERSION-ENDING. A test that calls this belongs to the tier "arm64"."""
        found = glob.glob(os.path.join(CHECKOUT, "build-package", f"rap-*-{ending}"))
        if len(found) != 1:
            raise NotRun(f"build-package has no single rap-*-{ending}: run ./dev package --portable")
        return found[0]

    @staticmethod
    def client_program(path):
        """The client for another system, by its path in the checkout."""
        program = os.path.join(CHECKOUT, path)
        if not os.path.exists(program):
            raise NotRun(f"{path} is not built")
        return program

    def new_cluster(self, name="c"):
        c = Cluster(self, os.path.join(self.folder, name))
        self.clusters.append(c)
        return c

    def cluster(self, authorities=3, nodes=2, run_args=()):
        """A running cluster of its own for this test: a copy of one that was bootstrapped once and
        stopped cleanly. run_args: more for `rap agent run`, on each."""
        def create(folder):
            shutil.rmtree(folder, ignore_errors=True)  # An earlier test may have failed to create it.
            made = Cluster(self, folder)
            self.clusters.append(made)
            made.bootstrap(authorities, nodes)
            made.stop_all()
            return [StoppedNode(n.name, n.port, n.id, n.dir) for n in made.nodes.values()]

        name = f"template-{authorities}-{nodes}"
        if self.pool is not None:
            template = self.pool.borrow(name, create)
        elif (template := Env.templates.get(name)) is None:
            template = Env.templates[name] = create(os.path.join(os.path.dirname(self.folder), name))
        c = self.new_cluster()
        for n in template:
            copy = c.add(n.name, n.port)
            copy.id, copy.run_args = n.id, [str(a) for a in run_args]
            shutil.copytree(n.dir, copy.dir, symlinks=True, ignore=skip_sockets)
        c.start_all()
        return c

    def outside_folder(self):
        """A new directory that other accounts can reach. It is removed after the processes that use it have ended."""
        self.outside_folders.append(tempfile.mkdtemp(prefix="rap-", dir="/var/tmp"))
        return self.outside_folders[-1]

    def token_folder(self):
        return os.path.join(self.folder, "tokens")

    def token_file(self, text):
        folder = self.token_folder()
        os.makedirs(folder, exist_ok=True)
        fd, path = tempfile.mkstemp(dir=folder)  # several threads may ask at once
        with open(fd, "w", encoding="ascii") as f:
            f.write(text + "\n")
        return path

    def cleanup(self):
        """Ends all processes. Raises crashes.Crash if one has crashed since the test began."""
        try:
            self.crashes.let_die()
            self.end_processes()
        finally:
            self.crashes.close(self.folder, *(c.folder for c in self.clusters if not c.folder.startswith(self.folder + "/")))

    def end_processes(self):
        for node in self.processes:
            node.cleanup()
        for p in self.helpers:
            if p.poll() is None:
                p.kill()
            p.wait()
        for end in self.at_end:
            end()
        wait_until(lambda: not self.end_what_outlives_nodes(), "what nodes started to end")
        while self.outside_folders:
            shutil.rmtree(self.outside_folders.pop())

    def end_what_outlives_nodes(self):
        """Terminals, parents of workloads and the program under a launcher are no children of ours. Whether there were any."""
        ours, found = tuple(folder + "/" for folder in (self.folder, *self.outside_folders)), False
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):  # it ended since, or is another user's
                with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as f:
                    words = f.read().split("\0")
                if words[1:2] in (["__shell"], ["__workload"], ["__computer"], ["agent"]) and any(
                        x.startswith(ours) for x in words + visible_files(pid)):
                    os.kill(int(pid), signal.SIGTERM if words[1] == "__workload" else signal.SIGKILL)
                    found = True
        return found

    def log_tails(self, lines=12):
        """The ends of the nodes' logs, for a failure report."""
        out = []
        for c in self.clusters:
            for n in c.nodes.values():
                if os.path.exists(n.log_path):
                    with open(n.log_path, encoding="utf-8", errors="replace") as f:
                        tail = collections.deque(f, lines)
                    out.append(f"--- {n.name} ({n.log_path})\n{''.join(tail)}")
        return "".join(out)


def visible_files(pid):
    """Like open_files, but empty for a process that this account may not inspect."""
    with contextlib.suppress(NeedsRoot):
        return open_files(pid)
    return []


def skip_sockets(folder, names):
    return [n for n in names if not (os.path.isdir(os.path.join(folder, n)) or
                                     os.path.isfile(os.path.join(folder, n)))]
