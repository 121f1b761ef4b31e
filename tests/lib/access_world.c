#include "lib/access_world.h"

#include "authority/nouns/access/lease.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "base/text.h"
#include "lib/fsm_request.h"
#include "lib/gateway_fixture.h"
#include "lib/peer_fixture.h"
#include "lib/policy_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FIRST_STEP_INDEX 1000
#define FAILURE_MAX_BYTES (1u << 20)

/* --- the cluster --- */

/* sam has signed in through SSO, gus is a guest, and mia is a member of an organization. */
static const struct {
    enum subject_kind kind;
    const char *name, *own_account;
} subject_rows[WORLD_SUBJECTS] = {
    {SUBJECT_USER, "ana", "ana"},
    {SUBJECT_USER, "mia", "mia"},
    {SUBJECT_USER, "sam", ""},
    {SUBJECT_USER, "partner:gus", ""},
    {SUBJECT_TEAM, "dev", ACCOUNT_OF_MEMBER},
    {SUBJECT_TEAM, "ops", ACCOUNT_OF_MEMBER},
    {SUBJECT_TEAM, "partner:ops", ACCOUNT_OF_MEMBER},
    {SUBJECT_NODE, "gateway", ""},
    {SUBJECT_NODE, "host", ""},
};

static const struct {
    const char *name;
    enum resource_kind kind;
} resource_rows[WORLD_RESOURCES] = {
    {"web1", RESOURCE_SSH},      {"desk", RESOURCE_DESKTOP},  {"office", RESOURCE_SUBNET},
    {"acme/web2", RESOURCE_SSH}, {"db", RESOURCE_DATABASE},   {"acme/shell", RESOURCE_SSH},
    {"wiki", RESOURCE_OTHER},    {"branch", RESOURCE_SUBNET}, {"acme/kube", RESOURCE_KUBERNETES},
};

#define ENDS(hours) .ends_ms = (FSM_T0 + (hours) * FSM_HOUR)
static const struct world_device device_rows[WORLD_DEVICES] = {
    {.name = "ana/laptop", .subject = 0, .entry = NODE_GATEWAY, .terms = {.kind = DEVICE_CLIENT}},
    {.name = "ana/browser",
     .subject = 0,
     .entry = NODE_AUTHORITY,
     .terms = {.kind = DEVICE_BROWSER}},
    {.name = "ana/phone",
     .subject = 0,
     .entry = NODE_GATEWAY,
     .terms = {.kind = DEVICE_WIREGUARD, ENDS(60)}},
    {.name = "ana/acme",
     .subject = 0,
     .entry = NODE_GATEWAY,
     .terms = {.kind = DEVICE_CLIENT, .organization = "acme"}},
    {.name = "mia/laptop", .subject = 1, .entry = NODE_GATEWAY, .terms = {.kind = DEVICE_CLIENT}},
    {.name = "mia/browser",
     .subject = 1,
     .entry = NODE_AUTHORITY,
     .terms = {.kind = DEVICE_BROWSER, ENDS(12)}},
    {.name = "mia/phone",
     .subject = 1,
     .entry = NODE_GATEWAY,
     .terms = {.kind = DEVICE_WIREGUARD, .organization = "acme", ENDS(30)}},
    {.name = "sam/laptop",
     .subject = 2,
     .entry = NODE_GATEWAY,
     .terms = {.kind = DEVICE_CLIENT, ENDS(24)}},
    {.name = "sam/browser",
     .subject = 2,
     .entry = NODE_AUTHORITY,
     .terms = {.kind = DEVICE_BROWSER}},
    {.name = "gus/laptop", .subject = 3, .entry = NODE_GATEWAY, .terms = {.kind = DEVICE_CLIENT}},
    {.name = "gateway", .subject = 7, .entry = NODE_GATEWAY, .terms = {.kind = DEVICE_CLIENT}},
    {.name = "host", .subject = 8, .entry = NODE_HOST, .terms = {.kind = DEVICE_CLIENT}},
};

