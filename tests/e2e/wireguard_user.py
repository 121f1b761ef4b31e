"""Fixtures for tests that add WireGuard devices."""

import os
import subprocess

from api_tests import Laptop
from lib import need_root, wait_until


def start_helper(env, name="net"):
    """Runs rap-net in namespaces of its own, so that the gateway's interfaces stay off this host. Returns its socket."""
    need_root()
    path = os.path.join(env.folder, name)
    helper = subprocess.Popen(["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
                               'mount -t tmpfs none /run && exec "$0" --listen "$1"', os.path.join(os.path.dirname(env.rap), "rap-net"), path],
                              preexec_fn=env.child_setup)
    env.at_end.append(lambda: (helper.kill(), helper.wait()))
    wait_until(lambda: os.path.exists(path), "rap-net to listen")
    return path


class DeviceOwner(Laptop):
    """A user with a password factor, which confirms each addition and renewal."""

    def enrol(self, api, code):
        self.ok("login", f"https://{api}", "--code", code)
        with open(os.path.join(self.home, "password"), "w", encoding="ascii") as f:
            f.write("a long enough password")
        self.confirm("mfa", "add", "password", "--no-authenticator")
        return self

    def confirm(self, *args):
        return self.ok(*args, "--password-file", os.path.join(self.home, "password"))

    def add_device(self, name, *options):
        """Returns the path of the configuration file."""
        path = os.path.join(self.home, f"{name}.conf")
        self.confirm("device", "wireguard", "add", name, "--file", path, *options)
        return path
