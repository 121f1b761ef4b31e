"""The kinds of identities and rights that the releases 76be9ee4 and 81deef378 introduced, for the upgrade tests."""

import pathlib
import re

from lib import DENIED, OK, expect, items, run_rap, wait_until
from oidc_profiles import SigningKey
from platform_issuer import GITLAB_CLAIMS, PlatformIssuer
from scim_providers import DEACTIVATE, Directory, patch
from services import Person
from upgrading import Feature, has_alert, reaches
from wireguard_user import DeviceOwner


class CiJobs(Feature):
    """A GitHub job's token is bound to its key. A GitLab job's token is not, so the cluster remembers its use."""

    def __init__(self, d):
        super().__init__(d)
        self.github, self.gitlab = PlatformIssuer(self.env, name="github"), PlatformIssuer(self.env, GITLAB_CLAIMS, "gitlab")
        self.runner = Person(self.env, "runner", self.c.n1)
        del self.runner.environ["RAP_DATA_DIR"]
        self.github_key = self.create_rule("gh", "github-actions", self.github, "repository_id")
        self.gitlab_key = self.create_rule("gl", "gitlab-ci", self.gitlab, "project_id", "--unbound", "--max-login", "1h")
        self.audience = f"rap:{self.c.a1.status()['cluster_id']}"
        self.used_token = self.gitlab.token(self.audience, life_s=3600)
        expect((r := self.job(self.gitlab_key, RAP_ID_TOKEN=self.used_token)).rc == OK, "a GitLab job logs in", r)

    def create_rule(self, name, kind, issuer, claim, *more):
        a1 = self.c.a1
        a1.ok("sso", "create", name, "--type", kind, "--issuer", issuer.url)
        r = run_rap(a1.rap, "user", "create", f"{name}-job", "--robot", "--provider", name, "--claim",
                    f"{claim}={issuer.claims[claim]}", *more, "--data-dir", a1.dir)
        expect(r.rc == OK, "the rule is created", r)
        # The build of the release has no web console, so the key has a placeholder for the address.
        return f"https://{self.d.apis[0]}/" + re.search(r"^RAP_KEY=\S+/(#rule=\S+)$", r.out, re.M)[1]

    def job(self, key, **variables):
        return self.runner.rap("robot", "run", "true", RAP_KEY=key, **variables)

    def expect_access(self):
        r = self.job(self.gitlab_key, RAP_ID_TOKEN=self.used_token)
        expect(r.rc == DENIED and "already used" in r.err, "a token that the release accepted admits no second job", r)

    def expect_changes(self, via):
        expect((r := self.job(self.github_key, **self.github.github_job())).rc == OK, "a GitHub job logs in", r)
        expect((r := self.job(self.gitlab_key, RAP_ID_TOKEN=self.gitlab.token(self.audience))).rc == OK, "a GitLab job logs in", r)
        r = self.job(self.github_key, **self.github.github_job(repository_id="999"))
        expect(r.rc == DENIED and "repository_id" in r.err, "the rule refuses another repository", r)
        via.ok("robot", "revoke", re.search(r"#rule=(.*)\.", self.github_key)[1], "--yes")
        wait_until(lambda: self.job(self.github_key, **self.github.github_job()).rc != OK, "the deleted rule to admit no job")


class PublicJoinToken(Feature):
    """The host vm1 has joined with the OIDC token of its platform, and waits for approval."""

    SUBJECT = "107517467455664443765"

    def __init__(self, d):
        super().__init__(d)
        self.issuer, self.hosts = PlatformIssuer(self.env, {"sub": self.SUBJECT}, "cloud"), self.env.new_cluster("cloud")
        self.c.a1.ok("sso", "create", "cloud", "--type", "platform", "--issuer", self.issuer.url)
        self.file, _ = self.c.token("--provider", "cloud", "--claim", f"sub={self.SUBJECT}", "--unbound")
        expect((r := self.join("vm1")).rc == OK, "a host joins with the public token", r)

    def join(self, name, file=None, **claims):
        host, token = self.hosts.add(name), self.issuer.token(f"rap:{self.c.a1.status()['cluster_id']}", **claims)
        return run_rap("env", f"RAP_ID_TOKEN={token}", host.rap, *host.join_args(file or self.file, "--no-wait"), "--data-dir", host.dir)

    def expect_access(self):
        expect((request := self.c.pending("vm1"))["oidc_identity"] == self.SUBJECT, "the request names its subject", request)

    def expect_changes(self, via):
        self.c.approve(self.c.pending("vm1", via), via)
        vm1 = self.hosts.vm1
        vm1.rap = self.env.rap
        vm1.ok(*vm1.join_args(self.file))
        expect((r := self.join("vm2")).rc == OK, "another host joins with the public token", r)
        expect((r := self.join("vm3", sub="another")).rc == DENIED, "the rule refuses another subject", r)


class RevokedHost(Feature):
    """The host vm5 was revoked. vm6 has the same OIDC subject, so it waits although its token approves hosts automatically."""

    SUBJECT = "revoked-subject"

    def __init__(self, d):
        super().__init__(d)
        self.platform = d.feature(PublicJoinToken)
        self.file, _ = self.c.token("--provider", "cloud", "--claim", f"sub={self.SUBJECT}", "--unbound", "--auto-approve")
        self.join("vm5")
        wait_until(lambda: self.c.a1.ok("node", "revoke", "vm5", "--reason", "compromised", "--yes"), "vm5 to be a member")
        self.join("vm6")

    def join(self, name):
        expect((r := self.platform.join(name, self.file, sub=self.SUBJECT)).rc == OK, f"{name} asks to join", r)

    def expect_waiting(self, name):
        expect((request := self.c.pending(name))["revoked_node_name"] == "vm5", "the request names the revoked host", request)

    def expect_access(self):
        self.expect_waiting("vm6")

    def expect_changes(self, via):
        self.join("vm7")
        self.expect_waiting("vm7")


