/* The home cluster's side of a peering: the offer, and the polls of the host. */
#include "authority/nouns/peering/peer.h"

#include "authority/state/command.h"

#define CONTACT_EVERY_MS (3600LL * 1000) /* how often an unchanged poll is recorded */
#define ADDRESSES_FETCH_MS (120LL * 1000) /* the time that a host gets to poll after the addresses have changed */

/* --- the offer --- */

static int export_team(struct fsm_ctx *x, const char *peer_id, struct blob name)
{
    char text[NAME_MAX_BYTES + 2], team[UUID_TEXT_MAX];
    text_copy(text, sizeof text, name);
    int rc = fsm_one_text(fsm_select(x->db, "SELECT id FROM teams WHERE name = ?", text), team,
                          sizeof team);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(exported_team_not_found),
                                   "cannot export the team: no team has this name (see `rap team "
                                   "list`)");
    }
    rc = fsm_guest_team_refuse(x, team);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT OR IGNORE INTO cluster_peer_teams (peer_id, team_id, cluster_id) VALUES (?, ?, ?)",
        peer_id);
    db_bind_text(st, team);
    db_bind_text(st, x->cluster_id);
    return db_run(st);
}

static int export_teams(struct fsm_ctx *x, const char *peer_id, const struct mp_list *teams)
{
    struct node_ids old = {0};
    struct mp_reader r;
    int rc = node_ids_read(
        fsm_select(x->db, "SELECT team_id FROM cluster_peer_teams WHERE peer_id = ? ORDER BY 1",
                   peer_id),
        "team_id", &old);
    for (size_t i = 0; rc == 0 && i < old.count; i++) {
        struct db_stmt *st = fsm_select(
            x->db, "DELETE FROM cluster_peer_teams WHERE peer_id = ? AND team_id = ?", peer_id);
        db_bind_text(st, old.id[i]);
        rc = db_run(st);
    }
    node_ids_fini(&old);
    mp_reader_init(&r, teams->raw);
    for (uint32_t i = 0; rc == 0 && i < teams->count; i++) {
        rc = export_team(x, peer_id, mp_get_str(&r, NAME_MAX_BYTES));
    }
    return rc;
}

/* Finds the row that the offer renews, or creates a row. */
static int offer_row(struct fsm_ctx *x, const struct peer_offer *b, char ret_id[UUID_TEXT_MAX])
{
    char name[NAME_MAX_BYTES + 1];
    struct peering p;
    text_copy(name, sizeof name, b->name);
    int rc = fsm_one_text(fsm_select(x->db, "SELECT id FROM cluster_peers WHERE name = ?", name),
                          ret_id, UUID_TEXT_MAX);
    rc = rc == 1 ? peering_get(x->db, ret_id, &p) : rc;
    if (rc == 1 && (p.is_host || p.state == PEERING_ENDED)) {
        return fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(peer_offer_name_taken),
                          "peer %s already exists and %s; choose another name, or run `rap peer "
                          "remove %s`",
                          name, p.is_host ? "is a home of this cluster's guests" : "has ended",
                          name);
    }
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    rc = fsm_peering_check_room(x);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO cluster_peers (id, cluster_id, name, side, state, created_by_user_id,"
        " created_at, updated_at) VALUES (?1, ?2, ?3, 'home', 'offered', ?4, ?5, ?5)",
        fsm_id(&b->peer_id, ret_id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, name);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int audit_offer(struct fsm_ctx *x, const char *id)
{
    char teams[PEER_TEAMS_MAX * (NAME_MAX_BYTES + 1)];
    const int rc = fsm_one_text(
        fsm_select(x->db,
                   "SELECT group_concat(name) FROM (SELECT t.name FROM cluster_peer_teams p JOIN"
                   " teams t ON t.id = p.team_id WHERE p.peer_id = ? ORDER BY t.name)",
                   id),
        teams, sizeof teams);
    return rc < 0 ? rc : fsm_peering_audit(x, "peer_offered", id, "teams", teams);
}

COMMAND(peer_offer, IN_CLUSTER, WIDENS,
        .asked = {ASKED(peer_offer, peer, offer, FRESH(peer_id), TEXT(name, "name"),
                        LIST(teams, "teams"), HEX(offer_key, "offer_key"))});

int fsm_peer_offer(struct fsm_ctx *x, const struct peer_offer *b)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_peering_check_name(x, b->name);
    if (rc == 0 && b->teams.count == 0) {
        rc = fsm_refuse(x, -ERR_INVALID, WHY_NEW(peer_teams_required),
                        "an offer must export at least one team; add --team TEAM");
    }
    rc = rc != 0 ? rc : offer_row(x, b, id);
    rc = rc != 0 ? rc : export_teams(x, id, &b->teams);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET offer_key = ?2, offer_expires_at = ?3, updated_at = ?4,"
        " state = iif(root IS NULL, 'offered', state) WHERE id = ?1",
        id);
    db_bind_blob(st, b->offer_key);
    db_bind_int(st, x->now_ms + PEER_OFFER_LIFE_MS);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0 && x->v->level >= LEVEL_CREDENTIAL_CREATORS) {
        st = fsm_select(x->db, "UPDATE cluster_peers SET offered_by = ?2 WHERE id = ?1", id);
        db_bind_opt(st, x->actor_id);
        rc = db_run(st);
    }
    rc = rc != 0 ? rc : audit_offer(x, id);
    return rc != 0
               ? rc
               : fsm_doc_put(
                     x,
                     "SELECT id, name, cluster_id, offer_expires_at AS expires_at, (SELECT"
                     " lower(hex(certificate)) FROM cluster_trust_roots WHERE status = 'active') AS"
                     " root, (SELECT coalesce(max(seq), 0) FROM cluster_trust_records) AS "
                     "trust_seq,"
                     " (SELECT lower(hex(statement)) FROM authority_sets ORDER BY seq DESC LIMIT 1)"
                     " AS authority_set FROM cluster_peers WHERE id = ?",
                     id);
}

