"""A shell without a key on the host: its own sshd asks the node whom it may let in."""

import contextlib
import os
import pathlib
import shutil
import subprocess

from access_tests import offer
from api_tests import Laptop
from console_tests import Site
from lib import DENIED, OK, UnixConnection, expect, items, parse_json, reason_of, run_rap, wait_until
from services import Person, make_key, spawn
from ssh_host import Host, key_of, ssh
from sshd_log import LoginJournal


def test_a_grant_opens_a_shell_without_a_key_on_the_host(env):
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    offer(c.a1, "web2", c.n2, f"localhost:{host.port}", "ssh")
    dev1, dev2 = (Person(env, n, c.n1).log_in(c.a1) for n in ("dev1", "dev2"))
    c.a1.ok("grant", "create", "--user", "dev1", "--resource", "web1", "--login", "dev")
    c.a1.ok("grant", "create", "--user", "dev2", "--resource", "web1", "--login", "ops")
    shut = ssh(dev1, "dev@web1")
    expect(shut.rc == 255 and "Permission denied" in shut.err, "a fresh host lets nobody in", shut)
    host.turn("on")
    for whom in ("web1", "dev@web1"):
        seen = ssh(dev1, whom)
        expect(seen.out == "dev\n", "who has the grant is who it says", whom, seen, host.log()[-1500:])
    expect(ssh(dev2, "web1").out == "ops\n", "and so is somebody else")
    for person, login in ((dev1, "ops"), (dev1, "root"), (dev2, "dev")):
        expect(ssh(person, f"{login}@web1").rc == 255, "another login", person.name, login)

    # While a session is open its key is worth nothing elsewhere.
    p = dev1.start("ssh", "web1", "echo $SSH_CONNECTION; cat")
    source = p.stdout.readline().decode().split()[0]
    expect(source.startswith("127.") and source != "127.0.0.1", "an address of its own", source)
    for address in (None, "127.64.200.200", source):
        expect(host.plain_ssh("dev", key_of(dev1), address).returncode == 255, "the key from elsewhere", address)
    p.stdin.write(b"still there\n")
    p.stdin.flush()
    expect(p.stdout.readline() == b"still there\n", "the session goes on")
    c.a1.ok("grant", "delete", "dev1/web1")
    expect(p.wait(10) != OK, "it ends with the grant")
    expect(host.plain_ssh("dev", key_of(dev1), source).returncode == 255, "after the end")
    expect(ssh(dev1, "dev@web1").rc == 255, "without a grant")

    # What people bring themselves goes on working, and all of it ends where it began.
    own = make_key(f"{env.folder}/own")
    with open(f"{own}.pub", encoding="utf-8") as f:
        host.write("dev/.ssh/authorized_keys", f.read())
    mine = dev2.rap("ssh", "dev@web1", "-i", own, "-o", "BatchMode=yes", "id -un")
    expect(mine.out == "dev\n" and host.plain_ssh("dev", own).stdout == "dev\n", "a key in authorized_keys", mine)
    host.turn("off")
    expect(ssh(dev2, "ops@web1").rc == 255 and host.plain_ssh("dev", own).stdout == "dev\n", "as it was")
    expect(os.listdir(f"{host.dir}/sshd_config.d") == [], "nothing is left")


