"""The deployments with every kind of object that the releases since 87c776b1 have, for the upgrade tests.

The other modules upgrading_*.py have further kinds."""

import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import zipfile

from access_tests import offer
from audit_feed_tests import KEY, Webhook
from browser import Browser
from computer_tests import Computer
from lib import LIBC, OK, NotRun, expect, free_port, items, wait_until
from netns import Net, ip
from oidc_profiles import SigningKey
from peering_tests import start_cluster
from policy_tests import write
from releasing import Signers
from scim_providers import ACTIVATE, DEACTIVATE, Directory, group, patch
from services import Echo, Person
from ssh_recording_tests import ACCOUNT, SECRET, finished, played, recording_host
from syslog_servers import Collector, Rsyslog
from upgrading import CLONE_NEWNET, Deployment, Feature, audit_hashes, has, reaches
from upgrading_access import ApprovedLogin, ConfirmedDevice, InviteOfDevice, PersonalAccounts
from upgrading_grants import AccessMatrix, BroadGrants
from upgrading_identity import (AwaitedApproval, CiJobs, PrunedUser, PublicJoinToken, RefusedScimRequest, RevokedHost, TimeZones,
                                TrustedDevice)
from upgrading_network import Certificates, RotatedGate, StandbyGateway
from upgrading_proxies import KubernetesGroups, PostgresDatabase
from wireguard_gateway_tests import Device, command_of, serve_echo
from wireguard_user import DeviceOwner
from workload_release_tests import SHOP, archive, release, wait_log, wait_update
from workload_tests import apply, manifest

DESKTOP_WORKERS = ("can_run_rdp_worker", "can_run_vnc_worker")


def enter_namespace(env, space):
    """The calling thread, and all that it starts, use this network namespace until the test ends."""
    def enter(fd):
        expect(LIBC.setns(fd, CLONE_NEWNET) == 0, "the thread enters the namespace")
        os.close(fd)
    home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    env.at_end.insert(0, lambda: enter(home))
    enter(os.open(f"/run/netns/{space}", os.O_RDONLY))


class Peers(Feature):
    """The cluster "partner" is upgraded separately. Each of the two clusters is both a home and a host."""

    def __init__(self, d):
        super().__init__(d)
        self.partner, a1 = start_cluster(self.env, "partner"), self.c.a1
        url = "https://" + ",".join(d.apis)
        other = self.partner.a1
        self.dora = Computer(self.env).log_in(other, self.partner.api_port, "dora")
        other.ok("team", "create", "ops")
        other.ok("team", "add", "ops", "dora")
        token = other.ok("peer", "offer", "demo", "--team", "ops", "--url", self.partner.url)["token"]
        a1.ok("peer", "accept", "partner", token, "--url", url, "--allow-local")
        a1.ok("grant", "create", "--team", "partner:ops", "--resource", "orders")
        token = a1.ok("peer", "offer", "branch", "--team", "dev", "--url", url)["token"]
        other.ok("peer", "accept", "hq", token, "--url", self.partner.url, "--allow-local")
        self.expect_access()

    def open_sessions(self):
        return {"a guest's session": self.dora.start("connect", "orders.demo", "--stdio")}

    def upgrade_clients_and_peers(self):
        super().upgrade_clients_and_peers()
        self.partner.stop_all()
        for node in self.partner.nodes.values():
            node.rap = self.env.rap
        self.partner.start_all()

    def is_guest(self, login):
        return self.partner.a1.api("GET", f"/v1/users/hq:{login}")[0] == 200

    def expect_access(self):
        wait_until(lambda: reaches(self.dora, "orders.demo"), "the guest to reach the resource")
        expect(self.is_guest("carl") and not self.is_guest("bob"), "the partner has the exported users")

    def expect_changes(self, via):
        via.ok("user", "create", "hana")
        via.ok("team", "add", "dev", "hana")
        wait_until(lambda: self.is_guest("hana"), "the partner to receive a new guest")
        self.partner.a1.ok("team", "remove", "ops", "dora", "--yes")
        wait_until(lambda: not reaches(self.dora, "orders.demo"), "the guest to lose access")


