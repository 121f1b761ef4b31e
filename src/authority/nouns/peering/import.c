/* The host cluster's side of a peering. The owner's terms pin the home cluster's root and authority set. Every replica
 * then verifies each step that the leader relays:
 *
 *   root ── signs ──> trust record ──> next root
 *   root, or a quorum of the previous set ── signs ──> authority set
 *   quorum of the set ── signs ──> statement ── Merkle path ──> list ── hash ──> shard */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/trust/trust.h"
#include "authority/state/command.h"

/* A refresh rewrites every guest device, so a list that is only slightly newer does not cause one. */
#define REFRESH_STEPS 16

/* --- the terms --- */

struct accepted {
    struct peer_terms terms;
    struct peer_anchor anchor;
    char id[UUID_TEXT_MAX], home[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    struct pki_cert root;
};

static bool terms_are_sound(const struct peer_accept *b, struct accepted *a)
{
    char addresses[PEER_ADDRESSES_MAX + 1];
    struct witness_set set;
    return msg_decode(&peer_terms_desc, MSG_STRICT, b->terms, &a->terms) == 0 &&
           msg_decode(&peer_anchor_desc, MSG_LENIENT, a->terms.anchor, &a->anchor) == 0 &&
           a->anchor.trust_seq <= INT64_MAX && peer_url_addresses(a->anchor.url, addresses) &&
           pki_cert_parse(a->anchor.root, &a->root, NULL) == 0 && a->root.kind == PKI_ROOT &&
           witness_set_read(a->anchor.authority_set, &set, NULL) == 0 &&
           uuid_equal(&set.cluster_id, &a->root.cluster_id);
}

static int read_terms(struct fsm_ctx *x, const struct peer_accept *b, struct accepted *a)
{
    char host[UUID_TEXT_MAX];
    uint8_t key[PKI_KEY_BYTES];
    const struct peer_terms *t = &a->terms;
    const int rc = fsm_root_key(x, key);
    if (rc != 0) {
        return rc;
    }
    if (pki_verify(key, PEER_TERMS_DOMAIN, b->terms, b->signature) != 0) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_NEW(peer_terms_signature_invalid),
                          "only the owner can accept a peer, and the terms are not signed with the "
                          "cluster's root key");
    }
    if (!terms_are_sound(b, a) || strcmp(fsm_id(&t->host_cluster_id, host), x->cluster_id) != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(peer_terms_invalid),
                          "the terms of the peering are malformed or are for another cluster");
    }
    if (t->signed_at_ms < x->now_ms - ASK_AGE_MAX_MS ||
        t->signed_at_ms > x->now_ms + ASK_AGE_MAX_MS) {
        return fsm_refuse(x, -ERR_EXPIRED, WHY_NEW(peer_terms_expired),
                          "the terms were not signed within the last 10 minutes; check the clock "
                          "and run the command again");
    }
    if (t->expires_at_ms <= x->now_ms || t->expires_at_ms > t->signed_at_ms + PEER_LIFE_MAX_MS ||
        t->stale_after_ms < PEER_STALE_MIN_MS || t->stale_after_ms > PEER_STALE_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(peer_duration_invalid),
                          "--for must be positive and at most 3650d, and --stale-after must be "
                          "between 5m and 7d");
    }
    (void)fsm_id(&a->anchor.peer_id, a->id);
    (void)fsm_id(&a->root.cluster_id, a->home);
    text_copy(a->name, sizeof a->name, t->name);
    return fsm_peering_check_name(x, t->name);
}

static int check_unique(struct fsm_ctx *x, const struct accepted *a)
{
    char other[NAME_MAX_BYTES + 1];
    if (strcmp(a->home, x->cluster_id) == 0) {
        return fsm_refuse(x, -ERR_WRONG_CLUSTER, WHY_NEW(peer_is_this_cluster),
                          "the offer comes from this cluster; accept it on the other cluster");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT name FROM cluster_peers WHERE name IS NOT NULL AND iif(id = ?1, side = 'home' OR"
        " name <> ?2 OR peer_cluster_id <> ?3, name = ?2 OR (side = 'host' AND peer_cluster_id = "
        "?3))"
        " ORDER BY name",
        a->id);
    db_bind_text(st, a->name);
    db_bind_text(st, a->home);
    const int rc = fsm_one_text(st, other, sizeof other);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(peer_exists),
                                "peer %s already has this name or stands for this cluster; to "
                                "replace it, run `rap peer remove %s` first",
                                other, other);
}

