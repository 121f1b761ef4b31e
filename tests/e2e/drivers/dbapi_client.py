"""Usage: dbapi_client.py psycopg|pymysql PORT USER DATABASE [OPTION=VALUE...]. database_drivers.py writes the standard input."""

import datetime
import decimal
import importlib
import sys
import uuid

TYPES = {"NoneType": lambda _: None, "sql": str, "str": str, "int": int, "float": float, "bool": "True".__eq__,
         "Decimal": decimal.Decimal, "UUID": uuid.UUID, "date": datetime.date.fromisoformat,
         "datetime": datetime.datetime.fromisoformat}


def decode(word):
    kind, _, digits = word.partition(":")
    return bytes.fromhex(digits) if kind == "bytes" else TYPES[kind](bytes.fromhex(digits).decode())


def read_steps():
    steps = []
    for line in sys.stdin:
        values = [decode(word) for word in line.split()]
        if line.startswith("sql:"):
            steps.append((values[0], []))
        else:
            steps[-1][1].append(values)
    return steps


def main(module, port, user, database, *pairs):
    options = dict(pair.split("=", 1) for pair in pairs) | {"dbname" if module == "psycopg" else "database": database}
    db = importlib.import_module(module).connect(host="127.0.0.1", port=int(port), user=user, **options)
    cursor = db.cursor()
    for sql, rows in read_steps():
        if rows:
            cursor.executemany(sql.replace("?", "%s"), rows)
            continue
        cursor.execute(sql)
        for row in cursor.fetchall() if cursor.description else []:
            print(*row, sep="\t")
    db.commit()
    db.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
