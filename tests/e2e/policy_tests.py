"""`rap export` and `rap apply` against running clusters. authority_policy_test has the rules of a plan."""

import os
import signal
import socket
import struct
import subprocess
import threading

import large_policy
from access_tests import offer
from idp_tests import Terminal, company, way_in
from lib import OK, clean_env, expect, free_port, items, parse_json, run_rap, wait_until
from services import Echo, Person, talk

INVALID, DENIED, CONFLICT, CANCELED, DRIFT = 2, 4, 5, 6, 8


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8", newline="") as f:
        f.write(text)


def test_no_policy_file_in_a_directory_is_skipped_silently(env):
    a1, folder = env.cluster(authorities=1, nodes=0).a1, os.path.join(env.folder, "policy")

    def plan():
        return a1.cli("apply", folder, "--dry-run")
    write(f"{folder}/main.yaml", "version: 1\npolicy: prod\nusers: {bob: {}}\n")
    write(f"{folder}/grants.JSON", '{"grants": {"web": {"user": "bob", "resource": "web-*"}}}')
    write(f"{folder}/README.md", "# Policy\n\nAsk the team: it reviews changes.\n")
    skipped = {"lock.json": '{"version": 1, "pins": []}', "package.json": '{"version": "1.0.0"}', "plan.json": "",
               "report.json": '{"tests": 3, "user": "ci"}', "state.json": '{"version": 4, "serial": 1, "resources": []}',
               "teams.yaml.txt": "teams: [", "teams.ymal": "teams: {dev: {}}",
               "tsconfig.json": '{\n  // Checks: all\n  "strict": true\n}'}
    for name, text in skipped.items():
        write(f"{folder}/{name}", text)
    done = plan()
    expect(done.rc == OK and [c["name"] for c in done.json["changes"]] == ["bob", "web"], "JSON is read", done)
    expect([w.split(" is skipped")[0] for w in done.json["warnings"]] == [f"{folder}/{name}" for name in skipped] and
           all(w in done.err for w in done.json["warnings"]), "a warning names each file that may be a policy", done)
    for text, message in (('{"grants": {', "expected"), ('{"grant": {}}', "grants.JSON:1: unknown key"),
                          ('{"teams": {}, "note": ""}', "unknown key"), ('{"grants": {}, "a": 1, "b": 2}', "unknown key"),
                          ('{"grants": [{"user": "bob", "resource": "*",\n"hours": "9:00-17:00 Mars/Base"}]}', "grants.JSON:2: grant"),
                          ('{"grants": [{"user": "bob", "resource": "*",\n"max-session": "1s"}]}', "grants.JSON:2: grant")):
        write(f"{folder}/grants.JSON", text)
        expect((done := plan()).rc == INVALID and message in done.err + done.out, f"{text} is refused with {message}", done)


