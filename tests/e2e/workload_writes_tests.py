"""`writes` makes everything else read-only, including the attributes of files."""

import contextlib
import json
import os
import shutil
import subprocess

import file_changes
from lib import expect, need_root, wait_until
from refusing import refusing
from workload_runtime_tests import log_of, wait_detail
from workload_tests import Spawner, apply, cluster, wait_state

PYTHON = "/usr/bin/python3"
AS_NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
# As under systemd, mounts propagate from this namespace to its copies.
SHARED_MOUNTS = ["unshare", "--mount", "sh", "-ec", 'mount --make-rshared /; exec "$@"', "-"]


def public_folder(env):
    folder = env.outside_folder()
    os.chmod(folder, 0o755)
    return folder


def restart(node, prefix=(), **environment):
    node.stop()
    node.prefix, node.environment = list(prefix), environment
    node.start()


def use_unprivileged_supervisors(env, node, folder, prefix):
    """As with the package, the supervisors of this node are not root."""
    workloads = make_directory(folder, "unprivileged", "nobody")
    spawner = Spawner(env)
    spawner.command = [*prefix, shutil.copy(spawner.command[0], folder)]
    restart(node, RAP_WORKLOAD_DIR=workloads, RAP_WORKLOAD_SPAWNER=spawner.path)
    return spawner


def deploy(env, via, name, user, node, **keys):
    apply(env, via, json.dumps({"name": name, "user": user, "nodes": [node], **keys}))
    if user == "root":
        via.ok("workload", "approve", name, "--digest", via.get(f"/v1/workloads/{name}")["digest"])


def make_directory(parent, name, user):
    """The directory contains one file, which has the same owner."""
    path = os.path.join(parent, name)
    os.mkdir(path)
    with open(f"{path}/file", "w", encoding="ascii") as f:
        f.write("original")
    with contextlib.suppress(OSError):  # The file system may lack extended attributes.
        os.setxattr(f"{path}/file", "user.test", b"original")
    for owned in (path, f"{path}/file"):
        shutil.chown(owned, user, "root" if user == "root" else "nogroup")
    return path


def state_of(path):
    s = os.stat(path)
    return s.st_mode, s.st_uid, s.st_gid, s.st_size, s.st_mtime_ns, s.st_ctime_ns


def mounts_of(pid):
    with open(f"/proc/{pid}/mountinfo", encoding="utf-8") as f:
        return [line.split()[4] for line in f]


def doctor_warns(node):
    return "workload_unconfined" in node.cli("doctor").out