def expect_unreadable_sshd_to_fail(host):
    """Only commands see the faulty sshd, each in a mount namespace of its own."""
    os.makedirs(f"{host.node.dir}/recording-spool", exist_ok=True)  # as on a host that has recorded
    inside = ["nsenter", "-t", str(host.process.pid), "-m", "unshare", "--mount", "sh", "-ec",
              'touch /mnt/real; mount --bind /usr/sbin/sshd /mnt/real; mount --bind "$0" /usr/sbin/sshd; exec /mnt/rap "$@"',
              f"{host.dir}/faulty"]
    for script, cause in (("true", "it is empty"), ('/mnt/real "$@"; exit 3', "status 3"), ("yes port 22", "longer than"),
                          ('/mnt/real "$@" | grep -vi ^forcecommand', "ForceCommand is missing")):
        host.write("faulty", f"#!/bin/sh\n{script}\n")
        os.chmod(f"{host.dir}/faulty", 0o755)
        on, doctor = (subprocess.run([*inside, *args, "--data-dir", host.node.dir], capture_output=True, text=True, check=False)
                      for args in (["ssh-server", "on", "--config", f"{host.dir}/sshd_config"], ["doctor", "-o", "json"]))
        expect(on.returncode != OK and cause in on.stderr, "`on` fails and names the cause", script, on)
        checks = [i for i in parse_json(doctor.stdout)["items"] if i["check"] in ("ssh_server", "ssh_recording")]
        expect([i["code"] != "ok" and cause in i["text"] for i in checks] == [True, True], "so do doctor's checks", script, checks)


def test_what_a_host_asks_already_goes_on_and_what_stands_in_the_way_is_told(env):
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2, more="AuthorizedKeysCommand /mnt/own\nAuthorizedKeysCommandUser daemon\n")
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    dev = Person(env, "dev", c.n1).log_in(c.a1, "web1")
    own = make_key(f"{env.folder}/own")
    subprocess.run(["nsenter", "-t", str(host.process.pid), "-m", "sh", "-c", 'cat > /mnt/own; chmod 755 /mnt/own'], text=True,
                   input=f"#!/bin/sh\ntest $1 = ops && cat {own}.pub\n", check=True)
    os.chmod(env.folder, 0o755)
    host.turn("on")
    expect(ssh(dev, "web1").out == "dev\n", "a grant that names nobody lets people in as who they are", host.log()[-1500:])
    for seen in (host.plain_ssh("ops", own).stdout, dev.rap("ssh", "ops@web1", "-i", own, "-o", "BatchMode=yes", "id -un").out):
        expect(seen == "ops\n", "the host's own command is asked, whichever way people come", seen, host.log()[-1500:])

    expect_unreadable_sshd_to_fail(host)

    # The host's own Match comes first: `on` says so and changes nothing, and `rap doctor` finds it later.
    with open(f"{host.dir}/sshd_config", encoding="utf-8") as f:
        config = f.read()
    earlier = "Match Address 127.0.0.0/8\n  AuthorizedKeysCommand /mnt/own %u\n  AuthorizedKeysCommandUser daemon\nMatch all\n"
    host.write("sshd_config", earlier + config)
    with open(f"{host.dir}/sshd_config.d/rap.conf", encoding="utf-8") as f:
        before = f.read()
    found = parse_json(host.rap("doctor", "-o", "json").stdout)
    check, = (i for i in found["items"] if i["check"] == "ssh_server")
    expect(check["code"] == "ssh_server_silent" and "earlier Match" in check["text"], "doctor", check)
    done = host.rap("ssh-server", "on", "--config", f"{host.dir}/sshd_config")
    expect(done.returncode != OK and "Match" in done.stderr, "it says who decides", done)
    with open(f"{host.dir}/sshd_config.d/rap.conf", encoding="utf-8") as f:
        expect(f.read() == before, "what was on is still on")


def test_doctor_reports_a_key_command_that_sshd_cannot_run(env):
    c = env.cluster(authorities=1, nodes=0)
    host = Host(env, c.a1)
    host.turn("on")
    for path, mode, cause in ((host.programs, 0o775, "other users can modify /mnt"), (host.programs / "rap", 0o750, "cannot execute /mnt/rap")):
        path.chmod(mode)
        check, = (i for i in parse_json(host.rap("doctor", "-o", "json").stdout)["items"] if i["check"] == "ssh_server")
        expect(check["code"] == "ssh_server_silent" and cause in check["text"], "the doctor names the cause", check)
        done = host.rap("ssh-server", "on", "--config", f"{host.dir}/sshd_config")
        expect(done.returncode != OK and cause in done.stderr and "fix the cause" in done.stderr, "so does the command", done)
        path.chmod(0o755)
    host.turn("on")


