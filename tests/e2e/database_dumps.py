"""Fills a database, dumps it with the server's own program, restores it through a recorded session, and checks the recording.

The unit of a database's size is ten rows: eight short orders, one customer, and one document whose text and blob take about 10 kB."""

import pathlib
import shlex
import time

from database_lab import Session, list_statements
from lib import expect
from mysql_lab import MysqlSession
from mysql_servers import MySQL
from pg import ADMIN, binary

LIMIT_S = 1700
# Routines, views, triggers and types with literals and VALUES lists that are long enough to be omitted from data.
TERMS = "The customer accepts these terms. " * 40
CODES = ", ".join(f"'region-{n}'" for n in range(120))
RATES = ", ".join(f"({n}, 'rate-{n}')" for n in range(120))
PROSE = ("""O''Brien said "call me"; then (maybe) LOAD XML""", "Müller -- 東京 /* 🚚", "it''s $$5, see #7 */ `now`", "'');")

POSTGRES_SCHEMA = f"""
CREATE TYPE region AS ENUM ({CODES});
CREATE TABLE customers (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text NOT NULL, "straße" text, born date, active boolean,
    region region, tags text[], profile jsonb, token uuid, flags bit(4), initial text GENERATED ALWAYS AS (left(name, 1)) STORED);
CREATE TABLE orders (id serial PRIMARY KEY, customer int NOT NULL, total numeric(12, 2), weight float8, placed timestamptz, note text);
CREATE TABLE documents (id int PRIMARY KEY, title text, body text, scan bytea);
CREATE TABLE rates (id int, name text) PARTITION BY LIST (name);
CREATE TABLE rates_of_regions PARTITION OF rates FOR VALUES IN ({CODES});
CREATE TABLE history (note text DEFAULT '{TERMS}');
INSERT INTO customers (name, "straße", born, active, region, tags, profile, token, flags)
    SELECT prose, CASE WHEN n % 3 > 0 THEN E'C:\\\\Users\\\\' || n || E'\\n2nd floor\\\\' END, date '1950-01-01' + n % 20000, n % 2 = 0,
           ('region-' || n % 120)::region, ARRAY[prose, NULL], jsonb_build_object('note', prose), md5(n::text)::uuid, n::bit(4)
    FROM generate_series(1, :units) n, LATERAL (SELECT (:prose)[n % 4 + 1]) p (prose);
INSERT INTO orders (customer, total, weight, placed, note)
    SELECT n % :units + 1, (n % 100000 - 9000) / 100.0, (ARRAY[n * 1.5e-12, n * -2e20, 'NaN', '-Infinity', n / 7.0]::float8[])[n % 6],
           timestamptz '2020-01-01 00:00+02' + n * interval '1.5 s', (:prose)[n % 7]
    FROM generate_series(1, 8 * :units) n;
INSERT INTO documents
    SELECT n, 'Invoice ' || n, repeat((:prose)[n % 4 + 1] || E'\\n\\\\', 10 + n * 37 % 200),
           CASE WHEN n % 9 > 0 THEN decode(repeat(encode(sha512(n::text::bytea), 'hex'), 4 + n * 53 % 130), 'hex') END
    FROM generate_series(1, :units) n;
ALTER TABLE orders ADD FOREIGN KEY (customer) REFERENCES customers;
CREATE INDEX recent ON orders (placed DESC) WHERE total > 0;
CREATE VIEW terms AS SELECT '{TERMS}'::text AS terms, id FROM customers;
CREATE VIEW default_rates AS VALUES {RATES};
CREATE FUNCTION note_order() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO history VALUES ('{TERMS}'); RETURN NEW; END$$;
CREATE TRIGGER noted AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION note_order();
CREATE PROCEDURE reset_rates() BEGIN ATOMIC DELETE FROM rates; INSERT INTO rates VALUES {RATES}; END;
CREATE RULE archived AS ON DELETE TO orders DO ALSO (DELETE FROM history; INSERT INTO history VALUES ('{TERMS}'));
COMMENT ON TABLE orders IS '{TERMS}';
GRANT SELECT ON orders TO reader
""".replace(":prose", "ARRAY['" + "', '".join(PROSE) + "']")

