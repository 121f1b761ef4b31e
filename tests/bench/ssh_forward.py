"""`ssh -L` as a peer."""

import contextlib
import functools
import getpass
import os
import signal
import subprocess

import peer_versions
from lib import expect, free_port
from services import spawn


def end_process(pidfd):
    """The server's process does not see the connection close if an emulated link has ended first."""
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGTERM)
    os.close(pidfd)


def forward(env, sshd, target, *options, prefix=()):
    """Returns a local port that leads to the target. The connection also has a session, because some versions of OpenSSH disable
    Nagle's algorithm only then."""
    peer_versions.report_programs("ssh", "/usr/sbin/sshd")
    port = free_port()
    ssh = spawn(env, [*prefix, "ssh", "-F", "none", "-L", f"127.0.0.1:{port}:{target}", "-i", sshd.key, "-o", "LogLevel=FATAL",
                      "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "ExitOnForwardFailure=yes",
                      *options, f"ssh://{getpass.getuser()}@{sshd.target}", "echo $PPID; exec cat"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    server_pid = ssh.stdout.readline()
    expect(server_pid, "ssh logs in", sshd.tail())
    env.at_end.append(functools.partial(end_process, os.pidfd_open(int(server_pid))))
    return port
