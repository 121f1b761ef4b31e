"""Desktops for browsers, whose workers systemd starts."""

import os

from hosts import expect, init, newest_deb, wait_until
from lib import NotRun


def test_workers_of_desktops_pass_their_gates_as_installed(t):
    """Each is shut in by its unit, and shuts itself in there."""
    if t.root is not None:
        raise NotRun("a fresh system lacks the libraries of rap-workspace, and test hosts cannot download them")
    a1, = t.boot_installed("a1")
    init(a1)
    refused = a1.rap("workspace", "open", "a1", "vnc", check=False)
    expect(refused.rc != 0 and "install rap-workspace" in refused.err, "what is missing", refused)
    a1.install(newest_deb(os.path.dirname(t.deb), "rap-workspace"))
    for kind in ("vnc", "rdp"):
        a1.rap("workspace", "open", "a1", kind)
        wait_until(lambda kind=kind: a1.rap("workspace", "report", "a1", "--kind", kind).json["decision"] == "enabled", "it to be open")
