"""What the supervisor provides to a program: secrets, files, probes, stop signals, its data and its log."""

import os
import subprocess
import tempfile

from lib import OK, clean_env, expect, need_root, run_rap, wait_until
from workload_tests import QUICK, alive, apply, cluster, end_all, on, own_folder, wait_state


def write_secret(store, name, content):
    path = os.path.join(store, name)
    os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as f:
        f.write(content)
    os.replace(path + ".new", path)


def secret_store(env, secrets):
    store = os.path.join(env.folder, "secrets")
    for name, content in secrets.items():
        write_secret(store, name, content)
    return store


def log_of(via, name):
    return via.get(f"/v1/workloads/{name}/logs")["text"]


def wait_detail(via, name, text, node="a1"):
    return wait_until(lambda: text in ((i := on(via, name, node)).get("detail") or "") and i, f"{name} to report '{text}'")


def read_bytes(*path):
    with open(os.path.join(*path), "rb") as f:
        return f.read()


def test_workload_gets_only_its_own_secrets_and_its_files(env):
    token, key = os.urandom(12).hex().encode(), os.urandom(20000) + b"\0\n"
    store = secret_store(env, {"injected": b"x", "workloads/other/foreign": b"x", "workloads/app/token": token + b"\r\n",
                               "workloads/app/key": key})
    c = env.cluster(authorities=1, nodes=0, run_args=(*QUICK, "--secrets-dir", store))
    env.at_end.append(lambda: end_all(env))
    text = """
name: app
run: [/bin/sh, -c, 'cp "$0" "$RAP_SECRETS_DIR/tls.key" .; printf %%s "$TOKEN" > token; exec sleep 600', '${RAP_CONFIG_DIR}/app.conf']
ready: [/bin/sh, -c, 'test "$TOKEN" = "$(cat token)" && chmod u+w app.conf tls.key']
secrets: {tls.key: key}
secret_env: {TOKEN: %s}
files:
  app.conf: |
    data = ${RAP_DATA_DIR}
nodes: a1
"""
    apply(env, c.a1, text % "token")
    pid = wait_state(c.a1, "app", "running", "a1")["pid"]
    folder = own_folder(c.a1, "app", c.a1)
    expect(read_bytes(folder, "data/token") == token, "the variable has no line break")
    expect(read_bytes(folder, "data/tls.key") == key, "the file is unchanged")
    expect(read_bytes(folder, "data/app.conf") == f"data = {folder}/data\n".encode(), "the directory is expanded")
    expect(os.stat(os.path.join(folder, "files/secrets/tls.key")).st_mode & 0o777 == 0o400, "only its user reads the secret")
    for parent, _, names in os.walk(c.a1.dir):
        for name in names:
            if parent != folder + "/data" and os.path.isfile(path := os.path.join(parent, name)):
                expect(token not in read_bytes(path), "the secret is in no database, state file or log", path)

    # A secret for credential injection, or of another workload, does not exist for this workload.
    for name in ("injected", "foreign"):
        apply(env, c.a1, text % name)
        seen = wait_detail(c.a1, "app", f"secret {name} is missing")
        expect(seen["state"] == "degraded" and alive(pid), "the previous program keeps running", seen)
    write_secret(store, "workloads/app/foreign", b"first")
    wait_until(lambda: read_bytes(folder, "data/token") == b"first", "the workload to start once the secret exists")
    wait_state(c.a1, "app", "running", "a1")
    write_secret(store, "workloads/app/foreign", b"rotated")
    c.a1.ok("workload", "restart", "app")
    wait_until(lambda: read_bytes(folder, "data/token") == b"rotated", "a restart to read the secret again")
    c.a1.ok("workload", "stop", "app")
    wait_state(c.a1, "app", "stopped", "a1")
    expect(not os.path.exists(os.path.join(folder, "files")), "a stopped workload has no secrets on disk")
    expect(token.decode() not in c.a1.final_log(), "the secret is not in the daemon's log")


