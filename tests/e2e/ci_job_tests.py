"""CI jobs that log in with the OIDC token of GitHub Actions or GitLab CI. authority_fsm_job_test has the rules."""

import getpass
import hashlib
import os
import re
import shlex
import subprocess
import tarfile
import textwrap
import uuid

from access_tests import offer
from browser import Browser
from factor_cli_tests import Typist
from lib import CONFLICT, DENIED, NOT_FOUND, OK, clean_env, expect, free_port, items, run_rap, wait_until
from mfa_tests import PROMPT
from platform_issuer import COMMIT, GITLAB_CLAIMS, PlatformIssuer
from rights_tests import ROOT
from services import Sshd, spawn, talk

PULL_REQUEST = {"event_name": "pull_request", "ref": "refs/pull/7/merge"}
MERGE_REQUEST = {"pipeline_source": "merge_request_event", "ref_path": "refs/heads/topic"}


def manual_blocks(heading):
    """The commands and the job's file in a section of the manual."""
    with open(os.path.join(ROOT, "docs/identity/service-accounts.md"), encoding="utf-8") as f:
        section = f.read().split(f"\n### {heading}\n")[1].split("\n#")[0]
    commands, job_file = re.findall(r"```\w+\n(.*?)```", section, re.S)
    return [shlex.split(line)[1:] for line in commands.replace("\\\n", "").splitlines()], job_file


class Runner:
    """A CI runner with a checkout, and the client's archive."""

    def __init__(self, env):
        self.env, self.checkout, archive = env, f"{env.folder}/checkout", f"{env.folder}/client.tar.gz"
        os.makedirs(f"{self.checkout}/policy")
        link = tarfile.TarInfo("rap-client-x86_64/bin/rap")
        link.type, link.linkname = tarfile.SYMTYPE, env.client
        with tarfile.open(archive, "w:gz") as tar:
            tar.addfile(link)
        with open(archive, "rb") as f:
            self.download = {"CLIENT_URL": f"file://{archive}", "CLIENT_SHA256": hashlib.sha256(f.read()).hexdigest()}

    def commit(self, *teams):
        with open(f"{self.checkout}/policy/all.yaml", "w", encoding="utf-8") as f:
            f.write("version: 1\npolicy: prod\nteams:\n" + "".join(f"  {team}: {{}}\n" for team in teams))

    def environ(self, variables):
        return clean_env() | {"HOME": "/proc", "TMPDIR": self.env.folder, "PATH": "/usr/bin:/bin"} | variables

    def script(self, text, variables):
        for placeholder, value in self.download.items():
            text = text.replace(placeholder, value)
        return subprocess.run(["bash", "-ec", text], env=self.environ(variables), cwd=self.checkout, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=90, check=False)

    def refused(self, cause, variables, rc=DENIED):
        done = self.script(f"{self.env.client} robot run echo admitted", variables)
        expect(done.returncode == rc and cause in done.stderr and done.stdout == "", f"refused: {cause}", done)


class Pipeline:
    """The set-up and the jobs of one section of the manual."""

    def __init__(self, runner, issuer, heading):
        self.runner, self.issuer, self.keys, self.audience = runner, issuer, {}, None
        self.commands, self.job_file = manual_blocks(heading)

    def set_up(self, run, rules_only=False):
        """`run` takes the words of a command, and returns its output."""
        create_provider, *create_users = self.commands
        if not rules_only:
            run(*create_provider, "--issuer", self.issuer.url)
        for words in create_users:
            if rules_only:
                role = words.index("--role")
                words = ["user", "code", *words[2:role], *words[role + 2:]]
            words = [re.sub(r"^(\w+)=123$", lambda m: f"{m[1]}={self.issuer.claims[m[1]]}", word) for word in words]
            out = run(*words)
            self.keys[words[2].split("-")[1].upper()] = re.search(r"^RAP_KEY=(\S+)$", out, re.M)[1]
            self.audience = "".join(re.findall(r"RAP_ID_TOKEN: (\S+)$", out, re.M))

    def run(self, job, **claims):
        """Runs the job whose RAP_KEY is PLAN_RULE or APPLY_RULE."""
        command = re.search(rf"(?:run|script): (rap robot .*)\n.*\n.*RAP_KEY: .*{job}_RULE", self.job_file)[1]
        variables = {"RAP_KEY": self.keys[job]}
        if "id_tokens:" in self.job_file:
            install = re.findall(r"    - (.*)\n", re.search(r"before_script:\n((?: .*\n)+)", self.job_file)[1])
            name = re.search(r"id_tokens:\n +(\w+):", self.job_file)[1]
            variables |= {"GITLAB_CI": "true", "CI_COMMIT_SHA": COMMIT, name: self.issuer.token(self.audience, **claims)}
        else:
            step = textwrap.dedent(re.search(r"run: \|\n((?: {10}.*\n)+)", self.job_file)[1])
            install = [step, 'PATH="$(tail -n 1 "$GITHUB_PATH"):$PATH"']
            variables |= {"GITHUB_PATH": f"{self.runner.checkout}/path", "GITHUB_SHA": COMMIT} | self.issuer.github_job(**claims)
        return self.runner.script("\n".join([*install, command]), variables)


