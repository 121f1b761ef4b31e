"""The rules that all YAML files share (docs/reference/configuration.md#yaml-files)."""

import os

from lib import expect, run_rap
from upgrading import old_cluster, upgrade_at_once
from workload_tests import apply, end_all, manifest, wait_state


def test_yaml_nesting_is_refused_within_a_second_and_256_mib(env):
    with open(env.rap, "rb") as f:
        sanitized = b"__asan_init" in f.read()  # ASan reserves terabytes of address space
    limits = ["--cpu=1"] + ([] if sanitized else [f"--as={256 << 20}"])
    path = os.path.join(env.folder, "deep.yaml")
    for command, size_limit in ((("workload", "apply"), 256 << 10), (("apply",), 1 << 20),
                                (("fault", "run"), 64 << 10), (("agent", "run", "--check", "--config"), 64 << 10)):
        for size in (size_limit, 1_000_000):
            with open(path, "w", encoding="ascii") as f:
                f.write("[" * size)
            r = run_rap("prlimit", *limits, env.rap, *command, path, "--data-dir", env.folder)
            cause = "deep.yaml:1: lists and mappings are nested" if size <= size_limit else f"more than {size_limit} bytes"
            expect(r.rc > 0 and cause in r.err, "the file is refused", command, size, r)


def respell_manifest(env, commit):
    c = old_cluster(env, commit, authorities=1, nodes=1)
    env.at_end.append(lambda: end_all(env))
    apply(env, c.a1, "name: job\nnodes: n1\nrun: [/bin/echo, ran]\nrestart: never\nstop: 90s\nenv: {B: 2, A: 1}\n")
    wait_state(c.a1, "job", "finished")
    stored = c.a1.get("/v1/workloads/job")["manifest"]
    upgrade_at_once(c)
    respelled = manifest(env, "env: {A: 1, B: 2}\nname: job\nnodes: [n1]\nrestart: never\nrun: /bin/echo 'ran'\nstop: 1m30s\n")
    expect((r := c.a1.ok("workload", "apply", respelled))["manifest"] == stored, "the stored manifest is kept", stored, r)
    wait_state(c.a1, "job", "finished")
    expect(c.a1.ok("workload", "logs", "job")["text"] == "ran\n", "the job ran once")


def test_respelled_manifest_of_c5a8116a_does_not_rerun_a_job(env):
    respell_manifest(env, "c5a8116a")


def test_respelled_manifest_of_81deef378_does_not_rerun_a_job(env):
    respell_manifest(env, "81deef378")
