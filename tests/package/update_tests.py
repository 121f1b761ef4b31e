"""Releases update the programs of a host, through the privileged updater: docs/reference/releases.md#the-hosts-programs."""

import glob
import os
import re
import subprocess
import tarfile

from hosts import expect, init, join, newest_deb, token, wait_until

PROGRAMS = "/var/lib/rap.programs"
BUILD_LINE = re.compile(rb"(rap-build: number=)(\d{14})( version=)\d")
HELPERS = ("rap-net", "rap-workload", "rap-update", "rap-accounts", "names-enable")
METRICS = "metrics: 127.0.0.1:9464\n"
ROLLOUT_S = 240
# Connects to the socket $1 of type $2, and prints the program of the process that systemd starts for the unit $3.
PROGRAM_BEHIND_SOCKET = r"""
use Socket; socket(S, AF_UNIX, $ARGV[1], 0) && connect(S, pack_sockaddr_un($ARGV[0])) or die $!;
for (1..300) {
    for my $pid (`systemctl show -p MainPID --value '$ARGV[2]'`) {
        chomp $pid;
        my $program = $pid ? readlink "/proc/$pid/exe" : "";
        if ($program =~ /^$ARGV[3]/) { print $program; exit }
    }
    select undef, undef, undef, 0.1;
}
exit 1"""


def raise_version(tree, major):
    """Makes every program below `tree` a later build, of the version MAJOR.x."""
    for path in glob.glob(f"{tree}/**/bin/rap", recursive=True) + glob.glob(f"{tree}/**/lib/rap/*", recursive=True):
        if os.path.isfile(path):
            with open(path, "r+b") as f:
                code = BUILD_LINE.sub(lambda m: b"%s%d%s%d" % (m[1], int(m[2]) + major, m[3], major), f.read())
                f.seek(0)
                f.write(code)


def later_deb(t, deb, major):
    tree = os.path.join(t.folder, f"{major}-{os.path.basename(deb)}.tree")
    subprocess.run(["dpkg-deb", "-R", deb, tree], check=True)
    raise_version(tree, major)
    subprocess.run(["dpkg-deb", "-Znone", "-b", tree, tree.removesuffix(".tree")], check=True, capture_output=True)
    return tree.removesuffix(".tree")


def later_bundle(t, bundle, major):
    tree = os.path.join(t.folder, f"bundle-{major}")
    with tarfile.open(bundle) as tar:
        tar.extractall(tree)
    raise_version(tree, major)
    with tarfile.open(tree + ".tar.gz", "w:gz", compresslevel=1) as tar:
        for top in os.listdir(tree):
            tar.add(os.path.join(tree, top), top)
    return tree + ".tar.gz"


def register_key(a1, *more):
    a1.rap("release", "keys", "--name", a1.rap("release", "keys", "--new", "/root/release.key").json["key"], *more)


def finish_rollout(a1, *command):
    a1.rap("rollout", *command)
    wait_until(lambda: (a1.rap("rollout", "show", check=False).json or {}).get("status") == "done", "the rollout", ROLLOUT_S)


def roll_out(a1, version, *files):
    files = [a1.copy_in(path, f"/root/{os.path.basename(path)}") for path in files]
    a1.rap("release", "sign", f"/root/{version}.release", *files, "--key", "/root/release.key", "--version", version)
    a1.rap("release", "add", f"/root/{version}.release", *files)
    finish_rollout(a1, "start", version, "--watch", "1s")


def status(host):
    return host.rap("status", check=False).json or {}


def programs_behind(host):
    """The metric rap_release_programs_behind. The host's rap.yaml must have METRICS."""
    answer = host.run("bash", "-c", r'exec 3<>/dev/tcp/127.0.0.1/9464; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3')
    return int(re.search(r"^rap_release_programs_behind (\d+)$", answer.out, re.M)[1])


def expect_programs(host, major, helpers=HELPERS):
    wait_until(lambda: host.run("rap", "--version").out.startswith(f"rap {major}."), f"the command to be version {major}", 60)
    for name in helpers:
        expect(host.run(f"/usr/lib/rap/{name}", "--version").out.startswith(f"{major}."), "the helper follows", name, major)
    wait_until(lambda: "programs_error" not in status(host), "the node to notice")
    now = status(host)
    expect(now["programs_release"] == now["release"], "the status shows the programs", now)
    expect("package_behind" not in host.run("rap", "doctor", check=False).out, "the doctor has no warning")


