/* What an approval stands for: the reviewers and terms of overlapping grants, and the changes that end it. */
#include "lib/fsm_request.h"

#include "authority/nouns/access/requests/access_request.h"
#include "authority/state/fsm_cut.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define HOUR_OF_ROOT "{\"resource\":\"db1\",\"login\":\"root\",\"reason\":\"r\",\"for\":\"1h\"}"

/* bob, of team dev, requests. ana is in team sre, cy in team dba, and dan in team sec. */
struct scene {
    struct fsm_world w;
    struct admin bob, ana, cy, dan;
    char id[UUID_TEXT_MAX]; /* of the latest request */
};

static void make_member(struct scene *s, uint32_t number, const char *login, const char *team,
                        struct admin *ret)
{
    admin_make(&s->w, number, login, "", "", ret);
    fsm_request_must(&s->w, "team.create", "", "{\"name\":\"%s\"}", team);
    fsm_request_must(&s->w, "team.add", team, "{\"user\":\"%s\"}", login);
}

static void scene_init(struct scene *s, unsigned level)
{
    fsm_world_init(&s->w);
    fsm_world_raise_to(&s->w, level);
    (void)fsm_make_node(&s->w, 2, "host");
    (void)fsm_make_node(&s->w, 3, "other");
    make_member(s, 1, "bob", "dev", &s->bob);
    make_member(s, 2, "ana", "sre", &s->ana);
    make_member(s, 3, "cy", "dba", &s->cy);
    make_member(s, 4, "dan", "sec", &s->dan);
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"db1\",\"protocol\":\"ssh\",\"node\":\"host\"}");
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->bob.key);
    pki_key_free(s->ana.key);
    pki_key_free(s->cy.key);
    pki_key_free(s->dan.key);
    fsm_world_fini(&s->w);
}

static int setup(void **state)
{
    *state = xcalloc(1, sizeof(struct scene));
    scene_init(*state, fsm_levels());
    return 0;
}

static int teardown(void **state)
{
    scene_fini(*state);
    free(*state);
    return 0;
}

static void grant(struct scene *s, const char *name, const char *resource, const char *terms)
{
    fsm_request_must(&s->w, "grant.create", "",
                     "{\"name\":\"%s\",\"team\":\"dev\",\"resource\":\"%s\",%s}", name, resource,
                     terms);
}

static void remember_id(struct scene *s)
{
    (void)snprintf(s->id, sizeof s->id, "%s", fsm_doc_text(&s->w, "id"));
}

static void request(struct scene *s, const char *json)
{
    s->w.now_ms += 10;
    fsm_must(&s->w, fsm_request(&s->w, &s->bob, "access.request", "", json));
    remember_id(s);
}

static int decide(struct scene *s, const struct admin *who, const char *method)
{
    return fsm_request(&s->w, who, method, s->id, "{}");
}

static void expect_refusal(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(&s->w, "reason"), reason);
}

/* ?1 is the latest request. */
static void expect_text(struct scene *s, const char *sql, const char *want)
{
    char text[512] = "";
    assert_true(fsm_one_text(fsm_select(fsm_db(s->w.fsm), sql, s->id), text, sizeof text) >= 0);
    assert_string_equal(text, want);
}

static void expect_status(struct scene *s, const char *want)
{
    expect_text(
        s, "SELECT status || coalesce(' ' || end_reason, '') FROM access_requests WHERE id = ?1",
        want);
}

static void expect_temporary_grant(struct scene *s, const char *want)
{
    expect_text(s,
                "SELECT g.name || ' ' || t.ssh_logins || ' ' || coalesce(t.record, 'off') FROM"
                " access_grants t JOIN access_grants g ON g.id = t.parent_grant_id JOIN"
                " access_requests q ON q.id = t.id AND q.grant_id = g.id WHERE t.id = ?1",
                want);
}

static int64_t leases(struct scene *s)
{
    return fsm_count(&s->w, "SELECT count(*) FROM service_channel_leases WHERE status = 'active'");
}

/* --- overlapping grants --- */