/* Creates the row, unless the terms renew a peering. */
static int prepare_row(struct fsm_ctx *x, const struct accepted *a)
{
    struct peering p;
    int rc = peering_get(x->db, a->id, &p);
    if (rc == 1 && (!p.is_host || a->terms.signed_at_ms <= p.updated_at_ms)) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(peer_terms_superseded),
                          "these terms were already applied, or the peering has changed since they "
                          "were signed");
    }
    if (rc < 0 || (rc == 1 && p.name[0] != '\0')) {
        return rc < 0 ? rc : 0;
    }
    rc = fsm_peering_check_room(x);
    rc = rc != 0 ? rc : db_run(fsm_select(x->db, "DELETE FROM cluster_peers WHERE id = ?", a->id));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO cluster_peers (id, cluster_id, name, side, state, peer_cluster_id,"
        " created_by_user_id, created_at, updated_at) VALUES (?1, ?2, ?3, 'host', 'pending', ?4, "
        "?5,"
        " ?6, ?6)",
        a->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, a->name);
    db_bind_text(st, a->home);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int store_home_addresses(struct fsm_ctx *x, const char *id, struct blob addresses)
{
    if (x->v->level < LEVEL_PEER_ADDRESSES) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE cluster_peers SET announced_addresses = ?2 WHERE id = ?1", id);
    db_bind_opt(st, addresses);
    return db_run(st);
}

static int store_terms(struct fsm_ctx *x, const struct accepted *a, struct blob claim)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET state = 'pending', detail = NULL, url = ?2, root = ?3,"
        " trust_record = NULL, trust_seq = ?4, authority_set = ?5, claim = ?6, expires_at = ?7,"
        " stale_after_ms = ?8, role = iif(?9, 'auditor', NULL), local_allowed = ?10,"
        " updated_at = ?11, synced_at = NULL, list = NULL, list_epoch = NULL, list_index = NULL,"
        " shard_hashes = NULL WHERE id = ?1",
        a->id);
    db_bind_opt(st, a->anchor.url);
    db_bind_blob(st, a->anchor.root);
    db_bind_int(st, (int64_t)a->anchor.trust_seq);
    db_bind_blob(st, a->anchor.authority_set);
    db_bind_blob(st, claim);
    db_bind_int(st, a->terms.expires_at_ms);
    db_bind_int(st, a->terms.stale_after_ms);
    db_bind_int(st, a->terms.auditor);
    db_bind_int(st, a->terms.local_allowed);
    db_bind_int(st, a->terms.signed_at_ms);
    const int rc = db_run(st);
    return rc != 0 ? rc : store_home_addresses(x, a->id, blob_of(NULL, 0));
}

static int apply_terms_to_guests(struct fsm_ctx *x, const char *id)
{
    struct peering p;
    const int rc = peering_get(x->db, id, &p);
    return rc <= 0 ? rc : fsm_guests_apply_terms(x, &p);
}

COMMAND(peer_accept, IN_CLUSTER, WIDENS,
        .asked = {ASKED(peer_accept, peer, accept, HEX(terms, "terms"), HEX(signature, "signature"),
                        HEX(claim, "claim"))});

int fsm_peer_accept(struct fsm_ctx *x, const struct peer_accept *b)
{
    char root[HEX32];
    struct accepted a;
    int rc = read_terms(x, b, &a);
    rc = rc != 0 ? rc : check_unique(x, &a);
    rc = rc != 0 ? rc : prepare_row(x, &a);
    rc = rc != 0 ? rc : store_terms(x, &a, b->claim);
    rc = rc != 0 ? rc : apply_terms_to_guests(x, a.id);
    rc = rc != 0 ? rc
                 : fsm_peering_audit(x, "peer_accepted", a.id, "root",
                                     fsm_hex(blob_of(a.root.fingerprint, PKI_HASH_BYTES), root));
    return rc != 0 ? rc : fsm_peering_put(x, a.id);
}

/* --- the steps --- */

static int refuse_step(struct fsm_ctx *x, const struct peering *p, int rc, const char *cause)
{
    return fsm_refuse(x, rc, WHY_NEW(peer_data_invalid), "cannot verify the data from peer %s: %s",
                      p->name, cause);
}

static int refuse_outdated(struct fsm_ctx *x, const struct peering *p)
{
    return fsm_refuse(x, -ERR_ROLLBACK, WHY_NEW(peer_data_outdated),
                      "the data from peer %s is not newer than this cluster's copy", p->name);
}

static int sync_roots(struct fsm_ctx *x, const struct peering *p, struct blob record)
{
    struct errmsg em = ERRMSG_INIT;
    struct pki_trust *trust = NULL;
    struct pki_trust_view view;
    int rc = peering_trust_new(p->root, p->trust_record, &trust, &em);
    if (rc == 0) {
        rc = pki_trust_check(trust, record, &view, &em);
        pki_trust_free(trust);
    }
    if (rc == -ERR_ROLLBACK || (rc == 0 && view.seq <= p->trust_seq)) {
        return refuse_outdated(x, p);
    }
    return rc != 0 ? refuse_step(x, p, rc, em.text)
                   : fsm_peering_set_roots(x, p, peering_active_root(&view), record, view.seq);
}

