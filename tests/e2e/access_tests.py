"""People reach services through the fabric with the programs they have; what they may not, they do not."""

import getpass
import os
import re
import shutil
import socket
import subprocess
import time

from cluster_tests import events
from lib import OK, UNAVAILABLE, clean_env, expect, free_port, in_parallel, items, need_root, parse_json, wait_until
from overlay_tests import mesh, pinged
from netns import NetCluster
from pg import ADMIN, Postgres
from services import Echo, Person, Sshd, Web, offer, spawn, talk
from storage_tests import FailingDisk

MIB = 1 << 20
CUT_S = 5  # after a revocation
FLOOD_S = int(os.environ.get("RAP_FLOOD_S", "10"))


def read(path):
    with open(path, "rb") as f:
        return f.read()


def use_everyday_tools(env, ops, sshd):
    """ssh, scp, rsync, git and Ansible by the names that `rap ssh-config` tells; `rap ssh` without any."""
    seen = ops.ok(env.client, "ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "echo $((6 * 7))")
    expect(seen == "42\n", "a command by rap ssh", seen)
    config, there = ops.ssh_config(sshd), os.path.join(env.folder, "there")
    os.makedirs(there)
    here = os.path.join(ops.home, "here")
    with open(here, "wb") as f:
        f.write(os.urandom(4 * MIB))
    ssh = f"ssh -F {config}"
    expect(ops.ok("ssh", "-F", config, "web1", "cat", stdin="typed\n") == "typed\n", "ssh")
    ops.ok("scp", "-q", "-F", config, here, f"web1:{there}/scp")
    ops.ok("scp", "-q", "-F", config, f"web1:{there}/scp", f"{here}.back")
    ops.ok("rsync", "-e", ssh, here, f"web1:{there}/rsync")
    expect(read(here) == read(f"{here}.back") == read(f"{there}/rsync"), "the files are the same")
    git = ("git", "-c", "user.name=ops", "-c", "user.email=ops@example.org")
    ops.ok("git", "init", "-q", "--bare", f"{there}/repo.git")
    ops.ok("git", "init", "-q", "work")
    ops.ok(*git, "-C", "work", "commit", "-q", "--allow-empty", "-m", "begin")
    ops.ok("git", "-C", "work", "push", "-q", f"web1:{there}/repo.git", "HEAD:main", GIT_SSH_COMMAND=ssh)
    ops.ok("git", "clone", "-q", "-b", "main", f"web1:{there}/repo.git", "again", GIT_SSH_COMMAND=ssh)
    expect(ops.ok("git", "-C", "again", "log", "--format=%s") == "begin\n", "git brings it back")


def use_ansible(env, ops, sshd):
    """It has many dependencies, and is tested where it is installed."""
    if shutil.which("ansible") is None:
        env.skip_part("Ansible", "ansible is not installed")
        return
    said = ops.ok("ansible", "all", "-i", "web1,", "-m", "ping", "--ssh-common-args", f"-F {ops.ssh_config(sshd)}",
                   ANSIBLE_REMOTE_TEMP=os.path.join(env.folder, "ansible"), ANSIBLE_SSH_ARGS="-o ControlMaster=no")
    expect('"ping": "pong"' in said, "Ansible is answered", said)


def test_everyday_tools_reach_what_is_behind_a_node(env):
    """And the audit says who used what, how long, how much and why it ended, once each."""
    c = env.cluster(authorities=1, nodes=2)
    sshd, pg = Sshd(env), Postgres(env, tcp=True).start()
    offer(c.a1, "web1", c.n2, sshd.target, "ssh")
    offer(c.a1, "db1", c.n2, f"127.0.0.1:{pg.port}", "postgres")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1", "db1")
    completed = ops.rap("completion", "values", "ssh")
    expect(completed.out == "web1\n", "names to complete", completed)
    told = ops.rap("ls", "-o", "json").json
    expect(told["login"] == "ops" and [r["name"] for r in told["resources"]] == ["db1", "web1"], "whoami", told)
    use_everyday_tools(env, ops, sshd)
    if env.long:
        use_ansible(env, ops, sshd)

    port, connect = ops.connect("db1")
    query = ("psql", "-X", "-A", "-t", "-h", "127.0.0.1", "-p", port, "-U", ADMIN, "-d", "postgres", "-c")
    expect(ops.ok(*query, "SELECT sum(n) FROM generate_series(1, 100000) n") == "5000050000\n", "psql")
    clients = [subprocess.Popen([*map(str, query), "SELECT pg_sleep(0.2), 1"], stdout=subprocess.PIPE)
               for _ in range(8)]
    expect([p.communicate()[0] for p in clients] == [b"|1\n"] * 8, "eight at once over one session")
    connect.terminate()
    expect(connect.wait(10) == OK, "a session that its person ends is no error", connect.stderr.read())
    asked = ops.rap("connect", "db1", "--", "psql", "-XAt", "-U", ADMIN, "-d", "postgres", "-c", "SELECT 6 * 7")
    expect(asked.rc == OK and asked.out == "42\n", "a program that is told the port", asked)
    failed = ops.rap("connect", "db1", "--", "sh", "-c", f"psql -XAt -p {{port}} -U {ADMIN} -d postgres -c 'SELECT 1'; exit 3")
    expect(failed.rc == 3 and failed.out == "1\n", "its exit code is passed on", failed)

    def all_closed():  # The list is also empty before the last session's opening is reported.
        ended = [e["details"]["resource"] for e in events(c.a1, "access_closed")]
        expect(ended.count("db1") >= 3, "the three database sessions have closed", ended)
        expect(not (left := items(c.a1.cli("session", "list"))), "none is left", left)
        return True
    wait_until(all_closed, "every session to be reported as over")
    opened, closed = events(c.a1, "access_opened"), events(c.a1, "access_closed")
    ids = [e["subject_id"] for e in closed]
    expect(len(ids) == len(set(ids)) and set(ids) == {e["subject_id"] for e in opened} and
           len(opened) == len(closed), "each session once", opened, closed)
    for e in closed:
        d = e["details"]
        expect(d["login"] == "ops" and d["device"] and d["resource"] in ("web1", "db1") and d["seconds"] >= 0 and
               d["bytes_in"] > 0 and d["bytes_out"] > 0 and d["reason"] == "done", "what is told of a session", d)
    db = max((e["details"] for e in closed if e["details"]["resource"] == "db1"), key=lambda d: d["streams"])
    expect(db["streams"] == 9, "one session for all connections of a client", db)
    expect(max(e["details"]["bytes_in"] for e in closed) > 4 * MIB, "the bytes of the files are counted", closed)


def test_everyday_tools_reach_what_is_behind_two_relays(env):
    """Site A: a1, n1, r1. Site B: r2, b1, the service. Only the relays see each other."""
    c = mesh(env, ["r1", "r2"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        for b in (c.r2, c.b1):
            c.net.cut(a, b)
    c.net.cut(c.r1, c.b1)
    sshd = Sshd(env, c.net.addresses["b1"], c.b1.prefix)
    expect(pinged(c.n1, c.b1)["path"] == "relayed", "there is no direct way")
    offer(c.a1, "web1", c.b1, sshd.target, "ssh")
    use_everyday_tools(env, Person(env, "ops", c.n1).log_in(c.a1, "web1"), sshd)


def test_a_laptop_without_rap_goes_through_a_host_that_has_it(env):
    """With OpenSSH and a line of its configuration."""
    c = env.cluster(authorities=1, nodes=2)
    web1 = Sshd(env, name="web1")
    offer(c.a1, "web1", c.n2, web1.target, "ssh")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1")
    there = {k: ops.environ[k] for k in ("HOME", "XDG_CONFIG_HOME", "RAP_DATA_DIR")}
    gateway = Sshd(env, name="gateway", environ=there | {"PATH": f"{os.path.dirname(env.client)}:/usr/bin:/bin"})
    config = os.path.join(env.folder, "laptop")
    with open(config, "w", encoding="utf-8") as f:
        f.write(f"Host gateway\n  HostName 127.0.0.1\n  Port {gateway.port}\n  IdentityFile {gateway.key}\n"
                f"Host web1\n  ProxyCommand ssh -F {config} gateway rap connect %h --stdio\n  IdentityFile {web1.key}\n"
                f"Host *\n  StrictHostKeyChecking accept-new\n  UserKnownHostsFile {config}.hosts\n")
    done = subprocess.run(["ssh", "-F", config, "web1", "cat"], input=b"typed\n", capture_output=True, timeout=60,
                          check=False, env=clean_env())
    expect(done.returncode == 0 and done.stdout == b"typed\n", "a command on web1", done)


def test_a_computer_with_openssh_alone_goes_by_whichever_host_answers(env):
    """`rap ssh-config --gateway` writes its line; it has no program of ours."""
    c = env.cluster(authorities=1, nodes=2)
    web1 = Sshd(env, name="web1")
    offer(c.a1, "web1", c.n2, web1.target, "ssh")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1")
    there = {k: ops.environ[k] for k in ("HOME", "XDG_CONFIG_HOME", "RAP_DATA_DIR")}
    entry = Sshd(env, name="gateway", environ=there | {"PATH": f"{os.path.dirname(env.client)}:/usr/bin:/bin"})
    told = ops.rap("ssh-config", "--gateway", "entry2")
    expect(told.out == "Host web1\n    ProxyCommand ssh entry2 rap connect --stdio %h\n", "what any system has", told)
    told = ops.rap("ssh-config", "--gateway", "entry1,entry2")
    home = os.path.join(env.folder, "mac")
    os.makedirs(home)
    with open(f"{home}/config", "w", encoding="utf-8") as f:
        f.write(f"{told.out}"
                f"Host entry1\n  HostName 127.0.0.1\n  Port {free_port()}\n"  # is away
                f"Host entry2\n  HostName 127.0.0.1\n  Port {entry.port}\n"
                f"Host *\n  IdentityFile {web1.key}\n  IdentityFile {entry.key}\n  StrictHostKeyChecking accept-new\n"
                f"  UserKnownHostsFile {home}/hosts\n")
    os.makedirs(f"{home}/bin")  # ssh there reads that file without being told
    with open(f"{home}/bin/ssh", "w", encoding="utf-8") as f:
        f.write(f'#!/bin/sh\nexec /usr/bin/ssh -F {home}/config "$@"\n')
    os.chmod(f"{home}/bin/ssh", 0o755)
    done = subprocess.run(["ssh", "web1", "cat"], input=b"typed\n", capture_output=True, timeout=60, check=False,
                          env=clean_env() | {"HOME": home, "PATH": f"{home}/bin:/usr/bin:/bin"})
    expect(done.returncode == 0 and done.stdout == b"typed\n", "a command on web1", done)


def test_plain_ssh_knows_what_was_granted_since(env):
    """`rap ssh-config` is run once."""
    c = env.cluster(authorities=1, nodes=2)
    sshd = Sshd(env)
    for name in ("web1", "web2"):
        offer(c.a1, name, c.n2, sshd.target, "ssh")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1")
    config = ops.ssh_config(sshd)
    expect(ops.ok("ssh", "-F", config, "web1", "echo here") == "here\n", "what was granted")
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "web2")
    expect(ops.ok("ssh", "-F", config, "web2.rap", "echo there") == "there\n", "what is granted now has its whole name at once")
    ops.ok(env.client, "ls")
    expect(ops.ok("ssh", "-F", config, "web2", "echo there") == "there\n", "and its short one when somebody has heard of it")
    grant, = [g for g in c.a1.ok("grant", "list")["items"] if g["resource_name"] == "web1"]
    c.a1.ok("grant", "delete", grant["id"], "--yes")
    ops.ok(env.client, "ls")
    gone = subprocess.run(["ssh", "-F", config, "web1", "true"], capture_output=True, text=True, check=False, env=ops.environ)
    expect("resolve" in gone.stderr, "a name that is taken back is anybody's again", gone)


def test_plain_ssh_knows_the_key_of_each_host_of_a_pool(env):
    """Two hosts, two keys, one name; and one whose key is another one by now is refused."""
    c = NetCluster(env)
    c.bootstrap(1, nodes=3)
    c.a1.ok("pool", "create", "web")
    sshd, key = {}, None
    for n in (c.n2, c.n3):
        sshd[n] = Sshd(env, prefix=n.prefix, name=f"sshd-{n.name}", port=2222, key=key)
        key = sshd[n].key
        c.a1.ok("pool", "add", "web", n.name)
    c.a1.ok("resource", "create", "web", "--pool", "web", "--protocol", "ssh", "--target", "localhost:2222")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web")
    brew = f"{env.folder}/100% brew"  # ssh expands % in some options, and Homebrew deletes the previous version
    os.makedirs(f"{brew}/Cellar/rap/1/bin")
    os.mkdir(f"{brew}/opt")
    os.symlink("../Cellar/rap/1", f"{brew}/opt/rap")
    config = ops.ssh_config(sshd[c.n2], shutil.copy(env.client, f"{brew}/Cellar/rap/1/bin/rap"))
    os.remove(f"{brew}/opt/rap")
    os.rename(f"{brew}/Cellar/rap/1", f"{brew}/opt/rap")

    def where():
        done = subprocess.run([*ops.prefix, "ssh", "-F", config, "web", "cat /proc/self/net/dev | wc -c; ip -br address show eth0"],
                              capture_output=True, text=True, check=False, env=ops.environ, timeout=60)
        return next((n for n in sshd if c.net.addresses[n.name] in done.stdout), done.stderr)
    first = where()
    expect(first in sshd, "the first one lets in", first)
    other = c.n3 if first is c.n2 else c.n2
    first.stop()
    wait_until(lambda: where() is other, "the other one, whose key is another, to let in")
    first.start()
    expect(where() in sshd, "and each of them again")
    # The other one's key changes: somebody else may be there.
    other_sshd = sshd[other]
    other_sshd.process.terminate()
    other_sshd.process.wait()
    Sshd(env, prefix=other.prefix, name="impostor", port=2222, key=key)
    first.stop()
    refused = wait_until(lambda: (lambda told: told if isinstance(told, str) and "IDENTIFICATION HAS CHANGED" in told else None)(where()),
                         "another key to be refused")
    expect("web" in refused, "with a word about it", refused)
    os.mkdir(broken := f"{env.folder}/broken")
    os.symlink("/bin/true", f"{broken}/ssh-keygen")  # It reports success, and prints no key.
    ops.environ["PATH"] = f"{broken}:{ops.environ['PATH']}"
    expect("cannot check the host key" in str(seen := where()), "a failed search does not make the key a new one", seen)


def test_what_is_taken_away_ends_at_both_ends_within_seconds(env):
    """Lease, session, grant, user, device, resource, and the nodes at either end."""
    c = env.cluster(authorities=1, nodes=2)
    ways = {
        "lease": lambda who: c.a1.ok("lease", "revoke", lease_of(who)),
        "session": lambda who: c.a1.ok("session", "end", session_of(who)),
        "grant": lambda who: c.a1.ok("grant", "delete", f"{who}/{who}"),
        "user": lambda who: c.a1.ok("user", "disable", who),
        "device": lambda who: c.a1.ok("device", "revoke", device_of(who)),
        "resource": lambda who: c.a1.ok("resource", "delete", who),
        "target": lambda who: c.a1.ok("resource", "set", who, "--target", "127.0.0.1:9"),
        "entry": lambda who: c.a1.ok("node", "revoke", "n1", "--reason", "stolen", "--yes"),
        "egress": lambda who: c.a1.ok("node", "revoke", "n2", "--reason", "stolen", "--yes"),
    }
    if env.other_client:
        del ways["entry"]  # the user's own device is the entry node

    def of(noun, who):
        found, = [i for i in items(c.a1.cli(noun, "list")) if i["login"] == who]
        return found["id"]

    def lease_of(who):
        return of("lease", who)

    def session_of(who):
        return wait_until(lambda: [i["id"] for i in items(c.a1.cli("session", "list")) if i["login"] == who],
                          "the session to be known")[0]

    def device_of(who):
        return of("device", who)

    def begin(what):
        service = Echo(env)
        offer(c.a1, what, c.n2, service.target)
        who = Person(env, what, c.a1 if what == "egress" else c.n1).log_in(c.a1, what)
        client = who.start("connect", what, "--stdio")
        expect(talk(client) == b"hello\n", f"{what} is open")
        return service, client
    open_now = {what: begin(what) for what in ways}
    slowest = 0
    for what, revoke in ways.items():
        service, client = open_now.pop(what)
        revoke(what)
        start = time.monotonic()
        wait_until(lambda s=service: s.open == 0, f"the service to lose its client ({what})", CUT_S)
        try:
            rc = client.wait(max(0.1, CUT_S - (time.monotonic() - start)))
        except subprocess.TimeoutExpired:
            rc = None
        slowest = max(slowest, time.monotonic() - start)
        expect(rc not in (OK, None), f"its person is told ({what})", rc, None if rc is None else client.stderr.read())
        for other, (s, p) in open_now.items():
            expect(s.open == 1 and talk(p) == b"hello\n", f"{other} goes on without {what}")
    print(f"    cut after {slowest:.1f} s at most", flush=True)


def test_a_lease_is_worth_something_to_one_device_on_one_host_until_it_ends(env):
    """All authorities are gone: who holds a lease goes on, and opens more; nobody else does, and nobody once it
    is over."""
    c = env.cluster(authorities=1, nodes=2)
    service = Echo(env)
    offer(c.a1, "db1", c.n2, service.target)
    offer(c.a1, "short", c.n2, service.target)
    c.a1.ok("resource", "create", "own", "--node", "n2", "--protocol", "tcp", "--target", service.target,
            "--allow-local", "off")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1", "own")
    refused = ops.rap("connect", "own", "--stdio", stdin="x")
    expect(refused.rc != OK and "--allow-local" in refused.err and
           service.total == 0, "the node's own ports are not for everybody", refused)
    offer(c.a1, "vault", c.n2, service.target)
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "vault", "--reviewers", "admins")
    refused = ops.rap("connect", "vault", "--stdio", stdin="x")
    approve = re.search("`?rap (access approve [0-9a-f-]+)", refused.err)
    expect(refused.rc != OK and approve and service.total == 0, "a second person is asked for", refused)
    waiting, = items(c.a1.cli("access", "list", "--status", "pending"))
    expect(waiting["id"] in approve.group(1), "and finds who waits", waiting)
    c.a1.ok(*approve.group(1).split())
    expect(ops.rap("connect", "vault", "--stdio", stdin="now").out == "now", "and has approved")
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "short", "--for", "6s")
    brief = ops.start("connect", "short", "--stdio")
    expect(talk(brief) == b"hello\n", "open for some seconds")
    first = ops.start("connect", "db1", "--stdio")
    expect(talk(first) == b"hello\n", "open")
    c.a1.stop()
    expect(brief.wait(20) != OK, "it ends with its grant, without anybody's word", brief.stderr.read())
    expect(talk(first) == b"hello\n", "the other one goes on without an authority")
    expect(ops.rap("connect", "db1", "--stdio", stdin="more").out == "more", "and another is opened")
    total = service.total
    tries = {"what is over": (ops, "short"), "the same key on another host":
             (Person(env, "ops", c.n2, home=ops.home), "db1")}
    for what, r in zip(tries, in_parallel(2, tries.values(), lambda t: t[0].rap("connect", t[1], "--stdio", stdin="x"))):
        expect(r.rc == UNAVAILABLE and "no lease" in r.err, what, r)
    expect(service.total == total, "nothing came of it")


