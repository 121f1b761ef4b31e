"""Everybody who is not trusted at once, with all that they can send (crowd_of.py, attacker/flood.c): a user of a member host, a
person without a role, an address, a member and a relay. An administrator, a person and the elections notice nothing, and
little is kept of it."""

import collections
import glob
import os
import shutil
import socket
import subprocess
import sys
import threading
import time

from access_tests import offer
from attack_tests import Attacker, audit, rss_kib
from browser import Browser
from lib import clean_env, expect, free_port, wait_until
from udp_gate import turn_gate_off
from services import Echo, Person, spawn

HERE = os.path.dirname(os.path.abspath(__file__))
ADMIN_S, WORST_S = 1.0, 5.0  # nine of ten answers, and each one
ROWS_AT_FIRST, ROWS_A_MINUTE = 1500, 150  # of the audit, by all of them together


class Times:
    """How long something takes that is done again and again, each second."""

    def __init__(self, name, work):
        self.name, self.work, self.took, self.failed, self.over = name, work, [], [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.over.wait(0.5):
            start = time.monotonic()
            try:
                self.work()
            except Exception as e:  # pylint: disable=broad-except
                self.failed.append((round(time.monotonic() - start, 1), repr(e)[:300]))
            self.took.append(time.monotonic() - start)

    def end(self):
        self.over.set()
        self.thread.join(60)
        took = sorted(self.took)
        print(f"    {self.name}: {len(took)} times, median {took[len(took) // 2] * 1000:.0f} ms, nine of ten "
              f"{took[len(took) * 9 // 10] * 1000:.0f} ms, at most {took[-1] * 1000:.0f} ms, {len(self.failed)} failed", flush=True)
        return took


class Crowd:
    def __init__(self, env):
        """As root, for the user is another one than who runs the node."""
        self.env, self.port = env, free_port()
        self.c = c = env.cluster(authorities=3, nodes=4)
        for a in c.authorities():
            a.stop()
            a.run_args = ["--api", f"127.0.0.1:{self.port if a is c.a1 else free_port()}"]
        c.start_all()
        turn_gate_off(c)  # so that the untagged packets of the crowd reach the handshake
        self.cluster_id = c.a1.status()["cluster_id"]
        self.echo = Echo(env)
        offer(c.a1, "db1", c.n4, self.echo.target)
        self.ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
        self.use_port, _ = self.ops.connect("db1")
        self.admin = Browser(self.port, cluster_id=self.cluster_id)
        code = c.a1.ok("user", "create", "boss", "--role", "platform_admin")["code"]
        expect(self.admin.log_in(code)[0] == 200, "the administrator is there")
        c.a1.ok("node", "role", "add", "n3", "relay-node", "--yes")
        wait_until(lambda: c.n3.roles() == ["relay-node"], "the relay to know it")
        self.made = 0

    # --- who works ---
    def administer(self):
        self.made += 1
        name = f"g{self.made}"
        for ask in (("GET", "/v1/nodes"), ("POST", "/v1/groups", {"name": name}), ("DELETE", f"/v1/groups/{name}")):
            status, said = self.admin.ask(*ask)
            expect(status < 300, "the administrator is answered", ask, status, said)

    def use(self):
        with socket.create_connection(("127.0.0.1", self.use_port), 20) as s:
            s.sendall(b"hello")
            expect(s.recv(5) == b"hello", "the service answers")

    # --- who disturbs: on this machine, too, so that they get what processor time others leave ---
    def start(self, name, *command, prefix=(), **kw):
        return name, spawn(self.env, ["nice", "-n", "10", *prefix, *command], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                           text=True, env=clean_env(), **kw)

    def everybody(self, seconds):
        c = self.c
        nobody = Person(self.env, "nobody", c.n1).as_nobody()
        for name in ("crowd_of.py", "flooder.py", "browser.py"):
            shutil.copy(os.path.join(HERE, name), nobody.home)
        one = os.path.join(HERE, "crowd_of.py")
        code = c.a1.ok("user", "create", "eve")["code"]
        x = Attacker(self.env, c)

        def flood(node, to, *more):
            return (x.program, "flood", f"member={os.path.join(node.dir, 'member')}", f"to={to.address}", f"server={to.id}",
                    f"seconds={seconds}", f"from={x.source()}", *more)
        proof = os.path.join(self.env.folder, "proof")  # that n3's key is its own; it tells everybody
        got = x.run("call", member=os.path.join(c.n2.dir, "member"), to=c.n3.address, server=c.n3.id, service="leaf", save=proof)
        expect(got["error"] == "ok", "the relay's proof", got)
        for node in (c.n2, c.n3):
            node.stop()
        return [
            self.start("user", "python3", "crowd_of.py", "user", seconds, os.path.join(c.n1.dir, "use.sock"), prefix=nobody.prefix,
                       cwd=nobody.home),
            self.start("person", sys.executable, one, "person", seconds, self.port, self.cluster_id, code),
            self.start("address", sys.executable, one, "address", seconds, self.port, c.a1.port),
            self.start("member", *flood(c.n2, c.wait_leader())),
            self.start("relay", *flood(c.n3, c.n1, "relay=1", f"shows={proof}")),
            self.start("relay", *flood(c.n3, c.a2, "relay=1", f"shows={proof}"))]

    # --- what is kept ---
    def kept(self):
        """Rows of the audit, entries of the log, terms; KiB of memory and MiB on the disk of each node."""
        c = self.c
        running = [n for n in c.nodes.values() if n.process is not None]
        size = {n.name: sum(os.path.getsize(f) for f in glob.glob(f"{n.dir}/**", recursive=True) if os.path.isfile(f)) >> 20
                for n in running}
        return {"rows": c.a1.get("/v1/audit?limit=1&order=newest")["items"][0]["seq"], "entries": c.a1.status()["index"],
                "term": c.a1.status()["term"], "disk": size, "memory": {n.name: rss_kib(n.process.pid) for n in running}}

    def run(self, seconds, alone=True):
        """ADMIN_S applies only if the test runs `alone`. Beside other tests, the percentile measures their load."""
        disturbers = self.everybody(seconds)
        before, start = self.kept(), time.monotonic()
        works = Times("an administrator", self.administer), Times("a person", self.use)
        looked = []
        while any(p.poll() is None for _, p in disturbers):
            time.sleep(1)
            if time.monotonic() - start > 60 * (len(looked) + 1):
                looked.append(self.kept())
                print(f"    after {time.monotonic() - start:.0f} s: {looked[-1]}", flush=True)
        took = [w.end() for w in works]
        after, passed = self.kept(), time.monotonic() - start
        for name, p in disturbers:
            out, err = p.communicate()
            expect(p.returncode == 0, f"{name} came to the end", out[-300:], err[-600:])
            print(f"    {name}: {out.strip()[:400]}", flush=True)
        print(f"    before: {before}\n    after {passed:.0f} s: {after}", flush=True)
        self.judge(works, took, before, after, passed, alone)

    def judge(self, works, took, before, after, passed, alone):
        for work, times in zip(works, took):
            expect(not work.failed, f"{work.name} is served each time", len(work.failed), work.failed[:3])
            expect(times[-1] < WORST_S, f"{work.name} does not wait", times[-5:])
            if alone:
                slowest = times[len(times) * 9 // 10:]
                expect(slowest[0] < ADMIN_S, f"{work.name} gets nine of ten answers within {ADMIN_S} s", slowest)
        expect(after["term"] == before["term"], "no election", before["term"], after["term"])
        rows = after["rows"] - before["rows"] - 2 * self.made  # a group that was made, and deleted
        what = collections.Counter((e["event_type"], e["actor_kind"], e["details"].get("error")) for e in audit(self.c)[before["rows"]:])
        print(f"    {rows} rows of the audit: {what.most_common(12)}", flush=True)
        expect(rows < ROWS_AT_FIRST + ROWS_A_MINUTE * passed / 60, "the audit has little of it", rows)
        for name, kib in after["memory"].items():
            expect(kib < before["memory"][name] + (256 << 10), f"{name} needs no more memory than its limits say", kib)