static int sync_set(struct fsm_ctx *x, const struct peering *p, struct blob link)
{
    struct errmsg em = ERRMSG_INIT;
    struct witness_set set;
    struct pki_cert root;
    int rc = witness_set_read(p->authority_set, &set, &em);
    rc = rc != 0 ? rc : pki_cert_parse(p->root, &root, &em);
    if (rc != 0) {
        return refuse_step(x, p, rc, em.text);
    }
    const struct witness_set held = set;
    rc = witness_set_advance(&set, &p->peer_cluster_id, root.public_key, link, &em);
    if (rc != 0) {
        return refuse_step(x, p, rc, em.text);
    }
    if (memcmp(held.hash, set.hash, sizeof set.hash) == 0) {
        return refuse_outdated(x, p);
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE cluster_peers SET authority_set = ?2 WHERE id = ?1", p->id_text);
    db_bind_blob(st, witness_link_statement(link));
    return db_run(st);
}

/* Once every shard matches the list, the copy is as fresh as the list's signatures. */
static int finish_if_complete(struct fsm_ctx *x, const char *id)
{
    struct peering p;
    struct peer_list_view list;
    int rc = peering_get(x->db, id, &p);
    if (rc <= 0 || peer_list_parse(p.list, &list) != 0 ||
        !blob_equal(list.list.shard_hashes, p.shard_hashes)) {
        return rc < 0 ? rc : 0;
    }
    const int64_t fresh_ms = p.signed_at_ms < x->now_ms ? p.signed_at_ms : x->now_ms;
    const bool refreshes = fresh_ms - p.fresh_at_ms >= p.stale_after_ms / REFRESH_STEPS;
    p.fresh_at_ms = refreshes ? fresh_ms : p.fresh_at_ms;
    p.synced_at_ms = x->now_ms;
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE cluster_peers SET fresh_at = ?2, synced_at = ?3, claim = NULL WHERE id = ?1",
        id);
    db_bind_int(st, p.fresh_at_ms);
    db_bind_int(st, p.synced_at_ms);
    rc = db_run(st);
    if (rc == 0 && refreshes) {
        rc = fsm_guests_apply_terms(x, &p);
    }
    return rc != 0 ? rc
                   : fsm_peering_set_state(x, &p, peering_state_at(&p, PEERING_ACTIVE, x->now_ms),
                                           blob_of(NULL, 0));
}

static int verify_proof(struct fsm_ctx *x, const struct peering *p, const struct peer_proof *proof,
                        struct witness *ret)
{
    uint8_t key[PKI_HASH_BYTES], value[PKI_HASH_BYTES];
    struct errmsg em = ERRMSG_INIT;
    struct witness_set set;
    struct uuid self;
    int rc = witness_set_read(p->authority_set, &set, &em);
    rc = rc != 0 ? rc
                 : witness_verify(&set, &p->peer_cluster_id, proof->statement, proof->signatures,
                                  ret, &em);
    if (rc != 0) {
        return refuse_step(x, p, rc, em.text);
    }
    CHECK(uuid_parse(x->cluster_id, &self) == 0);
    peering_item_key(&self, &p->id, key);
    pki_sha256(proof->list, value);
    if (witness_item_check(ret->statement.root, key, value, proof->path) != 0) {
        return refuse_step(x, p, -ERR_BAD_PROOF, "its quorum did not sign this list for this host");
    }
    if (ret->signed_at_ms <= 0 || ret->signed_at_ms > x->now_ms + ASK_AGE_MAX_MS) {
        return refuse_step(x, p, -ERR_EXPIRED,
                           "its clocks are more than 10 minutes ahead of this cluster's");
    }
    return 0;
}

static bool is_newer(const struct witness *w, const struct peering *p)
{
    /* New terms reset the position but not the time, so they do not make an old list valid again. */
    if (w->signed_at_ms < p->signed_at_ms - ASK_AGE_MAX_MS) {
        return false;
    }
    if (w->statement.epoch != p->list_epoch) {
        return w->statement.epoch > p->list_epoch;
    }
    return w->statement.index != p->list_index ? w->statement.index > p->list_index
                                               : w->signed_at_ms > p->signed_at_ms;
}

static int store_list(struct fsm_ctx *x, const struct peering *p, struct blob bytes,
                      const struct peer_list_view *list, const struct witness *w)
{
    struct peer_list_view held;
    /* A shard refers to teams by their position, so other teams make every shard outdated. */
    const bool same_teams = peer_list_parse(p->list, &held) == 0 &&
                            blob_equal(held.list.teams.raw, list->list.teams.raw);
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET list = ?2, list_epoch = ?3, list_index = ?4, signed_at = ?5,"
        " shard_hashes = iif(?6, shard_hashes, NULL) WHERE id = ?1",
        p->id_text);
    db_bind_blob(st, bytes);
    db_bind_int(st, (int64_t)w->statement.epoch);
    db_bind_int(st, (int64_t)w->statement.index);
    db_bind_int(st, w->signed_at_ms);
    db_bind_int(st, same_teams);
    int rc = db_run(st);
    if (rc == 0) {
        rc = store_home_addresses(x, p->id_text, list->list.addresses);
    }
    return rc != 0 || same_teams ? rc : fsm_guests_sync_teams(x, p, list);
}