def test_a_ci_job_reviews_and_applies_policy_files(env):
    """The workflow of docs/access/policy.md, with a session that stays open until a plan removes its grant."""
    api = f"127.0.0.1:{free_port()}"
    c, echo = env.cluster(authorities=1, nodes=0, run_args=("--api", api)), Echo(env)
    folder = os.path.join(env.folder, "policy")
    offer(c.a1, "db1", c.a1, echo.target)
    session = Person(env, "ana", c.a1).log_in(c.a1, "db1").start("connect", "db1", "--stdio")
    expect(talk(session) == b"hello\n", "the session is open")
    wait_until(lambda: items(c.a1.cli("session", "list")), "the session to be reported")
    keys = {name: c.a1.ok("user", "create", name, "--robot", "--role", role)["code"]
            for name, role in (("review", "auditor"), ("deploy", "cluster_admin"))}

    def local(rc, *args):
        r = run_rap(env.rap, *args, "--data-dir", c.a1.dir)
        expect(r.rc == rc, f"rap {' '.join(args)}: exit {r.rc} instead of {rc}", r.out, r.err)
        return r.out + r.err

    def job(account, rc, *args):
        environ = clean_env() | {"TMPDIR": env.folder, "RAP_KEY": f"https://{api}/#code={keys[account]}"}
        r = subprocess.run([env.rap, "robot", "run", env.rap, "apply", folder, *args], env=environ, text=True,
                           stdin=subprocess.DEVNULL, capture_output=True, timeout=90, check=False)
        expect(r.returncode == rc, f"{account} {args}: exit {r.returncode} instead of {rc}", r.stdout, r.stderr)
        return r.stdout, r.stderr

    exported = local(OK, "export", "--policy", "prod")
    write(f"{folder}/all.yaml", exported)
    write(f"{folder}/.github/ci.yml", "on: push\n")
    expect("add --adopt" in local(CONFLICT, "apply", folder, "--yes"), "existing objects need --adopt")
    local(INVALID, "apply", folder, "--adopt")  # no terminal and no --yes
    local(DRIFT, "apply", folder, "--check")
    expect("No access changes." in local(OK, "apply", folder, "--adopt", "--yes"), "adoption changes no access")
    local(OK, "apply", folder, "--check", "--strict")
    expect(local(OK, "export") == exported and talk(session) == b"hello\n", "the export is stable, and the session is open")
    expect(c.a1.ok("resource", "show", "db1")["policy_name"] == "prod", "a resource names its policy")

    write(f"{folder}/all.yaml", exported[:exported.index("grants:")])
    write(f"{folder}/dev/team.yml", "users: {ben: {}}\r\nteams: {dev: {members: [ben]}}\r\ngrants:\r\n  dev-db: {team: dev, resource: db2}\r\n")
    expect(f"{folder}/dev/team.yml:4: grant dev-db: there is no resource" in job("review", INVALID, "--dry-run")[1], "a typo has a line")
    write(f"{folder}/dev/team.yml", "users: {ben: {}}\nteams: {dev: {members: [ben]}}\ngrants: {dev-db: {team: dev, resource: db1}}\n")
    write(f"{folder}/tests.yaml", "tests:\n  - {user: ana, allow: [db1]}\n")
    out, _ = job("deploy", CONFLICT, "--prune", "--yes")
    expect("tests.yaml:2: user ana to db1: expected allow, got deny" in out and "closes 1 open session" in out, "a failed test", out)

    write(f"{folder}/tests.yaml", "tests:\n  - {user: ana, deny: [db1]}\n  - {team: dev, allow: [db1]}\n")
    plan = parse_json(job("review", OK, "--prune", "--dry-run", "-o", "json")[0])
    changes = [(g["resource"], g["teams"], g["users"], g["after"], g["closed_sessions"]) for g in plan["access_changes"]]
    expect(changes == [("db1", ["dev"], ["ben"], "allow", 0), ("db1", [], ["ana"], "deny", 1)], "the gains and losses", plan)
    job("review", DENIED, "--prune", "--yes")
    job("deploy", CONFLICT, "--yes", "--plan", plan["plan"])  # without --prune, the plan is another one
    expect(talk(session) == b"hello\n", "nothing has changed so far")
    job("deploy", OK, "--prune", "--yes", "--plan", plan["plan"][:12], "--reason", "commit 1a2b3c")
    wait_until(lambda: echo.open == 0, "the session to close")
    event = items(c.a1.cli("audit", "list", "--event-type", "policy_applied"))
    expect(any(e["actor_id"] == "user:deploy" and "commit 1a2b3c" in str(e["details"]) and plan["plan"] in str(e["details"]) for e in event),
           "the audit log has the plan and the reason", event)

    expect("belongs to policy prod" in local(OK, "grant", "delete", "dev-db"), "a manual change gets a warning")
    job("review", DRIFT, "--check")
    expect("deleted manually" in job("deploy", CONFLICT, "--prune", "--yes")[0], "the revocation stays")


