"""Whoever leads, people are told of what is wrong: once when it begins, once when it is over."""

import hashlib
import hmac
import http.server
import json
import mailbox
import os
import re
import socket
import subprocess
import threading
import time

from clock_tests import Clock
from door_tests import make_certificate
from lib import OK, expect, free_port, items, need_root, run_rap, wait_until
from pg import postgres
from services import spawn

KEY = "a key that only both ends know"


class Post:
    """A mail server (aiosmtpd), which puts letters into a folder, and knows no gone@example.org."""

    HANDLER = """from aiosmtpd.handlers import Mailbox
class Box(Mailbox):
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address == "gone@example.org":
            return "550 nobody is called so"
        envelope.rcpt_tos.append(address)
        return "250 OK"
"""

    def __init__(self, env, *options):
        self.port, self.folder = free_port(), os.path.join(env.folder, "mail")
        python = next((p for p in ("/usr/bin/python3", "python3")
                       if subprocess.run([p, "-c", "import aiosmtpd"], capture_output=True, check=False).returncode == 0), None)
        expect(python, "python3-aiosmtpd: `./dev deps test` brings it")
        with open(os.path.join(env.folder, "box.py"), "w", encoding="ascii") as f:
            f.write(self.HANDLER)
        spawn(env, [python, "-B", "-m", "aiosmtpd", "-n", "-l", f"127.0.0.1:{self.port}", *options, "-c", "box.Box", self.folder],
              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=env.folder)

    def listens(self):
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def subjects(self):
        return [subject for _, subject in self.letters()]

    def letters(self):
        return sorted((str(m["Message-ID"]), str(m["Subject"])) for m in mailbox.Maildir(self.folder)) if os.path.isdir(self.folder) else []


class Hook:
    """A program that people's node calls, and what it was told. `mood`: "well", "refuses", "hangs"; or it is gone."""

    def __init__(self, env):
        self.mood, self.calls, self.seen, self.server, self.port = "well", 0, [], None, free_port()
        self.well = threading.Event()
        self.come()
        env.at_end.append(self.go)

    def come(self, mood="well"):
        self.mood = mood
        (self.well.set if mood == "well" else self.well.clear)()
        if self.server is None:
            self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), self.answer)
            self.server.daemon_threads = True
            threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def go(self):
        self.well.set()
        if self.server is not None:
            self.server.shutdown()
            self.server.server_close()
            self.server = None

    def answer(self, *args):
        hook = self

        class Call(http.server.BaseHTTPRequestHandler):
            def do_POST(self):  # pylint: disable=invalid-name
                body = self.rfile.read(int(self.headers["Content-Length"]))
                mood, hook.calls = hook.mood, hook.calls + 1
                if mood == "hangs":
                    hook.well.wait()
                    return  # the caller has gone, and got no answer
                at, mac = (part.split("=")[1] for part in self.headers["Rap-Signature"].split(","))
                good = hmac.new(KEY.encode(), f"{at}.".encode() + body, hashlib.sha256).hexdigest() == mac
                if mood == "well" and good:
                    hook.seen.append((self.headers["Rap-Alert"], json.loads(body)))
                self.send_response(204 if mood == "well" and good else 503)
                self.end_headers()

            def log_message(self, *_args):  # pylint: disable=arguments-differ
                pass
        return Call(*args)

    def subjects(self):
        said = [f"{a['cluster_name']}: {'resolved: ' * (a['told'] >= 3)}{a['title']}" for _, a in self.seen]
        expect(all(a["text"].startswith(line) for line, (_, a) in zip(said, self.seen)), "a line for chat programs", self.seen)
        return said


class Disk:
    """Five gigabytes that a node has for itself, in a file of which only what is written takes room."""

    def __init__(self, env, node):
        need_root()
        self.path = os.path.join(env.folder, "disk")
        os.mkdir(self.path)
        node.stop()
        subprocess.run(["truncate", "-s", "5G", f"{self.path}.img"], check=True)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", f"{self.path}.img"], check=True)
        subprocess.run(["mount", "-o", "loop", f"{self.path}.img", self.path], check=True)
        env.at_end.append(lambda: subprocess.run(["umount", "-l", self.path], check=False))
        subprocess.run(["cp", "-a", f"{node.dir}/.", self.path], check=True)
        node.dir = self.path
        node.start()

    def fill(self, percent):
        fs = os.statvfs(self.path)
        left = fs.f_blocks * (100 - percent) // 100
        subprocess.run(["fallocate", "-l", str((fs.f_bavail - left) * fs.f_frsize), f"{self.path}/full"], check=True)

    def empty(self):
        os.unlink(f"{self.path}/full")


