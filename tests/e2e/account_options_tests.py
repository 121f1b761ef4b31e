"""How a host's root opts in to personal accounts, and out again."""

import signal
import stat
import subprocess

from account_host import ANCHOR, AccountHost, Shell
from lib import CONFLICT, FAILED, NOT_FOUND, OK, USAGE, expect, wait_until
from services import Person, make_key
from ssh_host import ssh

LIMITS = ANCHOR + ".accounts"
CONFIG = "/etc/ssh/sshd_config"
DROP_IN = CONFIG + ".d/rap.conf"
RULES = "/run/rap-accounts/sudoers.d/rules"
ANA = "ana_rap"
OFF = {"accounts": "off", "sudo": "off", "groups": "none", "uids": None}
INVALID = (("--accounts", "yes"), ("--sudo", "on"), ("--groups", "adm"), ("--uids", "70000-70010"),
           ("--accounts", "off", "--sudo", "on"), ("--accounts", "on", "--sudo", ""),
           *(("--accounts", "on", "--groups", g) for g in ("", ",adm", "adm,", "adm,,tty", "a b", "$(id)", "adm," * 32 + "adm")),
           *(("--accounts", "on", "--uids", u) for u in ("70000", "999-2000", "60000-70000", "80000-70000", "70000-80000;id")))


def content(host, path):
    return host.path(path).read_bytes() if host.path(path).exists() else None


def limits_after(host, *options):
    shown = host.turn("on", *options, "-o", "json").json
    return {key: shown[key] for key in OFF}


def expect_refusal(host, rc, text, *options):
    before = [content(host, path) for path in (LIMITS, DROP_IN, ANCHOR)]
    done = host.rap("ssh-server", "on", *options)
    expect(done.rc == rc and text in done.err, f"{options} is refused with {text!r}", done)
    expect([content(host, path) for path in (LIMITS, DROP_IN, ANCHOR)] == before, f"{options} changes no file")


def doctor_says(host):
    return [(i["code"], i["text"]) for i in host.rap("doctor", "-o", "json").json["items"] if i["check"] == "personal_accounts"]


def host_with_ana(env, *options, more=""):
    c = env.cluster(authorities=1, nodes=1)
    host, ana = AccountHost(env, c.n1, more), Person(env, "ana", c.a1).log_in(c.a1)
    host.publish(c.a1, "web1")
    host.opt_in(*options)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+me,+sudo")
    expect((seen := ssh(ana, "web1")).out == f"{ANA}\n", "a keyless login", seen)
    return c, host, ana


def test_account_limits_are_checked_and_persist(env):
    host = AccountHost(env, env.cluster(authorities=1, nodes=0).a1)
    for options in INVALID:
        expect_refusal(host, USAGE, options[-2], *options)
    expect_refusal(host, NOT_FOUND, "no group absent", "--accounts", "on", "--groups", "adm,absent")
    host.ok("useradd", "gangsta_rap")
    expect_refusal(host, CONFLICT, "gangsta_rap would be locked out", "--accounts", "on")
    expect(limits_after(host, "--accounts", "off") == OFF and content(host, LIMITS) is None and b"_rap" not in content(host, DROP_IN),
           "a host that has never opted in has no limits, and reserves no names")
    host.ok("userdel", "gangsta_rap")

    wanted = {"accounts": "on", "sudo": "off", "groups": "none", "uids": "70000-99999"}
    expect(limits_after(host, "--accounts", "on") == wanted, "the defaults")
    file = host.path(LIMITS).stat()
    expect((file.st_uid, stat.S_IMODE(file.st_mode)) == (0, 0o644), "only root can change the limits", file)
    wanted |= {"sudo": "on", "groups": "adm,tty", "uids": "80000-80009"}
    expect(limits_after(host, "--sudo", "on", "--groups", "adm,tty", "--uids", "80000-80009") == wanted, "new limits")
    expect(limits_after(host, "--groups", "none") == wanted | {"groups": "none"}, "omitted options keep their values")
    said = host.turn("on")
    expect("sudo on, groups none, UIDs 80000-80009" in said.out and f"/mnt/rap-accounts {ANCHOR}" in said.err,
           "the command prints the limits, and how to run the helper", said)
    host.turn("off")
    expect(limits_after(host) == OFF, "accounts stay off after `ssh-server off`")
    expect(limits_after(host, "--accounts", "on") == wanted | {"sudo": "off", "groups": "none"}, "so does sudo")

    host.path(LIMITS).chmod(0o666)
    expect_refusal(host, CONFLICT, "other than root")
    host.path(LIMITS).chmod(0o644)
    host.path(LIMITS).write_bytes(b"\xc1")
    expect_refusal(host, CONFLICT, "is damaged")
    expect(limits_after(host, "--accounts", "on")["uids"] == "70000-99999", "--accounts replaces a damaged file")


