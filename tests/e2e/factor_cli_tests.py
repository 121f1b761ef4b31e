"""What a person decides from afar is confirmed with their password; and it signs them in on a new machine."""

import os
import pty
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import termios
import threading
import time

from api_tests import PORT, Laptop
from lib import CONFLICT, DENIED, OK, USAGE, clean_env, expect, free_port, items, parse_json, says, Failure, Result
from logins import totp
from netns import NetCluster

PASSWORD = "correct horse, Z\u00fcrich"


class Typist(Laptop):
    """Somebody who sits at a terminal."""

    def type(self, answers, *args, limit=60):
        """answers: (what stands on the screen, what is typed then: a text, or a function of all that stands there)."""
        master, slave = pty.openpty()
        process = subprocess.Popen([*self.prefix, self.env.client, *map(str, args)], stdin=slave, cwd=self.home,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=clean_env() | {"HOME": self.home})
        os.close(slave)
        screen, answers, end = "", list(answers), time.monotonic() + limit
        try:
            while answers:
                prompt, answer = answers[0]
                if re.search(prompt, screen):
                    text = answer(screen) if callable(answer) else answer
                    os.write(master, f"{text}\n".encode())
                    answers.pop(0)
                    screen = ""
                    continue
                ready = select.select([process.stderr], [], [], max(0, end - time.monotonic()))[0]
                more = os.read(process.stderr.fileno(), 65536).decode() if ready else ""
                if not more:
                    raise Failure(f"rap {args}: no \"{prompt}\" on the screen, but: {screen}")
                screen += more
            out, err = process.communicate(timeout=limit)
        finally:
            process.kill()
            process.wait()
            os.close(master)
        return Result(process.returncode, parse_json(out.decode()), out.decode(), screen + err.decode())

    def gives_up(self, *args):
        """Whether the terminal shows again what is typed when somebody ends the program at its question."""
        master, slave = pty.openpty()
        process = subprocess.Popen([self.env.rap, *args], stdin=slave, cwd=self.home, stderr=subprocess.PIPE,
                                   env=clean_env() | {"HOME": self.home})
        while (more := os.read(process.stderr.fileno(), 4096)) and not more.endswith(b": "):
            pass
        hidden = not termios.tcgetattr(slave)[3] & termios.ECHO
        process.terminate()
        expect(process.wait(20) == -signal.SIGTERM, "it ends", process.returncode)
        shown = termios.tcgetattr(slave)[3] & termios.ECHO
        process.stderr.close()
        os.close(master)
        os.close(slave)
        return hidden and shown

    def set_password(self):
        """The secret that the authenticator app has now."""
        seen = []

        def code(screen):
            seen.append(re.search(r"secret +([A-Z2-7]{32})\b", screen).group(1))
            return totp(seen[0])
        done = self.type([("New password: $", PASSWORD), ("Repeat the password: $", PASSWORD), ("Six-digit code.*: $", code)],
                         "mfa", "add", "password")
        expect(done.rc == OK, "a password is set", done)
        return seen[0]


def how_to_sign_in(laptop):
    """The words that `rap mfa list` has for a new machine."""
    said = laptop.rap("mfa", "list").err
    return re.search(r"rap (login .*--root [0-9a-f]{64})", said).group(1).split()


def test_a_stolen_laptop_lets_no_host_in(env):
    """Its key is enough for what its owner reads and does every day, and not for what is of consequence. Laptop and thief have
    the program and nothing else, and ask an authority that does not lead."""
    c = NetCluster(env, "--api", f"0.0.0.0:{PORT}")
    c.bootstrap(authorities=3, nodes=0)
    leader = c.wait_leader()
    at = next(a for a in c.authorities() if a is not leader)
    laptop, thief = (Typist(env, ["ip", "netns", "exec", c.net.host(name)], name) for name in ("laptop", "thief"))
    laptop.log_in(c.a1, f"{c.net.addresses[at.name]}:{PORT}", "ana", "--role", "cluster_admin")
    n1, n2 = c.add("n1"), c.add("n2")
    token_file, _ = c.token("--uses", "2")
    joining = [n.join_start(token_file) for n in (n1, n2)]
    asked = [c.pending(n.name) for n in (n1, n2)]
    approve = [("node", "approve", r["id"], "--fingerprint", r["node_fingerprint"]) for r in asked]
    laptop.ok(*approve[0])
    expect(joining[0].wait(60) == OK, "who has no factor is asked for none")

    laptop.set_password()
    refused = laptop.rap(*approve[1])
    expect(refused.rc == DENIED and "--password-file" in refused.err, "the next command is named", refused)
    shutil.copytree(f"{laptop.home}/.config", f"{thief.home}/.config")
    expect(thief.ok("ls", "--can")["login"] == "ana", "the thief is taken for her")
    expect(len(items(thief.rap("node", "list", "-o", "json"))) == 4, "and reads")
    for what in (approve[1], ("mfa", "codes"), ("user", "create", "eve"), ("node", "revoke", "n1", "--yes", "--reason", "x")):
        refused = thief.rap(*what)
        expect(refused.rc == DENIED and "password" in refused.err, f"{what} is confirmed", refused)
    guess = os.path.join(thief.home, "guess")
    with open(guess, "w", encoding="utf-8") as f:
        f.write("correct house")
    refused = thief.rap(*approve[1], "--password-file", guess)
    expect(refused.rc == DENIED and says(refused, "touch_wrong"), "a guess", refused)
    expect(c.request("n2") is not None, "the host waits still")

    done = laptop.type([("Password for ana, to confirm this action: $", "correct house"),
                        ("Password for ana, to confirm this action: $", PASSWORD)], *approve[1])
    expect(done.rc == OK and joining[1].wait(60) == OK, "mistyped, then typed: the host is in", done)