class Feed(Feature):
    def __init__(self, d):
        super().__init__(d)
        self.hook = Webhook(self.env)
        self.c.a1.ok("feed", "create", "hook", "--url", self.hook.url, "--ca", self.hook.certificate,
                     "--credential", "file:feed-hook")
        wait_until(lambda: self.c.a1.ok("feed", "show", "hook")["sent_seq"], "the cluster to store the feed's position")

    def expect_access(self):
        logged = set(audit_hashes(self.c.a1))
        wait_until(lambda: logged <= {json.loads(line)["hash"] for line in self.hook.lines},
                   "the receiver to have every audit event", 60)
        expect([json.loads(line)["seq"] for line in self.hook.lines].count(1) == 1, "the feed kept its position")

    def expect_changes(self, via):
        via.ok("group", "create", "announced")
        wait_until(lambda: "announced" in "".join(self.hook.lines), "the receiver to get a new event")


class AccessRequests(Feature):
    """Erin's request is approved, and Finn's is pending. Rita reviews them."""

    def __init__(self, d):
        super().__init__(d)
        a1 = self.c.a1
        self.erin, self.finn, self.rita = (Person(self.env, name, self.c.n1).log_in(a1) for name in ("erin", "finn", "rita"))
        a1.ok("team", "create", "sre")
        a1.ok("team", "add", "sre", "rita")
        self.ids = {}
        for user in (self.erin, self.finn):
            a1.ok("grant", "create", "--user", user.name, "--resource", "orders", "--reviewers", "sre")
            user.ok(self.env.rap, "access", "request", "orders", "--reason", "month-end report", "--no-wait")
            request, = items(user.rap("access", "list", "-o", "json"))
            self.ids[user] = request["id"]
        self.rita.ok(self.env.rap, "access", "approve", self.ids[self.erin])

    def open_sessions(self):
        return {"an approved session": self.erin.start("connect", "orders", "--stdio")}

    def expect_access(self):
        expect(reaches(self.erin, "orders"), "an approved request gives access")
        expect(not reaches(self.finn, "orders"), "a pending request gives no access")

    def expect_changes(self, via):
        self.rita.ok(self.env.rap, "access", "approve", self.ids[self.finn])
        wait_until(lambda: reaches(self.finn, "orders"), "the approval to give access")
        via.ok("access", "revoke", self.ids[self.erin], "--yes")
        wait_until(lambda: not reaches(self.erin, "orders"), "the revocation to end the access")


class Policy(Feature):
    TEAM = "version: 1\npolicy: prod\nteams: {sales: {members: [gus]}}\n"
    GRANT = "grants: {sales-orders: {team: sales, resource: orders}}\n"

    def __init__(self, d):
        super().__init__(d)
        self.gus, self.file = Person(self.env, "gus", self.c.n1).log_in(self.c.a1), os.path.join(self.env.folder, "prod.yaml")
        write(self.file, self.TEAM + self.GRANT)
        self.c.a1.ok("apply", self.file, "--yes")

    def expect_access(self):
        expect(reaches(self.gus, "orders"), "the policy's grant gives access")
        expect(not self.c.a1.ok("apply", self.file, "--check")["changes"], "the cluster matches the policy file")

    def expect_changes(self, via):
        """A policy prunes only the objects that it owns."""
        write(self.file, self.TEAM)
        via.ok("apply", self.file, "--prune", "--yes")
        wait_until(lambda: not reaches(self.gus, "orders"), "the pruned grant to end the access")


class Phone(Device):
    """A device in a network namespace, whose configuration file exists already."""

    def __init__(self, env, space, path, routes=None):
        """`routes` replaces the file's allowed IPs, and turns IPv6 off."""
        self.space = space
        if routes:
            file = pathlib.Path(path)
            text = re.sub(r"(?m)^(Address = [^,]*),.*", r"\1", file.read_text("ascii"))
            file.write_text(re.sub(r"(?m)^AllowedIPs = .*", f"AllowedIPs = {', '.join(routes)}", text), "ascii")
        self.bring_up(env, path)


