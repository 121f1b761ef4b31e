"""The options --login, --db-role and --protocol of a wildcard grant, with a real PostgreSQL server."""

from database_lab import SECRET, DatabaseLab
from lib import OK, expect, items, wait_until
from pg import binary


def test_database_roles_are_separate_from_unix_accounts(env):
    lab = DatabaseLab(env, secret=SECRET + b"root:Pa55 root\n")
    admin, ana = lab.admin, lab.user
    lab.pg.psql("CREATE ROLE root LOGIN SUPERUSER PASSWORD 'Pa55 root'", db="postgres")
    lab.publish("db1", roles=None)
    admin.ok("grant", "delete", "ana/db1")

    def role_for(name):
        r = ana.run(env.client, "connect", "db1", "--", binary("psql"), "-XAtwq", "-U", name, "-c", "SELECT current_user")
        return r.out.strip() if r.rc == OK else None

    admin.ok("grant", "create", "--user", "ana", "--resource", "*", "--login", "root")
    expect((role := role_for("root")) is None, "a grant for SSH accounts opens no database", role)
    advice = admin.cli("access", "explain", "ana", "db1").out
    expect("that enforce its account options" in advice, "explain says why the wildcard does not cover it", advice)
    admin.ok("grant", "set", "ana/*", "--protocol", "ssh,postgres", "--protocol", "http")
    expect((role := role_for("root")) == "reader", "--login root gives the first role, not the superuser", role)
    admin.ok("grant", "set", "ana/*", "--login", "reader,root", "--db-role", "app", "--unset", "protocol")
    wait_until(lambda: role_for("app") == "app", "the role of --db-role")
    expect(role_for("reader") is None and role_for("root") is None, "--login names no role beside --db-role")
    advice = admin.cli("access", "explain", "ana", "root@db1").out
    expect("--resource db1 --db-role root" in advice, "explain suggests the option", advice)

    admin.ok("grant", "set", "ana/app@*", "--db-role", "none")
    wait_until(lambda: role_for("app") is None, "--db-role none to close the database")
    expect("db1" not in ana.ok(env.client, "ls"), "the database is not offered")
    changes = [e["details"].get("db_roles", "") for e in items(admin.cli("audit", "list")) if e["event_type"] == "grant_changed"]
    expect(sorted(changes) == ["", "app", "none"], "the audit log has the roles", changes)

    admin.ok("grant", "create", "--user", "ana", "--resource", "*", "--db-role", "root", "--reviewers", "admins")
    ana.ok(env.client, "access", "request", "db1", "--db-role", "root", "--reason", "repair", "--no-wait")
    request, = items(admin.cli("access", "list"))
    admin.ok("access", "approve", request["id"])
    wait_until(lambda: role_for("root") == "root", "the approved role")

    refused = admin.cli("user", "create", "ben", "--grant", "db1", "--kube-group", "app")
    expect(refused.rc != OK, "the wrong option creates no user", refused)
    admin.ok("user", "create", "ben", "--grant", "db1", "--db-role", "app")
    expect(admin.ok("grant", "show", "ben/db1")["db_roles"] == "app", "a new user's grant has the role")
