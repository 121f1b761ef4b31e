"""People confirm decisions with a passkey or password, and sign in with one on a new device."""

import json

from attack_tests import Attacker, audit, details
from browser import Browser, Passkey, Password, RecoveryCode
from lib import OK, expect, free_port, items, wait_until


def ok(answer, what):
    expect(answer[0] in (200, 201), what, answer)
    return answer[1]


def refused(answer, code, what):
    expect(answer[1].get("code") == code, f"{what}: {code}", answer)


def person(env, c, port, login, role):
    """Somebody with a role, in a browser that a one-time code bound to them."""
    b = Browser(port)
    code = c.a1.ok("user", "create", login, "--role", role)["code"]

    def answer():
        """None as long as this authority has not heard of the code, which another decided."""
        status, said = b.log_in(code)
        return None if status == 404 else (status, said)

    ok(wait_until(answer, "the code is known"), f"{login} logs in")
    return b


def test_an_approval_is_confirmed_with_a_passkey(env):
    """A laptop that somebody left open approves nothing, and what confirmed one request confirms no other."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ops = person(env, c, port, "ops", "cluster_admin")
    n1 = c.add("n1")
    token_file, _ = c.token("--uses", "1")
    joining = n1.join_start(token_file)
    request = c.pending("n1")
    target = f"/v1/requests/{request['id']}/approve"
    said = {"fingerprint": request["node_fingerprint"]}
    ok(ops.ask("POST", f"{target}?dry_run=true", said), "without a factor nothing is asked for")
    passkey, other = Passkey(env.folder), Passkey(env.folder)
    ok(ops.ask("POST", "/v1/factors", passkey.factor()), "a first passkey")
    refused(ops.ask("POST", "/v1/factors", other.factor()), "touch_needed", "a second one without the first")
    before = len(audit(c))
    refused(ops.ask("POST", target, said), "touch_needed", "the device alone")
    refused(ops.ask("POST", target, said, other), "touch_wrong", "a passkey that is not theirs")
    headers = ops.sign("POST", "/v1/groups", b'{"name":"east"}', passkey)
    stolen = ops.sign("POST", target, json.dumps(said).encode()) | {"Rap-Touch": headers["Rap-Touch"]}
    refused(ops.send("POST", target, json.dumps(said).encode(), stolen), "touch_wrong", "of another request")
    headers = ops.sign("POST", target, b'{"fingerprint":"00"}', passkey)
    refused(ops.send("POST", target, json.dumps(said).encode(), headers), "bad_signature", "another body")
    expect(len(audit(c)) == before, "no guess is in the log", audit(c)[before:])
    ok(ops.ask("POST", f"{target}?dry_run=true", said), "a dry run asks for none")
    headers = ops.sign("POST", target, json.dumps(said).encode(), passkey)
    ok(ops.send("POST", target, json.dumps(said).encode(), headers), "confirmed")
    refused(ops.send("POST", target, json.dumps(said).encode(), headers), "denied", "the same again")
    expect(joining.wait(60) == OK, "the host is in")
    row, = [r for r in audit(c) if r["event_type"] == "join_approved" and r["actor_id"] == "user:ops"]
    expect(details(row)["by"]["confirmed_by"] == "passkey", "the audit says how", row)


def test_people_sign_in_on_a_new_device_with_their_factors(env):
    """By way of an authority that does not lead; each code and each step of the app is good once."""
    ports = {n: free_port() for n in ("a1", "a2", "a3")}
    c = env.cluster(authorities=3, nodes=0)
    for a in c.authorities():
        a.stop()
        a.start(args=("--api", f"127.0.0.1:{ports[a.name]}"))
    leader = c.wait_leader()
    port = next(p for n, p in ports.items() if n != leader.name)
    ana = person(env, c, port, "ana", "auditor")
    passkey, password = Passkey(env.folder), Password(ana.cluster_id, "ana", "correct horse battery")
    codes = [RecoveryCode() for _ in range(10)]
    ok(ana.ask("POST", "/v1/factors", passkey.factor()), "a passkey")
    ok(ana.ask("POST", "/v1/factors", password.factor(), passkey), "a password with an app")
    ok(ana.ask("POST", "/v1/factors/codes", {"public_keys": [k.key.public.hex() for k in codes]}, passkey), "codes")
    told = ok(ana.ask("GET", "/v1/factors"), "what they have")["items"]
    expect(len(told) == 12 and not any("public_key" in f or "sealed" in f for f in told), "nothing to guess at", told)

    def new():
        return Browser(port)
    phone = new()
    device = ok(phone.sign_in(passkey, name="Firefox on ana-laptop"), "a passkey alone says who it is")
    expect((device["login"], device["name"]) == ("ana", "Firefox on ana-laptop") and device["expires_at"], "whose", device)
    ok(phone.ask("GET", "/v1/nodes"), "the phone reads")
    refused(new().sign_in(password, "ana"), "touch_wrong", "a password without a code")
    refused(new().sign_in(password, "nobody", password.code()), "touch_wrong", "somebody who is not there")
    totp = password.code()
    ok(new().sign_in(password, "ana", totp), "a password and a code")
    refused(new().sign_in(password, "ana", totp), "touch_wrong", "the same code again")
    ok(new().sign_in(codes[0], "ana"), "a recovery code")
    refused(new().sign_in(codes[0], "ana"), "touch_wrong", "once")
    c.settle()
    for a in c.authorities():
        rows = [r for r in items(a.cli("audit", "list", "--event-type", "device_signed_in"))]
        expect([r["details"]["by"]["confirmed_by"] for r in rows] == ["passkey", "password", "recovery"],
               f"how, at {a.name}", rows)


def test_who_has_signed_in_is_known_where_they_did(env):
    """The leader decides it: an authority that follows answers when it knows the device, too."""
    port = free_port()
    c = env.cluster(authorities=3, nodes=0)
    asked = c.others(c.wait_leader())[0]
    asked.stop()
    asked.start(args=("--api", f"127.0.0.1:{port}"))
    passkey, ana = Passkey(env.folder), person(env, c, port, "ana", "auditor")
    ok(ana.ask("POST", "/v1/factors", passkey.factor()), "a passkey")
    for _ in range(5):
        phone, target = Browser(port), "/v1/login/factor"
        first, then = phone.send_all(("POST", target, b"{}", phone.sign("POST", target, b"{}", passkey)),
                                     ("GET", "/v1/factors", b"", phone.sign("GET", "/v1/factors")))
        ok(first, "she signs in")
        ok(then, "and reads at once")


def test_what_everybody_may_ask_for_does_not_fill_the_log(env):
    """Each set of recovery codes is an entry of the log and an event of the audit, and nobody needs a role for it."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ana, bob = (person(env, c, port, n, "auditor") for n in ("ana", "bob"))
    codes = {"public_keys": [RecoveryCode().key.public.hex() for _ in range(10)]}
    answers = [ana.ask("POST", "/v1/factors/codes", codes) for _ in range(50)]
    made = sum(status == 200 for status, _ in answers)
    expect(20 <= made <= 40, "as often as somebody may need it", answers[-1])
    for answer in answers:  # The budget gains a request every 10 s, so the last one can succeed.
        if answer[0] != 200:
            refused(answer, "rate_limited", "then she waits")
    ok(bob.ask("POST", "/v1/factors/codes", {"public_keys": [
        RecoveryCode().key.public.hex() for _ in range(10)]}), "and nobody else does")
    expect(len(items(c.a1.cli("audit", "list", "--event-type", "recovery_codes_made", "--limit", 100))) == made + 1, "events")


