/* Sorted lists: every sort key, cursors, filters, totals and the status of resources. */
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"

#include "authority/nouns/access/resource_list.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/network/vpn.h"
#include "authority/state/tenant_view.h"
#include "base/natural.h"
#include "base/rng.h"
#include "base/text.h"

#include <setjmp.h>

#include <cmocka.h>

#define ROWS_MAX 400
#define NAMES 30

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct prng rng;
    unsigned made;
    struct buf page;
    struct errmsg em;
    char cursor[QUERY_CURSOR_MAX];
    char text[2048];
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    buf_init(&s->page, 4u << 20);
    prng_seed(&s->rng, 66);
    *state = s;
    fsm_world_raise(s->w);
    (void)fsm_make_node(s->w, 1, "host");
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    const int rc = fsm_signed_teardown(&s->signed_state);
    buf_fini(&s->page);
    free(s);
    return rc;
}

static PRINTF_LIKE(2, 3) void execute(struct scene *s, const char *format, ...)
{
    char sql[512];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(sql, sizeof sql, format, ap);
    va_end(ap);
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, &s->em), 0);
}

/* JSON with single quotes. */
static PRINTF_LIKE(4, 5) void must(struct scene *s, const char *method, const char *id,
                                   const char *format, ...)
{
    char json[512];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(json, sizeof json, format, ap);
    va_end(ap);
    for (char *c = json; *c != '\0'; c++) {
        *c = (char)(*c == '\'' ? '"' : *c);
    }
    fsm_request_must(s->w, method, id, "%s", json);
}

/* Replaces s->page and s->cursor. */
static int read_page(struct scene *s, const char *kind, struct query_args args)
{
    struct mp_writer w;
    buf_clear(&s->page);
    mp_writer_init(&w, &s->page);
    args.now_ms = s->w->now_ms;
    const struct rows *live = strcmp(kind, "vpns") == 0        ? &rows_vpns
                              : strcmp(kind, "workloads") == 0 ? &rows_workloads
                                                               : NULL;
    const int rc = live != NULL ? query_rows(s->w->fsm, live, &args, &w, &s->em)
                                : query_run(s->w->fsm, kind, &args, &w, &s->em);
    mp_find_str(buf_blob(&s->page), "next_cursor", s->cursor, sizeof s->cursor);
    return rc;
}

static uint32_t page_rows(struct scene *s, struct blob ret[ROWS_MAX])
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&s->page), "items"));
    const uint32_t count = mp_get_array(&r, ROWS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        ret[i] = mp_skip(&r);
    }
    assert_int_equal(r.err, 0);
    return count;
}

/* One field of each row of a page, separated by spaces. */
static const char *column(struct scene *s, const char *kind, const char *field,
                          struct query_args args)
{
    struct blob rows[ROWS_MAX];
    size_t len = 0;
    assert_int_equal(read_page(s, kind, args), 0);
    s->text[0] = '\0';
    for (uint32_t i = 0, count = page_rows(s, rows); i < count; i++) {
        char value[128];
        mp_find_str(rows[i], field, value, sizeof value);
        len += (size_t)snprintf(s->text + len, sizeof s->text - len, i == 0 ? "%s" : " %s", value);
    }
    return s->text;
}

#define LISTED(kind, field, ...) column(s, kind, field, (struct query_args){__VA_ARGS__})
#define REFUSED(kind, rc, words, ...)                                              \
    do {                                                                           \
        assert_int_equal(read_page(s, kind, (struct query_args){__VA_ARGS__}), rc); \
        assert_non_null(strstr(s->em.text, words));                                \
    } while (0)

/* --- every list, key and direction --- */

/* Many names differ only in leading zeros, and some are as long as a name can be. */
static void new_name(struct scene *s, char ret[NAME_MAX_BYTES + 1])
{
    static const char *const stems[] = {"web", "db-",
                                        "a1b2c3d4e5f6g7h8i9j0k1l2m3n4o5p6q7r8s9t0u1v2w3x4y5z6a7b"};
    const unsigned n = s->made++;
    (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s%.*s%u", stems[n / 2 % 3], (int)(n % 2), "0",
                   n / 6 * 7919 % 10007);
}

