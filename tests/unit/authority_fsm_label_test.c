/* Labels, grants by label, edits of grants, effective access, and the resources that join tokens publish. */
#include "lib/effective_access.h"
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/query.h"
#include "authority/state/tenant_view.h"
#include "base/labels.h"
#include "base/text.h"

#include <setjmp.h>

#include <cmocka.h>

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct admin ana, ops, tenant_admin;
    char text[1024];
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    (void)fsm_make_node(s->w, 1, "laptop"); /* the entry node of all leases */
    (void)fsm_make_node(s->w, 2, "host");
    admin_make(s->w, 1, "ana", "organization_user", "acme", &s->ana);
    admin_make(s->w, 2, "ops", "cluster_admin", "", &s->ops);
    admin_make(s->w, 3, "tom", "organization_admin", "acme", &s->tenant_admin);
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(s->w, "team.add", "dev", "{\"user\":\"ana\"}");
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    pki_key_free(s->ops.key);
    pki_key_free(s->tenant_admin.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

/* JSON with single quotes, signed by the cluster administrator unless `who` is given. */
static int request_as(struct scene *s, const struct admin *who, const char *method, const char *id,
                      const char *json)
{
    char text[2048];
    text_copy(text, sizeof text, blob_str(json));
    for (char *c = text; *c != '\0'; c++) {
        *c = (char)(*c == '\'' ? '"' : *c);
    }
    return fsm_request(s->w, who, method, id, text);
}

static void run(struct scene *s, const char *method, const char *id, const char *json)
{
    uint8_t kept[PKI_HASH_BYTES];
    uint8_t rebuilt[PKI_HASH_BYTES];
    fsm_must(s->w, request_as(s, &s->ops, method, id, json));
    merkle_root(fsm_tree(s->w->fsm), kept); /* every node has been sent the change */
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(kept, rebuilt, sizeof kept);
}

static const char *refusal(struct scene *s, const struct admin *who, const char *method,
                           const char *id, const char *json)
{
    buf_clear(&s->w->doc);
    assert_int_not_equal(request_as(s, who, method, id, json), 0);
    return s->w->doc.len == 0 ? "by the leader" : fsm_doc_text(s->w, "reason");
}

static void publish(struct scene *s, const char *name, const char *more)
{
    char json[256];
    (void)snprintf(json, sizeof json, "{'name':'%s','protocol':'ssh','node':'host'%s}", name, more);
    run(s, "resource.create", "", json);
}

static const char *text_of(struct scene *s, const char *sql)
{
    assert_true(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text) >= 0);
    return s->text;
}

/* Ana's leases, each with the name of its grant. */
static const char *leases(struct scene *s)
{
    return text_of(s,
                   "SELECT group_concat(x, ' ') FROM (SELECT r.name || ':' || coalesce(g.name,"
                   " '') || iif(l.status = 'pending', '?', '') AS x FROM service_channel_leases l"
                   " JOIN access_grants g ON g.id = l.grant_id JOIN organization_resources r ON"
                   " r.id = l.resource_id ORDER BY 1)");
}

static const char *accounts(struct scene *s)
{
    const struct lease_accounts logins = lease_accounts(
        s->w, text_of(s, "SELECT id FROM service_channel_leases"));
    text_copy(s->text, sizeof s->text, blob_str(logins.now));
    return s->text;
}

static bool may_use(struct scene *s, const char *resource)
{
    return fsm_request_lease(s->w, &s->ana, resource) == 0;
}

