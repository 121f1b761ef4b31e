"""Docker beside a network, on the node that leads there and on the computer that connects. Each dockerd has the network namespace of its
host, and /run and its data for itself. These tests need dockerd, iptables and a static busybox in PATH, and --long."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tarfile

from doctor_tests import doctor
from lib import NotRun, expect, wait_until
from network_tests import FAR, SHARED, Site, reaches

NODE = "10.20.0.15"


class Docker:
    def __init__(self, c, name, kind="nft"):
        """kind: which iptables the host has, "nft" or "legacy"."""
        self.env, self.folder, self.process = c.env, os.path.join(c.env.folder, f"docker-{name}"), None
        self.enter = ["nsenter", f"--net=/run/netns/{c.net.space_of(name)}"]
        self.group = c.net.space_of(name)
        os.makedirs(f"{self.folder}/bin")
        for program in ("iptables", "iptables-legacy"):
            os.symlink(shutil.which(f"iptables-{kind}"), f"{self.folder}/bin/{program}")
        self.environ = os.environ | {"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "DOCKER_HOST": f"unix://{self.folder}/socket"}
        with open(f"{self.folder}/daemon.json", "w", encoding="ascii") as f:
            json.dump({"data-root": f"{self.folder}/data", "hosts": [self.environ["DOCKER_HOST"]], "storage-driver": "vfs",
                       "cgroup-parent": f"/{self.group}", "exec-opts": ["native.cgroupdriver=cgroupfs"], "shutdown-timeout": 1}, f)

    def __enter__(self):
        self.start()
        with tarfile.open(f"{self.folder}/image", "w", dereference=True) as image:
            image.add(shutil.which("busybox"), "busybox")
        self.run("import", f"{self.folder}/image", "box")
        self.run("run", "--detach", "--init=false", "--restart=always", "--stop-signal=KILL", "--name=web", "--publish=8080:80", "box",
                 "/busybox", "nc", "-ll", "-p", "80", "-e", "/busybox", "echo", "container")
        return self

    def __exit__(self, *_):
        self.stop()
        for top in ("", *os.listdir("/sys/fs/cgroup")):
            with contextlib.suppress(OSError):
                os.rmdir(os.path.join("/sys/fs/cgroup", top, self.group))

    def start(self):
        own = "for d in /run /etc/docker /opt; do mount -t tmpfs none $d; done; exec dockerd --config-file \"$0\""
        with open(f"{self.folder}/log", "ab") as log:
            self.process = subprocess.Popen([*self.enter, "unshare", "--mount", "sh", "-c", own, f"{self.folder}/daemon.json"], stdout=log,
                                            stderr=log, env=self.environ, preexec_fn=self.env.child_setup)
        wait_until(lambda: self.process.poll() is not None or self.tried("version").returncode == 0, "dockerd to answer", 90)
        with open(f"{self.folder}/log", encoding="utf-8") as log:
            expect(self.process.poll() is None, "dockerd ended", log.read()[-900:])

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def tried(self, *args):
        return subprocess.run(["docker", *args], capture_output=True, text=True, check=False, env=self.environ)

    def run(self, *args):
        expect((done := self.tried(*args)).returncode == 0, "docker", done)

    def on_host(self, *command):
        return subprocess.run([*self.enter, *command], capture_output=True, text=True, check=True, env=self.environ).stdout

    def reaches(self, host):
        """From its container."""
        return self.tried("exec", "web", "/busybox", "ping", "-c1", "-W1", host).returncode == 0


def published(space):
    """Whether the container of n5 answers who asks from there."""
    ask = f"import socket; print(socket.create_connection(('{NODE}', 8080), 1).recv(9).decode())"
    return subprocess.run(["ip", "netns", "exec", space, sys.executable, "-c", ask], capture_output=True, text=True, check=False).stdout == "container\n"


def hosts(env):
    if not env.long or not all(map(shutil.which, ("dockerd", "docker", "iptables-nft", "iptables-legacy", "busybox"))):
        raise NotRun("it needs --long, dockerd, iptables and a static busybox")
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    return c


def warnings(node):
    return {check["code"]: check for check in doctor(node)[1] if check["check"] == "network" and check["code"] != "ok"}


def test_docker_and_a_network_go_on_beside_each_other(env):
    c = hosts(env)
    laptop = c.net.space_of("n1")
    c.office("--address", SHARED)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    with Docker(c, "n5") as n5, Docker(c, "n1") as n1:
        for when in ("Docker came after the node", "Docker began anew", "the node came after Docker"):
            if when == "Docker began anew":
                n5.stop()
                n5.start()
            elif when == "the node came after Docker":
                c.a1.ok("subnet", "set", "office", "--enabled", "off")
                wait_until(lambda: "rap" not in n5.on_host("iptables", "-S"), "the rules of the tunnel to go")
                expect(published(c.lan) and n5.reaches(FAR), "containers go on without the node")
                c.a1.ok("subnet", "set", "office", "--enabled", "on")
                wait_until(lambda: c.vpn()["state"] == "running", "a node to lead there")
                c.a1.cli("subnet", "move", "office", "n5")
                c.wait_led_by("n5")
            expect("-P FORWARD DROP" in n5.on_host("iptables", "-S"), "Docker drops what it does not know, and iptables reads all rules", when)
            wait_until(lambda: reaches(c), f"the network to be reached: {when}", 10)
            wait_until(lambda: published(c.lan) and n5.reaches(FAR), f"the node's container to go on: {when}", 10)
            wait_until(lambda: published(laptop), f"people to reach the port that it publishes: {when}", 10)
            expect(n1.reaches(FAR), "a container of the person reaches the network", when)
            expect(c.vpn()["owner_name"] == "n5" and not warnings(c.n5) and not warnings(c.n1), "all is well", when, c.vpn(), warnings(c.n5))


def test_doctor_says_what_helps_where_docker_has_the_older_iptables(env):
    c = hosts(env)
    c.office()
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    with Docker(c, "n5", "legacy") as n5:
        expect(not reaches(c), "Docker drops it")
        expect("forward_dropped" in (said := warnings(c.n5)), "doctor names it", said)
        n5.on_host("sh", "-c", said["forward_dropped"]["next"].partition(": ")[2])
        expect(reaches(c) and published(c.lan) and not warnings(c.n5), "it helped", warnings(c.n5))
