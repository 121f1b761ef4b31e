"""The first tasks of the guides for users, SSO, SCIM, MFA, offboarding, service accounts and organizations."""

import http.server
import json
import re
import ssl
import threading
import urllib.parse
from pathlib import Path
from types import SimpleNamespace

from hosts import expect, items, wait_until
from drill_targets import entered
from lib import DENIED
from logins import totp
from manual_examples import CA_BUNDLE
from manual_guides import guide
from manual_reader import ADMIN, actor_of
from oidc_profiles import Profile, ProfileProvider, SigningKey
from services import make_certificate

CLEO, DAN, OLGA = (actor_of(name, True) for name in ("cleo", "dan", "olga"))
PROVIDER_NAME = "login.corp.example"
JANE_SUBJECT = b"jane".hex()
PASSWORD = "correct horse battery"


class ProviderHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.respond(urllib.parse.urlsplit(self.path).query)

    def do_POST(self):
        self.respond(self.rfile.read(int(self.headers["Content-Length"])).decode())

    def respond(self, query):
        status, body = self.server.provider.route(urllib.parse.urlsplit(self.path).path, query, self.headers)
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)


def start_provider(reader):
    """Serves the guide's issuer over HTTPS from a host of its own, which the authorities and the laptop trust."""
    t, net = reader.t, reader.network.net
    env = SimpleNamespace(folder=t.folder, at_end=t.fleet.at_end)
    profile = Profile(lambda name, scopes: {"groups": ["support"], "preferred_username": name}, path="/realms/staff")
    provider = ProfileProvider(env, profile, SigningKey(env))
    provider.base = f"https://{PROVIDER_NAME}"
    provider.issuer = provider.base + profile.path
    certificate, key = make_certificate(t.folder, PROVIDER_NAME, "-addext", f"subjectAltName=DNS:{PROVIDER_NAME}")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with entered(net.host("provider")):
        server = http.server.ThreadingHTTPServer(("", 443), ProviderHandler)
    server.provider, server.socket = provider, tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
    env.at_end += [server.shutdown, server.server_close]
    for name in ("a1", "a2", "a3", "laptop"):
        reader.hosts[name].run("sh", "-c", "cat >>/etc/hosts", stdin=f"{net.addresses['provider']} {PROVIDER_NAME}\n")
        reader.hosts[name].run("sh", "-c", f"cat >>{CA_BUNDLE}", stdin=Path(certificate).read_text(encoding="ascii"))
    return provider


def sign_in_as_jane(provider, screen):
    """Returns the address to which the provider sends the browser, for the user to paste."""
    url = re.findall(rf"^  (https://{PROVIDER_NAME}/\S+)$", screen, re.M)[-1]
    request = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))
    provider.users = {request["redirect_uri"]: "jane"}
    return provider.authorize(request)[1]


def user_named(reader, name):
    return reader.rap(ADMIN, "user", "show", name, check=False)


@guide("docs/identity/users-and-roles.md")
def users_and_roles(reader, task):
    expect(re.search(r"^cleo .* active +cluster_admin ", task.run(), re.M), "cleo lists herself as an administrator")
    refused = reader.rap(CLEO, "user", "role", "add", "ben", "recording_viewer", check=False)
    expect(refused.rc == DENIED, "cleo cannot assign a role that her own does not include", refused)


@guide("docs/identity/sso.md")
def sso(reader, task):
    provider = start_provider(reader)
    reader.answers.append((r"enter it here\.\n$", lambda screen: sign_in_as_jane(provider, screen)))
    output = task.run(before="rap login")
    expect("A new user would be named jane" in output, "the test login shows the user's name", output)
    reader.values["FINGERPRINT"] = re.search(r"--root (\w+)", output)[1]
    expect(re.search(r"^web1 +ssh .* deploy\b", task.run(), re.M), "jane has the grant of her group's team")


