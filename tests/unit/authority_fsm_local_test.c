/* What root on an authority's host may decide: everything, or nothing, as the owner says. Each authority sees to it when it
 * applies a command, so a command here stands for what a stolen leader proposes. */
#include "lib/fsm_fixture.h"
#include "lib/msg_catalog.h"

#include "client/login/device.h"
#include "authority/nouns/operations/security_warnings.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/fsm_local.h"
#include "base/file.h"
#include "pki/code_key.h"
#include "pki/login_code.h"
#include "pki/person.h"
#include "pki/statement.h"

#include <setjmp.h>
#include <stdlib.h>
/* after the one above */
#include <cmocka.h>

struct lab {
    struct fsm_world w;
    struct test_ca owner, thief;
    struct pki_key *ops; /* of the laptop of a cluster admin */
    struct uuid ops_id, ops_device;
};

static int order(struct lab *l, const struct test_ca *signer, uint64_t epoch, uint64_t seq,
                 bool read_only)
{
    uint8_t sig[PKI_SIG_BYTES];
    const struct local_order o = {
        .cluster_id = l->owner.cluster_id, .epoch = epoch, .seq = seq, .read_only = read_only};
    local_order_sign(signer->root_key, &o, sig);
    return fsm_do(&l->w, CMD_LOCAL_ADMIN,
                  &(struct local_admin){
                      .read_only = read_only, .seq = seq, .signature = blob_of(sig, sizeof sig)});
}

static int restrict_root(struct lab *l)
{
    return order(l, &l->owner, 1, 1, true);
}

static void bind_device(struct lab *l, const uint8_t hash[32])
{
    uint8_t key[PKI_KEY_BYTES], sig[PKI_SIG_BYTES];
    struct fsm_fake seed;
    struct buf said;
    fsm_fake(1, &seed);
    pki_key_public(l->ops, key);
    const struct access_bind bind = {.cluster_id = l->owner.cluster_id,
                                     .code_hash = blob_of(hash, 32),
                                     .public_key = blob_of(key, sizeof key)};
    buf_init(&said, 256);
    msg_encode(&access_bind_desc, &bind, &said);
    pki_sign(l->ops, ACCESS_BIND_DOMAIN, buf_blob(&said), sig);
    buf_fini(&said);
    struct cmd c = fsm_envelope(&l->w, CMD_DEVICE_BIND);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(seed.id_text);
    fsm_must(&l->w, fsm_do_cmd(&l->w, c,
                               &(struct device_bind){.device_id = l->ops_device,
                                                     .node_id = seed.id,
                                                     .code_hash = bind.code_hash,
                                                     .public_key = bind.public_key,
                                                     .signature = blob_of(sig, sizeof sig),
                                                     .name = blob_str("laptop")}));
}

static struct uuid make_user(struct lab *l, uint32_t n, const char *login, const char *role,
                             uint8_t ret_hash[32])
{
    const struct uuid id = fsm_fake_id(20, n);
    fsm_fake_token(1000 + n, ret_hash);
    fsm_must(&l->w, fsm_do(&l->w, CMD_USER_CREATE,
                           &(struct user_create){.user_id = id,
                                                 .login = blob_str(login),
                                                 .code_id = fsm_fake_id(21, n),
                                                 .code_hash = blob_of(ret_hash, 32),
                                                 .code_expires_at_ms = l->w.now_ms + CODE_LIFE_MS,
                                                 .binding_id = fsm_fake_id(23, n),
                                                 .role = blob_str(role)}));
    return id;
}

static int set_up(void **state)
{
    struct lab *l = xcalloc(1, sizeof *l);
    test_ca_init(&l->owner, 1, 2);
    test_ca_init(&l->thief, 3, 4);
    fsm_world_init_owned(&l->w, &l->owner);
    fsm_world_raise(&l->w);
    l->ops = pki_key_generate();
    l->ops_device = fsm_fake_id(22, 1);
    *state = l;
    return 0;
}

static int set_up_ops(void **state)
{
    uint8_t hash[32];
    (void)set_up(state);
    struct lab *l = *state;
    l->ops_id = make_user(l, 1, "ops", "cluster_admin", hash);
    bind_device(l, hash);
    return 0;
}