def test_browsers_that_forget_their_keys_lock_nobody_out(env):
    """Each sign-in is a device, and somebody has 64: the oldest sign-in ends for a new one, and the laptop stays."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    passkey, laptop = Passkey(env.folder), person(env, c, port, "ana", "auditor")
    ok(laptop.ask("POST", "/v1/factors", passkey.factor()), "a passkey")
    browsers = [Browser(port) for _ in range(65)]
    bound = ok(browsers[0].log_in(c.a1.ok("user", "code", "ana")["code"], **{"for": "30d"}), "by a code")
    expect(bound["expires_at"] is not None, "a browser's time is over one day", bound)
    for b in browsers[1:]:
        ok(b.sign_in(passkey), "again")
    for b in (laptop, browsers[2], browsers[-1]):
        ok(b.ask("GET", "/v1/person"), "still there")
    for b in browsers[:2]:
        refused(b.ask("GET", "/v1/person"), "not_logged_in", "the oldest")


def test_guesses_are_slowed_for_who_makes_them(env):
    """Nobody locks anybody out: neither the person, who comes from elsewhere, nor others at the same address."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ana, bo = person(env, c, port, "ana", "auditor"), person(env, c, port, "bo", "auditor")
    right = {p: Password(ana.cluster_id, p, "correct horse battery") for p in ("ana", "bo")}
    ok(ana.ask("POST", "/v1/factors", right["ana"].factor()), "a password")
    ok(bo.ask("POST", "/v1/factors", right["bo"].factor()), "a password")
    thief, wrong = Browser(port), right["bo"]
    before = len(audit(c))
    # The first wait lasts 1 s, so all requests are signed in advance.
    *guesses, sixth, correct = thief.send_all(*(thief.ready("POST", "/v1/login/factor", {"login": "ana"}, p, **{"Rap-Totp": p.code()})
                                                for p in [wrong] * 6 + [right["ana"]]))
    for answer in guesses:
        refused(answer, "touch_wrong", "a guess")
    refused(sixth, "rate_limited", "the next has to wait")
    refused(correct, "rate_limited", "a right one, too")
    expect(len(audit(c)) == before, "guesses are not in the log")
    ok(Browser(port).sign_in(right["bo"], "bo", right["bo"].code()), "somebody else from there")
    ok(Browser(port, "127.0.0.2").sign_in(right["ana"], "ana", right["ana"].code()), "from elsewhere")