static void test_a_selector_needs_every_label_exactly(void **state)
{
    static const struct {
        const char *name, *more;
        bool covered;
    } cases[] = {
        {"exact", ",'labels':['tier=db','env=prod']", true},
        {"more", ",'labels':['a=1,env=prod,region=eu,tier=db,zone=2']", true},
        {"one", ",'labels':['env=prod']", false},
        {"longer-value", ",'labels':['env=production','tier=db']", false},
        {"longer-key", ",'labels':['xenv=prod','tier=db']", false},
        {"other-case", ",'labels':['env=Prod','tier=db']", false},
        {"none", "", false},
        {"tenant", ",'labels':['env=prod','tier=db'],'organization_id':'acme'", false},
    };
    struct scene *s = *state;
    run(s, "grant.create", "", "{'team':'dev','labels':['tier=db','env=prod']}");
    assert_string_equal(fsm_doc_text(s->w, "resource_name"), "env=prod,tier=db");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        publish(s, cases[i].name, cases[i].more);
        assert_int_equal(may_use(s, cases[i].name), cases[i].covered);
    }
    run(s, "grant.create", "", "{'team':'dev','resource':'acme/*','labels':['env=prod']}");
    assert_true(may_use(s, "tenant"));
    assert_false(may_use(s, "one"));
}

static void test_bad_labels_and_grants_are_refused(void **state)
{
    static const char *const cases[][4] = {
        {"resource.label", "db", "{'labels':['env']}", "label_invalid"},
        {"resource.label", "db", "{'labels':['env=']}", "label_invalid"},
        {"resource.label", "db", "{'labels':['env=pro*']}", "label_invalid"},
        {"resource.label", "db", "{'labels':['env=a','env=b']}", "label_invalid"},
        {"resource.label", "db", "{'labels':['env=a','env-']}", "label_invalid"},
        {"resource.label", "db",
         "{'labels':['a=1,b=1,c=1,d=1,f=1,g=1,h=1,i=1,j=1,k=1,l=1,m=1,n=1,o=1,p=1,q=1']}",
         "label_limit_reached"},
        {"resource.label", "db", "{}", "by the leader"},
        {"grant.create", "", "{'team':'dev'}", "by the leader"},
        {"grant.create", "", "{'team':'dev','labels':[]}", "by the leader"},
        {"grant.create", "", "{'team':'dev','labels':['env-']}", "label_invalid"},
        {"grant.create", "", "{'team':'dev','labels':['env=prod'],'login':'dev'}",
         "grant_already_exists"},
        {"grant.create", "", "{'team':'dev','resource':'db','labels':['a=b']}",
         "grant_label_with_resource"},
        {"grant.create", "", "{'team':'dev','resource':'db','name':'g'}", "grant_name_taken"},
        {"grant.create", "", "{'team':'dev','resource':'db','name':'a/b'}", "grant_name_invalid"},
        {"grant.set", "g", "{'unset':['label']}", "grant_target_required"},
        {"grant.set", "g", "{'unset':['resource']}", "grant_unset_invalid"},
        {"grant.set", "g", "{'unset':['hours'],'hours':'mon 08:00-09:00'}", "by the leader"},
        {"grant.set", "g", "{'login':''}", "by the leader"},
        {"grant.set", "g", "{'for':'0s'}", "by the leader"},
        {"grant.set", "g", "{'hours':'sometimes'}", "grant_schedule_invalid"},
        {"grant.set", "g", "{'to':['10.0.0.1']}", "access_rule_with_wildcard"},
    };
    struct scene *s = *state;
    publish(s, "db", ",'labels':['env=prod']");
    run(s, "grant.create", "", "{'team':'dev','labels':['env=prod'],'name':'g','login':'dev'}");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(refusal(s, &s->ops, cases[i][0], cases[i][1], cases[i][2]),
                            cases[i][3]);
    }
    assert_string_equal(text_of(s, "SELECT labels FROM organization_resources"), "env=prod");
    assert_string_equal(
        text_of(s, "SELECT group_concat(selector || ssh_logins) FROM access_grants"),
        "env=proddev");
}

static void test_a_label_change_keeps_the_leases_that_a_grant_still_covers(void **state)
{
    struct scene *s = *state;
    publish(s, "db", ",'labels':['env=prod','tier=db']");
    run(s, "grant.create", "", "{'team':'dev','labels':['env=prod'],'name':'prod','login':'dev'}");
    assert_true(may_use(s, "db"));
    run(s, "grant.create", "", "{'user':'ana','labels':['audit=on'],'name':'audit','login':'ro'}");
    assert_string_equal(accounts(s), "dev");
    run(s, "resource.label", "db", "{'labels':['audit=on','tier-','absent-']}");
    assert_string_equal(accounts(s), "dev,ro");
    run(s, "resource.label", "db", "{'labels':['env=staging']}");
    assert_string_equal(leases(s), "db:audit");
    assert_string_equal(accounts(s), "ro");
    run(s, "resource.label", "db", "{'labels':['env=test'],'replace':true}");
    assert_string_equal(leases(s), "");
    assert_string_equal(text_of(s, "SELECT labels FROM organization_resources"), "env=test");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                     " 'resource_labelled'"),
                     3);
}

