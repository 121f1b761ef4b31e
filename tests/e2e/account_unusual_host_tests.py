"""Personal accounts on hosts with unusual settings, manual changes or a full disk."""

from account_host import AccountHost
from lib import OK, expect
from services import Person
from ssh_host import ssh


def test_a_deleted_personal_account_returns_with_its_files(env):
    c = env.cluster(authorities=1, nodes=1)
    host = AccountHost(env, c.n1).opt_in()
    host.publish(c.a1, "web1")
    ana = Person(env, "ana", c.a1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+me")
    expect((done := ssh(ana, "web1", "touch notes")).rc == OK, "her first login", done)
    host.ok("userdel", "--force", "ana_rap")
    done = ssh(ana, "web1", "true")  # It succeeds if the helper has just reconciled.
    expect(done.rc == OK or ("rap doctor" in done.err and "useradd" not in done.err), "the advice causes no collision", done)
    host.rap("doctor")
    expect((done := ssh(ana, "web1", "ls")).out == "notes\n", "the advice restores the account", done)