@guide("docs/identity/scim.md", after=("identity/sso",))
def scim(reader, task):
    output = task.run(before="rap sso show")
    url, token = (re.search(rf"^  {field} +(\S+)$", output, re.M)[1] for field in ("URL", "Token"))

    def send(method, path, body):
        return reader.hosts["server"].run("curl", "-fsSk", "-X", method, f"{url}/{path}", "-H", f"Authorization: Bearer {token}",
                                          "-H", "Content-Type: application/scim+json", "-d", json.dumps(body)).json
    entry = send("POST", "Users", {"userName": "jane", "externalId": JANE_SUBJECT})["id"]
    send("POST", "Groups", {"displayName": "support", "members": [{"value": entry}]})
    status = task.run()
    expect(re.search(r"scim users +1\n +scim groups +1\n +scim blocked +0\n +scim unmatched +0\n", status) and
           "unmatched teams" not in status, "the user and the team are matched", status)
    send("PATCH", f"Users/{entry}", {"Operations": [{"op": "replace", "path": "active", "value": False}]})
    jane = user_named(reader, "jane")
    expect(jane.json["disabled_by"] == "scim", "the deactivation disables jane", jane)


@guide("docs/identity/mfa.md", after=("identity/users-and-roles",))
def mfa(reader, task):
    reader.answers += [(r"(?i)password[^\n]*: $", PASSWORD),
                       (r"Six-digit code.*: $", lambda screen: totp(re.search(r"secret +([A-Z2-7]{32})\b", screen)[1]))]
    output = task.run()
    expect(re.search(r"^password +- +- +yes ", output, re.M) and "unused recovery codes: 10" in output, "cleo has both factors", output)
    refused = reader.rap(CLEO, "user", "create", "unconfirmed", check=False)
    expect(refused.rc == DENIED and "touch_needed" in refused.out + refused.err, "a script without the password is refused", refused)


@guide("docs/identity/offboarding.md")
def offboarding(reader, task):
    if user_named(reader, "dan").rc != 0:
        reader.run(ADMIN, "rap user create dan --grant web1 --login deploy")
        reader.run(DAN, "rap login https://192.0.2.11:7443 --code CODE")
    reader.rap(ADMIN, "user", "role", "add", "dan", "cluster_admin")
    reader.rap(DAN, "token", "create")
    shell = reader.start(DAN, "rap ssh deploy@web1 'echo connected; cat'")
    task.running.append(shell)
    shell.wait_for(r"connected\n")

    output = task.run(before="--dry-run")
    expect("deny: dan cannot use web1\nThe user is disabled." in output, "dan has no access", output)
    shell.read_until(shell.exited, 30)
    wait_until(lambda: not re.search(r"^dan ", reader.run(ADMIN, "rap session list"), re.M), "dan's session to leave the list")

    output = task.run(before="--search")
    advice = re.search(r"a join token that dan created is still valid; to end it, run `(.*?)`", output)
    expect(advice and "token_created" in output, "the dry run and the audit log show dan's token", output)
    reader.run(ADMIN, advice[1])
    output = task.run()
    expect("still valid" not in output and not re.search(r"^dan ", output, re.M), "nothing of dan remains", output)


@guide("docs/identity/service-accounts.md")
def service_accounts(reader, task):
    reader.values["KEY"] = re.search(r"^RAP_KEY=(\S+)$", task.run(before="rap robot run"), re.M)[1]
    output = task.run()
    expect(re.search(r"^deploy$", output, re.M), "the job logs in as deploy", output)
    sessions = reader.run(ADMIN, "rap session list --all")
    expect(re.search(r"^ci +web1 ", sessions, re.M), "the session is that of the service account", sessions)


@guide("docs/identity/organizations.md")
def organizations(reader, task):
    output = task.run()
    expect(re.search(r"^omar +crm ", output, re.M), "omar has a grant for the organization's resource", output)
    names = [resource["name"] for resource in items(reader.rap(OLGA, "resource", "list"))]
    expect(names == ["crm"], "olga sees only the organization's resources", names)