def text_of(node):
    def run(*words):
        r = run_rap(node.env.rap, *words, "--data-dir", node.dir)
        expect(r.rc == OK, f"rap {' '.join(words)}", r)
        return r.out
    return run


def events(node, event_type):
    return items(node.cli("audit", "list", "--event-type", event_type))


def check_apply(a1, pipeline, team, job_name):
    pipeline.runner.commit(team)
    done = pipeline.run("APPLY")
    expect(done.returncode == OK and [t["name"] for t in items(a1.cli("team", "list"))] == [team], "main applies", done)
    details = events(a1, "policy_applied")[-1]["details"]
    expect(details["by"]["device"] == job_name and COMMIT in str(details), "the audit log names the job", details)


def check_refusals(a1, runner, github, gitlab):
    bound, unbound = {"RAP_KEY": github.keys["APPLY"]}, {"RAP_KEY": gitlab.keys["APPLY"]}
    runner.refused("claim repository_id is 999", bound | github.issuer.github_job(repository_id="999"))
    runner.refused("claim ref is refs/pull/7/merge", bound | github.issuer.github_job(ref=PULL_REQUEST["ref"]))
    for claim, value in (("pipeline_source", "parent_pipeline"), ("ref_protected", "false")):
        runner.refused(f"claim {claim} is {value}", unbound | {"RAP_ID_TOKEN": gitlab.issuer.token(gitlab.audience, **{claim: value})})
    runner.refused("for another key", bound | {"RAP_ID_TOKEN": github.issuer.issued[0]})
    runner.refused(f"audience of the OIDC token must be {gitlab.audience}",
                   unbound | {"RAP_ID_TOKEN": gitlab.issuer.token(f"rap:{uuid.uuid4()}")})
    runner.refused("already used", unbound | {"RAP_ID_TOKEN": gitlab.issuer.issued[0], "RAP_KEY": gitlab.keys["PLAN"]})
    runner.refused("token expired", bound | github.issuer.github_job(age_s=400), rc=CONFLICT)
    runner.refused("an OIDC token is required", bound, rc=NOT_FOUND)
    port, rule = re.search(r":(\d+)/#rule=(.*)\.", bound["RAP_KEY"]).groups()
    status, problem = Browser(int(port)).ask("POST", "/v1/login/job", {"rule": rule, "token": "none"})[:2]
    expect((status, problem["reason"]) == (403, "oidc_token_required"), "the address alone admits nobody", problem)
    issued = len(github.issuer.issued)
    runner.refused("does not have the root certificate", {"RAP_KEY": bound["RAP_KEY"][:-64] + "0" * 64} | github.issuer.github_job(),
                   rc=CONFLICT)
    expect(len(github.issuer.issued) == issued, "no token is requested for a server with another root")
    wait_until(lambda: any("claim" in e["details"].get("detail", "") and e["actor_id"].startswith("rule:")
                           for e in events(a1, "command_refused")), "the audit log to show why a job was refused")


