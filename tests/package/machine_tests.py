"""The life of a host on Debian's own kernel, in three boots of a virtual machine. This test runs only with --machines."""

import glob
import itertools
import json
import os
import re
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from hosts import HERE, Failure, boot, expect, items, reboot, token  # first: it extends the import path
from bundle_tests import portable
from gateway_tests import PROGRAMS, SERVICE_PORT
from lib import NotRun
from line_tests import USER
from machine import LIMIT_S
from machine_site import OFFICE_SERVER, Site, downloads_from, patiently
from update_tests import later_bundle, status

MODPROBE_LOG = "/var/log/modprobe-requests"
# Logs each request for an interface, with the processes that wait for modprobe.
LOGGING_MODPROBE = f"""#!/bin/sh
case $3 in netdev-* | rap*) echo "$3" $(ps -eLo wchan:40,comm | sed -n 's/^call_usermodehelper_exec//p') >>{MODPROBE_LOG} ;; esac
exec /usr/sbin/modprobe "$@"
"""
LEDGER = ("--instance", "ledger")  # a second cluster, whose only authority is the machine
WRITERS, WRITES = 3, 30


def log_modprobe_requests(site):
    site.vm.write("/usr/local/sbin/logging-modprobe", LOGGING_MODPROBE, 0o755)
    site.vm.write("/etc/sysctl.d/modprobe.conf", "kernel.modprobe = /usr/local/sbin/logging-modprobe\n")
    site.vm.run("sh", "-c", "sysctl -p /etc/sysctl.d/modprobe.conf; busybox ifconfig absent0", check=False)


def check_modprobe_requests(site):
    requests = site.vm.run("cat", MODPROBE_LOG).out.splitlines()
    expect(any(re.match("netdev-absent0 .*busybox", line) for line in requests), "the log shows a request for an absent interface", requests)
    # udev inspects each new interface, and can be too late for one that existed only briefly.
    named = [line for line in requests if re.match("(netdev-)?rap", line) and "(udev-worker)" not in line]
    expect(not named, "no modprobe request names an interface of RAP", named)


def check_kernel_wireguard(site):
    links = json.loads(site.vm.run("ip", "-json", "link", "show", "type", "wireguard").out)
    expect([link["ifname"] for link in links if link] == ["rapgw"], "the gateway uses the kernel's WireGuard", links)
    site.vm.run("rap", "doctor")


def docker_commands_of_the_manual():
    """Returns the command that loads the image, and the rest of its code block."""
    with open(os.path.join(HERE, "../../docs/install.md"), encoding="utf-8") as f:
        commands, = re.findall(r"^```sh\n(docker load .*?)\n(.*?)^```", f.read(), re.M | re.S)
    return commands


def run_the_image_in_docker(site):
    a1, vm = site.a1, site.vm
    vm.run("systemctl", "start", "docker")
    print("NOTE Docker", vm.run("docker", "version", "--format", "{{.Server.Version}}").out.strip(), flush=True)
    expect("-P FORWARD DROP" in vm.run("iptables", "-S", "FORWARD").out, "Docker's firewall drops forwarded packets by default")
    vm.copy_in(max(glob.glob(os.path.join(site.t.portable, "rap-*-image.tar")), key=os.path.getmtime), "/root")
    vm.write("/root/token", token(a1, "--auto-approve"), 0o600)
    load, run = docker_commands_of_the_manual()
    image, = (name for name in re.findall(r"Loaded image: (\S+)", vm.run("sh", "-ec", f"cd; {load}").out) if "arm64" not in name)
    vm.run("sh", "-ec", "cd; " + run.replace("HOST", vm.ip).replace("IMAGE", image))
    patiently(lambda: a1.rap("node", "show", "edge1"), "the container to join")
    a1.rap("resource", "create", "files", "--node", "edge1", "--protocol", "tcp", "--target", f"{OFFICE_SERVER}:{SERVICE_PORT}")
    site.grant("files")
    patiently(lambda: downloads_from("files.rap", site.phone), "the container to serve a resource")
    vm.run("docker", "exec", "rap", "rap", "status", "--check")
    process = vm.run("sh", "-ec", "cd /proc/$(docker inspect --format '{{.State.Pid}}' rap); cat attr/current status").out
    expect("docker-default (enforce)" in process and "Seccomp:\t2" in process, "Docker's profiles confine the node", process)
    site.check_networks()

    vm.run("sh", "-ec", "docker stop rap; docker logs rap >/root/container.log 2>&1; systemctl stop docker.socket docker containerd")
    site.t.fleet.crashes.search("the container's log", vm.run("cat", "/root/container.log").out)
    a1.rap("node", "revoke", "edge1", "--reason", "stopped", "--yes")


def as_ledger_admin(site, *arguments):
    return site.a1.rap(*arguments, user=USER)


def start_an_authority(site):
    vm = site.vm
    vm.rap("init", "--cluster", "ledger", "--listen", f"{vm.ip}:7500", "--api", f"{vm.ip}:7543", *LEDGER)
    code = vm.rap("user", "create", "admin", "--role", "cluster_admin", *LEDGER).json["code"]
    as_ledger_admin(site, "login", f"https://{vm.ip}:7543", "--code", code)


