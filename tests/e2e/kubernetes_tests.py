"""Kubernetes through a serving node that impersonates the user, with a real API server, kubelet, kubectl and helm."""

import base64
import collections
import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import pty
import select
import socket
import struct
import subprocess
import termios
import time

from access_tests import offer, read
from api_tests import Laptop
from cluster_tests import events
from computer_tests import Computer
from kubernetes_lab import BUSYBOX, PROGRAMS, KubernetesLab
from lib import LIMIT, OK, Failure, expect, free_port, in_parallel, items, parse_json, run_rap, wait_until
from secret_tests import keep_secret, restart_with
from services import Person, spawn

PODS = "/api/v1/namespaces/default/pods"
SPDY = {"KUBECTL_REMOTE_COMMAND_WEBSOCKETS": "false"}
SECRET_VALUE = "correct-horse-battery"


class Scene:
    """The user ana on n1, and the serving node n2. The groups viewers and editors have roles in Kubernetes."""

    def __init__(self, env):
        self.env, self.lab = env, KubernetesLab(env)
        self.secrets = os.path.join(env.folder, "secrets")
        self.lab.create_role("viewers", ["get", "list", "watch"], ["pods", "pods/log", "configmaps"])
        self.lab.create_role("editors", ["*"], ["*"])
        for group in ("viewers", "editors"):
            self.lab.bind(group, "Group", f"rap:{group}")
        self.token = self.lab.token()
        self.keep("k1", self.token)
        self.cluster = env.cluster(authorities=1, nodes=2, run_args=["--secrets-dir", self.secrets])
        self.admin, self.node = self.cluster.a1, self.cluster.n2
        restart_with(self.admin, "--api", self.admin.address)
        self.ana = Person(env, "ana", self.cluster.n1).log_in(self.admin)
        self.ana.environ["PATH"] = f"{PROGRAMS}:{self.ana.environ['PATH']}"

    def keep(self, name, token, ca_file=None):
        keep_secret(self.secrets, name, token.encode())
        keep_secret(self.secrets, f"{name}.ca", read(ca_file or self.lab.ca_file))

    def grant(self, resource, groups, *more):
        return self.admin.ok("grant", "create", "--user", "ana", "--resource", resource, "--kube-group", groups, *more)["id"]

    def publish(self, name, *more, groups="viewers,editors", secret="k1"):
        offer(self.admin, name, self.node, self.lab.target, "kubernetes", "--credential", f"file:{secret}", *more)
        grant = self.grant(name, groups)
        return Session(self, name, grant)


