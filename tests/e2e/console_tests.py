"""The page at the API's address, in Chromium: people sign in, look and decide."""

import gzip
import http.client
import http.server
import os
import re
import ssl
import threading

from api_tests import Laptop
from chromium import browse, tool, trust_root
from lib import OK, expect, free_port, items, need_root, wait_until
from workload_tests import apply, end_all

HERE = os.path.dirname(os.path.abspath(__file__))
NAME = "console.test"
FIRST_LOAD_MAX = 60_000  # bytes, compressed
PAGE_LOAD_MAX = 112_000  # the first load, and the code of any other page
MARKUP = '<img src=x onerror="document.title=1">'


class Site:
    """An authority that serves under a name, with a certificate of an authority that only this test's browsers trust."""

    names = f"DNS:{NAME}"

    def __init__(self, env, authorities=1, nodes=0, run_args=(), cluster=None):
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://{NAME}:{self.port}"
        self.cert, self.key = self.certify()
        self.cluster = cluster or env.cluster(authorities, nodes, run_args=run_args)
        a1 = self.cluster.a1
        a1.stop()
        a1.run_args += ["--api", f"127.0.0.1:{self.port}", "--api-cert", self.cert, "--api-key", self.key]
        a1.start()

    def certify(self):
        folder = os.path.join(self.env.folder, "ca")
        ca, leaf = (os.path.join(folder, n) for n in ("ca", "leaf"))
        os.makedirs(folder)
        new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90")
        tool(*new, "-subj", "/CN=authority of a test", "-addext", "keyUsage=critical,keyCertSign",
             "-keyout", f"{ca}.key", "-out", f"{ca}.crt")
        tool(*new, "-subj", f"/CN={NAME}", "-addext", f"subjectAltName={self.names}", "-addext", "basicConstraints=CA:FALSE",
             "-CA", f"{ca}.crt", "-CAkey", f"{ca}.key", "-keyout", f"{leaf}.key", "-out", f"{leaf}.crt")
        trust_root(self.home, f"{ca}.crt")
        return f"{leaf}.crt", f"{leaf}.key"

    def browse(self, test, **given):
        """Runs console/tests/TEST.mjs; what it saw."""
        return browse(self.env, test, given | {"url": self.url, "home": self.home})


def test_a_browser_signs_in_with_a_code_and_admits_a_host(env):
    """Where only people decide, so that the code signs for the browser; in the next test it does not."""
    site = Site(env)
    c = site.cluster
    host = c.add("web1")
    joining = host.join_start(c.token("--uses", "1")[0], "--role", "relay-node")  # a token without roles allows every role
    c.pending("web1")
    laptop = Laptop(env).log_in(c.a1, f"127.0.0.1:{site.port}", "boss", "--role", "cluster_admin")
    c.a1.ok("cluster", "update", "--local-admin", "read-only")
    made = laptop.rap("user", "create", "ops", "--role", "cluster_admin", "-o", "json")
    link = f"{site.url}/#code={made.json['code']}"
    expect(link in made.err and f"rap login https://127.0.0.1:{site.port} --code {made.json['code']}" in made.err,
           "what to pass on", made.err)
    laptop.ok("user", "create", "eve")
    laptop.ok("user", "disable", "eve", "--reason", MARKUP)
    seen = site.browse("by_code", link=link, host="web1", axe="all")
    print(f"    the overview is there {min(seen['loads']):.0f} ms after the page was asked for")
    expect(seen["address"] == f"{site.url}/", "the code is not in the address any more", seen["address"])
    expect(MARKUP in seen["text"] and seen["images"] == 0, "text stays text", seen["text"])
    expect("rap init" in seen["text"] and "root CA key" in seen["text"], "the owner decides, too", seen["text"])
    expect(joining.wait(30) == OK, "the host is in")
    approved, = wait_until(lambda: [e for e in items(c.a1.cli("audit", "list", "--event-type", "join_approved"))
                                    if e["subject_name"] == "web1"], "the audit")
    expect((approved["actor_id"], approved["details"]["by"]["address"]) == ("user:ops", "127.0.0.1"), "who it was",
           approved)


def test_the_console_and_the_doctor_warn_of_unsafe_authorities(env):
    site = Site(env, authorities=3)
    c = site.cluster

    def warnings():
        c.settle()
        r = c.a3.cli("doctor")
        expect(r.rc == OK, "a warning does not fail the doctor", r)
        return [(check["code"], *re.findall(r"\ba\d\b", check["text"])) for check in items(r) if check["check"] == "security"]

    def invite(name, role):
        return f"{site.url}/#code={c.a1.ok('user', 'create', name, '--role', role)['code']}"
    c.settle()
    c.a1.ok("resource", "create", "db", "--node", "a2", "--protocol", "postgres", "--target", "127.0.0.1:1")
    c.a1.ok("pool", "create", "edge")
    c.a1.ok("pool", "add", "edge", "a1")
    links = {"owner": invite("boss", "owner"), "admin": invite("ops", "platform_admin")}
    expect(warnings() == [], "no owner has logged in")
    site.browse("security_warnings", **links)
    expect((seen := warnings()) == [("local_admin_full",), ("authority_exposed", "a2")], "an unused pool exposes nothing", seen)
    c.a1.ok("resource", "set", "db", "--pool", "edge")
    c.a1.ok("node", "role", "add", "a2", "web-ingress")
    c.a1.ok("cluster", "update", "--local-admin", "read-only")
    expect((seen := warnings()) == [("authority_exposed", "a1"), ("authority_exposed", "a2")], "a pool and an ingress", seen)
    c.a1.stop()
    c.a2.stop()
    wait_until(lambda: c.a3.ok("cluster", "show", "--stale")["security_warnings"] == [], "no warning without a quorum")


