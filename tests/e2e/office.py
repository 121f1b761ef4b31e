"""Many people with several services each, all behind one node: connections come and go, and each session is in the audit once, with
its true bytes."""

import collections
import os
import random
import subprocess
import threading
import time

from access_tests import offer
from attack_tests import rss_kib
from clock_tests import Clock
from cluster_tests import events
from lib import expect, in_parallel, items, open_files, wait_until
from services import Echo, Person
from storage_tests import FailingDisk

ENTRIES = 3  # hosts on which they work
DAY_S = 24 * 3600


class Office:
    def __init__(self, env, people, services):
        self.env, self.lock = env, threading.Lock()
        self.c = c = env.cluster(authorities=1, nodes=1 + ENTRIES)
        self.clock = Clock(env, os.path.join(env.folder, "clock"))  # of all hosts
        c.stop_all()
        for node in c.nodes.values():
            node.environment = self.clock.environment
        self.at = c.nodes[f"n{1 + ENTRIES}"]
        self.disk = FailingDisk(env, self.at, restart=False)  # of the node before the services
        preloaded = f"{self.clock.environment['LD_PRELOAD']} {self.at.environment['LD_PRELOAD']}"
        self.at.environment |= self.clock.environment | {"LD_PRELOAD": preloaded}
        c.start_all()
        echo = Echo(env)
        self.names = [f"s{i}" for i in range(services)]
        for name in self.names:
            offer(c.a1, name, self.at, echo.target)
        self.people = in_parallel(4, range(people), lambda i: Person(env, f"p{i}", c.nodes[f"n{1 + i % ENTRIES}"]).log_in(
            c.a1, *self.names))
        self.done, self.failed = collections.defaultdict(collections.Counter), []

    def visit(self, rng, longest_s):
        """Somebody uses something for a while."""
        person, name, size = rng.choice(self.people), rng.choice(self.names), rng.randrange(1, 200000)
        p = subprocess.Popen([self.env.rap, "connect", name, "--stdio"], env=person.environ | self.clock.environment,
                             cwd=person.home, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        back = []
        reader = threading.Thread(target=lambda: back.append(len(p.stdout.read())), daemon=True)
        reader.start()
        try:
            p.stdin.write(os.urandom(size))
            p.stdin.flush()
            time.sleep(rng.uniform(0, longest_s))  # what people do
            p.stdin.close()
        except BrokenPipeError:
            pass
        reader.join(60)
        rc, said = p.wait(60), p.stderr.read().decode()
        with self.lock:
            if rc == 0 and back == [size]:
                self.done[person.name, name].update(sessions=1, bytes=size)
            else:
                self.failed.append((person.name, name, rc, back, size, said[-200:]))

    def needs(self):
        """KiB, files, and what is open, of the node before the services."""
        return {"memory": rss_kib(self.at.process.pid), "files": len(open_files(self.at.process.pid)),
                "open": len(items(self.c.a1.cli("session", "list", "--limit", "500")))}

    def run(self, rounds, at_once, visits, longest_s):
        """A day: between two rounds of visits the clocks go on, so that leases end, are prolonged and are given anew."""
        seen = [self.needs()]

        def work(seed):
            rng = random.Random(seed)
            for _ in range(visits):
                self.visit(rng, longest_s)
        for n in range(rounds):
            in_parallel(at_once, range(n * at_once, (n + 1) * at_once), work)
            expect(not self.failed, "everybody is served", len(self.failed), collections.Counter(f[-1] for f in self.failed))
            self.clock.ahead(DAY_S * (n + 1) // rounds)
            seen.append(self.needs())
            if self.env.long:
                print(f"    {sum(d['sessions'] for d in self.done.values())} sessions: {seen[-1]}", flush=True)
        self.judge(seen)

    def judge(self, seen):
        wait_until(lambda: not items(self.c.a1.cli("session", "list")), "all sessions to have ended", 120)
        told = collections.defaultdict(collections.Counter)
        wait_until(lambda: len(events(self.c.a1, "access_closed")) >= sum(d["sessions"] for d in self.done.values()),
                   "the audit to have them", 120, every=1)
        for e in events(self.c.a1, "access_closed"):
            d = e["details"]
            expect(d["bytes_in"] == d["bytes_out"], "what went there came back", e)
            told[d["login"], d["resource"]].update(sessions=1, bytes=d["bytes_in"])
        wrong = [(k, v, told[k]) for k, v in self.done.items() if v != told[k]]
        expect(not wrong and len(told) == len(self.done), "each session once, with its bytes", len(wrong), wrong[:3])
        seen.append(self.needs())
        expect(seen[-1]["files"] <= seen[0]["files"] + 8, "no file stays open", seen)
        print(f"    {sum(d['sessions'] for d in self.done.values())} sessions of {len({k[0] for k in self.done})} people, "
              f"{len(self.done)} pairs of person and service: at first {seen[0]}, afterwards {seen[-1]}", flush=True)
