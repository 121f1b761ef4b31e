"""TLS between database clients and the local port, for resources with an injected credential."""

import hashlib
import os
import pathlib
import random
import signal
import socket
import ssl
import struct
import subprocess

from database_drivers import CONNECTOR_J, PGJDBC, PSYCOPG, PYMYSQL
from database_lab import PASSWORD, DatabaseLab
from lib import LIMIT, expect, wait_until
from mysql_lab import Lab, MysqlSession
from mysql_servers import MariaDB
from services import spawn

SSL_REQUEST, GSS_REQUEST = (struct.pack("!II", 8, code) for code in (80877103, 80877104))
STARTUP = b"\0\0\0\x20\0\3\0\0user\0app\0database\0shop\0\0"


def ca_file(lab):
    return os.path.join(lab.user.environ["XDG_CONFIG_HOME"], "rap", "database-ca.pem")


def expect_note(session, text):
    while text not in (line := session.process.stderr.readline().decode()):
        expect(line, f"rap connect prints: {text}")


def expect_recorded(statements, *clients):
    texts = [s["text"] for s in statements]
    for client in clients:
        expect(f"SELECT '{client}'" in texts, f"the recording has the statement of {client}", texts)


def secure(lab, port, *requests):
    """Connects as libpq 17 does, whose sslnegotiation=direct sends no request. An end without close_notify is an error."""
    context = ssl.create_default_context(cafile=ca_file(lab))
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
    context.set_alpn_protocols(["postgresql"])
    plain = socket.create_connection(("127.0.0.1", port), LIMIT)
    for request in requests:
        plain.sendall(request)
        expect(plain.recv(9) == (b"S" if request == SSL_REQUEST else b"N"), "the port offers TLS, and no GSSAPI")
    connection = context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False)
    expect(connection.selected_alpn_protocol() == "postgresql", "the port confirms the protocol")
    return connection


def read_message(answers, wanted):
    while True:
        kind, size = struct.unpack("!cI", answers.read(5))
        body = answers.read(size - 4)
        if kind == wanted:
            return body


def check_refusals(s):
    for text, settings in (("the roles that you can use now", {"role": "root"}), ("does not exist", {"PGDATABASE": "shpo"}),
                           ("invalid value", {"PGOPTIONS": "-c work_mem=64M"})):
        refusal = s.psql("SELECT 1", PGSSLMODE="prefer", **settings).err
        expect(refusal.count(text) == 1, "libpq does not repeat a refused login without TLS", refusal)


