/* People who administer: every authority sees for itself, when it applies a command, that the person it names signed that very
 * command and may have it. What stands for a stolen leader here is a command that says something else. */
#include "lib/fsm_people.h"

#include "authority/state/fsm_impl.h"
#include "wire/said.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <cmocka.h>

static int revoke(struct fsm_world *w, const struct admin *a, const char *target, const char *json,
                  struct uuid node, const char *reason)
{
    return as_admin(w, a, target, json, CMD_NODE_REVOKE,
                    &(struct node_revoke){.node_id = node, .reason = blob_str(reason)});
}

static void test_a_revocation_is_the_one_that_was_signed(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    struct uuid web = fsm_make_node(w, 2, "web1");
    struct uuid db = fsm_make_node(w, 3, "db1");
    const char *json = "{\"reason\":\"disk \\\"stolen\\\"\"}";
    fsm_check_refused(w, "another node",
                      revoke(w, &ops, "/v1/nodes/web1/revoke", json, db, "disk \"stolen\""),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "another reason",
                      revoke(w, &ops, "/v1/nodes/web1/revoke", json, web, "retired"),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(
        w, "a dry run",
        revoke(w, &ops, "/v1/nodes/web1/revoke?dry_run=true", json, web, "disk \"stolen\""),
        -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "another act",
                      revoke(w, &ops, "/v1/nodes/web1/disable", json, web, "disk \"stolen\""),
                      -ERR_BAD_SIGNATURE);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE actor_id ="
                                  " 'user:ops'"),
                     0); /* nothing stands in a name that did not sign it */
    fsm_must(w, revoke(w, &ops, "/v1/nodes/WEB1.example.org/revoke?timeout=60000ms", json, web,
                       "disk \"stolen\""));
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'node_revoked'"
                  " AND actor_id = 'user:ops' AND json_extract(details, '$.by.device') = 'laptop'"
                  " AND json_extract(details, '$.by.address') = '192.0.2.9'"),
        1);
    pki_key_free(ops.key);
}

/* The hash is of the body that was signed; the leader puts another one beside it. */
static void test_a_grant_is_the_one_that_was_signed(void **state)
{
    static const char signed_json[] =
        "{\"user\":\"ana\",\"resource\":\"db1\",\"for\":\"8h\",\"hours\":\"mon-fri 08:00-18:00\","
        "\"approval\":true,\"max_session\":\"1h\"}";
    struct fsm_world *w = *state;
    struct admin ops, ana;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "ana", "", "", &ana);
    struct uuid dmz = fsm_make_node(w, 2, "dmz");
    fsm_make_resource(w, 1, "db1", dmz);
    fsm_make_resource(w, 2, "db2", dmz);
    const struct grant_create good = {.grant_id = fsm_fake_id(27, 1),
                                      .subject_kind = blob_str("user"),
                                      .subject_id = ana.user,
                                      .resource_id = fsm_fake_id(26, 1),
                                      .expires_at_ms = w->now_ms + 8 * FSM_HOUR,
                                      .max_session_ms = FSM_HOUR,
                                      .hours = blob_str("mon-fri 08:00-18:00"),
                                      .approval = true};
    struct grant_create bad[7] = {good, good, good, good, good, good, good};
    bad[0].subject_id = ops.user;
    bad[1].resource_id = fsm_fake_id(26, 2);
    bad[2].expires_at_ms = 0;
    bad[3].expires_at_ms += 24 * FSM_HOUR;
    bad[4].max_session_ms = 0;
    bad[5].hours = blob_str("");
    bad[6].approval = false;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        fsm_check_refused(w, "another grant",
                          as_admin(w, &ops, "/v1/grants", signed_json, CMD_GRANT_CREATE, &bad[i]),
                          -ERR_BAD_SIGNATURE);
    }
    fsm_must(w, as_admin(w, &ops, "/v1/grants", signed_json, CMD_GRANT_CREATE, &good));
    const struct grant_delete end = {.grant_id = good.grant_id};
    ops.http = "DELETE";
    fsm_check_refused(w, "another one's end",
                      as_admin(w, &ops, "/v1/grants/ana%2Fdb2", "", CMD_GRANT_DELETE, &end),
                      -ERR_BAD_SIGNATURE);
    fsm_must(w, as_admin(w, &ops, "/v1/grants/ana%2Fdb1", "", CMD_GRANT_DELETE, &end));
    pki_key_free(ops.key);
    pki_key_free(ana.key);
}

