/* Approved devices: which connections an approval covers, and when it ends. The resource "db" needs an approved device. */
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/computer.h"
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/fsm_time.h"
#include "lib/gateway_fixture.h"

#include "base/text.h"
#include "wire/messages/trust_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define DAY_MS (24 * FSM_HOUR)
#define APPROVED "SELECT count(*) FROM nodes WHERE approved_at IS NOT NULL"
#define LEASES "SELECT count(*) FROM service_channel_leases"
#define EVENTS(type) "SELECT count(*) FROM cluster_audit_events WHERE event_type = '" type "'"

/* The fsm_fake numbers of the nodes. */
enum { JUMP = 1, SERVER, LAPTOP, OTHER };

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct admin ana, bob;
    uint8_t logins;
    struct test_ca next_root;
    uint64_t trust_seq;
};

static struct fsm_fake fake(uint32_t node)
{
    struct fsm_fake f;
    fsm_fake(node, &f);
    return f;
}

static struct blob certificate(struct scene *s, uint32_t key)
{
    return fsm_fake_cert(&(struct fsm_fake_cert){.key = key,
                                                 .issuer = 1,
                                                 .serial = (uint32_t)s->w->index,
                                                 .not_after_ms = s->w->now_ms + 30 * DAY_MS});
}

/* As POST /v1/computers. `kept` is the node that the computer already has, or 0. */
static int admit(struct scene *s, const struct admin *who, uint32_t token, uint32_t kept,
                 struct blob cert)
{
    uint8_t hash[32];
    char hex[65], json[256];
    fsm_fake_token(token, hash);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(json, sizeof json, "{\"secret_hash\":\"%s\",\"node_id\":\"%s\"}", hex,
                   kept == 0 ? "" : fake(kept).id_text);
    return as_admin(s->w, who, "/v1/computers", json, CMD_COMPUTER_ADMIT,
                    &(struct computer_admit){.token_id = fsm_fake_id(3, token),
                                             .token_hash = blob_of(hash, sizeof hash),
                                             .expires_at_ms = s->w->now_ms + FSM_HOUR / 6,
                                             .node_id = kept == 0 ? UUID_NIL : fake(kept).id,
                                             .cert = cert});
}

static void join(struct scene *s, const struct admin *who, uint32_t node, const char *name)
{
    fsm_must(s->w, admit(s, who, node, 0, blob_of(NULL, 0)));
    const struct uuid request = fsm_make_request(s->w, node, name, node);
    fsm_must(s->w, fsm_do(s->w, CMD_JOIN_APPROVE,
                          &(struct join_approve){.join_id = request,
                                                 .node_id = fake(node).id,
                                                 .cert = certificate(s, node)}));
}

/* Ana gets a new device, whose login lasts for an hour. */
static void log_in(struct scene *s)
{
    const uint8_t code[32] = {++s->logins};
    fsm_must(s->w, fsm_do(s->w, CMD_USER_CODE,
                          &(struct user_code){.user_id = s->ana.user,
                                              .code_id = fsm_fake_id(28, s->logins),
                                              .code_hash = blob_of(code, sizeof code),
                                              .code_expires_at_ms = s->w->now_ms + FSM_HOUR}));
    pki_key_free(s->ana.key);
    s->ana.device = fsm_fake_id(29, s->logins);
    fsm_must(s->w, admin_bind(s->w, &s->ana, code, FSM_HOUR));
}

static void log_in_on_laptop(struct scene *s)
{
    log_in(s);
    fsm_must(s->w, admit(s, &s->ana, 100u + s->logins, LAPTOP, blob_of(NULL, 0)));
}

static int approve_with(struct scene *s, const struct admin *who, const char *name,
                        const char *fingerprint)
{
    char json[400];
    (void)snprintf(json, sizeof json, "{\"fingerprint\":\"%s\"}", fingerprint);
    return fsm_request(s->w, who, "device.approve", name, json);
}

static void approve(struct scene *s, uint32_t node)
{
    fsm_must(s->w, approve_with(s, NULL, fake(node).id_text, fake(node).fingerprint_hex));
}

static void expect_access(struct scene *s, const struct admin *who, uint32_t node)
{
    fsm_must(s->w, fsm_request_lease_at(s->w, node, who, "db"));
}

