"""Devices between a user and an authority: proxies that inspect TLS or filter server names, and captive portals."""

import contextlib
import os
import select
import socket
import ssl
import subprocess
import threading

PUBLIC_NAME = "rap.example.test"


def unverified_tls():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def read_head(s):
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (byte := s.recv(1)):
            raise ConnectionError("closed within the header")
        head += byte
    return head


def response(status, header="Content-Type: text/html"):
    return f"HTTP/1.1 {status} Text\r\n{header}\r\nContent-Length: 6\r\nConnection: close\r\n\r\n<html>".encode()


class Middlebox:
    """A CONNECT proxy, and a transparent one, that leads every connection to `upstream`. `mode` is one of the methods below. Its
    certificate is in the file `ca`."""

    def __init__(self, env, upstream, at=("127.0.0.1", 0), source="127.0.0.9"):
        self.upstream, self.source, self.mode = upstream, source, self.forward
        self.answer = lambda head: None  # replaces the server's response to an inspected request
        self.added_header, self.hellos, self.plaintext = b"", [], []
        self.listener = socket.create_server(at)
        self.port = self.listener.getsockname()[1]
        self.url, self.ca = f"http://{at[0]}:{self.port}", os.path.join(env.folder, f"middlebox-{self.port}.crt")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                        "/CN=Middlebox", "-addext", f"subjectAltName=DNS:{PUBLIC_NAME},DNS:localhost,DNS:node.rap,IP:{upstream[0]}", "-keyout",
                        f"{self.ca}.key", "-out", self.ca], check=True, capture_output=True)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.ca, f"{self.ca}.key")
        env.at_end.insert(0, lambda: self.listener.shutdown(socket.SHUT_RDWR))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError):
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if client.recv(1, socket.MSG_PEEK) == b"C":
                read_head(client)
                client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            hello = client.recv(4096, socket.MSG_PEEK)
            self.hellos.append(hello)
            self.mode(client, hello)

    def dial(self):
        server = socket.create_connection(self.upstream, source_address=(self.source, 0))
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return server

    @staticmethod
    def relay(a, b, seen):
        while True:
            for source in select.select([a, b], [], [])[0]:
                source.setblocking(False)
                try:
                    data = source.recv(65536)
                except ssl.SSLWantReadError:
                    continue
                finally:
                    source.setblocking(True)
                if not data:
                    return
                seen.append(data)
                (b if source is a else a).sendall(data)

    def forward(self, client, _):
        with self.dial() as server:
            self.relay(client, server, [])

    def reset_cluster_name(self, client, hello):
        if b"node.rap" not in hello:
            self.forward(client, hello)

    def drop_cluster_name(self, client, hello):
        self.reset_cluster_name(client, hello)
        while b"node.rap" in hello and client.recv(4096):
            pass

    def inspect(self, client, _):
        with self.tls.wrap_socket(client, server_side=True) as near:
            head = read_head(near)
            self.plaintext.append(head)
            if answer := self.answer(head):
                self.reply(near, answer)
                return
            with unverified_tls().wrap_socket(self.dial(), server_hostname=PUBLIC_NAME) as far:
                far.sendall(head[:-2] + self.added_header + b"\r\n" + near.recv(near.pending()))
                self.relay(near, far, self.plaintext)

    def answer_without_tls(self, client, hello):
        self.reply(client, self.answer(hello))

    @staticmethod
    def reply(client, answer):
        client.sendall(answer)
        client.shutdown(socket.SHUT_WR)
        while client.recv(4096):  # Unread data would reset the connection.
            pass
