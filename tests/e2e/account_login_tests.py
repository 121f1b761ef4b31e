"""Logins to personal accounts: how the account is chosen, when the node waits for the helper, and what a refused user is told."""

import pathlib
import signal
import time

from account_host import ANCHOR, AccountHost, Shell
from lib import DENIED, OK, expect, free_port, items, wait_until
from presence import Laptop, refusal_of
from services import Person, make_key
from ssh_host import ssh


class Scene:
    """A host web1 that has not opted in, with the ordinary account deploy."""

    def __init__(self, env):
        self.env, self.cluster = env, env.cluster(authorities=1, nodes=2)
        self.admin = self.cluster.a1
        self.host = AccountHost(env, self.cluster.n2)
        self.host.ok("useradd", "-m", "-p", "*", "deploy")
        self.host.publish(self.admin, "web1")
        self.seen = set()

    def user(self, name, logins="+me", *options):
        person = Person(self.env, name, self.cluster.n1).log_in(self.admin)
        self.admin.ok("grant", "create", "--name", name, "--user", name, "--resource", "web1", "--login", logins, *options)
        return person

    def events(self, kind):
        return [e for e in items(self.admin.cli("audit", "list")) if e["event_type"] == kind]

    def expect_account(self, done, account):
        expect(done.rc == OK and done.out.strip() == account and "rap:" not in done.err, f"a silent login to {account}", done)

    def expect_cause(self, done, reason, *words):
        """Returns the account in the audit event."""
        expect(done.rc == 255 and all(done.err.count(w) == 1 for w in words), f"{reason}: ssh names the cause and the fix", done)
        event, = wait_until(lambda: [e for e in self.events("ssh_login_denied") if e["subject_id"] not in self.seen], "the audit event")
        self.seen.add(event["subject_id"])
        expect(event["details"].get("reason") == reason, "the audit log has the cause", event)
        session, = wait_until(lambda: [s for s in self.admin.get("/v1/sessions")["items"] if s["id"] == event["subject_id"] and s["closed_at"]],
                              "the session to close")
        expect((session["outcome"], session["reason"]) == ("failed", reason), "the session has failed", session)
        return event["details"]["account"]


def resume_helper(host):
    host.signal_helper(signal.SIGCONT)
    host.helper.send_signal(signal.SIGCONT)  # nsenter stops when its child does.


def plain_ssh(person):
    config = pathlib.Path(person.home, "ssh_config")
    included = pathlib.Path(person.home, ".config/rap/ssh_config")
    wait_until(lambda: config.write_text(person.rap("ssh-config").out) and "_rap\n" in included.read_text(), "the account in ssh-config")
    return person.run("ssh", "-F", config, "-o", "BatchMode=yes", "web1", "id -un")


def test_a_refused_personal_account_names_its_cause(env):
    s = Scene(env)
    host, ana = s.host, s.user("ana")
    off = ("accounts_off", "personal accounts are off on web1", "ssh-server on --accounts on")
    s.expect_cause(ssh(ana, "web1"), *off)
    own = make_key(f"{env.folder}/own")
    host.ok("install", "-D", "-m", "644", f"{own}.pub", "/home/deploy/.ssh/authorized_keys")
    shown = ana.run("script", "-qec", f"{env.rap} ssh deploy@web1 -i {own} -o BatchMode=yes id -un", "/dev/null").out
    expect(shown.split() == ["deploy"], "a login with her own key stays silent, also in a terminal", shown)
    host.turn("on")
    expect(s.expect_cause(ssh(ana, "web1"), *off) == "ana_rap", "the event names the real account")

    host.turn("on", "--accounts", "on", "--uids", "80000-80009")
    s.expect_cause(ssh(ana, "web1"), "uid_outside_limits", "web1 does not allow your UID", "--uids")
    host.turn("on", "--uids", "70000-99999")
    down = ("helper_down", "rap-accounts on web1 is not running", "rap doctor")
    s.expect_cause(ssh(ana, "web1"), *down)

    host.ok("useradd", "-m", "-p", "*", "ana_rap")
    host.start_helper()
    collision = ("account_collision", "ana_rap is already in use on web1", "rap user renumber")
    s.expect_cause(ssh(ana, "web1"), *collision)
    s.expect_cause(plain_ssh(ana), *collision)
    s.admin.ok("user", "renumber", "ana")
    wait_until(lambda: host.passwd("ana2_rap"), "her new account")
    s.expect_account(ssh(ana, "web1"), "ana2_rap")

    host.ok("mount", "--bind", "/bin/false", "/usr/sbin/groupadd")
    s.expect_cause(ssh(s.user("bob"), "web1"), "account_failed", "could not create or unlock your account", "rap doctor")

    host.signal_helper(signal.SIGSTOP)
    s.expect_cause(ssh(s.user("cem"), "web1"), *down)
    resume_helper(host)

    s.admin.ok("cluster", "update", "--unix-uids", "70000-70001")
    s.expect_cause(ssh(s.user("dan"), "web1"), "uid_unassigned", "assigned you no UID", "--unix-uids")


