"""Credential injection, roles and statement recording for MySQL and MariaDB, with both vendors' servers and clients."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import struct
import time

from access_request_tests import read_until
from access_tests import offer
from database_batches import check_mysql_batches, check_server_prepared_batch
from database_cancellation import Balancer, MysqlEngine, Scene, check_every_ending, check_restart, check_revocation
from database_lab import recorded_events
from door_tests import make_certificate
from lib import LIMIT, expect, wait_until
from mysql_lab import CLIENTS, SCHEMA, Lab, MysqlSession
from mysql_servers import MariaDB, MySQL, program
from services import Person

DRIVERS = pathlib.Path(__file__).resolve().parent / "drivers"


def expect_statement(statements, text, values=None, **fields):
    found = [s for s in statements if (s["text"] or "").lstrip().startswith(text)]
    expect(any(fields.items() <= s.items() and values in (None, [p["value"] for p in s["parameters"] or []]) for s in found),
           f"the recording has {text} with {fields} and the parameters {values}", found or [s["text"] for s in statements])


def check_logins(lab):
    """The first login of each role follows the server's start, so MySQL's cache of passwords is empty."""
    lab.publish("plain", ca=lab.server.ca)
    s, version = MysqlSession(lab, "plain"), lab.server.sql("SELECT version()")
    script = "\\s\nSELECT current_user(), connection_id(); SHOW STATUS LIKE 'Ssl_version'"
    for client, *always in (("mysql", "--commands"), ("mariadb",)):
        for options in ([], ["-pown", "--compress"], ["-pown", "--default-auth=caching_sha2_password"]):
            seen = s.value(*always, *options, client=client, stdin=script)
            status = {key: value.strip() for key, _, value in (line.partition(":") for line in seen.splitlines())}
            expect(f"app@127.0.0.1\t{status['Connection id']}\nSsl_version\tTLS" in seen and version in status["Server version"],
                   "the client sees the real version and connection id, and the node uses TLS", seen)
    expect(s.value("-e", "SELECT current_user()", role="guest") == "guest@127.0.0.1", "an empty password works")
    s.fails("to database 'payroll'", "payroll")
    s.fails("Unknown database 'missing'", "missing")
    s.fails("the roles that you can use now are: ", role="root")
    s.fails("rejected the credential", role="stale")
    wait_until(lambda: "Access denied for user ?stale" in lab.c.n2.log(), "the node to log the rejected credential")

    # MariaDB's clients verify the certificate by default since version 11.4.
    pathlib.Path(lab.user.home, "tls.cnf").write_text("[client]\nssl-verify-server-cert\npassword=own\n")
    lab.user.ok(lab.env.client, "connect", "plain", "--", program("mariadb"), "--defaults-file=tls.cnf", "-uapp", "-e", "DO 1")
    lab.publish("single", roles="reader")
    for client, demand in ((program("mysql"), "ssl-mode=VERIFY_IDENTITY"), ("/usr/bin/mysql", "ssl-verify-server-cert")):
        pathlib.Path(lab.user.home, ".my.cnf").write_text(f"[client]\n{demand}\nssl-ca={lab.server.ca}\nuser=root\nport=1\n")
        seen = lab.user.ok(lab.env.client, "connect", "single", "--", client, "-BNe", "SELECT current_user()")
        expect(seen == "reader@127.0.0.1\n", "an option file breaks neither vendor's mysql, and the only role needs no -u", client, seen)
    pathlib.Path(lab.user.home, ".my.cnf").unlink()

    offer(lab.admin, "bare", lab.c.n2, lab.server.target, "mysql")
    lab.grant("bare", "none")
    pathlib.Path(lab.user.home, "other.cnf").write_text("[client]\nhost=127.0.0.2\nport=1\nuser=stranger\npassword=wrong\n")
    r = lab.user.rap("connect", "bare", "--", program("mysql"), "--defaults-file=other.cnf", "-e", "DO 1")
    expect("Access denied for user 'stranger'" in r.err, "without a credential, an option file sets the user but not the server", r)

    def is_sleeping():
        return lab.server.sql("SELECT count(*) FROM information_schema.processlist WHERE info = 'SELECT sleep(600)'") == "1"
    sleeper = s.start("-e", "SELECT sleep(600)")
    wait_until(is_sleeping, "the statement to run")
    sleeper.send_signal(signal.SIGINT)
    wait_until(lambda: not is_sleeping(), "Ctrl-C to stop the statement")


def check_attributes(lab):
    def of_connection(number):
        return (f"SELECT attr_name, attr_value FROM performance_schema.session_connect_attrs WHERE processlist_id = {number} "
                "ORDER BY ordinal_position")

    def encoded(data):
        return (bytes([len(data)]) if len(data) < 251 else struct.pack("<BH", 0xfc, len(data))) + data

    def log_in_with(*attributes):
        flags = 0x8200 | (1 << 20 if attributes else 0)
        reply = struct.pack("<IIB23x", flags, 1 << 24, 45) + b"app\0\0" + encoded(b"".join(map(encoded, attributes))) * bool(attributes)
        with socket.create_connection(("127.0.0.1", s.port), LIMIT) as client:
            number, = struct.unpack_from("<I", client.recv(4096)[4:].partition(b"\0")[2])
            client.sendall(struct.pack("<I", len(reply) | 1 << 24) + reply)
            expect((answer := client.recv(4096))[4] == 0, "the login succeeds", answer)
            return lab.server.sql(of_connection(number)).splitlines()

    lab.server.sql("GRANT SELECT ON performance_schema.* TO app@'127.0.0.1'")
    s = MysqlSession(lab, "plain")
    user, session, *others = s.value("-e", of_connection("connection_id()")).splitlines()
    expect(user == "rap_user\tana" and any(a.startswith("program_name\t") for a in others), "the client's attributes follow", others)
    shown = wait_until(lambda: lab.admin.cli("session", "show", session.removeprefix("rap_session\t")).json, "the session")
    expect(shown.get("resource_name") == "plain", "rap session show accepts the id", shown)
    holder = s.start()
    holder.stdin.write(b"BEGIN; SELECT id FROM shop.orders FOR UPDATE;\n")
    read_until(holder.stdout, "5")
    seen = lab.server.sql("SELECT attr_name, attr_value FROM information_schema.innodb_trx JOIN performance_schema.session_connect_attrs "
                          "ON processlist_id = trx_mysql_thread_id WHERE attr_name IN ('rap_user', 'rap_session')")
    expect(set(seen.splitlines()) == {user, session}, "the manual's query finds the holder of a lock", seen)
    holder.communicate(timeout=LIMIT)
    expect(log_in_with() == [user, session], "a client without attributes has the node's")
    for hostile in ((b"rap_user", b"ben", b"RAP_SESSION", b"0"), (b"filler", b"x" * 65470)):
        seen = log_in_with(*hostile, b"team", b"dev")
        expect(seen == [user, session, "team\tdev"], "a client can neither forge nor displace them", seen)


def check_account_errors(lab):
    def expect_cause(change, words, warns):
        lab.server.sql(change)
        s.fails(words, *(["--connect-expired-password"] if "EXPIRE" in change else []), role="reader")
        expect(bool(lab.c.n2.status().get("login_failures")) == warns, "rap doctor warns only about the account", change)
    s, reader = MysqlSession(lab, "plain"), "ALTER USER reader@'127.0.0.1'"
    s.value("-e", "DO 1")
    if isinstance(lab.server, MySQL):
        expect_cause("SET GLOBAL offline_mode = ON", "offline mode", False)
        expect(last_check(lab, "reader@plain") != "credential_rejected", "the explanation does not blame the credential either")
        lab.server.sql("SET GLOBAL offline_mode = OFF")
    else:
        lab.server.sql("SET GLOBAL disconnect_on_expired_password = ON")
    expect_cause(f"{reader} ACCOUNT LOCK", "is locked", True)
    expect_cause(f"{reader} ACCOUNT UNLOCK; {reader} PASSWORD EXPIRE", "password has expired", True)
    lab.server.sql(f"{reader} IDENTIFIED BY 'Pa55 read'")


def check_unused_connections(lab):
    """The server blocks a host for unfinished handshakes, except on loopback, so the test looks for the finished ones."""
    def expect_rejected_logins(count, cause):
        wait_until(lambda: int(lab.server.sql("SELECT count(*) FROM mysql.general_log WHERE command_type = 'Connect' AND "
                                              "argument LIKE 'Access denied%rap-abandoned%'")) >= count, f"a login after {cause}")
    lab.server.sql("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON")
    s = MysqlSession(lab, "plain")
    s.fails("the roles that you can use now are: ", role="root")
    expect_rejected_logins(1, "a refused role")
    with socket.create_connection(("127.0.0.1", s.port), LIMIT) as scanner:
        # The local port does not forward a connection that has closed before it is accepted.
        expect(scanner.recv(1), "a port scanner receives the greeting")
    expect_rejected_logins(2, "a port scan")
    lab.admin.ok("resource", "set", "bare", "--check", "1h")
    expect_rejected_logins(3, "a health check")
    lab.server.sql("SET GLOBAL general_log = OFF; TRUNCATE mysql.general_log")


def last_check(lab, target):
    return lab.admin.ok("access", "explain", "ana", target)["checks"][-1]["reason"]


def check_wrong_ca(lab):
    def logins():
        return lab.server.sql("SELECT count(*) FROM mysql.general_log WHERE command_type = 'Connect' AND argument LIKE '%app@%'")
    lab.publish("impostor", ca=make_certificate(lab.env.folder, "other")[0])
    lab.server.sql("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON")
    MysqlSession(lab, "impostor").fails("cannot verify its certificate")
    wait_until(lambda: "TLS with the service failed" in lab.c.n2.log(), "the node to log the cause")
    checks = lab.admin.ok("access", "explain", "ana", "app@impostor")["checks"]
    expect(checks[0]["reason"] == "tls_failed", "the explanation names the certificate", checks)
    expect(logins() == "0", "the server has not seen the role")
    MysqlSession(lab, "plain").value("-e", "DO 1")
    expect(logins() == "1", "the server logs a login that it sees")
    for role, reason in (("app", "login_works"), ("stale", "credential_rejected")):
        expect(last_check(lab, f"{role}@plain") == reason, f"the explanation logs in as {role}")
    os.unlink(f"{lab.secrets}/impostor")
    lab.admin.ok("resource", "create", "unread", "--node", "n2", "--protocol", "mysql", "--target", lab.server.target,
                 "--allow-local", "on", "--credential", "file:impostor")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "unread")
    for client in CLIENTS:
        MysqlSession(lab, "unread").fails("secret is missing", client=client)
    lab.server.sql("SET GLOBAL general_log = OFF")


def run_clients(lab, s):
    rows = pathlib.Path(lab.user.home, "rows")
    # The 5 MB need more than 256 packets, most of which begin like COM_QUERY.
    rows.write_text(("private row".rjust(126, "\3") + "\n") * 40_000)
    for client in CLIENTS:
        s.value("shop", "--local-infile", "--delimiter=//", client=client, stdin=f"""
            CREATE USER {client}_first IDENTIFIED BY 'caf\u00e9\\'s key'//
            LOAD DATA LOCAL INFILE 'rows' INTO TABLE imports//
            SELECT '{client}' FROM orders; DELETE FROM imports//
            CREATE USER {client}_user IDENTIFIED BY 'hunter2'; DO 1//
            use archive//
            DO '{client}'; USE shop//
            DO 'after {client}'//""")
    s.value("--commands", "--named-commands", client="mysql", stdin="query_attributes trace 4711\nSELECT 'traced'")
    s.fails("DELETE command denied", sql="DELETE FROM shop.orders", role="reader")
    dump = lab.user.ok(*s.command(lab.server.dump, "--single-transaction", "--no-tablespaces", "shop", "orders",
                                  *(["--set-gtid-purged=OFF"] if isinstance(lab.server, MySQL) else [])))
    expect("(5,NULL)" in dump, "the dump has the rows", dump)
    lab.user.ok("python3", DRIVERS / "libmariadb_client.py", s.port, "app",
                *(["bulk"] if isinstance(lab.server, MariaDB) else []))


