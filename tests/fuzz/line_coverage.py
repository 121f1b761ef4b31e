"""Reports the lines that the fuzz corpora run, and compares them with the floors in callers.txt."""

import json
import re
import subprocess

from targets import BUILD, ROOT

PROFILES, MERGED = BUILD / "profiles", BUILD / "coverage.profdata"
PARSER_FLOOR = 60


def merge(names):
    subprocess.run(["llvm-profdata-22", "merge", "-sparse", "-o", MERGED, *(PROFILES / name for name in names)], check=True)


def llvm_cov(*arguments):
    """A profile identifies a static function by its name and the base name of its C file. llvm-cov therefore warns of
    "mismatched data" if one `node.c` calls an inline function of a header and another `node.c` does not. That affects
    only the header's lines, which are in no class. The option -dump lists these functions."""
    command = ["llvm-cov-22", arguments[0], BUILD / "rap", f"-instr-profile={MERGED}", f"-compilation-dir={BUILD}", *arguments[1:]]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def measure():
    """Returns the numbers of executed and of all code lines, by the file's path in src/."""
    files = json.loads(llvm_cov("export", "-summary-only"))["data"][0]["files"]
    return {f["filename"].removeprefix(f"{ROOT}/src/"): (f["summary"]["lines"]["covered"], f["summary"]["lines"]["count"])
            for f in files}


def percent(run, total):
    return 100 * run / total if total else 100


def print_missed_lines(path, lines):
    print(f"src/{path}: {percent(*lines[path]):.0f} % of {lines[path][1]} lines")
    for number, code in re.findall(r"^ *(\d+)\| *0\|(.*\w.*)$", llvm_cov("show", ROOT / "src" / path), re.M):
        print(f"{number:>5} {code}")


def report(callers, lines, with_files):
    """Prints each class, and returns a sentence for each figure that is below its floor."""
    problems = []
    for caller in callers:
        # llvm-cov omits a file that has only tables. A parser must not be missing.
        lines = {path: (0, 0) for path in caller.files if path not in caller.parsers} | lines
        run, total = (sum(lines[path][column] for path in caller.files) for column in (0, 1))
        print(f"{caller.name}: {percent(run, total):.1f} % ({run} of {total} lines in {len(caller.files)} files; "
              f"the floor is {caller.floor} %)")
        if percent(run, total) < caller.floor:
            problems.append(f"The coverage of the class `{caller.name}` is below {caller.floor} %.")
        for path in sorted(caller.files):
            if with_files:
                print(f"  {percent(*lines[path]):3.0f} % of {lines[path][1]:3}  src/{path}")
            if path in caller.parsers and percent(*lines[path]) < PARSER_FLOOR:
                problems.append(f"The coverage of src/{path} is below {PARSER_FLOOR} %.")
    return problems
