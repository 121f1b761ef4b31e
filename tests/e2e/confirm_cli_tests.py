"""Confirmations on the command line: `rap access confirm`, the prompt, and programs that cannot prompt."""

import contextlib
import datetime
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time
from pathlib import Path

from browser import SITE
from kubernetes_lab import PROGRAMS, KubernetesLab
from lib import DENIED, NOT_FOUND, OK, UNAVAILABLE, USAGE, NotRun, Result, expect, free_port, items, parse_json, wait_until
from logins import totp
from presence import PASSWORD, Laptop, Phone, connects, read_link, refusal_of
from services import Echo, Person, keep_secret, offer
from ssh_host import Host

CONFIRMED = r"Confirmed\. New connections can start until \d\d:\d\d\."


class Site:
    """A cluster with the user ana, who has a laptop."""

    def __init__(self, env, authorities=1, run_args=()):
        self.env, self.port = env, free_port()
        self.cluster = env.cluster(authorities=authorities, nodes=1, run_args=run_args)
        self.admin, self.node = self.cluster.a1, self.cluster.n1
        self.admin.stop()
        self.admin.start(args=("--api", f"127.0.0.1:{self.port}"))
        self.cluster.settle()
        self.laptop = Laptop(env).log_in(self.admin, self.port, "ana")

    def grant(self, resource, *more, confirm="15m"):
        return self.admin.ok("grant", "create", "--user", "ana", "--resource", resource, *more, *(("--confirm", confirm) if confirm else ()))["id"]

    def publish_ssh(self, *names):
        host = Host(self.env, self.node, first="MaxStartups 100\nSubsystem sftp internal-sftp\n")
        host.turn("on")
        for name in names:
            self.admin.ok("resource", "create", name, "--node", "n1", "--protocol", "ssh", "--allow-local", "on", "--target", f"localhost:{host.port}")
        return host

    def confirmations(self):
        return len(items(self.admin.cli("audit", "list", "--event-type", "access_confirmed")))


def run(laptop, *command, **environ):
    done = subprocess.run([*laptop.prefix, *command], capture_output=True, text=True, check=False, timeout=600, cwd=laptop.home,
                          env=laptop.environ | environ, stdin=subprocess.DEVNULL)
    return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)


def ssh_config(laptop):
    Path(laptop.home, "ssh_config").write_text(laptop.ok("ssh-config").out, encoding="utf-8")
    return f"{laptop.home}/ssh_config"


def watch_browser(laptop):
    """Returns the file that receives the URL if a command opens a browser."""
    opener, opened = Path(laptop.home, "browser"), Path(laptop.home, "opened")
    opener.write_text(f'#!/bin/sh\necho "$@" > {opened}\n', encoding="utf-8")
    opener.chmod(0o755)
    laptop.environ["BROWSER"] = str(opener)
    return opened


def expect_refusal(done, target):
    expect(done.rc == DENIED and done.err == f"rap: {refusal_of(target)}\n" and done.out == "", f"{target} needs a confirmation", done)


