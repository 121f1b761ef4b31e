"""A run of a tier: its stages, their logs, times and results."""

import concurrent.futures
import dataclasses
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time

from harness import results as result_lines
from harness.results import Results

SUPERVISOR = os.path.join(os.path.dirname(os.path.abspath(__file__)), "supervisor.py")
CORES = len(os.sched_getaffinity(0))
SKIP_STATUS = 77  # the exit status of a command that cannot run here; its last line says why
TAIL_LINES = 25


class UsageError(Exception):
    """The command line names something that does not exist."""


@dataclasses.dataclass
class Outcome:
    status: int
    output: str
    log: str

    def last_line(self):
        return (self.output.strip().splitlines() or ["no output"])[-1]


class Session:
    def __init__(self, log_dir="build-logs"):
        self.log_dir = log_dir
        self.results = Results()
        self.times = []  # [stage, wall seconds, CPU seconds]
        self.started = time.monotonic()
        self.lock = threading.Lock()
        self.running, self.stopping = set(), False
        self.pool, self.background = concurrent.futures.ThreadPoolExecutor(8), []
        os.makedirs(log_dir, exist_ok=True)

    def run(self, stage, command, idle=False, env=None):
        """Runs a command with its output in a log, and records its wall and CPU time. It counts no result."""
        log = os.path.abspath(os.path.join(self.log_dir, re.sub(r"\W+", "-", stage.lower()).strip("-") + ".log"))
        start = time.monotonic()
        with open(log, "w+", encoding="utf-8", errors="replace") as f:
            with self.lock:
                if self.stopping:
                    raise KeyboardInterrupt
                print(f"==> {stage} (log: {os.path.relpath(log)})", flush=True)
                process = subprocess.Popen([sys.executable, "-B", SUPERVISOR, *["--idle"] * idle, *map(str, command)],
                                           stdin=subprocess.DEVNULL, stdout=f, stderr=f, env=os.environ | (env or {}))
                self.running.add(process)
            _, status, usage = os.wait4(process.pid, 0)
            with self.lock:
                process.returncode = os.waitstatus_to_exitcode(status)
                self.running.remove(process)
                if self.stopping:
                    raise KeyboardInterrupt
                self.times.append([stage, time.monotonic() - start, usage.ru_utime + usage.ru_stime])
            f.seek(0)
            return Outcome(process.returncode, f.read(), log)

    def record(self, stage, results, details=""):
        with self.lock:
            self.results.add(results)
            if details:
                print(details.rstrip())
            print(f"    {stage}: {results.totals()}", flush=True)

    def skip(self, name, reason):
        self.record(name, Results(skipped=[[name, reason]]))

    def fail(self, stage, outcome):
        tail = "\n".join(outcome.output.splitlines()[-TAIL_LINES:])
        self.record(stage, Results(failed=[[stage, f"exit status {outcome.status}, see {outcome.log}"]]), tail)

    def prepare(self, stage, command, **options):
        """A step that other stages need, such as a build. It counts only if it fails. Returns whether it succeeded."""
        outcome = self.run(stage, command, **options)
        if outcome.status == SKIP_STATUS:
            self.skip(stage, outcome.last_line())
        elif outcome.status != 0:
            self.fail(stage, outcome)
        return outcome.status == 0

    def check(self, stage, command, **options):
        """A command that is one test. Returns whether it passed."""
        passed = self.prepare(stage, command, **options)
        if passed:
            self.record(stage, Results(passed=1))
        return passed

    def suite(self, stage, command, **options):
        """A runner of several tests that reports them as results.py describes."""
        outcome = self.run(stage, command, **options)
        results = result_lines.parse(stage, outcome.output, outcome.status)
        reports = "".join(re.findall(r"^FAIL .*\n(?:[ \t].*\n)*", outcome.output, re.M))
        if results.failed and not reports:
            reports = "\n".join(outcome.output.splitlines()[-TAIL_LINES:])
        notes = "".join(f"    {note}\n" for note in re.findall(r"^NOTE (.*)", outcome.output, re.M))
        self.record(stage, results, notes + reports)

    def root_suite(self, stage, command):
        if os.geteuid() == 0:
            self.suite(stage, command)
        elif shutil.which("sudo") and subprocess.run(["sudo", "-n", "true"], capture_output=True, check=False).returncode == 0:
            self.suite(stage, ["sudo", "-n", *command])
        else:
            self.skip(stage, "it needs root, or sudo without a password")

    def build(self, stage, preset, directory, targets=(), idle=False, nice=0):
        script = 'cmake --preset "$1" && directory=$2 jobs=$3 && shift 3 && exec ninja -C "$directory" -j "$jobs" "$@"'
        return self.prepare(stage, ["nice", "-n", nice, "sh", "-c", script, "sh", preset, directory, CORES, *targets], idle=idle)

    def start(self, stages):
        """Runs stages(session) beside what follows, until join(). Returns a future of its result."""
        self.background.append(self.pool.submit(stages, self))
        return self.background[-1]

    def join(self):
        while self.background:
            self.background.pop().result()

    def stop(self):
        """Ends the stages that are still running, and waits until they have cleaned up."""
        with self.lock:
            self.stopping = True
            running = list(self.running)
        for process in running:
            process.terminate()
        self.pool.shutdown()
        for process in running:
            process.wait()

    def save(self, path, source_state):
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"results": dataclasses.asdict(self.results), "times": self.times,
                       "seconds": time.monotonic() - self.started, "source_state": source_state}, f)

    def continue_from(self, path, source_state):
        """Includes a saved session in this one's summary, if it tested the same sources."""
        with open(path, encoding="utf-8") as f:
            saved = json.load(f)
        if saved.get("source_state") != source_state:
            return
        self.results.add(Results(**saved["results"]))
        self.times += saved["times"]
        self.started -= saved["seconds"]

    def summary(self):
        rows = [*self.times, ["Total", time.monotonic() - self.started, sum(cpu for _, _, cpu in self.times)]]
        width = max(len(stage) for stage, _, _ in rows)
        table = [f"{'Stage':{width}}  Wall, s  CPU, s", *(f"{stage:{width}}  {wall:7.0f}  {cpu:6.0f}" for stage, wall, cpu in rows)]
        return "\n".join(["", *table, "", self.results.summary()])
