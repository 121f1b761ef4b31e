"""Runs the tests that CMake knows: unit tests, fuzz corpora, short simulations and the checks of the tree."""

import glob
import os
import re
import xml.etree.ElementTree as ElementTree

from harness.results import Results
from harness.session import CORES

OUTPUT_BYTES = 1 << 20  # of each test; ctest's default would cut off cmocka's list of skipped cases
DETAIL_LINES = 15


def declared_tests(directory):
    """Test name -> the files of the build directory that its command names."""
    tests, prefix = {}, os.path.realpath(directory) + "/"
    for path in glob.glob(f"{directory}/tests/**/CTestTestfile.cmake", recursive=True):
        with open(path, encoding="utf-8") as f:
            for name, command in re.findall(r'^add_test\("([\w.-]+)" (.*)\)$', f.read(), re.M):
                words = [os.path.realpath(word) for word in re.findall(r'"(/[^"]*)"', command)]
                tests[name] = [word.removeprefix(prefix) for word in words if word.startswith(prefix)]
    return tests


def read_report(path, log_dir):
    """(results, the ends of the failed tests' output) of a JUnit report. Each failed test gets a log."""
    results, details = Results(), []
    for case in ElementTree.parse(path).getroot().iter("testcase"):
        name, output = case.get("name"), case.findtext("system-out") or ""
        skipped = case.find("skipped")
        if case.get("status") == "run":
            results.passed += 1
            results.skipped += [[f"{name} ({part})", "the case does not apply to this build or machine"]
                                for part in dict.fromkeys(re.findall(r"^\[  SKIPPED \] (\w+)$", output, re.M))]
        elif skipped is not None and skipped.get("message", "").startswith("SKIP_RETURN_CODE"):
            results.skipped.append([name, (output.strip().splitlines() or ["no reason given"])[-1]])
        else:
            os.makedirs(log_dir, exist_ok=True)
            log = os.path.abspath(os.path.join(log_dir, f"{name}.log"))
            with open(log, "w", encoding="utf-8") as f:
                f.write(output)
            results.failed.append([name, log])
            details += [f"FAIL {name}", *(f"    {line}" for line in output.splitlines()[-DETAIL_LINES:])]
    return results, "\n".join(details)


def exactly(names):
    return ["-R", f"^({'|'.join(map(re.escape, names))})$"]


def all_but(names):
    return ["-E", exactly(names)[1]]


def run(session, stage, directory, selection, env=None):
    """selection holds options of ctest."""
    name = re.sub(r"\W+", "-", stage.lower()).strip("-")
    report = os.path.abspath(os.path.join(session.log_dir, f"{name}.xml"))
    if os.path.exists(report):
        os.remove(report)
    outcome = session.run(stage, ["ctest", "--test-dir", directory, *selection, "-j", 2 * CORES, "--timeout", 300,
                                  "--no-tests=error", "--output-junit", report, "--test-output-size-passed", OUTPUT_BYTES,
                                  "--test-output-size-failed", OUTPUT_BYTES], env=env)
    try:
        results, details = read_report(report, os.path.join(session.log_dir, name))
    except (OSError, ElementTree.ParseError):
        results, details = Results(), ""
    if not results.failed and (outcome.status != 0 or results == Results()):
        results.failed.append([stage, f"ctest did not report its results, see {outcome.log}"])
    session.record(stage, results, details)
