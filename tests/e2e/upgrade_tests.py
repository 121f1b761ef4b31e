"""Rolling upgrades from the latest release, and what the objects of earlier releases mean after an upgrade."""

import collections
import os
import re

from access_tests import offer
from computer_tests import Computer
from kubernetes_lab import KubernetesLab
from lib import OK, expect, free_port, items, releases, run_rap, wait_until
from network_takeover_tests import comes
from network_tests import FAR, SHARED, Site, reaches
from pg import Postgres
from policy_tests import write
from rights_tests import MORE, NOT_THERE, SAID, all_methods
from secret_tests import keep_secret, restart_with
from services import Echo, Person, talk
from stolen_tests import let_idle
from upgrading import (Deployment, expect_replicas_agree, make_leader, old_cluster, upgrade, upgrade_at_once, using_release,
                       wait_for_the_level)
from upgrading_features import PartialDeployment, Recordings, deploy
from upgrading_proxies import KubernetesExec, MariaDatabase, PostgresDatabase
from witness_tests import believes


def rolling_upgrade(d, nodes, upgrade_node=None, check=lambda: None):
    """Upgrades the authorities and then the nodes, one at a time. The sessions that the release opened stay open
    throughout. `check` runs after each step. Without --long, the objects of all features are used only after the upgrades of
    the first authority and of the serving node, and at the end."""
    env, c = d.env, d.c
    with using_release(env, d.commit):
        sessions = d.open_sessions()
    for what, session in sessions.items():
        expect(talk(session) == b"hello\n", f"{what} is open")
    connections, level, enrolled = d.echo.total, c.a1.status()["level"], []

    def after(node):
        nonlocal connections
        text = f"after the upgrade of {node.name}\n".encode()
        for what, session in sessions.items():
            expect(talk(session, text) == text, f"{what} survives the upgrade of {node.name}", session.poll())
        d.expect_sessions(node)
        expect(d.echo.total == connections, "the service kept its connection", d.echo.total, connections)
        with using_release(env, d.commit):
            if env.long or node in (c.a1, d.server):
                d.expect_access()
            else:
                Deployment.expect_access(d)
        connections = d.echo.total
        check()

    for node in c.authorities():
        expect(c.a1.status()["level"] == level, "the level waits for the last authority", c.a1.status())
        upgrade(node)
        # Leadership goes round, so that either version leads the other.
        for leader in c.authorities():
            make_leader(c, leader)
            enrolled.append(f"h{len(enrolled) + 1}")
            c.enroll(enrolled[-1], via=leader).stop()
        expect_replicas_agree(c)
        after(node)
    expect(wait_for_the_level(c.a1) > level, "the level rises after the last authority")
    for node in nodes:
        (upgrade_node or d.upgrade)(node)
        after(node)

    d.expect_unchanged(c.a2, but=("node", "token"))
    seen = {n["name"] for n in items(c.a1.cli("node", "list"))}
    expect(seen >= set(enrolled), "every host that was approved during the upgrade is a member", seen)
    d.expect_working(c.a3)
    c.a1.ok("grant", "delete", d.anas_grant["id"], "--yes")
    wait_until(lambda: sessions["Ana's session"].poll() is not None and d.echo.open == 0, "the session to end with its grant")
    expect_replicas_agree(c)
    for node in c.authorities():
        expect(node.ok("audit", "verify")["ok"] is True, f"the audit chain verifies on {node.name}")


