"""What a host reports about personal accounts reaches `rap access explain`, the audit log and the alerts."""

import contextlib

from account_host import AccountHost
from lib import OK, UnixConnection, expect, items, run_rap, wait_until
from services import Person
from ssh_host import ssh


def test_a_collision_and_a_limit_of_the_host_are_explained_audited_and_alerted(env):
    cluster = env.cluster(authorities=1, nodes=1)
    a1, host = cluster.a1, AccountHost(env, cluster.n1)
    host.publish(a1, "web1")
    ana = Person(env, "ana", a1).log_in(a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+me,+sudo")

    def explained(target, *reasons):
        def ask():
            answer = ana.rap("access", "explain", target, "-o", "json").json
            return answer if tuple(o["reason"] for o in answer["obstacles"]) == reasons else None
        return wait_until(ask, f"{target} to have the obstacles {reasons}")

    def events():
        found = [e for e in items(a1.cli("audit", "list", "--user", "ana", "--category", "access")) if e["event_type"].startswith("host_account_")]
        return [(e["account"], e["details"].get("cause") or e["details"]["change"]) for e in sorted(found, key=lambda e: e["seq"])]

    def alerted(words):
        def titles():
            return [a["title"] for a in items(a1.cli("alert", "list", "--status", "open")) if a["kind"] == "personal_accounts"]
        wait_until(lambda: any(words in t for t in titles()) if words else not titles(), f"the alert: {words or 'resolved'}")

    explained("web1", "accounts_off")
    host.opt_in()
    sudo = explained("+sudo@web1", "sudo_off")
    expect("web1 does not allow sudo" in sudo["obstacles"][0]["detail"], "the limit is known before any login", sudo)
    shown = run_rap(a1.rap, "node", "show", "n1", "--data-dir", a1.dir).out
    expect("on, sudo off, UIDs 70000-99999" in shown, "the node shows its limits", shown)

    host.ok("useradd", "--uid", "70000", "legacy")
    expect(ssh(ana, "web1", "id").rc != OK, "the UID is taken")
    expect(explained("ana_rap@web1", "uid_taken")["connection"] == "fails", "the collision blocks the login")
    shown = ana.rap("access", "explain", "web1").out
    expect("Personal account: ana_rap (UID 70000)" in shown and "`rap user renumber ana`" in shown, "the user reads the fix", shown)
    alerted("ana_rap is refused (uid_taken)")

    a1.ok("user", "renumber", "ana")
    wait_until(lambda: ssh(ana, "web1", "id -u").out == "70001\n", "the new account to open")
    answer = explained("+me@web1")
    name = answer["unix_account"]
    expect(answer["connection"] == "works", "the serving node does not look up +me", answer)
    with contextlib.closing(UnixConnection(f"{cluster.n1.dir}/rap.sock", 10)) as connection:
        connection.request("GET", "/v1/metrics")
        expect(b"\nrap_access_personal_accounts 1\n" in connection.getresponse().read(), "the gauge counts the account")
    alerted(f"{name} lacks a granted right (sudo_off)")
    host.turn("on", "--sudo", "on")
    alerted(None)
    history = [("ana_rap", "uid_taken"), (name, "unlocked"), (name, "sudo_off"), (name, "sudo")]
    expect(events() == history, "each change is audited once", events())

    host.stop_helper()
    for node in (cluster.n1, a1):
        node.stop()
        node.start()
    explained("web1", "helper_down")
    alerted("not running")
    expect(events() == history, "restarts and a stopped helper add no event", events())
    a1.ok("user", "disable", "ana")
    host.start_helper()
    wait_until(lambda: events()[-1] == (name, "locked"), "the lock to be audited")
    alerted(None)
