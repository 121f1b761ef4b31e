#include "authority/nouns/access/grants/summary.h"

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
        case GRANT_REQUESTABLE:
            return "requestable";
        case GRANT_SHADOWED:
            return "shadowed";
        case GRANT_NO_ROOM:
            return "no_room";
        case GRANT_OUTSIDE_HOURS:
            return "outside_hours";
        case GRANT_REQUIRES_BROWSER:
            return "requires_browser";
        case GRANT_CANNOT_RECORD:
            return "cannot_record";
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
    if (p->state == GRANT_REDUNDANT) { /* but perhaps not on a WireGuard device */
        return d->chosen->grant->excludes_wireguard && !p->grant->excludes_wireguard;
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
