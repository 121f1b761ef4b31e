"""The clients in a release or in the package directory, and the pages and routes from which users download them."""

import hashlib
import http.client
import json
import os
import random
import shutil
import tarfile
import zipfile
from pathlib import Path

from api_tests import Laptop
from console_tests import Site
from ingress_tests import Ingress
from install_line_tests import DOWNLOADS_PER_ADDRESS, Authority, shell
from lib import CONFLICT, FAILED, USAGE, expect, items, wait_until
from recovery_tests import backup, owner_copy
from release_file_tests import NUMBER, bundle, deb, program, write
from releasing import Signers, number_of

FILLER = random.Random(1).randbytes(150_000)  # more than two blocks of a download
UNUSED_KEPT = 8  # COMPONENT_UNUSED_KEPT


def client_program(system, number):
    """A script with the two lines that signing reads, and incompressible bytes."""
    return f"#!/bin/sh\necho client for {system}\nexit\n".encode() + program(system, number) + b"rap-kind: client\n" + FILLER


def zip_archive(path, *entries):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in entries:
            archive.writestr(name, content)
    return path


def tar_archive(path, name, content):
    with tarfile.open(path, "w:gz") as archive:
        archive.add(write(Path(f"{path}.content"), content), name)
    return path


def clients(folder, number=NUMBER):
    """The client files of one build, by system and format."""
    folder = Path(folder, f"clients-{number}")
    folder.mkdir()
    linux = client_program("debian12-amd64", number)
    return {"windows-amd64.zip": zip_archive(folder / "w.zip", ("top/README", "text"), ("top/rap.exe", client_program("windows-amd64", number))),
            **{f"{mac}.tar.gz": tar_archive(folder / f"{mac}.tar.gz", "top/rap", client_program(mac, number)) for mac in ("macos-arm64", "macos-amd64")},
            "linux-amd64.tar.gz": tar_archive(folder / "l.tar.gz", "top/bin/rap", linux),
            "debian12-amd64.deb": deb(folder / "l.deb", "rap-client", "9.9.9", {"usr/bin/rap": linux}, "none")}


def sign(node, keys, path, files, *options):
    for key in keys:
        node.ok("release", "sign", path, *files, "--key", key, *options)
    return path


def by_system(listing):
    return {f"{item['system']}.{item['format']}": item for item in listing["items"]}


def listed(node):
    return by_system(node.get("/v1/client-downloads"))


def wait_for_versions(node, **expected):
    """The versions of the available clients, by the first word of their system."""
    def versions():
        return {system.split("-")[0]: item["version"] for system, item in listed(node).items() if item["available"]}
    wait_until(lambda: versions() == expected, f"the clients {expected}")