static void expect_refusal(struct scene *s, const struct admin *who, uint32_t node)
{
    assert_int_equal(fsm_request_lease_at(s->w, node, who, "db"), -ERR_NO_GRANT);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "device_unapproved");
}

static int setup_at(void **state, unsigned level)
{
    struct scene *s = *state = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    struct fsm_signed *x = s->signed_state;
    s->w = &x->w;
    fsm_world_raise_to(s->w, level);
    fsm_must(s->w, fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                      x->ca.root_key, &UUID_NIL));
    (void)fsm_make_node(s->w, JUMP, "jump");
    (void)fsm_make_node(s->w, SERVER, "server");
    admin_make(s->w, 1, "ana", "", "", &s->ana);
    admin_make(s->w, 2, "bob", "", "", &s->bob);
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"db\",\"protocol\":\"ssh\",\"node\":\"server\"}");
    for (int i = 0; i < 2; i++) {
        fsm_request_must(s->w, "grant.create", "",
                         "{\"user\":\"%s\",\"resource\":\"db\",\"devices\":\"approved\"}",
                         i == 0 ? "ana" : "bob");
    }
    log_in(s);
    join(s, &s->ana, LAPTOP, "ana-laptop");
    return 0;
}

static int setup(void **state)
{
    return setup_at(state, fsm_levels());
}

static int setup_32(void **state)
{
    return setup_at(state, LEVEL_32);
}

