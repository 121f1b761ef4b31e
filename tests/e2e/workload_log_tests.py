"""What workloads write: kept, followed, and read from several nodes."""

import os
import subprocess

from cli_tests import on_terminal
from lib import UNAVAILABLE, clean_env, expect, need_root, run_rap, wait_until
from workload_tests import apply, cluster, on, own_folder, parents, wait_state


def test_workload_logs_are_followed_over_files_that_come_and_go(env):
    c = cluster(env, nodes=1)
    # 30 MiB in numbered lines: three files.
    apply(env, c.a1, "name: chatty\nrestart: never\nnodes: n1\nrun:\n- /usr/bin/python3\n- -c\n"
                     "- |\n  import sys, time\n  for i in range(300000):\n    print(f'{i:099d}')\n"
                     "    if i % 10000 == 0: time.sleep(0.02)\n")
    cursor = "1.0"
    text = bytearray()
    def read():
        nonlocal cursor, text
        answer = c.a1.get(f"/v1/workloads/chatty/logs?wait=500ms&cursor={cursor}")
        text += answer["text"].encode()
        expect(answer["skipped_bytes"] == 0, "nothing went by unread", answer["skipped_bytes"])
        cursor = answer["cursor"]
        return len(text) >= 300000 * 100
    wait_until(read, "all it wrote", limit=60, every=0)
    lines = text.split(b"\n")[:-1]
    expect([int(x) for x in lines] == list(range(300000)), "each line once, in order", len(lines))
    def files(name):
        return sorted(f for f in os.listdir(own_folder(c.n1, name, c.a1)) if f.startswith("log."))
    expect(len(files("chatty")) == 3, "three files", files("chatty"))
    # One that writes more than is kept: the last of it is there, and a reader is told what went.
    apply(env, c.a1, "name: full\nrestart: never\nnodes: n1\nrun: [/bin/sh, -c, 'yes | head -c 60000000; echo end']\n")
    wait_state(c.a1, "full", "finished")
    expect(files("full") == [f"log.{i}" for i in range(2, 7)], "the last five files", files("full"))
    expect(c.a1.get("/v1/workloads/full/logs?lines=1")["text"] == "end\n", "its end")
    expect(c.a1.get("/v1/workloads/full/logs?cursor=1.0")["skipped_bytes"] >= 10 << 20, "what is gone is told")


def test_workload_logs_lose_their_escape_sequences_on_a_terminal_only(env):
    c = cluster(env, nodes=1)
    text = "\x1b[1;31mERROR\x1b(B\x1b[m \x1b]52;c;eA==\x07é\x1bP1\x1b\\\x9b!\x1b]0;unterminated\nnext\n"
    with open(path := os.path.join(env.folder, "text"), "w", encoding="utf-8") as f:
        f.write(text)
    apply(env, c.a1, f"name: colours\nrestart: never\nnodes: n1\nrun: [/bin/cat, {path}]\n")
    wait_state(c.a1, "colours", "finished")
    for columns in (80, 0):  # a serial console reports no size
        lines = on_terminal(env, c.a1, "workload", "logs", "colours", columns=columns)
        expect(lines == ["ERROR é!", "next"], f"a terminal of {columns} columns", lines)
    out = run_rap(env.rap, "workload", "logs", "colours", "--data-dir", c.a1.dir).out
    expect(out == text, "a pipe receives every byte", out)


def test_workload_logs_of_several_nodes_are_whole_lines_and_go_on_while_one_is_off(env):
    c = cluster(env, nodes=2)
    # Far more than one answer has, with characters of three bytes wherever it is cut.
    count, line = 8000, "%05d " + 50 * "\u20ac"
    apply(env, c.a1, "name: both\nnodes: [n1, n2]\nrun:\n- /usr/bin/python3\n- -uc\n- |\n  import os, time\n"
                     f"  for i in range({count}): print({line!a} % i)\n"
                     "  while not os.path.exists('go'): time.sleep(0.02)\n  print('late')\n  time.sleep(1000)\n")
    words = "workload", "logs", "both", "--data-dir", c.a1.dir
    for n in (c.n1, c.n2):
        wait_until(lambda n=n: c.a1.get(f"/v1/workloads/both/logs?node={n.name}&lines=1")["text"].startswith(f"{count - 1:05d}"), "all of it")
    lines = run_rap(env.rap, *words, "-n", count).out.splitlines()
    for n in ("n1", "n2"):
        seen = [x for x in lines if x.startswith(n)]
        expect(seen == [f"{n}: {line % i}" for i in range(count)], "each line as it was written", n, len(seen), seen[:1])

    c.n1.stop()
    with open(os.path.join(env.folder, "followed"), "w+", encoding="utf-8") as out:
        env.helpers.append(subprocess.Popen([env.rap, *words, "-n", "1", "-f"], stdout=out, stderr=out, env=clean_env()))
        once = run_rap(env.rap, *words, "-n", "1")
        expect(once.rc == UNAVAILABLE and once.out.startswith("n2: ") and "n1" in once.err, "what can be had, and who is missing", once)

        def followed():
            with open(out.name, encoding="utf-8") as f:
                return f.read()
        for n in (c.n2, c.n1):
            with open(os.path.join(own_folder(n, "both", c.a1), "data", "go"), "w", encoding="ascii"):
                pass
        wait_until(lambda: "n2: late\n" in followed(), "the line of the node that is there")
        c.n1.start()
        wait_until(lambda: "n1: late\n" in followed(), "that of the other, once it is back")


def test_workload_that_is_done_is_not_run_again_because_the_disk_was_full(env):
    need_root()
    folder, count = os.path.join(env.folder, "small"), os.path.join(env.folder, "count")
    os.mkdir(folder)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k", "small", folder], check=True)
    env.at_end.append(lambda: subprocess.run(["umount", "--lazy", folder], check=True))
    c = cluster(env)
    c.n1.stop()
    c.n1.environment = {"RAP_WORKLOAD_DIR": folder}
    c.n1.start()
    apply(env, c.a1, f"""name: once
run: [/bin/sh, -c, "echo run >> {count}; sleep 1; cat /dev/zero > all 2>/dev/null; head -c 20000 /dev/zero; exit 0"]
restart: never
nodes: [n1]
""")
    seen = wait_state(c.a1, "once", "finished")
    expect("the disk was full" in (seen["detail"] or "") and seen["log_lost_bytes"] > 0, "what it wrote is lost, and that is told", seen)
    wait_until(lambda: not parents(env), "its parent to end")
    c.n1.kill9()
    c.n1.start()
    c.n1.wait_healthy(c.a1)
    wait_until(lambda: c.n1.status()["workloads"] == 1, "its node to have looked at it")
    expect(not parents(env), "nobody begins it", parents(env))
    with open(count, encoding="ascii") as f:
        expect(f.read() == "run\n", "it was run again")
    expect(on(c.a1, "once")["state"] == "finished", "what it is", on(c.a1, "once"))
