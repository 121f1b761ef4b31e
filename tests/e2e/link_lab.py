"""One cluster with a real sshd, PostgreSQL and a web server behind the node n1, for the tests of checks."""

import base64
import http.server
import os
import pathlib
import threading

from database_lab import PASSWORD
from lib import OK, free_port, wait_until
from pg import Postgres, binary
from services import Person, Web
from ssh_host import AnchoredHost
from web_apps import NAME, Site, Visitor, listens, offer


class LinkLab(Site):
    """The user ana is in the team staff, and works on a1. The console is on a1, so that it does not depend on the ingress."""

    WEB_SECRET = "ana:correct"

    def __init__(self, env, nodes=1):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.secrets, self.users, self.visitor = pathlib.Path(env.folder, "secrets"), {}, None
        self.secrets.mkdir(mode=0o700)
        self.store_secret("program", "#!/bin/sh\n", 0o700)
        self.cert, self.key = self.certify()
        self.cluster = env.cluster(1, nodes, run_args=("--agent-heartbeat", "1s", "--secrets-dir", str(self.secrets),
                                                       "--secrets-program", str(self.secrets / "program")))
        self.a1, self.n1 = self.cluster.a1, self.cluster.n1 if nodes else self.cluster.a1
        self.a1.ok("team", "create", "staff")
        self.add_user("ana")
        self.pg = Postgres(env, tcp=True)
        pathlib.Path(self.pg.data, "pg_hba.conf").write_text("local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n")
        self.pg.start(fsync="off")
        self.pg.psql(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'", db="postgres")
        self.postgres, self.web = f"127.0.0.1:{self.pg.port}", self.start_web_server()

    def serve_console(self):
        console_port = free_port()
        self.url = f"https://{NAME}:{console_port}"
        self.a1.stop()
        self.a1.run_args = [*self.a1.run_args, "--api", f"127.0.0.1:{console_port}", "--api-cert", self.cert, "--api-key", self.key]
        self.a1.start()

    def start_ingress_and_sshd(self):
        self.serve_console()
        self.a1.ok("node", "role", "add", "n1", "web-ingress")
        host = AnchoredHost(self.env, self.n1)
        self.sshd = f"127.0.0.1:{host.port}"
        host.add_account("noshell", 4010, "/bin/absent")
        self.n1.run_args = [*self.n1.run_args, "--web", f"127.0.0.1:{self.port}", "--api-cert", self.cert, "--api-key", self.key]
        host.share_accounts()
        host.turn("on")
        wait_until(lambda: listens(self.port), "the ingress listener")
        self.visitor = Visitor(self, self.a1.ok("user", "create", "vera")["code"])
        self.a1.ok("team", "add", "staff", "vera")

    def start_web_server(self):
        """It accepts only WEB_SECRET, and is unavailable for the token `outage`. `web_logins` has each Authorization that it has received."""
        wanted, logins = "Basic " + base64.b64encode(self.WEB_SECRET.encode()).decode(), []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                logins.extend(self.headers.get_all("Authorization", []))
                self.send_response({wanted: 200, "Bearer outage": 503}.get(self.headers["Authorization"], 401))
                self.send_header("WWW-Authenticate", 'Basic realm="wiki"')
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.web_logins = logins
        self.env.at_end.append(server.shutdown)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"127.0.0.1:{server.server_port}"

    def tls_web(self):
        return f"127.0.0.1:{Web(self.env, 'localhost').port}"

    def add_user(self, name):
        self.users[name] = Person(self.env, name, self.a1).log_in(self.a1)
        self.a1.ok("team", "add", "staff", name)

    def store_secret(self, name, text, mode=0o600):
        new = self.secrets / "new"
        new.write_text(text)
        new.chmod(mode)
        new.replace(self.secrets / name)

    def publish(self, name, protocol, target, secret=None, login=None, node=None, granted=True, grant=(), options=()):  # pylint: disable=arguments-renamed
        offer(self.a1, name, node or self.n1, target, protocol, *(["--credential", f"file:{secret}"] if secret else []), *options)
        if granted:
            self.a1.ok("grant", "create", "--team", "staff", "--resource", name, *(["--login", login] if login else []), *grant)

    def expect_health(self, resource, health, words=""):
        def arrived():
            r = self.a1.get(f"/v1/resources/{resource}")
            return r["health"] == health and words in (r["health_detail"] or r["health_note"] or "")
        wait_until(arrived, f"{resource} to be {health}: {words}")

    def use(self, client, user, target):
        """Returns whether the access works, and what the user sees."""
        account, _, resource = target.rpartition("@")
        if client == "browser":
            response = self.visitor.open(resource).request(resource, headers={"Accept": "text/html"})
            return response.status == 200, f"{response.status} {response.text}"
        if client == "explain":
            shown = self.users[user].rap("access", "explain", target).out
            return shown.startswith("allow"), shown
        if client == "ssh":
            r = self.users[user].rap("ssh", target, "-o", "BatchMode=yes", "true")
        else:
            r = self.users[user].rap("connect", resource, "--", binary("psql"), "-XAtw", "-U", account, "-d", "postgres", "-c", "SELECT 1")
        return r.rc == OK, r.err
