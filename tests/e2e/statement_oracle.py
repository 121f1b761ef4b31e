"""Compares a recording of random statements with the server's log and with the bytes that were sent.

RAP_SQL_SEEDS=FIRST-LAST selects other seeds. Each seed is one connection."""

import hashlib
import os
import pathlib
import re
import struct

from database_cancellation import Client, MysqlClient, PostgresClient
from database_lab import Session, list_statements, recorded_events, stored_recording
from lib import Failure, expect
from random_mysql_sql import MariadbGenerator, MysqlGenerator
from random_postgres_sql import PostgresGenerator
from random_sql import SECRET_PREFIX

MESSAGES_PER_SEED = 25
OMITTED_MIN, KEPT_MIN, MASKED_MAX = 1025, 253, 1100  # bytes
UNGROUPED_MAX = 1000
STARTUP = "startup parameters: "  # the beginning of an entry that is no statement
GROUP = re.compile("([0-9]+) statements with other values, 0 failed, ([0-9]+) bytes, SHA-256 ([0-9a-f]+)")
LABEL = re.compile(rb"s[0-9]{7,}")
REPLACEMENT = re.compile(r"…\[omitted: ([0-9]+) bytes in all, SHA-256 ([0-9a-f]+)\]|\*{3,}".encode())


class PostgresScriptClient(PostgresClient):
    def __init__(self, port, generator):  # pylint: disable=super-init-not-called
        Client.__init__(self, port)  # pylint: disable=non-parent-init-called
        settings = generator.initial
        startup = (f"\0\3\0\0user\0app\0database\0shop\0client_encoding\0{generator.encodings[settings.encoding]}\0"
                   f"standard_conforming_strings\0{'off' if settings.backslashes else 'on'}\0\0")
        self.socket.sendall(self.message(b"", startup.encode()))
        self.wait()

    def request(self, m, following):
        """Consecutive prepared statements share one Sync, before which the server reports no change of a setting."""
        if not m.prepared:
            return self.message(b"Q", m.text + b"\0"), True
        syncs = following is None or not following.prepared
        return (self.message(b"P", b"\0" + m.text + b"\0\0\0") + self.message(b"B", bytes(8)) + self.message(b"E", bytes(5))
                + self.message(b"S", b"") * syncs), syncs

    def run(self, batch):
        """Sends the messages at once, and returns the errors."""
        requests = [self.request(m, following) for m, following in zip(batch, [*batch[1:], None])]
        self.socket.sendall(b"".join(data for data, _ in requests))
        errors, unanswered = [], sum(syncs for _, syncs in requests)
        while unanswered:
            header = self.input.read(5)
            expect(header, "the connection stays open", errors)
            body = self.input.read(int.from_bytes(header[1:], "big") - 4)
            errors += [body] * header.startswith(b"E")
            unanswered -= header.startswith(b"Z")
        return errors


class MysqlScriptClient(MysqlClient):
    COLLATIONS = {"utf-8": 45, "latin-1": 8, "shift_jis": 13, "gbk": 28, "big5": 1}
    CAPABILITIES = 0x878209  # protocol 4.1 with a database, several statements and results, and session tracking
    MORE_RESULTS = 8

    def __init__(self, port, generator):  # pylint: disable=super-init-not-called
        Client.__init__(self, port)  # pylint: disable=non-parent-init-called
        self.read()
        login = struct.pack("<IIB23x", self.CAPABILITIES, 1 << 24, self.COLLATIONS[generator.initial.encoding])
        self.socket.sendall(self.packet(login + b"app\0\0shop\0", 1))
        self.wait()

    def read(self):
        packet = super().read()
        expect(packet, "the connection stays open")
        return packet

    def read_list(self):
        """Skips columns or rows, and returns the EOF or error packet after them."""
        while (packet := self.read())[0] != 0xff and (packet[0] != 0xfe or len(packet) > 5):
            pass
        return packet

    def read_results(self):
        """Returns the errors."""
        while True:
            packet = self.read()
            if packet[0] not in (0, 0xff) and (packet := self.read_list())[0] != 0xff:
                packet = self.read_list()
            if packet[0] == 0xff:
                return [packet]
            status_at = 5 if packet[:2] == b"\0\xfc" else 3  # after the number of affected rows
            if not packet[status_at] & self.MORE_RESULTS:
                return []

    def run(self, batch):
        """Sends the messages at once, and returns the errors. An execution has to wait for the id of its statement."""
        self.socket.sendall(b"".join(self.packet((b"\x16" if m.prepared else b"\3") + m.text) for m in batch))
        errors = [e for m in batch if not m.prepared for e in self.read_results()]
        if not batch[-1].prepared:
            return errors
        answer = self.read()
        if answer[0] == 0xff:
            return [*errors, answer]
        if answer[5:7] != b"\0\0":
            self.read_list()
        self.socket.sendall(self.packet(b"\x17" + answer[1:5] + b"\0\1\0\0\0"))
        return errors + self.read_results()


