"""What the benchmarks share: a cluster of real processes in a directory that goes away, the peer's
processes beside it, and the closing `ratio` lines.

Every benchmark has a tiny size, which `smoke` runs: it reads its options with parse_args() and starts with run()."""

import contextlib
import glob
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
sys.dont_write_bytecode = True

import lib  # noqa: E402 pylint: disable=wrong-import-position
import shipped  # noqa: E402 pylint: disable=wrong-import-position

RAP = os.path.join(ROOT, "build", "rap")
TOOLS = os.path.join(ROOT, "build", "tests", "bench")
SKIPPED = 77  # the exit status of a benchmark that cannot run on this machine
TINY = False

lib.PORTS = range(20000, 32000)  # above those of the end-to-end tests


def parse_args(parser, **tiny):
    """Parses the command line. With --tiny, the keyword arguments replace the defaults of the options."""
    global RAP, TINY  # pylint: disable=global-statement
    parser.add_argument("--tiny", action="store_true", help="only check that the benchmark completes")
    parser.add_argument("--rap", default=RAP, type=os.path.abspath, metavar="PATH", help="the program to measure, with rap-net beside it")
    given = parser.parse_args()
    RAP, TINY = given.rap, given.tiny
    if TINY:
        parser.set_defaults(**tiny)
        print("tiny size: the figures are not measurements", flush=True)
    return parser.parse_args()


def sized(normal, tiny):
    return tiny if TINY else normal


def need_programs(*programs):
    if missing := [p for p in programs if shutil.which(p) is None]:
        raise lib.NotRun(f"not installed: {', '.join(missing)}")


def need_postgres():
    if not glob.glob("/usr/lib/postgresql/*/bin/initdb"):
        raise lib.NotRun("not installed: PostgreSQL")


def need_browser():
    need_programs("chromium", "node", "certutil")
    if not os.path.isdir(os.path.join(ROOT, "console", "node_modules", "playwright-core")):
        raise lib.NotRun("not installed: playwright-core in console/node_modules")


def describe(error):
    """The error, and the innermost line of a benchmark that it passed."""
    text = str(error) if isinstance(error, lib.Failure) else f"{type(error).__name__}: {error}"
    if isinstance(error, subprocess.CalledProcessError) and (error.stderr or error.stdout):
        text += f"\n    saw: {lib.shortened(repr(error.stderr or error.stdout))}"
    ours = [f for f in traceback.extract_tb(error.__traceback__) if os.path.dirname(os.path.abspath(f.filename)) == HERE]
    return text + "".join(f"\n    at {os.path.basename(f.filename)}:{f.lineno}" for f in ours[-1:])


def run(main):
    """Runs a benchmark. A failure prints a message and exits with 1; a missing prerequisite exits with SKIPPED."""
    thread_errors = []

    def on_thread_error(event):
        if not event.thread.daemon:  # a daemon thread is background load, and fails when the cluster stops
            thread_errors.append(event.exc_value)
        print(f"a thread stopped: {describe(event.exc_value)}", file=sys.stderr)
    threading.excepthook = on_thread_error
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cluster is removed
    try:
        main()
        if thread_errors:
            raise thread_errors[0]
    except (lib.NeedsRoot, lib.NotRun) as e:
        print(f"skipped: {str(e) or 'it needs root'}", file=sys.stderr)
        sys.exit(SKIPPED)
    except KeyboardInterrupt:
        sys.exit("failed: interrupted")
    except Exception as e:  # pylint: disable=broad-except
        sys.exit(f"failed: {describe(e)}")


@contextlib.contextmanager
def environment(rap=None, as_shipped=True):
    """An Env that runs RAP as shipped, and verifies that at the end unless the benchmark has. Its directory is in /var/tmp, which is
    on a disk and open to every user. At the tiny size the disk does not matter."""
    if as_shipped:
        need_programs("ip", "ss", "sysctl")
        shipped.enter_private_network()
    folder = tempfile.mkdtemp(prefix="bench-", dir=sized("/var/tmp", None))
    os.chmod(folder, 0o711)
    env = (shipped.ShippedEnv if as_shipped else lib.Env)(os.path.abspath(rap or RAP), os.path.join(folder, "run"))
    try:
        yield env
        if as_shipped and not env.verified:
            env.verify()
    finally:
        try:
            env.cleanup()
        finally:
            shutil.rmtree(folder, ignore_errors=True)


def elsewhere():
    """In a child that plays other hosts: what keeps this one busy does not keep them."""
    if os.geteuid() == 0 and not TINY:
        os.nice(-5)  # what is tested here goes before them


def tool(name, *args, setup=None):
    out = subprocess.run([os.path.join(TOOLS, name), *map(str, args)], check=False,
                         capture_output=True, text=True, preexec_fn=setup)
    lib.expect(out.returncode == 0, f"{name} {args}: exit {out.returncode}", out.stdout, out.stderr)
    return json.loads(out.stdout)


