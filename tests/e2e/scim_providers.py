"""A SCIM client, and the requests that Entra ID and Okta send according to their documentation. No real tenant was used."""

import collections
import dataclasses
import hashlib
import http.client
import json
import socket
import time
import urllib.parse
import uuid

from browser import ANYBODY, Browser, b64
from console_tests import NAME
from lib import expect, parse_json
from oidc_profiles import PROFILES, ProfileProvider

CORE, MESSAGES = "urn:ietf:params:scim:schemas:core:2.0:", "urn:ietf:params:scim:api:messages:2.0:"
ENTERPRISE = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User"
OKTA_AGENT = "Okta SCIM Client 1.0.0"
PASSWORD = "1mz050nq-from-okta"

Response = collections.namedtuple("Response", "status json headers")


def patch(*operations):
    return {"schemas": [MESSAGES + "PatchOp"], "Operations": list(operations)}


def user(name, external_id=None):
    return {"schemas": [CORE + "User"], "userName": name, "externalId": external_id or name, "active": True}


def group(name, *ids, **more):
    return {"schemas": [CORE + "Group"], "displayName": name, "members": [{"value": i, "display": f"{i}@corp.example"} for i in ids], **more}


DEACTIVATE = patch({"op": "Replace", "path": "active", "value": "False"})
ACTIVATE = patch({"op": "Replace", "path": "active", "value": "True"})


class NamedConnection(http.client.HTTPConnection):
    """Connects to loopback under the site's name. Without a name, an ingress passes TLS on without reading it."""

    def connect(self):
        self.sock = ANYBODY.wrap_socket(socket.create_connection(("127.0.0.1", self.port), self.timeout), server_hostname=self.host)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


class Scim:
    """One connection, which is kept between requests. `flag` is added to each query, and `slash` precedes each path."""

    def __init__(self, port, provider, token, agent="test", flag="", slash="/", chunked=False):
        self.connection = NamedConnection(NAME, port, timeout=30)
        self.base, self.flag, self.chunked = f"/scim/v2/{provider}{slash}", flag, chunked
        self.headers = {"Content-Type": "application/scim+json; charset=utf-8", "User-Agent": agent,
                        **({"Authorization": f"Bearer {token}"} if token else {})}

    def send(self, method, path, body=None, **query):
        parameters = "&".join(filter(None, [self.flag, urllib.parse.urlencode(query)]))
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        if data and self.chunked:
            data = iter([data[:7], data[7:]])
        self.connection.request(method, self.base + path + (parameters and f"?{parameters}"), data, self.headers)
        return self.receive()

    def begin(self, method, path, length):
        """Sends only the head of a request."""
        self.connection.putrequest(method, self.base + path)
        for name, value in (self.headers | {"Content-Length": length}).items():
            self.connection.putheader(name, value)
        self.connection.endheaders()
        return self

    def receive(self):
        raw = self.connection.getresponse()
        response = Response(raw.status, parse_json(raw.read()), raw.headers)
        expect(raw.headers["Content-Type"] == "application/scim+json", "the media type of SCIM", response, dict(raw.headers))
        if response.status >= 400:
            error = response.json
            expect(error["schemas"] == [MESSAGES + "Error"] and error["status"] == str(raw.status) and error["detail"], "a SCIM error", error)
        if response.status in (429, 503):
            expect(int(raw.headers["Retry-After"]) > 0, "a delay in seconds", dict(raw.headers))
        return response

    def ok(self, status, method, path, body=None, **query):
        """Obeys Retry-After, as the providers do. Returns the JSON."""
        for _ in range(10):
            response = self.send(method, path, body, **query)
            if response.status != 429:
                break
            time.sleep(int(response.headers["Retry-After"]))
        expect(response.status == status, f"{method} {path} {query} to give {status}", response)
        return response.json

    def create(self, path, resource):
        return self.ok(201, "POST", path, resource)["id"]

    def find(self, path, condition, **query):
        """The ids of the matches."""
        page = self.ok(200, "GET", path, filter=condition, **query)
        expect(page["schemas"] == [MESSAGES + "ListResponse"] and page["totalResults"] == len(page["Resources"]), "a whole list", page)
        return [resource["id"] for resource in page["Resources"]]

    def members(self, group_id):
        return {member["value"] for member in self.ok(200, "GET", f"Groups/{group_id}")["members"]}