static int teardown(void **state)
{
    struct scene *s = *state;
    if (s->trust_seq > 0) {
        test_ca_fini(&s->next_root);
    }
    pki_key_free(s->ana.key);
    pki_key_free(s->bob.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

static void test_an_approval_opens_the_grant_and_its_withdrawal_ends_the_lease(void **state)
{
    struct scene *s = *state;
    expect_refusal(s, &s->ana, LAPTOP);
    fsm_must(s->w, approve_with(s, NULL, "ana-laptop", fake(LAPTOP).fingerprint_hex));
    assert_int_equal(approve_with(s, NULL, "ana-laptop", fake(LAPTOP).fingerprint_hex),
                     -ERR_DECIDED);
    expect_access(s, &s->ana, LAPTOP);
    assert_int_equal(fsm_count(s->w, LEASES), 1);
    fsm_request_must(s->w, "device.unapprove", "ana-laptop", "{\"reason\":\"sold\"}");
    assert_int_equal(fsm_count(s->w, LEASES), 0);
    expect_refusal(s, &s->ana, LAPTOP);
    assert_int_equal(fsm_request(s->w, NULL, "device.unapprove", "ana-laptop", "{}"), -ERR_DECIDED);
    assert_int_equal(fsm_count(s->w, EVENTS("device_approved") " AND details ->> 'login' = 'ana'"),
                     1);
    assert_int_equal(
        fsm_count(s->w, EVENTS("device_unapproved") " AND details ->> 'reason' = 'sold'"), 1);
}

static void test_a_fingerprint_is_compared_however_it_is_typed(void **state)
{
    struct scene *s = *state;
    const struct fsm_fake laptop = fake(LAPTOP);
    const char *hex = laptop.fingerprint_hex;
    char good[5][200], bad[5][200];
    (void)snprintf(good[0], sizeof good[0], "%.16s", hex);
    (void)snprintf(good[1], sizeof good[1], "  %.8s %.8s\xc2\xa0%.8s ", hex, hex + 8, hex + 16);
    (void)snprintf(good[2], sizeof good[2], "SHA256:%s", hex);
    (void)snprintf(good[3], sizeof good[3], "%.4s-%.4s-%.4s-%.4s", hex, hex + 4, hex + 8, hex + 12);
    for (size_t i = 0; i < sizeof laptop.fingerprint; i++) {
        (void)snprintf(good[4] + 3 * i, 4, "%02X:", laptop.fingerprint[i]);
    }
    (void)snprintf(bad[0], sizeof bad[0], "%.15s", hex);
    (void)snprintf(bad[1], sizeof bad[1], "%s0", hex);
    (void)snprintf(bad[2], sizeof bad[2], "%.20sg", hex);
    (void)snprintf(bad[3], sizeof bad[3], "%s", "::::::::::::::::");
    (void)snprintf(bad[4], sizeof bad[4], "%s%s", hex, hex);
    for (size_t i = 0; i < ARRAY_SIZE(good); i++) {
        assert_int_equal(approve_with(s, NULL, "ana-laptop", bad[i]), -ERR_INVALID);
        fsm_must(s->w, approve_with(s, NULL, "ana-laptop", good[i]));
        fsm_request_must(s->w, "device.unapprove", "ana-laptop", "{}");
    }
    (void)snprintf(bad[0], sizeof bad[0], "%.63s%c", hex, hex[63] == '0' ? '1' : '0');
    assert_int_equal(approve_with(s, NULL, "ana-laptop", bad[0]), -ERR_FINGERPRINT);
    assert_int_equal(approve_with(s, NULL, "ana-laptop", fake(JUMP).fingerprint_hex),
                     -ERR_FINGERPRINT);
    assert_null(strstr(fsm_doc_text(s->w, "detail"), good[0]));
    assert_int_equal(fsm_count(s->w, APPROVED), 0);
}

static void test_approval_needs_a_cluster_administrator_with_step_up(void **state)
{
    struct scene *s = *state;
    const struct fsm_fake laptop = fake(LAPTOP);
    struct pki_key *password;
    struct admin ops;
    admin_make(s->w, 3, "ops", "cluster_admin", "", &ops);
    fsm_must(s->w, fsm_request_password(s->w, &ops, &password));
    assert_int_equal(approve_with(s, &s->ana, "ana-laptop", laptop.fingerprint_hex), -ERR_DENIED);
    assert_int_equal(approve_with(s, &ops, "ana-laptop", laptop.fingerprint_hex),
                     -ERR_TOUCH_NEEDED);
    ops.secret = password;
    ops.kind = FACTOR_PASSWORD;

    /* A leader cannot apply the signed request to another node. */
    char json[128];
    (void)snprintf(json, sizeof json, "{\"fingerprint\":\"%s\"}", laptop.fingerprint_hex);
    assert_int_not_equal(
        as_admin(s->w, &ops, "/v1/devices/ana-laptop/approve", json, CMD_DEVICE_APPROVE,
                 &(struct device_approve){.node_id = fake(JUMP).id,
                                          .approved = true,
                                          .fingerprint = blob_str(fake(JUMP).fingerprint_hex)}),
        0);
    assert_int_equal(fsm_count(s->w, APPROVED), 0);

    fsm_must(s->w, approve_with(s, &ops, "ana%2Flaptop", laptop.fingerprint_hex));
    ops.secret = NULL;
    fsm_must(s->w, fsm_request(s->w, &ops, "device.unapprove", "ana-laptop", "{}"));
    pki_key_free(password);
    pki_key_free(ops.key);
}

static void test_an_approval_survives_new_logins_for_90_expired_days(void **state)
{
    struct scene *s = *state;
    char old[UUID_TEXT_MAX];
    approve(s, LAPTOP);
    uuid_format(&s->ana.device, old);
    log_in_on_laptop(s);
    fsm_request_must(s->w, "device.revoke", old, "{}");
    expect_access(s, &s->ana, LAPTOP);

    static const int64_t absences[] = {10 * DAY_MS, 90 * DAY_MS};
    for (size_t i = 0; i < ARRAY_SIZE(absences); i++) {
        fsm_world_run(s->w, absences[i]);
        assert_false(leases_overdue(s->w->fsm, s->w->now_ms));
        assert_int_not_equal(fsm_request_lease_at(s->w, LAPTOP, &s->ana, "db"), 0);
        log_in_on_laptop(s);
        expect_access(s, &s->ana, LAPTOP);
    }
    fsm_world_run(s->w, 90 * DAY_MS + 3 * FSM_HOUR);
    assert_int_equal(fsm_count(s->w, APPROVED), 0);
    assert_int_equal(fsm_count(s->w, EVENTS("device_unapproved")), 1);
}

static void test_an_unapproved_node_is_not_kept(void **state)
{
    struct scene *s = *state;
    approve(s, LAPTOP);
    fsm_world_run(s->w, 3 * DAY_MS);
    fsm_request_must(s->w, "device.unapprove", "ana-laptop", "{}");
    fsm_world_run(s->w, FSM_HOUR);
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM nodes WHERE name = 'ana-laptop' AND"
                                     " enrollment_status = 'enrolled'"),
                     0);
}