static int sync_list(struct fsm_ctx *x, const struct peering *p, struct blob data)
{
    struct peer_proof proof;
    struct peer_list_view list;
    struct witness w = {0};
    if (msg_decode(&peer_proof_desc, MSG_LENIENT, data, &proof) != 0 ||
        peer_list_parse(proof.list, &list) != 0) {
        return refuse_step(x, p, -ERR_MALFORMED, "the list is malformed");
    }
    int rc = verify_proof(x, p, &proof, &w);
    if (rc != 0 || !is_newer(&w, p)) {
        return rc != 0 ? rc : refuse_outdated(x, p);
    }
    if (list.list.ended) {
        rc = fsm_peering_end(x, p, PEERING_ENDED);
        return rc != 0 ? rc : fsm_peering_audit(x, "peer_ended", p->id_text, NULL, NULL);
    }
    rc = store_list(x, p, proof.list, &list, &w);
    return rc != 0 ? rc : finish_if_complete(x, p->id_text);
}

static int store_shard_hash(struct fsm_ctx *x, const struct peering *p, uint64_t number,
                            const uint8_t hash[PKI_HASH_BYTES])
{
    uint8_t hashes[PEER_SHARDS][PKI_HASH_BYTES] = {0};
    if (p->shard_hashes.len > 0) {
        memcpy(hashes, p->shard_hashes.data, sizeof hashes);
    }
    memcpy(hashes[number], hash, PKI_HASH_BYTES);
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE cluster_peers SET shard_hashes = ?2 WHERE id = ?1", p->id_text);
    db_bind_blob(st, blob_of(hashes, sizeof hashes));
    return db_run(st);
}

static bool users_belong_to(const struct peer_shard *shard, uint64_t number)
{
    for (size_t i = 0; i < shard->users_count; i++) {
        if (peering_shard_of(shard->users[i].login) != number) {
            return false;
        }
    }
    return true;
}

static int sync_shard(struct fsm_ctx *x, const struct peering *p, const struct peer_sync *b)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct peer_list_view list;
    struct peer_shard shard;
    pki_sha256(b->data, hash);
    if (b->shard >= PEER_SHARDS || peer_list_parse(p->list, &list) != 0 ||
        memcmp(list.list.shard_hashes.data + b->shard * sizeof hash, hash, sizeof hash) != 0) {
        return refuse_step(x, p, -ERR_BAD_PROOF, "a shard does not match the signed list");
    }
    if (p->shard_hashes.len > 0 &&
        memcmp(p->shard_hashes.data + b->shard * sizeof hash, hash, sizeof hash) == 0) {
        return refuse_outdated(x, p);
    }
    if (peer_shard_parse(b->data, &shard) != 0 || !users_belong_to(&shard, b->shard)) {
        return refuse_step(x, p, -ERR_MALFORMED, "a shard is malformed");
    }
    int rc = fsm_guests_sync_shard(x, p, &list, (unsigned)b->shard, &shard);
    rc = rc != 0 ? rc : store_shard_hash(x, p, b->shard, hash);
    return rc != 0 ? rc : finish_if_complete(x, p->id_text);
}

COMMAND_OF_NOBODY(peer_sync);

int fsm_peer_sync(struct fsm_ctx *x, const struct peer_sync *b)
{
    struct peering p;
    const int rc = peering_get_by_id(x->db, &b->peer_id, &p);
    if (rc <= 0 || !p.is_host || peering_is_over(p.state)) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(peer_not_accepted),
                                   "this cluster does not accept guests from that peer");
    }
    if (x->now_ms >= p.expires_at_ms) {
        return fsm_refuse(x, -ERR_EXPIRED, WHY_NEW(peer_expired), "the peering with %s has expired",
                          p.name);
    }
    if (b->step <= PEER_STEP_SHARD) {
        switch ((enum peer_step)b->step) {
            case PEER_STEP_ROOTS:
                return sync_roots(x, &p, b->data);
            case PEER_STEP_SET:
                return sync_set(x, &p, b->data);
            case PEER_STEP_LIST:
                return sync_list(x, &p, b->data);
            case PEER_STEP_SHARD:
                return sync_shard(x, &p, b);
        }
    }
    return refuse_step(x, &p, -ERR_UNSUPPORTED, "this version does not support the type of data");
}
