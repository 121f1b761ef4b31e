/* Replays recorded logs and expects the recorded result codes, reasons, state digests and configuration roots. A replica
 * that computes anything else would diverge from its group, so a change that fails here needs the next schema level.
 *
 * Every text that users see is garbled during the replay (decision 0100). The program is linked with --wrap for the
 * functions that produce such texts.
 *
 * tests/tools/pick_answers records the file of a release. RAP_GOLDEN_WRITE=1 rewrites the results and digests of
 * answers_unreleased.txt, and of no other file.
 *
 * Each story runs all migrations, which is slow under the sanitizers. The short form replays one story in three. */
#include "authority/state/fsm_impl.h"
#include "base/file.h"
#include "base/text.h"
#include "lib/record_answers.h"
#include "lib/test_size.h"
#include "wire/right.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define FILE_MAX_BYTES (8u << 20)
#define GARBLED "garbled"
#define SHORT_FORM_STRIDE 3

/* --- garbled texts --- */

enum source { REFUSAL, WARNING, ERRMSG_SET, ERRMSG_WRAP, ERROR_TABLE, ROLE_LIST, SOURCES };

static bool garbling = true;
static unsigned garbled_count[SOURCES];

struct fsm_ctx *__real_fsm_refuse_text(struct fsm_ctx *x, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct fsm_ctx *__wrap_fsm_refuse_text(struct fsm_ctx *x, const char *fmt, ...) PRINTF_LIKE(2, 3);
void __real_fsm_warning_text(char *out, size_t size, const char *fmt, ...) PRINTF_LIKE(3, 4);
void __wrap_fsm_warning_text(char *out, size_t size, const char *fmt, ...) PRINTF_LIKE(3, 4);
struct errmsg *__real_errmsg_set_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *__wrap_errmsg_set_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *__real_errmsg_wrap_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *__wrap_errmsg_wrap_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
const char *__real_err_text(int rc);
const char *__wrap_err_text(int rc);
void __real_right_givers(enum method_right needed, char *out, size_t size);
void __wrap_right_givers(enum method_right needed, char *out, size_t size);

static bool garbles(enum source source)
{
    garbled_count[source] += garbling;
    return garbling;
}

static const char *text_of(enum source source, const char *fmt, va_list ap) PRINTF_LIKE(2, 0);

/* Valid until the next call. */
static const char *text_of(enum source source, const char *fmt, va_list ap)
{
    static char text[1024];
    (void)vsnprintf(text, sizeof text, fmt, ap);
    return garbles(source) ? GARBLED : text;
}

struct fsm_ctx *__wrap_fsm_refuse_text(struct fsm_ctx *x, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    x = __real_fsm_refuse_text(x, "%s", text_of(REFUSAL, fmt, ap));
    va_end(ap);
    return x;
}

void __wrap_fsm_warning_text(char *out, size_t size, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    __real_fsm_warning_text(out, size, "%s", text_of(WARNING, fmt, ap));
    va_end(ap);
}

struct errmsg *__wrap_errmsg_set_text(struct errmsg *em, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    em = __real_errmsg_set_text(em, "%s", text_of(ERRMSG_SET, fmt, ap));
    va_end(ap);
    return em;
}

struct errmsg *__wrap_errmsg_wrap_text(struct errmsg *em, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    em = __real_errmsg_wrap_text(em, "%s", text_of(ERRMSG_WRAP, fmt, ap));
    va_end(ap);
    return em;
}

const char *__wrap_err_text(int rc)
{
    return garbles(ERROR_TABLE) ? GARBLED : __real_err_text(rc);
}

void __wrap_right_givers(enum method_right needed, char *out, size_t size)
{
    __real_right_givers(needed, out, size);
    if (garbles(ROLE_LIST)) {
        (void)snprintf(out, size, GARBLED);
    }
}

/* --- replay --- */

struct reader {
    const char *file;
    unsigned line;
    struct fsm *fsm;
    char *told;            /* the recorded results of the entry, separated by tabs */
    struct buf results;    /* this build's, in the same format */
    struct buf *rewritten; /* not NULL: the file is recorded again instead of checked */
    unsigned
        old_refusals; /* answered with the current text while the state stored the frozen one */
    unsigned new_refusals; /* from level 30 on */
};

/* Releases up to level 29 recorded the text of a refusal, which the digest covers. Later files have [reason]. */
static void check_result(struct reader *r, const struct fsm_result *result)
{
    char reason[ERR_REASON_MAX], text[sizeof GARBLED + 1];
    char *told = strsep(&r->told, "\t");
    char *end = NULL;
    assert_non_null(told);
    unsigned long long kind = strtoull(told, &end, 10);
    long rc = strtol(end, &end, 10);
    end += *end == ' ';
    mp_find_str(result->doc, "reason", reason, sizeof reason);
    mp_find_str(result->doc, "detail", text, sizeof text);
    const size_t len = strlen(reason);
    if (result->rc != rc ||
        (*end == '[' && (strncmp(end + 1, reason, len) != 0 || end[1 + len] != ']'))) {
        fail_msg("%s:%u: command %llu: recorded %ld \"%s\", this build %d [%s]", r->file, r->line,
                 kind, rc, end, result->rc, reason);
    }
    if (rc != 0 && len > 0) {
        assert_string_equal(text, GARBLED);
        *(fsm_level(r->fsm) < LEVEL_30 ? &r->old_refusals : &r->new_refusals) += 1;
    }
}

static void on_results(void *data, size_t n, const struct fsm_result *results)
{
    struct reader *r = data;
    for (size_t i = 0; i < n; i++) {
        record_result(&results[i], &r->results);
        if (r->rewritten == NULL) {
            check_result(r, &results[i]);
        }
    }
}

/* "-": nobody signs yet. */
static void format_root(struct fsm *f, char root[17])
{
    uint8_t hash[PKI_HASH_BYTES];
    (void)snprintf(root, 17, "-");
    if (fsm_authority_set(f)->known) {
        merkle_root(fsm_tree(f), hash);
        hex_encode(hash, 8, root);
    }
}

/* What a test of the release wrote itself. */
static void write_rows(const struct reader *r, const char *sql)
{
    struct errmsg em = ERRMSG_INIT;
    if (db_exec(fsm_db(r->fsm), sql, &em) != 0 || fsm_witness_load(r->fsm) != 0) {
        fail_msg("%s:%u: %s", r->file, r->line, db_errmsg(fsm_db(r->fsm)));
    }
}

/* INDEX TERM DIGEST[/ROOT] ENTRY, then the results. */
static void replay_entry(struct reader *r, char *line)
{
    struct errmsg em = ERRMSG_INIT;
    struct fsm_position at;
    struct buf entry;
    char digest[17], root[17];
    char *end = NULL;
    char *first = strsep(&line, "\t");
    unsigned long long index = strtoull(first, &end, 10);
    unsigned long long term = strtoull(end, &end, 10);
    char *bytes = strchr(end + 1, ' ') + 1;
    r->told = line;
    buf_clear(&r->results);
    buf_init(&entry, ENTRY_MAX_BYTES);
    assert_int_equal(b64url_decode(bytes, strlen(bytes), &entry), 0);
    int rc = fsm_apply(r->fsm, index, term, buf_blob(&entry), on_results, r, &em);
    buf_fini(&entry);
    if (rc != 0) {
        fail_msg("%s:%u: the entry cannot be applied: %s: %s", r->file, r->line, err_slug(rc),
                 em.text);
    }
    fsm_position(r->fsm, &at);
    hex_encode(at.digest, 8, digest);
    format_root(r->fsm, root);
    if (r->rewritten != NULL) {
        buf_addf(r->rewritten, "%llu %llu %s/%s %s%s\n", index, term, digest, root, bytes,
                 buf_cstr(&r->results));
        return;
    }
    assert_null(r->told);
    if (strncmp(digest, end + 1, 16) != 0) {
        fail_msg("%s:%u: the results are the same (%s), but the rows differ", r->file, r->line,
                 buf_cstr(&r->results));
    }
    if (end[17] == '/' && strncmp(end + 18, root, strlen(root)) != 0) {
        fail_msg("%s:%u: the rows are the same, but the node configurations differ", r->file,
                 r->line);
    }
}

static void replay(struct reader *r)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf all;
    buf_init(&all, FILE_MAX_BYTES);
    buf_init(&r->results, ENTRY_MAX_BYTES);
    assert_int_equal(file_read(r->file, &all, NULL), 0);
    (void)buf_cstr(&all);
    char *at = (char *)all.data;
    const unsigned stride = test_full_size() || r->rewritten != NULL ? 1 : SHORT_FORM_STRIDE;
    unsigned story = 0;
    for (char *line; (line = strsep(&at, "\n")) != NULL && *line != '\0';) {
        r->line++;
        story += strcmp(line, "story") == 0;
        if (story % stride != 0) {
            continue;
        }
        if (strncmp(line, "sql ", 4) == 0) {
            write_rows(r, line + 4);
        } else if (strcmp(line, "story") == 0) {
            fsm_free(r->fsm);
            assert_int_equal(fsm_new(&r->fsm, &em), 0);
        } else {
            replay_entry(r, line);
            continue;
        }
        if (r->rewritten != NULL) {
            buf_addf(r->rewritten, "%s\n", line);
        }
    }
    assert_true(r->line > 1000);
    fsm_free(r->fsm);
    buf_fini(&r->results);
    buf_fini(&all);
}

