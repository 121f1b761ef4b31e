/* Builds the host's poll and the home cluster's response from the state. Nothing here changes the state. */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/membership/api_address.h"
#include "wire/node_msg.h"

#define REFRESHES_PER_PERIOD 4
#define POLL_AGE_MAX_MS 60000 /* longer than a poll can last */
/* Leaves room for the list and the shards. A host that is further behind catches up over several polls. */
#define CHAIN_STEPS_MAX (PEER_STEPS_MAX - PEER_SHARDS - 1)

/* --- the host --- */

static int put_own_records(struct db *db, struct buf *raw, uint32_t *count)
{
    struct mp_writer w;
    struct db_stmt *st = db_prepare(
        db, "SELECT record FROM (SELECT seq, record FROM"
            " cluster_trust_records ORDER BY seq DESC LIMIT ?) ORDER BY seq");
    int rc;
    db_bind_int(st, PEER_HOST_RECORDS_MAX);
    mp_writer_init(&w, raw);
    while ((rc = db_step(st)) == 1) {
        mp_put_bin(&w, db_col_blob(st, "record"));
        (*count)++;
    }
    db_done(st);
    return rc;
}

bool peering_refresh_is_overdue(const struct peering *p, int64_t now_ms)
{
    return p->state != PEERING_LEAVING &&
           now_ms - p->fresh_at_ms >= p->stale_after_ms / REFRESHES_PER_PERIOD + POLL_AGE_MAX_MS;
}

static void put_poll(const struct peering *p, const struct peering_caller *caller,
                     const char *own_addresses, struct buf *out)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct witness_set set = {.known = false};
    (void)witness_set_read(p->authority_set, &set, NULL); /* it was verified when it was stored */
    pki_sha256(p->list, hash);
    const struct peer_poll poll = {
        .peer_id = p->id,
        .time_ms = caller->now_ms,
        .trust_seq = p->trust_seq,
        .set_epoch = set.epoch,
        .set_seq = set.seq,
        .list_hash = blob_of(hash, sizeof hash),
        .shard_hashes = p->shard_hashes,
        .list_epoch = p->list_epoch,
        .list_index = p->list_index,
        .refresh = caller->wants_list ||
                   caller->now_ms - p->fresh_at_ms >= p->stale_after_ms / REFRESHES_PER_PERIOD,
        .leaving = p->state == PEERING_LEAVING,
        .expires_at_ms = p->expires_at_ms,
        .no_wait = caller->no_wait,
        .addresses = blob_str(own_addresses),
    };
    msg_encode(&peer_poll_desc, &poll, out);
}

int peering_request_build(struct db *db, const struct peering *p,
                          const struct peering_caller *caller, struct buf *out)
{
    uint8_t signature[PKI_SIG_BYTES] = {0};
    struct peer_request rq = {.signature = blob_of(signature, sizeof signature),
                              .leaf = caller->leaf,
                              .issuer = caller->issuer,
                              .claim = p->claim};
    char addresses[PEER_ADDRESSES_MAX + 1];
    int rc = api_addresses_for_peers(db, addresses);
    if (rc != 0) {
        return rc;
    }
    AUTO_BUF(poll, PEER_REQUEST_MAX);
    AUTO_BUF(records, PEER_REQUEST_MAX);
    put_poll(p, caller, addresses, &poll);
    pki_sign(caller->key, PEER_POLL_DOMAIN, buf_blob(&poll), signature);
    rc = put_own_records(db, &records, &rq.records.count);
    rc = rc != 0 ? rc : records.err;
    if (rc == 0) {
        rq.poll = buf_blob(&poll);
        rq.records.raw = buf_blob(&records);
        msg_encode(&peer_request_desc, &rq, out);
        rc = out->err;
    }
    return rc;
}

/* --- home --- */

struct steps {
    struct uuid peer_id;
    struct buf raw;
    uint32_t count;
};

static void add_step(struct steps *s, enum peer_step step, uint64_t shard, struct blob data)
{
    struct mp_writer w;
    AUTO_BUF(one, CMD_BODY_MAX);
    msg_encode(
        &peer_sync_desc,
        &(struct peer_sync){.peer_id = s->peer_id, .step = step, .shard = shard, .data = data},
        &one);
    mp_writer_init(&w, &s->raw);
    mp_put_bin(&w, buf_blob(&one));
    s->count++;
}

/* Adds the trust records and authority sets that the host lacks. They go in the order in which they were committed,
 * because a set that the root signed is valid only under the root of its time. */
