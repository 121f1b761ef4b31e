"""Releases on a fleet, by the unit of the package: docs/operate/rollouts.md."""

import os
import threading
import time

from hosts import DATA, HERE, Failure, enrol, expect, in_parallel, init, join, token, wait_until  # first: it finds what follows
from lib import NotRun
from releasing import bad, patched

WINDOW = "10s"  # a node that is not well by then goes back
BACK = 60       # seconds, from the start of a bad release to the old one
NODES, SHORT_FORM_NODES = 9, 2


def make_fleet(t):
    """Three authorities and some nodes, from one image. The first node has a disk of its own, which somebody may fill."""
    nodes = NODES if t.long else SHORT_FORM_NODES
    hosts = t.boot_installed("a1", "a2", "a3", *(f"n{i}" for i in range(1, nodes + 1)))
    a1, canary = hosts[0], hosts[3]
    canary.run("mount", "-t", "tmpfs", "-o", "size=96m,mode=700,uid=rap,gid=rap", "none", DATA)
    init(a1)
    text = token(a1, "--auto-approve", "--uses", "100")
    in_parallel(4, hosts[1:], lambda h: join(h, text))
    for h in hosts[1:3]:
        wait_until(lambda: a1.rap("authority", "add", h.name, "--yes", check=False).rc == 0,  # pylint: disable=cell-var-from-loop
                   f"{h.name} to be an authority")
    return hosts


class Releases:
    """Who signs, and what."""

    def __init__(self, t, a1):
        self.t, self.a1, self.made = t, a1, 0
        self.rap = f"/proc/{a1.pid}/root/usr/bin/rap"  # as the package has it
        key = a1.rap("release", "keys", "--new", "/root/release.key").json["key"]
        a1.rap("release", "keys", "--name", key)

    def add(self, name, make):
        """make(env, by): a program whose number is higher by that."""
        class Of:
            rap, folder = self.rap, self.t.folder
        self.made += 1
        program = self.a1.copy_in(make(Of, self.made), f"/root/{name}")
        self.a1.rap("release", "sign", f"/root/{name}.release", program, "--key", "/root/release.key", "--version", name)
        self.a1.rap("release", "add", f"/root/{name}.release", program)


def rollout(*authorities):
    for a in authorities:  # one of them may be the one that is being replaced
        r = a.rap("rollout", "show", check=False)
        if r.rc == 0:
            return r.json
    return {"status": "nobody answers", "nodes": []}


def runs(h):
    r = h.rap("status", "--check", check=False)
    return r.json["release"] if r.rc == 0 else None


def goes_back(releases, name, hosts, old):
    """A bad release, on the canary alone."""
    began = time.monotonic()
    releases.a1.rap("rollout", "start", name, "--canary", "n1", "--window", WINDOW)
    now = wait_until(lambda: (seen := rollout(*hosts[:3]))["status"] == "halted" and seen, f"{name} to be halted", BACK)
    wait_until(lambda: runs(hosts[3]) == old, "the canary to run what it ran", BACK)
    took = time.monotonic() - began
    why = next(n["detail"] for n in now["nodes"] if n["node_name"] == "n1")
    print(f"    {name}: back after {took:.0f} s, {why}", flush=True)
    expect(took < BACK, "within a minute", name, took)
    expect([n["node_name"] for n in now["nodes"] if n["state"] not in ("waits for its turn", "away")] == ["n1"], "nobody else got it", now)


def test_a_fleet_takes_a_good_release_and_one_host_a_bad_one(t):
    if t.root is not None:
        raise NotRun("its faulty releases are built for this machine's own system, not for --root")
    hosts = make_fleet(t)
    authorities, guest = hosts[:3], hosts[-1]
    releases = Releases(t, hosts[0])
    old = runs(hosts[0])
    build = os.path.join(HERE, "../../build/rap")

    def broken(mode):
        def make(env, by):
            class Of:
                rap, folder, like = build, env.folder, env.rap
            return bad(Of, mode, by)
        return make
    faulty = {"crashes": broken("crash"), "hangs": broken("hang ")}
    if t.long:
        faulty |= {"deaf": lambda env, by: patched(env, "deaf", by, (b"rap/1\0", b"rax/1\0"))[0], "greedy": broken("disk ")}
    for name, make in faulty.items():
        releases.add(name, make)
    for name in faulty:
        goes_back(releases, name, hosts, old)
    hosts[3].run("sh", "-c", f"rm -f {DATA}/filled")

    releases.add("good", lambda env, by: patched(env, "good", by)[0])
    text, waits, errors, done = token(hosts[0], "--uses", "1000"), [], [], threading.Event()

    def approve():
        """Hosts that ask to be let in, one after the other, and how long each waited."""
        try:
            while not done.wait(0.3):  # At this pace, the token's uses outlast the wait for the rollout.
                waits.append(enrol(guest, text, authorities, f"h{len(waits)}"))
        except Failure as e:
            errors.append(e)
    worker = threading.Thread(target=approve, daemon=True)
    began = time.monotonic()
    hosts[0].rap("rollout", "start", "good", "--canary", "n1", "--watch", "2s", "--at-most", "8")
    worker.start()
    wait_until(lambda: rollout(*authorities)["status"] == "done", "all to have the good one", 300, every=1)
    done.set()
    worker.join()
    took = time.monotonic() - began
    expect(not errors, "every approval works", errors)
    print(f"    good: on {len(hosts)} hosts after {took:.0f} s; {len(waits)} approvals, the slowest after {max(waits):.2f} s", flush=True)
    number = runs(hosts[0])
    expect(number != old and all(runs(h) == number for h in hosts), "all run it", rollout(*authorities))
    expect(max(waits) <= 2 * t.slack, "no approval waits long", waits)
