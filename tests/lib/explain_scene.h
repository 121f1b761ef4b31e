/* The users, resources and questions that the tests of `rap access explain` share. */
#ifndef RAP_TESTS_EXPLAIN_SCENE_H
#define RAP_TESTS_EXPLAIN_SCENE_H

#include "lib/fsm_request.h"

#include "authority/api/person.h"
#include "authority/nouns/access/explain/explain.h"
#include "authority/state/fsm_impl.h"
#include "base/text.h"
#include "json/json.h"

#include <setjmp.h>

#include <cmocka.h>

#define MUST(method, id, ...) fsm_request_must(&s->w, method, id, __VA_ARGS__)
/* The clock of the fixture starts on Thursday, 2026-05-28, at 20:26 UTC. */
#define OFFICE_HOURS "\"hours\":\"mon-fri 08:00-18:00 +00:00\""
#define FRIDAY_NOON "2026-05-29T12:00:00Z"

/* ana has no role, and is in team devs. olga administers acme, and max is its member. */
struct scene {
    struct fsm_world w;
    struct admin ana, aud, olga, max;
    struct uuid host;
    struct buf answer, checks;
    struct errmsg em;
    char text[1024];
};

struct asking {
    const struct admin *caller; /* NULL: the local socket */
    const char *user, *resource, *account, *at, *refused;
};

static inline void make_resource(struct scene *s, const char *name, const char *protocol,
                                 const char *more)
{
    MUST("resource.create", "", "{\"name\":\"%s\",\"protocol\":\"%s\",\"node\":\"gate7\"%s}", name,
         protocol, more);
}

static inline struct scene *scene_new(void)
{
    struct scene *s = xcalloc(1, sizeof *s);
    fsm_world_init(&s->w);
    fsm_world_raise(&s->w);
    buf_init(&s->answer, 1u << 20);
    buf_init(&s->checks, 1024);
    s->host = fsm_make_node(&s->w, 2, "gate7");
    MUST("organization.set", "acme", "{}");
    MUST("organization.set", "globex", "{}");
    admin_make(&s->w, 1, "ana", "", "", &s->ana);
    admin_make(&s->w, 2, "aud", "auditor", "", &s->aud);
    admin_make(&s->w, 3, "olga", "organization_admin", "acme", &s->olga);
    admin_make(&s->w, 4, "max", "organization_user", "acme", &s->max);
    make_resource(s, "web1", "ssh", "");
    make_resource(s, "shop", "ssh", ",\"organization_id\":\"acme\"");
    MUST("team.create", "", "{\"name\":\"devs\"}");
    MUST("team.add", "devs", "{\"user\":\"ana\"}");
    return s;
}

static inline int setup(void **state)
{
    *state = scene_new();
    return 0;
}

static inline int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    pki_key_free(s->aud.key);
    pki_key_free(s->olga.key);
    pki_key_free(s->max.key);
    buf_fini(&s->answer);
    buf_fini(&s->checks);
    fsm_world_fini(&s->w);
    free(s);
    return 0;
}

static inline void grant(struct scene *s, const char *kind, const char *subject,
                         const char *resource, const char *terms)
{
    s->w.now_ms += 10;
    MUST("grant.create", "", "{\"%s\":\"%s\",\"resource\":\"%s\"%s%s}", kind, subject, resource,
         terms[0] == '\0' ? "" : ",", terms);
}

static inline void run_sql(struct scene *s, const char *sql)
{
    assert_int_equal(db_exec(fsm_db(s->w.fsm), sql, NULL), 0);
}

static inline int try_explain(struct scene *s, struct asking a)
{
    struct buf args;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&args, 4096);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "user", a.user);
    mp_doc_str(&w, &d, "resource", a.resource);
    mp_doc_str(&w, &d, "account", a.account);
    mp_doc_str(&w, &d, "at", a.at);
    mp_doc_str(&w, &d, "refused", a.refused);
    mp_doc_end(&w, &d);
    const struct explain_query query = {
        .device_key = a.caller == NULL ? blob_of(NULL, 0)
                                       : blob_of(a.caller->public_key, PKI_KEY_BYTES),
        .args = buf_blob(&args),
        .checks = buf_blob(&s->checks),
        .now_ms = s->w.now_ms};
    buf_clear(&s->answer);
    s->em = (struct errmsg)ERRMSG_INIT;
    mp_writer_init(&w, &s->answer);
    const int rc = access_explain(s->w.fsm, &query, &w, &s->em);
    buf_fini(&args);
    return rc;
}

static inline const char *field(struct scene *s, const char *key)
{
    mp_find_str(buf_blob(&s->answer), key, s->text, sizeof s->text);
    return s->text;
}

/* The values of a key in the items of a list, separated by |. */
static inline const char *column(struct scene *s, const char *list, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&s->answer), list));
    s->text[0] = '\0';
    for (uint32_t i = 0, count = mp_get_array(&r, 100); i < count; i++) {
        const size_t at = strlen(s->text);
        s->text[at] = '|';
        mp_find_str(mp_skip(&r), key, s->text + at + (i > 0), sizeof s->text - at - 1);
    }
    assert_int_equal(r.err, 0);
    return s->text;
}

#define ASK(...) ((struct asking){__VA_ARGS__})
#define EXPECT(verdict, reason, ...)                              \
    do {                                                          \
        assert_int_equal(try_explain(s, ASK(__VA_ARGS__)), 0);    \
        assert_string_equal(field(s, "verdict"), verdict);        \
        assert_string_equal(field(s, "reason"), reason);          \
    } while (0)
#define EXPECT_COLUMN(list, key, want) assert_string_equal(column(s, list, key), want)

static inline bool mentions(const struct scene *s, const char *text)
{
    return memmem(s->answer.data, s->answer.len, text, strlen(text)) != NULL;
}

/* The outcome must be the same once the resource is deleted. */
static inline void expect_concealed(struct scene *s, struct asking a, const char *resource)
{
    const int rc = try_explain(s, a);
    const struct errmsg em = s->em;
    struct buf before = s->answer;
    buf_init(&s->answer, before.max);
    run_sql(s, "SAVEPOINT concealed");
    assert_int_equal(
        db_run(fsm_select(fsm_db(s->w.fsm), "DELETE FROM organization_resources WHERE name = ?",
                          resource)),
        0);
    assert_int_equal(try_explain(s, a), rc);
    run_sql(s, "ROLLBACK TO concealed; RELEASE concealed");
    assert_string_equal(s->em.text, em.text);
    assert_true(blob_equal(buf_blob(&before), buf_blob(&s->answer)));
    buf_fini(&before);
}

static inline void expect_unchanged_by_the_tenant_filter(struct scene *s)
{
    struct buf filtered, json[2];
    buf_init(&filtered, s->answer.max);
    assert_int_equal(tenant_filter_answer(METHOD(access, explain), buf_blob(&s->answer), &filtered),
                     0);
    for (size_t i = 0; i < 2; i++) {
        buf_init(&json[i], s->answer.max);
        assert_int_equal(
            json_from_doc(buf_blob(i == 0 ? &filtered : &s->answer), JSON_NICE, &json[i]), 0);
    }
    assert_string_equal(buf_cstr(&json[0]), buf_cstr(&json[1]));
    buf_fini(&json[0]);
    buf_fini(&json[1]);
    buf_fini(&filtered);
}

#endif
