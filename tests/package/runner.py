"""Runs package tests side by side, each in a process of its own, because hosts end with the process that booted them."""

import json
import os
import signal
import sys
import tempfile
import time
import traceback

from hosts import LIBC, PR_SET_PDEATHSIG, Failure
from crashes import Crash
from lib import NotRun

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from harness import flaky  # noqa: E402 pylint: disable=wrong-import-position
from harness.results import Results  # noqa: E402 pylint: disable=wrong-import-position


def attempt(test, new_fixture):
    start, fixture, outcome, why, crashed = time.monotonic(), None, "ok", None, False
    try:
        fixture = new_fixture()
        test(fixture)
    except NotRun as e:
        outcome, why = "skipped", str(e)
    except Exception as e:  # pylint: disable=broad-except
        outcome, why = "failed", f"{e if isinstance(e, Failure) else repr(e)}\n{traceback.format_exc()}"
    finally:
        try:
            if fixture:
                fixture.close()
        except Crash as e:
            outcome, why, crashed = "failed", f"crash: {e}" + (f"\nThe test reported: {why}" if why else ""), True
    return {"outcome": outcome, "why": why, "crashed": crashed, "seconds": time.monotonic() - start,
            "skipped_parts": fixture.skipped_parts if fixture else []}


def fork(test, new_fixture, result_file):
    pid = os.fork()
    if pid != 0:
        return pid
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    try:
        json.dump(attempt(test, new_fixture), result_file)
        result_file.flush()
        sys.stdout.flush()
    finally:
        os._exit(0)


def attempts(tests, new_fixture, jobs):
    """Yields (name, result) as the tests finish."""
    waiting, running = list(tests.items()), {}
    try:
        while waiting or running:
            if waiting and len(running) < jobs:
                name, test = waiting.pop(0)
                result_file = tempfile.TemporaryFile("w+")
                running[fork(test, new_fixture, result_file)] = name, result_file
                continue
            pid, _ = os.wait()
            if pid in running:
                name, result_file = running.pop(pid)
                with result_file:
                    result_file.seek(0)
                    text = result_file.read()
                yield name, json.loads(text) if text else {"outcome": "failed", "why": "its process exited", "crashed": True}
    finally:
        for pid in running:
            os.kill(pid, signal.SIGTERM)
        for pid in running:
            os.waitpid(pid, 0)


def report(results, name, result):
    if result["outcome"] == "ok":
        results.announce_passed(name, result["seconds"])
        for part, reason in result["skipped_parts"]:
            results.announce_skipped(f"{name} ({part})", reason)
    elif result["outcome"] == "skipped":
        results.announce_skipped(name, result["why"])
    else:
        results.announce_failed(name, result["why"])


def run_all(tests, new_fixture, jobs, retry_logs=None):
    """With retry_logs, a directory, a failed test of flaky.txt runs once more, alone, and its first failure is kept there."""
    results, first_attempts, may_retry = Results(), {}, flaky.listed() if retry_logs else {}
    for name, result in attempts(tests, new_fixture, jobs):
        if name in may_retry and result["outcome"] == "failed" and not result["crashed"]:
            first_attempts[name] = os.path.abspath(os.path.join(retry_logs, f"package-{name}.first-attempt.log"))
            os.makedirs(retry_logs, exist_ok=True)
            with open(first_attempts[name], "w", encoding="utf-8") as f:
                f.write(result["why"])
        else:
            report(results, name, result)
    for name, result in attempts({name: tests[name] for name in first_attempts}, new_fixture, 1):
        if result["outcome"] == "skipped":
            result = {"outcome": "failed", "why": f"see {first_attempts[name]}"}
        report(results, name, result)
        if result["outcome"] == "ok":
            results.announce_retried(name, first_attempts[name])
    return results


def skip_all(tests, reason):
    results = Results()
    for name in tests:
        results.announce_skipped(name, reason)
    return results
