/* `rap fault run`: breaks the cluster as a scenario says, with clients in the background, and judges what they were told. */
#include "admin/cli/fault_injection/cli_scenario.h"
#include "admin/cli/cli_util.h"
#include "admin/cli/fault_injection/fault_load.h"

#include "base/clock.h"
#include "base/quantity.h"
#include "base/text_file.h"
#include "wire/messages/fault_msg.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#define SCENARIO_MAX_BYTES 65536
#define LOOK_MS 50
#define LEADER_MS 15000
#define NOTICED_MS 400

struct run {
    struct cli *c;
    const struct scenario *s;
    struct fault_load *load;
    uint64_t began_ms;
    unsigned violations;
    bool broken; /* something was injected */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signum)
{
    (void)signum;
    interrupted = 1;
}

/* One line of progress, with the seconds since the beginning. */
static void say(const struct run *r, const char *mark, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void say(const struct run *r, const char *mark, const char *fmt, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    fprintf(r->c->err, "%6.1f s  %-5s %s\n", (double)(clock_mono_ms() - r->began_ms) / 1000, mark,
            text);
}

static void wait_ms(int64_t ms)
{
    uint64_t end_ms = clock_mono_ms() + (uint64_t)ms;
    while (!interrupted && clock_mono_ms() < end_ms) {
        clock_pause_ms(LOOK_MS);
    }
}

/* --- who is meant --- */

struct voters {
    char names[AUTHORITIES_MAX + 1][NAME_MAX_BYTES + 1]; /* the leader first, this one last */
    size_t count;
    char here[NAME_MAX_BYTES + 1];
    bool leads; /* this one does; otherwise the first */
};

static int look_around(struct cli *c, struct voters *ret)
{
    struct buf doc;
    struct mp_reader r;
    *ret = (struct voters){.count = 0};
    int rc = util_fetch(c, "/v1/status", NULL, &doc);
    mp_find_str(buf_blob(&doc), "node_name", ret->here, sizeof ret->here);
    buf_fini(&doc);
    if (rc != CLI_OK) {
        return rc;
    }
    rc = util_fetch(c, "/v1/authorities", NULL, &doc);
    bool here = false;
    for (int pass = 0; rc == CLI_OK && pass < 2; pass++) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
        for (uint32_t n = mp_get_array(&r, AUTHORITIES_MAX); n > 0 && r.err == 0; n--) {
            struct blob item = mp_skip(&r);
            char name[NAME_MAX_BYTES + 1], status[16];
            bool leader = mp_find_bool(item, "leader");
            mp_find_str(item, "name", name, sizeof name);
            mp_find_str(item, "status", status, sizeof status);
            if (strcmp(status, "voter") != 0 || leader != (pass == 0)) {
                continue;
            }
            if (strcmp(name, ret->here) == 0) {
                here = true;
                ret->leads = leader;
            } else {
                (void)snprintf(ret->names[ret->count++], sizeof ret->names[0], "%s", name);
            }
        }
    }
    buf_fini(&doc);
    if (rc == CLI_OK && !here) {
        return cli_fail(c, -ERR_NOT_AUTHORITY, NULL,
                        "a fault injection scenario must run on an authority's host");
    }
    (void)snprintf(ret->names[ret->count++], sizeof ret->names[0], "%s", ret->here);
    return rc;
}

static void add_name(struct buf *out, const char *name)
{
    buf_addf(out, "%s%s", out->len == 0 ? "" : ",", name);
}

/* Names stay; leader, here, others, minority and all are those of now. */
static void resolve(const struct voters *v, const char *words, struct buf *out)
{
    char text[SCENARIO_WORD_MAX];
    char *rest = text;
    (void)snprintf(text, sizeof text, "%s", words);
    for (char *word; (word = strsep(&rest, ", ")) != NULL;) {
        size_t others = v->count - 1;
        size_t n = strcmp(word, "others") == 0     ? others
                   : strcmp(word, "all") == 0      ? v->count
                   : strcmp(word, "minority") == 0 ? others / 2
                   : strcmp(word, "leader") == 0   ? !v->leads
                                                   : 0;
        if (strcmp(word, "here") == 0 || (strcmp(word, "leader") == 0 && v->leads)) {
            add_name(out, v->here);
        } else if (n > 0) {
            for (size_t i = 0; i < n; i++) {
                add_name(out, v->names[i]);
            }
        } else if (word[0] != '\0') {
            add_name(out, word);
        }
    }
}

/* --- steps --- */

static int post(struct run *r, const char *to, struct util_body *body)
{
    struct buf path, doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, to, NULL, "");
    int rc = client_send(r->c, "POST", &path, util_body_end(body), &doc);
    buf_fini(&path);
    buf_fini(&doc);
    util_body_fini(body);
    return rc;
}

static void put_list(struct util_body *body, const char *key, struct buf *names)
{
    if (names->len > 0) {
        mp_doc_key(&body->w, &body->d, key);
        mp_put_array(&body->w, 1);
        mp_put_str(&body->w, buf_cstr(names));
    }
}

