"""Grants that require a confirmation or an approved device, in the web console and for web applications."""

import os
import re
import shutil

from browser import Passkey
from computers import Computer
from lib import OK, NotRun, expect, items, wait_until
from logins import totp
from presence import PASSWORD, Laptop
from ssh_host import Host
from vnc_server import VncServer
from web_apps import Recorder, Site, Visitor


def offer(site, name, protocol, target):
    site.a1.ok("resource", "create", name, "--node", "n1", "--protocol", protocol, "--allow-local", "on", "--target", target)


def grant(site, name, resource, *terms):
    return site.a1.ok("grant", "create", "--user", "ana", "--name", name, "--resource", resource, *terms)["id"]


def log_in(site, computer):
    """Returns what the browser's script needs to run the client."""
    computer.ok("login", f"https://127.0.0.1:{site.port}", "--code", site.a1.ok("user", "code", "ana")["code"])
    node = max(items(site.a1.cli("device", "list")), key=lambda device: device["created_at"])["client_node_name"]
    return {"program": computer.program, "environment": computer.environ, "node": node}


def publish_host_and_application(env):
    """ana must confirm for the accounts dev and ops on web1, and for the application app."""
    site = Site(env)
    host = Host(env, site.n1)
    host.turn("on")
    site.a1.ok("user", "create", "ana")
    offer(site, "web1", "ssh", f"localhost:{host.port}")
    offer(site, "app", "http", Recorder(env).target)
    for account in ("dev", "ops"):
        grant(site, account, "web1", "--login", account, "--confirm", "15m")
    grant(site, "app", "app", "--confirm", "15m")
    return site


def browse(site, test, **given):
    return site.browse(test, link=f"{site.url}/#code={site.a1.ok('user', 'code', 'ana')['code']}", app=f"https://{site.host('app')}", **given)


def test_a_passkey_confirms_a_link_a_terminal_and_a_web_application(env):
    site = publish_host_and_application(env)
    laptop = log_in(site, Computer(env))
    seen = browse(site, "confirm", laptop=laptop, inspects=env.long or "RAP_TEST_PICTURES" in os.environ)
    expect(seen["confirmed"]["status"] == OK and re.search(r"Confirmed\..*\sdev\s*$", seen["confirmed"]["output"], re.S),
           "the waiting command continues", seen["confirmed"])
    expect(laptop["node"] in seen["shown"] and "ops" not in seen["shown"], "the page shows the node and only this grant", seen["shown"])
    events = items(site.a1.cli("audit", "list", "--event-type", "access_confirmed"))
    expect([e["details"]["factor"] for e in events] == ["passkey"] * 3, "the audit log has each confirmation", events)


def test_the_console_confirms_for_a_client_without_a_terminal_and_prompts_again_after_the_window(env):
    if shutil.which("Xvnc") is None:
        raise NotRun("`./dev deps desktop` installs Xvnc")
    site = publish_host_and_application(env)
    script = log_in(site, Computer(env, "script"))
    laptop = log_in(site, Computer(env))
    offer(site, "locked", "http", Recorder(env).target)
    grant(site, "locked", "locked", "--devices", "approved")
    with VncServer(env) as screen:
        offer(site, "desk1", "vnc", screen.target)
        grant(site, "desk", "desk1", "--confirm", "15m")
        site.a1.ok("workspace", "open", "n1", "vnc", "--reason", "a test")
        seen = browse(site, "confirm_windows", script=script, laptop=laptop, locked=f"https://{site.host('locked')}", rap=env.rap, dir=site.a1.dir)
    expect(seen["refused"]["status"] == 255 and "rap access confirm" in seen["refused"]["output"],
           "the client is refused with the next step", seen["refused"])
    expect(seen["admitted"]["status"] == OK and seen["admitted"]["output"].split()[-1] == "dev", "and then connects", seen["admitted"])


