#include "agent/accounts/sudo.h"

#include "agent/access/lease_grants.h"

#include <sys/param.h>

#define MINUTE_MS 60000

/* When the lease stops giving sudo: now_ms or earlier if it gives none now. */
static int64_t lease_sudo_end(const struct config_lease *lease, int64_t now_ms, int64_t *next_ms)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    const struct blob sudo = blob_str(PERSONAL_SUDO);
    const struct lease_use use = {
        .opened_at_ms = now_ms, .connected_at_ms = now_ms, .record = RECORD_MUST, .account = sudo};
    int64_t end_ms = now_ms;
    struct mp_list rest = lease->grants;
    for (struct lease_grant g; lease_grants_next(&rest, &g);) {
        const enum lease_cover cover = lease_grant_cover(&g, &use, now_ms);
        if (cover == COVER_OUTSIDE_HOURS) { /* A schedule opens at a full minute. */
            *next_ms = MIN(*next_ms, (now_ms / MINUTE_MS + 1) * MINUTE_MS);
        } else if (cover == COVER_APPLIES) {
            end_ms = MAX(end_ms, lease_grant_end_ms(&g, now_ms));
        }
    }
    /* Without grants, a lease only ever loses accounts, so bisection finds the time. */
    for (int64_t step_ms = INT64_C(1) << 40; step_ms > 0 && !lease_lists_grants(lease);
         step_ms /= 2) {
        if (account_list_has(lease_ssh_logins(lease, sudo, end_ms + step_ms - 1, memory), sudo)) {
            end_ms += step_ms;
        }
    }
    return MIN(end_ms, lease->expires_at_ms);
}

int64_t sudo_decide(const struct config_body *body, int64_t now_ms, struct host_account *accounts)
{
    int64_t next_ms = INT64_MAX;
    struct config_iter leases, listed;
    config_iter_init(&leases, body->leases);
    for (struct config_lease l; config_next(&leases, &config_lease_desc, &l) == 1;) {
        const bool applies = l.unix_uid != 0 && config_lease_is_served(&l) &&
                             blob_equal(l.protocol, blob_str("ssh"));
        const int64_t end_ms = applies ? lease_sudo_end(&l, now_ms, &next_ms) : 0;
        struct config_account a;
        config_iter_init(&listed, body->accounts);
        for (size_t i = 0; end_ms > now_ms && config_next(&listed, &config_account_desc, &a) == 1;
             i++) {
            if (a.uid == l.unix_uid && a.ends_at_ms > now_ms && accounts[i].open) {
                accounts[i].sudo_until_ms = MAX(accounts[i].sudo_until_ms,
                                                MIN(end_ms, a.ends_at_ms));
                next_ms = MIN(next_ms, accounts[i].sudo_until_ms);
            }
        }
    }
    return next_ms;
}
