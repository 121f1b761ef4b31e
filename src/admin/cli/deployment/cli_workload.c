/* `rap workload`: what does more than its method. */
#include "admin/cli/deployment/cli_manifest.h"
#include "admin/cli/deployment/cli_workload_plan.h"
#include "admin/cli/deployment/cli_workload_send.h"
#include "admin/cli/cli_util.h"

#include "base/clock.h"
#include "base/text_file.h"
#include "wire/method.h"

#define FILE_MAX 262144
#define LOOK_MS 200 /* between questions */
#define SETTLES_MS 10000 /* without --timeout */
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

struct settling {
    struct buf well; /* "n1, n2" */
    struct buf ill;  /* a line each */
    char wrote[NAME_MAX_BYTES +
               1];  /* the first of these that began, so there may be something to read; "" none */
    bool done;      /* some ended as programs do that have done their work */
    char since[32]; /* the time of the change, in RFC 3339 */
    bool broken;    /* an instance has failed, or cannot start */
    bool kept;      /* a node still runs the previous version */
    bool just_started; /* an instance has not survived its first second yet */
};

/* Whether the program has exited by itself since the change. It is then starting again, and not just slow. */
static bool has_crashed(struct blob instance, const char *since)
{
    char at[32], reason[40];
    mp_find_str(mp_find(instance, "last_exit"), "at", at, sizeof at);
    mp_find_str(mp_find(instance, "last_exit"), "reason", reason, sizeof reason);
    return mp_find_int(instance, "restarts") > 0 && strcmp(reason, "stopped") != 0 &&
           strcmp(at, since) >= 0;
}

