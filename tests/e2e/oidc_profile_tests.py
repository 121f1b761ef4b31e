"""Single sign-on against a profile of each provider type (oidc_profiles.py)."""

import dataclasses
import glob
import json
import os
import time
import urllib.parse

from browser import Browser
from clock_tests import Clock
from console_tests import NAME, Site
from factor_cli_tests import PASSWORD
from idp_tests import Terminal
from lib import DENIED, OK, expect, free_port, items, run_rap, wait_until
from oidc_profiles import PROFILES, RETRY_AFTER_S, SECRET, Profile, ProfileProvider, SigningKey

ACCREDIT_ADVICE = "rap device accredit"


def write_secret(env, secret):
    path = os.path.join(env.folder, "client-secret.txt")
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"{secret}\n")
    return path


def run_through_provider(laptop, provider, *words):
    """Runs a command that sends its user to the provider, and pastes the address that the provider redirects to."""
    request = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(laptop.begin(*words)).query))
    status, location = provider.authorize(request)
    if status != 302:
        laptop.process.kill()
    expect(status == 302, "the provider to accept the request", request, location)
    return laptop.end(f"{location}\n")


def renew(laptop, **changes):
    """Makes the renewal due, and applies the changes. Returns the stored login before and after the next command."""
    path, = glob.glob(os.path.join(laptop.home, ".config/rap/*.sign-in"))
    with open(path, encoding="utf-8") as f:
        before = json.load(f)
    with open(path, "w", encoding="utf-8") as f:
        json.dump(before | {"due_ms": 1} | changes, f)
    laptop.ok("device", "list")
    with open(path, encoding="utf-8") as f:
        return before, json.load(f)


def audit_details(authority, event):
    return [e["details"] for e in items(authority.cli("audit", "list", "--event-type", event))]


def check_cli(env, authority, name, provider, login_words, user):
    laptop = Terminal(env, name=user)
    rc, said = run_through_provider(laptop, provider, *login_words)
    expect(rc == OK and f"Logged in as {user} " in said and "no refresh token" not in said, f"a login through {name}", rc, said)
    authority.ok("user", "role", "add", user, "cluster_admin")
    before, after = renew(laptop)
    expect(after["refresh"] not in ("", before["refresh"]) and after["ends_ms"] > before["ends_ms"], f"a renewal through {name}", after)
    rc, said = run_through_provider(laptop, provider, "user", "create", f"by-{user}")
    if provider.profile.reauthenticates:
        expect(rc == OK, f"step-up authentication through {name}", said)
    else:
        expect(rc == DENIED and ACCREDIT_ADVICE in said and "incorrect password" not in said, f"advice for users of {name}", rc, said)
    laptop.ok("logout")


