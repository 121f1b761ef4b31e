"""A user whose resources fill several pages."""

import os

from names_rules_tests import Workstation
from lib import expect, wait_until

HOSTS = 3100  # more than one page, than a node's configuration lists, and than get an address before their first lookup
PLAN = 1000


def add_hosts(env, authority):
    path = os.path.join(env.folder, "hosts.yaml")
    for start in range(0, HOSTS, PLAN):
        with open(path, "w", encoding="ascii") as f:
            f.write(f"version: 1\npolicy: from{start}\nresources:\n")
            f.writelines(f"  host{i:04}: {{protocol: tcp, node: n1, target: '127.0.0.1:5432', labels: {{env: prod, rack: r{i % 7}}}}}\n"
                         for i in range(start, min(HOSTS, start + PLAN)))
        authority.ok("apply", path, "--yes", "--timeout", "60s")


def test_a_user_lists_and_reaches_thousands_of_resources(env):
    w = Workstation(env)
    add_hosts(env, w.a1)
    w.log_in("ana", "db1")
    w.a1.ok("grant", "create", "--user", "ana", "--label", "env=prod", "--yes")
    w.a1.ok("team", "create", "dev")
    w.a1.ok("team", "add", "dev", "ana")
    twice = {"host0007", "host2000", *(f"host30{i:02}" for i in range(100))}
    for target in ("host0007", "host2000", "host30*"):
        w.a1.ok("grant", "create", "--team", "dev", "--resource", target, "--yes")
    names = ["db1", *(f"host{i:04}" for i in range(HOSTS))]

    listed = [r["name"] for r in w.run("ana", "rap", "ls", "-o", "json").json["resources"]]
    expect(listed == names, "`rap ls` lists each resource once, in order", len(listed))
    rows = [row["resource_name"] for row in w.a1.ok("user", "show", "ana")["access"]]
    expect(rows == sorted([*names, *twice]), "`rap user show` has a row for each grant of each resource", len(rows))
    for name in (names[1], names[-1]):
        wait_until(lambda name=name: w.greeting("ana", f"{name}.rap") == "remote", f"{name} to be reachable by name")
    shown = w.run("ana", "rap", "names").out
    expect(shown.count(".rap ") == len(names), "`rap names` lists each resource", shown[:200])
