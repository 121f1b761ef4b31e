"""Each command runs under plain sshd and under the recorder, and the client must see the same."""

import collections
import os
import re
import shutil
import signal
import subprocess

from access_tests import offer
from lib import Failure, expect, in_parallel, items, wait_until
from ssh_channels import Channel
from ssh_recording_tests import Client, disconnect, finished, played, recording_host, share_connection

# The node runs outside the mount namespace of sshd, so these are accounts that both know.
ACCOUNTS = {"bash": "daemon", "zsh": "games", "fish": "man"}
RESOURCES = {"off": "db1", "try": "db2", "must": "db3"}
VEOF, ICANON, ECHO = 5, 51, 53

# Each file counts its runs, extends a variable, and defines things that a new process does not inherit.
POSIX_STARTUP = 'echo run >>~/runs; export TRAIL="$TRAIL+"; umask 027; cd work; private=kept; greet() { echo "hello $1 $private"; }\n'
BASH_STARTUP = """shopt -s extglob expand_aliases; set -u -o pipefail; alias hi='greet "an alias"'; trap 'echo trapped' USR2
declare -A table=([a]=$'two\\nlines'); readonly fixed=1; export BASH_ENV=/dev/null GPG_TTY=$(tty); unset MAIL
match() { case $1 in +(a|b)) echo matches;; esac; }
shopt -u extglob; printf -v larger_than_a_pipe %70000s
"""
STARTUP = {
    "bash": (".bashrc", POSIX_STARTUP + BASH_STARTUP),
    "zsh": (".zshenv", POSIX_STARTUP),
    "fish": (".config/fish/config.fish", 'echo run >>~/runs; set -gx TRAIL "$TRAIL+"; umask 027; cd work; set -g private kept\n'
                                         'function greet; echo "hello $argv $private"; end\n'),
}

# `exit` is what plain sshd reports with every shell. PID stands for the process id of the shell.
Case = collections.namedtuple("Case", "command exit modes early steps", defaults=(0, None, b"", lambda c: c))
TTY = {}
IDS = "awk '{print $1 == $5, $1 == $6, $7 != 0, $5 == $8}' /proc/PID/stat; true"
SIGNAL_STATE = "exec grep -E '^Sig(Blk|Ign|Pnd)|^ShdPnd|^Umask' /proc/self/status"
ENVIRONMENT = "env | sed -E 's/^(SSH_CLIENT|SSH_CONNECTION|SSH_TTY|GPG_TTY)=.*/\\1/' | sort"
READY = "sh -c 'echo ready; exec sleep 60'"


def when_ready(keys):
    return lambda c: c.wait_for(b"ready\r\n").send(keys)


