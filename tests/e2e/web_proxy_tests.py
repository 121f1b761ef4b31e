"""The reverse proxy of an ingress node, in front of real and of faulty web servers."""

import os

from access_tests import offer
from browser import Browser
from console_tests import NAME, tool
from ingress_tests import APPS
from lib import expect, free_port, reason_of, wait_until
from web_apps import Recorder, Site, Visitor, start_server, write

NEW_CERTIFICATE = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def start_nginx(env, ca):
    """The defaults of nginx on two ports. The TLS port refuses every server name but localhost and other.test."""
    plain, tls, folder = free_port(), free_port(), os.path.join(env.folder, "nginx")
    os.makedirs(f"{folder}/html/docs")
    write(folder, "html/docs/index.html", "the manual")
    tool(*NEW_CERTIFICATE, "-subj", "/CN=CA of the applications", "-keyout", f"{ca}.key", "-out", ca)
    for name, issuer in (("localhost", ("-CA", ca, "-CAkey", f"{ca}.key")), ("self-signed", ())):
        tool(*NEW_CERTIFICATE, "-subj", "/CN=server", "-addext", "subjectAltName=DNS:localhost", "-addext",
             "basicConstraints=CA:FALSE", *issuer, "-keyout", f"{folder}/{name}.key", "-out", f"{folder}/{name}.crt")
    ports = {"plain": plain, "tls": tls, "self-signed": free_port()}
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    config = write(folder, "nginx.conf", f"""
        daemon off; master_process off; pid {folder}/pid; events {{}}
        http {{
            access_log off; {temporary} root {folder}/html;
            server {{ listen 127.0.0.1:{plain}; }}
            server {{ listen 127.0.0.1:{tls} ssl default_server; ssl_reject_handshake on; }}
            server {{ listen 127.0.0.1:{tls} ssl; server_name localhost by-ip.{APPS};
                      ssl_certificate {folder}/localhost.crt; ssl_certificate_key {folder}/localhost.key; }}
            server {{ listen 127.0.0.1:{ports["self-signed"]} ssl;
                      ssl_certificate {folder}/self-signed.crt; ssl_certificate_key {folder}/self-signed.key; }}
        }}""")
    start_server(env, ports["self-signed"], "/usr/sbin/nginx", "-p", folder, "-e", "stderr", "-c", config)
    fingerprint = tool("openssl", "x509", "-noout", "-fingerprint", "-sha256", "-in", f"{folder}/self-signed.crt")
    return ports, fingerprint.strip().split("=")[1]


def test_nginx_works_behind_the_ingress_with_redirects_sni_and_verified_certificates(env):
    ca = os.path.join(env.folder, "applications-ca.crt")
    ports, fingerprint = start_nginx(env, ca)
    site = Site(env)
    site.a1.stop()
    site.a1.prefix = [*site.a1.prefix, "env", f"SSL_CERT_FILE={ca}"]
    site.a1.start()
    wait_until(lambda: site.state() == ["n1: open"], "the ingress to reach the authority")
    ana = Visitor(site, site.invite("ana"))

    site.publish("docs", f"127.0.0.1:{ports['plain']}")
    moved = ana.open("docs").request("docs", "/docs?a=1")
    expect((moved.status, moved.headers["Location"]) == (301, f"https://{site.host('docs')}/docs/?a=1"),
           "a redirect stays on the public address", moved.headers)
    expect(ana.request("docs", "/docs/").text == "the manual", "the page arrives")

    for name, target, verify, expected in (
            ("by-name", f"localhost:{ports['tls']}", "ca", "the manual"),
            ("by-ip", f"127.0.0.1:{ports['tls']}", "none", "the manual"),
            ("unknown-name", f"127.0.0.1:{ports['tls']}", "none", "the server refused the handshake"),
            ("wrong-name", f"127.0.0.1:{ports['self-signed']}", "ca", "not for the host of the resource"),
            ("wrong-ca", f"localhost:{ports['self-signed']}", "ca", "not issued by a CA that the authority trusts"),
            ("pinned", f"localhost:{ports['self-signed']}", fingerprint, "the manual"),
            ("wrong-pin", f"localhost:{ports['self-signed']}", "ab" * 32, fingerprint.replace(":", "").lower()),
            ("no-tls", f"localhost:{ports['plain']}", "none", "may not support TLS")):
        site.publish(name, target, "--tls-verify", verify, protocol="https")
        page = ana.open(name).request(name, "/docs/", {"Accept": "text/html"})
        expect(expected in page.text and page.status == (200 if expected == "the manual" else 502), name, page.status, page.text)

    site.a1.ok("resource", "set", "by-ip", "--tls-verify", "ca")
    wait_until(lambda: ana.request("by-ip").status == 401, "a change of the setting to end the open session")
    expect(ana.open("by-ip").request("by-ip").status == 502, "the new setting applies")


