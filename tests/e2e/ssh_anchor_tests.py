"""Keyless logins keep working while the cluster changes around a host's SSH trust anchor."""

import os
import shutil
import signal
import subprocess

from lib import OK, expect, has_quorum, need_root, wait_until
from services import Person, talk
from ssh_host import AnchoredHost, key_of, ssh


def start_host(env, admin, node):
    """The host's resource has the name of its node."""
    host = AnchoredHost(env, node)
    host.turn("on")
    host.publish(admin, node.name)
    return host


def expect_login(person, host, when, resource=None):
    r = ssh(person, f"dev@{resource or host.node.name}")
    expect(r.out == "dev\n", f"a login on {host.node.name} {when}", r, host.log()[-600:])


def expect_verified_login(admin, person, hosts, when):
    """A new resource needs a new lease, so the login cannot rely on an earlier configuration."""
    for host in hosts:
        expect(f"--anchor {host.anchor} " in host.drop_in.read_text(), "the key command has an anchor", host.drop_in.read_text())
        host.publish(admin, resource := "-".join([host.node.name, *when.split()]))
        expect_login(person, host, when, resource)


def expect_on_fails(host, text, *options):
    def files():
        return host.anchor.read_bytes(), host.anchor.stat().st_mode, host.drop_in.read_bytes(), os.readlink(f"{host.node.dir}/ssh-server")
    before = files()
    done = host.rap("ssh-server", "on", *options, "--config", host.config)
    expect(done.returncode != OK and text in done.stderr, f"`on` fails and names {text}", done)
    expect(files() == before, "a failed `on` changes nothing", done)


def rotate_root(admin, owner, phase):
    """The command refuses a phase until every node has completed the previous one."""
    def accepted():
        r = admin.cli("trust", "rotate", phase, "--owner-dir", owner, "--yes")
        expect(r.rc == OK, phase, r)
        return True
    wait_until(accepted, f"the nodes to be ready for {phase}")


def wait_for_epoch(node, admin):
    wait_until(lambda: node.get("/v1/config")["epoch"] == admin.status()["epoch"] and node.is_ready(), f"{node.name} to follow the new epoch")


def test_the_ssh_anchor_follows_a_root_rotation_and_doctor_names_each_repair(env):
    need_root()
    c = env.new_cluster()
    a1 = c.add("a1")
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1")
    host = AnchoredHost(env, a1)
    host.turn("on")
    host.turn("on")
    ana = Person(env, "ana", a1.start()).log_in(a1)
    expect_verified_login(a1, ana, [host], "after the first start")
    host.expect_doctor("ok")
    for phase in ("prepare", "activate", "retire"):
        rotate_root(a1, c.owner_dir(), phase)
        expect_verified_login(a1, ana, [host], f"after {phase}")
    host.expect_doctor("ssh_anchor_outdated")

    config = host.config.read_text()
    host.config.write_text("PubkeyAuthentication no\n" + config)
    expect_on_fails(host, "PubkeyAuthentication")
    host.config.write_text(config)
    host.turn("on")
    host.expect_doctor("ok")

    for damage in (lambda: host.anchor.write_bytes(b"damaged"), lambda: host.anchor.chmod(0o646)):
        damage()
        host.expect_doctor("ssh_anchor_broken")
        expect_on_fails(host, "--new-anchor")
        host.turn("on", "--new-anchor")
        host.expect_doctor("ok")
    for state, damage in (("deleted", host.anchor.unlink), ("empty", lambda: host.anchor.write_bytes(b"")),
                          ("private", lambda: host.anchor.chmod(0o600))):
        damage()
        host.expect_doctor("ssh_anchor_broken")
        host.turn("on")
        expect_verified_login(a1, ana, [host], f"after the anchor was {state}")

    host.write("sshd_config.d/earlier.conf", "Match All\nAuthorizedKeysCommandUser daemon\n")
    expect("sets AuthorizedKeysCommandUser" in (done := host.rap("doctor")).stdout, "the doctor notices another account", done)
    host.turn("on")
    host.drop_in.write_text(host.drop_in.read_text().replace("AuthorizedKeysCommandUser daemon", 'authorizedkeyscommanduser\t= "daemon"'))
    expect_verified_login(a1, ana, [host], "under another account")
    host.turn("off")
    expect(not host.anchor.exists(), "`off` removes the anchor")


