"""The rules that all YAML files share (docs/reference/configuration.md#yaml-files)."""

import os

from lib import OK, expect, run_rap
from upgrading import old_cluster, upgrade, wait_for_the_level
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


def test_respelled_manifest_of_c5a8116a_does_not_rerun_a_job(env):
    c = old_cluster(env, "c5a8116a", authorities=1, nodes=1)
    env.at_end.append(lambda: end_all(env))
    old_rap = c.a1.rap
    apply(env, c.a1, "name: job\nnodes: n1\nrun: [/bin/echo, ran]\nrestart: never\nstop: 90s\nenv: {B: 2, A: 1}\n")
    wait_state(c.a1, "job", "finished")
    stored = c.a1.get("/v1/workloads/job")["manifest"]

    def apply_unchanged(rap, text):
        r = run_rap(rap, "workload", "apply", manifest(env, text), "-o", "json", "--data-dir", c.a1.dir)
        expect(r.rc == OK and r.json["manifest"] == stored, "the stored manifest is kept", stored, r)
        return r

    # The new CLI keeps the spelling below level 30, and sends only values that 0.1.0 can parse.
    apply_unchanged(env.rap, "env: {A: 1, B: 2}\nname: job\nnodes: [n1]\nrestart: never\nrun: /bin/echo 'ran'\nstop: 1m30s\n")
    other = manifest(env, 'name: other\nnodes: n1\nrun: [/bin/echo, "${PORT}"]\nrestart: never\nstop: 1m30s\nlimits: {memory: 1.5g}\n')
    r = run_rap(env.rap, "workload", "apply", other, "--no-wait", "--data-dir", c.a1.dir)
    expect(r.rc == OK and "manifest.yaml:3: ${PORT} is not expanded" in r.err, "new spellings are converted", r)
    wait_state(c.a1, "other", "finished")
    r = run_rap(env.rap, "token", "create", "--ttl", "1h30m", "--data-dir", c.a1.dir)
    expect(r.rc == OK, "a compound duration in an option is converted", r)

    # From level 30 on the authority keeps the spelling, also for the old CLI.
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    apply_unchanged(old_rap, "env: {A: 1, B: 2}\nname: job\nnodes: n1\nrestart: never\nrun: /bin/echo ran\nstop: 90000ms\n")
    wait_state(c.a1, "job", "finished")
    expect(c.a1.ok("workload", "logs", "job")["text"] == "ran\n", "the job ran once")
