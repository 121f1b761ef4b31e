#include "agent/recording/ledger.h"

#include "base/share.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#include <uthash.h>

/* An owner has an account. With an organization, the amounts also count for the accounts of the login alone and of the organization
 * alone. */
struct ledger_account {
    UT_hash_handle hh;
    struct ledger_account *user, *organization; /* both or neither */
    uint64_t held, references;
    uint64_t refusal;
    struct recording_owner owner;
};

struct ledger_entry {
    UT_hash_handle hh;
    struct uuid id;
    struct ledger_account *account; /* NULL: the owner is unknown */
    uint64_t size;
    uint64_t listing; /* the last one that it changed during, or was part of */
    bool unchecked;
};

struct recording_owner recording_owner_of(const char *login, const char *organization)
{
    struct recording_owner owner = {.login = ""}; /* a hash key, so the padding is zero */
    text_copy(owner.login, sizeof owner.login, blob_str(login));
    text_copy(owner.organization, sizeof owner.organization, blob_str(organization));
    return owner;
}

/* --- accounts --- */

static struct ledger_account *find_account(const struct ledger *l, struct recording_owner owner)
{
    struct ledger_account *a;
    HASH_FIND(hh, l->accounts, &owner, sizeof owner, a);
    return a;
}

static struct ledger_account *reference_account(struct ledger *l, struct recording_owner owner)
{
    struct ledger_account *a = find_account(l, owner);
    if (a == NULL) {
        a = xcalloc(1, sizeof *a);
        a->owner = owner;
        HASH_ADD(hh, l->accounts, owner, sizeof a->owner, a);
    }
    a->references++;
    return a;
}

static void release_account(struct ledger *l, struct ledger_account *a)
{
    if (a != NULL && --a->references == 0) {
        CHECK(l->accounts != NULL);
        HASH_DEL(l->accounts, a);
        free(a);
    }
}

static struct ledger_account *open_accounts(struct ledger *l, const struct recording_owner *owner)
{
    if (owner->login[0] == '\0') {
        return NULL;
    }
    struct ledger_account *a = reference_account(l, *owner);
    if (owner->organization[0] != '\0') {
        a->user = reference_account(l, recording_owner_of(owner->login, ""));
        a->organization = reference_account(l, recording_owner_of("", owner->organization));
    }
    return a;
}

static void close_accounts(struct ledger *l, struct ledger_account *a)
{
    if (a != NULL) {
        release_account(l, a->user);
        release_account(l, a->organization);
        release_account(l, a);
    }
}

static void replace_amount(struct ledger *l, struct ledger_account *a, uint64_t from, uint64_t to)
{
    l->used = l->used - from + to;
    if (a == NULL) {
        return;
    }
    a->held = a->held - from + to;
    if (a->organization != NULL) {
        a->user->held = a->user->held - from + to;
        a->organization->held = a->organization->held - from + to;
    }
}

void ledger_add(struct ledger *l, const struct recording_owner *owner, uint64_t amount)
{
    replace_amount(l, open_accounts(l, owner), 0, amount);
}

void ledger_clear(struct ledger *l)
{
    struct ledger_entry *e = l->entries;
    struct ledger_account *a = l->accounts;
    HASH_CLEAR(hh, l->entries);
    HASH_CLEAR(hh, l->accounts);
    while (e != NULL) {
        struct ledger_entry *next = e->hh.next;
        free(e);
        e = next;
    }
    while (a != NULL) {
        struct ledger_account *next = a->hh.next;
        free(a);
        a = next;
    }
    *l = (struct ledger){.limit = 0};
}

/* --- recordings --- */

static struct ledger_entry *find_entry(const struct ledger *l, const struct uuid *id)
{
    struct ledger_entry *e;
    HASH_FIND(hh, l->entries, id, sizeof *id, e);
    return e;
}

static struct ledger_entry *add_entry(struct ledger *l, const struct uuid *id)
{
    struct ledger_entry *e = xcalloc(1, sizeof *e);
    *e = (struct ledger_entry){.id = *id, .unchecked = true};
    HASH_ADD(hh, l->entries, id, sizeof e->id, e);
    l->unchecked++;
    return e;
}

