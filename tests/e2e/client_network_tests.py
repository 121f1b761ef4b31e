"""rap.exe uses the proxy settings and the certificate store of Windows."""

import hashlib
import http.server
import pathlib
import ssl
import struct
import subprocess
import sys
import threading

from carrier_tests import HTTPS, PROXY, Office
from client_systems import WindowsUser, serve_echo
from lib import OK, expect
from services import spawn, talk

# Serves a PAC file that selects this proxy, and connects only to the given target.
PROXY_SERVER = """
import socket, sys, threading
own, target = sys.argv[1:]
def pump(source, sink):
    while data := source.recv(65536):
        sink.sendall(data)
    sink.shutdown(socket.SHUT_WR)
def serve(client):
    head = b""
    while not head.endswith(b"\\r\\n\\r\\n") and (data := client.recv(1)):
        head += data
    if head.startswith(b"GET /proxy.pac "):
        pac = b'function FindProxyForURL(url, host) { return "PROXY %s"; }' % own.encode()
        client.sendall(b"HTTP/1.1 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s" % (len(pac), pac))
    elif head.startswith(f"CONNECT {target} ".encode()):
        server = socket.create_connection(target.split(":"))
        client.sendall(b"HTTP/1.1 200 OK\\r\\n\\r\\n")
        threading.Thread(target=pump, args=(server, client), daemon=True).start()
        pump(client, server)
    else:
        client.sendall(b"HTTP/1.1 403 Forbidden\\r\\nContent-Length: 0\\r\\n\\r\\n")
listener = socket.create_server(("", int(own.split(":")[1])))
print("ready", flush=True)
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"""


def set_binary_value(user, key, name, value):
    result = user.run("reg", "add", f"HKCU\\Software\\Microsoft\\{key}", "/f", "/v", name, "/t", "REG_BINARY", "/d", value.hex())
    expect(result.rc == OK, "the registry is written", result)


def set_proxy(user, servers="", bypass="", pac_url=""):
    """Writes the value in which Windows keeps the proxy settings."""
    flags = 1 | (2 if servers else 0) | (4 if pac_url else 0)
    texts = b"".join(struct.pack("<I", len(text)) + text.encode() for text in (servers, bypass, pac_url))
    set_binary_value(user, "Windows\\CurrentVersion\\Internet Settings\\Connections", "DefaultConnectionSettings",
                     struct.pack("<III", 0x46, 0, flags) + texts + bytes(32))


def test_the_system_proxy_carries_the_login_and_the_fallback_on_windows(env):
    WindowsUser.find_program(env)
    c = Office(env)
    user, prefix = WindowsUser(env, prefix=c.laptop.prefix), ["ip", "netns", "exec", c.net.host("proxy")]
    proxy = f"{c.net.addresses['proxy']}:{PROXY}"
    server = spawn(env, [*prefix, sys.executable, "-c", PROXY_SERVER, proxy, f"{c.at}:{HTTPS}"], stdout=subprocess.PIPE)
    expect(server.stdout.readline() == b"ready\n", "the proxy listens")
    c.let_out(f"ip daddr {c.net.addresses['proxy']} tcp dport {PROXY}")
    set_proxy(user, f"http={c.at}:1;https={proxy}", "*.corp.test;<local>")
    user.log_in(c.a1, HTTPS, "ana", "echo", host=c.at)
    p = user.start("connect", "echo", "--stdio")
    expect(talk(p) == b"hello\n", "a connection works through the proxy", p.poll())
    expect("using HTTPS fallback" in pathlib.Path(user.data, "demo/node.log").read_text(encoding="utf-8"), "it uses the fallback")

    def failed_login():
        """Nothing listens on this port of the authority's host."""
        return user.rap("login", f"https://{c.at}:1", "--code", "7F3K-9M2Q-XT4B-C6WP").err
    c.let_out()
    refusal = f"proxy http://{proxy} (from the system's %s) refused the connection: HTTP 403"
    expect(refusal % "proxy settings" in (err := failed_login()), "a failure names the settings", err)
    set_proxy(user, proxy, "10.77.*")
    expect("cannot be reached" in (err := failed_login()) and proxy not in err, "the bypass list applies", err)
    set_proxy(user, pac_url=f"http://{proxy}/proxy.pac")
    expect(refusal % "PAC file" in (err := failed_login()), "a PAC file selects the proxy", err)
    set_proxy(user, pac_url=f"http://{proxy}/missing.pac")
    expect("could not download or evaluate" in (err := failed_login()), "a missing PAC file is reported", err)
    user.environ["HTTPS_PROXY"] = f"http://{proxy}"
    expect("(from HTTPS_PROXY" in (err := failed_login()), "a variable takes precedence", err)


def self_signed(env, name):
    certificate, key = f"{env.folder}/{name}.pem", f"{env.folder}/{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], capture_output=True, check=True)
    return certificate, key


def trust_in_store(user, certificate):
    """The store keeps a list of properties: 3 is the certificate's hash, and 32 is the certificate."""
    der = ssl.PEM_cert_to_DER_cert(pathlib.Path(certificate).read_text(encoding="ascii"))
    digest = hashlib.sha1(der).digest()
    set_binary_value(user, f"SystemCertificates\\Root\\Certificates\\{digest.hex().upper()}", "Blob",
                     b"".join(struct.pack("<III", number, 1, len(value)) + value for number, value in ((3, digest), (32, der))))


def test_the_certificate_store_counts_unless_a_ca_is_specified_on_windows(env):
    user = WindowsUser(env)
    user.environ.pop("SSL_CERT_FILE", None)  # it would replace the store
    a1, port = serve_echo(env)
    user.ok("login", f"https://127.0.0.1:{port}", "--code", a1.ok("user", "create", "ops", "--role", "cluster_admin")["code"])
    (certificate, key), (other, _) = self_signed(env, "provider"), self_signed(env, "other")
    tls, server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
    tls.load_cert_chain(certificate, key)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    env.at_end += [server.shutdown, server.server_close]

    def is_trusted(*options):
        """The server answers each request with 501."""
        result = user.rap("sso", "create", "corp", "--issuer", f"https://127.0.0.1:{server.server_port}", "--client-id", "rap",
                          "--allow-local", "on", *options)
        expect("HTTP 501" in result.err or "certificate" in result.err, "the client reaches the server", result)
        expect(("open the address in Edge" in result.err) == (not options and "HTTP 501" not in result.err),
               "the error explains a missing public CA only if the store was used", result)
        return "HTTP 501" in result.err
    expect(not is_trusted(), "an unknown certificate is refused")
    expect(is_trusted("--ca", user.path(certificate)), "the specified CA is trusted")
    trust_in_store(user, certificate)
    expect(is_trusted(), "a CA in the store is trusted")
    expect(not is_trusted("--ca", user.path(other)), "a specified CA replaces the store")
    expect(not list(pathlib.Path(user.home, "Temp").glob("rap-*")), "the CA's temporary file is removed")
