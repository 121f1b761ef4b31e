"""Step-up authentication for everything that widens access, and the MFA policy."""

import os

from factor_cli_tests import PASSWORD, Typist
from idp_tests import Terminal, company, way_in
from lib import DENIED, OK, Cluster, expect, free_port, items, says

PROMPT = [("Password for .*, to confirm this action: $", PASSWORD)]


def resources_file(laptop):
    path = os.path.join(laptop.home, "resources.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(f"db{n}: {{protocol: postgres, node: a1, target: '10.0.0.{n}:5432'}}\n" for n in (1, 2, 3))
    return path


def names(admin, noun):
    return {row["name"] for row in items(admin.cli(noun, "list"))}


def factors(admin):
    return {user["login"]: user["factor"] for user in items(admin.cli("user", "list"))}


def test_widening_access_asks_for_the_password_once_per_command(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ana = Typist(env, name="ana").log_in(c.a1, f"127.0.0.1:{port}", "ana", "--role", "platform_admin")
    ana.set_password()
    done = ana.type(PROMPT, "resource", "apply", resources_file(ana))
    expect(done.rc == OK and names(c.a1, "resource") == {"db1", "db2", "db3"}, "one password for three resources", done)
    done = ana.type(PROMPT, "user", "create", "ben", "--grant", "db1")
    expect(done.rc == OK and c.a1.ok("user", "show", "ben")["resources"] == ["db1"], "one for a user and a grant", done)
    ana.ok("team", "create", "dba")
    for command in (("grant", "create", "--user", "ana", "--resource", "*", "--login", "root"),
                    ("resource", "set", "db1", "--target", "10.0.0.9:5432"),
                    ("team", "add", "dba", "ana"),
                    ("rollout", "pin", "a1"),
                    ("authority", "backup", os.path.join(ana.home, "backup"))):
        refused = ana.rap(*command)
        expect(refused.rc == DENIED and "--password-file" in refused.err, f"{command} needs the password", refused)
    ana.ok("grant", "delete", "ben/db1", "--yes")
    ana.ok("user", "disable", "ben")


def test_a_new_cluster_requires_mfa_of_owners_and_then_of_all_administrators(env):
    port = free_port()
    address = f"127.0.0.1:{port}"
    env.clusters.append(Cluster(env, os.path.join(env.folder, "new")))
    a1 = env.clusters[-1].add("a1")
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", "--factors", "privileged")
    a1.start(args=("--api", address))
    expect(a1.ok("cluster", "show")["factors"] == "privileged", "the policy that `rap init` selected")
    olga = Typist(env, name="olga").log_in(a1, address, "olga", "--role", "owner")
    ben = Typist(env, name="ben").log_in(a1, address, "ben", "--role", "cluster_admin")
    refused = olga.rap("user", "create", "eve", "-o", "json")
    expect(refused.rc == DENIED and says(refused, "factor_needed"), "an owner without a factor", refused)
    ben.ok("user", "create", "ci", "--robot", "--role", "cluster_admin")

    olga.set_password()
    done = olga.type(PROMPT, "cluster", "update", "--factors", "required")
    expect(done.rc == OK and ": ben." in done.err, "the owner learns who has no factor", done)
    expect(factors(a1) == {"olga": "password", "ben": None, "ci": "service-account"}, "the user list", factors(a1))
    refused = ben.rap("user", "create", "eve")
    expect(refused.rc == DENIED and "rap user code ben" in refused.err, "the refusal names the next step", refused)
    expect("olga" in ben.rap("user", "list").out, "an administrator without a factor still reads")
    a1.ok("user", "create", "eve")  # The local socket needs no factor.


def test_one_sign_in_at_the_provider_confirms_a_whole_command(env):
    site, a1, provider = company(env)
    here = Terminal(env, name="here")
    expect(here.sign_in(provider, "dev1", way_in(site))[0] == OK, "dev1 logs in")
    a1.ok("user", "role", "add", "dev1", "platform_admin")
    a1.ok("cluster", "update", "--factors", "required")
    expect(factors(a1) == {"dev1": "provider"}, "the provider is the factor", factors(a1))
    rc, output = here.sign_in(provider, "dev1", ["resource", "apply", resources_file(here)])
    expect(rc == OK and names(a1, "resource") == {"db", "db1", "db2", "db3"}, "one sign-in for three resources", output)