static void grant_lax_and_strict(struct scene *s)
{
    grant(s, "lax", "db1", "\"login\":\"root\",\"reviewers\":\"sre\"");
    grant(s, "strict", "db*", "\"login\":\"ops,root\",\"reviewers\":\"dba\",\"record\":\"must\"");
}

static void test_the_reviewers_of_each_grant_decide_with_its_own_terms(void **state)
{
    struct scene *s = *state;
    grant_lax_and_strict(s);
    request(s, HOUR_OF_ROOT);
    assert_string_equal(fsm_doc_text(&s->w, "reviewers"), "dba,sre");
    expect_text(s,
                "SELECT json_extract(details, '$.reviewers') FROM cluster_audit_events WHERE"
                " subject_id = ?1",
                "dba,sre");
    fsm_must(&s->w, decide(s, &s->cy, "access.approve"));
    expect_temporary_grant(s, "strict root must");
    fsm_must(&s->w, decide(s, &s->ana, "access.revoke"));

    request(s, HOUR_OF_ROOT);
    fsm_must(&s->w, decide(s, &s->ana, "access.approve"));
    expect_temporary_grant(s, "lax root off");
    fsm_must(&s->w, decide(s, &s->cy, "access.revoke"));

    request(s, HOUR_OF_ROOT);
    fsm_must(&s->w, decide(s, &s->cy, "access.deny"));
}

static void test_a_grant_that_does_not_allow_the_request_adds_no_reviewers(void **state)
{
    static const char *const terms[] = {"\"login\":\"ops\"",
                                        "\"login\":\"root\",\"max_session\":\"59m\"",
                                        "\"login\":\"root\",\"hours\":\"mon 23:58-23:59\""};
    struct scene *s = *state;
    char name[16], json[128];
    for (size_t i = 0; i < ARRAY_SIZE(terms); i++) {
        (void)snprintf(name, sizeof name, "g%zu", i);
        (void)snprintf(json, sizeof json, "\"reviewers\":\"sec\",%s", terms[i]);
        grant(s, name, "db1", json);
    }
    grant(s, "web", "web*", "\"login\":\"root\",\"reviewers\":\"sec\"");
    grant_lax_and_strict(s);
    request(s, HOUR_OF_ROOT);
    assert_string_equal(fsm_doc_text(&s->w, "reviewers"), "dba,sre");
    expect_refusal(s, decide(s, &s->dan, "access.deny"), "access_request_not_found");

    /* The reviewers follow the grants while the request is open. */
    fsm_request_must(&s->w, "grant.set", "strict", "{\"resource\":\"web*\"}");
    expect_refusal(s, decide(s, &s->cy, "access.deny"), "access_request_not_found");
    grant(s, "late", "db1", "\"login\":\"root\",\"reviewers\":\"sec\",\"record\":\"try\"");
    fsm_must(&s->w, decide(s, &s->dan, "access.approve"));
    expect_temporary_grant(s, "late root try");
}

static void test_a_reviewer_whose_grant_has_expired_cannot_use_another(void **state)
{
    struct scene *s = *state;
    grant_lax_and_strict(s);
    fsm_request_must(&s->w, "grant.set", "strict", "{\"for\":\"2h\"}");
    request(s, HOUR_OF_ROOT);
    s->w.now_ms += 2 * FSM_HOUR;
    expect_refusal(s, decide(s, &s->cy, "access.approve"), "access_request_grant_not_valid");
    fsm_must(&s->w, decide(s, NULL, "access.approve"));
    expect_temporary_grant(s, "lax root off");
}