def check_cancellation(lab, s):
    def wait_for_sleep():
        wait_until(lambda: lab.pg.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", db="shop") == "1", "the sleep")
    sleeper = spawn(lab.env, s.command("psql", "-XAtwc", "SELECT pg_sleep(300)"), env=lab.user.environ, stderr=subprocess.PIPE)
    wait_for_sleep()
    sleeper.send_signal(signal.SIGINT)
    expect(b"canceling statement" in sleeper.communicate(timeout=LIMIT)[1], "Ctrl-C cancels the statement")

    with secure(lab, s.port) as direct, direct.makefile("rb") as answers:
        direct.sendall(STARTUP + b"Q\0\0\0\x19SELECT pg_sleep(300)\0")
        key = read_message(answers, b"K")
        wait_for_sleep()
        with secure(lab, s.port, GSS_REQUEST, SSL_REQUEST) as canceller:
            canceller.sendall(struct.pack("!II", 8 + len(key), 80877102) + key)
            expect(canceller.recv(1) == b"", "the connection of a cancel request ends properly")
        expect(b"C57014" in read_message(answers, b"E"), "a cancel request over TLS cancels the statement")


def check_verification(lab, s, other_ca):
    root = pathlib.Path(lab.user.home, ".postgresql", "root.crt")
    root.parent.mkdir()
    root.write_bytes(other_ca)
    expect("certificate verify failed" in s.psql("SELECT 1").err, "with root.crt, require verifies the certificate")
    expect_note(s, "the client rejected the TLS certificate")
    expect(s.value("SELECT 1", PGSSLMODE="prefer") == "1", "prefer then connects without TLS")
    root.write_bytes(other_ca + pathlib.Path(ca_file(lab)).read_bytes())
    expect("SSL connection" in s.value("\\set QUIET off", "\\conninfo", PGSSLMODE="verify-full"), "the CA in root.crt suffices")
    root.unlink()


def check_restarts(lab):
    lab.publish("kept", roles="")
    psql = spawn(lab.env, lab.open("kept").command("psql", "-XAtwq"), env=lab.user.environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def echo():
        text = random.randbytes(200_000).hex()
        psql.stdin.write(f"SELECT pg_backend_pid(), md5(t), t FROM (SELECT '{text}' AS t) AS x;\n".encode())
        psql.stdin.flush()
        pid, *rest = psql.stdout.readline().decode().strip().split("|")
        expect(rest == [hashlib.md5(text.encode()).hexdigest(), text], "the text arrives whole in both directions")
        return pid

    def is_lent():
        return echo() and "rap-loan" in pathlib.Path(f"/proc/{lab.c.n1.process.pid}/maps").read_text()
    pid = echo()
    for node, end in ((lab.c.n2, lab.c.n2.stop), (lab.c.n1, lab.c.n1.kill9)):
        if not lab.env.other_client:
            wait_until(is_lent, "the node to borrow the socket")
        end()
        node.start()
        expect(echo() == pid, f"the connection survives a restart of {node.name}")


def check_replacement_of_ca(lab):
    path = pathlib.Path(ca_file(lab))
    earlier = path.read_text()
    path.with_suffix(".private").unlink()
    seen = lab.user.ok(lab.env.client, "connect", "kept", "--", "cat", path)
    expect(seen.strip() == path.read_text().strip() != earlier.strip(), "a program finds the new CA before its first connection")


def check_shutdown(lab):
    """A smart shutdown waits for the open connection, and refuses new ones."""
    s = lab.open("kept")
    with secure(lab, s.port) as connection, connection.makefile("rb") as answers:
        connection.sendall(STARTUP)
        read_message(answers, b"Z")
        lab.pg.process.terminate()
        wait_until(lambda: "rejecting connections" in lab.user.run(*s.command("pg_isready")).out, "pg_isready to report the shutdown")
        lab.pg.stop()
    for mode in "require", "prefer", "disable":
        refusal = s.psql("SELECT 1", PGSSLMODE=mode).err
        expect(refusal.count("FATAL:  rap: ") == 1 and "SSL" not in refusal, "the client shows that the server is down", mode, refusal)


def check_without_credential(lab, server_certificate):
    lab.publish("bare", credential="none", roles="")
    seen = lab.open("bare").value("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", PGSSLMODE="verify-ca",
                                  PGSSLROOTCERT=server_certificate, PGPASSWORD=PASSWORD)
    expect(seen == "t", "without a credential, TLS reaches the server", seen)


def test_postgres_clients_that_require_tls_use_the_local_port(env):
    lab = DatabaseLab(env)
    lab.user.environ["PGSSLMODE"] = "require"
    lab.publish("recorded", "--record", "must")
    s = lab.open("recorded")
    expect_note(s, ca_file(lab))
    s.value("SELECT 'psql'")
    s.value("SELECT 'TLS 1.2'", PGSSLMAXPROTOCOLVERSION="TLSv1.2")
    PGJDBC.ok(lab.user, s.port, "SELECT 'pgjdbc'", sslmode="require")
    PSYCOPG.ok(lab.user, s.port, "SELECT 'psycopg'", sslmode="require")
    check_refusals(s)
    check_cancellation(lab, s)

    cert, key = f"{lab.pg.dir}/server.crt", f"{lab.pg.dir}/server.key"
    lab.user.ok("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-subj", "/CN=db", "-out", cert, "-keyout", key)
    check_verification(lab, s, pathlib.Path(cert).read_bytes())
    expect_recorded(lab.statements(s.finish()), "psql", "TLS 1.2", "pgjdbc", "psycopg")
    check_restarts(lab)
    check_replacement_of_ca(lab)
    check_shutdown(lab)

    lab.pg.own(key)
    lab.pg.start(ssl="on", ssl_cert_file=cert, ssl_key_file=key)
    check_without_credential(lab, cert)


def test_mysql_clients_that_require_tls_use_the_local_port(env):
    lab = Lab(env, MariaDB)
    lab.publish("recorded", "--record", "must")
    s = MysqlSession(lab, "recorded")
    expect_note(s, ca_file(lab))
    for client, *options in (("mysql", "--ssl-mode=REQUIRED", "--commands"), ("mariadb", "--ssl")):
        seen = s.value(*options, "-pown", client=client, stdin=f"\\s\nSELECT '{client}'")
        expect("Cipher in use is TLS" in seen, f"{client} uses TLS", seen)
    s.fails("the roles that you can use now are: ", "--ssl-mode=REQUIRED", client="mysql", role="root")
    s.value("--ssl-mode=VERIFY_IDENTITY", f"--ssl-ca={ca_file(lab)}", "-e", "DO 1", client="mysql")
    CONNECTOR_J.ok(lab.user, s.port, "SELECT 'Connector/J'", useSsl="true", serverSslCert=ca_file(lab))
    PYMYSQL.ok(lab.user, s.port, "SELECT 'PyMySQL'", ssl_ca=ca_file(lab), ssl_verify_cert="1", ssl_verify_identity="1")
    expect_recorded(s.statements()[0], "mysql", "mariadb", "Connector/J", "PyMySQL")
