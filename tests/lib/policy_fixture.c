#include "lib/policy_fixture.h"

#include "admin/cli/policy/policy_steps.h"
#include "admin/cli/policy/policy_write.h"
#include "admin/server/api.h"
#include "authority/nouns/policy/policy.h"
#include "authority/nouns/policy/simulate.h"

#define TEXT_MAX_BYTES (16u << 20)

/* The objects take the same path through the API document as for the CLI. */
static void fetch_objects(struct fsm_world *w, struct policy_objects *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct policy_objects stored;
    struct mp_writer writer;
    struct buf doc;
    buf_init(&doc, TEXT_MAX_BYTES);
    mp_writer_init(&writer, &doc);
    CHECK(policy_export(fsm_db(w->fsm), &stored) == 0);
    policy_objects_encode(&stored, &writer);
    CHECK(policy_objects_decode(buf_blob(&doc), ret, &em) == 0);
    policy_objects_fini(&stored);
    buf_fini(&doc);
}

int policy_attempt_plan(struct fsm_world *w, const char *text, struct policy_options options,
                        struct policy_attempt *ret)
{
    *ret = (struct policy_attempt){.em = ERRMSG_INIT};
    buf_init(&ret->preview, RPC_FRAME_MAX);
    buf_init(&ret->attachment, CMD_ATTACHMENT_MAX);
    int rc = policy_source_parse(&ret->source, "p.yaml", blob_str(text), &ret->em);
    rc = rc != 0 ? rc : policy_source_finish(&ret->source, "p.yaml", &ret->em);
    if (rc != 0) {
        return rc;
    }
    fetch_objects(w, &ret->current);
    options.now_ms = w->now_ms;
    policy_diff_make(&ret->source, &ret->current, &options, &ret->diff);
    if (ret->diff.conflicts.len > 0) {
        return errmsg_set(&ret->em, -ERR_CONFLICT, "%s", buf_cstr(&ret->diff.conflicts));
    }
    return !ret->diff.too_large ? 0 : errmsg_set(&ret->em, -ERR_TOO_LARGE, "too large");
}

static int read_request(void *data, const struct person_call *c, char ret_method[48],
                        struct buf *args, bool *ret_dry_run, struct errmsg *em)
{
    char http[17], target[PERSON_TARGET_MAX + 1];
    struct api_request request;
    struct api_fault fault;
    (void)data;
    text_copy(http, sizeof http, c->http);
    text_copy(target, sizeof target, c->target);
    const struct api_input in = {
        .method = http, .target = target, .content_type = "application/json", .body = c->body};
    const int rc = api_parse(&in, &request, &fault);
    if (rc != 0) {
        return errmsg_set(em, rc, "%s", fault.em.text);
    }
    text_copy(ret_method, 48, blob_str(request.method->name));
    buf_add(args, request.args.data, request.args.len);
    *ret_dry_run = request.dry_run;
    api_request_fini(&request);
    return 0;
}

static struct policy_trial open_trial(struct fsm_world *w, struct policy_attempt *a)
{
    struct policy_trial trial = {
        .plan = buf_blob(&a->diff.plan), .now_ms = w->now_ms, .read_request = read_request};
    struct db_image *image = NULL;
    struct prng rng;
    prng_seed(&rng, w->index); /* the same history gives the same ids */
    prng_bytes(&rng, trial.ids.random, sizeof trial.ids.random);
    trial.ids.left = sizeof trial.ids.random / 10;
    CHECK(fsm_freeze(w->fsm, &image) == 0);
    CHECK(fsm_scratch_open(image, &w->fsm->vars, &trial.scratch, &a->em) == 0);
    db_image_free(image);
    return trial;
}

static int run_trial(struct fsm_world *w, struct policy_attempt *a, struct buf *out,
                     int (*run)(const struct policy_trial *, struct buf *, struct errmsg *))
{
    const struct policy_trial trial = open_trial(w, a);
    const int rc = run(&trial, out, &a->em);
    fsm_free(trial.scratch);
    return rc;
}

int policy_attempt_preview(struct fsm_world *w, struct policy_attempt *a)
{
    return run_trial(w, a, &a->preview, policy_preview);
}

int policy_attempt_prepare(struct fsm_world *w, struct policy_attempt *a)
{
    return run_trial(w, a, &a->attachment, policy_make_attachment);
}

