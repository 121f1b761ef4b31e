"""A packaged WireGuard gateway, and a device that has only the generated file, wireguard-tools and wireguard-go."""

import datetime
import hmac
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import types
import uuid

from hosts import DATA, HERE, die_with_parent, expect, init, items, join, token, wait_until  # first: it extends the import path
from firewalls import add_packages
from lib import NotRun
from netns import ip
from wireguard_user import DeviceOwner

SERVER, SERVICE_PORT, PUBLIC_ADDRESS = "10.20.0.9", 7000, "192.0.2.80"
PEER = os.path.join(HERE, "../e2e/network_peer.py")
PROGRAMS = ("wg", "wg-quick", "wireguard-go")
LIMIT_S = 5


def install_wireguard(host):
    for program in PROGRAMS:
        host.copy_in(shutil.which(program), f"/usr/bin/{program}")


class Deployment:
    """The authority a1 serves db1 and vault, and routes the subnet office. The gateway is e1."""

    def __init__(self, t):
        self.t, net = t, t.fleet.net
        self.a1, self.e1, self.phone = a1, e1, phone = *t.boot_installed("a1"), *t.boot("e1", "phone")
        lan = net.space_of("lan")
        net.space(lan)
        ip("-n", lan, "link", "add", "nic", "type", "veth", "peer", "name", "lan", "netns", a1.space)
        for space, nic, address in ((lan, "nic", SERVER), (a1.space, "lan", "10.20.0.15")):
            ip("-n", space, "address", "add", f"{address}/16", "dev", nic)
            ip("-n", space, "link", "set", nic, "up")
        for space in (lan, e1.space):
            self.start(space, PEER, "serve")
        self.start(a1.space, os.path.join(HERE, "../e2e/dns_server.py"), a1.ip, PUBLIC_ADDRESS, os.path.join(t.folder, "dns.log"))

        install_wireguard(phone)
        e1.run("rm", "-f", *(f"/usr/bin/{program}" for program in PROGRAMS))
        phone.run("rm", "-f", "/etc/resolv.conf", "/usr/sbin/resolvconf")
        phone.write("/usr/sbin/resolvconf", '#!/bin/sh\n[ "$1" != -a ] || cat >/etc/resolv.conf\n', 0o755)  # wg-quick sets DNS with it
        e1.install(t.deb)
        init(a1, "--api", f"{a1.ip}:7443")
        e1.run("tee", "-a", "/etc/rap/rap.yaml", stdin=f"wireguard: {e1.ip}:51820\nwireguard-dns: {a1.ip}\n")
        join(e1, token(a1, "--auto-approve"))
        a1.rap("node", "role", "add", "e1", "wireguard-gateway", "--yes")
        wait_until(lambda: "`apt install --no-install-recommends wireguard-tools" in e1.run("rap", "doctor", check=False).out,
                   "rap doctor to name the missing packages")
        install_wireguard(e1)
        a1.rap("node", "role", "add", "a1", "vpn-connector", "--yes")
        a1.rap("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "a1")
        for name in ("db1", "vault"):
            a1.rap("resource", "create", name, "--node", "a1", "--protocol", "tcp", "--target", f"{SERVER}:{SERVICE_PORT}")
        code = a1.rap("user", "create", "ana", "--role", "cluster_admin").json["code"]
        self.grant()
        self.ana = self.client().enrol(f"{a1.ip}:7443", code)
        wait_until(lambda: self.ana.ok("device", "wireguard", "gateways")["items"], "the gateway to report its settings")

    def client(self):
        """The packaged CLI, with a home directory and a network namespace of its own."""
        program = os.path.join(self.t.folder, "rap")
        shutil.copy(f"/proc/{self.a1.pid}/root/usr/bin/rap", program)
        if self.t.root and subprocess.run([program, "version"], capture_output=True, check=False).returncode != 0:
            raise NotRun("its client runs on this machine, which lacks the libraries of that Debian version")
        os.chmod(program, 0o755)
        return DeviceOwner(types.SimpleNamespace(client=program, folder=self.t.folder), ["ip", "netns", "exec", self.t.fleet.net.host("laptop")])

    def start(self, space, *args):
        process = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, *args], stdout=subprocess.PIPE, text=True,
                                   preexec_fn=die_with_parent)
        self.t.fleet.at_end.append(process.kill)
        expect(process.stdout.readline(), "a test program starts", args)
        return process

    def grant(self):
        self.grants = [self.a1.rap("grant", "create", "--user", "ana", "--resource", name).json["id"] for name in ("db1", "office")]

    def resolve(self, name):
        return self.phone.run("env", "RES_OPTIONS=timeout:1 attempts:1", "getent", "ahostsv4", name, check=False).out.partition(" ")[0]

    def connects(self, host, port=SERVICE_PORT):
        script = f'exec 3<>/dev/tcp/{host}/{port} && printf r >&3 && [ "$(head -c 1 <&3 | wc -c)" = 1 ]'
        return self.phone.run("timeout", "2", "bash", "-c", script, check=False).rc == 0

    def wait_working(self, what):
        wait_until(lambda: self.connects("db1.rap") and self.connects(SERVER), f"the device to work {what}")

    def traffic(self):
        """Starts a connection to db1 and datagrams to the subnet, and returns when both have had an answer."""
        processes = [self.start(self.phone.space, PEER, "flow", self.resolve("db1.rap"), "--send"), self.start(self.phone.space, PEER, "beat", SERVER)]
        for process in processes:
            await_answer(process)
        return processes


