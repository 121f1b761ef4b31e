"""The command line and the API as scripts see them."""

import fcntl
import os
import pathlib
import pty
import re
import struct
import subprocess
import termios
import uuid

from lib import CONFLICT, DENIED, NOT_FOUND, OK, TIMED_OUT, UNAVAILABLE, USAGE, clean_env, expect, list_command, run_rap, says, \
    wait_until
from cluster_tests import all_items, decided, picture

RFC3339 = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$")
UUID = re.compile(r"^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$")

FREE_FORM = ("details", "reported_facts", "facts", "policy", "metadata")


def check_row(where, row):
    """Ids are text, times RFC 3339 UTC, wherever they appear."""
    for key, value in row.items():
        if isinstance(value, dict) and key not in FREE_FORM:
            check_row(where, value)
        if value in (None, ""):
            continue
        if key.endswith("_at"):
            expect(isinstance(value, str) and RFC3339.match(value), f"{where}: {key}", value)
        if key in ("id", "node_id", "cluster_id", "join_token_id", "approved_node_id"):
            expect(isinstance(value, str), f"{where}: {key}", value)
        if key in ("node_id", "cluster_id"):
            expect(UUID.match(value), f"{where}: {key} is a UUIDv7", value)


def test_json_output_has_the_promised_shape(env):
    c = env.cluster(authorities=3, nodes=1)
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    _, token = c.token("--ttl", "1h", "--uses", "1")
    expect({"id", "token", "expires_at"} <= set(token), "token create", sorted(token))
    check_row("token create", token)
    status = c.a1.status()
    wanted = {"node_id", "cluster_id", "roles", "authority_state", "quorum", "leader", "epoch",
              "term", "index"}
    expect(wanted <= set(status), "status", sorted(status))
    check_row("status", status)
    for noun in ("token", "request", "node", "authority", "role", "audit"):
        answer = c.a1.ok(*list_command(noun))
        expect(set(answer) >= {"items", "next_cursor"}, f"{noun} list", sorted(answer))
        for row in answer["items"]:
            check_row(f"{noun} list", row)
    node = c.a1.ok("node", "show", "n1")
    expect(node["name"] == "n1" and "relay-node" in str(node["roles"]), "node show", node)
    expect(c.a1.ok("node", "show", node["id"])["id"] == node["id"], "by id")
    # Pages add up to the whole.
    whole = [e["id"] for e in all_items(c.a1, "audit")]
    first = c.a1.ok("audit", "list", "--limit", "2")
    expect(len(first["items"]) == 2 and first["next_cursor"], "a page of two", first)
    second = c.a1.ok("audit", "list", "--limit", "2", "--cursor", first["next_cursor"])
    got = [e["id"] for e in first["items"] + second["items"]]
    expect(len(set(got)) == 4 and set(got) <= set(whole), "the next page goes on", got)


def test_table_output_is_for_people(env):
    c = env.cluster(authorities=3, nodes=1)
    r = run_rap(env.rap, "node", "list", "--data-dir", c.a1.dir)
    expect(r.rc == OK and r.json is None and "n1" in r.out, "a table", r)
    expect(len({len(line.split("\t")) for line in r.out.splitlines()}) == 1, "no stray tabs", r.out)
    r = run_rap(env.rap, "status", "--data-dir", c.a1.dir)
    expect(r.rc == OK and "a1" in r.out, "status for people", r)


def on_terminal(env, node, *args, columns=80):
    """The lines that a terminal of so many columns shows."""
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    with subprocess.Popen([env.rap, *args, "--data-dir", node.dir], stdin=theirs, stdout=theirs,
                          stderr=subprocess.DEVNULL, env={**clean_env(), "NO_COLOR": "1"}) as p:
        os.close(theirs)
        out = b""
        try:
            while part := os.read(ours, 65536):
                out += part
        except OSError:  # the other end is closed
            pass
        os.close(ours)
        expect(p.wait() == OK, f"{args} on a terminal", out)
    return out.decode().splitlines()


def test_lists_fit_a_terminal_and_name_what_can_be_typed(env):
    c = env.cluster(authorities=3, nodes=1)
    long_name = "a-host-with-quite-a-long-name-of-its-own"
    c.a1.ok("node", "set", "n1", "--name", long_name)
    for role in ("relay-node", "core-mesh", "update-cache"):
        c.a1.ok("node", "role", "add", long_name, role)
    for noun in ("node", "authority", "role", "token", "request", "audit"):
        for line in on_terminal(env, c.a1, *list_command(noun)):
            expect(len(line) <= 80, f"{noun} list: a row is a line", line)
    rows = on_terminal(env, c.a1, "node", "list")
    row = next(r.split() for r in rows if r.startswith(long_name[:10]))
    expect(c.a1.ok("node", "show", row[-1])["name"] == long_name, "the id shown is one to type", row)
    expect(c.a1.ok("node", "show", long_name.upper() + ".example.com")["name"] == long_name,
           "as the host has its name")
    wide = run_rap(env.rap, "node", "list", "--wide", "--data-dir", c.a1.dir)
    expect(c.n1.id in wide.out, "--wide has all of the id", wide.out)


