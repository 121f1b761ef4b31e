#include "admin/cli/deployment/cli_workload_send.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/deployment/cli_workload_plan.h"
#include "json/json.h"
#include "wire/cmd.h"
#include "wire/method.h"
#include "wire/workload_spec.h"

/* A user signs the JSON of a request, and a command holds at most CMD_BODY_MAX bytes of it. */
#define BATCH_BYTES_MAX (CMD_BODY_MAX - 512)
#define PLACEMENT_BYTES_MAX 4000 /* one value of the API */

struct item {
    struct manifest *manifest;
    struct buf before; /* in a dry run, the workload; empty: it does not exist */
    struct buf places; /* a list of texts */
};

struct sending {
    struct cli *c;
    struct item items[MANIFESTS_MAX];
    size_t count;
    bool waits;
    const struct item *current; /* of the request in progress; NULL: the batch */
};

static int fetch_workload(struct cli *c, struct item *it)
{
    char name[NAME_MAX_BYTES + 1];
    struct buf path;
    util_path(&path, "/v1/workloads/", it->manifest->name, "");
    int rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms,
                         &it->before);
    if (rc != 0 && rc != -ERR_NOT_FOUND && rc != -ERR_DENIED && rc != -ERR_INVALID &&
        rc != -ERR_AMBIGUOUS) {
        buf_clear(&it->before);
        rc = client_get(c, &path, &it->before); /* retries, and reports the error */
    } else {
        rc = CLI_OK;
    }
    /* The answer may be an error, or a workload whose id begins like the name. */
    mp_find_str(buf_blob(&it->before), "name", name, sizeof name);
    if (strcmp(name, it->manifest->name) != 0) {
        buf_clear(&it->before);
    }
    buf_fini(&path);
    return rc;
}

/* A file that is named twice repeats its manifests. */
static int add_item(struct sending *s, struct manifest *m)
{
    struct mp_writer w;
    uint32_t n = 0;
    for (size_t i = 0; i < s->count; i++) {
        if (strcmp(s->items[i].manifest->name, m->name) == 0) {
            return CLI_OK;
        }
    }
    struct item *it = &s->items[s->count++];
    it->manifest = m;
    buf_init(&it->before, CLIENT_DOC_MAX);
    buf_init(&it->places, CLIENT_DOC_MAX);
    mp_writer_init(&w, &it->places);
    const size_t at = mp_list_begin(&w);
    for (; m->places[n] != NULL; n++) {
        mp_put_str(&w, m->places[n]);
    }
    mp_list_end(&w, at, n);
    return s->c->dry_run ? fetch_workload(s->c, it) : CLI_OK;
}

/* The refusal of a batch begins with "workload NAME: ". */
static char *locate_error(void *data, const char *detail)
{
    const struct sending *s = data;
    for (const struct item *it = s->items; it < s->items + s->count; it++) {
        const struct manifest *m = it->manifest;
        char prefix[NAME_MAX_BYTES + 16];
        (void)snprintf(prefix, sizeof prefix, "workload %s: ", m->name);
        if (it == s->current) {
            return xasprintf("%s: %s%s", m->origin, prefix, detail);
        }
        if (s->current == NULL && strncmp(detail, prefix, strlen(prefix)) == 0) {
            return xasprintf("nothing was applied: %s: %s", m->origin, detail);
        }
    }
    return xstrdup(detail);
}

static int post(struct sending *s, const char *route, struct blob body, struct buf *doc)
{
    struct buf path;
    util_path(&path, route, NULL, "");
    s->c->reword = locate_error;
    s->c->reword_data = s;
    const int rc = client_send(s->c, "POST", &path, body, doc);
    s->c->reword = NULL;
    buf_fini(&path);
    return rc;
}

static void report(const struct sending *s, const struct item *it, struct blob doc)
{
    struct cli *c = s->c;
    const char *name = it->manifest->name;
    char desired[16];
    mp_find_str(doc, "desired", desired, sizeof desired);
    if (c->dry_run) {
        workload_plan_print(c, buf_blob(&it->before), doc);
    } else if (s->waits) {
        util_warnings(c, doc);
    } else if (strcmp(desired, "stopped") == 0) {
        util_done(c, doc, "Workload %s is unchanged and stays stopped.", name);
    } else if (cli_get(c, "rollout") == NULL) {
        util_done(c, doc, "Applied workload %s. Run `rap workload show %s` to see its state.", name,
                  name);
    } else {
        util_done(c, doc,
                  "Started the rollout of workload %s. Run `rap rollout show %s` to see the "
                  "progress.",
                  name, name);
    }
}

/* --- one by one --- */

static int send_one(struct sending *s, const struct item *it, bool check_only)
{
    struct cli *c = s->c;
    const bool dry_run = c->dry_run;
    struct util_body body;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", it->manifest->name);
    mp_doc_str(&body.w, &body.d, "manifest", buf_cstr(&it->manifest->spec));
    mp_doc_key(&body.w, &body.d, "nodes");
    mp_put_raw(&body.w, buf_blob(&it->places));
    int rc = util_put_options(c, METHOD(workload, apply), &body);
    if (rc == CLI_OK) {
        s->current = it;
        c->dry_run = dry_run || check_only;
        rc = post(s, "/v1/workloads", util_body_end(&body), &doc);
        c->dry_run = dry_run;
    }
    if (rc == CLI_OK && !check_only) {
        report(s, it, buf_blob(&doc));
    }
    util_body_fini(&body);
    return rc;
}

