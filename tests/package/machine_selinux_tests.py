"""A host on which Debian's SELinux policy is enforcing from boot. These tests run only with --machines."""

import re
import time

from hosts import Failure, expect, init, items, join, token  # first: it extends the import path
import account_lab
from bundle_tests import portable, unpack
from machine import LIMIT_S, SELINUX, Machine
from machine_site import patiently
from update_tests import PROGRAMS, later_bundle, later_deb, register_key, status

FALLBACK = "running the package's version"


class AuditLog:
    def __init__(self, vm):
        self.vm, self.checkpoints = vm, 0
        expect(vm.run("getenforce").out == "Enforcing\n", "SELinux is enforcing")
        vm.run("systemctl", "start", "auditd")

    def new_events(self):
        """Returns the events since the last call. auditd writes in order, so a message of ours marks their end."""
        start, end = f"checkpoint-{self.checkpoints}-", f"checkpoint-{self.checkpoints + 1}-"
        self.checkpoints += 1
        self.vm.run("auditctl", "-m", end)
        patiently(lambda: self.vm.run("grep", "-q", end, "/var/log/audit/audit.log"), "auditd to write its log")
        log = self.vm.run("cat", "/var/log/audit/audit.log").out.rpartition(start)[2].partition(end)[0]
        events = {}
        for serial, record in re.findall(r"msg=audit\((\S+)\):(.*)", log):
            events[serial] = events.get(serial, "") + record + "\n"
        return list(events.values())


class Lab:
    """The machine `vm` is an SSH host. `a1` is the authority, and `laptop` is ana's client."""

    def __init__(self, t):
        self.t, self.vm = t, Machine(t.fleet, "vm", [*SELINUX, "audit=1"])
        self.vm.start()
        self.a1, self.laptop = t.boot("a1", "laptop")
        self.a1.install(t.deb)
        init(self.a1, "--api", f"{self.a1.ip}:7443")
        register_key(self.a1)
        self.laptop.install(t.client_deb)
        self.laptop.rap("login", f"https://{self.a1.ip}:7443", "--code", self.a1.rap("user", "create", "ana").json["code"])
        self.vm.wait_up()
        self.audit = AuditLog(self.vm)
        self.sh("useradd --create-home deploy; auditctl -a always,exit -F arch=b64 -S execve -F subj_type=sshd_t")

    def sh(self, script):
        return self.vm.run("sh", "-ec", script).out

    def ssh(self, *arguments):
        return self.laptop.run("rap", "ssh", "deploy@vm", "-o", "BatchMode=yes", *arguments, timeout=LIMIT_S).out


def denials_for_rap(events):
    """Also those for other programs that use RAP's files, unless they only concern the pipes of this test's commands."""
    def is_denial(event):
        return re.search(r"(avc: +denied|op=security_)(?!.*:unconfined_t:\S+ tclass=fifo_file)", event)
    return [e for e in events if is_denial(e) and re.search(r"\brap|selinux-setup", e)]


def key_commands_of_the_release(events):
    return [e for e in events if "success=yes" in e and f'exe="{PROGRAMS}/' in e and 'a1="ssh-server" a2="keys"' in e]


def check_no_denials(lab):
    events = lab.audit.new_events()
    expect(not denials_for_rap(events), "SELinux denies RAP's programs nothing", *denials_for_rap(events))
    return events


def check_labels(lab):
    wrong = lab.sh("restorecon -nvRi /usr/bin/rap /usr/lib/rap /usr/lib/*/libnss_rap* /usr/lib/systemd/system/rap* "
                   "/var/lib/rap* /run/rap /etc/rap /etc/ssh /etc/nsswitch.conf")
    expect(not wrong, "every file has the type that the policy declares", wrong)


def install_the_native_package(lab):
    lab.vm.install(lab.t.deb)
    expect("rap" in lab.sh("semodule -l").split(), "the package installs the module before a node starts")
    join(lab.vm, token(lab.a1, "--auto-approve", "--publish-ssh"), "--ssh")
    patiently(lambda: lab.a1.rap("resource", "show", "vm"), "the SSH resource")
    lab.a1.rap("grant", "create", "--user", "ana", "--resource", "vm", "--login", "deploy")


