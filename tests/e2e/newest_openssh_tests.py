"""The SSH tests that CI repeats with the newest OpenSSH. `tests/e2e/run --newest-openssh` repeats all of them."""

import sftp_audit_tests
import ssh_recording_tests
import ssh_server_tests
from openssh import use_newest


def test_the_newest_openssh_allows_keyless_logins(env):
    use_newest(env)
    ssh_server_tests.test_a_grant_opens_a_shell_without_a_key_on_the_host(env)


def test_the_newest_openssh_is_recorded_and_its_bypasses_are_found(env):
    use_newest(env)
    ssh_recording_tests.test_native_ssh_is_recorded_with_its_commands_and_cannot_escape(env)


def test_the_newest_openssh_has_its_file_transfers_audited(env):
    use_newest(env)
    sftp_audit_tests.test_sftp_and_scp_operations_are_audited_with_their_results(env)


def test_the_newest_openssh_agrees_with_the_audit_log(env):
    use_newest(env)
    ssh_server_tests.test_the_audit_log_agrees_with_sshd_about_each_login(env)