def test_a_plan_shows_what_a_revert_restores_and_what_it_does_not(env):
    a1, path = env.cluster(authorities=1, nodes=0).a1, os.path.join(env.folder, "p.yaml")
    earlier = "users: {bob: {}}\nteams: {ops: {members: [bob]}}\n"

    def apply(objects):
        """Returns the plan as text and as JSON."""
        write(path, "version: 1\npolicy: prod\n" + objects)
        text = run_rap(env.rap, "apply", path, "--prune", "--dry-run", "--data-dir", a1.dir).out
        return text, a1.ok("apply", path, "--prune", "--yes")

    apply(earlier)
    a1.ok("team", "create", "oncall")
    a1.ok("team", "add", "oncall", "bob")
    a1.ok("peer", "offer", "site-b", "--team", "ops", "--url", "https://rap.hq.example")
    write(path, "version: 1\npolicy: prod\n")
    refused = run_rap(env.rap, "apply", path, "--prune", "--yes", "--data-dir", a1.dir)
    expect(refused.rc == CONFLICT and "the export to peer site-b" in refused.err, "a plan ends no export", refused)
    deleted = run_rap(env.rap, "team", "delete", "ops", "--data-dir", a1.dir)
    expect(deleted.rc == OK and "also ends the export to peer site-b" in deleted.err, "the command reports the export", deleted)
    text, plan = apply("")
    expect("teams: -oncall" in text, "the text of the plan", text)
    expect(plan["changes"][-1]["settings"] == {"teams": {"added": [], "removed": ["oncall"]}} and plan["not_restorable"] == [],
           "the JSON of the plan", plan)
    text, plan = apply(earlier)
    expect("teams: +oncall" in text and plan["changes"][0]["settings"]["teams"]["added"] == ["oncall"], "the plan of the revert", text, plan)
    expect("bob" in a1.cli("team", "show", "oncall").out, "bob is in the team again")

    a1.ok("user", "create", "carl")
    a1.ok("team", "add", "ops", "carl")
    lost = "the changes to team ops that were made outside the policy"
    text = run_rap(env.rap, "apply", path, "--overwrite", "--dry-run", "--data-dir", a1.dir).out
    plan = a1.ok("apply", path, "--overwrite", "--dry-run")
    expect(plan["not_restorable"] == [lost] and f"will not restore:\n  {lost}\n" in text, "a manual change", text, plan)


def test_the_name_of_an_sso_user_does_not_identify_the_account(env):
    site, a1, provider = company(env)
    expect(Terminal(env, name="laptop").sign_in(provider, "dev1", way_in(site))[0] == OK, "the account gets the name dev1")
    path = os.path.join(env.folder, "p.yaml")
    account, = next(o["sso_accounts"] for o in a1.ok("export")["objects"] if o["name"] == "dev1")

    def shows_account(rc, *args):
        r = run_rap(env.rap, *args, "--data-dir", a1.dir)
        expect(r.rc == rc and f"is the SSO account {account}" in r.out + r.err, f"rap {' '.join(args)} shows the account", r)

    write(path, "version: 1\npolicy: prod\nusers: {dev1: {roles: [auditor]}}\n")
    shows_account(CONFLICT, "apply", path, "--yes")
    shows_account(OK, "apply", path, "--adopt", "--dry-run")
    expect(len(a1.ok("apply", path, "--adopt", "--dry-run")["accepted_accounts"]) == 1, "the JSON plan lists the account")
    write(path, f"version: 1\npolicy: prod\nusers: {{dev1: {{sso: '{account}', roles: [auditor]}}}}\n")
    a1.ok("apply", path, "--yes")
    a1.ok("team", "create", "sre")
    for command in (("user", "role", "add", "dev1", "cluster_admin"), ("team", "add", "sre", "dev1"),
                    ("grant", "create", "--user", "dev1", "--resource", "db"), ("user", "code", "dev1"),
                    ("user", "reset", "dev1", "--yes")):
        shows_account(OK, *command, "--dry-run")
        shows_account(OK, *command)
    shows_account(CONFLICT, "user", "create", "dev1")


