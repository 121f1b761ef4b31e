"""`rap agent run` with a join token: it joins and then runs, as a container starts it."""

import glob
import os
import subprocess

from lib import DENIED, FAILED, LIMIT, OK, USAGE, clean_env, expect, need_root, wait_until

AS_PROCESS_ONE = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


def host_with(c, name, **variables):
    """A host without a membership, whose daemon gets these variables."""
    host = c.add(name)
    host.environment = {"RAP_NAME": name, "RAP_LISTEN": host.address} | variables
    return host


def run_to_end(host, *args):
    return subprocess.run([*host.prefix, host.rap, "agent", "run", "--data-dir", host.dir, *args], capture_output=True,
                          text=True, check=False, timeout=LIMIT, env=clean_env() | host.environment)


def children(pid):
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with open(path, encoding="ascii") as f:
            found += map(int, f.read().split())
    return found


def test_first_start_joins_from_a_variable_and_later_starts_ignore_the_token(env):
    need_root()  # to read the daemon's environment
    c = env.cluster(authorities=1, nodes=0)
    token = c.token("--uses", "1")[1]["token"]
    host = host_with(c, "box", RAP_TOKEN=token + "\r\n", RAP_TOKEN_FILE="")
    host.environment["RAP_ADVERTISE"] = f"localhost:{host.port}"
    c.a1.stop()
    host.start(wait=False)
    host.wait_for_log("connecting to")
    c.a1.start()
    request = c.pending("box")
    host.wait_for_log("submitted")

    host.kill9()
    host.environment["RAP_TOKEN"] = replaced = c.token()[1]["token"]
    host.start(wait=False)
    host.wait_for_log("resuming the pending join request")
    c.approve(request)
    host.wait_ready()
    host.wait_for_log(f"listen={host.address} advertise=localhost:{host.port}")  # The variables set both addresses.
    with open(f"/proc/{host.process.pid}/environ", "rb") as f:
        environment = f.read().decode()
    expect("RAP_NAME=box" in environment and replaced[-20:] not in environment, "the token left the environment")

    identity = host.id
    for later in ({"RAP_TOKEN": "damaged"}, {"RAP_TOKEN": "", "RAP_TOKEN_FILE": "/deleted"}):
        host.stop()
        host.environment |= later
        subprocess.run(["chmod", "-R", "g+rwX", host.dir], check=True)  # as fsGroup does in Kubernetes
        expect(host.start().id == identity, "the node keeps its identity", later)
    expect(token not in (log := host.final_log()) and replaced not in log, "no token is in the log")


def test_first_start_reads_a_mounted_secret_and_reports_refusals(env):
    c = env.cluster(authorities=1, nodes=0)
    token = c.token("--uses", "1", "--auto-approve")[1]["token"]
    mount = os.path.join(env.folder, "secret")
    os.makedirs(f"{mount}/..2026")
    with open(f"{mount}/..2026/token", "w", encoding="utf-8-sig", newline="\r\n") as f:
        f.write(token + "\n")
    os.chmod(f.name, 0o644)
    os.symlink("..2026", f"{mount}/..data")
    os.symlink("..data/token", f"{mount}/token")
    host = host_with(c, "box", RAP_TOKEN_FILE=f"{mount}/token", RAP_LISTEN="not an address")
    host.start(args=["--listen", host.address, "--name", "typed"])
    expect(c.a1.ok("node", "show", "typed")["id"] == host.id, "options override variables")

    for variables, code, text in (({"RAP_TOKEN": "\ufeff" + token}, DENIED, "no uses left"),
                                  ({"RAP_TOKEN": token[:40]}, FAILED, "RAP_TOKEN: "),
                                  ({"RAP_TOKEN_FILE": token}, USAGE, "is a join token"),
                                  ({"RAP_TOKEN": token, "RAP_TOKEN_FILE": f.name}, USAGE, "not both"),
                                  ({"RAP_TOKEN": token, "RAP_LISTEN": "7400"}, USAGE, "RAP_LISTEN=7400")):
        done = run_to_end(host_with(c, "refused", **variables))
        expect(done.returncode == code and text in done.stderr, f"exit {code} with {text!r}", done.returncode, done.stderr)
        expect(token[:40] not in done.stdout + done.stderr, "the message does not repeat the token", done.stderr)


def test_first_start_keeps_trying_while_the_authority_has_no_address(env):
    """`rap join` gives up at once in a network namespace that has no route yet."""
    need_root()
    c = env.cluster(authorities=1, nodes=0)
    host = host_with(c, "box", RAP_TOKEN=c.token()[1]["token"], RAP_LISTEN="0.0.0.0:7400")
    host.prefix = ["unshare", "--net"]
    host.start(wait=False)
    host.wait_for_log("; retrying", 2)
    host.expect_running()


def test_first_start_as_process_one_stops_on_sigterm_and_reaps_orphans(env):
    need_root()
    c = env.cluster(authorities=1, nodes=0)
    host = host_with(c, "box", RAP_TOKEN=c.token()[1]["token"])
    host.prefix = AS_PROCESS_ONE

    def terminate():
        os.kill(children(host.process.pid)[0], 15)
        code, host.process = host.process.wait(LIMIT), None
        return code

    host.start(wait=False)
    request = c.pending("box")
    expect(terminate() == 128 + 15, "SIGTERM ends the wait for approval")

    c.approve(request)
    host.start()
    init, = children(host.process.pid)
    before = children(init)
    farewell = os.path.join(env.folder, "farewell")

    def orphan(script):
        subprocess.run(["nsenter", "--target", str(init), "--pid", "sh", "-c", f"({script}) &"], check=True)

    orphan("true")
    wait_until(lambda: children(init) == before, "process 1 to reap the orphan")
    orphan(f"trap 'echo stopped >{farewell}; exit' TERM; touch {farewell}; sleep 600 & wait")
    wait_until(lambda: os.path.exists(farewell), "the second orphan to start")
    expect(terminate() == OK, "SIGTERM stops the running node cleanly")
    expect(os.path.getsize(farewell) > 0, "the other processes of the container get SIGTERM before it ends")
