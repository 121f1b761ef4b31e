"""Workloads that are containers, of the engines that this machine has."""

import contextlib
import os
import re
import shutil
import signal
import subprocess

from lib import CONFLICT, DEGRADED, DENIED, OK, NotRun, expect, free_port, items, need_root, reason_of, wait_until
from api_tests import Laptop
from workload_runtime_tests import secret_store
from workload_tests import QUICK, apply, cluster, end_all, manifest, on, own_folder, parents, wait_state

# What a tiny system says to engines that may not raise limits, as in a container themselves.
LIMITS = ("nofile=1024:1024", "nproc=1000:1000")


def tiny_image(env, import_it):
    """A system with busybox and nothing else, made here."""
    shell = shutil.which("busybox")
    if shell is None or b"interpreter" in subprocess.run(["file", shell], capture_output=True, check=True).stdout:
        return False
    root = os.path.join(env.folder, "image")
    os.makedirs(os.path.join(root, "bin"))
    shutil.copy(shell, os.path.join(root, "bin/busybox"))
    for name in ("sh", "sleep", "echo", "cat", "touch"):
        os.symlink("busybox", os.path.join(root, "bin", name))
    os.makedirs(os.path.join(root, "etc"))
    with open(os.path.join(root, "etc/passwd"), "w", encoding="ascii") as f:
        f.write("root:x:0:0::/:/bin/sh\napp:x:1234:1235::/:/bin/sh\n")
    with subprocess.Popen(["tar", "-C", root, "-c", "."], stdout=subprocess.PIPE) as tar:
        return subprocess.run(import_it, stdin=tar.stdout, capture_output=True, check=False).returncode == 0


def private_podman(env):
    """The environment and the command of a podman that has its own storage."""
    conf, storage = (os.path.join(env.folder, name) for name in ("containers.conf", "storage.conf"))
    with open(conf, "w", encoding="ascii") as f:
        # Its locks and marks are one host's: another test may have a podman, too.
        f.write(f"[containers]\ndefault_ulimits = {list(LIMITS)}\n[engine]\nruntime = 'runc'\nlock_type = 'file'\n"
                f"tmp_dir = '{env.folder}/podman-tmp'\n".replace("'", '"'))
    with open(storage, "w", encoding="ascii") as f:
        f.write(f'[storage]\ndriver = "vfs"\nrunroot = "{env.folder}/podman-run"\ngraphroot = "{env.folder}/podman"\n')
    files = {"CONTAINERS_CONF": conf, "CONTAINERS_STORAGE_CONF": storage}
    return files | {"RAP_CONTAINERS": "podman"}, ["env", *(f"{k}={v}" for k, v in files.items()), "podman"]


def podman(env):
    """The environment that it needs here, and how it is called; None: it runs nothing on this machine."""
    say, command = private_podman(env)
    works = shutil.which("podman") and tiny_image(env, [*command, "import", "-", "rap-tiny:1"])
    return (say, command) if works else None


