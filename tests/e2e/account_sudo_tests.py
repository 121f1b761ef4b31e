"""+sudo on a host with real sshd and sudo: when the rule applies, and which processes end with it."""

import os
import pathlib
import signal
import time

from account_host import LISTENERS, AccountHost, Shell
from lib import OK, NotRun, expect, free_port, wait_until
from services import Person, Sshd
from ssh_host import ssh

UID = 70000
RULES = "/run/rap-accounts/sudoers.d/rules"
INCLUDE = "/etc/sudoers.d/rap"
TRIXIE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rap/roots/trixie")
SUDO_RS = TRIXIE / "usr/lib/cargo/bin"
# Its pid changes faster than /proc can be listed. The lock shows that it still runs.
FORKER = """flock -F /run/forker perl -e '$SIG{TERM} = "IGNORE"; fork && exit while time - $^T < 60'"""


class Scene:
    """Ana has an open shell in her personal account on web1, and can request sudo."""

    def __init__(self, env, sudo="on", prepare=lambda host: None):
        self.cluster = env.cluster(authorities=1, nodes=1)
        self.admin, self.host = self.cluster.a1, AccountHost(env, self.cluster.n1)
        self.host.publish(self.admin, "web1")
        self.host.ok("sh", "-c", "for name in root-job user-job admin-job; do ln -s /usr/bin/sleep /mnt/$name; done")
        prepare(self.host)
        self.host.opt_in("--sudo", sudo, "--groups", "adm")
        self.ana = Person(env, "ana", self.admin).log_in(self.admin)
        self.admin.ok("team", "create", "sre")
        for name, *terms in (("me", "+me"), ("sudo", "+sudo", "--reviewers", "sre")):
            self.admin.ok("grant", "create", "--user", "ana", "--resource", "web1", "--name", name, "--login", *terms)
        self.shell = Shell(self.ana, "web1")
        expect((said := self.shell.run("cat /proc/self/loginuid") or "").endswith(str(UID)), "her shell opens with a login UID", said)

    def approve(self, duration="1h"):
        self.request = self.ana.rap("access", "request", "web1", "--login", "+sudo", "--reason", "incident", "--for", duration,
                                    "--no-wait", "-o", "json").json["id"]
        self.admin.ok("access", "approve", self.request, "--yes")

    def revoke(self):
        self.admin.ok("access", "revoke", self.request)

    def has_sudo(self):
        """Needs neither the shell nor the daemon."""
        return self.host.run("setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups", "sudo", "-n", "id", "-u").out == "0\n"

    def jobs(self):
        return {name for name, _ in self.host.processes() if name.endswith("-job")}

    def start_jobs(self, duration="1h"):
        """Gets an approval, and leaves a detached process of root and one of the user."""
        self.approve(duration)
        wait_until(lambda: self.shell.run("sudo -n id -u") == "0", "sudo in the open shell", limit=5)
        self.shell.run("{ sudo -n setsid -f /mnt/root-job 600; setsid -f /mnt/user-job 600; } >/dev/null 2>&1")
        wait_until(lambda: {"root-job", "user-job"} <= self.jobs(), "both jobs to start")

    def expect_end(self):
        wait_until(lambda: "root-job" not in self.jobs(), "root's process to end")
        expect(not self.host.path(RULES).exists() and not self.has_sudo(), "the rule is gone by then")
        self.reconcile()
        expect("user-job" in self.jobs(), "her own process stays", self.host.processes())

    def reconcile(self):
        """Returns once the helper has finished what it was doing, and one more reconciliation."""
        expect(self.host.stop_helper() == OK, "the helper exits normally", self.host.helper_log())
        self.host.start_helper()


def check_approval_and_revocation(s):
    expect(not s.has_sudo(), "she has no sudo at first")
    s.start_jobs()
    s.host.ok("sh", "-c", "setsid -f /mnt/admin-job 600 >/dev/null 2>&1")
    s.revoke()
    s.expect_end()
    expect("admin-job" in s.jobs(), "the administrator's process stays")
    expect(s.shell.run("sudo -n true 2>/dev/null || echo refused") == "refused", "her shell stays open, without sudo")


