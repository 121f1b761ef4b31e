/* The grants that a lease lists for its serving node (lease_grant in wire/messages/access_msg.h). The caller passes in the time. */
#ifndef RAP_AGENT_ACCESS_LEASE_GRANTS_H
#define RAP_AGENT_ACCESS_LEASE_GRANTS_H

#include "wire/messages/ssh_login.h"
#include "wire/protocol.h"

/* A session, or one SSH account in it. */
struct lease_use {
    int64_t opened_at_ms;
    /* When the connection began, or the current time for a login. 0: the session itself, which outlasts a confirmation window. */
    int64_t connected_at_ms;
    enum access_record record; /* how the session is recorded */
    struct blob account;       /* empty: any grant will do */
    bool
        without_accounts; /* only a grant that names no account will do, as for a database's default role */
    /* The account is +sudo or a group, so a grant that allows no session will do. */
    bool is_privilege;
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
/* When a grant that applies now stops covering new connections, or INT64_MAX. */
int64_t lease_grant_end_ms(const struct lease_grant *grant, int64_t now_ms);

/* Removes the next grant from `rest`, and skips those that this version cannot decode. ret points into the list. */
bool lease_grants_next(struct mp_list *rest, struct lease_grant *ret);
/* COVER_APPLIES if any grant applies at now_ms. Otherwise, the result says what ended the grants that applied at before_ms. */
enum lease_cover lease_grants_cover(struct mp_list grants, const struct lease_use *use,
                                    int64_t before_ms, int64_t now_ms);
/* The end of the last confirmation window among the grants that otherwise apply. 0: one of them needs no confirmation, or none
 * applies. */
int64_t lease_grants_window_end(struct mp_list grants, const struct lease_use *use, int64_t now_ms);
/* Whether the grants allow a new connection or login at now_ms, with any account. opened_at_ms is the start of the session. */
bool lease_admits_connection(const struct config_lease *lease, int64_t opened_at_ms,
                             int64_t now_ms);
/* The limit that binds every session of the lease, whatever its grants allow. 0: none. */
int64_t lease_max_session_ms(const struct config_lease *lease);
/* How to record a new SSH connection whose client announced use->account. Ignores use->record. */
enum access_record lease_ssh_record(const struct config_lease *lease, const struct lease_use *use,
                                    int64_t now_ms);
/* Lists the accounts of the grants that apply, as far as they fit. use->account is always listed if it can be used. */
void lease_grants_accounts(struct mp_list grants, const struct lease_use *use, int64_t now_ms,
                           char ret[SSH_LOGINS_MAX_BYTES + 1]);
/* Adds those accounts to a list of room + 1 bytes. Ignores use->account. */
void lease_grants_add_accounts(struct mp_list grants, const struct lease_use *use, int64_t now_ms,
                               char *list, size_t room);
/* The accounts that are open at now_ms, once a lease's ssh_logins_ms has passed. The lists are those of config_lease. */
struct blob lease_remaining_logins(struct blob after, struct blob ends, int64_t now_ms,
                                   char memory[SSH_LOGINS_MAX_BYTES + 1]);
/* The accounts to which the lease allows a new login, as far as they fit. `wanted` is always listed if it is allowed. */
struct blob lease_ssh_logins(const struct config_lease *l, struct blob wanted, int64_t now_ms,
                             char memory[SSH_LOGINS_MAX_BYTES + 1]);

/* FAMILY_OTHER unless the serving node is to log in to a Kubernetes cluster or a database for the user. */
enum protocol_family lease_family(const struct config_lease *lease);
/* Whether the list decides. It can be empty if it did not fit into the configuration, and then allows nothing. */
bool lease_lists_grants(const struct config_lease *lease);
/* Whether any grant of a database lease names a role. */
bool lease_names_roles(const struct config_lease *lease);

#endif