static void test_a_pending_request_needs_any_grant_and_an_approved_one_its_parent(void **state)
{
    struct scene *s = *state;
    grant_lax_and_strict(s);
    request(s, HOUR_OF_ROOT);
    fsm_request_must(&s->w, "grant.delete", "lax", "%s", "");
    expect_status(s, "pending");
    expect_refusal(s, decide(s, &s->ana, "access.approve"), "access_request_not_found");
    fsm_request_must(&s->w, "grant.delete", "strict", "%s", "");
    expect_status(s, "cancelled grant_deleted");

    grant_lax_and_strict(s);
    request(s, HOUR_OF_ROOT);
    fsm_must(&s->w, decide(s, &s->cy, "access.approve"));
    fsm_request_must(&s->w, "grant.delete", "lax", "%s", "");
    expect_status(s, "approved");
    grant(s, "lax", "db1", "\"login\":\"root\",\"reviewers\":\"sre\"");
    fsm_request_must(&s->w, "grant.delete", "strict", "%s", "");
    expect_status(s, "revoked grant_deleted");
}

static void test_each_team_is_notified_at_its_destination(void **state)
{
    struct scene *s = *state;
    struct buf seen;
    grant_lax_and_strict(s);
    grant(s, "third", "db1", "\"login\":\"root\",\"reviewers\":\"sec\"");
    grant(s, "fourth", "db1", "\"login\":\"root\",\"reviewers\":\"dev\"");
    fsm_request_must(&s->w, "team.set", "dba", "{\"notify\":\"file:a\"}");
    fsm_request_must(&s->w, "team.set", "sec", "{\"notify\":\"file:b\"}");
    fsm_request_must(&s->w, "team.set", "dev", "{\"notify\":\"file:b\"}");
    request(s, HOUR_OF_ROOT);
    buf_init(&seen, 256);
    struct db_stmt *st = access_request_destinations(fsm_db(s->w.fsm), s->id);
    while (db_step(st) == 1) {
        buf_addf(&seen, "[%s]", db_col_text(st, "notify"));
    }
    db_done(st);
    assert_string_equal(buf_cstr(&seen), "[][file:a][file:b]");
    buf_fini(&seen);
}

/* --- changes of what was approved --- */

enum approval_form { PENDING_REQUEST, TEMPORARY_GRANT, APPROVED_LEASE, APPROVAL_FORMS };

/* Under a grant with --approval. An approved request has an active lease afterwards. */
static void obtain(struct scene *s, enum approval_form form, const char *resource)
{
    char json[128];
    if (form == APPROVED_LEASE) {
        s->w.now_ms += 10;
        fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, resource));
        remember_id(s);
    } else {
        (void)snprintf(json, sizeof json, "{\"resource\":\"%s\",\"reason\":\"r\"}", resource);
        request(s, json);
    }
    if (form != PENDING_REQUEST) {
        fsm_must(&s->w, decide(s, NULL, "access.approve"));
        fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, resource));
    }
    assert_int_equal(leases(s), form != PENDING_REQUEST);
}

struct change {
    const char *method, *id, *json;
    const char *cause; /* NULL: the request stays open */
};

/* Leaves no open request. */
static void expect_effect(struct scene *s, enum approval_form form, const char *resource,
                          const struct change *c)
{
    char status[64];
    const bool pending = form == PENDING_REQUEST;
    obtain(s, form, resource);
    fsm_request_must(&s->w, c->method, c->id, "%s", c->json);
    if (c->cause == NULL) {
        expect_status(s, pending ? "pending" : "approved");
        assert_int_equal(leases(s), !pending);
        fsm_must(&s->w, decide(s, &s->bob, "access.cancel"));
    } else {
        (void)snprintf(status, sizeof status, "%s %s", pending ? "cancelled" : "revoked", c->cause);
        expect_status(s, status);
        expect_text(s,
                    "SELECT json_extract(details, '$.comment') FROM cluster_audit_events WHERE"
                    " subject_id = ?1 AND subject_type = 'access_request' ORDER BY seq DESC",
                    c->cause);
    }
    assert_int_equal(leases(s), 0);
    assert_int_equal(fsm_count(&s->w, "SELECT count(parent_grant_id) FROM access_grants"), 0);
}