static void set_entry_size(struct ledger *l, struct ledger_entry *e, uint64_t size)
{
    replace_amount(l, e->account, e->size, size);
    e->size = size;
    e->listing = l->listing;
}

/* `owner` may be NULL. */
static void set_entry_owner(struct ledger *l, struct ledger_entry *e,
                            const struct recording_owner *owner)
{
    struct ledger_account *account = owner == NULL ? NULL : open_accounts(l, owner);
    replace_amount(l, e->account, e->size, 0);
    replace_amount(l, account, 0, e->size);
    close_accounts(l, e->account);
    e->account = account;
    l->unchecked -= e->unchecked;
    e->unchecked = false;
}

static void remove_entry(struct ledger *l, struct ledger_entry *e)
{
    set_entry_size(l, e, 0);
    set_entry_owner(l, e, NULL);
    CHECK(l->entries != NULL);
    HASH_DEL(l->entries, e);
    free(e);
}

void ledger_put(struct ledger *l, const struct uuid *id, const struct recording_owner *owner,
                uint64_t size)
{
    struct ledger_entry *e = find_entry(l, id);
    if (e == NULL) {
        e = add_entry(l, id);
    }
    if (owner != NULL) {
        set_entry_owner(l, e, owner);
    }
    set_entry_size(l, e, size);
}

void ledger_resize(struct ledger *l, const struct uuid *id, uint64_t size)
{
    struct ledger_entry *e = find_entry(l, id);
    if (e != NULL) {
        set_entry_size(l, e, size);
    }
}

void ledger_remove(struct ledger *l, const struct uuid *id)
{
    struct ledger_entry *e = find_entry(l, id);
    if (e != NULL) {
        remove_entry(l, e);
    }
}

const struct recording_owner *ledger_owner(const struct ledger *l, const struct uuid *id)
{
    const struct ledger_entry *e = find_entry(l, id);
    return e == NULL || e->account == NULL ? NULL : &e->account->owner;
}

void ledger_begin_listing(struct ledger *l)
{
    l->listing++;
}

void ledger_end_listing(struct ledger *l, const struct stored_recording *list, size_t count,
                        uint64_t used_bytes)
{
    uint64_t foreign = used_bytes;
    for (size_t i = 0; i < count; i++) {
        struct ledger_entry *e = find_entry(l, &list[i].id);
        if (e == NULL || e->listing != l->listing) {
            set_entry_size(l, e == NULL ? add_entry(l, &list[i].id) : e, list[i].size);
        }
        foreign -= list[i].size;
    }
    replace_amount(l, NULL, l->foreign, foreign);
    l->foreign = foreign;
    struct ledger_entry *next;
    for (struct ledger_entry *e = l->entries; e != NULL; e = next) {
        next = e->hh.next;
        if (e->listing != l->listing) {
            remove_entry(l, e);
        }
    }
}

void ledger_find_owners(struct ledger *l, unsigned max,
                        int (*find)(void *data, const struct uuid *id, struct recording_owner *ret),
                        void *data)
{
    for (struct ledger_entry *e = l->entries; e != NULL && l->unchecked > 0 && max > 0;
         e = e->hh.next) {
        struct recording_owner owner;
        if (!e->unchecked) {
            continue;
        }
        const int rc = find(data, &e->id, &owner);
        if (rc != 0 && rc != -ERR_NOT_FOUND) {
            return;
        }
        set_entry_owner(l, e, rc == 0 ? &owner : NULL);
        max--;
    }
}

/* --- shares --- */

static uint64_t held_by(const struct ledger_account *a)
{
    return a == NULL ? 0 : a->held;
}

static uint64_t share_of_limit(const struct ledger *l, uint64_t held)
{
    return share_size(l->limit, l->used - held);
}

static uint64_t share_of_organization(const struct ledger *l, uint64_t organization_held,
                                      uint64_t held)
{
    return share_size(share_of_limit(l, organization_held), organization_held - held);
}

