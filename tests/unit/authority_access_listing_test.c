/* `rap ls`, `rap user show`, `rap grant who` and the choice among equal names agree with the evaluator. */
#include "lib/fsm_request.h"

#include "authority/nouns/access/resource.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/prepare.h"
#include "authority/state/rows.h"
#include "authority/state/tenant_view.h"
#include "base/text.h"

#include <setjmp.h>

#include <cmocka.h>

/* The clock of the fixture starts on a Thursday. */
#define CLOSED "'hours':'tue 01:00-02:00 +00:00'"
#define HOUR_MS 3600000

struct scene {
    struct fsm_world *w;
    struct admin ana;
    int64_t later_ms; /* how far the reader's clock is ahead */
    struct buf text;
};

/* The JSON has single quotes. */
static void run(struct scene *s, const char *method, const char *id, const char *json)
{
    char text[512];
    text_copy(text, sizeof text, blob_str(json));
    for (char *c = text; *c != '\0'; c++) {
        *c = (char)(*c == '\'' ? '"' : *c);
    }
    fsm_request_must(s->w, method, id, "%s", text);
}

static void grant(struct scene *s, const char *json)
{
    s->w->now_ms++; /* IDs, and so the rows, follow the time */
    run(s, "grant.create", "", json);
}

static void change(struct scene *s, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), sql)), 0);
}

static void scene_init(struct scene *s, struct fsm_world *w)
{
    *s = (struct scene){.w = w};
    buf_init(&s->text, 4096);
    (void)fsm_make_node(w, 31, "laptop");
    (void)fsm_make_node(w, 32, "host");
    fsm_world_raise(w);
    admin_make(w, 1, "ana", "organization_admin", "acme", &s->ana);
    run(s, "resource.create", "", "{'name':'box','protocol':'ssh','node':'host'}");
    run(s, "team.create", "", "{'name':'dev'}");
    run(s, "team.add", "dev", "{'user':'ana'}");
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->ana.key);
    buf_fini(&s->text);
}

/* Appends these fields of each row, as "a b;c d;". A flag is shown by its name if it is set. */
static void add_rows(struct scene *s, struct blob list, const char *keys)
{
    struct mp_reader r;
    mp_reader_init(&r, list);
    for (uint32_t left = mp_get_array(&r, PAGE_MAX); left > 0; left--) {
        const struct blob row = mp_skip(&r);
        for (const char *rest = keys; *rest != '\0';) {
            char key[32], value[128];
            text_copy(key, sizeof key, blob_of(rest, strcspn(rest, " ")));
            rest += strlen(key) + (rest[strlen(key)] == ' ');
            mp_find_str(row, key, value, sizeof value);
            buf_addf(&s->text, "%s%c", mp_find_bool(row, key) ? key : value,
                     *rest == '\0' ? ';' : ' ');
        }
    }
}

static const char *whoami(struct scene *s, const char *keys)
{
    struct mp_writer w;
    struct buf doc;
    buf_clear(&s->text);
    buf_init(&doc, RPC_FRAME_MAX);
    mp_writer_init(&w, &doc);
    assert_int_equal(query_of_device(s->w->fsm, blob_of(s->ana.public_key, PKI_KEY_BYTES), "",
                                     blob_of(NULL, 0), s->w->now_ms + s->later_ms, NULL, &w,
                                     &ERRMSG_INIT),
                     0);
    add_rows(s, mp_find(buf_blob(&doc), "resources"), keys);
    buf_fini(&doc);
    return buf_cstr(&s->text);
}