static void add_object(struct scene *s, const char *kind)
{
    char name[NAME_MAX_BYTES + 1];
    struct admin user;
    const unsigned pick = (unsigned)prng_below(&s->rng, 12);
    new_name(s, name);
    s->w->now_ms += pick % 2;
    if (strcmp(kind, "nodes") == 0 || strcmp(kind, "roles") == 0) {
        (void)fsm_make_node(s->w, 10 + s->made, name);
        execute(
            s,
            "INSERT INTO node_role_assignments (id, cluster_id, node_id, role, status, assigned_at,"
            " authority_index)"
            " SELECT node_id, cluster_id, node_id, 'role%u', 'active', 0, 0 FROM "
            "cluster_memberships m"
            " JOIN nodes n ON n.id = m.node_id WHERE n.name = '%s'",
            pick, name);
    } else if (strcmp(kind, "users") == 0 || strcmp(kind, "devices") == 0) {
        admin_make(s->w, 10 + s->made, name, "", "", &user);
        pki_key_free(user.key);
    } else if (strcmp(kind, "resources") == 0 || strcmp(kind, "grants") == 0) {
        must(s, "resource.create", "",
             "{'name':'%s','protocol':'%s','node':'host','target_ref':'10.0.0.%u:22'}", name,
             pick % 3 ? "ssh" : "tcp", pick);
        must(s, "grant.create", "", "{'node':'host','resource':'%s'%s}", name,
             pick % 2 ? ",'for':'90d'" : "");
    } else if (strcmp(kind, "tokens") == 0) {
        (void)fsm_make_token(s->w, 10 + s->made, 1);
    } else if (strcmp(kind, "organizations") == 0) {
        must(s, "organization.set", name, "{}");
    } else {
        char method[32];
        (void)snprintf(method, sizeof method, "%.*s.create", (int)strlen(kind) - 1, kind);
        must(s, method, "", "{'name':'%s'}", name);
    }
}

struct list_case {
    const char *method, *kind;
    const char *table, *name; /* the column that a rename changes; NULL: the list stays as it is */
    const char *fields;       /* KEY:FIELD for each key that sorts by one field of the answer */
};

static const struct list_case lists[] = {
    {"resource.list", "resources", "organization_resources", "name",
     " name:name protocol:protocol node:node_name target:target_ref created:created_at "},
    {"grant.list", "grants", "access_grants", "name",
     " name:name subject:subject_name resource:resource_name expires:expires_at "
     "created:created_at "},
    {"user.list", "users", "admin_users", "login", " name:login created:created_at "},
    {"device.list", "devices", "admin_devices", "name",
     " user:login name:name status:trust_state expires:expires_at created:created_at "},
    {"team.list", "teams", "teams", "name", " name:name created:created_at "},
    {"node.list", "nodes", "nodes", "name", " name:name address:address created:joined_at "},
    {"role.list", "roles", "node_role_assignments", "role", " node:node_name role:role "},
    {"group.list", "groups", "node_groups", "name", " name:name created:created_at "},
    {"token.list", "tokens", "node_join_tokens", "created_by_user_id",
     " created:created_at expires:expires_at "},
    {"vpn.list", "vpns", NULL, NULL, ""},
    {"pool.list", "pools", "egress_pools", "name", " name:name created:created_at "},
    {"workload.list", "workloads", NULL, NULL, ""},
    {"organization.list", "organizations", "organizations", "name", " name:name "},
    {"idp.list", "idps", NULL, NULL, ""},
    {"intent.list", "intents", NULL, NULL, ""},
    {"peer.list", "peers", NULL, NULL, ""},
    {"feed.list", "feeds", NULL, NULL, ""},
};

struct snapshot {
    uint32_t count;
    char id[ROWS_MAX][QUERY_FOUND_MAX];
    bool changed[ROWS_MAX];
};