static void test_a_request_ends_when_its_resource_becomes_another_service(void **state)
{
    static const char changed[] = "resource_changed";
    static const struct change changes[] = {
        {"resource.describe", "db1", "{\"purpose\":\"orders\"}", NULL},
        {"resource.label", "db1", "{\"labels\":[\"env=prod\"]}", NULL},
        {"resource.set", "db1", "{\"node\":\"host\"}", NULL},
        {"resource.set", "db1", "{\"node\":\"other\"}", changed},
        {"resource.set", "db1", "{\"pool\":\"farm\"}", changed},
        {"pool.add", "farm", "{\"node\":\"other\"}", "pool_node_added"},
        {"pool.remove", "farm", "{\"node\":\"other\"}", NULL},
        {"resource.set", "db1", "{\"target_ref\":\"10.0.0.5:5432\"}", changed},
        {"pool.add", "farm", "{\"node\":\"other\"}", NULL},
        {"resource.set", "db1", "{\"node\":\"host\"}", changed},
        {"resource.set", "db1", "{\"local_allowed\":true}", changed},
        {"resource.set", "db1", "{\"protocol\":\"postgres\"}", changed},
        {"resource.set", "db1", "{\"credential_ref\":\"file:admin\"}", changed},
    };
    struct scene *s = *state;
    for (enum approval_form form = PENDING_REQUEST; form < APPROVAL_FORMS; form++) {
        fsm_request_must(&s->w, "pool.create", "", "{\"name\":\"farm\"}");
        fsm_request_must(&s->w, "pool.add", "farm", "{\"node\":\"host\"}");
        grant(s, "plain", "db1", "\"approval\":true");
        for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
            expect_effect(s, form, "db1", &changes[i]);
        }
        scene_fini(s);
        scene_init(s, fsm_levels());
    }
}

static void test_a_policy_that_moves_a_resource_ends_its_approval(void **state)
{
#define POLICY(node) \
    "{\"version\":1,\"policy\":\"p\",\"resources\":{\"web\":{\"protocol\":\"http\",\"node\":\"" node "\"}}}"
    struct scene *s = *state;
    fsm_request_must(&s->w, "policy.apply", "", POLICY("host"));
    grant(s, "plain", "web", "\"reviewers\":\"sre\"");
    expect_effect(s, TEMPORARY_GRANT, "web",
                  &(struct change){"policy.apply", "", POLICY("other"), "resource_changed"});
    expect_refusal(s, fsm_request_lease(&s->w, &s->bob, "web"), "access_request_required");
    assert_non_null(strstr(fsm_doc_text(&s->w, "detail"), "was revoked (resource_changed)"));
}

static void test_an_ordinary_lease_ends_only_when_a_local_target_moves(void **state)
{
    struct scene *s = *state;
    grant(s, "standing", "db1", "\"login\":\"dev\"");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    fsm_request_must(&s->w, "resource.set", "db1", "{\"node\":\"other\"}");
    assert_int_equal(leases(s), 0);
    fsm_request_must(&s->w, "resource.set", "db1", "{\"target_ref\":\"10.0.0.5:22\"}");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    fsm_request_must(&s->w, "resource.set", "db1", "{\"node\":\"host\"}");
    assert_int_equal(leases(s), 1);
}

static void create_subnet(struct scene *s)
{
    fsm_must(&s->w,
             fsm_do(&s->w, CMD_NODE_HEALTH,
                    &(struct node_health){.node_id = fsm_make_node(&s->w, 4, "gateway"),
                                          .health = blob_str("healthy"),
                                          .capabilities = FSM_LIST("can_run_vpn_connector")}));
    fsm_request_must(&s->w, "role.assign", "", "{\"node\":\"gateway\",\"role\":\"vpn-connector\"}");
    fsm_request_must(&s->w, "vpn.create", "",
                     "{\"name\":\"office\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gateway\"]}");
    grant(s, "office", "office", "\"approval\":true,\"to\":[\"10.20.3.0/24\"]");
}

