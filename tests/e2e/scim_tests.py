"""SCIM over HTTP, and the access that it ends. admin_scim_test covers the forms of requests."""

import getpass
import glob
import os
import subprocess
import threading
import time
import uuid

from access_tests import CUT_S, offer
from browser import Browser
from computer_tests import Computer
from console_tests import NAME
from idp_tests import Terminal
from ingress_tests import Ingress
from lib import DENIED, OK, expect, free_port, in_parallel, wait_until
from namespace_sockets import call_in, connect
from network_tests import FAR
from oidc_profile_tests import run_through_provider
from oidc_profiles import SigningKey
from peering_tests import accept, make_offer, open_session, start_cluster
from scim_providers import ACTIVATE, DEACTIVATE, OKTA_AGENT, PASSWORD, Directory, EveryUser, Scim, group, patch, run_entra, run_okta, user
from services import Echo, Sshd, talk
from wireguard_gateway_tests import API_PORT, DB, Cluster as GatewayCluster, Device, expect_echo, expect_reset

BODY_MAX, IN_PROGRESS_MAX = 4 << 20, 16


class Company(Directory):
    """Its users also log in with the CLI."""

    def try_login(self, laptop, login, address, *more):
        self.provider.users = EveryUser(login)
        root = self.admin.ok("trust", "show")["roots"][0]["root_id"]
        return run_through_provider(laptop, self.provider, "login", f"https://{address}", "--provider", self.name, "--root", root, *more)

    def terminal(self, name):
        return Terminal(self.env, name=name)

    def log_in(self, login, address):
        """Returns the user's computer."""
        computer = Computer(self.env, login)
        computer.terminal = self.terminal(f"terminal-{login}")
        computer.terminal.home = computer.home
        rc, said = self.try_login(computer.terminal, login, address)
        expect(rc == OK, f"{login} to log in", said)
        return computer


def start_site(env):
    """Three authorities, each with its `api_port`, and an ingress at site.port. Returns the site, Entra ID and Okta."""
    site = Ingress(env)
    c, key = site.cluster, SigningKey(env)
    for authority in c.authorities():
        authority.stop()
        authority.api_port = free_port()
        authority.run_args += ["--api", f"127.0.0.1:{authority.api_port}"]
        authority.start()
    c.settle()
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    companies = [Company(env, c.a1, name, key) for name in ("entra", "okta")]
    wait_until(lambda: site.state() == ["n1: open"], "the ingress to open")
    return site, *companies


def check_refusals(site, port, entra, okta):
    scim = entra.scim(port)
    path = entra.provision(scim, "refused")
    for stranger in Scim(port, "entra", None), Scim(port, "entra", okta.token), Scim(site.port, "unknown", entra.token):
        seen = stranger.send("PATCH", path, DEACTIVATE)
        expect(seen.status == 401 and seen.headers["WWW-Authenticate"] == "Bearer", "a request without the token to be refused", seen)
    okta.scim(port).ok(404, "PATCH", path, DEACTIVATE)
    half_valid = patch(*DEACTIVATE["Operations"], {"op": "replace", "path": "active.value", "value": False})
    expect(scim.ok(400, "PATCH", path, half_valid)["scimType"] == "invalidPath", "an unknown operation to be refused")
    taken = patch(*DEACTIVATE["Operations"], {"op": "replace", "path": "userName", "value": "taken"})
    scim.create("Users", user("taken"))
    scim.ok(409, "PATCH", path, taken)
    expect(scim.ok(200, "GET", path)["active"] is True, "a refused PATCH to change nothing")
    repeater = entra.scim(site.port)
    repeater.headers["Rap-Scim-Request-Id"] = str(uuid.uuid4())
    expect(repeater.create("Groups", group("first")) != repeater.create("Groups", group("second")), "a client's request id to be ignored")
    scim.ok(400, "POST", "Users", f'{{"password" "{PASSWORD}"}}'.encode())
    wait_until(lambda: "must be a JSON object" in site.cluster.a1.cli("sso", "list", "entra").out, "`rap sso list P` to report the refusal")


