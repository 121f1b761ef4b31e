"""The way to a mirror, as somebody goes it for the first time."""

import os
import re
import subprocess

from lib import CONFLICT, OK, expect
from mirror_tests import start_with_tls, status
from pg import ADMIN, ROLE, Postgres, postgres

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")


def test_mirror_is_enabled_only_when_every_authority_can_use_it(env):
    """What is missing is named with the command that makes it, one after the other, and nothing is committed
    meanwhile."""
    c = env.cluster()
    pg = postgres(env)

    def refused(text, *more, dsn=pg.dsn()):
        r = c.a2.refused(CONFLICT, "mirror_not_ready", "mirror", "enable", "--dsn", dsn, "--mode", "required", *more)
        expect(text in r.err, f"it says {text}", r)
        expect(status(c.a1)["state"] == "disabled", "nothing is committed", status(c.a1))
        return r.err

    refused("createdb rap", dsn=pg.dsn(user=ADMIN))
    r = c.a1.cli("mirror", "migrate", "--dsn", pg.dsn(user=ADMIN))
    expect(r.rc != OK and "createdb rap" in r.err, "so says migrate", r)
    pg.psql("CREATE DATABASE rap", db="postgres")
    refused("rap mirror migrate", dsn=pg.dsn(user=ADMIN))
    refused("rap mirror migrate")  # the role is not there either
    refused("rap mirror migrate", "--dry-run")
    c.a1.ok("mirror", "migrate", "--dsn", pg.dsn(user=ADMIN))
    refused("refused", dsn="host=127.0.0.1 port=1 dbname=rap user=r")
    # From one of them it does not work: who leads next might be that one.
    pg.psql(f"ALTER ROLE {ROLE} PASSWORD 'a-test-password'")
    with open(os.path.join(pg.data, "pg_hba.conf"), "w", encoding="ascii") as f:
        f.write(f"local all {ADMIN} trust\nlocal all all scram-sha-256\n")
    pg.psql("SELECT pg_reload_conf()")
    for n in (c.a1, c.a2):
        n.stop()
        n.environment = {"PGPASSWORD": "a-test-password"}
        n.start()
    c.settle()
    expect("from a3" in refused("passfile="), "it says which")
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    c.a3.stop()
    s = c.a1.cli("mirror", "enable", "--dsn", pg.dsn(), "--mode", "required")
    expect(s.rc == OK and "not tested from a3" in s.err, "who is away keeps nobody, and is named", s)


def test_mirror_steps_of_the_manual_work_as_written(env):
    """docs/operate/postgresql.md: on a server that has nothing of ours."""
    c = env.cluster(authorities=1, nodes=0)
    with open(os.path.join(ROOT, "docs", "operate", "postgresql.md"), encoding="utf-8") as f:
        section = f.read()
    steps = section.split("\n## Set up the mirror\n")[1].split("\n## ")[0]
    script = "".join(re.findall(r"^ *```sh\n(.*?)^ *```$", steps, re.M | re.S))
    hba = re.search(r"hostssl rap rap_mirror [^`\n]+", section)[0]
    pg = Postgres(env, tcp=True)
    start_with_tls(pg, f"hostssl all {ADMIN} 127.0.0.1/32 trust", hba.replace("192.0.2.0/24", "127.0.0.1/32"))
    files = os.path.join(pg.dir, "etc")
    os.makedirs(files)
    os.symlink(os.path.join(pg.dir, "root.crt"), os.path.join(pg.dir, "db.crt"))
    for theirs, ours in (("-h 10.20.0.5", f"-h localhost -p {pg.port}"),
                         ("host=10.20.0.5", f"host=localhost port={pg.port}"),
                         ("10.20.0.5:5432", f"localhost:{pg.port}"), ("/etc/rap", files), ("sudo ", ""), (" -o rap", ""),
                         ("-U postgres", f"-U {ADMIN}"), ("user=postgres", f"user={ADMIN}")):
        expect(theirs in script, f"the manual says {theirs}", script)
        script = script.replace(theirs, ours)
    done = subprocess.run(  # a session of its own has no terminal: psql reads the password from here
        ["bash", "-ec", script], input="PASSWORD\nPASSWORD\n", capture_output=True, text=True, check=False,
        start_new_session=True, timeout=60, cwd=pg.dir,
        env={"PATH": os.path.dirname(os.path.abspath(env.rap)) + ":" + os.environ["PATH"], "LC_ALL": "C",
             "RAP_DATA_DIR": c.a1.dir, "HOME": files})
    expect(done.returncode == 0, "the steps work", done.stdout[-600:], done.stderr[-1200:])
    s = status(c.a1)
    expect(s["state"] == "following" and s["mode"] == "async" and f"port='{pg.port}'" in s["dsn"],
           "it follows", s)
