"""Tunnels that others make, between two namespaces: nebula and WireGuard (kernel or wireguard-go), measured by iperf3."""

import contextlib
import os
import shutil
import subprocess

import bench_lib as b
import lib
import peer_versions

TUNNEL = {"n1": "192.168.77.1", "b1": "192.168.77.2"}
BEHIND = "10.20.0.0/16"  # the tunnels lead there, too, by b1
CUBIC = ("--congestion", "cubic")  # for iperf3: Debian's default, which this machine may not share

peer_versions.prefer_unpacked()


class Sides:
    """Programs in the namespaces of n1 and b1, ended with the block."""

    def __init__(self, net):
        self.net, self.running = net, []

    def prefix(self, name):
        return ["ip", "netns", "exec", f"{self.net.tag}-{name}"]

    def run(self, name, *command, **more):
        return subprocess.run([*self.prefix(name), *command], check=True, capture_output=True, **more)

    def start(self, name, *command, **more):
        p = subprocess.Popen([*self.prefix(name), *command], stdin=subprocess.DEVNULL,
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **more)
        self.running.append(p)
        return p

    def end(self):
        for p in self.running:
            p.terminate()
            p.wait()
        self.running = []


@contextlib.contextmanager
def sides(net):
    s = Sides(net)
    try:
        yield s
    finally:
        s.end()


def listening(s, port, where="b1"):
    lib.wait_until(lambda: f":{port} " in s.run(where, "ss", "-ltn", text=True).stdout,
                   f"a listener on port {port}", 20)


def iperf_size(seconds):
    """The options that end a transfer of iperf3. At the tiny size it ends after a few bytes, which costs little CPU time."""
    return b.sized(("--time", str(seconds)), ("--bytes", "512K"))


def iperf(s, address, seconds, where="b1", more=()):
    """Bytes a second of one stream from n1 to that address."""
    s.start(where, "iperf3", "--server", "--one-off", "--bind", address)
    listening(s, 5201, where)
    # A UDP receiver that counts bytes would wait forever for the lost ones.
    size = ("--time", str(seconds)) if "--udp" in more else iperf_size(seconds)
    out = s.run("n1", "iperf3", "--client", address, *size, *(() if "--udp" in more else CUBIC), "--json", *more)
    return b.json.loads(out.stdout)["end"]["sum_received"]["bits_per_second"] / 8


def attempt(what):
    try:
        return what()
    except subprocess.CalledProcessError:
        return None


def ping_ms(s, address):
    """Median round trip of an ICMP echo, microseconds."""
    out = s.run("n1", "ping", "-q", "-i", "0.002", "-c", str(b.sized(300, 3)), address, text=True).stdout
    return float(out.rsplit("=", 1)[1].split("/")[1]) * 1000


# --- tunnels: each starts one on both sides and returns its processes ---

def nebula(s, folder):
    ca = os.path.join(folder, "ca")
    subprocess.run(["nebula-cert", "ca", "-name", "bench", "-out-crt", f"{ca}.crt", "-out-key",
                    f"{ca}.key"], check=True, capture_output=True)
    processes = []
    for name, other in (("n1", "b1"), ("b1", "n1")):
        at = os.path.join(folder, name)
        subprocess.run(["nebula-cert", "sign", "-name", name, "-ip", f"{TUNNEL[name]}/24", "-ca-crt",
                        f"{ca}.crt", "-ca-key", f"{ca}.key", "-out-crt", f"{at}.crt", "-out-key",
                        f"{at}.key", *(("-subnets", BEHIND) if name == "b1" else ())], check=True, capture_output=True)
        routes = f"{{route: {BEHIND}, via: {TUNNEL[other]}}}" if name == "n1" else ""
        with open(f"{at}.yml", "w", encoding="ascii") as f:
            f.write(f"""pki: {{ca: {ca}.crt, cert: {at}.crt, key: {at}.key}}
static_host_map: {{"{TUNNEL[other]}": ["{s.net.addresses[other]}:4242"]}}
lighthouse: {{am_lighthouse: false, hosts: []}}
listen: {{host: 0.0.0.0, port: 4242}}
cipher: aes
tun: {{dev: neb, mtu: 1300, unsafe_routes: [{routes}]}}
firewall:
  outbound: [{{port: any, proto: any, host: any}}]
  inbound: [{{port: any, proto: any, host: any, local_cidr: 0.0.0.0/0}}]
""")
        processes.append(s.start(name, "nebula", "-config", f"{at}.yml"))
    return processes


