"""Workloads whose programs come from signed releases."""

import io
import os
import shutil
import signal
import tarfile

from lib import CONFLICT, DEGRADED, NOT_FOUND, OK, expect, need_root, reason_of, run_rap, wait_until
from recovery_tests import backup, owner_copy
from releasing import Signers
from workload_tests import alive, apply, cluster, manifest, on, parents

# The program logs its release and its data. The migration appends its version to the data.
RUN = '#!/bin/sh\necho "$RAP_RELEASE has $(cat "$RAP_DATA_DIR/schema")"\n%s\n'
MIGRATE = '#!/bin/sh\nprintf "[%s]" >> "$RAP_DATA_DIR/schema"\n%s\n'
SHOP = "name: shop\nrelease: shop@%s\nrun: [./bin/shop]\nmigrate: [./bin/migrate]\nnodes: %s\n"


def archive(env, version, run="exec sleep infinity", migrate="", check="", link=None):
    path = os.path.join(env.folder, f"shop-{version}.tar.gz")
    with tarfile.open(path, "w:gz") as tar:
        for name, text in (("bin/shop", RUN % run), ("bin/migrate", MIGRATE % (version, migrate)),
                           ("bin/check", "#!/bin/sh\n" + check)):
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(text), 0o755
            tar.addfile(info, io.BytesIO(text.encode()))
        if link is not None:
            info = tarfile.TarInfo("link")
            info.type, info.linkname = tarfile.SYMTYPE, link
            tar.addfile(info)
    return path


def release(signers, version, *options, **scripts):
    signers.release(archive(signers.env, version, **scripts), version, "--component", "shop", *options)


def wait_update(via, state, version, node="n1"):
    def reached():
        now = on(via, "shop", node)
        return now if now.get("current") and (now["update_state"], now["release"]) == (state, f"shop@{version}") else None
    return wait_until(reached, f"shop@{version} to be {state} on {node}", 60)


def wait_log(via, line, count=1, node="n1"):
    def logged():
        log = via.get(f"/v1/workloads/shop/logs?node={node}")["text"]
        expect(log.splitlines().count(line) == count, "the end of the log", log[-1000:])
        return True
    wait_until(logged, f"{count} times {line!r}")


def stored(node):
    folder = os.path.join(node.dir, "update", "files")
    return [os.path.join(folder, f) for f in (os.listdir(folder) if os.path.isdir(folder) else []) if "." not in f]