static int commit(struct fsm_world *w, const struct admin *who, const uint8_t *sha256,
                  struct blob attachment)
{
    const struct policy_apply body = {.plan_sha256 = blob_of(sha256, PKI_HASH_BYTES)};
    char hex[HEX32], json[128];
    struct signed_command c;
    (void)snprintf(json, sizeof json, "{\"sha256\":\"%s\"}", fsm_hex(body.plan_sha256, hex));
    if (who != NULL) {
        sign_command(w, who, METHOD(policy, apply)->path, json, CMD_POLICY_APPLY, &c);
    } else {
        c = (struct signed_command){.cmd = fsm_envelope(w, CMD_POLICY_APPLY)};
    }
    c.cmd.attachment = attachment;
    const int rc = fsm_do_cmd(w, c.cmd, &body);
    buf_fini(&c.proof);
    return rc;
}

int policy_attempt_commit(struct fsm_world *w, const struct admin *who,
                          const struct policy_attempt *a)
{
    return commit(w, who, a->diff.sha256, buf_blob(&a->attachment));
}

int policy_attempt_steps(struct fsm_world *w, struct policy_attempt *a, struct policy_stepping how)
{
    struct policy_trial trial = open_trial(w, a);
    struct policy_steps_trial series = {.scratch = trial.scratch};
    struct policy_steps steps;
    size_t count = 0;
    int rc = 0;
    trial.ids.left = 0; /* each step needs other ids */
    policy_steps_init(&steps, &a->diff, &a->current, how.divide_core);
    struct {
        struct buf attachment;
        uint8_t sha256[PKI_HASH_BYTES];
    } *tried = xcalloc(steps.count + 1, sizeof *tried);
    for (size_t start = 0; rc == 0 && series.scratch != NULL; count++) {
        const size_t end = policy_steps_find_end(&steps, start, how.requests_max);
        struct buf plan;
        buf_init(&plan, POLICY_PLAN_MAX_BYTES);
        buf_init(&tried[count].attachment, CMD_ATTACHMENT_MAX);
        buf_clear(&a->preview);
        policy_steps_encode(&steps, start, end, a->current.revision + count, &plan);
        trial.plan = buf_blob(&plan);
        pki_sha256(trial.plan, tried[count].sha256);
        rc = policy_try_step(&series, trial, &a->preview, &tried[count].attachment, &a->em);
        mp_find_str(mp_find(buf_blob(&a->preview), "refusal"), "detail", a->em.text,
                    sizeof a->em.text);
        rc = rc == 0 && a->em.text[0] != '\0' ? -ERR_CONFLICT : rc;
        buf_fini(&plan);
        start = end;
    }
    bool more = true;
    for (size_t i = 0; i < count; i++) {
        if (rc == 0 && more && i + 1 < count) {
            rc = commit(w, NULL, tried[i].sha256, buf_blob(&tried[i].attachment));
            more = rc == 0 && (how.after_step == NULL || how.after_step(w, how.data));
        }
        buf_fini(&tried[i].attachment);
    }
    free(tried);
    policy_steps_trial_fini(&series);
    policy_steps_fini(&steps);
    return rc;
}

void policy_attempt_fini(struct policy_attempt *a)
{
    policy_diff_fini(&a->diff);
    policy_objects_fini(&a->current);
    policy_source_fini(&a->source);
    buf_fini(&a->preview);
    buf_fini(&a->attachment);
}

int policy_apply_text(struct fsm_world *w, const struct admin *who, const char *text,
                      struct policy_options options)
{
    struct policy_attempt a;
    int rc = policy_attempt_plan(w, text, options, &a);
    rc = rc != 0 ? rc : policy_attempt_prepare(w, &a);
    if (rc == 0) {
        rc = policy_attempt_commit(w, who, &a);
    } else {
        struct mp_writer writer;
        struct mp_doc d;
        buf_clear(&w->doc);
        mp_writer_init(&writer, &w->doc);
        mp_doc_begin(&writer, &d);
        mp_doc_str(&writer, &d, "detail", a.em.text);
        mp_doc_str(&writer, &d, "reason", a.em.reason);
        mp_doc_end(&writer, &d);
    }
    policy_attempt_fini(&a);
    return rc;
}

char *policy_export_text(struct fsm_world *w, const char *policy)
{
    struct policy_objects all;
    struct buf text;
    buf_init(&text, TEXT_MAX_BYTES);
    fetch_objects(w, &all);
    policy_write(&all, policy, &text);
    char *copy = xstrdup(buf_cstr(&text));
    policy_objects_fini(&all);
    buf_fini(&text);
    return copy;
}
