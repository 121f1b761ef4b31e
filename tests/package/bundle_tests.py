"""The bundle for any Linux, installed by its script, as a .deb and as an .rpm. These tests run only with --portable."""

import contextlib
import glob
import os
import re
import shutil
import subprocess

from hosts import DATA, HERE, expect, in_parallel, init, join, reboot, token, wait_until
from firewalls import RELOAD, expect_runtime_rule_kept, firewalld_rules, has_zone, start_firewalld
from lib import NotRun

CONFIG = "/etc/rap/rap.yaml"
METRICS = "metrics: 127.0.0.1:9464\n"
ENABLED = ("rap-net.socket", "rap-names-enable.socket", "rap-enrol.service")
RPM = ("rpm", "--dbpath", "/var/lib/rpm", "--nodeps")  # Debian's packages are not in rpm's database.


def portable(t, ending):
    arch = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    found = glob.glob(os.path.join(t.portable, f"rap-*-linux-{arch}{ending}"))
    expect(len(found) == 1, f"`./dev package --portable {arch}` has made one {ending} file", found)
    return os.path.abspath(found[0])


def later_rpm(t):
    """Returns an .rpm of the same programs with a higher version."""
    archive = os.path.join(t.folder, "rap-99.0-linux-" + portable(t, ".tar.gz").rpartition("-")[2])
    shutil.copy(portable(t, ".tar.gz"), archive)
    subprocess.run([os.path.join(HERE, "../../packaging/portable/packages"), archive], check=True, capture_output=True)
    return archive.removesuffix(".tar.gz") + ".rpm"


def unpack(t, host):
    host.copy_in(portable(t, ".tar.gz"), "/root/bundle.tar.gz")
    host.run("sh", "-ec", "umask 077; mkdir /root/bundle; tar -C /root/bundle --strip-components=1 --no-same-permissions "
             "-xzf /root/bundle.tar.gz")


def exists(host, path):
    return host.run("test", "-e", path, check=False).rc == 0


def node_pid(host):
    return host.run("systemctl", "show", "-p", "MainPID", "--value", "rap").out.strip()


def node_id(host):
    wait_until(host.healthy, f"{host.name} to be healthy")
    return host.rap("status").json["node_id"]


def unit_states(host):
    return host.run("systemctl", "is-enabled", *ENABLED, check=False).out.split()


def runs_bundled_libraries(host):
    return "/usr/lib/rap/lib/libgnutls" in host.run("cat", f"/proc/{node_pid(host)}/maps").out


def start_workload(host):
    """Returns the pid of a workload on this authority."""
    host.write("/root/idle.yaml", "name: idle\nnodes: all\nrun: [/bin/sleep, infinity]\n")
    host.rap("workload", "apply", "/root/idle.yaml")
    return wait_until(lambda: [instance["pid"] for instance in host.rap("workload", "show", "idle").json["instances"]
                               if instance["state"] == "running"], "the workload to run")[0]


def expect_only_data_left(host):
    expect(host.run("pgrep", "^rap", check=False).rc != 0, f"nothing runs on {host.name}", host.run("ps", "ax").out)
    left = host.run("find", "/usr", "-regex", r".*/\(libnss_\|_\|[0-9]+-\)?rap\([-@.].*\)?").out
    expect(left == "", f"no file is left in /usr of {host.name}", left)
    links = host.run("find", "/etc/systemd/system", "-name", "rap-*").out
    expect(links == "", "no helper unit is enabled", links)
    expect(exists(host, f"{DATA}/member/node.key"), "the data is kept")


