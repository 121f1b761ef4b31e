"""Test results, and the lines in which every runner reports them.

    ok NAME (1.2 s)
    FAIL NAME: reason
    SKIP NAME: reason
    RETRIED NAME: log of the first attempt[: reason]
    NOTE text for the terminal, such as a version that was tested
    N passed, N failed, N skipped

A runner prints the totals last. A retried test also has an `ok` line, and counts as passed."""

import dataclasses
import re

TOTALS = re.compile(r"(\d+) passed, (\d+) failed(?:, (\d+) skipped)?")
NAMED = re.compile(r"(FAIL|SKIP|RETRIED) (.+?)(?:: (.*))?")
EVIDENCE = re.compile(r"^ +((?:saw:|at) .*)", re.M)  # what a failed test saw, and where it failed
REASON_MAX = 300  # characters of a line in the summary


@dataclasses.dataclass
class Results:
    passed: int = 0
    failed: list = dataclasses.field(default_factory=list)  # [name, reason]
    skipped: list = dataclasses.field(default_factory=list)  # [name, reason]
    retried: list = dataclasses.field(default_factory=list)  # [name, log of the first attempt]

    def announce_passed(self, name, seconds):
        self.passed += 1
        print(f"ok {name} ({seconds:.1f} s)", flush=True)

    def announce_failed(self, name, reason):
        self.failed.append([name, reason])
        print(f"FAIL {name}: " + "\n    ".join(reason.rstrip().splitlines()), flush=True)

    def announce_skipped(self, name, reason):
        self.skipped.append([name, reason])
        print(f"SKIP {name}: {reason}", flush=True)

    def announce_retried(self, name, log):
        self.retried.append([name, log])
        print(f"RETRIED {name}: {log}", flush=True)

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.retried += other.retried

    def totals(self):
        return f"{self.passed} passed, {len(self.failed)} failed, {len(self.skipped)} skipped"

    def summary(self):
        """Every test that did not simply pass, by name, and then the totals."""
        lines = []
        for title, tests in (("Skipped:", self.skipped), ("Passed only on a retry (log of the first attempt):", self.retried),
                             ("Failed:", self.failed)):
            if tests:
                lines += [title, *(f"  {name}: {abstract(detail)}" for name, detail in tests)]
        return "\n".join([*lines, self.totals()])


def first_line(text):
    return text.strip().partition("\n")[0][:REASON_MAX]


def abstract(reason):
    """Includes the evidence, because a CI service may keep only the end of the output."""
    return "\n    ".join([first_line(reason), *(line[:REASON_MAX] for line in EVIDENCE.findall(reason)[-4:])])


def parse(runner, output, status):
    """The results in a runner's output. A runner that crashes, or whose totals or exit status contradict its other
    lines, counts as a failure, so that no failure is lost."""
    results, totals = Results(), None
    lists = {"FAIL": results.failed, "SKIP": results.skipped, "RETRIED": results.retried}
    in_failure = False
    for line in output.splitlines():
        if not line.startswith(" "):
            in_failure = line.startswith("FAIL ")
        if named := NAMED.fullmatch(line):
            lists[named[1]].append([named[2], named[3] or runner])
        elif in_failure and EVIDENCE.match(line):
            results.failed[-1][1] += "\n" + line
        totals = TOTALS.fullmatch(line) or totals
    if totals is None:
        results.failed.append([runner, f"it exited with status {status} before it printed its totals"])
        return results
    results.passed, failed, skipped = (int(n or 0) for n in totals.groups())
    results.failed += [[runner, "see its log"]] * (failed - len(results.failed))
    results.skipped += [[runner, "see its log"]] * (skipped - len(results.skipped))
    if status != 0 and not results.failed:
        results.failed.append([runner, f"it exited with status {status}"])
    return results
