/* People, grants and leases in the state: who may use what, who is told of it, and that everything a lease stands on
 * takes it away from both ends' configuration. */
#include "wire/messages/access_msg.h"
#include "wire/node_msg.h"
#include "lib/fsm_fixture.h"

#include "authority/state/fsm_cut.h"
#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

struct person {
    struct pki_key *key;
    uint8_t public_key[PKI_KEY_BYTES];
    struct uuid user, device;
};

static void code_hash(uint32_t n, uint8_t ret[32])
{
    fsm_fake_token(1000 + n, ret);
}

static int make_user(struct fsm_world *w, uint32_t n, const char *login)
{
    uint8_t hash[32];
    code_hash(n, hash);
    return fsm_do(w, CMD_USER_CREATE,
                  &(struct user_create){.user_id = fsm_fake_id(20, n),
                                        .login = blob_str(login),
                                        .code_id = fsm_fake_id(21, n),
                                        .code_hash = blob_of(hash, sizeof hash),
                                        .code_expires_at_ms = w->now_ms + CODE_LIFE_MS});
}

static int as_node(struct fsm_world *w, struct uuid node, uint64_t kind, const void *body)
{
    char id[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(w, kind);
    uuid_format(&node, id);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(id);
    return fsm_do_cmd(w, c, body);
}

static int log_in(struct fsm_world *w, struct uuid node, uint32_t n, struct person *p)
{
    uint8_t hash[32];
    uint8_t signature[PKI_SIG_BYTES];
    struct buf said;
    struct access_bind bind = {.public_key = blob_of(p->public_key, sizeof p->public_key)};
    code_hash(n, hash);
    if (p->key == NULL) {
        p->key = pki_key_generate();
        pki_key_public(p->key, p->public_key);
    }
    bind.code_hash = blob_of(hash, sizeof hash);
    assert_int_equal(uuid_parse(fsm_doc_text(w, "cluster_id"), &bind.cluster_id), 0);
    buf_init(&said, 256);
    msg_encode(&access_bind_desc, &bind, &said);
    pki_sign(p->key, ACCESS_BIND_DOMAIN, buf_blob(&said), signature);
    buf_fini(&said);
    p->user = fsm_fake_id(20, n);
    p->device = fsm_fake_id(22, n);
    return as_node(w, node, CMD_DEVICE_BIND,
                   &(struct device_bind){.device_id = p->device,
                                         .node_id = node,
                                         .code_hash = bind.code_hash,
                                         .name = blob_str("phone"),
                                         .public_key = bind.public_key,
                                         .signature = blob_of(signature, sizeof signature)});
}

/* What one node is told: leases, and whether it is to dial for the first. */
struct told {
    uint32_t leases;
    bool serves;
    uint32_t egress;
    char target[64], login[80], alias[64];
    uint64_t index;
};

static struct told look(struct fsm_world *w, struct uuid node)
{
    struct cut c;
    struct told t = {.leases = 0};
    struct config_lease l;
    struct mp_reader r;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &node, &c), 0);
    t.leases = c.body.leases.count;
    t.index = c.config_index;
    if (t.leases > 0) {
        mp_reader_init(&r, c.body.leases.raw);
        assert_int_equal(msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, 4096), &l), 0);
        t.serves = l.serves;
        t.egress = l.egress.count;
        (void)snprintf(t.target, sizeof t.target, "%.*s", (int)l.target.len,
                       l.target.len == 0 ? "" : (const char *)l.target.data);
        (void)snprintf(t.alias, sizeof t.alias, "%.*s", (int)l.alias.len,
                       l.alias.len == 0 ? "" : (const char *)l.alias.data);
        (void)snprintf(t.login, sizeof t.login, "%.*s", (int)l.login.len,
                       (const char *)l.login.data);
    }
    cut_fini(&c);
    return t;
}

/* A user, a host to work on, a service behind another one, a grant. */
struct scene {
    struct fsm_world *w;
    struct uuid entry, egress, resource, grant;
    struct uuid cluster;
    struct person ops;
    uint32_t leases;
};

