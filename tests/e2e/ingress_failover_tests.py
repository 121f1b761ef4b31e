"""Two ingress nodes share a floating address in front of three authorities, as docs/operate/high-availability.md describes."""

import contextlib
import os
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from computers import Computer
from floating_address import FloatingAddress
from lib import DEGRADED, OK, expect, items, wait_until
from namespace_sockets import call_in
from netns import NetCluster
from services import offer
from web_apps import APPS, NAME, Recorder, Site, tool

FAILOVER_MAX_S = 10
SLOWER_FAULTS_MAX_S = {
    # RAP must notice these faults before keepalived or the ingress node can react.
    "ingress-without-authorities": 15, "authority-https-frozen": 15, "authority-without-quorum": 15,
    "ingress-https-frozen": 15,
    # Here the kernel still accepts connections, and the browser may wait until its TLS handshakes time out.
    "ingress-all-frozen": 45,
}
READY_PATH = "/readyz/web-ingress"


def page(path):
    return f"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: close\r\n\r\n<!doctype html><p>page {path}</p>".encode()


class RedundantSite(Site):
    """n1 listens on all addresses, and n2 only on the floating one. The user's host reaches both through a router."""

    def __init__(self, env, nodes=3):  # pylint: disable=super-init-not-called
        self.env, self.home, self.url = env, os.path.join(env.folder, "home"), f"https://{NAME}"
        self.cert, self.key = self.certify()
        c = self.cluster = NetCluster(env).bootstrap(3, nodes)
        self.floating = FloatingAddress(env, c.net, [c.n1, c.n2], "web-ingress")
        for node, listener in ((c.n1, []), (c.n2, ["--web", f"{self.floating.address}:443"])):
            c.a1.ok("node", "role", "add", node.name, "web-ingress")
            node.stop()
            node.run_args = ["--api-cert", self.cert, "--api-key", self.key, *listener]
            node.start()
        self.user_space = c.net.host("user")

    @property
    def admin(self):
        return self.cluster.wait_leader()

    def serving_authority(self):
        """The authority of the newest application session. It becomes the leader, so that its loss also causes an election."""
        entry = self.admin.get("/v1/sessions?order=newest")["items"][0]["entry_node_id"]
        found = next(a for a in self.cluster.authorities() if a.id == entry)
        if self.admin is not found:
            self.admin.ok("authority", "transfer", found.name, "--yes")
        self.cluster.settle()
        return found

    def status_of(self, path):
        """The HTTP status at the floating address, or "000" without an answer."""
        return subprocess.run(["ip", "netns", "exec", self.user_space, "curl", "-sk", "-m", "5", "--noproxy", "*", "-o", "/dev/null",
                               "-w", "%{http_code}", f"https://{self.floating.address}{path}"],
                              capture_output=True, text=True, check=False).stdout


@contextlib.contextmanager
def https_process_frozen(node):
    pid = node.status()["https_process"]["pid"]
    os.kill(pid, signal.SIGSTOP)
    yield
    with contextlib.suppress(ProcessLookupError):  # The daemon replaces it after a while.
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def killed(node):
    node.kill9()
    yield
    node.start()


@contextlib.contextmanager
def frozen(node):
    node.freeze()
    yield
    node.thaw()


@contextlib.contextmanager
def all_processes_frozen(node):
    with https_process_frozen(node), frozen(node):
        yield


@contextlib.contextmanager
def separated(net, node, others):
    for other in others:
        net.cut(node, other)
    yield
    for other in others:
        net.mend(node, other)


@contextlib.contextmanager
def unplugged(floating, node, silently):
    floating.cut(node, silently)
    yield
    floating.mend(node)


