"""`rap access explain` agrees with real connections, and the commands that it prints can be pasted."""

import re
import shlex
import shutil

from access_tests import offer
from lib import DENIED, OK, expect, run_rap, wait_until
from services import Echo, Person, make_key
from ssh_server_tests import Host


def test_explain_agrees_with_ssh_and_its_commands_give_access(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    host = Host(env, a1)
    host.turn("on")
    offer(a1, "db1", a1, f"localhost:{host.port}", "ssh")
    bob = Person(env, "bob", a1).log_in(a1)

    def explain(account, verdict):
        answer = bob.rap("access", "explain", f"{account}@db1", "-o", "json")
        expect(answer.rc == OK and answer.json["verdict"] == verdict, f"{account}: {verdict}", answer)
        return [shlex.split(c["command"])[1:] for c in answer.json["commands"]]

    def ssh(account):
        return bob.rap("ssh", f"{account}@db1", "-o", "BatchMode=yes", "id -un")

    refused = ssh("dev")
    expect(refused.rc != OK and "`rap access explain bob db1`" in refused.err, "the refusal points to the command", refused)
    a1.ok(*explain("dev", "deny")[0])
    expect(explain("dev", "allow") == [] and ssh("dev").out == "dev\n", "the printed command opens the account")
    expect(explain("ops", "deny") and ssh("ops").rc != OK, "no shell for another account")
    own_key = make_key(f"{bob.home}/own")
    shutil.copy(f"{own_key}.pub", f"{host.dir}/ops/.ssh/authorized_keys")
    with_key = bob.rap("ssh", "ops@db1", "-i", own_key, "-o", "BatchMode=yes", "id -un")
    expect((with_key.out, with_key.err) == ("ops\n", ""), "a login with a personal key prints no notice", with_key)

    a1.ok("grant", "create", "--user", "bob", "--resource", "db1", "--login", "ops", "--reviewers", "admins", "--name", "on-call")
    bob.ok(env.client, *explain("ops", "request")[0], "--no-wait")
    a1.ok(*explain("ops", "request")[0])
    explain("ops", "allow")
    wait_until(lambda: ssh("ops").out == "ops\n", "the approved account to open")

    a1.ok(*explain("CORP\\bob@hq", "deny")[0])
    shown = run_rap(a1.rap, "access", "explain", "bob", "CORP\\bob@hq@db1", "--data-dir", a1.dir).out
    expect(shown.startswith("blocked: bob is granted CORP\\bob@hq@db1,") and "  on-call (user) requires an approved" in shown,
           "an administrator reads the verdict and the grants", shown)
    earlier = bob.rap("access", "explain", "db1", "--at", "2020-01-03T23:00:00+02:00").out
    expect(" at 2020-01-03T21:00:00" in earlier and "`rap audit list`" in earlier, "a past time gets a notice", earlier)
    expect(re.search(r"^  [0-9a-f]{8} \(user\) applies$", earlier, re.M), "a grant without a name has its short id", earlier)
    expect(bob.rap("access", "explain", "alice", "db1").rc == DENIED, "a user cannot ask about others")


def test_explain_and_the_client_name_the_intent_that_blocks_a_connection(env):
    c = env.cluster(authorities=1, nodes=2)
    a1, target = c.a1, Echo(env).target
    offer(a1, "db1", c.n2, target)
    a1.ok("resource", "create", "shop", "--org", "acme", "--protocol", "tcp", "--node", "n2", "--target", target)
    users = {"ana": Person(env, "ana", c.n1).log_in(a1, "db1", "acme/shop"), "bob": Person(env, "bob", a1).log_in(a1, "db1")}

    def connect(user, resource="db1"):
        return users[user].rap("connect", resource, "--stdio", stdin="hello")

    def block(name, user, reason, error, *options):
        a1.ok("intent", "create", name, "--policy", "deny", *options)
        # A connection that the intent interrupts would try to resume, so a ping waits for the effect.
        wait_until(lambda: error in users[user].rap("ping", "db1", "--count", "1").err, f"the ping to say: {error}")
        wait_until(lambda: error in connect(user).err, f"the error to say: {error}")
        obstacles = a1.ok("access", "explain", user, "db1")["obstacles"]
        expect([(o["reason"], name in o["detail"]) for o in obstacles] == [(reason, True)], f"explain reports {name}", obstacles)

    wait_until(lambda: connect("ana").out == connect("bob").out == "hello", "both users to connect")
    block("inbound", "ana", "intent_blocks", "a routing intent of the serving node", "--from", "node:n2")
    expect(connect("bob").out == "hello" and not a1.ok("access", "explain", "bob", "db1")["obstacles"], "an authority is spared")
    a1.ok("intent", "delete", "inbound", "--yes")

    block("quarantine", "ana", "intent_blocks", "the routing intent quarantine blocks", "--to", "resource:db1")
    wait_until(lambda: "quarantine" in connect("bob").err, "the intent to block a user on the authority")
    other = connect("ana", "acme/shop")
    expect(other.rc == DENIED and "a routing intent blocks" in other.err, "the user of a tenant's resource learns no name", other)
    a1.ok("intent", "delete", "quarantine", "--yes")

    a1.ok("intent", "create", "no-relay", "--policy", "deny", "--from", "node:n1", "--via", "node:a1")
    block("no-direct", "ana", "intent_limits_paths", "the routing intent no-direct restricts", "--from", "node:n1", "--via", "direct")