def await_answer(process):
    process.send_signal(signal.SIGUSR1)
    expect(process.stdout.readline() == "came\n", "the traffic has an answer")


def finish(process):
    process.terminate()
    return json.loads(process.communicate()[0].splitlines()[-1])


def expect_cut_off(d, what, action):
    """action returns the time at which the access ends, or None for the time of the call."""
    d.wait_working(f"before {what}")
    connection, datagrams = d.traffic()
    began = time.time()
    ends = action() or began
    wait_until(lambda: connection.poll() is not None, f"{what} to close the connection", ends - time.time() + 30)
    closed = time.time() - ends
    wait_until(lambda: not d.connects(SERVER), f"{what} to close the subnet")
    last = finish(datagrams)[-1] - ends
    print(f"    {what}: the connection closed after {closed:.1f} s, and the subnet last answered after {last:.1f} s", flush=True)
    expect(max(closed, last) <= LIMIT_S, f"{what} ends all traffic within {LIMIT_S} s", closed, last)


def expect_short_interruption(d, what, action):
    """Measures the longest gap in the answers from the subnet. New connections to a service must work as soon as the gap ends."""
    _, datagrams = d.traffic()
    before = d.e1.systemd_time("ActiveEnter", "rap")
    action()
    await_answer(datagrams)
    resumed = time.time()
    wait_until(lambda: d.connects("db1.rap"), f"db1 to answer after {what}")
    delay = time.time() - resumed
    expect(d.e1.systemd_time("ActiveEnter", "rap") > before, f"{what} starts a new node process")
    times = finish(datagrams)
    gap = max(later - earlier for earlier, later in zip(times, times[1:]))
    print(f"    {what}: the subnet was silent for {gap:.1f} s, and db1 answered {delay:.1f} s later", flush=True)
    expect(gap + delay <= LIMIT_S, f"{what} interrupts the device for at most {LIMIT_S} s", gap, delay)


def check_delegated_key(d, device):
    """Uses the gateway's key for an administrator's device as the key of an ordinary login."""
    def openssl(*args, data):
        return subprocess.run(["openssl", "pkey", *args], input=data, capture_output=True, check=True).stdout
    secret = openssl("-outform", "DER", data=d.e1.run("cat", f"{DATA}/gateway-member.key").out.encode())
    label = uuid.UUID(device).bytes + uuid.UUID(d.e1.rap("status").json["node_id"]).bytes
    key = openssl("-inform", "DER", data=secret[:-32] + hmac.digest(secret[-32:], label, "sha256")).decode()
    cluster = d.a1.rap("status").json["cluster_id"]
    db1 = d.a1.rap("resource", "show", "db1").json["id"]

    def connect(host):
        host.write(f"/tmp/delegated/config/{cluster}.key", key, 0o600)
        return host.run("env", "RAP_HOME=/tmp/delegated", "rap", "connect", db1, "--stdio", stdin="s", check=False)
    expect((r := connect(d.e1)).rc == 0, "the delegated key works on its gateway", r.err)
    expect((r := connect(d.a1)).rc != 0 and "not registered" in r.err, "another node cannot use the delegated key", r.err)

    path = os.path.join(d.ana.home, ".config/rap/demo.context.key")
    with open(path, "r+", encoding="ascii") as f:
        own = f.read()
        for text in (key, own):
            f.seek(0)
            f.write(text)
            f.truncate()
            for command in (("user", "list"), ("device", "wireguard", "list")):
                expect(((r := d.ana.rap(*command)).rc == 0) == (text == own), "the API accepts only the user's own key", command, r.err)


