"""Terminals that grants want recorded."""

import base64
import contextlib
import getpass
import json
import os
import re
import socket
import struct
import subprocess

from access_tests import offer
from browser import Browser, frames
from console_tests import Site
from desktop_tests import start_terminal
from lib import LIMIT, expect, free_port, items, wait_until
from secret_tests import PASSWORD as VNC_PASSWORD, VncServer, need_programs
from services import Echo, Person, Sshd, spawn, talk
from tenant_tests import Tenant, signed_ask
from terminal_tests import PASSWORD, ask_for_shell, say


def recordings(node):
    folder = os.path.join(node.dir, "recordings")
    return [os.path.join(folder, name) for name in os.listdir(folder)] if os.path.isdir(folder) else []


def test_what_has_to_be_recorded_opens_in_the_browser_alone_and_the_audit_says_who_watched(env):
    site = Site(env, authorities=2, nodes=1)
    a1, n1 = site.cluster.a1, site.cluster.n1
    offer(a1, "web1", n1, Sshd(env, password=PASSWORD).target, "ssh")
    dev = Person(env, "dev", n1).log_in(a1)
    a1.ok("grant", "create", "--user", "dev", "--resource", "web1", "--record", "must")
    refused = dev.rap("ssh", "somebody@web1", "-o", "BatchMode=yes", "true")
    expect("requires session recording" in refused.err and "console" in refused.err, "who has a command is told where it opens", refused)

    link = f"{site.url}/#code={a1.ok('user', 'code', 'dev')['code']}"
    watcher = f"{site.url}/#code={a1.ok('user', 'create', 'boss', '--role', 'recording_viewer')['code']}"
    site.browse("recorded", link=link, watcher=watcher, user=getpass.getuser(), password=PASSWORD)

    *_, file = sorted(recordings(a1))  # the page may have begun as dev, who is nobody there
    with open(file, encoding="utf-8") as f:
        head, *lines = [json.loads(line) for line in f]
    shown = "".join(text for _, kind, text in lines if kind == "o")
    expect(head["version"] == 2 and head["title"] == f"{getpass.getuser()}@web1" and "42-été" in shown, "an asciicast", head, shown)
    expect(PASSWORD not in shown, "nothing that was typed unseen", shown)
    session, = [s for s in items(a1.cli("session", "list", "--all")) if s["recording"] and s["recording"] in file]
    played = site.cluster.a2.cli("session", "watch", session["id"])
    with open(file, encoding="utf-8") as f:
        expect(played.out == f.read(), "another authority has it from there", played)
    small = subprocess.run(["script", "-qec", f"stty cols 40 rows 10; {env.rap} session watch {session['id']} --speed 9 --data-dir {a1.dir}", "/dev/null"],
                           capture_output=True, text=True, check=True, stdin=subprocess.DEVNULL, timeout=60).stdout
    expect(f"had {head['width']} columns" in small and "42-été" in small, "why lines are out of place", small)
    wait_until(lambda: a1.ok("session", "show", session["id"])["recording_status"] == "complete", "the recording to be confirmed")
    by = {e["actor_id"] for e in items(a1.cli("audit", "list", "--event-type", "recording_watched"))}
    expect("user:boss" in by and len(by) == 2, "the audit has who watched", by)


