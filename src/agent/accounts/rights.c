#include "agent/accounts/rights.h"

#include "agent/access/lease_grants.h"
#include "base/text.h"
#include "wire/own_sshd.h"

#include <sys/param.h>

struct rights_question {
    const struct sshd_listeners *sshd;
    int64_t now_ms, next_ms;
};

static bool ends_later(struct rights_question *q, int64_t ends_at_ms)
{
    if (ends_at_ms <= q->now_ms) {
        return false;
    }
    q->next_ms = MIN(q->next_ms, ends_at_ms);
    return true;
}

/* Whether a target that is not a current listener still lets an account keep its rights. */
static bool may_have_been_own(struct rights_question *q, struct blob target)
{
    return q->sshd->current[0] == '\0' || (own_sshd_is_target(blob_str(q->sshd->former), target) &&
                                           ends_later(q, q->sshd->former_until_ms));
}

/* Adds the groups that have not ended yet to `list`. */
static void add_current_groups(struct rights_question *q, struct blob lasting, struct blob ending,
                               char *list)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    text_copy(memory, sizeof memory, ending);
    for (const char *end = strchr(memory, '='); end != NULL; end = strchr(end + 1, '=')) {
        (void)ends_later(q, strtoll(end + 1, NULL, 10)); /* only for the next pass */
    }
    struct blob rest = lease_remaining_logins(lasting, ending, q->now_ms, memory);
    for (struct blob group; account_list_next(&rest, &group);) {
        (void)account_list_add(list, SSH_LOGINS_MAX_BYTES, group); /* Omitting one only narrows. */
    }
}

static void decide_by_uses(struct rights_question *q, struct mp_list uses,
                           struct account_rights *ret)
{
    struct config_iter it;
    config_iter_init(&it, uses);
    for (struct config_account_use u; config_next(&it, &config_account_use_desc, &u) == 1;) {
        const bool is_own = own_sshd_is_target(blob_str(q->sshd->current), u.target);
        if ((is_own || may_have_been_own(q, u.target)) && ends_later(q, u.ends_at_ms)) {
            ret->may_open = ret->may_open || is_own;
            ret->may_stay_open = true;
            add_current_groups(q, u.groups, u.group_ends,
                               is_own ? ret->groups : ret->groups_to_keep);
        }
    }
}

/* --- an account without `uses`, for which only the user's leases show where a right comes from --- */

struct lease_evidence {
    uint64_t uid;                                 /* 0: the account needs none */
    char listed_groups[SSH_LOGINS_MAX_BYTES + 1]; /* by all resources together */
    char other_groups[SSH_LOGINS_MAX_BYTES + 1];  /* those that a lease for another server has */
};

static bool lease_has_term(const struct config_lease *l, const char *term, int64_t now_ms)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    const struct lease_use use = {.opened_at_ms = now_ms,
                                  .connected_at_ms = now_ms,
                                  .record = RECORD_MUST,
                                  .account = blob_str(term),
                                  .is_privilege = true};
    if (lease_lists_grants(l)) {
        return lease_grants_cover(l->grants, &use, now_ms, now_ms) == COVER_APPLIES;
    }
    return account_list_has(lease_ssh_logins(l, blob_str(term), now_ms, memory), blob_str(term));
}

static void note_lease(struct rights_question *q, const struct config_lease *l,
                       struct lease_evidence *e, struct account_rights *rights)
{
    const bool is_own = own_sshd_serves_lease(blob_str(q->sshd->current), l);
    if (!is_own && (own_sshd_is_target(blob_str(q->sshd->current), l->target) ||
                    may_have_been_own(q, l->target))) {
        return;
    }
    rights->may_open = rights->may_open || (is_own && lease_has_term(l, PERSONAL_ME, q->now_ms));
    struct blob rest = blob_str(e->listed_groups);
    for (struct blob group; account_list_next(&rest, &group);) {
        char term[SSH_LOGINS_MAX_BYTES + 2];
        (void)snprintf(term, sizeof term, "+%.*s", (int)group.len, (const char *)group.data);
        if (lease_has_term(l, term, q->now_ms)) { /* A part of listed_groups always fits. */
            (void)account_list_add(is_own ? rights->groups : e->other_groups, SSH_LOGINS_MAX_BYTES,
                                   group);
        }
    }
}

