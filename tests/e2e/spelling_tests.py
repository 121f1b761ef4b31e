"""Commands that are more than one API method: combined settings, `show` of a list's entry, and `apply`."""

import json

from computers import Computer
from lib import NOT_FOUND, USAGE, expect, free_port, items, run_rap


def test_show_prints_an_entry_of_each_list_that_the_api_cannot_select_from(env):
    api = f"127.0.0.1:{free_port()}"
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", api)).a1
    for noun, name in ("authority", "a1"), ("qos", "bulk"), ("channel", "stable"):
        shown = a1.ok(noun, "show", name)
        expect(name in shown.values() and shown.keys() == items(a1.cli(noun, "list"))[0].keys(), f"rap {noun} show", shown)
        a1.refused(NOT_FOUND, "not_found", noun, "show", "nothing")
    laptop = Computer(env, "laptop")
    laptop.ok("login", f"https://{api}", "--code", a1.ok("user", "create", "ana")["code"])
    laptop.ok("mfa", "add", "password", "--no-authenticator", "--password-file", env.token_file("a long enough password"))
    for words, field in ("context show demo", "name"), ("mfa show password", "kind"):
        expect(laptop.ok(*words.split(), "-o", "json").json[field] == words.split()[-1], words)
    expect((r := laptop.rap("device", "wireguard", "show", "phone")).rc == NOT_FOUND, "the user has no WireGuard device", r)


def test_combined_settings_are_changed_completely_or_not_at_all(env):
    a1 = env.cluster(authorities=1, nodes=1).a1
    for line in ("node role add n1 vpn-connector", "group create lab", "subnet create office --network 10.20.0.0/16 --node n1",
                 "subnet set office --enabled off", "resource create db1 --node n1 --protocol postgres --target 10.20.0.5:5432"):
        a1.ok(*line.split(), "--yes")
    before = a1.ok("resource", "show", "db1")
    refused = a1.cli(*"resource set db1 --target 10.20.0.6:5432 --description Orders --check 1ms".split())
    expect(refused.rc == USAGE and a1.ok("resource", "show", "db1") == before, "a refused setting undoes the others", refused)
    for line, count in (("resource set db1 --check 10s --target 10.20.0.6:5432 --description Orders", 3),
                        ("subnet set office --enabled on --dns 10.20.0.2 --domain corp.example", 2),
                        ("node set n1 --name n3 --group lab --region west", 3),
                        ("cluster update --region west --config-copies 1 --leaf-lifetime 7d --require-role vpn-connector "
                         "--auto-verify can_run_file_cache", 5)):
        expect(len(a1.ok(*line.split())["results"]) == count, line)
    shown = json.dumps([a1.ok("resource", "show", "db1"), a1.ok("node", "show", "n3")])
    expect(all(text in shown for text in ("10.20.0.6:5432", "Orders", '"lab"')), "the settings are changed", shown)


def test_apply_accepts_a_plain_list_of_resources_and_deletes_nothing(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.ok("resource", "create", "other", "--node", "a1", "--protocol", "ssh")
    for name, text in (("web1", "web1: {protocol: ssh, node: a1}"), ("web2", "- {name: web2, protocol: ssh, node: a1}"),
                       ("web3", "name: web3\nprotocol: ssh\nnode: a1"), ("users", "users: {protocol: ssh, node: a1}")):
        made = a1.ok("apply", "-", stdin=text)
        expect(made["name"] == name, "the resource is created", made)
    for words, text, reason in ((["--prune"], "web1: {protocol: ssh, node: a1}", "--prune needs a policy"),
                                ([], "resources: {web4: {protocol: ssh, node: a1}}", "`version: 1` is missing")):
        refused = a1.cli("apply", "-", *words, stdin=text)
        expect(refused.rc == USAGE and reason in refused.err, reason, refused)
    preview = run_rap(env.rap, "apply", "-", "--dry-run", "--data-dir", a1.dir,
                      stdin="web1: {protocol: ssh, node: a1}\nweb2: {protocol: tcp, node: a1, target: 'db:1'}\nweb5: {protocol: ssh, node: a1}")
    expect(preview.out.splitlines() == ["Resource web1 is unchanged.", "Resource web2 would be updated.", "Resource web5 would be created."],
           "a dry run names each resource", preview)
    a1.ok("apply", "-", "--yes", stdin="version: 1\npolicy: p\nresources: {web4: {protocol: ssh, node: a1}}")
    names = sorted(resource["name"] for resource in a1.ok("resource", "list")["items"])
    expect(names == ["other", "users", "web1", "web2", "web3", "web4"], "nothing is deleted", names)
