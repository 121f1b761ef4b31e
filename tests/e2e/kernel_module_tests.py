"""If root names an absent interface in an ioctl, the kernel runs modprobe. strace shows such calls on any kernel."""

import os
import shutil
import subprocess
import sys

from lib import USAGE, NotRun, expect


def test_no_program_makes_the_kernel_look_for_an_interface_module(env):
    if not shutil.which("strace"):
        raise NotRun("strace is not installed")
    trace = os.path.join(env.folder, "trace")
    traced = ["strace", "--daemonize", "--follow-forks", "--trace=ioctl", "--failed-only", "--output-append-mode", f"--output={trace}"]

    def requests():
        with open(trace, encoding="utf-8") as f:
            return [line for line in f if "ifr_name" in line and "ENODEV" in line]
    control = subprocess.run([*traced, sys.executable, "-c", "import socket; socket.if_nametoindex('rapabsent')"],
                             capture_output=True, text=True, check=False)
    if "Operation not permitted" in control.stderr:
        raise NotRun("this system forbids ptrace")
    expect(len(requests()) == 1, "strace shows such a request", control)

    c = env.cluster(authorities=1, nodes=0)
    node = c.add("n1")
    node.prefix = traced
    refused = node.cli("init", "--cluster", "other", "--listen", "[fe80::1%rapabsent]:7400")
    expect(refused.rc == USAGE, "an address with an unknown zone is refused", refused)
    node.ok("join", "--token-file", c.token("--auto-approve")[0], "--name", "n1", "--listen", f"[::]:{node.port}")
    node.start()
    node.cli("doctor")
    node.stop()
    expect(not requests()[1:], "RAP names no absent interface", requests()[1:6])
