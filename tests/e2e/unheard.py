"""No authority answers and PostgreSQL is down: people go on with what they have, and open more; afterwards the audit knows all
of it. a1, a2, a3, n1 where people work, n2 before the services."""

import subprocess
import time

from access_tests import offer
from cluster_tests import events
from lib import OK, expect, items, wait_until
from mirror_tests import caught_up, mirrored
from services import Echo, Person, talk


def check(told, used, resources):
    """Every open and every close of the sessions in `used` ({resource: sessions}), once, with all that is promised."""
    opened, closed = told
    for kind, rows in (("opened", opened), ("closed", closed)):
        ids = [e["subject_id"] for e in rows]
        expect(len(ids) == len(set(ids)), f"each is {kind} once", ids)
        seen = {r: len([e for e in rows if e["details"]["resource"] == r]) for r in resources}
        expect(seen == used, f"all that {kind}, and nothing else", seen, used)
        for e in rows:
            d = e["details"]
            expect(d["login"] == "ops" and d["device"] and d["entry_node_id"], f"whose it was ({kind})", d)
    expect({e["subject_id"] for e in opened} == {e["subject_id"] for e in closed}, "the same ones")
    for e in closed:
        d = e["details"]
        fresh = d["reason"] == "node_stopped" and d["seconds"] < 20  # nothing was written down of it yet but that it is open
        # A killed node reports the counts that it last saved, possibly between a line and its echo.
        unanswered = (0, len(b"hello\n")) if d["reason"] == "node_stopped" else (0,)
        expect(d["seconds"] >= 0 and d["reason"] and d["bytes_in"] - d["bytes_out"] in unanswered and (fresh or d["bytes_in"] > 0),
               "how long, how much, and why", d)


def run(env, seconds, every):
    """Sessions begin every so many seconds while nobody hears of them."""
    c, pg = mirrored(env, 3, nodes=2)
    service = Echo(env)
    for name in ("db1", "db2"):
        offer(c.a1, name, c.n2, service.target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1", "db2")
    used = {"db1": 1, "db2": 1}
    expect(ops.rap("connect", "db2", "--stdio", stdin="x").out == "x", "a lease for db2")
    old = ops.start("connect", "db1", "--stdio")
    expect(talk(old) == b"hello\n", "open before")
    for a in c.authorities():
        a.kill9()
    pg.kill9()

    start, lasting = time.monotonic(), []
    while time.monotonic() - start < seconds or len(lasting) < 2:
        begin = time.monotonic()
        expect(ops.rap("connect", "db1", "--stdio", stdin="more").out == "more", "a new one opens", begin - start)
        used["db1"] += 1
        expect(talk(old) == b"hello\n", "the old one goes on", begin - start)
        if len(lasting) < 2:
            lasting.append(ops.start("connect", "db2", "--stdio"))
            expect(talk(lasting[-1]) == b"hello\n", "one that stays")
            used["db2"] += 1
        time.sleep(max(0, every - (time.monotonic() - begin)))
    lasting[0].stdin.close()
    expect(lasting[0].wait(30) == OK, "one ends before anybody hears of it")
    c.n2.kill9()  # the connections of the others end with it; what it has not told anybody it still knows
    c.n2.start(wait=False)

    pg.start()
    for a in c.authorities():
        a.start(wait=False)
    c.settle()
    for client in (old, lasting[1]):
        try:
            client.wait(30)
        except subprocess.TimeoutExpired:
            expect(False, "its user is told that the service's host died")

    def told():
        expect(not (left := items(c.a1.cli("session", "list"))), "none is left open", left)
        closed = events(c.a1, "access_closed")
        expect(len(closed) >= sum(used.values()), "all is reported", len(closed), used)
        return events(c.a1, "access_opened"), closed  # in this order: more may come between the two
    check(wait_until(told, "the nodes to report", 60), used, used)
    caught_up(c.settle())
    for kind in ("opened", "closed"):
        count = pg.value("SELECT count(DISTINCT subject_id), count(*) FROM rap.cluster_audit_events"
                         f" WHERE event_type = 'access_{kind}'")
        expect(count == f"{sum(used.values())}|{sum(used.values())}", f"PostgreSQL has each that {kind}", count)
    print(f"    {sum(used.values())} sessions in {time.monotonic() - start:.0f} s, each in the audit once", flush=True)