def test_portable_script_and_deb_make_a_cluster(t):
    a1, n1 = t.boot("a1", "n1")
    unpack(t, a1)
    a1.run("sh", "-ec", "mkdir /usr/lib/rap; cd /usr/lib/rap; touch installing rap-net; echo $PWD/rap-net >installed-files")
    a1.run("/root/bundle/install", "--remove")
    expect(not exists(a1, "/usr/lib/rap"), "an interrupted installation can be removed")
    in_parallel(2, (lambda: a1.run("/root/bundle/install"), lambda: n1.install(portable(t, ".deb"))), lambda step: step())
    for host in a1, n1:
        expect(unit_states(host) == ["enabled"] * len(ENABLED), "the helper units are enabled", unit_states(host))
        host.run("systemctl", "is-active", "rap-net.socket")
        expect(node_pid(host) == "0", "no node starts by itself")
        expect(host.run("stat", "-c", "%a %U %G", f"{DATA}-workloads").out == "2751 rap-workload rap\n", "the workloads' directory")
        module = host.run("python3", "-c", "import ctypes; ctypes.CDLL('libnss_rap.so.2')", check=False)
        expect(module.rc == 0, "the C library finds the NSS module", module)
        host.write(CONFIG, METRICS)
    init(a1)
    workload = start_workload(a1)
    expect("/usr/lib/rap" not in a1.run("cat", f"/proc/{workload}/maps", f"/proc/{workload}/environ").out,
           "a workload does not inherit the bundle's libraries")
    join(n1, token(a1, "--auto-approve", "--from", "10.77.0.0/16"))
    expect(runs_bundled_libraries(a1) and runs_bundled_libraries(n1), "both nodes use the bundle's libraries")
    n1.run("/usr/lib/rap/rap-net", "--release-kill-switch")

    a1.rap("resource", "create", "numbers", "--node", "n1", "--protocol", "tcp", "--target", "127.0.0.1:9464", "--allow-local", "on")
    a1.run("rap", "login", "--code", a1.rap("user", "create", "ana", "--grant", "numbers").json["code"])
    answer = a1.run("rap", "connect", "numbers", "--", "bash", "-c",
                    r'exec 3<>/dev/tcp/{host}/{port}; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3')
    expect("rap_" in answer.out, "a TCP session reaches the other node", answer)

    # A second run is an upgrade. It also deletes a file that only the previous version had.
    a1.run("sh", "-ec", "touch /usr/lib/rap/lib/libold.so; echo /usr/lib/rap/lib/libold.so >>/usr/lib/rap/installed-files")
    a1.run("systemctl", "disable", "rap-enrol.service")
    before = node_pid(a1)
    a1.run("sh", "-ec", "cd /root; CDPATH=. bundle/install")
    expect(node_pid(a1) not in ("0", before), "the node is restarted")
    expect(exists(a1, f"/proc/{workload}"), "the workload is not")
    expect(a1.run("cat", CONFIG).out == METRICS and unit_states(a1)[-1] == "disabled", "the administrator's settings are kept")
    expect(not exists(a1, "/usr/lib/rap/lib/libold.so"), "an obsolete file is deleted")
    unpack(t, n1)
    refused = n1.run("/root/bundle/install", check=False)
    expect(refused.rc == 1 and "package manager" in refused.err, "the script does not overwrite a package", refused)

    for host in reboot(a1, n1):
        wait_until(host.healthy, f"{host.name} to be healthy after its boot")
    a1.run("/root/bundle/install", "--remove")
    n1.run("apt-get", "-q", "-y", "remove", "rap")
    for host in a1, n1:
        expect_only_data_left(host)
    n1.run("apt-get", "-q", "-y", "purge", "rap")
    expect(not exists(n1, DATA), "a purge deletes an ordinary node's data")


def test_portable_and_native_deb_replace_each_other(t):
    a1, = t.boot("a1")
    a1.install(t.deb)
    a1.write(CONFIG, METRICS)
    init(a1)
    identity = node_id(a1)
    for deb in portable(t, ".deb"), t.deb, portable(t, ".deb"):
        a1.run("apt-get", "-q", "-y", "--allow-downgrades", "install", a1.copy_in(deb, "/root/other.deb"))
        expect(node_id(a1) == identity and a1.run("cat", CONFIG).out == METRICS, "the node keeps its identity and configuration")
        expect(runs_bundled_libraries(a1) == (deb != t.deb), f"the node runs from {deb}")
        expect(unit_states(a1) == ["enabled"] * len(ENABLED), "the helper units stay enabled", unit_states(a1))
        changed = a1.run("dpkg", "--verify", "rap").out
        expect(changed.split()[-1:] == [CONFIG] and changed.count("\n") == 1, "no file is lost", changed)
    a1.run("apt-get", "-q", "-y", "remove", "rap")
    a1.install(t.deb)
    expect(unit_states(a1) == ["enabled"] * len(ENABLED), "a native package after a removal enables the units", unit_states(a1))
    reboot(a1)
    expect(node_id(a1) == identity, "the node starts with the host")


@contextlib.contextmanager
def disk_of(host):
    """Yields a function that runs `rpm --root` on the files of a host that is switched off, and then boots the host."""
    host.shut_down()
    script = """mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/up,workdir=$2/work" "$2/root"
                mount -t proc proc "$2/root/proc"
                mount -t tmpfs none "$2/root/dev"
                mknod -m 666 "$2/root/dev/null" c 1 3
                shift 2
                exec "$@" """

    def rpm(*args):
        done = subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "sh", "-ec", script, "-", host.root, host.upper,
                               *RPM, "--root", f"{host.upper}/root", *args], capture_output=True, text=True, check=False)
        expect(done.returncode == 0 and "scriptlet failed" not in done.stderr, f"rpm {args}", done.stdout, done.stderr)
        return done.stdout
    yield rpm
    host.start()
    host.wait_up()


def test_portable_rpm_installs_upgrades_and_erases_under_another_root(t):
    a1, = t.boot("a1")
    with disk_of(a1) as rpm:
        rpm("--install", portable(t, ".rpm"))
    expect(unit_states(a1) == ["enabled"] * len(ENABLED), "the helper units are enabled", unit_states(a1))
    expect(exists(a1, "/usr/lib64/libnss_rap.so.2"), "the NSS module is where Red Hat has its libraries")
    a1.write(CONFIG, METRICS)
    init(a1)
    identity = node_id(a1)
    with disk_of(a1) as rpm:
        rpm("--upgrade", later_rpm(t))
    expect(node_id(a1) == identity and a1.run("cat", CONFIG).out == METRICS, "the node keeps its identity and configuration")
    expect(unit_states(a1) == ["enabled"] * len(ENABLED), "the previous version's scriptlets disable nothing", unit_states(a1))
    with disk_of(a1) as rpm:
        rpm("--erase", "rap")
    expect_only_data_left(a1)
    expect(a1.run("cat", f"{CONFIG}.rpmsave").out == METRICS, "the configuration is saved")


