"""How clients show personal accounts, and choose them."""

import pathlib

from account_host import AccountHost
from lib import expect, wait_until
from services import Person


def test_plain_ssh_and_rap_ssh_open_the_personal_account_at_the_first_login(env):
    c = env.cluster(authorities=1, nodes=1)
    AccountHost(env, c.n1).opt_in("--sudo", "on", "--groups", "adm").publish(c.a1, "web1")
    wait_until(lambda: c.a1.ok("node", "show", "n1").get("keyless_ssh") not in (None, "off"), "the node's report")
    ana, ben = (Person(env, name, c.a1).log_in(c.a1) for name in ("ana", "ben"))
    for user in (ana, ben):
        c.a1.ok("grant", "create", "--user", user.name, "--resource", "web1", "--login", "+adm,+me")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+sudo", "--reviewers", "admins")
    listed = ana.ok(env.rap, "ls", "ssh")
    expect("ana_rap, +adm, +sudo on request" in listed, "the accounts", listed)
    config = pathlib.Path(ana.home, "ssh_config")
    config.write_text(ana.ok(env.rap, "ssh-config"), encoding="utf-8")
    seen = [ana.ok("ssh", "-F", config, "-o", "BatchMode=yes", "web1", "id -Gn"),
            ben.ok(env.rap, "ssh", "web1", "-o", "BatchMode=yes", "id -Gn")]
    expect(seen == ["ana_rap adm\n", "ben_rap adm\n"], "the personal accounts with their group", seen)
