/* The stored form of a lease's decision, and its copy in a node's configuration. */
#include "authority/nouns/access/lease_terms.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "wire/access_rules.h"
#include "wire/grant_hours.h"

#include <stdio.h>

/* The fields mean the same as in config_lease. */
#define LEASE_TERMS_FIELDS(X, T)                            \
    X(T, 1, U64, record, 0, 0) /* of the chosen grant */    \
    X(T, 2, U64, ssh_record, 0, 0)                          \
    X(T, 3, I64, max_session_ms, 0, 0)                      \
    X(T, 4, U64, clipboard_shut, 0, 0)                      \
    X(T, 5, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0)       \
    X(T, 6, I64, ssh_logins_ms, 0, 0)                       \
    X(T, 7, STR, ssh_logins_after, SSH_LOGINS_MAX_BYTES, 0) \
    X(T, 8, STR, ssh_login_ends, SSH_LOGINS_MAX_BYTES, 0)   \
    X(T, 9, FLAG, restricted, 0, 0) /* by access rules */   \
    X(T, 10, LIST, grants, LEASE_GRANTS_MAX, 0)             \
    X(T, 11, U64, feature, 0, 0) /* enum lease_feature: the serving node must apply roles and record requests */ \
    X(T, 12, FLAG, has_window, 0, 0) /* a grant of the lease has --confirm, so `grants` alone decides */ \
    X(T, 13, FLAG, is_personal, 0, 0) /* it has a + name, so the serving node gets the user's UID */
MSG_DECLARE(lease_terms, LEASE_TERMS_FIELDS)
MSG_DEFINE(lease_terms, LEASE_TERMS_FIELDS)

#define UNCONFIRMED_FIXED_BYTES 16 /* of an encoded lease_grant that has only accounts and a window */

/* The grants of a lease, the chosen one first. */
struct members {
    const struct grant_part *parts[LEASE_GRANTS_MAX];
    size_t count;
    int64_t until_ms;
};

static void find_members(const struct access_decision *d, int64_t until_ms, struct members *ret)
{
    *ret = (struct members){.parts = {d->chosen}, .count = 1, .until_ms = until_ms};
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (p->in_lease && p != d->chosen) {
            ret->parts[ret->count++] = p;
        }
    }
}

/* Until when a grant applies for certain, if a node does not evaluate schedules. */
static int64_t certain_until(const struct members *m, size_t i)
{
    const struct grant_part *p = m->parts[i];
    return i == 0 || p->grant->hours[0] == '\0' ? p->ends_ms : 0;
}

/* --- the list of grants --- */

/* Whether the gateway must filter packets. It need not if one grant allows the whole subnet to every session until the lease ends. */
static bool is_restricted(const struct members *m)
{
    int64_t longest_ms = 0;
    bool has_rules = false;
    for (size_t i = 0; i < m->count; i++) {
        const struct access_grant *g = m->parts[i]->grant;
        longest_ms = g->max_session_ms > longest_ms ? g->max_session_ms : longest_ms;
        has_rules = has_rules || g->access_rules[0] != '\0';
    }
    for (size_t i = 0; i < m->count; i++) {
        const struct access_grant *g = m->parts[i]->grant;
        if (g->access_rules[0] == '\0' && certain_until(m, i) >= m->until_ms &&
            g->max_session_ms == longest_ms) {
            return false;
        }
    }
    return has_rules;
}

/* The serving node needs the list if several grants have SSH terms, or if a grant allows longer sessions than max_session_ms. */
static bool needs_list(const struct members *m, enum resource_kind kind, int64_t max_session_ms)
{
    bool needed = kind == RESOURCE_SSH && m->count > 1;
    for (size_t i = 0; i < m->count; i++) {
        needed = needed || m->parts[i]->grant->max_session_ms > max_session_ms;
    }
    return needed;
}