static int grant(struct scene *s, uint32_t n, const struct grant_create *more)
{
    struct grant_create g = *more;
    g.grant_id = s->grant = fsm_fake_id(24, n);
    g.subject_kind = g.subject_kind.len == 0 ? blob_str("user") : g.subject_kind;
    g.subject_id = uuid_is_nil(&g.subject_id) ? s->ops.user : g.subject_id;
    g.resource_id = s->resource;
    return fsm_do(s->w, CMD_GRANT_CREATE, &g);
}

static void scene_init(struct scene *s, struct fsm_world *w)
{
    *s = (struct scene){.w = w, .resource = fsm_fake_id(23, 1)};
    s->entry = fsm_make_node(w, 31, "laptop");
    s->egress = fsm_make_node(w, 32, "dmz");
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = s->resource,
                                                 .name = blob_str("db1"),
                                                 .protocol = blob_str("postgres"),
                                                 .target_ref = blob_str("10.0.0.5:5432"),
                                                 .node_id = s->egress}));
    fsm_must(w, make_user(w, 1, "ops"));
    assert_int_equal(uuid_parse(fsm_doc_text(w, "cluster_id"), &s->cluster), 0);
    fsm_must(w, log_in(w, s->entry, 1, &s->ops));
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->ops.key);
}

struct ask {
    struct uuid node;     /* nil: the entry */
    const char *resource; /* NULL: "db1" */
    const struct pki_key *key;
    int64_t clock_off_ms;
    bool other_cluster, edited, brought_elsewhere;
};

static int ask_lease(struct scene *s, const struct ask *a)
{
    uint8_t signature[PKI_SIG_BYTES];
    uint8_t key[PKI_KEY_BYTES];
    struct buf bytes;
    struct uuid from = uuid_is_nil(&a->node) ? s->entry : a->node;
    const struct pki_key *k = a->key == NULL ? s->ops.key : a->key;
    struct access_ask what = {.cluster_id = a->other_cluster ? fsm_fake_id(1, 9) : s->cluster,
                              .entry_node_id = from,
                              .session_id = fsm_fake_id(25, ++s->leases),
                              .resource = blob_str(a->resource == NULL ? "db1" : a->resource),
                              .asked_at_ms = s->w->now_ms + a->clock_off_ms};
    buf_init(&bytes, ACCESS_ASK_MAX);
    msg_encode(&access_ask_desc, &what, &bytes);
    pki_sign(k, ACCESS_ASK_DOMAIN, buf_blob(&bytes), signature);
    pki_key_public(k, key);
    if (a->edited) {
        bytes.data[bytes.len - 1] ^= 1;
    }
    struct uuid brought = a->brought_elsewhere ? s->egress : from;
    int rc = as_node(s->w, brought, CMD_LEASE_ISSUE,
                     &(struct lease_issue){.lease_id = fsm_fake_id(26, s->leases),
                                           .entry_node_id = brought,
                                           .device_key = blob_of(key, sizeof key),
                                           .ask = buf_blob(&bytes),
                                           .signature = blob_of(signature, sizeof signature),
                                           .resource_id = s->resource});
    buf_fini(&bytes);
    return rc;
}

static void test_a_lease_is_told_to_both_ends_and_to_nobody_else(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct uuid other = fsm_make_node(w, 33, "bystander");
    fsm_must(w, grant(&s, 1, &(struct grant_create){.max_session_ms = FSM_HOUR}));
    uint64_t before = look(w, other).index;
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    assert_string_equal(fsm_doc_text(w, "status"), "active");
    struct told entry = look(w, s.entry);
    struct told egress = look(w, s.egress);
    assert_int_equal(entry.leases, 1);
    assert_false(entry.serves);
    assert_int_equal(entry.egress, 1);
    assert_string_equal(entry.target, ""); /* who asks need not know where it is */
    assert_string_equal(entry.login, "ops");
    assert_int_equal(egress.leases, 1);
    assert_true(egress.serves);
    assert_string_equal(egress.target, "10.0.0.5:5432");
    assert_int_equal(entry.index, w->index);
    assert_int_equal(egress.index, w->index);
    assert_int_equal(look(w, other).leases, 0);
    assert_int_equal(look(w, other).index, before);

    /* The same question has the same answer, and moves nothing, until half of the lease is over. */
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    assert_int_equal(look(w, s.entry).index, entry.index);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    w->now_ms += FSM_HOUR * 2 / 3;
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    assert_int_equal(look(w, s.entry).index, w->index);
    scene_fini(&s);
}