class Loader:
    """load_rap in the name of a node that is enrolled for it and does not run."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.node = cluster.enroll("load")
        self.node.kill9()
        self.key, = glob.glob(os.path.join(self.node.dir, "**", "node.key"), recursive=True)
        del cluster.nodes["load"]

    def __call__(self, leader, clients, seconds, *more, setup=None):
        return tool("load_rap", self.cluster.owner_dir(), self.key, self.node.id, leader.id,
                    leader.address, clients, seconds, *more, setup=setup)


def fill(loader, leader, nodes, *keys):
    """Enrolls that many nodes; seconds it took. keys: a directory for their keys."""
    start = now()
    while nodes > 0:
        part = min(nodes, 50000)
        loader(leader, 256, 900, part, *keys, setup=elsewhere)
        nodes -= part
    return now() - start


class Member:
    """A node that sends heartbeats to that authority (load_heartbeats)."""

    def __init__(self, env, cluster, authority):
        keys = os.path.join(env.folder, "keys")
        os.mkdir(keys)
        fill(Loader(cluster), authority, 1, keys)
        key, = os.listdir(keys)
        self.process = subprocess.Popen(
            [os.path.join(TOOLS, "load_heartbeats"), cluster.owner_dir(), os.path.join(keys, key), authority.id,
             authority.address], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if os.geteuid() == 0 and not TINY:
            os.sched_setscheduler(self.process.pid, os.SCHED_FIFO, os.sched_param(1))

    def ask(self):
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())

    def beats(self, while_running):
        """How long heartbeats took while that ran."""
        self.ask()
        while_running()
        r = self.ask()
        lib.expect(TINY or (r["failed"] == 0 and r["done"] > 1000), "heartbeats are answered", r)
        return r

    def end(self):
        self.process.stdin.close()
        lib.expect(self.process.wait(60) == 0, "load_heartbeats ends")


def tcp_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def start_etcd(env, members=3):
    """Client URLs of an etcd cluster with its defaults, on the same disk."""
    names = [f"e{i}" for i in range(members)]
    client = {n: f"http://127.0.0.1:{tcp_port()}" for n in names}
    peer = {n: f"http://127.0.0.1:{tcp_port()}" for n in names}
    for n in names:
        with open(os.path.join(env.folder, n + ".log"), "ab") as log:
            env.helpers.append(subprocess.Popen(
                ["etcd", "--name", n, "--data-dir", os.path.join(env.folder, n),
                 "--listen-client-urls", client[n], "--advertise-client-urls", client[n],
                 "--listen-peer-urls", peer[n], "--initial-advertise-peer-urls", peer[n],
                 "--initial-cluster", ",".join(f"{m}={peer[m]}" for m in names),
                 "--initial-cluster-state", "new"],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, preexec_fn=env.child_setup))

    def leader():
        done = subprocess.run(
            ["etcdctl", "--endpoints", ",".join(client.values()), "endpoint", "status", "-w",
             "json"], capture_output=True, text=True, check=False,
            env=os.environ | {"ETCDCTL_API": "3"})
        if done.returncode != 0:
            return None
        for s in json.loads(done.stdout):
            if s["Status"]["leader"] == s["Status"]["header"]["member_id"]:
                return s["Endpoint"]
        return None
    return lib.wait_until(leader, "etcd to elect a leader")


def put_request(path, key=b"bench/key", value_bytes=256):
    """A file with etcdserverpb.PutRequest as gRPC frames it: flag, length, protobuf."""
    value = os.urandom(value_bytes)
    message = bytes([1 << 3 | 2, len(key)]) + key + bytes(
        [2 << 3 | 2, value_bytes & 0x7f | 0x80, value_bytes >> 7]) + value
    with open(path, "wb") as f:
        f.write(b"\0" + len(message).to_bytes(4, "big") + message)
    return path


def etcd_revision(url):
    done = subprocess.run(["etcdctl", "--endpoints", url, "endpoint", "status", "-w", "json"],
                          capture_output=True, text=True, check=True,
                          env=os.environ | {"ETCDCTL_API": "3"})
    return json.loads(done.stdout)[0]["Status"]["header"]["revision"]


def load_etcd(env, url, clients, seconds):
    """Puts over gRPC, as etcd's own clients speak it: one HTTP/2 connection with that many calls
    under way, made by h2load. HTTP says 200 to a refused call too, so etcd's revision, which counts
    what was committed, must agree."""
    log = os.path.join(env.folder, "h2load.tsv")
    if os.path.exists(log):
        os.unlink(log)
    before = etcd_revision(url)
    done = subprocess.run(
        ["h2load", "-c1", f"-m{clients}", *sized([f"-D{seconds}", "--warm-up-time=1s"], [f"-n{clients}"]), f"--log-file={log}",
         "-H", "content-type: application/grpc", "-H", "te: trailers", "-d",
         put_request(os.path.join(env.folder, "put.bin")), url + "/etcdserverpb.KV/Put"],
        capture_output=True, text=True, check=True)
    with open(log, encoding="ascii") as f:
        took = sorted(int(line.split("\t")[2]) / 1000 for line in f)
    lib.expect(etcd_revision(url) - before >= len(took) > 0, "every call was committed",
               done.stdout)
    return {"system": "etcd", "clients": clients, "ops_per_s": len(took) / float(seconds),
            "p50_ms": quantile(took, 0.5), "p99_ms": quantile(took, 0.99)}


def divide(a, b):
    """NaN instead of an error where too little was measured, such as less than a clock tick of CPU time."""
    return a / b if b else float("nan")


def ratio(name, value, target, better="higher"):
    good = TINY or (value >= target if better == "higher" else value <= target)
    print(f"ratio {name} {value:.2f} target {'>=' if better == 'higher' else '<='} {target}"
          f"{'' if good else '  MISSED'}", flush=True)


def quantile(values, q):
    values = sorted(values)
    return values[min(len(values) - 1, int(len(values) * q))]


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        fields = f.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def rss_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as f:
        for line in f:
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) / 1024
    return 0.0


def now():
    return time.monotonic()