static void test_only_an_approved_node_gets_a_certificate_after_the_expiry(void **state)
{
    struct scene *s = *state;
    const struct fsm_fake laptop = fake(LAPTOP);
    uint8_t key[PKI_KEY_BYTES];
    assert_false(
        computer_needs_certificate(s->w->fsm, &laptop.id, s->w->now_ms + 31 * DAY_MS, key));
    approve(s, LAPTOP);
    assert_false(computer_needs_certificate(s->w->fsm, &laptop.id, s->w->now_ms, key));
    fsm_world_run(s->w, 31 * DAY_MS);
    assert_true(computer_needs_certificate(s->w->fsm, &laptop.id, s->w->now_ms, key));
    assert_memory_equal(key, laptop.public_key, sizeof key);

    fsm_must(s->w, admit(s, &s->bob, 50, LAPTOP, certificate(s, LAPTOP)));
    assert_int_equal(mp_find(buf_blob(&s->w->doc), "certificate").len, 0);
    log_in(s);
    assert_int_equal(admit(s, &s->ana, 51, LAPTOP, certificate(s, OTHER)), -ERR_FINGERPRINT);
    assert_int_equal(fsm_count(s->w, EVENTS("certificate_rotated")), 0);
    fsm_must(s->w, admit(s, &s->ana, 52, LAPTOP, certificate(s, LAPTOP)));
    assert_false(computer_needs_certificate(s->w->fsm, &laptop.id, s->w->now_ms, key));

    /* The answer may have been lost, so the next one has the certificate too. */
    fsm_must(s->w, admit(s, &s->ana, 53, LAPTOP, blob_of(NULL, 0)));
    assert_int_not_equal(mp_find(buf_blob(&s->w->doc), "certificate").len, 0);
}

static void test_other_expired_logins_do_not_displace_an_approved_node(void **state)
{
    struct scene *s = *state;
    char sql[400];
    approve(s, LAPTOP);
    (void)snprintf(sql, sizeof sql,
                   "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)"
                   " INSERT INTO cluster_memberships (cluster_id, node_id, membership_status,"
                   " joined_at) SELECT 'c', 'n' || i, 'disabled', 0 FROM n",
                   DISABLED_TOLD_MAX / 2);
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, NULL), 0);
    fsm_world_run(s->w, 2 * FSM_HOUR);
    assert_int_equal(fsm_count(s->w, APPROVED), 1);
}

static void test_a_copied_device_key_gets_no_approval(void **state)
{
    struct scene *s = *state;
    approve(s, LAPTOP);
    expect_refusal(s, &s->ana, JUMP);
    join(s, &s->ana, OTHER, "ana-laptop-2");
    expect_refusal(s, &s->ana, OTHER);
    assert_int_equal(fsm_count(s->w, APPROVED), 0);
}

static bool owns_laptop(struct scene *s, const struct admin *who)
{
    char sql[200], id[UUID_TEXT_MAX];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM nodes WHERE name = 'ana-laptop' AND device_id = '%s'",
                   fsm_id(&who->device, id));
    return fsm_count(s->w, sql) == 1;
}

/* The new owner could end the approval with a logout, and revoking the laptop's device would no longer end it. */
static void test_another_login_cannot_take_an_approved_node(void **state)
{
    struct scene *s = *state;
    struct admin earlier = s->ana;
    s->ana.key = NULL;
    fsm_world_run(s->w, FSM_HOUR / 60);
    log_in_on_laptop(s);
    approve(s, LAPTOP);
    fsm_must(s->w, admit(s, &earlier, 50, LAPTOP, blob_of(NULL, 0)));
    assert_true(owns_laptop(s, &s->ana));

    const struct admin on_laptop = s->ana;
    log_in(s);
    join(s, &s->ana, OTHER, "ana-home");
    fsm_must(s->w, admit(s, &s->ana, 51, LAPTOP, blob_of(NULL, 0)));
    assert_true(owns_laptop(s, &on_laptop));
    pki_key_free(earlier.key);
}