def wireguard(s, folder, kernel=True):
    """kernel: prefer the kernel's WireGuard to wireguard-go."""
    keys, processes = {}, []
    for name in TUNNEL:
        secret = subprocess.run(["wg", "genkey"], check=True, capture_output=True, text=True).stdout
        public = subprocess.run(["wg", "pubkey"], input=secret, check=True, capture_output=True,
                                text=True).stdout.strip()
        keys[name] = (os.path.join(folder, f"{name}.wg"), public)
        with open(keys[name][0], "w", encoding="ascii") as f:
            f.write(secret)
    for i, (name, other) in enumerate((("n1", "b1"), ("b1", "n1"))):
        device = f"wg{os.getpid() % 10000}x{i}"  # wireguard-go's sockets are shared by all namespaces
        if not kernel or subprocess.run([*s.prefix(name), "ip", "link", "add", device, "type", "wireguard"],
                                        capture_output=True, check=False).returncode != 0:
            processes.append(s.start(name, "wireguard-go", "--foreground", device))
            lib.wait_until(lambda d=device: os.path.exists(f"/var/run/wireguard/{d}.sock"),
                           "wireguard-go to start")
            peer_versions.report_process(processes[-1].pid)
        else:
            peer_versions.report_kernel("WireGuard")
        s.run(name, "wg", "set", device, "listen-port", "51820", "private-key", keys[name][0],
              "peer", keys[other][1], "allowed-ips", f"{TUNNEL[other]}/32,{BEHIND}", "endpoint",
              f"{s.net.addresses[other]}:51820")
        s.run(name, "ip", "address", "add", f"{TUNNEL[name]}/24", "dev", device)
        s.run(name, "ip", "link", "set", device, "mtu", "1420", "up")
        if name == "n1":
            s.run(name, "ip", "route", "add", BEHIND, "dev", device)
    return processes


def tunnel_round(net, env, start, seconds, where="b1", address=TUNNEL["b1"], more=()):
    """where: the namespace that has the address. more: options of iperf3."""
    folder = os.path.join(env.folder, f"{start.__name__}-{b.now()}")
    os.makedirs(folder)
    with sides(net) as s:
        processes = start(s, folder)
        lib.wait_until(lambda: attempt(lambda: s.run("n1", "ping", "-c", "1", "-W", "1", address)),
                       f"{start.__name__} to work", 20)
        for p in processes:
            peer_versions.report_process(p.pid)
        rtt = ping_ms(s, address)
        before = [b.cpu_seconds(p.pid) for p in processes]
        rate = iperf(s, address, seconds, where, more)
        cpu = sum(b.cpu_seconds(p.pid) - x for p, x in zip(processes, before))
    for name in TUNNEL:  # a kernel device has no process to end with
        for i in range(2):
            subprocess.run([*s.prefix(name), "ip", "link", "del", f"wg{os.getpid() % 10000}x{i}"],
                           capture_output=True, check=False)
    return {"rate": rate, "cpu": b.divide(cpu, rate * seconds / 1e9) if processes else None, "p50": rtt}


def installed():
    """Those whose programs are there: name, what starts it."""
    found = {}
    for start, programs in ((nebula, ["nebula", "nebula-cert"]), (wireguard, ["wg", "wireguard-go"])):
        missing = [x for x in (*programs, "iperf3", "ping") if shutil.which(x) is None]
        if missing:
            print(f"{start.__name__}: left out, {', '.join(missing)} not installed (./dev deps bench)")
        else:
            found[start.__name__] = start
    return found
