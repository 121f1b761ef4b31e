"""Administration in the web console: its forms, and its long lists."""

import contextlib
import json
import os
import re
import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from api_tests import Laptop
from chromium import asked
from console_tests import MARKUP, NAME, Site
from idp_tests import Provider, Terminal, way_in
from lib import LIBC, OK, USAGE, clean_env, expect, free_port, items, need_root, run_rap, wait_until
from namespace_sockets import CLONE_NEWNET
from platform_issuer import PlatformIssuer
from scim_providers import DEACTIVATE, Scim, user as scim_user
from ssh_server_tests import Host
from upgrading import old_cluster, upgrade, wait_for_the_level

SECRET = "client-secret-Zq7"
ELEMENTS_MAX = 2500  # A row of the user list has about a dozen elements.


def files_with(text, *paths):
    return subprocess.run(["grep", "-rlF", "-D", "skip", "-e", text, *paths], capture_output=True, text=True, check=False).stdout.splitlines()


class NewSite(Site):
    """A cluster on which only `rap init` has run."""

    names = f"DNS:{NAME},IP:127.0.0.1"

    def __init__(self, env, *options):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://127.0.0.1:{self.port}"
        self.cluster = env.new_cluster()
        cert, key = self.certify()
        a1, api = self.cluster.add("a1"), f"127.0.0.1:{self.port}"
        self.init = run_rap(env.rap, "init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", "--api", api, "--data-dir", a1.dir, *options)
        expect(self.init.rc == OK, "rap init", self.init.out, self.init.err)
        a1.start(args=("--api", api, "--api-cert", cert, "--api-key", key))


@contextlib.contextmanager
def own_network():
    """Everything that starts meanwhile has a loopback interface of its own, on which sshd can take port 22."""
    need_root()
    with open("/proc/thread-self/ns/net", "rb") as own:
        expect(LIBC.unshare(CLONE_NEWNET) == 0, "a new network namespace")
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            LIBC.setns(own.fileno(), CLONE_NEWNET)


def add_host_in_browser(env, script, *sshd_options):
    """The script runs the console's command on the host web1, and writes the file "joined". This function then stands in for systemd."""
    site = NewSite(env, "--admin", "boss")
    link, = (word for word in site.init.out.split() if word.startswith(f"{site.url}/#code="))
    link, site.url = (text.replace("127.0.0.1", NAME) for text in (link, site.url))  # Passkeys need a DNS name.
    node = site.cluster.add("web1")
    os.makedirs(node.dir)
    host = Host(env, node, options=sshd_options)
    node.prefix = ["nsenter", "-t", str(host.process.pid), "-m"]
    subprocess.run([*node.prefix, "mount", "--bind", host.dir, "/etc/ssh"], check=True)
    with ThreadPoolExecutor(1) as pool:  # The node must start in this thread, because it ends with the thread that started it.
        browsing = pool.submit(site.browse, script, link=link, rap=[*node.prefix, "/mnt/rap"], port=host.port, closed=free_port(),
                               options=["--data-dir", node.dir, "--listen", node.address])
        wait_until(lambda: os.path.exists(os.path.join(env.folder, "joined")) or browsing.done(), "the join", limit=420)
        if not browsing.done():
            os.chmod(node.dir, os.stat(node.dir).st_mode | 0o011)
            node.start()
        return site.cluster.a1, browsing.result()