static void read_in_one_page(struct scene *s, const struct list_case *l, const char *sort,
                             struct snapshot *ret)
{
    struct blob rows[ROWS_MAX];
    char wanted[32], field[32] = "", before[128] = "", value[128];
    assert_int_equal(read_page(s, l->kind, (struct query_args){.sort = sort, .limit = ROWS_MAX}),
                     0);
    *ret = (struct snapshot){.count = page_rows(s, rows)};
    assert_string_equal(s->cursor, "");
    assert_int_equal(mp_find_int(buf_blob(&s->page), "total"), ret->count);
    (void)snprintf(wanted, sizeof wanted, " %s:", sort + (sort[0] == '-'));
    const char *found = strstr(l->fields, wanted);
    if (found != NULL) {
        found += strlen(wanted);
        text_copy(field, sizeof field, blob_of(found, strcspn(found, " ")));
    }
    for (uint32_t i = 0; i < ret->count; i++) {
        mp_find_str(rows[i], "id", ret->id[i], sizeof ret->id[i]);
        mp_find_str(rows[i], field, value, sizeof value);
        if (i > 0 && value[0] != '\0') {
            assert_string_not_equal(before, ""); /* empty values come last */
            assert_true(natural_compare(before, value) * (sort[0] == '-' ? -1 : 1) <= 0);
        }
        memcpy(before, value, sizeof value);
    }
}

/* Adds, renames or deletes a row. The row that the cursor points to is the likeliest one. */
static void change_a_row(struct scene *s, const struct list_case *l, struct snapshot *all,
                         uint32_t last)
{
    char name[NAME_MAX_BYTES + 1];
    const uint32_t i = prng_below(&s->rng, 2) == 0 ? last
                                                   : (uint32_t)prng_below(&s->rng, all->count);
    const uint64_t action = prng_below(&s->rng, 3);
    if (action == 0) {
        add_object(s, l->kind);
        return;
    }
    new_name(s, name);
    all->changed[i] = true;
    execute(s, "PRAGMA foreign_keys = OFF");
    if (action == 1) {
        execute(s, "UPDATE %s SET %s = '%s' WHERE id = '%s' AND %s IS NOT 'host'", l->table,
                l->name, name, all->id[i], l->name);
    } else {
        execute(s, "DELETE FROM %s WHERE id = '%s' AND %s IS NOT 'host'", l->table, all->id[i],
                l->name);
    }
}

/* As on another authority, which has not sorted the list yet. */
static void forget_orders(struct scene *s)
{
    query_orders_free(s->w->fsm->orders);
    s->w->fsm->orders = NULL;
}

static void check_walk(struct scene *s, const struct list_case *l, const char *sort)
{
    struct snapshot *all = xcalloc(1, sizeof *all);
    struct blob rows[ROWS_MAX];
    char cursor[QUERY_CURSOR_MAX] = "", id[QUERY_FOUND_MAX];
    uint32_t next = 0, last = 0; /* every unchanged row before `next` has been returned */
    read_in_one_page(s, l, sort, all);
    do {
        const struct query_args args = {
            .sort = sort, .cursor = cursor, .limit = 1 + (uint32_t)prng_below(&s->rng, 6)};
        assert_int_equal(read_page(s, l->kind, args), 0);
        assert_int_equal(mp_find(buf_blob(&s->page), "total").len > 0, cursor[0] == '\0');
        assert_true(cursor[0] != '\0' || mp_find_int(buf_blob(&s->page), "total") == all->count);
        for (uint32_t i = 0, count = page_rows(s, rows); i < count; i++) {
            uint32_t at = 0;
            mp_find_str(rows[i], "id", id, sizeof id);
            while (at < all->count && strcmp(all->id[at], id) != 0) {
                at++;
            }
            if (at < all->count && !all->changed[at]) {
                assert_true(at >= next); /* not repeated */
                for (; next < at; next++) {
                    assert_true(all->changed[next]); /* not skipped */
                }
                last = next++;
            }
        }
        memcpy(cursor, s->cursor, sizeof cursor);
        if (l->table != NULL && cursor[0] != '\0') {
            change_a_row(s, l, all, last);
        }
        if (prng_below(&s->rng, 2) == 0) {
            forget_orders(s);
        }
    } while (cursor[0] != '\0');
    for (; next < all->count; next++) {
        assert_true(all->changed[next]);
    }
    free(all);
}

