"""Reads e2e/flaky.txt, the list of the tests that may be retried, and enforces its rules."""

import os
import re

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
LINES_MAX = 5
# A rare failure of such a test may be the only sign of a serious fault. The words of a name are a floor, not a definition.
CRITICAL_WORDS = re.compile(r"(^|_)(revo[kc]|grant|lease|denie|deny|refus|right|role|authoriz|approv|token|login|logs_in|factor|"
                            r"secret|tenant|expir|quorum|majority|minority|leader|election|stale|consisten|lineariz|lose|lost|"
                            r"digest|snapshot|restor|recover|rollback|upgrade|mirror)")
CRITICAL_PROMISES = ["Consensus and durability", "Enrolment and credentials", "PostgreSQL mirror",
                     "Membership changes, recovery and upgrades", "Service access", "CLI, console, identity and audit log"]


class Invalid(Exception):
    """The list breaks a rule."""


def read(path):
    with open(os.path.join(TESTS, path), encoding="utf-8") as f:
        return f.read()


def critical_tests():
    """The tests that ATTACKS.md cites, or one of the critical sections of PROMISES.md."""
    sections = dict(section.split("\n", 1) for section in read("PROMISES.md").split("\n## "))
    return set(re.findall(r"`(\w+)`", read("ATTACKS.md") + "".join(sections[title] for title in CRITICAL_PROMISES)))


def parse(text, critical=()):
    """Test name -> symptom. tests/tools/harness_test also checks the list against critical_tests()."""
    lines = [line.strip() for line in text.removeprefix("\ufeff").splitlines()]
    lines = [line for line in lines if line and not line.startswith("#")]
    if len(lines) > LINES_MAX:
        raise Invalid(f"flaky.txt has {len(lines)} tests, and the limit is {LINES_MAX}. Fix one before you add another.")
    tests = {}
    for line in lines:
        if not (found := re.fullmatch(r"(\w+)\s*:\s*(\S.*)", line)):
            raise Invalid(f"flaky.txt: expected `NAME: symptom`, but found: {line}")
        name, tests[found[1]] = found.groups()
        if CRITICAL_WORDS.search(name) or name in critical:
            raise Invalid(f"flaky.txt: {name} tests authorization, revocation or consistency, so it cannot be retried.")
    return tests


def listed():
    return parse(read("e2e/flaky.txt"))
