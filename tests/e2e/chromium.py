"""Runs the scripts of console/tests/ in a real browser."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from lib import Failure, expect, parse_json, wait_until

HERE = os.path.dirname(os.path.abspath(__file__))


def tool(*args, **kw):
    try:
        done = subprocess.run(args, capture_output=True, text=True, check=False, timeout=420, **kw)
    except subprocess.TimeoutExpired as e:
        raise Failure(f"{' '.join(args[:2])} did not finish within {e.timeout} s") from None
    expect(done.returncode == 0, f"{args[0]}: exit {done.returncode}", done.stdout, done.stderr[-1100:])
    return done.stdout


def in_browser(env, test, given, prefix):
    """The supervisor waits for the browser's own processes, so that the test's CPU time includes theirs. Its report
    of processes that it had to kill follows the script's JSON, and is cut off."""
    script = os.path.join(HERE, f"../../console/tests/{test}.mjs")
    return tool(*prefix, sys.executable, "-B", os.path.join(HERE, "../harness/supervisor.py"), "timeout", "400",
                "env", f"NODE_COMPILE_CACHE={env.shared}/node-cache-{os.geteuid()}", "node", script, json.dumps(given)).partition("\nKilled process")[0]


def trust_root(home, certificate):
    """Adds the root to the NSS database of a Chromium that has this home directory."""
    store = os.path.join(home, ".pki/nssdb")
    os.makedirs(store)
    tool("certutil", "-N", "-d", f"sql:{store}", "--empty-password")
    tool("certutil", "-A", "-d", f"sql:{store}", "-t", "C,,", "-n", "test", "-i", certificate)


def browse(env, test, given, prefix=()):
    """Runs console/tests/TEST.mjs under the command `prefix`, and returns what it saw. With --long, axe checks every view.
    Otherwise `given` may ask for that with `axe`; see inspect() in browser.mjs."""
    chromium = shutil.which("chromium")
    libraries = os.path.join(HERE, "../../console/node_modules/playwright-core")
    expect(chromium and os.path.isdir(libraries), "Chromium and playwright-core: `./dev deps test` brings them")
    pictures = os.environ.get("RAP_TEST_PICTURES")
    one_process = env.in_worker and not env.long and not pictures  # Benchmarks measure the browser as users have it.
    given = {"oneProcess": one_process} | given | {"folder": env.folder, "chromium": chromium, "pictures": pictures, "long": env.long}
    if env.long or pictures:
        given["axe"] = "all"
    seen = parse_json(in_browser(env, test, given, prefix))
    expect(seen["found"] == [], "everybody can use it, light and dark", seen["found"])
    expect(seen["errors"] == [], "the browser has nothing to complain about", seen["errors"])
    return seen


@contextlib.contextmanager
def asked(env, browsing, name):
    """Yields the text of the script's call of askOutside. The script continues after the block."""
    path = Path(env.folder, name)
    wait_until(lambda: path.exists() or browsing.done(), name, limit=420)
    if browsing.done():
        browsing.result()
    yield path.read_text(encoding="utf-8")
    path.unlink()