static int add_chain(struct db *db, const struct peer_poll *poll, struct steps *s)
{
    struct db_stmt *st = db_prepare(
        db,
        "SELECT 1 AS is_record, seq, created_at, record AS data FROM cluster_trust_records WHERE"
        " seq > ?1 UNION ALL SELECT 0, seq, created_at, signed FROM authority_sets WHERE"
        " (epoch, seq) > (?2, ?3) ORDER BY created_at, is_record DESC, seq LIMIT ?4");
    int rc;
    db_bind_int(st, (int64_t)poll->trust_seq);
    db_bind_int(st, (int64_t)poll->set_epoch);
    db_bind_int(st, (int64_t)poll->set_seq);
    db_bind_int(st, CHAIN_STEPS_MAX);
    while ((rc = db_step(st)) == 1) {
        add_step(s, db_col_int(st, "is_record") != 0 ? PEER_STEP_ROOTS : PEER_STEP_SET, 0,
                 db_col_blob(st, "data"));
    }
    db_done(st);
    return rc;
}

static int add_proof(const struct peering *p, const struct peering_witness *witness,
                     const uint8_t key[PKI_HASH_BYTES], struct steps *s)
{
    AUTO_BUF(path, MERKLE_PATH_WIRE_MAX);
    AUTO_BUF(proof, PEER_SHARD_MAX);
    const int rc = merkle_path(witness->tree, key, &path);
    if (rc == 0) {
        msg_encode(&peer_proof_desc,
                   &(struct peer_proof){.statement = witness->statement,
                                        .signatures = witness->signatures,
                                        .path = buf_blob(&path),
                                        .list = p->list},
                   &proof);
        add_step(s, PEER_STEP_LIST, 0, buf_blob(&proof));
    }
    return rc;
}

static bool lacks_shard(const struct peer_poll *poll, const struct peer_list *list, size_t number)
{
    const size_t at = number * PKI_HASH_BYTES;
    return poll->shard_hashes.len == 0 ||
           memcmp(poll->shard_hashes.data + at, list->shard_hashes.data + at, PKI_HASH_BYTES) != 0;
}

static int add_shards(struct fsm *f, const struct peering *p, const struct peer_poll *poll,
                      struct steps *s)
{
    struct peer_list_view list;
    int rc = peer_list_parse(p->list, &list);
    if (rc != 0 || list.list.ended || blob_equal(poll->shard_hashes, list.list.shard_hashes)) {
        return rc;
    }
    AUTO_BUF(shard, PEER_SHARD_MAX);
    for (size_t i = 0; rc == 0 && i < PEER_SHARDS; i++) {
        if (lacks_shard(poll, &list.list, i)) {
            buf_clear(&shard);
            rc = peering_shard_encode(fsm_db(f), p->id_text, i, &shard);
            add_step(s, PEER_STEP_SHARD, i, buf_blob(&shard));
        }
    }
    return rc;
}

static int add_steps(struct fsm *f, const struct peering *p, const struct peer_poll *poll,
                     const struct peering_witness *witness, struct steps *s,
                     enum peering_reply *ret)
{
    uint8_t key[PKI_HASH_BYTES], hash[PKI_HASH_BYTES];
    const struct fsm_witness *w = witness->what;
    *ret = PEERING_REPLY_READY;
    int rc = add_chain(fsm_db(f), poll, s);
    if (rc != 0 || s->count == CHAIN_STEPS_MAX) {
        return rc;
    }
    peering_item_key(&p->peer_cluster_id, &p->id, key);
    pki_sha256(p->list, hash);
    /* After a recovery the host needs a statement of the new epoch, which the new authority set implies. */
    if (poll->refresh || s->count > 0 || !blob_equal(poll->list_hash, blob_of(hash, sizeof hash))) {
        const uint8_t *item = w == NULL ? NULL : merkle_get(witness->tree, key);
        if (item == NULL || memcmp(item, hash, sizeof hash) != 0 || !witness->recent ||
            w->set_seq != fsm_authority_set(f)->seq) {
            *ret = PEERING_REPLY_NEEDS_QUORUM;
            return 0;
        }
        if (w->epoch < poll->list_epoch ||
            (w->epoch == poll->list_epoch && w->index < poll->list_index)) {
            *ret = PEERING_REPLY_UNCHANGED;
            return 0;
        }
        rc = add_proof(p, witness, key, s);
    }
    rc = rc != 0 ? rc : add_shards(f, p, poll, s);
    *ret = s->count == 0 ? PEERING_REPLY_UNCHANGED : PEERING_REPLY_READY;
    return rc;
}

int peering_response_build(struct fsm *f, const struct peering *p, const struct peer_poll *poll,
                           const struct peering_witness *witness, struct buf *out,
                           enum peering_reply *ret)
{
    struct steps s = {.peer_id = p->id};
    buf_init(&s.raw, PEER_RESPONSE_MAX);
    int rc = add_steps(f, p, poll, witness, &s, ret);
    rc = rc != 0 ? rc : s.raw.err;
    if (rc == 0 && *ret == PEERING_REPLY_READY) {
        msg_encode(&peer_response_desc,
                   &(struct peer_response){.steps = {.raw = buf_blob(&s.raw), .count = s.count}},
                   out);
        rc = out->err;
    }
    buf_fini(&s.raw);
    return rc;
}
