"""WireGuard devices in the CLI and in the replicated state."""

import base64
import ipaddress
import os
import pty
import re
import shutil
import socket
import subprocess

from api_tests import Laptop
from lib import OK, clean_env, expect, free_port, items, run_rap, wait_until
from mirror_tests import enable, verified
from pg import postgres
from recovery_tests import backup, owner_copy, restore
from shares import metric
from wireguard_user import start_helper

ROWS_OF_GLYPH = {"\u2588": "00", "\u2580": "01", "\u2584": "10", " ": "11"}  # Glyphs are white, and 1 is a black pixel.
SCALE = 4
PEERS_MAX = 500


def on_terminal(laptop, *args):
    """Runs rap with a terminal as its standard output, and returns that output."""
    master, slave = pty.openpty()
    with subprocess.Popen([laptop.env.rap, *args], stdin=subprocess.DEVNULL, stdout=slave, stderr=subprocess.PIPE,
                          env=clean_env() | {"HOME": laptop.home}) as process, open(master, "rb", buffering=0) as screen:
        os.close(slave)
        output = b""
        try:
            while more := screen.read(65536):
                output += more
        except OSError:
            pass  # A terminal reports EIO after its last writer has closed it.
        expect(process.wait(60) == OK, f"rap {' '.join(args)}", process.stderr.read())
    return output.decode()


def scan_qr_code(screen, path):
    lines = re.findall("\x1b\\[40;37;1m([\u2588\u2580\u2584 ]+)\x1b", screen)
    expect(lines, "a white-on-black QR code on the terminal", screen)
    rows = ["".join(ROWS_OF_GLYPH[glyph][half] * SCALE for glyph in line) for line in lines for half in (0, 1) for _ in range(SCALE)]
    with open(path, "w", encoding="ascii") as f:
        f.write(f"P1 {len(rows[0])} {len(rows)}\n" + "\n".join(rows) + "\n")
    return subprocess.run(["zbarimg", "--quiet", "--nodbus", "--raw", "--oneshot", "-Sbinary", path], capture_output=True, text=True,
                          check=True).stdout


def add_member(env, c, endpoint, laptop):
    """n1 becomes the second member of the gateway a1. Nothing sends packets to the endpoint."""
    def gateway():
        only, = items(c.a1.cli("device", "wireguard", "gateways"))
        return only
    c.n1.stop()
    shutil.copy(os.path.join(c.a1.dir, "wireguard.key"), c.n1.dir)
    c.n1.environment = {"RAP_NET_SOCKET": start_helper(env, "net1")}
    c.n1.run_args = [*c.n1.run_args, "--wireguard", endpoint]
    c.n1.start()
    c.a1.ok("node", "role", "add", "n1", "wireguard-gateway", "--yes")
    wait_until(lambda: any("run `rap pool add a1 NODE`" in p for p in gateway()["problems"]), "n1 to wait for its membership")
    added = run_rap(env.rap, "pool", "add", "a1", "n1", "-o", "table", "--data-dir", c.a1.dir)
    expect("Added node n1 to gateway a1." in added.out + added.err, "rap pool add accepts the gateway", added)
    wait_until(lambda: gateway()["serving"] == ["a1", "n1"], "both members to serve", 60)
    members = {state: metric(c.a1, "rap_wireguard_gateway_members", gateway_id=gateway()["id"], state=state) for state in ("serving", "failed")}
    expect(members == {"serving": 2, "failed": 0}, "the metric counts the members", members)
    expect(items(c.a1.cli("pool", "list")) == [], "the gateway is not among the pools")
    seen, = laptop.ok("device", "wireguard", "gateways")["items"]
    expect(seen["name"] == "a1" and not (seen["members"] or seen["serving"]), "a user without a role sees no members", seen)