def check_limits(env, site, port, entra, okta):
    scim, padded = entra.scim(port), b'{"userName":"large","padding":"%s"}' % (b"x" * (BODY_MAX - 100))
    path = entra.provision(scim, "limited")
    for at in port, site.port:
        expect(entra.scim(at).begin("POST", "Users", BODY_MAX + 1).receive().status == 413, "a large body to be refused before it is sent")
        expect(Scim(at, "entra", "wrong").begin("POST", "Users", BODY_MAX).receive().status == 401, "no body to be read without the token")
    okta.scim(port, chunked=True).ok(413, "POST", "Users", padded + b" " * 100)

    def expect_others_served(cause):
        expect(scim.send("PATCH", path, DEACTIVATE).status == 200, f"a deactivation despite {cause}")
        expect(okta.scim(port).send("GET", "Users").status == 200, f"another provider to be served despite {cause}")
    stranger = Scim(port, "entra", "wrong")
    wait_until(lambda: stranger.send("GET", "Users").status == 429, "wrong tokens to be throttled", every=0)
    expect(scim.send("GET", "Users").status == 200, "the provider to be served at the same address")

    def exceeds_rate():
        return scim.send("POST", "Users", padded).status != 429 and scim.send("GET", "Users").status == 429
    wait_until(exceeds_rate, "a large body to use up the rate")
    expect_others_served("an exceeded rate")
    scim.ok(200, "GET", "Users")

    # Together, these are more requests than the API has call slots.
    stalled = [company.scim(port).begin("PUT", target, 10) for company, target in (
        (entra, "Users"), (entra, "Groups/1"), (okta, "Users/1"), (okta, "Groups/1")) for _ in range(IN_PROGRESS_MAX)]
    wait_until(lambda: scim.send("GET", "Users").status == 429, "stalled requests to reach the limit")
    expect_others_served("stalled requests")
    expect(Browser(port).cluster_id == site.cluster.a1.status()["cluster_id"], "the API to be served")
    for client in stalled:
        client.connection.close()
    scim.ok(200, "GET", "Users")


def test_scim_serves_entra_id_and_okta_within_its_limits(env):
    site, entra, okta = start_site(env)
    c = site.cluster
    leader = c.wait_leader()
    follower, other = c.others(leader)
    for port, quirks in (leader.api_port, {}), (follower.api_port, {"slash": "//"}), (site.port, {"chunked": True}):
        run_entra(entra.scim(port, flag="aadOptscim062020" if quirks else "", **quirks))
        run_okta(okta.scim(port, agent=OKTA_AGENT, **quirks))
    check_refusals(site, follower.api_port, entra, okta)
    check_limits(env, site, follower.api_port, entra, okta)

    leader.stop()
    other.stop()
    clients = entra.scim(follower.api_port), okta.scim(follower.api_port, agent=OKTA_AGENT)
    seen = in_parallel(2, clients, lambda scim: scim.send("POST", "Users", user("late")))
    expect([response.status for response in seen] == [503, 429], "the statuses that the providers retry without a quorum", seen)
    c.stop_all()
    for path in filter(os.path.isfile, glob.glob(f"{c.folder}/**", recursive=True)):
        with open(path, "rb") as f:
            data = f.read()
        expect(PASSWORD.encode() not in data and entra.token.encode() not in data, "no password or token in any file or log", path)


def expect_closed_by(cause, request, *sessions):
    """The limit includes the time of the request."""
    began = time.monotonic()
    expect(all(session.poll() is None for session in sessions), f"open sessions before {cause}")
    request()
    answered_s = time.monotonic() - began
    wait_until(lambda: all(session.poll() is not None for session in sessions), f"the sessions to close after {cause}", every=0.02)
    took_s = time.monotonic() - began
    print(f"    {cause} was answered after {answered_s:.2f} s, and closed the sessions after {took_s:.2f} s")
    expect(took_s <= CUT_S, f"{cause} to close the sessions within {CUT_S} s", took_s)


def run_manual_example(env, company, port, login):
    """Deactivates the user with the manual's curl commands."""
    with open(os.path.join(os.path.dirname(__file__), "../../docs/reference/identity.md"), encoding="utf-8") as f:
        commands = f.read().split("\n### Test SCIM with curl\n")[1].split("```sh\n")[1].split("```")[0]
    with open(f"{env.folder}/.curlrc", "w", encoding="utf-8") as f:
        f.write(f"insecure\nresolve = {NAME}:{port}:127.0.0.1\n")
    subject = company.external_id(login)
    subprocess.run(["sh", "-ec", commands], check=True, stdout=subprocess.DEVNULL, timeout=30, env={
        "PATH": os.environ["PATH"], "CURL_HOME": env.folder, "URL": f"https://{NAME}:{port}/scim/v2/{company.name}",
        "TOKEN": company.token, "SUB": subject})
    expect("disabled" in company.admin.cli("user", "show", login).out, "the example to disable the user")