def test_a_web_application_refuses_new_requests_after_the_window_and_keeps_websockets(env):
    site, app, passkey = Site(env), Recorder(env), Passkey(env.folder)
    ana = Visitor(site, site.invite("ana"))
    expect(ana.ask("POST", "/v1/factors", passkey.factor())[0] < 300, "a passkey")
    offer(site, "app", "http", app.target)
    confirmation = {"entry_node_id": ana.cluster_id, "grants": [grant(site, "app", "app", "--confirm", "15m")]}
    expect("&confirm=1&at=%2Fstart" in ana.open("app", "/start").opened, "the first visit leads to the prompt", ana.opened)
    expect(ana.ask("POST", "/v1/access-confirmations", confirmation, passkey)[0] == 200, "ana confirms")
    expect(ana.open("app", "/start").opened == "/start", "the application opens", ana.opened)

    headers = {"Host": site.host("app"), "Cookie": "; ".join(f"{k}={v}" for k, v in ana.cookies["app"].items())}
    kept, socket = (site.call(site.host("app").partition(":")[0]) for _ in range(2))
    socket.request("GET", "/socket", headers=headers | {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
                                                        "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Origin": f"https://{site.host('app')}"})
    expect((head := socket.sock.recv(4096)).startswith(b"HTTP/1.1 101"), "a WebSocket opens", head)

    def request_on_kept_connection():
        kept.request("GET", "/data", headers=headers)
        response = kept.getresponse()
        return response.status, response.read()
    expect(request_on_kept_connection() == (200, b"ok"), "a request inside the window")
    site.a1.ok("grant", "set", "app", "--resource", "ap*")  # A new target ends the window at once.
    status, text = wait_until(lambda: (answer := request_on_kept_connection())[0] != 200 and answer, "the window to end")
    expect(status == 403 and b"requires a confirmation" in text, "the pooled connection takes no further request", status, text)
    expect(ana.request("app", "/form", {"Accept": "text/html"}, "POST", "a=1").status == 403, "a form is not redirected")
    for path, returns_to in (("/a?b=c", "%2Fa%3Fb%3Dc"), ("/" + "x" * 4000, "%2F.rap%2Flong-link")):
        redirect = ana.request("app", path, {"Accept": "text/html"})
        location = redirect.headers["Location"] or ""
        expect(location.startswith(f"{site.url}/?open=app&") and location.endswith(f"&confirm=1&at={returns_to}"),
               "a navigation leads to the prompt", redirect.status, location)

    # After its idle timeout, the console signs in as a new device. The browser still has the application's cookies.
    later = Visitor(site, site.a1.ok("user", "code", "ana")["code"])
    wait_until(lambda: later.ask("GET", "/v1/person")[0] == 200, "the login")
    expect(later.ask("POST", "/v1/access-confirmations", confirmation, passkey)[0] == 200, "the new device confirms")
    response = later.open("app", cookies=ana.cookies["app"]).request("app")
    expect(response.status == 200, "the application uses the new device's window", response.status, response.text)
    socket.sock.sendall(b"ping")
    expect(socket.sock.recv(4) == b"ping", "the WebSocket is still open")

    expect(ana.ask("POST", "/v1/access-confirmations", confirmation, passkey)[0] == 200, "ana confirms again")
    expect(ana.request("app").status == 200, "the same session works again at once")


def test_the_confirmation_page_takes_a_password_with_a_totp_code(env):
    site, laptop = publish_host_and_application(env), Computer(env)
    seen = browse(site, "confirm_by_password", laptop=log_in(site, laptop))
    expect(seen["confirmed"]["status"] == OK, "the waiting command succeeds", seen["confirmed"])
    expect(laptop.ok("ssh", "dev@web1", "id -un").out == "dev\n", "the laptop connects")


def test_an_access_request_and_its_confirmation_outlast_an_idle_client_node(env):
    site, laptop = publish_host_and_application(env), Laptop(env)
    site.a1.ok("user", "create", "bob")
    laptop.environ["RAP_COMPUTER_IDLE"] = "2s"
    laptop.ok("login", f"https://127.0.0.1:{site.port}", "--code", site.a1.ok("user", "code", "bob")["code"])
    laptop.enrol()
    site.a1.ok("team", "create", "sre")
    site.a1.ok("grant", "create", "--user", "bob", "--resource", "web1", "--login", "dev", "--reviewers", "sre", "--confirm", "15m")
    screen = laptop.terminal("ssh", "dev@web1", "echo is-$(id -un)")

    def answer_late(prompt, text):
        screen.wait_for(prompt)
        wait_until(lambda: not laptop.nodes(), "the idle node to stop")
        screen.answer("", text)
    answer_late("Reason.*: $", "an incident\n")
    screen.wait_for("is waiting for")
    site.a1.ok("access", "approve", items(site.a1.cli("access", "list"))[0]["id"])
    answer_late("Password for bob.*: $", f"{PASSWORD}\n")
    screen.answer("code.*: $", f"{totp(laptop.secret, 1)}\n")
    expect(screen.finish() == OK and "is-dev" in screen.text, "the shell opens", screen.text)