CASES = {
    "output and exit code": Case("echo out; echo err >&2; exit 7", 7),
    "exit code 255": Case("exit 255", 255),
    "an unknown command": Case("no-such-command", 127),
    "quotes and newlines": Case("printf '%s\\n' \"a  b\" 'c\"d' \\\n '$HOME' é"),
    "a long command": Case(f"echo {'é' * 10000} | cksum"),
    "binary output": Case("printf '\\000\\377\\r\\n\\303'"),
    "long output": Case("seq 30000"),
    "input": Case("cksum", steps=lambda c: c.send(bytes(range(256)) * 2000).end_input()),
    "empty input": Case("cat; echo end", steps=Channel.end_input),
    "a shell without a terminal": Case(None, 5, steps=lambda c: c.send(b"echo piped; exit 5\n").end_input()),
    "closed input": Case("exec sh -c 'exec <&-; echo on; exit 2'", 2),
    "closed output": Case("exec sh -c 'exec >&- 2>&-; read x; exit $x'", 4,
                          steps=lambda c: c.wait(lambda: c.output_ended).send(b"4\n")),
    "a client that stops reading": Case("exec sh -c 'read x; while echo; do :; done'", "PIPE",
                                        steps=lambda c: c.stop_reading().send(b"\n")),
    "output by its name": Case("echo out >/dev/stdout; echo err >/dev/stderr"),
    "the kinds of descriptors": Case("stat -L -c %F /dev/stdin /dev/stdout /dev/stderr"),
    "open descriptors": Case("exec ls /proc/self/fd"),
    "the environment": Case(ENVIRONMENT),
    "directory, umask and limits": Case("pwd; umask; cat /proc/self/limits; id"),
    "signal masks and dispositions": Case(SIGNAL_STATE),
    "the shell leads its session": Case(IDS),
    "functions and variables of the startup file": Case("greet you"),
    "SIGINT to the process group": Case("exec sh -c 'trap \"echo caught\" INT; kill -INT 0; echo end'"),
    "SIGUSR1 to the process group": Case("exec sh -c 'trap \"echo caught\" USR1; kill -USR1 0; echo end'"),
    "SIGTERM to the process group arrives once": Case("exec sh -c 'trap \"echo caught\" TERM; kill 0; sleep 0.05; echo end'"),
    "SIGKILL to the process group": Case("exec sh -c 'echo last; kill -KILL 0'", "KILL"),
    **{f"death by SIG{name}": Case(f"exec sh -c 'ulimit -c 0; kill -{name} $$'", name) for name in ("HUP", "INT", "QUIT", "PIPE", "TERM")},
    "a detached job": Case("sh -c 'sleep 1 >/dev/null 2>&1 &'; echo started"),
    "a job that writes after the exit": Case("exec sh -c 'exec 3<&0; (cat <&3; echo late) & exit 6'", 6),

    "terminal: output and exit code": Case("seq 3000; echo err >&2; exit 9", 9, TTY),
    "terminal: functions and variables of the startup file": Case("greet you; pwd", 0, TTY),
    "terminal: modes and size": Case("stty -a", 0, {VEOF: 1, ECHO: 0}),
    "terminal: open descriptors": Case("exec ls /proc/self/fd", 0, TTY),
    "terminal: the environment": Case(ENVIRONMENT, 0, TTY),
    "terminal: signal masks and dispositions": Case(SIGNAL_STATE, 0, TTY),
    "terminal: the shell leads its session": Case(IDS, 0, TTY),
    "terminal: early input and Ctrl-D": Case("od -c", 0, TTY, b"one\n\x04"),
    "terminal: early Ctrl-D inside a line": Case("od -c", 0, TTY, b"one\x04two\r\x04"),
    "terminal: early NUL, erase and Ctrl-V": Case("od -c", 0, TTY, b"a\0bx\x7f\x16\x03\x16\x04\n\x04"),
    "terminal: an early half line": Case("sh -c 'read x; echo ready; od -c'", 0, TTY, b"\nabx", when_ready(b"\x7fc\n\x04")),
    "terminal: early input without echo": Case("od -c", 0, {VEOF: 1, ECHO: 0}, b"secret\n\x01"),
    "terminal: early input without lines": Case("sh -c 'head -c 4 | od -c'", 0, {ICANON: 0}, b"a\0\x04b"),
    "terminal: early input that nearly fills the buffer": Case("cksum", 0, TTY, b"0123456789abcde\n" * 200 + b"\x04"),
    "terminal: more early input than the buffer holds": Case("cksum", 0, {ECHO: 0}, b"0123456789abcdef\n" * 900 + b"\x04"),
    "terminal: Ctrl-D": Case("sh -c 'echo ready; od -c'", 0, TTY, steps=when_ready(b"one\n\x04")),
    "terminal: Ctrl-C": Case(f"exec {READY}", "INT", {ECHO: 0}, steps=when_ready(b"\x03")),
    "terminal: Ctrl-Z stops no lone command": Case("exec sh -c 'echo ready; read x; exit 3'", 3, {ECHO: 0}, steps=when_ready(b"\x1a\n")),
    "terminal: a window change": Case("exec sh -c 'trap \"stty size; exit 8\" WINCH; echo ready; sleep 60 & wait'", 8, TTY,
                                      steps=lambda c: c.wait_for(b"ready\r\n").resize(50, 132)),
    "terminal: a window change precedes later input": Case("sh -c 'echo ready; read x; stty size'", 0, TTY,
                                                           steps=lambda c: c.wait_for(b"ready\r\n").resize(40, 90).send(b"\n")),
    "terminal: a signal to the process group": Case("exec sh -c 'trap \"echo caught\" INT; kill -INT 0; echo end'", 0, TTY),
    "terminal: death by a signal": Case("exec sh -c 'kill -USR1 $$'", "USR1", TTY),
    "terminal: a job does not keep the session": Case("exec sh -c 'trap \"\" HUP; sleep 2 & echo started'", 0, TTY),
}
BASH_CASES = {
    "aliases, arrays and traps of the startup file": Case('hi; match ab; echo "${table[a]}"; kill -USR2 $$; fixed=2', 1),
    "terminal: its name in a variable": Case('[ "$GPG_TTY" = "$(tty)" ]', 0, TTY),
    "options": Case("echo $- $SHELLOPTS $BASHOPTS $0 $# $LINENO $BASH_SUBSHELL; compgen -v; declare -f"),
}


