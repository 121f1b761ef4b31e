"""What `rap connect --keep`, `rap kept` and `rap disconnect` refuse. What systemd keeps is in tests/package/keep_tests.py."""

import os

from lib import expect
from network_tests import Site
from services import Echo, Person


def test_keep_refuses_with_the_cause_and_the_next_command(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    c.office()
    for name, protocol in (("echo", "tcp"), ("web1", "ssh")):
        c.a1.ok("resource", "create", name, "--node", "a1", "--protocol", protocol, "--target", Echo(env).target, "--allow-local", "on")
    dev = Person(env, "dev1", c.n1).log_in(c.a1, "echo", "web1")

    def refused(words, rc, *texts, **environ):
        r = dev.rap(*words.split(), **c.n1.environment | environ)
        expect(r.rc == rc and r.out == "" and all(text in r.err for text in texts), words, r)
    refused("connect echo --keep", 2, "echo is a single service", "`rap connect echo`")
    refused("connect web1 --keep", 2, "next: rap ssh web1")
    refused("connect office --keep --port 4000", 2, "cannot be combined with --port", "next: rap connect office --keep")
    refused("connect office --keep -- true", 2, "cannot run a program")
    refused("connect office --keep", 4, "no grant", "rap grant create --user dev1 --resource office")
    c.a1.ok("grant", "create", "--user", "dev1", "--resource", "office")
    refused("connect office --keep", 1, "rap-net", "is not installed", RAP_NET_SOCKET=os.path.join(env.folder, "none"))
    dev.prefix = [*dev.prefix, "unshare", "--mount", "sh", "-c",
                  'for d in /run /etc/rap; do [ ! -d $d ] || mount -t tmpfs none $d || exit; done; exec "$0" "$@"']  # whatever this machine has
    refused("connect office --keep", 1, "--keep requires systemd", "run `rap connect office`")
    refused("disconnect office", 3, "office is not a persistent connection", "rap kept")
    refused("disconnect ../office", 3, "is not a persistent connection")
    refused("disconnect", 2, "either a subnet or --all")
    expect(dev.rap("kept", "-o", "json").json == {"items": []}, "nothing is kept")
