"""Workloads that run as root."""

import os

from lib import need_root, wait_until
from workload_tests import apply, cluster, on, wait_state


def test_workload_runs_as_root_only_after_approval(env):
    """Another name for uid 0 is no way around the approval."""
    need_root()
    passwd = os.path.join(env.folder, "passwd")
    c = cluster(env)
    with open("/etc/passwd", encoding="utf-8") as real, open(passwd, "w", encoding="utf-8") as f:
        f.write(real.read() + "toor:x:0:0::/root:/bin/sh\n")
    c.n1.stop()
    c.n1.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', passwd]
    c.n1.start()
    text = "name: %s\nuser: %s\nrun: [/bin/sleep, '600']\nnodes: [n1]\n"
    apply(env, c.a1, text % ("alias", "toor"))
    wait_until(lambda: "has uid 0" in (on(c.a1, "alias").get("detail") or ""), "the node to refuse the alias")
    apply(env, c.a1, text % ("admin", "root"))
    wait_state(c.a1, "admin", "unapproved")
    c.a1.ok("workload", "approve", "admin", "--digest", c.a1.get("/v1/workloads/admin")["digest"])
    wait_state(c.a1, "admin", "running")