def check_recording(lab):
    lab.publish("recorded", "--record", "must")
    s = MysqlSession(lab, "recorded")
    run_clients(lab, s)
    statements, stored = s.statements()
    for client in CLIENTS:
        expect_statement(statements, f"SELECT '{client}' FROM orders; DELETE", rows=40_005, role="app", database="shop")
        expect_statement(statements, f"CREATE USER {client}_first IDENTIFIED BY '***'", result="ok")
        expect_statement(statements, f"CREATE USER {client}_user IDENTIFIED BY '***'; DO 1", result="ok")
        expect_statement(statements, f"DO '{client}'", database="archive")
        expect_statement(statements, f"DO 'after {client}'", database="shop")
    expect_statement(statements, "LOAD DATA LOCAL", rows=40_000)
    expect_statement(statements, "SELECT 'traced'", ["4711"] if isinstance(lab.server, MySQL) else [], rows=1)
    expect_statement(statements, "DELETE FROM shop.orders", role="reader", sqlstate="42000")
    expect_statement(statements, "SELECT /*!40001 SQL_NO_CACHE */", rows=5)
    expect_statement(statements, "INSERT INTO orders VALUES (?, ?)", ["21", "a" * 200 + "b" * 56], rows=1)
    expect_statement(statements, "SELECT id FROM orders WHERE id <= 3", rows=3)
    expect_statement(statements, "CALL report(?)", ["3"], rows=4)  # one row has the output parameter
    expect_statement(statements, "COM_STMT_FETCH", rows=2)
    if isinstance(lab.server, MariaDB):
        expect_statement(statements, "INSERT INTO orders VALUES (?, 'bulk?')", ["31", "32", "33"], rows=3)
    expect(all(x["result"] in ("ok", "error") for x in statements), "each statement has its answer", statements)
    expect(not any(word in stored for word in (b"hunter2", b"private row", b"Pa55")), "no password and no row is stored")