def check_advice_for_ufw(d):
    try:
        add_packages(d.t, d.e1, "ufw")
    except NotRun as e:
        d.t.skip_part("ufw", str(e))
        return
    d.e1.run("sh", "-ec", "ufw allow 7400,51820/udp; ufw --force enable")
    wait_until(lambda: "run `sudo ufw allow in on rapgw+`;" in d.e1.rap("doctor", check=False).out, "doctor to name ufw's command", 60)
    d.e1.run("ufw", "allow", "in", "on", "rapgw+")
    d.wait_working("after that command")


def test_a_wireguard_device_reaches_only_its_grants_through_a_packaged_gateway(t):
    if not all(shutil.which(program) for program in PROGRAMS):
        raise NotRun("wireguard-tools or wireguard-go is not installed")
    d = Deployment(t)
    a1, e1 = d.a1, d.e1
    expect(d.ana.rap("device", "wireguard", "add", "phone").rc != 0 and not d.ana.ok("device", "wireguard", "list")["items"], "adding a device needs the factor")
    d.phone.copy_in(d.ana.add_device("phone"), "/root/demo.conf")
    d.phone.run("systemd-run", "--wait", "--property=KillMode=none", "wg-quick", "up", "/root/demo.conf")
    d.wait_working("with the generated file")

    expect(d.resolve("www.example.com") == PUBLIC_ADDRESS, "public names resolve")
    expect(d.resolve("vault.rap") == "", "a service without a grant has no name")
    expect(not d.connects("db1.rap", SERVICE_PORT + 1), "another port of a service is closed")
    expect(d.connects(e1.ip) and not d.connects("100.96.0.1"), "the tunnel does not lead to a server on the gateway's host")
    sessions = [s for s in items(a1.rap("session", "list", "--all")) if s["resource_name"] == "db1"]
    expect(sessions and all({"ana", "phone", "e1"} <= {v for v in s.values() if isinstance(v, str)} for s in sessions),
           "a session names the user, the device and the gateway", sessions)
    device, = (row["id"] for row in items(a1.rap("device", "list")) if row["kind"] == "wireguard")
    check_delegated_key(d, device)

    expect_short_interruption(d, "a restart", lambda: e1.run("systemctl", "restart", "rap"))
    expect_short_interruption(d, "a reinstallation", lambda: e1.run("apt-get", "-q", "-y", "install", "--reinstall", "/root/rap.deb"))

    def expire():
        expiry = d.ana.confirm("device", "wireguard", "renew", "phone", "--for", "4s")["expires_at"]
        return datetime.datetime.fromisoformat(expiry).timestamp()
    expect_cut_off(d, "the expiry", expire)
    expect(d.resolve("expired.example.com") == PUBLIC_ADDRESS, "an expired device resolves public names")
    d.ana.confirm("device", "wireguard", "renew", "phone")
    renewed = time.monotonic()
    d.wait_working("after its renewal")
    expect(time.monotonic() - renewed <= LIMIT_S, f"the same file works within {LIMIT_S} s of the renewal", time.monotonic() - renewed)

    def run(*commands):
        for command in commands:
            a1.rap(*command, "--yes")
    expect_cut_off(d, "deleting the grants", lambda: run(*(("grant", "delete", grant) for grant in d.grants)))
    d.grant()
    expect_cut_off(d, "disabling the user", lambda: run(("user", "disable", "ana")))
    run(("user", "enable", "ana"))
    check_advice_for_ufw(d)
    expect_cut_off(d, "revoking the device", lambda: run(("device", "revoke", device)))

    e1.run("apt-get", "-q", "-y", "purge", "rap")
    wait_until(lambda: "rapgw" not in subprocess.check_output(["ip", "-n", e1.space, "link"], text=True), "the purge to remove the interfaces", 10)
