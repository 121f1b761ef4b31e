/* Recovery by the owner: what it would do is shown first, then signed with the root key. */
#include "admin/cli/trust/cli_owner.h"
#include "admin/cli/cli_util.h"

#include "base/clock.h"
#include "base/text.h"
#include "pki/statement.h"
#include "wire/method.h"

/* --- what it would do --- */

static bool is_among(struct blob doc, const char *key, const char *id)
{
    struct mp_reader r;
    char text[64];
    mp_reader_init(&r, mp_find(doc, key));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob s = mp_get_str(&r, sizeof text);
        (void)snprintf(text, sizeof text, "%.*s", (int)s.len, (const char *)s.data);
        if (strcmp(text, id) == 0) {
            return true;
        }
    }
    return false;
}

static void show_others(struct cli *c, struct blob doc, const char *own)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "authorities"));
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob item = mp_skip(&r);
        char id[64], name[64], address[300];
        mp_find_str(item, "node_id", id, sizeof id);
        mp_find_str(item, "name", name, sizeof name);
        mp_find_str(item, "address", address, sizeof address);
        if (strcmp(id, own) != 0) {
            cli_note(c,
                     "  fenced: %s (%s) at %s%s: rejoins when it is back online, at first without "
                     "a vote; remove it if it is permanently lost",
                     name, id, address,
                     is_among(doc, "reachable", id) ? ", currently reachable" : "");
        }
    }
}

static void show_peers(struct cli *c, struct blob doc)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "peer_names"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        const struct blob name = mp_get_str(&r, NAME_MAX_BYTES);
        cli_note(c,
                 "  peer %.*s: the peering continues from that entry. Guests who lost access since "
                 "then may regain it, so repeat those changes",
                 (int)name.len, (const char *)name.data);
    }
}

static void show_plan(struct cli *c, struct blob doc)
{
    char own[64], name[64], cluster[64], kind[32], stamp[64];
    mp_find_str(doc, "node_id", own, sizeof own);
    mp_find_str(doc, "node_name", name, sizeof name);
    mp_find_str(doc, "cluster_name", cluster, sizeof cluster);
    mp_find_str(doc, "kind", kind, sizeof kind);
    mp_find_str(doc, "last_stamp_at", stamp, sizeof stamp);
    cli_note(c, "%s: cluster %s, epoch %lld -> %lld", kind, cluster,
             (long long)mp_find_int(doc, "epoch"), (long long)mp_find_int(doc, "new_epoch"));
    cli_note(c,
             "  survivor: %s (%s) becomes the only voter, from entry %lld of term %lld (last "
             "timestamp %s)",
             name[0] == '\0' ? "this host" : name, own, (long long)mp_find_int(doc, "base_index"),
             (long long)mp_find_int(doc, "base_term"), stamp[0] == '\0' ? "-" : stamp);
    show_others(c, doc, own);
    show_peers(c, doc);
    cli_note(
        c,
        "  may be lost: changes that the other authorities committed after that entry without this "
        "host. Each authority reports such changes when it is back online (`rap partition list`)");
    if (strcmp(kind, "recover") == 0) {
        cli_note(c, "  if several authorities survived, compare them with --dry-run, and recover "
                    "the authority with the highest term, then the highest entry");
    }
}

/* --- the signature --- */

/* The CA of a host that is new to the cluster, when the plan has one. */
static int sign_issuer(struct cli *c, const struct owner_root *owner, struct blob doc,
                       struct buf *ret)
{
    char hex[2 * PKI_KEY_BYTES + 1];
    char id[64];
    struct pki_cert spec = {.kind = PKI_ISSUER};
    mp_find_str(doc, "issuer_key", hex, sizeof hex);
    if (hex[0] == '\0') {
        return CLI_OK;
    }
    mp_find_str(doc, "cluster_id", id, sizeof id);
    int bad = uuid_parse(id, &spec.cluster_id);
    mp_find_str(doc, "node_id", id, sizeof id);
    bad = bad != 0 ? bad : uuid_parse(id, &spec.node_id);
    if (bad != 0 || hex_decode(hex, spec.public_key, sizeof spec.public_key) != 0) {
        return cli_fail(c, -ERR_MALFORMED, NULL,
                        "the public key in the recovery plan is malformed");
    }
    return owner_certify(c, owner, &spec, ret);
}