static int tear_down(void **state)
{
    struct lab *l = *state;
    fsm_world_fini(&l->w);
    test_ca_fini(&l->owner);
    test_ca_fini(&l->thief);
    pki_key_free(l->ops);
    free(l);
    return 0;
}

/* As the person's device signs it. */
static int as_ops(struct lab *l, const char *target, const char *json, uint64_t kind,
                  const void *body)
{
    uint8_t key[PKI_KEY_BYTES], sig[PKI_SIG_BYTES];
    struct buf proof;
    struct cmd c = fsm_envelope(&l->w, kind);
    struct person_said said = {.cluster_id = l->owner.cluster_id,
                               .request_id = c.request_id,
                               .time_ms = c.time_ms,
                               .http = blob_str("POST"),
                               .target = blob_str(target)};
    pki_sha256(blob_str(json), said.body_hash);
    pki_key_public(l->ops, key);
    person_sign(l->ops, &said, sig);
    const struct person_proof p = {.device_key = blob_of(key, sizeof key),
                                   .signature = blob_of(sig, sizeof sig),
                                   .time_ms = said.time_ms,
                                   .http = said.http,
                                   .target = said.target,
                                   .body = blob_str(json)};
    buf_init(&proof, PERSON_PROOF_MAX);
    msg_encode(&person_proof_desc, &p, &proof);
    c.actor_id = blob_str("user:ops");
    c.person = buf_blob(&proof);
    int rc = fsm_do_cmd(&l->w, c, body);
    buf_fini(&proof);
    return rc;
}

/* --- every kind of command --- */

/* Whether a command of this kind gets as far as what it says, when this actor is said to ask for it. */
static bool is_heard(struct lab *l, uint64_t kind, const char *actor_kind, const char *actor_id)
{
    const struct msg_desc *d = cmd_body_desc(kind);
    struct msg_arena arena = {.count = 0};
    struct errmsg em = ERRMSG_INIT;
    struct buf body, command, doc;
    char reason[ERR_REASON_MAX];
    int result = 0;
    void *sample = xmalloc(d->size);
    msg_sample_fixed(d, &arena, sample);
    for (size_t i = 0; i < d->count; i++) {
        if (d->fields[i].type == MSG_BIN &&
            d->fields[i].max == CMD_CERT_MAX) { /* what cannot be read is no command */
            *(struct blob *)((char *)sample + d->fields[i].offset) = fsm_fake_cert(
                &(struct fsm_fake_cert){.key = 5, .issuer = 1, .serial = 5});
        }
    }
    buf_init(&body, CMD_BODY_MAX);
    buf_init(&command, CMD_BODY_MAX + 1024);
    buf_init(&doc, 1u << 20);
    msg_encode(d, sample, &body);
    struct cmd c = fsm_envelope(&l->w, kind);
    c.actor_kind = blob_str(actor_kind);
    c.actor_id = blob_str(actor_id);
    c.time_ms = l->w.now_ms;
    c.body = buf_blob(&body);
    msg_encode(&cmd_desc, &c, &command);
    assert_int_equal(command.err, 0);
    int rc = fsm_would(l->w.fsm, buf_blob(&command), &result, &doc, &em);
    mp_find_str(buf_blob(&doc), "reason", reason, sizeof reason);
    free(sample);
    msg_arena_free(&arena);
    buf_fini(&body);
    buf_fini(&command);
    buf_fini(&doc);
    return rc != 0 || (strcmp(reason, "local_admin_read_only") != 0 &&
                       strcmp(reason, "actor_not_allowed") != 0);
}

static const struct {
    const char *name, *kind, *id;
} actors[] = {{"root", ACTOR_ADMIN, "uid:0"},
              {"owner", ACTOR_OWNER, ""},
              {"system", ACTOR_SYSTEM, ""},
              {"node", ACTOR_NODE, "0190a000-0000-7000-8000-000000000001"},
              {"token", ACTOR_ADMIN, ACTOR_TOKEN "0190a000-0000-7000-8000-000000000001"}};

