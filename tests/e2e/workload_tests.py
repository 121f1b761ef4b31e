"""Programs that nodes run because their signed configuration says so: with real processes."""

import contextlib
import datetime
import http.client
import json
import os
import resource
import shutil
import signal
import socket
import subprocess
import threading
import time

from lib import CONFLICT, DEGRADED, NOT_FOUND, OK, USAGE, expect, free_port, need_root, run_rap, visible_files, wait_until
from releasing import patched

QUICK = ("--agent-heartbeat", "1s")
AT_ONCE = 2.0  # seconds from a decision to what follows on the host


def parents(env):
    """The processes that keep workloads of this test, by what they have open."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as f:
                if b"__workload" not in f.read():
                    continue
            links = visible_files(pid)
        except OSError:
            continue
        if any(link.startswith(env.folder + "/") for link in links):
            found.append(int(pid))
    return found


def end_all(env):
    """They outlive their nodes, and not the test."""
    def ended():
        left = parents(env)
        for pid in left:
            with contextlib.suppress(ProcessLookupError):  # it ended since
                os.kill(pid, signal.SIGTERM)
        return not left
    wait_until(ended, "the parents of workloads to end")


def cluster(env, **kw):
    c = env.cluster(authorities=1, run_args=QUICK, **kw)
    env.at_end.append(lambda: end_all(env))
    return c


def manifest(env, text):
    path = os.path.join(env.folder, "manifest.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    return path


def apply(env, via, text):
    return via.ok("workload", "apply", manifest(env, text))


def on(via, name, node="n1"):
    """How it is there."""
    found = [i for i in via.get(f"/v1/workloads/{name}")["instances"] if i["node_name"] == node]
    return found[0] if found else {"state": "none"}


def wait_state(via, name, state, node="n1", limit=20):
    def there():
        now = on(via, name, node)
        return now if now["state"] == state else None
    return wait_until(there, f"{name} to be {state} on {node}, and not {on(via, name, node)}", limit)


def answers(port):
    try:
        c = http.client.HTTPConnection("127.0.0.1", port, timeout=1)
        c.request("GET", "/")
        return c.getresponse().status == 200
    except OSError:
        return False


def alive(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as f:
            return f.read().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


def own_folder(node, name, via):
    return os.path.join(node.dir, "workloads", via.get(f"/v1/workloads/{name}")["id"])


def test_workload_a_web_server_of_ones_own_runs_where_its_manifest_says(env):
    c = cluster(env, nodes=2)
    port = free_port()
    text = f'name: hello\nrun: [/usr/bin/python3, -m, http.server, "{port}", --bind, 127.0.0.1]\nnodes: [%s]\n'
    apply(env, c.a1, text % "n1")
    wait_until(lambda: answers(port), "an answer", AT_ONCE)
    row, = c.a1.get("/v1/workloads")["items"]
    expect(row["name"] == "hello" and row["places"] == ["n1"], "it is listed", row)
    wait_state(c.a1, "hello", "running")
    # Another place: it ends here and begins there.
    pid = on(c.a1, "hello")["pid"]
    apply(env, c.a1, text % "n2")
    wait_until(lambda: not alive(pid) and answers(port), "it to move", AT_ONCE)
    wait_state(c.a1, "hello", "running", "n2")
    expect(on(c.a1, "hello")["state"] == "none", "n1 is not to run it", c.a1.get("/v1/workloads/hello"))
    log = c.a1.cli("workload", "logs", "hello", "-n", "1")
    expect(log.rc == OK and "GET /" in log.out, "what it wrote can be read", log)
    # Stopped, started, begun anew, deleted.
    c.a1.ok("workload", "stop", "hello")
    wait_until(lambda: not answers(port), "it to stop", AT_ONCE)
    wait_state(c.a1, "hello", "stopped", "n2")
    c.a1.ok("workload", "start", "hello")
    wait_until(lambda: answers(port), "it to start", AT_ONCE)
    pid = wait_state(c.a1, "hello", "running", "n2")["pid"]
    again = run_rap(env.rap, "workload", "start", "hello", "--data-dir", c.a1.dir)
    events = [e["event_type"] for e in c.a1.get("/v1/audit?limit=500")["items"]]
    expect(again.rc == OK and events.count("workload_started") == 1, "who starts what runs does not have it begin anew", again)
    c.a1.ok("workload", "restart", "hello")
    wait_until(lambda: not alive(pid) and answers(port), "it to begin anew", AT_ONCE)
    c.a1.ok("workload", "delete", "hello")
    wait_until(lambda: not answers(port) and not parents(env), "it to be gone", AT_ONCE)
    c.a1.refused(NOT_FOUND, "not_found", "workload", "show", "hello")


def test_workload_who_has_the_role_or_is_in_the_group_runs_it_and_nobody_else(env):
    c = cluster(env, nodes=2)
    apply(env, c.a1, "name: cache\nrun: sleep 1000\nrole: update-cache\n---\n"
                     "name: site\nrun: sleep 1000\nnodes: [n2]\n")
    expect(on(c.a1, "cache")["state"] == "none", "nobody has the role")
    c.a1.ok("node", "role", "add", "n1", "update-cache")
    start = time.monotonic()
    pid = wait_until(lambda: on(c.a1, "cache").get("pid"), "it to run", AT_ONCE)
    expect(time.monotonic() - start < AT_ONCE, "within the time")
    c.a1.ok("node", "role", "remove", "n1", "update-cache", "--yes")
    wait_until(lambda: not alive(pid), "it to end with the role", AT_ONCE)
    c.a1.ok("group", "create", "berlin")
    c.a1.ok("group", "create", "room-1", "--parent", "berlin")
    apply(env, c.a1, "name: site\nrun: sleep 1000\ngroup: berlin\n")
    c.a1.ok("node", "set", "n1", "--group", "room-1")
    pid = wait_until(lambda: on(c.a1, "site").get("pid"), "it to run in a group inside", AT_ONCE)
    c.a1.refused(CONFLICT, "conflict", "group", "delete", "berlin")
    c.a1.ok("node", "set", "n1", "--group", "none")
    wait_until(lambda: not alive(pid), "it to end with the membership", AT_ONCE)


def test_what_a_node_does_for_the_cluster_is_told_and_never_pretended(env):
    c = cluster(env, nodes=1)
    def services():
        return {s["service_type"]: s for s in c.a1.get("/v1/nodes/n1/services")["items"]}
    for role in ("file-storage-cache", "update-cache"):
        c.a1.ok("node", "role", "add", "n1", role)
    c.a1.ok("mesh", "set", "--overlay", "on", "--synthetic", "on", "--yes")
    wait_until(lambda: [services()[s]["reported_state"] for s in ("core-mesh", "mesh-listener", "synthetic.echo", "update-cache")] == ["running"] * 4,
               "what each node does by itself")
    seen = services()["file-storage-cache"]
    expect(seen["reported_state"] == "degraded" and seen["runtime_mode"] == "container" and "role: file-storage-cache" in seen["detail"],
           "nothing does it, and how to have it done", seen)
    apply(env, c.a1, "name: cache\nrun: sleep 1000\nrole: file-storage-cache\n")
    wait_until(lambda: services()["file-storage-cache"]["reported_state"] == "running", "the workload to do it")
    c.a1.ok("mesh", "set", "--synthetic", "off", "--yes")
    expect(services()["synthetic.echo"]["reported_state"] == "stopped", "as it is set", services())
    c.n1.kill9()
    wait_until(lambda: services()["mesh-listener"]["reported_state"] == "unknown", "nobody speaks for a node that is silent")


def test_workload_each_end_of_a_program_is_told_and_followed_as_its_manifest_says(env):
    c = cluster(env, nodes=1)
    for script, text, mode in (("windows", "#!/bin/sh\r\nexit 0\r\n", 0o755), ("plain", "#!/bin/sh\n", 0o644),
                               ("uninstalled", "#!/no/such/shell\n", 0o755)):
        with open(os.path.join(env.folder, script), "w", encoding="ascii", newline="") as f:
            f.write(text)
        os.chmod(f.name, mode)
        apply(env, c.a1, f"name: {script}\nrun: [{f.name}]\nnodes: n1\n")
    apply(env, c.a1, """