def test_scim_offboarding_ends_access_also_across_a_leader_change(env):
    site, entra, okta = start_site(env)
    c, sshd = site.cluster, Sshd(env)
    offer(c.a1, "web1", c.n2, sshd.target, "ssh")
    for team in "entra", "okta":
        c.a1.ok("grant", "create", "--team", team, "--resource", "web1", "--login", getpass.getuser())
    address, entra_scim, okta_scim = f"127.0.0.1:{site.port}", entra.scim(site.port), okta.scim(site.port)

    def open_shell(computer):
        shell = computer.start("ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "cat")
        expect(talk(shell) == b"hello\n", "an open shell")
        return shell
    ana, ben = okta.log_in("ana", address), entra.log_in("ben", address)
    ana_path, ben_path = okta.provision(okta_scim, "ana"), entra.provision(entra_scim, "ben")
    ana_id, ben_shell = ana_path.split("/")[1], open_shell(ben)
    dev = okta_scim.create("Groups", group("dev", ana_id))
    removal = patch({"op": "remove", "path": f'members[value eq "{ana_id}"]'})
    expect_closed_by("the removal from a group", lambda: okta_scim.ok(204, "PATCH", f"Groups/{dev}", removal), open_shell(ana))
    ana.ok("ls")

    cy, cy_path = okta.log_in("cy", address), okta.provision(okta_scim, "cy")
    console, profile = okta.log_in_at_console("cy", site.port), okta_scim.ok(200, "GET", cy_path)
    expect_closed_by("a deactivation", lambda: okta_scim.ok(200, "PUT", cy_path, profile | {"active": False}), open_shell(cy))
    wait_until(lambda: console.ask("GET", "/v1/person")[0] == 403, "the login at the console to end", CUT_S)
    expect(okta.try_login(cy.terminal, "cy", address)[0] == DENIED, "a new login to be refused")
    okta_scim.ok(200, "PATCH", cy_path, ACTIVATE)
    expect(console.ask("GET", "/v1/person")[0] == 403, "a reactivation to restore no login")
    rc, said = okta.try_login(cy.terminal, "cy", address)
    expect(rc == OK, "the reactivated user to log in on the same computer", said)
    open_shell(cy)

    dee = okta.log_in("dee", address)
    refused = dee.rap("session", "watch", "--search", "delete")
    expect(refused.rc == DENIED and "recording_viewer" in refused.err, "a search to name the role that it needs", refused)
    run_manual_example(env, okta, site.port, "dee")
    refused = dee.rap("user", "list")
    expect(refused.rc == DENIED and "user dee is disabled" in refused.err and "rap user code" not in refused.err,
           "no advice to ask for an invite code", refused)

    expect(talk(ben_shell) == b"hello\n", "the shell of another user to stay open")
    leader = c.wait_leader()
    at_follower = entra.scim(c.others(leader)[0].api_port)
    leader.kill9()  # A node that was connected to it notices that after 4 s of silence, and then asks another authority.
    expect_closed_by("a deactivation without a leader", lambda: at_follower.ok(200, "PATCH", ben_path, DEACTIVATE), ben_shell)
    expect(entra_scim.ok(200, "PATCH", ben_path, DEACTIVATE)["active"] is False, "the ingress to reach a remaining authority")


def test_a_follower_applies_a_scim_change_before_it_acknowledges_it(env):
    """It checks logins against its own state. With packet loss, the leader's answer can overtake the commit."""
    c, port = env.cluster(authorities=3, nodes=0, run_args=("--election", "4s")), free_port()
    follower = c.others(c.settle())[0]
    follower.stop()
    follower.start(args=("--api", f"127.0.0.1:{port}"))
    leader = c.settle()
    leader.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())
    entra = Directory(env, follower, "entra", SigningKey(env))
    scim = entra.scim(port)
    path = entra.provision(scim, "olga")
    leader.ok("fault", "inject", "loss", "--nodes", follower.name, "--amount", "10%", "--for", "10m")
    wait_until(lambda: follower.status()["faults"], "the follower to lose packets")
    for change, blocked in [(DEACTIVATE, 1), (ACTIVATE, 0)] * 40:
        scim.ok(200, "PATCH", path, change)
        seen = follower.get("/v1/idps/entra?stale=true")["scim_blocked_count"]
        expect(seen == blocked, "the follower knows the change that it acknowledged", seen, blocked)


def test_scim_deactivation_ends_access_at_a_peer(env):
    hq, site = start_cluster(env, "hq"), start_cluster(env, "site-b")
    okta = Company(env, hq.a1, "okta", SigningKey(env))
    hq.a1.ok("team", "create", "ops")
    ana, scim = okta.log_in("ana", f"127.0.0.1:{hq.api_port}"), okta.scim(hq.api_port)
    hq.a1.ok("team", "add", "ops", "ana")
    offer(site.a1, "echo", site.a1, Echo(env).target)
    expect(accept(site, make_offer(hq, hq.url)).rc == OK, "the offer to be accepted")
    site.a1.ok("grant", "create", "--team", "hq:ops", "--resource", "echo")
    path = okta.provision(scim, "ana")
    expect_closed_by("a deletion", lambda: scim.ok(204, "DELETE", path), open_session(ana))


class Phone(Device):
    """A WireGuard device whose file exists already."""

    def __init__(self, c, path):  # pylint: disable=super-init-not-called
        self.user, self.space = "phone", c.net.host("phone")
        self.bring_up(c.env, path)