def test_the_console_leads_from_rap_init_to_a_shell(env):
    with own_network():
        a1, seen = add_host_in_browser(env, "first_shell", "-p", "22")
    for task, clicks in (("host", 4), ("database", 6), ("web", 6)):
        print(f"    {task}: {seen[task]}")
        expect(seen[task]["clicks"] <= clicks and seen[task]["prompts"] == 1, f"at most {clicks} clicks and one prompt", task, seen[task])
    expect(seen["command"] == "sudo rap join TOKEN --ssh", "one command on the host", seen["command"])
    expect(seen["lines"] == ["rap connect db1 -- psql -U USER", "rap connect db1"], "how to use the database", seen["lines"])
    expect(seen["progress"] == ["2 of 8 done", "6 of 8 done"], "the checklist follows the cluster", seen["progress"])
    reached = {name: [row["login"] for row in a1.get(f"/v1/resources/{name}/who")["items"]] for name in ("web1", "db1", "wiki")}
    expect(reached == {"web1": ["boss"], "db1": ["ana"], "wiki": ["boss"]}, "who has access", reached)
    token, = items(a1.cli("token", "list"))
    expect((token["max_uses"], token["used_count"], token["labels"]) == (1, 1, a1.get("/v1/resources/web1")["labels"]), "the token", token)
    events = items(a1.cli("audit", "list", "--limit", "500"))
    a1.stop()
    expect("hunter2" not in str(events) and files_with("hunter2", a1.dir, a1.log_path) == [], "the database password stays in the browser")
    actors = {e["actor_id"] for e in events if e["actor_kind"] in ("admin", "owner")}
    expect(actors == {"init", "user:boss", f"token:{token['id']}"}, "only `rap init`, the console and its token changed the cluster", actors)


def test_the_dialog_that_adds_a_host_explains_each_obstacle(env):
    with own_network():
        a1, _ = add_host_in_browser(env, "host_obstacles")
    grants = items(a1.cli("grant", "list"))
    expect([g["labels"] for g in grants] == [a1.get("/v1/resources/web1")["labels"]], "abandoned attempts leave no grant", grants)
    wait_until(lambda: a1.get("/v1/resources/web1")["check_interval_ms"] is None, "the dialog to remove its health check")


def test_rap_init_creates_an_administrator_only_on_request(env):
    c = env.new_cluster()
    plain, named = c.add("a1"), c.add("a2")
    answer = plain.ok("init", "--cluster", "demo", "--listen", plain.address, "--api", "127.0.0.1:7443")
    expect(not any(key.startswith("invite") for key in answer), "no invite code without --admin", answer)
    expect(items(plain.start().cli("user", "list")) == [], "no user without --admin")

    port = free_port()
    init = ("init", "--cluster", "demo", "--listen", named.address, "--api", f"0.0.0.0:{port}", "--factors", "required", "--admin")
    refused = named.cli(*init, "no name")
    expect(refused.rc == USAGE and "--admin must be a user name" in refused.err, "an invalid name is refused", refused)
    made = named.cli(*init, "Boss@corp.example")
    code = made.json["invite_code"]
    expect(made.json["invite_link"] == f"https://127.0.0.1:{port}/#code={code}" and code not in made.err, "the link has the advertised host", made)
    user, = items(named.start(args=("--api", f"127.0.0.1:{port}")).cli("user", "list"))
    expect((user["login"], user["roles"]) == ("boss@corp.example", ["owner"]), "the administrator", user)
    logins = [Laptop(env, name=name).rap("login", f"https://127.0.0.1:{port}", "--code", code).rc for name in ("first", "second")]
    expect(logins[0] == OK and logins[1] != OK, "the code works once", logins)
    named.stop()
    stored = [path for text in (code, code.replace("-", "")) for path in files_with(text, named.dir, named.log_path)]
    expect(stored == [], "the code is not stored", stored)


COMPARED = {
    "users": ("login", "roles", "team_names", "team_resources"),
    "teams": ("name", "members_count", "resources", "fed_by", "notify"),
    "resources": ("name", "protocol", "node_name", "target_ref", "local_allowed", "purpose", "check_interval_ms", "labels", "record",
                  "identity", "tls_verify", "sso_callbacks"),
    "grants": ("name", "subject_name", "resource_name", "ssh_logins", "approval", "record", "hours", "max_session_ms", "clipboard", "access_rules",
               "db_roles", "kube_groups", "reviewers", "protocols"),
    "vpn-connections": ("name", "network", "real_network", "node_names", "dns_servers", "dns_domains", "dns_search", "route_count", "desired_state",
                        "network6"),
    "idps": ("name", "issuer", "client_id", "local_allowed", "type", "scopes", "groups_claim", "auth_params"),
    "tokens": ("max_uses", "auto_approve", "scope_name", "scope_sources", "scope_roles", "publish_ssh", "labels", "provider", "claims", "unbound"),
}


