"""The clients for Windows and macOS against a Linux cluster: SSO and the administration commands."""

import datetime
import glob
import os
import pathlib
import pty
import re
import subprocess
import termios
import tty
import urllib.parse

from access_tests import offer
from archive_tests import FEW, PART, make_events, wait_first_segment
from client_systems import PosixUser, WindowsUser
from idp_tests import company, way_in
from lib import CONFLICT, OK, USAGE, expect, free_port, items, run_rap, wait_until
from platform_issuer import PlatformIssuer
from policy_tests import write
from services import Echo
from ui_tests import get
from wireguard_user import start_helper


def start_sso_login(user, site, keyboard):
    """Returns the process and the provider's URL."""
    p, printed = user.start(*way_in(site), stdin=keyboard), bytearray()

    def url():
        printed.extend(p.stderr.read())
        expect(p.poll() is None, "the login waits for the browser", printed)
        return re.search(rb"^  (http\S+)\n", printed, re.M)
    return p, wait_until(url, "the provider's URL")[1].decode()


def test_sso_takes_the_code_from_the_browser_or_the_keyboard_on_windows(env):
    user = WindowsUser(env)
    site, a1, provider = company(env)
    keyboard, console = pty.openpty()
    tty.setraw(console)  # Until Wine first reads the terminal, it would turn the Enter key into a line feed.
    env.at_end.append(lambda: (os.close(keyboard), os.close(console)))
    p, url = start_sso_login(user, site, console)
    os.write(keyboard, b"x")  # a stray keystroke must not block the browser
    state, = urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)["state"]
    callback = f"http://127.0.0.1:{state[1:].partition('.')[0]}/?code={provider.code(url, 'dev1')}&state="
    expect(get(f"{callback}wrong")[0] == 404 and p.poll() is None, "a redirect with another state is ignored")
    expect(get(f"{callback}{state}")[0] == 200 and p.wait(60) == OK, "the browser completes the login", p.stderr.read())
    termios.tcflush(console, termios.TCIFLUSH)
    expect("db" in user.ok("ls").out, "the user has the team's grant")
    user.ok("logout")
    p, url = start_sso_login(user, site, console)
    os.write(keyboard, f"{provider.code(url, 'dev1')}\r".encode())
    expect(p.wait(60) == OK, "a pasted code completes the login", p.stderr.read())
    expect(len(items(a1.cli("audit", "list", "--event-type", "device_signed_in"))) == 2, "the cluster saw both logins")


def check_overview(user):
    cluster, = user.ok("cluster", "list", "--hosts", "--timeout", "30s", "-o", "json").json["items"]
    expect(cluster["state"] == "healthy" and [n["name"] for n in cluster["nodes"]][:1] == ["a1"], "cluster list", cluster)
    expect([c["context"] for c in user.ok("ui", "--timeout", "30s", "-o", "json").json["clusters"]] == ["demo"], "ui -o json")
    ui = user.start("ui", "--timeout", "30s")
    url = urllib.parse.urlsplit(ui.stdout.readline().decode().strip())
    status, page = get(f"http://127.0.0.1:{user.forward(url.port)}{url.path}")
    expect(status == 200 and "1/1" in page, "ui serves its page to the user", status, page)


def check_policy(user, a1):
    folder = f"{user.home}/Zugriff für alle"
    exported = user.ok("export", "--policy", "prod").out
    expect(exported == run_rap(user.env.rap, "export", "--policy", "prod", "--data-dir", a1.dir).out,
           "the export equals that of Linux", exported)
    write(f"{folder}/all.yaml", exported.replace("\n", "\r\n"))
    write(f"{folder}/.git/broken.yaml", "{")
    team = "\ufeffusers: {ben: {}}\r\ngrants:\r\n  ben-db: {user: ben, resource: %s}\r\n"
    write(f"{folder}/Büro Süd/team.yml", team % "typo")
    with_separator = user.path(f"{folder}/x")[:-1]  # as a shell completes it
    refused = user.rap("apply", with_separator, "--adopt", "--yes")
    expect(refused.rc == USAGE and f"{user.path(f'{folder}/Büro Süd/team.yml')}:3:" in refused.err, "an error has a path", refused)
    write(f"{folder}/Büro Süd/team.yml", team % "db1")
    user.ok("apply", "Zugriff für alle", "--adopt", "--yes")
    expect(a1.ok("grant", "show", "ben-db")["policy_name"] == "prod", "the files are applied")


def check_audit_times(user):
    """The year 2040 is beyond 32 bits, and 9999 is beyond the local times of Windows."""
    def created(*args):
        return user.ok("audit", "list", "--event-type", "cluster_created", *args, "-o", "json").json["items"]
    user.environ["TZ"] = "JST-9"
    event, = created("--until", "9999-01-01")
    local, minute = datetime.datetime.fromisoformat(event["created_at"]) + datetime.timedelta(hours=9), datetime.timedelta(minutes=1)
    expect(created("--since", f"{local - minute:%F %T}", "--until", f"{local + minute:%F %T}") == [event], "times are local")
    expect(created("--since", "2099-01-01") == [], "no event is in the future")


