"""A company begins with RAP, as a new administrator does who reads what commands say."""

import os
import re

from computer_tests import Computer
from idp_tests import Provider, Terminal
from lib import NOT_FOUND, OK, USAGE, expect, free_port, in_parallel, items, run_rap, wait_until
from services import Echo, talk

PEOPLE = ["ana", "ben", "cleo", "dev", "eve"]
SERVICES = [f"{kind}{i}" for kind in ("web", "db") for i in range(1, 6)]


def test_five_people_and_ten_services_take_ten_commands_and_a_form_at_the_provider(env):
    typed = []
    c = env.new_cluster()
    a1, port = c.add("a1"), free_port()
    page = f"https://127.0.0.1:{port}/"
    provider = Provider(env, page, kind="web")  # the form there: a public client with this redirect address
    provider.has(**{name: ["developers"] for name in PEOPLE}, guest=["guests"])
    echoes = {name: Echo(env) for name in SERVICES}
    file = os.path.join(env.folder, "services.yaml")
    with open(file, "w", encoding="utf-8") as f:
        f.writelines(f"{name}: {{protocol: tcp, node: a1, target: {echo.target}}}\n" for name, echo in echoes.items())

    def admin(*words):
        typed.append(words)
        r = run_rap(env.rap, *words, "--data-dir", a1.dir)
        expect(r.rc == OK, " ".join(words), r)
        return r.out + r.err
    admin("init", "--cluster", "demo", "--listen", a1.address, "--api", f"127.0.0.1:{port}", "--name", "a1")
    a1.start(args=("--api", f"127.0.0.1:{port}"))  # as the service of the package does
    said = admin("sso", "create", "corp", "--issuer", provider.url, "--client-id", "rap")
    admin("team", "create", "dev", "--from", "corp:developers")
    admin("grant", "create", "--team", "dev", "--resource", "*")
    admin("apply", file)
    login = re.search(r"^  rap (login .*)$", said, re.M)
    expect(login is not None and page in said, "what its people do", said)

    desks = {name: Computer(env, name) for name in PEOPLE}

    def sign_in(name):
        there = Terminal(env, name=f"{name}-terminal")
        there.home = desks[name].home
        typed.append(login[1].split())
        rc, out = there.sign_in(provider, name, login[1].split())
        expect(rc == OK and f"Logged in as {name}" in out, "they are in", name, rc, out)
    in_parallel(2, PEOPLE, sign_in)
    expect(len(typed) == 10, "ten commands", typed)

    for i, name in enumerate(PEOPLE):
        theirs = desks[name].ok("ls", "-o", "json").json["resources"]
        expect(sorted(r["name"] for r in theirs) == sorted(SERVICES), "all of it is theirs", name, theirs)
        for service in SERVICES[i::len(PEOPLE)]:
            p = desks[name].start("connect", service, "--stdio")
            expect(talk(p) == b"hello\n", "and works", name, service)
            p.stdin.close()
    rc, out = Terminal(env, name="guest").sign_in(provider, "guest", login[1].split())
    expect(rc != OK and "no team accepts" in out, "nobody else is let in", rc, out)


def test_teams_and_their_grants_go_by_the_names_that_commands_print(env):
    c = env.cluster(authorities=1, nodes=1)

    def rap(*words):
        r = run_rap(env.rap, *words, "--data-dir", c.a1.dir)
        expect(r.rc == OK, " ".join(words), r)
        return r.out + r.err
    rap("team", "create", "dev")
    rap("user", "create", "ana", "--team", "dev")
    expect("ana" in rap("team", "show", "dev"), "who is in it")
    expect(items(c.a1.cli("user", "list"))[0]["team_names"] == ["dev"] and "dev" in rap("user", "list"), "and the other way round", rap("user", "list"), c.a1.cli("user", "list").out)
    said = rap("grant", "create", "--team", "dev", "--resource", "web-*", "--login", "deploy")
    expect("Granted team dev access to web-* (grant dev/web-*)." in said, "its name", said)
    rap("resource", "create", "box", "--node", "a1", "--protocol", "ssh")
    wait_until(lambda: c.a1.ok("node", "show", "a1").get("keyless_ssh") == "off", "the node's report")
    said = rap("grant", "create", "--user", "ana", "--resource", "box", "--login", "deploy")
    expect("Keyless SSH is off on a1" in said and "user_readenv" not in said, "the command names the host that needs a step", said)
    expect("user_readenv" in rap("resource", "set", "box", "--record", "must"), "required recording names Debian 12's escape")
    rap("grant", "delete", "ana/box", "--yes")
    rap("resource", "delete", "box", "--yes")
    expect("deploy" in rap("grant", "show", "dev/web-*"), "shown by it")
    rap("grant", "delete", "dev/web-*")
    expect(items(c.a1.cli("grant", "list")) == [], "and taken back")
    refused = run_rap(env.rap, "user", "create", "ben", "--team", "ops", "--data-dir", c.a1.dir)
    expect(refused.rc == NOT_FOUND and [u["login"] for u in items(c.a1.cli("user", "list"))] == ["ana"], "a slip makes nobody", refused)


