"""Trust between clusters: the users of a home cluster are guests of a host cluster. authority_fsm_peering_test covers
forged and reordered lists."""

import contextlib
import getpass
import http.client
import http.server
import json
import os
import ssl
import subprocess
import sys
import threading
import urllib.request

from access_tests import offer
from clock_tests import Clock
from computer_tests import Computer
from console_tests import Site
from lib import DENIED, OK, expect, free_port, need_root, wait_until
from model_tests import level_reached, rotate, rotate_confirmed
from recovery_tests import restore
from services import Echo, Sshd, Web, talk
from ssh_host import AnchoredHost, ssh
from upgrading import upgrade_at_once, using_release


def start_cluster(env, name, clock=None):
    c, port = env.new_cluster(name), free_port()
    c.metrics = f"127.0.0.1:{free_port()}"
    a1 = c.add("a1")
    a1.ok("init", "--cluster", name, "--listen", a1.address, "--name", "a1")
    a1.run_args = ["--api", f"127.0.0.1:{port}", "--metrics", c.metrics]
    a1.environment = clock.environment if clock else {}
    a1.start()
    level_reached(c)
    c.api_port, c.url = port, f"https://127.0.0.1:{port}"
    return c


def start_home(env, clock=None):
    """The cluster hq has the empty team ops, and the user ben, who is in no team."""
    hq = start_cluster(env, "hq", clock)
    hq.a1.ok("user", "create", "ben")
    hq.a1.ok("team", "create", "ops")
    return hq


def make_offer(hq, url):
    return hq.a1.ok("peer", "offer", "site-b", "--team", "ops", "--url", url)["token"]


def accept(site, token, *more):
    return site.a1.cli("peer", "accept", "hq", token, "--url", site.url, "--allow-local", *more)


def state(node, name):
    return node.get(f"/v1/peers/{name}")["state"]


def events(node):
    return node.get("/v1/audit?limit=500")["items"]


def open_session(laptop):
    """Waits until the guest has access."""
    def attempt():
        session = laptop.start("connect", "echo.site-b", "--stdio")
        try:
            return session if talk(session) == b"hello\n" else None
        except BrokenPipeError:
            return None
    return wait_until(attempt, "a session of the guest")


def expect_closed(session, limit, cause):
    wait_until(lambda: session.poll() is not None, f"the session to close after {cause}", limit=limit)