def test_only_the_first_login_to_a_personal_account_waits_for_the_helper(env):
    s = Scene(env)
    host, ana, bob = s.host.opt_in(), s.user("ana", "+sudo,+me,deploy"), s.user("bob", "+me,deploy")
    s.expect_account(ssh(ana, "+me@web1"), "ana_rap")
    wait_until(lambda: [e["details"]["account"] for e in s.events("ssh_login_allowed")] == ["ana_rap"], "the real account in the audit log")

    host.signal_helper(signal.SIGSTOP)
    first = bob.start("ssh", "+me@web1", "-o", "BatchMode=yes", "id -un", text=True)
    wait_until(lambda: s.admin.ok("user", "show", "bob")["unix_uid"], "his lease")
    began = time.monotonic()
    s.expect_account(ssh(bob, "deploy@web1"), "deploy")
    s.expect_account(ssh(ana, "+me@web1"), "ana_rap")
    expect(time.monotonic() - began < 9 and first.poll() is None, "only his first login waits")
    resume_helper(host)
    expect(first.communicate(timeout=30)[0].strip() == "bob_rap", "it continues when the helper has answered")

    # The node reconnects by itself, and also waits for a connection that announces no account.
    host.stop_helper()
    s.expect_account(ssh(ana, "+me@web1"), "ana_rap")
    host.start_helper()
    cem = s.user("cem")
    s.expect_account(plain_ssh(cem), "cem_rap")


def test_a_personal_shell_closes_with_me_and_not_with_sudo(env):
    s = Scene(env)
    host, ana = s.host.opt_in("--sudo", "on"), s.user("ana", "+me", "--record", "must")
    for name, login in (("root", "+sudo"), ("shared", "deploy")):
        s.admin.ok("grant", "create", "--name", name, "--user", "ana", "--resource", "web1", "--login", login)
    personal, shared = Shell(ana, "+me@web1"), Shell(ana, "deploy@web1")
    shown = [shell.run("id -un").splitlines() for shell in (personal, shared)]
    expect([lines[-1] for lines in shown] == ["ana_rap", "deploy"], "both shells open", shown)
    session, = wait_until(lambda: [x for x in items(s.admin.cli("session", "list")) if x["recording_node_id"]], "one recording")
    wait_until(lambda: "ana_rap" in s.admin.cli("session", "watch", session["id"]).out, "the personal shell in it")
    wait_until(lambda: personal.run("sudo -n id -u") == "0", "sudo")
    s.cluster.n2.stop()
    s.cluster.n2.start()
    s.admin.ok("grant", "delete", "root")
    wait_until(lambda: "root" not in (personal.run("sudo -n id -un") or "").split(), "sudo to end")
    expect((shown := personal.run("id -un") or "").endswith("ana_rap"), "the shell outlasts +sudo and a restart of the node", shown)
    host.stop_helper()  # It would end the shell too.
    s.admin.ok("grant", "delete", "ana")
    wait_until(lambda: personal.run("true") is None, "the personal shell to close")
    expect((shared.run("id -un") or "").endswith("deploy"), "the other shell stays open")


def test_rap_ssh_asks_for_the_confirmation_of_me_while_a_group_needs_none(env):
    s, port = Scene(env), free_port()
    s.admin.stop()
    s.admin.start(args=("--api", f"127.0.0.1:{port}"))
    s.host.opt_in("--groups", "adm")
    laptop = Laptop(env).log_in(s.admin, port, "ana").enrol()
    for terms in (("+adm",), ("+me", "--confirm", "15m")):
        s.admin.ok("grant", "create", "--name", terms[0][1:], "--user", "ana", "--resource", "web1", "--login", *terms)
    for target in ("web1", "+me@web1", "ana_rap@web1"):
        done = ssh(laptop, target)
        expect(done.rc == DENIED and refusal_of(target) in done.err, f"{target} needs a confirmation", done)
    laptop.confirm("ana_rap@web1")
    s.expect_account(ssh(laptop, "web1"), "ana_rap")


def test_no_chained_key_command_runs_for_a_personal_account(env):
    s = Scene(env)
    kind, key = pathlib.Path(make_key(f"{env.folder}/own") + ".pub").read_text().split()[:2]

    def is_chained(account):
        return "chained" in s.host.ok("rap", "ssh-server", "keys", "--anchor", ANCHOR, "--data-dir", s.cluster.n2.dir, account, kind, key,
                                      "--", "/usr/bin/echo", "chained")
    s.host.turn("on")
    expect(is_chained("ana_rap"), "a host that never opted in reserves no name")
    for state in ("on", "off"):
        s.host.turn("on", "--accounts", state)
        expect(is_chained("deploy") and not is_chained("ana_rap"), f"with accounts {state}, the name is reserved")
