"""Where others find a host: what is told to them, hosts that move, names, and what `rap join` says when it
finds nobody."""

import json
import os
import shutil

from lib import LIMIT, OK, expect, free_port, items, run_rap, skip_sockets, wait_until
from cluster_tests import all_items
from doctor_tests import Filter, doctor
from netns import NetCluster
from recovery_tests import backup, owner_copy


def on_its_host(node, *args, prefix=()):
    """A command inside the network of the node."""
    return run_rap(*node.prefix, *prefix, node.rap, *args, "--data-dir", node.dir)


def connected(node):
    wait_until(lambda: node.status()["connected"], f"{node.name} to hear an authority")


def move(node, *args, wait=True):
    """Its host has another address from now on."""
    node.port = free_port()
    node.address = f"127.0.0.1:{node.port}"
    return node.start(wait=wait, args=("--listen", node.address, *args))


def test_nodes_of_one_host_may_have_the_same_port(env):
    c = env.cluster(authorities=1, nodes=0)
    connected(c.enroll("n1", address=f"127.0.0.2:{c.a1.port}"))


def test_hosts_that_listen_everywhere_are_found_by_each_other(env):
    c = NetCluster(env)
    c.init()
    token, _ = c.token("--uses", "9")
    lone = c.add("lone")
    r = on_its_host(lone, "join", "--token-file", token, "--listen", "127.0.0.1:7400")
    expect(r.rc != OK and f"--listen {c.net.addresses['lone']}:7400" in r.err,
           "a host whose address is of no use to others is told what to give", r)
    for name in ("a2", "a3"):
        node = c.add(name)
        node.address = "0.0.0.0:7400"
        joining = node.join_start(token)
        c.approve(c.pending(name))
        expect(joining.wait(LIMIT) == OK, f"{name} joins")
        c.promote(node.start())
    told = {a["name"]: a["address"] for a in items(c.a1.cli("authority", "list"))}
    expect(told == {n: f"{c.net.addresses[n]}:7400" for n in told}, "what can be dialled", told)
    c.settle()
    c.a1.kill9()
    c.wait_leader([c.a2, c.a3])


def test_addresses_that_nobody_can_dial_are_refused(env):
    host = env.new_cluster().add("h1")
    for listen, advertise in (("10.0.0.1:0", None), ("0.0.0.0:7400", "0.0.0.0:7400"),
                              ("10.0.0.1:7400", "https://h1.example:7400"),
                              ("10.0.0.1:7400", "10.0.0.256:7400")):
        more = () if advertise is None else ("--advertise", advertise)
        r = host.cli("init", "--cluster", "demo", "--listen", listen, *more)
        expect(r.rc != OK and "--advertise" in r.err, f"{listen} {advertise}", r)
        expect(not os.path.exists(os.path.join(host.dir, "member", "node.db")), "nothing was made")


def test_a_host_name_is_good_for_a_node_name(env):
    c = env.new_cluster()
    seed = c.add("a1")
    r = seed.cli("init", "--cluster", "demo", "--listen", seed.address, "--name", "Web-01.Example.org")
    expect(r.rc == OK and r.json["node_name"] == "web-01" and "web-01" in r.err, "said in a line", r)
    seed.start()
    token, _ = c.token()
    host = c.add("n1")
    host.ok("join", "--token-file", token, "--listen", host.address, "--name", "DB_1.example.org",
            "--no-wait")
    expect(c.request("db-1") is not None, "likewise", items(seed.cli("node", "pending", "--status", "all")))


def test_nodes_are_called_by_an_authority_that_moved(env):
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    move(c.a1)
    connected(c.n1)
    address = c.a1.address
    wait_until(lambda: c.n1.ok("config", "show")["authorities"][0]["address"] == address,
               "n1 to be told where it is")


def test_a_node_is_told_once_where_its_authority_is(env):
    """Both moved, so neither knows the other's address."""
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.n1.stop()
    port = free_port()
    move(c.n1, "--authority", f"localhost:{port}", wait=False)
    wait_until(c.n1.status, "n1 to run")
    c.n1.stop()
    c.n1.start(wait=False)  # the address is kept
    c.a1.port, c.a1.address = port, f"127.0.0.1:{port}"
    c.a1.start(args=("--listen", c.a1.address))
    connected(c.n1)


