"""What a page does in a browser, with OpenSSL alone: a device key that signs requests, and factors that confirm them. By the
words of docs/reference/api.md."""

import base64
import contextlib
import ctypes
import ctypes.util
import hashlib
import hmac
import http.client
import json
import os
import secrets
import ssl
import struct
import subprocess
import time
import uuid

SITE = "rap.example.com"

CRYPTO = ctypes.CDLL(ctypes.util.find_library("crypto"))
for made in (CRYPTO.EVP_PKEY_new_raw_private_key, CRYPTO.EVP_MD_CTX_new):
    made.restype = ctypes.c_void_p
ED25519 = 1087  # NID_ED25519

ANYBODY = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANYBODY.check_hostname, ANYBODY.verify_mode = False, ssl.CERT_NONE


def b64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*args, data=b""):
    return subprocess.run(["openssl", *args], input=data, capture_output=True, check=True).stdout


class Key:
    """Ed25519 from 32 bytes."""

    def __init__(self, seed=None):
        self.key = ctypes.c_void_p(CRYPTO.EVP_PKEY_new_raw_private_key(
            ED25519, None, seed or secrets.token_bytes(32), ctypes.c_size_t(32)))
        out, size = ctypes.create_string_buffer(32), ctypes.c_size_t(32)
        assert CRYPTO.EVP_PKEY_get_raw_public_key(self.key, out, ctypes.byref(size)) == 1
        self.public = out.raw

    def sign(self, domain, data):
        said = b"rap-sig-v1\0" + domain + b"\0" + data
        out, size = ctypes.create_string_buffer(64), ctypes.c_size_t(64)
        state = ctypes.c_void_p(CRYPTO.EVP_MD_CTX_new())
        good = (CRYPTO.EVP_DigestSignInit(state, None, None, None, self.key) == 1 and
                CRYPTO.EVP_DigestSign(state, out, ctypes.byref(size), said, ctypes.c_size_t(len(said))) == 1)
        CRYPTO.EVP_MD_CTX_free(state)
        assert good
        return out.raw


class Passkey:
    def __init__(self, folder):
        self.path = os.path.join(folder, f"passkey-{uuid.uuid4()}")
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", self.path)
        self.name = secrets.token_bytes(16)
        self.public = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")

    def factor(self):
        return {"kind": "passkey", "name": "in software", "public_key": self.public.hex(), "site": SITE,
                "credential_id": self.name.hex()}

    def touch(self, said):
        data = hashlib.sha256(SITE.encode()).digest() + b"\x05" + bytes(4)
        client = json.dumps({"type": "webauthn.get", "challenge": b64(said), "origin": f"https://{SITE}",
                             "crossOrigin": False}, separators=(",", ":")).encode()
        signature = openssl("dgst", "-sha256", "-sign", self.path, data=data + hashlib.sha256(client).digest())
        return ".".join(["passkey", b64(self.name), b64(data), b64(client), b64(signature)])


