"""What a recording keeps of SQL: every statement that the server runs, no password, and little of a restore."""

import os

from database_dumps import MysqlDumps, PostgresDumps, check_restore
from database_lab import DatabaseLab
from lib import expect
from mysql_lab import Lab
from mysql_servers import MariaDB, MySQL
from statement_oracle import MariadbOracle, MysqlOracle, PostgresOracle, check_random_statements

POSTGRES_OPTIONS = (["--inserts"], ["--column-inserts", "--on-conflict-do-nothing"], ["--rows-per-insert=100"])
MYSQL_OPTIONS = ([], ["--hex-blob"], ["--skip-extended-insert", "--complete-insert"])
# The first 1,000 repeated INSERTs are recorded one by one, which takes more than 2 % of a small dump.
UNGROUPED_BYTES = 500_000


def recorded(lab):
    lab.publish("db1", "--record", "must")
    return lab


def check_recordings(lab, oracle, dumps, option_lists, is_long):
    check_random_statements(lab, oracle, "db1", 2000 if is_long else 24)
    dumps.fill(5000 if is_long else 300)
    for options in option_lists if is_long else option_lists[:1]:
        check_restore(dumps, "db1", *options, allowance=UNGROUPED_BYTES if "--inserts" in options and not is_long else 0)


def test_postgres_recordings_agree_with_the_server_log_and_omit_bulk_data(env):
    lab = recorded(DatabaseLab(env))
    check_recordings(lab, PostgresOracle(lab.pg), PostgresDumps(lab), POSTGRES_OPTIONS, env.long)


def test_mariadb_recordings_agree_with_the_server_log_and_omit_bulk_data(env):
    lab = recorded(Lab(env, MariaDB))
    check_recordings(lab, MariadbOracle(lab.server), MysqlDumps(lab), MYSQL_OPTIONS, env.long)


def test_mysql_recordings_agree_with_the_server_log_and_omit_bulk_data(env):
    lab = recorded(Lab(env, MySQL))
    check_recordings(lab, MysqlOracle(lab.server), MysqlDumps(lab), MYSQL_OPTIONS, env.long)


def check_large_restore(dumps, *options):
    """RAP_DUMP_MB selects another size."""
    size = int(os.environ.get("RAP_DUMP_MB", 3000)) * 1_000_000
    dumps.fill(size // dumps.bytes_per_unit)
    expect(check_restore(dumps, "db1", *options) >= size, "the dump has the intended size")


def test_a_pg_dump_of_3_gb_with_inserts_is_restored_under_required_recording(env):
    check_large_restore(PostgresDumps(recorded(DatabaseLab(env))), "--inserts")


def test_a_mysqldump_of_3_gb_is_restored_under_required_recording(env):
    lab = recorded(Lab(env, MySQL))
    lab.server.sql(f"SET GLOBAL innodb_redo_log_capacity = {1 << 30}")  # the tests' 8 MB would make the server wait for checkpoints
    check_large_restore(MysqlDumps(lab))
