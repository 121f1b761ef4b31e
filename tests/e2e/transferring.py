"""Transfers both ways between programs (transfer_ends.py), while everything on the way is killed, stopped, frozen and cut off
at moments that a seed picks. Each arrives whole, or both ends hear that it did not."""

import collections
import json
import os
import random
import signal
import subprocess
import sys
import time

from access_tests import offer
from cluster_tests import events
from lib import expect, free_port, items, wait_until
from netns import NetCluster
from overlay_tests import mesh
from services import Person, spawn

ENDS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "transfer_ends.py")
UP, DOWN, BOTH = range(3)
JOBS = 48


def read_diary(path):
    """The last word about each transfer; numbers of those that began."""
    last = {}
    if os.path.exists(path):
        with open(path, encoding="ascii") as f:
            for line in f:
                said = json.loads(line)
                last[said["n"]] = said
    return last


def faults_of(asked, served):
    """What must not be, of what both ends have seen."""
    for side, diary in (("who asked", asked), ("the service", served)):
        for n, d in diary.items():
            if "ended" not in d:
                continue
            size = d["down"] if side == "who asked" else d["up"]
            if not d["same"]:
                yield n, f"{side} got other bytes", d
            elif d["ended"] is None:
                yield n, f"{side} waits for ever", d
            elif d["ended"] and d["sent"] and d["came"] != size:  # the kernel tells of a reset once: to who reads, or to who writes
                yield n, f"{side} took a part for the whole", d
    for n, d in asked.items():
        if d.get("whole") and d["kind"] != DOWN and not served.get(n, {}).get("whole"):
            yield n, "who asked takes for whole what the service has not", (d, served.get(n))
    for n, d in served.items():
        if d["whole"] and d["kind"] == DOWN and not asked.get(n, {}).get("whole"):
            yield n, "the service takes for whole what who asked has not", (d, asked.get(n))
        if d["ended"] and d["sent"] and asked.get(n, {}).get("gave_up"):
            yield n, "the service hears an end from who gave up", (d, asked.get(n))