class Session:
    """One `rap connect`, and the programs that use its port."""

    def __init__(self, scene, resource, grant):
        self.scene, self.ana, self.grant = scene, scene.ana, grant
        self.port, self.process = self.ana.connect(resource)
        self.id, = wait_until(lambda: [s["id"] for s in items(scene.admin.cli("session", "list")) if s["resource_name"] == resource],
                              "the session")
        self.environ = {"KUBECONFIG": os.path.join(self.ana.home, f"{resource}.conf")}
        pathlib.Path(self.environ["KUBECONFIG"]).write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "k", "contexts": [{"name": "k", "context": {"cluster": "k"}}],
            "clusters": [{"name": "k", "cluster": {"server": f"http://127.0.0.1:{self.port}"}}]}), encoding="ascii")

    def run(self, *args, **more):
        return self.ana.run("kubectl", *args, **self.environ, **more)

    def ok(self, *args, **more):
        return self.ana.ok("kubectl", *args, **self.environ, **more)

    def refused(self, text, *args, **more):
        r = self.run(*args, **more)
        expect(r.rc != OK and text in r.err, f"kubectl {' '.join(args)} prints '{text}'", r)

    def start(self, *args, **streams):
        return spawn(self.scene.env, ["kubectl", *args], env=self.ana.environ | self.environ, cwd=self.ana.home, bufsize=0,
                     **{"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams})

    def send(self, data):
        s = socket.create_connection(("127.0.0.1", self.port), timeout=LIMIT)
        s.sendall(data.encode())
        return s

    def request(self, line, *fields):
        """The status and the body of the response."""
        with self.send("\r\n".join([f"{line} HTTP/1.1", "Host: localhost", *fields, "", ""])) as s:
            response = http.client.HTTPResponse(s)
            response.begin()
            return response.status, parse_json(response.read().decode())

    def forward(self, pod):
        port = free_port()
        process = self.start("port-forward", pod, f"{port}:8080")
        read_until(process.stdout, "Forwarding from")
        return process, port

    def finish(self):
        """Closes the session. Returns the lines of its recording, each as [time, kind, data]."""
        admin, session = self.scene.admin, self.id
        self.process.terminate()
        wait_until(lambda: session in [e["subject_id"] for e in events(admin, "recording_finished")], "the whole recording")
        return [json.loads(line) for line in read(f"{admin.dir}/recordings/{session}.cast").splitlines()[1:]]

    def details(self, event):
        return [e["details"] for e in events(self.scene.admin, event) if e["subject_id"] == self.id]


def read_until(stream, text, limit=LIMIT):
    seen, deadline = b"", time.monotonic() + limit
    while text.encode() not in seen:
        ready = select.select([stream], [], [], max(deadline - time.monotonic(), 0))[0]
        if not (more := ready and os.read(stream.fileno(), 65536)):
            cause = "the output ended" if ready else f"{limit} s passed"
            raise Failure(f"{cause} before '{text}'; saw: {seen[-600:]}")
        seen += more
    return seen.decode(errors="replace")


def of_kind(recording, kind):
    return [data for _, k, data in recording if k == kind]


def fetch(port):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=LIMIT) as s, s.makefile("rb") as f:
            s.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return f.read()
    except ConnectionError:
        return b""


def check_identity(scene, k):
    user = json.loads(k.ana.ok(scene.env.client, "connect", "k1", "--", "kubectl", "auth", "whoami", "-o", "json"))["status"]["userInfo"]
    expect(user["username"] == "rap:ana" and set(user["groups"]) == {"rap:viewers", "rap:editors", "system:authenticated"},
           "the user and the groups", user)
    k.refused("Impersonation (--as", "--as", "admin", "get", "pods")
    k.refused("Impersonation (--as", "--as", "admin", "--cache-dir", "cold", "get", "pods")
    for field in ("impersonate-group: system:masters", "IMPERSONATE-UID: 1", "Impersonate_User: admin", "Impersonate-Extra-a: b"):
        status, body = k.request(f"GET {PODS}", field)
        expect(status == 403 and body["kind"] == "Status" and "Impersonation" in body["message"], f"{field} is refused", body)
    expect(k.request(f"GET {PODS}", "Origin: http://other.example")[0] == 403, "a web page is refused")
    expect(k.request(f"GET {PODS}", "Connection: Impersonate-User, Authorization")[0] == 200, "the node's fields stay")
    status, body = k.request(f"GET {PODS}?labelSelector={'a' * 70_000}")
    expect(status == 400 and "64 KiB" in body["message"], "a request that exceeds the stream's first window is answered", body)
    second = f"GET {PODS}/smuggled HTTP/1.1\r\nHost: localhost\r\n\r\n"
    for fields in ("", "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"):
        with k.send(f"GET {PODS}/absent/portforward HTTP/1.1\r\nHost: localhost\r\n{fields}\r\n{second}") as s, s.makefile("rb") as f:
            s.shutdown(socket.SHUT_WR)
            expect((seen := f.read()).count(b"HTTP/1.1 ") == 1 and b"smuggled" not in seen, "one response", seen)
    seen = [e for e in scene.lab.audit_events() if e["user"]["username"].endswith(":rap")]
    expect(seen and all(e["impersonatedUser"]["username"] == "rap:ana" and "smuggled" not in e["requestURI"] for e in seen),
           "each request of the node impersonates the user", seen)


def check_streams(scene, k):
    logs, watch = k.start("logs", "-f", "--tail=1", "box"), k.start("get", "pods", "-w", "--show-labels")
    read_until(watch.stdout, "box")
    read_until(logs.stdout, "\n")
    scene.lab.api("PATCH", f"{PODS}/box", {"metadata": {"labels": {"seen": "now"}}})
    read_until(watch.stdout, "seen=now", 10)
    for _ in range(2):
        read_until(logs.stdout, "\n", 10)  # The pod prints one line per second, which fills no buffer in that time.
    logs.terminate()
    watch.terminate()
    expect(k.run("exec", "box", "--", "sh", "-c", "echo out-$((6*7)); echo err-$((6*7)) >&2; exit 7")[::2] == (7, "out-42\n"),
           "exec keeps its output and exit code")
    copy_both_ways(k, 1 << 20)


def copy_both_ways(k, size):
    data = os.urandom(size)
    pathlib.Path(k.ana.home, "up").write_bytes(data)
    k.ok("cp", "up", "box:/tmp/copy", timeout=400)
    k.ok("cp", "box:/tmp/copy", "down", timeout=400)
    expect(read(f"{k.ana.home}/down") == data, "the copy is identical")
    return data


def exec_with_protocol(k, protocol, command):
    """A WebSocket client as RFC 6455 describes it. Returns the status line, and the bytes behind the head."""
    with k.send(f"GET {PODS}/box/exec?stdout=1&command=echo&command={command} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                f"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {base64.b64encode(bytes(16)).decode()}\r\n"
                f"Sec-WebSocket-Extensions: permessage-deflate\r\nSec-WebSocket-Protocol: {protocol}\r\n\r\n") as s, s.makefile("rb") as f:
        head, _, rest = f.read().partition(b"\r\n\r\n")
        return head.split(b"\r\n")[0], rest


def check_terminals(scene, k):
    line, frames = exec_with_protocol(k, "v4.channel.k8s.io", "from-python")
    expect(b" 101 " in line and b"\x01from-python\n" in frames, "a client of version 4", line, frames)
    expect(b" 403 " in exec_with_protocol(k, "v4.base64.channel.k8s.io", "x")[0], "base64 cannot be recorded")
    k.refused("over SPDY cannot be recorded", "exec", "box", "--", "true", **SPDY)
    expect(k.request("GET /api/v1/nodes/lab/%70roxy/pods")[0] == 403, "the kubelet's API is refused")
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 31, 101, 0, 0))
    shell = k.start("exec", "-it", "box", "--", "sh", stdin=theirs, stdout=theirs)
    os.close(theirs)
    with open(ours, "r+b", buffering=0) as screen:
        read_until(screen, "# ")
        scene.lab.run_pod("cat", "while read a; do echo attached-$((a+1)); done", stdin=True)
        attach = k.start("attach", "-i", "cat")
        attach.stdin.write(b"41\n")
        read_until(attach.stdout, "attached-42")
        attach.terminate()
        screen.write(b"echo tty-$((6*7)); exit\n")
        read_until(screen, "tty-42")
        expect(shell.wait(LIMIT) == 0, "the shell exits")
    debug = k.start("debug", "box", "-i", f"--image={BUSYBOX}", "--image-pull-policy=Never", "--profile=general", "--", "sh")
    # The shell keeps running. Even without RAP, an attached client can miss the last output of a container that exits.
    debug.stdin.write(b"echo debugged-$((6*7))\n")
    read_until(debug.stdout, "debugged-42")
    debug.terminate()