MYSQL_SCHEMA = f"""
CREATE TABLE customers (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(200) NOT NULL, `straße` TEXT, born DATE, active BOOLEAN,
    region ENUM({CODES}), profile JSON, token BINARY(16), flags BIT(8), initial VARCHAR(1) AS (left(name, 1)) VIRTUAL);
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, total DECIMAL(12, 2), weight DOUBLE, placed DATETIME(3),
    note TEXT, KEY recent (placed), FOREIGN KEY (customer) REFERENCES customers (id));
CREATE TABLE documents (id INT PRIMARY KEY, title TEXT, body TEXT, scan BLOB);
CREATE TABLE rates (id INT, name VARCHAR(20)) PARTITION BY LIST COLUMNS (name) (PARTITION regions VALUES IN ({CODES}));
CREATE TABLE history (note TEXT) COMMENT '{TERMS}';
CREATE TEMPORARY TABLE numbers AS WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 8 * :units) SELECT n FROM s;
INSERT INTO customers (id, name, `straße`, born, active, region, profile, token, flags)
    SELECT n, elt(n % 4 + 1, :prose), if(n % 3, concat('C:\\\\Users\\\\', n, '\\n2nd floor\\\\'), NULL),
           DATE '1950-01-01' + INTERVAL n % 20000 DAY, n % 2, n % 120 + 1, json_object('note', elt(n % 4 + 1, :prose)),
           left(unhex(sha2(n, 256)), 16), n % 256
    FROM numbers WHERE n <= :units;
INSERT INTO orders
    SELECT n, n % :units + 1, (n % 100000 - 9000) / 100, elt(n % 4, n * 1.5e-22, n * -2e20, n / 7e0),
           TIMESTAMP '2020-01-01 00:00:00.250' + INTERVAL n SECOND, elt(n % 7, :prose)
    FROM numbers;
INSERT INTO documents
    SELECT n, concat('Invoice ', n), repeat(concat(elt(n % 4 + 1, :prose), '\\n\\\\'), 10 + n * 37 % 200),
           if(n % 9, repeat(unhex(sha2(n, 512)), 8 + n * 53 % 240), NULL)
    FROM numbers WHERE n <= :units;
CREATE VIEW terms AS SELECT '{TERMS}' AS terms, id FROM customers;
DELIMITER //
CREATE TRIGGER noted AFTER UPDATE ON orders FOR EACH ROW BEGIN DELETE FROM history; INSERT INTO history VALUES ('{TERMS}'); END//
CREATE PROCEDURE reset_rates() BEGIN DELETE FROM rates; INSERT INTO rates VALUES {RATES}; END//
CREATE FUNCTION get_terms() RETURNS TEXT DETERMINISTIC RETURN '{TERMS}'//
CREATE EVENT reminder ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DISABLE DO INSERT INTO history VALUES ('{TERMS}')//
""".replace(":prose", "'" + "', '".join(PROSE) + "'")
TABLES = ("customers", "orders", "documents")


class PostgresDumps:
    session, schema_only, bytes_per_unit = Session, "--schema-only", 11_900

    def __init__(self, lab):
        self.lab, self.server, self.units = lab, lab.pg, 0
        self.server.psql("ALTER ROLE app SUPERUSER", db="postgres")

    def run(self, program, *args):
        return self.lab.user.ok(binary(program), "-h", self.server.dir, "-p", self.server.port, "-U", ADMIN, *args, timeout=LIMIT_S)

    def recreate(self, database):
        self.run("psql", "-X", "postgres", "-c", f"DROP DATABASE IF EXISTS {database}", "-c", f"CREATE DATABASE {database}")

    def fill(self, units):
        self.units = units
        self.recreate("original")
        self.run("psql", "-X", "original", "-c", POSTGRES_SCHEMA.replace(":units", str(units)))

    def dump(self, database, path, *options):
        self.run("pg_dump", "--file", path, *options, database)

    def checksums(self, database):
        return self.run("psql", "-XAt", database, *(f"-cSELECT count(*), sum(hashtextextended(t::text, 0)) FROM {t} t" for t in TABLES))

    @staticmethod
    def restore_command(session):
        return session.command("psql", "-Xwq", "-vON_ERROR_STOP=1", "restored")