static void test_whatever_a_lease_stands_on_ends_it(void **state)
{
    (void)state;
    enum what {
        LEASE,
        GRANT,
        USER,
        USER_GONE,
        DEVICE,
        ENTRY,
        ENTRY_OFF,
        RESOURCE,
        TARGET,
        TIME,
        WHATS
    };
    const struct blob why = blob_str("test");
    for (int what = 0; what < WHATS; what++) {
        struct fsm_world w;
        struct scene s;
        fsm_world_init(&w);
        fsm_world_raise(&w);
        scene_init(&s, &w);
        fsm_must(&w, grant(&s, 1, &(struct grant_create){0}));
        fsm_must(&w, ask_lease(&s, &(struct ask){0}));
        struct uuid lease = fsm_fake_id(26, s.leases);
        assert_int_equal(look(&w, s.egress).leases, 1);
        int rc = what == LEASE ? fsm_do(&w, CMD_LEASE_REVOKE,
                                        &(struct lease_revoke){.lease_id = lease, .reason = why})
                 : what == GRANT
                     ? fsm_do(&w, CMD_GRANT_DELETE, &(struct grant_delete){.grant_id = s.grant})
                 : what == USER
                     ? fsm_do(&w, CMD_USER_SET,
                              &(struct user_set){.user_id = s.ops.user, .disabled = true})
                 : what == USER_GONE
                     ? fsm_do(&w, CMD_USER_REMOVE, &(struct user_remove){.user_id = s.ops.user})
                 : what == DEVICE ? fsm_do(&w, CMD_DEVICE_REVOKE,
                                           &(struct device_revoke){.device_id = s.ops.device})
                 : what == ENTRY  ? fsm_do(&w, CMD_NODE_REVOKE,
                                           &(struct node_revoke){.node_id = s.entry, .reason = why})
                 : what == ENTRY_OFF
                     ? fsm_do(&w, CMD_MEMBERSHIP_SET,
                              &(struct membership_set){
                                  .node_id = s.entry, .disabled = true, .reason = why})
                 : what == RESOURCE ? fsm_do(&w, CMD_RESOURCE_DELETE,
                                             &(struct resource_delete){.resource_id = s.resource})
                 : what == TARGET
                     ? fsm_do(&w, CMD_RESOURCE_SET,
                              &(struct resource_set){.resource_id = s.resource,
                                                     .protocol = blob_str("postgres"),
                                                     .target_ref = blob_str("10.0.0.6:5432"),
                                                     .node_id = s.egress})
                     : 0;
        if (what == TIME) {
            struct cmd c = fsm_envelope(&w, CMD_LEASE_EXPIRE);
            w.now_ms += LEASE_LIFE_MS;
            c = fsm_envelope(&w, CMD_LEASE_EXPIRE);
            c.actor_kind = blob_str(ACTOR_SYSTEM);
            c.actor_id = blob_of(NULL, 0);
            rc = fsm_do_cmd(&w, c, &(struct lease_expire){.before_ms = w.now_ms});
        }
        fsm_must(&w, rc);
        assert_int_equal(look(&w, s.egress).leases, 0);
        assert_int_equal(look(&w, s.egress).index, w.index);
        assert_int_equal(fsm_count(&w, "SELECT count(*) FROM service_channel_leases"), 0);
        assert_int_equal(
            fsm_count(&w,
                      "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'lease_ended'"),
            1);
        if (what != ENTRY) {
            assert_int_equal(look(&w, s.entry).leases, 0);
        }
        scene_fini(&s);
        fsm_world_fini(&w);
    }
}

