/* On the leader, every two seconds: what is wrong now against the open alerts of the state. What differs for long enough becomes a
 * command, so that a successor goes on with the same rows. */
#include "authority/maintenance/alerts.h"
#include "authority/notifications.h"
#include "authority/nouns/operations/alert.h"
#include "authority/maintenance/upkeep.h"

#include "base/log.h"

#define LOOK_MS 2000
#define OVER_MS 5000   /* so long it has to be well again */
#define AT_ONCE 16     /* commands; the rest with the next look */

/* Since when something is so. */
struct change {
    char kind[ALERT_KIND_MAX_BYTES + 1];
    char subject_id[65];
    bool there, seen;
    uint64_t since_ms;
};
struct open_alert {
    struct uuid id;
    char kind[ALERT_KIND_MAX_BYTES + 1];
    char subject_id[65];
    char severity[8];
    char title[ALERT_TEXT_MAX_BYTES + 1];
    bool found;
};
struct alerting {
    uint64_t looked_ms, led_since_ms;
    struct findings findings;
    size_t changes_count, open_count;
    struct change changes[FINDINGS_MAX + ALERTS_OPEN_MAX];
    struct open_alert open[ALERTS_OPEN_MAX];
};

void alerts_free(struct authority *a)
{
    alert_destinations_forget(a);
    alert_grants_forget(a);
    free(a->upkeep->alerting);
    a->upkeep->alerting = NULL;
}

/* Whether it has been there, or away, for so long. */
static bool has_held(struct alerting *s, const char *kind, const char *subject_id, bool there,
                     uint32_t hold_ms)
{
    const uint64_t now = authority_mono_ms();
    struct change *c = NULL;
    for (size_t i = 0; i < s->changes_count && c == NULL; i++) {
        if (strcmp(s->changes[i].kind, kind) == 0 &&
            strcmp(s->changes[i].subject_id, subject_id) == 0) {
            c = &s->changes[i];
        }
    }
    if (c == NULL && s->changes_count == ARRAY_SIZE(s->changes)) {
        return false;
    }
    if (c == NULL) {
        c = &s->changes[s->changes_count++];
        *c = (struct change){.there = !there};
        (void)snprintf(c->kind, sizeof c->kind, "%s", kind);
        (void)snprintf(c->subject_id, sizeof c->subject_id, "%s", subject_id);
    }
    if (c->there != there) {
        c->there = there;
        c->since_ms = now;
    }
    c->seen = true;
    return now - c->since_ms >= hold_ms;
}

static void forget_unseen(struct alerting *s)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->changes_count; i++) {
        if (s->changes[i].seen) {
            s->changes[kept] = s->changes[i];
            s->changes[kept++].seen = false;
        }
    }
    s->changes_count = kept;
}

static void read_open(struct authority *a, struct alerting *s)
{
    s->open_count = 0;
    struct db_stmt *st = alerts_open(state_db(a));
    while (s->open_count < ALERTS_OPEN_MAX && db_step(st) == 1) {
        struct open_alert *o = &s->open[s->open_count];
        *o = (struct open_alert){.found = false};
        (void)snprintf(o->kind, sizeof o->kind, "%s", db_col_text(st, "kind"));
        (void)snprintf(o->subject_id, sizeof o->subject_id, "%s", db_col_text(st, "subject_id"));
        (void)snprintf(o->severity, sizeof o->severity, "%s", db_col_text(st, "severity"));
        (void)snprintf(o->title, sizeof o->title, "%s", db_col_text(st, "title"));
        s->open_count += uuid_parse(db_col_text(st, "id"), &o->id) == 0;
    }
    db_done(st);
}

bool alert_may_last(struct authority *a, const struct findings *f, const char *kind,
                    const char *subject_id)
{
    if (strcmp(kind, ALERT_ACCESS_REQUEST) == 0) {
        return alert_request_lasts(a, subject_id);
    }
    return f->count == FINDINGS_MAX || alert_lasts(a, kind, subject_id);
}

static struct open_alert *find_open(struct alerting *s, const struct finding *f)
{
    for (size_t i = 0; i < s->open_count; i++) {
        if (strcmp(s->open[i].kind, f->kind) == 0 &&
            strcmp(s->open[i].subject_id, f->subject_id) == 0) {
            return &s->open[i];
        }
    }
    return NULL;
}

/* --- commands --- */

static void set(struct authority *a, const struct finding *f)
{
    const struct alert_set body = {.alert_id = uuid_new(),
                                   .kind = blob_str(f->kind),
                                   .subject_id = blob_str(f->subject_id),
                                   .subject_name = blob_str(f->subject_name),
                                   .severity = blob_str(f->severity),
                                   .title = blob_str(f->title),
                                   .detail = blob_str(f->detail),
                                   .next = blob_str(f->next)};
    call_system(a, "alert.set", &alert_set_desc, &body, call_ignore, NULL);
}

static void look(struct authority *a, struct alerting *s)
{
    unsigned proposed = 0;
    read_open(a, s);
    alert_find(a, &s->findings);
    alert_find_destinations(a, &s->findings);
    alert_find_grants(a, &s->findings);
    alert_defer_requests(state_db(a), &s->findings);
    for (size_t i = 0; i < s->findings.count; i++) {
        const struct finding *f = &s->findings.all[i];
        struct open_alert *o = find_open(s, f);
        if (o != NULL) {
            o->found = true;
        }
        if (f->severity == NULL || !has_held(s, f->kind, f->subject_id, true, f->hold_ms)) {
            continue;
        }
        if ((o == NULL || strcmp(o->title, f->title) != 0 ||
             strcmp(o->severity, f->severity) != 0) &&
            proposed++ < AT_ONCE) {
            set(a, f);
        }
    }
    for (size_t i = 0; i < s->open_count; i++) {
        const struct open_alert *o = &s->open[i];
        if (!o->found && !alert_may_last(a, &s->findings, o->kind, o->subject_id) &&
            has_held(s, o->kind, o->subject_id, false, OVER_MS) && proposed++ < AT_ONCE) {
            const struct alert_over body = {.alert_id = o->id};
            call_system(a, "alert.over", &alert_over_desc, &body, call_ignore, NULL);
        }
    }
    forget_unseen(s);
}

void alerts_tick(struct authority *a)
{
    const uint64_t now = authority_mono_ms();
    if (a->upkeep->alerting == NULL) {
        a->upkeep->alerting = xcalloc(1, sizeof *a->upkeep->alerting);
    }
    struct alerting *s = a->upkeep->alerting;
    if (s->led_since_ms != a->leader_since_ms) {
        s->led_since_ms = a->leader_since_ms;
        s->changes_count = 0; /* what was seen in an earlier leadership is old */
        alert_destinations_forget(a);
    }
    if (now - s->looked_ms < LOOK_MS) {
        return;
    }
    s->looked_ms = now;
    look(a, s);
    notifications_claim(a);
}