class WireGuard(Feature):
    """The serving node is the gateway."""

    def __init__(self, d):
        super().__init__(d)
        self.helper = None
        self.env.at_end.insert(0, self.stop_helper)
        self.install(d.server)
        a1 = self.c.a1
        a1.ok("node", "role", "add", d.server.name, "wireguard-gateway", "--yes")
        self.owner = DeviceOwner(self.env).enrol(d.apis[0], a1.ok("user", "create", "wendy", "--grant", "orders")["code"])
        wait_until(lambda: self.owner.ok("device", "wireguard", "gateways")["items"], "the gateway to report its settings")
        self.phone = Phone(self.env, d.net.host("phone"), self.owner.add_device("phone"))
        self.address = None
        self.expect_access()

    def helper_pids(self):
        return [pid for pid in ip("netns", "pids", self.d.net.space_of("site")).split()
                if command_of(pid)[0].endswith(("rap-net", "wireguard-go"))]

    def stop_helper(self):
        if self.helper is not None:
            self.helper.kill()
            self.helper.wait()
            wait_until(lambda: not self.helper_pids(), "the processes of rap-net to exit")
            os.unlink(self.d.server.environment["RAP_NET_SOCKET"])
            self.helper = None

    def install(self, node):
        if node is not self.d.server:
            return
        self.stop_helper()
        path = node.environment["RAP_NET_SOCKET"]
        self.helper = subprocess.Popen(
            ["unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
             'mount -t tmpfs none /run && exec "$0" --listen "$1"', os.path.join(os.path.dirname(node.rap), "rap-net"), path],
            preexec_fn=self.env.child_setup)
        wait_until(lambda: os.path.exists(path), "rap-net to listen")

    def connects(self):
        address = self.phone.lookup("orders.rap") or ""
        return address.startswith("100.") and self.phone.tries(address, self.d.orders.server.getsockname()[1], 2) == "open"

    def expect_access(self):
        wait_until(self.connects, "the device to reach the resource with the file that the release wrote", 60)
        address = self.phone.lookup("orders.rap")
        expect(self.address in (None, address), "the resource keeps its address", self.address, address)
        self.address = address

    def expect_changes(self, via):
        before = self.owner.ok("device", "wireguard", "config", "phone")["expires_at"]
        self.owner.confirm("device", "wireguard", "renew", "phone", "--for", "2d")
        expect(self.owner.ok("device", "wireguard", "config", "phone")["expires_at"] > before, "the device is renewed")
        self.expect_access()
        via.ok("device", "revoke", "wendy/phone", "--yes")
        wait_until(lambda: not self.connects(), "the revoked device to lose access")