class RefusedScimRequest(Feature):
    """The cluster has refused Okta's change of a user."""

    def __init__(self, d):
        super().__init__(d)
        self.okta = Directory(self.env, self.c.a1, "okta", SigningKey(self.env, "okta"))
        scim = self.okta.scim(d.api_port)
        self.path = self.okta.provision(scim, "ruth")
        scim.ok(400, "PATCH", self.path, patch({"op": "replace", "path": "active.value", "value": False}))
        self.expect_access()

    def expect_access(self):
        wait_until(lambda: has_alert(self.c.a1, "scim_requests_refused"), "the alert about the refused request")

    def expect_changes(self, via):
        self.okta.scim(self.d.api_port).ok(200, "PATCH", self.path, DEACTIVATE)
        wait_until(lambda: not has_alert(via, "scim_requests_refused"), "an accepted request to end the alert")


class TrustedDevice(Feature):
    """The device is exempt from step-up authentication for the privileges that its user had at the time."""

    def __init__(self, d):
        super().__init__(d)
        a1 = self.c.a1
        self.laptop = DeviceOwner(self.env, name="tess").enrol(d.apis[0], a1.ok("user", "create", "tess", "--role", "cluster_admin")["code"])
        expect(not self.creates_user("unconfirmed"), "a new device needs step-up authentication")
        device, = items(a1.cli("device", "list", "--user", "tess"))
        a1.ok("device", "accredit", device["id"], "--yes")

    def creates_user(self, name):
        return self.laptop.rap("user", "create", name, "--no-input").rc == OK

    def expect_changes(self, via):
        expect(self.creates_user("by-tess"), "the trusted device needs no step-up authentication")
        via.ok("user", "role", "add", "tess", "platform_admin", "--yes")
        self.c.settle()
        expect(not self.creates_user("by-the-promoted"), "a new privilege ends the exemption")


class PrunedUser(Feature):
    """A policy has released Ivan and removed him from its team, of which an administrator had made him a member."""

    EMPTY = "version: 1\npolicy: staff\nteams: {support: {}}\n"
    WITH_USER = "version: 1\npolicy: staff\nusers: {ivan: {}}\nteams: {support: {members: [ivan]}}\n"

    def __init__(self, d):
        super().__init__(d)
        a1 = self.c.a1
        a1.ok("team", "create", "oncall")
        self.apply(a1, self.WITH_USER)
        a1.ok("team", "add", "oncall", "ivan")
        self.apply(a1, self.EMPTY)

    def apply(self, via, text):
        file = pathlib.Path(self.env.folder, "staff.yaml")
        file.write_text(text, encoding="ascii")
        via.ok("apply", file, "--prune", "--yes")

    @staticmethod
    def is_on_call(via):
        return "ivan" in str(via.ok("team", "show", "oncall"))

    def expect_access(self):
        expect(not self.is_on_call(self.c.a1), "the pruned user is in no team")

    def expect_changes(self, via):
        self.apply(via, self.WITH_USER)
        expect(self.is_on_call(via), "the revert needs no --adopt, and restores the user's team")


class AwaitedApproval(Feature):
    """Abe's connection has created an access request, which stores the terms of his grant."""

    def __init__(self, d):
        super().__init__(d)
        self.abe = Person(self.env, "abe", self.c.n1).log_in(self.c.a1)
        self.c.a1.ok("grant", "create", "--user", "abe", "--resource", "orders", "--reviewers", "admins", "--clipboard", "in")
        waiting = self.abe.start("connect", "orders", "--stdio")
        self.request, = wait_until(lambda: items(self.abe.rap("access", "list", "-o", "json")), "the access request")
        waiting.kill()

    def expect_changes(self, via):
        via.ok("access", "approve", self.request["id"])
        wait_until(lambda: reaches(self.abe, "orders"), "the approval to give access")


class TimeZones(Feature):
    """Zoe's schedule is always open. Yara's follows the daylight saving time of Berlin."""

    def __init__(self, d):
        super().__init__(d)
        a1 = self.c.a1
        self.zoe = Person(self.env, "zoe", self.c.n1).log_in(a1)
        a1.ok("grant", "create", "--user", "zoe", "--resource", "orders", "--hours", "00:00-24:00 Europe/Berlin", "--for", "1d")
        expect(reaches(self.zoe, "orders"), "the user gets a lease that ends with the grant")
        a1.ok("user", "create", "yara")
        self.grant = a1.ok("grant", "create", "--user", "yara", "--resource", "orders", "--hours", "08:00-18:00 Europe/Berlin")

    @staticmethod
    def verdicts(via):
        """For 06:30 UTC, in winter and in summer."""
        return [via.ok("access", "explain", "yara", "orders", "--at", f"2040-{month}-15T06:30:00Z")["verdict"] for month in ("01", "07")]

    def expect_access(self):
        expect(reaches(self.zoe, "orders"), "a schedule with a time zone gives access")
        expect((seen := self.verdicts(self.c.a1)) == ["deny", "allow"], "the schedule follows its zone", seen)

    def expect_changes(self, via):
        via.ok("grant", "set", self.grant["id"], "--hours", "17:00-18:00 Australia/Sydney")
        expect((seen := self.verdicts(via)) == ["allow", "deny"], "the schedule follows its new zone", seen)