static void test_a_request_ends_when_a_route_policy_opens_more_of_its_subnet(void **state)
{
    static const struct change changes[] = {
        {"vpn.route", "office", "{\"cidr\":\"10.20.9.0/24\",\"action\":\"reach\"}", NULL},
        {"vpn.route", "office", "{\"cidr\":\"10.20.3.0/25\",\"action\":\"refuse\"}", NULL},
        {"vpn.route", "office", "{\"cidr\":\"10.20.8.0/24\",\"action\":\"reach\"}", NULL},
        {"vpn.route", "office", "{\"cidr\":\"10.20.3.0/25\",\"action\":\"around\"}", NULL},
        {"vpn.route", "office", "{\"cidr\":\"10.20.3.7\",\"action\":\"reach\"}", "route_opened"},
        {"vpn.unroute", "office", "{\"cidr\":\"10.20.3.0/25\"}", "route_opened"},
        {"vpn.set", "office", "{\"network6\":\"fd00:1::/48\"}", "route_opened"},
        {"vpn.set", "office", "{\"network6\":\"fd00:1::/64\"}", NULL},
        {"vpn.set", "office", "{\"network6\":\"none\"}", NULL},
    };
    struct scene *s = *state;
    create_subnet(s);
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        expect_effect(s, TEMPORARY_GRANT, "office", &changes[i]);
    }
}

/* A temporary grant has its own copy of the terms, so only a narrower parent ends it. */
static void test_an_approved_lease_ends_when_its_grant_widens(void **state)
{
    static const struct {
        const char *resource, *json;
        bool widens;
    } edits[] = {
        {"db1", "{\"login\":\"ops,root\"}", true},
        {"db1", "{\"login\":\"root\"}", false},
        {"db1", "{\"record\":\"off\"}", true},
        {"desk", "{\"clipboard\":\"in\"}", true},
        {"desk", "{\"clipboard\":\"none\"}", false},
        {"office", "{\"to\":[\"10.20.2.0/23\"]}", true},
        {"office", "{\"to\":[\"10.20.3.7:22\"]}", false},
        {"office", "{\"unset\":[\"to\"]}", true},
    };
    struct scene *s = *state;
    for (enum approval_form form = TEMPORARY_GRANT; form < APPROVAL_FORMS; form++) {
        create_subnet(s);
        fsm_request_must(&s->w, "resource.create", "",
                         "{\"name\":\"desk\",\"protocol\":\"vnc\",\"node\":\"host\"}");
        grant(s, "db1", "db1", "\"approval\":true,\"login\":\"ops\",\"record\":\"try\"");
        grant(s, "desk", "desk", "\"approval\":true,\"clipboard\":\"none\"");
        for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
            const char *cause = form == APPROVED_LEASE ? (edits[i].widens ? "grant_widened" : NULL)
                                                       : (edits[i].widens ? NULL : "grant_changed");
            expect_effect(s, form, edits[i].resource,
                          &(struct change){"grant.set", edits[i].resource, edits[i].json, cause});
        }
        scene_fini(s);
        scene_init(s, fsm_levels());
    }
}

static void test_the_requests_of_level_30_get_their_reviewers_and_terms_at_the_raise(void **state)
{
    struct scene *s = *state;
    char lease[UUID_TEXT_MAX];
    scene_fini(s);
    scene_init(s, LEVEL_30);
    create_subnet(s);
    obtain(s, APPROVED_LEASE, "office");
    memcpy(lease, s->id, sizeof lease);
    grant_lax_and_strict(s);
    request(s, HOUR_OF_ROOT);
    assert_null(strchr(fsm_doc_text(&s->w, "reviewers"), ','));
    fsm_world_raise(&s->w);
    fsm_must(&s->w, decide(s, &s->bob, "access.cancel"));
    assert_string_equal(fsm_doc_text(&s->w, "reviewers"), "dba,sre");
    memcpy(s->id, lease, sizeof lease);
    expect_status(s, "approved");
    fsm_request_must(&s->w, "grant.set", "office", "{\"unset\":[\"to\"]}");
    expect_status(s, "revoked grant_widened");
}

/* --- requests that could never be used --- */

static void test_a_request_that_cannot_be_recorded_is_refused(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"db2\",\"protocol\":\"postgres\",\"node\":\"host\"}");
    grant(s, "strict", "db*", "\"reviewers\":\"dba\",\"record\":\"must\"");
    expect_refusal(s,
                   fsm_request(&s->w, &s->bob, "access.request", "",
                               "{\"resource\":\"db2\",\"reason\":\"r\"}"),
                   "access_request_cannot_record");
}

