"""A policy up to the cluster's limits, and the commands that tests/bench/policy and the soak test run on it."""

import dataclasses
import os
import time

from lib import OK, expect, parse_json, run_rap

HEAD = "version: 1\npolicy: large\n"


@dataclasses.dataclass
class Size:
    users: int = 10000
    teams: int = 1024
    members: int = 50000
    resources: int = 20000
    grants: int = 20000
    long: bool = False  # labels, descriptions, accounts and rules have their maximum lengths


def start_cluster(env):
    """The subnet's router is stopped, so that it does not configure this host's network."""
    c = env.cluster(authorities=3, nodes=1)
    c.n1.stop()
    return c


def labels(size, rack, version):
    if not size.long:
        return f"{{env: e{rack % 3}, rack: k{rack}, release: v{version}}}"
    return "{" + ", ".join(f"{f'key{k}':x<63}: {f'k{rack}v{version if k == 0 else 0}':x<63}" for k in range(16)) + "}"


def grant(size, i, version):
    subject = f"team: t{i // 10 % size.teams}" if i % 10 == 0 else f"user: u{i % size.users}"
    login = ", ".join(f"{f'a{k}v{version}':x<31}" for k in range(4)) if size.long else ("deploy", "ops")[version]
    if i % (3 if size.long else 100) == 2:
        rules = ", ".join(f"'10.30.{100 + k}.0/24:{1000 + version}'" for k in range(50 if size.long else 2))
        return f"{subject}, resource: lan, to: [{rules}]"
    if i % (3 if size.long else 100) == 0:
        rack = i // 100 % max(1, size.resources // 10)
        selector = labels(size, rack, version) if size.long else f"{{rack: k{rack}}}"
        return f"{subject}, labels: {selector}, login: [{login}]"
    return f"{subject}, resource: r{(i * 7 + i // size.users) % (size.resources - 1)}, login: [{login}]"


def text(size, version):
    """Version 1 differs from version 0 in each team, resource and grant. The subnet counts as a resource."""
    lines = ["users:", *(f"  u{i}: {{}}" for i in range(size.users)), "teams:"]
    for t in range(size.teams):
        first = t * size.members // size.teams
        members = range(first + version, (t + 1) * size.members // size.teams + version)
        lines.append(f"  t{t}: {{members: [{', '.join(f'u{m % size.users}' for m in members)}]}}")
    lines += ["nodes: {n1: {roles: [vpn-connector]}}",
              "networks: {lan: {network: 10.30.0.0/16, nodes: [n1]}}", "resources:"]
    for i in range(size.resources - 1):
        description = f"Host {i} in version {version}".ljust(200 if size.long else 0, ".")
        lines.append(f"  r{i}: {{protocol: ssh, node: a1, target: 'host{i}.v{version}.example:22', "
                     f"labels: {labels(size, i // 10, version)}, description: {description}}}")
    lines += ["grants:", *(f"  g{i}: {{{grant(size, i, version)}}}" for i in range(size.grants))]
    return HEAD + "\n".join(lines) + "\n"


def exercise(env, cluster, size, report=lambda what, seconds, elections: None):
    """Creates, exports, checks, edits and prunes the policy through a follower. Returns the number of elections."""
    follower, path = cluster.others(cluster.wait_leader())[0], os.path.join(env.folder, "policy.yaml")
    first_term = follower.status()["term"]

    def rap(what, *command, content=None, rc=OK):
        if content is not None:
            with open(path, "w", encoding="utf-8") as f:
                f.write(content)
        term, began = follower.status()["term"], time.monotonic()
        r = run_rap(env.rap, *command, "--data-dir", follower.dir, timeout=3600)
        seconds = time.monotonic() - began
        expect(r.rc == rc, f"{what}: exit {r.rc}", r.out[-500:], r.err)
        report(what, seconds, follower.status()["term"] - term)
        return r.out

    def apply(what, content, *options, rc=OK):
        return rap(what, "apply", path, *options, content=content, rc=rc)

    account = f"{'a0v0':x<31}" if size.long else "deploy"
    tests = f"tests:\n  - {{user: u1, allow: [{account}@r7], deny: [root@r7]}}\n"
    apply("create", text(size, 0) + tests, "--yes")
    exported = rap("export", "export")
    expect("has no changes" in apply("check the export", exported + tests, "--check"), "the export has no changes")
    plan = parse_json(apply("check an edit", text(size, 1), "--check", "-o", "json", rc=8))
    expect(len(plan["changes"]) == size.teams + size.resources - 1 + size.grants and plan["access_changes"],
           "the plan lists each change and has a preview", len(plan["changes"]))
    apply("edit", None, "--yes")
    expect("has no changes" in apply("apply the edit again", None, "--yes"), "the edit is complete")
    apply("prune", HEAD, "--prune", "--yes")
    left = rap("export the rest", "export", "--policy", "large")
    expect(not any(s in left for s in ("teams:", "resources:", "grants:")), "the policy is pruned", left[-500:])
    return follower.status()["term"] - first_term
