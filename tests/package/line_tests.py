"""The line that adds a host, with the packages of `./dev package --portable`. These tests run only with --portable."""

import glob
import os
from concurrent.futures import ThreadPoolExecutor

from bundle_tests import portable
from hosts import expect, init, items, wait_until
from lib import NotRun, release_program, releases

USER = "operator1"
DONE = "this host is a member of the cluster, and keyless SSH is on"
NO_SSHD = "the SSH service is not running"
RPM_DATABASE = """Name: rpm
Version: 1
Release: 1
Summary: Tells rpm what this Debian host has
License: none
{provides}
%description
%files
"""


def start_authority(t, host, packages=True):
    prepare(host)
    host.install(t.deb)
    host.run("mkdir", "/root/packages")
    for path in glob.glob(os.path.join(t.portable, "rap-[0-9]*-linux-*")):
        host.copy_in(path, "/root/packages")
    init(host, "--api", f"{host.ip}:7443", *(["--packages", "/root/packages"] if packages else []))


def prepare(host):
    host.run("sh", "-ec", f"useradd --create-home {USER}; ssh-keygen -A; systemctl start ssh")
    host.write("/etc/sudoers.d/operator", f"{USER} ALL=(ALL) NOPASSWD: ALL\n", 0o440)
    host.write("/etc/hosts", f"127.0.0.1 localhost\n{host.ip} {host.name}\n")  # The hosts have no DNS.


def new_line(authority, *options):
    return authority.rap("token", "create", "--publish-ssh", *options).json["install_command"]


def paste(host, line, user=USER):
    return host.run("sh", stdin=line, user=user, check=False, timeout=300)


def expect_refusal(done, status, text):
    expect(done.rc == status and text in done.err, f"exit {status} with {text!r}", done.rc, done.out, done.err)


def expect_member(authority, host, done):
    expect(done.rc == 0 and DONE in done.err, "the line succeeds", done.rc, done.out, done.err)
    wait_until(lambda: authority.run("rap", "grant", "create", "--node", authority.name, "--resource", host.name, "--login", USER,
                                     check=False).rc in (0, 5), f"the resource {host.name}")
    wait_until(lambda: authority.run("rap", "ssh", f"{USER}@{host.name}", "hostname", check=False).out.strip() == host.name,
               f"rap ssh {host.name} to work")


def runs(host, pattern):
    return host.run("pgrep", "-f", pattern, check=False).rc == 0


def test_the_line_explains_each_obstacle_and_continues_after_it(t):
    a1, other, web1 = t.boot("a1", "other", "web1")
    start_authority(t, a1)
    start_authority(t, other)
    prepare(web1)
    expired, line = new_line(a1, "--ttl", "1s"), new_line(a1)

    for hide, text in (("mount -t tmpfs none /run/systemd", "systemd is not running"),
                       ("mount -t tmpfs none /usr/sbin", "no OpenSSH server")):
        expect_refusal(web1.run("unshare", "--mount", "sh", stdin=f"{hide}; {line}", check=False), 1, text)

    web1.run("systemd-run", "--unit", "busy", "python3", "-c", "import fcntl, signal, socket\n"
             "lock = open('/var/lib/dpkg/lock-frontend', 'w'); fcntl.lockf(lock, fcntl.LOCK_EX)\n"
             "open('/run/locked', 'w'); signal.pause()")
    wait_until(lambda: web1.run("test", "-e", "/run/locked", check=False).rc == 0, "dpkg's lock to be held")
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(paste, web1, f"{expired} >/tmp/apt.log")
        wait_until(lambda: waiting.done() or web1.run("grep", "-q", "Waiting for cache lock", "/tmp/apt.log", check=False).rc == 0,
                   "apt to wait for the lock", 120)
        web1.run("systemctl", "stop", "busy")
        expect_refusal(waiting.result(), 4, "expired")

    web1.run("systemd-run", "--unit", "port", "python3", "-c", "import signal, socket\n"
             "s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('', 7400)); signal.pause()")
    wait_until(lambda: ":7400" in web1.run("ss", "-lun").out, "the port to be taken")
    expect_refusal(paste(web1, line), 5, "--listen")

    line += " --listen '[::]:7401'"
    web1.run("dpkg", "--unpack", web1.copy_in(portable(t, ".deb"), "/root/rap.deb"))  # an interrupted installation
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(paste, web1, line)
        wait_until(lambda: waiting.done() or items(a1.rap("node", "pending")), "the join request", 120)
        expect(not runs(web1, "rapj1_"), "no process has the token in its arguments")
        web1.run("systemctl", "stop", "port")
        web1.run("kill", "-KILL", web1.run("pgrep", "-x", "rap").out.strip())
        expect("rap node approve" in waiting.result().err, "the line says how to approve the host", waiting.result())
    request, = items(a1.rap("node", "pending"))
    a1.rap("node", "approve", request["id"], "--fingerprint", request["node_fingerprint"])
    expect_member(a1, web1, paste(web1, line))

    web1.run("sh", "-c", "rap ssh-server off; systemctl disable --now rap")
    expect_member(a1, web1, paste(web1, line))
    expect_refusal(paste(web1, new_line(other)), 5, "member of another cluster")
    web1.run("dpkg", "--remove", "rap")
    expect_refusal(paste(web1, new_line(other)), 5, "member of another cluster")
    expect(web1.run("test", "-e", "/usr/bin/rap", check=False).rc != 0, "the other cluster's line installs nothing")
    line = new_line(other, "--auto-approve") + " --again"
    for _ in range(2):  # The first run uses the token up.
        expect_member(other, web1, paste(web1, line))
    web1.run("sh", "-c", "systemctl stop rap && journalctl --sync")  # The journal is complete only now.
    expect("rapj1_" not in web1.run("journalctl", "--no-pager").out, "the token is in no log")