def state_of(admin):
    state = {noun: [[row.get(key) for key in keys] for row in admin.get(f"/v1/{noun}")["items"]] for noun, keys in COMPARED.items()}
    rules = [rule for user in admin.get("/v1/users")["items"] for rule in admin.get(f"/v1/users/{user['id']}/rules")["items"]]
    state["rules"] = [[r["login"], r["claims"], r["unbound"], r["max_login_ms"], r["expires_at"] is None] for r in rules]
    return state | {"cluster": [admin.get("/v1/cluster")[key] for key in ("region", "workloads", "metadata", "recording_retention_ms", "recording_size_mib")]}


def use_forms_and_commands(env, part, *setup, use_values=None, **given):
    """Uses the forms on one cluster, and runs the commands that they showed in a shell against a second cluster.
    The clusters are compared as they are before `use_values`, which receives the site and what the dialogs showed."""
    site = Site(env)
    a1, twin = site.cluster.a1, env.new_cluster("twin").init()
    os.mkdir(os.path.join(a1.dir, "packages"))
    with open(os.path.join(a1.dir, "packages/rap-1.0-linux-amd64.deb"), "wb") as f:
        f.write(b"a package")
    for admin in (a1, twin):
        admin.stop()
        admin.environment = {"RAP_NET_SOCKET": f"{env.folder}/none"}
        admin.start()
        for command in ("user create ben", *setup):
            admin.ok(*command.split())
    code, _ = (admin.ok("user", "create", "boss", "--role", "owner")["code"] for admin in (a1, twin))
    with ThreadPoolExecutor(1) as pool:
        browsing = pool.submit(site.browse, "every_form", part=part, link=f"{site.url}/#code={code}", markup=MARKUP, **given)
        if use_values:
            with asked(env, browsing, "use-values") as shown:
                state = state_of(a1)
                use_values(site, json.loads(shown))
        seen = browsing.result()
    state = state if use_values else state_of(a1)
    for command in (command for dialog in seen["shown"].values() for command in dialog["commands"]):
        done = subprocess.run(["sh", "-c", f'rap() {{ "$RAP" --yes "$@"; }}; {command}'], capture_output=True, text=True, check=False,
                              env=clean_env() | {"RAP": env.rap, "RAP_DATA_DIR": twin.dir}, stdin=subprocess.DEVNULL, timeout=60, cwd=env.folder)
        expect(done.returncode == OK, command, done.stdout, done.stderr)
    expect(state == state_of(twin), "both clusters have the same state", state, state_of(twin))
    return a1, state, seen


def test_the_forms_for_access_do_the_same_as_the_commands_that_they_show(env):
    a1, state, seen = use_forms_and_commands(env, "access")
    expect(["db1", "ssh", "a1", "127.0.0.1:5433", True, "-1 is $HOME's `id`", None, ["env=prod"], "must"] in [r[:9] for r in state["resources"]], "the edited resource", state)
    expect(["ben", ["cluster_admin", "organization_user@acme"], ["ops"], ["db*"]] in state["users"], "the edited user", state["users"])
    expect([None, "ops", "db*", "deploy,root", True, "must", "mon-fri 08:00-18:00 Europe/Berlin", 5400000, None, None, None, None, None, "ssh,vnc"] in state["grants"],
           "the grant", state["grants"])
    expect((900000, "approved") in [(g["confirm_ms"], g["devices"]) for g in items(a1.cli("grant", "list"))] and
           "confirmation every 15m, approved devices only" in seen["texts"]["grants"], "its terms for the user's presence", seen["texts"]["grants"])
    expect(a1.get("/v1/grants/staging")["expires_at"] is None and
           ["staging", "dev", "env=prod", None, True, "try", None, 0, "in", None, "reader", "team:dev", None, "any"] in state["grants"],
           "the edited grant", state["grants"])

    expect([True, None, "/saml/acs"] in [r[9:] for r in state["resources"]], "the web application", state["resources"])
    expect("nowhere" in seen["refusal"], "the form shows the cluster's refusal", seen["refusal"])
    expect(seen["description"] == MARKUP and seen["images"] == 0, "text stays text", seen["description"])
    for name, effect in (("grant", "now covers db1"), ("grant-edit", "now covers db1"), ("resource", "The team dev gains access"),
                         ("resource-edit", "127.0.0.1:5432 → 127.0.0.1:5433"), ("resource-edit", "The team dev loses the access")):
        expect(effect in seen["shown"][name]["effects"], f"the form {name} shows its effect", seen["shown"][name])
    for page, text in seen["texts"].items():
        expect("deploy,root" in text and "on request, recording required" in text, f"the terms on the page {page}", text)
    expect("only ssh or vnc" in seen["texts"]["grants"] and "any protocol" in seen["texts"]["grants"], "the protocols", seen["texts"]["grants"])
    expect("recorded if possible" in seen["texts"]["grants"], "the two kinds of recording differ", seen["texts"])
    expect("team dev" in seen["texts"]["user"] and "team ops" in seen["texts"]["user"], "a user's page names the source of each access", seen["texts"])