def docker(env):
    """The same, with a daemon of its own."""
    at = os.path.join(env.folder, "docker")
    os.makedirs(at)
    command = ["docker", "-H", f"unix://{at}/sock"]
    if not shutil.which("dockerd"):
        return None
    daemon = subprocess.Popen(  # pylint: disable=consider-using-with
        ["dockerd", "--data-root", f"{at}/data", "--exec-root", f"{at}/exec", "-H", f"unix://{at}/sock", "--pidfile", f"{at}/pid",
         "--iptables=false", "--ip6tables=false", "--bridge=none", "--storage-driver=vfs",
         *(f"--default-ulimit={limit}" for limit in LIMITS)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def end():
        daemon.terminate()
        daemon.wait()
        subprocess.run(["umount", f"{at}/exec/netns/default"], capture_output=True, check=False)  # it leaves that one
    env.at_end.append(end)
    wait_until(lambda: daemon.poll() is not None or subprocess.run([*command, "info"], capture_output=True, check=False).returncode == 0,
               "the daemon")
    works = daemon.poll() is None and tiny_image(env, [*command, "import", "-", "rap-tiny:1"])
    return ({"DOCKER_HOST": f"unix://{at}/sock", "RAP_CONTAINERS": "docker"}, command) if works else None


def removing(container):
    """Whether some process is about to remove it."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as f:
            command = f.read()
            if b"rm --force" in command and container.encode() in command:
                return True
    return False


def containers_run(env, engine):
    found = engine(env)
    if found is None:
        raise NotRun(f"{engine.__name__} runs no container on this machine")
    say, command = found
    c = cluster(env, nodes=1)
    c.n1.stop()
    c.n1.environment = say
    c.n1.start()

    def names():
        return subprocess.run([*command, "ps", "-a", "--format", "{{.Names}}"], capture_output=True, text=True, check=True).stdout.split()
    apply(env, c.a1, "name: box\nimage: rap-tiny:1\nrun: [/bin/sh, -c, 'echo $GREETING; touch /data/seen; exec sleep 1000']\n"
                     "env: {GREETING: hello}\nstop: 1s\nnodes: n1\n---\n"
                     "name: brief\nimage: rap-tiny:1\nrun: [/bin/sh, -c, 'exit 5']\nrestart: never\nnodes: n1\n")
    wait_state(c.a1, "box", "running")
    wait_until(lambda: "hello" in c.a1.cli("workload", "logs", "box").json["text"], "its lines")
    expect(os.path.exists(os.path.join(own_folder(c.n1, "box", c.a1), "data/seen")), "its directory is /data")
    expect(wait_state(c.a1, "brief", "failed")["last_exit"]["code"] == 5, "the container's own exit code")
    apply(env, c.a1, "name: asked\nimage: rap-tiny:1\nrun: [/bin/sh, -c, 'until [ -e /data/go ]; do sleep 0.1; done; exit 6']\n"
                     "ready: [/bin/echo]\nprobe: {timeout: 20s}\nrestart: never\nnodes: n1\n")
    wait_state(c.a1, "asked", "running")
    with open(os.path.join(own_folder(c.n1, "asked", c.a1), "data/go"), "w", encoding="ascii"):
        pass
    seen = wait_until(lambda: on(c.a1, "asked")["last_exit"], "its end")
    expect(seen["code"] == 6, "and not that of a command that asked it", seen)
    was = wait_until(lambda: len(names()) == 1 and names(), "the other to be cleared up")
    c.n1.kill9()
    c.n1.start()
    expect(names() == was, "it outlives the agent", was, names())
    parent, = parents(env)
    os.kill(parent, signal.SIGKILL)  # the next parent takes its place
    wait_until(lambda: parents(env) not in ([], [parent]) and names() == was, "one container again, and not two")
    # As the first process of a container sleep ignores TERM.
    c.a1.ok("workload", "delete", "box")
    wait_until(lambda: not parents(env), "its parent to end")
    expect(not removing(was[0]), "a service manager ends what is left of a parent that is gone")
    wait_until(lambda: not names(), "nothing to be left")


def command_lines():
    found = b""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as f:
            found += f.read()
    return found


def image_conventions_apply(env, engine):
    found = engine(env)
    if found is None:
        raise NotRun(f"{engine.__name__} runs no container on this machine")
    variables, command = found
    context = os.path.join(env.folder, "context")
    os.mkdir(context)
    with open(os.path.join(context, "Dockerfile"), "w", encoding="ascii") as f:
        f.write('FROM rap-tiny:1\nUSER app\nSTOPSIGNAL SIGINT\nENTRYPOINT ["/bin/echo"]\n')
    subprocess.run([*command, "build", "--force-rm", "--tag", "rap-app:1", context], capture_output=True, check=True)
    password = os.urandom(12).hex()
    store = secret_store(env, {"workloads/db/password": password.encode() + b"\n"})
    shared = os.path.join(env.folder, "shared")
    os.mkdir(shared)
    os.chmod(shared, 0o777)
    c = env.cluster(authorities=1, nodes=0, run_args=(*QUICK, "--secrets-dir", store))
    env.at_end.append(lambda: end_all(env))
    c.a1.stop()
    c.a1.environment = variables
    c.a1.start()
    # The image is on the host, but its registry does not exist.
    port = free_port()
    subprocess.run([*command, "tag", "rap-tiny:1", f"127.0.0.1:{port}/tiny:1"], check=True)
    apply(env, c.a1, f"""
name: db
image: rap-app:1
entrypoint: [/bin/sh, -c]
run:
- |
  trap 'echo clean shutdown; exit 0' INT
  echo "$PASSWORD" | cat - /run/secrets/password /etc/db/key /etc/db.conf > /data/seen
  touch /shared/new 2>/dev/null || echo read-only > /dev/stdout
  while :; do sleep 0.1; done
secrets: {{password: password, /etc/db/key: password}}
secret_env: {{PASSWORD: password}}
files: {{/etc/db.conf: 'data ${{RAP_DATA_DIR}}'}}
mounts: ['{shared}:/shared']
nodes: a1
---
name: numeric
image: rap-tiny:1
user: "1000:1001"
run: [/bin/touch, /data/file]
restart: never
nodes: a1
---
name: device
image: rap-tiny:1
run: [/bin/busybox, mknod, /data/null, c, "1", "3"]
restart: never
nodes: a1
---
name: absent
image: localhost/absent:1
pull: never
restart: never
nodes: a1
---
name: fresh
image: 127.0.0.1:{port}/tiny:1
pull: always
run: [/bin/echo]
restart: never
nodes: a1
""")
    wait_state(c.a1, "db", "unapproved", "a1")
    c.a1.ok("workload", "approve", "db", "--digest", c.a1.get("/v1/workloads/db")["digest"])
    wait_until(lambda: "read-only" in c.a1.get("/v1/workloads/db/logs")["text"], "the container to start", 60)
    folder = own_folder(c.a1, "db", c.a1)
    with open(os.path.join(folder, "data/seen"), encoding="ascii") as f:
        expect(f.read() == 3 * f"{password}\n" + "data /data", "the container has its secrets and its file")
    expect(os.stat(os.path.join(folder, "data")).st_uid == 1234, "the image's user owns /data")
    expect(os.stat(folder).st_mode & 0o7 == 0, "a host user with the same uid cannot reach the data")
    expect(password.encode() not in command_lines(), "no command line contains the secret")
    c.a1.ok("workload", "stop", "db")
    seen = wait_state(c.a1, "db", "stopped", "a1")
    expect("clean shutdown" in c.a1.get("/v1/workloads/db/logs")["text"] and not seen["detail"], "STOPSIGNAL applies", seen)
    wait_state(c.a1, "numeric", "finished", "a1")
    made = os.stat(os.path.join(own_folder(c.a1, "numeric", c.a1), "data/file"))
    expect((made.st_uid, made.st_gid) == (1000, 1001), "the manifest's user writes to /data", made)
    ended = wait_until(lambda: on(c.a1, "device", "a1")["last_exit"], "mknod to exit", 60)
    expect(ended["code"] == 1, "a container without privileges cannot create a device file", ended)
    for name, reason in (("absent", "pull: never"), ("fresh", "cannot pull image")):
        seen = wait_state(c.a1, name, "failed", "a1")
        expect(reason in seen["detail"] and seen["last_exit"]["reason"] == "could not start", "the pull policy applies", seen)


def test_workload_container_of_podman_follows_image_conventions(env):
    need_root()
    image_conventions_apply(env, podman)


def test_workload_container_of_docker_follows_image_conventions(env):
    need_root()
    image_conventions_apply(env, docker)


def test_workload_in_a_container_of_podman(env):
    need_root()
    containers_run(env, podman)


def test_workload_replaces_a_container_that_podman_has_half_removed(env):
    need_root()
    found = podman(env)
    if found is None:
        raise NotRun("podman runs no container on this machine")
    variables, command = found
    c = cluster(env, nodes=1)
    c.n1.stop()
    c.n1.environment = variables
    c.n1.start()

    def engine(*args, check=True):
        return subprocess.run([*command, *args], capture_output=True, text=True, check=check)
    apply(env, c.a1, "name: box\nimage: rap-tiny:1\nrun: [/bin/sleep, '1000']\nstop: 0s\nnodes: n1\n")
    wait_state(c.a1, "box", "running")
    name, = engine("ps", "--format", "{{.Names}}").stdout.split()
    c.a1.ok("workload", "stop", "box")
    wait_until(lambda: not parents(env), "the supervisor to exit")
    # podman deletes a container's storage before its own record, and can be killed between the two.
    engine("create", "--name", name, "--network=host", "rap-tiny:1", "/bin/echo")
    with open(os.path.join(env.folder, "podman/vfs-containers/containers.json"), "w", encoding="ascii") as f:
        f.write("[]")
    expect(engine("container", "inspect", name, check=False).returncode != 0, "podman cannot inspect the container")
    c.a1.ok("workload", "start", "box")
    wait_state(c.a1, "box", "running")
    c.a1.ok("workload", "delete", "box")
    wait_until(lambda: not parents(env), "the supervisor to exit")
    expect(engine("ps", "--all", "--quiet").stdout == "", "no container is left")


def test_workload_in_a_container_of_docker(env):
    need_root()
    containers_run(env, docker)


def test_workload_without_an_engine_is_degraded_and_says_so(env):
    c = cluster(env, nodes=1)
    c.n1.stop()
    c.n1.environment = {"RAP_CONTAINERS": "none"}
    c.n1.start()
    apply(env, c.a1, "name: box\nimage: nginx\nnodes: n1\n")
    seen = wait_state(c.a1, "box", "degraded")
    expect("neither podman nor docker" in seen["detail"], "the reason", seen)


def test_workload_with_privileges_runs_once_a_second_person_has_approved_just_that(env):
    need_root()
    found = podman(env)
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=(*QUICK, "--api", f"127.0.0.1:{port}"))
    env.at_end.append(lambda: end_all(env))
    c.a1.stop()
    c.a1.environment = found[0] if found else {"RAP_CONTAINERS": "none"}
    c.a1.start()
    ana, ben = (Laptop(env, name=name).log_in(c.a1, f"127.0.0.1:{port}", name, "--role", "platform_admin") for name in ("ana", "ben"))
    text = "name: box\nimage: rap-tiny:1\nprivileges: [NET_ADMIN]\nrun: [/bin/sh, -c, '%s; exec sleep 1000']\nnodes: a1\nstop: 1s\n"
    told = ana.rap("workload", "apply", manifest(env, text % "cat /proc/self/status"))
    command = re.search(r"ana requested privileges, .*`rap (workload approve box --digest ([0-9a-f]{32}))`", told.out)
    expect(told.rc == DEGRADED and command, "who waits for whom, and what comes next", told)
    expect(command[0] in ben.rap("workload", "show", "box").out, "the second person sees the same")
    refused = ana.rap(*command[1].split(), "-o", "json")
    expect(refused.rc == DENIED and reason_of(refused) == "second_approver_required", "not who asked", refused)
    # Another place, or another manifest, is another thing.
    ana.rap("workload", "apply", manifest(env, text.replace("nodes: a1", "nodes: all") % "cat /proc/self/status"))
    refused = ben.rap(*command[1].split(), "-o", "json")
    expect(refused.rc == CONFLICT and reason_of(refused) == "workload_digest_mismatch", "what was looked at, and nothing else", refused)
    expect(on(c.a1, "box", "a1")["state"] == "unapproved" and not parents(env), "it runs nowhere", on(c.a1, "box", "a1"))
    ana.rap("workload", "apply", manifest(env, text % "cat /proc/self/status"))
    ben.ok(*command[1].split())
    event, = items(c.a1.cli("audit", "list", "--event-type", "workload_approved"))
    expect(event["actor_id"] == "user:ben" and event["details"]["digest"].startswith(command[2]) and "NET_ADMIN" in event["details"]["manifest"],
           "who approved what", event)
    if found is None:
        env.skip_part("running container", "podman cannot run a container on this machine")
        wait_state(c.a1, "box", "degraded", "a1")
        return
    seen = wait_state(c.a1, "box", "running", "a1")
    expect("approved: NET_ADMIN" in seen["layers"], "what it has", seen)
    said = wait_until(lambda: re.search(r"CapEff:\s*(\w+)", c.a1.cli("workload", "logs", "box").json["text"]), "its lines")
    expect(int(said[1], 16) & 1 << 12, "it may change the network", said)
    # The same again needs nobody; a line more does, and what ran ends.
    expect(ana.rap("workload", "apply", manifest(env, text % "cat /proc/self/status")).rc == OK, "it stays approved")
    ana.rap("workload", "apply", manifest(env, text % "id"))
    wait_until(lambda: not parents(env), "what was approved to end")
    wait_state(c.a1, "box", "unapproved", "a1")
    expect(not parents(env), "the unapproved manifest does not run", parents(env))
