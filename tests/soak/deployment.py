"""The cluster that the memory watch observes, and the load of its busy scenario.

The cluster has the authorities a1 to a3 and the node n1, which serves a TCP resource and runs a workload. A user on a
laptop holds a connection to the resource. With a gateway, every host is a network namespace, n5 is the active gateway
of a subnet, n6 is its standby, and the user also holds a connection into the subnet."""

import os
import subprocess
import sys
import threading
import time

import processes
from access_tests import offer
from computer_tests import Computer
from lib import Failure, expect, free_port, wait_until
from network_tests import FAR, PEER, SHARED, Site
from services import spawn
from workload_tests import apply, wait_state

TRAFFIC = os.path.join(os.path.dirname(os.path.abspath(__file__)), "traffic.py")
KIB = 1024


class Client:
    """A traffic.py client with one connection that stays open."""

    def __init__(self, env, prefix, host, port):
        self.process = spawn(env, [*prefix, sys.executable, TRAFFIC, "client", host, port], stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, text=True)
        self.target, self.lock = f"{host}:{port}", threading.Lock()
        self.exchange("kept", 1)

    def exchange(self, connection, size):
        with self.lock:
            expect(self.process.poll() is None, f"the client of {self.target} has exited")
            print(connection, size, file=self.process.stdin, flush=True)
            answer = self.process.stdout.readline().strip()
        expect(answer == "ok", f"an exchange on a {connection} connection to {self.target} failed: {answer}")


class Deployment:
    def __init__(self, env, gateway):
        self.env, self.gateway = env, gateway
        self.cluster = c = Site(env) if gateway else env.new_cluster()
        c.bootstrap(authorities=3, nodes=1)
        api_host, api_port = c.a1.address.partition(":")[0], free_port()
        c.a1.stop()
        c.a1.start(args=("--api", f"{api_host}:{api_port}"))
        c.settle()
        echo_port = self.serve(c.n1.prefix, "127.0.0.1")
        offer(c.a1, "echo", c.n1, f"127.0.0.1:{echo_port}")
        self.laptop = Computer(env, prefix=["ip", "netns", "exec", c.net.host("laptop")] if gateway else [])
        if gateway:
            for name in ("n5", "n6"):
                c.enroll(name)
            c.office("--address", SHARED)
            self.laptop.environ["RAP_NET_SOCKET"] = c.tunnels(self.laptop.prefix, "laptop")
        self.laptop.log_in(c.a1, api_port, "ana", "echo", *["office"] * gateway, host=api_host)
        port = free_port()
        self.connect("echo", "--port", port)
        self.clients = {"resource": Client(env, self.laptop.prefix, "127.0.0.1", port)}
        if gateway:
            self.connect("office")
            probe = [*self.laptop.prefix, sys.executable, PEER, "reach", FAR, "1"]
            wait_until(lambda: subprocess.run(probe, check=False).returncode == 0, "the subnet to be reachable")
            self.clients["subnet"] = Client(env, self.laptop.prefix, FAR, self.serve(["ip", "netns", "exec", c.lan], FAR))

    def serve(self, prefix, host):
        port = free_port()
        server = spawn(self.env, [*prefix, sys.executable, TRAFFIC, "serve", host, port], stdout=subprocess.PIPE, text=True)
        expect(server.stdout.readline() == "ready\n", f"the echo server on {host} did not start")
        return port

    def connect(self, *args):
        process = self.laptop.start("connect", *args)
        if not process.stdout.readline():
            raise Failure(f"rap connect {args[0]} failed: {process.stderr.read().decode()}")

    def run_workload(self, name, command):
        apply(self.env, self.cluster.a1, f"name: {name}\nrun: {command}\nnodes: [n1]\n")
        wait_state(self.cluster.a1, name, "running")

    def check(self):
        """Fails if a connection or the workload has ended, or if a failover has split the load between the gateways."""
        if self.gateway:
            expect(self.cluster.vpn()["owner_name"] == "n5",
                   "the subnet failed over during the run, which can hide a leak; the machine may be overloaded")
        for client in self.clients.values():
            client.exchange("kept", KIB)
        wait_state(self.cluster.a1, "service", "running")

    def name_of(self, pid):
        """Returns the host and the command of a process, or None for the test's own Python processes."""
        program, *args = processes.arguments(pid)
        if pid == os.getpid() or program == sys.executable:
            return None
        if not program:  # A zombie has neither arguments nor a network namespace.
            return "zombie"
        words = [os.path.basename(program), *(word for word in args[:2] if not {"/", " "} & set(word))]
        return f"{self.host_of(pid)}: {' '.join(words)}"

    def host_of(self, pid):
        if not self.gateway:
            return next((n.name for n in self.cluster.nodes.values() if n.process.pid == pid), "host")
        net, namespace = self.cluster.net, os.stat(f"/proc/{pid}/ns/net")
        return next((name for name in net.addresses
                     if os.path.samestat(namespace, os.stat(f"/run/netns/{net.space_of(name)}"))), "host")

    def required_processes(self):
        """Returns the prefixes of names that must be in the report. A process that restarts would hide its leak."""
        laptop, n1 = ("laptop", "n1") if self.gateway else ("host", "host")
        names = [f"{name}: rap agent run" for name in self.cluster.nodes]
        names += [f"{laptop}: rap __computer", f"{laptop}: rap connect echo", f"{n1}: rap __workload"]
        return names + (["laptop: rap connect office", "laptop: rap-net", "n5: rap-net"] if self.gateway else [])


