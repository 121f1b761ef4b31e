"""Desktops as somebody has them who sits before a browser's window: each server in each browser, beside the authority and far from it."""

import contextlib
import os
import shutil

from access_tests import offer
from console_tests import NAME, Site
from desktop_tests import start_display, start_terminal, start_xrdp
from lib import LIBC, OK, NotRun, expect, free_port, need_root, wait_until
from overlay_tests import pinged
from secret_tests import PASSWORD, VncServer, need_programs
from workspace_tests import far_apart, rdp_worker
from x_screen import SHOWS

CLONE_NEWNET = 0x40000000
ALL = [("firefox", "rdp"), ("chromium", "vnc"), ("chromium", "rdp"), ("firefox", "vnc")]
# Twenty characters, 10,000 times in the clipboard. xrdp spoils other letters than ASCII in so long a text.
MANY = {"vnc": "Grüße an alle dort! ", "rdp": "Greetings to you all"}


@contextlib.contextmanager
def on_host_of(node):
    """What is started meanwhile has that node's network."""
    with open("/proc/thread-self/ns/net", "rb") as own, open(f"/run/netns/{node.prefix[-1]}" if node.prefix else own.name, "rb") as there:
        expect(LIBC.setns(there.fileno(), CLONE_NEWNET) == 0, f"the network of {node.name}")
        try:
            yield
        finally:
            LIBC.setns(own.fileno(), CLONE_NEWNET)


class FarSite(Site):
    def __init__(self, env):  # pylint: disable=super-init-not-called
        self.env, self.port, self.home = env, free_port(), os.path.join(env.folder, "home")
        self.url = f"https://{NAME}:{self.port}"
        self.cert, self.key = self.certify()
        self.cluster = far_apart(env)
        a1 = self.cluster.a1
        a1.stop()
        a1.run_args = [*a1.run_args, "--api", f"127.0.0.1:{self.port}", "--api-cert", self.cert, "--api-key", self.key]
        a1.start()


def need_all(env):
    need_root()  # xrdp
    need_programs("Xvnc", "Xvfb", "xterm", "xclip", "xdotool", "setxkbmap", "xrdp", "firefox", rdp_worker(env))


def sit_before(env, site, node, browser, kind):
    """A desktop behind that node."""
    a1, name = site.cluster.a1, f"{browser}-{kind}"
    typed = os.path.join(env.folder, f"typed-{name}")
    with on_host_of(node):
        screen = VncServer(env)
        start_terminal(env, screen, typed)
        offer(a1, name, node, screen.target if kind == "vnc" else start_xrdp(env, screen)[0], kind)
    wait_until(lambda: a1.cli("workspace", "open", node.name, kind).rc == OK, "the node to be reached")
    code = a1.ok("user", "create", name, "--grant", name)["code"]
    with screen, on_host_of(a1):
        computer, display = start_display(env)
        seen = site.browse("desktop_german", link=f"{site.url}/#code={code}", resource=name, kind=kind, password=PASSWORD, typed=typed,
                           display=display, there=screen.display, shows=SHOWS, many=MANY[kind], name=f"{name}-{node.name}",
                           firefox=shutil.which("firefox") if browser == "firefox" else None)
        computer.terminate()
    print(f"    {name}: the same desktop {seen['again']} ms after the page was loaded again")


def test_a_german_keyboard_clipboards_and_windows_work_in_each_browser(env):
    """Each browser and each server once; in the long form each with each."""
    need_all(env)
    site = Site(env)
    for browser, kind in ALL if env.long else ALL[2:]:
        sit_before(env, site, site.cluster.a1, browser, kind)


def test_a_german_keyboard_clipboards_and_windows_work_behind_two_relays(env):
    if not env.long:
        raise NotRun("it has a long form only: --long")
    need_all(env)
    site = FarSite(env)
    c = site.cluster
    for browser, kind in ALL:
        sit_before(env, site, c.b1, browser, kind)
    expect(pinged(c.a1, c.b1)["path"] == "relayed", "there is no direct way")
