#include "agent/access/pool/member_history.h"

#include "base/table.h"

struct member_record {
    UT_hash_handle hh;
    struct member_key key;
    uint64_t at_ms[MEMBER_EVENTS];
    uint64_t newest_ms;
};

static struct member_record *find_record(const struct member_history *h,
                                         const struct member_key *key)
{
    struct member_record *r = NULL;
    HASH_FIND(hh, h->records, key, sizeof *key, r);
    return r;
}

void member_history_note(struct member_history *h, const struct member_key *key,
                         enum member_event event, uint64_t now_ms)
{
    struct member_record *r = find_record(h, key);
    if (r == NULL) {
        r = xcalloc(1, sizeof *r);
        r->key = *key;
        HASH_ADD(hh, h->records, key, sizeof r->key, r);
    }
    r->at_ms[event] = r->newest_ms = now_ms;
}

void member_history_forget(struct member_history *h, const struct member_key *key,
                           enum member_event event)
{
    struct member_record *r = find_record(h, key);
    if (r != NULL) {
        r->at_ms[event] = 0;
    }
}

uint64_t member_history_time(const struct member_history *h, const struct member_key *key,
                             enum member_event event, uint64_t now_ms)
{
    const struct member_record *r = find_record(h, key);
    return r != NULL && now_ms < r->at_ms[event] + MEMBER_HISTORY_MS ? r->at_ms[event] : 0;
}

void member_history_prune(struct member_history *h, uint64_t now_ms)
{
    struct member_record *r;
    struct member_record *next;
    HASH_ITER(hh, h->records, r, next)
    {
        if (now_ms >= r->newest_ms + MEMBER_HISTORY_MS) {
            HASH_DELETE(hh, h->records, r);
            free(r);
        }
    }
}
