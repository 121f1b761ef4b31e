"""The web console searches and shows the statements of real PostgreSQL sessions."""

from access_request_tests import create_teams, pending
from console_tests import MARKUP, Site
from database_drivers import PSYCOPG
from database_lab import DatabaseLab
from lib import OK, expect, items, wait_until
from pg import binary
from services import Person

PADDING = 1_000_000
FILLERS = 120


def test_the_console_shows_who_deleted_rows_yesterday_and_who_approved_it(env):
    lab = DatabaseLab(env)
    site, a1, ana = Site(env, cluster=lab.c), lab.admin, lab.user
    code = a1.ok("user", "create", "eve", "--role", "recording_viewer")["code"]
    alice = Person(env, "alice", lab.c.n1).log_in(a1)
    create_teams(a1, sre="alice")
    a1.ok("team", "add", "sre", "eve")
    lab.publish("db1", roles="reader")
    a1.ok("grant", "create", "--user", "eve", "--resource", "db1", "--login", "reader")
    a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", "app", "--reviewers", "sre")
    ana.ok(env.rap, "connect", "db1", "--", binary("psql"), "-XwU", "reader", "-c", "SELECT 1")
    a1.ok("resource", "set", "db1", "--record", "must")
    ana.rap("connect", "db1", "--", binary("psql"), "-XwU", "postgres")
    ana.ok(env.rap, "connect", "db1", "--", "true")
    wait_until(lambda: items(a1.cli("session", "list")) == [], "the unrecorded session to close")

    def request():
        ana.ok(env.rap, "access", "request", "db1", "--login", "app", "--for", "1h", "--reason", "clean up", "--no-wait")
        return pending(alice)[0]["id"]

    approved = request()
    alice.ok(env.rap, "access", "approve", approved)
    s = lab.open("db1")
    wait_until(lambda: s.psql(f"DELETE FROM orders WHERE id > 95 /* {MARKUP} \u202e */").rc == OK, "the role to be usable")
    expect(s.psql("DELETE FROM orders", role="reader").rc != OK, "the other role may not delete")
    s.value(stdin=f"/*{'x' * PADDING}*/ DELETE FROM orders WHERE id = 1")
    s.value(*(f"SELECT {n}" for n in range(FILLERS)))
    PSYCOPG.ok(ana, s.port, ("SELECT note FROM orders WHERE id = ? AND note = ?", [(42, "late")]))  # in a transaction
    s.finish()
    alice.ok(env.rap, "access", "revoke", approved, "--reason", "done")
    request()

    site.browse("statements", link=f"{site.url}/#code={code}", markup=MARKUP, padding=PADDING, statements=FILLERS + 6)
    watched = items(a1.cli("audit", "list", "--event-type", "recording_watched"))
    expect({e["actor_id"] for e in watched} == {"user:eve"}, "the audit log shows who read the recording", watched)