def test_rolling_upgrade_from_81deef378_keeps_a_connection_into_a_subnet(env):
    """Each host is a network namespace. A TCP connection into a subnet stays open while both gateways are upgraded."""
    with using_release(env, "81deef378"):
        c = Site(env).bootstrap(authorities=3, nodes=1)
        for name in ("n5", "n6"):
            c.enroll(name)
        c.office("--address", SHARED)
        tunnel = c.connect()
    wait_until(lambda: reaches(c), "the subnet to be reachable")
    flow = c.peer(c.net.space_of("n1"), "flow", FAR, "--send")
    flow.stdout.readline()

    def upgrade_with_helper(node):
        node.stop()
        node.helper.kill()
        node.helper.wait()
        os.unlink(node.environment["RAP_NET_SOCKET"])
        socket = c.tunnels(node.prefix, node.name)
        wait_until(lambda: os.path.exists(socket), "the new rap-net to listen")
        node.rap = env.rap
        node.start()

    d = Deployment(env, "81deef378", c, c.n5)
    del d.objects["node"]  # The release is built without desktop workers, so the upgrade adds capabilities.
    for noun in ("peer", "feed", "access", "release", "sso"):  # Only a FeatureDeployment has such objects.
        del d.objects[noun]
    rolling_upgrade(d, (c.n5, c.n6, c.n1), upgrade_with_helper, lambda: comes(flow))
    tunnel.terminate()
    tunnel.wait()
    c.connect()
    wait_until(lambda: reaches(c), "the new client to reach the subnet")


def test_rolling_upgrade_from_81deef378_keeps_open_sessions_and_every_users_access(env):
    """Three authorities with every kind of object. A user, a guest and a requester have open sessions, among them a recorded shell,
    a shell with sudo, a recorded PostgreSQL session, a confirmed session, and sessions under label and wildcard grants. AccessMatrix
    compares every user's access to every resource on the first authority after its upgrade (with --long, on each), and again
    at the new level."""
    c = old_cluster(env, "81deef378", authorities=3, nodes=2)
    d = deploy(env, "81deef378", c)
    rolling_upgrade(d, (c.n2, *d.added_nodes, c.n1))


class KubernetesDeployment(PartialDeployment):
    def __init__(self, env, commit, kinds):
        self.lab = KubernetesLab(env)
        super().__init__(env, commit, old_cluster(env, commit, authorities=3, nodes=2), kinds)


def upgrade_during_recorded_sessions(env, commit):
    """Users work in recorded sessions with a real sshd, PostgreSQL, MariaDB and Kubernetes pod."""
    d = KubernetesDeployment(env, commit, (Recordings, PostgresDatabase, MariaDatabase, KubernetesExec))
    rolling_upgrade(d, (d.c.n2, d.c.n1))


def test_rolling_upgrade_from_81deef378_loses_no_data_of_ssh_database_and_kubernetes_sessions(env):
    upgrade_during_recorded_sessions(env, "81deef378")


def use_old_client(env, commit):
    """The release's program administers a new cluster, joins it as a node and reaches a resource."""
    c, echo, api, old = env.cluster(authorities=1, nodes=1), Echo(env), f"127.0.0.1:{free_port()}", env.release(commit)
    c.a1.stop()
    c.a1.start(args=("--api", api))
    wait_for_the_level(c.a1)
    c.a1.ok("resource", "create", "echo", "--node", "n1", "--protocol", "tcp", "--target", echo.target,
            "--allow-local", "on")
    c.a1.rap = old  # The daemon is the new version, and commands on its socket come from the release.
    with using_release(env, commit):
        n2 = c.enroll("n2")
    c.a1.ok("node", "role", "add", "n2", "relay-node", "--yes")
    wait_until(lambda: n2.roles() == ["relay-node"], "the old node to receive its role")
    for command in (("status",), ("cluster", "show"), ("node", "list"), ("node", "show", "n2"), ("audit", "verify")):
        r = run_rap(old, *command, "--data-dir", c.a1.dir)
        expect(r.rc == OK and r.out, f"the release prints `rap {' '.join(command)}`", r)
    for name, node in (("ana", c.n1), ("bob", n2)):
        with using_release(env, commit):
            r = Person(env, name, node).log_in(c.a1, "echo").rap("connect", "echo", "--stdio", stdin="hello\n")
        expect(r.rc == OK and r.out == "hello\n", f"the old client reaches the resource through {node.name}", r)

    # The login over HTTPS also works after the client is upgraded.
    laptop = Computer(env, program=old)
    code = c.a1.ok("user", "create", "olga", "--role", "platform_admin", "--grant", "echo")["code"]
    laptop.ok("login", f"https://{api}", "--code", code)
    laptop.environ["RAP_COMPUTER_IDLE"] = "10m"
    for group, laptop.program in (("berlin", old), ("paris", env.rap)):
        if laptop.program != old:
            status = laptop.ok("status", "--data-dir", f"{laptop.home}/.local/share/rap/demo", "-o", "json").json
            expect(os.path.samefile(f"/proc/{status['pid']}/exe", old), "the old background node answers the new client", status)
        laptop.ok("group", "create", group)
        expect(group in [g["name"] for g in items(laptop.rap("group", "list", "-o", "json"))], "a signed change")
        expect(laptop.ok("connect", "echo", "--stdio", stdin="hello\n").out == "hello\n", "a session from a laptop")


