"""What a user without a role types every day: `rap ls`, mistyped names, completion and plain ssh. One cluster serves all cases."""

import fcntl
import getpass
import os
import pathlib
import pty
import re
import shutil
import struct
import subprocess
import termios

from computers import Computer
from lib import DENIED, OK, expect, free_port, wait_until
from services import Sshd, make_key, spawn
from ssh_host import Host


def on_terminal(user, *args, columns=80):
    """Returns the lines of standard output, without colours."""
    master, slave = pty.openpty()
    fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    subprocess.run([user.program, *args], stdout=slave, stderr=subprocess.DEVNULL, env=user.environ | {"NO_COLOR": "1"}, check=True)
    os.close(slave)
    with open(master, "rb", buffering=0) as terminal:
        return terminal.read(4096).decode().splitlines()


def run(user, *command, **more):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, timeout=60, env=user.environ, cwd=user.home,
                          **(more or {"stdin": subprocess.DEVNULL}))


def listed(user, *filters):
    return {row["name"]: row for row in user.ok("ls", "-o", "json", *filters).json["resources"]}


def publish(c, host, plain):
    """web1 and web2 have keyless SSH. The host legacy accepts only a personal key."""
    def create(name, node, protocol, target, *more):
        c.a1.ok("resource", "create", name, "--node", node.name, "--protocol", protocol, "--target", target, "--allow-local", "on", *more)

    def grant(name, *more):
        return c.a1.ok("grant", "create", "--user", "ana", "--resource", name, *more)

    create("web1", c.n1, "ssh", f"localhost:{host.port}", "--label", "env=prod", "--label", "host-id=0a42b7cfcb",
           "--label", "datacenter=frankfurt-am-main-2")
    create("web2", c.n1, "ssh", f"localhost:{host.port}", "--label", "env=staging")
    create("legacy", c.a1, "ssh", plain.target)
    create("shop", c.n1, "postgres", f"127.0.0.1:{free_port()}", "--label", "env=prod")
    create("ssh-guide", c.n1, "http", f"127.0.0.1:{host.port}")
    create("web3", c.n1, "ssh", f"localhost:{host.port}")
    c.a1.ok("resource", "set", "shop", "--check", "2s")
    grant("web1", "--login", "dev")
    grant("web1", "--login", "root", "--reviewers", "admins")
    grant("legacy", "--login", "ops")
    grant("shop")
    grant("ssh-guide", "--reviewers", "admins")
    return grant("web2", "--login", "dev")


def check_ls(ana):
    wait_until(lambda: (rows := listed(ana))["shop"].get("status") == "failing" and rows["web1"].get("keyless_ssh") == "on" and
               rows["legacy"].get("keyless_ssh") == "off", "the reports of the serving nodes")
    table = ana.ok("ls").out
    expect(re.search(r"^RESOURCE +PROTOCOL +STATUS +ACCOUNTS +NOTES +LABELS$", table, re.M), "no column is empty", table)
    for row in (r"web1 +ssh +online +dev, root on request +- +datacenter=frankfurt-am-main-2,env=prod", r"shop +postgres +failing .*",
                r"ssh-guide +http +online +- +on request +-"):
        expect(re.search(f"^{row}$", table, re.M), f"the row {row}", table)
    lines = on_terminal(ana, "ls")
    expect(max(map(len, lines)) <= 80 and any("dev, root on request" in line for line in lines), "the labels give way", lines)
    expect("host-id" not in ana.ok("ls", "--wide").out and "host-id=0a42b7cfcb" in listed(ana)["web1"]["labels"], "only JSON has host-id")
    for filters, names in (("web", "web1 web2"), ("ssh", "legacy web1 web2"), ("env=prod", "shop web1"), ("SSH Env=prod", "web1"),
                           ("env=,postgres", "shop"), ("databases", "shop"), ("--search ssh", "legacy ssh-guide web1 web2"),
                           ("root", "web1"), ("env=pro", ""), ("0a42b7", "")):
        expect(list(found := listed(ana, *filters.split())) == names.split(), f"rap ls {filters}", list(found))
    expect((none := ana.rap("ls", "mail")).rc == OK and "No resource matches" in none.err, "no match is reported", none)


