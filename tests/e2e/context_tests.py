"""One client device that is logged in to several clusters at once."""

import getpass
import glob
import os
import subprocess
import time
from types import SimpleNamespace

from access_tests import offer
from computer_tests import Computer
from lib import OK, expect, free_port, need_root, wait_until
from model_tests import level_reached
from names_rules_tests import HTTPS, Workstation
from names_tests import Installed
from services import Echo, Sshd, Web


def serve_cluster(env, name, key=None):
    """A cluster with the resources web1 and wiki. $CLUSTER in a shell on web1 is the cluster's name."""
    cluster, port = env.new_cluster(name), free_port()
    a1 = cluster.add("a1")
    a1.ok("init", "--cluster", name, "--listen", a1.address, "--name", "a1")
    a1.start(args=("--api", f"127.0.0.1:{port}"))
    sshd, web = Sshd(env, name=f"sshd-{name}", environ={"CLUSTER": name}, key=key), Web(env)
    level_reached(cluster)
    offer(a1, "web1", a1, sshd.target, "ssh")
    offer(a1, "wiki", a1, f"127.0.0.1:{web.port}", "http")
    return SimpleNamespace(a1=a1, port=port, sshd=sshd, web=web)


class Laptop(Installed):
    """The name of its home directory has characters that OpenSSH treats specially."""

    def __init__(self, env, key):
        super().__init__(env, 'a%b"c\\d')
        self.files, self.config = f"{self.home}/.config/rap", f"{env.folder}/ssh_config"
        self.options = ["-i", key, "-o", "BatchMode=yes", "-o", f"User={getpass.getuser()}"]

    def write_ssh_config(self):
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(self.ok("ssh-config").out)

    def plain_ssh(self, host):
        """The cluster that the host belongs to, or the error."""
        return self.cluster_of(self.run("ssh", "-F", self.config, *self.options, host, "echo $CLUSTER"))

    def rap_ssh(self, *args):
        return self.cluster_of(self.run(self.program, "ssh", *self.options, *args, "echo $CLUSTER"))

    @staticmethod
    def cluster_of(done):
        return done.stdout.strip() if done.returncode == OK and "WARNING" not in done.stderr else done.stderr

    def fetches(self, *args):
        return self.run("curl", "-fsS", "--max-time", "20", *args).returncode == OK

    def running_contexts(self):
        found = set()
        for pid in self.nodes():
            try:
                with open(f"/proc/{pid}/cmdline", encoding="utf-8") as f:
                    found.add(os.path.basename(f.read().rstrip("\0")))
            except OSError:
                pass
        return found


def check_ssh(laptop):
    expect(laptop.rap_ssh("web1") == "staging", "a bare name means the current context")
    for name in ("web1.prod", "WEB1.prod.rap"):
        expect((seen := laptop.rap_ssh(name)) == "prod", f"rap ssh {name}", seen)
    expect(laptop.rap_ssh("--context", "prod", "web1.staging") == "staging", "the name overrides the option")
    for host, cluster in (("web1", "staging"), ("web1.rap", "staging"), ("web1.staging", "staging"), ("web1.prod", "prod"),
                          ("web1.prod.rap", "prod")):
        expect((seen := laptop.plain_ssh(host)) == cluster, f"ssh {host}", seen)
    shared = ("-o", "ControlMaster=auto", "-o", f"ControlPath={laptop.env.folder}/%h", "-o", "ControlPersist=2")
    seen = [laptop.rap_ssh(*shared, *context, "web1") for context in ((), ("--context", "prod"))]
    expect(seen == ["staging", "prod"], "ssh shares no connection between the clusters", seen)
    source, copy = f"{laptop.env.folder}/source", f"{laptop.env.folder}/copy"
    with open(source, "w", encoding="ascii") as f:
        f.write("payload")
    for program in (("scp", "-F", laptop.config), (laptop.program, "scp")):
        done = laptop.run(*program, *laptop.options, source, f"web1.prod:{copy}")
        expect(done.returncode == OK and os.path.getsize(copy) == 7, "a copy to the other cluster", done)
        os.remove(copy)


