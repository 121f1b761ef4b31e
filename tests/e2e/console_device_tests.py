"""WireGuard devices in the web console."""

import base64
import os
import re
import subprocess

from console_tests import Site, tool
from lib import expect, free_port, items, wait_until
from wireguard_user import start_helper


def test_a_browser_adds_renews_and_revokes_a_wireguard_device(env):
    site = Site(env)
    a1, endpoint = site.cluster.a1, f"127.0.0.1:{free_port()}"
    a1.stop()
    a1.environment = {"RAP_NET_SOCKET": start_helper(env)}
    a1.run_args += ["--wireguard", endpoint]
    a1.start()
    for role in ("wireguard-gateway", "vpn-connector", "vpn-exit"):
        a1.ok("node", "role", "add", "a1", role, "--yes")
    a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "a1")
    a1.ok("subnet", "create", "out", "--network", "internet", "--node", "a1")
    a1.ok("resource", "create", "vault", "--node", "a1", "--protocol", "tcp", "--target", "10.20.0.9:7000")
    ana, boss = (a1.ok("user", "create", *args)["code"] for args in (["ana"], ["boss", "--role", "cluster_admin"]))
    a1.ok("grant", "create", "--user", "ana", "--resource", "vault", "--reviewers", "admins")
    wait_until(lambda: a1.status().get("wireguard_gateway", {}).get("running"), "the gateway to run")
    seen = site.browse("my_devices", link=f"{site.url}/#code={ana}", admin=f"{site.url}/#code={boss}", rap=env.rap, dir=a1.dir)

    for view in ("phone", "desktop"):
        decoded = tool("zbarimg", "--quiet", "--nodbus", "--raw", "--oneshot", "-Sbinary", os.path.join(env.folder, f"qr-{view}.png"))
        expect(decoded == seen["file"], f"the QR code on a {view} equals the downloaded file", decoded, seen["file"])
    expect(re.fullmatch(r"[\w-]{1,15}\.conf", seen["fileName"]), "the apps accept the file's name", seen["fileName"])
    settings = dict(re.findall(r"^(\w+) = (.+)$", seen["file"], re.MULTILINE))
    expect(settings.get("PersistentKeepalive") == "25", "the file keeps a NAT open", seen["file"])
    expect((settings["Endpoint"], settings["Address"], settings["DNS"]) == (endpoint, "100.96.0.2/32", "100.96.0.1"), "the settings", settings)
    expect("Address = 100.96.0.3/32, fd72:6170:7767::6460:3/128\n" in seen["exitFile"] and "AllowedIPs = 0.0.0.0/0, ::/0\n" in seen["exitFile"],
           "the file of a device with an exit node", seen["exitFile"])

    private = settings["PrivateKey"]
    public = subprocess.run(["wg", "pubkey"], input=private, capture_output=True, text=True, check=True).stdout.strip()
    sent = "\n".join(seen["requests"])
    expect(f'"public_key":"{public}"' in sent, "the browser registers the public key of the file")
    expect("clusterId" in seen["remains"], "the test reads the browser's storage")
    raw = base64.b64decode(private)
    for form in (private[:-1], base64.urlsafe_b64encode(raw).decode()[:-1], raw.hex()):
        expect(form not in sent, "no request contains the private key")
        expect(form not in seen["remains"], "the browser does not keep the private key")
    device, = (d for d in items(a1.cli("device", "list")) if d["name"] == "phone")
    expect(device["trust_state"] == "revoked", "the device is revoked", device)