/* The keys that the method's help lists, as "a, b or c". NULL: it has no field sort. */
static const char *declared_keys(const struct method *m, char ret[128])
{
    for (const struct method_field *f = m->fields;
         f < m->fields + METHOD_FIELDS_MAX && f->name != NULL; f++) {
        if (strcmp(f->name, "sort") == 0) {
            const char *keys = f->help + strlen("Sort by ");
            text_copy(ret, 128, blob_of(keys, strcspn(keys, ";")));
            return ret;
        }
    }
    return NULL;
}

static void check_every_key(struct scene *s, const struct list_case *l)
{
    char keys[128], sort[32], *rest = NULL;
    assert_non_null(declared_keys(method_find(l->method), keys));
    (void)snprintf(s->text, sizeof s->text, "sort must be %s;", keys);
    REFUSED(l->kind, -ERR_INVALID, s->text, .sort = "colour");
    for (char *key = strtok_r(keys, ", ", &rest); key != NULL; key = strtok_r(NULL, ", ", &rest)) {
        for (int reversed = 0; reversed < 2 && strcmp(key, "or") != 0; reversed++) {
            (void)snprintf(sort, sizeof sort, "%s%s", reversed ? "-" : "", key);
            check_walk(s, l, sort);
        }
    }
}

static void test_paging_returns_each_unchanged_row_once_in_every_order(void **state)
{
    char keys[128];
    size_t declared = 0;
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        declared += declared_keys(m, keys) != NULL;
    }
    assert_int_equal(declared, ARRAY_SIZE(lists));
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        void *scene;
        (void)setup(&scene);
        for (int n = 0; lists[i].table != NULL && n < NAMES; n++) {
            add_object(scene, lists[i].kind);
        }
        check_every_key(scene, &lists[i]);
        assert_int_equal(teardown(&scene), 0);
    }
}

/* --- cursors --- */

static void add_teams(struct scene *s)
{
    static const char *const names[] = {"t10", "t2", "t1", "t30"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        s->w->now_ms++;
        must(s, "team.create", "", "{'name':'%s'}", names[i]);
    }
}

static void test_a_later_page_reuses_only_an_order_made_during_its_walk(void **state)
{
    struct scene *s = *state;
    char cursor[QUERY_CURSOR_MAX];
    add_teams(s);
    assert_string_equal(LISTED("teams", "name", .limit = 1), "t1");
    struct query_orders *earlier = s->w->fsm->orders;
    s->w->fsm->orders = NULL; /* the walk begins on another authority */
    must(s, "team.create", "", "{'name':'t3'}");
    assert_string_equal(LISTED("teams", "name", .limit = 1), "t1");
    memcpy(cursor, s->cursor, sizeof cursor);
    forget_orders(s);
    s->w->fsm->orders = earlier;
    query_orders_touch(earlier, "teams"); /* it was set aside while t3 was created */
    assert_string_equal(LISTED("teams", "name", .cursor = cursor), "t2 t3 t10 t30");

    must(s, "team.create", "", "{'name':'t4'}");
    must(s, "team.delete", "t10", "%s", "");
    assert_string_equal(LISTED("teams", "name", .cursor = cursor),
                        "t2 t3 t30"); /* not sorted again */
    s->w->now_ms += 10000;
    assert_string_equal(LISTED("teams", "name", .cursor = cursor), "t2 t3 t4 t30");
}

/* --- filters and the status of resources --- */

static void set_health(struct scene *s, const char *node, const char *health)
{
    execute(s, "UPDATE nodes SET health_status = '%s' WHERE name = '%s'", health, node);
}