static void test_an_edit_keeps_exactly_the_leases_that_are_still_allowed(void **state)
{
    static const struct {
        const char *change, *leases;
    } cases[] = {
        {"{'login':'dev,root'}", "db:g"},
        {"{'for':'1h','max_session':'10m','clipboard':'in'}", "db:g"},
        {"{'record':'try'}", "db:g"},
        {"{'labels':['env=prod']}", "db:g"},
        {"{'resource':'d*'}", "db:g"},
        {"{'name':'h'}", "db:h"},
        {"{'labels':['env=test']}", ""},
        {"{'resource':'web'}", ""},
        {"{'approval':true}", ""},
        {"{'record':'must'}", "db:g"}, /* the serving node closes the unrecorded sessions */
        {"{'hours':'sun 03:00-04:00'}", ""},
    };
    struct scene *s = *state;
    char lease[UUID_TEXT_MAX];
    publish(s, "db", ",'labels':['env=prod']");
    publish(s, "web", "");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        run(s, "grant.create", "", "{'team':'dev','resource':'db','name':'g','login':'dev'}");
        assert_true(may_use(s, "db"));
        text_copy(lease, sizeof lease, blob_str(fsm_doc_text(s->w, "id")));
        run(s, "grant.set", "g", cases[i].change);
        assert_string_equal(leases(s), cases[i].leases);
        assert_string_equal(text_of(s, "SELECT id FROM service_channel_leases"),
                            cases[i].leases[0] == '\0' ? "" : lease);
        assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM service_channel_leases l JOIN"
                                         " access_grants g WHERE l.expires_at > g.expires_at"),
                         0);
        run(s, "grant.delete", text_of(s, "SELECT name FROM access_grants"), "");
    }
}

static void test_an_edit_changes_only_what_it_names(void **state)
{
    static const char terms[] =
        "SELECT json_array(ssh_logins, hours, approval, record, max_session_ms, expires_at IS NULL,"
        " pattern, selector) FROM access_grants";
    struct scene *s = *state;
    publish(s, "db", "");
    run(s, "grant.create", "",
        "{'user':'ana','resource':'db','login':'dev','hours':'mon 08:00-09:00','approval':true,"
        "'record':'try','max_session':'1m','for':'1h'}");
    run(s, "grant.set", "ana%2Fdb", "{'login':'root','name':'g'}");
    assert_string_equal(text_of(s, terms),
                        "[\"root\",\"mon 08:00-09:00\",1,\"try\",60000,0,null,null]");
    assert_string_equal(
        text_of(s, "SELECT details ->> '$.before.ssh_logins' || '>' || (details ->> '$.ssh_logins')"
                   " FROM cluster_audit_events WHERE event_type = 'grant_changed'"),
        "dev>root");
    run(s, "grant.set", "g", "{'labels':['env=prod'],'record':'off','approval':false}");
    run(s, "grant.set", "g", "{'unset':['login','hours','for','max-session'],'protocol':['any']}");
    assert_string_equal(text_of(s, terms), "[null,null,0,null,0,1,\"*\",\"env=prod\"]");
    run(s, "grant.set", "g", "{'resource':'db'}");
    assert_string_equal(text_of(s, terms), "[null,null,0,null,0,1,null,null]");
}

