"""What an administrator sees of SCIM. authority_fsm_scim_test covers the rules."""

import uuid

import prom
from api_tests import Laptop
from lib import DENIED, OK, expect, items, run_rap, wait_until
from oidc_profiles import SigningKey
from peering_tests import start_cluster
from scim_providers import DEACTIVATE, Scim, patch
from scim_tests import Company
from watch_tests import fetch


def test_scim_reports_its_problems_and_works_with_a_read_only_socket(env):
    c = start_cluster(env, "hq")
    entra, address = Company(env, c.a1, "entra", SigningKey(env)), f"127.0.0.1:{c.api_port}"
    scim = entra.scim(c.api_port)

    def as_text(*words):
        return run_rap(env.rap, *words, "--data-dir", c.a1.dir, "-o", "table").out
    scim.ok(200, "GET", "Users")
    wait_until(lambda: c.a1.ok("sso", "show", "entra")["scim_request_at"], "a read to count as a request")
    entra.external_id = lambda login: None  # as for a login before the upgrade
    ana = entra.log_in("ana", address)
    del entra.external_id
    entra.log_in("ben", address)
    scim.ok(200, "PATCH", entra.provision(scim, "ana"), DEACTIVATE)
    shown = as_text("sso", "show", "entra")
    expect(all(text in shown for text in ("unmatched users", "ana,ben", "waiting for oid", "unmatched teams")), "what is unmatched", shown)
    metrics = prom.parse(fetch(int(c.metrics.split(":")[1]))[2])
    provider = c.a1.ok("sso", "show", "entra")["id"]
    expect(prom.value(metrics, "rap_scim_unmatched_users", provider_id=provider) == 2, "the metric")
    rc, said = entra.try_login(ana.terminal, "ana", address)
    expect(rc == DENIED and "SCIM" in said, "the login that reveals the deactivation to be refused", said)
    expect(c.a1.ok("user", "show", "ana")["disabled_by"] == "scim" and "scim:entra" in as_text("audit", "list"), "SCIM as the cause")

    c.a1.ok("user", "role", "add", "ben", "owner")
    ben = entra.provision(scim, "ben")
    expect("last owner" in scim.ok(409, "PATCH", ben, DEACTIVATE)["detail"], "the last owner to be spared")
    wait_until(lambda: "scim_last_owner" in [alert["kind"] for alert in items(c.a1.cli("alert", "list"))], "an alert")

    owner = Laptop(env).log_in(c.a1, address, "boss", "--role", "owner")
    wait_until(lambda: c.a1.ok("user", "show", "ben")["disabled_by"] == "scim", "the deactivation to apply with another owner")
    c.a1.ok("cluster", "update", "--local-admin", "read-only")
    expect(c.a1.cli("sso", "set", "entra", "--scim", "on").rc == DENIED, "the local socket to be refused")
    rotated = owner.ok("sso", "set", "entra", "--scim", "on")
    expect(rotated["scim_url"] == f"{c.url}/scim/v2/entra", "the URL", rotated["scim_url"])
    scim.ok(401, "GET", "Users")
    wait_until(lambda: "rotation" in owner.ok("sso", "show", "entra")["scim_rejected_cause"], "the old token to be reported")
    entra.token = rotated["scim_token"]
    entra.scim(c.api_port).ok(204, "DELETE", ben)
    owner.ok("sso", "set", "entra", "--scim", "off")
    entra.scim(c.api_port).ok(401, "GET", "Users")
    expect(owner.ok("sso", "unblock", "entra", "--since", "1h")["accounts_count"] == 2, "both accounts to be unblocked")
    wait_until(lambda: entra.try_login(ana.terminal, "ana", address)[0] == OK, "a new login")


