/* The cluster itself and its terms. */
#include "authority/state/command.h"
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/deployment/workload_release.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/membership/authority.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/gate_settings.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/network/acme.h"

int fsm_node_name(struct db *db, const char *node_id, char out[NAME_MAX_BYTES + 1])
{
    int rc = fsm_one_text(fsm_select(db, "SELECT name FROM nodes WHERE id = ?", node_id), out,
                          NAME_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

int fsm_cluster_name(struct db *db, char out[NAME_MAX_BYTES + 1])
{
    int rc = fsm_one_text(db_prepare(db, "SELECT name FROM clusters LIMIT 1"), out,
                          NAME_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

static int insert_cluster(struct fsm_ctx *x, const struct cluster_init *b)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO clusters (id, name, slug, status, created_at, updated_at,"
               " config_version) VALUES (?1, ?2, ?2, 'active', ?3, ?3, ?4)");
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, (int64_t)x->index);
    int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    char root_id[HEX32];
    st = db_prepare(x->db, "INSERT INTO cluster_trust_roots (cluster_id, root_id, certificate,"
                           " status, created_at) VALUES (?, ?, ?, 'active', ?)");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, fsm_hex(b->root_fingerprint, root_id));
    db_bind_blob(st, b->root_der);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "INSERT INTO authority_applied (cluster_id, epoch, term, \"index\")"
                           " VALUES (?, ?, ?, ?)");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, (int64_t)x->v->epoch);
    db_bind_int(st, (int64_t)x->term);
    db_bind_int(st, (int64_t)x->index);
    return db_run(st);
}

/* The fingerprint of the CA above the first leaf. A command that leaves it out has a certificate of
 * ours in it. */
static int first_issuer(struct fsm_ctx *x, const struct cluster_init *b,
                        const struct cmd_cert *cert, uint8_t ret[PKI_HASH_BYTES])
{
    struct pki_cert issuer;
    if (b->issuer_fingerprint.len == PKI_HASH_BYTES) {
        memcpy(ret, b->issuer_fingerprint.data, PKI_HASH_BYTES);
        return 0;
    }
    struct errmsg em = ERRMSG_INIT;
    if (pki_cert_parse(cert->issuer_der, &issuer, &em) != 0) {
        return fsm_refuse(x, -ERR_BAD_CERT, WHY(ca_certificate_malformed, em.old),
                          "cannot parse the issuing CA certificate: %s", em.text);
    }
    memcpy(ret, issuer.fingerprint, PKI_HASH_BYTES);
    return 0;
}

static int insert_first_authority(struct fsm_ctx *x, const struct cluster_init *b,
                                  const struct cmd_cert *cert, const char *node_id)
{
    uint8_t issuer[PKI_HASH_BYTES];
    int rc = first_issuer(x, b, cert, issuer);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_node_insert(x, &(struct fsm_new_node){
                                .id = node_id,
                                .name = b->node_name,
                                .fingerprint = cert->fingerprint,
                                .address = b->address,
                            });
    if (rc == 0) {
        rc = fsm_identity_insert(x, node_id, cert);
    }
    bool changed;
    if (rc == 0) {
        rc = fsm_capabilities_set(x, node_id, &b->capabilities, &changed);
    }
    if (rc == 0) {
        rc = fsm_authority_insert(x, &(struct fsm_new_authority){
                                         .node_id = node_id,
                                         .address = b->address,
                                         .issuer_der = cert->issuer_der,
                                         .issuer_fingerprint = blob_of(issuer, sizeof issuer),
                                         .status = "voter",
                                     });
    }
    return rc;
}

COMMAND_OF_NOBODY(cluster_init);

