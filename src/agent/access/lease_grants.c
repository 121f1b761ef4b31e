#include "agent/access/lease_grants.h"

#include "base/text.h"
#include "wire/grant_hours.h"

/* --- one grant --- */

/* A lease lists a grant that was never confirmed with a window that ended at 1 ms. Such a grant does not cover a session either. */
static bool is_in_window(const struct lease_grant *grant, const struct lease_use *use)
{
    return grant->connect_until_ms == 0 ||
           (grant->connect_until_ms > 1 && use->connected_at_ms < grant->connect_until_ms);
}

enum lease_cover lease_grant_cover(const struct lease_grant *grant, const struct lease_use *use,
                                   int64_t now_ms)
{
    int64_t until_ms;
    if (use->account.len > 0 ? !account_list_has(grant->ssh_logins, use->account)
                             : use->without_accounts && grant->ssh_logins.len > 0) {
        return COVER_NO_GRANT;
    }
    if (!use->is_privilege && blob_equal(grant->access_rules, blob_str(LEASE_GRANT_SUPPLEMENT))) {
        return COVER_NO_GRANT;
    }
    if (!is_in_window(grant, use)) {
        return COVER_NO_GRANT;
    }
    if (grant->expires_at_ms != 0 && now_ms >= grant->expires_at_ms) {
        return COVER_EXPIRED;
    }
    if (grant->max_session_ms != 0 && now_ms - use->opened_at_ms >= grant->max_session_ms) {
        return COVER_SESSION_LIMIT;
    }
    if (grant->hours.len > 0 &&
        grant_hours(grant->hours, grant->zone_rule, now_ms, &until_ms) != 1) {
        return COVER_OUTSIDE_HOURS;
    }
    return grant->ssh_record > use->record ? COVER_NEEDS_RECORDING : COVER_APPLIES;
}

int64_t lease_grant_end_ms(const struct lease_grant *grant, int64_t now_ms)
{
    int64_t end_ms = INT64_MAX;
    (void)grant_hours_joined(grant->hours, grant->zone_rule, now_ms, &end_ms);
    end_ms = grant->expires_at_ms != 0 && grant->expires_at_ms < end_ms ? grant->expires_at_ms
                                                                        : end_ms;
    return grant->connect_until_ms != 0 && grant->connect_until_ms < end_ms
               ? grant->connect_until_ms
               : end_ms;
}

/* --- the list --- */

bool lease_grants_next(struct mp_list *rest, struct lease_grant *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, rest->raw);
    while (rest->count > 0) {
        const struct blob encoded = mp_get_bin(&r, rest->raw.len);
        if (r.err != 0) {
            break;
        }
        const size_t used = (size_t)(encoded.data - rest->raw.data) + encoded.len;
        rest->raw = blob_of(rest->raw.data + used, rest->raw.len - used);
        rest->count--;
        if (msg_decode(&lease_grant_desc, MSG_STRICT, encoded, ret) == 0) {
            return true;
        }
    }
    return false;
}

enum lease_cover lease_grants_cover(struct mp_list grants, const struct lease_use *use,
                                    int64_t before_ms, int64_t now_ms)
{
    enum lease_cover cause = COVER_NO_GRANT;
    for (struct lease_grant grant; lease_grants_next(&grants, &grant);) {
        const enum lease_cover cover = lease_grant_cover(&grant, use, now_ms);
        if (cover == COVER_APPLIES) {
            return cover;
        }
        /* A grant that allows a new, recorded session is the most useful thing to report. */
        if (cover > cause && (cover == COVER_NEEDS_RECORDING ||
                              lease_grant_cover(&grant, use, before_ms) == COVER_APPLIES)) {
            cause = cover;
        }
    }
    return cause;
}

int64_t lease_grants_window_end(struct mp_list grants, const struct lease_use *use, int64_t now_ms)
{
    int64_t last_ms = 0;
    for (struct lease_grant grant; lease_grants_next(&grants, &grant);) {
        const int64_t end_ms = grant.connect_until_ms;
        grant.connect_until_ms = 0;
        if (lease_grant_cover(&grant, use, now_ms) != COVER_APPLIES) {
            continue;
        }
        if (end_ms == 0) {
            return 0;
        }
        last_ms = end_ms > last_ms ? end_ms : last_ms;
    }
    return last_ms;
}

bool lease_admits_connection(const struct config_lease *lease, int64_t opened_at_ms, int64_t now_ms)
{
    /* ssh_recording_prepare decides how a new stream is recorded. */
    const struct lease_use use = {
        .opened_at_ms = opened_at_ms, .connected_at_ms = now_ms, .record = RECORD_MUST};
    return !lease_lists_grants(lease) ||
           lease_grants_cover(lease->grants, &use, now_ms, now_ms) == COVER_APPLIES;
}

int64_t lease_max_session_ms(const struct config_lease *lease)
{
    struct mp_list rest = lease->grants;
    struct lease_grant own;
    /* At level 30, a subnet's lease lists its own grant without any condition. */
    const bool omits_limit = lease->serves_restricted &&
                             blob_equal(lease->protocol, blob_str("network")) &&
                             lease_grants_next(&rest, &own) && own.max_session_ms == 0 &&
                             own.expires_at_ms == 0 && own.hours.len == 0;
    return lease->grants.count == 0 || omits_limit ? lease->max_session_ms : 0;
}

