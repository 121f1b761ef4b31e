#include "lib/ssh_scene.h"

#include "agent/trust_log.h"
#include "lib/pki_fixture.h"
#include "pki/statement.h"

#include <arpa/inet.h>

enum { CLUSTER_ID = 1, NODE_ID, ENTRY_NODE_ID, LEASE_ID, RESOURCE_ID, SESSION_ID, AUTHORITY_IDS };

static void log_change(struct ssh_scene *s, const struct buf *entry)
{
    struct mp_writer w;
    mp_writer_init(&w, &s->log);
    mp_put_bin(&w, buf_blob(entry));
    CHECK(entry->err == 0 && s->log.err == 0);
    s->config.version++;
}

static void init_authority(struct ssh_scene *s, size_t index)
{
    const struct uuid id = test_uuid((uint8_t)(AUTHORITY_IDS + s->authorities_made++));
    fake_node_init_as(&s->authorities[index], &s->cluster, &id, true, FAKE_NOW_MS);
}

static void init_cluster(struct ssh_scene *s)
{
    const struct uuid cluster_id = test_uuid(CLUSTER_ID), node_id = test_uuid(NODE_ID);
    const struct fake_node *members[FAKE_MEMBERS];
    fake_cluster_init_as(&s->cluster, &cluster_id, FAKE_NOW_MS);
    fake_node_init_as(&s->node, &s->cluster, &node_id, false, FAKE_NOW_MS);
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        init_authority(s, i);
        members[i] = &s->authorities[i];
    }
    fake_witness_init(&s->witness, &s->cluster, members, s->node.fingerprint, FAKE_NOW_MS);
    fake_config_init(&s->config, &s->cluster, members[0], &node_id, 10, FAKE_NOW_MS);
    log_change(s, &s->witness.link);
}

static void init_login(struct ssh_scene *s)
{
    s->device = pki_key_generate();
    pki_key_public(s->device, s->device_key);
    s->lease = (struct config_lease){.lease_id = test_uuid(LEASE_ID),
                                     .device_key = blob_of(s->device_key, PKI_KEY_BYTES),
                                     .entry_node_id = test_uuid(ENTRY_NODE_ID),
                                     .resource_id = test_uuid(RESOURCE_ID),
                                     .resource_name = blob_str("web1"),
                                     .protocol = blob_str("ssh"),
                                     .login = blob_str("alice"),
                                     .expires_at_ms = SSH_SCENE_LEASE_ENDS_MS,
                                     .serves = true,
                                     .ssh_logins = blob_str("dev," SSH_SCENE_ACCOUNT)};
    s->ask = (struct access_ask){.cluster_id = s->cluster.id,
                                 .entry_node_id = s->lease.entry_node_id,
                                 .session_id = test_uuid(SESSION_ID),
                                 .resource = s->lease.resource_name,
                                 .asked_at_ms = FAKE_NOW_MS,
                                 .ssh_key = blob_str(SSH_SCENE_KEY)};
    s->from = "127.64.0.9";
    s->login = "alice";
    s->lease_id = s->lease.lease_id;
}

struct ssh_scene *ssh_scene_new(void)
{
    struct ssh_scene *s = xcalloc(1, sizeof *s);
    buf_init(&s->trust, TRUST_SIGNED_MAX);
    buf_init(&s->recovery, SIGNED_SET_MAX);
    buf_init(&s->log, TRUST_LOG_MAX);
    buf_init(&s->grants, CONFIG_MAX_BYTES);
    init_cluster(s);
    init_login(s);
    return s;
}

void ssh_scene_free(struct ssh_scene *s)
{
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        fake_node_fini(&s->authorities[i]);
    }
    fake_node_fini(&s->node);
    fake_witness_fini(&s->witness);
    fake_cluster_fini(&s->cluster);
    fake_cluster_fini(&s->other);
    pki_key_free(s->device);
    buf_fini(&s->trust);
    buf_fini(&s->recovery);
    buf_fini(&s->log);
    buf_fini(&s->grants);
    free(s);
}

void ssh_scene_add_grant(struct ssh_scene *s, const struct lease_grant *grant)
{
    msg_list_add(&lease_grant_desc, grant, &s->grants, &s->lease.grants.count);
    s->lease.grants.raw = buf_blob(&s->grants);
}

/* --- authority sets --- */

/* Makes the present authorities the next set, and empties the link for the caller to write. */
static void begin_next_set(struct ssh_scene *s, struct buf *statement)
{
    struct witness_member members[FAKE_MEMBERS];
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        members[i] = (struct witness_member){.node_id = s->authorities[i].id};
        pki_key_public(s->authorities[i].key, members[i].public_key);
    }
    witness_set_build(&s->witness.set, &s->cluster.id, s->config.epoch, members, FAKE_MEMBERS,
                      statement);
    CHECK(witness_set_read(buf_blob(statement), &s->witness.set, NULL) == 0);
    buf_clear(&s->witness.link);
}