def told(env, authorities=3, nodes=1, heartbeat="1s"):
    """A cluster that writes to a mail server and calls a webhook."""
    post, hook, key = Post(env), Hook(env), os.path.join(env.folder, "webhook.key")
    with open(key, "w", encoding="utf-8") as f:
        f.write(KEY)
    return post, hook, env.cluster(authorities=authorities, nodes=nodes, run_args=(
        "--alert-mail", "ops@example.org", "--alert-smtp", f"smtp://127.0.0.1:{post.port}", "--agent-heartbeat", heartbeat,
        "--alert-webhook", f"http://127.0.0.1:{hook.port}/rap", "--alert-webhook-key", key))


def count(where, text):
    return sum(s == f"demo: {text}" for s in where.subjects())


def hear(where, text, limit=30):
    wait_until(lambda: count(where, text) > 0, f"{type(where).__name__} to have \"{text}\"", limit=limit)


def another_leads(c, among=None):
    """At least once: on a slow machine it may be the same one again when we look."""
    def leaderships():
        return sum(n.log().count('msg="leader"') for n in c.authorities())
    before = leaderships()
    c.wait_leader(among).ok("authority", "transfer", "--yes")
    wait_until(lambda: leaderships() > before, "another leader")


def test_mail_and_webhook_have_each_trouble_within_30_seconds(env):
    """The long form has heartbeats as they are by default, goes on until all is over, and begins with a leader whose clock is wrong."""
    post, hook, c = told(env, nodes=0, heartbeat="15s" if env.long else "1s")
    full = c.a2
    disk = Disk(env, full)
    c.settle()
    if c.wait_leader() is full:
        another_leads(c)
    lost = c.wait_leader()
    if env.long:
        c.a1.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())
        c.a1.ok("fault", "inject", "clock", "--nodes", lost.name, "--amount", "5m", "--for", "10m")
        hear(post, f"The clock of {lost.name} is 300 s ahead", limit=100)
        c.a1.ok("fault", "clear")
        hear(post, f"resolved: The clock of {lost.name} is 300 s ahead", limit=100)
        expect(sum("The clock of" in s for s in post.subjects()) == 2, "nobody else is blamed", post.subjects())
    aging, = c.others(lost, full)
    troubles = [f"Authority {lost.name} is offline", f"The disk of {full.name} is nearly full", f"The issuing CA of {aging.name} expires soon"]

    def both_have(texts):
        began, took = time.monotonic(), {}

        def have():
            took.update({t: time.monotonic() - began for t in texts if t not in took and count(post, t) == count(hook, t) == 1})
            return len(took) == len(texts)
        wait_until(have, f"one message each of {texts}", limit=30)
        print("".join(f"    {seconds:.1f} s: {text}\n" for text, seconds in took.items()), end="")
    full.ok("authority", "renew", aging.name, "--owner-dir", c.owner_dir(), "--ca-lifetime", "90s", "--yes")
    lost.kill9()
    disk.fill(95)
    both_have(troubles)
    if env.long:
        full.ok("authority", "renew", aging.name, "--owner-dir", c.owner_dir(), "--yes")
        lost.start()
        disk.empty()
        both_have([f"resolved: {t}" for t in troubles])