static void put_kind(struct lab *l, uint64_t kind, const char *name, struct buf *out)
{
    buf_addf(out, "%-22s", name);
    for (size_t i = 0; i < ARRAY_SIZE(actors); i++) {
        if (is_heard(l, kind, actors[i].kind, actors[i].id)) {
            buf_addf(out, " %s", actors[i].name);
        }
    }
    buf_addf(out, "\n");
}

/* tests/golden/local_admin.txt has for people to read what whoever leads can have committed without any person. A word
 * more there is a thief's. RAP_GOLDEN_WRITE=1 writes it. */
static void test_every_kind_of_command_says_who_asks_for_it(void **state)
{
    static const char path[] = RAP_SOURCE_DIR "/tests/golden/local_admin.txt";
    struct lab *l = *state;
    struct buf now, golden;
    buf_init(&now, 1u << 16);
    buf_init(&golden, 1u << 16);
    fsm_must(&l->w, restrict_root(l));
#define KIND_(NAME, num, name, ...) put_kind(l, num, #name, &now);
    CMD_KINDS(KIND_)
#undef KIND_
    if (getenv("RAP_GOLDEN_WRITE") != NULL) {
        assert_int_equal(file_write_atomic(path, buf_blob(&now), 0644, NULL), 0);
    }
    assert_int_equal(file_read(path, &golden, NULL), 0);
    assert_string_equal(buf_cstr(&now), buf_cstr(&golden));
    buf_fini(&now);
    buf_fini(&golden);
}

static void test_without_the_setting_everybody_is_heard_as_before(void **state)
{
    struct lab *l = *state;
#define KIND_(NAME, num, name, level, risk, who)                                               \
    assert_int_equal(is_heard(l, num, ACTOR_ADMIN, "uid:0"), ((who) & CMD_BY_ADMIN) != 0);      \
    assert_int_equal(is_heard(l, num, ACTOR_OWNER, ""), ((who) & CMD_BY_OWNER) != 0);           \
    assert_int_equal(is_heard(l, num, ACTOR_SYSTEM, ""), ((who) & CMD_BY_SYSTEM) != 0);         \
    assert_int_equal(is_heard(l, num, ACTOR_NODE, "x"), ((who) & CMD_BY_NODE) != 0);
    CMD_KINDS(KIND_)
#undef KIND_
}

/* --- the setting --- */

static void test_the_owner_alone_says_what_root_may(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    fsm_check_refused(w, "another's key", order(l, &l->thief, 1, 1, true), -ERR_DENIED);
    fsm_check_refused(w, "of another epoch", order(l, &l->owner, 2, 1, true), -ERR_DENIED);
    fsm_check_refused(w, "not the next one", order(l, &l->owner, 1, 2, true), -ERR_CONFLICT);
    fsm_check_refused(w, "nothing to undo", order(l, &l->owner, 1, 1, false), -ERR_DECIDED);
    fsm_must(w, restrict_root(l));
    assert_true(fsm_local_read_only(w->fsm));
    fsm_check_refused(w, "read-only already", order(l, &l->owner, 1, 2, true), -ERR_DECIDED);
    fsm_check_refused(w, "a thief undoes it", order(l, &l->thief, 1, 2, false), -ERR_DENIED);
    fsm_must(w, order(l, &l->owner, 1, 2, false));
    fsm_must(w, order(l, &l->owner, 1, 3, true));
    fsm_check_refused(w, "the way back of before", order(l, &l->owner, 1, 2, false), -ERR_CONFLICT);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'cluster_admin_restricted' AND actor_kind = 'owner'"),
                     2);
}

static void set_device_end(struct fsm_world *w, int64_t at_ms)
{
    struct db_stmt *st = db_prepare(fsm_db(w->fsm), "UPDATE admin_devices SET expires_at = ?");
    db_bind_int(st, at_ms);
    assert_int_equal(db_run(st), 0);
}