/* Whether the serving node must be able to apply groups or roles and to record requests. */
static bool lease_terms_need_roles(const struct access_resource *r, const struct access_decision *d)
{
    bool needed = !r->is_postgres;
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        needed = needed || (p->in_lease && (p->accounts[0] != '\0' || p->record != RECORD_OFF));
    }
    return needed && resource_has_roles(r->kind);
}

static uint64_t role_feature(const struct access_resource *r, const struct access_decision *d)
{
    return !lease_terms_need_roles(r, d)    ? 0
           : r->kind == RESOURCE_KUBERNETES ? LEASE_FEATURE_KUBERNETES
                                            : LEASE_FEATURE_DATABASE;
}

static void list_grants(const struct members *m, enum resource_kind kind, struct buf *raw,
                        struct lease_terms *t)
{
    for (size_t i = 0; i < m->count; i++) {
        const struct grant_part *p = m->parts[i];
        const char *rules = p->grant->access_rules[0] != '\0' ? p->grant->access_rules
                                                              : ACCESS_RULES_ALL_FAMILIES;
        const char *hours = certain_until(m, i) < m->until_ms ? p->grant->hours : "";
        char hours_text[GRANT_HOURS_MAX_BYTES + 2];
        const struct lease_grant entry = {
            .access_rules = blob_str(p->is_supplement ? LEASE_GRANT_SUPPLEMENT
                                     : t->restricted  ? rules
                                                      : ""),
            .expires_at_ms = p->expires_at_ms < m->until_ms ? p->expires_at_ms : 0,
            .connect_until_ms = zero_if_never(p->connect_until_ms),
            .max_session_ms = zero_if_never(p->grant->max_session_ms),
            .hours = grant_hours_with_colon(blob_str(hours), hours_text),
            .zone_rule = hours[0] != '\0' ? p->grant->zone_rule : blob_str(""),
            .ssh_logins = blob_str(p->accounts),
            .ssh_record = kind == RESOURCE_SSH || t->feature != 0 ? p->record : RECORD_OFF};
        msg_list_add(&lease_grant_desc, &entry, raw, &t->grants.count);
    }
    t->grants.raw = buf_blob(raw);
}

static bool awaits_confirmation(enum resource_kind kind, const struct grant_part *p)
{
    return kind == RESOURCE_SSH && p->state == GRANT_UNCONFIRMED && p->connect_until_ms == 0 &&
           p->accounts[0] != '\0';
}

/* Adds the SSH accounts that a confirmation would open, as far as they fit, so that the serving node can give that reason. These
 * entries allow nothing. An older node skips them for their unknown field, so they require no feature. */
static void list_unconfirmed(const struct access_case *c, const struct access_decision *d,
                             struct buf *raw, struct lease_terms *t)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const struct lease_grant entry = {.ssh_logins = blob_str(p->accounts),
                                          .connect_until_ms = ACCESS_LONG_AGO_MS};
        if (awaits_confirmation(c->resource.kind, p) && t->grants.count < LEASE_GRANTS_MAX &&
            raw->len + entry.ssh_logins.len + UNCONFIRMED_FIXED_BYTES <= raw->max) {
            msg_list_add(&lease_grant_desc, &entry, raw, &t->grants.count);
        }
    }
    t->grants.raw = buf_blob(raw);
}

/* --- the terms for a node that does not get the list or cannot read it --- */

/* Such a node has one session limit and one recording mode. Both are the strictest of all grants if the lease outlasts its chosen
 * grant. The recording mode of an approval applies to all sessions, because the node could not open the approved account otherwise. */
static void limit_all_sessions(const struct members *m, int64_t *ret_max_session_ms,
                               enum access_record *ret_record)
{
    const bool outlasts = m->parts[0]->ends_ms < m->until_ms;
    *ret_max_session_ms = m->parts[0]->grant->max_session_ms;
    *ret_record = m->parts[0]->record;
    for (size_t i = 1; i < m->count; i++) {
        const struct grant_part *p = m->parts[i];
        if (outlasts && p->grant->max_session_ms < *ret_max_session_ms) {
            *ret_max_session_ms = p->grant->max_session_ms;
        }
        if ((outlasts || p->grant->temporary) && p->record > *ret_record) {
            *ret_record = p->record;
        }
    }
}

