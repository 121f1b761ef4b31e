/* Keeps the ledgers of the three limits on recordings (agent/recording/ledger.h), and reports the shares that are nearly used. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/share.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#define OWNERS_PER_TICK 5000
#define COUNT_EVERY_MS 5000

/* --- the ledgers --- */

static void set_byte_limit(struct ledger *l, const char *dir, uint64_t limit_bytes)
{
    uint64_t free_bytes;
    const bool by_disk = l->used > 0 && recordings_free_space(dir, &free_bytes) == 0 &&
                         l->used + free_bytes < limit_bytes;
    l->limit = by_disk ? l->used + free_bytes : limit_bytes;
    l->gap = by_disk ? RECORDING_GAP_DISK_FULL : RECORDING_GAP_STORAGE_LIMIT;
}

void recording_shares_set_limits(struct node *n)
{
    struct recordings *all = &n->recordings;
    set_byte_limit(&all->ledgers[RECORDING_POOL_STORAGE], all->dir, all->limits.storage_bytes);
    set_byte_limit(&all->ledgers[RECORDING_POOL_SPOOL], all->spool, all->limits.storage_bytes);
}

static int find_recording_owner(void *data, const struct uuid *id, struct recording_owner *ret)
{
    const struct node *n = data;
    struct authority_recording known;
    const int rc = authority_recording_find(n->authority, id, &known);
    if (rc == 0) {
        *ret = recording_owner_of(known.login, known.organization);
    }
    return rc;
}

static void add_sessions(void *data, const char *login, const char *organization, uint64_t count)
{
    const struct recording_owner owner = recording_owner_of(login, organization);
    ledger_add(data, &owner, count);
}

static void count_recorded_sessions(struct node *n)
{
    struct recordings *all = &n->recordings;
    struct ledger *l = &all->ledgers[RECORDING_POOL_SESSIONS];
    if (clock_mono_ms() < all->next_count_ms) {
        return;
    }
    all->next_count_ms = clock_mono_ms() + COUNT_EVERY_MS;
    ledger_clear(l);
    l->limit = RECORDED_SESSIONS_MAX;
    l->gap = RECORDING_GAP_SESSION_LIMIT;
    /* Below half of the limit, no share is nearly used. */
    if (n->authority != NULL) {
        authority_recordings_count(n->authority, l->limit / 2, add_sessions, l);
    }
}

static void report_changed_shares(struct node *n);

void recording_shares_tick(struct node *n)
{
    struct recordings *all = &n->recordings;
    struct ledger *stored = &all->ledgers[RECORDING_POOL_STORAGE];
    recording_shares_set_limits(n);
    count_recorded_sessions(n);
    if (n->authority != NULL) {
        ledger_find_owners(stored, OWNERS_PER_TICK, find_recording_owner, n);
    }
    all->has_owners = all->has_owners || (all->is_listed && stored->unchecked == 0);
    report_changed_shares(n);
}

bool recording_shares_are_known(const struct node *n)
{
    const struct recordings *all = &n->recordings;
    const struct ledger *stored = &all->ledgers[RECORDING_POOL_STORAGE];
    return all->has_owners || (all->is_listed && stored->used < stored->limit / 2);
}

void recording_shares_close(struct node *n)
{
    for (size_t i = 0; i < RECORDING_POOLS; i++) {
        ledger_clear(&n->recordings.ledgers[i]);
    }
    buf_fini(&n->recordings.reported_shares);
}

/* --- browser sessions --- */

void recording_shares_follow_browser(struct node *n, const struct uuid *id, const char *state_path,
                                     const struct recording_owner *owner)
{
    struct ledger *stored = &n->recordings.ledgers[RECORDING_POOL_STORAGE];
    const uint64_t size = recording_size(n->recordings.dir, id);
    ledger_put(stored, id, owner, size);
    const struct recording_owner *known = ledger_owner(stored, id);
    if (known == NULL) {
        return;
    }
    const struct ledger_room room = ledger_room(stored, known);
    cast_state_allow(state_path, room.gap == 0 ? UINT64_MAX : size + room.amount, room.gap);
}

uint64_t recording_shares_admit_browser(void *data, const struct uuid *id,
                                        const struct config_lease *lease)
{
    struct node *n = data;
    const struct ledger *stored = &n->recordings.ledgers[RECORDING_POOL_STORAGE];
    char login[NAME_MAX_BYTES + 9], organization[ORGANIZATION_MAX_BYTES + 1], text[UUID_TEXT_MAX];
    if (n->recordings.closed || ledger_owner(stored, id) != NULL) {
        return 0;
    }
    text_copy(login, sizeof login, lease->login);
    text_copy(organization, sizeof organization, lease->organization_id);
    const struct recording_owner owner = recording_owner_of(login, organization);
    /* A session needs room for more than its first lines. */
    uint64_t gap = ledger_check(stored, &owner, CAST_DATA_MAX);
    if (gap == 0) {
        gap = ledger_check(&n->recordings.ledgers[RECORDING_POOL_SESSIONS], &owner, 1);
    }
    uuid_format(id, text);
    char *state_path = xasprintf("%s/%s" RECORDING_STATE_LOCAL, n->recordings.spool, text);
    if (gap != 0) {
        cast_state_allow(state_path, 0, gap);
    } else if (file_exists(state_path)) {
        recording_shares_follow_browser(n, id, state_path, &owner);
    }
    free(state_path);
    return gap;
}

/* --- reports --- */