def test_a_program_with_one_socket_for_both_ways_hears_that_a_service_is_done(env):
    """So socat and inetd start programs. What it says after that still arrives."""
    a1 = env.cluster(authorities=1, nodes=0).a1
    near, far = socket.socketpair()
    with socket.create_server(("127.0.0.1", 0)) as listener, near, far:
        offer(a1, "db1", a1, f"127.0.0.1:{listener.getsockname()[1]}")
        client = Person(env, "ops", a1).log_in(a1, "db1").start("connect", "db1", "--stdio", stdin=far, stdout=far)
        far.close()
        listener.settimeout(20)
        with listener.accept()[0] as service:
            for one, other in ((service, near), (near, service)):
                one.sendall(b"done")
                one.shutdown(socket.SHUT_WR)
                other.settimeout(10)
                with other.makefile("rb") as f:
                    expect(f.read() == b"done", "all of it, and its end")
        expect(client.wait(10) == OK, "and that is all")


def test_other_users_of_a_host_have_no_part_in_what_one_opened(env):
    need_root()
    c = env.cluster(authorities=1, nodes=2)
    service = Echo(env)
    offer(c.a1, "db1", c.n2, service.target)
    ops, other = Person(env, "ops", c.n1).log_in(c.a1, "db1"), Person(env, "other", c.n1).as_nobody()
    port, listener = ops.connect("db1")
    send = ("bash", "-c", f"exec 3<>/dev/tcp/127.0.0.1/{port}; echo hello >&3; head -n 1 <&3")
    expect(ops.run(*send).out == "hello\n", "the port is its owner's")
    total = service.total
    expect(other.run(*send).out == "" and service.total == total, "and nobody else's")
    listener.terminate()
    expect(b"refused a connection from user nobody" in (said := listener.stderr.read()), "the owner sees the refusal", said)
    refused = other.rap("connect", "db1", "--stdio", stdin="x")
    expect(refused.rc != OK and "you are not logged in" in refused.err and service.total == total,
           "nor is the lease", refused)