def check_web(laptop, prod, staging):
    expect(laptop.address("wiki.rap") == laptop.address("wiki.staging.rap") != laptop.address("wiki.prod.rap"), "addresses")
    expect(laptop.fetches(f"http://wiki.prod.rap:{prod.web.port}/"), "curl reaches prod")
    expect(laptop.fetches(f"http://wiki.rap:{staging.web.port}/"), "curl reaches staging")
    listed = {n["name"] for n in laptop.ok("names", "--context", "prod", "-o", "json").json["names"]}
    expect(listed == {"web1.prod.rap", "wiki.prod.rap", "blog.prod.rap"}, "the names of one context", listed)
    proxy = laptop.start("proxy", "--port", free_port())
    address = proxy.stdout.readline().decode().split("/")[2]
    seen = [laptop.fetches("-x", address, f"http://{host}/") for host in ("blog.prod.rap", "blog.prod", "blog", "wiki.staging")]
    expect(seen == [True, True, False, True], "the proxy serves each name from its own cluster", seen)
    proxy.terminate()


def check_migration(laptop, staging):
    """Version 0.1.0 had one known_hosts file, and an ssh_config with the bare names of one cluster."""
    for path in glob.glob(f"{laptop.files}/known_hosts.*") + glob.glob(f"{laptop.files}/*.resources"):
        os.remove(path)
    with open(f"{staging.sshd.key}.pub", encoding="ascii") as wrong, open(f"{laptop.files}/known_hosts", "w", encoding="ascii") as f:
        f.write(f"web1 {wrong.read()}")
    subprocess.run(["ssh-keygen", "-H", "-f", f"{laptop.files}/known_hosts"], check=True, capture_output=True)
    with open(f"{laptop.files}/ssh_config", "w", encoding="ascii") as f:
        f.write("# Your hosts.\nHost web1\n    ProxyCommand false\nHost *.rap\n    ProxyCommand false\n")
    expect((seen := laptop.rap_ssh("--context", "prod", "web1")) == "prod", "the old keys do not go to the named context", seen)
    for seen in (laptop.plain_ssh("web1"), laptop.plain_ssh("web1.staging.rap"), laptop.rap_ssh("web1")):
        expect("IDENTIFICATION HAS CHANGED" in seen, "the current context checks the old key", seen)
    for path in glob.glob(f"{laptop.files}/known_hosts.*"):
        os.remove(path)


def test_one_device_uses_two_clusters_at_once(env):
    prod = serve_cluster(env, "prod")
    staging = serve_cluster(env, "staging", key=prod.sshd.key)
    offer(prod.a1, "blog", prod.a1, f"127.0.0.1:{Web(env).port}", "http")
    laptop = Laptop(env, prod.sshd.key)
    laptop.log_in(prod.a1, prod.port, "ana", "web1", "wiki", "blog").log_in(staging.a1, staging.port, "ana", "web1", "wiki")
    laptop.write_ssh_config()
    expect(laptop.address("wiki.rap") != "" and "prod" not in laptop.running_contexts(), "an unused context has no node")
    check_ssh(laptop)
    check_web(laptop, prod, staging)
    expect("serving node of blog" in laptop.ok("ping", "blog.prod", "--count", "1").out, "rap ping")
    refused = laptop.rap("connect", "blog")
    expect(refused.rc != OK and "blog.prod" in refused.err, "a bare name does not reach prod, but the error points to it", refused)
    expect({"web1", "web1.prod", "blog.prod"} <= set(laptop.ok("completion", "values", "connect").out.split()), "completion")

    for command in ("ls", "ssh-config", "names"):
        laptop.ok(command, "--context", "prod")
    expect(laptop.plain_ssh("web1") == "staging" and laptop.address("blog.rap") == "", "--context moves no bare name")
    check_migration(laptop, staging)
    laptop.ok("context", "use", "prod")
    expect(laptop.run("getent", "ahosts", "blog.rap", RAP_CONTEXT="staging").stdout != "", "RAP_CONTEXT moves no bare name")
    expect([laptop.plain_ssh(host) for host in ("web1", "web1.staging")] == ["prod", "staging"], "`context use` moves them")

    # The timed request below must not have to start prod's background processes.
    expect(laptop.fetches(f"http://wiki.prod.rap:{prod.web.port}/"), "prod works while staging is online")
    expect(laptop.address("wiki.staging.rap") != "", "staging's names resolve")
    staging.a1.stop()
    waiting = subprocess.Popen([*laptop.prefix, "getent", "ahosts", "unknown.staging.rap"], env=laptop.environ)
    began = time.monotonic()
    expect(laptop.fetches(f"http://wiki.prod.rap:{prod.web.port}/"), "prod works while staging is offline")
    expect(waiting.poll() is None or time.monotonic() - began < 2, "its names do not wait for staging")
    waiting.kill()
    waiting.wait()

    staging.a1.start()
    expect("still logged in to: staging" in laptop.ok("logout", "--yes").err, "the logout names the remaining context")
    expect("staging" in laptop.rap("ls").err, "so does `rap ls`")
    configured = laptop.run("ssh", "-G", "-F", laptop.config, "web1").stdout
    expect("proxycommand" not in configured, "no cluster inherits the bare names", configured)
    wait_until(lambda: laptop.plain_ssh("web1.staging") == "staging", "qualified names to work without a current context")
    wait_until(lambda: laptop.fetches(f"http://wiki.staging.rap:{staging.web.port}/"), "service names to work too")
    wait_until(lambda: not laptop.nodes() and not laptop.holders(), "the idle background processes of both contexts to end")


