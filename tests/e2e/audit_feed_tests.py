"""Audit feeds deliver every event in order and at least once, to a webhook. syslog_feed_tests.py covers syslog."""

import hashlib
import hmac
import http.server
import json
import os
import re
import ssl
import threading
import time

from archive_tests import FEW, PART, files, make_events, metrics_text, wait_files
from door_tests import make_certificate
from lib import USAGE, expect, items, wait_until

KEY = "a key that only the cluster and the receiver know"
HOSTILE = '"}\\n<13>1 - - rap - forged - {"x":"%s $(id) <b>é'  # a reason that would like to be more than text
OUTAGE_LONG_S = 600


def server_certificate(env, name):
    return make_certificate(env.folder, name, "-addext", "subjectAltName=IP:127.0.0.1")


def feed(node, name):
    return node.ok("feed", "show", name)


def wait_failing(node, name, cause):
    wait_until(lambda: cause in (feed(node, name)["last_error"] or ""), f"feed {name} to report {cause!r}", 60)


def wait_logged_failure(node, name, cause):
    """Quicker than wait_failing, because the leader logs a failure before it commits it."""
    wait_until(lambda: re.search(f"feed={name} why=.*{re.escape(cause)}", node.log()), f"feed {name} to report {cause!r}")


def expect_whole_log(env, node, lines):
    """No event arrives before its predecessor, and without duplicates the lines are the hash chain of the cluster."""
    unique = {}
    for line in lines:
        event = json.loads(line)
        expect(event["seq"] <= len(unique) + 1, "the events arrive in order", event, len(unique))
        unique.setdefault(event["id"], line)
    path = os.path.join(env.folder, "received.jsonl")
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(f"{line}\n" for line in unique.values())
    received = node.ok("audit", "verify", "--file", path)
    last, = items(node.cli("audit", "list", "--cursor", str(received["rows"] - 1), "--limit", "1"))
    expect(received["first_seq"] == 1 and received["head"] == last["hash"], "the chain is the cluster's", received)


def create_hostile_event(node):
    """Returns the sequence number of an event whose reason is HOSTILE."""
    node.ok("node", "disable", "n1", "--reason", HOSTILE, "--yes")
    return items(node.cli("audit", "list", "--event-type", "membership_disabled"))[-1]["seq"]


def has_hostile_event(lines, seq):
    return any(e["seq"] == seq and e["details"]["reason"] == HOSTILE for e in map(json.loads, lines))


class Webhook:
    """Keeps the lines of the requests that are signed with KEY, unless `status` or their size makes it refuse them."""

    BODY_MAX = 100_000  # less than a full batch

    def __init__(self, env):
        self.lines, self.status = [], 204
        self.certificate, key = server_certificate(env, "hook")
        hook = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                fields = dict(part.split("=") for part in self.headers["Rap-Signature"].split(","))
                mac = hmac.new(KEY.encode(), f"{fields['t']}.".encode() + body, hashlib.sha256).hexdigest()
                status = hook.status if fields["sha256"] == mac else 401
                if status == 204 and len(body) > hook.BODY_MAX:
                    status = 413
                if status == 204:
                    hook.lines += body.decode().split("\n")[:-1]
                self.send_response(status)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{server.server_port}/rap"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        env.at_end.append(server.shutdown)


def test_audit_feed_survives_a_receiver_outage_a_leader_change_and_archiving(env):
    """With --long, the receiver is down for ten minutes, and the alert fires."""
    secrets = os.path.join(env.folder, "secrets")
    os.mkdir(secrets, 0o700)
    with open(os.open(os.path.join(secrets, "feed-hook"), os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
        f.write(KEY)
    hook = Webhook(env)
    c = env.cluster(authorities=3, nodes=1, run_args=(*FEW, "--secrets-dir", secrets))
    leader = c.wait_leader()
    expect(leader.cli("feed", "create", "hook", "--url", hook.url + "?token=x").rc == USAGE, "a URL must have no secret")
    leader.ok("feed", "create", "hook", "--url", hook.url, "--ca", hook.certificate, "--credential", "file:feed-hook")
    wait_until(lambda: "feed_created" in "".join(hook.lines), "the first events")

    hook.status, down_at = 503, time.monotonic()
    hostile = create_hostile_event(leader)
    make_events(leader, PART + 20, "r")
    wait_files(c.authorities(), 1)
    wait_failing(leader, "hook", "status 503")
    expect('rap_audit_feed_failing{feed="hook"} 1' in metrics_text(leader), "the metrics show the failure")
    leader.kill9()
    leader = c.wait_leader(c.others(leader))
    state = feed(leader, "hook")
    expect(state["state"] == "failing" and state["behind"] > PART, "the new leader knows the backlog", state)

    def alerts():
        return [a for a in items(leader.cli("alert", "list", "--status", "open")) if a["kind"] == "audit_feed"]
    if env.long:
        wait_until(alerts, "the alert", OUTAGE_LONG_S, 5)
        time.sleep(max(0, down_at + OUTAGE_LONG_S - time.monotonic()))  # the length of the outage is the test's input
    os.unlink(files(leader)[0])  # The unsent events are in this file, which the other authority has too.
    hook.status = 204
    wait_until(lambda: feed(leader, "hook")["behind"] == 0, "the feed to catch up", 90)
    expect(feed(leader, "hook")["state"] == "active" and has_hostile_event(hook.lines, hostile), "the feed works again")
    expect_whole_log(env, leader, hook.lines)
    wait_until(lambda: not alerts(), "the alert to be resolved", 90)
