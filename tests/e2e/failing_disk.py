"""A disk that fails on demand."""

import os

from lib import expect


class FailingDisk:
    """The disk of one node; started again, its daemon has tests/e2e/diskfault.c in front of it."""

    def __init__(self, env, node, restart=True):
        self.control = node.dir + ".diskfault"
        library = os.path.join(os.path.dirname(env.rap), "tests", "libdiskfault.so")
        expect(os.access(library, os.R_OK), f"no {library}: cmake --build makes it")
        node.environment = {"LD_PRELOAD": library, "DISKFAULT": self.control}
        if restart:
            node.stop()
            node.start()

    def fail(self, *lines):
        with open(self.control + ".new", "w", encoding="ascii") as f:
            f.write("".join(line + "\n" for line in lines))
        os.rename(self.control + ".new", self.control)

    def recover(self):
        os.unlink(self.control)
