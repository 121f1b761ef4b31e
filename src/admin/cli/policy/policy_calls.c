#include "admin/cli/policy/policy_calls.h"

#include "admin/cli/cli_util.h"

#include <signal.h>

#define PIECE_BYTES 3000 /* its base64url fits into one value of a request */
#define PIECES_PER_REQUEST 5
#define LARGE_TIMEOUT_MS 120000 /* the most that an authority accepts */
#define PROGRESS_EVERY_MS 5000
#define NOT_UPLOADED "policy_plan_not_uploaded"
#define NEEDS_PAGES "policy_needs_pages"
#define REVISION_CHANGED "policy_revision_changed"

bool policy_has_reason(struct blob doc, const char *reason)
{
    char actual[ERR_REASON_MAX];
    mp_find_str(doc, "reason", actual, sizeof actual);
    return strcmp(actual, reason) == 0;
}

/* The preview for a large cluster reads all objects twice. */
static void extend_timeout(struct cli *c)
{
    c->timeout_ms = c->timeout_given ? c->timeout_ms : LARGE_TIMEOUT_MS;
}

/* --- the objects --- */

static int fetch_page(struct cli *c, const char *cursor, const char *expected_reason,
                      struct buf *doc)
{
    struct buf path;
    util_path(&path, METHOD(policy, show)->path, NULL, "");
    client_query(&path, "cursor", cursor);
    c->expected_reason = expected_reason;
    const int rc = client_get(c, &path, doc);
    c->expected_reason = NULL;
    buf_fini(&path);
    return rc;
}

/* `page` has the first cursor, and finally the last page or its error. */
static int join_pages(struct cli *c, const char *expected_reason, struct buf *page, struct buf *out)
{
    char cursor[128];
    struct mp_writer w;
    struct mp_doc d;
    uint32_t count = 0;
    extend_timeout(c);
    buf_clear(out);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "objects");
    const size_t at = mp_list_begin(&w);
    mp_find_str(buf_blob(page), "next_cursor", cursor, sizeof cursor);
    while (cursor[0] != '\0' && out->err == 0) {
        struct mp_reader r;
        const int rc = fetch_page(c, cursor, expected_reason, page);
        if (rc != CLI_OK) {
            return rc;
        }
        mp_reader_init(&r, mp_find(buf_blob(page), "objects"));
        for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--, count++) {
            mp_put_raw(&w, mp_skip(&r));
        }
        mp_find_str(buf_blob(page), "next_cursor", cursor, sizeof cursor);
    }
    mp_list_end(&w, at, count);
    mp_doc_int(&w, &d, "revision", mp_find_int(buf_blob(page), "revision"));
    static const char *const flags[] = {"has_desktop_role", "has_steps"};
    for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
        if (mp_find_bool(buf_blob(page), flags[i])) {
            mp_doc_bool(&w, &d, flags[i], true);
        }
    }
    mp_doc_end(&w, &d);
    return out->err == 0 ? CLI_OK
                         : cli_fail(c, out->err, NULL, "the cluster's objects are too large");
}

int policy_fetch(struct cli *c, struct buf *ret_doc)
{
    int rc = CLI_OK;
    AUTO_BUF(page, CLIENT_DOC_MAX);
    for (int attempt = 1; attempt == 1 || (attempt <= POLICY_ATTEMPTS_MAX &&
                                           policy_has_reason(buf_blob(&page), REVISION_CHANGED));
         attempt++) {
        rc = fetch_page(c, NULL, NEEDS_PAGES, &page);
        if (rc == CLI_OK) {
            buf_clear(ret_doc);
            buf_add(ret_doc, page.data, page.len);
        } else if (policy_has_reason(buf_blob(&page), NEEDS_PAGES)) {
            rc = join_pages(c, attempt < POLICY_ATTEMPTS_MAX ? REVISION_CHANGED : NULL, &page,
                            ret_doc);
        }
    }
    return rc;
}

/* --- one plan --- */

static int post(struct cli *c, const struct method *m, const char *hash, struct util_body *body,
                struct buf *doc)
{
    const char *reason = m->kind == METHOD_CHANGE ? cli_get(c, "reason") : NULL;
    struct buf path;
    util_path(&path, m->path, NULL, "");
    mp_doc_str(&body->w, &body->d, "sha256", hash);
    if (reason != NULL) {
        mp_doc_str(&body->w, &body->d, "reason", reason);
    }
    const struct blob bytes = util_body_end(body);
    const int rc = m->kind == METHOD_CHANGE ? client_send(c, m->http, &path, bytes, doc)
                                            : client_act(c, m->http, &path, bytes, doc);
    util_body_fini(body);
    buf_fini(&path);
    return rc;
}

