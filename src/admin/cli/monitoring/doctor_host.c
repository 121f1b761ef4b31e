#include "admin/cli/monitoring/cli_doctor.h"

#include "admin/cli/membership/cli_packages.h"
#include "admin/cli/monitoring/host_firewall.h"
#include "admin/cli/ssh/ssh_server.h"
#include "base/clock.h"
#include "client/login/computer.h"

static const struct cli_check unconfined_workload = {
    .check = "workloads",
    .code = "workload_unconfined",
    .result = CLI_CHECK_WARN,
    .text = "a workload on this node runs without the full protection of its `writes`",
    .next = "`rap workload show NAME` prints the cause; if the workload has run since before an "
            "upgrade, stop and start it"};

static void check_logins(struct blob status,
                         void (*found)(void *data, const struct cli_check *check), void *data)
{
    struct cli_check c = {
        .check = "credential",
        .code = "login_failed",
        .result = CLI_CHECK_WARN,
        .next = "fix the cause, and connect to the resource again to clear this warning"};
    struct mp_reader in;
    mp_reader_init(&in, mp_find(status, "login_failures"));
    for (uint32_t n = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, 64) : 0; n > 0; n--) {
        const struct blob row = mp_skip(&in);
        char name[NAME_MAX_BYTES + 1], at[CLOCK_TEXT_MAX], cause[384];
        mp_find_str(row, "resource_name", name, sizeof name);
        mp_find_str(row, "failed_at", at, sizeof at);
        mp_find_str(row, "cause", cause, sizeof cause);
        (void)snprintf(c.text, sizeof c.text, "the last login to %s failed at %s: %s", name, at,
                       cause);
        found(data, &c);
    }
}

static void check_host(struct cli *c, struct blob status,
                       void (*found)(void *data, const struct cli_check *check), void *data)
{
    const bool has_token = cli_get(c, "token-file") != NULL;
    struct cli_check server;
    if (status.len > 0) {
        cli_packages_diagnose(status, found, data);
    }
    if (status.len > 0 && !computer_is(c->data_dir)) {
        host_firewall_check(status, found, data);
    }
    if (mp_find_int(status, "workloads_unconfined") > 0) {
        found(data, &unconfined_workload);
    }
    check_logins(status, found, data);
    int (*const checks[])(const struct cli *, struct cli_check *) = {
        sshd_check, sshd_anchor_check, sshd_recording_check, host_accounts_check,
        restricted_accounts_check};
    for (size_t i = 0; !has_token && i < ARRAY_SIZE(checks); i++) {
        if (checks[i](c, &server) == 1) {
            found(data, &server);
        }
    }
}

int cli_run_host_doctor(struct cli *c)
{
    return doctor_run_with(c, check_host);
}
