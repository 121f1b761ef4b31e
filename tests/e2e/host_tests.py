"""What people do to the program on one host: files as they were saved, pipes, terminals, other users."""

import contextlib
import os
import pty
import shutil
import signal
import socket
import subprocess
import termios
import urllib.request

from lib import OK, clean_env, expect, free_port, need_root, run_rap, wait_until


def save(env, name, text, encoding="utf-8"):
    path = os.path.join(env.folder, name)
    with open(path, "w", encoding=encoding, newline="") as f:
        f.write(text)
    return path


def test_text_files_mean_the_same_however_they_were_saved(env):
    c = env.cluster(authorities=1, nodes=0)
    printed = run_rap(env.rap, "token", "create", "--uses", "9", "--data-dir", c.a1.dir)
    expect(printed.rc == OK, "a token", printed)
    windows = printed.out.replace("\n", "\r\n")
    for i, file in enumerate([save(env, "printed", printed.out),
                              save(env, "editor", windows, "utf-8-sig"),
                              save(env, "powershell", windows, "utf-16")]):
        host = c.add(f"n{i}")
        joining = host.cli(*host.join_args(file, "--no-wait"))
        expect(joining.rc == OK and joining.json["state"] == "pending", file, joining)
    events = run_rap(env.rap, "audit", "export", "--data-dir", c.a1.dir).out
    whole = c.a1.ok("audit", "verify", "--file", save(env, "events", events))
    expect(whole["rows"] > 3, "an export", whole)
    wide = save(env, "wide", events.replace("\n", "\r\n"), "utf-16")
    expect(c.a1.ok("audit", "verify", "--file", wide) == whole, "the same events")


def test_a_dash_is_a_stream_where_a_file_may_be_given(env):
    c = env.cluster(authorities=1, nodes=0)

    def pipe(stdin, *args):
        done = subprocess.run([env.rap, *args, "--data-dir", c.a1.dir], input=stdin,
                              capture_output=True, check=False, env=clean_env(), timeout=60)
        expect(done.returncode == OK, " ".join(args), done)
        return done.stdout

    backup = pipe(b"", "authority", "backup", "-")
    expect(b'"ok": true' in pipe(backup, "authority", "verify", "-", "-o", "json"), "a backup")
    events = pipe(b"", "audit", "export")
    expect(b'"ok": true' in pipe(events, "audit", "verify", "--file", "-", "-o", "json"), "events")
    expect(not os.path.exists("-"), "no file of that name")


def test_a_crowd_at_the_api_keeps_nobody_out(env):
    """Clients that hang, stop in the middle or never read, then leave at once; on the socket and on the port of
    metrics."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--metrics", f"127.0.0.1:{port}"))
    half = b"POST /v1/tokens HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{"
    whole = b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n"

    def come(family, address, text):
        s = socket.socket(family)
        s.settimeout(10)
        s.connect(address)
        s.sendall(text)
        return s

    for text in (b"", half, whole):
        with contextlib.ExitStack() as crowd:
            for _ in range(400):
                crowd.enter_context(come(socket.AF_UNIX, os.path.join(c.a1.dir, "rap.sock"), text))
            for _ in range(100):
                crowd.enter_context(come(socket.AF_INET, ("127.0.0.1", port), text))
            c.a1.ok("status", "--timeout", "10s")
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as r:
                expect(r.status == 200, "metrics beside a crowd", r.status)
        c.a1.ok("status", "--timeout", "10s")
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as r:
            expect(r.status == 200, "metrics after a crowd", r.status)


def redirected(how):
    """For Node.prefix: as a shell does it."""
    return ["sh", "-c", f'exec "$0" "$@" {how}']


def test_daemon_started_with_closed_streams_stops_cleanly(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    for how in ("<&-", ">&- 2>&-", "<&- >&- 2>&-"):
        a1.stop()
        a1.prefix = redirected(how)
        a1.start()
    a1.stop()


def test_terminal_that_is_stopped_or_goes_away_stops_no_daemon(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.stop()
    terminal, inside = pty.openpty()
    a1.prefix = redirected(f"<{os.ttyname(inside)} >&0 2>&0")
    a1.start()
    termios.tcflow(inside, termios.TCOOFF)  # Ctrl-S
    a1.ok("node", "role", "add", "a1", "relay-node")  # which is logged
    a1.ok("status", "--check")
    os.close(inside)
    os.close(terminal)
    a1.process.send_signal(signal.SIGHUP)
    a1.ok("status", "--check")
    a1.stop()


def test_hangup_goes_on_in_a_new_log(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    os.rename(a1.log_path, a1.log_path + ".1")
    a1.process.send_signal(signal.SIGHUP)

    wait_until(lambda: os.path.exists(a1.log_path) and "hang-up" in a1.log(), "the new log")
    a1.stop()
    expect('msg="stopped"' in a1.log(), "the last line is in it too")


def test_what_another_user_may_not_read_is_neither_damaged_nor_absent(env):
    need_root()
    a1 = env.cluster(authorities=1, nodes=0).a1
    for where in (env.folder, os.path.dirname(env.folder)):
        os.chmod(where, 0o711)
    rap = shutil.copy(env.rap, env.folder)
    a1.stop()
    for command in (["doctor"], ["agent", "run"], ["status"],
                    ["join", "--token-file", env.token_file("x"), "--listen", a1.address]):
        r = run_rap("setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", rap, *command, "--data-dir", a1.dir)
        expect(r.rc != OK and any(text in r.out + r.err for text in ("no permission to ", "permission denied")) and "sudo" in r.out + r.err, " ".join(command), r)
        expect(not any(word in r.out + r.err for word in ("damaged", "revoke", "no cluster membership", "contains no node")),
               "no wrong reason", r)