def run_entra_users(scim, name):
    """Returns the id of a user who remains."""
    expect(scim.find("Users", f'userName eq "{uuid.uuid4()}"') == [], "an empty list for the connection test")
    object_id = str(uuid.uuid4())
    sent = {"schemas": [CORE + "User", ENTERPRISE], "externalId": object_id, "userName": name, "active": True, "addresses": None,
            "emails": [{"primary": True, "type": "work", "value": name}], "meta": {"resourceType": "User"}, "roles": [],
            "name": {"formatted": "Joy Young", "familyName": "Young", "givenName": "Joy"}, ENTERPRISE: {"department": "Sales"}}
    created = scim.send("POST", "Users", sent)
    user_id = created.json.get("id")
    path = f"Users/{user_id}"
    expect(created.status == 201 and created.headers["Location"] == created.json["meta"]["location"] and
           created.headers["Location"].endswith(path), "a new user with its URL", created)
    stored = scim.ok(200, "GET", path)
    expect(stored == created.json and all(stored[k] == sent[k] for k in ("externalId", "userName", "active", "emails")), "the values as sent", stored)
    for condition in f'userName eq "{name}"', f"externalId eq {object_id}":
        expect(scim.find("Users", condition) == [user_id], condition)
    expect(scim.find("Users", f'id eq "{user_id}" and manager eq "{user_id}"', attributes="id") == [], "no manager")

    changed = scim.ok(200, "PATCH", path, patch(
        {"op": "Replace", "path": 'emails[type eq "work"].value', "value": "new@corp.example"},
        {"op": "Replace", "path": "userName", "value": f"new-{name}"}, {"op": "Add", "path": "manager", "value": [{"value": user_id}]},
        {"op": "replace", "value": {"name.familyName": "Old", f"{ENTERPRISE}:employeeNumber": "7"}}))
    expect((changed["emails"][0]["value"], changed["userName"], changed["name"]) ==
           ("new@corp.example", f"new-{name}", {"givenName": "Joy", "familyName": "Old"}), "the changed attributes", changed)
    for value in "False", False:
        expect(scim.ok(200, "PATCH", path, patch({"op": "Replace", "path": "active", "value": value}))["active"] is False, "a deactivation")
        expect(scim.find("Users", f'userName eq "new-{name}"') == [user_id], "an inactive user to be listed")
        expect(scim.ok(200, "PATCH", path, ACTIVATE)["active"] is True, "a reactivation")
    scim.ok(204, "DELETE", path)
    for method in "GET", "DELETE":
        scim.ok(404, method, path)
    return scim.create("Users", sent)