def test_a_sign_in_of_ones_own_helps_to_guess_at_nobody_else(env):
    """Under the id of a request that was decided, a wrong code is a guess, and a right password alone still says nothing."""
    port, target = free_port(), "/v1/login/factor"
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ana, bo = person(env, c, port, "ana", "auditor"), person(env, c, port, "bo", "auditor")
    hers, his = Password(ana.cluster_id, "ana", "correct horse battery"), Passkey(env.folder)
    ok(ana.ask("POST", "/v1/factors", hers.factor()), "a password")
    ok(Browser(port).sign_in(hers, "ana", hers.code()), "she signs in")
    ok(bo.ask("POST", "/v1/factors", his.factor()), "a passkey")
    thief, said = Browser(port, "127.0.0.2"), b'{"login":"ana"}'
    own = thief.sign("POST", target, b"{}", his)
    ok(thief.send("POST", target, b"{}", own), "he signs in")

    def guess(touch):
        return "POST", target, said, thief.sign("POST", target, said, touch, own["Idempotency-Key"])
    # The first wait lasts 1 s, so all requests are signed in advance.
    first, *codes, last = thief.send_all(guess(hers), *(guess(RecoveryCode()) for _ in range(4)), guess(hers))
    refused(first, "touch_wrong", "her password without a code")
    for answer in codes:
        refused(answer, "touch_wrong", "a code that is none")
    refused(last, "rate_limited", "each was a guess")
    other = Passkey(env.folder)
    for _ in range(5):
        refused(thief.sign_in(other), "touch_wrong", "an unknown passkey")
    ok(Browser(port, "127.0.0.2").sign_in(his), "nobody else waits for that one")
    c.a1.ok("user", "disable", "bo")
    for browser in (bo, thief):
        refused(browser.ask("GET", "/v1/factors"), "membership_disabled", "he is out wherever he was in")
    before = len(audit(c))
    for _ in range(5):
        refused(Browser(port).sign_in(his), "membership_disabled", "he is out")
    expect(len(audit(c)) <= before + 1, "and cannot fill the log", audit(c)[before:])


def test_a_stolen_authority_acts_in_nobodys_name(env):
    """What it would have the others decide is refused when they apply it, and they say so."""
    port = free_port()
    c = env.cluster(authorities=3, nodes=1)
    if c.wait_leader() is c.a3:
        c.a1.ok("authority", "transfer", "a1", "--yes")
        wait_until(lambda: c.leader() is c.a1, "a1 to lead")
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    c.wait_leader()
    ops = person(env, c, port, "ops", "cluster_admin")
    wait_until(lambda: ops.ask("GET", "/v1/factors")[0] == 200, "the device to be known")
    ok(ops.ask("POST", "/v1/factors", Passkey(env.folder).factor()), "a passkey")
    c.settle()
    c.a3.stop()
    leader = c.wait_leader()
    x = Attacker(env, c)
    x.target = leader
    made = x.call(c.a3, service="op", body="sign_in", login="ops", cluster=ops.cluster_id)
    expect(made["error"] == "touch_wrong", "a device of its own, with a key of its own as a factor", made)
    made = x.call(c.a3, service="op", body="op:node.revoke", id="user:ops")
    expect(made["error"] == "denied", "a decision in her name", made)

    def told():
        rows = [r for r in audit(c) if r["event_type"] == "command_refused" and
                details(r)["command"] == "device_sign_in"]
        return rows and details(rows[0])["via"] == c.a3.id
    wait_until(told, "the audit to say what a3 tried")
    expect(len([d for d in items(leader.cli("device", "list"))]) == 1, "no device but hers")
    c.a3.start()


def test_a_stolen_leader_confirms_nothing_and_signs_nobody_in(env):
    """The thief has an authority's log, and her open laptop: what stands in the log in her name is refused by all."""
    port = free_port()
    c = env.cluster(authorities=3, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))
    ops = person(env, c, port, "ops", "cluster_admin")
    ok(ops.ask("POST", "/v1/factors", Passkey(env.folder).factor()), "a passkey")
    c.settle()
    target, said = "/v1/nodes/n1/revoke", '{"reason":"gone"}'
    signed = ops.sign("POST", target, said.encode())
    x = Attacker(env, c)
    for a in c.authorities():
        a.stop()
    index = x.run("lead", log=f"{c.a3.dir}/member/raft.db", login="ops", cluster=ops.cluster_id, node=c.n1.id,
                  target=target, said=said, device=signed["Rap-Device"], time=signed["Rap-Time"],
                  signature=signed["Rap-Signature"], request=signed["Idempotency-Key"])["index"]
    for a in (c.a3, c.a1):
        a.start(wait=False)
    expect(c.wait_leader([c.a1, c.a3]) is c.a3, "the thief leads")
    c.a2.start()
    c.settle()
    for a in c.authorities():
        tried = [r["details"] for r in items(a.cli("audit", "list", "--event-type", "command_refused"))
                 if r["authority_index"] == index]
        expect([(t["command"], t["error"]) for t in tried] == [("node_revoke", "touch_needed"),
                                                               ("device_sign_in", "touch_wrong")], f"at {a.name}", tried)
    expect(c.a1.ok("node", "show", "n1")["enrollment_status"] == "enrolled", "n1 is a member")
    expect(len(items(c.a1.cli("device", "list"))) == 1, "no device but hers")