def check_helm(k):
    chart = pathlib.Path(k.ana.home, "chart/templates")
    chart.mkdir(parents=True)
    (chart / "../Chart.yaml").write_text("{apiVersion: v2, name: demo, version: 1.0.0}", encoding="ascii")
    (chart / "secret.yaml").write_text(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "demo"},
                                                   "stringData": {"password": SECRET_VALUE}}), encoding="ascii")
    k.ana.ok("helm", "install", "demo", "./chart", **k.environ)
    expect(base64.b64encode(SECRET_VALUE.encode()).decode() in json.dumps(k.request("GET /api/v1/secrets")[1]), "helm's Secret")
    expect(k.request("GET /apis/rbac.authorization.k8s.io/v1/clusterroles")[0] == 403, "RBAC decides")


def check_client_setup(scene):
    """The user has a client device without service names, and a proxy variable that leads nowhere."""
    admin, laptop = scene.admin, Computer(scene.env, prefix=scene.ana.prefix)
    offer(admin, "k2", scene.node, scene.lab.target, "kubernetes", "--credential", "file:k1")
    offer(admin, "tls", scene.node, scene.lab.target, "kubernetes")
    laptop.ok("login", admin.api_url(), "--code", admin.ok("user", "create", "ben", "--grant", "tls")["code"])
    admin.ok("grant", "create", "--user", "ben", "--resource", "k2", "--login", "editors")
    laptop.environ |= {"PATH": scene.ana.environ["PATH"], "http_proxy": f"http://127.0.0.1:{free_port()}", "HELM_KUBECONTEXT": "other"}
    script = "kubectl get pods && helm list -q && kubectl exec box -- echo one && KUBECTL_REMOTE_COMMAND_WEBSOCKETS=false kubectl exec box -- echo two"
    seen = laptop.ok("connect", "k2", "--", "sh", "-c", script).out
    expect(seen.endswith("demo\none\ntwo\n"), "kubectl and helm need no setup", seen)
    expect(laptop.rap("connect", "tls", "--", "printenv", "KUBECONFIG").out == "", "a resource without a credential gets no kubeconfig")
    expect((r := laptop.rap("kubeconfig", "tls")).rc != OK and "tls has no credential" in r.err, "rap kubeconfig explains that", r)

    port = free_port()
    laptop.start("proxy", "--port", port).stdout.readline()
    name, = laptop.ok("kubeconfig", "--merge", "--proxy-port", port, "-o", "json").json["contexts"]
    through_proxy = scene.ana.ok("sh", "-c", script, HOME=laptop.home, http_proxy=laptop.environ["http_proxy"])
    expect(through_proxy.endswith("demo\none\ntwo\n"), "the merged kubeconfig works through rap proxy", through_proxy)
    page = scene.ana.ok("curl", "-sS", "--noproxy", "", "-x", f"127.0.0.1:{port}", "-A", "Mozilla/5.0", f"http://{name}{PODS}")
    expect("Requests from browsers are not allowed" in page, "a web page cannot act as the user", page)

    def sessions():
        return [s for s in items(admin.cli("session", "list", "--all")) if s["resource_name"] == "k2"]
    wait_until(lambda: len(sessions()) >= 2, "the sessions of rap connect and rap proxy")
    expect(len(sessions()) == 2, "the requests of each share one session", sessions())
    laptop.end()