def expect_started_from(host, folder, sockets):
    for path, kind, unit in sockets:
        host.run("perl", "-e", PROGRAM_BEHIND_SOCKET, path, kind, unit, folder)


def expect_accounts_helper_from(host, folder):
    if host.run("test", "-x", "/usr/sbin/sshd", check=False).rc == 0:
        wait_until(lambda: host.run("sh", "-c", "readlink /proc/$(systemctl show -p MainPID --value rap-accounts)/exe").out.startswith(folder),
                   f"rap-accounts to run from {folder}")


def workload_pid(host, name):
    host.write(f"/root/{name}.yaml", f"name: {name}\nrun: sleep 1000\nnodes: [{host.name}]\n")
    host.rap("workload", "apply", f"/root/{name}.yaml")
    return wait_until(lambda: [i["pid"] for i in host.rap("workload", "show", name).json["instances"] if i["state"] == "running"],
                      f"{name} to run")[0]


def forward_and_back(t, a1, later_files, workers=()):
    sockets = [("/run/rap-net.sock", 5, "rap-net@*"), ("/run/rap-workload", 5, "rap-workload@*")]
    sockets += [(f"/run/rap-workspace/{kind}", 1, f"rap-{kind}-worker@*") for kind in workers]
    helpers = (*HELPERS, *(f"{kind}-worker" for kind in workers))
    init(a1)
    register_key(a1)
    pid = workload_pid(a1, "early")
    roll_out(a1, "1.0", *later_files(1))
    expect_programs(a1, 1, helpers)
    expect_started_from(a1, PROGRAMS, sockets)
    for kind in workers:
        a1.rap("workspace", "open", "a1", kind)
        wait_until(lambda kind=kind: a1.rap("workspace", "report", "a1", "--kind", kind).json["decision"] == "enabled",
                   "the release's worker to pass its checks")
    expect(status(a1)["programs_version"] == "1.0", "the status names the release", status(a1))
    launcher = a1.run("sh", "-c", "readlink /proc/$(systemctl show -p MainPID --value rap)/exe").out
    expect(launcher == "/usr/bin/rap\n", "the launcher is the package's", launcher)
    if a1.run("test", "-x", "/usr/sbin/sshd", check=False).rc == 0:
        a1.run("sh", "-c", "ssh-keygen -A && systemctl restart ssh")
        config = a1.run("cat", a1.rap("ssh-server", "on", "--accounts", "on").json["file"]).out
        expect("/usr/bin/rap ssh-server keys" in config, "sshd gets a path that stays valid", config)
    else:
        t.skip_part("sshd", "openssh-server is not installed on the test hosts")
    for attempt in (f"touch {PROGRAMS}/new", f"mv {PROGRAMS} {PROGRAMS}.old", f": >>{PROGRAMS}/anchor",
                    f"touch {PROGRAMS}/current/bin/new"):
        expect(a1.run("sh", "-c", attempt, user="rap", check=False).rc != 0, "the daemon's user changes nothing", attempt)
    expect(a1.run("stat", "-c", "%U %a", "/run/rap-update").out == "rap 600\n", "only that user reaches the updater")

    finish_rollout(a1, "back")
    expect_programs(a1, 0, helpers)
    expect_started_from(a1, "/usr/lib/rap/", sockets[:1])
    expect_accounts_helper_from(a1, "/usr/lib/rap/")
    finish_rollout(a1, "start", "1.0", "--watch", "1s")
    roll_out(a1, "2.0", *later_files(2))
    expect_programs(a1, 2, helpers)
    expect_accounts_helper_from(a1, PROGRAMS)
    finish_rollout(a1, "back")
    expect_programs(a1, 1, helpers)
    expect(workload_pid(a1, "early") == pid, "the workload kept running")