/* Each step brings the cluster nearer to somebody who could. */
static void test_it_is_refused_while_nobody_could_administer_afterwards(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    uint8_t hash[32];
    fsm_check_refused(w, "nobody at all", restrict_root(l), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "cluster_admin_would_be_missing");
    l->ops_id = make_user(l, 1, "ops", "auditor", hash);
    bind_device(l, hash);
    fsm_check_refused(w, "somebody who reads", restrict_root(l), -ERR_CONFLICT);
    (void)make_user(l, 2, "ana", "cluster_admin", hash);
    fsm_check_refused(w, "somebody who has not logged in", restrict_root(l), -ERR_CONFLICT);
    fsm_must(w, fsm_do(w, CMD_USER_ROLE,
                       &(struct user_role){.user_id = l->ops_id,
                                           .binding_id = fsm_fake_id(24, 1),
                                           .role = blob_str("platform_admin")}));
    fsm_must(w,
             fsm_do(w, CMD_USER_SET, &(struct user_set){.user_id = l->ops_id, .disabled = true}));
    fsm_check_refused(w, "somebody disabled", restrict_root(l), -ERR_CONFLICT);
    fsm_must(w, fsm_do(w, CMD_USER_SET, &(struct user_set){.user_id = l->ops_id}));
    set_device_end(w, w->now_ms);
    fsm_check_refused(w, "somebody whose sign-in is over", restrict_root(l), -ERR_CONFLICT);
    set_device_end(w, w->now_ms + 1000000);
    fsm_must(w, restrict_root(l));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_login_codes"), 0);
}

static int64_t count_valid_logins(struct fsm_world *w)
{
    struct db_stmt *st = db_prepare(
        fsm_db(w->fsm), "SELECT count(*) FROM admin_devices WHERE coalesce(expires_at > ?, 1)");
    db_bind_int(st, w->now_ms);
    return fsm_number(st);
}

/* A job that outlived its key would pass for an ordinary user, and could create recovery codes. */
static void test_the_jobs_of_a_service_account_end_with_its_key(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    uint8_t hash[32];
    fsm_fake_token(2000, hash);
    fsm_must(w, fsm_do(w, CMD_USER_CREATE,
                       &(struct user_create){.user_id = fsm_fake_id(20, 9),
                                             .login = blob_str("ci"),
                                             .code_id = fsm_fake_id(21, 9),
                                             .code_hash = blob_of(hash, sizeof hash),
                                             .code_expires_at_ms = w->now_ms + CODE_LIFE_MS,
                                             .binding_id = fsm_fake_id(23, 9),
                                             .role = blob_str("cluster_admin"),
                                             .robot = true}));
    bind_device(l, hash);
    fsm_check_refused(w, "a job is the only administrator", restrict_root(l), -ERR_CONFLICT);
    assert_int_equal(count_valid_logins(w), 1);

    pki_key_free(l->ops);
    l->ops = pki_key_generate();
    l->ops_device = fsm_fake_id(22, 2);
    l->ops_id = make_user(l, 1, "ops", "cluster_admin", hash);
    bind_device(l, hash);
    assert_int_equal(count_valid_logins(w), 2);
    fsm_must(w, restrict_root(l));
    assert_int_equal(count_valid_logins(w), 1);
}

static int code_for_ops(struct lab *l, const char *actor_kind, const char *actor_id)
{
    uint8_t hash[32];
    fsm_fake_token(++l->w.next_request, hash);
    struct cmd c = fsm_envelope(&l->w, CMD_USER_CODE);
    c.actor_kind = blob_str(actor_kind);
    c.actor_id = blob_str(actor_id);
    return fsm_do_cmd(&l->w, c,
                      &(struct user_code){.user_id = l->ops_id,
                                          .code_id = fsm_fake_id(25, l->w.next_request),
                                          .code_hash = blob_of(hash, sizeof hash),
                                          .code_expires_at_ms = l->w.now_ms + 3600000});
}

static void test_who_leads_makes_no_decision_up(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    const struct uuid web = fsm_make_node(w, 2, "web1");
    const struct node_revoke revoke = {.node_id = web, .reason = blob_str("gone")};
    fsm_must(w, code_for_ops(l, ACTOR_ADMIN, "uid:0"));
    fsm_must(w, restrict_root(l));
    fsm_check_refused(w, "root", code_for_ops(l, ACTOR_ADMIN, "uid:0"), -ERR_DENIED);
    fsm_check_refused(w, "the owner, unsigned", code_for_ops(l, ACTOR_OWNER, ""), -ERR_DENIED);
    fsm_check_refused(w, "a token", code_for_ops(l, ACTOR_ADMIN, "token:x"), -ERR_DENIED);
    fsm_check_refused(w, "a person who signed nothing", code_for_ops(l, ACTOR_ADMIN, "user:ops"),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "root revokes", fsm_do(w, CMD_NODE_REVOKE, &revoke), -ERR_DENIED);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'command_refused' AND json_extract(details, '$.command') ="
                                  " 'user_code'"),
                     4);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_login_codes"), 0);
    fsm_must(w,
             as_ops(l, "/v1/nodes/web1/revoke", "{\"reason\":\"gone\"}", CMD_NODE_REVOKE, &revoke));
}