int fsm_cluster_init(struct fsm_ctx *x, const struct cluster_init *b)
{
    if (x->v->cluster_id[0] != '\0') {
        return fsm_refuse(
            x, -ERR_EXISTS, WHY(cluster_already_initialized, x->v->cluster_id),
            "cannot create a cluster: this authority's Raft log already contains cluster %s",
            x->v->cluster_id);
    }
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(cluster_name_invalid),
            "a cluster name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    struct cmd_cert cert;
    int rc = fsm_cert_decode(x, b->cert, &cert);
    if (rc != 0) {
        return rc;
    }
    char node_id[UUID_TEXT_MAX];
    (void)fsm_id(&b->node_id, node_id);
    (void)fsm_id(&b->cluster_id, x->v->cluster_id);
    x->v->epoch = 1;
    x->config_changed = true;
    rc = fsm_name_free(x, b->node_name, NULL, NULL);
    if (rc == 0) {
        rc = insert_cluster(x, b);
    }
    if (rc == 0) {
        rc = insert_first_authority(x, b, &cert, node_id);
    }
    if (rc == 0) {
        rc = fsm_audit_simple(x, "cluster_created", "cluster", x->cluster_id, "name", b->name);
    }
    if (rc == 0) {
        rc = fsm_audit_cert(x, "certificate_issued", node_id, &cert);
    }
    if (rc == 0) {
        rc = fsm_audit_simple(x, "authority_added", "node", node_id, "status", blob_str("voter"));
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_CLUSTER " WHERE c.id = ?", x->cluster_id);
}

static int update_widens(struct db *db, const void *body, bool *ret)
{
    (void)db;
    const struct cluster_update *b = body;
    *ret = b->factors.len > 0 || b->workloads.len > 0 || b->capabilities.len > 0 ||
           b->gate.len > 0 || b->unix_uids.len > 0 || b->acme.len > 0 ||
           recording_settings_are_changed(b);
    return 0;
}

COMMAND(cluster_update, IN_CLUSTER, WIDENS_WHEN(update_widens),
        .asked = {ASKED(cluster_update, cluster, update, TEXT(name, "name"), TEXT(region, "region"),
                        TEXT(metadata, "metadata"), SWITCH(test_telemetry, "test_telemetry"),
                        TIME(heartbeat_sample_ms, "heartbeat_sample"),
                        TEXT(factors, "factors", .since = LEVEL_30),
                        TEXT(workloads, "workloads", .since = LEVEL_30),
                        TEXT(capabilities, "capabilities", .since = LEVEL_30),
                        TIME(recording_retention_ms, "recording_retention", .since = LEVEL_30),
                        NUMBER(recording_size_mib, "recording_size_mib", .since = LEVEL_30),
                        NUMBER(recording_storage_mib, "recording_storage_mib", .since = LEVEL_30),
                        TEXT(gate, "gate", .since = LEVEL_GATE),
                        FLAG(force, "force", .since = LEVEL_GATE),
                        MADE_BY(gate_key, .make = gate_prepare_update, .since = LEVEL_GATE),
                        TEXT(unix_uids, "unix_uids", .since = LEVEL_PERSONAL_ACCOUNTS),
                        TEXT(acme, "acme", .since = LEVEL_ACME),
                        TEXT(acme_directory, "acme_directory", .since = LEVEL_ACME),
                        TEXT(acme_ca, "acme_ca", .since = LEVEL_ACME),
                        TEXT(acme_email, "acme_email", .since = LEVEL_ACME),
                        MADE_BY(ingress_role_id, .make = acme_make_role_id, .since = LEVEL_ACME))});