# The name of each fault, whether the user may have to reload the application, and its context for a site and a node.
INGRESS_FAULTS = {
    "ingress-link-cut": (False, lambda site, node: unplugged(site.floating, node, silently=True)),
    "ingress-carrier-lost": (False, lambda site, node: unplugged(site.floating, node, silently=False)),
    "ingress-killed": (True, lambda site, node: killed(node)),
    "ingress-frozen": (True, lambda site, node: frozen(node)),
    "ingress-https-frozen": (True, lambda site, node: https_process_frozen(node)),
    "ingress-all-frozen": (True, lambda site, node: all_processes_frozen(node)),
    "ingress-without-authorities": (True, lambda site, node: separated(site.cluster.net, node, site.cluster.authorities())),
}
AUTHORITY_FAULTS = {
    "authority-killed": (False, lambda site, node: killed(node)),
    "authority-frozen": (False, lambda site, node: frozen(node)),
    "authority-https-frozen": (True, lambda site, node: https_process_frozen(node)),
    "authority-cut-off": (False, lambda site, node: separated(site.cluster.net, node, [n for n in site.cluster.nodes.values() if n is not node])),
    "authority-without-quorum": (True, lambda site, node: separated(site.cluster.net, node, [*site.cluster.others(node), site.cluster.n3])),
}
FAULTS = INGRESS_FAULTS | AUTHORITY_FAULTS


def await_step(site, browsing, step):
    """Waits for askOutside of console/tests/steps.mjs. The browser continues when the returned file is removed."""
    path = os.path.join(site.env.folder, "step")
    wait_until(lambda: browsing.done() or os.path.exists(path), f"the browser to ask for {step}", limit=120, every=0.02)
    expect(not browsing.done() or browsing.result() is None, "the browser is still running")
    with open(path, encoding="utf-8") as f:
        expect(f.read() == step, f"the browser asks for {step}")
    return path


def seconds_until_cli_works(laptop):
    began = time.monotonic()
    wait_until(lambda: laptop.rap("node", "list", "--timeout", "3s").rc == OK, "a command through the floating address")
    return time.monotonic() - began


def cause_fault(site, browsing, laptop, name, faults):
    """Returns the node that had the fault, and the seconds until the CLI worked. The fault lasts until `faults` is closed."""
    step = await_step(site, browsing, f"prepare {name}")
    site.admin.ok("user", "create", name)
    node = site.floating.wait_holder() if name in INGRESS_FAULTS else site.serving_authority()
    os.remove(step)
    step = await_step(site, browsing, f"cause {name}")
    faults.enter_context(FAULTS[name][1](site, node))
    os.remove(step)
    return node, seconds_until_cli_works(laptop)


def work_through_faults(env, names, repairs):
    """Each fault is repaired before the next one if `repairs` is set, and the user finally signs in again. Otherwise the faults add up."""
    site = RedundantSite(env)
    c, cli_seconds = site.cluster, {}
    site.floating.start()
    paths = [f"/{name}" for name in ("first", "later", *names)]
    wiki = call_in(c.net.space_of("n3"), Recorder, env, {path: page(path) for path in paths})
    offer(c.a1, "wiki", c.n3, wiki.target, "http")
    code = c.a1.ok("user", "create", "ana", "--role", "cluster_admin", "--grant", "wiki")["code"]
    site.floating.wait_holder()
    laptop = Computer(env, prefix=["ip", "netns", "exec", site.user_space])
    laptop.ok("login", f"https://{site.floating.address}", "--code", c.a1.ok("user", "create", "ops", "--role", "auditor")["code"])
    given = {"link": f"{site.url}/#code={code}", "login": "ana", "address": site.floating.address, "application": f"https://wiki.{APPS}",
             "faults": [{"name": name, "mayReload": FAULTS[name][0]} for name in names], "signsInAgain": repairs}
    with ThreadPoolExecutor(1) as thread:
        browsing = thread.submit(call_in, site.user_space, lambda: site.browse("floating_address", oneProcess=False, **given))
        for name in names:
            faults = contextlib.ExitStack()
            node, cli_seconds[name] = cause_fault(site, browsing, laptop, name, faults)
            step = await_step(site, browsing, f"finish {name}")
            if repairs:
                faults.close()
                c.settle()
                holder = site.floating.wait_holder()
                expect(holder is not node, f"the address does not return after {name}")
            os.remove(step)
        seen = browsing.result()
    laptop.ok("login", f"https://{site.floating.address}", "--code", site.admin.ok("user", "create", "ben")["code"])
    for name, seconds in seen["seconds"].items():
        seconds["CLI"] = cli_seconds[name]
        print(f"    {name}: " + ", ".join(f"{what} {s:.1f} s" for what, s in seconds.items()))
        limit = SLOWER_FAULTS_MAX_S.get(name, FAILOVER_MAX_S)
        expect(max(seconds.values()) < limit, f"everything works within {limit} s after {name}", seconds)
    expect((seen["prompts"], seen["promptsToSignIn"]) == (0, int(repairs)), "only a new sign-in asks for the passkey", seen)