def test_a_plan_is_applied_once_although_its_leader_is_killed(env):
    """The leader dies after the preview, and then at later and later times after the confirmation."""
    c = env.cluster(authorities=3, nodes=0)
    path, names = os.path.join(env.folder, "p.yaml"), []
    for attempt, delay in enumerate((None, *(n / 50 for n in range(20))) if env.long else (None, 0.1)):
        names += [f"u{attempt}-{i}" for i in range(200)]
        write(path, "version: 1\npolicy: prod\nusers:\n" + "".join(f"  {name}: {{}}\n" for name in names))
        leader = c.wait_leader()
        follower = c.others(leader)[0]
        terminal, stdin = os.openpty()
        with subprocess.Popen([env.rap, "apply", path, "--data-dir", follower.dir], env=clean_env(), stdin=stdin,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as p:
            asked = b""
            while not asked.endswith(b"[y/N] ") and (byte := p.stderr.read(1)):
                asked += byte
            if delay is None:
                leader.kill9()
            os.write(terminal, b"y\n")
            if delay is not None:
                try:
                    p.wait(delay)  # the time of the fault varies; nothing depends on it
                except subprocess.TimeoutExpired:
                    pass
                leader.kill9()
            rest = p.stderr.read()
        os.close(terminal)
        os.close(stdin)
        expect(p.returncode == OK, "the CLI completes the plan with the new leader", asked, rest)
        leader.start()
        expect(not follower.ok("apply", path, "--check")["changes"], "the whole plan is applied")
        events = items(follower.cli("audit", "list", "--event-type", "policy_applied"))
        expect(len(events) == attempt + 1, "each plan is applied once", events)
    c.one_digest()


def apply_with_hook(env, authority, path, before_step):
    """Runs `rap apply` through a proxy for the authority's socket. The proxy calls before_step(n) before it forwards the
    n-th request to apply a step, and answers with a refusal instead if that returns False. If it returns a signal, the
    proxy first sends that to `rap apply`."""
    folder = os.path.join(env.folder, "proxy")
    os.makedirs(folder, exist_ok=True)

    def pump(source, destination):
        while data := source.recv(65536):
            destination.sendall(data)
        destination.shutdown(socket.SHUT_WR)

    def serve(listener):
        steps = 0
        while True:
            with listener.accept()[0] as client, socket.socket(socket.AF_UNIX) as server:
                if not (start := client.recv(65536)):
                    return
                action = before_step(steps := steps + 1) if start.startswith(b"POST /v1/policy/apply") else None
                if isinstance(action, signal.Signals):
                    os.kill(struct.unpack("3i", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0], action)
                elif action is False:
                    client.sendall(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 17\r\n\r\n{\"code\":\"denied\"}")
                    continue
                server.connect(os.path.join(authority.dir, "rap.sock"))
                server.sendall(start)
                answer = threading.Thread(target=lambda: [client.sendall(d) for d in iter(lambda: server.recv(65536), b"")])
                answer.start()
                pump(client, server)
                answer.join()

    with socket.socket(socket.AF_UNIX) as listener, socket.socket(socket.AF_UNIX) as last:
        listener.bind(address := os.path.join(folder, "rap.sock"))
        listener.listen()
        thread = threading.Thread(target=serve, args=(listener,))
        thread.start()
        r = run_rap(env.rap, "apply", path, "--yes", "--data-dir", folder, timeout=120)
        last.connect(address)
    thread.join()
    os.unlink(address)
    return r


def test_a_large_plan_is_applied_in_steps_and_completed_after_an_interruption(env):
    c, path = large_policy.start_cluster(env), os.path.join(env.folder, "p.yaml")
    leader = c.wait_leader()
    follower = c.others(leader)[0]
    text = large_policy.text(large_policy.Size(users=1400, teams=3, members=400, resources=20, grants=60), 0)

    write(path, text + "  last: {user: nobody, resource: r0}\n")
    r = run_rap(env.rap, "apply", path, "--yes", "--data-dir", follower.dir)
    expect(r.rc == INVALID and "grant last" in r.err, "a mistake in a late step is found", r.err)
    write(path, text + "tests: [{user: u1, deny: [deploy@r7]}]\n")
    r = run_rap(env.rap, "apply", path, "--yes", "--data-dir", follower.dir)
    expect(r.rc == CONFLICT and "policy test failed" in r.err, "a test covers the whole plan", r.err)
    expect(" steps. " not in r.out, "a plan that cannot be applied announces no steps", r.out[-500:])
    expect(not items(follower.cli("audit", "list", "--event-type", "policy_applied")), "neither plan applied a step")

    write(path, text)
    r = apply_with_hook(env, follower, path, lambda step: step < 2)
    expect(r.rc == DENIED and "partly applied: it stopped after step 1" in r.err, "a failure is reported", r.err)
    expect("0 removals and 0 edits are outstanding" in r.err, "this plan only adds", r.err)
    r = apply_with_hook(env, follower, path, lambda step: signal.SIGTERM)
    expect(r.rc == CANCELED and "was interrupted" in r.err and "after step 1" in r.err, "a signal stops it after the step", r.rc, r.err)
    r = apply_with_hook(env, follower, path, lambda step: step != 2 or follower.ok("team", "create", "other"))
    expect(r.rc == CONFLICT and "the cluster changed" in r.err and "after step 1" in r.err, "a concurrent change stops it", r.err)
    r = apply_with_hook(env, follower, path, lambda step: step != 2 or leader.kill9())
    expect(r.rc == OK and " steps. " in r.out, "the same command completes the plan, also with a new leader", r.out[-500:], r.err)
    expect(not follower.ok("apply", path, "--check")["changes"], "the whole plan is applied")
    leader.start()
    c.one_digest()


def test_a_leader_that_returns_during_a_large_plan_prepares_its_steps_again(env):
    """The other leader gives the users of its step other IDs than the first leader has prepared."""
    c, path = env.cluster(authorities=3, nodes=0), os.path.join(env.folder, "p.yaml")
    first = c.wait_leader()
    other, follower = c.others(first)
    users = [f"u{i}" for i in range(510)]
    write(path, large_policy.HEAD + "users:\n" + "".join(f"  {u}: {{}}\n" for u in users) +
          f"teams: {{t: {{members: [{', '.join(users)}]}}}}\n")

    def move_leader(request):
        # The third request repeats the second, which the new leader had not prepared.
        if (leader := {2: other, 4: first}.get(request)) and c.wait_leader() is not leader:
            follower.ok("authority", "transfer", leader.name, "--yes")
            c.wait_leader()

    r = apply_with_hook(env, follower, path, move_leader)
    expect(r.rc == OK and " steps. " in r.out, "one command completes the plan", r.err)


def test_the_steps_of_a_large_plan_need_the_signers_roles_before_any_is_applied(env):
    api, path = f"127.0.0.1:{free_port()}", os.path.join(env.folder, "p.yaml")
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", api)).a1
    keys = {role: a1.ok("user", "create", role.replace("_", "-"), "--robot", "--role", role)["code"]
            for role in ("auditor", "cluster_admin")}

    def job(role, rc, last_user, *args):
        write(path, large_policy.HEAD + "users:\n" + "".join(f"  u{i}: {{}}\n" for i in range(1100)) + f"  z: {last_user}\n")
        r = run_rap("env", f"TMPDIR={env.folder}", f"RAP_KEY=https://{api}/#code={keys[role]}", env.rap, "robot", "run",
                    env.rap, "apply", path, "-o", "json", *args)
        expect(r.rc == rc, f"{role} {args}: exit {r.rc} instead of {rc}", r.err)
        return r.json

    expect(job("auditor", OK, "{}", "--dry-run")["steps"] == 5, "an auditor previews the steps")
    job("auditor", DENIED, "{}", "--yes")
    expect(job("cluster_admin", DENIED, "{roles: [owner]}", "--yes")["applied_steps"] == 0, "the last step is refused first")
    plan = job("cluster_admin", OK, "{}", "--yes")
    events = items(a1.cli("audit", "list", "--event-type", "policy_applied"))
    expect(plan["applied_steps"] == 5 == len(events) and all(plan["plan"] in str(e) for e in events),
           "each step is audited as a part of the plan", events)


def test_a_policy_at_the_limits_of_a_cluster_causes_no_election(env):
    c = large_policy.start_cluster(env)
    elections = large_policy.exercise(env, c, large_policy.Size(long=True), report=print)
    expect(elections == 0, "no command causes an election", elections)
    c.one_digest()


def test_a_policy_sets_and_tests_the_terms_confirm_and_devices(env):
    a1, path = env.cluster(authorities=1, nodes=0).a1, os.path.join(env.folder, "policy.yaml")
    write(path, "version: 1\npolicy: prod\nusers: {ana: {}}\nresources: {web1: {protocol: ssh, node: a1}}\n"
                "grants: {prod: {user: ana, resource: web1, login: [root], confirm: 15m, devices: approved}}\n"
                "tests: [{user: ana, confirm: [root@web1], approved-device: [root@web1]}]\n")
    expect((done := a1.cli("apply", path, "--yes")).rc == OK, "the policy applies", done)
    for command in (("grant", "list"), ("grant", "who", "web1")):
        row = items(a1.cli(*command))[0]
        expect((row["confirm"], row["confirm_ms"], row["devices"]) == ("15m", 900000, "approved"), "both terms are listed", row)
    for value in ("0", "59s", "25h", "-1", "yes", ""):
        done = a1.cli("grant", "create", "--user", "ana", "--resource", "*", f"--confirm={value}")
        expect(done.rc == INVALID and "confirm" in done.err + done.out, f"--confirm {value} is refused", done)
    warning = "grant all opens root@web1 to ana without the --confirm and --devices of grant prod"
    done = a1.cli("grant", "create", "--name", "all", "--user", "ana", "--resource", "*", "--login", "root")
    expect(any(warning in w for w in done.json["warnings"]), "a grant that defeats the terms gets a warning", done)
    done = a1.cli("apply", path, "--dry-run")
    expect(done.rc == CONFLICT and len(done.json["failed_tests"]) == 2 and warning in done.err, "both tests fail", done)