def test_only_a_foreground_terminal_prompts_for_a_confirmation(env):
    site = Site(env)
    laptop = site.laptop.enrol()
    site.publish_ssh("web-1", "web-2", "web-3", "web-4")
    site.grant("web-1", "--login", "dev")
    site.grant("web-2", "--login", "dev", confirm=None)
    operators = site.grant("web-2", "--login", "ops")
    site.grant("web-3", "--login", "dev")
    site.grant("web-4", "--login", "dev", "--devices", "approved")
    opened, config = watch_browser(laptop), ssh_config(laptop)

    many = laptop.shell(f"set +m; for i in $(seq 50); do ssh -F {config} dev@web-1 true < /dev/tty & done; wait")
    expect(many.finish() == OK and many.text.count(refusal_of("dev@web-1")) == 50 and "Password" not in many.text,
           "each ProxyCommand names the command before its ssh exits", many.text)
    for command in ("connect web-1 --stdio", "ssh dev@web-1 true & wait $!", "ssh dev@web-1 true < /dev/null", "scp -B /dev/null dev@web-1:",
                    "ssh dev@web-1 -o BatchMode=yes true"):
        job = laptop.shell(f"$RAP {command}")
        expect(job.finish() == DENIED and "web-1 requires a confirmation; run" in job.text, f"rap {command} does not prompt", job.text)
    expect_refusal(laptop.rap("ssh", "ops@web-2", "true"), "ops@web-2")
    plain = run(laptop, "ssh", "-F", config, "ops@web-2", "true")
    expect(refusal_of("ops@web-2") in plain.err, "ssh names the account that a standing grant lacks", plain)
    for host, text in (("web-1", refusal_of("dev@web-1")), ("web-4", "rap device approve")):
        shared = run(laptop, "ssh", "-F", config, "-M", "-S", "master", "-o", "ControlPersist=5", f"dev@{host}", "true")
        expect(shared.err.count(text) == 1, "ssh shows the refusal, although ControlPersist silences its ProxyCommand", shared)
    error = parse_json(laptop.rap("connect", "web-1", "--json").err)
    expect((error["code"], error["reason"]) == ("no_grant", "confirmation_required"), "a script gets the reason", error)
    expect(not opened.exists(), "no browser has opened")
    laptop.ok("context", "use", "local")
    expect("`rap access confirm web-1 --context demo`" in laptop.rap("connect", "web-1.demo").err, "the command selects the context")
    laptop.ok("context", "use", "demo")

    screen = laptop.terminal("ssh", "dev@web-1", "id -un; head -n 1", piped=True)
    screen.answer("Password for ana.*: $", f"{PASSWORD}\n").answer("code.*: $", "12345\n")
    digits = totp(laptop.secret, 1)
    screen.answer("(?s)six digits.*TOTP code: $", f"{digits[:3]} {digits[3:]}\ninput\n").wait_for(CONFIRMED)
    expect(screen.finish() == OK and screen.process.stdout.read() == b"dev\ninput\n", "the command keeps its input and output", screen.text)
    states = {r["name"]: r["verdict"] for r in laptop.ok("ls", "--json").json["resources"]}
    expect(states == {"web-1": "allow", "web-2": "allow", "web-3": "deny", "web-4": "deny"}, "rap ls shows the open window", states)
    expect(re.search(r"web-2 .* dev, ops after confirmation", listed := laptop.ok("ls").out), "rap ls shows the closed account", listed)
    expect(laptop.terminal("ssh", "dev@web-1", "true").finish() == OK, "the next command does not prompt")
    copy = laptop.shell("$RAP scp dev@web-3:/etc/passwd copy; stty echo; fg").answer("Password for ana.*: $", "\x1a")
    copy.answer("(?s)Stopped.*Password for ana.*: $", f"{(typed := laptop.recovery_codes.pop())}\n").wait_for(CONFIRMED)
    expect(typed not in copy.text, "the prompt hides its input after Ctrl-Z and fg", copy.text)
    expect(copy.finish() == OK and "ops:" in Path(laptop.home, "copy").read_text(encoding="utf-8"), "scp prompts and copies", copy.text)

    expect(laptop.ok("access", "confirm", "dev@web-2").out == "No confirmation is needed.\n", "a standing account needs none")
    for args, code, text in ((("web-1", "db-*"), NOT_FOUND, "none of your resources matches db-*"), (("@web-1",), USAGE, "expected [ACCOUNT@]"),
                             (("web-1",), DENIED, "--password-file"), (("web-4",), DENIED, "`rap device approve`")):
        expect((done := laptop.rap("access", "confirm", *args)).rc == code and text in done.err, f"{args} is refused", done)
    expect(laptop.confirm("ops@WEB-*")["grants"] == [operators], "only the grants with that account are confirmed")
    expect(laptop.ok("ssh", "ops@web-2", "id -un").out == "ops\n", "the account opens at once")


