"""Personal Unix accounts, from the first login to offboarding."""

import pathlib
import re
import urllib.parse

from account_host import AccountHost, Shell
from lib import OK, expect, free_port, items, wait_until
from oidc_profiles import PROFILES, ProfileProvider, SigningKey
from services import Person, make_key
from ssh_host import ssh

FIRST_UID = 70000


class Company:
    """A cluster whose team dev comes from an SSO provider, and has +me on the hosts with the label env=staging."""

    def __init__(self, env, hosts):
        self.env, cluster = env, env.cluster(authorities=1, nodes=2)
        self.admin, self.url = cluster.a1, f"https://127.0.0.1:{free_port()}"
        self.admin.stop()
        self.admin.start(args=("--api", self.url.removeprefix("https://")))
        self.provider = ProfileProvider(env, PROFILES["keycloak"], SigningKey(env))
        self.admin.ok("sso", "create", "corp", "--type", "keycloak", "--issuer", self.provider.issuer, "--client-id", "rap")
        self.admin.ok("team", "create", "dev", "--from", "corp", "--group", "/dev")
        self.hosts = [AccountHost(env, node).opt_in("--sudo", "on", "--groups", "adm") for node in (cluster.n1, cluster.n2)[:hosts]]
        for number, host in enumerate(self.hosts, 1):
            host.publish(self.admin, f"web{number}", "--label", "env=staging")
        self.admin.ok("grant", "create", "--name", "dev", "--team", "dev", "--label", "env=staging", "--login", "+me,+adm")

    def sign_in(self, name):
        """A laptop of the provider's user with this name."""
        person = Person(self.env, f"laptop{len(self.provider.id_tokens)}", self.admin)
        del person.environ["RAP_DATA_DIR"]
        root = self.admin.ok("trust", "show")["roots"][0]["root_id"]
        login = person.start("login", self.url, "--provider", "corp", "--root", root, text=True)
        address = next(found for line in login.stderr if (found := re.match(r"  (http\S+)$", line))).group(1)
        request = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(address).query))
        self.provider.users = {request["redirect_uri"]: name}
        said = login.communicate(self.provider.authorize(request)[1] + "\n", timeout=60)
        expect(login.returncode == OK, f"{name} signs in", said)
        return person


def output_of(done):
    expect(done.rc == OK, "the command succeeds", done)
    return done.out.strip()


def test_a_personal_account_is_created_at_the_first_login_and_locked_at_offboarding(env):
    company = Company(env, hosts=2)
    admin, (web1, web2), name = company.admin, company.hosts, "ana.lopez_rap"
    ana = company.sign_in("ana.lopez@corp.example")
    expect(name in output_of(ana.rap("ls", "ssh")) and web1.passwd(name) is None, "rap ls names the account before it exists")
    identity = f"uid={FIRST_UID}({name}) gid={FIRST_UID}({name}) groups={FIRST_UID}({name}),4(adm)"
    expect(output_of(ssh(ana, "web1", "id")) == identity and web2.passwd(name) is None, "the first login creates it on one host")

    wait_until(lambda: all(r["keyless_ssh"] == "on" for r in ana.rap("ls", "ssh", "-o", "json").json["resources"]), "the hosts' heartbeats")
    config = pathlib.Path(ana.home, "ssh_config")
    config.write_text(output_of(ana.rap("ssh-config")))
    expect(output_of(ana.run("ssh", "-F", config, "-o", "BatchMode=yes", "web2", "id")) == identity, "plain ssh finds the same UID")
    output_of(ana.rap("scp", config, "web1:notes"))
    notes = web1.path(f"/home/{name}/notes")
    expect(notes.read_text() == config.read_text() and notes.parent.stat().st_mode & 0o777 == 0o700, "scp reaches a private home")
    admin.ok("resource", "update", "web2", "--record", "must")
    output_of(ssh(ana, "web2", "echo $((6 * 7)) is recorded"))
    session, = wait_until(lambda: [s for s in items(admin.cli("session", "list", "--all")) if s["recording_node_id"]], "the recording")
    wait_until(lambda: "42 is recorded" in admin.cli("session", "watch", session["id"]).out, "its content")

    output_of(ssh(ana, "web1", "tmux -S ~/socket new-session -d"))
    expect(("tmux: server", FIRST_UID) in web1.processes(), "tmux outlives the session", web1.processes())
    admin.ok("user", "disable", "ana.lopez")
    wait_until(lambda: web1.is_locked(name) and web2.is_locked(name), "both hosts to lock the account")
    wait_until(lambda: all(uid != FIRST_UID for _, uid in web1.processes()), "her processes to end")
    admin.ok("user", "enable", "ana.lopez")
    wait_until(lambda: not web1.is_locked(name), "the account to return without a login")
    expect(notes.read_text() == config.read_text(), "her files have stayed")


def test_only_its_user_opens_a_personal_account_and_only_by_a_grant(env):
    c = env.cluster(authorities=1, nodes=2)
    host = AccountHost(env, c.n2).opt_in()
    host.publish(c.a1, "web1")
    ana, bob = (Person(env, name, c.n1).log_in(c.a1) for name in ("ana", "bob"))
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "+me")
    c.a1.ok("grant", "create", "--user", "bob", "--resource", "web1", "--login", "+me,ana_rap")
    key = make_key(f"{env.folder}/personal")
    output_of(ssh(ana, "web1", f"mkdir .ssh && echo '{pathlib.Path(key + '.pub').read_text().strip()}' >.ssh/authorized_keys"))
    expect(output_of(ssh(bob, "+me@web1")) == "bob_rap", "the other user has his own account")

    def connect_directly():
        return bob.run("ssh", "-F", "none", "-p", host.port, "-i", key, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no",
                       "-o", "UserKnownHostsFile=/dev/null", "ana_rap@127.0.0.1", "true")
    for attempt in (ssh(bob, "ana_rap@web1"), bob.rap("ssh", "ana_rap@web1", "-i", key, "-o", "BatchMode=yes", "true"), connect_directly()):
        expect(attempt.rc == 255 and "Permission denied" in attempt.err, "her account stays closed", attempt)
    shell = Shell(ana, "web1")
    expect(shell.run("id -un") == "ana_rap", "she can still log in")
    host.turn("off")
    expect(connect_directly().rc == 255 and shell.run("true") is None, "without rap.conf, the lock keeps her key from working")


def test_sso_names_of_any_form_get_distinct_personal_accounts(env):
    company = Company(env, hosts=1)
    host, = company.hosts
    before = host.path("/etc/passwd").read_text()
    names = ("root", "postgres", "-x", "山田太郎", "Иван", "محمد", "José", "0day", "ana_rap", "a b:0:0\nc", "$(touch /home/x)", "../etc",
             "l" * 120 + "a", "l" * 120 + "b")
    seen = [output_of(ssh(company.sign_in(name), "web1", "id -un; id -u; pwd")).split("\n") for name in names]
    for number, (account, uid, home) in enumerate(seen):
        expect(re.fullmatch(r"[a-z][a-z0-9._-]{0,27}_rap", account) and (int(uid), home) == (FIRST_UID + number, f"/home/{account}"),
               f"a safe account for {names[number]!r}", seen)
    expect(sorted(p.name for p in host.path("/home").iterdir()) == sorted({account for account, _, _ in seen}), "one home each", seen)
    after = host.path("/etc/passwd").read_text()
    expect(after.startswith(before) and after.count("\n") == before.count("\n") + len(names), "one new line each", after)
