"""The label and wildcard grants of release 81deef378, which open more than their accounts suggest, and every user's access."""

import contextlib
import json
import os
import time
import urllib.parse

from lib import LIMIT, OK, UnixConnection, expect, wait_until
from pg import binary
from services import Person
from ssh_host import ssh
from upgrading import Feature, all_items, reaches
from upgrading_access import PersonalAccounts
from upgrading_proxies import KubernetesGroups, PostgresDatabase


class BroadGrants(Feature):
    """Each entry of TERMS has two users. The grants of NAME-label select env=prod, and those of NAME-all select every resource.

    The release's grant opens each resource that it selects, whatever its account options."""

    TERMS = {"plain": [()],
             "deploy": [("--login", "deploy")],
             "root": [("--login", "root", "--db-role", "none")],
             "reader": [("--db-role", "reader")],
             "viewer": [("--kube-group", "viewers")],
             "adm": [("--login", "+adm")],
             "sudo": [("--login", "+sudo")],
             "reviewed": [("--login", "deploy", "--reviewers", "sre")],
             "mixed": [("--login", "+me", "--reviewers", "sre"), ("--login", "+adm")]}
    SELECTORS = {"label": ("--label", "env=prod"), "all": ("--resource", "*")}
    # Without an injected credential, the serving node only passes the bytes on, so an echo can stand in for each server.
    PASSED_ON = {"queue": "tcp", "site": "http", "cache": "redis", "legacy": "postgres"}
    CONNECTIONS = (("deploy-label", "cache"), ("adm-label", "site"), ("root-all", "legacy"), ("reader-all", "queue"))

    def __init__(self, d):
        super().__init__(d)
        a1, self.kube = self.c.a1, d.feature(KubernetesGroups)
        for name, protocol in self.PASSED_ON.items():
            d.offer(name, d.orders.target, protocol)
        d.keep_secret("reports", b"app:two\nreader:one\n")
        d.offer("reports", f"127.0.0.1:{d.feature(PostgresDatabase).server.port}", "postgres", "--credential", "file:reports")
        a1.ok("resource", "set", "reports", "--check", "10s")
        for name in (*self.PASSED_ON, "reports", "web1", "kube", "dual"):
            a1.ok("resource", "label", name, "env=prod")
        d.feature(PersonalAccounts).host.ok("useradd", "-m", "-p", "*", "deploy")
        self.users = {name: Person(self.env, name, self.c.n1).log_in(a1)
                      for name in (*dict(self.CONNECTIONS), "viewer-label", "reviewed-label")}
        for kind, grants in self.TERMS.items():
            for scope, selector in self.SELECTORS.items():
                if (name := f"{kind}-{scope}") not in self.users:
                    a1.ok("user", "create", name)
                for number, terms in enumerate(grants, 1):
                    a1.ok("grant", "create", "--name", f"{name}-{number}", "--user", name, *selector, *terms)
        self.expect_access()

    def open_sessions(self):
        return {f"the session of {name} to {resource}": self.users[name].start("connect", resource, "--stdio")
                for name, resource in self.CONNECTIONS}

    def role_of(self, name, role):
        return self.users[name].rap("connect", "reports", "--", binary("psql"), "-XAtw", "-U", role, "-d", "postgres",
                                    "-c", "SELECT current_user")

    def expect_access(self):
        for name, resource in self.CONNECTIONS:
            expect(reaches(self.users[name], resource), f"{name} reaches {resource}")
        expect(not reaches(self.users["reviewed-label"], "cache"), "a grant with reviewers opens nothing without an approval")
        expect((r := ssh(self.users["deploy-label"], "deploy@web1")).out == "deploy\n", "--login opens its Unix account", r)
        expect((r := self.role_of("reader-all", "reader")).out == "reader\n", "--db-role opens its role", r)
        expect((r := self.role_of("root-all", "app")).rc != OK and not r.out, "--db-role none opens no role", r)

    def expect_changes(self, via):
        self.kube.has_group("viewers", self.users["viewer-label"])
        explained = via.ok("access", "explain", "reader-all", "reader@reports")
        expect(explained["connection"] == "works", "the serving node checks the role's login", explained)
        wait_until(lambda: via.ok("resource", "show", "reports")["health"] == "healthy", "the health check to log in")
        via.ok("grant", "set", "deploy-label-1", "--max-session", "4h")
        for resource in self.PASSED_ON:
            expect(reaches(self.users["deploy-label"], resource), f"a new session limit leaves {resource} open")
        via.ok("grant", "delete", "deploy-label-1", "--yes")
        wait_until(lambda: not reaches(self.users["deploy-label"], "cache"), "the deleted grant to end the access")
        self.expect_review(via)

    def expect_review(self, via):
        stored = {grant["name"]: grant["protocols"] for grant in all_items(via, "grant")}
        for name, protocols in (("plain-all-1", None), ("deploy-all-1", "any"), ("root-all-1", "unrestricted")):
            expect(stored[name] == protocols, f"the upgrade gives {name} the protocols {protocols}", stored)

        def alerted():
            return {alert["title"].split()[1] for alert in via.get("/v1/alerts?status=open")["items"] if alert["kind"] == "grant_opens_more"}

        wait_until(lambda: alerted() >= {"deploy-all-1", "root-all-1", "adm-label-1"}, "an alert for each grant that opens more")
        expect("plain-all-1" not in alerted(), "a grant without account options has no alert")
        via.ok("grant", "set", "adm-label-1", "--unset", "protocol")
        via.ok("grant", "set", "root-all-1", "--protocol", "unrestricted")
        wait_until(lambda: not alerted() & {"root-all-1", "adm-label-1"}, "the decisions to end their alerts")
        expect("deploy-all-1" in alerted(), "the other alerts stay")
        wait_until(lambda: not reaches(self.users["adm-label"], "site"), "the narrowed grant to open nothing")
        expect(reaches(self.users["root-all"], "legacy"), "the kept grant opens what it did")


