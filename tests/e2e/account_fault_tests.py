"""A fault of the host neither ends access that is still granted, nor keeps rap-accounts from ending other access."""

import contextlib

from account_host import ANCHOR
from account_mock_daemon import CLOSED, OPEN, Connection, HelperHost, Observed, account, sudo_lease
from lib import OK, expect, wait_until

ANA, BEN, CY = account("ana_rap", 70000), account("ben_rap", 70001), account("cy_rap", 70002)
RULES = "/run/rap-accounts/sudoers.d/rules"


def has_sudo(host, name):
    return host.run("setpriv", f"--reuid={name}", f"--regid={name}", "--clear-groups", "/usr/bin/sudo", "-n", "true").rc == OK


@contextlib.contextmanager
def unreadable(host, path):
    """Root can read any file, but not a directory in its place."""
    host.ok("sh", "-ec", f"mv {path} {path}.saved; mkdir {path}")
    yield
    host.ok("sh", "-ec", f"rmdir {path}; mv {path}.saved {path}")


def test_an_unreadable_anchor_or_limits_file_locks_no_account(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    host.start_process("ana_rap")
    for path in (ANCHOR, f"{ANCHOR}.accounts"):
        with unreadable(host, path):
            expect(host.send().accounts == [OPEN] and host.runs(70000), f"the account stays open without {path}", host.helper_log())


def test_an_unreadable_shadow_file_ends_only_the_access_that_is_revoked(env):
    host = HelperHost(env, sudo=True)
    ana, lease = account("ana_rap", 70000, "adm"), sudo_lease(70000)
    observed = [Observed(True, "", "adm"), OPEN]
    host.expect_applied([ana, BEN], observed, lease=lease)
    host.start_process("ana_rap")
    host.start_process("ben_rap")
    with unreadable(host, "/etc/shadow"):
        status = host.send()
        expect("/etc/shadow" in status.error and status.accounts == observed and host.path(RULES).exists(), "sudo stays", status)
        host.configure(ana)
        expect(not host.path(RULES).exists() and host.runs(70000) and not host.runs(70001), "revocations apply", host.helper_log())
    wait_until(lambda: host.is_locked("ben_rap"), "the retry to lock the account")


def test_the_stored_proof_unlocks_no_account(env):
    host = HelperHost(env)
    host.expect_applied([ANA, BEN], [OPEN, OPEN])
    host.set_limits(accounts=False)
    host.send()
    host.helper.wait(30)
    host.set_limits()  # Ana has left in the meantime.
    host.start_helper()
    expect(host.send().accounts == [CLOSED, CLOSED] and host.is_locked("ana_rap"), "turning accounts on waits for the node")
    host.expect_applied([BEN], [OPEN])

    host.ok("mount", "--bind", "-o", "ro", "/var/lib/rap.accounts", "/var/lib/rap.accounts")
    expect("Read-only" in host.configure().error and host.is_locked("ben_rap"), "a revocation applies even if it cannot be stored")
    host.restart_helper()
    expect(host.is_locked("ben_rap"), "a restart does not undo it")


def test_an_account_that_fails_slowly_keeps_no_other_account_waiting(env):
    host = HelperHost(env)
    host.expect_applied([ANA, BEN], [OPEN, OPEN])
    host.write("/run/stub-usermod", 'case $5 in ana_rap | dan_rap) sleep 1.1; exit 1 ;; esac; exec /usr/sbin/usermod "$@"')
    host.configure(account("dan_rap", 70003), CY)
    wait_until(lambda: host.is_locked("ben_rap"), "the second account to be locked", limit=15)
    wait_until(lambda: host.send().accounts == [Observed(False, "account_failed"), OPEN], "the second account to open", limit=15)
    host.stop_helper()
    host.set_limits(accounts=False)
    expect(host.run("rap-accounts", ANCHOR).rc == 1 and host.is_locked("cy_rap"), "turning accounts off locks the others")


def test_no_status_reports_an_account_as_locked_before_it_is(env):
    host = HelperHost(env)
    host.expect_applied([ANA, BEN], [OPEN, OPEN])
    host.write("/run/stub-usermod", 'sleep 1.1; exec /usr/sbin/usermod "$@"')
    connection = Connection(host)
    expect("not locked yet" in (status := connection.ask(host.quorum.sign())).error, "the first status omits an open account", status)
    expect(not connection.receive().error and host.is_locked("ana_rap") and host.is_locked("ben_rap"), "the next one is complete")


def test_a_slow_sudo_or_one_denied_account_takes_sudo_from_no_other(env):
    host = HelperHost(env, sudo=True)
    host.write("/etc/sudoers.d/zz", "ben_rap ALL=(ALL:ALL) !ALL\n", 0o440)
    host.expect_applied([BEN, ANA], [OPEN, OPEN], lease=sudo_lease(70000), second_lease=sudo_lease(70001))
    expect(has_sudo(host, "ana_rap") and not has_sudo(host, "ben_rap"), "the host's own rule affects only its account")

    host.configure(ANA)
    host.write("/run/stub-sudo", "exec sleep 100")  # as when it waits for DNS
    host.expect_applied([ANA], [OPEN], lease=sudo_lease(70000))
    expect(has_sudo(host, "ana_rap") and "NOTAFTER" in host.path(RULES).read_text(), "the rule is written, with its deadline")
