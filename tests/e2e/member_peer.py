"""The two ends of TCP connections through a pool:

    serve PORT      answers each byte with the address from which the connection came
    ask PORT COUNT  makes that many connections to loopback, each with a timeout of 3 s; prints [[address or error, seconds]]"""

import contextlib
import json
import socket
import sys
import threading
import time

TIMEOUT_S = 3


def answer(client, address):
    with client, contextlib.suppress(OSError):
        while client.recv(1):
            client.sendall(f"{address[0]}\n".encode())


def serve(port):
    listener = socket.create_server(("", int(port)))
    print("ready", flush=True)
    while True:
        threading.Thread(target=answer, args=listener.accept(), daemon=True).start()


def ask_once(port):
    try:
        with socket.create_connection(("127.0.0.1", int(port)), TIMEOUT_S) as s:
            s.sendall(b"?")
            return s.recv(64).decode().strip() or "closed"
    except OSError as e:
        return str(e)


def ask(port, count):
    results = []
    for _ in range(int(count)):
        began = time.monotonic()
        results.append((ask_once(port), time.monotonic() - began))
    print(json.dumps(results))


if __name__ == "__main__":
    {"serve": serve, "ask": ask}[sys.argv[1]](*sys.argv[2:])