AS_NODE = 'mount -t tmpfs tmpfs /var/lib && ln -s "$1" /var/lib/rap && ln -s "$1" /var/lib/rap-b && shift && exec "$@"'


def test_names_on_a_host_that_is_a_node_and_has_contexts(env):
    """The host is a node of prod. An organization in prod has the name of the other context."""
    need_root()
    prod = serve_cluster(env, "prod")
    staging = serve_cluster(env, "staging", key=prod.sshd.key)
    offer(prod.a1, "db1", prod.a1, Echo(env).target, "tcp", "--org", "staging")
    as_root = ["unshare", "--mount", "sh", "-euc", AS_NODE, "-", prod.a1.dir]
    host = Computer(env, prefix=[*as_root, "unshare", "--map-user=1", "--map-group=1"])

    def shell(name):
        done = host.rap("ssh", "-i", prod.sshd.key, "-o", "BatchMode=yes", f"{getpass.getuser()}@{name}", "echo $CLUSTER")
        return done.out.strip() or done.err
    host.log_in(prod.a1, prod.port, "ana", "web1", "staging/db1")
    expect((seen := shell("web1")) == "prod", "a login by URL counts on a node", seen)
    code = staging.a1.ok("user", "create", "ana", "--grant", "web1")["code"]
    login = host.ok("login", f"https://127.0.0.1:{staging.port}", "--code", code)
    expect("NAME.staging.prod" in login.err, "the login warns of the shadowed organization", login)
    expect(host.rap("connect", "db1.staging", "--stdio", stdin="hi").out == "", "the label means the context")
    expect(host.ok("connect", "db1.staging.prod", "--stdio", stdin="hi").out == "hi", "the organization stays reachable")
    expect((seen := shell("web1")) == "staging", "bare names follow the login", seen)
    expect("does not exist" in host.rap("connect", "web1", "--context", "typo").err, "a wrong context is not the host's node")

    root = Computer(env, "root", prefix=as_root)
    prod.a1.ok("grant", "create", "--node", "a1", "--resource", "staging/db1")
    root.log_in(staging.a1, staging.port, "ben", "web1")
    expect(root.ok("connect", "db1", "--stdio", stdin="hi").out == "hi", "root's bare names keep using the host's grants")
    root.environ["RAP_CONTEXT"] = "staging"
    expect("prod" in root.ok("cluster", "show", "--instance", "b").out, "--instance overrides RAP_CONTEXT")

    host.ok("login", "--code", prod.a1.ok("user", "code", "ana")["code"])
    expect([shell("web1"), shell("web1.staging")] == ["prod", "staging"], "a login at the host's node has the bare names")
    prod.a1.stop()
    expect("not running" in (seen := shell("web1")), "they do not move while that node is stopped", seen)


def test_names_of_other_contexts_work_in_the_nftables_mode(env):
    w = Workstation(env)
    w.log_in("ana", "db1")
    first = wait_until(lambda: w.address("ana", "db1.rap"), "the name to resolve")
    code = w.a1.ok("user", "create", "other")["code"]
    login = w.run("ana", "rap", "login", f"https://{w.resolver}:{HTTPS}", "--code", code, "--context", "second")
    expect(login.rc == OK, "a second login, without grants", login)
    wait_until(lambda: w.greeting("ana", first) == "remote", "a remembered address to keep its service")
    expect(w.address("ana", "db1.demo.rap") == first and w.greeting("ana", "db1.demo.rap") == "remote", "the qualified name")
    expect(w.address("ana", "db1.rap") == "" and w.address("eve", "db1.demo.rap") == "", "no bare name, and no other user")
    w.expect_no_leak()