static void create_nodes_and_resources(struct access_world *world)
{
    static const char *const commands[][3] = {
        {"role.assign", "", "{\"node\":\"gateway\",\"role\":\"wireguard-gateway\"}"},
        {"role.assign", "", "{\"node\":\"gateway\",\"role\":\"vpn-connector\"}"},
        {"role.assign", "", "{\"node\":\"host\",\"role\":\"vpn-connector\"}"},
        {"group.create", "", "{\"name\":\"builders\"}"},
        {"node.group", "gateway", "{\"group\":\"builders\"}"},
        {"vpn.create", "",
         "{\"name\":\"office\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"host\"]}"},
        {"vpn.create", "",
         "{\"name\":\"branch\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"gateway\"]}"},
        {"resource.create", "",
         "{\"name\":\"web1\",\"protocol\":\"ssh\",\"node\":\"host\",\"labels\":[\"env=prod\"]}"},
        {"resource.create", "",
         "{\"name\":\"web2\",\"protocol\":\"ssh\",\"node\":\"host\",\"organization_id\":\"acme\"}"},
        {"resource.create", "",
         "{\"name\":\"desk\",\"protocol\":\"vnc\",\"node\":\"host\",\"target_ref\":\"desk:5900\"}"},
        {"resource.create", "",
         "{\"name\":\"db\",\"protocol\":\"postgres\",\"node\":\"host\",\"target_ref\":\"db:"
         "5432\",\"credential_ref\":\"file:db\"}"},
        {"resource.create", "",
         "{\"name\":\"kube\",\"protocol\":\"kubernetes\",\"node\":\"host\",\"organization_id\":"
         "\"acme\"}"},
        {"resource.create", "", "{\"name\":\"wiki\",\"protocol\":\"http\",\"node\":\"host\"}"},
        {"pool.create", "", "{\"name\":\"lent\"}"},
        {"pool.add", "lent", "{\"node\":\"host\"}"},
        {"pool.set", "lent", "{\"organization_id\":\"acme\",\"targets\":[\"10.1.0.0/16\"]}"},
    };
    struct fsm_world *w = world->w;
    struct admin boss;
    world->nodes[NODE_AUTHORITY] = world->cluster->self.node_id;
    world->nodes[NODE_GATEWAY] = fsm_make_node(w, NODE_GATEWAY, "gateway");
    world->nodes[NODE_HOST] = fsm_make_node(w, NODE_HOST, "host");
    for (size_t i = NODE_GATEWAY; i < WORLD_NODES; i++) {
        fsm_must(w,
                 fsm_do(w, CMD_NODE_HEALTH,
                        &(struct node_health){.node_id = world->nodes[i],
                                              .health = blob_str("healthy"),
                                              .capabilities = FSM_LIST("can_run_vpn_connector")}));
    }
    admin_make(w, 9, "boss", "organization_admin", "acme", &boss);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        fsm_request_must(w, commands[i][0], commands[i][1], "%s", commands[i][2]);
    }
    fsm_must(w, fsm_request(w, &boss, "resource.create", "",
                            "{\"name\":\"shell\",\"pool\":\"lent\",\"protocol\":\"ssh\",\"target_"
                            "ref\":\"10.1.0.1\"}"));
    if (fsm_level(w->fsm) >= LEVEL_31) {
        fsm_request_must(w, "vpn.set", "office", WORLD_IPV6_PREFIX);
        fsm_request_must(w, "resource.set", "kube", "{\"credential_ref\":\"file:kube\"}");
    }
    fsm_must(w, gateway_report(w, &(struct gateway_report){.node = NODE_GATEWAY}));
    pki_key_free(boss.key);
}

/* Other tests cover the commands that write the rows of guests, SSO users and devices. */
static void create_subjects(struct fsm_world *w, struct admin users[WORLD_USERS])
{
    char id[UUID_TEXT_MAX];
    admin_make(w, 1, "ana", "", "", &users[0]);
    admin_make(w, 2, "mia", "organization_user", "acme", &users[1]);
    admin_make(w, 3, "sam", "", "", &users[2]);
    admin_make(w, 4, "gus", "", "", &users[3]);
    for (size_t i = 0; i < WORLD_USERS; i++) {
        pki_key_free(users[i].key);
    }
    peer_fixture_make_guest(w, fsm_fake_id(92, 2), &users[3]);
    fsm_must(w, fsm_do(w, CMD_IDP_CREATE,
                       &(struct idp_create){.idp_id = fsm_fake_id(35, 1),
                                            .name = blob_str("corp"),
                                            .issuer = blob_str("https://login.corp.example"),
                                            .client_id = blob_str("rap")}));
    assert_int_equal(
        db_run(fsm_select(fsm_db(w->fsm),
                          "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, joined)"
                          " SELECT id, '42', ?, cluster_id, 0 FROM idps",
                          fsm_id(&users[2].user, id))),
        0);
    fsm_request_must(w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"ops\"}");
    fsm_request_must(w, "team.add", "dev", "{\"user\":\"ana\"}");
    fsm_request_must(w, "team.add", "dev", "{\"user\":\"sam\"}");
    fsm_request_must(w, "team.add", "ops", "{\"user\":\"mia\"}");
}