static int inject(struct run *r, const struct scenario_step *s)
{
    struct voters v;
    struct util_body body;
    struct buf nodes, from;
    int rc = look_around(r->c, &v);
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&nodes, 4096);
    buf_init(&from, 4096);
    resolve(&v, s->nodes, &nodes);
    resolve(&v, s->from, &from);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "kind", s->word);
    mp_doc_str(&body.w, &body.d, "for", QUANTITY_API_DURATION(s->lasts));
    mp_doc_str(&body.w, &body.d, "reason", r->s->name);
    put_list(&body, "nodes", &nodes);
    put_list(&body, "from", &from);
    if (s->amount[0] != '\0') {
        mp_doc_str(&body.w, &body.d, "amount", QUANTITY_API_DURATION(s->amount));
    }
    if (s->one_way) {
        mp_doc_bool(&body.w, &body.d, "one_way", true);
    }
    if (s->force) {
        mp_doc_bool(&body.w, &body.d, "force", true);
    }
    rc = post(r, "/v1/faults", &body);
    if (rc == CLI_OK) {
        r->broken = true;
        wait_ms(FAULT_LEAD_MS);
        fault_load_note(r->load, s->word, buf_cstr(&nodes));
        say(r, "", "injected %s on %s for %s", s->word, buf_cstr(&nodes), s->lasts);
    }
    buf_fini(&nodes);
    buf_fini(&from);
    return rc;
}

static int clear(struct run *r)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "reason", r->s->name);
    int rc = post(r, "/v1/faults/clear", &body);
    if (rc == CLI_OK) {
        r->broken = false;
        fault_load_note(r->load, "clear", "all");
        say(r, "", "cleared all faults");
    }
    return rc;
}

/* Hands leadership over until it is where the scenario wants it. */
static int lead(struct run *r, const char *where)
{
    struct voters v;
    uint64_t end_ms = clock_mono_ms() + LEADER_MS;
    int rc;
    while ((rc = look_around(r->c, &v)) == CLI_OK && v.leads != (strcmp(where, "here") == 0)) {
        struct util_body body;
        if (clock_mono_ms() > end_ms || interrupted || v.count < 2) {
            return cli_fail(r->c, -ERR_TIMEOUT,
                            "run `rap authority list` to see which authorities are reachable",
                            "the leadership transfer did not complete");
        }
        util_body_begin(&body);
        mp_doc_str(&body.w, &body.d, "node", v.leads ? v.names[0] : v.here);
        (void)post(r, "/v1/authorities/transfer", &body);
        wait_ms(4L * LOOK_MS);
    }
    return rc;
}

static bool holds(struct run *r, const struct scenario_step *s, uint64_t since_ms, uint64_t *ret_ms)
{
    struct fault_seen seen;
    fault_load_seen(r->load, &seen);
    *ret_ms = clock_mono_ms() - since_ms;
    if (s->expect == EXPECT_REFUSED) {
        return seen.refused_asked_ms >= since_ms && seen.acked_asked_ms < seen.refused_asked_ms;
    }
    *ret_ms = seen.acked_ms > since_ms ? seen.acked_ms - since_ms : *ret_ms;
    return seen.acked_asked_ms >= since_ms;
}

static bool is_kept(struct run *r, const struct scenario_step *s)
{
    struct fault_seen seen;
    uint64_t value = 0;
    fault_load_seen(r->load, &seen);
    int rc = fault_load_read(r->load, (uint32_t)s->ms, &value);
    if (rc != 0) {
        say(r, "FAIL", "cannot read back the acknowledged writes: no authority responds");
    } else if (value < seen.acked) {
        say(r, "FAIL", "v%llu was acknowledged, but the stored value is v%llu",
            (unsigned long long)seen.acked, (unsigned long long)value);
    }
    return rc == 0 && value >= seen.acked;
}

static int open_stream(struct run *r, const struct scenario_step *s)
{
    struct voters v;
    struct buf to;
    int64_t ms = 0;
    int rc = look_around(r->c, &v);
    if (rc == CLI_OK) {
        buf_init(&to, 4096);
        resolve(&v, s->word, &to);
        CHECK(quantity_parse_duration(s->lasts, &ms) == 0); /* looked at by scenario_parse */
        fault_load_stream(r->load, buf_cstr(&to), ms);
        say(r, "", "opened a stream to %s for %s", buf_cstr(&to), s->lasts);
        buf_fini(&to);
    }
    return rc;
}

static bool stream_survives(struct run *r, const struct scenario_step *s)
{
    uint64_t end_ms = clock_mono_ms() + (uint64_t)s->ms;
    char why[200] = "the transfer did not finish in time";
    int rc = -ERR_TIMEOUT;
    while (!fault_load_stream_ended(r->load, &rc, why, sizeof why) && !interrupted &&
           clock_mono_ms() < end_ms) {
        wait_ms(LOOK_MS);
    }
    if (rc != 0) {
        say(r, "FAIL", "the stream failed: %s", why);
    }
    return rc == 0;
}

