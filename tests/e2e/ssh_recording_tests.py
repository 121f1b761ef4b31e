"""Recording of native SSH sessions, with the system's sshd, ssh, scp, sftp and rsync."""

import contextlib
import fcntl
import hashlib
import json
import os
import pty
import re
import select
import shutil
import struct
import subprocess
import termios
import time

from access_tests import offer
from audit_query_tests import metrics_text
from lib import LIMIT, OK, expect, items, wait_until
from services import Person, make_key, spawn
from ssh_server_tests import Host

# The node runs outside the mount namespace of sshd, so the tests use accounts that both know.
ACCOUNT, FORCED_ACCOUNT, MENU_ACCOUNT, SFTP_ACCOUNT = "daemon", "bin", "sys", "lp"
SECRET = "echo $((6*7))secret"


def recording_host(env, node, setenv=""):
    host = Host(env, node, more=f"Subsystem sftp /usr/lib/openssh/sftp-server\nSetEnv \"SITE=rack \\\"4\\\"\" {setenv}\n"
                f"Match User {FORCED_ACCOUNT}\n  ForceCommand echo forced\nMatch User {SFTP_ACCOUNT}\n  ForceCommand internal-sftp\n")
    with open(f"{host.dir}/passwd", encoding="utf-8") as f:
        users = f.read()
    for name in (ACCOUNT, FORCED_ACCOUNT):
        os.makedirs(f"{host.dir}/{name}/.ssh")
        shutil.chown(f"{host.dir}/{name}", name)
        users = re.sub(f"(?m)^({name}:x:[0-9]+:[0-9]+:[^:]*):.*", f"\\1:{host.dir}/{name}:/bin/bash", users)
    host.write("passwd", re.sub(f"(?m)^({MENU_ACCOUNT}:x:[0-9]+:[0-9]+:[^:]*):.*", "\\1:/:/bin/echo", users))
    host.home = f"{host.dir}/{ACCOUNT}"
    return host


class Client:
    """A user whose OpenSSH is set up as `rap ssh-config` advises."""

    def __init__(self, env, name, node, admin):
        self.env, self.person = env, Person(env, name, node).log_in(admin)
        self.config = os.path.join(self.person.home, "ssh_config")

    def configure(self):
        def hosts():  # the authority that answers may not have the latest grant yet
            text = self.person.ok(self.env.rap, "ssh-config")
            with open(re.search(r'Include "?([^"\n]*)', text)[1], encoding="utf-8") as included:
                return "db1" in included.read() and text
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(f"{wait_until(hosts, 'db1 in the SSH configuration')}\nHost *\n  User {ACCOUNT}\n  BatchMode yes\n"
                    "  KexAlgorithms curve25519-sha256\n")
        self.options = ["-F", self.config]
        return self

    def ssh(self, *args, **kw):
        return self.person.run("ssh", *self.options, *args, **kw)

    def start(self, *args, **kw):
        return spawn(self.env, args, env=self.person.environ, **kw)


def share_connection(client, destination):
    """An ssh process that holds a connection. Its `control` is the path of the control socket."""
    control = f"{client.env.folder}/{destination}"
    master = client.start("ssh", *client.options, "-MN", "-S", control, destination)
    wait_until(lambda: os.path.exists(control), "the shared connection")
    master.control = control
    return master


def disconnect(master):
    """ssh can miss a signal that arrives while it is busy with a channel."""
    wait_until(lambda: master.terminate() or master.poll() is not None, "ssh to exit")


class Terminal:
    def __init__(self, client, *args):
        self.fd, slave = pty.openpty()
        self.resize(30, 100)
        self.process = client.start("setsid", "-c", "ssh", *client.options, *args, stdin=slave, stdout=slave, stderr=slave)
        os.close(slave)
        self.text, self.seen = "", 0

    def resize(self, rows, columns):
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))

    def wait(self, pattern):
        deadline = time.monotonic() + LIMIT
        while not (found := re.compile(pattern).search(self.text, self.seen)):
            expect(select.select([self.fd], [], [], max(0, deadline - time.monotonic()))[0], f"the terminal shows {pattern}", self.text[-800:])
            try:
                self.text += os.read(self.fd, 65536).decode(errors="replace")
            except OSError:
                expect(False, f"the terminal shows {pattern} before it closes", self.text[-800:])
        self.seen = found.end()
        return found

    def type(self, keys, pattern):
        os.write(self.fd, keys.encode())
        return self.wait(pattern)

    def close(self):
        code = self.process.wait(LIMIT)
        os.close(self.fd)
        return code