def gcm_seal(key, nonce, text):
    """AES-256-GCM (NIST SP 800-38D) of less than a few blocks, for OpenSSL's command line has none."""
    def aes(blocks):
        return openssl("enc", "-aes-256-ecb", "-nopad", "-K", key.hex(), data=blocks)

    def times(x, y):
        z = 0
        for i in range(127, -1, -1):
            z ^= y if x >> i & 1 else 0
            y = y >> 1 ^ (0xe1 << 120 if y & 1 else 0)
        return z
    h = int.from_bytes(aes(bytes(16)), "big")
    count = -(-len(text) // 16)
    pad = aes(b"".join(nonce + struct.pack(">I", i + 1) for i in range(count + 1)))
    sealed, tag = bytes(a ^ b for a, b in zip(text, pad[16:])), 0
    for i in range(count):
        tag = times(tag ^ int.from_bytes(sealed[16 * i:16 * i + 16].ljust(16, b"\0"), "big"), h)
    tag = times(tag ^ len(sealed) * 8, h)
    return nonce + sealed + bytes(a ^ b for a, b in zip(tag.to_bytes(16, "big"), pad))


class Password:
    def __init__(self, cluster_id, login, text):
        salt = hashlib.sha256(b"rap-password\0" + uuid.UUID(cluster_id).bytes + login.encode()).digest()
        made = hashlib.scrypt(text.encode(), salt=salt, n=2**15, r=8, p=3, dklen=64, maxmem=1 << 26)
        self.key, self.wrap, self.secret = Key(made[:32]), made[32:], secrets.token_bytes(20)

    def factor(self):
        return {"kind": "password", "public_key": self.key.public.hex(),
                "sealed": gcm_seal(self.wrap, secrets.token_bytes(12), self.secret).hex()}

    def touch(self, said):
        return "password." + b64(self.key.sign(b"rap-touch", said))

    def code(self, at=None):
        """Header Rap-Totp now (RFC 6238)."""
        mac = hmac.digest(self.secret, struct.pack(">Q", int((at or time.time()) // 30)), "sha1")
        number = struct.unpack_from(">I", mac, mac[19] & 15)[0] & 0x7fffffff
        return f"{number % 1000000:06d}.{b64(self.wrap)}"


class RecoveryCode:
    def __init__(self):
        code = "".join(secrets.choice("0123456789ABCDEFGHJKMNPQRSTVWXYZ") for _ in range(16))
        self.key = Key(hashlib.sha256(b"rap-recovery\0" + code.encode()).digest())

    def touch(self, said):
        return f"recovery.{b64(self.key.public)}.{b64(self.key.sign(b'rap-touch', said))}"


class Browser:
    def __init__(self, port, source="127.0.0.1", cluster_id=None):
        self.key, self.port, self.source = Key(), port, source
        self.cluster_id = cluster_id or "00000000-0000-0000-0000-000000000000"
        if cluster_id is None:
            self.cluster_id = self.ask("GET", "/v1/login/chain")[1]["cluster_id"]

    def sign(self, method, target, body=b"", touch=None, request=None):
        """Headers of the request, and what a factor signs of it."""
        request, ms = request or str(uuid.uuid4()), int(time.time() * 1000)
        said = (f"{self.cluster_id}\n{request}\n{ms}\n{method}\n{target}\n"
                f"{hashlib.sha256(body).hexdigest()}\n").encode()
        headers = {"Rap-Device": self.key.public.hex(), "Rap-Time": str(ms), "Idempotency-Key": request,
                   "Rap-Signature": self.key.sign(b"rap-api-call", said).hex(), "Content-Type": "application/json"}
        if touch is not None:
            headers["Rap-Touch"] = touch.touch(hashlib.sha256(b"rap-touch\0" + self.key.public + said).digest())
        return headers

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=ANYBODY, timeout=20,
                                           source_address=(self.source, 0))

    def send_all(self, *requests):
        """Each (method, target, body, headers) as soon as the one before is answered, by one connection: [(status, answer)]"""
        c, told = self.connect(), []
        for method, target, body, headers in requests:
            c.request(method, target, body or None, headers or {})
            answer = c.getresponse()
            told.append((answer.status, json.loads(answer.read())))
        c.close()
        return told

    def send(self, method, target, body=b"", headers=None):
        return self.send_all((method, target, body, headers))[0]

    def ask(self, method, target, body=None, touch=None, **more):
        return self.send_all(self.ready(method, target, body, touch, **more))[0]

    def ready(self, method, target, body=None, touch=None, **more):
        """What send_all takes: signed now, good for ten minutes."""
        data = b"" if body is None else json.dumps(body).encode()
        return method, target, data, self.sign(method, target, data, touch) | more

    def log_in(self, code, **more):
        """With a one-time code, as `rap login` does."""
        return self.send_all(self.ready_to_log_in(code, **more))[0]

    @staticmethod
    def code_hash(code):
        return hashlib.sha256(b"rap-login-code" + code.replace("-", "").upper().encode()).digest()

    def ready_to_log_in(self, code, **more):
        code_hash = self.code_hash(code)
        bind = (b"\x83\x01\xc4\x10" + uuid.UUID(self.cluster_id).bytes + b"\x02\xc4\x20" + code_hash +
                b"\x03\xc4\x20" + self.key.public)
        return self.ready("POST", "/v1/login", more | {"code_hash": code_hash.hex(), "name": "browser",
                                                       "signature": self.key.sign(b"rap-access-bind", bind).hex()})

    def sign_in(self, touch, login=None, totp=None, **body):
        said = body | ({} if login is None else {"login": login})
        return self.ask("POST", "/v1/login/factor", said, touch, **({} if totp is None else {"Rap-Totp": totp}))


def signed_ask(browser, node_id, resource):
    """ASK and SIGNATURE, as the web console makes them for a terminal."""
    ids = (browser.cluster_id, node_id, str(uuid.uuid4()))
    ask = (b"\x85" + b"".join(bytes([key, 0xc4, 16]) + uuid.UUID(value).bytes for key, value in enumerate(ids, 1)) +
           bytes([4, 0xa0 | len(resource)]) + resource.encode() + b"\x05\xcf" + int(time.time() * 1000).to_bytes(8, "big"))
    return f"{ask.hex()} {browser.key.sign(b'rap-access-ask', ask).hex()}"


def frames(sock):
    """Yields the kind and the data of each frame that a browser receives."""
    sock.settimeout(60)
    # The connection is reset if the terminal exits with unread input.
    with sock.makefile("rb") as stream, contextlib.suppress(ConnectionResetError):
        while head := stream.read(2):
            size = head[1] if head[1] < 126 else int.from_bytes(stream.read(2 if head[1] == 126 else 8), "big")
            yield head[0] & 15, stream.read(size)
