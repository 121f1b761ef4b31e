"""The audit log lists what sftp, scp and ssh did, and not what they tried."""

import os
import pathlib
import re
import subprocess

from access_tests import offer
from lib import OK, expect
from ssh_channels import Channel, numbers, string
from ssh_recording_tests import ACCOUNT, Client, disconnect, finished, open_session, played, recording_host, share_connection

INIT, OPEN, CLOSE, REMOVE, STAT = 1, 3, 4, 13, 17
FORGED = 'x" new "y\r\nsent status Permission denied'


def recorded_connection(env, *settings):
    a1 = env.cluster(authorities=1, nodes=0).a1
    if settings:
        a1.ok("cluster", "update", *settings)
    host = recording_host(env, a1)
    host.turn("on")
    offer(a1, "db1", a1, f"localhost:{host.port}", "ssh")
    client = Client(env, "ana", a1, a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", ACCOUNT, "--record", "must")
    master = share_connection(client.configure(), "db1")
    client.options += ["-o", f"ControlPath={master.control}"]
    return a1, pathlib.Path(host.home), client, master, open_session(a1)


def file_entries(session, home):
    def line(c):
        text = c["operation"] if c["type"] == "file" else f"{c['type']} {c['path']} {c['bytes']}"
        return f"{c['result']}: {text.replace(f'{home}/', '')}"
    return [line(c) for c in session["commands"] if c["type"] in ("file", "upload", "download")]


def table(env, admin, session):
    return subprocess.run([env.rap, "session", "show", session["id"], "--data-dir", admin.dir], capture_output=True, text=True, check=True)


def request(kind, body):
    return string(bytes([kind]) + numbers(1) + body)


def open_sftp(control):
    return Channel(control, "sftp", subsystem=True).send(string(bytes([INIT]) + numbers(3))).wait_for(b"posix-rename")


def remove_without_an_answer(control, home):
    """The server blocks while it opens a FIFO, and is killed before it reaches the next request."""
    os.mkfifo(home / "fifo", 0o644)
    sftp = open_sftp(control).send(request(REMOVE, string(FORGED.encode()))).wait_for(b"Success")
    sftp.send(request(STAT, string(b"absent")) + request(OPEN, string(b"fifo") + numbers(1, 0)) + request(REMOVE, string(b"kept")))
    sftp.wait_for(b"No such file")
    servers = subprocess.check_output(["pgrep", "-x", "sftp-server"], text=True).split()
    server, = (pid for pid in servers if os.path.realpath(f"/proc/{pid}/cwd") == str(home))
    os.kill(int(server), 9)
    expect(sftp.finish()[2] == "KILL", "the client sees how the server ended")


def test_sftp_and_scp_operations_are_audited_with_their_results(env):
    a1, home, client, master, session = recorded_connection(env)
    pathlib.Path(client.person.home, "five").write_text("12345", encoding="utf-8")
    (home / "locked/dir").mkdir(parents=True)
    for name, mode in (("locked/file", 0o644), ("locked/secret", 0o600), ("kept", 0o644), (FORGED, 0o644)):
        (home / name).write_text("abc", encoding="utf-8")
        (home / name).chmod(mode)
    steps = {
        "put five a": "ok: upload a 5",
        "put five locked/a": "refused: upload locked/a 0",
        "put five /dev/full": "incomplete: upload /dev/full 0",
        "put five /dev/stdout": "failed: upload /dev/stdout 0",
        "get a": "ok: download a 5",
        "get locked/secret": "refused: download locked/secret 0",
        "chmod 600 a": 'ok: set "a" mode 0600',
        "chmod 666 locked/file": 'refused: set "locked/file" mode 0666',
        "rename -l a b": 'ok: rename old "a" new "b"',
        "rename -l locked/dir d": 'refused: rename old "locked/dir" new "d"',
        "rename b c": 'ok: posix-rename old "b" new "c"',
        "rename locked/file f": 'refused: posix-rename old "locked/file" new "f"',
        "ln c hard": 'ok: hardlink old "c" new "hard"',
        "ln c locked/hard": 'refused: hardlink old "c" new "locked/hard"',
        "ln -s c soft": 'ok: symlink old "c" new "soft"',
        "ln -s c locked/soft": 'refused: symlink old "c" new "locked/soft"',
        "mkdir d": 'ok: mkdir name "d" mode 0777',
        "mkdir locked/d": 'refused: mkdir name "locked/d" mode 0777',
        "rmdir d": 'ok: rmdir name "d"',
        "rmdir locked/dir": 'refused: rmdir name "locked/dir"',
        "rmdir absent": 'failed: rmdir name "absent"',
        "rm c": 'ok: remove name "c"',
        "rm locked/file": 'refused: remove name "locked/file"',
    }
    client.person.ok("sftp", *client.options, "-b", "-", "db1", stdin="".join(f"-{step}\n" for step in steps))
    copies = {("five", "db1:e"): "ok: upload e 5", ("five", "db1:locked/e"): "refused: upload locked/e 0",
              ("db1:e", "."): "ok: download e 5", ("db1:locked/secret", "."): "refused: download locked/secret 0"}
    for operands, entry in copies.items():
        r = client.person.run("scp", *client.options, *operands)
        expect((r.rc == OK) == entry.startswith("ok"), f"scp {operands}", r)
    remove_without_an_answer(master.control, home)
    disconnect(master)

    session = finished(a1, session)
    listed = [entry.replace("./", "") for entry in file_entries(session, home)]
    expected = [*steps.values(), *copies.values(),
                r'ok: remove name "x\" new \"y\x0d\nsent status Permission denied"', "unknown: download fifo 0", 'unknown: remove name "kept"']
    expect(listed == expected, "each operation has its result", [pair for pair in zip(listed, expected) if pair[0] != pair[1]], listed[-4:])
    expect(re.search(r'file +refused +remove name ".*/locked/file"', table(env, a1, session).stdout), "the table has the result")
    expect(f'sftp: [refused] remove name "{home}/locked/file"' in played(a1, session)[0], "so has the recording")


def test_a_large_copy_hides_no_later_command_or_deletion(env):
    a1, home, client, master, session = recorded_connection(env)
    person, count = client.person, 1100
    os.mkdir(f"{person.home}/many")
    for i in range(count):
        pathlib.Path(person.home, "many", str(i)).write_text("x", encoding="utf-8")
    person.ok("scp", *client.options, "-r", "many", "db1:")
    # These requests do not wait for each other, which is much faster than sftp. The first handle of sftp-server is 0.
    download = request(OPEN, string(b"many/0") + numbers(1, 0)) + request(CLOSE, string(numbers(0)))
    sftp = open_sftp(master.control).send((download + request(REMOVE, string(b"absent"))) * count)
    sftp.wait(lambda: sftp.out.count(b"No such file") == count).end_input().finish()
    person.ok("sftp", *client.options, "-b", "-", "db1", stdin="rm many/0\n")
    expect(client.ssh("db1", "echo after").out == "after\n", "a command after the copies")
    disconnect(master)

    session = finished(a1, session)
    commands = session["commands"]
    expect([(c["type"], c.get("command"), c.get("code")) for c in commands[-2:]] == [("exec", "echo after", None), ("exit", None, 0)],
           "the command is listed", commands[-4:])
    entries = file_entries(session, home)
    expect(entries[-1] == 'ok: remove name "many/0"', "the deletion is listed", entries[-3:])
    expect([c["kind"] for c in commands if c["type"] == "limit"] == ["changes", "downloads", "failures"], "each limit is listed")
    expect(len(entries) == 3001 and session["commands_omitted"] >= 3 * (count - 1000), "the rest is counted", len(entries), session["commands_omitted"])
    shown = table(env, a1, session)
    expect("further downloads are not listed" in shown.stdout and "more are only in the recording" in shown.stderr, "the table shows it", shown.stderr)


def test_a_command_that_cannot_be_recorded_is_audited_as_refused(env):
    a1, home, _, master, session = recorded_connection(env, "--recording-size-mib", "1")
    last = next(i for i in range(200) if Channel(master.control, f"touch {i} # {'x' * 16000}").finish()[2] != 0)
    disconnect(master)
    commands = [c for c in finished(a1, session)["commands"] if c["type"] == "exec"]
    expect([c.get("result") for c in commands] == [None] * last + ["refused"] and not (home / str(last)).exists(),
           "only the command that did not run is refused", commands[-2:])
