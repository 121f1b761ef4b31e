"""Keyboards, clipboards and screen sizes of browser desktops, against TigerVNC, x11vnc, QEMU and xrdp."""

import contextlib
import os
import re
import socket
import ssl
import struct
import subprocess
import threading

from access_tests import offer
from browser import openssl
from desktop_tests import start_display, start_xrdp
from lib import OK, expect, free_port, need_root, wait_until
from secret_tests import PASSWORD, VncServer, need_programs
from services import Person, spawn
from shares import FAST_HEARTBEAT, expect_share_alert, share_metric, wait_for_no_share_alert
from workspace_tests import HANDSHAKE, Desk, open_desk, rdp_worker, rubbish

DISPLAY, INPUT, CONTROL, CLIPBOARD = 1, 2, 3, 5
SHIFT, RIGHT_ALT, PLAIN_ALT = 0x2a, 0x138, 2
# Each has more letters than TigerVNC has spare key codes.
ALPHABETS = {"ru": "йцукенгшщзхъфывапролджэячсмитьбюё", "gr": "ςερτυθιοπασδφγηξκλζχψωβνμ", "il": "קראטוןםפשדגכעיחלךףזסבהנמצתץ",
             "ara": "ضصثقفغعهخحجدشسيبلاتنمكطئءؤرىةوزظ", "th": "ๆไำพะรนยบลฟหกดาสวงผปแอทมใฝ"}


def key(scan, character="\0", down=True, flags=0):
    return struct.pack("<BBHI", 1, down | flags, scan, ord(character))


def tap(scan, character="\0"):
    return key(scan, character) + key(scan, down=False)


def read_text(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return f.read()


class RawTerminal:
    """An xterm that writes its input, including mouse reports, to a file."""

    def __init__(self, env, display, desk):
        self.path, self.desk = os.path.join(env.folder, f"typed{display}"), desk
        spawn(env, ["xterm", "-display", display, "-u8", "-geometry", "100x30+0+0", "-e", "sh", "-c",
                    rf"stty raw -echo; printf '\033[?1000h\033[?1006h'; cat > {self.path}"],
              env=os.environ | {"LC_ALL": "C.UTF-8"}, stderr=subprocess.DEVNULL)
        wait_until(lambda: os.path.exists(self.path), "xterm to start")

        def has_focus():
            desk.say(INPUT, struct.pack("<BBHHH", 3, 0, 200, 150, 0) + tap(0x39, " "))
            return read_text(self.path) != ""
        wait_until(has_focus, "xterm to receive keys")

    def received(self, events):
        """The input that these events produce. Enter marks its end."""
        lines = read_text(self.path).count("\n")  # read_text turns the carriage return into a line feed
        self.desk.say(INPUT, events + tap(0x1c))
        wait_until(lambda: read_text(self.path).count("\n") > lines, "the keys to arrive")
        return read_text(self.path).split("\n")[lines].strip(" ")


def connect(env, kind, target, credentials=None):
    """An open desktop, and the state that announced it."""
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "desk1", a1, target, kind)
    a1.ok("workspace", "open", a1.name, kind)
    ana = Person(env, "ana", a1).log_in(a1, "desk1")
    desk = wait_until(lambda: open_desk(ana, "desk1"), "the node to enable desktops")
    if credentials is not None:
        desk.say(CONTROL, b"\x05" + credentials)
    state = desk.until(b"\x10open")
    desk.until(b"", channel=DISPLAY)
    return desk, state


def wait_for_port(port):
    def listens():
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", port)) == 0
    wait_until(listens, "the VNC server to listen")


def paste(desk, display, text):
    """The server may not be ready for the first attempt. Returns the bytes of the desktop's clipboard."""
    def attempt():
        desk.say(CLIPBOARD, text.encode())
        return subprocess.run(["timeout", "3", "xclip", "-display", display, "-selection", "clipboard", "-o"],
                              capture_output=True, check=False).stdout
    return wait_until(attempt, "the desktop's clipboard to be set", limit=60, every=0.5)


def copy(env, desk, display, text):
    """Returns the text that reaches the browser."""
    with open(path := os.path.join(env.folder, "copied"), "wb") as f:
        f.write(text.encode())
    spawn(env, ["xclip", "-display", display, "-selection", "clipboard", "-quiet", "-i", path], stderr=subprocess.DEVNULL)
    return desk.until(text[0].encode(), channel=CLIPBOARD).decode()