class Activity:
    """Repeats one operation in a thread, at most once per period."""

    def __init__(self, name, period_s, operation):
        self.name, self.period_s, self.operation = name, period_s, operation
        self.completed, self.errors = 0, []
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.stopping.is_set():
            start = time.monotonic()
            try:
                self.operation()
                self.completed += 1
            except Exception as e:  # The scenario reports it.
                self.errors.append(str(e))
            self.stopping.wait(self.period_s - (time.monotonic() - start))

    def stop(self):
        self.stopping.set()
        self.thread.join()


def start_idle(deployment):
    deployment.run_workload("service", "sleep infinity")
    return []


def start_busy(deployment):
    c, laptop = deployment.cluster, deployment.laptop
    deployment.run_workload("service", '[/bin/sh, -c, "while :; do seq 200; sleep 0.5; done"]')
    deployment.run_workload("restarted", "sleep infinity")
    c.a1.ok("user", "create", "bob")

    def session():
        expect(laptop.ok("connect", "echo", "--stdio", stdin="hello\n").out == "hello\n", "a new session has no echo")

    def queries():
        for authority in c.authorities():
            for path in ("status", "nodes", "sessions", "audit?limit=50", "workloads/service"):
                authority.get(f"/v1/{path}")

    def grant():
        c.a2.ok("grant", "delete", c.a3.ok("grant", "create", "--user", "bob", "--resource", "echo")["id"], "--yes")

    activities = [Activity("sessions", 2, session), Activity("query rounds", 0.5, queries),
                  Activity("HTTPS requests", 2, lambda: laptop.ok("ls")),
                  Activity("grants created and deleted", 4, grant),
                  Activity("workload log reads", 4, lambda: c.a1.ok("workload", "logs", "service", "-n", "100")),
                  Activity("workload restarts", 10, lambda: c.a1.ok("workload", "restart", "restarted"))]
    for name, client in deployment.clients.items():
        activities += [Activity(f"{name} connections", 0.1, lambda client=client: client.exchange("new", 4 * KIB)),
                       Activity(f"{name} transfers", 1, lambda client=client: client.exchange("kept", 512 * KIB))]
    return activities


SCENARIOS = {"idle": start_idle, "busy": start_busy}