def check_record(scene, k):
    recording = k.finish()
    output, markers = "".join(of_kind(recording, "o")), of_kind(recording, "m")
    for text in ("out-42\r\n", "err-42\r\n", "from-python\r\n", "tty-42\r\n", "attached-42", "debugged-42", "box/exec, container box] $ sh"):
        expect(text in output, f"the recording shows {text!r}", markers)
    expect(of_kind(recording, "r").count("101x31") >= 2, "the size is set again after another channel's output", of_kind(recording, "r"))
    expect([d["reason"] for d in k.details("recording_gap")] == ["output_truncated"], "only the copy is cut", k.details("recording_gap"))
    audited = [r for d in k.details("kubernetes_requests") for r in d["requests"]]
    for kind, start, status in (("exec", f"GET {PODS}/box/exec?command=sh", 101), ("exec", f"POST {PODS}/box/exec", 403),
                                ("secret", "GET /api/v1/secrets", 200), ("change", f"PATCH {PODS}/box/ephemeralcontainers", 200)):
        expect(any(r["type"] == kind and r["request"].startswith(start) and r["status"] == status for r in audited),
               f"the audit log has {start}", audited)
    expect(not events(scene.admin, "ssh_commands"), "they are not SSH commands")
    shown, played = (run_rap(scene.env.rap, "session", verb, k.id, "--data-dir", scene.admin.dir).out for verb in ("show", "watch"))
    for path, status in (("/clusterroles", "403"), ("/api/v1/secrets", "200"), ("/absent/portforward", "404")):
        expect(any(path in line and status in line.split() for line in shown.splitlines()), f"session show lists {path}", shown)
    expect("tty-42" in played, "session watch replays the terminal", played)
    stored = json.dumps([recording, audited, shown])
    for secret in (SECRET_VALUE, base64.b64encode(SECRET_VALUE.encode()).decode(), scene.token):
        expect(secret not in stored, "no body and no token is stored")
    scene.admin.ok("session", "delete-recording", k.id, "--yes")
    shown, played = (run_rap(scene.env.rap, "session", verb, k.id, "--data-dir", scene.admin.dir) for verb in ("show", "watch"))
    expect("/clusterroles" not in shown.out and "tty-42" not in played.out and "deleted the recording" in played.err and
           not os.path.exists(f"{scene.admin.dir}/recordings/{k.id}.cast"), "a deletion removes the requests and the output", shown, played)


