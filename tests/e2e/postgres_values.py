"""Values of each type that RAP decodes, in the binary format and as text. A real server produces both forms."""

import random

SEED = 1
EXAMPLES = {
    "bool": ["t", "f"],
    "int2": ["17", "-32768"], "int4": ["0", "-2147483648"], "int8": ["9223372036854775807", "-9223372036854775808"],
    "oid": ["4294967295"],
    "float4": ["0.1", "100", "-3.4028235e38", "NaN"], "float8": ["0.30000000000000004", "1e100", "-0", "-Infinity"],
    "numeric": ["0", "0.000", "10000", "-0.00001", "1e40", "NaN", "Infinity", "-Infinity"],
    "uuid": ["0f8fad5b-00cb-069f-0165-00867728950e"],
    "date": ["1999-12-31", "0001-12-31 BC", "4713-01-01 BC", "5874897-12-31", "infinity", "-infinity"],
    "time": ["00:00:00", "24:00:00", "12:34:56.00001"], "timetz": ["01:02:03+05:30", "01:02:03-08", "01:02:03-00:00:01"],
    "timestamp": ["1999-12-31 23:59:59.999999", "0044-03-15 12:00 BC", "294276-12-31 23:59:59", "-infinity"],
    "timestamptz": ["2026-03-29 02:30+02", "0044-03-15 12:00+00 BC", "infinity"],
    "interval": ["0", "1 year 1 mon 1 day", "-1 mon 2 days -00:00:00.5", "-1 day 100:00:00", "-00:01"],
    "text": ["", "NULL", 'a "b" \\ {c}, Müller'], "varchar": ["x"], "bpchar": ["x "], "name": ["orders"],
    "json": ['{"a":  [1]}'], "jsonb": ['{"a":  [1]}'],
    "inet": ["10.0.0.1", "10.0.0.1/8", "2001:db8::1", "::ffff:10.0.0.1"], "cidr": ["10.0.0.1/32", "2001:db8::/32"],
}


def random_expressions(count):
    r = random.Random(SEED)
    for _ in range(count):
        yield f"'{r.randint(-10 ** r.randint(1, 30), 10 ** r.randint(1, 30))}e{r.randint(-40, 10)}'::numeric"
        yield f"'{r.uniform(-1, 1) * 10 ** r.randint(-30, 14)!r}'::float8"
        yield f"'epoch'::timestamptz + '{r.randint(-10 ** 11, 10 ** 11)}.{r.randint(0, 999999)} s'"
        yield f"make_interval(months => {r.randint(-14, 14)}, days => {r.randint(-2, 2)}, secs => {r.randint(-2, 2) * 45000.25})"


def server_values(pg):
    """Returns the type OID, the bytes and the text of each value."""
    expressions = [*random_expressions(50), "'{{1,2},{3,NULL}}'::int4[]", "'[0:1][-1:-1]={{1},{2}}'::int8[]", "'{}'::text[]"]
    for name, texts in EXAMPLES.items():
        literals = [f"'{text}'::{name}" for text in texts]
        expressions += [*literals, f"ARRAY[{', '.join(literals)}, NULL]"]
    rows = pg.value("""
        SET timezone = 'UTC';
        CREATE FUNCTION pg_temp.forms(v anyelement) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE bytes bytea;
        BEGIN
          EXECUTE format('SELECT %s($1)', (SELECT typsend FROM pg_type WHERE oid = pg_typeof(v))) INTO bytes USING v;
          RETURN format('%s|%s|%s|', pg_typeof(v)::oid, encode(bytes, 'hex'), v);
        END$$;""" + "".join(f"SELECT pg_temp.forms({e});" for e in expressions), db="shop")
    values = [(int(oid), bytes.fromhex(digits), text) for oid, digits, text, _ in (row.split("|") for row in rows.splitlines())]
    assert len(values) == len(expressions)
    return values