def test_each_provider_type_logs_in_renews_steps_up_and_logs_out(env):
    """With --long, both clients use both paths to each provider. Otherwise each client uses one, and the providers alternate.
    The console then uses only two providers: one with a logout endpoint and step-up authentication, and one without."""
    site = Site(env, nodes=1, run_args=("--agent-heartbeat", "1s"))
    a1, n1, ingress_port = site.cluster.a1, site.cluster.n1, free_port()
    n1.stop()
    n1.run_args += ["--web", f"127.0.0.1:{ingress_port}", "--api-cert", site.cert, "--api-key", site.key]
    n1.start()
    a1.ok("node", "role", "add", "n1", "web-ingress")
    ports = {"direct": site.port, "ingress": ingress_port}
    urls = {path: f"https://{NAME}:{port}/" for path, port in ports.items()}
    wait_until(lambda: a1.ok("cluster", "show").get("ingress_url") == urls["ingress"], "the ingress to open")
    root, key = a1.ok("trust", "show")["roots"][0]["root_id"], SigningKey(env)
    providers = {name: ProfileProvider(env, profile, key) for name, profile in PROFILES.items()}
    for name, provider in providers.items():
        secret = () if provider.profile.client_auth == "none" else ("--secret-file", write_secret(env, SECRET))
        made = a1.cli("sso", "create", name, "--type", name, "--issuer", provider.issuer, "--client-id", "rap", *secret)
        expect(made.rc == OK and f"rap login {urls['ingress'][:-1]} --provider {name}" in made.err, "the address of the ingress", made)
        a1.ok("team", "create", name, "--from", name, "--group", provider.profile.group)

    def paths(name, client):
        if env.long:
            return list(ports)
        if client == "console" and name not in ("google", "okta"):
            return []
        return [list(ports)[(list(providers).index(name) + (client == "cli")) % 2]]

    for name, provider in providers.items():
        for path in paths(name, "cli"):
            user = f"{name}-cli-{path}"
            provider.users = {urls[path]: user}
            check_cli(env, a1, name, provider, ("login", f"https://127.0.0.1:{ports[path]}", "--provider", name, "--root", root), user)
        provider.users = {urls[path]: f"{name}-console-{path}" for path in paths(name, "console")}

    logins = [{"provider": name, "url": url, "user": user, "reauthenticates": p.profile.reauthenticates, "logout": p.profile.logout}
              for name, p in providers.items() for url, user in p.users.items()]
    seen = site.browse("provider_profiles", logins=logins, advice=ACCREDIT_ADVICE)
    expect(seen["refresh_after_failure"] == "rotated", "the console to keep the refresh token of a failed renewal", seen)
    expect("could not be renewed: No quorum. The renewal is retried" in seen["warning"] and 1700 < seen["retry_s"] <= 1800,
           "the console to show the failure, and to wait as the provider asks", seen)

    users = {name: sorted(f"{name}-{client}-{path}" for client in ("cli", "console") for path in paths(name, client))
             for name in providers}
    members = {name: a1.ok("team", "show", name)["member_names"] for name in providers}
    expect(members == users, "each user in the team of their group", members)
    states = [device["trust_state"] for device in items(a1.cli("device", "list"))]
    expect(states == ["revoked"] * sum(map(len, users.values())), "every device to be logged out", states)
    for client, event in ("cli", "user_created"), ("console", "factor_added"):
        step_ups = sum(len(paths(name, client)) for name, profile in PROFILES.items() if profile.reauthenticates)
        confirmed = [d for d in audit_details(a1, event) if d.get("by", {}).get("confirmed_by") == "provider"]
        expect(len(confirmed) == step_ups, f"each step-up authentication in the audit log as {event}", confirmed)
    shown = a1.ok("user", "show", user := users["google"][0])
    expect((shown["display_name"], shown["email"]) == ("山田太郎", f"{user}@corp.example"), "the provider's labels", shown)


