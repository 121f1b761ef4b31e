"""Direct paths through real Linux NATs. The simulator in tests/sim/nat covers loss, hostile peers and the limits."""

import time

from lib import expect, wait_until
from namespace_sockets import UDP, connect, on_readable
from nat_lab import UDP_PORT, WITHOUT_IPV6, NatLab, NatPair, NatSite
from upgrading import upgrade_at_once

# The first retry comes after 35 s, so a direct path within this time was found by the first round.
FIRST_ROUND_S = 20
HOPS = "hop+hop+hop+plain"


def expect_first_round(pair):
    pair.wait_path("direct", 2 if pair.lab.env.long else FIRST_ROUND_S)
    expect(set(wait_until(pair.rounds, "a counted round")) == {"direct"}, f"{pair.name}: no round failed", pair.rounds())
    expect(sum(pair.probes()) > 0, f"{pair.name}: probes were sent")


def watch_relayed_without_probes(pair, sent_before=(0, 0)):
    end = time.monotonic() + 2.5  # A node checks once a second whether to start a round.
    while time.monotonic() < end:
        seen = pair.paths(), pair.probes()
        expect(seen == ({"relayed"}, list(sent_before)), "the path is relayed, and no probe is sent", seen)
        time.sleep(0.3)


def expect_switch_without_loss(lab):
    """Datagrams are not retransmitted, so they show a loss that a stream would hide. A busy machine may drop them too."""
    pair = NatPair(lab, "keep", "keep", tunnels=True)
    lab.a1.ok("intent", "create", "wait", "--policy", "deny", "--via", "direct", "--from", pair.client_selector())
    wait_until(pair.connect_tunnel("lan"), "the subnet to answer")
    pair.connect().wait_path("relayed")
    s, answers = connect(pair.client_space, pair.office.ip(1), UDP_PORT, UDP), []
    on_readable(lab.env, s, lambda: answers.append(s.recv(64)))
    direct = lab.threads.submit(lambda: (lab.a1.ok("intent", "delete", "wait", "--yes"), pair.wait_path("direct")))
    sent = 0
    while not direct.done():
        sent += s.send(b"?")
        time.sleep(0.002)
    direct.result()
    wait_until(lambda: len(answers) == sent, f"all {sent} datagrams to be answered", 5)


def test_nat_traversal_goes_direct_and_outlives_the_relay(env):
    lab = NatLab(env)
    rows = [("keep", "keep", False), ("plain+plain", "plain+plain", False), ("random", "forward", False), ("random", "random", True)]
    if env.long:
        rows += [("keep+keep", "keep+keep", False), (HOPS, HOPS, False), ("keep", "wall", False), *[("plain", "plain", False)] * 20]

    def go_direct(row):
        pair = NatPair(lab, *row).connect()
        expect_first_round(pair)
        return pair
    pairs = lab.in_parallel(rows, go_direct)
    pairs.append(NatPair(lab, "keep", "same").connect())
    pairs[-1].wait_path("direct")
    pairs.append(NatPair(lab, "keep", "keep", wrapper=WITHOUT_IPV6).connect())
    expect_first_round(pairs[-1])
    lossy = NatPair(lab, "keep", "keep")
    for site in (lossy.home, lossy.office):
        site.lose(3)
    lossy.connect().wait_path("direct", FIRST_ROUND_S)
    if env.long:
        expect_switch_without_loss(lab)
    lab.a1.kill9()
    for pair in pairs:
        lab.sh(pair.office.router, "sysctl -qw net.netfilter.nf_conntrack_udp_timeout=5 net.netfilter.nf_conntrack_udp_timeout_stream=5")
    # The idle time is the subject of the test. It exceeds the 4 s after which a silent session closes.
    time.sleep(20 if env.long else 5)
    for pair in pairs:
        expect(pair.paths() == {"direct"}, f"{pair.name}: the path is still direct")


def test_nat_traversal_leaves_unsuitable_nats_relayed(env):
    lab = NatLab(env)
    rows = [("random", "keep", "peer_random_ports"), ("keep", "random", "local_random_ports"),
            ("random", "random", "both_random_ports"), ("random", "wall", "peer_random_ports")]

    def stay_relayed(row):
        pair = NatPair(lab, *row[:2]).connect()
        rounds = wait_until(lambda: pair.echo() or pair.rounds(), "the round to end")
        expect(rounds == {row[2]: 1} and pair.paths() == {"relayed"}, f"{pair.name}: the node names the cause", rounds)
        expect(all(0 < n <= 68 for n in pair.probes()), f"{pair.name}: the probes are limited", pair.probes())
    lab.in_parallel(rows, stay_relayed)