static int upload(struct cli *c, struct blob plan, const char *hash, struct buf *doc)
{
    int rc = CLI_OK;
    for (size_t offset = 0; rc == CLI_OK && offset < plan.len;) {
        struct util_body body;
        uint32_t pieces = 0;
        util_body_begin(&body);
        mp_doc_int(&body.w, &body.d, "offset", (int64_t)offset);
        mp_doc_key(&body.w, &body.d, "data");
        const size_t at = mp_list_begin(&body.w);
        for (; pieces < PIECES_PER_REQUEST && offset < plan.len; pieces++) {
            const size_t len = plan.len - offset < PIECE_BYTES ? plan.len - offset : PIECE_BYTES;
            AUTO_BUF(text, (size_t)2 * PIECE_BYTES);
            b64url_encode(blob_of(plan.data + offset, len), &text);
            mp_put_str(&body.w, buf_cstr(&text));
            offset += len;
        }
        mp_list_end(&body.w, at, pieces);
        rc = post(c, METHOD(policy, upload), hash, &body, doc);
    }
    return rc;
}

struct plan_call {
    const struct method *method;
    struct blob plan;
    bool uploads, continues, prepare;
};

static int call_once(struct cli *c, const struct plan_call *call, struct buf *doc)
{
    uint8_t sha256[PKI_HASH_BYTES];
    char hash[(2 * PKI_HASH_BYTES) + 1];
    struct util_body body;
    pki_sha256(call->plan, sha256);
    hex_encode(sha256, sizeof sha256, hash);
    const int rc = call->uploads ? upload(c, call->plan, hash, doc) : CLI_OK;
    if (rc != CLI_OK) {
        return rc;
    }
    util_body_begin(&body);
    if (call->continues) {
        mp_doc_bool(&body.w, &body.d, "continues", true);
    }
    if (call->prepare) {
        mp_doc_bool(&body.w, &body.d, "prepare", true);
    }
    return post(c, call->method, hash, &body, doc);
}

/* The leader keeps a plan only in memory, so a new leader needs it again. Returns whether to make this attempt. */
static bool begin_attempt(struct cli *c, int attempt, int rc, const struct buf *doc)
{
    const bool again = attempt == 1 || (rc != CLI_OK && attempt <= POLICY_ATTEMPTS_MAX &&
                                        policy_has_reason(buf_blob(doc), NOT_UPLOADED));
    c->expected_reason = again && attempt < POLICY_ATTEMPTS_MAX ? NOT_UPLOADED : NULL;
    return again;
}

int policy_call(struct cli *c, const struct method *m, struct blob plan, struct buf *ret_doc)
{
    int rc = CLI_OK;
    for (int attempt = 1; begin_attempt(c, attempt, rc, ret_doc); attempt++) {
        const struct plan_call call = {
            .method = m, .plan = plan, .uploads = attempt > 1 || m->kind != METHOD_CHANGE};
        rc = call_once(c, &call, ret_doc);
    }
    return rc;
}

/* --- a plan in steps --- */

static size_t start_of(const struct policy_stepper *s, size_t step)
{
    return step == 0 ? 0 : s->ends[step - 1];
}

static int call_step(struct policy_stepper *s, const struct method *m, size_t step, size_t end,
                     struct buf *doc)
{
    const bool tries = m == METHOD(policy, preview);
    if (end - start_of(s, step) > POLICY_CHANGES_MAX) {
        buf_clear(doc);
        return cli_fail(s->c, -ERR_TOO_LARGE, "apply the changes in several parts",
                        "more than %d changes must be applied together, such as those of subnets "
                        "with site-to-site grants",
                        POLICY_CHANGES_MAX);
    }
    AUTO_BUF(plan, POLICY_PLAN_MAX_BYTES);
    policy_steps_encode(&s->steps, start_of(s, step), end, s->current->revision + step, &plan);
    const struct plan_call call = {.method = m,
                                   .plan = buf_blob(&plan),
                                   .uploads = tries,
                                   .continues = tries && step > s->applied,
                                   .prepare = tries && s->will_apply};
    buf_clear(doc);
    return plan.err == 0
               ? call_once(s->c, &call, doc)
               : cli_fail(s->c, plan.err, NULL,
                          "the tests, or the changes of one object, exceed the limit of %u KiB",
                          POLICY_PLAN_MAX_BYTES >> 10);
}

static void note_progress(struct policy_stepper *s, const char *verb, size_t items,
                          uint64_t *noted_ms)
{
    if (clock_mono_ms() >= *noted_ms + PROGRESS_EVERY_MS) {
        *noted_ms = clock_mono_ms();
        cli_note(s->c, "%s %zu%% of the plan", verb, 100 * items / s->steps.count);
    }
}