def check_other_ssh_servers(env, s):
    """Ana has +me,+sudo,+adm for a container's sshd, and for another address with the port of the host's."""
    targets = {"box1": f"localhost:{Sshd(env, name='box').port}", "box2": f"127.0.0.2:{s.host.port}"}
    s.admin.ok("grant", "create", "--user", "ana", "--label", "env=dev", "--login", "+me,+sudo,+adm")
    for name, target in targets.items():
        s.admin.ok("resource", "create", name, "--node", "n1", "--protocol", "ssh", "--allow-local", "on", "--target", target, "--label", "env=dev")
    expect("not its host's own sshd" in (done := ssh(s.ana, "box1")).err, "the error says why +me does not work", done)
    ssh(s.ana, "box2")
    s.admin.ok("grant", "create", "--user", "ana", "--resource", "web1", "--name", "marker", "--login", "+sudo")
    wait_until(s.has_sudo, "the helper to have a later configuration")
    s.admin.ok("grant", "delete", "marker")
    wait_until(lambda: not s.has_sudo(), "sudo to end with the host's own grant")
    s.host.path(LISTENERS).unlink()  # as on a host that 0.4.0 has set up
    s.reconcile()
    expect(s.host.ok("id", "-Gn", "ana_rap") == "ana_rap\n" and not s.has_sudo() and "user-job" in s.jobs(), "they change nothing on the host")


def check_moving_sshd(s):
    def move(old):
        s.host.ok("sed", "-i", f"s/^Port {old}$/Port {(new := free_port())}/", "/etc/ssh/sshd_config")
        return new

    def expect_account_at(port):
        s.admin.ok("resource", "update", "web1", "--target", f"localhost:{port}")
        expect((done := ssh(s.ana, "web1", "id -un")).out == "ana_rap\n" and "user-job" in s.jobs(), "her account and her job follow sshd", done)

    port = move(s.host.port)
    expect("sshd has moved" in s.host.turn("on").err, "the command names the next step")
    expect_account_at(port)
    port = move(port)
    s.host.ok("sh", "-c", "kill -HUP $(cat /run/sshd.pid)")  # without `rap ssh-server on`
    wait_until(lambda: f"port {port}." in s.host.log(), "sshd to listen again")
    expect_account_at(port)


def test_an_approval_gives_an_open_shell_sudo_until_it_is_revoked(env):
    s = Scene(env)
    check_approval_and_revocation(s)
    check_other_ssh_servers(env, s)
    check_moving_sshd(s)
    s.admin.ok("grant", "delete", "me")
    wait_until(lambda: s.host.is_locked("ana_rap") and "user-job" not in s.jobs(), "the other grants not to keep the account open")


def check_deadline_without_the_cluster(s):
    began = time.monotonic()
    s.start_jobs("15s")
    s.shell.process.communicate(timeout=20)  # Otherwise its proxy command waits for the node after the test.
    s.admin.stop()
    s.cluster.n1.stop()
    expect(s.has_sudo(), "sudo outlasts the daemon")
    wait_until(lambda: "root-job" not in s.jobs(), "root's process to end", every=0.1)
    expect(15 <= time.monotonic() - began < 20, "it ends at the deadline", time.monotonic() - began)
    s.expect_end()


def test_sudo_ends_at_its_deadline_without_authorities_and_daemon(env):
    check_deadline_without_the_cluster(Scene(env))


def test_sudo_ends_without_the_helper_and_its_restart_ends_only_what_has_expired(env):
    s = Scene(env)
    s.start_jobs("20s")
    expect(s.host.stop_helper() == OK and not s.has_sudo(), "a normal exit removes the rule")
    s.host.start_helper()
    expect(s.has_sudo() and "root-job" in s.jobs(), "a restart restores the rule, and ends no process")
    s.host.stop_helper(signal.SIGKILL)
    expect(s.has_sudo(), "a killed helper leaves the rule")
    wait_until(lambda: not s.has_sudo(), "sudo itself to end the rule", every=0.5)
    expect(s.host.path(RULES).exists() and "root-job" in s.jobs(), "nothing else has happened")
    s.host.path(RULES).unlink()  # as ExecStopPost does
    s.host.start_helper()
    expect(s.jobs() == {"user-job"}, "the next start ends root's process", s.jobs())