#define GOLDEN(version) RAP_SOURCE_DIR "/tests/golden/answers_" version ".txt"

static void check_release(const char *file)
{
    struct reader r = {.file = file};
    replay(&r);
    assert_true(r.old_refusals > 100);
}

static void test_a_cluster_of_9e0db4a_gets_the_same_answers(void **state)
{
    (void)state;
    check_release(GOLDEN("9e0db4a"));
}

static void test_a_cluster_of_abb2254_gets_the_same_answers(void **state)
{
    (void)state;
    check_release(GOLDEN("abb2254"));
}

static void test_a_cluster_of_c5a8116a_gets_the_same_answers(void **state)
{
    (void)state;
    memset(garbled_count, 0, sizeof garbled_count);
    check_release(GOLDEN("c5a8116a"));
    /* Some sources occur in a single story, which the short form may skip. */
    for (int source = 0; test_full_size() && source < SOURCES; source++) {
        if (garbled_count[source] == 0) {
            fail_msg("no text of source %d was garbled: is its function still wrapped?", source);
        }
    }
}

/* This file has only clusters at level 30, which store the reason of a refusal. */
static void test_a_cluster_of_87c776b1_gets_the_same_answers(void **state)
{
    struct reader r = {.file = GOLDEN("87c776b1")};
    (void)state;
    replay(&r);
    assert_true(r.new_refusals > 100);
}