def test_account_limits_need_an_sshd_that_applies_them(env):
    node = env.cluster(authorities=1, nodes=0).a1
    host = AccountHost(env, node)
    config = host.path(CONFIG).read_text()
    earlier = host.path(CONFIG + ".d/10-earlier.conf")
    for former in ((), ("--accounts", "on")):
        host.turn("on", *former)
        for setting in ("PasswordAuthentication yes", "AuthorizedKeysFile .ssh/keys", "TrustedUserCAKeys /etc/ssh/ca",
                        "AuthorizedKeysCommand /bin/true"):
            earlier.write_text(f"Match User *_rap\n{setting}\nAuthorizedKeysCommandUser nobody\n")
            expect_refusal(host, CONFLICT, f"sets {setting.split()[0]} for", "--accounts", "on", "--sudo", "on")
        earlier.unlink()
    for setting, advice in (("AllowUsers root", "AllowUsers includes *_rap"), ("AllowGroups adm", "AllowGroups includes *_rap"),
                            ("UsePAM no", "UsePAM yes")):
        expect(advice not in host.turn("on").err, "no advice without a cause")
        host.path(CONFIG).write_text(f"{setting}\n{config}")
        expect(advice in host.turn("on").err, f"advice on {setting}")
        host.path(CONFIG).write_text(config)

    # An earlier release has written rap.conf, and the node gives no proof for a first anchor.
    host.path(DROP_IN).write_text("Match Address 127.64.0.0/10\nAuthorizedKeysCommandUser nobody\n"
                                  f"AuthorizedKeysCommand /mnt/rap ssh-server keys --data-dir {node.dir} %u %t %k\n")
    for path in (ANCHOR, LIMITS):
        host.path(path).unlink()
    host.path(f"{node.dir}/use.sock").unlink()
    expect_refusal(host, CONFLICT, "trust anchor", "--accounts", "on")
    expect_refusal(host, CONFLICT, "trust anchor")


def test_a_personal_account_accepts_no_key_or_password(env):
    c, host, ana = host_with_ana(env, more="PasswordAuthentication yes\n")
    host.ok("useradd", "-m", "deploy")
    key, askpass = make_key(f"{env.folder}/own"), host.dir / "askpass"
    askpass.write_text("#!/bin/sh\necho secret\n")
    askpass.chmod(0o755)
    for account in (ANA, "deploy"):
        host.ok("install", "-D", "-m", "644", f"{key}.pub", f"/home/{account}/.ssh/authorized_keys")
        host.ok("chpasswd", stdin=f"{account}:secret\n")

    def logs_in(account, source, method):
        return subprocess.run(["ssh", "-F", "none", "-b", source, "-p", str(host.port), "-i", key, "-o", "IdentitiesOnly=yes",
                               "-o", f"PreferredAuthentications={method}", "-o", "StrictHostKeyChecking=no",
                               "-o", "UserKnownHostsFile=/dev/null", f"{account}@127.0.0.1", "id -un"],
                              env={"PATH": "/usr/bin", "SSH_ASKPASS": str(askpass), "SSH_ASKPASS_REQUIRE": "force"},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=30).stdout == f"{account}\n"
    for source in ("127.0.0.1", "127.64.0.7"):  # The node connects from the second network.
        for method in ("publickey", "password"):
            expect(logs_in("deploy", source, method), f"{method} from {source} opens another account")
            expect(not logs_in(ANA, source, method), f"{method} from {source} opens no personal account")

    bob = Person(env, "bob", c.a1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "bob", "--resource", "web1", "--login", "none")
    seen = {account: bob.rap("ssh", f"{account}@web1", "-i", key, "-o", "BatchMode=yes", "id -un").out for account in (ANA, "deploy")}
    expect(seen == {ANA: "", "deploy": "deploy\n"}, "the same through the node", seen)
    c.a1.ok("resource", "update", "web1", "--record", "must")
    wait_until(lambda: ssh(ana, "web1").out == f"{ANA}\n" and "from 127.63." in host.log(), "a recorded login")


def test_turning_accounts_off_locks_them_before_sshd_would_accept_their_keys(env):
    _, host, ana = host_with_ana(env, "--sudo", "on")

    def has_sudo():
        return b"70000" in (content(host, RULES) or b"")
    shell = Shell(ana, "web1")
    expect(shell.run("sudo -n id -u") == "0" and has_sudo(), "sudo works")
    said = host.turn("on", "--sudo", "off")
    expect(not has_sudo() and "supervisor" not in said.err, "the running helper has applied the limits when the command returns", said)
    host.turn("on", "--sudo", "on")
    host.turn("on", "--accounts", "off")
    expect(host.is_locked(ANA) and not has_sudo() and shell.run("true") is None, "--accounts off locks, and ends sudo and the shell")
    expect(host.helper.wait(30) == OK and b"User *_rap" in content(host, DROP_IN), "the helper exits, and the names stay reserved")

    host.opt_in("--sudo", "on")
    wait_until(lambda: not host.is_locked(ANA) and has_sudo(), "the node to reconnect, and the account to return")
    host.stop_helper(signal.SIGKILL)
    host.ok("mount", "--bind", "/bin/false", "/usr/sbin/usermod")
    done = host.rap("ssh-server", "off")
    expect(done.rc == FAILED and "may still be open" in done.err and content(host, DROP_IN), "a failure keeps rap.conf", done)
    host.ok("umount", "/usr/sbin/usermod")
    done = host.run("rap", "ssh-server", "off")  # rap.conf, and not the data directory, says whose accounts these are.
    expect(done.rc == OK and host.is_locked(ANA) and not has_sudo() and content(host, DROP_IN) is None, "off needs no running helper", done)