def test_keyless_ssh_works_after_every_authority_is_replaced_and_without_a_quorum(env):
    need_root()
    c = env.cluster(authorities=1, nodes=2)
    ana = Person(env, "ana", c.n2).log_in(c.a1)
    host = start_host(env, c.a1, c.n1)
    for name in ("a2", "a3"):
        c.promote(c.enroll(name))
    c.a2.ok("authority", "remove", "a1", "--force", "--yes")
    c.settle([c.a2, c.a3])
    c.a1.kill9()
    expect_verified_login(c.a2, ana, [host], "with new authorities")
    host.expect_doctor("ssh_anchor_outdated")

    shell = ana.start("ssh", "dev@n1", "cat")
    expect(talk(shell) == b"hello\n", "a shell opens")
    c.a3.stop()
    wait_until(lambda: not has_quorum(c.a2.status()), "the quorum to be lost")
    expect_login(ana, host, "without a quorum")
    c.a2.stop()
    c.n1.stop()
    c.n1.start(wait=False)
    expect(talk(shell) == b"hello\n", "the shell survives a restart")
    expect_login(ana, host, "after a restart without any authority")
    host.turn("on")
    expect_login(ana, host, "after `on` without any authority")


def test_keyless_ssh_works_after_root_rotations_a_recovery_and_a_restore(env):
    """The anchors of a1 and n1 stay at the first root. That of n2 follows each phase, and is newer than the backup."""
    need_root()
    c = env.cluster(authorities=3, nodes=2)
    a1, backup = c.a1, f"{env.folder}/backup"
    owner = shutil.copytree(c.owner_dir(), f"{env.folder}/owner")
    ana = Person(env, "ana", c.n1).log_in(a1)
    hosts = [start_host(env, a1, node) for node in (a1, c.n1, c.n2)]
    for step, phase in enumerate(("prepare", "rollback", *2 * ("prepare", "activate", "retire"))):
        rotate_root(a1, owner, phase)
        expect_verified_login(a1, ana, hosts, f"after {phase} in step {step}")
        hosts[2].turn("on")

    c.settle()
    for authority in (c.a2, c.a3, a1):
        authority.stop()
    a1.ok("authority", "recover", "--owner-dir", owner, "--yes")
    a1.start()
    for host in hosts:
        wait_for_epoch(host.node, a1)
    expect_verified_login(a1, ana, hosts, "after a recovery")

    for name in ("a2", "a3"):
        a1.ok("authority", "remove", name, "--yes")
    a1.ok("authority", "backup", backup)
    expect_verified_login(a1, ana, hosts[2:], "after the backup")
    hosts[2].turn("on")
    a1.stop()
    shutil.rmtree(a1.dir)
    done = hosts[0].rap("authority", "restore", backup, "--as", "a1", "--listen", a1.address, "--owner-dir", owner, "--yes")
    expect(done.returncode == OK, "the restore", done)
    hosts[0].use_node(a1)
    hosts[0].turn("on", "--new-anchor")  # The lost data directory had the mark of keyless SSH and the earlier roots.
    a1.start()
    for host in hosts:
        wait_for_epoch(host.node, a1)
    expect_verified_login(a1, ana, hosts, "after a restore")


def test_keyless_ssh_works_after_join_with_ssh_and_after_joining_again(env):
    need_root()
    c = env.cluster(authorities=1, nodes=0)
    ana, n1 = Person(env, "ana", c.a1).log_in(c.a1), c.add("n1")
    os.mkdir(n1.dir)
    host = AnchoredHost(env, n1)
    os.mkdir(etc := f"{host.dir}/etc")  # `rap join` has no option --config.
    os.symlink(host.config, f"{etc}/sshd_config")
    subprocess.run([*host.inside, "mount", "--bind", etc, "/etc/ssh"], check=True)

    def join(option):
        done = host.rap(*n1.join_args(c.token("--auto-approve")[0], option))
        expect(done.returncode == OK and "anchor" not in done.stderr, f"rap join {option}", done)
        n1.start().wait_healthy(c.a1)
    join("--ssh")
    wait_until(lambda: host.log().count("Server listening") == 2, "sshd to read its configuration again")
    expect_verified_login(c.a1, ana, [host], "after joining")
    former = host.anchor.read_bytes()
    n1.stop()
    c.a1.ok("node", "revoke", "n1", "--reason", "cloned", "--yes")
    c.a1.ok("node", "remove", "n1", "--yes")
    for phase in ("prepare", "activate", "retire"):
        rotate_root(c.a1, c.owner_dir(), phase)
    join("--again")
    expect_verified_login(c.a1, ana, [host], "after joining again")
    host.expect_doctor("ok")

    host.anchor.write_bytes(former)  # as if the daemon had changed its membership without root
    r = ssh(ana, "dev@n1-after-joining-again")
    expect(r.rc == 255 and "Permission denied" in r.err, "the anchor of another node refuses the login", r)
    host.expect_doctor("ssh_anchor_broken")
    expect_on_fails(host, "--new-anchor")