def test_the_cluster_shows_a_host_without_an_ssh_trust_anchor(env):
    site = Site(env, nodes=1, run_args=("--agent-heartbeat", "700ms"))
    a1, n1 = site.cluster.a1, site.cluster.n1
    host = Host(env, n1)

    def expect_state(state, *severities):
        wait_until(lambda: a1.get("/v1/nodes/n1")["keyless_ssh"] == state, f"n1 to report {state}")
        wait_until(lambda: tuple(a["severity"] for a in a1.get("/v1/alerts?status=open")["items"] if a["kind"] == "keyless_ssh") ==
                   severities, f"the alerts of the state {state}", 60)
        advice = [(c["result"], c["next"]) for c in items(a1.cli("doctor")) if c["code"] == "keyless_ssh" and f"n1 is {state}" in c["text"]]
        expect(advice == len(severities) * [("warn", "sudo rap ssh-server on")], "the authority's doctor repeats the alert", advice)
        with contextlib.closing(UnixConnection(f"{n1.dir}/rap.sock", 10)) as connection:
            connection.request("GET", "/v1/metrics")
            expect(f"\nrap_ssh_anchor_needed {len(severities)}\n" in connection.getresponse().read().decode(), "the node's metric")
    expect_state("off")
    host.turn("on")
    expect_state("verified")
    os.remove(anchor := f"{host.dir}/sshd_config.rap-anchor")
    expect_state("broken", "bad")
    n1.stop()
    n1.rap = env.release("81deef378")
    drop_in = pathlib.Path(n1.dir, "ssh-server")
    drop_in.write_text(drop_in.read_text().replace(f" --anchor {anchor}", ""))  # as 0.3.0 has written it
    n1.start()  # Only a node of 0.4.0 reports the next state.
    expect_state("unverified", "warn")
    expect("keyless ssh  unverified" in (r := run_rap(env.rap, "node", "show", "n1", "--data-dir", a1.dir)).out, "the CLI shows it", r)
    site.browse("keyless_ssh", link=f"{site.url}/#code={a1.ok('user', 'create', 'eve', '--role', 'auditor')['code']}")
    host.turn("on")
    expect_state("verified")