static void add_resources(struct scene *s)
{
    (void)fsm_make_node(s->w, 2, "away");
    set_health(s, "host", "healthy");
    set_health(s, "away", "stale");
    must(s, "organization.set", "acme", "{}");
    must(s, "pool.create", "", "{'name':'both'}");
    must(s, "pool.add", "both", "{'node':'host'}");
    must(s, "pool.add", "both", "{'node':'away'}");
    must(s, "resource.create", "",
         "{'name':'web10','protocol':'ssh','node':'host','labels':['env=prod','tier=web']}");
    must(s, "resource.create", "",
         "{'name':'web2','protocol':'ssh','node':'away','labels':['env=production']}");
    must(s, "resource.create", "",
         "{'name':'web3','protocol':'tcp','target_ref':'a:1','pool':'both','labels':['myenv=prod']"
         "}");
    must(s, "resource.create", "",
         "{'name':'web4','protocol':'ssh','node':'host','organization_id':'acme'}");
}

static void put_check(struct scene *s, const char *resource, const char *health,
                      struct mp_writer *w, struct mp_doc *all)
{
    struct mp_doc d;
    must(s, "resource.check", resource, "{'every':'10s'}");
    mp_doc_key(w, all, LISTED("resources", "id", .q = resource));
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "health", health);
    mp_doc_end(w, &d);
}

/* The field of one resource and the filter of the list are computed by different statements. */
static void check_status_field(struct scene *s, const char *resource, const char *expected)
{
    char id[UUID_TEXT_MAX];
    struct mp_writer w;
    struct mp_doc d;
    text_copy(id, sizeof id,
              blob_str(LISTED("resources", "id", .q = resource, .status = expected)));
    buf_clear(&s->page);
    mp_writer_init(&w, &s->page);
    mp_doc_begin(&w, &d);
    assert_int_equal(resource_put_status(s->w->fsm, id, blob_of(NULL, 0), &w, &d), 0);
    mp_doc_end(&w, &d);
    mp_find_str(buf_blob(&s->page), "status", s->text, sizeof s->text);
    assert_string_equal(s->text, expected);
}

static void test_a_resource_is_online_only_while_a_serving_node_reports(void **state)
{
    static const char *const healths[] = {"stale", "unknown", "unhealthy", "degraded", "healthy"};
    struct scene *s = *state;
    add_resources(s);
    for (size_t i = 0; i < ARRAY_SIZE(healths); i++) {
        set_health(s, "host", healths[i]);
        check_status_field(s, "web10", i < 2 ? "offline" : "online");
        check_status_field(s, "web3", i < 2 ? "offline" : "online");
    }
    execute(s, "UPDATE organization_resources SET node_id = NULL WHERE name = 'web10'");
    check_status_field(s, "web10", "offline");
    execute(s, "UPDATE organization_resources SET self_service = 1 WHERE name = 'web3'");
    check_status_field(s, "web3", "offline"); /* its pool is not delegated */
    execute(s, "UPDATE cluster_memberships SET membership_status = 'disabled'");
    check_status_field(s, "web4", "offline");
}

static void test_resources_are_filtered_and_sorted_by_observed_status(void **state)
{
    struct scene *s = *state;
    struct buf results;
    struct mp_writer w;
    struct mp_doc d;
    add_resources(s);
    assert_string_equal(LISTED("resources", "name", .status = "online"), "web3 web4 web10");
    buf_init(&results, 1024);
    mp_writer_init(&w, &results);
    mp_doc_begin(&w, &d);
    put_check(s, "web10", "degraded", &w, &d);
    put_check(s, "web2", "healthy", &w, &d); /* from before its node went offline */
    put_check(s, "web3", "healthy", &w, &d);
    put_check(s, "web4", "unknown", &w, &d);
    mp_doc_end(&w, &d);
    const struct blob checks = buf_blob(&results);
    assert_string_equal(LISTED("resources", "name", .checks = checks, .sort = "status"),
                        "web10 web2 web3 web4");
    assert_string_equal(LISTED("resources", "name", .checks = checks, .status = "healthy"), "web3");
    assert_string_equal(LISTED("resources", "name", .checks = checks, .status = "online"), "web4");
    assert_string_equal(LISTED("resources", "name", .checks = checks, .status = "offline,failing"),
                        "web2 web10");
    assert_string_equal(LISTED("resources", "name", .sort = "status"), "web2 web3 web4 web10");
    execute(s, "UPDATE cluster_memberships SET membership_status = 'disabled'");
    assert_string_equal(LISTED("resources", "name", .checks = checks, .status = "offline"),
                        "web2 web3 web4 web10");
    REFUSED("resources", -ERR_INVALID, "online, healthy, failing or offline", .status = "online,");
    buf_fini(&results);
}