def test_workload_release_runs_on_three_nodes_from_a_cache_and_only_if_signed(env):
    c = cluster(env, nodes=3)
    signers = Signers(env, c)
    c.a1.ok("node", "role", "add", "n1", "update-cache")
    path = archive(env, "2.1")

    r = c.a1.cli("release", "sign", path + ".release", archive(env, "0", link="../../etc"), "--component", "shop",
                 "--version", "0", "--key", signers.keys[0])
    expect(r.rc != OK and "lead out of the release" in r.err, "an unsafe archive is not signed", r)
    signed = signers.sign(path, "2.1", "--component", "shop", keys=signers.keys[:1])
    r = c.a1.cli("release", "add", signed)
    expect(reason_of(r) == "release_verification_failed", "one of two signatures is not enough", r)
    r = c.a1.cli("release", "sign", signed, "--no-downgrade", "--key", signers.keys[1])
    expect(r.rc == CONFLICT, "a later signer cannot change the release", r)
    signers.sign(path, "2.1", keys=signers.keys[1:])
    with open(path, "rb") as f:
        changed = bytearray(f.read())
    changed[4] ^= 1  # the time in the gzip header, so the archive still unpacks
    with open(path + ".changed", "wb") as f:
        f.write(changed)
    r = c.a1.cli("release", "add", signed, path + ".changed")
    expect(r.rc == CONFLICT and "signed checksum" in r.err, "a changed byte is refused", r)
    c.a1.ok("release", "add", signed, path)
    r = c.a1.cli("rollout", "start", "shop@2.1")
    expect(reason_of(r) == "release_is_of_component", "it is no program for nodes", r)

    # Only the cache has the archive from here on, so it alone can serve the other nodes.
    wait_until(lambda: stored(c.n1), "the cache to fetch the archive")
    os.unlink(*stored(c.a1))
    c.a1.ok("cluster", "update", "--workloads", "signed")
    expect(c.a1.ok("cluster", "show")["workloads"] == "signed", "the policy is shown")
    r = c.a1.cli("workload", "apply", manifest(env, "name: other\nrun: sleep 1\nnodes: n1\n"))
    expect(reason_of(r) == "workload_not_signed", "an unsigned workload is refused", r)
    expect(c.a1.cli("workload", "apply", manifest(env, SHOP % ("current", "n1"))).rc == NOT_FOUND, "the channel is empty")
    c.a1.ok("release", "channel", "shop@2.1", "current")
    apply(env, c.a1, SHOP % ("current", "[n1, n2, n3]"))
    for node in ("n1", "n2", "n3"):
        wait_update(c.a1, "running", "2.1", node)
        wait_log(c.a1, "shop@2.1 has [2.1]", node=node)

    # A node checks its own copy too: it replaces a changed one, and never unpacks it.
    release(signers, "2.2")
    c.n2.stop()
    good, = set(map(os.path.basename, wait_until(lambda: len(stored(c.n1)) == 2 and stored(c.n1), "the cache"))) - set(
        map(os.path.basename, stored(c.n2)))
    shutil.copy(archive(env, "6.6"), os.path.join(c.n2.dir, "update", "files", good))
    c.n2.start()
    apply(env, c.a1, SHOP % ("2.2", "[n2]"))
    wait_log(c.a1, "shop@2.2 has [2.1][2.2]", node="n2")
    running = wait_update(c.a1, "running", "2.2", "n2")

    # A block keeps the release from new nodes, and stops no program.
    c.a1.ok("group", "create", "shops")
    apply(env, c.a1, SHOP % ("2.2", "[n2]") + "group: shops\n")
    c.a1.ok("release", "block", "shop@2.2", "--reason", "broken")
    r = c.a1.cli("workload", "apply", manifest(env, SHOP % ("2.2", "all")))
    expect(reason_of(r) == "workload_release_blocked", "a blocked release is not applied", r)
    events = c.a1.get("/v1/audit?names=true&order=newest")["items"]
    expect([e["subject_name"] for e in events if e["event_type"] == "release_blocked"] == ["shop@2.2"], "the audit log", events)
    c.a1.ok("node", "set", "n3", "--group", "shops")
    refused = wait_until(lambda: (i := on(c.a1, "shop", "n3")).get("update_state") == "failed" and i, "n3 to refuse")
    expect("the release is blocked" in refused["detail"], "the reason is reported", refused)
    expect(on(c.a1, "shop", "n2")["pid"] == running["pid"], "n2 keeps running it", on(c.a1, "shop", "n2"))


