"""The first tasks of the guides for the client, SSH, personal accounts, desktops and session recording."""

import hashlib
import http.client
import re
import uuid

from hosts import expect, items, wait_until
from browser import ANYBODY, Key
from logins import Approver
from manual_examples import OFFICE, PUBLIC
from manual_guides import guide
from manual_reader import ADMIN, ANA, BEN, USER, Task, actor_of
from namespace_sockets import call_in

SSH = "docs/access/ssh.md"
ACCOUNTS = "docs/access/personal-accounts.md"


class Console(Approver):
    """A browser that reaches a1."""

    def connect(self):
        return http.client.HTTPSConnection(PUBLIC["a1"], self.port, context=ANYBODY, timeout=20)

    def open_invite(self, invite):
        """With a read-only local admin socket, an invite code is the seed of a key, which signs for the browser."""
        key = Key(hashlib.sha256(b"rap-login-key\0" + invite.replace("-", "").encode()).digest())
        code_hash = hashlib.sha256(b"rap-login-code-key" + key.public).digest()
        bind = b"\x83\x01\xc4\x10" + uuid.UUID(self.cluster_id).bytes + b"\x02\xc4\x20" + code_hash + b"\x03\xc4\x20" + self.key.public
        return self.ask("POST", "/v1/login", {
            "code_hash": code_hash.hex(), "name": "browser", "for": "30d", "signature": self.key.sign(b"rap-access-bind", bind).hex(),
            "code_key": key.public.hex(), "code_signature": key.sign(b"rap-access-code", bind).hex()})


def approve_in_a_browser(invite, code):
    browser = Console(7443)
    signed_in = browser.open_invite(invite)
    expect(signed_in[0] == 200, "the invite signs the browser in", signed_in)
    browser.approve(code, user="dan")


@guide("docs/access/client.md")
def client(reader, task):
    task.run(before="rap login")
    login = task.start()
    code = login.wait_for(r"Enter this code there: +(\S+)\n")[1]
    call_in(reader.hosts["laptop"].space, approve_in_a_browser, reader.values["CODE"], code)
    expect("Logged in as dan" in login.finish(), "the approval logs dan in", login.text)
    expect("dan on laptop" in task.run(), "the resources are those of dan")
    status = reader.run(actor_of("dan", True), "rap status")
    expect(re.search(r"\((29d 23h|30d 0h) left\)", status), "the login lasts as long as the browser's sign-in", status)


def use_other_programs(reader):
    laptop, n1 = reader.hosts["laptop"], reader.hosts["n1"]
    reader.run(ANA, "echo notes >notes.txt; mkdir site; echo page >site/index.html")
    n1.run("git", "init", "--bare", "/home/deploy/app.git", user="deploy")
    output = reader.follow(SSH, "Copy files", "Use OpenSSH, scp, rsync, git and Ansible")
    copies = n1.run("cat", "/tmp/notes.txt", "/home/deploy/notes.txt", "/home/deploy/site/index.html").out
    expect(copies == "notes\nnotes\npage\n", "rap scp, scp and rsync upload the files", copies)
    expect(laptop.run("cat", f"/home/{USER}/n1-hostname").out == n1.run("cat", "/etc/hostname").out, "rap scp downloads the file")
    laptop.run("test", "-d", f"/home/{USER}/app/.git")
    expect(output.count('"ping": "pong"') == 2, "Ansible reaches both hosts", output)


@guide(SSH)
def ssh(reader, task):
    task.run()
    if not reader.t.long:
        return
    if missing := reader.network.missing("rsync", "git", "ansible"):
        reader.t.skip_part("other SSH programs", f"the hosts need {missing}")
    else:
        use_other_programs(reader)
    reader.follow(SSH, "Give each account its own conditions", "Remove access", "Connect from host to host")
    reader.rap(ADMIN, "grant", "delete", "n2/n1")


def request_sudo(reader):
    with Task(reader, ACCOUNTS, "Give sudo after an approval") as task:
        task.run(before="rap access approve")
        request, = items(reader.rap(BEN, "access", "list", "--status", "pending"))
        reader.values["ID"] = request["id"]
        task.run()
    del reader.values["ID"]
    reader.rap(ADMIN, "grant", "delete", "dev-sudo")


@guide(ACCOUNTS, after=("access/ssh",))
def personal_accounts(reader, task):
    task.run()
    if reader.t.long:
        request_sudo(reader)
    reader.rap(ADMIN, "grant", "delete", "dev-accounts")


@guide("docs/access/desktops.md", needs=("Xvnc", "Xvfb", "vncviewer"), long=True)
def desktops(reader, task):
    server, laptop = reader.hosts["server"], reader.hosts["laptop"]
    server.run("systemd-run", "--unit=desktop", "Xvnc", ":5", "-rfbport", "5900", "-interface", OFFICE["server"], "-SecurityTypes", "None")
    laptop.run("systemd-run", "--unit=display", "Xvfb", ":6")
    wait_until(lambda: "Listening for VNC" in server.run("journalctl", "--unit=desktop").out, "the VNC server to listen")
    wait_until(lambda: laptop.run("test", "-S", "/tmp/.X11-unix/X6", check=False).rc == 0, "the laptop's display")
    task.run(before="rap desktop")
    block = task.remaining[0]
    block.commands = f"DISPLAY=:6 {block.commands}"
    viewer = task.start()
    viewer.wait_for(r"rap: started vncviewer for desk1")
    viewer.wait_for(r"Using pixel format")  # The server has described its screen.
    viewer.interrupt()
    server.run("systemctl", "stop", "desktop")
    laptop.run("systemctl", "stop", "display")


@guide("docs/access/session-recording.md")
def session_recording(reader, task):
    shell = task.run(before="rap session list")
    expect("This session is recorded." in shell, "the shell announces the recording", shell)

    def complete():
        sessions = items(reader.rap(ADMIN, "session", "list", "--all"))
        return [s["id"] for s in sessions if s["resource_name"] == "web1" and s["recording_status"] == "complete"]
    session = wait_until(complete, "the recording to be complete")[-1]
    expect(re.search(rf"{session} +complete", task.run()), "the list shows the recording")
    recording = reader.run(ADMIN, f"rap session watch {session} | cat")
    expect("shell of deploy on web1" in recording, "the recording has the shell's output", recording)
    expect("user_readenv" not in reader.hosts["web1"].run("cat", "/etc/pam.d/sshd").out, "PAM reads no file of the user")
    reader.rap(ADMIN, "resource", "set", "web1", "--record", "off")
    wait_until(lambda: "is recorded" not in reader.run(ANA, "rap ssh deploy@web1"), "recording to stop", 20, 1)