# Startup files that disturb the commands that start the recorder: the shell, the file, and a command.
UNUSUAL_STARTUP = [
    ("bash", '[ -z "$Z" ] && Z=1 exec fish -c "$BASH_EXECUTION_STRING"', "echo hi; exit 3"),
    ("bash", '[ -z "$Z" ] && Z=1 exec zsh -c "$BASH_EXECUTION_STRING"', "echo hi; exit 3"),
    ("zsh", '[ -z "$Z" ] && Z=1 exec bash -c "$ZSH_EXECUTION_STRING"', "echo hi; exit 3"),
    ("bash", "ulimit -n 64", "ulimit -n; exit 3"),
    ("bash", "ln -sfn work ~/link; cd ~/link", "pwd; exit 3"),
    ("bash", "set +B; shopt -u sourcepath", "echo {a,b}; shopt sourcepath; exit 3"),
]


def prepare_host(env, node):
    host = recording_host(env, node, setenv="ZDOTDIR=" + os.path.join(env.folder, "host", ACCOUNTS["zsh"]))
    with open(f"{host.dir}/passwd", encoding="utf-8") as f:
        users = f.read()
    for shell, account in ACCOUNTS.items():
        program, (name, text) = shutil.which(shell), STARTUP[shell]
        expect(program, f"{shell} is installed")
        home = f"{host.dir}/{account}"
        users = re.sub(f"(?m)^({account}:x:[0-9]+:[0-9]+:[^:]*):.*", f"\\1:{home}:{program}", users)
        os.makedirs(os.path.dirname(f"{home}/{name}"), exist_ok=True)
        os.makedirs(f"{home}/work")
        host.write(f"{account}/{name}", text)
        for folder, _, _ in os.walk(home):
            shutil.chown(folder, account)
    host.write("passwd", users)
    return host


def observe(control, shell, case):
    command = case.command and case.command.replace("PID", "$fish_pid" if shell == "fish" else "$$")
    try:
        return case.steps(Channel(control, command, case.modes, case.early)).finish()
    except (Failure, OSError) as e:
        return None, None, str(e)


def startup_runs(host, control, shell):
    host.write(f"{ACCOUNTS[shell]}/runs", "")
    shutil.chown(f"{host.dir}/{ACCOUNTS[shell]}/runs", ACCOUNTS[shell])
    return Channel(control, "cat ~/runs").finish()


def log_in(control):
    """Only the command's own line counts, because the recorder prints a notice and sshd the message of the day."""
    out, _, status = Channel(control, None, TTY, b"exec sh -c 'echo =$((1+1)) $TRAIL $PWD; exit 3'\n").finish()
    return re.findall(rb"=2 .*", out), status