static void test_a_body_beside_the_hash_of_the_signed_one_says_nothing(void **state)
{
    struct fsm_world *w = *state;
    static const char json[] = "{\"reason\":\"gone\"}";
    uint8_t hash[PKI_HASH_BYTES];
    struct admin ops;
    struct signed_command c;
    struct person_proof p;
    struct buf forged;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    struct uuid web = fsm_make_node(w, 2, "web1");
    sign_command(w, &ops, "/v1/nodes/web1/revoke", json, CMD_NODE_REVOKE, &c);
    assert_int_equal(msg_decode(&person_proof_desc, MSG_LENIENT, c.cmd.person, &p), 0);
    pki_sha256(blob_str(json), hash);
    p.body_hash = blob_of(hash, sizeof hash);
    p.body = blob_str("{\"reason\":\"stolen\"}");
    buf_init(&forged, PERSON_PROOF_MAX);
    msg_encode(&person_proof_desc, &p, &forged);
    c.cmd.person = buf_blob(&forged);
    fsm_check_refused(
        w, "another body",
        fsm_do_cmd(w, c.cmd, &(struct node_revoke){.node_id = web, .reason = blob_str("stolen")}),
        -ERR_BAD_SIGNATURE);
    buf_fini(&forged);
    buf_fini(&c.proof);
    pki_key_free(ops.key);
}

static void ignore_result(void *data, size_t n, const struct fsm_result *result)
{
    (void)data;
    (void)n;
    (void)result;
}

static int no_names(void *data, int action, const char *table, const char *col, const char *db,
                    const char *trigger)
{
    (void)data;
    (void)db;
    (void)trigger;
    bool name = action == SQLITE_READ && strcmp(table, "nodes") == 0 && strcmp(col, "name") == 0;
    return name ? SQLITE_DENY : SQLITE_OK;
}

/* A refusal would be this replica's alone, and its state another than theirs. */
static void test_who_cannot_compare_stops_and_refuses_nothing(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    struct signed_command c;
    struct fsm_entry e;
    struct errmsg em = ERRMSG_INIT;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    struct uuid web = fsm_make_node(w, 2, "web1");
    sign_command(w, &ops, "/v1/nodes/web1/revoke", "{\"reason\":\"gone\"}", CMD_NODE_REVOKE, &c);
    fsm_entry_begin(&e, w->term);
    fsm_entry_add(&e, c.cmd, &(struct node_revoke){.node_id = web, .reason = blob_str("gone")});
    assert_int_equal(sqlite3_set_authorizer(db_handle(fsm_db(w->fsm)), no_names, NULL), SQLITE_OK);
    assert_int_equal(
        fsm_apply(w->fsm, w->index + 1, w->term, fsm_entry_end(&e), ignore_result, NULL, &em),
        -ERR_IO);
    (void)sqlite3_set_authorizer(db_handle(fsm_db(w->fsm)), NULL, NULL);
    fsm_entry_fini(&e);
    buf_fini(&c.proof);
    pki_key_free(ops.key);
}

static void test_a_read_that_was_signed_changes_nothing(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    const struct node_rename body = {.node_id = fsm_make_node(w, 2, "web1"),
                                     .name = blob_str("web2")};
    ops.http = "GET";
    fsm_check_refused(w, "a read", as_admin(w, &ops, "/v1/nodes", "", CMD_NODE_RENAME, &body),
                      -ERR_BAD_SIGNATURE);
    ops.http = "PATCH";
    fsm_must(w, as_admin(w, &ops, "/v1/nodes/web1", "{\"name\":\"web2\"}", CMD_NODE_RENAME, &body));
    pki_key_free(ops.key);
}

