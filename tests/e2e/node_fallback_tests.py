"""Nodes whose network blocks UDP, and allows only TCP 443 or a CONNECT proxy. n5 is that node, and routes a subnet."""

import os
import pathlib
import shutil
import stat
import subprocess
import tempfile
import time

from access_tests import offer
from doctor_tests import doctor
from enduring import Shell
from lib import OK, clean_env, expect, items, run_rap, wait_until
from netns import ip
from network_tests import Site, reaches
from services import Person, Sshd, spawn

PROXY_PORT, PASSWORD = 3128, "s3cret-of-the-proxy"


class Squid:
    """A proxy on its own host, which requires a password."""

    def __init__(self, env, net, port, hosts="", password=PASSWORD):
        self.env, self.process = env, None
        self.prefix = ["ip", "netns", "exec", net.host("proxy")]
        self.host = net.addresses["proxy"]
        self.address = f"{self.host}:{PROXY_PORT}"
        self.url = f"http://ana:{password}@{self.address}"
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="rap-squid-"))
        env.at_end.append(lambda: shutil.rmtree(self.folder))
        self.folder.chmod(0o755)  # squid runs as its own user
        (self.folder / "hosts").write_text(hosts)
        self.start(port, password)

    def start(self, port, password=PASSWORD):
        hashed = subprocess.run(["openssl", "passwd", "-apr1", password], capture_output=True, text=True, check=True).stdout
        (self.folder / "users").write_text(f"ana:{hashed}")
        (self.folder / "conf").write_text(f"""http_port {PROXY_PORT}
auth_param basic program /usr/lib/squid/basic_ncsa_auth {self.folder}/users
acl known proxy_auth REQUIRED
acl https port {port}
http_access allow known https
http_access deny all
hosts_file {self.folder}/hosts
dns_nameservers 127.0.0.1
pid_filename none
cache_log /dev/null
access_log none
cache deny all
pinger_enable off
shutdown_lifetime 0 seconds
""")
        self.process = spawn(self.env, [*self.prefix, "/usr/sbin/squid", "-N", "-f", f"{self.folder}/conf"],
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until(lambda: f":{PROXY_PORT}" in subprocess.run([*self.prefix, "ss", "-ltn"], capture_output=True, text=True,
                                                              check=True).stdout, "squid to listen")

    def stop(self):
        self.process.kill()
        self.process.wait()


class Walled(Site):
    """Authorities that serve HTTPS on `port`, the node n1, and n5, which has not joined yet."""

    def __init__(self, env, port, authorities=1):
        super().__init__(env, "--api", f"0.0.0.0:{port}")
        self.bootstrap(authorities, nodes=0)
        self.run_args = []
        self.enroll("n1")
        self.add("n5")
        self.host = self.net.addresses["n5"]

    def firewall(self, *rules):
        """Replaces the router's rules."""
        self.net.inside(self.net.router, "nft", "table ip wall {}\ndelete table ip wall\ntable ip wall {\nchain c {\n"
                        "type filter hook forward priority 0;\n" + "\n".join(rules) + "\n}\n}")

    def allow_only(self, *matches, verdict="drop"):
        self.firewall(*(f"ip saddr {self.host} {m} accept" for m in matches), f"ip saddr {self.host} {verdict}")

    def on_n5(self, *args, **variables):
        return run_rap("env", *(f"{k}={v}" for k, v in variables.items()), *self.n5.prefix, self.n5.rap, *args, "--data-dir",
                       self.n5.dir)

    def join(self, *args, **variables):
        """Only `rap join` gets the variables, as under sudo and systemd."""
        token, _ = self.token("--auto-approve")
        done = self.on_n5("join", "--token-file", token, "--name", "n5", *args, **variables)
        expect(done.rc == OK and "using the HTTPS fallback" in done.err and PASSWORD not in done.err, "n5 joins", done)
        return self.n5.start()

    def listed(self):
        return {n["name"]: (n["health_status"], n["transport"]) for n in items(self.nodes[self.admin].cli("node", "list"))}

    def uses(self, transport):
        wait_until(lambda: (s := self.n5.status())["transport"] == transport and s["ready"], f"n5 to use {transport}")
        wait_until(lambda: self.listed()["n5"] == ("healthy", transport), f"the node list to show {transport}")

    def serve(self):
        """Opens a shell and a subnet tunnel from n1 to n5."""
        sshd = Sshd(self.env, address="127.0.0.1", prefix=self.n5.prefix, port=2222)
        offer(self.a1, "web1", self.n5, sshd.target, "ssh")
        self.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
        self.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
        self.wait_led_by("n5")
        self.shell = Shell(Person(self.env, "ana", self.n1).log_in(self.a1, "web1"), sshd)
        self.connect()
        self.serves("at first")

    def serves(self, when):
        self.shell.answers(when)
        wait_until(lambda: reaches(self, 1472), f"the subnet to answer {when}")

    def lose_its_authority(self):
        used = self.n5.status()["https_fallback"]["authority"]
        lost, = [a for a in self.authorities() if a.id == used]
        self.admin = next(a.name for a in self.authorities() if a is not lost)
        ip("-n", self.net.space_of(lost.name), "link", "set", "eth0", "down")
        wait_until(lambda: self.n5.status()["https_fallback"].get("authority") not in (None, used), "n5 to use another authority")
        self.uses("https")
        self.serves("after the loss of an authority")

    def fails_with(self, code):
        wait_until(lambda: (self.n5.status()["https_fallback"] or {}).get("error") == code, f"the status to report {code}")
        failed, checks = doctor(self.n5)
        expect(code in failed and PASSWORD not in str(checks), f"the doctor reports {code}", checks)
        return failed[code]["text"]


def test_a_node_works_through_a_proxy_and_survives_its_restart_and_a_lost_authority(env):
    c = Walled(env, 8443, authorities=3)  # The token and the configuration must state this port.
    proxy = Squid(env, c.net, 8443)
    c.allow_only(f"ip daddr {proxy.host} tcp dport {PROXY_PORT}")
    c.join(HTTPS_PROXY=proxy.url)
    c.uses("https")
    expect(c.listed()["n1"] == ("healthy", "udp"), "other nodes use UDP", c.listed())
    expect(f"through proxy {proxy.address}" in c.on_n5("status").out, "the status names the proxy")
    refused = c.a1.cli("authority", "add", "n5", "--owner-dir", c.owner_dir(), "--yes")
    expect(refused.rc != OK and "authorities need UDP" in refused.out + refused.err, "it cannot become an authority", refused)
    c.serve()
    proxy.stop()
    wait_until(lambda: c.n5.status()["https_fallback"].get("error") == "proxy_unreachable", "the status to blame the proxy")
    proxy.start(8443)
    c.serves("after a restart of the proxy")
    c.lose_its_authority()
    c.firewall()
    c.uses("udp")
    c.serves("over UDP")
    expect(PASSWORD not in c.n5.final_log(), "the log has no password")
    holders = [p for p in pathlib.Path(c.n5.dir).rglob("*") if p.is_file() and PASSWORD.encode() in p.read_bytes()]
    expect(holders and all(stat.S_IMODE(p.stat().st_mode) == 0o600 for p in holders), "only private files have it", holders)


def test_a_node_works_over_tcp_443_alone_beside_a_dedicated_relay(env):
    c = Walled(env, 443, authorities=3)
    c.a1.ok("node", "role", "add", c.enroll("r1").name, "relay-node", "--yes")
    c.allow_only("tcp dport 443", verdict="reject")
    c.join()
    c.uses("https")
    c.serve()
    failed, checks = doctor(c.n5)
    expect(not failed and "https_fallback" in [k["code"] for k in checks], "the doctor passes, and names the fallback", checks)
    c.lose_its_authority()
    c.allow_only()
    c.fails_with("https_unreachable")
    c.firewall()
    c.uses("udp")
    c.serves("over UDP")


def test_join_and_doctor_name_each_failure_of_a_proxy(env):
    c = Walled(env, 443)
    proxy = Squid(env, c.net, 443)
    c.allow_only(f"ip daddr {proxy.host} tcp dport {PROXY_PORT}")
    token, _ = c.token("--auto-approve")
    for variables, words in (({}, "--preserve-env"), ({"HTTPS_PROXY": f"http://ana:wrong@{proxy.address}"}, "HTTP 407")):
        done = c.on_n5("join", "--token-file", token, "--timeout", "4s", **variables)
        expect(done.rc != OK and words in done.err and "wrong" not in done.err, f"the join says {words}", done)
    done = c.on_n5("doctor", "--token-file", token, HTTPS_PROXY=proxy.url)
    expect(done.rc == OK and "would use the HTTPS fallback" in done.out, "the doctor tests the fallback before a join", done)
    c.join(HTTPS_PROXY=proxy.url)
    failed, checks = doctor(c.n5)
    expect(not failed and any(proxy.address in k["text"] for k in checks if k["code"] == "https_fallback"),
           "the doctor names the proxy", checks)
    proxy.stop()
    expect(proxy.address in c.fails_with("proxy_unreachable"), "which proxy is down")
    proxy.start(444)
    expect("HTTP 403" in c.fails_with("proxy_refused"), "the proxy's response")
    proxy.stop()
    proxy.start(443, password="changed")
    expect("HTTP 407" in c.fails_with("proxy_login_required"), "the proxy's response")
    c.n5.stop()
    c.n5.environment["HTTPS_PROXY"] = f"http://ana:changed@{proxy.address}"
    c.n5.start()  # The variable takes precedence over the saved proxy.
    c.n5.stop()
    del c.n5.environment["HTTPS_PROXY"]
    proxy.stop()
    c.allow_only("tcp dport 443")
    c.n5.start()  # A saved proxy that is gone does not prevent a direct connection.
    c.n5.stop()
    c.n5.start(wait=False, args=["--https-fallback", "off"])
    wait_until(lambda: c.n5.status()["https_fallback"] == {"state": "off"}, "the fallback to be off")
    failed, checks = doctor(c.n5)
    expect("udp_blocked" in failed or "unreachable_authority" in failed, "UDP is required then", checks)


def with_own_names(env, node, hosts):
    """The node's host resolves only these names."""
    folder = pathlib.Path(env.folder, f"{node.name}-etc")
    folder.mkdir()
    (folder / "hosts").write_text(hosts)
    (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    mount = f'mount --bind {folder}/hosts /etc/hosts && mount --bind {folder}/resolv.conf /etc/resolv.conf && exec "$0" "$@"'
    node.prefix = [*node.prefix, "unshare", "--mount", "sh", "-c", mount]
    return folder / "hosts"


def test_a_node_without_dns_or_a_default_route_works_through_a_proxy(env):
    c = Walled(env, 443)
    hosts = f"{c.net.addresses['a1']} a1.example.test\n"
    for node in (c.n1, c.a1):
        node.stop()
        with_own_names(env, node, hosts)
    c.a1.start(args=["--advertise", "a1.example.test:7400"])
    c.n1.start()
    wait_until(lambda: c.token()[1]["addresses"] == "a1.example.test:7400", "tokens to have the name")
    proxy = Squid(env, c.net, 443, hosts)
    hosts_of_n5 = with_own_names(env, c.n5, "")
    space, gateway = c.net.space_of("n5"), c.host.rpartition(".")[0] + ".1"
    ip("-n", space, "route", "add", proxy.host, "via", gateway)
    ip("-n", space, "route", "delete", "default")
    c.join(HTTPS_PROXY=proxy.url)
    c.uses("https")
    c.serve()
    expect(not doctor(c.n5)[0], "the doctor passes")
    hosts_of_n5.write_text(hosts)
    ip("-n", space, "route", "add", "default", "via", gateway)
    wait_until(lambda: c.n5.status()["transport"] == "udp", "n5 to look up the name again", 60)
    c.serves("over UDP")


def test_the_fallback_of_a_node_passes_paths_that_drop_large_packets_silently(env):
    c = Walled(env, 443, authorities=3)
    for name in c.nodes:  # Otherwise a burst of small packets passes the filter as one large packet.
        ip("-n", c.net.space_of(name), "link", "set", "eth0", "gso_max_segs", "1")

    def narrow(mtu, *directions):
        c.firewall(*(f"ip {d} {c.host} meta length > {mtu} drop" for d in directions))

    narrow(1200, "daddr")  # Only small replies arrive.
    c.join()
    c.uses("https")
    c.serve()
    for direction in ("daddr", "saddr"):
        narrow(1200, direction)
        time.sleep(5)  # The node probes UDP twice in this time.
    probed_until = time.strftime("time=%Y-%m-%dT%H:%M:%S", time.gmtime())
    narrow(600, "daddr", "saddr")
    c.serves("after the MTU shrank")
    c.uses("https")
    c.firewall()
    c.uses("udp")
    switches = [line for line in c.n5.final_log().splitlines() if "from HTTPS fallback to UDP" in line]
    expect(min(switches) > probed_until, "it stays on HTTPS while only small UDP packets pass", switches)


def test_the_install_line_downloads_through_a_proxy(env):
    c = Walled(env, 443)
    packages = pathlib.Path(c.a1.dir, "packages")
    packages.mkdir(exist_ok=True)
    (packages / "rap-1.0-linux-amd64.tar.gz").write_bytes(b"not an archive")
    line = wait_until(lambda: c.a1.ok("token", "create", "--publish-ssh")["install_command"], "an install line")
    proxy = Squid(env, c.net, 443)
    c.allow_only(f"ip daddr {proxy.host} tcp dport {PROXY_PORT}", verdict="reject")
    done = subprocess.run([*c.n5.prefix, "sh", "-c", f"{line} --unknown"], capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, env=clean_env() | {"HTTPS_PROXY": proxy.url, "HOME": os.devnull})
    expect(done.returncode == 1 and "the only options" in done.stderr, "the script arrives and runs", done)


def test_a_join_token_has_the_port_to_which_a_follower_moved(env):
    c = Walled(env, 8443, authorities=3)
    leader = c.wait_leader()
    follower = next(a for a in c.authorities() if a is not leader)
    host = c.net.addresses[follower.name]

    def token_has(port):
        return f"{host}:{port}" in c.token(via=leader)[1].get("https_addresses", "").split(",")
    wait_until(lambda: token_has(8443), "a token with the first port")
    follower.stop()
    follower.run_args = ["--api", "0.0.0.0:9443"]
    follower.start()
    wait_until(lambda: token_has(9443), "a token with the new port")