def test_joining_again_keeps_the_anchor_of_another_node_on_the_host(env):
    need_root()
    c = env.cluster(authorities=1, nodes=2)
    ana, host = Person(env, "ana", c.a1).log_in(c.a1), AnchoredHost(env, c.n1)
    host.turn("on")
    host.use_node(c.n2)
    host.turn("on")
    host.use_node(c.n1)
    expect(c.n1.status()["keyless_ssh"] == "off", "the first node no longer serves keyless SSH", c.n1.status())
    expect("asks another node" in (done := host.rap("doctor")).stdout, "its doctor names the cause", done)
    c.n1.stop()
    c.a1.ok("node", "revoke", "n1", "--reason", "cloned", "--yes")
    c.a1.ok("node", "remove", "n1", "--yes")
    expect((done := host.rap(*c.n1.join_args(c.token("--auto-approve")[0], "--again"))).returncode == OK, "rap join --again", done)
    host.use_node(c.n2)
    expect_verified_login(c.a1, ana, [host], "afterwards")


def test_keyless_ssh_works_on_both_sides_of_a_split(env):
    need_root()
    c, new = env.cluster(authorities=1, nodes=3), env.new_cluster("site-b")
    ana = Person(env, "ana", c.a1).log_in(c.a1)
    moved, staying = (start_host(env, c.a1, node) for node in (c.n2, c.n3))
    seed = new.nodes["a1"] = new.add("n1")
    seed.ok("init", "--cluster", "site-b", "--listen", seed.address, "--name", "n1")
    seed.start()
    as_owner, report = ("--owner-dir", c.owner_dir(), "--yes"), f"{env.folder}/report"
    c.a1.ok("split", "begin", "--name", "site-b", "--new-root", f"{new.owner_dir()}/root.crt", "--seed", "n1", "--node", "n2", *as_owner)
    new.promote(new.enroll("n2"))
    expect_verified_login(c.a1, ana, [moved, staying], "during a split")

    def finished():
        new.n2.ok("split", "report", "--out", report, "--owner-dir", new.owner_dir())
        return c.a1.ok("split", "finish", "site-b", "--report", report, "--drop-resources", *as_owner)
    wait_until(finished, "the new cluster to stand alone")
    expect_verified_login(c.a1, ana, [staying], "after a split")
    moved.use_node(new.n2)
    moved.turn("on")
    expect_verified_login(seed, Person(env, "ana", seed).log_in(seed), [moved], "in the new cluster")
    for host in (moved, staying):
        host.expect_doctor("ok")


def test_a_host_without_an_ssh_anchor_refuses_keyless_logins_until_it_is_turned_on(env):
    need_root()
    c = env.cluster(authorities=1, nodes=0, run_args=("--agent-heartbeat", "200ms"))
    a1, fix = c.a1, "sudo rap ssh-server on"
    ana, host = Person(env, "ana", a1).log_in(a1), AnchoredHost(env, a1)
    host.turn("on")
    host.publish(a1, "a1")
    host.anchor.unlink()
    host.drop_in.write_text(host.drop_in.read_text().replace(f" --anchor {host.anchor}", ""))  # as 0.3.0 has written it
    starts = host.log().count("Server listening")
    host.process.send_signal(signal.SIGHUP)
    wait_until(lambda: host.log().count("Server listening") > starts, "sshd to read its configuration again")

    r = ssh(ana, "dev@a1")
    expect(r.rc == 255 and "Permission denied" in r.err and fix in r.err, "the login is refused, and rap ssh names the command", r)
    done = host.rap("ssh-server", "keys", "dev", *subprocess.check_output(["ssh-keygen", "-yf", key_of(ana)], text=True).split()[:2])
    expect(f"no SSH trust anchor; run `{fix}`" in done.stderr, "so does the key command's line in the system log", done)
    host.expect_doctor("ssh_anchor_missing")
    expect(fix in str(checks := a1.ok("access", "explain", "ana", "a1")["checks"]), "so does the explanation", checks)
    wait_until(lambda: fix in (a1.ok("resource", "show", "a1")["problem"] or ""), "the resource to name the command")

    host.install(env.release("81deef378"))
    expect((r := ssh(ana, "dev@a1")).rc == 255, "the key command of 0.4.0 admits no login either", r)
    host.install(env.rap)
    host.turn("on")
    expect_verified_login(a1, ana, [host], "with an anchor")
    wait_until(lambda: a1.ok("resource", "show", "a1")["problem"] is None, "the resource to have no problem")