def test_portable_rpm_restarts_and_stops_a_running_node(t):
    a1, = t.boot("a1")
    if not exists(a1, "/usr/bin/rpm"):
        raise NotRun("a fresh system has no rpm, and test hosts cannot download it")
    a1.run(*RPM, "--install", a1.copy_in(portable(t, ".rpm"), "/root/rap.rpm"))
    init(a1)
    workload, before = start_workload(a1), node_pid(a1)
    a1.run(*RPM, "--upgrade", a1.copy_in(later_rpm(t), "/root/later.rpm"))
    expect(node_pid(a1) not in ("0", before) and a1.healthy(), "an upgrade restarts the node")
    expect(exists(a1, f"/proc/{workload}"), "the workload keeps running")
    a1.run(*RPM, "--erase", "rap")
    expect_only_data_left(a1)


def test_portable_and_client_packages_reload_firewalld_only_if_nothing_is_lost(t):
    h, = t.boot("a1")
    start_firewalld(t, h)
    unpack(t, h)
    kinds = [(("/root/bundle/install",), ("/root/bundle/install", "--remove")),
             ((*RPM, "--upgrade", "--replacepkgs", h.copy_in(portable(t, ".rpm"), "/root/rap.rpm")), (*RPM, "--erase", "rap")),
             (("dpkg", "--force-confold", "--install", h.copy_in(portable(t, ".deb"), "/root/rap.deb")), ("dpkg", "--purge", "rap")),
             (("dpkg", "--install", h.copy_in(t.client_deb, "/root/client.deb")), ("dpkg", "--purge", "rap-client"))]
    for install, remove in kinds:
        expect(RELOAD not in h.run(*install).err and has_zone(h), "the installation loads the zone", install)
        expect(RELOAD not in h.run(*remove).err and not has_zone(h), "the removal unloads it", remove)

    install, remove = kinds[0]
    h.run("sh", "-ec", f"firewall-cmd --permanent --new-ipset=banned --type=hash:ip; {RELOAD}")
    for change in ("--remove-service=ssh", "--zone=trusted --change-interface=eth0", "--ipset=banned --add-entry=192.0.2.1",
                   "--direct --add-rule ipv4 filter INPUT 0 -s 192.0.2.1 -j DROP"):
        h.run("firewall-cmd", *change.split())
        expect(RELOAD in h.run(*install).err and not has_zone(h), "a runtime change prevents the reload", change)
        h.run("sh", "-ec", f"rm /usr/lib/firewalld/*/rap*.xml; {RELOAD}")

    h.run("sh", "-ec", "iptables -N DOCKER-USER || :; iptables -A DOCKER-USER -s 192.0.2.1 -j DROP")
    expect(RELOAD in h.run(*install).err and not has_zone(h), "an administrator's rule for Docker prevents the reload")
    h.run("sh", "-ec", "iptables -F DOCKER-USER; sed -i s/^DefaultZone=.*/DefaultZone=work/ /etc/firewalld/firewalld.conf")
    expect(RELOAD in h.run(*install).err and not has_zone(h), "a pending default zone prevents the reload")
    h.run("sed", "-i", "s/^DefaultZone=.*/DefaultZone=public/", "/etc/firewalld/firewalld.conf")

    h.run(*install)
    h.run("sh", "-ec", f"rm /usr/lib/firewalld/policies/rap-host.xml; {RELOAD}")  # as in release 0.3.0
    h.run(*install)
    expect("rap-host" in firewalld_rules(h), "an upgrade loads a new policy")
    h.run("firewall-cmd", "--zone=rap", "--add-port=4712/tcp")
    expect(RELOAD not in h.run(*install).err and "dport 4712" in firewalld_rules(h), "an upgrade with the same settings does nothing")
    expect_runtime_rule_kept(h, lambda: h.run(*remove))


def test_portable_rpm_declares_what_other_distributions_check(t):
    def query(*options):
        return subprocess.check_output(["rpm", "--dbpath", t.folder, "-qp", *options, portable(t, ".rpm")], text=True)
    libraries = re.findall(r"(?m)^.*\.so.*$", query("--requires", "--provides"))
    expect(libraries == ["libc.so.6(GLIBC_2.34)(64bit)"], "the private libraries are neither required nor provided", libraries)
    expect(query("--qf", "%{FILEDIGESTALGO} %{PAYLOADDIGESTALGO}") == "8 8", "the digests are SHA-256")
    shared = [line for line in query("-lv").splitlines() if line.startswith("d") and "/rap" not in line]
    expect(not shared, "the package owns no directory of the system", shared)
    expect(re.search(r"(?m)^rap-build: number=\d+ .* system=linux-", query("-i")), "the header has the build line")
