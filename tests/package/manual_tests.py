"""Runs the command blocks of the manual as they are written, in order, on packaged hosts.

The sentence before a block selects the hosts ("On `a1`", "On the laptop"). It may also say "leave it running", or
"until it reports `TEXT`". TOKEN and CODE stand for the last join token and invite code that a command printed. A command that
begins with RAP_TOKEN= stands for the last install line. A `text` block directly after a command block is the end of its
output. With RAP_SHOW_OUTPUT=1, the test prints every command and its output.

Once the local admin socket is read-only, the `sudo rap` commands for `a1` run on the laptop, as the manual says. The
exception is a block for "`a1` itself"."""

import glob
import os
import pty
import re
import select
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace

from hosts import HERE, Failure, die_with_parent, expect, in_parallel, wait_until
from acme_lab import LETS_ENCRYPT, Ca
from lib import DENIED, NotRun
from netns import ip

ROOT = os.path.join(HERE, "../..")
USER = "operator1"
PUBLIC = {"a1": "192.0.2.11", "a2": "192.0.2.12", "a3": "192.0.2.13"}
OFFICE = {"n1": "10.20.0.11", "n2": "10.20.0.12", "server": "10.20.0.5"}
FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```\n", re.M | re.S)
INSTALL_LINE = re.compile(r"^RAP_TOKEN=.* rap-install$", re.M)
QUICK_START_COMMANDS_MAX = 8
PLACEHOLDERS = {"LINE": INSTALL_LINE, "TOKEN": re.compile(r"\brapj1_[\w-]+"),
                "CODE": re.compile(r"\b[0-9A-Z]{4}(?:-[0-9A-Z]{4}){3}\b")}
ANSWERS = [(re.compile(r"\[y/n\]\W*$", re.I), "y"),
           (re.compile(r"\(yes/no[^)]*\)\? $"), "yes"),
           (re.compile(r"password: $"), "\x03"),  # no page needs a password
           (re.compile(r"deploy@\w+:~\$ $"), 'echo "shell of $(id -un) on $(hostname)"; exit')]
SHELL = "shell of deploy on web1"
LATER_SECTIONS = ("Add two more authorities", "Make the local admin socket read-only", "Move the root key offline")  # not in the README
CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
PAGE_TEXT = "the office wiki"


@dataclass
class Block:
    section: str
    lead: str  # the paragraph before the block
    commands: str
    output: str = None

    def hosts(self):
        found = re.search(r"\bOn (the laptop|`\w+`(?: and `\w+`)?)", self.lead)
        return [] if not found else re.findall(r"`(\w+)`", found.group(1)) or ["laptop"]


def blocks_of(page):
    with open(os.path.join(ROOT, page), encoding="utf-8") as f:
        text = f.read()
    blocks, section, position = [], "", 0
    for fence in FENCE.finditer(text):
        before, position = text[position:fence.start()], fence.end()
        section = [section, *re.findall(r"^#+ (.+)$", before, re.M)][-1]
        body = re.sub(f"^{fence.group(1)}", "", fence.group(3), flags=re.M)
        if fence.group(2) == "sh":
            blocks.append(Block(section, " ".join(before.strip().split("\n\n")[-1].split()), body))
        elif fence.group(2) == "text" and blocks and not before.strip():
            blocks[-1].output = body.strip()
    return blocks


class Terminal:
    """One block in a terminal of its own. Prompts are answered as a user would answer them."""

    def __init__(self, host, commands):
        self.label, self.text, self.answered = f"{host.name}: {commands.strip()}", "", 0
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen(
            ["setsid", "--ctty", "nsenter", "-t", host.pid, "-m", "-p", "-u", "-i", "-n", "-C", "-r", "-w",
             "setpriv", f"--reuid={USER}", f"--regid={USER}", "--init-groups",
             "env", "-i", "-C", f"/home/{USER}", "PATH=/usr/bin:/bin", "LC_ALL=C", "TERM=dumb", "PAGER=cat",
             f"HOME=/home/{USER}", f"USER={USER}", "bash", "-e", "-o", "pipefail", "-c", commands],
            stdin=slave, stdout=slave, stderr=slave, preexec_fn=die_with_parent)
        os.close(slave)

    def read_until(self, done, timeout_s=120):
        deadline = time.monotonic() + timeout_s
        while True:
            finished = done()
            try:
                data = os.read(self.master, 65536) if select.select([self.master], [], [], 0.05)[0] else b""
            except OSError:  # the last process has closed the terminal
                data = b""
                self.process.wait()
            if finished and not data:
                return
            self.text += data.decode(errors="replace").replace("\r", "")
            for prompt, answer in ANSWERS:
                if prompt.search(self.text[self.answered:]):
                    self.answered = len(self.text)
                    os.write(self.master, f"{answer}\n".encode())
            if time.monotonic() > deadline:
                raise Failure(f"{self.label}: still running after {timeout_s} s\n{self.text}")

    def exited(self):
        return self.process.poll() is not None

    def finish(self):
        self.read_until(self.exited)
        os.close(self.master)
        expect(self.process.returncode == 0, f"{self.label}: exit {self.process.returncode}", self.text)
        return self.text

    def wait_started(self):
        self.read_until(lambda: "\n" in self.text or self.exited())
        expect(not self.exited(), f"{self.label}: it keeps running", self.text)

    def interrupt(self):
        os.write(self.master, b"\x03")
        self.read_until(self.exited)
        os.close(self.master)


class Reader:
    """Follows pages of the manual on one set of hosts."""

    def __init__(self, t, *names):
        self.t, self.values, self.read_only = t, {}, False
        self.hosts = dict(zip(names, t.boot(*names)))
        if not self.has("sudo", "ssh", "sshd", "curl"):
            raise NotRun("the hosts need sudo, ssh, sshd and curl")
        in_parallel(len(names), self.hosts.values(), self.prepare)

    def has(self, *programs):
        return all(self.hosts["a1"].run("sh", "-c", f"command -v {p}", check=False).rc == 0 for p in programs)

    def prepare(self, host):
        host.run("useradd", "--create-home", "--user-group", USER)
        host.write("/etc/sudoers.d/operator", f"{USER} ALL=(ALL) NOPASSWD: ALL\n", 0o440)
        host.write("/etc/hosts", f"127.0.0.1 localhost {host.name}\n{self.hosts['n1'].ip} rap.example.com\n")
        host.run("rm", "-f", "/var/lib/man-db/auto-update")
        deb = self.t.client_deb if host.name == "laptop" else self.t.deb
        if host.name in ("web1", "n1"):  # These get their package from a1.
            host.run("sh", "-ec", "useradd --create-home --shell /bin/bash deploy; ssh-keygen -A; systemctl start ssh")
        else:
            host.copy_in(deb, f"/home/{USER}/{os.path.basename(deb)}")
        if host.name in PUBLIC:
            net, address = self.t.fleet.net, PUBLIC[host.name]
            ip("-n", host.space, "address", "flush", "dev", "eth0")
            ip("-n", host.space, "address", "add", f"{address}/32", "dev", "eth0")
            ip("-n", host.space, "route", "replace", "default", "via", f"{host.ip[:-1]}1", "dev", "eth0", "onlink")
            ip("-n", net.router, "route", "add", address, "dev", net.wires[host.name])

    def run(self, name, commands):
        commands = re.sub(r"\b(TOKEN|CODE)\b", lambda m: self.values[m.group(1)], commands)
        commands = INSTALL_LINE.sub(lambda _: self.values["LINE"], commands)
        text = Terminal(self.hosts[name], commands).finish()
        if os.environ.get("RAP_SHOW_OUTPUT"):
            print(f"--- {name}\n{commands}{text}", flush=True)
        for placeholder, pattern in PLACEHOLDERS.items():
            if found := pattern.search(text):
                self.values[placeholder] = found.group()
        return text

    def run_block(self, name, block):
        if self.read_only and name == "a1" and "`a1` itself" not in block.lead:
            name, block = "laptop", replace(block, commands=block.commands.replace("sudo rap ", "rap "))
        wanted = re.search(r"until it reports `([^`]+)`", block.lead)
        if wanted:
            wait_until(lambda: wanted.group(1) in self.run(name, block.commands), f"{name} to report {wanted.group(1)}", 60, 0.5)
            return ""
        text = self.run(name, block.commands)
        expect(block.output is None or text.strip().endswith(block.output), "the output is that of the manual", block, text)
        return text

    def follow(self, page, *sections):
        """Runs the blocks that name a host, in these sections or in the whole page. Returns their output."""
        blocks = [b for b in blocks_of(page) if b.hosts() and (not sections or b.section in sections)]
        expect(blocks and set(sections) <= {b.section for b in blocks}, f"{page} has commands in {sections}")
        output, running, section = "", [], None
        for block in blocks:
            while running and block.section != section:
                running.pop().interrupt()
            section = block.section
            if "leave it running" in block.lead:
                running.append(Terminal(self.hosts[block.hosts()[0]], block.commands))
                running[-1].wait_started()
            elif running or "can take a second" in block.lead:  # a command that was left running may not be ready yet
                output += wait_until(lambda b=block: self.run_block(*b.hosts(), b), f"output from {block.commands.strip()}", 30)
            else:
                output += "".join(self.run_block(name, block) for name in block.hosts())
        for terminal in running:
            terminal.interrupt()
        return output


def build_office(reader):
    """The prerequisites of the task pages: a subnet behind n1 and n2, with a web server and a database."""
    net, hosts = reader.t.fleet.net, reader.hosts
    switch = net.space_of("switch")
    net.space(switch)
    ip("-n", switch, "link", "add", "office", "up", "type", "bridge")
    for name, address in OFFICE.items():
        ip("-n", switch, "link", "add", name, "up", "master", "office", "type", "veth", "peer", "name", "lan", "netns", hosts[name].space)
        ip("-n", hosts[name].space, "address", "add", f"{address}/16", "dev", "lan")
        ip("-n", hosts[name].space, "link", "set", "lan", "up")
    server = hosts["server"]
    server.write("/srv/wiki/index.html", PAGE_TEXT + "\n")
    server.run("systemd-run", "python3", "-m", "http.server", "8080", "--directory", "/srv/wiki")
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
    server.run("sh", "-ec", f"""
        {programs}/initdb --no-sync --auth=trust --username=app /tmp/db
        echo 'host all all 10.20.0.0/16 trust' >>/tmp/db/pg_hba.conf
        {programs}/pg_ctl start -D /tmp/db -l /tmp/db.log -o '-k /tmp -h {OFFICE["server"]} -p 5432'
        {programs}/createdb -h /tmp -U app app""", user=USER)
    wait_until(lambda: server.run("curl", "-fs", "http://127.0.0.1:8080/", check=False).rc == 0, "the web server")


def start_lets_encrypt(reader):
    """Pebble takes its place for n1 and the laptop."""
    t, n1, processes = reader.t, reader.hosts["n1"], []
    t.fleet.at_end.append(lambda: [(p.kill(), p.wait()) for p in processes])
    ca = Ca(SimpleNamespace(folder=t.folder, at_end=t.fleet.at_end, helpers=processes, child_setup=die_with_parent), t.fleet.net)
    for name in ("rap.example.com", "wiki.rap.example.com"):
        ca.resolve(name, n1.ip)
    n1.run("sh", "-c", "cat >>/etc/hosts", stdin=f"{ca.ip} {LETS_ENCRYPT}\n{n1.ip} wiki.rap.example.com\n")
    n1.write(CA_BUNDLE, Path(ca.ca).read_text(encoding="ascii"))
    reader.hosts["laptop"].write(CA_BUNDLE, Path(ca.root).read_text(encoding="ascii"))


def issue_certificate(reader):
    n1 = reader.hosts["n1"]
    n1.run("env", "-C", f"/home/{USER}", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
           "-noenc", "-days", "90", "-subj", "/CN=rap.example.com", "-keyout", "privkey.pem", "-out", "fullchain.pem",
           "-addext", "subjectAltName=DNS:rap.example.com,DNS:*.apps.example.com", user=USER)
    reader.hosts["laptop"].write(CA_BUNDLE, n1.run("cat", f"/home/{USER}/fullchain.pem").out)


def commands_by_host(blocks):
    return [(b.hosts(), line) for b in blocks if b.hosts() for line in b.commands.splitlines()]


def join_with_a_saved_script(reader, host):
    """The script refuses a package that changed after the script was saved, and works once the package is intact."""
    a1 = reader.hosts["a1"]
    reader.run("laptop", "rap token create --auto-approve --publish-ssh")
    host.run("sh", "-c", re.search(r"\$\((curl .*?)\)", reader.values["LINE"]).group(1) + " -o /root/install.sh")
    script = ("env", f"RAP_TOKEN={reader.values['TOKEN']}", "sh", "/root/install.sh")
    package = f"/var/lib/rap/packages/{os.path.basename(reader.t.deb)}"
    a1.run("truncate", "--size=+1", package)
    refused = host.run(*script, check=False)
    expect(refused.rc == 1 and "but the authority expects" in refused.err and
           host.run("test", "-e", "/usr/bin/rap", check=False).rc != 0, "a changed package is not installed", refused)
    a1.run("truncate", "--size=-1", package)
    host.run(*script)


def test_the_commands_of_the_manual_run_as_written(t):
    """The README's quick start, the rest of the full quick start, and then the task pages."""
    readme = commands_by_host(blocks_of("README.md"))
    expect(len(readme) <= QUICK_START_COMMANDS_MAX and not any(re.search("[;&|]", line) for _, line in readme),
           f"the README's quick start has at most {QUICK_START_COMMANDS_MAX} commands", readme)
    guide = blocks_of("docs/quick-start.md")
    first = [b for b in guide if b.section not in LATER_SECTIONS]
    checks = [b for b in first if re.fullmatch(r"sudo rap \w+ list.*\n", b.commands)]
    expect(readme == commands_by_host([b for b in first if b not in checks]), "both quick starts have the same commands", readme)
    adding = commands_by_host([b for b in blocks_of("docs/operate/high-availability.md") if b.section == "Add authorities"])
    expect(adding and all((hosts, line.removesuffix(" --owner-dir /media/owner")) in commands_by_host(guide) for hosts, line in adding),
           "the quick start adds authorities with the commands of the high-availability page", adding)

    reader = Reader(t, "a1", "a2", "a3", "web1", "n1", "n2", "server", "laptop")
    expect(SHELL in reader.follow("README.md"), "the quick start ends in a shell")
    node_process = ("systemctl", "show", "-p", "MainPID", "rap")
    before, again = reader.hosts["web1"].run(*node_process).out, reader.run("web1", reader.values["LINE"])
    expect("downloading" not in again and reader.hosts["web1"].run(*node_process).out == before,
           "the line does no harm when it runs again with its spent token", again)
    for block in checks:
        reader.run_block(*block.hosts(), block)
    reader.hosts["a1"].run("mkdir", "-p", "/media/owner")
    reader.follow("docs/quick-start.md", *LATER_SECTIONS)
    reader.read_only = True
    refused = reader.hosts["a1"].rap("token", "create", check=False)
    expect(refused.rc == DENIED, "the quick start leaves the local admin socket read-only", refused)
    doctor = reader.hosts["a1"].rap("doctor", check=False)
    expect("quorum" in doctor.out and not re.search("local_admin_full|authority_exposed|owner_key_here", doctor.out),
           "the doctor accepts the quick start's cluster", doctor)
    join_with_a_saved_script(reader, reader.hosts["n1"])
    reader.follow("docs/access/ssh.md")
    expect(reader.hosts["n1"].run("cat", "/tmp/laptop-name").out == "laptop\n", "scp copied the file")

    if reader.has("psql", "curl", "python3", "openssl", "nft", "pebble") and glob.glob("/usr/lib/postgresql/*/bin/initdb"):
        build_office(reader)
        start_lets_encrypt(reader)
        reader.run("laptop", "rap token create --auto-approve")
        reader.run("n2", "sudo apt install ./rap_*.deb; sudo rap join TOKEN")
        queries = reader.follow("docs/access/databases.md", "Publish a database", "Port forwarding")
        expect(queries.split().count("app") == 2, "both queries reach the database")
        expect(reader.follow("docs/access/web-apps.md").count(PAGE_TEXT) == 2, "both requests reach the application")
        reader.follow("docs/operate/https.md", "Turn on automatic certificates")
        issue_certificate(reader)
        reader.follow("docs/operate/https.md", "Certificates from files")
        wait_until(lambda: reader.run("laptop", "curl -fsS https://rap.example.com/livez"), "the certificate from the files")
        expect(PAGE_TEXT in reader.follow("docs/network/subnets.md"), "the request reaches the subnet")
    else:
        t.skip_part("database, web application and subnet", "the hosts need PostgreSQL, curl, Python, OpenSSL, nftables and Pebble")

    reader.hosts["a1"].power_off()
    reader.run("laptop", "rap ls")
    expect(SHELL in reader.run("laptop", "rap ssh web1"), "a shell opens without the first authority")