def test_a_release_updates_the_programs_of_the_native_package(t):
    a1, = t.boot("a1")
    # A fresh system lacks the libraries of rap-workspace, and test hosts cannot download them.
    debs = [t.deb] + ([] if t.root else [newest_deb(os.path.dirname(t.deb), "rap-workspace")])
    for deb in debs:
        a1.install(deb)
    forward_and_back(t, a1, lambda major: [later_deb(t, deb, major) for deb in debs], () if t.root else ("vnc",))
    a1.run("apt-get", "-q", "-y", "remove", "rap")
    expect(a1.run("ls", PROGRAMS).out.split() == ["anchor", "lock", "ssh-anchor"], "a removal leaves no release")


def test_a_release_is_reported_as_behind_and_gives_the_daemon_no_way_to_root(t):
    a1, = t.boot("a1")
    a1.install(t.deb)
    a1.write("/etc/rap/rap.yaml", METRICS)
    init(a1)
    register_key(a1)
    expect(programs_behind(a1) == 0, "the package's programs match its daemon")
    a1.run("systemctl", "mask", "--now", "rap-update.socket")
    roll_out(a1, "1.0", later_deb(t, t.deb, 1))
    wait_until(lambda: programs_behind(a1) == 1, "the metric to show the masked updater")
    a1.run("systemctl", "unmask", "rap-update.socket")
    a1.run("systemctl", "start", "rap-update.socket")
    expect_programs(a1, 1)
    expect(programs_behind(a1) == 0, "the metric follows the programs")

    a1.run("chmod", "a-x", f"{PROGRAMS}/current/bin/rap")
    fallback = a1.run("rap", "--version")
    expect(fallback.out.startswith("rap 0.") and "Permission denied" in fallback.err, "the package's program warns", fallback)
    wait_until(lambda: "not executable" in status(a1).get("programs_error", ""), "the node to report the mode")
    expect(status(a1)["programs_version"].startswith("0."), "the status has the version that runs", status(a1))
    a1.run("chmod", "a+x", f"{PROGRAMS}/current/bin/rap")
    expect_programs(a1, 1)

    # The command waits for its token, while the shell prints which file it runs.
    program = a1.run("bash", "-c", 'mkfifo /root/fifo; rap join --token-file /root/fifo --role agent --role run & '
                                   'exec 3>/root/fifo; readlink /proc/$!/exe; kill $!').out
    expect(program.startswith(PROGRAMS), "only the launcher stays in the package", program)

    owner, = a1.run("sh", "-c", "echo /var/lib/rap/owner/*").out.split()
    a1.run("sh", "-ec", f"mv {owner} {owner}.real; mkdir {owner}; ln -s {owner}.real/root.key {owner}.real/root.crt {owner}", user="rap")
    refusal = a1.rap("trust", "rotate", "prepare", "--yes", check=False)
    expect(refusal.rc != 0 and "does not belong to root" in refusal.out + refusal.err, "a replaced owner directory is refused", refusal)
    refusal = a1.run("sh", "-c", f"cd /var/lib && rap trust rotate prepare --yes --owner-dir {os.path.relpath(owner, '/var/lib')}", check=False)
    expect(refusal.rc != 0 and "does not belong to root" in refusal.out + refusal.err, "also by a relative path", refusal)
    keys = a1.run("find", "/var/lib/rap/owner", "-name", "root.key", "-type", "f", "!", "-user", "root").out
    expect(keys == "", "the daemon's user gets no root key", keys)
    a1.run("sh", "-ec", f"rm -r {owner}; mv {owner}.real {owner}")
    a1.rap("trust", "rotate", "prepare", "--yes")

    a1.run("systemctl", "stop", "rap")
    a1.run("systemd-run", "--unit=by-hand", "--working-directory=/var/lib/rap", "rap", "agent", "run", "--data-dir", ".",
           "--metrics", "127.0.0.1:80")
    wait_until(lambda: status(a1).get("version", "").startswith("1."), "the release to run in the foreground")
    users = a1.run("sh", "-c", "for pid in $(cat /sys/fs/cgroup/system.slice/by-hand.service/cgroup.procs); do "
                               "sed -n 's/^Uid:.//p' /proc/$pid/status; done").out.split()
    expect(set(users) == {a1.run("id", "-u", "rap").out.strip()}, "root does not run the daemon's files", users)
    wait_until(lambda: a1.run("bash", "-c", ": </dev/tcp/127.0.0.1/80", check=False).rc == 0, "a port below 1024 to open")


