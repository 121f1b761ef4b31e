"""Debian's default limits for sockets, on a machine that may have others."""

import os
import subprocess

from lib import CHECKOUT, Failure

SOCKET_BUFFER_BYTES = 2 * 212992  # The kernel doubles the size that it grants.


def built_for_tests(env, name):
    """The path of a test program or library: in the build tree of env.rap, or else in the release build."""
    for tree in (os.path.dirname(env.rap), os.path.join(CHECKOUT, "build")):
        if os.path.exists(path := os.path.join(tree, "tests", name)):
            return path
    raise Failure(f"tests/{name} is not built")


def stock_buffers(env):
    """The environment variables that limit the socket buffers of a node or client, even if it runs as root."""
    return {"LD_PRELOAD": built_for_tests(env, "libstocklimits.so"),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def use_stock_tcp(*prefix):
    """Configures the network namespace that the command prefix enters. A namespace cannot always choose its default congestion
    control, so loopback gets CUBIC from its route."""
    subprocess.run([*prefix, "sh", "-ec", """
        sysctl -qw net.ipv4.tcp_rmem='4096 131072 6291456' net.ipv4.tcp_wmem='4096 16384 4194304'
        ip route replace local 127.0.0.1 dev lo table local congctl cubic"""], check=True, capture_output=True)