def check_forwarding_headers(site, ana, app):
    forged = {"X-Forwarded-For": "192.0.2.1", "X_Forwarded_Proto": "http", "X-Forwarded-Host": "evil.test", "X-Real-Ip": "192.0.2.1",
              "X-Forwarded-Prefix": "/x", "Forwarded": "for=192.0.2.1", "Rap-Pages": "evil.test", "X-Other": "kept"}
    ana.cookies["app"]["own"] = "1"
    ana.request("app", headers=forged)
    host = site.host("app")
    expect(sorted(app.last.items()) == sorted({
        "Host": host, "Accept-Encoding": "identity", "X-Other": "kept", "Cookie": "own=1", "X-Forwarded-For": "127.0.0.1",
        "X-Real-IP": "127.0.0.1", "X-Forwarded-Proto": "https", "X-Forwarded-Host": host, "X-Forwarded-Port": str(site.port),
        "Forwarded": f'for=127.0.0.1;host="{host}";proto=https'}.items()), "exactly the standard headers", app.last.items())
    cookies = ana.request("app", "/cookies").headers.get_all("Set-Cookie")
    expect(cookies == ["a=1; Path=/", f"b=2; Domain={APPS}"], "an internal domain is removed, and RAP's cookie is protected", cookies)


def check_sso_callbacks(site, ana, app):
    def post(path, cookie, destination="document", method="POST"):
        return ana.request("app", path, {"Cookie": f"{cookie}={ana.cookies['app'][cookie]}", "Origin": "null", "Sec-Fetch-Site": "cross-site",
                                         "Sec-Fetch-Dest": destination}, method, b"x")
    lax, cross_site = "__Host-rap-page", "__Host-rap-page-sso"
    refused = post("/saml/acs", cross_site)
    expect(refused.status == 403 and "--sso-callback PATH" in refused.text, "the refusal names the remedy", refused.text)
    site.a1.ok("resource", "set", "app", "--sso-callback", "/other,/saml/acs")
    ana.open("app")
    before = len(app.requests)
    statuses = [post("/admin", cross_site).status, post("/admin", lax).status, post("/saml/acs/../../admin", cross_site).status,
                post("/saml/acs", cross_site, "empty").status, post("/saml/acs", lax, "iframe").status,
                post("/saml/acs", cross_site, method="GET").status]
    expect(statuses == [403, 403, 403, 401, 403, 401] and len(app.requests) == before, "nothing else crosses sites", statuses)
    expect([post("/saml/acs?x", c).text for c in (lax, cross_site)] == ["okx"] * 2, "a form reaches the callback")
    console = Browser(site.port).send("POST", "/v1/users", b"{}", {"Cookie": f"{lax}={ana.cookies['app'][lax]}"})
    expect(console[0] == 403, "the console accepts no cookie", console)
    expect(reason_of(site.a1.cli("resource", "set", "app", "--sso-callback", "https://a/b")) == "sso_callback_invalid", "a URL is refused")


def check_long_links(ana):
    longest = "/" + "x" * 3070
    expect(ana.open("app", longest).opened == longest, "the longest link survives the login")
    for link in (longest + "x", "/?" + "a=b&" * 600):
        page = ana.request("app", ana.open("app", link).opened)
        expect(page.status == 414 and "limit of 3,071 bytes" in page.text, "the page names the limit", page.status, page.text)
        expect(ana.request("app", link).text == "ok", "the link works after the login")


def check_links_that_resemble_another_host(ana):
    for link, location in (("//k8s/a?x=1", "/.//k8s/a?x=1"), ("/\\other.test/", "/./\\other.test/"), ("/a//b", "/a//b")):
        expect(ana.open("app", link).opened == location, "the link survives the login, and stays on this host", link, ana.opened)


