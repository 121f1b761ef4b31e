"""Ordinary moments: names as people have them, several logins at once, robots, and what is printed for whom."""

import os
import subprocess

from lib import OK, UNAVAILABLE, USAGE, clean_env, expect, free_port, items, need_root, run_rap
from services import Echo, Person


class Laptop:
    """A home on a machine that is no node: commands go to clusters over HTTPS."""

    def __init__(self, env, name):
        self.env = env
        self.home = os.path.join(env.folder, "laptops", name)
        os.makedirs(self.home)
        self.environ = {**os.environ, "HOME": self.home, "NO_COLOR": "1", "LC_ALL": "C"}
        for key in [k for k in self.environ if k.startswith(("RAP_", "XDG_"))]:
            del self.environ[key]

    def start(self, *args):
        return subprocess.Popen([self.env.client, *args], env=self.environ, text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def ok(self, *args):
        p = self.start(*args)
        out = p.communicate(timeout=60)[0]
        expect(p.returncode == OK, f"rap {' '.join(args)}: exit {p.returncode}", out)
        return out


def code_of(node, *args):
    return node.ok("user", *args)["code"]


def test_people_and_services_are_called_as_elsewhere(env):
    c = env.cluster(authorities=1, nodes=1)
    for given, kept in (("jane.doe@corp.example", "jane.doe@corp.example"), ("Bob_Lee", "bob_lee"), ("j.doe", "j.doe")):
        c.a1.ok("user", "create", given)
        expect(c.a1.ok("user", "show", given.upper())["login"] == kept, "letter case does not matter", given)
    for bad in ("", "-x", "a b", "a/b", "x@", "a" * 64):
        r = c.a1.cli("user", "create", "--", bad)
        expect(r.rc != OK, "no name", bad, r)
    echo = Echo(env)
    for given in ("db.prod", "WEB2.corp.example", "web_01"):
        c.a1.ok("resource", "create", given, "--node", "n1", "--protocol", "postgres", "--target", echo.target)
    ann = Person(env, "Ann.Lee@corp.example", c.n1).log_in(c.a1, "DB.prod", "web2.corp.example")
    who = ann.rap("ls", "-o", "json")
    expect(who.json["login"] == "ann.lee@corp.example", "who", who)
    for name in ("db.prod", "Web2.corp.example"):
        p = subprocess.run([env.client, "connect", name, "--stdio"], input="hello", text=True, capture_output=True,
                           env=ann.environ, timeout=60, check=False)
        expect(p.returncode == OK and p.stdout == "hello", f"rap connect {name}", p)
    for noun, verb, name in (("user", "disable", "bob_LEE"), ("user", "code", "J.Doe"), ("resource", "delete", "WEB_01")):
        c.a1.ok(noun, verb, name)


def test_two_logins_at_once_keep_both_clusters(env):
    laptop, clusters = Laptop(env, "new"), {}
    for name in ("prod", "test"):
        api = f"127.0.0.1:{free_port()}"
        c = env.new_cluster(name)
        seed = c.add("a1")
        seed.ok("init", "--cluster", name, "--listen", seed.address, "--name", "a1")
        seed.start(args=("--api", api))
        clusters[name] = c, api
    for turn in range(6):
        subprocess.run(["rm", "-rf", f"{laptop.home}/.config"], check=True)
        both = [laptop.start("login", f"https://{api}", "--context", f"c-{name}", "--code", code_of(c.a1, "create", f"u{turn}"))
                for name, (c, api) in clusters.items()]
        for p in both:
            out = p.communicate(timeout=60)[0]
            expect(p.returncode == OK, "a login", out)
        names = laptop.ok("context", "list", "-o", "json")
        expect('"c-prod"' in names and '"c-test"' in names, "both are there", names)


def test_a_robot_logs_in_for_each_job(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", api))
    c.a1.ok("user", "create", "robot", "--role", "auditor")
    for job in range(18):
        machine = Laptop(env, f"job-{job}")
        machine.ok("login", f"https://{api}", "--code", code_of(c.a1, "code", "robot"), *(["--for", "1h"] if job % 2 else []))
    devices = c.a1.ok("device", "list")["items"]
    expect(sum(d["expires_at"] is not None for d in devices) == 9, "those with --for end", devices)


def test_a_list_that_went_well_is_silent_on_standard_error(env):
    c = env.cluster(authorities=1, nodes=0)
    c.a1.cli("user", "create", "a b")
    r = run_rap(env.rap, "audit", "list", "--data-dir", c.a1.dir)
    expect(r.rc == OK and r.err == "", "others' mistakes are no error of this command", r)
    expect("user name invalid" in r.out, "they are part of the list", r.out)


def test_who_is_nowhere_yet_is_told_the_way_on(env):
    """Each wrong turn of a first evening names the right one."""
    laptop = Laptop(env, "new")
    laptop.environ["RAP_DATA_DIR"] = os.path.join(laptop.home, "none")
    for words in (("ssh", "web1"), ("connect", "db1"), ("ls",), ("proxy",)):
        p = laptop.start(*words)
        out = p.communicate(timeout=60)[0]
        expect(p.returncode == UNAVAILABLE and "has not joined a cluster" in out and "rap login https://HOST:PORT --code CODE" in out, words, out)
        expect("kex_exchange" not in out, "ssh adds no riddle", out)
    c = env.cluster(authorities=1, nodes=1)
    refused = Person(env, "root", c.n1).rap("connect", "web1", "--stdio", SUDO_USER="ana")
    if os.geteuid() == 0:
        expect("ran as root, not as ana" in refused.err and "without sudo" in refused.err, "sudo", refused)
    r = c.a1.cli("authority", "verify", "/nowhere/backup")
    expect("another backup" not in r.err and "no such file" in r.err, "a wrong name is no bad backup", r)
    r = c.a1.cli("resource", "create", "dns", "--node", "n1", "--protocol", "udp", "--target", "10.0.0.1:53")
    expect(r.rc == USAGE and "TCP" in r.err, "what no connection carries", r)
    ops = Person(env, "ops", c.n1).log_in(c.a1)
    ops.rap("login", "--code", code_of(c.a1, "code", "ops"))
    revoked = run_rap(env.rap, "device", "revoke", "ops/n1", "--yes", "--data-dir", c.a1.dir)
    expect(revoked.rc == OK, "every login of ops on n1", revoked)
    left = [d for d in c.a1.ok("device", "list")["items"] if d["trust_state"] != "revoked"]
    expect(left == [], "none is left", left)


def test_the_services_configuration_counts_or_is_named(env):
    """Wherever the data is: `systemctl edit rap` may name another folder."""
    need_root()  # an /etc of its own
    c = env.cluster(authorities=1, nodes=0)
    c.a1.stop()
    etc = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs none /etc && mkdir /etc/rap && echo "lisen: x" >/etc/rap/rap.yaml && '
           'exec "$@"', "sh", env.rap, "agent", "run", "--check"]

    def check(*more, **environ):
        return subprocess.run([*etc, *more], env={**clean_env(), **environ}, text=True, capture_output=True, timeout=60,
                              check=False)
    by_hand = check("--data-dir", c.a1.dir)
    expect(by_hand.returncode == OK and "/etc/rap/rap.yaml" in by_hand.stderr, "it is named", by_hand)
    service = check(RAP_DATA_DIR=c.a1.dir, RAP_SERVICE="1")
    expect(service.returncode == USAGE and "/etc/rap/rap.yaml:1" in service.stderr, "it counts", service)


def test_many_jobs_at_once_have_one_key_and_leave_nothing(env):
    """On machines whose home nobody can write to, as containers of a CI are."""
    api = f"127.0.0.1:{free_port()}"
    c, echo = env.cluster(authorities=1, nodes=0, run_args=("--api", api)), Echo(env)
    for name in ("web1", "web2"):
        c.a1.ok("resource", "create", name, "--node", "a1", "--protocol", "tcp", "--target", echo.target, "--allow-local", "on")
    made = c.a1.ok("user", "create", "ci", "--robot", "--grant", "web1")
    key = os.path.join(env.folder, "ci.key")
    with open(key, "w", encoding="utf-8") as f:
        f.write(f"# RAP_KEY=old\r\n\r\nRAP_KEY=\"https://{api}/#code={made['code']}\"\r\n")  # as a file of variables has it
    os.chmod(key, 0o400)
    tmp = os.path.join(env.folder, "t")
    os.makedirs(tmp)
    environ = clean_env() | {"HOME": "/proc", "TMPDIR": tmp}

    def job(*command, **more):
        return subprocess.Popen([env.client, "robot", "run", "--key-file", key, *command], env=environ | more, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    jobs = [job(env.client, "connect", name, "--stdio") for name in ("web1", "web1.", "WEB1.rap.", *3 * ["web1"])]
    for i, p in enumerate(jobs):
        out, err = p.communicate(f"job {i}", timeout=100)
        expect((p.returncode, out) == (OK, f"job {i}"), "a job", p.returncode, out, err)
    p = job("sh", "-c", "rap ls; exit 7", PATH=f"{os.path.dirname(env.client)}:/usr/bin:/bin")
    out, err = p.communicate(timeout=60)
    expect(p.returncode == 7 and "web1" in out and "web2" not in out and made["code"] not in out + err, "its rights, and its exit code", out, err)
    expect(os.listdir(tmp) == [], "nothing is left", os.listdir(tmp))
    devices = c.a1.ok("device", "list")["items"]
    denied = [e for e in items(c.a1.cli("audit", "list", "--limit", "500")) if e["event_type"] == "join_denied"]
    expect(denied == [], "hosts of one name are no trouble", denied)
    expect(len(devices) == 7 and all(d["expires_at"] for d in devices), "each login ends", devices)
    c.a1.ok("user", "disable", "ci")
    p = job("true")
    out, err = p.communicate(timeout=60)
    expect("disabled" in err and p.returncode != OK, "until somebody ends it", p.returncode, err)


def test_every_command_that_needs_a_login_explains_sudo(env):
    """The user is logged in, and root is not."""
    need_root()
    c = env.cluster(authorities=1, nodes=1)
    c.a1.ok("resource", "create", "web1", "--node", "a1", "--protocol", "ssh", "--target", Echo(env).target, "--allow-local", "on")
    ana, root = Person(env, "ana", c.n1).log_in(c.a1, "web1"), Person(env, "root", c.n1)
    for user in (ana, root):
        user.environ.pop("SUDO_USER", None)
    by_grant = (("ssh", "web1"), ("connect", "web1"), ("connect", "web1", "--stdio"), ("connect", "web1", "--", "true"))
    by_login = (("ls",), ("proxy",), ("desktop", "web1"), ("ssh-config",), ("names",))

    def expect_hint(*words, **environ):
        r = root.rap(*words, SUDO_USER="ana", **environ)
        expect(r.rc != OK and "ran as root, not as ana" in r.err and "without sudo" in r.err, f"sudo rap {words}", r)
    for words in by_grant + by_login:
        expect_hint(*words)
        expect_hint(*words, RAP_DATA_DIR=os.path.join(root.home, "none"))
    expect_hint("mfa", "list", RAP_DATA_DIR=c.a1.dir)
    expect_hint("node", "list", "--context", "demo", RAP_DATA_DIR="")
    for words in by_grant:
        r = root.rap(*words)
        expect(r.rc != OK and "without sudo or su" in r.err and "rap login" in r.err, f"rap {words} after su", r)
    r = ana.rap("connect", "db9", "--stdio", SUDO_USER="ana")
    expect("ana has no grant" in r.err and "sudo" not in r.err, "there is no hint where the login was found", r)