static void test_a_device_that_is_limited_to_an_organization_requests_no_account(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"shell\",\"protocol\":\"ssh\",\"node\":\"host\","
                     "\"organization_id\":\"acme\"}");
    grant(s, "root", "acme/shell", "\"reviewers\":\"sre\",\"login\":\"root\"");
    assert_int_equal(
        db_exec(fsm_db(s->w.fsm), "UPDATE admin_devices SET organization_id = 'acme'", NULL), 0);
    expect_refusal(s,
                   fsm_request(&s->w, &s->bob, "access.request", "",
                               "{\"resource\":\"shell\",\"login\":\"root\",\"reason\":\"r\"}"),
                   "access_account_from_limited_device");
    request(s, "{\"resource\":\"shell\",\"reason\":\"r\"}");
    expect_text(s, "SELECT coalesce(account, 'none') FROM access_requests WHERE id = ?1", "none");
}

/* Reads pages of one row. `want` has "RESOURCE:ACCOUNTS:REVIEWERS" for each row. */
static void expect_eligible(struct scene *s, const char *resource, const char *want)
{
    static const char *const keys[] = {"resource_name", "accounts", "reviewers"};
    char user[UUID_TEXT_MAX], cursor[128] = "", text[NAME_MAX_BYTES + 1];
    const struct access_viewer viewer = {fsm_id(&s->bob.user, user), "", fsm_levels()};
    struct buf page, seen;
    buf_init(&page, 4096);
    buf_init(&seen, 256);
    do {
        const struct query_args args = {.limit = 1, .cursor = cursor, .now_ms = s->w.now_ms};
        struct mp_writer w;
        struct mp_reader r;
        buf_clear(&page);
        mp_writer_init(&w, &page);
        assert_int_equal(access_eligible_query(fsm_db(s->w.fsm), &viewer, &args,
                                               &(struct access_filter){.resource = resource}, &w,
                                               &ERRMSG_INIT),
                         0);
        mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
        const struct blob item = mp_get_array(&r, 1) == 1 ? mp_skip(&r) : blob_of(NULL, 0);
        for (size_t i = 0; item.len > 0 && i < ARRAY_SIZE(keys); i++) {
            mp_find_str(item, keys[i], text, sizeof text);
            buf_addf(&seen, "%s%s", text, i + 1 < ARRAY_SIZE(keys) ? ":" : " ");
        }
        mp_find_str(buf_blob(&page), "next_cursor", cursor, sizeof cursor);
    } while (cursor[0] != '\0');
    assert_string_equal(buf_cstr(&seen), want);
    buf_fini(&page);
    buf_fini(&seen);
}

static void test_only_usable_grants_are_eligible(void **state)
{
    struct scene *s = *state;
    s->w.now_ms += 10; /* The list follows the ids, which begin with the time. */
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"db2\",\"protocol\":\"postgres\",\"node\":\"host\"}");
    grant(s, "strict", "db*", "\"reviewers\":\"dba\",\"record\":\"must\"");
    s->w.now_ms += 10;
    grant(s, "night", "db*",
          "\"reviewers\":\"sre\",\"login\":\"root\",\"hours\":\"mon 23:58-23:59\","
          "\"protocol\":[\"any\"]");
    grant(s, "standing", "db*", "\"login\":\"dev\"");
    grant(s, "brief", "db*", "\"reviewers\":\"sec\",\"for\":\"1h\"");
    s->w.now_ms += FSM_HOUR;
    expect_eligible(s, NULL, "db1:bob:dba db1:root:sre db2::sre ");
    expect_eligible(s, "DB2", "db2::sre ");
    expect_eligible(s, "db3", "");
}

