"""An administrator deletes a recording that contains a secret, and no node keeps a copy."""

import hashlib
import os
import pathlib
import secrets
import shutil

from computers import Computer
from lib import DENIED, OK, USAGE, expect, free_port, items, reason_of, wait_until
from services import Person, talk
from ssh_host import AnchoredHost
from upgrading import old_cluster, upgrade_at_once


def files_with(secret, *nodes):
    def contains(path):
        try:
            return path.is_file() and secret.encode() in path.read_bytes()
        except FileNotFoundError:
            return False
    return [path for node in nodes for folder, _, names in os.walk(node.dir) for name in names
            if contains(path := pathlib.Path(folder, name))]


def event_of(admin, kind, session):
    found = items(admin.cli("audit", "list", "--event-type", kind, "--subject", session["id"]))
    expect(len(found) <= 1, f"{kind} is audited once", found)
    return found[0] if found else None


class DeletionLab:
    """The user ana has recorded SSH sessions on n1."""

    def __init__(self, env, cluster):
        self.env, self.c, self.admin = env, cluster, cluster.a1
        self.nodes = list(cluster.nodes.values())
        self.ana = Person(env, "ana", cluster.n1).log_in(self.admin)
        self.host = AnchoredHost(env, cluster.n1)
        self.host.share_accounts()
        self.host.install(cluster.n1.rap)
        self.host.turn("on")
        self.host.publish(self.admin, "db1", "--record", "must")

    def open_session(self):
        """Returns ssh, which echoes its input, and the session once an authority stores the beginning of its recording."""
        ssh = self.ana.start("ssh", "dev@db1", "-o", "BatchMode=yes", "cat")
        expect(talk(ssh) == b"hello\n", "the session works")
        session, = wait_until(lambda: [s for s in items(self.admin.cli("session", "list")) if s["recording_node_id"]], "the upload")
        return ssh, session, next(n for n in self.nodes if n.id == session["recording_node_id"])

    @staticmethod
    def leak_and_close(ssh):
        secret = secrets.token_hex(12)
        expect(ssh.communicate(secret.encode(), 60)[0] == secret.encode(), "the session shows the secret")
        return secret

    def record_secret(self):
        ssh, session, storing = self.open_session()
        secret = self.leak_and_close(ssh)
        shown = wait_until(lambda: (s := self.admin.ok("session", "show", session["id"]))["closed_at"] and s["recording_sha256"] and s,
                           "the recording to be finished")
        return secret, shown, storing

    def log_in(self, name, role):
        computer = Computer(self.env, name)
        computer.ok("login", self.admin.api_url(), "--code", self.admin.ok("user", "create", name, "--role", role)["code"])
        return computer


def delete_a_finished_recording(lab, secret, session, storing):
    file, = [path for path in files_with(secret, storing) if path.suffix == ".cast"]
    content, password = file.read_bytes(), pathlib.Path(lab.env.folder, "password")
    expect(hashlib.sha256(content).hexdigest() == session["recording_sha256"], "the session shows the hash of the file", session)
    other = next(n for n in (lab.c.a1, lab.c.a2) if n is not storing)
    shutil.copytree(file.parent, f"{other.dir}/recordings", dirs_exist_ok=True)

    command = ("session", "delete-recording", session["id"], "--reason", "contains a password")
    r = lab.log_in("eve", "recording_viewer").rap(*command, "--yes")
    expect(r.rc == DENIED and "platform_admin" in r.err, "a user who may play recordings cannot delete one", r)
    pat = lab.log_in("pat", "platform_admin")
    password.write_text("a long enough password")
    pat.ok("mfa", "add", "password", "--no-authenticator", "--password-file", password)
    r = pat.rap(*command, "--password-file", password)
    expect(r.rc == USAGE and session["recording_sha256"] in r.err and "--yes" in r.err, "the command asks for confirmation", r)
    r = pat.rap(*command, "--yes")
    expect(r.rc == DENIED and "--password-file" in r.err, "the command needs step-up authentication", r)
    pat.ok(*command, "--dry-run")
    expect(secret in lab.admin.cli("session", "watch", session["id"]).out, "nothing is deleted so far")

    r = pat.ok(*command, "--yes", "--password-file", password)
    expect("Deleted the recording" in r.out and not file.exists(), "the file is gone when the command returns", r)
    wait_until(lambda: not files_with(secret, *lab.nodes), "every copy to be erased")
    details = event_of(lab.admin, "recording_deleted", session)["details"]
    expected = {"sha256": session["recording_sha256"], "bytes": len(content), "login": "ana", "resource": "db1",
                "reason": "contains a password"}
    expect(details.items() >= expected.items() and details["by"]["confirmed_by"] == "password", "the audit log keeps the hash", details)
    r = pat.ok("session", "show", session["id"])
    expect("was deleted by pat at" in r.err and session["recording_sha256"] in r.out, "the session shows the deletion", r)
    r = lab.admin.cli("session", "watch", session["id"])
    expect(reason_of(r) == "recording_deleted" and "pat deleted" in r.err, "playback gives the reason", r)
    status, answer = lab.admin.api("GET", f"/v1/sessions/{session['id']}/recording")[:2]
    expect(status == 404 and "recording_deleted" in str(answer), "so does a playback that began earlier", answer)

    file.write_bytes(content)
    wait_until(lambda: not file.exists(), "a copy from a backup to be erased again")