static int sign_plan(struct cli *c, struct blob doc, struct cli_consent *ret)
{
    char hex[2 * RECOVERY_BODY_MAX + 1];
    uint8_t body[RECOVERY_BODY_MAX];
    struct recovery_statement s;
    struct owner_root owner;
    mp_find_str(doc, "statement", hex, sizeof hex);
    size_t n = strlen(hex) / 2;
    if (hex_decode(hex, body, n) != 0 || recovery_statement_decode(blob_of(body, n), &s) != 0 ||
        s.epoch != (uint64_t)mp_find_int(doc, "new_epoch") ||
        s.base_index != (uint64_t)mp_find_int(doc, "base_index")) {
        return cli_fail(c, -ERR_MALFORMED, NULL,
                        "nothing was signed with the root key: the statement to sign does not "
                        "match the plan shown for this recovery");
    }
    int rc = owner_open(c, &s.cluster_id, NULL, &owner);
    if (rc != CLI_OK) {
        return rc;
    }
    ret->signer.cluster_id = owner.cert.cluster_id;
    memcpy(ret->signer.root_fingerprint, owner.cert.fingerprint, PKI_HASH_BYTES);
    int err = statement_sign(owner.key, &s, &ret->statement);
    rc = err == 0 ? sign_issuer(c, &owner, doc, &ret->issuer)
                  : cli_fail(c, err, NULL, "cannot sign the recovery statement with the root key");
    if (rc == CLI_OK) {
        rc = cli_check_signed(c, owner.key);
    }
    owner_close(&owner);
    return rc;
}

int cli_consent(struct cli *c, struct blob doc, struct cli_consent *ret)
{
    show_plan(c, doc);
    int rc = cli_confirm(c, "Continue the cluster from this authority, without the others?");
    return rc != CLI_OK ? rc : sign_plan(c, doc, ret);
}

/* --- rap partition promote --- */

static int post_statement(struct cli *c, struct blob statement)
{
    struct buf path;
    struct buf doc;
    struct util_body body;
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/partitions/promote", NULL, "");
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "statement", statement);
    int rc = client_act(c, "POST", &path, util_body_end(&body), &doc);
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&doc);
    return rc;
}

/* The daemon starts anew in between, so an attempt that finds nobody says nothing. */
static int wait_epoch(struct cli *c, int64_t epoch, struct buf *doc)
{
    int64_t end = (int64_t)clock_mono_ms() + c->timeout_ms;
    for (;;) {
        int64_t left = end - (int64_t)clock_mono_ms();
        if (left <= 0) {
            return cli_fail(c, -ERR_TIMEOUT,
                            "run `rap status`, and check the daemon's log on the authority "
                            "(`journalctl -u rap`)",
                            "the recovery has not completed: the authority has not reached epoch "
                            "%lld after %us",
                            (long long)epoch, c->timeout_ms / 1000);
        }
        buf_clear(doc);
        int rc = client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL,
                             left < 2000 ? (uint32_t)left : 2000, doc);
        char state[32] = "";
        if (rc == 0) {
            mp_find_str(buf_blob(doc), "authority_state", state, sizeof state);
        }
        if (rc == 0 && mp_find_int(buf_blob(doc), "epoch") >= epoch &&
            strcmp(state, "healthy") == 0) {
            return CLI_OK;
        }
        clock_pause_ms(100);
    }
}

int cli_run_partition_promote(struct cli *c)
{
    struct buf path;
    struct buf doc;
    struct cli_consent consent;
    struct util_body body;
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&consent.statement, SIGNED_RECOVERY_MAX);
    buf_init(&consent.issuer, CERT_DER_MAX);
    util_path(&path, "/v1/partitions/probe", NULL, "");
    util_body_begin(&body);
    int rc = client_act(c, "POST", &path, util_body_end(&body), &doc);
    util_body_fini(&body);
    int64_t epoch = mp_find_int(buf_blob(&doc), "new_epoch");
    rc = rc != CLI_OK ? rc : cli_consent(c, buf_blob(&doc), &consent);
    if (rc == CLI_OK && c->dry_run) {
        cli_note(c, "dry run: nothing was changed");
        out_doc(c, buf_blob(&doc));
        goto out;
    }
    rc = rc != CLI_OK ? rc : post_statement(c, buf_blob(&consent.statement));
    rc = rc != CLI_OK ? rc : wait_epoch(c, epoch, &doc);
    if (rc == CLI_OK) {
        out_doc(c, buf_blob(&doc));
    }