class MysqlDumps:
    session, schema_only, bytes_per_unit = MysqlSession, "--no-data", 12_500

    def __init__(self, lab):
        self.lab, self.server, self.units, self.is_mysql = lab, lab.server, 0, isinstance(lab.server, MySQL)
        self.server.sql("GRANT ALL ON *.* TO app@'127.0.0.1'")

    def run(self, program, *args, **kw):
        return self.lab.user.ok(self.server.programs[program], "--no-defaults", "-uroot", f"--socket={self.server.dir}/socket",
                                "--default-character-set=utf8mb4", *args, timeout=LIMIT_S, **kw)

    def recreate(self, database):
        self.run(self.server.client, "-e", f"DROP DATABASE IF EXISTS {database}; CREATE DATABASE {database} CHARSET utf8mb4")

    def fill(self, units):
        self.units = units
        self.server.sql("SET GLOBAL general_log = OFF, GLOBAL sql_mode = DEFAULT")
        self.recreate("original")
        recursion = "cte_max_recursion_depth" if self.is_mysql else "max_recursive_iterations"
        self.run(self.server.client, "original", stdin=f"SET {recursion} = {8 * units};" + MYSQL_SCHEMA.replace(":units", str(units)))

    def dump(self, database, path, *options):
        self.run(self.server.dump, f"--result-file={path}", "--routines", "--events", *["--set-gtid-purged=OFF"] * self.is_mysql,
                 *options, database)

    def checksums(self, database):
        columns = ("id, name, `straße`, born, active, region, profile, hex(token), hex(flags)", "id, customer, total, weight, placed, note",
                   "id, title, body, crc32(scan)")
        return self.run(self.server.client, "-BN", database, "-e",
                        "".join(f"SELECT count(*), sum(crc32(concat_ws('|', {c}))) FROM {t};" for t, c in zip(TABLES, columns)))

    @staticmethod
    def restore_command(session):
        return session.command(None, "restored")


def schema_lines(dumps, database):
    """The lines of a dump without data, except comments and the client's own commands."""
    path = pathlib.Path(dumps.lab.user.home, "schema.sql")
    dumps.dump(database, path, dumps.schema_only)
    lines = (line.strip().rstrip("; ") for line in path.read_text().splitlines())
    return [line for line in lines if line and not line.startswith(("--", "\\", "DELIMITER", "/*M!999999", "/*!999999"))]


def expect_schema_listed(statements, lines):
    listed, position = "\n".join(s["text"] or "" for s in statements), 0
    for line in lines:
        found = listed.find(line, position)
        expect(found >= 0, "the recording lists each statement of the schema whole and in order", line, listed[position:position + 500])
        position = found + len(line)


def check_restore(dumps, resource, *options, allowance=0):
    """Restores the database that dumps.fill has created. The recording may take 2 % of the dump, and `allowance` bytes."""
    lab, path = dumps.lab, pathlib.Path(dumps.lab.user.home, "dump.sql")
    dumps.dump("original", path, *options)
    dumps.recreate("restored")
    session, began = dumps.session(lab, resource), time.monotonic()
    lab.user.ok("sh", "-c", f"{shlex.join(map(str, dumps.restore_command(session)))} < {path}", timeout=LIMIT_S)
    seconds, session = time.monotonic() - began, session.finish()
    size = path.stat().st_size
    recorded = sum(p.stat().st_size for p in pathlib.Path(lab.admin.dir, "recordings").glob(f"{session['id']}.cast*"))
    print(f"    {' '.join(options) or 'default options'}: {size:,} bytes with {10 * dumps.units:,} rows restored in {seconds:.0f} s, "
          f"and recorded in {recorded:,} bytes ({recorded / size:.2%})")

    schema = schema_lines(dumps, "original")
    expect(dumps.checksums("restored") == dumps.checksums("original"), "the restore has all rows", options)
    expect(schema_lines(dumps, "restored") == schema, "the restore has the whole schema", options)
    expect(session["recording_status"] == "complete" and not session.get("recording_gaps"), "the recording is complete", session)
    expect(recorded < 0.02 * size + allowance, "the recording takes under 2 % of the dump", options, recorded, size)
    statements = list_statements(lab.admin, session)
    expect_schema_listed(statements, schema)
    rows = sum(s["rows"] or 0 for s in statements if (s["text"] or "").lstrip().startswith("INSERT"))
    expect(rows == 10 * dumps.units, "the listed statements account for all rows", options, rows)
    return size