def test_a_trial_reaches_people_through_a_mail_server_as_hosts_have_it(env):
    """Its certificate is one that it made itself, and one of the people has left."""
    cert, key = make_certificate(env.folder, "mail")
    post = Post(env, "--tlscert", cert, "--tlskey", key, "--no-requiretls")
    wait_until(post.listens, "the mail server")
    send = (env.rap, "alert", "send", "--smtp", f"smtp://127.0.0.1:{post.port}", "--mail")
    for people in ("ops@example.org", "gone@example.org,ops@example.org"):
        r = run_rap(*send, people)
        expect(r.rc == OK, f"a trial for {people}, from a script", r)
    expect(len({message_id for message_id, _ in post.letters()}) == 2, "no mailbox takes the second for the first", post.letters())
    expect(run_rap(*send, "gone@example.org").rc != OK, "nobody has got it")
    r = run_rap(*send, "ops@example.org", "--smtp-login", env.token_file("ops:word"))
    expect(r.rc != OK and "certificate" in r.err, "a password is for a server that is believed", r)
    port = free_port()
    r = run_rap(env.rap, "alert", "send", "--webhook", f"http://ops:secret@127.0.0.1:{port}/hooks/secret")
    expect(r.rc != OK and f"127.0.0.1:{port}" in r.err and "secret" not in r.err, "the log learns no secret", r)


def test_people_are_told_of_a_closed_door_and_a_certificate_for_browsers_that_ends(env):
    post, _, c = told(env, authorities=1, nodes=0)
    port, files = free_port(), make_certificate(env.folder, "page", days=2)
    troubles = ("A listener on a1 is down", "The HTTPS certificate of a1 expires soon")
    with socket.create_server(("127.0.0.1", port)):
        c.a1.stop()
        c.a1.start(args=("--api", f"127.0.0.1:{port}", "--api-cert", files[0], "--api-key", files[1]))
        for trouble in troubles:
            hear(post, trouble)
        door, = (a for a in items(c.a1.cli("alert", "list")) if a["kind"] == "door")
        expect(door["detail"].startswith("api: ") and str(port) in door["detail"], "which one, and why", door)
    for new, old in zip(make_certificate(env.folder, "next", days=90), files):
        os.rename(new, old)
    for trouble in troubles:
        hear(post, f"resolved: {trouble}", limit=60)


def test_each_trouble_is_one_message_through_ten_leaders_whatever_becomes_of_the_webhook(env):
    """The authority that leads is killed, the disk of another one is filled to 95 %, the CA of the third nears its end."""
    post, hook, c = told(env, nodes=0)
    full = c.a2
    disk = Disk(env, full)
    c.settle()
    if c.wait_leader() is full:
        another_leads(c)
    lost = c.wait_leader()
    aging, = c.others(lost, full)
    left = (full, aging)
    troubles = [f"Authority {lost.name} is offline", f"The disk of {full.name} is nearly full", f"The issuing CA of {aging.name} expires soon"]
    full.ok("authority", "renew", aging.name, "--owner-dir", c.owner_dir(), "--ca-lifetime", "90s", "--yes")
    hook.come("hangs")
    lost.kill9()
    disk.fill(95)
    for trouble in troubles[:2]:
        hear(post, trouble)
    wait_until(lambda: hook.calls > 0, "the webhook to be called")
    hook.go()
    for _ in range(5):
        another_leads(c, left)
    hook.come("refuses")
    hear(post, troubles[2], limit=100)
    another_leads(c, left)
    hook.come()
    for trouble in troubles:
        hear(hook, trouble, limit=100)
    full.ok("authority", "renew", aging.name, "--owner-dir", c.owner_dir(), "--yes")
    for _ in range(4):
        another_leads(c, left)
    lost.start()
    disk.empty()
    for trouble in troubles:
        hear(post, f"resolved: {trouble}", limit=100)
        hear(hook, f"resolved: {trouble}", limit=100)
    def all_over():  # with a CA that ends so soon comes a certificate that does, which its node renews
        alerts = items(c.a1.cli("alert", "list"))
        return all((a["told"], a["ended_at"] is None) == (4, False) for a in alerts) and len(alerts) >= len(troubles) and alerts
    alerts = wait_until(all_over, "the state to know it", limit=100)
    wait_until(lambda: len(hook.seen) >= 2 * len(alerts), "the webhook to have all", limit=100)
    expected = sorted(f"demo: {over}{a['title']}" for a in alerts for over in ("", "resolved: "))
    expect(sorted(post.subjects()) == sorted(hook.subjects()) == expected and len(set(expected)) == len(expected), "one each",
           post.letters(), hook.subjects(), expected)


