/* `rap workload`: what does more than its method. */
#include "admin/cli/deployment/cli_manifest.h"
#include "admin/cli/cli_util.h"

#include "base/clock.h"
#include "base/text_file.h"
#include "wire/method.h"

#define FILE_MAX 262144
#define LOOK_MS 200 /* between questions */
#define SETTLES_MS 10000
#define LINE_SHOWN 400
#define FIRST_MOMENT_MS 700

/* How its program ended last; "": it has not. */
static void put_last_exit(struct blob instance, char out[96])
{
    struct blob e = mp_find(instance, "last_exit");
    char reason[40];
    int64_t code = mp_find_int(e, "code"), sig = mp_find_int(e, "signal");
    mp_find_str(e, "reason", reason, sizeof reason);
    if (reason[0] == '\0') {
        out[0] = '\0';
    } else if (strcmp(reason, "exited") == 0) {
        (void)snprintf(out, 96, "exited with %lld", (long long)code);
    } else if (strcmp(reason, "signal") == 0) {
        (void)snprintf(out, 96, "killed by signal %lld", (long long)sig);
    } else {
        (void)snprintf(out, 96, "%s", reason);
    }
}

/* --- apply --- */

/* A rollout takes longer than people look on. */
static bool waits_for(struct cli *c)
{
    return !c->json && !c->dry_run && cli_get(c, "no-wait") == NULL &&
           cli_get(c, "rollout") == NULL;
}

/* Below level 30 the authorities store the bytes that they receive, and other bytes restart the workload. */
static int keep_stored_spelling(struct cli *c, struct manifest *m)
{
    char stored[WORKLOAD_MANIFEST_MAX + 1];
    struct buf path, doc;
    util_path(&path, "/v1/workloads/", m->name, "");
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms, &doc);
    if (rc != 0 && rc != -ERR_NOT_FOUND && rc != -ERR_DENIED && rc != -ERR_INVALID) {
        buf_clear(&doc);
        rc = client_get(c, &path, &doc); /* retries, and reports the error */
    } else {
        rc = CLI_OK;
    }
    mp_find_str(buf_blob(&doc), "manifest", stored, sizeof stored);
    manifest_keep_stored_spelling(m, blob_str(stored));
    buf_fini(&doc);
    buf_fini(&path);
    return rc;
}