def test_a_passkey_confirms_for_a_port_and_a_service_name(env):
    site = Site(env)
    laptop, opened = site.laptop, watch_browser(site.laptop)
    on_host = Person(env, "ana", site.node)
    on_host.ok(env.rap, "login", "--code", site.admin.ok("user", "code", "ana")["code"])
    phone = Phone(env, site.port, site.admin.ok("user", "code", "ana")["code"])
    for name in ("echo", "other"):
        offer(site.admin, name, site.node, Echo(env).target)
    grant = site.grant("echo")
    expect((done := laptop.rap("access", "confirm", "echo")).rc == DENIED and "--browser" in done.err, "a script does not wait", done)

    def named():
        return next(n for n in laptop.ok("names", "echo", "--json").json["names"])
    host, _, port = named()["address"].partition(":")
    expect(not connects((host, int(port))) and refusal_of("echo") in named()["why"], "rap names shows the refusal", named())

    connect = laptop.terminal("connect", "echo", "--port", forwarded := free_port(), piped=True)
    url, code = read_link(connect)
    expect(url.startswith(f"https://{SITE}:{site.port}/#/confirm?"), "the URL has the passkey's host name", url)
    wait_until(lambda: opened.exists() and opened.read_text(encoding="utf-8") == f"{url}\n", "the browser to open")
    phone.confirm(url, code)
    connect.wait_for(CONFIRMED)
    expect(connect.process.stdout.readline() == f"127.0.0.1:{forwarded}\n".encode(), "standard output has only the address")
    addresses = [("127.0.0.1", forwarded), (host, int(port))]
    expect(all(map(connects, addresses)) and named()["why"] == "", "the port and the name work", named())

    def close_window():
        """A change of the grant's resources closes its windows."""
        site.admin.ok("grant", "set", grant, "--resource", "*")
        wait_until(lambda: not connects(addresses[0]), "the window to close")
    close_window()
    expect(not any(connects(a) for a in addresses * 3) and refusal_of("echo") in named()["why"], "new connections fail", named())
    again = laptop.terminal("access", "confirm", "e*")
    phone.confirm(*read_link(again))
    expect(again.finish() == OK and re.search(CONFIRMED, again.text), "the command prints the window's end", again.text)
    expect(all(map(connects, addresses)), "both work again without a restart")
    connect.answer("", "\x03").finish()
    expect(connect.text.count(refusal_of("echo")) == 1, "rap connect has reported the closed window once", connect.text)

    wait_until(lambda: laptop.ok("ls", "--json").json["api_addresses"], "the authority to report its address")
    headless = on_host.start("access", "confirm", "echo", "--browser", "--json")
    shown = "".join(headless.stderr.readline().decode() for _ in range(5))
    expect(link := re.search(rf"(https://{SITE}:{site.port}/\S+)\s+Enter this code there: +(\S+)", shown), "the link has the console's port", shown)
    phone.confirm(*link.groups())
    result = json.loads(headless.communicate(timeout=60)[0])
    left = datetime.datetime.fromisoformat(result["until"]).timestamp() - time.time()
    expect(result["grants"] == [grant] and 13 * 60 < left <= 15 * 60, "a login at a host confirms without a terminal", result)
    expect(connects(("127.0.0.1", on_host.connect("echo")[0])), "that login connects")


def test_one_confirmation_opens_fifty_hosts_for_ansible(env):
    """The fifty resources lead to one sshd."""
    if shutil.which("ansible-playbook") is None:
        raise NotRun("`./dev deps test` installs ansible-core")
    site, names = Site(env), [f"web-{i}" for i in range(1, 51)]
    second = Laptop(env, "second")
    second.ok("login", f"https://127.0.0.1:{site.port}", "--code", site.admin.ok("user", "code", "ana")["code"])
    laptop = site.laptop.enrol()
    site.publish_ssh(*names, "db-1")
    for name in names:
        site.admin.ok("resource", "label", name, "tier=web")
    site.admin.ok("grant", "create", "--user", "ana", "--label", "tier=web", "--login", "dev", "--confirm", "1h")
    site.grant("db-1", "--login", "dev")
    Path(laptop.home, "play.yaml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "remote_user": "dev", "tasks": [
        {"ping": {}}, {"command": "id -un", "register": "account", "failed_when": "account.stdout != 'dev'"}]}]), encoding="ascii")
    play = (f"ANSIBLE_SSH_COMMON_ARGS='-F {ssh_config(laptop)}' ANSIBLE_NOCOLOR=1 ANSIBLE_TIMEOUT=60 ansible-playbook -f 10 "
            f"-e ansible_python_interpreter=/usr/bin/python3 -i {','.join(names)} play.yaml")

    refused = laptop.shell(play)  # With pipelining, Ansible can report a broken pipe instead of ssh's output.
    expect(refused.finish() != OK and refused.text.count("unreachable=1") == 50, "no host is reachable", refused.text)
    expect(refused.text.count("run `rap access confirm ") == 50, "each failure names the command", refused.text)
    done = laptop.rap("access", "confirm", "web-*", "--password-file", "-", "--totp", totp(laptop.secret, 1), stdin=PASSWORD)
    expect(done.rc == OK and re.match(CONFIRMED, done.out), "one command confirms", done)
    played = run(laptop, "sh", "-c", play, ANSIBLE_PIPELINING="1")
    expect(played.rc == OK and len(re.findall(r"ok=2 +changed=1 +unreachable=0", played.out)) == 50, "the play runs on every host", played)
    expect(site.confirmations() == 1, "the audit log has one confirmation")

    copy = Laptop(env, "copy")
    expect(run(copy, "cp", "-a", f"{laptop.home}/.config", copy.home).rc == OK, "the device key is copied")
    for computer, target in ((laptop, "dev@db-1"), (second, "dev@web-1"), (copy, "dev@web-1")):
        expect_refusal(computer.rap("ssh", target, "true"), target)
    site.admin.stop()
    expect((done := laptop.rap("access", "confirm", "db-1")).rc == UNAVAILABLE, "no authority is reachable", done)