class PostgresOracle:
    client, generator = PostgresScriptClient, PostgresGenerator

    def __init__(self, server):
        self.server = server
        server.psql("""
            ALTER ROLE app SUPERUSER; CREATE ROLE m; CREATE EXTENSION dblink;
            ALTER DATABASE shop SET log_statement = 'all'; ALTER DATABASE shop SET password_encryption = 'md5';
            ALTER DATABASE shop SET backslash_quote = on; ALTER DATABASE shop SET escape_string_warning = off;
            CREATE SERVER remote FOREIGN DATA WRAPPER dblink_fdw; CREATE USER MAPPING FOR m SERVER remote OPTIONS (password '');
            CREATE SUBSCRIPTION sub CONNECTION 'host=/none' PUBLICATION p WITH (connect = false);
            CREATE TABLE sink (a text, b text); CREATE TABLE one AS SELECT '' AS a, '' AS b;
            CREATE FUNCTION run(statement text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE statement; RETURN 1; END';
            CREATE PROCEDURE run_procedure(statement text) LANGUAGE plpgsql AS 'BEGIN EXECUTE statement; END';
            CREATE TABLE switch (name text, value text CHECK (set_config(reverse(name), value, false) <> ''));""" + "".join(f"""
            CREATE FUNCTION {name}(n bigint) RETURNS int LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'called %', n; RETURN 1; END$$;"""
            for name in self.generator.functions), db="shop")

    @staticmethod
    def ends_batch(message):
        return not message.pipelined

    def take_log(self):
        """Returns the statement log and the numbers of the calls, and empties both."""
        log = pathlib.Path(self.server.log_path).read_bytes()
        os.truncate(self.server.log_path, 0)
        return log, set(map(int, re.findall(rb"LOG:  called ([0-9]+)", log)))


class MysqlOracle:
    client, generator = MysqlScriptClient, MysqlGenerator

    def __init__(self, server):
        self.server, self.path = server, pathlib.Path(server.dir, "general.log")
        server.sql(f"""
            GRANT ALL ON *.* TO app@'127.0.0.1' WITH GRANT OPTION; CREATE USER m; USE shop;
            CREATE SERVER remote FOREIGN DATA WRAPPER mysql OPTIONS (SOCKET '/none');
            CREATE TABLE sink (a LONGBLOB, b LONGBLOB) ENGINE=MyISAM; CREATE TABLE one LIKE sink; INSERT INTO one VALUES ('', '');
            CREATE TABLE calls (n BIGINT) ENGINE=MyISAM;
            SET GLOBAL sql_mode = '', GLOBAL general_log_file = '{self.path}', GLOBAL log_output = 'FILE', GLOBAL general_log = ON;
            \nDELIMITER //
            CREATE PROCEDURE run_procedure(s LONGTEXT CHARSET utf8mb4) BEGIN SET @s = s; PREPARE p FROM @s; EXECUTE p; END//
            CREATE PROCEDURE set_mode(mode TEXT) SET sql_mode = mode//
            CREATE PROCEDURE set_mode_and_fail(mode TEXT) BEGIN SET sql_mode = mode; SIGNAL SQLSTATE '45000'; END//""" + "".join(f"""
            CREATE FUNCTION `{name}`(n BIGINT) RETURNS INT BEGIN INSERT INTO calls VALUES (n); RETURN 1; END//"""
            for name in self.generator.functions))

    @staticmethod
    def ends_batch(message):
        return not message.pipelined or message.prepared

    def take_log(self):
        calls = self.server.sql("SELECT DISTINCT n FROM shop.calls; TRUNCATE shop.calls; TRUNCATE shop.sink")
        log = self.path.read_bytes()
        os.truncate(self.path, 0)
        return log, set(map(int, calls.split()))


class MariadbOracle(MysqlOracle):
    generator = MariadbGenerator


def shown(text):
    return re.sub(r" {40,}", lambda m: f"<{len(m[0])} spaces>", repr(text))


def failure(what, seed, message, recorded=None):
    return Failure(f"seed {seed}: {what}\n    {message.settings}, prepared: {message.prepared}\n    sent: {shown(message.text)}"
                   + ("" if recorded is None else f"\n    recorded: {shown(recorded)}"))


def send_script(oracle, port, seed, script=lambda generator: generator.messages(MESSAGES_PER_SEED)):
    """Returns the messages of the seed."""
    generator = oracle.generator(seed)
    messages, batch = list(script(generator)), []
    client = oracle.client(port, generator)
    for message in messages:
        batch.append(message)
        if not oracle.ends_batch(message) and message is not messages[-1]:
            continue
        errors = client.run(batch)
        if len(errors) != sum(m.fails for m in batch):
            raise Failure(f"seed {seed}: the server reports {errors}" + "".join(f"\n    {m.settings}: {shown(m.text)}" for m in batch))
        batch = []
    client.close()
    return messages


def recorded_texts(admin, session):
    """Yields the bytes of each query and prepared statement."""
    text = ""
    for event in recorded_events(admin, session):
        verb, _, rest = event.partition(" ")
        if verb in ("part", "query", "prepare"):
            text += rest.partition(" ")[2]
        if verb in ("query", "prepare"):
            yield re.sub(rb"\\x(..)", lambda m: bytes([int(m[1], 16)]), text.encode())
            text = ""