def last_session(admin):
    sessions = admin.get("/v1/sessions?order=newest&status=recorded&limit=1")["items"]
    expect(sessions, "a recorded session is reported")
    return sessions[0]


def finished(admin, session):
    """The session with its commands, once its recording is finished."""
    def shown():
        s = admin.ok("session", "show", session["id"])
        return s["closed_at"] and s["recording_sha256"] and s
    return wait_until(shown, "the recording to be finished")


def open_session(admin):
    return wait_until(lambda: items(admin.cli("session", "list")), "the session to be reported")[0]


def played(admin, session):
    result = admin.cli("session", "watch", session["id"])
    lines = [json.loads(line) for line in result.out.split("\n")[1:-1]]
    return "".join(text for _, kind, text in lines if kind == "o"), result


def events(admin, kind, session):
    return [e["details"] for e in items(admin.cli("audit", "list", "--event-type", kind)) if e["subject_id"] == session["id"]]


def use_commands(client, host):
    r = client.ssh("db1", "echo out; echo err >&2; exit 7")
    expect((r.out, r.err, r.rc) == ("out\n", "err\n", 7), "output and exit code are unchanged", r)
    expect(client.ssh("-tt", "db1", "seq 20000; exit 9")[::2] == (9, "".join(f"{i}\n" for i in range(1, 20001))),
           "a terminal shows the last output of a command")
    expect(client.ssh("db1", "kill -TERM $$").rc == 255, "death by a signal is not an exit code")
    expect(client.ssh("-T", "db1", stdin="echo piped$((1+1))\n").out == "piped2\n", "a shell without a terminal")
    expect(client.ssh("db1", "nohup sleep 20 >/dev/null 2>&1 & kill $!").rc == OK, "a background job")
    r = client.ssh("db1", 'echo "$HOME|$SITE|$ZDOTDIR|$SSH_ORIGINAL_COMMAND|$(ulimit -Hc)"')
    limit = subprocess.check_output(["bash", "-c", "ulimit -Hc"], text=True)
    expect(r.out == f'{host.home}|rack "4"|||{limit}', "the usual environment", r)
    client.ssh("db1", ": '\x1b]0;x\x07\n<b>\u202e'" + "y" * 300)
    seize = "import ctypes, sys; print(ctypes.CDLL(None).ptrace(0x4206, int(sys.argv[1]), 0, 0))"
    expect(client.ssh("db1", f'/usr/bin/python3 -c "{seize}" $PPID').out == "-1\n", "the recorder cannot be traced")