/* --- polls --- */

/* A device signs requests for a cluster id. A host that shared the id of another cluster could replay them there. */
static int check_host_identity(struct db *db, const struct verified_poll *v, struct errmsg *em)
{
    char id[UUID_TEXT_MAX];
    const struct peering *p = &v->peering;
    if (!uuid_is_nil(&p->peer_cluster_id) &&
        !uuid_equal(&p->peer_cluster_id, &v->host_cluster_id)) {
        return errmsg_set(em, -ERR_WRONG_CLUSTER,
                          "the offer renews a peering with another cluster");
    }
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM clusters WHERE id = ?1 UNION ALL SELECT 1 FROM cluster_peers WHERE"
        " peer_cluster_id = ?1 AND id <> ?2 AND name IS NOT NULL AND state <> 'ended' AND"
        " (side = 'home' OR root <> ?3)",
        fsm_id(&v->host_cluster_id, id));
    db_bind_text(st, p->id_text);
    db_bind_blob(st, v->root);
    const int rc = fsm_exists(st);
    return rc <= 0 ? rc
                   : errmsg_set(em, -ERR_WRONG_CLUSTER,
                                "the home cluster already knows a cluster with id %s", id);
}

/* Sets v->claims if the request takes the open offer. Otherwise the root that is already pinned decides. */
static int read_claim(struct db *db, int64_t now_ms, struct blob bytes, struct verified_poll *v,
                      struct errmsg *em)
{
    char addresses[PEER_ADDRESSES_MAX + 1];
    const struct peering *p = &v->peering;
    struct signed_peer_claim signed_claim;
    struct peer_claim claim;
    struct pki_cert root;
    if (p->offer_key.len == 0 ||
        msg_decode(&signed_peer_claim_desc, MSG_LENIENT, bytes, &signed_claim) != 0 ||
        pki_verify(p->offer_key.data, PEER_CLAIM_DOMAIN, signed_claim.claim,
                   signed_claim.signature) != 0) {
        return p->root.len > 0 ? 0
                               : errmsg_set(em, -ERR_TOKEN_UNKNOWN,
                                            "the offer was withdrawn or replaced by a newer offer");
    }
    if (now_ms >= p->offer_expires_at_ms) {
        return errmsg_set(em, -ERR_TOKEN_EXPIRED, "the offer has expired");
    }
    if (msg_decode(&peer_claim_desc, MSG_LENIENT, signed_claim.claim, &claim) != 0 ||
        !uuid_equal(&claim.peer_id, &p->id) || claim.trust_seq > INT64_MAX ||
        !peer_url_addresses(claim.url, addresses) || pki_cert_parse(claim.root, &root, NULL) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the host's claim to the offer is malformed");
    }
    v->claims = true;
    v->url = claim.url;
    v->root = claim.root;
    v->trust_record = blob_of(NULL, 0);
    v->trust_seq = claim.trust_seq;
    v->host_cluster_id = root.cluster_id;
    return check_host_identity(db, v, em);
}

