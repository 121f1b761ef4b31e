/* `rap workload logs`: reads and merges the logs of a workload's nodes. */
#include "admin/cli/cli_util.h"

#include "admin/cli/deployment/escape_filter.h"
#include "base/clock.h"
#include "base/os/terminal.h"
#include "base/text.h"
#include "wire/limits.h"

#define LOOK_MS 200 /* between requests */
#define STATE_EVERY_MS 1000 /* between checks whether a workload has ended */
#define HELD_MAX 65536 /* of a line whose end has not come */
/* The other nodes wait while one is asked that was silent: not for long, and not often. */
#define SILENT_ASK_MS 2000
#define SILENT_AGAIN_MS 3000

struct source {
    char node[NAME_MAX_BYTES + 1];
    char cursor[64];
    struct buf held;       /* where there are several: the beginning of a line */
    int failed;            /* exit code of what was said about it; CLI_OK: it answers */
    bool over;             /* it is asked no more */
    uint64_t again_ms;     /* monotonic: one that failed is asked then */
    bool skipping;         /* --lines 0: the end of the log has not been reached yet */
    bool ended;            /* the workload has ended on this node, so the log will not grow */
    uint64_t state_due_ms; /* monotonic */
    enum escape_state escape;
};

/* A terminal obeys what a program writes: only a file or a pipe gets all of it. */
static void print_text(struct cli *c, struct source *s, struct blob text)
{
    if (os_is_terminal(c->out)) {
        escape_filter_print(&s->escape, text, c->out);
    } else if (text.len > 0) {
        (void)fwrite(text.data, 1, text.len, c->out);
    }
}

static void print_held(struct cli *c, struct source *s)
{
    fprintf(c->out, "%s: ", s->node);
    print_text(c, s, buf_blob(&s->held));
    print_text(c, s, blob_str("\n"));
    buf_clear(&s->held);
}

/* Whole lines, so that those of one node do not break into another's. */
static void print_named(struct cli *c, struct source *s, struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\n') {
            buf_add(&s->held, &text.data[i], 1);
        }
        if (text.data[i] == '\n' || s->held.len == HELD_MAX) {
            print_held(c, s);
        }
    }
}

/* With `alone`, waits for this node. Otherwise a node that is unreachable or no longer runs the workload is reported
 * once, and marked in `s`. */
static int ask(struct cli *c, struct source *s, bool alone, struct buf *path, struct buf *doc)
{
    const size_t len = path->len;
    if (alone) {
        return client_get(c, path, doc);
    }
    client_query(path, "stale", c->stale ? "true" : NULL);
    const uint32_t limit_ms = s->failed == CLI_OK ? c->timeout_ms : SILENT_ASK_MS;
    const int rc = client_once(c, "GET", buf_cstr(path), blob_of(NULL, 0), NULL, limit_ms, doc);
    const bool of_the_node = doc->len > 0 && (rc == -ERR_UNREACHABLE || rc == -ERR_NOT_FOUND ||
                                              rc == -ERR_UNSUPPORTED);
    if (rc == 0) {
        s->failed = CLI_OK;
    } else if (of_the_node || (s->failed != CLI_OK && rc == -ERR_TIMEOUT)) {
        s->over = of_the_node && rc != -ERR_UNREACHABLE;
        s->failed = s->failed == CLI_OK || s->over ? cli_problem(c, rc, buf_blob(doc)) : s->failed;
        s->again_ms = clock_mono_ms() + SILENT_AGAIN_MS;
    } else if (s->failed == CLI_OK || doc->len == 0 || !err_retryable(rc)) {
        path->len = len;
        s->failed = CLI_OK;
        return client_get(c, path, doc);
    }
    return CLI_OK;
}

static void print_answer(struct cli *c, struct source *s, bool named, struct blob doc)
{
    struct mp_reader r;
    const int64_t skipped = mp_find_int(doc, "skipped_bytes");
    if (skipped > 0) {
        cli_note(c, "%s: skipped %lld bytes of output", s->node, (long long)skipped);
    }
    AUTO_BUF(exact, WORKLOAD_LOG_BYTES_MAX + 4);
    mp_reader_init(&r, mp_find(doc, "text"));
    struct blob text = mp_get_str(&r, SIZE_MAX);
    mp_reader_init(&r, mp_find(doc, "base64url"));
    const struct blob encoded = mp_get_str(&r, SIZE_MAX);
    if (!os_is_terminal(c->out) && encoded.len > 0 &&
        b64url_decode((const char *)encoded.data, encoded.len, &exact) == 0) {
        text = buf_blob(&exact);
    }
    if (named) {
        print_named(c, s, text);
    } else {
        print_text(c, s, text);
    }
}

/* A failed request counts as "not ended": the next request for the log reports the failure. */
static bool has_ended(struct cli *c, const struct source *s)
{
    struct buf path;
    struct mp_reader r;
    bool ended = false;
    util_path(&path, "/v1/workloads/", c->operands[0], "");
    client_query(&path, "stale", c->stale ? "true" : NULL);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, SILENT_ASK_MS, &doc) == 0) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "instances"));
        for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
            const struct blob one = mp_skip(&r);
            char node[NAME_MAX_BYTES + 1], state[32];
            mp_find_str(one, "node_name", node, sizeof node);
            mp_find_str(one, "state", state, sizeof state);
            ended = ended || (strcmp(node, s->node) == 0 && mp_find_bool(one, "current") &&
                              (strcmp(state, "finished") == 0 || strcmp(state, "failed") == 0));
        }
    }
    buf_fini(&path);
    return ended;
}