def test_a_floating_address_keeps_the_console_and_an_application_working(env):
    work_through_faults(env, ["ingress-link-cut", "authority-killed"], repairs=False)


def test_a_floating_address_survives_each_fault_of_an_ingress_node(env):
    work_through_faults(env, list(INGRESS_FAULTS), repairs=True)


def test_a_floating_address_survives_each_fault_of_an_authority(env):
    work_through_faults(env, list(AUTHORITY_FAULTS), repairs=True)


def run_as_packaged(site, node):
    """Restarts the node as rap.service runs it: as an unprivileged user with one capability, and with a private data directory."""
    folder = site.env.outside_folder()
    os.chmod(folder, 0o755)
    node.stop()
    node.dir, node.rap = shutil.move(node.dir, folder), shutil.copy(node.rap, folder)
    node.run_args = [shutil.copy(arg, node.dir) if arg in (site.cert, site.key) else arg for arg in node.run_args]
    tool("chown", "-R", "nobody:nogroup", node.dir)
    os.chmod(node.dir, 0o750)
    node.prefix += ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=keep",
                    "--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service"]
    node.start()


def set_validity(site, node, days):
    path = os.path.join(node.dir, os.path.basename(site.cert))
    tool("openssl", "x509", "-in", site.cert, "-signkey", site.key, "-days", str(days), "-out", f"{path}.new")
    os.chmod(f"{path}.new", 0o644)
    os.rename(f"{path}.new", path)


def wait_unready(node, reason):
    def reported():
        r = node.cli("status", "--check", "--role", "web-ingress")
        expect(r.rc == DEGRADED and reason in r.err, "the check", r.rc, r.err)
        return True
    wait_until(reported, f"{node.name} to report {reason!r}")


def test_a_floating_address_follows_certificates_and_outlasts_the_quorum(env):
    site = RedundantSite(env, nodes=2)
    c, floating = site.cluster, site.floating
    for node in floating.nodes:
        run_as_packaged(site, node)
    first = floating.start().wait_holder()
    second, = (node for node in floating.nodes if node is not first)
    expect(site.status_of(READY_PATH) == "200", "the public listener answers the check")

    for node in floating.nodes:
        set_validity(site, node, days=3)
    wait_until(lambda: {a["subject_name"] for a in items(c.a1.cli("alert", "list")) if "api-cert" in str(a)} == {"n1", "n2"},
               "an alert for each certificate")
    set_validity(site, first, days=-1)
    wait_unready(first, "certificate: expired")
    floating.wait_holder([second])
    set_validity(site, first, days=90)
    expect(floating.wait_holder() is second, "the address does not return")

    c.a2.kill9()
    c.a3.kill9()
    for node in floating.nodes:
        wait_unready(node, "no authority with a quorum")
    wait_until(lambda: not any(map(floating.is_eligible, floating.nodes)), "keepalived to notice")
    wait_until(lambda: site.status_of(READY_PATH) == "503", "the public listener to fail the check")
    expect(site.status_of("/") == "200", "the console stays reachable without a quorum")
    c.a2.start()
    floating.wait_holder()