static void add_set_signature(const struct fake_node *signer, struct signed_set *link,
                              struct buf *list)
{
    uint8_t signature[PKI_SIG_BYTES];
    pki_sign(signer->key, AUTHORITY_SET_SIGN_DOMAIN, link->statement, signature);
    const struct set_signature item = {.node_id = signer->id,
                                       .signature = blob_of(signature, sizeof signature)};
    msg_list_add(&set_signature_desc, &item, list, &link->signatures.count);
    link->signatures.raw = buf_blob(list);
}

void ssh_scene_replace_authority(struct ssh_scene *s, size_t index, unsigned signers)
{
    AUTO_BUF(statement, AUTHORITY_SET_MAX);
    AUTO_BUF(signatures, SIGNED_SET_MAX);
    struct fake_node removed = s->authorities[index];
    init_authority(s, index);
    begin_next_set(s, &statement);
    struct signed_set link = {.statement = buf_blob(&statement)};
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        if ((signers & 1U << i) != 0) {
            add_set_signature(i == index ? &removed : &s->authorities[i], &link, &signatures);
        }
    }
    msg_encode(&signed_set_desc, &link, &s->witness.link);
    log_change(s, &s->witness.link);
    fake_node_fini(&removed);
}

static void begin_unrelated_set(struct ssh_scene *s, struct buf *statement)
{
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        fake_node_fini(&s->authorities[i]);
        init_authority(s, i);
    }
    begin_next_set(s, statement);
}

void ssh_scene_appoint_authorities(struct ssh_scene *s, const struct pki_key *root)
{
    AUTO_BUF(statement, AUTHORITY_SET_MAX);
    begin_unrelated_set(s, &statement);
    witness_set_sign_root(root, buf_blob(&statement), &s->witness.link);
    log_change(s, &s->witness.link);
}

void ssh_scene_recover(struct ssh_scene *s)
{
    static const uint8_t digest[PKI_HASH_BYTES] = {1};
    struct mp_writer w;
    AUTO_BUF(statement, AUTHORITY_SET_MAX);
    AUTO_BUF(voters, RECOVERY_BODY_MAX);
    s->config.epoch++;
    begin_unrelated_set(s, &statement);
    mp_writer_init(&w, &voters);
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        mp_put_uuid(&w, &s->authorities[i].id);
    }
    const struct recovery_statement recovery = {
        .version = RECOVERY_STATEMENT_VERSION,
        .cluster_id = s->cluster.id,
        .epoch = s->config.epoch,
        .kind = RECOVERY_RECOVER,
        .base_index = s->config.version,
        .base_term = 1,
        .base_digest = blob_of(digest, sizeof digest),
        .voters = {.raw = buf_blob(&voters), .count = FAKE_MEMBERS},
        .time_ms = FAKE_NOW_MS,
        .authority_set = buf_blob(&statement),
    };
    buf_clear(&s->recovery);
    CHECK(statement_sign(s->cluster.root_key, &recovery, &s->recovery) == 0);
    s->config.recovery = buf_blob(&s->recovery);
    buf_add(&s->witness.link, s->recovery.data, s->recovery.len);
    log_change(s, &s->witness.link);
}

/* --- roots --- */

/* Lists the active root and, if `count` is 2, the other one. */
static void sign_trust_record(struct ssh_scene *s, size_t count, enum trust_root_status other)
{
    const struct pki_key *const keys[] = {s->cluster.root_key, s->other.root_key};
    const struct trust_root roots[] = {{buf_blob(&s->cluster.root_der), TRUST_ROOT_ACTIVE},
                                       {buf_blob(&s->other.root_der), other}};
    struct trust_record record = {.seq = ++s->trust_seq,
                                  .cluster_id = s->cluster.id,
                                  .issued_at_ms = FAKE_NOW_MS,
                                  .epoch = s->config.epoch};
    AUTO_BUF(list, TRUST_RECORD_MAX);
    for (size_t i = 0; i < count; i++) {
        msg_list_add(&trust_root_desc, &roots[i], &list, &record.roots.count);
    }
    record.roots.raw = buf_blob(&list);
    buf_clear(&s->trust);
    CHECK(pki_trust_record_sign(&record, keys, count, &s->trust, NULL) == 0);
    log_change(s, &s->trust);
}

void ssh_scene_prepare_root(struct ssh_scene *s)
{
    fake_cluster_fini(&s->other);
    fake_cluster_init_as(&s->other, &s->cluster.id, FAKE_NOW_MS);
    sign_trust_record(s, 2, TRUST_ROOT_PREPARED);
}