struct share_survey {
    const struct ledger *ledger;
    enum recording_pool pool;
    double highest[RECORDING_POOLS][2]; /* the ratio of a user, and of an organization */
    struct recording_share nearly_used[RECORDING_SHARES_MAX];
    size_t count;
};

static void survey_share(void *data, const struct ledger_share *share)
{
    struct share_survey *survey = data;
    const bool of_organization = share->owner->login[0] == '\0';
    const struct recording_share s = {
        .pool = survey->pool,
        .name = blob_str(of_organization ? share->owner->organization : share->owner->login),
        .of_organization = of_organization,
        .held = share->held,
        .size = share->size,
        .by_disk = survey->ledger->gap == RECORDING_GAP_DISK_FULL};
    double *highest = &survey->highest[s.pool][of_organization];
    const double ratio = recording_share_ratio(&s) < 1 ? recording_share_ratio(&s) : 1;
    *highest = ratio > *highest ? ratio : *highest;
    if (!share_is_nearly_used(survey->ledger->limit, s.size, s.held)) {
        return;
    }
    for (size_t i = 0; i < survey->count; i++) {
        struct recording_share *other = &survey->nearly_used[i];
        if (other->pool == s.pool && other->of_organization == of_organization &&
            blob_equal(other->name, s.name)) {
            *other = recording_share_ratio(&s) > recording_share_ratio(other) ? s : *other;
            return;
        }
    }
    if (survey->count < RECORDING_SHARES_MAX) {
        survey->nearly_used[survey->count++] = s;
    }
}

static void survey_shares(const struct node *n, struct share_survey *ret)
{
    *ret = (struct share_survey){.count = 0};
    for (size_t pool = 0; pool < RECORDING_POOLS; pool++) {
        ret->pool = (enum recording_pool)pool;
        ret->ledger = &n->recordings.ledgers[pool];
        if (pool == RECORDING_POOL_SPOOL || n->authority != NULL) {
            ledger_each_share(ret->ledger, survey_share, ret);
        }
    }
}

/* A fast writer can use the rest of its share between two regular heartbeats. */
static void report_changed_shares(struct node *n)
{
    struct share_survey survey;
    uint64_t summary = 0;
    survey_shares(n, &survey);
    for (size_t i = 0; i < survey.count; i++) {
        summary += recording_share_is_full(&survey.nearly_used[i]) ? RECORDING_SHARES_MAX + 1 : 1;
    }
    if (summary != n->recordings.shares_summary) {
        n->recordings.shares_summary = summary;
        agent_report_soon(n->agent);
    }
}

void recording_shares_report(struct node *n, struct heartbeat *hb)
{
    struct share_survey survey;
    struct buf *raw = &n->recordings.reported_shares;
    survey_shares(n, &survey);
    buf_clear(raw);
    hb->recording_shares.count = 0;
    for (size_t i = 0; i < survey.count; i++) {
        msg_list_add(&recording_share_desc, &survey.nearly_used[i], raw,
                     &hb->recording_shares.count);
    }
    hb->recording_shares.raw = buf_blob(raw);
}

static const char *const pool_names[RECORDING_POOLS] = {[RECORDING_POOL_STORAGE] = "storage",
                                                        [RECORDING_POOL_SPOOL] = "spool",
                                                        [RECORDING_POOL_SESSIONS] = "sessions"};

void recording_shares_put_status(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    struct share_survey survey;
    survey_shares(n, &survey);
    if (survey.count == 0) {
        return;
    }
    mp_doc_key(w, doc, "recording_shares");
    mp_put_array(w, (uint32_t)survey.count);
    for (size_t i = 0; i < survey.count; i++) {
        const struct recording_share *s = &survey.nearly_used[i];
        const struct recording_share_texts texts = recording_share_describe(s);
        char name[NAME_MAX_BYTES + 9];
        struct mp_doc item;
        text_copy(name, sizeof name, s->name);
        mp_doc_begin(w, &item);
        mp_doc_str(w, &item, "limit", pool_names[s->pool]);
        mp_doc_str(w, &item, s->of_organization ? "organization" : "user", name);
        mp_doc_str(w, &item, "title", texts.title);
        mp_doc_str(w, &item, "used", texts.amount);
        mp_doc_str(w, &item, "next", texts.command);
        mp_doc_end(w, &item);
    }
}

void recording_shares_put_metrics(struct node *n, struct prom *p)
{
    struct share_survey survey;
    survey_shares(n, &survey);
    prom_family(p, PROM_GAUGE, "rap_recording_share_used_ratio",
                "The highest part of a share of a recording limit that any party has used.");
    for (size_t pool = 0; pool < RECORDING_POOLS; pool++) {
        for (size_t i = 0; i < 2 && (pool == RECORDING_POOL_SPOOL || n->authority != NULL); i++) {
            prom_label(p, "limit", pool_names[pool]);
            prom_label(p, "party", i == 0 ? "user" : "organization");
            prom_real(p, survey.highest[pool][i]);
        }
    }
}

struct top_user {
    const char *login;
    uint64_t held;
};

static void note_top_user(void *data, const struct ledger_share *share)
{
    struct top_user *top = data;
    if (share->owner->login[0] != '\0' && share->held > top->held) {
        *top = (struct top_user){.login = share->owner->login, .held = share->held};
    }
}

const char *recording_shares_top_login(const struct ledger *l)
{
    struct top_user top = {.login = ""};
    ledger_each_share(l, note_top_user, &top);
    return top.login;
}
