"""Receives the kernel's record of every process that exits on this machine (taskstats, a generic netlink family).

The kernel sends the records only to a process with CAP_NET_ADMIN in the initial user and PID namespaces."""

import collections
import os
import socket
import struct

NETLINK_GENERIC, NLMSG_ERROR, NLM_F_REQUEST, NLM_F_ACK, SO_RCVBUFFORCE = 16, 2, 1, 4, 33
GENL_ID_CTRL, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_ID, CTRL_ATTR_FAMILY_NAME = 16, 3, 1, 2
TASKSTATS_CMD_GET, ATTR_PID, ATTR_REGISTER_CPUMASK, ATTR_DEREGISTER_CPUMASK = 1, 1, 3, 4
TYPE_STATS, TYPE_AGGR_PID = 3, 4
HEADER_BYTES = 20  # struct nlmsghdr and struct genlmsghdr
QUEUE_BYTES = 256 << 20  # a limit, not an allocation
# The fields ac_exitcode, ac_comm, ac_ppid and ac_tgid of struct taskstats in <linux/taskstats.h>.
STATS = struct.Struct("=4xI72x32s16x4xI232xI")
VERSION_WITH_TGID = 12

# One thread that exited. name is padded with zero bytes, and status is as wait(2) reports it.
Exit = collections.namedtuple("Exit", "pid parent name status")


def attribute(message, start, wanted):
    """The offset of the value of the first netlink attribute of this type."""
    while True:
        length, kind = struct.unpack_from("=HH", message, start)
        if kind & 0x3FFF == wanted:
            return start + 4
        start += (length + 3) & ~3


class Listener:
    """The constructor raises OSError if this process cannot have the records."""

    def __init__(self):
        self.socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_GENERIC)
        try:
            self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, QUEUE_BYTES)
            answer = self.call(GENL_ID_CTRL, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_NAME, b"TASKSTATS\0")
            self.family, = struct.unpack_from("=H", answer, attribute(answer, HEADER_BYTES, CTRL_ATTR_FAMILY_ID))
            own = self.call(self.family, TASKSTATS_CMD_GET, ATTR_PID, struct.pack("=I", os.getpid()))
            self.offset = attribute(own, attribute(own, HEADER_BYTES, TYPE_AGGR_PID), TYPE_STATS)
            if struct.unpack_from("=H", own, self.offset)[0] < VERSION_WITH_TGID:
                raise OSError("the exit records of this kernel lack the process id")
            with open("/sys/devices/system/cpu/possible", "rb") as f:
                self.cpus = f.read().strip() + b"\0"
            self.call(self.family, TASKSTATS_CMD_GET, ATTR_REGISTER_CPUMASK, self.cpus, NLM_F_ACK)
        except OSError:
            self.socket.close()
            raise

    def send(self, family, command, kind, value, flags=0):
        body = struct.pack("=BBxxHH", command, 1, 4 + len(value), kind) + value + bytes(-len(value) % 4)
        self.socket.send(struct.pack("=IHHII", 16 + len(body), family, NLM_F_REQUEST | flags, 0, 0) + body)

    def call(self, *request):
        self.send(*request)
        answer = self.socket.recv(65536)
        kind, error = struct.unpack_from("=4xH10xi", answer)
        if kind == NLMSG_ERROR and error != 0:
            raise OSError(-error, os.strerror(-error))
        return answer

    def take(self):
        """Yields the records that have arrived. Raises OSError if the kernel has dropped some."""
        while True:
            try:
                message = self.socket.recv(4096, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return
            if len(message) >= self.offset + STATS.size:  # The acknowledgement can arrive after a record.
                status, name, parent, pid = STATS.unpack_from(message, self.offset)
                yield Exit(pid, parent, name, status)

    def close(self):
        self.send(self.family, TASKSTATS_CMD_GET, ATTR_DEREGISTER_CPUMASK, self.cpus)
        self.socket.close()