static void insert_device(struct access_world *world, const struct world_device *d, int64_t host)
{
    const bool wireguard = d->terms.kind == DEVICE_WIREGUARD;
    char id[UUID_TEXT_MAX], user[UUID_TEXT_MAX], entry[UUID_TEXT_MAX];
    char key[HEX32], wireguard_key[WIREGUARD_KEY_TEXT_BYTES + 1];
    (void)fsm_hex(blob_of(d->signer.public_key, PKI_KEY_BYTES), key);
    uuid_format(&world->nodes[d->entry], entry);
    wireguard_key_format(d->signer.public_key, wireguard_key);
    struct db_stmt *st = fsm_select(
        fsm_db(world->w->fsm),
        "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, delegated_key,"
        " gateway_node_id, node_id, wireguard_host, organization_id, expires_at, trust_state, "
        "created_at)"
        " SELECT ?, id, ?, ?, ?, ?, ?, ?, nullif(?, 0), nullif(?, ''), nullif(?, 0), 'known', 1 "
        "FROM clusters",
        fsm_id(&d->signer.device, id));
    db_bind_text(st, fsm_id(&d->signer.user, user));
    db_bind_text(st, strchr(d->name, '/') + 1);
    db_bind_text(st, wireguard ? wireguard_key : key);
    db_bind_text(st, wireguard ? key : NULL);
    db_bind_text(st, wireguard ? entry : NULL);
    db_bind_text(st, d->terms.kind == DEVICE_CLIENT ? entry : NULL);
    db_bind_int(st, wireguard ? host : 0);
    db_bind_text(st, d->terms.organization);
    db_bind_int(st, d->terms.ends_ms);
    assert_int_equal(db_run(st), 0);
    if (wireguard && fsm_level(world->w->fsm) >= LEVEL_GATEWAY_GROUPS) {
        st = fsm_select(fsm_db(world->w->fsm),
                        "INSERT INTO wireguard_delegations SELECT gateway_node_id, id, cluster_id,"
                        " delegated_key FROM admin_devices WHERE id = ?",
                        id);
        assert_int_equal(db_run(st), 0);
    }
}

static void set_node_key(struct access_world *world, const struct world_device *d)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(fsm_db(world->w->fsm),
                                    "UPDATE node_identities SET public_key = ?2 WHERE node_id = ?1",
                                    fsm_id(&world->nodes[d->entry], id));
    db_bind_blob(st, blob_of(d->signer.public_key, PKI_KEY_BYTES));
    assert_int_equal(db_run(st), 0);
}

static void create_devices(struct access_world *world, const struct admin users[WORLD_USERS])
{
    for (uint32_t i = 0; i < WORLD_DEVICES; i++) {
        struct world_device *d = &world->devices[i];
        *d = device_rows[i];
        if (d->subject < WORLD_USERS) {
            d->signer = users[d->subject];
            d->signer.device = fsm_fake_id(24, i);
        }
        d->signer.key = pki_key_generate();
        pki_key_public(d->signer.key, d->signer.public_key);
        if (d->subject < WORLD_USERS) {
            insert_device(world, d, 2 + i);
        } else {
            set_node_key(world, d);
        }
    }
}

/* --- the facts --- */

static const char *keep_text(struct world_facts *f, struct db_stmt *row, const char *column)
{
    const char *text = db_col_text(row, column);
    char *copy = f->texts + f->texts_len;
    f->texts_len += strlen(text) + 1;
    CHECK(f->texts_len <= sizeof f->texts);
    return memcpy(copy, text, strlen(text) + 1);
}

