"""Keys with the option command=, as Git forges install them, in sessions that must be recorded."""

import os
import pathlib
import select
import shutil
import socket
import subprocess

from access_tests import offer
from lib import OK, expect, items, wait_until
from services import make_key, talk
from ssh_recording_tests import ACCOUNT, FORCED_ACCOUNT, Client, disconnect, finished, open_session, played, recording_host, share_connection
from sshd_log import LoginJournal

# Like gitolite's shell, this runs nothing but Git.
FORGE = """#!/bin/sh
case $SSH_ORIGINAL_COMMAND in
git-*) exec git-shell -c "$SSH_ORIGINAL_COMMAND" ;;
echo) exec cat ;;
*) echo "forge for $1: ${SSH_ORIGINAL_COMMAND-nothing}"; exit 3 ;;
esac
"""
# Like GitLab's, this command knows the keys that are in no file.
LOOKUP = """#!/bin/sh
[ "$(id -un) $1 $2 $3" = "nobody a b {account} {fingerprint}" ] || exit 0
echo 'command="{forge} carol",no-port-forwarding,no-X11-forwarding,no-agent-forwarding,no-pty' "$4 $5"
exit $(cat {status})
"""
KEYS = {
    "alice": r'command="{forge} \"alice, a\"",no-port-forwarding,no-X11-forwarding,no-agent-forwarding,no-pty',
    "bob": 'restrict,pty,command="{forge} bob"',
    "files": 'restrict,command="internal-sftp -R"',
    "plain": "",
    "remote": 'from="192.0.2.1",command="{forge} remote"',
    "expired": 'expiry-time="20200101",command="{forge} expired"',
}


class Forge:
    """A host that requires recording, and a user whose grant allows no keyless login."""

    def __init__(self, env):
        c = env.cluster(authorities=1, nodes=1)
        self.admin = a1 = c.a1
        self.host = host = recording_host(env, a1)
        self.home = pathlib.Path(host.home)
        forge = f"{host.dir}/forge"
        host.write("forge", FORGE)
        os.chmod(forge, 0o755)
        self.keys = {name: make_key(f"{env.folder}/{name}") for name in (*KEYS, "carol")}
        self.public = {name: pathlib.Path(f"{path}.pub").read_text(encoding="utf-8") for name, path in self.keys.items()}
        for account in (ACCOUNT, FORCED_ACCOUNT):
            host.write(f"{account}/.ssh/authorized_keys",
                       "".join(f"{options.format(forge=forge)} {self.public[name]}" for name, options in KEYS.items()))
            (path := pathlib.Path(host.dir, account, ".ssh/authorized_keys")).chmod(0o600)
            shutil.chown(path, account)
        fingerprint = subprocess.check_output(["ssh-keygen", "-lf", self.keys["carol"]], text=True).split()[1]
        lookup = pathlib.Path(f"/proc/{host.process.pid}/root/mnt/lookup")
        lookup.write_text(LOOKUP.format(account=ACCOUNT, fingerprint=fingerprint, forge=forge, status=f"{host.dir}/status"), encoding="utf-8")
        lookup.chmod(0o755)
        host.write("status", "0")
        host.write("sshd_config.d/z.conf", f'LogLevel VERBOSE\nStrictModes yes\nMatch User {ACCOUNT}\n  AuthorizedKeysCommand /mnt/lookup "a b" %u %f %t %k\n'
                                           "  AuthorizedKeysCommandUser nobody\n")
        host.turn("on")
        offer(a1, "db1", a1, f"localhost:{host.port}", "ssh")
        a1.ok("resource", "set", "db1", "--record", "must")
        self.client = Client(env, "ana", c.n1, a1)
        a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", "none")
        self.client.configure()

    def options(self, key):
        return [*self.client.options, "-i", self.keys[key], "-o", "IdentitiesOnly=yes"]

    def ssh(self, key, *args, **kw):
        return self.client.person.run("ssh", *self.options(key), *args, **kw)

    def expect_refused(self, key, cause, account=ACCOUNT):
        r = self.ssh(key, f"{account}@db1", "true")
        expect(r.rc == 255 and r.out == "", "the key is refused", key, r)
        told = self.host.rap("ssh-server", "keys", account, *self.public[key].split()[:2])
        expect(cause in told.stderr, "root can learn the cause", cause, told)


