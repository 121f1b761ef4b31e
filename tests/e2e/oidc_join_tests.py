"""Hosts that join with a public join token and the OIDC token of their platform. helm_tests.py has the pods."""

import os

from lib import DENIED, LIMIT, OK, TIMED_OUT, expect, run_rap, wait_until
from platform_issuer import PlatformIssuer

SUBJECT = "107517467455664443765"  # a service account of a cloud


def join(node, token_file, *more, **variables):
    """Runs `rap join` with these environment variables."""
    return run_rap("env", *(f"{name}={value}" for name, value in variables.items()), node.rap,
                   *node.join_args(token_file, *more), "--data-dir", node.dir)


def expect_refused(cluster, name, token_file, why, **variables):
    r = join(cluster.add(name), token_file, **variables)
    expect(r.rc == DENIED and why in r.err and not cluster.request(name), f"{name} is refused with {why!r}", r)


def token_command(env, issuer):
    """A program that prints a token for its argument. The issuer's endpoint stands in for a cloud's metadata service."""
    job, path = issuer.github_job(), os.path.join(env.folder, "print-token")
    with open(path, "w", encoding="ascii") as f:
        f.write(f"#!/bin/sh\ncurl -sf --noproxy '*' -H 'Authorization: Bearer {job['ACTIONS_ID_TOKEN_REQUEST_TOKEN']}' "
                f"\"{job['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience=$1\" | cut -d'\"' -f6\n")
    os.chmod(path, 0o755)
    return path


def test_host_joins_with_an_oidc_token_from_a_command(env):
    c, issuer = env.cluster(1, 0), PlatformIssuer(env, {"sub": SUBJECT})
    command = token_command(env, issuer)
    c.a1.ok("sso", "create", "cloud", "--type", "platform", "--issuer", issuer.url)
    rule = ("--provider", "cloud", "--claim", f"sub={SUBJECT}")
    token_file, token = c.token(*rule, "--name", "vm*")
    shown = c.a1.ok("token", "list", token["id"])
    expect([shown[key] for key in ("provider", "claims", "unbound", "expires_at", "max_uses")] ==
           ["cloud", [f"sub={SUBJECT}"], False, None, None], "the token has a rule and no limits", shown)
    expect(shown["token"] == token["token"], "a public token can be shown again", shown, token)

    # The host restarts while it waits for approval, and then has no source of tokens.
    vm1 = c.add("vm1")
    r = join(vm1, token_file, "--no-wait", RAP_ID_TOKEN_COMMAND=command)
    request = c.request("vm1")
    expect(request and request["oidc_identity"] == SUBJECT, "the request names the subject", request, r)
    joining = vm1.join_start(token_file)
    c.approve(request)
    expect(joining.wait(LIMIT) == OK and len(issuer.issued) == 1, "the host resumes its request")
    vm1.start()

    r = join(c.add("vm2"), token_file)
    expect(r.rc != OK and "RAP_ID_TOKEN_COMMAND" in r.err, "a host without a platform is told what it lacks", r)
    r = join(c.add("vm3"), token_file, RAP_ID_TOKEN_COMMAND="false")
    expect(r.rc != OK and "exited with status 1" in r.err and "UDP" not in r.err, "a failed command is the cause", r)
    r = join(c.add("vm7"), token_file, "--timeout", "300ms", RAP_ID_TOKEN_COMMAND="tail -f /dev/null")
    expect(r.rc == TIMED_OUT and "OIDC token" in r.err, "a command that hangs does not outlast --timeout", r)
    expect_refused(c, "db1", token_file, "only for a node named vm*", RAP_ID_TOKEN_COMMAND=command)

    # The authority fetches a new signing key while the host waits.
    issuer.kid = "key-2"
    automatic_file, automatic = c.token(*rule, "--auto-approve")
    r = join(c.add("vm5"), automatic_file, RAP_ID_TOKEN_COMMAND=command)
    expect(r.rc == OK, "a host joins after a key rotation", r)

    revoked = c.a1.ok("node", "revoke", "vm5", "--reason", "compromised", "--yes")
    expect(f"`rap token revoke {automatic['id']}`" in revoked["warnings"][0], "the revocation names the token", revoked)
    join(c.add("vm8"), automatic_file, "--no-wait", RAP_ID_TOKEN_COMMAND=command)
    wait_until(lambda: "revoked node vm5" in c.a1.cli("alert", "list").out, "an alert for the pending request")
    expect(c.request("vm8")["revoked_node_name"] == "vm5", "the request names the revoked node")

    c.a1.ok("sso", "delete", "cloud", "--yes")
    expect_refused(c, "vm6", token_file, "revoked", RAP_ID_TOKEN_COMMAND=command)