def test_people_are_told_of_a_host_that_waits_a_wrong_clock_a_fault_and_a_mirror_that_is_behind(env):
    post, hook, c = told(env, authorities=1, nodes=1)
    pg = postgres(env)
    pg.prepare(c.a1)
    c.a1.ok("mirror", "enable", "--dsn", pg.dsn())
    pg.stop()
    c.a1.ok("token", "create")  # which PostgreSQL does not have
    c.a1.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())
    c.a1.ok("fault", "inject", "clock", "--nodes", "n1", "--amount", "-5m", "--for", "10m")
    host = c.add("web1")
    joining = host.join_start(c.token("--uses", "1")[0])
    request = c.pending("web1")
    for trouble in ("An injected fault is active: clock", "Host web1 is waiting to join"):
        hear(post, trouble)
        hear(hook, trouble)
    clock = wait_until(lambda: [s for s in post.subjects() if s.startswith("demo: The clock of n1 is")], "a mail about the clock", limit=100)
    expect(re.search(r"is \d{3} s behind$", clock[0]), "how far it is off", clock)
    hear(post, "The PostgreSQL mirror is behind", limit=100)  # after a minute
    c.approve(request)
    expect(joining.wait(30) == OK, "the host is in")
    c.a1.ok("fault", "clear")
    pg.start()
    for trouble in ("An injected fault is active: clock", "Host web1 is waiting to join", "The PostgreSQL mirror is behind", clock[0].removeprefix("demo: ")):
        hear(post, f"resolved: {trouble}", limit=100)
        hear(hook, f"resolved: {trouble}")
    expect(sorted(post.subjects()) == sorted(hook.subjects()) and len(set(post.subjects())) == len(post.subjects()) == 8, "one each", post.subjects())


def test_nobody_is_told_again_of_what_is_muted(env):
    post, _, c = told(env, authorities=1, nodes=2)
    disk = Disk(env, c.n1)
    disk.fill(99)
    hear(post, "The disk of n1 is full")
    c.a1.ok("alert", "mute", next(a["id"] for a in items(c.a1.cli("alert", "list")) if a["kind"] == "disk"), "--for", "1h")
    disk.empty()
    hear(post, "resolved: The disk of n1 is full")
    disk.fill(99)
    wait_until(lambda: [a for a in items(c.a1.cli("alert", "list", "--status", "open")) if a["kind"] == "disk"], "it is full again")
    c.n2.kill9()
    hear(post, "Node n2 is offline")
    expect(count(post, "The disk of n1 is full") == 1, "not again", post.subjects())


def test_people_are_told_when_no_majority_is_left(env):
    """Nobody leads then, so the authority that is left tells them by itself, though its clock is set back meanwhile."""
    post, _, c = told(env, nodes=0)
    clock = Clock(env, c.a1.dir + ".clockskew")
    c.a1.stop()
    c.a1.environment = clock.environment
    c.a1.start()
    c.settle()
    c.a2.kill9()
    c.a3.kill9()
    wait_until(lambda: not c.a1.status()["quorum"], "a1 to be alone")
    clock.ahead(-3600)
    begun = "The cluster has no quorum"
    hear(post, begun, limit=60)
    c.a2.start(wait=False)  # Two clocks that disagree cannot confirm an entry that a1 stored before its clock changed.
    c.a3.start()
    hear(post, f"resolved: {begun}")
    expect(count(post, begun) == 1, "one each", post.subjects())


def test_a_program_that_hangs_keeps_nobody_from_hearing_of_the_next_alert(env):
    told_of, program = os.path.join(env.folder, "told"), os.path.join(env.folder, "page-me")
    with open(program, "w", encoding="utf-8") as f:
        f.write(f"#!/bin/sh\n[ -e {told_of} ] || {{ : >{told_of}; sleep 1000; }}\ncat \"$@\" >>{told_of}\n")
    os.chmod(program, 0o755)
    c = env.cluster(authorities=1, nodes=2, run_args=("--alert-program", program, "--agent-heartbeat", "1s"))
    c.n1.kill9()
    wait_until(lambda: os.path.exists(told_of), "the program to run, and hang", limit=30)
    c.n2.kill9()

    def heard():
        with open(told_of, encoding="utf-8") as f:
            return f.read()
    wait_until(lambda: "Node n2 is offline" in heard() and "Node n1 is offline" in heard(), "both alerts", limit=100)