/* Follows the host's root rotations. A record that is older than the pinned root or does not verify is skipped. */
static void adopt_records(struct pki_trust *trust, const struct mp_list *records,
                          struct verified_poll *v)
{
    struct mp_reader r;
    mp_reader_init(&r, records->raw);
    for (uint32_t i = 0; i < records->count; i++) {
        struct pki_trust_view view;
        const struct blob record = mp_get_bin(&r, TRUST_SIGNED_MAX);
        if (pki_trust_check(trust, record, &view, NULL) == 0 && view.seq >= v->trust_seq &&
            pki_trust_adopt(trust, record, NULL) == 0) {
            v->root = peering_active_root(&view);
            v->trust_record = record;
            v->trust_seq = view.seq;
        }
    }
}

static int verify_caller(const struct peer_request *rq, int64_t now_ms, struct verified_poll *v,
                         struct errmsg *em)
{
    const struct blob chain[] = {rq->leaf, rq->issuer};
    struct pki_trust *trust = NULL;
    struct pki_identity who;
    int rc = peering_trust_new(v->root, v->trust_record, &trust, NULL);
    if (rc == 0) {
        adopt_records(trust, &rq->records, v);
        rc = pki_chain_verify(trust, chain, ARRAY_SIZE(chain), now_ms, &who, NULL);
        pki_trust_free(trust);
    }
    if (rc == 0 && who.authority &&
        pki_verify(who.public_key, PEER_POLL_DOMAIN, rq->poll, rq->signature) == 0) {
        memcpy(v->caller_key, who.public_key, PKI_KEY_BYTES);
        return 0;
    }
    if (rq->claim.len > 0 && !v->claims) {
        return errmsg_set(em, -ERR_TOKEN_USED, "the offer was already used");
    }
    return errmsg_set(em, -ERR_BAD_SIGNATURE,
                      "the home cluster cannot verify the caller as an authority of the host");
}

int peering_verify_poll(struct db *db, int64_t now_ms, struct blob request,
                        struct verified_poll *ret, struct errmsg *em)
{
    struct peer_request rq;
    const struct peering *p = &ret->peering;
    if (msg_decode(&peer_request_desc, MSG_LENIENT, request, &rq) != 0 ||
        peer_poll_parse(rq.poll, &ret->poll) != 0 || ret->poll.trust_seq > INT64_MAX ||
        ret->poll.set_epoch > INT64_MAX || ret->poll.set_seq > INT64_MAX) {
        return errmsg_set(em, -ERR_MALFORMED, "the peer's request is malformed");
    }
    int rc = peering_get_by_id(db, &ret->poll.peer_id, &ret->peering);
    if (rc <= 0 || p->is_host) {
        return rc < 0 ? rc
                      : errmsg_set(em, -ERR_TOKEN_UNKNOWN,
                                   "the home cluster has no record of this peering");
    }
    if (ret->poll.time_ms < now_ms - ASK_AGE_MAX_MS ||
        ret->poll.time_ms > now_ms + ASK_AGE_MAX_MS) {
        return errmsg_set(em, -ERR_EXPIRED,
                          "the clocks of the two clusters differ by more than 10 minutes");
    }
    ret->claims = false;
    ret->url = blob_str(p->url);
    ret->root = p->root;
    ret->trust_record = p->trust_record;
    ret->trust_seq = p->trust_seq;
    ret->host_cluster_id = p->peer_cluster_id;
    rc = read_claim(db, now_ms, rq.claim, ret, em);
    return rc != 0 ? rc : verify_caller(&rq, now_ms, ret, em);
}