static void test_an_approval_survives_an_edit_but_is_not_extended(void **state)
{
    static const char expiry[] = "SELECT expires_at FROM service_channel_leases";
    struct scene *s = *state;
    publish(s, "db", "");
    run(s, "grant.create", "",
        "{'team':'dev','resource':'db','name':'g','approval':true,'max_session':'2h'}");
    assert_true(may_use(s, "db"));
    run(s, "grant.set", "g", "{'login':'dev'}");
    assert_string_equal(leases(s), ""); /* The approver would have seen another account. */
    assert_true(may_use(s, "db"));
    run(s, "lease.approve", text_of(s, "SELECT id FROM service_channel_leases"), "{}");
    const int64_t approved_until = fsm_count(s->w, expiry);
    run(s, "grant.set", "g", "{'max_session':'6h'}");
    assert_string_equal(leases(s), "db:g");
    assert_int_equal(fsm_count(s->w, expiry), approved_until);
    run(s, "grant.set", "g", "{'max_session':'1h'}");
    assert_int_equal(fsm_count(s->w, expiry), s->w->now_ms + FSM_HOUR);

    run(s, "lease.revoke", text_of(s, "SELECT id FROM service_channel_leases"), "{}");
    assert_true(may_use(s, "db"));
    run(s, "grant.set", "g", "{'approval':false}");
    assert_true(may_use(s, "db"));
    assert_string_equal(leases(s), "db:g");
}

static void test_an_organization_administrator_edits_only_grants_they_could_create(void **state)
{
    struct scene *s = *state;
    const struct admin *tom = &s->tenant_admin;
    char id[UUID_TEXT_MAX];
    publish(s, "db", ",'organization_id':'acme'");
    publish(s, "web", ",'organization_id':'acme'");
    run(s, "grant.create", "", "{'user':'ana','resource':'db','login':'root','approval':true}");
    run(s, "grant.create", "", "{'team':'dev','resource':'web','login':'none','approval':true}");
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    fsm_must(s->w, request_as(s, tom, "grant.create", "", "{'user':'ana','resource':'web'}"));
    fsm_must(s->w, request_as(s, tom, "grant.set", "ana%2Fweb", "{'max_session':'1h'}"));
    const char *const cases[][4] = {
        {"grant.set", "ana%2Fdb", "{'approval':false}", "grant_edit_requires_cluster_admin"},
        {"grant.set", id, "{'approval':false}", "grant_edit_requires_cluster_admin"},
        {"grant.set", "ana%2Fweb", "{'resource':'*'}", "grant_edit_requires_cluster_admin"},
        {"grant.set", "ana%2Fweb", "{'labels':['a=b']}", "grant_edit_requires_cluster_admin"},
        {"grant.set", "ana%2Fweb", "{'login':'root'}", "grant_login_requires_cluster_admin"},
        {"grant.create", "", "{'user':'ana','resource':'web','name':'x'}",
         "grant_name_requires_cluster_admin"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(refusal(s, tom, cases[i][0], cases[i][1], cases[i][2]), cases[i][3]);
    }
    assert_int_equal(request_as(s, tom, "resource.label", "web", "{'labels':['a=b']}"),
                     -ERR_DENIED);
    assert_int_equal(request_as(s, tom, "grant.create", "", "{'user':'ana','labels':['a=b']}"),
                     -ERR_DENIED);
}

static void test_effective_access_lists_every_source(void **state)
{
    struct scene *s = *state;
    char cursor[256] = "";
    struct buf all;
    publish(s, "db", ",'labels':['env=prod']");
    publish(s, "web", "");
    publish(s, "other", "");
    run(s, "grant.create", "", "{'team':'dev','labels':['env=prod'],'login':'root'}");
    s->w->now_ms++;
    run(s, "grant.create", "", "{'user':'ana','resource':'db'}");
    run(s, "grant.create", "", "{'team':'dev','resource':'w*','login':'none'}");
    buf_init(&all, 1024);
    do {
        static const char *const keys[] = {"resource_name", "source", "team_name", "selected_by",
                                           "ssh_logins"};
        struct mp_writer w;
        struct mp_reader r;
        struct buf page;
        buf_init(&page, RPC_FRAME_MAX);
        mp_writer_init(&w, &page);
        assert_int_equal(query_run(s->w->fsm, "user_access",
                                   &(struct query_args){.id = "ana", .cursor = cursor, .limit = 1},
                                   &w, &ERRMSG_INIT),
                         0);
        mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
        assert_int_equal(mp_get_array(&r, 1), 1);
        const struct blob row = mp_skip(&r);
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
            mp_find_str(row, keys[i], s->text, sizeof s->text);
            buf_addf(&all, "%s%s", s->text, i + 1 < ARRAY_SIZE(keys) ? "|" : " ");
        }
        mp_find_str(buf_blob(&page), "next_cursor", cursor, sizeof cursor);
        buf_fini(&page);
    } while (cursor[0] != '\0');
    assert_string_equal(buf_cstr(&all),
                        "db|team|dev|env=prod|root db|user|||ana web|team|dev|w*|none ");
    buf_fini(&all);
}

