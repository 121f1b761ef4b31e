"""The order, filters and totals of lists."""

from access_tests import offer
from lib import USAGE, expect, free_port, items, run_rap, wait_until
from services import Person


def names(node, noun, *args):
    return [row["name"] for row in items(node.cli(noun, "list", *args))]


def test_lists_are_sorted_filtered_and_counted(env):
    """Every query goes to a follower, which gets the results of health checks from the leader."""
    c = env.cluster(authorities=2, nodes=1, run_args=("--agent-heartbeat", "1s"))
    admin, = (a for a in c.authorities() if a is not c.wait_leader())
    closed = f"localhost:{free_port()}"
    offer(admin, "web10", c.n1, closed, "ssh", "--label", "env=prod")
    offer(admin, "web2", c.a1, closed, "ssh", "--label", "env=prod")
    offer(admin, "db", c.a1, closed)
    offer(admin, "wiki", c.a1, closed)
    expect(names(admin, "resource") == ["db", "web2", "web10", "wiki"], "natural order by name")
    expect(names(admin, "resource", "--label", "env=prod", "--node", "a1", "--protocol", "ssh") == ["web2"], "filters add up")
    first = admin.ok("resource", "list", "--sort", "-name", "--limit", "2")
    expect(first["total"] == 4 and names(admin, "resource", "--sort", "-name", "--cursor", first["next_cursor"]) == ["web2", "db"],
           "the cursor continues a reversed list", first)
    refused = admin.cli("resource", "list", "--sort", "size")
    expect(refused.rc == USAGE and "name, status, protocol, node, target or created" in refused.err, "the keys are listed", refused)
    expect(names(admin, "resource", "--search", " w e  b -web10 ") == ["web2"], "a search has four words")
    for text in ("w e b 2 -2", "w" * 256):
        refused = admin.cli("resource", "list", "--search", text)
        expect(refused.rc == USAGE and "at most 4 words" in refused.err, "no part of a search is ignored", refused)

    ana = Person(env, "ana", c.a1).log_in(admin, "web10", "web2")
    expect([r["name"] for r in ana.rap("ls", "-o", "json").json["resources"]] == ["web2", "web10"], "`rap ls` has the same order")

    admin.ok("resource", "set", "wiki", "--check", "2s")
    admin.ok("node", "disable", "n1", "--reason", "test", "--yes")
    wanted = [("wiki", "failing"), ("web10", "offline"), ("db", "online"), ("web2", "online")]
    wait_until(lambda: [(r["name"], r["status"]) for r in items(admin.cli("resource", "list", "--sort", "status"))] == wanted,
               "the problems to come first")
    expect(admin.ok("resource", "list", "--status", "failing,offline", "--limit", "1")["total"] == 2, "the problems are counted")
    table = run_rap(admin.rap, "resource", "list", "--limit", "3", "--data-dir", admin.dir).out
    expect("online" in table and "unknown" not in table and "Showing 3 of 4." in table, "the table shows the status", table)