/* With JSON output, the documents on stdout are the applied workloads. */
static void note_applied(const struct sending *s, size_t count)
{
    AUTO_BUF(names, CLIENT_DOC_MAX);
    for (size_t i = 0; i < count; i++) {
        buf_addf(&names, "%s%s", i == 0 ? "" : ", ", s->items[i].manifest->name);
    }
    if (!s->c->json && !s->c->dry_run && s->count > 1) {
        cli_note(s->c, "applied before this error: %s", count == 0 ? "nothing" : buf_cstr(&names));
    }
}

static int send_each(struct sending *s)
{
    for (size_t i = 0; s->count > 1 && !s->c->dry_run && i < s->count; i++) {
        const int rc = send_one(s, &s->items[i], true);
        if (rc != CLI_OK) {
            note_applied(s, 0);
            return rc;
        }
    }
    for (size_t i = 0; i < s->count; i++) {
        const int rc = send_one(s, &s->items[i], false);
        if (rc != CLI_OK) {
            note_applied(s, i);
            return rc;
        }
    }
    return CLI_OK;
}

/* --- in one command --- */

/* False: a placement is too long. */
static bool put_placements(const struct sending *s, struct util_body *body)
{
    bool fits = true;
    AUTO_BUF(json, PLACEMENT_BYTES_MAX);
    mp_doc_key(&body->w, &body->d, "placements");
    mp_put_array(&body->w, (uint32_t)s->count);
    for (size_t i = 0; i < s->count; i++) {
        buf_clear(&json);
        for (char **place = s->items[i].manifest->places; *place != NULL; place++) {
            buf_add_str(&json, json.len == 0 ? "[" : ",");
            workload_put_text(&json, *place);
        }
        buf_add_str(&json, "]");
        fits = fits && json.err == 0;
        mp_put_strn(&body->w, (const char *)json.data, json.len);
    }
    return fits;
}

static bool fits_one_command(struct blob body)
{
    AUTO_BUF(json, CLIENT_DOC_MAX);
    return json_from_doc(body, 0, &json) == 0 && json.len <= BATCH_BYTES_MAX;
}

/* Like a refusal, each warning of a batch begins with "workload NAME: ". */
static void put_own_warnings(const struct item *it, struct blob batch, struct util_body *out)
{
    char prefix[NAME_MAX_BYTES + 16];
    struct mp_reader r;
    uint32_t count = 0;
    const size_t len = (size_t)snprintf(prefix, sizeof prefix, "workload %s: ", it->manifest->name);
    mp_reader_init(&r, mp_find(batch, "warnings"));
    if (mp_peek(&r) != MP_ARRAY) {
        return;
    }
    mp_doc_key(&out->w, &out->d, "warnings");
    const size_t at = mp_list_begin(&out->w);
    for (uint32_t n = mp_get_array(&r, UINT16_MAX); n > 0; n--) {
        const struct blob text = mp_get_str(&r, SIZE_MAX);
        if (text.len >= len && memcmp(text.data, prefix, len) == 0) {
            mp_put_strn(&out->w, (const char *)text.data, text.len);
            count++;
        }
    }
    mp_list_end(&out->w, at, count);
}

static int post_batch(struct sending *s, struct blob body)
{
    struct mp_reader r;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    const int rc = post(s, "/v1/workload-batches", body, &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "workloads"));
    const uint32_t count = rc == CLI_OK ? mp_get_array(&r, (uint32_t)s->count) : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct util_body one;
        util_body_begin(&one);
        mp_doc_copy(&one.w, &one.d, mp_skip(&r));
        put_own_warnings(&s->items[i], buf_blob(&doc), &one);
        report(s, &s->items[i], util_body_end(&one));
        util_body_fini(&one);
    }
    return rc;
}

static int send_batch(struct sending *s)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_key(&body.w, &body.d, "names");
    mp_put_array(&body.w, (uint32_t)s->count);
    for (size_t i = 0; i < s->count; i++) {
        mp_put_str(&body.w, s->items[i].manifest->name);
    }
    mp_doc_key(&body.w, &body.d, "manifests");
    mp_put_array(&body.w, (uint32_t)s->count);
    for (size_t i = 0; i < s->count; i++) {
        mp_put_str(&body.w, buf_cstr(&s->items[i].manifest->spec));
    }
    const bool fits = put_placements(s, &body);
    /* Both methods have the same options. */
    int rc = util_put_options(s->c, METHOD(workload, apply), &body);
    const struct blob request = util_body_end(&body);
    if (rc == CLI_OK && fits && body.bytes.err == 0 && fits_one_command(request)) {
        rc = post_batch(s, request);
    } else if (rc == CLI_OK) {
        if (!s->c->json) {
            cli_note(s->c,
                     "the manifests exceed the %d bytes of one transaction, so all are checked "
                     "first and then applied one by one",
                     BATCH_BYTES_MAX);
        }
        rc = send_each(s);
    }
    util_body_fini(&body);
    return rc;
}

int workload_send_all(struct cli *c, struct manifests *all, bool waits)
{
    struct sending s = {.c = c, .waits = waits};
    int rc = CLI_OK;
    for (size_t i = 0; rc == CLI_OK && i < all->count; i++) {
        rc = add_item(&s, &all->all[i]);
    }
    if (rc == CLI_OK && s.count > 1 && cli_get(c, "restore-data") != NULL) {
        rc = cli_usage(c, NULL, "%s", "--restore-data applies to one workload at a time");
    }
    if (rc == CLI_OK) {
        rc = s.count > 1 ? send_batch(&s) : send_each(&s);
    }
    if (rc == CLI_OK && c->dry_run) {
        cli_note(c, "dry run: nothing was changed");
    }
    for (size_t i = 0; i < s.count; i++) {
        buf_fini(&s.items[i].before);
        buf_fini(&s.items[i].places);
    }
    return rc;
}