def test_web_pages_keep_their_names_behind_the_proxy(env):
    """For curl by name and by address, with TLS and without; what is nobody's business stays out."""
    need_root()  # the service's names are told to its node alone
    c = env.cluster(authorities=1, nodes=2)
    hosts = os.path.join(env.folder, "hosts")
    with open(hosts, "w", encoding="ascii") as f:
        f.write("127.0.0.1 localhost grafana.corp.example wiki.corp.example\n")
    c.n2.stop()
    c.n2.prefix = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
    c.n2.start()
    plain, tls = Web(env), Web(env, "wiki.corp.example")
    offer(c.a1, "dash", c.n2, f"grafana.corp.example:{plain.port}", "http")
    offer(c.a1, "wiki", c.n2, f"wiki.corp.example:{tls.port}", "https")
    offer(c.a1, "down", c.n2, f"127.0.0.1:{free_port()}", "http")
    offer(c.a1, "secret", c.n2, f"127.0.0.1:{plain.port}", "http")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "dash", "wiki", "down")
    port = free_port()
    proxy = ops.start("proxy", "--port", port)
    expect(proxy.stdout.readline() == f"http://127.0.0.1:{port}/proxy.pac\n".encode(), "the proxy is there")

    def get(url, *args):
        r = ops.run("curl", "-sS", "-x", f"http://127.0.0.1:{port}", "-w", "\n%{http_code} %{redirect_url}", *args, url)
        body, _, status = r.out.rpartition("\n")
        return status.strip(), parse_json(body) or body

    by_name, by_host = "http://dash/a?b=<c>", f"http://grafana.corp.example:{plain.port}/a"
    expect(get(by_name) == ("200", {"path": "/a?b=<c>", "host": "dash", "bytes": 0}), "by its name")
    expect(get(by_host)[1]["host"] == f"grafana.corp.example:{plain.port}", "by its host", get(by_host))
    expect(get("http://dash.rap/", "-p")[1]["host"] == "dash.rap", "through CONNECT")
    big = os.path.join(env.folder, "big")
    with open(big, "wb") as f:
        f.write(bytes(3 * MIB))
    expect(get("http://dash/", "--data-binary", f"@{big}")[1]["bytes"] == 3 * MIB, "all of what is sent")
    place = f"https://wiki.corp.example:{tls.port}/x"
    expect(get(place, "--cacert", tls.ca)[1]["path"] == "/x", "its own certificate")
    expect(get("http://wiki/x")[0] == f"307 {place}", "who forgets the s is sent there", get("http://wiki/x"))

    for url, status, text in (("http://secret/", "403", "rap ls"), ("http://elsewhere.example/", "403", "proxy.pac"),
                              (f"http://grafana.corp.example:{tls.port}/", "403", "rap ls"),
                              ("http://down/", "502", "refused")):
        seen = get(url)
        expect(seen[0] == status and text in seen[1], f"a page that says why: {url}", seen)
    pac = ops.ok("curl", "-sS", f"http://127.0.0.1:{port}/proxy.pac")
    expect('"dash":1' in pac and f'"wiki.corp.example:{tls.port}":1' in pac and "secret" not in pac and
           f'"PROXY 127.0.0.1:{port}"' in pac, "what browsers are told", pac)
    found = ops.ok("curl", "-sS", "-H", "Host: rebound.example", f"http://127.0.0.1:{port}/proxy.pac")
    expect("dash" not in found, "not by a name that somebody else has pointed here", found)

    said = ops.rap("connect", "grafana.corp.example", "--stdio", stdin="GET /y HTTP/1.0\r\n\r\n")
    expect('"path": "/y"' in said.out, "the host is a name for other commands too", said)
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "secret")
    wait_until(lambda: get("http://secret.rap/x")[0].strip() == "200", "a new grant to count without a new start")
    proxy.terminate()
    expect(proxy.wait(10) == OK, "it ends as it is told to", proxy.stderr.read())

    def all_closed():
        return not items(c.a1.cli("session", "list"))
    wait_until(all_closed, "the sessions to end")
    used = [e["details"]["resource"] for e in events(c.a1, "access_closed")]
    expect(sorted(used) == ["dash", "dash", "down", "secret", "wiki"], "one session a site, and that of connect", used)