def pretend_version(host, version):
    host.run("sed", "-i", f"/^Package: rap$/,/^$/s/^Version: .*/Version: {version}/", "/var/lib/dpkg/status")


def test_the_line_uses_a_mirror_and_never_downgrades(t):
    a1, web1, web2 = t.boot("a1", "web1", "web2")
    start_authority(t, a1, packages=False)
    a1.run("sh", "-ec", f"""cd /root/packages; mkdir /var/lib/rap/packages; sha256sum -- * >/var/lib/rap/packages/SHA256SUMS
        systemd-run python3 -m http.server 8080 --bind {a1.ip} --directory /root/packages
        echo 'packages-url: http://{a1.ip}:8080/' >>/etc/rap/rap.yaml; systemctl restart rap; truncate --size=+1 *.deb""")
    wait_until(a1.healthy, "the authority")
    wait_until(lambda: ":8080" in a1.run("ss", "-ltn").out, "the mirror", 120)
    prepare(web1)
    prepare(web2)
    expired, line = new_line(a1, "--ttl", "1s"), new_line(a1, "--auto-approve", "--uses", "2")
    expect_refusal(paste(web1, line), 1, "but the authority expects")
    expect(web1.run("test", "-e", "/usr/bin/rap", check=False).rc != 0, "a package that the mirror changed is not installed")
    a1.run("sh", "-c", "truncate --size=-1 /root/packages/*.deb")

    def installed(host):
        return host.run("dpkg-query", "-W", "-f=${Version}", "rap").out

    expect_refusal(paste(web1, expired), 4, "expired")
    offered = installed(web1)
    pretend_version(web1, "0.0.1")
    expect_refusal(paste(web1, expired), 4, "expired")
    expect(installed(web1) == offered, "an older package is upgraded", installed(web1))
    pretend_version(web1, "99.0")
    expect_member(a1, web1, paste(web1, line))
    expect(installed(web1) == "99.0", "a newer package stays", installed(web1))

    released = glob.glob(os.path.join(os.path.dirname(release_program(releases()[-1])), f"rap_*+{t.deb.rpartition('+')[2]}"))
    if not released:
        t.skip_part("a host with the last release", "tools/build_releases has no package for this Debian version")
    web2.install([*released, t.deb][0])
    native = installed(web2)
    for _ in range(2):
        expect_member(a1, web2, paste(web2, line))
    expect(installed(web2) == native, "a native package stays", installed(web2))


