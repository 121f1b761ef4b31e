"""What a node opens for others - the page, the API, metrics - opens, fails and comes back apart from what the node decides."""

import os
import socket
import subprocess
import urllib.request

from lib import OK, expect, free_port, need_root, wait_until
from services import make_certificate


def restart_with(node, *args):
    if node.process is not None:
        node.stop()
    node.run_args = [*args]
    node.start()


def read(path):
    with open(path, "rb") as f:
        return f.read()


def write(path, data):
    with open(path, "wb") as f:
        f.write(data)


def test_an_authority_decides_whatever_becomes_of_its_doors(env):
    """Each is broken in turn; who asks hears which and why, and it opens when the trouble is over."""
    c = env.cluster(authorities=1, nodes=0)
    cert, key = make_certificate(env.folder, "rap.test")
    good, metrics, api = read(key), free_port(), free_port()
    options = ["--api", f"127.0.0.1:{api}", "--api-cert", cert, "--api-key", key, "--metrics", f"127.0.0.1:{metrics}"]
    made = [0]

    def decides():
        made[0] += 1
        c.a1.ok("user", "create", f"u{made[0]}", "--role", "auditor")

    def closed():
        return c.a1.ok("status")["doors_closed"]

    def breaks(door, why, mend, *args):
        restart_with(c.a1, *(args or options))
        decides()
        said = closed()
        expect(len(said) == 1 and said[0].startswith(f"{door}: ") and why in said[0], f"the {door} is closed", said)
        doctor = c.a1.cli("doctor")
        expect("door_closed" in [i["code"] for i in doctor.json["items"]] and why in doctor.out, "doctor says so", doctor)
        checked = c.a1.cli("agent", "run", "--check", *(args or options))
        expect(checked.rc != OK and why in checked.err, "and --check, beforehand", checked)
        if door != "metrics":
            text = urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics", timeout=30).read().decode()
            expect(f'rap_door_open{{door="{door}"}} 0' in text, "and metrics", text)
        mend()
        if mend is not keep:
            wait_until(lambda: not closed(), f"the {door} to open by itself")
            checked = c.a1.cli("agent", "run", "--check", *options)
            expect(checked.rc == OK, "--check finds its own node's ports right", checked)

    def keep():
        pass

    os.remove(key)
    breaks("page", "no such file", lambda: write(key, good))
    subprocess.run(["openssl", "pkey", "-in", key, "-aes256", "-passout", "pass:x", "-out", f"{key}.new"], check=True)
    os.replace(f"{key}.new", key)
    breaks("page", "encrypted", lambda: write(key, good))
    other = make_certificate(env.folder, "other")[1]
    write(key, read(other))
    breaks("page", "does not match private key", lambda: write(key, good))
    for door, port in (("metrics", metrics), ("api", api)):
        c.a1.stop()
        with socket.create_server(("127.0.0.1", port)):
            breaks(door, "in use", keep)
        wait_until(lambda: not closed(), f"the {door} to open by itself")
    breaks("api", "requested address", keep, *(o.replace(f"127.0.0.1:{api}", f"192.0.2.77:{api}") for o in options))
    breaks("group", "no such group", keep, *options, "--socket-group", "nobody-has-this")


def test_a_chain_in_any_order_is_shown_as_browsers_want_it(env):
    """Root first, as some authorities send it, and with one that does not belong to it."""
    c = env.cluster(authorities=1, nodes=0)
    root, root_key = make_certificate(env.folder, "root")
    stray, _ = make_certificate(env.folder, "stray")
    ends = []
    for name, by, by_key, extra in (("middle", root, root_key, "basicConstraints=critical,CA:TRUE"), ("leaf", None, None, "subjectAltName=DNS:rap.test")):
        by, by_key = by or ends[0][0], by_key or ends[0][1]
        cert, key, asked, ext = (os.path.join(env.folder, f"{name}.{kind}") for kind in ("crt", "key", "csr", "ext"))
        write(ext, extra.encode())
        subprocess.run(["openssl", "req", "-new", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-keyout", key, "-out", asked],
                       check=True, capture_output=True)
        subprocess.run(["openssl", "x509", "-req", "-in", asked, "-CA", by, "-CAkey", by_key, "-CAcreateserial", "-days", "3",
                        "-extfile", ext, "-out", cert], check=True, capture_output=True)
        ends.append((cert, key))
    chain, api = os.path.join(env.folder, "chain"), free_port()
    write(chain, b"".join(read(f) for f in (root, stray, ends[0][0], ends[1][0])))
    restart_with(c.a1, "--api", f"127.0.0.1:{api}", "--api-cert", chain, "--api-key", ends[1][1])
    seen = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{api}", "-servername", "rap.test", "-showcerts", "-CAfile", root],
                          input=b"", capture_output=True, check=False, timeout=30).stdout.decode()
    names = [line.split("CN = ")[1] for line in seen.splitlines() if line.lstrip().startswith(("0 s:", "1 s:", "2 s:", "3 s:"))]
    expect(names == ["leaf", "middle", "root"] and "Verify return code: 0 (ok)" in seen, "in order", seen)


def test_check_judges_files_with_the_rights_of_the_service(env):
    """Run by root, who reads everything."""
    need_root()
    c = env.cluster(authorities=1, nodes=0)
    cert, key = make_certificate(env.folder, "rap.test")
    os.chmod(env.folder, 0o755)
    os.chmod(key, 0o600)
    options = ("--api", f"127.0.0.1:{free_port()}", "--api-cert", cert, "--api-key", key)
    c.a1.stop()
    expect(c.a1.cli("agent", "run", "--check", *options).rc == OK, "root's own")
    os.chown(c.a1.dir, 65534, 65534)
    checked = c.a1.cli("agent", "run", "--check", *options)
    expect(checked.rc != OK and "may not read" in checked.err and "nobody" in checked.err, "the service's user", checked)
