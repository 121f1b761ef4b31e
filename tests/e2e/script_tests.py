"""A script that was written for the last release keeps working: the exit codes, error codes, JSON fields and routes that
tests/tools/record_scripts recorded from it still hold. admin_cli_spelling_test checks the options."""

import os
import time

from lib import CHECKOUT, LIMIT, expect, releases
from script_scenario import COMMANDS, ROUTES, Stage, broken, facts_of, read_facts, read_scenario, route_facts

# The commands that never succeed in the scenario, by the reason.
NOT_PLAYED = {
    "runs until it is stopped, and prints no JSON": "agent run, proxy, ui",
    "runs another program, whose output and status it passes on": "ssh, scp, desktop",
    "is run by another program": "ssh-server keys, peer poll",
    "needs an sshd that it may reconfigure": "ssh-server on, ssh-server off, session watch, session delete-recording",
    "needs an ingress node on the ports 80 and 443": "cluster certificates",
    "needs rap-net and a network namespace": "names, kept, disconnect, device wireguard add, device wireguard config, "
                                             "device wireguard gateways, device wireguard list, device wireguard remove, "
                                             "device wireguard renew",
    "needs a login through an identity provider": "sso test, user readmit, user unlink",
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
    """The options of each command that the last release documents."""
    return {command.strip(): options for command, _, options in (line.partition("--") for line in read(COMMANDS).splitlines())}


def test_scripts_scenario_covers_every_released_command(_env):
    commands = released_commands()
    played = {step.command(commands) for step in read_scenario() if step.actor != "test" and not step.fails}
    excluded = {command for names in NOT_PLAYED.values() for command in names.split(", ")}
    expect(set(commands) - played == excluded, "each command is either in the scenario or in NOT_PLAYED",
           (set(commands) - played) ^ excluded)


def test_scripts_of_the_last_release_get_the_same_exit_codes_and_fields(env):
    recorded, commands = read_facts(releases()[-1]), released_commands()

    def differences(title, seen, ignored=""):
        found = []
        for subject, value in sorted(broken(recorded[title], seen)):
            if not any(word in subject for word in ignored.split()):
                now = " or ".join(sorted(v for s, v in seen if s == subject)) or "missing"
                found.append(f"{title}: {subject} was {value}, and is {now}")
        return found

    def is_query(step):
        return step.words[1:2] == ["show"] or "stale" in commands[step.command(commands)]

    changes = differences(ROUTES, route_facts(read("docs/reference/openapi.yaml")))
    stage, steps, patience = Stage(env), read_scenario(), LIMIT
    for step in steps:
        while (result := stage.play(step)) is not None:
            found = differences(step.title, facts_of(result), step.notes.get("ignore", ""))
            # A query is repeated, because some of its fields are null until a node has reported.
            if not found or patience <= 0 or not is_query(step):
                changes += found
                break
            time.sleep(0.5)
            patience -= 0.5
    expect(not changes, "\n".join(["restore these results:", *changes]))
    lost = set(recorded) - {step.title for step in steps} - {ROUTES}
    expect(not lost, "each recorded step is still in the scenario", lost)