def test_a_wireguard_device_is_added_by_qr_code_and_is_in_the_mirror_and_the_backup(env):
    api, endpoint = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.a1.environment = {"RAP_NET_SOCKET": start_helper(env)}
    c.a1.run_args = [*c.a1.run_args, "--api", api, "--wireguard", endpoint]
    c.a1.start()
    pg = postgres(env)
    pg.prepare(c.a1)
    enable(c, pg)
    c.a1.ok("node", "role", "add", "a1", "wireguard-gateway", "--yes")
    password = os.path.join(env.folder, "password")
    with open(password, "w", encoding="utf-8") as f:
        f.write("a long enough password")
    laptop = Laptop(env).log_in(c.a1, api, "ana")
    laptop.ok("mfa", "add", "password", "--no-authenticator", "--password-file", password)
    wait_until(lambda: laptop.ok("device", "wireguard", "gateways")["items"], "the gateway to report its settings")
    expect(laptop.rap("device", "wireguard", "add", "phone").rc != OK and laptop.ok("device", "wireguard", "list")["items"] == [],
           "a user without a role also needs the factor")

    screen = on_terminal(laptop, "device", "wireguard", "add", "phone", "--password-file", password)
    file = scan_qr_code(screen, os.path.join(env.folder, "qr.pbm"))
    private = re.search(r"^PrivateKey = (.+)\n", file, re.MULTILINE)
    public = subprocess.run(["wg", "pubkey"], input=private[1], capture_output=True, text=True, check=True).stdout.strip()
    expect(public == laptop.ok("device", "wireguard", "config", "phone")["public_key"], "the QR code holds the registered key")
    expect(file.replace(private[0], "") == laptop.rap("device", "wireguard", "config", "phone", "-o", "table").out, "and the device's settings", file)

    c.a1.ok("resource", "create", "vault", "--node", "a1", "--protocol", "tcp", "--target", "10.20.0.9:7000")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "vault", "--wireguard", "deny")
    expect([row["wireguard"] for row in items(c.a1.cli("grant", "who", "vault"))] == ["deny"], "rap grant who shows the restriction")
    expect([row["wireguard"] for row in c.a1.ok("user", "show", "ana")["access"]] == ["deny"], "so does rap user show")
    expect({"name": "devices_per_gateway", "used": 1, "limit": 250} in c.a1.get("/v1/cluster/summary")["capacity"], "the gateway's capacity")

    c.a1.ok("resource", "create", "wiki", "--node", "a1", "--protocol", "tcp", "--target", "10.20.0.9:80")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "wiki")
    add_member(env, c, endpoint, laptop)
    for table, count in (("members", "2"), ("delegations", "2"), ("addresses", "1")):
        wait_until(lambda table=table, count=count: pg.value(f"SELECT count(*) FROM rap.wireguard_{table}") == count,
                   f"the gateway's {table} to reach the mirror")
    expect(pg.value("SELECT endpoint FROM rap.wireguard_gateways") == endpoint, "the mirror has the gateway")
    verified(c.a1)

    before = laptop.ok("device", "wireguard", "config", "phone")
    owner, path, lost = owner_copy(c), os.path.join(env.folder, "backup"), c.a1
    backup(lost, path)
    lost.kill9()
    del c.nodes["a1"]
    new = restore(c, "a9", path, owner, "--as", "a1", "--reason", "fire", port=lost.port)
    device, = (d for d in items(new.cli("device", "list")) if d["kind"] == "wireguard")
    expect((device["public_key"], device["node_name"], device["trust_state"], device["expires_at"]) ==
           (public, "a1", "known", before["expires_at"]), "the backup has the device", device)
    expect([g["members"] for g in items(new.cli("device", "wireguard", "gateways"))] == [["a1", "n1"]], "and the gateway's members")


def test_rap_net_gives_wireguard_exactly_the_listed_peers_up_to_the_limit(env):
    def new_key():
        return base64.b64encode(os.urandom(32)).decode()

    def addressed(keys):
        return {key: str(ipaddress.ip_address("100.96.0.2") + i) for i, key in enumerate(keys)}

    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as helper:
        def ask(request):
            helper.send(request.encode())
            return helper.recv(1 << 17).decode()
        helper.settimeout(30)
        path = start_helper(env)
        wait_until(lambda: helper.connect_ex(path) == 0, "rap-net to accept a connection")
        expect((answer := ask("gateway 100.96.0.0/23 100.97.0.0/16 51820 5000")).startswith("ok"), "the gateway starts", answer)
        private, keys = new_key(), [new_key() for _ in range(2 * PEERS_MAX)]
        for step, peers in (("a full list", addressed(keys[:PEERS_MAX])),
                            ("other keys at the same addresses", addressed(keys[PEERS_MAX:])),
                            ("a move of ten keys to other addresses", addressed(keys[-10:])),
                            ("an empty list", {})):
            answer = ask(f"peers\n{private}\n" + "".join(f"{key} {address}\n" for key, address in peers.items()))
            expect(answer == "ok", f"rap-net accepts {step}", answer)
            rows = [line.split("\t") for line in ask("handshakes").splitlines() if "\t" in line]
            seen = {row[0]: re.findall(r"([\d.]+)/32", row[3]) for row in rows}
            expect(seen == {key: [address] for key, address in peers.items()}, f"the peers after {step}", len(seen), rows[:3])