def run_entra(scim):
    name = f"joy+{uuid.uuid4()}@corp.example"
    schemas = scim.ok(200, "GET", "schemas")["Resources"]
    expect([s["id"] for s in schemas] == [CORE + "User", CORE + "Group"], "the schemas", schemas)
    expect(scim.ok(200, "GET", f"Schemas/{CORE}User") == schemas[0], "one schema")
    expect([t["endpoint"] for t in scim.ok(200, "GET", "ResourceTypes")["Resources"]] == ["/Users", "/Groups"], "the resource types")
    expect(scim.ok(200, "GET", "ServiceProviderConfig")["patch"] == {"supported": True}, "support for PATCH")
    first, second = run_entra_users(scim, name), scim.create("Users", user(f"second-{name}"))

    expect(scim.find("Groups", f'displayName eq "{name}"', excludedAttributes="members") == [], "no such group")
    created = scim.ok(201, "POST", "Groups", {
        "schemas": [CORE + "Group", "http://schemas.microsoft.com/2006/11/ResourceManagement/ADSCIM/2.0/Group"],
        "externalId": str(uuid.uuid4()), "displayName": "before", "meta": {"resourceType": "Group"}})
    group_id, path = created["id"], f"Groups/{created['id']}"
    expect(created["members"] == [], "an empty group", created)
    scim.ok(204, "PATCH", path, patch({"op": "Replace", "path": "displayName", "value": name}))
    expect(scim.find("Groups", f'displayName eq "{name}"', excludedAttributes="members") == [group_id], "the renamed group")
    for removal in ({"op": "Remove", "path": "members", "value": [{"$ref": None, "value": first}]},
                    {"op": "remove", "path": f'members[value eq "{first}"]'}):
        scim.ok(204, "PATCH", path, patch({"op": "Add", "path": "members", "value": [{"$ref": None, "value": i} for i in (first, second)]}))
        is_member = f'id eq "{group_id}" and members eq "{first}"'
        expect(scim.find("Groups", is_member, attributes="id") == [group_id], "a membership")
        scim.ok(204, "PATCH", path, patch(removal))
        expect(scim.find("Groups", is_member, attributes="id") == [] and scim.members(group_id) == {second}, "only that member to go", removal)
    expect("members" not in scim.ok(200, "GET", path, excludedAttributes="members"), "a group without its members")
    scim.ok(204, "DELETE", path)
    scim.ok(404, "GET", path)


def run_okta(scim):
    """Includes the checks of Okta's test suite for Runscope."""
    name = f"test.{uuid.uuid4()}@okta.local"
    expect(scim.find("Users", f'userName eq "{name}"', startIndex=1, count=100) == [], "no such user")
    sent = user(name, f"00u{uuid.uuid4().hex}") | {
        "name": {"givenName": "Test", "familyName": "User"}, "emails": [{"primary": True, "value": name, "type": "work"}],
        "displayName": "Test User", "locale": "en-US", "groups": [], "password": PASSWORD}
    first, second = scim.create("Users", sent), scim.create("Users", user(f"second-{name}"))
    expect(scim.ok(409, "POST", "Users", sent | {"externalId": "another"})["scimType"] == "uniqueness", "a duplicate to be refused")
    expect(scim.find("Users", f'userName eq "{name.upper()}"') == [first], "a name in any case")
    scim.ok(404, "GET", "Users/00919288221112222")
    listed = [resource["id"] for resource in scim.ok(200, "GET", "Users", startIndex=1, count=100)["Resources"]]
    for index in len(listed) - 1, len(listed), len(listed) + 1:
        page = scim.ok(200, "GET", "Users", startIndex=index, count=1)
        ids = [resource["id"] for resource in page["Resources"]]
        expect((ids, page["itemsPerPage"], page["startIndex"], page["totalResults"]) ==
               (listed[index - 1:index], len(ids), index, len(listed)), "a stable order of pages", page)

    path = f"Users/{first}"
    stored = scim.ok(200, "GET", path)
    expect("password" not in stored and stored["name"] == sent["name"], "the profile without the password", stored)
    changed = scim.ok(200, "PUT", path, stored | {"name": {"givenName": "Another", "middleName": "Excited", "familyName": "User"}})
    expect(changed["name"]["givenName"] == "Another" and changed["externalId"] == sent["externalId"], "a replaced profile", changed)
    scim.ok(200, "PATCH", path, patch({"op": "replace", "value": {"password": PASSWORD}}))
    for active in False, True:
        expect(scim.ok(200, "PATCH", path, patch({"op": "replace", "value": {"active": active}}))["active"] is active, "a change by PATCH")
    for active in False, True:
        expect(scim.ok(200, "PUT", path, stored | {"active": active})["active"] is active, "a change by PUT")
    scim.ok(200, "PATCH", path, DEACTIVATE)
    scim.ok(409, "POST", "Users", sent)
    returned = scim.ok(201, "POST", "Users", sent | {"userName": f"renamed-{name}"})
    expect((returned["id"], returned["active"]) == (first, True), "a user who returns under a new name to keep the id", returned)

    group_id = scim.create("Groups", group(name))
    path = f"Groups/{group_id}"
    scim.ok(204, "PATCH", path, patch({"op": "replace", "value": {"id": group_id, "displayName": f"new {name}"}}))
    expect(scim.find("Groups", f'displayName eq "new {name}"', startIndex=1, count=100) == [group_id], "the renamed group")
    expect(scim.ok(200, "PUT", path, group(name, first))["members"] == [{"value": first}], "the members after a PUT")
    scim.ok(204, "PATCH", path, patch({"op": "remove", "path": f'members[value eq "{first}"]'},
                                      {"op": "add", "path": "members", "value": [{"value": second, "display": name}]}))
    expect(scim.members(group_id) == {second}, "a removal and an addition")
    scim.ok(204, "PATCH", path, patch({"op": "replace", "path": "members", "value": [{"value": first, "display": name}]}))
    expect(scim.members(group_id) == {first}, "a full push")
    expect(group_id in [g["id"] for g in scim.ok(200, "GET", "Groups")["Resources"]], "the list of groups")
    scim.ok(204, "DELETE", path)


