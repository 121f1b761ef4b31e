"""Checks that real drivers can store any text under required recording, and that their parameters are readable afterwards."""

import datetime
import decimal
import hashlib
import random
import subprocess
import uuid

from database_drivers import CONNECTOR_J, PGJDBC, PSYCOPG, PYMYSQL
from lib import NotRun, expect
from mysql_lab import MysqlSession

SEED = 1
ROWS, UPDATES = 300, 60  # pgjdbc and psycopg prepare a statement on the server after five executions
WORDS = [*"please call me load the xml file and execute prepare use begin end commit copy from stdin values insert into".split(),
         *"LOAD DATA LOCAL INFILE SET NAMES gbk DROP TABLE DELIMITER DEALLOCATE KILL password IDENTIFIED BY".split(),
         "LOAD XML", "USE archive;", "END;", "it's", "'", "''", '"', "`", "\\", "\\\\", "\\'", "C:\\new\\", "E'", "$$", "$a$", "$1", "?",
         "%s", "--", "-- ", "#", "/*", "*/", "/*!50000", ";", "(", "),(", "{call x}", "\n", "\t", "Müller", "Привет", "表", "\u00a0", "😀"]
INSERT, UPDATE = "INSERT INTO prose (id, note) VALUES (?, ?)", "UPDATE prose SET reply = ? WHERE id = ?"
TABLE = "CREATE TABLE prose (id int PRIMARY KEY, note text, reply text)"


class Batch:
    """Random notes, of which the first is long, and replies to some of them."""

    def __init__(self, driver):
        self.driver, self.random = driver, random.Random(f"{SEED} {driver.name}")
        self.notes = [self.prose(2000 if i == 0 else 20) for i in range(ROWS)]
        self.replies = [self.prose(12) for _ in range(UPDATES)]

    def prose(self, count):
        return "".join(word + self.random.choice((" ", " ", "")) for word in self.random.choices(WORDS, k=count))

    def run(self, lab, session, *steps):
        """Returns False if the driver is not installed."""
        try:
            self.driver.ok(lab.user, session.port, "DELETE FROM prose", (INSERT, list(enumerate(self.notes))),
                           (UPDATE, [(reply, i) for i, reply in enumerate(self.replies)]), *steps)
        except NotRun as missing:
            lab.env.skip_part(self.driver.name, str(missing))
            return False
        return True

    def expect_stored(self, rows):
        """Each line has a note and its reply in hexadecimal."""
        stored = [bytes.fromhex(row).decode() for row in rows.split()]
        expected = [note + reply for note, reply in zip(self.notes, self.replies + [""] * ROWS)]
        expect(stored == expected, f"the server has the text of {self.driver.name}", len(stored), set(stored) ^ set(expected))

    def expect_recorded(self, statements):
        """Returns the INSERT and the UPDATE statements."""
        expect(all(s["result"] == "ok" for s in statements), f"each statement of {self.driver.name} succeeds", statements)
        inserts, updates = ([s for s in statements if s["type"] != "prepare" and s["text"].startswith(start)]
                            for start in ("INSERT INTO prose", "UPDATE prose"))
        counts = sum(s["rows"] for s in inserts), [s["rows"] for s in updates]
        expect(counts == (ROWS, [1] * UPDATES), f"the recording has the row counts of {self.driver.name}", counts)
        return inserts, updates


def by_connection(statements):
    return [[s for s in statements if s["connection"] == number] for number in sorted({s["connection"] for s in statements})]


def shown_values(statement):
    return [p.get("decoded", p["value"]) for p in statement["parameters"]]


