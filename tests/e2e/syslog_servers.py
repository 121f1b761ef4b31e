"""A real rsyslog, a real HAProxy and an HTTP collector, as the receivers of audit feeds."""

import http.server
import json
import os
import shutil
import threading

from audit_feed_tests import server_certificate
from lib import expect, free_port, wait_until
from services import spawn


def listening_ports():
    """A test connection would make a load balancer dial its backend."""
    with open("/proc/net/tcp", encoding="ascii") as f:
        return {int(row[1].split(":")[1], 16) for row in map(str.split, f) if row[3] == "0A"}


class Server:
    def __init__(self, env, program):
        self.env, self.dir, self.process, self.ports = env, os.path.join(env.folder, program), None, {}
        self.program = shutil.which(program, path="/usr/sbin:/sbin")
        expect(self.program, f"{program} is installed: `./dev deps test` installs it")
        os.mkdir(self.dir)
        self.certificate, self.key = server_certificate(env, program)

    def run(self, config, *args):
        with open(f"{self.dir}/conf", "w", encoding="ascii") as f:
            f.write(config)
        self.process = spawn(self.env, [self.program, "-f", f"{self.dir}/conf", *args])
        wait_until(lambda: set(self.ports.values()) <= listening_ports(), f"{self.program} to listen")

    def kill(self):
        self.process.kill()
        self.process.wait()


class Rsyslog(Server):
    """Has one port and one file for each of `inputs`, which maps a name to its URL scheme. A line has the header fields and the
    message of an event."""

    CONFIG = """
global(workDirectory="{dir}" maxMessageSize="64k" defaultNetstreamDriverCAFile="{cert}"
       defaultNetstreamDriverCertFile="{cert}" defaultNetstreamDriverKeyFile="{key}")
module(load="imtcp")
module(load="imrelp" tls.tlslib="openssl")
template(name="line" type="string" string="%pri-text% %hostname% %app-name% %msgid% %msg%\\n")
action(type="omfile" file="{dir}/internal")
"""
    INPUTS = {"syslog+tcp": 'type="imtcp"',
              "syslog+tls": 'type="imtcp" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon"',
              "relp+tcp": 'type="imrelp"',
              "relp+tls": 'type="imrelp" tls="on" tls.myCert="{cert}" tls.myPrivKey="{key}"'}

    def __init__(self, env, **inputs):
        super().__init__(env, "rsyslogd")
        self.inputs, self.ports = inputs, {name: free_port() for name in inputs}

    def start(self):
        config = self.CONFIG
        for name, transport in self.inputs.items():
            queue = 'queue.type="Direct"' if transport.startswith("relp") else ""  # It stores before it acknowledges.
            config += (f'ruleset(name="{name}" {queue}) {{{{ action(type="omfile" file="{{dir}}/{name}" template="line") }}}}\n'
                       f'input({self.INPUTS[transport]} address="127.0.0.1" port="{self.ports[name]}" ruleset="{name}")\n')
            with open(f"{self.dir}/{name}", "a", encoding="ascii") as f:
                f.write("\n")  # A crash may have cut the last line.
        self.run(config.format(dir=self.dir, cert=self.certificate, key=self.key), "-n", "-i", "NONE")

    def url(self, name):
        return f"{self.inputs[name]}://127.0.0.1:{self.ports[name]}"

    def records(self, name):
        """(priority, host, program, message id, message) of each complete line."""
        with open(f"{self.dir}/{name}", encoding="utf-8", errors="replace") as f:
            return [line.split(" ", 4) for line in f.read().split("\n")[:-1] if is_whole(line)]

    def lines(self, name):
        return [record[4] for record in self.records(name)]

    def sequence_numbers(self, name):
        return [json.loads(line)["seq"] for line in self.lines(name)]


def is_whole(line):
    try:
        return "seq" in json.loads(line.split(" ", 4)[-1])
    except (ValueError, TypeError):
        return False


class Haproxy(Server):
    """Has the default retries and no health checks."""

    def __init__(self, env):
        super().__init__(env, "haproxy")
        self.config = "global\n maxconn 200\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 50s\n timeout server 50s\n"
        with open(f"{self.dir}/tls.pem", "wb") as both:
            for path in (self.certificate, self.key):
                with open(path, "rb") as f:
                    both.write(f.read())

    def listen(self, name, backend_port, *settings, terminates_tls=False):
        """Returns the listener's address."""
        self.ports[name] = free_port()
        address, tls = f"127.0.0.1:{self.ports[name]}", f" ssl crt {self.dir}/tls.pem" if terminates_tls else ""
        lines = (f"listen {name}", f"bind {address}{tls}", f"server s 127.0.0.1:{backend_port}", *settings)
        self.config += "\n ".join(lines) + "\n"
        return address

    def start(self):
        self.run(self.config, "-db")


class Collector:
    """Keeps the requests of each path. /moved redirects to a path that would accept, and /hangs never answers."""

    def __init__(self, env):
        self.requests, ended = {}, threading.Event()
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                collector.requests.setdefault(self.path[1:], []).append((self.headers, body.decode()))
                if self.path == "/hangs":
                    ended.wait()
                self.send_response(307 if self.path == "/moved" else 202)
                self.send_header("Location", "/elsewhere")
                self.end_headers()

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        env.at_end += [ended.set, server.shutdown]

    def header(self, path, name):
        """The values that the header had in any request."""
        return {value for headers, _ in self.requests[path] for value in headers.get_all(name, [])}

    def bodies(self, path):
        return [body for _, body in self.requests[path]]