def test_guests_use_granted_resources_of_a_peer_with_one_login(env):
    hq = start_home(env)
    ana = Computer(env).log_in(hq.a1, hq.api_port, "ana")
    hq.a1.ok("team", "add", "ops", "ana")
    site, sshd, echo = start_cluster(env, "site-b"), Sshd(env), Echo(env)
    offer(site.a1, "web1", site.a1, sshd.target, "ssh")
    offer(site.a1, "echo", site.a1, echo.target)

    def shell():
        return ana.rap("ssh", f"{getpass.getuser()}@web1.site-b", "-i", sshd.key, "echo $((6 * 7))")

    def expect_refused(missing):
        seen = shell()
        expect(seen.rc != OK and missing in seen.err, f"the refusal names `{missing}`", seen)

    expect_refused("rap peer offer site-b")
    follower, api = hq.enroll("a2"), f"127.0.0.1:{free_port()}"
    token = make_offer(hq, f"https://127.0.0.1:{free_port()},{api}")  # nothing listens at the first address
    follower.stop()
    hq.promote(follower.start(args=("--api", api)))  # the token now has an older authority set
    expect_refused("rap peer accept")
    seen = site.a1.cli("peer", "accept", "hq", token, "--url", site.url)
    expect(seen.rc == DENIED and "--allow-local" in seen.err, "a loopback address needs consent", seen)
    seen = accept(site, token)
    expect(seen.rc == OK and seen.json["team_names"] == ["hq:ops"], "the offer is accepted", seen)
    expect([u["login"] for u in site.a1.ok("user", "list")["items"]] == ["hq:ana"], "only the exported user is a guest")
    expect_refused("rap grant create --user hq:ana")
    site.a1.ok("grant", "create", "--team", "hq:ops", "--resource", "*")
    seen = shell()
    expect(seen.out == "42\n", "a shell on the host cluster", seen)
    expect(ana.ok("ls", "-o", "json").json["login"] == "ana", "the current context has not changed")
    expect(ana.rap("node", "list", "--context", "site-b").rc == DENIED, "a guest has no role")
    leases = [json.dumps(e) for e in events(site.a1) if e["event_type"] == "lease_issued"]
    device = hq.a1.ok("device", "list")["items"][0]["name"]
    expect("hq:ana" in leases[0] and device in leases[0], "the audit log names the guest and the device", leases)
    own = {n["id"] for n in hq.a1.ok("node", "list")["items"]}
    sessions = json.dumps(site.a1.ok("fabric", "sessions"))
    expect(not any(node in sessions for node in own), "no session joins the two clusters", sessions)

    for revocation, undo in ((("user", "disable", "ana"), ("user", "enable", "ana")),
                             (("team", "remove", "ops", "ana"), ("team", "add", "ops", "ana"))):
        session = open_session(ana)
        hq.a1.ok(*revocation, "--yes")
        expect_closed(session, 10, revocation)
        hq.a1.ok(*undo)
    session = open_session(ana)
    hq.a1.ok("device", "revoke", f"ana/{device}", "--yes")
    expect_closed(session, 10, "the device's revocation")
    ana.ok("login", hq.url, "--code", hq.a1.ok("user", "code", "ana")["code"])
    wait_until(lambda: ana.rap("ls", "--context", "site-b").rc == OK, "the guest context to use the key of the new login")
    guest = next(d for d in site.a1.ok("device", "list", "--status", "active")["items"] if ":" in d["login"])
    warning, = site.a1.ok("device", "revoke", guest["id"], "--yes", "--dry-run")["warnings"]
    expect(f"`rap user disable {guest['login']}`" in warning, "the host learns how to keep a guest out", warning)

    session = open_session(ana)
    hq.a1.stop()
    site.a1.ok("peer", "remove", "hq", "--yes")
    expect_closed(session, 5, "the removal of the peer")
    expect(site.a1.ok("grant", "list")["items"] == [], "the grants are gone")
    hq.a1.start()
    wait_until(lambda: state(hq.a1, "site-b") == "ended", "the home cluster to learn of the removal")
    for node, wanted in ((hq.a1, {"peer_offered", "peer_connected", "peer_ended"}),
                         (site.a1, {"peer_accepted", "peer_removed"})):
        seen = {e["event_type"] for e in events(node)}
        expect(wanted <= seen, "both audit logs have the beginning and the end", seen)
    seen = ana.rap("cluster", "list", "--timeout", "30s")
    expect("rap logout --context site-b" in seen.out, "the list explains the refusal of a guest", seen)
    ana.ok("login", hq.url, "--code", hq.a1.ok("user", "code", "ana")["code"])  # the guest context keeps the previous key
    ana.ok("logout", "--yes")
    expect(not [f for f in os.listdir(f"{ana.home}/.config/rap") if f.endswith(".key")], "a logout deletes every copy of the key")


def test_a_guest_logs_in_with_keyless_ssh(env):
    need_root()
    hq, site = start_home(env), start_cluster(env, "site-b")
    host = AnchoredHost(env, site.a1)
    host.turn("on")
    host.expect_doctor("ok")
    offer(site.a1, "web1", site.a1, f"localhost:{host.port}", "ssh")
    ana = Computer(env).log_in(hq.a1, hq.api_port, "ana")
    hq.a1.ok("team", "add", "ops", "ana")
    expect(accept(site, make_offer(hq, hq.url)).rc == OK, "the offer is accepted")
    site.a1.ok("grant", "create", "--team", "hq:ops", "--resource", "web1", "--login", "dev")
    expect((r := ssh(ana, "dev@web1.site-b")).out == "dev\n", "the granted account", r, host.log()[-600:])
    expect("Permission denied" in (r := ssh(ana, "ops@web1.site-b")).err, "another account is refused", r)