void ssh_logins_add(struct ssh_logins *all, size_t room, const char *accounts, int64_t ends_ms)
{
    accounts_add(all->now, room, accounts);
    if (ends_ms == 0) {
        accounts_add(all->after, room, accounts);
    } else if (all->until_ms == 0 || ends_ms < all->until_ms) {
        all->until_ms = ends_ms;
    }
}

void ssh_logins_add_end(struct ssh_logins *all, const char *accounts, int64_t ends_ms)
{
    /* Both lists together are no longer than one may be, so that the lease's share of a configuration does not grow. */
    const size_t room = SSH_LOGINS_MAX_BYTES - strlen(all->after);
    for (struct blob rest = blob_str(accounts), account; account_list_next(&rest, &account);) {
        char entry[SSH_LOGINS_MAX_BYTES + 24];
        (void)snprintf(entry, sizeof entry, "%.*s=%lld", (int)account.len,
                       (const char *)account.data, (long long)ends_ms);
        accounts_add(all->ends, room, entry);
    }
}

static void list_accounts(const struct members *m, int64_t max_session_ms,
                          enum access_record record, struct ssh_logins *ret)
{
    const size_t room = strlen(m->parts[0]->accounts) > SSH_LOGINS_OF_ALL ? SSH_LOGINS_MAX_BYTES
                                                                          : SSH_LOGINS_OF_ALL;
    int64_t ends_ms[LEASE_GRANTS_MAX];
    for (size_t i = 0; i < m->count; i++) {
        const struct grant_part *p = m->parts[i];
        const bool fits = p->accounts[0] != '\0' && p->grant->max_session_ms >= max_session_ms &&
                          p->record <= record && p->connect_until_ms == ACCESS_NEVER;
        ends_ms[i] = fits ? certain_until(m, i) : 0;
        if (ends_ms[i] != 0) {
            ssh_logins_add(ret, room, p->accounts, ends_ms[i] < m->until_ms ? ends_ms[i] : 0);
        }
    }
    for (size_t i = 0; i < m->count; i++) {
        if (ends_ms[i] > ret->until_ms && ends_ms[i] < m->until_ms) {
            ssh_logins_add_end(ret, m->parts[i]->accounts, ends_ms[i]);
        }
    }
}

/* --- the column --- */

int lease_terms_encode(const struct access_case *c, enum device_kind device,
                       const struct access_decision *d, struct lease_offer *offer)
{
    struct members m;
    struct ssh_logins logins = {.until_ms = 0};
    int64_t max_session_ms;
    enum access_record record;
    find_members(d, offer->until_ms, &m);
    limit_all_sessions(&m, &max_session_ms, &record);
    if (device == DEVICE_BROWSER && d->chosen->record == RECORD_TRY) {
        record = RECORD_TRY; /* The authority records, and continues after a failure. */
    }
    if (c->resource.kind == RESOURCE_SSH) {
        list_accounts(&m, max_session_ms, record, &logins);
    }
    struct lease_terms t = {.record = d->chosen->record,
                            .ssh_record = c->resource.kind == RESOURCE_SSH ? record : RECORD_OFF,
                            .max_session_ms = zero_if_never(max_session_ms),
                            .clipboard_shut = d->chosen->clipboard_shut,
                            .ssh_logins = blob_str(logins.now),
                            .ssh_logins_ms = logins.until_ms,
                            .ssh_logins_after = blob_str(logins.until_ms == 0 ? "" : logins.after),
                            .ssh_login_ends = blob_str(logins.ends),
                            .restricted = is_restricted(&m) ||
                                          (d->has_window && c->resource.kind == RESOURCE_SUBNET),
                            .has_window = d->has_window,
                            .feature = role_feature(&c->resource, d)};
    AUTO_BUF(grants, LEASE_RULES_MAX_BYTES);
    AUTO_BUF(out, sizeof offer->terms);
    bool listed = t.restricted || t.feature != 0 || t.has_window ||
                  needs_list(&m, c->resource.kind, max_session_ms);
    for (size_t i = 0; i < d->count; i++) {
        const struct grant_part *p = &d->parts[i];
        const bool awaits = awaits_confirmation(c->resource.kind, p);
        listed = listed || awaits;
        t.is_personal |= (p->in_lease || awaits) &&
                         logins_have_personal_term(blob_str(p->accounts));
        offer->has_own_account |= p->in_lease && accounts_include(p->accounts, PERSONAL_ME);
    }
    if (listed) {
        list_grants(&m, c->resource.kind, &grants, &t);
        list_unconfirmed(c, d, &grants, &t);
    }
    msg_encode(&lease_terms_desc, &t, &out);
    if (grants.err != 0 || out.err != 0) {
        return -ERR_TOO_LARGE;
    }
    memcpy(offer->terms, out.data, out.len);
    offer->terms_len = out.len;
    offer->has_window = t.has_window;
    return 0;
}