def log_in_job_and_join_host(site, shown, platform):
    rap, claims = site.env.rap, {"repository": MARKUP, "run_id": "7"}
    variables = (f"{name}={value}" for name, value in platform.github_job(**claims).items())
    address = shown["service-account"]["secrets"][0].replace(NAME, "127.0.0.1")  # Only the browser resolves the name.
    job = run_rap("env", *variables, address, rap, "robot", "run", "true")
    expect(job.rc == OK, "a job logs in with the address of the rule", job)
    host, token_file = site.cluster.add("vm1"), Path(site.env.folder, "public-token")
    token_file.write_text(shown["public-token"]["secrets"][0], encoding="ascii")
    id_token = platform.token(shown["rule"]["secrets"][1], **claims)
    joined = run_rap("env", f"RAP_ID_TOKEN={id_token}", rap, *host.join_args(str(token_file), "--no-wait"), "--data-dir", host.dir)
    expect(site.cluster.request("vm1"), "a host requests to join with the public token", joined)


def deactivate_one_of_two_users(site, shown, provider):
    site.cluster.a1.ok("sso", "set", "corp", "--client-id", "rap", "--scopes", "openid profile groups", "--secret-file", "none")
    provider.has(dev1=["R&D's staff"], dev2=["R&D's staff"])
    for login in ("dev1", "dev2"):
        rc, said = Terminal(site.env, name=login).sign_in(provider, login, way_in(site))
        expect(rc == OK, f"{login} logs in", said)
    (url, old_token), (_, token) = shown["scim"]["secrets"], shown["scim-rotate"]["secrets"]
    expect(url == f"{site.url}/scim/v2/corp", "the SCIM URL", url)
    scim = Scim(site.port, "corp", token)
    scim.ok(200, "PATCH", "Users/" + scim.create("Users", scim_user(MARKUP, "dev1")), DEACTIVATE)
    Scim(site.port, "corp", old_token).ok(401, "GET", "Users")


def test_the_forms_for_the_cluster_do_the_same_as_the_commands_that_they_show(env):
    need_root()  # for the role vpn-connector
    with open(os.path.join(env.folder, "client-secret.txt"), "w", encoding="utf-8") as f:
        f.write(SECRET)
    provider, platform = Provider(env, f"https://{NAME}/"), PlatformIssuer(env)

    def use_values(site, shown):
        expect(SECRET not in str(shown) and len(files_with(SECRET, site.cluster.a1.dir)) == 1, "the client secret is stored in one file, and is not shown")
        log_in_job_and_join_host(site, shown, platform)
        provider.redirect = f"{site.url}/"
        provider.start()
        deactivate_one_of_two_users(site, shown, provider)
    a1, state, seen = use_forms_and_commands(env, "cluster", "node role add a1 vpn-connector --yes", use_values=use_values, issuer=provider.url,
                                             platform=platform.url, secret=SECRET)
    shown = seen["shown"]
    corp, gh = state["idps"]
    expect(corp == ["corp", provider.url, "rap two", True, "keycloak", "openid email", "groups", "a=1&b=2"] and gh[4] == "github-actions", "the providers", corp, gh)
    expect(state["rules"] == [["ci", ["repository_id=740112233", "workflow=deploy, or test", "workflow=deploy"], False, 5400000, True],
                              ["ci", [f"sub={MARKUP}"], True, 43200000, False]], "the rules", state["rules"])
    expect(state["cluster"][:2] == ["eu-west", "signed"] and state["cluster"][3:] == [14 * 86400000, 512], "the settings", state["cluster"])
    expect("dev" in [g[-1] for g in state["grants"]] and state["teams"][0][-1] == "mailto:dev@corp.example", "the reviewers", state)
    expect("The team dev gains access" in shown["token"]["effects"], "who can reach the hosts that the token publishes", shown["token"])
    expect(shown["token"]["secrets"][0].startswith("RAP_TOKEN=rapj1_") and
           shown["token"]["secrets"][0].endswith(a1.get("/v1/installer")["command"]), "the line that adds a host", shown["token"])
    expect(SECRET not in a1.final_log(), "the client secret is not logged")