static void test_an_approval_is_for_the_key_that_was_compared(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    struct fsm_fake compared, other;
    char id[UUID_TEXT_MAX], target[128], json[128];
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    (void)fsm_make_token(w, 7, 2);
    struct uuid join = fsm_make_request(w, 7, "web1", 7);
    fsm_fake(7, &compared);
    fsm_fake(8, &other);
    uuid_format(&join, id);
    (void)snprintf(target, sizeof target, "/v1/requests/%s/approve", id);
    const struct join_approve body = {
        .join_id = join,
        .node_id = compared.id,
        .cert = fsm_fake_cert(&(struct fsm_fake_cert){.key = 7, .issuer = 1, .serial = 7})};
    (void)snprintf(json, sizeof json, "{\"fingerprint\":\"%s\"}", other.fingerprint_hex);
    fsm_check_refused(w, "another key", as_admin(w, &ops, target, json, CMD_JOIN_APPROVE, &body),
                      -ERR_BAD_SIGNATURE);
    (void)snprintf(json, sizeof json, "{ \"fingerprint\" : \"%s\" }", compared.fingerprint_hex);
    fsm_must(w, as_admin(w, &ops, target, json, CMD_JOIN_APPROVE, &body));
    pki_key_free(ops.key);
}

static void test_only_their_own_devices_speak_for_a_person(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops, eve;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "eve", "auditor", "", &eve);
    struct uuid web = fsm_make_node(w, 2, "web1");
    const char *target = "/v1/nodes/web1/revoke", *json = "{\"reason\":\"gone\"}";
    fsm_check_refused(w, "a role that reads", revoke(w, &eve, target, json, web, "gone"),
                      -ERR_DENIED);
    const struct role_unassign take = {.node_id = web, .role = blob_str("relay")};
    fsm_check_refused(w, "a role that reads, about a node's",
                      as_admin(w, &eve, "/v1/roles/unassign",
                               "{\"node\":\"web1\",\"role\":\"relay\"}", CMD_ROLE_UNASSIGN, &take),
                      -ERR_DENIED);
    eve.login = "ops";
    fsm_check_refused(w, "somebody else's name", revoke(w, &eve, target, json, web, "gone"),
                      -ERR_DENIED);
    struct cmd bare = fsm_envelope(w, CMD_NODE_REVOKE);
    bare.actor_id = blob_str("user:ops");
    fsm_check_refused(
        w, "no signature",
        fsm_do_cmd(w, bare, &(struct node_revoke){.node_id = web, .reason = blob_str("gone")}),
        -ERR_BAD_SIGNATURE);
    fsm_must(w, fsm_do(w, CMD_DEVICE_REVOKE, &(struct device_revoke){.device_id = ops.device}));
    fsm_check_refused(w, "a revoked device", revoke(w, &ops, target, json, web, "gone"),
                      -ERR_DENIED);
    pki_key_free(ops.key);
    pki_key_free(eve.key);
}

/* A stolen leader has what an auditor signed about a key of their own. */
static void test_a_request_of_somebody_who_reads_becomes_no_decision(void **state)
{
    const struct uuid node = fsm_fake_id(2, 77);
    const struct cert_policy life = {.leaf_life_ms = LEAF_LIFE_MIN_MS};
    const struct mirror_set mirror = {.mode = blob_str("disabled")};
    const struct authority_vote vote = {.node_id = node};
    const struct authority_remove gone = {.node_id = node};
    const struct capability_policy automatic = {.capability = blob_str("relay")};
    char demote[192], remove[128], id[UUID_TEXT_MAX];
    (void)snprintf(remove, sizeof remove, "/v1/authorities/%s", fsm_id(&node, id));
    (void)snprintf(demote, sizeof demote, "%s/demote", remove);
    const struct {
        uint64_t kind;
        const void *body;
        const char *least, *less; /* roles */
        const char *http, *target, *json;
    } rows[] = {
        {CMD_CERT_POLICY, &life, "platform_admin", "cluster_admin", "PATCH", "/v1/trust",
         "{\"leaf_lifetime\":\"1m\"}"},
        {CMD_MIRROR_SET, &mirror, "platform_admin", "cluster_admin", "DELETE", "/v1/mirror", ""},
        {CMD_AUTHORITY_VOTE, &vote, "recovery_admin", "cluster_admin", "POST", demote, "{}"},
        {CMD_AUTHORITY_REMOVE, &gone, "recovery_admin", "auditor", "DELETE", remove, ""},
        {CMD_CAPABILITY_POLICY, &automatic, "cluster_admin", "recovery_admin", "POST",
         "/v1/cluster/capabilities", "{\"capability\":\"relay\",\"manual\":true}"}};
    struct fsm_world *w = *state;
    for (uint32_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct admin may, less;
        char login[2][8];
        (void)snprintf(login[0], sizeof login[0], "a%u", i);
        (void)snprintf(login[1], sizeof login[1], "b%u", i);
        admin_make(w, 2 * i + 1, login[0], rows[i].least, "", &may);
        admin_make(w, 2 * i + 2, login[1], rows[i].less, "", &less);
        may.http = less.http = rows[i].http;
        fsm_check_refused(
            w, cmd_kind_name(rows[i].kind),
            as_admin(w, &less, rows[i].target, rows[i].json, rows[i].kind, rows[i].body),
            -ERR_DENIED);
        int rc = as_admin(w, &may, rows[i].target, rows[i].json, rows[i].kind, rows[i].body);
        if (rc == -ERR_DENIED || rc == -ERR_BAD_SIGNATURE) {
            fail_msg("%s asks for %s", rows[i].least, cmd_kind_name(rows[i].kind));
        }
        pki_key_free(may.key);
        pki_key_free(less.key);
    }
}

