"""Somebody who sends all that they can, as fast as it is answered, for so many seconds. Prints how often they were.

    crowd_of.py user SECONDS SOCKET                     any user of a member host
    crowd_of.py person SECONDS PORT CLUSTER CODE        somebody with an account and no role, by HTTPS
    crowd_of.py address SECONDS PORT UDP_PORT           a host that belongs to nobody"""

import collections
import http.client
import json
import os
import secrets
import socket
import struct
import sys
import threading
import time

from browser import Browser
from flooder import field

HELLO, LOGIN, WHOAMI, OPEN, LEASE, REPORT = range(1, 7)
SAID, LOCK = collections.Counter(), threading.Lock()


def side_by_side(until, *works):
    """Each again and again, whatever becomes of it."""
    def run(work):
        while time.monotonic() < until:
            try:
                what = work()
            except (OSError, http.client.HTTPException) as e:
                what = type(e).__name__
                time.sleep(0.01)
            with LOCK:
                SAID[str(what)] += 1
    threads = [threading.Thread(target=run, args=(w,)) for w in works]
    for t in threads:
        t.start()
    for t in threads:
        t.join()


# --- a user of the host ---

def user(until, path):
    def say(request, hold_s=0.0):
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(20)
            s.connect(path)
            s.sendall(request)
            time.sleep(hold_s)
            return len(s.recv(4096)) > 0

    def ask():
        body = (b"\x85" + field(1, secrets.choice((HELLO, LOGIN, WHOAMI, OPEN, LEASE, REPORT))) + field(2, os.urandom(40)) +
                field(3, os.urandom(64)) + field(4, os.urandom(32)) + field(5, os.urandom(32)))
        return say(struct.pack(">I", len(body)) + body)

    def half():
        try:
            return say(struct.pack(">I", 60000) + os.urandom(secrets.randbelow(50000)), 9)
        except OSError:
            time.sleep(0.2)
            return "turned away"

    def noise():
        return say(os.urandom(2000))
    side_by_side(until, *[ask] * 24, *[noise] * 2, *[half] * 200)


# --- a person ---

def person(until, port, cluster, code):
    b = Browser(int(port), cluster_id=cluster)
    status, said = b.log_in(code)
    assert status < 300, said
    def targets():
        code = {"kind": "recovery", "public_key": secrets.token_hex(32)}
        return (("GET", "/v1/person", None), ("GET", "/v1/nodes", None), ("GET", "/v1/factors", None), ("POST", "/v1/factors", code),
                ("POST", "/v1/factors/codes", {"public_keys": [secrets.token_hex(32) for _ in range(8)]}),
                ("POST", "/v1/groups", {"name": "mine"}), ("POST", "/v1/tokens", {}), ("POST", "/v1/users", {"login": "x" * 60000}),
                ("POST", "/v1/login/factor", {"login": "ops"}))

    def ask():
        return "/".join(sorted({str(status) for status, _ in b.send_all(*(b.ready(*t) for t in targets()))}))
    side_by_side(until, *[ask] * 6)


# --- an address ---

def address(until, port, udp_port):
    port, udp_port, source = int(port), int(udp_port), "127.0.6.6"

    def connect():
        return socket.create_connection(("127.0.0.1", port), 20, (source, 0))

    def hold():
        with connect() as s:
            s.settimeout(9)
            try:
                s.recv(1)
            except TimeoutError:
                return "held"
        time.sleep(0.2)  # the other ones here want to get on, too
        return "turned away"

    def ask():
        b = Browser(port, source=source, cluster_id="00000000-0000-0000-0000-000000000000")
        return b.log_in(secrets.token_hex(8))[0]

    def packets():
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.bind((source, 0))
            for _ in range(100):
                head = b"\xc3\0\0\0\1\x08" + secrets.token_bytes(8) + b"\x08" + secrets.token_bytes(8) + b"\0\x44\x7d"
                s.sendto(head + secrets.token_bytes(1200 - len(head)), ("127.0.0.1", udp_port))
        time.sleep(0.01)
        return "packets"
    side_by_side(until, *[hold] * 300, *[ask] * 4, packets)


if __name__ == "__main__":
    {"user": user, "person": person, "address": address}[sys.argv[1]](time.monotonic() + float(sys.argv[2]), *sys.argv[3:])
    print(json.dumps(SAID))