static void test_a_lease_is_refused_unless_everything_fits(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct pki_key *stranger = pki_key_generate();
    fsm_check_refused(w, "no grant", ask_lease(&s, &(struct ask){0}), -ERR_NO_GRANT);
    fsm_must(w, grant(&s, 1, &(struct grant_create){0}));
    const struct {
        const char *name;
        struct ask ask;
        int want;
    } cases[] = {
        {"a device nobody bound", {.key = stranger}, -ERR_NOT_LOGGED_IN},
        {"another cluster", {.other_cluster = true}, -ERR_WRONG_CLUSTER},
        {"a changed byte", {.edited = true}, -ERR_BAD_SIGNATURE},
        {"brought by another host", {.brought_elsewhere = true}, -ERR_WRONG_NODE},
        {"another resource than signed", {.resource = "db2"}, -ERR_NO_GRANT},
        {"a clock that is off", {.clock_off_ms = 2 * ASK_AGE_MAX_MS}, -ERR_EXPIRED},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fsm_check_refused(w, cases[i].name, ask_lease(&s, &cases[i].ask), cases[i].want);
    }
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    pki_key_free(stranger);
    scene_fini(&s);
}

/* What nodes are told has an end in bytes: the lease that would be too much is refused, and no replica stops. */
static void test_leases_with_long_names_are_refused_before_a_node_cannot_be_told(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    char target[RESOURCE_REF_MAX_BYTES + 1];
    char secret[RESOURCE_REF_MAX_BYTES + 1];
    char name[NAME_MAX_BYTES + 1];
    scene_init(&s, w);
    (void)snprintf(target, sizeof target, "%0*d.example:443", RESOURCE_REF_MAX_BYTES - 12, 7);
    (void)snprintf(secret, sizeof secret, "file:%0*d", RESOURCE_REF_MAX_BYTES - 5, 7);
    (void)snprintf(name, sizeof name, "r%0*d", NAME_MAX_BYTES - 1, 7);
    struct db_stmt *st = db_prepare(fsm_db(w->fsm),
                                    "UPDATE organization_resources SET"
                                    " name = ?, target_ref = ?, credential_ref = ?");
    db_bind_text(st, name);
    db_bind_text(st, target);
    db_bind_text(st, secret);
    assert_int_equal(db_run(st), 0);
    fsm_must(w, grant(&s, 1, &(struct grant_create){0}));
    fsm_must(w, ask_lease(&s, &(struct ask){.resource = name}));
    unsigned more = LEASES_BYTES_MAX / 880;
    assert_true(more < LEASES_OF_NODE_MAX);
    st = db_prepare(
        fsm_db(w->fsm),
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)"
        " INSERT INTO service_channel_leases SELECT printf('00000000-0000-7000-8000-%012x', i),"
        " cluster_id, organization_id, resource_id, service_class, entry_node_id, grant_id, "
        "user_id,"
        " device_id, printf('%064x', i), status, issued_at, expires_at, approved_by_user_id, "
        "by_name, NULL, terms, grant_ends_at"
        " FROM service_channel_leases, n");
    db_bind_int(st, more);
    assert_int_equal(db_run(st), 0);
    struct person other = {.key = NULL};
    fsm_must(w, make_user(w, 2, "dev"));
    fsm_must(w, log_in(w, s.entry, 2, &other));
    fsm_must(w, grant(&s, 2, &(struct grant_create){.subject_id = other.user}));
    fsm_check_refused(w, "one too many",
                      ask_lease(&s, &(struct ask){.resource = name, .key = other.key}), -ERR_BUSY);
    assert_int_equal(look(w, s.egress).leases, more + 1);
    pki_key_free(other.key);
    scene_fini(&s);
}

static void test_a_web_page_is_asked_for_by_the_host_of_its_target_too(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    s.resource = fsm_fake_id(23, 2);
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = s.resource,
                                                 .name = blob_str("dash"),
                                                 .protocol = blob_str("http"),
                                                 .target_ref = blob_str("Dash.example:3000"),
                                                 .node_id = s.egress}));
    fsm_must(w, grant(&s, 1, &(struct grant_create){0}));
    fsm_check_refused(w, "another host", ask_lease(&s, &(struct ask){.resource = "wiki.example"}),
                      -ERR_NO_GRANT);
    fsm_must(w, ask_lease(&s, &(struct ask){.resource = "dash.example"}));
    assert_string_equal(look(w, s.entry).alias, "dash.example");
    assert_string_equal(look(w, s.entry).target, "");
    scene_fini(&s);
}

