"""Personal accounts on hosts with systemd, and the steps that the tests in namespaces and in a virtual machine share.

    a1          the authority, with an SSO provider on its loopback interface
    web1, web2  SSH hosts. The steps after the first login use web1.
    laptop      the client of ana.lopez"""

import re
import subprocess
import time
import types
import urllib.parse
from pathlib import Path

from hosts import Failure, die_with_parent, expect, in_parallel, init, items, reboot, wait_until  # first: it extends the import path
from account_host import Shell
from namespace_sockets import call_in
from oidc_profiles import PROFILES, ProfileProvider, SigningKey

USER, ACCOUNT, UID = "ana.lopez", "ana.lopez_rap", "70000"
HOME = f"/home/{ACCOUNT}"
HELPER = "rap-accounts.service"
RULES, INCLUDE = "/run/rap-accounts/sudoers.d/rules", "/etc/sudoers.d/rap"
DROP_IN = f"/etc/systemd/system/{HELPER}.d/test.conf"
AT_SPOOL = "install -d -o daemon -g daemon -m 1770 /var/spool/cron/atjobs /var/spool/cron/atspool; " \
           "install -o daemon -g daemon -m 600 /dev/null /var/spool/cron/atjobs/.SEQ"
LINGERING_UNIT = "[Service]\nExecStart=/bin/sleep 7004\n[Install]\nWantedBy=default.target\n"


class Lab:
    """`web1` may still be booting. An approval of `approval_s` must be long enough for a few commands there."""

    def __init__(self, t, web1, approval_s=60):
        self.t, self.web1, self.approval_s = t, web1, approval_s
        self.limit_s, self.shell, self.requests = web1.command_limit_s, None, 0
        self.a1, self.laptop = t.boot_installed("a1", "laptop")
        self.web2, = t.boot("web2")
        self.a1.run("mkdir", "/root/packages")
        for package in (t.deb, *(Path(t.portable).glob("rap-*-linux-*.deb") if t.portable else ())):
            self.a1.copy_in(package, "/root/packages")
        init(self.a1, "--api", f"{self.a1.ip}:7443", "--packages", "/root/packages")
        env = types.SimpleNamespace(folder=t.folder, at_end=t.fleet.at_end)
        self.provider = call_in(self.a1.space, lambda: ProfileProvider(env, PROFILES["keycloak"], SigningKey(env)))
        for command in (f"sso create corp --type keycloak --issuer {self.provider.issuer} --client-id rap",
                        "team create dev --from corp --group /dev", "team create sre",
                        "grant create --name dev --team dev --label env=staging --login +me",
                        "grant create --name dev-sudo --team dev --label env=staging --login +sudo --reviewers sre --max-session 1h"):
            self.a1.rap(*command.split())
        self.wait(lambda: [key for key in items(self.a1.rap("sso", "keys", "corp")) if key["state"] == "active"], "the provider's key")
        self.sign_in()
        web1.wait_up()

    def wait(self, condition, what):
        return wait_until(condition, what, self.limit_s, every=self.limit_s / 600)

    def start(self, *arguments, **options):
        """Starts `rap` on the laptop, with pipes."""
        process = subprocess.Popen(["nsenter", "-t", self.laptop.pid, "-a", "-r", "-w", "env", "-i", "HOME=/root", "PATH=/usr/bin",
                                    "timeout", str(5 * self.limit_s), "rap", *arguments], preexec_fn=die_with_parent,
                                   **{"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options})
        self.t.fleet.at_end.append(process.kill)
        return process

    def sign_in(self):
        root = self.a1.rap("trust", "show").json["roots"][0]["root_id"]
        login = self.start("login", f"https://{self.a1.ip}:7443", "--provider", "corp", "--root", root, text=True)
        address = next(found for line in login.stderr if (found := re.match(r"  (http\S+)$", line)))[1]
        request = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(address).query))
        self.provider.users = {request["redirect_uri"]: f"{USER}@corp.example"}
        output = login.communicate(self.provider.authorize(request)[1] + "\n")
        expect(login.returncode == 0, "the SSO login works", output)

    def sh(self, script):
        return self.web1.run("sh", "-ec", script).out.strip()

    def holds(self, condition):
        return self.web1.run("sh", "-c", condition, check=False).rc == 0

    def ssh(self, command, host="web1"):
        return self.laptop.run("rap", "ssh", host, "-o", "BatchMode=yes", command, timeout=self.limit_s).out.strip()

    def open_shell(self):
        self.wait(lambda: self.ssh("id -u") == UID, "a login")
        self.shell = Shell(self, "web1")
        expect(self.shell.run("id -u") == UID, "the shell opens")

    def has_sudo(self):
        return self.shell.run("sudo -n id -u") == "0"

    def has_rule(self):
        return self.holds(f"sudo -l -U {ACCOUNT} /bin/sh")

    def runs(self, number):
        """The steps mark each of their processes with the argument of `sleep`."""
        return self.holds(f"pgrep -f '^(/bin/)?sleep {number}$'")

    def is_locked(self):
        return self.sh(f"getent shadow {ACCOUNT}").split(":")[7] != ""

    def helper_pid(self):
        return self.sh(f"systemctl show --value -p MainPID {HELPER}")

    def override_helper(self, settings):
        self.web1.write(DROP_IN, f"[Service]\n{settings}\n")
        self.sh("systemctl daemon-reload")

    def approve_sudo(self, seconds):
        """Returns the request's id, and the time until the open shell has sudo."""
        self.requests += 1
        request = self.laptop.rap("access", "request", "web1", "--login", "+sudo", "--reason", f"INC-{self.requests}",
                                  "--for", f"{seconds}s", "--no-wait").json["id"]
        self.a1.rap("access", "approve", request, "--yes")
        began = time.monotonic()
        self.wait(self.has_sudo, "sudo in the open shell")
        return request, time.monotonic() - began

    def run_steps(self, steps):
        for step in steps:
            began = time.monotonic()
            try:
                step(self)
            except Failure:
                print(self.web1.log(), self.web1.run("journalctl", "-t", "rap-accounts", "-n", "40", check=False).out, sep="\n", flush=True)
                raise
            print(f"    {step.__name__}: {time.monotonic() - began:.0f} s", flush=True)