/* Admits a host with token 70, which publishes it. */
static void admit(struct scene *s, uint32_t key, const char *name)
{
    struct fsm_fake fake;
    fsm_fake(key, &fake);
    const struct join_approve approval = {
        .join_id = fsm_make_request(s->w, key, name, 70),
        .node_id = fake.id,
        .cert = fsm_fake_cert(&(struct fsm_fake_cert){.key = key, .issuer = 1, .serial = key})};
    fsm_must(s->w, fsm_do(s->w, CMD_JOIN_APPROVE, &approval));
}

static void test_a_token_publishes_its_hosts_until_they_leave(void **state)
{
    static const char resources[] =
        "SELECT group_concat(x, ' ') FROM (SELECT r.name || '@' || coalesce(n.name, '') || ':' ||"
        " coalesce(labels, '') AS x FROM organization_resources r LEFT JOIN nodes n ON n.id ="
        " r.node_id ORDER BY 1)";
    struct fsm_world *w = *state;
    struct scene scene = {.w = w};
    struct scene *s = &scene;
    uint8_t hash[PKI_HASH_BYTES];
    fsm_fake_token(70, hash);
    struct token_create token = {.token_id = fsm_fake_id(70, 1),
                                 .token_hash = blob_of(hash, sizeof hash),
                                 .expires_at_ms = w->now_ms + FSM_HOUR,
                                 .max_uses = 9,
                                 .labels = FSM_LIST("role=web", "env=prod")};
    assert_int_equal(fsm_do(w, CMD_TOKEN_CREATE, &token), -ERR_INVALID);
    token.publish_ssh = true;
    fsm_must(w, fsm_do(w, CMD_TOKEN_CREATE, &token));
    (void)fsm_make_node(w, 10, "plain");
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"bastion\",\"protocol\":\"ssh\",\"node\":\"plain\"}");
    admit(s, 11, "web1");
    admit(s, 12, "web2");
    admit(s, 13, "bastion"); /* a host cannot take over a name */
    assert_string_equal(text_of(s, resources),
                        "bastion@plain: web1@web1:env=prod,role=web web2@web2:env=prod,role=web");
    assert_string_equal(text_of(s, "SELECT details ->> '$.resource_name' FROM cluster_audit_events"
                                   " WHERE event_type = 'resource_publish_failed'"),
                        "bastion");
    fsm_request_must(w, "resource.set", "web2", "{\"node\":\"plain\"}");
    for (uint32_t key = 11; key <= 13; key++) {
        struct fsm_fake fake;
        fsm_fake(key, &fake);
        fsm_must(w, fsm_do(w, CMD_NODE_REVOKE,
                           &(struct node_revoke){.node_id = fake.id, .reason = blob_str("gone")}));
    }
    assert_string_equal(text_of(s, resources), "bastion@plain: web2@plain:env=prod,role=web");
    assert_int_equal(fsm_count(w, "SELECT count(published_node_id) FROM organization_resources"),
                     0);
}