def test_a_peering_outlasts_an_outage_a_root_rotation_and_a_restore(env):
    clock = Clock(env, os.path.join(env.folder, "clock"))
    clock.ahead(0)
    hq = start_home(env, clock)
    site, echo = start_cluster(env, "site-b", clock), Echo(env)
    offer(site.a1, "echo", site.a1, echo.target)
    expect(accept(site, make_offer(hq, hq.url), "--stale-after", "5m", "--role", "auditor").rc == OK, "the offer is accepted")
    site.a1.ok("grant", "create", "--team", "hq:ops", "--resource", "echo")

    def expect_in_sync(login, home):
        home.ok("user", "create", login)
        home.ok("team", "add", "ops", login)
        wait_until(lambda: site.a1.api("GET", f"/v1/users/hq:{login}")[0] == 200, f"{login} to become a guest")

    site.a1.freeze()
    for phase in ("prepare", "activate"):
        rotate_confirmed(hq, phase)
    seen = hq.a1.cli("trust", "rotate", "retire", "--owner-dir", hq.owner_dir(), "--dry-run")
    expect("peer site-b has not received" in seen.err, "a warning names the peer that is behind", seen)
    rotate_confirmed(hq, "retire")
    site.a1.thaw()
    expect_in_sync("cy", hq.a1)
    rotate(site, "prepare")
    rotate_confirmed(site, "activate")
    expect_in_sync("di", hq.a1)

    backup, owner = os.path.join(env.folder, "backup"), hq.owner_dir()
    hq.a1.ok("authority", "backup", backup)
    expect_in_sync("eva", hq.a1)
    lost = hq.nodes.pop("a1")
    lost.stop()
    plan = hq.add("plan").cli("authority", "restore", backup, "--listen", lost.address, "--owner-dir", owner, "--as", "a1",
                              "--dry-run")
    expect(plan.json["peer_names"] == ["site-b"], "the plan of a restore names the peers", plan)
    restored = restore(hq, "a9", backup, owner, "--as", "a1", port=lost.port)
    restored.stop()
    restored.run_args, restored.environment = lost.run_args, lost.environment
    restored.start()
    expect_in_sync("flo", restored)
    expect(site.a1.api("GET", "/v1/users/hq:eva")[0] == 404, "the restored list replaces the newer one")

    ana = Computer(env)
    ana.environ |= clock.environment
    ana.log_in(restored, hq.api_port, "ana")
    restored.ok("team", "add", "ops", "ana")
    ana.ok("ls")  # creates the context
    wait_until(lambda: ana.rap("node", "list", "--context", "site-b").rc == OK, "the guest to have the role auditor")
    session = open_session(ana)
    with urllib.request.urlopen(f"http://{site.metrics}/metrics", timeout=10) as response:
        metrics = response.read().decode()
    expect('rap_peer_users{peer="hq"} 4' in metrics, "the metrics count the guests", metrics)

    def alerts():
        return {(a["kind"], a["severity"]) for a in site.a1.get("/v1/alerts?status=open")["items"]}

    restored.stop()
    clock.ahead(160)
    wait_until(lambda: ("peer_stale", "warn") in alerts(), "the alert at half of the period")
    expect(talk(session) == b"hello\n", "an open session continues without the home cluster")
    open_session(ana)
    clock.ahead(310)
    expect_closed(session, 15, "the end of the period")
    wait_until(lambda: state(site.a1, "hq") == "stale", "the state to show it")
    seen = ana.rap("connect", "echo.site-b", "--stdio")
    expect(seen.rc != OK and "out of date" in seen.err, "a new session is refused", seen)
    restored.start()
    session = open_session(ana)
    wait_until(lambda: state(site.a1, "hq") == "active" and not any(k == "peer_stale" for k, _ in alerts()), "the recovery")

    restored.ok("peer", "remove", "site-b", "--yes")
    wait_until(lambda: state(site.a1, "hq") == "ended", "the host to learn of the removal", limit=10)
    expect(site.a1.ok("user", "list")["items"] == [], "the guests are gone")


def add_authority(c, old, name):
    """Adds an authority that serves the API. `c.url` is then its address."""
    port = free_port()
    new = c.enroll(name, via=old)
    new.stop()
    new.run_args, new.environment = ["--api", f"127.0.0.1:{port}"], old.environment
    c.promote(new.start(), via=old)
    c.api_port, c.url = port, f"https://127.0.0.1:{port}"
    return new


def remove_authority(c, old, new):
    new.ok("authority", "remove", old.name, "--force", "--yes")
    c.wait_leader([new, c.a3])
    old.kill9()