static int send_one(struct cli *c, const struct manifest *m)
{
    struct util_body body;
    struct buf path;
    uint32_t n = 0;
    util_path(&path, "/v1/workloads", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", m->name);
    mp_doc_key(&body.w, &body.d, "manifest");
    mp_put_strn(&body.w, (const char *)m->spec.data, m->spec.len);
    mp_doc_key(&body.w, &body.d, "nodes");
    size_t at = mp_list_begin(&body.w);
    for (; m->places[n] != NULL; n++) {
        mp_put_str(&body.w, m->places[n]);
    }
    mp_list_end(&body.w, at, n);
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = util_put_options(c, METHOD(workload, apply), &body);
    rc = rc != CLI_OK ? rc : client_send(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK && !waits_for(c)) {
        util_done(c, buf_blob(&doc),
                  cli_get(c, "rollout") == NULL
                      ? "Applied workload %s. Run `rap workload show %s` to see its state."
                      : "Started the rollout of workload %s. Run `rap rollout show %s` to see the "
                        "progress.",
                  m->name, m->name);
    }
    buf_fini(&doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

struct settling {
    struct buf well; /* "n1, n2" */
    struct buf ill;  /* a line each */
    char wrote[NAME_MAX_BYTES +
               1]; /* the first of these that began, so there may be something to read; "" none */
    bool done;     /* some ended as programs do that have done their work */
};

/* False: some are on their way. */
static bool read_settled(struct blob instances, struct settling *s)
{
    static const char *const good[] = {"running", "finished"};
    static const char *const moving[] = {"starting", "stopping"};
    struct mp_reader r;
    bool settled = true;
    buf_clear(&s->well);
    buf_clear(&s->ill);
    s->wrote[0] = '\0';
    s->done = false;
    mp_reader_init(&r, instances);
    for (uint32_t n = instances.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX); n > 0; n--) {
        struct blob one = mp_skip(&r);
        char node[NAME_MAX_BYTES + 1], state[32], detail[400], end[96];
        mp_find_str(one, "node_name", node, sizeof node);
        mp_find_str(one, "state", state, sizeof state);
        mp_find_str(one, "detail", detail, sizeof detail);
        put_last_exit(one, end);
        bool is_good = strcmp(state, good[0]) == 0 || strcmp(state, good[1]) == 0;
        bool moves = strcmp(state, moving[0]) == 0 || strcmp(state, moving[1]) == 0;
        settled = settled &&
                  (strcmp(state, "unknown") == 0 || (!moves && mp_find_bool(one, "current")));
        if (is_good) {
            buf_addf(&s->well, "%s%s", s->well.len == 0 ? "" : ", ", node);
        } else {
            buf_addf(&s->ill, "  %s: %s%s%s%s%s\n", node, state, end[0] == '\0' ? "" : ", ", end,
                     detail[0] == '\0' ? "" : ", ", detail);
            s->done = s->done ||
                      (strcmp(state, "waiting") == 0 && strcmp(end, "exited with 0") == 0);
            if (s->wrote[0] == '\0' &&
                (moves || (end[0] != '\0' && strcmp(end, "could not start") != 0))) {
                (void)snprintf(s->wrote, sizeof s->wrote, "%s", node);
            }
        }
    }
    return settled;
}

/* What a program says last is most often why it ended. */
static void print_last_line(struct cli *c, const char *name, const char *node)
{
    struct buf path, doc;
    struct mp_reader r;
    util_path(&path, "/v1/workloads/", name, "/logs");
    client_query(&path, "node", node);
    client_query(&path, "lines", "1");
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_get(c, &path, &doc) == CLI_OK) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "text"));
        struct blob text = mp_get_str(&r, SIZE_MAX);
        for (size_t i = 0; i < text.len && i < LINE_SHOWN; i++) {
            const bool control = text.data[i] < 0x20 || text.data[i] == 0x7f;
            fprintf(c->out, "%s%c", i == 0 ? "    " : "", control ? ' ' : (char)text.data[i]);
        }
        fprintf(c->out, "%s", text.len > 0 ? "\n" : "");
    }
    buf_fini(&doc);
    buf_fini(&path);
}

/* People want to know whether it runs, and not that it was noted. Looked at a moment after it was sent, too: a wrong argument or a
 * port that is taken ends a program when it has begun. */
static int wait_for(struct cli *c, const char *name, uint64_t sent_ms)
{
    uint64_t now_ms = clock_mono_ms();
    const uint64_t until_ms = now_ms + SETTLES_MS, moment_ms = sent_ms + LOOK_MS + FIRST_MOMENT_MS;
    struct buf doc, path;
    struct settling s;
    bool settled = false;
    int rc = CLI_OK;
    util_path(&path, "/v1/workloads/", name, "");
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&s.well, CLIENT_DOC_MAX);
    buf_init(&s.ill, CLIENT_DOC_MAX);
    while (rc == CLI_OK && (!settled || now_ms < moment_ms) && now_ms < until_ms) {
        clock_pause_ms(settled ? (uint32_t)(moment_ms - now_ms) : LOOK_MS);
        now_ms = clock_mono_ms(); /* before it is asked: what it says is not older */
        buf_clear(&doc);
        rc = client_get(c, &path, &doc);
        settled = rc == CLI_OK && read_settled(mp_find(buf_blob(&doc), "instances"), &s);
    }
    if (rc == CLI_OK) {
        fprintf(c->out, "%s: %s%s\n%s", name,
                s.well.len > 0 ? "runs on " : "not running on any node yet", buf_cstr(&s.well),
                buf_cstr(&s.ill));
        rc = s.ill.len > 0 ? CLI_DEGRADED : CLI_OK;
        if (rc != CLI_OK && s.wrote[0] != '\0') {
            print_last_line(c, name, s.wrote);
            cli_note(c, "run `rap workload logs %s` to see its output", name);
        }
        if (rc != CLI_OK && s.done) {
            cli_note(c, "the program exits successfully and is restarted each time; to run it "
                        "once, set `restart: never` or `restart: on-failure` in the manifest");
        }
    }
    buf_fini(&doc);
    buf_fini(&path);
    buf_fini(&s.well);
    buf_fini(&s.ill);
    return rc;
}