def test_a_desktop_that_was_recorded_is_seen_again_by_the_same_page(env):
    """Its pictures and the mouse's, as they were sent; what was typed and copied is not there."""
    need_programs("Xvnc", "xterm")
    site = Site(env)
    a1 = site.cluster.a1
    typed = os.path.join(env.folder, "typed")
    with VncServer(env) as screen:
        start_terminal(env, screen, typed)
        offer(a1, "desk1", a1, screen.target, "vnc")
        a1.ok("workspace", "open", a1.name, "vnc")
        dev = Person(env, "dev", a1).log_in(a1)
        a1.ok("grant", "create", "--user", "dev", "--resource", "desk1", "--record", "must")
        refused = dev.rap("connect", "desk1", "--stdio")
        expect("requires session recording" in refused.err and "console" in refused.err, "no other way is open", refused)
        watcher = f"{site.url}/#code={a1.ok('user', 'create', 'boss', '--role', 'recording_viewer')['code']}"
        site.browse("desktop_recorded", link=f"{site.url}/#code={a1.ok('user', 'code', 'dev')['code']}", watcher=watcher, password=VNC_PASSWORD, typed=typed)
    file, = recordings(a1)
    with open(file, encoding="utf-8") as f:
        head, *lines = [json.loads(line) for line in f]
    stream, channels = b"".join(base64.b64decode(text) for _, _, text in lines), set()
    while len(stream) >= 16:
        channel, _, _, _, _, length = struct.unpack("<BBHIII", stream[:16])
        channels.add(channel)
        stream = stream[16 + length:]
    expect(head["desktop"] and 1 in channels and channels <= {1, 4}, "pictures, and nothing else", head, channels)
    by = [e["actor_id"] for e in items(a1.cli("audit", "list", "--event-type", "recording_watched"))]
    expect(by and set(by) == {"user:boss"}, "the audit has who watched", by)
    session, = wait_until(lambda: [s for s in items(a1.cli("session", "list", "--all")) if s["recording_sha256"] and s["closed_at"]],
                          "the finished recording")
    a1.ok("session", "delete-recording", session["id"], "--yes")
    expect(not recordings(a1), "a desktop's recording can be deleted")
    marks = {e["recorded"] for e in a1.get(f"/v1/audit?names=true&subject_id={session['id']}")["items"]}
    expect(marks == {False}, "the audit log offers no playback of it", marks)


def test_who_may_not_watch_does_not_and_nobody_watches_unseen(env):
    site = Site(env)
    a1 = site.cluster.a1
    ana, eve = Browser(site.port), Browser(site.port)
    expect(ana.log_in(a1.ok("user", "create", "ana", "--role", "recording_viewer")["code"])[0] == 200, "ana signs in")
    expect(eve.log_in(a1.ok("user", "create", "eve", "--role", "cluster_admin")["code"])[0] == 200, "eve signs in")
    status, answer = eve.ask("POST", "/v1/users/eve/roles", {"role": "recording_viewer"})
    expect(status == 403, "who administers hosts gives that to nobody", answer)


def test_people_read_what_the_leader_knows_at_any_authority(env):
    """What no follower knows is asked of the leader, in the person's name."""
    doors = [free_port(), free_port()]
    c = env.cluster(authorities=2, nodes=0)
    for node, port in zip((c.a1, c.a2), doors):
        node.stop()
        node.run_args += ["--api", f"127.0.0.1:{port}"]
        node.start()
    c.a1.ok("user", "create", "ana", "--role", "auditor")
    for port in doors:
        ana = Browser(port)
        code = c.a1.ok("user", "code", "ana")["code"]
        wait_until(lambda: ana.log_in(code)[0] == 200, "the authority that follows has heard of the code")
        status, answer = ana.ask("GET", "/v1/workloads")
        expect(status == 200, "a list that the leader has", answer)


