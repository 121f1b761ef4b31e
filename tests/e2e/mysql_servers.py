"""A MySQL or MariaDB server of a test's own, on loopback. If the test runs as root, the server runs as nobody."""

import os
import pwd
import shutil
import signal
import subprocess

from door_tests import make_certificate
from lib import CHECKOUT, LIBC, PR_SET_PDEATHSIG, NotRun, expect, free_port, wait_until

SMALL = ("--innodb-buffer-pool-size=16M", "--innodb-doublewrite=0", "--innodb-flush-log-at-trx-commit=0",
         "--innodb-use-native-aio=0", "--performance-schema=0")
# Only the table of connection attributes is needed.
ATTRIBUTES = ("--performance-schema=1", "--performance-schema-instrument=%=OFF", "--performance-schema-digests-size=0",
              "--loose-performance-schema-error-size=0")


def program(name):
    """MySQL's programs come from build-mysql/, because Debian installs MariaDB's under the same names."""
    path = os.path.join(CHECKOUT, "build-mysql/bin") if name.startswith("mysql") else "/usr/sbin:/usr/bin"
    if (found := shutil.which(name, path=path)) is None:
        raise NotRun(f"{name} is missing: run ./dev deps test")
    return os.path.realpath(found)


class Server:
    """`ca` is the path of the server's self-signed certificate."""

    daemon = client = dump = None
    options = ()

    def __init__(self, env):
        self.programs = {name: program(name) for name in (self.daemon, self.client, self.dump)}
        self.dir, self.port, self.process = os.path.join(env.folder, self.daemon), free_port(), None
        self.target, self.log_path = f"127.0.0.1:{self.port}", os.path.join(self.dir, "log")
        self.user = pwd.getpwnam("nobody") if os.geteuid() == 0 else None
        os.makedirs(self.dir)
        self.ca, self.key = make_certificate(self.dir, "server", "-addext", "subjectAltName=IP:127.0.0.1")
        if self.user:
            for path in (self.dir, self.key):
                os.chown(path, self.user.pw_uid, self.user.pw_gid)
            for path in (env.folder, os.path.dirname(env.folder)):
                os.chmod(path, os.stat(path).st_mode | 0o011)
        env.processes.append(self)
        self.run(self.initializer())
        expect(self.process.wait(120) == 0, f"{self.daemon} initializes its data", self.log()[-800:])

    def initializer(self):
        """The program and the options that create the system tables."""
        raise NotImplementedError

    def prepare_child(self):
        if self.user:
            os.setgroups([])
            os.setgid(self.user.pw_gid)
            os.setuid(self.user.pw_uid)
        LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)

    def run(self, command):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [command[0], "--no-defaults", f"--datadir={self.dir}/data", f"--tmpdir={self.dir}", *SMALL, *self.options,
                 *command[1:]], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.dir, preexec_fn=self.prepare_child)

    def start(self, tls=True):
        starts = self.log().count("ready for connections")
        self.run([self.programs[self.daemon], f"--port={self.port}", "--bind-address=127.0.0.1", f"--socket={self.dir}/socket",
                  "--local-infile", "--max-allowed-packet=64M", "--secure-file-priv=", *ATTRIBUTES,
                  *([f"--ssl-cert={self.ca}", f"--ssl-key={self.key}"] if tls else [])])
        wait_until(lambda: self.process.poll() is not None or self.log().count("ready for connections") > starts,
                   f"{self.daemon} to accept connections", limit=120)
        expect(self.process.poll() is None, f"{self.daemon} runs", self.log()[-800:])
        return self

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def cleanup(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def sql(self, statements):
        """Runs statements as the administrator, and returns their rows."""
        done = subprocess.run([self.programs[self.client], "--no-defaults", "-uroot", f"--socket={self.dir}/socket", "-BNe",
                               statements], capture_output=True, text=True, check=False, timeout=60)
        expect(done.returncode == 0, f"{self.client}: {statements[:80]}", done.stderr)
        return done.stdout.strip()


class MySQL(Server):
    daemon, client, dump = "mysqld", "mysql", "mysqldump"
    options = ("--mysqlx=OFF", "--skip-log-bin", "--innodb-redo-log-capacity=8M", "--auto-generate-certs=OFF",
               "--sha256-password-auto-generate-rsa-keys=OFF", "--caching-sha2-password-auto-generate-rsa-keys=OFF")

    def initializer(self):
        return [self.programs[self.daemon], "--initialize-insecure"]


class MariaDB(Server):
    daemon, client, dump = "mariadbd", "mariadb", "mariadb-dump"
    options = ("--innodb-log-file-size=8M",)

    def initializer(self):
        return [program("mariadb-install-db"), "--auth-root-authentication-method=normal", "--skip-test-db",
                "--skip-name-resolve"]