def test_tigervnc_receives_non_latin_alphabets_and_the_right_alt_key(env):
    need_programs("Xvnc", "xterm", "setxkbmap")
    with VncServer(env) as screen:
        desk, state = connect(env, "vnc", screen.target, b"\0" + PASSWORD.encode())
        expect(b"place" not in state, "the browser composes the characters", state)
        terminal = RawTerminal(env, screen.display, desk)
        left = terminal.received(key(0x38) + tap(0x30, "b") + key(0x38, down=False))
        right = terminal.received(key(RIGHT_ALT, flags=PLAIN_ALT) + tap(0x30, "b") + key(RIGHT_ALT, down=False))
        expect(left == right != "b", "both Alt keys act alike", left, right)
        for layout, letters in ALPHABETS.items():
            subprocess.run(["setxkbmap", "-display", screen.display, layout], check=True)
            got = terminal.received(b"".join(tap(0x10, letter) for letter in letters))
            expect(got == letters, f"all letters of the layout {layout} arrive", got)
        desk.end()


def test_x11vnc_receives_cyrillic_keys_and_exchanges_the_clipboard(env):
    need_programs("Xvfb", "x11vnc", "xterm", "xclip", "xdotool", "setxkbmap")
    display, port = start_display(env)[1], free_port()
    subprocess.run(["xdotool", "key", "shift"], env=os.environ | {"DISPLAY": display}, check=True)  # activates the XTEST keyboard
    subprocess.run(["setxkbmap", "-display", display, "ru"], check=True)
    # By default x11vnc ignores the clipboard for the first 45 seconds.
    spawn(env, ["x11vnc", "-display", display, "-localhost", "-noipv6", "-rfbport", port, "-nopw", "-forever", "-noshm", "-q"],
          env=os.environ | {"X11VNC_AVOID_WINDOWS": "never"}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for_port(port)
    desk, _ = connect(env, "vnc", f"127.0.0.1:{port}")
    got = RawTerminal(env, display, desk).received(b"".join(tap(0x10, letter) for letter in ALPHABETS["ru"]))
    expect(got == ALPHABETS["ru"], "all letters arrive", got)
    got = paste(desk, display, "Grüße")
    expect(got == "Grüße".encode("latin-1"), "the paste arrives", got)
    desk.say(CLIPBOARD, "Привет".encode())
    expect(b"Latin-1" in desk.until(b"\x10notice"), "the user is warned about other characters")
    got = copy(env, desk, display, "> Привет")
    expect(got == "> Привет", "the copy arrives", got)
    desk.end()


def test_an_empty_clipboard_of_the_server_does_not_reach_the_browser(env):
    cuts = b"".join(struct.pack(">B3xI", 3, len(text)) + text for text in (b"", "Grüße".encode("latin-1")))
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "desk1", a1, rubbish(HANDSHAKE + cuts), "vnc")
    a1.ok("workspace", "open", a1.name, "vnc")
    ana = Person(env, "ana", a1).log_in(a1, "desk1")
    first = wait_until(lambda: open_desk(ana, "desk1"), "the node to enable desktops").until(b"", channel=CLIPBOARD)
    expect(first.decode() == "Grüße", "the first text that arrives", first)


def test_a_qemu_guest_receives_the_physical_keys(env):
    need_programs("qemu-system-x86_64")
    port, log = free_port(), os.path.join(env.folder, "qemu.log")
    with open(log, "wb") as f:
        spawn(env, ["qemu-system-x86_64", "-nodefaults", "-vga", "std", "-m", "32", "-vnc", f"127.0.0.1:{port - 5900}",
                    "-name", "vm1", "-trace", "input_event_key_qcode"], stderr=f)
    wait_for_port(port)
    desk, state = connect(env, "vnc", f"127.0.0.1:{port}")
    expect(b"open place" in state, "the browser passes dead keys on", state)
    # QEMU confirms its key event before it sends the first pixels. Batches of type 5 only set the size.
    while desk.until(b"", channel=DISPLAY)[0] == 5:
        pass
    # A German keyboard's z, ö, /, dead key and AltGr; a Russian letter; a keypad digit, which needs Num Lock; an arrow key.
    desk.say(INPUT, tap(0x15, "z") + tap(0x27, "ö") + key(SHIFT) + tap(0x08, "/") + key(SHIFT, down=False) + tap(0x0d) + tap(RIGHT_ALT)
             + tap(0x10, "й") + tap(0x4f, "1") + tap(0x148))
    wait_until(lambda: "qcode up, down 0" in read_text(log), "the last key")
    keys = re.findall(r"qcode (\w+), down 1", read_text(log))
    expect(keys == ["y", "semicolon", "shift", "7", "equal", "alt_r", "q", "num_lock", "kp_1", "up"], "the guest's keys", keys)
    desk.end()


