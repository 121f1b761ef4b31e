"""sshd's key command verifies the node's answer, so a compromised daemon opens no account."""

import os
import pwd
import shutil
import socket

from lib import expect, free_port, need_root
from services import Person, make_key
from ssh_host import AnchoredHost, ssh
from ssh_mock_node import ASK, DOC, LEASE_ID, SSH_PROOF, MockNode, ask_node, capture, connection_of, edit, pack, raw_key, unpack

CONFIG_BODY, WITNESS, WITNESS_SIGNATURES = (1, 1), (1, 3), (1, 3, 2)  # paths in an ssh_proof
ANCHOR_CONFIG_VERSION = (7,)
NOT_SIGNED = "device has not signed this key"


def expect_proof_is_private(host, login):
    keys_user = pwd.getpwnam(host.drop_in.read_text().partition("AuthorizedKeysCommandUser ")[2].split()[0])
    drop_in = host.drop_in.read_text()
    before_0_4 = "".join(line for line in drop_in.splitlines(keepends=True) if "proves a login" not in line)
    as_login = drop_in.replace(f"User {keys_user.pw_name}", "User %u")
    for text, uid, trusted in ((before_0_4, 1, False), (as_login, 1, False), (drop_in, keys_user.pw_uid, True), (drop_in, 4001, False)):
        host.drop_in.write_text(text)
        answer = ask_node(host.node, login.key, uid)
        expect((SSH_PROOF in answer) == trusted and {"request" in listed for listed in unpack(answer[DOC])} == {trusted},
               "only the key command's user gets the proof and the signed requests", uid, answer)
        expect(SSH_PROOF not in ask_node(host.node, None, uid), "only root gets a proof without a connection", uid)


def capture_other_target(host, admin, ana, name, address, port):
    with socket.create_server((address, port)):
        host.publish(admin, name, target=f"{address}:{port}")
        return capture(host.node, ana, name)


def expect_forged_requests_refused(mock, real, of_ben, own_key):
    request = real.listed["request"]
    mock.expect_refused("no request", real.listing(request=None), "not sent the user's signed request")
    mock.expect_refused("another account", real.but(account="root"), "does not allow this account")
    mock.expect_refused("another key", real.but(key=own_key), NOT_SIGNED)
    edited = edit(request, (ASK,), lambda ask: ask.replace(raw_key(real.key), raw_key(own_key)))
    mock.expect_refused("another key in the request", real.but(key=own_key).listing(request=edited), NOT_SIGNED)
    borrowed = edit(of_ben.listed["request"], (LEASE_ID,), lambda _: unpack(request)[LEASE_ID])
    mock.expect_refused("a request of another device", real.but(key=of_ben.key).listing(request=borrowed), NOT_SIGNED)


def expect_forged_proofs_refused(mock, real):
    def edited(path, change):
        return real.but(proof=edit(real.proof, path, change))
    mock.expect_refused("no proof", real.but(proof=b""), "no signed configuration")
    mock.expect_refused("an edited lease", edited(CONFIG_BODY, lambda body: body.replace(pack("dev"), pack("ops"))).but(account="ops"),
                        "signature is invalid")
    mock.expect_admitted("two witnesses of three", edited(WITNESS_SIGNATURES, lambda signatures: signatures[:2]))
    mock.expect_refused("one witness of three", edited(WITNESS_SIGNATURES, lambda signatures: signatures[:1]), "by 1 of the 3")
    mock.expect_refused("one witness twice", edited(WITNESS_SIGNATURES, lambda signatures: signatures[:1] * 2), "by 1 of the 3")
    mock.expect_refused("no witness", edited(WITNESS, lambda _: b""), "requires the signatures of a quorum")


def expect_recording_enforced(mock, recorded):
    omitted = recorded.listing(record=None, session=None)
    mock.expect_refused("no recording", omitted, "sshd does not enforce")
    mock.expect_refused("no recording, from a recorded address", omitted.but(network="127.63"), "requires a recorder")
    printed = mock.run_key_command(recorded.listing(record="try").but(network="127.63"))
    expect(",restrict," in printed.out and ' must"' in printed.out, "the lease decides the recording mode", printed)