def check_changes(env, via, folder, name, user, node):
    """Compares what the workload can change with what its user can change outside a sandbox."""
    own = make_directory(folder, name, user)
    control, outside, listed, single = (make_directory(own, part, user) for part in ("control", "outside", "listed", "single"))
    os.symlink(listed, f"{own}/link")
    as_user = [] if user == "root" else AS_NOBODY
    neighbour = subprocess.Popen([*as_user, "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE, preexec_fn=env.child_setup)
    env.helpers.append(neighbour)
    with neighbour.stdout:
        neighbour.stdout.readline()
    command = [PYTHON, "-IS", f"{folder}/file_changes.py", str(neighbour.pid)]
    possible, = json.loads(subprocess.check_output([*as_user, *command, f"{control}/file"], cwd=control))
    expect({"write", "chmod", "chown", "utimes", "indirect: link", "indirect: /proc/PID/root"} <= set(possible), "the changes work", possible)
    direct = [kind for kind in possible if not kind.startswith("indirect")]
    before = state_of(f"{outside}/file")

    for kind, writes, inside in (("none", [], []), ("some", [f"{own}/link", "/dev/stdout", f"{single}/file"], [f"{listed}/file", f"{single}/file"])):
        run = [*command, f"{outside}/file", "relative", "${RAP_DATA_DIR}/absolute", *inside]
        deploy(env, via, f"{name}-{kind}", user, node, restart="never", writes=writes, run=run)
        seen = wait_state(via, f"{name}-{kind}", "finished", node)
        expect("restricted writes, read-only mounts" in seen["layers"], "both layers are reported", seen)
        changed, *allowed = json.loads(log_of(via, f"{name}-{kind}"))
        expect(not changed and state_of(f"{outside}/file") == before, "nothing changes outside", name, kind, changed)
        expect(all(set(direct) <= set(done) for done in allowed), "every change works inside", name, kind, direct, allowed)


def test_workload_changes_no_attribute_outside_its_writable_paths(env):
    need_root()
    folder = public_folder(env)
    shutil.copy(file_changes.__file__, folder)
    c = cluster(env, nodes=1)
    restart(c.a1, SHARED_MOUNTS, RAP_WORKLOAD_DIR=make_directory(folder, "privileged", "root"))
    spawner = use_unprivileged_supervisors(env, c.n1, folder, AS_NOBODY)
    for name, user, node in (("root", "root", "a1"), ("switched", "nobody", "a1"), ("packaged", "nobody", "n1")):
        check_changes(env, c.a1, folder, name, user, node)

    listed, outside = f"{folder}/root/listed", f"{folder}/root/outside"
    for path in (f"{listed}/inner", f"{listed}/late", f"{outside}/late"):
        os.mkdir(path)
    script = (f"import os, time; os.rename('{listed}/file', '{listed}/inner/file'); assert os.statvfs(0).f_flag & os.ST_RDONLY; "
              "open('started', 'w'); time.sleep(600)")
    probe = f"[ -e started ] && ! chmod 0 {outside}/file && ! mknod device c 1 3"
    deploy(env, c.a1, "server", "root", "a1", writes=[listed, f"{listed}/inner"], run=[PYTHON, "-ISc", script], ready=["sh", "-c", probe])
    seen = wait_state(c.a1, "server", "running", "a1")
    expect(not seen["detail"] and not doctor_warns(c.a1), "no gap is reported", seen)
    expect(not any(path.startswith(folder) for path in mounts_of(c.a1.process.pid)), "the workload's mounts do not reach the host")
    for path in (f"{listed}/late", f"{outside}/late"):
        subprocess.run(["nsenter", "--mount", "--target", str(c.a1.process.pid), "mount", "-t", "tmpfs", "late", path], check=True)
    late = [path for path in mounts_of(seen["pid"]) if path.endswith("/late")]
    expect(late == [f"{listed}/late"], "a later mount arrives only below a writable path", late)
    spawner.close(env)


def test_workload_reports_a_host_that_cannot_enforce_its_writes(env):
    need_root()
    folder = public_folder(env)
    a1 = cluster(env, nodes=0).a1
    keys = {"writes": [], "run": ["sleep", "600"], "ready": ["true"]}

    def expect_gap(name, detail, layer):
        deploy(env, a1, name, "nobody", "a1", **keys)
        seen = wait_state(a1, name, "running", "a1")
        expect(seen["detail"] == detail, "the gap is still shown after the `ready` probe", seen)
        expect(layer not in seen["layers"] and doctor_warns(a1), "the doctor warns", seen)
        a1.ok("workload", "stop", name)
        wait_until(lambda: not a1.status()["workloads_unconfined"], "the warning to end")

    attributes = "`writes` does not protect the attributes of files"
    workloads = make_directory(folder, "privileged", "root")
    for name, host, effect, cause, layer in (
            ("container", ["setpriv", "--bounding-set=-sys_admin"], attributes,
             "read-only mounts need CAP_SYS_ADMIN (Operation not permitted)", "read-only mounts"),
            ("old-kernel", refusing("landlock_create_ruleset,absent"), "`writes` is only partly enforced",
             "this kernel has no Landlock", "restricted writes")):
        restart(a1, host, RAP_WORKLOAD_DIR=workloads)
        deploy(env, a1, f"{name}-root", "root", "a1", **keys)
        seen = wait_detail(a1, f"{name}-root", f"cannot enforce `writes` for root: {cause}")
        expect(seen["state"] == "degraded", "a root workload does not start", seen)
        a1.ok("workload", "stop", f"{name}-root")
        expect_gap(name, f"{effect}: {cause}", layer)
    # AppArmor on Ubuntu allows the namespace, but not its use.
    spawner = use_unprivileged_supervisors(env, a1, folder, [*refusing("mount"), *AS_NOBODY])
    expect_gap("ubuntu", f"{attributes}: read-only mounts need unprivileged user namespaces (Operation not permitted)", "read-only mounts")
    deploy(env, a1, "job", "nobody", "a1", writes=[], run=["true"], restart="never")
    expect(attributes in wait_state(a1, "job", "finished", "a1")["detail"], "a finished job still shows the gap")
    spawner.close(env)
