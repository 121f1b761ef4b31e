"""Finds the RAP processes that crash during a test, whether or not the test notices.

A Watch has four sources. The first one sees every process, but only root outside a container has it.

1. The kernel's exit records (exit_records.py), for all descendants of this process.
2. The exit status of each subprocess.Popen.
3. The exit status of each process that has detached, from the supervisor that adopted it (harness/supervisor.py).
4. Reports in logs and in captured output. A RAP process announces its own crash on standard error, and the daemon logs
   the crash of a helper that has no standard error.

A sanitizer report ends in SIGABRT, so it counts as a crash."""

import contextlib
import glob
import os
import re
import signal
import stat
import subprocess
import threading
import time

import exit_records

SIGNALS = {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP}
SIGNAL_BITS = sum(1 << (number - 1) for number in SIGNALS)
PROGRAM = re.compile(r"rap(-[\w-]+|\.exe)?|(vnc|rdp)-worker|bind-low|names-enable")
# The kernel names a process after the path that was executed. That can be /proc/self/exe, a file descriptor, the loader
# of the bundle or an emulator. getent stands for the programs that load the NSS module.
PROCESS_NAME = re.compile(PROGRAM.pattern + r"|exe|\d+|memfd:.*|ld-linux.*|qemu-(aarch64|x86_64)|getent")
# Each pattern starts with a literal text, which makes the search fast.
REPORTS = [re.compile(pattern) for pattern in (
    r"process crashed\W.*?\bpid\W+(?P<pid>\d+)", r"check failed\W+expr", r"invalid SQL statement\W+why",
    r"Sanitizer: ", r": runtime error: (?<=\d.{17})",
    r"wine: Unhandled ", r"rap[\w@-]*\.service: \w+ process exited, code=(?:killed|dumped), status=\d+/(?:ABRT|BUS|FPE|ILL|SEGV|SYS|TRAP)",
    r"rap[\w@-]*\.service: Main process exited, code=exited, status=70/")]
REPORT_CHARACTERS = 4000
LOG_NAME = re.compile(r"(.*\.)?(log|err|stderr)(\.\d+)?")
LOG_BYTES = 16 << 20  # The end of a larger file is searched.
DYING_SECONDS = 20
EXIT_STATUS_FIELD = 49  # in /proc/PID/stat, counted from the field after the name

watches = []


class Crash(Exception):
    """A RAP process crashed. This is no lib.Failure, because tests catch those and try again."""


class Popen(subprocess.Popen):
    """Replaces subprocess.Popen, so that no test can discard the status or the last words of a crashed command."""

    def __setattr__(self, name, value):
        super().__setattr__(name, value)
        if name == "returncode" and value is not None and -value in SIGNALS:
            words = [os.fsdecode(word) for word in ([self.args] if isinstance(self.args, (str, bytes)) else self.args)]
            if any(PROGRAM.fullmatch(os.path.basename(word)) for word in words):
                for watch in watches:
                    watch.died(self.pid, " ".join(words)[:300], -value)

    def communicate(self, *args, **kwargs):
        output, errors = super().communicate(*args, **kwargs)
        # Without a pipe of its own, standard error may have gone to standard output.
        if text := output if errors is None else errors:
            for watch in watches:
                watch.search(f"the output of process {self.pid}", text[-LOG_BYTES:])
        return output, errors


subprocess.Popen = Popen


def status_of(pid):
    """The fields of /proc/PID/status, or none if the process is gone."""
    try:
        with open(f"/proc/{pid}/status", encoding="utf-8", errors="replace") as f:
            return {name: value.strip() for name, _, value in (line.partition(":") for line in f)}
    except OSError:
        return {}


def children(pid):
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path, encoding="ascii") as f:
            found += map(int, f.read().split())
    return found


def descendants(pid):
    found = children(pid)
    for child in found:
        found += children(child)
    return found


def is_wine(pid):
    """Checks the executable, because a detached rap.exe has the process name rap."""
    try:
        return os.path.basename(os.readlink(f"/proc/{pid}/exe")).startswith("wine")
    except OSError:
        return False


