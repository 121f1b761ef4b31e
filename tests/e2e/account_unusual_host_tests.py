"""Personal accounts on hosts with unusual settings, manual changes or a full disk."""

from account_host import AccountHost
from account_mock_daemon import OPEN, HelperHost, Observed, account, sudo_lease
from lib import OK, expect
from services import Person
from ssh_host import ssh

ANA = account("ana_rap", 70000)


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


def test_an_account_with_a_changed_comment_is_restored_and_still_locked(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    comment = host.passwd("ana_rap")[4]
    host.ok("chfn", "--room", "12", "ana_rap")
    host.ok("chfn", "--full-name", "Ana Lopez", "ana_rap")
    host.expect_applied([ANA], [OPEN])
    expect(host.passwd("ana_rap")[4] == comment, "the key command finds the user's id again", host.passwd("ana_rap"))
    host.start_process("ana_rap")
    host.stop_helper()
    host.ok("usermod", "--comment", "", "ana_rap")
    host.start_helper()
    host.expect_applied([], [])
    expect(host.is_locked("ana_rap") and not host.runs(70000), "offboarding locks the account and ends its processes")
    host.ok("userdel", "ana_rap")
    host.ok("useradd", "--uid", "70005", "ana_rap")
    host.expect_applied([ANA], [Observed(False, "name_taken")])
    expect(not host.is_locked("ana_rap"), "another account with that name is left alone")


def test_sudo_works_where_root_cannot_list_rules_or_shells_are_denied(env):
    host = HelperHost(env, sudo=True)
    sudoers = host.path("/etc/sudoers").read_text()
    for line in ("Defaults requiretty", "Defaults !root_sudo", "ALL ALL=(ALL) !/bin/sh"):
        host.expect_applied([ANA], [OPEN])
        host.write("/etc/sudoers", f"{sudoers}{line}\n", 0o440)
        status = host.configure(ANA, lease=sudo_lease(70000))
        done = host.run("script", "-qec", "setpriv --reuid=70000 --regid=70000 --clear-groups sudo -n id -u", "/dev/null")
        expect(done.rc == OK and not status.error, f"she has sudo with {line}", done, status)


def test_a_home_is_created_where_useradd_would_create_it(env):
    host = HelperHost(env)
    host.write("/etc/default/useradd", "HOME=/home/former\nHOME=/home/corp/users\n")
    host.expect_applied([ANA], [OPEN])
    modes = host.ok("stat", "-c", "%a %u", "/home/corp", "/home/corp/users", "/home/corp/users/ana_rap")
    expect(modes == "755 0\n755 0\n700 70000\n", "she can reach her home", modes)


def test_a_read_only_home_is_logged_once(env):
    host = HelperHost(env)
    host.ok("mount", "-o", "remount,ro", "/home")
    for _ in range(2):
        expect("Read-only" in (status := host.configure(ANA)).error, "the status has the cause", status)
    expect(host.helper_log().count("Read-only") == 1, "the retry is not logged", host.helper_log())
    host.ok("mount", "-o", "remount,rw", "/home")
    host.expect_applied([ANA], [OPEN])


def test_a_host_without_shadow_passwords_refuses_a_new_account_at_once(env):
    host = HelperHost(env)
    host.ok("pwunconv")
    status = host.configure(ANA)
    expect("/etc/shadow" in status.error and status.accounts == [Observed(False, "account_failed")], "the login need not wait", status)
    host.ok("pwconv")
    host.expect_applied([ANA], [OPEN])


def test_the_account_helper_stores_its_configuration_once_the_disk_has_room(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    host.ok("mount", "-o", "remount,size=1m", "/var/lib")
    host.run("sh", "-c", "head -c 2M /dev/zero >/var/lib/filler")
    status = host.configure()
    expect("No space" in status.error and host.is_locked("ana_rap"), "a revocation applies on a full disk", status)
    host.path("/var/lib/filler").unlink()
    expect(not (status := host.send()).error, "the error ends without a new configuration", status)
    host.restart_helper()
    expect((status := host.send()).version == host.quorum.version, "a restart finds the revocation", status)