def forward(env, target):
    """Returns another port of the target's host that leads to it. A service name could not use the API server's own port."""
    host, _, port = target.rpartition(":")
    server = socket.create_server((host, 0))
    env.at_end.append(server.close)

    def copy(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                ends = server.accept()[0], socket.create_connection((host, int(port)))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=copy, args=pair, daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return f"{host}:{server.getsockname()[1]}"


def test_one_confirmation_covers_many_kubectl_calls(env):
    lab, secrets = KubernetesLab(env, kubelet=False), os.path.join(env.folder, "secrets")
    lab.create_role("editors", ["*"], ["*"])
    lab.bind("editors", "Group", "rap:editors")
    keep_secret(secrets, "k1", lab.token().encode())
    keep_secret(secrets, "k1.ca", Path(lab.ca_file).read_bytes())
    site = Site(env, authorities=3, run_args=["--secrets-dir", secrets])
    laptop = site.laptop.enrol()
    offer(site.admin, "k1", site.node, forward(env, lab.target), "kubernetes", "--credential", "file:k1")
    site.grant("k1", "--kube-group", "editors", confirm="1m")
    laptop.environ["PATH"] = f"{PROGRAMS}:{laptop.environ['PATH']}"
    laptop.start("proxy", "--port", proxy := free_port()).stdout.readline()
    context, = laptop.ok("kubeconfig", "--merge", "--proxy-port", proxy, "--json").json["contexts"]
    name, = laptop.ok("names", "k1", "--json").json["names"]
    expect(name["address"], "the service name has an address", name)
    routes = [f"--context {context}", f"--kubeconfig /dev/null --server http://{name['address']}"]

    def expect_refused():
        for route in routes:
            screen = laptop.shell(f"kubectl {route} get configmaps")
            expect(screen.finish() != OK and refusal_of("k1") in screen.text, f"kubectl {route} shows the refusal", screen.text)
    expect_refused()
    until = datetime.datetime.fromisoformat(laptop.confirm("k1")["until"]).timestamp()
    calls = laptop.shell("set -e; " + "; ".join(f"kubectl {routes[i % 2]} create configmap c{i}" for i in range(20)))
    expect(calls.finish() == OK and calls.text.split() == [word for i in range(20) for word in (f"configmap/c{i}", "created")],
           "twenty calls need no prompt", calls.text)
    expect(site.confirmations() == 1, "the audit log has one confirmation")

    wait_until(lambda: time.time() > until, "the window to end", 90)
    expect_refused()
    listing = laptop.terminal("connect", "k1", "--", "kubectl", "get", "configmap", "c19")
    listing.answer("Password for ana.*: $", f"{laptop.recovery_codes.pop()}\n").wait_for(f"(?s){CONFIRMED}.*c19")
    expect(listing.finish() == OK, "rap connect prompts, and then runs kubectl", listing.text)

    site.cluster.a2.stop()
    site.cluster.a3.stop()
    for route in routes:
        expect((done := run(laptop, "kubectl", *route.split(), "get", "configmaps")).rc == OK, "the window stays open without a quorum", done)
    for args in ((), ("--browser",)):
        expect((done := laptop.rap("access", "confirm", "k1", *args)).rc == UNAVAILABLE, "a confirmation needs a quorum", done)