/* Tries the steps that are not applied. A step that ends too many leases is halved. */
static int try_steps(struct policy_stepper *s, struct buf *doc)
{
    uint64_t noted_ms = clock_mono_ms();
    size_t requests_max = POLICY_STEP_REQUESTS;
    s->count = s->applied;
    s->ends = xrealloc(s->ends, (s->steps.count + 1) * sizeof *s->ends);
    for (;;) {
        const size_t start = start_of(s, s->count);
        const size_t end = policy_steps_find_end(&s->steps, start, requests_max);
        const int rc = call_step(s, METHOD(policy, preview), s->count, end, doc);
        const struct blob refusal = mp_find(buf_blob(doc), "refusal");
        if (rc != CLI_OK || start == end) {
            return rc;
        }
        if (refusal.len == 0) {
            s->ends[s->count++] = end;
            if (mp_find_int(buf_blob(doc), "audit_events") < POLICY_CHANGES_MAX / 4) {
                requests_max = 2 * requests_max < POLICY_STEP_REQUESTS ? 2 * requests_max
                                                                       : POLICY_STEP_REQUESTS;
            }
            note_progress(s, "checked", end, &noted_ms);
        } else if (policy_has_reason(refusal, "policy_plan_too_large") &&
                   policy_steps_find_end(&s->steps, start, 1) < end) {
            requests_max = (end - start) / 2;
        } else {
            return CLI_OK;
        }
    }
}

static bool is_refused_for_its_core(const struct policy_stepper *s, const struct buf *doc)
{
    const size_t start = start_of(s, s->count);
    return start == s->steps.core_start && start < s->steps.core_end &&
           policy_has_reason(mp_find(buf_blob(doc), "refusal"), "policy_plan_too_large");
}

int policy_stepper_preview(struct policy_stepper *s, struct buf *ret_preview)
{
    int rc = CLI_OK;
    extend_timeout(s->c);
    policy_steps_fini(&s->steps);
    policy_steps_init(&s->steps, s->diff, s->current, false);
    for (;;) {
        for (int attempt = 1; begin_attempt(s->c, attempt, rc, ret_preview); attempt++) {
            rc = try_steps(s, ret_preview);
        }
        if (rc != CLI_OK || !is_refused_for_its_core(s, ret_preview)) {
            return rc;
        }
        policy_steps_shrink_core(&s->steps, s->current);
    }
}

/* The user has already seen a preview, so only a failure is news. */
static int try_remaining_steps(struct policy_stepper *s, struct buf *doc)
{
    char code[64], detail[512];
    struct mp_reader tests;
    const int rc = try_steps(s, doc);
    const struct blob refusal = mp_find(buf_blob(doc), "refusal");
    if (rc == CLI_OK && refusal.len > 0) {
        mp_find_str(refusal, "code", code, sizeof code);
        mp_find_str(refusal, "detail", detail, sizeof detail);
        return cli_fail(s->c, err_from_slug(code), NULL, "%s", detail);
    }
    mp_reader_init(&tests, mp_find(buf_blob(doc), "failed_tests"));
    return rc != CLI_OK || mp_get_array(&tests, UINT32_MAX) == 0
               ? rc
               : cli_fail(s->c, -ERR_CONFLICT, NULL, "a policy test fails");
}

static volatile sig_atomic_t interrupted;

/* The current step finishes, so that the report is exact. A second signal ends the process. */
static void on_interrupt(int signum)
{
    interrupted = 1;
    (void)signal(signum, SIG_DFL);
}

/* Leaves a signal alone that the parent process has disabled. */
static void set_interrupt_handler(void (*handler)(int))
{
    static const int signals[] = {SIGINT, SIGTERM};
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        if (signal(signals[i], handler) == SIG_IGN) {
            (void)signal(signals[i], SIG_IGN);
        }
    }
}

int policy_stepper_apply(struct policy_stepper *s)
{
    uint64_t noted_ms = clock_mono_ms();
    int rc = CLI_OK;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    set_interrupt_handler(on_interrupt);
    while (rc == CLI_OK && start_of(s, s->applied) < s->steps.count) {
        if (interrupted) {
            rc = cli_fail(s->c, -ERR_CANCELED, "run the command again",
                          "the command was interrupted");
            break;
        }
        for (int attempt = 1; begin_attempt(s->c, attempt, rc, &doc); attempt++) {
            rc = attempt == 1 ? CLI_OK : try_remaining_steps(s, &doc);
            if (rc == CLI_OK) {
                rc = call_step(s, METHOD(policy, apply), s->applied, s->ends[s->applied], &doc);
            }
        }
        if (rc == CLI_OK) {
            note_progress(s, "applied", s->ends[s->applied++], &noted_ms);
        }
    }
    set_interrupt_handler(SIG_DFL);
    return rc;
}

void policy_stepper_fini(struct policy_stepper *s)
{
    policy_steps_fini(&s->steps);
    free(s->ends);
    s->ends = NULL;
    s->count = 0;
}
