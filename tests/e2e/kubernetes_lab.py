"""A Kubernetes cluster of one node: etcd, kube-apiserver, containerd and a kubelet, from `./dev deps test`.

    lab = KubernetesLab(env)      # first, because it moves the test into the cluster's network
    c = env.cluster(1, 1)         # nodes, clients and sockets now reach the API server at lab.target
    lab.kubectl("get", "pods")    # as the administrator

The cluster has its own user, mount, network and PID namespaces. Its root is an unprivileged user of the host, so the
kubelet cannot change the host's settings, and its network has no link to the outside. When the test closes a pipe or
dies, the first process of the PID namespace exits, and the kernel removes all processes and mounts with it."""

import ctypes
import hashlib
import http.client
import io
import json
import os
import platform
import shutil
import signal
import ssl
import subprocess
import sys
import tarfile

from lib import CHECKOUT, LIBC, Failure, NotRun, expect, need_root, parse_json, wait_until
from services import spawn

PROGRAMS = os.path.join(CHECKOUT, "build-kubernetes/bin")
CNI_PLUGINS = "/usr/lib/cni"
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
FIRST_ID = 1900000000  # the host's user id and group id of the cluster's root
FILES, BIN = "/run/lab", "/run/lab-bin"  # where the cluster sees the lab's folder and PROGRAMS
NODE, NODE_ADDRESS, SERVICE_ADDRESS, POD_NETWORK = "lab", "10.79.0.1", "10.79.1.1", "10.79.2.0/24"
BUSYBOX = "localhost/busybox:lab"
START_LIMIT = 240  # seconds
NEW_MOUNTS, NEW_UTS, NEW_IPC, NEW_USERS, NEW_PIDS, NEW_NETWORK = (1 << bit for bit in (17, 26, 27, 28, 29, 30))
MS_BIND, MS_REC, MS_PRIVATE = (1 << bit for bit in (12, 14, 18))


def checked(rc):
    if rc != 0:
        raise Failure(f"cannot set up the namespaces: {os.strerror(ctypes.get_errno())}")


def mount(source, target, kind="", flags=0, options=""):
    checked(LIBC.mount(source.encode(), target.encode(), kind.encode(), flags, options.encode()))


def hold_namespaces(folder):
    """The main function of the process that creates the namespaces. It exits when its input ends."""
    checked(LIBC.unshare(NEW_MOUNTS))
    mount("", "/", flags=MS_REC | MS_PRIVATE)
    # The new mounts may hide these two, and the cluster's root may lack access to their parent directories.
    shared = {FILES: os.open(folder, os.O_PATH), BIN: os.open(PROGRAMS, os.O_PATH)}
    for path in ("/run", "/tmp", "/opt", "/var/lib", "/var/log"):
        mount("tmpfs", path, "tmpfs", options=f"mode=755,uid={FIRST_ID},gid={FIRST_ID}")
    for path, fd in shared.items():
        os.mkdir(path)
        mount(f"/proc/self/fd/{fd}", path, flags=MS_BIND)
    checked(LIBC.unshare(NEW_USERS | NEW_MOUNTS | NEW_NETWORK | NEW_PIDS | NEW_UTS | NEW_IPC))
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    if first := os.fork():
        print(first, flush=True)
        os.waitpid(first, 0)
        return
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel then reaps orphans
    sys.stdin.read()