def test_directory_accounts_get_keyless_ssh(env):
    c = env.cluster(authorities=1, nodes=1)
    host = Host(env, c.n1)
    short, long, other = "CORP\\jane", "firstname.lastname@ad.corp.example", "another.employee.name@ad.corp.example"
    for i, name in enumerate((short, long, other)):
        host.add_account(name, 4010 + i)
    host.turn("on")
    offer(c.a1, "web1", c.n1, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.a1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", f"{short},{long}")
    for whom, name in (("web1", short), (f"{short}@web1", short), (f"{long}@web1", long)):
        expect((r := ssh(ana, whom)).out == f"{name}\n", f"rap ssh {whom}", r, host.log()[-1000:])
    r = ssh(ana, f"{other}@web1")
    expect(r.rc == 255 and "Permission denied" in r.err, "an account outside the list is refused", r)
    owner = Person(env, other, c.a1).log_in(c.a1, "web1")
    expect((r := ssh(owner, "web1")).out == f"{other}\n", "a long user name is the default account", r)
    for logins, limit in (("x" * 65, "64"), (",".join([long] * 4), "128")):
        r = c.a1.cli("grant", "create", "--user", "ana", "--resource", "web*", "--login", logins)
        expect(r.rc != OK and limit in r.err, "the refusal names the limit", r)


def test_a_grant_opens_a_shell_in_a_browser_without_a_password(env):
    site = Site(env)
    a1 = site.cluster.a1
    host = Host(env, a1, more="AcceptEnv LANG\n")
    home = host.add_account("CORP\\jane", 4010)
    host.share_accounts()
    offer(a1, "web1", a1, f"localhost:{host.port}", "ssh")
    code = a1.ok("user", "create", "ops")["code"]
    a1.ok("grant", "create", "--user", "ops", "--resource", "web1", "--login", "dev,CORP\\jane")
    host.turn("on")
    site.browse("by_grant", link=f"{site.url}/#code={code}", user="CORP\\jane", written=f"{home}/written")
    # The terminal opens as dev first, and that login may succeed before the user switches.
    login, = (e for e in items(a1.cli("audit", "list", "--event-type", "ssh_login_allowed")) if e["account"] != "dev")
    expect((login["account"], login["source_address"]) == ("CORP\\jane", "127.0.0.1"), "the browser's address is audited", login)
    a1.ok("grant", "delete", "ops/web1")
    wait_until(lambda: os.listdir(os.path.join(a1.dir, "terminals")) == ["rap"], "the shell to end, and its key with it")


def test_a_shell_ends_with_the_grant_for_its_user_while_another_grant_goes_on(env):
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("team", "create", "all")
    c.a1.ok("team", "add", "all", "ana")
    c.a1.ok("grant", "create", "--team", "all", "--resource", "web*", "--login", "dev")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "ops")
    host.turn("on")

    def shell(login):
        p = ana.start("ssh", f"{login}@web1", "id -un; cat")
        expect(p.stdout.readline().decode() == f"{login}\n", "a shell as", login, host.log()[-1500:])
        return p
    ops, dev = shell("ops"), shell("dev")
    c.n2.stop()
    c.n2.start()  # which forgets nothing of that
    dev.stdin.write(b"after a restart\n")
    dev.stdin.flush()
    expect(dev.stdout.readline() == b"after a restart\n", "shells go on")
    c.a1.ok("grant", "delete", "ana/web1")
    wait_until(lambda: ssh(ana, "ops@web1").rc == 255, "nobody to come in as ops any more")
    expect(ops.wait(10) != OK, "the shell as ops ends with its grant")
    expect(ssh(ana, "dev@web1").out == "dev\n", "the other grant stands")
    dev.stdin.write(b"still there\n")
    dev.stdin.flush()
    expect(dev.stdout.readline() == b"still there\n", "and so does its shell")
    dev.stdin.close()
    expect(dev.wait(10) == OK, "until it ends by itself")


def test_who_has_to_be_recorded_as_one_user_is_not_let_in_as_that_by_another_grant(env):
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("team", "create", "all")
    c.a1.ok("team", "add", "all", "ana")
    c.a1.ok("grant", "create", "--team", "all", "--resource", "web*", "--login", "dev")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "ops", "--record", "must")
    host.turn("on")
    expect(ssh(ana, "dev@web1").out == "dev\n", "as dev nobody has to be")
    refused = ssh(ana, "ops@web1")
    expect(refused.rc != OK and refused.out == "", "as ops from no host that records nothing", refused)