enum access_record lease_ssh_record(const struct config_lease *lease, const struct lease_use *use,
                                    int64_t now_ms)
{
    if (lease->grants.count == 0) {
        return lease->ssh_record < RECORD_MUST ? (enum access_record)lease->ssh_record
                                               : RECORD_MUST;
    }
    struct lease_use tried = *use;
    tried.record = RECORD_MUST;
    if (lease_grants_cover(lease->grants, &tried, now_ms, now_ms) != COVER_APPLIES) {
        tried.account = blob_of(NULL, 0);
    }
    tried.record = RECORD_OFF;
    while (tried.record < RECORD_MUST &&
           lease_grants_cover(lease->grants, &tried, now_ms, now_ms) != COVER_APPLIES) {
        tried.record++;
    }
    return tried.record;
}

void lease_grants_add_accounts(struct mp_list grants, const struct lease_use *use, int64_t now_ms,
                               char *list, size_t room)
{
    const struct lease_use session = {.opened_at_ms = use->opened_at_ms,
                                      .connected_at_ms = use->connected_at_ms,
                                      .record = use->record};
    for (struct lease_grant grant; lease_grants_next(&grants, &grant);) {
        const bool applies = lease_grant_cover(&grant, &session, now_ms) == COVER_APPLIES;
        for (struct blob account; applies && account_list_next(&grant.ssh_logins, &account);) {
            (void)account_list_add(list, room, account);
        }
    }
}

void lease_grants_accounts(struct mp_list grants, const struct lease_use *use, int64_t now_ms,
                           char ret[SSH_LOGINS_MAX_BYTES + 1])
{
    ret[0] = '\0';
    if (lease_grants_cover(grants, use, now_ms, now_ms) == COVER_APPLIES) {
        (void)account_list_add(ret, SSH_LOGINS_MAX_BYTES, use->account);
    }
    lease_grants_add_accounts(grants, use, now_ms, ret, SSH_LOGINS_MAX_BYTES);
}

struct blob lease_remaining_logins(struct blob after, struct blob ends, int64_t now_ms,
                                   char memory[SSH_LOGINS_MAX_BYTES + 1])
{
    char entries[SSH_LOGINS_MAX_BYTES + 1];
    char *rest = NULL;
    text_copy(memory, SSH_LOGINS_MAX_BYTES + 1, after);
    text_copy(entries, sizeof entries, ends);
    for (const char *entry = strtok_r(entries, ",", &rest); entry != NULL;
         entry = strtok_r(NULL, ",", &rest)) {
        const size_t len = strcspn(entry, "=");
        if (entry[len] == '=' && strtoll(entry + len + 1, NULL, 10) > now_ms) {
            (void)account_list_add(memory, SSH_LOGINS_MAX_BYTES, blob_of(entry, len));
        }
    }
    return blob_str(memory);
}

/* A grant for one of them may end before the lease does, and no authority be there to say so. */
struct blob lease_ssh_logins(const struct config_lease *l, struct blob wanted, int64_t now_ms,
                             char memory[SSH_LOGINS_MAX_BYTES + 1])
{
    if (lease_family(l) != FAMILY_OTHER) {
        return blob_str(""); /* its grants name groups or roles */
    }
    if (lease_lists_grants(l)) {
        const struct lease_use use = {.opened_at_ms = now_ms,
                                      .connected_at_ms = now_ms,
                                      .record = RECORD_MUST,
                                      .account = wanted};
        lease_grants_accounts(l->grants, &use, now_ms, memory);
        return blob_str(memory);
    }
    return l->ssh_logins_ms == 0 || l->ssh_logins_ms > now_ms
               ? l->ssh_logins
               : lease_remaining_logins(l->ssh_logins_after, l->ssh_login_ends, now_ms, memory);
}

/* --- Kubernetes and databases --- */

static bool requires_grants(const struct config_lease *lease)
{
    return (lease->serves_if & (LEASE_FEATURE_KUBERNETES | LEASE_FEATURE_DATABASE)) != 0;
}

/* Authorities of earlier releases require no feature, and expect credential injection only for PostgreSQL. */
enum protocol_family lease_family(const struct config_lease *lease)
{
    const enum protocol_family family = protocol_family(lease->protocol);
    const bool injects = lease->credential.len > 0 &&
                         (family == FAMILY_POSTGRES || requires_grants(lease));
    return injects ? family : FAMILY_OTHER;
}

bool lease_lists_grants(const struct config_lease *lease)
{
    return lease->grants.count > 0 || requires_grants(lease) ||
           (lease->serves_if & LEASE_FEATURE_CONFIRM) != 0;
}

bool lease_names_roles(const struct config_lease *lease)
{
    struct mp_list rest = lease->grants;
    for (struct lease_grant grant; lease_grants_next(&rest, &grant);) {
        if (grant.ssh_logins.len > 0) {
            return lease_family(lease) == FAMILY_POSTGRES || lease_family(lease) == FAMILY_MYSQL;
        }
    }
    return false;
}
