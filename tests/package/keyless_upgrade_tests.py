"""Hosts with keyless SSH get their SSH trust anchor in an upgrade, and keep it current: docs/reference/ssh.md#how-a-login-is-verified."""

import os

from hosts import expect, in_parallel, init, join, newest_deb, token, wait_until
from lib import NotRun, release_program
from update_tests import PROGRAMS

ANCHOR = f"{PROGRAMS}/ssh-anchor"


def release_deb(t, commit):
    if t.root is not None:
        raise NotRun("the release is packaged for this machine's own system, not for --root")
    return newest_deb(os.path.dirname(release_program(commit)))


def start_sshd(host):
    if host.run("test", "-x", "/usr/sbin/sshd", check=False).rc != 0:
        raise NotRun("openssh-server is not installed on the test hosts")
    host.run("sh", "-ec", "useradd --create-home deploy; ssh-keygen -A; systemctl restart ssh")
    host.rap("ssh-server", "on")


def grant_ssh(a1, host):
    a1.rap("resource", "create", f"ssh-{host.name}", "--node", host.name, "--protocol", "ssh")
    a1.rap("grant", "create", "--node", "a1", "--resource", f"ssh-{host.name}", "--login", "deploy")
    expect_login(a1, host)


def login(a1, host):
    return a1.run("rap", "ssh", f"deploy@ssh-{host.name}", "-o", "BatchMode=yes", "id -un", check=False)


def expect_login(a1, host):
    seen = login(a1, host)
    expect(seen.out == "deploy\n", "the login works", host.name, seen, host.run("journalctl", "-n", "20", "--no-pager").out)


def anchor_check(host):
    checks = (host.rap("doctor", check=False).json or {"items": []})["items"]
    return next((check for check in checks if check["check"] == "ssh_anchor"), {"code": None})


def expect_verified(a1, host):
    wait_until(lambda: anchor_check(host)["code"] == "ok", f"the anchor of {host.name} to be current", 60)
    expect_login(a1, host)


def test_an_upgrade_by_package_anchors_keyless_ssh(t):
    """0.3.0 has pinned the root CA for its updater, and 0.1.0 has not."""
    debs = release_deb(t, "76be9ee4"), release_deb(t, "76be9ee4"), release_deb(t, "c5a8116a")
    a1, pinned, unpinned = hosts = t.boot("a1", "n1", "n2")
    in_parallel(3, list(zip(hosts, debs)), lambda pair: pair[0].install(pair[1]))
    init(a1)
    for host in (unpinned, pinned):
        join(host, token(a1, "--auto-approve"))
        start_sshd(host)
        grant_ssh(a1, host)
    for host in hosts:
        host.install(t.deb)
        wait_until(host.healthy, "the upgraded host")
    expect_verified(a1, pinned)

    wait_until(lambda: "SSH trust anchor" in unpinned.run("journalctl", "-u", "rap-update@*").out, "the updater to refuse")
    check = anchor_check(unpinned)
    expect(check["code"] == "ssh_anchor_missing" and "sudo rap ssh-server on" in check["next"], "the doctor names the command", check)
    drop_in = unpinned.run("cat", unpinned.rap("ssh-server", "on").json["file"]).out
    expect("AuthorizedKeysCommandUser rap-ssh" in drop_in, "the key command has its own account", drop_in)
    expect_verified(a1, unpinned)

    before = pinned.run("sha256sum", ANCHOR).out
    a1.rap("trust", "rotate", "prepare", "--yes")
    wait_until(lambda: pinned.run("sha256sum", ANCHOR).out != before, "the updater to follow the rotation")
    for host in (pinned, unpinned):
        expect_verified(a1, host)

    expect(pinned.run("truncate", "-s9", ANCHOR, user="rap", check=False).rc != 0, "the daemon cannot change the anchor")
    pinned.run("truncate", "-s9", ANCHOR)
    expect(login(a1, pinned).rc == 255, "a damaged anchor admits no login")
    wait_until(lambda: "refused a keyless login" in pinned.run("journalctl", "-t", "rap").out, "the system log to give the cause")
    pinned.rap("ssh-server", "on", "--new-anchor")
    expect_verified(a1, pinned)


def test_an_image_turns_keyless_ssh_on_before_the_join(t):
    a1, n1 = hosts = t.boot("a1", "n1")
    in_parallel(2, hosts, lambda host: host.install(t.deb))
    start_sshd(n1)
    init(a1)
    a1.rap("trust", "rotate", "prepare", "--yes")
    join(n1, token(a1, "--auto-approve"))
    grant_ssh(a1, n1)
    expect_verified(a1, n1)

    a1.rap("resource", "delete", "ssh-n1", "--yes")
    a1.rap("node", "revoke", "n1", "--reason", "reinstalled", "--yes")
    a1.rap("node", "remove", "n1", "--yes")
    join(n1, token(a1, "--auto-approve"), "--again")
    grant_ssh(a1, n1)
    expect_verified(a1, n1)
