"""Logins in a terminal, their approval in a browser, and the messages about their expiry."""

import base64
import hashlib
import hmac
import os
import pty
import re
import select
import struct
import subprocess
import time

from browser import Browser
from lib import Failure, expect, wait_until
from services import spawn

LOGIN_OFFER = r"Log in again and continue\? \[Y/n\] $"


class Screen:
    """A program in a terminal. Its standard output goes to a pipe if `piped`."""

    def __init__(self, user, *command, piped=False):
        self.master, slave = pty.openpty()
        self.process = spawn(user.env, ["setsid", "--ctty", *command], stdin=slave, stdout=subprocess.PIPE if piped else slave, stderr=slave,
                             env=user.environ, cwd=user.home)
        os.close(slave)
        user.env.at_end.append(lambda: os.close(self.master))
        self.text, self.seen = "", 0

    def read(self, deadline):
        """False: the terminal is closed."""
        if not select.select([self.master], [], [], max(0, deadline - time.monotonic()))[0]:
            raise Failure(f"the terminal is silent after: {self.text!r}")
        try:
            self.text += os.read(self.master, 65536).decode()
        except OSError:
            return False
        return True

    def wait_for(self, pattern):
        deadline = time.monotonic() + 60
        while not (found := re.search(pattern, self.text[self.seen:])):
            expect(self.read(deadline), f"the terminal shows {pattern}", self.text)
        self.seen += found.end()
        return found

    def answer(self, pattern, keys):
        self.wait_for(pattern)
        os.write(self.master, keys.encode())
        return self

    def finish(self):
        deadline = time.monotonic() + 60
        while self.read(deadline):
            pass
        return self.process.wait(20)


class Approver(Browser):
    """Approves as the web console does."""

    def mac(self, code, *lines):
        key = hashlib.pbkdf2_hmac("sha256", code.encode(), f"rap-approval-code\n{self.cluster_id}\n".encode(), 100_000)
        return hmac.new(key, "".join(f"{line}\n" for line in lines).encode(), "sha256").hexdigest()

    def approve(self, code, user="ana"):
        target = f"/v1/person/login-requests/{self.mac(code, 'id')}"
        request = wait_until(lambda: (answer := self.ask("GET", target))[0] == 200 and answer[1], "the leader to know the request")
        answer = self.ask("POST", "/v1/person/logins", {"public_key": request["public_key"], "name": request["name"],
                                                        "proof": self.mac(code, "approved", request["tag"], user)})
        expect(answer[0] == 201, "the approval is accepted", answer)
        return request


def totp(secret, steps=0):
    mac = hmac.new(base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30 + steps), hashlib.sha1).digest()
    at = mac[19] & 15
    return f"{(struct.unpack('>I', mac[at:at + 4])[0] & 0x7fffffff) % 1000000:06d}"


def expect_expiry(what, text, command):
    expect("has expired" in text and f"`{command}`" in text, f"{what} names the expiry and the command", text)
    expect(not re.search("disabled|administrator|lost the path|run the command again", text), f"{what} names no other cause", text)
