"""`rap fault check`: histories as people save them, on a host without a cluster."""

import json
import os

from lib import FAILED, OK, USAGE, expect, run_rap


def events(*ops):
    """(process, type, f, value) each, on one object."""
    return [json.dumps({"t_ns": n, "process": p, "type": kind, "f": f, "key": "k", "value": value})
            for n, (p, kind, f, value) in enumerate(ops)]


RIGHT = events((0, "invoke", "write", "ä"), (0, "ok", "write", None), (1, "invoke", "read", None), (1, "ok", "read", "ä"))
STALE = RIGHT[:2] + events((0, "invoke", "write", "b"), (0, "ok", "write", None), (1, "invoke", "read", None),
                           (1, "ok", "read", "ä"))


def judged(env, name, data, *more):
    path = os.path.join(env.folder, name)
    with open(path, "wb") as f:
        f.write(data)
    return run_rap(env.rap, "fault", "check", path, *more)


def test_history_is_judged_however_it_was_saved(env):
    text = "\r\n\r\n".join(RIGHT)
    for n, data in enumerate((text.encode(), text.encode("utf-8-sig"), text.encode("utf-16"), "\n".join(RIGHT).encode())):
        r = judged(env, f"right-{n}", data, "-o", "json")
        expect(r.rc == OK and r.json["ok"] is True and r.json["operations"] == 2, "it is right", r)
    r = judged(env, "cut", "\n".join(RIGHT).encode()[:-9])
    expect(r.rc == USAGE and "line 4" in r.err, "a line that was cut off is named", r)
    r = run_rap(env.rap, "fault", "check", "-", stdin="\n".join(RIGHT))
    expect(r.rc == OK and "register" in r.out, "from standard input", r)


def test_history_with_a_stale_read_is_refused_and_the_line_named(env):
    data = "\n".join(json.dumps(json.loads(line) | {"t_ns": n}) for n, line in enumerate(STALE)).encode()
    r = judged(env, "stale", data, "-o", "json")
    expect(r.rc == FAILED and r.json["ok"] is False and r.json["violations"] == 1, "a violation", r)
    finding, = r.json["findings"]
    expect(finding["line"] == 5 and finding["key"] == "k" and '"b" had replaced it' in finding["what"],
           "it says where and what", finding)
    r = judged(env, "stale", data)
    expect(r.rc == FAILED and "line 5, register k:" in r.out, "for people too", r)