def test_audit_list_shows_what_happened_last_and_who_did_it(env):
    c = env.cluster(authorities=3, nodes=1)
    c.a2.ok("node", "role", "add", "n1", "relay-node")
    c.a1.ok("node", "set", "n1", "--name", "web-01")

    def read_unchanged_log():  # An election or a node's first heartbeat can add events at any time.
        log = all_items(c.a1, "audit")
        recent = log[max(i for i, e in enumerate(log) if e["event_type"] == "role_assigned"):]
        table = run_rap(env.rap, "audit", "list", "--limit", len(recent), "--data-dir", c.a1.dir).out
        newest = c.a1.ok("audit", "list", "--newest", "--limit", len(recent))["items"]
        return len(all_items(c.a1, "audit")) == len(log) and (recent, table, newest)
    recent, table, newest = wait_until(read_unchanged_log, "no new event between the lists")
    rows = table.split("\n\n")[0].splitlines()[1:]
    expect(len(rows) == len(recent) and all(e["event_type"] in row for e, row in zip(recent, rows)), "the newest at the end", table)
    expect(any("node_renamed" in row and "web-01" in row for row in rows), "the table has the new name", table)
    expect([e["seq"] for e in newest] == [e["seq"] for e in reversed(recent)], "first with --newest", newest)
    assigned = next(e for e in newest if e["event_type"] == "role_assigned")
    expect(assigned["subject_name"] == "web-01" and assigned["actor_host"] == "a2", "who, where, about whom", assigned)
    oldest = c.a1.ok("audit", "list", "--limit", "1")["items"]
    expect(oldest[0]["seq"] == 1, "scripts begin where they did", oldest)
    r = c.a1.cli("audit", "list", "--event-type", "node_renmed")
    expect(r.rc == USAGE and "node_renamed" in r.err, "the likeliest event", r)


def test_a_node_says_of_itself_what_the_cluster_says(env):
    c = env.cluster(authorities=1, nodes=1)
    for node, name in ((c.a1, "auth-9"), (c.n1, "web-01")):
        c.a1.ok("node", "set", node.id, "--name", name)
        wait_until(lambda n=node, new=name: n.status()["node_name"] == new, f"{name} to know its name")
    r = c.a1.cli("node", "ping", "auth-9")
    expect(r.rc == USAGE and "cannot ping itself" in r.err, "no way leads to itself", r)
    row = c.a1.ok("node", "show", "web-01")
    expect(row["last_seen_at"] == row["last_heartbeat_at"], "seen when it was heard", row)
    c.a1.ok("node", "revoke", "web-01", "--reason", "x", "--yes")
    wait_until(lambda: c.n1.status()["membership_status"] == "revoked", "it to know that it is revoked")


def test_exit_codes_tell_what_happened(env):
    c = env.cluster(authorities=3, nodes=1)
    for args in (("nonsense",), ("node", "nonsense"), ("node", "show"), ("token", "create", "--no"),
                 ("token", "create", "--uses", "many"), ("token", "create", "--ttl", "soon")):
        r = c.a1.cli(*args)
        expect(r.rc == USAGE and r.err, f"{args}: a usage error", r)
    r = run_rap(env.rap, "node", "list", "--data-dir", c.a1.dir, "-o", "runes")
    expect(r.rc == USAGE, "an unknown format", r)
    c.a1.refused(NOT_FOUND, "not_found", "node", "show", "nobody")
    c.a1.refused(NOT_FOUND, "not_found", "token", "revoke", str(uuid.uuid4()), "--yes")
    r = c.a1.cli("node", "role", "add", "n1", "emperor")
    expect(r.rc != OK and says(r, "role_unknown"), "an unknown role", r)
    # Somebody has the address.
    host = c.add("h0")
    token, _ = c.token("--uses", "1")
    for address, rc, slug in ((c.n1.address, CONFLICT, "address_taken"), ("192.0.2.1:7", USAGE, "not an address of")):
        r = host.cli("join", "--token-file", token, "--listen", address, "--name", "h0", "--no-wait")
        expect(r.rc == rc and slug in r.err and address in r.err, "which address is wrong", r)
    # Nobody is there.
    c.n1.stop()
    r = c.n1.cli("status")
    expect(r.rc == UNAVAILABLE and r.err, "no daemon", r)
    # A member cannot be made twice.
    c.n1.refused(CONFLICT, "exists", "init", "--cluster", "again", "--listen", "127.0.0.1:1",
                 "--name", "x")
    # Waiting ends.
    token, _ = c.token("--uses", "1")
    host = c.add("h1")
    r = host.cli(*host.join_args(token, "--timeout", "1s"))
    expect(r.rc == TIMED_OUT, "a join nobody decides", r)


def test_a_dangerous_act_asks_first(env):
    c = env.cluster(authorities=3, nodes=1)
    r = c.a1.cli("node", "revoke", "n1", "--reason", "x")
    expect(r.rc == USAGE, "without a terminal and without --yes it is not done", r)
    expect(c.a1.ok("node", "show", "n1")["identity_state"] != "revoked", "n1 is as it was")