bool peering_poll_is_news(const struct verified_poll *v, int64_t now_ms)
{
    const struct peering *p = &v->peering;
    const bool about_addresses = p->addresses_changed_at_ms != 0 ||
                                 !blob_equal(v->poll.addresses, blob_str(p->announced_addresses));
    return !peering_is_over(p->state) &&
           (v->claims || v->poll.leaving || about_addresses ||
            !blob_equal(v->trust_record, p->trust_record) ||
            v->poll.trust_seq > p->acked_trust_seq || now_ms - p->synced_at_ms >= CONTACT_EVERY_MS);
}

const char *peering_host_silence(const struct peering *p, int64_t now_ms)
{
    if (p->addresses_changed_at_ms != 0 &&
        now_ms - p->addresses_changed_at_ms >= ADDRESSES_FETCH_MS) {
        return "the host has not polled since the addresses of this cluster's authorities changed. "
               "If the host is running, " PEERING_RENEWAL;
    }
    if (now_ms - p->synced_at_ms >= 2 * CONTACT_EVERY_MS) {
        return "the host has not polled for more than an hour. Run `rap peer list --wide` on the "
               "host to see the cause";
    }
    return "";
}

static int record_addresses(struct fsm_ctx *x, const struct verified_poll *v)
{
    if (x->v->level < LEVEL_PEER_ADDRESSES) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE cluster_peers SET announced_addresses = ?2, "
                                    "addresses_changed_at = NULL WHERE id = ?1",
                                    v->peering.id_text);
    db_bind_opt(st, v->poll.addresses);
    return db_run(st);
}

static int record_contact(struct fsm_ctx *x, const struct verified_poll *v)
{
    char host[UUID_TEXT_MAX];
    const struct peering *p = &v->peering;
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET peer_cluster_id = ?2, url = ?3, acked_trust_seq = ?4,"
        " synced_at = ?5, expires_at = ?6, state = iif(?7, 'active', state),"
        " offer_key = iif(?7, NULL, offer_key) WHERE id = ?1",
        p->id_text);
    db_bind_text(st, fsm_id(&v->host_cluster_id, host));
    db_bind_opt(st, v->url);
    db_bind_int(st, (int64_t)v->poll.trust_seq);
    db_bind_int(st, x->now_ms);
    const int64_t latest_ms = x->now_ms + PEER_LIFE_MAX_MS;
    const int64_t expires_ms = v->poll.expires_at_ms;
    db_bind_int(st, expires_ms < 1 ? 1 : expires_ms > latest_ms ? latest_ms : expires_ms);
    db_bind_int(st, v->claims);
    const int rc = db_run(st);
    return rc != 0 ? rc : fsm_peering_set_roots(x, p, v->root, v->trust_record, v->trust_seq);
}

COMMAND_OF_NOBODY(peer_contact);

int fsm_peer_contact(struct fsm_ctx *x, const struct peer_contact *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct verified_poll v;
    int rc = peering_verify_poll(x->db, x->now_ms, b->request, &v, &em);
    if (rc != 0) {
        return em.text[0] == '\0' ? rc
                                  : fsm_refuse(x, rc, WHY_NEW(peer_poll_invalid), "%s", em.text);
    }
    if (peering_is_over(v.peering.state)) {
        return 0;
    }
    rc = record_contact(x, &v);
    if (rc == 0) {
        rc = record_addresses(x, &v);
    }
    if (rc == 0 && v.claims) {
        rc = fsm_peering_audit(x, "peer_connected", v.peering.id_text, NULL, NULL);
    }
    if (rc != 0 || !v.poll.leaving) {
        return rc;
    }
    rc = fsm_peering_end(x, &v.peering, PEERING_ENDED);
    return rc != 0 ? rc : fsm_peering_audit(x, "peer_ended", v.peering.id_text, NULL, NULL);
}