STAND_IN = """#!/bin/bash
for word; do [[ $word == /v:* ]] && at=${word#/v:}; done
exec 3<>"/dev/tcp/${at%:*}/${at##*:}"
echo hello >&3 && read -r said <&3
echo "$said $*"
"""


def test_a_desktop_is_shown_by_the_client_that_is_installed(env):
    """RDP by a stand-in of ours; VNC by the real ones, where they are installed."""
    c = env.cluster(authorities=1, nodes=2)
    service, screen = Echo(env), free_port()
    offer(c.a1, "win1", c.n2, service.target, "rdp")
    offer(c.a1, "screen1", c.n2, f"127.0.0.1:{screen}", "vnc")
    offer(c.a1, "web1", c.n2, service.target, "ssh")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "win1", "screen1", "web1")
    programs = os.path.join(ops.home, "bin")
    os.makedirs(programs)
    for who, text in (("win1", "apt install"), ("screen1", "apt install"), ("web1", "rap ssh web1"), ("x", "rap ls")):
        r = ops.rap("desktop", who, PATH=programs)
        expect(r.rc != OK and text in r.err and service.total == 0, "what is missing is named", r)
    with open(os.open(f"{programs}/xfreerdp", os.O_CREAT | os.O_WRONLY, 0o755), "w", encoding="ascii") as f:
        f.write(STAND_IN)
    r = ops.rap("desktop", "win1", PATH=programs)
    expect(r.rc == OK and r.out.startswith("hello /v:127.0.0.1:") and service.total == 1, "it ends with its client", r)
    if shutil.which("Xvnc") is None or shutil.which("vncviewer") is None:
        env.skip_part("real VNC server", "Xvnc or vncviewer is not installed")
        return
    told, tell = os.pipe()
    log = open(os.path.join(env.folder, "xvnc"), "w+", encoding="utf-8")  # pylint: disable=consider-using-with
    server = spawn(env, ["Xvnc", "-displayfd", tell, "-rfbport", screen, "-localhost", "-SecurityTypes", "None",
                         "-nolisten", "tcp"], pass_fds=[tell], stdout=log, stderr=log)
    os.close(tell)
    ops.environ["DISPLAY"] = f":{os.read(told, 16).decode().strip()}"  # the viewer shows the screen that it is on
    viewer = ops.start("desktop", "screen1")

    def says(text):
        log.seek(0)
        expect(text in (seen := log.read()), text, seen[-600:])
        return True
    try:
        wait_until(lambda: says("default pixel format"), "the viewer to get its picture")
        viewer.terminate()
        expect(viewer.wait(30) == OK, "the session ends as it is told to", viewer.stderr.read())
        wait_until(lambda: says("closed: 127.0.0.1::"), "the viewer to end with it")
    finally:
        server.terminate()  # it takes its lock of the display away
        server.wait()