def test_client_downloads_come_from_the_signed_files_of_a_release(env):
    authority = Authority(env)
    a1, folder, signers = authority.a1, authority.folder, Signers(env, authority.cluster)
    files = clients(folder)
    nodes = [write(folder / f"p{i}", program(f"system{i}-amd64")) for i in range(7)] + [bundle(folder / "b.tar.gz", program("linux-amd64"))]
    others = [tar_archive(folder / "source.tar.gz", "top/CMakeLists.txt", b"project")] + [write(folder / name, b"other") for name in (
        "SHA256SUMS", "SHA256SUMS.sig", "rap-1.cdx.json", "rap-1-image.tar", "rap-1-library-sources.tar", "rap.rb")]
    everything = [*others, *files.values(), *nodes]
    release = sign(a1, signers.keys[:1], folder / "next.release", everything, "--version", "1.4~rc1")
    expect("requires 2" in a1.cli("release", "add", release).err, "one signature is not enough")
    changed = zip_archive(folder / "changed.zip", ("top/rap.exe", client_program("windows-amd64", NUMBER) + b"x"))
    for command in (("sign", release, changed, "--key", signers.keys[1]), ("add", release, changed)):
        expect(a1.cli("release", *command).rc == CONFLICT, "a changed client is refused", command)
    second = a1.cli("release", "sign", release, *nodes, "--key", signers.keys[1])
    expect(second.rc == 0 and "also sign the client for windows-amd64.zip" in second.err, "a signer learns of the clients", second)
    described = a1.ok("release", "inspect", release)
    expect(len(described["files"]) == 8 and [f["system"] for f in described["clients"]] == list(files),
           "the clients take none of the eight places of the node release", described)
    expect(listed(a1) == {}, "nothing is offered before the release is added")
    expect(a1.ok("release", "add", release, *everything)["version"] == "1.4~rc1", "the command prints the node release")

    wait_until(lambda: len(listed(a1)) == len(files), "the clients")
    response = authority.request("/v1/client-downloads")
    offered = by_system(json.loads(response.read()))
    expect(response.getheader("Content-Type") == "application/json", "the list is JSON, and needs no signature")
    for system, path in files.items():
        item, content = offered[system], path.read_bytes()
        expect((item["name"], item["size_bytes"], item["sha256"]) ==
               (f"rap-client-1.4-rc1-{system}", len(content), hashlib.sha256(content).hexdigest()), "the list describes the file", item)
        expect(authority.request(f"/install/{item['name']}").read() == content, "the download is the signed file", system)
    expect(authority.metric("rap_client_downloads_total") == len(files), "the downloads are counted")
    expect(authority.offer()["command"] is None, "new hosts are offered no client", authority.offer())
    for command in (("rollout", "start", "rap-client@1.4-rc1"), ("release", "pin", "rap-client@1.4-rc1", "a1")):
        expect("is not a node program" in a1.cli(*command).err, "no node runs a client release", command)
    added = [event["details"]["version"] for event in items(a1.cli("audit", "list", "--event-type", "release_added"))]
    expect(sorted(added) == ["1.4~rc1", "rap-client@1.4-rc1"], "the audit log has both releases", added)

    windows = client_program("windows-amd64", NUMBER)
    for operands, cause in (([zip_archive(folder / "none.zip", ("rap.exe", windows))], "no releasable"),
                            ([zip_archive(folder / "two.zip", ("a/rap.exe", windows), ("b/rap.exe", windows))], "ambiguous"),
                            ([write(folder / "cut.zip", changed.read_bytes()[:-30])], "damaged"),
                            ([write(folder / "flipped.zip", changed.read_bytes().replace(FILLER[90_000:90_008], bytes(8)))], "damaged"),
                            ([zip_archive(folder / "node.zip", ("a/rap.exe", program("windows-amd64")))], "not a client"),
                            ([write(folder / "rap.exe", windows)], "client-only"),
                            ([changed, files["windows-amd64.zip"]], "second program"),
                            ([changed, write(folder / "later", program("debian12-amd64", NUMBER + 1))], "same commit"),
                            ([changed, "--floor", "1"], "only to the node's program"),
                            ([changed, "--version", "1" * 60], "too long"),
                            ([others[0], "--component", "rap-client", "--version", "1"], "reserved"),
                            (others, "none of the files")):
        refused = a1.cli("release", "sign", folder / "refused", *operands, "--key", signers.keys[0])
        expect(refused.rc in (FAILED, USAGE) and cause in refused.out + refused.err, "the message names the cause", cause, refused)
    expect(not os.path.exists(folder / "refused"), "nothing is written")


def test_client_downloads_come_from_the_packages_that_init_was_given(env):
    files, given = clients(env.folder), Path(env.folder, "given")
    names = {"debian12-amd64.deb": "rap-client_1.4~git1.ab+deb12_amd64.deb", "linux-amd64.tar.gz": "rap-client-x86_64.tar.gz",
             "windows-amd64.zip": "rap-1.4-windows-amd64.zip", "macos-arm64.tar.gz": "rap-1.4-macos-arm64.tar.gz"}
    for system, name in names.items():
        write(given / name, files[system].read_bytes())
    for name in "rap_1.4+deb12_amd64.deb", "rap-client_1.3+deb12_amd64.deb", "rap-workspace_1.4+deb12_amd64.deb":
        write(given / name, b"other")
    cluster = env.new_cluster()
    a1 = cluster.add("a1")
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", "--packages", given)
    authority = Authority(env, cluster=cluster)
    wait_for_versions(a1, debian12="1.4-git1.ab", linux="unknown", windows="1.4", macos="1.4")
    for system, item in listed(a1).items():
        content = files[system].read_bytes()
        expect(authority.request(f"/install/{item['name']}").read() == content and item["sha256"] == hashlib.sha256(content).hexdigest(),
               "the download is the given file, and has the listed hash", item)
    expect(authority.offered() == ["rap_1.4+deb12_amd64.deb"], "new hosts are offered no client", authority.offer())

    write(authority.packages / "SHA256SUMS", f"{'0' * 64}  {names['macos-arm64.tar.gz']}\n".encode())
    keys = Signers(env, authority.cluster, count=1, need=1).keys
    a1.ok("release", "add", sign(a1, keys, authority.folder / "r", [files["windows-amd64.zip"]], "--version", "2"), files["windows-amd64.zip"])
    wait_for_versions(a1, debian12="1.4-git1.ab", linux="unknown", windows="2")
    expect("macos-arm64.tar.gz does not have the hash" in a1.cli("doctor").out, "rap doctor names the client that is left out")
    a1.ok("release", "block", "rap-client@2", "--yes")
    wait_for_versions(a1, debian12="1.4-git1.ab", linux="unknown")


