#include "agent/observer/insert_groups.h"

#include "base/text.h"
#include "pki/pki.h"

#include <inttypes.h>

/* The group's statement has this ending, so that a recording that ends in a crash shows that others may have followed. */
#define GROUP_MARKER " …[first of a group]"

static void put_group_result(struct insert_groups *g)
{
    const struct insert_group *group = &g->group;
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1], rows[24], tag[sizeof hex + 128];
    pki_hasher_finish(group->hasher, hash);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(rows, sizeof rows, "%" PRIu64, group->rows);
    (void)snprintf(tag, sizeof tag,
                   "%" PRIu64 " statements with other values, %" PRIu64 " failed, %" PRIu64
                   " bytes, SHA-256 %s",
                   group->statements, group->failed, group->bytes, hex);
    g->event(g, EVENT_RESULT, blob_str(rows), blob_str(tag));
    if (group->failed > 0) {
        g->event(g, EVENT_ERROR, blob_str(group->sqlstate), blob_str(""));
    }
}

/* Without EVENT_READY, a reader lists the group's result as unknown. */
static void end_group(struct insert_groups *g)
{
    if (g->group.hasher == NULL) {
        return;
    }
    put_group_result(g);
    if (g->group.unanswered == 0) {
        g->event(g, EVENT_READY, blob_str(""), blob_str(""));
    }
    pki_hasher_free(g->group.hasher);
    g->group = (struct insert_group){.hasher = NULL};
}

/* The group ends when the server has answered all of its statements. */
static void complete_group(struct insert_groups *g)
{
    g->group.is_complete = g->group.hasher != NULL;
    if (g->group.unanswered == 0) {
        end_group(g);
    }
}

static void join_group(struct insert_groups *g, const struct recorded_insert *insert)
{
    struct insert_group *group = &g->group;
    pki_hasher_add(group->hasher, insert->text);
    pki_hasher_add(group->hasher, blob_str("\n"));
    group->bytes += insert->sent_bytes;
    group->unanswered++;
    group->has_grown = true;
    /* A pipeline stays in its group, because the next one can begin only when no answer is outstanding. */
    group->is_complete = ++group->statements >= INSERT_GROUP_MAX && group->unanswered == 1;
}

static void begin_group(struct insert_groups *g, const struct recorded_insert *insert)
{
    AUTO_BUF(text, EVENT_TEXT_MAX);
    buf_add(&text, insert->text.data, insert->text.len);
    buf_add_str(&text, GROUP_MARKER);
    g->event(g, EVENT_QUERY, blob_str(""), buf_blob(&text));
    g->group.hasher = pki_hasher_new();
    join_group(g, insert);
}

static void remember_template(struct insert_groups *g, struct blob template)
{
    free(g->template);
    g->template = template.len == 0 ? NULL
                                    : memcpy(xmalloc(template.len), template.data, template.len);
    g->template_len = template.len;
}

void insert_groups_add_insert(struct insert_groups *g, const struct recorded_insert *insert)
{
    const bool repeats = blob_equal(insert->template, blob_of(g->template, g->template_len));
    const bool has_listed_enough = g->listed >= REPEATS_LISTED_MAX ||
                                   g->listed_bytes >= REPEATS_LISTED_MAX_BYTES;
    const bool fits = insert->text.len + strlen(GROUP_MARKER) <= EVENT_TEXT_MAX;
    if (repeats && g->group.hasher != NULL && !g->group.is_complete) {
        join_group(g, insert);
    } else if (repeats && has_listed_enough && fits && g->group.hasher == NULL &&
               g->unanswered == 0) {
        begin_group(g, insert);
    } else {
        insert_groups_add_event(g, EVENT_QUERY, blob_str(""), insert->text);
        remember_template(g, insert->template);
        g->listed += repeats;
        g->listed_bytes += repeats ? insert->text.len : 0;
    }
}

/* The server answers in order, so the group's answers precede those of any later request. */
static void add_group_answer(struct insert_groups *g, enum event_verb verb, struct blob name)
{
    struct insert_group *group = &g->group;
    char rows[24];
    if (verb == EVENT_RESULT) {
        text_copy(rows, sizeof rows, name);
        group->rows += strtoull(rows, NULL, 10);
    } else if (verb == EVENT_ERROR && group->failed++ == 0) {
        text_copy(group->sqlstate, sizeof group->sqlstate, name);
    } else if (verb == EVENT_READY && --group->unanswered == 0 && group->is_complete) {
        end_group(g);
    }
}

void insert_groups_add_event(struct insert_groups *g, enum event_verb verb, struct blob name,
                             struct blob text)
{
    const bool is_answer = verb == EVENT_RESULT || verb == EVENT_ERROR || verb == EVENT_READY;
    if (is_answer && g->group.unanswered > 0) {
        add_group_answer(g, verb, name);
        return;
    }
    if (verb == EVENT_CLOSE) {
        end_group(g);
    }
    complete_group(g);
    if (!is_answer) {
        remember_template(g, blob_str(""));
    }
    g->unanswered += verb == EVENT_QUERY || verb == EVENT_RUN || verb == EVENT_SYNC;
    g->unanswered -= verb == EVENT_READY && g->unanswered > 0;
    g->event(g, verb, name, text);
}

void insert_groups_tick(struct insert_groups *g)
{
    if (!g->group.has_grown) {
        complete_group(g);
    }
    g->group.has_grown = false;
}
