"""A crash leaves a line in the daemon's log. tests/tools/crashes_test shows that such a line fails a test."""

import os
import signal
import socket

import crashes
from lib import LIBC, LIMIT, expect


def test_a_crash_of_a_helper_or_of_any_thread_is_logged(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    daemon = a1.process.pid
    with socket.create_server(("127.0.0.1", 0)) as receiver:
        receiver.settimeout(LIMIT)
        a1.ok("feed", "create", "siem", "--url", f"https://127.0.0.1:{receiver.getsockname()[1]}/")
        with receiver.accept()[0]:  # The sender waits for the TLS handshake.
            sender, = crashes.children(daemon)
            env.crashes.intend(sender)
            os.kill(sender, signal.SIGABRT)
            a1.wait_for_log(f'"process crashed" pid={sender} signal=6 helper=audit-feed')

    env.crashes.intend(daemon)
    thread = next(int(task) for task in os.listdir(f"/proc/{daemon}/task") if int(task) != daemon)
    expect(LIBC.tgkill(daemon, thread, signal.SIGILL) == 0, "a thread receives the signal")
    expect(a1.process.wait(LIMIT) == -signal.SIGILL, "the signal still ends the daemon", a1.process.returncode)
    expect(f"rap: process crashed: pid={daemon} signal=4" in a1.log(), "the log has the crash", a1.log()[-500:])