def test_client_downloads_follow_the_running_release_blocks_and_keys(env):
    authority = Authority(env)
    a1, folder, running = authority.a1, authority.folder, number_of(env.rap)
    signers = Signers(env, authority.cluster, count=1, need=1)

    def add(version, name, *files):
        return a1.cli("release", "add", sign(a1, signers.keys, folder / name, files, "--version", version), *files)

    old, own, new = (clients(folder, running + by) for by in (-1, 0, 1))
    large = zip_archive(folder / "large.zip", ("top/rap.exe", client_program("windows-amd64", running + 1) + FILLER * 34))
    add("new", "new", large, new["linux-amd64.tar.gz"])
    add("old", "old", old["windows-amd64.zip"], old["macos-arm64.tar.gz"])
    node = write(folder / "node", program("debian12-amd64", running))
    add("own", "own", node, own["windows-amd64.zip"])
    wait_for_versions(a1, windows="own", macos="old", linux="new")

    expect("cannot be changed" in add("own", "other", own["macos-arm64.tar.gz"]).err, "a client cannot be taken out of a release")
    expect(add("own", "more", own["windows-amd64.zip"], own["macos-arm64.tar.gz"]).rc == 0, "a release gains a client")
    wait_for_versions(a1, windows="own", macos="own", linux="new")

    stalled = [authority.request("/install/rap-client-new-windows-amd64.zip") for _ in range(DOWNLOADS_PER_ADDRESS)]
    path = "/install/rap-client-own-windows-amd64.zip"
    expect([r.status for r in stalled] == [200] * DOWNLOADS_PER_ADDRESS and authority.request(path).status == 503 and
           authority.request(path, source="127.0.0.2").status == 200, "an address fills only its own share of the downloads")
    for response in stalled:
        response.close()

    a1.ok("release", "block", "own", "--yes")
    wait_for_versions(a1, windows="old", macos="old", linux="new")
    expect(authority.request(path, source="127.0.0.3").status == 404, "a block of the node release withdraws its clients")
    a1.ok("release", "block", "rap-client@old", "--yes")
    wait_for_versions(a1, windows="new", linux="new")
    Signers(env, authority.cluster)
    wait_until(lambda: listed(a1) == {}, "revoked keys to withdraw the clients")


def test_client_downloads_reach_every_authority_and_an_ingress_node(env):
    site = Ingress(env, authorities=1)
    c = site.cluster
    c.a1.ok("node", "role", "add", "n1", "web-ingress")
    archive = clients(env.folder)["windows-amd64.zip"]
    release = sign(c.a1, Signers(env, c, count=1, need=1).keys, Path(env.folder, "c.release"), [archive], "--version", "1")
    c.a1.ok("release", "add", release)
    wait_until(lambda: site.state() == ["n1: open"] and listed(c.a1), "the ingress node and the list")

    def download():
        connection = site.call()
        connection.request("GET", "/install/rap-client-1-windows-amd64.zip")
        response = connection.getresponse()
        return response.read() if response.status == 200 else response.status

    expect(not listed(c.a1)["windows-amd64.zip"]["available"] and download() == 503, "the authority does not have the file yet")
    c.a1.ok("release", "add", release, archive)
    expect(download() == archive.read_bytes(), "an authority without a listener serves it through the ingress node")

    wait_for_versions(c.a1, windows="1")
    stored = Path(c.a1.dir, "update/files", listed(c.a1)["windows-amd64.zip"]["sha256"])
    original = stored.read_bytes()
    stored.write_bytes(original[:100] + bytes([original[100] ^ 1]) + original[101:])
    try:
        expect(False, "a damaged file is not served completely", len(download()))
    except http.client.IncompleteRead:
        pass
    wait_until(lambda: not listed(c.a1)["windows-amd64.zip"]["available"], "the damaged file to be deleted")
    c.a1.ok("release", "add", release, archive)

    c.promote(c.n2)
    wait_until(lambda: c.n2.api("GET", "/v1/client-downloads")[0] == 200, "the new authority's list")
    wait_for_versions(c.n2, windows="1")
    stored.write_bytes(b"")
    expect(c.a1.api("GET", "/install/rap-client-1-windows-amd64.zip")[0] == 503, "a truncated file is not served")


