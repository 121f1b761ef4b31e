"""Runs SQL through pgjdbc, MariaDB Connector/J, psycopg 3 and PyMySQL, as Debian packages them, with their default settings.

Both programs in drivers/ read one line per statement or row of parameters. A line has words of the form TYPE:HEX."""

import hashlib
import os
import pathlib
import shutil
import subprocess
import tempfile
from dataclasses import dataclass

from lib import CHECKOUT, OK, NotRun, expect

PROGRAMS = pathlib.Path(__file__).resolve().parent / "drivers"
QUICK_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")


@dataclass(frozen=True)
class Driver:
    name: str
    library: str
    scheme: str = ""  # of a JDBC URL

    def command(self, port, role, database, options):
        if not os.path.exists(self.library):
            raise NotRun(f"{self.name} is missing: run ./dev deps test")
        pairs = [f"{key}={value}" for key, value in options.items()]
        if not self.scheme:
            return ["/usr/bin/python3", PROGRAMS / "dbapi_client.py", self.name.lower(), port, role, database, *pairs]
        return ["java", *QUICK_START, "-cp", f"{compiled_jdbc_client()}:{self.library}", "JdbcClient",
                f"jdbc:{self.scheme}://127.0.0.1:{port}/{database}?" + "&".join([f"user={role}", *pairs])]

    def run(self, user, port, *steps, role="app", database="shop", **options):
        """Runs the steps in one connection, and returns the program's result, whose output has a line for each selected row.

        A step is a statement, or a statement with the placeholder ? and a list of rows, which the driver runs as one batch.
        The options are the driver's own, such as sslmode="require"."""
        lines = []
        for step in steps:
            sql, rows = (step, []) if isinstance(step, str) else step
            lines += [f"sql:{sql.encode().hex()}", *(" ".join(map(encode_value, row)) for row in rows)]
        return user.run(*self.command(port, role, database, options), stdin="".join(f"{line}\n" for line in lines))

    def ok(self, *args, **kw):
        r = self.run(*args, **kw)
        expect(r.rc == OK, f"{self.name} succeeds", r.err)
        return r.out.strip()


PGJDBC = Driver("pgjdbc", "/usr/share/java/postgresql.jar", "postgresql")
CONNECTOR_J = Driver("MariaDB Connector/J", "/usr/share/java/mariadb-java-client.jar", "mariadb")
PSYCOPG = Driver("psycopg", "/usr/lib/python3/dist-packages/psycopg")
PYMYSQL = Driver("PyMySQL", "/usr/lib/python3/dist-packages/pymysql")


def encode_value(value):
    return f"{type(value).__name__}:{(value if isinstance(value, bytes) else str(value).encode()).hex()}"


def compiled_jdbc_client():
    """Returns the class path. The compiler takes longer than the client, so its output stays in the build directory."""
    source = PROGRAMS / "JdbcClient.java"
    folder = pathlib.Path(CHECKOUT, "build", f"jdbc-client-{hashlib.sha256(source.read_bytes()).hexdigest()[:16]}")
    if shutil.which("javac") is None:
        raise NotRun("javac is missing: run ./dev deps test")
    if not (folder / "JdbcClient.class").exists():
        folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder) as output:
            subprocess.run(["javac", *(f"-J{option}" for option in QUICK_START), "-d", output, source], check=True)
            os.replace(os.path.join(output, "JdbcClient.class"), folder / "JdbcClient.class")
    return folder