def test_peers_follow_replaced_authorities_or_report_that_they_cannot(env):
    clock = Clock(env, os.path.join(env.folder, "clock"))
    clock.ahead(0)
    hq, site = start_home(env, clock), start_cluster(env, "site-b", clock)
    expect(accept(site, make_offer(hq, hq.url), "--role", "auditor").rc == OK, "the offer is accepted")

    def wait_for_peer(node, name, key, part):
        wait_until(lambda: part in (node.get(f"/v1/peers/{name}")[key] or ""), f"`{part}` in the {key} of peer {name}")

    home, host = add_authority(hq, hq.a1, "a2"), add_authority(site, site.a1, "a2")
    for c in (hq, site):  # Two authorities cannot remove one of them.
        third = c.enroll("a3")
        third.stop()
        third.environment = clock.environment
        c.promote(third.start())
    wait_for_peer(host, "hq", "announced_addresses", str(hq.api_port))
    remove_authority(hq, hq.a1, home)
    remove_authority(site, site.a1, host)
    leader = site.wait_leader([host, site.a3])
    leader.stop()
    leader.start()
    ana = Computer(env).log_in(home, hq.api_port, "ana")
    home.ok("team", "add", "ops", "ana")
    wait_for_peer(home, "site-b", "announced_addresses", str(site.api_port))
    ana.ok("ls")  # creates the context
    wait_until(lambda: ana.rap("node", "list", "--context", "site-b").rc == OK, "a new guest to reach the host")
    home.ok("team", "remove", "ops", "ana", "--yes")
    wait_until(lambda: host.ok("user", "list")["items"] == [], "the revocation to arrive")

    for node in (host, site.a3):
        node.stop()
    previous, home = home, add_authority(hq, home, "a4")
    remove_authority(hq, previous, home)
    host.start(wait=False)  # It needs a3 for a quorum.
    site.a3.start()
    clock.ahead(130)
    for node, name in ((host, "hq"), (home, "site-b")):
        wait_for_peer(node, name, "detail", "renew the peering")
        expect(state(node, name) == "unreachable", f"peer {name} is unreachable")
    wait_until(lambda: any(a["kind"] == "peer_stale" for a in home.get("/v1/alerts?status=open")["items"]), "an alert at home")
    token = home.ok("peer", "offer", "site-b", "--team", "ops", "--url", hq.url)["token"]
    host.ok("peer", "accept", "hq", token, "--url", site.url, "--allow-local", "--owner-dir", site.owner_dir())
    wait_until(lambda: state(home, "site-b") == "active" and home.get("/v1/peers/site-b")["detail"] is None, "the recovery at home")


def test_a_host_of_87c776b1_learns_the_addresses_of_its_home_cluster_with_its_upgrade(env):
    """The host has stored the current list before the upgrade, so no change at home prompts another."""
    with using_release(env, "76be9ee4"):
        hq = start_home(env)
    with using_release(env, "87c776b1"):
        site = start_cluster(env, "site-b")
    expect(accept(site, make_offer(hq, hq.url)).rc == OK, "the offer is accepted")
    wait_until(lambda: state(site.a1, "hq") == "active", "the first list")
    site.a1.stop()
    upgrade_at_once(hq)
    upgrade_at_once(site)
    wait_until(lambda: site.a1.get("/v1/peers/hq").get("announced_addresses") == f"127.0.0.1:{hq.api_port}", "the addresses", 60)


def https_server(env, respond):
    """respond(headers, body) returns a status, a content type and a body. Returns the server's URL."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # pylint: disable=invalid-name
            status, content_type, body = respond(self.headers, self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):  # pylint: disable=arguments-differ
            pass
    certificate, tls = Web(env, "failing.test").ca, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, f"{certificate}.key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    env.at_end.append(server.shutdown)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"https://127.0.0.1:{server.server_port}"


def failing_server(env, detail):
    body = json.dumps({"code": "busy", "detail": detail}).encode()
    return https_server(env, lambda *_: (503, "application/problem+json", body))


def forward_poll(hq, headers, body):
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", hq.api_port, context=ssl._create_unverified_context())) as home:
        home.request("POST", "/v1/login/peer", body, dict(headers))
        response = home.getresponse()
        return response.status, response.getheader("Content-Type"), response.read()


def test_a_server_that_repeats_old_messages_does_not_stop_revocations(env):
    """The server has the address in --url, as the next user of a removed authority's address does."""
    clock = Clock(env, os.path.join(env.folder, "clock"))
    clock.ahead(0)
    hq, site = start_home(env, clock), start_cluster(env, "site-b", clock)
    Computer(env).log_in(hq.a1, hq.api_port, "ana")
    hq.a1.ok("team", "add", "ops", "ana")
    forwarded, unchanged = [], []

    def relay(headers, body):
        """It forwards polls until it has a response that reports no change, which is the shortest."""
        if unchanged:
            return unchanged[0]
        forwarded.append((headers, body))
        response = forward_poll(hq, headers, body)
        if response[0] == 200 and len(response[2]) < 200:
            unchanged.append(response)
        return response
    expect(accept(site, make_offer(hq, https_server(env, relay)), "--stale-after", "1h").rc == OK, "the offer is accepted")
    wait_until(lambda: state(site.a1, "hq") == "active" and site.a1.get("/v1/peers/hq")["announced_addresses"], "the home's address")
    site.a1.stop()
    site.a1.run_args = ["--api", f"127.0.0.1:{free_port()}"]
    site.a1.start()  # Its first poll is answered at once.
    wait_until(lambda: unchanged, "a response without a change")
    statuses = [forward_poll(hq, *forwarded[i])[0] for i in (0, -1) * 20]  # the old and the new address, in turn
    expect(set(statuses) == {200}, "repeated polls do not lock out the host", statuses)

    hq.a1.ok("team", "remove", "ops", "ana", "--yes")
    clock.ahead(17 * 60)
    wait_until(lambda: "hq:ana" not in [u["login"] for u in site.a1.ok("user", "list")["items"]], "the revocation to arrive")


