#include "node/health/fault_table.h"

#include "base/share.h"
#include "base/text.h"

#define CONFIRM_MS 1000
#define WATCH_MS 5000
#define WATCH_MS_PER_ENTRY 50 /* each reading of a secret is a thread */
#define RECHECK_MIN_MS 2000
#define RECHECK_MAX_MS 30000

/* --- entries --- */

static struct fault_entry *find_fault_entry(const struct fault_table *t, const struct uuid *id)
{
    struct fault_entry *e;
    HASH_FIND(hh, t->entries, id, sizeof *id, e);
    return e;
}

static void append_fault_entry(struct fault_table *t, struct fault_entry *e)
{
    HASH_ADD(hh, t->entries, resource_id, sizeof e->resource_id, e);
}

static struct probe_ask ask_of_entry(const struct fault_entry *e)
{
    struct probe_ask ask;
    CHECK(msg_decode(&probe_ask_desc, MSG_LENIENT, buf_blob(&e->ask), &ask) == 0);
    return ask;
}

static void set_entry_ask(struct fault_entry *e, const struct probe_ask *ask)
{
    buf_clear(&e->ask);
    msg_encode(&probe_ask_desc, ask, &e->ask);
    text_copy(e->organization, sizeof e->organization, ask->organization);
}

static struct fault_entry *add_fault_entry(struct fault_table *t, const struct probe_ask *ask)
{
    struct fault_entry *e = xmalloc(sizeof *e);
    *e = (struct fault_entry){.resource_id = ask->resource_id, .depth = PROBE_TO_SECRET};
    buf_init(&e->ask, PROBE_ASK_MAX_BYTES);
    set_entry_ask(e, ask);
    append_fault_entry(t, e);
    return e;
}

static void release_probe_slot(struct fault_table *t, struct fault_entry *e)
{
    size_t i = 0;
    while (t->probed[i] != e) {
        i++;
    }
    t->probed[i] = t->probed[--t->probed_count];
    e->attempt = NULL;
}

static void cancel_entry_probe(struct fault_table *t, struct fault_entry *e)
{
    if (e->attempt != NULL) {
        t->cancel(e->attempt);
        release_probe_slot(t, e);
    }
}

static void set_fault(struct fault_table *t, struct fault_entry *e, enum probe_code code,
                      const char *detail)
{
    t->has_changed = t->has_changed || e->code != code;
    e->code = code;
    health_detail_copy(e->detail, blob_str(detail));
}

static void reset_fault_entry(struct fault_table *t, struct fault_entry *e)
{
    cancel_entry_probe(t, e);
    set_fault(t, e, PROBE_NO_FINDING, "");
    e->depth = PROBE_TO_SECRET;
    e->definition = 0;
    e->has_failed = e->has_new_rejection = false;
    e->rejection = (struct login_rejection){.detail = ""};
}

/* Frees the entry unless it is watched. */
static void clear_fault_entry(struct fault_table *t, struct fault_entry *e)
{
    reset_fault_entry(t, e);
    if (!e->is_watched) {
        CHECK(t->entries != NULL); /* it contains e */
        HASH_DEL(t->entries, e);
        buf_fini(&e->ask);
        free(e);
    }
}

void fault_table_fini(struct fault_table *t)
{
    struct fault_entry *e, *next;
    HASH_ITER(hh, t->entries, e, next)
    {
        e->is_watched = false;
        clear_fault_entry(t, e);
    }
}

/* --- the configuration --- */

static bool has_same_login(const struct fault_entry *e, const struct probe_ask *ask)
{
    const struct probe_ask own = ask_of_entry(e);
    return blob_equal(own.name, ask->name) && blob_equal(own.protocol, ask->protocol) &&
           blob_equal(own.target, ask->target) && blob_equal(own.credential, ask->credential) &&
           blob_equal(own.organization, ask->organization) &&
           blob_equal(own.tls_verify, ask->tls_verify);
}

void fault_table_watch(struct fault_table *t, const struct probe_ask *ask)
{
    struct fault_entry *e = find_fault_entry(t, &ask->resource_id);
    if (e == NULL) {
        e = add_fault_entry(t, ask);
    } else if (!has_same_login(e, ask)) {
        reset_fault_entry(t, e);
        set_entry_ask(e, ask);
        e->due_ms = 0;
    }
    e->is_watched = e->is_configured = true;
}

void fault_table_sweep(struct fault_table *t)
{
    struct fault_entry *e, *next;
    HASH_ITER(hh, t->entries, e, next)
    {
        const bool is_gone = e->is_watched && !e->is_configured;
        e->is_configured = false;
        if (is_gone) {
            e->is_watched = false;
            clear_fault_entry(t, e);
        }
    }
}

/* --- users' connections --- */