/* Adds what stands in a file. */
static int read_file(struct cli *c, const char *file, struct manifests *all)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    int rc = text_file_read(file, FILE_MAX, &text, &em);
    rc = rc != 0
             ? rc
             : manifests_parse(strcmp(file, "-") == 0 ? "stdin" : file, buf_blob(&text), all, &em);
    buf_fini(&text);
    return rc == 0
               ? CLI_OK
               : cli_fail_here(c, rc,
                               rc == -ERR_INVALID ? "see `rap help workload apply` for an example"
                               : rc == -ERR_IO
                                   ? "specify files, as in `rap workload apply DIR/*.yaml`"
                                   : NULL,
                               "nothing was applied", &em);
}

/* Of `-f F`, which may stand there several times, and of operands: all or nothing. */
static int read_files(struct cli *c, struct manifests *all)
{
    int rc = CLI_OK;
    bool any = c->operands[0] != NULL;
    *all = (struct manifests){.count = 0};
    for (size_t i = 0; rc == CLI_OK && i < c->given_count; i++) {
        if (strcmp(c->given[i].opt->name, "file") == 0) {
            any = true;
            rc = read_file(c, c->given[i].value, all);
        }
    }
    if (!any) {
        return cli_usage(c, "see `rap help workload apply` for an example", "%s",
                         "missing file, as in `rap workload apply hello.yaml`");
    }
    if (rc == CLI_OK && c->operands[0] != NULL) {
        rc = read_file(c, c->operands[0], all);
    }
    for (size_t i = 0; rc == CLI_OK && i < c->more_count; i++) {
        rc = read_file(c, c->more[i], all);
    }
    return rc;
}

int cli_run_workload_apply(struct cli *c)
{
    static struct manifests all; /* large */
    bool waits = waits_for(c);
    int worst = CLI_OK;
    int rc = read_files(c, &all);
    for (size_t i = 0; rc == CLI_OK && i < all.warnings_count; i++) {
        cli_note(c, "%s", all.warnings[i]);
    }
    for (size_t i = 0; rc == CLI_OK && i < all.count; i++) {
        rc = keep_stored_spelling(c, &all.all[i]);
    }
    for (size_t i = 0; rc == CLI_OK && i < all.count; i++) {
        rc = send_one(c, &all.all[i]);
    }
    const uint64_t sent_ms = clock_mono_ms();
    for (size_t i = 0; rc == CLI_OK && waits && i < all.count; i++) {
        int one = wait_for(c, all.all[i].name, sent_ms);
        worst = one == CLI_OK ? worst : one;
        rc = one == CLI_DEGRADED ? CLI_OK : one;
    }
    manifests_fini(&all);
    return rc != CLI_OK ? rc : worst;
}

/* --- show --- */

/* The rows that people see: the end of a program as one text. */
static uint32_t put_rows(struct blob instances, struct buf *rows)
{
    struct mp_reader r;
    struct mp_writer w;
    mp_reader_init(&r, instances);
    mp_writer_init(&w, rows);
    uint32_t n = instances.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct mp_doc d;
        struct blob one = mp_skip(&r);
        char text[96];
        put_last_exit(one, text);
        mp_doc_begin(&w, &d);
        mp_doc_copy(&w, &d, one);
        mp_doc_str(&w, &d, "ended", text[0] == '\0' ? NULL : text);
        mp_doc_end(&w, &d);
    }
    return n;
}

