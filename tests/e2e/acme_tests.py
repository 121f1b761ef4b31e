"""Ingress nodes get and renew their HTTPS certificates by ACME."""

import base64
import contextlib
import datetime
import http.client
import http.server
import os
import shutil
import subprocess
import threading
import time
import types
from pathlib import Path

from acme_lab import DAY_S, LETS_ENCRYPT, NAME, Lab, Server, problem
from clocks import Clock
from doctor_checks import doctor, fails
from drill_targets import entered
from lib import DENIED, USAGE, UnixConnection, expect, items, run_rap, wait_until
from sandbox_probe import Probe
from services import make_certificate, offer
from web_apps import APPS, Recorder, Visitor

WIKI = f"wiki.{NAME}"
AS_NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
LOW_PORTS = ["--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service"]


def publish(lab, *names, target="127.0.0.1:9", protocol="http"):
    for name in names:
        offer(lab.a1, name, lab.a1, target, protocol)


def try_again(lab):
    lab.a1.ok("cluster", "update", "--acme", NAME)


def seconds(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def open_to_others(path):
    while path != "/tmp":
        os.chmod(path, os.stat(path).st_mode | 0o011)
        path = os.path.dirname(path)


def run_as_the_service_does(env, node):
    """The daemon gets another user and a single capability."""
    node.rap = shutil.copy(env.rap, env.folder)
    subprocess.run(["chown", "-R", "nobody:", node.dir], check=True)
    open_to_others(os.path.dirname(node.dir))
    node.prefix = [*node.prefix, *AS_NOBODY, *LOW_PORTS]


def open_websocket(lab, host):
    """A user's WebSocket to the application wiki, which returns the next four bytes."""
    code = lab.a1.ok("user", "create", "ana")["code"]
    lab.a1.ok("grant", "create", "--user", "ana", "--resource", "wiki")
    site = types.SimpleNamespace(env=lab.env, port=443, host=lambda name: f"{name}.{APPS}", call=lambda name: lab.connect(host, name))
    with entered(lab.net.space_of(host)):
        ana = Visitor(site, code).open("wiki")
    cookies = "; ".join(f"{k}={v}" for k, v in ana.cookies["wiki"].items())
    stream = lab.connect(host, f"wiki.{APPS}").sock
    stream.sendall(f"GET /socket HTTP/1.1\r\nHost: wiki.{APPS}\r\nOrigin: https://wiki.{APPS}\r\nCookie: {cookies}\r\nUpgrade: websocket\r\n"
                   "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n".encode())
    head = b""
    while not head.endswith(b"\r\n\r\n") and (byte := stream.recv(1)):
        head += byte
    expect(head.startswith(b"HTTP/1.1 101"), "the WebSocket opens", head)
    return stream


def test_two_ingress_nodes_get_and_renew_certificates_while_one_receives_all_challenges(env):
    lab = Lab(env, lifetime_s=40)
    lab.run_args += ["--apps-domain", APPS]
    lab.found()
    names = [NAME, *(f"{label}.{APPS}" for label in ("wiki", "grafana", "ci"))]
    for host in ("n1", "n2"):
        lab.enroll(host)
        lab.a1.ok("node", "role", "add", host, "web-ingress")
    lab.n2.stop()
    run_as_the_service_does(env, lab.n2)
    lab.n2.start()
    lab.net.inside(lab.net.router, "nft", f"add table ip lab; add chain ip lab web {{ type filter hook forward priority 0; }}; "
                   f"add rule ip lab web ip daddr {lab.net.addresses['n2']} tcp dport 80 drop")
    for name in names:
        lab.resolve(name, lab.net.addresses["n1"])
    with entered(lab.net.space_of("a1")):
        application = Recorder(env)
    publish(lab, "wiki", "grafana", "ci", target=f"127.0.0.1:{application.port}")
    lab.a1.ok("cluster", "update", *lab.options())
    lab.wait_valid(8)
    first = {(host, name): lab.served(host, name) for host in ("n1", "n2") for name in names}
    expect(len(set(first.values())) == 8, "each node has its own certificate for each name", first)
    expect("web-ingress" not in lab.a1.roles() and not os.path.exists(f"{lab.a1.dir}/https"), "the authority has no certificate")
    expect(len({r.source for r in lab.requests if r.kind == "sign-me-up" and r.status == 201}) == 2, "each node has its own account")

    with open_websocket(lab, "n2") as stream:
        in_use = lab.served("n2", f"wiki.{APPS}")
        for (host, name), before in (first | {("n2", f"wiki.{APPS}"): in_use}).items():
            wait_until(lambda: lab.served(host, name) != before, f"the renewal of {name} on {host}", 60)  # pylint: disable=cell-var-from-loop
        stream.sendall(b"ping")
        expect(stream.recv(4) == b"ping", "the WebSocket outlasts the renewal")
    expect({order["identifiers"][0]["value"] for order in lab.orders()} == set(names), "only published names are ordered", lab.orders())
    expect(not any("cannot get an HTTPS" in node.log() for node in (lab.n1, lab.n2)), "no order has failed")


def test_a_six_day_certificate_outlasts_a_ca_that_is_down_refuses_and_limits(env):
    lab, clock, start = Lab(env, lifetime_s=6 * DAY_S), Clock(env, os.path.join(env.folder, "clock")), time.time()
    asked = []
    lab.window = lambda certificate: asked.append(certificate) or (start + DAY_S, start + DAY_S + 60)
    lab.found(*lab.options(), start=False)
    clock.ahead(0)
    lab.a1.environment = clock.environment
    lab.a1.start()
    lab.wait_valid(1)
    old = lab.served("a1")
    wait_until(lambda: asked, "the request for renewal information")
    expect(os.stat(f"{lab.a1.dir}/https/{NAME}").st_mode & 0o077 == 0, "only the node reads its key")

    def fail_once(text, move=True):
        """Moves the clock to the next attempt, and returns the time until the one after it."""
        before = lab.a1.log().count("cannot get an HTTPS")
        if move:
            clock.ahead(int(seconds(lab.certificates()["a1", NAME]["retry_at"]) - time.time()) + 1)
        lab.a1.wait_for_log("cannot get an HTTPS", before + 1)
        row = lab.wait_problem(text)
        expect(row["state"] == "expiring" and lab.served("a1") == old, "the old certificate is served", row)
        return seconds(row["retry_at"])

    lab.stop_proxy()
    clock.ahead(DAY_S + 120)  # Without the CA's window, the renewal would be two days later.
    times = [fail_once("cannot reach the CA", move=False), fail_once("cannot reach the CA")]
    alert, = wait_until(lab.alerts, "the alert")
    expect(NAME in alert["title"] and "cannot reach the CA" in alert["detail"] and alert["severity"] == "warn", "the alert", alert)

    lab.fault = lambda kind, _: problem(403, "caa", "CAA records forbid <b>this</b>\n") if kind == "order-plz" else None
    lab.start_proxy()
    times += [fail_once("caa: CAA records forbid <b>this</b>") for _ in range(3)]
    waits = [later - earlier for earlier, later in zip(times, times[1:])]
    expect(all(wait >= least for wait, least in zip(waits, (60, 240, 960, 3840))), "the waits grow fourfold", waits)
    expect(lab.count("order-plz", 403) == 6, "three attempts, each with and without `replaces`", lab.requests)
    wait_until(lambda: "CAA records forbid" in lab.alerts()[0]["detail"], "the alert to have the CA's reason")

    lab.fault = lambda kind, _: problem(429, "rateLimited", "too many certificates", 2 * DAY_S) if kind == "order-plz" else None
    allowed = fail_once("too many certificates")
    expect(allowed - times[-1] >= 2 * DAY_S, "Retry-After is honoured", allowed - times[-1])
    lab.fault = lambda *_: None
    lab.a1.kill9()
    lab.a1.start()
    try_again(lab)
    expect(seconds(lab.certificates()["a1", NAME]["retry_at"]) == allowed, "neither a restart nor a command shortens the CA's delay")
    expect(wait_until(lambda: lab.served("a1"), "the listener") == old, "the old certificate outlasts a restart")
    clock.ahead(int(allowed - time.time()) + 1)
    wait_until(lambda: lab.served("a1") != old, "the renewal")
    wait_until(lambda: not lab.alerts(), "the alert to end")
    expect(lab.count("order-plz", 429) == 1 and lab.orders()[1:] == [{**lab.orders()[0], "replaces": asked[0]}],
           "one order replaces the old certificate", lab.orders(), asked)


def test_a_node_in_a_crash_loop_stays_within_the_limits_of_lets_encrypt(env):
    lab = Lab(env)
    lab.found(*lab.options(LETS_ENCRYPT), start=False)
    a1 = lab.a1

    def crash_at(step, status):
        """The node dies after the CA has acted, and before the response arrives."""
        def kill(kind, seen):
            if (kind, seen) == (step, status):
                a1.process.kill()
                a1.process.wait()
        lab.answered = kill

    def restart_after_crash(*next_crash):
        wait_until(lambda: a1.process.poll() is not None, "the crash")
        crash_at(*next_crash or (None, None))
        a1.kill9()
        a1.start(wait=not next_crash)

    crash_at("finalize-order", 200)
    a1.start(wait=False)
    restart_after_crash("certZ", 200)
    wait_until(lambda: a1.process.poll() is not None or a1.cli("cluster", "update", "--acme", NAME).rc == 0, "the next attempt")
    restart_after_crash()
    try_again(lab)
    lab.wait_valid(1)
    expect((len(lab.orders()), lab.count("finalize-order", 200)) == (1, 1), "the CA has issued one certificate", lab.requests)

    lab.point_at("a1", "wiki")
    crash_at("order-plz", 201)
    began = time.monotonic()
    a1.cli("resource", "create", "wiki", "--node", "a1", "--protocol", "http", "--target", "192.0.2.9:80")
    restart_after_crash()
    lab.fault = lambda kind, _: problem(500, "serverInternal", "out of order") if kind == "order-plz" else None
    for _ in range(6):
        wait_until(lambda: lab.served("a1"), "the console")
        a1.kill9()
        a1.start()
    allowed = sum(time.monotonic() - began >= at for at in (15, 75))
    expect(len(lab.orders()) == 2 and lab.count("order-plz", 500) <= allowed, "restarts cause no order", lab.requests)
    expect(lab.count("sign-me-up", 201) == 1, "restarts create no account", lab.requests)

    lab.fault = lambda *_: None
    for issued in range(2, 7):  # The node loses its certificate again and again.
        a1.stop()
        os.remove(f"{a1.dir}/https/{NAME}")
        a1.start()
        wait_until(lambda: lab.certificates()["a1", NAME]["expires_at"] is None, "the loss to be recorded")
        try_again(lab)
        if issued <= 5:
            wait_until(lambda: lab.certificates()["a1", NAME]["state"] == "valid", f"certificate {issued}")
    row = lab.wait_problem("waits for a rate limit")
    expect(seconds(row["retry_at"]) - time.time() > 33 * 3600, "the sixth certificate of the week waits", row)
    wait_until(lambda: any("rate limit" in alert["detail"] for alert in lab.alerts()), "the alert to name the limit")
    expect(sum(order["identifiers"][0]["value"] == NAME for order in lab.orders()) == 5, "five certificates", lab.orders())


def challenge_status(lab, name):
    with entered(lab.space), contextlib.closing(http.client.HTTPConnection(lab.net.addresses["a1"], timeout=10)) as connection:
        connection.request("GET", "/.well-known/acme-challenge/token", headers={"Host": name})
        return connection.getresponse().status


def test_unknown_server_names_cause_no_order(env):
    lab = Lab(env)
    lab.found(*lab.options())
    lab.wait_valid(1)
    publish(lab, "db1", protocol="postgres")
    shown = {lab.served("a1", name, verified=False) for name in (f"db1.{NAME}", *(f"x{i}.{NAME}" for i in range(1000)))}
    expect(len(shown) == 1 and lab.served("a1") not in shown, "they get the self-signed certificate", shown)
    expect(challenge_status(lab, f"x1.{NAME}") == challenge_status(lab, NAME) == 307, "no challenge is answered without a claim")
    lab.point_at("a1", "wiki")
    publish(lab, "wiki")
    lab.wait_valid(2)
    wiki = lab.served("a1", WIKI.upper())

    lab.a1.ok("resource", "delete", "wiki", "--yes")
    wait_until(lambda: lab.served("a1", WIKI, verified=False) in shown, "the deleted application to lose its certificate")
    publish(lab, "wiki")
    wait_until(lambda: lab.served("a1", WIKI) == wiki, "the same certificate")
    lab.wait_valid(2)
    expect([order["identifiers"] for order in lab.orders()] == [[{"type": "dns", "value": name}] for name in (NAME, WIKI)],
           "one order for each published name", lab.orders())
    with contextlib.closing(UnixConnection(f"{lab.a1.dir}/rap.sock", 10)) as connection:
        connection.request("GET", "/v1/metrics")
        expect(b'rap_acme_certificates{state="valid"} 2' in connection.getresponse().read(), "the metric")


def test_a_private_ca_with_account_binding_serves_a_sandboxed_client(env):
    key = base64.urlsafe_b64encode(os.urandom(32)).decode()
    lab = Lab(env, binding={"key-1": key.rstrip("=")}, PEBBLE_WFE_NONCEREJECT="30")
    lab.found(start=False)
    with entered(lab.net.space_of("a1")):
        probe = Probe(env, lab.a1)
    a1, binding = lab.a1, Path(env.folder, "binding")
    a1.environment = probe.environment
    a1.start()
    a1.ok("cluster", "update", *(word for word in lab.options() if word not in ("--acme-ca", lab.ca)))
    lab.wait_problem("check --acme-ca and the clock")
    a1.ok("cluster", "update", *lab.options(), "--acme-email", "ops@example.test")
    lab.wait_problem("set acme-eab")
    probe.expect_only("__acme", ["tcp"])

    a1.stop()
    a1.start(args=["--acme-eab", str(binding)])
    binding.write_text(f"key-1\r\n{key}\r\n", encoding="utf-16")
    try_again(lab)
    lab.wait_valid(1)
    account, = [r.payload for r in lab.requests if r.kind == "sign-me-up" and r.status == 201]
    expect(account["contact"] == ["mailto:ops@example.test"] and account["termsOfServiceAgreed"], "the account", account)
    events = items(a1.cli("audit", "list", "--event-type", "cluster_acme_changed"))
    expect(events and all(event["details"]["terms"] == "accepted" for event in events), "the consent is audited", events)
    expect(a1.ok("cluster", "show")["acme"]["accepted_at"], "the cluster shows the consent")

    old = lab.served("a1")
    lab.fault = lambda *_: problem(503, "serverInternal", "maintenance")
    a1.ok("cluster", "update", "--acme", NAME, "--acme-directory", "letsencrypt", "--acme-ca", lab.ca)
    lab.wait_problem("maintenance")
    expect(lab.served("a1") == old, "the previous CA's certificate is served meanwhile")
    lab.fault = lambda *_: None
    try_again(lab)
    wait_until(lambda: lab.served("a1") != old, "the new CA's certificate")


def test_a_node_with_certificate_files_orders_nothing_and_answers_for_another(env):
    lab = Lab(env)
    lab.found()
    lab.enroll("n1")
    lab.n1.stop()
    certificate, key = make_certificate(env.folder, NAME, "-addext", f"subjectAltName=DNS:{NAME}")
    lab.n1.start(args=["--api-cert", certificate, "--api-key", key])
    lab.point_at("n1")
    for host in ("a1", "n1"):
        lab.a1.ok("node", "role", "add", host, "web-ingress")
    own = wait_until(lambda: lab.served("n1", verified=False), "the certificate from the files")
    lab.a1.ok("cluster", "update", *lab.options())
    expect(list(lab.wait_valid(1)) == [("a1", NAME)], "only the other node orders")
    expect(lab.served("a1") != own == lab.served("n1", verified=False), "the files stay in use")

    lab.a1.ok("cluster", "update", "--acme", "off")
    wait_until(lambda: any(line.startswith("a1: certificate: none") for line in lab.a1.ok("cluster", "show")["ingress"]), "a1 to close")
    expect(lab.certificates() == {} and lab.served("n1", verified=False) == own, "n1 is not affected")
    try_again(lab)
    wait_until(lambda: lab.served("a1"), "the stored certificate")
    expect(len(lab.orders()) == 1, "no second order", lab.orders())


class Redirect(http.server.BaseHTTPRequestHandler):
    def do_GET(self):  # pylint: disable=invalid-name
        self.send_response_only(302)
        self.send_header("Location", f"https://{self.headers['Host'].partition(':')[0]}{self.path}")
        self.send_header("Content-Length", "0")
        self.end_headers()


def test_challenges_pass_a_redirect_to_https_and_a_damaged_certificate_is_replaced(env):
    lab = Lab(env)
    lab.found(*lab.options(), start=False)
    occupy_port_80(lab, "a1", Redirect)
    lab.a1.start()
    lab.wait_valid(1)
    first = lab.served("a1")
    expect([check["code"] for check in doctor(lab.a1)[1] if check["check"] == "acme"] == ["ok"], "the doctor follows the redirect")
    lab.a1.stop()
    stored = Path(lab.a1.dir, "https", NAME)
    stored.write_bytes(stored.read_bytes().replace(b"CERTIFICATE-----\nMI", b"CERTIFICATE-----\n\0\0", 1))
    lab.a1.start()
    wait_until(lambda: lab.served("a1") != first, "a new certificate", 60)


def occupy_port_80(lab, host, handler=http.server.BaseHTTPRequestHandler):
    """Another web server on port 80."""
    with entered(lab.net.space_of(host)):
        server = Server(("0.0.0.0", 80), handler)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    return server


def test_doctor_names_a_wrong_dns_record_and_a_closed_port(env):
    lab = Lab(env)
    lab.found(*lab.options(), start=False)
    a1, elsewhere = lab.a1, lab.net.host("other") and lab.net.addresses["other"]
    lab.resolve(NAME)
    other_program = occupy_port_80(lab, "a1")
    a1.start()
    wait_until(lambda: "acme" in a1.status(), "the node to use ACME")
    fails(a1, "acme_dns_missing")
    lab.resolve(NAME, elsewhere)
    expect(elsewhere in fails(a1, "acme_address_unreachable")["acme_address_unreachable"]["text"], "the address is named")
    occupy_port_80(lab, "other")
    expect(elsewhere in fails(a1, "acme_dns_elsewhere")["acme_dns_elsewhere"]["text"], "the address is named")
    lab.point_at("a1")
    expect("another program uses TCP port 80" in fails(a1, "acme_port_closed")["acme_port_closed"]["text"], "the port is named")
    lab.wait_problem("the CA reports")
    expect("the CA reports" in fails(a1, "acme_certificate_missing")["acme_certificate_missing"]["text"], "the CA's reason")
    expect(run_rap(a1.rap, "status", "--check", "--role", "web-ingress", "--data-dir", a1.dir).rc != 0, "the ingress is not ready")

    other_program.shutdown()
    other_program.socket.close()
    wait_until(lambda: "acme_port_closed" not in doctor(a1)[0], "the node to take port 80")
    wait_until(lambda: try_again(lab) or lab.certificates()["a1", NAME]["state"] == "valid", "the certificate", every=1)
    lab.wait_valid(1)

    def results():
        return [(check["code"], check["result"]) for check in doctor(a1)[1] if check["check"] in ("acme", "firewall")]
    expect(results() == [("ok", "pass")], "the doctor passes", results())
    lab.net.inside(lab.net.space_of("a1"), "nft", "add table inet host; add chain inet host input { type filter hook input priority 0; };"
                   "add rule inet host input tcp dport 443 reject with tcp reset")
    expect(("acme_port_closed", "warn") in results(), "a closed HTTPS port", results())


def test_init_refuses_acme_options_that_cannot_work(env):
    a1 = env.new_cluster().add("a1")

    def refused(text, *options, rc=USAGE, prefix=()):
        done = run_rap(*prefix, a1.rap, "init", "--cluster", "demo", "--listen", a1.address, "--data-dir", a1.dir, *options)
        expect(done.rc == rc and text in done.err and not os.path.exists(f"{a1.dir}/member"), f"{options} is refused", done)
    for name in ("https://rap.example.test", "*.example.test", "192.0.2.1", "rap", "rap.example.test:443", "bücher.test", "x" * 300, "off"):
        refused("DNS name", "--acme", name)
    refused("require --acme NAME", "--acme-directory", "https://ca.example.test/")
    refused("https URL", "--acme", NAME, "--acme-directory", "http://ca.example.test/")
    refused("one e-mail address", "--acme", NAME, "--acme-email", "a@example.test,b@example.test")
    refused("port 443", "--acme", NAME, "--api", "0.0.0.0:443")
    if os.geteuid() == 0:
        a1.rap = shutil.copy(env.rap, env.folder)
        open_to_others(env.folder)
        refused("CAP_NET_BIND_SERVICE", "--acme", NAME, rc=DENIED, prefix=["unshare", "--net", *AS_NOBODY])
