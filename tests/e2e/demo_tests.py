"""`./dev demo --keep`: each line that it offers works when pasted into a shell or a browser."""

import json
import os
import pwd
import re
import shutil
import subprocess
from pathlib import Path

from lib import clean_env, expect, need_root, wait_until
from services import make_key, spawn

SOURCE = Path(__file__).resolve().parents[2]
ORDINARY_UID = 4711


class Demo:
    """A demo that was left running. `prefix` is the command that it and the pasted lines run under."""

    def __init__(self, env, prefix=(), source=SOURCE, rap=None, folder=None):
        self.prefix, self.folder = prefix, Path(folder or env.folder)
        self.environ = clean_env() | {"TMPDIR": str(self.folder), "HOME": str(self.folder / "home")}
        # Cleanup runs these in order, and this one must precede the removal of the folder.
        env.at_end.insert(0, lambda: [self.run(source / "tools/demo", "--stop", left.parent)
                                      for left in self.folder.glob("rap-demo-*/demo-processes.json")])
        # The pipes close only if no process that stays behind has inherited them.
        self.output = self.run(source / "tools/demo", "--rap", rap or env.rap, "--keep").split("The cluster is running")[1]

    def run(self, *command, stdin=""):
        done = subprocess.run([*self.prefix, *map(str, command)], input=stdin, capture_output=True, text=True, check=False,
                              env=self.environ, cwd="/", timeout=180)
        expect(done.returncode == 0, f"{command}: exit {done.returncode}", done.stdout[-1000:], done.stderr[-1000:])
        return done.stdout

    def line(self, part):
        lines = [line.strip() for line in self.output.splitlines() if line.startswith("     ") and part in line]
        expect(len(lines) == 1, f"the demo offers one line with '{part}'", self.output)
        return lines[0]

    def paste(self, part, stdin=""):
        return self.run("sh", "-c", self.line(part), stdin=stdin)

    def processes(self):
        found = []
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                command = path.read_bytes()
            except OSError:
                continue
            if bytes(self.folder / "rap-demo-") in command:
                found.append(command)
        return found


def check_commands(demo, login):
    expect("a1" in demo.paste(" status"), "the administrative command reaches a1")
    shell = demo.paste("rap ssh ", stdin='echo "$(id -un) via ${SSH_CONNECTION%% *}"\n')
    expect(f"{login} via 127." in shell, "the ssh command opens a shell", shell)
    expect(not (demo.folder / "home").exists(), "nothing is written to the user's home directory")
    expect(len(demo.processes()) >= 8, "seven nodes and sshd are running", demo.processes())
    demo.paste(" --stop ")
    wait_until(lambda: not demo.processes(), "every process of the demo to exit")
    expect(not list(demo.folder.glob("rap-demo-*")), "the data is deleted")


def test_the_demo_offers_a_working_ssh_command(env):
    """The user's SSH agent holds more keys than sshd allows attempts."""
    agent = os.path.join(env.folder, "agent")
    spawn(env, ["ssh-agent", "-D", "-a", agent], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_until(lambda: os.path.exists(agent), "the SSH agent")
    demo = Demo(env)
    demo.environ["SSH_AUTH_SOCK"] = agent
    demo.run("ssh-add", *(make_key(os.path.join(env.folder, f"key{i}")) for i in range(8)))
    check_commands(demo, pwd.getpwuid(os.geteuid()).pw_name)


def test_the_demo_works_for_an_ordinary_user(env):
    """The account exists only in a mount namespace, and gets a copy of the demo that it can read."""
    need_root()
    folder = Path(env.outside_folder())
    for name in ("tools", "tests/e2e"):
        shutil.copytree(SOURCE / name, folder / name)
    shutil.copy(env.rap, folder / "rap")
    (folder / "passwd").write_text(Path("/etc/passwd").read_text() + f"demo-user:x:{ORDINARY_UID}:65534::{folder}:/bin/sh\n")
    os.chown(folder, ORDINARY_UID, 65534)
    prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', folder / "passwd",
              "setpriv", f"--reuid={ORDINARY_UID}", "--regid=65534", "--clear-groups", "env", "PATH=/usr/bin:/bin"]
    check_commands(Demo(env, prefix, folder, folder / "rap", folder), "demo-user")


def test_the_demo_refuses_to_delete_another_directory(env):
    done = subprocess.run([SOURCE / "tools/demo", "--stop", env.folder], capture_output=True, text=True, check=False)
    expect(done.returncode == 1 and "is not the directory of a demo" in done.stderr and os.path.isdir(env.folder),
           "the directory stays", done)


def test_the_demo_link_signs_a_browser_in(env):
    chromium = shutil.which("chromium")
    expect(chromium, "Chromium is installed")
    demo = Demo(env)
    link = demo.line("https://")
    given = {"link": link, "url": link, "home": env.folder, "folder": env.folder, "chromium": chromium, "warns": True,
             "pictures": os.environ.get("RAP_TEST_PICTURES")}
    seen = json.loads(demo.run("node", SOURCE / "console/tests/demo.mjs", json.dumps(given)))
    expect("ERR_CERT_AUTHORITY_INVALID" in seen["warning"], "the browser warns, as the demo says", seen["warning"])
    expect({"a1", "a2", "a3", "n1", "n2", "n3", "n4"} <= set(re.findall(r"\w+", seen["nodes"])), "the console lists the nodes", seen)
    expect(seen["errors"] == [], "the console logs no errors", seen["errors"])
