"""A pool whose nearest member can be broken, and the services behind it. Each service reports the address of the member that
connects to it."""

import contextlib
import copy
import http.client
import http.server
import json
import os
import pathlib
import shutil
import socket
import socketserver
import ssl
import subprocess
import threading
import types
import uuid

from emulated_link import Link
from kubernetes_lab import NEW_NETWORK, NODE_ADDRESS, PROGRAMS, checked
from lib import LIBC, LIMIT, OK, expect, wait_until
from mysql_servers import program
from netns import NetCluster, ip
from pg import Postgres, binary
from services import Person, keep_secret, make_certificate

SERVER = types.SimpleNamespace(name="server")
SERVER_ADDRESS = NODE_ADDRESS
FAR_RTT_MS = 40
DATABASE_SECRET = b"reader:Pa55 read\napp:Pa55 write\n"


def enter_network(space):
    """Moves this thread, and returns the argument for return_to_network."""
    own = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    with open(f"/run/netns/{space}", "rb") as f:
        checked(LIBC.setns(f.fileno(), NEW_NETWORK))
    return own


def return_to_network(descriptor):
    checked(LIBC.setns(descriptor, NEW_NETWORK))
    os.close(descriptor)


class PoolLab:
    """The pool `p` has the members `near` and `far`, and the user works on a third host. The test's thread moves to the host of
    the servers, where SERVER_ADDRESS leads to the listeners on loopback. A KubernetesLab is that host already."""

    def __init__(self, env, kubernetes=None):
        self.env, self.c, self.count = env, NetCluster(env), 0
        self.net = self.c.net
        self.create_server_host(kubernetes)
        self.admin = self.c.bootstrap(authorities=1, nodes=1).a1
        self.near, self.far = self.c.enroll("n2"), self.c.enroll("n3")
        self.user = Person(env, "ana", self.c.n1).log_in(self.admin)
        self.far.stop()
        Link(env, self.net, self.far.name, rtt_ms=FAR_RTT_MS)
        self.far.start()
        self.admin.ok("pool", "create", "p")
        for member in (self.near, self.far):
            self.admin.ok("pool", "add", "p", member.name, "--yes")
        self.stranger_ca = pathlib.Path(make_certificate(env.folder, "stranger")[0]).read_bytes()

    def create_server_host(self, kubernetes):
        space = self.net.space_of(SERVER.name)
        if kubernetes:
            ip("netns", "attach", space, str(kubernetes.pid))
            self.net.spaces.append(space)
            self.net.plug(SERVER.name, "eth0")
        else:
            self.net.host(SERVER.name)
            outer = enter_network(space)
            self.env.at_end.append(lambda: return_to_network(outer))
        ip("-n", self.net.router, "route", "add", SERVER_ADDRESS, "via", self.net.addresses[SERVER.name])
        self.net.inside(space, "sysctl", "-qw", "net.ipv4.conf.eth0.route_localnet=1")
        # MySQL looks up the name of each client before its greeting.
        self.net.inside(space, "nft", f"""table ip lab {{
            chain faults {{ type filter hook prerouting priority raw; }}
            chain listeners {{ type nat hook prerouting priority dstnat; ip daddr {SERVER_ADDRESS} dnat to 127.0.0.1; }}
            chain no_dns {{ type filter hook output priority filter; udp dport 53 reject; }}
        }}""")

    def address(self, node):
        return self.net.addresses[node.name]

    def certificate(self, folder):
        return make_certificate(folder, "server", "-addext", f"subjectAltName=IP:{SERVER_ADDRESS}")

    @staticmethod
    def secrets(node):
        return os.path.join(node.dir, "secrets")

    def publish(self, service, members=None, pool="p"):
        """Publishes the service under a new name, for which no member is demoted. Returns the name."""
        self.count += 1
        name = f"{service.protocol}{self.count}"
        for member in (members or (self.near, self.far)) if service.secret else ():
            keep_secret(self.secrets(member), name, service.secret)
            if service.ca:
                keep_secret(self.secrets(member), f"{name}.ca", pathlib.Path(service.ca).read_bytes())
        self.admin.ok("resource", "create", name, "--pool", pool, "--protocol", service.protocol, *service.options, "--target",
                      f"{service.address}:{service.port}", *(["--credential", f"{service.source}:{name}"] if service.secret else []))
        self.admin.ok("grant", "create", "--user", "ana", "--resource", name, *service.grant)
        return name

    def install_secrets_program(self, secret):
        for member in (self.near, self.far):
            keep_secret(self.secrets(member), "program", f"#!/bin/sh\ncat >/dev/null\necho '{json.dumps({'secret': secret})}'\n".encode(), 0o700)
            member.stop()
            member.start(args=("--secrets-program", os.path.join(self.secrets(member), "program")))

    def wait_for_near(self, ask, limit=90):
        """Proves that connections prefer the member that is about to break."""
        wait_until(lambda: ask() == self.address(self.near), "a connection through the near member", limit, every=1)

    @contextlib.contextmanager
    def opened(self, service):
        """Yields a new resource's name, and a function that makes a connection and returns the address of its member."""
        name = self.publish(service)
        port, process = self.user.connect(name)
        self.wait_for_near(lambda: service.ask(self, port))
        yield name, lambda: service.ask(self, port)
        process.terminate()
        process.wait()

    @contextlib.contextmanager
    def on_host_of(self, node):
        """Sockets that are created in the block belong to the node's host."""
        own = enter_network(self.net.space_of(node.name))
        try:
            yield
        finally:
            return_to_network(own)

    def socket(self, port):
        with self.on_host_of(self.c.n1):
            return socket.create_connection(("127.0.0.1", port), LIMIT)

    # --- the faults of the near member: context managers that take the resource's name ---
    @contextlib.contextmanager
    def killed(self, _):
        self.near.kill9()
        yield
        self.near.start()

    @contextlib.contextmanager
    def frozen(self, _):
        self.near.freeze()
        yield
        self.near.thaw()

    @contextlib.contextmanager
    def filtered(self, verdict):
        space = self.net.space_of(SERVER.name)
        self.net.inside(space, "nft", f"add rule ip lab faults ip saddr {self.address(self.near)} ip protocol tcp {verdict}")
        yield
        self.net.inside(space, "nft", "flush chain ip lab faults")

    def target_refuses(self, _):
        return self.filtered("reject with tcp reset")

    def target_drops(self, _):
        return self.filtered("drop")

    def target_is_silent(self, _):
        """The TCP handshake completes, but the server gets no data."""
        return self.filtered("tcp flags & psh == psh drop")

    @contextlib.contextmanager
    def replaced(self, file, content, mode=0o600):
        path = pathlib.Path(self.secrets(self.near), file)
        before = path.read_bytes()
        if content is None:
            path.unlink()
        else:
            path.write_bytes(content)
        yield
        keep_secret(path.parent, file, before, mode)

    def secret_missing(self, name):
        return self.replaced(name, None)

    def role_missing(self, name):
        return self.replaced(name, DATABASE_SECRET.splitlines()[0])

    def ca_missing(self, name):
        return self.replaced(f"{name}.ca", None)

    def certificate_untrusted(self, name):
        return self.replaced(f"{name}.ca", self.stranger_ca)

    def program_missing(self, _):
        return self.replaced("program", None, 0o700)

    @contextlib.contextmanager
    def spool_read_only(self):
        """`ip netns exec` has given the node a mount namespace of its own."""
        inside, spool = ["nsenter", f"--target={self.near.process.pid}", "--mount"], os.path.join(self.near.dir, "recording-spool")
        subprocess.run([*inside, "mount", "-t", "tmpfs", "-o", "ro", "tmpfs", spool], check=True)
        yield
        subprocess.run([*inside, "umount", "--lazy", spool], check=True)

    @contextlib.contextmanager
    def answers_lost(self, _):
        """The member gets each request and answers it, but the other member wins."""
        for other in (self.c.n1, self.far, self.admin):  # any of them could relay the answer
            self.net.cut_one_way(self.near, other)
        yield
        for other in (self.c.n1, self.far, self.admin):
            self.net.mend_one_way(self.near, other)


