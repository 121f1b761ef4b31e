"""`rap connect office --keep`: systemd keeps a whole network connected, for root on a host and for people."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import tunnel_tests
from hosts import boot, expect, in_parallel, init, items, join, token, wait_until

LEFT = ("find /etc /run /home /root /usr/lib/systemd /lib/systemd/ -name 'rap-connect*' -o -path '*/rap/kept*';"
        " pgrep -a -f '^[^ ]*rap __connect'; systemctl list-units --all --plain --no-legend 'rap-connect*'")


class Office(tunnel_tests.Site):
    """Nobody is granted the network yet. n1 is a node, or somebody's laptop."""

    def __init__(self, t, laptop=False):
        super().__init__(t, bare=("n1",))
        a1, n1 = self.a1, self.n1
        self.before = self.looks(n1)
        n1.install(t.client_deb if laptop else t.deb)
        init(a1, "--api", f"{a1.ip}:7443")
        text = token(a1, "--auto-approve", "--uses", "2")
        for h in (self.n5,) if laptop else (self.n5, n1):
            join(h, text)
        a1.rap("node", "role", "add", "n5", "vpn-connector", "--yes")
        a1.rap("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
        wait_until(lambda: a1.rap("subnet", "show", "office").json["state"] == "running", "n5 to lead there")
        n1.run("useradd", "--create-home", "dev1")

    def rap(self, user, *args, **kw):
        """On n1. user None: root."""
        return self.n1.run("env", f"HOME=/home/{user}" if user else "HOME=/root", "rap", *args, user=user, **kw)

    def kept(self, user=None):
        return items(self.rap(user, "kept", "-o", "json"))

    def wait_state(self, user, what, **wanted):
        return wait_until(lambda: [k for k in self.kept(user) if wanted.items() <= k.items()], what, 60)[0]

    def goes_on(self, what):
        wait_until(self.reaches, f"the network to be reached after {what}", 60)

    def keeper(self):
        return self.n1.run("pgrep", "-f", "^[^ ]*rap __connect office", check=False).out.strip()

    def nothing_is_left(self, after):
        left = self.n1.run("sh", "-c", LEFT, check=False).out.splitlines()
        if self.n1.run("test", "-e", "/usr/bin/rap", check=False).rc == 0:
            left = [line for line in left if not line.endswith("/rap-connect@.service")]
        expect(not left, f"nothing is left after {after}", left)
        wait_until(lambda: self.looks(self.n1) == self.before, f"n1 to be as it was after {after}", 10)

    def boot_before_the_authority(self, user):
        in_parallel(2, (self.a1, self.n1), lambda h: h.shut_down())
        self.n5.run("systemctl", "stop", "rap")
        boot(self.n1)
        self.wait_state(user, "the cause after a boot", state="waiting")
        boot(self.a1)
        self.n5.run("systemctl", "start", "rap")
        self.goes_on("a boot at which the others came late")


def test_kept_network_of_a_host_stays_until_it_is_disconnected(t):
    c = Office(t)
    a1, n1 = c.a1, c.n1
    refused = c.rap(None, "connect", "office", "--keep", check=False)
    expect(refused.rc == 4 and "no grant" in refused.err, "without a grant", refused)
    grant = a1.rap("grant", "create", "--node", "n1", "--resource", "office").json["id"]
    n1.write("/etc/rap/networks", "10.99.0.0/16\n")
    refused = c.rap(None, "connect", "office", "--keep", check=False)
    expect(refused.rc != 0 and "/etc/rap/networks" in refused.err, "the unit's own first try fails", refused)
    c.nothing_is_left("a refusal")
    n1.run("rm", "/etc/rap/networks")

    said = c.rap(None, "connect", "office", "--keep")
    expect(c.reaches() and "`rap disconnect office`" in said.err, "it is reached when the command returns", said)
    first = c.keeper()
    again = c.rap(None, "connect", "office", "--keep", "-o", "json").json
    expect(again["state"] == "connected" and c.keeper() == first, "said again, it ends nothing", again)
    expect("office is connected: 10.20.0.0/16" in c.rap(None, "status").out, "rap status")
    expect(n1.rap("status").json["kept"] == c.kept() == c.kept("dev1"), "everybody on the host sees it")
    other = c.rap("dev1", "disconnect", "office", check=False)
    expect(other.rc == 4 and "sudo rap disconnect office" in other.err, "and does not end it", other)
    c.rap(None, "logout")
    expect(c.keeper() == first, "what the host was granted is of no login")

    c.n5.run("ip", "link", "set", "lan", "down")
    c.wait_state(None, "the cause", state="waiting", why="the subnet has no active router")
    again = c.rap(None, "connect", "office", "--keep", check=False)
    expect(again.rc == 6 and "is unchanged" in again.err, "said again while nobody leads there", again)
    c.n5.run("ip", "link", "set", "lan", "up")
    c.wait_state(None, "a node to lead there again", state="connected")

    n1.run("kill", "-KILL", first)
    wait_until(lambda: c.keeper() not in ("", first), "another process")
    c.goes_on("it was killed")
    n1.run("systemctl", "kill", "-s", "KILL", "rap")
    c.goes_on("its node was killed")
    n1.run("dpkg", "--install", "/root/rap.deb")
    c.goes_on("an upgrade")
    c.boot_before_the_authority(None)

    a1.rap("grant", "delete", grant, "--yes")
    waits = c.wait_state(None, "the cause", state="waiting", code="no_grant")
    expect(not c.reaches() and "no grant" in c.rap(None, "kept").out, "without the grant", waits)
    wait_until(lambda: (at := c.kept()[0]["next_try_at"]) and datetime.fromisoformat(at).timestamp() > time.time() + 7,
               "a pause that grows", 60)
    wait_until(c.keeper, "the next try to wait")
    expect(c.kept()[0]["code"] == "no_grant", "meanwhile it says why")
    a1.rap("grant", "create", "--node", "n1", "--resource", "office")
    c.rap(None, "connect", "office", "--keep")
    first = c.keeper()
    a1.rap("lease", "revoke", items(a1.rap("lease", "list"))[0]["id"])
    wait_until(lambda: c.keeper() not in ("", first), "the session to be over", 60)
    c.goes_on("the end of a session")

    n1.run("systemctl", "stop", "rap-connect@office")
    c.wait_state(None, "what systemctl stopped to be told", state="stopped")
    c.rap(None, "disconnect", "office")
    c.nothing_is_left("rap disconnect")

    c.n5.run("ip", "link", "set", "lan", "down")
    wait_until(lambda: a1.rap("subnet", "show", "office").json["state"] == "blocked", "its only node to be blocked")
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(n1.run, "sh", "-c", "echo $$ >/tmp/pid; exec rap connect office --keep", check=False)
        c.wait_state(None, "a tunnel that leads nowhere", state="waiting", why="the subnet has no active router", device="rap0")
        n1.run("sh", "-c", "kill -INT $(cat /tmp/pid)", check=False)
    expect(waiting.result().rc == 6, "Ctrl-C, before it is reached", waiting.result())
    c.nothing_is_left("Ctrl-C")
    c.n5.run("ip", "link", "set", "lan", "up")
    wait_until(lambda: a1.rap("subnet", "show", "office").json["state"] == "running", "n5 to lead there again")

    in_parallel(4, range(4), lambda _: c.rap(None, "connect", "office", "--keep"))  # none is in the way of another
    n1.run("sh", "-c", "mount --bind /etc /etc && mount -o remount,bind,ro /etc")
    half = c.rap(None, "disconnect", "office", check=False)
    n1.run("mount", "-o", "remount,bind,rw", "/etc")
    expect(half.rc == 1 and "Read-only" in half.err and not c.keeper(), "where nothing can be written it ends, until the next boot", half)
    c.rap(None, "connect", "office", "--keep")
    n1.run("apt-get", "-q", "-y", "purge", "rap")
    c.nothing_is_left("a purge")


def test_kept_kill_switch_returns_after_a_boot_and_ends_with_the_package(t):
    c = Office(t)
    a1, n1 = c.a1, c.n1
    c.n5.run("sh", "-c", "rm -f /etc/resolv.conf; echo nameserver 10.20.0.9 > /etc/resolv.conf")
    a1.rap("node", "role", "add", "n5", "vpn-exit", "--yes")
    a1.rap("subnet", "create", "out", "--network", "internet", "--node", "n5")
    a1.rap("grant", "create", "--node", "n1", "--resource", "out")
    wait_until(lambda: a1.rap("subnet", "show", "out").json["state"] == "running", "n5 to be the exit node")

    def engaged():
        return "rap_kill_switch" in c.looks(n1)
    c.rap(None, "connect", "out", "--keep", "--kill-switch")
    expect(engaged() and "`sudo rap disconnect out`" in c.rap("dev1", "kept").out, "every user sees the kill switch")
    refused = c.rap("dev1", "disconnect", "out", check=False)
    expect(refused.rc == 4 and engaged(), "another user cannot release it", refused)
    c.rap(None, "disconnect", "out")
    c.nothing_is_left("a disconnect")

    c.rap(None, "connect", "out", "--keep", "--kill-switch")
    in_parallel(2, (a1, n1), lambda h: h.shut_down())
    c.n5.run("systemctl", "stop", "rap")
    subprocess.run(["ip", "netns", "exec", n1.space, "nft", "flush", "ruleset"], check=True)  # the namespace outlives the host
    boot(n1)
    wait_until(engaged, "the kill switch to return without the cluster")
    n1.run("systemctl", "stop", "rap-connect@out", "rap-net.socket")
    expect(engaged(), "the kill switch outlives its units")
    n1.run("apt-get", "-q", "-y", "remove", "rap")
    expect(not engaged(), "removing the package releases the kill switch")


def test_kept_network_of_a_laptop_stays_until_its_person_logs_out(t):
    c = Office(t, laptop=True)
    a1, laptop = c.a1, c.n1
    url = f"https://{a1.ip}:7443"
    c.rap("dev1", "login", url, "--code", a1.rap("user", "create", "dev1", "--grant", "office").json["code"])
    refused = c.rap("dev1", "connect", "office", "--keep", check=False)
    expect(refused.rc == 4 and "usermod -aG rap-net" in refused.err, "who may not make tunnels", refused)
    refused = laptop.run("env", "HOME=/home/dev1", "rap", "connect", "office", "--keep", check=False)  # as by sudo -E
    expect(refused.rc == 4 and "without sudo" in refused.err, "root keeps nothing that their logout would not end", refused)
    # As at a desk: systemd has run their services since before they were in the group.
    uid = laptop.run("id", "-u", "dev1").out.strip()
    laptop.run("systemctl", "start", f"user@{uid}")
    laptop.run("usermod", "-aG", "rap-net", "dev1")
    said = c.rap("dev1", "connect", "office", "--keep")
    expect(c.reaches() and "at every boot" in said.err and "disable-linger" in said.err, "it is reached, without root", said)
    expect("office is connected" in c.rap("dev1", "status").out, "rap status")
    laptop.run("kill", "-KILL", c.keeper(), laptop.run("pgrep", "-f", "^rap __computer").out.strip())
    c.goes_on("it and its node were killed")
    c.boot_before_the_authority("dev1")

    # systemd does not find the unit's link in a home directory that is mounted late.
    laptop.run("sh", "-ec", f"systemctl stop user@{uid}; rm -rf /run/user/{uid}/rap-connect; mv /home/dev1/.config /home/dev1/.late;"
                            f" systemctl start user@{uid}; rm -rf /home/dev1/.config; mv /home/dev1/.late /home/dev1/.config")
    expect(not c.keeper(), "systemd has missed the connection")
    c.rap("dev1", "kept")
    c.goes_on("the first command with the home directory")

    said = c.rap("dev1", "logout")
    expect("disconnected from office" in said.err, "rap logout", said)
    c.nothing_is_left("rap logout")
    c.rap("dev1", "login", url, "--code", a1.rap("user", "code", "dev1").json["code"])
    c.rap("dev1", "connect", "office", "--keep")
    laptop.run("systemctl", "stop", f"user@{uid}")  # what is in their home goes all the same
    laptop.write("/usr/local/bin/rap", "#!/bin/sh\nexit 2\n", 0o755)  # as an older one, built from source
    laptop.run("apt-get", "-q", "-y", "purge", "rap-client")
    c.nothing_is_left("a purge")