def check_driver(lab):
    if not (DRIVERS / "node_modules").exists():
        lab.env.skip_part("mysql2", "./dev deps test installs it")
        return
    lab.server.sql("DELETE FROM shop.orders WHERE id > 10")
    s = MysqlSession(lab, "recorded")
    seen = json.loads(lab.user.ok("node", DRIVERS / "mysql2_client.cjs", s.port, "app"))
    expect(seen == {"notes": ["it's", None], "changed": False}, "mysql2 gets its rows, and cannot change the user", seen)
    read_until(s.process.stderr, "COM_CHANGE_USER")
    statements, _ = s.statements()
    expect_statement(statements, "INSERT INTO orders VALUES (?, ?)", ["11", "it's"], type="execute", rows=1)
    expect_statement(statements, "INSERT INTO orders VALUES (?, ?)", ["12", None], rows=1)
    expect_statement(statements, "SELECT note FROM orders", ["10"], rows=2)
    expect_statement(statements, "CALL report(?)", ["3"], rows=3)
    expect_statement(statements, "SELECT 1 UNION SELECT 2; DELETE", rows=4)


def check_role_leaves_lease(lab):
    lab.publish("roles", roles="reader")
    temporary = lab.grant("roles", "app")
    s = MysqlSession(lab, "roles")
    clients = {role: s.start(role=role) for role in ("reader", "app")}
    for role, client in clients.items():
        client.stdin.write(b"SELECT current_user();\n")
        read_until(client.stdout, role)
    app_id = lab.server.sql("SELECT max(id) FROM information_schema.processlist WHERE user = 'app'")
    lab.admin.ok("grant", "delete", temporary["id"], "--yes")
    wait_until(lambda: lab.server.sql(f"SELECT id FROM information_schema.processlist WHERE id = {app_id}") == "",
               "the connection of the revoked role to close")
    seen = {role: client.communicate(b"SELECT 'alive';\n", timeout=LIMIT)[0].decode() for role, client in clients.items()}
    expect(seen["reader"] == "alive\n" and "ERROR" in seen["app"], "only the other role stays connected", seen)
    s.fails("the roles that you can use now are: reader")