name: nowhere
run: sleep 1000
dir: /no/such/place
nodes: N1
---
name: killed
run: sleep 1000
nodes: n1
---
name: flapping
run: [/bin/sh, -c, "exit 7"]
nodes: n1
---
name: once
run: [/bin/sh, -c, "echo done"]
restart: never
nodes: n1
---
name: failing
run: [/bin/sh, -c, "exit 3"]
restart: never
nodes: n1
---
name: absent
run: /no/such/program
nodes: n1
---
name: deaf
run: [/bin/sh, -c, "trap '' TERM; while :; do sleep 0.1; done"]
stop: 300ms
nodes: n1
---
name: daemon
run: [/bin/sh, -c, "setsid sleep 1001 & exit 0"]
restart: on-failure
nodes: n1
---
name: hung
run: sleep 1000
alive: tcp://127.0.0.1:1
probe: {every: 100ms, timeout: 500ms, failures: 2}
nodes: n1
---
name: unready
run: sleep 1000
ready: [/bin/false]
nodes: n1
""")
    pid = wait_state(c.a1, "killed", "running")["pid"]
    os.kill(pid, signal.SIGKILL)
    seen = wait_until(lambda: on(c.a1, "killed")["restarts"] == 1 and on(c.a1, "killed"), "it to begin anew")
    expect(seen["last_exit"]["reason"] == "signal" and seen["last_exit"]["signal"] == 9, "the reason", seen)
    seen = wait_until(lambda: on(c.a1, "flapping")["restarts"] >= 3 and on(c.a1, "flapping"), "pauses between tries")
    expect(seen["state"] == "waiting" and seen["last_exit"]["code"] == 7 and seen["next_try_at"], "it is told", seen)
    expect(wait_state(c.a1, "once", "finished")["last_exit"]["code"] == 0, "it did what it was to do")
    expect(wait_state(c.a1, "failing", "failed")["last_exit"]["code"] == 3, "it is not tried again")
    seen = wait_state(c.a1, "absent", "waiting")
    expect("No such file" in seen["detail"] and "/no/such/program" in seen["detail"], "why it does not start", seen)
    for name, why in (("windows", "Windows line endings"), ("plain", "chmod +x"), ("nowhere", "directory /no/such/place"),
                      ("uninstalled", "interpreter /no/such/shell")):
        seen = wait_state(c.a1, name, "waiting")
        expect(why in seen["detail"], "the cause is named, and not what stands beside it", name, seen)
    deaf = wait_state(c.a1, "deaf", "running")["pid"]
    c.a1.ok("workload", "stop", "deaf")
    wait_until(lambda: not alive(deaf), "who ignores TERM to end", AT_ONCE)
    seen = wait_until(lambda: on(c.a1, "hung")["restarts"] >= 1 and on(c.a1, "hung"), "who does not answer to begin anew")
    expect(seen["last_exit"]["reason"] == "did not answer", "the reason", seen)
    expect(on(c.a1, "unready")["state"] == "starting", "it is never ready", on(c.a1, "unready"))
    # A daemon is kept by what it left running, and ends with the workload.
    seen = wait_state(c.a1, "daemon", "running")
    expect("child processes are still running" in (seen["detail"] or ""), "it went to the background", seen)

    def in_background():
        return [int(p) for p in os.listdir("/proc") if p.isdigit() and is_running(p, b"sleep\x001001\x00") and
                os.path.realpath(f"/proc/{p}/cwd").startswith(env.folder + "/")]
    first, = wait_until(in_background, "its background")
    os.kill(first, signal.SIGKILL)
    seen = wait_until(lambda: on(c.a1, "daemon")["last_exit"] and on(c.a1, "daemon"), "its end")
    expect(seen["last_exit"].get("signal") == 9 and seen["restarts"] == 1, "the end of that is the workload's, and a failure", seen)
    second, = wait_until(in_background, "it to begin anew")
    c.a1.ok("workload", "delete", "daemon")
    wait_until(lambda: not alive(second), "its background to end, too", AT_ONCE)
    # Another manifest is not made to wait for what the one before did.
    wait_until(lambda: on(c.a1, "flapping")["restarts"] >= 3, "pauses of four seconds and more")
    apply(env, c.a1, 'name: flapping\nrun: [/bin/sh, -c, "exit 8"]\nnodes: n1\n')
    seen = wait_until(lambda: (i := on(c.a1, "flapping"))["last_exit"].get("code") == 8 and i["next_try_at"] and i, "the other one to end")
    pause = seconds_of(seen["next_try_at"]) - seconds_of(seen["last_exit"]["at"])
    expect(pause < 6, "its pauses begin with a second", seen)


def seconds_of(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def test_workload_is_asked_where_it_listens_and_has_as_many_files_as_its_host_allows(env):
    """Some programs take `localhost` for ::1 alone."""
    c = cluster(env, nodes=1)
    most = 5000
    resource.prlimit(c.n1.process.pid, resource.RLIMIT_NOFILE, (1024, most))
    apply(env, c.a1, "name: many\nrun: [/bin/sh, -c, 'ulimit -n; exec sleep 1000']\nlimits: {files: 100000}\nnodes: n1\n")
    said = wait_until(lambda: c.a1.get("/v1/workloads/many/logs")["text"], "its line")
    expect(said == f"{most}\n" and f"{most} open files" in wait_state(c.a1, "many", "running")["detail"], "all there are, and that is told", said)
    with socket.socket(socket.AF_INET6) as listener:
        try:
            listener.bind(("::1", 0))
        except OSError:
            env.skip_part("IPv6 probes", "this machine has no ::1")
            return
        listener.listen(128)
        port = listener.getsockname()[1]
        hosts = {"by-name": "localhost", "six": "[::1]", "four": "127.0.0.1"}
        apply(env, c.a1, "---\n".join(f"name: {name}\nrun: sleep 1000\nready: 'tcp://{host}:{port}'\nnodes: n1\n" for name, host in hosts.items()))
        for name in ("by-name", "six"):
            wait_state(c.a1, name, "running")
        expect(on(c.a1, "four")["state"] == "starting", "nobody listens at the other address", on(c.a1, "four"))


def test_workload_says_itself_when_it_is_ready_and_runs_once_whatever_becomes_of_its_host(env):
    c = cluster(env, nodes=1)
    count, go = os.path.join(env.folder, "count"), os.path.join(env.folder, "go")
    script = ("import os, socket, time\n    s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)\n"
              f"    while not os.path.exists('{go}'): time.sleep(0.02)\n"
              "    s.sendto(b'STATUS=up\\nREADY=1', os.environ['NOTIFY_SOCKET'])\n    time.sleep(1000)\n")
    apply(env, c.a1, f"name: polite\nrun:\n- /usr/bin/python3\n- -c\n- |\n    {script}ready: notify\nnodes: n1\n---\n"
                     f"name: once\nrun: [/bin/sh, -c, 'echo run >>{count}; sleep 1000']\nrestart: never\nnodes: n1\n")
    wait_state(c.a1, "once", "running")
    wait_until(lambda: on(c.a1, "polite").get("pid"), "the process to start")
    expect(on(c.a1, "polite")["state"] == "starting", "it runs, and is not ready")
    with open(go, "w", encoding="ascii"):
        pass
    wait_state(c.a1, "polite", "running")
    wait_until(lambda: os.path.exists(count) and os.path.getsize(count), "the job to record its run")
    # Power is gone: nobody is left to tell how anything ended.
    c.n1.kill9()
    for pid in parents(env):
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not parents(env), "all to be gone")
    c.n1.start()
    wait_state(c.a1, "polite", "running")
    seen = wait_state(c.a1, "once", "failed")
    expect(seen["last_exit"]["reason"] == "lost" and "once" in seen["detail"], "why it does not run", seen)
    with open(count, encoding="ascii") as f:
        expect(f.read() == "run\n", "it began once")
    c.a1.ok("workload", "restart", "once")
    wait_state(c.a1, "once", "running")


def test_workload_that_runs_once_does_not_begin_again_after_its_node_was_disabled(env):
    c = cluster(env, nodes=1)
    apply(env, c.a1, "name: once\nrun: [/bin/sh, -c, 'echo began; exec sleep 1000']\nrestart: never\nnodes: n1\n---\n"
                     "name: always\nrun: sleep 1000\nnodes: n1\n")
    wait_until(lambda: "began" in c.a1.cli("workload", "logs", "once").out, "it to begin")
    c.a1.ok("node", "disable", "n1", "--reason", "test", "--yes")
    wait_until(lambda: not parents(env), "both to end")
    c.a1.ok("node", "enable", "n1")
    wait_state(c.a1, "always", "running")
    seen = wait_state(c.a1, "once", "failed")
    # Who is disabled is told of no workload, and keeps the files of those that it had.
    expect("once" in seen["detail"] and c.a1.cli("workload", "logs", "once").out.count("began") == 1, "why it does not begin", seen)
    c.a1.ok("workload", "start", "once")
    wait_until(lambda: c.a1.cli("workload", "logs", "once").out.count("began") == 2, "it to begin again as people want it")


def test_workload_writes_where_its_manifest_says(env):
    c = cluster(env, nodes=1)
    allowed, other = (os.path.join(env.folder, name) for name in ("allowed", "other"))
    os.makedirs(allowed)
    os.makedirs(other)
    script = f"for d in . {allowed} {other} /tmp; do echo x >$d/$$ && echo wrote $d; done; mktemp; echo x >/dev/null && [ $HOME = $PWD ] && exit 9"
    apply(env, c.a1, f"name: scribe\nrestart: never\nrun: [/bin/sh, -c, '{script}']\nwrites: [{allowed}]\nnodes: n1\n")
    seen = wait_state(c.a1, "scribe", "failed")
    expect(seen["last_exit"]["code"] == 9 and "restricted writes" in seen["layers"], "it ran, and is at home there", seen)
    log = c.a1.cli("workload", "logs", "scribe").json["text"]
    expect(f"wrote .\nwrote {allowed}\n" in log and "wrote " + other not in log and "wrote /tmp\n" not in log, "only there", log)
    expect(len(os.listdir(allowed)) == 1 and not os.listdir(other), "and nothing else is there")
    expect(own_folder(c.n1, "scribe", c.a1) in log.split("wrote")[-1], "temporary files are in its own", log)


def is_running(pid, command):
    try:
        with open(f"/proc/{pid}/cmdline", "rb") as f:
            return f.read() == command
    except OSError:
        return False


def install(program, path):
    """As dpkg does it: whoever runs the one before goes on with that."""
    shutil.copy(program, path + ".new")
    os.replace(path + ".new", path)


def test_workloads_outlive_their_agent_and_nothing_of_them_is_lost(env):
    """Their node is killed again and again, and every third time another version is there when it comes back."""
    c = cluster(env, nodes=1)
    count, ends = (20, 10) if env.long else (6, 3)
    own = json.loads(subprocess.check_output([env.rap, "version", "-o", "json"]))["version"]
    newer = "9" + own[1:]
    versions = [(env.rap, own), (patched(env, "newer", 1, (f" version={own} ".encode(), f" version={newer} ".encode()))[0], newer)]
    c.n1.stop()
    c.n1.rap = os.path.join(env.folder, "installed")
    install(env.rap, c.n1.rap)
    c.n1.start()
    apply(env, c.a1, "---\n".join(
        [f'name: w{i}\nrun: [/bin/sh, -c, "i=0; while :; do i=$((i+1)); echo line $i; sleep 0.05; done"]\nnodes: n1\n' for i in range(count)] +
        [f'name: brief{i}\nrun: [/bin/sh, -c, "while [ ! -e go ]; do sleep 0.02; done; exit {40 + i}"]\nrestart: never\nnodes: n1\n'
         for i in range(ends)]))
    pids = {f"w{i}": wait_state(c.a1, f"w{i}", "running")["pid"] for i in range(count)}
    for i in range(ends):
        wait_state(c.a1, f"brief{i}", "running")
    for turn in range(150 if env.long else 12):  # a hundred of them are kills
        if turn % 3 == 2:
            program, version = versions[turn // 3 % 2 ^ 1]
            c.n1.stop()
            install(program, c.n1.rap)
        else:
            c.n1.kill9()
        if turn < ends:  # one ends while nobody listens
            before = len(parents(env))
            with open(os.path.join(own_folder(c.n1, f"brief{turn}", c.a1), "data", "go"), "w", encoding="ascii"):
                pass
            wait_until(lambda n=before: len(parents(env)) == n - 1, "it to end without an agent")
        c.n1.start()
        expect(turn < 2 or c.n1.status()["version"] == version, "it was upgraded", turn, c.n1.status())
    for name, pid in pids.items():
        expect(wait_state(c.a1, name, "running")["pid"] == pid, f"{name} is the same", on(c.a1, name))
        expect(on(c.a1, name)["restarts"] == 0 and alive(pid), f"{name} went on")
    expect(len(parents(env)) == count, "one parent for each", parents(env))
    for i in range(ends):
        expect(wait_state(c.a1, f"brief{i}", "failed")["last_exit"]["code"] == 40 + i, "how it ended is known", i)
    for name in pids:
        lines = c.a1.cli("workload", "logs", name, "--lines", "100000").json["text"].split("\n")[:-1]
        expect(lines and lines == [f"line {i + 1}" for i in range(len(lines))], f"{name}: no line is missing", lines[:3], lines[-3:])


def test_workload_manifest_is_read_as_people_save_it_and_refused_with_its_line(env):
    c = cluster(env, nodes=1)
    path = manifest(env, "")
    for saved in (b"\xef\xbb\xbfname: a\r\n# mine\r\nrun: sleep 1000\r\nnodes: [n1]\r\n",
                  b'{\n\t"name": "a",\n\t"run": ["sleep", "1000"],\n\t"nodes": ["n1"]\n}\n'):
        with open(path, "wb") as f:
            f.write(saved)
        r = c.a1.cli("workload", "apply", "-f", path, "--dry-run")
        expect(r.rc == OK, "it is taken", saved, r)
    for text, line, why in (("name: a\nrum: x\nnodes: n1\n", 2, "did you mean run?"),
                            ("name: a\nrun: cat x | wc\nnodes: n1\n", 2, "shell"),
                            ("name: a\nrun: x\n", 1, "has no placement"),
                            ("name: a\nnodes: n1\n", 1, "needs run or image"),
                            ("name: a\nrun: x\nnodes: n1\nready: http://192.0.2.1:80/\n", 4, "127.0.0.1"),
                            ("name: a\nrun: x\nnodes: n1\nlimits:\n  memory: lots\n", 5, "256M"),
                            ("name: a\nrun: x\nnodes: n1\nrun: y\n", 4, "already set on line 2"),
                            ("name: a\nimage: x\nnodes: n1\nprivileged: true\n", 4, "privileges must be listed"),
                            ("name: a\nimage: x\nnodes: n1\nnetwork: bridge\n", 4, "host's network"),
                            ("name: a\nrun: [x, {y: z}]\nnodes: n1\n", 2, "a single string"),
                            ("name: a\ncommand: x\nnodes: n1\n", 2, "`run: ["),
                            ("```yaml\nname: a\nrun: x\nnodes: n1\n```\n", 1, "Markdown code fence"),
                            ("name: a\nrun:\u00a0x\nnodes: n1\n", 2, "copied"),
                            ("name: a\nrun: x\nnodes: n1\n---\nname: a\nrun: y\nnodes: n1\n", 5, "named a is already defined"),
                            ("name: a\nrun: x\nnodes: n1\n\tdir: /\n", 4, "tab")):
        r = c.a1.cli("workload", "apply", "-f", manifest(env, text))
        expect(r.rc == USAGE and f"manifest.yaml:{line}:" in r.err and why in r.err, f"refused: {why}", text, r)
    # Why a program ends is often its last line.
    r = run_rap(env.rap, "workload", "apply", manifest(env, "name: a\nrun: [/bin/sh, -c, 'echo the port is taken; exit 1']\nnodes: n1\n"),
                "--data-dir", c.a1.dir)
    expect(r.rc == DEGRADED and "n1: waiting, exited with 1\n    the port is taken" in r.out, "what it said", r)
    c.a1.ok("workload", "delete", "a")
    r = c.a1.cli("workload", "apply", env.folder)
    expect(r.rc != OK and "*.yaml" in r.err, "a folder: how to name what is in it", r)
    r = c.a1.cli("workload", "apply", "-f", manifest(env, "name: a\nrun: x\nnodes: [n9]\n"))
    expect(r.rc == NOT_FOUND and "n9" in r.err, "there is no such node", r)
    # Several files: all of them or none.
    paths = []
    for name, run in (("one", "sleep 1000"), ("two", "sleep 1000 |")):
        paths.append(os.path.join(env.folder, name))
        with open(paths[-1], "w", encoding="ascii") as f:
            f.write(f"name: {name}\nrun: {run}\nnodes: n1\n")
    r = c.a1.cli("workload", "apply", *paths)
    expect(r.rc == USAGE and "two:2:" in r.err, "which file, and which line", r)
    expect(c.a1.get("/v1/workloads")["items"] == [], "nothing was applied")
    with open(paths[1], "w", encoding="ascii") as f:
        f.write("name: two\nrun: sleep 1000\nnodes: n1\n")
    for how in (paths, ["-f", *paths], ["-f", paths[0], "--file", paths[1]]):
        said = run_rap(env.rap, "workload", "apply", *how, "--data-dir", c.a1.dir)
        expect(said.rc == OK and "one: runs on n1\ntwo: runs on n1" in said.out, "both", how, said)


def test_workload_is_known_to_any_authority_and_to_the_next_leader(env):
    c = env.cluster(authorities=3, nodes=1)
    env.at_end.append(lambda: end_all(env))
    leader = c.wait_leader()
    other = c.others(leader)[0]
    apply(env, other, "name: tick\nrun: [/bin/sh, -c, 'while :; do date; sleep 0.5; done']\nnodes: all\n")
    pids = {n: wait_state(other, "tick", "running", n)["pid"] for n in c.nodes}
    for n in c.nodes:
        answer = wait_until(lambda n=n: other.get(f"/v1/workloads/tick/logs?node={n}&lines=1")["text"] and
                            other.get(f"/v1/workloads/tick/logs?node={n}&lines=1"), f"a line of {n}")
        start = time.monotonic()
        more = other.get(f"/v1/workloads/tick/logs?node={n}&cursor={answer['cursor']}&wait=2s")
        expect(more["text"] and time.monotonic() - start < 2, "the next line comes when it is written", n, more)
    leader.kill9()
    left = {n: p for n, p in pids.items() if n != leader.name}
    # Long before their next heartbeats.
    wait_until(lambda: {n: on(other, "tick", n).get("pid") for n in left} == left, "the next leader to know all that run on", 10)


class Spawner:
    """Starts parents as systemd does it: the program that a package has for them, one for each connection."""

    def __init__(self, env):
        self.path, self.started = os.path.join(env.folder, "spawner"), []
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(self.path)
        self.listener.listen(64)
        program = os.path.join(os.path.dirname(env.rap), "rap-workload")
        self.command = [program if os.path.exists(program) else env.rap]  # which does it, too
        threading.Thread(target=self.serve, args=[env], daemon=True).start()

    def serve(self, env):
        with contextlib.suppress(OSError):
            while True:
                one, _ = self.listener.accept()
                with one:
                    p = subprocess.Popen([*self.command, "__workload"], stdin=one, stdout=subprocess.DEVNULL,
                                         stderr=subprocess.DEVNULL, preexec_fn=env.child_setup)
                    p.at = time.monotonic()
                    self.started.append(p)
                    env.helpers.append(p)

    def close(self, env):
        self.listener.shutdown(socket.SHUT_RDWR)
        end_all(env)
        for one in self.started:
            one.wait()


def test_workload_on_a_disk_that_takes_nothing_is_degraded_and_tried_with_patience(env):
    folder, spawner = os.path.join(env.folder, "workloads"), Spawner(env)
    with open(folder, "w", encoding="ascii"):  # where a directory should be, nothing can be made
        pass
    c = cluster(env)
    c.n1.stop()
    c.n1.environment = {"RAP_WORKLOAD_DIR": folder, "RAP_WORKLOAD_SPAWNER": spawner.path}
    c.n1.start()
    apply(env, c.a1, "name: some\nrun: [/bin/sleep, '600']\nnodes: [n1]\n")
    now = wait_until(lambda: (i := on(c.a1, "some"))["detail"] and folder in i["detail"] and i, "it to say why")
    expect(now["state"] == "degraded", "what it is", now)
    # After 0.1 s, then 0.2 s, then 0.4 s, ...
    wait_until(lambda: len(spawner.started) >= 6, "it to be tried again")
    times = [one.at for one in spawner.started]
    expect(times[5] - times[0] > 2.5, "each pause is longer than the one before", times)
    os.unlink(folder)
    wait_state(c.a1, "some", "running")
    spawner.close(env)


def test_workload_of_another_user_has_its_own_directory(env):
    """As with `User=root` for the parents, in a directory like the package's. What the programs there can replace leads root nowhere."""
    need_root()
    folder = env.outside_folder()
    shutil.chown(folder, "nobody")  # as rap-workload has it
    c = cluster(env)
    c.n1.stop()
    c.n1.environment = {"RAP_WORKLOAD_DIR": folder}
    c.n1.start()
    text = """name: own
run: [/bin/sh, -c, "id -un && pwd && echo kept > here && cat $PWD/here; exec sleep 600"]
user: nobody
nodes: [n1]
writes: []
"""
    apply(env, c.a1, text)
    now = wait_until(lambda: (i := on(c.a1, "own"))["state"] in ("running", "waiting") and i, "it to be started")
    expect(now["state"] == "running", "it runs", now)
    own = os.path.join(folder, c.a1.get("/v1/workloads/own")["id"])
    said = wait_until(lambda: (t := c.a1.get("/v1/workloads/own/logs")["text"]).endswith("kept\n") and t, "it to write")
    expect(said == f"nobody\n{own}/data\nkept\n", "what it has", said)
    expect(os.stat(folder).st_uid == 0 and os.stat(own).st_uid == 0, "its program could put another directory there")


