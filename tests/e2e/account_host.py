"""A host for personal accounts: sshd with PAM, sudo, an unprivileged node and rap-accounts, with its own /etc, /home and processes."""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess

from lib import OK, Result, clean_env, expect, free_port, need_root, parse_json, wait_until
from openssh import replace_system_programs
from services import make_key, spawn

DAEMON_UID = 990
ANCHOR = "/etc/ssh/sshd_config.rap-anchor"
LISTENERS = "/var/lib/rap.accounts/sshd-listeners"
PATH = "/mnt:/usr/sbin:/usr/bin"
PROGRAMS = """set -e
mount -t tmpfs -o mode=755 tmpfs /mnt
cp "$2" /mnt/rap
[ ! -e "$2-accounts" ] || cp "$2-accounts" /mnt/rap-accounts
"""
SYSTEM = f"""mkdir /mnt/etc /mnt/work
mount -t overlay -o lowerdir=/etc,upperdir=/mnt/etc,workdir=/mnt/work overlay /etc
for folder in /home /run /var/lib /var/log /var/mail /var/spool; do
    mkdir -p $folder
    mount -t tmpfs -o mode=755 tmpfs $folder
done
rm -rf /etc/sudoers.d/* /etc/ssh/* /etc/cron.*/* /etc/crontab /etc/update-motd.d /etc/profile.d
mkdir -p /run/sshd /etc/ssh/sshd_config.d /etc/sudoers.d
sed -i -E '/^rap(-ssh)?:/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow
echo 'rap:x:{DAEMON_UID}:65534::/:/usr/sbin/nologin' >>/etc/passwd
echo 'rap:*:20000::::::' >>/etc/shadow
echo "127.0.0.1 localhost $HOSTNAME" >/etc/hosts
printf 'Defaults use_pty\\nroot ALL=(ALL:ALL) ALL\\n@includedir /etc/sudoers.d\\n' >/etc/sudoers
cp "$1/sshd_config" /etc/ssh
# The node stays in this mount namespace, whose /proc is the machine's. The inner shell is PID 1, and reaps orphans.
setpriv --pdeathsig KILL unshare --pid --fork --mount-proc --kill-child sh -c '/usr/sbin/sshd -D -E "$1/log"; exit' - "$1"
exit
"""


def child_of(pid):
    return int(wait_until(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text, f"a child of process {pid}").split()[0])