def test_provider_problems_are_named_and_settings_fix_them(env):
    site = Site(env)
    a1, redirect = site.cluster.a1, f"{site.url}/"
    claims = {"preferred_username": "jane", "roles": ["dev"]}
    standard = Profile(lambda name, scopes: claims, userinfo={"groups": ["dev"]}, client_auth="client_secret_basic", algorithm="PS384", kid="",
                       fraction=0.25, reauthenticates=False, issues_refresh=lambda request: request.get("prompt") == "consent")
    key = SigningKey(env)
    provider = ProfileProvider(env, dataclasses.replace(standard, algorithm="HS256"), key)
    provider.users = {redirect: "jane"}
    create = "sso", "create", "corp", "--type", "okta", "--issuer", provider.issuer, "--client-id", "rap"
    refused = a1.cli(*create)
    expect(refused.rc != OK and "unsupported algorithm HS256" in refused.err, "a provider without a signing key to be refused", refused)
    provider.profile = standard
    provider.trouble["/common/.well-known/openid-configuration"] = 200, {"issuer": f"{provider.base}/{{tenantid}}"}
    for path, advice in ("/.well-known/openid-configuration", "remove /.well-known/"), ("/common", "your tenant's ID"):
        refused = a1.cli("sso", "create", "corp", "--issuer", provider.base + path, "--client-id", "rap")
        expect(refused.rc != OK and advice in refused.err, "the correction of the issuer", refused)
    a1.ok(*create, "--secret-file", write_secret(env, "an old secret"))
    a1.ok("team", "create", "dev", "--from", "corp", "--group", "dev")
    admin, laptop = Terminal(env, name="admin"), Terminal(env)
    login = "login", f"https://127.0.0.1:{site.port}", "--provider", "corp", "--root", a1.ok("trust", "show")["roots"][0]["root_id"]

    def trial():
        return run_through_provider(admin, provider, "sso", "test", "corp", "--data-dir", a1.dir)[1]

    def teams():
        return a1.ok("user", "show", "jane")["team_names"]
    said = trial()
    expect("rejected this cluster's client id or secret" in said, "a wrong secret to be named", said)
    stored = run_rap(env.rap, "sso", "set", "corp", "--secret-file", write_secret(env, SECRET), "--data-dir", a1.dir)
    expect(stored.rc == OK and "on authority a1" in stored.out and "every other authority" in stored.err, "a new secret", stored)
    said = trial()
    for hint in ("only at its UserInfo endpoint", "custom authorization server", "rap sso set corp --groups-claim roles", "no refresh token",
                 "no claim auth_time", "would be named jane"):
        expect(hint in said, f"`rap sso test` to say: {hint}", said)
    expect("no active key" not in said, "a valid signature to be accepted", said)
    provider.key, claims["groups"] = SigningKey(env, "unpublished"), [{"name": "dev"}]
    said = trial()
    expect("no active key of the provider verifies the PS384 signature" in said, "a wrong signature to be named", said)
    expect("has no group names" in said, "groups of an unsupported form to be named", said)
    del claims["groups"]
    provider.key = key
    rc, said = run_through_provider(laptop, provider, *login)
    expect(rc == DENIED and "no groups claim" in said and "team create" not in said, "a refusal that admits nobody else", rc, said)
    provider.profile = dataclasses.replace(standard, client_refusal=(400, None))
    a1.ok("sso", "set", "corp", "--groups-claim", "roles", "--auth-params", "prompt=consent")
    rc, said = run_through_provider(laptop, provider, *login)
    expect(rc == OK and "no refresh token" not in said and teams() == ["dev"], "a login with the new settings", rc, said)

    # The provider cannot confirm a fresh login, and the advice for that case works.
    a1.ok("user", "role", "add", "jane", "cluster_admin")
    rc, said = run_through_provider(laptop, provider, "user", "create", "new")
    expect(rc == DENIED and ACCREDIT_ADVICE in said, "the advice", rc, said)
    a1.ok("device", "accredit", items(a1.cli("device", "list"))[0]["id"])
    laptop.set_password()
    expect(run_through_provider(laptop, provider, *login)[0] == OK, "a login on a device that is not accredited")
    laptop.ok("user", "create", "new", "--password-file", write_secret(env, PASSWORD))

    a1.ok("sso", "set", "corp", "--groups-claim", "default")
    claims["_claim_names"] = {"groups": "src1"}
    rc, said = run_through_provider(laptop, provider, *login)
    expect(rc == DENIED and "group overage" in said and teams() == ["dev"], "an overage to keep the teams", rc, said)
    said = trial()
    expect("Groups assigned to the application" in said, "the setting against an overage", said)
    del claims["_claim_names"]
    claims["groups"] = ["dev", *(f"CN=role-{n:03d},OU=Groups,DC=corp,DC=example" for n in range(300))]
    rc, said = run_through_provider(laptop, provider, *login)
    expect(rc == DENIED and f"has {len(provider.id_tokens[-1])} bytes, and the limit is 16384" in said, "the limit to be named", rc, said)
    del claims["groups"]
    rc, said = run_through_provider(laptop, provider, *login)
    expect(rc == OK and "removed from these teams, because corp sent no groups: dev" in said and teams() == [], "a warning", rc, said)
    claims["groups"] = ["dev"]
    expect(run_through_provider(laptop, provider, *login)[0] == OK and teams() == ["dev"], "the team to return with the claim")
    del claims["groups"]
    site.browse("provider_warning", warning="because corp sent no groups: dev")

    provider.secret, provider.token_requests = "a newer secret", 0
    stranger = Browser(site.port)
    statuses = [stranger.ask("POST", "/v1/login/provider", {"idp": "corp", "code": "x", "verifier": "x", "redirect": "x"})[0] for _ in range(12)]
    expect(429 in statuses and provider.token_requests < 2 * len(statuses), "every kind of refusal to be throttled", statuses)

    secrets = os.path.join(a1.dir, "**/idp-secrets/*")
    path, = glob.glob(secrets, recursive=True)
    expect(os.stat(path).st_mode & 0o077 == 0, "a private file for the secret")
    a1.ok("sso", "delete", "corp", "--yes")
    wait_until(lambda: glob.glob(secrets, recursive=True) == [], "the secret to be deleted with its provider")