/* A code that a person makes for another device of theirs. */
static void code_by_ops(struct lab *l, const uint8_t hash[PKI_HASH_BYTES])
{
    char json[128], hex[65];
    hex_encode(hash, PKI_HASH_BYTES, hex);
    (void)snprintf(json, sizeof json, "{\"ttl\":\"1h\",\"code_hash\":\"%s\"}", hex);
    fsm_must(&l->w, as_ops(l, "/v1/users/ops/code", json, CMD_USER_CODE,
                           &(struct user_code){.user_id = l->ops_id,
                                               .code_id = fsm_fake_id(25, ++l->w.next_request),
                                               .code_hash = blob_of(hash, PKI_HASH_BYTES),
                                               .code_expires_at_ms = l->w.now_ms + 3600000}));
}

/* by, for: who signs with the code, and for which device. NULL: nobody does. */
static int show_code(struct lab *l, const uint8_t hash[PKI_HASH_BYTES],
                     const struct pki_key *device, const struct pki_key *code,
                     const struct pki_key *by, const struct pki_key *signed_device)
{
    uint8_t key[PKI_KEY_BYTES], shown[PKI_KEY_BYTES], other[PKI_KEY_BYTES];
    uint8_t sig[PKI_SIG_BYTES], by_code[PKI_SIG_BYTES];
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    pki_key_public(device, key);
    pki_key_public(signed_device, other);
    struct access_bind bind = {.cluster_id = l->owner.cluster_id,
                               .code_hash = blob_of(hash, PKI_HASH_BYTES),
                               .public_key = blob_of(key, sizeof key)};
    access_bind_sign(&bind, device, sig);
    struct device_bind b = {.device_id = fsm_fake_id(22, ++l->w.next_request),
                            .node_id = seed.id,
                            .code_hash = bind.code_hash,
                            .public_key = bind.public_key,
                            .signature = blob_of(sig, sizeof sig),
                            .name = blob_str("phone")};
    if (code != NULL) {
        pki_key_public(code, shown);
        b.code_key = blob_of(shown, sizeof shown);
    }
    if (by != NULL) {
        bind.public_key = blob_of(other, sizeof other);
        access_code_sign(&bind, by, by_code);
        b.code_signature = blob_of(by_code, sizeof by_code);
    }
    struct cmd c = fsm_envelope(&l->w, CMD_DEVICE_BIND);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(seed.id_text);
    return fsm_do_cmd(&l->w, c, &b);
}

/* An authority has the hash of each code, and of one that was shown its key. */
static void test_a_code_is_worth_nothing_to_who_reads_the_state(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    struct pki_key *code = code_key("7F3K-9M2Q-XT4B-C6WP");
    struct pki_key *same = code_key("7f3k9m2qxt4bc6wp"), *mine = pki_key_generate();
    struct pki_key *thief = pki_key_generate();
    uint8_t key[PKI_KEY_BYTES], hash[PKI_HASH_BYTES], old[PKI_HASH_BYTES];
    fsm_must(w, restrict_root(l));
    pki_key_public(code, key);
    code_key_hash(key, hash);
    code_by_ops(l, hash);
    fsm_check_refused(w, "the hash alone", show_code(l, hash, thief, NULL, NULL, thief),
                      -ERR_CODE_UNKNOWN);
    fsm_check_refused(w, "and the key", show_code(l, hash, thief, code, NULL, thief),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "another's signature", show_code(l, hash, thief, code, thief, thief),
                      -ERR_BAD_SIGNATURE);
    fsm_check_refused(w, "for another device", show_code(l, hash, thief, code, code, mine),
                      -ERR_BAD_SIGNATURE);
    fsm_must(w, show_code(l, hash, mine, same, same, mine));
    fsm_check_refused(w, "once", show_code(l, hash, thief, code, code, thief), -ERR_CODE_UNKNOWN);
    assert_int_equal(login_code_hash("7F3K-9M2Q-XT4B-C6WP", old), 0);
    code_by_ops(l, old);
    fsm_check_refused(w, "one that cannot sign", show_code(l, old, thief, code, code, thief),
                      -ERR_CODE_UNKNOWN);
    fsm_must(w, order(l, &l->owner, 1, 2, false));
    fsm_must(w, show_code(l, old, thief, code, code, thief));
    pki_key_free(code);
    pki_key_free(same);
    pki_key_free(mine);
    pki_key_free(thief);
}

