"""Configuration from neighbours: what was decided reaches nodes that were off, though every authority is gone."""

import glob
import os
import time

from lib import LIMIT, OK, USAGE, expect, need_root, wait_until
from clock_tests import HOUR, Clock, skewed
from mirror_tests import enable
from pg import postgres
from scope_tests import found
from workload_tests import alive, apply, end_all, is_running, on, parents, wait_state

ALL_BACK = 30  # seconds until everything is as decided


def wait_kept(via, workload, *keepers):
    """All that was decided so far. They hear of a later version when some node is told something new: so the workload begins anew."""
    index = via.status()["index"]
    via.ok("workload", "restart", workload)

    def keeps(node):
        s = node.status()
        return s["configs_kept"] > 0 and s["configs_kept_version"] >= index
    wait_until(lambda: all(map(keeps, keepers)), "its neighbours to have it")


def runs(node):
    """How many workloads, as the node itself says: there is nobody else to ask."""
    s = node.status()
    return s["workloads_well"] if s["workloads_well"] == s["workloads"] else None


def test_a_node_that_restarts_has_its_newest_configuration_from_a_neighbour(env):
    """All authorities and PostgreSQL are gone for an hour. A node that was off when it was told to run something else does so, what runs
    goes on, and nothing that is well begins anew when they are back."""
    need_root()
    c = env.cluster(authorities=3, nodes=2)
    env.at_end.append(lambda: end_all(env))
    clocks = skewed(env, c)
    via = c.settle()
    pg = postgres(env)
    pg.prepare(via)
    enable(c, pg, via=via)
    via.ok("node", "role", "add", "n2", "config-storage", "--yes")
    via.refused(USAGE, "invalid", "cluster", "update", "--config-copies", "9")
    expect(via.ok("cluster", "update", "--config-copies", "2")["copies"] == 2, "two of each")
    apply(env, via, "name: steady\nrun: sleep 1000\nnodes: [n2]\n---\nname: before\nrun: sleep 1000\nnodes: [n1]\n")
    steady = wait_state(via, "steady", "running", "n2")["pid"]
    before = wait_state(via, "before", "running")["pid"]
    wait_until(lambda: c.n2.id in [p["node_id"] for p in c.n1.get("/v1/config")["peers"]], "n1 to hear who keeps its configuration")
    c.n1.stop()
    apply(env, via, "name: before\nrun: sleep 1000\nnodes: [n2]\n---\nname: secret-work\nrun: sleep 2000\nnodes: [n1]\n")
    wait_kept(via, "before", c.n2)
    expect(alive(before), "what runs does so without its node")
    sealed = found(c.n2, {"what is n1's alone": b"secret-work"})
    expect(sealed == {}, "who keeps it cannot read it", sealed)

    for a in c.authorities():
        a.kill9()
    pg.stop()
    for clock in clocks.values():
        clock.lived(HOUR)
    c.n1.start(wait=False)
    wait_until(lambda: runs(c.n1) == 1 and not alive(before), "n1 to do what was decided while it was off")
    c.n1.wait_for_log("configuration from a neighbour")
    expect(alive(steady), "running work goes on")
    c.n1.kill9()  # and it is kept: also by who is started once more
    c.n1.start(wait=False)
    wait_until(lambda: runs(c.n1) == 1, "n1 to run it again")
    begun, = [int(p) for p in os.listdir("/proc") if p.isdigit() and is_running(p, b"sleep\x002000\x00") and
              os.path.realpath(f"/proc/{p}/cwd").startswith(c.n1.dir + "/")]

    pg.start()
    back = time.monotonic()
    for a in c.authorities():
        a.start(wait=False)
    wait_until(lambda: all(on(via, name, node)["state"] == "running" for name, node in (("steady", "n2"), ("before", "n2"), ("secret-work", "n1"))),
               "everything to be as decided", ALL_BACK)
    wait_until(lambda: all(n.is_ready() for n in c.nodes.values()), "all to be well", back + ALL_BACK - time.monotonic())
    print(f"    all was as decided {time.monotonic() - back:.1f} s after the authorities were started", flush=True)
    expect(on(via, "steady", "n2")["pid"] == steady and on(via, "secret-work")["pid"] == begun, "nothing that was well began anew")
    via = c.settle()
    apply(env, via, "name: after\nrun: sleep 1000\nnodes: [n1]\n")
    wait_state(via, "after", "running")

    # They are copies: without them nothing is lost, and there are new ones.
    count = c.n2.status()["configs_kept"]
    c.n2.stop()
    for path in glob.glob(os.path.join(c.n2.dir, "**", "copies.db*"), recursive=True):
        os.unlink(path)
    c.n2.start()
    wait_until(lambda: c.n2.status()["configs_kept"] == count, "the copies to be made anew")
    via.ok("node", "role", "remove", "n2", "config-storage", "--yes")
    wait_until(lambda: c.n2.status()["configs_kept"] == 0, "who has lost the role to forget them")



def test_a_node_that_joined_just_before_has_its_configuration_from_the_neighbour_that_is_left(env):
    """It has never run. And it keeps to that after two days without an authority, which is longer than a configuration is signed for."""
    c = env.cluster(authorities=1, nodes=2)
    env.at_end.append(lambda: end_all(env))
    for n in (c.n1, c.n2):
        c.a1.ok("node", "role", "add", n.name, "config-storage", "--yes")
    new = c.add("n3")
    joining = new.join_start(c.token("--uses", "1")[0])
    c.approve(c.pending("n3"))
    expect(joining.wait(LIMIT) == OK, "it has joined")
    apply(env, c.a1, "name: first\nrun: sleep 1000\nnodes: [n3]\n")
    wait_kept(c.a1, "first", c.n1, c.n2)
    for n in (c.a1, c.n1, c.n2):
        n.stop()
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    clock.ahead(HOUR)
    for n in (c.n2, new):
        n.environment = clock.environment
        n.start(wait=False)
    wait_until(lambda: runs(new) == 1, "it to do what was decided after it joined")
    new.stop()
    end_all(env)  # as when its host stops
    clock.ahead(48 * HOUR)
    new.start(wait=False)
    wait_until(lambda: runs(new) == 1 and parents(env), "it to run that again")