static bool has_room_for_suspicion(const struct fault_table *t, struct blob organization)
{
    size_t all = 0, own = 0;
    for (const struct fault_entry *e = t->entries; e != NULL; e = e->hh.next) {
        all += !e->is_watched;
        own += !e->is_watched && blob_equal(blob_str(e->organization), organization);
    }
    return has_share(own, all, SUSPECTED_RESOURCES_MAX);
}

static void note_entry_failure(struct fault_entry *e, uint64_t now_ms)
{
    e->failed_ms = e->has_failed ? e->failed_ms : now_ms;
    e->has_failed = true;
}

void fault_table_suspect(struct fault_table *t, const struct fault_suspicion *s, uint64_t now_ms)
{
    struct fault_entry *e = find_fault_entry(t, &s->ask->resource_id);
    if (e == NULL && !has_room_for_suspicion(t, s->ask->organization)) {
        return;
    }
    if (e == NULL) {
        e = add_fault_entry(t, s->ask);
        e->is_watched = s->ask->credential.len > 0; /* until a configuration lacks it */
    } else if (e->definition != 0 && e->definition != s->definition) {
        reset_fault_entry(t, e);
    }
    const bool is_new_rejection = s->rejection != NULL && !e->has_new_rejection;
    if (e->has_failed && s->depth <= e->depth && !is_new_rejection) {
        return;
    }
    cancel_entry_probe(t, e);
    set_entry_ask(e, s->ask);
    note_entry_failure(e, now_ms);
    e->depth = s->depth > e->depth ? s->depth : e->depth;
    e->definition = e->depth == PROBE_TO_SECRET ? 0 : s->definition;
    e->due_ms = 0;
    if (s->rejection != NULL) {
        e->has_new_rejection = true;
        e->rejection = *s->rejection;
    }
}

bool fault_table_has_failure(const struct fault_table *t, const struct uuid *resource_id)
{
    const struct fault_entry *e = find_fault_entry(t, resource_id);
    return e != NULL && e->has_failed;
}

void fault_table_succeed(struct fault_table *t, const struct uuid *resource_id, struct blob role)
{
    struct fault_entry *e = find_fault_entry(t, resource_id);
    if (e == NULL || !e->has_failed) {
        return;
    }
    if (e->code == PROBE_LOGIN_REFUSED && !blob_equal(ask_of_entry(e).accounts, role)) {
        return;
    }
    clear_fault_entry(t, e);
}

void fault_table_hurry(struct fault_table *t, const struct uuid *resource_id)
{
    struct fault_entry *e = find_fault_entry(t, resource_id);
    if (e != NULL && e->has_failed) {
        e->due_ms = 0;
    }
}

void fault_table_drop(struct fault_table *t, const struct check_sample *obsolete)
{
    struct fault_entry *e = find_fault_entry(t, &obsolete->resource_id);
    if (e != NULL && e->definition != 0 && e->definition == obsolete->definition) {
        clear_fault_entry(t, e);
    }
}

/* --- probes --- */

static bool has_probe_slot(const struct fault_table *t, const struct fault_entry *e)
{
    size_t own = 0;
    for (size_t i = 0; i < t->probed_count; i++) {
        own += strcmp(t->probed[i]->organization, e->organization) == 0;
    }
    return has_share(own, t->probed_count, FAULT_PROBES_MAX);
}

struct fault_entry *fault_table_begin_probe(struct fault_table *t, uint64_t now_ms,
                                            uint64_t *ret_due_ms)
{
    uint64_t due_ms = UINT64_MAX;
    for (struct fault_entry *e = t->entries; e != NULL; e = e->hh.next) {
        if (e->attempt == NULL && e->due_ms > now_ms) {
            due_ms = e->due_ms < due_ms ? e->due_ms : due_ms;
        } else if (e->attempt == NULL && has_probe_slot(t, e)) {
            t->probed[t->probed_count++] = e;
            HASH_DEL(t->entries, e); /* the entries that still wait go first next time */
            append_fault_entry(t, e);
            return e;
        }
    }
    *ret_due_ms = due_ms;
    return NULL;
}

/* A recent fault is likely to end soon, so the pause is a quarter of its age. */
static uint64_t pause_after_probe(const struct fault_table *t, const struct fault_entry *e,
                                  uint64_t now_ms)
{
    const uint64_t paced_ms = (uint64_t)HASH_COUNT(t->entries) * WATCH_MS_PER_ENTRY;
    const uint64_t longest_ms = e->depth == PROBE_TO_SECRET ? WATCH_MS : RECHECK_MAX_MS;
    uint64_t ms = e->has_failed ? (now_ms - e->failed_ms) / 4 : longest_ms;
    ms = ms < RECHECK_MIN_MS ? RECHECK_MIN_MS : ms;
    ms = ms > longest_ms ? longest_ms : ms;
    return ms > paced_ms ? ms : paced_ms;
}

