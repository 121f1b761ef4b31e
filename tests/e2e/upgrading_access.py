"""The personal accounts, confirmations and logins that release 81deef378 introduced, for the upgrade tests."""

import os
import re
import shutil

from account_host import AccountHost
from computers import Computer
from lib import DENIED, OK, expect, items, wait_until
from logins import Approver, Screen
from presence import Laptop
from services import Person
from ssh_host import ssh
from upgrading import Feature, has_alert, reaches
from wireguard_user import DeviceOwner


class PersonalAccounts(Feature):
    """The host n3 serves web1. Paula's account is in the group adm, and has sudo by an approval. Pete was renumbered, and the
    host refuses one of his groups."""

    FIRST_UID = 80000

    def __init__(self, d):
        super().__init__(d)
        a1, self.node = self.c.a1, d.add_node("n3")
        self.host = AccountHost(self.env, self.node).opt_in("--sudo", "on", "--groups", "adm")
        self.host.publish(a1, "web1")
        a1.ok("cluster", "update", "--unix-uids", f"{self.FIRST_UID}-89999")
        self.paula, self.pete = (Person(self.env, name, self.c.n1).log_in(a1) for name in ("paula", "pete"))
        for name, user, *terms in (("paula", "paula", "+me,+adm"), ("paula-sudo", "paula", "+sudo", "--reviewers", "admins"),
                                   ("pete", "pete", "+me,+staff")):
            a1.ok("grant", "create", "--name", name, "--user", user, "--resource", "web1", "--login", *terms)
        self.paula.ok(self.env.rap, "access", "request", "web1", "--login", "+sudo", "--reason", "maintenance", "--no-wait")
        self.request, = items(self.paula.rap("access", "list", "-o", "json"))
        a1.ok("access", "approve", self.request["id"])
        self.expect_access()
        self.expect_output(self.pete, "id -un", "pete_rap")
        a1.ok("user", "renumber", "pete", "--yes")
        self.expect_output(self.pete, "id -Gn", "pete2_rap")
        wait_until(lambda: has_alert(a1, "personal_accounts"), "the host to report the refused group")

    @staticmethod
    def expect_output(user, command, text):
        def prints():
            expect((r := ssh(user, "+me@web1", command)).out.split() == text.split(), f"the output {text}", r)
            return True
        wait_until(prints, f"{user.name} to run {command}")

    def install(self, node):
        if node is not self.node:
            return
        self.host.stop_helper()
        for source, name in ((node.rap, "rap"), (node.rap, "daemon"), (f"{node.rap}-accounts", "rap-accounts")):
            os.replace(shutil.copy(source, self.host.path("/mnt/next")), self.host.path(f"/mnt/{name}"))
        self.host.start_helper()

    def open_sessions(self):
        return {"a shell with sudo": self.paula.start("ssh", "+me@web1", "-o", "BatchMode=yes", "sudo -n cat")}

    def expect_access(self):
        self.expect_output(self.paula, "id -u; id -Gn; sudo -n id -un", f"{self.FIRST_UID} paula_rap adm root")
        wait_until(lambda: "sudo on" in (self.c.a1.get("/v1/nodes/n3")["personal_accounts"] or ""), "the host to report its settings")

    def expect_changes(self, via):
        self.expect_output(self.pete, "id -u", str(self.FIRST_UID + 2))
        via.ok("access", "revoke", self.request["id"], "--yes")
        self.expect_output(self.paula, "sudo -n true || echo refused", "refused")
        via.ok("grant", "delete", "paula", "--yes")
        wait_until(lambda: self.host.is_locked("paula_rap"), "the host to lock the account")