def test_a_form_is_one_request_with_one_prompt(env):
    site = Site(env)
    a1 = site.cluster.a1
    for command in ("user create ana", "user create ben", "user create cy", "user create leaver", "resource create web1 --node a1 --protocol ssh"):
        a1.ok(*command.split())
    code = a1.ok("user", "create", "boss", "--role", "owner")["code"]
    with ThreadPoolExecutor(1) as pool:
        browsing = pool.submit(site.browse, "one_prompt", axe="desktop", link=f"{site.url}/#code={code}")
        with asked(env, browsing, "remove-leaver"):
            a1.ok("user", "remove", "leaver", "--reason", "left", "--yes")
        for name in ("kim", "lou"):
            with asked(env, browsing, f"log-in-{name}") as link:
                Laptop(env, name=name).ok("login", f"https://127.0.0.1:{site.port}", "--code", link.partition("#code=")[2])
        seen = browsing.result()
    counts = {name: (task["clicks"], task["prompts"], task["confirmed"]) for name, task in seen["counts"].items()}
    print(f"    clicks, prompts and confirmed requests: {counts}")
    expect(counts["password"] == counts["passkey"] == (3, 1, 1), "a team with three members takes one prompt", counts)
    expect(counts["invite"] == (5, 1, 1), "eight users with a team and a role take one form and one prompt", counts)
    expect(counts["refused"][1:] == counts["revoke"][1:] == (0, 0), "a known refusal and a revocation need no prompt", counts)
    eight = ["dee@corp.example", "eli@corp.example", "fay", "gus", "hal@corp.example", "ivy@corp.example", "jo", "kim"]
    users = {u["login"]: (u["roles"], u["team_names"]) for u in items(a1.cli("user", "list"))}
    expect(seen["invited"] == eight and all(users[login] == (["auditor"], ["ops"]) for login in eight), "the invited users", seen["invited"], users)
    teams = {t["name"]: t["members_count"] for t in items(a1.cli("team", "list"))}
    expect(teams == {"dev": 3, "keys": 1, "ops": 11}, "a form whose last step is refused changes nothing", teams)
    by = [e["details"]["by"]["confirmed_by"] for e in items(a1.cli("audit", "list", "--event-type", "team_joined"))]
    expect(by == ["password"] * 4 + ["passkey"] * 12, "the audit log names each factor", by)


def test_a_refusal_stands_beside_its_field_in_the_words_of_the_form(env):
    need_root()  # for the role vpn-connector
    site = Site(env, nodes=1)
    a1 = site.cluster.a1
    a1.stop()
    a1.environment = {"RAP_NET_SOCKET": f"{env.folder}/none"}
    a1.start()
    for command in ("user create ben", "team create dev", "team add dev ben", "resource create web1 --node a1 --protocol ssh",
                    "grant create --user ben --resource web1", "grant create --team dev --resource web* --login deploy", "node role add a1 vpn-connector --yes"):
        a1.ok(*command.split())
    code = a1.ok("user", "create", "boss", "--role", "owner")["code"]
    refusals = site.browse("form_errors", link=f"{site.url}/#code={code}")["refusals"]
    wrong = [r for r in refusals if r["field"] != r["expected"] or re.search(r"--[a-z]|\brap [a-z]|[a-z]_(?!keys)[a-z]", r["text"])]
    expect(refusals and not wrong, "the focused field shows the error, without an option, a command or an API name", *wrong)