def check_keyless_login(lab):
    expect(lab.ssh("id -un") == "deploy\n", "the keyless login works")


def require_recording(lab):
    lab.a1.rap("resource", "set", "vm", "--record", "must", "--yes")
    # The recorder runs this file only if the key command could ask sshd for its settings.
    lab.sh("mkdir ~deploy/.ssh; echo 'echo rc has run' >~deploy/.ssh/rc; restorecon -R ~deploy")


def check_recorded_login(lab):
    def recordings():
        return {s["id"] for s in items(lab.a1.rap("session", "list", "--all")) if s["recording_status"] == "complete"}
    earlier = recordings()
    shown = lab.ssh("-tt", "echo $(id -un) on $(hostname)")
    expect("rc has run" in shown, "the key command has read sshd's settings", shown)
    session, = patiently(lambda: recordings() - earlier, "the complete recording")
    expect("deploy on vm" in lab.a1.run("rap", "session", "watch", session).out, "the recording has the output")


def use_the_other_services(lab):
    a1, vm = lab.a1, lab.vm
    a1.write("/root/idle.yaml", "name: idle\nnodes: [vm]\nrun: [/bin/sleep, infinity]\n")
    a1.rap("workload", "apply", "/root/idle.yaml", "--timeout", f"{LIMIT_S}s", timeout=LIMIT_S)
    a1.rap("node", "role", "add", "vm", "vpn-connector", "--yes")
    a1.rap("subnet", "create", "office", "--network", "10.20.0.0/24", "--node", "vm")
    patiently(lambda: a1.rap("subnet", "show", "office").json["state"] == "running", "the subnet to run")
    a1.rap("subnet", "delete", "office", "--yes")  # An idle router takes much of an emulated CPU.
    vm.rap("init", "--cluster", "second", "--instance", "second", "--listen", f"{vm.ip}:7500", "--api", f"{vm.ip}:7543")
    vm.run("systemctl", "disable", "--now", "rap@second")


def roll_out_a_release(lab):
    t, a1 = lab.t, lab.a1
    files = (a1.copy_in(later_deb(t, t.deb, 1), "/root/next.deb"),
             a1.copy_in(later_bundle(t, portable(t, ".tar.gz"), 1), "/root/next.tar.gz"))
    a1.rap("release", "sign", "/root/1.0.release", *files, "--key", "/root/release.key", "--version", "1.0")
    a1.rap("release", "add", "/root/1.0.release", *files)
    a1.rap("rollout", "start", "1.0", "--watch", "1s", "--window", f"{LIMIT_S}s")
    patiently(lambda: a1.rap("rollout", "show").json["status"] == "done", "the rollout")


def check_that_sshd_runs_the_release(lab):
    patiently(lambda: (now := status(lab.vm)).get("programs_version") == "1.0" and "programs_error" not in now,
              "the programs of the release")
    check_recorded_login(lab)
    expect(key_commands_of_the_release(check_no_denials(lab)), "the kernel has seen sshd start the release")


def lose_the_labels(lab):
    """The labels are then those that release 0.3.0 left, which had no SSH trust anchor. This is also the control for the checks
    of the audit log."""
    lab.sh(f"find {PROGRAMS} ! -name ssh-anchor -exec chcon -h -t var_lib_t {{}} +")
    check_recorded_login(lab)
    events = lab.audit.new_events()
    expect(denials_for_rap(events) and not key_commands_of_the_release(events), "sshd may not start the release", events)
    patiently(lambda: FALLBACK in lab.sh("journalctl --identifier=rap"), "the key command's warning")
    patiently(lambda: "SELinux" in status(lab.vm).get("programs_error", ""), "the node to report the label")
    expect((now := status(lab.vm))["programs_version"] == now["package_version"], "the status has the version that sshd runs", now)
    lab.sh("chcon -R -t var_run_t /run/rap")
    advice = {check["code"]: str(check) for check in items(lab.vm.rap("doctor", check=False))}
    for code in ("package_behind", "ssh_server_selinux"):
        expect("/usr/lib/rap/selinux-setup configure" in advice.get(code, ""), f"doctor reports {code} with its repair", advice)