def list_the_accounts(forge):
    """Until then, rap.conf is the same as that of release 0.3.0."""
    host = forge.host
    forge.expect_refused("alice", "--restricted-keys")
    host.add_account("git", 4010)
    pathlib.Path(host.node.dir, "recording-spool").mkdir(exist_ok=True)
    expect("ssh_restricted_keys_unset" in host.rap("doctor", "-o", "json").stdout, "doctor warns the owner of a forge")
    for invalid in ("", "*", "git,", "git,none", "git\nMatch all", "missing"):
        r = host.rap("ssh-server", "on", "--config", f"{host.dir}/sshd_config", "--restricted-keys", invalid)
        expect(r.returncode != OK and "--restricted-keys" in r.stderr, "an invalid list is refused", r)
    host.turn("on", "--restricted-keys", "git")
    forge.expect_refused("alice", "--restricted-keys")
    host.turn("on", "--restricted-keys", f"{FORCED_ACCOUNT},{ACCOUNT}")
    shown = host.rap("doctor", "--wide").stdout
    expect(f"{FORCED_ACCOUNT},{ACCOUNT}" in shown, "doctor shows the list", shown)


def compare_with_sshd(forge):
    """The key command authorizes the expired key too, so the event must not name the first key. The device's key adds no refusal."""
    device_key, = pathlib.Path(forge.client.person.home).glob(".config/rap/*.ssh")
    for cipher in ("aes128-gcm@openssh.com", "chacha20-poly1305@openssh.com"):
        expect(forge.ssh("expired", "-i", device_key, "-i", forge.keys["bob"], "-c", cipher, "db1", "x").rc == 3,
               "the last key logs in")
    for accepted, events in LoginJournal(forge.host, forge.admin).compare():
        expect([(e.get("method"), "key_fingerprint" in e) for e in events] == [("restricted_key", True) if accepted else (None, False)],
               "each login has one event", accepted, events)


def clone_and_push(forge):
    person = forge.client.person
    subprocess.run(["setpriv", "--reuid", ACCOUNT, "git", "init", "-q", "--bare", "-b", "main", forge.home / "repo"], check=True,
                   env={"PATH": os.environ["PATH"]})

    def git(key, *args):
        person.ok("git", "-c", "user.name=Ana", "-c", "user.email=ana@example.com", *args,
                  GIT_SSH_COMMAND=" ".join(["ssh", *forge.options(key)]))

    git("alice", "clone", "db1:repo", "first")
    pathlib.Path(person.home, "first/data").write_bytes(data := os.urandom(100000))
    git("alice", "-C", "first", "add", "data")
    git("alice", "-C", "first", "commit", "-m", "Add data")
    git("alice", "-C", "first", "push", "origin", "HEAD:main")
    git("carol", "clone", "db1:repo", "second")
    expect(pathlib.Path(person.home, "second/data").read_bytes() == data, "the clone has what was pushed")