class Recordings(Feature):
    def __init__(self, d):
        super().__init__(d)
        if self.env.openssh and d.commit == "87c776b1":
            raise NotRun("release 0.2.0 cannot turn keyless SSH on with OpenSSH 10.4 or later")
        a1, self.shell = self.c.a1, None
        self.host = recording_host(self.env, d.server)
        self.host.turn("on")
        offer(a1, "db1", d.server, f"localhost:{self.host.port}", "ssh")
        self.sam = Person(self.env, "sam", self.c.n1).log_in(a1)
        a1.ok("grant", "create", "--user", "sam", "--resource", "db1", "--login", ACCOUNT, "--record", "must")
        self.first = self.record(a1)

    @staticmethod
    def recorded(via, resource="db1"):
        return [s for s in via.get("/v1/sessions?order=newest&status=recorded")["items"] if s["resource_name"] == resource]

    def record(self, via, resource="db1"):
        """Returns the finished session of a new command."""
        known = {s["id"] for s in self.recorded(via, resource)}
        r = self.sam.rap("ssh", f"{ACCOUNT}@{resource}", "-o", "BatchMode=yes", SECRET)
        expect(r.out == "42secret\n", "the command runs", r)
        session, = wait_until(lambda: [s for s in self.recorded(via, resource) if s["id"] not in known], "the session to be reported")
        return finished(via, session)

    def open_sessions(self):
        process = self.sam.start("ssh", f"{ACCOUNT}@db1", "-o", "BatchMode=yes", "cat")
        session = wait_until(lambda: (s := self.recorded(self.c.a1)[0])["id"] != self.first["id"] and s, "the shell to be reported")
        self.shell = process, session
        return {"a recorded shell": process}

    def install(self, node):
        if node is self.d.server:
            subprocess.run(["nsenter", "-t", str(self.host.process.pid), "-m", "cp", "--remove-destination", node.rap, "/mnt/rap"],
                           check=True)

    def restored(self, lost_dir):
        shutil.copytree(os.path.join(lost_dir, "recordings"), os.path.join(self.c.a1.dir, "recordings"), dirs_exist_ok=True)

    def expect_plays(self, via, session, *texts):
        shown, result = played(via, session)
        expect(result.rc == OK and all(text in shown for text in texts), "the recording has the output", texts, result)

    def expect_access(self):
        now = self.c.a1.ok("session", "show", self.first["id"])
        expect(now["recording_sha256"] == self.first["recording_sha256"], "the recording has its checksum", now)
        self.expect_plays(self.c.a1, self.first, "42secret")

    def expect_changes(self, via):
        if self.d.commit in ("87c776b1", "76be9ee4"):  # These releases wrote no SSH trust anchor.
            self.host.turn("on")
        if self.shell is not None:
            process, session = self.shell
            process.stdin.close()
            expect(process.wait(30) == OK, "the shell ends normally")
            expect(finished(via, session)["recording_status"] == "complete", "its recording is complete")
            self.expect_plays(via, session, "hello", *(f"after the upgrade of {name}" for name in ("a1", "a2", "a3", "n1", "n2")))
        self.expect_plays(via, self.record(via), "42secret")