def test_services_are_what_their_file_says_however_often_it_is_applied(env):
    c = env.cluster(authorities=1, nodes=1)
    file = os.path.join(env.folder, "services.yaml")

    def apply(text, *more):
        with open(file, "w", encoding="utf-8") as f:
            f.write(text)
        r = run_rap(env.rap, "apply", file, *more, "--data-dir", c.a1.dir)
        return r.rc, r.out, r.err

    def there():
        return {r["name"]: (r["protocol"], r["node_name"], r["target_ref"]) for r in items(c.a1.cli("resource", "list"))}
    web, db = "web1: {protocol: ssh, node: n1}\n", "db1:\n  protocol: postgres\n  node: n1\n  target: localhost:5433\n"
    rc, out, err = apply(web + db, "--dry-run")
    expect(rc == OK and there() == {}, "a dry run", rc, out, err)
    rc, out, err = apply(web + db)
    expect((rc, out) == (OK, "Created resource web1.\nCreated resource db1.\n"), "each is made", rc, out, err)
    expect(there() == {"web1": ("ssh", "n1", None), "db1": ("postgres", "n1", "localhost:5433")}, "as it says", there())
    rc, out, err = apply("- name: web1\n  protocol: ssh\n  node: n1\n- {name: db1, target: 'localhost:5432'}\n")
    expect((rc, out) == (OK, "Resource web1 is unchanged.\nUpdated resource db1.\n"), "a list is as good, and what differs is changed", rc, out, err)
    expect(there()["db1"] == ("postgres", "n1", "localhost:5432"), "what it leaves out stays", there())
    c.a1.ok("resource", "create", "wiki", "--protocol", "http", "--node", "n1", "--target", "10.0.0.5:80", "--org", "acme")
    for said in ("Created resource wiki.", "Resource wiki is unchanged."):
        rc, out, err = apply("wiki: {protocol: http, node: n1, target: '10.0.0.6:80'}\n")
        expect((rc, out) == (OK, f"{said}\n"), "what an organization calls so is another one", rc, out, err)
    targets = {r["organization_id"]: r["target_ref"] for r in items(c.a1.cli("resource", "list")) if r["name"] == "wiki"}
    expect(targets == {"acme": "10.0.0.5:80", "": "10.0.0.6:80"} or targets == {"acme": "10.0.0.5:80", None: "10.0.0.6:80"}, "both are there", targets)
    for name in ("acme/wiki", "/wiki"):
        c.a1.ok("resource", "delete", name)
    for text, why in ((web + "db2: {protocl: postgres}\n", "services.yaml:2: unknown resource field \"protocl\": did you mean protocol?"),
                      (web + web, "services.yaml:2: web1 is already set on line 1"), (web + "db2: ssh\n", "expected a resource definition"),
                      (web + db + "---\n" + web, "services.yaml:7: web1 is already defined on line 1"),
                      ("web1: {protocol: ssh, node: ~}\n", "services.yaml:1: node has no value"),
                      ("web1:\n  protocol:\n  node: n1\n", "services.yaml:2: protocol has no value"),
                      ("", "`version: 1` is missing"), (web + "db2: {node: n1", "services.yaml:")):
        rc, out, err = apply(text)
        expect(rc == USAGE and why in err and set(there()) == {"web1", "db1"}, "what is wrong is said with its line", text, rc, err)
    rc, out, err = apply("new1: {protocol: ssh, node: n1}\nnew2: {protocol: ssh, node: n9}\nnew3: {protocol: ssh, node: n1}\n")
    expect(rc != OK and "n9" in err and "services.yaml:2) was refused" in err and set(there()) == {"web1", "db1"}, "nothing was applied", rc, err)