def test_each_of_two_shells_ends_with_the_grant_for_its_user(env):
    """Opened one soon after the other, by `rap ssh` and by plain ssh, when sshd asks about neither by itself."""
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("team", "create", "all")
    c.a1.ok("team", "add", "all", "ana")
    host.turn("on")
    plain = ["ssh", "-F", f"{ana.home}/list", "-o", "BatchMode=yes"]

    def talks(p):
        p.stdin.write(b"still there\n")
        p.stdin.flush()
        return p.stdout.readline() == b"still there\n"
    for how in (["rap", "ssh"], plain):
        c.a1.ok("grant", "create", "--team", "all", "--resource", "web*", "--login", "dev")
        c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "ops")
        with open(f"{ana.home}/list", "w", encoding="utf-8") as f:
            f.write(ana.rap("ssh-config").out)
        shells = {}
        for login in ("dev", "ops"):
            words = [f"{login}@web1", "id -un; cat"]
            shells[login] = ana.start("ssh", *words) if how != plain else spawn(
                env, [*plain, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=ana.environ, cwd=ana.home)
            expect(shells[login].stdout.readline().decode() == f"{login}\n", "a shell as", login, how, host.log()[-1500:])
        c.a1.ok("grant", "delete", "ana/web1")
        expect(shells["ops"].wait(10) != OK, "the shell as ops ends with its grant", how)
        expect(talks(shells["dev"]), "that as dev goes on", how, shells["dev"].poll())
        grant, = (g["id"] for g in items(c.a1.cli("grant", "list")))
        c.a1.ok("grant", "delete", grant)
        expect(shells["dev"].wait(10) != OK, "until its own grant ends", how)


def test_the_end_of_one_timed_grant_keeps_the_shell_of_another(env):
    """The serving node decides alone, because the authority is stopped."""
    c = env.cluster(authorities=1, nodes=1)
    host = Host(env, c.n1)
    host.turn("on")
    offer(c.a1, "web1", c.n1, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "none")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web*", "--login", "ops", "--for", "1h")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "w*", "--login", "dev", "--for", "15s")
    shells = {login: ana.start("ssh", f"{login}@web1", "id -un; cat") for login in ("dev", "ops")}
    for login, shell in shells.items():
        line = shell.stdout.readline().decode()
        expect(line == f"{login}\n", f"a shell as {login}", line or shell.stderr.read(), host.log()[-1000:])
    c.a1.stop()
    expect(shells["dev"].wait(30) != OK, "the shell as dev ends with its grant")
    shells["ops"].stdin.write(b"still open\n")
    shells["ops"].stdin.flush()
    expect(shells["ops"].stdout.readline() == b"still open\n", "the shell as ops stays open")


def test_root_of_a_host_that_was_granted_it_gets_a_shell(env):
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    host.turn("on")
    root = Person(env, "root", c.n1)
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "web1")
    shut = ssh(root, "dev@web1")
    expect(shut.rc == 255 and "Permission denied" in shut.err, "a host is nobody there by itself", shut)
    c.a1.ok("grant", "delete", items(c.a1.cli("grant", "list"))[0]["id"])
    c.a1.ok("group", "create", "builders")
    c.a1.ok("node", "set", "n1", "--group", "builders")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "web1", "--login", "dev")
    c.a1.ok("grant", "create", "--group", "builders", "--resource", "web*", "--login", "ops")
    for whom, login in (("web1", "dev"), ("dev@web1", "dev"), ("ops@web1", "ops")):
        seen = ssh(root, whom)
        expect(seen.out == f"{login}\n", "whom the grants name", whom, seen, host.log()[-1500:])
    expect(ssh(root, "root@web1").rc == 255, "and nobody else")


def test_a_user_with_a_command_of_its_own_keeps_it(env):
    """As hosts of repositories have it for `git`."""
    c = env.cluster(authorities=1, nodes=2)
    host = Host(env, c.n2, more="Match User ops\n  AuthorizedKeysCommand /mnt/own %u\n  AuthorizedKeysCommandUser daemon\nMatch all\n")
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    dev = Person(env, "dev", c.n1).log_in(c.a1, "web1")
    own = make_key(f"{env.folder}/own")
    os.chmod(env.folder, 0o755)
    subprocess.run(["nsenter", "-t", str(host.process.pid), "-m", "sh", "-c", 'cat > /mnt/own; chmod 755 /mnt/own'], text=True,
                   input=f"#!/bin/sh\ntest $1 = ops && cat {own}.pub\n", check=True)

    def by_own_key():
        return dev.rap("ssh", "ops@web1", "-i", own, "-o", "BatchMode=yes", "id -un")
    expect(by_own_key().out == "ops\n", "before")
    host.turn("on")
    expect(by_own_key().out == "ops\n", "after", host.log()[-1500:])
    expect(ssh(dev, "web1").out == "dev\n", "and others by their grants", host.log()[-1500:])
    c.n2.dir += "-gone"
    host.turn("off")
    expect(os.listdir(f"{host.dir}/sshd_config.d") == [], "a host that is no node any more has it off, too")