def test_nat_traversal_obeys_a_deny_intent_at_either_end(env):
    """One TCP connection and one subnet tunnel stay open while intents come and go."""
    lab = NatLab(env)
    pair = NatPair(lab, "keep", "keep", tunnels=True)
    client, node = pair.client_selector(), f"node:{pair.node.name}"

    def deny(name, source, *more):
        lab.a1.ok("intent", "create", name, "--policy", "deny", "--via", "direct", "--from", source, *more)

    def expect_path(path):
        pair.wait_path(path)
        wait_until(lambda: ask_lan() == pair.office.ip(5), f"the subnet to answer on a {path} path")

    deny("relay", "node:a1")  # The relay must forward over its direct links all the same.
    deny("client", client)
    watch_relayed_without_probes(pair.connect())
    deny("node", node)
    wait_until(lambda: pair.node.ok("config", "show").get("intents"), "the node to have its intent")
    lab.a1.ok("intent", "delete", "client", "--yes")
    ask_lan = pair.connect_tunnel("lan")
    expect_path("relayed")
    watch_relayed_without_probes(pair)
    lab.a1.ok("intent", "delete", "node", "--yes")
    for selectors in ((node,), (client,), ("any", "--to", node)):
        expect_path("direct")
        deny("later", *selectors)
        expect_path("relayed")
        if selectors == (node,):  # The client has no intent of its own that would keep it from returning.
            watch_relayed_without_probes(pair, pair.probes())
        wait_until(lambda: pair.reasons() == {"denied"}, "the client to name the cause")
        lab.a1.ok("intent", "delete", "later", "--yes")


def test_nat_traversal_to_an_exit_node_outlives_several_relays(env):
    lab = NatLab(env)
    relays = [lab.add_relay(name) for name in ("r1", "r2")]
    pair = NatPair(lab, "keep", "keep", tunnels=True)
    ask_web = pair.connect_tunnel("internet")
    wait_until(lambda: ask_web() == pair.office.outside, "traffic to leave by the exit node")
    pair.connect().wait_path("direct", FIRST_ROUND_S)
    site = NatSite(lab, "keep", "192.168.7")  # The next round runs while the tunnel has the default route.
    lab.sh(pair.client_space, "ip link delete eth0")
    site.plug(pair.client_space, 4)
    wait_until(lambda: pair.echo() or pair.rounds().get("direct") == 2, "a round in the new network", FIRST_ROUND_S)
    pair.wait_path("direct")
    for node in (lab.a1, *relays):
        node.kill9()
    wait_until(lambda: len(pair.node.get("/v1/fabric/sessions")["items"]) <= 2, "the sessions with the relays to close")
    wait_until(lambda: ask_web() == pair.office.outside, "traffic to leave by the exit node without a relay")
    expect(pair.connect().paths() == {"direct"}, "a new connection uses the direct path")


def test_nat_traversal_follows_a_move_and_falls_back_to_the_relay(env):
    lab = NatLab(env)
    pair = NatPair(lab, "random", "keep").connect()
    wait_until(lambda: pair.echo() or pair.rounds(), "the first round to fail")
    for moves, lan in enumerate(("192.168.7", "192.168.8"), 1):  # out of a back-off, and then away from a direct path
        site = NatSite(lab, "keep", lan)
        lab.sh(pair.client_space, "ip link delete eth0")
        site.plug(pair.client_space, 4)
        wait_until(lambda n=moves: pair.echo() or pair.rounds().get("direct") == n, "a round in the new network", FIRST_ROUND_S)
        pair.wait_path("direct")
    lab.sh(lab.net.router, f"ip rule add from {site.outside} to {pair.office.outside} blackhole; "
                           f"ip rule add from {pair.office.outside} to {site.outside} blackhole")
    cut = time.monotonic()
    pair.echo()
    gap = time.monotonic() - cut
    expect(gap < 1.5 and "relayed" in pair.paths(), "the stream continues through the relay within 1.5 s", gap)
    if env.long:  # The first handshake to the advertised address poisons the router.
        NatPair(lab, "plain", "plain", advertise=True).connect().wait_path("direct", 50)


def test_nat_traversal_starts_when_udp_is_no_longer_blocked(env):
    """The client's sessions with the authority then use its spare port, as they may after any outage."""
    lab = NatLab(env)
    pair = NatPair(lab, "keep", "keep")
    lab.sh(pair.home.router, "nft 'add table inet b; add chain inet b f { type filter hook forward priority -5; }; "
                             "add rule inet b f meta l4proto udp drop'")
    pair.connect()
    wait_until(lambda: pair.reasons() == {"https"}, "the client to name the cause")
    lab.sh(pair.home.router, "nft delete table inet b")
    pair.wait_path("direct", FIRST_ROUND_S)


def test_nat_traversal_with_the_authority_behind_the_nodes_router(env):
    lab = NatLab(env, inside=True)
    expect_first_round(NatPair(lab, "keep", lab.office).connect())


def test_nat_traversal_uses_ipv6_on_a_client_that_c5a8116a_enrolled(env):
    """That release stored an IPv4 listen address."""
    old = env.release("c5a8116a")
    lab = NatLab(env, old)
    upgraded = NatPair(lab, "random", "random", ipv6=True, node_rap=old, client_rap=old)
    upgraded.client.end()
    upgraded.node.run_args = ["--listen", "[::]:7400"]  # A host keeps its stored address.
    upgrade_at_once(lab)
    upgraded.client.program = env.rap
    upgraded.connect().wait_path("direct", FIRST_ROUND_S)