/* The state is read before the log, so the last lines of a workload that has ended are not missed. */
static void put_request(struct cli *c, struct source *s, bool named, bool follow, struct buf *path)
{
    const bool first = s->cursor[0] == '\0';
    if (follow && !s->ended && s->failed == CLI_OK && clock_mono_ms() >= s->state_due_ms) {
        s->ended = has_ended(c, s);
        s->state_due_ms = clock_mono_ms() + STATE_EVERY_MS;
    }
    const bool waits = follow && !named && s->failed == CLI_OK && !s->ended && !s->skipping;
    util_path(path, "/v1/workloads/", c->operands[0], "/logs");
    client_query(path, "node", s->node);
    client_query(path, "lines", !first ? NULL : s->skipping ? "1" : cli_get(c, "lines"));
    client_query(path, "since", first ? cli_get(c, "since") : NULL);
    client_query(path, "timestamps", cli_get(c, "timestamps") != NULL ? "1" : NULL);
    client_query(path, "cursor", first ? NULL : s->cursor);
    client_query(path, "wait", waits ? "1500ms" : NULL);
}

/* ret_more: there is more already. */
static int fetch(struct cli *c, struct source *s, bool named, bool follow, bool *ret_more)
{
    struct buf path;
    put_request(c, s, named, follow, &path);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    const int rc = ask(c, s, !named && !follow, &path, &doc);
    const bool came = rc == CLI_OK && s->failed == CLI_OK;
    s->over = s->over || (!came && !follow);
    if (came && !s->skipping && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (came && !s->skipping) {
        print_answer(c, s, named, buf_blob(&doc));
    }
    (void)fflush(c->out);
    if (came) {
        mp_find_str(buf_blob(&doc), "cursor", s->cursor, sizeof s->cursor);
        if (strcmp(s->cursor, "0.0") == 0) { /* there is no log yet, so all of it will be new */
            (void)snprintf(s->cursor, sizeof s->cursor, "1.0");
        }
        *ret_more = mp_find_bool(buf_blob(&doc), "more");
        s->skipping = s->skipping && *ret_more;
        s->over = s->over || (s->ended && !*ret_more);
    }
    buf_fini(&path);
    return rc;
}

/* The nodes that run it, or the one that was named. */
static int find_sources(struct cli *c, struct source **ret, size_t *ret_count)
{
    struct buf doc;
    struct mp_reader r;
    const char *wanted = cli_get(c, "node");
    const char *lines = cli_get(c, "lines");
    int rc = util_fetch(c, "/v1/workloads/", c->operands[0], &doc);
    struct blob list = mp_find(buf_blob(&doc), "instances");
    mp_reader_init(&r, list);
    uint32_t n = rc != CLI_OK || list.len == 0 ? 0 : mp_get_array(&r, 4096);
    *ret = xcalloc(n + 1, sizeof **ret);
    *ret_count = 0;
    for (; n > 0; n--) {
        struct source *s = &(*ret)[*ret_count];
        struct blob one = mp_skip(&r);
        if (wanted == NULL || util_is_called(one, wanted)) {
            mp_find_str(one, "node_name", s->node, sizeof s->node);
            s->skipping = lines != NULL && lines[0] != '\0' && lines[strspn(lines, "0")] == '\0';
            buf_init(&s->held, HELD_MAX + 1);
            (*ret_count)++;
        }
    }
    buf_fini(&doc);
    return rc != CLI_OK || *ret_count > 0
               ? rc
               : cli_fail(c, -ERR_NOT_FOUND, "run `rap workload show` to see the workload's nodes",
                          "workload %s is not running %s%s", c->operands[0],
                          wanted == NULL ? "on any node" : "on ", wanted == NULL ? "" : wanted);
}

int cli_run_workload_logs(struct cli *c)
{
    struct source *all;
    size_t count;
    bool follow = cli_get(c, "follow") != NULL;
    int rc = find_sources(c, &all, &count);
    bool more = true, any = true;
    while (rc == CLI_OK && any && (more || follow)) {
        more = any = false;
        for (size_t i = 0; rc == CLI_OK && i < count; i++) {
            bool rest = false;
            if (!all[i].over && clock_mono_ms() >= all[i].again_ms) {
                rc = fetch(c, &all[i], count > 1, follow, &rest);
            }
            more = more || rest;
            any = any || !all[i].over;
        }
        if (rc == CLI_OK && follow && !more && (count > 1 || all[0].failed != CLI_OK)) {
            clock_pause_ms(LOOK_MS);
        }
        if (ferror(c->out) || (c->gone != NULL && *c->gone)) {
            break;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].held.len > 0) {
            print_held(c, &all[i]);
        }
        buf_fini(&all[i].held);
        rc = rc != CLI_OK ? rc : all[i].failed;
    }
    free(all);
    return rc;
}