def test_sso_and_scim_work_after_the_lost_laptop_procedure(env):
    c = start_cluster(env, "hq")
    okta, address = Company(env, c.a1, "okta", SigningKey(env)), f"127.0.0.1:{c.api_port}"

    def link(laptop):
        rc, said = okta.try_login(laptop, "ben", address, "--join")
        expect(rc == OK, "the account to be linked", said)

    def replace_laptop(name):
        c.a1.ok("user", "disable", "ben", "--reason", "laptop stolen")
        reset = c.a1.cli("user", "reset", "ben", "--yes")
        expect("--join" in reset.json["warnings"][0], "the reset to report the unlinked account", reset)
        c.a1.ok("user", "enable", "ben")
        laptop = okta.terminal(name)
        rc, said = okta.try_login(laptop, "ben", address)
        expect(rc == DENIED and "rap login --provider okta --join" in said, "the account alone to be refused with the remedy", said)
        laptop.ok("login", c.url, "--code", reset.json["code"])
        return laptop
    first = okta.terminal("first").log_in(c.a1, address, "ben", "--role", "cluster_admin")
    expect(c.a1.ok("sso", "list", "okta")["scim_outside_users"] == ["ben"], "a user without an account to be listed")
    link(first)
    link(replace_laptop("second"))
    desktop = okta.terminal("desktop")
    expect(okta.try_login(desktop, "ben", address)[0] == OK and desktop.rap("node", "list").rc == OK, "an SSO login as ben")

    third, scim = replace_laptop("third"), okta.scim(c.api_port)
    third.ok("node", "list")
    scim.ok(200, "PATCH", okta.provision(scim, "ben"), DEACTIVATE)
    expect(third.rap("node", "list").rc == DENIED, "the deactivation to reach a user who has not linked the account again")
    rc, said = okta.try_login(okta.terminal("fourth"), "ben", address)
    expect(rc == DENIED and "SCIM" in said and "rap user enable" not in said, "no advice to override the provider", said)


def test_a_refused_scim_request_alerts_until_the_provider_succeeds(env):
    c = start_cluster(env, "hq")
    okta = Company(env, c.a1, "okta", SigningKey(env))

    def send(*request):
        return okta.scim(c.api_port).ok(*request)

    def is_refused():
        return prom.value(prom.parse(fetch(int(c.metrics.split(":")[1]))[2]), "rap_scim_providers_refused") == 1

    def alerts():
        return [a for a in items(c.a1.cli("alert", "list")) if a["kind"] == "scim_requests_refused" and not a["ended_at"]]

    def send_as_stranger():
        Scim(c.api_port, "okta", "guess").ok(401, "GET", "Users")
        wait_until(lambda: c.a1.ok("sso", "list", "okta")["scim_rejected_cause"] == "the bearer token is wrong", "the record of it")
    ana, ben = (okta.provision(okta.scim(c.api_port), login) for login in ("ana", "ben"))
    send_as_stranger()
    expect(not is_refused(), "a stranger to raise no alert")

    tokens = [c.a1.ok("sso", "set", "okta", "--scim", "on")["scim_token"] for _ in range(2)]
    send(401, "PATCH", ana, DEACTIVATE)
    expect("rotation" in wait_until(alerts, "an alert for the replaced token")[0]["detail"], "the cause", alerts())
    send_as_stranger()
    c.a1.stop()
    c.a1.start()
    c.settle()
    expect(alerts() and is_refused(), "the alert to outlast a stranger and a restart")
    okta.token = tokens[1]
    taken = patch({"op": "replace", "path": "userName", "value": send(200, "GET", ben)["userName"]})
    wait_until(lambda: not is_refused(), "the new token to end the refusal")

    rename = patch({"op": "replace", "path": "displayName", "value": "Renamed"})
    for status, body in (400, b"[]"), (409, taken):
        send(status, "PATCH", ana, body)
        wait_until(is_refused, f"status {status} to count")
        send(200, "PATCH", ben, rename)
        expect(is_refused(), "the refusal to outlast the change of another user")
        send(200, "PATCH", ana, rename)
        expect(not is_refused(), "a change of the same user to end it")
    send(404, "PATCH", f"Users/{uuid.uuid4()}", DEACTIVATE)
    wait_until(is_refused, "the deactivation of an unknown entry to count")
    c.a1.ok("sso", "set", "okta", "--scim", "off")
    wait_until(lambda: not alerts(), "the alert to end with SCIM")