static void narrow_room(struct ledger_room *room, uint64_t share, uint64_t held, uint64_t gap)
{
    const uint64_t amount = held < share ? share - held : 0;
    if (amount < room->amount) {
        *room = (struct ledger_room){.amount = amount, .gap = gap};
    }
}

struct ledger_room ledger_room(const struct ledger *l, const struct recording_owner *owner)
{
    struct ledger_room room = {.amount = UINT64_MAX};
    if (l->used >= l->limit) {
        return room;
    }
    if (owner->organization[0] != '\0') {
        const uint64_t all = held_by(find_account(l, recording_owner_of("", owner->organization)));
        const uint64_t own = held_by(find_account(l, *owner));
        narrow_room(&room, share_of_limit(l, all), all, l->gap | RECORDING_PARTY_ORGANIZATION);
        narrow_room(&room, share_of_organization(l, all, own), own, l->gap | RECORDING_PARTY_USER);
    }
    const uint64_t held = held_by(find_account(l, recording_owner_of(owner->login, "")));
    narrow_room(&room, share_of_limit(l, held), held, l->gap | RECORDING_PARTY_USER);
    return room;
}

uint64_t ledger_check(const struct ledger *l, const struct recording_owner *owner, uint64_t amount)
{
    /* No share is reached this early, and most statements of a database take this path. */
    if (l->used + amount < l->limit / 2) {
        return 0;
    }
    const struct ledger_room room = ledger_room(l, owner);
    if (amount <= room.amount) {
        return 0;
    }
    /* The user's room is always the smaller one, but the organization is the cause if it lacks room too. */
    const uint64_t all = held_by(find_account(l, recording_owner_of("", owner->organization)));
    const bool is_organization_full = all > 0 && all + amount > share_of_limit(l, all);
    return is_organization_full ? l->gap | RECORDING_PARTY_ORGANIZATION : room.gap;
}

void ledger_each_share(const struct ledger *l, void (*cb)(void *data, const struct ledger_share *s),
                       void *data)
{
    for (const struct ledger_account *a = l->accounts; a != NULL; a = a->hh.next) {
        const uint64_t size = a->organization == NULL
                                  ? share_of_limit(l, a->held)
                                  : share_of_organization(l, a->organization->held, a->held);
        if (a->held > 0) {
            cb(data, &(struct ledger_share){.owner = &a->owner, .held = a->held, .size = size});
        }
    }
}

/* --- uploads that an authority refuses --- */

static bool stops_open_recordings(uint64_t gap)
{
    return gap != 0 && (gap & RECORDING_GAP_SESSION_LIMIT) == 0;
}

static uint64_t stronger_refusal(uint64_t first, uint64_t second)
{
    return first == 0 || (!stops_open_recordings(first) && second != 0) ? second : first;
}

void ledger_forget_refusals(struct ledger *l)
{
    l->refusal = 0;
    for (struct ledger_account *a = l->accounts; a != NULL; a = a->hh.next) {
        a->refusal = 0;
    }
}

void ledger_refuse(struct ledger *l, const struct uuid *id, uint64_t gap)
{
    if ((gap & RECORDING_PARTIES) == 0) {
        l->refusal = stronger_refusal(l->refusal, gap);
        return;
    }
    const struct ledger_entry *e = find_entry(l, id);
    struct ledger_account *a = e == NULL ? NULL : e->account;
    if (a != NULL && a->organization != NULL && (gap & RECORDING_PARTY_ORGANIZATION) != 0) {
        a = a->organization;
    }
    if (a != NULL) {
        a->refusal = stronger_refusal(a->refusal, gap);
    }
}

uint64_t ledger_refusal(const struct ledger *l, const struct recording_owner *owner, bool has_begun)
{
    const struct ledger_account *own = find_account(l, *owner);
    const struct ledger_account *organization = own != NULL
                                                    ? own->organization
                                                    : find_account(l, recording_owner_of(
                                                                          "", owner->organization));
    uint64_t gap = stronger_refusal(l->refusal, organization == NULL ? 0 : organization->refusal);
    gap = stronger_refusal(gap, own == NULL ? 0 : own->refusal);
    return has_begun && !stops_open_recordings(gap) ? 0 : gap;
}
