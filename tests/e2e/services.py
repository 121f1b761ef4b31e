"""What people reach through the fabric, and the people: a real sshd, a service that says what becomes of its
connections, and somebody with a home of their own who works on a node."""

import getpass
import http.server
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading
import time

from lib import OK, clean_env, expect, free_port, parse_json, wait_until, Result
from openssh import key_exchanges, sshd_command


def spawn(test, command, **kw):
    """A process that ends with the test at the latest."""
    p = subprocess.Popen([str(c) for c in command], preexec_fn=test.child_setup, **kw)
    test.helpers.append(p)
    return p


def offer(admin, name, node, target, protocol="tcp", *more):
    return admin.ok("resource", "create", name, "--node", node.name, "--protocol", protocol, "--target", target,
                    "--allow-local", "on", *more)


def keep_secret(folder, name, text, mode=0o600):
    os.makedirs(folder, mode=0o700, exist_ok=True)
    with open(os.open(os.path.join(folder, name), os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600), "wb") as f:
        f.write(text)
    os.chmod(f"{folder}/{name}", mode)


def make_certificate(folder, name, *more, days=3):
    """NAME.crt and NAME.key, self-signed or as `more` has it."""
    cert, key = (os.path.join(folder, f"{name}.{kind}") for kind in ("crt", "key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", str(days),
                    "-subj", f"/CN={name}", "-keyout", key, "-out", cert, *more], check=True, capture_output=True)
    return cert, key


def make_key(path):
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)
    return path


def with_password(env, password):
    """Before sshd's command: whoever runs the tests may log in there by this one, to a shell whose prompt is `here> `."""
    if password is None:
        return []
    library = os.path.join(os.path.dirname(env.rap), "tests", "libshadow.so")
    expect(os.path.exists(library), "tests/libshadow.so is built beside rap", library)
    hashed = subprocess.run(["openssl", "passwd", "-6", password], capture_output=True, text=True, check=True).stdout.strip()
    return ["env", f"LD_PRELOAD={library}", f"SHADOW={hashed}"]


class Sshd:
    """OpenSSH's server for the user who runs the tests; `key` opens it. environ: what logins there have."""

    def __init__(self, env, address="127.0.0.1", prefix=(), name="sshd", environ=None, port=None, key=None,
                 password=None, pam=False):
        self.dir = os.path.join(env.folder, name)
        self.port, self.log = port or free_port(), os.path.join(self.dir, "log")
        self.target = f"{address}:{self.port}"
        os.makedirs(self.dir)
        self.key = key or make_key(os.path.join(self.dir, "person"))
        if os.geteuid() == 0:
            os.makedirs("/run/sshd", mode=0o755, exist_ok=True)
        self.process = spawn(env, [
            *prefix, *with_password(env, password), *sshd_command(env), "-D", "-f", "/dev/null", "-h", make_key(f"{self.dir}/host"), "-p",
            self.port, "-E", self.log, "-o", f"ListenAddress={address}", "-o", "PidFile=none", "-o",
            f"AuthorizedKeysFile={self.key}.pub", "-o", "StrictModes=no", "-o", f"UsePAM={'yes' if pam else 'no'}",
            "-o", f"KexAlgorithms={key_exchanges(env)}",
            "-o", "Subsystem=sftp internal-sftp", "-o", f"PermitRootLogin={'yes' if password else 'prohibit-password'}",
            *(["-o", "ForceCommand=env 'PS1=here> ' bash --norc --noprofile -i"] if password else []),
            # Without SHLVL bash reads a .bashrc that is not ours.
            "-o", "SetEnv=" + " ".join(f"{k}={v}" for k, v in {"SHLVL": 1, "HOME": self.dir, **(environ or {})}.items())])
        wait_until(self.listens, "sshd to listen")

    def listens(self):
        expect(self.process.poll() is None, "sshd runs", self.tail())
        return "Server listening" in self.tail()

    def tail(self):
        if not os.path.exists(self.log):
            return ""
        with open(self.log, encoding="utf-8", errors="replace") as f:
            return f.read()[-2000:]


class Echo:
    """A service on loopback that sends back what comes, and knows when each connection ended."""

    def __init__(self, env):
        self.server = socket.create_server(("127.0.0.1", 0))
        self.target = f"127.0.0.1:{self.server.getsockname()[1]}"
        self.open, self.total, self.ended_at = 0, 0, None
        env.at_end.append(self.server.close)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, _ = self.server.accept()
            except OSError:
                return
            self.open += 1
            self.total += 1
            threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client):
        with client:
            try:
                while data := client.recv(65536):
                    client.sendall(data)
            except OSError:
                pass
        self.ended_at = time.monotonic()
        self.open -= 1