def test_upgraded_cluster_serves_a_client_of_81deef378(env):
    use_old_client(env, "81deef378")


# What would end the cluster, or the test, when it is not refused.
NOT_ASKED = {"authority.remove", "authority.demote", "authority.transfer", "fault.inject", "backup.create", "cluster.local_admin",
             "mirror.enable"}


def ask_for_everything(node, methods, about):
    """Each change that the API knows, about what there is and what there is not, twice: most is refused. Of a version before,
    that does not know a method, the answer is another refusal. How many there were, by code."""
    codes = collections.Counter()
    for m in methods:
        body = {k: SAID.get(k) for k in m.body} | MORE.get(m.name, {})
        query = "?" + "&".join(f"{k}={SAID.get(k)}" for k in m.query) if m.query else ""
        for thing in (about, about, NOT_THERE):
            said = {k: [thing] if k == "nodes" else thing if k == "node" else v for k, v in body.items()}
            status, answer, _ = node.api(m.http, re.sub(r"\{\w+\}", thing, m.path) + query, said or None, timeout=30)
            if status >= 400 and isinstance(answer, dict):
                codes[answer.get("code")] += 1
    return codes


def upgrade_after_refusals(env, commit):
    """The reason for a refusal is part of the state. The new version must therefore compute the same reason for old
    entries, which it replays when it starts, and for new entries while it runs beside the latest release."""
    c = old_cluster(env, commit, authorities=3, nodes=2)
    # The requests revoke these nodes. A revoked node of release 0.1.0 keeps dialling, which uses up the enrolment
    # budget of the loopback address.
    c.n1.stop()
    c.n2.stop()
    methods = [m for m in all_methods() if m.http != "GET" and m.path.startswith("/v1/") and m.name not in NOT_ASKED]
    refused = ask_for_everything(c.a1, methods, "n1")
    expect(sum(refused.values()) > 50 and len(refused) > 1, "refusals of many kinds", refused)
    expect_replicas_agree(c)
    if commit != releases()[-1]:
        del c.nodes["n1"], c.nodes["n2"]
        upgrade_at_once(c)
    for node in [a for a in c.authorities() if a.rap != env.rap]:
        upgrade(node)
        expect_replicas_agree(c)
        ask_for_everything(node, methods, "n2")
        expect_replicas_agree(c)
    for node in c.authorities():
        node.expect_running()
        node.ok("audit", "verify")
    wait_for_the_level(c.a1)
    expect_replicas_agree(c)
    c.enroll("n3")


def test_upgrade_from_abb2254_goes_on_after_refusals(env):
    upgrade_after_refusals(env, "abb2254")


def test_upgrade_from_c5a8116a_goes_on_after_refusals(env):
    upgrade_after_refusals(env, "c5a8116a")


def test_upgrade_from_87c776b1_goes_on_after_refusals(env):
    upgrade_after_refusals(env, "87c776b1")


def test_upgrade_from_76be9ee4_goes_on_after_refusals(env):
    upgrade_after_refusals(env, "76be9ee4")


def test_upgrade_from_81deef378_goes_on_after_refusals(env):
    upgrade_after_refusals(env, "81deef378")


def test_upgrade_replaces_a_leader_that_does_not_raise_the_level(env):
    """With --long, the other authorities depose it after five minutes. Otherwise it dies, which must not hold the level
    back either."""
    c = old_cluster(env, "81deef378", authorities=3, nodes=0)
    file = let_idle(env, c, c.a3)
    with open(file, "w", encoding="ascii"):
        pass
    upgrade(c.a1)
    upgrade(c.a2)
    s = c.a1.status()
    expect(c.leader() is c.a3 and s["level"] < s["level_known"], "all know a higher level, and a3 leads", s)
    if not env.long:
        c.a3.kill9()
    wait_for_the_level(c.a1, limit=420)
    c.wait_leader([c.a1, c.a2])
    expect(not env.long or "does not raise the schema level" in c.a1.log() + c.a2.log(), "why", c.a1.log()[-2000:])