static void test_a_code_binds_one_device_once(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    struct person again = {.key = NULL};
    scene_init(&s, w);
    fsm_check_refused(w, "a used code", log_in(w, s.entry, 1, &again), -ERR_CODE_UNKNOWN);
    fsm_must(w, make_user(w, 2, "qa"));
    w->now_ms += CODE_LIFE_MS;
    fsm_check_refused(w, "an old code", log_in(w, s.entry, 2, &again), -ERR_CODE_UNKNOWN);
    fsm_check_refused(w, "a name twice", make_user(w, 3, "qa"), -ERR_NAME_TAKEN);
    pki_key_free(again.key);
    scene_fini(&s);
}

static void test_a_second_person_approves(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    fsm_must(w, grant(&s, 1, &(struct grant_create){.approval = true}));
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    assert_string_equal(fsm_doc_text(w, "status"), "pending");
    assert_int_equal(look(w, s.egress).leases, 0);
    struct lease_approve yes = {.lease_id = fsm_fake_id(26, s.leases)};
    fsm_must(w, fsm_do(w, CMD_LEASE_APPROVE, &yes));
    assert_int_equal(look(w, s.egress).leases, 1);
    fsm_check_refused(w, "twice", fsm_do(w, CMD_LEASE_APPROVE, &yes), -ERR_DECIDED);
    scene_fini(&s);
}

static struct session_report opened(const struct scene *s)
{
    return (struct session_report){
        .session_id = fsm_fake_id(25, 1),
        .event = SESSION_OPENED,
        .egress_node_id = s->egress,
        .entry_node_id = s->entry,
        .lease_id = fsm_fake_id(26, 1),
        .resource_id = s->resource,
        .resource_name = blob_str("db1"),
        .login = blob_str("ops"),
        .device_key = blob_of(s->ops.public_key, sizeof s->ops.public_key),
        .opened_at_ms = s->w->now_ms};
}

static void test_a_session_is_in_the_audit_once_however_often_it_is_reported(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct session_report r = opened(&s);
    fsm_check_refused(w, "another node's word", as_node(w, s.entry, CMD_SESSION_REPORT, &r),
                      -ERR_WRONG_NODE);
    for (int i = 0; i < 3; i++) {
        r.event = i == 0 ? SESSION_OPENED : SESSION_CLOSED;
        r.closed_at_ms = i == 0 ? 0 : w->now_ms + 5000;
        r.bytes_in = 7;
        fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    }
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type LIKE"
                                  " 'access_%'"),
                     2);
    assert_int_equal(fsm_count(w, "SELECT bytes_in FROM access_sessions"), 7);
    /* as after SESSIONS_KEPT others */
    assert_int_equal(db_exec(fsm_db(w->fsm), "DELETE FROM access_sessions", NULL), 0);
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'access_closed'"),
                     1);
    r.session_id = fsm_fake_id(25, 2);
    r.credential = blob_str("file:db1");
    r.closed_at_ms = 0;
    for (int i = 0; i < 4; i++) {
        r.event = i < 2 ? SESSION_SECRET_RESOLVED : SESSION_SECRET_REFUSED;
        fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    }
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type LIKE"
                                  " 'secret_%' AND details LIKE '%\"file:db1\"%'"),
                     2);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_sessions"), 0);
    r.event = SESSION_REFUSED;
    r.closed_at_ms = 0;
    for (int i = 0; i < 2; i++) {
        fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    }
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'access_refused'"),
                     1);
    scene_fini(&s);
}

static void test_a_node_speaks_of_its_own_sessions_and_by_the_names_that_are_known(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct uuid other = fsm_make_node(w, 33, "stolen");
    struct session_report r = opened(&s);
    r.login = blob_str("somebody");
    r.resource_name = blob_str("payroll");
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'access_opened' AND details ->> 'login' = 'ops'"
                                  " AND details ->> 'resource' = 'db1'"),
                     1);
    struct session_report end = r;
    end.event = SESSION_CLOSED;
    end.closed_at_ms = w->now_ms;
    end.egress_node_id = other;
    fsm_check_refused(w, "another's", as_node(w, other, CMD_SESSION_REPORT, &end), -ERR_DENIED);
    end.egress_node_id = s.egress;
    end.session_id = fsm_fake_id(25, 9);
    end.opened_at_ms = INT64_MIN; /* a node says any times */
    end.closed_at_ms = INT64_MAX;
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &end));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_sessions WHERE closed_at IS NULL"),
                     1);
    scene_fini(&s);
}