def end_of_omission(sent, at, length, digest):
    """The length and the hash include the beginning that is kept, which a mask may have shortened."""
    starts = range(at - KEPT_MIN, max(at - length, -1), -1) if length >= OMITTED_MIN else ()
    return next((start + length for start in starts if hashlib.sha256(sent[start:start + length]).hexdigest().encode() == digest), None)


def is_faithful(recorded, sent):
    """Whether the texts are equal, except for masks and for omissions that have the right length and hash."""
    first, *rest = REPLACEMENT.split(recorded)
    # Each entry is a way to read the beginning of the recording: the number of replacements, and the offset in `sent` after it.
    readings, seen = [(0, len(first))] * sent.startswith(first), set()
    while readings:
        count, at = reading = readings.pop()
        if reading == (len(rest) // 3, len(sent)):
            return True
        if reading in seen or count == len(rest) // 3:
            continue
        seen.add(reading)
        length, digest, kept = rest[3 * count:3 * count + 3]
        ends = [end_of_omission(sent, at, int(length), digest)] if digest else range(at + MASKED_MAX, at, -1)
        readings += [(count + 1, end + len(kept)) for end in ends if end is not None and sent.startswith(kept, end)]
    return False


def find_omitted(message, recorded, logged, called):
    if missing := (set(LABEL.findall(message.text)) & logged) - set(LABEL.findall(recorded)):
        return f"the server has logged {missing}, and the recording lacks it"
    if missing := [text for number, text in message.calls.items() if number in called and text.encode() not in recorded]:
        return f"the server has run {missing}, and the recording lacks it"
    return None


def find_fault(message, recorded, logged, called):
    if not is_faithful(recorded, message.text):
        return "the recording differs from the statement"
    if leaked := [secret for secret in message.secrets if secret.encode() in recorded]:
        return f"the recording has {leaked}, which is part of a password"
    return find_omitted(message, recorded, logged, called)


def compare_session(lab, oracle, resource, seeds):
    session = Session(lab, resource)
    sent = [(seed, message) for seed in seeds for message in send_script(oracle, session.port, seed)]
    session = session.finish()
    log, called = oracle.take_log()
    logged = set(LABEL.findall(log))
    expect(called == {number for _, m in sent for number in m.calls}, f"seeds {seeds}: the server runs exactly the generated calls",
           called ^ {number for _, m in sent for number in m.calls})
    expect(len(logged) > len(sent), "the server logs the statements", len(logged))

    texts = [text for text in recorded_texts(lab.admin, session) if not text.startswith(STARTUP.encode())]
    expect(len(texts) == len(sent), f"seeds {seeds}: each message is recorded once", len(texts), len(sent), texts[:2])
    for (seed, message), text in zip(sent, texts):
        if fault := find_fault(message, text, logged, called):
            raise failure(fault, seed, message, text)
    expect(SECRET_PREFIX.encode() not in stored_recording(lab.admin, session), "no other event has a password")
    omissions = sum(b"[omitted: " in text for text in texts)
    expect(omissions > len(texts) / 20, "long values are omitted", omissions, len(texts))

    listed = " ".join(s["text"] for s in list_statements(lab.admin, session)).encode()
    expect(logged <= set(LABEL.findall(listed)), "rap session watch lists each statement of the server's log")


def check_groups(lab, oracle, resource, seed):
    """Only INSERTs of constants share an entry, and the entries add up to the server's log."""
    session = Session(lab, resource)
    sent = send_script(oracle, session.port, seed, lambda generator: generator.repeated_inserts(UNGROUPED_MAX + 150))
    statements = [s for s in list_statements(lab.admin, session.finish()) if not s["text"].startswith(STARTUP)]
    (log, called), position = oracle.take_log(), 0
    logged = set(LABEL.findall(log))
    for s in statements:
        group = GROUP.fullmatch(s["results"][0].get("tag") or "")
        members = sent[position:position + (int(group[1]) if group else 1)]
        position += len(members)
        for message in members:
            if fault := find_omitted(message, s["text"].encode(), logged, called):
                raise failure(fault, seed, message, s["text"])
        digest = hashlib.sha256(b"".join(m.text + b"\n" for m in members)).hexdigest()
        expect(not group or (s["rows"], int(group[2]), group[3]) == (len(members), sum(len(m.text) for m in members), digest),
               f"seed {seed}: the group describes its statements", s)
    expect(len(statements) < position == log.count(LABEL.search(sent[0].text)[0]),
           f"seed {seed}: the statements and groups add up to the server's log", len(statements), position, len(sent))


def check_random_statements(lab, oracle, resource, count):
    first, last = map(int, os.environ.get("RAP_SQL_SEEDS", f"1-{count}").split("-"))
    for start in range(first, last + 1, 50):
        compare_session(lab, oracle, resource, range(start, min(start + 50, last + 1)))
    for seed in range(first, last + 1, 15):
        check_groups(lab, oracle, resource, seed)