class DeletedRecording(Feature):
    """Two sessions to a resource of the organization acme were recorded. An administrator has deleted the first recording."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.recordings = self.c.a1, d.feature(Recordings)
        d.offer("files", f"localhost:{self.recordings.host.port}", "ssh", "--org", "acme")
        a1.ok("user", "role", "add", "sam", "organization_user", "--organization", "acme", "--yes")
        a1.ok("grant", "create", "--user", "sam", "--resource", "files", "--login", ACCOUNT, "--record", "must")
        self.deleted, self.kept = (self.recordings.record(a1, "files") for _ in range(2))
        self.delete(a1, self.deleted)

    def delete(self, via, session):
        via.ok("session", "delete-recording", session["id"], "--reason", "contains a password", "--yes")
        wait_until(lambda: items(via.cli("audit", "list", "--event-type", "recording_erased", "--subject", session["id"])),
                   "the recording to be erased")

    def expect_deleted(self, via, session):
        shown, result = played(via, session)
        expect(result.rc != OK and "deleted" in result.err and "42secret" not in shown, "a deleted recording does not play", result)

    def expect_access(self):
        self.expect_deleted(self.c.a1, self.deleted)

    def expect_changes(self, via):
        self.recordings.expect_plays(via, self.kept, "42secret")
        self.delete(via, self.kept)
        self.expect_deleted(via, self.kept)


class WorkloadReleases(Feature):
    """shop@1 runs. The release has also signed and stored shop@2, which migrates the data of shop@1."""

    def __init__(self, d):
        super().__init__(d)
        self.node, self.files = d.server.name, []
        for version in ("1", "2"):
            path = archive(self.env, version)
            self.files.append((d.signers.sign(path, version, "--component", "shop"), path))
        self.add_releases()
        apply(self.env, self.c.a1, SHOP % ("1", self.node))
        self.pid = wait_update(self.c.a1, "running", "1", self.node)["pid"]

    def add_releases(self):
        for files in self.files:
            self.c.a1.ok("release", "add", *files)

    def restored(self, lost_dir):
        self.add_releases()

    def expect_access(self):
        now = wait_update(self.c.a1, "running", "1", self.node)
        expect(now["pid"] == self.pid, "the workload of the release was not restarted", now, self.pid)

    def expect_changes(self, via):
        apply(self.env, via, SHOP % ("2", self.node))
        wait_update(via, "running", "2", self.node)
        wait_log(via, "shop@2 has [1][2]", node=self.node)


class WorkloadData(Feature):
    """shop@1 runs again, so the node has set the data of shop@2 aside. Each release signs a preflight and a migration.
    The preflight of shop@3 fails."""

    MANIFEST = "name: shop\nrelease: shop@%s\nrun: [./bin/shop]\nnodes: [%s]\n"

    def __init__(self, d):
        super().__init__(d)
        a1, self.node = self.c.a1, d.server.name
        for version, check in (("1", ""), ("2", ""), ("3", "exit 3")):
            release(d.signers, version, "--preflight", "./bin/check", "--migrate", "./bin/migrate", check=check)
        for version in "121":
            self.apply(a1, version)
            self.pid = wait_update(a1, "running", version, self.node)["pid"]
        self.copy, = wait_until(lambda: a1.get("/v1/workloads/shop")["data_copies"], "the node to report the copy")

    def apply(self, via, version, *more):
        return via.cli("workload", "apply", manifest(self.env, self.MANIFEST % (version, self.node)), "--no-wait", *more)

    def restored(self, lost_dir):
        for version in "123":
            self.c.a1.ok("release", "add", *(os.path.join(self.env.folder, name) for name in (f"{version}.release", f"shop-{version}.tar.gz")))

    def expect_access(self):
        now = wait_update(self.c.a1, "running", "1", self.node)
        expect(now["pid"] == self.pid, "the workload of the release was not restarted", now, self.pid)
        wait_until(lambda: [(c["name"], c["release"]) for c in self.c.a1.get("/v1/workloads/shop")["data_copies"]] ==
                   [(self.copy["name"], "shop@2")], "the copy of the data to be listed")

    def expect_changes(self, via):
        expect((r := self.apply(via, "2", "--restore-data", self.copy["name"])).rc == OK, "the copy can be restored", r)
        running = wait_update(via, "running", "2", self.node)
        wait_log(via, "shop@2 has [1][2]", count=2, node=self.node)
        self.apply(via, "3")
        now = wait_update(via, "failed", "2", self.node)
        expect(now["pid"] == running["pid"] and "preflight" in str(now), "the signed preflight protects the running version", now)


class ClientDownloads(Feature):
    def __init__(self, d):
        super().__init__(d)
        self.archive = pathlib.Path(self.env.folder, "client.zip")
        with zipfile.ZipFile(self.archive, "w", zipfile.ZIP_DEFLATED) as client:  # Signing reads only these two lines.
            client.writestr("top/rap.exe", "rap-build: number=29990101000000 version=9.9.9 system=windows-amd64 forms=1,1,1,1\n"
                                           "rap-kind: client\n")
        self.file = d.signers.sign(self.archive, "1.4")
        self.c.a1.ok("release", "add", self.file, self.archive)

    def restored(self, lost_dir):
        self.c.a1.ok("release", "add", self.file, self.archive)

    def offered(self):
        return [item["sha256"] for item in self.c.a1.get("/v1/client-downloads")["items"] if item["available"]]

    def expect_access(self):
        wait_until(lambda: self.offered() == [hashlib.sha256(self.archive.read_bytes()).hexdigest()], "the client to be offered")

    def expect_changes(self, via):
        via.ok("release", "block", "rap-client@1.4", "--reason", "withdrawn", "--yes")
        wait_until(lambda: not self.offered(), "the blocked client to be withdrawn")


class FeedFormats(Feature):
    """One feed uses RELP, and the other a framing and a token."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.collector, self.syslog = self.c.a1, Collector(self.env), Rsyslog(self.env, relp="relp+tcp")
        self.syslog.start()
        d.keep_secret("feed-token-siem", b"the-token")
        a1.ok("feed", "create", "relp", "--url", self.syslog.url("relp"))
        a1.ok("feed", "create", "siem", "--url", f"{self.collector.url}/siem", "--framing", "json-array",
              "--token", "file:feed-token-siem", "--token-header", "DD-API-KEY")
        self.expect_access()

    def expect_access(self):
        def has_all():
            bodies = self.collector.bodies("siem") if self.collector.requests else []
            return (logged <= {event["hash"] for body in bodies for event in json.loads(body)} and
                    logged <= {json.loads(line)["hash"] for line in self.syslog.lines("relp")})
        logged = set(audit_hashes(self.c.a1))
        wait_until(has_all, "both receivers to have every audit event", 60)
        expect(self.collector.header("siem", "DD-API-KEY") == {"the-token"}, "the feed sends its token")

    def expect_changes(self, via):
        via.ok("group", "create", "collected")
        self.expect_access()