def check_guesses(admin, ana):
    for guess, name in (("hosts", "legacy"), ("db ls --format json", "shop"), ("apps ls -v", "ssh-guide")):
        found = set(re.findall("legacy|shop|ssh-guide", ana.ok(*guess.split()).out))
        expect(found == {name}, f"rap {guess} lists one kind", found)
    for guess, meant in (("node pending", "rap access list"), ("node role ls", "`rap ls` shows your roles"), ("nodes", "rap ls ssh"),
                         ("sessions ls", "only administrators")):
        expect((r := ana.rap(*guess.split())).rc == DENIED and meant in r.err and "role add" not in r.err, f"rap {guess}", r)
    expect([r["node_name"] for r in admin.ok("node", "pending", "--status", "all")["items"]][0] == "n1", "an administrator still gets the join requests")


def check_mistakes(ana):
    for typed, rc, said in (("ssh wbe1", 255, "did you mean web1?"), ("scp /etc/hostname dev@wbe2:", 255, "did you mean web2?"),
                            ("connect shpo", DENIED, "did you mean shop?"), ("ping legcy", DENIED, "did you mean legacy?"),
                            ("access request wbe1 --reason x", DENIED, "did you mean web1?"),
                            ("access request web1 --login rot --reason x", DENIED, "did you mean root?"),
                            ("ssh web1.example.com", 255, "did you mean web1?"), ("ssh dev@10.77.2.2", 255, "not an address"),
                            ("ssh shop", 255, "shop is a database (postgres), not an SSH host\n  next: connect with `rap connect shop -- psql`"),
                            ("ssh dve@web1 -o BatchMode=yes", 255, "(your accounts: dev, root on request); did you mean dev?"),
                            ("ssh ssh-guide", 255, "is a web application"), ("access explain dve@web1", OK, "did you mean dev?"),
                            ("desktop wbe1", DENIED, "run `rap ls`")):
        r = ana.rap(*typed.split())
        expect(r.rc == rc and said in r.err and "web3" not in r.err and "peer offer 2" not in r.err, f"rap {typed}", r)
    expect(not ana.ok("access", "list", "-o", "json").json["items"], "no mistake has created an access request")


def start_full_agent(env, ana, first_key):
    ana.environ["SSH_AUTH_SOCK"] = socket = f"{env.folder}/agent"
    spawn(env, ["ssh-agent", "-D", "-a", socket], stdout=subprocess.DEVNULL)
    wait_until(lambda: os.path.exists(socket), "the agent")
    run(ana, "ssh-add", first_key, *(make_key(f"{env.folder}/key{i}") for i in range(8)))