static void test_a_self_service_resource_is_within_its_administrators_limits(void **state)
{
    struct scene *s = *state;
    struct admin boss, eve;
    admin_make(&s->w, 5, "boss", "organization_admin", "acme", &boss);
    admin_make(&s->w, 6, "eve", "organization_user", "acme", &eve);
    fsm_request_must(&s->w, "pool.create", "", "{\"name\":\"office\"}");
    fsm_request_must(&s->w, "pool.add", "office", "{\"node\":\"host\"}");
    fsm_request_must(&s->w, "pool.set", "office",
                     "{\"organization_id\":\"acme\",\"targets\":[\"10.1.0.0/16\"]}");
    fsm_must(&s->w, fsm_request(&s->w, &boss, "resource.create", "",
                                "{\"name\":\"shell\",\"pool\":\"office\",\"protocol\":\"ssh\","
                                "\"target_ref\":\"10.1.0.1\"}"));
    fsm_request_must(&s->w, "grant.create", "",
                     "{\"user\":\"eve\",\"resource\":\"acme/*\",\"approval\":true}");
    fsm_must(&s->w, fsm_request_lease(&s->w, &eve, "acme/shell"));
    remember_id(s);
    fsm_must(&s->w, decide(s, &boss, "lease.approve"));
    fsm_must(&s->w, fsm_request(&s->w, &boss, "user.disable", "eve", "{}"));
    fsm_must(&s->w, fsm_request(&s->w, &boss, "user.enable", "eve", "{}"));
    pki_key_free(boss.key);
    pki_key_free(eve.key);
}

/* The request is made stale behind the state machine's back, so any review of it ends it. */
static void test_a_change_reviews_only_the_requests_that_it_can_affect(void **state)
{
    struct scene *s = *state;
    grant_lax_and_strict(s);
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"web\",\"protocol\":\"http\",\"node\":\"host\"}");
    request(s, HOUR_OF_ROOT);
    assert_int_equal(
        db_exec(fsm_db(s->w.fsm), "UPDATE access_requests SET account = 'stale'", NULL), 0);
    fsm_request_must(&s->w, "user.disable", "dan", "{}");
    fsm_request_must(&s->w, "team.remove", "sre", "{\"user\":\"ana\"}");
    fsm_request_must(&s->w, "resource.label", "web", "{\"labels\":[\"env=prod\"]}");
    grant(s, "web", "web*", "\"reviewers\":\"sre\"");
    fsm_request_must(&s->w, "grant.delete", "web", "%s", "");
    fsm_request_must(&s->w, "grant.create", "",
                     "{\"user\":\"cy\",\"resource\":\"db1\",\"reviewers\":\"sre\"}");
    expect_status(s, "pending");
    fsm_request_must(&s->w, "resource.label", "db1", "{\"labels\":[\"env=prod\"]}");
    expect_status(s, "cancelled resource_labelled");
}

/* Another version of SQLite can return the rows of a statement without ORDER BY in another order. */
static void test_requests_end_in_the_same_order_on_every_replica(void **state)
{
    static const char *const changes[][3] = {{"team.remove", "dev", "{\"user\":\"bob\"}"},
                                             {"grant.set", "all", "{\"login\":\"other\"}"},
                                             {"grant.set", "one", "{\"login\":\"other\"}"},
                                             {"pool.add", "farm", "{\"node\":\"other\"}"}};
    static const char *const requests[][2] = {
        {"db2", "root"}, {"db3", "root"}, {"db2", "ops"}, {"db2", "dba"}};
    struct scene *s = *state;
    char order[2][512], json[128];
    for (size_t i = 0; i < 2 * ARRAY_SIZE(changes); i++) {
        scene_fini(s);
        scene_init(s, fsm_levels());
        fsm_request_must(&s->w, "pool.create", "", "{\"name\":\"farm\"}");
        fsm_request_must(&s->w, "pool.add", "farm", "{\"node\":\"host\"}");
        for (int n = 2; n <= 3; n++) {
            fsm_request_must(&s->w, "resource.create", "",
                             "{\"name\":\"db%d\",\"protocol\":\"ssh\",\"pool\":\"farm\"}", n);
        }
        grant(s, "all", "db*", "\"login\":\"root\",\"approval\":true");
        grant(s, "one", "db2", "\"login\":\"ops,dba\",\"approval\":true");
        for (size_t k = 0; k < ARRAY_SIZE(requests); k++) {
            (void)snprintf(json, sizeof json,
                           "{\"resource\":\"%s\",\"login\":\"%s\",\"reason\":\"r\"}",
                           requests[k][0], requests[k][1]);
            request(s, json);
        }
        struct db *db = fsm_db(s->w.fsm);
        assert_int_equal(db_exec(db,
                                 i % 2 == 0 ? "PRAGMA reverse_unordered_selects = OFF"
                                            : "PRAGMA reverse_unordered_selects = ON",
                                 NULL),
                         0);
        fsm_request_must(&s->w, changes[i / 2][0], changes[i / 2][1], "%s", changes[i / 2][2]);
        struct db_stmt *st = db_prepare(
            db, "SELECT group_concat(what) FROM (SELECT json_extract(details, '$.resource',"
                " '$.account') AS what FROM cluster_audit_events WHERE event_type ="
                " 'access_request_cancelled' ORDER BY seq LIMIT 10)");
        assert_int_equal(fsm_one_text(st, order[i % 2], sizeof order[0]), 1);
        assert_non_null(strstr(order[i % 2], "],["));
        assert_string_equal(order[0], order[i % 2]);
    }
}

