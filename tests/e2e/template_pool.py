"""The stopped clusters that the workers of a run copy for their tests (Env.cluster)."""

import collections
import contextlib
import fcntl
import glob
import itertools
import json
import os
import socket

StoppedNode = collections.namedtuple("StoppedNode", "name port id dir")


def can_listen(port):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp, socket.socket() as tcp:
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            udp.bind(("127.0.0.1", port))
            tcp.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


class TemplatePool:
    """A copy listens on the ports of its template, so each template is locked for one test at a time. The pool grows
    when all templates of a size are locked."""

    def __init__(self, folder):
        self.folder, self.locks = folder, contextlib.ExitStack()

    @staticmethod
    def read(path):
        with open(path, encoding="utf-8") as f:
            return [StoppedNode(*fields) for fields in json.load(f)]

    def ports(self):
        return {node.port for path in glob.glob(f"{glob.escape(self.folder)}/template-*.json") for node in self.read(path)}

    def borrow(self, name, create):
        """Returns the nodes of a template, which stays locked until release(). create(folder) makes a new template."""
        for number in itertools.count():
            path = os.path.join(self.folder, f"{name}-{number}")
            lock = self.locks.enter_context(open(f"{path}.lock", "ab"))
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            if not os.path.exists(f"{path}.json"):
                nodes = create(path)
                with open(f"{path}.new", "w", encoding="utf-8") as f:
                    json.dump(nodes, f)
                os.rename(f"{path}.new", f"{path}.json")
                return nodes
            nodes = self.read(f"{path}.json")
            if all(can_listen(node.port) for node in nodes):  # A thread of an earlier test may still have one.
                return nodes

    def release(self):
        self.locks.close()