static int give(struct fsm_world *w, const struct admin *a, const struct admin *to,
                const char *role, const char *organization)
{
    char target[128], json[256], id[UUID_TEXT_MAX];
    (void)snprintf(target, sizeof target, "/v1/users/%s/roles", fsm_id(&to->user, id));
    (void)snprintf(json, sizeof json, "{\"role\":\"%s\",\"organization_id\":\"%s\"}", role,
                   organization);
    return as_admin(w, a, target, json, CMD_USER_ROLE,
                    &(struct user_role){.user_id = to->user,
                                        .binding_id = fsm_fake_id(24, ++w->next_request),
                                        .role = blob_str(role),
                                        .organization_id = blob_str(organization)});
}

/* Somebody's new code logs in as them. */
static int code(struct fsm_world *w, const struct admin *a, const struct admin *of)
{
    uint8_t hash[32];
    char target[128], json[256], hex[65], id[UUID_TEXT_MAX];
    fsm_fake_token(++w->next_request, hash);
    (void)fsm_hex(blob_of(hash, sizeof hash), hex);
    (void)snprintf(target, sizeof target, "/v1/users/%s/code", fsm_id(&of->user, id));
    (void)snprintf(json, sizeof json, "{\"ttl\":\"1h\",\"code_hash\":\"%s\"}", hex);
    return as_admin(w, a, target, json, CMD_USER_CODE,
                    &(struct user_code){.user_id = of->user,
                                        .code_id = fsm_fake_id(25, w->next_request),
                                        .code_hash = blob_of(hash, sizeof hash),
                                        .code_expires_at_ms = w->now_ms + 3600000});
}

static void forget_keys(const struct admin *const *all)
{
    for (; *all != NULL; all++) {
        pki_key_free((*all)->key);
    }
}

static void test_nobody_gives_or_takes_more_than_they_have(void **state)
{
    struct fsm_world *w = *state;
    struct admin owner, ops, north, south;
    admin_make(w, 1, "boss", "owner", "", &owner);
    admin_make(w, 2, "ops", "cluster_admin", "", &ops);
    admin_make(w, 3, "north", "organization_admin", "north", &north);
    admin_make(w, 4, "south", "organization_user", "south", &south);
    fsm_check_refused(w, "owner", give(w, &ops, &ops, "owner", ""), -ERR_DENIED);
    fsm_check_refused(w, "a code for the owner", code(w, &ops, &owner), -ERR_DENIED);
    fsm_check_refused(w, "somebody of another organization", code(w, &north, &south), -ERR_DENIED);
    fsm_check_refused(w, "a role in the cluster", give(w, &north, &north, "auditor", ""),
                      -ERR_DENIED);
    fsm_check_refused(w, "a role elsewhere", give(w, &north, &north, "organization_user", "south"),
                      -ERR_DENIED);
    fsm_check_refused(w, "no such role", give(w, &owner, &ops, "king", ""), -ERR_ROLE_UNKNOWN);
    fsm_check_refused(w, "a role without its organization",
                      give(w, &owner, &ops, "organization_user", ""), -ERR_INVALID);
    fsm_must(w, give(w, &north, &north, "organization_user", "north"));
    fsm_must(w, give(w, &owner, &ops, "recovery_admin", ""));
    fsm_must(w, code(w, &owner, &ops));
    fsm_must(w, fsm_do(w, CMD_USER_REMOVE, &(struct user_remove){.user_id = ops.user}));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_role_bindings b WHERE NOT EXISTS"
                                  " (SELECT 1 FROM admin_users WHERE id = b.user_id)"),
                     0);
    forget_keys((const struct admin *[]){&owner, &ops, &north, &south, NULL});
}