class Scim(Feature):
    """Nora and Olga have logged in through Entra ID. The provider has deactivated Olga, and removed Nora from a group."""

    def __init__(self, d):
        super().__init__(d)
        self.port, self.entra = d.api_port, Directory(self.env, self.c.a1, "entra", SigningKey(self.env))
        scim = self.entra.scim(self.port)
        self.paths = {login: self.entra.provision(scim, login) for login in ("nora", "olga")}
        self.consoles = {login: self.entra.log_in_at_console(login, self.port) for login in self.paths}
        nora, self.olga = (path.removeprefix("Users/") for path in self.paths.values())
        self.group = scim.create("Groups", group("staff", nora, self.olga, externalId=self.entra.provider.profile.group))
        scim.ok(204, "PATCH", f"Groups/{self.group}", patch({"op": "remove", "path": f'members[value eq "{nora}"]'}))
        scim.ok(200, "PATCH", self.paths["olga"], DEACTIVATE)
        wait_until(lambda: not self.is_logged_in("olga"), "the deactivation to end the login")

    def is_logged_in(self, login):
        return self.consoles[login].ask("GET", "/v1/person")[0] == 200

    def expect_access(self):
        scim = self.entra.scim(self.port)
        expect([scim.ok(200, "GET", path)["active"] for path in self.paths.values()] == [True, False], "the token reads the users")
        expect(scim.members(self.group) == {self.olga}, "the group has its members")
        expect(self.is_logged_in("nora") and not self.is_logged_in("olga"), "only the active user is logged in")

    def expect_changes(self, via):
        scim = self.entra.scim(self.port)
        scim.ok(200, "PATCH", self.paths["nora"], DEACTIVATE)
        wait_until(lambda: not self.is_logged_in("nora"), "the deactivation to end the login")
        scim.ok(200, "PATCH", self.paths["olga"], ACTIVATE)
        self.entra.log_in_at_console("olga", self.port)


