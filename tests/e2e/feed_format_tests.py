"""Audit feeds in the forms that log collectors expect: framings, and a token from the secrets-dir."""

import base64
import datetime
import json
import os

from audit_feed_tests import create_hostile_event, expect_whole_log, has_hostile_event, wait_logged_failure
from lib import USAGE, expect, wait_until
from syslog_feed_tests import feeds, serve
from syslog_servers import Collector

TOKEN = "c2VjcmV0-7f3a-9d41"
LONG_TOKEN = "ey" + "Jh0.b_-G" * 384


def start_with_secrets(env, files):
    secrets = os.path.join(env.folder, "secrets")
    os.mkdir(secrets, 0o700)
    for name, content in files.items():
        with open(os.open(os.path.join(secrets, f"feed-token-{name}"), os.O_WRONLY | os.O_CREAT, 0o600), "wb") as f:
            f.write(content)
    return env.cluster(authorities=1, nodes=1, run_args=("--secrets-dir", secrets)).a1


def expect_not_stored(node, *secrets):
    node.stop()
    paths = [node.log_path] + [os.path.join(folder, name) for folder, _, names in os.walk(node.dir) for name in names]
    for path in filter(os.path.isfile, paths):
        with open(path, "rb") as f:
            content = f.read()
        expect(not any(secret.encode() in content for secret in secrets), "no token is stored or logged", path)


def as_line(event):
    return json.dumps(event, separators=(",", ":"), ensure_ascii=False)


def test_collectors_get_audit_events_in_their_own_framing_with_a_token(env):
    """The feeds work beside one whose receiver hangs. The token files are as editors save them."""
    collector, stream = Collector(env), []
    a1 = start_with_secrets(env, {"plain": LONG_TOKEN.encode() + b"\n", "plain.for": b"127.0.0.1\n",
                                  "splunk": f"\ufeffSplunk {TOKEN}\r\n\r\n".encode(),
                                  "datadog": f"{TOKEN} \r\n".encode("utf-16"),
                                  "loki": f"Basic 12345:{TOKEN}".encode()})

    def read_one_connection_at_a_time(server):
        with server.accept()[0] as connection, connection.makefile(encoding="utf-8", newline="\n") as lines:
            stream.extend(lines)
    a1.ok("feed", "create", "hangs", "--url", f"{collector.url}/hangs")
    hostile = create_hostile_event(a1)
    for name, options in {"plain": (),
                          "splunk": ("--framing", "splunk-hec", "--token-header", "Authorization: Splunk"),
                          "datadog": ("--framing", "json-array", "--token-header", "DD-API-KEY"),
                          "loki": ("--framing", "loki", "--token-header", "Authorization: Basic")}.items():
        a1.ok("feed", "create", name, "--url", f"{collector.url}/{name}", "--token", f"file:feed-token-{name}", *options)
    a1.ok("feed", "create", "lines", "--url", serve(env, read_one_connection_at_a_time), "--framing", "newline")
    wait_until(lambda: {name for name, f in feeds(a1).items() if f["behind"] > 0} == {"hangs"}, "the feeds to catch up", 25)

    basic = base64.b64encode(f"12345:{TOKEN}".encode()).decode()
    for path, name, value in (("plain", "Authorization", f"Bearer {LONG_TOKEN}"), ("splunk", "Authorization", f"Splunk {TOKEN}"),
                              ("datadog", "DD-API-KEY", TOKEN), ("loki", "Authorization", f"Basic {basic}"),
                              ("plain", "Content-Type", "application/x-ndjson"), ("datadog", "Content-Type", "application/json"),
                              ("loki", "Content-Type", "application/json")):
        expect(collector.header(path, name) == {value}, f"the header {name} for {path}", collector.header(path, name))
    wrapped = [json.loads(line) for line in "".join(collector.bodies("splunk")).split("\n")[:-1]]
    expect(all(abs(w["time"] - datetime.datetime.fromisoformat(w["event"]["created_at"]).timestamp()) < 0.0005 and w["host"] == "demo"
               for w in wrapped), "Splunk gets each event's own time", wrapped[0])
    streams = [s for body in collector.bodies("loki") for s in json.loads(body)["streams"]]
    times = [int(time) for s in streams for time, _ in s["values"]]
    expect(streams[0]["stream"] == {"job": "rap", "cluster": "demo"} and times == sorted(set(times)) and len(str(times[0])) == 19,
           "Loki gets labels, and rising times in nanoseconds", streams[0]["stream"], times)
    expect(all(line.startswith("<") and line.endswith("}\n") for line in stream), "each syslog message is one line", stream)
    for lines in ("".join(collector.bodies("plain")).split("\n")[:-1],
                  [as_line(w["event"]) for w in wrapped],
                  [as_line(event) for body in collector.bodies("datadog") for event in json.loads(body)],
                  [line for s in streams for _, line in s["values"]],
                  [line[line.index("{"):-1] for line in stream]):
        expect(has_hostile_event(lines, hostile) and len(set(lines)) == len(lines), "each event arrives once and unchanged", lines)
        expect_whole_log(env, a1, lines)
    shown = feeds(a1)["splunk"]
    expect((shown["framing"], shown["token_ref"]) == ("splunk-hec", "file:feed-token-splunk"), "the feed shows its options", shown)
    expect_not_stored(a1, TOKEN, LONG_TOKEN, basic)


def test_a_feed_names_the_fault_of_its_token_and_follows_no_redirect(env):
    collector = Collector(env)
    a1 = start_with_secrets(env, {"lines": f"{TOKEN}\r\nX-Injected: 1\n".encode(), "accent": f"{TOKEN}é".encode(), "blank": b" \n\n",
                                  "large": TOKEN.encode() * 300, "pinned": TOKEN.encode(), "pinned.for": b"logs.example.com\n",
                                  "moved": TOKEN.encode()})
    for options in (("--token", TOKEN), ("--token", "file:feed-token-moved", "--token-header", f"Authorization: Bearer {TOKEN}")):
        refused = a1.cli("feed", "create", "wrong", "--url", collector.url, *options)
        expect(refused.rc == USAGE and TOKEN not in refused.out + refused.err, "a token on the command line is refused", refused)
    causes = {"lines": "more than one line", "accent": "not printable ASCII", "blank": "is empty", "large": "4096",
              "missing": "cannot read file:feed-token-missing", "pinned": "pinned to a target other than", "moved": "status 307"}
    for name in causes:
        a1.ok("feed", "create", name, "--url", f"{collector.url}/{name}", "--token", f"file:feed-token-{name}")
    for name, cause in causes.items():
        wait_logged_failure(a1, name, cause)
    # A signature would let the receiver guess a password offline.
    a1.ok("feed", "create", "signed", "--url", f"{collector.url}/signed", "--credential", "file:feed-token-pinned")
    wait_logged_failure(a1, "signed", causes["pinned"])
    expect(all(f["sent_seq"] == 0 for f in feeds(a1).values()), "no feed has advanced", feeds(a1))
    expect(list(collector.requests) == ["moved"], "no other request was sent", list(collector.requests))
    expect_not_stored(a1, TOKEN)