/* Ana's newest login asks for the laptop, with a proof that `signer` has made for the device `of`. */
static int admit_with_proof(struct scene *s, const struct pki_key *signer, const struct admin *of)
{
    uint8_t proof[PKI_SIG_BYTES];
    char hex[2 * sizeof proof + 1], json[400];
    struct computer_transfer transfer = {.node_id = fake(LAPTOP).id};
    pki_key_public(of->key, transfer.device_key);
    pki_sign(signer, COMPUTER_TRANSFER_DOMAIN, blob_of(&transfer, sizeof transfer), proof);
    hex_encode(proof, sizeof proof, hex);
    (void)snprintf(json, sizeof json,
                   "{\"secret_hash\":\"%064d\",\"node_id\":\"%s\",\"node_proof\":\"%s\"}", 0,
                   fake(LAPTOP).id_text, hex);
    return fsm_request(s->w, &s->ana, "computer.admit", "", json);
}

static void test_a_transfer_with_a_wrong_proof_is_refused(void **state)
{
    struct scene *s = *state;
    const struct pki_key *node_key = s->bob.key; /* The fixture's nodes have no private keys. */
    uint8_t public_key[PKI_KEY_BYTES];
    char hex[HEX32], sql[200];
    approve(s, LAPTOP);
    pki_key_public(node_key, public_key);
    (void)snprintf(sql, sizeof sql,
                   "UPDATE node_identities SET public_key = x'%s' WHERE node_id = '%s'",
                   fsm_hex(blob_of(public_key, sizeof public_key), hex), fake(LAPTOP).id_text);
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, NULL), 0);
    log_in(s);
    assert_int_equal(admit_with_proof(s, s->ana.key, &s->ana), -ERR_DENIED);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "client_node_proof_invalid");
    assert_int_equal(admit_with_proof(s, node_key, &s->bob), -ERR_DENIED);
    assert_false(owns_laptop(s, &s->ana));
    fsm_must(s->w, admit_with_proof(s, node_key, &s->ana));
    assert_true(owns_laptop(s, &s->ana));
}

/* The client discards this node and joins again. If the new login owned the node, a move to another machine would count as a copy of
 * the new key. */
static void test_a_new_login_does_not_take_an_unapproved_node_after_the_expiry(void **state)
{
    struct scene *s = *state;
    assert_int_equal(db_run(fsm_select(fsm_db(s->w->fsm),
                                       "UPDATE node_identities SET certificate_not_after ="
                                       " certificate_not_before + 1 WHERE node_id = ?",
                                       fake(LAPTOP).id_text)),
                     0);
    log_in_on_laptop(s);
    assert_false(owns_laptop(s, &s->ana));
}

/* --- root rotations --- */

static void add_root(const struct test_ca *ca, enum trust_root_status status, struct buf *list,
                     uint32_t *count, uint8_t ret_id[PKI_HASH_BYTES])
{
    uint8_t key[PKI_KEY_BYTES];
    pki_key_public(ca->root_key, key);
    pki_fingerprint(key, ret_id);
    msg_list_add(&trust_root_desc,
                 &(struct trust_root){.der = buf_blob(&ca->root_der), .status = status}, list,
                 count);
}

/* One step of a rotation, with --force. `other` is NULL if only the active root remains. */
static void set_roots(struct scene *s, const struct test_ca *active, const struct test_ca *other,
                      enum trust_root_status other_status)
{
    const struct pki_key *const keys[] = {active->root_key, other == NULL ? NULL : other->root_key};
    uint8_t active_id[PKI_HASH_BYTES], other_id[PKI_HASH_BYTES];
    struct trust_record record = {.seq = ++s->trust_seq,
                                  .cluster_id = active->cluster_id,
                                  .epoch = 1,
                                  .issued_at_ms = s->w->now_ms};
    struct trust_rotate body = {
        .seq = record.seq, .active_id = blob_of(active_id, sizeof active_id), .force = true};
    AUTO_BUF(roots, TRUST_RECORD_MAX);
    AUTO_BUF(signed_record, TRUST_SIGNED_MAX);
    AUTO_BUF(issuers, CMD_BODY_MAX);
    add_root(active, TRUST_ROOT_ACTIVE, &roots, &record.roots.count, active_id);
    if (other != NULL) {
        add_root(other, other_status, &roots, &record.roots.count, other_id);
        body.other_id = blob_of(other_id, sizeof other_id);
        body.other_status = other_status;
    }
    if (other != NULL && record.seq == 1) {
        body.new_root_der = buf_blob(&other->root_der);
    } else if (other != NULL) {
        msg_list_add(&trust_issuer_desc,
                     &(struct trust_issuer){.node_id = active->authority_id,
                                            .der = buf_blob(&active->issuer_der)},
                     &issuers, &body.issuers.count);
        body.issuers.raw = buf_blob(&issuers);
    }
    record.roots.raw = buf_blob(&roots);
    assert_int_equal(pki_trust_record_sign(&record, keys, record.roots.count, &signed_record, NULL),
                     0);
    body.record = buf_blob(&signed_record);
    struct cmd c = fsm_envelope(s->w, CMD_TRUST_ROTATE);
    c.actor_kind = blob_str(ACTOR_OWNER);
    fsm_must(s->w, fsm_do_cmd(s->w, c, &body));
}

