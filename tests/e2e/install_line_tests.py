"""The line that adds a host, and what an authority serves for it. tests/package runs the line on hosts with systemd."""

import hashlib
import http.client
import shlex
import socket
import ssl
import subprocess
from pathlib import Path

import prom
from api_tests import Laptop
from lib import CONFLICT, LIMIT, USAGE, clean_env, expect, free_port, run_rap, wait_until
from release_file_tests import bundle, program, write
from releasing import Signers, number_of
from shares import FAST_HEARTBEAT, share_alerts, wait_for_no_share_alert

DOWNLOADS_PER_ADDRESS = 4


class Authority:
    """An authority with an HTTPS listener."""

    def __init__(self, env, *run_args, cluster=None):
        """cluster: one whose only node has been initialised, and does not run yet."""
        self.port, self.metrics_port, self.folder = free_port(), free_port(), Path(env.folder)
        run_args = ("--api", f"127.0.0.1:{self.port}", "--metrics", f"127.0.0.1:{self.metrics_port}", *run_args)
        self.cluster = cluster or env.cluster(authorities=1, nodes=0, run_args=run_args)
        if cluster:
            cluster.a1.start(args=run_args)
        self.a1 = self.cluster.a1
        self.packages = Path(self.a1.dir, "packages")

    def offer(self):
        return self.a1.get("/v1/installer")

    def offered(self):
        return [p["name"] for p in self.offer()["packages"]]

    def line(self):
        return self.a1.ok("token", "create", "--publish-ssh")["install_command"]

    def request(self, path, source="127.0.0.1"):
        """The response, of which only the headers have been read."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=LIMIT,
                                                 source_address=(source, 0))
        connection.connect()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        connection.request("GET", path, headers={"Connection": "close"})
        return connection.getresponse()

    def metric(self, name, **labels):
        connection = http.client.HTTPConnection("127.0.0.1", self.metrics_port, timeout=LIMIT)
        connection.request("GET", "/metrics")
        return prom.value(prom.parse(connection.getresponse().read().decode()), name, **labels)


def shell(command, timeout_s=LIMIT, **variables):
    return subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=False, timeout=timeout_s,
                          stdin=subprocess.DEVNULL, env=clean_env() | variables)


def run_on_pretended_system(authority, line, tool, output):
    """The script refuses each of these systems before it changes anything."""
    folder = authority.folder / f"with-{tool}"
    write(folder / tool, f"#!/bin/sh\n{output}\n".encode())
    return shell(line, PATH=f"{folder}:/usr/bin:/bin")


def commands_run_by_prefixes(script, folder):
    """Gives a shell each prefix of the script in turn. Returns the commands traced for the proper prefixes, and
    for the whole script."""
    steps = [f"p=${{p}}{shlex.quote(c)}; command eval \"$p\"; {{ set +x; }} 2>&-" for c in script.rstrip("\n")]
    path = folder / "prefixes"
    path.write_text("\n".join(["PS4='ran '; p='set -x\n'", *steps[:-1], "echo whole >&2", steps[-1]]))
    truncated, _, whole = shell(f"dash {path}", 10 * LIMIT, PATH="/usr/bin:/bin").stderr.partition("whole\n")
    return [[line for line in text.splitlines() if line.startswith("ran ")] for text in (truncated, whole)]


def test_the_install_line_trusts_only_the_pinned_key_and_a_whole_script(env):
    cert, key = Path(env.folder, "cert.pem"), Path(env.folder, "key.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    "/CN=rap.example.com", "-keyout", key, "-out", cert], check=True, capture_output=True)
    authority = Authority(env, "--api-cert", cert, "--api-key", key)
    plain = authority.a1.cli("token", "create", "--publish-ssh", "--print-join")
    expect(plain.json["install_command"] is None and plain.json["join_command"] and str(authority.packages) in plain.err,
           "without packages, the command says where they belong", plain)
    expect(authority.request("/install.sh").status == 404, "there is no script without packages")

    write(authority.packages / "rap-1.0-linux-amd64.tar.gz", b"not an archive")
    admin = Laptop(env).log_in(authority.a1, f"127.0.0.1:{authority.port}", "ops", "--role", "cluster_admin")
    made = admin.ok("token", "create", "--publish-ssh")
    line, script = made["install_command"], authority.request("/install.sh").read().decode()
    expect(line.startswith(f"RAP_TOKEN={made['token']} ") and line.count("rapj1_") == 1 and "rapj1_" not in script,
           "the token is only in a variable of the line", line)

    for tool, output, text in (("uname", '[ "$1" = -s ] && echo Linux || echo armv7l', "this host has armv7l"),
                               ("getconf", "exit 1", "such as musl"),
                               ("getconf", "echo glibc 2.28", "this host has glibc 2.28")):
        done = run_on_pretended_system(authority, line, tool, output)
        expect(done.returncode == 1 and text in done.stderr, f"the script runs, and says {text!r}", done)

    write(authority.folder / ".curlrc", f"output = {authority.folder}/saved\n".encode())
    done = shell(f"{line} --unknown", CURL_HOME=str(authority.folder))
    expect(done.returncode == 1 and "the only options" in done.stderr, "the script runs despite the user's .curlrc", done)

    pin = authority.offer()["pin"]
    done = run_on_pretended_system(authority, line.replace(pin, "sha256//" + "A" * 43 + "="), "getconf", "exit 1")
    expect(done.returncode == 90 and "rap-install" not in done.stderr, "a wrong pin fails the line and runs nothing", done)

    truncated, whole = commands_run_by_prefixes(script, authority.folder)
    expect(whole and not truncated, "only the whole script runs a command", truncated[:5], whole[:5])


def test_one_network_cannot_take_all_package_downloads(env):
    authority = Authority(env, *FAST_HEARTBEAT)
    name, content = "rap_1.10+deb12_amd64.deb", bytes(range(251)) * 20000
    write(authority.packages / name, content)
    expect(authority.offered() == [name], "the package is offered", authority.offer())
    stalled = []

    def stall(addresses):
        """The authority ends a stalled download after 15 seconds, so each call takes the places that have become free."""
        for host in range(1, addresses + 1):
            while (response := authority.request(f"/install/{name}", source=f"127.0.1.{host}")).status == 200:
                stalled.append(response)
        return response.read().decode()
    title = wait_until(lambda: stall(6) and share_alerts(authority.a1).get("downloads"), "an alert at 24 of 28 downloads", 30, 1)
    expect(title.startswith("Network 127.0.1.0/24 "), "the alert names the network", title)
    expect("your network has used its share of the 32 concurrent package downloads" in (text := stall(8)), "the network is refused", text)
    expect(authority.request(f"/install/{name}", source="127.0.2.1").read() == content, "another network gets the package")
    for response in stalled:
        response.close()
    wait_for_no_share_alert(authority.a1)


def test_the_install_line_serves_only_listed_packages_within_limits(env):
    authority = Authority(env)
    content = bytes(range(251)) * 20000
    name = "rap_1.10+deb12_amd64.deb"
    for file in (name, "rap_1.9+deb12_amd64.deb", "rap-client_1.10+deb12_amd64.deb", "rap-1.0-linux-arm64.rpm"):
        write(authority.packages / file, content if file == name else b"other")
    write(authority.packages / "SHA256SUMS", f"{'0' * 64}  rap-1.0-linux-arm64.rpm\n{'1' * 64}  rap-1.0-linux-amd64.rpm\n".encode())
    expect(authority.offered() == [name], "the newest package of each system, unless SHA256SUMS disagrees", authority.offer())
    expect("package_not_offered" in authority.a1.cli("doctor").out, "the doctor reports the file that was left out")
    expect(hashlib.sha256(content).hexdigest() in authority.request("/install.sh").read().decode(), "the script has the hash")
    sums = (authority.packages / "SHA256SUMS").read_text()
    for form, offered in ((f"{'0' * 64}\n".encode(), []), (b"", []), (sums.encode("utf-8-sig"), [name]), (sums.encode("utf-16"), [name]),
                          (sums.replace("\n", " \r").encode(), [name]), (sums.replace("  ", " my files/").encode(), [name])):
        write(authority.packages / "SHA256SUMS", form)
        expect(authority.offered() == offered and "SHA256SUMS" in authority.offer()["warning"],
               "no form of SHA256SUMS turns the check off", form, authority.offer())
    for path in ("rap_1.9+deb12_amd64.deb", "rap-1.0-linux-arm64.rpm", "SHA256SUMS", "..%2Fmember%2Fnode.key", "../member/node.key"):
        expect(authority.request(f"/install/{path}").status == 404, f"{path} is not served")

    stalled = [authority.request(f"/install/{name}") for _ in range(DOWNLOADS_PER_ADDRESS)]
    refused = authority.request(f"/install/{name}")
    expect([r.status for r in (*stalled, refused)] == [200] * DOWNLOADS_PER_ADDRESS + [503], "one address has a limit")
    expect(authority.request(f"/install/{name}", source="127.0.0.2").read() == content, "another address gets the package")
    expect(authority.request("/readyz").status == 200, "the API answers meanwhile")
    expect(authority.metric("rap_install_downloads_refused_total") == 1 and
           authority.metric("rap_install_downloads_total", kind="package") == DOWNLOADS_PER_ADDRESS + 1, "the metrics count both")
    stalled.pop().close()
    wait_until(lambda: authority.request(f"/install/{name}").status == 200, "an aborted download to free its place")

    authority.a1.stop()
    authority.a1.start(args=("--packages-url", "http://127.0.0.1:1/rap/"))
    wait_until(lambda: authority.request("/install.sh").status == 200, "the script to be served after a restart")
    expect(authority.offered() == [name, "rap-1.0-linux-amd64.rpm"], "with a mirror, a line in SHA256SUMS is enough", authority.offer())
    secret = authority.a1.cli("agent", "run", "--check", "--packages-url", "https://user:secret@mirror.example.com/")
    expect(secret.rc == USAGE, "a mirror's URL is public, so it cannot have a password", secret)
    expect("blocked" not in authority.a1.final_log(), "a starting authority does not take its packages for blocked")


def test_the_install_line_offers_the_running_release_and_never_a_blocked_or_unsigned_one(env):
    authority = Authority(env)
    signers, running = Signers(env, authority.cluster, count=1, need=1), number_of(env.rap)
    files = {version: bundle(authority.folder / f"{version}.tar.gz", program("linux-amd64", running + by))
             for version, by in (("1.0", -1), ("2.0", 0), ("3.0", 1))}

    def expect_offer(version, source, why):
        offer = authority.offer()
        expect((offer["source"], [p["version"] for p in offer["packages"]]) == (source, [version]), why, offer)

    signers.release(files["3.0"], "3.0")
    expect(authority.offer()["command"] is None, "a release that is not rolled out yet is not offered")
    signers.release(files["1.0"], "1.0")
    expect_offer("1.0", "release", "an earlier release is better than none")
    copied = write(authority.packages / "rap-2.0~git1-linux-amd64.tar.gz", files["2.0"].read_bytes())
    expect_offer("2.0~git1", "directory", "the directory comes before an earlier release")
    signers.release(files["2.0"], "2.0")
    expect_offer("2.0", "release", "the running release comes first")
    path = "/install/rap-2.0-linux-amd64.tar.gz"
    expect(authority.request(path).read() == files["2.0"].read_bytes(), "the release's file is served")

    authority.a1.ok("release", "block", "2.0", "--reason", "test")
    wait_until(lambda: authority.request(path).status == 404, "the blocked release to be withdrawn")
    expect_offer("1.0", "release", "the copy of a blocked release in the directory is not offered")
    expect(copied.name in authority.offer()["warning"], "the warning names the copy", authority.offer())
    Signers(env, authority.cluster, count=2, need=1)
    expect(authority.offer()["command"] is None, "a release without a valid signature is not offered", authority.offer())


def test_a_repeated_join_succeeds_only_on_a_running_member_of_that_cluster(env):
    c = env.cluster(authorities=1, nodes=0)
    made = c.a1.cli("token", "create", "--auto-approve", "--publish-ssh")
    expect(made.json["install_command"] is None and "no HTTPS listener" in made.err, "there is no line without a listener", made)
    host = c.add("n1")
    join = host.join_args(env.token_file(made.json["token"]))
    node_id = host.ok(*join)["node_id"]
    host.refused(CONFLICT, "exists", *join, "--if-needed")
    host.start()
    host.refused(CONFLICT, "exists", *join)
    again = host.ok(*join, "--if-needed")
    expect((again["state"], again["node_id"]) == ("member", node_id), "the spent token is not needed", again)
    again = host.ok(*join, "--if-needed", "--again")
    expect((again["state"], again["node_id"]) == ("member", node_id), "a repeated --again keeps a valid membership", again)

    other = env.new_cluster("other")
    other.init("other")
    refused = host.refused(CONFLICT, "exists", *host.join_args(other.token()[0]), "--if-needed")
    expect("another cluster" in refused.err, "the message names the conflict", refused)
    c.a1.ok("node", "revoke", "n1", "--reason", "test", "--yes")
    wait_until(lambda: host.status()["health"] == "revoked", "the node to learn of its revocation")
    expect("--again" in host.refused(CONFLICT, "exists", *join, "--if-needed").err, "a revoked host is told how to join again")


def test_a_repeated_join_with_again_leaves_another_cluster_only_once(env):
    c, other = env.cluster(authorities=1, nodes=0), env.new_cluster("other")
    other.init("other")
    host = c.add("n1")
    host.ok(*host.join_args(c.token("--auto-approve")[0]))
    move = host.join_args(other.token("--auto-approve", "--uses", "1")[0], "--if-needed", "--again")
    moved = host.ok(*move)
    expect(moved["state"] == "approved", "the host moves to the other cluster", moved)
    host.refused(CONFLICT, "exists", *move)
    expect(host.start().id == moved["node_id"], "the spent token has not cost the stopped node its membership")


def test_the_install_line_is_offered_by_a_node_that_became_an_authority_while_running(env):
    c = env.cluster(authorities=1, nodes=0)
    a2 = c.add("a2")
    a2.ok(*a2.join_args(c.token("--auto-approve")[0]))
    write(Path(a2.dir, "packages", "rap-1.0-linux-amd64.tar.gz"), b"not an archive")
    c.promote(a2.start(args=("--api", f"127.0.0.1:{free_port()}")))
    wait_until(lambda: a2.get("/v1/installer")["command"], "the new authority to offer a line")


def test_the_install_line_passes_account_limits_to_join(env):
    authority = Authority(env)
    create, options = ("token", "create", "--publish-ssh"), "--accounts on --sudo on --groups adm,tty --uids 80000-80009"
    for refused in (("token", "create", "--accounts", "on"), (*create, "--sudo", "on"), (*create, "--accounts", "on", "--groups", "$(id)")):
        expect(authority.a1.cli(*refused).rc == USAGE, "a usage error", refused)
    expect(authority.a1.ok("token", "list")["items"] == [], "no token was created")
    said = run_rap(env.rap, *create, *options.split(), "--data-dir", authority.a1.dir)
    expect(f" --ssh {options}\n" in said.out, "without packages, the line for `rap join` has the options", said)

    write(authority.packages / "rap-1.0-linux-amd64.tar.gz", b"not an archive")
    made = authority.a1.ok(*create, "--print-join", *options.split())
    expect(made["join_command"].endswith(f" --ssh {options}") and made["install_command"].endswith(f" {options}"), "both lines", made)
    done = run_on_pretended_system(authority, made["install_command"], "getconf", "exit 1")
    expect("such as musl" in done.stderr, "the script accepts the options", done)

    # Only the script's steps that change the host are replaced.
    steps = "check_system check_membership install_if_needed systemctl as_root".split()
    stubs = "".join(f"{step}() {{ :; }}\n" for step in steps) + 'as_root_with_tokens() { echo "$*"; }; in_this_cluster=no\n'
    script = authority.request("/install.sh").read().decode().replace('    check_options "$@"\n', stubs + 'check_options "$@"\n')
    write(authority.folder / "bin/rap", b"#!/bin/sh\n")
    write(authority.folder / "install.sh", script.encode())
    for given, passed in ((options, f" {options} --ssh"), ("--accounts=on", " --accounts=on --ssh"), ("", "")):
        done = shell(f"sh {authority.folder}/install.sh {given}", RAP_TOKEN="x", PATH=f"{authority.folder}/bin:/usr/bin:/bin")
        expect(done.stdout.endswith(f" join --token-file -{passed}\n"), "the arguments of `rap join`", given, done)