class Transferring:
    def __init__(self, env, seed, cuts, relays=()):
        """cuts: each node on a host of its own, with a network that can be cut (root). relays: names of nodes that are the
        only ways between the two ends; with cuts."""
        self.env, self.seed, self.choose = env, seed, random.Random(seed)
        if relays:
            self.c = mesh(env, relays, ["n1", "n2"])
            self.c.net.cut(self.c.n1, self.c.n2)
        elif cuts:
            self.c = NetCluster(env)
            self.c.bootstrap(authorities=1, nodes=2)
        else:
            self.c = env.cluster(authorities=1, nodes=2)
        self.cuts = cuts
        self.on_the_way = [self.c.n1, self.c.n2, *(self.c.nodes[r] for r in relays)]
        self.asked, self.served = (os.path.join(env.folder, name) for name in ("asked", "served"))
        self.service_port = free_port()
        self.serve()
        offer(self.c.a1, "files", self.c.n2, f"127.0.0.1:{self.service_port}")
        self.ops = Person(env, "ops", self.c.n1).log_in(self.c.a1, "files")
        self.port, self.holder = self.ops.connect("files")
        self.asker, self.from_n, self.skipped, self.count, self.happened = None, 0, 0, 0, []

    # --- the programs ---
    def serve(self):
        self.service = spawn(self.env, [*self.c.n2.prefix, sys.executable, ENDS, "serve", self.service_port, self.served],
                             stdout=subprocess.PIPE, text=True)
        expect(self.service.stdout.readline() == "ready\n", "the service listens")

    def hold(self):
        """The port is the same again, which may still be in the kernel's hands."""
        def holds():
            p = self.ops.start("connect", "files", "--port", self.port)
            self.holder = p
            return p.stdout.readline().decode().strip() == f"127.0.0.1:{self.port}"
        wait_until(holds, "the port to be open again")

    def ask(self):
        self.asker = spawn(self.env, [*self.ops.prefix, sys.executable, ENDS, "ask", self.port, self.asked, self.seed, self.from_n,
                                      self.count + self.skipped - self.from_n, JOBS, self.env.rap, "connect", "files", "--stdio"],
                           env=self.ops.environ, cwd=self.ops.home, start_new_session=True)

    # --- what happens; each leaves everything running ---
    def moment(self, most=0.5):
        time.sleep(self.choose.uniform(0, most))  # the moment itself, not a wait for something

    def a_node_stops(self):
        node = self.choose.choice((*self.on_the_way, self.c.a1))
        node.stop()
        self.moment()
        node.start()

    def a_node_is_killed(self):
        node = self.choose.choice((*self.on_the_way, self.c.a1))
        node.kill9()
        self.moment()
        node.start()

    def both_nodes_are_killed(self):
        for node in (self.c.n1, self.c.n2):
            node.kill9()
        for node in (self.c.n1, self.c.n2):
            node.start(wait=False)
        for node in (self.c.n1, self.c.n2):
            node.wait_ready()

    def a_node_freezes(self):
        """Up to two seconds more than its peers wait for it."""
        node = self.choose.choice(self.on_the_way)
        node.freeze()
        self.moment(6)
        node.thaw()

    def who_keeps_is_killed(self):
        """The process that has the connections while n2 is away."""
        self.c.n2.stop()
        place = os.path.join(self.c.n2.dir, "")
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as f:
                    command = f.read().decode(errors="replace").split("\0")
            except OSError:
                continue
            if command[1:2] == ["__keep"] and command[2].startswith(place):
                os.kill(int(pid), signal.SIGKILL)
        self.c.n2.start()

    def the_service_is_killed(self):
        self.service.kill()
        self.service.wait()
        self.moment()
        self.serve()

    def who_holds_the_port_is_killed(self):
        self.holder.kill()
        self.holder.wait()
        self.moment()
        self.hold()

    def who_asks_is_killed(self):
        """With the programs that it started; what was not begun is done by the next one."""
        os.killpg(self.asker.pid, signal.SIGKILL)
        self.asker.wait()
        began = read_diary(self.asked)
        self.from_n = max(began, default=-1) + 1
        self.skipped = self.from_n - len(began)  # numbers that it had taken, and not begun
        self.ask()

    def the_network_is_cut(self):
        n1, n2, *relays = self.on_the_way
        ways = [(n, r) for n in (n1, n2) for r in relays] or [(n1, n2)]
        a, b = self.choose.choice([*ways, (n1, self.c.a1), (n2, self.c.a1)])
        self.c.net.cut(a, b)
        self.moment(6)
        self.c.net.mend(a, b)

    KINDS = (a_node_stops, a_node_is_killed, both_nodes_are_killed, a_node_freezes, who_keeps_is_killed, the_service_is_killed,
             who_holds_the_port_is_killed, who_asks_is_killed)

    # --- all of it ---
    def run(self, count, disturb=True):
        """How many transfers ended how."""
        self.count = count
        self.ask()
        kinds = [*self.KINDS, *([Transferring.the_network_is_cut] if self.cuts else [])] if disturb else []
        while kinds and self.asker.poll() is None:
            self.choose.shuffle(kinds)
            for kind in kinds:
                self.moment(2)
                if self.asker.poll() is not None:
                    break
                began = time.time()
                kind(self)
                self.happened.append((kind.__name__, round(began, 3), round(time.time(), 3)))
                if len(self.happened) % 20 == 0:
                    print(f"    {time.time() - self.happened[0][1]:.0f} s: {max(read_diary(self.asked), default=0)} began", flush=True)
        expect(self.asker.wait() == 0, "who asks comes to an end")
        self.holder.terminate()
        return self.judge()

    def still_open(self):
        """Connections at the service."""
        wanted, found = f":{self.service_port:04X}", 0
        with open(f"/proc/{self.service.pid}/net/tcp", encoding="ascii") as f:
            for line in f.readlines()[1:]:
                _, here, _, state, *_ = line.split()
                found += here.endswith(wanted) and state in ("01", "08")
        return found

    def around(self, at):
        """What happened then."""
        return [h for h in self.happened if h[1] - 5 < at < h[2] + 5]

    def judge(self):
        wait_until(lambda: self.still_open() == 0, "the service to hear how each ended", 330)
        asked, served = read_diary(self.asked), read_diary(self.served)
        expect(len(asked) == self.count, "each began", len(asked))
        wrong = list(faults_of(asked, served))
        expect(not wrong, f"nobody is told what is not so: {len(wrong)}",
               *((w, self.around(asked[w[0]]["at"])) for w in wrong[:5]))
        whole = sum(d.get("whole", False) for d in asked.values())
        print(f"    {self.count} transfers, {whole} whole for who asked, {sum(d['whole'] for d in served.values())} for the service; "
              f"{dict(collections.Counter(h[0] for h in self.happened))}", flush=True)
        self.look_at_audit()
        return whole

    def look_at_audit(self):
        """Each session once, whoever died."""
        wait_until(lambda: not items(self.c.a1.cli("session", "list")), "no session to be open", 330)
        for kind in ("access_opened", "access_closed"):
            ids = [e["subject_id"] for e in events(self.c.a1, kind)]
            expect(len(ids) == len(set(ids)), f"one {kind} a session", len(ids), len(set(ids)))