class FormerAccounts(Feature):
    """Uma's account at Entra ID was unlinked while she was disabled, and Vera's has a new externalId. An administrator has
    enabled Wanda, whom the provider had deactivated."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.entra = self.c.a1, d.feature(Scim).entra
        scim = self.entra.scim(d.api_port)
        self.paths = {login: self.entra.provision(scim, login) for login in ("uma", "vera", "wanda")}
        for login in ("vera", "wanda"):
            self.entra.log_in_at_console(login, d.api_port)
        browser, code = Browser(d.api_port), a1.ok("user", "create", "uma")["code"]
        wait_until(lambda: browser.log_in(code)[0] == 200, "the browser to sign in")
        self.entra.log_in_at_console("uma", d.api_port, browser)
        for command in ("disable", "unlink", "enable"):
            a1.ok("user", command, "uma", "--yes")
        scim.ok(200, "PATCH", self.paths["vera"], patch({"op": "replace", "path": "externalId", "value": "mapped-wrongly"}))
        scim.ok(200, "PATCH", self.paths["wanda"], DEACTIVATE)
        a1.ok("user", "enable", "wanda", "--yes")

    def disabled_users(self, via):
        return [login for login in self.paths if via.get(f"/v1/users/{login}")["status"] == "disabled"]

    def expect_access(self):
        expect(not (disabled := self.disabled_users(self.c.a1)), "the three users stay enabled", disabled)

    def expect_changes(self, via):
        scim = self.entra.scim(self.d.api_port)
        for login in ("uma", "vera"):
            scim.ok(200, "PATCH", self.paths[login], DEACTIVATE)
        wait_until(lambda: self.disabled_users(via) == ["uma", "vera"], "the former accounts to disable their users")


class ExitNodeAndIpv6(Feature):
    """A device of the WireGuard gateway uses the serving node as its exit node. Its user also has a rule for the IPv6
    prefix of a subnet with a private top-level domain and a search domain. No host is in that subnet."""

    WEB = ("203.0.113.9", 80)

    def __init__(self, d):
        super().__init__(d)
        a1, server = self.c.a1, d.server.name
        ip("-n", d.net.router, "address", "add", self.WEB[0], "dev", "lo")
        serve_echo(self.env, d.net.router, *self.WEB)
        a1.ok("node", "role", "add", server, "vpn-exit", "--yes")
        a1.ok("subnet", "create", "out", "--network", "internet", "--node", server)
        a1.ok("subnet", "create", "dual", "--network", "10.40.0.0/16", "--network", "fd00:40::/64", "--node", server,
              "--dns", "10.40.0.2", "--domain", "internal", "--search", "lab.example")
        self.owner = DeviceOwner(self.env, name="xena").enrol(d.apis[0], a1.ok("user", "create", "xena", "--grant", "out")["code"])
        a1.ok("grant", "create", "--user", "xena", "--resource", "dual", "--to", "10.40.0.2:53", "--to", "[fd00:40::/64]:22")
        self.tablet = Phone(self.env, d.net.host("tablet"), self.owner.add_device("tablet", "--exit", "out"), routes=[self.WEB[0]])
        self.expect_access()

    def expect_search_domain(self, domain):
        wait_until(lambda: domain in self.owner.rap("device", "wireguard", "config", "tablet").out, f"the device's file to have {domain}")

    def expect_access(self):
        wait_until(lambda: self.tablet.tries(*self.WEB, 2) == "open", "the device to reach the internet", 60)
        self.expect_search_domain("lab.example")

    def expect_changes(self, via):
        via.ok("subnet", "set", "dual", "--search", "other.example")
        self.expect_search_domain("other.example")
        via.ok("grant", "create", "--user", "ana", "--resource", "dual", "--to", "[fd00:40::1]:443")
        via.ok("subnet", "set", "out", "--enabled", "off", "--yes")
        wait_until(lambda: self.tablet.tries(*self.WEB, 2) != "open", "the disabled exit node to end the access")


class FeatureDeployment(Deployment):
    """A Deployment that also has the features of these classes. The features share the resource "orders"."""

    def __init__(self, env, commit, c, server, kinds):
        self.kinds, self.features, self.apis, self.secrets = kinds, [], [], os.path.join(env.folder, "secrets")
        c.stop_all()
        self.configure_hosts(env, c, server)
        c.start_all()
        super().__init__(env, commit, c, server)

    def configure_hosts(self, env, c, server):
        self.keep_secret("feed-hook", KEY.encode())
        for node in c.authorities():
            self.apis.append(f"127.0.0.1:{free_port()}")
            node.run_args = [*node.run_args, "--api", self.apis[-1]]
        self.api_port = int(self.apis[0].rpartition(":")[2])
        for node in (*c.authorities(), server):
            node.run_args = [*node.run_args, "--secrets-dir", self.secrets]

    def keep_secret(self, name, content):
        os.makedirs(self.secrets, 0o700, exist_ok=True)
        with open(os.open(os.path.join(self.secrets, name), os.O_WRONLY | os.O_CREAT, 0o600), "wb") as f:
            f.write(content)

    def offer(self, name, target, *more):
        offer(self.c.a1, name, self.server, target, *more)

    def create_more(self):
        self.orders, self.signers = Echo(self.env), Signers(self.env, self.c)
        self.offer("orders", self.orders.target)
        for kind in self.kinds:
            self.features.append(kind(self))

    def feature(self, kind):
        """A feature that was created earlier."""
        return next(feature for feature in self.features if isinstance(feature, kind))

    def add_node(self, name):
        self.added_nodes.append(self.c.enroll(name))
        return self.added_nodes[-1]

    @staticmethod
    def listed(via, noun):
        """Omits what a node reports about its programs and duties. The build of the release has no desktop workers, and
        no updater renews the SSH trust anchor after a restore."""
        rows = Deployment.listed(via, noun)
        for node in rows if noun == "node" else ():
            for field in ("capabilities", "unverified_capabilities"):
                node[field] = [name for name in node[field] if name not in DESKTOP_WORKERS]
            for report in (node, node["facts"] or {}):
                for field in [name for name in report if name.startswith(("keyless_ssh", "personal_", "build", "duties"))]:
                    del report[field]
        return rows

    def open_sessions(self):
        return super().open_sessions() | {what: p for f in self.features for what, p in f.open_sessions().items()}

    def expect_sessions(self, upgraded):
        for feature in self.features:
            feature.expect_sessions(upgraded)

    def install(self, node, program):
        super().install(node, program)
        for feature in self.features:
            feature.install(node)

    def install_everywhere(self):
        super().install_everywhere()
        for feature in self.features:
            feature.upgrade_clients_and_peers()

    def restored(self, lost_dir):
        for feature in self.features:
            feature.restored(lost_dir)

    def expect_unchanged(self, via, but=()):
        super().expect_unchanged(via, but)
        for feature in self.features:
            feature.expect_unchanged(via)

    def expect_access(self):
        super().expect_access()
        for feature in self.features:
            feature.expect_access()

    def expect_working(self, via):
        super().expect_working(via)
        for feature in self.features:
            feature.expect_changes(via)


class PartialDeployment(FeatureDeployment):
    """May lack some kinds of object that the release has. n2 is the serving node."""

    def __init__(self, env, commit, c, kinds):
        super().__init__(env, commit, c, c.n2, kinds)
        self.objects = {noun: rows for noun, rows in self.objects.items() if rows}


class FullDeployment(FeatureDeployment):
    """Has every feature of the release.

    The cluster and the test move to the loopback interface of a network namespace, because the gateway creates
    interfaces and firewall rules."""

    COMMON = (Feed, Peers, AccessRequests, Policy, WireGuard, Recordings)
    KINDS = {"87c776b1": (*COMMON, WorkloadReleases),
             "76be9ee4": (*COMMON, WorkloadData, ClientDownloads, FeedFormats, Scim, ExitNodeAndIpv6, CiJobs, PublicJoinToken,
                          TrustedDevice, PrunedUser, AwaitedApproval, TimeZones, PostgresDatabase, KubernetesGroups)}
    KINDS["81deef378"] = (*KINDS["76be9ee4"], DeletedRecording, FormerAccounts, RefusedScimRequest, RevokedHost, PersonalAccounts,
                          ConfirmedDevice, ApprovedLogin, InviteOfDevice, Certificates, StandbyGateway, BroadGrants, RotatedGate,
                          AccessMatrix)

    def __init__(self, env, commit, c, server):
        self.net = Net(env)
        super().__init__(env, commit, c, server, self.KINDS[commit])

    def configure_hosts(self, env, c, server):
        enter_namespace(env, self.net.host("site"))
        super().configure_hosts(env, c, server)
        self.wireguard_endpoint = f"{self.net.addresses['site']}:51820"
        server.run_args = [*server.run_args, "--wireguard", self.wireguard_endpoint]
        server.environment = {"RAP_NET_SOCKET": os.path.join(env.folder, "gateway.net")}


def deploy(env, commit, c):
    """Creates every kind of object that the release has. n2 is the serving node."""
    return (FullDeployment if has(commit, "peer") else Deployment)(env, commit, c, c.n2)