void ssh_scene_activate_root(struct ssh_scene *s)
{
    const struct fake_cluster former = s->cluster;
    s->cluster = s->other;
    s->other = former;
    for (struct fake_node *n = s->authorities; n < s->authorities + FAKE_MEMBERS; n++) {
        uint8_t issuer[PKI_KEY_BYTES];
        pki_key_public(n->issuer_key, issuer);
        buf_clear(&n->issuer_der);
        fake_issue_ca(&s->cluster, &n->id, issuer, FAKE_NOW_MS, &n->issuer_der);
    }
    sign_trust_record(s, 2, TRUST_ROOT_RETIRING);
}

void ssh_scene_retire_root(struct ssh_scene *s)
{
    sign_trust_record(s, 1, TRUST_ROOT_RETIRING);
}

void ssh_scene_rotate_root(struct ssh_scene *s)
{
    ssh_scene_prepare_root(s);
    ssh_scene_activate_root(s);
    ssh_scene_retire_root(s);
}

/* --- encoders --- */

struct ssh_anchor ssh_scene_anchor(const struct ssh_scene *s)
{
    return (struct ssh_anchor){.cluster_id = s->cluster.id,
                               .node_id = s->config.node_id,
                               .root = buf_blob(&s->cluster.root_der),
                               .trust = buf_blob(&s->trust),
                               .set = witness_link_statement(buf_blob(&s->witness.link))};
}

void ssh_scene_put_config(struct ssh_scene *s, struct blob lease, struct buf *out)
{
    struct fake_config config = s->config;
    config.lease = lease;
    if (s->witness.who == 0) {
        fake_sign_alone(&config, out);
    } else {
        fake_witness_sign(&s->witness, &config, out);
    }
}

void ssh_scene_put_proof(const struct ssh_scene *s, struct blob config, struct blob log,
                         struct buf *out)
{
    const struct ssh_anchor anchor = ssh_scene_anchor(s);
    AUTO_BUF(claim, SSH_ANCHOR_MAX);
    msg_encode(&ssh_anchor_desc, &anchor, &claim);
    const struct ssh_proof proof = {.config = config,
                                    .log = log,
                                    .fingerprint = blob_of(s->node.fingerprint, PKI_HASH_BYTES),
                                    .claim = buf_blob(&claim)};
    msg_encode(&ssh_proof_desc, &proof, out);
}

void ssh_scene_prove(struct ssh_scene *s, struct buf *out)
{
    AUTO_BUF(lease, CONFIG_MAX_BYTES);
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    msg_encode(&config_lease_desc, &s->lease, &lease);
    ssh_scene_put_config(s, buf_blob(&lease), &config);
    ssh_scene_put_proof(s, buf_blob(&config), buf_blob(&s->log), out);
}

static void put_signed_request(const struct ssh_scene *s, struct blob ask, struct mp_writer *w)
{
    uint8_t signature[PKI_SIG_BYTES], signer[PKI_KEY_BYTES];
    AUTO_BUF(encoded, RPC_FRAME_MAX);
    pki_sign(s->device, ACCESS_ASK_DOMAIN, ask, signature);
    pki_key_public(s->device, signer);
    const struct access_request request = {.verb = ACCESS_OPEN,
                                           .ask = ask,
                                           .signature = blob_of(signature, sizeof signature),
                                           .device_key = blob_of(signer, sizeof signer),
                                           .lease_id = s->lease_id};
    msg_encode(&access_request_desc, &request, &encoded);
    mp_put_bin(w, buf_blob(&encoded));
}

void ssh_scene_put_connection(const struct ssh_scene *s, struct blob ask, struct mp_writer *w)
{
    const char *const texts[][2] = {
        {"from", s->from}, {"login", s->login}, {"record", s->record}, {"session", s->session}};
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_int(w, &d, "port", SSH_SCENE_PORT);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (texts[i][1] != NULL) {
            mp_doc_str(w, &d, texts[i][0], texts[i][1]);
        }
    }
    if (ask.len > 0) {
        mp_doc_key(w, &d, "request");
        put_signed_request(s, ask, w);
    }
    mp_doc_end(w, &d);
}

void ssh_scene_put_doc(const struct ssh_scene *s, struct blob ask, struct buf *out)
{
    struct mp_writer w;
    mp_writer_init(&w, out);
    mp_put_array(&w, 1);
    ssh_scene_put_connection(s, ask, &w);
}

int ssh_scene_find_listener(const void *data, const struct sshd_login *login,
                            struct sshd_listener *ret, struct errmsg *em)
{
    (void)data;
    (void)login;
    (void)em;
    *ret = (struct sshd_listener){.address = htonl(INADDR_LOOPBACK), .port = SSH_SCENE_SSHD_PORT};
    return 0;
}

bool ssh_scene_resolves_to(const char *host, uint32_t address)
{
    return strcmp(host, SSH_SCENE_HOST_NAME) == 0 && address == htonl(INADDR_LOOPBACK);
}
