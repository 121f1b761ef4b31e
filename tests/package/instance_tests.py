"""Hosts that belong to two clusters, with the package's units and users."""

from hosts import expect, in_parallel, init, items, join, reboot, token, wait_until

B = ("--instance", "b")


def test_a_host_belongs_to_two_clusters(t):
    a1, n1 = t.boot_installed("a1", "n1")
    init(a1)
    a1.rap("init", "--cluster", "site-b", "--listen", f"{a1.ip}:7500", "--api", f"{a1.ip}:7543", *B)
    expect("api: " not in a1.run("grep", "-v", "^#", "/etc/rap/rap.yaml").out and ":7543" in a1.run("ss", "-Hltn").out,
           "--api configures only the instance")
    join(n1, token(a1, "--auto-approve"))
    text = token(a1, "--auto-approve", *B)
    n1.run("sh", "-ec", "useradd rap-taken; mkdir /var/lib/rap-manual")
    for name, cause in (("workloads", "reserved"), ("../x", "lower-case letter"), ("taken", "Unix user rap-taken exists"),
                        ("manual", "/var/lib/rap-manual exists")):
        r = n1.rap("join", "--token-file", "-", "--instance", name, stdin=text, check=False)
        expect(r.rc != 0 and cause in r.err, "an unusable name is refused", name, r)
    n1.rap("join", "--token-file", "-", *B, stdin=text)

    def both_run():
        rows = items(n1.rap("cluster", "memberships"))
        return {(m["cluster_name"], str(m["listen"]).rpartition(":")[2], m["health"]) for m in rows} == {
            ("demo", "7400", "healthy"), ("site-b", "7401", "healthy")}
    wait_until(both_run, "both memberships")
    for user, other in (("rap", "/var/lib/rap-b"), ("rap-b", "/var/lib/rap")):
        n1.run("test", "-s", f"{other}/member/node.key")
        for name in ("member/node.key", "rap.sock"):
            expect(n1.run("test", "-r", f"{other}/{name}", user=user, check=False).rc == 1, "the users are isolated", user, name)

    def capabilities(*where):
        return a1.rap("node", "show", "n1", *where).json["capabilities"]
    expect("can_run_vpn_connector" in set(capabilities()) - set(capabilities(*B)), "only the first membership has tunnels")
    expect("first membership" in n1.rap("ssh-server", "on", *B, check=False).err, "only the first membership has keyless SSH")
    a1.write("/root/job.yaml", "name: job\nrun: [sleep, infinity]\nnodes: [n1]\n")
    a1.rap("workload", "apply", "/root/job.yaml", "--no-wait", *B)
    wait_until(lambda: "first cluster membership" in a1.rap("workload", "show", "job", *B).out, "the workload to be refused")
    a1.rap("workload", "delete", "job", "--yes", *B)

    reboot(n1)
    wait_until(both_run, "both memberships after a boot")

    def main_pid():
        return n1.run("systemctl", "show", "--value", "-p", "MainPID", "rap@b").out
    before = main_pid()
    n1.run("dpkg", "-i", "/root/rap.deb")
    wait_until(both_run, "both memberships after an upgrade")
    expect(main_pid() != before, "the upgrade restarts the instance")

    in_parallel(2, (a1, n1), lambda h: h.run("apt-get", "-q", "-y", "purge", "rap"))
    left = n1.run("sh", "-c", "ls -d /var/lib/rap-* /etc/rap /etc/systemd/system/*/rap@*; pgrep -au rap-b", check=False).out
    expect(left == "/var/lib/rap-manual\n", "a purge removes the instance, and no other directory", left)
    a1.run("test", "-s", "/var/lib/rap-b/member/issuer.key")  # an authority's data stays