def test_upgrade_survives_a_killed_leader_of_either_version(env):
    """The survivors are two authorities of the release, one of each version, and two upgraded ones."""
    c = old_cluster(env, "81deef378", authorities=3, nodes=0)

    def kill_leader(node):
        make_leader(c, node)
        c.settle()
        node.kill9()
        c.wait_leader()
        c.token(via=c.others(node)[0])
        node.start()
        c.one_digest()
    upgrade(c.a1)
    kill_leader(c.a1)
    kill_leader(c.a2)
    upgrade(c.a2)
    kill_leader(c.a3)


def test_upgrade_keeps_the_authority_set(env):
    """Nodes keep trusting the authority set that the oldest release made, and follow later changes to it."""
    c = old_cluster(env, "9e0db4a", authorities=3, nodes=1)

    def changes():
        return [(e["details"]["members"], e["actor_kind"]) for e in
                items(c.a1.cli("audit", "list", "--event-type", "authority_set_changed"))]
    before = changes()
    upgrade_at_once(c)
    expect(believes(c.n1, 3), "n1 still trusts three authorities")
    r = c.a1.cli("authority", "anchor", "--owner-dir", c.n1.dir, "--yes")
    expect(r.rc != 0, "not without the owner's key", r)
    c.a2.ok("authority", "anchor", "--owner-dir", c.owner_dir(), "--yes")
    for n in c.nodes.values():
        wait_until(lambda n=n: believes(n, 3), f"{n.name} to trust three authorities")
    # The authorities sign the next set themselves, and the owner's next anchor continues from that set.
    c.a1.ok("authority", "remove", "a3", "--yes", "--force")
    wait_until(lambda: believes(c.n1, 2), "n1 to trust two")
    c.a1.ok("authority", "anchor", "--owner-dir", c.owner_dir(), "--yes")
    expect(changes() == [*before, (3, "owner"), (2, "system"), (2, "owner")], "who signed each set", changes())
    wait_until(lambda: believes(c.n1, 2), "n1 to follow")
    c.enroll("n2")
    wait_until(lambda: believes(c.n2, 2), "a host that joins to trust them too")


def test_an_invalid_target_of_an_old_release_ends_a_connection_and_no_node(env):
    """Release 0.1.0 stored any text as a target: the longest that fits, and names that no resolver takes."""
    c = old_cluster(env, "c5a8116a", authorities=1, nodes=0)
    names = {"longest": "a" * 256, "label": f"{'b' * 64}.example:22", "dots": "a..b:22"}
    with using_release(env, "c5a8116a"):
        for name, target in names.items():
            offer(c.a1, name, c.a1, target, "ssh")
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    offer(c.a1, "db1", c.a1, Echo(env).target)
    ops = Person(env, "ops", c.a1).log_in(c.a1, "db1", *names)
    for name, target in names.items():
        refused = c.a1.cli("resource", "create", "new", "--node", "a1", "--protocol", "ssh", "--target", target)
        expect(refused.rc != OK and "not a host name" in refused.err, "a new resource cannot have that target", refused)
        failed = ops.rap("connect", name, "--stdio", stdin="x")
        expect(failed.rc != OK and failed.err.strip(), f"{name} is refused with a reason", failed)
    expect(ops.rap("connect", "db1", "--stdio", stdin="here").out == "here" and c.a1.process.poll() is None,
           "the node that dialled goes on")