static void test_filters_and_the_search_narrow_a_list_and_its_total(void **state)
{
    struct scene *s = *state;
    struct admin ana, ben;
    add_resources(s);
    assert_string_equal(LISTED("resources", "name", .label = "env=prod"), "web10");
    assert_string_equal(LISTED("resources", "name", .label = "env"), "web2 web10");
    assert_string_equal(LISTED("resources", "name", .label = "env,tier=db"), "");
    assert_string_equal(LISTED("resources", "name", .node = "away"), "web2 web3");
    assert_string_equal(
        LISTED("resources", "name", .protocol = "SSH", .q = "web -away", .limit = 1), "web4");
    assert_int_equal(mp_find_int(buf_blob(&s->page), "total"), 2);
    assert_string_equal(LISTED("resources", "name", .q = "web1", .limit = 1), "web10");
    assert_string_equal(s->cursor, "");
    REFUSED("resources", -ERR_INVALID, "invalid label", .label = "env=\"");
    REFUSED("resources", -ERR_NOT_FOUND, "nowhere", .node = "nowhere");

    admin_make(s->w, 1, "ana", "auditor", "", &ana);
    admin_make(s->w, 2, "ben", "", "", &ben);
    must(s, "team.create", "", "{'name':'dev'}");
    must(s, "team.add", "dev", "{'user':'ben'}");
    must(s, "grant.create", "", "{'team':'dev','resource':'web2'}");
    must(s, "grant.create", "", "{'user':'ben','resource':'web10'}");
    assert_string_equal(LISTED("grants", "resource_name", .team = "dev"), "web2");
    assert_string_equal(LISTED("grants", "resource_name", .user = "ben"), "web10");
    assert_string_equal(LISTED("grants", "subject_name", .resource = "web2"), "dev");
    assert_string_equal(LISTED("devices", "login", .user = "ben"), "ben");
    execute(s, "UPDATE admin_devices SET expires_at = 1 WHERE user_id = (SELECT id FROM "
               "admin_users WHERE login = 'ana')");
    assert_string_equal(LISTED("devices", "login", .status = "expired"), "ana");
    assert_string_equal(LISTED("devices", "login", .status = "active"), "ben");
    must(s, "user.disable", "ben", "{}");
    assert_string_equal(LISTED("users", "login", .sort = "status"), "ben ana");
    assert_string_equal(LISTED("users", "login", .status = "active"), "ana");
    assert_string_equal(LISTED("users", "login", .team = "dev"), "ben");
    assert_string_equal(LISTED("users", "login", .role = "auditor"), "ana");
    REFUSED("users", -ERR_INVALID, "owner, ", .role = "boss");
    pki_key_free(ana.key);
    pki_key_free(ben.key);
}

static void test_a_user_is_invited_until_the_first_login(void **state)
{
    struct scene *s = *state;
    struct admin ana;
    admin_make(s->w, 1, "ana", "", "", &ana);
    fsm_request_must(s->w, "user.create", "", "{\"name\":\"ben\",\"code_hash\":\"%064x\"}", 2);
    fsm_request_must(s->w, "user.create", "",
                     "{\"name\":\"ci\",\"robot\":true,\"code_hash\":\"%064x\"}", 3);
    fsm_request_must(s->w, "user.create", "", "{\"name\":\"dan\",\"code_hash\":\"%064x\"}", 4);
    must(s, "user.disable", "dan", "{}");
    fsm_request_must(s->w, "user.code", "ana", "{\"code_hash\":\"%064x\"}", 5);
    assert_string_equal(LISTED("users", "state", .sort = "name"), "active invited active disabled");
    assert_string_equal(LISTED("users", "status", .sort = "name"), "active active active disabled");
    assert_string_equal(LISTED("users", "login", .status = "invited"), "ben");
    assert_string_equal(LISTED("users", "login", .status = "active"), "ana ben ci");
    execute(s, "UPDATE admin_devices SET created_at = 86400000");
    assert_non_null(strstr(LISTED("users", "last_login_at", .q = "ana"), "1970-01-02T"));
    execute(s, "UPDATE admin_devices SET wireguard_host = 7");
    assert_null(strstr(LISTED("users", "last_login_at", .q = "ana"), "1970"));
    pki_key_free(ana.key);
}