def test_workload_release_is_migrated_rolled_back_and_fenced(env):
    c = cluster(env, nodes=1)
    signers = Signers(env, c, count=1, need=1)
    gate = os.path.join(env.folder, "gate")
    release(signers, "1")
    release(signers, "2", migrate="exit 3")
    # Until the gate exists, the migration leaves a process behind that keeps writing.
    release(signers, "3", migrate=f'test -e {gate} && exit\nsetsid sh -c \'echo $$ > {gate}.pid; while :; do '
                                  'printf x >> "$RAP_DATA_DIR/schema"; sleep 0.01; done\' &\nwait')
    release(signers, "4", "--no-downgrade", run="exit 1")
    release(signers, "5", "--upgrade-from", "4")
    apply(env, c.a1, SHOP % ("1", "n1"))
    first = wait_update(c.a1, "running", "1")

    apply(env, c.a1, SHOP % ("5", "n1"))
    refused = wait_update(c.a1, "failed", "1")
    expect("upgrade from shop@1" in refused["detail"] and refused["pid"] == first["pid"], "version 1 keeps running", refused)
    r = run_rap(env.rap, "workload", "apply", manifest(env, SHOP % ("2", "n1")), "--data-dir", c.a1.dir)
    expect(r.rc == DEGRADED, "`apply` reports the failure", r)
    failed = wait_update(c.a1, "rolled_back", "1")
    expect("the migration exited with status 3" in failed["detail"], "the reason is reported", failed)
    wait_log(c.a1, "shop@1 has [1]", 2)

    def begin_migration():
        apply(env, c.a1, SHOP % ("3", "n1"))
        wait_until(lambda: os.path.exists(gate + ".pid") and os.path.getsize(gate + ".pid") > 0, "the migration to begin")
        wait_update(c.a1, "migrating", "1")
        with open(gate + ".pid", encoding="ascii") as f:
            os.unlink(gate + ".pid")
            return int(f.read())
    writer = begin_migration()
    apply(env, c.a1, SHOP % ("1", "n1"))
    wait_log(c.a1, "shop@1 has [1]", 3)
    expect(not alive(writer), "another manifest cancels the migration")
    writer = begin_migration()
    with open(gate, "w", encoding="ascii"):
        pass
    c.n1.kill9()
    os.kill(min(parents(env), key=lambda pid: len(ancestors(pid))), signal.SIGKILL)  # the supervisor, not its helper
    c.n1.start()
    wait_update(c.a1, "running", "3")
    wait_log(c.a1, "shop@3 has [1][3]")
    expect(not alive(writer), "no process of the interrupted migration is left")

    # The rollout returns the node to version 3, which version 4 forbids.
    c.a1.ok("workload", "apply", manifest(env, SHOP % ("4", "n1")), "--rollout")
    wait_until(lambda: c.a1.get("/v1/rollouts/shop")["status"] == "halted", "the rollout to halt", 60)
    fenced = wait_update(c.a1, "fenced", "4")
    expect(fenced["state"] == "degraded" and fenced["pid"] == 0, "nothing runs", fenced)
    shown = run_rap(env.rap, "workload", "show", "shop", "--data-dir", c.a1.dir).out
    expect("shop@4" in shown and "fenced" in shown, "the table has the release and its state", shown)
    apply(env, c.a1, SHOP % ("5", "n1"))
    wait_log(c.a1, "shop@5 has [1][3][4][5]")
    wait_log(c.a1, "shop@3 has [1][3]")

    # A backup has the releases, but an archive must be uploaded again.
    release(signers, "6")
    file, owner = os.path.join(env.folder, "backup"), owner_copy(c)
    backup(c.a1, file)
    c.a1.kill9()
    shutil.rmtree(c.a1.dir)
    c.a1.ok("authority", "restore", file, "--listen", c.a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    c.a1.start()
    apply(env, c.a1, SHOP % ("6", "n1"))
    waiting = wait_until(lambda: (i := wait_update(c.a1, "downloading", "5"))["detail"] and i, "the node to miss the archive")
    expect("no node has this release file" in waiting["detail"] and alive(waiting["pid"]), "version 5 keeps running", waiting)
    c.a1.ok("release", "add", os.path.join(env.folder, "6.release"), os.path.join(env.folder, "shop-6.tar.gz"))
    wait_log(c.a1, "shop@6 has [1][3][4][5][6]")


def ancestors(pid):
    found = []
    while pid > 1:
        with open(f"/proc/{pid}/stat", encoding="ascii") as f:
            pid = int(f.read().rsplit(")", 1)[1].split()[1])
        found.append(pid)
    return found


def test_workload_release_of_another_user_rolls_back_with_its_secrets(env):
    """The first release replaces a program of the host, which has a secret that the release's manifest does not name."""
    need_root()
    folder = env.outside_folder()
    secrets = os.path.join(env.folder, "secrets")
    os.makedirs(os.path.join(secrets, "workloads/shop"), 0o700)
    for name in ("old", "new"):
        with open(os.open(os.path.join(secrets, "workloads/shop", name), os.O_CREAT | os.O_WRONLY, 0o600), "w") as f:
            f.write(name + " secret")
    c = cluster(env, nodes=1)
    c.n1.stop()
    c.n1.environment = {"RAP_WORKLOAD_DIR": folder}
    c.n1.start(args=("--secrets-dir", secrets))
    signers = Signers(env, c, count=1, need=1)
    release(signers, "1", run='echo "$(id -un) with $KEY"; touch file; stat -c "owner %U" .; exit 1')
    apply(env, c.a1, "name: shop\nnodes: n1\nuser: nobody\nsecret_env: {KEY: old}\n"
                     "run: [/bin/sh, -c, 'printf [0] >> schema; echo \"$KEY $(cat schema)\"; exec sleep infinity']\n")
    wait_log(c.a1, "old secret [0]")
    apply(env, c.a1, SHOP % ("1", "n1") + "user: nobody\nsecret_env: {KEY: new}\n")
    wait_log(c.a1, "old secret [0][0]")
    log = c.a1.get("/v1/workloads/shop/logs")["text"]
    for line in ("shop@1 has [0][1]", "nobody with new secret", "'file': Permission denied", "owner root"):
        expect(line in log, "the release ran as its user, in a read-only directory", line, log)
