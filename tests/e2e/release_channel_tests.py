"""Release channels, pins and the checks before a release, with real processes under the real launcher."""

import contextlib
import os
import signal
import subprocess

from lib import expect, items, need_root, wait_until
from release_tests import QUICK, is_back, rollout, runs, tries
from releasing import LINE, Signers, bad, number_of, patched


def releases_by_node(via):
    return {n["name"]: n["release"] for n in via.get("/v1/nodes")["items"]}


def check_signing(env, via, signers, good):
    def sign(program, *options):
        path = os.path.join(env.folder, "refused.release")
        r = via.cli("release", "sign", path, program, "--key", signers.keys[0], *options)
        expect(r.rc != 0 and not os.path.exists(path), "nothing is signed", options, r)
        return r.err
    for version in ("", "stable", "a/b"):
        expect("--version" in sign(good, "--version", version), "the version is refused", version)
    expect("higher than" in sign(good, "--floor", str(number_of(good) + 1)), "the floor is refused")
    client = os.path.join(os.path.dirname(env.rap), "client", "rap")
    if os.path.exists(client):
        expect("client-only" in sign(client), "the client program is refused")
    else:
        env.skip_part("signing the client program", "the target rap-client is not built")


def check_missing_system(env, via, signers):
    """A release without the nodes' system gets a warning, and can be completed."""
    ours = bad(env, "crash", 5)
    with open(ours, "rb") as f:
        code = f.read()
    at = code.index(b" system=", LINE.search(code).start()) + len(b" system=")
    system = code[at:].split()[0].decode()
    other = os.path.join(env.folder, "other-system")
    with open(other, "wb") as f:
        f.write(code[:at] + b"x" + code[at + 1:])
    first = signers.sign(other, "broken")
    expect(system in via.ok("release", "add", first, other)["warnings"][0], "the missing system is named")
    os.unlink(first)
    added = via.ok("release", "add", signers.sign(other, "broken", ours), other, ours)
    expect(system in added["systems"] and "warnings" not in added, "the release is complete", added)


def check_option_of_the_release(env, node, number):
    """The release knows the option audit-keep, and the package's program does not."""
    config = os.path.join(env.folder, "rap.yaml")

    def check(text):
        with open(config, "w", encoding="ascii") as f:
            f.write(text)
        return subprocess.run([env.rap, "agent", "run", "--data-dir", node.dir, "--config", config, "--check"],
                              capture_output=True, check=False).returncode
    expect(check("audit-typo: 9000\n") == 2, "an option that no version knows is refused")
    expect(check("audit-keep: 9000\n") in (0, 8), "the release accepts its own option")
    node.stop()
    node.start(args=("--config", config))
    expect(runs(node) == number, "the release starts with its own option")


def test_release_channels_pins_and_a_root_rotation(env):
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    via = c.a1
    signers = Signers(env, c, count=1, need=1)
    good, number = patched(env, "good", 1, (b"audit-kept\0", b"audit-keep\0"))
    check_signing(env, via, signers, good)
    signers.release(good, "1.4.0", "--floor", str(number_of(env.rap)), "--source", "https://git.example/rap@1a2b3c")
    inspected = via.ok("release", "inspect", "1.4.0")
    expect(inspected["source"] == "https://git.example/rap@1a2b3c" and inspected["signers"] == via.get("/v1/release-keys")["items"][0]["keys"],
           "the release has its provenance", inspected)
    check_missing_system(env, via, signers)
    for step in ("prepare", "activate"):
        wait_until(lambda s=step: via.cli("trust", "rotate", s, "--owner-dir", c.owner_dir(), "--yes").rc == 0, step, every=0.5)

    via.ok("group", "create", "lab")
    via.ok("node", "set", "n1", "--group", "lab")
    via.ok("channel", "follow", "lab", "candidate")
    expect(via.ok("release", "channel", "1.4.0", "next")["channel"] == "candidate", "the release enters the first channel")
    via.ok("release", "pin", "broken", "n2")
    wait_until(lambda: releases_by_node(via) == {"a1": None, "n1": "1.4.0", "n2": None}, "only the follower to upgrade", 60)
    wait_until(lambda: "rap rollout show --node n2" in [a["next"] for a in items(via.cli("alert", "list"))], "an alert about the pin", 60)
    expect(via.ok("rollout", "show", "--node", "n2")["status"] == "halted", "the pin's rollout is halted")
    wait_until(lambda: [n["state"] for n in via.ok("rollout", "show", "--channel", "candidate")["nodes"]] == ["done"], "n1 to be healthy", 60)
    expect(c.n1.status()["release_name"] == "1.4.0", "the status has the release's name", c.n1.status())
    expect("package_behind" in c.n1.cli("doctor").out, "the doctor reports the older package")
    check_option_of_the_release(env, c.n1, number)

    via.ok("release", "pin", "candidate", "n2")
    wait_until(lambda: releases_by_node(via)["n2"] == "1.4.0", "the pinned node to upgrade", 60)
    expect(runs(via) == number_of(env.rap), "the authority keeps its package's version")


def test_release_that_fills_the_disk_at_each_crash_is_rolled_back(env):
    """The reserve pays only for counting the first crash."""
    need_root()
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    c.n1.stop()
    os.rename(c.n1.dir, c.n1.dir + ".kept")
    os.mkdir(c.n1.dir)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "none", c.n1.dir], check=True)
    env.at_end.append(lambda: subprocess.run(["umount", "--lazy", c.n1.dir], check=True))
    subprocess.run(["cp", "-a", c.n1.dir + ".kept/.", c.n1.dir], check=True)
    c.n1.start()
    Signers(env, c, count=1, need=1).release(patched(env, "good", 1)[0], "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--watch", "1h")
    wait_until(lambda: rollout(c.a1)["done_count"] == 1, "the canary to be healthy", 60)
    filler, crashed = os.path.join(c.n1.dir, "filler"), set()

    def crash():
        pid = tries(c.n1)
        if pid and pid not in crashed:
            crashed.add(pid)
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)
                with contextlib.suppress(OSError), open(filler, "ab", buffering=0) as f:
                    while True:
                        f.write(bytes(1 << 20))
                os.kill(pid, signal.SIGKILL)
        expect(len(crashed) < 10, "the release is not restarted forever")
        return "rolled back to the previous release" in c.n1.log()
    wait_until(crash, "the launcher to roll back", 60, every=0.01)
    os.unlink(filler)
    wait_until(lambda: is_back(c, number_of(env.rap)), "the previous version to serve", 60)