static bool keeps_previous_version(struct blob instance)
{
    char update[32];
    mp_find_str(instance, "update_state", update, sizeof update);
    return mp_find_int(instance, "pid") > 0 &&
           (strcmp(update, "preflight") == 0 || strcmp(update, "failed") == 0 ||
            strcmp(update, "held") == 0);
}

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
    s->done = s->broken = s->kept = s->just_started = false;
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
        /* A node that lacks the new configuration still reports on the previous manifest. */
        s->broken = s->broken || strcmp(state, "unknown") == 0 ||
                    strcmp(state, "unapproved") == 0 ||
                    (!is_good && mp_find_bool(one, "current") &&
                     (!moves || has_crashed(one, s->since)));
        s->just_started = s->just_started || mp_find_bool(one, "just_started");
        if (is_good) {
            buf_addf(&s->well, "%s%s", s->well.len == 0 ? "" : ", ", node);
        } else {
            const bool kept = keeps_previous_version(one);
            if (kept) {
                end[0] = '\0'; /* The last exit belongs to an earlier process. */
            }
            buf_addf(&s->ill, "  %s: %s%s%s%s%s\n", node, state, end[0] == '\0' ? "" : ", ", end,
                     detail[0] == '\0' ? "" : ", ", detail);
            if (kept) {
                s->kept = true;
                buf_add_str(&s->ill, "    The previous version keeps running.\n");
                continue;
            }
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

/* Waits until each instance has failed or has survived its first second. The wait lasts at least until moment_ms,
 * because an authority does not report which manifest it runs. */
static int wait_for(struct cli *c, const char *name, uint64_t sent_ms, int *ret_outcome)
{
    uint64_t now_ms = clock_mono_ms();
    const uint64_t until_ms = c->timeout_given ? sent_ms + c->timeout_ms : now_ms + SETTLES_MS;
    const uint64_t moment_ms = sent_ms + LOOK_MS + FIRST_MOMENT_MS;
    char desired[16] = "";
    struct buf doc, path;
    struct settling s;
    bool settled = false;
    int rc = CLI_OK;
    util_path(&path, "/v1/workloads/", name, "");
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&s.well, CLIENT_DOC_MAX);
    buf_init(&s.ill, CLIENT_DOC_MAX);
    do {
        clock_pause_ms(settled && now_ms < moment_ms ? (uint32_t)(moment_ms - now_ms) : LOOK_MS);
        now_ms = clock_mono_ms(); /* before it is asked: what it says is not older */
        buf_clear(&doc);
        rc = client_get(c, &path, &doc);
        mp_find_str(buf_blob(&doc), "desired", desired, sizeof desired);
        mp_find_str(buf_blob(&doc), "updated_at", s.since, sizeof s.since);
        settled = rc == CLI_OK && read_settled(mp_find(buf_blob(&doc), "instances"), &s);
    } while (rc == CLI_OK && strcmp(desired, "stopped") != 0 &&
             (!settled || s.just_started || now_ms < moment_ms) && now_ms < until_ms);
    if (rc == CLI_OK && strcmp(desired, "stopped") == 0) {
        fprintf(c->out, "%s: stays stopped; run `rap workload start %s` to start it\n", name, name);
    } else if (rc == CLI_OK) {
        fprintf(c->out, "%s: %s%s\n%s", name,
                s.well.len > 0 ? "runs on "
                : s.kept       ? "not updated on any node yet"
                               : "not running on any node yet",
                buf_cstr(&s.well), buf_cstr(&s.ill));
        *ret_outcome = s.broken ? CLI_DEGRADED : settled ? CLI_OK : CLI_TIMED_OUT;
        if (*ret_outcome == CLI_TIMED_OUT) {
            cli_note(c, "workload %s is applied but not ready yet; use --timeout to wait longer",
                     name);
        } else if (s.just_started) {
            cli_note(c, "workload %s has only just started; use --timeout to wait longer", name);
        }
        if (s.wrote[0] != '\0') {
            print_last_line(c, name, s.wrote);
            cli_note(c, "run `rap workload logs %s` to see its output", name);
        }
        if (s.done) {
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
    rc = rc != CLI_OK ? rc : workload_send_all(c, &all, waits);
    const uint64_t sent_ms = clock_mono_ms();
    for (size_t i = 0; rc == CLI_OK && waits && i < all.count; i++) {
        int outcome = CLI_OK;
        rc = wait_for(c, all.all[i].name, sent_ms, &outcome);
        worst = outcome == CLI_OK || worst == CLI_DEGRADED ? worst : outcome;
    }
    /* Without --timeout, every workload that does not run gives the same exit code. */
    if (worst == CLI_TIMED_OUT && !c->timeout_given) {
        worst = CLI_DEGRADED;
    }
    manifests_fini(&all);
    return rc != CLI_OK ? rc : worst;
}

/* --- revert and restart --- */

static int post_method(struct cli *c, const struct method *m, const char *suffix, struct buf *doc)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/workloads/", c->operands[0], suffix);
    util_body_begin(&body);
    int rc = util_put_options(c, m, &body);
    rc = rc != CLI_OK ? rc : client_send(c, "POST", &path, util_body_end(&body), doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

int cli_run_workload_revert(struct cli *c)
{
    struct buf before, doc;
    int64_t revision = 0;
    int outcome = CLI_OK;
    int rc = cli_get_count(c, "to", &revision); /* 0 would select the previous revision */
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = util_fetch(c, "/v1/workloads/", c->operands[0], &before);
    rc = rc != CLI_OK ? rc : post_method(c, METHOD(workload, revert), "/revert", &doc);
    if (rc == CLI_OK && c->dry_run) {
        workload_plan_print(c, buf_blob(&before), buf_blob(&doc));
        cli_note(c, "dry run: nothing was changed");
    } else if (rc == CLI_OK) {
        util_method_done(c, METHOD(workload, revert), c->operands, buf_blob(&doc));
        if (!c->json && cli_get(c, "no-wait") == NULL) {
            rc = wait_for(c, c->operands[0], clock_mono_ms(), &outcome);
        }
    }
    buf_fini(&before);
    buf_fini(&doc);
    return rc != CLI_OK ? rc : outcome;
}

int cli_run_workload_restart(struct cli *c)
{
    if (cli_get(c, "rolling") == NULL) {
        if (cli_get(c, "at-most") != NULL || cli_get(c, "window") != NULL ||
            cli_get(c, "watch") != NULL) {
            return cli_usage(c, "add --rolling", "%s",
                             "--at-most, --window and --watch control a rolling restart");
        }
        return cli_run_method(c);
    }
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const int rc = post_method(c, METHOD(workload, rolling_restart), "/rolling-restart", &doc);
    if (rc == CLI_OK) {
        util_done(c, buf_blob(&doc),
                  "Started the rolling restart of workload %s. Run `rap rollout show %s` to see "
                  "the progress.",
                  c->operands[0], c->operands[0]);
    }
    buf_fini(&doc);
    return rc;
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

static void print_copies(struct cli *c, struct blob workload)
{
    static const struct out_col cols[] = {
        {"COPY", "name", OUT_TEXT},
        {"NODE", "node_name", OUT_TEXT},
        {"DATA OF", "release", OUT_TEXT},
        {"SET ASIDE", "created_at", OUT_AGE},
        {"RESTORE PENDING", "restore_pending", OUT_TEXT | OUT_WIDE}};
    char name[NAME_MAX_BYTES + 1];
    struct mp_reader r;
    mp_reader_init(&r, mp_find(workload, "data_copies"));
    const uint32_t count = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 0;
    if (count == 0) {
        return;
    }
    mp_find_str(workload, "name", name, sizeof name);
    fprintf(c->out,
            "\nData that was set aside, by default in /var/lib/rap-workloads/set-aside/%s:\n\n",
            name);
    out_table(c, cols, ARRAY_SIZE(cols), blob_of(r.p, (size_t)(r.end - r.p)), count, "");
    cli_note(c, "to put a copy back, run `rap workload apply FILE --restore-data COPY`");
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
                                       {"LAST STATE", "last_reported_state", OUT_TEXT},
                                       {"LAST REPORTED", "last_reported_at", OUT_AGE},
                                       {"DETAIL", "detail", OUT_TEXT},
                                       {"LAST DETAIL", "last_reported_detail", OUT_TEXT | OUT_WIDE},
                                       {"PID", "pid", OUT_TEXT | OUT_WIDE},
                                       {"ISOLATION", "layers", OUT_TEXT | OUT_WIDE}};
        uint32_t n = put_rows(mp_find(buf_blob(&doc), "instances"), &rows);
        out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), n,
                  "The workload's placement matches no current node. A host that rejoined is a new "
                  "node, so run `rap workload apply` with the manifest again.");
        print_copies(c, buf_blob(&doc));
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