def check_backup(user, a1):
    make_events(a1, PART + 20, "r")
    wait_first_segment(a1)
    path = f"{user.home}/Sicherung ä/demo.backup"
    os.mkdir(os.path.dirname(path))
    expect("rap authority verify" in user.ok("authority", "backup", user.path(path)).err, "the client reports what it cannot check")
    verified = a1.ok("authority", "verify", path)
    expect((verified["audit_files"], verified["audit_files_missing"]) == (1, 0), "the audit files are beside the backup", verified)
    expect(user.rap("authority", "backup", user.path(path)).rc == CONFLICT, "a backup replaces no file")


def check_robot(user, a1, api):
    code = a1.ok("user", "create", "ci", "--robot", "--role", "auditor")["code"]
    pathlib.Path(user.home, "ci.key").write_text(f"RAP_KEY=https://{api}/#code={code}\r\n", encoding="utf-16")  # as PowerShell does
    user.environ.setdefault("TMPDIR", user.home)
    robot = ("robot", "run", "--key-file", "ci.key")
    expect(user.ok(*robot, user.path(user.program), "ls", "-o", "json").json["login"] == "ci", "the job is logged in")
    user.pretend_program("job")
    job = user.rap(*robot, "job", 'a "b" c\\', "ü")
    expect((job.rc, job.out) == (42, 'a "b" c\\\0ü\0'), "the job's arguments and exit code are unchanged", job)
    expect(user.rap(*robot, "no-such-program").rc == 127, "a missing program has the exit code of a shell")
    expect(not (left := glob.glob(f"{user.home}/**/rap-*", recursive=True)), "the job's key is deleted", left)
    devices = [d["trust_state"] for d in items(a1.cli("device", "list")) if d["login"] == "ci"]
    expect(devices == 3 * ["revoked"], "each job has logged out", devices)


def check_robot_rule(env, user, a1):
    issuer = PlatformIssuer(env)
    a1.ok("sso", "create", "gh", "--type", "github-actions", "--issuer", issuer.url)
    rule = a1.ok("user", "code", "ci", "--robot", "--provider", "gh", "--claim", "repository=acme/infra")
    user.environ.update(issuer.github_job(run_id="7"), RAP_KEY=rule["rap_key"])
    job = user.ok("robot", "run", user.path(user.program), "ls", "-o", "json").json
    expect(job["device"] == "acme/infra run 7", "a job logs in with its OIDC token", job)


def check_administration(env, user):
    api = f"127.0.0.1:{free_port()}"
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", api, *FEW)).a1
    offer(a1, "db1", a1, Echo(env).target)
    user.ok("login", f"https://{api}", "--code", "-", stdin=a1.ok("user", "create", "ops", "--role", "platform_admin")["code"] + "\r\n")
    check_overview(user)
    check_policy(user, a1)
    check_audit_times(user)
    check_robot(user, a1, api)
    check_robot_rule(env, user, a1)
    refused = user.rap("trust", "rotate", "prepare", "--yes")
    expect(refused.rc == USAGE and "--owner-dir" in refused.err, "the root key has no default directory", refused)
    check_backup(user, a1)


def test_the_administration_commands_work_on_windows(env):
    check_administration(env, WindowsUser(env))


def test_the_administration_commands_work_on_posix(env):
    check_administration(env, PosixUser(env))


def test_device_add_writes_the_wireguard_file_of_this_computer_on_windows(env):
    helper, api = start_helper(env), f"127.0.0.1:{free_port()}"
    user, a1 = WindowsUser(env), env.cluster(authorities=1, nodes=0).a1
    a1.stop()
    a1.environment = {"RAP_NET_SOCKET": helper}
    a1.start(args=("--api", api, "--wireguard", f"127.0.0.1:{free_port()}"))
    a1.ok("node", "role", "add", "a1", "wireguard-gateway", "--yes")
    user.log_in(a1, api.partition(":")[2], "ana")
    write(f"{user.home}/password", "a long enough password\r\n")
    user.ok("mfa", "add", "password", "--no-authenticator", "--password-file", "password")
    wait_until(lambda: user.ok("device", "wireguard", "gateways", "-o", "json").json["items"], "the gateway to report its settings")

    added = user.ok("device", "wireguard", "add", "--password-file", "password")
    file, = pathlib.Path(user.home).glob("*.conf")
    expect(re.fullmatch(r"[a-z0-9-]{1,29}-wg", file.stem) and f"\\{file.name} into the WireGuard app" in added.out, "the next step", added)
    text = file.read_text(encoding="ascii")
    public = subprocess.run(["wg", "pubkey"], input=re.search(r"^PrivateKey = (.+)", text, re.M)[1], capture_output=True, text=True,
                            check=True).stdout.strip()
    expect(public == user.ok("device", "wireguard", "config", file.stem, "-o", "json").json["public_key"], "the file has the registered key")
    again = user.rap("device", "wireguard", "add", "--password-file", "password")
    expect(again.rc != OK and "rap device wireguard renew" in again.err and file.read_text(encoding="ascii") == text, "the file stays", again)

    screen, console = pty.openpty()
    env.at_end.append(lambda: (os.close(screen), os.close(console)))
    subprocess.run([*user.prefix, user.program, "device", "wireguard", "add", "aux", "--password-file", "password"], env=user.environ, cwd=user.home,
                   stdin=console, stdout=console, stderr=console, timeout=60, check=True)
    expect(os.path.exists(f"{user.home}/aux-wg.conf"), "a console gets a file, whose name Windows does not reserve", os.listdir(user.home))