static const struct test_ca *first_root(const struct scene *s)
{
    return &((const struct fsm_signed *)s->signed_state)->ca;
}

/* The fixture's CAs are valid at TEST_NOW_MS, so the laptop joins again at that time. */
static void activate_next_root(struct scene *s)
{
    s->w->now_ms = TEST_NOW_MS;
    fsm_request_must(s->w, "node.revoke", "ana-laptop", "{\"reason\":\"replaced\"}");
    log_in(s);
    join(s, &s->ana, OTHER, "ana-other");
    test_ca_init(&s->next_root, 1, 2);
    set_roots(s, first_root(s), &s->next_root, TRUST_ROOT_PREPARED);
    set_roots(s, &s->next_root, first_root(s), TRUST_ROOT_RETIRING);
}

/* Ana logs in on the node OTHER, and the leader prepares the command with this CA. */
static int log_in_under(struct scene *s, const struct test_ca *ca)
{
    const struct fsm_fake node = fake(OTHER);
    uint8_t key[PKI_KEY_BYTES];
    struct cmd_cert cert;
    AUTO_BUF(record, CMD_CERT_MAX);
    log_in(s);
    if (computer_needs_certificate(s->w->fsm, &node.id, s->w->now_ms, key)) {
        assert_memory_equal(key, node.public_key, sizeof key);
        assert_int_equal(msg_decode(&cmd_cert_desc, MSG_STRICT, certificate(s, OTHER), &cert), 0);
        cert.issuer_der = buf_blob(&ca->issuer_der);
        msg_encode(&cmd_cert_desc, &cert, &record);
    }
    return admit(s, &s->ana, 100u + s->logins, OTHER, buf_blob(&record));
}

static void expect_certificate_under(struct scene *s, const struct test_ca *ca)
{
    struct mp_reader r;
    fsm_must(s->w, log_in_under(s, ca));
    mp_reader_init(&r, mp_find(buf_blob(&s->w->doc), "issuer_certificate"));
    assert_true(blob_equal(mp_get_bin(&r, CERT_DER_MAX), buf_blob(&ca->issuer_der)));
    expect_access(s, &s->ana, OTHER);
}

static void test_an_approved_node_that_missed_a_rotation_gets_a_certificate(void **state)
{
    struct scene *s = *state;
    activate_next_root(s);
    approve(s, OTHER);
    set_roots(s, &s->next_root, NULL, 0);

    /* The leader had prepared this command before the root was retired. */
    assert_int_equal(admit(s, &s->ana, 50, OTHER, blob_of(NULL, 0)), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "client_certificate_retired");
    fsm_must(s->w, admit(s, &s->bob, 51, OTHER, blob_of(NULL, 0)));
    assert_int_equal(mp_find(buf_blob(&s->w->doc), "certificate").len, 0);

    expect_certificate_under(s, &s->next_root);
    expect_certificate_under(s, &s->next_root);
    assert_int_equal(fsm_count(s->w, EVENTS("certificate_rotated")), 1);
    expect_refusal(s, &s->bob, OTHER);
}

