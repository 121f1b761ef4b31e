#include "agent/access/login_failures.h"

#include "agent/access/egress_impl.h"
#include "agent/access/target_probe.h"
#include "base/clock.h"
#include "base/text.h"

#define FAILURES_MAX 32
#define REPEAT_MS 5000
#define SHOWN_MS (INT64_C(24) * 60 * 60 * 1000) /* the node is not notified when a resource is deleted */

struct login_failure {
    struct uuid resource_id;
    char resource_name[NAME_MAX_BYTES + 1];
    char *cause;
    int64_t at_ms;
    struct login_failure *older;
};

static void remove_failure(struct login_failure **link)
{
    struct login_failure *f = *link;
    *link = f->older;
    free(f->cause);
    free(f);
}

void login_failures_note(const struct session *s, const struct serving_outcome *outcome)
{
    const struct access_config *cfg = &s->a->cfg;
    if (cfg->note_outcome != NULL) {
        cfg->note_outcome(cfg->data, &s->resource_id, &s->lease_id, outcome);
    }
    if (!outcome->with_secret) {
        return;
    }
    const char *cause = outcome->fault == MEMBER_FAULT_NONE ? NULL : outcome->cause;
    struct login_failure **link = &s->a->login_failures;
    login_history_compare(&s->a->login_history, &s->resource_id, cause == NULL, clock_mono_ms());
    for (size_t count = cause != NULL; *link != NULL;) {
        if (count == FAILURES_MAX || uuid_equal(&(*link)->resource_id, &s->resource_id)) {
            remove_failure(link);
        } else {
            link = &(*link)->older;
            count++;
        }
    }
    if (cause == NULL) {
        return;
    }
    struct login_failure *f = xmalloc(sizeof *f);
    *f = (struct login_failure){.resource_id = s->resource_id,
                                .cause = xstrdup(cause),
                                .at_ms = clock_wall_ms(),
                                .older = s->a->login_failures};
    text_copy(f->resource_name, sizeof f->resource_name, blob_str(s->resource_name));
    probe_detail_clean(f->cause);
    s->a->login_failures = f;
}

bool login_failures_repeat(const struct session *s, const char *cause)
{
    const struct login_failure *f = s->a->login_failures;
    while (f != NULL && !uuid_equal(&f->resource_id, &s->resource_id)) {
        f = f->older;
    }
    return f != NULL && clock_wall_ms() - f->at_ms < REPEAT_MS && strcmp(f->cause, cause) == 0;
}

void login_failures_put(const struct access *a, struct mp_writer *w, struct mp_doc *doc)
{
    const int64_t since_ms = clock_wall_ms() - SHOWN_MS;
    const struct login_failure *f = a->login_failures;
    uint32_t count = 0;
    if (f == NULL || f->at_ms < since_ms) {
        return;
    }
    mp_doc_key(w, doc, "login_failures");
    const size_t at = mp_list_begin(w);
    for (; f != NULL && f->at_ms >= since_ms; f = f->older, count++) {
        struct mp_doc row;
        mp_doc_begin(w, &row);
        mp_doc_uuid(w, &row, "resource_id", &f->resource_id);
        mp_doc_str(w, &row, "resource_name", f->resource_name);
        mp_doc_time(w, &row, "failed_at", f->at_ms);
        mp_doc_str(w, &row, "cause", f->cause);
        mp_doc_end(w, &row);
    }
    mp_list_end(w, at, count);
}

void login_failures_free(struct access *a)
{
    while (a->login_failures != NULL) {
        remove_failure(&a->login_failures);
    }
}