/* This file has only clusters that reach level 31. One story ends where its test wrote rows that the release cannot replay. */
static void test_a_cluster_of_76be9ee4_gets_the_same_answers(void **state)
{
    struct reader r = {.file = GOLDEN("76be9ee4")};
    (void)state;
    replay(&r);
    assert_true(r.new_refusals > 100);
}

/* This file has only clusters that reach level 32. Some stories end where their tests wrote rows that the release cannot replay. */
static void test_a_cluster_of_81deef378_gets_the_same_answers(void **state)
{
    struct reader r = {.file = GOLDEN("81deef378")};
    (void)state;
    replay(&r);
    assert_true(r.new_refusals > 100);
}

/* Records with the real texts, so that the garbled replay fails if one of them reaches the state. */
static void record_again(const char *file)
{
    struct buf out;
    buf_init(&out, FILE_MAX_BYTES);
    garbling = false;
    replay(&(struct reader){.file = file, .rewritten = &out});
    garbling = true;
    assert_int_equal(out.err, 0);
    assert_int_equal(file_write_atomic(file, buf_blob(&out), 0644, NULL), 0);
    buf_fini(&out);
}

/* After an intended change of the unreleased level, run this program with RAP_GOLDEN_WRITE=1. */
static void test_the_unreleased_level_gets_the_recorded_answers(void **state)
{
    struct reader r = {.file = GOLDEN("unreleased")};
    (void)state;
    if (getenv("RAP_GOLDEN_WRITE") != NULL) {
        record_again(r.file);
    }
    replay(&r);
    assert_true(r.new_refusals > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cluster_of_9e0db4a_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_abb2254_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_c5a8116a_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_87c776b1_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_76be9ee4_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_81deef378_gets_the_same_answers),
        cmocka_unit_test(test_the_unreleased_level_gets_the_recorded_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