def without_room_to_record(env, wanted):
    """The disk is full, as for a program that may write no long files. Returns the frames, what they showed, and what the file has."""
    browser, node = socket.socketpair()
    with browser, node, socket.socket(socket.AF_UNIX) as hangs, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as asks:
        hangs.bind(os.path.join(env.folder, "use.sock"))  # of a node that does not answer: the terminal stays open, and shows what is typed
        hangs.listen()
        p = spawn(env, ["sh", "-c", 'trap "" XFSZ; ulimit -f 16; exec "$0" __shell "$1" node 192.0.2.9', env.rap, env.folder],
                  stdin=node, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        node.close()
        say(browser, "signed 00 00 00 00 00")
        say(browser, "open 80 24 root web1")
        hangs.settimeout(60)
        asked, _ = hangs.accept()
        asks.connect(os.path.join(env.folder, "terminals", f"{p.pid}.rec"))
        asks.send(wanted)
        name = asks.recv(200).decode()
        file = os.path.join(env.folder, "recordings", f"{name}.cast")
        told, shown = [], b""
        with contextlib.closing(frames(browser)) as received:
            for i in range(400):
                line = f"line-{i:04}\n".encode()
                with contextlib.suppress(ConnectionError):
                    browser.sendall(bytes([0x82, 0x80 | len(line)]) + bytes(4) + line)
                # Lines that are echoed together share one event, and too few events would not fill the file.
                while line.strip() not in shown and (frame := next(received, None)):
                    told.append(frame)
                    shown += frame[1] if frame[0] == 2 else b""
        asked.close()
    with open(file, encoding="utf-8") as f:
        kept = "".join(json.loads(line)[2] for line in f.read().split("\n")[1:-1])  # the last one is no whole line
    return told, shown.decode(), kept


def test_a_terminal_goes_on_without_room_where_recording_is_only_tried(env):
    told, shown, kept = without_room_to_record(env, b"try")
    expect("line-0399" in shown and all(kind != 8 for kind, _ in told), "it goes on", told[-3:])
    expect("line-0001" in kept and "line-0399" not in kept, "the file has as much as there was room for", kept[-200:])
    notices = [data.decode() for kind, data in told if kind == 1 and b"recorded" in data]
    expect(notices == ["recorded", "unrecorded no space is left on the disk for the recording"], "the browser is told once", notices)


def test_nobody_sees_what_there_was_no_room_to_record(env):
    told, shown, kept = without_room_to_record(env, b"must")
    expect(any(kind == 8 and b"no space is left" in data for kind, data in told), "it ends, and says why", told[-3:])
    lost = [line for line in re.findall(r"line-\d{4}", shown) if line not in kept]
    expect("line-0001" in shown and not lost, "what was shown is in the file", lost, kept[-200:])


def test_what_is_not_recorded_ends_when_the_only_grant_left_wants_it(env):
    c, echo = env.cluster(authorities=1, nodes=1), Echo(env)
    offer(c.a1, "web1", c.a1, echo.target, "ssh")
    dev = Person(env, "dev", c.n1).log_in(c.a1)
    c.a1.ok("team", "create", "staff")
    c.a1.ok("team", "add", "staff", "dev")
    c.a1.ok("grant", "create", "--team", "staff", "--resource", "web1", "--record", "must")
    own = c.a1.ok("grant", "create", "--user", "dev", "--resource", "web1", "--record", "try")["id"]
    shell = dev.start("connect", "web1", "--stdio")
    expect(talk(shell) == b"hello\n", "a grant of their own does not insist on a recording")
    c.a1.ok("grant", "delete", own)
    expect(shell.wait(60) != 0, "it is over on a host that records nothing")
    gaps = wait_until(lambda: items(c.a1.cli("audit", "list", "--event-type", "recording_gap")), "the unrecorded session to be marked")
    expect([e["details"]["reason"] for e in gaps] == ["not_started"], "the audit log has the gap", gaps)


def test_two_terminals_with_one_signed_request_are_two_recorded_sessions(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana = Tenant(port, a1.ok("user", "create", "ana")["code"])
    asks = " ".join(signed_ask(ana, a1.id, "web1") for _ in range(2))
    # The target never answers, so the first terminal stays open.
    with socket.create_server(("127.0.0.1", 0)) as silent:
        offer(a1, "web1", a1, f"127.0.0.1:{silent.getsockname()[1]}", "ssh")
        a1.ok("grant", "create", "--user", "ana", "--resource", "web1", "--record", "must")
        silent.settimeout(LIMIT)
        connections = []
        for _ in range(2):
            sock = ask_for_shell(ana, f"https://127.0.0.1:{port}")[1]
            say(sock, f"signed {ana.key.public.hex()} {asks}")
            say(sock, "open 80 24 deploy web1")
            connections += [sock, silent.accept()[0]]
        wait_until(lambda: len({s["recording"] for s in items(a1.cli("session", "list"))} - {None}) == 2, "a session for each recording")
        for connection in connections:
            connection.close()


def test_a_gap_in_a_browser_recording_is_shown_to_the_user_and_the_viewer(env):
    site = Site(env)
    a1 = site.cluster.a1
    offer(a1, "web1", a1, Sshd(env, password=PASSWORD).target, "ssh")
    link = f"{site.url}/#code={a1.ok('user', 'create', 'dev', '--grant', 'web1')['code']}"
    watcher = f"{site.url}/#code={a1.ok('user', 'create', 'boss', '--role', 'platform_admin')['code']}"
    a1.ok("resource", "set", "web1", "--record", "try")
    a1.ok("cluster", "update", "--recording-size-mib", "1")
    site.browse("recording_gap", link=link, watcher=watcher, user=getpass.getuser(), password=PASSWORD)
    gaps = [e["details"]["reason"] for e in items(a1.cli("audit", "list", "--event-type", "recording_gap"))]
    expect(gaps == ["size_limit"], "the audit log has the gap", gaps)
    deleted, = items(a1.cli("audit", "list", "--event-type", "recording_deleted"))
    expect(deleted["details"]["reason"] == "contains a password", "the audit log has the reason for the deletion", deleted)