static void test_resources_and_health_checks_stop_at_their_limits(void **state)
{
    struct scene *s = *state;
    publish(s, "first", "");
    struct db_stmt *st = db_prepare(
        fsm_db(s->w->fsm),
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1) INSERT INTO"
        " organization_resources (id, organization_id, cluster_id, name, protocol, created_at,"
        " updated_at, check_interval_ms) SELECT printf('00000000-0000-7000-8000-%012d', i), '',"
        " cluster_id, 'host' || i, 'ssh', 0, 0, iif(i < ?2, 60000, NULL) FROM n,"
        " organization_resources WHERE name = 'first'");
    db_bind_int(st, RESOURCES_MAX - 2);
    db_bind_int(st, RESOURCE_CHECKS_MAX);
    assert_int_equal(db_run(st), 0);
    assert_int_equal(request_as(s, &s->ops, "resource.create", "",
                                "{'name':'last','protocol':'ssh','node':'host'}"),
                     0);
    assert_int_equal(request_as(s, &s->ops, "resource.create", "",
                                "{'name':'extra','protocol':'ssh','node':'host'}"),
                     -ERR_TOO_LARGE);
    for (int i = 0; i < 2; i++) { /* a change of an existing check needs no room */
        assert_int_equal(request_as(s, &s->ops, "resource.check", "last", "{}"), 0);
    }
    assert_string_equal(refusal(s, &s->ops, "resource.check", "first", "{}"),
                        "check_limit_reached");
}

/* Adds resources of acme with names of the maximum length, and grants each to team dev and to ana. */
static void add_granted_resources(struct scene *s, int count)
{
    struct db *db = fsm_db(s->w->fsm);
    struct db_stmt *st = db_prepare(
        db, "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) INSERT"
            " INTO organization_resources (id, organization_id, cluster_id, name, protocol,"
            " created_at, updated_at) SELECT printf('00000000-0000-7000-8000-%012d', i), 'acme',"
            " c.id, printf('h%062d', i), 'ssh', 0, 0 FROM n, clusters c");
    db_bind_int(st, count);
    assert_int_equal(db_run(st), 0);
    st = db_prepare(
        db,
        "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
        " max_session_ms, approval, created_at) SELECT w.digit || substr(r.id, 2), r.cluster_id,"
        " w.kind, w.id, r.id, 0, 0, 0 FROM organization_resources r, (SELECT '1' AS digit,"
        " 'team' AS kind, id FROM teams UNION ALL SELECT '2', 'user', id FROM admin_users WHERE"
        " login = 'ana') w");
    assert_int_equal(db_run(st), 0);
}

static uint32_t list_length(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_get_array(&r, UINT32_MAX);
}

/* Replaces `page`, and the cursor with that of the next page. Returns the number of rows. */
static uint32_t read_page(struct scene *s, const char *kind, struct query_args args,
                          char cursor[256], struct buf *page)
{
    struct mp_writer w;
    buf_clear(page);
    mp_writer_init(&w, page);
    args.cursor = cursor;
    assert_int_equal(query_run(s->w->fsm, kind, &args, &w, &ERRMSG_INIT), 0);
    mp_find_str(buf_blob(page), "next_cursor", cursor, 256);
    return list_length(buf_blob(page), "items");
}

static void test_a_tenant_pages_through_access_to_resources_with_long_names(void **state)
{
    struct scene *s = *state;
    struct tenant_view view;
    struct buf page;
    char cursor[256] = "";
    add_granted_resources(s, 3);
    buf_init(&page, RPC_FRAME_MAX);
    const struct tenant tom = {
        .user_id = text_of(s, "SELECT id FROM admin_users WHERE login = 'tom'"),
        .device_organization = "",
        .right = RIGHT_ORGANIZATION_ADMIN};
    assert_int_equal(tenant_view_begin(&view, s->w->fsm, &tom), 0);
    unsigned pages = 0;
    do {
        const struct query_args args = {.id = "ana", .limit = 1};
        assert_int_equal(read_page(s, "user_access", args, cursor, &page), 1);
    } while (++pages < 10 && cursor[0] != '\0');
    tenant_view_end(&view);
    assert_int_equal(pages, 6);
    buf_fini(&page);
}