def test_upgrade_turns_no_ssh_account_into_a_database_role(env):
    c, secrets = old_cluster(env, "87c776b1", authorities=1, nodes=1), os.path.join(env.folder, "secrets")
    pg = Postgres(env, tcp=True).start()
    pg.psql("CREATE ROLE reader LOGIN; CREATE ROLE dba LOGIN", db="postgres")
    keep_secret(secrets, "db", b"reader:one\n")
    restart_with(c.n1, "--secrets-dir", secrets)
    with using_release(env, "87c776b1"):
        offer(c.a1, "db1", c.n1, f"127.0.0.1:{pg.port}", "postgres", "--credential", "file:db")
        ana = Person(env, "ana", c.a1).log_in(c.a1)
        c.a1.ok("grant", "create", "--name", "all", "--user", "ana", "--resource", "*", "--login", "dba", "--record", "try")

    def query():
        return ana.rap("connect", "db1", "--", "psql", "-XAtw", "-U", "dba", "-d", "postgres", "-c", "SELECT current_user")

    expect((r := query()).out == "reader\n", "the release logs in with the secret's role", r)
    upgrade_at_once(c)
    policy = os.path.join(env.folder, "policy.yaml")
    write(policy, run_rap(env.rap, "export", "--policy", "prod", "--data-dir", c.a1.dir).out)
    c.a1.ok("apply", policy, "--adopt", "--yes")
    expect((grant := c.a1.ok("grant", "show", "all"))["ssh_only"] == "login,record", "the grant keeps its meaning", grant)
    shown = run_rap(env.rap, "grant", "list", "all", "--data-dir", c.a1.dir)
    expect(re.search(r"ssh.only +login,record", shown.out), "the text shows it too", shown)
    wait_until(lambda: query().out == "reader\n", "the node to serve the same role")

    keep_secret(secrets, "db", b"reader:one\ndba:two\n")
    c.a1.ok("grant", "set", "all", "--login", "dba")
    wait_until(lambda: query().out == "dba\n", "the node to log in with the grant's role")
    expect(re.search(r"ACCOUNTS.*\n.* dba\b", (r := ana.rap("ls")).out), "rap ls shows the role", r)


def test_upgrade_keeps_a_superuser_role_of_76be9ee4(env):
    c, secrets = old_cluster(env, "76be9ee4", authorities=1, nodes=1), os.path.join(env.folder, "secrets")
    pg = Postgres(env, tcp=True).start()
    pg.psql("CREATE ROLE reader LOGIN; CREATE ROLE app LOGIN; CREATE ROLE root LOGIN", db="postgres")
    keep_secret(secrets, "db", b"reader:one\napp:two\nroot:three\n")
    restart_with(c.n1, "--secrets-dir", secrets)
    policy = os.path.join(env.folder, "policy.yaml")
    write(policy, "{version: 1, policy: prod, grants: [{user: ana, resource: '*', login: [root]}]}")
    with using_release(env, "76be9ee4"):
        offer(c.a1, "db1", c.n1, f"127.0.0.1:{pg.port}", "postgres", "--credential", "file:db")
        ana = Person(env, "ana", c.a1).log_in(c.a1)
        c.a1.ok("apply", policy, "--yes")

    def query(role):
        return ana.rap("connect", "db1", "--", "psql", "-XAtw", "-U", role, "-d", "postgres", "-c", "SELECT current_user")

    upgrade_at_once(c)
    expect((grant := c.a1.ok("grant", "show", "ana/*"))["superuser_role"] is True, "the grant is marked", grant)
    wait_until(lambda: query("root").out == "root\n", "the stored grant to open its role")
    c.a1.ok("grant", "set", "ana/*", "--db-role", "app")
    wait_until(lambda: query("app").out == "app\n", "the node to open the new role")
    expect((r := query("root")).out == "", "the node refuses the Unix account", r)


def test_upgrade_keeps_ignoring_a_credential_that_9e0db4a_ignored(env):
    c = old_cluster(env, "9e0db4a", authorities=1, nodes=0)
    with using_release(env, "9e0db4a"):
        c.a1.ok("resource", "create", "db1", "--org", "acme", "--node", "a1", "--protocol", "mysql", "--target", Echo(env).target,
                "--credential", "file:db")
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    c.a1.ok("resource", "set", "db1", "--allow-local", "on")
    expect((db1 := c.a1.ok("resource", "show", "db1"))["credential_ignored"], "the resource shows it", db1)
    r = Person(env, "ana", c.a1).log_in(c.a1, "db1").rap("connect", "db1", "--stdio", stdin="hello")
    expect(r.out == "hello", "the resource is still a plain TCP service", r)