def install_with_the_opt_in(lab):
    line = lab.a1.rap("token", "create", "--publish-ssh", "--auto-approve", "--uses", "2", "--label", "env=staging",
                      "--accounts", "on", "--sudo", "on").json["install_command"]

    def install(host):
        host.write("/etc/hosts", f"127.0.0.1 localhost\n{host.ip} {host.name}\n")
        if host.run("test", "-d", "/var/spool/cron/atjobs", check=False).rc != 0:  # This machine's own system hides it.
            host.run("sh", "-ec", AT_SPOOL)
        host.run("sh", "-ec", "ssh-keygen -A; systemctl enable --now ssh cron atd")
        host.run("sh", stdin=line, timeout=2 * host.command_limit_s)
        host.run("systemctl", "is-active", HELPER)
    in_parallel(2, (lab.web1, lab.web2), install)
    lab.wait(lambda: len(items(lab.a1.rap("resource", "list"))) == 2, "the SSH resources")


def log_in_on_both_hosts(lab):
    for host in (lab.web1, lab.web2):
        expect(host.run("id", ACCOUNT, check=False).rc != 0, "the account does not exist before the first login")
        seen = lab.ssh("id -un; id -u; id -g; stat -c %a ~", host.name).split()
        expect(seen == [ACCOUNT, UID, UID, "700"], f"the first login on {host.name} works", seen)
    lab.laptop.write("/root/notes", "ana's notes\n")
    lab.laptop.run("rap", "scp", "/root/notes", "web1:notes", timeout=lab.limit_s)
    expect(lab.sh(f"cat {HOME}/notes") == "ana's notes", "scp works")


def record_a_session(lab):
    lab.a1.rap("resource", "set", "web1", "--record", "must", "--yes")
    lab.wait(lambda: lab.ssh("echo $(id -un) is recorded"), "a login")
    session, *_ = lab.wait(lambda: [s for s in items(lab.a1.rap("session", "list", "--all")) if s["recording_status"] == "complete"],
                           "the complete recording")
    expect(f"{ACCOUNT} is recorded" in lab.a1.run("rap", "session", "watch", session["id"]).out, "the recording has the output")
    lab.a1.rap("resource", "set", "web1", "--record", "off", "--yes")


def let_sudo_expire_without_the_cluster(lab):
    """Returns the time that the approval took to reach the shell."""
    lab.open_shell()
    expect(not lab.has_sudo(), "there is no sudo before the approval")
    began = time.monotonic()
    _, delay = lab.approve_sudo(lab.approval_s)
    lab.shell.run("setsid -f sleep 7001 >/dev/null 2>&1; sudo -n setsid -f sleep 7002 >/dev/null 2>&1")
    lab.wait(lambda: lab.runs(7001) and lab.runs(7002), "the processes of the user and of root")
    for host in (lab.a1, lab.web1):
        host.run("systemctl", "stop", "rap")
    expect(lab.has_rule(), "the rule does not need the cluster")
    lab.wait(lambda: not lab.runs(7002), "root's process to end")
    expect(time.monotonic() - began >= lab.approval_s - 1, "it lasts until the deadline")
    expect(lab.runs(7001) and not lab.has_rule(), "the rule ends, and the user's process stays")
    for host in (lab.a1, lab.web1):
        host.run("systemctl", "start", "rap")
    return delay


def revoke_sudo(lab):
    lab.open_shell()
    request, _ = lab.approve_sudo(3600)
    lab.shell.run("sudo -n setsid -f sleep 7002 >/dev/null 2>&1")
    lab.wait(lambda: lab.runs(7002), "root's process")
    lab.a1.rap("access", "revoke", request)
    lab.wait(lambda: not lab.runs(7002), "root's process to end")
    expect(not lab.has_sudo() and lab.shell.run("id -u") == UID, "the shell stays open, although its sshd runs as root")