/* A new leader asks the nodes that it has not heard when it is asked about them. */
static int fetch_known(struct cli *c, struct buf *doc)
{
    char state[32];
    int rc = util_fetch(c, "/v1/workloads/", c->operands[0], doc);
    mp_find_str(buf_blob(doc), "state", state, sizeof state);
    if (rc == CLI_OK && strcmp(state, "unknown") == 0) {
        clock_pause_ms(FIRST_MOMENT_MS);
        buf_fini(doc);
        rc = util_fetch(c, "/v1/workloads/", c->operands[0], doc);
    }
    return rc;
}

int cli_run_workload_show(struct cli *c)
{
    struct buf doc, rows;
    char name[64], state[32], manifest[WORKLOAD_MANIFEST_MAX + 1];
    int rc = fetch_known(c, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        struct buf places;
        buf_init(&rows, CLIENT_DOC_MAX);
        buf_init(&places, 4096);
        mp_find_str(buf_blob(&doc), "name", name, sizeof name);
        mp_find_str(buf_blob(&doc), "state", state, sizeof state);
        mp_find_str(buf_blob(&doc), "manifest", manifest, sizeof manifest);
        out_cell(mp_find(buf_blob(&doc), "places"), OUT_TEXT, 0, &places);
        fprintf(c->out, "%s: %s, on %s\n%s\n\n", name, state, buf_cstr(&places), manifest);
        const unsigned of_release = strstr(manifest, "\"release\"") != NULL ? OUT_TEXT
                                                                            : OUT_TEXT | OUT_WIDE;
        const struct out_col cols[] = {{"NODE", "node_name", OUT_TEXT},
                                       {"STATE", "state", OUT_STATE},
                                       {"RELEASE", "release", of_release},
                                       {"UPDATE", "update_state", of_release},
                                       {"SINCE", "since", OUT_AGE},
                                       {"RESTARTS", "restarts", OUT_TEXT},
                                       {"LAST EXIT", "ended", OUT_TEXT},
                                       {"NEXT RETRY", "next_try_at", OUT_AGE},
                                       {"DETAIL", "detail", OUT_TEXT},
                                       {"PID", "pid", OUT_TEXT | OUT_WIDE},
                                       {"ISOLATION", "layers", OUT_TEXT | OUT_WIDE}};
        uint32_t n = put_rows(mp_find(buf_blob(&doc), "instances"), &rows);
        out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), n,
                  "The workload's placement matches no current node. A host that rejoined is a new "
                  "node, so run `rap workload apply` with the manifest again.");
        buf_fini(&places);
        buf_fini(&rows);
    }
    buf_fini(&doc);
    return rc;
}

/* --- start --- */

/* It is wanted, and no node is known where it has ended. */
static bool runs_already(struct blob doc)
{
    char word[32];
    struct mp_reader r;
    mp_find_str(doc, "desired", word, sizeof word);
    bool runs = strcmp(word, "running") == 0;
    mp_reader_init(&r, mp_find(doc, "instances"));
    bool any = false;
    for (uint32_t n = runs ? mp_get_array(&r, UINT32_MAX) : 0; runs && n > 0 && r.err == 0; n--) {
        mp_find_str(mp_skip(&r), "state", word, sizeof word);
        const bool up = strcmp(word, "running") == 0 || strcmp(word, "starting") == 0;
        any = any || up;
        runs = up || strcmp(word, "unknown") == 0;
    }
    return runs && any;
}

/* Scripts say it to be sure, and mean no restart. */
int cli_run_workload_start(struct cli *c)
{
    struct buf doc;
    int rc = fetch_known(c, &doc);
    if (rc == CLI_OK && runs_already(buf_blob(&doc))) {
        util_done(c, buf_blob(&doc),
                  "Workload %s is already running. Run `rap workload restart %s` to restart it.",
                  c->operands[0], c->operands[0]);
    } else if (rc == CLI_OK) {
        rc = cli_run_method(c);
    }
    buf_fini(&doc);
    return rc;
}