def test_a_release_key_change_reaches_the_updater_of_a_host_without_releases(t):
    a1, n1 = t.boot("a1", "n1")
    for host in (a1, n1):
        host.install(t.deb)
    init(a1)
    join(n1, token(a1, "--auto-approve"))
    for change in (lambda: register_key(a1), lambda: a1.rap("release", "keys", "--none")):
        before = n1.run("sha256sum", f"{PROGRAMS}/anchor").out
        change()
        wait_until(lambda before=before: n1.run("sha256sum", f"{PROGRAMS}/anchor").out != before, "n1's updater to note the list of keys")


def test_a_release_updates_the_programs_of_the_portable_package(t):
    a1, = t.boot("a1")
    arch = a1.run("dpkg", "--print-architecture").out.strip()
    bundle = max(glob.glob(os.path.join(t.portable, f"rap-*-linux-{arch}.tar.gz")), key=os.path.getmtime)
    a1.install(bundle.removesuffix(".tar.gz") + ".deb")
    forward_and_back(t, a1, lambda major: [later_bundle(t, bundle, major)])


def test_a_release_updates_a_host_once_root_has_anchored_it(t):
    a1, n1 = hosts = t.boot("a1", "n1")
    for host in hosts:
        host.install(t.deb)
    init(a1)
    text = token(a1, "--auto-approve")
    join(n1, text)
    n1.run("rm", f"{PROGRAMS}/anchor")  # as on a host that joined before 0.3.0
    register_key(a1)
    roll_out(a1, "1.0", later_deb(t, t.deb, 1))

    def reports(cause):
        wait_until(lambda: cause in status(n1).get("programs_error", ""), f"n1 to report: {cause}", 60)
        wait_until(lambda: any(cause in (n["detail"] or "") for n in a1.rap("rollout", "show").json["nodes"]),
                   "the rollout to show it")
    reports("no trust anchor")
    expect("no trust anchor" in n1.run("rap", "doctor", check=False).out, "the doctor gives the cause")
    wait_until(lambda: "programs_behind" in a1.rap("alert", "list").out, "an alert", 120)
    n1.run("systemctl", "mask", "--now", "rap-update.socket")
    join(n1, text, "--if-needed")
    reports("masked")
    expect(n1.run("rap", "--version").out.startswith("rap 0."), "root has opted out")
    n1.run("systemctl", "unmask", "rap-update.socket")
    n1.run("systemctl", "start", "rap-update.socket")
    expect_programs(n1, 1)
    n1.run("dpkg", "-i", n1.copy_in(later_deb(t, t.deb, 2), "/root/later.deb"))  # apt would see the same package version
    expect_programs(n1, 2)
    wait_until(lambda: n1.run("test", "-L", f"{PROGRAMS}/current", check=False).rc == 1, "the newer package to win")


def test_a_release_updates_a_host_after_a_root_rotation_and_after_a_restore(t):
    a1, spare = t.boot("a1", "spare")
    for host in (a1, spare):
        host.install(t.deb)
    owner = ("--owner-dir", "/root/owner")
    init(a1, *owner)
    register_key(a1, *owner)
    a1.rap("trust", "rotate", "prepare", "--yes", *owner)
    wait_until(lambda: a1.rap("trust", "rotate", "activate", "--yes", *owner, check=False).rc == 0, "the new root to be active")
    a1.rap("authority", "backup", "/root/backup")
    later = later_deb(t, t.deb, 1)
    roll_out(a1, "1.0", later)
    expect_programs(a1, 1)

    subprocess.run(["cp", "-a", *(f"/proc/{a1.pid}/root/root/{name}" for name in ("owner", "backup", "release.key")),
                    f"/proc/{spare.pid}/root/root"], check=True)
    a1.power_off()
    spare.rap("authority", "restore", "/root/backup", "--listen", f"{spare.ip}:7400", "--as", "a1", "--yes", *owner)
    spare.run("systemctl", "enable", "--now", "rap")
    wait_until(spare.healthy, "the restored authority")
    roll_out(spare, "1.0", later)
    expect_programs(spare, 1)
