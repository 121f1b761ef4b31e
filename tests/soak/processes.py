"""Finds and measures every process that a test starts, including those that detach from their parent."""

from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import os
import signal
import sys
import traceback
from collections.abc import Callable

PR_SET_CHILD_SUBREAPER = 36


@dataclasses.dataclass(frozen=True)
class Process:
    pid: int
    started: int  # In clock ticks. It distinguishes two processes that had the same pid.


def descendants(root: int) -> list[Process]:
    """Returns all processes below `root`, including zombies."""
    children: dict[int, list[Process]] = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb") as f:  # The process may have exited.
            fields = f.read().rpartition(b")")[2].split()
            children.setdefault(int(fields[1]), []).append(Process(int(pid), int(fields[19])))
    found = children.pop(root, [])
    for process in found:
        found.extend(children.pop(process.pid, []))
    return found


def arguments(pid: int) -> list[str]:
    with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as f:
        return f.read().rstrip("\0").split("\0")


def sum_of_fields(path: str, *names: str) -> int:
    with open(path, encoding="utf-8", errors="replace") as f:
        values = [int(line.split()[1]) for line in f if line.partition(":")[0] in names]
    if not values:
        raise ProcessLookupError(f"{path} describes a process that has exited")
    return sum(values)


def anonymous_kib(pid: int) -> int:
    """Returns the anonymous memory of a process, whether resident or swapped out."""
    try:
        return sum_of_fields(f"/proc/{pid}/smaps_rollup", "Anonymous", "Swap")
    except PermissionError:  # Only root may inspect a `rap` process. These counters are public, but less exact.
        return sum_of_fields(f"/proc/{pid}/status", "RssAnon", "VmSwap")


def descriptor_count(pid: int) -> int | None:
    """Returns the number of open file descriptors, or None if the kernel does not disclose it."""
    try:
        return len(os.listdir(f"/proc/{pid}/fd"))
    except PermissionError:  # Since Linux 6.2, the size of the directory is the number of descriptors.
        return os.stat(f"/proc/{pid}/fd").st_size or None


def run_contained(function: Callable[[int], int]) -> int:
    """Runs function(root) in a child process and returns its result as an exit status.

    The calling process becomes a subreaper, so everything that the function starts stays among descendants(root). The
    function needs a process of its own because reaping orphans would take exit statuses away from `subprocess`.
    SIGINT and SIGTERM raise KeyboardInterrupt in the function. Processes that outlive the function are killed."""
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot become a subreaper")
    root = os.getpid()
    sys.stdout.flush()
    child = os.fork()
    if child == 0:
        os._exit(run_in_child(function, root))
    before = {number: signal.signal(number, lambda *_: os.kill(child, signal.SIGTERM))
              for number in (signal.SIGINT, signal.SIGTERM)}
    while (exited := os.wait())[0] != child:
        pass
    for number, handler in before.items():
        signal.signal(number, handler)
    while left := descendants(root):
        for process in left:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGKILL)
        os.wait()
    status = os.waitstatus_to_exitcode(exited[1])
    return status if status >= 0 else 128 - status


def run_in_child(function: Callable[[int], int], root: int) -> int:
    def interrupt(*_: object) -> None:
        for number in (signal.SIGINT, signal.SIGTERM):  # A second signal must not interrupt the clean-up.
            signal.signal(number, lambda *_: None)
        raise KeyboardInterrupt

    signal.signal(signal.SIGINT, interrupt)
    signal.signal(signal.SIGTERM, interrupt)
    try:
        return function(root)
    except KeyboardInterrupt:
        return 130
    except BaseException:  # The child must never return into the caller's code.
        traceback.print_exc()
        return 1
    finally:
        sys.stdout.flush()