def test_github_and_gitlab_jobs_apply_a_policy_as_the_manual_describes(env):
    api = f"127.0.0.1:{free_port()}"
    a1, runner = env.cluster(authorities=1, nodes=0, run_args=("--api", api)).a1, Runner(env)
    github = Pipeline(runner, PlatformIssuer(env), "GitHub Actions")
    gitlab = Pipeline(runner, PlatformIssuer(env, GITLAB_CLAIMS, "gitlab"), "GitLab CI")
    a1.ok("cluster", "update", "--factors", "required")
    for pipeline in (github, gitlab):
        pipeline.set_up(text_of(a1))
    github.issuer.failures = [503]
    jobs = ((github, PULL_REQUEST, "acme/infra run 12345678901"), (gitlab, MERGE_REQUEST, "acme/infra job 8602000001"))
    for n, (pipeline, proposal, name) in enumerate(jobs):
        runner.commit("proposed")
        done = pipeline.run("PLAN", **proposal)
        expect(done.returncode == OK and "proposed" in done.stdout, "a pull request gets a plan", done)
        check_apply(a1, pipeline, f"team{n}", name)
    expect({d["trust_state"] for d in items(a1.cli("device", "list"))} == {"revoked"}, "each job has logged out")
    shown = text_of(a1)("user", "show", "gl-apply")
    expect(all(text in shown for text in ("ref_path=refs/heads/main", jobs[1][2], gitlab.keys["APPLY"], gitlab.audience)),
           "the account's rule, with its last job and its address", shown)
    check_refusals(a1, runner, github, gitlab)

    olga = Typist(env, name="olga").log_in(a1, api, "olga", "--role", "owner")
    olga.set_password()
    a1.ok("cluster", "update", "--local-admin", "read-only")
    runner.refused("rule in RAP_KEY is unknown", {"RAP_KEY": github.keys["APPLY"]} | github.issuer.github_job(), rc=NOT_FOUND)
    github.issuer.kid = "rotated"  # The next job waits until the authority has fetched this key.

    def as_olga(*words):
        done = olga.type(PROMPT, *words)
        expect(done.rc == OK, f"rap {' '.join(words)}", done)
        return done.out
    for n, (pipeline, _, name) in enumerate(jobs):
        pipeline.set_up(as_olga, rules_only=True)
        check_apply(a1, pipeline, f"later{n}", name)


def test_the_ssh_session_of_a_job_ends_with_its_rule_or_its_lifetime(env):
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{free_port()}")).a1
    issuer, sshd, runner = PlatformIssuer(env), Sshd(env), Runner(env)
    offer(a1, "web1", a1, sshd.target, "ssh")
    a1.ok("sso", "create", "gh", "--type", "github-actions", "--issuer", issuer.url)
    terms = ("--robot", "--provider", "gh", "--claim", "repository=acme/infra")
    lasting = a1.ok("user", "create", "ci", *terms, "--grant", "web1")
    brief = a1.ok("user", "code", "ci", *terms, "--max-login", "15s")

    def open_session(rule, run_id):
        job = spawn(env, [env.client, "robot", "run", "--for", "2h", env.client, "ssh", "-i", sshd.key, "-o", "BatchMode=yes",
                          "-o", f"User={getpass.getuser()}", "web1", "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                    env=runner.environ({"RAP_KEY": rule["rap_key"]} | issuer.github_job(run_id=run_id)))
        expect(talk(job) == b"hello\n", "the job's session is open")
        return job
    first = open_session(lasting, "1")
    expect(open_session(brief, "2").wait(60) != OK, "a session closes when the rule's --max-login has passed")
    expect(talk(first) == b"hello\n", "the session of the other rule stays open")
    a1.ok("robot", "revoke", lasting["id"])
    expect(first.wait(60) != OK, "a session closes when its rule is deleted")
    wait_until(lambda: {e["details"]["device"] for e in events(a1, "access_opened")} == {"acme/infra run 1", "acme/infra run 2"},
               "the audit log to name the run of each session")
    expect([rule["id"] for rule in a1.ok("user", "show", "ci")["rules"]] == [brief["id"]], "one rule is left")
