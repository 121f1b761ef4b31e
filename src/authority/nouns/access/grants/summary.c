#include "authority/nouns/access/grants/summary.h"

#include "authority/state/fsm_impl.h"
#include "wire/personal_account.h"

#define CONFIRMATIONS_LISTED_MAX 16

const char *access_verdict_name(enum access_verdict verdict)
{
    static const char *const names[] = {
        [ACCESS_DENY] = "deny", [ACCESS_REQUEST] = "request", [ACCESS_ALLOW] = "allow"};
    return names[verdict];
}

const char *grant_state_name(enum grant_state state)
{
    switch (state) {
        case GRANT_CHOSEN:
            return "chosen";
        case GRANT_ADDS:
            return "adds";
        case GRANT_REDUNDANT:
            return "redundant";
        case GRANT_UNCONFIRMED:
            return "unconfirmed";
        case GRANT_REQUESTABLE:
            return "requestable";
        case GRANT_SHADOWED:
            return "shadowed";
        case GRANT_NO_ROOM:
            return "no_room";
        case GRANT_SUPPLEMENT:
            return "supplement";
        case GRANT_OUTSIDE_HOURS:
            return "outside_hours";
        case GRANT_REQUIRES_BROWSER:
            return "requires_browser";
        case GRANT_CANNOT_RECORD:
            return "cannot_record";
        case GRANT_DEVICE_UNAPPROVED:
            return "device_unapproved";
        case GRANT_CANNOT_CONFIRM:
            return "cannot_confirm";
        case GRANT_EXCLUDES_DEVICE:
            return "excludes_device";
        case GRANT_NO_ROLE:
            return "no_role";
        case GRANT_EXPIRED:
            break;
    }
    return "expired";
}

const char *access_record_name(enum access_record record)
{
    return record == RECORD_MUST ? "must" : record == RECORD_TRY ? "try" : NULL;
}

void access_put_text(struct mp_writer *w, struct mp_doc *d, const char *key, const char *text)
{
    mp_doc_str(w, d, key, text[0] == '\0' ? NULL : text);
}

bool access_is_offered(const struct access_decision *d)
{
    return d->reason == ACCESS_BY_GRANT && d->decisive->state != GRANT_EXPIRED &&
           d->decisive->state != GRANT_NO_ROLE;
}

bool grant_can_matter(const struct access_decision *d, const struct grant_part *p)
{
    if (d->reason != ACCESS_BY_GRANT) {
        return false;
    }
    if (p->is_supplement && d->decisive->state > GRANT_OUTSIDE_HOURS) {
        return false;
    }
    if (p->state == GRANT_REDUNDANT) { /* but perhaps not on every device */
        const struct access_grant *chosen = d->chosen->grant, *g = p->grant;
        return (chosen->excludes_wireguard && !g->excludes_wireguard) ||
               (chosen->needs_approved_device && !g->needs_approved_device) ||
               (chosen->confirm_ms != 0 &&
                (g->confirm_ms == 0 || g->confirm_ms > chosen->confirm_ms));
    }
    return p->state <= GRANT_OUTSIDE_HOURS;
}

void access_sum_accounts(const struct access_decision *d, struct access_accounts *ret)
{
    char all[sizeof ret->allowed];
    const size_t count = d->reason == ACCESS_BY_GRANT ? d->count : 0;
    ret->allowed[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        if (grant_applies(&d->parts[i])) {
            accounts_add(ret->allowed, ACCOUNTS_LISTED_MAX_BYTES, d->parts[i].accounts);
        }
    }
    const size_t len = strlen(ret->allowed);
    memcpy(all, ret->allowed, len + 1);
    for (size_t i = 0; i < count; i++) {
        if (d->parts[i].state == GRANT_REQUESTABLE) {
            accounts_add(all, ACCOUNTS_LISTED_MAX_BYTES, d->parts[i].accounts);
        }
    }
    const char *added = all + len + (all[len] == ',');
    memcpy(ret->requestable, added, strlen(added) + 1);
}

void access_put_accounts(struct mp_writer *w, struct mp_doc *d, const char *key,
                         const char *accounts, const char *personal_name, enum listed_names wanted)
{
    char list[ACCOUNTS_LISTED_MAX_BYTES + 1] = "";
    for (struct blob rest = blob_str(accounts), one; account_list_next(&rest, &one);) {
        one = personal_term_of(one) == PERSONAL_TERM_ME ? blob_str(personal_name) : one;
        const bool is_account = personal_term_of(one) == PERSONAL_TERM_NONE;
        if (wanted == LIST_BOTH || wanted == (is_account ? LIST_ACCOUNTS : LIST_PERSONAL_TERMS)) {
            (void)account_list_add(list, ACCOUNTS_LISTED_MAX_BYTES, one);
        }
    }
    access_put_text(w, d, key, list);
}

bool access_put_confirmations(const struct access_decision *decision, const char *account,
                              const char *personal_name, struct mp_writer *w, struct mp_doc *d)
{
    size_t at = 0;
    uint32_t count = 0;
    for (size_t i = 0; i < decision->count && count < CONFIRMATIONS_LISTED_MAX; i++) {
        const struct grant_part *p = &decision->parts[i];
        struct mp_doc row;
        if (decision->reason != ACCESS_BY_GRANT || p->grant->confirm_ms == 0 ||
            p->state > GRANT_UNCONFIRMED || !accounts_include(p->accounts, account)) {
            continue;
        }
        if (count++ == 0) {
            mp_doc_key(w, d, "confirmations");
            at = mp_list_begin(w);
        }
        mp_doc_begin(w, &row);
        mp_doc_str(w, &row, "grant_id", p->grant->id);
        access_put_accounts(w, &row, "accounts", p->accounts, personal_name, LIST_BOTH);
        mp_doc_int(w, &row, "confirm_ms", p->grant->confirm_ms);
        mp_doc_time(w, &row, "confirmed_until", grant_applies(p) ? p->connect_until_ms : 0);
        mp_doc_end(w, &row);
    }
    if (count > 0) {
        mp_list_end(w, at, count);
    }
    return count > 0;
}

int access_put_confirming_device(struct db *db, const struct access_device *device,
                                 struct mp_writer *w, struct mp_doc *d)
{
    char entry_id[UUID_TEXT_MAX];
    const int rc = fsm_one_text(
        fsm_select(db,
                   "SELECT coalesce((SELECT cluster_id FROM cluster_authorities WHERE node_id = ?1 "
                   "AND status <> 'removed'), ?1)",
                   device->entry_node_id),
        entry_id, sizeof entry_id);
    if (rc != 1) {
        return rc;
    }
    access_put_text(w, d, "confirm_device_id", device->id);
    access_put_text(w, d, "confirm_node_id", entry_id);
    return 0;
}

void access_sum_rules(const struct access_decision *d, struct buf *out)
{
    const size_t start = out->len;
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const char *rules = p->grant->access_rules;
        if (p != d->decisive && !(p->in_lease && grant_applies(p))) {
            continue;
        }
        if (rules[0] == '\0') {
            out->len = start;
            return;
        }
        if (out->len + 1 + strlen(rules) <= out->max) {
            buf_addf(out, "%s%s", out->len > start ? " " : "", rules);
        }
    }
}