def check_failures(scene):
    """The node reads the token and the CA for each request."""
    k = scene.publish("broken", secret="broken")

    def login_failures():
        return {f["resource_name"]: f["cause"] for f in scene.node.status().get("login_failures", [])}

    def expect_explained(reason):
        checks = scene.admin.ok("access", "explain", "ana", "broken")["checks"]
        expect(reason in [check["reason"] for check in checks], f"the explanation has {reason}", checks)

    def fails(cause, reason):
        expect_explained(reason)
        status, body = k.request(f"GET {PODS}")
        expect(status == 502 and "ask an administrator" in body["message"], f"a Status for: {cause}", status, body)
        wait_until(lambda: cause in scene.node.log(), f"the log to have: {cause}")
        expect(cause in login_failures()["broken"], f"the node's status has: {cause}", login_failures())
    fails("no such file", "secret_missing")
    keep_secret(scene.secrets, "broken", scene.token.encode())
    fails("with .ca appended", "secret_unreadable")
    scene.keep("broken", scene.token, scene.lab.path("admin.crt"))
    fails("not issued by a CA in the CA file", "tls_failed")
    k.refused("check that node's log", "get", "pods")
    scene.keep("broken", "expired")
    fails("the API server rejected the token", "credential_rejected")
    scene.keep("broken", scene.lab.token("powerless", impersonate=False))
    expect_explained("credential_rejected")
    k.refused("cannot impersonate", "get", "--raw", PODS)
    k.refused("cannot impersonate", "get", "pods")
    wait_until(lambda: "the verb impersonate on users and groups" in scene.node.log(), "the log to have the missing right")
    warning, = [c["text"] for c in scene.node.cli("doctor").json["items"] if c["code"] == "login_failed"]
    expect("broken" in warning and "may not impersonate" in warning, "rap doctor has the resource and the cause", warning)
    expect(scene.node.log().count("not issued by a CA") <= 2, "the requests of a command do not each log the cause")
    wait_until(lambda: k.details("access_refused"), "the audit log to have the failure")
    expect(not k.details("access_recovered"), "no request has worked")
    scene.keep("broken", scene.token)
    expect(k.request(f"GET {PODS}")[0] == 200, "the next request has the new token")
    expect_explained("login_works")
    wait_until(lambda: k.details("access_recovered"), "the audit log to have the recovery")
    expect(not login_failures(), "a login clears the failure")
    offer(scene.admin, "down", scene.node, f"127.0.0.1:{free_port()}", "kubernetes", "--credential", "file:k1")
    status, body = Session(scene, "down", scene.grant("down", "viewers")).request(f"GET {PODS}")
    expect(status == 502 and "connection refused" in body["message"] and "down" in login_failures(), "an unreachable server", body)