def test_client_downloads_in_the_browser_match_the_visitors_system(env):
    site = Site(env)
    a1, files = site.cluster.a1, clients(env.folder)
    keys = Signers(env, site.cluster, count=1, need=1).keys
    release = sign(a1, keys, Path(env.folder, "all.release"), files.values(), "--version", "1.4.0")
    windows = files.pop("windows-amd64.zip")
    first = sign(a1, keys, Path(env.folder, "first.release"), files.values(), "--version", "1.4.0")
    a1.ok("release", "add", first, *files.values())
    a1.ok("organization", "set", "acme")
    invite = a1.cli("user", "create", "ana", "--role", "organization_user", "--organization", "acme")
    expect(f"{site.url}/#/connect" in invite.err, "the invitation has the address of the downloads", invite)
    unused = a1.ok("user", "create", "ben")["code"]
    shown = site.browse("connect", link=f"{site.url}/#code={invite.json['code']}", unused=f"{site.url}/#code={unused}",
                        add=[env.rap, "release", "add", str(release), str(windows), "--data-dir", a1.dir])["commands"]

    downloads, root = Path(env.folder, "Downloads"), a1.ok("cluster", "show")["root_id"]
    for system, expected in (("linux", "debian12-amd64"), ("macos", "macos-amd64")):
        script = "\n".join(["set -e", f"cd '{downloads}'", "xattr() { :; }", shown[system][0], "rap"])
        done = shell(script, HOME=os.path.join(env.folder, f"home of {system}"))
        expect(done.stdout.endswith(f": OK\nclient for {expected}\n"), "the commands verify and install the download", script, done)
    next(downloads.glob("*-linux-*")).write_bytes(files["macos-amd64.tar.gz"].read_bytes())
    done = shell(f"cd '{downloads}'\n{shown['linux'][0]}", HOME=os.path.join(env.folder, "unused"))
    expect(done.returncode != 0 and not Path(env.folder, "unused").exists(), "another file is not installed", done)
    expect(shown["linux"][1] == f"rap login {site.url} --code {unused}", "the invite code is in the command", shown["linux"])
    Laptop(env).ok("login", f"https://127.0.0.1:{site.port}", "--code", unused)
    expect((downloads / "rap-client-1.4.0-windows-amd64.zip").read_bytes() == windows.read_bytes() and
           0 < shown["windows"][0].find("(Get-FileHash ") < shown["windows"][0].find("Expand-Archive "),
           "Windows gets its file, and commands for PowerShell", shown["windows"])
    expect(shown["windows"][1:3] == [f"rap login {site.url}", f"rap login {site.url} --user ana --root {root}"],
           "a password login names the user and the root", shown["windows"])


def test_client_downloads_are_pruned_and_return_after_a_restore(env):
    authority = Authority(env)
    c, a1, folder, running = authority.cluster, authority.a1, authority.folder, number_of(env.rap)
    keys = Signers(env, c, count=1, need=1).keys

    def add(version, number, system="windows-amd64"):
        archive = zip_archive(folder / f"{version}.zip", ("top/rap.exe", client_program(system, number)))
        a1.ok("release", "add", sign(a1, keys, folder / version, [archive], "--version", version), archive)

    def offered():
        return {item["version"]: item["available"] for item in listed(a1).values()}

    add("kept", running - 100, "windows-arm64")
    add("pruned", running - 99)
    add("blocked", running - 98)
    a1.ok("release", "channel", "rap-client@kept", "stable")
    a1.ok("release", "block", "rap-client@blocked", "--yes")
    later = [f"later{i}" for i in range(UNUSED_KEPT)]
    for i, version in enumerate(later):
        add(version, running - UNUSED_KEPT + i)
    stored = sorted(r["version"] for r in items(a1.cli("release", "list")))
    expect(stored == [f"rap-client@{v}" for v in ("kept", *later)], "only a channel keeps an old client", stored)
    wait_until(lambda: offered() == {"kept": True, later[-1]: True}, "the newest client of each system")
    expect(authority.request("/install/rap-client-pruned-windows-amd64.zip").status == 404, "a pruned client is not served")

    owner, file = owner_copy(c), folder / "backup"
    backup(a1, file)
    a1.kill9()
    shutil.rmtree(a1.dir)
    a1.ok("authority", "restore", file, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    a1.start()
    wait_until(lambda: offered() == {"kept": False, later[-1]: False}, "the descriptions without their files")
    expect("was blocked" in a1.cli("release", "add", folder / "blocked").err, "a block outlives the release and the restore")
    a1.ok("release", "add", folder / "kept", folder / "kept.zip")
    wait_until(lambda: offered()["kept"], "the file that was added again")
    expect(authority.request("/install/rap-client-kept-windows-arm64.zip").read() == (folder / "kept.zip").read_bytes(), "the signed file")