class AccountHost:
    """Restarts `node` as the user rap of a new host."""

    def __init__(self, env, node, more=""):
        need_root()
        self.env, self.node, self.port, self.helper = env, node, free_port(), None
        self.dir = pathlib.Path(env.folder, f"host-{node.name}")
        self.dir.mkdir()
        (self.dir / "log").touch()
        (self.dir / "sshd_config").write_text(
            f"Include /etc/ssh/sshd_config.d/*.conf\nPort {self.port}\nListenAddress 127.0.0.1\nUsePAM yes\n"
            f"HostKey {make_key(f'{self.dir}/host_key')}\nKexAlgorithms curve25519-sha256\nKbdInteractiveAuthentication no\n"
            f"Subsystem sftp /usr/lib/openssh/sftp-server\n{more}")
        script = PROGRAMS + "ln /mnt/rap /mnt/daemon\n" + replace_system_programs(env) + SYSTEM
        self.process = spawn(env, ["unshare", "--mount", "bash", "-c", script, "host", self.dir, env.rap], env=clean_env() | {"PATH": PATH})
        wait_until(lambda: "Server listening" in self.log(), "sshd to listen")
        self.init = child_of(child_of(self.process.pid))
        self.inside = ["nsenter", "-t", str(self.init), "-m", "-p"]
        self.move_node()

    def move_node(self):
        node = self.node
        node.stop()
        subprocess.run(["chown", "-R", f"{DAEMON_UID}:65534", node.dir], check=True)
        for folder in (pathlib.Path(node.dir), *pathlib.Path(node.dir).parents):
            if folder.is_relative_to(self.env.folder) or not folder.stat().st_mode & 0o001:
                folder.chmod(folder.stat().st_mode | 0o011)
        node.prefix = ["nsenter", "-t", str(self.process.pid), "-m", "setpriv", f"--reuid={DAEMON_UID}", "--regid=65534", "--clear-groups",
                       "--pdeathsig", "keep", "sh", "-c", 'shift; exec /mnt/daemon "$@"', "-"]
        node.start()

    def path(self, path):
        """A file of the host, for reading and writing from outside."""
        return pathlib.Path(f"/proc/{self.init}/root{path}")

    def log(self):
        expect(self.process.poll() is None, "sshd runs")
        return (self.dir / "log").read_text(errors="replace")

    def run(self, *command, stdin=""):
        """Runs a program as the host's root."""
        done = subprocess.run([*self.inside, *map(str, command)], capture_output=True, text=True, errors="replace", check=False,
                              timeout=60, input=stdin, env=clean_env() | {"PATH": PATH})
        return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)

    def ok(self, *command, **kw):
        done = self.run(*command, **kw)
        expect(done.rc == OK, f"{self.node.name}: {command}", done)
        return done.out

    def rap(self, *args):
        return self.run("rap", *args, "--data-dir", self.node.dir)

    def turn(self, way, *options):
        """Runs `rap ssh-server on` or `off`, which must succeed."""
        again = self.log().count("Server listening") + 1
        done = self.rap("ssh-server", way, *options)
        expect(done.rc == OK, f"rap ssh-server {way}", done)
        wait_until(lambda: self.log().count("Server listening") >= again, "sshd to read its configuration again")
        return done

    def opt_in(self, *options):
        self.turn("on", "--accounts", "on", *options)
        self.start_helper()
        return self

    def publish(self, admin, name, *options):
        admin.ok("resource", "create", name, "--node", self.node.name, "--protocol", "ssh", "--allow-local", "on",
                 "--target", f"localhost:{self.port}", *options)

    def start_helper(self, **environ):
        """Starts rap-accounts, and waits until it reports its first reconciliation, as systemd does."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, open(self.dir / "helper.log", "ab") as log:
            self.path("/run/notify").unlink(missing_ok=True)
            manager.bind(str(self.path("/run/notify")))
            manager.settimeout(0.05)
            self.helper = spawn(self.env, [*self.inside, "rap-accounts", ANCHOR], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                env=clean_env() | {"PATH": PATH, "NOTIFY_SOCKET": "/run/notify"} | environ)

            def is_ready():
                expect(self.helper.poll() is None, "rap-accounts runs", self.helper_log())
                with contextlib.suppress(TimeoutError):
                    return b"READY=1" in manager.recv(4096)
                return False
            wait_until(is_ready, "rap-accounts to be ready")

    def signal_helper(self, number):
        os.kill(child_of(self.helper.pid), number)

    def stop_helper(self, number=signal.SIGTERM):
        """Returns its exit status. No ExecStopPost follows."""
        self.signal_helper(number)
        return self.helper.wait(30)

    def helper_log(self):
        return (self.dir / "helper.log").read_text(errors="replace")

    def passwd(self, name):
        """The fields of an account in /etc/passwd, or None."""
        return next((f for line in self.path("/etc/passwd").read_text().splitlines() if (f := line.split(":"))[0] == name), None)

    def is_locked(self, name):
        return next(f for line in self.path("/etc/shadow").read_text().splitlines() if (f := line.split(":"))[0] == name)[7] != ""

    def processes(self):
        """(name, real UID) of each live process."""
        found = []
        for file in self.path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(OSError):  # It has exited.
                status = dict(line.split(":\t", 1) for line in file.read_text().splitlines() if ":\t" in line)
                if not status["State"].startswith("Z"):
                    found.append((status["Name"], int(status["Uid"].split()[0])))
        return found


class Shell:
    """An SSH session that stays open."""

    def __init__(self, person, whom):
        self.process = person.start("ssh", whom, "-o", "BatchMode=yes", "exec sh 2>&1", stderr=subprocess.STDOUT, text=True, bufsize=1)

    def run(self, command):
        """Returns the output of a command, or None if the session has ended."""
        lines = []
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(f"{{ {command}\n}} </dev/null; echo END\n")
            for line in self.process.stdout:
                if line.endswith("END\n"):
                    return ("".join(lines) + line.removesuffix("END\n")).strip()
                lines.append(line)
        return None