enum access_record lease_terms_record(struct blob terms)
{
    struct lease_terms t;
    return msg_decode(&lease_terms_desc, MSG_STRICT, terms, &t) == 0 ? (enum access_record)t.record
                                                                     : RECORD_MUST;
}

bool lease_terms_record_all(struct blob terms)
{
    struct lease_terms t;
    return terms.len == 0 || msg_decode(&lease_terms_desc, MSG_STRICT, terms, &t) != 0 ||
           t.ssh_record == RECORD_MUST;
}

static struct mp_list grants_within(const struct lease_terms *t, enum lease_rules_scope scope)
{
    struct mp_reader r;
    mp_reader_init(&r, t->grants.raw);
    switch (scope) {
        case LEASE_RULES_ALL:
            return t->grants;
        case LEASE_RULES_OWN_GRANT:
            if (t->restricted || t->feature != 0 || t->has_window) {
                return (struct mp_list){.raw = mp_skip(&r), .count = 1};
            }
            break;
        case LEASE_RULES_NONE:
            break;
    }
    return (struct mp_list){.count = 0};
}

#define UID_OF_LEASE "SELECT " SQL_UNIX_ACCOUNT("uid", "l.user_id") " FROM service_channel_leases l WHERE l.id = ?"

int lease_terms_cut(const struct lease_cut *c, struct config_lease *ret)
{
    struct lease_terms t;
    if (msg_decode(&lease_terms_desc, MSG_STRICT, c->terms, &t) != 0) {
        return -ERR_CORRUPT;
    }
    ret->max_session_ms = t.max_session_ms;
    ret->record = t.record;
    ret->ssh_record = c->serves ? t.ssh_record : t.record;
    if (t.feature != 0) {
        ret->record = ret->ssh_record =
            RECORD_OFF; /* The entry node has no part in this recording. */
        config_lease_require(ret, c->begins, (enum lease_feature)t.feature);
    }
    if (t.has_window) {
        config_lease_require(ret, c->begins, LEASE_FEATURE_CONFIRM);
    }
    if (!c->serves) {
        return 0;
    }
    int64_t uid = 0;
    const int rc = t.is_personal ? fsm_one_int(fsm_select(c->state, UID_OF_LEASE, c->id), &uid) : 0;
    if (rc < 0) {
        return rc;
    }
    ret->unix_uid = (uint64_t)uid;
    ret->clipboard_shut = t.clipboard_shut;
    ret->grants = grants_within(&t, c->scope);
    /* Without the list, a node would admit a recorded account on an unrecorded connection that an authority opened earlier. */
    if (ret->grants.count == 0 && t.ssh_record > t.record) {
        return 0;
    }
    ret->ssh_logins = t.ssh_logins;
    ret->ssh_logins_ms = t.ssh_logins_ms;
    ret->ssh_logins_after = t.ssh_logins_after;
    ret->ssh_login_ends = t.ssh_login_ends;
    return t.restricted;
}