def check_secret_targets(scene):
    def fails(name, target, protocol, cause):
        offer(scene.admin, name, scene.node, target, protocol, "--credential", "file:pinned")
        scene.admin.ok("grant", "create", "--user", "ana", "--resource", name)
        port, process = scene.ana.connect(name)
        expect(b" 200 " not in fetch(port), f"{name} does not work")
        wait_until(lambda: cause in scene.node.log(), f"the log to have: {cause}")
        process.terminate()
    scene.keep("pinned", scene.token)
    fails("mistyped", "127.0.0.2:443", "kubernetes", "not for the host of the resource's target")
    k = scene.publish("corrected", secret="pinned")
    expect(k.request(f"GET {PODS}")[0] == 200, "a target that failed the verification has not taken the pin")
    fails("other", "127.0.0.1:443", "kubernetes", "is pinned to a target other than")
    fails("plain", scene.lab.target, "http", "is sent only over verified TLS")
    with k.send(f"GET {PODS}?watch=1 HTTP/1.1\r\nHost: localhost\r\n\r\n") as watch:
        read_until(watch, "box")
        scene.admin.ok("resource", "set", "corrected", "--credential", "none")
        with contextlib.suppress(ConnectionError):
            while watch.recv(65536):  # the lease ends, so the node closes the connection
                pass


def check_restart(scene, k):
    with k.send(f"POST {PODS} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n") as s:
        read_until(s, "100 Continue")
        restart_with(scene.node)
    wait_until(lambda: k.run("get", "--raw", "/api/v1/secrets?limit=1").rc == OK, "the session to continue")
    k.finish()
    audited = [(r["request"], r["result"]) for d in k.details("kubernetes_requests") for r in d["requests"]]
    expect(audited[-2:] == [(f"POST {PODS}", "unknown"), ("GET /api/v1/secrets?limit=1", "ok")], "the requests of both processes", audited)


def check_optional_recording(scene):
    k = scene.publish("tried", "--record", "try")
    expect(k.run("exec", "box", "--", "sh", "-c", "echo spdy; exit 7", **SPDY)[::2] == (7, "spdy\n"), "exec over SPDY")
    wait_until(lambda: [d["reason"] for d in k.details("recording_gap")] == ["unreadable"], "the gap")
    scene.lab.run_pod("brief", "echo hello > /tmp/index.html; httpd -f -h /tmp -p 8080")
    process, port = k.forward("brief")
    wait_until(lambda: b"hello" in fetch(port), "the forwarded port")
    scene.lab.api("DELETE", f"{PODS}/brief")
    # While the pod's network is being removed, containerd's connection to the pod can hang until TCP times out.
    scene.lab.wait(lambda: scene.lab.request("GET", f"{PODS}/brief")[0] == 404, "the pod's deletion")
    wait_until(lambda: not fetch(port) and process.poll() is not None, "port-forward to end with its pod")
    check_restart(scene, k)


def expect_cut(scene, k, grant):
    shell, watch, (forward, port) = k.start("exec", "box", "--", "sh", "-c", "echo in; sleep 600"), k.start("get", "pods", "-w"), k.forward("box")
    read_until(shell.stdout, "in")
    read_until(watch.stdout, "box")
    expect(b"hello" in fetch(port), "the forwarded port")
    scene.admin.ok("grant", "delete", grant)
    wait_until(lambda: None not in (shell.poll(), watch.poll(), forward.poll()), "exec, watch and port-forward to end", limit=5)