def test_workload_a_new_manifest_reaches_one_node_first_and_a_bad_one_no_other(env):
    """`apply --rollout`: the canary, then the rest; back where it ends or is never ready."""
    c = cluster(env, nodes=3)
    nodes = ("a1", "n1", "n2", "n3")
    text = "name: web\nrun: [/bin/sleep, '%s']\nnodes: all\n"

    def runs():
        """Which manifest each node runs, by what its program was started with."""
        def argument(node):
            pid = on(c.a1, "web", node).get("pid")
            try:
                with open(f"/proc/{pid}/cmdline", encoding="ascii") as f:
                    return f.read().split("\0")[1]
            except (OSError, IndexError):
                return None
        return [argument(n) for n in nodes]

    def rollout():
        return c.a1.get("/v1/rollouts/web")

    def begin(body, watch="2s", window="60s"):
        c.a1.ok("workload", "apply", manifest(env, body), "--rollout", "--canary", "n2", "--watch", watch, "--window", window)

    def ends(status):
        wait_until(lambda: rollout()["status"] == status, f"the rollout to be {status}, and not {rollout()}", 120)
        return {n["node_name"]: n for n in rollout()["nodes"]}

    c.a1.refused(NOT_FOUND, "not_found", "workload", "apply", manifest(env, text % 5001), "--rollout")
    apply(env, c.a1, text % 5001)
    wait_until(lambda: runs() == ["5001"] * 4, "all to run the first", 60)
    begin(text % 5002)
    seen = []  # in which order they had it

    def follow():
        for name, what in zip(nodes, runs()):
            if what == "5002" and name not in seen:
                seen.append(name)
        return len(seen) == 4
    wait_until(follow, "all to run the second", 120)
    expect(seen[0] == "n2", "the canary was the first", seen)
    ends("done")
    expect('"5002"' in c.a1.get("/v1/workloads/web")["manifest"], "it is the workload's own")
    # One that ends, and one that is never ready: nobody else has them, and the canary has the good one again.
    for bad, window in (("name: web\nrun: [/bin/false]\nnodes: all\n", "60s"),
                        (text % 5003 + "ready: [/bin/false]\n", "5s")):
        pids = [on(c.a1, "web", n)["pid"] for n in nodes if n != "n2"]
        begin(bad, window=window)
        now = ends("halted")
        expect(now["n2"]["state"] == "failed" and now["n2"]["detail"], "the canary says why", now)
        wait_until(lambda: runs() == ["5002"] * 4, "all to run the good one", 60)
        expect([on(c.a1, "web", n)["pid"] for n in nodes if n != "n2"] == pids, "nobody else was touched", now)
    # Called back half-way, and after the end.
    begin(text % 5004, watch="1h")
    wait_until(lambda: rollout()["done_count"] == 1, "the canary to be well", 60)
    c.a1.ok("rollout", "pause", "--workload", "web")
    c.a1.refused(CONFLICT, "conflict", "workload", "apply", manifest(env, text % 5005), "--rollout")
    c.a1.ok("rollout", "resume", "--workload", "web")
    expect(runs() == ["5002", "5002", "5004", "5002"], "the canary alone has it", runs())
    c.a1.ok("rollout", "back", "--workload", "web")
    ends("ended")
    expect(rollout()["detail"] == "rolled back", "the stored text is shown in the current wording", rollout())
    listed = c.a1.get("/v1/rollouts")["items"]
    expect(listed[-1]["detail"] == "rolled back", "the list shows the current wording too", listed)
    wait_until(lambda: runs() == ["5002"] * 4, "the canary to be back", 60)
    begin(text % 5006)
    ends("done")
    c.a1.ok("rollout", "back", "--workload", "web", "--at-most", "2")
    ends("done")
    wait_until(lambda: runs() == ["5002"] * 4, "all to have the manifest before", 60)
    # Privileges are approved before anybody has them.
    begin("name: web\nimage: example\nprivileges: [NET_ADMIN]\nnodes: all\n")
    expect(rollout()["status"] == "unapproved" and runs() == ["5002"] * 4, "it waits", rollout())
    shown = run_rap(c.a1.rap, "rollout", "show", "web", "--data-dir", c.a1.dir).out
    expect('"NET_ADMIN"' in shown, "who approves it reads it", shown)
    expect("another administrator must approve" in shown, "the stored text is shown in the current wording", shown)
    c.a1.ok("workload", "approve", "web", "--digest", shown.split("--digest ")[1].split("`")[0])
    expect(rollout()["status"] == "running", "it has begun", rollout())
    # Whoever wants one for all at once has it.
    apply(env, c.a1, text % 5007)
    wait_until(lambda: runs() == ["5007"] * 4, "all to run the last one", 60)