/* The position of the column's text among the words, or 0. */
static unsigned read_word(struct db_stmt *row, const char *column, const char *const *words)
{
    for (unsigned i = 0; words[i] != NULL; i++) {
        if (strcmp(words[i], db_col_text(row, column)) == 0) {
            return i;
        }
    }
    return 0;
}

static const char *const record_words[] = {"off", "try", "must", NULL};

static void load_subjects(struct db *db, struct world_facts *f)
{
    for (size_t i = 0; i < WORLD_SUBJECTS; i++) {
        struct world_subject *s = &f->subjects[i];
        struct db_stmt *st = fsm_select(
            db,
            "SELECT id, status, (SELECT group_concat(team_id) FROM team_members WHERE user_id = "
            "u.id)"
            " AS shares FROM admin_users u WHERE login = ?1 UNION ALL SELECT id, '', '' FROM teams"
            " WHERE name = ?1 UNION ALL SELECT id, '', (SELECT group_concat(id) FROM (SELECT "
            "group_id"
            " AS id FROM cluster_memberships WHERE node_id = n.id UNION SELECT r.id FROM"
            " egress_pool_members m, organization_resources r WHERE m.node_id = n.id AND"
            " r.egress_pool_id = m.pool_id AND r.protocol = 'network')) FROM nodes n WHERE name = "
            "?1",
            subject_rows[i].name);
        assert_int_equal(db_step(st), 1);
        *s = (struct world_subject){
            .kind = subject_rows[i].kind,
            .name = subject_rows[i].name,
            .id = keep_text(f, st, "id"),
            .shares = keep_text(f, st, "shares"),
            .terms.is_local_user = subject_rows[i].kind != SUBJECT_NODE &&
                                   strcmp(subject_rows[i].name, "partner:gus") != 0,
            .terms.disabled = strcmp(db_col_text(st, "status"), "disabled") == 0};
        text_copy(s->terms.own_account, sizeof s->terms.own_account,
                  blob_str(subject_rows[i].own_account));
        db_done(st);
    }
}

static void load_resources(struct db *db, unsigned level, struct world_facts *f)
{
    for (size_t i = 0; i < WORLD_RESOURCES; i++) {
        struct world_resource *r = &f->resources[i];
        const char *name = resource_rows[i].name, *slash = strchr(name, '/');
        struct db_stmt *st = fsm_select(
            db,
            "SELECT id, protocol, organization_id, labels, node_id, target_ref, "
            "record, credential_ref FROM organization_resources WHERE name = ?",
            slash == NULL ? name : slash + 1);
        assert_int_equal(db_step(st), 1);
        const bool lacks_roles = resource_has_roles(resource_rows[i].kind) &&
                                 (level < LEVEL_31 || db_col_is_null(st, "credential_ref"));
        *r = (struct world_resource){
            .name = slash == NULL ? name : slash + 1,
            .full_name = name,
            .labels = keep_text(f, st, "labels"),
            .node_id = keep_text(f, st, "node_id"),
            .target = keep_text(f, st, "target_ref"),
            .terms = {.kind = lacks_roles ? RESOURCE_OTHER : resource_rows[i].kind,
                      .record = (enum access_record)read_word(st, "record", record_words),
                      .is_remote = db_col_text(st, "target_ref")[0] != '\0' &&
                                   strncmp(db_col_text(st, "target_ref"), "127.", 4) != 0,
                      .self_service = strcmp(name, "acme/shell") == 0}};
        text_copy(r->terms.id, sizeof r->terms.id, blob_str(db_col_text(st, "id")));
        text_copy(r->terms.protocol, sizeof r->terms.protocol,
                  blob_str(db_col_text(st, "protocol")));
        text_copy(r->terms.organization, sizeof r->terms.organization,
                  blob_str(db_col_text(st, "organization_id")));
        db_done(st);
    }
}