void fault_table_end_probe(struct fault_table *t, struct fault_entry *e, enum probe_code code,
                           const char *detail, uint64_t now_ms)
{
    release_probe_slot(t, e);
    e->has_new_rejection = false;
    e->rejection = (struct login_rejection){.detail = ""};
    if (code == PROBE_NO_FINDING && !e->is_watched) {
        clear_fault_entry(t, e);
        return;
    }
    if (code == PROBE_NO_FINDING) {
        reset_fault_entry(t, e);
    } else if (e->has_failed) {
        set_fault(t, e, code, detail);
    } else {
        note_entry_failure(e, now_ms);
        e->due_ms = now_ms + CONFIRM_MS;
        return;
    }
    e->due_ms = now_ms + pause_after_probe(t, e, now_ms);
}

/* --- reports --- */

struct fault_turn {
    const struct fault_entry *entry;
    size_t turn; /* among the faults of its organization */
};

static int by_organization_and_id(const void *a, const void *b)
{
    const struct fault_entry *x = ((const struct fault_turn *)a)->entry;
    const struct fault_entry *y = ((const struct fault_turn *)b)->entry;
    const int order = strcmp(x->organization, y->organization);
    return order != 0 ? order : memcmp(&x->resource_id, &y->resource_id, sizeof x->resource_id);
}

static int by_fault_turn(const void *a, const void *b)
{
    const struct fault_turn *x = a, *y = b;
    if (x->turn == y->turn) {
        return by_organization_and_id(a, b);
    }
    return x->turn < y->turn ? -1 : 1;
}

static struct check_sample sample_of_entry(const struct fault_entry *e)
{
    return (struct check_sample){.resource_id = e->resource_id,
                                 .failing = true,
                                 .detail = blob_str(e->detail),
                                 .code = e->code,
                                 .definition = e->definition};
}

struct mp_list fault_table_report(const struct fault_table *t, struct buf *raw)
{
    struct mp_list list = {.count = 0};
    struct fault_turn *turns = xcalloc(HASH_COUNT(t->entries) + 1, sizeof *turns);
    size_t count = 0;
    for (const struct fault_entry *e = t->entries; e != NULL; e = e->hh.next) {
        if (e->code != PROBE_NO_FINDING) {
            turns[count++].entry = e;
        }
    }
    qsort(turns, count, sizeof *turns, by_organization_and_id);
    for (size_t i = 1; i < count; i++) {
        if (strcmp(turns[i].entry->organization, turns[i - 1].entry->organization) == 0) {
            turns[i].turn = turns[i - 1].turn + 1;
        }
    }
    qsort(turns, count, sizeof *turns, by_fault_turn);
    for (size_t i = 0; i < count && i < RESOURCE_FAULTS_MAX; i++) {
        const struct check_sample sample = sample_of_entry(turns[i].entry);
        msg_list_add(&check_sample_desc, &sample, raw, &list.count);
    }
    free(turns);
    list.raw = buf_blob(raw);
    return list;
}

void fault_table_save(const struct fault_table *t, struct buf *out)
{
    uint32_t count = 0;
    for (const struct fault_entry *e = t->entries; e != NULL; e = e->hh.next) {
        if (e->code != PROBE_NO_FINDING) {
            const struct check_sample sample = sample_of_entry(e);
            AUTO_BUF(encoded, PROBE_ASK_MAX_BYTES);
            msg_encode(&check_sample_desc, &sample, &encoded);
            const struct saved_fault saved = {
                .sample = buf_blob(&encoded), .ask = buf_blob(&e->ask), .depth = e->depth};
            msg_list_add(&saved_fault_desc, &saved, out, &count);
        }
    }
}

static void restore_fault(struct fault_table *t, struct blob encoded, uint64_t now_ms)
{
    struct saved_fault saved;
    struct check_sample sample;
    struct probe_ask ask;
    if (msg_decode(&saved_fault_desc, MSG_LENIENT, encoded, &saved) != 0 ||
        msg_decode(&check_sample_desc, MSG_LENIENT, saved.sample, &sample) != 0 ||
        msg_decode(&probe_ask_desc, MSG_LENIENT, saved.ask, &ask) != 0 ||
        saved.depth > PROBE_TO_LOGIN || probe_meaning(sample.code)->result != PROBE_FAILED ||
        find_fault_entry(t, &ask.resource_id) != NULL) {
        return;
    }
    struct fault_entry *e = add_fault_entry(t, &ask);
    e->depth = (enum probe_depth)saved.depth;
    e->definition = sample.definition;
    e->is_watched = ask.credential.len > 0;
    e->code = (enum probe_code)sample.code;
    health_detail_copy(e->detail, sample.detail);
    note_entry_failure(e, now_ms);
}

void fault_table_restore(struct fault_table *t, struct blob saved, uint64_t now_ms)
{
    struct mp_reader r;
    mp_reader_init(&r, saved);
    for (;;) {
        const struct blob one = mp_get_bin(&r, SIZE_MAX);
        if (r.err != 0) {
            return;
        }
        restore_fault(t, one, now_ms);
    }
}