def test_dry_run_changes_nothing_through_any_authority(env):
    c = env.cluster(authorities=3, nodes=1)
    before = decided(picture(c.a1))
    for via in c.authorities():  # two of them pass it on to the leader
        for args in (("token", "create"), ("node", "role", "add", "n1", "relay-node"),
                     ("authority", "add", "n1", "--owner-dir", c.owner_dir(), "--yes"),
                     ("node", "revoke", "n1", "--reason", "x", "--yes")):
            r = via.cli(*args, "--dry-run")
            expect(r.rc == OK, f"{args} --dry-run", r)
            expect("rapj1_" not in r.out, "no token is made", r.out)
    r = c.a2.cli("node", "role", "add", "n1", "emperor", "--dry-run")
    expect(r.rc != OK and says(r, "role_unknown"), "what would be refused is refused", r)
    # As the real thing would be, after everything that the state itself has to say.
    for rc, args in ((DENIED, ("node", "role", "add", "n1", "authority")),
                     (CONFLICT, ("node", "set", "n1", "--name", "a1")),
                     (CONFLICT, ("node", "remove", "n1", "--yes")),
                     (CONFLICT, ("node", "revoke", "a1", "--reason", "x", "--yes")),
                     (CONFLICT, ("authority", "add", "a2", "--yes")),
                     (NOT_FOUND, ("authority", "transfer", "n1", "--yes"))):
        r = c.a2.cli(*args, "--dry-run")
        expect(r.rc == rc, f"{args} --dry-run is refused", r)
    after = decided(picture(c.a1))
    for noun, rows in before.items():
        expect(after[noun] == rows, f"{noun} list is as it was", rows, after[noun])


def test_a_repeated_request_id_gets_the_first_answer(env):
    """S4: through another authority too; another request under the same id is refused."""
    c = env.cluster(authorities=3, nodes=1)
    key = {"Idempotency-Key": "0190b7a2-0000-7000-8000-0000000000aa"}
    body = {"node": "n1", "role": "relay-node"}
    first = c.a1.api("POST", "/v1/roles", body, key)
    again = c.a2.api("POST", "/v1/roles", body, key)
    expect(first[0] in (200, 201) and again[0] in (200, 201), "both succeed", first, again)
    expect(first[1] == again[1], "with one answer", first, again)
    other = c.a3.api("POST", "/v1/roles", {"node": "n1", "role": "core-mesh"}, key)
    expect(other[0] == 422 and other[1]["code"] == "idempotency_key_reused", "not for another",
           other)
    roles = [r["role"] for r in all_items(c.a1, "role") if r["node_name"] == "n1"]
    expect(roles == ["relay-node"], "one role", roles)


def test_errors_of_the_api_are_problems(env):
    c = env.cluster(authorities=3, nodes=1)
    for method, path, body, status in (("GET", "/v1/nodes/nobody", None, 404),
                                       ("GET", "/v1/nothing", None, 404),
                                       ("POST", "/v1/roles", {"node": "n1"}, 400),
                                       ("POST", "/v1/roles", {"node": "n1", "role": 7}, 400),
                                       ("GET", "/v1/nodes?limit=100000", None, 400)):
        got, problem, headers = c.a1.api(method, path, body, {
            "Idempotency-Key": "0190b7a2-0000-7000-8000-0000000000bb"})
        expect(got == status, f"{method} {path}: {status}", got, problem)
        expect(headers.get("Content-Type", "").startswith("application/problem+json") and
               {"type", "title", "status", "detail", "code"} <= set(problem),
               f"{method} {path}: a problem", headers, problem)


def test_a_daemon_that_is_stuck_is_named(env):
    c = env.cluster(authorities=1, nodes=0)
    c.a1.freeze()
    r = c.a1.cli("status", "--timeout", "6s")
    expect(r.rc == TIMED_OUT and "waiting for the daemon" in r.err and "rap doctor" in r.err, "it says what it does", r)
    c.a1.thaw()
    expect(c.a1.ok("status")["quorum"], "and it goes on")


def test_init_keeps_an_existing_root_key_and_names_the_next_step(env):
    c = env.new_cluster()
    first, second = c.add("a1"), c.add("b1")
    first.ok("init", "--cluster", "one", "--listen", first.address)
    key = pathlib.Path(c.owner_dir(), "root.key")
    before = key.read_bytes()
    init = ("init", "--cluster", "two", "--listen", second.address, "--owner-dir")
    r = second.refused(CONFLICT, "exists", *init, c.owner_dir())
    expect(key.read_bytes() == before, "the key is unchanged")
    expect("another directory with --owner-dir" in r.out + r.err, "the error names the next step", r)
    second.ok(*init, second.dir + "-owner")
    r = second.refused(CONFLICT, "exists", *init, second.dir + "-owner")
    expect("another --data-dir" in r.err, "an existing node has its own next step", r)