static void load_grants(struct db *db, struct world_facts *f)
{
    static const char *const clipboard_words[] = {"", "in", "out", "none", NULL};
    /* From level 31, the table's columns hide the NULLs. */
    struct db_stmt *st = db_prepare(
        db,
        "SELECT *, NULL AS zone_rule, NULL AS role_terms, NULL AS db_roles, NULL AS kube_groups, "
        "'unrestricted' AS protocols, "
        "coalesce(expires_at, ?1) AS expiry, "
        "coalesce(nullif(max_session_ms, 0), ?1) AS session"
        " FROM access_grants ORDER BY id");
    db_bind_int(st, ACCESS_NEVER);
    while (db_step(st) == 1) {
        CHECK(f->grant_count < MODEL_GRANTS_MAX);
        struct world_grant *g = &f->grants[f->grant_count++];
        *g = (struct world_grant){
            .name = keep_text(f, st, "name"),
            .resource_id = keep_text(f, st, "resource_id"),
            .organization = keep_text(f, st, "organization_id"),
            .pattern = keep_text(f, st, "pattern"),
            .selector = keep_text(f, st, "selector"),
            .parent_id = keep_text(f, st, "parent_grant_id"),
            .terms = {.id = keep_text(f, st, "id"),
                      .subject_id = keep_text(f, st, "subject_id"),
                      .reviewers_team_id = keep_text(f, st, "reviewers_team_id"),
                      .hours = keep_text(f, st, "hours"),
                      .zone_rule = blob_str(keep_text(f, st, "zone_rule")),
                      .ssh_logins = keep_text(f, st, "ssh_logins"),
                      .db_roles = keep_text(f, st, "db_roles"),
                      .kube_groups = keep_text(f, st, "kube_groups"),
                      .protocols = keep_text(f, st, "protocols"),
                      .selects_many = !db_col_is_null(st, "pattern"),
                      .access_rules = keep_text(f, st, "access_rules"),
                      .expires_at_ms = db_col_int(st, "expiry"),
                      .max_session_ms = db_col_int(st, "session"),
                      .record = (enum access_record)read_word(st, "record", record_words),
                      .clipboard_shut = read_word(st, "clipboard", clipboard_words),
                      .role_terms = (unsigned)db_col_int(st, "role_terms"),
                      .of_team = strcmp(db_col_text(st, "subject_kind"), "team") == 0,
                      .temporary = !db_col_is_null(st, "parent_grant_id"),
                      .approval = db_col_int(st, "approval") != 0,
                      .excludes_wireguard = strcmp(db_col_text(st, "wireguard"), "deny") == 0}};
        g->terms.only_supplements = model_only_supplements(&g->terms);
    }
    db_done(st);
}

static void load_leases(struct access_world *world, struct world_facts *f)
{
    struct db_stmt *st = db_prepare(
        fsm_db(world->w->fsm),
        "SELECT l.id, l.grant_id, l.device_key, l.resource_id, l.status, l.expires_at, (SELECT"
        " expires_at FROM access_requests WHERE lease_id = l.id AND status = 'approved') AS"
        " approved_until FROM service_channel_leases l ORDER BY l.id");
    while (db_step(st) == 1) {
        uint8_t key[PKI_KEY_BYTES];
        struct world_lease *l = &f->leases[f->lease_count++];
        *l = (struct world_lease){.id = keep_text(f, st, "id"),
                                  .grant_id = keep_text(f, st, "grant_id"),
                                  .device = world->devices,
                                  .pending = strcmp(db_col_text(st, "status"), "pending") == 0,
                                  .expires_at_ms = db_col_int(st, "expires_at"),
                                  .approved_until_ms = db_col_int(st, "approved_until")};
        assert_int_equal(hex_decode(db_col_text(st, "device_key"), key, sizeof key), 0);
        while (memcmp(l->device->signer.public_key, key, sizeof key) != 0) {
            l->device++;
        }
        while (strcmp(f->resources[l->resource].terms.id, db_col_text(st, "resource_id")) != 0) {
            l->resource++;
        }
    }
    db_done(st);
}

static void load_facts(struct access_world *world)
{
    struct world_facts *f = world->before;
    struct db *db = fsm_db(world->w->fsm);
    world->before = world->facts;
    world->facts = f;
    f->grant_count = f->lease_count = f->texts_len = 0;
    load_subjects(db, f);
    load_resources(db, fsm_level(world->w->fsm), f);
    load_grants(db, f);
    load_leases(world, f);
}

static bool matches_wildcard(const char *pattern, const char *name)
{
    if (pattern[0] == '*') {
        return matches_wildcard(pattern + 1, name) ||
               (name[0] != '\0' && matches_wildcard(pattern, name + 1));
    }
    return pattern[0] == name[0] && (name[0] == '\0' || matches_wildcard(pattern + 1, name + 1));
}

