"""Runs tests for tests/e2e/run, one after the other, in a process of its own (under sudo for tests that need root).

Each input line holds a test's label and name, and each output line a JSON object with its result. When the input
ends, the worker exits, even in the middle of a test. That is also how the runner stops a worker that runs as root.

`worker.py OPTIONS`, where OPTIONS is a JSON object: rap, client, long, newest_openssh, keep_logs, shared, ports [first, end)."""

import contextlib
import importlib
import io
import json
import os
import queue
import resource
import shutil
import signal
import socketserver
import ssl
import sys
import tempfile
import threading
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
if __name__ == "__main__":  # The runner imports this module, and writes the bytecode.
    sys.dont_write_bytecode = True

import crashes  # noqa: E402 pylint: disable=wrong-import-position
import lib  # noqa: E402 pylint: disable=wrong-import-position
import openssh  # noqa: E402 pylint: disable=wrong-import-position
import schedule  # noqa: E402 pylint: disable=wrong-import-position
from template_pool import TemplatePool  # noqa: E402 pylint: disable=wrong-import-position

MODULES = sorted(f.removesuffix(".py") for f in os.listdir(HERE) if f.endswith("_tests.py"))
LOG_LINES = 400  # of each node, in the log of a failed test


def all_tests():
    for module in MODULES:
        for name, test in vars(importlib.import_module(module)).items():
            if name.startswith("test_"):
                yield name.removeprefix("test_"), test


class OutOfTime(Exception):
    """This is no lib.Failure, which wait_until would catch."""


def limit_time(seconds):
    def on_alarm(_signum, _frame):
        raise OutOfTime(f"not finished within {seconds} s")
    signal.signal(signal.SIGALRM, on_alarm)
    signal.alarm(seconds)


def on_term(_signum, _frame):
    for signum in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signum, lambda *_: None)  # a second signal must not cut the clean-up short
    raise KeyboardInterrupt


def cpu_seconds():
    """CPU time of this process and of the children that it has waited for."""
    return sum(u.ru_utime + u.ru_stime for u in map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)))


class BackgroundErrors:
    """Collects the exceptions of threads and mock servers, which Python would print as stray tracebacks.

    Tests kill processes on purpose, so a broken connection is expected there and only goes into the log. Any other
    exception is a fault of the test, and fails it."""

    def __init__(self):
        self.expected, self.unexpected = [], []
        threading.excepthook = lambda args: self.add(args.exc_value)
        socketserver.BaseServer.handle_error = lambda *_: self.add(sys.exc_info()[1])

    def add(self, error):
        broken = isinstance(error, (OSError, EOFError, ssl.SSLError))
        (self.expected if broken else self.unexpected).append("".join(traceback.format_exception(error)))

    def take(self):
        taken, self.expected, self.unexpected = (self.expected, self.unexpected), [], []
        return taken


@contextlib.contextmanager
def descriptors_into(file):
    """Sends what the test's child processes write to standard output and standard error into file."""
    saved = os.dup(2)
    for fd in (1, 2):
        os.dup2(file.fileno(), fd)
    try:
        yield
    finally:
        for fd in (1, 2):
            os.dup2(saved, fd)
        os.close(saved)


def contents(file):
    return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0).decode(errors="replace")


def describe(error):
    """The reason for a failure. Its first line says what happened."""
    if not isinstance(error, lib.Failure):
        return f"{type(error).__name__}: {error}\n" + "".join(traceback.format_exception(error))
    frames = [f for f in traceback.extract_tb(error.__traceback__) if f.name.startswith("test_")]
    return f"{error}" + "".join(f"\n    at {os.path.basename(f.filename)}:{f.lineno}: {f.line}" for f in frames)


