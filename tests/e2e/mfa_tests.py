"""Step-up authentication for everything that widens access, and the MFA policy."""

import json
import os
import time
import uuid

from browser import Browser, Key, Passkey, Password
from factor_cli_tests import PASSWORD, Typist
from idp_tests import Terminal, company, way_in
from lib import DENIED, OK, Cluster, expect, free_port, items, says, wait_until
from logins import totp
from services import Person

PROMPT = [("Password for .*, to confirm this action: $", PASSWORD)]


def resources_file(laptop):
    path = os.path.join(laptop.home, "resources.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(f"db{n}: {{protocol: postgres, node: a1, target: '10.0.0.{n}:5432'}}\n" for n in (1, 2, 3))
    return path


def names(admin, noun):
    return {row["name"] for row in items(admin.cli(noun, "list"))}


def factors(admin):
    return {user["login"]: user["factor"] for user in items(admin.cli("user", "list"))}


def test_widening_access_asks_for_the_password_once_per_command(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ana = Typist(env, name="ana").log_in(c.a1, f"127.0.0.1:{port}", "ana", "--role", "platform_admin")
    ana.set_password()
    done = ana.type(PROMPT, "apply", resources_file(ana))
    expect(done.rc == OK and names(c.a1, "resource") == {"db1", "db2", "db3"}, "one password for three resources", done)
    done = ana.type(PROMPT, "user", "create", "ben", "--grant", "db1")
    expect(done.rc == OK and c.a1.ok("user", "show", "ben")["resources"] == ["db1"], "one for a user and a grant", done)
    ana.ok("team", "create", "dba")
    for command in (("grant", "create", "--user", "ana", "--resource", "*", "--login", "root"),
                    ("resource", "set", "db1", "--target", "10.0.0.9:5432"),
                    ("team", "add", "dba", "ana"),
                    ("release", "pin", "installed", "a1"),
                    ("authority", "backup", os.path.join(ana.home, "backup"))):
        refused = ana.rap(*command)
        expect(refused.rc == DENIED and "--password-file" in refused.err, f"{command} needs the password", refused)
    ana.ok("grant", "delete", "ben/db1", "--yes")
    ana.ok("user", "disable", "ben")


def test_a_new_cluster_requires_mfa_of_owners_and_then_of_all_administrators(env):
    port = free_port()
    address = f"127.0.0.1:{port}"
    env.clusters.append(Cluster(env, os.path.join(env.folder, "new")))
    a1 = env.clusters[-1].add("a1")
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", "--factors", "privileged")
    a1.start(args=("--api", address))
    expect(a1.ok("cluster", "show")["factors"] == "privileged", "the policy that `rap init` selected")
    olga = Typist(env, name="olga").log_in(a1, address, "olga", "--role", "owner")
    ben = Typist(env, name="ben").log_in(a1, address, "ben", "--role", "cluster_admin")
    refused = olga.rap("user", "create", "eve", "-o", "json")
    expect(refused.rc == DENIED and says(refused, "factor_needed"), "an owner without a factor", refused)
    ben.ok("user", "create", "ci", "--robot", "--role", "cluster_admin")

    olga.set_password()
    done = olga.type(PROMPT, "cluster", "update", "--factors", "required")
    expect(done.rc == OK and ": ben." in done.err, "the owner learns who has no factor", done)
    expect(factors(a1) == {"olga": "password", "ben": None, "ci": "service-account"}, "the user list", factors(a1))
    refused = ben.rap("user", "create", "eve")
    expect(refused.rc == DENIED and "rap user code ben" in refused.err, "the refusal names the next step", refused)
    expect("olga" in ben.rap("user", "list").out, "an administrator without a factor still reads")
    a1.ok("user", "create", "eve")  # The local socket needs no factor.


def test_one_sign_in_at_the_provider_confirms_a_whole_command(env):
    site, a1, provider = company(env)
    here = Terminal(env, name="here")
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "dev1 logs in")
    a1.ok("user", "role", "add", "dev1", "platform_admin")
    a1.ok("cluster", "update", "--factors", "required")
    expect(factors(a1) == {"dev1": "provider"}, "the provider is the factor", factors(a1))
    rc, output = here.sign_in(provider, "dev1", ["apply", resources_file(here)])
    expect(rc == OK and names(a1, "resource") == {"db", "db1", "db2", "db3"}, "one sign-in for three resources", output)


def grant_with_confirm(admin, login):
    admin.ok("team", "create", "sre")
    admin.ok("grant", "create", "--team", "sre", "--resource", "web-*", "--confirm", "15m")
    return admin.ok("team", "add", "sre", login)


def test_a_password_needs_a_totp_code_to_change_the_factors_of_a_user_who_confirms(env):
    """The authority that verifies the code is not the leader."""
    site, a1, provider = company(env, authorities=2)
    ana = Terminal(env, name="ana").log_in(a1, f"127.0.0.1:{site.port}", "ana")
    expect("1 user needs a passkey" in grant_with_confirm(a1, "ana")["warnings"][0], "the administrator learns who cannot confirm")
    secret = ana.set_password()
    a1.ok("device", "accredit", items(a1.cli("device", "list"))[0]["id"])
    if site.cluster.wait_leader() is a1:
        a1.ok("authority", "transfer", "a2", "--yes")
    password = ["--password-file", os.path.join(ana.home, "password")]
    with open(password[1], "w", encoding="utf-8") as f:
        f.write(PASSWORD)

    refused = ana.rap("mfa", "codes", *password)
    expect(refused.rc == DENIED and "--totp" in refused.err, "a trusted device with the password alone", refused)
    code = totp(secret)
    rc, output = ana.sign_in(provider, "eve", ["login", "--provider", "corp", "--join", *password, "--totp", code])
    expect(rc == OK, "the password and a code link an SSO account", output)
    done = ana.type([("Password for ana.*: $", PASSWORD), ("TOTP code: $", totp(secret, -9)),
                     ("(?s)is incorrect.*TOTP code: $", code),
                     ("(?s)already used; wait up to 30 s.*TOTP code: $", lambda _: totp(secret, 1))], "mfa", "codes", "-o", "json")
    expect(done.rc == OK and len(done.json["codes"]) == 10, "the prompt repeats after an incorrect and a used code", done)


def test_a_totp_code_confirms_one_request_and_its_guesses_are_throttled(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Browser(port)
    ana.log_in(a1.ok("user", "create", "ana")["code"])
    password = Password(ana.cluster_id, "ana", PASSWORD)
    expect(ana.ask("POST", "/v1/factors", password.factor())[0] == 201, "the password is set")
    grant_with_confirm(a1, "ana")
    first, second = (json.dumps(Passkey(env.folder).factor()).encode() for _ in range(2))

    def add_passkey(code, body=second, request=None):
        headers = ana.sign("POST", "/v1/factors", body, password, request) | ({"Rap-Totp": code} if code else {})
        return ana.send("POST", "/v1/factors", body, headers)[1]

    code, request = password.code(), str(uuid.uuid4())
    added = add_passkey(code, first, request)
    expect(added.get("kind") == "passkey" and add_passkey(code, first, request) == added, "a repeated request has the same answer", added)
    on_host = Person(env, "ana", a1)  # Its node relays the request and the code.
    a1.ok("resource", "create", "web-1", "--protocol", "ssh", "--node", "a1")
    expect(on_host.rap("login", "--code", a1.ok("user", "code", "ana")["code"]).rc == OK, "a login on a host")
    done = on_host.rap("access", "confirm", "web-1", "--password-file", "-", "--totp", password.code(time.time() + 30)[:6], stdin=PASSWORD)
    expect(done.rc == OK and items(a1.cli("audit", "list", "--event-type", "access_confirmed")), "a relayed confirmation", done)
    for guess in range(12):  # Neither a new address, the correct password nor a used code resets the count.
        ana.source = f"127.0.0.{2 + guess}"
        answers = [add_passkey(attempt) for attempt in (None, code, password.code(time.time() - 3600))]
        if any(answer["code"] == "rate_limited" for answer in answers):
            break
        reasons = [answer["reason"] for answer in answers]
        expect(reasons == ["totp_required", "totp_already_used", "totp_wrong"], "no code, a used one and a guess", reasons)
    expect(5 <= guess < 11, "guesses are throttled after the fifth", guess)

    for login, throttled in (("ben", True), ("cy", False)):  # A login tests a code too.
        device, secret = Browser(port), Password(ana.cluster_id, login, PASSWORD)
        device.log_in(a1.ok("user", "create", login)["code"])
        expect(device.ask("POST", "/v1/factors", secret.factor())[0] == 201, "the password is set")
        if throttled:
            a1.ok("team", "add", "sre", login)
        new = Browser(port)
        # The first delay lasts 1 s, so all requests are signed in advance.
        requests = [new.ready("POST", "/v1/login/factor", {"login": login}, secret, **{"Rap-Totp": secret.code(at)})
                    for at in [time.time() - 3600] * 5 + [None]]
        for guess, attempt in enumerate(requests):
            new.source = f"127.0.0.{2 + guess}"
            last = new.send(*attempt)[1]
        expect(last.get("code") == ("touch_wrong" if throttled else None), f"the correct code of {login} after five guesses", last)
    if env.long:
        check_a_flood_of_logins_evicts_no_count(env, a1, port)


def check_a_flood_of_logins_evicts_no_count(env, a1, port):
    """An authority counts the failed logins of 4,096 names, and evicts the lowest count for a new name."""
    dee, stranger = Browser(port), Browser(port)
    dee.log_in(a1.ok("user", "create", "dee")["code"])
    password = Password(dee.cluster_id, "dee", PASSWORD)
    expect(dee.ask("POST", "/v1/factors", password.factor())[0] == 201, "the password is set")
    a1.ok("team", "add", "sre", "dee")
    wrong = Password(dee.cluster_id, "dee", "wrong")
    stranger.key = wrong.key = Key()
    for block in range(64):
        logins = [stranger.ready("POST", "/v1/login/factor", {"login": f"u{block}-{i}"}, wrong) for i in range(64)]
        twice = [login for login in logins for _ in range(2)]
        expect({answer["code"] for _, answer in stranger.send_all(*twice)} == {"touch_wrong"}, "each login is counted")
    requests = []
    for guess in range(6):
        requests.append(stranger.ready("POST", "/v1/login/factor", {"login": f"new{guess}"}, wrong))
        requests.append(dee.ready("POST", "/v1/factors", Passkey(env.folder).factor(), password,
                                  **{"Rap-Totp": password.code(time.time() - 3600)}))
    last = dee.send_all(*requests)[-1][1]
    expect(last["code"] == "rate_limited", "the sixth guess is delayed", last)


def test_the_console_asks_for_a_totp_code_and_an_alert_lists_users_who_cannot_confirm(env):
    site, a1, _ = company(env)
    code = a1.ok("user", "create", "ana")["code"]
    grant_with_confirm(a1, "ana")

    def alerts():
        return [a["detail"] for a in items(a1.cli("alert", "list", "--status", "open")) if a["kind"] == "confirm_without_factor"]

    expect(wait_until(alerts, "the alert")[0].endswith(": ana"), "the alert lists the user", alerts())
    site.browse("totp_step_up", link=f"{site.url}/#code={code}")
    wait_until(lambda: not alerts(), "the alert to end")
