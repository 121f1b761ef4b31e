"""Labels, edits of grants and hosts that their join token publishes, with a real sshd."""

import os

from lib import OK, expect, items, run_rap, wait_until
from services import Person
from ssh_server_tests import Host, ssh


def echoes(shell):
    shell.stdin.write(b"still there\n")
    shell.stdin.flush()
    return shell.stdout.readline() == b"still there\n"


def open_shell(person, target):
    shell = person.start("ssh", target, "-o", "BatchMode=yes", "cat")
    expect(echoes(shell), f"a shell on {target}")
    return shell


def test_a_published_host_is_reached_by_label_and_edits_keep_allowed_shells(env):
    c = env.cluster(authorities=1, nodes=1)
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("team", "create", "dev")
    c.a1.ok("team", "add", "dev", "ana")
    c.a1.ok("grant", "create", "--name", "staging", "--team", "dev", "--label", "env=staging", "--login", "dev,ops")
    token, _ = c.token("--publish-ssh", "--label", "env=staging", "--label", "tier=web")
    host = Host(env, c.enroll("web1", token_file=token))
    host.turn("on")
    request = c.request("web1", "approved")
    expect(request["publish_ssh"] and request["labels"] == ["env=staging", "tier=web"], "the approver sees the labels", request)
    resource = c.a1.ok("resource", "show", "web1")
    expect((resource["protocol"], resource["node_name"], resource["labels"], resource["published"])
           == ("ssh", "web1", ["env=staging", "tier=web"], True), "the token publishes the host", resource)
    c.a1.ok("resource", "set", "web1", "--target", f"localhost:{host.port}")  # the test's sshd is not on port 22

    user = c.a1.ok("user", "show", "ana")
    expect((user["resources"], user["team_resources"]) == ([], ["env=staging"]), "the targets of own and team grants", user)
    access = user["access"]
    expect([(a["resource_name"], a["source"], a["team_name"], a["ssh_logins"]) for a in access]
           == [("web1", "team", "dev", "dev,ops")], "the user's access through the team", access)
    shown = run_rap(env.rap, "user", "show", "ana", "--data-dir", c.a1.dir).out
    expect(any(line.split()[:1] == ["web1"] and "dev,ops" in line for line in shown.splitlines()), "as a table", shown)

    dev, ops = open_shell(ana, "dev@web1"), open_shell(ana, "ops@web1")
    c.a1.ok("grant", "set", "staging", "--login", "dev", "--max-session", "4h")
    expect(ops.wait(10) != OK, "the shell of the removed account closes")
    expect(echoes(dev), "the other shell stays open")

    path = os.path.join(env.folder, "resources.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write("web1: {labels: {env: staging, rack: 7}}\ndb1: {protocol: postgres, node: web1, labels: {env: prod}}\n")
    expect(c.a1.cli("apply", path).rc == OK, "a file sets labels")
    labels = {r["name"]: r["labels"] for r in items(c.a1.cli("resource", "list"))}
    expect(labels == {"web1": ["env=staging", "rack=7"], "db1": ["env=prod"]}, "the file's labels", labels)
    expect(echoes(dev), "a label that the grant does not select changes nothing")

    c.a1.ok("resource", "label", "web1", "env=prod", "rack-")
    expect(dev.wait(10) != OK, "the shell closes when the label changes")
    c.a1.ok("grant", "set", "dev/env=staging", "--label", "env=prod")
    wait_until(lambda: ssh(ana, "web1").out == "dev\n", "a shell under the edited grant")

    c.a1.ok("node", "revoke", "web1", "--yes", "--reason", "replaced")
    expect([r["name"] for r in items(c.a1.cli("resource", "list"))] == ["db1"], "the published resource leaves with its node")


def test_a_resource_list_changes_a_target_and_its_labels_together(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.ok("resource", "create", "db", "--node", "a1", "--protocol", "tcp", "--target", "10.0.0.1:5432", "--label", "env=dev")
    done = run_rap(env.rap, "apply", "-", "--data-dir", a1.dir, stdin="db: {target: '10.9.0.1:5432', labels: {env: prod}}\n")
    expect(done.rc == OK and "Updated the labels of resource db" in done.out + done.err, "the list is applied", done)
    db = a1.ok("resource", "show", "db")
    expect((db["target_ref"], db["labels"]) == ("10.9.0.1:5432", ["env=prod"]), "both changes", db)
    events = [e for e in items(a1.cli("audit", "list"))
              if e["event_type"].startswith("resource_") and e["event_type"] != "resource_created"]
    expect(len(events) == 2 and len({e["authority_index"] for e in events}) == 1,
           "no state has the new target under the old label", events)