def run_test(env, test, background, newest_openssh, limit_seconds):
    """Runs one test and returns its result for the runner."""
    outcome, why, crashed, printed = "ok", None, False, io.StringIO()
    start, cpu = time.monotonic(), cpu_seconds()
    background.take()  # threads of the previous test may have failed during its clean-up
    with tempfile.TemporaryFile() as output, descriptors_into(output):
        env.at_end.append(lambda: env.crashes.search("the test's output", contents(output)))
        limit_time(limit_seconds)
        try:
            with contextlib.redirect_stdout(printed):
                if newest_openssh:
                    openssh.use_newest(env)
                test(env)
        except lib.NeedsRoot:
            outcome = "needs_root"
        except lib.NotRun as e:
            outcome, why = "skipped", str(e)
        except Exception as e:  # pylint: disable=broad-except
            outcome, why = "failed", describe(e)
        finally:
            signal.alarm(0)
            expected, unexpected = background.take()
            try:
                env.cleanup()
            except crashes.Crash as e:
                outcome, why, crashed = "failed", f"crash: {e}" + (f"\nThe test reported: {why}" if why else ""), True
            except Exception as e:  # pylint: disable=broad-except
                outcome, why = "failed", (f"{why}\n" if why else "") + f"clean-up failed: {describe(e)}"
        stderr = contents(output)
    if outcome == "ok" and unexpected:
        outcome, why = "failed", f"a thread of the test raised {unexpected[0].splitlines()[-1]}\n{unexpected[0]}"
    result = {"outcome": outcome, "why": why, "crashed": crashed, "printed": printed.getvalue(),
              "skipped_parts": env.skipped_parts, "seconds": time.monotonic() - start, "cpu": cpu_seconds() - cpu}
    if outcome == "failed":
        result["tails"] = env.log_tails()
        result["log"] = "\n".join([why, "--- output", printed.getvalue() + stderr, "--- exceptions in threads",
                                   *unexpected, *expected, env.log_tails(LOG_LINES)])
    return result


def release_ports(pool):
    """Makes the ports of finished tests available again once they fill a third of the range. Until then they stay
    unused, because a process of a finished test may still send to them. The pool's templates keep their ports."""
    if len(lib.TAKEN_PORTS) > len(lib.PORTS) // 3:
        lib.TAKEN_PORTS.intersection_update(pool.ports())


def listen(inbox):
    """Passes the runner's lines to inbox, and ends the worker when they end."""
    for line in sys.stdin:
        inbox.put(line.split())
    inbox.put(None)
    signal.pthread_kill(threading.main_thread().ident, signal.SIGTERM)


def main():
    # Linux divides the CPU between sessions first (autogroups in sched(7)). In a common session, all tests together
    # would get as much as one detached process, and authorities, which raise their priority, would take most of that.
    os.setsid()
    o = json.loads(sys.argv[1])
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # only results go to the runner
    lib.PORTS = range(*o["ports"])
    lib.Env.in_worker = True
    tests = dict(all_tests())
    inbox = queue.Queue()
    background = BackgroundErrors()
    signal.signal(signal.SIGTERM, on_term)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the runner handles it, and closes our input
    signal.signal(signal.SIGHUP, on_term)
    folder = tempfile.mkdtemp(prefix="rap-e2e-")
    # The runner could not remove the templates of a worker under sudo, so that worker has a pool of its own.
    pool = TemplatePool(o["shared"] if os.stat(o["shared"]).st_uid == os.geteuid() else folder)
    lib.TAKEN_PORTS.update(port for port in pool.ports() if port in lib.PORTS)  # This worker may replace one that died.
    keep = False
    try:
        threading.Thread(target=listen, args=(inbox,), daemon=True).start()
        while (task := inbox.get()) is not None:
            label, name = task
            release_ports(pool)
            # The name is short because a socket's path has room for 107 bytes.
            env = lib.Env(o["rap"], os.path.join(folder, f"{label}-{name[:16]}"), long=o["long"], shared=o["shared"],
                          client=o["client"], pool=pool)
            result = run_test(env, tests[name], background, o["newest_openssh"], schedule.time_limit(name, o["long"]))
            if o["keep_logs"] and result["outcome"] == "failed":
                keep, result["kept"] = True, env.folder
            else:
                shutil.rmtree(env.folder, ignore_errors=True)
            pool.release()
            print(json.dumps(result), file=answers, flush=True)
    except KeyboardInterrupt:
        pass
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        for pid in crashes.children(os.getpid()):
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        if not keep:
            shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