/* Lists Ana's access as "ORGANIZATION/RESOURCE" in s->text. */
static const char *access_in_pages_of(struct scene *s, uint32_t limit)
{
    char cursor[256] = "", all[sizeof s->text] = "", organization[16], name[16];
    struct buf page;
    buf_init(&page, RPC_FRAME_MAX);
    do {
        struct mp_reader r;
        const struct query_args args = {.id = "ana", .limit = limit};
        (void)read_page(s, "user_access", args, cursor, &page);
        mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
        for (uint32_t left = mp_get_array(&r, limit); left > 0; left--) {
            const struct blob row = mp_skip(&r);
            const size_t len = strlen(all);
            mp_find_str(row, "organization_id", organization, sizeof organization);
            mp_find_str(row, "resource_name", name, sizeof name);
            (void)snprintf(all + len, sizeof all - len, "%s/%s ", organization, name);
        }
    } while (cursor[0] != '\0');
    buf_fini(&page);
    text_copy(s->text, sizeof s->text, blob_str(all));
    return s->text;
}

/* The first page and later pages use different statements. */
static void test_effective_access_is_the_same_on_the_first_and_later_pages(void **state)
{
    struct scene *s = *state;
    static const char expected[] = "/a acme/api /db1 /db1 /db2 /web ";
    publish(s, "a", "");
    publish(s, "api", ",'organization_id':'acme','labels':['env=dev']");
    publish(s, "cache", ",'labels':['env=dev','tier=db']");
    publish(s, "db1", ",'labels':['env=prod','tier=db']");
    publish(s, "db2", ",'labels':['env=prod']");
    publish(s, "db3", ",'organization_id':'globex','labels':['env=prod','tier=db']");
    publish(s, "web", "");
    run(s, "grant.create", "", "{'user':'ana','resource':'a'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'acme/*','labels':['env=dev']}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db*','labels':['tier=db']}");
    run(s, "grant.create", "", "{'team':'dev','labels':['env=prod']}");
    run(s, "grant.create", "", "{'team':'dev','resource':'w*'}");
    assert_string_equal(access_in_pages_of(s, 100), expected);
    assert_string_equal(access_in_pages_of(s, 1), expected);
}

/* The state stores the answer to a command for a day, and a follower receives it in one frame. */
static void test_teams_and_users_list_a_limited_number_of_grants(void **state)
{
    struct scene *s = *state;
    struct buf page;
    char cursor[256] = "";
    add_granted_resources(s, 1100);
    assert_int_equal(request_as(s, &s->ops, "team.add", "dev", "{'user':'tom'}"), 0);
    assert_int_equal(list_length(buf_blob(&s->w->doc), "resources"), 1024);
    assert_int_equal(request_as(s, &s->ops, "user.disable", "ana", "{}"), 0);
    assert_int_equal(list_length(buf_blob(&s->w->doc), "resources"), 1024);
    buf_init(&page, 4u << 20);
    (void)read_page(s, "users", (struct query_args){.id = "ana"}, cursor, &page);
    assert_int_equal(list_length(buf_blob(&page), "resources"), 1024);
    assert_int_equal(list_length(buf_blob(&page), "team_resources"), 100);

    struct db *db = fsm_db(s->w->fsm);
    assert_int_equal(
        db_run(db_prepare(db, "INSERT INTO admin_users (id, cluster_id, login, status, created_at,"
                              " updated_at) SELECT id, cluster_id, name, 'active', 0, 0 FROM"
                              " organization_resources LIMIT 400")),
        0);
    assert_int_equal(
        db_run(db_prepare(db, "INSERT INTO team_members (team_id, user_id, cluster_id, added_at)"
                              " SELECT t.id, u.id, t.cluster_id, 0 FROM teams t, admin_users u"
                              " WHERE u.created_at = 0")),
        0);
    const struct query_args all = {.limit = PAGE_MAX};
    const uint32_t first = read_page(s, "users", all, cursor, &page);
    assert_in_range(first, 1, 402); /* the page ends before it outgrows an answer */
    assert_int_equal(first + read_page(s, "users", all, cursor, &page), 403);
    buf_fini(&page);
}

