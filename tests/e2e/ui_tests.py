"""Several clusters on one page, on the computer of somebody who has keys for them."""

import http.client
import socket
import subprocess
import urllib.parse

from api_tests import Laptop
from console_tests import Site
from lib import clean_env, expect, free_port, items, need_root, wait_until
from services import spawn


def get(url):
    u = urllib.parse.urlsplit(url)
    c = http.client.HTTPConnection(u.hostname, u.port, timeout=60)
    c.request("GET", f"{u.path}?{u.query}" if u.query else u.path)
    answer = c.getresponse()
    return answer.status, answer.read().decode()


def test_one_page_says_in_which_cluster_somebody_is_needed(env):
    site = Site(env, authorities=3)
    ports = site.port, free_port()
    other = env.new_cluster("b").bootstrap(1, 0)
    other.a1.stop()
    other.a1.run_args += ["--api", f"127.0.0.1:{ports[1]}"]
    other.a1.start()
    laptop = Laptop(env)
    for admin, port in ((site.cluster.a1, ports[0]), (other.a1, ports[1])):
        laptop.log_in(admin, f"127.0.0.1:{port}", "ops", "--role", "cluster_admin")
    host = other.add("web1")
    host.join_start(other.token("--uses", "1")[0])
    request = other.pending("web1")

    told = {c["context"]: c for c in laptop.ok("ui", "--timeout", "30s")["clusters"]}
    expect(len(told) == 2 and sorted(c["state"] for c in told.values())[0] == "warn", "a host waits in one of them", told)
    ui = spawn(env, [env.rap, "ui", "--timeout", "30s"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
               env=clean_env() | {"HOME": laptop.home})
    url = ui.stdout.readline().decode().strip()
    seen = site.browse("ui", page=url)
    expect("1 join request awaits approval." in seen["text"], "it says where", seen["text"])
    expect({"QUORUM", "3/3", "1/1"} <= set(seen["text"].split()), "it draws the table of `cluster list`", seen["text"])
    expect(f"{site.url}/" in seen["links"], "and leads there", seen["links"])
    expect(all(context in seen["text"].split() for context in told), "two of one name are told apart", seen["text"])
    with socket.create_connection(("127.0.0.1", urllib.parse.urlsplit(url).port), 30) as early:
        expect(early.recv(100) == b"", "a browser that connects ahead of time is not answered")
    status, text = get(url[:-6] + "00000/")
    expect(status == 404 and "web" not in text, "nobody else finds it", status, text)

    def says():
        return {c["page"]: (c["state"], c["says"]) for c in laptop.ok("ui", "--timeout", "30s")["clusters"]}
    here, there = f"{site.url}/", next(page for page in says() if page != f"{site.url}/")
    wait_until(lambda: items(other.a1.cli("alert", "list")), "an alert")
    other.a1.ok("node", "reject", request["id"], "--reason", "not ours", "--yes")
    for authority in site.cluster.others(site.cluster.a1):
        authority.kill9()
    wait_until(lambda: not items(other.a1.cli("alert", "list", "--status", "open")), "it to be over")
    seen = says()
    expect(seen[there] == ("well", "The cluster is healthy."), "what is over needs nobody", seen)
    expect(seen[here][0] == "bad" and seen[here][1].startswith("The cluster has no quorum"), "one that decides nothing", seen)
    other.a1.kill9()
    expect([state for state, _ in says().values()] == ["bad", "bad"], "one that does not answer", says())


def test_rap_ui_refuses_other_users_who_know_its_address(env):
    need_root()
    ui = spawn(env, [env.rap, "ui"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
               env=clean_env() | {"HOME": env.folder})
    url = ui.stdout.readline().decode().strip()
    expect(get(url)[0] == 200, "the user gets the page")
    other = subprocess.run(["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "curl", "-qsi", "--noproxy", "*", url],
                           capture_output=True, text=True, timeout=60, check=True).stdout
    expect(other.startswith("HTTP/1.1 403") and "Clusters" not in other, "another user does not", other)