def test_a_viewer_that_ignores_sigterm_is_killed(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "screen1", a1, Echo(env).target, "vnc")
    ops = Person(env, "ops", a1).log_in(a1, "screen1")
    with open(os.open(f"{ops.home}/vncviewer", os.O_CREAT | os.O_WRONLY, 0o755), "w", encoding="ascii") as f:
        f.write("#!/bin/sh\ntrap '' TERM\necho $$\nread -r _\n")
    ops.environ["PATH"] = f"{ops.home}:{os.environ['PATH']}"
    desktop = ops.start("desktop", "screen1")
    viewer_pid = int(desktop.stdout.readline())
    desktop.terminate()
    expect(desktop.wait(30) == OK and not os.path.exists(f"/proc/{viewer_pid}"), "the command and the viewer exit")
    expect(b"killing vncviewer" in desktop.stderr.read(), "the command reports the kill")


def test_who_has_no_account_leaves_a_handful_of_rows_however_often_they_ask(env):
    """Any user of a member host reaches its node; the authorities keep what they decide, not what they refuse."""
    need_root()
    c = env.cluster(authorities=3, nodes=1)
    who, ops = Person(env, "nobody", c.n1).as_nobody(), Person(env, "ops", c.n1)

    def written():
        return c.a1.get("/v1/audit?limit=1&order=newest")["items"][0]["seq"], c.a1.status()["index"]
    rows, index = written()
    flooder = shutil.copy(os.path.join(os.path.dirname(__file__), "flooder.py"), who.home)
    asked = int(who.ok("python3", flooder, os.path.join(c.n1.dir, "use.sock"), FLOOD_S, 32, timeout=FLOOD_S + 60))
    expect(asked > 200, "they were answered", asked)
    ops.log_in(c.a1)  # whoever else works there
    more_rows, more_entries = (b - a for a, b in zip((rows, index), written()))
    print(f"    {asked} logins asked for: {more_rows} audit rows, {more_entries} entries of the log", flush=True)
    expect(more_rows <= 12, "audit rows", more_rows)
    expect(more_entries <= 40 + 10 * FLOOD_S, "entries of the log", more_entries)
    told = [e["details"] for e in events(c.a1, "command_refused")]
    expect(told and told[0]["command"] == "device_bind", "the audit says that somebody tried", told)