def test_the_end_of_sudo_ends_stubborn_processes_and_spares_sshd_and_cron(env):
    s = Scene(env)
    s.start_jobs()
    s.host.ok("mkdir", "-p", "/var/spool/cron/crontabs")
    s.host.ok("sh", "-c", "for i in $(seq 500); do sleep 600 & done >/dev/null 2>&1")  # A listing of /proc is stale by its end.
    expect((said := s.shell.run("sudo -n /usr/sbin/cron")) == "", "she starts cron", said)
    s.shell.run("""sudo -n setsid -f sh -c 'trap ": >/run/terminated" TERM; while :; do /mnt/root-job 600 & wait; done' >/dev/null 2>&1""")
    s.shell.run(f"sudo -n setsid -f {FORKER} >/dev/null 2>&1")

    def forker_runs():
        return s.host.run("flock", "-n", "/run/forker", "true").rc != OK
    wait_until(forker_runs, "the forking process to start")
    s.revoke()
    wait_until(lambda: not s.host.path(RULES).exists(), "the rule to end")
    s.host.stop_helper()  # It first finishes its one attempt.
    expect(not forker_runs() and s.jobs() == {"user-job"}, "all of root's processes have ended", s.host.processes())
    expect(s.host.path("/run/terminated").exists(), "SIGTERM came first")
    expect(("cron", 0) in s.host.processes() and s.shell.run("echo open") == "open", "cron and her session stay", s.host.processes())


def use_sudo_rs(host):
    """Debian 13's sudo runs with Debian 12's libraries, but its visudo does not."""
    loader = next(TRIXIE.glob("usr/lib/*/ld-linux-*"))
    host.ok("cp", "-p", SUDO_RS / "sudo", "/mnt/sudo-rs")
    host.path("/mnt/visudo-rs").write_text(f'#!/bin/sh\nexec {loader} --library-path {loader.parent} {SUDO_RS}/visudo "$@"\n')
    host.path("/mnt/visudo-rs").chmod(0o755)
    for path in ("/usr/bin/sudo", "/usr/sbin/visudo"):
        host.ok("mount", "--bind", f"/mnt/{os.path.basename(path)}-rs", path)


def test_sudo_rs_gives_and_ends_sudo_without_notafter(env):
    if not (SUDO_RS / "sudo").exists():
        raise NotRun("sudo-rs is missing: run packaging/root trixie")
    s = Scene(env, prepare=use_sudo_rs)
    check_approval_and_revocation(s)
    s.start_jobs()
    expect(s.host.path(RULES).read_text() == f"#{UID} ALL=(ALL:ALL) NOPASSWD: ALL\n", "the rule has no NOTAFTER")
    expect(s.host.stop_helper() == OK and not s.has_sudo(), "a normal exit removes the rule")
    s.host.ok("visudo", "-c")
    s.host.ok("rm", "-r", "/run/rap-accounts/sudoers.d")  # as after a reboot without tmpfiles
    expect(s.host.ok("sudo", "-n", "id", "-u") == "0\n", "the host's own rules still work")
    s.host.start_helper()
    s.revoke()
    s.expect_end()
    check_deadline_without_the_cluster(s)


def test_a_sudo_rule_that_cannot_work_is_reported_and_changes_no_file_of_the_host(env):
    own = "root ALL=(ALL) NOPASSWD: /usr/bin/id\n"
    s = Scene(env, prepare=lambda host: host.path(INCLUDE).write_text(own))
    host, sudoers = s.host, s.host.path("/etc/sudoers")

    def expect_failure(cause):
        wait_until(lambda: cause in host.helper_log(), f"the helper to log: {cause}")
        wait_until(lambda: "sudo_failed" in s.admin.cli("audit", "list").out, "the host's report")
        expect(not s.has_sudo() and s.shell.run("echo open") == "open", "the account works without sudo")

    s.approve()
    expect_failure("is not RAP's")
    host.turn("on", "--sudo", "off")
    s.reconcile()
    expect(host.path(INCLUDE).read_text() == own, "the host's file is neither replaced nor removed")
    host.stop_helper()
    host.path(INCLUDE).unlink()
    complete = sudoers.read_text()
    sudoers.write_text(complete.replace("@includedir", "# includedir"))
    host.opt_in("--sudo", "on")
    expect_failure("sudo ignores the rule")
    sudoers.write_text(complete)
    wait_until(s.has_sudo, "the helper to try again")
    written = host.path(RULES).stat()
    host.turn("on", "--groups", "adm")
    expect(host.path(RULES).stat().st_mtime_ns == written.st_mtime_ns, "an unchanged rule is not written again")
    host.turn("on", "--sudo", "off")
    wait_until(lambda: not host.path(INCLUDE).exists() and not s.has_sudo(), "the include and the rule to be removed")