/* What the token says was decided when it was made. */
static int make_token(struct lab *l, uint32_t n, bool by_person)
{
    uint8_t hash[32];
    fsm_fake_token(n, hash);
    const struct token_create b = {.token_id = fsm_fake_id(3, n),
                                   .token_hash = blob_of(hash, sizeof hash),
                                   .expires_at_ms = l->w.now_ms + FSM_HOUR,
                                   .max_uses = 1,
                                   .auto_approve = 1};
    return by_person ? as_ops(l, "/v1/tokens", "{\"auto_approve\":true}", CMD_TOKEN_CREATE, &b)
                     : fsm_do(&l->w, CMD_TOKEN_CREATE, &b);
}

static struct uuid knock(struct lab *l, uint32_t n, const char *name)
{
    const struct join_submit s = fsm_submit(&l->w, n, name, n);
    struct cmd c = fsm_envelope(&l->w, CMD_JOIN_SUBMIT);
    c.actor_kind = blob_str(ACTOR_NODE);
    fsm_must(&l->w, fsm_do_cmd(&l->w, c, &s));
    return s.join_id;
}

static int admit(struct lab *l, uint32_t n, struct uuid join_id)
{
    struct fsm_fake host;
    char token[UUID_TEXT_MAX], actor[64];
    const struct uuid id = fsm_fake_id(3, n);
    fsm_fake(n, &host);
    uuid_format(&id, token);
    (void)snprintf(actor, sizeof actor, ACTOR_TOKEN "%s", token);
    struct cmd c = fsm_envelope(&l->w, CMD_JOIN_APPROVE);
    c.actor_id = blob_str(actor);
    return fsm_do_cmd(&l->w, c,
                      &(struct join_approve){.join_id = join_id,
                                             .node_id = host.id,
                                             .cert = fsm_fake_cert(&(struct fsm_fake_cert){
                                                 .key = n, .issuer = 1, .serial = n})});
}

static void test_a_token_admits_hosts_when_a_person_made_it(void **state)
{
    struct lab *l = *state;
    fsm_must(&l->w, make_token(l, 5, false));
    fsm_must(&l->w, restrict_root(l));
    fsm_must(&l->w, make_token(l, 6, true));
    fsm_check_refused(&l->w, "one that root made", admit(l, 5, knock(l, 5, "n5")),
                      -ERR_TOKEN_REVOKED);
    fsm_must(&l->w, admit(l, 6, knock(l, 6, "n6")));
}

/* Its text is in the state, and authorities of the version before write it, too. */
static void test_a_revoked_token_is_refused_in_the_words_of_before(void **state)
{
    struct lab *l = *state;
    fsm_must(&l->w, make_token(l, 5, false));
    const struct uuid waiting = knock(l, 5, "n5");
    fsm_must(&l->w, fsm_do(&l->w, CMD_TOKEN_REVOKE,
                           &(struct token_revoke){.token_id = fsm_fake_id(3, 5)}));
    fsm_check_refused(&l->w, "revoked", admit(l, 5, waiting), -ERR_TOKEN_REVOKED);
    assert_string_equal(fsm_doc_text(&l->w, "reason"), "auto_approval_token_invalid");
}