def use_sudo_rs(lab):
    """Ubuntu has it in the place of sudo. Its rules have no deadline, so only systemd can end them without the helper."""
    if not lab.holds("command -v sudo-rs"):
        lab.t.skip_part("sudo-rs", "only Debian 13 has it")
        return
    lab.sh("ln -sf $(command -v sudo-rs) /usr/bin/sudo; ln -sf $(command -v visudo-rs) /usr/sbin/visudo")
    print("   ", lab.sh("sudo --version 2>&1"), flush=True)


def kill_and_freeze_the_helper(lab):
    lab.open_shell()
    lab.approve_sudo(3600)
    killed = lab.helper_pid()
    lab.sh(f"kill -KILL {killed}")
    lab.wait(lambda: lab.helper_pid() not in (killed, "0") and lab.has_sudo(), "the helper and the rule to return")
    lab.override_helper("RestartSec=1h")
    for signal in ("KILL", "STOP"):
        lab.sh(f"kill -{signal} {lab.helper_pid()}")
        lab.wait(lambda: not lab.holds(f"test -e {RULES}"), f"the rule to end after SIG{signal}")
        expect(lab.shell.run("sudo -n true 2>/dev/null || echo refused") == "refused", "the user has no sudo")
        lab.sh(f"sudo -n true; systemctl restart {HELPER}")
        lab.wait(lab.has_sudo, "the rule to return")
    lab.override_helper("")


def start_jobs(lab):
    lab.open_shell()
    lab.ssh(f"set -e; mkdir -p .config/systemd/user; printf '{LINGERING_UNIT}' >.config/systemd/user/job.service; "
            "systemctl --user enable job; echo '@reboot exec sleep 7005' | crontab -")
    lab.sh(f"loginctl enable-linger {ACCOUNT}")


def reboot_with_an_approval(lab):
    reboot(lab.web1)
    lab.web1.wait_started()
    ready = lab.web1.systemd_time("ActiveEnter", HELPER)
    for unit in ("cron", "atd", f"user@{UID}"):
        lab.wait(lambda unit=unit: lab.holds(f"systemctl is-active {unit}"), f"{unit} to start")
        expect(0 < ready <= lab.web1.systemd_time("InactiveExit", unit), f"the helper is ready before {unit} starts")
    lab.wait(lambda: lab.runs(7004) and lab.runs(7005), "the lingering unit and the cron job")
    lab.open_shell()
    lab.wait(lab.has_sudo, "the approval to apply again")


def offboard_without_a_lease(lab):
    lab.ssh("tmux new-session -d 'exec sleep 7003'")
    jobs, schedulers = [7003, 7004, 7005], ["cron"]
    if lab.holds("selinuxenabled"):
        lab.t.skip_part("at", "Debian's SELinux policy does not let at write to its spool")
    else:
        jobs.append(7006)
        schedulers.append("atd")
        lab.ssh("echo 'exec sleep 7006' | at now")
        lab.wait(lambda: lab.runs(7006), "the job of at")
        lab.sh("systemctl stop atd")
        lab.ssh("echo 'touch at-has-run' | at now")
    lab.wait(lambda: all(map(lab.runs, jobs)), "tmux, the lingering unit and the cron job")
    for lease in items(lab.a1.rap("lease", "list")):
        lab.a1.rap("lease", "revoke", lease["id"])
    lab.wait(lambda: lab.shell.run("true") is None and not lab.has_rule(), "the shell and sudo to end with the lease")
    expect(not items(lab.a1.rap("lease", "list")) and all(map(lab.runs, jobs)), "the jobs need no lease")

    lab.a1.rap("user", "disable", USER)
    lab.wait(lambda: lab.is_locked() and not lab.holds(f"pgrep -U {UID}"), "the account to be locked, and its processes to end")
    lab.wait(lambda: not lab.holds(f"test -e /var/lib/systemd/linger/{ACCOUNT}"), "lingering to end")
    lab.sh("rm /run/crond.reboot; systemctl restart cron atd")  # Both now try to start a job.
    for service in schedulers:
        lab.wait(lambda service=service: f"pam_unix({service}:account): account {ACCOUNT} has expired" in lab.sh("journalctl --boot"),
                 f"{service} to refuse the job")
    expect(not lab.holds(f"pgrep -U {UID} || test -e {HOME}/at-has-run"), "no job has started")


def enable_the_user_again(lab):
    lab.a1.rap("user", "enable", USER)
    lab.open_shell()
    expect(lab.shell.run("cat notes; crontab -l") == "ana's notes\n@reboot exec sleep 7005", "the home and the crontab are back")


def expect_locked_without_rap(lab):
    expect(lab.is_locked() and not lab.holds(f"pgrep -U {UID}"), "the account is locked, and its processes have ended")
    expect(not lab.holds(f"test -e {INCLUDE} || test -e {RULES} || pgrep -x rap-accounts"), "sudo has ended, and so has the helper")
    expect(lab.sh(f"sudo -n cat {HOME}/notes") == "ana's notes", "the home stays, and the host's own sudo works")