static void expect(struct run *r, const struct scenario_step *s)
{
    uint64_t since_ms = clock_mono_ms();
    uint64_t took_ms = 0;
    bool ok;
    if (s->expect == EXPECT_KEPT || s->expect == EXPECT_STREAM) {
        ok = (s->expect == EXPECT_KEPT ? is_kept : stream_survives)(r, s);
        took_ms = clock_mono_ms() - since_ms;
    } else {
        while (!(ok = holds(r, s, since_ms, &took_ms)) && !interrupted &&
               took_ms < (uint64_t)s->ms) {
            wait_ms(LOOK_MS);
        }
    }
    r->violations += !ok;
    say(r, ok ? "ok" : "FAIL", "%s%s %.1f s", s->word, ok ? ": after" : ": not within",
        (double)took_ms / 1000);
}

static int do_step(struct run *r, const struct scenario_step *s)
{
    switch (s->kind) {
        case STEP_INJECT:
            return inject(r, s);
        case STEP_CLEAR:
            return clear(r);
        case STEP_WAIT:
            wait_ms(s->ms);
            return CLI_OK;
        case STEP_LEADER:
            return lead(r, s->word);
        case STEP_STREAM:
            return open_stream(r, s);
        case STEP_EXPECT:
            expect(r, s);
            return CLI_OK;
    }
    return CLI_OK;
}

/* --- the whole --- */

static void put_verdict(struct run *r, const struct fault_seen *seen, const char *history)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    /* Clients that never waited nor were refused have shown nothing. */
    bool bit = seen->failed + seen->unknown > 0 || seen->gap_ms >= NOTICED_MS;
    buf_init(&doc, 8192);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "scenario", r->s->name);
    mp_doc_str(&w, &d, "verdict", r->violations == 0 ? "held" : "violated");
    mp_doc_int(&w, &d, "violations", r->violations);
    mp_doc_int(&w, &d, "operations", (int64_t)(seen->ok + seen->failed + seen->unknown));
    mp_doc_int(&w, &d, "acknowledged", (int64_t)seen->ok);
    mp_doc_int(&w, &d, "refused", (int64_t)seen->failed);
    mp_doc_int(&w, &d, "unknown", (int64_t)seen->unknown);
    mp_doc_int(&w, &d, "longest_gap_ms", (int64_t)seen->gap_ms);
    mp_doc_bool(&w, &d, "noticed", bit);
    mp_doc_str(&w, &d, "history", history);
    mp_doc_end(&w, &d);
    out_doc(r->c, buf_blob(&doc));
    if (!bit) {
        cli_note(r->c, "no client was affected, so this run says little about the injected faults");
    }
    buf_fini(&doc);
}

static int play(struct run *r, const char *history)
{
    struct fault_seen seen;
    int rc = CLI_OK;
    r->began_ms = clock_mono_ms();
    say(r, "", "scenario %s: %zu steps, with background clients", r->s->name, r->s->count);
    for (size_t i = 0; rc == CLI_OK && !interrupted && i < r->s->count; i++) {
        rc = do_step(r, &r->s->steps[i]);
    }
    if (r->broken && (rc != CLI_OK || interrupted || r->violations > 0)) {
        (void)clear(r); /* whatever it was that did not go as planned */
    }
    fault_load_seen(r->load, &seen);
    fault_load_stop(r->load);
    if (rc != CLI_OK || interrupted) {
        return rc != CLI_OK ? rc : CLI_FAILED;
    }
    put_verdict(r, &seen, history);
    return r->violations == 0 ? CLI_OK : CLI_FAILED;
}

int cli_run_fault_run(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    struct scenario *s = xcalloc(1, sizeof *s);
    const char *path = cli_get(c, "out");
    struct voters v;
    int err = text_file_read(c->operands[0], SCENARIO_MAX_BYTES, &text, &em);
    err = err != 0 ? err : scenario_parse(c->operands[0], buf_blob(&text), s, &em);
    buf_fini(&text);
    int rc = err != 0
                 ? cli_fail(c, err,
                            err == -ERR_NOT_FOUND
                                ? NULL
                                : "see docs/operate/fault-injection.md for the scenario format",
                            "%s", em.text)
                 : look_around(c, &v);
    FILE *out = rc != CLI_OK ? NULL : fopen(path == NULL ? "/dev/null" : path, "we");
    if (rc == CLI_OK && out == NULL) {
        rc = cli_fail(c, -ERR_IO, "specify another file with --out", "%s: %s", path,
                      strerror(errno));
    }
    if (rc == CLI_OK) {
        struct run r = {.c = c, .s = s, .load = fault_load_start(c, out)};
        (void)signal(SIGINT, on_interrupt);
        (void)signal(SIGTERM, on_interrupt);
        rc = play(&r, path);
    }
    if (out != NULL) {
        (void)fclose(out);
    }
    free(s);
    return rc;
}