/* A page has one row, so that each state depends on grants of other pages. */
static const char *review(struct scene *s, const char *kind, const char *id, const char *keys)
{
    char cursor[256] = "";
    buf_clear(&s->text);
    do {
        struct mp_writer w;
        struct buf doc;
        const struct query_args args = {
            .id = id, .limit = 1, .cursor = cursor, .now_ms = s->w->now_ms + s->later_ms};
        buf_init(&doc, RPC_FRAME_MAX);
        mp_writer_init(&w, &doc);
        assert_int_equal(query_run(s->w->fsm, kind, &args, &w, &ERRMSG_INIT), 0);
        add_rows(s, mp_find(buf_blob(&doc), "items"), keys);
        mp_find_str(buf_blob(&doc), "next_cursor", cursor, sizeof cursor);
        buf_fini(&doc);
    } while (cursor[0] != '\0' && s->text.err == 0);
    return buf_cstr(&s->text);
}

static void test_whoami_shows_what_applies_now_on_this_device(void **state)
{
    static const char keys[] = "name verdict state approval hours ssh_logins requestable_accounts";
    struct scene s;
    scene_init(&s, *state);
    grant(&s, "{'user':'ana','resource':'box','login':'night'," CLOSED "}");
    assert_string_equal(whoami(&s, keys), "box deny outside_hours  tue 01:00-02:00 +00:00 night ;");
    grant(&s, "{'team':'dev','resource':'b*','login':'ops,root','approval':true}");
    assert_string_equal(whoami(&s, keys), "box request requestable approval  ops,root ops,root;");
    grant(&s, "{'team':'dev','resource':'box','login':'dev','max_session':'1h'}");
    grant(&s, "{'user':'ana','resource':'bo*','login':'ops','max_session':'2h'}");
    assert_string_equal(whoami(&s, keys), "box allow chosen   ops,dev root;");

    run(&s, "resource.create", "",
        "{'name':'desk','protocol':'vnc','node':'host','target_ref':'10.0.0.1:5900'}");
    grant(&s, "{'user':'ana','resource':'desk','clipboard':'none','for':'1h'}");
    change(&s, "UPDATE admin_devices SET node_id = NULL"); /* as of a browser */
    assert_string_equal(whoami(&s, "name verdict"), "box allow;desk allow;");
    change(&s, "UPDATE nodes SET device_id = (SELECT id FROM admin_devices) WHERE name = 'laptop'");
    assert_string_equal(whoami(&s, "name verdict state"),
                        "box allow chosen;desk deny requires_browser;");
    s.later_ms = 2 * HOUR_MS;
    assert_string_equal(whoami(&s, "name"), "box;");
    scene_fini(&s);
}

static void test_reviews_show_whether_each_grant_applies(void **state)
{
    struct scene s;
    struct admin other;
    scene_init(&s, *state);
    admin_make(s.w, 2, "ana.0", "", "", &other); /* sorts between Ana's rows as a cursor */
    run(&s, "team.add", "dev", "{'user':'ana.0'}");
    grant(&s, "{'user':'ana','resource':'box','login':'ops','max_session':'4h'}");
    grant(&s, "{'team':'dev','resource':'box','login':'dev'}");
    grant(&s, "{'user':'ana','resource':'b*','login':'night'," CLOSED "}");
    grant(&s, "{'user':'ana','resource':'bo*','login':'dev','for':'1h'}");
    grant(&s, "{'node':'laptop','resource':'box','approval':true}");
    assert_string_equal(
        review(&s, "user_access", "ana", "ssh_logins applies state"),
        "ops applies adds;dev applies chosen;night  outside_hours;dev applies redundant;");
    run(&s, "user.disable", "ana.0", "{}");
    s.later_ms = 2 * HOUR_MS;
    assert_string_equal(review(&s, "who", "box", "login resource_name applies state"),
                        "ana box applies adds;ana box applies chosen;ana b*  outside_hours;"
                        "ana bo*  expired;ana.0 box  user_disabled;node:laptop box  requestable;");
    pki_key_free(other.key);
    scene_fini(&s);
}