def close_output_early(client):
    """This needs a connection of its own, because a client of a shared connection keeps its output open."""
    p = client.start("ssh", *client.options, "db1", "exec >&- 2>&-; read x; exit $x", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    expect(select.select([p.stdout], [], [], LIMIT)[0] and p.stdout.read() == b"", "the output ends while the command runs")
    p.communicate(b"4\n", LIMIT)
    expect(p.returncode == 4, "the command still gets its input", p.returncode)


def use_terminal(client):
    t = Terminal(client, "db1")
    t.wait(r"This session is recorded\.[^$]*\$ ")
    t.type("echo $0 $([ $SSH_TTY = $(tty) ] && echo same)\n", r"-bash same[^$]*\$ ")
    # Before it shows a prompt, Readline reads the size and writes it back, which would undo a change in between.
    t.resize(50, 132)
    t.type('until [ "$(stty size)" = "50 132" ]; do sleep 0.05; done; echo resized$((1+1))\n', "resized2")
    t.type("sh -c 'echo go$((1+1)); exec sleep 60'\n", "go2")
    t.type("\x03", r"\$ ")
    t.type("read -s -p pw$((1+1)): x; echo length=${#x}\n", "pw2:")
    t.type("hunter2\n", "length=7")
    t.type("echo by$((1+1))pass >/dev/$(ps -o tty= -p $PPID); echo by$((1+1))pass >/proc/$PPID/fd/1; echo tried$((1+1))\n", "tried2")
    t.type("exit 3\n", "logout")
    expect(t.close() == 3 and "by2pass" not in t.text, "sshd's own terminal cannot be written", t.text)


def use_file_transfers(client, host):
    person, data = client.person, os.urandom(100000)
    with open(f"{person.home}/résumé", "wb") as f:
        f.write(data)
    person.ok("sftp", *client.options, "-b", "-", "db1", stdin="put résumé a\nrename a b\nget b back\nrm b\n")
    person.ok("scp", *client.options, "résumé", "db1:")
    person.ok("scp", "-O", *client.options, "résumé", "db1:legacy")
    person.ok("rsync", "-e", " ".join(["ssh", *client.options]), "résumé", "db1:synced")
    for path in (f"{person.home}/back", *(f"{host.home}/{name}" for name in ("résumé", "legacy", "synced"))):
        with open(path, "rb") as f:
            expect(f.read() == data, "a transferred file is unchanged", path)


def use_user_rc(client, host):
    """The file writes more than a terminal holds, and would take the command's input if it could."""
    host.write(f"{ACCOUNT}/.ssh/rc", 'seq 3000; cat; echo "rc-in-$HOME"; exit 1\n')
    expected = "".join(f"{i}\n" for i in range(1, 3001)) + f"rc-in-{host.home}\n"
    r = client.ssh("db1", "cat", stdin="input\n")
    expect((r.rc, r.out) == (OK, f"{expected}input\n"), "~/.ssh/rc runs once, before the command", r.out[-200:], r.err)
    r = client.ssh("-tt", "db1", "echo command")
    expect(r.out == f"{expected}command\n", "also on a terminal", r.out[-200:], r.err)
    client.person.ok("sftp", *client.options, "-b", "-", "db1", stdin="pwd\n")  # its output would break the protocol


def interrupt_download(client):
    """The client stops reading before it has closed the file."""
    def string(data):
        return struct.pack(">I", len(data)) + data

    def request(packet):
        p.stdin.write(string(packet))
        return p.stdout.read(4096)

    p = client.start("ssh", *client.options, "-s", "db1", "sftp", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    request(struct.pack(">BI", 1, 3))  # INIT
    handle = request(struct.pack(">BI", 3, 1) + string(b"synced") + struct.pack(">II", 1, 0))[9:]  # OPEN
    read = struct.pack(">BI", 5, 2) + handle + struct.pack(">QI", 0, 1000)
    request(read)
    p.stdout.close()
    with contextlib.suppress(BrokenPipeError):
        wait_until(lambda: p.stdin.write(string(read)) and p.poll() is not None, "sftp-server to exit")


def expect_commands(session, host):
    def listed(kind, **members):
        return any(c["type"] == kind and c["account"] == ACCOUNT and all(re.search(v, str(c.get(k))) for k, v in members.items())
                   for c in session["commands"])
    expect(listed("exec", command="^echo out; echo err >&2; exit 7$") and listed("exit", code="^7$") and
           listed("exit", signal="^15$") and listed("shell"), "commands and their results", session["commands"])
    expect(listed("exec", command="^" + re.escape(r": '\x1b]0;x\x07\n<b>\u202e'") + "y+$", truncated="True"),
           "a command line stays text", session["commands"])
    expect(listed("upload", path=f"^{host.home}/a$", bytes="^100000$") and listed("download", path="/b$", bytes="^100000$") and
           listed("file", operation='^remove name ".*/b"') and listed("file", operation="rename") and listed("upload", path="résumé$") and
           listed("exec", command="^scp -t legacy") and listed("exec", command="^rsync --server"), "file transfers", session["commands"])
    expect(listed("download", path="synced$", result="incomplete"), "an interrupted download", session["commands"])


def expect_no_escape(env, client, host):
    own = make_key(f"{env.folder}/own")
    with open(f"{own}.pub", encoding="utf-8") as f:
        host.write(f"{ACCOUNT}/.ssh/authorized_keys", f.read())
    expect(host.plain_ssh(ACCOUNT, own).stdout == f"{ACCOUNT}\n", "the account's key works outside RAP")
    proxy = re.search("(?i)ProxyCommand (.*)", client.ssh("-G", "db1").out)[1]
    alone = ["-F", "none", "-i", own, "-o", "IdentitiesOnly=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"]
    r = client.person.run("ssh", *alone, "-o", "BatchMode=yes", "-o", f"ProxyCommand={proxy}", f"{ACCOUNT}@db1", SECRET)
    expect(r.rc == 255 and "Permission denied" in r.err, "the account's key does not work through RAP", r)
    r = client.ssh("-W", f"127.0.0.1:{host.port}", "db1")
    expect(r.rc == 255 and "administratively prohibited" in r.err, "no local forwarding", r)
    r = client.ssh("-o", "ExitOnForwardFailure=yes", "-R", f"0:127.0.0.1:{host.port}", "db1", "true")
    expect(r.rc == 255 and "forwarding failed" in r.err, "no remote forwarding", r)
    r = client.person.rap("ssh", f"{FORCED_ACCOUNT}@db1", "-o", "BatchMode=yes", "true")
    expect(r.rc == 255 and "ForceCommand" in r.err, "an account with the host's own ForceCommand is refused", r)
    r = client.ssh(f"{FORCED_ACCOUNT}@db1", "true")
    expect(r.rc == 255 and "forced" not in r.out, "also if the client does not name the account beforehand", r)
    r = client.ssh(f"{SFTP_ACCOUNT}@db1", "true")
    expect(r.rc == 255 and "Permission denied" in r.err, "so is such an account without a login shell", r)
    r = client.ssh(f"{MENU_ACCOUNT}@db1", "true")
    expect(r.rc == 255 and r.out == "", "so is an account whose login shell would not start the recorder", r)


def test_native_ssh_is_recorded_with_its_commands_and_cannot_escape(env):
    c = env.cluster(authorities=1, nodes=2)
    a1, host = c.a1, recording_host(env, c.n2)
    offer(a1, "db1", c.n2, f"localhost:{host.port}", "ssh")
    client = Client(env, "ana", c.n1, a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", f"{ACCOUNT},{FORCED_ACCOUNT},{MENU_ACCOUNT},{SFTP_ACCOUNT}")
    a1.ok("resource", "set", "db1", "--record", "must")
    r = client.person.rap("ssh", f"{ACCOUNT}@db1", "true")
    expect(r.rc == 255 and "rap ssh-server on" in r.err, "a host that cannot record refuses the session", r)
    host.write("sshd_config.d/a.conf", f"Match LocalPort {host.port}\n  AcceptEnv LANG LD_*\n")
    expect("AcceptEnv" in host.turn("on").stderr and "rap ssh-server on" in client.person.rap("ssh", f"{ACCOUNT}@db1", "true").err,
           "so does a host whose sshd would let the client run code before the recorder")
    os.unlink(f"{host.dir}/sshd_config.d/a.conf")
    host.turn("on")
    client.configure()
    expect_no_escape(env, client, host)
    close_output_early(client)

    wait_until(lambda: not items(a1.cli("session", "list")), "the refused sessions to close")
    master = share_connection(client, "db1")
    client.options += ["-o", f"ControlPath={master.control}"]
    session = open_session(a1)
    use_commands(client, host)
    use_terminal(client)
    use_file_transfers(client, host)
    interrupt_download(client)
    host.write(f"{ACCOUNT}/.bashrc", f"{SECRET}; exit\n")
    expect(client.ssh("db1", "true").out == "42secret\n", "the account's startup file runs once")
    os.unlink(f"{host.home}/.bashrc")
    use_user_rc(client, host)
    other = subprocess.run(["setpriv", "--reuid", FORCED_ACCOUNT, "/proc/self/fd/0", "__record", c.n2.dir, session["id"], "must"],
                           stdin=os.open(env.rap, os.O_RDONLY), capture_output=True, text=True, check=False, timeout=LIMIT)
    expect(other.returncode == 254 and "no such session" in other.stderr, "another account cannot add to the recording", other)
    disconnect(master)

    session = finished(a1, session)
    expect_commands(session, host)
    shown, result = played(a1, session)
    missing = [text for text in ("out\r\n", "err\r\n", "\n20000", "piped2", "length=7", "42secret", "rc-in-", "$ echo out;") if text not in shown]
    expect(not missing and "hunter2" not in shown, "the recording has all output and no input", missing, shown[:300], shown[-600:])
    expect(session["recording_status"] == "complete" and result.err == "" and '"r", "132x50"' in result.out, "it is complete", session, result.err)
    expect(re.search(r"exec +- +: '\\x1b\]0;x", subprocess.check_output([env.rap, "session", "show", session["id"], "--data-dir", a1.dir], text=True)),
           "the table shows a command line as text")
    wait_until(lambda: os.listdir(f"{c.n2.dir}/recording-spool") == [], "the host to delete its copy")

    client.configure()
    host.write("sshd_config.d/z.conf", f"Match User {ACCOUNT}\n  PermitUserRC no\n")
    expect(client.ssh("db1", "echo alone").out == "alone\n", "the host's PermitUserRC applies")
    wait_until(lambda: not items(a1.cli("session", "list")), "that session to close")

    # The past survives the host, and the missing end is marked.
    t = Terminal(client, "db1")
    t.type("echo before$((1+1))\n", "before2")
    cut = open_session(a1)
    wait_until(lambda: "before2" in played(a1, cut)[0], "the output to reach the authority while the session is open")
    c.n2.kill9()
    a1.ok("node", "revoke", "n2", "--reason", "lost", "--yes")
    a1.ok("resource", "delete", "db1", "--yes")
    a1.ok("node", "remove", "n2", "--yes")
    shown, result = played(a1, cut)
    expect("before2" in shown and "incomplete: the serving node was lost" in result.err, "an interrupted recording plays, with a warning", result.err)
    expect([e["reason"] for e in events(a1, "recording_gap", cut)] == ["node_lost"], "the audit log has the gap")
    digest = hashlib.sha256(subprocess.check_output([env.rap, "session", "watch", session["id"], "--data-dir", a1.dir])).hexdigest()
    finish, = events(a1, "recording_finished", session)
    expect(finish["sha256"] == digest and finish["complete"], "the audit log has the digest of what plays", finish, digest)


def test_recorded_ssh_survives_a_restart_and_fails_closed(env):
    """The host is an authority, which stores its own recordings."""
    c = env.cluster(authorities=1, nodes=1)
    a1, host = c.a1, recording_host(env, c.a1)
    host.turn("on")
    offer(a1, "db1", a1, f"localhost:{host.port}", "ssh")
    offer(a1, "db2", a1, f"localhost:{host.port}", "ssh")
    client = Client(env, "ana", c.n1, a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", ACCOUNT, "--record", "must")
    a1.ok("grant", "create", "--user", "ana", "--resource", "db2", "--login", ACCOUNT, "--record", "try")
    client.configure()

    def shell(resource):
        wait_until(lambda: not items(a1.cli("session", "list")), "the previous session to close")
        t = Terminal(client, resource)
        t.wait(r"This session is recorded\.[^$]*\$ ")
        return t, open_session(a1)

    def expect_gaps(session, gaps, reason):
        session = finished(a1, session)
        expect((session["recording_status"], session["recording_gaps"], session["reason"]) == ("incomplete", gaps, reason), "the gap", session)
        expect([e["reason"] for e in events(a1, "recording_gap", session)] == gaps.split(","), "the audit log has the gap")

    # The command writes while the node is stopped.
    t, session = shell("db1")
    t.type("seq 1 500; until [ -e stopped ]; do sleep 0.05; done; seq 501 1000; touch written; seq 1001 1500\n", "\n500\r")
    a1.stop()
    host.write(f"{ACCOUNT}/stopped", "")
    wait_until(lambda: os.path.exists(f"{host.home}/written"), "the output during the restart")
    a1.start()
    t.wait("\n1500\r")
    t.type("exit\n", "logout")
    session = finished(a1, session)
    numbers = re.findall(r"(?m)^(?:.*\r)?([0-9]+)\r$", played(a1, session)[0])
    expect(t.close() == OK and numbers == [str(i) for i in range(1, 1501)] and session["recording_status"] == "complete",
           "a restart loses and repeats nothing", session, len(numbers))

    t, session = shell("db1")
    t.type(f"trap '' HUP; kill -9 $PPID; {SECRET}\n", "losed|Broken pipe")
    expect(t.close() == 255 and "42secret" not in t.text, "nothing is shown without the recorder", t.text)
    expect_gaps(session, "recorder_stopped", "recording_failed")

    data = client.person.run("sh", "-c", f"ssh -F {client.config} db1 'head -c 3000000 /dev/zero' | wc -c")
    expect(data.out == "3000000\n", "a large download is unchanged", data)
    expect_gaps(wait_until(lambda: (s := last_session(a1))["id"] != session["id"] and s, "its session"), "output_truncated", "done")

    a1.ok("cluster", "update", "--recording-size-mib", "1")
    t, session = shell("db2")
    t.type("until read -t 0; do head -c 50000 /dev/zero; sleep 0.05; done\n", r"no longer recorded: .*--recording-size-mib")
    t.type("echo after$((1+1))\n", "after2")
    t.type("exit\n", "logout")
    expect(t.close() == OK, "with try, the session continues")
    expect_gaps(session, "size_limit", "done")
    expect("incomplete: the recording reached its size limit" in played(a1, session)[1].err, "the viewer is warned")

    # The spool directory gets a file system of its own, which then fills up.
    spool = f"{a1.dir}/recording-spool"
    wait_until(lambda: os.listdir(spool) == [], "all uploads")
    a1.stop()
    a1.prefix = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=66m tmpfs "$0" && exec "$@"', spool]
    a1.start()
    t, session = shell("db1")
    with open(f"/proc/{a1.process.pid}/root{spool}/filler", "wb", buffering=0) as f:
        disk = os.statvfs(f.name)
        os.posix_fallocate(f.fileno(), 0, disk.f_bavail * disk.f_frsize)
    t.type("seq 5000\n", "session recording is required, and no space is left on the disk")
    expect(t.close() in (254, 255), "a full disk closes the session", t.text[-300:])
    expect_gaps(session, "disk_full", "recording_failed")
    shown = played(a1, session)[0]
    expect(all(f"\n{n}\r" in shown for n in re.findall(r"\n([0-9]+)\r", t.text)) and "\n5000\r" not in t.text, "all that was shown is recorded")
    r = client.ssh("db1", SECRET)
    expect(r.rc == 255 and "no space is left on the disk" in r.err, "a full disk refuses new sessions", r)


def test_an_ssh_recording_waits_for_its_authority_and_for_storage(env):
    c = env.cluster(authorities=3, nodes=2)
    host = recording_host(env, c.n1)
    host.turn("on")
    offer(c.a1, "db1", c.n1, f"localhost:{host.port}", "ssh")
    client = Client(env, "ana", c.n2, c.a1)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "db1", "--login", ACCOUNT, "--record", "must")
    t = Terminal(client.configure(), "db1")
    t.type("echo first$((1+1))\n", "first2")
    stored_at = wait_until(lambda: open_session(c.a1)["recording_node_id"], "an authority to store the recording")
    keeper, = [a for a in c.authorities() if a.id == stored_at]
    admin, third = [a for a in c.authorities() if a is not keeper]
    session = open_session(admin)

    # The restarted node does not know where it has uploaded to.
    keeper.stop()
    t.type("echo second$((1+1))\n", "second2")
    c.n1.stop()
    c.n1.start()
    t.type("echo third$((1+1))\n", "third2")
    with open(f"{keeper.dir}/recordings/other.cast", "wb") as f:
        f.truncate(2 << 20)
    c.wait_leader([admin, third])
    admin.ok("cluster", "update", "--recording-storage-mib", "1")
    keeper.start()
    t.type("while sleep 0.2; do echo; done\n", "session recording is required, and the storage limit .*--recording-storage-mib")
    t.close()
    r = client.ssh("db1", SECRET)
    expect(r.rc == 255 and "storage limit" in r.err, "new sessions are refused", r)

    expect("\nrap_recording_uploads_pending 1\n" in metrics_text(c.n1), "the pending upload has a metric")
    wait_until(lambda: "recording_storage" in admin.cli("alert", "list", "--status", "open").out, "an alert about the storage")
    admin.ok("cluster", "update", "--recording-storage-mib", "100")
    session = finished(admin, session)
    shown = played(third, session)[0]
    expect(all(text in shown for text in ("first2", "second2", "third2")), "nothing that the user saw is lost", shown)
    expect(session["recording_node_id"] == stored_at and not any(os.path.exists(f"{a.dir}/recordings") for a in (admin, third)),
           "only the first authority has the recording", session)
    wait_until(lambda: client.ssh("db1", SECRET).out == "42secret\n", "new sessions to be allowed again")