out:
    buf_fini(&path);
    buf_fini(&doc);
    buf_fini(&consent.statement);
    buf_fini(&consent.issuer);
    return rc;
}

/* --- rap partition list, show, divergence, reports, merge --- */

int cli_run_partition_divergence(struct cli *c)
{
    struct out_col cols[OUT_COLS_MAX];
    size_t n = cli_method_cols(method_find("divergence.show"), cols);
    struct buf path;
    if (c->operands[0] == NULL) {
        struct out_list own = {"/v1/divergence/own", cols, n, true,
                               "This authority has no divergent changes."};
        return out_list(c, &own);
    }
    util_path(&path, "/v1/divergence/", c->operands[0], "");
    struct out_list list = {buf_cstr(&path), cols, n, false,
                            "No divergent changes have been reported."};
    int rc = out_list(c, &list);
    buf_fini(&path);
    return rc;
}

static struct blob find_report(struct blob list, const char *wanted)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(list, "items"));
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob item = mp_skip(&r);
        if (util_is_called(item, wanted)) {
            return item;
        }
    }
    return blob_of(NULL, 0);
}

static int sign_consent(struct cli *c, struct blob report, uint8_t sig[PKI_SIG_BYTES])
{
    struct owner_root owner;
    char text[64];
    struct merge_consent consent = {.epoch = (uint64_t)mp_find_int(report, "epoch"),
                                    .rows = (uint64_t)mp_find_int(report, "rows_total")};
    mp_find_str(report, "node_id", text, sizeof text);
    if (uuid_parse(text, &consent.node_id) != 0) {
        return cli_fail(c, -ERR_MALFORMED, NULL,
                        "cannot merge the authority: the divergence report has no node ID (the "
                        "report lists the writes that a recovery discards)");
    }
    int rc = util_own_cluster(c, &consent.cluster_id);
    rc = rc != CLI_OK ? rc : owner_open(c, &consent.cluster_id, NULL, &owner);
    if (rc == CLI_OK) {
        consent_sign(owner.key, &consent, sig);
        rc = cli_check_signed(c, owner.key);
        owner_close(&owner);
    }
    return rc;
}

int cli_run_partition_merge(struct cli *c)
{
    struct buf list, path;
    struct util_body body;
    uint8_t sig[PKI_SIG_BYTES];
    char id[64] = "", name[64] = "";
    int rc = util_fetch(c, "/v1/divergence", NULL, &list);
    struct blob report = rc == CLI_OK ? find_report(buf_blob(&list), c->operands[0])
                                      : blob_of(NULL, 0);
    if (rc == CLI_OK && report.len == 0) {
        rc = cli_fail(c, -ERR_NOT_FOUND,
                      "check `rap partition reports`; an authority that a recovery excluded "
                      "reports its discarded writes automatically when it reaches the leader",
                      "no divergence report from %s", c->operands[0]);
    }
    if (rc != CLI_OK) {
        buf_fini(&list);
        return rc;
    }
    mp_find_str(report, "node_id", id, sizeof id);
    mp_find_str(report, "node_name", name, sizeof name);
    cli_note(c,
             "%s will discard %lld commands of epoch %lld after entry %lld (`rap partition "
             "divergence %s` lists them), then catch up and become a voter again",
             name, (long long)mp_find_int(report, "rows_total"),
             (long long)mp_find_int(report, "from_epoch"),
             (long long)mp_find_int(report, "common_index"), name);
    rc = cli_confirm(c, "Discard these commands and readmit the authority?");
    rc = rc != CLI_OK ? rc : sign_consent(c, report, sig);
    if (rc == CLI_OK) {
        util_path(&path, "/v1/partitions/merge", NULL, "");
        util_body_begin(&body);
        mp_doc_str(&body.w, &body.d, "node", id);
        mp_doc_int(&body.w, &body.d, "epoch", mp_find_int(report, "epoch"));
        mp_doc_int(&body.w, &body.d, "rows", mp_find_int(report, "rows_total"));
        mp_doc_hex(&body.w, &body.d, "signature", blob_of(sig, sizeof sig));
        rc = util_mutate(c, "POST", &path, util_body_end(&body),
                         "Readmitted authority %s, which rejoins automatically.", name);
        util_body_fini(&body);
        buf_fini(&path);
    }
    buf_fini(&list);
    return rc;
}
