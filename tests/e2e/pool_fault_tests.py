"""New connections through a pool work while its preferred member is broken."""

import time

from kubernetes_lab import KubernetesLab
from lib import OK, expect, wait_until
from mysql_servers import MariaDB, MySQL
from pool_fault_lab import Kubernetes, MockApiServer, MysqlService, PoolLab, PostgresService, RejectingVnc, Tcp, WebApplication
from services import keep_secret

CONNECTIONS = 20
OF_NODE = ("killed", "frozen", "target_refuses", "target_drops")
OF_SECRET = ("secret_missing", "certificate_untrusted")
WRONG_SECRET = b"reader:old\napp:old\n"


def check_fault(lab, service, fault, connections=CONNECTIONS):
    with lab.opened(service) as (name, ask), getattr(lab, fault)(name):
        seconds = []
        for number in range(connections):
            began = time.monotonic()
            member = ask()
            seconds.append(time.monotonic() - began)
            expect(member == lab.address(lab.far), f"{name}, {fault}: connection {number + 1} uses the healthy member", member)
    print(f"{name}, {fault}: {connections} work; the first took {seconds[0]:.2f} s, the slowest {max(seconds):.2f} s")


def check_dropped_attempt_leaves_no_session(lab, tcp):
    raced, later, served = lab.publish(tcp), lab.publish(tcp), []

    def ask(name):
        served.append((name, lab.user.rap("connect", name, "--stdio").out))
        return served[-1][1]

    def sessions_at_near(name):
        return [s for s in lab.admin.get("/v1/sessions?order=newest")["items"]
                if s["resource_name"] == name and s["egress_node_id"] == lab.near.id]
    lab.wait_for_near(lambda: ask(raced))
    earlier = len(tcp.clients)
    with lab.answers_lost(raced):
        expect(ask(raced) == lab.address(lab.far), "the second member wins")
    expect(lab.address(lab.near) in tcp.clients[earlier:], "the first member has connected too", tcp.clients)
    lab.wait_for_near(lambda: ask(later))
    wait_until(lambda: sessions_at_near(later), "the first member's reports, which arrive in order")
    expect(len(sessions_at_near(raced)) == served.count((raced, lab.address(lab.near))), "the dropped attempt has no session", served)


def check_rejected_login_demotes(lab, postgres):
    name = lab.publish(postgres)
    port, _ = lab.user.connect(name)
    lab.wait_for_near(lambda: postgres.ask(lab, port))
    r = postgres.psql(lab, port, database="unknown")
    expect('"unknown" does not exist' in r.err, "the client gets the server's verdict", r)
    r = postgres.psql(lab, port, role="postgres")
    expect("your grants do not allow" in r.err, "the client gets the refusal of its role", r)
    lab.wait_for_near(lambda: postgres.ask(lab, port), limit=10)  # a demotion would last longer
    with lab.replaced(name, WRONG_SECRET):
        r = postgres.psql(lab, port)
        expect(r.rc != OK and "rejected the credential" in r.err, "the connection that has begun fails", r)
        expect(postgres.ask(lab, port) == lab.address(lab.far), "the next connection uses the other member")


def check_failed_logins(lab, postgres):
    members = (lab.near, lab.far, lab.admin)
    lab.admin.ok("pool", "create", "three")
    for member in members:
        lab.admin.ok("pool", "add", "three", member.name, "--yes")
    name = lab.publish(postgres, members, "three")
    for member in members:
        keep_secret(lab.secrets(member), name, WRONG_SECRET)
    port, _ = lab.user.connect(name)
    for _ in members:
        before = postgres.failed_logins()
        expect("rejected the credential" in postgres.psql(lab, port).err, "the client learns the cause")
        expect(postgres.failed_logins() - before in (1, 2), "at most two logins fail", postgres.failed_logins() - before)
    vnc = RejectingVnc(lab)
    r = lab.user.rap("connect", lab.publish(vnc, members, "three"), "--stdio")
    expect("rejected the credential" in r.err and vnc.failed_logins == 2, "two of three members log in", r, vnc.failed_logins)
    vnc = RejectingVnc(lab, verdict=b"")
    r = lab.user.rap("connect", lab.publish(vnc, members, "three"), "--stdio")
    expect(r.rc != OK and vnc.failed_logins == 2, "a login without a verdict counts as failed", r, vnc.failed_logins)