static bool selects_resource(const struct world_grant *g, const struct world_resource *r)
{
    for (const char *const *label = world_labels; *label != NULL; label++) {
        if (strstr(g->selector, *label) != NULL && strstr(r->labels, *label) == NULL) {
            return false;
        }
    }
    return g->pattern[0] == '\0' ? strcmp(g->resource_id, r->terms.id) == 0
                                 : strcmp(g->organization, r->terms.organization) == 0 &&
                                       matches_wildcard(g->pattern, r->name);
}

void world_case(const struct world_facts *f, size_t subject, size_t resource, int64_t now_ms,
                struct drawn_case *ret)
{
    const struct world_subject *s = &f->subjects[subject];
    ret->question = (struct access_question){.now_ms = now_ms};
    ret->facts = (struct access_case){
        .subject = s->terms, .resource = f->resources[resource].terms, .grants = ret->grants};
    for (const struct world_grant *g = f->grants; g < f->grants + f->grant_count; g++) {
        const char *holder = g->terms.subject_id;
        if ((strcmp(holder, s->id) == 0 || strstr(s->shares, holder) != NULL) &&
            selects_resource(g, &f->resources[resource]) &&
            model_covers_resource(&g->terms, &ret->facts.resource)) {
            ret->grants[ret->facts.count++] = g->terms;
        }
    }
}

const struct world_lease *world_find_lease(const struct world_facts *f, const char *id)
{
    for (const struct world_lease *l = f->leases; l < f->leases + f->lease_count; l++) {
        if (strcmp(l->id, id) == 0) {
            return l;
        }
    }
    return NULL;
}

const struct world_grant *world_find_grant(const struct world_facts *f, const char *id)
{
    for (const struct world_grant *g = f->grants; g < f->grants + f->grant_count; g++) {
        if (strcmp(g->terms.id, id) == 0) {
            return g;
        }
    }
    return NULL;
}

/* --- the world --- */

struct access_world *world_new(unsigned level)
{
    struct access_world *world = xcalloc(1, sizeof *world);
    struct admin users[WORLD_USERS];
    void *cluster;
    assert_int_equal(fsm_signed_setup(&cluster), 0);
    struct fsm_signed *x = world->cluster = cluster;
    world->w = &x->w;
    fsm_world_raise_to(world->w, level);
    create_nodes_and_resources(world);
    create_subjects(world->w, users);
    create_devices(world, users);
    fsm_must(world->w, fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                          x->ca.root_key, &UUID_NIL));
    buf_init(&world->plan, RPC_FRAME_MAX);
    buf_init(&world->failure, FAILURE_MAX_BYTES);
    world->before = xcalloc(1, sizeof *world->before);
    world->facts = xcalloc(1, sizeof *world->facts);
    load_facts(world);
    return world;
}

void world_free(struct access_world *world)
{
    void *cluster = world->cluster;
    for (size_t i = 0; i < WORLD_DEVICES; i++) {
        pki_key_free(world->devices[i].signer.key);
    }
    if (world->replica.fsm != NULL) {
        fsm_world_fini(&world->replica);
    }
    (void)fsm_signed_teardown(&cluster);
    buf_fini(&world->plan);
    buf_fini(&world->failure);
    free(world->before);
    free(world->facts);
    free(world);
}

void world_restore_replica(struct access_world *world)
{
    struct buf image;
    buf_init(&image, 64u << 20);
    fsm_world_init_empty(&world->replica);
    assert_int_equal(fsm_image(world->w->fsm, &image), 0);
    assert_int_equal(fsm_restore(world->replica.fsm, buf_blob(&image), &ERRMSG_INIT), 0);
    buf_fini(&image);
}

