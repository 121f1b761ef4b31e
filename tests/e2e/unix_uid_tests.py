"""The names and UIDs of personal accounts, as administrators see them. No host has opted in, so no account is created."""

import os

from lib import USAGE, expect, free_port, wait_until
from mirror_tests import enable, verified
from pg import postgres
from presence import Laptop
from recovery_tests import backup, owner_copy
from services import Echo, offer, talk


def account_of(node, login):
    user = node.ok("user", "show", login)
    return user["unix_account"], user["unix_uid"]


def test_no_restore_reuses_the_uid_of_a_personal_account(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=1)
    a1, owner, file = c.a1, owner_copy(c), os.path.join(env.folder, "backup")
    a1.stop()
    a1.start(args=("--api", api))
    pg = postgres(env)
    pg.prepare(a1)
    enable(c, pg)
    offer(a1, "web", c.n1, Echo(env).target, "ssh")
    laptop = Laptop(env).log_in(a1, api.partition(":")[2], "ana").enrol()
    a1.ok("grant", "create", "--user", "ana", "--resource", "web", "--login", "+me")
    expect(account_of(a1, "ana") == (None, None), "no account before the first lease")
    a1.refused(USAGE, "invalid", "cluster", "update", "--unix-uids", "500-600")
    a1.ok("cluster", "update", "--unix-uids", "80000-89999")
    expect(a1.ok("cluster", "show")["unix_uids"] == "80000-89999", "the range is shown")

    talk(laptop.start("connect", "web", "--stdio"))
    expect(account_of(a1, "ana") == ("ana_rap", 80000), "the first lease assigns the account", account_of(a1, "ana"))
    backup(a1, file)
    a1.ok("user", "renumber", "ana")
    expect(account_of(a1, "ana") == ("ana2_rap", 80001), "a new name and UID", account_of(a1, "ana"))
    verified(a1)

    for name, source, before, after in (("from-mirror", ("--from-postgres", pg.dsn()), 80001, 81002),
                                        ("from-backup", (file,), 80000, 81001)):
        a1.kill9()
        del c.nodes[a1.name]
        a1 = c.add(name, a1.port)
        a1.ok("authority", "restore", *source, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
        a1.start(args=("--api", api))
        expect(account_of(a1, "ana")[1] == before, f"the account is restored {name}", account_of(a1, "ana"))
        wait_until(lambda: a1.cli("user", "renumber", "ana").rc == 0, "the restored authority to accept a change")
        expect(account_of(a1, "ana")[1] == after, f"1,000 UIDs are skipped {name}", account_of(a1, "ana"))