def test_workload_probes_give_reasons_and_every_process_gets_the_stop_signal(env):
    c = cluster(env, nodes=0)
    program = os.path.join(env.folder, "program")
    with open(program, "w", encoding="ascii") as f:
        f.write("trap 'echo clean shutdown; exit 0' TERM; echo up; while :; do sleep 600 & wait; done\n")
    apply(env, c.a1, f"""
name: wrapped
run: [/bin/sh, -c, 'sh -c "sh {program}; :"; :']
stop: 10m
nodes: a1
---
name: shielded
run: [/bin/sh, -c, 'trap : TERM; sh {program}; :']
stop: 4s
nodes: a1
---
name: deaf
run: [/bin/sh, -c, "trap '' TERM; echo up; exec sleep 600"]
stop: 200ms
nodes: a1
---
name: misspelt
run: sleep 600
ready: [pg_isredy]
nodes: a1
---
name: noisy
run: [/bin/sh, -c, 'until [ -e go ]; do sleep 0.1; done']
ready: [/bin/sh, -c, 'echo no response; echo >> attempts; exit 3']
probe: {{timeout: 20s}}
nodes: a1
---
name: late
run: sleep 600
ready: tcp://127.0.0.1:1
probe: {{timeout: 20s}}
start_timeout: 5s
restart: never
nodes: a1
---
name: slow
run: [/bin/sh, -c, 'echo >> starts; exec sleep 600']
alive: [/bin/sh, -c, 'echo >> attempts; test $(wc -l < attempts) -gt 3']
probe: {{every: 100ms, failures: 1, timeout: 20s}}
start_timeout: 1m
nodes: a1
""")
    for name in ("wrapped", "shielded", "deaf"):
        wait_until(lambda name=name: "up" in log_of(c.a1, name), f"{name} to start")
        c.a1.ok("workload", "stop", name)
    for name in ("wrapped", "shielded"):
        seen = wait_state(c.a1, name, "stopped", "a1")
        expect("clean shutdown" in log_of(c.a1, name) and not seen["detail"], "the program gets the signal", name, seen)
    seen = wait_state(c.a1, "deaf", "stopped", "a1")
    expect("killed" in seen["detail"] and "rap: the workload was killed" in log_of(c.a1, "deaf"), "a kill is reported", seen)
    wait_detail(c.a1, "misspelt", "cannot run pg_isredy")
    seen = wait_state(c.a1, "late", "failed", "a1")
    expect("start timeout of 5s: cannot connect to 127.0.0.1:1" in seen["detail"], "the timeout and its cause", seen)
    for name in ("noisy", "slow"):
        attempts = os.path.join(own_folder(c.a1, name, c.a1), "data/attempts")
        wait_until(lambda path=attempts: os.path.exists(path) and len(read_bytes(path)) > 5, f"several probes of {name}")
    seen = wait_detail(c.a1, "noisy", "exited with status 3")
    expect("no response" not in seen["detail"], "an auditor does not see a command's output", seen)
    expect(log_of(c.a1, "noisy").count("(exited with status 3): no response") == 1, "the log has it once", log_of(c.a1, "noisy"))
    expect(on(c.a1, "slow", "a1")["restarts"] == 0, "failures within the start timeout do not count")


