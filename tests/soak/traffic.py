"""The TCP endpoints of the memory watch. They are a separate program because they run in network namespaces.

    traffic.py serve HOST PORT    Runs an echo server. Prints "ready" when it listens.
    traffic.py client HOST PORT   Opens one connection and keeps it. Reads commands, and prints "ok" or an error for each:
        kept BYTES                Exchanges that many bytes on the kept connection.
        new BYTES                 Exchanges that many bytes on a new connection."""

import contextlib
import os
import signal
import socket
import sys
import threading

CHUNK = 32768
TIMEOUT_S = 30


def echo(connection: socket.socket) -> None:
    with connection, contextlib.suppress(OSError):
        while data := connection.recv(CHUNK):
            connection.sendall(data)


def serve(address: tuple[str, int]) -> None:
    listener = socket.create_server(address)
    print("ready", flush=True)
    while True:
        threading.Thread(target=echo, args=(listener.accept()[0],), daemon=True).start()


def exchange(connection: socket.socket, size: int) -> None:
    with connection.makefile("rb") as reader:
        for offset in range(0, size, CHUNK):
            data = os.urandom(min(CHUNK, size - offset))
            connection.sendall(data)
            if reader.read(len(data)) != data:
                raise OSError("the echo differs from the data that was sent")


def client(address: tuple[str, int]) -> None:
    kept = socket.create_connection(address, TIMEOUT_S)
    kept_error = None  # After an error, a late echo would be mistaken for corrupt data.
    for line in sys.stdin:
        command, size = line.split()
        if command == "kept" and kept_error is not None:
            print(kept_error, flush=True)
            continue
        try:
            if command == "kept":
                exchange(kept, int(size))
            else:
                with socket.create_connection(address, TIMEOUT_S) as connection:
                    exchange(connection, int(size))
            print("ok", flush=True)
        except OSError as e:
            if command == "kept":
                kept_error = e
            print(e, flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    {"serve": serve, "client": client}[sys.argv[1]]((sys.argv[2], int(sys.argv[3])))