def test_only_a_refusal_of_the_grant_ends_a_renewal(env):
    site = Site(env)
    a1, laptop = site.cluster.a1, Terminal(env)
    provider = ProfileProvider(env, PROFILES["okta"], SigningKey(env))
    provider.users = {f"{site.url}/": "jane"}
    made = a1.cli("sso", "create", "corp", "--issuer", provider.issuer, "--client-id", "rap", "--secret-file", write_secret(env, SECRET))
    expect(made.rc == OK and "rap sso set corp --type okta" in made.out + made.err, "a suggestion of the type", made)
    a1.ok("team", "create", "dev", "--from", "corp", "--group", "dev")
    rc, said = run_through_provider(laptop, provider, "login", f"https://127.0.0.1:{site.port}", "--provider", "corp",
                                    "--root", a1.ok("trust", "show")["roots"][0]["root_id"])
    expect(rc == OK, "a login", said)
    a1.ok("user", "role", "add", "jane", "cluster_admin")

    def scopes_sent():
        sent = [form.get("scope") for path, form in provider.requests if path == "/token" and "client_secret" not in form]
        provider.requests.clear()
        return sent
    for cause, response in {"temporarily_unavailable": (400, {"error": "temporarily_unavailable"}), "Forbidden": (403, {"message": "Forbidden"}),
                            "HTTP 502": (502, None), "slow_down": (429, {"error": "slow_down"})}.items():
        provider.trouble["/token"] = response
        before, after = renew(laptop)
        expect((after["refresh"], after["ends_ms"]) == (before["refresh"], before["ends_ms"]), "an unchanged login", cause, after)
        scopes_sent()
        status = laptop.rap("status")
        expect(cause in status.err and "retried automatically" in status.err and not scopes_sent(), "a warning without a request", cause, status)
    expect(RETRY_AFTER_S - 60 < after["due_ms"] / 1000 - time.time() <= RETRY_AFTER_S, "the delay of Retry-After", after)
    provider.trouble.clear()

    login_scopes = "openid email profile offline_access"
    before, after = renew(laptop, scopes="")  # version 0.2.0 stored no scopes
    expect(scopes_sent() == [login_scopes] and after["ends_ms"] > before["ends_ms"], "a renewal with the configured scopes", after)
    status = laptop.rap("status")
    expect(status.rc == OK and "renewed" not in status.err, "the warning to end", status)
    a1.ok("sso", "set", "corp", "--scopes", f"{login_scopes} phone")
    before, after = renew(laptop)
    expect(scopes_sent() == [login_scopes] and after["ends_ms"] > before["ends_ms"], "a renewal with the granted scopes", after)
    provider.profile = dataclasses.replace(provider.profile, issues_refresh=lambda request: True)
    before, after = renew(laptop, scopes="")
    expect(scopes_sent() == [f"{login_scopes} phone", None], "one more request without scopes")
    expect(after["refresh"] in provider.grants and after["ends_ms"] == before["ends_ms"] and "returned no ID token" in after["error"],
           "a response without an ID token to leave the rotated refresh token", after)

    provider.grants.clear()  # the provider disables the user
    before, after = renew(laptop, scopes=login_scopes)
    expect(after["refresh"] == "" and after["ends_ms"] == before["ends_ms"], "the refresh token to be discarded", after)
    expect("rap login --provider corp" in laptop.rap("ls").err, "the advice to log in again")


def test_a_failed_key_fetch_is_repeated_unless_the_provider_asks_to_wait(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    a1, key = env.cluster(authorities=1, nodes=0).a1, SigningKey(env)
    a1.stop()
    a1.environment = clock.environment
    a1.start()
    busy, broken = [ProfileProvider(env, PROFILES["dex"], key) for _ in range(2)]
    for name, provider, status in ("busy", busy, 429), ("broken", broken, 503):
        a1.ok("sso", "create", name, "--issuer", provider.issuer, "--client-id", "rap")
        provider.trouble["/keys"] = status, {"error": "temporarily_unavailable"}

    def failures(provider):
        return a1.log().count(f"/keys returned HTTP {provider.trouble['/keys'][0]}")

    def fetched_after(seconds, *expected):
        """Waits for the end of each fetch, because the next step of the clock would make it time out."""
        before = {provider: failures(provider) for provider in expected}
        clock.lived(seconds)
        wait_until(lambda: all(failures(provider) > count for provider, count in before.items()), "a failed fetch of the keys")
        a1.status()  # The authority schedules its next fetch just after it logs the failure.
    fetched_after(3610, busy, broken)
    busy.requests.clear()
    fetched_after(3670, broken)
    fetched_after(3730, broken)
    expect(busy.requests == [], "no request during Retry-After", busy.requests)
    fetched_after(3800 + RETRY_AFTER_S, busy)