class Service:
    protocol = port = secret = ca = None
    address, source, options, grant = SERVER_ADDRESS, "file", (), ()

    def variant(self, **settings):
        """The same server, published with other settings."""
        other = copy.copy(self)
        vars(other).update(settings)
        return other

    def serve(self, lab, server):
        server.daemon_threads, self.port = True, server.server_address[1]
        lab.env.at_end += [server.shutdown, server.server_close]
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()


class Tcp(Service):
    """The server speaks first. `clients` has the address of each connection."""

    protocol = "tcp"

    def __init__(self, lab, listener="127.0.0.1"):
        self.clients = []

        def greet(connection, client, _):
            self.clients.append(client[0])
            with contextlib.suppress(OSError):
                connection.sendall(client[0].encode())
        self.serve(lab, socketserver.ThreadingTCPServer((listener, 0), greet))

    @staticmethod
    def ask(lab, port):
        with lab.socket(port) as s:
            return s.recv(100).decode()


class WebApplication(Service):
    protocol, secret = "http", b"t0ken"

    def __init__(self, lab):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                self.send_response(200 if self.headers["Authorization"] == "Bearer t0ken" else 403)
                self.end_headers()
                self.wfile.write(self.client_address[0].encode())

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass
        self.serve(lab, self.secured(lab, http.server.HTTPServer(("127.0.0.1", 0), Handler)))

    def secured(self, _, server):
        return server

    @staticmethod
    def ask(lab, port):
        with lab.socket(port) as s:
            s.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")
            response = http.client.HTTPResponse(s)
            response.begin()
            body = response.read().decode()
        expect(response.status == 200, "the request succeeds", response.status, body)
        return body


