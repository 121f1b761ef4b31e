"""A script that was written for any release keeps working: the exit codes, error codes, JSON fields and routes that
tests/tools/record_scripts recorded from each release still hold. admin_cli_spelling_test checks the options."""

import collections
import glob
import os
import re
import time

from lib import CHECKOUT, LIMIT, expect, releases
from script_scenario import COMMANDS, ROUTES, Stage, broken, facts_of, read_facts, read_scenario, route_facts

# The recorded facts that no longer hold, as "STEP: SUBJECT VALUE", by the words that name the change in the upgrade notes.
ACCEPTED = {
    "`not_found` instead of `denied`": r"boss! (resource delete|grant create .* ledger|user disable ana).*: (exit 4|code denied)",
    "`members` and `member_names`": r"boss pool list: out.items\[\].member(s|_names)\b.*",
    "`created_by_user_id`": r"boss (grant|user) .*: out(.items\[\])?.created_by_user_id string",
    "`entries`": r"boss organization panel acme: out.entries(\[role\].*|\[pool\].(nodes|ready) number)",
    "`rap node role add --org`": r"a1 role assign a1 \S+ --org acme --dry-run: (exit 0|out.*)",
    "`rap subnet create`": r"a1! vpn create other .*: (code invalid|err.(instance|request_id|status|title|type) .*)",
    "`rap workload apply --timeout`": r"a1! workload apply slow.yaml --output table --timeout 2s: exit 8",
    "`rap workload apply` without": r"a1! workload apply slow.yaml --output table: exit 7",
}

# The commands that never succeed in the scenario, by the reason.
NOT_PLAYED = {
    "runs until it is stopped, and prints no JSON": "agent run, proxy, ui",
    "runs another program, whose output and status it passes on": "ssh, scp, desktop",
    "is run by another program": "ssh-server keys, peer poll",
    "needs an sshd that it may reconfigure": "ssh-server on, ssh-server off, session watch, session delete-recording",
    "needs an ingress node on the ports 80 and 443": "cluster certificates",
    "needs rap-net and a network namespace": "names, kept, disconnect, device add, device config, device gateways, device mine, "
                                             "device remove, device renew, device wireguard add, device wireguard config, "
                                             "device wireguard gateways, device wireguard list, device wireguard remove, "
                                             "device wireguard renew",
    "needs a login through an identity provider": "idp test, sso test, user readmit, user unlink",
    "needs the desktop workers": "workspace check, workspace close, workspace consumers, workspace control, workspace forget, "
                                 "workspace mailbox, workspace open, workspace preflight, workspace probe",
    "needs a node that runs as root": "workload approve",
    "needs two more authorities": "split finish",
    "needs the data of an earlier release": "cluster leftovers",
}


def read(path):
    with open(os.path.join(CHECKOUT, path), encoding="utf-8") as f:
        return f.read()


def released_commands():
    """The options of each command that any release has."""
    return {command.strip(): options for command, _, options in (line.partition("--") for line in read(COMMANDS).splitlines())}


def test_scripts_scenario_covers_every_released_command_and_the_notes_list_each_change(_env):
    commands = released_commands()
    played = {step.command(commands) for step in read_scenario() if step.actor != "test" and not step.fails}
    excluded = {command for names in NOT_PLAYED.values() for command in names.split(", ")}
    expect(set(commands) - played == excluded, "each command is either in the scenario or in NOT_PLAYED",
           (set(commands) - played) ^ excluded)
    pages = glob.glob("docs/releases/*.md", root_dir=CHECKOUT)
    sections = [read(page).partition("\n## Changes for scripts\n")[2].partition("\n## ")[0] for page in pages]
    notes = " ".join(" ".join(sections).split())
    unlisted = [words for words in ACCEPTED if words not in notes]
    expect(not unlisted, "the upgrade notes name each accepted change", unlisted)


def test_scripts_of_every_release_get_the_same_exit_codes_and_fields(env):
    recorded, commands, used = collections.defaultdict(set), released_commands(), set()
    for commit in releases():
        for title, facts in read_facts(commit).items():
            recorded[title] |= facts

    def differences(title, seen, ignored=""):
        found = []
        for subject, value in sorted(broken(recorded[title], seen)):
            accepted = {words for words, pattern in ACCEPTED.items() if re.fullmatch(pattern, f"{title}: {subject} {value}")}
            used.update(accepted)
            if not accepted and not any(word in subject for word in ignored.split()):
                now = " or ".join(sorted(v for s, v in seen if s == subject)) or "missing"
                found.append(f"{title}: {subject} was {value}, and is {now}")
        return found

    changes = differences(ROUTES, route_facts(read("docs/reference/openapi.yaml")))
    stage, steps, patience = Stage(env), read_scenario(), LIMIT
    for step in steps:
        while (result := stage.play(step)) is not None:
            found = differences(step.title, facts_of(result), step.notes.get("ignore", ""))
            # A query is repeated, because some of its fields are null until a node has reported.
            if not found or patience <= 0 or "stale" not in commands[step.command(commands)]:
                changes += found
                break
            time.sleep(0.5)
            patience -= 0.5
    expect(not changes, "\n".join(["restore these results, or list the change in ACCEPTED and in the upgrade notes:", *changes]))
    expect(used == set(ACCEPTED), "each accepted change occurs", set(ACCEPTED) - used)
    lost = set(recorded) - {step.title for step in steps} - {ROUTES}
    expect(not lost, "each recorded step is still in the scenario", lost)