def test_an_alert_leads_to_the_review_of_an_upgraded_grant(env):
    c = old_cluster(env, "81deef378", authorities=1, nodes=0)
    a1 = c.a1
    for command in ("user create ana", "resource create web1 --node a1 --protocol ssh --label env=prod",
                    "resource create cache --node a1 --protocol redis --label env=prod",
                    "grant create --user ana --name deploy --label env=prod --login deploy", "grant create --user ana --name app --resource * --db-role app"):
        a1.ok(*command.split())
    upgrade(a1)
    wait_for_the_level(a1)
    site = Site(env, cluster=c)
    wait_until(lambda: [a["kind"] for a in items(a1.cli("alert", "list"))].count("grant_opens_more") == 2, "an alert for each grant", limit=120)
    code = a1.ok("user", "create", "boss", "--role", "owner")["code"]
    seen = site.browse("grant_review", link=f"{site.url}/#code={code}")
    expect("no longer opens cache" in seen["narrowed"] and "now covers web1" in seen["narrowed"], "the preview", seen["narrowed"])
    grants = {g["name"]: (g["protocols"], g["unreviewed"]) for g in items(a1.cli("grant", "list"))}
    expect(grants == {"deploy": (None, False), "app": ("unrestricted", False)}, "one grant is narrowed, and the other is kept", grants)


def test_forms_offer_only_what_the_user_may_do(env):
    """The local admin socket is read-only, because an invite code then has another hash."""
    site = Site(env)
    a1 = site.cluster.a1
    for command in ("pool create office", "pool add office a1", "pool set office --org acme --targets 10.1.0.0/16", "team create dev", "token create"):
        a1.ok(*command.split())
    owner = Laptop(env).log_in(a1, f"127.0.0.1:{site.port}", "root", "--role", "owner")
    a1.ok("cluster", "update", "--local-admin", "read-only")
    tenant, auditor = (f"{site.url}/#code={owner.ok('user', 'create', *words.split())['code']}"
                       for words in ("boss --role organization_admin --organization acme", "eye --role auditor"))
    pages = {"people": "Users", "people/ana": "ana", "devices": "Devices", "teams": "Teams", "teams/dev": "dev", "grants": "Grants", "tokens": "Join tokens",
             "resources": "Resources", "resources/crm": "acme/crm", "networks": "Subnets", "sso": "Single sign-on", "settings": "Settings"}
    seen = site.browse("form_rights", tenant=tenant, auditor=auditor, pages=pages)
    offered = seen["offered"]
    expect(seen["buttons"] == [] and offered.pop("subnets") == 0, "no button for a change that the user may not make", seen)
    text = "\n".join(offered.values())
    forbidden = [word for word in ("cluster_admin", "auditor", "Team", "Serving node", "Credential", "Health check") if word in text]
    expect(not forbidden and "organization_admin" in text, "the fields of an organization administrator", forbidden, offered)
    crm, ana = a1.get("/v1/resources/crm"), a1.get("/v1/users/ana")
    expect((crm["target_ref"], crm["purpose"], crm["self_service"]) == ("10.1.4.8:443", "Customers", True), "the resource", crm)
    expect((ana["roles"], ana["resources"]) == (["organization_admin@acme", "organization_user@acme"], ["crm"]), "the user", ana)
    granted, = items(a1.cli("audit", "list", "--event-type", "grant_created"))
    expect(granted["details"]["by"].get("confirmed_by") == "passkey", "the form asked for step-up authentication", granted)
    login = Laptop(env, name="ana").rap("login", f"https://127.0.0.1:{site.port}", *shlex.split(seen["login"])[-2:])
    expect(login.rc == OK, "the invite code works", login)


def create_all(authority, path, bodies):
    for start in range(0, len(bodies), 125):
        status, answer = authority.api("POST", "/v1/batch", {"requests": [{"method": "POST", "path": path, "body": body}
                                                                          for body in bodies[start:start + 125]]}, timeout=60)[:2]
        expect(status == 200, f"a batch for {path}", answer)