static void test_listings_work_for_a_tenant(void **state)
{
    struct scene s;
    struct tenant_view view;
    char ana[UUID_TEXT_MAX];
    scene_init(&s, *state);
    run(&s, "resource.create", "",
        "{'name':'api','protocol':'ssh','node':'host','organization_id':'acme'}");
    grant(&s, "{'team':'dev','resource':'box','login':'dev'}");
    grant(&s, "{'team':'dev','resource':'acme/a*','approval':true}");
    assert_string_equal(whoami(&s, "name verdict ssh_logins"), "api request ana;box allow dev;");
    assert_string_equal(review(&s, "user_access", "ana", "resource_name team_name state"),
                        "api dev requestable;box dev chosen;");
    uuid_format(&s.ana.user, ana);
    const struct tenant tenant = {
        .user_id = ana, .device_organization = "", .right = RIGHT_ORGANIZATION_ADMIN};
    assert_string_equal(review(&s, "who", "api", "login ssh_logins"), "ana ana;");
    assert_int_equal(tenant_view_begin(&view, s.w->fsm, &tenant), 0);
    assert_string_equal(review(&s, "who", "api", "login team_name state"), "ana  requestable;");
    assert_string_equal(review(&s, "user_access", "ana", "resource_name team_name"), "api ;");
    tenant_view_end(&view);
    scene_fini(&s);
}

/* The organization of the resource that Ana gets for a name, or for a host name if that has a dot. */
static const char *resolve(struct scene *s, const char *name)
{
    static char found[ORGANIZATION_MAX_BYTES + 1];
    char id[UUID_TEXT_MAX];
    struct uuid resource;
    struct errmsg em = ERRMSG_INIT;
    struct prepare p = {.fsm = s->w->fsm, .now_ms = s->w->now_ms + s->later_ms, .em = &em};
    const struct blob key = blob_of(s->ana.public_key, PKI_KEY_BYTES);
    const int rc = strchr(name, '.') != NULL
                       ? resource_by_alias(&p, name, &UUID_NIL, key, &resource)
                       : resource_by_name(&p, name, &UUID_NIL, key, &resource);
    if (rc != 1) {
        return rc == 0 ? "none" : err_slug(rc);
    }
    uuid_format(&resource, id);
    assert_int_equal(fsm_one_text(fsm_select(fsm_db(p.fsm),
                                             "SELECT organization_id FROM organization_resources"
                                             " WHERE id = ?",
                                             id),
                                  found, sizeof found),
                     1);
    return found;
}

static void test_a_name_means_the_resource_that_the_user_can_use(void **state)
{
    static const char *const names[] = {"wiki", "wiki.example.com"};
    struct scene s;
    scene_init(&s, *state);
#define WIKI "{'name':'wiki','protocol':'http','node':'host','target_ref':'wiki.example.com:80'"
    run(&s, "resource.create", "", WIKI "}");
    run(&s, "resource.create", "", WIKI ",'organization_id':'acme'}");
    assert_string_equal(resolve(&s, "wiki"), "none");
    grant(&s, "{'user':'ana','resource':'w*','for':'1h'}");
    grant(&s, "{'team':'dev','resource':'w*'," CLOSED "}");
    grant(&s, "{'user':'ana','resource':'wi*','record':'must'}");
    grant(&s, "{'user':'ana','resource':'acme/wiki','approval':true}");
    assert_string_equal(resolve(&s, "wiki"), err_slug(-ERR_AMBIGUOUS));
    s.later_ms = 2 * HOUR_MS;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        assert_string_equal(resolve(&s, names[i]), "acme");
    }

    /* An organization must not take over a name while the schedule of the other resource is closed. */
    change(&s, "UPDATE organization_resources SET self_service = 1 WHERE organization_id = 'acme'");
    assert_string_equal(resolve(&s, "wiki"), "");
    scene_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_whoami_shows_what_applies_now_on_this_device),
        FSM_TEST(test_reviews_show_whether_each_grant_applies),
        FSM_TEST(test_listings_work_for_a_tenant),
        FSM_TEST(test_a_name_means_the_resource_that_the_user_can_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
