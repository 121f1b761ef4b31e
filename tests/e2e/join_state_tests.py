"""What a host or a client reports about a join that has not finished."""

import os

from lib import OK, expect
from nat_lab import HTTPS, Computer, NatLab


def test_unfinished_join_is_reported_as_it_was_observed(env):
    c = env.cluster(authorities=1, nodes=0)
    host, (token_file, _) = c.add("h1"), c.token("--uses", "1")

    def expect_reports(text, code, result):
        for command in (["status"], ["agent", "run"]):
            r = host.cli(*command)
            expect(r.rc != OK and text in r.err, f"rap {command[0]} reports the state", r)
        check, = [k for k in host.cli("doctor").json["items"] if k["check"] == "membership"]
        expect((check["code"], check["result"]) == (code, result) and text in check["text"], "doctor reports the state", check)

    c.a1.stop()
    r = host.cli(*host.join_args(token_file, "--timeout", "200ms"))
    expect(r.rc != OK and "pending" not in r.err, "the join fails", r)
    expect_reports("reached no authority", "join_unreached", "fail")
    c.a1.start()
    host.ok(*host.join_args(token_file, "--no-wait"))
    c.approve(c.pending("h1"))
    expect_reports("when an authority last responded", "join_pending", "warn")
    host.ok(*host.join_args(token_file))
    expect("join.state" not in os.listdir(os.path.join(host.dir, "member")), "a member keeps no state of its join")


def test_client_reports_a_join_that_reached_no_authority(env):
    lab = NatLab(env)
    # On loopback, this rule also drops the packets of the HTTPS fallback.
    lab.sh(lab.net.space_of("a1"), "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; "
                                   f"add rule inet f i udp dport {lab.a1.port} drop'")
    client = Computer(env, "laptop", ["ip", "netns", "exec", lab.net.host("laptop")]).log_in(lab.a1, HTTPS, "ana", host=lab.api_ip)
    for command in ("status", "doctor"):
        r = client.rap(command)
        expect(r.rc != OK and "reached no authority" in r.out + r.err and "rap join" not in r.out + r.err, f"rap {command} names the cause", r)