def run_only_the_keys_command(forge):
    """One connection carries all requests, and outlives a restart of the node."""
    client, admin = forge.client, forge.admin
    wait_until(lambda: not items(admin.cli("session", "list")), "the previous sessions to close")
    plain_options, client.options = client.options, forge.options("alice")
    master = share_connection(client, "db1")
    client.options = plain_options
    session, shared = open_session(admin), ["-o", f"ControlPath={master.control}", "-o", "ProxyCommand=false"]
    for args, asked in ((["db1", "touch escaped"], "touch escaped"), (["-T", "db1"], "nothing"), (["db1", "internal-sftp"], "internal-sftp"),
                        (["-s", "db1", "sftp"], "/usr/lib/openssh/sftp-server")):
        r = forge.ssh("alice", *shared, *args, stdin="touch escaped\n")
        expect((r.rc, r.out.strip()) == (3, f"forge for alice, a: {asked}"), "only the key's command runs", args, r)
    r = forge.ssh("alice", *shared, "-tt", "db1")
    expect("PTY allocation request failed" in r.err, "no-pty applies", r)
    r = forge.ssh("alice", *shared, "-W", f"127.0.0.1:{forge.host.port}", "db1")
    expect(r.rc == 255 and r.out == "", "the key cannot forward", r)
    echo = client.start("ssh", *client.options, *shared, "db1", "echo", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    expect(talk(echo) == b"hello\n", "the command runs")
    admin.stop()
    admin.start()
    expect(talk(echo) == b"hello\n", "the command survives a restart of the node")
    echo.communicate()
    forge.host.write(f"{ACCOUNT}/.ssh/rc", "echo from-rc\n")
    expect(forge.ssh("alice", *shared, "db1", "x").out.startswith("from-rc\nforge"), "the key allows ~/.ssh/rc")
    disconnect(master)
    session = finished(admin, session)
    expect(session["recording_status"] == "complete" and "from-rc\r\nforge for alice, a: x" in played(admin, session)[0], "the recording", session)
    expect(any(c.get("command", "").endswith('"alice, a" # requested: touch escaped') for c in session["commands"]),
           "the audit log has both commands", session["commands"])

    r = client.person.rap("ssh", f"{ACCOUNT}@db1", "-i", forge.keys["bob"], "-tt", stdin="touch escaped\n")
    expect(r.rc == 3 and "forge for bob: nothing" in r.out and "from-rc" not in r.out, "restrict,pty allows only a terminal", r)
    r = client.person.run("sftp", *forge.options("files"), "-b", "-", "db1", stdin="get repo/HEAD\nput HEAD escaped\n")
    expect(os.path.exists(f"{client.person.home}/HEAD") and r.rc != OK, "a key for read-only sftp", r)
    expect(not (forge.home / "escaped").exists(), "no request of the client has run")


def distrust_the_data_directory(forge):
    """The daemon's user owns that directory, and can replace the links in it."""
    host, data = forge.host, pathlib.Path(forge.host.node.dir)
    os.lchown(data / "ssh-server", 4001, 4001)
    forge.expect_refused("alice", "does not belong to root")
    expect("does not belong to root" in host.rap("doctor").stdout, "doctor reports the link")
    host.turn("on")
    expect(forge.ssh("alice", "db1", "x").rc == 3, "`on` replaces the link, and keeps the list")
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(f"{host.dir}/other.sock")
        other.listen()
        (data / "use.sock").rename(data / "use.real")
        (data / "use.sock").symlink_to(f"{host.dir}/other.sock")
        host.rap("ssh-server", "keys", ACCOUNT, *forge.public["alice"].split()[:2])
        (data / "use.real").rename(data / "use.sock")
        expect(not select.select([other], [], [], 0)[0], "root follows no link to another socket")


def test_a_restricted_key_runs_only_its_command_under_the_recorder(env):
    forge = Forge(env)
    list_the_accounts(forge)
    clone_and_push(forge)
    run_only_the_keys_command(forge)
    forge.expect_refused("plain", "no option command=")
    forge.expect_refused("remote", "option from")
    forge.expect_refused("expired", "")
    compare_with_sshd(forge)
    forge.expect_refused("alice", "ForceCommand", FORCED_ACCOUNT)
    distrust_the_data_directory(forge)
    forge.host.write("status", "1")
    forge.expect_refused("carol", "cannot get the keys from /mnt/lookup")
    (forge.home / ".ssh").chmod(0o777)
    forge.expect_refused("alice", "StrictModes")
    forge.host.turn("on", "--restricted-keys", "none")
    forge.expect_refused("alice", "--restricted-keys")
