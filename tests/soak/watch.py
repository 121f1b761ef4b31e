"""Samples a tree of processes over time and applies the rule of growth.py to each process."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Callable

import growth
import processes


class TooFewSamples(Exception):
    pass


@dataclasses.dataclass
class History:
    name: str
    memory_kib: list[tuple[float, int]] = dataclasses.field(default_factory=list)
    descriptors: list[tuple[float, int]] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Report:
    table: list[str]
    leaks: list[str] = dataclasses.field(default_factory=list)
    undecided: list[str] = dataclasses.field(default_factory=list)
    judged: list[str] = dataclasses.field(default_factory=list)  # The processes that lived for the whole run.


class Watch:
    """`name_of(pid)` returns the name of a process in the report, or None for a process of the test itself."""

    def __init__(self, root: int, seconds: float, tolerance_kib: int, name_of: Callable[[int], str | None]) -> None:
        self.root, self.seconds, self.tolerance_kib, self.name_of = root, seconds, tolerance_kib, name_of
        self.histories: dict[processes.Process, History] = {}
        self.process_count: list[tuple[float, int]] = []
        self.explained_kib: dict[int, growth.Series] = {}  # By pid: the memory that legitimate state may occupy.

    def run(self, next_sample: Callable[[], float]) -> Report:
        """Samples until the rule has decided. `next_sample()` waits, and returns the seconds since the start."""
        report = self.sample_until_end(next_sample)
        if report.undecided and not report.leaks:
            self.seconds *= 2
            print(f"Extending the run to {self.seconds:.0f} s because of {', '.join(report.undecided)}.", flush=True)
            report = self.sample_until_end(next_sample)
        return report

    def sample_until_end(self, next_sample: Callable[[], float]) -> Report:
        while (at := next_sample()) <= self.seconds:
            self.sample(at)
        return self.report()

    def sample(self, at: float) -> None:
        count = 0
        for process in processes.descendants(self.root):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The process has exited.
                name = self.name_of(process.pid)
                if name is None:
                    continue
                count += 1  # A zombie counts here, although it has no memory to measure.
                memory_kib, descriptors = processes.anonymous_kib(process.pid), processes.descriptor_count(process.pid)
                history = self.histories.setdefault(process, History(name))
                history.name = name  # The name changes when the process executes another program.
                history.memory_kib.append((at, memory_kib))
                if descriptors is not None:
                    history.descriptors.append((at, descriptors))
        self.process_count.append((at, count))

    def report(self) -> Report:
        report = Report([row("PROCESS", "PID", "ANONYMOUS KiB BY QUARTER", "UNEXPLAINED STEPS", "DESCRIPTORS", "")])
        for process, history in sorted(self.histories.items(), key=lambda item: (item[1].name, item[0].pid)):
            memory = growth.trend(history.memory_kib, self.seconds, self.tolerance_kib, self.explained_kib.get(process.pid))
            if memory is None:
                continue
            descriptors = growth.trend(history.descriptors, self.seconds)
            leaks = []
            if memory.leaks:
                leaks.append(f"{history.name} leaks {self.per_day(memory) / 1024:.0f} MiB per day")
            if descriptors is not None and descriptors.leaks:
                leaks.append(f"{history.name} leaks {self.per_day(descriptors):.0f} file descriptors per day")
            report.leaks += leaks
            if memory.undecided or (descriptors is not None and descriptors.undecided):
                report.undecided.append(history.name)
            report.judged.append(history.name)
            report.table.append(row(history.name, str(process.pid), " ".join(f"{n:6}" for n in memory.levels),
                                    " ".join(f"{n:+5}" for n in memory.steps),
                                    " ".join(f"{n:3}" for n in descriptors.levels) if descriptors else "unreadable",
                                    "LEAK" if leaks else ""))
        count = growth.trend(self.process_count, self.seconds)
        if count is None:
            raise TooFewSamples("the machine was too busy to take a sample in every quarter")
        if count.leaks:
            report.leaks.append(f"the number of processes grows by {self.per_day(count):.0f} per day")
        if count.undecided:
            report.undecided.append("the number of processes")
        report.table.append(f"Processes by quarter: {' '.join(map(str, count.levels))}. Processes that did not live for "
                            f"the whole run: {len(self.histories) - len(report.judged)}.")
        return report

    def per_day(self, trend: growth.Trend) -> float:
        return sum(trend.steps) / len(trend.steps) * growth.QUARTERS / self.seconds * 86400


def row(name: str, pid: str, memory: str, steps: str, descriptors: str, verdict: str) -> str:
    return f"{name:32} {pid:>7}  {memory:27}  {steps:17}  {descriptors:15}  {verdict}".rstrip()