static int request_lease(const struct access_world *world, struct fsm_world *w,
                         const struct world_device *d, const char *resource, bool roll_back)
{
    uint8_t signature[PKI_SIG_BYTES];
    char entry[UUID_TEXT_MAX];
    struct buf ask, command;
    struct lease_issue body = {.lease_id = fsm_fake_id(90, (uint32_t)w->index),
                               .entry_node_id = world->nodes[d->entry],
                               .device_key = blob_of(d->signer.public_key, PKI_KEY_BYTES),
                               .signature = blob_of(signature, sizeof signature)};
    assert_int_equal(
        query_resolve(w->fsm, &rows_resources, resource, &body.resource_id, &ERRMSG_INIT), 0);
    buf_init(&ask, ACCESS_ASK_MAX);
    buf_init(&command, ENTRY_MAX_BYTES);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = cluster_of(w),
                                    .entry_node_id = body.entry_node_id,
                                    .session_id = body.lease_id,
                                    .resource = blob_str(resource),
                                    .asked_at_ms = w->now_ms},
               &ask);
    body.ask = buf_blob(&ask);
    pki_sign(d->signer.key, ACCESS_ASK_DOMAIN, body.ask, signature);
    struct cmd c = fsm_envelope(w, CMD_LEASE_ISSUE);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(fsm_id(&body.entry_node_id, entry));
    if (roll_back) {
        cmd_encode(&c, &body, &command);
        buf_clear(&w->doc);
        assert_int_equal(fsm_would(w->fsm, buf_blob(&command), &w->rc, &w->doc, &ERRMSG_INIT), 0);
    } else {
        (void)fsm_do_cmd(w, c, &body);
    }
    buf_fini(&command);
    buf_fini(&ask);
    return w->rc;
}

int world_try_lease(struct access_world *world, const struct world_device *device, size_t resource)
{
    return request_lease(world, world->w, device, resource_rows[resource].name, true);
}

static int apply_to(const struct access_world *world, struct fsm_world *w,
                    const struct world_step *step)
{
    const struct world_device *device = step->device < 0 ? NULL : &world->devices[step->device];
    w->now_ms = step->at_ms;
    w->index = FIRST_STEP_INDEX + step->number;
    w->next_request = FIRST_STEP_INDEX * (step->number + 1);
    if (strcmp(step->method, "lease") == 0) {
        return request_lease(world, w, &world->devices[step->device], step->id, false);
    }
    if (strcmp(step->method, "expire") == 0 &&
        (fsm_level(w->fsm) < LEVEL_OLDEST_LIVE || leases_overdue(w->fsm, w->now_ms))) {
        struct cmd c = fsm_envelope(w, CMD_LEASE_EXPIRE);
        c.actor_kind = blob_str(ACTOR_SYSTEM);
        fsm_must(w, fsm_do_cmd(w, c, &(struct lease_expire){.before_ms = w->now_ms}));
    }
    if (strcmp(step->method, "raise") == 0) {
        fsm_world_raise_to(w, (unsigned)strtoul(step->id, NULL, 10));
    }
    return strchr(step->method, '.') == NULL
               ? 0
               : fsm_request(w, device == NULL ? NULL : &device->signer, step->method, step->id,
                             step->json);
}

static void preview_policy(struct access_world *world, const struct world_step *step)
{
    struct policy_attempt a;
    world->w->now_ms = step->at_ms;
    if (policy_attempt_plan(world->w, step->json, POLICY_FORCE, &a) == 0 &&
        policy_attempt_preview(world->w, &a) == 0) {
        buf_add(&world->plan, a.preview.data, a.preview.len);
    }
    policy_attempt_fini(&a);
}

int world_apply(struct access_world *world, const struct world_step *step)
{
    char digest[65], digest_of_replica[65];
    buf_clear(&world->plan);
    if (strcmp(step->method, "policy.apply") == 0) {
        if (fsm_level(world->w->fsm) < LEVEL_OLDEST_LIVE) {
            return -ERR_BUSY; /* A plan needs a live state. */
        }
        preview_policy(world, step);
    }
    const int rc = apply_to(world, world->w, step);
    load_facts(world);
    if (world->replica.fsm != NULL) {
        (void)apply_to(world, &world->replica, step);
        fsm_digest_hex(world->w->fsm, digest);
        fsm_digest_hex(world->replica.fsm, digest_of_replica);
        WORLD_EXPECT(world, NULL, strcmp(digest, digest_of_replica) == 0,
                     "the restored replica has another digest");
    }
    return rc;
}

void world_fail(struct access_world *world, const struct drawn_case *c, const char *check,
                const char *fmt, ...)
{
    char text[8192];
    va_list args;
    if (world->failed_check != NULL) {
        return;
    }
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    world->failed_check = check;
    buf_addf(&world->failure, "%s\n", text);
    if (c != NULL) {
        access_case_describe(&c->facts, &c->question, &world->failure);
    }
}