static void test_an_approved_node_follows_an_activation_and_its_rollback(void **state)
{
    struct scene *s = *state;
    activate_next_root(s);
    approve(s, OTHER);
    expect_certificate_under(s, &s->next_root);
    set_roots(s, first_root(s), &s->next_root, TRUST_ROOT_PREPARED);
    set_roots(s, first_root(s), NULL, 0);
    expect_certificate_under(s, first_root(s));
}

static void test_a_login_after_a_rotation_revives_no_disabled_or_revoked_node(void **state)
{
    struct scene *s = *state;
    activate_next_root(s);
    approve(s, OTHER);
    set_roots(s, &s->next_root, NULL, 0);
    fsm_request_must(s->w, "node.disable", "ana-other", "{\"reason\":\"lost\"}");
    fsm_must(s->w, log_in_under(s, &s->next_root));
    assert_int_equal(fsm_request_lease_at(s->w, OTHER, &s->ana, "db"), -ERR_SUSPENDED);
    fsm_request_must(s->w, "node.enable", "ana-other", "{}");
    expect_access(s, &s->ana, OTHER);

    fsm_request_must(s->w, "node.revoke", "ana-other", "{\"reason\":\"lost\"}");
    fsm_must(s->w, log_in_under(s, &s->next_root));
    assert_string_not_equal(fsm_doc_text(s->w, "id"), fake(OTHER).id_text);
    assert_int_equal(fsm_count(s->w, EVENTS("certificate_rotated")), 1);
    assert_int_equal(fsm_count(s->w, APPROVED), 0);
}

/* At level 32 the node passes to the new login without a certificate, and the client itself decides to join again. */
static void test_an_unapproved_node_that_missed_a_rotation_joins_again(void **state)
{
    struct scene *s = *state;
    activate_next_root(s);
    set_roots(s, &s->next_root, NULL, 0);
    fsm_must(s->w, log_in_under(s, &s->next_root));
    assert_int_equal(strcmp(fsm_doc_text(s->w, "id"), fake(OTHER).id_text) == 0,
                     fsm_level(s->w->fsm) == LEVEL_32);
    assert_int_equal(fsm_count(s->w, EVENTS("certificate_rotated")), 0);
}

static void test_an_approved_client_node_does_not_qualify_another_user(void **state)
{
    struct scene *s = *state;
    approve(s, LAPTOP);
    expect_refusal(s, &s->bob, LAPTOP);
    fsm_must(s->w, admit(s, &s->bob, 50, LAPTOP, blob_of(NULL, 0)));
    expect_refusal(s, &s->bob, LAPTOP);
    expect_access(s, &s->ana, LAPTOP);
}

static void test_a_logout_ends_the_approval_and_the_name_does_not_carry_it(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    approve(s, LAPTOP);
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.revoke", fsm_id(&s->ana.device, id), "{}"));
    assert_int_equal(fsm_count(s->w, APPROVED), 0);
    assert_int_equal(approve_with(s, NULL, fake(LAPTOP).id_text, fake(LAPTOP).fingerprint_hex),
                     -ERR_REVOKED);
    log_in_on_laptop(s);
    join(s, &s->ana, OTHER, "ana-laptop");
    expect_refusal(s, &s->ana, OTHER);
    assert_int_equal(approve_with(s, NULL, "ana-laptop", fake(LAPTOP).fingerprint_hex),
                     -ERR_FINGERPRINT);
}

static void test_each_revocation_ends_the_approval_also_after_the_login_expired(void **state)
{
    static const char *const requests[][3] = {
        {"device.revoke", NULL, "{}"},
        {"node.revoke", "ana-laptop", "{\"reason\":\"stolen\"}"},
        {"user.reset", "ana",
         "{\"code_hash\":\""
         "1111111111111111111111111111111111111111111111111111111111111111"
         "\"}"},
        {"user.remove", "ana", "{}"}};
    for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
        char device[UUID_TEXT_MAX];
        assert_int_equal(setup(state), 0);
        struct scene *s = *state;
        approve(s, LAPTOP);
        fsm_world_run(s->w, 5 * DAY_MS);
        fsm_request_must(s->w, requests[i][0],
                         requests[i][1] != NULL ? requests[i][1] : fsm_id(&s->ana.device, device),
                         "%s", requests[i][2]);
        assert_int_equal(fsm_count(s->w, APPROVED), 0);
        assert_int_equal(fsm_count(s->w, EVENTS("device_unapproved")), 1);
        assert_int_equal(teardown(state), 0);
    }
}