/* Whoever is in an organization alone is its administrators' to disable, and to log in as with a new code. */
static int revoke_device_of(struct fsm_world *w, const struct admin *by, const struct admin *whose)
{
    char id[UUID_TEXT_MAX], target[96];
    uuid_format(&whose->device, id);
    (void)snprintf(target, sizeof target, "/v1/devices/%s/revoke", id);
    return as_admin(w, by, target, "{}", CMD_DEVICE_REVOKE,
                    &(struct device_revoke){.device_id = whose->device});
}

static void test_a_device_revokes_itself_without_a_role_from_level_30(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, ben;
    fsm_world_raise_to(w, LEVEL_29);
    admin_make(w, 1, "ana", "organization_user", "north", &ana);
    admin_make(w, 2, "ben", "organization_user", "north", &ben);
    assert_int_equal(revoke_device_of(w, &ana, &ana), -ERR_DENIED);
    fsm_world_raise_to(w, LEVEL_30);
    assert_int_equal(revoke_device_of(w, &ana, &ben), -ERR_DENIED);
    fsm_must(w, revoke_device_of(w, &ana, &ana));
    assert_string_equal(fsm_doc_text(w, "trust_state"), "revoked");
    assert_int_equal(revoke_device_of(w, &ana, &ana), -ERR_DENIED);
    forget_keys((const struct admin *[]){&ana, &ben, NULL});
}

static void test_an_organization_takes_in_nobody_of_another_or_of_the_platform(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops, north, south, guest;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "north", "organization_admin", "north", &north);
    admin_make(w, 3, "south", "organization_user", "south", &south);
    admin_make(w, 4, "guest", "organization_user", "south", &guest);
    fsm_must(w, fsm_do(w, CMD_USER_ROLE,
                       &(struct user_role){.user_id = guest.user,
                                           .role = blob_str("organization_user"),
                                           .organization_id = blob_str("south")}));
    const struct admin *others[] = {&ops, &south, &guest};
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        fsm_check_refused(w, others[i]->login,
                          give(w, &north, others[i], "organization_user", "north"), -ERR_DENIED);
    }
    fsm_must(w, give(w, &ops, &guest, "organization_user", "north"));
    fsm_must(w, give(w, &north, &guest, "organization_admin", "north"));
    forget_keys((const struct admin *[]){&ops, &north, &south, &guest, NULL});
}

static int grant(struct fsm_world *w, const struct admin *a, uint32_t n, struct uuid resource)
{
    char json[256], id[UUID_TEXT_MAX];
    uuid_format(&resource, id);
    (void)snprintf(json, sizeof json, "{\"user\":\"%s\",\"resource\":\"%s\"}", a->login, id);
    return as_admin(w, a, "/v1/grants", json, CMD_GRANT_CREATE,
                    &(struct grant_create){.grant_id = fsm_fake_id(27, n),
                                           .subject_kind = blob_str("user"),
                                           .subject_id = a->user,
                                           .resource_id = resource});
}

static void test_a_role_that_reads_the_cluster_widens_no_role_in_an_organization(void **state)
{
    struct fsm_world *w = *state;
    struct admin owner, north;
    const char *const organizations[] = {"north", "south", ""};
    admin_make(w, 1, "boss", "owner", "", &owner);
    admin_make(w, 2, "north", "organization_admin", "north", &north);
    struct uuid dmz = fsm_make_node(w, 2, "dmz");
    for (uint32_t i = 0; i < ARRAY_SIZE(organizations); i++) {
        fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                           &(struct resource_create){.resource_id = fsm_fake_id(26, i),
                                                     .organization_id = blob_str(organizations[i]),
                                                     .name = blob_str("db1"),
                                                     .protocol = blob_str("postgres"),
                                                     .node_id = dmz}));
    }
    fsm_must(w, give(w, &owner, &north, "auditor", ""));
    fsm_must(w, grant(w, &north, 1, fsm_fake_id(26, 0)));
    fsm_check_refused(w, "another organization's", grant(w, &north, 2, fsm_fake_id(26, 1)),
                      -ERR_DENIED);
    fsm_check_refused(w, "the platform's own", grant(w, &north, 3, fsm_fake_id(26, 2)),
                      -ERR_DENIED);
    fsm_must(w, grant(w, &owner, 4, fsm_fake_id(26, 2)));
    pki_key_free(owner.key);
    pki_key_free(north.key);
}