def install_a_release(site):
    a1 = site.a1
    bundle = a1.copy_in(later_bundle(site.t, portable(site.t, ".tar.gz"), 1), "/root/next.tar.gz")
    a1.rap("release", "sign", "/root/1.0.release", bundle, "--key", "/root/release.key", "--version", "1.0")
    a1.rap("release", "add", "/root/1.0.release", bundle)
    a1.rap("rollout", "start", "1.0", "--watch", "1s", "--window", f"{LIMIT_S}s")
    patiently(lambda: a1.rap("rollout", "show").json["status"] == "done", "the rollout")
    check_release(site)


def check_release(site):
    patiently(lambda: status(site.vm).get("programs_version") == "1.0", "the programs of the release")
    versions = site.vm.run("sh", "-ec", "rap --version; /usr/lib/rap/rap-net --version").out
    expect(re.match(r"rap 1\..*^1\.", versions, re.M | re.S), "the command and the helper are those of the release", versions)


def write_until_the_power_cut(site):
    """Returns the names of the teams whose creation was acknowledged. The cut follows an acknowledgement at once, so the kernel's
    periodic writeback cannot stand in for a missing sync."""
    acknowledged, numbers, enough = [], itertools.count(), threading.Event()

    def write():
        try:
            while len(acknowledged) < WRITES and not enough.is_set():
                name = f"team{next(numbers)}"
                as_ledger_admin(site, "team", "create", name, "--timeout", "20s")
                acknowledged.append(name)
        finally:
            enough.set()

    with ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write) for _ in range(WRITERS)]
        enough.wait()
        site.vm.cut_power()
    expect(len(acknowledged) >= WRITES, "writes succeed until the power cut", *(writer.exception() for writer in writers))
    return set(acknowledged)


def cut_the_power(site):
    a1, vm = site.a1, site.vm
    site.laptop.run("systemd-run", "--uid=root", "rap", "ssh", f"{USER}@vm", "-tt", "echo before$((1 + 1)); exec sleep 1d")
    session, = patiently(lambda: [s["id"] for s in site.ssh_sessions() if not s["closed_at"]], "the SSH session")
    patiently(lambda: "before2" in a1.run("rap", "session", "watch", session).out, "its output to be recorded")
    vm.search_journal()
    acknowledged = write_until_the_power_cut(site)
    boot(vm)

    teams = items(patiently(lambda: as_ledger_admin(site, "team", "list"), "the authority to return"))
    lost = acknowledged - {team["name"] for team in teams}
    expect(not lost, f"all {len(acknowledged)} acknowledged writes survive the power cut", sorted(lost))
    expect(as_ledger_admin(site, "audit", "verify").json["ok"], "the audit log is intact")
    patiently(lambda: a1.rap("session", "show", session).json["recording_status"] == "incomplete", "the recording to be marked incomplete")
    expect("before2" in a1.run("rap", "session", "watch", session).out, "the interrupted recording plays")


def reboot_in_order(site):
    reboot(site.vm)
    patiently(lambda: as_ledger_admin(site, "team", "list"), "the authority to return")
    journal = site.vm.run("journalctl", "--boot=-1", "--output=cat", "_PID=1").out
    expect("Stopped rap.service" in journal, "the journal has the shutdown", journal[-1000:])
    killed = re.findall(r"^rap\S*: State '\S+' timed out.*", journal, re.M)
    expect(not killed, "no service of RAP delays the shutdown", killed)


def purge(site):
    vm = site.vm
    vm.run("apt-get", "-q", "-y", "purge", "rap")

    def nothing_left():
        expect((now := site.kernel_state()) == site.bare_kernel_state, "the network is as before the installation", now, site.bare_kernel_state)
        left = vm.run("sh", "-c", "pgrep -a '^rap|^sleep'; ls -d /etc/rap /etc/ssh/sshd_config.d/*rap* /etc/systemd/system/*/rap* "
                      "/usr/lib/rap /var/lib/rap /var/lib/rap.programs", check=False).out
        expect(not left, "no process or file is left", left)
        return True
    patiently(nothing_left, "the purge to take effect")
    vm.run("sshd", "-t")
    vm.run("test", "-s", "/var/lib/rap-ledger/member/issuer.key")  # An authority's data stays.


STEPS = (
    # The first boot
    log_modprobe_requests, Site.install_with_one_line, Site.add_roles, Site.check_every_role, check_kernel_wireguard,
    run_the_image_in_docker, start_an_authority, install_a_release, check_modprobe_requests,
    # The second boot
    cut_the_power, Site.check_every_role, check_release,
    # The third boot
    reboot_in_order, Site.check_every_role, check_release, purge, check_modprobe_requests)


def test_a_machine_keeps_its_roles_through_docker_a_release_a_power_cut_and_a_reboot(t):
    if not all(shutil.which(program) for program in PROGRAMS):
        raise NotRun("wireguard-tools or wireguard-go is not installed")
    site = Site(t)
    print("NOTE", site.vm.describe(), flush=True)
    for step in STEPS:
        began = time.monotonic()
        try:
            step(site)
        except Failure:
            if site.vm.outer:
                print(site.vm.log(), flush=True)
            raise
        print(f"    {step.__name__}: {time.monotonic() - began:.0f} s", flush=True)