class AccessMatrix(Feature):
    """What `rap access explain` answers for every user, resource and account. This feature must be created last.

    All answers are for one fixed time, so that schedules do not change them."""

    ACCOUNTS = {"ssh": ("deploy", "root", "daemon", "+me", "+adm", "+sudo"),
                "postgres": ("deploy", "root", "reader", "app"),
                "kubernetes": ("deploy", "root", "viewers")}
    FIELDS = ("verdict", "reason", "resource_verdict", "accounts", "unix_account", "until", "confirmations")
    TERMS = ("state", "accounts", "access_rules", "hours", "expires_at", "max_session", "record", "clipboard", "wireguard",
             "reviewers", "devices", "confirm_ms")

    def __init__(self, d):
        super().__init__(d)
        a1, self.at = self.c.a1, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 60))
        targets = [(resource["name"], account) for resource in all_items(a1, "resource") for account in ("", *self.accounts_of(resource))]
        self.questions = [(user["login"], *target) for user in all_items(a1, "user") for target in targets]
        self.before = self.answers(a1)
        for question, verdict in ((("sudo-label", "dual", ""), "allow"), (("mixed-all", "cache", ""), "allow"),
                                  (("reviewed-all", "cache", ""), "request"), (("bob", "cache", ""), "deny"),
                                  (("deploy-all", "web1", "deploy"), "allow"), (("deploy-all", "web1", "root"), "deny")):
            expect(self.before[question]["verdict"] == verdict, f"the release answers {verdict} for {question}", self.before[question])

    def accounts_of(self, resource):
        """A database or Kubernetes cluster has accounts only with an injected credential."""
        has_accounts = resource["protocol"] == "ssh" or resource["credential_ref"]
        return self.ACCOUNTS[resource["protocol"]] if has_accounts else ()

    def ask(self, connection, user, resource, account):
        query = {"user": user, "resource": resource, "at": self.at, "probe": "false", "stale": "true"}
        connection.request("GET", "/v1/access-explanation?" + urllib.parse.urlencode(query | ({"account": account} if account else {})))
        response = connection.getresponse()
        answer = json.load(response)
        expect(response.status == 200, f"an explanation for {user} and {account}@{resource}", answer)
        terms = {(grant["id"], term): grant.get(term) for grant in answer["grants"] for term in self.TERMS}
        return {field: answer.get(field) for field in self.FIELDS} | terms

    def answers(self, via):
        """The authority answers from its own state, also if another version leads."""
        with contextlib.closing(UnixConnection(os.path.join(via.dir, "rap.sock"), LIMIT)) as connection:
            return {question: self.ask(connection, *question) for question in self.questions}

    def expect_unchanged(self, via):
        changes = [(question, {key: (was.get(key), now.get(key)) for key in was | now if was.get(key) != now.get(key)})
                   for question, now in self.answers(via).items() if now != (was := self.before[question])]
        expect(not changes, f"{via.name} changes none of {len(self.questions)} answers, but changes {len(changes)}", *changes[:10])

    def expect_sessions(self, upgraded):
        if upgraded in (self.c.authorities() if self.env.long else [self.c.a1]):
            self.expect_unchanged(upgraded)

    def expect_changes(self, via):
        """The other features change the grants."""