class Web:
    """A web server on loopback that says what it was asked; name: with a certificate for it, in self.ca."""

    def __init__(self, env, name=None):
        class Answers(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):  # pylint: disable=invalid-name
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                text = json.dumps({"path": self.path, "host": self.headers["Host"], "bytes": len(body)}).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_POST = do_GET

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answers)
        self.port = self.server.server_port
        if name is not None:
            self.ca = os.path.join(env.folder, f"{name}.pem")
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-addext",
                            f"subjectAltName=DNS:{name}", "-keyout", f"{self.ca}.key", "-out", self.ca],
                           check=True, capture_output=True)
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(self.ca, f"{self.ca}.key")
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        env.at_end.append(self.server.shutdown)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()


class Person:
    """A user of the cluster who works on `node`, with a home of their own.

    The POSIX build cannot use a host's node. With that program, the user has a client device in the node's network instead."""

    def __init__(self, env, name, node, home=None):
        self.env, self.name, self.node, self.prefix = env, name, node, node.prefix
        self.home = home or os.path.join(env.folder, "homes", f"{name}-{node.name}")
        os.makedirs(self.home, exist_ok=True)
        self.environ = clean_env() | {"LC_ALL": "C.UTF-8", "HOME": self.home, "RAP_DATA_DIR": node.dir,
                                      "XDG_CONFIG_HOME": os.path.join(self.home, ".config")}

    def log_in(self, admin, *grants):
        """As a new user with these grants."""
        code = admin.ok("user", "create", self.name, *(a for g in grants for a in ("--grant", g)))["code"]
        r = self.rap("login", *([admin.api_url()] if self.env.other_client else []), "--code", code)
        expect(r.rc == OK, f"{self.name} logs in", r)
        return self

    def as_nobody(self):
        """Another user of the host. Root only: the way to the node's socket is opened for it."""
        self.prefix = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        shutil.chown(self.home, "nobody")
        for path in (self.home, self.node.dir):
            while path != "/tmp":
                os.chmod(path, os.stat(path).st_mode | 0o011)
                path = os.path.dirname(path)
        return self

    def run(self, *command, stdin=None, timeout=60, **environ):
        """A program, as this person has it on their host."""
        done = subprocess.run([*self.prefix, *map(str, command)], capture_output=True, text=True,
                              errors="replace", check=False, timeout=timeout, input=stdin,
                              stdin=subprocess.DEVNULL if stdin is None else None, cwd=self.home,
                              env=self.environ | environ)
        return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)

    def ok(self, *command, **kw):
        r = self.run(*command, **kw)
        expect(r.rc == OK, f"{self.name}: {' '.join(map(str, command))}: exit {r.rc}", r.out, r.err)
        return r.out

    def rap(self, *args, **kw):
        return self.run(self.env.client, *args, **kw)

    def start(self, *args, **kw):
        """`rap` in the background, with pipes."""
        return spawn(self.env, [*self.prefix, self.env.client, *args], env=self.environ, cwd=self.home,
                     **{"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **kw})

    def connect(self, resource, *args):
        """The port of `rap connect`, once it is open; the process."""
        port = free_port()
        p = self.start("connect", resource, "--port", port, *args)
        line = p.stdout.readline().decode().strip()
        expect(line == f"127.0.0.1:{port}", f"{resource} has a port", line, p.poll())
        return port, p

    def ssh_config(self, sshd, program=None):
        """~/.ssh/config as `rap ssh-config` advises, in another place: OpenSSH asks no HOME for it."""
        names = self.run(program or self.env.client, "ssh-config")
        expect(names.rc == OK, "the names are told", names)
        path = os.path.join(self.home, "ssh_config")
        with open(f"{path}.rap", "w", encoding="utf-8") as f:
            f.write(names.out)
        with open(path, "w", encoding="utf-8") as f:
            f.write(f"Include {path}.rap\nHost *\n  User {getpass.getuser()}\n  IdentityFile {sshd.key}\n")
        return path


def force_https_fallback(node, api_port):
    """Restarts the node so that it reaches the cluster only through that port on loopback. Returns the node."""
    node.stop()
    node.start(args=("--https-fallback", f"always,https://127.0.0.1:{api_port}"))
    wait_until(lambda: node.status()["transport"] == "https", f"{node.name} to use the fallback")
    return node


def talk(p, text=b"hello\n"):
    """What a `rap connect --stdio` to an Echo says back."""
    p.stdin.write(text)
    p.stdin.flush()
    return p.stdout.read(len(text))