def check_approval_and_revocation(scene):
    admin, k = scene.admin, scene.publish("prod", groups="viewers")
    sam = Person(scene.env, "sam", scene.cluster.n1).log_in(admin)
    password, laptop = scene.env.token_file("a long enough password"), Laptop(scene.env)
    laptop.ok("login", admin.api_url(), "--code", admin.ok("user", "code", "sam")["code"])
    laptop.ok("mfa", "add", "password", "--no-authenticator", "--password-file", password)
    admin.ok("team", "create", "sre")
    admin.ok("team", "add", "sre", "sam")
    editors = scene.grant("prod", "editors", "--reviewers", "sre", "--max-session", "1h")
    k.refused('User "rap:ana" cannot create', "create", "configmap", "fix")
    recorded = scene.publish("recorded", "--record", "must", groups="viewers")
    recorded.refused('cannot get resource "pods/exec"', "exec", "box", "--", "true")
    scene.ana.ok(scene.env.client, "access", "request", "prod", "--kube-group", "editors", "--for", "1h", "--reason", "INC-1", "--no-wait")
    request, = items(sam.rap("access", "list", "--status", "pending", "-o", "json"))
    sam.ok(scene.env.client, "access", "approve", request["id"], "--password-file", password)
    wait_until(lambda: k.request("GET /api/v1/secrets")[0] == 200, "the approved group")
    k.ok("create", "configmap", "fix")
    expect_cut(scene, k, editors)
    expect([k.request(f"GET {path}")[0] for path in (PODS, "/api/v1/secrets")] == [200, 403], "the other grant still applies")
    k = scene.publish("last")
    expect_cut(scene, k, k.grant)


def check_flood(scene):
    k = scene.publish("flooded")
    in_parallel(8, range(1100), lambda _: k.request("POST /api/v1/namespaces/default/configmaps"))
    expect(k.request("GET /api/v1/secrets")[0] == 200, "a read of Secrets")
    k.ok("exec", "box", "--", "true")
    expect(not of_kind(k.finish(), "o"), "no output is recorded without --record")
    reports = k.details("kubernetes_requests")
    types = collections.Counter(r["type"] for d in reports for r in d["requests"])
    expect([types[t] for t in ("change", "secret", "exec")] == [1000, 1, 1] and sum(d.get("omitted", 0) for d in reports) == 100 and
           len(reports) < 100, "a flood hides neither exec nor Secrets, and is reported in batches", types, len(reports))


def test_kubectl_and_helm_act_as_the_user_and_are_recorded(env):
    scene = Scene(env)
    k = scene.publish("k1", "--record", "must")
    check_identity(scene, k)
    check_streams(scene, k)
    check_terminals(scene, k)
    check_helm(k)
    check_record(scene, k)
    check_client_setup(scene)
    check_failures(scene)
    check_optional_recording(scene)
    check_secret_targets(scene)
    check_approval_and_revocation(scene)


def test_kubernetes_streams_survive_silence_and_slow_readers(env):
    scene = Scene(env)
    k = scene.publish("k1", "--record", "must")
    sleep_seconds, silent_seconds = (180, 600) if env.long else (15, 20)
    scene.lab.run_pod("quiet", f"echo first; sleep {silent_seconds}; echo second; sleep inf")
    logs = k.start("logs", "-f", "quiet")
    sleeper = k.start("exec", "box", "--", "sh", "-c", f"sleep {sleep_seconds}; echo awake")
    read_until(logs.stdout, "first")
    data = copy_both_ways(k, 100_000_000)

    def read_slowly(size, slow_bytes, rate):
        reader, seen = k.start("exec", "box", "--", "head", "-c", size, "/tmp/copy"), bytearray()
        while part := reader.stdout.read(65536):
            seen += part
            time.sleep(len(part) / rate if len(seen) < slow_bytes else 0)
        expect(reader.wait() == 0 and seen == data[:size], f"a slow reader gets all {size} bytes", len(seen), reader.stderr.read())
    # Kubernetes itself loses what is still in its socket buffers when a ping follows the end of a command. The first reader therefore
    # speeds up before the end. The second one's data fits into RAP's buffers, and it sends pings long after the server has closed.
    read_slowly(len(data), 70_000_000, 2e6)
    read_slowly(1_500_000, 1_500_000, 1e5)
    check_flood(scene)
    read_until(sleeper.stdout, "awake", sleep_seconds + LIMIT)
    expect(sleeper.wait(LIMIT) == 0, "the silent exec ends normally")
    read_until(logs.stdout, "second", silent_seconds + LIMIT)