def test_what_a_group_was_granted_ends_when_its_host_leaves(env):
    """Also when the group goes; what the host itself was granted stays."""
    c = env.cluster(authorities=1, nodes=2)
    service = Echo(env)
    offer(c.a1, "db1", c.n2, service.target)
    offer(c.a1, "db2", c.n2, service.target)
    c.a1.ok("group", "create", "lab")
    c.a1.ok("node", "set", "n1", "--group", "lab")
    c.a1.ok("grant", "create", "--group", "lab", "--resource", "db1")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "db2")
    root = Person(env, "root", c.n1)
    of_group, own = (root.start("connect", name, "--stdio") for name in ("db1", "db2"))
    expect((talk(of_group), talk(own)) == (b"hello\n", b"hello\n"), "both are open")
    start = time.monotonic()
    c.a1.ok("node", "set", "n1", "--group", "none")
    wait_until(lambda: of_group.poll() is not None, "the session by the group's grant to end")
    expect(time.monotonic() - start < CUT_S, "within seconds", time.monotonic() - start)
    expect(talk(own) == b"hello\n", "the other one goes on")
    expect(root.rap("connect", "db1", "--stdio", stdin="x").rc != OK, "nor is there a new one")
    c.a1.ok("group", "delete", "lab")
    expect([g["subject_kind"] for g in items(c.a1.cli("grant", "list"))] == ["node"], "its grant went with it")