/* A restored cluster is as the image was, and the owner's key opens it. */
static void test_a_restored_state_is_as_closed_and_the_owner_opens_it(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    struct errmsg em = ERRMSG_INIT;
    char id[UUID_TEXT_MAX], target[128];
    struct buf image;
    fsm_must(w, restrict_root(l));
    buf_init(&image, 64u << 20);
    assert_int_equal(fsm_image(w->fsm, &image), 0);
    fsm_free(w->fsm);
    assert_int_equal(fsm_new(&w->fsm, &em), 0);
    assert_false(fsm_local_read_only(w->fsm));
    assert_int_equal(fsm_restore(w->fsm, buf_blob(&image), &em), 0);
    buf_fini(&image);
    uuid_format(&l->ops_device, id);
    (void)snprintf(target, sizeof target, "/v1/devices/%s/revoke", id);
    fsm_must(w, as_ops(l, target, "{}", CMD_DEVICE_REVOKE,
                       &(struct device_revoke){.device_id = l->ops_device}));
    fsm_check_refused(w, "root", code_for_ops(l, ACTOR_ADMIN, "uid:0"), -ERR_DENIED);
    fsm_must(w, order(l, &l->owner, 1, 2, false));
    fsm_must(w, code_for_ops(l, ACTOR_ADMIN, "uid:0"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_ops, tear_down)

static uint32_t count_warnings(struct lab *l, unsigned voters)
{
    struct mp_writer w;
    struct mp_reader r;
    AUTO_BUF(list, 4096);
    mp_writer_init(&w, &list);
    security_warnings_put(l->w.fsm, voters, l->w.now_ms, &w);
    mp_reader_init(&r, buf_blob(&list));
    return mp_get_array(&r, UINT32_MAX);
}

static void the_warning_needs_three_voters_and_an_owner_who_can_administer(void **state)
{
    static const char *const obstacles[] = {
        "UPDATE admin_users SET status = 'disabled'",
        "UPDATE admin_role_bindings SET role = 'platform_admin'",
        "UPDATE admin_devices SET trust_state = 'revoked'",
        "UPDATE admin_devices SET expires_at = 1",
        "UPDATE admin_devices SET organization_id = 'acme'",
        "UPDATE admin_devices SET gateway_node_id = 'gateway'",
        "UPDATE admin_login_codes SET robot = 1, user_id = (SELECT user_id FROM admin_devices)",
        "UPDATE clusters SET mfa_policy = 'required'",
    };
    struct lab *l = *state;
    struct db *db = fsm_db(l->w.fsm);
    uint8_t hash[32];
    (void)make_user(l, 1, "invited", "owner", hash);
    (void)make_user(l, 2, "boss", "owner", hash);
    assert_int_equal(count_warnings(l, 3), 0);
    bind_device(l, hash);
    assert_int_equal(count_warnings(l, 2), 0);
    for (size_t i = 0; i < ARRAY_SIZE(obstacles); i++) {
        assert_int_equal(count_warnings(l, 3), 1);
        assert_int_equal(db_run(db_prepare(db, "BEGIN")), 0);
        assert_int_equal(db_run(db_prepare(db, obstacles[i])), 0);
        if (count_warnings(l, 3) != 0) {
            fail_msg("a warning remains after %s", obstacles[i]);
        }
        assert_int_equal(db_run(db_prepare(db, "ROLLBACK")), 0);
    }
    fsm_must(&l->w, restrict_root(l));
    assert_int_equal(count_warnings(l, 3), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_warning_needs_three_voters_and_an_owner_who_can_administer, set_up, tear_down),
        TEST(test_every_kind_of_command_says_who_asks_for_it),
        TEST(test_without_the_setting_everybody_is_heard_as_before),
        TEST(test_the_owner_alone_says_what_root_may),
        cmocka_unit_test_setup_teardown(test_it_is_refused_while_nobody_could_administer_afterwards,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_jobs_of_a_service_account_end_with_its_key, set_up,
                                        tear_down),
        TEST(test_who_leads_makes_no_decision_up),
        TEST(test_a_code_is_worth_nothing_to_who_reads_the_state),
        TEST(test_a_token_admits_hosts_when_a_person_made_it),
        TEST(test_a_revoked_token_is_refused_in_the_words_of_before),
        TEST(test_a_restored_state_is_as_closed_and_the_owner_opens_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