#define SESSION_COLUMNS "cluster_id, lease_id, resource_id, resource_name, user_id, login, device_name, entry_node_id, egress_node_id, closed_at, bytes_in, bytes_out"
/* It may say so of any number, or forget to say that they ended. */
static void test_a_node_has_no_more_sessions_open_than_it_carries(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct session_report r = opened(&s);
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)"
        " INSERT INTO access_sessions (id, " SESSION_COLUMNS ", opened_at) SELECT"
        " printf('%%08x', i) || substr(id, 9), " SESSION_COLUMNS ", opened_at + i"
        " FROM access_sessions, n",
        SESSIONS_OPEN_MAX - 1);
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, &em), 0);
    free(sql);
    r.session_id = fsm_fake_id(25, 2);
    r.opened_at_ms += SESSIONS_OPEN_MAX;
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_sessions WHERE closed_at IS NULL"),
                     SESSIONS_OPEN_MAX);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'access_closed' AND details ->> 'reason' = 'not_ended'"),
                     1);
    scene_fini(&s);
}

/* One row in the audit says who it was, with what, and why it ended. */
static void check_closed(struct fsm_world *w, const char *reason)
{
    char sql[400];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'access_closed'"
                   " AND details ->> 'login' = 'ops' AND details ->> 'device' = 'phone'"
                   " AND details ->> 'resource' = 'db1' AND details ->> 'seconds' = 5"
                   " AND details ->> 'reason' = '%s'",
                   reason);
    assert_int_equal(fsm_count(w, sql), 1);
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'access_closed'"),
        1);
}

static void test_a_session_that_ends_with_its_user_is_still_told_of_the_device(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct session_report r = opened(&s);
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    fsm_must(w, fsm_do(w, CMD_USER_REMOVE, &(struct user_remove){.user_id = s.ops.user}));
    r.event = SESSION_CLOSED;
    r.closed_at_ms = r.opened_at_ms + 5000;
    r.reason = blob_str("lease_ended");
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    check_closed(w, "lease_ended");
    scene_fini(&s);
}

static void test_a_session_behind_a_revoked_node_is_over(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    struct session_report r = opened(&s);
    fsm_must(w, as_node(w, s.egress, CMD_SESSION_REPORT, &r));
    w->now_ms = r.opened_at_ms + 5000;
    fsm_must(w, fsm_do(w, CMD_NODE_REVOKE,
                       &(struct node_revoke){.node_id = s.egress, .reason = blob_str("stolen")}));
    check_closed(w, "node_revoked");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_sessions WHERE closed_at IS NULL"),
                     0);
    scene_fini(&s);
}

/* So many leases of other devices, from the entry node to the one service. */
static void add_leases(struct scene *s, int count, int64_t issued_ms)
{
    char entry[UUID_TEXT_MAX];
    char resource[UUID_TEXT_MAX];
    char sql[800];
    uuid_format(&s->entry, entry);
    uuid_format(&s->resource, resource);
    (void)snprintf(sql, sizeof sql,
                   "DELETE FROM service_channel_leases; WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL"
                   " SELECT i + 1 FROM n WHERE i < %d) INSERT INTO service_channel_leases (id,"
                   " cluster_id, organization_id, resource_id, service_class, entry_node_id,"
                   " grant_id, device_key, status, issued_at, expires_at) SELECT"
                   " printf('%%08d-0000-7000-8000-000000000000', i), 'c', '', '%s',"
                   " 'remote_workspace', '%s', 'g', printf('%%064d', i), 'active', %lld, %lld"
                   " FROM n",
                   count, resource, entry, (long long)issued_ms,
                   (long long)(s->w->now_ms + FSM_HOUR));
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, NULL), 0);
}