def expect_login_account_refused(host, line):
    host.run("useradd", "--shell", "/bin/bash", "rap")
    done = paste(host, line, user="root")
    expect(done.rc == 1 and "the login account rap" in done.out + done.err, "a user's account does not become the service's", done)
    expect(host.run("id", "-Gn", "rap").out.split() == ["rap"], "the account gains no group")
    host.run("userdel", "rap")


def test_the_line_copes_with_a_customised_host(t):
    a1, web1 = t.boot("a1", "web1")
    start_authority(t, a1)
    prepare(web1)
    web1.write(f"/home/{USER}/.curlrc", "include\n")
    web1.write("/etc/sudoers.d/strict", "Defaults umask=077, secure_path=/usr/bin:/bin\n", 0o440)
    settings = "umask 077; export https_proxy=http://127.0.0.1:9; "
    expired, line = settings + new_line(a1, "--ttl", "1s"), settings + new_line(a1, "--auto-approve")

    for mount, text in (("mount -t tmpfs -o size=1M none /tmp", "set TMPDIR"), ("mount --bind -o ro /usr /usr", "/usr is read-only")):
        expect_refusal(web1.run("unshare", "--mount", "sh", stdin=f"{mount}; {line}", check=False), 1, text)
    expect_login_account_refused(web1, line)

    web1.run("useradd", "--shell", "/usr/sbin/nologin", "rap")  # an account that was prepared for the service
    expect_refusal(paste(web1, expired), 4, "expired")
    pretend_version(web1, "0.0.1")
    web1.run("apt-mark", "hold", "rap")
    expect_member(a1, web1, paste(web1, line))
    expect(web1.run("dpkg-query", "-W", "-f=${Version}", "rap").out == "0.0.1", "a held package stays")

    expect(NO_SSHD not in paste(web1, line).err, "a running sshd causes no warning")
    web1.run("systemctl", "stop", "ssh")
    expect(NO_SSHD in paste(web1, line).err, "the line warns of a stopped sshd")


def host_without_apt(t):
    """Returns an authority, a host that has neither apt nor sudo, and a line."""
    a1, web1 = t.boot("a1", "web1")
    start_authority(t, a1)
    prepare(web1)
    web1.run("rm", "/usr/bin/apt-get", "/usr/bin/dpkg", "/usr/bin/dpkg-query", "/usr/bin/sudo")
    return a1, web1, new_line(a1, "--auto-approve")


def test_the_line_installs_the_archive_despite_a_noexec_tmp(t):
    a1, web1, line = host_without_apt(t)
    web1.run("sh", "-ec", "rm -f /usr/bin/rpm; mount -t tmpfs -o noexec none /tmp")
    expect_login_account_refused(web1, line)
    expect_member(a1, web1, paste(web1, line, user="root"))
    for damage in ("touch /usr/lib/rap/installing", "rm /usr/bin/rap"):  # an interrupted installation, and removal
        web1.run("sh", "-c", damage)
        done = paste(web1, line, user="root")
        expect_member(a1, web1, done)
        expect("Installed" in done.out, f"the line installs again after `{damage}`", done.out)
    expect("keeping the installed" in paste(web1, line, user="root").err, "a further run installs nothing")
    expect(web1.run("sh", "-c", "ls -d /usr/lib/rap-install.* /tmp/tmp.*", check=False).out == "", "no temporary file is left")


def test_the_line_installs_the_rpm(t):
    if t.root:
        raise NotRun("a fresh system has no rpm, and test hosts cannot download it")
    a1, web1, line = host_without_apt(t)
    web1.run("ln", "-sf", "bash", "/usr/bin/sh")  # as on RHEL
    needs = a1.run("sh", "-c", "rpm -qp --requires /root/packages/*.rpm | grep -v '^rpmlib' | cut -d ' ' -f 1 | sort -u").out.split()
    web1.write("/root/host.spec", RPM_DATABASE.format(provides="\n".join(f"Provides: {need}" for need in needs)))
    web1.run("sh", "-ec", "rpmbuild -bb /root/host.spec; rpm -i /root/rpmbuild/RPMS/*/*.rpm")
    expect_login_account_refused(web1, line)
    expect_member(a1, web1, paste(web1, line, user="root"))
    web1.run("rpm", "-q", "rap")
    expect("keeping the installed" in paste(web1, line, user="root").err, "the second run installs nothing")
