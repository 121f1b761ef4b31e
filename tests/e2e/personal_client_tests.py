"""How clients and the web console show personal accounts, and choose them."""

import pathlib

from account_host import AccountHost
from console_tests import Site
from lib import expect, release_program, releases, wait_until
from services import Person


def publish_host(cluster, host):
    host.publish(cluster.a1, "web1")
    host.opt_in("--sudo", "on", "--groups", "adm")
    wait_until(lambda: cluster.a1.ok("node", "show", host.node.name).get("keyless_ssh") not in (None, "off"), "the node's report")


def test_plain_ssh_and_a_released_client_open_the_personal_account_at_the_first_login(env):
    c = env.cluster(authorities=1, nodes=1)
    publish_host(c, AccountHost(env, c.n1))
    ana, ben = (Person(env, name, c.a1).log_in(c.a1) for name in ("ana", "ben"))
    for user in (ana, ben):
        c.a1.ok("grant", "create", "--user", user.name, "--resource", "web1", "--login", "+adm,+me")
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+sudo", "--reviewers", "admins")
    listed = ana.ok(env.rap, "ls", "ssh")
    expect("ana_rap, +adm, +sudo on request" in listed, "the accounts", listed)
    config = pathlib.Path(ana.home, "ssh_config")
    config.write_text(ana.ok(env.rap, "ssh-config"), encoding="utf-8")
    seen = [ana.ok("ssh", "-F", config, "-o", "BatchMode=yes", "web1", "id -Gn"),
            ben.ok(release_program(releases()[-1]), "ssh", "web1", "-o", "BatchMode=yes", "id -Gn")]
    expect(seen == ["ana_rap adm\n", "ben_rap adm\n"], "the personal accounts with their group", seen)


def test_a_browser_grants_opens_and_renumbers_a_personal_account(env):
    site = Site(env, nodes=1)
    c = site.cluster
    publish_host(c, AccountHost(env, c.n1))
    users = {"bob": (), "boss": ("--role", "cluster_admin")}
    links = {name: f"{site.url}/#code={c.a1.ok('user', 'create', name, *more)['code']}" for name, more in users.items()}
    seen = site.browse("personal_account", **links)
    expect([command.split(" --login ")[1] for command in seen["commands"]] == ["+me", "+sudo --reviewers admins"], "the two grants", seen)
