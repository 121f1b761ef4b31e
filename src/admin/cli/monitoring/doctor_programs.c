#include "admin/cli/monitoring/doctor_programs.h"

#include "wire/mp.h"

bool doctor_programs_differ(struct blob status, struct cli_check *ret)
{
    char release[NAME_MAX_BYTES + 1];
    char version[NAME_MAX_BYTES + 1];
    struct cli_check check = {
        .check = "version", .result = CLI_CHECK_WARN, .code = "package_behind"};
    mp_find_str(status, "release_name", release, sizeof release);
    mp_find_str(status, "programs_error", check.next, sizeof check.next);
    const bool same = release[0] == '\0' ||
                      blob_equal(mp_find(status, "programs_release"), mp_find(status, "release"));
    if (same && check.next[0] == '\0') {
        return false;
    }
    if (check.next[0] == '\0') {
        (void)snprintf(check.next, sizeof check.next,
                       "install that release by hand: only the service rap updates these programs, "
                       "after the release's trial");
    }
    mp_find_str(status, "programs_version", version, sizeof version);
    (void)snprintf(check.text, sizeof check.text,
                   "the daemon runs %s%s, but some of this host's other programs, such as rap-net "
                   "or sshd's key command, do not (installed: %s)",
                   release[0] != '\0' ? "release " : "the package's program", release, version);
    *ret = check;
    return true;
}
