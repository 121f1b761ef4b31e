/* Every method for every role: who may what, as tests/golden/rights.txt has it for people to read. A row that changes there is a
 * right that somebody gets or loses. confirmed.txt has what a person with a factor confirms. */
#include "authority/api/person.h"
#include "authority/state/step_up.h"
#include "base/file.h"
#include "wire/cmd.h"
#include "wire/right.h"

#include <setjmp.h>

#include <cmocka.h>

static void write_row(struct buf *out, const struct method *r)
{
    bool reads;
    enum method_right needed = method_right_of(r, &reads);
    buf_addf(out, "%-24s%s", r->name, reads ? " reads" : "");
    for (unsigned role = 0; role < RIGHT_SELF; role++) {
        if (right_allows((enum method_right)role, needed, reads)) {
            buf_addf(out, " %s", method_right_name((enum method_right)role));
        }
    }
    buf_add_str(out, "\n");
}

static void check_golden(const char *name, struct buf *now)
{
    char path[512];
    struct errmsg em = ERRMSG_INIT;
    struct buf golden;
    (void)snprintf(path, sizeof path, RAP_SOURCE_DIR "/tests/golden/%s", name);
    buf_init(&golden, 1u << 20);
    if (getenv("RAP_GOLDEN_WRITE") != NULL) {
        assert_int_equal(file_write_atomic(path, buf_blob(now), 0644, &em), 0);
    }
    assert_int_equal(file_read(path, &golden, &em), 0);
    assert_string_equal(buf_cstr(now), buf_cstr(&golden));
    buf_fini(&golden);
    buf_fini(now);
}

static void test_roles_may_what_is_written(void **state)
{
    struct buf now;
    (void)state;
    buf_init(&now, 1u << 20);
    for (const struct method *r = methods; r->name != NULL; r++) {
        write_row(&now, r);
    }
    check_golden("rights.txt", &now);
}

/* A command that people ask for is in the file with or without the word: none is forgotten unseen. */
static void test_people_confirm_what_is_written(void **state)
{
    struct buf now;
    (void)state;
    buf_init(&now, 1u << 20);
    for (uint64_t kind = 0; kind <= CMD_KIND_MAX; kind++) {
        if ((cmd_kind_who(kind) & CMD_BY_ADMIN) != 0) {
            buf_addf(&now, "%s%s\n", cmd_kind_name(kind),
                     step_up_applies_to_kind(fsm_levels(), kind) ? " confirmed" : "");
        } else {
            assert_false(step_up_applies_to_kind(fsm_levels(), kind));
        }
    }
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (method_action_needs_step_up(m)) {
            buf_addf(&now, "%s confirmed\n", m->name);
        }
    }
    check_golden("confirmed.txt", &now);
}

/* What a member of an answer comes out as when it goes to people of one organization. */
static bool is_told(const struct method *m, const char *key, size_t len)
{
    struct buf doc, out;
    struct mp_writer w;
    char name[64];
    buf_init(&doc, 256);
    buf_init(&out, 256);
    mp_writer_init(&w, &doc);
    mp_put_map(&w, 2);
    mp_put_strn(&w, key, len);
    mp_put_str(&w, "x");
    mp_put_str(&w, "subject_name"); /* subject_id is visible only beside it */
    mp_put_str(&w, "x");
    assert_int_equal(tenant_filter_answer(m, buf_blob(&doc), &out), 0);
    (void)snprintf(name, sizeof name, "%.*s", (int)len, key);
    const bool told = mp_find(buf_blob(&out), name).len > 1;
    buf_fini(&doc);
    buf_fini(&out);
    return told;
}

/* These methods describe the caller's own login. The node answers them itself, without the filter. */
static bool is_answered_locally(const struct method *m)
{
    static const struct method *const local[] = {
        METHOD(live, show),
        METHOD(ready, show),
#define HERE(noun, verb, ...) METHOD(noun, verb),
#include "wire/method_rows.h"
    };
    for (size_t i = 0; i < ARRAY_SIZE(local); i++) {
        if (local[i] == m) {
            assert_int_equal(m->right, RIGHT_SELF);
            return true;
        }
    }
    return false;
}

/* Every method is checked, including those that have no list of fields yet. */
static void test_an_unlisted_field_is_hidden_from_tenants(void **state)
{
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        assert_false(is_told(m, "new_field", strlen("new_field")));
    }
}

/* A new member of an answer is told to nobody in an organization unseen: it changes this file. */
static void test_organizations_are_told_what_is_written(void **state)
{
    struct buf now;
    (void)state;
    buf_init(&now, 1u << 20);
    for (const struct method *r = methods; r->name != NULL; r++) {
        bool reads;
        const enum method_right needed = method_right_of(r, &reads);
        if (!right_allows(RIGHT_ORGANIZATION_ADMIN, needed, reads) || is_answered_locally(r)) {
            continue;
        }
        buf_addf(&now, "%s", r->name);
        for (const struct method_col *c = method_answer(r); c != NULL && c->key != NULL; c++) {
            for (const char *key = c->key; *key != '\0'; key += strspn(key, " |")) {
                const size_t len = strcspn(key, " |");
                buf_addf(&now, " %s%.*s", is_told(r, key, len) ? "" : "-", (int)len, key);
                key += len;
            }
        }
        buf_add_str(&now, "\n");
    }
    check_golden("told_in_organizations.txt", &now);
}

static void test_no_role_changes_more_than_its_own(void **state)
{
    (void)state;
    for (const struct method *r = methods; r->name != NULL; r++) {
        bool reads;
        enum method_right needed = r->right == RIGHT_SELF ? RIGHT_SELF : method_right_of(r, &reads);
        if (r->right == RIGHT_SELF || needed == RIGHT_SELF) {
            continue;
        }
        /* A preview runs on the leader, but only on a copy of the state. */
        const bool previews = r == METHOD(policy, upload) || r == METHOD(policy, preview);
        bool changes = r->kind == METHOD_CHANGE || (r->kind == METHOD_ACTION && !previews);
        assert_true(right_allows(RIGHT_OWNER, needed, reads));
        assert_int_equal(right_allows(RIGHT_ORGANIZATION_USER, needed, reads),
                         r == METHOD(organization, panel));
        if (changes && (reads || right_allows(RIGHT_AUDITOR, needed, reads))) {
            fail_msg("an auditor changes something by %s", r->name);
        }
    }
    /* Nobody gives what they have not: what a role covers is never more than itself. */
    for (unsigned a = 0; a < RIGHT_SELF; a++) {
        for (unsigned b = 0; b < RIGHT_SELF; b++) {
            bool both = right_covers((enum method_right)a, (enum method_right)b) &&
                        right_covers((enum method_right)b, (enum method_right)a);
            assert_int_equal(both, a == b);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_roles_may_what_is_written),
        cmocka_unit_test(test_people_confirm_what_is_written),
        cmocka_unit_test(test_organizations_are_told_what_is_written),
        cmocka_unit_test(test_an_unlisted_field_is_hidden_from_tenants),
        cmocka_unit_test(test_no_role_changes_more_than_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