static void test_leases_that_nobody_uses_make_room_for_a_new_one(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    fsm_must(w, grant(&s, 1, &(struct grant_create){0}));
    add_leases(&s, LEASES_OF_NODE_MAX, w->now_ms); /* somebody may be about to use them */
    assert_int_equal(ask_lease(&s, &(struct ask){0}), -ERR_BUSY);
    add_leases(&s, LEASES_OF_NODE_MAX, w->now_ms - FSM_HOUR);
    char sql[600];
    (void)snprintf(
        sql, sizeof sql,
        "UPDATE service_channel_leases SET status = 'pending' WHERE id LIKE '00000001%%';"
        " INSERT INTO access_sessions (id, " SESSION_COLUMNS ", opened_at) SELECT 's', 'c', id,"
        " resource_id, 'web1', NULL, 'dev', NULL, entry_node_id, entry_node_id, %lld, 0, 0, %lld"
        " FROM service_channel_leases WHERE id LIKE '00000002%%'",
        (long long)w->now_ms, (long long)(w->now_ms - FSM_HOUR));
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, NULL), 0);
    fsm_must(w, ask_lease(&s, &(struct ask){0}));
    /* Who waits for an approval, and what was used a moment ago, come last. */
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases WHERE id LIKE"
                                  " '00000001%' OR id LIKE '00000002%' OR id LIKE '00000003%'"),
                     2);
    assert_true(fsm_count(w, "SELECT count(*) FROM service_channel_leases") > 1000);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE"
                                  " event_type = 'lease_ended' AND details LIKE '%unused%'"),
                     16);
    scene_fini(&s);
}

static uint32_t told_addresses(struct fsm_world *w, struct uuid node)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &node, &c), 0);
    uint32_t count = c.body.peers.count + c.body.lease_peers.count;
    cut_fini(&c);
    return count;
}

static void test_whoever_works_on_many_hosts_is_told_where_all_are(void **state)
{
    struct fsm_world *w = *state;
    struct scene s;
    scene_init(&s, w);
    for (uint32_t i = 1; i <= PEERS_MAX + 6; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "web%u", i);
        s.egress = fsm_make_node(w, 100 + i, name);
        s.resource = fsm_fake_id(28, i);
        fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                           &(struct node_health){.node_id = s.egress,
                                                 .health = blob_str("healthy"),
                                                 .address = blob_str("192.0.2.1:7400")}));
        fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                           &(struct resource_create){.resource_id = s.resource,
                                                     .name = blob_str(name),
                                                     .protocol = blob_str("ssh"),
                                                     .node_id = s.egress}));
        fsm_must(w, grant(&s, i, &(struct grant_create){0}));
        fsm_must(w, ask_lease(&s, &(struct ask){.resource = name}));
        assert_int_equal(told_addresses(w, s.entry), i);
    }
    scene_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_lease_is_told_to_both_ends_and_to_nobody_else),
        cmocka_unit_test(test_whatever_a_lease_stands_on_ends_it),
        FSM_TEST_RAISED(test_a_lease_is_refused_unless_everything_fits),
        FSM_TEST_RAISED(test_leases_with_long_names_are_refused_before_a_node_cannot_be_told),
        FSM_TEST_RAISED(test_a_web_page_is_asked_for_by_the_host_of_its_target_too),
        FSM_TEST_RAISED(test_a_code_binds_one_device_once),
        FSM_TEST_RAISED(test_a_second_person_approves),
        FSM_TEST_RAISED(test_a_session_is_in_the_audit_once_however_often_it_is_reported),
        FSM_TEST_RAISED(test_a_node_speaks_of_its_own_sessions_and_by_the_names_that_are_known),
        FSM_TEST_RAISED(test_a_node_has_no_more_sessions_open_than_it_carries),
        FSM_TEST_RAISED(test_a_session_that_ends_with_its_user_is_still_told_of_the_device),
        FSM_TEST_RAISED(test_a_session_behind_a_revoked_node_is_over),
        FSM_TEST_RAISED(test_leases_that_nobody_uses_make_room_for_a_new_one),
        FSM_TEST_RAISED(test_whoever_works_on_many_hosts_is_told_where_all_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