def test_three_authorities_that_moved_at_once_find_each_other(env):
    c = env.cluster(authorities=3, nodes=1)
    for a in c.authorities():
        a.stop()
    move(c.a1, wait=False)
    for a in (c.a2, c.a3):
        move(a, "--authority", c.a1.address, wait=False)
    for a in c.authorities():
        a.wait_ready()
    connected(c.n1)


def test_a_copied_machine_is_named(env):
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--agent-heartbeat", "1s"))  # so that a copy that was stopped is soon forgotten
    copy = c.add("copy")
    c.n1.stop()
    shutil.copytree(c.n1.dir, copy.dir, ignore=skip_sockets)
    c.n1.start()
    copy.start(wait=False, args=("--listen", copy.address))

    def both():
        for node, other in ((c.n1, copy), (copy, c.n1)):
            failed, checks = doctor(node)
            expect(other.address in failed.get("identity_twice", {}).get("text", ""),
                   f"{node.name} names the other", checks)
        return True
    wait_until(both, "both to be told")
    rows = wait_until(lambda: [e for e in all_items(c.a1, "audit") if "two hosts" in json.dumps(e)], "the audit event")
    expect(rows[0]["subject_id"] == c.n1.id, "audited", rows)
    r = run_rap(env.rap, "audit", "list", "--data-dir", c.a1.dir)
    expect("n1: two hosts use this node's identity" in r.out and "must join again" in r.out, "in words", r.out, r.err)
    copy.stop()
    wait_until(lambda: not doctor(c.n1)[0], "n1 to be well without the copy")


def test_join_names_what_keeps_it_from_the_authorities(env):
    library = os.path.join(os.path.dirname(env.rap), "tests", "libclockskew.so")
    expect(os.path.exists(library), "tests/libclockskew.so is built beside rap", library)
    control = os.path.join(env.folder, "clockskew")
    with open(control, "w", encoding="ascii") as f:
        f.write("-864000")
    c = NetCluster(env)
    c.init()
    token, _ = c.token("--uses", "9")
    h = c.add("h1")

    def says(what, *words, prefix=(), file=token):
        r = on_its_host(h, *h.join_args(file, "--no-wait", "--timeout", "1s"), prefix=prefix)
        expect(r.rc != OK and all(w in r.err for w in words), what, r)

    says("a clock", "behind", "timedatectl",
         prefix=("env", f"LD_PRELOAD={library}", f"CLOCKSKEW={control}"))
    with Filter(c.net, "udp length > 0"):
        says("blocked UDP", "responds to TCP", "open the UDP port")

    def token_for(address):
        """The authority's new address takes effect shortly after its start."""
        c.a1.stop()
        c.a1.start(args=("--advertise", address))
        wait_until(lambda: items(c.a1.cli("authority", "list"))[0]["address"] == address, "the new address")
        return c.token()[0]

    local = token_for("localhost:7400")
    says("an authority on loopback", "is a loopback address", "--listen", file=local)

    # A name with two addresses, of which the first is dead.
    named = token_for("a1.test:7400")
    says("a name that is none", "does not resolve", file=named)
    hosts = os.path.join(env.folder, "hosts")
    with open(hosts, "w", encoding="ascii") as f:
        f.write(f"10.77.200.2 a1.test\n{c.net.addresses['a1']} a1.test\n")
    r = on_its_host(h, *h.join_args(named, "--no-wait"), prefix=[
        "unshare", "-m", "sh", "-c", f"mount --bind {hosts} /etc/hosts && exec \"$@\"", "sh"])
    expect(r.rc == OK, "the other address is tried", r)


def test_an_authority_restored_on_another_address_calls_its_nodes(env):
    c = env.cluster(authorities=3, nodes=1)
    owner, file = owner_copy(c), os.path.join(env.folder, "backup")
    backup(c.a1, file)
    for a in c.authorities():
        a.kill9()
        del c.nodes[a.name]
    new = c.add("a9")
    new.ok("authority", "restore", file, "--listen", new.address, "--owner-dir", owner, "--as", "a1", "--yes")
    new.start(args=("--agent-heartbeat", "2s"))
    epoch = new.status()["epoch"]  # the later, the longer the restore took
    expect(epoch > 1, "a new one", epoch)
    wait_until(lambda: c.n1.get("/v1/config")["epoch"] == epoch, "n1 to follow")
