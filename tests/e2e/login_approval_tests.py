"""`rap login HOST`, which a user approves in the web console."""

import os
import pty
import re
import select
import shutil
import signal
import subprocess
from pathlib import Path

from computers import Computer
from lib import DENIED, OK, USAGE, expect, free_port, items, wait_until
from logins import LOGIN_OFFER, Approver, Screen
from services import Web, spawn
from ssh_host import Host, ssh
from web_apps import Site


def test_an_invite_link_leads_to_a_browser_and_a_shell(env):
    site = Site(env)  # The browser and the client both reach an ingress node.
    a1, host, laptop = site.a1, Host(env, site.n1), Computer(env)
    host.turn("on")
    a1.ok("resource", "create", "web1", "--node", "n1", "--protocol", "ssh", "--allow-local", "on", "--target", f"localhost:{host.port}")
    code = a1.ok("user", "create", "ana", "--grant", "web1", "--login", "dev")["code"]
    seen = site.browse("approve_login", link=f"{site.url}/#code={code}", environment=laptop.environ,
                       login=[laptop.program, "login", f"127.0.0.1:{site.port}"])
    expect(seen["url"] == f"https://127.0.0.1:{site.port}/#/approve", "the URL has no code", seen["url"])
    expect([login["status"] for login in seen["logins"]] == [OK, DENIED, OK], "approved, denied and approved", seen["logins"])
    expect("Logged in as ana" in seen["logins"][0]["output"] and "denied in the web console" in seen["logins"][1]["output"],
           "the command reports the decision", seen["logins"])
    shell = ssh(laptop, "web1")
    expect(shell.out == "dev\n", "the login opens a shell, although the first browser has signed out", shell)
    events = sorted(items(a1.cli("audit", "list", "--event-type", "login_approved")), key=lambda e: e["seq"])
    expect([(e["actor_id"], e["details"]["device_address"], e["details"]["by"].get("confirmed_by")) for e in events] ==
           [("user:ana", "127.0.0.1", None), ("user:ana", "127.0.0.1", "passkey")], "the audit log has both approvals", events)
    tokens = items(a1.cli("token", "list"))
    expect([t["client_of"] for t in tokens if t["auto_approve"]] == ["ana"], "the list explains the client's token", tokens)


class Login:
    """`rap login` in a terminal."""

    def __init__(self, laptop, *args):
        self.terminal, inside = pty.openpty()
        self.process = spawn(laptop.env, ["env", "--default-signal=INT", laptop.program, "login", *args], env=laptop.environ,
                             stdin=inside, stdout=inside, stderr=subprocess.STDOUT)
        os.close(inside)
        laptop.env.at_end.append(lambda: os.close(self.terminal))
        self.output = ""
        self.wait_for("Invite code: ")
        self.code = re.search(r"Enter this code there: +(\S+)", self.output)[1]

    def wait_for(self, text):
        def is_shown():
            while text not in self.output and select.select([self.terminal], [], [], 0)[0]:
                try:
                    self.output += os.read(self.terminal, 4096).decode()
                except OSError:  # The command has exited.
                    break
            expect(text in self.output, f"the command prints {text!r}", self.output)
            return True
        wait_until(is_shown, text)

    def enter(self, line):
        os.write(self.terminal, f"{line}\n".encode())

    def expect_end(self, succeeds, text):
        self.wait_for(text)
        expect((self.process.wait(30) == OK) == succeeds, "the exit code matches", self.output)


