"""`ssh -L` as a peer."""

import getpass
import subprocess

import peer_versions
from lib import expect, free_port
from services import spawn, talk


def forward(env, sshd, target, *options, prefix=()):
    """Returns a local port that leads to the target. The connection also has a session, because some versions of OpenSSH disable
    Nagle's algorithm only then."""
    peer_versions.report_programs("ssh", "/usr/sbin/sshd")
    port = free_port()
    ssh = spawn(env, [*prefix, "ssh", "-F", "none", "-L", f"127.0.0.1:{port}:{target}", "-i", sshd.key, "-o", "LogLevel=FATAL",
                      "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "ExitOnForwardFailure=yes",
                      *options, f"ssh://{getpass.getuser()}@{sshd.target}", "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    expect(talk(ssh), "ssh logs in", sshd.tail())
    return port