def differences(host, controls, shell):
    found = []
    Channel(controls["off"], "true").finish()  # fish sets itself up on its first run
    for name, case in (CASES | BASH_CASES if shell == "bash" else CASES).items():
        plain = observe(controls["off"], shell, case)
        expect(plain[2] == case.exit, f"{shell} under plain sshd: {name}", plain)
        for mode in ("try", "must"):
            if (recorded := observe(controls[mode], shell, case)) != plain:
                found.append((shell, mode, name, plain, recorded))
    logins = {mode: log_in(control) for mode, control in controls.items()}
    if logins["off"][1] != 3 or any(login != logins["off"] for login in logins.values()):
        found.append((shell, "a login shell with early input", logins))
    for mode, control in controls.items():
        # With try, nothing hides the file from the shell that starts the recorder, and only bash can pass on the result.
        expected = b"run\n" * (2 if mode == "try" and shell != "bash" else 1)
        if (runs := startup_runs(host, control, shell)) != (expected, b"", 0):
            found.append((shell, mode, "the startup file runs once", runs))
    for _, text, command in (case for case in UNUSUAL_STARTUP if case[0] == shell):
        host.write(f"{ACCOUNTS[shell]}/{STARTUP[shell][0]}", text + "\n")
        Channel(controls["off"], "true").finish()  # fish sets itself up on its first run
        plain, recorded = (Channel(controls[mode], command).finish() for mode in ("off", "try"))
        if plain[2] != 3 or recorded != plain:
            found.append((shell, "try", text, plain, recorded))
    return found


def test_commands_behave_the_same_with_and_without_the_recorder(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    host = prepare_host(env, a1)
    host.turn("on")
    client = Client(env, "ana", a1, a1)
    for mode, resource in reversed(RESOURCES.items()):
        offer(a1, resource, a1, f"localhost:{host.port}", "ssh")
        a1.ok("grant", "create", "--user", "ana", "--resource", resource, "--login", ",".join(ACCOUNTS.values()), "--record", mode)
    client.configure()
    masters = {shell: {mode: share_connection(client, f"{account}@{resource}") for mode, resource in RESOURCES.items()}
               for shell, account in ACCOUNTS.items()}
    controls = {shell: {mode: master.control for mode, master in modes.items()} for shell, modes in masters.items()}

    found = sum(in_parallel(len(ACCOUNTS), ACCOUNTS, lambda shell: differences(host, controls[shell], shell)), [])
    expect(not found, "the recorder changes nothing", *found)

    # sftp cancels one transfer at Ctrl-C, and has started ssh with that signal ignored.
    ssh = client.start("setsid", "sh", "-c", 'trap "" INT; exec ssh "$@"', "-", *client.options, "daemon@db1", "cat",
                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    for _ in range(3):
        os.write(ssh.stdin.fileno(), b"x")
        expect(os.read(ssh.stdout.fileno(), 1) == b"x", "the connection survives Ctrl-C")
        os.killpg(ssh.pid, signal.SIGINT)
    ssh.communicate()
    expect(ssh.returncode == 0, "ssh ends normally", ssh.returncode)

    # This command survives the loss of its terminal, so the audit log must not say that SIGHUP ended it.
    survivor = "exec sh -c 'trap \"exit 42\" HUP; echo ready; sleep 20 & wait'"
    Channel(controls["bash"]["must"], survivor, TTY).wait_for(b"ready").finish(hang_up=True)
    for master in (master for modes in masters.values() for master in modes.values()):
        disconnect(master)
    wait_until(lambda: not items(a1.cli("session", "list")), "the sessions to close")
    sessions = [finished(a1, s) for s in items(a1.cli("session", "list", "--all")) if s["recording_status"]]
    expect(sessions and all(s["recording_status"] == "complete" for s in sessions), "no recording has a gap", sessions)
    expect(any(c.get("code") == 42 for s in sessions for c in s["commands"]), "the real exit code after a hang-up")
    shown = played(a1, sessions[0])[0]
    expect("one\r\n" in shown and "late\r\n" in shown, "the echo of early input and the output of a job are recorded")
