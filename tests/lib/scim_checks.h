/* The fixture of the SCIM tests, and what an administrator sees of it. */
#ifndef TESTS_LIB_SCIM_CHECKS_H
#define TESTS_LIB_SCIM_CHECKS_H

#include "lib/scim_scene.h"

#include "authority/maintenance/alerts.h"
#include "authority/nouns/access/explain/explain.h"

#define FRESH_TOKEN (&(struct says){.head = NULL})
#define OLD_TOKEN (&(struct says){.age_ms = MINUTE})
#define ENTRA_TOKEN (&(struct says){.more = ",\"oid\":\"object-1\",\"groups\":[\"/dev\"]"})

static inline int setup_company(void **state)
{
    struct company *c = xmalloc(sizeof *c);
    assert_int_equal(fsm_setup(state), 0);
    scim_scene_begin(c, *state);
    *state = c;
    return 0;
}

static inline int teardown_company(void **state)
{
    struct company *c = *state;
    *state = c->w;
    end(c);
    free(c);
    return fsm_teardown(state);
}

#define SCIM_TEST(name) cmocka_unit_test_setup_teardown(name, setup_company, teardown_company)

/* Leaves the document in w->doc. */
static inline struct blob show(struct company *c, const char *kind, const char *name)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    buf_clear(&c->w->doc);
    mp_writer_init(&w, &c->w->doc);
    assert_int_equal(query_run(c->w->fsm, kind, &(struct query_args){.id = name}, &w, &em), 0);
    return buf_blob(&c->w->doc);
}

static inline const char *explain_denial(struct company *c, const char *login)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    struct mp_doc d;
    struct buf args;
    buf_init(&args, 256);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "user", login);
    mp_doc_str(&w, &d, "resource", "db");
    mp_doc_end(&w, &d);
    const struct explain_query query = {.args = buf_blob(&args), .now_ms = c->w->now_ms};
    buf_clear(&c->w->doc);
    mp_writer_init(&w, &c->w->doc);
    assert_int_equal(access_explain(c->w->fsm, &query, &w, &em), 0);
    buf_fini(&args);
    return fsm_doc_text(c->w, "detail");
}

static inline void expect_list(struct blob doc, const char *key, const char *only)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    assert_int_equal(mp_get_array(&r, UINT32_MAX), only != NULL);
    assert_true(only == NULL || blob_equal(mp_get_str(&r, SIZE_MAX), blob_str(only)));
}

static inline void expect_alert(struct company *c, const char *kind)
{
    struct findings *f = xcalloc(1, sizeof *f);
    alert_find_scim(c->w->fsm, c->w->now_ms, f);
    assert_int_equal(f->count, kind != NULL);
    assert_string_equal(f->all[0].kind, kind == NULL ? "" : kind);
    free(f);
}

#endif
