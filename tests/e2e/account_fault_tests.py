"""A fault of the host neither ends access that is still granted, nor keeps rap-accounts from ending other access."""

import contextlib

from account_host import ANCHOR
from account_mock_daemon import OPEN, HelperHost, account
from lib import expect

ANA, BEN, CY = account("ana_rap", 70000), account("ben_rap", 70001), account("cy_rap", 70002)
RULES = "/run/rap-accounts/sudoers.d/rules"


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
