/* The grants that a lease lists for its serving node (lease_grant in wire/messages/access_msg.h). The caller passes in the time. */
#ifndef RAP_AGENT_ACCESS_LEASE_GRANTS_H
#define RAP_AGENT_ACCESS_LEASE_GRANTS_H

#include "wire/messages/ssh_login.h"

/* A session, or one SSH account in it. */
struct lease_use {
    int64_t opened_at_ms;
    enum access_record record; /* how the session is recorded */
    struct blob account;       /* empty: any grant will do */
};

enum lease_cover {
    COVER_APPLIES,
    COVER_NO_GRANT,
    COVER_EXPIRED,
    COVER_SESSION_LIMIT,
    COVER_OUTSIDE_HOURS,
    COVER_NEEDS_RECORDING,
};

/* Whether one grant applies at now_ms, or why not. */
enum lease_cover lease_grant_cover(const struct lease_grant *grant, const struct lease_use *use,
                                   int64_t now_ms);

/* Removes the next grant from `rest`, and skips those that this version cannot decode. ret points into the list. */
bool lease_grants_next(struct mp_list *rest, struct lease_grant *ret);
/* COVER_APPLIES if any grant applies at now_ms. Otherwise, the result says what ended the grants that applied at before_ms. */
enum lease_cover lease_grants_cover(struct mp_list grants, const struct lease_use *use,
                                    int64_t before_ms, int64_t now_ms);
/* The limit that binds every session of the lease, whatever its grants allow. 0: none. */
int64_t lease_max_session_ms(const struct config_lease *lease);
/* How to record a new SSH connection whose client announced use->account. Ignores use->record. */
enum access_record lease_ssh_record(const struct config_lease *lease, const struct lease_use *use,
                                    int64_t now_ms);
/* Lists the accounts of the grants that apply, as far as they fit. use->account is always listed if it can be used. */
void lease_grants_accounts(struct mp_list grants, const struct lease_use *use, int64_t now_ms,
                           char ret[SSH_LOGINS_MAX_BYTES + 1]);

#endif
