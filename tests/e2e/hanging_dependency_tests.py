"""A DNS server, secrets program, identity provider or mail recipient that hangs delays only those that need it."""

import random
import signal
import socket
import threading

from access_request_tests import read_until
from access_tests import offer
from alert_delivery_tests import MailServer, write
from idp_tests import Provider, Terminal, company, way_in
from lib import OK, expect, items, need_root, run_rap, wait_until
from secret_tests import Wiki, restart_with
from services import Echo, Person, talk


class SilentDns:
    """Collects queries on a loopback address. After `release`, it answers that the names do not exist."""

    def __init__(self):
        self.address = f"127.53.{random.randrange(256)}.{random.randrange(1, 255)}"
        self.queries, self.released = [], False
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((self.address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            self.queries.append(self.socket.recvfrom(512))
            if self.released:
                self.release()

    def release(self):
        self.released = True
        for query, client in list(self.queries):
            self.socket.sendto(query[:2] + b"\x81\x83" + query[4:], client)


def test_a_dns_name_that_hangs_delays_no_other_target(env):
    need_root()
    dns, a1 = SilentDns(), env.cluster(authorities=1, nodes=0).a1
    user = Person(env, "ana", a1)
    resolver = write(env, "resolv.conf", f"nameserver {dns.address}\noptions timeout:30 attempts:5\n")
    a1.stop()
    a1.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver]
    a1.start()
    dead = [f"dead{i}" for i in range(3)]
    for name in dead:
        offer(a1, name, a1, f"{name}.example:80")
    offer(a1, "echo", a1, "localhost:" + Echo(env).target.split(":")[1])
    user.log_in(a1, "echo", *dead)
    try:
        waiting = [user.start("connect", name, "--stdio") for name in dead * 2]
        wait_until(lambda: all(any(name.encode() in query for query, _ in dns.queries) for name in dead), "a query for each name")
        expect(talk(user.start("connect", "echo", "--stdio")) == b"hello\n", "a name from /etc/hosts resolves")
    finally:
        dns.release()
    errors = [p.communicate(timeout=60)[1].decode() for p in waiting]
    expect(all(p.returncode != OK for p in waiting), "each waiting connection ends", errors)


SECRETS_PROGRAM = """#!/bin/sh
if grep -q '"name":"slow"'; then
    exec tail --pid=$PPID -f /dev/null
fi
echo '{"version": "1.0", "secret": "team:word"}'
"""


def test_a_secret_that_hangs_blocks_no_other_resource(env):
    a1, wiki = env.cluster(authorities=1, nodes=0).a1, Wiki(env, "team:word")
    restart_with(a1, "--secrets-program", write(env, "ask", SECRETS_PROGRAM, 0o700))
    for name in ("slow", "wiki"):
        offer(a1, name, a1, wiki.target, "http", "--credential", f"exec:{name}")
    user = Person(env, "ana", a1).log_in(a1, "slow", "wiki")
    (slow, connect), (working, _) = user.connect("slow"), user.connect("wiki")
    clients = [socket.create_connection(("127.0.0.1", slow), timeout=60) for _ in range(140)]
    env.at_end.append(lambda: [client.close() for client in clients])
    read_until(connect.stderr, "too many logins")
    page = user.run("curl", "-sS", f"http://127.0.0.1:{working}/")
    expect(page.out == "0 for team", "the other resource gets its secret", page)


def test_an_identity_provider_that_hangs_blocks_no_other_provider(env):
    site, a1, corp = company(env)
    words = way_in(site)
    terminals = [Terminal(env, name=f"t{i}") for i in range(32)]
    for terminal in terminals:
        terminal.start(*words)
        env.at_end.append(terminal.process.kill)
    for terminal in terminals:
        terminal.read_address()

    with socket.create_server(("127.0.0.1", 0)) as silent:
        issuer = f"http://127.0.0.1:{silent.getsockname()[1]}"
        created = a1.api("POST", "/v1/idps", {"name": "aaa", "issuer": issuer, "client_id": "rap", "local_allowed": True})
        expect(created[0] == 201, "the API, unlike the CLI, does not contact the provider", created)
        other = Provider(env, f"{site.url}/")
        a1.ok("sso", "create", "other", "--issuer", other.url, "--client-id", "rap")
        wait_until(lambda: items(a1.cli("sso", "keys", "other")), "the keys of a provider that follows a silent one", limit=40)

    a1.ok("team", "create", "guests", "--from", "other", "--group", "developers")
    corp.has(guest=["developers"])  # both providers read the same file
    ana = Terminal(env, name="ana")
    code = other.code(ana.begin(*words[:3], "other", *words[4:]), "guest")
    corp.process.send_signal(signal.SIGSTOP)
    env.at_end.append(corp.process.kill)
    for terminal in terminals:
        terminal.process.stdin.write("made-up\n")
        terminal.process.stdin.close()
    admitted = []  # the other clients retry in silence

    def watch(process):
        if any("waiting for the daemon" in line for line in process.stderr):
            admitted.append(process)
    for terminal in terminals:
        threading.Thread(target=watch, args=(terminal.process,), daemon=True).start()
    wait_until(lambda: len(admitted) >= 16, "the provider's share of the logins to be in progress")
    rc, said = ana.end(code + "\n")
    expect(rc == OK, "a login at the other provider", said)
    expect(all(t.process.poll() is None for t in terminals), "it did not wait for one of the others to time out")


def test_a_mail_recipient_that_hangs_keeps_no_other_from_the_mail(env):
    server = MailServer(env, {"RCPT TO:<slow@example.org>": [None]})
    sent = run_rap(env.rap, "alert", "send", "--smtp", server.address, "--from", "rap@example.org",
                   "--mail", "slow@example.org, ops@example.org")
    expect(sent.rc != OK and server.recipients() == ["ops@example.org"], "the second recipient has the mail", sent)