/* What lets hosts in is not made of something else that a person signed, and confirmed. */
static void test_who_is_let_in_is_what_was_signed(void **state)
{
    static const char json[] = "{\"auto_approve\":true,\"name\":\"web9\"}";
    struct fsm_world *w = *state;
    struct admin ops;
    uint8_t hash[32];
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    const struct membership_set shut = {.node_id = fsm_make_node(w, 2, "web1"), .disabled = true};
    const struct membership_set open = {.node_id = shut.node_id};
    fsm_fake_token(5, hash);
    const struct token_create token = {.token_id = fsm_fake_id(3, 5),
                                       .token_hash = blob_of(hash, sizeof hash),
                                       .expires_at_ms = w->now_ms + FSM_HOUR,
                                       .max_uses = 1,
                                       .scope_name = blob_str("web9"),
                                       .auto_approve = 1};
    fsm_check_refused(w, "a group", as_admin(w, &ops, "/v1/groups", json, CMD_TOKEN_CREATE, &token),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "one that approves nothing",
                      as_admin(w, &ops, "/v1/tokens", "{}", CMD_TOKEN_CREATE, &token),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "another secret",
                      as_admin(w, &ops, "/v1/tokens",
                               "{\"auto_approve\":true,\"secret_hash\":\"00\"}", CMD_TOKEN_CREATE,
                               &token),
                      -ERR_BAD_SIGNATURE);
    fsm_must(w, as_admin(w, &ops, "/v1/tokens", json, CMD_TOKEN_CREATE, &token));
    fsm_must(w, as_admin(w, &ops, "/v1/nodes/web1/disable", "{}", CMD_MEMBERSHIP_SET, &shut));
    fsm_check_refused(w, "to disable it",
                      as_admin(w, &ops, "/v1/nodes/web1/disable", "{}", CMD_MEMBERSHIP_SET, &open),
                      -ERR_BAD_SIGNATURE);
    fsm_must(w, as_admin(w, &ops, "/v1/nodes/web1/enable", "{}", CMD_MEMBERSHIP_SET, &open));
    pki_key_free(ops.key);
}

