"""Runs one command and adopts all of its descendants: `supervisor.py [--idle] COMMAND...`.

Daemons that detach from a test stay below this process. Their CPU time therefore counts for the stage, and none of
them outlives it. With --idle the command only gets the CPU time that other processes leave unused.

The command finds "PID:PATH" of its supervisor in RAP_TEST_SUPERVISOR. That file has the line "PID SIGNAL NAME" for each
adopted process that died of a signal (e2e/crashes.py)."""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import time

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
GRACE_SECONDS = 10  # a client's background node exits 5 s after its last use in tests


def become_idle():
    """Linux divides the CPU between sessions first, whatever the priority of their processes."""
    os.setsid()
    with contextlib.suppress(OSError), open("/proc/self/autogroup", "w", encoding="ascii") as f:
        f.write("19")
    with contextlib.suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def children():
    """pid -> name of each child process."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as f:
            name, _, rest = f.read().partition("(")[2].rpartition(")")
            if int(rest.split()[1]) == os.getpid():
                found[int(pid)] = name
    return found


def kill(pid, name):
    try:
        os.kill(pid, signal.SIGKILL)
    except PermissionError:
        print(f"Process {pid} ({name}) outlived the command and runs as another user.", file=sys.stderr)
        return False
    print(f"Killed process {pid} ({name}), which outlived the command.", file=sys.stderr)
    return True


def reap_until(command_pid, deaths):
    """Returns the wait status of the command."""
    while True:
        exited = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
        if exited.si_pid == command_pid:
            return os.waitpid(command_pid, 0)[1]
        if exited.si_code != os.CLD_EXITED:
            with contextlib.suppress(OSError), open(f"/proc/{exited.si_pid}/comm", encoding="utf-8", errors="replace") as f:
                print(exited.si_pid, exited.si_status, " ".join(f.read().split()), file=deaths, flush=True)
        os.waitpid(exited.si_pid, 0)


def end_descendants(grace_seconds):
    deadline = time.monotonic() + grace_seconds
    with contextlib.suppress(ChildProcessError):  # none is left
        while True:
            if os.waitpid(-1, os.WNOHANG)[0] != 0:
                continue
            if time.monotonic() >= deadline:
                if not sum(kill(pid, name) for pid, name in children().items()):
                    return
            time.sleep(0.05)


def main(command):
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1)
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    if command[0] == "--idle":
        become_idle()
        command = command[1:]
    elif signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
        os.setpgid(0, 0)  # Under nohup, the shell's hangup must not reach tests that handle the signal themselves.
    child, stopped = None, False

    def stop(*_):
        nonlocal stopped
        stopped = True
        if child is not None and child.returncode is None:
            with contextlib.suppress(OSError):
                os.kill(child.pid, signal.SIGTERM)

    for signum in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(signum, stop)
    deaths = os.fdopen(os.memfd_create("deaths"), "w", encoding="utf-8")
    address = f"{os.getpid()}:/proc/{os.getpid()}/fd/{deaths.fileno()}"
    try:
        child = subprocess.Popen(command, env=os.environ | {"RAP_TEST_SUPERVISOR": address})
    except OSError as e:
        print(f"Cannot run {command[0]}: {e.strerror}.")
        return 127
    if stopped:  # the signal came while the command was starting
        stop()
    child.returncode = os.waitstatus_to_exitcode(reap_until(child.pid, deaths))
    end_descendants(0 if stopped else GRACE_SECONDS)
    return child.returncode if child.returncode >= 0 else 128 - child.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