def check_carrier_control_frames(site):
    with site.call(NAME).sock as s:
        s.sendall(f"GET /v1/carrier HTTP/1.1\r\nHost: {NAME}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                  "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
        received = b""
        while site.a1.id.encode() not in received and (more := s.recv(4096)):
            received += more
        s.sendall(b"\x89\x82\0\0\0\0hi" + b"\x88\x82\0\0\0\0\x03\xe8")
        received = b"".join(iter(lambda: s.recv(4096), b""))
    expect(received == b"\x8a\x02hi\x88\x02\x03\xe8", "the HTTPS fallback answers a Ping and a Close", received)


def test_the_reverse_proxy_forwards_standard_headers_and_tolerates_old_servers(env):
    app = Recorder(env, raw={
        "/cookies": b"HTTP/1.1 204 OK\r\nSet-Cookie: a=1; Domain=.corp.example; Path=/\r\nSet-Cookie: b=2; Domain=apps.test\r\n"
                    b"Set-Cookie: __Host-rap-page=x; Path=/; Secure\r\n\r\n",
        "/old": b"http/1.0  200OK\nServer : old\nno colon\nX-Long: a\n\tb\nContent-Length: 2, 2\n\nok",
        "/chunks": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\nok\n0\n\n",
        "/large": b"HTTP/1.1 200 OK\r\nX: " + b"x" * 70000 + b"\r\n\r\n"})
    site = Site(env)
    ana = Visitor(site, site.invite("ana"))
    site.publish("app", app.target)
    ana.open("app")
    check_forwarding_headers(site, ana, app)
    old = ana.request("app", "/old")
    expect((old.text, old.headers["Server"], old.headers["X-Long"]) == ("ok", "old", "a b"), "a sloppy head is repaired", old.headers)
    expect(ana.request("app", "/chunks").text == "ok", "chunks may end with LF")
    for page, status in ((ana.request("app", "/large"), 502), (ana.request("app", headers={"X": "x" * 70000}), 431)):
        expect(page.status == status and "limit of 64 KiB" in page.text, "the page names the limit", page.status, page.text)
    expect(ana.request("app", headers={"X": "a\r\n b"}).status == 400, "a folded line in a request is still refused")
    check_long_links(ana)
    check_links_that_resemble_another_host(ana)
    check_sso_callbacks(site, ana, app)
    check_carrier_control_frames(site)

    def install(names):
        tool(*NEW_CERTIFICATE, "-subj", "/O=test", "-addext", f"subjectAltName={names}", "-keyout", site.key, "-out", site.cert)
    install(f"DNS:*.{APPS}")
    wait_until(lambda: "only wildcard names" in site.n1.log(), "the node to report why it serves no applications")
    install(f"DNS:*.first.test,DNS:*.{APPS},DNS:{NAME}")
    wait_until(lambda: site.status("app.first.test") == 303, "a certificate whose first name is a wildcard to work")
    site.restart_ingress("--apps-domain", APPS)
    expect((site.status(f"app.{APPS}"), site.status("app.first.test")) == (303, 200), "apps-domain chooses the wildcard")


def start_dokuwiki(env):
    """Debian's DokuWiki with its default settings, the user jane, and its data in the test's folder."""
    port, folder = free_port(), os.path.join(env.folder, "dokuwiki")
    for name in ("pages", "attic", "media", "media_attic", "meta", "media_meta", "cache", "index", "locks", "tmp", "log", "sessions"):
        os.makedirs(f"{folder}/{name}")
    write(folder, "local.php", f"<?php $conf['savedir'] = '{folder}'; $conf['useacl'] = 1; $conf['updatecheck'] = 0;")
    write(folder, "acl.auth.php", "*\t@ALL\t0\n*\t@user\t8\n")
    password = tool("openssl", "passwd", "-1", "correct horse").strip()
    write(folder, "users.auth.php", f"jane:{password}:Jane Doe:jane@example.com:user\n")
    prepend = write(folder, "prepend.php", f"<?php define('DOKU_CONF', '{folder}/');")
    start_server(env, port, "php", "-d", f"auto_prepend_file={prepend}", "-d", f"session.save_path={folder}/sessions", "-S",
                 f"127.0.0.1:{port}", "-t", "/usr/share/dokuwiki")
    return port


def test_a_browser_logs_in_to_dokuwiki_and_posts_a_saml_response_through_the_ingress(env):
    site, app = Site(env), Recorder(env)
    code = site.invite("ana")
    site.publish("ci", app.target, "--sso-callback", "/saml/acs", "--identity", "on")
    site.a1.ok("user", "role", "add", "ana", "cluster_admin")
    seen = site.browse("web_apps", link=f"{site.url}/#code={code}", wiki=f"https://{site.host('wiki')}", ci=f"https://{site.host('ci')}",
                       target=f"http://127.0.0.1:{start_dokuwiki(env)}/doku.php")
    expect(seen["saved"].startswith(f"https://{site.host('wiki')}/doku.php"), "the wiki saves a page and stays on its address", seen)
    expect(seen["callback"] == "okSAMLResponse=x" and "blocked" in seen["elsewhere"], "only the callback accepts the form", seen)
    posted = [headers["X-Rap-User"] for path, headers in app.requests if path in ("/saml/acs", "/admin")]
    expect(posted == ["ana"], "the application gets one form, with the user's identity", posted)
    expect("/saml/acs" in seen["resource"] and "on, with keys at" in seen["resource"], "the console shows the settings", seen["resource"])


def test_one_browser_cannot_take_all_sessions_of_an_ingress(env):
    site = Site(env)
    ana, bob = Visitor(site, site.invite("ana")), Visitor(site, site.a1.ok("user", "create", "bob")["code"])
    site.a1.ok("team", "add", "staff", "bob")
    app = Recorder(env)
    site.publish("app", app.target)
    offer(site.a1, "other", site.a1, app.target, "http")  # one serving node has its own limit per user
    site.a1.ok("grant", "create", "--team", "staff", "--resource", "other")
    first = bob.open("app").cookies["app"]
    for name in ["app"] * 512 + ["other"] * 511:
        ana.open(name)
    expect(bob.open("app").request("app").status == 200, "another user gets a session")
    bob.cookies["app"] = first
    expect(bob.request("app").status == 200, "and keeps the session that was used least recently")