class ConfirmedDevice(Feature):
    """Cleo's laptop is approved, and her window for the resource orders is open. A change of her other grant has closed the
    window for the resource safe."""

    def __init__(self, d):
        super().__init__(d)
        a1 = self.c.a1
        self.laptop = Laptop(self.env, "cleo").log_in(a1, d.api_port, "cleo").enrol()
        d.offer("safe", d.orders.target)
        a1.ok("grant", "create", "--user", "cleo", "--resource", "order*", "--login", "deploy", "--confirm", "1h", "--devices", "approved")
        a1.ok("grant", "create", "--name", "cleo-safe", "--user", "cleo", "--resource", "safe", "--confirm", "1h")
        self.laptop.confirm("safe")
        a1.ok("grant", "set", "cleo-safe", "--resource", "saf*")
        self.node = items(a1.cli("device", "list", "--user", "cleo"))[0]["client_node_name"]
        fingerprint = re.search(r"has the fingerprint ([0-9a-f]{64})\n", self.laptop.ok("status").out)[1]
        a1.ok("device", "approve", self.node, "--fingerprint", fingerprint)
        self.laptop.confirm("orders")
        self.expect_access()

    def open_sessions(self):
        return {"a confirmed session": self.laptop.start("connect", "orders", "--stdio")}

    def expect_access(self):
        wait_until(lambda: reaches(self.laptop, "orders"), "the open window to give access")
        r = self.laptop.rap("connect", "safe", "--stdio")
        expect(r.rc == DENIED and "requires a confirmation" in r.err, "a closed window gives no access", r)

    def expect_changes(self, via):
        self.laptop.program = self.env.rap
        self.laptop.confirm("safe")
        expect(reaches(self.laptop, "safe"), "a recovery code of the release opens a new window")
        via.ok("device", "unapprove", self.node, "--yes")
        wait_until(lambda: not reaches(self.laptop, "orders"), "the withdrawn approval to end the access")


class ApprovedLogin(Feature):
    """Lena's browser has approved the login of her laptop, whose key has then appeared on a second computer."""

    def __init__(self, d):
        super().__init__(d)
        a1, self.browser = self.c.a1, Approver(d.api_port)
        code = a1.ok("user", "create", "lena", "--grant", "orders")["code"]
        wait_until(lambda: self.browser.log_in(code)[0] == 200, "the browser to sign in")
        self.laptop, copy = self.approve_login("lena"), Computer(self.env, "lena-copy")
        self.device = self.laptop.ok("ls", "-o", "json").json["device_id"]
        expect(reaches(self.laptop, "orders"), "the approved login gives access")
        shutil.copytree(f"{self.laptop.home}/.config", f"{copy.home}/.config")
        expect(reaches(copy, "orders"), "the copy joins as another client node")
        for computer in (self.laptop, copy):
            computer.end()
        self.expect_access()

    def approve_login(self, name):
        computer = Computer(self.env, name)
        screen = Screen(computer, computer.program, "login", self.d.apis[0])
        self.browser.approve(screen.wait_for(r"Enter this code there: +(\S+)\s")[1], "lena")
        expect(screen.finish() == OK, "the login succeeds", screen.text)
        return computer

    def expect_access(self):
        self.laptop.ok("ls")
        wait_until(lambda: has_alert(self.c.a1, "device_key_copied"), "the alert about the copied key")

    def expect_changes(self, via):
        via.ok("device", "revoke", self.device, "--yes")
        wait_until(lambda: not has_alert(via, "device_key_copied"), "the revocation to end the alert")
        self.approve_login("lena-new")


class InviteOfDevice(Feature):
    """Ingrid's device has created the invite codes of two users, who have not used them."""

    def __init__(self, d):
        super().__init__(d)
        code = self.c.a1.ok("user", "create", "ingrid", "--role", "cluster_admin")["code"]
        laptop = DeviceOwner(self.env, name="ingrid").enrol(d.apis[0], code)
        self.codes = {name: laptop.confirm("user", "create", name)["code"] for name in ("early", "late")}

    def logs_in(self, name):
        return Person(self.env, name, self.c.n1).rap("login", "--code", self.codes[name]).rc == OK

    def expect_changes(self, via):
        expect(self.logs_in("early"), "an invite code of the release works")
        device, = items(via.cli("device", "list", "--user", "ingrid"))
        via.ok("device", "revoke", device["id"], "--yes")
        expect(not self.logs_in("late"), "an invite code ends with the device that created it")