def check_change_user(client):
    """The account guest has no password, so only the node can refuse it."""
    client.send("SET @old = 'please call me'", "DO 1")
    client.wait()
    client.wait()
    expect(client.change_user("app", "archive")[:1] == b"\0", "the same user is accepted")
    state = client.value("concat_ws(' ', current_user(), database(), @@character_set_client, @old)")
    expect(state == "app@127.0.0.1 archive latin1", "the connection is reset", state)
    answer = client.change_user("guest")
    expect(b"#28000RAP does not let COM_CHANGE_USER" in answer and client.read() == b"", "another user is refused", answer)


def check_endings(lab):
    engine = MysqlEngine(lab.server)
    check_revocation(lab, engine, "--record", "must")
    s = Scene(lab, engine).start()
    check_change_user(s.connect())
    lab.server.sql("ALTER USER app@'127.0.0.1' IDENTIFIED BY 'changed'")
    s.revoke().expect_failure("error 1045")


def check_other_server(lab, engine):
    """The address leads to another server, where the same account runs a statement under the same connection id."""
    other = MariaDB(lab.env).start()
    other.sql(SCHEMA)
    with contextlib.closing(Balancer(lab.server.port)) as balancer:
        s = Scene(lab, engine, port=balancer.port).start()
        began = time.monotonic()
        bystander = Scene(lab, MysqlEngine(other))
        while (client := bystander.connect()).id < s.clients[0].id:
            client.close()
        expect(client.id == s.clients[0].id, "both connections have the same id")
        wait_until(lambda: time.monotonic() - began > 10, "the statements to differ in their age")
        client.send(engine.slow)
        bystander.wait_for_statements(1)
        balancer.backend = other.port
        s.revoke().expect_failure("has not stopped it")
    expect(bystander.engine.sql(engine.waiting) == "1", "the other statement continues")