def test_workload_a_new_manifest_that_fails_after_it_was_well_reaches_no_other(env):
    """The node that tries it first is watched: no answer to `ready` any more, and no word of the node at all, are no good signs."""
    c = cluster(env, nodes=3)
    ready = os.path.join(env.folder, "ready")
    text = "name: web\nrun: [/bin/sleep, '%s']\nnodes: [n1, n2, n3]\n"
    probed = text + f"ready: [/usr/bin/test, -e, {ready}]\nprobe: {{every: 1s, failures: 1}}\n"
    apply(env, c.a1, text % 5001)
    for node in ("n1", "n2", "n3"):
        wait_state(c.a1, "web", "running", node)
    pids = {n: on(c.a1, "web", n)["pid"] for n in ("n1", "n2", "n3")}

    def rollout():
        return c.a1.get("/v1/rollouts/web")

    def begin(body, canary):
        c.a1.ok("workload", "apply", manifest(env, body), "--rollout", "--canary", canary, "--watch", "6s", "--window", "5s")
        wait_until(lambda: rollout()["done_count"] == 1, "the canary to be well", 60)

    def halts(canary):
        wait_until(lambda: rollout()["status"] == "halted", f"the rollout to be halted, and not {rollout()}", 120)
        others = [n for n in pids if n != canary]
        expect([on(c.a1, "web", n)["pid"] for n in others] == [pids[n] for n in others], "nobody else was touched", rollout())

    with open(ready, "w", encoding="ascii"):
        pass
    begin(probed % 5002, "n1")
    os.remove(ready)
    halts("n1")
    pids["n1"] = wait_state(c.a1, "web", "running", "n1")["pid"]
    begin(text % 5003, "n2")
    c.n2.stop()
    halts("n2")


def test_workload_what_is_to_run_once_is_nothing_that_a_node_goes_back_to(env):
    c = cluster(env, nodes=1)
    once = "name: job\nrun: [/bin/true]\nrestart: never\nnodes: [n1]\n"
    apply(env, c.a1, once)
    wait_state(c.a1, "job", "finished")
    c.a1.refused(CONFLICT, "conflict", "workload", "apply", manifest(env, once.replace("true", "false")), "--rollout")
    # From one that is kept running to one that runs once, and no way further.
    apply(env, c.a1, "name: job\nrun: [/bin/sleep, '5001']\nnodes: [n1]\n")
    wait_state(c.a1, "job", "running")
    c.a1.ok("workload", "apply", manifest(env, once), "--rollout", "--watch", "1s")
    wait_until(lambda: c.a1.get("/v1/rollouts/job")["status"] == "done", "the job to be done", 60)
    c.a1.ok("rollout", "back", "--workload", "job")
    wait_until(lambda: c.a1.get("/v1/rollouts/job")["status"] == "done", "the program to be back", 60)
    c.a1.refused(CONFLICT, "conflict", "rollout", "back", "--workload", "job")
