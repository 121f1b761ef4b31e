"""Users who confirm grants that have --confirm."""

import hashlib
import hmac
import os
import re
import shutil
import socket
import urllib.parse

from browser import Browser, Passkey
from computers import Computer
from lib import OK, expect, wait_until
from logins import Screen, totp

PASSWORD = "correct horse battery"
CODE = r"\b[0-9A-Z]{4}(?:-[0-9A-Z]{4}){%d}\b"


def refusal_of(target):
    return f"{target} requires a confirmation; run `rap access confirm {target}`, or confirm in the web console"


def echoes(connection):
    try:
        connection.sendall(b"hello")
        return connection.recv(5) == b"hello"
    except ConnectionError:
        return False


def connects(address):
    """Whether a new connection echoes. A refusal is a reset, which can arrive before connect() returns."""
    try:
        with socket.create_connection(address, timeout=60) as connection:
            return echoes(connection)
    except ConnectionResetError:
        return False


class Laptop(Computer):
    """A client device of a Unix user other than root. Log in and call `enrol` before the user gets a grant with --confirm."""

    def __init__(self, env, name="laptop", **more):
        super().__init__(env, name, **more)
        self.environ["RAP_COMPUTER_IDLE"] = "10m"
        self.secret, self.recovery_codes = None, []
        if os.geteuid() == 0:
            self.prefix += ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
            shutil.chown(path := self.home, "nobody")
            while path not in ("/", "/tmp", "/var/tmp"):
                os.chmod(path, os.stat(path).st_mode | 0o011)
                path = os.path.dirname(path)

    def terminal(self, *args, piped=False):
        """`rap` in a terminal."""
        return Screen(self, *self.prefix, self.program, *args, piped=piped)

    def shell(self, script):
        """A shell with job control in a terminal. $RAP is the program."""
        return Screen(self, *self.prefix, "env", f"RAP={self.program}", "bash", "-mc", script)

    def enrol(self):
        """Sets a password with an authenticator app, and creates recovery codes."""
        screen = self.terminal("mfa", "add", "password")
        screen.answer("New password: $", f"{PASSWORD}\n").answer("Repeat the password: $", f"{PASSWORD}\n")
        self.secret = screen.wait_for(r"secret +([A-Z2-7]{32})\b")[1]
        expect(screen.answer("Six-digit code.*: $", f"{totp(self.secret)}\n").finish() == OK, "a password is set", screen.text)
        self.recovery_codes = re.findall(CODE % 3, self.ok("mfa", "codes", "--password-file", "-", stdin=PASSWORD).out)
        return self

    def with_recovery_code(self, *args):
        """Runs a command that needs step-up authentication. Unlike a TOTP code, a recovery code never requires a wait."""
        return self.rap(*args, "--password-file", "-", stdin=self.recovery_codes.pop())

    def confirm(self, *targets):
        """Returns the command's JSON output."""
        done = self.with_recovery_code("access", "confirm", *targets, "--json")
        expect(done.rc == OK and done.json["confirmed"], f"{' '.join(targets)} is confirmed", done)
        return done.json


class Phone(Browser):
    """A browser with a passkey, which sends the same request as the web console's confirmation page."""

    def __init__(self, env, port, invite):
        super().__init__(port)
        self.passkey = Passkey(env.folder)
        expect(self.log_in(invite)[0] == 200, "the browser signs in")
        added = wait_until(lambda: (answer := self.ask("POST", "/v1/factors", self.passkey.factor()))[0] != 401 and answer, "the login")
        expect(added[0] == 201, "the browser adds a passkey", added)

    def confirm(self, url, code):
        link = dict(urllib.parse.parse_qsl(url.partition("#/confirm?")[2]))
        key = hashlib.pbkdf2_hmac("sha256", code.encode(), f"rap-approval-code\n{self.cluster_id}\n".encode(), 100_000)
        tag = hmac.new(key, f"confirm\n{link['device']}\n{link['node']}\n{link['grants']}\n".encode(), "sha256").hexdigest()
        expect(link["tag"] == tag and code not in url, "the URL has the HMAC under the code, and not the code", url, code)
        body = {"device_id": link["device"], "entry_node_id": link["node"], "grants": link["grants"].split(",")}
        answer = self.ask("POST", "/v1/access-confirmations", body, self.passkey)
        expect(answer[0] == 200, "the passkey confirms", answer)


def read_link(screen):
    """The URL and the code that a command in a terminal shows."""
    return screen.wait_for(r"(?s)(https://\S+)\s+Enter this code there: +(%s)" % (CODE % 2)).groups()