def test_who_administers_an_organization_opens_no_user_of_a_host(env):
    site = Site(env, nodes=2)
    c = site.cluster
    host = Host(env, c.n2)
    host.turn("on")
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh", "--org", "north")
    boss = Laptop(env).log_in(c.a1, f"127.0.0.1:{site.port}", "ops", "--role", "organization_admin", "--organization", "north")
    refused = boss.rap("grant", "create", "--user", "ops", "--resource", "web1", "--login", "root", "-o", "json")
    expect(refused.rc == DENIED and reason_of(refused) == "grant_login_requires_cluster_admin", "root there is not theirs to give", refused)
    boss.ok("grant", "create", "--user", "ops", "--resource", "web1")
    ops = Person(env, "ops", c.n1)
    expect(ops.rap("login", "--code", c.a1.ok("user", "code", "ops")["code"]).rc == OK, "on a host, too")
    for login in ("ops", "root"):
        shut = ssh(ops, f"{login}@web1")
        expect(shut.rc == 255 and "Permission denied" in shut.err, "the service, and nobody there", shut)
    c.a1.ok("grant", "delete", "ops/web1")
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "web1", "--login", "dev")
    expect(ssh(ops, "web1").out == "dev\n", "what the platform gives counts")


def host_with_obstacles(env, node):
    """Each further account is named after the reason for which sshd refuses its keyless login. The password is `secret`."""
    host = Host(env, node, first="LogLevel VERBOSE\nPasswordAuthentication yes\nPermitRootLogin no\nDenyUsers listed\nPermitOpen none\n"
                                 "AllowUsers root dev ops listed locked expired missing factor\n",
                more="Match User factor\n  AuthenticationMethods publickey,password\n"
                     f"Match User dev,ops\n  Banner {env.folder}/host/banner\n")
    host.write("banner", "Authorized use only.\n" * 20)
    for uid, name in enumerate(("listed", "unlisted", "locked", "expired", "factor"), 4010):
        host.add_account(name, uid)
    secret = subprocess.check_output(["openssl", "passwd", "-6", "secret"], text=True).strip()
    host.write("shadow", "".join(f"{name}:{secret}:::::::\n" for name in ("root", "dev", "ops", "factor"))
               + f"locked:!:::::::\nexpired:{secret}::::::1:\n")
    os.mkdir(f"{host.dir}/pam.d")
    host.write("pam.d/sshd", "account required pam_deny.so\n")
    for name in ("shadow", "pam.d"):
        subprocess.run(["nsenter", "-t", str(host.process.pid), "-m", "mount", "--bind", f"{host.dir}/{name}", f"/etc/{name}"], check=True)
    host.write("askpass", '#!/bin/sh\necho "$PASSWORD"\n')
    os.chmod(f"{host.dir}/askpass", 0o755)
    host.turn("on")
    return host


