"""Selects the end-to-end tests of a tier and decides when each one starts.

Most tests wait for timers, so many can share a core. A few keep a core busy. durations.txt has each test's measured
wall and CPU time; their ratio is the test's load. The longest tests start first, while the load of all running tests
stays within a budget. The recorded load omits detached processes and other stages, and is too low for a slower machine.
A test therefore also waits while the kernel's run queue is long."""

import collections
import os
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
DURATIONS = os.path.join(HERE, "durations.txt")
HEADER = """\
# Wall and CPU seconds of each end-to-end test, for scheduling and time limits. A test that is missing here still runs.
# `tests/e2e/run --jobs 8 --record-durations [NAME...]` updates the lines of the tests that pass.
"""
Duration = collections.namedtuple("Duration", "seconds cpu")
UNKNOWN = Duration(10.0, 2.0)
SAMPLE_SECONDS = 0.1
LIMIT_SECONDS, LONG_LIMIT_SECONDS, SLOWDOWN_MAX = 480, 1800, 8


def lines_of(path):
    """The lines of a list, without comments and blank lines."""
    with open(path, encoding="utf-8") as f:
        return [line for line in (raw.partition("#")[0].strip() for raw in f) if line]


def listed_tests(tier):
    """The tests in smoke.txt, soak.txt or posix.txt."""
    return lines_of(os.path.join(HERE, f"{tier}.txt"))


def unsanitized_tests():
    """Test name -> the reason why it cannot run with the sanitizer build."""
    return dict(line.split(": ", 1) for line in listed_tests("unsanitized"))


def read_durations():
    return {name: Duration(float(seconds), float(cpu)) for name, seconds, cpu in map(str.split, lines_of(DURATIONS))}


def write_durations(durations):
    with open(DURATIONS, "w", encoding="utf-8") as f:
        f.write(HEADER)
        f.writelines(f"{name} {d.seconds:.1f} {d.cpu:.1f}\n" for name, d in sorted(durations.items()))


def time_limit(name, long):
    """The seconds after which a test counts as hung. A busy or slow machine stretches a long test as much as a short one."""
    recorded = read_durations().get(name, UNKNOWN).seconds
    return max(LONG_LIMIT_SECONDS if long else LIMIT_SECONDS, round(SLOWDOWN_MAX * recorded))


def runnable_threads():
    with open("/proc/loadavg", encoding="ascii") as f:
        return int(f.read().split()[3].partition("/")[0])


class Throttle:
    """Admits two tests per core in any case, so that a run also finishes beside other work. Each further test needs
    a second in which at most four threads per core were runnable on average."""

    def __init__(self, cores, measure=runnable_threads, clock=time.monotonic):
        self.cores, self.measure, self.clock = cores, measure, clock
        self.samples, self.next_sample = collections.deque(maxlen=round(1 / SAMPLE_SECONDS)), 0

    def admits(self, running):
        if self.clock() >= self.next_sample:
            self.next_sample = self.clock() + SAMPLE_SECONDS
            self.samples.append(self.measure())
        is_quiet = len(self.samples) == self.samples.maxlen and sum(self.samples) / len(self.samples) <= 4 * self.cores
        if running >= 2 * self.cores and not is_quiet:
            return False
        self.samples.clear()  # They do not include the test that starts now.
        return True


class Schedule:
    """A queue of tests that several threads take from. budget is the load, in cores, that may run at once."""

    def __init__(self, names, durations, budget, throttle=None):
        cost = {name: durations.get(name, UNKNOWN) for name in names}
        self.load = {name: min(d.cpu / max(d.seconds, 1.0), budget) for name, d in cost.items()}
        self.waiting = sorted(names, key=lambda name: -cost[name].seconds)
        self.running, self.budget, self.throttle = set(), budget, throttle
        self.changed = threading.Condition()

    def next_that_fits(self):
        free = self.budget - sum(self.load[name] for name in self.running)
        return next((name for name in self.waiting if self.load[name] <= free), None)

    def take(self):
        """Waits until a test may start and returns its name, or None when no test is left."""
        with self.changed:
            while self.waiting:
                name = self.next_that_fits()
                if name is not None and (self.throttle is None or self.throttle.admits(len(self.running))):
                    self.waiting.remove(name)
                    self.running.add(name)
                    return name
                self.changed.wait(None if name is None else SAMPLE_SECONDS)
            return None

    def finish(self, name):
        with self.changed:
            self.running.remove(name)
            self.changed.notify_all()

    def cancel(self):
        with self.changed:
            self.waiting.clear()
            self.changed.notify_all()
