"""Programs at the other end in the tests of service names. Each server prints "ready" when it listens.

    names_peer.py resolver LOG ANSWER ADDRESS...   answers every A query with ANSWER, and appends each name to LOG
    names_peer.py serve WORD PORT                  greets with WORD on every address, and then echoes
    names_peer.py greeting HOST PORT               prints the server's greeting, or the error
    names_peer.py timed HOST PORT                  also prints the seconds that this took
    names_peer.py talk HOST PORT                   prints the greeting, then the reply to each line of standard input
    names_peer.py query SERVER NAME...             sends A queries from one socket, and prints each address or rcode
    names_peer.py unread COUNT                     connects to rap-net COUNT times, and prints how many connections got sockets
    names_peer.py borrow PORT                      connects the listener from rap-net to a local port, and prints the outcome"""

import socket
import struct
import sys
import threading
import time


def in_background(function, *args):
    threading.Thread(target=function, args=args).start()


def dns_address(host):
    family, _, _, _, address = socket.getaddrinfo(host, 53, type=socket.SOCK_DGRAM)[0]
    return family, address


def resolver(log, answer, *hosts):
    def respond(s):
        while True:
            message, client = s.recvfrom(1500)
            labels, at = [], 12
            while message[at]:
                labels.append(message[at + 1:at + 1 + message[at]].decode().lower())
                at += 1 + message[at]
            with open(log, "a", encoding="utf-8") as f:
                print(".".join(labels), file=f)
            wants_address = message[at + 1:at + 3] == b"\0\1"
            record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 0, 4) + socket.inet_aton(answer) if wants_address else b""
            s.sendto(message[:2] + struct.pack("!5H", 0x8180, 1, wants_address, 0, 0) + message[12:at + 5] + record, client)
    for host in hosts:
        family, address = dns_address(host)
        s = socket.socket(family, socket.SOCK_DGRAM)
        s.bind(address)
        in_background(respond, s)
    print("ready", flush=True)


def serve(word, port):
    def echo(client):
        with client:
            try:
                client.sendall(f"{word}\n".encode())
                while data := client.recv(4096):
                    client.sendall(data)
            except OSError:
                pass
    listener = socket.create_server(("0.0.0.0", int(port)))
    print("ready", flush=True)
    while True:
        in_background(echo, listener.accept()[0])


def greeting(host, port):
    try:
        with socket.create_connection((host, int(port)), 20) as s:
            print(s.makefile().readline().strip())
    except OSError as e:
        print(type(e).__name__)


def timed(host, port):
    began = time.monotonic()
    greeting(host, port)
    print(time.monotonic() - began)


def talk(host, port):
    with socket.create_connection((host, int(port)), 60) as s:
        replies = s.makefile()
        print(replies.readline().strip(), flush=True)
        for line in sys.stdin:
            s.sendall(line.encode())
            print(replies.readline().strip(), flush=True)


def query(server, *names):
    family, address = dns_address(server)
    with socket.socket(family, socket.SOCK_DGRAM) as s:
        s.settimeout(10)
        s.connect(address)
        for name in names:
            labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
            s.send(struct.pack("!6H", 7, 0x100, 1, 0, 0, 0) + labels + b"\0\0\1\0\1")
            response = s.recv(512)
            print(socket.inet_ntoa(response[-4:]) if response[7] else f"rcode {response[3] & 15}")


def connect_to_rules():
    s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    s.settimeout(10)
    s.connect("/run/rap-names/rules.sock")
    return s


def unread(count):
    connections = [connect_to_rules() for _ in range(int(count))]
    print(sum(len(s.recv(1)) for s in reversed(connections)))  # rap-net serves the last connection last


def borrow(port):
    with connect_to_rules() as rules, socket.socket(fileno=socket.recv_fds(rules, 1, 3)[1][0]) as s:
        s.shutdown(socket.SHUT_RD)
        s.settimeout(3)
        try:
            s.connect(("127.0.0.1", int(port)))
            print("connected")
        except OSError:
            print("blocked")


if __name__ == "__main__":
    {f.__name__: f for f in (resolver, serve, greeting, timed, talk, query, unread, borrow)}[sys.argv[1]](*sys.argv[2:])
    for thread in threading.enumerate()[1:]:
        thread.join()