def test_a_login_waits_through_an_election_and_fails_cleanly(env):
    c, laptop = env.cluster(authorities=3, nodes=0), Computer(env)
    leader = c.settle()
    near, far = c.others(leader)  # The client and the browser reach different followers.
    ports = {near: free_port(), far: free_port()}
    for node, port in ports.items():
        node.stop()
        node.start(args=("--api", f"127.0.0.1:{port}"))
        c.settle()
    address = f"127.0.0.1:{ports[near]}"
    browser = Approver(ports[far], source="127.0.0.2")
    invites = {name: leader.ok("user", "create", name)["code"] for name in ("ana", "ben")}
    c.settle()
    expect(browser.log_in(invites["ana"])[0] == 200, "the browser signs in")

    for args, said in (((), "`rap login HOST`"), ((f"127.0.0.1:{free_port()}",), "those of the web console"),
                       ((f"127.0.0.1:{Web(env, 'localhost').port}",), "is not a RAP cluster")):
        expect((r := laptop.rap("login", *args)).rc != OK and said in r.err, "a missing or wrong address is named", r)

    opener, opened = Path(laptop.home, "xdg-open"), Path(laptop.home, "opened")
    opener.write_text(f'#!/bin/sh\necho "$@" > {opened}\n', encoding="utf-8")
    opener.chmod(0o755)
    laptop.environ |= {"DISPLAY": "none", "PATH": f"{laptop.home}:{laptop.environ['PATH']}"}
    login = Login(laptop, address, "--for", "1h")
    wait_until(lambda: opened.exists() and opened.read_text(encoding="utf-8") == f"https://{address}/#/approve\n", "the browser to open")
    leader.stop()
    c.settle()
    request = browser.approve(login.code)
    expect((request["address"], request["caller_address"], request["system"], request["for_ms"]) ==
           ("127.0.0.1", "127.0.0.2", "Linux", 3600_000), "the browser sees the device", request)
    login.expect_end(True, "Logged in as ana")
    device = laptop.ok("ls", "-o", "json").json["device_id"]

    opened.unlink()
    laptop.environ |= {"BROWSER": str(opener)}
    del laptop.environ["DISPLAY"]
    login = Login(laptop, f"HTTPS://{address}/#/services?filter=ana@web1")
    wait_until(lambda: opened.exists() and opened.read_text(encoding="utf-8") == f"https://{address}/#/approve\n", "BROWSER to run")
    browser.approve(login.code, user="ben")
    login.expect_end(False, "not made with this code")
    login = Login(laptop, address)
    login.enter(login.code)
    login.wait_for("in the browser, not here")
    login.process.send_signal(signal.SIGINT)
    login.expect_end(False, "was canceled")
    status, _ = browser.ask("GET", f"/v1/person/login-requests/{browser.mac(login.code, 'id')}")
    expect(status == 404, "a canceled request cannot be found", status)
    late = laptop.rap("login", address, "--timeout", "1s")
    expect(late.rc != OK and "not approved in time" in late.err, "the wait has a limit", late)
    for args in ((address, "--no-input"), (invites["ben"],), (f"http://{address}",), (f"{address}/page",), (f"ana@{address}",)):
        expect(laptop.rap("login", *args).rc == USAGE, "the command does not wait", args)
    expect(laptop.ok("ls", "-o", "json").json["device_id"] == device, "failed logins leave the earlier login")

    stranger, root = Approver(ports[near]), near.ok("cluster", "show")["root_id"]
    poll = {"id": "00" * 32, "tag": "00" * 32, "root": root, "name": "pc", "system": "Linux"}
    before = c.settle().status()["index"]
    answers = stranger.send_all(*(stranger.ready("POST", "/v1/login/poll", poll | {"id": f"{n:064x}"}) for n in range(40)))
    expect(all(answer == (200, {"state": "pending"}) for answer in answers), "any client may wait", answers)
    expect(c.settle().status()["index"] - before < 10, "polls cause no entries in the log")
    refused = stranger.ask("POST", "/v1/login/poll", poll | {"root": "00" * 32})
    expect(refused[1].get("code") == "wrong_cluster", "a client with a false root cannot be approved", refused)

    login = Login(laptop, address)
    login.enter(invites["ben"])
    login.expect_end(True, "Logged in as ben")
    login.wait_for("to also use the web console")


def test_an_expired_login_is_approved_again_and_the_command_continues(env):
    port, laptop = free_port(), Computer(env)
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    browser = Approver(port)
    expect(browser.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "the browser signs in")
    laptop.ok("login", f"https://127.0.0.1:{port}", "--code", a1.ok("user", "code", "ana")["code"], "--for", "8s")
    wait_until(lambda: "(expired)" in laptop.ok("context", "list").out, "the login to expire")
    other = Screen(laptop, laptop.program, "ls")
    other.wait_for(LOGIN_OFFER)
    screen = Screen(laptop, laptop.program, "ls").answer(LOGIN_OFFER, "\r")
    browser.approve(screen.wait_for(r"Enter this code there: +(\S+)\s")[1])
    expect(screen.finish() == OK and "You have no" in screen.text.split("Logged in as ana")[1], "the command continues", screen.text)
    other.answer("", "\r").wait_for("You have no|Enter this code")
    expect("You have no" in other.text and other.finish() == OK, "another terminal needs no second login", other.text)


def test_a_restored_backup_revokes_an_approved_login_with_its_approver(env):
    port, laptop, file = free_port(), Computer(env), os.path.join(env.folder, "backup")
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    a1, browser = c.a1, Approver(port)
    expect(browser.log_in(a1.ok("user", "create", "ana")["code"])[0] == 200, "the browser signs in")
    approver, = items(a1.cli("device", "list"))
    login = Login(laptop, f"127.0.0.1:{port}")
    browser.approve(login.code)
    login.expect_end(True, "Logged in as ana")
    a1.ok("authority", "backup", file)
    owner = shutil.copytree(c.owner_dir(), os.path.join(env.folder, "owner"))

    a1.kill9()
    shutil.rmtree(a1.dir)
    a1.ok("authority", "restore", file, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    a1.start()
    c.settle()
    laptop.ok("ls")
    a1.ok("device", "revoke", approver["id"], "--reason", "stolen", "--yes")
    states = [device["trust_state"] for device in items(a1.cli("device", "list"))]
    expect(states == ["revoked"] * 2, "the revocation reaches the approved device", states)
