"""Judges the output of a C analyzer: every finding fails, except those in known_findings.txt."""

import os
import re

from harness.results import Results

KNOWN_FILE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "known_findings.txt")
# gcc and clang-tidy both print PATH:LINE:COLUMN: SEVERITY: TEXT [CHECK].
FINDING = re.compile(r"^(?P<path>[^\s:][^:\n]*):\d+:\d+: (?:fatal error|error|warning): "
                     r".*?(?: \[(?P<check>[^\],\s]+)[^\]\s]*\])?$", re.M)
NOTE = re.compile(r"^(?P<path>[^\s:][^:\n]*):\d+:\d+: note: ", re.M)


def file_of(finding):
    """A finding in a system header belongs to the file that its first note names."""
    path = os.path.relpath(finding["path"])
    note = NOTE.search(finding.string, finding.end()) if path.startswith("..") else None
    return os.path.relpath(note["path"]) if note else path


def known():
    """The set of (path, check)."""
    with open(KNOWN_FILE, encoding="utf-8") as f:
        return {tuple(line.split()) for line in f if line.strip() and not line.startswith("#")}


def check(session, stage, command, status_with_findings=0):
    """Runs an analyzer as one test. status_with_findings is its exit status if it ran to the end and found something."""
    outcome = session.run(stage, command)
    found, accepted = list(FINDING.finditer(outcome.output)), known()
    new = sorted({m[0] for m in found if (file_of(m), m["check"]) not in accepted})
    if new:
        session.record(stage, Results(failed=[[stage, f"new findings: {len(new)}, see {outcome.log}"]]), "\n".join(new))
    elif outcome.status != (status_with_findings if found else 0):
        session.fail(stage, outcome)
    else:
        session.record(stage, Results(passed=1))