class EveryUser(dict):
    """For ProfileProvider.users: any redirect URI is registered, and leads to one user."""

    def __init__(self, name):
        super().__init__()
        self.name = name

    def __contains__(self, _uri):
        return True

    def __missing__(self, _uri):
        return self.name


class Directory:
    """A simulated provider with SCIM on. Its name is its type, and its one group is mapped to the team of that name."""

    def __init__(self, env, admin, name, key):
        self.env, self.admin, self.name = env, admin, name
        profile = PROFILES[name]

        def claims(login, scopes):
            return profile.claims(login, scopes) | {"oid": self.external_id(login)}
        self.provider = ProfileProvider(env, dataclasses.replace(profile, claims=claims, client_auth="none"), key)
        admin.ok("sso", "create", name, "--type", name, "--issuer", self.provider.issuer, "--client-id", "rap")
        admin.ok("team", "create", name, "--from", name, "--group", profile.group)
        self.token = admin.ok("sso", "set", name, "--scim", "on")["scim_token"]

    def external_id(self, login):
        return str(uuid.uuid5(uuid.NAMESPACE_DNS, login)) if self.name == "entra" else login.encode().hex()

    def scim(self, port, **options):
        return Scim(port, self.name, self.token, **options)

    def provision(self, scim, login):
        """Returns the user's path."""
        return "Users/" + scim.create("Users", user(f"{login}@corp.example", self.external_id(login)))

    def log_in_at_console(self, login, port, browser=None):
        """Sends the requests of the web console. Returns its device. A browser that is signed in links the account to its user."""
        browser, verifier, redirect = browser or Browser(port), "v" * 43, f"https://127.0.0.1:{port}/"
        nonce = hashlib.sha256(f"rap-oidc-device\n{browser.cluster_id}\n{browser.key.public.hex()}\n".encode()).digest()
        self.provider.users = EveryUser(login)
        _, location = self.provider.authorize({"redirect_uri": redirect, "scope": "openid profile", "state": "s", "nonce": b64(nonce),
                                               "code_challenge": b64(hashlib.sha256(verifier.encode()).digest())})
        code = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(location).query))["code"]
        seen = browser.ask("POST", "/v1/login/provider", {"idp": self.name, "code": code, "verifier": verifier, "redirect": redirect})
        expect(seen[0] == 200 and browser.ask("GET", "/v1/person")[0] == 200, "a login at the console", seen)
        return browser