def test_the_audit_log_agrees_with_sshd_about_each_login(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    host = host_with_obstacles(env, a1)
    host.share_accounts()
    offer(a1, "web1", a1, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", a1).log_in(a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "dev,root,listed,unlisted,locked,expired,missing,factor")
    host.write("ssh_config", ana.ok(env.rap, "ssh-config"))
    own, other = make_key(f"{env.folder}/own"), make_key(f"{env.folder}/other")
    shutil.copy(f"{own}.pub", f"{host.dir}/ops/.ssh/authorized_keys")
    host.write("unproved.pub", ana.ok("ssh-keygen", "-yf", key_of(ana)))
    by_rap, plain = (env.rap, "ssh"), ("ssh", "-F", f"{host.dir}/ssh_config")
    by_hand = ("ssh", "-F", "none", "-o", f"ProxyCommand={env.rap} connect --stdio web1", "-o", "StrictHostKeyChecking=no",
               "-o", "UserKnownHostsFile=/dev/null")
    allowed, unconfirmed = (True, "ssh_login_allowed", None), (True, "ssh_login_allowed", "unconfirmed")
    not_granted, refused = (False, "ssh_login_denied", None), (False, "ssh_login_denied", "sshd_refused")
    not_keyless = (True, "ssh_keyless_refused", "other_credential")
    hidden_success, hidden_failure = ((accepted, "ssh_keyless_refused", "unconfirmed") for accepted in (True, False))
    chacha, cases = ("-c", "chacha20-poly1305@openssh.com"), []

    def log_in(outcome, client, account, *options, password=None):
        ana.run(*client, f"{account}@web1", "-o", "KexAlgorithms=curve25519-sha256", "-o", f"NumberOfPasswordPrompts={int(bool(password))}",
                *options, "true", SSH_ASKPASS=f"{host.dir}/askpass", SSH_ASKPASS_REQUIRE="force", PASSWORD=password or "")
        cases.append((outcome, account, options))

    log_in(allowed, by_rap, "dev")
    log_in(allowed, plain, "dev", "-C", "-i", other, "-c", "aes256-ctr")
    log_in(allowed, plain, "dev", "-W", f"127.0.0.1:{host.port}")  # This login starts no command.
    log_in(allowed, plain, "factor", password="secret")
    log_in(unconfirmed, plain, "dev", *chacha)
    log_in(not_keyless, by_rap, "ops", "-i", own)
    log_in(not_keyless, plain, "ops", "-i", key_of(ana), "-i", other, "-i", own)
    log_in(hidden_success, plain, "ops", "-i", own, *chacha)
    log_in(hidden_failure, by_hand, "ops", "-i", key_of(ana), *chacha)
    log_in(hidden_failure, by_rap, "ops", "-c", "aes128-ctr", "-m", "hmac-sha2-256")
    log_in(not_keyless, plain, "ops", password="secret")
    log_in(not_granted, by_rap, "ops", password="wrong")
    log_in(refused, by_hand, "dev", "-i", f"{host.dir}/unproved.pub", "-c", "aes256-gcm@openssh.com")
    for account in ("root", "listed", "unlisted", "locked", "expired", "factor"):
        log_in(refused, plain, account)
    log_in((False, "ssh_login_denied", "account_missing"), plain, "missing")
    a1.ok("resource", "set", "web1", "--record", "try")
    log_in(not_keyless, plain, "ops", password="secret")
    log_in(refused, by_rap, "root")
    if not env.openssh:  # The newest OpenSSH is built without PAM.
        host.write("sshd_config.d/pam.conf", "UsePAM yes\n")
        host.turn("on")
        log_in(refused, plain, "dev")
    for (outcome, account, options), (accepted, events) in zip(cases, LoginJournal(host, a1).compare(), strict=True):
        expect([(accepted, e["event"], e.get("reason"), e["account"]) for e in events] == [(*outcome, account)],
               "the outcome and its reason", account, options, outcome, accepted, events)
    explained = a1.cli("access", "explain", "ana", "web1").out
    expect("sshd_refused" in explained, "explain blames sshd, and not the grant", explained)


def test_a_restart_during_a_login_keeps_the_nodes_answer_in_the_audit_log(env):
    c = env.cluster(authorities=1, nodes=1)
    a1 = c.a1
    host = host_with_obstacles(env, a1)
    offer(a1, "web1", a1, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n1).log_in(a1)
    a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "factor")
    host.write("askpass", "#!/bin/sh\necho asked >&2\nexec head -n 1\n")
    ana.environ.update(SSH_ASKPASS=f"{host.dir}/askpass", SSH_ASKPASS_REQUIRE="force")
    clients = [ana.start("ssh", f"{account}@web1", "true") for account in ("factor", "ops")]
    expect(all(b"asked\n" in client.stderr for client in clients), "both clients wait for a password")
    a1.stop()
    a1.start()

    def logins():
        return {(e["event_type"], e["account"], e["details"].get("reason")) for e in items(a1.cli("audit", "list", "--resource", "web1"))
                if e["event_type"].startswith("ssh_")}

    wait_until(lambda: len(logins()) == 2, "both events")
    expect(logins() == {("ssh_login_allowed", "factor", "unconfirmed"), ("ssh_keyless_refused", "ops", "unconfirmed")}, "the events", logins())
    for client in clients:
        client.communicate(b"secret\n", timeout=30)
        expect(client.returncode == OK, "the login succeeds after the restart", client.args)