class MockApiServer(WebApplication):
    """Stands in for kube-apiserver in the short test."""

    protocol, grant = "kubernetes", ("--kube-group", "viewers")

    def secured(self, lab, server):
        self.ca, key = lab.certificate(lab.env.folder)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.ca, key)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        return server


class Kubernetes(Service):
    protocol, port, grant = "kubernetes", 443, ("--kube-group", "viewers")

    def __init__(self, kubernetes):
        self.kubernetes, self.secret, self.ca = kubernetes, kubernetes.token().encode(), kubernetes.ca_file
        kubernetes.create_role("viewers", ["get", "list"], ["configmaps"])
        kubernetes.bind("viewers", "Group", "rap:viewers")

    def ask(self, lab, port):
        """One request, which kubectl does not repeat after an error of the node."""
        path = f"/api/v1/namespaces/default/configmaps?labelSelector=!{uuid.uuid4().hex}"
        listed = lab.user.ok(f"{PROGRAMS}/kubectl", "--server", f"http://127.0.0.1:{port}", "get", "--raw", path)
        expect(json.loads(listed)["kind"] == "ConfigMapList", "kubectl gets the list", listed)
        events = wait_until(lambda: [e for e in self.kubernetes.audit_events() if e["requestURI"][-32:] == path[-32:]], "the audit event")
        return events[0]["sourceIPs"][0]


class PostgresService(Service):
    protocol, secret, grant = "postgres", DATABASE_SECRET, ("--login", "reader,app")

    def __init__(self, lab):
        self.server = Postgres(lab.env, tcp=True)
        self.port, (self.ca, key) = self.server.port, lab.certificate(self.server.dir)
        self.server.own(key)
        pathlib.Path(self.server.data, "pg_hba.conf").write_text("local all all trust\nhostssl all all all scram-sha-256\n")
        self.server.start(fsync="off", ssl="on", ssl_cert_file=self.ca, ssl_key_file=key)
        self.server.psql("CREATE ROLE reader LOGIN PASSWORD 'Pa55 read'; CREATE ROLE app LOGIN PASSWORD 'Pa55 write'", db="postgres")

    @staticmethod
    def psql(lab, port, database="postgres", role="app"):
        """Without TLS to the local port, psql makes exactly one connection."""
        return lab.user.run(binary("psql"), "-XAtw", "-h", "127.0.0.1", "-p", port, "-U", role, "-d", database,
                            "-c", "SELECT host(inet_client_addr())", PGSSLMODE="disable")

    def ask(self, lab, port):
        r = self.psql(lab, port)
        expect(r.rc == OK, "psql succeeds", r.err)
        return r.out.strip()

    def failed_logins(self):
        return pathlib.Path(self.server.log_path).read_text(encoding="utf-8").count("password authentication failed")


class MysqlService(Service):
    protocol, secret, grant = "mysql", DATABASE_SECRET, ("--login", "reader,app")

    def __init__(self, lab, kind):
        self.server = kind(lab.env)
        self.port, (self.ca, key) = self.server.port, lab.certificate(self.server.dir)
        shutil.chown(key, self.server.user.pw_uid)
        self.server.start()
        self.server.sql("CREATE USER reader IDENTIFIED BY 'Pa55 read', app IDENTIFIED BY 'Pa55 write'")

    def ask(self, lab, port):
        r = lab.user.run(program(self.server.client), "--no-defaults", "-h", "127.0.0.1", "-P", port, "-u", "app",
                         "-BNe", "SELECT user()", MYSQL_PWD="" if self.secret else "Pa55 write")
        expect(r.rc == OK, f"{self.server.client} succeeds", r.err)
        return r.out.strip().partition("@")[2]

    def handshake_errors(self, address):
        """These count towards max_connect_errors."""
        return int(self.server.sql(f"SELECT count_handshake_errors FROM performance_schema.host_cache WHERE ip = '{address}'"))


class RejectingVnc(Service):
    """The only protocol whose login precedes the member's answer. The server rejects every password with `verdict`, and
    closes the connection."""

    protocol, secret = "vnc", b"wrong"

    def __init__(self, lab, verdict=b"\0\0\0\1"):
        self.failed_logins = 0

        def reject(connection, *_):
            with contextlib.suppress(OSError), connection.makefile("rb") as client:
                connection.sendall(b"RFB 003.003\n")
                client.read(12)
                connection.sendall(b"\0\0\0\2" + bytes(16))
                if len(client.read(16)) == 16:
                    self.failed_logins += 1
                    connection.sendall(verdict)
        self.serve(lab, socketserver.TCPServer(("127.0.0.1", 0), reject))
