"""A host with a real sshd for keyless SSH, in a mount namespace of its own."""

import os
import pathlib
import shutil
import subprocess

from lib import OK, expect, free_port, need_root, parse_json, wait_until
from openssh import key_exchanges, replace_system_programs
from services import make_key, spawn

# Root's own files, as on a host with the package: sshd runs nothing that others could change.
PREPARE = """set -e
mount --bind "$1/passwd" /etc/passwd
mount --bind "$1/group" /etc/group
mount -t tmpfs -o mode=755 tmpfs /mnt
cp "$2" /mnt/rap
"""
START = 'exec /usr/sbin/sshd -D -f "$1/sshd_config" -E "$1/log" "${@:3}"'


class Host:
    """An sshd as Debian configures it, with users `dev` and `ops` of its own, beside a node."""

    def __init__(self, env, node, first="", more="", options=(), name="host"):
        need_root()
        self.env, self.dir = env, os.path.join(env.folder, name)
        os.makedirs(f"{self.dir}/sshd_config.d")
        os.makedirs("/run/sshd", mode=0o755, exist_ok=True)
        with open("/etc/passwd", encoding="utf-8") as f:
            users = f.read()
        for i, account in enumerate(("dev", "ops")):
            home = f"{self.dir}/{account}"
            os.makedirs(f"{home}/.ssh")
            users += f"{account}:x:{4001 + i}:65534::{home}:/bin/sh\n"
            os.chown(home, 4001 + i, 65534)
            os.chown(f"{home}/.ssh", 4001 + i, 65534)
        self.write("passwd", users)
        with open("/etc/group", encoding="utf-8") as f:
            self.write("group", f.read())
        self.port = free_port()
        self.write("sshd_config", f"{first}Include {self.dir}/sshd_config.d/*.conf\nPort {self.port}\n"
                   f"ListenAddress 127.0.0.1\nHostKey {make_key(self.dir + '/host_key')}\nPidFile {self.dir}/pid\n"
                   "UsePAM no\nStrictModes no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n"
                   f"KexAlgorithms {key_exchanges(env)}\nAuthorizedKeysFile .ssh/authorized_keys\n{more}")
        self.use_node(node)
        script = PREPARE + replace_system_programs(env) + START
        self.process = spawn(env, ["unshare", "--mount", "bash", "-c", script, "host", self.dir, env.rap, *options])
        self.programs = pathlib.Path(f"/proc/{self.process.pid}/root/mnt")
        wait_until(lambda: "Server listening" in self.log(), "sshd to listen")

    def use_node(self, node):
        """Commands then run on this node's data directory, and other accounts can reach its socket."""
        self.node, path = node, node.dir
        while path not in ("/tmp", "/var/tmp"):
            os.chmod(path, os.stat(path).st_mode | 0o011)
            path = os.path.dirname(path)

    def share_accounts(self):
        """Restarts the node in sshd's mount namespace, so that both see the same accounts, as they do on a real host."""
        outer, self.node.prefix = self.node.prefix, ["nsenter", "-t", str(self.process.pid), "-m", *self.node.prefix]
        self.node.stop()
        self.node.start()
        self.node.prefix = outer

    def install(self, program):
        """Replaces the `rap` that sshd and root run. The daemon keeps its own."""
        os.replace(shutil.copy(program, self.programs / "next"), self.programs / "rap")

    def use_clock(self, clock):
        """Gives the key command the node's clock. sshd passes no environment to it."""
        shutil.copy(clock.environment["LD_PRELOAD"], self.programs / "clock.so")
        os.rename(self.programs / "rap", self.programs / "real")
        (self.programs / "rap").write_text(f'#!/bin/sh\nLD_PRELOAD=/mnt/clock.so CLOCKSKEW={clock.control} exec /mnt/real "$@"\n')
        (self.programs / "rap").chmod(0o755)

    def write(self, name, text):
        with open(os.path.join(self.dir, name), "w", encoding="utf-8") as f:
            f.write(text)

    def add_account(self, name, uid, shell="/bin/sh"):
        """Returns the account's home directory."""
        os.makedirs(home := f"{self.dir}/{uid}")
        os.chown(home, uid, 65534)
        with open(f"{self.dir}/passwd", "a", encoding="utf-8") as f:
            f.write(f"{name}:x:{uid}:65534::{home}:{shell}\n")
        return home

    def log(self):
        expect(self.process.poll() is None, "sshd runs")
        try:
            with open(f"{self.dir}/log", encoding="utf-8", errors="replace") as f:
                return f.read()
        except FileNotFoundError:
            return ""

    def rap(self, *args):
        """As root on that host."""
        done = subprocess.run(["nsenter", "-t", str(self.process.pid), "-m", "/mnt/rap", *args, "--data-dir", self.node.dir],
                              capture_output=True, text=True, check=False, timeout=30, stdin=subprocess.DEVNULL)
        return done

    def turn(self, way, *options):
        again = self.log().count("Server listening") + 1
        done = self.rap("ssh-server", way, *options, "--config", f"{self.dir}/sshd_config")
        expect(done.returncode == OK, f"rap ssh-server {way}", done)
        wait_until(lambda: self.log().count("Server listening") >= again, "sshd to read its configuration again")
        return done

    def plain_ssh(self, login, key, source=None):
        """Somebody who connects by themselves, with that key and no other."""
        bind = ["-b", source] if source else []
        return subprocess.run(["ssh", "-F", "none", *bind, "-p", str(self.port), "-i", key, "-o", "IdentitiesOnly=yes", "-o",
                               "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
                               f"{login}@127.0.0.1", "id -un"], capture_output=True, text=True, check=False, timeout=30)


class AnchoredHost(Host):
    """A host for tests of the SSH trust anchor."""

    def __init__(self, env, node):
        super().__init__(env, node, name=f"host-{node.name}")
        self.config, self.drop_in, self.anchor = (pathlib.Path(self.dir, "sshd_config" + end) for end in ("", ".d/rap.conf", ".rap-anchor"))
        self.inside = ["nsenter", "-t", str(self.process.pid), "-m"]

    def publish(self, admin, name, *grant, target=None):
        """Creates a resource on which the user ana may log in as dev."""
        admin.ok("resource", "create", name, "--node", self.node.name, "--protocol", "ssh", "--allow-local", "on",
                 "--target", target or f"localhost:{self.port}")
        admin.ok("grant", "create", "--user", "ana", "--resource", name, "--login", "dev", *grant)

    def expect_doctor(self, code):
        done = self.rap("doctor", "-o", "json")
        checks = [i for i in parse_json(done.stdout)["items"] if i["check"] == "ssh_anchor"]
        expect([i["code"] for i in checks] == [code], f"the check ssh_anchor gives {code}", checks or done)
        expect(code == "ok" or "rap ssh-server on" in checks[0]["next"], "the check names the command", checks)


def ssh(person, whom, *command):
    return person.rap("ssh", whom, "-o", "BatchMode=yes", *(command or ("id -un",)))


def key_of(person):
    folder = os.path.join(person.home, ".config", "rap")
    return os.path.join(folder, next(n for n in os.listdir(folder) if n.endswith(".ssh")))