def exit_signal(pid):
    """Returns the signal that is terminating a process, or 0."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as f:
            return int(f.read().rpartition(b")")[2].split()[EXIT_STATUS_FIELD]) & 0x7F
    except OSError:
        return 0


def is_dying(pid):
    """Whether a RAP process has received a crash signal, but has not yet exited. The signal is then pending, has reset
    its own handler, or has become the exit status."""
    status = status_of(pid)
    if not PROCESS_NAME.fullmatch(status.get("Name", "")) or status["State"][0] in "ZX":
        return False
    pending, caught = int(status["ShdPnd"], 16) | int(status["SigPnd"], 16), int(status["SigCgt"], 16)
    one_handler_missing = (caught & SIGNAL_BITS).bit_count() == len(SIGNALS) - 1
    if pending & SIGNAL_BITS or (one_handler_missing and not is_wine(pid)):  # Wine never installs one of them.
        return True
    return exit_signal(pid) in SIGNALS


def outlasts(condition):
    """Waits while condition() is true. Returns whether it is still true after DYING_SECONDS."""
    deadline = time.monotonic() + DYING_SECONDS
    while condition():
        if time.monotonic() > deadline:
            return True
        time.sleep(0.01)
    return False


def logs_in(folder):
    """Yields (path, the end of its contents) for each log."""
    for parent, _, names in os.walk(folder):
        for path in (os.path.join(parent, name) for name in names if LOG_NAME.fullmatch(name)):
            with contextlib.suppress(OSError):  # It was rotated, or belongs to another user.
                if stat.S_ISREG((info := os.lstat(path)).st_mode):
                    with open(path, "rb") as f:
                        f.seek(max(info.st_size - LOG_BYTES, 0))
                        yield path, f.read(LOG_BYTES)


class Watch:
    """Collects crashes from its creation until close()."""

    def __init__(self):
        self.deaths, self.reports, self.intended = {}, {}, set()  # The keys are pids, where those are known.
        supervisor, _, self.adopted_path = os.environ.get("RAP_TEST_SUPERVISOR", "").partition(":")
        self.supervised = supervisor == str(os.getppid())  # Otherwise the supervisor also adopts processes of other tests.
        self.root = os.getppid() if self.supervised else os.getpid()
        self.adopted_start = os.path.getsize(self.adopted_path) if self.supervised else 0
        self.parents, self.closing = {}, threading.Event()
        try:
            self.records = exit_records.Listener()
        except OSError:
            self.records = None
        else:
            self.reader = threading.Thread(target=self.follow_records, daemon=True)
            self.reader.start()
        watches.append(self)

    def intend(self, pid):
        """Declares that the test crashes this process on purpose."""
        self.intended.add(pid)

    def died(self, pid, name, number):
        self.deaths.setdefault(pid, f"{name} (pid {pid}) died of {signal.Signals(number).name}")

    def search(self, place, text):
        """Records the first report of each kind in a log or an output."""
        text = text.decode("latin-1") if isinstance(text, bytes) else text
        for found in (found for pattern in REPORTS for found in pattern.finditer(text)):
            start = text.rfind("\n", max(found.start() - 300, 0), found.start()) + 1 or max(found.start() - 300, 0)
            key = int(found["pid"]) if found.groupdict() else (place, found.re)
            self.reports.setdefault(key, f"{text[start:start + REPORT_CHARACTERS].rstrip()}\n(in {place})")

    def follow_records(self):
        """The kernel reuses pids, so the ancestors of a crashed process must be looked up soon."""
        try:
            while not self.closing.wait(1):
                self.read_records()
            self.read_records()
        except OSError as e:
            self.reports["lost"] = f"a crash may be missing, because exit records were lost: {e}"

    def read_records(self):
        crashed = []

        def take():
            for record in self.records.take():
                self.parents[record.pid] = record.parent
                if record.status & 0x7F in SIGNALS:
                    crashed.append(record)

        def parent_of(pid):
            if status := status_of(pid):
                return int(status["PPid"])
            take()  # The record of a process is sent before the process disappears.
            return self.parents.get(pid, 0)

        take()
        for record in crashed:
            name, ancestor, seen = record.name.partition(b"\0")[0].decode(errors="replace"), record.parent, {0, self.root}
            while ancestor not in seen:
                seen.add(ancestor)
                ancestor = parent_of(ancestor)
            if ancestor == self.root and PROCESS_NAME.fullmatch(name):
                self.died(record.pid, name, record.status & 0x7F)

    def let_die(self, pid=None):
        """Waits for a process, or for all, if it is crashing. SIGKILL would replace the signal in its exit status."""
        for one in descendants(self.root) if pid is None else [pid]:
            if outlasts(lambda one=one: is_dying(one)):
                self.deaths.setdefault(one, f"process {one} received a crash signal, but did not exit")

    def read_adopted(self):
        # The supervisor records a process before it reaps it.
        outlasts(lambda: any((status := status_of(pid)).get("State", "").startswith("Z") and status["Threads"] == "1"
                             for pid in children(self.root)))
        with open(self.adopted_path, encoding="utf-8") as f:
            f.seek(self.adopted_start)
            for pid, number, name in (line.rstrip("\n").split(" ", 2) for line in f):
                if int(number) in SIGNALS and PROCESS_NAME.fullmatch(name):
                    self.died(int(pid), name, int(number))

    def close(self, *folders):
        """Raises Crash if a process crashed. Call it after the processes have exited. The folders hold their logs."""
        if self not in watches:
            return
        watches.remove(self)
        if self.records:
            self.closing.set()
            self.reader.join()
            self.records.close()
        if self.supervised:
            self.read_adopted()
        for path, text in (log for folder in folders for log in logs_in(folder)):
            self.search(path, text)
        if found := [text for key, text in (*self.deaths.items(), *self.reports.items()) if key not in self.intended]:
            raise Crash("\n".join(found))