def check_procedure_of_another_account(lab, engine, privilege):
    """The server counts the connection as the definer's, so the node needs privileges to end it."""
    engine.sql(f"CREATE PROCEDURE purge_order() {engine.slow}")
    Scene(lab, engine).start("CALL purge_order()").revoke().expect_failure("has not stopped it")
    engine.sql(f"GRANT PROCESS, {privilege} ON *.* TO app@'127.0.0.1'")
    Scene(lab, engine).start("CALL purge_order()").revoke().expect_cancelled()


def test_mysql_statements_stop_for_every_reason_and_only_on_their_own_server(env):
    lab = Lab(env, MySQL)
    engine = MysqlEngine(lab.server)
    check_every_ending(lab, engine, lambda name: Person(env, name, lab.c.n1).log_in(lab.admin))
    check_other_server(lab, engine)
    check_procedure_of_another_account(lab, engine, "CONNECTION_ADMIN")


def test_mariadb_statements_stop_and_users_cannot_change_after_a_restart_of_the_node(env):
    lab = Lab(env, MariaDB)
    lab.server.stop()
    lab.server.start(tls=False)
    engine = MysqlEngine(lab.server)
    client = Scene(lab, engine).connect()
    check_restart(lab, engine)
    check_change_user(client)
    check_every_ending(lab, engine, lambda name: Person(env, name, lab.c.n1).log_in(lab.admin))

    lab.server.sql("ALTER USER app@'127.0.0.1' WITH MAX_USER_CONNECTIONS 2")
    full = Scene(lab, engine).start()
    full.connect()
    full.revoke().expect_cancelled()
    lab.server.sql("ALTER USER app@'127.0.0.1' WITH MAX_USER_CONNECTIONS 0")
    check_procedure_of_another_account(lab, engine, "CONNECTION ADMIN")


def test_mysql_logins_are_injected_and_statements_recorded(env):
    lab = Lab(env, MySQL)
    for check in (check_logins, check_attributes, check_account_errors, check_unused_connections, check_wrong_ca,
                  check_recording, check_driver, check_mysql_batches, check_endings):
        check(lab)


def test_mariadb_logins_are_injected_and_statements_recorded(env):
    lab = Lab(env, MariaDB)
    for check in (check_logins, check_attributes, check_account_errors, check_unused_connections, check_recording,
                  check_driver, check_mysql_batches, check_server_prepared_batch, check_role_leaves_lease, check_endings):
        check(lab)


def check_long_statement(lab):
    lab.publish("long", "--record", "must")
    s, sql = MysqlSession(lab, "long"), f"SELECT concat('{'x' * 20_000_000}') AS x"
    expect(s.value("--max-allowed-packet=64M", stdin=sql) == "x" * 20_000_000, "a statement and a row of 20 MB pass")
    events = list(recorded_events(lab.admin, s.finish()))
    first = next(i for i, e in enumerate(events) if e.startswith("part "))
    expect("".join(e.partition("  ")[2] for e in events[first:-3]) == sql and events[-3:] == ["result 1", "ready", "close"],
           "the argument of a function is stored whole", events[-3:])


def test_mysql_records_20_mb_and_needs_tls_after_a_restart(env):
    """After a restart, MySQL needs the password itself, which the node sends only over TLS."""
    lab = Lab(env, MySQL)
    check_long_statement(lab)
    s = MysqlSession(lab, "long")
    lab.server.stop()
    lab.server.start(tls=False)
    s.fails("enable TLS on the server")
    lab.server.stop()
    lab.server.start()
    s.value("-e", "DO 1")


def test_mariadb_records_20_mb_and_works_without_tls(env):
    lab = Lab(env, MariaDB)
    lab.server.stop()
    lab.server.start(tls=False)
    check_long_statement(lab)
    lab.publish("verified", ca=lab.server.ca)
    MysqlSession(lab, "verified").fails("does not offer TLS")
