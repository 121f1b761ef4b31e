"""Proves that a target can find a fault: planted/TARGET.patch adds an out-of-bounds read to a copy of one source file."""

import pathlib
import re
import shlex
import shutil
import subprocess
import time

from targets import BUILD, LOGS, ROOT, TargetFailed

PATCHES = ROOT / "tests/fuzz/planted"
LIMIT_S = 300


def names():
    return sorted(path.stem for path in PATCHES.glob("*.patch"))


def build_command(commands, pattern):
    """The words of the one command that matches, without its dependency file and the shell's `:` around a link."""
    command, = (line for line in commands if re.search(pattern, line))
    return shlex.split(re.sub(r"^: && | && :$|-MD -MT \S+ -MF \S+", "", command))


def link_with_fault(target):
    """The patched object precedes the libraries, so the linker leaves out the original. Returns the source's path."""
    patch = PATCHES / f"{target.name}.patch"
    source, = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(encoding="utf-8"), re.M)
    copy, program = target.work / source, target.work / target.name
    copy.parent.mkdir(parents=True)
    if subprocess.run(["patch", "--silent", "--batch", "--forward", "-o", copy, ROOT / source, patch], check=False).returncode:
        raise TargetFailed(f"{patch} no longer applies")
    commands = subprocess.check_output(["ninja", "-t", "commands", target.name], cwd=BUILD, text=True).splitlines()
    compiler = build_command(commands, rf" -c .*/{re.escape(source)}\b")
    linker = build_command(commands, rf" -o tests/{target.name} ")
    subprocess.run([*compiler[:compiler.index("-o")], "-o", f"{copy}.o", "-c", copy], cwd=BUILD, check=True)
    output = linker.index("-o")
    subprocess.run([*linker[:output], f"{copy}.o", "-o", program, *linker[output + 2:]], cwd=BUILD, check=True)
    target.program = program
    return source


def search(target):
    """Starts from the seeds alone, none of which may trigger the fault."""
    original, finding = target.program, target.work / "finding"
    source = link_with_fault(target)
    target.libfuzzer("-runs=0", target.seeds)
    began = time.monotonic()
    try:
        target.libfuzzer(f"-max_total_time={LIMIT_S}", f"-exact_artifact_path={finding}", target.seeds)
    except TargetFailed:
        if not finding.exists():
            raise
        saved = pathlib.Path(shutil.copy(finding, LOGS / f"{target.name}-planted"))
        if not re.search("READ of size|READ memory access|out of bounds|negative-size", target.log.read_text(errors="replace")):
            raise
        target.program = original
        target.libfuzzer(saved)  # A real fault also fails without the patch.
        saved.unlink()
        print(f"{target.name}: found the read in {source} after {time.monotonic() - began:.0f} s", flush=True)
        return
    raise TargetFailed(f"{target.name} did not find the read in {source} within {LIMIT_S} s")
