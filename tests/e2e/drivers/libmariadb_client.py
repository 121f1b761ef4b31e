"""Uses the parts of the binary protocol that no command-line client does, through MariaDB's C library.

Usage: libmariadb_client.py PORT USER [bulk]"""

import ctypes
import sys
from ctypes import POINTER, byref, c_char_p, c_int, c_uint, c_ulong, c_void_p

TYPE_LONG, TYPE_STRING = 3, 254
ATTR_CURSOR_TYPE, ATTR_PREFETCH_ROWS, ATTR_PREBIND_PARAMS, ATTR_ARRAY_SIZE = 1, 2, 200, 201
NO_DATA = 100


class Bind(ctypes.Structure):
    """MYSQL_BIND."""
    _fields_ = [("length", POINTER(c_ulong)), ("is_null", c_void_p), ("buffer", c_void_p), ("private", c_void_p * 5),
                ("buffer_length", c_ulong), ("offsets", c_ulong * 2), ("flags", c_uint * 2), ("buffer_type", c_int),
                ("booleans", ctypes.c_char * 4), ("extension", c_void_p)]


lib = ctypes.CDLL("libmariadb.so.3")
lib.mysql_init.restype = lib.mysql_real_connect.restype = lib.mysql_stmt_init.restype = c_void_p
lib.mysql_error.restype = lib.mysql_stmt_error.restype = c_char_p


def call(name, statement, *args):
    """Calls a function for statements. The error text tells whether it has failed."""
    result = getattr(lib, name)(statement, *args)
    if error := lib.mysql_stmt_error(statement):
        sys.exit(f"{name}: {error.decode()}")
    return result


def prepare(db, text):
    statement = c_void_p(lib.mysql_stmt_init(db))
    call("mysql_stmt_prepare", statement, text, c_ulong(len(text)))
    return statement


def insert_long_data(db):
    statement, number = prepare(db, b"INSERT INTO orders VALUES (?, ?)"), c_int(21)
    call("mysql_stmt_bind_param", statement,
         (Bind * 2)(Bind(buffer_type=TYPE_LONG, buffer=ctypes.addressof(number)), Bind(buffer_type=TYPE_STRING)))
    for piece in (b"a" * 200, b"b" * 200):
        call("mysql_stmt_send_long_data", statement, 1, piece, c_ulong(len(piece)))
    call("mysql_stmt_execute", statement)
    lib.mysql_stmt_close(statement)


def fetch_from_cursor(db):
    statement = prepare(db, b"SELECT id FROM orders WHERE id <= 3")
    call("mysql_stmt_execute", statement)  # without a cursor first, so that MariaDB may omit the metadata next time
    call("mysql_stmt_reset", statement)
    call("mysql_stmt_attr_set", statement, ATTR_CURSOR_TYPE, byref(c_ulong(1)))
    call("mysql_stmt_attr_set", statement, ATTR_PREFETCH_ROWS, byref(c_ulong(2)))
    call("mysql_stmt_execute", statement)
    while call("mysql_stmt_fetch", statement) != NO_DATA:
        pass
    lib.mysql_stmt_close(statement)


def call_procedure(db):
    statement, number = prepare(db, b"CALL report(?)"), c_int(3)
    call("mysql_stmt_bind_param", statement, byref(Bind(buffer_type=TYPE_LONG, buffer=ctypes.addressof(number))))
    call("mysql_stmt_execute", statement)
    lib.mysql_stmt_close(statement)  # which reads all results


def insert_in_bulk(db):
    """The execution follows the text at once, with the statement id -1."""
    statement, numbers = c_void_p(lib.mysql_stmt_init(db)), (c_int * 3)(31, 32, 33)
    text = b"INSERT INTO orders VALUES (?, 'bulk?')"
    call("mysql_stmt_attr_set", statement, ATTR_PREBIND_PARAMS, byref(c_uint(1)))
    call("mysql_stmt_attr_set", statement, ATTR_ARRAY_SIZE, byref(c_uint(len(numbers))))
    call("mysql_stmt_bind_param", statement, byref(Bind(buffer_type=TYPE_LONG, buffer=ctypes.addressof(numbers))))
    call("mariadb_stmt_execute_direct", statement, text, c_ulong(len(text)))
    lib.mysql_stmt_close(statement)


def main(port, user, bulk=None):
    db = c_void_p(lib.mysql_init(None))
    if not lib.mysql_real_connect(db, b"127.0.0.1", user.encode(), None, b"shop", int(port), None, c_ulong(0)):
        sys.exit(lib.mysql_error(db).decode())
    if lib.mysql_change_user(db, user.encode(), b"ignored", b"shop") & 0xff:
        sys.exit(lib.mysql_error(db).decode())
    insert_long_data(db)
    fetch_from_cursor(db)
    call_procedure(db)
    if bulk:
        insert_in_bulk(db)
    lib.mysql_close(db)


if __name__ == "__main__":
    main(*sys.argv[1:])