def check_error_when_all_members_fail(lab, postgres):
    name = lab.publish(postgres, members=[lab.admin])
    port, _ = lab.user.connect(name)
    r = postgres.psql(lab, port)
    expect("FATAL" in r.err and "secret is missing" in r.err, "psql gets an error of its own protocol", r)


def check_target_on_a_member(lab):
    """Without --allow-local, only the other member may connect to it."""
    with lab.on_host_of(lab.near):
        service = Tcp(lab, lab.address(lab.near)).variant(address=lab.address(lab.near))
    r = lab.user.rap("connect", lab.publish(service), "--stdio")
    expect(r.out == lab.address(lab.far), "the other member serves", r)


def check_member_that_cannot_record(lab, postgres):
    with lab.opened(postgres) as (name, _), lab.spool_read_only():
        port, _ = lab.user.connect(name)  # the first session has opened its recording already
        expect(postgres.ask(lab, port) == lab.address(lab.far), "the member that can record serves")


def test_a_pool_serves_while_its_nearest_member_cannot(env):
    lab = PoolLab(env)
    tcp, postgres, api_server = Tcp(lab), PostgresService(lab), MockApiServer(lab)
    for service, fault in ((tcp, "target_refuses"), (postgres, "secret_missing"), (api_server, "certificate_untrusted"),
                           (api_server, "secret_missing")):
        check_fault(lab, service, fault, connections=2)
    check_rejected_login_demotes(lab, postgres)
    check_failed_logins(lab, postgres)
    check_error_when_all_members_fail(lab, postgres)
    check_dropped_attempt_leaves_no_session(lab, tcp)


def test_each_fault_of_a_pool_member_is_survived_by_tcp_web_and_postgres(env):
    lab = PoolLab(env)
    postgres = PostgresService(lab)
    lab.install_secrets_program("app:Pa55 write")
    check_target_on_a_member(lab)
    check_member_that_cannot_record(lab, postgres.variant(options=("--record", "must")))
    for service, faults in ((postgres.variant(source="exec"), ["program_missing"]),
                            (postgres.variant(grant=(), secret=b"app:Pa55 write"), ["secret_missing"]),
                            (postgres, (*OF_NODE, *OF_SECRET, "role_missing", "target_is_silent")),
                            (WebApplication(lab), (*OF_NODE, "secret_missing")), (Tcp(lab), OF_NODE)):
        for fault in faults:
            check_fault(lab, service, fault)


def test_each_fault_of_a_pool_member_is_survived_by_kubernetes(env):
    kubernetes = KubernetesLab(env, kubelet=False)
    lab, service = PoolLab(env, kubernetes), Kubernetes(kubernetes)
    for fault in (*OF_NODE, *OF_SECRET, "ca_missing", "target_is_silent"):
        check_fault(lab, service, fault)


def test_each_fault_of_a_pool_member_is_survived_by_mysql(env):
    lab = PoolLab(env)
    for kind in (MySQL, MariaDB):
        service = MysqlService(lab, kind)
        plain = service.variant(secret=None, grant=())
        for published, fault in (*((service, f) for f in (*OF_SECRET, "role_missing", "answers_lost")), (plain, "answers_lost")):
            check_fault(lab, published, fault)
            errors = service.handshake_errors(lab.address(lab.near))
            expect(errors == 0, f"{fault}: no attempt counts towards max_connect_errors", errors)
        for fault in OF_NODE if kind is MySQL else ():
            check_fault(lab, service, fault)
