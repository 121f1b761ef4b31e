"""Runs RAP as the packages do: as an unprivileged user with Debian's socket limits. Only rap-net is root."""

import contextlib
import functools
import os
import pathlib
import pwd
import re
import shlex
import shutil
import subprocess
import tempfile

import lib
from namespace_sockets import CLONE_NEWNET
from netns import ip
from stock_limits import SOCKET_BUFFER_BYTES, built_for_tests, use_stock_tcp

# The fixtures create directories and keys as root, so the commands that set up a node or a client first take them over. The search
# skips RAP's own directories, and those of Wine, which refuses another owner.
AS_USER = """case $1 in init | agent | login)
    find {folder} '(' -user {uid} -perm 700 -o -name 'wine*' ')' -prune -o -user 0 -exec chown -h {uid}:{gid} {{}} + 2>/dev/null ;;
esac
exec setpriv --reuid={uid} --regid={gid} --clear-groups --pdeathsig=keep"""
USER = "nobody"
COMPANIONS = ("rap-net", "rap-workload", "vnc-worker", "rdp-worker")


@functools.cache
def enter_private_network():
    """Gives the benchmark its own loopback interface, whose TCP settings it may change."""
    if os.geteuid() != 0 or lib.LIBC.unshare(CLONE_NEWNET) != 0:
        print("WARNING: TCP has this machine's settings, because the benchmark may not create a network namespace", flush=True)
        return
    ip("link", "set", "lo", "up")
    use_stock_tcp()


def program_of(pid):
    try:
        return os.readlink(f"/proc/{pid}/exe")
    except PermissionError:
        return os.fsdecode(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().partition(b"\0")[0])


class ShippedEnv(lib.Env):
    """`rap` is a script that drops the privileges and runs a copy of the program, because the build tree may be private."""

    stock_tcp = True

    def __init__(self, rap, folder):
        super().__init__(rap, folder)
        self.programs, self.verified = self.outside_folder(), False
        os.chmod(self.programs, 0o755)
        self.library = shutil.copy(built_for_tests(self, "libstocklimits.so"), self.programs)
        self.rap = self.install(rap)

    def install(self, rap):
        """Returns the script that runs this program as shipped."""
        tree, folder = pathlib.Path(rap).parent, pathlib.Path(tempfile.mkdtemp(dir=self.programs))
        (folder / "bin").mkdir()
        program, script = shutil.copy(rap, folder / "bin/rap"), folder / "rap"
        for name in COMPANIONS:
            if (tree / name).exists():
                (folder / name).symlink_to(shutil.copy(tree / name, folder / "bin"))
        run = "exec"
        if os.geteuid() == 0:
            user = pwd.getpwnam(USER)
            run = AS_USER.format(uid=user.pw_uid, gid=user.pw_gid, folder=shlex.quote(os.path.dirname(self.folder)))
        script.write_text(f'#!/bin/sh\nexport LD_PRELOAD={self.library}\n{run} {program} "$@"\n')
        for path in (pathlib.Path(self.library), folder, *folder.rglob("*")):
            path.chmod(0o755)
        (folder / "tests").symlink_to(tree / "tests")
        return str(script)

    @staticmethod
    def hand_over(path):
        """Gives RAP's user a file or a tree that the benchmark has created. Returns the path."""
        if os.geteuid() == 0:
            subprocess.run(["chown", "-hR", f"{USER}:", path], check=True)
        return path

    def token_file(self, text):
        return self.hand_over(super().token_file(text))

    def pids(self):
        """The running nodes and clients, with their background processes."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if pathlib.Path(program_of(pid)).match(f"{self.programs}/*/bin/rap"):
                    found.append(int(pid))
        return found

    def udp_buffers(self, pid):
        """The receive and send buffer of each UDP socket. Only root sees a socket's process, so other users go by the nodes' ports."""
        if os.geteuid() == 0:
            enter, marks = ["nsenter", "--target", str(pid), "--net"], [f"pid={pid},"]
        else:
            enter, marks = [], [f":{n.port} " for n in self.processes if n.process and n.process.pid == pid]
        sockets = subprocess.run([*enter, "ss", "-uanmpO"], capture_output=True, text=True, check=False).stdout.splitlines()
        return [tuple(map(int, re.search(r"\brb(\d+),.*\btb(\d+)", s).groups())) for s in sockets if any(m in s for m in marks)]

    def verify(self):
        """Prints what the kernel reports about the running processes, and fails if they have more than the packages give them."""
        uids, buffers = set(), []
        for pid in self.pids():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                status = pathlib.Path(f"/proc/{pid}/status").read_text()
                uid, capabilities = (re.search(rf"^{field}:\t(\w+)", status, re.MULTILINE)[1] for field in ("Uid", "CapEff"))
                lib.expect(uid != "0" and int(capabilities, 16) == 0, "RAP runs without privileges", uid, capabilities)
                uids.add(uid)
                buffers += self.udp_buffers(pid)
        lib.expect(buffers, "a running node has a UDP socket")
        receive, send = map(max, zip(*buffers))
        lib.expect(max(receive, send) <= SOCKET_BUFFER_BYTES, "RAP's socket buffers are within the stock limit", buffers)
        print(f"as shipped: uid {', '.join(sorted(uids))}, UDP buffers of {receive} bytes to receive and {send} to send", flush=True)
        self.verified = True
