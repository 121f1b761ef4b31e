"""The client as one archive (packaging/archive), on a system that has nothing but a C library: this one's, or that of another
distribution, whose root directory RAP_OTHER_ROOT names."""

import os
import re
import shutil
import subprocess

from computer_tests import Computer, served
from lib import expect, need_root
from services import talk

HERE = os.path.dirname(os.path.abspath(__file__))
SOMEBODY = 4711
INTO = """
for folder in proc dev "$2"; do mount --rbind "/$folder" "$1/$folder"; done
root=$1
shift 2
exec chroot --userspec=%d:%d "$root" "$@"
""" % (SOMEBODY, SOMEBODY)


def bare_system(root):
    """The C library, and the files that it reads."""
    other = os.environ.get("RAP_OTHER_ROOT")
    if other:
        shutil.copytree(f"{other}/lib64", f"{root}/lib64", symlinks=False)
    else:
        files = subprocess.run(["dpkg", "-L", "libc6"], capture_output=True, text=True, check=True).stdout.split("\n")
        for path in (f for f in files if re.search(r"\.so[.0-9]*$", f) and "gconv" not in f):
            os.makedirs(root + os.path.dirname(path), exist_ok=True)
            shutil.copy(path, root + path)
        os.makedirs(f"{root}/lib64", exist_ok=True)
        shutil.copy("/lib64/ld-linux-x86-64.so.2", f"{root}/lib64")
    for folder in ("etc", "proc", "dev", "opt"):
        os.makedirs(f"{root}/{folder}")
    with open(f"{root}/etc/passwd", "w", encoding="ascii") as f:
        f.write(f"ana:x:{SOMEBODY}:{SOMEBODY}::/:/bin/sh\n")


def test_the_archive_needs_nothing_but_a_c_library_and_no_root(env):
    need_root()
    build = os.path.dirname(os.path.realpath(env.rap))
    expect(os.path.exists(f"{build}/portable/rap"), "it is built: cmake --build build --target rap-portable man")
    c, port, *_ = served(env)
    root = os.path.join(env.folder, "root")
    os.makedirs(root)
    bare_system(root)
    subprocess.run([f"{HERE}/../../packaging/archive", env.folder, build], check=True, capture_output=True)
    name = f"rap-client-{os.uname().machine}"
    subprocess.run(["tar", "-C", f"{root}/opt", "-xzf", f"{env.folder}/{name}.tar.gz"], check=True)
    ana = Computer(env, program=f"/opt/{name}/bin/rap")
    os.makedirs(root + ana.home)
    os.chown(ana.home, SOMEBODY, SOMEBODY)
    ana.prefix = ["unshare", "--mount", "sh", "-euc", INTO, "-", root, ana.home[1:]]
    ana.log_in(c.a1, port, "ana", "echo")
    p = ana.start("connect", "echo", "--stdio")
    expect(talk(p) == b"hello\n", "what was granted answers", p.poll())
    node, = ana.nodes()
    expect(os.stat(f"/proc/{node}").st_uid == SOMEBODY, "their node is theirs")
    with open(f"/proc/{node}/maps", encoding="ascii") as f:
        used = {line.split()[5] for line in f if ".so" in line}
    print(f"    C library: {sorted(p for p in used if 'libc.so' in p)}, {len(used)} libraries")
    p.stdin.close()
    p.wait(20)
    refused = ana.rap("init", "--cluster", "x", "--listen", "127.0.0.1:7400", "--data-dir", f"{ana.home}/x")
    expect("install the package rap instead" in refused.err, "and it says what it cannot be", refused)