/* A node of release 0.2.0 leaves the recording to the authority, which would continue after a failure. */
static void test_an_older_node_opens_no_recorded_account_in_a_browser_that_only_tries(void **state)
{
    struct scene *s = *state;
    struct fsm_fake host;
    struct config_lease lease;
    struct mp_reader r;
    struct cut config;
    grant(s, "dev", "db1", "\"login\":\"dev\",\"record\":\"try\"");
    grant(s, "root", "db1", "\"login\":\"root\",\"record\":\"must\",\"reviewers\":\"sre\"");
    request(s, HOUR_OF_ROOT);
    fsm_must(&s->w, decide(s, &s->ana, "access.approve"));
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    fsm_fake(2, &host);
    cut_init(&config);
    assert_int_equal(cut_node(fsm_db(s->w.fsm), fsm_level(s->w.fsm), &host.id, &config), 0);
    mp_reader_init(&r, config.body.leases.raw);
    assert_int_equal(msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease),
                     0);
    assert_true(blob_equal(lease.ssh_logins, blob_str("dev")));
    assert_int_equal(lease.grants.count, 2);
    cut_fini(&config);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(test_the_reviewers_of_each_grant_decide_with_its_own_terms),
        SCENE_TEST(test_a_grant_that_does_not_allow_the_request_adds_no_reviewers),
        SCENE_TEST(test_a_reviewer_whose_grant_has_expired_cannot_use_another),
        SCENE_TEST(test_a_pending_request_needs_any_grant_and_an_approved_one_its_parent),
        SCENE_TEST(test_each_team_is_notified_at_its_destination),
        SCENE_TEST(test_a_request_ends_when_its_resource_becomes_another_service),
        SCENE_TEST(test_a_policy_that_moves_a_resource_ends_its_approval),
        SCENE_TEST(test_an_ordinary_lease_ends_only_when_a_local_target_moves),
        SCENE_TEST(test_a_request_ends_when_a_route_policy_opens_more_of_its_subnet),
        SCENE_TEST(test_an_approved_lease_ends_when_its_grant_widens),
        SCENE_TEST(test_the_requests_of_level_30_get_their_reviewers_and_terms_at_the_raise),
        SCENE_TEST(test_a_request_that_cannot_be_recorded_is_refused),
        SCENE_TEST(test_a_device_that_is_limited_to_an_organization_requests_no_account),
        SCENE_TEST(test_only_usable_grants_are_eligible),
        SCENE_TEST(test_a_self_service_resource_is_within_its_administrators_limits),
        SCENE_TEST(test_a_change_reviews_only_the_requests_that_it_can_affect),
        SCENE_TEST(test_requests_end_in_the_same_order_on_every_replica),
        SCENE_TEST(test_an_older_node_opens_no_recorded_account_in_a_browser_that_only_tries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