def delete_while_the_storing_authority_is_stopped(lab):
    ssh, session, storing = lab.open_session()
    admin = next(n for n in (lab.c.a1, lab.c.a2) if n is not storing)
    command = ("session", "delete-recording", session["id"], "--yes", "--no-wait")
    expect(reason_of(admin.cli(*command)) == "recording_in_progress", "an open session keeps its recording")
    uploaded = secrets.token_hex(12)
    ssh.stdin.write(uploaded.encode() + b"\n")
    ssh.stdin.flush()
    ssh.stdout.readline()
    file, = wait_until(lambda: files_with(uploaded, storing), "the first secret to be uploaded")
    storing.stop()
    digest = hashlib.sha256(file.read_bytes()).hexdigest()
    spooled = lab.leak_and_close(ssh)
    wait_until(lambda: (r := admin.cli("session", "show", session["id"])).rc == OK and r.json["closed_at"], "the session to close")
    expect(files_with(spooled, *lab.nodes) == files_with(spooled, lab.c.n1) != [], "only the serving node has the second secret")

    expect(admin.ok(*command)["recording_status"] == "deleting", "the status shows that files remain")
    wait_until(lambda: not files_with(uploaded, lab.c.n1), "the serving node to erase its spool")
    expect(admin.ok(*command)["recording_status"] == "deleting" and file.exists(), "a repeated command changes nothing")
    storing.start()
    erased = wait_until(lambda: event_of(admin, "recording_erased", session), "the authority to erase its file")
    expect(erased["details"]["sha256"] == digest, "the audit log has the hash of the uploaded part", erased)
    expect(not files_with(uploaded, *lab.nodes) + files_with(spooled, *lab.nodes), "no node has either secret")
    expect(admin.ok("session", "show", session["id"])["recording_status"] == "deleted", "the status follows")
    expect(event_of(admin, "recording_deleted", session) and not event_of(admin, "recording_gap", session), "no gap is reported")


def test_a_deleted_recording_leaves_its_hash_and_no_copy_on_any_node(env):
    c = env.cluster(authorities=3, nodes=1)
    c.a1.stop()
    c.a1.run_args += ["--api", f"127.0.0.1:{free_port()}"]
    c.a1.start()
    c.wait_leader()
    lab = DeletionLab(env, c)
    delete_a_finished_recording(lab, *lab.record_secret())
    delete_while_the_storing_authority_is_stopped(lab)


def test_recordings_of_76be9ee4_are_deleted_after_the_upgrade(env):
    c = old_cluster(env, "76be9ee4", 3, 1)
    lab = DeletionLab(env, c)
    secret, session, storing = lab.record_secret()
    c.a1.run_args += ["--api", f"127.0.0.1:{free_port()}"]
    c.n1.prefix = lab.host.inside
    upgrade_at_once(c)
    lab.host.install(env.rap)
    lab.host.turn("on")
    delete_a_finished_recording(lab, secret, session, storing)
    delete_while_the_storing_authority_is_stopped(lab)