/* Replaces `page`, and the cursor with that of the next page. */
static void read_own_resources(struct scene *s, char cursor[RESOURCES_CURSOR_MAX + 1],
                               struct buf *page)
{
    struct mp_writer w;
    buf_clear(page);
    mp_writer_init(&w, page);
    assert_int_equal(query_of_device(s->w->fsm, blob_of(s->ana.public_key, PKI_KEY_BYTES), "",
                                     blob_str(cursor), s->w->now_ms, NULL, &w, &ERRMSG_INIT),
                     0);
    mp_find_str(buf_blob(page), "resources_cursor", cursor, RESOURCES_CURSOR_MAX + 1);
}

static void expect_odd_hosts_from_2001(struct scene *s)
{
    struct buf page;
    char cursor[RESOURCES_CURSOR_MAX + 1] = "";
    buf_init(&page, RPC_FRAME_MAX);
    unsigned number = 2001;
    do {
        struct mp_reader r;
        char name[16] = "", expected[16];
        read_own_resources(s, cursor, &page);
        mp_reader_init(&r, mp_find(buf_blob(&page), "resources"));
        uint32_t left = mp_get_array(&r, UINT32_MAX);
        assert_true(left >= 2000 || page.len > RPC_FRAME_MAX / 2 - (28u << 10) ||
                    cursor[0] == '\0');
        for (; left > 0; left--, number += 2) {
            mp_find_str(mp_skip(&r), "name", name, sizeof name);
            (void)snprintf(expected, sizeof expected, "h%04u", number);
            assert_string_equal(name, expected);
        }
        assert_true(cursor[0] == '\0' || strncmp(cursor, name, strlen("h0000")) == 0);
    } while (cursor[0] != '\0');
    assert_int_equal(number, 9001);
    buf_fini(&page);
}

static void test_a_users_pages_are_filled_and_name_no_other_resource(void **state)
{
    struct scene *s = *state;
    assert_int_equal(
        db_run(db_prepare(
            fsm_db(s->w->fsm),
            "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 8999) INSERT"
            " INTO organization_resources (id, organization_id, cluster_id, name, protocol, labels,"
            " created_at, updated_at) SELECT printf('00000000-0000-7000-8000-%012d', i), '', c.id,"
            " printf('h%04d', i), 'ssh', iif(i > 2000 AND i % 2, 'env=dev', NULL), 0, 0 FROM n,"
            " clusters c")),
        0);
    run(s, "grant.create", "", "{'user':'ana','labels':['env=dev']}");
    expect_odd_hosts_from_2001(s);

    /* Ana's team gets one grant for each of these hosts instead, and another team gets the rest. */
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), "DELETE FROM access_grants")), 0);
    const char *grants =
        "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
        " max_session_ms, approval, created_at) SELECT replace(r.id, '-7000-', '-7001-'),"
        " r.cluster_id, 'team', iif(r.labels IS NULL, r.id, t.id), r.id, 0, 0, 0 FROM"
        " organization_resources r, teams t";
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), grants)), 0);
    expect_odd_hosts_from_2001(s);
}

/* The browser terminal opens the first account of this row by default. */
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_selector_needs_every_label_exactly),
        TEST(test_bad_labels_and_grants_are_refused),
        TEST(test_a_label_change_keeps_the_leases_that_a_grant_still_covers),
        TEST(test_an_edit_keeps_exactly_the_leases_that_are_still_allowed),
        TEST(test_an_edit_changes_only_what_it_names),
        TEST(test_an_approval_survives_an_edit_but_is_not_extended),
        TEST(test_an_organization_administrator_edits_only_grants_they_could_create),
        TEST(test_effective_access_lists_every_source),
        TEST(test_resources_and_health_checks_stop_at_their_limits),
        TEST(test_a_tenant_pages_through_access_to_resources_with_long_names),
        TEST(test_effective_access_is_the_same_on_the_first_and_later_pages),
        TEST(test_teams_and_users_list_a_limited_number_of_grants),
        TEST(test_a_users_pages_are_filled_and_name_no_other_resource),
        FSM_TEST_RAISED(test_a_token_publishes_its_hosts_until_they_leave),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