def check_plain_ssh(env, admin, ana, host, plain, web2_grant):
    os.mkdir(f"{ana.home}/.ssh")
    pathlib.Path(ana.home, ".ssh/rap.conf").write_text(ana.ok("ssh-config").out)
    (config := pathlib.Path(ana.home, ".ssh/config")).write_text(f"Include {ana.home}/.ssh/rap.conf\n")
    start_full_agent(env, ana, plain.key)

    def ssh(*args):
        return run(ana, "ssh", "-F", config, "-o", "BatchMode=yes", *args)

    expect((r := ssh("-A", "web1", "id -un; ssh-add -l | wc -l")).stdout == "dev\n9\n", "the granted account, and the agent", r)
    expect((r := ssh("WEB1", "id -un")).stdout == "dev\n", "capital letters", r)
    expect((r := ssh("legacy", "id -un")).stdout == "root\n" and "rap:" not in r.stderr, "a personal key from the agent", r)
    shutil.copy(f"{plain.key}.pub", f"{host.dir}/ops/.ssh/authorized_keys")
    expect((r := ssh("ops@web1", "id -un")).stdout == "ops\n" and not r.stderr, "a personal key on a keyless host, in silence", r)
    for target, said in (("root@web1", "rap access request web1 --login root"), ("dev@wbe1.rap", "did you mean web1?"),
                         ("shop.rap", "shop is a database")):
        expect((r := ssh("-o", "IdentitiesOnly=yes", target, "true")).returncode == 255 and said in r.stderr, f"ssh {target}", r)

    def account_for(name):
        return re.search("^user (.*)", ssh("-G", name).stdout, re.M)[1]

    admin.ok("grant", "set", web2_grant["id"], "--login", "ops")
    ana.ok("ls")
    expect(account_for("Web2.rap") == "ops", "the account follows the grant")
    config.write_text(config.read_text() + "Host web* !web1\n  User bob\n")
    ana.ok("ls")
    expect((account_for("web1"), account_for("web2")) == ("dev", "bob"), "the user's own configuration wins")
    for own, accounts in (("Host web1.demo *.rap\n  User bob", {"web1": "dev", "web1.demo": "bob", "web1.rap": "bob"}),
                          (f"Host web1\n  User {getpass.getuser()}", {"web1": getpass.getuser(), "web1.demo": "dev"}),
                          ("Match exec false\n  User dev\nHost *\n  User bob", {"web1": "bob"})):
        config.write_text(f"Include {ana.home}/.ssh/rap.conf\n{own}\n")
        ana.ok("ls")
        expect((seen := {name: account_for(name) for name in accounts}) == accounts, "the user's own configuration wins", own, seen)
    expect("identitiesonly no" in ssh("-G", "root@web1").stdout, "the agent still serves an account that needs a request")


def complete_in_bash(ana, setup, line):
    """Presses Tab in an interactive shell, because only readline knows where it splits words."""
    typed = f"{setup}\nbind '\"\\C-t\": \"\\C-aecho RESULT \\C-m\"'\n{line}\t\x14exit\n"
    done = run(ana, "script", "-qc", "bash --norc -i", "/dev/null", input=typed)
    return re.findall(r"RESULT (.*?) *$", done.stdout.replace("\r", "\n"), re.M)[-1]


def check_completion(ana):
    ana.environ["PATH"] = f"{os.path.dirname(ana.program)}:{ana.environ['PATH']}"
    for word, offered in (("", "legacy web1 web2"), ("ops@", "ops@legacy ops@web2"), ("bob@w", "bob@web1 bob@web2"),
                          ("ro", "legacy web1 root@web1 web2"), ("$(id)@", "")):
        expect((r := ana.ok("completion", "values", "ssh", f"--current={word}")).out.split() == offered.split(), f"values for {word}", r)
    ours, system = 'eval "$(rap completion bash)"', ". /usr/share/bash-completion/bash_completion"
    for setup, line, result in ((ours, "rap ssh dev@w", "rap ssh dev@web1"), (f"{system}; {ours}", "rap ssh root@", "rap ssh root@web1"),
                                (ours, "rap scp dev@w", "rap scp dev@web1:"), (system, "ssh leg", "ssh legacy")):
        expect((seen := complete_in_bash(ana, setup, line)) == result, f"bash completes {line}", seen)
    fish = run(ana, "fish", "--no-config", "-c", "rap completion fish | source; complete -C 'rap ssh dev@w'")
    expect(fish.stdout.split() == ["dev@web1"], "fish", fish)
    script = 'compdef() { :; }; compadd() { print -l $verbs; }; eval "$(rap completion zsh)"; words=(rap ssh dev@w); CURRENT=3; _rap'
    expect((zsh := run(ana, "zsh", "-fc", script)).stdout.split() == ["dev@web1"], "zsh", zsh)


def test_a_user_finds_and_reaches_resources(env):
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{(port := free_port())}"))
    host, plain = Host(env, c.n1), Sshd(env)
    host.turn("on")
    ana = Computer(env).log_in(c.a1, port, "ana")
    ana.environ["RAP_COMPUTER_IDLE"] = "1m"
    web2_grant = publish(c, host, plain)
    check_ls(ana)
    check_guesses(c.a1, ana)
    check_mistakes(ana)
    check_plain_ssh(env, c.a1, ana, host, plain, web2_grant)
    check_completion(ana)
