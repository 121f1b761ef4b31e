"""People of a company sign in by its own provider, a real one (oidc-provider), in a browser and for a terminal."""

import contextlib
import glob
import html
import http.cookiejar
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

from access_tests import CUT_S, offer
from clock_tests import HOUR, Clock
from computers import Computer
from console_tests import HERE, Site
from factor_cli_tests import Typist
from lib import DENIED, NOT_FOUND, OK, Failure, clean_env, expect, free_port, in_parallel, items, run_rap, wait_until
from logins import LOGIN_OFFER, Screen, expect_expiry
from netns import NetCluster
from services import Echo, spawn, talk


class Provider:
    """People, and the groups of each."""

    def __init__(self, env, redirect, alg="RS256", clock=None, tls=None, prefix=(), kind="native", more_redirects=()):
        self.more_redirects = more_redirects
        self.more, self.tls, self.prefix, self.kind = clock.environment if clock else {}, tls, prefix, kind
        self.env, self.port, self.file = env, free_port(), os.path.join(env.folder, "people.json")
        self.url, self.redirect, self.process = f"http{'s' if tls else ''}://127.0.0.1:{self.port}", redirect, None
        self.start(alg)

    def start(self, alg="RS256", kid=None):
        """With new keys."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        said = {"port": self.port, "people": self.file, "redirects": [self.redirect, *self.more_redirects], "alg": alg, "tls": self.tls,
                "kind": self.kind, "kid": kid}
        self.process = spawn(self.env, [*self.prefix, "node", os.path.join(HERE, "../../console/tests/provider.mjs"), json.dumps(said)],
                             stdout=subprocess.PIPE, text=True, env=os.environ | self.more)
        expect(self.process.stdout.readline() == "ready\n", "the provider runs: `./dev deps test` brings it")

    def change_key(self):
        """As companies do it: those of before are still published."""
        self.process.send_signal(signal.SIGUSR1)
        expect(self.process.stdout.readline() == "another key\n", "it signs with a new key")

    def has(self, **people):
        with open(self.file, "w", encoding="utf-8") as f:
            json.dump({name: {"preferred_username": name, "groups": groups} for name, groups in people.items()}, f)

    @contextlib.contextmanager
    def trouble(self, below, status, error):
        with open(f"{self.file}.trouble", "w", encoding="utf-8") as f:
            json.dump({"below": below, "status": status, "error": error}, f)
        yield
        os.unlink(f.name)

    def code(self, address, login):
        """What a browser brings from there, when this person signs in: the code that the page would show."""
        context = ssl.create_default_context(cafile=self.tls and self.tls["ca"])
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()),
                                             Leaves(self.url))
        page = opener.open(address, timeout=60).read().decode()
        action = html.unescape(re.search(r'<form[^>]* action="([^"]+)"', page)[1])
        said = {"prompt": "login", "login": login, "password": "x"}
        try:
            opener.open(urllib.parse.urljoin(self.url, action), urllib.parse.urlencode(said).encode(), timeout=60)
        except Left as left:
            return urllib.parse.parse_qs(urllib.parse.urlsplit(left.address).query)["code"][0]
        raise Failure("the provider sends nobody back")


class Left(Exception):
    def __init__(self, address):
        super().__init__(address)
        self.address = address


class Leaves(urllib.request.HTTPRedirectHandler):
    """Stops where the provider sends somebody elsewhere."""

    def __init__(self, at):
        self.at = at

    def redirect_request(self, req, fp, code, msg, headers, newurl):
        if not newurl.startswith(self.at):
            raise Left(newurl)
        return super().redirect_request(req, fp, code, msg, headers, newurl)


def company(env, authorities=1, alg="RS256", clock=None):
    site = Site(env, authorities=authorities, nodes=0)
    a1, provider = site.cluster.a1, Provider(env, f"{site.url}/", alg, clock)
    if clock:
        a1.stop()
        a1.environment = clock.environment
        a1.start()
    provider.has(dev1=["developers", "staff"], eve=["staff"])
    made = a1.cli("sso", "create", "corp", "--issuer", provider.url, "--client-id", "rap")
    expect(made.rc == OK and f"{site.url}/" in made.err, "it is known, and its redirect address said", made)
    wait_until(lambda: [k["state"] for k in items(a1.cli("sso", "keys", "corp"))] == ["active"], "most authorities to see its key")
    a1.ok("team", "create", "dev", "--from", "corp", "--group", "developers")
    offer(a1, "db", a1, Echo(env).target)
    a1.ok("grant", "create", "--team", "dev", "--resource", "db")
    return site, a1, provider


class Terminal(Typist):
    """Somebody who runs `rap login --provider`; the browser is elsewhere."""
    process = None

    def start(self, *args):
        self.process = subprocess.Popen([*self.prefix, self.env.rap, *args], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, text=True, cwd=self.home, env=clean_env() | {"HOME": self.home})

    def begin(self, *args):
        self.start(*args)
        return self.read_address()

    def read_address(self):
        said = ""
        while not (found := re.search(r"^  (http\S+)$", said, re.M)):
            line = self.process.stderr.readline()
            expect(line != "", "an address to sign in at", said)
            said += line
        return found.group(1)

    def end(self, typed=""):
        out, err = self.process.communicate(typed, timeout=90)
        return self.process.returncode, out + err

    def sign_in(self, provider, login, words):
        return self.end(provider.code(self.begin(*words), login) + "\n")


def way_in(site):
    root = site.cluster.a1.ok("trust", "show")["roots"][0]["root_id"]
    return "login", f"https://127.0.0.1:{site.port}", "--provider", "corp", "--root", root


def test_people_of_a_company_sign_in_by_its_provider(env):
    site, a1, provider = company(env, authorities=3)
    seen = site.browse("by_provider", link=site.url, login="dev1")
    expect(seen["address"].startswith(f"{site.url}/") and "?" not in seen["address"] and "db" in seen["text"],
           "they are in, and see what is theirs", seen)
    expect(not any("evil" in text for text in seen["seen"]), "a link puts no words into the page's mouth", seen["seen"])
    expect(a1.ok("team", "show", "dev")["member_names"] == ["dev1"], "the provider says who is in the team")
    device, = items(a1.cli("device", "list"))
    expect(device["login"] == "dev1" and device["expires_at"] is not None, "for some hours", device)
    event, = items(a1.cli("audit", "list", "--event-type", "device_signed_in"))
    expect(event["details"]["by"]["confirmed_by"] == "provider" and event["details"]["reason"] == "corp", "the audit has it", event)

    words, here = way_in(site), Terminal(env, name="here")
    rc, said = here.sign_in(provider, "eve", words)
    expect(rc == DENIED and "no team accepts" in said, "nobody else becomes a user", rc, said)
    expect([u["login"] for u in items(a1.cli("user", "list"))] == ["dev1"], "not even a little")
    again = [here.sign_in(provider, "eve", words)[1] for _ in range(7)]
    expect(all("no team accepts" in said for said in again), "whom nobody invited keeps none of their office waiting", again)
    removed = run_rap(env.rap, "team", "remove", "dev", "dev1", "--data-dir", a1.dir)
    expect(removed.rc == OK and "corp:developers" in removed.err and "adds its members back" in removed.err, "who takes them out by hand is warned", removed)
    expect(here.sign_in(provider, "dev1", words)[0] == OK and a1.ok("team", "show", "dev")["member_names"] == ["dev1"], "for so it is")
    provider.has(dev1=["staff"])
    rc, said = here.sign_in(provider, "dev1", words)
    expect(rc == OK and a1.ok("team", "show", "dev")["member_names"] == [], "who left the group left the team", rc, said)
    provider.has(dev1=["developers"])
    provider.start("ES256")
    rc, said = here.sign_in(provider, "dev1", words)
    expect(rc == OK and a1.ok("team", "show", "dev")["member_names"] == ["dev1"], "with a new key, once most authorities saw it", rc, said)
    a1.ok("user", "disable", "dev1")
    rc, said = here.sign_in(provider, "dev1", words)
    expect(rc == DENIED and "dev1 is disabled" in said, "whom an administrator keeps out stays out", rc, said)


def test_a_terminal_is_signed_in_by_a_browser(env):
    site, a1, provider = company(env, alg="EdDSA")
    words, here, there = way_in(site), Terminal(env, name="here"), Terminal(env, name="there")
    shown = site.browse("by_provider", link=here.begin(*words), login="dev1", terminal=True)
    rc, said = here.end()
    expect(rc == OK and "Logged in as dev1" in said, "the browser brings them back", rc, said)
    expect([r["name"] for r in here.ok("ls")["resources"]] == ["db"], "with what is theirs")
    rc, said = there.sign_in(provider, "dev1", words)
    expect(rc == OK and "Logged in as dev1" in said, "a code is typed, too", rc, said)
    pasted = provider.code(there.begin(*words), "dev1")
    rc, said = there.end(f"  '{pasted[:20]}\r\n  {pasted[20:]}' \n")
    expect(rc == OK and "Logged in as dev1" in said, "or pasted, however it was broken", rc, said)
    there.begin(*words)
    rc, said = there.end(f"{shown['code']}\n")
    expect(rc == DENIED and "next: sign in again" in said, "a code is good for the terminal that asked, once", rc, said)
    tries = []
    for _ in range(7):
        there.begin(*words)
        tries.append(there.end("made-up\n")[1])
    # The first delay is one second, so it can end just before any one of these attempts.
    expect("rejected the authorization code" in tries[0] and any("too many failed attempts" in said for said in tries),
           "whoever tries codes waits", tries)
    battery = Clock(env, os.path.join(env.folder, "battery"))
    battery.ahead(-2 * HOUR)
    late = Terminal(env, ["env", *(f"{k}={v}" for k, v in battery.environment.items())], name="late").rap(*words)
    expect("next: check this host's clock" in late.err, "whose clock is behind hears that", late)
    refused = here.rap("sso", "create", "mine", "--issuer", provider.url, "--client-id", "rap")
    expect(refused.rc == DENIED, "only who runs the platform lets a provider in", refused)
    unknown = there.rap(*words[:3], "other", *words[4:])
    expect(unknown.rc == NOT_FOUND and "did you mean corp?" in unknown.err, "another name", unknown)

    used = spawn(env, [env.rap, "connect", "db", "--stdio"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                 stderr=subprocess.PIPE, env=clean_env() | {"HOME": here.home})
    expect(talk(used) == b"hello\n", "they use it")
    a1.ok("sso", "delete", "corp")
    used.wait(30)  # Its input stays open, because the end of the input would close the session too.
    said = used.communicate(timeout=30)[1].decode()
    expect("next: run the command again" in said, "it ends, and what to do is said to them, no administrator", said)
    gone = here.rap("ls", "--can")
    expect(gone.rc == DENIED, "who signed in by it is signed out", gone)
    expect(a1.ok("team", "show", "dev")["member_names"] == [], "and in no team by its word")


def test_people_who_come_too_early_wait_for_a_new_provider(env):
    site = Site(env, authorities=1, nodes=0)
    a1, provider = site.cluster.a1, Provider(env, f"{site.url}/")
    provider.has(dev1=["developers"])
    provider.process.send_signal(signal.SIGSTOP)
    made = subprocess.run(["curl", "-sS", "--unix-socket", f"{a1.dir}/rap.sock", "http://rap/v1/idps", "-H", "Content-Type: application/json",
                           "-d", json.dumps({"name": "corp", "issuer": provider.url, "client_id": "rap", "local_allowed": True})],
                          capture_output=True, text=True, check=True)
    expect(json.loads(made.stdout)["name"] == "corp", "it is made", made)
    a1.ok("team", "create", "all", "--from", "corp")
    here = Terminal(env, name="here")
    here.start(*way_in(site))
    said = here.process.stderr.readline()
    expect("to fetch the keys of identity provider corp" in said, "they hear why nothing happens", said)
    provider.process.send_signal(signal.SIGCONT)
    rc, said = here.end(provider.code(here.read_address(), "dev1") + "\n")
    expect(rc == OK and "Logged in as dev1" in said, "and sign in a moment later", rc, said)


def test_a_sign_in_lasts_as_long_as_the_company_knows_them(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))  # the company's, the cluster's and the laptop's
    site, a1, provider = company(env, clock=clock)
    here = Terminal(env, prefix=["env", *(f"{k}={v}" for k, v in clock.environment.items())])
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == OK and "log in again" not in said, "they are in", rc, said)
    for hours in (7, 30, 100):  # in time, after a night, and after a long weekend
        clock.ahead(hours * HOUR)
        seen = here.rap("ls")
        expect(seen.rc == OK and seen.err == "" and "db" in seen.out, "nobody asks them anything", hours, seen)
    expect(len(items(a1.cli("device", "list"))) == 1, "it is the same device")
    expect(len(items(a1.cli("audit", "list", "--event-type", "device_renewed"))) == 3, "the audit has it")
    provider.has(eve=["staff"])
    clock.ahead(107 * HOUR)
    expect(here.rap("ls").rc == OK, "whom the company let go works on for some hours")
    clock.ahead(112 * HOUR + 60)
    seen = here.rap("ls")
    expect(seen.rc == DENIED and "rap login --provider corp" in seen.err, "and is out within twelve", seen)


def test_a_new_sso_login_revokes_the_expired_one(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, clock=clock)
    here = Terminal(env, prefix=["env", *(f"{k}={v}" for k, v in clock.environment.items())])
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "a login")
    old, = items(a1.cli("device", "list"))
    clock.ahead(13 * HOUR)
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK and here.rap("ls").rc == OK, "a second login")
    expect(a1.ok("device", "show", old["id"])["trust_state"] == "revoked", "the first device to be revoked")


def test_an_sso_login_shows_its_renewal_and_is_offered_again_after_its_expiry(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, _, provider = company(env, clock=clock)
    dev = Computer(env)
    dev.environ |= clock.environment

    def log_in(screen):
        address = screen.wait_for(r"\n  (http\S+)\r").group(1)
        os.write(screen.master, f"{provider.code(address, 'dev1')}\r".encode())
        expect(screen.finish() == OK, "the command succeeds", screen.text)
        return screen.text

    log_in(Screen(dev, dev.program, *way_in(site)))
    expect("automatic, through SSO with corp" in dev.ok("status").out, "the status shows the renewal")
    renewal = pathlib.Path(dev.home, ".config/rap/demo.context.sign-in")
    renewal.write_text(re.sub(r'"refresh": *"[^"]*"', '"refresh":""', renewal.read_text()))
    clock.ahead(13 * HOUR)
    for words in (("ssh", "db"), ("status",), ("doctor",)):
        done = dev.rap(*words)
        expect(done.rc == DENIED, "the exit code", done)
        expect_expiry(f"rap {words[0]}", done.err, "rap login --provider corp --context demo")
    expect("Reply from" in log_in(Screen(dev, dev.program, "ping", "db", "--count", "1").answer(LOGIN_OFFER, "\r")), "the command continues")


def test_logout_revokes_an_expired_sso_login(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, clock=clock)
    prefix = ["env", *(f"{k}={v}" for k, v in clock.environment.items())]
    here, copy = Terminal(env, name="here", prefix=prefix), Terminal(env, name="copy", prefix=prefix)
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "a login")
    shutil.copytree(os.path.join(here.home, ".config"), os.path.join(copy.home, ".config"), dirs_exist_ok=True)
    clock.ahead(13 * HOUR)
    out = here.rap("logout")
    expect(out.rc == OK and [d["trust_state"] for d in items(a1.cli("device", "list"))] == ["revoked"], "a revoked device", out)
    refused = copy.rap("ls")
    expect(refused.rc == DENIED, "a copy of the key and its refresh token to be refused", refused)


def test_a_sign_in_goes_on_as_soon_as_what_stood_in_its_way_is_gone(env):
    """Each morning the first command finds something out of order. That is no word of the company about them."""
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, clock=clock)
    here = Terminal(env, prefix=["env", *(f"{k}={v}" for k, v in clock.environment.items())])
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "they are in")

    @contextlib.contextmanager
    def no_network():
        a1.stop()
        yield
        a1.start()
    troubles = {"cannot be reached": no_network(), "returned HTTP 503": provider.trouble("/", 503, "maintenance"),
                "slow_down": provider.trouble("/token", 429, "slow_down"), "server_error": provider.trouble("/token", 500, "server_error"),
                "invalid_client": provider.trouble("/token", 401, "invalid_client")}
    for day, (why, trouble) in enumerate(troubles.items(), 1):
        clock.ahead(day * 13 * HOUR)
        with trouble:
            refused = here.rap("ls")
        seen = here.rap("ls")
        expect(seen.rc == OK and "db" in seen.out, "the next command works", why, seen)
        expect(refused.rc == DENIED and why in refused.err and "try again" in refused.err, "the first one said why not", why, refused)


def test_a_sign_in_goes_on_though_no_majority_took_the_providers_last_word(env):
    """What a provider gives for the next time is good once, and it has given that by then."""
    site, a1, provider = company(env, authorities=3)
    c, here = site.cluster, Terminal(env)
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "they are in")
    file, = glob.glob(os.path.join(here.home, ".config/rap/*.sign-in"))

    def renew():
        second = int(time.time())  # A renewal needs a later `iat`, which counts whole seconds.
        wait_until(lambda: int(time.time()) > second, "the next second")
        with open(file, "r+", encoding="utf-8") as f:
            kept = json.load(f)
            f.seek(0)
            json.dump(kept | {"due_ms": 1}, f)
            f.truncate()
        here.rap("device", "list")
        with open(file, encoding="utf-8") as f:
            return kept, json.load(f)
    for a in c.others(a1):
        a.stop()
    renew()
    c.start_all()
    before, after = renew()
    expect(after["refresh"] != "" and after["ends_ms"] > before["ends_ms"], "it lasts longer", before["ends_ms"], after["ends_ms"])


def test_a_providers_new_key_counts_under_an_old_name_and_for_a_decision(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, alg="EdDSA", clock=clock)
    here, (key,) = Terminal(env), items(a1.cli("sso", "keys", "corp"))
    provider.start("EdDSA", kid=key["kid"])  # as one does that was installed anew
    clock.lived(15)  # authorities look again after some seconds at the earliest
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == OK, "they are in", rc, said)
    a1.ok("user", "role", "add", "dev1", "cluster_admin")
    provider.start("EdDSA")
    clock.lived(30)
    rc, said = here.sign_in(provider, "dev1", ["user", "create", "new"])
    expect(rc == OK, "and confirm what they decide, though nobody has signed in by that key", rc, said)


def test_a_browser_is_signed_in_for_a_long_day_and_signs_out_there_too(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, clock=clock)
    seen = site.browse("by_provider_long", login="dev1", clock=clock.control)
    expect(seen["renewals"] == [200, 200], "the provider is asked each seven hours, and nobody else", seen)
    expect(seen["address"].startswith(f"{provider.url}/session/end?client_id=rap&id_token_hint=ey"), "and signs them out", seen)
    device, = items(a1.cli("device", "list"))
    expect(device["login"] == "dev1", "it is the same device", device)


def test_the_company_confirms_what_somebody_decides_in_a_browser(env):
    site, a1, provider = company(env)
    expect(Terminal(env, name="here").sign_in(provider, "dev1", way_in(site))[0] == OK, "they are in")
    a1.ok("user", "role", "add", "dev1", "cluster_admin")
    host = site.cluster.add("web1")
    joining = host.join_start(site.cluster.token("--uses", "1")[0])
    site.cluster.pending("web1")
    seen = site.browse("by_provider_again", login="dev1", host="web1")
    expect(joining.wait(30) == OK, "the host is in")
    for event in ("join_approved", "factor_added"):
        made = items(a1.cli("audit", "list", "--event-type", event))[-1]
        expect(made["details"]["by"]["confirmed_by"] == "provider", "the audit says so", made)
    expect("Generate codes" in seen["text"], "and the company's sign-in is not taken for a recovery code", seen["text"])


def test_the_confirmation_page_takes_sso_and_a_script_does_not_wait_for_it(env):
    site, a1, provider = company(env)
    laptop = Terminal(env, name="laptop")
    expect(laptop.sign_in(provider, "dev1", way_in(site))[0] == OK, "dev1 logs in")
    a1.ok("grant", "set", items(a1.cli("grant", "list"))[0]["id"], "--confirm", "15m")
    laptop.start("access", "confirm", "db")
    rc, output = laptop.end()
    expect(rc == DENIED and "--browser" in output, "a script fails at once", rc, output)
    client = {"program": env.rap, "environment": clean_env() | {"HOME": laptop.home}}
    seen = site.browse("confirm_by_provider", login="dev1", laptop=client)
    expect(seen["confirmed"]["status"] == OK, "the waiting command succeeds", seen["confirmed"])
    event, = items(a1.cli("audit", "list", "--event-type", "access_confirmed"))
    expect(event["details"]["factor"] == "provider", "the audit log has the factor", event)


def test_the_company_confirms_what_somebody_decides(env):
    site, a1, provider = company(env)
    here, boss = Terminal(env, name="here"), Terminal(env, name="boss").log_in(a1, f"127.0.0.1:{site.port}", "boss", "--role", "platform_admin")
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "they are in")
    a1.ok("user", "role", "add", "dev1", "cluster_admin")
    refused = here.rap("user", "create", "new", "--no-input")
    expect(refused.rc != OK and "new" not in str(a1.ok("user", "list")), "a laptop alone decides nothing", refused)
    rc, said = here.sign_in(provider, "eve", ["user", "create", "new"])
    expect(rc == DENIED and "a different user" in said, "nor does a colleague", rc, said)
    rc, said = here.sign_in(provider, "dev1", ["user", "create", "new"])
    expect(rc == OK and "rap login" in said, "they sign in there once more", rc, said)
    made = items(a1.cli("audit", "list", "--event-type", "user_created"))[-1]
    expect(made["details"]["by"]["confirmed_by"] == "provider", "and the audit says so", made)

    # Who was here before the company's sign-in, and who was sent away.
    provider.has(dev1=["developers"], jane=["staff"])
    rc, said = boss.sign_in(provider, "jane", ["login", "--provider", "corp", "--join"])
    expect(rc == OK and "to user boss" in said, "the same person, by another way", rc, said)
    rc, said = Terminal(env, name="there").sign_in(provider, "jane", way_in(site))
    expect(rc == OK and "Logged in as boss" in said, "also on a new machine", rc, said)
    a1.ok("user", "remove", "dev1")
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == DENIED and "rap user readmit dev1" in said, "who was removed stays out", rc, said)
    expect(a1.ok("sso", "show", "corp")["removed_names"] == ["dev1"], "and is listed")
    a1.ok("user", "readmit", "dev1")
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == OK and "Logged in as dev1" in said, "until an administrator says otherwise", rc, said)


def test_a_linked_account_is_an_administrators_first_and_last_factor(env):
    site, a1, provider = company(env)
    a1.ok("cluster", "update", "--factors", "required", "--yes")
    boss = Terminal(env, name="boss").log_in(a1, f"127.0.0.1:{site.port}", "boss", "--role", "platform_admin")
    rc, said = boss.sign_in(provider, "eve", ["login", "--provider", "corp", "--join"])
    expect(rc == OK and a1.ok("user", "show", "boss")["factor"] == "provider", "a new login to link an account", rc, said)
    for command in (("user", "unlink", "boss"), ("sso", "delete", "corp")):
        refused = a1.cli(*command, "--yes")
        expect(refused.rc != OK and "rap user disable boss" in refused.out + refused.err, "the lock-out guard", refused)


def test_people_come_in_while_the_company_changes_its_keys(env):
    site, a1, provider = company(env, authorities=3)
    people, words = [f"dev{i}" for i in range(1, 7)], way_in(site)
    provider.has(**{name: ["developers"] for name in people})
    there = [Terminal(env, name=name) for name in people]
    ways = in_parallel(3, there, lambda t: t.begin(*words))
    provider.change_key()  # while all of them are on their way
    came = in_parallel(len(people), zip(people, there, ways), lambda x: x[1].end(provider.code(x[2], x[0]) + "\n"))
    expect(all(rc == OK for rc, _ in came), "everybody is in", came)
    keys = items(a1.cli("sso", "keys", "corp"))
    expect(len(keys) == 2 and {k["state"] for k in keys} == {"active"}, "the keys that authorities saw", keys)

    # Who is sent away here is out at once, whatever the company says.
    at_work = spawn(env, [env.rap, "connect", "db", "--stdio"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                    env=clean_env() | {"HOME": there[0].home})
    expect(talk(at_work) == b"hello\n", "dev1 is at work")
    began = time.monotonic()
    a1.ok("user", "disable", "dev1")
    expect(at_work.wait(CUT_S) != OK and time.monotonic() - began < CUT_S, "out within five seconds", time.monotonic() - began)
    rc, said = there[0].sign_in(provider, "dev1", words)
    expect(rc == DENIED and "dev1 is disabled" in said, "and stays out", rc, said)


class SiteWithAddress(Site):
    names = f"{Site.names},IP:127.0.0.1"


def test_a_provider_with_a_certificate_of_the_companys_own(env):
    site = SiteWithAddress(env)
    a1, ca = site.cluster.a1, os.path.join(env.folder, "ca/ca.crt")
    provider = Provider(env, f"{site.url}/", tls={"key": site.key, "cert": site.cert, "ca": ca})
    provider.has(dev1=["developers"])
    words = "sso", "create", "corp", "--issuer", provider.url, "--client-id", "rap"
    local = a1.cli(*words, "--ca", ca)
    expect(local.rc == DENIED and "--allow-local on" in local.err, "nobody asks this host by mistake", local)
    unknown = a1.cli(*words, "--allow-local", "on")
    expect(unknown.rc != OK and "--ca FILE" in unknown.err, "nor whom no CA vouches for", unknown)
    longest = {"name": "long", "issuer": provider.url, "client_id": "rap", "local_allowed": True, "ca": 8192 * "A"}
    expect(a1.api("POST", "/v1/idps", longest)[0] == 201, "a chain may be as long as that")
    wait_until(lambda: a1.process.poll() is not None or "cannot fetch the signing keys" in a1.log(), "the authority to try it")
    a1.expect_running()
    a1.ok(*words, "--allow-local", "on", "--ca", ca)
    wait_until(lambda: [k["state"] for k in items(a1.cli("sso", "keys", "corp"))] == ["active"], "authorities to see its key")
    a1.ok("team", "create", "dev", "--from", "corp")
    a1.ok("grant", "create", "--team", "dev", "--resource", "web-*")
    here = Terminal(env, name="here")
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == OK and "Logged in as dev1" in said, "people sign in", rc, said)
    made = run_rap(env.rap, "resource", "create", "web-1", "--node", "a1", "--protocol", "tcp", "--target", Echo(env).target,
                   "--allow-local", "on", "--data-dir", a1.dir)
    expect(made.rc == OK and "users with access: dev1 (`rap grant who web-1`)" in made.err, "a new service says whose it is", made)
    used = spawn(env, [env.rap, "connect", "web-1", "--stdio"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                 env=clean_env() | {"HOME": here.home})
    used.stdin.write(b"x")
    used.stdin.flush()
    expect(used.stdout.read(1) == b"x", "they use it")
    lease = items(a1.cli("audit", "list", "--event-type", "lease_issued"))[-1]
    expect((lease["details"]["team"], lease["details"]["pattern"]) == ("dev", "web-*"), "the audit says by what right", lease)
    a1.ok("user", "disable", "dev1")
    expect(used.wait(5) != OK and here.rap("ls").rc == DENIED, "who is disabled is out within five seconds")


def test_a_provider_that_one_authority_alone_reaches(env):
    c = NetCluster(env)
    c.bootstrap(authorities=3, nodes=0)
    provider = Provider(env, "https://corp.test/", prefix=["ip", "netns", "exec", c.net.space_of("a1")])
    provider.has()


    def there(*args):
        done = subprocess.run([*provider.prefix, env.rap, *args, "--data-dir", c.a1.dir], capture_output=True, text=True, check=False, timeout=60)
        expect(done.returncode == OK, "on that authority", args, done)
    there("sso", "create", "corp", "--issuer", provider.url, "--client-id", "rap")
    key, = wait_until(lambda: items(c.a1.cli("sso", "keys", "corp")), "it to see the provider's key")
    expect(key["node_names"] == ["a1"] and key["state"] != "active", "one authority is not most", key)
    expect(c.a1.ok("sso", "show", "corp")["sign_in_url"] is None, "nobody signs in yet")
    there("sso", "keys", "confirm", "corp")
    wait_until(lambda: [k["state"] for k in items(c.a2.cli("sso", "keys", "corp"))] == ["active"], "it to count by a person's word")
    expect(provider.url in c.a1.ok("sso", "show", "corp")["sign_in_url"], "and people sign in there")


def test_a_session_outlasts_the_sign_in_that_it_began_with(env):
    clock = Clock(env, os.path.join(env.folder, "clockskew"))
    site, a1, provider = company(env, clock=clock)
    here = Terminal(env, prefix=["env", *(f"{k}={v}" for k, v in clock.environment.items())])
    rc, said = here.sign_in(provider, "dev1", way_in(site))
    expect(rc == OK, "they are in", rc, said)
    client = spawn(env, [env.rap, "connect", "db", "--stdio"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                   env=clean_env() | clock.environment | {"HOME": here.home})

    def talk():
        client.stdin.write(b"x")
        client.stdin.flush()
        expect(client.stdout.read(1) == b"x", "it is open", client.poll())

    def ends():
        return [lease["expires_at"] for lease in items(a1.cli("lease", "list"))]
    talk()
    for hours in (7, 11):
        before = ends()
        clock.ahead(hours * HOUR)
        wait_until(lambda before=before: ends() != before, "a later end of the lease", limit=120)
        # No lease outlasts the sign-in: that is to last longer before the next one is asked for.
        wait_until(lambda: len(items(a1.cli("audit", "list", "--event-type", "device_renewed"))) == 1, "the sign-in to last longer")
    clock.ahead(13 * HOUR)
    talk()
    expect(a1.ok("lease", "list")["items"][0]["status"] == "active", "after the twelve hours of the first one")


def test_who_signs_out_leaves_nothing_of_their_company_in_the_browser(env):
    """Not even when the provider answers after that."""
    site = Site(env)
    seen = site.browse("signed_out", link=f"{site.url}/#code={site.cluster.a1.ok('user', 'create', 'ana')['code']}", login="ana")
    expect(seen["before"] == seen["after"] == "", "it is forgotten", seen)