static void test_the_approval_of_a_disabled_user_opens_nothing(void **state)
{
    struct scene *s = *state;
    approve(s, LAPTOP);
    expect_access(s, &s->ana, LAPTOP);
    fsm_request_must(s->w, "user.disable", "ana", "{}");
    assert_int_equal(fsm_count(s->w, LEASES), 0);
    assert_int_not_equal(fsm_request_lease_at(s->w, LAPTOP, &s->ana, "db"), 0);
    fsm_request_must(s->w, "user.enable", "ana", "{}");
    expect_access(s, &s->ana, LAPTOP);
}

static void test_a_jump_host_qualifies_its_users_but_no_wireguard_device(void **state)
{
    struct scene *s = *state;
    approve(s, JUMP);
    expect_access(s, &s->ana, JUMP);
    expect_access(s, &s->bob, JUMP);

    struct admin phone = s->ana;
    phone.device = fsm_fake_id(29, 99);
    phone.key = pki_key_generate();
    pki_key_public(phone.key, phone.public_key);
    fsm_request_must(s->w, "role.assign", "",
                     "{\"node\":\"jump\",\"role\":\"" WIREGUARD_ROLE "\"}");
    fsm_must(s->w, gateway_report(s->w, &(struct gateway_report){.node = JUMP}));
    gateway_insert_device(s->w, JUMP, &phone.device, "ana");
    fsm_must(s->w,
             gateway_report(s->w, &(struct gateway_report){
                                      .node = JUMP, .device = phone.device, .key = phone.key}));
    expect_refusal(s, &phone, JUMP);
    pki_key_free(phone.key);
}

static void test_a_browser_does_not_qualify_at_an_authority(void **state)
{
    struct scene *s = *state;
    approve(s, JUMP);
    /* The approved host becomes an authority. The fixture cannot sign a second authority's CA. */
    assert_int_equal(
        db_run(fsm_select(fsm_db(s->w->fsm), "UPDATE cluster_authorities SET node_id = ?",
                          fake(JUMP).id_text)),
        0);
    assert_int_equal(approve_with(s, NULL, "jump", fake(JUMP).fingerprint_hex), -ERR_CONFLICT);
    expect_refusal(s, &s->ana, JUMP);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_AT_32(name) {#name "_at_level_32", name, setup_32, teardown, NULL}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_approval_opens_the_grant_and_its_withdrawal_ends_the_lease),
        TEST(test_a_fingerprint_is_compared_however_it_is_typed),
        TEST(test_approval_needs_a_cluster_administrator_with_step_up),
        TEST(test_an_approval_survives_new_logins_for_90_expired_days),
        TEST(test_an_unapproved_node_is_not_kept),
        TEST(test_only_an_approved_node_gets_a_certificate_after_the_expiry),
        TEST(test_other_expired_logins_do_not_displace_an_approved_node),
        TEST(test_a_copied_device_key_gets_no_approval),
        TEST(test_another_login_cannot_take_an_approved_node),
        TEST(test_a_transfer_with_a_wrong_proof_is_refused),
        TEST(test_a_new_login_does_not_take_an_unapproved_node_after_the_expiry),
        TEST(test_an_approved_node_that_missed_a_rotation_gets_a_certificate),
        TEST_AT_32(test_an_approved_node_that_missed_a_rotation_gets_a_certificate),
        TEST(test_an_approved_node_follows_an_activation_and_its_rollback),
        TEST(test_a_login_after_a_rotation_revives_no_disabled_or_revoked_node),
        TEST(test_an_unapproved_node_that_missed_a_rotation_joins_again),
        TEST_AT_32(test_an_unapproved_node_that_missed_a_rotation_joins_again),
        TEST(test_an_approved_client_node_does_not_qualify_another_user),
        TEST(test_a_logout_ends_the_approval_and_the_name_does_not_carry_it),
        cmocka_unit_test(test_each_revocation_ends_the_approval_also_after_the_login_expired),
        TEST(test_the_approval_of_a_disabled_user_opens_nothing),
        TEST(test_a_jump_host_qualifies_its_users_but_no_wireguard_device),
        TEST(test_a_browser_does_not_qualify_at_an_authority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