/* An account and its groups outlast leases, so a missing lease proves nothing. A group ends only if the leases show both that
 * another server has it and that the host's sshd does not. */
static void keep_uncertain_rights(const struct lease_evidence *e, struct account_rights *rights)
{
    rights->may_stay_open = true;
    struct blob rest = blob_str(e->listed_groups);
    for (struct blob group; account_list_next(&rest, &group);) {
        if (!rights->may_open || !account_list_has(blob_str(e->other_groups), group)) {
            (void)account_list_add(rights->groups_to_keep, SSH_LOGINS_MAX_BYTES, group);
        }
    }
}

static void decide_by_leases(struct rights_question *q, const struct config_body *body,
                             struct lease_evidence *evidence, struct account_rights *rights)
{
    struct config_iter it;
    config_iter_init(&it, body->leases);
    for (struct config_lease l; config_next(&it, &config_lease_desc, &l) == 1;) {
        const bool applies = l.unix_uid != 0 && l.expires_at_ms > q->now_ms;
        for (size_t i = 0; applies && i < body->accounts.count; i++) {
            if (evidence[i].uid == l.unix_uid) {
                note_lease(q, &l, &evidence[i], &rights[i]);
            }
        }
    }
    for (size_t i = 0; i < body->accounts.count; i++) {
        if (evidence[i].uid != 0) {
            keep_uncertain_rights(&evidence[i], &rights[i]);
        }
    }
}

int64_t account_rights_decide(const struct config_body *body, const struct sshd_listeners *sshd,
                              int64_t now_ms, struct account_rights *ret)
{
    struct rights_question q = {.sshd = sshd, .now_ms = now_ms, .next_ms = INT64_MAX};
    struct lease_evidence *evidence = xcalloc(body->accounts.count + 1, sizeof *evidence);
    struct config_iter it;
    config_iter_init(&it, body->accounts);
    for (size_t i = 0; i < body->accounts.count; i++) {
        struct config_account a;
        ret[i] = (struct account_rights){.may_open = false};
        if (config_next(&it, &config_account_desc, &a) != 1 || !ends_later(&q, a.ends_at_ms)) {
            continue;
        }
        if (a.uses.count > 0) {
            decide_by_uses(&q, a.uses, &ret[i]);
        } else {
            evidence[i].uid = a.uid;
            add_current_groups(&q, a.groups, a.group_ends, evidence[i].listed_groups);
        }
    }
    decide_by_leases(&q, body, evidence, ret);
    free(evidence);
    return q.next_ms;
}

static void add_other_target(struct blob listeners, struct blob target, struct buf *out)
{
    const struct blob named = target.len > 0 ? target : blob_str("localhost");
    if (!own_sshd_is_target(listeners, named) && !account_list_has(buf_blob(out), named)) {
        buf_addf(out, "%s%.*s", out->len > 0 ? "," : "", (int)named.len, (const char *)named.data);
    }
}

void account_rights_other_targets(const struct config_body *body, struct blob listeners,
                                  struct buf *out)
{
    struct config_iter it, uses;
    config_iter_init(&it, body->accounts);
    for (struct config_account a; config_next(&it, &config_account_desc, &a) == 1;) {
        config_iter_init(&uses, a.uses);
        for (struct config_account_use u; config_next(&uses, &config_account_use_desc, &u) == 1;) {
            add_other_target(listeners, u.target, out);
        }
    }
    config_iter_init(&it, body->leases);
    for (struct config_lease l; config_next(&it, &config_lease_desc, &l) == 1;) {
        if (l.unix_uid != 0) {
            add_other_target(listeners, l.target, out);
        }
    }
}