def test_a_long_list_is_scrolled_and_searched_with_few_elements(env):
    """The same cluster and browser then sort, filter and change 1,000 resources."""
    site = Site(env)
    a1, users = site.cluster.a1, 10000 if env.long else 1100
    code = a1.ok("user", "create", "boss", "--role", "cluster_admin")["code"]
    create_all(a1, "/v1/users", [{"name": f"user-{i:05}", "code_hash": f"{i:064x}"} for i in range(1, users)])
    resources = [(f"web{i}", "ssh", ["env=prod" if i < 3 else "env=production"]) for i in range(69)] + [(f"app{i}", "tcp", []) for i in range(927, 0, -1)]
    resources += [(name, protocol, ["tier=data"]) for name, protocol in (("web70", "ssh"), ("db10", "postgres"), ("db2", "postgres"), ("db1", "postgres"))]
    create_all(a1, "/v1/resources", [{"name": name, "node": "a1", "protocol": protocol, "labels": labels} for name, protocol, labels in resources])
    for grant in ("boss --resource web*", "boss --resource db1", "boss --resource db2 --reviewers admins", "user-00001 --resource app197",
                  "user-00002 --label env=staging"):
        a1.ok("grant", "create", "--user", *grant.split())
    last = f"user-{users - 1:05}"
    seen = site.browse("long_list", link=f"{site.url}/#code={code}", users=users, last=last)
    views = seen["views"]
    expect(all(len(rows) > 10 and rows == list(range(rows[0], rows[0] + len(rows))) for rows in views), "each view has consecutive rows", views)
    expect(abs(views[2][0] - users / 2) < users / 10 and views[-1][0] == 2, "the scroll position selects the rows", views)
    expect(last in seen["result"], "the search finds the last user", seen["result"])
    expect(seen["cards"] == [60, 72, 3, 1], "My services shows a part, all, one label, and one search result", seen["cards"])
    expect(0 < seen["elements"] <= ELEMENTS_MAX, "the page stays small", seen["elements"])

    lists = seen["lists"]
    expect(lists["first"] == [f"app{i}" for i in range(1, 13)], "the first page is in natural order", lists["first"])
    expect(lists["unknown"] == 0 and "Status" in lists["headers"] and "Description" not in lists["headers"], "no unknown status and no empty column", lists)
    expect((lists["sort"], lists["filter"], lists["label"]) == ([1, 0], [2, 0], [5, 1]), "the clicks and prompts", lists)
    expect((lists["reloaded"], lists["sorted"]) == (["db1", "db2", "db10", "web70"], "Protocol"), "the order and the filter survive a reload", lists)
    expect(lists["connect"] == ["Connect", "Request access", "Grant access", "Connect"] and lists["terminal"] == "terminal#web70" and
           lists["command"] == "rap connect db1", "each row offers what the user's own access allows", lists)
    ten = ["app19", *(f"app{i}" for i in range(190, 199))]
    expect("user-00002 gains access" in lists["effects"] and lists["results"] == [f"{name} labelled" for name in ten], "the preview and the results", lists)
    expect([r["name"] for r in items(a1.cli("resource", "list", "--label", "env=staging"))] == ten, "exactly the selected resources have the label")
    expect([line.split()[-1] for line in lists["granted"]] == ["granted", "unchanged", "granted"] and
           sorted(a1.get("/v1/users/user-00001")["resources"]) == ["app196", "app197", "app198"], "the refused row was left out", lists["granted"])
    expect("at most 200 users" in lists["tooMany"] and "Remove" not in lists["tooMany"], "a selection above the limit says so", lists["tooMany"])
    expect(lists["needsConsent"] and a1.get("/v1/users?limit=1")["total"] == users - 10, "the selected users were removed after consent", lists)


