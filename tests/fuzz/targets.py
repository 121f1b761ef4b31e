"""Runs a libFuzzer program of build-fuzz on its three corpora: generated seeds, committed inputs and kept inputs."""

import contextlib
import fcntl
import os
import pathlib
import re
import subprocess
import tempfile
import threading

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD, LOGS = ROOT / "build-fuzz", ROOT / "build-logs"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
KEPT = pathlib.Path(os.environ.get("RAP_FUZZ_CORPUS") or CACHE / "rap/fuzz").resolve()
LIMITS = ["-timeout=20", "-rss_limit_mb=2048"]
STOP = threading.Event()  # ends the running targets


class TargetFailed(Exception):
    pass


class Stopped(Exception):
    pass


def wait_unless_stopped(process):
    while process.poll() is None and not STOP.wait(0.05):
        pass
    if STOP.is_set():
        process.kill()
        process.wait()
        raise Stopped
    return process.returncode


def names():
    return sorted(path.stem for path in (ROOT / "tests/fuzz").glob("fuzz_*.c"))


class Target:
    def __init__(self, name, work):
        self.name, self.work, self.program = name, work, BUILD / "tests" / name
        self.log, self.kept = LOGS / f"{name}.log", KEPT / name
        self.seeds, committed = work / "seeds", ROOT / "tests/fuzz/corpus" / name
        self.corpora = [self.seeds, committed] if committed.exists() else [self.seeds]

    def execute(self, *arguments, **env):
        """A target that crashes cannot delete its temporary files, so it creates them in the work directory."""
        with self.log.open("w") as log:
            process = subprocess.Popen([self.program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       cwd=self.work, env=os.environ | {"TMPDIR": str(self.work)} | env)
        status = wait_unless_stopped(process)
        output = self.log.read_text(errors="replace")
        if status != 0:
            raise TargetFailed("\n".join([*output.partition("Shadow bytes")[0].splitlines()[-100:],
                                          f"{self.name} failed; log and input: {LOGS / self.name}*"]))
        return output

    def libfuzzer(self, *arguments, **env):
        return self.execute(*LIMITS, f"-artifact_prefix={LOGS / self.name}-", *arguments, **env)

    def replay(self, profile, with_kept):
        kept = [self.kept] if with_kept and self.kept.exists() else []
        self.libfuzzer("-runs=0", *self.corpora, *kept, LLVM_PROFILE_FILE=str(profile))

    def fuzz(self, seconds):
        """Returns the numbers of executed and of kept inputs."""
        self.kept.mkdir(parents=True, exist_ok=True)
        with open(f"{self.kept}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            output = self.libfuzzer(f"-max_total_time={seconds}", "-print_final_stats=1", self.kept, *self.corpora)
            self.minimize()
            return int(re.search(r"number_of_executed_units: (\d+)", output)[1]), len(os.listdir(self.kept))

    def minimize(self):
        """Deletes the kept inputs that add nothing to the others. libFuzzer names each input after its SHA-1."""
        needed = self.work / "needed"
        needed.mkdir()
        output = self.libfuzzer("-merge=1", needed, self.kept)
        if "Test unit written to" in output:  # A merge skips an input that crashes, and succeeds.
            raise TargetFailed(f"{self.name} failed on a kept input; log and input: {LOGS / self.name}*")
        for path in self.kept.iterdir():
            if re.fullmatch("[0-9a-f]{40}", path.name) and not (needed / path.name).exists():
                path.unlink()


@contextlib.contextmanager
def prepared(name):
    """Yields the target with newly generated seeds."""
    if not (BUILD / "tests" / name).exists():
        raise TargetFailed(f"{name} is not built; run ./dev fuzz")
    LOGS.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="rap-fuzz-") as work:
        target = Target(name, pathlib.Path(work))
        target.seeds.mkdir()
        target.execute("--seeds", target.seeds)
        yield target