def shrink_the_policy(lab):
    """The remaining steps compile the policy three times. Without the modules of absent programs, that is many times faster."""
    lab.sh("cd /var/lib/selinux/default/active/modules/100; "
           "ls | grep -vxE 'apt|base|getty|hostname|iptables|ssh|unconfined|xdg|xserver' | xargs rm -r")


def upgrade_the_package(lab):
    lab.sh("dpkg -i /root/rap.deb")


def remove_the_package(lab):
    lab.sh("dpkg -r rap")
    expect("rap" not in lab.sh("semodule -l").split(), "the module is removed")


def install_the_bundle_before_the_policy(lab):
    unpack(lab.t, lab.vm)
    lab.sh("mv /etc/selinux/config /etc/selinux/config.away; /root/bundle/install; mv /etc/selinux/config.away /etc/selinux/config")
    expect("rap" not in lab.sh("semodule -l").split(), "the installation has found no policy")
    lab.sh("systemctl start rap")


STEPS = (install_the_native_package, check_keyless_login, require_recording, check_recorded_login, use_the_other_services,
         roll_out_a_release, check_that_sshd_runs_the_release, check_labels,
         lose_the_labels, shrink_the_policy, upgrade_the_package, check_that_sshd_runs_the_release,
         remove_the_package, check_labels,
         install_the_bundle_before_the_policy, check_that_sshd_runs_the_release, check_labels)


def test_sshd_admits_records_and_follows_a_release_under_enforcing_selinux(t):
    lab = Lab(t)
    print("NOTE", *lab.sh("dpkg-query --show selinux-policy-default").split(), flush=True)
    for step in STEPS:
        began = time.monotonic()
        try:
            step(lab)
        except Failure:
            print(lab.vm.log(), *denials_for_rap(lab.audit.new_events()), sep="\n", flush=True)
            raise
        print(f"    {step.__name__}: {time.monotonic() - began:.0f} s", flush=True)


def check_labels_of_accounts(lab):
    wrong = lab.sh("restorecon -nv /home/* /home/*/.bashrc /etc/passwd /etc/shadow /etc/group /etc/gshadow; "  # not the user's own files
                   "restorecon -nvR /etc/sudoers.d /run/rap-accounts /var/lib/rap.*")
    expect(not wrong, "every file has the type that the policy declares", wrong)
    check_no_denials(lab)


def remove_the_accounts_package(lab):
    shrink_the_policy(lab)
    remove_the_package(lab)
    account_lab.expect_locked_without_rap(lab)


def test_personal_accounts_work_across_a_reboot_under_enforcing_selinux(t):
    vm = Machine(t.fleet, "web1", [*SELINUX, "audit=1"])
    vm.start()
    lab = account_lab.Lab(t, vm, approval_s=120)
    lab.audit = AuditLog(vm)
    vm.run("systemctl", "enable", "auditd")
    try:
        lab.run_steps((account_lab.install_with_the_opt_in, account_lab.log_in_on_both_hosts, account_lab.record_a_session,
                       account_lab.let_sudo_expire_without_the_cluster, account_lab.revoke_sudo, check_labels_of_accounts,
                       account_lab.use_sudo_rs, account_lab.kill_and_freeze_the_helper, account_lab.start_jobs,
                       account_lab.reboot_with_an_approval, check_labels_of_accounts,
                       account_lab.offboard_without_a_lease, account_lab.enable_the_user_again, check_labels_of_accounts,
                       remove_the_accounts_package))
    except Failure:
        print(*denials_for_rap(lab.audit.new_events()), sep="\n", flush=True)
        raise