def test_a_name_is_looked_for_among_what_one_may_use(env):
    """Two organizations have a db1: who may use one of them says db1, who may use both says which, others learn nothing."""
    c = env.cluster(authorities=1, nodes=2)
    services = {org: Echo(env) for org in ("test", "prod")}
    for org, service in services.items():
        c.a1.ok("resource", "create", "db1", "--org", org, "--node", "n2", "--protocol", "tcp", "--target", service.target,
                "--allow-local", "on")
    one = Person(env, "one", c.n1).log_in(c.a1, "test/db1")
    both = Person(env, "both", c.n1).log_in(c.a1, "test/db1", "prod/db1")
    none = Person(env, "none", c.n1).log_in(c.a1)
    expect(one.rap("connect", "db1", "--stdio", stdin="x").out == "x", "there is one for her")
    expect(services["test"].total == 1, "which is that of test", services["prod"].total)
    for _ in range(2):  # the second time with a lease for one of them
        r = both.rap("connect", "db1", "--stdio", stdin="x")
        expect(r.rc != OK and "prod/db1 or test/db1" in r.err, "which one is asked", r)
        expect(both.rap("connect", "prod/db1", "--stdio", stdin="x").out == "x", "and can be said")
    r = none.rap("connect", "db1", "--stdio", stdin="x")
    expect(r.rc != OK and "no grant" in r.err and "prod" not in r.err, "that there are two is nothing to tell", r)


def test_nobody_is_back_because_a_disk_was_full_when_they_were_thrown_out(env):
    """The host restarts with what it had stored before, and no authority answers: its services are closed until one does."""
    c = env.cluster(authorities=1, nodes=1)
    offer(c.a1, "db1", c.n1, Echo(env).target)
    disk = FailingDisk(env, c.n1)
    ops, ann = (Person(env, name, c.n1).log_in(c.a1, "db1") for name in ("ops", "ann"))

    def works(person):
        return person.rap("connect", "db1", "--stdio", stdin="x").out == "x"
    expect(works(ops) and works(ann), "both work")
    disk.fail("write ENOSPC node.db")
    c.a1.ok("user", "disable", "ops")
    wait_until(lambda: "cannot save the signed configuration" in c.n1.log(), "the disk to refuse what holds now")
    expect(not works(ops) and works(ann), "it holds all the same")
    c.a1.stop()
    c.n1.kill9()
    c.n1.start(wait=False)
    wait_until(lambda: "stored configuration is out of date" in c.n1.log(), "it to run with the one before")
    expect(not works(ops), "who was thrown out stays out")
    c.a1.start()
    wait_until(lambda: works(ann), "the others to work on once an authority answers", 60)
    expect(not works(ops), "and nobody else")