def expect_lease_expires(env, mock, real):
    """Only the key command's clock is ahead. A lease lasts eight hours."""
    programs = mock.host.programs
    shutil.copy(os.path.join(os.path.dirname(env.rap), "tests/libclockskew.so"), programs)
    (programs / "rap").rename(programs / "real")
    (programs / "rap").write_text("#!/bin/sh\nASAN_OPTIONS=verify_asan_link_order=0 LD_PRELOAD=/mnt/libclockskew.so CLOCKSKEW=/mnt/ahead "
                                  'exec /mnt/real "$@"\n')
    (programs / "rap").chmod(0o755)
    (programs / "ahead").write_text(str(7 * 3600))
    mock.expect_admitted("the last hour of a lease", real)
    (programs / "ahead").write_text(str(8 * 3600))
    mock.expect_refused("an expired lease", real, "no current lease")
    (programs / "real").rename(programs / "rap")


def expect_no_fallback(mock, real):
    anchor = mock.host.anchor
    content = anchor.read_bytes()
    for state, damage in (("deleted", anchor.unlink), ("empty", lambda: anchor.write_bytes(b"")),
                          ("world-writable", lambda: anchor.chmod(0o646)), ("not root's", lambda: os.chown(anchor, 4001, 0))):
        damage()
        mock.expect_refused(f"the anchor is {state}", real, "anchor")
        anchor.unlink(missing_ok=True)
        anchor.write_bytes(content)
    mock.expect_admitted("the anchor is back", real)


def test_a_compromised_daemon_opens_no_ssh_account(env):
    need_root()
    c = env.cluster(authorities=1, nodes=1)
    host = AnchoredHost(env, c.n1)
    host.turn("on")
    ana, ben = (Person(env, name, c.n1).log_in(c.a1) for name in ("ana", "ben"))
    host.publish(c.a1, "web1")
    c.a1.ok("grant", "create", "--user", "ben", "--resource", "web1", "--login", "dev")
    expect((r := ssh(ana, "web1")).out == "dev\n", "a login with the real daemon", r)
    first_anchor = host.anchor.read_bytes()
    with connection_of(c.n1, ana, "web1") as under_first_set:
        expect_proof_is_private(host, under_first_set)

    for name in ("a2", "a3"):
        c.promote(c.enroll(name))
    host.publish(c.a1, "web2")
    older = capture(c.n1, ana, "web2")
    expect((r := ssh(ben, "web1")).out == "dev\n", "a login with an anchor of the first set", r)
    host.turn("on")
    other_port = capture_other_target(host, c.a1, ana, "other-port", "127.0.0.1", free_port())
    other_host = capture_other_target(host, c.a1, ana, "other-host", "127.0.0.2", host.port)
    host.publish(c.a1, "recorded", "--record", "must")
    recorded, of_ben, real = capture(c.n1, ana, "recorded"), capture(c.n1, ben, "web1"), capture(c.n1, ana, "web1")

    mock, own_key = MockNode(host), make_key(f"{env.folder}/own")
    c.stop_all()
    mock.expect_admitted("the real answer", real)
    expect_forged_requests_refused(mock, real, of_ben, own_key)
    expect_forged_proofs_refused(mock, real)
    mock.expect_refused("a lease for another port", other_port, "lease's target")
    mock.expect_refused("a lease for another host", other_host, "lease's target")
    expect_recording_enforced(mock, recorded)
    expect_lease_expires(env, mock, real)
    expect_no_fallback(mock, real)
    two_lines = real.listing(login="eve\nssh-ed25519 AAAA")
    expect((line := mock.expect_admitted("a line feed", two_lines)).endswith(" ana\n"), "the comment comes from the lease", line)

    mock.expect_refused("a configuration older than the anchor", older, "is not newer")
    # The first authority could sign any version, so the anchor's set alone must refuse it.
    host.anchor.write_bytes(edit(host.anchor.read_bytes(), ANCHOR_CONFIG_VERSION, lambda _: 1))
    mock.expect_admitted("that configuration with a lower version in the anchor", older)
    mock.expect_refused("the first authority set", under_first_set, "authority set 1 ")
    host.anchor.write_bytes(first_anchor)
    mock.expect_admitted("the first authority set with its own anchor", under_first_set)

    host.drop_in.write_text(host.drop_in.read_text().replace(f" --anchor {host.anchor}", ""))
    printed = mock.run_key_command(real)
    expect(printed.out == "" and "sudo rap ssh-server on" in printed.err, "a key command without an anchor prints no key", printed)