def check_mysql_batches(lab):
    """Both drivers write the values into the text. Connector/J pipelines its statements, and PyMySQL joins the INSERTs."""
    def without_escapes(text):
        return text.replace("\n", "n").replace("\\", "")
    lab.server.sql(f"USE shop; {TABLE} CHARACTER SET utf8mb4")
    lab.publish("batches", "--record", "must")
    session, batches = MysqlSession(lab, "batches"), []
    for batch in map(Batch, (CONNECTOR_J, PYMYSQL)):
        if batch.run(lab, session):
            batch.expect_stored(lab.server.sql("SELECT HEX(CONCAT(note, COALESCE(reply, ''))) FROM shop.prose ORDER BY id"))
            batches.append(batch)
    for batch, statements in zip(batches, by_connection(session.statements()[0]) if batches else [], strict=True):
        expect({s["database"] for s in statements} == {"shop"}, "no text changes the recorded database", statements)
        for i, (s, reply) in enumerate(zip(batch.expect_recorded(statements)[1], batch.replies)):
            is_masked = "***" in s["text"] and ("password" in reply or "IDENTIFIED" in reply)
            expect(s["text"].endswith(f" WHERE id = {i}") and (is_masked or without_escapes(reply) in without_escapes(s["text"])),
                   f"the recording has the text of {batch.driver.name}", reply, s["text"])


def check_server_prepared_batch(lab):
    """Connector/J pipelines the executions, and sends the types only when a NULL changes them."""
    session, rows = MysqlSession(lab, "batches"), [(ROWS + i, None if i % 4 == 0 else "please call me") for i in range(40)]
    try:
        CONNECTOR_J.ok(lab.user, session.port, (INSERT, rows), useServerPrepStmts="true")
    except NotRun as missing:
        lab.env.skip_part(CONNECTOR_J.name, str(missing))
        return
    listed = [shown_values(s) for s in session.statements()[0] if s["parameters"]]
    expect(listed == [[str(i), note] for i, note in rows], "the recording has the parameters of each execution", listed)


TYPED = "DELETE FROM orders WHERE id = ? AND (?::float8, ?::numeric, ?::bool, ?::uuid, ?::date, ?::timestamp, ?::bytea) IS NULL"
TYPED_ROW = (4711, 0.1, decimal.Decimal("-19.90"), True, uuid.UUID("0f8fad5b-d9cb-469f-a165-70867728950e"), datetime.date(2026, 2, 28),
             datetime.datetime(2026, 2, 28, 23, 59, 58), b"\0\xff")


def check_postgres_batches(lab):
    lab.pg.psql(f"{TABLE}; ALTER TABLE prose OWNER TO app", db="shop")
    session, batches = lab.open("db1"), []
    for batch in map(Batch, (PGJDBC, PSYCOPG)):
        if batch.run(lab, session, (TYPED, [TYPED_ROW])):
            batch.expect_stored(lab.pg.value("SELECT encode(convert_to(concat(note, reply), 'UTF8'), 'hex') FROM prose ORDER BY id",
                                             db="shop"))
            batches.append(batch)
    if not batches:
        return
    recorded = session.finish()
    for batch, statements in zip(batches, by_connection(lab.statements(recorded)), strict=True):
        (first, *inserts), updates = batch.expect_recorded(statements)
        expect([shown_values(s) for s in inserts] == [[str(i), note] for i, note in enumerate(batch.notes)][1:] and
               [shown_values(s) for s in updates] == [[reply, str(i)] for i, reply in enumerate(batch.replies)],
               f"the recording has the parameters of {batch.driver.name}", inserts[0], updates[0])
        long, whole = first["parameters"][1], batch.notes[0].encode()
        expect(long["truncated"] and long["value"] == whole[:256].decode(errors="ignore") and long["bytes"] == len(whole) and
               long["sha256"] == hashlib.sha256(whole).hexdigest(), "a long parameter has its beginning, length and hash", long)
        typed, = (s for s in statements if s["text"].startswith("DELETE FROM orders"))
        starts = ["4711", "0.1", "-19.90", "t", str(TYPED_ROW[4]), "2026-02-28", "2026-02-28 23:59:58", "00ff"]
        expect(typed["parameters"][0]["format"] == "hex" and
               all(value.lower().startswith(start) for value, start in zip(shown_values(typed), starts, strict=True)),
               f"the values of {batch.driver.name} are readable", typed)
    found = subprocess.check_output([lab.env.rap, "session", "watch", recorded["id"], "--search", "delete orders 4711 0f8fad5b",
                                     "--data-dir", lab.admin.dir], text=True)
    expect(found.count("$1 = '4711', $2 = '0.1'") == len(batches), "a search finds the binary values", found)