def test_a_peer_takes_over_no_organization_and_cannot_hide_a_failure(env):
    hq, site = start_home(env), start_cluster(env, "site-b")
    ana = Computer(env).log_in(hq.a1, hq.api_port, "ana")
    hq.a1.ok("team", "add", "ops", "ana")
    expect(accept(site, make_offer(hq, hq.url)).rc == OK, "the offer is accepted")
    offer(hq.a1, "db", hq.a1, Echo(env).target, "tcp", "--org", "site-b")
    hq.a1.ok("user", "role", "add", "ana", "organization_user", "--organization", "site-b")
    hq.a1.ok("grant", "create", "--user", "ana", "--resource", "site-b/db")
    expect([p["state"] for p in ana.ok("ls", "-o", "json").json["peers"]] == ["active"], "the client learns of the peer")
    seen = ana.ok("context", "list").out
    expect("site-b" not in seen, "db.site-b still means the organization", seen)

    accept(site, make_offer(hq, failing_server(env, "down for\nmaintenance")))
    wait_until(lambda: "down for" in (site.a1.get("/v1/peers/hq")["detail"] or ""), "the cause of the failure", limit=10)
    expect(state(site.a1, "hq") == "unreachable", "the state stays with the failure")


# Runs a command, and prints which of two listeners the command connected to.
LISTENERS = """
import select, socket, subprocess, sys
names = {socket.create_server(("127.0.0.1", 3128)): "proxy", socket.create_server(("192.0.2.1", 443)): "home"}
poll = subprocess.Popen(sys.argv[1:], stdout=subprocess.PIPE)
ready = select.select([*names, poll.stdout], [], [])[0][0]
print(names.get(ready) or poll.stdout.read())
poll.kill()
poll.wait()
"""


def test_a_poll_obeys_no_proxy_and_the_address_rules(env):
    need_root()
    hosts = os.path.join(env.folder, "hosts")
    with open(hosts, "w", encoding="ascii") as f:
        f.write("192.0.2.1 hq.corp.test\n")
    setup = f'ip link set lo up && ip address add 192.0.2.1/32 dev lo && mount --bind {hosts} /etc/hosts && exec "$@"'

    def outcome(address, local_allowed, no_proxy):
        request = (b"\x83\xa7address" + bytes([0xa0 + len(address)]) + address + b"\xadlocal_allowed" +
                   bytes([0xc2 + local_allowed]) + b"\xa7request\xc4\x01x")
        environ = {"PATH": os.environ["PATH"], "https_proxy": "http://127.0.0.1:3128", "no_proxy": no_proxy}
        command = ["unshare", "-nm", "sh", "-c", setup, "sh", sys.executable, "-c", LISTENERS, env.rap, "peer", "poll"]
        return subprocess.run(command, input=request, env=environ, capture_output=True, check=True, timeout=60).stdout.strip()

    seen = [outcome(b"hq.corp.test:443", True, ""), outcome(b"hq.corp.test:443", True, ".corp.test"),
            outcome(b"192.0.2.1:443", False, "")]
    expect(seen[:2] == [b"proxy", b"home"], "a name goes to the proxy unless it is in no_proxy", seen)
    expect(b"--allow-local" in seen[2], "a proxy does not lift the rules for a numeric address", seen)


def test_the_console_lists_peers_and_marks_guests(env):
    hq, site = start_home(env), Site(env)
    a1 = site.cluster.a1
    hq.a1.ok("team", "add", "ops", "ben")
    a1.ok("peer", "accept", "hq", make_offer(hq, hq.url), "--url", site.url, "--allow-local", "--owner-dir", site.cluster.owner_dir())
    code = a1.ok("user", "create", "boss", "--role", "cluster_admin")["code"]
    seen = site.browse("peers", link=f"{site.url}/#code={code}")
    expect("Hosts guests in hq:ops" in seen["Certificates"] and "active" in seen["Certificates"], "the peer", seen)
    expect("hq:ops guest" in seen["Teams"] and "hq:ben guest" in seen["Users"] and "boss guest" not in seen["Users"], "the marks", seen)
    expect("guest from the peer hq" in seen["guest"] and "Create an invite link" not in seen["guest"], "the guest's page", seen)
