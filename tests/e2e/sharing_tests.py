"""People who share a host, a service or a node: each is served, and is told apart."""

import getpass
import os
import signal
import socket
import threading

from access_tests import offer
from cluster_tests import events
from lib import OK, expect, free_port, items, need_root, wait_until
from secret_tests import keep_secret, restart_with
from services import Echo, Person, Sshd


def exchange(port, text):
    """What an Echo says back; None: the connection broke."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=20) as s:
            sender = threading.Thread(target=lambda: s.sendall(text), daemon=True)
            sender.start()
            got = bytearray()
            while len(got) < len(text) and (data := s.recv(1 << 16)):
                got.extend(data)
            return bytes(got) == text or None
    except OSError:
        return None


def test_two_people_work_on_one_host(env):
    """Without options, as the manual says; each gets a port, the same one each time."""
    c = env.cluster(authorities=1, nodes=2)
    service = Echo(env)
    offer(c.a1, "duet", c.n2, service.target)  # The name determines the port, so no other test may use it.
    offer(c.a1, "page", c.n2, service.target, "http")

    def begin(person, *args):
        p = person.start(*args)
        line = p.stdout.readline().decode().strip()
        expect(line != "", "an address", person.name, args, p.poll(), p.poll() is not None and p.stderr.read())
        return p, line
    ops, eve = Person(env, "ops", c.n1).log_in(c.a1, "duet", "page"), Person(env, "eve", c.n1).log_in(c.a1, "duet", "page")
    for what in (("connect", "duet"), ("proxy",)):
        (_, one), (second, two) = begin(ops, *what), begin(eve, *what)
        expect(one != two, "a port each", one, two)
        second.terminate()
        second.wait(10)
        expect(begin(eve, *what)[1] == two, "the same one again", two)
    named = ops.rap("connect", "duet", "--port", str(service.server.getsockname()[1]))
    expect(named.rc != OK and "--port" in named.err, "a port that was asked for is that one, or none", named)


def test_a_socket_that_a_killed_program_left_is_in_nobodys_way(env):
    c = env.cluster(authorities=1, nodes=2)
    offer(c.a1, "db1", c.n2, Echo(env).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    path = os.path.join(ops.home, ".s.PGSQL.5432")
    first = ops.start("connect", "db1", "--socket", path)
    expect(first.stdout.readline().decode().strip() == path, "it listens")
    other = ops.rap("connect", "db1", "--socket", path)
    expect(other.rc != OK and os.path.exists(path), "one that is in use stays", other)
    first.kill()
    first.wait()
    expect(ops.start("connect", "db1", "--socket", path).stdout.readline().decode().strip() == path, "it listens again")


def test_an_ssh_server_tells_connections_through_a_node_apart(env):
    """It shuts out addresses from which logins failed: that must not befall everybody behind the node."""
    c = env.cluster(authorities=1, nodes=2)
    sshd = Sshd(env)
    offer(c.a1, "web1", c.n2, f"localhost:{sshd.port}", "ssh")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "web1")
    said = [ops.rap("ssh", f"{getpass.getuser()}@web1", "-i", sshd.key, "echo $SSH_CONNECTION").out for _ in range(2)]
    expect(all(s.startswith("127.") for s in said) and said[0].split()[0] != said[1].split()[0], "an address each", said)


def test_any_host_of_a_pool_gives_a_shell(env):
    """Each has a host key of its own, and none is taken for a forgery."""
    need_root()
    c = env.cluster(authorities=1, nodes=3)
    port = free_port()
    c.a1.ok("pool", "create", "shells")
    for node, address in ((c.n2, "127.0.0.2"), (c.n3, "127.0.0.3")):
        hosts = os.path.join(env.folder, f"hosts-{node.name}")
        with open(hosts, "w", encoding="utf-8") as f:
            f.write(f"{address} shell\n127.0.0.1 localhost\n")
        node.stop()
        node.prefix = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        node.start()
        c.a1.ok("pool", "add", "shells", node.name)
    one = Sshd(env, "127.0.0.2", name="one", port=port)
    Sshd(env, "127.0.0.3", name="two", port=port, key=one.key)
    c.a1.ok("resource", "create", "shell", "--pool", "shells", "--protocol", "ssh", "--target", f"shell:{port}",
            "--allow-local", "on")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "shell")

    def where():
        r = ops.rap("ssh", "-i", one.key, f"{getpass.getuser()}@shell", "echo $SSH_CONNECTION")
        expect("IDENTIFICATION HAS CHANGED" not in r.err, "a host is itself", r.err)
        return r.out.split()[2] if r.rc == OK else None
    first = where()
    expect(first is not None, "a shell")
    (c.n2 if first == "127.0.0.2" else c.n3).kill9()
    wait_until(lambda: where() not in (None, first), "a shell on the other one", 60)


def test_use_after_a_node_was_killed_is_in_the_audit(env):
    """The program goes on as if nothing had been: a session of its own, which can be listed and ended."""
    c = env.cluster(authorities=1, nodes=2)
    offer(c.a1, "db1", c.n2, Echo(env).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    port, connect = ops.connect("db1")
    expect(exchange(port, b"first"), "it works")
    wait_until(lambda: events(c.a1, "access_opened"), "it to be in the audit")
    c.n2.kill9()
    c.n2.start()
    wait_until(lambda: exchange(port, b"x" * 1000000), "it to work again", 60)
    # A connection that comes back before the program's own hold has a session to itself.
    wait_until(lambda: [s["login"] for s in items(c.a1.cli("session", "list"))] == ["ops"], "one that is listed")
    connect.send_signal(signal.SIGTERM)
    connect.wait(10)

    def each_has_ended():
        opened, closed = ([e["subject_id"] for e in events(c.a1, kind)] for kind in ("access_opened", "access_closed"))
        return len(opened) >= 2 and sorted(opened) == sorted(closed)
    wait_until(each_has_ended, "each to have ended once")
    told = [e["details"]["bytes_in"] for e in events(c.a1, "access_closed")]
    expect(sum(told) >= 1000000, "with what was sent", told)


def test_a_secret_stays_with_the_service_that_it_is_for(env):
    """Whoever may make resources cannot have it sent to a server of their own."""
    c = env.cluster(authorities=1, nodes=2)
    folder, heard = os.path.join(env.folder, "secrets"), {"payroll": [], "mine": []}
    keep_secret(folder, "payroll", b"svc:correct-horse\n")
    restart_with(c.n2, "--secrets-dir", folder)
    targets = {}
    for name, said in heard.items():
        server = socket.create_server(("127.0.0.1", 0))
        env.at_end.append(server.close)
        targets[name] = f"127.0.0.1:{server.getsockname()[1]}"

        def serve(server=server, said=said):
            while True:
                try:
                    s, _ = server.accept()
                except OSError:
                    return
                with s:
                    said.append(s.recv(65536).decode())
                    s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        threading.Thread(target=serve, daemon=True).start()
        offer(c.a1, name, c.n2, targets[name], "http", "--credential", "file:payroll")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "payroll", "mine")

    def get(name):
        return ops.rap("connect", name, "--stdio", stdin=f"GET / HTTP/1.1\r\nHost: {name}\r\n\r\n")
    expect("200 OK" in get("payroll").out and "Authorization" in heard["payroll"][0], "the service has it")
    r = get("mine")
    expect("200 OK" not in r.out and "Authorization" not in "".join(heard["mine"]), "another one does not", r, heard)
    c.n2.wait_for_log("payroll.for")  # The log names the file that permits another target.
    keep_secret(folder, "payroll.for", "\n".join(targets.values()).encode())
    expect("200 OK" in get("mine").out and "200 OK" in get("payroll").out, "whoever keeps it may")