def test_factors_let_somebody_in_again_and_confirm_what_they_decide(env):
    """A passkey on one browser, the same one on another; a password with an app; a recovery code."""
    site = Site(env)
    c = site.cluster
    host = c.add("web1")
    joining = host.join_start(c.token("--uses", "1")[0])
    c.pending("web1")
    code = c.a1.ok("user", "create", "ops", "--role", "cluster_admin")["code"]
    site.browse("factors", link=f"{site.url}/#code={code}", host="web1", login="ops")
    expect(joining.wait(30) == OK, "the host is in")
    by = [e["details"]["by"]["confirmed_by"] for e in items(c.a1.cli("audit", "list", "--event-type", "device_signed_in"))]
    expect(by == ["passkey", "password", "recovery"], "the audit says by what", by)


def test_a_browser_approves_a_container_and_reads_a_log(env):
    site = Site(env)
    a1 = site.cluster.a1
    env.at_end.append(lambda: end_all(env))
    apply(env, a1, "name: tick\nrun: [/bin/sh, -c, 'echo once upon a time; exec sleep infinity']\nnodes: a1\n---\n"
                   "name: vpn\nimage: vpn\nprivileges: [NET_ADMIN]\nnodes: a1\n")
    code = a1.ok("user", "create", "ben", "--role", "platform_admin")["code"]
    site.browse("workload", link=f"{site.url}/#code={code}", line="once upon a time")
    expect(a1.get("/v1/workloads/vpn")["approved_by"] == "user:ben", "who approved it")


def test_a_browser_shows_who_leads_to_a_network_and_why_nobody_does(env):
    need_root()  # or a node has no tunnels
    site = Site(env)
    a1 = site.cluster.a1
    a1.stop()
    a1.environment = {"RAP_NET_SOCKET": f"{env.folder}/none"}
    a1.start()
    a1.ok("node", "role", "add", "a1", "vpn-connector", "--yes")
    a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "a1")
    wait_until(lambda: items(a1.cli("subnet", "list"))[0]["state"] == "blocked", "a1 to say that it has no rap-net")
    code = a1.ok("user", "create", "ben", "--role", "platform_admin")["code"]
    site.browse("networks", link=f"{site.url}/#code={code}", why="is not installed")


class Below(http.server.BaseHTTPRequestHandler):
    """/rap/ is the authority's, as nginx does it; all else is another application's."""
    port = None

    def pass_on(self):
        if not self.path.startswith("/rap/"):
            self.send_error(404)
            return
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        there = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=40)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        there.request(self.command, self.path[4:], body or None, dict(self.headers))
        answer = there.getresponse()
        data = answer.read()
        self.send_response(answer.status)
        for name, value in answer.getheaders():
            if name.lower() not in ("connection", "content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)
        there.close()

    do_GET = do_POST = pass_on

    def log_message(self, *_args):  # pylint: disable=arguments-differ
        pass


def test_the_page_opens_below_a_path_and_without_site_data(env):
    site = Site(env)
    Below.port = site.port
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Below) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        site.url = f"http://localhost:{proxy.server_port}/rap/"
        for name, stores in (("ana", True), ("ben", False)):
            code = site.cluster.a1.ok("user", "create", name, "--role", "cluster_admin")["code"]
            seen = site.browse("below_a_path", link=f"{site.url}#code={code}", stores=stores)
            expect(seen["address"].startswith(site.url) and (seen["told"] == 0) == stores, f"stores {stores}", seen)
        proxy.shutdown()


def test_who_has_not_signed_gets_the_page_and_no_more(env):
    port = free_port()
    env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    c = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=20)

    def get(target, method="GET"):
        c.request(method, target)
        answer = c.getresponse()
        return answer.status, answer.read(), dict(answer.getheaders())
    status, page, headers = get("/")
    policy = headers["Content-Security-Policy"]
    expect(status == 200 and "default-src 'none'" in policy and "unsafe" not in policy, "the page", status, headers)
    assets = re.findall(r'"(assets/[^"]+)"', page.decode())
    expect(len(assets) >= 2, "its scripts and its style", page)
    load = len(page)
    for asset in assets:
        status, data, headers = get(f"/{asset}")
        load += len(data)
        expect(status == 200 and len(gzip.decompress(data)) > 1000 and "immutable" in headers["Cache-Control"] and
               headers["X-Content-Type-Options"] == "nosniff", "what it is made of", status, headers)
    expect(load <= FIRST_LOAD_MAX, "nobody waits for the page on a train: import what the first view does not need where it is used", load)
    shared = re.findall(r'data-shared="([^"]+)"', page.decode())
    expect(len(assets) == 3 and len(shared) == 1, "each chunk costs a request: import shared modules in bundles/shared.ts", assets, shared)
    code = b"".join(gzip.decompress(get(f"/{asset}")[1]) for asset in assets).decode()
    bundles = {name: len(get(f"/assets/{name}")[1]) for name in re.findall(r'import\("\./([^"]+)"\)', code)}
    load += len(get(f"/assets/{shared[0]}")[1]) + max(bundles.values())
    expect(load <= PAGE_LOAD_MAX, "every page loads quickly: split the largest file of console/src/bundles", load, bundles)
    expect(get("/assets/../browser.pem")[0] == 404 and get("/assets/")[0] == 404, "nothing else is there")
    expect(get("/", "POST")[0] == 403 and get("/index.html")[0] == 403 and get("/v1/nodes")[0] == 403, "the API is signed")
