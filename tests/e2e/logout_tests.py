"""Logout revokes the device on the server, which closes everything that the device opened (decision 0115)."""

import http.server
import os
import pty
import shutil
import signal
import subprocess
import threading

from access_tests import CUT_S, offer
from browser import Browser
from computer_tests import Computer
from ingress_tests import APPS, Ingress, Wiki
from lib import OK, expect, free_port, items, wait_until
from services import Echo, Person, spawn, talk

REVOKED = "The cluster revoked this device"
UNCONFIRMED = "the cluster did not confirm the logout"
NEEDS_CODE = "needs a new invite code"


def serve_echo(env, authorities=1):
    """A cluster with the resource echo. Only a1 serves HTTPS."""
    port, echo = free_port(), Echo(env)
    c = env.cluster(authorities=authorities, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    c.wait_leader()
    offer(c.a1, "echo", c.n1, echo.target)
    return c, port, echo


def device_states(admin, login):
    return sorted(d["trust_state"] for d in items(admin.cli("device", "list")) if d["login"] == login)


def key_files(home):
    return [name for _, _, names in os.walk(home) for name in names if name.endswith(".key")]


def open_session(user):
    session = user.start("connect", "echo", "--stdio")
    expect(talk(session) == b"hello\n", "an open session")
    return session


def test_logout_revokes_the_device_and_closes_its_sessions(env):
    """A client device logs out over HTTPS, and a login on a host through its node. Neither user has a role."""
    c, port, echo = serve_echo(env, authorities=3)
    if c.wait_leader() is c.a1:
        c.a1.ok("authority", "transfer", "a2", "--yes")  # a1 must forward the request
    users = {"ana": Computer(env).log_in(c.a1, port, "ana", "echo"), "ben": Person(env, "ben", c.n1).log_in(c.a1, "echo")}
    second_device = Person(env, "ana", c.n1)
    expect(second_device.rap("login", "--code", c.a1.ok("user", "code", "ana")["code"]).rc == OK, "a second login")
    unaffected = open_session(second_device)
    for user in users.values():
        session = open_session(user)
        r = user.rap("logout")
        expect(r.rc == OK and REVOKED in r.err and NEEDS_CODE in r.err, "a confirmed logout", r)
        expect(session.wait(20) != OK and key_files(user.home) == [], "the session to fail, and no key to remain")
        wait_until(lambda: echo.open == 1, "the service's connection to close", CUT_S)
    expect(device_states(c.a1, "ana") == ["known", "revoked"] and device_states(c.a1, "ben") == ["revoked"], "revoked devices")
    expect(talk(unaffected) == b"hello\n", "the user's other device to stay connected")
    events = items(c.a1.cli("audit", "list", "--event-type", "device_revoked"))
    expect(sorted((e["actor_id"], e["details"]["reason"]) for e in events) == [("user:ana", "logout"), ("user:ben", "logout")],
           "audit events", events)
    c.settle()
    c.one_digest()


def test_a_copied_key_raises_an_alert_until_a_new_login_revokes_it(env):
    c, port, _ = serve_echo(env)
    ana, copy = Computer(env).log_in(c.a1, port, "ana", "echo"), Computer(env, "copy")
    device, = items(c.a1.cli("device", "list"))

    def alerts():
        return [a["next"] for a in items(c.a1.cli("alert", "list", "--status", "open")) if a["kind"] == "device_key_copied"]
    wait_until(lambda: not ana.nodes(), "the node to be stopped")
    shutil.rmtree(f"{ana.home}/.local/share/rap")
    original = open_session(ana)
    expect(not items(c.a1.cli("audit", "list", "--event-type", "device_key_copied")), "no alarm for a deleted data directory")

    shutil.copytree(f"{ana.home}/.config", f"{copy.home}/.config")
    stolen = open_session(copy)
    wait_until(lambda: alerts() == [f"rap device revoke {device['id']}"], "the alert")
    original.kill()
    wait_until(lambda: "rap device revoke" in ana.rap("connect", "echo", "--stdio").err, "the advice for the owner")
    ana.ok("ls")  # The advice relies on this.
    ana.ok("login", f"https://127.0.0.1:{port}", "--code", c.a1.ok("user", "code", "ana")["code"])
    expect(stolen.wait(60) != OK and copy.rap("ls").rc != OK, "the copy to lose its access")
    open_session(ana)
    wait_until(lambda: not alerts(), "the alert to end")


def test_a_new_login_at_a_host_revokes_the_previous_device(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    ana = Person(env, "ana", a1).log_in(a1)
    r = ana.rap("login", "--code", a1.ok("user", "code", "ana")["code"])
    expect(device_states(a1, "ana") == ["known", "revoked"] and ana.rap("ls").rc == OK, "only the new device to work", r)


def test_logout_on_a_terminal_asks_a_user_who_needs_a_new_code(env):
    c, port, _ = serve_echo(env)
    ana = Computer(env).log_in(c.a1, port, "ana")
    for answer, state in ((b"n\n", "known"), (b"y\n", "revoked")):
        master, terminal = pty.openpty()
        os.write(master, answer)
        logout = spawn(env, [env.client, "logout"], env=ana.environ, stdin=terminal, stderr=terminal)
        expect((logout.wait(60) == OK) == (state == "revoked"), "the exit code", logout.returncode)
        os.close(terminal)
        os.close(master)
        expect(device_states(c.a1, "ana") == [state] and bool(key_files(ana.home)) == (state == "known"), f"a {state} device")


def test_a_user_without_a_role_revokes_no_other_device(env):
    c, port, _ = serve_echo(env)
    first, second = Browser(port), Browser(port)
    first.log_in(c.a1.ok("user", "create", "ana")["code"])
    second.log_in(c.a1.ok("user", "code", "ana")["code"])
    path = f"/v1/devices/{second.ask('GET', '/v1/person')[1]['device_id']}/revoke"
    expect(first.ask("POST", path, {})[1].get("code") == "denied", "a refusal for another device")
    expect(second.ask("POST", path, {})[0] == 200, "a logout")
    expect(second.ask("GET", "/v1/person")[1].get("code") == "revoked", "the key to be refused afterwards")
    expect(first.ask("GET", "/v1/person")[0] == 200, "the other device to stay valid")


def test_a_disabled_user_logs_out_and_learns_only_the_device_id(env):
    c, port, _ = serve_echo(env)
    ana, browser = Computer(env).log_in(c.a1, port, "ana", "echo"), Browser(port)
    browser.log_in(c.a1.ok("user", "code", "ana")["code"])
    c.a1.ok("user", "role", "add", "ana", "auditor")
    c.a1.ok("user", "disable", "ana", "--yes")
    expect(browser.ask("GET", "/v1/person")[1].get("code") == "membership_disabled", "a refusal of the ordinary request")
    status, person = browser.ask("GET", "/v1/person?logout=true")
    expect(status == 200 and person["device_id"] and not any(person.get(key) for key in ("roles", "can", "resources")),
           "the device's id and no rights", person)
    expect(REVOKED in ana.ok("logout").err and device_states(c.a1, "ana") == ["known", "revoked"], "a revoked device")


def test_logout_without_a_quorum_deletes_the_key_and_warns(env):
    c, port, _ = serve_echo(env, authorities=3)
    users = [Computer(env, name).log_in(c.a1, port, name, "echo") for name in ("ana", "ben")]
    on_host = Person(env, "eve", c.n1).log_in(c.a1, "echo")
    sessions = [open_session(user) for user in users]

    def log_out(user):
        r = user.rap("logout", "--timeout", "3s")
        expect(r.rc == OK and UNCONFIRMED in r.err and "rap device revoke" in r.err, "a warning and exit code 0", r)
        expect(key_files(user.home) == [], "no key to remain")
    c.a2.stop()
    c.a3.stop()
    log_out(users[0])
    log_out(on_host)
    c.a1.stop()
    log_out(users[1])
    for session in sessions:
        expect(session.wait(20) != OK and b"you are logged out" in session.stderr.read(), "the client to stop waiting for its node")


def test_logout_of_a_service_account_job_keeps_the_key_valid(env):
    c, port, _ = serve_echo(env)
    key = c.a1.ok("user", "create", "ci", "--robot")["code"]
    environ = Computer(env).environ | {"RAP_KEY": f"https://127.0.0.1:{port}/#code={key}"}
    for jobs in (1, 2):
        r = subprocess.run([env.client, "robot", "run", "true"], env=environ, capture_output=True, text=True, timeout=60, check=False)
        expect(r.returncode == OK and NEEDS_CODE not in r.stderr, "a job", r.stderr)
        expect(device_states(c.a1, "ci") == ["revoked"] * jobs, "the job's device to be revoked")
    p = subprocess.Popen(["nohup", env.client, "robot", "run", "sh", "-c", "echo started; exec cat"], env=environ, start_new_session=True,
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    env.at_end.append(p.stdin.close)
    expect(p.stdout.readline() == b"started\n", "a job under nohup")
    os.killpg(p.pid, signal.SIGHUP)
    expect(talk(p) == b"hello\n", "the job to survive a hangup")
    p.terminate()
    expect(p.wait(60) == 128 + signal.SIGTERM and device_states(c.a1, "ci") == ["revoked"] * 3, "a cancelled job to log out", p.returncode)


def serve_wiki(env, site):
    """Publishes a web application for each authority behind the ingress node. Returns {resource: id of the authority}."""
    c = site.cluster
    wiki = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Wiki)
    wiki.handle_error = lambda *_args: None  # connections end with the session
    wiki.daemon_threads = True
    threading.Thread(target=wiki.serve_forever, daemon=True).start()
    env.at_end.append(wiki.shutdown)
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    apps = {f"wiki-{a.name}": a.id for a in c.authorities()}
    for name in apps:
        offer(c.a1, name, c.n2, f"127.0.0.1:{wiki.server_port}", "http")
    wait_until(lambda: site.state() == ["n1: open"], "the ingress node")
    return apps


def test_console_sign_out_closes_web_applications_of_earlier_sign_ins(env):
    site = Ingress(env, authorities=1)
    a1 = site.cluster.a1
    app, = serve_wiki(env, site)
    codes = {login: [a1.ok("user", "create", login, "--grant", app)["code"]] for login in ("ana", "ben")}
    codes["ana"] += [a1.ok("user", "code", "ana")["code"] for _ in range(5)]
    seen = site.browse("logout_earlier", app=f"https://{app}.{APPS}:{site.port}/",
                       links={login: [f"{site.url}/#code={code}" for code in own] for login, own in codes.items()})
    expect(seen["afterTimeout"] == seen["afterFailure"] == 200, "an open application until its device is revoked", seen)
    states = device_states(a1, "ana") + device_states(a1, "ben")
    expect(states == ["revoked"] * 7, "every device of the browser to be revoked", states)


def test_console_sign_out_closes_web_applications_on_every_authority(env):
    site = Ingress(env)
    c = site.cluster
    apps = serve_wiki(env, site)
    codes = [c.a1.ok("user", "create", "ana", *(word for name in apps for word in ("--grant", name)))["code"],
             c.a1.ok("user", "create", "eve", *(word for name in apps for word in ("--grant", name)))["code"]]
    other = c.a1.ok("user", "create", "ben")["code"]
    seen = site.browse("logout", links=[f"{site.url}/#code={code}" for code in codes], otherUser=f"{site.url}/#code={other}",
                       apps=[{"url": f"https://{name}.{APPS}:{site.port}/", "authority": at} for name, at in apps.items()])
    expect(seen["before"] == [200] * 3, "open applications", seen["before"])
    entries = {s["entry_node_id"] for s in items(c.a1.cli("session", "list", "--all")) if s["login"] == "ana"}
    expect(entries == set(apps.values()), "a session on each authority", entries)
    expect([device_states(c.a1, login) for login in ("ana", "eve", "ben")] == [["revoked"], ["revoked"], ["known"]], "device states")
    expect("did not confirm the sign-out" in seen["warning"] and "rap device revoke" in seen["warning"], "a warning", seen["warning"])