def tar_of(files):
    """files maps a name to the content of a program (bytes) or to the target of a symbolic link (str)."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.mode = 0o755
            if name.endswith("/"):
                info.type, info.mode = tarfile.DIRTYPE, 0o1777 if name == "tmp/" else 0o755
            elif isinstance(content, str):
                info.type, info.linkname = tarfile.SYMTYPE, content
            else:
                info.size = len(content)
            archive.addfile(info, io.BytesIO(content) if info.size else None)
    return out.getvalue()


def image_archive(name, layer, config):
    """An image of one uncompressed layer, in the format of `docker save`."""
    description = {"os": "linux", "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "config": config,
                   "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
    return tar_of({"manifest.json": json.dumps([{"RepoTags": [name], "Config": "config", "Layers": ["layer"]}]).encode(),
                   "config": json.dumps(description).encode(), "layer": layer})


def busybox_image():
    with open(shutil.which("busybox", path=SYSTEM_PATH), "rb") as f:
        links = {f"bin/{name}": "busybox" for name in subprocess.check_output([f.name, "--list"], text=True).split()}
        layer = tar_of({"bin/": None, "etc/": None, "tmp/": None, **links, "bin/busybox": f.read()})
    return image_archive(BUSYBOX, layer, {"Env": ["PATH=/bin"], "Cmd": ["sleep", "inf"]})


def need_programs(with_kubelet):
    needed = [f"{PROGRAMS}/{name}" for name in ("etcd", "kube-apiserver", "kubelet", "kubectl", "helm")] + ["nsenter", "openssl", "ip"]
    if with_kubelet:
        needed += ["containerd", "ctr", "runc", "busybox", f"{CNI_PLUGINS}/ptp"]
    if missing := [name for name in needed if not shutil.which(name, path=SYSTEM_PATH)]:
        raise NotRun(f"{missing[0]} is missing: run ./dev deps test")
    need_root()


class KubernetesLab:
    """With kubelet=False, only etcd and the API server run. Otherwise the pod "box" runs when the constructor returns:
    it prints a line each second and serves "hello" over HTTP on port 8080. Without start_controllers(), a pod needs
    `nodeName: lab` (NODE), and the roles view, edit and admin are empty.

    target is the API server's address, ca_file its CA, and kubeconfig the administrator's configuration. The API server
    is also the issuer of service account tokens (ES256), under the name url."""

    target, url = f"{NODE_ADDRESS}:443", f"https://{NODE_ADDRESS}"
    kubectl_program, helm_program = f"{PROGRAMS}/kubectl", f"{PROGRAMS}/helm"

    def __init__(self, env, kubelet=True, api_server_args=()):
        need_programs(kubelet)
        expect(not env.processes, "the lab is created before any node starts, because it has a network of its own")
        self.env, self.folder, self.daemons = env, os.path.join(env.folder, "kubernetes"), {}
        self.ca_file, self.kubeconfig = self.path("ca.crt"), self.path("admin.conf")
        os.mkdir(self.folder)
        self.create_namespaces(env)
        self.create_credentials()
        self.start_api_server(api_server_args)
        if kubelet:
            self.start_containerd()
        self.wait(lambda: self.request("GET", "/readyz")[0] == 200, "the API server")
        self.wait(lambda: self.create_namespace_defaults("default"), "the default namespace")
        if kubelet:
            self.start_kubelet()
            self.run_pod("box", "echo hello > /tmp/index.html; httpd -h /tmp -p 8080; while date; do sleep 1; done")

    # --- for tests ---
    def environment(self, **more):
        """The environment for the administrator's kubectl and helm."""
        return {"PATH": f"{PROGRAMS}:{SYSTEM_PATH}", "HOME": self.path("home"), "KUBECONFIG": self.kubeconfig} | more

    def run(self, *command, stdin=""):
        """Runs kubectl or helm as the administrator. Returns the CompletedProcess."""
        return subprocess.run(command, env=self.environment(), input=stdin, capture_output=True, text=True, check=False,
                              timeout=START_LIMIT)

    def ok(self, *command, stdin=""):
        done = self.run(*command, stdin=stdin)
        expect(done.returncode == 0, f"{' '.join(command)}: exit {done.returncode}", done.stdout, done.stderr)
        return done.stdout

    def kubectl(self, *args, stdin=""):
        """The output of a command of the administrator that must succeed. api() needs much less CPU time."""
        return self.ok("kubectl", *args, stdin=stdin)

    def request(self, method, path, body=None):
        """Returns the status and the body (decoded if it is JSON) of the answer to the administrator."""
        connection = http.client.HTTPSConnection(self.target, context=self.tls, timeout=60)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": kind})
            answer = connection.getresponse()
            text = answer.read().decode(errors="replace")
            return answer.status, parse_json(text) or text
        except (OSError, http.client.HTTPException) as e:
            raise Failure(f"{method} {path}: {e}") from e
        finally:
            connection.close()

    def api(self, method, path, body=None):
        status, answer = self.request(method, path, body)
        expect(status < 300, f"{method} {path}: {status}", answer)
        return answer

    def create(self, path, name, **fields):
        return self.api("POST", path, {"metadata": {"name": name}, **fields})

    def bind(self, role, kind, name):
        """Binds a ClusterRole to a "User", a "Group" or a "ServiceAccount" of the default namespace."""
        subject = {"kind": kind, "name": name} | ({"namespace": "default"} if kind == "ServiceAccount" else {})
        self.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", f"{role}-{name}", subjects=[subject],
                    roleRef={"kind": "ClusterRole", "name": role})

    def create_role(self, name, verbs, resources):
        """Creates a ClusterRole for resources of the core API."""
        self.create("/apis/rbac.authorization.k8s.io/v1/clusterroles", name,
                    rules=[{"apiGroups": [""], "verbs": verbs, "resources": resources}])

    def token(self, account="rap", impersonate=True):
        """A new token of a service account whose only right is to impersonate users and groups, or which has none."""
        accounts = "/api/v1/namespaces/default/serviceaccounts"
        is_new = self.request("POST", accounts, {"metadata": {"name": account}})[0] == 201
        if is_new and impersonate:
            self.create_role(f"impersonator-{account}", ["impersonate"], ["users", "groups"])
            self.bind(f"impersonator-{account}", "ServiceAccount", account)
        return self.api("POST", f"{accounts}/{account}/token", {"spec": {"expirationSeconds": 86400}})["status"]["token"]

    def run_pod(self, name, script, **container):
        """Starts a busybox pod in the default namespace, and waits until it runs."""
        self.create("/api/v1/namespaces/default/pods", name, spec={
            "nodeName": NODE, "terminationGracePeriodSeconds": 1, "automountServiceAccountToken": False,
            "containers": [{"name": name, "image": BUSYBOX, "command": ["sh", "-c", script], **container}]})
        self.wait_for_pod(name)

    def wait_for_pod(self, name):
        """Returns the pod when it is ready."""
        def ready():
            pod = self.api("GET", f"/api/v1/namespaces/default/pods/{name}")
            conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
            expect(conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"], "the pod is ready",
                   pod["status"].get("containerStatuses") or pod["status"])
            return pod
        return self.wait(ready, f"the pod {name}")

    def start_controllers(self):
        """Adds what a StatefulSet needs: a scheduler, its controllers, and a DNS server that resolves every name to the
        Service "kubernetes". The roles view, edit and admin get their rules too."""
        common = ("--kubeconfig=admin.conf", "--leader-elect=false", "--secure-port=0")
        self.start("kube-controller-manager", *common, "--controllers=statefulset,persistentvolume-binder,clusterrole-aggregation")
        self.start("kube-scheduler", *common)
        dns = spawn(self.env, [sys.executable, f"{CHECKOUT}/tests/e2e/dns_server.py", NODE_ADDRESS, SERVICE_ADDRESS, self.path("dns.log")],
                    stdout=subprocess.PIPE)
        expect(dns.stdout.readline() == b"ready\n", "the DNS server starts")

    def add_volume(self, name):
        """Offers a PersistentVolume. Like a new disk, it belongs to root."""
        self.ok(*self.inside, "mkdir", "-p", "-m755", f"/var/lib/volumes/{name}")
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
        self.create("/api/v1/persistentvolumes", name, spec={
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": f"/var/lib/volumes/{name}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}})

    def restart_kubelet(self):
        """The pods keep running. The new kubelet replaces their service account tokens, which otherwise takes 8 minutes."""
        nsenter = self.daemons.pop("kubelet")
        with open(f"/proc/{nsenter.pid}/task/{nsenter.pid}/children", encoding="ascii") as f:
            os.kill(int(f.read()), signal.SIGKILL)
        nsenter.wait()
        self.start_kubelet()

    def audit_events(self):
        """The API server's own record of all requests, except those of administrators and Kubernetes itself."""
        with open(self.path("audit.log"), encoding="utf-8") as f:
            return [json.loads(line) for line in f if line.endswith("\n")]

    def import_image(self, archive):
        self.write("image.tar", archive)
        self.ok(*self.inside, "ctr", "--namespace=k8s.io", "images", "import", "--no-unpack", "image.tar")
        os.unlink(self.path("image.tar"))

    def wait(self, condition, what):
        """Like wait_until, but it fails at once if a daemon exits, and it shows the ends of the daemons' logs."""
        def exited():
            return [name for name, process in self.daemons.items() if process.poll() is not None]
        try:
            value = wait_until(lambda: exited() or condition(), what, START_LIMIT)
            expect(not exited(), f"{' and '.join(exited())} exited while the test waited for {what}")
            return value
        except Failure as e:
            tails = subprocess.check_output(["tail", "-n8", *(f"{name}.log" for name in self.daemons)], cwd=self.folder, text=True)
            raise Failure(f"{e}\n{tails}") from None

    # --- the namespaces ---
    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, content):
        """Writes a file that the cluster can read: bytes, a text, or anything else as JSON."""
        content = content if isinstance(content, (bytes, str)) else json.dumps(content)
        with open(self.path(name), "wb") as f:
            f.write(content.encode() if isinstance(content, str) else content)
            os.fchown(f.fileno(), FIRST_ID, FIRST_ID)

    def create_namespaces(self, env):
        os.chown(self.folder, FIRST_ID, FIRST_ID)
        self.outer_network = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.holder = subprocess.Popen([sys.executable, "-B", __file__, self.folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        env.at_end.append(self.remove)
        self.pid = int(self.holder.stdout.readline() or 0)
        expect(self.pid != 0, "the kernel lets root create user namespaces")
        for name in ("uid_map", "gid_map"):
            with open(f"/proc/{self.pid}/{name}", "w", encoding="ascii") as f:
                f.write(f"0 {FIRST_ID} 65536\n")
        with open(f"/proc/{self.pid}/ns/net", "rb") as f:
            checked(LIBC.setns(f.fileno(), NEW_NETWORK))
        # GOGC trades memory for CPU time.
        self.inside = ["nsenter", f"--target={self.pid}", "--user", "--mount", "--net", "--pid", "--uts", "--ipc", "/usr/bin/env",
                       "--ignore-environment", f"--chdir={FILES}", f"PATH={BIN}:{SYSTEM_PATH}", "HOME=/tmp", "GOGC=400"]
        self.ok(*self.inside, "sh", "-ec", f"""mount -t proc proc /proc; mount --make-rshared /; ip link set lo up
            ip address add {NODE_ADDRESS} dev lo; ip address add {SERVICE_ADDRESS} dev lo""")

    def start(self, program, *args):
        with open(self.path(f"{program}.log"), "wb") as log:
            self.daemons[program] = subprocess.Popen([*self.inside, program, *args], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                     start_new_session=True)

    def remove(self):
        checked(LIBC.setns(self.outer_network, NEW_NETWORK))
        os.close(self.outer_network)
        self.holder.communicate()
        for process in self.daemons.values():
            process.wait()

    # --- the control plane ---
    def create_credentials(self):
        def issue(name, subject, *more):
            self.ok(*self.inside, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                    "-subj", subject, "-keyout", f"{name}.key", "-out", f"{name}.crt", *more)
        leaf = ("-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=critical,CA:FALSE")
        issue("ca", "/CN=Kubernetes lab", "-addext", "keyUsage=critical,keyCertSign")
        issue("admin", "/CN=admin/O=system:masters", *leaf)
        issue("server", "/CN=server", *leaf, "-addext",
              f"subjectAltName=DNS:kubernetes.default.svc,IP:127.0.0.1,IP:{NODE_ADDRESS},IP:{SERVICE_ADDRESS}")
        self.ok(*self.inside, "openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", "tokens.key")
        self.write("admin.conf", {
            "apiVersion": "v1", "kind": "Config", "current-context": "lab",
            "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "admin"}}],
            "clusters": [{"name": "lab", "cluster": {"server": self.url, "certificate-authority": "ca.crt"}}],
            "users": [{"name": "admin", "user": {"client-certificate": "admin.crt", "client-key": "admin.key"}}]})
        os.chmod(self.kubeconfig, 0o600)
        self.tls = ssl.create_default_context(cafile=self.ca_file)
        self.tls.load_cert_chain(self.path("admin.crt"), self.path("admin.key"))

    def start_api_server(self, more):
        """It listens on port 443 of the address of the Service "kubernetes" too, so pods need no kube-proxy."""
        self.write("audit.json", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
                                  "rules": [{"level": "None", "userGroups": ["system:masters"]}, {"level": "Metadata"}]})
        unused_apis = ("admissionregistration.k8s.io/v1", "autoscaling/v1", "autoscaling/v2", "batch/v1", "certificates.k8s.io/v1",
                       "flowcontrol.apiserver.k8s.io/v1")
        self.start("etcd", "--data-dir=/var/lib/etcd", "--listen-client-urls=http://127.0.0.1:2379",
                   "--advertise-client-urls=http://127.0.0.1:2379", "--listen-peer-urls=http://127.0.0.1:2380")
        self.start(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--secure-port=443", f"--advertise-address={NODE_ADDRESS}",
            f"--service-cluster-ip-range={SERVICE_ADDRESS}/24", "--tls-cert-file=server.crt", "--tls-private-key-file=server.key",
            "--client-ca-file=ca.crt", "--authorization-mode=RBAC", f"--service-account-issuer={self.url}",
            "--service-account-key-file=tokens.key", "--service-account-signing-key-file=tokens.key",
            "--kubelet-client-certificate=admin.crt", "--kubelet-client-key=admin.key", "--kubelet-certificate-authority=ca.crt",
            "--kubelet-preferred-address-types=InternalIP", "--audit-policy-file=audit.json", "--audit-log-path=audit.log",
            "--enable-priority-and-fairness=false", "--watch-cache=false", "--profiling=false",
            "--runtime-config=" + ",".join(f"{api}=false" for api in unused_apis),
            "--disable-admission-plugins=TaintNodesByCondition,MutatingAdmissionWebhook,ValidatingAdmissionWebhook,"
            "MutatingAdmissionPolicy,ValidatingAdmissionPolicy,ResourceQuota,LimitRanger,StorageObjectInUseProtection", *more)

    def create_namespace_defaults(self, namespace):
        """Creates the two objects that the controller manager would create, and that a pod needs."""
        self.create(f"/api/v1/namespaces/{namespace}/serviceaccounts", "default")
        with open(self.ca_file, encoding="ascii") as f:
            return self.create(f"/api/v1/namespaces/{namespace}/configmaps", "kube-root-ca.crt", data={"ca.crt": f.read()})

    # --- the node ---
    def start_containerd(self):
        self.write("pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [
            {"type": "ptp", "ipam": {"type": "host-local", "subnet": POD_NETWORK, "routes": [{"dst": "0.0.0.0/0"}]}}]})
        self.ok(*self.inside, "install", "-D", "pods.conflist", "/run/cni.d/pods.conflist")
        self.write("containerd.toml", f"""version = 2
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{BUSYBOX}"
            # The cluster's root may not use these features of the host.
            disable_apparmor = true
            disable_cgroup = true
            restrict_oom_score_adj = true
            [plugins."io.containerd.grpc.v1.cri".containerd]
            snapshotter = "native"
            [plugins."io.containerd.grpc.v1.cri".cni]
            bin_dir = "{CNI_PLUGINS}"
            conf_dir = "/run/cni.d"
            """)
        self.start("containerd", "--config=containerd.toml")
        self.wait(lambda: os.path.exists(f"/proc/{self.pid}/root/run/containerd/containerd.sock"), "containerd")
        self.import_image(busybox_image())

    def start_kubelet(self):
        self.write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "tlsCertFile": f"{FILES}/server.crt", "tlsPrivateKeyFile": f"{FILES}/server.key",
            "authentication": {"x509": {"clientCAFile": f"{FILES}/ca.crt"}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}, "volumePluginDir": "/var/lib/volume-plugins",
            "resolvConf": "", "clusterDNS": [NODE_ADDRESS], "clusterDomain": "cluster.local",
            # The kubelet manages none of the host's resources, and does not react to their use.
            "featureGates": {"KubeletInUserNamespace": True}, "cgroupsPerQOS": False, "enforceNodeAllocatable": [],
            "failSwapOn": False, "makeIPTablesUtilChains": False, "localStorageCapacityIsolation": False,
            "imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "0%"}})
        # The kubelet exits if it cannot list a cgroup, such as that of another test. A cgroup may vanish during the search.
        self.run(*self.inside, *"find /sys/fs/cgroup -type d ! -readable -prune -exec mount -t tmpfs tmpfs {} ;".split())
        self.start("kubelet", "--config=kubelet.json", "--kubeconfig=admin.conf", f"--hostname-override={NODE}",
                   f"--node-ip={NODE_ADDRESS}")


if __name__ == "__main__":
    hold_namespaces(sys.argv[1])