def test_xrdp_exchanges_the_clipboard_resizes_and_scrolls_sideways(env):
    need_root()  # xrdp
    need_programs("Xvnc", "xterm", "xclip", "xrdp", rdp_worker(env))
    with VncServer(env) as screen:
        desk, _ = connect(env, "rdp", start_xrdp(env, screen)[0], b"na\0na")
        terminal = RawTerminal(env, screen.display, desk)
        right, left = (struct.pack("<BBHHH", 4, flags, 200, 150, 0) for flags in (3, 2))
        buttons = re.findall(r"<(\d+);\d+;\d+M", terminal.received(right + left))
        expect(buttons == ["67", "66"], "xterm reports a step to the right and a step to the left", buttons)
        got = paste(desk, screen.display, "from the browser")
        expect(got == b"from the browser", "the paste arrives", got)
        got = copy(env, desk, screen.display, "from the desktop")
        expect(got == "from the desktop", "the copy arrives", got)
        desk.say(CONTROL, struct.pack("<BHHH", 3, 640, 480, 100))
        desk.until(b"\5\0\0\0\0\0" + struct.pack("<HH", 640, 480), channel=DISPLAY)
        desk.end()


def start_nla_server(env, statuses):
    """Answers each login with the next NTSTATUS (MS-CSSP, section 2.2.1), or for None with silence. Returns its address."""
    path = os.path.join(env.folder, "nla")
    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=win1", "-keyout", f"{path}.key", "-out", f"{path}.pem")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{path}.pem", f"{path}.key")
    listener = socket.create_server(("127.0.0.1", 0))
    env.at_end.append(listener.close)

    def answer(client):
        if not client.recv(4096):
            return
        client.sendall(bytes.fromhex("030000130ed000000000000200080002000000"))  # selects NLA
        with context.wrap_socket(client, server_side=True) as tls:
            tls.recv(4096)
            if statuses[0] is not None:
                tls.sendall(bytes.fromhex("300da003020106a4060204") + struct.pack(">I", statuses[0]))
            while tls.recv(4096):
                pass

    def serve():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError), listener.accept()[0] as client:
                answer(client)
    threading.Thread(target=serve, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def test_a_failed_rdp_login_names_its_cause(env):
    """The long form also waits for a server that stalls."""
    need_programs(rdp_worker(env))
    causes = {0xc0000072: b"is disabled", 0xc0000193: b"account has expired", 0xc0000224: b"must be changed",
              0xc000006e: b"restriction", 0xc000015b: b"not allowed to log in"}
    if env.long:
        causes[None] = b"limit of 50 seconds"
    statuses = list(causes)
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "desk1", a1, start_nla_server(env, statuses), "rdp")
    a1.ok("workspace", "open", a1.name, "rdp")
    ana = Person(env, "ana", a1).log_in(a1, "desk1")
    while statuses:
        desk = wait_until(lambda: open_desk(ana, "desk1"), "the node to enable desktops")
        desk.say(CONTROL, b"\x05CORP\\jane\0secret")
        state = desk.until(b"\x10closed")
        expect(causes[statuses.pop(0)] in state, "the cause is named", state)
        desk.end()


def test_the_limits_of_screen_size_and_open_desktops_are_named(env):
    a1 = env.cluster(authorities=1, nodes=0, run_args=FAST_HEARTBEAT).a1
    offer(a1, "desk1", a1, rubbish(HANDSHAKE, reads=True), "vnc")
    offer(a1, "wide", a1, rubbish(HANDSHAKE[:18] + struct.pack(">HH", 11520, 2160) + HANDSHAKE[22:]), "vnc")
    a1.ok("workspace", "open", a1.name, "vnc")
    ana = Person(env, "ana", a1).log_in(a1, "desk1", "wide")
    wide = wait_until(lambda: open_desk(ana, "wide"), "the node to enable desktops")
    expect(b"limit of 8192 pixels" in (state := wide.until(b"\x10closed")), "the size limit is named", state)
    wide.end()
    wait_until(lambda: share_metric(a1, "used", "vnc_desktops") == 0, "the closed desktop to free its place")

    def expect_refusal(person, text):
        refused = Desk(person, "desk1").process
        expect(refused.wait(20) != OK, f"the desktop of {person.name} is refused")
        expect(text in (error := refused.stderr.read()), "the limit is named", error)
        expect(b"next: close a desktop" in error, "the remedy follows", error)
    desks = [open_desk(ana, "desk1") for _ in range(11)]
    expect_share_alert(a1, "vnc_desktops", "User ana")
    desks += [open_desk(ana, "desk1") for _ in range(3)]
    expect_refusal(ana, b"you have used your share of the 16 open vnc desktops")
    bob, cy = (Person(env, name, a1).log_in(a1, "desk1") for name in ("bob", "cy"))
    others = [open_desk(person, "desk1") for person in (bob, cy)]
    expect_refusal(cy, b"limit of 16 open vnc desktops")
    for desk in desks + others:
        desk.end()
    wait_for_no_share_alert(a1)
    open_desk(ana, "desk1")