def test_a_mistaken_command_locks_no_personal_account(env):
    c, host, ana = host_with_ana(env)
    shell, before = Shell(ana, "web1"), content(host, LIMITS)
    expect(shell.run("id -un") == ANA, "her shell opens")
    done = host.rap(*c.n1.join_args(c.token("--auto-approve")[0], "--again"))
    expect(done.rc == CONFLICT and "stop the daemon" in done.err and content(host, LIMITS) == before, "a join that cannot begin", done)
    expect_refusal(host, CONFLICT, f"excludes the UID 70000 of {ANA}", "--uids", "80000-89999")
    expect(limits_after(host, "--uids", "70000-89999")["uids"] == "70000-89999", "the range may include more")
    expect(shell.run("id -un") == ANA, "her shell has stayed open")
    c.a1.ok("user", "disable", "ana")
    wait_until(lambda: host.is_locked(ANA), "her account to be locked")
    expect(limits_after(host, "--uids", "80000-89999")["uids"] == "80000-89999", "the range may exclude a locked account")


def test_doctor_reports_the_account_helper(env):
    c, host, _ = host_with_ana(env)

    def expect_doctor(code, text):
        wait_until(lambda: [(c, text in t) for c, t in doctor_says(host)] == [(code, True)], f"the check to give {code}")
    expect_doctor("account_refused", "UID 70000, or a part of it: sudo_off")
    host.turn("on", "--sudo", "on")
    expect_doctor("ok", "is running")
    host.path(ANCHOR).chmod(0o666)
    c.a1.ok("grant", "delete", "ana/web1")
    expect_doctor("accounts_helper_error", "other than root")
    host.path(ANCHOR).chmod(0o644)
    host.stop_helper()
    expect_doctor("accounts_helper_down", "does not answer")
    host.turn("on", "--accounts", "off")
    expect(doctor_says(host) == [], "there is no check while accounts are off")


def test_join_takes_account_limits_from_its_options_and_never_from_the_token(env):
    c = env.cluster(authorities=1, nodes=1)
    host = AccountHost(env, c.n1)
    token, _ = c.token("--auto-approve", "--publish-ssh", "--accounts", "on", "--sudo", "on")
    host.turn("on", "--accounts", "on")
    before = content(host, LIMITS)
    c.n1.stop()
    c.a1.ok("node", "revoke", "n1", "--reason", "cloned", "--yes")
    c.a1.ok("node", "remove", "n1", "--yes")

    def join(*options):
        return host.rap(*c.n1.join_args(token, "--again", *options))
    for rc, options in ((USAGE, ("--accounts", "on")), (USAGE, ("--ssh", "--uids", "1-2")), (NOT_FOUND, ("--ssh", "--groups", "absent"))):
        expect((done := join(*options)).rc == rc and content(host, LIMITS) == before, f"{options} is refused first", done)
    expect((done := join()).rc == OK and "are locked" in done.err, "the token is unused, and leaving locks the accounts", done)
    expect(limits_after(host) == OFF, "neither the token nor the former membership opts the host in")

    c.a1.ok("node", "revoke", "n1", "--reason", "cloned", "--yes")
    c.a1.ok("node", "remove", "n1", "--yes")
    token, _ = c.token()
    waiting = subprocess.Popen([*host.inside, "/mnt/rap", *c.n1.join_args(token, "--again", "--ssh", "--accounts", "on", "--groups", "adm"),
                                "--data-dir", c.n1.dir], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    c.approve(c.pending("n1"))
    expect(waiting.wait(30) == OK and limits_after(host)["groups"] == "adm", "the options apply after an approval")


def test_an_image_keeps_its_account_limits_when_it_joins(env):
    c = env.cluster(authorities=1, nodes=1)
    host, image = AccountHost(env, c.n1), ("--data-dir", "/var/lib/image")
    host.ok("mkdir", "-m", "700", image[1])
    host.ok("rap", "ssh-server", "on", "--accounts", "on", "--sudo", "on", *image)
    before = content(host, LIMITS)
    expect(content(host, ANCHOR) == b"" and before, "the image has limits and an empty anchor")
    host.start_helper()
    host.ok("rap", *c.add("clone").join_args(c.token("--auto-approve")[0], "--again"), *image)  # It has no membership to end.
    expect(content(host, ANCHOR) and content(host, LIMITS) == before and host.helper.poll() is None, "the join keeps both limits and helper")
