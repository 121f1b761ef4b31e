/* What released versions answered, they answer still: texts and results of refusals are rows, so a replica that says
 * something else differs from its group. Each file has entries as the tests of a release had them applied, with what came of
 * each command, the digest of all rows and, where authorities sign it, the root of what nodes are told. What fails here counts from
 * the next level on (fsm_level). How a release is recorded: tests/tools/pick_answers. */
#include "authority/state/fsm_impl.h"
#include "base/file.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define FILE_MAX_BYTES (4u << 20)

struct reader {
    const char *file;
    unsigned line;
    struct fsm *fsm;
    char *told; /* what the release answered, a command after the other */
};

static void check_answers(void *data, size_t n, const struct fsm_result *results)
{
    struct reader *r = data;
    for (size_t i = 0; i < n; i++) {
        char text[256] = "";
        char *told = strsep(&r->told, "\t");
        char *end = NULL;
        assert_non_null(told);
        unsigned long long kind = strtoull(told, &end, 10);
        long rc = strtol(end, &end, 10);
        end += *end == ' ';
        if (results[i].rc != 0) {
            mp_find_str(results[i].doc, "detail", text, sizeof text);
        }
        for (char *p = text; *p != '\0'; p++) {
            *p = *p < ' ' || *p > '~' ? '?' : *p;
        }
        if (results[i].rc != rc || strcmp(text, end) != 0) {
            fail_msg("%s:%u: command %llu: the release answered %ld \"%s\", this build %d \"%s\"",
                     r->file, r->line, kind, rc, end, results[i].rc, text);
        }
    }
    assert_null(r->told);
}

/* "-": nobody signs yet. */
static void check_root(const struct reader *r, const char *told)
{
    char root[65] = "-";
    uint8_t hash[PKI_HASH_BYTES];
    if (fsm_authority_set(r->fsm)->known) {
        merkle_root(fsm_tree(r->fsm), hash);
        hex_encode(hash, 8, root);
    }
    if (strncmp(told, root, strlen(root)) != 0) {
        fail_msg("%s:%u: the rows are the same, but nodes are told something else", r->file,
                 r->line);
    }
}

/* What a test of the release wrote itself. */
static void write_rows(const struct reader *r, const char *sql)
{
    struct errmsg em = ERRMSG_INIT;
    if (db_exec(fsm_db(r->fsm), sql, &em) != 0 || fsm_witness_load(r->fsm) != 0) {
        fail_msg("%s:%u: %s", r->file, r->line, em.text);
    }
}

/* INDEX TERM DIGEST[/ROOT] ENTRY, then the answers. */
static void check_entry(struct reader *r, char *line)
{
    struct errmsg em = ERRMSG_INIT;
    struct fsm_position at;
    struct buf entry;
    char digest[17];
    char *end = NULL;
    char *first = strsep(&line, "\t");
    unsigned long long index = strtoull(first, &end, 10);
    unsigned long long term = strtoull(end, &end, 10);
    r->told = line;
    char *bytes = strchr(end + 1, ' ') + 1;
    buf_init(&entry, ENTRY_MAX_BYTES);
    assert_int_equal(b64url_decode(bytes, strlen(bytes), &entry), 0);
    if (fsm_apply(r->fsm, index, term, buf_blob(&entry), check_answers, r, &em) != 0) {
        fail_msg("%s:%u: it does not apply: %s", r->file, r->line, em.text);
    }
    fsm_position(r->fsm, &at);
    hex_encode(at.digest, 8, digest);
    if (strncmp(digest, end + 1, 16) != 0) {
        fail_msg("%s:%u: the answers are the same, but not the rows", r->file, r->line);
    }
    if (end[17] == '/') {
        check_root(r, end + 18);
    }
    buf_fini(&entry);
}

static void check_release(const char *version)
{
    struct reader r = {.line = 0};
    struct errmsg em = ERRMSG_INIT;
    struct buf all;
    char *path = xasprintf("%s/tests/golden/answers_%s.txt", RAP_SOURCE_DIR, version);
    buf_init(&all, FILE_MAX_BYTES);
    r.file = path;
    assert_int_equal(file_read(path, &all, NULL), 0);
    (void)buf_cstr(&all);
    char *at = (char *)all.data;
    for (char *line; (line = strsep(&at, "\n")) != NULL && *line != '\0';) {
        r.line++;
        if (strncmp(line, "sql ", 4) == 0) {
            write_rows(&r, line + 4);
            continue;
        }
        if (strcmp(line, "story") != 0) {
            check_entry(&r, line);
            continue;
        }
        fsm_free(r.fsm);
        assert_int_equal(fsm_new(&r.fsm, &em), 0);
    }
    assert_true(r.line > 1000);
    fsm_free(r.fsm);
    buf_fini(&all);
    free(path);
}

static void test_a_cluster_of_9e0db4a_gets_the_same_answers(void **state)
{
    (void)state;
    check_release("9e0db4a");
}

static void test_a_cluster_of_abb2254_gets_the_same_answers(void **state)
{
    (void)state;
    check_release("abb2254");
}

static void test_a_cluster_of_c5a8116a_gets_the_same_answers(void **state)
{
    (void)state;
    check_release("c5a8116a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cluster_of_9e0db4a_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_abb2254_gets_the_same_answers),
        cmocka_unit_test(test_a_cluster_of_c5a8116a_gets_the_same_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