def test_scim_deactivation_ends_a_subnet_and_a_wireguard_device(env):
    c = GatewayCluster(env)
    space, path = c.net.space_of("a1"), os.path.join(env.folder, "phone.conf")  # The provider listens on the loopback of a1.
    okta = call_in(space, Company, env, c.a1, "okta", SigningKey(env))
    for resource in "office", "db1":
        c.a1.ok("grant", "create", "--team", "okta", "--resource", resource)
    ana = call_in(space, okta.log_in, "ana", f"{c.net.addresses['a1']}:{API_PORT}")
    rc, said = call_in(space, run_through_provider, ana.terminal, okta.provider, "device", "wireguard", "add", "phone", "--file", path)
    expect(rc == OK, "a WireGuard device", said)
    phone = Phone(c, path).wait_active()

    laptop = c.net.host("laptop")
    ana.prefix = ["ip", "netns", "exec", laptop]
    ana.environ["RAP_NET_SOCKET"] = c.tunnels(ana.prefix, "laptop")
    tunnel = ana.start("connect", "office")
    expect(tunnel.stdout.readline() == b"10.20.0.0/16\n", "a connected subnet", tunnel.poll())
    expect_echo(connect(laptop, FAR, DB), "an answer from the subnet")

    scim = okta.scim(API_PORT)
    call_in(space, scim.connection.connect)
    ana_path, flow = okta.provision(scim, "ana"), phone.open("db1.rap", DB)
    expect_closed_by("a deactivation", lambda: expect_reset("a deactivation", lambda: scim.ok(200, "PATCH", ana_path, DEACTIVATE), flow), tunnel)
    expect(phone.tries(FAR, DB, timeout=2) != "open", "the device to reach nothing")


def test_an_initial_scim_sync_causes_no_election_and_delays_no_deactivation(env):
    site, entra, _ = start_site(env)
    c, local = site.cluster, threading.local()
    leader = c.wait_leader()
    term, port = leader.status()["term"], c.others(leader)[0].api_port
    leavers = [entra.provision(entra.scim(port), f"leaver{n}") for n in range(100)]
    delays_s = []

    def client():
        if not hasattr(local, "scim"):
            local.scim = entra.scim(port)
        return local.scim

    def sync_user(n):
        expect(client().find("Users", f'userName eq "user{n}@corp.example"') == [], "a new user")
        if n % 100 == 0:
            began = time.monotonic()
            expect(client().send("PATCH", leavers[n // 100], DEACTIVATE).status == 200, "a deactivation without a retry")
            delays_s.append(time.monotonic() - began)
        return entra.provision(client(), f"user{n}").split("/")[1]

    def sync_group(n):
        expect(client().find("Groups", f'displayName eq "group{n}"', excludedAttributes="members") == [], "a new group")
        group_id = client().create("Groups", group(f"group{n}", externalId=str(uuid.uuid4())))
        client().ok(204, "PATCH", f"Groups/{group_id}", patch({"op": "Add", "path": "members", "value": [{"value": i} for i in ids[n % 100::100]]}))
    began = time.monotonic()
    ids = in_parallel(8, range(10000), sync_user)
    in_parallel(8, range(1000), sync_group)
    print(f"    10,000 users and 1,000 groups of 100 took {time.monotonic() - began:.0f} s; the slowest deactivation {max(delays_s):.2f} s")
    expect(max(delays_s) < CUT_S, "quick deactivations", max(delays_s))

    scim = entra.scim(site.port)
    everyone = scim.create("Groups", group("everyone"))
    for members in ids, ids[1:], []:
        began = time.monotonic()
        scim.ok(200, "PUT", f"Groups/{everyone}", group("everyone", *members))
        print(f"    a PUT of {len(members)} members took {time.monotonic() - began:.2f} s")
        expect(scim.members(everyone) == set(members), "all members")
    listed = [u["id"] for start in range(1, 10101, 200) for u in scim.ok(200, "GET", "Users", startIndex=start, attributes="id")["Resources"]]
    expect(len(listed) == 10100 and set(ids) <= set(listed), "each user once in the pages", len(listed))
    expect(all(a.status()["term"] == term for a in c.authorities()), "the same term", term, leader.status())
    c.one_digest()


def test_an_ingress_repeats_a_scim_request_when_its_authority_dies(env):
    site, entra, _ = start_site(env)
    scim = entra.scim(site.port)
    scim.ok(200, "GET", "Groups")
    for authority in site.cluster.authorities():  # The connection leads to one of them at first.
        authority.kill9()
        group_id = scim.create("Groups", group(authority.name))
        expect(scim.find("Groups", f'displayName eq "{authority.name}"') == [group_id], "one new group")
        authority.start()
        site.cluster.settle()