static void test_json_is_read_in_one_way_or_not_at_all(void **state)
{
    static const struct {
        const char *json, *value;
        bool fits;
    } rows[] = {
        {"{\"a\":\"x\"}", "x", true},
        {" { \"b\" : [1, {\"a\": \"y\"}], \"a\" : \"x\" } ", "x", true},
        {"{\"a\":\"x\\\\\\\"/\\/\"}", "x\\\"//", true},
        {"{\"a\":\"xy\"}", "x", false},
        {"{\"a\":\"x\"}", "xy", false},
        {"{\"b\":{\"a\":\"x\"}}", "x", false},
        {"{\"a\":\"x\",\"a\":\"y\"}", "x", false},
        {"{\"a\":\"x\",\"\\u0061\":\"y\"}", "x", false},
        {"{\"a\":\"\\u0078\"}", "x", false},
        {"{\"a\":\"x\"", "x", false},
        {"{\"a\":\"x\"} {}", "x", false},
        {"{\"a\":\"x\",}", "x", false},
        {"{\"a\":\"x", "x", false},
        {"{\"a\":\"x\\", "x", false},
        {"[\"a\",\"x\"]", "x", false},
        {"{}", "", true},
        {"", "", true},
        {"{\"a\":null}", "", true},
        {"{\"a\":\"\"}", "", true},
        {"{\"a\":true}", "", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (said_text(blob_str(rows[i].json), "a", blob_str(rows[i].value)) != rows[i].fits) {
            fail_msg("%s against \"%s\"", rows[i].json, rows[i].value);
        }
    }
    assert_true(said_flag(blob_str("{\"force\":true}"), "force", true));
    assert_false(said_flag(blob_str("{\"force\":true}"), "force", false));
    assert_true(said_flag(blob_str("{}"), "force", false));
    assert_false(said_flag(blob_str("{\"force\":\"true\"}"), "force", true));
}

static void test_a_list_of_texts_is_read_in_one_way_or_not_at_all(void **state)
{
    static const struct {
        const char *json;
        int second, third; /* what said_item says of these places */
    } rows[] = {
        {"{\"a\":[\"x\",\"y\"]}", 1, 0},
        {"{ \"a\" : [ \"x\" , \"y\" , \"z\" ] }", 1, 1},
        {"{\"a\":[]}", 0, 0},
        {"{\"a\":[\"x\",\"\\u0079\"]}", -1, 0},
        {"{\"a\":[\"x\" \"y\"]}", -1, -1},
        {"{\"a\":[\"x\",1]}", -1, -1},
        {"{\"a\":[\"x\",]}", -1, -1},
        {"{\"a\":\"x\"}", -1, -1},
        {"{}", -1, -1},
        {"{\"a\":[\"x\"],\"a\":[\"x\",\"y\"]}", -1, -1},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct blob item = blob_str("none");
        int second = said_item(blob_str(rows[i].json), "a", 1, &item);
        bool good = blob_equal(item, blob_str(second == 1 ? "y" : "none"));
        if (!good || second != rows[i].second ||
            said_item(blob_str(rows[i].json), "a", 2, &item) != rows[i].third) {
            fail_msg("%s", rows[i].json);
        }
    }
}

static void test_a_target_says_one_thing(void **state)
{
    struct blob at;
    (void)state;
    const struct {
        const char *target;
        bool dry, fits;
    } rows[] = {
        {"/v1/nodes/web1/revoke", false, true},
        {"/v1/nodes/web1/revoke?timeout=5s", false, true},
        {"/v1/nodes/web1/revoke?dry_run=true&timeout=5s", true, true},
        {"/v1/nodes/web1/revoke?dry_run=true", false, false},
        {"/v1/nodes/web1/revoke?%64ry_run=true", false, false},
        {"/v1/nodes/web1/revoke?timeout=5s&dry%5frun=true", false, false},
        {"/v1/nodes/web1/revoke", true, false},
        {"/v1/nodes/a/web1/revoke", false, false},
        {"/v1/nodes/revoke", false, false},
        {"/v2/nodes/web1/revoke", false, false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (said_path(blob_str(rows[i].target), "/v1/nodes/", &at, "/revoke", rows[i].dry) !=
            rows[i].fits) {
            fail_msg("%s", rows[i].target);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_a_device_revokes_itself_without_a_role_from_level_30),
        FSM_TEST_RAISED(test_a_revocation_is_the_one_that_was_signed),
        FSM_TEST_RAISED(test_a_grant_is_the_one_that_was_signed),
        FSM_TEST_RAISED(test_a_body_beside_the_hash_of_the_signed_one_says_nothing),
        FSM_TEST_RAISED(test_who_cannot_compare_stops_and_refuses_nothing),
        FSM_TEST_RAISED(test_a_read_that_was_signed_changes_nothing),
        FSM_TEST_RAISED(test_an_approval_is_for_the_key_that_was_compared),
        FSM_TEST_RAISED(test_only_their_own_devices_speak_for_a_person),
        FSM_TEST_RAISED(test_a_request_of_somebody_who_reads_becomes_no_decision),
        FSM_TEST_RAISED(test_nobody_gives_or_takes_more_than_they_have),
        FSM_TEST_RAISED(test_an_organization_takes_in_nobody_of_another_or_of_the_platform),
        FSM_TEST_RAISED(test_a_role_that_reads_the_cluster_widens_no_role_in_an_organization),
        FSM_TEST_RAISED(test_who_is_let_in_is_what_was_signed),
        cmocka_unit_test(test_json_is_read_in_one_way_or_not_at_all),
        cmocka_unit_test(test_a_list_of_texts_is_read_in_one_way_or_not_at_all),
        cmocka_unit_test(test_a_target_says_one_thing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
