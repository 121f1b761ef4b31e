"""Personal accounts as the package runs them. machine_selinux_tests.py has the same steps on Debian's own kernel."""

from hosts import expect, reboot, release_package  # first: it extends the import path
import account_lab as steps
from account_lab import HELPER, Lab
from lib import NotRun


def approve_sudo_within_five_seconds(lab):
    delay = steps.let_sudo_expire_without_the_cluster(lab)
    print(f"    the open shell had sudo {delay:.1f} s after the approval", flush=True)
    expect(delay <= 5 * lab.t.slack, "the approval reaches the shell soon", delay)


def test_personal_accounts_follow_approvals_a_reboot_and_offboarding(t):
    Lab(t, *t.boot("web1")).run_steps((
        steps.install_with_the_opt_in, steps.log_in_on_both_hosts, steps.record_a_session, approve_sudo_within_five_seconds,
        steps.revoke_sudo, steps.use_sudo_rs, steps.kill_and_freeze_the_helper, steps.start_jobs, steps.reboot_with_an_approval,
        steps.offboard_without_a_lease, steps.enable_the_user_again))


def upgrade_from_a_personal_account(lab):
    lab.open_shell()
    lab.approve_sudo(3600)
    lab.shell.run("setsid -f sleep 7001 >/dev/null 2>&1")
    before = lab.helper_pid()
    output = lab.shell.run(f"sudo -n dpkg -i {lab.web1.copy_in(lab.t.deb, '/root/rap.deb')}; echo status $?")
    expect(output and output.endswith("status 0"), "the upgrade does not end the command that runs it", output)
    expect(lab.helper_pid() not in (before, "0") and lab.runs(7001) and lab.has_sudo(), "the new helper locks nobody")
    output = lab.shell.run("sudo -n dpkg -r rap")
    expect(output and "your own account" in output and lab.has_sudo(), "a removal that would end itself is refused", output)


def boot_with_a_broken_helper(lab):
    for command in ("/bin/false", "/bin/sleep infinity"):
        lab.override_helper(f"ExecStart=\nExecStart={command}")
        reboot(lab.web1)
        lab.wait(lambda: lab.holds("for unit in cron atd systemd-user-sessions rap; do systemctl is-active $unit || exit; done"),
                 f"the boot to continue despite {command}")
        lab.sh("sudo -n true")
    lab.override_helper("")
    lab.sh(f"systemctl restart {HELPER}")


def install_again(lab):
    lab.web1.install(lab.t.deb)
    lab.sh("systemctl restart rap")
    lab.open_shell()
    lab.wait(lab.has_sudo, "the approval to apply again")


def downgrade(lab):
    try:
        old = release_package(lab.t.deb, "76be9ee4")  # the last release without personal accounts
    except NotRun as e:
        lab.t.skip_part("a downgrade", str(e))
        return
    lab.sh(f"dpkg --force-confold -i {lab.web1.copy_in(old, '/root/old.deb')}")
    steps.expect_locked_without_rap(lab)
    install_again(lab)


def remove(lab):
    lab.sh("dpkg --remove rap")
    steps.expect_locked_without_rap(lab)


def purge(lab):
    lab.sh("dpkg --purge rap")
    steps.expect_locked_without_rap(lab)
    left = lab.sh("find /run /var/lib -maxdepth 2 -path '*rap*accounts*'")
    expect(not left, "the helper's files are gone", left)


def test_personal_accounts_survive_an_upgrade_and_are_locked_by_a_removal(t):
    Lab(t, *t.boot("web1")).run_steps((
        steps.install_with_the_opt_in, steps.log_in_on_both_hosts, upgrade_from_a_personal_account, boot_with_a_broken_helper,
        remove, install_again, downgrade, purge))
