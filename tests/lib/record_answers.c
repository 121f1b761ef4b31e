/* With RAP_RECORD=DIR in the environment, the tests of the state write down what they apply and what comes of it:
 * tests/tools/pick_answers makes of it what later versions are held to (authority_answers_test.c). Programs are
 * linked with --wrap=fsm_apply. A line is an entry: story, level before it, index, term, first bytes of the digest after it and of the
 * root of what nodes are told, the entry, and for each command its kind and result, with the [reason] of a refusal. What a test wrote into
 * the state itself is a line, too: story, level, "sql" and the statement. */
#include "lib/record_answers.h"

#include "authority/state/fsm_impl.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int __real_fsm_apply(struct fsm *f, uint64_t index, uint64_t term, struct blob entry,
                     fsm_result_cb cb, void *data, struct errmsg *em);
int __wrap_fsm_apply(struct fsm *f, uint64_t index, uint64_t term, struct blob entry,
                     fsm_result_cb cb, void *data, struct errmsg *em);

/* States whose every entry was seen: not those that were restored. */
static struct state {
    struct fsm *f;
    uint8_t digest[32];
    unsigned story;
} states[8];

static unsigned stories;
static bool applying;

static struct state *state_of(struct fsm *f, const struct fsm_position *at)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        if (at->index != 0 && states[i].f == f &&
            memcmp(states[i].digest, at->digest, sizeof at->digest) == 0) {
            return &states[i];
        }
    }
    if (at->index != 0) {
        return NULL;
    }
    struct state *s = &states[stories++ % ARRAY_SIZE(states)];
    *s = (struct state){.f = f, .story = stories};
    return s;
}

static FILE *open_record(void)
{
    char *path = xasprintf("%s/%d", getenv("RAP_RECORD"), (int)getpid());
    FILE *out = fopen(path, "ae");
    CHECK(out != NULL);
    free(path);
    return out;
}

/* Whatever runs in a transaction is the program's own, and taken back. */
static int note_write(unsigned what, void *data, void *statement, void *text)
{
    const struct state *s = data;
    (void)what;
    (void)text;
    char *sql = applying || sqlite3_stmt_readonly(statement) ||
                        !sqlite3_get_autocommit(sqlite3_db_handle(statement))
                    ? NULL
                    : sqlite3_expanded_sql(statement);
    if (sql != NULL && strncmp(sql, "BEGIN", 5) != 0 && strstr(sql, "fsm_state") == NULL) {
        FILE *out = open_record();
        for (char *p = sql; *p != '\0'; p++) {
            *p = *p == '\n' || *p == '\t' ? ' ' : *p;
        }
        (void)fprintf(out, "%u %u sql %s\n", s->story, fsm_level(s->f), sql);
        CHECK(fclose(out) == 0);
    }
    sqlite3_free(sql);
    return 0;
}

struct told {
    fsm_result_cb cb;
    void *data;
    struct buf text;
};

void record_result(const struct fsm_result *result, struct buf *out)
{
    char reason[ERR_REASON_MAX];
    mp_find_str(result->doc, "reason", reason, sizeof reason);
    buf_addf(out, "\t%llu %d", (unsigned long long)result->kind, result->rc);
    if (result->rc != 0 && reason[0] != '\0') {
        buf_addf(out, " [%s]", reason);
    }
}

static void note(void *data, size_t n, const struct fsm_result *results)
{
    struct told *t = data;
    for (size_t i = 0; i < n; i++) {
        record_result(&results[i], &t->text);
    }
    if (t->cb != NULL) {
        t->cb(t->data, n, results);
    }
}

static void write_line(const struct state *s, const struct fsm_position *at, unsigned level,
                       struct blob entry, struct buf *told)
{
    char hex[65];
    char root[65] = "-";
    uint8_t hash[32];
    struct buf text;
    FILE *out = open_record();
    buf_init(&text, 2 * ENTRY_MAX_BYTES);
    b64url_encode(entry, &text);
    hex_encode(at->digest, 8, hex);
    if (fsm_authority_set(s->f)->known) {
        merkle_root(fsm_tree(s->f), hash);
        hex_encode(hash, 8, root);
    }
    (void)fprintf(out, "%u %u %llu %llu %s/%s %s%s\n", s->story, level,
                  (unsigned long long)at->index, (unsigned long long)at->term, hex, root,
                  buf_cstr(&text), buf_cstr(told));
    CHECK(fclose(out) == 0);
    buf_fini(&text);
}

int __wrap_fsm_apply(struct fsm *f, uint64_t index, uint64_t term, struct blob entry,
                     fsm_result_cb cb, void *data, struct errmsg *em)
{
    if (getenv("RAP_RECORD") == NULL) {
        return __real_fsm_apply(f, index, term, entry, cb, data, em);
    }
    struct told t = {.cb = cb, .data = data};
    struct fsm_position at;
    unsigned level = fsm_level(f);
    fsm_position(f, &at);
    struct state *s = state_of(f, &at);
    buf_init(&t.text, ENTRY_MAX_BYTES);
    applying = true;
    int rc = __real_fsm_apply(f, index, term, entry, note, &t, em);
    applying = false;
    if (rc == 0 && s != NULL) {
        fsm_position(f, &at);
        memcpy(s->digest, at.digest, sizeof at.digest);
        write_line(s, &at, level, entry, &t.text);
        (void)sqlite3_trace_v2(db_handle(f->db), SQLITE_TRACE_STMT, note_write, s);
    }
    buf_fini(&t.text);
    return rc;
}