def test_each_bulk_action_changes_the_selected_rows(env):
    site = Site(env)
    a1 = site.cluster.a1
    code = a1.ok("user", "create", "boss", "--role", "cluster_admin")["code"]
    for name in ("dev1", "dev2"):
        Laptop(env, name=name).log_in(a1, f"127.0.0.1:{site.port}", name)
    for command in ("team create ops", "team create old1", "team create old2", "token create", "token create",
                    "resource create web1 --node a1 --protocol ssh --label env=prod", "resource create win1 --node a1 --protocol rdp --label env=prod",
                    "resource create db1 --node a1 --protocol postgres", "resource create wiki --node a1 --protocol http",
                    "grant create --team ops --label env=prod", "grant create --user boss --resource web1", "user disable dev2"):
        a1.ok(*command.split())
    users = ("people?q=dev", "Users")
    actions = [  # The address, the table, the action, the fields, the confirming button, and a text of the preview.
        (*users, "Add to a team", {"Team": "ops"}, "Add 2 users to a team", "joins the team ops"),
        (*users, "Grant access", {"Resource": "db1"}, "Grant access to 2 users", "dev2 gets access to db1"),
        (*users, "Disable", {}, "Disable 1 user", "dev2 The user is already disabled"),
        (*users, "Enable", {"Reason": "back"}, "Enable 2 users", "dev1 regains access"),
        ("resources?label=env", "Resources", "Labels", {"Labels to remove": "env"}, "Label 2 resources", "The team ops loses the access"),
        ("people", "Users", "Disable", {}, "Disable 2 users", "boss A selection cannot change your own account"),
        ("people", "Users", "Enable", {"Reason": "back"}, "Enable 2 users", "boss The user is already active"),
        ("grants?q=db1", "Grants", "Revoke", None, "Revoke 2 grants", "dev1 loses the access to db1"),
        ("devices?q=dev1", "Devices", "Revoke", {}, "Revoke 1 device", "key is no longer accepted"),
        ("tokens", "Valid join tokens", "Revoke", None, "Revoke 2 tokens", "No host can use"),
        ("teams?q=old", "Teams", "Delete", None, "Delete 2 teams", "cannot be undone"),
        ("resources", "Resources", "Delete", None, "Delete 4 resources", "web1 Access ends for boss"),
    ]
    seen = site.browse("bulk", link=f"{site.url}/#code={code}", actions=actions)
    expect(all(action[-1] in preview for action, preview in zip(actions, seen["previews"], strict=True)), "the previews", seen["previews"])
    dev1 = a1.get("/v1/users/dev1")
    expect((dev1["status"], dev1["team_names"], dev1["resources"]) == ("active", ["ops"], []), "the user", dev1)
    expect([t["name"] for t in items(a1.cli("team", "list"))] == ["ops"] and a1.get("/v1/resources")["total"] == 0, "the teams and resources were deleted")
    expect([d["login"] for d in items(a1.cli("device", "list", "--status", "revoked"))] == ["dev1"], "only the selected device was revoked")
    tokens = items(a1.cli("token", "list"))
    expect([t["revoked_at"] is not None for t in tokens if t["used_count"] == 0] == [True, True], "the valid tokens were revoked", tokens)


def test_overview_follows_the_single_points_of_failure(env):
    site = Site(env, authorities=3, nodes=1, run_args=("--agent-heartbeat", "500ms"))
    c, a1 = site.cluster, site.cluster.a1
    c.settle()
    a1.ok("node", "role", "add", "n1", "relay-node")
    a1.ok("pool", "create", "edge")
    a1.ok("pool", "add", "edge", "n1")
    for name, *server in (("files", "--pool", "edge"), ("wiki", "--node", "a2"), ("db", "--node", "a3")):
        a1.ok("resource", "create", name, *server, "--protocol", "tcp", "--target", "192.0.2.7:5432")
    link = f"{site.url}/#code={a1.ok('user', 'create', 'eva', '--role', 'auditor')['code']}"
    with ThreadPoolExecutor(1) as pool:
        browsing = pool.submit(site.browse, "single_points", link=link)
        with asked(env, browsing, "remedy"):
            a1.ok("node", "role", "add", "a3", "relay-node")
            a1.ok("pool", "add", "edge", "a3")
            for name in ("wiki", "db"):
                a1.ok("resource", "set", name, "--pool", "edge")
            c.a2.stop()
            c.a2.start(args=("--api", f"127.0.0.2:{site.port}", "--api-cert", site.cert, "--api-key", site.key))
        with asked(env, browsing, "failure"):
            c.a3.kill9()
        browsing.result()
