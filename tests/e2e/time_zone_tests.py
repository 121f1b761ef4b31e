"""Schedules with a named time zone. authority_time_zone_test compares the real zones with the C library.

The next real change of daylight saving time can lie beyond the lifetime of a test cluster's certificates, so the
authority gets zone data in which it is due within days."""

import datetime
import os
import struct
import time
import zoneinfo

from access_tests import offer
from clock_tests import Clock, SkewedClock
from lib import OK, expect, items, reason_of, run_rap, wait_until
from policy_tests import write
from services import Echo, Person, talk
from ssh_server_tests import Host, ssh

SCHEDULE = "09:00-17:00, europe/new town"


def write_zone(folder, summer_begins):
    """Writes a TZif file (RFC 9636) for UTC+1, with 100 days of UTC+2 from that date. Returns Python's reading of it."""
    def posix_date(day):
        return f"M{day.month}.{(day.day + 6) // 7}.{day.isoweekday() % 7}"
    block = b"TZif2" + bytes(15) + struct.pack(">6I", 0, 0, 0, 0, 1, 4) + struct.pack(">iBB", 3600, 0, 0) + b"WIN\0"
    footer = f"\nWIN-1SUM,{posix_date(summer_begins)},{posix_date(summer_begins + datetime.timedelta(days=100))}\n"
    os.makedirs(f"{folder}/Europe", exist_ok=True)
    with open(f"{folder}/new", "wb") as f:
        f.write(2 * block + footer.encode())
    os.rename(f"{folder}/new", f"{folder}/Europe/New_Town")
    with open(f"{folder}/Europe/New_Town", "rb") as f:
        return zoneinfo.ZoneInfo.from_file(f)


def in_days(days):
    return datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(days=days)


def test_a_schedule_follows_daylight_saving_time_on_a_node_in_another_zone(env):
    """The authority decides about db1. On web1, one lease lasts through both days, and the node decides about dev."""
    c = env.cluster(authorities=1, nodes=1)
    before, after = in_days(1), in_days(2)
    zone = write_zone(f"{env.folder}/zones", after)
    c.stop_all()
    clocks = [SkewedClock(env, c.a1), SkewedClock(env, c.n1), Clock(env, f"{env.folder}/ana.clock")]
    c.a1.environment |= {"TZDIR": f"{env.folder}/zones", "TZ": "PST8PDT"}
    c.n1.environment |= {"TZDIR": f"{env.folder}/no-zones", "TZ": "JST-9"}
    c.start_all()
    host = Host(env, c.n1)
    host.turn("on")
    host.use_clock(clocks[1])
    offer(c.a1, "web1", c.n1, f"localhost:{host.port}", "ssh")
    offer(c.a1, "db1", c.n1, Echo(env).target)
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    ana.environ |= clocks[-1].environment
    for terms in (("db1", "--hours", SCHEDULE), ("web1", "--login", "dev", "--hours", SCHEDULE), ("web1", "--login", "ops")):
        c.a1.ok("grant", "create", "--user", "ana", "--max-session", "7d", "--resource", *terms)

    def set_wall_clock(day, hour, minute):
        at = datetime.datetime.combine(day, datetime.time(hour, minute), zone)
        for clock in clocks:
            clock.ahead(int(at.timestamp() - time.time()) + 1)
        wait_until(lambda: ssh(ana, "ops@web1").out == "ops\n", f"the account without a schedule at {at}")
        return at

    for day, offset in ((before, 1), (after, 2)):
        at = set_wall_clock(day, 8, 58)
        expect(at.utcoffset() == datetime.timedelta(hours=offset), "the zone's offset on this day", at)
        refused = ana.rap("connect", "db1", "--stdio")
        expect(refused.rc != OK and "time" in refused.err, "db1 is closed at 08:58", at, refused)
        expect(ssh(ana, "dev@web1").rc != OK, "dev is closed at 08:58", at)
        set_wall_clock(day, 9, 0)
        sessions = [ana.start("connect", "db1", "--stdio"), ana.start("ssh", "dev@web1", "cat")]
        expect([talk(s) for s in sessions] == [b"hello\n"] * 2, "both open at 09:00", at)
        set_wall_clock(day, 16, 58)
        expect([talk(s) for s in sessions] == [b"hello\n"] * 2, "both are still open at 16:58", at)
        set_wall_clock(day, 17, 0)
        expect(all(s.wait(20) != OK for s in sessions), "both close at 17:00", at)


def test_an_outdated_time_zone_rule_is_reported_and_refreshed_without_policy_drift(env):
    c = env.cluster(authorities=1, nodes=0)
    zones, policy, day = f"{env.folder}/zones", f"{env.folder}/policy/all.yaml", in_days(10)
    c.stop_all()
    c.a1.environment = {"TZDIR": zones}
    c.start_all()
    offer(c.a1, "db1", c.a1, "127.0.0.1:1")
    c.a1.ok("user", "create", "ana")
    refused = c.a1.cli("grant", "create", "--user", "ana", "--resource", "db1", "--hours", SCHEDULE)
    expect(reason_of(refused) == "time_zone_data_missing" and "tzdata" in refused.out + refused.err, "the cause", refused)

    def verdict():
        """At 09:30 in summer, and 08:30 otherwise."""
        return c.a1.ok("access", "explain", "ana", "db1", "--at", f"{day}T07:30:00Z")["verdict"]

    def apply(*args):
        r = run_rap(env.rap, "apply", policy, *args, "--data-dir", c.a1.dir)
        expect(r.rc == OK, f"rap apply {args}", r.out, r.err)

    def alerts():
        return [a for a in items(c.a1.cli("alert", "list", "--status", "open")) if a["kind"] == "time_zone_rule"]

    write_zone(zones, in_days(5))
    write(f"{zones}/tzdata.zi", "L Europe/New_Town Europe/Old_Town\n")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--hours", "09:00-17:00 Europe/Old_Town")
    expect(verdict() == "allow", "a former name has the rule of its zone")
    c.a1.ok("grant", "delete", "ana/db1")
    grants = f"version: 1\npolicy: prod\ngrants:\n  office: {{user: ana, resource: db1, hours: '{SCHEDULE}'}}\n"
    write(policy, grants + f"tests:\n  - {{user: ana, allow: [db1], at: '{day}T07:30:00Z'}}\n"
                           f"  - {{user: ana, deny: [db1], at: '{day}T15:00:00Z'}}\n")
    apply("--yes")
    apply("--check")
    write(policy, grants)
    write_zone(zones, in_days(20))
    alert, = wait_until(alerts, "the alert about the changed rule")
    expect("Europe/New_Town" in alert["detail"] and alert["next"] == f"rap grant set office --hours '{SCHEDULE}'",
           "the alert names the zone and the command", alert)
    expect(verdict() == "allow", "the stored rule still decides")
    c.a1.ok("grant", "set", "office", "--hours", SCHEDULE)
    expect(verdict() == "deny", "the refreshed rule decides")
    apply("--check")
    wait_until(lambda: not alerts(), "the alert to end")