def test_a_password_and_an_authenticator_app_sign_a_new_machine_in(env):
    """Without an administrator; each code of the app, and each recovery code, once."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    first = Typist(env, name="first").log_in(c.a1, f"127.0.0.1:{port}", "ana", "--role", "auditor")
    expect(first.gives_up("mfa", "add", "password"), "the terminal is as it was")
    secret = first.set_password()
    words = how_to_sign_in(first)
    second, third = Typist(env, name="second"), Typist(env, name="third")

    stranger = second.rap(*words[:-2], "--password-file", "-")
    expect(stranger.rc == USAGE and "--root" in stranger.err, "it has to know whom it talks to", stranger)
    other = second.rap(*words[:-1], "0" * 64, "--password-file", "-")
    expect(other.rc == CONFLICT and "does not have the root certificate" in other.err, "another cluster", other)
    code = totp(secret, 1)  # of the next half minute: not the one that the app was set up with
    done = second.type([("Password for ana: $", PASSWORD), ("TOTP code: $", code)], *words)
    expect(done.rc == OK, "signed in", done)
    expect(second.ok("ls", "--can")["login"] == "ana", "who they are there")
    again = third.type([("Password for ana: $", PASSWORD), ("TOTP code: $", code)], *words)
    expect(again.rc == DENIED and says(again, "touch_wrong"), "the same code again", again)

    codes = first.type([("Password for ana.*: $", PASSWORD)], "mfa", "codes", "-o", "json").json["codes"]
    expect(len(codes) == 10, "ten codes", codes)
    done = third.type([("Recovery code for ana: $", codes[0].lower())], *words, "--recovery")
    expect(done.rc == OK, "by a recovery code", done)
    fourth = Typist(env, name="fourth")
    again = fourth.type([("Recovery code for ana: $", codes[0])], *words, "--recovery")
    expect(again.rc == DENIED and says(again, "touch_wrong"), "it was good once", again)
    kinds = [f["kind"] for f in items(first.rap("mfa", "list", "-o", "json"))]
    expect(sorted(set(kinds)) == ["password", "recovery"], "what is left", kinds)

    # The machine knows the cluster from then on.
    file = os.path.join(third.home, "password")
    with open(file, "w", encoding="utf-8") as f:
        f.write(PASSWORD + "\n")
    wrong = third.rap("login", "--user", "ana", "--password-file", file, "--totp", "000000")
    expect(wrong.rc == DENIED and says(wrong, "touch_wrong"), "another code", wrong)
    done = third.type([("Recovery code for ana: $", codes[1])], "login", "--user", "ana", "--recovery", "--for", "1h")
    expect(done.rc == OK, "without a URL and a fingerprint", done)
    expect(len(items(c.a1.cli("device", "list", "--status", "revoked"))) == 1, "the login revokes the device that it replaces")

    # Everything is lost: an administrator gives a code, and what there was counts no more.
    code = c.a1.ok("user", "reset", "ana", "--yes")["code"]
    expect(first.rap("ls", "--can").rc == DENIED, "the devices of before")
    lost = third.type([("Recovery code for ana: $", codes[2])], "login", "--user", "ana", "--recovery")
    expect(lost.rc == DENIED, "the codes of before", lost)
    first.ok("login", f"https://127.0.0.1:{port}", "--code", code)
    expect(items(first.rap("mfa", "list", "-o", "json")) == [], "a new beginning")


class Between:
    """Ends TLS with a key of its own and passes everything on to an authority: what it read."""

    def __init__(self, env, port):
        pem = os.path.join(env.folder, "between.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", pem + ".key", "-out", pem,
                        "-subj", "/CN=node.rap"], capture_output=True, check=True)
        self.theirs, self.ours = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.theirs.load_cert_chain(pem, pem + ".key")
        self.ours.check_hostname, self.ours.verify_mode = False, ssl.CERT_NONE
        self.to, self.read = port, b""
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.relay, args=(client,), daemon=True).start()

    def relay(self, client):
        try:
            with self.theirs.wrap_socket(client, server_side=True) as near, \
                    socket.create_connection(("127.0.0.1", self.to)) as tcp, \
                    self.ours.wrap_socket(tcp, server_hostname="node.rap") as far:
                near.settimeout(0.02)
                far.settimeout(0.02)
                while self.pass_on(near, far, True) and self.pass_on(far, near, False):
                    pass
        except OSError:
            pass

    def pass_on(self, source, sink, keep):
        try:
            data = source.recv(65536)
        except TimeoutError:
            return True
        if keep:
            self.read += data
        sink.sendall(data)
        return data != b""


def test_who_stands_in_between_learns_nothing_to_sign_in_with(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    first = Typist(env, name="first").log_in(c.a1, f"127.0.0.1:{port}", "ana", "--role", "auditor")
    secret, file = first.set_password(), os.path.join(env.folder, "password")
    with open(file, "w", encoding="utf-8") as f:
        f.write(PASSWORD)
    words, between = how_to_sign_in(first), Between(env, port)
    words[1] = f"https://127.0.0.1:{between.port}"
    second = Typist(env, name="second")
    code = c.a1.ok("user", "code", "ana")["code"]
    for what in ((*words, "--password-file", file, "--totp", totp(secret, 1)), ("login", words[1], "--code", code)):
        refused = second.rap(*what)
        expect(refused.rc == CONFLICT and "may be intercepted" in refused.err, "it is named", refused)
    seen = between.read.lower()
    expect(b"/v1/login/chain" in seen and b"/v1/login/root" in seen, "it was asked who it is", seen)
    for header in (b"rap-totp", b"rap-touch", b"code_hash", b"/v1/login/factor"):
        expect(header not in seen, f"{header} was told", seen)
    between.listener.close()