static void test_a_tenant_learns_no_more_about_nodes_than_from_the_panel(void **state)
{
    static const char *const healths[] = {"healthy", "degraded", "unhealthy",
                                          "stale",   "unknown",  "healthy"};
    struct scene *s = *state;
    struct admin tom;
    struct tenant_view view;
    char id[UUID_TEXT_MAX];
    add_resources(s);
    admin_make(s->w, 1, "tom", "organization_admin", "acme", &tom);
    text_copy(id, sizeof id, blob_str(LISTED("users", "id", .q = "tom")));
    const struct tenant tenant = {
        .user_id = id, .device_organization = "", .right = RIGHT_ORGANIZATION_ADMIN};
    for (size_t i = 0; i < ARRAY_SIZE(healths); i++) {
        struct mp_reader r;
        set_health(s, "host", healths[i]);
        if (i + 1 == ARRAY_SIZE(healths)) {
            execute(s, "UPDATE cluster_memberships SET membership_status = 'disabled'");
        }
        assert_int_equal(read_page(s, "panels", (struct query_args){.id = "acme"}), 0);
        mp_reader_init(&r, mp_find(buf_blob(&s->page), "resources"));
        assert_int_equal(mp_get_array(&r, 1), 1);
        const bool works = mp_find_bool(mp_skip(&r), "works");
        (void)LISTED("resources", "name",
                     .sort = "node"); /* an order that the tenant must not get */
        assert_int_equal(tenant_view_begin(&view, s->w->fsm, &tenant), 0);
        assert_string_equal(LISTED("resources", "name", .status = works ? "online" : "offline"),
                            "web4");
        assert_string_equal(LISTED("resources", "name", .sort = "node", .limit = 1), "web4");
        assert_int_equal(mp_find_int(buf_blob(&s->page), "total"), 1);
        assert_int_equal(read_page(s, "resources", (struct query_args){.node = "host"}),
                         -ERR_NOT_FOUND);
        tenant_view_end(&view);
    }
    pki_key_free(tom.key);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_a_cursor_continues_only_its_own_order(void **state)
{
    struct scene *s = *state;
    char cursor[QUERY_CURSOR_MAX];
    add_teams(s);
    assert_string_equal(LISTED("teams", "name", .limit = 2), "t1 t2");
    memcpy(cursor, s->cursor, sizeof cursor);
    REFUSED("teams", -ERR_INVALID, "another sort order", .cursor = cursor, .sort = "-name");
    REFUSED("teams", -ERR_INVALID, "cursor is invalid", .cursor = "by~name~!~x");
    REFUSED("teams", -ERR_INVALID, "cursor is invalid", .cursor = strrchr(cursor, '~') + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_cursor_continues_only_its_own_order, setup,
                                        teardown),
        cmocka_unit_test(test_paging_returns_each_unchanged_row_once_in_every_order),
        SCENE_TEST(test_a_later_page_reuses_only_an_order_made_during_its_walk),
        SCENE_TEST(test_a_resource_is_online_only_while_a_serving_node_reports),
        SCENE_TEST(test_resources_are_filtered_and_sorted_by_observed_status),
        SCENE_TEST(test_filters_and_the_search_narrow_a_list_and_its_total),
        SCENE_TEST(test_a_user_is_invited_until_the_first_login),
        SCENE_TEST(test_a_tenant_learns_no_more_about_nodes_than_from_the_panel),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