int fsm_cluster_update(struct fsm_ctx *x, const struct cluster_update *b)
{
    int rc = fsm_switch(x, b->test_telemetry);
    if (rc == 0 && b->name.len > 0 && !text_is_name((const char *)b->name.data, b->name.len)) {
        rc = fsm_refuse(
            x, -ERR_INVALID, WHY(cluster_name_invalid),
            "a cluster name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    if (rc == 0 && b->heartbeat_sample_ms != 0 &&
        (b->heartbeat_sample_ms < HEARTBEAT_SAMPLE_MIN_MS ||
         b->heartbeat_sample_ms > HEARTBEAT_SAMPLE_MAX_MS)) {
        rc = fsm_refuse(x, -ERR_INVALID, WHY(heartbeat_sample_interval_invalid),
                        "the heartbeat sampling interval must be between 1s and 24h");
    }
    if (rc == 0 && b->capabilities.len > 0) {
        rc = fsm_capability_enforcement_set(x, b->capabilities);
    }
    if (rc == 0 && b->factors.len > 0) {
        rc = fsm_mfa_policy_set(x, b->factors);
    }
    if (rc == 0 && b->workloads.len > 0) {
        rc = workload_policy_set(x, b->workloads);
    }
    if (rc == 0) {
        rc = fsm_recording_settings_set(x, b);
    }
    if (rc == 0) {
        rc = fsm_gate_update(x, b);
    }
    if (rc != 0 || (rc = fsm_unix_uids_set(x, b->unix_uids)) != 0 ||
        (rc = fsm_acme_update(x, b)) != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE clusters SET name = coalesce(?, name), region = coalesce(?, region),"
               " metadata = coalesce(?, metadata), test_telemetry = coalesce(?, test_telemetry),"
               " heartbeat_sample_ms = coalesce(?, heartbeat_sample_ms), updated_at = ?"
               " WHERE id = ?");
    db_bind_opt(st, b->name);
    db_bind_opt(st, b->region);
    db_bind_opt(st, b->metadata);
    if (b->test_telemetry == SWITCH_KEEP) {
        db_bind_null(st);
    } else {
        db_bind_int(st, b->test_telemetry == SWITCH_ON);
    }
    if (b->heartbeat_sample_ms == 0) {
        db_bind_null(st);
    } else {
        db_bind_int(st, b->heartbeat_sample_ms);
    }
    db_bind_int(st, x->now_ms);
    db_bind_text(st, x->cluster_id);
    rc = db_run(st);
    if (rc == 0) {
        x->config_changed =
            true; /* the name is in every configuration, updated_at in what it says */
        struct fsm_json j;
        fsm_json_begin(&j);
        fsm_json_str(&j, "name", b->name);
        fsm_json_str(&j, "region", b->region);
        fsm_json_int(&j, "test_telemetry", (int64_t)b->test_telemetry);
        fsm_json_int(&j, "heartbeat_sample_ms", b->heartbeat_sample_ms);
        if (b->unix_uids.len > 0) {
            fsm_json_str(&j, "unix_uids", b->unix_uids);
        }
        const struct fsm_audit a = {
            .event = "cluster_updated", .subject_type = "cluster", .subject_id = x->cluster_id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_CLUSTER " WHERE c.id = ?", x->cluster_id);
}

/* --- what is told of them --- */

static int put_cluster(struct db_stmt *st, struct mp_writer *w, struct errmsg *em)
{
    int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : errmsg_set(em, -ERR_NOT_FOUND, "the cluster is not initialized");
}

/* People's computers are counted apart from hosts. */
#define CLUSTER_WITH_POLICY(policy, workloads)                                             \
    FSM_SQL_CLUSTER_(" AND device_id IS NULL",                                             \
                     " (SELECT count(*) FROM nodes WHERE enrollment_status = 'enrolled'"   \
                     " AND device_id IS NOT NULL) AS computers_count, " policy " AS factors, " \
 workloads " AS workloads,") \
    " LIMIT 1"

/* Below LEVEL_PERSONAL_ACCOUNTS the table lacks the column, so SQLite reads the outer NULL. */
#define UNIX_UIDS \
    "(SELECT (SELECT coalesce(unix_uids, '" PERSONAL_UIDS_DEFAULT "') FROM clusters) FROM (SELECT NULL AS unix_uids)) AS unix_uids, "
#define RECORDING_SETTINGS                                                \
    "coalesce(c.recording_retention_ms, ?) AS recording_retention_ms,"    \
    " coalesce(c.recording_size_mib, ?) AS recording_size_mib,"           \
    " coalesce(c.recording_storage_mib, ?) AS recording_storage_mib, "

static int query_cluster(struct db *db, const struct query_args *args, struct mp_writer *w,
                         struct errmsg *em)
{
    (void)args;
    struct db_stmt *st = db_prepare(db, CLUSTER_WITH_POLICY(UNIX_UIDS RECORDING_SETTINGS
                                                            "coalesce(c.mfa_policy, 'optional')",
                                                            "coalesce(c.workload_policy, 'any')"));
    db_bind_int(st, RECORDING_RETENTION_MS);
    db_bind_int(st, RECORDING_SIZE_MIB);
    db_bind_int(st, RECORDING_STORAGE_MIB);
    return put_cluster(st, w, em);
}

ROWS(cluster, .query = {{.run = query_cluster}});