def test_workload_logs_have_times_and_data_survives_a_delete(env):
    c = cluster(env, nodes=0)
    apply(env, c.a1, "name: job\nrun: [/usr/bin/printf, 'one\\n\\377two\\n']\nrestart: never\nnodes: a1\n")
    wait_until(lambda: c.a1.status()["workloads"] == 1, "the node to receive the job")

    def logs(*options):
        return subprocess.run([env.rap, "workload", "logs", "job", *options, "--data-dir", c.a1.dir], env=clean_env(),
                              capture_output=True, timeout=30, check=True).stdout
    expect(logs("-f") == b"one\n\xfftwo\n", "-f ends with the job, and a pipe gets the exact bytes")
    expect(logs("-n", "0") == b"", "-n 0 prints nothing")
    time, line = logs("--timestamps", "--since", "1h").decode(errors="replace").splitlines()[0].split(" ")
    expect(line == "one" and logs("--since", time) == b"one\n\xfftwo\n", "a printed time works with --since", time)
    expect(logs("--since", "2200-01-01T00:00:00Z") == b"", "older lines are left out")
    expect(logs("--since", "1h30m") == logs("--since", time[:-1] + "+09:00") == b"one\n\xfftwo\n", "other spellings work")
    expect(logs("--since", time[:-1] + "-00:30") == b"", "an offset west of UTC is a later time")
    refused = run_rap(env.rap, "workload", "logs", "job", "--since", "yesterday", "--data-dir", c.a1.dir)
    expect(refused.rc != OK and "such as 10m" in refused.err, "an invalid time is refused", refused)

    # The successor is applied while the deleted workload is still writing its last record.
    text = "name: db\nrun: [/bin/sh, -c, \"trap 'sleep 1; echo last >> rows; exit' TERM; echo up >> rows; cat rows; sleep 600 & wait\"]\nnodes: a1\n"
    apply(env, c.a1, text)
    wait_until(lambda: log_of(c.a1, "db") == "up\n", "the first workload to start")
    c.a1.ok("workload", "delete", "db")
    apply(env, c.a1, text)
    expect(wait_until(lambda: log_of(c.a1, "db"), "its successor to start") == "up\nlast\nup\n", "the successor has the data")
    folder = own_folder(c.a1, "db", c.a1)
    c.a1.ok("workload", "delete", "job")
    deleted = run_rap(env.rap, "workload", "delete", "db", "--yes", "--data-dir", c.a1.dir)
    expect("retain" in deleted.out, "the command says that data is retained", deleted)
    wait_until(lambda: os.listdir(os.path.dirname(folder)) == ["retained"], "the directories to be removed")
    expect(os.listdir(os.path.join(os.path.dirname(folder), "retained")) == ["db"], "only data that exists is retained")


def test_workload_user_owns_its_pipes_and_data_and_writes_to_no_other_device(env):
    need_root()
    folder = env.outside_folder()
    c = cluster(env, nodes=0)
    c.a1.stop()
    c.a1.environment = {"RAP_WORKLOAD_DIR": folder}
    c.a1.start()
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as shared:
        os.chmod(shared.name, 0o666)
        for count, user in enumerate(("nobody", "daemon"), 1):
            apply(env, c.a1, f"""
name: job
user: {user}
run: [/bin/sh, -ec, 'mkdir -p sub; ln -sfn {shared.name} link; id -un >> sub/users; cat $RAP_CONFIG_DIR/text > /dev/stderr;
  echo > /dev/null; (echo x >> link) 2>/dev/null || true; wc -l < sub/users > /dev/stdout']
files: {{text: 'runs: '}}
writes: []
restart: never
nodes: a1
""")
            wait_until(lambda count=count: log_of(c.a1, "job").endswith(f"runs: {count}\n"), f"the job to run as {user}")
        expect(os.stat(shared.name).st_uid == 0, "a change of owner follows no link")
        if "restricted writes" not in wait_until(lambda: on(c.a1, "job", "a1")["layers"], "the node to report the sandbox"):
            env.skip_part("writes below /dev", "this kernel has no Landlock")
            return
        expect(shared.read() == b"", "`writes` covers /dev/shm")


def test_workload_that_runs_once_waits_until_its_start_can_be_recorded(env):
    need_root()
    folder, count = os.path.join(env.folder, "small"), os.path.join(env.folder, "count")
    os.mkdir(folder)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4k", "small", folder], check=True)
    env.at_end.append(lambda: subprocess.run(["umount", "--lazy", folder], check=True))
    with open(os.path.join(folder, "filling"), "wb") as f:
        f.write(bytes(4096))
    c = cluster(env, nodes=0)
    c.a1.stop()
    c.a1.environment = {"RAP_WORKLOAD_DIR": folder}
    c.a1.start()
    apply(env, c.a1, f"name: once\nrun: [/bin/sh, -c, 'echo run >> {count}']\nrestart: never\nnodes: a1\n")
    wait_detail(c.a1, "once", "its state cannot be written")
    expect(not os.path.exists(count), "the program has not started")
    subprocess.run(["mount", "-o", "remount,size=1m", folder], check=True)
    wait_state(c.a1, "once", "finished", "a1")
    expect(read_bytes(count) == b"run\n", "the program runs once there is room")
